//! The supervisor's record of nodes that have died, which `raftctl status` shows. It is a small file in the cluster's
//! directory, and is valid only while the supervisor runs.

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use raftctl_client::restarts::NodeRestarts;
use raftctl_observe::{Level, LogLine};

use super::follow::last_lines;

/// Maximum length of a stored error, in characters.
const REASON_CHARACTERS_MAX: usize = 300;

/// Number of lines at the end of a log that are searched for the reason of a death.
const LOG_LINES_READ: usize = 20;

/// Maximum size of the record, in bytes. Supervisors write much smaller ones.
const FILE_BYTES_MAX: u64 = 1024 * 1024;

/// The content of the file, as this supervisor wrote it last.
#[derive(Default)]
pub struct Record(Vec<NodeRestarts>);

impl Record {
    /// Writes the record if it has changed.
    pub fn update<'a>(&mut self, cluster: &Path, now: impl Iterator<Item = &'a NodeRestarts> + Clone) {
        if now.clone().eq(&self.0) {
            return;
        }
        self.0 = now.cloned().collect();
        // If the file cannot be written, only `status` misses it.
        let _ = write(cluster, &self.0);
    }
}

/// Reads the record.
pub fn read(cluster: &Path) -> Vec<NodeRestarts> {
    let mut text = Vec::new();
    // If there is no file, no node has died.
    let _ = File::open(file(cluster)).and_then(|file| file.take(FILE_BYTES_MAX).read_to_end(&mut text));
    serde_json::from_slice(&text).unwrap_or_default()
}

/// Removes the record.
pub fn forget(cluster: &Path) {
    // If the file stays, it is replaced when the next node dies.
    let _ = fs::remove_file(file(cluster));
}

/// The text of the last error that a node has logged since this time.
pub fn last_error(log: &Path, since: Timestamp) -> Option<String> {
    let lines = last_lines(log, LOG_LINES_READ);
    let text = lines.iter().rev().find_map(|line| {
        let line = LogLine::parse(line)?;
        (line.level == Level::Error && line.time >= since).then_some(line.text)
    })?;
    Some(text.chars().take(REASON_CHARACTERS_MAX).collect())
}

fn write(cluster: &Path, restarts: &[NodeRestarts]) -> io::Result<()> {
    let temporary = cluster.join(".restarts.new");
    fs::write(&temporary, serde_json::to_vec(restarts)?)?;
    fs::rename(temporary, file(cluster))
}

fn file(cluster: &Path) -> PathBuf {
    cluster.join("restarts.json")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reason_of_a_death_is_the_last_error_since_the_start() {
        let folder = tempfile::tempdir().unwrap();
        let log = folder.path().join("node.log");
        let since: Timestamp = "2026-12-20T04:00:00Z".parse().unwrap();
        fs::write(&log, "2026-12-20T03:59:59.000Z ERROR n1 an old one\n").unwrap();
        assert_eq!(last_error(&log, since), None);
        let long = "x".repeat(REASON_CHARACTERS_MAX * 2);
        let lines =
            format!("2026-12-20T04:00:01.000Z ERROR n1 E0507 {long}\n2026-12-20T04:00:02.000Z INFO n1 ends\nat a.rs\n");
        fs::write(&log, lines).unwrap();
        let reason = last_error(&log, since).unwrap();
        assert!(reason.starts_with("E0507 x") && reason.len() == REASON_CHARACTERS_MAX, "{reason}");
    }
}
