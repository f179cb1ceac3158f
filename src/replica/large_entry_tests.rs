//! Tests of entries that concern many keys: a node goes on while another thread applies one, and ends up with the same
//! state as if it had applied the entry itself.

use core::time::Duration;

use bytes::BytesMut;
use raftctl_kv::api::{Answer, Consistency, Keys, RequestBody};
use raftctl_kv::codec::entry::{encode_store_request, unpack_response};
use raftctl_kv::state_machine::{
    DeleteRange, HistoryLimits, KeyRange, LeaseId, Put, RangeQuery, StepResponse, StoreRequest, StoreResponse, Txn,
    TxnStep,
};
use raftctl_raft::{ENTRY_VERSION_NEWEST, Index, NodeId};

use crate::testing::{World, content};
use crate::{Input, Limits, LongJob};

const KEYS_MAX: usize = 4;
const LEASE: LeaseId = LeaseId(1);
const LEASE_TIME: Duration = Duration::from_secs(60);

fn limits() -> Limits {
    Limits { apply_keys_max: KEYS_MAX, history: HistoryLimits::tiny(), ..Limits::default() }
}

fn ask(world: &mut World, leader: u64, request: &StoreRequest) -> u64 {
    let mut command = BytesMut::new();
    encode_store_request(request, &mut command);
    let request = world.ask(leader, RequestBody::Write(command.freeze()));
    world.settle();
    request
}

fn txn(steps: Vec<TxnStep>) -> StoreRequest {
    StoreRequest::Txn(Txn::new(Vec::new(), steps, Vec::new()))
}

fn deletion() -> TxnStep {
    TxnStep::DeleteRange(DeleteRange::new(KeyRange::prefix("k")))
}

/// Three nodes with the key `other`, and `keys` more that begin with `k` and share a lease.
fn filled(limits: Limits, keys: usize) -> (World, u64) {
    let mut world = World::of(3, limits);
    let leader = world.elect();
    for id in 1..=3 {
        let (node, address) = (NodeId(id), String::new());
        world.step(leader, Input::Introduced { node, address, speaks: ENTRY_VERSION_NEWEST });
    }
    world.pass(Duration::from_secs(1));
    world.put(leader, "other", "old");
    ask(&mut world, leader, &StoreRequest::GrantLease { id: LEASE, ttl_ms: LEASE_TIME.as_millis() as u64 });
    for number in 0..keys {
        let mut put = Put::new(format!("k{number}"), "v");
        put.lease = Some(LEASE);
        ask(&mut world, leader, &txn(vec![TxnStep::Put(put)]));
    }
    assert_eq!(world.replica(leader).map().len(), keys + 1);
    (world, leader)
}

fn set_slow(world: &mut World, is_slow: bool) {
    (1..=3).for_each(|id| world.node(id).is_worker_slow = is_slow);
    world.settle();
}

#[test]
fn a_leader_keeps_its_office_commits_and_answers_stale_reads_while_it_deletes_many_keys() {
    let (mut world, leader) = filled(limits(), 8);
    let term = world.replica(leader).core().term();
    set_slow(&mut world, true);
    let deleting = ask(&mut world, leader, &txn(vec![deletion()]));
    let put = world.put(leader, "k1", "later");
    let [stale, exact] = [Consistency::Stale, Consistency::Linearizable].map(|how| world.get(leader, "k2", how, 0));
    world.pass(Duration::from_secs(5));
    let core = world.replica(leader).core();
    assert_eq!((core.term(), core.commit()), (term, core.last().index));
    assert_eq!(world.value(leader, stale).as_deref(), Some("v"));
    assert!(world.answer(leader, deleting).is_none() && world.answer(leader, put).is_none());
    // It may come before the deletion or after it, but needs an answer in the end.
    let early = world.answer(leader, exact);
    let after_commit = world.get(leader, "k2", Consistency::Linearizable, 0);
    set_slow(&mut world, false);
    assert!(early.or_else(|| world.answer(leader, exact)).is_some());
    assert_eq!(world.value(leader, after_commit), None);
    let Some(Answer::Written { outcome, .. }) = world.answer(leader, deleting) else { panic!("no answer") };
    let Ok(StoreResponse::Txn(response)) = unpack_response(outcome).unwrap() else { panic!("no transaction") };
    assert_eq!(response.steps, [StepResponse::DeleteRange { deleted: 8, previous: Vec::new() }]);
    assert!(matches!(world.answer(leader, put), Some(Answer::Written { .. })));
    assert_eq!(world.replica(leader).map().len(), 2);
    world.assert_all_equal();
}

#[test]
fn ranges_and_leases_with_many_keys_go_to_another_thread_and_give_the_same_state() {
    let nested = TxnStep::Txn(Txn::new(Vec::new(), vec![deletion()], Vec::new()));
    let reading = TxnStep::Range(RangeQuery::new(KeyRange::prefix("k")));
    let requests =
        [txn(vec![deletion()]), txn(vec![nested]), txn(vec![reading]), StoreRequest::RevokeLease { id: LEASE }];
    // Without a request, the lease ends by itself.
    for request in requests.iter().map(Some).chain([None]) {
        let run = |limits: Limits, keys: usize| {
            let (mut world, leader) = filled(limits, keys);
            set_slow(&mut world, true);
            match request {
                Some(request) => drop(ask(&mut world, leader, request)),
                None => world.pass(2 * LEASE_TIME),
            }
            let is_large = (1..=3).all(|id| !world.node(id).long_jobs.is_empty());
            set_slow(&mut world, false);
            world.assert_all_equal();
            let replica = world.replica(leader);
            (is_large, content(replica), replica.map().leases().len(), replica.map().history().sum())
        };
        assert!(!run(limits(), KEYS_MAX).0, "{request:?}");
        let (is_large, keys, leases, history) = run(limits(), KEYS_MAX + 1);
        assert!(is_large, "{request:?}");
        let in_turn = run(Limits { apply_keys_max: usize::MAX, ..limits() }, KEYS_MAX + 1);
        assert_eq!((false, keys, leases, history), in_turn, "{request:?}");
    }
}

/// Deletes the many keys, writes `key` three times, and kills a follower, which will read all that from its files.
fn kill_follower_after_deletion(world: &mut World, leader: u64, key: &str) -> u64 {
    ask(world, leader, &txn(vec![deletion()]));
    for value in ["1", "2", "3"] {
        world.put(leader, key, value);
        world.settle();
    }
    let follower = leader % 3 + 1;
    world.tail_found_bytes = 0;
    world.kill(follower);
    follower
}

#[test]
fn a_node_that_reads_its_log_from_files_goes_on_behind_a_large_entry() {
    let (mut world, leader) = filled(Limits { tail_bytes_max: 0, ..limits() }, 8);
    let follower = kill_follower_after_deletion(&mut world, leader, "k1");
    let (fetches, garbage) = (world.node(follower).fetches, world.node(follower).garbage);
    world.start(follower);
    world.pass(Duration::from_secs(1));
    assert!(world.node(follower).fetches > fetches && world.node(follower).garbage > garbage);
    world.assert_all_equal();
}

#[test]
fn the_caller_frees_the_changes_of_a_large_entry_when_the_history_has_forgotten_them() {
    let (mut world, leader) = filled(limits(), 8);
    ask(&mut world, leader, &txn(vec![deletion()]));
    let before = world.node(leader).garbage;
    assert!(before > 0, "the former state");
    for _ in 0..2 {
        world.put(leader, "other", "new");
        world.settle();
        assert_eq!(world.node(leader).garbage, before + 1);
    }
}

#[test]
fn a_large_entry_that_a_snapshot_has_overtaken_is_dropped() {
    let limits = Limits { snapshot_every_entries: 10, retain_entries: 0, retain_entries_max: 0, ..limits() };
    let (mut world, leader) = filled(limits, 8);
    let follower = leader % 3 + 1;
    world.node(follower).is_worker_slow = true;
    ask(&mut world, leader, &txn(vec![deletion()]));
    let late = world.node(follower).long_jobs.pop_front().expect("the follower has asked for it");
    world.node(follower).is_worker_slow = false;
    world.cut_off(follower);
    for number in 0..40 {
        world.put(leader, "k1", &number.to_string());
        world.settle();
    }
    let garbage = world.node(follower).garbage;
    world.heal();
    world.pass(Duration::from_secs(2));
    assert_eq!(world.node(follower).installed, 1);
    assert_eq!(world.node(follower).garbage, garbage + 1, "the caller frees the state that the snapshot replaces");
    world.step(follower, late.carry_out());
    for number in 0..8 {
        world.put(leader, &format!("k{number}"), "again");
        world.settle();
    }
    ask(&mut world, leader, &txn(vec![deletion()]));
    assert_eq!(world.replica(follower).map().len(), 1);
    world.assert_all_equal();
}

fn watch(world: &mut World, node: u64, prefix: &str, after: u64) -> u64 {
    let keys = Keys::Prefix(prefix.into());
    let request = world.ask(node, RequestBody::Watch { keys, after: Index(after), previous: false, wait: LEASE_TIME });
    world.settle();
    request
}

/// Number of the changes in the answer to a watch; none while it waits.
fn changes(world: &mut World, node: u64, watch: u64) -> Option<usize> {
    match world.answer(node, watch)? {
        Answer::Changes { changes, .. } => Some(changes.len()),
        other => panic!("changes were expected, not {other:?}"),
    }
}

#[test]
fn watches_miss_nothing_and_writes_go_on_while_another_thread_compares_the_watches_with_many_changes() {
    // More than the history holds.
    const KEPT: usize = 7;
    for writes in [0, KEPT, KEPT + 3] {
        let (mut world, leader) =
            filled(Limits { apply_keys_max: usize::MAX, search_changes_max: KEPT, ..limits() }, 8);
        let (term, before) = (world.replica(leader).core().term(), world.replica(leader).machine().applied());
        let [deleted, other] = ["k", "other"].map(|prefix| watch(&mut world, leader, prefix, before));
        world.node(leader).is_worker_slow = true;
        ask(&mut world, leader, &txn(vec![deletion()]));
        assert!(matches!(world.node(leader).long_jobs.front(), Some(LongJob::Search(_))));
        let late = watch(&mut world, leader, "other", before + 1);
        let puts: Vec<u64> = (0..writes).map(|_| world.put(leader, "other", "new")).collect();
        world.pass(Duration::from_secs(5));
        assert!([deleted, other, late].iter().all(|watch| world.answer(leader, *watch).is_none()));
        let written = puts.iter().filter(|put| world.answer(leader, **put).is_some()).count();
        assert_eq!(written, writes.min(KEPT + 1), "the history still has the last one");
        set_slow(&mut world, false);
        let kept = Some(writes.min(KEPT)).filter(|kept| *kept > 0);
        assert_eq!([deleted, other, late].map(|watch| changes(&mut world, leader, watch)), [Some(8), kept, kept]);
        assert_eq!(world.replica(leader).core().term(), term);
        world.assert_all_equal();
    }
}

#[test]
fn a_watch_gets_a_large_entry_that_was_applied_while_another_thread_had_the_watch() {
    let (mut world, leader) =
        filled(Limits { apply_keys_max: usize::MAX, search_changes_max: KEYS_MAX, ..limits() }, 8);
    for number in 0..8 {
        world.put(leader, &format!("m{number}"), "v");
    }
    world.settle();
    let before = world.replica(leader).machine().applied();
    let second = watch(&mut world, leader, "m", before);
    world.node(leader).is_worker_slow = true;
    for prefix in ["k", "m", "other"] {
        ask(&mut world, leader, &txn(vec![TxnStep::DeleteRange(DeleteRange::new(KeyRange::prefix(prefix)))]));
    }
    assert_eq!(world.replica(leader).map().len(), 1, "the third one would drop the second from the history");
    set_slow(&mut world, false);
    assert_eq!(changes(&mut world, leader, second), Some(8));
    world.assert_all_equal();
}

#[test]
fn another_thread_makes_each_answer_with_many_changes_also_if_a_large_entry_follows() {
    let (mut world, leader) = filled(Limits { search_changes_max: KEYS_MAX, answer_bytes_max: 1, ..limits() }, 8);
    for number in 0..8 {
        world.put(leader, &format!("m{number}"), "v");
    }
    world.settle();
    let before = world.replica(leader).machine().applied();
    let watches = [(); 3].map(|()| watch(&mut world, leader, "k", before));
    world.node(leader).is_worker_slow = true;
    for prefix in ["k", "m"] {
        ask(&mut world, leader, &txn(vec![TxnStep::DeleteRange(DeleteRange::new(KeyRange::prefix(prefix)))]));
    }
    let mut searches = 0;
    while let Some(job) = world.node(leader).long_jobs.pop_front() {
        searches += usize::from(matches!(job, LongJob::Search(_)));
        world.step(leader, job.carry_out());
        world.turn(leader);
        world.settle();
        let answered = watches.iter().filter(|watch| changes(&mut world, leader, **watch) == Some(8)).count();
        assert_eq!(answered, searches.min(3));
    }
    assert!(searches >= 3 && world.replica(leader).map().len() == 1, "{searches} searches");
}

#[test]
fn a_new_watch_goes_to_another_thread_only_if_it_begins_before_many_changes() {
    let (mut world, leader) = filled(Limits { search_changes_max: KEYS_MAX, ..limits() }, 8);
    let before = world.replica(leader).machine().applied();
    ask(&mut world, leader, &txn(vec![deletion()]));
    world.node(leader).is_worker_slow = true;
    let behind = watch(&mut world, leader, "k", before + 1);
    assert!(world.node(leader).long_jobs.is_empty());
    let early = watch(&mut world, leader, "k", before);
    assert_eq!(changes(&mut world, leader, early), None);
    set_slow(&mut world, false);
    assert_eq!([early, behind].map(|watch| changes(&mut world, leader, watch)), [Some(8), None]);
}

#[test]
fn a_node_that_reads_its_log_from_files_goes_on_behind_a_search_for_watches() {
    let limits = Limits { tail_bytes_max: 0, apply_keys_max: usize::MAX, search_changes_max: KEYS_MAX, ..limits() };
    let (mut world, leader) = filled(limits, 8);
    let before = world.replica(leader).machine().applied();
    let follower = kill_follower_after_deletion(&mut world, leader, "other");
    world.node(follower).is_reader_slow = true;
    world.start(follower);
    let deleted = watch(&mut world, follower, "k", before);
    world.node(follower).is_reader_slow = false;
    world.pass(Duration::from_secs(1));
    assert_eq!(changes(&mut world, follower, deleted), Some(8));
    world.assert_all_equal();
}
