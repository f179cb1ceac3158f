//! Tests of requests whose answers are more than one turn may make: later turns answer them, in order.

use core::time::Duration;

use raftctl_kv::api::{Answer, Consistency, Keys, Refused, RequestBody};
use raftctl_kv::state_machine::{Command, Expect, HistoryLimits, Operation};
use raftctl_raft::Index;

use crate::Limits;
use crate::testing::{World, encoded};

const VALUE_BYTES: usize = 10_000;

/// Three nodes whose turns have room for two answers with the value of `k`.
fn world(history: HistoryLimits) -> (World, u64) {
    let mut world = World::of(3, Limits { answer_bytes_max: 2 * VALUE_BYTES, history, ..Limits::default() });
    let leader = world.elect();
    put_large(&mut world, leader);
    world.settle();
    (world, leader)
}

fn put_large(world: &mut World, leader: u64) {
    world.put(leader, "k", &"v".repeat(VALUE_BYTES));
}

fn watches(world: &mut World, node: u64, after: u64, count: usize) -> Vec<u64> {
    let (keys, wait) = (Keys::Prefix(b"k".to_vec()), Duration::from_secs(30));
    let watch = RequestBody::Watch { keys, after: Index(after), previous: false, wait };
    (0..count).map(|_| world.ask(node, watch.clone())).collect()
}

/// Number of the first requests that are answered. No later one may be.
fn answered(world: &mut World, node: u64, requests: &[u64]) -> usize {
    let are_answered: Vec<bool> = requests.iter().map(|request| world.answer(node, *request).is_some()).collect();
    assert!(are_answered.is_sorted_by(|earlier, later| earlier >= later), "{are_answered:?}");
    are_answered.partition_point(|is_answered| *is_answered)
}

/// Lets all nodes take one turn, and delivers their messages.
fn round(world: &mut World) {
    (1..=3).for_each(|id| world.turn(id));
    for message in core::mem::take(&mut world.network) {
        world.deliver(message);
    }
}

fn revisions(world: &mut World, node: u64, watch: u64) -> Vec<u64> {
    match world.answer(node, watch) {
        Some(Answer::Changes { changes, .. }) => changes.iter().map(|change| change.revision.0).collect(),
        other => panic!("changes were expected, not {other:?}"),
    }
}

#[test]
fn each_turn_answers_a_part_of_many_large_reads_and_later_reads_wait_behind_them() {
    for consistency in [Consistency::Stale, Consistency::Linearizable] {
        let (mut world, leader) = world(HistoryLimits::default());
        let mut reads: Vec<u64> = (0..5).map(|_| world.get(leader, "k", consistency, 0)).collect();
        while answered(&mut world, leader, &reads) == 0 {
            round(&mut world);
        }
        assert_eq!(answered(&mut world, leader, &reads), 2, "{consistency:?}");
        reads.push(world.get(leader, "k", Consistency::Stale, 0));
        for expected in [4, 6] {
            assert!(world.node(leader).out.more, "the next turn begins at once");
            world.turn(leader);
            assert_eq!(answered(&mut world, leader, &reads), expected, "{consistency:?}");
        }
        assert!(!world.node(leader).out.more);
        assert!(reads.iter().all(|read| world.value(leader, *read).is_some_and(|value| value.len() == VALUE_BYTES)));
    }
}

#[test]
fn each_turn_applies_a_part_of_many_short_writes_whose_answers_have_a_large_value() {
    let (mut world, leader) = world(HistoryLimits::default());
    let operation = Operation::Cas { expect: Expect::Absent, value: Vec::new() };
    let refused = RequestBody::Write(encoded(&Command { key: b"k".to_vec(), operation }));
    let writes: Vec<u64> = (0..5).map(|_| world.ask(leader, refused.clone())).collect();
    while answered(&mut world, leader, &writes) == 0 {
        round(&mut world);
    }
    for expected in [2, 4, 5] {
        assert_eq!(answered(&mut world, leader, &writes), expected);
        assert_eq!(world.node(leader).out.more, expected < 5);
        world.turn(leader);
    }
    world.settle();
    world.assert_all_equal();
}

#[test]
fn a_read_that_waits_too_long_behind_others_is_told_so() {
    let (mut world, leader) = world(HistoryLimits::default());
    let [.., last] = [(); 3].map(|()| world.get(leader, "k", Consistency::Stale, 0));
    world.now += Limits::default().read_wait_max;
    world.step(leader, super::Input::Tick);
    world.turn(leader);
    let Some(Answer::Refused(Refused::Unavailable { because })) = world.answer(leader, last) else {
        panic!("a refusal was expected")
    };
    assert!(because.starts_with("earlier reads"), "{because}");
}

#[test]
fn watches_that_wait_for_their_turn_get_a_change_that_the_history_has_dropped() {
    let (mut world, leader) = world(HistoryLimits::tiny());
    let before = world.replica(leader).machine().applied();
    let waiting = watches(&mut world, leader, before, 41);
    let ahead = watches(&mut world, leader, before + 1, 1)[0];
    world.settle();
    put_large(&mut world, leader);
    while answered(&mut world, leader, &waiting) == 0 {
        round(&mut world);
    }
    assert_eq!(answered(&mut world, leader, &waiting), 2);
    put_large(&mut world, leader);
    while world.replica(leader).map().history().dropped_to() <= before {
        round(&mut world);
    }
    assert!(answered(&mut world, leader, &waiting) < 20, "the write has not waited for the watches");
    world.settle();
    assert!(waiting.iter().all(|watch| revisions(&mut world, leader, *watch) == [before + 1]));
    assert_eq!(revisions(&mut world, leader, ahead), [before + 2]);
}

#[test]
fn each_turn_answers_a_part_of_many_new_watches_with_a_large_value() {
    let (mut world, leader) = world(HistoryLimits::default());
    let new = watches(&mut world, leader, 0, 5);
    for expected in [2, 4, 5] {
        world.turn(leader);
        assert_eq!(answered(&mut world, leader, &new), expected);
        assert_eq!(world.node(leader).out.more, expected < 5);
    }
}

#[test]
fn watches_of_the_same_keys_get_only_changes_after_their_own_revisions() {
    let (mut world, leader) = world(HistoryLimits::default());
    let before = world.replica(leader).machine().applied();
    let all = [0, 1, 0, 1].map(|ahead| watches(&mut world, leader, before + ahead, 1)[0]);
    world.settle();
    put_large(&mut world, leader);
    put_large(&mut world, leader);
    world.settle();
    let (both, second) = (vec![before + 1, before + 2], vec![before + 2]);
    assert_eq!(all.map(|watch| revisions(&mut world, leader, watch)), [both.clone(), second.clone(), both, second]);
}
