//! Probes a UDP port, to find out whether a process listens on it.
//!
//! QUIC cannot see that no process is there: its socket talks to many machines, and the kernel reports refusals to
//! connected sockets only. So a second, connected socket sends a byte now and then, the probe, and receives the refusal
//! of a machine without a listener. Silence means nothing.
//!
//! Each probe wakes both machines, so this node sends one only when the answer matters: while a connection is being
//! made, and after the TCP connection of `exit_notice` has ended. Without such a TCP connection it also probes a leader
//! whose heartbeat is late, and from time to time any other silent node.
//!
//! Firewalls and address translation send the same refusal for packets outside the connections that they know. So a
//! refusal counts only when no packet arrives from the other node after it.

use core::future::pending;
use core::pin::pin;
use core::time::Duration;
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Instant;

use bytes::Bytes;
use quinn::Connection;
use tokio::net::UdpSocket;
use tokio::task::yield_now;
use tokio::time::{sleep, timeout};

use crate::endpoint::ACKNOWLEDGED_AT_LEAST_EVERY;
use crate::exit_notice;
use crate::peer::PeerSlot;
use crate::shared::Shared;
use crate::silence;

/// Interval between probes while a connection is being made.
const PROBE_INTERVAL: Duration = Duration::from_millis(200);

/// Time for a handshake to prove a refusal wrong.
const HANDSHAKE_TIME_MAX: Duration = Duration::from_millis(25);

/// Delay between a leader's last heartbeat and the first probe, and interval between further ones. With default
/// settings, heartbeats of an idle leader are 250 ms apart, so each follower sends three probes between two of them.
const PROBE_LEADER_EVERY: Duration = Duration::from_millis(80);

/// Number of probes after which a node that sends no heartbeat no longer counts as leader.
const LEADER_PROBES_MAX: u32 = 12;

/// Interval between checks of all other nodes. A node is probed when nothing has arrived from it since the last check.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Interval and number of the probes of a process that seems to have ended.
const CLOSING_INTERVAL: Duration = Duration::from_millis(2);
const CLOSING_PROBES_MAX: u32 = 3;

/// Interval between probes while a caller waits for the result.
const URGENT_PROBE_INTERVAL: Duration = Duration::from_millis(40);

/// Time that an answer may take in addition to its round trips.
const ANSWER_TIME_MAX: Duration = Duration::from_millis(10);

/// Round trips that an answer may take.
const ANSWER_ROUND_TRIPS: u32 = 2;

/// Wrong refusals after which this connection is not checked any more.
const WRONG_REFUSALS_MAX: u32 = 3;

/// Not a QUIC packet, so a listener drops it.
const PROBE: [u8; 1] = [0];

/// Returns when the machine at `address` answers that nothing listens there; otherwise never.
pub(crate) async fn until_refused(address: SocketAddr) {
    if watch_address(address).await.is_err() {
        pending().await
    }
}

/// As `until_refused`, for a node. Its firewall may let QUIC packets through and refuse others, so this function
/// returns a little later: a handshake under way can prove the refusal wrong.
pub(crate) async fn until_refused_by_node(address: SocketAddr) {
    until_refused(address).await;
    sleep(HANDSHAKE_TIME_MAX).await;
}

/// Returns when the machine at the other end answers that nothing listens there any more, and no packet arrives: a
/// killed process gives up its port and sends no goodbye.
pub(crate) async fn until_gone(connection: &Connection, peer: &PeerSlot, shared: &Shared) {
    if watch_connection(connection, peer, shared).await.is_err() {
        pending().await
    }
}

/// As `until_gone`, but sends the first probe at once, for a caller that waits for the result.
pub(crate) async fn until_gone_soon(connection: &Connection) {
    let watch = async {
        let socket = socket_to(connection.remote_address()).await?;
        while !is_refused_within(&socket, URGENT_PROBE_INTERVAL).await? || answers(connection).await {}
        io::Result::Ok(())
    };
    if watch.await.is_err() {
        pending().await
    }
}

/// Returns when a probe is refused, or an error when no probe can be sent.
async fn watch_address(address: SocketAddr) -> io::Result<()> {
    let socket = socket_to(address).await?;
    while !is_refused_within(&socket, PROBE_INTERVAL).await? {}
    Ok(())
}

/// Watches the other end of a connection in the same way. Also returns an error after too many wrong refusals.
async fn watch_connection(connection: &Connection, peer: &PeerSlot, shared: &Shared) -> io::Result<()> {
    let socket = socket_to(connection.remote_address()).await?;
    let received = || connection.stats().udp_rx.datagrams;
    let (mut heard, mut leader_probes) = (received(), 0);
    let mut next = shared.timers.timer(Instant::now() + CHECK_INTERVAL);
    let mut notice = pin!(exit_notice::connect(connection.remote_address(), peer.exit_port()));
    let mut is_noticed = false;
    for _ in 0..WRONG_REFUSALS_MAX {
        loop {
            tokio::select! {
                mut held = notice.as_mut(), if !is_noticed => {
                    // While this connection lasts, no probe is needed.
                    if let Ok(address) = held.peer_addr() {
                        tokio::select! {
                            () = exit_notice::ended(&mut held) => {}
                            () = silence::watch(shared, peer, connection, address) => {}
                        }
                    }
                    if is_refused(&socket).await? || !answers(connection).await {
                        return Ok(());
                    }
                    // The node has closed this connection, or a firewall has.
                    is_noticed = true;
                }
                () = peer.heartbeats.notified() => leader_probes = LEADER_PROBES_MAX,
                refused = until_refusal(&socket) => break refused?,
                () = next.done() => {
                    let is_silent = core::mem::replace(&mut heard, received()) == heard;
                    if (leader_probes > 0 || is_silent) && send_probe(&socket).await? {
                        break;
                    }
                    leader_probes = leader_probes.saturating_sub(1);
                }
            }
            next.move_to(Instant::now() + if leader_probes > 0 { PROBE_LEADER_EVERY } else { CHECK_INTERVAL });
        }
        if !answers(connection).await {
            return Ok(());
        }
    }
    Err(io::Error::other("a firewall refuses the probes"))
}

/// Probes a process that seems to have ended several times: the kernel closes its sockets one after the other.
async fn is_refused(socket: &UdpSocket) -> io::Result<bool> {
    for _ in 0..CLOSING_PROBES_MAX {
        if is_refused_within(socket, CLOSING_INTERVAL).await? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether any packet arrives after this node has sent empty datagrams: the other node has to acknowledge them, and at
/// once when there are enough of them.
async fn answers(connection: &Connection) -> bool {
    let before = connection.stats().udp_rx.datagrams;
    for _ in 0..=ACKNOWLEDGED_AT_LEAST_EVERY {
        // If no datagram can be sent, the acknowledgements of other traffic have to do.
        let _ = connection.send_datagram(Bytes::new());
        // Lets each datagram leave in a packet of its own.
        yield_now().await;
    }
    // The shortest round trip counts: others include the time for which an idle peer delays its acknowledgements.
    sleep(ANSWER_TIME_MAX + connection.min_rtt() * ANSWER_ROUND_TRIPS).await;
    connection.stats().udp_rx.datagrams > before
}

async fn socket_to(address: SocketAddr) -> io::Result<UdpSocket> {
    let any: SocketAddr = match address {
        SocketAddr::V4(_) => (Ipv4Addr::UNSPECIFIED, 0).into(),
        SocketAddr::V6(_) => (Ipv6Addr::UNSPECIFIED, 0).into(),
    };
    let socket = UdpSocket::bind(any).await?;
    socket.connect(address).await?;
    Ok(socket)
}

/// Sends a probe, and waits up to `wait` for a refusal.
async fn is_refused_within(socket: &UdpSocket, wait: Duration) -> io::Result<bool> {
    if send_probe(socket).await? {
        return Ok(true);
    }
    match timeout(wait, until_refusal(socket)).await {
        Ok(refused) => refused.map(|()| true),
        Err(_) => Ok(false),
    }
}

/// Sends a probe. Returns whether an earlier one was refused.
async fn send_probe(socket: &UdpSocket) -> io::Result<bool> {
    match socket.send(&PROBE).await {
        Ok(_) => Ok(false),
        Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => Ok(true),
        Err(error) => Err(error),
    }
}

/// Returns when a probe is refused.
async fn until_refusal(socket: &UdpSocket) -> io::Result<()> {
    loop {
        match socket.recv(&mut [0]).await {
            // An answer is not expected, and is no refusal.
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => return Ok(()),
            Err(error) => return Err(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(30);

    #[tokio::test]
    async fn a_port_without_a_listener_is_refused_and_one_with_a_silent_listener_is_not() {
        let listener = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).await.expect("a loopback port is free");
        let address = listener.local_addr().expect("it has an address");
        let mut byte = [0];
        let received = tokio::select! {
            () = until_refused(address) => panic!("the port has a listener"),
            received = listener.recv(&mut byte) => received,
        };
        assert_eq!(received.expect("the probe arrives"), 1);
        drop(listener);
        timeout(TIMEOUT, until_refused(address)).await.expect("the refusal is heard");
    }
}
