//! The argument NODE of the commands below `cluster`. Each command has its own help text for it, and requires at least
//! one name if it must not act on all nodes by default.

use std::time::Duration;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::node_name;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::remote::{self, LEADER};
use raftctl_cli_shared::connection::status_report;
use raftctl_cli_shared::local::clusters::{context_of, lost_failure_from_disks, without_directory};
use raftctl_cli_shared::targets::selection::{self, LocalCluster, LocalNode};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};

/// Time to wait for a leader if the user names `leader`.
const LEADER_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, clap::Args)]
pub struct NodesArgs {
    /// Nodes, or `leader` [default: all]
    #[arg(id = "nodes", value_name = "NODE", value_parser = node_name, add = facts::Offer::Nodes)]
    pub names: Vec<String>,
}

impl NodesArgs {
    /// The selected cluster, and those of its nodes that the user named, or all of them.
    pub(super) fn select(&self, context: &Context) -> Result<(LocalCluster, Vec<LocalNode>), Failure> {
        let (cluster, _) = selection::local_cluster_to_change(context)?;
        let nodes = named_nodes(context, &cluster, &self.names)?;
        Ok((cluster, nodes))
    }
}

/// The nodes with these names, each once, or all nodes if there are no names. `leader` is the node that leads now.
pub(super) fn named_nodes(
    context: &Context,
    cluster: &LocalCluster,
    names: &[String],
) -> Result<Vec<LocalNode>, Failure> {
    if names.is_empty() {
        return Ok(selection::nodes(cluster)?);
    }
    let node = |name: &String| match name.as_str() {
        LEADER => selection::node_named(cluster, &leader_of(context, cluster)?),
        name => {
            selection::node_named(cluster, name).map_err(|failure| lost_node_failure(cluster, name).unwrap_or(failure))
        }
    };
    let mut nodes = Vec::new();
    for node in names.iter().map(node) {
        let node = node?;
        if !nodes.contains(&node) {
            nodes.push(node);
        }
    }
    Ok(nodes)
}

/// The error for a named node that has lost its data; none if it has not.
fn lost_node_failure(cluster: &LocalCluster, name: &str) -> Option<Failure> {
    let lost = without_directory(cluster).into_iter().find(|node| node.name == name)?;
    Some(lost_failure_from_disks(cluster, &[lost]))
}

fn leader_of(context: &Context, cluster: &LocalCluster) -> Result<String, Failure> {
    // This fails at once if the cluster is stopped, so that the user does not wait for a leader.
    remote::block_on(remote::options(&context_of(context, cluster), None))?;
    let report = status_report::wait_for(context, cluster, LEADER_TIMEOUT, |view| view.leader.is_some())?;
    report.leader.ok_or_else(|| {
        Failure::new(Code::NoEffect, "there is no leader")
            .fix((raftctl("status").with("--wait writable"), ", or specify a node"))
            .for_lack_of_nodes()
    })
}

#[cfg(test)]
mod tests {
    use raftctl_cli_shared::base::arguments::{Environment, GlobalArguments};

    use super::*;

    #[test]
    fn a_node_that_is_named_twice_is_listed_once() {
        let folder = tempfile::tempdir().unwrap();
        let cluster = LocalCluster { name: "demo".to_owned(), directory: folder.path().to_path_buf() };
        for name in ["n1", "n2"] {
            std::fs::create_dir_all(folder.path().join("nodes").join(name)).unwrap();
            std::fs::write(folder.path().join("nodes").join(name).join("node.yaml"), "").unwrap();
        }
        let context = Context::new(GlobalArguments::default(), Environment::default());
        let names = ["n2", "n1", "n2"].map(str::to_owned);
        let nodes = named_nodes(&context, &cluster, &names).unwrap();
        assert_eq!(nodes.iter().map(|node| node.name.as_str()).collect::<Vec<_>>(), ["n2", "n1"]);
    }
}
