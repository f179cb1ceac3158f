//! The words for errors about the files, the lock and the processes of a local cluster.

use std::path::Path;

use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};

use crate::local::Unreadable;
use crate::lock::LockError;
use crate::process;
use crate::stop::StopError;

/// The next step if the state directory cannot be written.
pub const OTHER_HOME: &str = "to keep clusters elsewhere, set RAFTCTL_HOME to a directory that you can write to";

impl From<Unreadable> for Failure {
    fn from(error: Unreadable) -> Failure {
        unreadable(&error.path, &error.source)
    }
}

pub fn unreadable(path: &Path, error: &(dyn std::error::Error + 'static)) -> Failure {
    Failure::new(Code::ClusterFiles, format!("cannot read {}", path.display())).because(error)
}

/// A file or directory that cannot be used.
pub fn unusable(path: &Path, error: &(dyn std::error::Error + 'static)) -> Failure {
    Failure::new(Code::StateDirectory, format!("cannot use {}", path.display())).because(error)
}

pub fn unknown_member(name: &str) -> Failure {
    Failure::new(Code::UnknownNode, format!("member {name} not found")).fix(raftctl("member list"))
}

/// The error for a thread that the system has refused.
pub fn no_thread(error: &std::io::Error) -> Failure {
    Failure::new(Code::ClientFailed, "cannot create a thread")
        .because(error)
        .fix("raise the limits for memory and processes: `ulimit -v` and `ulimit -u` show them")
}

impl From<StopError> for Failure {
    fn from(error: StopError) -> Failure {
        match error {
            StopError::StillRunning { directory, .. } if process::is_hidden(&directory) => {
                Failure::new(Code::StillRunning, format!("{} is still running", directory.display()))
                    .cause(format!("it runs {}", process::HIDDEN))
                    .fix("run the same command there")
            }
            StopError::StillRunning { directory, source } => {
                let failure = Failure::new(Code::StillRunning, format!("{} is still running", directory.display()));
                source.map_or(failure.clone(), |source| failure.because(&source))
            }
            StopError::Remove { directory, source } => {
                Failure::new(Code::StateDirectory, format!("cannot remove {}", directory.display())).because(&source)
            }
            StopError::Unusable { directory, source } => unusable(&directory, &source),
            StopError::Unreadable(error) => error.into(),
        }
    }
}

impl From<LockError> for Failure {
    fn from(error: LockError) -> Failure {
        match &error {
            LockError::Held { .. } => Failure::new(Code::ClusterLocked, error.to_string())
                .cause("only one command at a time can change a cluster; nothing was done")
                .fix(("wait until it is done, then check `", raftctl("cluster ls"), "`")),
            LockError::Unusable { path, source } => {
                unusable(path, source).fix("check its permissions and its disk").or_try(OTHER_HOME)
            }
            LockError::Interrupted => Failure::interrupted("waiting for another command"),
            _ => Failure::new(Code::ClusterLocked, error.to_string())
                .cause("it did not finish in time; nothing was done")
                .fix(("wait until it has finished, then check `", raftctl("status"), "`")),
        }
    }
}
