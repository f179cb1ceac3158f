//! A command and all processes that it starts, also those whose parents have exited: waits for them, and ends them.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::io;
use std::time::{Duration, Instant};

use raftctl_cli_shared::processes::signals::keep_exit_codes;
use raftctl_system::parent::Orphans;
use raftctl_system::process::{self, ProcessEntry, ProcessHandle};
use rustix::process::{Pid, Signal, WaitOptions, waitpid};
use tokio::process::{Child, Command};
use tokio::signal::unix::{SignalKind, signal};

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
    /// The guard, which is no part of the command.
    guard: Option<ProcessHandle>,
}

impl Family {
    /// Starts the command.
    pub(super) fn start(mut command: Command) -> io::Result<(Family, Child)> {
        keep_exit_codes()?;
        let strangers = below(std::process::id(), &BTreeSet::new()).into_iter().collect();
        let family = Family { strangers, orphans: Orphans::of(command.as_std_mut())?, guard: None };
        Ok((family, command.spawn()?))
    }

    /// Starts the guard, which starts the command.
    pub(super) fn start_guarded(guard: Command) -> io::Result<(Family, Child)> {
        let (family, guard) = Family::start(guard)?;
        Ok((Family { guard: guard.id().and_then(|id| ProcessHandle::open(id).ok()), ..family }, guard))
    }

    pub(super) fn running(&self) -> Vec<ProcessHandle> {
        // This process also adopts the orphans of strangers. Those of the command go to the guard while that lives.
        let guarded = self.guard.as_ref().map(|guard| (below(guard.pid(), &BTreeSet::new()), guard));
        let descendants = match guarded {
            Some((descendants, guard)) if !guard.has_exited() => descendants,
            _ => below(std::process::id(), &self.strangers),
        };
        let ids: BTreeSet<u32> = descendants.into_iter().chain(self.orphans.elsewhere()).collect();
        let guard = self.guard.as_ref().map(ProcessHandle::pid);
        ids.into_iter().filter(|id| Some(*id) != guard).filter_map(|id| ProcessHandle::open(id).ok()).collect()
    }

    /// Ends all processes: with SIGTERM, and after `grace` with SIGKILL. Returns the ids of those that continue
    /// nevertheless, such as processes of another user.
    pub(super) async fn end(&self, grace: Duration) -> Vec<u32> {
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
                    // The next look finds processes that have not ended.
                    let _ = one.signal(signal);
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
pub(super) async fn reap_orphans(command: Option<u32>) -> io::Result<Infallible> {
    let mut exits = signal(SignalKind::child())?;
    loop {
        exits.recv().await;
        tokio::time::sleep(REAP_DELAY).await;
        let own = std::process::id();
        let is_orphan = |one: &&ProcessEntry| one.state == 'Z' && one.parent == own && Some(one.pid) != command;
        for one in process::all().iter().filter(is_orphan) {
            if let Some(id) = Pid::from_raw(one.pid.cast_signed()) {
                // It fails only if the exit code was taken already.
                let _ = waitpid(Some(id), WaitOptions::NOHANG);
            }
        }
    }
}
