//! `raftctl metrics`: prints the metrics of one node, the same as at its `/metrics`.
//!
//! It uses the connection for clients, not HTTP: by default only the node's own machine can reach the HTTP address, and
//! HTTP may be off.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::node_name;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::targets::selection::{self, Target};
use raftctl_cli_shared::terminal::output::object;
use raftctl_client::{Aim, Endpoint, Reply};
use raftctl_diagnostic::{Exit, Failure};
use raftctl_kv::api::{Answer, RequestBody};
use raftctl_observe::metrics::{self};
use raftctl_raft::NodeId;

/// Print the metrics of a node in Prometheus format
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Observe"), add = facts::asks_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl metrics
  raftctl metrics n2 | grep raftctl_sync
  raftctl metrics -o json | jq '.metrics[] | select(.name == \"raftctl_problem\")'
  # on a server, with your own hosts and paths:
  raftctl metrics --endpoint 10.0.0.7:7101 --identity ops

Prints what Prometheus scrapes from the node's /metrics; `raftctl status -o json` shows its address.")]
pub struct Args {
    /// Node to ask [default: the one given with a single --endpoint, or the only one on this machine, or else the
    /// leader]
    #[arg(value_name = "NODE", value_parser = node_name, add = facts::Offer::Nodes)]
    pub node: Option<String>,
}

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let target = selection::target(context)?;
    let Reply { answer, node } = remote::block_on_read("the request for metrics", async {
        let mut options = remote::options(context, arguments.node.as_deref()).await?;
        options.pinned = options.pinned.or_else(|| only_one(&target, &options.endpoints));
        let mut client = remote::start(options)?;
        let reply = client.call(RequestBody::Metrics, Aim::Read, context.timeout_or(remote::REQUEST_TIMEOUT)).await;
        client.close().await;
        reply.map_err(|error| remote::failure("the request for metrics", &error))
    })?;
    let Answer::Metrics(text) = answer else { return Err(remote::unexpected_answer("the request for metrics")) };
    if context.printer.is_table() {
        context.printer.line(text.trim_end())?;
        return Ok(Exit::Done);
    }
    let metrics =
        metrics::parse(&text).map_err(|line| remote::unexpected_answer("the request for metrics").cause(line))?;
    context.printer.document("raftctl.metrics/v1", &object! { node, metrics })?;
    Ok(Exit::Done)
}

/// The node at the only endpoint that the user has given, or else the only known node. Of a cluster behind endpoints, all
/// members are known.
fn only_one(target: &Target, known: &[Endpoint]) -> Option<NodeId> {
    let given = target.endpoints.as_slice();
    match (&target.name, given, known) {
        (None, [given], _) => known.iter().find(|one| one.address == given.address).map(|one| one.id),
        (_, _, [only]) => Some(only.id),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use raftctl_cli_shared::targets::selection::How;

    use super::*;

    #[test]
    fn the_node_of_a_single_endpoint_is_asked_and_not_the_leader() {
        let known = |ids: &[u64]| -> Vec<Endpoint> {
            let endpoint = |id: &u64| Endpoint { id: NodeId(*id), name: format!("n{id}"), address: format!("h{id}:1") };
            ids.iter().map(endpoint).collect()
        };
        let target = |name: Option<&str>, ids: &[u64]| Target {
            name: name.map(str::to_owned),
            cluster: None,
            how: How::Flag,
            endpoints: ids
                .iter()
                .map(|id| selection::Endpoint { name: None, id: None, address: format!("h{id}:1") })
                .collect(),
            identity: "ops".into(),
        };
        assert_eq!(only_one(&target(None, &[2]), &known(&[1, 2, 3])), Some(NodeId(2)));
        assert_eq!(only_one(&target(None, &[1, 2]), &known(&[1, 2, 3])), None);
        assert_eq!(only_one(&target(Some("prod"), &[2]), &known(&[1, 2, 3])), None);
        assert_eq!(only_one(&target(Some("demo"), &[1]), &known(&[1])), Some(NodeId(1)));
    }
}
