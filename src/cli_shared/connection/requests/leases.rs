//! `raftctl leases`: manages leases, each with an id and any number of keys that are deleted together.

use std::time::Duration;

use raftctl_client::{Client, DataRequest, Done, NotDone, random_lease_id};
use raftctl_diagnostic::advice::{CommandLine, raftctl};
use raftctl_diagnostic::quoting::quoted;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::state_machine::{LeaseId, LeaseInfo, StoreError};
use serde::Serialize;

use super::send;
use crate::Context;
use crate::base::arguments;
use crate::base::facts;
use crate::connection::{remote, store};
use crate::terminal::output::{Cell, Table, object, printable};
use crate::terminal::values::as_text;

/// Create, renew, list and revoke leases, whose keys expire together
#[derive(Clone, Debug, clap::Subcommand)]
#[command(add = facts::Heading("Coordinate programs"))]
#[command(disable_help_subcommand = true)]
#[command(after_help = "\
Examples:
  LEASE=$(raftctl leases grant 30s)
  raftctl submit put service/web/address 127.0.0.1:8080 --lease \"$LEASE\"
  raftctl submit put service/web/weight 3 --lease \"$LEASE\"
  raftctl leases keep-alive \"$LEASE\"      both keys stay while this runs

When a lease expires or is revoked, all of its keys are deleted at one revision. For a single key, `submit put --ttl`
is enough, and `submit lease` renews it.")]
pub enum Command {
    /// Create a lease, and print its ID
    Grant(GrantArgs),
    /// Renew leases, until Ctrl-C
    KeepAlive(KeepAliveArgs),
    /// Revoke leases, and delete their keys
    Revoke(RevokeArgs),
    /// List all leases
    List(ListArgs),
    /// Show a lease and its keys
    Show(ShowArgs),
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl leases grant 30s
  LEASE=$(raftctl leases grant 5m)")]
pub struct GrantArgs {
    /// TTL: the time until the lease expires, unless it is renewed
    #[arg(value_name = "DURATION", value_parser = arguments::ttl)]
    pub ttl: Duration,

    /// Use this ID [default: a random one]
    #[arg(long, value_name = "ID", value_parser = store::lease_id)]
    pub id: Option<LeaseId>,
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl leases keep-alive 32695410dcc0ca06
  raftctl leases keep-alive 32695410dcc0ca06 --once

Exits with 5 when a lease has expired or was revoked.")]
pub struct KeepAliveArgs {
    /// Leases to renew
    #[arg(value_name = "ID", required = true, value_parser = store::lease_id)]
    pub ids: Vec<LeaseId>,

    /// Renew them once, then exit
    #[arg(long)]
    pub once: bool,
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl leases revoke 32695410dcc0ca06

If the lease belongs to a lock, the next waiter starts at once, while the command of the old holder may run for some
seconds more. To avoid that, kill the holder's `raftctl lock` instead.")]
pub struct RevokeArgs {
    /// Leases to revoke
    #[arg(value_name = "ID", required = true, value_parser = store::lease_id)]
    pub ids: Vec<LeaseId>,
}

#[derive(Clone, Debug, clap::Args)]
#[command(alias = "ls", add = facts::asks_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl leases list
  raftctl leases list -o json")]
pub struct ListArgs {}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl leases show 32695410dcc0ca06")]
pub struct ShowArgs {
    /// Lease to show
    #[arg(value_name = "ID", value_parser = store::lease_id)]
    pub id: LeaseId,
}

/// Renewals per lease duration, so that one may fail.
const RENEWALS_PER_TTL: u32 = 3;

/// Pause after a renewal without an answer.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

impl Command {
    /// Whether the command runs until Ctrl-C.
    pub fn is_endless(&self) -> bool {
        matches!(self, Command::KeepAlive(arguments) if !arguments.once)
    }
}

/// Runs the command with an existing client.
pub async fn run_with_client(context: &Context, command: &Command, client: &mut Client) -> Result<Exit, Failure> {
    match command {
        Command::Grant(arguments) => grant(context, arguments, client).await,
        Command::KeepAlive(arguments) => keep_alive(context, arguments, client).await,
        Command::Revoke(arguments) => revoke(context, arguments, client).await,
        Command::List(_) => list(context, client).await,
        Command::Show(arguments) => show(context, arguments, client).await,
    }
}

async fn grant(context: &Context, arguments: &GrantArgs, client: &mut Client) -> Result<Exit, Failure> {
    let id = arguments.id.unwrap_or_else(random_lease_id);
    let ttl_ms = u64::try_from(arguments.ttl.as_millis()).unwrap_or(u64::MAX);
    let granted = send(context, client, "the request", &DataRequest::grant_lease(id, ttl_ms)).await?;
    granted.result.map_err(|why| remote::not_done("the grant", why))?;
    let printed = match context.printer.is_table() {
        true => context.printer.line(store::lease_text(id)),
        false => context.printer.document("raftctl.lease/v1", &LeaseView::renewed(id, ttl_ms, Some(0))),
    };
    let what = format!("the grant of lease {}", store::lease_text(id));
    context.printer.after_write(&what, granted.at.0, printed).map(|()| Exit::Done)
}

async fn keep_alive(context: &Context, arguments: &KeepAliveArgs, client: &mut Client) -> Result<Exit, Failure> {
    let request = DataRequest::renew_leases(arguments.ids.clone());
    let mut is_first = true;
    loop {
        let ttls_ms = match send(context, client, "the request", &request).await {
            Ok(renewed) => match renewed.result.map_err(|why| remote::not_done("the renewal", why))? {
                Done::LeasesRenewed { ttls_ms } => ttls_ms,
                _ => return Err(remote::unexpected_answer("the renewal")),
            },
            // The leases may still be valid when a member answers again.
            Err(failure) if !is_first && matches!(failure.exit, Exit::Unavailable | Exit::Unknown) => {
                context.printer.warning("the leases could not be renewed; trying again");
                tokio::time::sleep(RETRY_PAUSE).await;
                continue;
            }
            Err(failure) => return Err(failure),
        };
        if let Some((id, _)) = arguments.ids.iter().zip(&ttls_ms).find(|(_, ttl_ms)| **ttl_ms == 0) {
            return Err(no_such(*id));
        }
        let shortest = Duration::from_millis(ttls_ms.iter().copied().min().unwrap_or_default());
        if arguments.once {
            for (id, ttl_ms) in arguments.ids.iter().zip(ttls_ms) {
                match context.printer.is_table() {
                    true => context.printer.line(format_args!("{} {}", store::lease_text(*id), span(ttl_ms)))?,
                    false => context.printer.item("raftctl.lease/v1", &LeaseView::renewed(*id, ttl_ms, None))?,
                }
            }
            return Ok(Exit::Done);
        }
        if std::mem::take(&mut is_first) {
            context.printer.note("renewing until Ctrl-C");
        }
        tokio::time::sleep(shortest / RENEWALS_PER_TTL).await;
    }
}

fn no_such(id: LeaseId) -> Failure {
    let what = format!("lease {} does not exist", store::lease_text(id));
    Failure::new(Code::UnknownLease, what)
        .cause("it has expired, was revoked, or never existed")
        .fix(raftctl("leases list"))
}

async fn revoke(context: &Context, arguments: &RevokeArgs, client: &mut Client) -> Result<Exit, Failure> {
    for id in &arguments.ids {
        let revoked = send(context, client, "the request", &DataRequest::revoke_lease(*id)).await?;
        revoked.result.map_err(|why| match why {
            NotDone::Store(StoreError::LeaseNotFound) => no_such(*id),
            why => remote::not_done("the revocation", why),
        })?;
        let (revision, term, node) = (revoked.at.0, revoked.term.unwrap_or_default().0, revoked.node);
        match context.printer.is_table() {
            true => context.printer.line(format_args!("revision {revision} term {term}"))?,
            false => context.printer.item("raftctl.written/v1", &object! { revision, term, node })?,
        }
    }
    Ok(Exit::Done)
}

async fn list(context: &Context, client: &mut Client) -> Result<Exit, Failure> {
    let (mut all, mut from) = (Vec::new(), LeaseId(i64::MIN));
    loop {
        let reply = send(context, client, "the read", &DataRequest::leases(from)).await?;
        let Done::Leases { leases, more } = reply.result.map_err(|why| remote::not_done("the read", why))? else {
            return Err(remote::unexpected_answer("the read"));
        };
        all.extend(leases);
        match all.last() {
            Some(last) if more => from = LeaseId(last.id.0 + 1),
            _ => break,
        }
    }
    if !context.printer.is_table() {
        let leases: Vec<LeaseView> = all.iter().map(|lease| LeaseView::of(lease, false)).collect();
        context.printer.document("raftctl.leases/v1", &object! { leases })?;
    } else if !all.is_empty() {
        context.printer.table(&table(&all))?;
    }
    Ok(Exit::Done)
}

async fn show(context: &Context, arguments: &ShowArgs, client: &mut Client) -> Result<Exit, Failure> {
    let reply = send(context, client, "the read", &DataRequest::lease(arguments.id)).await?;
    let Done::Lease(lease) = reply.result.map_err(|why| remote::not_done("the read", why))? else {
        return Err(remote::unexpected_answer("the read"));
    };
    let lease = lease.ok_or_else(|| no_such(arguments.id))?;
    let printer = &context.printer;
    if !printer.is_table() {
        printer.document("raftctl.lease/v1", &LeaseView::of(&lease, true))?;
        return Ok(Exit::Done);
    }
    printer.table(&table(std::slice::from_ref(&lease)))?;
    for key in &lease.keys {
        printer.line(format_args!("  {}", printable(key, printer.stdout_is_terminal())))?;
    }
    if lease.key_count > lease.keys.len() as u64 {
        printer.note(format_args!("{} more keys", lease.key_count - lease.keys.len() as u64));
    }
    Ok(Exit::Done)
}

fn table(leases: &[LeaseInfo]) -> Table {
    let mut table = Table::new(&["LEASE", ">TTL", ">LEFT", ">KEYS"]);
    for lease in leases {
        table.row([
            Cell::from(store::lease_text(lease.id)),
            Cell::from(span(lease.ttl_ms)),
            Cell::known(lease.left_ms.map(|left_ms| span(left_ms - left_ms % 100))),
            Cell::from(lease.key_count.to_string()),
        ]);
    }
    table
}

fn span(millis: u64) -> String {
    format!("{:?}", Duration::from_millis(millis))
}

/// `raftctl.lease/v1`
#[derive(Serialize)]
pub struct LeaseView {
    lease: String,
    ttl_ms: u64,
    /// Null when it is not known.
    left_ms: Option<u64>,
    /// Null when it is not known.
    key_count: Option<u64>,
    /// The first keys, if a single lease is shown.
    #[serde(skip_serializing_if = "Option::is_none")]
    keys: Option<Vec<String>>,
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    base64: bool,
}

impl LeaseView {
    /// A lease that was granted or renewed just now, so all of its time is left.
    fn renewed(id: LeaseId, ttl_ms: u64, key_count: Option<u64>) -> LeaseView {
        let (lease, left_ms) = (store::lease_text(id), Some(ttl_ms));
        LeaseView { lease, ttl_ms, left_ms, key_count, keys: None, base64: false }
    }

    pub fn of(lease: &LeaseInfo, with_keys: bool) -> LeaseView {
        let keys: Vec<&[u8]> = lease.keys.iter().map(Vec::as_slice).collect();
        let (keys, base64) = as_text(&keys, false);
        LeaseView {
            lease: store::lease_text(lease.id),
            ttl_ms: lease.ttl_ms,
            left_ms: lease.left_ms,
            key_count: Some(lease.key_count),
            keys: with_keys.then_some(keys),
            base64: with_keys && base64,
        }
    }
}

/// The command that the user most likely meant by `lease` with these arguments: one below `leases`, if the first
/// argument has the name of such a command. Call this only if the parser refuses the line, since a key may have that
/// name, too.
pub fn intended_leases_command(arguments: &[&str]) -> Option<String> {
    let joined = |words: &[&str]| words.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ");
    let rest = match arguments {
        // The words of etcdctl, whose times are seconds.
        ["timetolive", id, ..] => joined(&["show", id]),
        ["grant", seconds, more @ ..] if seconds.parse::<u64>().is_ok() => format!("grant {seconds}s {}", joined(more)),
        [first, ..] if <Command as clap::Subcommand>::has_subcommand(first) => joined(arguments),
        _ => return None,
    };
    Some(format!("leases {}", rest.trim_end()))
}

/// The result of `intended_leases_command` as a command in advice.
pub fn leases_line(text: &str) -> CommandLine {
    let mut words = text.splitn(3, ' ');
    let command = words.by_ref().take(2).collect::<Vec<_>>().join(" ");
    raftctl(command).with(words.next().unwrap_or_default())
}
