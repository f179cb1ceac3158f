//! A map from calls of the user's program to values. The replica nearly always adds the newest call and removes the
//! oldest, which costs less here than in a `BTreeMap`.

use core::mem;
use std::collections::VecDeque;

use raftctl_raft::Index;

#[derive(Debug)]
pub(super) struct ByCall<T>(VecDeque<(Index, T)>);

impl<T> Default for ByCall<T> {
    fn default() -> ByCall<T> {
        ByCall(VecDeque::new())
    }
}

impl<T> ByCall<T> {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns the value that the call had before.
    pub(super) fn insert(&mut self, call: Index, value: T) -> Option<T> {
        if self.last().is_none_or(|last| last < call) {
            self.0.push_back((call, value));
            return None;
        }
        match self.find(call) {
            Ok(at) => Some(mem::replace(&mut self.0[at].1, value)),
            Err(at) => {
                self.0.insert(at, (call, value));
                None
            }
        }
    }

    pub(super) fn get(&self, call: Index) -> Option<&T> {
        self.find(call).ok().map(|at| &self.0[at].1)
    }

    pub(super) fn remove(&mut self, call: Index) -> Option<T> {
        if self.0.front().is_some_and(|(first, _)| *first == call) {
            return self.pop_first();
        }
        let at = self.find(call).ok()?;
        self.0.remove(at).map(|(_, value)| value)
    }

    pub(super) fn pop_first(&mut self) -> Option<T> {
        self.0.pop_front().map(|(_, value)| value)
    }

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    /// The newest call.
    pub(super) fn last(&self) -> Option<Index> {
        self.0.back().map(|(call, _)| *call)
    }

    /// All from this call on, in their order.
    pub(super) fn starting_at(&self, call: Index) -> impl Iterator<Item = &(Index, T)> {
        self.0.range(self.find(call).unwrap_or_else(|at| at)..)
    }

    /// All up to this call, in their order.
    pub(super) fn up_to(&self, call: Index) -> impl Iterator<Item = &(Index, T)> {
        self.0.iter().take_while(move |(one, _)| *one <= call)
    }

    pub(super) fn forget_before(&mut self, call: Index) {
        while self.0.front().is_some_and(|(first, _)| *first < call) {
            self.0.pop_front();
        }
    }

    fn find(&self, call: Index) -> Result<usize, usize> {
        self.0.binary_search_by_key(&call, |(call, _)| *call)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_stay_in_their_order_however_they_come_and_go() {
        let mut values = ByCall::default();
        for call in [3, 5, 9, 4, 7] {
            assert_eq!(values.insert(Index(call), call), None);
        }
        assert_eq!((values.insert(Index(4), 40), values.get(Index(4))), (Some(4), Some(&40)));
        let calls = |values: &ByCall<u64>| values.starting_at(Index(0)).map(|(call, _)| call.0).collect::<Vec<_>>();
        assert_eq!(calls(&values), [3, 4, 5, 7, 9]);
        assert_eq!([3, 7, 8].map(|call| values.remove(Index(call))), [Some(3), Some(7), None]);
        assert_eq!(values.starting_at(Index(5)).count(), 2);
        assert_eq!(values.up_to(Index(5)).count(), 2);
        values.forget_before(Index(5));
        assert_eq!((calls(&values), values.last(), values.len()), (vec![5, 9], Some(Index(9)), 2));
    }
}
