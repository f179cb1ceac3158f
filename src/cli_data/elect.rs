//! `raftctl elect`: elects one leader among programs, wherever they run.
//!
//! An election is a lock whose key has a value: the program that holds the lock leads, and all clients can read the
//! value.

use std::ffi::OsString;
use std::time::{Duration, Instant};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{self, bytes};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::{locks, remote, store};
use raftctl_cli_shared::processes::signals::{Signals, until_ctrl_c};
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::output::printable;
use raftctl_cli_shared::terminal::values::as_text;
use raftctl_client::{Client, ClientError, LockHolder, LockOptions, Watcher};
use raftctl_diagnostic::{Exit, Failure};
use raftctl_kv::api::Keys;
use serde::Serialize;

/// Elect a leader among programs, or show the current leader
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Coordinate programs"), add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl elect scheduler \"$HOSTNAME\"      run for leader; print a line when elected, resign on Ctrl-C
  raftctl elect scheduler                  print the leader; exit with 3 if there is none
  raftctl elect scheduler --observe        print the leader, and each new one

Candidates become leader in the order in which they joined. A leader that cannot renew its lease in time exits with 5.
`etcdctl elect` with the same name takes part in the same election.")]
pub struct Args {
    /// Name of the election
    #[arg(value_name = "NAME")]
    pub name: OsString,

    /// Text that others can read while this program leads, such as an address; makes this a candidate
    #[arg(value_name = "VALUE", allow_negative_numbers = true)]
    pub value: Option<OsString>,

    /// Print the leader now, and each new one until Ctrl-C
    #[arg(long, conflicts_with_all = ["value", "wait"])]
    pub observe: bool,

    /// Lease TTL: the time until another candidate can lead if this process is killed or cut off
    #[arg(long, value_name = "DURATION", value_parser = locks::ttl, default_value = "30s")]
    pub ttl: Duration,

    /// Maximum time to wait for leadership [default: no limit]
    #[arg(long, value_name = "DURATION", value_parser = arguments::wait, requires = "value")]
    pub wait: Option<Duration>,
}

/// `raftctl.election/v1`
#[derive(Serialize)]
struct ElectionView {
    /// Null when there is no leader; then `key`, `token` and `lease` are null, too.
    leader: Option<String>,
    key: Option<String>,
    /// The fencing token: later leaders have higher ones.
    token: Option<u64>,
    lease: Option<String>,
    /// Revision at which the cluster was in this state.
    at: u64,
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    base64: bool,
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let name = bytes(&arguments.name, false)?;
    match &arguments.value {
        Some(value) => {
            selection::print_cluster_unless_named(context);
            let mut options = LockOptions::new(name);
            (options.value, options.ttl) = (bytes(value, false)?, arguments.ttl);
            remote::block_on(lead(context, &options, arguments.wait))
        }
        None => remote::block_on(remote::with_client(context, None, async |client| {
            tokio::select! {
                outcome = print_leaders(context, &name, arguments.observe, client) => outcome,
                closed = context.printer.until_reader_is_gone(), if arguments.observe => Err(closed),
                () = until_ctrl_c() => Ok(Exit::Interrupted),
            }
        })),
    }
}

async fn lead(context: &Context, options: &LockOptions, wait: Option<Duration>) -> Result<Exit, Failure> {
    let mut signals = Signals::listen()?;
    let mut lock = match locks::take(context, options, wait, &mut signals).await? {
        Some(lock) => lock,
        None => return Ok(Exit::Interrupted),
    };
    let mut view = ElectionView::of(None, lock.token().0);
    let (mut texts, base64) = as_text(&[&options.value, lock.key()], false);
    (view.key, view.leader, view.base64) = (texts.pop(), texts.pop(), base64);
    (view.token, view.lease) = (Some(lock.token().0), Some(store::lease_text(lock.lease())));
    let outcome = match print(context, &view, &options.value) {
        // Nobody would learn that this program leads, so the next candidate gets its turn.
        Err(failure) => Err(failure),
        Ok(()) => tokio::select! {
            lost = lock.lost() => Err(locks::failure("leading", lost)),
            () = signals.end() => Ok(Exit::Done),
        },
    };
    if !locks::is_lost(&outcome) {
        locks::release(context, lock, options).await;
    }
    outcome
}

/// Prints the leader, once or after each change.
async fn print_leaders(context: &Context, name: &[u8], observes: bool, client: &mut Client) -> Result<Exit, Failure> {
    let timeout = context.timeout_or(remote::REQUEST_TIMEOUT);
    let failed = |error: ClientError| remote::failure("the read", &error);
    let (mut shown, mut is_first) = (None, true);
    loop {
        let began = Instant::now();
        let (leader, at) = match client.lock_holder(name, timeout).await {
            Err(error) if !is_first && error.may_retry() => {
                tokio::time::sleep(timeout.saturating_sub(began.elapsed()).min(Duration::from_secs(1))).await;
                continue;
            }
            found => found.map_err(failed)?,
        };
        if std::mem::take(&mut is_first) || leader != shown {
            if leader.is_none() {
                locks::warn_if_blocked(context, name).await?;
            }
            let value = leader.as_ref().map(|leader| leader.value.clone()).unwrap_or_default();
            // Scripts recognize a missing leader by the exit code, like a missing key.
            if leader.is_some() || observes || !context.printer.is_table() {
                print(context, &ElectionView::of(leader.as_ref(), at.0), &value)?;
            } else if context.printer.stdout_is_terminal() {
                context.printer.note("no leader");
            }
            shown = leader;
        }
        if !observes {
            return Ok(if shown.is_some() { Exit::Done } else { Exit::Absent });
        }
        let mut watcher = Watcher::new(Keys::Prefix([name, b"/"].concat()), at, false);
        match client.changes(&mut watcher).await {
            Ok(_) | Err(ClientError::Compacted { .. }) => {}
            Err(error) => return Err(failed(error)),
        }
    }
}

fn print(context: &Context, view: &ElectionView, value: &[u8]) -> Result<(), Failure> {
    let printer = &context.printer;
    match (printer.is_table(), view.token) {
        (false, _) => printer.item("raftctl.election/v1", view)?,
        (true, Some(token)) => {
            printer.line(format_args!("token {token} leader {}", printable(value, printer.stdout_is_terminal())))?;
        }
        (true, None) => printer.line("no leader")?,
    }
    printer.flush()
}

impl ElectionView {
    fn of(leader: Option<&LockHolder>, at: u64) -> ElectionView {
        let texts = leader.map(|leader| as_text(&[&leader.value, &leader.key], false));
        let (mut texts, base64) = texts.unwrap_or_default();
        ElectionView {
            key: texts.pop(),
            leader: texts.pop(),
            token: leader.map(|leader| leader.token.0),
            lease: leader.map(|leader| store::lease_text(leader.lease)),
            at,
            base64,
        }
    }
}
