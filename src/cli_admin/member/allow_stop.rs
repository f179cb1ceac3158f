//! `raftctl member allow-stop`: takes the permit to stop a node, for scripts that reboot machines.

use std::time::Duration;

use raftctl_admin::permit::{PermitRequest, Purpose};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{self, node_name};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::{members, remote, stop_permit};
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::output::object;
use raftctl_cluster::joined::managed_clusters;
use raftctl_diagnostic::{Code, Exit, Failure};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl member allow-stop n2
  raftctl member allow-stop n2 --cancel
  raftctl member allow-stop n2 --dry-run
  # on a server, with your own hosts and paths:
  raftctl member allow-stop n2 --timeout 30m && reboot

The cluster has one permit, and grants it only if a majority remains without the node. Rolling restarts and upgrades
wait for the same permit. It is free again once the node has restarted and caught up, or after --ttl. The permit
for a node that is already down lasts until --ttl or --cancel. Exits with 5 if it was not granted within --timeout
[default: 10s].")]
#[group(id = "AllowStopArgs")]
pub struct Args {
    /// Node that will be stopped
    #[arg(value_name = "NODE", value_parser = node_name, add = facts::Offer::Nodes)]
    pub node: String,

    /// Time after which the permit expires; stop the node before then
    #[arg(long, value_name = "DURATION", default_value = "10m", value_parser = arguments::ttl)]
    pub ttl: Duration,

    /// Return the permit of this node, which will not be stopped
    #[arg(long, conflicts_with = "ttl")]
    pub cancel: bool,

    /// Only say whether the permit would be granted now
    #[arg(long, conflicts_with_all = ["ttl", "cancel"])]
    pub dry_run: bool,
}

pub fn run(context: &Context, Args { node, ttl, cancel, dry_run }: &Args) -> Result<Exit, Failure> {
    let (outcome, text) = if *cancel {
        if stop_permit::give_back(context, |permitted, _| permitted == node)? {
            ("cancelled", "its permit is cancelled".to_owned())
        } else {
            ("absent", "has no permit".to_owned())
        }
    } else {
        consider_other_clusters(context)?;
        members::look(context)?.member(node)?;
        let holder = format!("`member allow-stop {node}`");
        let wait = context.timeout_or(remote::REQUEST_TIMEOUT);
        let wanted = PermitRequest { node, holder: &holder, ttl: *ttl, purpose: Purpose::Stop, wait };
        if *dry_run {
            stop_permit::take(context, &PermitRequest { purpose: Purpose::Ask, wait: Duration::ZERO, ..wanted })?;
            ("possible", "would get the permit, but does not have it".to_owned())
        } else {
            stop_permit::take(context, &wanted)?;
            ("granted", format!("may be stopped within {}", humantime::format_duration(*ttl)))
        }
    };
    context.printer.note(format_args!("{node}: {text}"));
    if !context.printer.is_table() {
        context.printer.document("raftctl.stop-permit/v1", &object! { node, outcome })?;
    }
    Ok(Exit::Done)
}

/// A reboot stops the nodes of all clusters on a host, but a permit is that of one cluster.
fn consider_other_clusters(context: &Context) -> Result<(), Failure> {
    let clusters = managed_clusters();
    if clusters.len() < 2 {
        return Ok(());
    }
    let what = format!("this host has nodes of {}, and a reboot needs the permit of each", clusters.join(" and "));
    if !selection::is_named(context) && context.global.endpoint.is_empty() {
        return Err(
            Failure::new(Code::AmbiguousCluster, what).fix("run this command once for each, with --cluster NAME")
        );
    }
    context.printer.alert(what);
    Ok(())
}
