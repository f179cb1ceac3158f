//! Connections from clients to nodes: they share one UDP socket, and carry batches of requests and responses.
//!
//! A connection is returned only after the node's hello, so a refused certificate is an error of `dial`, not of the
//! first request. Finding the leader and retrying are the job of `client`, which uses this file.

use core::time::Duration;
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;

use quinn::{ClientConfig, Connection, ConnectionError, Endpoint};
use tokio::time::{Instant, timeout, timeout_at};

use super::BindError;
use super::close::{
    CLOSE_REASON_WAIT, CloseCode, EndReason, alert, close, distrust, is_code, names_another, says_busy, says_removed,
};
use super::endpoint::{ByPath, IDLE_MIN, client_config, client_endpoint, node_of};
use super::host_names::addresses_of;
use super::identity::{Identity, Subject, any_server_name, node_server_name};
use super::outbox::Outbox;
use super::stream::{GreetError, StreamReader, send_hello};
use super::{probe, tunnel};
use crate::api::{ConnectionLost, DialError, Response};
use crate::codec::client::{WireRequest, WireResponse, encode_request, split_response};
use crate::codec::frame::{ConnectionKind, Hello, MESSAGES_VERSION, PROTOCOL_VERSION};
use crate::raft::{ClusterId, ENTRY_VERSION_NEWEST, Lineage, NodeId, Registration, StorageId};

/// Longest time for which a closing client waits until the packets that close its connections are sent.
const CLOSE_WAIT: Duration = Duration::from_millis(3);

/// Makes connections to nodes. Cheap to clone; all clones share one socket per address family.
#[derive(Clone)]
pub struct Dialer {
    ipv4: Endpoint,
    /// None when the machine has no IPv6.
    ipv6: Option<Endpoint>,
    config: ByPath<ClientConfig>,
    identity: Arc<Identity>,
}

impl Dialer {
    /// Must be called inside a tokio runtime.
    pub fn new(identity: Identity) -> Result<Dialer, BindError> {
        let (ipv4, config) = client_endpoint(&identity, (Ipv4Addr::UNSPECIFIED, 0).into())?;
        let ipv6 = client_endpoint(&identity, (Ipv6Addr::UNSPECIFIED, 0).into()).ok().map(|(endpoint, _)| endpoint);
        Ok(Dialer { ipv4, ipv6, config, identity: Arc::new(identity) })
    }

    /// A dialer with the same identity and sockets of its own.
    pub(crate) fn with_new_port(&self) -> Result<Dialer, BindError> {
        Dialer::new(Identity::clone(&self.identity))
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
            let dialled = self.dial_any(&[entrance], node.into(), cluster, (deadline, timeout)).await;
            return dialled.map_err(|error| match (error, address.parse()) {
                (DialError::Timeout { after, .. }, Ok(address)) => DialError::Timeout { address, after },
                (error, _) => error,
            });
        }
        let found = resolve(address, deadline).await?;
        self.dial_any(&found, node.into(), cluster, (deadline, timeout)).await
    }

    /// Connects to the first of the addresses of a node at which it answers: it may listen on only one of them.
    pub(super) async fn dial_any(
        &self,
        found: &[SocketAddr],
        node: Option<NodeId>,
        cluster: ClusterId,
        (deadline, timeout): (Instant, Duration),
    ) -> Result<ClientConnection, DialError> {
        let mut failure = None;
        for (tried, address) in found.iter().enumerate() {
            let now = Instant::now();
            let share = deadline.saturating_duration_since(now) / (found.len() - tried) as u32;
            match self.connect_by(now + share, *address, node, cluster, timeout).await {
                Ok(connection) => return Ok(connection),
                // A node that rejects this client tells its user more than an address without a node.
                Err(error) => failure = failure.filter(DialError::is_denied).or(Some(error)),
            }
        }
        Err(failure.expect("a name has at least one address"))
    }

    async fn connect_by(
        &self,
        deadline: Instant,
        address: SocketAddr,
        node: Option<NodeId>,
        cluster: ClusterId,
        after: Duration,
    ) -> Result<ClientConnection, DialError> {
        tokio::select! {
            result = timeout_at(deadline, self.connect(address, node, cluster)) => match result {
                Ok(result) => result,
                Err(_) => Err(DialError::Timeout { address, after }),
            },
            () = probe::until_refused(address) => Err(DialError::Unreachable { address }),
        }
    }

    /// Closes all connections, and waits a little until the nodes were informed.
    pub async fn close(self) {
        for endpoint in [Some(self.ipv4), self.ipv6].into_iter().flatten() {
            endpoint.close(CloseCode::Done.number().into(), b"");
            // Only the packet has to leave. Waiting until the connection has drained would cost each command a tenth of
            // a second; a node that is not informed drops the connection when it has been idle long enough.
            let _ = timeout(CLOSE_WAIT, endpoint.wait_idle()).await;
        }
    }

    async fn connect(
        &self,
        address: SocketAddr,
        node: Option<NodeId>,
        cluster: ClusterId,
    ) -> Result<ClientConnection, DialError> {
        let name = node.map_or_else(|| any_server_name(cluster), |id| node_server_name(cluster, id));
        let endpoint = match (address, &self.ipv6) {
            (SocketAddr::V6(_), Some(ipv6)) => ipv6,
            _ => &self.ipv4,
        };
        let renewed = self.identity.successor(jiff::Timestamp::now()).and_then(|next| client_config(&next).ok());
        let config = renewed.as_ref().unwrap_or(&self.config);
        let config = if tunnel::is_set(cluster) { config.for_network() } else { config.to(address) };
        let connection = endpoint
            .connect_with(config, address, &name)
            .map_err(|error| DialError::Address { address, because: error.to_string() })?
            .await
            .map_err(|error| handshake_error(address, error))?;
        match greet(&connection, node, cluster).await {
            Ok(connected) => Ok(connected),
            Err(Some(because)) => {
                close(&connection, CloseCode::Refused, &because);
                Err(DialError::WrongNode { address, because })
            }
            Err(None) => Err(dial_error(address, connection.closed().await)),
        }
    }
}

/// All addresses of a name, at least one.
pub(super) async fn resolve(address: &str, deadline: Instant) -> Result<Vec<SocketAddr>, DialError> {
    let found = timeout_at(deadline, addresses_of(address)).await;
    let found = found.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
    found.map_err(|source| DialError::Resolve { address: address.to_owned(), source })
}

/// The hello in both directions. `Err(None)`: the connection is closing, and its close carries the reason.
async fn greet(
    connection: &Connection,
    node: Option<NodeId>,
    cluster: ClusterId,
) -> Result<ClientConnection, Option<String>> {
    let (mut send, receive) = connection.open_bi().await.map_err(|_| None)?;
    let hello = Hello {
        version: PROTOCOL_VERSION,
        kind: ConnectionKind::Client,
        messages: MESSAGES_VERSION,
        cluster,
        node: NodeId::default(),
        storage: StorageId::default(),
        expected: StorageId::default(),
        speaks: ENTRY_VERSION_NEWEST,
        advertised: String::new(),
        lineage: Lineage::default(),
        registered: Registration::default(),
        client_url: String::new(),
    };
    send_hello(&mut send, &hello).await;
    let mut reader = StreamReader::new(receive);
    let hello = reader.hello().await.map_err(|error| match error {
        GreetError::EndReason => None,
        error => Some(error.to_string()),
    })?;
    let name = node_of(connection).map_err(Some)?;
    let Subject::Node(id) = name.subject else {
        return Err(Some(format!("{} is not a node", name.subject)));
    };
    if name.cluster != cluster || hello.node != id || node.is_some_and(|node| node != id) {
        return Err(Some(format!("{} of cluster {}", id.numbered(), name.cluster)));
    }
    let outbox = Arc::new(Outbox::default());
    let writer = outbox.clone();
    tokio::spawn(async move { writer.write_to(send, None).await });
    Ok(ClientConnection {
        node: id,
        connection: connection.clone(),
        outbox,
        messages: hello.messages,
        reader,
        responses: 0,
    })
}

/// One connection to one node. Dropping it closes it.
pub struct ClientConnection {
    node: NodeId,
    connection: Connection,
    outbox: Arc<Outbox>,
    /// Which requests the node understands, as its hello says.
    messages: u8,
    reader: StreamReader,
    /// Number of responses so far.
    responses: u64,
}

impl ClientConnection {
    /// Whether the node has reset the stream as unused, and each request that it has read was answered. All others
    /// then had no effect.
    pub(crate) fn was_unused(&self) -> bool {
        self.reader.reset == Some(self.responses)
    }

    /// The node at the other end.
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// Queues requests and never waits. Requests that are sent while an earlier batch is being written join the next
    /// one. The caller bounds the queue by the number of requests it keeps in flight. After an error none of these were
    /// sent.
    pub fn send(&self, requests: impl IntoIterator<Item: Into<WireRequest>>) -> Result<(), ConnectionLost> {
        if let Some(lost) = self.close_reason() {
            return Err(lost);
        }
        self.outbox.put(|out| {
            out.put(|out| {
                for request in requests {
                    encode_request(request, self.messages, out);
                }
            });
        });
        self.outbox.wake();
        Ok(())
    }

    /// Bytes of requests that have not been sent yet.
    pub fn waiting_bytes(&self) -> usize {
        self.outbox.held_bytes()
    }

    /// Waits for the connection's end. Cancel safe.
    pub async fn closed(&self) -> ConnectionLost {
        lost(&self.connection.closed().await)
    }

    /// Why the connection has ended; none while it is open.
    pub fn close_reason(&self) -> Option<ConnectionLost> {
        self.connection.close_reason().map(|error| lost(&error))
    }

    /// The next responses, at least one. Cancel safe. After an error there will be no more.
    pub async fn responses(&mut self) -> Result<Vec<Response>, ConnectionLost> {
        Ok(self.wire_responses().await?.into_iter().map(Response::from).collect())
    }

    /// As `responses`, with responses for which `Answer` has no variant, and with the facts that nodes add to their
    /// statuses.
    pub async fn wire_responses(&mut self) -> Result<Vec<WireResponse>, ConnectionLost> {
        loop {
            let mut batch = Vec::new();
            loop {
                match split_response(&mut self.reader.buffer) {
                    Ok(Some(response)) => batch.push(response),
                    Ok(None) => break,
                    Err(error) => {
                        let because = error.to_string();
                        close(&self.connection, CloseCode::Protocol, &because);
                        return Err(ConnectionLost::Protocol { because });
                    }
                }
            }
            if !batch.is_empty() {
                self.responses += batch.len() as u64;
                return Ok(batch);
            }
            if !self.reader.fill().await {
                if self.reader.reset.is_some() {
                    return Err(ConnectionLost::ClosedByNode { because: "it was not used".to_owned() });
                }
                return Err(match timeout(CLOSE_REASON_WAIT, self.connection.closed()).await {
                    Ok(error) => lost(&error),
                    Err(_) => ConnectionLost::ClosedByNode { because: "it ended the stream".to_owned() },
                });
            }
        }
    }
}

impl Drop for ClientConnection {
    fn drop(&mut self) {
        close(&self.connection, CloseCode::Done, "");
    }
}

fn lost(error: &ConnectionError) -> ConnectionLost {
    match error {
        ConnectionError::TimedOut => ConnectionLost::TimedOut,
        ConnectionError::Reset => ConnectionLost::Reset,
        ConnectionError::LocallyClosed => ConnectionLost::ClosedHere,

        ConnectionError::ApplicationClosed(close) => {
            ConnectionLost::ClosedByNode { because: String::from_utf8_lossy(&close.reason).into_owned() }
        }
        error if says_busy(error) => ConnectionLost::ClosedByNode { because: EndReason(error).to_string() },
        error => ConnectionLost::Protocol { because: EndReason(error).to_string() },
    }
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
        return DialError::RefusedCertificate { address, because: alert.to_owned() };
    }
    if let Some(because) = distrust(&error) {
        return match names_another(&error) {
            true => DialError::WrongNode { address, because },
            false => DialError::Untrusted { address, because },
        };
    }
    match &error {
        ConnectionError::ApplicationClosed(close) => {
            let because = match says_removed(&error) {
                true => EndReason(&error).to_string(),
                false => String::from_utf8_lossy(&close.reason).into_owned(),
            };
            match is_code(close, CloseCode::Refused) || says_removed(&error) {
                true => DialError::RefusedCertificate { address, because },
                false => DialError::Refused { address, because },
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
