//! Makes an `Admin` for a command: it has the user's time limit, knows the nodes on this machine, and prints its events.

use raftctl_admin::{Admin, Event, LocalFacts};
use raftctl_client::view::LocalProcess;
use raftctl_client::{Client, Endpoint};
use raftctl_cluster::{process, supervisor};
use raftctl_diagnostic::Failure;
use raftctl_storage::layout::{self, NodeFile};

use crate::Context;
use crate::connection::remote;
use crate::targets::selection::{self, LocalCluster, LocalNode};

/// An admin for work that needs no report, and so nothing about the nodes on this machine.
pub fn of<'a>(context: &'a Context, client: &'a mut Client) -> Admin<'a> {
    Admin::of(client, context.global.timeout, |event| print_event(context, event))
}

/// An admin whose reports include the nodes of `cluster` on this machine.
pub fn of_cluster<'a>(context: &'a Context, cluster: Option<LocalCluster>, client: &'a mut Client) -> Admin<'a> {
    of(context, client).with_local_facts(move || local_facts(context, cluster.as_ref()))
}

/// `of_cluster` for the selected cluster.
pub fn of_selected<'a>(context: &'a Context, client: &'a mut Client) -> Result<Admin<'a>, Failure> {
    Ok(of_cluster(context, selection::target(context)?.cluster, client))
}

/// Runs `work` with an admin of the selected cluster. Ctrl-C ends it, with an error that names `what`.
pub fn request<T>(
    context: &Context,
    what: &str,
    work: impl AsyncFnOnce(&mut Admin<'_>) -> Result<T, Failure>,
) -> Result<T, Failure> {
    remote::request_with_client(context, None, what, async |client| work(&mut of_selected(context, client)?).await)
}

pub fn print_event(context: &Context, event: Event) {
    let printer = &context.printer;
    match event {
        Event::WaitingForPermit { node, cause } => {
            printer.note(format_args!("{node}: waiting for the permit to stop: {cause}"));
        }
        Event::WitnessDoubts(doubts) => printer.alert(format_args!("the witness was not fully checked: {doubts}")),
        Event::StopsWithoutPermit { node, cause } => {
            printer.warning(format_args!("{node} stops without a permit: {cause}"));
        }
    }
}

/// What the directories and processes of `cluster` show now.
pub fn local_facts(context: &Context, cluster: Option<&LocalCluster>) -> LocalFacts {
    let mut facts = LocalFacts::default();
    facts.evidence.wording = context.printer.lines().wording();
    let Some(cluster) = cluster else { return facts };
    facts.evidence.restarts = supervisor::restarts(&cluster.directory);
    for node in selection::readable_nodes(cluster) {
        if let Ok(NodeFile { id, name, advertise: address, .. }) = NodeFile::read(&node.directory) {
            facts.endpoints.push(Endpoint { id, name, address });
            facts.processes.insert(id, local_process(&node));
        }
        if process::is_hidden(&node.directory) {
            facts.evidence.hidden.push(node.name);
        }
    }
    facts
}

pub(super) fn local_process(node: &LocalNode) -> LocalProcess {
    let running = selection::is_node_running(node) || process::is_hidden(&node.directory);
    let pid = process::running(&node.directory).map(|run| run.pid);
    LocalProcess {
        running,
        paused: pid.is_some_and(process::is_paused),
        pid,
        data_dir: layout::data_dir(&node.directory).display().to_string(),
        log_file: layout::node_log(&node.directory).display().to_string(),
        disk: None,
    }
}
