//! Finds the watches that contain a key. Watches of one key are looked up by that key. Those of prefixes and of other
//! ranges share an interval tree, so a key is compared with few ranges that do not contain it.

use std::collections::{BTreeMap, BTreeSet};

use super::intervals::{End, Intervals};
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
    by_range: Intervals<W>,
    len: usize,
}

/// Where the index has a watch.
enum Place<'a> {
    Key(&'a [u8]),
    Interval(&'a [u8], End),
}

impl<W> Default for WatchedKeys<W> {
    fn default() -> WatchedKeys<W> {
        WatchedKeys { by_key: BTreeMap::new(), by_range: Intervals::default(), len: 0 }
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
        match keys.place() {
            Place::Key(key) => _ = self.by_key.entry(key.to_vec()).or_default().insert(watch),
            Place::Interval(start, end) => self.by_range.insert(start, end, watch),
        }
    }

    pub fn remove(&mut self, keys: Watched<'_>, watch: W) {
        self.len -= 1;
        match keys.place() {
            Place::Key(key) => {
                let watches = self.by_key.get_mut(key).expect("a watch that is removed was there");
                watches.remove(&watch);
                if watches.is_empty() {
                    self.by_key.remove(key);
                }
            }
            Place::Interval(start, end) => self.by_range.remove(start, &end, &watch),
        }
    }

    /// The watches that this key concerns.
    pub fn watching(&self, key: &[u8]) -> Vec<W> {
        let mut found = Vec::new();
        self.each_group_watching(key, |watches| found.extend(watches));
        found
    }

    /// Visits the watches of this key, and then those of each prefix or range that contains it. No group is empty.
    pub fn each_group_watching<'a>(&'a self, key: &[u8], mut visit: impl FnMut(&'a BTreeSet<W>)) {
        if let Some(watches) = self.by_key.get(key) {
            visit(watches);
        }
        self.by_range.each_containing(key, &mut visit);
    }
}

impl<'a> From<&'a KeyRange> for Watched<'a> {
    fn from(range: &'a KeyRange) -> Watched<'a> {
        Watched::Range(range)
    }
}

impl<'a> Watched<'a> {
    fn place(self) -> Place<'a> {
        let end_of = |range: &KeyRange| match &range.range_end[..] {
            [0] => End::Open,
            end => End::Before(end.into()),
        };
        match self {
            Watched::One(key) => Place::Key(key),
            Watched::Prefix(prefix) => Place::Interval(prefix, end_of(&KeyRange::prefix(prefix))),
            // No range contains the empty key.
            Watched::Range(range) if range.key.is_empty() => Place::Interval(b"\0", end_of(range)),
            Watched::Range(range) if has_one_key(range) => Place::Key(&range.key),
            Watched::Range(range) => Place::Interval(&range.key, end_of(range)),
        }
    }
}

fn has_one_key(range: &KeyRange) -> bool {
    range.is_one() || range.range_end.strip_prefix(&range.key[..]) == Some(b"\0")
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::sample::{Index, select};
    use proptest::test_runner::{Config, RngSeed};

    use super::*;

    /// The keys of a watch, with the plain rule for them.
    #[derive(Clone, Debug)]
    enum Keys {
        One(Vec<u8>),
        Prefix(Vec<u8>),
        Range(KeyRange),
    }

    impl Keys {
        fn watched(&self) -> Watched<'_> {
            match self {
                Keys::One(key) => Watched::One(key),
                Keys::Prefix(prefix) => Watched::Prefix(prefix),
                Keys::Range(range) => range.into(),
            }
        }

        fn contains(&self, key: &[u8]) -> bool {
            match self {
                Keys::One(one) => key == one,
                Keys::Prefix(prefix) => key.starts_with(prefix),
                Keys::Range(range) => range.contains(key),
            }
        }
    }

    fn key() -> impl Strategy<Value = Vec<u8>> {
        vec(select(&b"\0ab\xff"[..]), 0..4)
    }

    fn keys() -> impl Strategy<Value = Keys> {
        prop_oneof![
            1 => key().prop_map(Keys::One),
            2 => key().prop_map(Keys::Prefix),
            4 => (key(), key()).prop_map(|(key, end)| Keys::Range(KeyRange::new(key, end))),
        ]
    }

    proptest! {
        #![proptest_config(Config { rng_seed: RngSeed::Fixed(1), ..Config::default() })]

        #[test]
        fn a_key_finds_the_same_watches_as_in_a_plain_list(
            steps in vec((keys(), proptest::option::weighted(0.4, any::<Index>()), key()), 0..120),
        ) {
            let (mut index, mut list) = (WatchedKeys::default(), Vec::new());
            for (watch, (keys, removed, key)) in steps.into_iter().enumerate() {
                index.insert(keys.watched(), watch);
                list.push((watch, keys));
                if let Some(removed) = removed {
                    let (watch, keys) = list.remove(removed.index(list.len()));
                    index.remove(keys.watched(), watch);
                }
                index.by_range.check();
                let mut found = index.watching(&key);
                found.sort_unstable();
                let expected = list.iter().filter(|(_, keys)| keys.contains(&key)).map(|(watch, _)| *watch);
                prop_assert_eq!(found, expected.collect::<Vec<_>>(), "{:?} in {:?}", key, list);
            }
            for (watch, keys) in list {
                index.remove(keys.watched(), watch);
                index.by_range.check();
            }
            prop_assert!(index.is_empty() && index.by_key.is_empty() && index.by_range.check() == 0);
        }
    }

    #[test]
    fn a_key_is_compared_with_few_of_many_ranges() {
        let mut index = WatchedKeys::default();
        for watch in 0..10_000 {
            index.insert((&KeyRange::new(format!("w/{watch:05}/"), format!("w/{watch:05}/m"))).into(), watch);
        }
        index.insert((&KeyRange::new("b", "y")).into(), 10_000);
        for (key, watches) in [("a", 0), ("other", 1), ("w/04711/a", 2), ("w/04711/x", 1), ("w/09999/a", 2), ("z", 0)] {
            let mut found = 0;
            let compared = index.by_range.each_containing(key.as_bytes(), &mut |group| found += group.len());
            assert!(found == watches && compared <= 60, "{key}: {found} watches in {compared} ranges");
        }
    }
}
