//! `raftctl cluster start`: starts stopped nodes.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::local::clusters::outcomes::{self, NodeOutcome};
use raftctl_cli_shared::local::clusters::{
    ProgressPrinter, lost_failure_from_disks, wait_until_heard, without_directory,
};
use raftctl_cli_shared::targets::selection::{self, LocalNode};
use raftctl_cluster::plan::Goal;
use raftctl_cluster::plan::action::Action;
use raftctl_diagnostic::{Exit, Failure};

use super::nodes::NodesArgs;
use super::over_ssh;
use super::this_machine::ThisMachine;
use super::wait::{self, WaitArgs};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Start and stop"))]
#[command(add = facts::handles_nodes())]
#[command(after_help = "\
Examples:
  raftctl cluster start
  raftctl cluster start n2
  raftctl cluster start --wait writable")]
#[command(mut_arg("nodes", |it| it.help("Nodes to start, or `leader` [default: all]")))]
pub struct Args {
    #[command(flatten)]
    pub nodes: NodesArgs,

    #[command(flatten)]
    pub wait: WaitArgs,
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let Args { mut nodes, wait } = arguments;
    let state = wait.state(&mut nodes.names);
    if let Some(saved) = selection::on_hosts(context)? {
        let goal = Goal::Running(over_ssh::resolved(context, &saved, &nodes.names)?);
        return over_ssh::change_nodes(context, &saved, &goal, state);
    }
    let is_all = nodes.names.is_empty();
    let (cluster, nodes) = nodes.select(context)?;
    raftctl_cli_shared::targets::joined::refuse_managed(&cluster)?;
    let machine =
        ThisMachine::new(context, &cluster, Goal::Running(nodes.iter().map(|node| node.name.clone()).collect()));
    let round = machine.reach("the start")?;
    let starts = round.plan.actions.iter().flat_map(Action::starts);
    let started: Vec<LocalNode> = starts.map(|start| cluster.node(&start.route.node)).collect();
    let was_running = |node: &LocalNode| round.observed.site(&node.name).is_ok_and(|site| site.is_running());
    let running: Vec<LocalNode> = nodes.into_iter().filter(was_running).collect();
    let mut lost = machine.lost.take();
    if is_all {
        lost.extend(without_directory(&cluster));
    }
    if started.is_empty() && !lost.is_empty() {
        return Err(lost_failure_from_disks(&cluster, &lost));
    }
    ProgressPrinter::new(context).already_running(&running);
    wait_until_heard(context, &cluster, &started)?;
    let waited = wait::wait(context, &cluster, state);
    let outcomes = running.iter().map(|node| NodeOutcome::new(&node.name, "running"));
    let outcomes = outcomes.chain(started.iter().map(|node| NodeOutcome::new(&node.name, "started"))).collect();
    raftctl_cli_shared::local::clusters::replacement_warning(context, &cluster)
        .into_iter()
        .for_each(|one| machine.findings.add(context, one));
    outcomes::print_with_warnings(context, vec![(cluster.name.clone(), outcomes)], machine.findings.all())?;
    match lost.is_empty() {
        true => waited.map(|()| Exit::Done),
        false => Err(lost_failure_from_disks(&cluster, &lost)),
    }
}
