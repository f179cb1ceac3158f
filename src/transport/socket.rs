//! The UDP socket of a node or a client, for QUIC.
//!
//! Tokio's socket also waits for room to send. The kernel reports such room after every packet that has left, which
//! wakes a process that has just fallen asleep. This socket waits for room only when a packet could not be sent.

use core::cell::RefCell;
use core::pin::Pin;
use core::task::{Context, Poll, ready};
use std::io::{self, IoSliceMut};
use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use quinn::udp::{RecvMeta, Transmit, UdpSocketState};
use quinn::{AsyncUdpSocket, UdpPoller};
use raftctl_system::sockets::drop_short_datagrams;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use crate::endpoint::UDP_PAYLOAD_BYTES_MAX;
use crate::packet_faults::PacketFaults;

/// Length of the shortest datagram that the kernel passes on. Shorter ones are not QUIC packets but probes for a
/// listener (`probe`), and are dropped without waking the process.
const PACKET_BYTES_MIN: u32 = 2;

#[derive(Debug)]
pub(crate) struct Socket {
    readable: AsyncFd<UdpSocket>,
    state: UdpSocketState,
    /// The last packet could not be sent.
    is_full: AtomicBool,
    /// The last read has filled all buffers.
    may_have_more: AtomicBool,
    /// Bytes sent and received.
    bytes: AtomicU64,
    faults: Arc<PacketFaults>,
    /// Whether QUIC has only small buffers for this socket: see `for_client`.
    has_small_buffers: bool,
}

impl Socket {
    /// Must be called inside a tokio runtime.
    pub(crate) fn new(socket: UdpSocket, faults: Arc<PacketFaults>) -> io::Result<Socket> {
        socket.set_nonblocking(true)?;
        // If the kernel refuses the filter, probes are read and dropped instead.
        let _ = drop_short_datagrams(&socket, PACKET_BYTES_MIN);
        let state = UdpSocketState::new((&socket).into())?;
        let readable = watch(socket, Interest::READABLE)?;
        Ok(Socket {
            readable,
            state,
            is_full: AtomicBool::new(false),
            may_have_more: AtomicBool::new(false),
            bytes: AtomicU64::new(0),
            faults,
            has_small_buffers: false,
        })
    }

    /// A socket for one connection of a client. QUIC would reserve 2 MB for it, because the kernel may join datagrams.
    /// So it reads into a buffer that all sockets of its thread share, and hands out smaller pieces.
    pub(crate) fn for_client(socket: UdpSocket) -> io::Result<Socket> {
        Ok(Socket { has_small_buffers: true, ..Socket::new(socket, Arc::default())? })
    }

    fn poll_in_pieces(
        &self,
        context: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        meta: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        thread_local! {
            static SHARED: RefCell<[Vec<u8>; 2]> = RefCell::new([(); 2].map(|()| vec![0; usize::from(u16::MAX)]));
        }
        SHARED.with_borrow_mut(|shared| {
            // With room for two, a single datagram shows that no further read is needed.
            let (mut joined, mut found) =
                (shared.each_mut().map(|buffer| IoSliceMut::new(buffer)), [RecvMeta::default(); 2]);
            let room = buffers.len().min(joined.len());
            let count = ready!(self.poll_kernel(context, &mut joined[..room], &mut found[..room]))?;
            let pieces = joined.iter().zip(&found[..count]).flat_map(|(bytes, whole)| {
                let size_max = usize::from(UDP_PAYLOAD_BYTES_MAX);
                let size = size_max - size_max % whole.stride.clamp(1, size_max);
                bytes[..whole.len].chunks(size).map(|piece| (piece, RecvMeta { len: piece.len(), ..*whole }))
            });
            // The buffers hold all pieces for every usual packet size. Further ones count as lost.
            let mut filled = 0;
            for ((piece, about), buffer) in pieces.zip(buffers) {
                buffer[..piece.len()].copy_from_slice(piece);
                meta[filled] = about;
                filled += 1;
            }
            Poll::Ready(Ok(filled))
        })
    }

    /// Sends a packet that an injected fault has delayed. If there is no room, it is lost, as on a network.
    pub(crate) fn send_late(&self, transmit: &Transmit<'_>) {
        let _ = self.state.send(self.readable.get_ref().into(), transmit);
    }

    /// Whether packets may wait that the last read had no room for.
    pub(crate) fn may_have_more(&self) -> bool {
        self.may_have_more.load(Ordering::Relaxed)
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    fn poll_kernel(
        &self,
        context: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        meta: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        self.may_have_more.store(false, Ordering::Relaxed);
        loop {
            let mut ready = ready!(self.readable.poll_read_ready(context))?;
            if let Ok(received) = ready.try_io(|socket| self.state.recv(socket.get_ref().into(), buffers, meta)) {
                let is_filled = received.as_ref().is_ok_and(|count| *count == buffers.len());
                self.may_have_more.store(is_filled, Ordering::Relaxed);
                // The kernel had no more, so another read would only say that.
                if received.is_ok() && !is_filled {
                    ready.clear_ready();
                }
                let bytes: usize = received.iter().flat_map(|count| &meta[..*count]).map(|one| one.len).sum();
                self.bytes.fetch_add(bytes as u64, Ordering::Relaxed);
                return Poll::Ready(received);
            }
        }
    }
}

fn watch(socket: UdpSocket, interest: Interest) -> io::Result<AsyncFd<UdpSocket>> {
    #[expect(deprecated, reason = "a socket that is owned stays open")]
    AsyncFd::with_interest(socket, interest)
}

impl AsyncUdpSocket for Socket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Box::pin(Room { socket: self, writable: None })
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        self.bytes.fetch_add(transmit.contents.len() as u64, Ordering::Relaxed);
        if self.faults.are_on() && self.faults.take_sent(transmit) {
            return Ok(());
        }
        let sent = self.state.send(self.readable.get_ref().into(), transmit);
        let is_full = sent.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock);
        if is_full {
            self.is_full.store(true, Ordering::Relaxed);
        }
        sent
    }

    fn poll_recv(
        &self,
        context: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        meta: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        if self.has_small_buffers {
            return self.poll_in_pieces(context, buffers, meta);
        }
        if !self.faults.are_on() {
            return self.poll_kernel(context, buffers, meta);
        }
        while let Poll::Ready(received) = self.poll_kernel(context, buffers, meta) {
            let count = received?;
            self.faults.take_received(&buffers[..count], &meta[..count]);
        }
        match self.faults.deliver(context, buffers, meta) {
            0 => Poll::Pending,
            count => Poll::Ready(Ok(count)),
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.readable.get_ref().local_addr()
    }

    fn may_fragment(&self) -> bool {
        self.state.may_fragment()
    }

    fn max_transmit_segments(&self) -> usize {
        self.state.max_gso_segments()
    }

    fn max_receive_segments(&self) -> usize {
        if self.has_small_buffers {
            return 1;
        }
        // QUIC reserves 32 times this many of the largest datagrams. The kernel joins up to 64 datagrams, but never
        // more bytes than one could have.
        self.state.gro_segments().min(usize::from(u16::MAX.div_ceil(UDP_PAYLOAD_BYTES_MAX)))
    }
}

/// Waits until a socket has room to send, if the last packet could not be sent.
#[derive(Debug)]
struct Room {
    socket: Arc<Socket>,
    /// The same socket, registered while this waits for room.
    writable: Option<AsyncFd<UdpSocket>>,
}

impl UdpPoller for Room {
    fn poll_writable(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if !self.socket.is_full.load(Ordering::Relaxed) {
            self.writable = None;
            return Poll::Ready(Ok(()));
        }
        if self.writable.is_none() {
            self.writable = Some(watch(self.socket.readable.get_ref().try_clone()?, Interest::WRITABLE)?);
        }
        let writable = self.writable.as_ref().expect("it was just made");
        let has_room = ready!(writable.poll_write_ready(context)).map(drop);
        self.writable = None;
        self.socket.is_full.store(false, Ordering::Relaxed);
        Poll::Ready(has_room)
    }
}

#[cfg(test)]
mod tests {
    use core::future::poll_fn;
    use core::time::Duration;
    use std::net::Ipv4Addr;

    use tokio::time::timeout;

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(30);

    fn bound() -> UdpSocket {
        UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).expect("a loopback port is free")
    }

    async fn receive(socket: &Socket) -> Vec<u8> {
        let mut bytes = vec![0; 1 << 16];
        let mut meta = [RecvMeta::default()];
        let received = poll_fn(|context| socket.poll_recv(context, &mut [IoSliceMut::new(&mut bytes)], &mut meta));
        assert_eq!(timeout(TIMEOUT, received).await.expect("something comes").expect("it can be read"), 1);
        bytes.truncate(meta[0].len);
        bytes
    }

    #[tokio::test]
    async fn probes_are_dropped_and_packets_of_quic_are_not() {
        let socket = Socket::new(bound(), Arc::default()).expect("it can be watched");
        let other = bound();
        other.connect(socket.local_addr().expect("it has an address")).expect("there is a way");
        for bytes in [&[0][..], &[0], &[1, 2], &[0], &[3; 1_200]] {
            other.send(bytes).expect("loopback takes it");
        }
        assert_eq!(receive(&socket).await, [1, 2]);
        assert_eq!(receive(&socket).await, [3; 1_200]);
    }

    #[tokio::test]
    async fn a_sender_waits_for_room_only_after_a_packet_could_not_be_sent() {
        let socket = Arc::new(Socket::new(bound(), Arc::default()).expect("it can be watched"));
        let mut room = socket.clone().create_io_poller();
        assert!(poll_fn(|context| Poll::Ready(room.as_mut().poll_writable(context))).await.is_ready());
        socket.is_full.store(true, Ordering::Relaxed);
        let waits = poll_fn(|context| room.as_mut().poll_writable(context));
        timeout(TIMEOUT, waits).await.expect("the kernel says that there is room").expect("it can be asked");
        assert!(!socket.is_full.load(Ordering::Relaxed));
    }
}
