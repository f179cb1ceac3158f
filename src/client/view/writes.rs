//! Why a cluster accepts no writes, and what its user can do about that.

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_kv::api::judgement::Voter;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_kv::api::{Judgement, MemberHealth, NodeState};
use raftctl_raft::quorum::majority;

use super::{ClusterView, MemberFault, MemberView, is_voter};

impl ClusterView {
    /// Why writes do not work; `refused` is the problem of a member that answers but refuses this client.
    pub(super) fn writes_problem(&self, judgement: &Judgement, refused: Option<&Problem>) -> Option<Problem> {
        if self.writable {
            return None;
        }
        let message = judgement.because.clone().unwrap_or_else(|| "no reachable node is the leader".to_owned());
        let voters = || self.members.iter().filter(|member| is_voter(member));
        let lacks_majority = voters().filter(|member| member.reachable).count() < majority(voters().count());
        let is_down = |member: &MemberView| member.state == NodeState::Down;
        let is_full =
            |voter: &Voter| voter.standing == MemberHealth::DiskFull && Some(&voter.name) == self.leader.as_ref();
        let fix: Advice = if let Some(refused) = refused {
            refused.fix.clone()
        } else if let Some(fix) = &judgement.fix {
            fix.clone()
        } else if judgement.voters.len() == 1 && judgement.voters.iter().any(is_full) {
            "free up space on its disk".into()
        } else if judgement.voters.iter().any(is_full) {
            ("free up space on its disk, or let another node lead: ", raftctl("leader transfer")).into()
        } else if self.members.iter().any(is_down) {
            ("start the nodes that are down: ", raftctl("cluster start")).into()
        } else if self.members.iter().any(|member| member.fault == Some(MemberFault::Paused)) {
            ("resume the paused nodes: ", raftctl("cluster resume")).into()
        } else if self.members.iter().any(|member| member.fault == Some(MemberFault::Isolated)) {
            ("restore the network links: ", raftctl("cluster heal")).into()
        } else if lacks_majority {
            "start the nodes that do not answer".into()
        } else if let Some(voter) = judgement.voters.iter().find(|voter| voter.standing == MemberHealth::Recovering) {
            let why =
                format!("{} has lost entries of its log, and cannot vote; if no leader is elected soon: ", voter.name);
            (why, raftctl("recover").with("--help")).into()
        } else {
            ("an election may be in progress: ", raftctl("status").with("--wait writable")).into()
        };
        let mut alone = judgement.voters.iter().filter(|voter| judgement.can_go_on_alone(voter.id));
        let fix = match (alone.next(), alone.next()) {
            _ if !lacks_majority || refused.is_some() => fix,
            (Some(Voter { name, .. }), None) if voters().any(|member| member.name == *name && !member.reachable) => {
                let warning = format!("; {name} may have newer writes, so only if its disk is lost for good: ");
                (fix, warning, raftctl("recover").with("--help")).into()
            }
            _ if self.may_have_hidden_majority() => (fix, "; ", hidden_majority()).into(),
            _ => (fix, "; if a majority is lost for good: ", raftctl("recover").with("--help")).into(),
        };
        Some(Problem::new(Code::NotWritable, Severity::Error, None, message, fix))
    }

    /// Whether the voters that are silent for no known reason are a majority. They may work on the other side of a
    /// partition, and a recovery would then create a second cluster.
    fn may_have_hidden_majority(&self) -> bool {
        let voters = || self.members.iter().filter(|member| is_voter(member));
        let is_unknown = |member: &&MemberView| !member.reachable && member.state != NodeState::Down;
        voters().filter(is_unknown).count() >= majority(voters().count())
    }
}

/// Advice for a client that may be on the smaller side of a partition.
fn hidden_majority() -> Advice {
    let check = "if they run, they may accept writes behind a network partition, so ask one of them directly";
    (check, "; if they are lost for good: ", raftctl("explain").with(Code::NotWritable)).into()
}
