//! Gives the cluster another witness, with which one of two voters can go on alone (R141), or none, and lets the
//! voters check it.

use std::time::{Duration, Instant};

use raftctl_kv::api::{AdministrationAnswer, Answer, NodeStatus, RequestBody, WitnessFacts};
use raftctl_raft::{LogId, NodeId};

use crate::calls::unexpected_response;
use crate::{Aim, Client, ClientError, Endpoint, Reply, status_in};

/// Pause between two questions whether a check has ended.
const CHECK_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Time to wait for the status of a node that has just sent one.
const STATUS_TIME_MAX: Duration = Duration::from_secs(1);

impl Client {
    /// Lets the voters among `answers`, the result of `status_of_all`, check the witness, if their last check is at
    /// least `age_max` old. Waits at most `wait` for the results, and no longer than until they are overdue. Updates
    /// `answers`.
    pub async fn check_witness(
        &mut self,
        answers: &mut [(Endpoint, Result<NodeStatus, ClientError>)],
        age_max: Duration,
        wait: Duration,
    ) {
        let deadline = Instant::now() + wait;
        let is_old = |witness: &WitnessFacts| {
            witness.checks_on_request() && witness.age_ms.is_none_or(|age_ms| Duration::from_millis(age_ms) >= age_max)
        };
        let is_open = |witness: &WitnessFacts| witness.open_ms.is_some() && !witness.is_overdue();
        let reports = |status: &Result<NodeStatus, ClientError>, is_so: &dyn Fn(&WitnessFacts) -> bool| {
            status.as_ref().is_ok_and(|status| status.witness.as_ref().is_some_and(is_so))
        };
        let mut asked: Vec<_> = answers.iter_mut().filter(|(_, status)| reports(status, &is_old)).collect();
        while !asked.is_empty() {
            for (node, status) in &mut asked {
                let reply = self.call(RequestBody::CheckWitness, Aim::Node(node.id), STATUS_TIME_MAX).await;
                *status = reply.and_then(status_in);
            }
            asked.retain(|(_, status)| reports(status, &is_open) && Instant::now() < deadline);
            if !asked.is_empty() {
                tokio::time::sleep(CHECK_POLL_INTERVAL).await;
            }
        }
    }

    /// For a leader: lets another voter answer the marker at `address`. Returns whether that voter has a problem with the
    /// present witness.
    #[doc(hidden)]
    pub async fn probe_witness(
        &mut self,
        voter: NodeId,
        address: String,
        marker: u32,
        timeout: Duration,
    ) -> Result<bool, ClientError> {
        self.call(RequestBody::ProbeWitness { address, marker }, Aim::Node(voter), timeout).await?;
        let status = status_in(self.call(RequestBody::Status, Aim::Node(voter), timeout).await?)?;
        Ok(status.witness.is_some_and(|witness| witness.problem.is_some()))
    }

    /// Lets the leader test the witness at `address`, and then waits until the cluster uses it. An empty address removes
    /// the witness. Returns the entry of the configuration that says so.
    ///
    /// # Errors
    /// The new witness may be in use after `Unknown`, and is not after any other error.
    pub async fn set_witness(&mut self, address: &str, timeout: Duration) -> Result<LogId, ClientError> {
        match self.call(RequestBody::SetWitness(address.to_owned()), Aim::Leader, timeout).await? {
            Reply { answer: Answer::Administered(AdministrationAnswer::Changed { at }), .. } => Ok(at),
            _ => Err(unexpected_response("a change of the witness")),
        }
    }
}
