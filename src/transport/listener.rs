//! The accepting side of QUIC: handshakes, and the hellos of peers. `admission` takes over clients, and `join` joiners.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex};

use quinn::{Connection, Incoming};
use raftctl_kv::codec::frame::ConnectionKind;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::admission::{self, Admitted, Refusal, certificate_of};
use crate::carrier::{Carrier, Secured};
use crate::close::CloseCode;
use crate::connection_threads::ConnectionThreads;
use crate::endpoint::{JOIN_ALPN, PEER_ALPN, alpn_of, peer_of, widen_for_peer};
use crate::greeting::{hello_to, judge_hello};
use crate::identity::Subject;
use crate::join;
use crate::peer::Link;
use crate::roster::PeerRejection;
use crate::session;
use crate::shared::Shared;
use crate::stream::{StreamReader, send_hello};
use crate::tcp_port::{self, Source};

/// Maximum number of handshakes and hellos under way; more are refused. From half of it on, clients must first prove
/// that they can be reached at their address.
const HANDSHAKES_MAX: usize = 256;

/// Maximum number of handshakes from one address.
const HANDSHAKES_OF_HOST_MAX: usize = HANDSHAKES_MAX / 2;

/// Starts the listeners of QUIC and TCP, and the task that closes unused connections.
pub(crate) fn start_all(shared: &Arc<Shared>, source: Source, threads: ConnectionThreads) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    tasks.spawn(listen(shared.clone()));
    tasks.spawn(tcp_port::listen(shared.clone(), source, threads));
    tasks.spawn(session::close_unused(shared.clone()));
    tasks
}

/// Accepts connections until the endpoint closes.
pub(crate) async fn listen(shared: Arc<Shared>) {
    let handshakes = Arc::new(Semaphore::new(HANDSHAKES_MAX));
    let hosts = Arc::new(Mutex::default());
    let mut tasks = JoinSet::new();
    loop {
        tokio::select! {
            incoming = shared.endpoint.accept() => {
                let Some(incoming) = incoming else {
                    return;
                };
                let host = Host::enter(&hosts, incoming.remote_address().ip());
                let (Ok(permit), Some(host)) = (handshakes.clone().try_acquire_owned(), host) else {
                    incoming.refuse();
                    continue;
                };
                if handshakes.available_permits() < HANDSHAKES_MAX / 2 && incoming.may_retry() {
                    incoming.retry().expect("`may_retry` has allowed it");
                    continue;
                }
                let shared = shared.clone();
                tasks.spawn(async move {
                    let greeted = Box::pin(greet(&shared, incoming)).await;
                    drop((permit, host));
                    match greeted {
                        Some(AcceptedConnection::Client(client)) => client.serve(&shared, None).await,
                        Some(AcceptedConnection::Joiner(connection)) => join::serve(&shared, connection).await,
                        None => {}
                    }
                });
            }
            Some(ended) = tasks.join_next() => ended.expect("connection tasks neither panic nor are aborted"),
        }
    }
}

/// Handshakes under way, by the address they come from.
type Hosts = Arc<Mutex<BTreeMap<IpAddr, usize>>>;

/// One handshake under way; dropping it frees its place.
struct Host(Hosts, IpAddr);

impl Host {
    /// None when this address already has its share, so one host that never finishes its handshakes leaves room for
    /// others.
    fn enter(hosts: &Hosts, address: IpAddr) -> Option<Host> {
        let mut counts = hosts.lock().expect("no holder of this lock panics");
        let count = counts.entry(address).or_default();
        (*count < HANDSHAKES_OF_HOST_MAX).then(|| {
            *count += 1;
            Host(hosts.clone(), address)
        })
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        let mut counts = self.0.lock().expect("no holder of this lock panics");
        if let Some(count) = counts.get_mut(&self.1) {
            *count -= 1;
            if *count == 0 {
                counts.remove(&self.1);
            }
        }
    }
}

/// Connections that the listener keeps.
enum AcceptedConnection {
    Client(Admitted),
    /// A caller without a certificate, which may request one.
    Joiner(Connection),
}

/// Does the handshake and the hello, and decides who serves the connection. A peer's connection goes to the peer's
/// task.
async fn greet(shared: &Arc<Shared>, incoming: Incoming) -> Option<AcceptedConnection> {
    let address = incoming.remote_address();
    let limit = shared.limits.hello_time_max;
    let accepting = super::foreign_nodes::handshake(shared, incoming);
    let connection = admission::handshake(shared, address, accepting).await?;
    match &alpn_of(&connection)[..] {
        PEER_ALPN if super::succession::meet_old_node(shared, &connection).await => None,
        PEER_ALPN => {
            let greeted = timeout(limit, greet_peer(shared, &connection)).await;
            let refusal = greeted.unwrap_or_else(|_| Err(Refusal::silent())).err()?;
            refusal.carry_out(shared, &Carrier::Quic(connection), address).await;
            None
        }
        JOIN_ALPN => Some(AcceptedConnection::Joiner(connection)),
        _ => {
            let link = shared.isolation.link();
            admission::admit(shared, Secured::Quic(connection), &link, address).await.map(AcceptedConnection::Client)
        }
    }
}

async fn greet_peer(shared: &Arc<Shared>, connection: &Connection) -> Result<(), Refusal> {
    let count = |refusal| {
        shared.count_refused();
        refusal
    };
    let name = certificate_of(shared, peer_of(connection)).map_err(count)?.name;
    let Subject::Node(id) = name.subject else {
        return Err(count(Refusal::new(format!("{} is not a node and may not speak as one", name.subject))));
    };
    let refuse = |because: String| Refusal { peer: Some(id), ..Refusal::new(because) };
    let accept = shared.roster().accept(shared, id);
    let slot = accept.map_err(|unwelcome| match unwelcome {
        PeerRejection::Removed => Refusal::removed(id),
        PeerRejection::TooMany => Refusal { code: CloseCode::Busy, ..refuse("too many newcomers".to_owned()) },
    })?;
    let (mut send, receive) = connection.accept_bi().await.map_err(|_| Refusal::unreported())?;
    let mut reader = StreamReader::new(receive);
    let hello = reader.hello().await.map_err(|error| refuse(error.to_string()))?;
    judge_hello(shared, id, &hello).map_err(|because| count(refuse(because)))?;
    if !send_hello(&mut send, &hello_to(shared, slot.committed_start(), hello.kind)).await {
        return Err(Refusal::unreported());
    }
    let second = match hello.kind {
        ConnectionKind::Consensus => {
            let (send, receive) = connection.accept_bi().await.map_err(|_| Refusal::unreported())?;
            Some((send, StreamReader::new(receive)))
        }
        ConnectionKind::Bulk | ConnectionKind::Client => None,
    };
    widen_for_peer(connection);
    let kind = hello.kind;
    let link = Link { connection: connection.clone(), hello, first: (send, reader), second };
    match shared.roster().hand_over(id, kind, link) {
        true => Ok(()),
        false => Err(Refusal { peer: Some(id), code: CloseCode::Busy, ..Refusal::unreported() }),
    }
}
