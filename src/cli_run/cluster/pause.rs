//! `raftctl cluster pause`: suspends the processes of nodes.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::local::clusters::{faults, outcomes};
use raftctl_diagnostic::{Exit, Failure};

use super::nodes::NodesArgs;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Inject faults"))]
#[command(add = facts::handles_nodes())]
#[command(after_help = "\
Examples:
  raftctl cluster pause leader")]
#[command(mut_arg("nodes", |it| it.help("Nodes to pause, or `leader`").required(true)))]
pub struct Args {
    #[command(flatten)]
    pub nodes: NodesArgs,
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let (cluster, nodes) = arguments.nodes.select(context)?;
    outcomes::print(context, &cluster.name, faults::pause(context, &nodes)?)?;
    Ok(Exit::Done)
}
