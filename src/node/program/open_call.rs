//! Remembers in a file at which call the user's program works. A program that runs out of memory may take its node
//! along: the system kills both, or the whole container. Without this file, the next process of the node would give the
//! program the same call as often as the last one.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use raftctl_raft::Index;

/// Length of the text in the file: the call, and the number of processes that will have ended at it.
const TEXT_BYTES: usize = 32;

/// A call, and the number of processes that have ended at it while no other call was open.
pub type Attempts = (Index, u32);

pub struct OpenCallFile {
    file: File,
    written: Option<Attempts>,
}

fn path(dir: &Path) -> PathBuf {
    dir.join("open-call")
}

impl OpenCallFile {
    /// # Errors
    /// The file cannot be created.
    pub fn create(dir: &Path) -> io::Result<OpenCallFile> {
        Ok(OpenCallFile { file: File::create(path(dir))?, written: None })
    }

    /// Notes at which call the program works. `attempts` counts the present one, in case it ends the node.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn note(&mut self, attempts: Option<Attempts>) -> io::Result<()> {
        if self.written != attempts {
            let text = attempts.map_or(String::new(), |(call, count)| format!("{call} {count}"));
            // Nothing is synced: the system's cache outlives the process.
            self.file.write_all_at(format!("{text:TEXT_BYTES$}").as_bytes(), 0)?;
            self.written = attempts;
        }
        Ok(())
    }
}

/// The call at which the program worked when the last process of this node was killed; none if it worked at none.
pub fn read(dir: &Path) -> Option<Attempts> {
    let text = fs::read_to_string(path(dir)).ok()?;
    let (call, count) = text.trim_end().split_once(' ')?;
    Some((call.parse().ok().map(Index)?, count.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_process_of_the_node_knows_the_call_at_which_the_last_one_was_killed() {
        let dir = tempfile::tempdir().expect("there is room");
        assert_eq!(read(dir.path()), None);
        let mut file = OpenCallFile::create(dir.path()).expect("there is room");
        for attempts in [None, Some((Index(1_234), 2)), Some((Index(7), 0)), None] {
            file.note(attempts).expect("it can be written");
            assert_eq!(read(dir.path()), attempts);
        }
    }
}
