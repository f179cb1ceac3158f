//! Functions for files whose paths the user chooses.

use std::fs;
use std::io::{self, ErrorKind, Read as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use raftctl_cluster::atomic_file;
use raftctl_cluster::failures::OTHER_HOME;
pub use raftctl_cluster::file_failures::check_output_file;
use raftctl_cluster::file_failures::{refuse_tilde, unwritable};
use raftctl_cluster::place;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::codec::text::{self, TextError};

/// Maximum size of a script for the simulator.
const SCRIPT_BYTES_MAX: u64 = 16 * 1024 * 1024;

/// Reads a script for the simulator, which may be a pipe or a device.
///
/// # Errors
/// It cannot be read, or is too large.
pub fn read_script(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if fs::File::open(path)?.take(SCRIPT_BYTES_MAX + 1).read_to_end(&mut bytes)? as u64 > SCRIPT_BYTES_MAX {
        return Err(io::Error::other(format!("a script has at most {} MiB", SCRIPT_BYTES_MAX >> 20)));
    }
    Ok(bytes)
}

/// Writes a file atomically: creates a temporary file, syncs it, and renames it.
///
/// # Errors
/// The file cannot be written, and keeps its old content.
pub fn write_file(path: &Path, content: &[u8]) -> Result<(), Failure> {
    atomic_file::write_private(path, content).map_err(|error| unwritable(path, &error))
}

/// `write_file` for files without secrets: other users can read them unless the umask prevents it.
///
/// # Errors
/// As `write_file`.
pub fn write_open_file(path: &Path, content: &[u8]) -> Result<(), Failure> {
    atomic_file::write_public(path, content).map_err(|error| unwritable(path, &error))
}

/// Decodes the bytes of a text file. Errors call the file `shown`.
///
/// # Errors
/// The encoding is not supported.
pub fn text_in(shown: &str, bytes: &[u8]) -> Result<String, Failure> {
    text::decode(bytes).map_err(|error| wrong_encoding(shown, error))
}

/// The error for a text that cannot be read further; `code` is used for errors that do not concern the encoding.
pub fn unreadable(code: Code, shown: &str, error: &io::Error) -> Failure {
    match TextError::within(error) {
        Some(error) => wrong_encoding(shown, error),
        None => Failure::new(code, format!("cannot read {shown}")).because(error),
    }
}

/// The error for line `number`, if it has a wrong encoding.
pub fn encoding_of(shown: &str, line: &[u8], number: u64) -> Option<Failure> {
    let number = usize::try_from(number).unwrap_or(usize::MAX);
    text::not_utf8(line, number).map(|error| wrong_encoding(shown, error))
}

fn wrong_encoding(shown: &str, error: TextError) -> Failure {
    Failure::new(Code::Encoding, format!("{shown} uses an unsupported encoding")).because(&error).fix(TextError::FIX)
}

/// Whether a node's directory can be created here: it does not exist, or is empty.
pub fn is_free(directory: &Path) -> bool {
    place::blocking_files(directory, place::NODE_FILE).is_ok_and(|names| names.is_empty())
}

/// `create_directory` for the state directory.
pub fn create_home(home: &Path) -> Result<(), Failure> {
    create_directory(home).map_err(|failure| failure.or_try(OTHER_HOME))
}

/// Creates a directory for data, with its parents.
///
/// # Errors
/// The directory cannot be created. The error names the obstacle, unlike that of the operating system.
pub fn create_directory(directory: &Path) -> Result<(), Failure> {
    refuse_tilde(Code::StateDirectory, directory)?;
    let failed = |error: &io::Error| {
        let failure = Failure::new(Code::StateDirectory, format!("cannot use {}", directory.display()));
        match (error.kind(), fs::read_link(directory)) {
            (ErrorKind::AlreadyExists, Ok(target)) => failure
                .cause(format!("it is a symbolic link to {}, which does not exist", target.display()))
                .fix("mount the disk with that directory"),
            (ErrorKind::AlreadyExists | ErrorKind::NotADirectory, _) => {
                failure.cause("the path, or a directory above it, is a file").fix("use another path")
            }
            _ => failure.because(error).fix("use another directory, or change the permissions of this one"),
        }
    };
    fs::create_dir_all(directory).map_err(|error| failed(&error))
}

/// Checks that a new node gets an empty directory, before any other step.
///
/// # Errors
/// The directory contains files, or cannot be read.
pub fn refuse_used(directory: &Path) -> Result<(), Failure> {
    refuse_tilde(Code::StateDirectory, directory)?;
    let shown = directory.display();
    let names = place::blocking_files(directory, place::NODE_FILE).map_err(|error| {
        Failure::new(Code::StateDirectory, format!("cannot use {shown}")).because(&error).fix("use another directory")
    })?;
    if names.is_empty() {
        return Ok(());
    }
    let is_node = names.iter().any(|name| name == place::NODE_FILE);
    let fix = match is_node {
        true => Advice::from((
            "use another --data-dir, or start the existing node with `",
            raftctl("node").with("--data-dir").with(quoted_path(directory)),
            "`",
        )),
        false => format!("use an empty directory, such as {}", quoted_path(&directory.join("raftctl"))).into(),
    };
    Err(Failure::new(Code::ClusterExists, format!("{shown} is not empty"))
        .cause(format!("a new node needs an empty directory, and this one contains {}", place::listed(&names)))
        .fix(fix))
}

/// A private temporary file without a name, so that it disappears however the process ends.
pub fn unnamed_temporary_file() -> io::Result<fs::File> {
    let path = std::env::temp_dir().join(format!("raftctl-{:016x}", rand::random::<u64>()));
    let file = fs::File::options().read(true).write(true).create_new(true).mode(0o600).open(&path)?;
    fs::remove_file(&path).map(|()| file)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{FileTypeExt as _, symlink};

    use raftctl_cluster::atomic_file::publish;
    use rustix::fs::{CWD, Mode, mkfifoat};

    use super::*;

    #[test]
    fn a_file_that_cannot_be_written_is_refused_before_the_work_begins() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let place = |name: &str| directory.path().join(name);
        fs::write(place("old"), "").expect("it can be written");
        assert!(check_output_file(&place("new"), false).is_ok() && check_output_file(&place("old"), true).is_ok());
        let refused = |name: &str| {
            let failure = check_output_file(&place(name), false).expect_err(name);
            assert!(failure.what.contains(name), "{name} is named: {}", failure.what);
            (failure.cause.clone().unwrap_or_default(), failure.fix_text())
        };
        assert_eq!(refused("old").1, "use --force to overwrite it");
        let missing = place("my backups").display().to_string();
        assert_eq!(
            refused("my backups/new"),
            (format!("the directory {missing} does not exist"), format!("mkdir -p '{missing}'"))
        );
        assert!(refused("old/new").0.ends_with("old is not a directory"));
    }

    #[test]
    fn a_pipe_is_never_replaced_by_a_file() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let (pipe, link, new) =
            (directory.path().join("pipe"), directory.path().join("link"), directory.path().join("new"));
        mkfifoat(CWD, &pipe, Mode::RUSR | Mode::WUSR).expect("a pipe can be made");
        symlink(&pipe, &link).expect("a link can be made");
        fs::write(&new, "new").expect("it can be written");
        for place in [&pipe, &link] {
            let refused = check_output_file(place, true).expect_err("it is no file");
            assert_eq!((refused.code, refused.fix_text().as_str()), (Code::Unwritable, "specify a file name"));
            assert!(write_file(place, b"new").is_err() && write_open_file(place, b"new").is_err());
            assert!(publish(&new, place).is_err());
        }
        assert!(fs::metadata(&link).expect("it is there").file_type().is_fifo());
    }
}
