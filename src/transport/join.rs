//! Joining: one request and one answer between a joiner, which has no certificate yet, and a node.
//!
//! The joiner knows the cluster by the hash of its authority's key, which is in its token. It sends its request only to
//! a server whose certificates lead to that key. The node trusts nothing in the request: the caller that receives the
//! event checks it. Neither side interprets the bytes here.

use core::time::Duration;
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use quinn::{Connection, ConnectionError, SendStream};
use raftctl_kv::api::{DialError, Explanation};
use raftctl_kv::codec::frame::append_frame;
use raftctl_raft::ClusterId;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, DigitallySignedStruct, RootCertStore, SignatureScheme};
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout, timeout_at};

use crate::close::{CLOSE_REASON_WAIT, CloseCode, EndReason, close, distrust, is_code};
use crate::dialer::resolve;
use crate::endpoint::{joiner_endpoint, node_of};
use crate::identity::{Subject, any_server_name, authority_hash, name_in};
use crate::node_verifier::for_nodes;
use crate::shared::Shared;
use crate::stream::StreamReader;
use crate::{BindError, JoinerId, TransportEvent, probe};

/// Maximum number of joiners that wait for an answer at a time; more are turned away.
pub const JOINERS_MAX: usize = 16;

/// Maximum number of joiners whose request has not arrived yet; more are turned away. So silent joiners take no places
/// from those that have sent a request.
pub const SILENT_JOINERS_MAX: usize = 32;

/// Longest request or answer, in bytes.
pub const JOIN_BYTES_MAX: usize = 64 * 1024;

/// Time limit for a node's answer: it has to commit a configuration first.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(30);

/// Receives one request, passes it to the event loop, and sends the answer back.
pub(crate) async fn serve(shared: &Shared, connection: Connection) {
    let busy = || close(&connection, CloseCode::Busy, "too many nodes are joining; try again");
    let Ok(silent) = shared.silent_joiner_room.try_acquire() else { return busy() };
    let travel_time_max = shared.limits.hello_time_max;
    let Ok(Some((mut send, request))) = timeout(travel_time_max, read_request(&connection)).await else {
        return close(&connection, CloseCode::Protocol, "no request came in time");
    };
    drop(silent);
    let Ok(_room) = shared.joiner_room.try_acquire() else { return busy() };
    let joiner = JoinerId(shared.next_client());
    let (answer, answered) = oneshot::channel();
    shared.joiners.lock().expect("no holder of this lock panics").insert(joiner, answer);
    shared.report(TransportEvent::JoinRequest { joiner, address: connection.remote_address(), request }).await;
    let answer = tokio::select! {
        _ = connection.closed() => None,
        answer = timeout(ANSWER_TIME_MAX, answered) => answer.ok().and_then(Result::ok),
    };
    shared.joiners.lock().expect("no holder of this lock panics").remove(&joiner);
    let Some(answer) = answer else {
        return close(&connection, CloseCode::Done, "the cluster did not answer in time");
    };
    let delivered = async {
        // The joiner closes the connection once it has the answer.
        if write_all(&mut send, &answer).await.is_some() {
            connection.closed().await;
        }
    };
    let _ = timeout(travel_time_max, delivered).await;
    close(&connection, CloseCode::Done, "");
}

async fn read_request(connection: &Connection) -> Option<(SendStream, Bytes)> {
    let (send, receive) = connection.accept_bi().await.ok()?;
    Some((send, read_frame(StreamReader::new(receive)).await?))
}

async fn read_frame(mut reader: StreamReader) -> Option<Bytes> {
    loop {
        if let Some(frame) = reader.frame(JOIN_BYTES_MAX).ok()? {
            return Some(frame);
        }
        if !reader.fill().await {
            return None;
        }
    }
}

async fn write_all(send: &mut SendStream, body: &[u8]) -> Option<()> {
    let mut out = BytesMut::new();
    append_frame(&mut out, |out| out.extend_from_slice(body));
    send.write_all(&out).await.ok()?;
    send.finish().ok()
}

/// What a node has answered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JoinAnswer {
    pub answer: Bytes,
    /// The cluster of the node, as its certificate proves.
    pub cluster: ClusterId,
    pub address: SocketAddr,
}

/// Why there is no answer.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    #[error("cannot resolve {address}")]
    Resolve { address: String, source: io::Error },
    #[error("cannot open a UDP port")]
    Bind(#[from] BindError),
    #[error("no answer from {address}")]
    Nobody { address: SocketAddr },
    /// The server has not proved that it belongs to the cluster that the token names. No request was sent.
    #[error("{}", unproved(*address, because))]
    WrongAuthority { address: SocketAddr, because: Explanation },
    /// The node did not accept the request. Nothing has changed.
    #[error("{address} rejected the connection: {because}")]
    Refused { address: SocketAddr, because: String },
    /// The request was sent and no answer came, so the node may have admitted the joiner. Sending the same request
    /// again is safe.
    #[error("{address} did not answer: {because}")]
    Unanswered { address: SocketAddr, because: String },
}

impl JoinError {
    fn is_from_a_node(&self) -> bool {
        matches!(self, JoinError::WrongAuthority { .. } | JoinError::Refused { .. })
    }

    /// The certificate at the other end is valid except for its time: one of the two clocks is wrong, or the
    /// certificate has expired.
    pub fn is_about_time(&self) -> bool {
        matches!(self, JoinError::WrongAuthority { because, .. } if because.is_about_time())
    }
}

fn unproved(address: SocketAddr, because: &Explanation) -> String {
    match because.is_about_time() {
        true => format!("the certificate of {address} is {because}"),
        false => format!("{address} does not belong to the cluster of this token: {because}"),
    }
}

/// Sends a request to the node at `address` (`host:port`). First, the node must prove that its certificate leads to the
/// authority with this hash (see `authority_hash`). Only then is the request built, for the cluster of that authority.
///
/// # Errors
/// See `JoinError`.
pub async fn send_request(
    address: &str,
    authority: [u8; 32],
    build_request: impl FnOnce(ClusterId) -> Vec<u8>,
    timeout: Duration,
) -> Result<JoinAnswer, JoinError> {
    let deadline = Instant::now() + timeout;
    let found = resolve(address, deadline).await.map_err(|error| match error {
        DialError::Resolve { address, source } => JoinError::Resolve { address, source },
        other => JoinError::Resolve { address: address.to_owned(), source: io::Error::other(other) },
    })?;
    let verifier = Arc::new(AuthorityVerifier::new(authority));
    let mut failure = None;
    // A name may have several addresses, and the node listens on one of them.
    for (tried, address) in found.iter().enumerate() {
        let share = deadline.saturating_duration_since(Instant::now()) / (found.len() - tried) as u32;
        match connect(*address, verifier.clone(), share).await {
            Ok(connection) => return send_over(&connection, build_request, deadline).await,
            // A node that answers and is not the right one tells the user more than an address without a node.
            Err(error) => failure = failure.filter(JoinError::is_from_a_node).or(Some(error)),
        }
    }
    Err(failure.expect("a name has at least one address"))
}

pub(crate) async fn connect(
    address: SocketAddr,
    verifier: Arc<dyn ServerCertVerifier>,
    time: Duration,
) -> Result<Connection, JoinError> {
    let any: SocketAddr = match address {
        SocketAddr::V4(_) => (Ipv4Addr::UNSPECIFIED, 0).into(),
        SocketAddr::V6(_) => (Ipv6Addr::UNSPECIFIED, 0).into(),
    };
    let (endpoint, config) = joiner_endpoint(verifier, any)?;
    let refused = |because: String| JoinError::Refused { address, because };
    // The verifier checks the name that the authority implies, so this name has no meaning.
    let connecting = endpoint
        .connect_with(config.to(address), address, "join.raftctl.internal")
        .map_err(|error| refused(error.to_string()))?;
    let connected = tokio::select! {
        connected = timeout(time, connecting) => connected,
        () = probe::until_refused(address) => return Err(JoinError::Nobody { address }),
    };
    match connected {
        Ok(Ok(connection)) => Ok(connection),
        Err(_) | Ok(Err(ConnectionError::TimedOut)) => Err(JoinError::Nobody { address }),
        Ok(Err(error)) => Err(match distrust(&error) {
            Some(because) => JoinError::WrongAuthority { address, because },
            None => refused(EndReason(&error).to_string()),
        }),
    }
}

async fn send_over(
    connection: &Connection,
    build_request: impl FnOnce(ClusterId) -> Vec<u8>,
    deadline: Instant,
) -> Result<JoinAnswer, JoinError> {
    let address = connection.remote_address();
    let cluster =
        node_of(connection).map_err(|because| JoinError::WrongAuthority { address, because: because.into() })?.cluster;
    let request = build_request(cluster);
    let answered = async {
        let (mut send, receive) = connection.open_bi().await.ok()?;
        write_all(&mut send, &request).await?;
        read_frame(StreamReader::new(receive)).await
    };
    match timeout_at(deadline, answered).await {
        Ok(Some(answer)) => {
            close(connection, CloseCode::Done, "");
            Ok(JoinAnswer { answer, cluster, address })
        }
        Err(_) => Err(JoinError::Unanswered { address, because: "it took too long".to_owned() }),
        Ok(None) => Err(match timeout(CLOSE_REASON_WAIT, connection.closed()).await {
            Ok(error) if says_refused(&error) => JoinError::Refused { address, because: EndReason(&error).to_string() },
            Ok(error) => JoinError::Unanswered { address, because: EndReason(&error).to_string() },
            Err(_) => JoinError::Unanswered { address, because: "it ended the stream".to_owned() },
        }),
    }
}

/// Whether the node has closed the connection without passing the request on.
fn says_refused(error: &ConnectionError) -> bool {
    let refused = [CloseCode::Busy, CloseCode::Protocol];
    matches!(error, ConnectionError::ApplicationClosed(close) if refused.into_iter().any(|code| is_code(close, code)))
}

/// Accepts any node whose certificate leads to the authority with this hash.
#[derive(Debug)]
struct AuthorityVerifier {
    hash: [u8; 32],
    provider: Arc<CryptoProvider>,
}

impl AuthorityVerifier {
    fn new(hash: [u8; 32]) -> AuthorityVerifier {
        AuthorityVerifier { hash, provider: raftctl_net::crypto_provider() }
    }
}

impl ServerCertVerifier for AuthorityVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let stranger = || rustls::Error::from(CertificateError::UnknownIssuer);
        let pinned = intermediates.iter().find(|other| authority_hash(other) == Ok(self.hash)).ok_or_else(stranger)?;
        // An attacker can make a certificate with this public key and the id of another cluster. The check below then
        // fails: the authority has signed no certificate with the DNS name of that cluster.
        let name = name_in(pinned).ok().filter(|name| name.subject == Subject::Authority).ok_or_else(stranger)?;
        let server_name = ServerName::try_from(any_server_name(name.cluster)).map_err(|_| stranger())?;
        let mut roots = RootCertStore::empty();
        roots.add(pinned.clone().into_owned())?;
        WebPkiServerVerifier::builder_with_provider(Arc::new(roots), self.provider.clone())
            .build()
            .map_err(|error| rustls::Error::General(error.to_string()))?
            .verify_server_cert(end_entity, &for_nodes(intermediates), &server_name, ocsp_response, now)
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _certificate: &CertificateDer<'_>,
        _signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(rustls::Error::General("only TLS 1.3 is supported".to_owned()))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signature, &self.provider.signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}
