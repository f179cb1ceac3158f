//! The reaction of a replica to a disk with little room. A leader accepts no new commands from clients except
//! deletions and renewals of leases, and a follower stores no others from its leader. Both also take more snapshots,
//! after which they can delete a part of their logs. A leader hands over if the other voters can commit without it.

use core::time::Duration;

use bytes::Bytes;
use raftctl_kv::codec::entry::{LoggedWrite, decode_command};
use raftctl_kv::codec::{Kind, RECORD_HEADER_BYTES, RecordHeader};
use raftctl_kv::state_machine::{Command, Operation, OperationRef, StateMachine, Step, StoreRequest, UpdateRef};
use raftctl_raft::event::Event;
use raftctl_raft::message::Append;
use raftctl_raft::quorum::reached;
use raftctl_raft::{Core, EntriesMeta, Index, LogId, NodeId, Time};

use super::Members;

/// Time for which a follower with little room still stores all entries. If nodes share a disk, the leader notices the
/// lack of room at about the same time. The entries that it accepted before must be committed first, or deletions would
/// wait behind them.
const GRACE: Duration = Duration::from_secs(1);

/// Minimum time between two answers to appends whose entries were not stored. The leader sends the same entries again
/// after each answer.
const REFUSAL_PAUSE: Duration = Duration::from_millis(100);

/// Time between two attempts of a leader with little room to hand over.
const TRANSFER_PAUSE: Duration = Duration::from_secs(2);

/// Time between two snapshots that are taken to make room.
const SNAPSHOT_INTERVAL: Duration = Duration::from_secs(60);

/// Maximum number of deletions and renewals that may wait for their commit at a time, and maximum size of one in bytes.
/// Together they need only a little of the remaining room.
const SMALL_WRITES_MAX: usize = 1_024;
const SMALL_WRITE_BYTES_MAX: usize = 8 * 1_024;

/// First entry version whose nodes store renewals while they have little room. Followers of earlier versions would not,
/// and deletions would wait behind them.
const ENTRY_VERSION_OF_STORED_RENEWALS: u16 = 9;

#[derive(Debug, Default)]
pub(super) struct LowDisk {
    /// The time since when there is too little room for new entries.
    low_since: Option<Time>,
    /// Whether there is no room even for deletions.
    is_out: bool,
    snapshot_requested: Time,
    /// When the node last answered an append without storing its entries.
    refused: Option<Time>,
    next_transfer: Time,
}

impl LowDisk {
    fn is_low(&self) -> bool {
        self.low_since.is_some()
    }
}

impl Members {
    pub(crate) fn is_disk_low(&self) -> bool {
        self.low_disk.is_low()
    }

    pub(crate) fn take_disk_out(&mut self, is_out: bool) {
        self.low_disk.is_out = is_out;
    }

    /// Returns whether the room has just become short, so that the node should take a snapshot.
    #[must_use]
    pub(crate) fn take_disk_low(&mut self, now: Time, is_low: bool, core: &mut Core, events: &mut Vec<Event>) -> bool {
        core.set_disk_low(now, is_low);
        if self.low_disk.is_low() == is_low {
            return false;
        }
        self.low_disk.low_since = is_low.then_some(now);
        events.push(if is_low { Event::DiskLow } else { Event::DiskRoom });
        if is_low {
            self.low_disk.snapshot_requested = now;
        }
        is_low
    }

    /// Returns whether the node should take a snapshot to make room, which it does at intervals. After deletions it is
    /// smaller than the one before, and the log can be compacted.
    #[must_use]
    pub(crate) fn wants_snapshot_for_room(&mut self, now: Time, applied: Index, core: &Core) -> bool {
        let is_due = self.low_disk.is_low()
            && now.since(self.low_disk.snapshot_requested) >= SNAPSHOT_INTERVAL
            && applied > core.snapshot().map_or(Index(0), |one| one.last.index);
        if is_due {
            self.low_disk.snapshot_requested = now;
        }
        is_due
    }

    /// Hands the leadership to a voter with room, if the voters with room are a quorum, or one of a pair with a witness
    /// (R152). If nodes share a disk, the others report their lack of room within `GRACE`.
    pub(super) fn hand_over_without_room(&mut self, now: Time, core: &mut Core) {
        let is_due = self.low_disk.low_since.is_some_and(|since| now.since(since) >= GRACE);
        if !is_due || now < self.low_disk.next_transfer || !self.may_transfer(core) {
            return;
        }
        let stores = |id: NodeId| self.stores_entries(now, id, core);
        let can_go_on_alone = |id: &NodeId| self.contact_reports.witness_of(*id).is_some_and(|report| report.is_usable);
        let is_enough = |id: NodeId| reached(core.config(), Some(id).filter(can_go_on_alone), stores);
        if let Some(target) = self.successor(now, core, |id| stores(id) && is_enough(id)) {
            // If the core refuses, this node tries again after the pause.
            let _ = core.transfer(now, Some(target));
            self.low_disk.next_transfer = now + TRANSFER_PAUSE;
        }
    }

    /// Whether another member is heard, and has room on its disk.
    pub(super) fn stores_entries(&self, now: Time, id: NodeId, core: &Core) -> bool {
        id != core.id() && self.contact_reports.has_room(id) && self.is_heard(now, id, core)
    }

    /// Whether there is no room for a client's write.
    pub(crate) fn lacks_room_for(&self, command: &[u8], open: usize, core: &Core) -> bool {
        let is_accepted = || {
            let all_store_renewals = core.config().entry_version >= ENTRY_VERSION_OF_STORED_RENEWALS;
            is_small(command, open) && (is_deletion(command) || all_store_renewals && is_renewal(command))
        };
        self.low_disk.is_low() && (self.low_disk.is_out || !is_accepted())
    }

    /// Whether the node may now answer an append without having stored its entries. The leader needs one such answer to
    /// learn that the logs agree up to there.
    pub(crate) fn may_answer_unstored(&mut self, now: Time) -> bool {
        let is_due = self.low_disk.refused.is_none_or(|refused| now.since(refused) >= REFUSAL_PAUSE);
        if is_due {
            self.low_disk.refused = Some(now);
        }
        is_due
    }

    /// Whether a follower lacks the disk space or the memory for new commands.
    pub(crate) fn refuses_entries(&self, now: Time, machine: &StateMachine, core: &Core) -> bool {
        let lacks_room = |since| now.since(since) >= GRACE || self.low_disk.is_out;
        self.low_disk.low_since.is_some_and(lacks_room) || self.is_out_of_memory(machine, core)
    }

    /// Removes the first new command that needs room, and all entries after it, from an append, and returns the records
    /// that are left. The rest is a valid append: the follower acknowledges it, and the leader sends the removed
    /// entries again. A leader's first entry and changes of members always stay. They are few and small, and without
    /// them no new leader could answer reads while disks are full (R93).
    pub(crate) fn storable_records(
        &self,
        now: Time,
        append: &mut Append,
        records: Vec<Bytes>,
        machine: &StateMachine,
        core: &Core,
    ) -> Vec<Bytes> {
        if !self.refuses_entries(now, machine, core) {
            return records;
        }
        let has = |id: LogId| core.term_at(id.index) == Some(id.term);
        let is_kept = |header: &RecordHeader, payload: &[u8]| {
            let needs_little = || is_deletion(payload) || is_renewal(payload);
            header.kind != Kind::Command || has(header.id) || !self.low_disk.is_out && needs_little()
        };
        let entries = &append.entries;
        let (mut meta, mut kept) = (EntriesMeta::empty(entries.first), Vec::new());
        for piece in &records {
            let mut at = 0;
            while let Ok(header) = RecordHeader::peek(&piece[at..], meta.last().next())
                && let Some(record) = piece.get(at..at + header.total_bytes())
                && is_kept(&header, &record[RECORD_HEADER_BYTES..])
            {
                let length = header.total_bytes();
                let config = entries.configs.iter().find(|(index, _)| *index == header.id.index);
                meta.push(header.id.term, length as u32, config.map(|(_, config)| config.clone()));
                at += length;
            }
            kept.push(piece.slice(..at));
            if at < piece.len() {
                break;
            }
        }
        append.entries = meta;
        kept
    }
}

/// Whether a write is short, and few writes are open, so that there is room for it on a nearly full disk.
pub(super) fn is_small(command: &[u8], open: usize) -> bool {
    open < SMALL_WRITES_MAX && command.len() <= SMALL_WRITE_BYTES_MAX
}

/// Whether a write only renews leases. The leader accepts it even with little memory or disk space, so that clients
/// keep their locks: leases end although nothing else is written.
pub fn is_renewal(command: &[u8]) -> bool {
    matches!(
        decode_command(command),
        Ok(LoggedWrite::Request(write)) if matches!(write.request, StoreRequest::RenewLeases { .. })
    )
}

/// Whether a write does nothing but delete.
pub(super) fn is_deletion(command: &[u8]) -> bool {
    let update = match decode_command(command) {
        Ok(LoggedWrite::Update(write)) => write.update,
        Ok(LoggedWrite::Request(write)) => return write.request.is_deletion(),
        Err(_) => return false,
    };
    match update {
        UpdateRef::Command(command) => matches!(command.operation, OperationRef::Delete),
        UpdateRef::Transaction(transaction) => transaction.all_steps().all(|step| match step {
            Step::Get { .. } => true,
            Step::Write(Command { operation, .. }) => matches!(operation, Operation::Delete),
        }),
    }
}

#[cfg(test)]
mod tests {
    use raftctl_kv::api::{Answer, Refused, RequestBody};
    use raftctl_kv::codec::Settings;
    use raftctl_kv::codec::contacts::Contact;
    use raftctl_kv::state_machine::RENEWALS_MAX;
    use raftctl_raft::Config;

    use super::*;
    use crate::testing::{World, encoded, member, renew};
    use crate::{Input, Limits};

    fn delete(world: &mut World, id: u64) -> u64 {
        world.ask(id, RequestBody::Write(encoded(&Command { key: b"k".to_vec(), operation: Operation::Delete })))
    }

    fn is_written(world: &mut World, id: u64, request: u64) -> bool {
        matches!(world.answer(id, request), Some(Answer::Written { .. }))
    }

    #[test]
    fn deletions_go_on_where_all_nodes_share_a_full_disk_until_there_is_no_room_for_them() {
        let (mut world, leader) = World::led();
        // The followers notice first, and the leader takes one more write.
        let others: Vec<u64> = (1..=3).filter(|id| *id != leader).collect();
        others.iter().for_each(|id| world.step(*id, Input::DiskLow(true)));
        let put = world.put(leader, "k", "v");
        world.step(leader, Input::DiskLow(true));
        world.pass(2 * GRACE);
        assert!(is_written(&mut world, leader, put));
        let (put, deletion) = (world.put(leader, "k", "w"), delete(&mut world, leader));
        world.settle();
        assert_eq!(world.answer(leader, put), Some(Answer::Refused(Refused::DiskFull)));
        assert!(is_written(&mut world, leader, deletion));

        (1..=3).for_each(|id| world.step(id, Input::DiskOut(true)));
        let deletion = delete(&mut world, leader);
        world.settle();
        assert_eq!(world.answer(leader, deletion), Some(Answer::Refused(Refused::DiskFull)));
    }

    /// R152.
    #[test]
    fn a_leader_without_room_hands_over_once_a_quorum_has_room() {
        let (mut world, leader) = World::led();
        let others: Vec<u64> = (1..=3).filter(|id| *id != leader).collect();
        let with_room = |ids: &[u64]| {
            let own = |id: u64| Contact { id: NodeId(id), has_room: Some(ids.contains(&id)), ..Contact::default() };
            Input::Contacts((1..=3).map(|id| (NodeId(id), vec![own(id)])).collect())
        };
        world.step(leader, Input::DiskLow(true));
        world.step(leader, with_room(&others[..1]));
        world.pass(2 * GRACE);
        assert!(world.replica(leader).is_leader(), "no other leader could commit either");
        world.step(leader, with_room(&others));
        world.pass(GRACE);
        let next = others.into_iter().find(|id| world.replica(*id).is_leader()).expect("it has handed over");
        let put = world.put(next, "k", "v");
        world.settle();
        assert!(is_written(&mut world, next, put));
    }

    /// Leases end although the disk is full, so clients must be able to renew them.
    #[test]
    fn clients_keep_their_leases_where_all_nodes_share_a_full_disk() {
        let (mut world, leader) = World::led();
        (1..=3).for_each(|id| world.step(id, Input::DiskLow(true)));
        world.pass(2 * GRACE);
        let renewal = renew(&mut world, leader, RENEWALS_MAX);
        world.settle();
        assert!(is_written(&mut world, leader, renewal));
        (1..=3).for_each(|id| world.step(id, Input::DiskOut(true)));
        let renewal = renew(&mut world, leader, 1);
        world.settle();
        assert_eq!(world.answer(leader, renewal), Some(Answer::Refused(Refused::DiskFull)));
    }

    #[test]
    fn a_leader_accepts_no_renewals_that_older_followers_would_not_store() {
        let members = (1..=3).map(NodeId).map(member).collect();
        let entry_version = ENTRY_VERSION_OF_STORED_RENEWALS - 1;
        let config = Config { entry_version, ..Config::of(members, Vec::new()) };
        let mut world = World::founded(config, Limits::default(), Settings::default());
        let leader = world.elect();
        world.step(leader, Input::DiskLow(true));
        let renewal = renew(&mut world, leader, 1);
        world.settle();
        assert_eq!(world.answer(leader, renewal), Some(Answer::Refused(Refused::DiskFull)));
    }

    #[test]
    fn a_snapshot_is_taken_now_and_then_while_room_is_short() {
        let (mut world, leader) = World::led();
        world.step(leader, Input::DiskLow(true));
        world.settle();
        let before = world.node(leader).taken;
        delete(&mut world, leader);
        world.pass(Duration::from_secs(1));
        assert_eq!(world.node(leader).taken, before);
        world.pass(SNAPSHOT_INTERVAL);
        assert_eq!(world.node(leader).taken, before + 1);
    }
}
