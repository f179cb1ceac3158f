//! Injects faults for one client of a local cluster, and ends them.

use std::io;
use std::time::Duration;

use raftctl_cluster::local::{self, LocalCluster, LocalNode};
use raftctl_cluster::process;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::ClientNames;
use raftctl_kv::api::clients::LOCAL_ADMIN;
use raftctl_node::client_faults::{ClientFault, ClientFaultFiles, ClientFaultKind};
use raftctl_node::wall_ms;

use super::faults::id_of;
use super::{NodeOutcome, context_of, etcd_endpoints};
use crate::Context;
use crate::connection::remote;
use crate::text::hints::did_you_mean;

/// Number of known names that an error lists.
const LISTED_NAMES_MAX: usize = 10;

/// Gives a client a fault at all nodes, also at those that start later.
///
/// # Errors
/// No client has this name, or a running node does not take the fault.
pub fn inject(
    context: &Context,
    cluster: &LocalCluster,
    kind: ClientFaultKind,
    client: String,
    lasts: Option<Duration>,
) -> Result<Vec<NodeOutcome>, Failure> {
    let mut nodes = local::nodes(cluster)?;
    nodes.retain(|node| process::running(&node.directory).is_some());
    if let Some(paused) = nodes.iter().find(|node| super::faults::is_paused(node)) {
        return Err(Failure::new(
            Code::NoEffect,
            format!("{} is paused, and would not learn of the fault", paused.name),
        )
        .fix(("inject the fault before you pause a node: ", raftctl("cluster resume").with(&paused.name))));
    }
    // This changes nothing yet, and shows that each node allows the fault.
    let names = read_at(context, cluster, &nodes)?;
    check_name(&client, &names)?;
    let is_plain = etcd_endpoints(cluster, &[])?.iter().any(|endpoint| !endpoint.starts_with("https://"));
    if is_plain && !names.users.contains(&client) {
        context.printer.note("etcd clients are not affected: without TLS or a user, they have no name");
    }
    let until_ms = lasts.map(|span| wall_ms().saturating_add(span.as_millis().try_into().unwrap_or(u64::MAX)));
    let (files, fault) = (ClientFaultFiles::of_cluster(&cluster.directory), ClientFault { kind, client, until_ms });
    files.add(&fault).map_err(|error| unusable(&files, &error))?;
    read_at(context, cluster, &nodes)?;
    let (what, outcome) = match kind {
        ClientFaultKind::Isolate => ("cut off from all nodes", "client-isolated"),
        ClientFaultKind::LoseReply => ("will lose the reply to its next write", "loses-reply"),
    };
    let end: Advice = match (kind, lasts) {
        (ClientFaultKind::Isolate, Some(span)) => format!(" for {} ms", span.as_millis()).into(),
        (ClientFaultKind::Isolate, None) => (" until you run: ", raftctl("cluster heal")).into(),
        (ClientFaultKind::LoseReply, Some(span)) => format!(" within {} ms", span.as_millis()).into(),
        (ClientFaultKind::LoseReply, None) => (", unless you run: ", raftctl("cluster heal")).into(),
    };
    context.printer.next_step((format!("client {}: {what}", fault.client), end));
    Ok(nodes.iter().map(|node| NodeOutcome::new(&node.name, outcome)).collect())
}

/// Ends the faults of all clients. A running node notices that by itself, and at once if it is healed, too.
///
/// # Errors
/// Their files cannot be deleted.
pub fn heal(context: &Context, cluster: &LocalCluster) -> Result<(), Failure> {
    let files = ClientFaultFiles::of_cluster(&cluster.directory);
    // A file that cannot be read is no reason to keep it.
    let ended = files.read(wall_ms()).unwrap_or_default();
    files.clear().map_err(|error| unusable(&files, &error))?;
    for ClientFault { kind, client, .. } in ended {
        let what = if kind == ClientFaultKind::Isolate { "reconnected" } else { "will lose no reply" };
        context.printer.note(format_args!("client {client}: {what}"));
    }
    Ok(())
}

fn unusable(files: &ClientFaultFiles, error: &io::Error) -> Failure {
    Failure::new(Code::ClusterFiles, format!("cannot change {}", files.directory.display())).because(error)
}

/// Lets the nodes read the faults. Returns all names that any of them knows.
fn read_at(context: &Context, cluster: &LocalCluster, nodes: &[LocalNode]) -> Result<ClientNames, Failure> {
    let ids = nodes.iter().map(id_of).collect::<Result<Vec<_>, _>>()?;
    let timeout = context.timeout_or(remote::REQUEST_TIMEOUT);
    remote::request_with_client(&context_of(context, cluster), None, "the fault", async |client| {
        let mut all = ClientNames::default();
        for (node, names) in nodes.iter().zip(client.read_client_faults(&ids, timeout).await) {
            let names = names.map_err(|error| remote::failure(&format!("the fault at {}", node.name), &error))?;
            all.certificates.extend(names.certificates);
            all.users.extend(names.users);
        }
        Ok(all)
    })
}

fn check_name(client: &str, names: &ClientNames) -> Result<(), Failure> {
    let known: Vec<&str> =
        names.certificates.union(&names.users).map(String::as_str).filter(|name| *name != LOCAL_ADMIN).collect();
    if known.contains(&client) {
        return Ok(());
    }
    let message = match (client, did_you_mean(client, known.iter().copied())) {
        (LOCAL_ADMIN, _) => {
            format!("{LOCAL_ADMIN} cannot have a fault, because raftctl's own commands use that identity")
        }
        (_, Some(near)) => format!("no client is called {client}; did you mean {near}?"),
        (_, None) if (1..=LISTED_NAMES_MAX).contains(&known.len()) => {
            format!("no client is called {client}; the cluster knows {}", known.join(", "))
        }
        (_, None) => format!("no client is called {client}"),
    };
    let name =
        if raftctl_transport::identity::is_client_name(client) && client != LOCAL_ADMIN { client } else { "app" };
    Err(Failure::new(Code::Usage, message)
        .fix((
            "give your program a certificate with a name: ",
            raftctl("cert issue").with("--role client --name").with(name),
        ))
        .or_try("an etcd client needs a port with TLS for that, or else a user: see docs/develop/test-with-faults.md"))
}
