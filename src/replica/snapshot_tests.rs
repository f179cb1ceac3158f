//! Tests of snapshots on a few replicas: when nodes take one, that writes continue meanwhile, and that a node has the
//! same state as the others after it has installed one or started from one.

use core::time::Duration;

use bytes::Bytes;
use raftctl_diagnostic::Code;
use raftctl_kv::api::{Answer, Consistency, Refused, RequestBody};
use raftctl_kv::codec::{PeerMessage, Settings};
use raftctl_kv::state_machine::HistoryLimits;
use raftctl_memory::MemoryLeft;
use raftctl_raft::event::Event;
use raftctl_raft::{Index, Message, NodeId};

use crate::testing::{World, content};
use crate::{Input, Limits, SnapshotJob};

const SECOND: Duration = Duration::from_secs(1);

/// Limits for a snapshot every ten entries, with no entry kept before its end.
fn limits() -> Limits {
    Limits {
        snapshot_every_entries: 10,
        retain_entries: 0,
        retain_entries_max: 0,
        chunk_bytes_max: 64,
        tail_bytes_max: 200,
        ..Limits::default()
    }
}

/// A world of three with a leader, whose log ends at 2.
fn led(limits: Limits) -> (World, u64) {
    let mut world = World::with(3, limits, Settings { election_timeout: SECOND / 2, ..Settings::default() });
    let leader = world.elect();
    assert_eq!(world.replica(leader).core().last().index, Index(2));
    (world, leader)
}

fn other_than(leader: u64) -> u64 {
    leader % 3 + 1
}

fn write(world: &mut World, leader: u64, count: u64) {
    for number in 0..count {
        world.put(leader, &format!("k{}", number % 7), &format!("v{number}"));
        world.settle();
    }
}

fn snapshot_of(world: &mut World, id: u64) -> u64 {
    world.replica(id).core().snapshot().map_or(0, |snapshot| snapshot.last.index.0)
}

#[test]
fn a_snapshot_is_due_after_a_number_of_entries_or_bytes() {
    let (mut world, leader) = led(limits());
    // Node 1 waits for ten sixteenths of the ten entries, node 2 for thirteen sixteenths, node 3 for all.
    for (id, due_at) in [(1, 7), (2, 9), (3, 10)] {
        let written = world.replica(leader).core().last().index.0;
        write(&mut world, leader, due_at - 1 - written);
        assert_eq!(snapshot_of(&mut world, id), 0, "n{id}");
        write(&mut world, leader, 1);
        assert_eq!((snapshot_of(&mut world, id), world.node(id).taken), (due_at, 1), "every node takes its own");
        assert_eq!(world.replica(id).core().first(), Index(due_at + 1));
    }
    let (mut world, leader) = led(Limits { snapshot_every_bytes: 1_000, snapshot_every_entries: 1_000, ..limits() });
    world.put(leader, "k", &"v".repeat(900));
    world.settle();
    assert_eq!(snapshot_of(&mut world, leader), 3);
}

#[test]
fn a_follower_that_is_short_of_memory_receives_a_snapshot_only_after_its_own_has_ended() {
    for (left, waits) in [(MemoryLeft::Enough, false), (MemoryLeft::Out { because: String::new() }, true)] {
        let (mut world, leader) = led(limits());
        let follower = other_than(leader);
        world.node(follower).is_worker_slow = true;
        write(&mut world, leader, 10);
        world.cut_off(follower);
        write(&mut world, leader, 30);
        world.step(follower, Input::Memory(left));
        world.heal();
        world.pass(5 * SECOND);
        let jobs = &world.node(follower).jobs;
        assert!(matches!(jobs[0], SnapshotJob::Take { .. }));
        assert_eq!(jobs.iter().all(|job| !matches!(job, SnapshotJob::Store { .. })), waits);
        world.node(follower).is_worker_slow = false;
        world.pass(10 * SECOND);
        assert_eq!(world.node(follower).installed, 1);
    }
}

#[test]
fn a_large_state_is_written_less_often_than_a_small_one() {
    let (mut world, leader) = led(limits());
    let taken = |world: &mut World| world.node(leader).taken;
    for number in 0..58 {
        world.put(leader, &format!("k{number}"), "v");
        world.settle();
    }
    // A snapshot needs ten new entries, and one for every two keys. So snapshots are taken at entries 10, 20 and 38,
    // and the next one would be due at 74.
    assert_eq!((world.replica(leader).core().commit(), taken(&mut world)), (Index(60), 3));
    assert_eq!(snapshot_of(&mut world, leader), 38);
}

#[test]
fn the_log_grows_by_several_times_what_the_last_snapshot_holds() {
    // The map has some 900 bytes, like each entry, and the history four times as many: the values before its four
    // changes.
    let history = HistoryLimits { changes_max: 4, ..HistoryLimits::default() };
    let every = Limits { snapshot_every_bytes: 1_000, snapshot_every_entries: 1_000, history, ..limits() };
    let (mut world, leader) = led(every);
    let mut last = (0, 0);
    let mut taken = Vec::new();
    for number in 0..100 {
        let grown_bytes = world.replica(leader).state_mut().last().log_bytes - last.1;
        world.put(leader, "k", &format!("{number:0900}"));
        world.settle();
        let snapshot = world.replica(leader).core().snapshot().map_or((0, 0), |one| (one.last.index.0, one.log_bytes));
        if snapshot != last {
            taken.push((grown_bytes, world.replica(leader).machine().bytes()));
            last = snapshot;
        }
    }
    assert!(taken.len() > 2, "{taken:?}");
    for pair in taken.windows(2) {
        let [(_, held_bytes), (grown_bytes, _)] = pair else { unreachable!("these are pairs") };
        assert!((held_bytes..&(4 * held_bytes)).contains(&grown_bytes), "{taken:?}");
    }
}

#[test]
fn a_snapshot_is_worth_taking_early_when_as_much_of_the_log_goes() {
    let (mut world, leader) = led(Limits { snapshot_every_entries: 1_000, ..limits() });
    let value = "v".repeat(1 << 20);
    let mut early = None;
    for number in 0..100 {
        world.put(leader, &format!("k{}", number % 3), &value);
        world.settle();
        early = world.replica(leader).early_snapshot_bytes();
        if early.is_some() {
            break;
        }
    }
    let needed_bytes = early.expect("the log has grown past the limit");
    assert!((64 << 20..80 << 20).contains(&world.replica(leader).state_mut().last().log_bytes));
    assert!(needed_bytes < 40 << 20, "three values, and the history");
    world.step(leader, Input::TakeSnapshot);
    world.settle();
    assert_eq!(world.replica(leader).early_snapshot_bytes(), None);
}

#[test]
fn taking_a_snapshot_delays_no_write_and_happens_once_at_a_time() {
    let (mut world, leader) = led(limits());
    world.node(leader).is_worker_slow = true;
    write(&mut world, leader, 30);
    let jobs: Vec<&SnapshotJob> = world.node(leader).jobs.iter().collect();
    assert!(matches!(jobs[..], [SnapshotJob::Take { meta, .. }] if meta.last.index == Index(10)), "{jobs:?}");
    let request = world.put(leader, "late", "v");
    world.settle();
    assert!(matches!(world.answer(leader, request), Some(Answer::Written { .. })), "writes go on");
    assert_eq!(world.replica(leader).core().first(), Index(1), "nothing is forgotten before the file is durable");
    let now = world.now;
    world.node(leader).finish_jobs(now, 1);
    world.turn(leader);
    assert_eq!(snapshot_of(&mut world, leader), 10, "the snapshot has the state from when it was begun");
    world.settle();
    world.node(leader).is_worker_slow = false;
    world.turn(leader);
    world.settle();
    assert_eq!(
        (snapshot_of(&mut world, leader), world.node(leader).taken),
        (33, 2),
        "the next one became due meanwhile"
    );
}

#[test]
fn a_requested_snapshot_is_taken_once_after_the_one_under_way() {
    let (mut world, leader) = led(limits());
    write(&mut world, leader, 2);
    world.node(leader).is_worker_slow = true;
    world.step(leader, Input::TakeSnapshot);
    world.settle();
    write(&mut world, leader, 1);
    world.step(leader, Input::TakeSnapshot);
    world.settle();
    assert_eq!(world.node(leader).jobs.len(), 1);
    world.node(leader).is_worker_slow = false;
    world.settle();
    assert_eq!((snapshot_of(&mut world, leader), world.node(leader).taken), (5, 2));
    world.step(leader, Input::TakeSnapshot);
    world.settle();
    write(&mut world, leader, 1);
    assert_eq!(world.node(leader).taken, 2, "no request is left if the newest snapshot has all entries");
}

#[test]
fn a_snapshot_that_cannot_be_written_is_tried_again_after_as_many_new_entries() {
    let (mut world, leader) = led(limits());
    world.node(leader).failing_job = Some(0);
    write(&mut world, leader, 17);
    assert_eq!((world.node(leader).taken, world.replica(leader).core().first()), (0, Index(1)));
    let failed = |event: &Event| matches!(event, Event::SnapshotFailed { .. });
    assert_eq!(world.node(leader).events.iter().filter(|event| failed(event)).count(), 1);
    write(&mut world, leader, 1);
    assert_eq!(snapshot_of(&mut world, leader), 20);
}

/// Otherwise no node could join until enough new entries make another snapshot due.
#[test]
fn a_snapshot_that_could_not_be_written_is_tried_again_without_new_entries() {
    let (mut world, leader) = led(Limits { snapshot_every_entries: 1_000, ..limits() });
    let has_problem = |world: &mut World| {
        world.replica(leader).program_problems().iter().any(|problem| problem.code == Code::SnapshotUnwritten)
    };
    write(&mut world, leader, 5);
    world.node(leader).failing_job = Some(0);
    world.step(leader, Input::TakeSnapshot);
    world.settle();
    assert!(has_problem(&mut world));
    world.pass(60 * SECOND);
    assert_eq!((has_problem(&mut world), world.node(leader).taken), (false, 1));
}

#[test]
fn a_node_that_cannot_write_snapshots_tries_again_less_and_less_often() {
    let (mut world, leader) = led(Limits { snapshot_every_entries: 1_000, ..limits() });
    world.node(leader).is_worker_slow = true;
    world.step(leader, Input::TakeSnapshot);
    let mut attempts = 0;
    for _ in 0..3_600 {
        world.pass(SECOND);
        attempts += world.node(leader).jobs.len();
        world.node(leader).failing_job = Some(0);
        let now = world.now;
        world.node(leader).finish_jobs(now, 1);
    }
    assert!((8..=14).contains(&attempts), "{attempts} attempts in an hour");
}

#[test]
fn a_backup_during_writes_takes_one_snapshot_and_a_later_one_another() {
    for has_later_backup in [false, true] {
        let (mut world, leader) = led(Limits { snapshot_every_entries: 1_000, ..limits() });
        world.node(leader).is_worker_slow = true;
        let mut asked = Vec::new();
        for _ in 0..=u8::from(has_later_backup) {
            let at_least = world.replica(leader).core().commit();
            asked.push(world.ask(leader, RequestBody::Snapshot { at_least }));
            write(&mut world, leader, 3);
        }
        world.node(leader).is_worker_slow = false;
        world.pass(SECOND);
        assert_eq!(world.node(leader).taken, asked.len());
        assert!(asked.into_iter().all(|request| matches!(world.answer(leader, request), Some(Answer::Snapshot(_)))));
    }
}

#[test]
fn a_client_is_told_that_no_snapshot_could_be_written_and_may_ask_again() {
    let (mut world, leader) = led(Limits { snapshot_every_entries: 1_000, ..limits() });
    write(&mut world, leader, 5);
    world.node(leader).failing_job = Some(0);
    let at_least = world.replica(leader).core().commit();
    let first = world.ask(leader, RequestBody::Snapshot { at_least });
    world.settle();
    assert!(matches!(world.answer(leader, first), Some(Answer::Refused(Refused::Unavailable { .. }))));
    let second = world.ask(leader, RequestBody::Snapshot { at_least });
    world.pass(6 * SECOND);
    assert!(matches!(world.answer(leader, second), Some(Answer::Snapshot(id)) if id.last.index == at_least));
}

/// Reported for Dgraph: https://github.com/dgraph-io/dgraph/pull/9628
#[test]
fn a_node_that_cannot_write_snapshots_pauses_between_attempts_and_reports_it_once() {
    for members in [1, 3] {
        let mut world = World::with(members, Limits { snapshot_every_entries: 1_000, ..limits() }, Settings::default());
        let leader = world.elect();
        write(&mut world, leader, 5);
        let at_least = world.replica(leader).core().commit();
        let (mut asked, mut refused) = (None, 0);
        // A client that asks again as soon as it is refused.
        for _ in 0..200 {
            let request = *asked.get_or_insert_with(|| world.ask(leader, RequestBody::Snapshot { at_least }));
            world.node(leader).failing_job = Some(0);
            world.pass(SECOND / 10);
            if let Some(answer) = world.answer(leader, request) {
                assert!(matches!(answer, Answer::Refused(Refused::Unavailable { .. })), "{answer:?}");
                (asked, refused) = (None, refused + 1);
            }
        }
        assert!((4..=5).contains(&refused), "{refused} attempts in twenty seconds");
        let is_failure = |event: &&Event| matches!(event, Event::SnapshotFailed { .. });
        assert_eq!(world.node(leader).events.iter().filter(is_failure).count(), 1);
        world.node(leader).failing_job = None;
        let last = world.ask(leader, RequestBody::Snapshot { at_least });
        world.pass(6 * SECOND);
        assert!(
            matches!(world.answer(leader, last), Some(Answer::Snapshot(_))),
            "it is tried again without being asked"
        );
    }
}

#[test]
fn a_client_gets_a_snapshot_with_the_entries_that_it_needs_and_its_parts() {
    let (mut world, leader) = led(Limits { snapshot_every_entries: 1_000, ..limits() });
    write(&mut world, leader, 5);
    let last = world.replica(leader).core().commit();
    let node = other_than(leader);
    let any = world.ask(leader, RequestBody::Snapshot { at_least: Index(0) });
    let early = world.ask(node, RequestBody::Snapshot { at_least: last.next() });
    let asked = world.ask(node, RequestBody::Snapshot { at_least: last });
    world.settle();
    assert!(matches!(world.answer(leader, any), Some(Answer::Snapshot(_))), "there was none, and one was taken");
    let Some(Answer::Snapshot(id)) = world.answer(node, asked) else { panic!("one was taken") };
    assert_eq!((id.last.index, world.node(node).taken), (last, 1));
    assert_eq!(world.answer(node, early), None, "so much is not applied yet");
    let again = world.ask(node, RequestBody::Snapshot { at_least: last });
    let part = world.ask(node, RequestBody::SnapshotPart { snapshot: id, offset: 3, length: 5 });
    let rest = world.ask(node, RequestBody::SnapshotPart { snapshot: id, offset: 8, length: u32::MAX });
    let behind = world.ask(node, RequestBody::SnapshotPart { snapshot: id, offset: id.size_bytes, length: 1 });
    world.settle();
    assert_eq!(world.answer(node, again), Some(Answer::Snapshot(id)));
    assert_eq!(world.node(node).taken, 1, "the existing one is enough");
    let length = |answer| match answer {
        Some(Answer::SnapshotPart(bytes)) => bytes.len() as u64,
        other => panic!("a part was expected, not {other:?}"),
    };
    assert_eq!((length(world.answer(node, part)), length(world.answer(node, rest))), (5, id.size_bytes - 8));
    assert!(matches!(world.answer(node, behind), Some(Answer::Refused(Refused::Invalid { .. }))));

    write(&mut world, leader, 1);
    let Some(Answer::Snapshot(later)) = world.answer(node, early) else { panic!("it reaches so far now") };
    assert_eq!(later.last.index, last.next());
}

#[test]
fn a_peer_that_gets_a_snapshot_has_the_same_state_as_the_others() {
    let (mut world, leader) = led(limits());
    let behind = other_than(leader);
    write(&mut world, leader, 5);
    world.cut_off(behind);
    write(&mut world, leader, 30);
    let read = world.get(behind, "k3", Consistency::Stale, 37);
    world.heal();
    world.pass(2 * SECOND);
    assert_eq!((world.node(behind).installed, world.node(leader).installed), (1, 0));
    assert!(world.node(behind).disk.base >= 30);
    assert_eq!(world.value(behind, read).as_deref(), Some("v24"), "a read that waited for an index is answered");
    world.assert_all_equal();
    write(&mut world, leader, 3);
    world.assert_all_equal();
    // The peer also restarts from that snapshot, and can lead.
    world.kill(behind);
    world.start(behind);
    world.pass(SECOND);
    world.assert_all_equal();
    world.kill(leader);
    world.elect();
    world.pass(SECOND);
    world.assert_all_equal();
}

#[test]
fn after_an_installation_a_node_takes_the_same_snapshots_as_the_leader() {
    let (mut world, leader) = led(limits());
    let behind = other_than(leader);
    write(&mut world, leader, 5);
    // The node restarts and cannot read its log: its state machine has applied nothing, not even the first entry.
    world.kill(behind);
    world.cut_off(behind);
    world.node(behind).is_reader_slow = true;
    world.start(behind);
    write(&mut world, leader, 10);
    world.heal();
    world.pass(SECOND);
    assert_eq!((world.node(behind).installed, world.replica(behind).map().applied()), (1, 17));
    world.node(behind).is_reader_slow = false;
    write(&mut world, leader, 10);
    assert_ne!(world.node(behind).taken, 0, "of its own");
    for id in [behind, leader] {
        world.step(id, Input::TakeSnapshot);
    }
    world.settle();
    let own = world.replica(behind).core().snapshot().expect("it took one").clone();
    let other = world.replica(leader).core().snapshot().expect("it took one").clone();
    assert_eq!(own.last, other.last);
    assert_eq!((own.config, own.config_index, own.link), (other.config, other.config_index, other.link));
    assert_eq!(own.log_bytes, other.log_bytes);
    world.kill(behind);
    world.start(behind);
    world.pass(SECOND);
    world.assert_all_equal();
}

#[test]
fn a_node_that_installs_a_snapshot_answers_its_writes_from_when_it_led() {
    let (mut world, leader) = led(limits());
    write(&mut world, leader, 4);
    let slow = other_than(leader);
    // The node restarts, and cannot read its log: it applies nothing, but it can lead.
    world.kill(slow);
    world.node(slow).is_reader_slow = true;
    world.start(slow);
    world.pass(SECOND);
    world.ask(leader, RequestBody::Transfer { to: Some(NodeId(slow)) });
    world.pass(SECOND);
    assert!(world.replica(slow).is_leader());
    let put = world.put(slow, "k", "v");
    world.settle();
    assert!(world.replica(slow).core().commit() == world.replica(slow).core().last().index);
    assert_eq!(world.answer(slow, put), None);
    world.cut_off(slow);
    world.pass(3 * SECOND);
    let leader = world.elect();
    assert_ne!(leader, slow);
    write(&mut world, leader, 30);
    world.heal();
    world.pass(2 * SECOND);
    assert_eq!(world.node(slow).installed, 1);
    assert_eq!(world.answer(slow, put), Some(Answer::Refused(Refused::Unknown)));
    write(&mut world, leader, 1);
    world.assert_all_equal();
}

#[test]
fn a_restart_between_any_two_writes_of_an_installation_does_no_harm() {
    for writes in 0..=2 {
        let (mut world, leader) = led(limits());
        let behind = other_than(leader);
        world.cut_off(behind);
        write(&mut world, leader, 30);
        world.heal();
        world.node(behind).is_disk_slow = true;
        world.pass(SECOND);
        assert_eq!(world.node(behind).installed, 1, "the file is durable");
        world.kill_after_writes(behind, writes);
        world.start(behind);
        assert_eq!(snapshot_of(&mut world, behind), 30);
        assert_eq!(world.replica(behind).map().applied(), 30);
        world.node(behind).is_disk_slow = false;
        world.pass(SECOND);
        world.assert_all_equal();
    }
}

#[test]
fn a_log_that_is_compacted_while_it_is_read_for_a_peer_ends_in_a_snapshot() {
    let (mut world, leader) = led(Limits { snapshot_every_entries: 1_000, ..limits() });
    let behind = other_than(leader);
    world.cut_off(behind);
    write(&mut world, leader, 30);
    world.node(leader).is_reader_slow = true;
    world.heal();
    world.pass(SECOND / 4);
    let fetches = world.node(leader).fetches;
    assert!(fetches > 0, "entries are being read for the peer");
    world.step(leader, Input::TakeSnapshot);
    world.settle();
    write(&mut world, leader, 1);
    assert_eq!(world.node(leader).disk.base, 32, "what is being read is gone");
    world.node(leader).is_reader_slow = false;
    world.pass(2 * SECOND);
    assert_eq!(world.node(behind).installed, 1);
    world.assert_all_equal();
}

#[test]
fn failures_during_a_transfer_only_cost_time() {
    let mut failures = 0;
    for nth in 0..12 {
        for sends in [true, false] {
            let (mut world, leader) = led(limits());
            let behind = other_than(leader);
            world.cut_off(behind);
            write(&mut world, leader, 20);
            world.heal();
            world.node(if sends { leader } else { behind }).failing_job = Some(nth);
            world.pass(2 * SECOND);
            let is_failure = |event: &&Event| matches!(event, Event::SnapshotFailed { .. });
            failures += world.nodes.values().flat_map(|node| &node.events).filter(is_failure).count();
            assert_eq!(world.node(behind).installed, 1);
            world.assert_all_equal();
            assert_eq!(content(world.replica(behind)).len(), 7);
        }
    }
    assert!(failures > 8, "only {failures} failures in 24 worlds");
}

/// The file is damaged, the leader has no new entries, and no other node has what the peer needs.
#[test]
fn a_snapshot_that_cannot_be_read_is_written_again_at_once_even_at_the_same_index() {
    for chunk in 0..4 {
        let (mut world, leader) = led(limits());
        let behind = other_than(leader);
        world.cut_off(behind);
        write(&mut world, leader, 20);
        world.step(leader, Input::TakeSnapshot);
        world.settle();
        let (last, taken) = (world.replica(leader).core().last().index.0, world.node(leader).taken);
        assert_eq!(snapshot_of(&mut world, leader), last);
        world.node(leader).failing_job = Some(chunk);
        world.heal();
        world.pass(SECOND);
        assert_eq!((world.node(behind).installed, world.node(leader).taken), (1, taken + 1), "chunk {chunk}");
        assert_eq!((snapshot_of(&mut world, leader), world.replica(leader).core().last().index.0), (last, last));
        world.assert_all_equal();
    }
}

#[test]
fn a_disk_that_can_read_no_snapshot_is_not_kept_busy_with_new_ones() {
    let (mut world, leader) = led(limits());
    let behind = other_than(leader);
    world.cut_off(behind);
    write(&mut world, leader, 20);
    world.heal();
    let taken = world.node(leader).taken;
    (world.node(leader).is_worker_slow, world.node(leader).are_snapshots_unreadable) = (true, true);
    // Each piece of work takes a tenth of a second.
    for _ in 0..100 {
        world.pass(SECOND / 10);
        let now = world.now;
        world.node(leader).finish_jobs(now, usize::MAX);
    }
    let rewritten = world.node(leader).taken - taken;
    assert!((5..=25).contains(&rewritten), "{rewritten} snapshots in ten seconds take a quarter of them at most");
    (world.node(leader).is_worker_slow, world.node(leader).are_snapshots_unreadable) = (false, false);
    world.pass(SECOND);
    assert_eq!(world.node(behind).installed, 1);
    world.assert_all_equal();
}

#[test]
fn a_client_whose_snapshot_cannot_be_read_gets_another_one_when_it_asks_again() {
    let (mut world, leader) = led(limits());
    let (node, at_least) = (other_than(leader), world.replica(leader).core().commit());
    let save = |world: &mut World| {
        let asked = world.ask(node, RequestBody::Snapshot { at_least });
        world.settle();
        let Some(Answer::Snapshot(snapshot)) = world.answer(node, asked) else { panic!("one can be taken") };
        let length = u32::try_from(snapshot.size_bytes).expect("it is small");
        let part = world.ask(node, RequestBody::SnapshotPart { snapshot, offset: 0, length });
        world.settle();
        world.answer(node, part)
    };
    assert!(matches!(save(&mut world), Some(Answer::SnapshotPart(_))));
    world.node(node).disk.snapshots.clear();
    assert!(matches!(save(&mut world), Some(Answer::Refused(Refused::Unavailable { .. }))));
    assert!(matches!(save(&mut world), Some(Answer::SnapshotPart(_))));
    assert_eq!((world.node(node).taken, snapshot_of(&mut world, node)), (2, at_least.0));
}

#[test]
fn a_chunk_that_is_not_what_it_says_is_dropped() {
    let (mut world, leader) = led(limits());
    let behind = other_than(leader);
    world.cut_off(behind);
    write(&mut world, leader, 20);
    world.heal();
    let mut chunk = None;
    for _ in 0..200 {
        world.now += Duration::from_millis(10);
        world.step(leader, Input::Tick);
        for id in 1..=3 {
            world.turn(id);
        }
        let messages: Vec<PeerMessage> = world.network.drain(..).collect();
        for message in messages {
            match &message.envelope.message {
                Message::Snapshot(_) => chunk = Some(message),
                _ => world.deliver(message),
            }
        }
        if chunk.is_some() {
            break;
        }
    }
    let mut chunk = chunk.expect("a chunk is sent");
    assert!(chunk.bulk && chunk.envelope.to == NodeId(behind));
    let whole = chunk.records.clone();
    for wrong in [Vec::new(), vec![whole[0].slice(1..)], vec![whole[0].clone(), Bytes::from_static(b"x")]] {
        chunk.records = wrong;
        world.step(behind, Input::Peer(chunk.clone()));
        world.turn(behind);
        assert!(world.node(behind).jobs.is_empty() && world.node(behind).disk.partial.is_none());
    }
    chunk.records = whole;
    world.step(behind, Input::Peer(chunk));
    world.turn(behind);
    assert!(world.node(behind).disk.partial.is_some());
}

#[test]
fn a_snapshot_that_cannot_be_installed_is_sent_less_and_less_often() {
    let (mut world, leader) = led(limits());
    let behind = other_than(leader);
    world.cut_off(behind);
    write(&mut world, leader, 30);
    world.node(behind).is_worker_slow = true;
    world.heal();
    let mut attempts = 0;
    for _ in 0..3_000 {
        world.pass(SECOND / 50);
        let now = world.now;
        let node = world.node(behind);
        if matches!(node.jobs.front(), Some(crate::SnapshotJob::Install { .. })) {
            attempts += 1;
            node.failing_job = Some(0);
        }
        node.finish_jobs(now, 1);
    }
    assert!((4..=9).contains(&attempts), "{attempts} attempts in a minute");
    world.node(behind).is_worker_slow = false;
    world.pass(60 * SECOND);
    world.assert_all_equal();
}

#[test]
fn a_peer_that_needs_damaged_entries_gets_the_snapshot() {
    let (mut world, leader) = led(Limits { snapshot_every_entries: 1_000, ..limits() });
    let behind = other_than(leader);
    world.cut_off(behind);
    write(&mut world, leader, 1);
    world.step(leader, Input::SnapshotDamaged);
    world.settle();
    let covered = Index(snapshot_of(&mut world, leader));
    world.step(leader, Input::LogDamaged(covered));
    world.heal();
    world.pass(2 * SECOND);
    assert_eq!(world.node(behind).installed, 1);
    world.assert_all_equal();
}
