//! Passes the bytes of a client on to a member that the client cannot reach itself.
//!
//! ```text
//! client ── TLS or QUIC ──► any node ── QUIC ──► member
//!    └────────── TLS, as over a TCP connection ────┘
//! ```
//!
//! Each hop begins with the id of the member, and one byte in answer. The client never names an address. The node in
//! the middle can neither read nor change the requests, and the member checks the client's certificate itself. The
//! second hop uses QUIC, because that works wherever the cluster does.

use quinn::Connection;
use raftctl_raft::NodeId;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, copy, split};
use tokio::time::timeout;

use crate::carrier::Secured;
use crate::close::CloseCode;
use crate::endpoint::{RELAY_ALPN, client_window};
use crate::identity::node_server_name;
use crate::shared::Shared;
use crate::tls::{Pipe, linger};

/// The answer after which bytes are passed on. Anything else is a refusal.
const CONNECTED: u8 = b'+';

/// Asks the node at the other end for a way to `member`; none if it has none, or is too old to relay.
pub(crate) async fn request(connection: Secured, member: NodeId) -> Option<Pipe> {
    if connection.alpn() != RELAY_ALPN {
        connection.into_carrier().close(CloseCode::Done, "");
        return None;
    }
    let mut pipe = connection.into_pipe().await?;
    pipe.write_u64_le(member.0).await.ok()?;
    pipe.flush().await.ok()?;
    (pipe.read_u8().await.ok()? == CONNECTED).then_some(pipe)
}

/// Serves the request of an authenticated client to its end. If this node is the wanted member, returns the pipe.
pub(crate) async fn serve(shared: &Shared, connection: Secured) -> Option<Pipe> {
    if let Secured::Quic(connection) = &connection {
        connection.set_receive_window(client_window(shared.client_count()));
    }
    let connecting = async {
        let mut client = connection.into_pipe().await?;
        let member = NodeId(client.read_u64_le().await.ok()?);
        let next_hop = if member == shared.local { None } else { Some(connect(shared, member).await?) };
        client.write_u8(CONNECTED).await.ok()?;
        client.flush().await.ok()?;
        Some((client, next_hop))
    };
    let (mut client, next_hop) = timeout(shared.limits.hello_time_max, connecting).await.ok()??;
    let Some((mut member, consensus)) = next_hop else { return Some(client) };
    {
        let ((mut requests, mut to_client), (mut answers, mut to_member)) = (split(&mut client), split(&mut member));
        // However it ends, both ends see that their connection was cut.
        tokio::select! {
            biased;
            _ = copy(&mut answers, &mut to_client) => {}
            _ = copy(&mut requests, &mut to_member) => {}
            // This node notices the end of a peer within milliseconds, and the second hop only after seconds.
            _ = consensus.closed() => {}
        }
    }
    tokio::join!(linger(client), linger(member));
    None
}

/// The second hop, and the consensus connection with the same member.
async fn connect(shared: &Shared, member: NodeId) -> Option<(Pipe, Connection)> {
    let consensus = shared.roster().get(member)?.consensus_connection()?;
    let address = consensus.remote_address();
    let config = shared.configs().relay.to(address);
    let connecting = shared.endpoint.connect_with(config, address, &node_server_name(shared.cluster, member)).ok()?;
    let pipe = tokio::select! {
        pipe = async { request(Secured::Quic(connecting.await.ok()?), member).await } => pipe?,
        _ = consensus.closed() => return None,
    };
    Some((pipe, consensus))
}
