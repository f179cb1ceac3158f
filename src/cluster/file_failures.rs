//! Checks files whose paths the user chooses, and has the words for errors about them.

use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use raftctl_diagnostic::advice::same_command;
use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::{disk, layout};
use rustix::fs::{Access, access};

use crate::atomic_file::{TemporaryDirectory, refuse_special};
use crate::quoting::{quoted, quoted_path};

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

/// A private directory for the files of this command.
pub fn scratch_directory() -> Result<TemporaryDirectory, Failure> {
    TemporaryDirectory::scratch("files").map_err(|error| {
        let failure = Failure::new(Code::Unwritable, format!("cannot write {}", std::env::temp_dir().display()));
        failure.because(&error).fix("set TMPDIR to a directory that you can write to")
    })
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

/// Checks whether a command can write this file, before it does any work.
///
/// # Errors
/// The file exists and may not be replaced, or its directory is not writable. A device or a pipe is never replaced.
pub fn check_output_file(path: &Path, may_replace: bool) -> Result<(), Failure> {
    if path.is_dir() || path.as_os_str().as_bytes().ends_with(b"/") {
        return Err(Failure::new(Code::Unwritable, format!("{} is a directory, not a file", path.display()))
            .fix(format!("add a name, such as {}", quoted_path(&path.join("FILE")))));
    }
    refuse_tilde(Code::Unwritable, path)?;
    refuse_special(path).map_err(|error| unwritable(path, &error))?;
    if !may_replace && path.exists() {
        let what = format!("{} already exists", path.display());
        return Err(Failure::new(Code::Unwritable, what)
            .fix(("use --force to overwrite it", same_command().with_flag("--force").implied())));
    }
    let directory = disk::parent(path);
    if directory.exists() && !directory.is_dir() {
        return Err(unwritable(path, &ErrorKind::NotADirectory.into()));
    }
    access(directory, Access::WRITE_OK | Access::EXEC_OK).map_err(|error| unwritable(path, &error.into()))
}

/// Refuses a path that begins with `~`. A shell replaces it only at the start of a word: in `--data-dir=~/n1` and in
/// files it would become the name of a directory.
///
/// # Errors
/// The path begins with `~`, and there is no directory with that name.
pub fn refuse_tilde(code: Code, path: &Path) -> Result<(), Failure> {
    let Some(at) = path.components().position(|part| part.as_os_str() == "~") else { return Ok(()) };
    if path.components().take(at + 1).collect::<PathBuf>().exists() {
        return Ok(());
    }
    Err(Failure::new(code, format!("cannot use {}", path.display()))
        .cause(
            "`~` was not expanded: a shell expands it only at the start of a word, and it is never expanded in \
            files",
        )
        .fix("write the full path, or \"$HOME\" in place of `~`"))
}
