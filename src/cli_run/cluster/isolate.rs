//! `raftctl cluster isolate`: cuts nodes off from the others, or a client from all nodes, as a broken network would.

use std::time::Duration;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{self, node_name};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::local::clusters::faults::Cut;
use raftctl_cli_shared::local::clusters::{client_faults, faults, outcomes};
use raftctl_cli_shared::targets::selection;
use raftctl_diagnostic::{Exit, Failure};
use raftctl_node::client_faults::ClientFaultKind;

use super::nodes::{NodesArgs, named_nodes};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Inject faults"))]
#[command(add = facts::handles_nodes())]
#[command(
    override_usage = "raftctl cluster isolate [OPTIONS] <NODE>...\n       raftctl cluster isolate --client <NAME> [--for <DURATION>]"
)]
#[command(after_help = "\
Examples:
  raftctl config set 'clients.app={role: client}'
  raftctl cluster isolate --client app --for 2s    no node answers app
  raftctl cluster isolate leader
  raftctl cluster isolate n1 --from n2
  raftctl cluster isolate n1 --from n2,n3          partition the network in two
  raftctl cluster isolate n3 --one-way --for 5s

An isolated client gets no answer and no reset, on raftctl's port and on the etcd port. It stays isolated when nodes
restart.")]
#[command(mut_arg("nodes", |it| it.help("Nodes to isolate, or `leader`").required_unless_present("client")))]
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

    /// Cut off this client from all nodes: the name in its certificate, or its etcd user
    #[arg(long, value_name = "NAME", conflicts_with_all = ["nodes", "from", "one_way"])]
    pub client: Option<String>,

    /// Restore the links after this time [default: on `cluster heal`, or when an isolated node stops]
    #[arg(long = "for", value_name = "DURATION", value_parser = arguments::timeout)]
    pub lasts: Option<Duration>,
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let Args { nodes, from, one_way, client, lasts } = arguments;
    let (cluster, targets) = nodes.select(context)?;
    if let Some(client) = client {
        return client_faults::inject(context, &cluster, ClientFaultKind::Isolate, client, lasts).map(|()| Exit::Done);
    }
    let others = match from.is_empty() {
        false => named_nodes(context, &cluster, &from)?,
        true => selection::nodes(&cluster)?,
    };
    let outcomes = faults::isolate(context, &cluster, &targets, &others, Cut { one_way, lasts })?;
    outcomes::print(context, &cluster.name, outcomes)?;
    Ok(Exit::Done)
}
