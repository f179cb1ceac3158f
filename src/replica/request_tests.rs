//! Tests of requests on a few replicas: when clients may send them, what a repeated one does, and how leases end while
//! other clients write.

use core::time::Duration;

use bytes::{Bytes, BytesMut};
use raftctl_kv::api::{Answer, Refused, RequestBody};
use raftctl_kv::codec::Settings;
use raftctl_kv::codec::entry::{append_session, append_user, encode_store_request, encode_update, unpack_response};
use raftctl_kv::state_machine::{
    Command, ENTRY_VERSION_OF_REQUESTS, LeaseId, Operation, Put, SessionId, SessionTag, StoreError, StoreRequest,
    StoreResponse, StoreResult, Transaction, Txn, TxnStep, Update, UserChange, UsersError,
};
use raftctl_raft::{Config, ENTRY_VERSION_NEWEST, NodeId};

use crate::testing::{World, member};
use crate::{Input, Limits};

fn encoded(request: &StoreRequest) -> Bytes {
    let mut out = BytesMut::new();
    encode_store_request(request, &mut out);
    out.freeze()
}

fn grant(id: i64, ttl_ms: u64) -> StoreRequest {
    StoreRequest::GrantLease { id: LeaseId(id), ttl_ms }
}

/// Puts keys, all with one lease.
fn put(keys: &[&str], lease: i64) -> StoreRequest {
    let put = |key: &&str| {
        let mut put = Put::new(*key, "v");
        put.lease = Some(LeaseId(lease));
        TxnStep::Put(put)
    };
    StoreRequest::Txn(Txn::new(Vec::new(), keys.iter().map(put).collect(), Vec::new()))
}

fn ask(world: &mut World, leader: u64, command: Bytes) -> Option<Answer> {
    let request = world.ask(leader, RequestBody::Write(command));
    world.settle();
    world.answer(leader, request)
}

fn result(answer: Option<Answer>) -> StoreResult {
    let Some(Answer::Written { outcome, .. }) = answer else { panic!("{answer:?}") };
    unpack_response(outcome).expect("a request was asked")
}

/// Maps, leases and digests are the same everywhere.
fn assert_states_equal(world: &mut World) {
    world.assert_all_equal();
    let sums: Vec<_> = (1..=3)
        .map(|id| {
            let machine = world.replica(id).machine();
            (machine.map().sum(), machine.map().leases().sum(), machine.map().history().sum())
        })
        .collect();
    assert!(sums.iter().all(|sum| *sum == sums[0]), "{sums:?}");
}

#[test]
fn requests_are_refused_until_every_member_understands_them_and_leases_go_on() {
    let config = Config { entry_version: 4, ..Config::of((1..=3).map(NodeId).map(member).collect(), Vec::new()) };
    let mut world = World::founded(config, Limits::default(), Settings::default());
    let leader = world.elect();
    let refused = ask(&mut world, leader, encoded(&grant(1, 1_000)));
    assert!(
        matches!(&refused, Some(Answer::Refused(Refused::Unavailable { because })) if because.text.contains("ranges")),
        "{refused:?}"
    );
    let leased = |key: &str| {
        let put = Command { key: key.into(), operation: Operation::Put { value: b"v".to_vec() } };
        let mut out = BytesMut::new();
        encode_update(&Update::Transaction(Transaction::leased(put, 60_000)), &mut out);
        out.freeze()
    };
    for key in ["b", "a"] {
        assert!(matches!(ask(&mut world, leader, leased(key)), Some(Answer::Written { .. })));
    }
    assert!(!world.replica(leader).machine().takes_requests());
    for id in 1..=3 {
        let (node, address) = (NodeId(id), String::new());
        world.step(leader, Input::Introduced { node, address, speaks: ENTRY_VERSION_NEWEST });
    }
    world.pass(Duration::from_secs(1));
    let raised = world.replica(leader).core().config_index().0 as i64;
    let machine = world.replica(leader).machine();
    let ids: Vec<i64> = ["a", "b"].iter().map(|key| machine.map().get(key.as_bytes()).unwrap().lease().0).collect();
    assert_eq!(ids, [raised * 256, raised * 256 + 1], "in the order of the keys");
    assert_states_equal(&mut world);
    let granted = Ok(StoreResponse::LeaseGranted { id: LeaseId(1), ttl_ms: 1_000 });
    assert_eq!(result(ask(&mut world, leader, encoded(&grant(1, 1_000)))), granted);
    const { assert!(ENTRY_VERSION_OF_REQUESTS <= ENTRY_VERSION_NEWEST) };
}

#[test]
fn long_transactions_are_refused_until_every_member_can_read_them() {
    let config = Config { entry_version: 14, ..Config::of((1..=3).map(NodeId).map(member).collect(), Vec::new()) };
    let mut world = World::founded(config, Limits::default(), Settings::default());
    let leader = world.elect();
    let names: Vec<String> = (0..129).map(|number| number.to_string()).collect();
    let keys: Vec<&str> = names.iter().map(String::as_str).collect();
    assert!(result(ask(&mut world, leader, encoded(&put(&keys[..128], 0)))).is_ok());
    let refused = ask(&mut world, leader, encoded(&put(&keys, 0)));
    assert!(matches!(refused, Some(Answer::Refused(Refused::Unavailable { .. }))), "{refused:?}");
    for node in (1..=3).map(NodeId) {
        world.step(leader, Input::Introduced { node, address: String::new(), speaks: ENTRY_VERSION_NEWEST });
    }
    world.pass(Duration::from_secs(1));
    assert!(result(ask(&mut world, leader, encoded(&put(&keys, 0)))).is_ok());
    assert_states_equal(&mut world);
}

#[test]
fn a_repeated_request_of_a_session_gets_its_first_answer() {
    let (mut world, leader) = World::led();
    let tagged = |serial| {
        let mut out = BytesMut::from(&encoded(&grant(7, 1_000))[..]);
        append_session(SessionTag { session: SessionId(5), serial, awaited_from: 1, opened_ms: 0 }, &mut out);
        out.freeze()
    };
    let granted = Ok(StoreResponse::LeaseGranted { id: LeaseId(7), ttl_ms: 1_000 });
    assert_eq!(result(ask(&mut world, leader, tagged(1))), granted);
    world.kill(leader);
    let leader = world.elect();
    assert_eq!(result(ask(&mut world, leader, tagged(1))), granted, "it was not granted again");
    assert_eq!(result(ask(&mut world, leader, tagged(2))), Err(StoreError::LeaseExists));
}

#[test]
fn a_lease_ends_in_time_and_in_an_entry_of_its_own_while_others_write() {
    let (mut world, leader) = World::led();
    assert!(result(ask(&mut world, leader, encoded(&grant(1, 200)))).is_ok());
    let granted = world.now;
    assert!(result(ask(&mut world, leader, encoded(&put(&["b", "a"], 1)))).is_ok());
    while world.replica(leader).map().get(b"a").is_some() {
        // Every turn in which time has passed has a write.
        world.now += Duration::from_millis(5);
        world.put(leader, "other", "v");
        world.settle();
        assert!(world.now.since(granted) < Duration::from_millis(300), "it ends late");
    }
    assert!(world.now.since(granted) >= Duration::from_millis(200), "it ends early");
    let history = world.replica(leader).map().history();
    let ended: Vec<_> = history.iter().filter(|change| change.current.is_none()).collect();
    let at = ended[0].revision;
    assert!(history.iter().filter(|change| change.revision == at).map(|change| change.key()).eq([b"a", b"b"]));
    world.pass(Duration::from_secs(1));
    assert_states_equal(&mut world);
}

/// R156: the client sends its next renewal only after the answer to the last one.
#[test]
fn a_lease_outlasts_disks_that_are_frozen_for_three_ttls_and_then_ends_in_time() {
    for is_leader_frozen in [true, false] {
        let (mut world, leader) = World::led();
        let freeze = |world: &mut World, is_frozen| {
            (1..=3)
                .filter(|id| is_leader_frozen || *id != leader)
                .for_each(|id| world.node(id).is_disk_slow = is_frozen);
        };
        let renewal = || encoded(&StoreRequest::RenewLeases { ids: vec![LeaseId(1)] });
        assert!(result(ask(&mut world, leader, encoded(&grant(1, 2_000)))).is_ok());
        assert!(result(ask(&mut world, leader, encoded(&put(&["a"], 1)))).is_ok());
        freeze(&mut world, true);
        assert_eq!(ask(&mut world, leader, renewal()), None);
        world.pass(Duration::from_secs(6));
        freeze(&mut world, false);
        world.pass(Duration::from_secs(1));
        let renewed = Ok(StoreResponse::LeasesRenewed { ttls_ms: vec![2_000] });
        assert_eq!(result(ask(&mut world, leader, renewal())), renewed);
        for (pause_ms, has_key) in [(1_990, true), (100, false)] {
            world.pass(Duration::from_millis(pause_ms));
            assert_eq!(world.replica(leader).map().get(b"a").is_some(), has_key);
        }
    }
}

/// A node stops reading from the network when 256 writes wait for its disk.
#[test]
fn a_leader_whose_disk_is_far_behind_collects_the_writes_of_many_turns() {
    let (mut world, leader) = World::led();
    world.node(leader).is_disk_slow = true;
    let put = |_| {
        let request = world.put(leader, "k", "v");
        world.settle();
        request
    };
    let requests: Vec<u64> = (0..300).map(put).collect();
    assert!(world.replica(leader).core().unfinished_writes() < 256);
    world.node(leader).is_disk_slow = false;
    world.turn(leader);
    world.settle();
    assert!(requests.into_iter().all(|request| matches!(world.answer(leader, request), Some(Answer::Written { .. }))));
}

#[test]
fn users_exist_only_once_every_member_understands_them_and_then_hold_on_each() {
    let config = Config { entry_version: 8, ..Config::of((1..=3).map(NodeId).map(member).collect(), Vec::new()) };
    let mut world = World::founded(config, Limits::default(), Settings::default());
    let leader = world.elect();
    let name = |name: &str| name.to_owned();
    let add = || StoreRequest::ChangeUsers(UserChange::AddUser { name: name("root"), hash: None });
    let by = |user: &str, request: &StoreRequest, serial| {
        let mut out = BytesMut::from(&encoded(request)[..]);
        append_user(user, &mut out);
        let session = SessionId::for_etcd_clients(7);
        append_session(SessionTag { session, serial, awaited_from: 1, opened_ms: 0 }, &mut out);
        out.freeze()
    };
    for early in [encoded(&add()), by("root", &put(&["a"], 0), 1)] {
        let refused = ask(&mut world, leader, early);
        assert!(
            matches!(&refused, Some(Answer::Refused(Refused::Unavailable { because })) if because.text.contains("passwords")),
            "{refused:?}"
        );
    }
    for id in 1..=3 {
        let (node, address) = (NodeId(id), String::new());
        world.step(leader, Input::Introduced { node, address, speaks: ENTRY_VERSION_NEWEST });
    }
    world.pass(Duration::from_secs(1));
    let grant = StoreRequest::ChangeUsers(UserChange::GrantRole { user: name("root"), role: name("root") });
    for change in [add(), grant, StoreRequest::ChangeUsers(UserChange::TurnOn)] {
        assert_eq!(result(ask(&mut world, leader, encoded(&change))), Ok(StoreResponse::UsersChanged));
    }
    let denied = Err(StoreError::Users(UsersError::Denied));
    assert_eq!(result(ask(&mut world, leader, by("ann", &put(&["a"], 0), 1))), denied);
    assert!(result(ask(&mut world, leader, by("root", &put(&["b"], 0), 2))).is_ok());
    assert!(result(ask(&mut world, leader, encoded(&put(&["c"], 0)))).is_ok(), "a client of raftctl needs no user");
    assert_states_equal(&mut world);
    world.kill(leader);
    let leader = world.elect();
    assert_eq!(result(ask(&mut world, leader, by("ann", &put(&["a"], 0), 1))), denied, "it is the first answer");
    let keys: Vec<&[u8]> = world.replica(leader).map().entries().map(|entry| entry.key()).collect();
    assert_eq!(keys, [b"b", b"c"]);
}
