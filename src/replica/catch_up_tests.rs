//! Tests of what a leader sends to a peer that is far behind: records from log files, in order, and only those that its
//! core has named.

use core::time::Duration;

use raftctl_kv::codec::{PeerMessage, RecordHeader, Settings, append_record};
use raftctl_raft::event::Event;
use raftctl_raft::message::Heartbeat;
use raftctl_raft::{Config, Envelope, Fault, Index, LogId, Message, NodeId, StorageId};

use crate::testing::{World, member};
use crate::tests::{SECOND, end_of_log, other_than};
use crate::{Input, Limits};

#[test]
fn a_peer_that_is_far_behind_is_fed_from_log_files_in_order() {
    let mut world = World::of(3, Limits { tail_bytes_max: 1_000, append_bytes_max: 300, ..Limits::default() });
    let leader = world.elect();
    let behind = other_than(leader);
    world.cut_off(behind);
    for number in 0..200 {
        world.put(leader, &format!("k{number}"), "some value");
        world.settle();
    }
    assert_eq!(world.node(leader).fetches, 0);
    assert!(world.node(leader).disk.records.len() == 202 && world.node(behind).disk.records.len() == 2);
    world.heal();
    world.node(leader).events.clear();
    world.pass(SECOND);
    world.assert_all_equal();
    assert!(world.node(leader).fetches > 10, "many small reads");
    let fell_back = |event: &&Event| matches!(event, Event::PeerState { from, .. } if from == "replicate");
    let times = world.node(leader).events.iter().filter(fell_back).count();
    assert_eq!(times, 1, "the leader noticed the loss once, and then everything arrived in order");
    let first_bulk = world.bulk_messages;
    assert!(first_bulk > 10);
    world.put(leader, "k", "live");
    world.settle();
    assert_eq!(world.bulk_messages, first_bulk, "a peer that has caught up is back on the consensus connection");
    world.pass(SECOND);
    world.assert_all_equal();
}

/// A world with a leader, and a peer that lacks 50 entries, most of which are not in the leader's memory any more.
fn with_a_peer_behind() -> (World, u64, u64) {
    let mut world = World::of(3, Limits { tail_bytes_max: 1_000, append_bytes_max: 300, ..Limits::default() });
    let leader = world.elect();
    let behind = other_than(leader);
    world.cut_off(behind);
    for number in 0..50 {
        world.put(leader, &format!("k{number}"), "some value");
        world.settle();
    }
    (world, leader, behind)
}

/// Appends with entries to `to` that are on the network: the last index, and whether they go over the bulk connection.
fn appends_to(world: &World, to: u64) -> Vec<(Index, bool)> {
    let entries = |message: &PeerMessage| match &message.envelope.message {
        Message::Append(append) if message.envelope.to == NodeId(to) && !append.entries.is_empty() => {
            Some((append.entries.last(), message.bulk))
        }
        _ => None,
    };
    world.network.iter().filter_map(entries).collect()
}

#[test]
fn appends_follow_bulk_entries_on_their_connection_until_these_are_acknowledged() {
    let (mut world, leader, behind) = with_a_peer_behind();
    world.heal();
    world.node(leader).is_reader_slow = true;
    world.pass(Duration::from_millis(100));
    world.node(leader).is_reader_slow = false;
    // Delivers messages until the leader has sent the last missing entry, which stays on the network.
    while appends_to(&world, behind).last().is_none_or(|(last, _)| *last < Index(52)) {
        while let Some(message) = world.network.pop_front() {
            world.deliver(message);
        }
        for id in 1..=3 {
            world.turn(id);
        }
    }
    world.put(leader, "k", "new");
    world.turn(leader);
    let sent = appends_to(&world, behind);
    assert_eq!(sent.last(), Some(&(Index(53), true)), "it must not overtake what is still on the way in bulk");
    world.settle();
    world.put(leader, "k", "newer");
    world.turn(leader);
    assert_eq!(appends_to(&world, behind), [(Index(54), false)]);
}

#[test]
fn a_leader_whose_disk_is_slow_keeps_the_records_it_has_read_for_a_peer() {
    let limits = Limits { tail_bytes_max: 1_000, append_bytes_max: 1_000, peer_fetches_max: 2, ..Limits::default() };
    let mut world = World::of(3, limits);
    let leader = world.elect();
    let behind = other_than(leader);
    world.cut_off(behind);
    for number in 0..50 {
        world.put(leader, &format!("k{number}"), "some value");
        world.settle();
    }
    world.node(leader).disk.records_per_read = Some(1);
    world.node(leader).is_reader_slow = true;
    world.heal();
    // Several heartbeats pass during each read, and an append needs many reads.
    for _ in 0..100 {
        world.pass(SECOND / 4);
        let now = world.now;
        world.node(leader).finish_fetches(now);
    }
    world.assert_all_equal();
}

#[test]
fn records_of_another_term_than_the_core_named_are_never_sent() {
    let (mut world, leader, behind) = with_a_peer_behind();
    let record = world.node(leader).disk.records[9].clone();
    let header = RecordHeader::read(&record, Index(0)).unwrap();
    let mut other = bytes::BytesMut::new();
    let id = LogId { term: header.id.term.next(), ..header.id };
    append_record(&mut other, header.link, header.kind, id, 0, |out| out.extend_from_slice(&record[40..]));
    world.node(leader).disk.records[9] = other.freeze();
    world.heal();
    world.pass(SECOND);
    let reached = world.node(behind).disk.records.len();
    assert!((2..10).contains(&reached), "{reached} entries");
}

#[test]
fn records_that_were_read_for_an_earlier_leadership_are_not_sent() {
    let (mut world, leader, behind) = with_a_peer_behind();
    world.heal();
    world.node(leader).is_reader_slow = true;
    world.pass(Duration::from_millis(100));
    assert!(world.node(leader).fetches > 0);
    let (last, _) = end_of_log(&mut world, leader);
    let beat = Heartbeat { commit: Index(0), read_seq: 0, epoch: 1, timeout_now_cancelled: 0 };
    let (from, to, to_storage) = (NodeId(behind), NodeId(leader), StorageId(u128::from(leader)));
    let envelope = Envelope { from, to, to_storage, term: last.term.next(), message: Message::Heartbeat(beat) };
    world.step(leader, Input::Peer(PeerMessage { envelope, records: Vec::new(), bulk: false, note: None }));
    let now = world.now;
    world.node(leader).finish_fetches(now);
    world.turn(leader);
    assert!(!world.replica(leader).is_leader());
    assert_eq!((appends_to(&world, behind), world.bulk_messages), (Vec::new(), 0));
}

#[test]
fn a_peer_whose_records_cannot_be_read_is_probed_again() {
    let (mut world, leader, _) = with_a_peer_behind();
    world.node(leader).is_disk_unreadable = true;
    world.heal();
    world.pass(Duration::from_millis(100));
    assert!(world.node(leader).fetches > 0 && world.node(leader).fault.is_none());
    world.node(leader).is_disk_unreadable = false;
    world.pass(SECOND);
    world.assert_all_equal();
}

#[test]
fn reads_of_entries_that_are_compacted_meanwhile_do_not_stop_the_node() {
    const LEARNERS: u64 = 12;
    let members = (1..=LEARNERS + 1).map(NodeId).map(member).collect();
    let config = Config::of(members, (2..=LEARNERS + 1).map(NodeId).collect());
    let limits = Limits { tail_bytes_max: 200, retain_entries: 0, retain_entries_max: 0, ..Limits::default() };
    let settings = Settings { election_timeout: SECOND / 2, ..Settings::default() };
    let mut world = World::founded(config, limits, settings);
    let leader = world.elect();
    world.cut_off(leader);
    for number in 0..30 {
        world.put(leader, &format!("k{number}"), "some value");
        world.settle();
    }
    world.node(leader).is_reader_slow = true;
    world.heal();
    world.pass(SECOND / 4);
    assert_eq!(world.node(leader).fetches as u64, LEARNERS);
    world.step(leader, Input::TakeSnapshot);
    world.settle();
    world.put(leader, "k", "v");
    world.settle();
    assert!(world.node(leader).disk.base > 30);
    world.node(leader).is_reader_slow = false;
    world.pass(2 * SECOND);
    assert!(world.node(leader).fault.is_none(), "{:?}", world.node(leader).fault);
    world.assert_all_equal();
}

#[test]
fn repeated_failures_to_read_the_log_stop_the_node() {
    let mut world = World::of(1, Limits::default());
    world.elect();
    world.put(1, "k", "v");
    world.settle();
    world.kill(1);
    world.node(1).is_disk_unreadable = true;
    world.start(1);
    world.settle();
    assert!(matches!(&world.node(1).fault, Some(Fault::Disk { what }) if what.contains("cannot be read")));
}
