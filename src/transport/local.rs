//! The client for servers that run in a node's own process, such as the etcd API. Its requests and answers go through
//! memory, and mean the same as over a connection.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use raftctl_kv::api::{Answer, ClientId, Refused, Request, Response};
use raftctl_kv::codec::client::{command_bytes, request_bytes_max};
use raftctl_raft::NodeId;
use tokio::sync::mpsc;

use crate::TransportEvent;
use crate::identity::Subject;
use crate::shared::Shared;

/// Access to a node from its own process. It does not keep the node running. Cheap to clone.
#[derive(Clone)]
pub struct LocalNode {
    shared: Weak<Shared>,
    id: NodeId,
}

/// A connection from `LocalNode::connect`. The caller must end it with `close`.
pub struct LocalConnection {
    shared: Weak<Shared>,
    client: ClientId,
    answers: mpsc::UnboundedReceiver<Vec<Response>>,
}

/// Where the answers to connected local clients go.
#[derive(Default)]
pub(crate) struct LocalClients(Mutex<BTreeMap<ClientId, mpsc::UnboundedSender<Vec<Response>>>>);

impl LocalNode {
    pub(crate) fn new(shared: &Arc<Shared>) -> LocalNode {
        LocalNode { shared: Arc::downgrade(shared), id: shared.local }
    }

    pub fn id(&self) -> NodeId {
        self.id
    }

    /// Connects with the identity of the node; none when the node has ended.
    pub async fn connect(&self) -> Option<LocalConnection> {
        let shared = self.shared.upgrade()?;
        let client = ClientId(shared.next_client());
        let (sender, answers) = mpsc::unbounded_channel();
        shared.local_clients.lock().insert(client, sender);
        shared
            .report(TransportEvent::ClientOpened {
                client,
                address: None,
                subject: Subject::Node(self.id),
                speaks: shared.speaks,
                certificate: None,
            })
            .await;
        Some(LocalConnection { shared: Weak::clone(&self.shared), client, answers })
    }
}

impl LocalConnection {
    /// Passes requests to the node, and waits while the node is behind. The caller bounds their number.
    pub async fn send(&self, mut requests: Vec<Request>) {
        let Some(shared) = self.shared.upgrade() else { return };
        let limit_bytes = shared.max_value_size.load(Ordering::Relaxed);
        let bytes_max = request_bytes_max(limit_bytes);
        let size_of = |request: &Request| command_bytes(request) as u64;
        let refuse = |request: Request| {
            let because = Refused::ValueTooLarge { size_bytes: size_of(&request), limit_bytes };
            (self.client, Response { id: request.id, answer: Answer::Refused(because) })
        };
        let refused: Vec<_> = requests.extract_if(.., |request| size_of(request) > bytes_max).map(refuse).collect();
        shared.local_clients.deliver(refused);
        if !requests.is_empty() {
            shared.report(TransportEvent::ClientRequests { client: self.client, requests }).await;
        }
    }

    /// The next responses, at least one; none when the node has ended. Cancel safe.
    pub async fn responses(&mut self) -> Option<Vec<Response>> {
        self.answers.recv().await
    }

    pub async fn close(self) {
        let Some(shared) = self.shared.upgrade() else { return };
        shared.local_clients.lock().remove(&self.client);
        shared.report(TransportEvent::ClientClosed { client: self.client }).await;
    }
}

impl LocalClients {
    pub(crate) fn has(&self, client: ClientId) -> bool {
        self.lock().contains_key(&client)
    }

    /// Delivers the answers of one turn. Answers for a client that has gone are dropped.
    pub(crate) fn deliver(&self, answers: Vec<(ClientId, Response)>) {
        let mut of_clients: BTreeMap<ClientId, Vec<Response>> = BTreeMap::new();
        for (client, answer) in answers {
            of_clients.entry(client).or_default().push(answer);
        }
        let clients = self.lock();
        for (client, answers) in of_clients {
            let _ = clients.get(&client).map(|sender| sender.send(answers));
        }
    }

    /// Ends all local connections, because the node has ended.
    pub(crate) fn end(&self) {
        self.lock().clear();
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<ClientId, mpsc::UnboundedSender<Vec<Response>>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
