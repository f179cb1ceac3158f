//! Connects with one peer: accepts the connections that the peer makes, and dials it, with back-off and jitter.
//!
//! Either side may dial, because either may have moved to an address that the other does not know. The node with the
//! lower id dials at once and again after every loss. The node with the higher id waits first, and dials when there has
//! been no connection for `DIAL_AFTER`. Each tries in turn the configured address and those that other nodes have
//! reported (`contacts`).
//!
//! **If both dial at the same time,** both keep the connection that the higher id has dialled. The lower id gives up
//! its own attempt when that attempt ends while a connection is up. The higher id closes connections from the lower one
//! for `DIAL_AFTER` after its own was accepted; later the lower id dials only if it has lost the connection.

use core::future::{Future, pending};
use core::pin::Pin;
use core::time::Duration;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::BytesMut;
use quinn::{Connection, ConnectionError};
use raftctl_kv::api::Explanation;
use raftctl_kv::codec::contacts::Contact;
use raftctl_kv::codec::frame::{ConnectionKind, append_frame};
use raftctl_net::host_names::addresses_of;
use raftctl_raft::{NodeId, StorageId};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep_until, timeout};

use crate::close::{
    CLOSE_REASON_WAIT, CloseCode, EndReason, REPLACED, alert, close, distrust, is_code, names_another, says_removed,
};
use crate::contacts::{Known, exchange};
use crate::endpoint::node_of;
use crate::greeting::{hello_to, judge_hello};
use crate::identity::{Subject, node_server_name};
use crate::peer::{Link, PeerSlot};
use crate::probe;
use crate::shared::Shared;
use crate::stream::{StreamReader, send_hello};
use crate::succession::meet_successor;
use crate::{Distrust, PeerAddress, Transport, TransportEvent};

/// Time for which the higher id waits for the lower one to dial.
pub(crate) const DIAL_AFTER: Duration = Duration::from_secs(1);

/// Shortest and longest pause between attempts to connect; each is shortened by up to half, at random.
const RECONNECT_MIN: Duration = Duration::from_millis(50);
const RECONNECT_MAX: Duration = Duration::from_secs(1);

/// Longest such pause while the peer's machine answers that nothing listens there: such an attempt is cheap,
/// and a peer that starts should be found soon.
const REFUSED_PAUSE_MAX: Duration = Duration::from_millis(200);

/// Time limit of one attempt to connect. QUIC repeats its first packet after 60, 180, 420 and 900 ms, so an attempt
/// also finds a peer that starts meanwhile.
const DIAL_TIME_MAX: Duration = Duration::from_secs(2);

/// Maximum number of addresses whose refusal is reported while there is no connection.
const REFUSALS_REPORTED_MAX: usize = 8;

type Attempt = Pin<Box<dyn Future<Output = Result<Link, DialFailure>> + Send>>;
type Exchange = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Makes the connections of one kind, consensus or bulk, with one peer.
pub(crate) struct PeerConnector {
    shared: Arc<Shared>,
    slot: Arc<PeerSlot>,
    kind: ConnectionKind,
    accepted: mpsc::Receiver<Link>,
    address_changes: watch::Receiver<Option<PeerAddress>>,
    known: watch::Receiver<Known>,
    /// Addresses of the peer in addition to its configured one, the likeliest first.
    hints: Vec<String>,
    attempt: Option<Attempt>,
    /// Address of that attempt.
    dialling: String,
    attempts: usize,
    /// Index of the next address to try; zero is the configured one.
    next_address: usize,
    created: Instant,
    next_attempt: Instant,
    pause: Duration,
    /// When an attempt of this node last made a connection.
    dialled: Option<Instant>,
    /// The exchange of contacts over the current consensus connection.
    exchange: Option<Exchange>,
    /// Addresses whose refusals were reported since the last connection.
    refused_at: BTreeSet<SocketAddr>,
    /// Whether the event loop knows that this peer is down.
    is_down_reported: bool,
    /// Whether the event loop knows, since the last connection, that this peer considers this node removed.
    is_removal_reported: bool,
    /// Storage id that the peer had in the last connection. The peer chooses a new one at each start.
    start: Option<StorageId>,
}

impl PeerConnector {
    pub(crate) fn new(
        shared: Arc<Shared>,
        slot: Arc<PeerSlot>,
        kind: ConnectionKind,
        accepted: mpsc::Receiver<Link>,
    ) -> PeerConnector {
        let lets_peer_dial = shared.local > slot.id && !shared.dials_immediately;
        let created = Instant::now();
        let next_attempt = created + if lets_peer_dial { DIAL_AFTER } else { Duration::ZERO };
        let mut connector = PeerConnector {
            address_changes: slot.address_changes(),
            known: shared.contacts.subscribe(),
            hints: Vec::new(),
            shared,
            slot,
            kind,
            accepted,
            attempt: None,
            dialling: String::new(),
            attempts: 0,
            next_address: 0,
            created,
            next_attempt,
            pause: RECONNECT_MIN,
            dialled: None,
            exchange: None,
            refused_at: BTreeSet::new(),
            is_down_reported: false,
            is_removal_reported: false,
            start: None,
        };
        connector.take_hints();
        connector
    }

    /// The next connection to use; none when the peer was removed. Begins no attempt while a connection `is_up`. Cancel
    /// safe.
    pub(crate) async fn next(&mut self, is_up: bool) -> Option<Link> {
        loop {
            let may_dial = !is_up && self.attempt.is_none() && self.address_changes.borrow().is_some();
            tokio::select! {
                accepted = self.accepted.recv() => match accepted {
                    Some(link) if is_up && self.has_just_dialled() => {
                        close(&link.connection, CloseCode::Replaced, REPLACED);
                    }
                    accepted => return accepted.map(|link| self.begin_connection(link, None)),
                },
                result = end_of_attempt(&mut self.attempt) => {
                    self.attempt = None;
                    match result {
                        Ok(link) if is_up && self.shared.local < self.slot.id => {
                            close(&link.connection, CloseCode::Replaced, REPLACED);
                        }
                        Ok(link) => {
                            self.dialled = Some(Instant::now());
                            let address = core::mem::take(&mut self.dialling);
                            return Some(self.begin_connection(link, Some(&address)));
                        }
                        Err(_) if is_up => {}
                        Err(failure) => self.on_failure(failure).await,
                    }
                }
                () = sleep_until(self.next_attempt), if may_dial => self.begin_attempt(),
                // The peer has moved, so an attempt at the old address is useless.
                Ok(()) = self.address_changes.changed(), if !is_up => {
                    self.attempt = None;
                    self.next_address = 0;
                    self.dial_soon();
                }
                // An attempt that is under way may yet succeed, and the other side may have accepted it.
                Ok(()) = self.known.changed(), if !is_up => if self.take_hints() && self.attempt.is_none() {
                    self.dial_soon();
                },
                () = end_of_exchange(&mut self.exchange), if is_up => self.exchange = None,
            }
        }
    }

    /// Plans the next attempt after the connection that `next` returned has ended.
    pub(crate) fn on_lost(&mut self, lasted: Duration) {
        self.is_down_reported = true;
        self.exchange = None;
        self.next_address = 0;
        // A connection that is lost at once does not reset the back-off.
        if lasted > RECONNECT_MAX {
            self.pause = RECONNECT_MIN;
        }
        self.plan_attempt(RECONNECT_MAX);
    }

    /// Whether the peer that is connected now is another process than the previous one. Then the previous one has
    /// ended.
    pub(crate) fn is_other_start(&mut self, start: StorageId) -> bool {
        self.start.replace(start).is_some_and(|before| before != start)
    }

    /// Reports once per connection, or series of attempts, that the peer considers this node removed.
    pub(crate) async fn report_removal(&mut self) {
        if self.kind == ConnectionKind::Consensus && !core::mem::replace(&mut self.is_removal_reported, true) {
            self.shared.report(TransportEvent::RefusedAsRemoved { by: self.slot.id }).await;
        }
    }

    /// `dialled`: the address that this node has dialled; none when the peer dialled.
    fn begin_connection(&mut self, link: Link, dialled: Option<&str>) -> Link {
        self.is_removal_reported = false;
        self.refused_at.clear();
        self.exchange = None;
        if self.kind == ConnectionKind::Consensus {
            let address = link.hello.advertised.clone();
            // Nodes dial from the port that they listen on.
            let is_source = address.parse::<SocketAddr>() == Ok(link.connection.remote_address());
            let answers = (dialled == Some(&address) || is_source).then_some(true);
            let contact = Contact { id: self.slot.id, address, answers, ..Contact::default() };
            self.exchange = Some(Box::pin(exchange(self.shared.clone(), link.connection.clone(), contact)));
        }
        link
    }

    /// Takes over the known addresses of the peer. Returns whether there is a new one; the next attempt then goes
    /// there.
    fn take_hints(&mut self) -> bool {
        let Some(configured) = self.slot.peer_address().map(|peer| peer.address) else { return false };
        let mut hints = self.known.borrow_and_update().hints(self.slot.id);
        hints.retain(|hint| *hint != configured);
        let has_new = hints.iter().any(|hint| !self.hints.contains(hint));
        self.hints = hints;
        self.next_address = if has_new { 1 } else { self.next_address };
        has_new
    }

    /// Dials soon, because there is a new address to try.
    fn dial_soon(&mut self) {
        self.pause = RECONNECT_MIN;
        self.plan_attempt(RECONNECT_MIN);
    }

    fn has_just_dialled(&self) -> bool {
        self.shared.local > self.slot.id && self.dialled.is_some_and(|at| at.elapsed() < DIAL_AFTER)
    }

    fn begin_attempt(&mut self) {
        let Some(mut peer) = self.slot.peer_address() else {
            return;
        };
        let addresses = self.hints.len() + 1;
        // A host name may have several IP addresses: each round through the configured address and the hints uses the
        // next one.
        let (shared, kind, number) = (self.shared.clone(), self.kind, self.attempts / addresses);
        self.attempts += 1;
        if let Some(hint) = self.next_address.checked_sub(1).and_then(|at| self.hints.get(at)) {
            peer.address.clone_from(hint);
        }
        self.next_address = (self.next_address + 1) % addresses;
        self.dialling.clone_from(&peer.address);
        self.attempt = Some(Box::pin(async move { dial(&shared, &peer, kind, number).await }));
    }

    fn plan_attempt(&mut self, pause_max: Duration) {
        self.pause = self.pause.min(pause_max);
        let pause = match self.shared.local < self.slot.id {
            true => self.pause.mul_f64(rand::random_range(0.5..=1.0)),
            false => DIAL_AFTER,
        };
        self.next_attempt = Instant::now() + pause;
        self.pause = (self.pause * 2).min(pause_max);
    }

    async fn on_failure(&mut self, failure: DialFailure) {
        self.plan_attempt(if matches!(failure, DialFailure::Nobody { .. }) {
            REFUSED_PAUSE_MAX
        } else {
            RECONNECT_MAX
        });
        if self.next_address > 0 {
            // Try the other addresses without the long pause.
            self.next_attempt = Instant::now() + RECONNECT_MIN;
        }
        if matches!(failure, DialFailure::Removed { .. }) {
            self.report_removal().await;
        }
        if self.kind == ConnectionKind::Consensus {
            self.report_failure(failure).await;
        }
    }

    /// Reports once that a peer is down. After that it reports only refusals, once per address.
    async fn report_failure(&mut self, failure: DialFailure) {
        // The nodes of a cluster are often started together, and then some listen a moment later than others.
        if matches!(failure, DialFailure::Nobody { .. }) && self.created.elapsed() < DIAL_AFTER {
            return;
        }
        let (because, distrust) = (failure.to_string(), failure.distrust());
        let is_first = !core::mem::replace(&mut self.is_down_reported, true);
        let is_refusal = match failure {
            DialFailure::Refused { address, .. } | DialFailure::Untrusted { address, .. } => {
                self.refused_at.len() < REFUSALS_REPORTED_MAX && self.refused_at.insert(address)
            }
            _ => false,
        };
        if is_first || is_refusal {
            self.shared.report(TransportEvent::PeerDown { peer: self.slot.id, because, distrust }).await;
        }
    }
}

/// Waits for the end of an attempt that is under way.
async fn end_of_attempt(attempt: &mut Option<Attempt>) -> Result<Link, DialFailure> {
    match attempt {
        Some(attempt) => attempt.await,
        None => pending().await,
    }
}

/// Waits for the end of the exchange of contacts.
async fn end_of_exchange(exchange: &mut Option<Exchange>) {
    match exchange {
        Some(exchange) => exchange.await,
        None => pending().await,
    }
}

/// Why there is no connection to a peer.
#[derive(Debug, thiserror::Error)]
enum DialFailure {
    #[error("cannot resolve {address}: {source}")]
    Resolve { address: String, source: std::io::Error },
    /// The machine answers that nothing listens on the port.
    #[error("nothing listens at {address}")]
    Nobody { address: SocketAddr },
    #[error("no answer from {address}")]
    Silent { address: SocketAddr },
    /// Another node or another cluster answers: the peer has moved, or two nodes have exchanged addresses.
    #[error("another node answers at {address}")]
    Another { address: SocketAddr },
    /// The peer is there, but is overloaded or about to stop.
    #[error("at {address}: {because}")]
    Busy { address: SocketAddr, because: String },
    #[error("at {address}: {because}")]
    Refused { address: SocketAddr, because: String },
    /// This node does not accept the certificate of the node there.
    #[error("at {address}: invalid certificate: {because}")]
    Untrusted { address: SocketAddr, because: Explanation },
    #[error("at {address}: this node was removed from the cluster")]
    Removed { address: SocketAddr },
}

impl DialFailure {
    fn distrust(&self) -> Option<Distrust> {
        let DialFailure::Untrusted { because, .. } = self else { return None };
        Some(if because.is_about_time() { Distrust::Time } else { Distrust::Authority })
    }
}

async fn dial(shared: &Shared, peer: &PeerAddress, kind: ConnectionKind, attempt: usize) -> Result<Link, DialFailure> {
    let connection = connect(shared, peer.id, &peer.address, kind, attempt).await?;
    let address = connection.remote_address();
    let refused = |because: String| DialFailure::Refused { address, because };
    match timeout(shared.limits.hello_time_max, greet(shared, peer, kind, &connection)).await {
        Err(_) => Err(refused("it did not answer the hello".to_owned())),
        Ok(Ok(link)) => Ok(link),
        // The reason that the other side gives counts more than the local error that followed from it.
        Ok(Err(because)) => match connection.close_reason() {
            Some(error) => Err(failure_of(address, &error)),
            None => {
                close(&connection, CloseCode::Refused, &because);
                Err(refused(because))
            }
        },
    }
}

impl Transport {
    /// Calls at once the peers for whose call this node would first wait. If a successor has their addresses, this node
    /// stops before it can help to elect a leader.
    pub fn look_for_successor(&mut self) {
        for peer in self.members.peers.iter().filter(|peer| peer.id < self.shared.local).cloned() {
            let shared = Arc::clone(&self.shared);
            self.tasks.spawn(async move { _ = answers_at(&shared, peer.id, &peer.address, 0).await });
        }
    }
}

/// Whether `peer` answers at an address and proves its identity.
pub(crate) async fn answers_at(shared: &Shared, peer: NodeId, address: &str, attempt: usize) -> bool {
    match connect(shared, peer, address, ConnectionKind::Consensus, attempt).await {
        Ok(connection) => {
            close(&connection, CloseCode::Done, "");
            true
        }
        Err(
            DialFailure::Busy { .. }
            | DialFailure::Refused { .. }
            | DialFailure::Untrusted { .. }
            | DialFailure::Removed { .. },
        ) => true,
        Err(_) => false,
    }
}

/// A connection with `peer`, which has proved its identity.
async fn connect(
    shared: &Shared,
    peer: NodeId,
    address: &str,
    kind: ConnectionKind,
    attempt: usize,
) -> Result<Connection, DialFailure> {
    let address = resolve(address, attempt)
        .await
        .map_err(|source| DialFailure::Resolve { address: address.to_owned(), source })?;
    let refused = |because: String| DialFailure::Refused { address, because };
    let name = node_server_name(shared.cluster, peer);
    let config = shared.peer_config(kind, address);
    let connecting =
        shared.endpoint.connect_with(config, address, &name).map_err(|error| refused(error.to_string()))?;
    let connection = tokio::select! {
        result = timeout(DIAL_TIME_MAX, connecting) => match result {
            Err(_) => Err(DialFailure::Silent { address }),
            // This reason counts as removal only after the handshake: before it, any machine could have sent it.
            Ok(Err(error)) if says_removed(&error) => Err(refused(EndReason(&error).to_string())),
            Ok(Err(error)) => Err(failure_of(address, &error)),
            Ok(Ok(connection)) => Ok(connection),
        },
        () = probe::until_refused_by_node(address) => Err(DialFailure::Nobody { address }),
    }?;
    if meet_successor(shared, &connection).await {
        return Err(DialFailure::Another { address });
    }
    Ok(connection)
}

/// Why a connection that this node dialled ended before it could be used.
fn failure_of(address: SocketAddr, error: &ConnectionError) -> DialFailure {
    let because = || EndReason(error).to_string();
    let has_code = |code| matches!(error, ConnectionError::ApplicationClosed(close) if is_code(close, code));
    match error {
        ConnectionError::TimedOut => DialFailure::Silent { address },
        error if says_removed(error) => DialFailure::Removed { address },
        error if names_another(error) => DialFailure::Another { address },
        error => match distrust(error) {
            Some(because) => DialFailure::Untrusted { address, because },
            None if [CloseCode::Refused, CloseCode::WrongSender, CloseCode::Protocol].into_iter().any(has_code)
                || alert(error).is_some() =>
            {
                DialFailure::Refused { address, because: because() }
            }
            None => DialFailure::Busy { address, because: because() },
        },
    }
}

/// Says hello as the dialling side. On a consensus connection, also opens the second stream, which carries appends.
async fn greet(
    shared: &Shared,
    peer: &PeerAddress,
    kind: ConnectionKind,
    connection: &Connection,
) -> Result<Link, String> {
    let lost = |_| "the connection was lost".to_owned();
    let (mut send, receive) = connection.open_bi().await.map_err(lost)?;
    let start = shared.roster().get(peer.id).map(|slot| slot.committed_start()).unwrap_or_default();
    send_hello(&mut send, &hello_to(shared, start, kind)).await;
    let second = match kind {
        ConnectionKind::Consensus => {
            let (mut send, receive) = connection.open_bi().await.map_err(lost)?;
            // The other side sees a stream only once something was written to it, so an empty frame is sent.
            let mut out = BytesMut::new();
            append_frame(&mut out, |_| {});
            send.write_all(&out).await.map_err(|_| "the connection was lost".to_owned())?;
            Some((send, StreamReader::new(receive)))
        }
        ConnectionKind::Bulk | ConnectionKind::Client => None,
    };
    let mut reader = StreamReader::new(receive);
    let hello = match reader.hello().await {
        Ok(hello) => hello,
        Err(error) => {
            // The reason is in the close that follows.
            let _ = timeout(CLOSE_REASON_WAIT, connection.closed()).await;
            return Err(error.to_string());
        }
    };
    let name = node_of(connection)?;
    if name.cluster != shared.cluster || name.subject != Subject::Node(peer.id) {
        return Err(format!("{} of cluster {} answers", name.subject, name.cluster));
    }
    judge_hello(shared, peer.id, &hello)?;
    Ok(Link { connection: connection.clone(), hello, first: (send, reader), second })
}

/// A name may have several addresses: each attempt takes the next one.
async fn resolve(address: &str, attempt: usize) -> std::io::Result<SocketAddr> {
    let found = addresses_of(address).await?;
    Ok(found[attempt % found.len()])
}
