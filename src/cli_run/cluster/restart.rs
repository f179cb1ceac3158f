//! `raftctl cluster restart`: stops nodes and starts them again.

use std::time::Duration;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::status_report;
use raftctl_cli_shared::local::clusters::outcomes::{self, NodeOutcome};
use raftctl_cli_shared::local::clusters::{ClusterOperator, check_restart, lock, wait_until_heard};
use raftctl_cli_shared::targets::selection::{self, LocalCluster, LocalNode};
use raftctl_cli_shared::text::words::counted;
use raftctl_client::view::ClusterView;
use raftctl_cluster::lock::lock_restarts;
use raftctl_cluster::plan::Goal;
use raftctl_cluster::{process, settle};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::problems::Gate;
use raftctl_storage::layout::RunFile;

use super::nodes::NodesArgs;
use super::over_ssh;
use super::this_machine::ThisMachine;
use super::wait::{self, WaitArgs};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Start and stop"))]
#[command(add = facts::handles_nodes())]
#[command(after_help = "\
Examples:
  raftctl cluster restart n2
  raftctl cluster restart --wait            return when the cluster is healthy
  raftctl cluster restart --rolling         after upgrading raftctl

Restarted local nodes run the raftctl binary that you use for this command; nodes on hosts keep theirs. A rolling restart
needs all voters up: at least three, or two with a working witness.")]
#[command(mut_arg("nodes", |it| it.help("Nodes to restart, or `leader` [default: all]")))]
pub struct Args {
    #[command(flatten)]
    pub nodes: NodesArgs,

    /// Restart one node at a time, the leader last, waiting until each has caught up; clients are not interrupted
    #[arg(long)]
    pub rolling: bool,

    #[command(flatten)]
    pub wait: WaitArgs,
}

/// Time for the nodes to answer again.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(60);

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let Args { mut nodes, rolling, wait } = arguments;
    let state = wait.state(&mut nodes.names);
    if let Some(saved) = selection::on_hosts(context)? {
        if nodes.names.is_empty() && !rolling {
            over_ssh::require_name(context, &saved)?;
        }
        let goal = Goal::Restarted { names: over_ssh::resolved(context, &saved, &nodes.names)?, is_rolling: rolling };
        return over_ssh::change_nodes(context, &saved, &goal, state);
    }
    let (cluster, mut nodes) = nodes.select(context)?;
    raftctl_cli_shared::targets::joined::refuse_managed(&cluster)?;
    let home = selection::home(&context.environment)?;
    let _lock = rolling.then(|| lock(&home, &cluster.name, "cluster restart --rolling")).transpose()?;
    check_restart(&nodes)?;
    if rolling {
        let mut machine = ThisMachine::new(context, &cluster, restarted(&nodes, true));
        machine.catch_interrupts()?;
        machine.reach("the rolling restart")?;
        nodes.retain(|node| machine.restarted.borrow().contains(&node.name));
        context.printer.note(format_args!(
            "{}: restarted {}, one at a time",
            cluster.name,
            counted(nodes.len(), "node")
        ));
    } else {
        restart(context, &cluster, &nodes)?;
        if state.is_none() {
            wait_for_answers(context, &cluster, &nodes)?;
        }
    }
    let outcomes = nodes.iter().map(|node| NodeOutcome::new(&node.name, "restarted")).collect();
    let waited = wait::wait(context, &cluster, state);
    outcomes::print(context, &cluster.name, outcomes)?;
    waited.map(|()| Exit::Done)
}

fn restarted(nodes: &[LocalNode], is_rolling: bool) -> Goal {
    Goal::Restarted { names: nodes.iter().map(|node| node.name.clone()).collect(), is_rolling }
}

/// Stops the nodes and starts them again. Nodes that another command has restarted while this one waited are skipped.
fn restart(context: &Context, cluster: &LocalCluster, nodes: &[LocalNode]) -> Result<(), Failure> {
    let before: Vec<Option<RunFile>> = nodes.iter().map(|node| process::running(&node.directory)).collect();
    let (_restarting, _) = lock_restarts(&ClusterOperator::new(context, cluster, &|| false))?;
    let (new, old): (Vec<_>, Vec<_>) =
        nodes.iter().zip(&before).partition(|(node, before)| process::has_restarted(&node.directory, before.as_ref()));
    for (node, _) in new {
        context.printer.note(format_args!("{}: restarted by another command", node.name));
    }
    let old: Vec<LocalNode> = old.into_iter().map(|(node, _)| node.clone()).collect();
    if !old.is_empty() {
        ThisMachine::new(context, cluster, restarted(&old, false)).reach("the restart")?;
    }
    wait_until_heard(context, cluster, &old)
}

/// Waits until the nodes answer again.
fn wait_for_answers(context: &Context, cluster: &LocalCluster, nodes: &[LocalNode]) -> Result<(), Failure> {
    let all_answer = |view: &ClusterView| silent_nodes(view, cluster, nodes).is_empty();
    let view = status_report::wait_for(context, cluster, context.timeout_or(ANSWER_TIMEOUT), all_answer)?;
    let silent_nodes = silent_nodes(&view, cluster, nodes);
    if silent_nodes.is_empty() {
        return Ok(());
    }
    let verb = if silent_nodes.len() == 1 { "was started but is" } else { "were started but are" };
    Err(Failure::new(Code::NoEffect, format!("{} {verb} not ready", silent_nodes.join(" ")))
        .cause(view.blocker(Gate::Plan).map_or_else(|| "it does not answer yet".to_owned(), |one| one.message.clone()))
        .fix(raftctl("status").with("--wait healthy")))
}

/// The names of the nodes that do not answer, without those that another command has stopped since.
fn silent_nodes<'a>(view: &ClusterView, cluster: &LocalCluster, nodes: &'a [LocalNode]) -> Vec<&'a str> {
    let answers = |node: &LocalNode| view.members.iter().any(|member| member.name == node.name && member.reachable);
    let is_late = |node: &&LocalNode| !answers(node) && !settle::was_stopped(&cluster.directory, node);
    nodes.iter().filter(is_late).map(|node| node.name.as_str()).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use raftctl_client::{Cause, ClientError, Endpoint};
    use raftctl_raft::NodeId;

    use super::*;

    #[test]
    fn only_nodes_that_do_not_answer_are_silent() {
        let place = tempfile::tempdir().expect("there is room");
        let cluster = LocalCluster { name: "demo".to_owned(), directory: place.path().to_path_buf() };
        let nodes = ["n1", "n2"].map(|name| LocalNode { name: name.to_owned(), directory: place.path().join(name) });
        let silent = [1, 2].map(|id| {
            let endpoint = Endpoint { id: NodeId(id), name: format!("n{id}"), address: format!("n{id}:7101") };
            (endpoint, Err(ClientError::Unavailable(Cause::NoLeader)))
        });
        let mut view = ClusterView::of(&silent, &Default::default(), &BTreeMap::new(), jiff::Timestamp::UNIX_EPOCH);
        assert_eq!(silent_nodes(&view, &cluster, &nodes), ["n1", "n2"]);
        view.members[0].reachable = true;
        assert_eq!(silent_nodes(&view, &cluster, &nodes), ["n2"]);
    }
}
