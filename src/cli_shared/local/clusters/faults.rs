//! Injects faults into the nodes of a local cluster, and ends them: for the commands below `cluster` and for `check`.

use std::time::Duration;

use raftctl_client::Aim;
use raftctl_cluster::faults::{self, SignalError};
use raftctl_cluster::local::{self, LocalCluster, LocalNode};
use raftctl_cluster::process;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::{Answer, CutLinks, FaultRequest, InjectedFaults, RequestBody};
use raftctl_raft::NodeId;
use raftctl_storage::layout::{NodeFile, RunFile};
use rustix::process::Signal;

use super::{NodeOutcome, ProgressPrinter, context_of};
use crate::Context;
use crate::connection::remote;

/// Signals besides `KILL` that end a node unless it is paused.
const ENDING: [Signal; 3] = [Signal::TERM, Signal::INT, Signal::ABORT];

fn send(context: &Context, nodes: &[LocalNode], signal: Signal) -> Result<(), Failure> {
    let printer = ProgressPrinter::new(context);
    faults::send(nodes, signal, &|progress| printer.print(progress)).map_err(|error| {
        let failure = Failure::new(Code::NodeDown, error.to_string());
        match &error {
            SignalError::Down { node } => failure.fix(raftctl("cluster start").with(node)),
            SignalError::Refused { source, .. } => failure.because(source),
        }
    })
}

/// Sends the signal called `word` to nodes. `KILL` ends them at once, like a crash. Nodes that are down are skipped.
/// Returns when the nodes have ended, if the signal ends them.
///
/// # Errors
/// All of the nodes are down, or a signal cannot be sent.
pub fn kill(context: &Context, nodes: Vec<LocalNode>, word: &str) -> Result<Vec<NodeOutcome>, Failure> {
    let signal = process::signal_named(word).ok_or_else(|| {
        Failure::new(Code::InvalidSignal, format!("{word} is not a valid signal"))
            .fix("use one of KILL TERM INT QUIT HUP ABRT SEGV STOP CONT")
    })?;
    let (running, down): (Vec<LocalNode>, Vec<LocalNode>) =
        nodes.into_iter().partition(|node| process::running(&node.directory).is_some());
    if running.is_empty() {
        // Returns the error for nodes that are down.
        send(context, &down, signal)?;
    }
    let mut outcomes = Vec::new();
    for node in &down {
        context.printer.note(format_args!("{}: already down", node.name));
        outcomes.push(NodeOutcome::new(&node.name, "down"));
    }
    // Otherwise the next command could take a node that is still ending for one that runs.
    let ends = |run: &RunFile| signal == Signal::KILL || ENDING.contains(&signal) && !process::is_paused(run.pid);
    let runs: Vec<RunFile> = running.iter().filter_map(|node| process::running(&node.directory)).filter(ends).collect();
    send(context, &running, signal)?;
    for run in runs.iter().filter(|run| !process::wait_for_exit(run, process::STOP_TIMEOUT)) {
        context.printer.warning(format_args!("process {} has not ended yet", run.pid));
    }
    for node in &running {
        context.printer.note(format_args!("{}: {} sent", node.name, word.to_ascii_uppercase()));
        outcomes.push(NodeOutcome::new(&node.name, "signalled"));
    }
    Ok(outcomes)
}

/// Suspends the processes of nodes.
///
/// # Errors
/// A node is down.
pub fn pause(context: &Context, nodes: &[LocalNode]) -> Result<Vec<NodeOutcome>, Failure> {
    send(context, nodes, Signal::STOP)?;
    let paused = |LocalNode { name, .. }: &LocalNode| {
        context.printer.next_step((format!("{name}: paused; resume it with: "), raftctl("cluster resume").with(name)));
        NodeOutcome::new(name, "paused")
    };
    Ok(nodes.iter().map(paused).collect())
}

/// Whether the process of a node is suspended.
pub fn is_paused(node: &LocalNode) -> bool {
    process::running(&node.directory).is_some_and(|run| process::is_paused(run.pid))
}

/// Continues the processes of paused nodes.
///
/// # Errors
/// A node is down.
pub fn resume(context: &Context, nodes: &[LocalNode]) -> Result<Vec<NodeOutcome>, Failure> {
    let paused: Vec<bool> = nodes.iter().map(is_paused).collect();
    send(context, nodes, Signal::CONT)?;
    let resumed = |(node, was_paused): (&LocalNode, bool)| {
        let (what, outcome) = if was_paused { ("resumed", "resumed") } else { ("was not paused", "running") };
        context.printer.note(format_args!("{}: {what}", node.name));
        NodeOutcome::new(&node.name, outcome)
    };
    Ok(nodes.iter().zip(paused).map(resumed).collect())
}

/// Options for cut links.
#[derive(Clone, Copy, Debug, Default)]
pub struct Cut {
    /// Whether only messages from the node are lost, and not those to it.
    pub one_way: bool,
    /// Time after which the links are restored. With none, they stay cut until a user heals them.
    pub lasts: Option<Duration>,
}

/// Cuts the links between `targets` and `others`, as a broken network would.
///
/// # Errors
/// `others` contains no node besides the target, or a target does not answer.
pub fn isolate(
    context: &Context,
    cluster: &LocalCluster,
    targets: &[LocalNode],
    others: &[LocalNode],
    cut: Cut,
) -> Result<Vec<NodeOutcome>, Failure> {
    let mut requests = Vec::new();
    for node in targets {
        let peers = ids(others.iter().filter(|other| other.name != node.name))?;
        if peers.is_empty() {
            return Err(Failure::new(Code::Usage, format!("{} has no other node to be isolated from", node.name))
                .fix("specify two different nodes"));
        }
        let from = if cut.one_way { Vec::new() } else { peers.clone() };
        requests.push((node.clone(), RequestBody::Cut { links: CutLinks { from, to: peers }, lasts: cut.lasts }));
    }
    send_each(context, cluster, requests)?;
    let what = if cut.one_way { "no longer heard by" } else { "cut off from" };
    let isolated = |LocalNode { name, .. }: &LocalNode| {
        let names: Vec<&str> = others.iter().map(|other| other.name.as_str()).filter(|other| other != name).collect();
        let end: Advice = match cut.lasts {
            Some(span) => format!("for {} ms", span.as_millis()).into(),
            None => ("until you run: ", raftctl("cluster heal").with(name)).into(),
        };
        context.printer.next_step((format!("{name}: {what} {} ", names.join(" ")), end));
        NodeOutcome::new(name, "isolated")
    };
    Ok(targets.iter().map(isolated).collect())
}

/// Faults that make links slow or lossy, and disks slow. Zero means no such fault.
#[derive(Clone, Copy, Debug, Default)]
pub struct Slowdown {
    /// Additional delay of each message.
    pub late: Duration,
    /// Maximum random delay on top of `late`.
    pub jitter: Duration,
    pub loss_per_million: u32,
    /// Additional time of each write to the disk.
    pub disk: Duration,
    /// Whether only messages from the node are late or lost, and not those to it.
    pub one_way: bool,
    /// Time after which the faults end.
    pub lasts: Duration,
}

/// Makes the links between `targets` and `others` slow or lossy, and the disks of `targets` slow. This replaces earlier
/// faults of this kind.
///
/// # Errors
/// `others` contains no node besides the target, or a target does not answer.
pub fn set_slowdown(
    context: &Context,
    cluster: &LocalCluster,
    targets: &[LocalNode],
    others: &[LocalNode],
    slow: Slowdown,
) -> Result<Vec<NodeOutcome>, Failure> {
    let has_links = !slow.late.is_zero() || slow.loss_per_million > 0;
    let mut requests = Vec::new();
    for node in targets {
        let peers = ids(others.iter().filter(|other| other.name != node.name))?;
        if peers.is_empty() && has_links {
            return Err(Failure::new(Code::Usage, format!("{} has no link with another node", node.name))
                .fix("specify two different nodes"));
        }
        let mut faults = InjectedFaults::default();
        if has_links {
            faults.links = CutLinks { from: if slow.one_way { Vec::new() } else { peers.clone() }, to: peers };
        }
        (faults.late, faults.jitter, faults.slow_disk) = (slow.late, slow.jitter, slow.disk);
        faults.loss_per_million = slow.loss_per_million;
        requests.push((node, faults));
    }
    let request = |(node, faults): &(&LocalNode, InjectedFaults)| {
        ((*node).clone(), FaultRequest::new(faults.clone(), slow.lasts))
    };
    inject(context, cluster, requests.iter().map(request).collect())?;
    let outcome_of = |(node, faults): &(&LocalNode, InjectedFaults)| {
        let end = format!("{}: {}, for {} s or until: ", node.name, faults.describe(), slow.lasts.as_secs_f64());
        context.printer.next_step((end, raftctl("cluster heal").with(&node.name)));
        NodeOutcome::new(&node.name, "slow")
    };
    Ok(requests.iter().map(outcome_of).collect())
}

/// Lets `targets` ask for votes, as if they had heard no leader for too long.
///
/// # Errors
/// A target does not answer.
pub fn campaign(context: &Context, cluster: &LocalCluster, targets: &[LocalNode]) -> Result<Vec<NodeOutcome>, Failure> {
    inject(context, cluster, targets.iter().map(|node| (node.clone(), FaultRequest::campaign())).collect())?;
    let told = |LocalNode { name, .. }: &LocalNode| {
        context.printer.next_step((format!("{name}: is starting an election; to see the leader: "), raftctl("leader")));
        NodeOutcome::new(name, "campaigns")
    };
    Ok(targets.iter().map(told).collect())
}

/// Sends each node its request, one after the other. Stops at the first error.
fn inject(context: &Context, cluster: &LocalCluster, requests: Vec<(LocalNode, FaultRequest)>) -> Result<(), Failure> {
    let timeout = context.timeout_or(remote::REQUEST_TIMEOUT);
    remote::request_with_client(&context_of(context, cluster), None, "the fault", async |client| {
        for (node, request) in requests {
            let injected = client.inject_faults(id_of(&node)?, request, timeout).await;
            injected.map_err(|error| remote::failure(&format!("the fault at {}", node.name), &error))?;
        }
        Ok(())
    })
}

/// Restores the links of `targets`, in both directions, and ends their other faults.
///
/// # Errors
/// A node does not answer.
pub fn heal(context: &Context, cluster: &LocalCluster, targets: &[LocalNode]) -> Result<Vec<NodeOutcome>, Failure> {
    let peers = ids(targets.iter())?;
    let is_target = |name: &str| targets.iter().any(|one| one.name == name);
    // Nodes that are down have no cut links, and paused ones cannot answer.
    let mut requests = Vec::new();
    for node in local::nodes(cluster)? {
        match process::running(&node.directory) {
            Some(run) if !process::is_paused(run.pid) => {
                // An empty list restores all links of the node.
                let peers = if is_target(&node.name) { Vec::new() } else { peers.clone() };
                requests.push((node, RequestBody::Heal { peers }));
            }
            Some(_) => context.printer.note(format_args!("{}: skipped because it is paused", node.name)),
            None => {}
        }
    }
    let names: Vec<String> = requests.iter().map(|(node, _)| node.name.clone()).collect();
    let cut = send_each(context, cluster, requests)?;
    let mut outcomes = Vec::new();
    for (name, links) in names.iter().zip(cut).filter(|(name, _)| is_target(name)) {
        if links.is_empty() {
            context.printer.note(format_args!("{name}: reconnected"));
        }
        outcomes.push(NodeOutcome::new(name, "healed"));
    }
    Ok(outcomes)
}

/// The ids of these nodes, in order.
fn ids<'a>(nodes: impl Iterator<Item = &'a LocalNode>) -> Result<Vec<NodeId>, Failure> {
    let mut ids = nodes.map(id_of).collect::<Result<Vec<_>, _>>()?;
    ids.sort_unstable();
    Ok(ids)
}

pub(super) fn id_of(node: &LocalNode) -> Result<NodeId, Failure> {
    let file = NodeFile::read(&node.directory);
    file.map(|file| file.id).map_err(|error| {
        Failure::new(Code::ClusterFiles, format!("cannot read the node file of {}", node.name)).because(&error)
    })
}

/// Sends each node a change of its links, and returns the links that are still cut. Stops at the first error.
fn send_each(
    context: &Context,
    cluster: &LocalCluster,
    requests: Vec<(LocalNode, RequestBody)>,
) -> Result<Vec<CutLinks>, Failure> {
    let context = context_of(context, cluster);
    let timeout = context.timeout_or(remote::REQUEST_TIMEOUT);
    remote::request_with_client(&context, None, "the change of network links", async |client| {
        let mut cut = Vec::new();
        for (node, request) in requests {
            let what = format!("the change of network links at {}", node.name);
            match client.call(request, Aim::Node(id_of(&node)?), timeout).await {
                Ok(reply) => match reply.answer {
                    Answer::Links(links) => cut.push(links),
                    _ => return Err(remote::unexpected_answer(&what)),
                },
                Err(error) => return Err(remote::failure(&what, &error)),
            }
        }
        Ok(cut)
    })
}
