//! The words for errors about files whose paths the user chooses.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::{disk, layout};

use crate::quoting::quoted;

/// The error for a file that cannot be written, with a suggestion.
pub fn unwritable(path: &Path, error: &io::Error) -> Failure {
    let failure = Failure::new(Code::Unwritable, format!("cannot write {}", path.display()));
    let directory = disk::parent(path);
    let shown = directory.display();
    match error.kind() {
        ErrorKind::NotFound if !directory.exists() => {
            let word = quoted(&directory.to_string_lossy());
            failure.cause(format!("the directory {shown} does not exist")).fix(format!("mkdir -p {word}"))
        }
        ErrorKind::NotADirectory => failure.cause(format!("{shown} is not a directory")).fix("choose another location"),
        ErrorKind::PermissionDenied => {
            failure.because(error).fix("choose a directory that you can write to, or run this as its owner")
        }
        ErrorKind::InvalidInput => failure.because(error).fix("specify a file name"),
        ErrorKind::ReadOnlyFilesystem => failure.because(error).fix("choose a location on another file system"),
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => {
            failure.because(error).fix("free disk space, or choose a location on another file system")
        }
        _ => failure.because(error),
    }
}

/// The error for a file or directory that cannot be read, with a suggestion.
pub fn cannot_read(path: &Path, error: &io::Error) -> Failure {
    Failure::new(Code::Unreadable, format!("cannot read {}", path.display())).because(error).fix(match error.kind() {
        ErrorKind::NotFound | ErrorKind::NotADirectory => "check the path",
        ErrorKind::PermissionDenied => "run the command as the owner of the files, or with sudo",
        ErrorKind::IsADirectory => "specify a file, not a directory",
        _ => AFTER_FAILED_READ,
    })
}

/// The next step after a read has failed for a reason outside the file.
pub const AFTER_FAILED_READ: &str = "keep the data, which may be intact; fix the cause, and run the command again";

/// Checks that a path exists, and that a directory and the data of a node in it can be listed. Otherwise, it would
/// seem to be empty.
pub fn check_readable(path: &Path) -> Result<(), Failure> {
    fs::metadata(path).map_err(|error| cannot_read(path, &error))?;
    let mut directories = [path.to_path_buf(), layout::data_dir(path)].into_iter().filter(|place| place.is_dir());
    directories.try_for_each(|place| fs::read_dir(&place).map(drop).map_err(|error| cannot_read(&place, &error)))
}
