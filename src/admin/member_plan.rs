//! Predicts what the removal, promotion or demotion of a member would do. The leader decides when it gets the change.

use raftctl_client::Aim;
use raftctl_diagnostic::Failure;
use raftctl_kv::api::judgement::{spare, standing};
use raftctl_kv::api::{Answer, ChangeProblem, HEARD_TIMEOUTS, MemberChange, NodeStatus, RequestBody};
use raftctl_raft::{Change, NodeId};

use crate::errors::{failure, unexpected_answer};
use crate::members::{LIST_REQUEST, View};
use crate::quorums::{Stage, stages, voter_sets};
use crate::{Admin, REQUEST_TIMEOUT};

/// What the leader knows about the members.
pub struct LeaderView {
    pub view: View,
    pub status: NodeStatus,
}

/// The effects of a change of one member.
#[derive(Debug, Default)]
pub struct Forecast {
    /// Whether the member already has the wanted role.
    pub changes_nothing: bool,
    /// Whether the member leads, so that another voter has to take over.
    pub hands_over: bool,
    /// Empty if the change is impossible with any voters.
    pub quorums: Vec<Stage>,
    /// Why the leader would refuse the change.
    pub refusal: Option<(ChangeProblem, String)>,
}

impl Admin<'_> {
    pub async fn leader_view(&mut self) -> Result<LeaderView, Failure> {
        let view = self.configuration().await?;
        let timeout = self.timeout_or(REQUEST_TIMEOUT);
        let reply = self.client().call(RequestBody::Status, Aim::Leader, timeout).await;
        let Answer::Status(status) = reply.map_err(|error| failure(LIST_REQUEST, &error))?.answer else {
            return Err(unexpected_answer(LIST_REQUEST));
        };
        Ok(LeaderView { view, status: *status })
    }
}

impl LeaderView {
    /// The number of tolerated failures depends on the members that keep up; whether the change is possible, on those
    /// that answer.
    pub fn forecast(&self, change: MemberChange) -> Forecast {
        let config = &self.view.config;
        let unseats_leader =
            matches!(change, MemberChange::Remove(id) | MemberChange::Demote(id) if id == self.status.id);
        let promotes_silent = matches!(change, MemberChange::Promote(id) if !self.hears(id));
        let steps = match Change::from(change).steps(config, self.view.at.index) {
            Ok(steps) => steps,
            Err(refusal) => {
                return Forecast { refusal: Some((refusal.into(), refusal.to_string())), ..Forecast::default() };
            }
        };
        let refusal = if steps.iter().any(|step| spare(&voter_sets(step), |id| self.hears(id)).is_none()) {
            Some((ChangeProblem::QuorumLost, "fewer than a majority of the voters would be reachable".to_owned()))
        } else if promotes_silent {
            Some((ChangeProblem::NotReady, "it does not answer".to_owned()))
        } else {
            None
        };
        Forecast {
            changes_nothing: steps.is_empty(),
            hands_over: unseats_leader && !steps.is_empty(),
            quorums: stages(config, &steps, |id| standing(&self.status, id).counts()),
            refusal,
        }
    }

    /// Whether a removed node could join again by itself, with the shared secret.
    pub fn admits_by_secret(&self) -> bool {
        self.status.has_secret
    }

    /// Whether the leader has heard from this member recently.
    fn hears(&self, id: NodeId) -> bool {
        let silence_max_ms = self.status.election_timeout_ms * u64::from(HEARD_TIMEOUTS);
        let member = self.status.members.iter().find(|member| member.id == id);
        member.and_then(|member| member.last_contact_ms).is_some_and(|age_ms| age_ms < silence_max_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::FakeCluster;

    fn forecast(cluster: &FakeCluster, change: MemberChange) -> Forecast {
        let leader = LeaderView { view: cluster.view(), status: cluster.status(NodeId(1)) };
        leader.forecast(change)
    }

    #[test]
    fn with_a_silent_voter_only_that_voter_can_be_removed() {
        let mut cluster = FakeCluster::of(3);
        cluster.node("n3").is_up = false;
        let problem = |id| forecast(&cluster, MemberChange::Remove(NodeId(id))).refusal.map(|(problem, _)| problem);
        assert_eq!([2, 3].map(problem), [Some(ChangeProblem::QuorumLost), None]);
    }

    #[test]
    fn only_a_leader_that_loses_its_vote_hands_over() {
        let cluster = FakeCluster::of(3);
        assert_eq!([1, 2].map(|id| forecast(&cluster, MemberChange::Demote(NodeId(id))).hands_over), [true, false]);
        assert!(!forecast(&cluster, MemberChange::Promote(NodeId(1))).hands_over);
    }
}
