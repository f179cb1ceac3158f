//! `raftctl cluster heal`: restores the links that `isolate` has cut, and ends the faults of `fault`.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::local::clusters::{client_faults, faults, outcomes};
use raftctl_diagnostic::{Exit, Failure};

use super::nodes::NodesArgs;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Inject faults"))]
#[command(add = facts::handles_nodes())]
#[command(after_help = "\
Examples:
  raftctl cluster heal
  raftctl cluster heal n1")]
#[command(mut_arg("nodes", |it| it.help("Nodes to heal: their disks, and their links in both directions [default: all nodes and clients]")))]
pub struct Args {
    #[command(flatten)]
    pub nodes: NodesArgs,
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let (cluster, nodes) = arguments.nodes.select(context)?;
    // The nodes come first, because they check that this identity may heal.
    let outcomes = faults::heal(context, &cluster, &nodes)?;
    if arguments.nodes.names.is_empty() {
        client_faults::heal(context, &cluster)?;
    }
    outcomes::print(context, &cluster.name, outcomes)?;
    Ok(Exit::Done)
}
