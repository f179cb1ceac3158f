//! Hashes the keys of an image without keeping them. The image states the digest that the running node had computed
//! write by write, so this compares the stored keys with the state of that node.

use super::overview::entry_in;
use super::{FACTS_BYTES, HEAD_BYTES, KEY_HEAD_BYTES, SECTION_HEAD_BYTES, SECTION_KEYS, part_length, u64_at};

/// Every image begins with the facts of the map, and then has its keys.
const FACTS_AT: usize = HEAD_BYTES + SECTION_HEAD_BYTES;
const KEYS_AT: usize = FACTS_AT + FACTS_BYTES + SECTION_HEAD_BYTES;

#[derive(Default)]
pub struct KeyDigest {
    /// The stated number of keys, and the sum of their hashes.
    stated: Option<(u64, u64)>,
    count: u64,
    sum: u64,
    rest: Vec<u8>,
    scratch: Vec<u8>,
}

impl KeyDigest {
    /// Takes the next bytes. None if they cannot be part of an image.
    pub fn feed(&mut self, bytes: &[u8]) -> Option<()> {
        if self.stated.is_some_and(|(count, _)| count == self.count) {
            return Some(());
        }
        self.rest.extend_from_slice(bytes);
        let mut rest = &self.rest[..];
        if self.stated.is_none() {
            let facts = rest.split_off(..KEYS_AT);
            self.stated = facts.map(|facts| (u64_at(facts, FACTS_AT + 16), u64_at(facts, FACTS_AT + 24)));
        }
        while self.stated.is_some_and(|(count, _)| self.count < count)
            && let Some(fixed) = rest.get(..KEY_HEAD_BYTES)
            && let Some(part) = rest.split_off(..part_length(SECTION_KEYS, fixed).ok()?)
        {
            let entry = entry_in(part, &mut self.scratch);
            (self.count, self.sum) = (self.count + 1, self.sum.wrapping_add(entry.hash()));
        }
        let used = self.rest.len() - rest.len();
        self.rest.drain(..used);
        Some(())
    }

    pub fn matches(&self) -> bool {
        self.stated == Some((self.count, self.sum))
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{encoded, image};
    use super::*;

    #[test]
    fn a_changed_value_differs_from_the_state_and_no_bytes_cause_a_panic() {
        let matches = |bytes: &[u8]| {
            let mut digest = KeyDigest::default();
            bytes.chunks(7).try_for_each(|piece| digest.feed(piece)).is_some() && digest.matches()
        };
        let intact = encoded(&image(&[(b"colour".to_vec(), b"green".to_vec())]));
        let value_at = intact.windows(5).position(|bytes| bytes == b"green").unwrap();
        assert!(matches(&intact));
        for at in 0..intact.len() {
            let mut changed = intact.clone();
            changed[at] ^= 0xff;
            assert!(!matches(&changed) || at != value_at);
        }
    }
}
