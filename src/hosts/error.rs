//! Failures about files, on this machine or on a host.

use std::io;
use std::path::Path;

use raftctl_diagnostic::{Code, Failure};

/// The error for a file that cannot be read. `shown` is its name in messages.
pub fn unreadable(shown: &str, error: &io::Error) -> Failure {
    Failure::new(Code::Unreadable, format!("cannot read {shown}")).because(error)
}

pub fn unwritable(path: &Path, error: &io::Error) -> Failure {
    Failure::new(Code::Unwritable, format!("cannot write {}", path.display())).because(error)
}
