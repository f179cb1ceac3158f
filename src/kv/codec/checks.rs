//! What a node reports and records about the checks of its state, and the files that a repair needs.

use raftctl_raft::{Index, LogId, SnapshotMeta};
use serde::{Deserialize, Serialize};

use super::messages::message;
use super::snapshot::Image;
use super::{Loaded, Settings};

/// Maximum number of recent attempts to repair the state, and likewise the files. A machine that needs more is broken.
pub const REPAIRS_MAX: usize = 3;

/// Whether a repair still counts and is still reported, which lasts a day. The clock may have been set back since.
pub fn is_recent_repair(at_ms: u64, now_ms: u64) -> bool {
    const DAY_MS: u64 = 86_400_000;
    at_ms.abs_diff(now_ms) < DAY_MS
}

/// What a node tells its peers about its state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CheckReport {
    /// The version of raftctl. Only reports of the same version are compared.
    pub version: String,
    /// The oldest first.
    pub checkpoints: Vec<Checkpoint>,
    /// The index at which the state last matched its digests.
    pub verified_to: Index,
    /// Whether the state has failed a check, and its repair has not ended.
    pub is_wrong: bool,
    /// Whether the state came from another member, and no majority has confirmed it since.
    pub is_copy: bool,
}

/// The digest of a state after one entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Checkpoint {
    pub index: Index,
    /// The checksum of that entry, which depends on the whole log before it.
    pub check: u32,
    pub digest: u64,
}

impl Checkpoint {
    pub fn new(index: Index, check: u32, digest: u64) -> Checkpoint {
        Checkpoint { index, check, digest }
    }
}

message! {
    CheckReport = CheckReportMessage {
        version: string = 1,
        checkpoints: message repeated<CheckpointMessage> = 2,
        verified_to: uint64 = 3,
        is_wrong: bool = 4,
        is_copy: bool = 5,
    }
}

message! {
    Checkpoint = CheckpointMessage {
        index: uint64 = 1,
        check: uint32 = 2,
        digest: uint64 = 3,
    }
}

/// The results of checks that must survive a restart.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CheckRecord {
    /// An index at which a majority of the voters had the state of this node.
    pub agreed_to: Index,
    /// Whether a majority has had another state since, and this node has no snapshot of a repaired state yet.
    pub outvoted: bool,
    /// Whether the log of the outvoted node has given its own state again, so that the majority may be wrong.
    pub reproduced: bool,
    /// As `CheckReport::is_copy`.
    pub copied: bool,
    /// The newest ranges in which this node may have written wrong snapshots. An archive may have copies of them.
    pub distrusted: Vec<DistrustedRange>,
    /// The newest attempts to repair the state, the oldest first.
    pub repairs: Vec<RecordedRepair>,
}

/// Snapshots that end after the entry `after`, up to the entry `upto`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DistrustedRange {
    pub after: Index,
    /// The highest possible index until the state is repaired.
    pub upto: Index,
    /// The digest of the snapshot of the repaired state, if it ends in this range, as it does in an idle cluster.
    pub repaired: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordedRepair {
    /// When it began, in milliseconds since 1970.
    pub wall_ms: u64,
    pub cause: String,
    pub succeeded: bool,
}

impl CheckRecord {
    /// Whether a snapshot in this node's directory that ends at `index` must serve no repair and no restore.
    pub fn distrusts(&self, index: Index) -> bool {
        self.outvoted && index > self.agreed_to
    }
}

impl DistrustedRange {
    pub fn new(after: Index, upto: Index) -> DistrustedRange {
        DistrustedRange { after, upto, repaired: None }
    }

    /// Whether this node's snapshot with this last entry and digest may be wrong.
    pub fn covers(&self, last: Index, digest: u64) -> bool {
        self.after < last && last <= self.upto && self.repaired != Some(digest)
    }
}

impl RecordedRepair {
    pub fn begun(wall_ms: u64, cause: String) -> RecordedRepair {
        RecordedRepair { wall_ms, cause, succeeded: false }
    }
}

/// The snapshots of a node as a repair needs them. Every call blocks, and fails if the disk does.
pub trait RepairFiles {
    type Error: core::error::Error;

    /// Replaces the record durably.
    fn record(&mut self, record: &CheckRecord) -> Result<(), Self::Error>;

    /// The last entries of all snapshots, rising.
    fn list(&mut self) -> Result<Vec<LogId>, Self::Error>;

    /// Verifies and reads a snapshot.
    fn load(&mut self, last: LogId) -> Result<Loaded, Self::Error>;

    /// As `load`, but checks the state without building it.
    fn verify(&mut self, last: LogId) -> Result<SnapshotMeta, Self::Error>;

    /// Reads and removes the snapshot that the node has downloaded from a peer.
    fn load_fetched(&mut self) -> Result<Loaded, Self::Error>;

    /// Writes a wrong state as evidence, in place of earlier evidence. No start uses the file, but clients can read it.
    fn take_unverified(
        &mut self,
        meta: &SnapshotMeta,
        settings: &Settings,
        image: &Image,
    ) -> Result<SnapshotMeta, Self::Error>;

    /// Removes the snapshots that end between these two entries, including those among the kept logs.
    fn remove_between(&mut self, after: Index, before: Index) -> Result<(), Self::Error>;
}
