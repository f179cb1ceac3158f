//! Lets the clients of this process reach a cluster through local UDP ports, which the caller forwards to the nodes.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use raftctl_raft::ClusterId;

/// Returns the local port for the `host:port` of a node; none if it cannot open one. It must not block.
pub type Entrance = Arc<dyn Fn(&str) -> Option<SocketAddr> + Send + Sync>;

static TUNNELS: Mutex<BTreeMap<ClusterId, Entrance>> = Mutex::new(BTreeMap::new());

static PATIENCE: Mutex<Duration> = Mutex::new(Duration::ZERO);

/// The time within which a node can answer through the slowest tunnel. A shorter wait would take it for silent.
pub fn patience() -> Duration {
    *PATIENCE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Sends all later connections with this cluster through `entrance`, whose answers may take `patience`.
pub fn set(cluster: ClusterId, entrance: Entrance, patience: Duration) {
    let mut longest = PATIENCE.lock().unwrap_or_else(PoisonError::into_inner);
    *longest = patience.max(*longest);
    tunnels().insert(cluster, entrance);
}

pub fn is_set(cluster: ClusterId) -> bool {
    tunnels().contains_key(&cluster)
}

pub(crate) fn entrance(cluster: ClusterId, address: &str) -> Option<SocketAddr> {
    let entrance = tunnels().get(&cluster).cloned()?;
    entrance(address)
}

fn tunnels() -> MutexGuard<'static, BTreeMap<ClusterId, Entrance>> {
    TUNNELS.lock().unwrap_or_else(PoisonError::into_inner)
}
