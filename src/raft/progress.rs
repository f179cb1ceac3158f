//! What a leader knows of one peer: up to where its log is equal, which appends are in flight, and whether to probe or
//! to stream (R37).

use core::hash::{Hash, Hasher};
use core::time::Duration;
use std::collections::VecDeque;

use super::catch_up::CatchUp;
use super::slow_disks::WriteTimer;
use super::snapshot::SnapshotMeta;
use super::types::{Index, NodeId, Time};

/// How a leader sends to a peer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum PeerState {
    /// One append at a time, until it is known where the logs agree.
    #[default]
    Probe,
    /// Many appends are in flight, and `next_index` advances before they are acknowledged.
    Replicate,
    /// The next entry that the peer needs is compacted away. The leader sends a snapshot, and no appends (R85).
    Snapshot,
}

impl PeerState {
    /// A word for scripts and events.
    pub fn word(self) -> &'static str {
        match self {
            PeerState::Probe => "probe",
            PeerState::Replicate => "replicate",
            PeerState::Snapshot => "snapshot",
        }
    }
}

/// Limits of the appends in flight to one peer (R38).
#[derive(Clone, Copy, Debug)]
pub(super) struct Window {
    pub messages: usize,
    pub bytes: u64,
}

/// Number of windows that may wait for a peer's disk. With only one, a sync of 300 ms would limit a peer to 2 MB/s.
const UNSTORED_WINDOWS_MAX: u64 = 8;

/// Notice to a peer that it is no longer a member; the leader repeats it for a while (R77).
#[derive(Clone, Copy, Debug)]
pub(super) struct RemovalNotice {
    /// Index of the configuration that removes the peer.
    pub removed_at: Index,
    /// When the leader gives up; none until the removal is committed.
    pub end: Option<Time>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Progress {
    pub id: NodeId,
    /// The progress epoch. A new one begins whenever the leader has to find out again what this peer holds. Replies to
    /// an earlier one do not count (R36, R78).
    pub epoch: u32,
    pub state: PeerState,
    /// Everything up to here is durable at the peer and equal to the leader's log (I9).
    pub match_index: Index,
    /// What the peer had acknowledged before this progress epoch. An answer in this epoch that shows less proves that
    /// it has lost entries (R120).
    pub acknowledged_before: Index,
    /// The next entry to send; always greater than `match_index`.
    pub next_index: Index,
    /// When the peer last answered in this term.
    pub contact: Option<Time>,
    /// Time since which the leader can expect an answer of this peer. It counts as contact until the peer has answered
    /// later (R22).
    pub counted_since: Time,
    /// When the leader last learned that the peer's process had ended.
    pub ended: Option<Time>,
    /// How long the peer's disk needs (R59).
    pub writes: WriteTimer,
    /// For a learner: whether it keeps up (R75).
    pub catch_up: Option<CatchUp>,
    /// For a peer that was removed.
    pub removal_notice: Option<RemovalNotice>,
    /// In Probe: an append is in flight, so no other one is sent.
    pub paused: bool,
    /// The newest commit index that an append has brought to the peer.
    pub commit_sent: Index,
    /// An empty append is due: a heartbeat reply showed that something may be lost (R39).
    pub empty_append_due: bool,
    /// The newest read round that the peer has confirmed (R94).
    pub read_seq: u64,
    /// The newest `EntriesLost` of the peer: its incarnation, and the end of the leader's log in the answer (R66).
    pub recovery: Option<(u64, Index)>,
    /// The peer seems to have lost entries, and the leader checks its log again. Until then, the peer does not count
    /// for commits (R45).
    pub is_doubted: bool,
    /// Set for a peer that has lost entries: the end of the leader's log when that was noticed. None once the peer
    /// holds everything up to there (R120).
    pub refill_to: Option<Index>,
    /// In Replicate: last index and bytes of each append in flight.
    in_flight: VecDeque<(Index, u64)>,
    in_flight_bytes: u64,
    /// The appends up to here have left the link, and wait only for the peer's disk.
    arrived: Index,
    /// In Snapshot: the progress of the transfer.
    pub sending: Option<OutgoingSnapshot>,
}

/// A snapshot on its way to one peer (R88).
#[derive(Clone, Debug, Default)]
pub(super) struct OutgoingSnapshot {
    pub meta: SnapshotMeta,
    /// Offset of the oldest chunk in flight, or of the next one; the file's size when the peer holds all of it.
    pub offset: u64,
    /// Offset of the next chunk to send.
    pub next_offset: u64,
    /// Since when the leader waits for the next answer; none if it waits for none.
    pub waits_since: Option<Time>,
    /// Number of chunks that were answered in time since the last loss.
    pub timely_answers: u32,
    /// Number of times that one of several chunks in flight was lost.
    losses: u32,
}

impl OutgoingSnapshot {
    /// Number of chunks that may be in flight. It begins at one, because the first answer says how much the peer has
    /// already, and grows with each timely answer.
    ///
    /// A peer may drop the chunks that arrive while it stores one. So after each loss, the window stays at
    /// one for eight times as long.
    pub(super) fn window(&self) -> u32 {
        self.timely_answers.saturating_sub(8_u32.saturating_pow(self.losses) - 1).saturating_add(1)
    }

    /// Gives up the chunks in flight, and continues at `offset`.
    pub(super) fn go_back(&mut self, offset: u64, chunk_bytes: u64) {
        self.losses += u32::from(self.next_offset - self.offset > chunk_bytes);
        (self.offset, self.next_offset, self.waits_since, self.timely_answers) = (offset, offset, None, 0);
    }
}

impl Progress {
    pub(super) fn new(id: NodeId, epoch: u32, last: Index, now: Time) -> Progress {
        Progress { id, epoch, next_index: last.next(), counted_since: now, ..Progress::default() }
    }

    /// The peer may hold less than it has acknowledged. So no earlier acknowledgement counts, nor any reply that is
    /// still in flight (R66).
    pub(super) fn reset(&mut self, now: Time, epoch: u32, last: Index) {
        let catch_up = self.catch_up.as_ref().map(|_| CatchUp::begin(now, last));
        *self = Progress {
            contact: self.contact,
            counted_since: self.counted_since,
            catch_up,
            removal_notice: self.removal_notice,
            read_seq: self.read_seq,
            ..Progress::new(self.id, epoch, last, now)
        };
    }

    /// Up to where this peer's log counts for commits.
    pub(super) fn counted(&self) -> Index {
        if self.is_doubted { Index(0) } else { self.match_index }
    }

    /// Checks again whether the peer holds what it has acknowledged. Replies that are still in flight do not count
    /// (R45).
    pub(super) fn recheck(&mut self, epoch: u32) {
        self.epoch = epoch;
        self.is_doubted = true;
        self.acknowledged_before = self.match_index;
        match &mut self.sending {
            Some(sending) => (sending.next_offset, sending.waits_since) = (sending.offset, None),
            None => self.probe_from(self.match_index.next()),
        }
    }

    pub(super) fn is_full(&self, window: Window) -> bool {
        let on_link = || self.in_flight.iter().filter(|(last, _)| *last > self.arrived).map(|(_, bytes)| bytes);
        // Each append may become a write of its own, and a peer with too many open writes takes no messages.
        let may_exceed = || {
            self.in_flight.len() < window.messages.div_ceil(2)
                && self.in_flight_bytes < window.bytes.saturating_mul(UNSTORED_WINDOWS_MAX)
                && on_link().sum::<u64>() < window.bytes
        };
        self.in_flight.len() >= window.messages || self.in_flight_bytes >= window.bytes && !may_exceed()
    }

    /// A heartbeat reply has named the end of the peer's log. That matters only while its acknowledgements are late.
    pub(super) fn note_arrived(&mut self, last: Index, window: Window) {
        if self.in_flight_bytes >= window.bytes {
            self.arrived = last.min(self.next_index.prev());
        }
    }

    /// Whether the peer has answered in this term, less than `timeout` ago.
    pub(super) fn is_heard(&self, now: Time, timeout: Duration) -> bool {
        self.contact.is_some_and(|contact| now.since(contact) < timeout)
    }

    /// Whether no append is in flight.
    pub(super) fn has_empty_window(&self) -> bool {
        self.in_flight.is_empty()
    }

    /// An append up to `last` has been built.
    pub(super) fn sent(&mut self, last: Index, bytes: u64) {
        match self.state {
            PeerState::Probe => self.paused = true,
            PeerState::Replicate => {
                self.next_index = last.next();
                self.in_flight.push_back((last, bytes));
                self.in_flight_bytes += bytes;
            }
            PeerState::Snapshot => unreachable!("no appends are built while a snapshot is on its way"),
        }
    }

    /// The peer holds everything up to `index`. Returns true if more of its log counts for commits than before. The
    /// match index never falls, since acknowledgements come late and in any order (R36).
    pub(super) fn acked(&mut self, index: Index) -> bool {
        while let Some((last, bytes)) = self.in_flight.front().copied()
            && last <= index
        {
            self.in_flight.pop_front();
            self.in_flight_bytes -= bytes;
        }
        self.next_index = self.next_index.max(index.next());
        self.paused = false;
        let counted = self.counted();
        self.is_doubted &= index < self.match_index;
        self.match_index = self.match_index.max(index);
        self.refill_to = self.refill_to.filter(|end| self.match_index < *end);
        self.counted() > counted
    }

    /// Whether the peer's process has ended, and no other one has answered since.
    pub(super) fn has_ended(&self) -> bool {
        self.ended.is_some_and(|ended| self.contact.is_none_or(|contact| contact <= ended))
    }

    /// For a model checker (`Core::hash_behaviour`): hashes everything but instants.
    pub(super) fn hash_behaviour<H: Hasher>(&self, hasher: &mut H) {
        let Progress {
            id,
            epoch,
            state,
            match_index,
            acknowledged_before,
            next_index,
            contact: _,
            counted_since: _,
            ended: _,
            writes: _,
            catch_up,
            removal_notice,
            paused,
            commit_sent,
            empty_append_due,
            read_seq,
            in_flight,
            in_flight_bytes,
            arrived,
            sending,
            recovery,
            is_doubted,
            refill_to,
        } = self;
        (recovery, is_doubted, refill_to, acknowledged_before).hash(hasher);
        (id, epoch, state, match_index, next_index, paused, self.has_ended()).hash(hasher);
        (commit_sent, empty_append_due, read_seq, in_flight, in_flight_bytes, arrived).hash(hasher);
        removal_notice.map(|RemovalNotice { removed_at, end }| (removed_at, end.is_some())).hash(hasher);
        let sending = sending.as_ref().map(
            |OutgoingSnapshot { meta, offset, next_offset, waits_since, timely_answers, losses }| {
                (meta, offset, next_offset, waits_since.is_some(), timely_answers, losses)
            },
        );
        (sending, catch_up.is_some()).hash(hasher);
        if let Some(catch_up) = catch_up {
            catch_up.hash_behaviour(hasher);
        }
    }

    /// Checks facts that hold between any two inputs; `last` is the end of the leader's log (I9, R38).
    pub(super) fn check(&self, last: Index, messages_max: usize) {
        assert!(self.match_index < self.next_index, "acknowledged entries are not sent again (I9)");
        assert!(self.next_index <= last.next(), "nothing after the end of the log is sent");
        assert!(self.in_flight.len() <= messages_max, "a window keeps its limit (R38)");
        assert!(self.state == PeerState::Replicate || self.in_flight.is_empty(), "a probed peer has no window");
        let sends = self.sending.is_some();
        assert_eq!(sends, self.state == PeerState::Snapshot, "a transfer lives as long as its peer's state (R37)");
    }

    pub(super) fn probe_from(&mut self, next: Index) {
        self.enter(PeerState::Probe);
        self.next_index = next.max(self.match_index.next());
    }

    /// Starts to send a snapshot to the peer, from its first byte.
    pub(super) fn start_sending(&mut self, meta: SnapshotMeta) {
        self.enter(PeerState::Snapshot);
        self.sending = Some(OutgoingSnapshot { meta, ..OutgoingSnapshot::default() });
    }

    pub(super) fn enter(&mut self, state: PeerState) {
        self.state = state;
        self.sending = None;
        self.paused = false;
        self.empty_append_due = false;
        self.in_flight.clear();
        self.in_flight_bytes = 0;
        self.arrived = Index(0);
    }
}
