//! Decides whether a cluster is healthy, and whether its members keep up with a leader that keeps committing.
//!
//! One round of answers cannot show that. While clients write, a healthy member lacks the newest few entries, and so
//! does a member that has just got stuck. A number of entries cannot tell them apart either, because it depends on the
//! load. So a check notes the leader's commit index, and asks again until every member has applied that entry. A member
//! keeps up if it does so within `ClusterView::catch_up_time`. This needs only the status, so it works with nodes of
//! every version.

use core::time::Duration;

use raftctl_diagnostic::Code;
use raftctl_kv::api::judgement::standing;
use raftctl_kv::api::problems::{Gate, Problem, Severity};
use raftctl_kv::api::{MemberHealth, NodeStatus};
use raftctl_raft::Index;

use super::{ClusterView, MemberView};

/// Shortest time that a member gets to apply a committed entry.
const CATCH_UP_TIME_MIN: Duration = Duration::from_secs(2);

/// Election timeouts that a member gets for it. The leader gives a member as long to store an entry.
const CATCH_UP_TIMEOUTS: u32 = 2;

/// Lag in entries above which a single round of answers may report a member as far behind.
const LAG_NOTED: u64 = 10_000;

impl ClusterView {
    /// Whether all members answer and are caught up, all future voters vote, and nothing is wrong.
    ///
    /// While clients write, members lack the newest entries. So a check asks again, with `Evidence::committed_earlier`,
    /// as long as `ClusterView::is_catching_up`, and at most for `ClusterView::catch_up_time`.
    pub fn is_healthy(&self) -> bool {
        self.writable
            && self.members.iter().all(|member| member.reachable && member.lag == Some(0) && !member.rising)
            && self.voters == Some(self.voters_reachable)
            && self.config.as_ref().is_none_or(|config| !config.joint)
            && self.blocker(Gate::Healthy).is_none()
    }

    /// The first problem that blocks `gate`.
    pub fn blocker(&self, gate: Gate) -> Option<&Problem> {
        self.problems.iter().find(|problem| problem.blocks(gate))
    }

    /// What is still to happen before the cluster is healthy, in a few words.
    pub fn unfinished(&self) -> Option<String> {
        let name = |is_so: fn(&MemberView) -> bool| self.members.iter().find(|one| is_so(one)).map(|one| &one.name);
        if let Some(name) = name(|member| member.rising) {
            return Some(format!("{name} is a learner, and becomes a voter once it has caught up"));
        }
        if self.config.as_ref().is_some_and(|config| config.joint) {
            return Some("a membership change is in progress".to_owned());
        }
        name(|member| member.lag != Some(0)).map(|name| format!("{name} is behind"))
    }
}

impl ClusterView {
    /// The leader's commit index, which later reports of the same check get as `Evidence::committed_earlier`.
    pub fn committed(&self) -> Option<Index> {
        let leader = self.members.iter().find(|member| Some(&member.name) == self.leader.as_ref())?;
        leader.commit.map(Index)
    }

    /// Whether members lack entries, and nothing else is broken. A check then asks again until `catch_up_time` is over.
    pub fn is_catching_up(&self) -> bool {
        let lacks_entries = self.members.iter().any(|member| member.lag.is_some_and(|lag| lag > 0))
            || self.judgement.voters.iter().any(|voter| voter.standing == MemberHealth::Behind);
        // A cluster does not count as writable while most of its voters are behind.
        let is_broken = |problem: &Problem| {
            problem.severity == Severity::Error && problem.blocks(Gate::Healthy) && problem.code != Code::NotWritable
        };
        lacks_entries && self.members.iter().all(|member| member.reachable) && !self.problems.iter().any(is_broken)
    }
}

pub(super) fn catch_up_time(leader: Option<&NodeStatus>) -> Duration {
    let election_timeout = Duration::from_millis(leader.map_or(0, |leader| leader.election_timeout_ms));
    election_timeout.saturating_mul(CATCH_UP_TIMEOUTS).max(CATCH_UP_TIME_MIN)
}

/// The problem of a member that is far behind. A fast cluster commits many entries between two answers of one round.
/// So the lag counts only if the leader confirms it, or if the member has many committed entries that it has not applied.
pub(super) fn far_behind(member: &MemberView, leader: &NodeStatus) -> Option<Problem> {
    let lag = member.lag.filter(|lag| *lag > LAG_NOTED)?;
    let id = leader.members.iter().find(|listed| listed.name == member.name)?.id;
    let stores_in_time = standing(leader, id).counts();
    let unapplied = member.commit?.min(member.durable?).saturating_sub(member.applied?);
    if stores_in_time && unapplied <= LAG_NOTED {
        return None;
    }
    let message = format!("{} is {lag} entries behind", member.name);
    Some(Problem::new(
        Code::MemberBehind,
        Severity::Warning,
        Some(&member.name),
        message,
        "wait, or check its disk and its log",
    ))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use MemberHealth::{Behind, KeepsUp, Silent};
    use raftctl_kv::api::{MemberKind, MemberStatus, NodeState};
    use raftctl_raft::NodeId;

    use super::super::Evidence;
    use super::*;
    use crate::Endpoint;

    /// One round of answers from three members. n1 leads, and n2 has everything.
    #[derive(Clone, Copy)]
    struct Round {
        commit: u64,
        /// The role of n3, its last stored and applied entries, and the leader's opinion of it.
        role: MemberKind,
        stored: u64,
        applied: u64,
        standing: MemberHealth,
    }

    #[derive(Debug, PartialEq)]
    enum Verdict {
        Healthy,
        AskAgain,
        Unhealthy,
    }

    fn voter(commit: u64, applied: u64, standing: MemberHealth) -> Round {
        Round { commit, role: MemberKind::Voter, stored: applied, applied, standing }
    }

    fn learner(commit: u64, applied: u64, standing: MemberHealth) -> Round {
        Round { role: MemberKind::Learner, ..voter(commit, applied, standing) }
    }

    fn report(round: Round, committed_earlier: Option<Index>) -> ClusterView {
        let member = |id: u64| MemberStatus {
            id: NodeId(id),
            name: format!("n{id}"),
            role: if id == 3 { round.role } else { MemberKind::Voter },
            last_contact_ms: Some(0),
            ..MemberStatus::default()
        };
        let answer = |id: u64| {
            let stored = Index(if id == 3 { round.stored } else { round.commit });
            let status = NodeStatus {
                id: NodeId(id),
                name: format!("n{id}"),
                state: if id == 1 { NodeState::Leader } else { NodeState::Follower },
                leader: Some(NodeId(1)),
                commit: stored,
                durable: stored,
                applied: Index(if id == 3 { round.applied } else { round.commit }),
                quorum_contact: id == 1,
                members: (1..=3).map(member).collect(),
                standings: vec![(NodeId(1), KeepsUp), (NodeId(2), KeepsUp), (NodeId(3), round.standing)],
                ..NodeStatus::default()
            };
            (Endpoint { id: NodeId(id), name: format!("n{id}"), address: format!("n{id}:7101") }, Ok(status))
        };
        let evidence = Evidence { committed_earlier, ..Evidence::default() };
        ClusterView::of(&[1, 2, 3].map(answer), &evidence, &BTreeMap::new(), jiff::Timestamp::UNIX_EPOCH)
    }

    fn verdict(report: &ClusterView) -> Verdict {
        if report.is_healthy() {
            Verdict::Healthy
        } else if report.is_catching_up() {
            Verdict::AskAgain
        } else {
            Verdict::Unhealthy
        }
    }

    #[test]
    fn a_member_keeps_up_if_it_applies_what_was_committed_when_the_check_began() {
        use Verdict::{AskAgain, Healthy, Unhealthy};
        let unapplied = |commit| Round { stored: commit, ..voter(commit, 99, KeepsUp) };
        let cases = [
            ("idle", voter(100, 100, KeepsUp), voter(100, 100, KeepsUp), [Healthy, Healthy]),
            ("few writes", voter(100, 99, KeepsUp), voter(105, 104, KeepsUp), [AskAgain, Healthy]),
            ("many writes", voter(90_000, 60_000, KeepsUp), voter(120_000, 90_000, KeepsUp), [AskAgain, Healthy]),
            ("a short stall", voter(100, 40, Behind), voter(200, 198, KeepsUp), [AskAgain, Healthy]),
            ("a busy learner", learner(100, 95, KeepsUp), learner(110, 105, KeepsUp), [AskAgain, Healthy]),
            ("stuck while idle", voter(100, 99, KeepsUp), voter(100, 99, KeepsUp), [AskAgain, AskAgain]),
            ("stuck under load", voter(100, 99, KeepsUp), voter(300, 99, Behind), [AskAgain, AskAgain]),
            ("stores but does not apply", unapplied(100), unapplied(300), [AskAgain, AskAgain]),
            ("too slow for the leader", voter(100, 50, Behind), voter(300, 150, Behind), [AskAgain, AskAgain]),
            ("a slow learner", learner(500, 100, Behind), learner(700, 300, Behind), [AskAgain, AskAgain]),
            ("cut off", voter(100, 50, Silent), voter(300, 50, Silent), [Unhealthy, Unhealthy]),
        ];
        for (case, first, later, expected) in cases {
            let first = report(first, None);
            let later = report(later, first.committed());
            assert_eq!([verdict(&first), verdict(&later)], expected, "{case}");
        }
    }

    #[test]
    fn many_missing_entries_are_a_problem_only_if_the_load_does_not_explain_them() {
        let cases = [
            ("a fast cluster", voter(90_000, 60_000, KeepsUp), false),
            ("a voter that lacks them", voter(90_000, 60_000, Behind), true),
            ("a learner that lacks them", learner(90_000, 60_000, Behind), true),
            ("a voter that replays its log", Round { stored: 90_000, ..voter(90_000, 60_000, KeepsUp) }, true),
            ("a voter that lacks few", voter(90_000, 89_000, Behind), false),
        ];
        for (case, round, expected) in cases {
            let is_reported = report(round, None).problems.iter().any(|problem| problem.code.as_str() == "E0705");
            assert_eq!(is_reported, expected, "{case}");
        }
    }

    #[test]
    fn members_get_more_time_where_the_election_timeout_is_long() {
        for (election_timeout_ms, seconds) in [(0, 2), (500, 2), (5_000, 10)] {
            let leader = NodeStatus { election_timeout_ms, ..NodeStatus::default() };
            assert_eq!(catch_up_time(Some(&leader)), Duration::from_secs(seconds));
        }
    }
}
