//! Runs a command under a lock. When the lock is lost, this process ends the command and all that it has started, also
//! those processes whose parents have exited. When this process dies, the command gets SIGTERM, but not the processes
//! that the command has started.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::ffi::OsString;
use std::os::unix::ffi::OsStrExt as _;
use std::pin::pin;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, WaitOptions, waitpid};
use tokio::process::{Child, Command};
use tokio::signal::unix::{SignalKind, signal};

use crate::Context;
use crate::child_process::{cannot_run, child_step, exit_of};
use crate::client::{Lock, LockError};
use crate::failure::{Exit, Failure};
use crate::locks::failure;
use crate::signals::Signals;
use crate::system::parent::Orphans;
use crate::system::process::{self, Kinship, ProcessHandle};
use crate::system::terminal::is_in_foreground;

/// Time for the command to end by itself after the lock is lost.
const GRACE: Duration = Duration::from_secs(5);

/// Interval between two checks whether the command has ended.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Time after the exit of a process that was given to this one, until its exit code is taken.
const REAP_DELAY: Duration = Duration::from_millis(100);

/// Runs the command until it ends or the lock is lost.
pub(super) async fn run(
    context: &Context,
    lock: &mut Lock,
    arguments: &[OsString],
    signals: &mut Signals,
) -> Result<Exit, Failure> {
    let mut command = command_for(context, lock, arguments);
    let started = Family::of(&mut command).and_then(|family| Ok((family, command.spawn()?)));
    let (family, mut child) = started.map_err(|error| cannot_run(&arguments[0], &error))?;
    let mut reaping = pin!(reap_orphans(child.id()));
    let lost = loop {
        tokio::select! {
            biased;
            ended = child.wait() => return ended.map(exit_of).map_err(|error| cannot_run(&arguments[0], &error)),
            lost = lock.lost() => break lost,
            signal = signals.next() => forward(&child, signal),
            failed = &mut reaping => match failed {
                Ok(never) => match never {},
                Err(error) => return Err(cannot_run(&arguments[0], &error)),
            },
        }
    };
    context.printer.warning(format_args!("the lock was lost: {lost}; ending the command"));
    let grace = match lost {
        // The command must end before another client can get the lock.
        LockError::NotRenewed { .. } => lock.time_to_stop().min(GRACE),
        _ => GRACE,
    };
    let running = end(&family, grace).await;
    // Its exit code does not matter.
    let _ = child.try_wait();
    let lost = failure("holding the lock", lost);
    let lost = lost.cause.unwrap_or(lost.what);
    if running.is_empty() {
        return Err(Failure::new("E0520", "the lock was lost while the command ran, and the command was ended")
            .cause(lost)
            .fix("check what it has done, then run it again"));
    }
    let running = running.join(" ");
    Err(Failure::new(
        "E0520",
        format!("the lock was lost while the command ran, and process {running} cannot be ended"),
    )
    .cause(lost)
    .fix(format!("end it before another client takes the lock: kill -KILL {running}")))
}

fn command_for(context: &Context, lock: &Lock, arguments: &[OsString]) -> Command {
    let mut command = Command::from(child_step(arguments, "lock", &["-"]));
    command.env("RAFTCTL_LOCK_TOKEN", lock.token().to_string());
    // An environment variable cannot contain a zero byte.
    if !lock.key().contains(&0) {
        command.env("RAFTCTL_LOCK_KEY", std::ffi::OsStr::from_bytes(lock.key()));
    }
    // The token is only meaningful in this cluster.
    let global = &context.global;
    if let Some(name) = &global.cluster {
        command.env_remove("RAFTCTL_ENDPOINT").env("RAFTCTL_CLUSTER", name);
    }
    if !global.endpoint.is_empty() {
        command.env_remove("RAFTCTL_CLUSTER").env("RAFTCTL_ENDPOINT", global.endpoint.join(","));
    }
    match &global.identity {
        Some(identity) => command.env("RAFTCTL_IDENTITY", identity),
        // An identity in the environment may belong to another cluster.
        None => command.env_remove("RAFTCTL_IDENTITY"),
    };
    command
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

/// Ends the command and all processes that it has started: first with a polite signal, after `grace` by force. Returns
/// the ids of processes that continue nevertheless, such as those of another user.
async fn end(family: &Family, grace: Duration) -> Vec<String> {
    // A stopped process handles the signal only when it continues.
    for (signals, time_max) in [(&[Signal::TERM, Signal::CONT][..], grace), (&[Signal::KILL], GRACE)] {
        let until = Instant::now() + time_max;
        // A process may start another one just before it gets the signal, so this looks again.
        while Instant::now() < until {
            let running = family.running();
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
    family.running().iter().map(|one| one.pid().to_string()).collect()
}

async fn wait_for_end(family: &[ProcessHandle], until: Instant) {
    while Instant::now() < until && !family.iter().all(ProcessHandle::has_exited) {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// The command and the processes that it starts.
struct Family {
    /// Processes below this one that the command has not started: a shell that has become this program may have started
    /// others before.
    strangers: BTreeSet<u32>,
    orphans: Orphans,
}

impl Family {
    /// To be called before the command starts.
    fn of(command: &mut Command) -> std::io::Result<Family> {
        let strangers = below(std::process::id(), &BTreeSet::new()).into_iter().collect();
        Ok(Family { strangers, orphans: Orphans::of(command.as_std_mut())? })
    }

    fn running(&self) -> Vec<ProcessHandle> {
        let ids: BTreeSet<u32> =
            below(std::process::id(), &self.strangers).into_iter().chain(self.orphans.elsewhere()).collect();
        ids.into_iter().filter_map(|id| ProcessHandle::open(id).ok()).collect()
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
async fn reap_orphans(command: Option<u32>) -> std::io::Result<Infallible> {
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
