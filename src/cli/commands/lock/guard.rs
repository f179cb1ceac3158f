//! The process between the holder of a lock and its command. If the holder is killed, this process ends the command and
//! all that it has started, before the lease ends and another client gets the lock.

use std::ffi::OsString;
use std::os::unix::process::parent_id;
use std::time::Duration;

use tokio::process::Command;

use super::family::{Family, wait};
use crate::child_process::{cannot_run, child_step, exit_of};
use crate::failure::{Exit, Failure};
use crate::remote;
use crate::signals::Signals;

/// Word in the place of the lock's name that tells `lock --child-of` to be the guard.
pub(super) const WORD: &str = "guard";

/// Interval between two checks whether the holder still runs.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// The command that starts a guard for `command`. `grace` is the time between SIGTERM and SIGKILL.
pub(super) fn command(command: &[OsString], grace: Duration) -> Command {
    Command::from(child_step(command, "lock", &[WORD, "--wait", &format!("{}ms", grace.as_millis())]))
}

/// Runs the command, and exits with its exit code.
pub(super) fn run(holder: u32, command: &[OsString], grace: Duration) -> Result<Exit, Failure> {
    let program = command.first().ok_or_else(|| Failure::new("E0101", "--child-of needs a command"))?;
    let failed = |error| cannot_run(program, &error);
    remote::block_on(async {
        let mut signals = Signals::listen()?;
        if parent_id() != holder {
            return Ok(Exit::Interrupted);
        }
        // The command still gets SIGTERM if both this process and the holder are killed.
        let (family, mut child) = Family::start(child_step(command, "lock", &["-"]).into()).map_err(failed)?;
        let orphaned = async {
            while parent_id() == holder {
                tokio::time::sleep(CHECK_INTERVAL).await;
            }
        };
        let outcome = tokio::select! {
            ended = wait(&mut child, &mut signals) => ended.map(exit_of).map_err(failed),
            () = orphaned => Ok(Exit::Interrupted),
        };
        if parent_id() != holder {
            family.end(grace, None).await;
        }
        outcome
    })
}
