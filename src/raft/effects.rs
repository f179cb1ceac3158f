//! What the caller of the core has to do, as plain comparable values.
//!
//! Everything in `Effects::send` may be sent at once: replies that vouch for durable state stay inside the core until
//! the write they depend on is durable, so the caller cannot send them early.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::config::Config;
use super::event::Event;
use super::message::Envelope;
use super::snapshot::{ChunkToStore, SnapshotMeta};
use super::types::{Index, NodeId, Term, WriteSeq};
use super::witness_state::WitnessRequest;

/// Everything that the caller has to do since it took effects the last time. Use the same value again to keep its
/// buffers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Effects {
    /// At most one write at a time (R54).
    pub write: Option<Write>,
    /// Entries that the core itself has appended, in index order. The replica encodes them.
    pub created: Vec<Created>,
    /// Messages that may leave now.
    pub send: Vec<Envelope>,
    /// Everything up to here is committed and locally durable, and may be applied (R48). None if nothing was added.
    pub apply_to: Option<Index>,
    /// A chunk of a leader's snapshot that the caller stores. The caller then calls `Core::chunk_stored`.
    pub store: Option<Box<ChunkToStore>>,
    /// A snapshot whose bytes are all stored. The caller makes it durable and decodes it, and then calls
    /// `Core::snapshot_installed` or `Core::install_failed`.
    pub install: Option<Box<SnapshotMeta>>,
    /// A request to the witness. The caller answers it exactly once, with `Core::witness_answered`.
    pub witness: Option<WitnessRequest>,
    /// Reads that are confirmed or have failed.
    pub reads: Vec<ReadOutcome>,
    /// What has happened, for logs. The caller need not act on events.
    pub events: Vec<Event>,
    /// The reason why the core has stopped for good and takes no more input (R6, R60). Set only once.
    pub fatal: Option<Fault>,
}

/// One numbered write. Its parts must become durable in this order: hard state, reset or truncation, entries (R57).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Write {
    /// The number that the caller passes to `Core::persisted` when the write is durable.
    pub seq: WriteSeq,
    /// Present when term or vote changed.
    pub hard_state: Option<HardState>,
    /// The whole log is discarded and starts again after this snapshot, whose file is durable already (R86).
    pub reset_to: Option<Box<SnapshotMeta>>,
    /// Entries from here on are replaced; never together with a reset.
    pub truncate_from: Option<Index>,
    /// First and last index to append; the replica has their bytes.
    pub append: Option<(Index, Index)>,
    /// Commit index, as far as entries are durable here. It is written with other data, without a sync of its own
    /// (R51).
    pub commit_hint: Index,
    /// Entries up to here may be dropped, since a durable snapshot covers them (R84). This never needs a sync of its
    /// own.
    pub compact_to: Option<Index>,
}

/// What must survive a crash besides the log (R1).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct HardState {
    /// The newest term that the node has seen.
    pub term: Term,
    /// The candidate for which it has voted in that term.
    pub vote: Option<NodeId>,
}

/// An entry the core appended by itself, as leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Created {
    /// The first entry of a leader's term (R25).
    Noop {
        /// Its place in the log.
        index: Index,
        /// The leader's term.
        term: Term,
    },
    /// A new configuration.
    Config {
        /// Its place in the log.
        index: Index,
        /// The leader's term.
        term: Term,
        /// What the entry holds.
        config: Arc<Config>,
        /// Length that the core counts for the entry; the encoded record is exactly as long.
        length_bytes: u32,
    },
}

/// The caller's label for a read, which comes back with the outcome. Several reads may have the same one, since the
/// core numbers its rounds of heartbeats itself (R94).
pub type ReadTicket = u64;

/// The result of `Core::read`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ReadOutcome {
    /// Answer once everything up to `index` is applied (R93 step 4).
    Ready {
        /// The caller's label for the read.
        ticket: ReadTicket,
        /// The read index.
        index: Index,
    },
    /// No quorum has confirmed the read.
    Failed {
        /// The caller's label for the read.
        ticket: ReadTicket,
        /// Why it has failed.
        reason: ReadFailure,
    },
}

/// Why a read was not confirmed. The caller may repeat it in each case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ReadFailure {
    /// The leader has not answered this follower in time.
    NoLeader,
    /// The node that was to confirm the read no longer leads.
    LostLeadership,
    /// The term or the leader changed while this follower waited.
    TermChanged,
    /// `Options::max_pending_reads` reads wait already.
    TooManyReads,
}

/// Why the core refused a request. A refused request has no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Refusal {
    /// The caller can ask `leader`, the leader as far as this node knows (R112).
    NotLeader {
        /// None if this node knows no leader.
        leader: Option<NodeId>,
    },
    /// A transfer of leadership is under way (R103).
    Transferring {
        /// The target of the transfer.
        to: NodeId,
    },
    /// The entries that are appended but not committed take too many bytes (R30).
    TooManyUncommitted {
        /// Their size, without the refused entries.
        bytes: u64,
        /// `Options::max_uncommitted_bytes`.
        limit_bytes: u64,
    },
    /// The target of a transfer is no voter, is this node itself, or is not known.
    NotATarget {
        /// The refused target.
        node: NodeId,
    },
    /// The target of a transfer has not answered for an election timeout. None: the caller named no target, and no
    /// other voter answers and keeps up (R125).
    NotHeard {
        /// The silent target.
        node: Option<NodeId>,
    },
    /// The core has stopped for good (R6).
    Stopped,
}

/// A broken invariant or a failed disk: the node stops (R6, R60).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fault {
    /// A write or a sync failed.
    Disk {
        /// The error, in words.
        what: String,
    },
    /// The state of the core contradicts itself. `what` describes the contradiction.
    Invariant {
        /// The contradiction, in words.
        what: String,
    },
}
