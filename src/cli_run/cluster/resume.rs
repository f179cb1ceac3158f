//! `raftctl cluster resume`: continues the processes of paused nodes.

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
  raftctl cluster resume
  raftctl cluster resume n2")]
#[command(mut_arg("nodes", |it| it.help("Nodes to resume [default: all paused nodes]")))]
pub struct Args {
    #[command(flatten)]
    pub nodes: NodesArgs,
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let (cluster, mut nodes) = arguments.nodes.select(context)?;
    if arguments.nodes.names.is_empty() {
        nodes.retain(faults::is_paused);
    }
    outcomes::print(context, &cluster.name, faults::resume(context, &nodes)?)?;
    Ok(Exit::Done)
}
