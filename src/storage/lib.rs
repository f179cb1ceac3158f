//! The log on disk: segments, hard state, snapshots, group commit, recovery.
//!
//! Begin with `journal`, through which a node opens, writes and closes its data directory. Under it are:
//!
//! - **the log**: `wal` appends records to segments, `segment_writer` writes them to the disk, with an `aligned_buffer`
//!   for direct I/O, and `preallocated` makes the next segment ready. `segment` knows the bytes of a segment, and
//!   `positions` where entries are in it.
//! - **term and vote**: `hard_state`. `in_use` marks a directory that is not cleanly closed, and `starts` tells copies
//!   of a directory apart.
//! - **reading and recovery**: `scanner` and `reader` read what is on disk, for `recovery`, which is strict, and for
//!   the inspector, which is tolerant. `salvage` keeps the intact part of a damaged log, and `before_repair`
//!   shows the log with the other part again. `file_check` reads the files of a running node again.
//! - **snapshots**: `snapshot` keeps them, `snapshot_file` knows their bytes, and `snapshot_worker` does a node's work
//!   on them. `retention` decides which of them stay. `etcd_file` reads those of etcd.
//! - **new directories**: `bootstrap` makes that of a new node, `restore` one from a snapshot, and `rebuild` the
//!   segments of an imported or redacted log.
//! - **files**: `layout` names them, and only `disk` touches them, behind `disk_trait`. `disk_space` watches the free
//!   space. `archive` gives access to the files in a bundle as if they were on a disk, and `ustar` knows the format of
//!   bundles.
//!
//! `docs/internals/formats.md` draws every byte.
//!
//! In a browser there are no files, no processes and no C library. There, `no_disk`, `no_system` and `packing_plain` stand
//! in for `disk`, `raftctl_system::process` and `packing`.
//!
//! Nothing here decides about consensus: entries are stored in the order in which they come. After a failed write, no
//! more are stored until the node starts again (R60).

#![forbid(unsafe_code)]

pub mod aligned_buffer;
pub mod archive;
pub mod before_repair;
pub mod bootstrap;
pub mod check_record;
#[cfg(test)]
mod compaction_tests;
#[cfg_attr(not(unix), path = "no_disk.rs")]
pub mod disk;
pub mod disk_space;
mod disk_trait;
pub mod etcd_file;
#[cfg(test)]
mod failing_disk;
#[cfg(unix)]
pub mod file_check;
pub mod hard_state;
pub mod in_use;
pub mod journal;
#[cfg(test)]
mod journal_tests;
pub mod kept_logs;
pub mod layout;
pub mod log_files;
pub mod log_tail;
#[cfg(not(unix))]
mod no_system;
#[cfg_attr(not(unix), path = "packing_plain.rs")]
mod packing;
mod positions;
mod preallocated;
pub mod reader;
pub mod rebuild;
pub mod recovery;
pub mod restore;
pub mod retention;
mod salvage;
#[cfg(test)]
mod salvage_tests;
mod scanner;
pub mod segment;
mod segment_writer;
pub mod snapshot;
pub mod snapshot_file;
#[cfg(test)]
mod snapshot_room_tests;
#[cfg(test)]
mod snapshot_tests;
pub mod snapshot_worker;
pub mod starts;
pub mod ustar;
mod wal;
pub mod witness_seen;

pub use journal::{Journal, JournalOptions, WriteError};
pub use layout::{OnCorruption, SyncMode};
pub use positions::{LogReader, ReadError};
pub use recovery::{DirectoryMeta, Note, OpenError, Recovered};
pub use salvage::{begin_recovery, begin_recovery_on};
pub use snapshot::{Incoming, SnapshotReader, SnapshotStore};
pub use snapshot_file::{Loaded, SnapshotError, SnapshotHead};
pub use snapshot_worker::SnapshotWorker;
pub use wal::{SYNC_CLASSES_MICROS, SyncCounts, SyncLatency};
