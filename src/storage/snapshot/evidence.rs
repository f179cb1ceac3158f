//! `data/evidence`: a snapshot of the last state that has failed a check. No start reads it.

use std::io;
use std::sync::Arc;

use raftctl_kv::codec::snapshot::Image;
use raftctl_raft::{Index, SnapshotMeta};

use super::{SnapshotStore, list};
use crate::check_record::{self, CheckRecord};
use crate::snapshot_file::{SnapshotError, SnapshotHead};
use crate::{disk, layout};

impl SnapshotStore {
    pub(crate) fn evidence(&self) -> SnapshotStore {
        SnapshotStore {
            dir: layout::files::EVIDENCE.path_in(disk::parent(&self.dir)),
            is_unverified: true,
            has_new: Arc::default(),
            ..self.clone()
        }
    }

    pub(crate) fn write_evidence(&self, head: &SnapshotHead, image: &Image) -> Result<SnapshotMeta, SnapshotError> {
        let evidence = self.evidence();
        let failed = |source| self.failed(&evidence.dir, source);
        evidence.prepare().map_err(failed)?;
        let meta = evidence.write(head, image)?;
        evidence.prune(head.last, |last| last == head.last).map_err(failed)?;
        Ok(meta)
    }

    pub(crate) fn write_record(&self, record: &CheckRecord) -> Result<(), SnapshotError> {
        let data_dir = disk::parent(&self.dir);
        check_record::write(self.disk.as_ref(), data_dir, record)
            .map_err(|source| self.failed(&check_record::path(data_dir), source))
    }

    /// Durably removes the snapshots that end between these two entries. The kept logs come second, because the journal
    /// may move a snapshot there meanwhile.
    pub(crate) fn remove_between(&self, after: Index, before: Index) -> io::Result<()> {
        for dir in [self.dir.clone(), layout::kept_dir(disk::parent(&self.dir))] {
            for last in list(self.disk.as_ref(), &dir)? {
                if after < last.index && last.index < before {
                    self.remove_part(&dir.join(layout::snapshot_name(last)))?;
                    self.disk.sync_directory(&dir)?;
                }
            }
        }
        Ok(())
    }
}
