//! Tests of requests at their limits; `sim::store_model_tests` covers the rest.

use super::super::command::{CommandRef, OperationRef};
use super::super::requests::{DeleteRange, KeyRange, Put, RangeQuery, StoreRequest, Txn, TxnStep};
use super::super::responses::{StoreError, StoreResponse};
use super::*;

fn map_with_lease_ids() -> KeyValueMap {
    let mut map = KeyValueMap::new(8 << 20);
    map.give_leases_ids();
    map
}

fn put(map: &mut KeyValueMap, key: &str, value: &[u8]) {
    map.put(map.applied() + 1, 0, key.as_bytes(), value);
}

fn perform(map: &mut KeyValueMap, request: &StoreRequest) -> Result<StoreResponse, StoreError> {
    map.perform(map.applied() + 1, 0, request)
}

#[test]
fn a_response_has_room_for_one_long_value_or_many_short_ones() {
    let mut map = map_with_lease_ids();
    put(&mut map, "a", &vec![1; 5 << 20]);
    put(&mut map, "b", b"");
    let everything = KeyRange::new("a", "\0");
    let mut delete = DeleteRange::new(everything.clone());
    delete.wants_previous = true;
    let txn = |steps| StoreRequest::Txn(Txn::new(Vec::new(), steps, Vec::new()));
    let refused = Err(StoreError::ResponseTooLarge { limit_bytes: 4 << 20 });
    assert_eq!(perform(&mut map, &txn(vec![TxnStep::Range(RangeQuery::new(everything.clone()))])), refused);
    let steps = vec![TxnStep::Put(Put::new("c", "")), TxnStep::DeleteRange(delete)];
    assert!(perform(&mut map, &txn(steps.clone())).is_err(), "the deleted entries do not fit into a response");
    assert_eq!((map.len(), map.get(b"a").unwrap().version()), (2, 1), "nothing of it remains");
    let keys = RangeQuery { keys_only: true, ..RangeQuery::new(everything) };
    let steps = vec![TxnStep::Range(keys), TxnStep::Range(RangeQuery::new(KeyRange::one("b")))];
    assert!(perform(&mut map, &txn(steps)).is_ok());
    assert!(perform(&mut map, &txn(vec![TxnStep::Range(RangeQuery::new(KeyRange::one("a")))])).is_ok());
}

#[test]
fn the_newest_revision_stays_whole_and_reads_of_forgotten_ones_are_refused() {
    let mut map = map_with_lease_ids();
    let limits = HistoryLimits { changes_max: 4, bytes_max: 1 << 20 };
    map = KeyValueMap { history: History::new(limits, 0), ..map };
    map.history.keep_newest();
    for key in ["a", "b", "c", "d", "e", "f"] {
        put(&mut map, key, b"v");
    }
    assert_eq!((map.history().forgotten_to(), map.history().len()), (2, 4));
    let delete = TxnStep::DeleteRange(DeleteRange::new(KeyRange::prefix("")));
    perform(&mut map, &StoreRequest::Txn(Txn::new(Vec::new(), vec![delete], Vec::new()))).unwrap();
    assert_eq!((map.history().forgotten_to(), map.history().len()), (6, 6), "one revision may exceed the limit");
    map.skip(8, 0);
    assert_eq!(map.history().len(), 6);
    let at = |map: &KeyValueMap, revision| {
        map.range(&RangeQuery { revision, ..RangeQuery::new(KeyRange::prefix("")) }).map(|found| found.count)
    };
    assert_eq!((at(&map, 7), at(&map, 8)), (Ok(0), Ok(0)));
    assert_eq!(at(&map, 6), Err(StoreError::Compacted { oldest: 7 }));
    assert_eq!(at(&map, 9), Err(StoreError::FutureRevision { newest: 8 }));
    put(&mut map, "g", b"v");
    assert_eq!((map.history().forgotten_to(), map.history().len(), at(&map, 8)), (7, 1, Ok(0)));
}

#[test]
fn a_compaction_forgets_what_was_before_and_never_goes_back() {
    let mut map = map_with_lease_ids();
    for value in [b"1", b"2", b"3"] {
        put(&mut map, "k", value);
    }
    let mut compact = |revision| perform(&mut map, &StoreRequest::Compact { revision });
    assert_eq!(compact(4), Err(StoreError::FutureRevision { newest: 3 }));
    assert_eq!(compact(2), Ok(StoreResponse::Compacted));
    assert_eq!(compact(2), Err(StoreError::Compacted { oldest: 2 }));
    let value = |revision| {
        let query = RangeQuery { revision, ..RangeQuery::new(KeyRange::one("k")) };
        map.range(&query).map(|found| found.entries[0].value().to_vec())
    };
    assert_eq!((value(2), value(3)), (Ok(b"2".to_vec()), Ok(b"3".to_vec())));
    assert_eq!(value(1), Err(StoreError::Compacted { oldest: 2 }));
}

/// A map at entry version 7 whose history has room for four changes, until a client compacts it.
fn compacted_by_clients(bytes_max: u64) -> KeyValueMap {
    let mut map = KeyValueMap::new(8 << 20).with_history(HistoryLimits { changes_max: 4, bytes_max });
    map.give_leases_ids();
    map.keep_deletions();
    map.track_newest_change();
    map
}

#[test]
fn clients_that_compact_decide_what_is_forgotten_up_to_a_higher_limit() {
    let mut map = compacted_by_clients(1 << 10);
    (0..10).for_each(|_| put(&mut map, "k", b"v"));
    assert_eq!((map.history().forgotten_to(), map.history().uncompacted_bytes()), (6, None));
    let compact = |map: &mut KeyValueMap, revision| perform(map, &StoreRequest::Compact { revision });
    assert_eq!(compact(&mut map, 5), Err(StoreError::Compacted { oldest: 7 }), "it comes too late, and counts");
    (0..20).for_each(|_| put(&mut map, "k", b"v"));
    assert_eq!((map.history().forgotten_to(), map.history().len()), (6, 24));
    assert_eq!(compact(&mut map, 20), Ok(StoreResponse::Compacted));
    assert_eq!((map.history().forgotten_to(), map.history().len()), (19, 24));
    assert_eq!(map.history().uncompacted_bytes(), Some((12 * 66, 32 << 10)));
    assert_eq!(compact(&mut map, 99), Err(StoreError::FutureRevision { newest: 32 }));
    assert_eq!(compact(&mut map, 33), Ok(StoreResponse::Compacted), "nothing has changed since 31");
    assert_eq!((map.history().forgotten_to(), map.history().len(), map.newest_change()), (30, 12, 31));
    (0..100).for_each(|_| put(&mut map, "k", &[7; 1 << 10]));
    let history = map.history();
    let (bytes, limit_bytes) = history.uncompacted_bytes().unwrap();
    assert!(bytes <= limit_bytes && bytes + 1_200 > limit_bytes, "{bytes}");
    assert_eq!((history.forgotten_to(), history.dropped_to()), (104, 104));
}

#[test]
fn a_long_history_is_dropped_little_by_little() {
    let mut map = compacted_by_clients(1 << 20);
    put(&mut map, "k", b"v");
    put(&mut map, "k", b"v");
    perform(&mut map, &StoreRequest::Compact { revision: 2 }).unwrap();
    (0..3_000).for_each(|_| put(&mut map, "k", b"v"));
    for revision in [3_000, 3_003] {
        perform(&mut map, &StoreRequest::Compact { revision }).unwrap();
    }
    let mut lengths = vec![map.history().len()];
    while lengths.len() < 4 {
        put(&mut map, "k", b"v");
        lengths.push(map.history().len());
    }
    assert_eq!(lengths, [3_001 - 1_024, 3_002 - 2 * 1_024, 6, 7]);
    assert_eq!((map.history().dropped_to(), map.history().forgotten_to()), (2_999, 3_002));
}

#[test]
fn a_tick_ends_whole_leases_until_enough_keys_are_gone() {
    let mut map = map_with_lease_ids();
    for (id, keys) in [(1, 900), (2, 900), (3, 1), (4, 0)] {
        perform(&mut map, &StoreRequest::GrantLease { id: LeaseId(id), ttl_ms: 10 }).unwrap();
        for number in 0..keys {
            let put = Put { lease: Some(LeaseId(id)), ..Put::new(format!("{number}/{id}"), "") };
            perform(&mut map, &StoreRequest::Txn(Txn::new(Vec::new(), vec![TxnStep::Put(put)], Vec::new()))).unwrap();
        }
    }
    let write = CommandRef { key: b"other", operation: OperationRef::Put { value: b"v" } };
    let next = map.applied() + 1;
    map.apply(next, 10, &UpdateRef::Command(write));
    assert_eq!(map.len(), 1_802, "a write deletes no overdue keys");
    map.skip(next + 1, 10);
    map.end_overdue_leases(10);
    let deleted: Vec<Vec<u8>> = map.history().after(next).map(|change| change.key().to_vec()).collect();
    assert!(deleted.len() == 1_800 && deleted.is_sorted(), "{}", deleted.len());
    assert_eq!((map.leases().len(), map.leases().next_end_ms()), (2, Some(10)));
    map.skip(next + 2, 10);
    map.end_overdue_leases(10);
    assert_eq!((map.len(), map.leases().len()), (1, 0));
}

#[test]
fn leases_of_keys_get_ids_in_the_order_of_the_keys_and_continue() {
    let mut map = KeyValueMap::new(100);
    for (key, ttl_ms) in [("b", 7), ("a", 9), ("c", 0)] {
        put(&mut map, key, b"v");
        let lease = CommandRef { key: key.as_bytes(), operation: OperationRef::Lease { ttl_ms } };
        map.apply(map.applied() + 1, 0, &UpdateRef::Command(lease));
    }
    let before: Vec<_> = map.leases().iter().collect();
    map.give_leases_ids();
    map.give_leases_ids();
    assert!(map.leases().iter().eq(before), "a second call changes no lease");
    let lease = |key: &[u8]| map.get(key).unwrap().lease().0;
    assert_eq!([lease(b"a"), lease(b"b"), lease(b"c")], [7 * 256, 7 * 256 + 1, 0]);
    let is_equal = map
        .history()
        .iter()
        .filter_map(|change| change.current.as_ref())
        .all(|entry| Some(entry) == map.get(entry.key()));
    assert!(is_equal, "the history has the same entries");
    map.skip(7, 8);
    map.end_overdue_leases(8);
    assert!(map.get(b"b").is_none() && map.get(b"a").is_some());
}
