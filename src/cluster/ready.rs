//! Waits until a started cluster accepts writes and its nodes are connected.

use std::time::Duration;

use raftctl_client::view::ClusterView;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::problems::Problem;

use super::local::{self, LocalNode, Unreadable};
use super::lost::{self, LostNode};
use super::operator::Operator;
use super::plan::safety;
use super::progress::Progress;
use super::settle;

/// Time for a cluster to become ready.
const READY_TIMEOUT: Duration = Duration::from_secs(60);

/// Why a cluster did not become ready. Its nodes keep running.
#[derive(Debug)]
pub enum NotReady {
    /// A request to the nodes has failed.
    RequestFailed(Failure),
    Unreadable(Unreadable),
    /// The leader accepts no writes until its disk has room.
    DiskFull(Problem),
    /// All members lack writes of their own archive, or the cluster was replaced.
    ServesNoKeys(Problem),
    /// Nodes have lost their data. `others_have_quorum`: the remaining nodes can admit replacements.
    Lost {
        nodes: Vec<LostNode>,
        others_have_quorum: bool,
    },
    /// The cluster was not ready in time, or a node has ended: `ended`.
    TimedOut {
        nodes: Vec<LocalNode>,
        ended: Option<LocalNode>,
        report: Box<ClusterView>,
    },
}

/// Waits until the cluster accepts writes and all nodes except those in `without` answer. After an interrupt, it
/// returns the last report.
///
/// # Errors
/// The cluster did not become ready in time, or cannot become ready.
pub fn wait(operator: &dyn Operator, without: &[String]) -> Result<ClusterView, NotReady> {
    let cluster = operator.cluster();
    let is_in_touch = |view: &ClusterView| {
        view.writable
            && view.members.iter().all(|one| one.reachable || without.contains(&one.name))
            && !settle::may_crash_again(view)
    };
    let (nodes, _) = lost::separate(cluster, local::nodes(cluster).map_err(NotReady::Unreadable)?);
    let needed = || nodes.iter().filter(|node| !without.contains(&node.name));
    let ended = || needed().find(|node| settle::has_ended(&cluster.directory, node));
    let is_finished = |view: &ClusterView| {
        is_in_touch(view)
            || operator.is_interrupted()
            || ended().is_some()
            || obstacle(operator, view, without).is_some()
    };
    let report = operator.watch(operator.timeout_or(READY_TIMEOUT), &is_finished).map_err(NotReady::RequestFailed)?;
    if is_in_touch(&report) {
        let leader = report.leader.as_deref().unwrap_or("nobody");
        operator.report_progress(Progress::Ready { cluster: &cluster.name, leader, is_complete: without.is_empty() });
        return Ok(report);
    }
    if operator.is_interrupted() {
        return Ok(report);
    }
    if let Some(reason) = obstacle(operator, &report, without) {
        return Err(reason);
    }
    let ended = ended().cloned();
    Err(NotReady::TimedOut { nodes, ended, report: Box::new(report) })
}

/// The reason for which the cluster cannot become ready, if there is one. Lost nodes are reported once all other nodes
/// have answered.
fn obstacle(operator: &dyn Operator, view: &ClusterView, without: &[String]) -> Option<NotReady> {
    let full = view.problems.iter().find(|one| one.code == Code::DiskFull && one.node == view.leader && !view.writable);
    if let Some(problem) = full {
        return Some(NotReady::DiskFull(problem.clone()));
    }
    if let Some(problem) = safety::replacement(view) {
        return Some(NotReady::ServesNoKeys(problem.clone()));
    }
    let behind = || view.problems.iter().filter(|one| one.code == Code::BehindArchive);
    if let Some(problem) = behind().next().filter(|_| behind().count() == view.members.len()) {
        return Some(NotReady::ServesNoKeys(problem.clone()));
    }
    let mut nodes = lost::members(operator.cluster(), view);
    nodes.retain(|node| !without.contains(&node.name));
    let is_absent = |name: &String| without.contains(name) || nodes.iter().any(|node| node.name == *name);
    let others_answer = || view.writable && view.members.iter().all(|one| one.reachable || is_absent(&one.name));
    let others_have_quorum = lost::others_have_quorum(view, &nodes);
    (!nodes.is_empty() && (!others_have_quorum || others_answer()))
        .then_some(NotReady::Lost { nodes, others_have_quorum })
}
