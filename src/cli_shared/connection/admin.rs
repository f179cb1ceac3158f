//! Makes an `Admin` for a command: it has the user's time limit, knows the nodes on this machine, and prints its events.

use raftctl_admin::{Admin, LocalFacts};
use raftctl_client::view::LocalProcess;
use raftctl_client::{Client, Endpoint};
use raftctl_cluster::quoting::quoted_path;
use raftctl_cluster::waiting::{Conflict, conflict_fix};
use raftctl_cluster::{process, supervisor};
use raftctl_diagnostic::advice::Wording;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_storage::layout::{self, NodeFile};
use raftctl_transport::identity::Authority;

use crate::Context;
use crate::connection::{admin_events, remote};
use crate::targets::selection::{self, LocalCluster, LocalNode};

/// An admin that looks for the selected cluster on this machine only if its work needs a status.
pub fn of<'a>(context: &'a Context, client: &'a mut Client) -> Admin<'a> {
    with_facts(context, client, move || selection::target(context).ok().and_then(|target| target.cluster))
}

/// An admin whose reports include the nodes of `cluster` on this machine.
pub fn of_cluster<'a>(context: &'a Context, cluster: Option<LocalCluster>, client: &'a mut Client) -> Admin<'a> {
    with_facts(context, client, move || cluster.clone())
}

fn with_facts<'a>(
    context: &'a Context,
    client: &'a mut Client,
    cluster: impl Fn() -> Option<LocalCluster> + 'a,
) -> Admin<'a> {
    Admin::of(client, context.global.timeout, |event| admin_events::print(context, event)).with_local_facts(move || {
        let cluster = cluster();
        let mut facts = local_facts(cluster.as_ref(), context.printer.lines().wording());
        facts.evidence.on_hosts = nodes_on_hosts(context);
        facts.evidence.problems = cluster.map(|cluster| conflicts(context, &cluster)).unwrap_or_default();
        facts
    })
}

/// A problem for each node of this machine whose peers are in another cluster of the same name.
pub(super) fn conflicts(context: &Context, cluster: &LocalCluster) -> Vec<Problem> {
    let all = selection::home(&context.environment).into_iter().flat_map(|home| Conflict::all(&home));
    all.filter(|conflict| conflict.cluster == cluster.name)
        .map(|one| Problem::new(Code::WaitsForPeers, Severity::Error, Some(&one.name), one.reason, conflict_fix()))
        .collect()
}

/// Only advice depends on these names. Commands that need the hosts report a list that cannot be read.
fn nodes_on_hosts(context: &Context) -> Vec<String> {
    let hosts = selection::with_hosts(context).and_then(|(saved, _)| saved.hosts().ok());
    hosts.into_iter().flatten().map(|host| host.node).collect()
}

/// `of_cluster` for the selected cluster.
pub fn of_selected<'a>(context: &'a Context, client: &'a mut Client) -> Result<Admin<'a>, Failure> {
    Ok(of_cluster(context, selection::target(context)?.cluster, client))
}

/// Runs `work` with an admin of the selected cluster. Ctrl-C ends it, with an error that names `what`.
pub fn request<T>(
    context: &Context,
    what: &str,
    work: impl AsyncFnOnce(&mut Admin<'_>) -> Result<T, Failure>,
) -> Result<T, Failure> {
    remote::request_with_client(context, None, what, async |client| work(&mut of_selected(context, client)?).await)
}

/// Runs `work` with an admin of the selected cluster, even if that cluster is stopped. Must be called inside a runtime.
pub async fn even_stopped<T>(
    context: &Context,
    work: impl AsyncFnOnce(&mut Admin<'_>) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let cluster = selection::target(context)?.cluster;
    let mut client = remote::open_even_stopped(context, None).await?;
    let result = work(&mut of_cluster(context, cluster, &mut client)).await;
    client.close().await;
    result
}

/// What the directories and processes of `cluster` show now.
pub fn local_facts(cluster: Option<&LocalCluster>, wording: Wording) -> LocalFacts {
    let mut facts = LocalFacts::default();
    facts.evidence.wording = wording;
    let Some(cluster) = cluster else { return facts };
    facts.evidence.restarts = supervisor::restarts(&cluster.directory);
    for node in selection::readable_nodes(cluster) {
        if let Ok(NodeFile { id, name, advertise: address, .. }) = NodeFile::read(&node.directory) {
            facts.endpoints.push(Endpoint { id, name, address });
            facts.processes.insert(id, local_process(&node));
        }
        let identity = layout::identity_dir(&node.directory);
        // A stopped node may have missed a rotation.
        if Authority::has_key_in(&identity) && selection::is_node_running(&node) {
            facts.evidence.ca_directory = Some(quoted_path(&identity));
        }
        if process::is_hidden(&node.directory) {
            facts.evidence.hidden.push(node.name);
        }
    }
    facts
}

fn local_process(node: &LocalNode) -> LocalProcess {
    let running = selection::is_node_running(node) || process::is_hidden(&node.directory);
    let pid = process::running(&node.directory).map(|run| run.pid);
    LocalProcess {
        running,
        paused: pid.is_some_and(process::is_paused),
        pid,
        data_dir: layout::data_dir(&node.directory).display().to_string(),
        log_file: layout::node_log(&node.directory).display().to_string(),
        disk: None,
    }
}
