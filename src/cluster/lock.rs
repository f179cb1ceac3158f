//! Keeps two commands from changing a cluster at the same time.
//!
//! A command that creates a cluster, changes its members or restarts its nodes one after another takes a lock. A second
//! such command fails, and its error names the first one. All restarts take a second lock, for which they wait:
//! otherwise, a command could stop a node that another one has just started.

use std::fs::{File, OpenOptions, TryLockError};
use std::io::{self, Read as _, Seek as _, Write as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::operator::Operator;
use super::process::POLL_INTERVAL;
use super::progress::Progress;

/// Maximum length of the holder's description of itself in the lock file, in bytes.
const HOLDER_BYTES_MAX: u64 = 200;

/// Longest time that one restart waits for another.
const RESTART_TIMEOUT: Duration = Duration::from_secs(60);

/// File that is locked while nodes are stopped and started again.
const RESTART_FILE: &str = ".restarting";

/// Why a command may not change a cluster now.
#[derive(Debug, thiserror::Error)]
pub enum LockError {
    /// `holder` is a text such as ``another `cluster up`, process 7,``.
    #[error("{holder} is changing {cluster}")]
    Held { holder: String, cluster: String },
    /// The other command did not finish in time.
    #[error("{holder} is restarting nodes of {cluster}")]
    TimedOut { holder: String, cluster: String },
    /// The user wants the work to end.
    #[error("interrupted")]
    Interrupted,
    #[error("cannot use {}", path.display())]
    Unusable { path: PathBuf, source: io::Error },
}

/// A lock that is held until this value is dropped or the process ends.
#[derive(Debug)]
pub struct Lock(File);

impl Lock {
    /// Holds a lock that the caller has taken on this file.
    pub(crate) fn of(file: File) -> Self {
        Self(file)
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        // Closing the file is not enough: while another thread starts a process, that process has a copy of the file
        // for a moment, which would keep the lock. If the explicit unlock fails, closing the file has to do.
        let _ = self.0.unlock();
    }
}

/// Takes the lock on changes of a cluster. `command` is the name of this command, such as `cluster up`, for the errors
/// of other commands.
///
/// # Errors
/// Another command has the lock.
pub fn lock(home: &Path, cluster: &str, command: &str) -> Result<Lock, LockError> {
    let unusable = |source: io::Error| LockError::Unusable { path: home.to_path_buf(), source };
    let file = open(&home.join(format!(".{cluster}.lock"))).map_err(unusable)?;
    match file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::Error(error)) => return Err(unusable(error)),
        Err(TryLockError::WouldBlock) => {
            return Err(LockError::Held { holder: holder_of(&file), cluster: cluster.to_owned() });
        }
    }
    Ok(held_by(file, &format!("another `{command}`, process {},", std::process::id())))
}

/// Takes the lock on restarts, for which it waits while another command restarts nodes. Also returns whether it had to
/// wait: then the state of the nodes may have changed.
///
/// # Errors
/// The other command did not finish in time, or the user wants the work to end.
pub fn lock_restarts(operator: &dyn Operator) -> Result<(Lock, bool), LockError> {
    let cluster = operator.cluster();
    let unusable = |source: io::Error| LockError::Unusable { path: cluster.directory.clone(), source };
    let file = open(&cluster.directory.join(RESTART_FILE)).map_err(unusable)?;
    let (began, timeout) = (Instant::now(), operator.timeout_or(RESTART_TIMEOUT));
    let mut is_waiting = false;
    loop {
        match file.try_lock() {
            Ok(()) => return Ok((held_by(file, &format!("process {}", std::process::id())), is_waiting)),
            Err(TryLockError::Error(error)) => return Err(unusable(error)),
            Err(TryLockError::WouldBlock) if began.elapsed() >= timeout => {
                return Err(LockError::TimedOut { holder: holder_of(&file), cluster: cluster.name.clone() });
            }
            Err(TryLockError::WouldBlock) if operator.is_interrupted() => return Err(LockError::Interrupted),
            Err(TryLockError::WouldBlock) => {}
        }
        if !std::mem::replace(&mut is_waiting, true) {
            operator.report_progress(Progress::WaitingForRestart { cluster: &cluster.name, holder: &holder_of(&file) });
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Describes the holder in a file that it has locked.
fn held_by(mut file: File, holder: &str) -> Lock {
    // On a full disk, the description is missing, but the lock works.
    let _ = file.set_len(0).and_then(|()| file.rewind()).and_then(|()| file.write_all(holder.as_bytes()));
    Lock(file)
}

fn holder_of(mut file: &File) -> String {
    let described = file.rewind().and_then(|()| io::read_to_string(file.take(HOLDER_BYTES_MAX)));
    described.ok().filter(|holder| !holder.is_empty()).unwrap_or_else(|| "another command".to_owned())
}

fn open(path: &Path) -> io::Result<File> {
    OpenOptions::new().read(true).write(true).create(true).truncate(false).open(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_ends_although_a_process_that_is_starting_has_a_copy_of_its_file() {
        let home = tempfile::tempdir().unwrap();
        let first = lock(home.path(), "demo", "cluster up").unwrap();
        let _copy = first.0.try_clone().unwrap();
        drop(first);
        lock(home.path(), "demo", "cluster up").unwrap();
    }

    #[test]
    fn a_lock_can_be_taken_on_a_full_disk() {
        let home = tempfile::tempdir().unwrap();
        std::os::unix::fs::symlink("/dev/full", home.path().join(".demo.lock")).unwrap();
        lock(home.path(), "demo", "cluster up").unwrap();
    }

    #[test]
    fn the_error_of_a_second_command_names_the_first_one() {
        let home = tempfile::tempdir().unwrap();
        let first = lock(home.path(), "demo", "cluster scale").unwrap();
        let refused = lock(home.path(), "demo", "cluster up").unwrap_err();
        let expected = format!("another `cluster scale`, process {}, is changing demo", std::process::id());
        assert_eq!(refused.to_string(), expected);
        lock(home.path(), "web", "cluster up").unwrap();
        drop(first);
        lock(home.path(), "demo", "cluster up").unwrap();
    }
}
