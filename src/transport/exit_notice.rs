//! Lets a node notice at once that a peer's process has ended.
//!
//! However a process ends, the kernel closes its TCP connections and informs the other side. So each node reports
//! its TCP port (`tcp_port`) to its peers over QUIC. Each peer keeps an idle connection there, which costs a packet now
//! and then. The end of the connection is only a hint: `probe` then checks whether the process is gone.
//!
//! If a firewall lets only UDP through, this connection is missing, and `probe` checks the peer at intervals.

use core::future::pending;
use core::time::Duration;
use std::io;
use std::net::SocketAddr;

use raftctl_kv::codec::contacts::{EXIT_WORD_BYTES, ExitPort};
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::timeout;

/// Maximum number of connections at a time; the oldest makes room for the newest. A peer whose connection is closed for
/// that reason probes the node, and finds that it still runs.
pub(crate) const CONNECTIONS_MAX: usize = 256;

/// Time limit for connecting and for receiving the word, random bytes by which a peer recognises the node.
const CONNECT_TIME_MAX: Duration = Duration::from_secs(5);

/// Interval between attempts to connect. A firewall may be opened at any time.
const RETRY_EVERY: Duration = Duration::from_secs(30);

/// The byte with which a peer asks for the word. No TLS record begins with it.
pub const REQUEST: u8 = 0;

/// Interval at which the kernel checks that the connection still exists.
const KEEP_ALIVE_EVERY: Duration = Duration::from_secs(10);

/// Holds a connection until its other side ends it.
pub(crate) async fn hold(mut stream: TcpStream, word: [u8; EXIT_WORD_BYTES]) {
    if stream.write_all(&word).await.is_ok() && matches!(stream.read_u8().await, Ok(REQUEST)) {
        ended(&mut stream).await;
    }
    super::tls::linger(stream).await;
}

/// Connects to the peer with this UDP address as soon as it has announced its TCP port, and tries until that works.
/// Another program may have taken the port, so the word that it sends must be right.
pub(crate) async fn connect(peer: SocketAddr, mut port: watch::Receiver<Option<ExitPort>>) -> TcpStream {
    loop {
        let announced = port.borrow_and_update().clone();
        if let Some(ExitPort { port, word }) = announced
            && let Ok(Ok(stream)) = timeout(CONNECT_TIME_MAX, connect_to((peer.ip(), port).into(), word)).await
        {
            return stream;
        }
        if let Ok(Err(_)) = timeout(RETRY_EVERY, port.changed()).await {
            return pending().await;
        }
    }
}

pub(crate) async fn connect_to(address: SocketAddr, word: [u8; EXIT_WORD_BYTES]) -> io::Result<TcpStream> {
    let mut stream = TcpStream::connect(address).await?;
    stream.write_u8(REQUEST).await?;
    let mut received = [0; EXIT_WORD_BYTES];
    stream.read_exact(&mut received).await?;
    if received != word {
        return Err(io::Error::other("another program listens there"));
    }
    // Without keep-alive, a connection that a firewall has forgotten would look open for ever. The kernel sends these
    // packets without waking this process.
    let keep_alive = TcpKeepalive::new().with_time(KEEP_ALIVE_EVERY).with_interval(KEEP_ALIVE_EVERY);
    SockRef::from(&stream).set_tcp_keepalive(&keep_alive)?;
    Ok(stream)
}

/// Returns when the other side has closed the connection or sent anything, which it never does while it runs. Cancel
/// safe.
pub(crate) async fn ended(stream: &mut TcpStream) {
    let _ = stream.read(&mut [0]).await;
}
