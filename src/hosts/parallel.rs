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
    let mut slots: Vec<(Option<I>, Option<T>)> = items.into_iter().map(|item| (Some(item), None)).collect();
    let mut jobs: Vec<Job<'_>> = Vec::new();
    for (item, result) in &mut slots {
        jobs.push(Box::new(|| *result = item.take().map(&work)));
    }
    run_all(jobs)?;
    Ok(slots.into_iter().filter_map(|(_, result)| result).collect())
}

/// Work is boxed, because otherwise the start of a thread would be compiled again for each caller.
type Job<'a> = Box<dyn FnOnce() + Send + 'a>;

fn run_all(jobs: Vec<Job<'_>>) -> Result<(), Failure> {
    std::thread::scope(|scope| {
        let start = |job| std::thread::Builder::new().spawn_scoped(scope, job);
        let started: Result<Vec<_>, _> = jobs.into_iter().map(start).collect();
        for thread in started.map_err(|error| no_thread(&error))? {
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        }
        Ok(())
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
    let work: Box<dyn FnOnce() -> T + Send> = Box::new(work);
    std::thread::Builder::new().spawn(work).map_err(|error| no_thread(&error))
}
