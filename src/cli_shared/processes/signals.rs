//! Signal handlers of commands. A signal that the process was started to ignore gets none, as under `nohup`: a handler
//! would end the command, and its child processes would no longer inherit that the signal is ignored.

use std::future::{pending, poll_fn};
use std::io;
use std::task::Poll;

use raftctl_diagnostic::{Code, Failure};
use raftctl_system::terminal::ignores;
use rustix::process::Signal;
use tokio::signal::unix::{Signal as Stream, SignalKind, signal};

/// Signals that `Signals::listen` handles; `raftctl lock` and `cluster run` pass them on to their commands.
const HANDLED: [Signal; 6] = [Signal::INT, Signal::TERM, Signal::HUP, Signal::QUIT, Signal::USR1, Signal::USR2];

/// Signals that ask a command to end.
const ENDS: [Signal; 4] = [Signal::INT, Signal::TERM, Signal::HUP, Signal::QUIT];

pub struct Signals(Vec<(Signal, Stream)>);

impl Signals {
    /// Starts to listen for all signals that users send. Must be called inside a runtime.
    ///
    /// # Errors
    /// The operating system refused a signal handler.
    pub fn listen() -> Result<Signals, Failure> {
        Signals::of(&HANDLED)
    }

    /// As `listen`, for these signals.
    ///
    /// # Errors
    /// As `listen`.
    pub fn of(signals: &[Signal]) -> Result<Signals, Failure> {
        signals.iter().filter(|one| !ignores(**one)).try_fold(Signals(Vec::new()), |all, one| all.and(*one))
    }

    /// Also listens for a signal that the process may ignore, because raftctl itself depends on it.
    ///
    /// # Errors
    /// As `listen`.
    pub fn and(mut self, one: Signal) -> Result<Signals, Failure> {
        let failed =
            |error: io::Error| Failure::new(Code::ClientFailed, "cannot install a signal handler").because(&error);
        self.0.push((one, signal(SignalKind::from_raw(one.as_raw())).map_err(failed)?));
        Ok(self)
    }

    /// Waits for the next signal. Cancel safe.
    pub async fn next(&mut self) -> Signal {
        poll_fn(|context| {
            let mut came = self.0.iter_mut().filter_map(|(one, stream)| match stream.poll_recv(context) {
                Poll::Ready(Some(())) => Some(*one),
                _ => None,
            });
            came.next().map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }

    /// Waits for a signal that asks the command to end.
    pub async fn end(&mut self) {
        while !ENDS.contains(&self.next().await) {}
    }
}

/// Makes the exit codes of child processes available: the system discards them while SIGCHLD is ignored. Must be called
/// inside a runtime.
pub fn keep_exit_codes() -> io::Result<()> {
    // The handler stays installed.
    signal(SignalKind::child()).map(drop)
}

/// Waits for the next Ctrl-C.
pub async fn until_ctrl_c() {
    match Signals::of(&[Signal::INT]) {
        Ok(mut signals) => signals.end().await,
        // Without a handler, Ctrl-C ends the process.
        Err(_) => pending().await,
    }
}
