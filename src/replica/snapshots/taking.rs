//! Decides when this node takes a snapshot, and when it tries again after a failure.

use core::time::Duration;

use raftctl_kv::api::Explanation;
use raftctl_kv::state_machine::StateMachine;
use raftctl_raft::event::Event;
use raftctl_raft::{Core, Index, NodeId, SnapshotId, SnapshotMeta, Time};

use super::{SnapshotJob, Snapshots, TakenSnapshot, report_failure};
use crate::out::Out;
use crate::setup::Limits;
use crate::state::{Image, LastApplied, State};

/// Growth of the log after which the next snapshot is due, as a multiple of the size of the last one. So taking
/// snapshots is a small part of the work for a state of any size.
const GROWTH_TIMES: u64 = 3;

/// Keys per new entry: the next snapshot is due only after at least one entry for this many keys of the state.
const KEYS_PER_ENTRY: u64 = 2;

/// Fewest bytes of log after the last snapshot for which another one is taken early, to make room on the disk.
const EARLY_BYTES_MIN: u64 = 64 << 20;

/// Part of the state, and fewest bytes, whose deletion makes a snapshot due. A start, or a follower that is behind, would
/// otherwise need memory for the deleted data.
const SHRUNK: (u64, u64) = (2, 32 << 20);

/// The same while a peer is short of memory.
const SHRUNK_FOR_PEER: (u64, u64) = (8, 4 << 20);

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

/// The state of a replica's own snapshots.
#[derive(Debug, Default)]
pub(super) struct Taking {
    /// Last index of the newest snapshot, or of the newest attempt to take one.
    tried: Index,
    /// Encoded bytes of all entries up to that index.
    tried_bytes: u64,
    /// Bytes of the state at that index, without that of the user's program.
    held_bytes: u64,
    /// Largest size of the state from that index on.
    peak_bytes: u64,
    pub(super) is_taking: bool,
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

impl Taking {
    /// For node `id`, after a start that has found the snapshot `meta`.
    pub(super) fn after_start(meta: Option<&SnapshotMeta>, id: NodeId, limits: &Limits) -> Taking {
        let (tried, tried_bytes) = meta.map_or((Index(0), 0), |meta| (meta.last.index, meta.log_bytes));
        let part = |every: u64| every.saturating_mul(due_at_sixteenths(id)).div_ceil(16);
        let due = Due { entries: part(limits.snapshot_every_entries), bytes: part(limits.snapshot_every_bytes) };
        Taking { tried, tried_bytes, due, ..Taking::default() }
    }

    fn readable<'core>(&self, core: &'core Core) -> Option<&'core SnapshotMeta> {
        core.snapshot().filter(|newest| Some(newest.id()) != self.unreadable)
    }

    /// Whether to take a snapshot of the applied entries now: if one is due or requested, and none is being taken.
    fn must_take(&mut self, now: Time, replicated: &Replicated<'_>, core: &Core) -> bool {
        self.peak_bytes = self.peak_bytes.max(replicated.bytes);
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
            || self.has_shrunk_enough(replicated)
    }

    fn has_shrunk_enough(&self, replicated: &Replicated<'_>) -> bool {
        let (part, bytes_min) = if replicated.is_peer_short { SHRUNK_FOR_PEER } else { SHRUNK };
        self.peak_bytes - replicated.bytes >= bytes_min.max(self.peak_bytes / part)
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
    fn bytes_behind(&self, applied: &LastApplied) -> u64 {
        applied.log_bytes - self.tried_bytes
    }

    fn note_begin(&mut self, now: Time, applied: &LastApplied, machine: &StateMachine) {
        (self.tried, self.tried_bytes, self.held_bytes) = (applied.id.index, applied.log_bytes, machine.bytes());
        self.peak_bytes = self.held_bytes;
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
    applied: &'state LastApplied,
    /// Number of keys in the map.
    keys: usize,
    /// As `StateMachine::bytes`.
    bytes: u64,
    is_peer_short: bool,
    /// Size of the user's program's state.
    program_bytes: u64,
}

impl Snapshots {
    /// Notes that the snapshot that is being taken will not be written.
    pub(crate) fn forget_taking(&mut self) {
        self.taking.is_taking = false;
    }

    pub(crate) fn is_taking(&self) -> bool {
        self.taking.is_taking
    }

    /// Why the last snapshot could not be written.
    pub(crate) fn write_failure_reason(&self) -> Option<&str> {
        self.taking.write_failure.as_ref().map(|write_failure| write_failure.because.as_str())
    }

    /// Takes a snapshot soon, even if none is due. None is taken if the newest one already ends with the last applied
    /// entry, unless its file cannot be read (R83).
    pub(crate) fn request(&mut self) {
        self.taking.is_requested = true;
    }

    /// The newest snapshot, unless its file is known to be unreadable.
    pub(crate) fn readable<'core>(&self, core: &'core Core) -> Option<&'core SnapshotMeta> {
        self.taking.readable(core)
    }

    /// Notes that the file of a snapshot cannot be read. If it is still the newest one, the node writes the state from
    /// its memory again, because peers, clients and the node's own next start may need a snapshot.
    pub(super) fn note_unreadable(&mut self, now: Time, snapshot: SnapshotId, core: &Core) {
        let is_newest = core.snapshot().is_some_and(|newest| newest.id() == snapshot);
        if is_newest && !self.taking.is_taking && now >= self.taking.next_rewrite {
            self.taking.unreadable = Some(snapshot);
            self.request();
        }
    }

    /// Notes that the newest snapshot may have a wrong state of the program. It counts as missing until the next one.
    pub(crate) fn distrust_newest(&mut self, core: &Core) {
        self.taking.unreadable = core.snapshot().map(SnapshotMeta::id);
    }

    /// Tries a snapshot that could not be written again at once, because its cause may be repaired.
    pub(crate) fn end_rest(&mut self) {
        self.taking.is_requested |= self.taking.write_failure.take().is_some();
    }

    /// Takes a snapshot in place of the newest one, which counts as missing until then.
    pub(crate) fn rewrite_newest(&mut self, core: &Core) {
        self.distrust_newest(core);
        self.request();
    }

    /// Notes the size of the state after a start, or after another state has taken its place.
    pub(crate) fn note_state(&mut self, machine: &StateMachine) {
        self.taking.held_bytes = machine.bytes();
        self.taking.peak_bytes = self.taking.held_bytes;
    }

    /// Notes that an installed snapshot has replaced the state.
    pub(crate) fn note_installed(&mut self, meta: &SnapshotMeta, machine: &StateMachine) {
        (self.taking.tried, self.taking.tried_bytes, self.taking.unreadable) = (meta.last.index, meta.log_bytes, None);
        self.note_state(machine);
    }

    /// When a snapshot that could not be written is tried again: early if a client waits for it.
    pub(crate) fn next_retry(&self, applied: Index) -> Option<Time> {
        let write_failure = self.taking.write_failure.as_ref().filter(|_| !self.taking.is_taking)?;
        Some(if self.backups.lack_snapshot(applied) { write_failure.rests_until } else { write_failure.own_retry })
    }

    /// See `Replica::early_snapshot_bytes`. `program_bytes` is the size of the state of the user's program.
    pub(crate) fn early_bytes(&self, state: &State, program_bytes: u64) -> Option<u64> {
        let needed_bytes = state.machine().bytes() + program_bytes;
        let is_worth_it = self.taking.bytes_behind(state.last()) >= needed_bytes.max(EARLY_BYTES_MIN);
        (is_worth_it && !self.taking.is_taking).then_some(needed_bytes)
    }

    /// Whether to take a snapshot of the state as it is: one is due or requested, and none is being taken.
    pub(crate) fn must_take(
        &mut self,
        now: Time,
        state: &State,
        program_bytes: u64,
        is_peer_short: bool,
        core: &Core,
    ) -> bool {
        let (keys, bytes) = (state.machine().map().len(), state.machine().bytes());
        let replicated = Replicated { applied: state.last(), keys, bytes, is_peer_short, program_bytes };
        self.taking.must_take(now, &replicated, core)
    }

    /// Begins a snapshot of the state as it is. The caller adds the state of the user's program, and calls `write`.
    #[cold]
    pub(crate) fn begin(&mut self, now: Time, state: &State, core: &Core) -> (SnapshotMeta, Box<Image>) {
        let applied = state.last();
        let (index, log_bytes) = (applied.id.index, applied.log_bytes);
        assert_eq!(log_bytes, core.log_bytes(index), "the core and the applier count the same bytes");
        self.unverified.is_taking = false;
        self.taking.note_begin(now, applied, state.machine());
        (applied.snapshot_meta(), Box::new(state.image()))
    }

    /// Asks for the file of the snapshot that was begun.
    pub(crate) fn write(&mut self, meta: SnapshotMeta, image: Box<Image>) {
        if self.unverified.is_taking {
            self.unverified.complete = Some((meta, image));
        } else {
            self.jobs.push(SnapshotJob::Take { meta, image });
        }
    }

    /// Notes that the snapshot that was begun is durable.
    pub(crate) fn finish(&mut self, now: Time, taken: TakenSnapshot, core: &mut Core, state: &mut State) {
        self.taking.note_end(now);
        (self.taking.unreadable, self.taking.write_failure) = (None, None);
        state.drop_unnamed_etcd_revisions(taken.etcd_revisions);
        core.snapshot_taken(now, taken.meta);
    }

    /// Notes that the snapshot that was begun could not be written. The next one is due when as much has been applied
    /// again.
    pub(crate) fn fail(&mut self, now: Time, because: Explanation, out: &mut Out) {
        let pause = self.taking.note_end(now);
        self.refuse_backups(because.clone(), &mut out.answers);
        self.taking.note_write_failure(now, pause, because.text, &mut out.events);
    }
}
