//! Values under rising numbers. A number also names the slot of its value, so that finding it needs no search.

use core::ops::{Index, IndexMut};

/// Bits of a number that hold the slot. The open requests and the unknown writes of a session are far fewer.
const SLOT_BITS: u32 = 20;

pub(super) struct Table<T> {
    slots: Vec<Option<(u64, T)>>,
    free: Vec<usize>,
    count: u64,
}

impl<T> Default for Table<T> {
    fn default() -> Table<T> {
        Table { slots: Vec::new(), free: Vec::new(), count: 0 }
    }
}

impl<T> Table<T> {
    /// Returns a number that is higher than all earlier ones.
    pub fn insert(&mut self, value: T) -> u64 {
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.slots.len() - 1
        });
        assert!(slot < 1 << SLOT_BITS, "the values are bounded far below the slots");
        self.count += 1;
        let number = self.count << SLOT_BITS | slot as u64;
        self.slots[slot] = Some((number, value));
        number
    }

    /// None if the value was removed.
    pub fn get_mut(&mut self, number: u64) -> Option<&mut T> {
        self.slots[slot_of(number)].as_mut().filter(|(held, _)| *held == number).map(|(_, value)| value)
    }

    pub fn remove(&mut self, number: u64) -> T {
        let (_, value) = self.slots[slot_of(number)].take_if(|(held, _)| *held == number).expect("it is removed once");
        self.free.push(slot_of(number));
        value
    }

    /// All numbers, from the lowest.
    pub fn numbers(&self) -> Vec<u64> {
        let mut numbers: Vec<u64> = self.slots.iter().flatten().map(|(number, _)| *number).collect();
        numbers.sort_unstable();
        numbers
    }
}

impl<T> Index<u64> for Table<T> {
    type Output = T;

    fn index(&self, number: u64) -> &T {
        &self.slots[slot_of(number)].as_ref().filter(|(held, _)| *held == number).expect("it is not removed yet").1
    }
}

impl<T> IndexMut<u64> for Table<T> {
    fn index_mut(&mut self, number: u64) -> &mut T {
        self.get_mut(number).expect("it is not removed yet")
    }
}

fn slot_of(number: u64) -> usize {
    (number % (1 << SLOT_BITS)) as usize
}
