//! Leases and locks in the shell. A lock is held while other lines run, until `unlock` or the end of the shell.

use std::ffi::OsString;
use std::time::Duration;

use raftctl_cli_shared::base::arguments::{self, bytes};
use raftctl_cli_shared::connection::background_locks::{LockChange, LockEnd};
use raftctl_cli_shared::connection::requests::leases;
use raftctl_cli_shared::connection::{locks as lock, remote};
use raftctl_cli_shared::terminal::output::printable;
use raftctl_client::LockOptions;
use raftctl_diagnostic::{Code, Exit, Failure};

use super::Shell;
use super::attend::{WaitNotes, attend};

#[derive(Clone, Debug, clap::Args)]
pub(super) struct LockArgs {
    /// Name of the lock
    #[arg(value_name = "NAME")]
    name: OsString,

    /// Text that others can read while this shell has the lock, as in `raftctl elect`
    #[arg(long, value_name = "VALUE", allow_hyphen_values = true)]
    value: Option<OsString>,

    /// How long the lock outlives this shell if that is killed or cut off
    #[arg(long, value_name = "DURATION", value_parser = lock::ttl, default_value = "30s")]
    ttl: Duration,

    /// Maximum time to wait for the lock [default: no limit]
    #[arg(long, value_name = "DURATION", value_parser = arguments::wait)]
    wait: Option<Duration>,
}

#[derive(Clone, Debug, clap::Args)]
pub(super) struct UnlockArgs {
    /// Name of the lock
    #[arg(value_name = "NAME")]
    name: OsString,
}

impl Shell<'_> {
    pub(super) async fn leases(&mut self, command: &leases::Command) -> Result<Exit, Failure> {
        let context = self.context;
        let is_endless = command.is_endless();
        let notes = if is_endless { WaitNotes::Hidden } else { WaitNotes::Shown };
        match attend(context, notes, leases::run_with_client(context, command, &mut self.client)).await? {
            Some(outcome) => outcome,
            None => {
                drop(self.client.abandon());
                match is_endless && self.source.is_terminal() {
                    true => Ok(Exit::Done),
                    false => Err(Failure::new(Code::Interrupted, "the request was abandoned")),
                }
            }
        }
    }

    pub(super) async fn lock(&mut self, arguments: &LockArgs) -> Result<Exit, Failure> {
        let (context, name) = (self.context, bytes(&arguments.name, false)?);
        let shown = printable(&name, true);
        self.report_lost_locks();
        if self.lock_names.contains_key(&name) {
            return Err(
                Failure::new(Code::ConditionFailed, format!("this shell already holds {shown}")).fix("unlock it first")
            );
        }
        if self.locks.is_full() {
            return Err(Failure::new(Code::ConditionFailed, "this shell holds too many locks").fix("unlock one first"));
        }
        let mut options = LockOptions::new(name.clone());
        options.value = arguments.value.as_deref().map(|value| bytes(value, false)).transpose()?.unwrap_or_default();
        options.ttl = arguments.ttl;
        let client = remote::options(context, None).await?;
        lock::warn_if_inside(context, client.clone(), &name).await;
        self.last_lock += 1;
        let number = self.last_lock;
        self.locks.begin(number, client.clone(), options, arguments.wait);
        let change = async {
            tokio::select! {
                change = self.next_change_of(number) => change,
                never = lock::explain_wait(context, client, &name, None) => match never {},
            }
        };
        let Some(change) = attend(context, WaitNotes::Hidden, change).await? else {
            self.locks.release(number);
            return Err(Failure::new(Code::Interrupted, format!("waiting for {shown} was abandoned")));
        };
        match change {
            LockChange::Held { key, token, lease } => {
                self.lock_names.insert(name, number);
                lock::print(context, &lock::LockView::new(&key, token, lease))?;
                Ok(Exit::Done)
            }
            LockChange::Ended(LockEnd::Lost(error)) => Err(lock::failure("taking the lock", error)),
            LockChange::Ended(LockEnd::NotFree(obstacle)) => Err(lock::not_free(obstacle)),
            LockChange::Ended(LockEnd::Released) => Err(lock::not_free(None)),
        }
    }

    pub(super) async fn unlock(&mut self, arguments: &UnlockArgs) -> Result<Exit, Failure> {
        let name = bytes(&arguments.name, false)?;
        self.report_lost_locks();
        let Some(number) = self.lock_names.remove(&name) else {
            let shown = printable(&name, true);
            return Err(
                Failure::new(Code::ConditionFailed, format!("this shell does not hold {shown}")).fix("lock NAME")
            );
        };
        self.locks.release(number);
        // The lock is free when the command returns.
        let _ = attend(self.context, WaitNotes::Hidden, self.next_change_of(number)).await?;
        Ok(Exit::Done)
    }

    /// Reports locks that were lost.
    pub(super) fn report_lost_locks(&mut self) {
        while let Some((number, change)) = self.locks.try_next() {
            self.report_if_lost(number, &change);
        }
    }

    async fn next_change_of(&mut self, wanted: u64) -> LockChange {
        loop {
            let (number, change) = self.locks.next().await;
            if number == wanted {
                return change;
            }
            self.report_if_lost(number, &change);
        }
    }

    fn report_if_lost(&mut self, number: u64, change: &LockChange) {
        let LockChange::Ended(LockEnd::Lost(error)) = change else { return };
        let name = self.lock_names.iter().find(|(_, one)| **one == number).map(|(name, _)| name.clone());
        if let Some(name) = name {
            self.lock_names.remove(&name);
            let shown = printable(&name, true);
            self.context.printer.warning(format_args!("the lock {shown} was lost: {error}"));
        }
    }
}
