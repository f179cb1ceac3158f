//! Compares pages, counts and earlier revisions with a plain sorted map.

use core::ops::RangeBounds;
use std::collections::BTreeMap;

use rapidhash::v3::rapidhash_v3;

use super::super::requests::{DeleteRange, KeyRange, Order, Put, RangeQuery, StoreRequest, Txn, TxnStep};
use super::super::responses::{RangeResponse, StoreError};
use super::*;

type Model = BTreeMap<Vec<u8>, Entry>;

const KEYS: u64 = 4_000;

struct Dice(u64);

impl Dice {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 += 1;
        rapidhash_v3(&self.0.to_le_bytes()) % limit
    }

    fn key(&mut self) -> Vec<u8> {
        key_of(self.below(KEYS))
    }

    fn range(&mut self, width_max: u64) -> KeyRange {
        let first = self.below(KEYS);
        KeyRange::new(key_of(first), key_of(first + self.below(width_max)))
    }

    fn query(&mut self, revision: u64) -> RangeQuery {
        let keys = match self.below(6) {
            0 => KeyRange::listing(""),
            1 => KeyRange::one(self.key()),
            _ => self.range(KEYS / 4),
        };
        let orders = [Order::Version, Order::Created, Order::Modified, Order::Value];
        RangeQuery {
            keys,
            revision,
            limit: [0, 1, 7, 150][self.below(4) as usize],
            count_only: self.below(10) == 0,
            order: orders.get(self.below(12) as usize).copied().unwrap_or_default(),
            descending: self.below(3) == 0,
            modified: if self.below(6) == 0 { (self.below(revision + 1), 0) } else { (0, 0) },
            ..RangeQuery::default()
        }
    }
}

/// The lowest keys are those that the end of a range cannot name.
fn key_of(number: u64) -> Vec<u8> {
    if number < 3 { vec![0; number as usize] } else { format!("k{number:05}").into_bytes() }
}

fn expected(model: &Model, query: &RangeQuery, skip: usize) -> RangeResponse {
    let is_in = |key: &[u8]| query.keys.bounds().is_some_and(|bounds| RangeBounds::<[u8]>::contains(&bounds, key));
    let mut entries: Vec<Entry> = model.values().filter(|entry| is_in(entry.key())).cloned().collect();
    let count = entries.len() as u64;
    entries.retain(|entry| !query.count_only && entry.revision() >= query.modified.0);
    let by = |one: &Entry, other: &Entry| match query.order {
        Order::Key => one.key().cmp(other.key()),
        Order::Version => one.version().cmp(&other.version()),
        Order::Created => one.created().cmp(&other.created()),
        Order::Modified => one.revision().cmp(&other.revision()),
        Order::Value => one.value().cmp(other.value()),
    };
    entries.sort_by(|one, other| if query.descending { by(other, one) } else { by(one, other) });
    entries.drain(..skip.min(entries.len()));
    let more = query.limit > 0 && entries.len() as u64 > query.limit;
    entries.truncate(if more { query.limit as usize } else { usize::MAX });
    RangeResponse::new(entries, more, count)
}

fn compare(map: &KeyValueMap, revision: u64, model: &Model, dice: &mut Dice) {
    let mut query = dice.query(revision);
    let oldest = map.history().forgotten_to() + 1;
    if (1..oldest).contains(&revision) {
        return assert_eq!(map.range(&query), Err(StoreError::Compacted { oldest }));
    }
    assert_eq!(map.range(&query), Ok(expected(model, &query, 0)), "{query:?}");
    let watched = map.history().after(revision).filter(|change| query.keys.contains(change.key()));
    assert!(map.history().after_within(revision, &query.keys).eq(watched), "{query:?}");
    let skip = dice.below(KEYS / 4);
    assert_eq!(map.range_part(&query, skip, u64::MAX), Ok(expected(model, &query, skip as usize)), "{skip} {query:?}");
    let sorted = map.sorted_range(&query).expect("it was readable");
    assert_eq!(sorted.part(&query, skip, 9_000), map.range_part(&query, skip, 9_000).ok(), "{skip} {query:?}");

    (query.order, query.count_only, query.limit) = (Order::Key, false, 0);
    let (all, mut listed) = (expected(model, &query, 0).entries, Vec::new());
    loop {
        let page = map.range_part(&query, 0, 1 + dice.below(20_000)).expect("it was readable");
        listed.extend(page.entries);
        match listed.last() {
            Some(last) if page.more => query.continue_after(last.key()),
            _ => return assert_eq!(listed, all, "{query:?}"),
        }
    }
}

fn txn(steps: Vec<TxnStep>) -> StoreRequest {
    StoreRequest::Txn(Txn::new(Vec::new(), steps, Vec::new()))
}

/// Makes one change to the map and the model.
fn change(map: &mut KeyValueMap, model: &mut Model, dice: &mut Dice) {
    let revision = map.applied() + 1;
    match dice.below(1_000) {
        0..12 => {
            let width_max = if dice.below(20) == 0 { KEYS } else { 60 };
            let keys = dice.range(width_max);
            let keys = if keys.key.len() < 3 { KeyRange::one(key_of(2)) } else { keys };
            model.retain(|key, _| !keys.contains(key));
            map.perform(revision, 0, &txn(vec![TxnStep::DeleteRange(DeleteRange::new(keys))])).expect("it is valid");
        }
        // This indexes changes that are then taken back.
        12..15 => {
            let read =
                RangeQuery { revision: map.applied(), count_only: true, ..RangeQuery::new(KeyRange::prefix("k")) };
            let absent = Put { value: None, ..Put::new("absent", "") };
            let deletion = DeleteRange::new(KeyRange::new(key_of(3 + dice.below(KEYS)), [0]));
            let steps = vec![TxnStep::DeleteRange(deletion), TxnStep::Range(read), TxnStep::Put(absent)];
            map.perform(revision, 0, &txn(steps)).expect_err("its last step fails");
        }
        _ => {
            let key = if dice.below(10) == 0 { key_of(dice.below(4)) } else { dice.key() };
            let value = [dice.below(9) as u8];
            let history =
                model.get(&key).map_or([revision, revision, 1], |old| [old.created(), revision, old.version() + 1]);
            model.insert(key.clone(), Entry::build(&mut Vec::new(), history, &key, &value));
            map.put(revision, 0, &key, &value);
        }
    }
}

#[test]
fn pages_counts_and_earlier_revisions_agree_with_a_sorted_map() {
    for (seed, changes_max) in [(1, 100), (2, 1_500), (3, 12_000)] {
        let (mut dice, mut model) = (Dice(seed << 32), Model::new());
        let mut map = KeyValueMap::new(100).with_history(HistoryLimits { changes_max, bytes_max: u64::MAX });
        map.give_leases_ids();
        let (mut states, mut clones) = (Vec::new(), Vec::new());
        for step in 1..=14_000 {
            change(&mut map, &mut model, &mut dice);
            if step % 9_000 == 0 {
                let compaction = StoreRequest::Compact { revision: map.applied() - 50 };
                map.perform(map.applied() + 1, 0, &compaction).ok();
            }
            if dice.below(150) > 0 {
                continue;
            }
            states.push((map.applied(), model.clone()));
            compare(&map, 0, &model, &mut dice);
            for among in [2, 10, states.len() as u64] {
                let (revision, model) = &states[states.len().saturating_sub(1 + dice.below(among) as usize)];
                compare(&map, *revision, model, &mut dice);
            }
            if dice.below(10) == 0 {
                clones.push((map.clone(), states.len()));
            }
        }
        for (clone, known) in clones {
            let (revision, model) = &states[known.saturating_sub(2)];
            compare(&clone, *revision, model, &mut dice);
        }
    }
}

#[test]
fn a_page_passes_over_its_own_keys_however_many_others_have_changed() {
    let limits = HistoryLimits { changes_max: usize::MAX, bytes_max: u64::MAX };
    let mut map = KeyValueMap::new(100).with_history(limits);
    for number in 0..140_000 {
        map.put(number + 1, 0, &key_of(3 + number * 7 % 70_001), b"v");
    }
    for (revision, descending, skip) in [(0, false, 0), (0, true, 9_000), (70_100, false, 9_000), (70_100, true, 0)] {
        let query = RangeQuery { revision, descending, limit: 10, ..RangeQuery::new(KeyRange::prefix("k")) };
        let mut visited = 0;
        map.visit(&query, skip, |_| {
            visited += 1;
            true
        });
        let page = map.range_part(&query, skip, u64::MAX).expect("all changes are kept");
        let first = if descending { 70_003 - skip } else { 3 + skip };
        assert_eq!((visited, page.count, page.entries[0].key()), (11, 70_001, &key_of(first)[..]), "{query:?}");
    }
    let early = RangeQuery { revision: 100, limit: 1, ..RangeQuery::new(KeyRange::prefix("k")) };
    assert!(map.history().unindexed_after(100) > 65_000);
    assert_eq!(map.range(&early).map(|page| page.count), Ok(100));
    assert_eq!(map.history().unindexed_after(100), 0);
}
