//! Decides which of many lines may be sent at the same time: lines with a common key are sent one after the other, in
//! line order.

use std::collections::BTreeSet;

use xxhash_rust::xxh3::xxh3_64;

/// Lines that wait or are in flight, by their keys.
#[derive(Debug, Default)]
pub(crate) struct KeyOrder {
    /// The hash of a key, and a line with that key. Two keys with the same hash only cause a needless wait.
    entries: BTreeSet<(u64, u64)>,
}

impl KeyOrder {
    /// Adds the next line. Returns true when no earlier line has one of its keys.
    pub(crate) fn enter(&mut self, line: u64, keys: &[Vec<u8>]) -> bool {
        for key in keys {
            self.entries.insert((xxh3_64(key), line));
        }
        self.is_first(line, keys)
    }

    /// Whether this line is the next one for all of its keys.
    pub(crate) fn is_first(&self, line: u64, keys: &[Vec<u8>]) -> bool {
        keys.iter().all(|key| self.first_line(xxh3_64(key)) == Some(line))
    }

    fn first_line(&self, hash: u64) -> Option<u64> {
        let (found, line) = self.entries.range((hash, 0)..).next()?;
        (*found == hash).then_some(*line)
    }

    /// Removes a line; returns the lines that are now the next for one of its keys.
    pub(crate) fn leave(&mut self, line: u64, keys: &[Vec<u8>]) -> Vec<u64> {
        let mut next = Vec::new();
        for key in keys {
            let hash = xxh3_64(key);
            self.entries.remove(&(hash, line));
            next.extend(self.first_line(hash));
        }
        next.sort_unstable();
        next.dedup();
        next
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys(text: &str) -> Vec<Vec<u8>> {
        text.split(' ').map(|key| key.as_bytes().to_vec()).collect()
    }

    #[test]
    fn a_line_waits_for_all_lines_before_it_that_share_a_key() {
        let mut order = KeyOrder::default();
        assert!(order.enter(1, &keys("a")));
        assert!(order.enter(2, &keys("b")));
        assert!(!order.enter(3, &keys("a b")));
        assert!(!order.enter(4, &keys("b c")), "the third is before it");
        assert!(order.enter(5, &keys("d")));
        assert_eq!(order.leave(1, &keys("a")), [3]);
        assert!(!order.is_first(3, &keys("a b")));
        assert_eq!(order.leave(2, &keys("b")), [3]);
        assert!(order.is_first(3, &keys("a b")) && !order.is_first(4, &keys("b c")));
        assert_eq!(order.leave(3, &keys("a b")), [4]);
        assert!(order.is_first(4, &keys("b c")));
        assert!(order.leave(4, &keys("b c")).is_empty() && order.leave(5, &keys("d")).is_empty());
        assert!(order.entries.is_empty());
    }
}
