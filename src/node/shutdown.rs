//! The end of a node: after the first signal it stops gracefully, after the second one immediately.

use core::time::Duration;

use raftctl_raft::Time;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::mpsc;

/// Time limit for stopping gracefully, in election timeouts: one for handing leadership over, the rest for a second
/// attempt, or for answering open requests.
const ELECTION_TIMEOUTS_MAX: u32 = 3;
/// Time limit while the user's program saves its state. Commands kill a node ten seconds after their signal.
const SAVING_TIME_MAX: Duration = Duration::from_secs(7);

/// What ends a node.
pub enum Shutdown {
    Signals {
        terminate: Signal,
        /// None if the process ignores SIGINT.
        interrupt: Option<Signal>,
    },
    /// Messages from the program in whose process the node runs. A closed channel counts as none.
    Requests(mpsc::Receiver<()>),
}

impl Shutdown {
    /// An ignored SIGINT stays ignored. A detached node gets no Ctrl-C, so for it SIGINT is always meant.
    ///
    /// # Errors
    /// The operating system refused to install a handler.
    pub fn install(supervision: super::Supervision) -> std::io::Result<Shutdown> {
        let is_detached = matches!(supervision, super::Supervision::Detached);
        let is_handled = is_detached || !raftctl_system::terminal::ignores(rustix::process::Signal::INT);
        let interrupt = is_handled.then(|| signal(SignalKind::interrupt())).transpose()?;
        Ok(Shutdown::Signals { terminate: signal(SignalKind::terminate())?, interrupt })
    }

    /// Completes with the name of the next signal.
    pub async fn signal(&mut self) -> &'static str {
        match self {
            Shutdown::Signals { terminate, interrupt } => tokio::select! {
                _ = terminate.recv() => "SIGTERM",
                Some(()) = async { interrupt.as_mut()?.recv().await } => "SIGINT",
            },
            Shutdown::Requests(requests) => match requests.recv().await {
                Some(()) => "a request of the program",
                None => std::future::pending().await,
            },
        }
    }
}

/// A graceful stop that is in progress.
pub struct Stopping {
    deadline: Time,
    saving_deadline: Time,
}

impl Stopping {
    pub fn begin(now: Time, election_timeout: Duration) -> Stopping {
        let deadline = now + election_timeout * ELECTION_TIMEOUTS_MAX;
        Stopping { deadline, saving_deadline: deadline.max(now + SAVING_TIME_MAX) }
    }

    /// A program gets more time, because its next version would otherwise run old calls again.
    pub fn deadline(&self, is_saving_program: bool) -> Time {
        if is_saving_program { self.saving_deadline } else { self.deadline }
    }
}
