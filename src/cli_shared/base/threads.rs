//! Starts threads for commands. Users may have limits for processes and memory, and then the system provides no thread.

use std::thread::{Builder, JoinHandle};

use raftctl_diagnostic::Failure;

/// Starts a thread.
///
/// # Errors
/// The system provides no thread.
pub fn start<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<JoinHandle<T>, Failure> {
    Builder::new().spawn(work).map_err(|error| unavailable(&error))
}

/// The failure of a command that needs a thread.
pub fn unavailable(error: &std::io::Error) -> Failure {
    raftctl_cluster::failures::no_thread(error)
}
