//! Packets that are late or lost on purpose, as on a slow or lossy network.
//!
//! This happens at the UDP socket below QUIC, so that QUIC notices, repairs and slows down as it does on a real
//! network. Faults are keyed by the address of the peer. They affect only the clients that `isolation` names, so that the
//! user can still reach the node. While no fault is set, a packet costs one look at an atomic.

use core::task::{Context, Waker};
use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};
use std::io::IoSliceMut;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, Weak};
use std::time::Instant;

use quinn::udp::{EcnCodepoint, RecvMeta, Transmit};
use raftctl_kv::api::InjectedFaults;
use tokio::sync::Notify;
use tokio::time::timeout_at;

use crate::socket::Socket;

/// Maximum size of the late packets, in bytes; more are lost, as at a router whose queue is full.
const HELD_BYTES_MAX: usize = 32 << 20;

/// The fault of one direction of a link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct PacketFault {
    late: Duration,
    jitter: Duration,
    loss_per_million: u32,
}

/// Directions of packets, as this node sees them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Direction {
    In,
    Out,
}

/// A packet that a fault holds up, or that QUIC has not read yet.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Packet {
    direction: Direction,
    peer: SocketAddr,
    /// The address of this node.
    own: Option<IpAddr>,
    ecn: Option<EcnCodepoint>,
    bytes: Box<[u8]>,
}

/// The faults of a socket, and the packets that they hold up.
#[derive(Debug, Default)]
pub(crate) struct PacketFaults {
    socket: OnceLock<Weak<Socket>>,
    is_on: AtomicBool,
    state: Mutex<State>,
    /// Notified when a packet is held that is due before all others, and when faults change.
    changed: Notify,
}

#[derive(Debug, Default)]
struct State {
    faults: BTreeMap<(Direction, SocketAddr), PacketFault>,
    /// Addresses whose packets are all lost, each with its number of `Silenced`.
    silenced: BTreeMap<SocketAddr, usize>,
    /// By the time at which they are due, and then in their order.
    held: BTreeMap<(Instant, u64), Packet>,
    held_bytes: usize,
    next: u64,
    /// When the newest packet of a link is due: packets of a link never overtake each other.
    newest: BTreeMap<(Direction, SocketAddr), Instant>,
    /// Packets that QUIC can read now.
    arrived: VecDeque<Packet>,
    reader: Option<Waker>,
    is_task_running: bool,
}

/// All packets from and to an address are lost until this is dropped.
pub(crate) struct Silenced(Arc<PacketFaults>, SocketAddr);

impl Drop for Silenced {
    fn drop(&mut self) {
        let mut state = self.0.lock();
        state.silenced.entry(self.1).and_modify(|count| *count -= 1);
        state.silenced.retain(|_, count| *count > 0);
        self.0.switch_off_if_idle(&state);
    }
}

impl PacketFaults {
    pub(crate) fn silence(self: &Arc<Self>, address: SocketAddr) -> Silenced {
        *self.lock().silenced.entry(plain(address)).or_default() += 1;
        self.is_on.store(true, Ordering::Relaxed);
        Silenced(Arc::clone(self), plain(address))
    }

    /// Whether there are faults, or packets that they still hold up.
    pub(crate) fn are_on(&self) -> bool {
        self.is_on.load(Ordering::Relaxed)
    }

    /// Sets the socket through which late packets leave.
    pub(crate) fn use_socket(&self, socket: &Arc<Socket>) {
        let is_first = self.socket.set(Arc::downgrade(socket)).is_ok();
        assert!(is_first, "a node has one socket");
    }

    /// That socket, while it is open.
    pub(crate) fn socket(&self) -> Option<Arc<Socket>> {
        self.socket.get()?.upgrade()
    }

    /// Replaces all faults. They apply to packets that come from the addresses `from` or go to the addresses `to`. Must
    /// be called inside a tokio runtime.
    pub(crate) fn set(self: &Arc<Self>, faults: &InjectedFaults, from: &[SocketAddr], to: &[SocketAddr]) {
        let InjectedFaults { late, jitter, loss_per_million, .. } = *faults;
        let fault = PacketFault { late, jitter, loss_per_million };
        let links = from.iter().map(|peer| (Direction::In, plain(*peer)));
        let links = links.chain(to.iter().map(|peer| (Direction::Out, plain(*peer))));
        let mut state = self.lock();
        state.faults = links.filter(|_| fault != PacketFault::default()).map(|link| (link, fault)).collect();
        if !state.faults.is_empty() {
            self.is_on.store(true, Ordering::Relaxed);
            if !core::mem::replace(&mut state.is_task_running, true) {
                tokio::spawn(pass_on_due_packets(self.clone()));
            }
        }
        drop(state);
        self.changed.notify_one();
    }

    /// Takes the packets that QUIC sends, if their link has a fault. Returns whether it has.
    pub(crate) fn take_sent(&self, transmit: &Transmit<'_>) -> bool {
        let mut state = self.lock();
        let link = (Direction::Out, plain(transmit.destination));
        if !state.faults.contains_key(&link) {
            return state.silenced.contains_key(&link.1);
        }
        let size = transmit.segment_size.unwrap_or(transmit.contents.len()).max(1);
        for bytes in transmit.contents.chunks(size) {
            let (peer, own, ecn) = (transmit.destination, transmit.src_ip, transmit.ecn);
            self.hold(&mut state, link, Packet { direction: Direction::Out, peer, own, ecn, bytes: bytes.into() });
        }
        true
    }

    /// Takes the packets that the socket has received.
    pub(crate) fn take_received(&self, buffers: &[IoSliceMut<'_>], meta: &[RecvMeta]) {
        let mut state = self.lock();
        for (buffer, meta) in buffers.iter().zip(meta) {
            let link = (Direction::In, plain(meta.addr));
            if state.silenced.contains_key(&link.1) {
                continue;
            }
            for bytes in buffer[..meta.len].chunks(meta.stride.max(1)) {
                let (peer, own, ecn) = (meta.addr, meta.dst_ip, meta.ecn);
                let packet = Packet { direction: Direction::In, peer, own, ecn, bytes: bytes.into() };
                match state.faults.contains_key(&link) {
                    true => self.hold(&mut state, link, packet),
                    false => state.arrived.push_back(packet),
                }
            }
        }
    }

    /// Hands packets that have arrived to QUIC. Returns their number. If it is zero, the reader is woken when a packet
    /// arrives.
    pub(crate) fn deliver(
        &self,
        context: &Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        meta: &mut [RecvMeta],
    ) -> usize {
        let mut state = self.lock();
        let mut count = 0;
        for (buffer, meta) in buffers.iter_mut().zip(meta) {
            let Some(packet) = state.arrived.pop_front() else { break };
            let len = packet.bytes.len().min(buffer.len());
            buffer[..len].copy_from_slice(&packet.bytes[..len]);
            *meta = RecvMeta { addr: packet.peer, len, stride: len, ecn: packet.ecn, dst_ip: packet.own };
            count += 1;
        }
        state.reader = (count == 0).then(|| context.waker().clone());
        self.switch_off_if_idle(&state);
        count
    }

    fn hold(&self, state: &mut State, link: (Direction, SocketAddr), packet: Packet) {
        let fault = state.faults[&link];
        let is_lost = rand::random_range(0..1_000_000) < fault.loss_per_million;
        if is_lost || state.held_bytes + packet.bytes.len() > HELD_BYTES_MAX {
            return;
        }
        let due = Instant::now() + fault.late + fault.jitter.mul_f64(rand::random::<f64>());
        let due = state.newest.get(&link).map_or(due, |newest| due.max(*newest));
        state.newest.insert(link, due);
        let is_first = state.held.first_key_value().is_none_or(|((first, _), _)| due < *first);
        state.held_bytes += packet.bytes.len();
        state.next += 1;
        let place = (due, state.next);
        state.held.insert(place, packet);
        if is_first {
            self.changed.notify_one();
        }
    }

    /// Passes on the packets that are due. Returns the time at which the next one is due, `Some(None)` if no packet is
    /// held, and `None` once there are neither faults nor packets.
    fn pass_on(&self) -> Option<Option<Instant>> {
        let socket = self.socket();
        let (mut state, now) = (self.lock(), Instant::now());
        while let Some(entry) = state.held.first_entry().filter(|entry| entry.key().0 <= now) {
            let packet = entry.remove();
            state.held_bytes -= packet.bytes.len();
            match (packet.direction, &socket) {
                (Direction::In, _) => state.arrived.push_back(packet),
                (Direction::Out, Some(socket)) => socket.send_late(&packet.transmit()),
                (Direction::Out, None) => {}
            }
        }
        if !state.arrived.is_empty()
            && let Some(reader) = state.reader.take()
        {
            reader.wake();
        }
        let next = state.held.first_key_value().map(|((due, _), _)| *due);
        if socket.is_none() || next.is_none() && state.faults.is_empty() {
            (state.is_task_running, state.newest) = (false, BTreeMap::new());
            self.switch_off_if_idle(&state);
            return None;
        }
        Some(next)
    }

    /// Lets the socket work without this file once no packet is held any more.
    fn switch_off_if_idle(&self, state: &State) {
        if !state.is_task_running && state.arrived.is_empty() && state.silenced.is_empty() {
            self.is_on.store(false, Ordering::Relaxed);
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no holder of this lock panics")
    }
}

/// Passes packets on when they are due, until there are no faults and no packets.
async fn pass_on_due_packets(faults: Arc<PacketFaults>) {
    while let Some(due) = faults.pass_on() {
        match due {
            // Another packet may be due earlier.
            Some(due) => drop(timeout_at(due.into(), faults.changed.notified()).await),
            None => faults.changed.notified().await,
        }
    }
}

impl Packet {
    fn transmit(&self) -> Transmit<'_> {
        Transmit { destination: self.peer, ecn: self.ecn, contents: &self.bytes, segment_size: None, src_ip: self.own }
    }
}

/// The address, with an IPv4-mapped IPv6 address as plain IPv4.
fn plain(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

#[cfg(test)]
mod tests {
    use core::future::poll_fn;
    use std::net::{Ipv4Addr, UdpSocket};

    use quinn::AsyncUdpSocket as _;
    use raftctl_kv::api::CutLinks;
    use tokio::time::timeout;

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(30);

    /// A node's socket and the socket of a peer that is connected with it.
    fn pair() -> (Arc<Socket>, Arc<PacketFaults>, UdpSocket) {
        let bound = || UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).expect("a loopback port is free");
        let faults = Arc::new(PacketFaults::default());
        let socket = Arc::new(Socket::new(bound(), faults.clone()).expect("it can be watched"));
        faults.use_socket(&socket);
        let peer = bound();
        peer.connect(socket.local_addr().expect("it has an address")).expect("there is a way");
        peer.set_read_timeout(Some(TIMEOUT)).expect("sockets have timeouts");
        (socket, faults, peer)
    }

    fn faults(late_ms: u64, jitter_ms: u64, loss_per_million: u32) -> InjectedFaults {
        let mut faults = InjectedFaults { links: CutLinks::default(), ..InjectedFaults::default() };
        (faults.late, faults.jitter) = (Duration::from_millis(late_ms), Duration::from_millis(jitter_ms));
        faults.loss_per_million = loss_per_million;
        faults
    }

    async fn receive(socket: &Socket) -> Vec<u8> {
        let mut bytes = vec![0; 1 << 16];
        let mut meta = [RecvMeta::default()];
        let received = poll_fn(|context| socket.poll_recv(context, &mut [IoSliceMut::new(&mut bytes)], &mut meta));
        assert_eq!(timeout(TIMEOUT, received).await.expect("something comes").expect("it can be read"), 1);
        bytes.truncate(meta[0].len);
        bytes
    }

    fn send(socket: &Socket, to: &UdpSocket, contents: &[u8], segment_size: Option<usize>) {
        let destination = to.local_addr().expect("it has an address");
        let transmit = Transmit { destination, ecn: None, contents, segment_size, src_ip: None };
        socket.try_send(&transmit).expect("loopback takes it");
    }

    #[tokio::test]
    async fn late_packets_arrive_in_order_in_both_directions() {
        let (socket, packets, peer) = pair();
        let address = [peer.local_addr().expect("it has an address")];
        packets.set(&faults(40, 20, 0), &address, &address);
        let start = Instant::now();
        for number in 0..20 {
            peer.send(&[number, 0]).expect("loopback takes it");
        }
        for number in 0..20 {
            assert_eq!(receive(&socket).await, [number, 0]);
        }
        assert!(start.elapsed() >= Duration::from_millis(40));
        let start = Instant::now();
        send(&socket, &peer, &[1, 1, 2, 2, 3], Some(2));
        // The runtime has to run while the peer waits.
        let read = tokio::task::spawn_blocking(move || {
            let mut bytes = [0; 9];
            let sizes = [(); 3].map(|()| peer.recv(&mut bytes).expect("it comes"));
            (sizes, peer)
        });
        let (sizes, peer) = read.await.expect("it does not panic");
        assert_eq!(sizes, [2, 2, 1], "packets that were sent at once stay apart");
        assert!(start.elapsed() >= Duration::from_millis(40) && packets.are_on());
        packets.set(&InjectedFaults::default(), &[], &[]);
        timeout(TIMEOUT, async {
            while packets.are_on() {
                tokio::task::yield_now().await;
            }
        })
        .await
        .expect("nothing is held any more");
        peer.send(&[7, 7]).expect("loopback takes it");
        assert_eq!(receive(&socket).await, [7, 7]);
    }

    #[tokio::test]
    async fn only_packets_of_the_named_peer_are_lost() {
        let (socket, packets, peer) = pair();
        let other = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).expect("a loopback port is free");
        other.connect(socket.local_addr().expect("it has an address")).expect("there is a way");
        packets.set(&faults(0, 0, 1_000_000), &[peer.local_addr().expect("it has an address")], &[]);
        peer.send(&[1, 1]).expect("loopback takes it");
        other.send(&[2, 2]).expect("loopback takes it");
        assert_eq!(receive(&socket).await, [2, 2]);
        packets.set(&InjectedFaults::default(), &[], &[]);
        peer.send(&[3, 3]).expect("loopback takes it");
        assert_eq!(receive(&socket).await, [3, 3]);
    }

    #[tokio::test]
    async fn the_memory_for_late_packets_is_bounded() {
        let (socket, packets, peer) = pair();
        packets.set(&faults(2_000, 0, 0), &[], &[peer.local_addr().expect("it has an address")]);
        for _ in 0..HELD_BYTES_MAX / (1 << 15) + 9 {
            send(&socket, &peer, &[5; 1 << 15], None);
        }
        assert_eq!(packets.lock().held_bytes, HELD_BYTES_MAX);
    }
}
