//! Serves one client connection, from its first request to its last answer.
//!
//! A client has one stream. All requests that arrive with one read become one event. Answers wait in an outbox and
//! leave at the end of the event loop's turn. When a client sends requests faster than it reads answers, the node stops
//! reading from it, and refuses its open reads and watches as busy, which the client repeats. Only if other answers
//! pile up, too, does the node close the connection.

use core::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use core::time::Duration;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use bytes::{Bytes, BytesMut};
use raftctl_kv::api::{Answer, ClientId, Refused, Request, RequestBody, Response};
use raftctl_kv::codec::client::{Arrived, RequestReader, encode_response};
use raftctl_kv::codec::frame::FrameError;
use raftctl_kv::codec::segment::Signal;
use raftctl_memory::{PIECE_BYTES, Purpose};
use raftctl_raft::NodeId;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use crate::TransportEvent;
use crate::admission::{Client, check_again};
use crate::budget::Grant;
use crate::carrier::Carrier;
use crate::close::{CLOSE_REASON_WAIT, CloseCode, REMOVED};
use crate::courier::Courier;
use crate::endpoint::client_window;
use crate::identity::{CertificateFacts, Subject};
use crate::isolation::silence_if_isolated;
use crate::offload::run_movable;
use crate::outbox::{Outbox, WriteEnd};
use crate::own_waker::with_own_waker;
use crate::session_memory::{NoAnswerMemory, SessionMemory};
use crate::shared::Shared;
use crate::stream::{StreamReader, StreamWriter};

/// Interval between checks whether a waiting TLS client needs a ping. Two of them are half of the time after which the
/// client gives up.
const PING_CHECK_EVERY: Duration = Duration::from_millis(750);

/// Size of answers from which their connection moves to the answer thread, where it waits for the work of others.
const MOVING_BYTES_MIN: usize = 8 << 10;

/// Reason that a client gets when the cluster stops trusting its CA.
pub(crate) const DISTRUSTED: &str = "the CA of the certificate is no longer trusted";

/// A client connection as the event loop uses it.
pub(crate) struct ClientSlot {
    pub(crate) connection: Carrier,
    /// None if the connection is on the thread of the event loop.
    pub(crate) courier: Option<Courier>,
    /// Notified when bytes of a request have arrived.
    heard: Notify,
    /// Contents of the client's certificate.
    facts: CertificateFacts,
    pub(crate) outbox: Outbox,
    pub(crate) memory: SessionMemory,
    /// Estimated size of the answers that wait for the answer thread.
    pub(crate) unencoded_bytes: AtomicUsize,
    /// Whether its task should run on the answer thread.
    pub(crate) is_moved: AtomicBool,
    /// Requests delivered and not yet answered, without watches.
    open: AtomicUsize,
    /// Watches, by id. The replica bounds them, and no other request waits behind them.
    watches: Mutex<BTreeSet<u64>>,
    /// Size of the largest answer so far, in bytes, which the client may leave unread in addition to others.
    large_bytes: AtomicUsize,
    /// This client is in the list for the next flush.
    dirty: AtomicBool,
    /// The node wants no further requests of this client for now.
    is_paused: AtomicBool,
    /// The same, because too many of its requests wait for their turn.
    is_queue_full: AtomicBool,
    usage: Mutex<Usage>,
}

/// What decides whether a connection may be closed as unused.
#[derive(Default)]
struct Usage {
    /// Number of requests that were read.
    requests: u64,
    /// Number of checks since the last request that was not for the status.
    idle_checks: u8,
    /// Whether the client cannot tell this close from a failure.
    is_kept: bool,
    is_closed: bool,
}

/// Flow control of a client connection, for the event loop.
pub struct ClientFlow {
    pub(crate) slot: Arc<ClientSlot>,
    pub(crate) shared: Arc<Shared>,
}

impl ClientFlow {
    pub fn unread_bytes(&self) -> usize {
        self.slot.unread_bytes()
    }

    /// Whether the client has left more than its share of answers unread.
    pub fn is_behind(&self) -> bool {
        self.slot.is_behind(&self.shared)
    }

    /// Reserves the memory for the answer to a write.
    ///
    /// # Errors
    /// Other work has the memory.
    pub fn reserve_answer(&self, id: u64, bytes: usize) -> Result<(), NoAnswerMemory> {
        self.slot.memory.reserve_answer(id, bytes, tokio::time::Instant::now())
    }

    /// As `set_paused`, and independent of it.
    pub fn set_queue_full(&self, is_full: bool) {
        if self.slot.is_queue_full.swap(is_full, Ordering::Relaxed) && !is_full {
            self.slot.outbox.wake_waiter();
        }
    }

    /// Stops reading requests, or goes on.
    pub fn set_paused(&self, is_paused: bool) {
        if self.slot.is_paused.swap(is_paused, Ordering::Relaxed) && !is_paused {
            self.slot.outbox.wake_waiter();
        }
    }
}

impl ClientSlot {
    fn new(shared: &Shared, connection: Carrier, courier: Option<Courier>, facts: CertificateFacts) -> ClientSlot {
        let (open, watches, dirty) = (AtomicUsize::new(0), Mutex::default(), AtomicBool::new(false));
        let (outbox, large_bytes) = (Outbox::default(), AtomicUsize::new(0));
        let subject = &facts.name.subject;
        ClientSlot {
            memory: SessionMemory::new(
                shared.budget.account(&subject.to_string()),
                matches!(subject, Subject::Node(_)),
            ),
            connection,
            courier,
            heard: Notify::new(),
            facts,
            outbox,
            unencoded_bytes: AtomicUsize::new(0),
            is_moved: AtomicBool::new(false),
            open,
            watches,
            large_bytes,
            dirty,
            is_paused: AtomicBool::new(false),
            is_queue_full: AtomicBool::new(false),
            usage: Mutex::default(),
        }
    }

    /// Counts the checks at which nothing was open, and since which only the status was requested. After enough of them,
    /// it ends the connection if `may_end`, and returns true.
    fn close_if_unused(&self, may_end: bool) -> bool {
        let mut usage = self.usage.lock().expect("no holder of this lock panics");
        let is_idle = !usage.is_kept && self.open_requests() == 0 && self.outbox.held_bytes() == 0;
        usage.idle_checks = if is_idle { usage.idle_checks.saturating_add(1) } else { 0 };
        if usage.idle_checks <= IDLE_CHECKS || !may_end {
            return false;
        }
        if usage.is_closed {
            self.connection.close(CloseCode::Unused, "it was not used");
        } else {
            usage.is_closed = self.outbox.reset(usage.requests);
        }
        usage.idle_checks = 0;
        true
    }

    /// Closes the connection if `refusal` has a reason against its certificate.
    pub(crate) fn close_if_refused(&self, refusal: impl FnOnce(&CertificateFacts) -> Option<String>) {
        if let Some(because) = refusal(&self.facts) {
            self.connection.close(CloseCode::Refused, &because);
        }
    }

    /// A connection over TLS falls silent by itself.
    pub(crate) fn silence_if_isolated(&self, shared: &Shared) {
        if let Carrier::Quic(connection) = &self.connection {
            silence_if_isolated(shared, &self.facts, connection);
        }
    }

    /// Makes a client of the company's CA verify this node again. With an outdated `ca.pem`, it would otherwise fail only
    /// at some later reconnect.
    pub(crate) fn close_if_external(&self) {
        if self.facts.external.is_some() {
            self.connection.close(CloseCode::Replaced, "the CA of the cluster has been replaced");
        }
    }

    /// Closes the connection if the client is a node that `is_removed`. It waits a little, because the node may have
    /// requested its removal and must get that answer.
    pub(crate) fn close_if_removed(&self, is_removed: impl FnOnce(NodeId) -> bool) {
        let Subject::Node(id) = self.facts.name.subject else { return };
        if is_removed(id) {
            let connection = self.connection.clone();
            tokio::spawn(async move {
                let _ = timeout(CLOSE_REASON_WAIT, connection.closed()).await;
                connection.close(CloseCode::Refused, REMOVED);
            });
        }
    }

    /// Makes up for the request that an announcement lacks, because each response ends an open request.
    pub(crate) fn expect_announcement(&self) {
        self.open.fetch_add(1, Ordering::Relaxed);
    }

    /// Queues an answer. Returns true when this client is not yet in the list for the next flush.
    pub(crate) fn answer(&self, shared: &Shared, response: Response, grant: Grant) -> bool {
        self.end_request(shared, response.id);
        let held = if grant.bytes() == 0 {
            self.outbox.put(|out| out.put(|out| encode_response(response, out)))
        } else {
            let mut bytes = BytesMut::new();
            encode_response(response, &mut bytes);
            self.outbox.put(|out| out.push(with_grants(bytes, vec![grant])))
        };
        self.close_if_overfull(shared, held);
        !self.dirty.swap(true, Ordering::Relaxed)
    }

    /// Refuses a request that the node has not seen.
    fn refuse_unread(&self, shared: &Shared, id: u64, because: Refused) {
        shared.count_unreadable(because.code());
        let response = Response { id, answer: Answer::Refused(because) };
        self.outbox.put(|out| out.put(|out| encode_response(response, out)));
        self.outbox.wake();
    }

    /// Sends an answer that may exceed the limit of unread answers.
    pub(crate) fn send_huge(&self, shared: &Shared, response: Response, grant: Grant) {
        let id = response.id;
        let mut bytes = BytesMut::new();
        encode_response(self.refused_if_behind(shared, response), &mut bytes);
        self.large_bytes.fetch_max(bytes.len(), Ordering::Relaxed);
        self.end_request(shared, id);
        self.send_encoded(shared, with_grants(bytes, vec![grant]), 0);
    }

    pub(crate) fn send_offloaded(
        &self,
        shared: &Shared,
        responses: Vec<Response>,
        estimated_bytes: usize,
        grants: Vec<Grant>,
    ) {
        let mut bytes = BytesMut::with_capacity(estimated_bytes);
        for response in responses {
            self.end_request(shared, response.id);
            encode_response(response, &mut bytes);
        }
        self.send_encoded(shared, with_grants(bytes, grants), estimated_bytes);
    }

    /// Other threads encode before they take the lock of the outbox, for which the event loop would wait.
    fn send_encoded(&self, shared: &Shared, bytes: Bytes, estimated_bytes: usize) {
        // QUIC encrypts in a task of its own, and a connection thread does not delay the event loop.
        if bytes.len() >= MOVING_BYTES_MIN && self.connection.as_tls().is_some() && self.courier.is_none() {
            self.is_moved.store(true, Ordering::Relaxed);
        }
        let held = self.outbox.put(|out| {
            out.push(bytes);
            self.unencoded_bytes.fetch_sub(estimated_bytes, Ordering::Relaxed);
        });
        self.close_if_overfull(shared, held);
        self.wake();
    }

    pub(crate) fn unread_bytes(&self) -> usize {
        self.unencoded_bytes.load(Ordering::Relaxed) + self.outbox.held_bytes()
    }

    /// Replaces what was read by a refusal if the client has too much to read already.
    pub(crate) fn refused_if_behind(&self, shared: &Shared, response: Response) -> Response {
        match is_read(&response.answer) && self.is_behind(shared) {
            true => Response { id: response.id, answer: Answer::Refused(Refused::Busy) },
            false => response,
        }
    }

    /// Whether the client has left more than its share of answers unread.
    pub(crate) fn is_behind(&self, shared: &Shared) -> bool {
        let share = shared.budget.capacity().unread_bytes(shared.client_count());
        self.unread_bytes() > share.min(shared.limits.answer_bytes_max / 2)
    }

    fn end_request(&self, shared: &Shared, id: u64) {
        self.memory.end_request(id);
        let is_watch = self.watches.lock().expect("no holder of this lock panics").remove(&id);
        if !is_watch && self.open.fetch_sub(1, Ordering::Relaxed) == shared.limits.open_requests_max {
            self.outbox.wake_waiter();
        }
    }

    fn close_if_overfull(&self, shared: &Shared, held: usize) {
        if held > shared.limits.answer_bytes_max + self.large_bytes.load(Ordering::Relaxed) {
            self.connection.close(CloseCode::Unread, "too many answers were left unread");
        }
    }

    /// Delivers an event of this client. All of them take the same way, so they keep their order.
    async fn report(&self, shared: &Shared, event: TransportEvent) {
        match &self.courier {
            Some(courier) => courier.report(event).await,
            None => shared.report(event).await,
        }
    }

    pub(crate) fn flush(&self) {
        self.dirty.store(false, Ordering::Relaxed);
        self.wake();
    }

    fn wake(&self) {
        if self.is_moved.load(Ordering::Relaxed) { self.outbox.wake_writer() } else { self.outbox.wake() }
    }

    pub(crate) fn open_requests(&self) -> usize {
        self.open.load(Ordering::Relaxed) + self.watches.lock().expect("no holder of this lock panics").len()
    }

    fn may_read(&self, shared: &Shared) -> bool {
        self.open.load(Ordering::Relaxed) < shared.limits.open_requests_max
            && !self.usage.lock().expect("no holder of this lock panics").is_closed
            && !self.is_behind(shared)
            && !self.is_paused.load(Ordering::Relaxed)
            && !self.is_queue_full.load(Ordering::Relaxed)
    }
}

/// Lets one of the grants cover the encoded answers until they are sent, and ends the others.
fn with_grants(bytes: BytesMut, grants: Vec<Grant>) -> Bytes {
    let mut grant = grants.into_iter().find(|grant| grant.bytes() > 0).unwrap_or_default();
    grant.resize(bytes.len());
    grant.attach(bytes.freeze())
}

/// Whether the request has only read data, so that the client may send it again.
fn is_read(answer: &Answer) -> bool {
    use Answer::{Changes, Items, Value};
    matches!(answer, Value { .. } | Items { .. } | Changes { .. } | Answer::Found { .. })
}

/// Number of checks within the time for which a connection may be unused.
const IDLE_CHECKS: u8 = 30;

/// Maximum number of connections that one check ends. Thousands at once would stall the node and its clients.
const ENDED_MAX: usize = 256;

/// Closes unused connections while there are many: each costs a descriptor, or a ping every few seconds. Never returns.
pub(crate) async fn close_unused(shared: Arc<Shared>) {
    loop {
        shared.client_added.notified().await;
        let mut ended = 0;
        while shared.client_count() > shared.limits.client_connections_kept || ended > 0 {
            sleep(shared.limits.unused_time_max / u32::from(IDLE_CHECKS)).await;
            let clients = shared.clients.lock().expect("no holder of this lock panics");
            ended =
                clients.values().fold(0, |ended, slot| ended + usize::from(slot.close_if_unused(ended < ENDED_MAX)));
        }
    }
}

pub(crate) async fn serve(shared: &Arc<Shared>, client: Client, courier: Option<Courier>) {
    let Client { connection, address, facts, speaks, send, reader, room } = client;
    let metered = shared.client_meter.opened(connection.clone());
    shared.client_added.notify_one();
    let subject = facts.name.subject.clone();
    let certificate = Some(Box::new(facts.clone()));
    let id = ClientId(shared.next_client());
    let slot = Arc::new(ClientSlot::new(shared, connection.clone(), courier, facts));
    shared.clients.lock().expect("no holder of this lock panics").insert(id, slot.clone());
    slot.silence_if_isolated(shared);
    // A change of trust closes only the clients in that list, so this one may have missed it. Requests that came with
    // its hello must not be delivered either.
    if let Err(refusal) = check_again(shared, &connection, &slot.facts) {
        shared.clients.lock().expect("no holder of this lock panics").remove(&id);
        connection.close(refusal.code, &refusal.because);
        return connection.linger().await;
    }
    slot.report(
        shared,
        TransportEvent::ClientOpened { client: id, address: Some(address), subject, speaks, certificate },
    )
    .await;
    run_movable(shared, &slot, Box::pin(exchange(shared.clone(), id, slot.clone(), reader, send))).await;
    connection.close(CloseCode::Done, "");
    shared.clients.lock().expect("no holder of this lock panics").remove(&id);
    drop((room, metered));
    slot.report(shared, TransportEvent::ClientClosed { client: id }).await;
    connection.linger().await;
}

/// Reads requests and writes answers until the connection ends.
async fn exchange(shared: Arc<Shared>, id: ClientId, slot: Arc<ClientSlot>, reader: StreamReader, send: StreamWriter) {
    tokio::select! {
        biased;
        () = read_requests(&shared, id, &slot, reader) => {}
        () = with_own_waker(send_until_closed(&shared, &slot, send)) => {}
    }
}

async fn send_until_closed(shared: &Shared, slot: &ClientSlot, stream: StreamWriter) {
    tokio::select! {
        _ = slot.connection.closed() => {}
        () = ping_while_waiting(slot) => {}
        () = slot.memory.account.reclaimed() => {
            slot.connection.close(CloseCode::Unread, "the client was slow, and the node needed its memory");
        }
        end = slot.outbox.write_to(stream, Some((shared.limits.unread_time_max, &slot.memory.account))) => match end {
            WriteEnd::Stalled => slot.connection.close(CloseCode::Unread, "answers were left unread for too long"),
            // The close with the reason follows, unless the other side only stopped reading.
            WriteEnd::Finished | WriteEnd::Lost => {
                let _ = timeout(CLOSE_REASON_WAIT, slot.connection.closed()).await;
            }
        },
    }
}

/// Shows a TLS client that waits for an answer that this process runs. TCP cannot: the kernel of a paused process, or a
/// proxy, keeps the connection alive. Returns when the connection is broken.
async fn ping_while_waiting(slot: &ClientSlot) {
    let Some(tls) = slot.connection.as_tls() else { return core::future::pending().await };
    loop {
        if slot.open_requests() == 0 {
            slot.heard.notified().await;
        }
        let sent_bytes = tls.sent_bytes();
        sleep(PING_CHECK_EVERY).await;
        if tls.sent_bytes() == sent_bytes && !tls.signal(&Signal::Ping) {
            return;
        }
    }
}

/// Delivers requests until the stream ends. A client that ends its sending side still gets its answers, until it closes
/// the connection.
async fn read_requests(shared: &Shared, id: ClientId, slot: &ClientSlot, mut reader: StreamReader) {
    let mut requests = RequestReader::new(shared.max_value_size.load(Ordering::Relaxed));
    let (mut window, mut granted) = (None, None);
    loop {
        if let Carrier::Quic(connection) = &slot.connection {
            let share = client_window(shared.client_count());
            if window.replace(share) != Some(share) {
                connection.set_receive_window(share);
            }
        }
        if let Err(error) = deliver_requests(shared, id, slot, &mut requests, &mut reader, &mut granted).await {
            slot.connection.close(CloseCode::Protocol, &error.to_string());
            return;
        }
        while !slot.may_read(shared) {
            slot.outbox.until_written().await;
        }
        let before = reader.buffer.len();
        if !reader.fill().await {
            // Over TLS, the stream ends only with the connection.
            if let Carrier::Quic(connection) = &slot.connection {
                connection.closed().await;
            }
            return;
        }
        if granted.is_some() {
            slot.memory.account.note_moved(Purpose::Request, reader.buffer.len() - before);
        }
        slot.heard.notify_one();
    }
}

/// Takes all complete requests out of the buffer and delivers them as one event. `granted` is the memory for a long request
/// that is incomplete.
async fn deliver_requests(
    shared: &Shared,
    id: ClientId,
    slot: &ClientSlot,
    requests: &mut RequestReader,
    reader: &mut StreamReader,
    granted: &mut Option<Grant>,
) -> Result<(), FrameError> {
    let before = reader.buffer.len();
    let batch = take_requests(shared, slot, requests, reader)?;
    let granted_before = granted.take_if(|_| reader.buffer.len() < before);
    if granted_before.is_some() {
        // The rest would keep the large buffer alive while the connection is idle.
        reader.buffer = BytesMut::from(&reader.buffer[..]);
    }
    if !batch.is_empty() {
        slot.memory.admit_requests(&batch, granted_before).await;
        slot.report(shared, TransportEvent::ClientRequests { client: id, requests: batch }).await;
    }
    let is_closed = || slot.usage.lock().expect("no holder of this lock panics").is_closed;
    let awaited = requests.awaited_bytes(&reader.buffer);
    if let Some(bytes) = awaited.filter(|bytes| *bytes >= PIECE_BYTES && granted.is_none() && !is_closed()) {
        match slot.memory.admit_long_request(bytes).await {
            Ok(grant) => *granted = Some(grant),
            Err(because) => {
                slot.usage.lock().expect("no holder of this lock panics").requests += 1;
                slot.refuse_unread(shared, requests.skip_awaited(&mut reader.buffer).expect("it has begun"), because);
            }
        }
    }
    Ok(())
}

fn take_requests(
    shared: &Shared,
    slot: &ClientSlot,
    requests: &mut RequestReader,
    reader: &mut StreamReader,
) -> Result<Vec<Request>, FrameError> {
    let (mut batch, mut usage) = (Vec::new(), slot.usage.lock().expect("no holder of this lock panics"));
    requests.set_max_value_size(shared.max_value_size.load(Ordering::Relaxed));
    // After that close, the client sends its requests again.
    while !usage.is_closed
        && let Some(arrived) = requests.next(&mut reader.buffer)?
    {
        usage.requests += 1;
        match arrived {
            Arrived::Request(request) => {
                if !matches!(request.ask, RequestBody::Status) {
                    usage.idle_checks = 0;
                }
                batch.push(request);
            }
            Arrived::Refused { id, because } => slot.refuse_unread(shared, id, because),
        }
    }
    if !batch.is_empty() {
        let of_watch = |request: &Request| matches!(request.ask, RequestBody::Watch { .. }).then_some(request.id);
        let watches: Vec<u64> = batch.iter().filter_map(of_watch).collect();
        slot.open.fetch_add(batch.len() - watches.len(), Ordering::Relaxed);
        if !watches.is_empty() {
            slot.watches.lock().expect("no holder of this lock panics").extend(watches);
        }
    }
    Ok(batch)
}
