//! Reads the present state of a cluster. The record and the directories on this machine show its nodes. For a comparison
//! with a cluster file, the leader reports the members, and `node.yaml` has the configuration of each node.

use std::time::Duration;

use raftctl_client::{Client, ClientOptions, Endpoint};
use raftctl_cluster::applied;
use raftctl_cluster::make::MakeError;
use raftctl_cluster::plan::remains::Log;
use raftctl_cluster::plan::site::Route;
use raftctl_cluster::present::{CurrentMember, NodesHere, PresentState};
use raftctl_cluster::record::{CLUSTER_FILE, FlatSettings};
use raftctl_cluster::spec::{NodeConfig, Spec};
use raftctl_cluster::steps::DesiredState;
use raftctl_diagnostic::{Code, Failure};
use raftctl_raft::{Config, Member, NodeId};
use raftctl_storage::layout::{self, NodeFile};
use raftctl_transport::identity::Identity;

use crate::Context;
use crate::base::arguments::GlobalArguments;
use crate::connection::members::{self, View};
use crate::connection::remote;
use crate::connection::shared_settings::shared_in_force;
use crate::connection::status_report as status;
use crate::local::clusters::{config_on_disks, context_of, nodes_here, read_record};
use crate::targets::selection::{self, LocalCluster, LocalNode};
use crate::terminal::progress::with_spinner;

/// The source of the members and their roles.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StateSource {
    /// The leader if it answers within `QUICK_MAX`. Otherwise, the directories on this machine, and the logs on disk only
    /// if they are needed: reading them would delay every start.
    Quick,
    /// The leader if it answers within `QUICK_MAX`, or else the logs on disk.
    Disks,
    /// Only the leader.
    Leader,
}

/// Time for the leader to answer before the disks are read.
const QUICK_MAX: Duration = Duration::from_secs(1);

/// The nodes on this machine.
type LocalNodes = [(LocalNode, NodeFile)];

/// The answer of the leader: the members, and the `raft:` and `limits:` settings in force.
type LeaderState = (View, FlatSettings);

/// Reads what `steps` needs to compare the cluster with this desired state.
///
/// # Errors
/// A file cannot be read, or the leader does not answer and `source` allows nothing else.
pub(super) fn present_state(
    context: &Context,
    cluster: &LocalCluster,
    desired: &DesiredState,
    source: StateSource,
) -> Result<PresentState, Failure> {
    let exists = cluster.directory.join(CLUSTER_FILE).is_file();
    if !exists || desired.description().is_some_and(|description| description.is_fresh) {
        return Ok(PresentState { exists, ..PresentState::default() });
    }
    let here = NodesHere::of(cluster, selection::nodes(cluster)?);
    let (record, unfinished) = (read_record(&cluster.directory), applied::unfinished_files(&cluster.directory));
    let (record, unfinished) = match desired.description() {
        Some(_) => (record?, unfinished.map_err(|error| record_failure(&error))?),
        // Without a description, these files are not needed, and may be damaged.
        None => (record.ok().flatten(), unfinished.unwrap_or_default()),
    };
    let state = PresentState { exists, record, unfinished, here, ..PresentState::default() };
    let source = match desired {
        DesiredState::Running | DesiredState::Restarted { .. } => return Ok(state),
        DesiredState::Described(description)
            if source == StateSource::Quick && needs_logs(&description.spec, &state) =>
        {
            StateSource::Disks
        }
        _ => source,
    };
    with_members(&context_of(context, cluster), cluster, desired, state, source)
}

/// Adds the logs of a cluster that a backup is to replace. Files that cannot be read do not prevent the restore.
pub(super) fn add_remains(context: &Context, cluster: &LocalCluster, state: &mut PresentState) {
    for node in &selection::readable_nodes(cluster) {
        let route = Route::here(&node.name);
        match with_spinner(context, "reading the logs", || raftctl_cluster::node_log::read(&node.directory)) {
            Ok(log) => state.remains.logs.push(Log { route, is_running: selection::is_node_running(node), ..log }),
            Err(error) => state.remains.unreadable.push((route, error.to_string())),
        }
    }
    let recorded_id = || read_record(&cluster.directory).ok()??.cluster_id.parse().ok();
    state.replaced_id = state.remains.logs.first().map(|log| log.cluster_id).or_else(recorded_id);
}

/// Whether the directories on this machine do not show enough for a comparison with this description: the file was
/// edited, or lists other nodes.
fn needs_logs(spec: &Spec, state: &PresentState) -> bool {
    let here = || state.here.running.iter().chain(&state.here.stopped);
    let facts = spec.facts();
    state.earlier_files().any(|file| *file != facts)
        || spec.nodes.iter().any(|node| here().all(|one| one.name != node.name))
}

pub(super) fn record_failure(error: &MakeError) -> Failure {
    Failure::new(Code::ClusterFiles, "cannot access the record of applied settings").because(error)
}

/// Adds the members and their settings to `state`.
fn with_members(
    context: &Context,
    cluster: &LocalCluster,
    desired: &DesiredState,
    state: PresentState,
    source: StateSource,
) -> Result<PresentState, Failure> {
    let here = nodes_here(cluster)?;
    if source == StateSource::Leader {
        return from_leader(context, read_from_leader(context, remote::open(context, None))?, &here, desired, state);
    }
    let timeout = Some(context.timeout_or(QUICK_MAX).min(QUICK_MAX));
    let quick = context.with(GlobalArguments { timeout, ..context.global.clone() });
    if here.iter().any(|(node, _)| selection::is_node_running(node))
        && let Ok(answer) = read_from_leader(&quick, remote::open(&quick, None))
    {
        return from_leader(&quick, answer, &here, desired, state);
    }
    let config = (source == StateSource::Disks).then(|| config_on_disks(&here)).flatten();
    if let Some(config) = &config
        && let Some((view, settings)) = read_elsewhere(&quick, cluster, config, &here)
    {
        let members = view.config.members.iter().map(|member| current_member(&view.config, member, &here)).collect();
        return Ok(PresentState { members, is_complete: true, settings, ..state });
    }
    let removed =
        selection::nodes_with_removed(cluster)?.into_iter().filter(|node| layout::is_removed(&node.directory));
    let removed = removed.map(|node| node.name).collect();
    let members = members_on_disks(&here, config.as_ref());
    let is_complete = config.is_some() && members.iter().all(|member| member.config.is_some());
    Ok(PresentState { removed, members, is_complete, ..state })
}

/// Reads the members and settings over one connection.
fn read_from_leader(
    context: &Context,
    client: impl Future<Output = Result<Client, Failure>>,
) -> Result<LeaderState, Failure> {
    remote::block_on_read("the request for the member list", async {
        let mut client = client.await?;
        let view = members::view(context, &mut client).await?;
        let settings = shared_in_force(context, &mut client).await;
        client.close().await;
        Ok((view, settings))
    })
}

/// Reads the members and settings from the members on other machines. They may have continued without the nodes on this
/// machine.
fn read_elsewhere(
    context: &Context,
    cluster: &LocalCluster,
    config: &Config,
    here: &LocalNodes,
) -> Option<LeaderState> {
    let is_here = |id: NodeId| here.iter().any(|(_, file)| file.id == id);
    let endpoint =
        |member: &Member| Endpoint { id: member.id, name: member.name.clone(), address: member.address.clone() };
    let endpoints: Vec<Endpoint> = config.members.iter().filter(|member| !is_here(member.id)).map(endpoint).collect();
    if endpoints.is_empty() {
        return None;
    }
    let identity = Identity::load(&cluster.directory.join("client")).ok()?;
    let options = ClientOptions { cluster: identity.cluster(), endpoints, identity, pinned: None };
    read_from_leader(context, async { remote::start(options) }).ok()
}

fn from_leader(
    context: &Context,
    (view, settings): LeaderState,
    here: &LocalNodes,
    desired: &DesiredState,
    state: PresentState,
) -> Result<PresentState, Failure> {
    let config = &view.config;
    let is_here = |id: NodeId| here.iter().any(|(_, file)| file.id == id);
    let was_invited =
        |id: NodeId| config.trust.invitations.iter().any(|one| one.taken.is_some_and(|taken| taken.by == id));
    // Such a node was admitted, but joining may have been interrupted before the node had a directory. It is a member
    // only if it answers. A description names the node, so that it can join again; a number of voters includes it.
    let may_join_again = desired.description().is_some();
    let may_be_unfinished = |id: NodeId| may_join_again && !is_here(id) && !config.is_voter(id) && was_invited(id);
    let answering = match config.members.iter().any(|member| may_be_unfinished(member.id)) {
        true => remote::block_on(status::view_now(context, remote::REQUEST_TIMEOUT))?.view.members,
        false => Vec::new(),
    };
    let answers = |name: &str| answering.iter().any(|one| one.name == name && one.reachable);
    let members = config.members.iter().filter(|member| !may_be_unfinished(member.id) || answers(&member.name));
    let members = members.map(|member| current_member(config, member, here)).collect();
    Ok(PresentState { members, is_complete: true, settings, ..state })
}

fn current_member(config: &Config, member: &Member, here: &LocalNodes) -> CurrentMember {
    let found = here.iter().find(|(_, file)| file.id == member.id);
    CurrentMember {
        is_running: found.is_none_or(|(node, _)| selection::is_node_running(node)),
        config: found.map(|(node, file)| NodeConfig::in_directory(&node.directory, file)),
        ..CurrentMember::of(config, member)
    }
}

/// The members if none answers. `config`: the newest configuration on the disks, if it was read.
fn members_on_disks(here: &LocalNodes, config: Option<&Config>) -> Vec<CurrentMember> {
    if let Some(config) = config {
        return config.members.iter().map(|member| current_member(config, member, here)).collect();
    }
    let current_member = |(node, file): &(LocalNode, NodeFile)| CurrentMember {
        name: node.name.clone(),
        is_running: selection::is_node_running(node),
        config: Some(NodeConfig::in_directory(&node.directory, file)),
        ..CurrentMember::default()
    };
    here.iter().map(current_member).collect()
}
