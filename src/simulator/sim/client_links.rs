//! Clients with the rules of the real client, and their connections to nodes.
//!
//! The real `Router` decides where each request of a client goes, when it is sent again, and what the caller gets. This
//! file carries its requests to the nodes, and the answers back. As over QUIC, a connection neither loses, repeats nor
//! reorders messages while it lasts. But it may carry them late, stand still, or end, and then its two ends learn of it
//! at different times.

use core::net::SocketAddr;
use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use raftctl_kv::api::{Answer, ClientId, DialError, Request, RequestBody, Response};
use raftctl_raft::{LogId, NodeId, Time};
use raftctl_replica::Input;
use raftctl_router::{Aim, Completion, Endpoint, Environment, LinkChange, LinkEvent, Router};

use super::callers::Callers;
use super::checkers::{Checked, hold};
use super::process::{Machine, endpoint_of, member_of};
use super::program_fetches::is_fetcher;
use super::rng::SeededRng;
use super::script::Violation;
use super::txn_clients::TxnClients;
use super::world::{SimEvent, SimulatedCluster};

/// Longest delay of a message between a client and a node, if nothing holds it up.
const LATENCY_MAX: Duration = Duration::from_millis(2);

/// Longest time until one end of a connection notices that the other one is gone: the idle time of real connections.
const IDLE_MAX: Duration = Duration::from_secs(3);

/// Longest time for which a connection carries nothing, and then goes on.
const STALL_MAX: Duration = Duration::from_secs(2);

/// Longest delay by a lost packet, which is sent again.
const RESEND_MAX: Duration = Duration::from_millis(300);

/// Interval between two attempts to reach a machine that does not respond.
const KNOCK_EVERY: Duration = Duration::from_millis(50);

/// Longest time by which a call may outlast its deadline: timers fire a little late.
const LATE_COMPLETION_MAX: Duration = Duration::from_millis(1);

/// The client that sends requests of operators. It ignores the answers.
const OPERATOR: usize = usize::MAX;

/// Bits of a connection's id that count the connections of one client.
const COUNT_BITS: u32 = 32;

/// What a router has asked for, and the world has not carried out yet.
#[derive(Debug)]
pub(super) struct Orders {
    client: usize,
    connections: u64,
    rng: SeededRng,
    dials: Vec<Dial>,
    batches: Vec<(ClientId, Vec<Request>)>,
}

/// An attempt to connect.
#[derive(Debug)]
pub(super) struct Dial {
    connection: ClientId,
    end: Weak<ClientId>,
    generation: u64,
    endpoint: Endpoint,
    timeout: Duration,
}

impl Environment for Orders {
    /// The connection is closed when the router has dropped its link.
    type Link = Arc<ClientId>;

    fn open(&mut self, endpoint: &Endpoint, generation: u64, timeout: Duration) -> Arc<ClientId> {
        self.connections += 1;
        let connection = ClientId((self.client as u64 + 1) << COUNT_BITS | self.connections);
        let link = Arc::new(connection);
        let (end, endpoint) = (Arc::downgrade(&link), endpoint.clone());
        self.dials.push(Dial { connection, end, generation, endpoint, timeout });
        link
    }

    fn send(&mut self, link: &Arc<ClientId>, requests: Vec<Request>) {
        self.batches.push((**link, requests));
    }

    fn random(&mut self) -> u128 {
        u128::from(self.rng.roll()) << 64 | u128::from(self.rng.roll())
    }
}

/// A planned event of a client or of its connections.
#[derive(Debug)]
pub(super) enum LinkStep {
    /// The client has something to do, such as to end a call at its deadline.
    Wake { client: usize },
    /// A packet that is to open the connection reaches the address. The client gives up at `until`.
    Dial { connection: ClientId, endpoint: Box<Endpoint>, until: Time },
    /// Requests reach the node.
    Ask { connection: ClientId, requests: Vec<Request> },
    /// News reach the client.
    Tell { connection: ClientId, change: Box<LinkChange> },
    /// The node notices that the client is gone.
    End { connection: ClientId },
}

struct RoutedClient {
    router: Router<Orders>,
    /// Time of the planned event for its next deadline.
    wake_at: Option<Time>,
    deadlines: BTreeMap<u64, Time>,
}

#[derive(Debug)]
struct Connection {
    client: usize,
    node: NodeId,
    generation: u64,
    /// The client's end; gone when the client has closed the connection.
    end: Weak<ClientId>,
    /// The machine whose process has the other end; none when that has ended.
    at: Option<usize>,
    /// The connection has ended, and at least one end has not noticed yet.
    is_broken: bool,
    /// The node was told, or will be, that the client is gone.
    is_closing: bool,
    /// The node knows that the client is gone.
    is_abandoned: bool,
    /// Requests that the node has taken and not answered.
    taken: BTreeMap<u64, RequestBody>,
    /// Times before which no further message arrives at the node, and at the client.
    node_from: Time,
    client_from: Time,
}

impl Connection {
    fn new(client: usize, node: NodeId, end: Weak<ClientId>) -> Connection {
        Connection {
            client,
            node,
            generation: 0,
            end,
            at: None,
            is_broken: false,
            is_closing: false,
            is_abandoned: false,
            taken: BTreeMap::new(),
            node_from: Time::default(),
            client_from: Time::default(),
        }
    }

    fn is_dropped(&self) -> bool {
        self.end.strong_count() == 0
    }

    /// Whether nothing more can happen to it.
    fn is_over(&self) -> bool {
        self.is_dropped() && self.is_abandoned && self.taken.is_empty()
    }
}

/// All clients with routers, and all connections of clients.
#[derive(Default)]
pub(super) struct ClientLinks {
    clients: BTreeMap<usize, RoutedClient>,
    connections: BTreeMap<ClientId, Connection>,
    /// Number of connections for a single request.
    singles: u64,
}

impl ClientLinks {
    /// Adds a client. It knows one founding member or all of them, or only the one to which it is pinned.
    pub(super) fn add(&mut self, client: usize, nodes: usize, pinned: Option<NodeId>, rng: &mut SeededRng) {
        let known: Vec<NodeId> = match pinned {
            Some(node) => vec![node],
            None if rng.coin() => vec![NodeId(rng.between(1, nodes as u64))],
            None => (1..=nodes as u64).map(NodeId).collect(),
        };
        let endpoints = known.into_iter().map(|id| endpoint_of(member_of(id))).collect();
        self.start(client, endpoints, pinned, Time::default(), rng);
    }

    /// Starts a client that knows these endpoints, in place of the one that had its number.
    pub(super) fn start(
        &mut self,
        client: usize,
        endpoints: Vec<Endpoint>,
        pinned: Option<NodeId>,
        now: Time,
        rng: &mut SeededRng,
    ) {
        let connections = self.clients.get_mut(&client).map_or(0, |before| before.router.environment().connections);
        let rng = SeededRng::new(rng.roll());
        let orders = Orders { client, connections, rng, dials: Vec::new(), batches: Vec::new() };
        let router = Router::new(orders, endpoints, pinned, now);
        self.clients.insert(client, RoutedClient { router, wake_at: None, deadlines: BTreeMap::new() });
    }

    pub(super) fn router(&mut self, client: usize) -> &mut Router<Orders> {
        &mut self.clients.get_mut(&client).expect("clients are added at the beginning").router
    }

    fn connections_of(&self, client: usize, choose: impl Fn(&Connection) -> bool) -> Vec<ClientId> {
        let own = ClientId((client as u64 + 1) << COUNT_BITS)..ClientId((client as u64 + 2) << COUNT_BITS);
        self.connections.range(own).filter(|(_, link)| choose(link)).map(|(connection, _)| *connection).collect()
    }

    fn forget_if_over(&mut self, connection: ClientId) {
        if self.connections.get(&connection).is_some_and(Connection::is_over) {
            self.connections.remove(&connection);
        }
    }

    /// Requests that a node has taken and not answered, although their clients wait.
    pub(super) fn open_at(&self, node: usize) -> usize {
        let there =
            self.connections.values().filter(|one| one.at == Some(node) && !one.is_abandoned && !one.is_dropped());
        there.map(|one| one.taken.len()).sum()
    }
}

impl SimulatedCluster {
    /// The client makes a call. `completed` gets its outcome, by the deadline.
    pub(super) fn call(
        &mut self,
        client: usize,
        token: u64,
        ask: RequestBody,
        aim: Option<Aim>,
        timeout: Duration,
    ) -> Checked {
        let (now, deadline) = (self.now, self.now + timeout);
        let aim = aim.unwrap_or_else(|| Aim::of(&ask));
        let caller = self.client_links.clients.get_mut(&client).expect("clients are added at the beginning");
        caller.deadlines.insert(token, deadline);
        caller.router.submit(token, ask, aim, deadline, now);
        self.run_client(client)
    }

    /// Lets the client do everything that is due, and carries that out.
    fn run_client(&mut self, client: usize) -> Checked {
        let now = self.now;
        let Some(RoutedClient { router, deadlines, .. }) = self.client_links.clients.get_mut(&client) else {
            return Ok(());
        };
        router.on_time(now);
        router.dispatch(now);
        let mut done = Vec::new();
        router.take_done(&mut done);
        for Completion { token, .. } in &done {
            let deadline = deadlines.remove(token);
            hold(deadline.is_some_and(|by| now <= by + LATE_COMPLETION_MAX), "R112 one answer", || {
                format!("call {token} of client {client} ends twice, or after its deadline, {deadline:?}")
            })?;
        }
        let orders = router.environment();
        let (dials, batches) = (core::mem::take(&mut orders.dials), core::mem::take(&mut orders.batches));
        for dial in dials {
            self.begin_to_dial(client, dial);
        }
        for (connection, requests) in batches {
            self.note_tags(client, &requests);
            self.send_requests(connection, requests);
        }
        self.close_dropped(client);
        for completion in done {
            self.completed(client, completion)?;
        }
        self.plan_client_wake(client);
        Ok(())
    }

    fn completed(&mut self, client: usize, completion: Completion) -> Checked {
        if let Some(heard) = &mut self.learner {
            heard.push((client, completion));
            return Ok(());
        }
        match client {
            _ if TxnClients::is_txn_client(client) => self.txn_client_hears(client, completion.result),
            _ if Callers::is_caller(client) => self.caller_hears(client, completion),
            _ => return self.operation_ends(client, completion),
        }
        Ok(())
    }

    fn plan_client_wake(&mut self, client: usize) {
        let now = self.now;
        let caller = self.client_links.clients.get_mut(&client).expect("it was just run");
        let Some(due) = caller.router.next_time(now) else { return };
        let due = due.max(now + Duration::from_nanos(1));
        if caller.wake_at.is_none_or(|planned| due < planned) {
            caller.wake_at = Some(due);
            self.queue.push(due, SimEvent::ClientLink(LinkStep::Wake { client }));
        }
    }

    pub(super) fn step_client_link(&mut self, step: LinkStep) -> Checked {
        match step {
            LinkStep::Wake { client } => self.client_wakes(client),
            LinkStep::Dial { connection, endpoint, until } => self.client_dials(connection, endpoint, until),
            LinkStep::Ask { connection, requests } => self.requests_arrive(connection, requests),
            LinkStep::Tell { connection, change } => self.client_hears(connection, *change),
            LinkStep::End { connection } => self.client_gone(connection),
        }
    }

    fn client_wakes(&mut self, client: usize) -> Checked {
        let caller = self.client_links.clients.get_mut(&client).expect("it has planned this");
        match caller.wake_at.take_if(|planned| *planned == self.now) {
            Some(_) => self.run_client(client),
            None => Ok(()),
        }
    }

    fn begin_to_dial(&mut self, client: usize, dial: Dial) {
        let Dial { connection, end, generation, endpoint, timeout } = dial;
        let link = Connection { generation, ..Connection::new(client, endpoint.id, end) };
        self.client_links.connections.insert(connection, link);
        let delay = self.client_delay() + self.client_delay();
        let until = self.now + timeout;
        let dial = LinkStep::Dial { connection, endpoint: Box::new(endpoint), until };
        self.queue.push(self.now + delay, SimEvent::ClientLink(dial));
    }

    /// A client's packet reaches an address. If no machine responds there, the client tries again until its time for the
    /// attempt is over.
    fn client_dials(&mut self, connection: ClientId, endpoint: Box<Endpoint>, until: Time) -> Checked {
        if self.client_links.connections.get(&connection).is_none_or(Connection::is_dropped) {
            self.client_links.connections.remove(&connection);
            return Ok(());
        }
        let change = match self.machine_at(&endpoint, connection) {
            Ok(Some(at)) => {
                self.client_links.connections.get_mut(&connection).expect("it was just found").at = Some(at);
                LinkChange::Up { checks_order: true }
            }
            Ok(None) if self.now < until => {
                let dial = LinkStep::Dial { connection, endpoint, until };
                self.queue.push(self.now + KNOCK_EVERY, SimEvent::ClientLink(dial));
                return Ok(());
            }
            Ok(None) => LinkChange::DialFailed(Arc::new(DialError::Timeout { address: address(), after: IDLE_MAX })),
            Err(error) => LinkChange::DialFailed(Arc::new(error)),
        };
        self.client_hears(connection, change)
    }

    /// The machine that responds to a client's packet; none if there is no response.
    fn machine_at(&mut self, endpoint: &Endpoint, connection: ClientId) -> Result<Option<usize>, DialError> {
        let is_there = |machine: &Machine| machine.is_up() && machine.member().address == endpoint.address;
        let there: Vec<usize> = (0..self.machines.len()).filter(|at| is_there(&self.machines[*at])).collect();
        let wanted: Vec<usize> = there.iter().copied().filter(|at| self.machines[*at].id == endpoint.id).collect();
        if !wanted.is_empty() {
            let at = *self.client_rng.pick(&wanted);
            return Ok((self.machines[at].paused_until <= self.now).then_some(at));
        }
        if !there.is_empty() {
            return Err(DialError::WrongNode { address: address(), because: "it has another certificate".to_owned() });
        }
        // Half of the machines say that no process listens. The others are off.
        if connection.0.is_multiple_of(2) { Err(DialError::Unreachable { address: address() }) } else { Ok(None) }
    }

    /// Time that a message takes. A packet that was lost or is late holds up all that follow.
    fn client_delay(&mut self) -> Duration {
        let mut delay = self.client_rng.span(Duration::ZERO, LATENCY_MAX);
        if self.phase.is_faulty() {
            let (loss, late) = (self.plan.network.loss_per_million, self.plan.network.late_per_million);
            if self.client_rng.happens(loss) {
                delay += self.client_rng.span(LATENCY_MAX, RESEND_MAX);
            }
            if self.client_rng.happens(late) {
                delay += self.client_rng.span(Duration::ZERO, self.plan.network.late_max);
            }
        }
        delay
    }

    fn send_requests(&mut self, connection: ClientId, requests: Vec<Request>) {
        let delay = self.client_delay();
        let link = self.client_links.connections.get_mut(&connection).expect("links have connections");
        link.node_from = link.node_from.max(self.now + delay);
        self.queue.push(link.node_from, SimEvent::ClientLink(LinkStep::Ask { connection, requests }));
    }

    fn requests_arrive(&mut self, connection: ClientId, requests: Vec<Request>) -> Checked {
        for Request { id, ask } in requests {
            // The node may end while it takes the first requests.
            let link = self.client_links.connections.get_mut(&connection).filter(|link| !link.is_broken);
            let Some((link, at)) = link.and_then(|link| link.at.map(|at| (link, at))) else { return Ok(()) };
            link.taken.insert(id, ask.clone());
            self.ask(at, connection, Request { id, ask })?;
        }
        Ok(())
    }

    /// Takes an answer of a node. Each answer must belong to a request that the node has taken and not answered yet.
    pub(super) fn answered(&mut self, at: usize, connection: ClientId, response: Response) -> Checked {
        let request = response.id;
        self.trace.event(self.now, 6, request);
        let link = self.client_links.connections.get_mut(&connection).filter(|link| link.at == Some(at));
        let Some(asked) = link.and_then(|link| link.taken.remove(&request)) else {
            let what = format!("{} answers request {request}, which it does not have or has answered", self.name(at));
            return Err(Violation { rule: "R112 one answer", what });
        };
        self.check_written(at, &asked, &response.answer)?;
        self.tell_client(connection, LinkChange::Responses(vec![response]), Duration::ZERO);
        self.client_links.forget_if_over(connection);
        Ok(())
    }

    /// An acknowledged write must be committed under the log id in the answer, and be the client's command.
    fn check_written(&self, at: usize, asked: &RequestBody, answer: &Answer) -> Checked {
        let Answer::Written { revision, term, .. } = answer else { return Ok(()) };
        let id = LogId { index: *revision, term: *term };
        let payload = self.checkers.committed_payload(id);
        // The leader appends its time stamp to the client's command.
        let is_asked = |stored: &Bytes| matches!(asked, RequestBody::Write(command) if stored.starts_with(command));
        if payload.is_some_and(is_asked) {
            return Ok(());
        }
        let what = match payload {
            None => format!("{} acknowledges {id}, which is not committed", self.name(at)),
            Some(_) => format!("{} acknowledges {id}, which holds another command", self.name(at)),
        };
        Err(Violation { rule: "I12 acknowledged", what })
    }

    /// Sends news to the client's end of a connection, unless that has ended.
    fn tell_client(&mut self, connection: ClientId, change: LinkChange, pause: Duration) {
        let delay = self.client_delay() + pause;
        let link = self.client_links.connections.get_mut(&connection).expect("callers have looked it up");
        if !link.is_broken && !link.is_dropped() {
            link.client_from = link.client_from.max(self.now + delay);
            let news = LinkStep::Tell { connection, change: Box::new(change) };
            self.queue.push(link.client_from, SimEvent::ClientLink(news));
        }
    }

    fn client_hears(&mut self, connection: ClientId, change: LinkChange) -> Checked {
        let link = self.client_links.connections.get(&connection).filter(|link| !link.is_dropped());
        let Some((client, node, generation)) = link.map(|link| (link.client, link.node, link.generation)) else {
            return Ok(());
        };
        if matches!(change, LinkChange::DialFailed(_)) {
            self.client_links.connections.remove(&connection);
        }
        if is_fetcher(client) {
            return self.fetcher_hears(client, connection, change);
        }
        let now = self.now;
        if !is_status(&change) {
            self.trace.line(now, || format!("  client {client} hears of {node}: {change:?}"));
        }
        self.client_links.router(client).on_event(LinkEvent { node, generation, change }, now);
        self.run_client(client)
    }

    /// Tells the nodes that this client has closed connections.
    fn close_dropped(&mut self, client: usize) {
        for connection in self.client_links.connections_of(client, Connection::is_dropped) {
            self.close(connection);
            self.client_links.forget_if_over(connection);
        }
    }

    /// Tells the node after a while that the client is gone.
    fn plan_end(&mut self, connection: ClientId, pause: Duration) {
        let delay = self.client_delay() + pause;
        let Some(link) = self.client_links.connections.get_mut(&connection) else { return };
        if !core::mem::replace(&mut link.is_closing, true) {
            link.node_from = link.node_from.max(self.now + delay);
            self.queue.push(link.node_from, SimEvent::ClientLink(LinkStep::End { connection }));
        }
    }

    /// The client closes this connection.
    pub(super) fn close(&mut self, connection: ClientId) {
        self.plan_end(connection, Duration::ZERO);
    }

    fn client_gone(&mut self, connection: ClientId) -> Checked {
        let Some(link) = self.client_links.connections.get_mut(&connection) else { return Ok(()) };
        link.is_abandoned = true;
        let at = link.at;
        self.client_links.forget_if_over(connection);
        match at {
            Some(at) => self.input(at, Input::ClientGone(connection)),
            None => Ok(()),
        }
    }

    /// Ends a connection. Each end learns of it after a while of its own.
    fn break_connection(&mut self, connection: ClientId) {
        let pauses = [(); 2].map(|()| self.client_rng.span(Duration::ZERO, IDLE_MAX));
        self.tell_client(connection, LinkChange::Lost("it was silent for too long".to_owned()), pauses[0]);
        self.plan_end(connection, pauses[1]);
        self.client_links.connections.get_mut(&connection).expect("it was just there").is_broken = true;
    }

    /// The process that had these connections has ended. Some clients learn it at once, others only by its silence.
    pub(super) fn lose_connections(&mut self, at: usize) {
        let links = &mut self.client_links.connections;
        links.retain(|_, link| link.at != Some(at) || !link.is_dropped());
        let lost: Vec<ClientId> = links.iter().filter(|(_, link)| link.at == Some(at)).map(|(id, _)| *id).collect();
        for connection in lost {
            let pause =
                if self.client_rng.coin() { self.client_rng.span(Duration::ZERO, IDLE_MAX) } else { Duration::ZERO };
            self.tell_client(connection, LinkChange::Lost("the process has ended".to_owned()), pause);
            let link = self.client_links.connections.get_mut(&connection).expect("it was just listed");
            (link.at, link.is_broken) = (None, true);
            link.taken.clear();
        }
    }

    /// A random client gives up its calls, or one of its connections ends or stands still.
    pub(super) fn strike_client(&mut self) -> Checked {
        let clients: Vec<usize> = self.client_links.clients.keys().copied().collect();
        let client = *self.fault_rng.pick(&clients);
        let links = self.client_links.connections_of(client, |link| !link.is_dropped());
        let kind = self.fault_rng.below(3);
        if kind == 0 || links.is_empty() {
            self.client_links.router(client).cancel_all();
            return self.run_client(client);
        }
        let connection = *self.fault_rng.pick(&links);
        if kind == 1 {
            self.break_connection(connection);
        } else {
            let until = self.now + self.fault_rng.span(Duration::ZERO, STALL_MAX);
            let link = self.client_links.connections.get_mut(&connection).expect("it was just listed");
            (link.node_from, link.client_from) = (link.node_from.max(until), link.client_from.max(until));
        }
        Ok(())
    }

    /// Sends a single request, without an attempt to connect before. The client closes the connection by dropping the
    /// link.
    pub(super) fn send_single(&mut self, client: usize, at: usize, ask: RequestBody) -> Arc<ClientId> {
        self.client_links.singles += 1;
        let connection = Arc::new(ClientId(self.client_links.singles));
        let link = Connection::new(client, self.machines[at].id, Arc::downgrade(&connection));
        let at = self.machines[at].is_up().then_some(at);
        self.client_links.connections.insert(*connection, Connection { at, ..link });
        if at.is_none() {
            self.tell_client(*connection, LinkChange::Lost("no process runs there".to_owned()), Duration::ZERO);
        }
        self.send_requests(*connection, vec![Request { id: 0, ask }]);
        connection
    }

    /// An operator asks a node to transfer leadership, and ignores the answer.
    pub(super) fn ask_transfer(&mut self, at: usize, to: Option<NodeId>) {
        let connection = self.send_single(OPERATOR, at, RequestBody::Transfer { to });
        self.close(*connection);
    }
}

/// Whether a node only reports its status. Clients ask for that so often that a trace would have little else.
fn is_status(change: &LinkChange) -> bool {
    let is_status = |response: &Response| matches!(response.answer, Answer::Status(_));
    matches!(change, LinkChange::Responses(responses) if responses.iter().all(is_status))
}

/// The address in errors. No client reads it.
fn address() -> SocketAddr {
    ([127, 0, 0, 1], 7_000).into()
}
