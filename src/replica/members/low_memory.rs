//! The reaction of a replica to a lack of memory. The state grows on every node with each new entry, and a node without
//! the memory for it is killed, starts, and is killed again. So a leader refuses entries that make the state grow while
//! it has little memory left, or while no majority of the voters has more. A follower must be able to apply committed
//! entries: it stores all entries until it is nearly out of memory, and then reacts as to a full disk (`low_disk`).
//! A leader with little memory hands over if the other voters can commit without it.
//!
//! Most shortages pass by themselves, because a snapshot or a reader only holds old values for a while. So the leader at
//! first refuses writes as busy, which clients repeat.
//!
//! Each node has every entry in flight in memory several times. So a leader limits the entries in flight before it
//! begins to refuse any: those that it has accepted must still fit on every node.

use core::time::Duration;

use raftctl_diagnostic::Code;
use raftctl_kv::api::Refused;
use raftctl_kv::api::judgement::spare;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_kv::state_machine::StateMachine;
use raftctl_memory::{MemoryLeft, NewEntry, Verdict, limit_for_state};
use raftctl_raft::quorum::{halves, reached};
use raftctl_raft::{Core, Index, NodeId, Time};

use super::Members;
use super::low_disk::{is_deletion, is_renewal, is_small};
use crate::clients::answer_bytes;

/// Time for which a leader is short of memory before it hands over. Nodes of the same size report their shortage meanwhile.
const PATIENCE: Duration = Duration::from_secs(1);

/// Longest pause after a transfer. It doubles each time, because the load that has caused a shortage may follow the leader.
const TRANSFER_PAUSE_MAX: Duration = Duration::from_mins(5);

/// Time for which a shortage counts as transient. It also does while this node takes a snapshot.
const TRANSIENT_FOR: Duration = Duration::from_secs(3);

/// The end of the advice for a node whose keys take its memory.
pub fn or_delete_keys(is_compacted_by_clients: bool) -> &'static str {
    match is_compacted_by_clients {
        true => "or delete keys; then compact the history and put a small value, in turn, until this problem ends",
        false => "or delete keys; deletes are still accepted",
    }
}

/// Advice while a large deletion has not freed its memory yet.
pub const WRITE_ANY_KEY: &str =
    "write any key; the history keeps the values of the last deletion until the next change";

/// Time without progress after which a follower that is short of memory gets the snapshot instead of entries.
const STALLED_AFTER: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(super) struct LowMemory {
    own: MemoryLeft,
    /// Size of all entries up to which the last measurement has room.
    log_bytes_max: Option<u64>,
    /// Members that report that they have little left.
    peers: Vec<NodeId>,
    short_since: Option<Time>,
    transfer_pause: Duration,
    next_transfer: Time,
    /// When this node or a majority became short, and the size of the log then.
    began: Option<(Time, u64)>,
    is_transient: bool,
    is_taking_snapshot: bool,
    /// Short followers that are behind, each with the last entry that it has, and since when.
    stalled: Vec<(NodeId, Index, Time)>,
}

impl Members {
    pub(crate) fn take_memory_left(&mut self, now: Time, left: MemoryLeft) {
        let is_short = matches!(left, MemoryLeft::Little { .. } | MemoryLeft::Out { .. });
        self.low_memory.short_since = self.low_memory.short_since.or(Some(now)).filter(|_| is_short);
        self.low_memory.own = left;
    }

    pub(crate) fn is_any_peer_short(&self) -> bool {
        !self.low_memory.stalled.is_empty()
    }

    pub(crate) fn is_shortage_transient(&self) -> bool {
        self.low_memory.is_transient
    }

    /// Whether this node or a majority is short of memory.
    fn lacks_memory(&self, core: &Core) -> bool {
        self.low_memory.short_since.is_some() || self.peers_with_little_memory(core).is_some()
    }

    /// Called in every turn.
    pub(crate) fn follow_shortage(&mut self, now: Time, is_taking_snapshot: bool, core: &mut Core) {
        let low = &self.low_memory;
        if low.short_since.is_none() && low.peers.is_empty() && low.began.is_none() && low.stalled.is_empty() {
            return;
        }
        let began = low.began.unwrap_or((now, core.log_bytes(core.last().index)));
        let began = self.lacks_memory(core).then_some(began);
        let low = &mut self.low_memory;
        // The end of a snapshot frees memory, which the node measures a little later.
        let has_ended = core::mem::replace(&mut low.is_taking_snapshot, is_taking_snapshot) && !is_taking_snapshot;
        low.began = began.map(|(since, bytes)| (if has_ended { now } else { since }, bytes));
        low.is_transient = low.began.is_some_and(|(since, _)| is_taking_snapshot || now < since + TRANSIENT_FOR);
        self.skip_entries_for_stalled_peers(now, core);
    }

    /// A follower that is out of memory never reaches the deletions in the log. It gets their result as a snapshot.
    fn skip_entries_for_stalled_peers(&mut self, now: Time, core: &mut Core) {
        let LowMemory { peers, stalled, .. } = &mut self.low_memory;
        let behind = core.peers().filter(|peer| peers.contains(&peer.id) && peer.matched < core.commit());
        let since = |id, matched| stalled.iter().find(|one| (one.0, one.1) == (id, matched)).map_or(now, |one| one.2);
        *stalled = behind.map(|peer| (peer.id, peer.matched, since(peer.id, peer.matched))).collect();
        let covered = core.snapshot().map_or(Index(0), |snapshot| snapshot.last.index);
        for (_, matched, since) in stalled.iter() {
            if *matched < covered && now.since(*since) >= STALLED_AFTER {
                core.compact_to(matched.next());
            }
        }
    }

    /// Hands the leadership to another voter, if those with memory and disk space are a quorum.
    pub(super) fn hand_over_without_memory(&mut self, now: Time, core: &mut Core) {
        let LowMemory { short_since, next_transfer, transfer_pause, peers, .. } = &self.low_memory;
        let is_due = short_since.is_some_and(|since| now >= (since + PATIENCE).max(*next_transfer));
        // The old values that a snapshot holds are free when it ends.
        if !is_due || self.low_memory.is_taking_snapshot || !self.may_transfer(core) {
            return;
        }
        let has_room = |id: NodeId| self.stores_entries(now, id, core) && !peers.contains(&id);
        let target = self.successor(now, core, |id| has_room(id) && reached(core.config(), None, has_room));
        if target.is_some_and(|target| core.transfer(now, Some(target)).is_ok()) {
            let is_repeated = now < *next_transfer + TRANSFER_PAUSE_MAX;
            let before = if is_repeated { PATIENCE.max(*transfer_pause) } else { PATIENCE };
            let pause = TRANSFER_PAUSE_MAX.min(before * 2);
            (self.low_memory.transfer_pause, self.low_memory.next_transfer) = (pause, now + pause);
        }
    }

    /// Updates the list of members with little memory from their reports.
    pub(super) fn note_peers_memory(&mut self, core: &Core) {
        let own = core.id();
        self.low_memory.peers = self.contact_reports.with_little_memory().filter(|id| *id != own).collect();
    }

    /// Refuses a client's write that would make the state grow when there is no memory for that. `open` is the
    /// number of writes that wait, and `submitted_bytes` the size of those that the log does not have yet.
    pub(crate) fn check_memory(
        &self,
        command: &[u8],
        open: usize,
        machine: &StateMachine,
        core: &Core,
        submitted_bytes: u64,
    ) -> Result<(), Refused> {
        let because = match &self.low_memory.own {
            MemoryLeft::Little { because, .. } | MemoryLeft::Out { because } => Some(because.clone()),
            _ => self.peers_with_little_memory(core).map(|names| format!("{names} have little left")),
        };
        let Some(because) = because else {
            // A client must keep its locks beside an import.
            let must_wait = self.is_too_much(command, core, submitted_bytes) && !is_essential(command, open);
            return if must_wait { Err(Refused::Busy) } else { Ok(()) };
        };
        let history = machine.map().history();
        let entry = NewEntry {
            bytes: command.len(),
            returned_bytes: answer_bytes(command, machine.map(), 0),
            is_essential: is_essential(command, open),
            is_alone: open == 0,
            history_excess_bytes: history.excess_bytes(),
            history_awaits_change: history.awaits_change(),
        };
        let advice = match entry.in_shortage(self.passing_bytes(core, submitted_bytes)) {
            Verdict::Accepted => return Ok(()),
            Verdict::Busy => return Err(Refused::Busy),
            Verdict::Grows => "",
            Verdict::ReturnsValues => "; a write cannot return many values now, so delete without the previous values",
        };
        Err(Refused::without_memory(format_args!("{because}{advice}")))
    }

    /// The room that is left for small writes during a transient shortage. None for a lasting one.
    fn passing_bytes(&self, core: &Core, submitted_bytes: u64) -> Option<u64> {
        // A shortage that no turn has seen yet has only just begun.
        let Some((_, log_bytes)) = self.low_memory.began else { return Some(0) };
        let written = (core.log_bytes(core.last().index) + submitted_bytes).saturating_sub(log_bytes);
        self.low_memory.is_transient.then(|| match self.low_memory.own {
            // Followers that are out of memory would not store it, and deletions would wait behind it.
            MemoryLeft::Little { spare_bytes, .. } if self.peers_with_little_memory(core).is_none() => {
                spare_bytes.saturating_sub(written)
            }
            _ => 0,
        })
    }

    /// Whether a command would bring the entries in flight above their limit. A single one never does.
    fn is_too_much(&self, command: &[u8], core: &Core, submitted_bytes: u64) -> bool {
        let MemoryLeft::Limited { pending_bytes_max } = self.low_memory.own else { return false };
        let logged = core.log_bytes(core.last().index) - core.log_bytes(core.commit());
        let pending = logged + submitted_bytes;
        pending > 0 && pending + command.len() as u64 > pending_bytes_max || self.is_log_too_long(core, submitted_bytes)
    }

    /// Whether the log has grown by all that the last measurement allows. Entries can arrive faster than measurements.
    fn is_log_too_long(&self, core: &Core, more_bytes: u64) -> bool {
        self.low_memory.log_bytes_max.is_some_and(|max| core.log_bytes(core.last().index) + more_bytes >= max)
    }

    pub(crate) fn set_log_bytes_max(&mut self, bytes: Option<u64>) {
        self.low_memory.log_bytes_max = bytes;
    }

    /// Whether a follower must store no entries that make the state grow.
    pub(super) fn is_out_of_memory(&self, machine: &StateMachine, core: &Core) -> bool {
        let frees_memory = || machine.map().history().excess_bytes() > 0 && machine.applied() == core.last().index.0;
        (matches!(self.low_memory.own, MemoryLeft::Out { .. }) || self.is_log_too_long(core, 0)) && !frees_memory()
    }

    /// Whether the leader may write entries of its own that need memory.
    pub(super) fn has_memory_to_decide(&self, core: &Core, submitted_bytes: u64) -> bool {
        !self.lacks_memory(core) && !self.is_too_much(&[], core, submitted_bytes)
    }

    /// The members with little memory, by name, when there is no majority without them.
    fn peers_with_little_memory(&self, core: &Core) -> Option<String> {
        let peers = &self.low_memory.peers;
        if peers.is_empty() {
            return None;
        }
        let config = core.config();
        let voter_sets: Vec<Vec<NodeId>> = halves(config).cloned().collect();
        if spare(&voter_sets, |id| !peers.contains(&id)).is_some() {
            return None;
        }
        let names = peers.iter().filter_map(|id| Some(config.member(*id)?.name.as_str()));
        Some(names.collect::<Vec<_>>().join(" and "))
    }

    /// The problem that a leader reports while other members have too little memory for its state. A node whose own memory
    /// is short reports that elsewhere.
    pub(crate) fn peers_memory_problem(&self, now: Time, core: &Core, machine: &StateMachine) -> Option<Problem> {
        let is_freed_soon = machine.map().history().excess_bytes() > 0;
        let is_refusing = core.is_leader() && !self.low_memory.is_transient && !is_freed_soon;
        // An error of the leader means that the cluster accepts no writes.
        let (severity, message) = match self.peers_with_little_memory(core).filter(|_| is_refusing) {
            Some(names) => {
                (Severity::Error, format!("the leader accepts no new entries: {names} have little memory left"))
            }
            None => {
                let stalled = self.low_memory.stalled.iter().filter(|(.., since)| now >= *since + TRANSIENT_FOR);
                let names: Vec<_> = stalled.map(|(id, ..)| core.config().name_of(*id)).collect();
                let names = Some(names.join(" and ")).filter(|names| !names.is_empty())?;
                (Severity::Warning, format!("the data of the cluster does not fit into the memory of {names}"))
            }
        };
        let needed = limit_for_state(machine.memory_bytes()).div_ceil(1 << 20);
        let or_delete = or_delete_keys(machine.map().history().uncompacted_bytes().is_some());
        let fix = match is_freed_soon {
            true => WRITE_ANY_KEY.to_owned(),
            false => format!("give each node at least {needed} MiB of memory, {or_delete}"),
        };
        Some(Problem::new(Code::MemoryShort, severity, None, message, fix))
    }
}

/// Whether a write is accepted however little memory is left.
fn is_essential(command: &[u8], open: usize) -> bool {
    is_small(command, open) && (is_deletion(command) || is_renewal(command))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use raftctl_kv::api::{Answer, RequestBody};
    use raftctl_kv::codec::Settings;
    use raftctl_kv::codec::contacts::Contact;
    use raftctl_kv::codec::entry::encode_store_request;
    use raftctl_kv::state_machine::{
        Command, DeleteRange, KeyRange, Operation, RENEWALS_MAX, StoreRequest, Txn, TxnStep,
    };
    use raftctl_memory::RETURNED_BYTES_MAX;
    use raftctl_raft::{Config, ENTRY_VERSION_NEWEST};

    use super::*;
    use crate::testing::{World, encoded, member, renew};
    use crate::{Input, Limits};

    const SECOND: Duration = Duration::from_secs(1);

    fn out() -> Input {
        Input::Memory(MemoryLeft::Out { because: "1 MiB".to_owned() })
    }

    fn delete(world: &mut World, id: u64) -> u64 {
        world.ask(id, RequestBody::Write(encoded(&Command { key: b"k".to_vec(), operation: Operation::Delete })))
    }

    fn is_written(world: &mut World, id: u64, request: u64) -> bool {
        world.settle();
        matches!(world.answer(id, request), Some(Answer::Written { .. }))
    }

    /// Asks the leader for a put. Returns the reason if the leader refuses it.
    fn refused(world: &mut World, leader: u64) -> Option<String> {
        let put = world.put(leader, "k", "w");
        world.settle();
        match world.answer(leader, put) {
            Some(Answer::Refused(refused @ Refused::Unavailable { .. })) => {
                assert_eq!(refused.code(), "E0522");
                let Refused::Unavailable { because } = refused else { unreachable!("it was just matched") };
                Some(because.text)
            }
            answer => {
                assert!(matches!(answer, Some(Answer::Written { .. })), "{answer:?}");
                None
            }
        }
    }

    #[test]
    fn a_leader_with_little_memory_takes_deletions_alone_until_it_has_more() {
        let (mut world, leader) = World::led();
        assert_eq!(refused(&mut world, leader), None);
        world.step(leader, Input::Memory(MemoryLeft::Little { because: "3 MiB of 9".to_owned(), spare_bytes: 0 }));
        world.pass(TRANSIENT_FOR + SECOND);
        assert_eq!(refused(&mut world, leader).as_deref(), Some("not enough memory: 3 MiB of 9"));
        let deletion = delete(&mut world, leader);
        assert!(is_written(&mut world, leader, deletion));
        world.step(leader, Input::Memory(MemoryLeft::Enough));
        assert_eq!(refused(&mut world, leader), None);
    }

    #[test]
    fn a_new_shortage_delays_large_writes_and_lets_a_few_small_ones_pass() {
        let (mut world, leader) = World::led();
        world.step(leader, Input::Memory(MemoryLeft::Little { because: String::new(), spare_bytes: 1_000 }));
        world.settle();
        let answers = [5_000, 900, 900, 900].map(|bytes| {
            let put = world.put(leader, "k", &"v".repeat(bytes));
            world.settle();
            world.answer(leader, put) == Some(Answer::Refused(Refused::Busy))
        });
        assert_eq!(answers, [true, false, false, true]);
    }

    #[test]
    fn a_follower_that_is_out_of_memory_gets_the_snapshot_instead_of_the_entries() {
        let (mut world, leader) = World::led();
        let follower = leader % 3 + 1;
        report_shortage(&mut world, &[follower]);
        world.step(follower, out());
        assert_eq!(refused(&mut world, leader), None);
        world.step(leader, Input::TakeSnapshot);
        world.pass(STALLED_AFTER - SECOND);
        let (now, replica) = (world.now, world.replica(leader));
        let problem =
            replica.members().peers_memory_problem(now, replica.core(), replica.machine()).expect("it is behind");
        assert!(problem.fix.to_string().starts_with("give each node at least 86 MiB"), "{problem:?}");
        assert_eq!(problem.severity, Severity::Warning, "the cluster accepts writes");
        assert!(world.replica(follower).map().get(b"k").is_none());
        world.pass(3 * SECOND);
        assert!(world.replica(follower).map().get(b"k").is_some());
    }

    #[test]
    fn the_log_grows_no_further_than_the_last_measurement_allows() {
        let (mut world, leader) = World::led();
        let follower = leader % 3 + 1;
        let allow = |world: &mut World, id: u64, bytes: u64| {
            world.step(id, Input::Memory(MemoryLeft::Limited { pending_bytes_max: 1 << 20 }));
            let core = world.replica(id).core();
            let bytes_max = core.log_bytes(core.last().index) + bytes;
            world.replica(id).set_log_bytes_max(Some(bytes_max));
        };
        allow(&mut world, follower, 500);
        allow(&mut world, leader, 1_500);
        let are_written = ["a", "b", "c"].map(|key| {
            let put = world.put(leader, key, &"v".repeat(900));
            is_written(&mut world, leader, put)
        });
        assert_eq!(are_written, [true, true, false]);
        world.pass(SECOND);
        assert_eq!(world.replica(follower).map().len(), 1);
        allow(&mut world, follower, 500);
        world.pass(5 * SECOND);
        assert_eq!(world.replica(follower).map().len(), 2);
    }

    #[test]
    fn full_nodes_return_no_deleted_values_and_accept_the_write_that_frees_them() {
        let members = (1..=3).map(NodeId).map(member).collect();
        let config = Config { entry_version: ENTRY_VERSION_NEWEST, ..Config::of(members, Vec::new()) };
        let mut limits = Limits::default();
        limits.history.bytes_max = 1 << 10;
        let mut world = World::founded(config, limits, Settings::default());
        let leader = world.elect();
        let put = world.put(leader, "large", &"v".repeat(2 * RETURNED_BYTES_MAX));
        assert!(is_written(&mut world, leader, put));
        report_shortage(&mut world, &[1, 2, 3]);
        (1..=3).for_each(|id| world.step(id, out()));
        world.pass(TRANSIENT_FOR + SECOND);
        let are_deleted = [true, false].map(|wants_previous| {
            let mut delete = DeleteRange::new(KeyRange::one("large"));
            delete.wants_previous = wants_previous;
            let mut command = bytes::BytesMut::new();
            let txn = Txn::new(Vec::new(), vec![TxnStep::DeleteRange(delete)], Vec::new());
            encode_store_request(&StoreRequest::Txn(txn), &mut command);
            let deletion = world.ask(leader, RequestBody::Write(command.freeze()));
            is_written(&mut world, leader, deletion)
        });
        assert_eq!(are_deleted, [false, true]);
        world.pass(SECOND);
        assert_eq!(refused(&mut world, leader), None);
        assert!(refused(&mut world, leader).is_some(), "only a measurement shows that the memory is free");
    }

    #[test]
    fn full_nodes_accept_the_small_writes_between_the_compactions_that_free_deleted_values() {
        let members = (1..=3).map(NodeId).map(member).collect();
        let config = Config { entry_version: ENTRY_VERSION_NEWEST, ..Config::of(members, Vec::new()) };
        let mut world = World::founded(config, Limits::default(), Settings::default());
        let leader = world.elect();
        let request = |world: &mut World, request| {
            let mut command = bytes::BytesMut::new();
            encode_store_request(&request, &mut command);
            let asked = world.ask(leader, RequestBody::Write(command.freeze()));
            assert!(is_written(world, leader, asked));
        };
        let put = world.put(leader, "large", &"v".repeat(RETURNED_BYTES_MAX));
        assert!(is_written(&mut world, leader, put));
        report_shortage(&mut world, &[1, 2, 3]);
        world.pass(TRANSIENT_FOR + SECOND);
        let delete = TxnStep::DeleteRange(DeleteRange::new(KeyRange::one("large")));
        request(&mut world, StoreRequest::Txn(Txn::new(Vec::new(), vec![delete], Vec::new())));
        for _ in 0..3 {
            let revision = world.replica(leader).map().applied();
            request(&mut world, StoreRequest::Compact { revision });
            assert_eq!(refused(&mut world, leader), None);
            assert!(refused(&mut world, leader).is_some(), "one write is enough for the next compaction");
        }
        assert!(world.replica(leader).map().history().held_bytes() < 1 << 10);
    }

    /// Lets each node know that these lack memory.
    fn report_shortage(world: &mut World, short: &[u64]) {
        for id in 1..=3 {
            let own = |id: u64| {
                let lacks_memory = short.contains(&id);
                (NodeId(id), vec![Contact { id: NodeId(id), has_room: Some(true), lacks_memory, ..Contact::default() }])
            };
            world.step(id, Input::Contacts((1..=3).map(own).collect()));
            let little = MemoryLeft::Little { because: String::new(), spare_bytes: 0 };
            world.step(id, Input::Memory(if short.contains(&id) { little } else { MemoryLeft::Enough }));
        }
    }

    fn leader_of(world: &mut World) -> u64 {
        (1..=3).find(|id| world.replica(*id).is_leader()).expect("a transfer is quick")
    }

    #[test]
    fn a_leader_with_little_memory_hands_over_once_a_quorum_has_more() {
        let (mut world, leader) = World::led();
        report_shortage(&mut world, &[leader, leader % 3 + 1]);
        world.pass(3 * PATIENCE);
        assert_eq!(leader_of(&mut world), leader, "another leader would refuse writes too");
        report_shortage(&mut world, &[leader]);
        world.pass(PATIENCE);
        let next = leader_of(&mut world);
        assert_eq!((next == leader, refused(&mut world, next)), (false, None));
    }

    #[test]
    fn a_shortage_that_follows_the_leader_causes_ever_fewer_transfers() {
        let (mut world, mut leader) = World::led();
        let mut transfers = [0; 4];
        for second in 0..240 {
            report_shortage(&mut world, &[leader]);
            world.pass(SECOND);
            let before = core::mem::replace(&mut leader, leader_of(&mut world));
            transfers[second / 60] += u32::from(before != leader);
        }
        assert!(transfers[0] > 3 && transfers[3] <= 3, "in each minute: {transfers:?}");
    }

    /// From some versions on, the state needs more room.
    #[test]
    fn the_entry_version_is_raised_only_when_there_is_memory() {
        let members = (1..=3).map(NodeId).map(member).collect();
        let config = Config { entry_version: 4, ..Config::of(members, Vec::new()) };
        let mut world = World::founded(config, Limits::default(), Settings::default());
        let leader = world.elect();
        world.step(leader, Input::Memory(MemoryLeft::Little { because: "3 MiB of 9".to_owned(), spare_bytes: 0 }));
        for id in 1..=3 {
            let (node, address) = (NodeId(id), String::new());
            world.step(leader, Input::Introduced { node, address, speaks: ENTRY_VERSION_NEWEST });
        }
        let version = |world: &mut World| world.replica(leader).core().config().entry_version;
        world.pass(SECOND);
        assert_eq!(version(&mut world), 4);
        world.step(leader, Input::Memory(MemoryLeft::Enough));
        world.pass(SECOND);
        assert_eq!(version(&mut world), ENTRY_VERSION_NEWEST);
    }

    #[test]
    fn a_leader_with_little_memory_renews_as_many_leases_as_a_service_asks_for_at_once() {
        let (mut world, leader) = World::led();
        world.step(leader, Input::Memory(MemoryLeft::Little { because: "3 MiB of 9".to_owned(), spare_bytes: 0 }));
        let renewal = renew(&mut world, leader, RENEWALS_MAX);
        assert!(is_written(&mut world, leader, renewal));
    }

    #[test]
    fn a_leader_with_limited_memory_takes_less_at_a_time() {
        let (mut world, leader) = World::led();
        world.step(leader, Input::Memory(MemoryLeft::Limited { pending_bytes_max: 200 }));
        let value = "v".repeat(90);
        let puts = [0; 3].map(|_| world.put(leader, "k", &value));
        world.settle();
        assert_eq!(world.answer(leader, puts[2]), Some(Answer::Refused(Refused::Busy)));
        assert!(is_written(&mut world, leader, puts[0]));
        world.put(leader, "k", &"v".repeat(900));
        let renewal = renew(&mut world, leader, 1);
        assert!(is_written(&mut world, leader, renewal), "a renewal does not wait for the writes of others");
        let large = world.put(leader, "k", &"v".repeat(900));
        assert!(is_written(&mut world, leader, large), "a single write is accepted, however large");
    }

    #[test]
    fn a_leader_takes_no_new_entries_when_a_majority_has_little_memory() {
        let (mut world, leader) = World::led();
        let others: Vec<u64> = (1..=3).filter(|id| *id != leader).collect();
        let reports = |ids: &[u64]| {
            let own = |id: &u64| Contact { id: NodeId(*id), lacks_memory: true, ..Contact::default() };
            Input::Contacts(ids.iter().map(|id| (NodeId(*id), vec![own(id)])).collect::<BTreeMap<_, _>>())
        };
        world.step(leader, reports(&others[..1]));
        assert_eq!(refused(&mut world, leader), None, "the others are a majority");
        world.step(leader, reports(&others));
        world.pass(TRANSIENT_FOR + SECOND);
        assert!(refused(&mut world, leader).is_some_and(|because| because.contains(" have little left")));
        let (now, replica) = (world.now, world.replica(leader));
        assert!(replica.members().peers_memory_problem(now, replica.core(), replica.machine()).is_some());
        let deletion = delete(&mut world, leader);
        assert!(is_written(&mut world, leader, deletion));
        world.step(leader, reports(&[]));
        assert_eq!(refused(&mut world, leader), None);
    }

    #[test]
    fn a_follower_stores_what_comes_until_it_is_nearly_out_of_memory() {
        let (mut world, leader) = World::led();
        let follower = leader % 3 + 1;
        let last_index = |world: &mut World, id: u64| world.replica(id).core().last().index;
        world.step(follower, Input::Memory(MemoryLeft::Little { because: String::new(), spare_bytes: 0 }));
        assert_eq!(refused(&mut world, leader), None);
        assert_eq!(
            last_index(&mut world, follower),
            last_index(&mut world, leader),
            "it can still apply what is committed"
        );
        world.step(follower, out());
        assert_eq!(refused(&mut world, leader), None, "the other two are a majority");
        world.pass(SECOND);
        assert!(last_index(&mut world, follower) < last_index(&mut world, leader));
        world.step(follower, Input::Memory(MemoryLeft::Enough));
        world.pass(SECOND * 5);
        assert_eq!(last_index(&mut world, follower), last_index(&mut world, leader), "it catches up");
    }
}
