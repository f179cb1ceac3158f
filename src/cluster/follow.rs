//! Reads the logs of nodes line by line while they grow. After a rotation, it continues with the new file.

use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use raftctl_observe::LINE_BYTES_MAX;

use super::logged::{self, LineFilter, NodeLog};

/// Maximum number of bytes read from one log at once, so that a busy node does not hide the others.
const READ_BYTES_MAX: u64 = 256 * 1024;

/// A log that is read line by line from some offset on.
pub struct LogTailer {
    path: PathBuf,
    file: Option<(File, u64)>,
    partial: Vec<u8>,
}

impl LogTailer {
    /// Skips the lines that the log has now.
    pub fn at_end(path: &Path) -> LogTailer {
        let mut tailer = LogTailer::at_start(path);
        if let Ok(mut file) = File::open(path)
            && let (Ok(_), Ok(facts)) = (file.seek(SeekFrom::End(0)), file.metadata())
        {
            tailer.file = Some((file, facts.ino()));
        }
        tailer
    }

    pub fn at_start(path: &Path) -> LogTailer {
        LogTailer { path: path.to_path_buf(), file: None, partial: Vec::new() }
    }

    /// Continues at the present position in `file`, which is the log at `path`.
    pub(super) fn from_file(path: &Path, file: File) -> io::Result<LogTailer> {
        let inode = file.metadata()?.ino();
        Ok(LogTailer { file: Some((file, inode)), ..LogTailer::at_start(path) })
    }

    /// Appends to `into` the complete lines that were logged since the last call. A log that does not exist yet has
    /// none.
    ///
    /// # Errors
    /// The log exists and cannot be read.
    pub fn lines(&mut self, into: &mut Vec<String>) -> io::Result<()> {
        if self.file.is_none() {
            match File::open(&self.path) {
                Ok(file) => {
                    let inode = file.metadata()?.ino();
                    self.file = Some((file, inode));
                }
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
                Err(error) => return Err(error),
            }
        }
        let (file, inode) = self.file.as_mut().expect("it was opened just now");
        // Checked before the read: otherwise, lines between the end of the read and the rotation would be lost.
        let rotated = std::fs::metadata(&self.path).is_ok_and(|facts| facts.ino() != *inode);
        let count = file.take(READ_BYTES_MAX).read_to_end(&mut self.partial)?;
        while let Some(end) = self.partial.iter().position(|byte| *byte == b'\n') {
            let line: Vec<u8> = self.partial.drain(..=end).collect();
            into.push(String::from_utf8_lossy(&line[..end]).into_owned());
        }
        if self.partial.len() > LINE_BYTES_MAX {
            into.push(String::from_utf8_lossy(&std::mem::take(&mut self.partial)).into_owned());
        }
        if count == 0 && rotated {
            self.file = None;
        }
        Ok(())
    }
}

/// The last `count` lines of a log, including lines from before its last rotation.
pub fn last_lines(path: &Path, count: usize) -> Vec<String> {
    let read = || -> io::Result<Vec<String>> {
        let (logs, wanted) = ([NodeLog::open(path)?], LineFilter::default());
        let beginnings = logged::find_last(&logs, &wanted, count)?;
        logged::in_order(&logs, &beginnings, wanted)?.map(|line| line.map(|(_, line)| line)).collect()
    };
    // An unreadable log shows no lines: they only help the user, and no decision depends on them.
    read().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use raftctl_observe::old_log_file;

    use super::*;

    #[test]
    fn lines_are_complete_and_rotation_loses_none() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("node.log");
        std::fs::write(&path, "one\ntw").unwrap();
        let mut tailer = LogTailer::at_start(&path);
        let mut lines = Vec::new();
        tailer.lines(&mut lines).unwrap();
        assert_eq!(lines, ["one"]);
        let mut file = std::fs::OpenOptions::new().append(true).open(&path).unwrap();
        file.write_all(b"o\nthree\n").unwrap();
        std::fs::rename(&path, old_log_file(&path)).unwrap();
        std::fs::write(&path, "four\n").unwrap();
        for _ in 0..3 {
            tailer.lines(&mut lines).unwrap();
        }
        assert_eq!(lines, ["one", "two", "three", "four"]);
        assert_eq!(last_lines(&path, 2), ["three", "four"]);
    }
}
