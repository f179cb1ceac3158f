//! The durable state with which a node starts. `storage` reads it from the disk, and a replica starts from it.

use bytes::Bytes;
use raftctl_raft::{ClusterId, EntriesMeta, HardState, Index, LogId, NodeId, SnapshotMeta, StorageId};

use super::Settings;
use super::snapshot::Image;

/// Owner of a data directory, fixed when the directory was made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DirectoryMeta {
    pub cluster_id: ClusterId,
    pub node: NodeId,
    pub storage: StorageId,
}

/// A snapshot that was checked and read.
#[derive(Clone, Debug)]
pub struct Loaded {
    pub meta: SnapshotMeta,
    pub settings: Settings,
    pub image: Image,
}

/// Everything that was durable when a data directory was opened.
#[derive(Clone, Debug)]
pub struct Recovered {
    pub meta: DirectoryMeta,
    pub hard_state: HardState,
    /// The state to begin with; none if the log begins with entry 1.
    pub snapshot: Option<Loaded>,
    /// All entries of the log. It begins after the snapshot's last entry, or earlier.
    pub entries: EntriesMeta,
    /// The entry before the first of `entries`.
    pub before_first: LogId,
    /// The newest known commit index; at most the last index (R4). Later entries may or may not be committed.
    pub commit_hint: Index,
    /// The last entry whose effect clients may have seen at this node. After a crash, that may be a later one than
    /// `commit_hint`.
    pub shown_to: Index,
    /// `check` of the last entry. The `link` of the next record must be equal to it.
    pub last_check: u32,
    /// The newest records in index order, whole ones in each slice. They include at least all after `commit_hint`;
    /// older ones are optional and save reads of log files.
    pub tail: Vec<Bytes>,
    /// Index of the first record in `tail`; the one after the last entry when `tail` is empty.
    pub tail_first: Index,
    /// Settings of the newest configuration entry, or of the snapshot if the log has none.
    pub settings: Settings,
    /// Settings of earlier configurations that may come into force again: the newest one that is certainly committed,
    /// and all after it.
    pub older_settings: Vec<(Index, Settings)>,
    /// This node may hold less than it has acknowledged, now or since an earlier start (R64).
    pub is_recovering: bool,
}
