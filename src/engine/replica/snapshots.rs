//! Snapshots as a replica takes, sends, receives and installs them.
//!
//! Nothing here reads or writes a file: work outside of the turn goes out as a `SnapshotJob`, and its result comes back
//! as an input. Taking a snapshot costs the turn a clone of the state, which costs the same for a state of any size; so
//! neither append nor apply ever waits for it (R83). This module decides when a snapshot is due. The core decides which
//! entries are compacted, which peer needs a snapshot, and whether a received one replaces the log.

use core::error::Error;
use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;

use super::exchange::{FetchId, FetchIds, Input, Sends};
use super::recent_entries::RecentEntries;
use super::setup::Limits;
use super::step::{Replica, move_all};
use crate::api::{Answer, Refused};
use crate::codec::snapshot::SnapshotFiles;
use crate::codec::{PeerMessage, RecordHeader, Settings};
use crate::raft::event::Event;
use crate::raft::message::Snapshot;
use crate::raft::{
    ChunkToStore, Config, Core, Envelope, Index, Installation, LogId, Message, NodeId, Role, SnapshotId, SnapshotMeta,
    Time,
};
use crate::state_machine::{EtcdRevisions, StateMachine};

/// Growth of the log after which the next snapshot is due, as a multiple of the size of the last one. So taking
/// snapshots is a small part of the work for a state of any size.
const GROWTH_TIMES: u64 = 3;

/// Keys per new entry: the next snapshot is due only after at least one entry for this many keys of the state.
const KEYS_PER_ENTRY: u64 = 2;

/// Fewest bytes of log after the last snapshot for which another one is taken early, to make room on the disk.
const EARLY_BYTES_MIN: u64 = 64 << 20;

/// Pause before a snapshot that cannot be read is written again, as a multiple of the time that the last one took: on a
/// disk that is broken for good, three quarters of the time are left for other work.
const REWRITE_PAUSE_TIMES: u32 = 3;

/// Shortest pause of a node that could not write a snapshot before it tries again: a disk is not repaired within a
/// moment. After an attempt that took long, the pause is `REWRITE_PAUSE_TIMES` as long.
const RETRY_PAUSE_MIN: Duration = Duration::from_secs(5);

/// Longest pause before the node tries again although no client waits for the snapshot. Each such pause is twice the
/// one before.
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(600);

/// Shares of the limits for entries and bytes at which a snapshot is due, in sixteenths, by node id modulo three. So
/// nodes take snapshots at different times, and a majority is free of that work. The ratios also keep these times apart
/// when the intervals grow with the state.
const DUE_AT_SIXTEENTHS: [u64; 3] = [16, 10, 13];

/// The replicated state as of one index, and the settings in force there. A clone costs the same for a state of any
/// size.
#[derive(Clone, Debug)]
pub struct Image {
    pub machine: StateMachine,
    pub settings: Settings,
}

/// A snapshot that is durable.
#[derive(Clone, Debug)]
pub struct TakenSnapshot {
    pub meta: SnapshotMeta,
    /// The etcd revisions that its state names. The replica drops all others from before it.
    pub etcd_revisions: EtcdRevisions,
}

/// Work on snapshot files, to be done outside of the turn. Each job is answered by exactly one input, unless the node
/// stops. Jobs may be done side by side, except that those for received chunks and files keep their order.
#[derive(Clone, Debug)]
pub enum SnapshotJob {
    /// Write the image into a file and make it durable; `meta` lacks the file's size and digest. Answered by
    /// `Input::SnapshotTaken` with them filled in. Never more than one at a time.
    Take { meta: SnapshotMeta, image: Box<Image> },
    /// Read exactly `length` bytes of a snapshot from `offset` on. Answered by `Input::ChunkFetched`; never more than
    /// one at a time for each peer.
    Fetch { id: FetchId, snapshot: SnapshotId, offset: u64, length: u32 },
    /// Add bytes to the file that is being received; it replaces the file of another snapshot. Answered by
    /// `Input::ChunkStored`.
    Store { meta: SnapshotMeta, offset: u64, bytes: Bytes },
    /// Check the received file against its digest, make it durable as a snapshot, and read its image. When that fails
    /// the file is discarded. Answered by `Input::SnapshotInstalled`.
    Install { meta: SnapshotMeta },
}

impl SnapshotJob {
    /// Does the job, which may block for seconds, and gives the answer. `describe` puts an error into words.
    pub fn carry_out<F: SnapshotFiles>(self, files: &mut F, describe: impl Fn(&dyn Error) -> String) -> Input
    where
        F::Error: 'static,
    {
        let failed = |error: F::Error| describe(&error);
        match self {
            SnapshotJob::Take { meta, image } => {
                let Image { machine, settings } = *image;
                let taken = files.take(&meta, &settings, &machine);
                let taken = taken.map(|meta| TakenSnapshot { meta, etcd_revisions: machine.named_etcd_revisions() });
                Input::SnapshotTaken(taken.map_err(failed))
            }
            SnapshotJob::Fetch { id, snapshot, offset, length } => {
                Input::ChunkFetched { id, result: files.read(snapshot, offset, length).map_err(failed) }
            }
            SnapshotJob::Store { meta, offset, bytes } => {
                Input::ChunkStored { snapshot: meta.id(), result: files.store(&meta, offset, &bytes).map_err(failed) }
            }
            SnapshotJob::Install { meta } => {
                let installed = files.install(&meta).map_err(failed);
                Input::SnapshotInstalled(installed.map(|(machine, settings)| Box::new(Image { machine, settings })))
            }
        }
    }

    /// The answer to a job that could not be done.
    pub fn failed(self, because: String) -> Input {
        match self {
            SnapshotJob::Take { .. } => Input::SnapshotTaken(Err(because)),
            SnapshotJob::Fetch { id, .. } => Input::ChunkFetched { id, result: Err(because) },
            SnapshotJob::Store { meta, .. } => Input::ChunkStored { snapshot: meta.id(), result: Err(because) },
            SnapshotJob::Install { .. } => Input::SnapshotInstalled(Err(because)),
        }
    }
}

/// The state of a replica's own snapshots, and of those that it sends and receives.
#[derive(Debug, Default)]
pub(super) struct Snapshots {
    /// Last index of the newest snapshot, or of the newest attempt to take one.
    tried: Index,
    /// Encoded bytes of all entries up to that index.
    tried_bytes: u64,
    /// Bytes of the state at that index, without that of the user's program.
    held_bytes: u64,
    is_taking: bool,
    /// Time at which the node began to take its last snapshot.
    began_at: Time,
    /// Earliest time at which an unreadable snapshot is written again.
    next_rewrite: Time,
    /// Whether to take a snapshot now, even if none is due.
    is_requested: bool,
    /// The snapshot whose file could not be read or has a wrong state of the program, so that it counts as missing.
    unreadable: Option<SnapshotId>,
    /// Why the last snapshot could not be written; none once one was written.
    write_failure: Option<WriteFailure>,
    /// Chunks that arrived in this turn. The number of inputs of a turn limits them.
    arrived: Vec<Arrived>,
    /// Chunks on their way out that wait for their bytes; one for each peer.
    fetching: BTreeMap<FetchId, Envelope>,
    jobs: Vec<SnapshotJob>,
    due: Due,
}

#[derive(Debug)]
struct WriteFailure {
    because: String,
    /// Earliest time at which the node tries again for a client that asks.
    rests_until: Time,
    /// Pause after which the node tries again even if no client asks, and the time at which it ends.
    own_pause: Duration,
    own_retry: Time,
}

/// Entries and bytes that must be applied after a snapshot before the next one is due; either is enough.
#[derive(Clone, Copy, Debug, Default)]
struct Due {
    entries: u64,
    bytes: u64,
}

fn due_at_sixteenths(id: NodeId) -> u64 {
    DUE_AT_SIXTEENTHS[(id.0 % 3) as usize]
}

#[derive(Debug)]
struct Arrived {
    snapshot: SnapshotId,
    offset: u64,
    bytes: Bytes,
}

/// The last entry that the state machine has applied, and what a snapshot records about it.
#[derive(Clone, Debug, Default)]
pub(super) struct Applied {
    pub(super) id: LogId,
    /// Checksum of that entry's record.
    pub(super) check: u32,
    /// Encoded bytes of all entries up to it, from the first of the log on.
    pub(super) log_bytes: u64,
    pub(super) config: Arc<Config>,
    pub(super) config_index: Index,
}

impl Applied {
    pub(super) fn of(meta: &SnapshotMeta) -> Applied {
        let SnapshotMeta { last, config, config_index, link, log_bytes, .. } = meta;
        let (config, config_index) = (config.clone(), *config_index);
        Applied { id: *last, check: *link, log_bytes: *log_bytes, config, config_index }
    }

    pub(super) fn advance(&mut self, header: &RecordHeader) {
        (self.id, self.check) = (header.id, header.check);
        self.log_bytes += header.total_bytes() as u64;
    }
}

impl Snapshots {
    /// For node `id`, after a start that has found the snapshot `meta`.
    pub(super) fn after_start(meta: Option<&SnapshotMeta>, id: NodeId, limits: &Limits) -> Snapshots {
        let (tried, tried_bytes) = meta.map_or((Index(0), 0), |meta| (meta.last.index, meta.log_bytes));
        let part = |every: u64| every.saturating_mul(due_at_sixteenths(id)).div_ceil(16);
        let due = Due { entries: part(limits.snapshot_every_entries), bytes: part(limits.snapshot_every_bytes) };
        Snapshots { tried, tried_bytes, due, ..Snapshots::default() }
    }

    /// Notes that the snapshot that is being taken will not be written.
    pub(super) fn forget_taking(&mut self) {
        self.is_taking = false;
    }

    /// Why the last snapshot could not be written.
    pub(super) fn write_failure_reason(&self) -> Option<&str> {
        self.write_failure.as_ref().map(|write_failure| write_failure.because.as_str())
    }

    pub(super) fn push_job(&mut self, job: SnapshotJob) {
        self.jobs.push(job);
    }

    /// Moves the jobs of this turn into `out`, which is empty, and forgets the chunks that the core did not want.
    pub(super) fn move_to(&mut self, out: &mut Vec<SnapshotJob>) {
        self.arrived.clear();
        move_all(&mut self.jobs, out);
    }
}

/// Taking.
impl Snapshots {
    /// Takes a snapshot soon, even if none is due. None is taken if the newest one already ends with the last applied
    /// entry, unless its file cannot be read (R83).
    pub(super) fn request(&mut self) {
        self.is_requested = true;
    }

    /// The newest snapshot, unless its file is known to be unreadable.
    pub(super) fn readable<'core>(&self, core: &'core Core) -> Option<&'core SnapshotMeta> {
        core.snapshot().filter(|newest| Some(newest.id()) != self.unreadable)
    }

    /// Notes that the file of a snapshot cannot be read. If it is still the newest one, the node writes the state from
    /// its memory again, because peers, clients and the node's own next start may need a snapshot.
    pub(super) fn note_unreadable(&mut self, now: Time, snapshot: SnapshotId, core: &Core) {
        let is_newest = core.snapshot().is_some_and(|newest| newest.id() == snapshot);
        if is_newest && !self.is_taking && now >= self.next_rewrite {
            self.unreadable = Some(snapshot);
            self.request();
        }
    }

    /// Notes that the newest snapshot may have a wrong state of the program. It counts as missing until the next one.
    pub(super) fn distrust_newest(&mut self, core: &Core) {
        self.unreadable = core.snapshot().map(SnapshotMeta::id);
    }

    /// Notes the size of the state after a start, or after another state has taken its place.
    pub(super) fn note_state(&mut self, machine: &StateMachine) {
        self.held_bytes = machine.bytes();
    }

    /// Whether to take a snapshot of the applied entries now: if one is due or requested, and none is being taken.
    fn must_take(&mut self, now: Time, replicated: &Replicated<'_>, core: &Core) -> bool {
        if let Some(write_failure) = self.write_failure.as_ref().filter(|_| !self.is_taking) {
            // Clients go on waiting; `Backups::settle` asks for them again in every turn.
            self.is_requested &= now >= write_failure.rests_until;
            self.is_requested |= now >= write_failure.own_retry;
        }
        let index = replicated.applied.id.index;
        let covered_to = match self.is_requested {
            false => self.tried,
            // On request, the node tries again after a failure, but takes no snapshot that it already has.
            true => self.readable(core).map_or(Index(0), |snapshot| snapshot.last.index),
        };
        if self.is_taking || index <= covered_to {
            if self.is_requested && !self.is_taking {
                // The newest snapshot has all entries. It may have come from a leader after this node had failed.
                (self.is_requested, self.write_failure) = (false, None);
            }
            return false;
        }
        let sixteenths = due_at_sixteenths(core.id());
        self.is_requested
            || self.has_grown_enough(replicated, sixteenths)
            || self.is_long_enough(replicated, sixteenths)
    }

    /// Whether the log has grown enough since the last snapshot. Compares with the size of the last snapshot and not of
    /// the next one: a state that only grows would grow as fast as the log, and no snapshot would ever be due.
    fn has_grown_enough(&self, replicated: &Replicated<'_>, sixteenths: u64) -> bool {
        let grown_bytes = self.bytes_behind(replicated.applied);
        let held_bytes = self.held_bytes + replicated.program_bytes;
        grown_bytes >= self.due.bytes && grown_bytes * 16 >= held_bytes * GROWTH_TIMES * sixteenths
    }

    /// Whether enough entries have been applied since the last snapshot. A snapshot costs more the more keys the state
    /// has, so the number of entries must be in proportion to the keys. One entry for every two keys is enough: if each
    /// key needed one, a state that only grows would never have another snapshot.
    fn is_long_enough(&self, replicated: &Replicated<'_>, sixteenths: u64) -> bool {
        let entries = replicated.applied.id.index - self.tried;
        let keys_max = entries * 16 / sixteenths * KEYS_PER_ENTRY;
        entries >= self.due.entries && keys_max >= replicated.keys as u64
    }

    /// Encoded bytes of the entries that were applied since the last snapshot.
    fn bytes_behind(&self, applied: &Applied) -> u64 {
        applied.log_bytes - self.tried_bytes
    }

    fn note_begin(&mut self, now: Time, applied: &Applied, machine: &StateMachine) {
        (self.tried, self.tried_bytes, self.held_bytes) = (applied.id.index, applied.log_bytes, machine.bytes());
        (self.is_taking, self.is_requested, self.began_at) = (true, false, now);
    }

    /// Notes that the snapshot is taken, or could not be written. Returns the pause before the next attempt to write an
    /// unreadable one again.
    fn note_end(&mut self, now: Time) -> Duration {
        self.is_taking = false;
        let pause = REWRITE_PAUSE_TIMES * now.since(self.began_at);
        self.next_rewrite = now + pause;
        pause
    }

    /// Notes why the snapshot could not be written, and when to try again.
    fn note_write_failure(&mut self, now: Time, pause: Duration, because: String, events: &mut Vec<Event>) {
        let pause = pause.max(RETRY_PAUSE_MIN);
        let before = self.write_failure.take();
        let own_pause = before.as_ref().map_or(pause, |before| (before.own_pause * 2).min(RETRY_PAUSE_MAX).max(pause));
        let (rests_until, own_retry) = (now + pause, now + own_pause);
        // The same reason is reported once, until a snapshot could be written again.
        if before.is_none_or(|before| before.because != because) {
            report_failure(events, format!("it cannot be written: {because}"));
        }
        self.write_failure = Some(WriteFailure { because, rests_until, own_pause, own_retry });
    }
}

/// What decides whether a snapshot is due.
struct Replicated<'state> {
    applied: &'state Applied,
    /// Number of keys in the map.
    keys: usize,
    /// Size of the user's program's state.
    program_bytes: u64,
}

fn report_failure(events: &mut Vec<Event>, reason: String) {
    events.push(Event::SnapshotFailed { reason });
}

/// Taking: the parts that read the replicated state.
impl Replica {
    /// When a snapshot that could not be written is tried again: early if a client waits for it.
    pub(super) fn next_snapshot_retry(&self) -> Option<Time> {
        let can_take = !self.snapshots.is_taking && self.why_no_snapshot().is_none();
        let write_failure = self.snapshots.write_failure.as_ref().filter(|_| can_take)?;
        let has_client = self.backups.lack_snapshot(Index(self.machine.applied()));
        Some(if has_client { write_failure.rests_until } else { write_failure.own_retry })
    }

    /// Whether the node cannot take a snapshot now, or could not write the last one.
    pub(super) fn cannot_take_snapshot(&self) -> bool {
        self.why_no_snapshot().is_some() || self.snapshots.write_failure.is_some()
    }

    fn why_no_snapshot(&self) -> Option<&str> {
        self.calls.why_no_snapshot(self.applier.applied.id.index)
    }

    /// Starts a snapshot of the state as it is, if one is due and none is being taken.
    pub(super) fn take_snapshot_if_due(&mut self, now: Time) {
        let applied = &self.applier.applied;
        if let Some(because) = self.calls.why_no_snapshot(applied.id.index) {
            return self.backups.refuse_waiting(because, &mut self.answers);
        }
        let (keys, program_bytes) = (self.machine.map().len(), self.calls.state_bytes);
        if self.snapshots.must_take(now, &Replicated { applied, keys, program_bytes }, &self.core) {
            self.start_snapshot(now);
        }
    }

    /// Bytes that a snapshot would need on the disk; none unless it would free at least as many bytes of log. While
    /// there is still room for it, such a snapshot makes more room, even if it is not due yet.
    pub fn early_snapshot_bytes(&self) -> Option<u64> {
        let needed_bytes = self.machine.bytes() + self.calls.state_bytes;
        let is_worth_it = self.snapshots.bytes_behind(&self.applier.applied) >= needed_bytes.max(EARLY_BYTES_MIN);
        (is_worth_it && !self.snapshots.is_taking).then_some(needed_bytes)
    }

    #[cold]
    fn start_snapshot(&mut self, now: Time) {
        let applied = &self.applier.applied;
        let (index, log_bytes) = (applied.id.index, applied.log_bytes);
        assert_eq!(log_bytes, self.core.log_bytes(index), "the core and the applier count the same bytes");
        let meta = SnapshotMeta {
            last: applied.id,
            config: applied.config.clone(),
            config_index: applied.config_index,
            size_bytes: 0,
            digest: 0,
            link: applied.check,
            log_bytes,
        };
        self.snapshots.note_begin(now, applied, &self.machine);
        let image = Box::new(Image { machine: self.machine.clone(), settings: self.applier.settings.clone() });
        if let Some((meta, image)) = self.calls.save_program(meta, image) {
            self.snapshots.push_job(SnapshotJob::Take { meta, image });
        }
    }

    /// Takes the result of `SnapshotJob::Take`. If the snapshot could not be written, the next one is due when as much
    /// has been applied again.
    pub(super) fn finish_snapshot(&mut self, now: Time, result: Result<TakenSnapshot, String>) {
        let pause = self.snapshots.note_end(now);
        match result {
            Ok(TakenSnapshot { meta, etcd_revisions }) => {
                (self.snapshots.unreadable, self.snapshots.write_failure) = (None, None);
                self.machine.drop_unnamed_etcd_revisions(etcd_revisions);
                self.core.snapshot_taken(now, meta);
            }
            Err(because) => {
                self.backups.refuse_waiting(&because, &mut self.answers);
                self.snapshots.note_write_failure(now, pause, because, &mut self.events);
            }
        }
    }
}

/// Sending.
impl Snapshots {
    /// Asks for the bytes of a chunk that the core wants to send.
    pub(super) fn fetch_chunk(&mut self, envelope: Envelope, fetch_ids: &mut FetchIds) {
        let Message::Snapshot(Snapshot { meta, offset, length, .. }) = &envelope.message else {
            unreachable!("only chunks wait for their bytes");
        };
        let (snapshot, offset, length) = (meta.id(), *offset, *length);
        let id = fetch_ids.take();
        self.forget_chunks(envelope.to);
        self.fetching.insert(id, envelope);
        self.jobs.push(SnapshotJob::Fetch { id, snapshot, offset, length });
    }

    /// Forgets the chunks that are being read for a peer, so that they are not sent.
    pub(super) fn forget_chunks(&mut self, peer: NodeId) {
        self.fetching.retain(|_, waiting| waiting.to != peer);
    }

    /// Sends a chunk with its bytes, if this node still leads in the term that wanted it (contract 4).
    pub(super) fn send_chunk(
        &mut self,
        now: Time,
        id: FetchId,
        result: Result<Bytes, String>,
        core: &mut Core,
        sends: &mut Sends,
        events: &mut Vec<Event>,
    ) {
        let Some(envelope) = self.fetching.remove(&id) else { return };
        if core.role() != Role::Leader || core.term() != envelope.term {
            return;
        }
        let peer = envelope.to;
        let Message::Snapshot(chunk) = &envelope.message else { unreachable!("only chunks wait for their bytes") };
        match result {
            Ok(bytes) if bytes.len() == chunk.length as usize => {
                sends.complete.push(PeerMessage { envelope, records: vec![bytes], bulk: true });
            }
            Ok(bytes) => {
                report_failure(events, format!("{} bytes were read of a chunk of {}", bytes.len(), chunk.length));
                core.snapshot_lost(peer);
            }
            Err(what) => {
                self.note_unreadable(now, chunk.meta.id(), core);
                report_failure(events, format!("it cannot be read: {what}"));
                core.snapshot_lost(peer);
            }
        }
    }
}

/// Receiving.
impl Snapshots {
    /// Keeps the bytes of a chunk until the core has decided whether to store them. Returns false if there are more or
    /// fewer than the message says.
    #[must_use]
    pub(super) fn keep_chunk(&mut self, chunk: &Snapshot, mut records: Vec<Bytes>) -> bool {
        let bytes = match records.pop() {
            Some(bytes) if records.is_empty() && bytes.len() == chunk.length as usize => bytes,
            _ => return false,
        };
        self.arrived.push(Arrived { snapshot: chunk.meta.id(), offset: chunk.offset, bytes });
        true
    }

    /// Asks for a chunk to be stored, as the core has decided.
    pub(super) fn store_chunk(&mut self, chunk: ChunkToStore) {
        let ChunkToStore { meta, offset, length } = chunk;
        let is_wanted = |arrived: &&Arrived| {
            (arrived.snapshot, arrived.offset, arrived.bytes.len()) == (meta.id(), offset, length as usize)
        };
        let arrived = self.arrived.iter().find(is_wanted);
        let bytes = arrived.expect("the core stores a chunk only in the turn in which it arrives").bytes.clone();
        self.jobs.push(SnapshotJob::Store { meta, offset, bytes });
    }
}

/// Installing.
impl Replica {
    /// Takes the result of `SnapshotJob::Store`.
    pub(super) fn take_stored(&mut self, snapshot: SnapshotId, result: Result<u64, String>) {
        if let Err(what) = &result {
            report_failure(&mut self.events, format!("a chunk cannot be stored: {what}"));
        }
        self.core.chunk_stored(snapshot, result.ok());
    }

    /// Takes the result of `SnapshotJob::Install`.
    pub(super) fn take_installed(&mut self, now: Time, result: Result<Box<Image>, String>) {
        match result {
            Ok(image) => match self.core.snapshot_installed(now) {
                Installation::Replaced => self.replace_state(now, *image),
                Installation::NotNeeded => self.large_entries.free_later(image),
            },
            Err(what) => {
                report_failure(&mut self.events, format!("it cannot be installed: {what}"));
                self.core.install_failed();
            }
        }
    }

    /// Replaces the state by `image`, the content of the installed snapshot, after which the log now begins (R86).
    fn replace_state(&mut self, now: Time, image: Image) {
        let meta = self.core.snapshot().expect("the core has just installed it").clone();
        assert_eq!(
            image.machine.applied(),
            meta.last.index.0,
            "the state in a snapshot is of the index that its metadata names"
        );
        self.tail = RecentEntries::new(meta.last.index.next(), meta.link);
        self.applier.restart(&meta, &image.settings);
        self.large_entries.give_up();
        self.restart_settings(now, image.settings);
        self.large_entries.free_later(Box::new(core::mem::replace(&mut self.machine, image.machine)));
        self.machine.set_value_bytes_max(self.settings.max_value_size);
        (self.snapshots.tried, self.snapshots.tried_bytes) = (meta.last.index, meta.log_bytes);
        self.snapshots.note_state(&self.machine);
        self.snapshots.unreadable = None;
        // Writes of this node from when it led. The snapshot may have them.
        for write in self.writes.take_uncertain(|_| false) {
            self.answer(write.client, write.request, Answer::Refused(Refused::Unknown));
        }
        self.load_program();
    }
}
