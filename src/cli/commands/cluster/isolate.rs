//! `raftctl cluster isolate`: cuts nodes off from the others, as a broken network would.

use std::time::Duration;

use raftctl_diagnostic::{Exit, Failure};

use super::nodes::{NodesArgs, named_nodes};
use crate::Context;
use crate::base::arguments::{self, node_name};
use crate::base::facts;
use crate::local::clusters::faults::Cut;
use crate::local::clusters::{faults, outcomes};
use crate::targets::selection;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Inject faults"))]
#[command(add = facts::handles_nodes())]
#[command(after_help = "\
Examples:
  raftctl cluster isolate leader
  raftctl cluster isolate n1 --from n2
  raftctl cluster isolate n1 --from n2,n3          partition the network in two
  raftctl cluster isolate n3 --one-way --for 5s")]
#[command(mut_arg("nodes", |it| it.help("Nodes to isolate, or `leader`").required(true)))]
pub struct Args {
    #[command(flatten)]
    pub nodes: NodesArgs,

    /// Cut only the links to this node, or to several as in n3,n4 [default: to all others]
    #[arg(long, value_name = "NODE", value_parser = node_name, value_delimiter = ',',
        add = facts::Offer::Nodes)]
    pub from: Vec<String>,

    /// Drop only what NODE sends; it still receives messages
    #[arg(long)]
    pub one_way: bool,

    /// Restore the links after this time [default: on `cluster heal`, or when the node stops]
    #[arg(long = "for", value_name = "DURATION", value_parser = arguments::timeout)]
    pub lasts: Option<Duration>,
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let Args { nodes, from, one_way, lasts } = arguments;
    let (cluster, targets) = nodes.select(context)?;
    let others = match from.is_empty() {
        false => named_nodes(context, &cluster, &from)?,
        true => selection::nodes(&cluster)?,
    };
    let outcomes = faults::isolate(context, &cluster, &targets, &others, Cut { one_way, lasts })?;
    outcomes::print(context, &cluster.name, outcomes)?;
    Ok(Exit::Done)
}
