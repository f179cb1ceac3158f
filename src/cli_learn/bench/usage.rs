//! The resource usage of the processes of a local cluster.

use raftctl_cli_shared::targets::selection::{self, LocalCluster};
use raftctl_cluster::process;
use raftctl_system::usage;
pub(super) use raftctl_system::usage::Usage;

/// A node's process; none while it is down.
#[derive(Clone, Debug)]
pub(super) struct NodeUsage {
    pub name: String,
    pub process: Option<(u32, Usage)>,
}

pub(super) fn of_this_process() -> Option<Usage> {
    usage::of(std::process::id())
}

/// Every node of the cluster, by name; an empty list when the nodes cannot be listed.
pub(super) fn of_nodes(cluster: &LocalCluster) -> Vec<NodeUsage> {
    let nodes = selection::nodes(cluster).unwrap_or_default();
    let usage = |node: selection::LocalNode| {
        let pid = process::running(&node.directory).map(|run| run.pid);
        NodeUsage { process: pid.and_then(|pid| Some((pid, usage::of(pid)?))), name: node.name }
    };
    nodes.into_iter().map(usage).collect()
}
