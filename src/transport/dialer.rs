//! Connects clients to nodes: over TCP where that works, otherwise over QUIC, and through a relay on request.
//!
//! A connection is returned only after the node's hello, so a refused certificate is an error of `dial`, not of the
//! first request. Finding the leader and retrying are the job of `client`, which uses this file.

use core::pin::pin;
use core::time::Duration;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use futures_util::FutureExt as _;
use quinn::ConnectionError;
use raftctl_kv::api::previous_release::explanation_of_close;
use raftctl_kv::api::{DialError, Reason};
use raftctl_net::host_names::addresses_of;
use raftctl_raft::{ClusterId, NodeId};
use tokio::net::TcpStream;
use tokio::sync::SetOnce;
use tokio::time::{Instant, sleep, timeout_at};

use crate::carrier::Secured;
use crate::client_connection::{self, ClientConnection, lost};
use crate::close::{CloseCode, EndReason, alert, distrust, is_code, names_another, says_busy, says_removed};
use crate::endpoint::{CLIENT_ALPN, IDLE_MIN, RELAY_OFFER, dialling, dialling_endpoint, native_client_tls, offering};
use crate::identity::{CertificateFacts, Identity, NODE_ADMIN, PeerName, SUCCESSOR_FILE, Subject, any_server_name};
use crate::tls::{self, Pipe};
use crate::{BindError, probe, relay, tunnel};

/// Time for which a closing client lets the packets leave that close its QUIC connections. A node that is not informed
/// drops the connection when it has been idle long enough.
const CLOSE_WAIT: Duration = Duration::from_millis(3);

/// Time for a machine to accept a TCP connection before QUIC is tried, too. A firewall may drop TCP.
const CONNECT_HEAD_START: Duration = Duration::from_millis(25);

/// The same for the TLS handshake. A program that never answers may have the TCP port.
const HANDSHAKE_HEAD_START: Duration = Duration::from_millis(300);

/// Pauses before further attempts over TCP while QUIC is silent. A load balancer may drop UDP, and close the connections
/// for which it has chosen a dead node.
const TCP_RETRY_PAUSES: [Duration; 2] = [Duration::from_millis(100), Duration::from_millis(300)];

/// Time for a nearby machine to refuse UDP. That saves the buffers of a QUIC endpoint for each attempt at a dead node.
const REFUSAL_WAIT: Duration = Duration::from_micros(500);

/// The reason if the other side answers the first message of TLS with an alert.
const HELLO_REFUSED: &str = "the TLS handshake failed; either a load balancer adds a PROXY header, which nodes do not \
    accept, or another program has this port";

/// Makes connections to nodes. Cheap to clone. Each connection has a port of its own, so a load balancer may choose
/// another node for each.
#[derive(Clone)]
pub struct Dialer {
    /// The identity that the caller knows.
    first: Arc<Identity>,
    /// Each renewal follows the one before it, because only that one may have met the newest successor.
    own: Arc<Mutex<Credentials>>,
    /// The cluster to which the ids of the wanted nodes belong.
    expected: Arc<Mutex<ClusterId>>,
    is_quic_only: bool,
    has_used_quic: Arc<AtomicBool>,
}

#[derive(Clone)]
struct Credentials {
    tls: Arc<rustls::ClientConfig>,
    identity: Arc<Identity>,
}

impl Credentials {
    fn new(identity: Identity) -> Result<Credentials, rustls::Error> {
        // A node must not send its requests to another cluster.
        let follows = matches!(identity.subject(), Subject::Client { name, .. } if name != NODE_ADMIN);
        Ok(Credentials { tls: Arc::new(native_client_tls(&identity, follows)?), identity: Arc::new(identity) })
    }
}

/// What all ways of one attempt to connect have in common.
#[derive(Clone, Copy)]
struct Attempt<'a> {
    own: &'a Credentials,
    alpn: &'a [&'a [u8]],
    /// The cluster as the caller names it.
    cluster: ClusterId,
    /// The cluster in the server name. It differs once a successor has renewed the certificate.
    named: ClusterId,
    expected: ClusterId,
    address: SocketAddr,
    deadline: Instant,
    /// The time limit, for errors.
    timeout: Duration,
}

impl Dialer {
    pub fn new(identity: Identity) -> Result<Dialer, BindError> {
        let expected = Arc::new(Mutex::new(identity.serving_cluster()));
        let first = Arc::new(identity.clone());
        let own = Arc::new(Mutex::new(Credentials::new(identity)?));
        Ok(Dialer { first, own, expected, is_quic_only: false, has_used_quic: Arc::default() })
    }

    /// The cluster whose node ids `dial` takes. At a node of any other successor, it returns that node's connection.
    pub fn expected(&self) -> ClusterId {
        *self.expected.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn expect(&self, cluster: ClusterId) {
        *self.expected.lock().unwrap_or_else(PoisonError::into_inner) = cluster;
    }

    /// A dialer for the requests of a node, which take the same way as its other messages.
    #[must_use]
    pub fn quic_only(self) -> Dialer {
        Dialer { is_quic_only: true, ..self }
    }

    /// Whether neither TCP nor relays are used for this cluster.
    pub fn is_quic_only(&self, cluster: ClusterId) -> bool {
        self.is_quic_only || tunnel::is_set(cluster)
    }

    /// Connects to `node` at `address` (`host:port`). With `None`, any node of the cluster may answer there.
    pub async fn dial(
        &self,
        address: &str,
        node: impl Into<Option<NodeId>>,
        cluster: ClusterId,
        timeout: Duration,
    ) -> Result<ClientConnection, DialError> {
        let deadline = Instant::now() + timeout;
        if let Some(entrance) = tunnel::entrance(cluster, address) {
            let dialled = self.dial_any(&[entrance], node.into(), cluster, (deadline, timeout)).boxed().await;
            return dialled.map_err(|error| match (error, address.parse()) {
                (DialError::Timeout { after, .. }, Ok(address)) => DialError::Timeout { address, after },
                (error, _) => error,
            });
        }
        let found = resolve(address, deadline).await?;
        self.dial_any(&found, node.into(), cluster, (deadline, timeout)).boxed().await
    }

    /// Connects to `node` through whichever node answers at `address`. None if that one has no way to it.
    pub async fn dial_through(
        &self,
        address: &str,
        node: NodeId,
        cluster: ClusterId,
        timeout: Duration,
    ) -> Result<Option<ClientConnection>, DialError> {
        let (deadline, own) = (Instant::now() + timeout, self.current());
        let found = resolve(address, deadline).await?;
        let first = Attempt { alpn: RELAY_OFFER, ..self.attempt(&own, cluster, found[0], (deadline, timeout)) };
        let (outer, attempt) = self.secure_any(&found, first).boxed().await?;
        let facts = outer.certificate().ok().flatten();
        self.first.note_node(|| facts.clone());
        let node = match facts.map(|facts| facts.name) {
            // A successor has other ids, so the relay ends at its own node.
            Some(PeerName { cluster, subject: Subject::Node(own) }) if cluster != attempt.expected => own,
            _ => node,
        };
        // The rest takes more round trips than a whole direct connection, so it gets its own time.
        let attempt = Attempt { deadline: Instant::now() + 2 * timeout, ..attempt };
        let inner = async {
            let Some(pipe) = relay::request(outer, node).await else { return Ok(None) };
            let inner = Attempt { alpn: &[CLIENT_ALPN], ..attempt }.secure_pipe(pipe).await?;
            self.first.note_node(|| inner.certificate().ok().flatten());
            attempt.greet(inner, Some(node)).await.map(Some)
        };
        attempt.in_time(inner.boxed()).await
    }

    /// Connects to the first of the addresses of a name at which the node answers.
    pub(crate) async fn dial_any(
        &self,
        mut found: &[SocketAddr],
        node: Option<NodeId>,
        cluster: ClusterId,
        (deadline, timeout): (Instant, Duration),
    ) -> Result<ClientConnection, DialError> {
        let own = self.current();
        let first = self.attempt(&own, cluster, found[0], (deadline, timeout));
        let mut failure = None;
        while !found.is_empty() {
            let (secured, attempt) =
                self.secure_any(found, first).await.map_err(|error| failure.take().unwrap_or(error))?;
            self.first.note_node(|| secured.certificate().ok().flatten());
            match attempt.in_time(attempt.greet(secured, node)).await {
                Ok(connection) => return Ok(connection),
                Err(error) => failure = failure.filter(DialError::is_denied).or(Some(error)),
            }
            found = found.rsplit(|address| *address == attempt.address).next().unwrap_or_default();
        }
        Err(failure.expect("a name has at least one address"))
    }

    /// Lets the nodes hear of the connections that were dropped.
    pub async fn close(self) {
        match self.has_used_quic.load(Ordering::Relaxed) {
            true => sleep(CLOSE_WAIT).await,
            false => tokio::task::yield_now().await,
        }
    }

    fn current(&self) -> Credentials {
        let mut own = self.own.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(Ok(renewed)) = own.identity.successor(jiff::Timestamp::now()).map(Credentials::new) {
            *own = renewed;
        }
        own.clone()
    }

    fn attempt<'a>(
        &self,
        own: &'a Credentials,
        cluster: ClusterId,
        address: SocketAddr,
        (deadline, timeout): (Instant, Duration),
    ) -> Attempt<'a> {
        let named = if cluster == self.first.cluster() { own.identity.cluster() } else { cluster };
        Attempt { own, alpn: &[CLIENT_ALPN], cluster, named, expected: self.expected(), address, deadline, timeout }
    }

    /// Tries the addresses of a name in turn: a node may listen on only one of them.
    async fn secure_any<'a>(
        &self,
        found: &[SocketAddr],
        whole: Attempt<'a>,
    ) -> Result<(Secured, Attempt<'a>), DialError> {
        let mut failure = None;
        for (tried, &address) in found.iter().enumerate() {
            let now = Instant::now();
            let share = whole.deadline.saturating_duration_since(now) / (found.len() - tried) as u32;
            match self.secure(Attempt { address, deadline: now + share, ..whole }).await {
                Ok(secured) => return Ok((secured, Attempt { address, ..whole })),
                // A node that rejects this client tells its user more than an address without a node.
                Err(error) => failure = failure.filter(DialError::is_denied).or(Some(error)),
            }
        }
        Err(failure.expect("a name has at least one address"))
    }

    /// Does the handshake over TCP, and over QUIC if TCP fails or is slow.
    async fn secure(&self, attempt: Attempt<'_>) -> Result<Secured, DialError> {
        let quic_after = |pause: Duration| async move {
            if !pause.is_zero() {
                sleep(pause).await;
            }
            self.has_used_quic.store(true, Ordering::Relaxed);
            attempt.secure_quic().await
        };
        let quic_now = || attempt.in_time(quic_after(Duration::ZERO));
        if self.is_quic_only(attempt.cluster) {
            return quic_now().await;
        }
        let accepted = SetOnce::new();
        let more_telling = |of_tcp, of_quic| more_telling(of_tcp, of_quic, accepted.initialized());
        let mut tcp = pin!(attempt.in_time(attempt.secure_tcp(&accepted).boxed()));
        let quic = attempt.in_time(async {
            // On a distant link, QUIC has begun when TCP is accepted. It starts again, so that TCP wins there, too.
            tokio::select! {
                biased;
                () = accepted.wait() => quic_after(HANDSHAKE_HEAD_START).await,
                secured = quic_after(CONNECT_HEAD_START) => secured,
            }
        });
        tokio::select! {
            biased;
            secured = &mut tcp => match secured {
                Ok(secured) => Ok(secured),
                Err(of_tcp) => tokio::select! {
                    secured = quic_now() => secured.map_err(|of_quic| more_telling(of_tcp, of_quic)),
                    Some(secured) = attempt.retry_tcp().boxed(), if was_accepted(&of_tcp) => Ok(secured),
                },
            },
            secured = quic => match secured {
                Err(of_quic) if !of_quic.is_denied() => tcp.await.map_err(|of_tcp| more_telling(of_tcp, of_quic)),
                secured => secured,
            },
        }
    }
}

/// The error to report when both carriers have failed. Every node has a UDP port, but any program may have the TCP port.
fn more_telling(of_tcp: DialError, of_quic: DialError, has_tcp_listener: bool) -> DialError {
    let has_no_udp = matches!(of_quic, DialError::Timeout { .. } | DialError::Unreachable { .. });
    match of_tcp {
        DialError::Untrusted { .. } if !of_quic.is_denied() => of_tcp,
        // A load balancer or a port forward may carry only TCP.
        _ if has_tcp_listener && has_no_udp => of_tcp,
        _ => of_quic,
    }
}

/// Whether a program has accepted the TCP connection, but has not completed the handshake.
fn was_accepted(of_tcp: &DialError) -> bool {
    matches!(of_tcp, DialError::Lost { .. })
}

impl Attempt<'_> {
    async fn in_time<T>(self, work: impl Future<Output = Result<T, DialError>>) -> Result<T, DialError> {
        let late = DialError::Timeout { address: self.address, after: self.timeout };
        timeout_at(self.deadline, work).await.unwrap_or(Err(late))
    }

    fn unusable(self, error: impl ToString) -> DialError {
        DialError::Address { address: self.address, because: error.to_string() }
    }

    async fn secure_tcp(self, accepted: &SetOnce<()>) -> Result<Secured, DialError> {
        let stream = TcpStream::connect(self.address).await.map_err(|error| self.unusable(error))?;
        accepted.set(()).expect("each attempt has its own signal");
        self.secure_pipe(tls::tcp_pipe(stream)).await.map_err(|error| match error {
            // In TLS 1.3, a node judges the certificate only after the client has finished. So this alert is about the hello.
            DialError::RefusedCertificate { address, .. } => {
                DialError::Refused { address, because: HELLO_REFUSED.to_owned() }
            }
            error => error,
        })
    }

    async fn retry_tcp(self) -> Option<Secured> {
        for pause in TCP_RETRY_PAUSES {
            sleep(pause).await;
            if let Ok(secured) = self.secure_tcp(&SetOnce::new()).await {
                return Some(secured);
            }
        }
        None
    }

    async fn secure_pipe(self, pipe: Pipe) -> Result<Secured, DialError> {
        let stream = tls::connect(offering(&self.own.tls, self.alpn), any_server_name(self.named), pipe).await;
        stream.map(Secured::Tls).map_err(|error| handshake_error(self.address, error))
    }

    async fn secure_quic(self) -> Result<Secured, DialError> {
        let Attempt { address, cluster, .. } = self;
        let connecting = async {
            sleep(REFUSAL_WAIT).await;
            let any: IpAddr =
                if address.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
            let endpoint = dialling_endpoint((any, 0).into()).map_err(|error| match error {
                BindError::Bind { source, .. } => self.unusable(source),
                error => self.unusable(error),
            })?;
            let configs = dialling(&self.own.tls, self.alpn, IDLE_MIN);
            let config = if tunnel::is_set(cluster) { configs.for_network() } else { configs.to(address) };
            let connecting = endpoint.connect_with(config, address, &any_server_name(self.named));
            connecting.map_err(|error| self.unusable(error))?.await.map_err(|error| handshake_error(address, error))
        };
        tokio::select! {
            connection = connecting => connection.map(Secured::Quic),
            () = probe::until_refused(address) => Err(DialError::Unreachable { address }),
        }
    }

    /// Whether a verified certificate is from the dialled cluster, or from a successor.
    fn is_own(self, facts: &CertificateFacts) -> bool {
        facts.name.cluster == self.named || facts.statement.about(self.named).is_some()
    }

    /// Checks which node has answered, and exchanges hellos. The handshake accepts any node of the cluster: otherwise
    /// a node behind a load balancer would log that its certificate was refused.
    async fn greet(self, secured: Secured, wanted: Option<NodeId>) -> Result<ClientConnection, DialError> {
        let facts = secured.certificate().ok().flatten();
        let connection = secured.into_carrier();
        if facts.as_ref().is_some_and(|facts| self.is_own(facts) && !self.own.identity.follow(facts)) {
            connection.close(CloseCode::Done, "");
            let because = format!(
                "its cluster has been replaced by {}, as the file `{SUCCESSOR_FILE}` of this identity records",
                self.own.identity.serving_cluster()
            );
            return Err(DialError::Untrusted { address: self.address, because: because.into() });
        }
        let is_own = facts.as_ref().is_some_and(|facts| self.is_own(facts));
        let greeted = match facts.map(|facts| facts.name) {
            Some(PeerName { cluster, subject: Subject::Node(id) })
                if is_own && wanted.is_none_or(|wanted| wanted == id || cluster != self.expected) =>
            {
                client_connection::greet(&connection, id, cluster).await
            }
            Some(PeerName { cluster, subject }) => Err(Some(format!("{subject} of cluster {cluster}"))),
            None => Err(Some("its certificate names no node".to_owned())),
        };
        match greeted {
            Ok(connected) => Ok(connected),
            Err(Some(because)) => {
                connection.close(CloseCode::Done, "");
                Err(DialError::WrongNode { address: self.address, because })
            }
            Err(None) => Err(dial_error(self.address, connection.closed().await)),
        }
    }
}

/// All addresses of a name, at least one.
pub(crate) async fn resolve(address: &str, deadline: Instant) -> Result<Vec<SocketAddr>, DialError> {
    let found = timeout_at(deadline, addresses_of(address)).await;
    let found = found.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
    found.map_err(|source| DialError::Resolve { address: address.to_owned(), source })
}

/// Why a connection could not be made.
fn handshake_error(address: SocketAddr, error: ConnectionError) -> DialError {
    match error {
        // QUIC gives up by itself before a longer time limit has passed.
        ConnectionError::TimedOut => DialError::Timeout { address, after: IDLE_MIN },
        error => dial_error(address, error),
    }
}

fn dial_error(address: SocketAddr, error: ConnectionError) -> DialError {
    if let Some(alert) = alert(&error) {
        return DialError::RefusedCertificate { address, because: alert };
    }
    if let Some(because) = distrust(&error) {
        return match names_another(&error) {
            true => DialError::WrongNode { address, because: because.text },
            false => DialError::Untrusted { address, because },
        };
    }
    match &error {
        ConnectionError::ApplicationClosed(close) => {
            let because = match says_removed(&error) {
                true => Reason::Removed.because(EndReason(&error).to_string()),
                false => explanation_of_close(String::from_utf8_lossy(&close.reason).into_owned()),
            };
            match is_code(close, CloseCode::Refused) || says_removed(&error) {
                true => DialError::RefusedCertificate { address, because },
                false => DialError::Refused { address, because: because.text },
            }
        }
        error if says_busy(error) => DialError::Refused { address, because: EndReason(error).to_string() },
        error => DialError::Lost { address, source: lost(error) },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_never_answers_is_silent_however_long_the_time_limit_is() {
        let error = handshake_error(([127, 0, 0, 1], 7101).into(), ConnectionError::TimedOut);
        assert!(error.is_silence(), "{error}");
        assert_eq!(error.to_string(), "no answer from 127.0.0.1:7101 within 3000 ms");
    }
}
