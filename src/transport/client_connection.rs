//! A client's end of its connection to one node, which carries batches of requests and responses.

use core::pin::Pin;
use core::time::Duration;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use quinn::ConnectionError;
use raftctl_kv::api::{ConnectionLost, Request, Response};
use raftctl_kv::codec::client::{encode_request, split_response};
use raftctl_kv::codec::frame::{ConnectionKind, Hello, MESSAGES_VERSION, MESSAGES_VERSION_OF_ORDER, PROTOCOL_VERSION};
use raftctl_raft::{ClusterId, ENTRY_VERSION_NEWEST, Lineage, NodeId, Registration, StorageId};
use tokio::task::AbortHandle;
use tokio::time::{Instant, Sleep, sleep, timeout};

use crate::carrier::Carrier;
use crate::close::{CLOSE_REASON_WAIT, CloseCode, EndReason, says_busy};
use crate::endpoint::IDLE_MIN;
use crate::greeting::check_version;
use crate::outbox::Outbox;
use crate::stream::{GreetError, StreamReader};
use crate::tls::TlsConnection;

/// Interval between checks whether a node that owes an answer over TLS has sent anything.
const SILENCE_CHECK_EVERY: Duration = Duration::from_millis(500);

/// The hello in both directions. `Err(None)`: the connection is closing, and its close carries the reason.
pub(crate) async fn greet(
    connection: &Carrier,
    node: NodeId,
    cluster: ClusterId,
) -> Result<ClientConnection, Option<String>> {
    let (mut send, mut reader) = connection.stream().await.ok_or(None)?;
    let hello = Hello {
        version: PROTOCOL_VERSION,
        kind: ConnectionKind::Client,
        messages: MESSAGES_VERSION,
        cluster,
        node: NodeId::default(),
        storage: StorageId::default(),
        speaks: ENTRY_VERSION_NEWEST,
        advertised: String::new(),
        lineage: Lineage::default(),
        registered: Registration::default(),
        client_url: String::new(),
    };
    send.send_hello(&hello).await;
    let hello = reader.hello().await.map_err(|error| match error {
        GreetError::EndReason => None,
        error => Some(error.to_string()),
    })?;
    check_version(&hello).map_err(|because| Some(format!("the node {because}")))?;
    if hello.node != node {
        return Err(Some(format!("the certificate is of {}, the hello of {}", node.numbered(), hello.node.numbered())));
    }
    let outbox = Arc::new(Outbox::default());
    let writer = outbox.clone();
    let writer = tokio::spawn(async move { writer.write_to(send, None).await }).abort_handle();
    Ok(ClientConnection {
        node,
        cluster,
        connection: connection.clone(),
        outbox,
        messages: hello.messages,
        reader,
        writer,
        requests: AtomicU64::new(0),
        responses: 0,
        silence: Silence { check: Box::pin(sleep(SILENCE_CHECK_EVERY)), received_bytes: 0, lasted: Duration::ZERO },
    })
}

/// One connection to one node. Dropping it closes it.
pub struct ClientConnection {
    node: NodeId,
    cluster: ClusterId,
    connection: Carrier,
    outbox: Arc<Outbox>,
    /// Which requests the node understands, as its hello says.
    messages: u8,
    reader: StreamReader,
    /// The task that writes what the stream did not accept at once. It normally sleeps.
    writer: AbortHandle,
    /// Numbers of requests and of responses so far.
    requests: AtomicU64,
    responses: u64,
    silence: Silence,
}

/// The idle timeout of a TLS connection. It counts checks, so that a pause of this process is not blamed on the node.
struct Silence {
    check: Pin<Box<Sleep>>,
    received_bytes: u64,
    lasted: Duration,
}

impl Silence {
    /// Returns when neither an answer nor a ping has come for `IDLE_MIN`. Cancel safe.
    async fn until_too_long(&mut self, tls: &TlsConnection) {
        while self.lasted < IDLE_MIN {
            self.check.as_mut().await;
            self.check.as_mut().reset(Instant::now() + SILENCE_CHECK_EVERY);
            let before = core::mem::replace(&mut self.received_bytes, tls.received_bytes());
            self.lasted =
                if self.received_bytes == before { self.lasted + SILENCE_CHECK_EVERY } else { Duration::ZERO };
        }
    }
}

impl ClientConnection {
    /// Whether the node has reset the stream as unused, and each request that it has read was answered. All others
    /// then had no effect.
    pub fn was_unused(&self) -> bool {
        self.reader.reset == Some(self.responses)
    }

    /// Whether the node checks the order of writes.
    pub fn checks_order(&self) -> bool {
        self.messages >= MESSAGES_VERSION_OF_ORDER
    }

    /// The node at the other end.
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// The cluster of that node: the one that was dialled, or a successor.
    pub fn cluster(&self) -> ClusterId {
        self.cluster
    }

    /// Queues requests and never waits. Requests that are sent while an earlier batch is being written join the next
    /// one. The caller bounds the queue by the number of requests it keeps in flight. After an error none of these were
    /// sent.
    pub fn send(&self, requests: impl IntoIterator<Item = Request>) -> Result<(), ConnectionLost> {
        if let Some(lost) = self.close_reason() {
            return Err(lost);
        }
        self.outbox.put(|out| {
            out.put(|out| {
                for request in requests {
                    encode_request(request, out);
                    self.requests.fetch_add(1, Ordering::Relaxed);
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

    /// Waits for the connection's end. Over TCP, only `responses` notices an end that the node causes. Cancel safe.
    pub async fn closed(&self) -> ConnectionLost {
        lost(&self.connection.closed().await)
    }

    /// Why the connection has ended; none while it is open.
    pub fn close_reason(&self) -> Option<ConnectionLost> {
        self.connection.close_reason().map(|error| lost(&error))
    }

    /// The next responses, at least one. Cancel safe. After an error there will be no more.
    pub async fn responses(&mut self) -> Result<Vec<Response>, ConnectionLost> {
        loop {
            let mut batch = Vec::new();
            loop {
                match split_response(&mut self.reader.buffer) {
                    Ok(Some(response)) => batch.push(response),
                    Ok(None) => break,
                    Err(error) => {
                        let because = error.to_string();
                        self.connection.close(CloseCode::Protocol, &because);
                        return Err(ConnectionLost::Protocol { because });
                    }
                }
            }
            if !batch.is_empty() {
                self.responses += batch.len() as u64;
                return Ok(batch);
            }
            if !self.fill().await {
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

    /// As `StreamReader::fill`, but gives up on a silent node. QUIC does that by itself.
    async fn fill(&mut self) -> bool {
        let is_waiting = *self.requests.get_mut() > self.responses;
        let Some(tls) = self.connection.as_tls().filter(|_| is_waiting) else { return self.reader.fill().await };
        tokio::select! {
            biased;
            is_filled = self.reader.fill() => is_filled,
            () = self.silence.until_too_long(tls) => {
                tls.end_with(ConnectionError::TimedOut);
                false
            }
        }
    }
}

impl Drop for ClientConnection {
    fn drop(&mut self) {
        self.writer.abort();
        self.connection.close(CloseCode::Done, "");
    }
}

pub(crate) fn lost(error: &ConnectionError) -> ConnectionLost {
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
