//! One peer: the two connections to it, the lanes on them, and the task that owns each connection.
//!
//! Exactly one task owns each of the two connections, whichever side made it (`connector`), so a peer's events come in
//! order: up, messages, down. A newer connection replaces the older. Every message is checked against the certificate
//! of its connection.
//!
//! Two processes may show the same peer certificate when its data directory was copied: `peer_start` decides which one
//! may speak for the peer.

use core::sync::atomic::{AtomicU64, Ordering};
use core::time::Duration;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use bytes::{Bytes, BytesMut};
use quinn::{Connection, ConnectionError, SendStream};
use raftctl_kv::codec::PeerMessage;
use raftctl_kv::codec::contacts::ExitPort;
use raftctl_kv::codec::frame::{ConnectionKind, FrameError, Hello, split_frame};
use raftctl_kv::codec::peer::{PEER_FRAME_BYTES_MAX, PeerError, decode, encode, encode_head, encoded_bytes};
use raftctl_raft::{Message, NodeId, Registration, StorageId};
use tokio::sync::{Notify, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::carrier::Carrier;
use crate::close::{
    CLOSE_REASON_WAIT, CloseCode, EndReason, REMOVED, REPLACED, alert, close, is_code, rustls_error, says_removed,
};
use crate::connector::PeerConnector;
use crate::endpoint::chain_of;
use crate::greeting::{outgrown, too_old};
use crate::outbox::{Outbox, WriteEnd};
use crate::peer_start::{Objection, RegisteredStart, close_replaced, may_replace, refuse_copy, says_copied, start_of};
use crate::probe;
use crate::shared::Shared;
use crate::stream::{StreamReader, StreamWriter};
use crate::trust::Trust;
use crate::validity::explain_times;
use crate::{PeerAddress, TransportEvent};

/// Reason for closing a connection after the other side has ended only a stream.
const ENDED_STREAM: &str = "a stream was ended";

/// Pause before a node dials a peer again that has refused it because a copy of its directory runs.
const COPIED_PAUSE: Duration = Duration::from_secs(2);

/// State of one peer.
pub(crate) struct PeerSlot {
    pub(crate) id: NodeId,
    /// The peer's entry in the configuration; none for a newcomer, which is not dialled.
    peer_address: watch::Sender<Option<PeerAddress>>,
    registered: RegisteredStart,
    lanes: Mutex<Lanes>,
    /// Number of messages that were dropped because there was no connection.
    pub(crate) unsent: AtomicU64,
    /// Notified by each heartbeat, which shows that the peer leads.
    pub(crate) heartbeats: Notify,
    /// The TCP port at which this node notices the end of the peer's process: see `exit_notice`.
    exit_port: watch::Sender<Option<ExitPort>>,
}

/// Where messages to the peer go now. None while there is no connection.
#[derive(Default)]
struct Lanes {
    consensus: Option<ConsensusLanes>,
    /// The bulk lane, and the start of the peer's directory that it is connected with.
    bulk: Option<(StorageId, Arc<Outbox>)>,
}

#[derive(Clone)]
struct ConsensusLanes {
    connection: Connection,
    control: Arc<Outbox>,
    append: Arc<Outbox>,
    /// The id that the peer's data directory was created with, and the id of its present start.
    storage: StorageId,
    start: StorageId,
}

/// A connection whose hello has been accepted on both sides.
pub(crate) struct Link {
    pub(crate) connection: Connection,
    /// The hello of the other side.
    pub(crate) hello: Hello,
    pub(crate) first: (SendStream, StreamReader),
    /// The append lane; consensus connections only.
    pub(crate) second: Option<(SendStream, StreamReader)>,
}

/// Which lane a message takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Lane {
    Datagram,
    Control,
    Append,
    Bulk,
}

impl PeerSlot {
    pub(crate) fn new(id: NodeId, peer_address: Option<PeerAddress>) -> PeerSlot {
        let registered = peer_address.as_ref().map(|peer| peer.registered).unwrap_or_default();
        PeerSlot {
            id,
            peer_address: watch::Sender::new(peer_address),
            registered: RegisteredStart::of(registered),
            lanes: Mutex::default(),
            unsent: AtomicU64::new(0),
            heartbeats: Notify::new(),
            exit_port: watch::Sender::new(None),
        }
    }

    /// Address of the peer and the data directory that it must have; none for a newcomer.
    pub(crate) fn peer_address(&self) -> Option<PeerAddress> {
        self.peer_address.borrow().clone()
    }

    /// The peer's name for users.
    pub(crate) fn name(&self) -> String {
        self.peer_address.borrow().as_ref().map_or_else(|| self.id.numbered(), |peer| peer.name.clone())
    }

    pub(crate) fn set_peer_address(&self, peer_address: Option<&PeerAddress>) {
        let address = |peer: Option<&PeerAddress>| peer.map(|peer| peer.address.clone());
        self.peer_address.send_if_modified(|now| {
            let has_moved = address(now.as_ref()) != address(peer_address);
            *now = peer_address.cloned();
            has_moved
        });
        if let Some(PeerAddress { registered, .. }) = peer_address {
            self.registered.set(*registered);
        }
    }

    /// Receives each later change of the address.
    pub(crate) fn address_changes(&self) -> watch::Receiver<Option<PeerAddress>> {
        self.peer_address.subscribe()
    }

    pub(crate) fn exit_port(&self) -> watch::Receiver<Option<ExitPort>> {
        self.exit_port.subscribe()
    }

    pub(crate) fn set_exit_port(&self, port: Option<ExitPort>) {
        self.exit_port.send_if_modified(|now| core::mem::replace(now, port.clone()) != port);
    }

    pub(crate) fn is_up(&self) -> bool {
        let lanes = self.lanes.lock().expect("no holder of this lock panics");
        lanes.consensus.is_some() || lanes.bulk.is_some()
    }

    pub(crate) fn consensus_connection(&self) -> Option<Connection> {
        let lanes = self.lanes.lock().expect("no holder of this lock panics");
        lanes.consensus.as_ref().map(|lanes| lanes.connection.clone())
    }

    /// None without a connection.
    pub(crate) fn round_trip(&self) -> Option<Duration> {
        let lanes = self.lanes.lock().expect("no holder of this lock panics");
        lanes.consensus.as_ref().map(|lanes| lanes.connection.rtt())
    }

    /// The address of the peer's packets: that of its connection, or else the one in the configuration.
    pub(crate) fn remote_address(&self) -> Option<SocketAddr> {
        let lanes = self.lanes.lock().expect("no holder of this lock panics");
        let connected = lanes.consensus.as_ref().map(|lanes| lanes.connection.remote_address());
        connected.or_else(|| self.peer_address()?.address.parse().ok())
    }

    /// Queues a message in its lane, or drops it: Raft sends again. `limits`: messages and bytes per lane.
    pub(crate) fn send(&self, mut message: PeerMessage, limits: (usize, usize)) {
        let lanes = self.lanes.lock().expect("no holder of this lock panics");
        let Some(consensus) = &lanes.consensus else {
            self.unsent.fetch_add(1, Ordering::Relaxed);
            return;
        };
        // The message is for the process at the end of this connection, which may be a later start than the
        // configuration knows.
        message.envelope.to_storage = consensus.storage;
        let size = encoded_bytes(&message);
        let outbox = match lane_of(&message) {
            Lane::Datagram => {
                if send_datagram(&consensus.connection, &message, size) {
                    return;
                }
                &consensus.control
            }
            Lane::Control => &consensus.control,
            Lane::Append => &consensus.append,
            Lane::Bulk => match &lanes.bulk {
                Some((start, bulk)) if *start == consensus.start => bulk,
                _ => &consensus.append,
            },
        };
        outbox.offer(size, limits, |out| encode(message, out));
    }

    pub(crate) fn flush(&self) {
        let lanes = self.lanes.lock().expect("no holder of this lock panics");
        if let Some(consensus) = &lanes.consensus {
            consensus.control.wake();
            consensus.append.wake();
        }
        if let Some((_, bulk)) = &lanes.bulk {
            bulk.wake();
        }
    }

    /// The outboxes of the consensus connection, if that is up.
    pub(crate) fn consensus_outboxes(&self) -> Vec<(Connection, Arc<Outbox>)> {
        let lanes = self.lanes.lock().expect("no holder of this lock panics");
        let Some(ConsensusLanes { connection, control, append, .. }) = &lanes.consensus else { return Vec::new() };
        vec![(connection.clone(), control.clone()), (connection.clone(), append.clone())]
    }

    /// Whether the consensus connection, if there is one, is with this start of the peer's directory.
    pub(crate) fn is_connected_with(&self, start: StorageId) -> bool {
        let lanes = self.lanes.lock().expect("no holder of this lock panics");
        lanes.consensus.as_ref().is_none_or(|lanes| lanes.start == start)
    }

    /// Why the sender of this hello, which has the peer's certificate, may not speak for the peer; none when it may.
    pub(crate) fn objection(&self, hello: &Hello) -> Option<Objection> {
        self.registered.objection(hello, &self.name())
    }

    /// The peer's newest start that is known to be registered for good; zero if none is known.
    pub(crate) fn committed_start(&self) -> Registration {
        self.registered.committed()
    }

    /// Takes over the registration in an accepted hello: the peer may know of a later one than this node.
    pub(crate) fn learn(&self, hello: &Hello) {
        if let Some(shown) = hello.lineage.evidence() {
            self.registered.learn(shown);
        }
    }
}

/// Heartbeats are periodic and may be lost; votes and other control messages must not wait behind entries.
fn lane_of(message: &PeerMessage) -> Lane {
    match &message.envelope.message {
        Message::Heartbeat(_) | Message::HeartbeatReply(_) => Lane::Datagram,
        Message::Append(_) | Message::Snapshot(_) if message.bulk => Lane::Bulk,
        Message::Append(_) | Message::AppendReply(_) | Message::Snapshot(_) | Message::SnapshotReply(_) => Lane::Append,
        Message::Vote(_)
        | Message::VoteReply(_)
        | Message::TimeoutNow(_)
        | Message::ReadIndex(_)
        | Message::ReadIndexReply(_)
        | Message::EntriesLost(_)
        | Message::EntriesLostReply(_) => Lane::Control,
    }
}

/// False when the message must take a stream instead.
fn send_datagram(connection: &Connection, message: &PeerMessage, size: usize) -> bool {
    if connection.max_datagram_size().is_none_or(|most| size > most) {
        return false;
    }
    let mut out = BytesMut::with_capacity(size);
    encode_head(message, &mut out);
    connection.send_datagram(out.freeze()).is_ok()
}

/// Owns the connections of one kind with one peer, one at a time, until the peer is removed.
pub(crate) async fn keep_peer(
    shared: Arc<Shared>,
    slot: Arc<PeerSlot>,
    kind: ConnectionKind,
    accepted: mpsc::Receiver<Link>,
) {
    let mut connector = PeerConnector::new(shared.clone(), slot.clone(), kind, accepted);
    let mut next = connector.next(false).await;
    while let Some(link) = next {
        let since = Instant::now();
        next = match run(&shared, &slot, kind, link, &mut connector).await {
            Outcome::Replaced(link) => Some(*link),
            Outcome::Removed => None,
            outcome @ (Outcome::Lost | Outcome::Copied) => {
                if matches!(outcome, Outcome::Copied) {
                    sleep(COPIED_PAUSE).await;
                }
                connector.on_lost(since.elapsed());
                connector.next(false).await
            }
        };
    }
}

/// Returns when the certificate at the other end is from an authority that is no longer trusted.
async fn distrusted(connection: &Connection, trusted: &mut watch::Receiver<Trust>) {
    if trusted.wait_for(|trust| !trust.still_accepts(&chain_of(connection))).await.is_err() {
        core::future::pending().await
    }
}

/// What the peer's task does after a connection.
enum Outcome {
    Replaced(Box<Link>),
    Lost,
    /// The peer has refused this node, because it is connected with another copy of this node's directory.
    Copied,
    /// The peer was removed.
    Removed,
}

/// How one of a connection's tasks ended.
enum LaneEnd {
    /// All was written after `finish`; the connection continues.
    Finished,
    /// The stream is gone, and the connection is gone or soon will be.
    Lost,
    Violation {
        code: CloseCode,
        because: String,
    },
}

/// Runs a connection to its end.
async fn run(
    shared: &Arc<Shared>,
    slot: &Arc<PeerSlot>,
    kind: ConnectionKind,
    link: Link,
    connector: &mut PeerConnector,
) -> Outcome {
    let connection = link.connection.clone();
    let address = connection.remote_address();
    let _metered = shared.peer_meter.opened(Carrier::Quic(connection.clone()));
    let peer = slot.id;
    let hello = link.hello.clone();
    if let Some(objection) = slot.objection(&hello) {
        refuse_copy(shared, peer, (&connection, &hello), &objection).await;
        return Outcome::Lost;
    }
    slot.learn(&hello);
    if kind == ConnectionKind::Consensus {
        if connector.is_other_start(start_of(&hello)) {
            shared.report(TransportEvent::PeerGone { peer }).await;
        }
        let Hello { advertised, speaks, lineage, client_url, registered: own_start, .. } = hello.clone();
        shared
            .report(TransportEvent::PeerUp { peer, address, advertised, speaks, lineage, client_url, own_start })
            .await;
    }
    let mut tasks = start_lanes(shared, slot, kind, link);
    let End { mut outcome, because, is_gone, is_removed } =
        end_of(shared, &connection, (slot, &hello), &mut tasks, connector).await;
    stop_lanes(slot, kind);
    // Delivers what arrived before the end: the last message of a node that stops may be its most important one.
    // Readers of a closed connection end by themselves.
    tasks.writers.shutdown().await;
    while tasks.readers.join_next().await.is_some() {}
    if kind == ConnectionKind::Consensus {
        if is_removed {
            connector.report_removal().await;
        }
        if is_gone {
            shared.report(TransportEvent::PeerGone { peer }).await;
        }
        shared.report(TransportEvent::PeerDown { peer, because, distrust: None }).await;
        if let Some((is_outdated, because)) = connection.close_reason().as_ref().and_then(says_copied) {
            shared.report(TransportEvent::RefusedAsCopy { by: peer, is_outdated, because }).await;
            outcome = Outcome::Copied;
        }
    }
    outcome
}

/// How a connection ended.
struct End {
    outcome: Outcome,
    because: String,
    /// The other process is certainly gone.
    is_gone: bool,
    /// The other side says that this node was removed.
    is_removed: bool,
}

/// Waits for the end of a connection, and closes it unless it is closed already. The watch for the end of the peer's
/// process outlives the rounds of the loop, so that a new configuration does not interrupt it.
async fn end_of(
    shared: &Shared,
    connection: &Connection,
    (slot, hello): (&PeerSlot, &Hello),
    tasks: &mut LaneTasks,
    connector: &mut PeerConnector,
) -> End {
    let ended = |because: String| End { outcome: Outcome::Lost, because, is_gone: false, is_removed: false };
    let close_with = |code, because: String| {
        close(connection, code, &because);
        ended(because)
    };
    let (peer, kind, start) = (slot.id, hello.kind, start_of(hello));
    let (mut trusted, mut entry_version) = (shared.trusted.subscribe(), shared.entry_version.subscribe());
    let mut registered = slot.registered.changes();
    let mut gone = core::pin::pin!(probe::until_gone(connection, slot, shared));
    loop {
        tokio::select! {
            error = connection.closed() => {
                let (is_gone, is_removed) = (announces_end(&error), says_removed(&error));
                return End { is_gone, is_removed, ..ended(EndReason(&error).to_string()) };
            }
            () = &mut gone, if kind == ConnectionKind::Consensus => {
                let because = format!("nothing listens at {} any more", connection.remote_address());
                return End { is_gone: true, ..close_with(CloseCode::Done, because) };
            }
            next = connector.next(true) => return match next {
                Some(link)
                    if start_of(&link.hello) != start && !may_replace(shared, slot, (connection, hello), &link).await =>
                {
                    continue;
                }
                Some(link) => {
                    let is_gone = connection.close_reason().is_some_and(|error| announces_end(&error));
                    let outcome = Outcome::Replaced(Box::new(link));
                    End { outcome, is_gone, ..close_with(CloseCode::Replaced, REPLACED.to_owned()) }
                }
                None if shared.roster().is_removed(peer) => {
                    End { outcome: Outcome::Removed, ..close_with(CloseCode::Removed, REMOVED.to_owned()) }
                }
                // A newcomer that had to make room for another one; it may connect again.
                None => End { outcome: Outcome::Removed, ..close_with(CloseCode::Busy, "too many connections".to_owned()) },
            },
            Ok(()) = registered.changed() => if let Some(objection) = slot.objection(hello) {
                return ended(close_replaced(shared, peer, (connection, hello), objection).await);
            },
            // The leader may have raised the version just when this peer came back with an older program.
            version = outgrown(hello, &mut entry_version) => {
                let because = too_old(&slot.name(), hello, version);
                shared.report_refusal(Some(peer), connection.remote_address(), because.clone()).await;
                return close_with(CloseCode::Refused, because);
            }
            () = distrusted(connection, &mut trusted) => {
                let because = "its certificate was issued by a CA that is no longer trusted";
                return close_with(CloseCode::Refused, because.to_owned());
            }
            Some(end) = next_end(tasks) => match end {
                LaneEnd::Finished => {}
                // Either the close with its reason is on its way, or the other side has ended only the stream.
                LaneEnd::Lost => if timeout(CLOSE_REASON_WAIT, connection.closed()).await.is_err() {
                    return close_with(CloseCode::Protocol, ENDED_STREAM.to_owned());
                },
                LaneEnd::Violation { code, because } => {
                    shared.report_refusal(Some(peer), connection.remote_address(), because.clone()).await;
                    return close_with(code, because);
                }
            },
        }
    }
}

/// Whether the other process has announced its end, which it does with a reason. When a process only drops a
/// connection, QUIC sends the same code without a reason. After a reset, the other process may still run: it may have
/// given up the connection while this node was paused.
fn announces_end(error: &ConnectionError) -> bool {
    matches!(error, ConnectionError::ApplicationClosed(close)
        if is_code(close, CloseCode::Stopping) && !close.reason.is_empty())
}

/// The tasks of one connection.
struct LaneTasks {
    readers: JoinSet<LaneEnd>,
    writers: JoinSet<LaneEnd>,
}

async fn next_end(tasks: &mut LaneTasks) -> Option<LaneEnd> {
    let end = tokio::select! {
        Some(end) = tasks.readers.join_next() => end,
        Some(end) = tasks.writers.join_next() => end,
        else => return None,
    };
    Some(end.expect("lane tasks neither panic nor are aborted"))
}

fn start_lanes(shared: &Arc<Shared>, slot: &Arc<PeerSlot>, kind: ConnectionKind, link: Link) -> LaneTasks {
    let bulk = kind == ConnectionKind::Bulk;
    let (storage, start) = (link.hello.storage, start_of(&link.hello));
    let mut tasks = LaneTasks { readers: JoinSet::new(), writers: JoinSet::new() };
    let mut lane = |(send, reader): (SendStream, StreamReader)| {
        let outbox = Arc::new(Outbox::default());
        tasks.writers.spawn(write_lane(shared.clone(), slot.id, outbox.clone(), send));
        tasks.readers.spawn(read_lane(shared.clone(), slot.clone(), reader, bulk.then_some(start)));
        outbox
    };
    let first = lane(link.first);
    let second = link.second.map(lane);
    let mut lanes = slot.lanes.lock().expect("no holder of this lock panics");
    match second {
        Some(append) => {
            tasks.readers.spawn(read_datagrams(shared.clone(), slot.clone(), link.connection.clone()));
            let (connection, control) = (link.connection, first);
            lanes.consensus = Some(ConsensusLanes { connection, control, append, storage, start });
        }
        None => lanes.bulk = Some((start, first)),
    }
    tasks
}

fn stop_lanes(slot: &PeerSlot, kind: ConnectionKind) {
    let mut lanes = slot.lanes.lock().expect("no holder of this lock panics");
    match kind {
        ConnectionKind::Consensus => lanes.consensus = None,
        ConnectionKind::Bulk | ConnectionKind::Client => lanes.bulk = None,
    }
}

async fn write_lane(shared: Arc<Shared>, peer: NodeId, outbox: Arc<Outbox>, stream: SendStream) -> LaneEnd {
    let overflows = async {
        loop {
            // Reported once the lane moves again: a probe sent earlier would be dropped as well.
            outbox.until_written().await;
            if outbox.take_overflowed() {
                shared.report(TransportEvent::PeerOverflow { peer }).await;
            }
        }
    };
    tokio::select! {
        end = outbox.write_to(StreamWriter::Quic(stream), None) => match end {
            WriteEnd::Finished => LaneEnd::Finished,
            WriteEnd::Lost | WriteEnd::Stalled => LaneEnd::Lost,
        },
        () = overflows => unreachable!("a loop without an exit does not end"),
    }
}

/// `bulk`: the peer's start at the end of a bulk connection; none for a consensus connection. Messages of a bulk
/// connection count only while the consensus connection is with the same start.
async fn read_lane(
    shared: Arc<Shared>,
    slot: Arc<PeerSlot>,
    mut reader: StreamReader,
    bulk: Option<StorageId>,
) -> LaneEnd {
    loop {
        loop {
            match reader.frame(PEER_FRAME_BYTES_MAX) {
                Ok(Some(_)) if bulk.is_some_and(|start| !slot.is_connected_with(start)) => {}
                Ok(Some(frame)) => {
                    if let Err(violation) = deliver(&shared, &slot, frame, bulk.is_some()).await {
                        return violation.into();
                    }
                }
                Ok(None) => break,
                Err(error) => return Violation::Frame(error).into(),
            }
        }
        if !reader.fill().await {
            return LaneEnd::Lost;
        }
    }
}

async fn read_datagrams(shared: Arc<Shared>, slot: Arc<PeerSlot>, connection: Connection) -> LaneEnd {
    while let Ok(datagram) = connection.read_datagram().await {
        let mut rest = BytesMut::from(datagram);
        loop {
            match split_frame(&mut rest, PEER_FRAME_BYTES_MAX) {
                Ok(Some(frame)) => {
                    if let Err(violation) = deliver(&shared, &slot, frame, false).await {
                        return violation.into();
                    }
                }
                Ok(None) if rest.is_empty() => break,
                Ok(None) => return Violation::CutDatagram.into(),
                Err(error) => return Violation::Frame(error).into(),
            }
        }
    }
    LaneEnd::Lost
}

/// Why a peer's bytes are not accepted.
#[derive(Debug, thiserror::Error)]
enum Violation {
    #[error("a frame cannot be read: {0}")]
    Frame(FrameError),
    #[error("a datagram ends within a frame")]
    CutDatagram,
    #[error("a message cannot be read: {0}")]
    Message(PeerError),
    #[error("a message claims to be from {}, the certificate is of {}", .claimed.numbered(), .actual.numbered())]
    Sender { claimed: NodeId, actual: NodeId },
    #[error("a message is for {}, this node is {}", .to.numbered(), .local.numbered())]
    Receiver { to: NodeId, local: NodeId },
}

impl From<Violation> for LaneEnd {
    fn from(violation: Violation) -> LaneEnd {
        let code = match violation {
            Violation::Sender { .. } | Violation::Receiver { .. } => CloseCode::WrongSender,
            Violation::Frame(_) | Violation::CutDatagram | Violation::Message(_) => CloseCode::Protocol,
        };
        LaneEnd::Violation { code, because: violation.to_string() }
    }
}

/// Decodes, checks and delivers one message. An empty frame has only opened a lane, and is dropped.
async fn deliver(shared: &Shared, slot: &PeerSlot, frame: Bytes, bulk: bool) -> Result<(), Violation> {
    if frame.is_empty() {
        return Ok(());
    }
    let mut message = decode(frame).map_err(Violation::Message)?;
    message.bulk = bulk;
    let (from, to) = (message.envelope.from, message.envelope.to);
    if from != slot.id {
        shared.count_refused();
        return Err(Violation::Sender { claimed: from, actual: slot.id });
    }
    if to != shared.local {
        shared.count_refused();
        return Err(Violation::Receiver { to, local: shared.local });
    }
    if matches!(message.envelope.message, Message::Heartbeat(_)) {
        slot.heartbeats.notify_one();
    }
    shared.report(TransportEvent::Peer(message)).await;
    Ok(())
}

/// Why a handshake of a node or client that dialled this one has failed, if that is worth reporting: only refused
/// certificates are.
pub(crate) fn handshake_refusal(error: &ConnectionError) -> Option<String> {
    match (rustls_error(error).map(|reason| explain_times(reason, false)), alert(error)) {
        (Some(because), _) => Some(format!("its certificate is not acceptable: {because}")),
        (None, Some(alert)) => Some(format!("it refused this node's certificate: {alert}")),
        (None, None) => None,
    }
}
