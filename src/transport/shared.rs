//! State that all tasks of a transport share: the identity of this node, the channel for events, and the connected
//! peers and clients.

use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Instant;

use bytes::Bytes;
use quinn::{ClientConfig, Endpoint, ServerConfig};
use raftctl_kv::api::ClientId;
use raftctl_kv::codec::contacts::ExitPort;
use raftctl_kv::codec::frame::ConnectionKind;
use raftctl_raft::{ClusterId, Lineage, NodeId, StorageId};
use tokio::runtime::Handle;
use tokio::sync::{Notify, Semaphore, mpsc, oneshot, watch};

use crate::budget::Budget;
use crate::endpoint::NodeConfigs;
use crate::identity::ClientRules;
use crate::local::LocalClients;
use crate::roster::Roster;
use crate::session::ClientSlot;
use crate::timers::Timers;
use crate::traffic::Meter;
use crate::trust::Trust;
use crate::{JoinerId, Limits, TransportEvent};

/// Time for which a refusal is not reported again after it was reported.
const REFUSAL_QUIET_TIME: Duration = Duration::from_secs(60);

/// Maximum number of refusals that `RefusalLog` remembers; the oldest is forgotten first.
const REFUSALS_REMEMBERED_MAX: usize = 64;

/// `TransportSetup` explains the fields that come from there.
pub(crate) struct Shared {
    pub(crate) endpoint: Endpoint,
    /// See `offload`.
    pub(crate) answer_thread: Handle,
    pub(crate) timers: Arc<Timers>,
    pub(crate) budget: Arc<Budget>,
    /// Changes with the identity.
    pub(crate) configs: Mutex<NodeConfigs>,
    pub(crate) local: NodeId,
    pub(crate) cluster: ClusterId,
    pub(crate) storage: StorageId,
    pub(crate) lineage: Mutex<Lineage>,
    pub(crate) advertised: String,
    pub(crate) client_url: String,
    pub(crate) speaks: u16,
    /// The TCP port at which peers notice the end of this process: see `exit_notice`.
    pub(crate) exit_port: ExitPort,
    pub(crate) dials_immediately: bool,
    pub(crate) election_timeout: Mutex<Duration>,
    pub(crate) max_value_size: AtomicU64,
    pub(crate) limits: Limits,
    pub(crate) roster: Mutex<Roster>,
    pub(crate) contacts: super::contacts::Contacts,
    pub(crate) clients: Mutex<BTreeMap<ClientId, Arc<ClientSlot>>>,
    pub(crate) foreign_nodes: Mutex<super::foreign_nodes::ForeignNodes>,
    pub(crate) isolation: Arc<super::isolation::Isolation>,
    pub(crate) local_clients: LocalClients,
    pub(crate) client_rules: Mutex<Arc<ClientRules>>,
    /// One permit per client connection that may be open.
    pub(crate) client_room: Arc<Semaphore>,
    pub(crate) client_added: Notify,
    /// Joiners that wait for their answer.
    pub(crate) joiners: Mutex<BTreeMap<JoinerId, oneshot::Sender<Bytes>>>,
    /// One permit per joiner that waits for its answer.
    pub(crate) joiner_room: Semaphore,
    /// One permit per joiner that has connected, and has not sent its request yet.
    pub(crate) silent_joiner_room: Semaphore,
    /// The authorities whose certificates are accepted now.
    pub(crate) trusted: watch::Sender<Trust>,
    /// Version of the entries that the log may have.
    pub(crate) entry_version: watch::Sender<u16>,
    pub(crate) events: mpsc::Sender<TransportEvent>,
    pub(crate) refused: AtomicU64,
    /// The next number to assign. Clients and joiners share one sequence.
    pub(crate) next_client: AtomicU64,
    pub(crate) refusals: Mutex<RefusalLog>,
    /// Numbers of client requests that were refused before the node saw them, by error code.
    pub(crate) unreadable: Mutex<BTreeMap<&'static str, u64>>,
    pub(crate) client_meter: Meter,
    pub(crate) peer_meter: Meter,
}

impl Shared {
    pub(crate) fn election_timeout(&self) -> Duration {
        *self.election_timeout.lock().expect("no holder of this lock panics")
    }

    /// Delivers an event, and waits while the node is behind: that is the back-pressure. When the node has ended, the
    /// event is dropped.
    pub(crate) async fn report(&self, event: TransportEvent) {
        let _ = self.events.send(event).await;
    }

    /// Reports a refused connection, unless the same refusal was reported a short while ago.
    pub(crate) async fn report_refusal(&self, peer: Option<NodeId>, address: SocketAddr, because: String) {
        let new = {
            let mut refusals = self.refusals.lock().expect("no holder of this lock panics");
            refusals.is_new(peer, address.ip(), &because, Instant::now())
        };
        if new {
            self.report(TransportEvent::PeerRefused { peer, address, because }).await;
        }
    }

    pub(crate) fn count_unreadable(&self, code: &'static str) {
        *self.unreadable.lock().expect("no holder of this lock panics").entry(code).or_default() += 1;
    }

    pub(crate) fn count_refused(&self) {
        self.refused.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn next_client(&self) -> u64 {
        self.next_client.fetch_add(1, Ordering::Relaxed)
    }

    /// Number of client connections.
    pub(crate) fn client_count(&self) -> usize {
        self.limits.client_connections_max - self.client_room.available_permits()
    }

    pub(crate) fn roster(&self) -> MutexGuard<'_, Roster> {
        self.roster.lock().expect("no holder of this lock panics")
    }

    pub(crate) fn configs(&self) -> MutexGuard<'_, NodeConfigs> {
        self.configs.lock().expect("no holder of this lock panics")
    }

    /// The configuration for dialling a peer, with the present certificate of this node.
    pub(crate) fn peer_config(&self, kind: ConnectionKind, address: SocketAddr) -> ClientConfig {
        let configs = self.configs();
        if kind == ConnectionKind::Bulk { configs.bulk.to(address) } else { configs.consensus.to(address) }
    }

    /// The configuration for accepting a connection from `address`.
    pub(crate) fn accepting_config(&self, address: SocketAddr) -> Arc<ServerConfig> {
        self.configs().accepting.to(address)
    }

    pub(crate) fn client_rules(&self) -> Arc<ClientRules> {
        Arc::clone(&self.client_rules.lock().expect("no holder of this lock panics"))
    }
}

/// Remembers which refusals were reported, so that one misconfigured machine cannot fill a log.
#[derive(Default)]
pub(crate) struct RefusalLog {
    reported: VecDeque<(Option<NodeId>, IpAddr, String, Instant)>,
}

impl RefusalLog {
    fn is_new(&mut self, peer: Option<NodeId>, address: IpAddr, because: &str, now: Instant) -> bool {
        self.reported.retain(|(.., at)| now.duration_since(*at) < REFUSAL_QUIET_TIME);
        if self.reported.iter().any(|(p, a, b, _)| *p == peer && *a == address && b == because) {
            return false;
        }
        if self.reported.len() == REFUSALS_REMEMBERED_MAX {
            self.reported.pop_front();
        }
        self.reported.push_back((peer, address, because.to_owned(), now));
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_refusal_is_logged_only_once_in_a_while() {
        let mut log = RefusalLog::default();
        let address = IpAddr::from([127, 0, 0, 1]);
        let start = Instant::now();
        let peer = Some(NodeId(2));
        assert!(log.is_new(peer, address, "wrong cluster", start));
        assert!(!log.is_new(peer, address, "wrong cluster", start));
        assert!(log.is_new(peer, address, "expired", start));
        assert!(log.is_new(None, address, "wrong cluster", start));
        assert!(log.is_new(peer, address, "wrong cluster", start + REFUSAL_QUIET_TIME));
    }

    #[test]
    fn the_memory_of_refusals_is_bounded() {
        let mut log = RefusalLog::default();
        let start = Instant::now();
        for number in 0..1_000u32 {
            assert!(log.is_new(None, IpAddr::from(number.to_be_bytes()), "unknown", start));
            assert!(log.reported.len() <= REFUSALS_REMEMBERED_MAX);
        }
    }
}
