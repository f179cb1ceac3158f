//! Answers from the status of a cluster whether a node may stop, and whether the cluster is healthy.

use raftctl_admin::permit::can_spare;
use raftctl_client::view::{ClusterView, MemberView};
use raftctl_diagnostic::Code;
use raftctl_kv::api::NodeState;
use raftctl_kv::api::problems::{Gate, Problem};
use raftctl_raft::{Config, NodeId};

use super::damaged::DamagedNode;
use super::finding::Sickness;

/// Age up to which the last answer of a node shows that it runs.
const CONTACT_AGE_MAX_MS: u64 = 500;

/// Largest number of voters with which a cluster cannot spare any, unless it has a witness.
const VOTERS_FEW: usize = 2;

/// Whether writes wait while any one voter is down.
pub fn needs_every_voter(config: &Config) -> bool {
    config.voters.len() <= VOTERS_FEW && !config.is_pair_with_witness()
}

/// As `can_spare`, but a node that is known to be down has nothing left to lose.
pub fn may_stop(report: &ClusterView, node: &str) -> bool {
    member(report, node).is_some_and(|member| member.state == NodeState::Down) || can_spare(report, node)
}

/// Whether the node is a voter that keeps up with the leader.
pub fn keeps_up(report: &ClusterView, node: &str) -> bool {
    report.judgement.voters.iter().any(|voter| voter.name == node && voter.standing.counts())
}

/// Sorts restarts. First come nodes that are down, or whose program is, then those that lag, and last the leader.
pub fn restart_order(report: &ClusterView, node: &str) -> impl Ord + use<> {
    let answers = member(report, node).is_some_and(|member| member.reachable);
    let has_program_up = report.programs.get(node).is_none_or(|program| program.down.is_none());
    (answers, has_program_up, report.leader.as_deref() == Some(node), keeps_up(report, node))
}

/// Whether a majority works; none if no node answers. `knows_leader`: a node names a leader, which this command may
/// not reach. Without `raft.check_quorum`, a leader outlasts its majority.
pub fn has_majority(report: &ClusterView, knows_leader: bool) -> Option<bool> {
    let is_alone = report.judgement.takes_writes == Some(false)
        && report.quorum.is_some_and(|quorum| report.voters_reachable < quorum);
    report.any_reachable().then_some(knows_leader && !is_alone)
}

/// Whether all members keep up, and nothing is wrong. It relies on the leader's judgement of the voters, so one report
/// is enough, even while clients write.
pub fn is_settled(report: &ClusterView) -> bool {
    report.is_in_touch()
        && report.voters == Some(report.voters_reachable)
        && report.members.iter().all(|member| !member.rising)
        && report.config.as_ref().is_none_or(|config| !config.joint)
        && report.blocker(Gate::Plan).is_none()
}

/// The problem of a leader whose cluster was replaced. No wait ends that.
pub fn replacement(view: &ClusterView) -> Option<&Problem> {
    view.problems.iter().find(|problem| problem.code == Code::ClusterReplaced && problem.node == view.leader)
}

/// Whether a new node would get every acknowledged write, and a state that is not in doubt.
pub fn has_good_state(report: &ClusterView) -> bool {
    let is_wrong = |member: &MemberView| {
        member.checks.as_ref().is_some_and(|checks| checks.refuses_reads || checks.needs_replacement)
            || report.problems.iter().any(|problem| doubts_state(problem, &member.name))
    };
    report.writable && report.members.iter().any(|one| one.reachable && keeps_up(report, &one.name) && !is_wrong(one))
}

/// The members that have given up the repair of their state or of a file.
pub fn beyond_repair(report: &ClusterView) -> Vec<DamagedNode> {
    let has_given_up = |member: &&MemberView| member.checks.as_ref().is_some_and(|checks| checks.needs_replacement);
    let damaged = |member: &MemberView| {
        Some(DamagedNode {
            id: NodeId(member.id.parse().ok()?),
            name: member.name.clone(),
            cause: "its state or a file is damaged, and it has given up the repair".to_owned(),
            is_running: true,
        })
    };
    report.members.iter().filter(has_given_up).filter_map(damaged).collect()
}

/// A difference that names no node is undecided, and concerns all.
fn doubts_state(problem: &Problem, member: &str) -> bool {
    [Code::StateUnverified, Code::ReplicasDiffer].contains(&problem.code)
        && problem.node.as_deref().is_none_or(|node| node == member)
}

/// Whether a node reports that nodes of a replaced cluster run.
pub fn has_old_nodes(report: &ClusterView) -> bool {
    report.problems.iter().any(|problem| problem.code == Code::FormerNodes)
}

/// Whether there is a leader, and it has just heard from these nodes.
pub fn are_heard(report: &ClusterView, names: &[String]) -> bool {
    let is_heard = |member: &MemberView| {
        Some(&member.name) == report.leader.as_ref()
            || member.last_contact_ms.is_some_and(|age| age <= CONTACT_AGE_MAX_MS)
    };
    report.leader.is_some() && report.members.iter().filter(|member| names.contains(&member.name)).all(is_heard)
}

/// What would later look like a failure of a new binary. The nodes in `except` have that binary already.
pub fn sickness(report: &ClusterView, except: &[String]) -> Option<Sickness> {
    if let Some(silent) = report.members.iter().find(|member| !member.reachable && !except.contains(&member.name)) {
        return Some(Sickness::Silent(silent.name.clone()));
    }
    let mut full = report.problems.iter().filter(|problem| problem.blocks(Gate::Upgrade));
    let full = full.find(|problem| problem.node.as_ref().is_none_or(|node| !except.contains(node)));
    full.map(|problem| Sickness::DiskFull(problem.message.clone()))
        .or((!report.writable).then_some(Sickness::NotWritable))
}

pub fn member<'a>(report: &'a ClusterView, node: &str) -> Option<&'a MemberView> {
    report.members.iter().find(|member| member.name == node)
}

#[cfg(test)]
mod tests {
    use raftctl_kv::api::problems::Severity;

    use super::*;

    #[test]
    fn an_unverified_or_disputed_state_is_no_source_for_a_new_node() {
        let doubts = |code: Code, node: Option<&str>| {
            doubts_state(&Problem::new(code, Severity::Warning, node, String::new(), ""), "n1")
        };
        assert!(doubts(Code::StateUnverified, Some("n1")));
        assert!(doubts(Code::ReplicasDiffer, Some("n1")) && doubts(Code::ReplicasDiffer, None));
        assert!(!doubts(Code::ReplicasDiffer, Some("n2")) && !doubts(Code::StateRepaired, Some("n1")));
    }
}
