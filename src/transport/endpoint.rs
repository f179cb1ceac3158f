//! QUIC endpoints from identities: TLS 1.3 with certificates checked on both sides, and the few settings that differ
//! from quinn's defaults, each with its reason.
//!
//! Tickets, resumption and 0-RTT are off: resumption would skip the certificate check, and early data can be replayed.
//! GSO stays as quinn sets it. Clients share the socket's buffer, so each gets a smaller window than a peer. This file
//! opens no connection.

use core::time::Duration;
use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;

use quinn::congestion::CubicConfig;
use quinn::crypto::rustls::{HandshakeData, QuicClientConfig, QuicServerConfig};
use quinn::{
    AckFrequencyConfig, ClientConfig, Connection, Endpoint, EndpointConfig, IdleTimeout, MtuDiscoveryConfig, Runtime,
    ServerConfig, TokioRuntime, TransportConfig, VarInt,
};
use quinn_proto::RandomConnectionIdGenerator;
use raftctl_net::crypto_provider;
use rustls::SupportedProtocolVersion;
use rustls::client::danger::ServerCertVerifier;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::CertificateDer;
use rustls::version::{TLS12, TLS13};

use crate::client_verifier::{Callers, ClientVerifier};
use crate::congestion::LossTolerance;
use crate::identity::{CertificateError, CertificateFacts, Identity, PeerName, authority_hash};
use crate::node_verifier::NodeVerifier;
use crate::shown_chain::{Audience, ShownChain};
use crate::socket::Socket;
use crate::{BindError, free_port};

/// Protocol name of peers.
pub(crate) const PEER_ALPN: &[u8] = b"raftctl-peer/1";

/// Protocol name of clients.
pub(crate) const CLIENT_ALPN: &[u8] = b"raftctl-client/1";

/// Protocol name of both hops of a relay.
pub(crate) const RELAY_ALPN: &[u8] = b"raftctl-relay/1";

/// The names that a caller offers for a relay. A node that knows none would log a warning.
pub(crate) const RELAY_OFFER: &[&[u8]] = &[RELAY_ALPN, CLIENT_ALPN];

/// Protocol name of joiners, which show a token because they have no certificate yet.
pub(crate) const JOIN_ALPN: &[u8] = b"raftctl-join/1";

/// Shortest idle time after which a silent connection ends.
pub(crate) const IDLE_MIN: Duration = Duration::from_secs(3);

/// Idle time in election timeouts, where that is more than `IDLE_MIN`. A transport that gave up before consensus does
/// would turn every stall into a reconnect.
const IDLE_ELECTION_TIMEOUTS: u32 = 6;

/// Factor by which the bulk connection between peers may be silent for longer: the consensus connection already shows
/// whether the peer is there, and every ping wakes both sides.
const IDLE_BULK_FACTOR: u32 = 4;

/// Pings of the dialling side per idle time, when it has nothing else to send. A lost ping is repeated long before the
/// time is over.
const KEEP_ALIVES_PER_IDLE: u32 = 2;

/// First guess of the round trip; quinn's 333 ms would make the first retransmission of a cold start a second late.
const INITIAL_RTT: Duration = Duration::from_millis(20);

/// Packets in a row after which the receiver acknowledges at once. After fewer, the acknowledgement travels with the
/// next answer, or after 25 ms: a packet of its own costs both sides as much as an answer.
pub(crate) const ACKNOWLEDGED_AT_LEAST_EVERY: u32 = 20;

/// Largest datagram that is tried on a path, for loopback and jumbo frames. Two larger ones would fill the first window
/// of a connection, and then even the reason for its end could not be sent.
pub(crate) const UDP_PAYLOAD_BYTES_MAX: u16 = 5_888;

/// Smallest step of the search for that size on a loopback: more than half of the way, so that the first probe has the
/// largest size. Small steps take eight probes, and reading their padding costs as much as the handshake.
const LOOPBACK_PROBE_STEP_BYTES: u16 = UDP_PAYLOAD_BYTES_MAX / 2;

/// Bytes that a connection may have in flight at first: what RFC 9002 recommends for such datagrams (section 7.2).
const FIRST_WINDOW_BYTES: u64 = 14_720;

/// Maximum number of streams that the other side may open on a connection. A client needs one. A peer needs up to
/// three: one for control messages, one for appends, and one for its contacts.
const STREAMS_MAX: u32 = 4;

/// Maximum number of handshakes that wait for the listener, and the bytes that they may hold.
const INCOMING_MAX: usize = 256;
const INCOMING_BYTES_MAX: u64 = 64 * 1024;
const INCOMING_TOTAL_BYTES_MAX: u64 = 4 * 1024 * 1024;

/// Size requested for the socket's receive buffer; the kernel may give less. At full rate, one turn of the event loop
/// can receive more than the default buffer holds.
pub const SOCKET_BUFFER_BYTES: usize = 4 * 1024 * 1024;

/// Bounds for the bytes that one client may have in flight to a node: its share of the socket's buffer. Datagrams
/// beyond the buffer are lost, and connections that lose many become very slow.
const CLIENT_WINDOW_BYTES_MIN: usize = 64 * 1024;
const CLIENT_WINDOW_BYTES_MAX: usize = SOCKET_BUFFER_BYTES / 4;

/// Bytes that a peer may have in flight. Peers need no share of the buffer: a leader bounds what it sends to each
/// follower.
const PEER_WINDOW_BYTES: u32 = 2 * SOCKET_BUFFER_BYTES as u32;

const CONNECTION_ID_BYTES: usize = 8;

/// The configurations with which a node accepts connections, and dials each of the two connections with a peer.
pub(crate) struct NodeConfigs {
    pub(crate) accepting: ByPath<Arc<ServerConfig>>,
    pub(crate) consensus: ByPath<ClientConfig>,
    pub(crate) bulk: ByPath<ClientConfig>,
    /// For the second hop of a relay.
    pub(crate) relay: ByPath<ClientConfig>,
    /// For clients over TCP and through relays.
    pub(crate) tls: Arc<rustls::ServerConfig>,
    /// Time after which a silent connection for consensus ends. Quinn does not show it.
    #[cfg(test)]
    pub(crate) idle: Duration,
}

impl NodeConfigs {
    /// What the endpoint uses until the listener accepts a connection.
    pub(crate) fn of_endpoint(&self) -> ServerConfig {
        ServerConfig::clone(&self.accepting.network)
    }
}

/// The way to the other end of a connection.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Path {
    Loopback,
    Network,
}

/// A configuration for each `Path`.
#[derive(Clone, Debug)]
pub(crate) struct ByPath<T> {
    loopback: T,
    network: T,
}

impl<T: Clone> ByPath<T> {
    fn new(config: impl Fn(Path) -> T) -> ByPath<T> {
        ByPath { loopback: config(Path::Loopback), network: config(Path::Network) }
    }

    /// The configuration for a tunnel, which begins on loopback but ends on a network.
    pub(crate) fn for_network(&self) -> T {
        self.network.clone()
    }

    pub(crate) fn to(&self, address: SocketAddr) -> T {
        if address.ip().to_canonical().is_loopback() { self.loopback.clone() } else { self.network.clone() }
    }
}

/// A node's endpoint, which accepts and dials on one UDP port.
pub(crate) fn node_endpoint(
    identity: &Identity,
    listen: SocketAddr,
    server: ServerConfig,
    runtime: Arc<dyn Runtime>,
) -> Result<Endpoint, BindError> {
    // A restarted node answers packets for its old process with a stateless reset that the peer accepts, because the
    // reset key is stored and every process of this node accepts the same connection ids. So peers notice a crash at
    // once.
    let reset_key = ring::hmac::Key::new(ring::hmac::HMAC_SHA256, identity.reset_key());
    let mut config = EndpointConfig::new(Arc::new(reset_key));
    config.cid_generator(|| Box::new(RandomConnectionIdGenerator::new(CONNECTION_ID_BYTES)));
    open(config, Some((server, runtime)), listen)
}

pub(crate) fn node_configs(
    identity: &Identity,
    election_timeout: Duration,
    callers: &Callers,
) -> Result<NodeConfigs, rustls::Error> {
    let idle = IDLE_MIN.max(election_timeout.saturating_mul(IDLE_ELECTION_TIMEOUTS));
    let idle_bulk = idle.saturating_mul(IDLE_BULK_FACTOR);
    let mut server = ServerConfig::with_crypto(Arc::new(server_tls(identity, callers)?));
    server.max_incoming(INCOMING_MAX);
    server.incoming_buffer_size(INCOMING_BYTES_MAX);
    server.incoming_buffer_size_total(INCOMING_TOTAL_BYTES_MAX);
    let accepting = ByPath::new(|path| {
        // QUIC uses the shorter idle time of both ends, so the dialling side decides.
        let mut transport = transport_config(path, idle_bulk, None);
        // Narrow until the listener knows whether a client or a peer has dialled.
        transport.receive_window(client_window(usize::MAX));
        transport.stream_receive_window(PEER_WINDOW_BYTES.into());
        let mut server = server.clone();
        server.transport_config(Arc::new(transport));
        Arc::new(server)
    });
    let tls = native_client_tls(identity, true)?;
    Ok(NodeConfigs {
        accepting,
        consensus: dialling(&tls, &[PEER_ALPN], idle),
        bulk: dialling(&tls, &[PEER_ALPN], idle_bulk),
        relay: dialling(&native_client_tls(identity, false)?, RELAY_OFFER, idle),
        tls: Arc::new(self::accepting(identity, Audience::Raftctl, RELAY_OFFER, callers.clone())?),
        #[cfg(test)]
        idle,
    })
}

pub(crate) fn dialling_endpoint(bind: SocketAddr) -> Result<Endpoint, BindError> {
    open(EndpointConfig::default(), None, bind)
}

/// TLS for calls to nodes, over both carriers.
pub(crate) fn native_client_tls(
    identity: &Identity,
    accepts_successor: bool,
) -> Result<rustls::ClientConfig, rustls::Error> {
    let verifier = Arc::new(NodeVerifier::new(identity, accepts_successor)?);
    let builder = client_builder()?.dangerous().with_custom_certificate_verifier(verifier);
    let mut tls = builder.with_client_auth_cert(identity.chain().to_vec(), identity.key())?;
    // Frees the cache of sessions, which each of many clients would keep.
    tls.resumption = rustls::client::Resumption::disabled();
    Ok(tls)
}

/// An endpoint that only dials, and the configuration for dialling nodes without a certificate: `verifier` checks the
/// identity of the node, and this side proves nothing.
pub(crate) fn joiner_endpoint(
    verifier: Arc<dyn ServerCertVerifier>,
    bind: SocketAddr,
) -> Result<(Endpoint, ByPath<ClientConfig>), BindError> {
    let tls = client_builder()?.dangerous().with_custom_certificate_verifier(verifier).with_no_client_auth();
    Ok((dialling_endpoint(bind)?, dialling(&tls, &[JOIN_ALPN], IDLE_MIN)))
}

/// Bytes that one client may have in flight while there are this many clients.
pub(crate) fn client_window(clients: usize) -> VarInt {
    let share = SOCKET_BUFFER_BYTES / clients.max(1);
    let bytes = share.clamp(CLIENT_WINDOW_BYTES_MIN, CLIENT_WINDOW_BYTES_MAX);
    VarInt::from_u32(bytes as u32)
}

/// Gives a connection the larger window of a peer.
pub(crate) fn widen_for_peer(connection: &Connection) {
    connection.set_receive_window(PEER_WINDOW_BYTES.into());
}

/// The protocol both sides agreed on.
pub(crate) fn alpn_of(connection: &Connection) -> Vec<u8> {
    let data = connection.handshake_data().and_then(|data| data.downcast::<HandshakeData>().ok());
    data.and_then(|data| data.protocol).unwrap_or_default()
}

/// The facts in the certificate at the other end, which TLS has verified. None when it showed none.
pub(crate) fn peer_of(connection: &Connection) -> Result<Option<CertificateFacts>, CertificateError> {
    chain_of(connection).first().map(|leaf| CertificateFacts::of(leaf)).transpose()
}

pub(crate) fn chain_of(connection: &Connection) -> Vec<CertificateDer<'static>> {
    connection.peer_identity().and_then(|chain| chain.downcast().ok()).map_or_else(Vec::new, |chain| *chain)
}

/// Hashes of the authorities that this identity trusts, in the form in which certificates name their issuers.
pub(crate) fn trusted_hashes(identity: &Identity) -> Vec<[u8; 32]> {
    identity.trusted().iter().filter_map(|der| authority_hash(der).ok()).collect()
}

/// The node at an address that was dialled: a server always shows a certificate.
pub(crate) fn node_of(connection: &Connection) -> Result<PeerName, String> {
    match peer_of(connection) {
        Ok(Some(facts)) => Ok(facts.name),
        Ok(None) => Err("it presented no certificate".to_owned()),
        Err(error) => Err(error.to_string()),
    }
}

/// `node`: how a node accepts connections, and its timers. Without it, the endpoint only dials.
fn open(
    mut config: EndpointConfig,
    node: Option<(ServerConfig, Arc<dyn Runtime>)>,
    bind: SocketAddr,
) -> Result<Endpoint, BindError> {
    let failed = |source: io::Error| match source.kind() {
        io::ErrorKind::AddrInUse => BindError::InUse { address: bind, source },
        _ => BindError::Bind { address: bind, source },
    };
    config.max_udp_payload_size(UDP_PAYLOAD_BYTES_MAX).expect("it is more than QUIC needs");
    // A node also needs its port number for TCP, which the system ignores when it picks a UDP port.
    let socket = if node.is_some() { free_port::bind(bind, UdpSocket::bind) } else { UdpSocket::bind(bind) };
    let socket = socket.map_err(failed)?;
    // Best effort: a smaller buffer only means more retransmissions under bursts.
    let _ = rustix::net::sockopt::set_socket_recv_buffer_size(&socket, SOCKET_BUFFER_BYTES);
    let _ = rustix::net::sockopt::set_socket_send_buffer_size(&socket, SOCKET_BUFFER_BYTES);
    let endpoint = match node {
        Some((server, runtime)) => Endpoint::new(config, Some(server), socket, runtime),
        None => Socket::for_client(socket).and_then(|socket| {
            Endpoint::new_with_abstract_socket(config, None, Arc::new(socket), Arc::new(TokioRuntime))
        }),
    };
    endpoint.map_err(failed)
}

pub(crate) fn transport_config(path: Path, idle: Duration, keep_alive: Option<Duration>) -> TransportConfig {
    let mut config = TransportConfig::default();
    config.max_idle_timeout(Some(IdleTimeout::try_from(idle).unwrap_or(VarInt::MAX.into())));
    config.keep_alive_interval(keep_alive);
    config.initial_rtt(INITIAL_RTT);
    config.max_concurrent_bidi_streams(STREAMS_MAX.into());
    config.max_concurrent_uni_streams(0u32.into());
    let mut acknowledgements = AckFrequencyConfig::default();
    acknowledgements.ack_eliciting_threshold(ACKNOWLEDGED_AT_LEAST_EVERY.into());
    config.ack_frequency_config(Some(acknowledgements));
    let mut discovery = MtuDiscoveryConfig::default();
    discovery.upper_bound(UDP_PAYLOAD_BYTES_MAX);
    if path == Path::Loopback {
        discovery.minimum_change(LOOPBACK_PROBE_STEP_BYTES);
    }
    config.mtu_discovery_config(Some(discovery));
    let mut congestion = CubicConfig::default();
    congestion.initial_window(FIRST_WINDOW_BYTES);
    config.congestion_controller_factory(Arc::new(LossTolerance(Arc::new(congestion))));
    config
}

pub(crate) fn dialling(tls: &rustls::ClientConfig, alpn: &[&[u8]], idle: Duration) -> ByPath<ClientConfig> {
    let tls = QuicClientConfig::try_from(offering(tls, alpn));
    let tls = Arc::new(tls.expect("the ring provider has the suite that QUIC begins with"));
    ByPath::new(|path| {
        let mut transport = transport_config(path, idle, Some(idle / KEEP_ALIVES_PER_IDLE));
        if alpn == [PEER_ALPN] {
            // All chunks of a snapshot that are in flight share one stream.
            transport.stream_receive_window(PEER_WINDOW_BYTES.into());
        }
        let mut client = ClientConfig::new(tls.clone());
        client.transport_config(Arc::new(transport));
        client
    })
}

fn server_tls(identity: &Identity, callers: &Callers) -> Result<QuicServerConfig, rustls::Error> {
    // Joiners have no certificate. The listener turns away all others without one before it answers anything.
    let alpn = [PEER_ALPN, RELAY_ALPN, CLIENT_ALPN, JOIN_ALPN];
    let tls = accepting(identity, Audience::Raftctl, &alpn, Callers { may_be_anonymous: true, ..callers.clone() })?;
    Ok(QuicServerConfig::try_from(tls).expect("the ring provider has the suite that QUIC begins with"))
}

/// TLS for servers over TCP that accept programs other than raftctl's clients. The server shows this node's
/// certificate. Versions 3.5.0 to 3.5.7 of etcd's Go client offer only TLS 1.2.
///
/// # Errors
/// The identity cannot be used for TLS.
pub fn tls_of_server(
    identity: &Identity,
    alpn: &[&[u8]],
    callers: Callers,
) -> Result<rustls::ServerConfig, rustls::Error> {
    accepting(identity, Audience::Others, alpn, callers)
}

/// The client side of `tls_of_server`.
///
/// # Errors
/// The identity cannot be used for TLS.
pub fn tls_of_client(identity: &Identity) -> Result<rustls::ClientConfig, rustls::Error> {
    client_builder()?
        .with_root_certificates(identity.roots()?)
        .with_client_auth_cert(identity.chain().to_vec(), identity.key())
}

pub(crate) fn accepting(
    identity: &Identity,
    audience: Audience,
    alpn: &[&[u8]],
    callers: Callers,
) -> Result<rustls::ServerConfig, rustls::Error> {
    let provider = server_provider();
    let verifier = Arc::new(ClientVerifier::new(identity, callers)?);
    let versions: &[&SupportedProtocolVersion] =
        if audience == Audience::Others { &[&TLS13, &TLS12] } else { &[&TLS13] };
    let mut tls = rustls::ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(versions)?
        .with_client_cert_verifier(verifier)
        .with_cert_resolver(Arc::new(ShownChain::new(identity, audience)?));
    tls.alpn_protocols = alpn.iter().map(|name| name.to_vec()).collect();
    tls.send_tls13_tickets = 0;
    tls.session_storage = Arc::new(rustls::server::NoServerSessionStorage {});
    tls.max_early_data_size = 0;
    Ok(tls)
}

/// A server of rustls insists on P-384 if it has that group. That costs most clients another round trip, and hides the
/// protocol in their first hello, by which `foreign_nodes` knows a peer.
pub fn server_provider() -> Arc<CryptoProvider> {
    let mut provider = Arc::unwrap_or_clone(crypto_provider());
    provider.kx_groups.retain(|group| group.name() != rustls::NamedGroup::secp384r1);
    Arc::new(provider)
}

fn client_builder() -> Result<rustls::ConfigBuilder<rustls::ClientConfig, rustls::WantsVerifier>, rustls::Error> {
    rustls::ClientConfig::builder_with_provider(crypto_provider()).with_protocol_versions(&[&TLS13])
}

/// The configuration for a connection that offers these protocols.
pub(crate) fn offering(tls: &rustls::ClientConfig, alpn: &[&[u8]]) -> Arc<rustls::ClientConfig> {
    let mut tls = tls.clone();
    tls.alpn_protocols = alpn.iter().map(|name| name.to_vec()).collect();
    tls.resumption = rustls::client::Resumption::disabled();
    tls.enable_early_data = false;
    Arc::new(tls)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_windows_of_all_clients_fit_into_the_socket_buffer() {
        for clients in 1..=SOCKET_BUFFER_BYTES / CLIENT_WINDOW_BYTES_MIN {
            let each = client_window(clients).into_inner() as usize;
            assert!((CLIENT_WINDOW_BYTES_MIN..=CLIENT_WINDOW_BYTES_MAX).contains(&each), "{clients} clients");
            assert!(clients * each <= SOCKET_BUFFER_BYTES, "{clients} clients");
        }
        assert_eq!(client_window(10_000).into_inner() as usize, CLIENT_WINDOW_BYTES_MIN, "every client can send");
    }

    #[test]
    fn a_handshake_begins_with_the_cheapest_key_exchange() {
        assert_eq!(raftctl_net::crypto_provider().kx_groups[0].name(), rustls::NamedGroup::X25519);
        let accepted: Vec<_> = super::server_provider().kx_groups.iter().map(|group| group.name()).collect();
        assert_eq!(accepted, [rustls::NamedGroup::X25519, rustls::NamedGroup::secp256r1]);
    }
}
