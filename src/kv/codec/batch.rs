//! One numbered write from the replica to the journal: hard state, truncation and record bytes together.

use bytes::Bytes;
use raftctl_raft::{HardState, Index, SnapshotMeta, WriteSeq};

/// Everything that one turn of the event loop must make durable, in the order in which it must be written (R57).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WriteBatch {
    pub seq: WriteSeq,
    /// Present when term or vote changed; synced before the first byte of what follows.
    pub hard_state: Option<HardState>,
    /// Discards the whole log, which begins again after this snapshot. The file of the snapshot is durable already
    /// (R86). A batch with this field has no truncation, and its `records` follow the snapshot.
    pub reset_to: Option<Box<SnapshotMeta>>,
    /// Entries from here on are replaced by `records`.
    pub truncate_from: Option<Index>,
    /// Complete, consecutive records in index order; a slice may hold many.
    pub records: Vec<Bytes>,
    /// First and last index in `records`; none if there are no records.
    pub range: Option<(Index, Index)>,
    /// Index up to which entries are known to be committed. It is written with other data, and never needs a sync of
    /// its own (R51).
    pub commit_hint: Index,
    /// Entries up to here may be dropped, because a durable snapshot covers them (R84). This never needs a sync of its
    /// own.
    pub compact_to: Option<Index>,
}
