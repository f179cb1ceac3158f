//! Runs a command under a lock. However the command ends, all processes that it has started end before the lock is
//! released. If the lock is lost, the guard ends them all.

use std::ffi::OsString;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::net::UnixStream;
use std::os::unix::process::ExitStatusExt as _;
use std::pin::pin;
use std::process::ExitStatus;
use std::time::{Duration, Instant};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::locks::failure;
use raftctl_cli_shared::processes::child_process::{cannot_run, exit_of};
use raftctl_cli_shared::processes::signal_relay::{self, Probe};
use raftctl_cli_shared::processes::signals::Signals;
use raftctl_client::{Lock, LockError};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_system::clock::since_boot;
use rustix::process::Signal;
use tokio::process::Command;
use tokio::sync::{Notify, mpsc};
use tokio::time::timeout;

use super::channel::{Channel, Message};
use super::family::{Family, GRACE, wait_for_end};
use super::guard;

/// Longest time until the guard learns of a renewal.
const CONFIRM_INTERVAL: Duration = Duration::from_millis(100);

/// Time between SIGKILL and the end of the lease, in which processes die. Short leases leave less.
const KILL_MARGIN: Duration = Duration::from_secs(1);

/// Time after the end of the command in which its other processes may end by themselves, such as a `tee` of its output.
const LINGER_TIME: Duration = Duration::from_millis(500);

/// Runs the command until it ends or the lock is lost. After an error with the code E0520, the lock must not be released.
pub(super) async fn run(
    context: &Context,
    lock: &mut Lock,
    arguments: &[OsString],
    signals: &mut Signals,
) -> Result<Exit, Failure> {
    let failed = |error| cannot_run(&arguments[0], &error);
    let (own_end, other_end) = UnixStream::pair().map_err(failed)?;
    let mut command = command_for(context, lock, arguments);
    command.stdin(OwnedFd::from(other_end));
    let (family, mut guard) = Family::start_guarded(command).map_err(failed)?;
    // The probe starts after the guard and before the command, so each signal that it sees has reached one of them.
    let probe = Probe::start();
    let mut channel = Channel::to_guard(own_end).map_err(failed)?;
    let (sender, mut to_guard) = mpsc::unbounded_channel();
    // The loop below empties the queue, so it stays short.
    let pass_on = |signal: Signal, to_group| _ = sender.send(Message::Signal { number: signal.as_raw(), to_group });
    let (exited, mut exit) = (Notify::new(), None);
    let outcome = {
        let work = async {
            tokio::select! {
                never = signal_relay::run(probe, signals, pass_on) => match never {},
                () = exited.notified() => end_the_rest(context, &family, signals).await,
            }
        };
        let (mut work, mut confirmed) = (pin!(work), None);
        loop {
            let deadline = deadline_of(lock);
            if confirmed.replace(deadline) != Some(deadline) {
                channel.send(deadline);
            }
            tokio::select! {
                biased;
                message = channel.next(), if exit.is_none() => {
                    exit = Some(match message {
                        Some(Message::Exited { status }) => exit_of(ExitStatus::from_raw(status)),
                        Some(_) => break Err(LockError::NotRenewed { after: lock.ttl() - lock.time_to_stop() }),
                        None => exit_of(guard.wait().await.map_err(failed)?),
                    });
                    exited.notify_one();
                }
                ended = &mut work => break Ok(ended.map(|()| exit.expect("the command has exited"))),
                Some(message) = to_guard.recv() => channel.send(message),
                lost = timeout(CONFIRM_INTERVAL, lock.lost()) => if let Ok(lost) = lost {
                    break Err(lost);
                },
            }
        }
    };
    let outcome = match outcome {
        Ok(outcome) => outcome,
        Err(lost) => end_after_loss(lost, exit, lock, &family, &mut channel).await,
    };
    // It fails if the guard has exited.
    let _ = guard.kill().await;
    outcome
}

/// The times at which the command gets SIGTERM and SIGKILL unless the lease is renewed.
fn times_to_end(lock: &Lock) -> (Duration, Duration) {
    let (lease_end, time_to_stop) = (lock.safe_until().since_boot(), lock.time_to_stop());
    (lease_end.saturating_sub(time_to_stop), lease_end.saturating_sub(KILL_MARGIN.min(time_to_stop / 2)))
}

/// Whether the lease has not been renewed in time.
pub(super) fn has_run_out(lock: &Lock) -> bool {
    since_boot() >= times_to_end(lock).0
}

fn deadline_of(lock: &Lock) -> Message {
    let (term_at, kill_at) = times_to_end(lock);
    Message::Deadline { term_at, kill_at }
}

/// Has the guard end the command, so that it gets SIGTERM only once, and ends what the guard has not. A command that
/// had exited before the lease ran out keeps its exit code.
async fn end_after_loss(
    lost: LockError,
    mut exit: Option<Exit>,
    lock: &Lock,
    family: &Family,
    channel: &mut Channel,
) -> Result<Exit, Failure> {
    // A lock that is lost earlier was taken away, and the time of that is unknown.
    let has_run_out = has_run_out(lock);
    // Nothing is printed here: the command may have filled the pipe of stderr.
    channel.send(Message::End);
    let kill_at = times_to_end(lock).1.min(since_boot() + GRACE);
    let grace = || kill_at.saturating_sub(since_boot());
    let reports = async {
        while let Some(message) = channel.next().await.filter(|message| *message != Message::Ended) {
            if let Message::Exited { status } = message {
                exit = Some(exit_of(ExitStatus::from_raw(status)));
            }
        }
    };
    // The next line handles a guard that is dead or stopped.
    let _ = timeout(grace().max(CONFIRM_INTERVAL), reports).await;
    let running = family.end(grace()).await;
    if let Some(exit) = exit.filter(|_| has_run_out && running.is_empty()) {
        return Ok(exit);
    }
    let lost = failure("holding the lock", lost);
    let lost = lost.cause.unwrap_or(lost.what);
    Err(match running.is_empty() {
        true => Failure::new(Code::LockLost, "the lock was lost while the command ran, and the command was terminated")
            .cause(lost)
            .fix("check what it has done, then run it again"),
        false => still_running("the lock was lost while the command ran", &running).cause(lost),
    })
}

/// Ends the processes that the command has left behind, and waits for those that cannot be ended.
///
/// # Errors
/// A signal has ended that wait.
async fn end_the_rest(context: &Context, family: &Family, signals: &mut Signals) -> Result<(), Failure> {
    let left = family.running();
    if left.is_empty() {
        return Ok(());
    }
    wait_for_end(&left, Instant::now() + LINGER_TIME).await;
    let left: Vec<u32> = family.running().iter().map(|one| one.pid()).collect();
    let running = family.end(GRACE).await;
    if running.is_empty() {
        if !left.is_empty() {
            context.printer.warning(format_args!("process {} outlived the command, and was terminated", listed(&left)));
        }
        return Ok(());
    }
    context
        .printer
        .warning(format_args!("process {} cannot be killed; the lock is held until it exits", listed(&running)));
    let exited = async {
        while let left @ [_, ..] = &family.running()[..] {
            wait_for_end(left, Instant::now() + GRACE).await;
        }
    };
    tokio::select! {
        () = exited => Ok(()),
        () = signals.end() => Err(still_running("the lock is released when its lease expires", &running)),
    }
}

fn still_running(what: &str, running: &[u32]) -> Failure {
    let running = listed(running);
    Failure::new(Code::LockLost, format!("{what}, and process {running} cannot be killed"))
        .fix(format!("kill it before another client takes the lock: kill -KILL {running}"))
}

fn listed(ids: &[u32]) -> String {
    ids.iter().map(u32::to_string).collect::<Vec<_>>().join(" ")
}

fn command_for(context: &Context, lock: &Lock, arguments: &[OsString]) -> Command {
    let mut command = guard::command(arguments);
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
        // The command may change its directory.
        Some(identity) => command.env("RAFTCTL_IDENTITY", std::path::absolute(identity).as_ref().unwrap_or(identity)),
        // An identity in the environment may belong to another cluster.
        None => command.env_remove("RAFTCTL_IDENTITY"),
    };
    command
}
