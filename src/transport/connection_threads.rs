//! Threads that serve TCP connections on machines with many cores, so that system calls, encryption and parsing do not
//! take time from the thread that accepts them.

use std::io;
use std::num::NonZero;

use tokio::runtime::{Builder, Handle};
use tokio::sync::watch;

/// Overrides the number of threads for each port.
pub const THREADS_VARIABLE: &str = "RAFTCTL_CONNECTION_THREADS";

/// With fewer cores, further threads would only compete with the event loop and the journal.
const CORES_MIN: usize = 4;

/// More threads than these deliver more requests than one event loop can take.
const THREADS_MAX: usize = 8;

/// Number of connections that stay on the accepting thread. A few clients would only lose time between threads.
const CONNECTIONS_KEPT: usize = 8;

/// The threads of one port. They end when this is dropped.
pub struct ConnectionThreads {
    runtimes: Vec<Handle>,
    next: usize,
    _running: watch::Sender<()>,
}

/// The number of threads for each port of this process.
///
/// # Errors
/// The environment variable has an invalid value.
pub fn configured_count() -> io::Result<usize> {
    let text = std::env::var_os(THREADS_VARIABLE).unwrap_or_default();
    count(&text.to_string_lossy(), std::thread::available_parallelism().map_or(1, NonZero::get))
}

fn count(configured: &str, cores: usize) -> io::Result<usize> {
    match configured.parse() {
        Ok(count) if count <= THREADS_MAX => Ok(count),
        _ if configured.is_empty() => Ok(if cores < CORES_MIN { 0 } else { (cores / 2).min(THREADS_MAX) }),
        _ => Err(io::Error::other(format!(
            "{THREADS_VARIABLE} is {configured:?}; set it to a number from 0 to {THREADS_MAX}"
        ))),
    }
}

impl ConnectionThreads {
    pub fn start(name: &str, count: usize) -> io::Result<ConnectionThreads> {
        let running = watch::Sender::new(());
        let start = |number| {
            let (mut dropped, (started, handle)) = (running.subscribe(), std::sync::mpsc::channel());
            // The thread builds its own runtime: after a failure, an asynchronous caller could not drop one.
            let run = move || match Builder::new_current_thread().enable_all().build() {
                Ok(runtime) => drop((started.send(Ok(runtime.handle().clone())), runtime.block_on(dropped.changed()))),
                Err(error) => drop(started.send(Err(error))),
            };
            std::thread::Builder::new().name(format!("{name}-{number}")).spawn(run)?;
            handle.recv().map_err(io::Error::other)?
        };
        Ok(ConnectionThreads {
            runtimes: (0..count).map(start).collect::<io::Result<_>>()?,
            next: 0,
            _running: running,
        })
    }

    pub fn runtimes(&self) -> &[Handle] {
        &self.runtimes
    }

    /// The runtime for a new connection while `open` others exist, and its number unless it is that of the caller.
    pub fn choose(&mut self, open: usize) -> (Handle, Option<usize>) {
        if open < CONNECTIONS_KEPT || self.runtimes.is_empty() {
            return (Handle::current(), None);
        }
        self.next = (self.next + 1) % self.runtimes.len();
        (self.runtimes[self.next].clone(), Some(self.next))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_threads_follows_the_cores_unless_it_is_set() {
        assert_eq!([1, 3, 4, 64].map(|cores| count("", cores).unwrap()), [0, 0, 2, 8]);
        assert_eq!(["0", "3", "9", "many"].map(|text| count(text, 16).ok()), [Some(0), Some(3), None, None]);
    }
}
