//! Makes the links and the disk of a node slow or lossy, for experiments with local clusters.

use std::time::Duration;

use raftctl_kv::api::{Answer, FaultRequest};
use raftctl_kv::codec::client::WireAsk;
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
}
