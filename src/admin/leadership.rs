//! Finds the leader, and transfers the leadership.
//!
//! Only answers in the newest term that a node reports count. In this term, the leader's own answer decides. What a
//! follower reports counts only if its leader could not be asked at all: a leader that does not answer may be down.

use std::time::{Duration, Instant};

use raftctl_client::{Aim, ClientError, Reply};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::judgement::standing;
use raftctl_kv::api::{Answer, NodeStatus, RequestBody};
use raftctl_raft::NodeId;
use serde::Serialize;

use crate::errors::failure;
use crate::status::StatusAnswer;
use crate::{Admin, REQUEST_TIMEOUT};

/// Name of the transfer in error messages.
pub const TRANSFER: &str = "the leadership transfer";

/// Time for one round of requests.
const ROUND_TIMEOUT: Duration = Duration::from_secs(2);

/// Time for one round of requests while waiting, short enough to notice soon that a node is back.
const ROUND_TIMEOUT_WHILE_WAITING: Duration = Duration::from_millis(500);

/// Pause between two rounds of requests while waiting.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Time after which a leader that still leads is asked again to transfer the leadership: its chosen successor did not
/// take over in time.
const ASK_AGAIN_AFTER: Duration = Duration::from_secs(2);

/// Time for the chosen successor to keep up before the transfer fails; a node that has just started needs a moment.
const TRANSFEREE_TIMEOUT: Duration = Duration::from_secs(2);

/// The leader, and the node that reported it: the fields of `raftctl.leader/v1` except `schema`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct LeaderReport {
    pub leader: String,
    pub term: u64,
    /// The node that reported the leader.
    pub node: String,
}

impl Admin<'_> {
    /// Asks the nodes once for their leader.
    pub async fn leader(&mut self) -> Option<LeaderReport> {
        newest_leader(&self.status_of_all(ROUND_TIMEOUT).await)
    }

    /// Asks the nodes until one leads, or the time is over.
    pub async fn wait_for_leader(&mut self, deadline: Instant) -> Option<LeaderReport> {
        loop {
            let wait = ROUND_TIMEOUT_WHILE_WAITING.min(deadline.saturating_duration_since(Instant::now()));
            let report = newest_leader(&self.status_of_all(wait).await);
            if report.is_some() || Instant::now() >= deadline {
                return report;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Whether any node names a leader. A leader that only this client cannot reach still leads.
    pub async fn is_leader_named(&mut self) -> bool {
        let answers = self.client().status_of_all(&[], ROUND_TIMEOUT).await;
        answers.iter().any(|(_, status)| status.as_ref().is_ok_and(|status| status.leader.is_some()))
    }

    /// Makes another node than the leader in `before` lead: the one called `to`, or the best voter. Waits until it does.
    pub async fn transfer_leadership(
        &mut self,
        before: &LeaderReport,
        to: Option<&str>,
    ) -> Result<LeaderReport, Failure> {
        let timeout = self.timeout_or(REQUEST_TIMEOUT);
        let deadline = Instant::now() + timeout;
        let view = self.configuration().await?;
        let id = to.map(|name| view.member(name).map(|member| member.id)).transpose()?;
        if let Some((id, name)) = id.zip(to) {
            self.check_transferee(id, name, timeout.min(TRANSFEREE_TIMEOUT)).await?;
        }
        match self.transfer_until(deadline, before, id).await? {
            Some(report) if to.is_none_or(|to| to == report.leader) => Ok(report),
            Some(report) => Err(Failure::new(Code::NoEffect, format!("{} became the leader instead", report.leader))
                .cause("it won the election")
                .fix("try again")),
            None => Err(Failure::new(Code::NoEffect, format!("no node took over from {} in time", before.leader))
                .cause("the next leader must be reachable and have the complete log")
                .fix(raftctl("status"))),
        }
    }

    /// Repeats the request until another node leads, and returns that node.
    async fn transfer_until(
        &mut self,
        deadline: Instant,
        before: &LeaderReport,
        to: Option<NodeId>,
    ) -> Result<Option<LeaderReport>, Failure> {
        let mut report = None;
        while report.is_none() && Instant::now() < deadline {
            let left = deadline.saturating_duration_since(Instant::now());
            match self.client().call(RequestBody::Transfer { to }, Aim::Leader, left).await {
                // The leader may have transferred its leadership, and its answer was lost.
                Ok(_) | Err(ClientError::Unknown(_)) => {}
                Err(error) => return Err(failure(TRANSFER, &error)),
            }
            let ask_again = Instant::now() + ASK_AGAIN_AFTER.min(left);
            while report.is_none() && Instant::now() < ask_again {
                report = successor(before, &self.status_of_all(ROUND_TIMEOUT_WHILE_WAITING).await);
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        }
        Ok(report)
    }

    /// Refuses a successor that does not keep up: it could not take over, and writes would wait in vain. If the leader
    /// does not report who keeps up, the transfer is tried.
    async fn check_transferee(&mut self, id: NodeId, name: &str, timeout: Duration) -> Result<(), Failure> {
        let deadline = Instant::now() + timeout;
        loop {
            let report = self.client().call(RequestBody::Status, Aim::Leader, ROUND_TIMEOUT_WHILE_WAITING).await;
            let Ok(Reply { answer: Answer::Status(leader), .. }) = report else { return Ok(()) };
            let standing = standing(&leader, id);
            if !leader.is_leader() || standing.counts() {
                return Ok(());
            }
            if Instant::now() >= deadline {
                return Err(Failure::new(Code::NoEffect, format!("{name} cannot become the leader now"))
                    .cause(format!("it is {}", standing.phrase()))
                    .fix((
                        "run ",
                        raftctl("leader transfer"),
                        " without --to, which chooses the most up-to-date voter",
                    )));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

/// The leader that took over from the one in `before`. The old leader can win the next election itself, when its chosen
/// successor loses it. Then it must be asked again.
fn successor(before: &LeaderReport, answers: &[StatusAnswer]) -> Option<LeaderReport> {
    newest_leader(answers)
        .filter(|report| report.term > before.term && report.leader == report.node && report.leader != before.leader)
}

fn newest_leader(answers: &[StatusAnswer]) -> Option<LeaderReport> {
    let known = || answers.iter().filter_map(|(_, status)| status.as_ref().ok());
    let term = known().map(|status| status.term).max()?;
    let current = || known().filter(|status| status.term == term);
    let report =
        |leader: &str, by: &NodeStatus| LeaderReport { leader: leader.to_owned(), term: term.0, node: by.name.clone() };
    if let Some(leader) = current().find(|status| status.is_leader()) {
        return Some(report(&leader.name, leader));
    }
    current().find_map(|status| {
        let id = status.leader.filter(|id| answers.iter().all(|(endpoint, _)| endpoint.id != *id))?;
        let member = status.members.iter().find(|member| member.id == id)?;
        Some(report(&member.name, status))
    })
}

#[cfg(test)]
mod tests {
    use raftctl_client::{Cause, Endpoint};
    use raftctl_kv::api::{MemberStatus, NodeState};
    use raftctl_raft::{NodeId, Term};

    use super::*;

    fn answer(id: u64, state: &str, term: u64, leader: Option<u64>) -> StatusAnswer {
        let named = |id: u64| MemberStatus { id: NodeId(id), name: format!("n{id}"), ..MemberStatus::default() };
        let status = NodeStatus {
            name: format!("n{id}"),
            state: NodeState::from_word(state).unwrap(),
            term: Term(term),
            leader: leader.map(NodeId),
            members: (1..=3).map(named).collect(),
            ..NodeStatus::default()
        };
        (endpoint(id), Ok(status))
    }

    fn endpoint(id: u64) -> Endpoint {
        Endpoint { id: NodeId(id), name: format!("n{id}"), address: String::new() }
    }

    fn report(answers: &[StatusAnswer]) -> Option<(String, u64, String)> {
        newest_leader(answers).map(|report| (report.leader, report.term, report.node))
    }

    #[test]
    fn the_leader_of_the_newest_term_is_believed_and_an_older_one_is_not() {
        let answers = [answer(1, "leader", 2, Some(1)), answer(2, "leader", 3, Some(2))];
        assert_eq!(report(&answers), Some(("n2".to_owned(), 3, "n2".to_owned())));
        let deposed = [answer(1, "leader", 2, Some(1)), answer(2, "candidate", 3, None)];
        assert_eq!(report(&deposed), None);
    }

    #[test]
    fn a_leader_that_wins_again_has_not_transferred_its_leadership() {
        let before = LeaderReport { leader: "n1".to_owned(), term: 2, node: "n1".to_owned() };
        let took_over = |answers: &[StatusAnswer]| successor(&before, answers).map(|report| report.leader);
        assert_eq!(took_over(&[answer(1, "leader", 2, Some(1)), answer(2, "follower", 2, Some(1))]), None);
        assert_eq!(took_over(&[answer(1, "leader", 4, Some(1)), answer(2, "follower", 4, Some(1))]), None);
        assert_eq!(
            took_over(&[answer(1, "follower", 4, Some(2)), answer(2, "leader", 4, Some(2))]).as_deref(),
            Some("n2")
        );
    }

    #[test]
    fn a_follower_names_the_leader_only_if_that_node_was_not_asked_itself() {
        let alone = [answer(2, "follower", 3, Some(1))];
        assert_eq!(report(&alone), Some(("n1".to_owned(), 3, "n2".to_owned())));
        let silent = (endpoint(1), Err(ClientError::Unavailable(Cause::NoLeader)));
        assert_eq!(report(&[answer(2, "follower", 3, Some(1)), silent]), None);
    }
}
