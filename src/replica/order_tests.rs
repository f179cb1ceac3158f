//! Tests of writes that name the earlier writes which they must follow.

use bytes::{Bytes, BytesMut};
use raftctl_kv::api::{Answer, Consistency, Refused, RequestBody, WriteOrder};
use raftctl_kv::codec::client::policy::Scope;
use raftctl_kv::codec::entry::append_order;
use raftctl_kv::state_machine::{Command, Operation};
use raftctl_raft::NodeId;

use crate::serving::must_await_users;
use crate::testing::{World, encoded};

fn append(value: &str, attempt: u64, after: &[u64]) -> Bytes {
    let command = Command { key: b"k".to_vec(), operation: Operation::Append { value: value.into() } };
    let mut bytes = BytesMut::from(&encoded(&command)[..]);
    append_order(&WriteOrder { attempt, after: after.to_vec() }, &mut bytes);
    bytes.freeze()
}

fn write(world: &mut World, at: u64, command: Bytes) -> Option<Answer> {
    let request = world.ask(at, RequestBody::Write(command));
    world.settle();
    world.answer(at, request)
}

fn transfer(world: &mut World, from: u64, to: u64) {
    world.ask(from, RequestBody::Transfer { to: Some(NodeId(to)) });
    world.settle();
}

const BUSY: Option<Answer> = Some(Answer::Refused(Refused::Busy));

#[test]
fn a_write_does_not_overtake_one_that_a_new_leader_has_refused_before_it_applied_its_first_entry() {
    let (mut world, old) = World::led();
    let new = old % 3 + 1;
    world.ask(old, RequestBody::Transfer { to: Some(NodeId(new)) });
    let is_elected = |_| {
        (1..=3).for_each(|id| world.turn(id));
        world.network.pop_front().into_iter().for_each(|message| world.deliver(message));
        world.replica(new).is_leader()
    };
    assert!((0..100).any(is_elected));
    let first = append("a", 1, &[]);
    assert!(must_await_users(Scope::Command(&first), world.replica(new)), "so the replica never gets it");
    world.settle();
    let second = append("b", 2, &[1]);
    assert!(!must_await_users(Scope::Command(&second), world.replica(new)));
    assert_eq!(write(&mut world, new, second), BUSY);
    for again in [append("a", 3, &[]), append("b", 4, &[3])] {
        assert!(matches!(write(&mut world, new, again), Some(Answer::Written { .. })));
    }
    let read = world.get(new, "k", Consistency::Stale, 0);
    world.settle();
    assert_eq!(world.value(new, read).as_deref(), Some("ab"));
}

/// The log may have lost the earlier write in between.
#[test]
fn a_write_cannot_follow_one_that_its_leader_has_accepted_in_an_earlier_term() {
    let (mut world, leader) = World::led();
    let other = leader % 3 + 1;
    assert!(matches!(write(&mut world, leader, append("a", 1, &[])), Some(Answer::Written { .. })));
    transfer(&mut world, leader, other);
    transfer(&mut world, other, leader);
    assert_eq!(write(&mut world, leader, append("b", 2, &[1])), BUSY);
}
