//! The process between the holder of a lock and its command. It ends the command and all that it has started before
//! another client can get the lock: when the holder says so, dies, or does not confirm a renewal in time.
//!
//! The guard has a session of its own, so that SIGKILL or Ctrl-Z for the job does not reach it. The command stays in the
//! process group of the holder, and keeps the terminal.

use std::ffi::OsString;
use std::io;
use std::os::unix::process::{ExitStatusExt as _, parent_id};
use std::pin::pin;
use std::time::Duration;

use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::processes::child_process::{become_command, cannot_run, child_step};
use raftctl_cli_shared::processes::signals::Signals;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_system::clock::since_boot;
use raftctl_system::process::group_of;
use rustix::process::{Pid, Signal, kill_process, setsid};
use tokio::process::{Child, Command};

use super::channel::{Channel, Message};
use super::family::{Family, GRACE, reap_orphans};

/// Word in the place of the lock's name that tells `lock --child-of` to be the guard.
pub(super) const WORD: &str = "guard";

/// Longest time between two looks at the clock. Timers stop while this machine sleeps, but the lease does not.
const CLOCK_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Interval between two checks whether the guard has left the process group.
const START_CHECK_INTERVAL: Duration = Duration::from_millis(1);

/// The command that starts a guard for `command`.
pub(super) fn command(command: &[OsString]) -> Command {
    Command::from(child_step(command, "lock", &[WORD]))
}

/// Runs the command. Unless it fails, it returns only after the death of the holder: otherwise that ends this process.
pub(super) fn run(holder: u32, command: &[OsString]) -> Result<Exit, Failure> {
    let program = command.first().ok_or_else(|| Failure::new(Code::Usage, "--child-of needs a command"))?;
    let failed = |error| cannot_run(program, &error);
    remote::block_on(async {
        let (mut channel, stdin) = Channel::to_holder().map_err(failed)?;
        let Some(Message::Deadline { term_at, kill_at }) = channel.next().await else { return Ok(Exit::Interrupted) };
        if since_boot() >= term_at {
            channel.send(Message::Overdue);
            return Ok(outlast_holder(&mut channel).await);
        }
        let mut step = Command::from(child_step(command, "lock", &["-"]));
        step.stdin(stdin);
        let (family, child) = Family::start(step).map_err(failed)?;
        // Until here, a signal to the group ends this process, and the command never starts.
        let signals = Signals::listen()?;
        setsid().map_err(|error| failed(error.into()))?;
        let mut guard = Guard { holder, channel, child, signals, term_at, kill_at };
        let outcome = guard.watch().await;
        family.end(guard.kill_at.saturating_sub(since_boot()).min(GRACE)).await;
        outcome.map_err(failed)?;
        Ok(outlast_holder(&mut guard.channel).await)
    })
}

/// Waits for the end of the holder, which needs a living guard to tell the processes of the command from others.
async fn outlast_holder(channel: &mut Channel) -> Exit {
    channel.send(Message::Ended);
    while channel.next().await.is_some() {}
    Exit::Interrupted
}

/// Becomes the command, once the guard is out of reach of signals to this group. The command still gets SIGTERM if both
/// the guard and the holder are killed.
pub(super) fn become_guarded(guard: u32, command: &[OsString]) -> Result<Exit, Failure> {
    while parent_id() == guard && group_of(guard).is_some_and(|group| group != guard) {
        std::thread::sleep(START_CHECK_INTERVAL);
    }
    become_command(guard, Signal::TERM, command)
}

struct Guard {
    holder: u32,
    channel: Channel,
    child: Child,
    signals: Signals,
    term_at: Duration,
    kill_at: Duration,
}

impl Guard {
    /// Returns when all processes of the command must end.
    async fn watch(&mut self) -> io::Result<()> {
        let mut reaping = pin!(reap_orphans(self.child.id()));
        loop {
            let left = self.term_at.saturating_sub(since_boot());
            tokio::select! {
                biased;
                message = self.channel.next() => match message {
                    Some(Message::Deadline { term_at, kill_at }) => (self.term_at, self.kill_at) = (term_at, kill_at),
                    Some(Message::Signal { number, to_group }) => self.forward(number, to_group),
                    _ => return Ok(()),
                },
                status = self.child.wait(), if self.child.id().is_some() => {
                    // This process was suspended, so the command may have run without the lock.
                    if since_boot() >= self.kill_at {
                        self.channel.send(Message::Overdue);
                        return Ok(());
                    }
                    self.channel.send(Message::Exited { status: status?.into_raw() });
                }
                () = tokio::time::sleep(left.min(CLOCK_CHECK_INTERVAL)) => if since_boot() >= self.term_at {
                    self.channel.send(Message::Overdue);
                    return Ok(());
                },
                // The holder merges it with its own, if the sender has signalled both.
                signal = self.signals.next() => if parent_id() == self.holder {
                    send(self.holder, signal);
                },
                Err(error) = &mut reaping => return Err(error),
            }
        }
    }

    fn forward(&self, number: i32, to_group: bool) {
        // The child was not waited for, so its id still belongs to it.
        let (Some(command), Some(signal)) = (self.child.id(), Signal::from_named_raw(number)) else { return };
        // Some commands leave the group, such as `timeout`.
        if !to_group || group_of(command) != group_of(self.holder) {
            send(command, signal);
        }
    }
}

fn send(process: u32, signal: Signal) {
    if let Some(pid) = Pid::from_raw(process.cast_signed()) {
        // It fails if the process has ended, or belongs to another user.
        let _ = kill_process(pid, signal);
    }
}
