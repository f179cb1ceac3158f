//! Tests of requests whose answers are more than one turn may make: later turns or batches answer them, in order.

use core::time::Duration;

use raftctl_kv::api::{Answer, ClientId, Consistency, Keys, Query, Refused, Request, RequestBody};
use raftctl_kv::state_machine::{Command, Expect, HistoryLimits, Operation};
use raftctl_raft::Index;

use crate::testing::{World, encoded};
use crate::{Input, Limits, LongJob};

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
    world.step(leader, Input::Tick);
    world.turn(leader);
    let Some(Answer::Refused(Refused::Unavailable { because })) = world.answer(leader, last) else {
        panic!("a refusal was expected")
    };
    assert!(because.text.starts_with("earlier reads"), "{because}");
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

/// A leader with 300 keys, whose batches wait for `finish_batch`.
fn world_for_batches() -> (World, u64) {
    let (mut world, leader) = world(HistoryLimits::default());
    for number in 0..300 {
        world.put(leader, &format!("s{number}"), "v");
    }
    world.settle();
    world.node(leader).is_worker_slow = true;
    (world, leader)
}

fn scan(limit: u32) -> RequestBody {
    let query = Query::Scan { prefix: b"s".to_vec(), after: None, limit, keys_only: false };
    RequestBody::Read { query, consistency: Consistency::Linearizable, at_least: Index(0) }
}

fn scanned(world: &mut World, node: u64, scan: u64) -> Option<(usize, bool)> {
    match world.answer(node, scan)? {
        Answer::Items { items, more, .. } => Some((items.len(), more)),
        other => panic!("items were expected, not {other:?}"),
    }
}

fn finish_batch(world: &mut World, node: u64, has_room: bool) {
    let Some(LongJob::Answer(batch)) = world.node(node).long_jobs.pop_front() else { panic!("no batch has begun") };
    assert!(world.node(node).long_jobs.is_empty(), "only one batch is away");
    world.step(node, batch.carry_out(|_| has_room));
    world.turn(node);
}

#[test]
fn long_scans_take_turns_in_batches_and_nothing_else_waits_for_them() {
    let (mut world, leader) = world_for_batches();
    let flood = [0; 4].map(|limit| world.ask(leader, scan(limit)));
    world.settle();
    let short = world.ask(leader, scan(10));
    let watch = watches(&mut world, leader, 0, 1)[0];
    let write = world.put(leader, "s-later", "v");
    world.settle();
    assert_eq!(scanned(&mut world, leader, short), Some((10, true)));
    assert_eq!(answered(&mut world, leader, &[watch, write, flood[0]]), 2);

    let other = Request { id: u64::MAX, ask: scan(0) };
    world.step(leader, Input::Client { client: ClientId(99), request: other });
    world.settle();
    (0..3).for_each(|_| finish_batch(&mut world, leader, true));
    assert_eq!(scanned(&mut world, leader, flood[0]), Some((300, false)));
    assert_eq!(scanned(&mut world, leader, u64::MAX), Some((301, false)), "it sees the acknowledged write");
    assert_eq!(answered(&mut world, leader, &flood), 2);
}

#[test]
fn a_batch_refuses_a_client_without_room_and_a_scan_that_has_waited_too_long() {
    let (mut world, leader) = world_for_batches();
    let busy = Some(Answer::Refused(Refused::Busy));
    let unread = world.ask(leader, scan(0));
    world.settle();
    let late = world.ask(leader, scan(0));
    world.pass(Limits::default().read_wait_max);
    finish_batch(&mut world, leader, false);
    assert_eq!(world.answer(leader, unread), busy);
    finish_batch(&mut world, leader, true);
    assert_eq!(world.answer(leader, late), busy);
}

#[test]
fn turns_leave_the_rest_of_a_fan_out_to_batches() {
    let (mut world, leader) = world_for_batches();
    let before = world.replica(leader).machine().applied();
    let mut all = watches(&mut world, leader, before, 4);
    world.settle();
    put_large(&mut world, leader);
    world.settle();
    all.extend(watches(&mut world, leader, before, 2));
    for expected in [2, 4] {
        world.settle();
        assert_eq!(answered(&mut world, leader, &all), expected);
        finish_batch(&mut world, leader, true);
    }
    assert!(all.iter().all(|watch| revisions(&mut world, leader, *watch) == [before + 1]));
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
