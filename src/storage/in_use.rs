//! The file `in-use`. It exists while a data directory is open, and after a crash, and says whether the file of the log
//! always has room after the last record.
//!
//! Before the log needs more of its file, a node fills the next part with zeros and syncs them. So there are always
//! zeros between the last record and the end of the file, even after a crash. If records reach the end of the file,
//! something has cut the file off, and with it the end of the log. Version 0.1 did not sync these zeros, and leaves
//! `in-use` empty. Then a missing end cannot be recognized.

use std::io;
use std::path::Path;

use crate::disk::{self, Disk};
use crate::layout;
use crate::segment::MARKER_BYTES;

const ROOM_KEPT: &[u8] = b"there is always room behind the log\n";

/// Content of the file in a bundle, if the node was running when its data was copied.
pub const COPIED: &[u8] = b"copied from a running node\n";

/// Least number of zeros between the last record and the end of the file: room for one sync marker (`segment`).
pub(crate) const ROOM_BYTES: u64 = MARKER_BYTES as u64;

/// Notes in the file that from now on there is always room after the log.
pub(crate) fn promise_room(disk: &dyn Disk, data_dir: &Path) -> io::Result<()> {
    let file = disk.open_for_writing(&layout::in_use_file(data_dir))?;
    file.write_at(ROOM_KEPT, 0)?;
    file.sync()
}

/// Whether the file promises that room. If it does, the directory is open, or was not closed cleanly.
pub(crate) fn keeps_room(disk: &dyn Disk, data_dir: &Path) -> io::Result<bool> {
    let path = layout::in_use_file(data_dir);
    // A read-only disk is a bundle. It may hold a copy from a running node, which can end anywhere.
    Ok(!disk.is_read_only() && has_content(disk, &path, ROOM_KEPT)?)
}

/// Whether the data directory was copied from a running node, so that its files may be of different times.
pub(crate) fn is_copy(disk: &dyn Disk, data_dir: &Path) -> io::Result<bool> {
    has_content(disk, &layout::in_use_file(data_dir), COPIED)
}

fn has_content(disk: &dyn Disk, path: &Path, content: &[u8]) -> io::Result<bool> {
    if !disk.exists(path)? {
        return Ok(false);
    }
    match disk::read_whole(disk, path, content.len()) {
        Ok(found) => Ok(found == content),
        Err(error) if matches!(error.kind(), io::ErrorKind::FileTooLarge | io::ErrorKind::NotFound) => Ok(false),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::super::disk::RealDisk;
    use super::*;

    #[test]
    fn only_the_note_itself_promises_room_and_one_that_cannot_be_read_is_an_error() {
        let folder = tempfile::tempdir().unwrap();
        let path = layout::in_use_file(folder.path());
        let keeps_room = || keeps_room(&RealDisk, folder.path());
        assert!(!keeps_room().unwrap());
        for (note, promises) in [(&b""[..], false), (ROOM_KEPT, true), (&[ROOM_KEPT, b"or not"].concat(), false)] {
            fs::write(&path, note).unwrap();
            assert_eq!(keeps_room().unwrap(), promises);
        }
        fs::remove_file(&path).unwrap();
        fs::create_dir(&path).unwrap();
        assert!(keeps_room().is_err());
    }
}
