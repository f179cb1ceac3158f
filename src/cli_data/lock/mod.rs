//! `raftctl lock`: runs one command at a time, on whichever machine it is started.
//!
//! The lock is in the cluster (`client::Lock`). The command ends when the lock is lost, and the lock is released when
//! the command and all that it has started have ended. If this process is killed or stopped, `guard` ends them, and the lock is free
//! when its lease ends.

use std::ffi::OsString;
use std::time::Duration;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{self, bytes};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::locks::{self, LockView, failure, is_lost, print, release, take};
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::processes::child_process::{SIGNAL_DELAY_MAX, die_of_sigint};
use raftctl_cli_shared::processes::interrupt::ctrl_c;
use raftctl_cli_shared::processes::signals::Signals;
use raftctl_cli_shared::targets::selection;
use raftctl_client::{Lock, LockOptions};
use raftctl_diagnostic::{Code, Exit, Failure};
use tokio::time::timeout;

mod channel;
mod child;
mod family;
mod guard;

/// Run a command while holding a lock
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Coordinate programs"), add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl lock backup -- ./backup.sh
  raftctl lock backup --wait 0s -- ./backup.sh        exit with 5 if another client has the lock
  raftctl lock deploy --ttl 10s -- sh -c 'deploy --fencing-token \"$RAFTCTL_LOCK_TOKEN\"'
  raftctl lock maintenance                            hold the lock until Ctrl-C

Waiting clients get the lock in the order of their requests. The exit code is that of the command. If the lock is lost,
for example because this machine was suspended, the command is terminated, and the exit code is 5. The command may have
continued for a while without the lock, so the system that it writes to should refuse an outdated token. This cluster
does if `raftctl txn` has the condition `{ key: $RAFTCTL_LOCK_KEY, revision: $RAFTCTL_LOCK_TOKEN }`. `etcdctl lock` with
the same name and this command exclude each other.

When the command exits, every process that it has started gets SIGTERM, and SIGKILL after 5s. Only then is the lock
released. If the command exited before the lease ran out, you get its exit code.

SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1 and SIGUSR2 are forwarded to the command. Equal signals within 0.1s count as
one. Signals that were ignored at the start, as under nohup, stay ignored, except SIGPIPE and SIGCHLD. If Ctrl-C kills the
command, raftctl releases the lock and dies of SIGINT, so that a calling script stops.

If the holder fails, the lock is free when its lease expires. The command and its children get these signals:
  raftctl gets SIGKILL           SIGTERM at once, and SIGKILL within 5s
  the cluster is unreachable     SIGTERM when a sixth of the lease is left;
                                 SIGKILL within 5s, before the lease expires
  raftctl is stopped (Ctrl-Z)    the same, unless raftctl resumes in time
  the machine is suspended       SIGKILL when it resumes

A second raftctl process sends these signals. If both processes are killed or stopped, the command or its children can
outlive the lock. Only the fencing token protects against that.

The command gets the fencing token as RAFTCTL_LOCK_TOKEN, and the holder's key as RAFTCTL_LOCK_KEY.
It gets --cluster and --endpoint as RAFTCTL_CLUSTER and RAFTCTL_ENDPOINT, in place of their former values.
Without these options, each raftctl in the command selects its cluster by itself.

A lock does not make a scheduled job run only once: if many machines have it in their crontab, one can take the lock when
another has finished. Let the first machine write a key instead: `raftctl cas nightly/DATE HOST --absent --ttl 20h && job`.")]
pub struct Args {
    /// Name of the lock
    #[arg(value_name = "NAME")]
    pub name: OsString,

    /// Lease TTL: the time until the lock is free if this process is killed or cut off
    #[arg(long, value_name = "DURATION", value_parser = locks::ttl, default_value = "30s")]
    pub ttl: Duration,

    /// Maximum time to wait for the lock; `0s` to not wait [default: no limit]
    #[arg(long, value_name = "DURATION", value_parser = arguments::wait)]
    pub wait: Option<Duration>,

    /// The process that runs the command, which must exit with it
    #[arg(long, value_name = "PID", hide = true)]
    pub child_of: Option<u32>,

    /// Command to run, with its arguments
    #[arg(last = true, value_name = "CMD")]
    pub command: Vec<OsString>,
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    if let Some(parent) = arguments.child_of {
        return match arguments.name == guard::WORD {
            true => guard::run(parent, &arguments.command),
            false => guard::become_guarded(parent, &arguments.command),
        };
    }
    if arguments.name.is_empty() {
        return Err(
            Failure::new(Code::Usage, "the name of the lock is empty").fix("check whether a variable is not set")
        );
    }
    if arguments.command.is_empty() && std::env::args_os().next_back().is_some_and(|word| word == "--") {
        return Err(Failure::new(Code::Usage, "no command follows `--`")
            .fix("check whether a variable is not set; to hold the lock until Ctrl-C, leave out `--`"));
    }
    if arguments.wait.is_none()
        && context.global.timeout.is_some()
        && !context.global.from_environment.contains(&"timeout")
    {
        context.printer.note("--timeout limits each request; to limit the wait for the lock, use --wait");
    }
    selection::print_cluster_unless_named(context);
    let mut options = LockOptions::new(bytes(&arguments.name, false)?);
    options.ttl = arguments.ttl;
    remote::block_on(async {
        let mut signals = Signals::listen()?;
        let mut interrupt = ctrl_c()?;
        let exit = take_and_run(context, &options, &arguments, &mut signals).await?;
        match exit == Exit::Interrupted && timeout(SIGNAL_DELAY_MAX, interrupt.next()).await.is_ok() {
            true => Ok(die_of_sigint(context, Ok(exit))),
            false => Ok(exit),
        }
    })
}

async fn take_and_run(
    context: &Context,
    options: &LockOptions,
    arguments: &Args,
    signals: &mut Signals,
) -> Result<Exit, Failure> {
    let Some(mut lock) = take(context, options, arguments.wait, signals).await? else { return Ok(Exit::Interrupted) };
    let outcome = match arguments.command.is_empty() {
        true => hold(context, &mut lock, signals).await,
        false => child::run(context, &mut lock, &arguments.command, signals).await,
    };
    if !is_lost(&outcome) {
        // A stopped process may learn of its command's exit before it learns of the loss.
        if arguments.command.is_empty() || child::has_run_out(&lock) {
            release(context, lock, options).await;
        } else if locks::release_and_check(context, lock, options).await {
            return Err(Failure::new(Code::LockLost, "the lock was taken away, perhaps while the command ran")
                .fix("check what it has done, then run it again"));
        }
    }
    outcome
}

/// Holds the lock until an interrupt.
async fn hold(context: &Context, lock: &mut Lock, signals: &mut Signals) -> Result<Exit, Failure> {
    print(context, &LockView::new(lock.key(), lock.token(), lock.lease()))?;
    tokio::select! {
        lost = lock.lost() => Err(failure("holding the lock", lost)),
        () = signals.end() => Ok(Exit::Done),
    }
}
