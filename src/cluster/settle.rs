//! Waits after the start of nodes until it is clear whether they keep running: either the leader hears from them, or
//! they exit because their peers refuse them.

use std::cell::Cell;
use std::path::Path;
use std::time::{Duration, Instant};

use raftctl_client::view::{ClusterView, MemberView};
use raftctl_diagnostic::Code;
use raftctl_kv::api::{MemberKind, NodeState};
use raftctl_storage::layout::{self, RunFile};

use super::local::LocalNode;
use super::operator::Operator;
use super::start::StartError;
use super::{process, supervisor};

/// Time to wait until the leader has heard from a node. A node that needs longer has much to catch up with, or its
/// links are cut, and counts as started.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Whether another command has stopped or removed a node after its start. The start then counts as a success.
pub fn was_stopped(cluster: &Path, node: &LocalNode) -> bool {
    layout::is_removed(&node.directory) || supervisor::is_stopped(cluster, &node.name)
}

/// Whether a started node has ended, and no restart by a supervisor will help.
pub fn has_ended(cluster: &Path, node: &LocalNode) -> bool {
    if was_stopped(cluster, node) {
        return false;
    }
    let is_outdated = layout::outdated(&node.directory).is_ok_and(|note| note.is_some());
    let stays_down = || supervisor::restarts(cluster).is_none() || layout::FatalEntry::read(&node.directory).is_some();
    is_outdated || process::running(&node.directory).is_none() && stays_down()
}

/// Waits until the leader has heard from these nodes, if enough members run to elect one.
///
/// # Errors
/// A node has ended.
pub fn wait(operator: &dyn Operator, nodes: &[LocalNode]) -> Result<(), StartError> {
    let cluster = &operator.cluster().directory;
    let ended = || nodes.iter().find(|node| has_ended(cluster, node));
    let run = |node: &LocalNode| Some((node.name.clone(), RunFile::read(&node.directory).ok()?));
    let runs: Vec<(String, RunFile)> = nodes.iter().filter_map(run).collect();
    let target = Cell::new(None);
    let is_settled = |report: &ClusterView| {
        let heard =
            |node: &LocalNode| report.members.iter().any(|one| one.name == node.name && is_heard(report, one, &target));
        ended().is_some() || !can_elect(report) || nodes.iter().all(heard) && !may_crash_again(report)
    };
    if !nodes.is_empty() {
        // If the requests fail, the start still counts as a success.
        let _ = operator.watch(TIMEOUT, &is_settled);
    }
    let Some(node) = ended() else { return Ok(()) };
    // The node logs the reason just before it exits, and the caller shows that line.
    let began = Instant::now();
    let run = runs.iter().find(|(name, _)| *name == node.name);
    while run.is_some_and(|(_, run)| run.is_alive().unwrap_or(false)) && began.elapsed() < TIMEOUT {
        std::thread::sleep(process::POLL_INTERVAL);
    }
    Err(StartError::NotStarted(node.clone()))
}

/// Whether a node has yet to apply the entry that has crashed it before. It looks healthy until it gets there.
pub(crate) fn may_crash_again(report: &ClusterView) -> bool {
    report.problems.iter().any(|problem| problem.code == Code::FatalEntry)
}

/// Whether enough voters run to elect a leader.
fn can_elect(report: &ClusterView) -> bool {
    let runs = |one: &&MemberView| {
        one.state != NodeState::Down && one.fault.is_none() && one.role != Some(MemberKind::Learner)
    };
    report.members.iter().filter(runs).count() >= report.quorum.unwrap_or(report.members.len() / 2 + 1)
}

/// Whether the leader has heard from the node since the node's start, and the node has applied the entries that were
/// committed in the first report. `target` keeps the index of the last of them.
fn is_heard(report: &ClusterView, member: &MemberView, target: &Cell<Option<u64>>) -> bool {
    let Some(leader) = report.members.iter().find(|one| Some(&one.name) == report.leader.as_ref()) else {
        return false;
    };
    target.set(target.get().or(leader.commit));
    let time = |text: &str| text.parse::<jiff::Timestamp>().ok();
    let age = member.started.as_deref().and_then(time).zip(time(&report.time));
    let age_ms = age.map(|(started, now)| now.duration_since(started).as_millis());
    let contact_ms = member.last_contact_ms.map(i128::from);
    let is_known = contact_ms.zip(age_ms).is_some_and(|(contact, age)| contact < age);
    member.name == leader.name || is_known && member.applied >= target.get()
}
