//! The steps by which a running node does without a damaged file. After a failure, the journal writes nothing more.

use std::io;

use raftctl_raft::{Index, LogId};

use super::{Journal, WriteError};
use crate::layout;

impl Journal {
    pub fn rewrite_hard_state(&mut self) -> Result<(), WriteError> {
        self.run_unless_stopped(|journal| {
            let path = layout::hard_state_file(&journal.data_dir);
            journal.hard_state.rewrite(journal.disk.as_ref(), &path).map_err(|source| WriteError::Io { path, source })
        })
    }

    /// Makes sure that the segments up to this one get no more entries. Returns the entry that a snapshot must cover
    /// before they can be discarded.
    pub fn close_segments(&mut self, sequence: u64) -> Result<Index, WriteError> {
        self.run_unless_stopped(|journal| {
            if journal.wal.end().sequence <= sequence {
                journal.wal.roll()?;
            }
            Ok(journal.wal.last_in(sequence))
        })
    }

    /// Begins to remove the closed segments up to this one, also from the kept logs. `verified` is the newest snapshot
    /// of the node's own state. The core must have dropped their entries already.
    pub fn discard_segments(&mut self, sequence: u64, verified: LogId) -> Result<(), WriteError> {
        self.run_unless_stopped(|journal| {
            let last = journal.wal.last_in(sequence);
            assert!(last <= verified.index, "only what a durable snapshot covers is forgotten (R84)");
            journal.wal.compact(last)?;
            if let Some(kept) = &mut journal.wal.kept {
                kept.begin_again(sequence + 1);
            }
            journal.retire_snapshots(journal.installed()?.0)
        })
    }

    /// Removes a damaged snapshot, unless the `verified` one has replaced its file or is older.
    pub fn discard_snapshot(&mut self, last: LogId, verified: LogId) -> Result<(), WriteError> {
        self.run_unless_stopped(|journal| {
            let own = (last.index < verified.index).then(|| journal.snapshots.path_of(last));
            let kept = layout::kept_dir(&journal.data_dir).join(layout::snapshot_name(last));
            for path in own.into_iter().chain([kept]) {
                match journal.disk.remove_later(&path) {
                    Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                    removed => removed.map_err(|source| WriteError::Io { path, source })?,
                }
            }
            if let Some(kept) = &mut journal.wal.kept {
                kept.forget_snapshot(last);
            }
            Ok(())
        })
    }

    /// Whether files still wait for `remove_old_files`.
    pub fn has_old_files(&self) -> bool {
        self.wal.has_removable()
    }
}
