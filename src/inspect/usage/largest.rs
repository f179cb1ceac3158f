//! Finds the largest groups of a stream in bounded memory.
//!
//! Counts are exact until the table is full. Then the smaller half of the groups is dropped. A group that comes later
//! may have been dropped before, so it starts with the largest dropped count as its possible error.

use std::cmp::Reverse;
use std::ops::Range;

use xxhash_rust::xxh3::xxh3_64;

use super::{Count, Group, Order};

/// A hash table with linear probing. The names share one buffer, because an allocation for each would take longer than
/// reading the log.
pub(super) struct Largest {
    order: Order,
    rows_max: usize,
    name_bytes_max: usize,
    /// Each is a position in `rows` plus one, or zero. At least half of them are zero.
    slots: Vec<u32>,
    /// In the order of their names in `names`.
    rows: Vec<Row>,
    names: Vec<u8>,
    error_max: Option<u64>,
}

struct Row {
    hash: usize,
    name: Range<usize>,
    count: Count,
    /// The value of `error_max` when the row was added.
    error: Option<u64>,
}

impl Largest {
    pub(super) fn new(order: Order, rows_max: usize, name_bytes_max: usize) -> Largest {
        let slots = vec![0; (2 * rows_max).next_power_of_two()];
        Largest { order, rows_max, name_bytes_max, slots, rows: Vec::new(), names: Vec::new(), error_max: None }
    }

    pub(super) fn add(&mut self, name: &[u8], bytes: u64) {
        let (hash, mask) = (xxh3_64(name) as usize, self.slots.len() - 1);
        let mut slot = hash & mask;
        while let taken @ 1.. = self.slots[slot] {
            let row = &mut self.rows[taken as usize - 1];
            if row.hash == hash && self.names[row.name.clone()] == *name {
                return row.count.add(bytes);
            }
            slot = (slot + 1) & mask;
        }
        let start = self.names.len();
        self.names.extend_from_slice(name);
        let count = Count { writes: 1, size_bytes: bytes };
        self.rows.push(Row { hash, name: start..self.names.len(), count, error: self.error_max });
        self.slots[slot] = self.rows.len() as u32;
        while self.rows.len() > self.rows_max || self.names.len() > self.name_bytes_max {
            self.drop_smaller_half();
        }
    }

    /// The most that was not counted for any group; none if all counts are exact.
    pub(super) fn error_max(&self) -> Option<u64> {
        self.error_max
    }

    /// The largest groups, the largest first. Equal ones are in the order of their names.
    pub(super) fn into_groups(self, limit: usize) -> Vec<Group> {
        let Largest { mut rows, names, order, .. } = self;
        let rank = |row: &Row| (Reverse(row.count.by(order)), &names[row.name.clone()]);
        if limit < rows.len() {
            rows.select_nth_unstable_by_key(limit, rank);
            rows.truncate(limit);
        }
        rows.sort_unstable_by_key(rank);
        let group =
            |row: Row| Group { name: names[row.name].to_vec(), count: row.count, is_exact: row.error.is_none() };
        rows.into_iter().map(group).collect()
    }

    fn drop_smaller_half(&mut self) {
        let Largest { order, slots, rows, names, error_max, .. } = self;
        let upper_bound = |row: &Row| row.count.by(*order) + row.error.unwrap_or(0);
        let mut bounds: Vec<u64> = rows.iter().map(upper_bound).collect();
        let (_, &mut median, larger) = bounds.select_nth_unstable((rows.len() - 1) / 2);
        let mut ties_left = larger.iter().filter(|bound| **bound == median).count();
        *error_max = Some(median).max(*error_max);
        slots.fill(0);
        let (mask, mut kept, mut end) = (slots.len() - 1, 0, 0);
        rows.retain_mut(|row| {
            let bound = upper_bound(row);
            if bound < median || bound == median && ties_left == 0 {
                return false;
            }
            ties_left -= usize::from(bound == median);
            names.copy_within(row.name.clone(), end);
            row.name = end..end + row.name.len();
            (end, kept) = (row.name.end, kept + 1);
            let mut slot = row.hash & mask;
            while slots[slot] != 0 {
                slot = (slot + 1) & mask;
            }
            slots[slot] = kept;
            true
        });
        names.truncate(end);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn counts_are_exact_or_within_the_stated_error() {
        for (rows_max, name_bytes_max, is_exact) in [(5_000, 50_000, true), (64, 50_000, false), (5_000, 300, false)] {
            for order in [Order::Writes, Order::Bytes] {
                let mut largest = Largest::new(order, rows_max, name_bytes_max);
                let mut truth: BTreeMap<Vec<u8>, Count> = BTreeMap::new();
                for step in 0..5_000_u64 {
                    let random = xxh3_64(&step.to_le_bytes());
                    let name = if step > 2_500 && random.is_multiple_of(3) { 7 } else { random % 2_000 }.to_string();
                    largest.add(name.as_bytes(), random >> 58);
                    truth.entry(name.into()).or_default().add(random >> 58);
                    assert!(largest.rows.len() <= rows_max && largest.names.len() <= name_bytes_max);
                }
                let (error_max, groups) = (largest.error_max(), largest.into_groups(usize::MAX));
                assert_eq!((error_max.is_none(), &groups[0].name[..]), (is_exact, &b"7"[..]));
                for group in groups {
                    let count = truth.remove(&group.name).unwrap();
                    assert!(count.by(order) - group.count.by(order) <= error_max.unwrap_or(0));
                    assert!(!group.is_exact || group.count == count);
                }
                assert!(truth.values().all(|dropped| Some(dropped.by(order)) <= error_max));
            }
        }
    }
}
