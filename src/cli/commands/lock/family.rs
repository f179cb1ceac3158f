//! A command and all processes that it starts, also those whose parents have exited: waits for them, and ends them.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::io;
use std::pin::pin;
use std::process::ExitStatus;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, WaitOptions, waitpid};
use tokio::process::{Child, Command};
use tokio::signal::unix::{SignalKind, signal};

use crate::signals::Signals;
use crate::system::parent::Orphans;
use crate::system::process::{self, Kinship, ProcessHandle};
use crate::system::terminal::is_in_foreground;

/// Longest time between SIGTERM and SIGKILL.
pub(super) const GRACE: Duration = Duration::from_secs(5);

/// Interval between two checks whether processes have ended.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Time after the exit of a process that was given to this one, until its exit code is taken.
const REAP_DELAY: Duration = Duration::from_millis(100);

/// The command and the processes that it starts.
pub(super) struct Family {
    /// Processes below this one that the command has not started: a shell that has become this program may have started
    /// others before.
    strangers: BTreeSet<u32>,
    orphans: Orphans,
}

impl Family {
    /// Starts the command.
    pub(super) fn start(mut command: Command) -> io::Result<(Family, Child)> {
        let strangers = below(std::process::id(), &BTreeSet::new()).into_iter().collect();
        let family = Family { strangers, orphans: Orphans::of(command.as_std_mut())? };
        Ok((family, command.spawn()?))
    }

    pub(super) fn running(&self) -> Vec<ProcessHandle> {
        let ids: BTreeSet<u32> =
            below(std::process::id(), &self.strangers).into_iter().chain(self.orphans.elsewhere()).collect();
        ids.into_iter().filter_map(|id| ProcessHandle::open(id).ok()).collect()
    }

    /// Ends all processes: with SIGTERM, and after `grace` with SIGKILL. Returns the ids of those that continue
    /// nevertheless, such as processes of another user.
    ///
    /// `relay` gets no SIGTERM: it would pass it on, and many programs skip their cleanup after a second one.
    pub(super) async fn end(&self, grace: Duration, relay: Option<u32>) -> Vec<u32> {
        // A stopped process handles the signal only when it continues.
        for (signals, time_max) in [(&[Signal::TERM, Signal::CONT][..], grace), (&[Signal::KILL], GRACE)] {
            let until = Instant::now() + time_max;
            // A process may start another one just before it gets the signal, so this looks again.
            while Instant::now() < until {
                let running = self.running();
                if running.is_empty() {
                    return Vec::new();
                }
                for (one, signal) in running.iter().flat_map(|one| signals.iter().map(move |signal| (one, *signal))) {
                    if signal != Signal::TERM || relay != Some(one.pid()) {
                        // The next look finds processes that have not ended.
                        let _ = one.signal(signal);
                    }
                }
                wait_for_end(&running, until).await;
            }
        }
        self.running().iter().map(ProcessHandle::pid).collect()
    }
}

pub(super) async fn wait_for_end(family: &[ProcessHandle], until: Instant) {
    while Instant::now() < until && !family.iter().all(ProcessHandle::has_exited) {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Waits until the child exits, and passes signals on to it.
pub(super) async fn wait(child: &mut Child, signals: &mut Signals) -> io::Result<ExitStatus> {
    let mut reaping = pin!(reap_orphans(child.id()));
    loop {
        tokio::select! {
            biased;
            ended = child.wait() => return ended,
            signal = signals.next() => forward(child, signal),
            Err(error) = &mut reaping => return Err(error),
        }
    }
}

fn forward(child: &Child, signal: Signal) {
    // The terminal has sent Ctrl-C to the command as well, which is in the same process group.
    if matches!(signal, Signal::INT | Signal::QUIT) && is_in_foreground() {
        return;
    }
    // The child was not waited for, so its id still belongs to it. The signal fails only if the command has ended.
    if let Some(pid) = child.id().and_then(|id| Pid::from_raw(id.cast_signed())) {
        let _ = rustix::process::kill_process(pid, signal);
    }
}

/// The ids of all descendants of a process, without these and theirs.
fn below(root: u32, without: &BTreeSet<u32>) -> Vec<u32> {
    let mut children: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
    for one in process::all().iter().filter(|one| !without.contains(&one.pid)) {
        children.entry(one.parent).or_default().push(one.pid);
    }
    let (mut found, mut open) = (Vec::new(), children.remove(&root).unwrap_or_default());
    while let Some(id) = open.pop() {
        found.push(id);
        open.extend(children.remove(&id).unwrap_or_default());
    }
    found
}

/// Takes the exit codes of processes that the system has given to this one because their parents have exited. Otherwise
/// these processes would stay in the system's list until this one ends.
async fn reap_orphans(command: Option<u32>) -> io::Result<Infallible> {
    let mut exits = signal(SignalKind::child())?;
    loop {
        exits.recv().await;
        tokio::time::sleep(REAP_DELAY).await;
        let own = std::process::id();
        let is_orphan = |one: &&Kinship| one.state == 'Z' && one.parent == own && Some(one.pid) != command;
        for one in process::all().iter().filter(is_orphan) {
            if let Some(id) = Pid::from_raw(one.pid.cast_signed()) {
                // It fails only if the exit code was taken already.
                let _ = waitpid(Some(id), WaitOptions::NOHANG);
            }
        }
    }
}
