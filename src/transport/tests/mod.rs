//! Real endpoints on loopback: which connections are accepted, which are refused, and what survives restarts. Every
//! wait is for an event.

mod clients;
pub mod company;
mod contacts;
mod copies;
mod distant;
mod isolation;
mod joiners;
mod large_answers;
mod local;
mod members;
mod peers;
mod strangers;
mod successors;
mod tcp;
mod trust;

use core::time::Duration;
use std::net::{SocketAddr, UdpSocket};

use bytes::{Bytes, BytesMut};
use quinn::{ClientConfig, Connection, ConnectionError, Endpoint};
use raftctl_kv::api::{Answer, Item, Refused, Request, RequestBody, Response};
use raftctl_kv::codec::frame::{ConnectionKind, Hello, PROTOCOL_VERSION, append_frame};
use raftctl_kv::codec::peer::encode_head;
use raftctl_kv::codec::record::{Kind, LINK_ORIGIN, append_record};
use raftctl_raft::message::{Append, AppendOutcome, AppendReply, Heartbeat, VoteRequest};
use raftctl_raft::{EntriesMeta, Envelope, Index, LogId, Message, Term};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use crate::close::CloseCode;
use crate::endpoint::{UDP_PAYLOAD_BYTES_MAX, node_configs, node_endpoint};
use crate::identity::{Authority, ClientRole, Identity, any_server_name, node_server_name};
use crate::identity::{ClientRules, Revocations};
use crate::stream::{StreamReader, send_hello};
use crate::testing::{CLUSTER, authority, client, loopback, members, node_identity, setup, storage};
use crate::*;

const OTHER_CLUSTER: ClusterId = ClusterId(0xc2);

/// Far longer than any healthy run takes, so that no test fails on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The same certificate, but with the trusted authorities of `other`, as an attacker would configure it.
fn trusting(identity: Identity, other: &Identity) -> Identity {
    identity.trusting(&other.authorities()).expect("these are certificates")
}

fn peer(id: u64, address: SocketAddr) -> PeerAddress {
    let registered = Registration { storage: storage(id), at: Index(1), is_committed: true };
    PeerAddress { id: NodeId(id), name: format!("n{id}"), address: address.to_string(), registered }
}

/// A transport and the events that it has reported.
struct Node {
    transport: Transport,
    events: mpsc::Receiver<TransportEvent>,
}

impl Node {
    fn start(setup: TransportSetup) -> Node {
        let (events, receiver) = mpsc::channel(1_024);
        Node {
            transport: Transport::start(setup, &TcpPort::Own, Default::default(), events)
                .expect("a loopback port is free"),
            events: receiver,
        }
    }

    /// Starts at the address of a transport that this test has just closed: the port is free once its last task has
    /// ended.
    async fn restart(setup: impl Fn() -> TransportSetup) -> Node {
        let started = async {
            loop {
                let (events, receiver) = mpsc::channel(1_024);
                match Transport::start(setup(), &TcpPort::Own, Default::default(), events) {
                    Ok(transport) => return Node { transport, events: receiver },
                    Err(BindError::InUse { .. }) => tokio::task::yield_now().await,
                    Err(error) => panic!("{error}"),
                }
            }
        };
        timeout(TIMEOUT, started).await.expect("the port is given back")
    }

    fn address(&self) -> SocketAddr {
        self.transport.local_addr()
    }

    /// The first event that `wanted` accepts; earlier events are dropped.
    async fn wait<T>(&mut self, what: &str, mut wanted: impl FnMut(TransportEvent) -> Option<T>) -> T {
        let found = async {
            loop {
                let event = self.events.recv().await.expect("the transport runs");
                if let Some(found) = wanted(event) {
                    return found;
                }
            }
        };
        timeout(TIMEOUT, found).await.unwrap_or_else(|_| panic!("{what} did not happen"))
    }

    async fn wait_up(&mut self, id: u64) {
        self.wait("peer up", |event| {
            matches!(event, TransportEvent::PeerUp { peer, .. } if peer == NodeId(id)).then_some(())
        })
        .await;
    }

    async fn wait_down(&mut self, id: u64) -> String {
        self.wait("peer down", |event| match event {
            TransportEvent::PeerDown { peer, because, .. } if peer == NodeId(id) => Some(because),
            _ => None,
        })
        .await
    }

    async fn wait_refused(&mut self) -> (Option<NodeId>, String) {
        self.wait("a refusal", |event| match event {
            TransportEvent::PeerRefused { peer, because, .. } => Some((peer, because)),
            TransportEvent::PeerUp { peer, .. } => panic!("{peer} was let in"),
            _ => None,
        })
        .await
    }

    async fn wait_message(&mut self) -> PeerMessage {
        self.wait("a message", |event| match event {
            TransportEvent::Peer(message) => Some(message),
            _ => None,
        })
        .await
    }

    async fn wait_requests(&mut self) -> (ClientId, Vec<Request>) {
        self.wait("requests", |event| match event {
            TransportEvent::ClientRequests { client, requests } => Some((client, requests)),
            _ => None,
        })
        .await
    }
}

/// Nodes 1 and 2, not yet connected.
fn pair(authority: &Authority) -> (Node, Node) {
    let two = Node::start(setup(authority, 2, loopback(0), vec![peer(1, loopback(1))]));
    let one = Node::start(setup(authority, 1, loopback(0), vec![peer(2, two.address())]));
    (one, two)
}

/// A node whose only peer, node 1, is the test itself.
fn lone_node(authority: &Authority) -> Node {
    Node::start(setup(authority, 2, loopback(0), vec![peer(1, loopback(1))]))
}

fn message(from: u64, to: u64, message: Message) -> PeerMessage {
    PeerMessage {
        envelope: Envelope { from: NodeId(from), to: NodeId(to), to_storage: storage(to), term: Term(3), message },
        records: Vec::new(),
        bulk: false,
        note: None,
    }
}

fn heartbeat(from: u64, to: u64) -> PeerMessage {
    message(
        from,
        to,
        Message::Heartbeat(Heartbeat { commit: Index(4), read_seq: 5, epoch: 6, timeout_now_cancelled: 0 }),
    )
}

fn vote(from: u64, to: u64) -> PeerMessage {
    let vote = VoteRequest { pre: true, asked: Term(4), last: LogId::new(9, 3), force: false, nonce: 11 };
    message(from, to, Message::Vote(vote))
}

/// An append of one entry with this many bytes of payload.
fn append(from: u64, to: u64, bytes: usize, bulk: bool) -> PeerMessage {
    let mut record = BytesMut::new();
    append_record(&mut record, LINK_ORIGIN, Kind::Command, LogId::new(5, 3), 0, |out| out.resize(out.len() + bytes, 7));
    let mut entries = EntriesMeta::empty(Index(5));
    entries.push(Term(3), record.len() as u32, None);
    let append = Append { prev: LogId::new(4, 3), entries, commit: Index(4), epoch: 1, commit_only: false };
    let mut message = message(from, to, Message::Append(append));
    message.records.push(record.freeze());
    message.bulk = bulk;
    message
}

fn hello(node: u64, kind: ConnectionKind) -> Hello {
    Hello {
        version: PROTOCOL_VERSION,
        kind,
        messages: raftctl_kv::codec::frame::MESSAGES_VERSION,
        cluster: CLUSTER,
        node: NodeId(node),
        storage: if node == 0 { StorageId(0) } else { storage(node) },
        speaks: 7,
        advertised: String::new(),
        lineage: if node == 0 { Lineage::default() } else { crate::testing::first_start(node) },
        client_url: String::new(),
        registered: Registration::default(),
    }
}

/// A hostile or broken peer: a bare QUIC endpoint with any identity.
fn stranger(identity: &Identity) -> (Endpoint, ClientConfig) {
    let configs = node_configs(identity, Duration::from_millis(500), &crate::Callers::default())
        .expect("the identity has a certificate and a key");
    (
        node_endpoint(identity, loopback(0), configs.of_endpoint(), Arc::new(quinn::TokioRuntime))
            .expect("a loopback port is free"),
        configs.consensus.to(loopback(0)),
    )
}

/// The dialling configuration of a client without a certificate, which trusts the same authorities as `trusted`.
fn nobody(trusted: &Identity, alpn: &[u8]) -> ClientConfig {
    let mut roots = rustls::RootCertStore::empty();
    roots.add(trusted.trusted()[0].clone()).expect("the authority's certificate is a certificate");
    let provider = raftctl_net::crypto_provider();
    let mut tls = rustls::ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13])
        .expect("TLS 1.3 is there")
        .with_root_certificates(roots)
        .with_no_client_auth();
    tls.alpn_protocols = vec![alpn.to_vec()];
    ClientConfig::new(Arc::new(quinn::crypto::rustls::QuicClientConfig::try_from(tls).expect("the suite is there")))
}

/// Dials as a peer and says `hello`. Returns the connection, or the error with which the other side closed it.
async fn intrude(identity: &Identity, address: SocketAddr, hello: Hello) -> Result<Intruder, ConnectionError> {
    let (endpoint, config) = stranger(identity);
    intrude_with(endpoint, config, address, hello).await
}

struct Intruder {
    connection: Connection,
    control: quinn::SendStream,
    _endpoint: Endpoint,
    _rest: Vec<(quinn::SendStream, StreamReader)>,
}

async fn intrude_with(
    endpoint: Endpoint,
    config: ClientConfig,
    address: SocketAddr,
    hello: Hello,
) -> Result<Intruder, ConnectionError> {
    let name = any_server_name(CLUSTER);
    let connection = endpoint.connect_with(config, address, &name).expect("the address can be dialled").await?;
    let (mut control, receive) = connection.open_bi().await?;
    send_hello(&mut control, &hello).await;
    let (mut send, second) = connection.open_bi().await?;
    let mut out = BytesMut::new();
    append_frame(&mut out, |_| {});
    let _ = send.write_all(&out).await;
    let mut reader = StreamReader::new(receive);
    match timeout(TIMEOUT, reader.hello()).await.expect("an answer comes") {
        Ok(_) => {
            let rest = vec![(send, StreamReader::new(second))];
            Ok(Intruder { connection, control, _endpoint: endpoint, _rest: rest })
        }
        Err(_) => Err(timeout(TIMEOUT, connection.closed()).await.expect("a refusal closes")),
    }
}

fn close_code(error: &ConnectionError) -> Option<u64> {
    match error {
        ConnectionError::ApplicationClosed(close) => Some(close.error_code.into_inner()),
        _ => None,
    }
}

fn is_refused(error: &ConnectionError) -> bool {
    close_code(error) == Some(u64::from(CloseCode::Refused.number()))
}

/// A bare QUIC endpoint, and the configuration of a client.
fn client_endpoint(
    identity: &Identity,
    bind: SocketAddr,
) -> Result<(Endpoint, endpoint::ByPath<ClientConfig>), BindError> {
    let config = endpoint::dialling(&tls_of_client(identity)?, &[endpoint::CLIENT_ALPN], endpoint::IDLE_MIN);
    Ok((endpoint::dialling_endpoint(bind)?, config))
}

/// Reads a connection to its end, and returns the reason.
async fn end_of(client: &mut ClientConnection) -> ConnectionLost {
    loop {
        if let Err(lost) = responses(client).await {
            return lost;
        }
    }
}

fn dialer(authority: &Authority) -> Dialer {
    Dialer::new(client(authority, "test")).expect("a port is free")
}

async fn connect(dialer: &Dialer, node: &Node) -> ClientConnection {
    let address = node.address().to_string();
    dialer.dial(&address, NodeId(2), CLUSTER, TIMEOUT).await.expect("the node lets a client in")
}

async fn responses(client: &mut ClientConnection) -> Result<Vec<Response>, ConnectionLost> {
    timeout(TIMEOUT, client.responses()).await.expect("an answer or an end comes")
}

fn transferring(id: u64) -> Response {
    Response { id, answer: Answer::Transferring { to: NodeId(1) } }
}

/// Rules that refuse the certificates of these names up to a time.
fn revoking(names: Vec<(String, i64)>) -> Arc<ClientRules> {
    Arc::new(ClientRules { revocations: Revocations(names), ..ClientRules::default() })
}
