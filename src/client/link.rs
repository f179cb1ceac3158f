//! The task that carries one connection: it sends requests, receives responses, and reports once why the connection
//! ended.

use std::sync::Arc;
use std::time::Duration;

use raftctl_kv::api::{Request, Response};
use raftctl_raft::ClusterId;
use raftctl_router::{Environment, Event, LinkChange, LinkEvent};
use raftctl_transport::{ClientConnection, LocalConnection, LocalNode};
use rand::RngExt as _;
use rand::rand_core::UnwrapErr;
use rand::rngs::SysRng;
use tokio::sync::mpsc;

use crate::Endpoint;
use crate::routes::Routes;

/// Maximum number of batches handed to the connection at once.
const BATCHES_MAX: usize = 64;

/// Opens links: through memory to the node of this process, if there is one, and over the network to all others.
pub(crate) struct Connector {
    pub routes: Arc<Routes>,
    pub local: Option<LocalNode>,
    pub events: mpsc::UnboundedSender<Event>,
}

impl Environment for Connector {
    type Link = mpsc::UnboundedSender<Vec<Request>>;

    fn open(&mut self, endpoint: &Endpoint, generation: u64, timeout: Duration) -> Self::Link {
        let (outgoing, mut requests) = mpsc::unbounded_channel();
        let (node, events) = (endpoint.id, self.events.clone());
        let report = move |change| events.send(Event::Link(LinkEvent { node, generation, change })).is_ok();
        match self.local.clone().filter(|local| local.id() == node) {
            Some(local) => {
                tokio::spawn(carry_in_memory(local, requests, report));
            }
            None => {
                let (routes, address) = (Arc::clone(&self.routes), endpoint.address.clone());
                tokio::spawn(async move {
                    let dialled = tokio::select! {
                        // Boxed, so that the task does not keep the memory of the handshakes.
                        dialled = Box::pin(routes.dial(&address, node, timeout)) => dialled,
                        // No request comes before the link is up, so the client has dropped the link.
                        _ = requests.recv() => return,
                    };
                    match dialled {
                        Ok(connection) if connection.cluster() != routes.dialer().expected() => {
                            let id = connection.node();
                            let address = routes.answering().unwrap_or(address);
                            report(LinkChange::Replaced(
                                connection.cluster(),
                                Endpoint { id, name: id.numbered(), address },
                            ));
                        }
                        Ok(connection) => {
                            if report(LinkChange::Up { checks_order: connection.checks_order() }) {
                                report(carry(Carrier::Remote(connection), requests, &report).await);
                            }
                        }
                        Err(error) => {
                            report(LinkChange::DialFailed(Arc::new(error)));
                        }
                    }
                });
            }
        }
        outgoing
    }

    fn send(&mut self, link: &Self::Link, requests: Vec<Request>) {
        // The event that reports a lost connection is on its way.
        let _ = link.send(requests);
    }

    fn random(&mut self) -> u128 {
        // Two copies of a resumed virtual machine must not draw the same session, as a generator in the process would.
        UnwrapErr(SysRng).random()
    }

    fn follow(&mut self, cluster: ClusterId) {
        self.routes.follow(cluster);
    }

    fn search(&mut self, known: &[Endpoint], timeout: Duration) {
        for address in self.routes.addresses_with(known) {
            let routes = Arc::clone(&self.routes);
            let events = self.events.clone();
            tokio::spawn(async move {
                // Requests already report why the known members do not answer.
                if let Ok(node) = routes.node_at(&address, timeout).await {
                    // Sending fails only if the client has stopped meanwhile.
                    let _ = events.send(Event::Found { node, address });
                }
            });
        }
    }
}

async fn carry_in_memory(
    local: LocalNode,
    requests: mpsc::UnboundedReceiver<Vec<Request>>,
    report: impl Fn(LinkChange) -> bool,
) {
    let end = match local.connect().await {
        Some(connection) => {
            report(LinkChange::Up { checks_order: true });
            carry(Carrier::Local(connection), requests, &report).await
        }
        None => LinkChange::Lost(ENDED.to_owned()),
    };
    report(end);
}

/// The connection below a link.
enum Carrier {
    Remote(ClientConnection),
    Local(LocalConnection),
}

/// Reason for the loss of a link to the node of this process.
const ENDED: &str = "the node has ended";

impl Carrier {
    /// Waits for the next responses, or returns why none will come. Cancel safe.
    async fn responses(&mut self) -> Result<Vec<Response>, String> {
        match self {
            Carrier::Remote(connection) => connection.responses().await.map_err(|lost| lost.to_string()),
            Carrier::Local(connection) => connection.responses().await.ok_or_else(|| ENDED.to_owned()),
        }
    }

    async fn send(&self, batches: &mut Vec<Vec<Request>>) -> Result<(), String> {
        let requests = batches.drain(..).flatten();
        match self {
            Carrier::Remote(connection) => connection.send(requests).map_err(|lost| lost.to_string()),
            Carrier::Local(connection) => {
                connection.send(requests.collect()).await;
                Ok(())
            }
        }
    }

    async fn close(self) {
        if let Carrier::Local(connection) = self {
            connection.close().await;
        }
    }
}

/// Carries requests and responses until the connection or the client ends, and returns how it has ended.
async fn carry(
    mut carrier: Carrier,
    mut outgoing: mpsc::UnboundedReceiver<Vec<Request>>,
    report: &impl Fn(LinkChange) -> bool,
) -> LinkChange {
    let mut batches = Vec::new();
    let because = loop {
        tokio::select! {
            // A connection that the node has ended must be noticed before requests are sent to it.
            biased;
            responses = carrier.responses() => match responses {
                Ok(responses) => {
                    if !report(LinkChange::Responses(responses)) {
                        break "the client was stopped".to_owned();
                    }
                }
                Err(lost) => break lost,
            },
            count = outgoing.recv_many(&mut batches, BATCHES_MAX) => {
                if count == 0 {
                    break "the client closed the connection".to_owned();
                }
                if let Err(lost) = carrier.send(&mut batches).await {
                    break lost;
                }
            }
        }
    };
    let was_unused = matches!(&carrier, Carrier::Remote(connection) if connection.was_unused());
    carrier.close().await;
    if was_unused { LinkChange::Unused } else { LinkChange::Lost(because) }
}
