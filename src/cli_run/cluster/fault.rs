//! `raftctl cluster fault`: makes links slow or lossy, and disks slow, for a while. Or it loses the reply to a client.

use std::time::Duration;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{self, node_name};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::local::clusters::faults::Slowdown;
use raftctl_cli_shared::local::clusters::{client_faults, faults, outcomes};
use raftctl_cli_shared::targets::selection;
use raftctl_diagnostic::{Exit, Failure};
use raftctl_kv::api::{FAULT_DELAY_MAX, FAULT_TIME_MAX};
use raftctl_node::client_faults::ClientFaultKind;

use super::nodes::{NodesArgs, named_nodes};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Inject faults"))]
#[command(add = facts::handles_nodes())]
#[command(override_usage = "\
raftctl cluster fault [OPTIONS] <--late <DURATION>|--loss <PERCENT>|--slow-disk <DURATION>|--campaign> <NODE>...
       raftctl cluster fault --client <NAME> --lose-reply [--for <DURATION>]")]
#[command(after_help = "\
Examples:
  raftctl config set 'clients.app={role: client}'
  raftctl cluster fault --client app --lose-reply
  raftctl cluster fault n2 --late 80ms --loss 2%
  raftctl cluster fault leader --slow-disk 50ms --for 5s
  raftctl cluster fault n1 --from n2 --late 200ms --jitter 50ms
  raftctl cluster fault n3 --loss 20% --one-way

Messages between the node and the others are delayed or dropped; clients are not affected. A new command for the same
node replaces its faults. Faults are cleared after --for, by `raftctl cluster heal`, or when the node restarts.

With --lose-reply, the client's next write is applied, and its connection breaks before the reply. Renewals of leases do
not count.")]
#[command(mut_arg("nodes", |it| it.help("Nodes to make slow or lossy, or `leader`").required_unless_present_any(["client", "lose_reply"])))]
#[group(id = "kind", required = true, multiple = true, args = ["late", "loss", "slow_disk", "campaign", "lose_reply"])]
#[command(group = clap::ArgGroup::new("of_links").args(["late", "loss"]).multiple(true))]
pub struct Args {
    #[command(flatten)]
    pub nodes: NodesArgs,

    /// Latency to add to each message, at most 2s
    #[arg(long, visible_alias = "delay", value_name = "DURATION", value_parser = delay)]
    pub late: Option<Duration>,

    /// With --late: maximum random delay to add; messages stay in order
    #[arg(long, value_name = "DURATION", value_parser = delay, requires = "late")]
    pub jitter: Option<Duration>,

    /// Percentage of packets to drop, such as 2%
    #[arg(long, value_name = "PERCENT", value_parser = arguments::per_million)]
    pub loss: Option<u32>,

    /// Latency to add to each disk write, at most 2s
    #[arg(long, visible_alias = "disk-delay", value_name = "DURATION", value_parser = delay)]
    pub slow_disk: Option<Duration>,

    /// Make the nodes start an election now, as if their election timeout had expired
    #[arg(long, conflicts_with_all = ["late", "jitter", "loss", "slow_disk"])]
    pub campaign: bool,

    /// Affect only the link to this node [default: the links to all other nodes]
    #[arg(long, value_name = "NODE", value_parser = node_name, add = facts::Offer::Nodes, requires = "of_links")]
    pub from: Option<String>,

    /// Delay or drop only what NODE sends
    #[arg(long, requires = "of_links")]
    pub one_way: bool,

    /// Apply the next write of --client, and lose its reply
    #[arg(long, requires = "client", conflicts_with_all = OF_NODES)]
    pub lose_reply: bool,

    /// The client for --lose-reply: the name in its certificate, or its etcd user
    #[arg(long, value_name = "NAME", requires = "lose_reply", conflicts_with_all = OF_NODES)]
    pub client: Option<String>,

    /// Duration of the faults, at most 10m [default: 30s; with --lose-reply: until the write]
    #[arg(long = "for", value_name = "DURATION", value_parser = lasts)]
    pub lasts: Option<Duration>,
}

/// The arguments for the faults of nodes.
const OF_NODES: [&str; 8] = ["nodes", "late", "jitter", "loss", "slow_disk", "campaign", "from", "one_way"];

/// Duration of the faults of nodes without `--for`.
const USUAL_TIME: Duration = Duration::from_secs(30);

fn delay(text: &str) -> Result<Duration, arguments::InvalidValue> {
    at_most(text, FAULT_DELAY_MAX, "2s; `cluster isolate` cuts a link, and `cluster pause` stops a node")
}

fn lasts(text: &str) -> Result<Duration, arguments::InvalidValue> {
    at_most(text, FAULT_TIME_MAX, "10m; repeat the command to extend it")
}

fn at_most(text: &str, longest: Duration, limit: &str) -> Result<Duration, arguments::InvalidValue> {
    let span = arguments::timeout(text)?;
    if span <= longest { Ok(span) } else { Err(format!("must be at most {limit}").into()) }
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let Args { nodes, late, jitter, loss, slow_disk, campaign, from, one_way, lose_reply: _, client, lasts } =
        arguments;
    let (cluster, targets) = nodes.select(context)?;
    if let Some(client) = client {
        return client_faults::inject(context, &cluster, ClientFaultKind::LoseReply, client, lasts)
            .map(|()| Exit::Done);
    }
    if campaign {
        let outcomes = faults::campaign(context, &cluster, &targets)?;
        outcomes::print(context, &cluster.name, outcomes)?;
        return Ok(Exit::Done);
    }
    let others = match &from {
        Some(name) => named_nodes(context, &cluster, std::slice::from_ref(name))?,
        None => selection::nodes(&cluster)?,
    };
    let slow = Slowdown {
        late: late.unwrap_or_default(),
        jitter: jitter.unwrap_or_default(),
        loss_per_million: loss.unwrap_or_default(),
        disk: slow_disk.unwrap_or_default(),
        one_way,
        lasts: lasts.unwrap_or(USUAL_TIME),
    };
    let outcomes = faults::set_slowdown(context, &cluster, &targets, &others, slow)?;
    outcomes::print(context, &cluster.name, outcomes)?;
    Ok(Exit::Done)
}
