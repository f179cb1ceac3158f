//! Asks the members about their clients, and passes the list of one member on to the others.

use core::time::Duration;

use bytes::Bytes;
use raftctl_kv::api::clients::ClientReport;
use raftctl_kv::api::{Answer, RequestBody};
use raftctl_raft::NodeId;
use serde::de::DeserializeOwned;

use crate::calls::unexpected_response;
use crate::{Aim, Client, ClientError, Reply};

impl Client {
    /// What each of these members knows about its clients, in the same order. No other call may be open.
    pub async fn client_reports(&mut self, nodes: &[NodeId], wait: Duration) -> Vec<Result<ClientReport, ClientError>> {
        self.ask_each_for_json(nodes, &RequestBody::ListClients, wait).await
    }

    /// Sends a node's list to these members. Returns false if another attempt may reach more of them.
    #[doc(hidden)]
    pub async fn share_clients(&mut self, nodes: &[NodeId], list: Bytes, wait: Duration) -> bool {
        let replies = self.ask_each(nodes, &RequestBody::ShareClients(list), wait).await;
        replies.iter().all(|reply| matches!(reply, Ok(_) | Err(ClientError::Invalid { .. })))
    }

    pub(crate) async fn ask_each_for_json<T: DeserializeOwned>(
        &mut self,
        nodes: &[NodeId],
        ask: &RequestBody,
        wait: Duration,
    ) -> Vec<Result<T, ClientError>> {
        let read = |reply: Reply| {
            let report = match reply.answer {
                Answer::Found { result, .. } => serde_json::from_slice(&result).ok(),
                _ => None,
            };
            report.ok_or_else(|| unexpected_response("a request about clients"))
        };
        self.ask_each(nodes, ask, wait).await.into_iter().map(|reply| reply.and_then(read)).collect()
    }

    async fn ask_each(
        &mut self,
        nodes: &[NodeId],
        ask: &RequestBody,
        wait: Duration,
    ) -> Vec<Result<Reply, ClientError>> {
        assert_eq!(self.open(), 0, "all members are asked while nothing else is open");
        let (now, wait) = (self.now(), wait.max(raftctl_transport::tunnel::patience()));
        for (token, node) in (0..).zip(nodes) {
            self.router.submit(token, ask.clone(), Aim::Node(*node), now + wait, now);
        }
        let mut done = Vec::new();
        while done.len() < nodes.len() {
            self.completions(&mut done).await;
        }
        done.sort_by_key(|completion| completion.token);
        done.into_iter().map(|completion| completion.result).collect()
    }
}
