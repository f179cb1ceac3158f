//! Threads for the work on several hosts. Users may have limits, and then the system provides no thread.

use std::thread::JoinHandle;

use raftctl_cluster::failures::no_thread;
use raftctl_diagnostic::Failure;

/// Does the work for all items at once.
///
/// # Errors
/// The system provides no thread.
pub fn at_once<I: Send, T: Send>(
    items: impl IntoIterator<Item = I>,
    work: impl Fn(I) -> T + Sync,
) -> Result<Vec<T>, Failure> {
    std::thread::scope(|scope| {
        let start = |item| std::thread::Builder::new().spawn_scoped(scope, || work(item));
        let started: Result<Vec<_>, _> = items.into_iter().map(start).collect();
        let ended = started.map_err(|error| no_thread(&error))?.into_iter().map(|thread| thread.join());
        Ok(ended.map(|result| result.unwrap_or_else(|panic| std::panic::resume_unwind(panic))).collect())
    })
}

/// `at_once`, with the first failure as the result.
pub fn on_all<I: Send, T: Send>(
    items: impl IntoIterator<Item = I>,
    work: impl Fn(I) -> Result<T, Failure> + Sync,
) -> Result<Vec<T>, Failure> {
    at_once(items, work)?.into_iter().collect()
}

pub(crate) fn start<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<JoinHandle<T>, Failure> {
    std::thread::Builder::new().spawn(work).map_err(|error| no_thread(&error))
}
