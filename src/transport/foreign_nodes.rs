//! Notices the nodes of other clusters that take this node for their peer, as lost machines do after a recovery.
//!
//! Such a node refuses our certificate before it shows its own. So only the protocol and the server name that it asks
//! for are known, and anybody could send those. A caller counts once it has repeatedly proved its address.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::MutexGuard;
use std::time::{Duration, Instant};

use quinn::crypto::rustls::HandshakeData;
use quinn::{Connection, ConnectionError, Incoming};
use raftctl_raft::{ClusterId, NodeId};

use crate::Transport;
use crate::endpoint::PEER_ALPN;
use crate::identity::node_server_name;
use crate::shared::Shared;

/// Maximum number of callers that are remembered.
const CALLERS_MAX: usize = 16;

/// Time for which a caller must keep calling before it counts. A node calls about once a second.
const REPORTED_AFTER: Duration = Duration::from_millis(1_500);

/// Time without a call after which a caller is forgotten.
const FORGOTTEN_AFTER: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(crate) struct ForeignNodes(BTreeMap<SocketAddr, Calls>);

struct Calls {
    /// The first call whose address was proved.
    first_proved: Option<Instant>,
    last: Instant,
}

impl Transport {
    /// The addresses of the nodes of other clusters that keep calling this one. Nodes call from their listen address.
    pub fn foreign_nodes(&self) -> Vec<SocketAddr> {
        callers(&self.shared).persistent(Instant::now())
    }
}

/// Does the handshake of any caller, and notes a node of another cluster.
pub(crate) async fn handshake(shared: &Shared, incoming: Incoming) -> Result<Connection, ConnectionError> {
    let (address, is_proved) = (incoming.remote_address(), incoming.remote_address_validated());
    if !is_proved && callers(shared).is_known(address, Instant::now()) {
        incoming.retry().expect("an address that is not validated may be asked to retry");
        return Err(ConnectionError::LocallyClosed);
    }
    let mut connecting = incoming.accept_with(shared.accepting_config(address))?;
    if let Ok(hello) = connecting.handshake_data().await?.downcast::<HandshakeData>()
        && hello.protocol.as_deref() == Some(PEER_ALPN)
        && let Some(cluster) = hello.server_name.as_deref().and_then(cluster_in)
        && cluster != shared.cluster
    {
        callers(shared).note(address, is_proved, Instant::now());
    }
    connecting.await
}

fn callers(shared: &Shared) -> MutexGuard<'_, ForeignNodes> {
    shared.foreign_nodes.lock().expect("no holder of this lock panics")
}

/// The cluster in the server name of a node.
fn cluster_in(name: &str) -> Option<ClusterId> {
    let mut labels = name.split('.');
    let node = NodeId(labels.next()?.strip_prefix('n')?.parse().ok()?);
    let cluster = labels.next()?.parse().ok()?;
    (node_server_name(cluster, node) == name).then_some(cluster)
}

impl ForeignNodes {
    fn is_known(&self, address: SocketAddr, now: Instant) -> bool {
        self.0.get(&address).is_some_and(|calls| calls.are_recent(now))
    }

    fn note(&mut self, address: SocketAddr, is_proved: bool, now: Instant) {
        self.0.retain(|_, calls| calls.are_recent(now));
        let calls = self.0.entry(address).or_insert(Calls { first_proved: None, last: now });
        if is_proved {
            *calls = Calls { first_proved: calls.first_proved.or(Some(now)), last: now };
        }
        // Forged addresses must not displace proved ones.
        if self.0.len() > CALLERS_MAX
            && let Some((&weakest, _)) = self.0.iter().min_by_key(|(_, calls)| (calls.proved_for(), calls.last))
        {
            self.0.remove(&weakest);
        }
    }

    fn persistent(&self, now: Instant) -> Vec<SocketAddr> {
        let found =
            self.0.iter().filter(|(_, calls)| calls.are_recent(now) && calls.proved_for() >= Some(REPORTED_AFTER));
        found.map(|(address, _)| SocketAddr::new(address.ip().to_canonical(), address.port())).collect()
    }
}

impl Calls {
    fn are_recent(&self, now: Instant) -> bool {
        now.duration_since(self.last) < FORGOTTEN_AFTER
    }

    fn proved_for(&self) -> Option<Duration> {
        self.first_proved.map(|first| self.last.duration_since(first))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_caller_that_keeps_proving_its_address_is_reported_and_only_while_it_calls() {
        let (mut callers, start) = (ForeignNodes::default(), Instant::now());
        let (address, later) = (|port| SocketAddr::from(([10, 0, 0, 2], port)), start + REPORTED_AFTER);
        callers.note(address(1), true, start);
        callers.note(address(2), true, start);
        callers.note(address(3), false, start);
        assert_eq!(callers.persistent(later), []);
        callers.note(address(1), true, later);
        for port in 2..1_000 {
            callers.note(address(port), false, later);
            assert_eq!(callers.persistent(later), [address(1)]);
        }
        assert_eq!(callers.0.len(), CALLERS_MAX);
        assert_eq!(callers.persistent(later + FORGOTTEN_AFTER), []);
    }

    #[test]
    fn only_the_server_name_of_a_node_names_a_cluster() {
        assert_eq!(cluster_in(&node_server_name(ClusterId(77), NodeId(2))), Some(ClusterId(77)));
        assert_eq!(["", "example.com", "n2.4d.example.com"].map(cluster_in), [None; 3]);
    }
}
