//! Follows the events of a cluster: over a connection to each node, the client requests the records after the last one
//! that it has received, again and again.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use raftctl_kv::api::{Answer, Refused, Request, RequestBody, StoryPlace, StoryRequest};
use raftctl_raft::NodeId;
use raftctl_story::{Part, Record};
use raftctl_system::clock::since_boot;
use raftctl_transport::{BindError, ClientConnection, Dialer};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::routes::Routes;
use crate::{ClientOptions, Endpoint};

/// Time for which a node may hold a request while it has no new records (long polling).
const WAIT: Duration = Duration::from_secs(10);

/// The same time with `Closeness::States`: shorter, because only the responses show a node's progress.
const WAIT_FOR_STATE: Duration = Duration::from_millis(500);

/// Additional time for the response after that wait.
const RESPONSE_TIME_MAX: Duration = Duration::from_secs(3);

/// Time limit of one attempt to connect.
const DIAL_TIME_MAX: Duration = Duration::from_secs(2);

/// A pause between attempts to connect lasts a tenth of the time without a connection, within these bounds.
const DIAL_PAUSE_MIN: Duration = Duration::from_millis(100);
const DIAL_PAUSE_MAX: Duration = Duration::from_secs(1);
const DIAL_PAUSE_PART: u32 = 10;

/// Pause before the client repeats a request that a node has refused.
const REQUEST_AGAIN_AFTER: Duration = Duration::from_millis(100);

/// Maximum number of responses that wait for the caller; when it is reached, the client sends no further requests.
const RESPONSES_MAX: usize = 64;

/// Level of detail at which nodes are followed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Closeness {
    /// The events that nodes also log.
    Events,
    /// Also the progress of each node, twice a second.
    States,
    /// Also every message, commit and change of state. Nodes that were not started by `cluster up` show only their
    /// states.
    Details,
}

/// A report about one node, or from it.
#[derive(Clone, Debug)]
pub struct NodeUpdate {
    pub node: String,
    pub news: News,
}

#[derive(Clone, Debug)]
pub enum News {
    /// Records in order. Their times are by this machine's clock: see `since_boot_us`.
    Records { records: Vec<Record>, has_more: bool },
    /// There is no connection to the node. The client goes on dialling it.
    Away { because: String },
    /// The node does not allow this client to follow it.
    Refused { because: String },
}

/// Follows the events of nodes until it is dropped: a subscription, unlike the followers of Raft. Lives inside a tokio
/// runtime.
pub struct Follower {
    routes: Arc<Routes>,
    closeness: Closeness,
    /// The only node to follow, if there is one.
    only: Option<NodeId>,
    known: BTreeMap<NodeId, Followed>,
    /// Index of the newest configuration whose members a node has reported.
    config_index: u64,
    sender: mpsc::Sender<Arrived>,
    arriving: mpsc::Receiver<Arrived>,
    tasks: JoinSet<()>,
}

struct Followed {
    name: String,
    /// The address that the members have reported last, for the task that follows the node. If this is dropped, the
    /// task ends with its connection.
    reported: watch::Sender<String>,
}

struct Arrived {
    update: NodeUpdate,
    members: Vec<Endpoint>,
    /// Index of the configuration with these members.
    config_index: u64,
}

impl Follower {
    /// Follows the nodes that `options` name, and the nodes that those name; only one node if the client is pinned to
    /// it.
    ///
    /// # Errors
    /// The identity cannot be used.
    pub fn start(options: ClientOptions, closeness: Closeness) -> Result<Follower, BindError> {
        let (sender, arriving) = mpsc::channel(RESPONSES_MAX);
        let mut follower = Follower {
            routes: Arc::new(Routes::new(Dialer::new(options.identity)?, options.cluster, &options.endpoints)),
            closeness,
            only: options.pinned,
            known: BTreeMap::new(),
            config_index: 0,
            sender,
            arriving,
            tasks: JoinSet::new(),
        };
        follower.learn(options.endpoints, 0);
        Ok(follower)
    }

    /// The nodes that are followed, in the order of their ids.
    pub fn nodes(&self) -> impl ExactSizeIterator<Item = &str> {
        self.known.values().map(|node| node.name.as_str())
    }

    /// Waits for the next report about any node. Cancel safe.
    pub async fn next(&mut self) -> NodeUpdate {
        let Arrived { update, members, config_index } = self.arriving.recv().await.expect("it keeps a sender");
        self.learn(members, config_index);
        update
    }

    /// Follows these members, and no longer dials those that have left, unless a later configuration is known.
    fn learn(&mut self, members: Vec<Endpoint>, config_index: u64) {
        if members.is_empty() || config_index < self.config_index {
            return;
        }
        self.config_index = config_index;
        while self.tasks.try_join_next().is_some() {}
        let is_member = |id: NodeId| members.iter().any(|member| member.id == id);
        self.known.retain(|id, _| is_member(*id) || self.only == Some(*id));
        for endpoint in members {
            if self.only.is_some_and(|only| only != endpoint.id) {
                continue;
            }
            if let Some(known) = self.known.get(&endpoint.id) {
                known.reported.send_replace(endpoint.address);
                continue;
            }
            let (address, reported) = watch::channel(endpoint.address.clone());
            self.known.insert(endpoint.id, Followed { name: endpoint.name.clone(), reported: address });
            let (routes, sender) = (self.routes.clone(), self.sender.clone());
            let (closeness, place) = (self.closeness, StoryPlace::default());
            let subscription = Subscription { closeness, endpoint, reported, place, sender };
            self.tasks.spawn(subscription.run(routes));
        }
    }
}

/// The caller has dropped the `Follower`.
struct Dropped;

/// The task that follows one node.
struct Subscription {
    closeness: Closeness,
    endpoint: Endpoint,
    reported: watch::Receiver<String>,
    /// The last record that the node has sent.
    place: StoryPlace,
    sender: mpsc::Sender<Arrived>,
}

impl Subscription {
    async fn run(mut self, routes: Arc<Routes>) {
        // The node may have moved. Yet this client may reach it at another address than the members do, so it tries
        // both in turn.
        let (mut is_reported_next, mut away_since) = (false, Instant::now());
        // An error means that the member has left the cluster.
        while self.reported.has_changed().is_ok() {
            let address = match is_reported_next {
                true => self.reported.borrow().clone(),
                false => self.endpoint.address.clone(),
            };
            let because = match routes.dial(&address, self.endpoint.id, DIAL_TIME_MAX).await {
                Ok(connection) => {
                    let Ok(because) = self.request_records(connection).await else { return };
                    away_since = Instant::now();
                    because
                }
                Err(error) => {
                    is_reported_next = !is_reported_next;
                    error.to_string()
                }
            };
            if self.send(News::Away { because }).await.is_err() {
                return;
            }
            sleep((away_since.elapsed() / DIAL_PAUSE_PART).clamp(DIAL_PAUSE_MIN, DIAL_PAUSE_MAX)).await;
        }
    }

    async fn send(&self, news: News) -> Result<(), Dropped> {
        self.send_with_members(news, Vec::new(), 0).await
    }

    async fn send_with_members(&self, news: News, members: Vec<Endpoint>, config_index: u64) -> Result<(), Dropped> {
        let update = NodeUpdate { node: self.endpoint.name.clone(), news };
        self.sender.send(Arrived { update, members, config_index }).await.map_err(|_| Dropped)
    }

    /// Requests records until the connection is lost; returns the reason.
    async fn request_records(&mut self, mut connection: ClientConnection) -> Result<String, Dropped> {
        let (mut wait, mut offset_us) = (Duration::ZERO, None);
        loop {
            let request = StoryRequest { after: self.place, detailed: self.closeness == Closeness::Details, wait };
            let sent_us = since_boot_us();
            if let Err(lost) = connection.send([Request { id: 1, ask: RequestBody::Story(request) }]) {
                return Ok(lost.to_string());
            }
            let part = match response(&mut connection, wait).await {
                Err(because) => return Ok(because),
                Ok(Answer::Story(text)) => match Part::read(&text) {
                    Ok(part) => part,
                    Err(because) => return Ok(because),
                },
                Ok(Answer::Refused(Refused::Busy)) => {
                    sleep(REQUEST_AGAIN_AFTER).await;
                    continue;
                }
                Ok(Answer::Refused(Refused::Denied { because })) => {
                    self.send(News::Refused { because: because.text }).await?;
                    // Keeps the connection: if the client closed it, the caller would get `News::Away`.
                    sleep(REQUEST_AGAIN_AFTER).await;
                    continue;
                }
                // The node shows no details, because `cluster up` did not start it.
                Ok(Answer::Refused(_)) if self.closeness == Closeness::Details => {
                    self.closeness = Closeness::States;
                    continue;
                }
                Ok(_) => return Ok("it gave an unexpected response".to_owned()),
            };
            let header = part.header;
            let offset_us = *offset_us.get_or_insert_with(|| offset(sent_us, since_boot_us(), header.now_us));
            self.place = StoryPlace { process: header.process, number: header.up_to };
            self.endpoint.name.clone_from(&header.node);
            let by_own_clock = |record: Record| {
                let at_us = record.at_us.saturating_add_signed(offset_us);
                record.at(at_us)
            };
            let members = header.members.into_iter();
            let members = members.map(|one| Endpoint { id: NodeId(one.id), name: one.name, address: one.address });
            let records = part.records.into_iter().map(by_own_clock).collect();
            let news = News::Records { records, has_more: header.has_more };
            self.send_with_members(news, members.collect(), header.config_index).await?;
            wait = if self.closeness == Closeness::States { WAIT_FOR_STATE } else { WAIT };
        }
    }
}

/// Waits for the response to the only open request, which the node may hold for `wait`.
async fn response(connection: &mut ClientConnection, wait: Duration) -> Result<Answer, String> {
    match timeout(wait + RESPONSE_TIME_MAX, connection.responses()).await {
        Ok(Ok(mut responses)) => Ok(responses.pop().expect("there is one at least").answer),
        Ok(Err(lost)) => Err(lost.to_string()),
        Err(_) => Err("it does not answer".to_owned()),
    }
}

/// The offset to add to a node's times, from its time when it responded. If that time lies between request and
/// response, client and node probably use the same clock, and the offset is 0.
fn offset(sent_us: u64, received_us: u64, node_us: u64) -> i64 {
    if (sent_us..=received_us).contains(&node_us) {
        return 0;
    }
    let own_us = sent_us + (received_us - sent_us) / 2;
    i64::try_from(i128::from(own_us) - i128::from(node_us)).unwrap_or(0)
}

/// Time since the boot of this machine, its sleep included: the clock of all followed records.
pub fn since_boot_us() -> u64 {
    u64::try_from(since_boot().as_micros()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use raftctl_raft::ClusterId;
    use raftctl_transport::identity::{Authority, ClientRole};
    use tokio::net::UdpSocket;

    use super::*;

    const CLUSTER: ClusterId = ClusterId(7);
    const TIMEOUT: Duration = Duration::from_secs(30);

    async fn bind() -> UdpSocket {
        UdpSocket::bind("127.0.0.1:0").await.expect("a port is free")
    }

    fn endpoint(id: u64, socket: &UdpSocket) -> Endpoint {
        let address = socket.local_addr().expect("it has an address").to_string();
        Endpoint { id: NodeId(id), name: format!("n{id}"), address }
    }

    fn follow(endpoints: Vec<Endpoint>) -> Follower {
        let authority = Authority::create("demo", CLUSTER).expect("it can be made");
        let identity = authority.issue_client(ClientRole::Client, "test").expect("it can be issued");
        let options = ClientOptions { cluster: CLUSTER, endpoints, identity, pinned: None };
        Follower::start(options, Closeness::Events).expect("a port is free")
    }

    async fn wait_dialled(socket: &UdpSocket) {
        let datagram = timeout(TIMEOUT, socket.recv(&mut [0; 2_000])).await;
        datagram.expect("it is dialled").expect("a datagram arrives");
    }

    #[tokio::test]
    async fn a_node_is_also_dialled_at_the_address_that_the_members_report() {
        let (before, now) = (bind().await, bind().await);
        let configured = endpoint(1, &before);
        drop(before);
        let mut follower = follow(vec![configured]);
        follower.learn(vec![endpoint(1, &now)], 0);
        wait_dialled(&now).await;
    }

    #[tokio::test]
    async fn a_member_that_has_left_is_not_dialled_any_more() {
        let (one, two) = (bind().await, bind().await);
        let both = || vec![endpoint(1, &one), endpoint(2, &two)];
        let mut follower = follow(both());
        wait_dialled(&two).await;
        follower.learn(vec![endpoint(1, &one)], 5);
        follower.learn(both(), 4);
        assert_eq!(follower.nodes().collect::<Vec<_>>(), ["n1"], "a node that is behind still names n2");
        let ended = timeout(TIMEOUT, follower.tasks.join_next()).await.expect("the task of n2 ends");
        ended.expect("there was one").expect("it did not panic");
    }

    #[test]
    fn the_time_of_another_machine_is_taken_for_the_middle_between_request_and_response() {
        assert_eq!(offset(100, 300, 100), 0);
        assert_eq!(offset(100, 300, 299), 0);
        assert_eq!(offset(100, 300, 90), 110);
        assert_eq!(offset(100, 300, 5_000), -4_800);
    }
}
