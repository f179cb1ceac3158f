//! Keeps `data/witness` up to date with the highest version that the core has seen in the witness (R146). Another thread
//! writes the file, so that neither a failover nor the event loop waits for the disk.

use core::time::Duration;
use std::io;
use std::path::{Path, PathBuf};

use raftctl_raft::{Time, WitnessSeen};
use raftctl_storage::disk::RealDisk;
use raftctl_storage::{layout, witness_seen};
use raftctl_system::threads::{Outcome, Threads};

/// Pause after a failed write, such as one to a full disk.
const RETRY_AFTER: Duration = Duration::from_secs(10);

/// Threads that write the file. A node has one write under way.
static WRITERS: Threads = Threads::new("witness-note", 16);

pub struct NotedWitness {
    data_dir: PathBuf,
    /// What was written last, or is being written; none after a failed write.
    noted: Option<WitnessSeen>,
    retry_at: Time,
    writing: Option<io::Result<Outcome<io::Result<()>>>>,
}

impl NotedWitness {
    /// For the node in `directory`, with what its file says.
    pub fn open(directory: &Path) -> (NotedWitness, io::Result<WitnessSeen>) {
        let data_dir = layout::data_dir(directory);
        let found = witness_seen::read(&RealDisk, &data_dir);
        let noted = Some(found.as_ref().cloned().unwrap_or_default());
        (NotedWitness { data_dir, noted, retry_at: Time::default(), writing: None }, found)
    }

    /// Begins to write `seen`, if the file does not have it and no write is under way.
    pub fn follow(&mut self, now: Time, seen: &WitnessSeen) {
        if self.writing.is_some() || self.noted.as_ref().map_or(now < self.retry_at, |noted| noted == seen) {
            return;
        }
        (self.noted, self.retry_at) = (Some(seen.clone()), now + RETRY_AFTER);
        let (data_dir, seen) = (self.data_dir.clone(), seen.clone());
        self.writing = Some(WRITERS.call(move || witness_seen::note(&RealDisk, &data_dir, &seen)));
    }

    /// Completes when a write has ended.
    pub async fn written(&mut self) -> io::Result<()> {
        let result = match &mut self.writing {
            None => core::future::pending().await,
            Some(Err(error)) => Err(io::Error::other(format!("cannot start a thread: {error}"))),
            Some(Ok(writing)) => writing.await.unwrap_or_else(|| Err(io::Error::other("its thread panicked"))),
        };
        self.writing = None;
        if result.is_err() {
            self.noted = None;
        }
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_failed_write_is_repeated_after_a_pause() {
        let directory = tempfile::tempdir().unwrap();
        let (mut noted, _) = NotedWitness::open(directory.path());
        let seen = WitnessSeen::new("/mnt/share/raft", raftctl_raft::WitnessId::drawn(1), 7);
        let now = Time::default();
        noted.follow(now, &seen);
        assert!(noted.written().await.is_err(), "the data directory is missing");
        std::fs::create_dir(layout::data_dir(directory.path())).unwrap();
        noted.follow(now, &seen);
        assert!(noted.writing.is_none());
        noted.follow(now + RETRY_AFTER, &seen);
        assert!(noted.writing.is_some());
        noted.written().await.unwrap();
        assert_eq!(NotedWitness::open(directory.path()).1.unwrap(), seen);
    }
}
