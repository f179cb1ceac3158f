//! Interrupts by users and schedulers: after Ctrl-C, SIGTERM or a closed terminal the command ends its work cleanly;
//! the second time the process exits at once.

use std::sync::mpsc;
use std::time::Duration;

use raftctl_diagnostic::{Code, Exit, Failure};
use rustix::process::Signal;
use tokio::sync::watch;

use crate::base::threads;
use crate::processes::signals::Signals;

/// Whether an interrupt has come. Cheap to clone; each clone can be awaited in another runtime.
#[derive(Clone)]
pub struct Interrupt(watch::Receiver<bool>);

impl Interrupt {
    /// Starts to listen for signals.
    ///
    /// # Errors
    /// The operating system refused a signal handler.
    pub fn listen() -> Result<Interrupt, Failure> {
        let (sender, receiver) = watch::channel(false);
        let (ready, listening) = mpsc::channel();
        // The thread ends with the process.
        threads::start(move || match listen(&sender, &ready) {
            Ok(()) => std::process::exit(i32::from(Exit::Interrupted.code())),
            // `listen` waits for this result, so it is always received.
            Err(error) => drop(ready.send(Err(error))),
        })?;
        listening.recv().map_err(|error| no_handler(&std::io::Error::other(error)))??;
        Ok(Interrupt(receiver))
    }

    pub fn is_over(&self) -> bool {
        *self.0.borrow()
    }

    /// Waits for an interrupt.
    pub async fn wait(&mut self) {
        if self.0.wait_for(|over| *over).await.is_err() {
            // The sender is gone, so no interrupt can come.
            core::future::pending::<()>().await;
        }
    }
}

/// A stream of every Ctrl-C from now on, for commands that continue after it.
///
/// # Errors
/// The operating system refused a signal handler.
pub fn ctrl_c() -> Result<Signals, Failure> {
    Signals::of(&[Signal::INT])
}

/// Waits until `timeout` has passed; without a timeout, forever.
pub async fn ended(timeout: Option<Duration>) {
    match timeout {
        Some(timeout) => tokio::time::sleep(timeout).await,
        None => core::future::pending().await,
    }
}

/// Returns after the second interrupt.
fn listen(sender: &watch::Sender<bool>, ready: &mpsc::Sender<Result<(), Failure>>) -> Result<(), Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.map_err(|error| no_handler(&error))?.block_on(async {
        let mut signals = Signals::of(&[Signal::INT, Signal::TERM, Signal::HUP])?;
        // `Interrupt::listen` has started this thread and still waits, so the message is always received.
        let _ = ready.send(Ok(()));
        for _ in 0..2 {
            signals.next().await;
            sender.send_replace(true);
        }
        Ok(())
    })
}

pub fn no_handler(error: &std::io::Error) -> Failure {
    Failure::new(Code::ClientFailed, "cannot install a signal handler").because(error)
}
