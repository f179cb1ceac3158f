//! The end of a node: after the first signal it stops gracefully, after the second one immediately.

use core::time::Duration;

#[cfg(not(test))]
use tokio::signal::unix::{Signal, SignalKind, signal};

#[cfg(test)]
pub use super::test_node::Shutdown;
use crate::raft::Time;

/// Time limit for stopping gracefully, in election timeouts: one for handing leadership over, the rest for a second
/// attempt, or for answering open requests.
const ELECTION_TIMEOUTS_MAX: u32 = 3;

/// The signals that end a node. Nodes in the process of a test get none.
#[cfg(not(test))]
pub struct Shutdown {
    terminate: Signal,
    /// None if the process ignores SIGINT.
    interrupt: Option<Signal>,
}

#[cfg(not(test))]
impl Shutdown {
    /// An ignored SIGINT stays ignored. A detached node gets no Ctrl-C, so for it SIGINT is always meant.
    ///
    /// # Errors
    /// The operating system refused to install a handler.
    pub fn install(supervision: super::Supervision) -> std::io::Result<Shutdown> {
        let is_detached = matches!(supervision, super::Supervision::Detached);
        let is_handled = is_detached || !crate::system::terminal::ignores(rustix::process::Signal::INT);
        let interrupt = is_handled.then(|| signal(SignalKind::interrupt())).transpose()?;
        Ok(Shutdown { terminate: signal(SignalKind::terminate())?, interrupt })
    }

    /// Completes with the name of the next signal.
    pub async fn signal(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminate.recv() => "SIGTERM",
            Some(()) = async { self.interrupt.as_mut()?.recv().await } => "SIGINT",
        }
    }
}

/// A graceful stop that is in progress.
pub struct Stopping {
    deadline: Time,
}

impl Stopping {
    pub fn begin(now: Time, election_timeout: Duration) -> Stopping {
        Stopping { deadline: now + election_timeout * ELECTION_TIMEOUTS_MAX }
    }

    pub fn deadline(&self) -> Time {
        self.deadline
    }

    pub fn has_timed_out(&self, now: Time) -> bool {
        now >= self.deadline
    }
}
