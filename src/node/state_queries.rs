//! Requests of other threads to the event loop: reading the replicated state as of an index that is new enough, and
//! transferring the leadership for clients that were authorised elsewhere.
//!
//! A thread that serves another protocol computes its answers itself, from a copy of the state, so that neither parsing
//! nor sorting delays the event loop. A copy is cheap, and all requests of one turn share it. They also share the read
//! round that makes them linearizable (R95).

use std::collections::BTreeMap;
use std::sync::Arc;

use raftctl_kv::api::{Answer, Consistency, NodeStatus, Query, Refused, Request, RequestBody};
use raftctl_kv::state_machine::{Change, Entry, EtcdRevisions, History, KeyRevisions, StateMachine, Users};
use raftctl_raft::{Config, Index, NodeId, Term, Time};
use raftctl_replica::{Input, SharedRead};
use raftctl_system::clock::wall_ms;
use tokio::sync::{mpsc, oneshot, watch};

use crate::condition::SharedCondition;
use crate::event_loop::EventLoop;
use crate::http::{Page, PageRequest, Reply};
use crate::report::OWN;

/// Maximum number of queries that wait for the event loop, and also of those that wait for the leader's confirmation.
pub const STATE_QUERIES_MAX: usize = 4_096;

/// Number of changes after which a list of changes ends. It may have a few more, because it never ends in the middle of
/// a revision.
const CHANGES_MAX: usize = 4_096;

/// Number of changes above which they are not copied into a list: one revision may have millions.
const COPIED_MAX: usize = 100_000;

/// Number of the connection of queries that belong to no particular client.
pub const NO_CONNECTION: u64 = 0;

/// Handle of a node's event loop for other threads. Cheap to clone.
#[derive(Clone)]
pub struct StateHandle {
    state_queries: mpsc::Sender<StateQuery>,
    page_requests: mpsc::Sender<PageRequest>,
    is_stopping: watch::Receiver<bool>,
    pub condition: SharedCondition,
}

/// Result of a query.
#[derive(Clone, Debug)]
pub struct View<T> {
    /// The index as of which `content` is true.
    pub at: Index,
    /// The revision of this state for clients written for etcd.
    pub etcd_revision: u64,
    pub term: Term,
    /// The index up to which the user's program has got all calls.
    pub program_calls_given_up_to: Index,
    /// The users of the etcd API as of `at`, if programs written for etcd need to be one.
    pub users: Option<Arc<Users>>,
    pub content: T,
}

/// Changes of the replicated map.
#[derive(Clone, Debug)]
pub struct Changes {
    /// Complete revisions, the oldest first. After `StateHandle::changes_to_drain`, only `drain` returns them all.
    pub list: Vec<Change>,
    /// A history, the index after which the changes begin there, and their number.
    uncopied: Option<(Box<History>, Index, usize)>,
    /// Changes up to here are no longer kept.
    pub dropped_to: Index,
    /// Changes up to here are no longer given to new watchers. May be a later index than `dropped_to`.
    pub forgotten_to: Index,
    pub etcd_revisions: EtcdRevisions,
}

impl Changes {
    /// Complete revisions, the oldest first.
    pub fn drain(&mut self) -> impl Iterator<Item = Change> {
        let uncopied = self.uncopied.iter().flat_map(|(history, after, count)| history.after(after.0).take(*count));
        self.list.drain(..).chain(uncopied.cloned())
    }
}

/// Why a query has no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StateQueryError {
    #[error("this node has had no leader for some time")]
    NoLeader,
    /// The node refuses reads until it has a better state.
    #[error("the state of this node is damaged or outdated")]
    Damaged,
    /// Trying again may help.
    #[error("the leader is changing")]
    LeaderChanges,
    #[error("too many requests are waiting")]
    Busy,
    #[error("it was not confirmed in time")]
    TimedOut,
    #[error("this node is stopping")]
    Stopping,
}

/// Sends the result to the thread that waits for it.
type ResultSender<T> = oneshot::Sender<Result<View<T>, StateQueryError>>;

/// A request to the event loop.
pub struct StateQuery {
    connection: u64,
    is_linearizable: bool,
    at_least: Index,
    kind: QueryKind,
}

impl StateQuery {
    /// The index that must be applied first. `shown_to`: see `Replica::shown_to`; it concerns only what clients have
    /// stored.
    fn needed(&self, shown_to: Index) -> Index {
        match self.kind {
            QueryKind::Position(_) | QueryKind::KeyDigest(_) | QueryKind::Entry(..) | QueryKind::State(_) => {
                self.at_least.max(shown_to)
            }
            _ => self.at_least,
        }
    }
}

/// The requested data or action, and the sender for its result.
enum QueryKind {
    /// Only the index up to which the state is applied.
    Position(ResultSender<()>),
    KeyDigest(ResultSender<(u64, u64)>),
    Entry(Vec<u8>, ResultSender<Option<(Entry, KeyRevisions)>>),
    State(ResultSender<Arc<StateMachine>>),
    /// Changes after this index.
    Changes(Index, ResultSender<Changes>),
    Status(ResultSender<Box<NodeStatus>>),
    Config(ResultSender<Box<Config>>),
    /// A request that the replica answers itself.
    Request(Box<RequestBody>, ResultSender<Answer>),
}

impl StateHandle {
    /// Only the index up to which the state is applied.
    ///
    /// # Errors
    /// See `StateQueryError`; the same for all queries.
    pub async fn position(&self, consistency: Consistency, at_least: Index) -> Result<View<()>, StateQueryError> {
        self.query(consistency, at_least, QueryKind::Position).await
    }

    /// The sum of the hashes of all keys with their values, and the number of keys.
    ///
    /// # Errors
    /// As `position`.
    pub async fn key_digest(&self, consistency: Consistency) -> Result<View<(u64, u64)>, StateQueryError> {
        self.query(consistency, Index(0), QueryKind::KeyDigest).await
    }

    /// One entry, and its revisions for clients written for etcd, without a copy of the state. `connection` tells
    /// clients apart, because reads wait for each other only if many clients read.
    ///
    /// # Errors
    /// As `position`.
    pub async fn entry(
        &self,
        connection: u64,
        key: Vec<u8>,
        consistency: Consistency,
        at_least: Index,
    ) -> Result<View<Option<(Entry, KeyRevisions)>>, StateQueryError> {
        self.query_for(connection, consistency, at_least, |sender| QueryKind::Entry(key, sender)).await
    }

    /// A copy of the whole state. The longer the caller keeps it, the more of the data written meanwhile must be
    /// copied.
    ///
    /// # Errors
    /// As `position`.
    pub async fn state(
        &self,
        consistency: Consistency,
        at_least: Index,
    ) -> Result<View<Arc<StateMachine>>, StateQueryError> {
        self.state_for(NO_CONNECTION, consistency, at_least).await
    }

    /// As `state`, with the `connection` of `entry`.
    ///
    /// # Errors
    /// As `position`.
    pub async fn state_for(
        &self,
        connection: u64,
        consistency: Consistency,
        at_least: Index,
    ) -> Result<View<Arc<StateMachine>>, StateQueryError> {
        self.query_for(connection, consistency, at_least, QueryKind::State).await
    }

    /// Changes after `after`, once `at_least` is applied here. `View::at` is the index up to which the list is
    /// complete; there may be more after it.
    ///
    /// # Errors
    /// As `position`. `TimedOut` if this node has not applied `at_least` in time.
    pub async fn changes(&self, after: Index, at_least: Index) -> Result<View<Changes>, StateQueryError> {
        let mut view = self.changes_to_drain(after, at_least).await?;
        if view.content.uncopied.is_some() {
            (view.content.list, view.content.uncopied) = (view.content.drain().collect(), None);
        }
        Ok(view)
    }

    /// As `changes`, but it needs no memory for a list of a large revision. Read the result with `Changes::drain`.
    ///
    /// # Errors
    /// As `changes`.
    pub async fn changes_to_drain(&self, after: Index, at_least: Index) -> Result<View<Changes>, StateQueryError> {
        self.query(Consistency::Stale, at_least, |sender| QueryKind::Changes(after, sender)).await
    }

    /// The node's status, with the members.
    ///
    /// # Errors
    /// As `position`.
    pub async fn status(&self, consistency: Consistency) -> Result<View<Box<NodeStatus>>, StateQueryError> {
        self.query(consistency, Index(0), QueryKind::Status).await
    }

    /// The members, with the URLs for programs written for etcd.
    ///
    /// # Errors
    /// As `position`.
    pub async fn config(&self, consistency: Consistency) -> Result<View<Box<Config>>, StateQueryError> {
        self.query(consistency, Index(0), QueryKind::Config).await
    }

    /// Begins to transfer the leadership to a node, and returns the replica's answer.
    ///
    /// # Errors
    /// As `position`.
    pub async fn transfer(&self, to: NodeId) -> Result<View<Answer>, StateQueryError> {
        self.request(RequestBody::Transfer { to: Some(to) }).await
    }

    /// Asks for a snapshot that covers `at_least`, and returns the replica's answer.
    ///
    /// # Errors
    /// As `position`.
    pub async fn snapshot(&self, at_least: Index) -> Result<View<Answer>, StateQueryError> {
        self.request(RequestBody::Snapshot { at_least }).await
    }

    async fn request(&self, body: RequestBody) -> Result<View<Answer>, StateQueryError> {
        self.query(Consistency::Stale, Index(0), |sender| QueryKind::Request(Box::new(body), sender)).await
    }

    /// The answer that the port for health checks would give.
    pub async fn page(&self, page: Page) -> Reply {
        super::http::request_page(page, &self.page_requests).await
    }

    /// Completes when the node begins to stop. The node then hands leadership over, and still answers for a moment.
    pub async fn stopping(&mut self) {
        // An error means that the event loop has ended already.
        let _ = self.is_stopping.wait_for(|is_stopping| *is_stopping).await;
    }

    async fn query<T>(
        &self,
        consistency: Consistency,
        at_least: Index,
        kind: impl FnOnce(ResultSender<T>) -> QueryKind,
    ) -> Result<View<T>, StateQueryError> {
        self.query_for(NO_CONNECTION, consistency, at_least, kind).await
    }

    async fn query_for<T>(
        &self,
        connection: u64,
        consistency: Consistency,
        at_least: Index,
        kind: impl FnOnce(ResultSender<T>) -> QueryKind,
    ) -> Result<View<T>, StateQueryError> {
        let (sender, result) = oneshot::channel();
        let is_linearizable = consistency != Consistency::Stale;
        let sent =
            self.state_queries.try_send(StateQuery { connection, is_linearizable, at_least, kind: kind(sender) });
        sent.map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => StateQueryError::Busy,
            mpsc::error::TrySendError::Closed(_) => StateQueryError::Stopping,
        })?;
        result.await.unwrap_or(Err(StateQueryError::Stopping))
    }
}

/// The event loop's side of `StateHandle`: the queries that wait.
pub struct PendingQueries {
    pub arriving: mpsc::Receiver<StateQuery>,
    /// Queries that wait for the answer to one of the node's own reads, by the id of that read.
    waiting: BTreeMap<u64, Vec<StateQuery>>,
    waiting_count: usize,
    last_read: u64,
    is_stopping: watch::Sender<bool>,
}

impl PendingQueries {
    /// Creates both sides. The handle sends requests for pages to the event loop, as the port for health checks does.
    pub fn new(page_requests: mpsc::Sender<PageRequest>) -> (StateHandle, PendingQueries) {
        let (state_queries, arriving) = mpsc::channel(STATE_QUERIES_MAX);
        let (sender, is_stopping) = watch::channel(false);
        let waiting = BTreeMap::new();
        let own = PendingQueries { arriving, waiting, waiting_count: 0, last_read: 0, is_stopping: sender };
        (StateHandle { state_queries, page_requests, is_stopping, condition: SharedCondition::default() }, own)
    }

    /// Reports to other threads that this node is about to stop.
    pub fn report_stopping(&self) {
        self.is_stopping.send_replace(true);
    }
}

impl EventLoop {
    /// Answers the queries that have arrived, or lets them wait for the leader's confirmation. All queries of one turn
    /// with the same demands share one read.
    pub(crate) fn take_state_queries(&mut self, first: Option<StateQuery>) {
        let mut next = first.or_else(|| self.services.state_queries.arriving.try_recv().ok());
        if next.is_none() {
            return;
        }
        let now = self.clock.now();
        let (applied, shown_to) = (Index(self.replica.machine().applied()), self.replica.shown_to());
        let (mut ready, mut unconfirmed) = (Vec::new(), BTreeMap::<(bool, Index), Vec<StateQuery>>::new());
        for _ in 0..STATE_QUERIES_MAX {
            let Some(query) = next else { break };
            if let QueryKind::Request(body, _) = &query.kind {
                self.services.state_queries.waiting_count += 1;
                let ask = RequestBody::clone(body);
                self.wait_for_state(now, vec![query], ask);
            } else if self.refuses(&query.kind) {
                query.refuse(StateQueryError::Damaged);
            } else if !query.is_linearizable && query.needed(shown_to) <= applied {
                ready.push(query);
            } else if self.services.state_queries.waiting_count >= STATE_QUERIES_MAX {
                query.refuse(StateQueryError::Busy);
            } else {
                self.services.state_queries.waiting_count += 1;
                unconfirmed.entry((query.is_linearizable, query.needed(shown_to))).or_default().push(query);
            }
            next = self.services.state_queries.arriving.try_recv().ok();
        }
        if let Some(query) = next {
            query.refuse(StateQueryError::Busy);
        }
        self.send_results(now, ready);
        for ((is_linearizable, at_least), state_queries) in unconfirmed {
            let consistency = if is_linearizable { Consistency::Linearizable } else { Consistency::Stale };
            // Only the time of the answer matters: the state is new enough then.
            let query = Query::Scan { prefix: Vec::new(), after: None, limit: 1, keys_only: true };
            self.wait_for_state(now, state_queries, RequestBody::Read { query, consistency, at_least });
        }
    }

    fn refuses(&self, kind: &QueryKind) -> bool {
        match kind {
            QueryKind::Status(_) | QueryKind::Config(_) => false,
            // A replaced cluster still keeps its archive, which needs these.
            QueryKind::Position(_) | QueryKind::KeyDigest(_) => self.refuses_reads(),
            _ => self.refuses_reads() || self.replacement.in_force().is_some(),
        }
    }

    /// Sends the replica the request that these queries wait for, in the node's own name.
    fn wait_for_state(&mut self, now: Time, state_queries: Vec<StateQuery>, ask: RequestBody) {
        self.services.state_queries.last_read += 1;
        let id = self.services.state_queries.last_read;
        let request = Request { id, ask };
        let input = if state_queries.iter().all(|query| query.is_linearizable) {
            let connections = state_queries.iter().map(|query| query.connection).collect();
            Input::SharedRead(SharedRead { client: OWN, request, connections })
        } else {
            Input::Client { client: OWN, request }
        };
        self.services.state_queries.waiting.insert(id, state_queries);
        self.replica.step(now, wall_ms(), input);
    }

    /// Answers the queries that waited for this read of the node.
    pub(crate) fn end_state_queries(&mut self, id: u64, answer: &Answer) {
        let Some(state_queries) = self.services.state_queries.waiting.remove(&id) else { return };
        self.services.state_queries.waiting_count -= state_queries.len();
        let now = self.clock.now();
        if let [StateQuery { kind: QueryKind::Request(..), .. }] = &state_queries[..] {
            return self.send_replica_answer(state_queries, answer);
        }
        if self.replica.has_dropped_state() {
            return state_queries.into_iter().for_each(|query| query.refuse(StateQueryError::Damaged));
        }
        let Answer::Refused(because) = answer else { return self.send_results(now, state_queries) };
        let because = match because {
            _ if self.replica.refuses_reads() => StateQueryError::Damaged,
            Refused::Busy => StateQueryError::Busy,
            Refused::NotLeader { .. } if self.condition().is_leaderless => StateQueryError::NoLeader,
            Refused::NotLeader { .. } => StateQueryError::LeaderChanges,
            _ => StateQueryError::TimedOut,
        };
        state_queries.into_iter().for_each(|query| query.refuse(because));
    }

    fn send_replica_answer(&self, state_queries: Vec<StateQuery>, answer: &Answer) {
        for query in state_queries {
            if let QueryKind::Request(_, sender) = query.kind {
                drop(sender.send(Ok(self.view(answer.clone()))));
            }
        }
    }

    fn send_results(&self, now: Time, state_queries: Vec<StateQuery>) {
        let machine = self.replica.machine();
        // Open streams must know of withdrawn rights before they get any later change.
        self.services.principals.note_users(machine.needed_users());
        let view = self.view(());
        let mut shared = None;
        // Sending fails if the thread no longer waits for the result.
        for query in state_queries {
            match query.kind {
                QueryKind::Position(sender) => drop(sender.send(Ok(view.with(())))),
                QueryKind::KeyDigest(sender) => {
                    drop(sender.send(Ok(view.with((machine.map().sum(), machine.map().len() as u64)))))
                }
                QueryKind::Entry(key, sender) => {
                    let revisions = |entry: &Entry| machine.map().etcd_revisions().of_key(entry);
                    let content = machine.map().get(&key).map(|entry| (entry.clone(), revisions(entry)));
                    drop(sender.send(Ok(view.with(content))));
                }
                QueryKind::State(sender) => {
                    let content = Arc::clone(shared.get_or_insert_with(|| Arc::new(machine.clone())));
                    drop(sender.send(Ok(view.with(content))));
                }
                QueryKind::Changes(after, sender) => drop(sender.send(Ok(view_of_changes(machine, after, &view)))),
                QueryKind::Status(sender) => {
                    // Each lease grant asks, so this leaves out the problems of the process.
                    let mut content = Box::new(self.replica.status(now));
                    self.describe_process(&mut content);
                    drop(sender.send(Ok(view.with(content))));
                }
                QueryKind::Config(sender) => {
                    let client_urls = self.replica.client_urls();
                    let content = Box::new(Config { client_urls, ..Config::clone(self.replica.core().config()) });
                    drop(sender.send(Ok(view.with(content))));
                }
                QueryKind::Request(..) => unreachable!("it waits for an answer of its own"),
            }
        }
    }

    fn view<T>(&self, content: T) -> View<T> {
        let machine = self.replica.machine();
        let (at, etcd_revision) = (Index(machine.applied()), machine.map().etcd_revision());
        let (users, program_calls_given_up_to) =
            (machine.needed_users().cloned(), self.replica.program_calls_given_up_to());
        View { at, etcd_revision, term: self.replica.core().term(), program_calls_given_up_to, users, content }
    }
}

impl<T> View<T> {
    /// The same view with other content.
    pub fn with<U>(&self, content: U) -> View<U> {
        let View { at, etcd_revision, term, program_calls_given_up_to, ref users, .. } = *self;
        View { at, etcd_revision, term, program_calls_given_up_to, users: users.clone(), content }
    }
}

impl StateQuery {
    fn refuse(self, because: StateQueryError) {
        match self.kind {
            QueryKind::Position(sender) => drop(sender.send(Err(because))),
            QueryKind::Entry(_, sender) => drop(sender.send(Err(because))),
            QueryKind::State(sender) => drop(sender.send(Err(because))),
            QueryKind::Changes(_, sender) => drop(sender.send(Err(because))),
            QueryKind::Status(sender) => drop(sender.send(Err(because))),
            QueryKind::KeyDigest(sender) => drop(sender.send(Err(because))),
            QueryKind::Config(sender) => drop(sender.send(Err(because))),
            QueryKind::Request(_, sender) => drop(sender.send(Err(because))),
        }
    }
}

fn view_of_changes(machine: &StateMachine, after: Index, view: &View<()>) -> View<Changes> {
    let history = machine.map().history();
    let at = end_of_changes(history, after, view.at);
    let count = history.count_after(after.0).saturating_sub(history.count_after(at.0));
    let (list, uncopied) = match count > COPIED_MAX {
        true => (Vec::new(), Some((Box::new(history.clone()), after, count))),
        false => (history.after(after.0).take(count).cloned().collect(), None),
    };
    let (dropped_to, forgotten_to) = (Index(history.dropped_to()), Index(history.forgotten_to()));
    let etcd_revisions = machine.map().etcd_revisions().clone();
    // A list that does not reach `view.at` ends with a change, whose revision is then that of the state.
    let etcd_revision = view.etcd_revision.min(etcd_revisions.of(at.0));
    View { at, etcd_revision, ..view.with(Changes { list, uncopied, dropped_to, forgotten_to, etcd_revisions }) }
}

/// The index up to which a list of the changes after `after` reaches.
fn end_of_changes(history: &History, after: Index, applied: Index) -> Index {
    if history.count_after(after.0) <= CHANGES_MAX {
        return applied;
    }
    let last = history.after(after.0).nth(CHANGES_MAX - 1).map(|change| change.revision);
    last.filter(|last| Some(*last) != history.newest_revision()).map_or(applied, Index)
}
