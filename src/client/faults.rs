//! Asks nodes for faults, in experiments with local clusters.

use std::time::Duration;

use raftctl_kv::api::{Answer, ClientNames, FaultRequest, RequestBody};
use raftctl_raft::NodeId;

use crate::calls::unexpected_response;
use crate::{Aim, Client, ClientError, Reply};

impl Client {
    /// Replaces the faults of a node by these. `RequestBody::Heal` ends them early.
    ///
    /// # Errors
    /// The node was not started by `cluster up`, or a fault is too strong or too long.
    pub async fn inject_faults(
        &mut self,
        node: NodeId,
        request: FaultRequest,
        timeout: Duration,
    ) -> Result<(), ClientError> {
        match self.call(RequestBody::InjectFaults(Box::new(request)), Aim::Node(node), timeout).await? {
            Reply { answer: Answer::Links(_), .. } => Ok(()),
            _ => Err(unexpected_response("a request for faults")),
        }
    }

    /// Lets these nodes read the faults of clients. Returns the names that each knows. No other call may be open.
    #[doc(hidden)]
    pub async fn read_client_faults(
        &mut self,
        nodes: &[NodeId],
        wait: Duration,
    ) -> Vec<Result<ClientNames, ClientError>> {
        self.ask_each_for_json(nodes, &RequestBody::ReadClientFaults, wait).await
    }
}
