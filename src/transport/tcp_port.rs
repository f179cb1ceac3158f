//! The TCP port of a node, which has the number of its UDP port. Clients begin with a TLS hello. Peers send at most
//! one byte, and only wait for the end of this process (`exit_notice`).

use core::time::Duration;
use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, OnceLock};

use socket2::{SockRef, TcpKeepalive};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::{mpsc, oneshot};
use tokio::task::{JoinSet, yield_now};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::accept::RETRY_AFTER;
use crate::connection_threads::ConnectionThreads;
use crate::courier::Courier;
use crate::open_files::is_reserved;
use crate::shared::Shared;
use crate::{admission, exit_notice, tls};

/// Time after which a connection that has sent nothing may count as that of a peer.
pub const FIRST_BYTE_WAIT: Duration = Duration::from_millis(750);

/// Connections that the kernel holds until they are accepted. While this queue is full, the machine seems dead.
const BACKLOG: u32 = 4_096;

/// Connections that are accepted before other tasks run, so that a burst of handshakes does not delay heartbeats.
const ACCEPTED_IN_A_ROW_MAX: usize = 16;

/// Idle time after which the kernel checks that the machine of a client is still there, and the interval of the checks.
const KEEP_ALIVE: TcpKeepalive =
    TcpKeepalive::new().with_time(Duration::from_secs(15)).with_interval(Duration::from_secs(5));

/// The first bytes of a header of the PROXY protocol, in its two versions.
const PROXY_V1: &[u8] = b"PROXY ";
const PROXY_V2: &[u8; 12] = b"\r\n\r\n\0\r\nQUIT\n";

const PROXY_REFUSED: &str = "it sends a PROXY header; turn off the PROXY protocol in the load balancer";

/// Where a node gets its TCP connections.
#[derive(Clone, Debug)]
pub enum TcpPort {
    /// The node listens itself.
    Own,
    Shared(SharedPort),
    /// Another service of this node is configured for that port.
    Taken,
}

/// A port on which this process listens before its node runs. The listener passes on the connections for the node.
#[derive(Clone, Debug, Default)]
pub struct SharedPort(Arc<OnceLock<mpsc::Sender<Accepted>>>);

/// A connection that belongs to no runtime yet, and when it was accepted.
type Accepted = (std::net::TcpStream, Instant);

impl SharedPort {
    /// Passes on a connection from which nothing was read. Closes it if the node does not run, or is overloaded.
    pub async fn pass_on(&self, stream: TcpStream, accepted_at: Instant) -> io::Result<()> {
        match self.0.get().and_then(|node| node.try_reserve().ok()) {
            Some(place) => place.send((stream.into_std()?, accepted_at)),
            // A reset would end a whole `kubectl port-forward`.
            None => tls::linger(stream).await,
        }
        Ok(())
    }
}

/// Listens on the TCP port of a node. Must be called inside a runtime.
///
/// # Errors
/// The address is in use, or does not belong to this machine.
pub fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    // Connections of the previous process may still be closing.
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

pub(crate) enum Source {
    Listener(TcpListener),
    Shared(mpsc::Receiver<Accepted>),
}

impl Source {
    /// Returns the source, and the number of its port.
    pub(crate) fn open(port: &TcpPort, address: SocketAddr) -> io::Result<(Source, u16)> {
        match port {
            TcpPort::Own => {
                let listener = bind(address)?;
                let port = listener.local_addr()?.port();
                Ok((Source::Listener(listener), port))
            }
            TcpPort::Shared(port) => {
                let (sender, accepted) = mpsc::channel(BACKLOG as usize);
                port.0.set(sender).map_err(|_| io::ErrorKind::AddrInUse)?;
                Ok((Source::Shared(accepted), address.port()))
            }
            TcpPort::Taken => Err(io::Error::other("another service of this node has that port")),
        }
    }

    async fn next(&mut self) -> io::Result<Accepted> {
        match self {
            Source::Listener(listener) => Ok((listener.accept().await?.0.into_std()?, Instant::now())),
            Source::Shared(accepted) => accepted.recv().await.ok_or_else(|| io::ErrorKind::NotConnected.into()),
        }
    }
}

/// A bounded set of connections that have proved nothing. The oldest makes room for the newest, so idle ones never keep
/// a client out.
#[derive(Default)]
struct Unproven(Mutex<VecDeque<oneshot::Sender<()>>>);

impl Unproven {
    /// Takes a place until the result is dropped. The result completes when the connection has to make room.
    fn enter(&self, places: usize) -> oneshot::Receiver<()> {
        let mut open = self.0.lock().expect("no holder of this lock panics");
        open.retain(|place| !place.is_closed());
        if open.len() >= places {
            open.pop_front();
        }
        let (place, evicted) = oneshot::channel();
        open.push_back(place);
        evicted
    }

    fn evict_oldest(&self) {
        drop(self.enter(0));
    }
}

/// Accepts connections until the caller drops this future, which also ends them.
pub(crate) async fn listen(shared: Arc<Shared>, mut source: Source, mut threads: ConnectionThreads) {
    let courier = |(number, runtime)| Courier::start(number, runtime, shared.events.clone());
    let couriers: Vec<Courier> = threads.runtimes().iter().enumerate().map(courier).collect();
    let (handshakes, silent, mut tasks) = (Unproven::default(), Arc::new(Unproven::default()), JoinSet::new());
    loop {
        for _ in 0..ACCEPTED_IN_A_ROW_MAX {
            let Ok(accepted) = source.next().await else {
                sleep(RETRY_AFTER).await;
                continue;
            };
            while tasks.try_join_next().is_some() {}
            if is_reserved(&accepted.0) {
                // The client falls back to QUIC, which needs no descriptor, or tries again.
                handshakes.evict_oldest();
                silent.evict_oldest();
                continue;
            }
            shared.budget.limit_socket(&accepted.0);
            let evicted = handshakes.enter(shared.limits.tcp_handshakes_max);
            let (runtime, thread) = threads.choose(tasks.len());
            let courier = thread.map(|thread| couriers[thread].clone());
            tasks.spawn_on(serve(shared.clone(), accepted, evicted, silent.clone(), courier), &runtime);
        }
        yield_now().await;
    }
}

/// An error means that the other side has gone, which needs no report.
async fn serve(
    shared: Arc<Shared>,
    (stream, accepted_at): Accepted,
    mut evicted: oneshot::Receiver<()>,
    silent: Arc<Unproven>,
    courier: Option<Courier>,
) -> io::Result<()> {
    let (address, stream, mut first) = (stream.peer_addr()?, TcpStream::from_std(stream)?, [0]);
    SockRef::from(&stream).set_tcp_keepalive(&KEEP_ALIVE)?;
    tokio::select! {
        _ = timeout_at(accepted_at + FIRST_BYTE_WAIT, stream.peek(&mut first)) => {}
        _ = &mut evicted => return Ok(()),
    }
    // Asks the kernel, because after a pause of this process the timer may fire before the runtime has seen the hello.
    let is_peer = match rustix::net::recv(&stream, &mut first, rustix::net::RecvFlags::PEEK) {
        Ok((1.., _)) => first == [exit_notice::REQUEST],
        // A peer of 0.6.0 does not ask for the word if this node has had to take another port.
        Err(rustix::io::Errno::AGAIN) if shared.endpoint.local_addr()?.port() != shared.exit_port.port => true,
        // A busy port forward or a lost packet delays the first byte.
        Err(rustix::io::Errno::AGAIN) => {
            tokio::select! {
                peeked = timeout(shared.limits.hello_time_max, stream.peek(&mut first)) => peeked??,
                _ = &mut evicted => return Ok(()),
            };
            first == [exit_notice::REQUEST]
        }
        Ok(_) | Err(_) => return Ok(()),
    };
    match is_peer {
        false => {
            if has_proxy_header(&stream) {
                // The handshake then fails with an alert, from which the client learns the likely cause.
                shared.report_refusal(None, address, PROXY_REFUSED.to_owned()).await;
            }
            let admitted = tokio::select! {
                admitted = Box::pin(admission::admit_tls(&shared, tls::tcp_pipe(stream), address)) => admitted,
                _ = evicted => None,
            };
            if let Some(admitted) = admitted {
                admitted.serve(&shared, courier).await;
            }
        }
        true => {
            drop(evicted);
            tokio::select! {
                () = exit_notice::hold(stream, shared.exit_port.word) => {}
                _ = silent.enter(exit_notice::CONNECTIONS_MAX) => {}
            }
        }
    }
    Ok(())
}

/// Whether the bytes that have arrived begin with a PROXY header. A load balancer sends that in one piece.
fn has_proxy_header(stream: &TcpStream) -> bool {
    let mut start = [0; PROXY_V2.len()];
    let peeked = rustix::net::recv(stream, &mut start, rustix::net::RecvFlags::PEEK);
    peeked.is_ok() && (start.starts_with(PROXY_V1) || start == *PROXY_V2)
}
