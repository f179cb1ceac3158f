//! Injects faults for one client of a local cluster, and ends them.

use std::io;
use std::time::Duration;

use raftctl_cluster::local::{self, LocalCluster, LocalNode};
use raftctl_cluster::process;
use raftctl_diagnostic::advice::{Advice, raftctl, same_command};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::ClientNames;
use raftctl_kv::api::clients::LOCAL_ADMIN;
use raftctl_node::client_faults::{ClientFault, ClientFaultFiles, ClientFaultKind};
use raftctl_system::clock::wall_ms;

use super::faults::{id_of, is_paused};
use super::{NodeOutcome, context_of, etcd_endpoints, outcomes};
use crate::Context;
use crate::connection::remote;
use crate::terminal::plan::Finding;
use crate::text::hints::did_you_mean;

/// Number of known names that an error lists.
const LISTED_NAMES_MAX: usize = 10;

const NAMES_OF_ETCD_CLIENTS: &str =
    "an etcd client needs a port with TLS, or a user and `etcdctl auth enable`: see docs/develop/test-with-faults.md";

/// Gives a client a fault at all nodes, also at those that start later, and prints the outcome.
///
/// # Errors
/// No client has this name, or a running node does not take the fault.
pub fn inject(
    context: &Context,
    cluster: &LocalCluster,
    kind: ClientFaultKind,
    client: String,
    lasts: Option<Duration>,
) -> Result<(), Failure> {
    let nodes = running_nodes(cluster)?;
    if let Some(paused) = nodes.iter().find(|node| is_paused(node)) {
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
    let unnamed = (is_plain && !names.users.contains(&client)).then(|| {
        Finding::advice(
            "unnamed-etcd-clients",
            "etcd clients are not affected: without TLS or a user, they have no name".into(),
        )
    });
    unnamed.iter().for_each(|finding| finding.print(context));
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
    let nodes = nodes.iter().map(|node| NodeOutcome::new(&node.name, outcome)).collect();
    outcomes::print_with_warnings(context, vec![(cluster.name.clone(), nodes)], unnamed.into_iter().collect())
}

fn running_nodes(cluster: &LocalCluster) -> Result<Vec<LocalNode>, Failure> {
    Ok(local::nodes(cluster)?.into_iter().filter(|node| process::running(&node.directory).is_some()).collect())
}

/// Ends the faults of all clients. A paused node notices that when it resumes.
///
/// # Errors
/// Their files cannot be deleted, or a running node does not answer.
pub fn heal(context: &Context, cluster: &LocalCluster) -> Result<(), Failure> {
    let files = ClientFaultFiles::of_cluster(&cluster.directory);
    // A file that cannot be read is no reason to keep it.
    let ended = files.read(wall_ms()).unwrap_or_default();
    files.clear().map_err(|error| unusable(&files, &error))?;
    if !ended.is_empty() {
        let nodes: Vec<LocalNode> = running_nodes(cluster)?.into_iter().filter(|node| !is_paused(node)).collect();
        if !nodes.is_empty() {
            read_at(context, cluster, &nodes)?;
        }
    }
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
        (_, Some(near)) => {
            let failure = Failure::new(Code::Usage, format!("no client is called {client}; did you mean {near}?"));
            return Err(failure.fix(same_command().with("--client", near)).or_try(NAMES_OF_ETCD_CLIENTS));
        }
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
        .or_try(NAMES_OF_ETCD_CLIENTS))
}
