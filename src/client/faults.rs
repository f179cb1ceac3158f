//! Asks nodes for faults, in experiments with local clusters.

use std::time::Duration;

use raftctl_kv::api::{Answer, ClientNames, FaultRequest};
use raftctl_kv::codec::client::{WireAsk, released};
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
        match self.call_wire(WireAsk::InjectFaults(Box::new(request)), Aim::Node(node), timeout).await? {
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
        let read = |reply: Reply| {
            let names = released::found_in(reply.answer).and_then(|(json, _)| serde_json::from_slice(&json).ok());
            names.ok_or_else(|| unexpected_response("a request for the faults of clients"))
        };
        let replies = self.ask_each(nodes, &WireAsk::ReadClientFaults, wait).await;
        replies.into_iter().map(|reply| reply.and_then(read)).collect()
    }
}
