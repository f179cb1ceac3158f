//! `raftctl cluster kill`: ends nodes at once, as a crash would.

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
  raftctl cluster kill leader
  raftctl cluster kill n1 n2 --signal TERM")]
#[command(mut_arg("nodes", |it| it.help("Nodes to kill, or `leader`").required(true)))]
pub struct Args {
    #[command(flatten)]
    pub nodes: NodesArgs,

    /// Signal to send, with or without SIG
    #[arg(long, value_name = "SIGNAL", default_value = "KILL")]
    pub signal: String,
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let (cluster, nodes) = arguments.nodes.select(context)?;
    let outcomes = faults::kill(context, nodes, &arguments.signal)?;
    outcomes::print(context, &cluster.name, outcomes)?;
    Ok(Exit::Done)
}
