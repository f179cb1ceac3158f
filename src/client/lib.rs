//! The client: finds the leader, follows it, and retries only what is safe.
//!
//! [`Client::connect`] needs an identity directory and addresses. This crate compiles no node and no command line.
//!
//! With a session (`Client::open_session`) a write takes effect once, no matter how many times it is sent, and its
//! outcome is known unless its deadline passes (R107). Without a session, the client sends a write again only when it
//! certainly was not applied. A write that was in flight on a lost connection, or at a leader that lost its term, is
//! `Unknown` and stays so (R106). Reads have no effect, and the client retries them until their deadline. Every call
//! ends by its deadline, with exactly one completion.
//!
//! `Client::write`, `Client::get` and `Client::changes` do one thing after another; `Client::submit` and
//! `Client::completions` keep many requests open. `examples/client.rs` shows both a session and a watch.
//!
//! The logic runs inside `Client::completions`, in the task of the caller that waits for answers; each connection has a
//! small task that only carries frames. A client normally keeps one connection, to the leader. It uses TCP or QUIC,
//! whichever works, and goes through another member if it cannot reach one directly.

#![forbid(unsafe_code)]

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use raftctl_kv::api::{Answer, NodeStatus, RequestBody};
use raftctl_kv::state_machine::SessionId;
use raftctl_raft::{ClusterId, NodeId, Time};
use raftctl_router::Router;
use raftctl_transport::{BindError, ClientConnection, DialError, Dialer, LocalNode};
use tokio::sync::mpsc;
use tokio::time::Sleep;

mod balancer;
mod calls;
mod certificates;
mod connect;
mod data;
mod entry_points;
mod faults;
mod first_contact;
mod initial;
pub mod join;
mod known_clients;
mod link;
mod listing;
mod lock;
mod queries;
pub mod restarts;
mod routes;
mod settings;
mod snapshots;
pub mod story;
pub mod view;
mod watcher;
mod witness;

use link::Connector;
use routes::Routes;

pub use calls::{Answered, Read, Written, encode, encode_request};
pub use connect::{ConnectError, with_addresses_of};
pub use data::{DataReply, DataRequest, Done, NotDone, ReplyKind};
pub use initial::Initial;
pub use listing::{LISTING_KEEP_INTERVAL, Listing, ListingError, Page};
pub use lock::{LOCK_TTL_MIN, Lock, LockError, LockOptions, random_lease_id};
pub use queries::{Found, LockHolder, query_call};
pub use raftctl_kv::codec::client::Question;
pub use raftctl_raft::Index;
pub use raftctl_router::{Aim, Cause, ClientError, Completion, Endpoint, Footprint, REQUESTS_OPEN_MAX, Reply};
pub use raftctl_transport::{Identity, SOCKET_BUFFER_BYTES};
pub use settings::SettingsInForce;
pub use watcher::{WATCH_WAIT, Watcher};

/// Options of reads and watches, and their answers.
pub mod api {
    pub use raftctl_kv::api::{Consistency, Item, KeyChange, Keys, State};
}

/// Writes, transactions and their outcomes.
pub mod state_machine {
    pub use raftctl_kv::state_machine::{
        Branch, Command, Compare, CompareTo, Condition, Current, Expect, KeyRange, LeaseId, Operation, Outcome, Put,
        RangeQuery, Rejection, Relation, Step, StepOutcome, StepResponse, StoreError, StoreRequest, StoreResponse,
        Test, Transaction, TransactionOutcome, TransactionRejection, Txn, TxnResponse, TxnStep, Update,
    };
}

/// Finds out which node of the identity's cluster answers at `address`. If the look-up of a host name takes longer than
/// `timeout`, this function waits as long again: when the first name server is down, the system takes five seconds.
///
/// While nothing answers, it tries again until `timeout`, because a load balancer may have chosen a dead node. An
/// address that refuses eight connections fails sooner.
///
/// # Errors
/// No node answers there, or the one that answers is not of this cluster.
pub async fn identify(identity: Identity, address: &str, timeout: Duration) -> Result<Endpoint, IdentifyError> {
    connect_to_any(identity, address, timeout).await.map(|(endpoint, _)| endpoint)
}

/// `identify`, and the members that the same node reports; none if it reports nothing in time. Behind a load balancer,
/// a second connection may reach another node.
///
/// Later clients of this process ask for relays at `address`, too, even if no node answers there now.
///
/// # Errors
/// As `identify`.
pub async fn identify_with_members(
    identity: Identity,
    address: &str,
    timeout: Duration,
) -> Result<(Endpoint, Option<Vec<Endpoint>>), IdentifyError> {
    let cluster = identity.cluster();
    entry_points::record(cluster, address, None);
    let (endpoint, mut connection) = connect_to_any(identity, address, timeout).await?;
    let asked = Instant::now();
    let members = tokio::time::timeout(timeout, balancer::members(&mut connection)).await.ok().flatten();
    entry_points::record(cluster, address, members.is_some().then(|| asked.elapsed()));
    Ok((endpoint, members))
}

async fn connect_to_any(
    identity: Identity,
    address: &str,
    timeout: Duration,
) -> Result<(Endpoint, ClientConnection), IdentifyError> {
    let cluster = identity.cluster();
    let dialer = Dialer::new(identity)?;
    let connection = first_contact::connect(&dialer, address, cluster, timeout).await?;
    let id = connection.node();
    Ok((Endpoint { id, name: id.numbered(), address: address.to_owned() }, connection))
}

/// Why an endpoint was not identified.
#[derive(Debug, thiserror::Error)]
pub enum IdentifyError {
    #[error(transparent)]
    Bind(#[from] BindError),
    #[error(transparent)]
    Dial(#[from] DialError),
}

impl IdentifyError {
    /// Whether the node answers, but one of the two does not trust the other.
    pub fn is_denied(&self) -> bool {
        matches!(self, IdentifyError::Dial(error) if error.is_denied())
    }

    /// Whether a node of another cluster answers.
    pub fn is_other_cluster(&self) -> bool {
        matches!(self, IdentifyError::Dial(error) if error.is_other_cluster())
    }
}

/// What a client needs to start.
#[derive(Clone)]
pub struct ClientOptions {
    pub cluster: ClusterId,
    /// At least one member; the client learns the others.
    pub endpoints: Vec<Endpoint>,
    pub identity: Identity,
    /// Node to which all requests go; the client does not follow the leader.
    pub pinned: Option<NodeId>,
}

/// One request.
pub struct Call {
    /// Chosen by the caller, and returned with the completion.
    pub token: u64,
    pub ask: RequestBody,
    pub aim: Aim,
    pub deadline: Instant,
}

/// A client of one cluster. Lives inside a tokio runtime; not shared between tasks.
pub struct Client {
    router: Router<Connector>,
    dialer: Dialer,
    cluster: ClusterId,
    events: mpsc::UnboundedReceiver<raftctl_router::Event>,
    /// Origin of the times that the router gets.
    started: Instant,
    /// Fires when the router has something to do, or earlier. A new timer for each request would cost more.
    timer: Pin<Box<Sleep>>,
}

impl Client {
    /// # Errors
    /// The identity cannot be used.
    pub fn start(options: ClientOptions) -> Result<Client, BindError> {
        Client::start_with(options, None)
    }

    /// Starts a client in the process of a node, which it reaches through memory.
    #[doc(hidden)]
    pub fn start_in(local: LocalNode, options: ClientOptions) -> Result<Client, BindError> {
        Client::start_with(options, Some(local))
    }

    fn start_with(options: ClientOptions, local: Option<LocalNode>) -> Result<Client, BindError> {
        let dialer = Dialer::new(options.identity)?;
        let (sender, events) = mpsc::unbounded_channel();
        let dialer = if local.is_some() { dialer.quic_only() } else { dialer };
        let routes = Arc::new(Routes::new(dialer.clone(), options.cluster, &options.endpoints));
        let connector = Connector { routes, local, events: sender };
        let router = Router::new(connector, options.endpoints, options.pinned, Time::default());
        Ok(Client {
            router,
            dialer,
            cluster: options.cluster,
            events,
            started: Instant::now(),
            timer: Box::pin(tokio::time::sleep(Duration::ZERO)),
        })
    }

    /// The id of the cluster to which this client belongs.
    pub fn cluster(&self) -> ClusterId {
        self.cluster
    }

    /// The id of the cluster that answers: that of `cluster`, or of its successor after a recovery or a restore. When it
    /// changes, the history has a break: watchers get `ClientError::Compacted`, and recent writes may be gone.
    pub fn serving_cluster(&self) -> ClusterId {
        self.dialer.expected()
    }

    fn now(&self) -> Time {
        self.time_of(Instant::now())
    }

    /// Everything before the start of the client counts as its start.
    fn time_of(&self, at: Instant) -> Time {
        Time::default() + at.saturating_duration_since(self.started)
    }

    /// Makes every later write one of a session: the client sends it again, under the same number, until its outcome is
    /// known, and it takes effect once (R107). The session opens with the first write and needs no entry of its own. It
    /// ends when it was idle for its lifetime; the next write then opens a new one.
    pub fn open_session(&mut self) {
        self.router.open_session();
    }

    /// As `open_session`, for the writes that a node passes on for clients of its etcd API. Once these clients need a
    /// user and a password, each of the writes must name its user.
    pub fn open_session_for_etcd_clients(&mut self) {
        self.router.open_session_for_etcd_clients();
    }

    /// The current session. Its id changes when it ends and a new one opens.
    pub fn session(&self) -> Option<SessionId> {
        self.router.session()
    }

    /// Accepts calls without waiting. The caller limits how many it keeps open (`REQUESTS_OPEN_MAX` at most).
    pub fn submit(&mut self, calls: impl IntoIterator<Item = Call>) {
        self.submit_all(&mut calls.into_iter().map(|call| (call, None)));
    }

    /// As `submit`. Calls whose footprints conflict take effect in this order, also after a refusal or a failover. The
    /// timeout of a call that waits for an earlier one restarts whenever the cluster answers a call ahead of it.
    pub fn submit_in_order(&mut self, calls: impl IntoIterator<Item = (Call, Option<Footprint>)>) {
        self.submit_all(&mut calls.into_iter());
    }

    /// Number of open calls that wait for an earlier one.
    pub fn waiting(&self) -> usize {
        self.router.waiting_requests()
    }

    /// Calls that have waited for an earlier one go on waiting while this many with a footprint are in flight.
    pub fn limit_in_flight(&mut self, count: usize) {
        self.router.limit_in_flight(count);
    }

    /// Names the keys of `Footprint::lease` for an open call. The cluster must have listed them after it was submitted.
    pub fn limit_to_keys(&mut self, token: u64, keys: &[Vec<u8>]) {
        self.router.limit_to_keys(token, keys);
    }

    /// Cancels the calls with a footprint from this token on, as soon as it is certain that they have had no effect.
    pub fn withdraw_from(&mut self, token: u64) {
        self.router.withdraw_from(token);
    }

    // Generic and async functions are compiled again in each crate that calls them, at that crate's optimisation level.
    // So the router is used only in plain functions, such as this one and `take_completions`.
    fn submit_all(&mut self, calls: &mut dyn Iterator<Item = (Call, Option<Footprint>)>) {
        let now = self.now();
        // A write that was sent to a lost connection would be unknown.
        self.take_events(now);
        // The calls of a batch usually share their deadline, and its conversion costs as much as their submission.
        let mut converted = (self.started, Time::default());
        for (Call { token, ask, aim, deadline }, footprint) in calls {
            if deadline != converted.0 {
                converted = (deadline, self.time_of(deadline));
            }
            let deadline = converted.1;
            self.router.submit_in_order(token, ask, footprint, aim, deadline, now);
        }
        self.router.dispatch(now);
    }

    /// Number of calls that have no completion yet.
    pub fn open(&self) -> usize {
        self.router.open_requests()
    }

    /// Waits until there is at least one completion, and appends all that there are. Waits forever when no call is
    /// open. Cancel safe.
    pub async fn completions(&mut self, into: &mut Vec<Completion>) {
        while let ControlFlow::Continue(has_timer) = self.take_completions(into) {
            tokio::select! {
                biased;
                event = self.events.recv() => self.take_event(event.expect("the router keeps a sender")),
                // After a pause of this process, answers are already in the sockets. They must be read first, or the
                // router would suspect the leader.
                () = &mut self.timer, if has_timer => tokio::task::yield_now().await,
            }
        }
    }

    /// If there is no completion yet, sets the timer, and returns whether the router needs it.
    fn take_completions(&mut self, into: &mut Vec<Completion>) -> ControlFlow<(), bool> {
        let now = self.now();
        self.take_events(now);
        self.router.on_time(now);
        self.router.dispatch(now);
        if self.router.take_done(into) {
            return ControlFlow::Break(());
        }
        let due: Option<tokio::time::Instant> =
            self.router.next_time(now).map(|time| (self.started + time.since(Time::default())).into());
        if let Some(due) = due.filter(|due| *due < self.timer.deadline() || self.timer.is_elapsed()) {
            self.timer.as_mut().reset(due);
        }
        ControlFlow::Continue(due.is_some())
    }

    fn take_event(&mut self, event: raftctl_router::Event) {
        self.router.take_event(event, self.now());
    }

    fn take_events(&mut self, now: Time) {
        while let Ok(event) = self.events.try_recv() {
            self.router.take_event(event, now);
        }
    }

    /// Makes one call and waits for its reply. No other call may be open.
    ///
    /// # Errors
    /// See `ClientError`, which says whether the request may have had an effect.
    pub async fn call(&mut self, ask: RequestBody, aim: Aim, timeout: Duration) -> Result<Reply, ClientError> {
        self.submit_only(ask, aim, timeout);
        let mut done = Vec::with_capacity(1);
        self.completions(&mut done).await;
        done.pop().expect("one call has one completion").result
    }

    fn submit_only(&mut self, ask: RequestBody, aim: Aim, timeout: Duration) {
        assert_eq!(self.open(), 0, "a single call is made while nothing else is open");
        let now = self.now();
        self.router.submit(0, ask, aim, now + timeout, now);
    }

    /// Stores the address at which a member is found now.
    pub fn learn(&mut self, endpoint: &Endpoint) {
        self.router.learn(endpoint, self.now());
    }

    /// Requests the status of every member, also of those that only the answers name, and waits at most `wait` for
    /// silent ones. Members in `down` are known to be silent at their old addresses: the client does not wait for them,
    /// unless the others report a new address. The result is in the order of the ids.
    pub async fn status_of_all(
        &mut self,
        down: &[NodeId],
        wait: Duration,
    ) -> Vec<(Endpoint, Result<NodeStatus, ClientError>)> {
        let asked = self.serving_cluster();
        let statuses = self.status_of_known(down, wait).await;
        if self.serving_cluster() == asked { statuses } else { self.status_of_known(&[], wait).await }
    }

    async fn status_of_known(
        &mut self,
        down: &[NodeId],
        wait: Duration,
    ) -> Vec<(Endpoint, Result<NodeStatus, ClientError>)> {
        let wait = wait.max(raftctl_transport::tunnel::patience()).max(entry_points::answer_time(self.cluster));
        let mut endpoints = self.router.endpoints();
        let (mut requested, mut done, mut answers) = (0, Vec::with_capacity(endpoints.len()), Vec::new());
        while answers.len() < endpoints.len() {
            let now = Instant::now();
            let request = |(token, endpoint): (usize, &Endpoint)| Call {
                token: token as u64,
                ask: RequestBody::Status,
                aim: Aim::Node(endpoint.id),
                deadline: if down.contains(&endpoint.id) { now } else { now + wait },
            };
            self.submit(endpoints.iter().enumerate().skip(requested).map(request));
            requested = endpoints.len();
            self.completions(&mut done).await;
            for completion in done.drain(..) {
                let endpoint = endpoints[usize::try_from(completion.token).expect("it is an index")].clone();
                let status = completion.result.and_then(status_in);
                if let Ok(status) = &status {
                    self.router.learn_members(status, self.now());
                    let is_new = |one: &Endpoint| endpoints.iter().all(|known| known.id != one.id);
                    let new: Vec<Endpoint> = self.router.endpoints().into_iter().filter(is_new).collect();
                    endpoints.extend(new);
                }
                answers.push((endpoint, status));
            }
        }
        for (endpoint, status) in answers.iter_mut().filter(|(endpoint, _)| down.contains(&endpoint.id)) {
            if let Some(moved) = self.router.moved_endpoint(endpoint.id) {
                *status = self.call(RequestBody::Status, Aim::Node(endpoint.id), wait).await.and_then(status_in);
                *endpoint = moved;
            }
        }
        answers.sort_by_key(|(endpoint, _)| endpoint.id);
        answers
    }

    /// The newest status that each node has sent.
    pub fn statuses(&self) -> BTreeMap<NodeId, NodeStatus> {
        self.router.statuses().clone()
    }

    /// Gives up a call: a write that has left completes as unknown, everything else as unavailable.
    pub fn cancel(&mut self, token: u64) {
        self.router.cancel(token);
    }

    /// Gives up all open calls, as `cancel` does, and returns the outcome of each. For callers that dropped a `call`
    /// before it ended.
    pub fn abandon(&mut self) -> Vec<Completion> {
        self.router.cancel_all();
        let mut done = Vec::new();
        self.router.take_done(&mut done);
        done
    }

    /// Closes all connections, and waits only a short time for it.
    pub async fn close(self) {
        let Client { router, dialer, events, .. } = self;
        drop(events);
        drop(router);
        dialer.close().await;
    }
}

fn status_in(reply: Reply) -> Result<NodeStatus, ClientError> {
    match reply.answer {
        Answer::Status(status) => Ok(*status),
        _ => Err(calls::unexpected_response("a request for the status")),
    }
}

#[cfg(test)]
mod tests {
    use std::net::UdpSocket;

    use raftctl_net::host_names::look_up;
    use raftctl_transport::identity::{Authority, ClientRole};

    use super::*;

    #[tokio::test]
    async fn a_host_name_may_be_found_after_the_time_of_the_first_attempt() {
        let free = UdpSocket::bind("127.0.0.1:0").and_then(|socket| socket.local_addr()).expect("a port is free");
        let (timeout, place) = (Duration::from_secs(2), "slow.example:7101");
        let name_server = move |_: &str| {
            std::thread::sleep(timeout + timeout / 10);
            Ok(vec![free])
        };
        drop(look_up(place, name_server).expect("there are threads"));
        let authority = Authority::create("demo", ClusterId(7)).expect("it can be made");
        let identity = authority.issue_client(ClientRole::Client, "test").expect("it can be issued");
        let error = identify(identity, place, timeout).await.expect_err("nothing listens there");
        assert!(matches!(error, IdentifyError::Dial(DialError::Unreachable { .. })), "{error}");
    }
}
