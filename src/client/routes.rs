//! Chooses the way to a member: directly, or through another member that relays.
//!
//! The direct way is tried first, for every connection. A relay costs three handshakes, so the client does not ask for
//! one again and again while a member is merely down.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use raftctl_kv::api::DialError;
use raftctl_raft::{ClusterId, NodeId};
use raftctl_transport::{ClientConnection, Dialer};
use tokio::sync::{Notify, SetOnce};
use tokio::time::{timeout, timeout_at};

use crate::{Endpoint, balancer, entry_points};

/// Time for a better way to succeed before the next one is tried, too.
pub(crate) const HEAD_START: Duration = Duration::from_millis(200);

/// Time without relays for a member that is probably down.
const RELAY_PAUSE: Duration = Duration::from_secs(1);

/// Time that a relayed connection may take, as a multiple of the time that a refusal has taken.
const SUCCESS_TIME_FACTOR: u32 = 4;

/// What one client knows about the ways to the members.
pub(crate) struct Routes {
    dialer: Dialer,
    cluster: ClusterId,
    /// The addresses with which the client was started.
    given: BTreeSet<String>,
    /// Those of them that may belong to a load balancer.
    entrances: Arc<[String]>,
    known: Mutex<Known>,
}

#[derive(Default)]
struct Known {
    /// The address at which a node has answered last.
    answering: Option<String>,
    last_ways: BTreeMap<NodeId, Way>,
}

/// How the client has last reached a member.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Way {
    Direct,
    Relayed,
    /// Not at all. The next relay may be tried at this time.
    None {
        relay_at: Instant,
    },
}

impl Known {
    /// Notes the start of an attempt, and returns whether it may use a relay.
    fn begin_attempt(&mut self, node: NodeId, now: Instant) -> bool {
        match self.last_ways.get(&node) {
            Some(Way::Relayed) => true,
            Some(Way::None { relay_at }) if now < *relay_at => false,
            _ => self.last_ways.insert(node, Way::None { relay_at: now + RELAY_PAUSE }) != Some(Way::Direct),
        }
    }
}

impl Routes {
    pub(crate) fn new(dialer: Dialer, cluster: ClusterId, endpoints: &[Endpoint]) -> Routes {
        let given =
            endpoints.iter().map(|endpoint| endpoint.address.clone()).chain(entry_points::addresses(cluster)).collect();
        Routes { dialer, cluster, given, entrances: balancer::entrances(endpoints), known: Mutex::default() }
    }

    /// Connects to `node`, which is expected at `address`. An error is that of the direct way.
    pub(crate) async fn dial(
        &self,
        address: &str,
        node: NodeId,
        time: Duration,
    ) -> Result<ClientConnection, DialError> {
        let direct = balancer::dial(&self.dialer, (address, &self.entrances), (node, self.cluster), time);
        let mut direct = Box::pin(async { direct.await.inspect(|_| self.note(node, Way::Direct, address)) });
        if self.dialer.is_quic_only(self.cluster) || !self.known().begin_attempt(node, Instant::now()) {
            return direct.await;
        }
        let has_failed = Notify::new();
        let mut relayed = pin!(async {
            let _ = timeout(HEAD_START, has_failed.notified()).await;
            self.relay(address, node, time).await
        });
        tokio::select! {
            biased;
            dialled = &mut direct => match dialled {
                // Any other error may come from a machine that only has the same address in the client's network.
                Ok(_) | Err(DialError::RefusedCertificate { .. }) => dialled,
                Err(error) => {
                    has_failed.notify_one();
                    relayed.await.ok_or(error)
                }
            },
            connection = &mut relayed => match connection {
                Some(connection) => Ok(connection),
                None => direct.await,
            },
        }
    }

    /// Asks the nodes at all other addresses, first the one that has answered last. The first connection counts.
    async fn relay(&self, own_address: &str, node: NodeId, time: Duration) -> Option<ClientConnection> {
        let first = self.known().answering.clone().filter(|address| address != own_address);
        let (began, has_failed) = (Instant::now(), &SetOnce::new());
        let mut attempts = FuturesUnordered::new();
        for address in
            first.iter().chain(self.given.iter().filter(|given| Some(*given) != first.as_ref())).collect::<Vec<_>>()
        {
            let is_later = first.as_ref().is_some_and(|first| first != address);
            if address != own_address {
                attempts.push(async move {
                    if is_later {
                        let _ = timeout(HEAD_START, has_failed.wait()).await;
                    }
                    (address, self.dialer.dial_through(address, node, self.cluster, time).await)
                });
            }
        }
        let mut deadline = None;
        loop {
            let ended = match deadline {
                Some(deadline) => timeout_at(deadline, attempts.next()).await.ok()?,
                None => attempts.next().await,
            };
            match ended? {
                (address, Ok(Some(connection))) => {
                    self.note(node, Way::Relayed, address);
                    return Some(connection);
                }
                (_, Ok(None)) => {
                    // That node may be cut off from the others, so the next attempt does not prefer it.
                    self.known().answering.take_if(|address| self.given.contains(address.as_str()));
                    // More likely the member is down, so silent addresses must not use up the whole time.
                    let rest = HEAD_START + began.elapsed() * SUCCESS_TIME_FACTOR;
                    deadline.get_or_insert(tokio::time::Instant::now() + rest);
                }
                (_, Err(_)) => {}
            }
            let _ = has_failed.set(());
        }
    }

    /// The addresses with which the client was started, and those of these members.
    pub(crate) fn addresses_with(&self, members: &[Endpoint]) -> BTreeSet<String> {
        members.iter().map(|member| &member.address).chain(&self.given).cloned().collect()
    }

    pub(crate) async fn node_at(&self, address: &str, time: Duration) -> Result<NodeId, DialError> {
        Ok(self.dialer.dial(address, None, self.cluster, time).await?.node())
    }

    pub(crate) fn dialer(&self) -> &Dialer {
        &self.dialer
    }

    /// The address at which a node has answered last.
    pub(crate) fn answering(&self) -> Option<String> {
        self.known().answering.clone()
    }

    /// Dials the nodes of this successor from now on.
    pub(crate) fn follow(&self, cluster: ClusterId) {
        self.dialer.expect(cluster);
        self.known().last_ways.clear();
    }

    fn note(&self, node: NodeId, way: Way, address: &str) {
        let mut known = self.known();
        known.last_ways.insert(node, way);
        known.answering = Some(address.to_owned());
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relays_are_rare_for_a_member_that_is_down_unless_it_has_needed_one() {
        let relays_after = |way: Option<Way>| {
            let (mut known, began) = (Known::default(), Instant::now());
            known.last_ways.extend(way.map(|way| (NodeId(1), way)));
            [0, 1, 2, 3].map(|halves| known.begin_attempt(NodeId(1), began + RELAY_PAUSE / 2 * halves))
        };
        assert_eq!(relays_after(None), [true, false, true, false]);
        assert_eq!(relays_after(Some(Way::Direct)), [false, false, true, false]);
        assert_eq!(relays_after(Some(Way::Relayed)), [true; 4]);
    }

    #[tokio::test]
    async fn a_node_without_a_way_does_not_end_the_search_for_a_relay() {
        let (nodes, identity) = raftctl_transport::testing::unconnected_nodes_and_client();
        let [cut_off, other] = nodes.each_ref().map(|node| node.local_addr().to_string());
        let mut routes = Routes::new(Dialer::new(identity.clone()).unwrap(), identity.cluster(), &[]);
        routes.given = [other].into();
        routes.note(NodeId(1), Way::Direct, &cut_off);
        // On a loaded machine, the second node may miss its time.
        for _ in 0..5 {
            if routes.relay("", NodeId(2), Duration::from_secs(30)).await.is_some() {
                return;
            }
        }
        panic!("only the first node was asked");
    }
}
