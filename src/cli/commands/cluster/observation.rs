//! Completes the observation of a local cluster with what only requests and logs show: its members and its settings.

use std::time::Duration;

use raftctl_client::{Client, ClientOptions, Endpoint};
use raftctl_cluster::plan::observed::Leader;
use raftctl_cluster::plan::remains::Log;
use raftctl_cluster::plan::site::Route;
use raftctl_cluster::plan::{Observed, Patience};
use raftctl_diagnostic::Failure;
use raftctl_raft::{Config, Member};
use raftctl_transport::identity::Identity;

use crate::Context;
use crate::base::arguments::GlobalArguments;
use crate::connection::shared_settings::shared_in_force;
use crate::connection::{members, remote, status_report};
use crate::local::clusters::{config_on_disks, context_of, nodes_here, read_record};
use crate::targets::selection::{self, LocalCluster};
use crate::terminal::progress::with_spinner;

/// Time for the leader to answer before the disks are read.
const QUICK_MAX: Duration = Duration::from_secs(1);

/// Adds the logs of a cluster that a backup is to replace. Files that cannot be read do not prevent the restore.
pub(super) fn add_remains(context: &Context, cluster: &LocalCluster, observed: &mut Observed) {
    let Some(directory) = &mut observed.directory else { return };
    let remains = &mut observed.remains;
    for node in &selection::readable_nodes(cluster) {
        let route = Route::here(&node.name);
        match with_spinner(context, "reading the logs", || raftctl_cluster::node_log::read(&node.directory)) {
            Ok(log) => remains.logs.push(Log { route, is_running: selection::is_node_running(node), ..log }),
            Err(error) => remains.unreadable.push((route, error.to_string())),
        }
    }
    let recorded_id = || read_record(&cluster.directory).ok()??.cluster_id.parse().ok();
    directory.cluster_id = remains.logs.first().map(|log| log.cluster_id).or_else(recorded_id);
}

/// Adds what the leader reports. Without one, and if the plan `needs_stored_config`, adds the configuration in the logs.
/// Reading those would delay every start.
pub(super) fn add_members(
    context: &Context,
    cluster: &LocalCluster,
    patience: Patience,
    needs_stored_config: bool,
    observed: &mut Observed,
) -> Result<(), Failure> {
    let context = &context_of(context, cluster);
    if patience == Patience::Full {
        return add_leader(context, ask_leader(context, remote::open(context, None))?, observed);
    }
    let timeout = Some(context.timeout_or(QUICK_MAX).min(QUICK_MAX));
    let quick = context.with(GlobalArguments { timeout, ..context.global.clone() });
    if observed.is_any_running()
        && let Ok(leader) = ask_leader(&quick, remote::open(&quick, None))
    {
        return add_leader(&quick, leader, observed);
    }
    if !needs_stored_config {
        return Ok(());
    }
    let config = config_on_disks(&nodes_here(cluster)?);
    if let Some(leader) = config.as_ref().and_then(|config| ask_elsewhere(&quick, cluster, config, observed)) {
        observed.leader = Ok(leader);
    } else if let Some(directory) = &mut observed.directory {
        directory.stored_config = config;
    }
    Ok(())
}

/// Reads the members and settings over one connection.
fn ask_leader(context: &Context, client: impl Future<Output = Result<Client, Failure>>) -> Result<Leader, Failure> {
    remote::block_on_read("the request for the member list", async {
        let mut client = client.await?;
        let config = members::view(context, &mut client).await?.config;
        let settings = shared_in_force(context, &mut client, &config).await;
        client.close().await;
        Ok(Leader { name: None, config, settings })
    })
}

/// Asks the members on other machines. They may have continued without the nodes on this machine.
fn ask_elsewhere(context: &Context, cluster: &LocalCluster, config: &Config, observed: &Observed) -> Option<Leader> {
    let endpoint =
        |member: &Member| Endpoint { id: member.id, name: member.name.clone(), address: member.address.clone() };
    let elsewhere = config.members.iter().filter(|member| !observed.has_member(member.id));
    let endpoints: Vec<Endpoint> = elsewhere.map(endpoint).collect();
    if endpoints.is_empty() {
        return None;
    }
    let identity = Identity::load(&cluster.directory.join("client")).ok()?;
    let options = ClientOptions { cluster: identity.cluster(), endpoints, identity, pinned: None };
    ask_leader(context, async { remote::start(options) }).ok()
}

fn add_leader(context: &Context, leader: Leader, observed: &mut Observed) -> Result<(), Failure> {
    let mut newcomers = observed.newcomers_without_site(&leader.config);
    if !newcomers.is_empty() {
        let report = remote::block_on(status_report::view_now(context, remote::REQUEST_TIMEOUT))?;
        newcomers.retain(|new| !report.members.iter().any(|member| member.name == new.name && member.reachable));
    }
    observed.silent_newcomers = newcomers.iter().map(|member| member.id).collect();
    observed.leader = Ok(leader);
    Ok(())
}
