//! Tests of the map at its limits; `sim::store_model_tests` compares it with a model.

use proptest::prelude::*;

use super::super::command::{CommandRef, OperationRef};
use super::super::transaction::{Branch, Step, Transaction, TransactionRejection};
use super::*;

const VALUE_BYTES_MAX: u64 = 24;

#[derive(Clone, Debug, PartialEq)]
struct Known {
    value: Vec<u8>,
    created: u64,
    revision: u64,
    version: u64,
}

fn known(entry: &Entry) -> Known {
    Known {
        value: entry.value().to_vec(),
        created: entry.created(),
        revision: entry.revision(),
        version: entry.version(),
    }
}

fn items(map: &KeyValueMap) -> Vec<(Vec<u8>, Known)> {
    let everything = Scan { prefix: b"", after: None, items_max: usize::MAX, bytes_max: usize::MAX, keys_only: false };
    map.scan(everything).entries.iter().map(|entry| (entry.key().to_vec(), known(entry))).collect()
}

fn sum_from_scratch(map: &KeyValueMap) -> u64 {
    map.entries().fold(0, |sum, entry| {
        let history = [entry.created(), entry.revision(), entry.version()];
        sum.wrapping_add(Entry::restored(&mut Vec::new(), history, entry.key(), entry.value(), entry.lease()).hash())
    })
}

/// Few and similar keys, so that many have the same beginning.
fn any_key() -> impl Strategy<Value = Vec<u8>> {
    prop_oneof![Just(vec![]), proptest::collection::vec(prop_oneof![Just(0), Just(b'a'), Just(255)], 1..3)]
}

proptest! {
    #[test]
    fn pages_put_together_are_the_whole_list(
        keys in proptest::collection::btree_set(any_key(), 0..20),
        prefix in any_key(),
        items_max in 1_usize..4,
        bytes_max in 0_usize..8,
    ) {
        let mut map = KeyValueMap::new(VALUE_BYTES_MAX);
        for (revision, key) in (1..).zip(&keys) {
            map.put(revision, 0, key, b"vv");
        }
        let expected: Vec<Vec<u8>> = keys.iter().filter(|key| key.starts_with(&prefix)).cloned().collect();
        let mut listed: Vec<Vec<u8>> = Vec::new();
        loop {
            let after = listed.last().cloned();
            let scan = Scan { prefix: &prefix, after: after.as_deref(), items_max, bytes_max, keys_only: true };
            let page = map.scan(scan);
            prop_assert!(page.entries.len() <= items_max);
            let bytes: usize = page.entries.iter().map(|entry| entry.key().len()).sum();
            prop_assert!(bytes <= bytes_max || page.entries.len() == 1);
            prop_assert!(!page.more || !page.entries.is_empty(), "every page makes progress");
            listed.extend(page.entries.iter().map(|entry| entry.key().to_vec()));
            if !page.more {
                break;
            }
        }
        prop_assert_eq!(listed, expected);
    }
}

fn put(map: &mut KeyValueMap, key: &[u8], value: &[u8]) {
    let revision = map.applied() + 1;
    map.put(revision, 0, key, value);
}

#[test]
fn a_scan_after_a_key_before_the_prefix_starts_at_the_prefix() {
    let mut map = KeyValueMap::new(VALUE_BYTES_MAX);
    for key in [b"a".as_slice(), b"b1", b"b2", b"c"] {
        put(&mut map, key, b"");
    }
    let scan = Scan { prefix: b"b", after: Some(b"a"), items_max: 9, bytes_max: 99, keys_only: false };
    let keys: Vec<Vec<u8>> = map.scan(scan).entries.iter().map(|entry| entry.key().to_vec()).collect();
    assert_eq!(keys, [b"b1".to_vec(), b"b2".to_vec()]);
    assert!(map.scan(Scan { after: Some(b"c"), ..scan }).entries.is_empty());
}

#[test]
fn entries_and_copies_of_the_map_do_not_change_with_the_map() {
    let mut map = KeyValueMap::new(VALUE_BYTES_MAX);
    put(&mut map, b"k", b"old");
    let listed = map.get(b"k").expect("it was written").clone();
    let snapshot = map.clone();
    put(&mut map, b"k", b"new");
    assert_eq!((listed.value(), listed.revision(), listed.version()), (b"old".as_slice(), 1, 1));
    assert_eq!(items(&snapshot)[0].1.value, b"old");
    drop((listed, snapshot));
    put(&mut map, b"k", b"own");
    assert_eq!(items(&map)[0].1, Known { value: b"own".to_vec(), created: 1, revision: 3, version: 3 });
}

#[test]
fn the_digest_is_published_at_every_thousandth_index() {
    let mut map = KeyValueMap::new(VALUE_BYTES_MAX);
    for _ in 1..DIGEST_INTERVAL {
        put(&mut map, b"k", b"v");
    }
    assert_eq!(map.digest(), None);
    put(&mut map, b"k", b"w");
    let (index, sum) = map.digest().expect("the thousandth entry was applied");
    assert_eq!((index, sum), (DIGEST_INTERVAL, sum_from_scratch(&map)));
    put(&mut map, b"k", b"x");
    assert_eq!(map.digest(), Some((index, sum)), "it stays until the next multiple");
}

#[test]
fn the_digest_tells_histories_apart_that_end_in_the_same_value() {
    let end = |values: [&[u8]; 2]| {
        let mut map = KeyValueMap::new(VALUE_BYTES_MAX);
        put(&mut map, b"k", values[0]);
        map.skip(2, 0);
        put(&mut map, b"k", values[1]);
        map.sum
    };
    assert_eq!(end([b"a", b"v"]), end([b"b", b"v"]), "what was overwritten does not count");
    assert_ne!(end([b"a", b"v"]), end([b"a", b"w"]));
    let mut written_once = KeyValueMap::new(VALUE_BYTES_MAX);
    written_once.skip(1, 0);
    written_once.skip(2, 0);
    put(&mut written_once, b"k", b"v");
    assert_ne!(written_once.sum, end([b"a", b"v"]), "the version counts");
}

#[test]
#[should_panic(expected = "entries are applied in order, each once")]
fn a_gap_between_entries_is_a_bug() {
    KeyValueMap::new(VALUE_BYTES_MAX).skip(2, 0);
}

fn lease(map: &mut KeyValueMap, now_ms: u64, key: &[u8], ttl_ms: u64) {
    let command = CommandRef { key, operation: OperationRef::Lease { ttl_ms } };
    assert_eq!(map.apply(map.applied() + 1, now_ms, &UpdateRef::Command(command)), Outcome::Leased { found: true });
}

#[test]
fn an_entry_removes_a_limited_number_of_overdue_keys_and_the_next_one_the_rest() {
    let mut map = KeyValueMap::new(VALUE_BYTES_MAX);
    let count = VANISHED_PER_ENTRY_MAX as u64 + 10;
    for number in 0..count {
        put(&mut map, &number.to_be_bytes(), b"v");
        lease(&mut map, 0, &number.to_be_bytes(), 100);
    }
    map.skip(map.applied() + 1, 99);
    assert_eq!(map.len() as u64, count);
    map.skip(map.applied() + 1, 100);
    assert_eq!((map.len(), map.leases().next_end_ms()), (10, Some(100)));
    map.skip(map.applied() + 1, 100);
    assert!(map.is_empty() && map.leases().is_empty());
}

#[test]
fn the_values_that_gets_return_together_are_limited_but_one_is_always_returned() {
    let mut map = KeyValueMap::new(2 << 20);
    let half = vec![7; (1 << 19) + 1];
    for key in [b"a", b"b"] {
        put(&mut map, key, &half);
    }
    put(&mut map, b"c", &vec![7; 2 << 20]);
    let get = |key: &[u8]| Step::Get { key: key.to_vec() };
    let mut read = |keys: &[&[u8]]| {
        let then = keys.iter().map(|key| get(key)).collect();
        let transaction = Transaction { then, ..Transaction::default() };
        map.apply(map.applied() + 1, 0, &UpdateRef::Transaction(Box::new(transaction)))
    };
    assert!(matches!(read(&[b"c", b"none"]), Outcome::Transaction(_)));
    let because = Rejection::ResultTooLarge { limit_bytes: 1 << 20 };
    let rejection = TransactionRejection { branch: Branch::Then, step: 2, because };
    assert_eq!(read(&[b"a", b"none", b"b"]), Outcome::TransactionRejected(rejection));
}
