//! Identity, connections, lanes between peers, and the listeners for clients and joiners.
//!
//! Peers and joiners use QUIC. Clients use TLS over TCP on the same port number, or QUIC, or a `relay`.
//!
//! One UDP port per node; the ALPN name tells peers, clients and joiners apart. Between two peers there are two
//! connections. *consensus* carries votes and other control messages on one stream, appends on another, and heartbeats
//! as datagrams. *bulk* carries old entries and snapshots, which a leader reads from files for a peer that is behind,
//! so that they never hold up a heartbeat. Each stream of these connections is a *lane*, and so are the datagrams.
//! Either side may dial. A peer counts as up only after each side has sent its hello. Members, certificates and trusted
//! authorities can change while the transport runs.
//!
//! Promised: every message delivered came from the node that the connection's certificate names, over TLS 1.3 with
//! certificates checked on both sides; every queue has a bound named in `Limits`; events of one peer come in order (up,
//! its messages, down); when the event channel is full, readers stop reading. Not promised: delivery, or order between
//! lanes. Raft needs neither.
//!
//! Everything runs as tasks on the runtime in which `start` is called, which should be a current-thread one. Only TCP
//! clients may be served on `connection_threads`, and large answers have a thread of their own (`offload`).

#![forbid(unsafe_code)]

pub mod accept;
mod admission;
mod alarm;
pub mod budget;
mod carrier;
mod client_connection;
mod client_verifier;
mod close;
mod company_verifier;
mod congestion;
pub mod connection_threads;
mod connector;
mod contacts;
mod courier;
mod dialer;
mod endpoint;
pub mod exit_notice;
mod foreign_nodes;
pub mod free_port;
mod greeting;
pub mod identity;
pub mod isolation;
pub mod join;
mod limits;
mod listener;
mod local;
mod node_verifier;
mod offload;
pub mod open_files;
mod outbox;
pub mod own_waker;
mod packet_faults;
mod peer;
mod peer_start;
pub mod presence;
mod probe;
mod relay;
mod roster;
mod session;
mod session_memory;
mod shared;
mod shown_chain;
mod silence;
mod socket;
mod stream;
mod succession;
pub mod tcp_port;
pub mod testing;
mod timers;
mod tls;
mod traffic;
pub mod trust;
pub mod tunnel;
mod validity;

use core::time::Duration;
use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use bytes::Bytes;
use quinn::VarInt;
use raftctl_kv::api::{ClientId, InjectedFaults, Request, Response, Traffic};
use raftctl_kv::codec::PeerMessage;
use raftctl_kv::codec::contacts::ExitPort;
use raftctl_raft::{ClusterId, Lineage, NodeId, Registration, StorageId};
use tokio::sync::{Notify, Semaphore, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::timeout;

use carrier::Carrier;
use close::CloseCode;
use connection_threads::ConnectionThreads;
use identity::{CertificateFacts, ClientRules, OtherCas, Replaced, Subject};
use local::LocalClients;
use offload::Offload;
pub use offload::Recipients;
pub use session::ClientFlow;
use session::ClientSlot;
pub use session_memory::NoAnswerMemory;
use shared::Shared;
use tcp_port::Source;
use timers::Timers;
use traffic::Meter;

pub use client_connection::ClientConnection;
pub use client_verifier::{Callers, ReportRefusal};
pub use contacts::ContactsByNode;
pub use dialer::Dialer;
pub use endpoint::{SOCKET_BUFFER_BYTES, server_provider, tls_of_client, tls_of_server};
pub use identity::Identity;
pub use limits::Limits;
pub use local::{LocalConnection, LocalNode};
pub use raftctl_kv::api::{ConnectionLost, DialError};
pub use tcp_port::{SharedPort, TcpPort};

/// Longest wait in `close` for last messages to arrive.
pub const CLOSE_TIME_MAX: Duration = Duration::from_secs(1);

/// Time after which `close` checks whether a process that acknowledges nothing still runs. QUIC may delay an
/// acknowledgement by 25 ms.
const ACKNOWLEDGED_WITHIN: Duration = Duration::from_millis(40);

/// Time for the packets that close the connections to leave. If one is lost, the other side notices by itself that this
/// process has ended.
const CLOSING_TIME: Duration = Duration::from_millis(10);

/// Settings of a node's transport.
pub struct TransportSetup {
    pub identity: Identity,
    pub listen: SocketAddr,
    pub local: NodeId,
    pub cluster: ClusterId,
    /// Id of this node's data directory. Peers address their messages to it (R65).
    pub storage: StorageId,
    /// The starts of this node on its data directory, from the registered one to the present one; sent to every peer
    /// (R116).
    pub lineage: Lineage,
    pub members: Membership,
    /// `host:port` at which other nodes find this one; sent to every peer.
    pub advertised: String,
    /// Newest version of log entries that this node understands; sent to every peer.
    pub speaks: u16,
    /// URL of this node for programs written for etcd, or empty; sent to every peer.
    pub client_url: String,
    /// Whether to dial peers with lower ids at once, instead of waiting until they dial: they may not know this node's
    /// present address.
    pub dials_immediately: bool,
    pub election_timeout: Duration,
    /// Longest value in bytes, from the cluster's settings; the largest request follows from it.
    pub max_value_size: u64,
    pub limits: Limits,
}

/// The nodes that count as peers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Membership {
    /// All members, and removed nodes that do not know yet that they were removed. This node itself may be among them.
    pub peers: Vec<PeerAddress>,
    /// The first id that was not assigned yet. A node with a lower id that is not a peer was removed; one with a higher
    /// id is a newcomer.
    pub next_id: NodeId,
    /// Version of the entries that the log may have. A peer that does not understand them is refused.
    pub entry_version: u16,
}

/// Address of a peer, and its registered data directory. The peer must run with that directory, or with a later start
/// of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerAddress {
    pub id: NodeId,
    pub name: String,
    /// `host:port`, looked up again for each attempt to connect.
    pub address: String,
    pub registered: Registration,
}

/// A joiner whose request is open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct JoinerId(pub u64);

/// Events that the transport reports to the node, in order.
#[derive(Clone, Debug, PartialEq)]
pub enum TransportEvent {
    Peer(PeerMessage),
    PeerUp {
        peer: NodeId,
        address: SocketAddr,
        /// The address that the peer advertises; empty when it gives none.
        advertised: String,
        /// Newest version of log entries that the peer understands.
        speaks: u16,
        /// The ids of the peer's starts on its data directory: see `TransportSetup::lineage`.
        lineage: Lineage,
        /// URL of the peer for programs written for etcd; empty when it has none.
        client_url: String,
        /// This node's newest start that the peer knows to be registered for good; zero when it knows none.
        own_start: Registration,
    },
    /// The consensus connection was lost, or the first attempts to make it failed. Once per change of state.
    PeerDown {
        peer: NodeId,
        because: String,
        /// Why this node does not accept the certificate of the peer, if that is the reason.
        distrust: Option<Distrust>,
    },
    /// The peer's process has certainly ended. If the peer has announced that, or its machine answers that nothing
    /// listens any more, this event comes before `PeerDown`. If a new process has taken its place, this event comes
    /// before `PeerUp`.
    PeerGone {
        peer: NodeId,
    },
    /// The peer led, but its heartbeats have stopped, and its machine does not answer either. The connection stays.
    MachineSilent {
        peer: NodeId,
    },
    /// A heartbeat has come after `MachineSilent`.
    MachineAnswers {
        peer: NodeId,
        address: SocketAddr,
    },
    /// This node turned away a copy of the peer's data directory, because the copy is outdated or another one runs.
    CopyRefused {
        peer: NodeId,
        address: SocketAddr,
        is_outdated: bool,
    },
    /// This peer has refused this node, because another copy of this node's data directory runs now or, if
    /// `is_outdated`, has replaced it for good.
    RefusedAsCopy {
        by: NodeId,
        is_outdated: bool,
        because: String,
    },
    /// A node of the cluster `by` has proved that its cluster has replaced this one.
    Superseded {
        by: ClusterId,
        address: SocketAddr,
        replaced: Replaced,
    },
    /// A node of a predecessor has met this one, and has stopped with these last words.
    OldNodeRetired {
        address: SocketAddr,
        reason: String,
    },
    /// This peer says that this node was removed from the cluster. Once for each connection or series of attempts.
    RefusedAsRemoved {
        by: NodeId,
    },
    /// Messages to this peer were dropped because a lane was full: the core should probe it.
    PeerOverflow {
        peer: NodeId,
    },
    /// A connection was refused. Repeats of the same refusal are counted, not reported again.
    PeerRefused {
        peer: Option<NodeId>,
        address: SocketAddr,
        because: String,
    },
    /// A client was refused because of its certificate. The handshake does not know the address.
    ClientRefused {
        /// The holder that the certificate claims.
        client: String,
        address: Option<SocketAddr>,
        because: String,
        /// The certificate, if an expiry is its only fault.
        expired: Option<Box<CertificateFacts>>,
    },
    ClientOpened {
        client: ClientId,
        /// None for a client in the process of the node.
        address: Option<SocketAddr>,
        /// What the certificate says. The event loop decides which rights its holder has.
        subject: Subject,
        /// Newest version of log entries that the client's program understands.
        speaks: u16,
        /// None for a client in the process of the node.
        certificate: Option<Box<identity::CertificateFacts>>,
    },
    /// All requests that one read found, in order.
    ClientRequests {
        client: ClientId,
        requests: Vec<Request>,
    },
    ClientClosed {
        client: ClientId,
    },
    /// The request of a joiner without a certificate, which proves nothing. `answer_joiner` sends the answer.
    JoinRequest {
        joiner: JoinerId,
        address: SocketAddr,
        request: Bytes,
    },
}

/// What is wrong with the certificate of a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Distrust {
    /// It has expired or is not valid yet, according to the clock of this node.
    Time,
    /// No authority that this node trusts has signed it.
    Authority,
}

/// Why a UDP port could not be bound.
#[derive(Debug, thiserror::Error)]
pub enum BindError {
    #[error("{address} is in use by another process")]
    InUse { address: SocketAddr, source: io::Error },
    #[error("cannot bind {address}")]
    Bind { address: SocketAddr, source: io::Error },
    #[error("cannot use the identity for TLS")]
    Tls(#[from] rustls::Error),
}

/// A running transport. Dropping it closes everything at once; `close` first sends what is queued.
pub struct Transport {
    shared: Arc<Shared>,
    local_addr: SocketAddr,
    identity: Identity,
    /// The members that were set last.
    members: Membership,
    /// Clients with answers that the next flush sends.
    dirty: Vec<Arc<ClientSlot>>,
    /// Answers for clients in this process.
    to_local: Vec<(ClientId, Response)>,
    offload: Offload,
    _answer_thread: ConnectionThreads,
    tcp_error: Option<io::Error>,
    /// The listeners; they end when this is dropped.
    tasks: JoinSet<()>,
}

impl Transport {
    // Long because it names each field of `Shared`.
    /// Binds the port and starts the tasks. Must be called inside a tokio runtime. The receiver of the events should be
    /// a spawned task: waking the future that a current-thread runtime blocks on costs a system call each time.
    /// The caller keeps `budget` up to date.
    pub fn start(
        setup: TransportSetup,
        tcp: &TcpPort,
        budget: Arc<budget::Budget>,
        events: mpsc::Sender<TransportEvent>,
    ) -> Result<Transport, BindError> {
        let callers = callers(&events, &OtherCas::default());
        let configs = endpoint::node_configs(&setup.identity, setup.election_timeout, &callers)?;
        let unusable = |source| BindError::Bind { address: setup.listen, source };
        let timers = Arc::new(Timers::start().map_err(unusable)?);
        let endpoint = endpoint::node_endpoint(&setup.identity, setup.listen, configs.of_endpoint(), timers.clone())?;
        let local_addr = endpoint.local_addr().map_err(unusable)?;
        let ((source, port), tcp_error) = match Source::open(tcp, local_addr) {
            Ok(opened) => (opened, None),
            // Peers can still notice the end of this process at any other port.
            Err(error) => (Source::open(&TcpPort::Own, (local_addr.ip(), 0).into()).map_err(unusable)?, Some(error)),
        };
        let threads = ConnectionThreads::start("clients", setup.limits.connection_threads).map_err(unusable)?;
        let answer_thread = ConnectionThreads::start("answers", 1).map_err(unusable)?;
        let shared = Arc::new(Shared {
            answer_thread: answer_thread.runtimes()[0].clone(),
            endpoint,
            timers,
            budget,
            configs: Mutex::new(configs),
            foreign_nodes: Mutex::default(),
            isolation: Arc::default(),
            local: setup.local,
            cluster: setup.cluster,
            storage: setup.storage,
            lineage: Mutex::new(setup.lineage),
            advertised: setup.advertised,
            speaks: setup.speaks,
            exit_port: ExitPort { port, word: rand::random() },
            client_url: setup.client_url,
            dials_immediately: setup.dials_immediately,
            election_timeout: Mutex::new(setup.election_timeout),
            max_value_size: AtomicU64::new(setup.max_value_size),
            client_room: Arc::new(Semaphore::new(setup.limits.client_connections_max)),
            client_added: Notify::new(),
            joiner_room: Semaphore::new(join::JOINERS_MAX),
            silent_joiner_room: Semaphore::new(join::SILENT_JOINERS_MAX),
            trusted: watch::channel(trust::Trust::default().next(&setup.identity, &callers.other_cas)?).0,
            entry_version: watch::channel(setup.members.entry_version).0,
            limits: setup.limits,
            roster: Mutex::default(),
            clients: Mutex::default(),
            local_clients: LocalClients::default(),
            client_rules: Mutex::default(),
            contacts: contacts::Contacts::default(),
            joiners: Mutex::default(),
            events,
            refused: AtomicU64::new(0),
            next_client: AtomicU64::new(1),
            refusals: Mutex::default(),
            unreadable: Mutex::default(),
            client_meter: Meter::default(),
            peer_meter: Meter::default(),
        });
        shared.roster().set_members(&shared, &setup.members);
        Ok(Transport {
            tasks: listener::start_all(&shared, source, threads),
            shared,
            local_addr,
            identity: setup.identity,
            members: setup.members,
            dirty: Vec::new(),
            to_local: Vec::new(),
            offload: Offload::default(),
            _answer_thread: answer_thread,
            tcp_error,
        })
    }

    /// The bound address, with the real port when the setup had port 0.
    pub fn local_addr(&self) -> SocketAddr {
        self.local_addr
    }

    /// Why clients cannot reach this node over TCP; none if they can.
    pub fn tcp_error(&self) -> Option<&io::Error> {
        self.tcp_error.as_ref()
    }

    /// Access to this node for clients in its process.
    pub fn local_node(&self) -> LocalNode {
        LocalNode::new(&self.shared)
    }

    /// Takes over the present members; costs a comparison when nothing has changed. The transport connects with new
    /// peers, and closes the connections of removed ones with that reason. A peer that has moved keeps its connection;
    /// the next attempt goes to its new address.
    pub fn set_members(&mut self, members: Membership) {
        if members != self.members {
            self.shared.roster().set_members(&self.shared, &members);
            self.shared.entry_version.send_replace(members.entry_version);
            self.members = members;
        }
    }

    /// Sends these ids to all peers that connect from now on: see `TransportSetup::lineage`.
    pub fn set_lineage(&mut self, lineage: Lineage) {
        *self.shared.lineage.lock().expect("no holder of this lock panics") = lineage;
    }

    /// Uses another certificate, or another list of trusted authorities, for all connections made from now on. Existing
    /// connections stay, except those whose certificate is from an authority that is not trusted any more.
    ///
    /// # Errors
    /// The identity cannot be used for TLS. Nothing has changed.
    pub fn set_identity(&mut self, identity: &Identity) -> Result<(), BindError> {
        self.trust(identity, &self.shared.client_rules().other_cas())?;
        if self.identity.trusted().iter().any(|authority| !identity.trusted().contains(authority)) {
            let clients = self.shared.clients.lock().expect("no holder of this lock panics");
            clients.values().for_each(|client| client.close_if_external());
        }
        self.identity = identity.clone();
        Ok(())
    }

    fn trust(&self, identity: &Identity, other_cas: &OtherCas) -> Result<(), BindError> {
        let next = self.shared.trusted.borrow().next(identity, other_cas)?;
        self.configure(identity, self.shared.election_timeout(), other_cas)?;
        let former = self.shared.trusted.send_replace(next);
        let trust = self.shared.trusted.borrow();
        if trust.retires_any_of(&former) {
            for client in self.shared.clients.lock().expect("no holder of this lock panics").values() {
                let is_trusted = trust.still_accepts(&client.connection.chain());
                client.close_if_refused(|_| (!is_trusted).then(|| session::DISTRUSTED.to_owned()));
            }
        }
        Ok(())
    }

    /// Adapts the idle time of all connections that are made from now on: a connection that ended before the election
    /// timeout would turn each stall into a reconnect. QUIC fixes the idle time in the handshake, so existing
    /// connections keep theirs. They are not replaced: that would cost a reconnect now to save at most one later.
    pub fn set_election_timeout(&mut self, election_timeout: Duration) {
        if election_timeout != self.shared.election_timeout() {
            let rules = self.shared.client_rules();
            self.configure(&self.identity, election_timeout, &rules.other_cas()).expect("both are in use");
            *self.shared.election_timeout.lock().expect("no holder of this lock panics") = election_timeout;
        }
    }

    fn configure(
        &self,
        identity: &Identity,
        election_timeout: Duration,
        other_cas: &OtherCas,
    ) -> Result<(), BindError> {
        let configs = endpoint::node_configs(identity, election_timeout, &callers(&self.shared.events, other_cas))?;
        self.shared.endpoint.set_server_config(Some(configs.of_endpoint()));
        *self.shared.configs.lock().expect("no holder of this lock panics") = configs;
        Ok(())
    }

    /// Accepts requests with values up to this size from now on.
    pub fn set_max_value_size(&self, bytes: u64) {
        self.shared.max_value_size.store(bytes, Ordering::Relaxed);
    }

    /// Judges clients by these rules from now on, and closes the connections that they refuse.
    ///
    /// # Errors
    /// The company's CA cannot be used for TLS. The rules then apply without it.
    pub fn set_client_rules(&mut self, mut rules: Arc<ClientRules>) -> Result<(), BindError> {
        let mut result = Ok(());
        if rules.other_cas() != self.shared.client_rules().other_cas() {
            result = self.trust(&self.identity, &rules.other_cas());
        }
        if result.is_err() {
            Arc::make_mut(&mut rules).declarations.client_ca = identity::ClientCa::default();
            self.trust(&self.identity, &rules.other_cas())?;
        }
        *self.shared.client_rules.lock().expect("no holder of this lock panics") = Arc::clone(&rules);
        self.close_clients(|facts| match facts.name.subject {
            Subject::Client { .. } => rules.judge(facts).err().map(|refusal| refusal.closing_text()),
            Subject::Node(_) | Subject::Authority => None,
        });
        result
    }

    /// Closes the connections of all clients against whose certificate `refusal` has a reason.
    pub fn close_clients(&mut self, refusal: impl Fn(&CertificateFacts) -> Option<String>) {
        for client in self.shared.clients.lock().expect("no holder of this lock panics").values() {
            client.close_if_refused(&refusal);
        }
    }

    /// Closes the connections of clients with the certificate of a node that `is_removed`, after they got their
    /// answers.
    pub fn disconnect_removed_nodes(&mut self, is_removed: impl Fn(NodeId) -> bool) {
        for client in self.shared.clients.lock().expect("no holder of this lock panics").values() {
            client.close_if_removed(&is_removed);
        }
    }

    /// Queues a message. It leaves at the next `flush`, a heartbeat at once. It is dropped when the peer is down or not
    /// a peer, or its lane is full: Raft recovers by sending again, and `PeerOverflow` makes it do so.
    pub fn send(&mut self, message: PeerMessage) {
        if let Some(slot) = self.shared.roster().get(message.envelope.to) {
            let limits = &self.shared.limits;
            slot.send(message, (limits.lane_messages_max, limits.lane_bytes_max));
        }
    }

    /// Waits until `due`, and at most a millisecond longer. In a mostly idle process this costs less than a tokio
    /// timer.
    pub async fn sleep_until(&self, due: Instant) {
        self.shared.timers.sleep_until(due).await;
    }

    /// Lets the network tasks run until they have read the packets that wait, or for `time_max`. QUIC reads for only
    /// 50 µs each time that its task runs. So a caller that works for milliseconds in between would let the socket fill
    /// up, and the messages of peers would wait there behind the packets of all clients.
    pub async fn read_waiting_packets(&self, time_max: Duration) {
        let end = Instant::now() + time_max;
        tokio::task::yield_now().await;
        while self.shared.timers.socket().is_some_and(|socket| socket.may_have_more()) && Instant::now() < end {
            tokio::task::yield_now().await;
        }
    }

    /// Delays or drops packets between this node and the peers that `faults` names. Replaces all earlier packet faults.
    /// Call it again when one of these peers has connected, because its address may be another one.
    pub fn set_packet_faults(&self, faults: &InjectedFaults) {
        let roster = self.shared.roster();
        let addresses = |peers: &[NodeId]| -> Vec<SocketAddr> {
            peers.iter().filter_map(|peer| roster.get(*peer)?.remote_address()).collect()
        };
        let (from, to) = (addresses(&faults.links.from), addresses(&faults.links.to));
        self.shared.timers.packet_faults().set(faults, &from, &to);
    }

    /// The clients that this node is cut off from, for its other ports.
    pub fn isolation(&self) -> Arc<isolation::Isolation> {
        Arc::clone(&self.shared.isolation)
    }

    /// Cuts off the clients with these names, and heals all others.
    pub fn isolate_clients(&self, names: BTreeSet<String>) {
        self.shared.isolation.set(names);
        let clients = self.shared.clients.lock().expect("no holder of this lock panics");
        clients.values().for_each(|client| client.silence_if_isolated(&self.shared));
    }

    /// Ends the connection of a client instead of answering it. On a reliable stream, a reply is lost in no other way.
    pub fn lose_reply(&self, client: ClientId) {
        if let Some(slot) = self.shared.clients.lock().expect("no holder of this lock panics").get(&client) {
            slot.connection.close(CloseCode::Done, "a reply was lost on purpose");
        }
    }

    /// Peers with a connection to this node.
    pub fn connected_peers(&self) -> Vec<NodeId> {
        self.shared.roster().slots().filter(|slot| slot.is_up()).map(|slot| slot.id).collect()
    }

    /// Counts a message that this node has dropped because its link is cut on purpose.
    pub fn count_unsent(&self, peer: NodeId) {
        if let Some(slot) = self.shared.roster().get(peer) {
            slot.unsent.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Each peer with the number of messages that could not be sent, and the round-trip time if it is connected.
    pub fn peer_links(&self) -> Vec<(NodeId, u64, Option<Duration>)> {
        self.shared
            .roster()
            .slots()
            .map(|slot| (slot.id, slot.unsent.load(Ordering::Relaxed), slot.round_trip()))
            .collect()
    }

    /// Bytes that this node has sent and received at its own port.
    pub fn socket_bytes(&self) -> u64 {
        self.shared.timers.socket().map_or(0, |socket| socket.bytes()) + self.shared.client_meter.tls_bytes()
    }

    pub fn client_count(&self) -> usize {
        self.shared.client_count()
    }

    /// Whether the next client would be refused.
    pub fn has_most_clients(&self) -> bool {
        self.shared.client_room.available_permits() == 0
    }

    /// The connection of a client; none if the client is gone, or in this process.
    pub fn client_flow(&self, client: ClientId) -> Option<ClientFlow> {
        let slot = self.shared.clients.lock().expect("no holder of this lock panics").get(&client)?.clone();
        Some(ClientFlow { slot, shared: self.shared.clone() })
    }

    /// Queues an answer; it leaves at the next `flush`. Dropped when the client is gone.
    pub fn answer(&mut self, client: ClientId, response: Response) {
        let clients = self.shared.clients.lock().expect("no holder of this lock panics");
        if let Some(slot) = clients.get(&client) {
            let small = self.offload.offer(&self.shared, slot, response);
            if small.is_some_and(|(response, grant)| slot.answer(&self.shared, response, grant)) {
                self.dirty.push(slot.clone());
            }
        } else if self.shared.local_clients.has(client) {
            self.to_local.push((client, response));
        }
    }

    /// Queues a response without a request. Only `close` may follow: a client counts the responses to learn which
    /// requests an unused connection has delivered.
    pub fn announce(&mut self, client: ClientId, response: Response) {
        if let Some(slot) = self.shared.clients.lock().expect("no holder of this lock panics").get(&client) {
            slot.expect_announcement();
        }
        self.answer(client, response);
    }

    /// Answers a `JoinRequest`. Dropped when the joiner is gone.
    pub fn answer_joiner(&mut self, joiner: JoinerId, answer: Bytes) {
        let waiting = self.shared.joiners.lock().expect("no holder of this lock panics").remove(&joiner);
        // The joiner may have given up just now.
        let _ = waiting.map(|waiting| waiting.send(answer));
    }

    /// Sends everything that was queued since the last call. Call it once per turn.
    pub fn flush(&mut self) {
        courier::flush(&mut self.dirty);
        if !self.to_local.is_empty() {
            self.shared.local_clients.deliver(core::mem::take(&mut self.to_local));
        }
        for slot in self.shared.roster().slots() {
            slot.flush();
        }
        self.offload.flush(&self.shared);
    }

    /// Number of messages and hellos that were refused because their certificate does not allow them.
    pub fn refused_messages(&self) -> u64 {
        self.shared.refused.load(Ordering::Relaxed)
    }

    /// Traffic with clients, and with other nodes.
    pub fn traffic(&self) -> (Traffic, Traffic) {
        (self.shared.client_meter.read(), self.shared.peer_meter.read())
    }

    /// Requests that are delivered and not yet answered, watches included.
    pub fn open_requests(&self) -> usize {
        let clients = self.shared.clients.lock().expect("no holder of this lock panics");
        clients.values().map(|client| client.open_requests()).sum()
    }

    /// Numbers of requests that were refused before the node saw them, by the code that the clients got: too large, or
    /// unreadable.
    pub fn refused_requests(&self) -> Vec<(&'static str, u64)> {
        let unreadable = self.shared.unreadable.lock().expect("no holder of this lock panics");
        unreadable.iter().map(|(code, count)| (*code, *count)).collect()
    }

    /// Sends what is queued, then closes every connection with the reason `because`.
    pub async fn close(mut self, because: &str) {
        self.flush();
        // The answer thread runs its tasks in order, so all answers are encoded after this one.
        let _ = timeout(CLOSE_TIME_MAX, self.shared.answer_thread.spawn(async {})).await;
        let clients: Vec<Arc<ClientSlot>> =
            self.shared.clients.lock().expect("no holder of this lock panics").values().cloned().collect();
        let lanes: Vec<_> = self.shared.roster().slots().flat_map(|slot| slot.consensus_outboxes()).collect();
        let of_clients = clients.iter().map(|client| (client.connection.clone(), &client.outbox));
        let outboxes: Vec<_> = of_clients
            .chain(lanes.iter().map(|(connection, lane)| (Carrier::Quic(connection.clone()), &**lane)))
            .collect();
        outboxes.iter().for_each(|(_, outbox)| outbox.finish());
        let late = Instant::now() + ACKNOWLEDGED_WITHIN;
        let delivered = async {
            for (connection, outbox) in outboxes {
                let is_gone = async {
                    let Carrier::Quic(connection) = &connection else { return core::future::pending().await };
                    self.sleep_until(late).await;
                    probe::until_gone_soon(connection).await;
                };
                tokio::select! {
                    biased;
                    () = outbox.until_ended() => {}
                    () = is_gone => {}
                }
            }
        };
        // Clients and peers that do not read the last messages in time miss them.
        let _ = timeout(CLOSE_TIME_MAX, delivered).await;
        let over_tls: Vec<_> = clients.iter().filter_map(|client| client.connection.as_tls()).collect();
        over_tls.iter().for_each(|tls| tls.close(CloseCode::Stopping, because));
        let released = async {
            for tls in over_tls {
                tls.until_released().await;
            }
        };
        let _ = timeout(ACKNOWLEDGED_WITHIN, released).await;
        self.shared.endpoint.close(VarInt::from_u32(CloseCode::Stopping.number()), because.as_bytes());
        self.tasks.shutdown().await;
        let mut peers = self.shared.roster().take_tasks();
        peers.shutdown().await;
        let _ = timeout(CLOSING_TIME, self.shared.endpoint.wait_idle()).await;
    }
}

/// The clients of the native protocol. A refusal is not reported while the node is behind.
fn callers(events: &mpsc::Sender<TransportEvent>, other_cas: &OtherCas) -> Callers {
    let events = events.downgrade();
    let report = move |client, because, expired| {
        let refused = TransportEvent::ClientRefused { client, address: None, because, expired };
        if let Some(events) = events.upgrade() {
            let _ = events.try_send(refused);
        }
    };
    Callers { other_cas: other_cas.clone(), may_be_anonymous: false, report: Some(Arc::new(report)) }
}

impl Drop for Transport {
    fn drop(&mut self) {
        self.shared.local_clients.end();
        self.shared.endpoint.close(VarInt::from_u32(CloseCode::Stopping.number()), b"the process is ending");
        // These tasks hold the `Shared` that owns them.
        drop(self.shared.roster().take_tasks());
    }
}

#[cfg(test)]
pub mod tests;
