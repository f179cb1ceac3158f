//! `raftctl cluster stop`: stops nodes gracefully.

use std::time::Duration;

use raftctl_backends::hosts::Options;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::local::clusters::outcomes::{self, NodeOutcome};
use raftctl_cli_shared::targets::selection;
use raftctl_cluster::plan::Goal;
use raftctl_cluster::process;
use raftctl_diagnostic::{Exit, Failure};
use raftctl_storage::layout::RunFile;

use super::nodes::NodesArgs;
use super::this_machine::ThisMachine;
use super::{down, over_ssh};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Start and stop"))]
#[command(add = facts::handles_nodes())]
#[command(after_help = "\
Examples:
  raftctl cluster stop n2
  raftctl cluster stop")]
#[command(mut_arg("nodes", |it| it.help("Nodes to stop, or `leader` [default: all]")))]
pub struct Args {
    #[command(flatten)]
    pub nodes: NodesArgs,
}

/// Time to wait until a process that has exited disappears from the list of processes.
const REAP_TIMEOUT: Duration = Duration::from_secs(3);

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    if let Some(saved) = selection::on_hosts(context)? {
        return match &arguments.nodes.names[..] {
            [] => over_ssh::down(context, &saved, Goal::Stopped(Vec::new()), Options::default()),
            names => over_ssh::change_nodes(
                context,
                &saved,
                &Goal::Stopped(over_ssh::resolved(context, &saved, names)?),
                None,
            ),
        };
    }
    if arguments.nodes.names.is_empty() {
        let (cluster, _) = selection::local_cluster_to_change(context)?;
        let all = down::Args { name: Some(cluster.name), ..down::Args::default() };
        return down::run(context, all);
    }
    let (cluster, nodes) = arguments.nodes.select(context)?;
    raftctl_cli_shared::targets::joined::refuse_managed(&cluster)?;
    let runs: Vec<RunFile> = nodes.iter().filter_map(|node| process::running(&node.directory)).collect();
    let names: Vec<String> = nodes.into_iter().map(|node| node.name).collect();
    let machine = ThisMachine::new(context, &cluster, Goal::Stopped(names.clone()));
    machine.reach("the stop")?;
    // Scripts check with `kill -0` whether a process has ended. This succeeds until its parent has read its exit code.
    runs.iter().for_each(|run| process::wait_until_reaped(run.pid, REAP_TIMEOUT));
    let outcome = |name| if machine.killed.borrow().contains(name) { "killed" } else { "stopped" };
    let outcomes = names.iter().map(|name| NodeOutcome::new(name, outcome(name))).collect();
    outcomes::print(context, &cluster.name, outcomes)?;
    Ok(Exit::Done)
}
