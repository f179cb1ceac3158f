//! What a node records about the checks of its state, and the files that a repair needs.

use raftctl_raft::{Index, LogId, SnapshotMeta};
use serde::{Deserialize, Serialize};

use super::snapshot::{Image, SnapshotFiles};
use super::{Loaded, Settings};

/// The results of checks that must survive a restart.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CheckRecord {
    /// An index at which a majority of the voters had the state of this node.
    pub agreed_to: Index,
    /// Whether a majority has had another state since, and this node has no snapshot of a repaired state yet.
    pub outvoted: bool,
    /// The newest ranges in which this node may have written wrong snapshots. An archive may have copies of them.
    pub distrusted: Vec<DistrustedRange>,
    /// The newest attempts to repair the state, the oldest first.
    pub repairs: Vec<RecordedRepair>,
}

/// Snapshots that end after the entry `after`, up to the entry `upto`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct DistrustedRange {
    pub after: Index,
    /// The highest possible index until the state is repaired.
    pub upto: Index,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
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
        DistrustedRange { after, upto }
    }
}

impl RecordedRepair {
    pub fn begun(wall_ms: u64, cause: String) -> RecordedRepair {
        RecordedRepair { wall_ms, cause, succeeded: false }
    }
}

/// The snapshots of a node as a repair needs them. Every call blocks, and fails if the disk does.
pub trait RepairFiles: SnapshotFiles {
    /// The last entries of all snapshots, rising.
    fn list(&mut self) -> Result<Vec<LogId>, Self::Error>;

    /// Verifies and reads a snapshot.
    fn load(&mut self, last: LogId) -> Result<Loaded, Self::Error>;

    /// Writes a wrong state as evidence, in place of earlier evidence. No start uses the file, but `read` finds it.
    fn take_unverified(
        &mut self,
        meta: &SnapshotMeta,
        settings: &Settings,
        image: &Image,
    ) -> Result<SnapshotMeta, Self::Error>;

    /// Removes the snapshots that end between these two entries, including those among the kept logs.
    fn remove_between(&mut self, after: Index, before: Index) -> Result<(), Self::Error>;
}
