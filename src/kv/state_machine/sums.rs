//! Counts keys and their bytes by prefix, as `du` does with directories.

use core::cmp::Reverse;

use super::kv::KeyValueMap;
use super::requests::KeyRange;

/// Maximum number of groups in an answer.
const GROUPS_MAX: usize = 1_000;

/// The keys with one prefix.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PrefixSum {
    pub prefix: Vec<u8>,
    pub keys: u64,
    /// Size of the keys and their present values.
    pub bytes: u64,
}

impl KeyValueMap {
    /// The sum of all keys with `prefix`, and its largest groups, the largest first. The keys of a group agree up to
    /// the next `separator`. A key without a further separator is a group of its own.
    pub fn sums(&self, prefix: &[u8], separator: u8) -> (PrefixSum, Vec<PrefixSum>) {
        // `KeyRange::prefix` would leave out the empty key.
        let keys = KeyRange::new(prefix, KeyRange::prefix(prefix).range_end);
        let mut total = PrefixSum { prefix: prefix.to_vec(), ..PrefixSum::default() };
        let mut groups: Vec<PrefixSum> = Vec::new();
        for entry in self.entries_in(&keys) {
            let key = entry.key();
            // A leading separator ends no level. Otherwise, all keys such as /registry/pods would form one group.
            let next_separator = (prefix.len() + 1..key.len()).find(|at| key[*at] == separator);
            let group = next_separator.map_or(key, |at| &key[..=at]);
            if groups.last().is_none_or(|last| last.prefix != group) {
                if groups.len() >= 2 * GROUPS_MAX {
                    keep_largest(&mut groups);
                }
                groups.push(PrefixSum { prefix: group.to_vec(), ..PrefixSum::default() });
            }
            for sum in groups.last_mut().into_iter().chain([&mut total]) {
                sum.keys += 1;
                sum.bytes += (key.len() + entry.value().len()) as u64;
            }
        }
        keep_largest(&mut groups);
        (total, groups)
    }
}

fn keep_largest(groups: &mut Vec<PrefixSum>) {
    groups.sort_by_key(|group| Reverse(group.bytes));
    groups.truncate(GROUPS_MAX);
}

#[cfg(test)]
mod tests {
    use super::super::{SessionLimits, StateMachine};
    use super::*;

    #[test]
    fn the_largest_groups_are_found_among_more_than_an_answer_holds() {
        let mut machine = StateMachine::new(1024, SessionLimits::default());
        let small = (0..3 * GROUPS_MAX).map(|number| format!("m{number:04}"));
        let keys = ["", "a/1", "a/b/2", "z/1", "z/2", "z/3"].map(str::to_owned).into_iter().chain(small);
        for (revision, key) in (1..).zip(keys) {
            machine.put(revision, 1, key.as_bytes(), b"v");
        }
        let sum = |prefix: &str, keys, bytes| PrefixSum { prefix: prefix.into(), keys, bytes };
        let (total, groups) = machine.map().sums(b"", b'/');
        assert_eq!((total.keys, groups.len()), (3_006, GROUPS_MAX));
        assert_eq!(groups[..2], [sum("z/", 3, 12), sum("a/", 2, 10)]);
        assert_eq!(machine.map().sums(b"a", b'/').1, machine.map().sums(b"a/", b'/').1);
        assert_eq!(machine.map().sums(b"a/", b'/'), (sum("a/", 2, 10), vec![sum("a/b/", 1, 6), sum("a/1", 1, 4)]));
    }
}
