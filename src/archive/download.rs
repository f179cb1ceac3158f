//! Writes a snapshot and the entries after it as a data directory, so that the usual replay can read them.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use raftctl_raft::{Index, NodeId};
use raftctl_storage::rebuild::Rebuild;
use raftctl_storage::{SnapshotError, layout, snapshot_file};

use crate::rules::chain::records;
use crate::rules::restore::Sink;
use crate::rules::{ArchiveError, Result};

const UNFINISHED: &str = "snapshot.part";

pub struct Download<'a> {
    /// An empty, private directory.
    directory: &'a Path,
    log: Option<Rebuild>,
}

fn failed(error: impl std::fmt::Display) -> ArchiveError {
    ArchiveError::unavailable(format!("cannot unpack it: {error}"), "set TMPDIR to a directory with enough free space")
}

impl<'a> Download<'a> {
    pub fn new(directory: &'a Path) -> Download<'a> {
        Download { directory, log: None }
    }

    /// The first call ends the snapshot.
    fn take_log(&mut self) -> Result<Rebuild> {
        if let Some(log) = self.log.take() {
            return Ok(log);
        }
        let (file, snapshots) = (self.directory.join(UNFINISHED), layout::snapshot_dir(self.directory));
        let unknown = |error| ArchiveError::unavailable(error, "use a raftctl that is as new as that of the cluster");
        let (cluster, head) = snapshot_file::read_head(&file).map_err(unknown)?;
        fs::create_dir(&snapshots).map_err(failed)?;
        fs::rename(file, snapshots.join(layout::snapshot_name(head.last))).map_err(failed)?;
        let (target, size) = (layout::log_dir(self.directory), layout::SEGMENT_SIZE_BYTES_DEFAULT);
        Rebuild::begin(&target, (cluster, NodeId(1)), head.last, head.link, size).map_err(failed)
    }

    /// Returns the directory of the segments.
    pub fn finish(mut self) -> Result<PathBuf> {
        self.take_log()?.finish(Index(u64::MAX)).map_err(failed)?;
        Ok(layout::log_dir(self.directory))
    }
}

impl Sink for Download<'_> {
    fn part(&mut self, part: u64, content: &[u8]) -> Result<()> {
        let path = self.directory.join(UNFINISHED);
        let file = if part == 0 { fs::File::create(path) } else { fs::File::options().append(true).open(path) };
        file.and_then(|mut file| file.write_all(content)).map_err(failed)
    }

    fn is_intact(&mut self) -> Result<bool> {
        match snapshot_file::verify(&self.directory.join(UNFINISHED)) {
            Err(SnapshotError::Image { .. } | SnapshotError::Damaged(_)) => Ok(false),
            Err(error @ SnapshotError::Io { .. }) => Err(failed(error)),
            // The replay reports a newer version.
            _ => Ok(true),
        }
    }

    fn records(&mut self, first: u64, content: &[u8]) -> Result<()> {
        let log = self.take_log()?;
        let log = self.log.insert(log);
        records(content, first).try_for_each(|(header, record)| log.append(&header, record)).map_err(failed)
    }
}
