//! Finds out whether a signal was sent to this process alone, or to its whole process group, as by Ctrl-C. In the
//! second case its command has got it already, and many programs skip their cleanup after a second signal.
//!
//! A signal does not say to whom it was sent. So a probe runs in the group: a `cat` that dies of each such signal. It is
//! no raftctl, so that `pkill raftctl` does not look like a signal to the group.

use std::convert::Infallible;
use std::future::pending;
use std::os::unix::process::ExitStatusExt as _;
use std::process::Stdio;
use std::time::Duration;

use raftctl_system::terminal::is_in_foreground;
use rustix::process::Signal;
use tokio::process::{Child, ChildStdin, Command};
use tokio::time::timeout;

use crate::processes::signals::Signals;

/// Time in which equal signals count as one. `timeout` signals first the process and then its group.
const MERGE_TIME: Duration = Duration::from_millis(100);

/// Time limit for the exit of a probe.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

pub struct Probe {
    process: Child,
    /// The probe exits when this is closed.
    input: ChildStdin,
}

impl Probe {
    /// None if the system cannot start one.
    pub fn start() -> Option<Probe> {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", "ulimit -c 0; exec cat"]).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        let mut process = shell.kill_on_drop(true).spawn().ok()?;
        Some(Probe { input: process.stdin.take()?, process })
    }

    /// Ends the probe, and returns the signal that it has died of, if any. None if probes do not work here.
    async fn signal_seen(mut self) -> Option<Option<i32>> {
        drop(self.input);
        match timeout(PROBE_TIMEOUT, self.process.wait()).await {
            Ok(Ok(status)) => (status.success() || status.signal().is_some()).then(|| status.signal()),
            Ok(Err(_)) => None,
            // It is stopped.
            Err(_) => Some(None),
        }
    }
}

/// Calls `pass_on` with each signal, and whether the whole group has got it.
pub async fn run(mut probe: Option<Probe>, signals: &mut Signals, mut pass_on: impl FnMut(Signal, bool)) -> Infallible {
    loop {
        let mut came = Vec::new();
        tokio::select! {
            signal = signals.next() => came.push(signal),
            () = exit_of(&mut probe) => {}
        }
        let collect = async {
            loop {
                let signal = signals.next().await;
                if !came.contains(&signal) {
                    came.push(signal);
                }
            }
        };
        let _: Result<Infallible, _> = timeout(MERGE_TIME, collect).await;
        let seen = match probe.take() {
            Some(old) => {
                let next = Probe::start();
                let seen = old.signal_seen().await;
                probe = next.filter(|_| seen.is_some());
                seen
            }
            None => None,
        };
        for signal in came {
            let to_group = match seen {
                Some(seen) => seen == Some(signal.as_raw()),
                // Without a probe, the terminal is the likely sender.
                None => matches!(signal, Signal::INT | Signal::QUIT) && is_in_foreground(),
            };
            pass_on(signal, to_group);
        }
    }
}

async fn exit_of(probe: &mut Option<Probe>) {
    match probe {
        // `Probe::signal_seen` reads the status again.
        Some(probe) => drop(probe.process.wait().await),
        None => pending().await,
    }
}
