//! Finds the watches that contain a key. Most watches are for one key or a prefix, and are looked up by that. Only
//! watches of other ranges are compared with the key one by one.

use std::collections::{BTreeMap, BTreeSet};

use crate::state_machine::KeyRange;

/// The keys of a watch.
#[derive(Clone, Copy, Debug)]
pub enum Watched<'a> {
    One(&'a [u8]),
    Prefix(&'a [u8]),
    Range(&'a KeyRange),
}

/// Watches, found by a key that they contain. `W` names a watch.
#[derive(Clone, Debug)]
pub struct WatchedKeys<W> {
    by_key: BTreeMap<Vec<u8>, BTreeSet<W>>,
    by_prefix: BTreeMap<Vec<u8>, BTreeSet<W>>,
    /// Number of prefixes of each length.
    prefix_lengths: BTreeMap<usize, usize>,
    others: BTreeMap<W, KeyRange>,
    len: usize,
}

impl<W> Default for WatchedKeys<W> {
    fn default() -> WatchedKeys<W> {
        let (by_key, by_prefix, others) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        WatchedKeys { by_key, by_prefix, prefix_lengths: BTreeMap::new(), others, len: 0 }
    }
}

impl<W: Copy + Ord> WatchedKeys<W> {
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub fn insert(&mut self, keys: Watched<'_>, watch: W) {
        self.len += 1;
        match keys {
            Watched::One(key) => {
                self.by_key.entry(key.to_vec()).or_default().insert(watch);
            }
            Watched::Prefix(prefix) => {
                let watches = self.by_prefix.entry(prefix.to_vec()).or_default();
                if watches.is_empty() {
                    *self.prefix_lengths.entry(prefix.len()).or_default() += 1;
                }
                watches.insert(watch);
            }
            Watched::Range(range) => {
                self.others.insert(watch, range.clone());
            }
        }
    }

    pub fn remove(&mut self, keys: Watched<'_>, watch: W) {
        self.len -= 1;
        match keys {
            Watched::One(key) => {
                remove_from(&mut self.by_key, key, watch);
            }
            Watched::Prefix(prefix) => {
                if remove_from(&mut self.by_prefix, prefix, watch) {
                    let count = self.prefix_lengths.get_mut(&prefix.len()).expect("it was counted");
                    *count -= 1;
                    if *count == 0 {
                        self.prefix_lengths.remove(&prefix.len());
                    }
                }
            }
            Watched::Range(_) => {
                self.others.remove(&watch);
            }
        }
    }

    /// The watches that this key concerns.
    pub fn watching(&self, key: &[u8]) -> impl Iterator<Item = W> {
        let others = self.others.iter().filter(|(_, range)| range.contains(key)).map(|(watch, _)| watch);
        self.groups_watching(key).flatten().chain(others).copied()
    }

    /// The watches of this key, and those of each of its prefixes. No group is empty.
    pub fn groups_watching(&self, key: &[u8]) -> impl Iterator<Item = &BTreeSet<W>> {
        let prefixes = self.prefix_lengths.keys().filter_map(|length| self.by_prefix.get(key.get(..*length)?));
        self.by_key.get(key).into_iter().chain(prefixes)
    }
}

impl<'a> From<&'a KeyRange> for Watched<'a> {
    fn from(range: &'a KeyRange) -> Watched<'a> {
        let one = only_key(range).map(Watched::One);
        one.or_else(|| prefix(range).map(Watched::Prefix)).unwrap_or(Watched::Range(range))
    }
}

/// The key of a range that has only one.
fn only_key(range: &KeyRange) -> Option<&[u8]> {
    let is_next = range.range_end.strip_prefix(&range.key[..]) == Some(b"\0");
    (range.is_one() || is_next).then_some(&range.key[..])
}

/// The prefix of a range that holds exactly the keys with this prefix. A range of all keys but the empty one has the
/// prefix "", because the empty key cannot be watched.
fn prefix(range: &KeyRange) -> Option<&[u8]> {
    if range.key == b"\0" && range.range_end == b"\0" {
        return Some(&[]);
    }
    let (last, start) = range.range_end.split_last()?;
    (range.key.strip_prefix(start) == Some(&[last.checked_sub(1)?][..])).then_some(&range.key[..])
}

/// Removes a watch; true if it was the last one of its key.
fn remove_from<W: Ord>(watches: &mut BTreeMap<Vec<u8>, BTreeSet<W>>, key: &[u8], watch: W) -> bool {
    let there = watches.get_mut(key).expect("a watch that is removed was there");
    there.remove(&watch);
    let is_last = there.is_empty();
    if is_last {
        watches.remove(key);
    }
    is_last
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_finds_the_watches_that_contain_it() {
        let range = |key: &[u8], end: &[u8]| KeyRange::new(key, end);
        let ranges = [
            range(b"a", b""),
            range(b"a", b"a\0"),
            range(b"a", b"b"),
            range(b"ab", b"ac"),
            range(b"\0", b"\0"),
            range(b"b", b"\0"),
            range(b"a", b"ab"),
            range(b"a\xff", b"b"),
            range(b"\xff\xff", b"\0"),
        ];
        let mut keys = WatchedKeys::default();
        for (watch, range) in ranges.iter().enumerate() {
            keys.insert(range.into(), watch);
        }
        for removed in 0..=ranges.len() {
            for wanted in [&b"\0"[..], b"a", b"a\0", b"aa", b"ab", b"abc", b"a\xff", b"a\xffx", b"b", b"\xff\xff\xff"] {
                let contain = |(watch, range): (usize, &KeyRange)| range.contains(wanted).then_some(watch);
                let expected: BTreeSet<usize> = ranges.iter().enumerate().skip(removed).filter_map(contain).collect();
                assert_eq!(keys.watching(wanted).collect::<BTreeSet<_>>(), expected, "{wanted:?}");
            }
            if let Some(range) = ranges.get(removed) {
                keys.remove(range.into(), removed);
            }
        }
        assert!(keys.is_empty() && keys.prefix_lengths.is_empty() && keys.by_prefix.is_empty());
    }

    #[test]
    fn a_range_is_recognized_as_a_prefix_by_its_bounds() {
        assert_eq!(prefix(&KeyRange::new("ab", "ac")), Some(&b"ab"[..]));
        assert_eq!(prefix(&KeyRange::new([0], [0])), Some(&b""[..]));
        for (key, end) in [("ab", "ad"), ("ab", "b"), ("ab", ""), ("a", "\0"), ("b", "a")] {
            assert_eq!(prefix(&KeyRange::new(key, end)), None, "{key:?} {end:?}");
        }
    }
}
