//! Runs a command under a lock. However the command ends, all processes that it has started end before the lock is
//! released. If the lock is lost, this process ends them all.

use std::ffi::OsString;
use std::os::unix::ffi::OsStrExt as _;
use std::time::{Duration, Instant};

use tokio::process::Command;

use super::family::{Family, GRACE, wait, wait_for_end};
use super::guard;
use crate::Context;
use crate::child_process::{cannot_run, exit_of};
use crate::client::{Lock, LockError};
use crate::failure::{Exit, Failure};
use crate::locks::failure;
use crate::signals::Signals;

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
    let (family, mut guard) = Family::start(command_for(context, lock, arguments)).map_err(failed)?;
    let work = async {
        let ended = wait(&mut guard, signals).await;
        end_the_rest(context, &family, signals).await?;
        ended.map(exit_of).map_err(failed)
    };
    let lost = tokio::select! {
        biased;
        outcome = work => return outcome,
        lost = lock.lost() => lost,
    };
    let grace = match lost {
        // The command must end before another client can get the lock.
        LockError::NotRenewed { .. } => lock.time_to_stop().min(GRACE),
        _ => GRACE,
    };
    // Nothing is printed before this: the command may have filled the pipe of stderr.
    let running = family.end(grace, guard.id()).await;
    // Its exit code does not matter.
    let _ = guard.try_wait();
    let lost = failure("holding the lock", lost);
    let lost = lost.cause.unwrap_or(lost.what);
    match running.is_empty() {
        true => Err(Failure::new("E0520", "the lock was lost while the command ran, and the command was ended")
            .cause(lost)
            .fix("check what it has done, then run it again")),
        false => Err(still_running("the lock was lost while the command ran", &running).cause(lost)),
    }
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
    let running = family.end(GRACE, None).await;
    if running.is_empty() {
        if !left.is_empty() {
            context.printer.warning(format_args!("process {} outlived the command, and was ended", listed(&left)));
        }
        return Ok(());
    }
    context
        .printer
        .warning(format_args!("process {} cannot be ended; the lock is held until it exits", listed(&running)));
    let exited = async {
        while let left @ [_, ..] = &family.running()[..] {
            wait_for_end(left, Instant::now() + GRACE).await;
        }
    };
    tokio::select! {
        () = exited => Ok(()),
        () = signals.end() => Err(still_running("the lock ends with its lease", &running)),
    }
}

fn still_running(what: &str, running: &[u32]) -> Failure {
    let running = listed(running);
    Failure::new("E0520", format!("{what}, and process {running} cannot be ended"))
        .fix(format!("end it before another client takes the lock: kill -KILL {running}"))
}

fn listed(ids: &[u32]) -> String {
    ids.iter().map(u32::to_string).collect::<Vec<_>>().join(" ")
}

fn command_for(context: &Context, lock: &Lock, arguments: &[OsString]) -> Command {
    let mut command = guard::command(arguments, lock.time_to_stop().min(GRACE));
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
