//! Decides where each request goes, and interprets its answer: the client's rules, without any waiting.
//!
//! The caller feeds events and the time, and takes completions. The rules that decide what users see of a failover:
//!
//! - a refusal with a hint is followed at once (R112). Without a hint, or without a leader, the client requests the
//!   status of the members to learn who leads, and other requests wait: the client sends a write only to a member that
//!   it believes to lead;
//! - a leader that owes an answer for much longer than its last one took is suspected: the client requests the status
//!   of all members, and holds back new requests, since a request that was not sent cannot become unknown. The suspected
//!   leader may only be busy with one long request: its next answer ends the suspicion;
//! - when a member knows a leader of a later term, the client gives up the silent one: its writes are unknown, its
//!   reads continue elsewhere;
//! - when one of two voters reports that the other one has gone on alone, and the client cannot reach that one, requests
//!   that need a leader fail without waiting for their deadline;
//! - with a session, the client sends a write whose answer is lost again under the same number until its deadline
//!   (R107): the write is unknown only when the deadline passes, or when the session ends before an answer came. If the
//!   session has ended and the write certainly had no effect, the client sends it again in a new session (R111).

#![forbid(unsafe_code)]

mod dispatch;
mod error;
mod hopeless;
mod members;
mod order;
mod pending;
mod search;
mod session;
mod spare_links;
mod statuses;
mod succession;

use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use raftctl_kv::api::{
    Answer, ChangeProblem, DialError, Hint, MemberStatus, NodeStatus, Reason, Refused, Request, RequestBody, Response,
};
use raftctl_kv::codec::client::STATUS_REQUEST_BIT;
use raftctl_kv::state_machine::SessionId;
use raftctl_raft::{ClusterId, Index, NodeId, Term, Time};

use members::{Member, Members, NumberedLink};
use order::Order;
use pending::{Pending, Slab, is_long_poll};
use session::Session;
use spare_links::{KEPT_AFTER_SEARCH, KEPT_AFTER_USE};

pub use error::{Cause, ClientError};
pub use order::Footprint;
pub use pending::{Aim, REQUESTS_OPEN_MAX};

/// Interval between requests for the list of members while the client has other requests: all the members that it began
/// with may leave in the course of time. It doubles while the list stays the same, up to the interval of an idle client.
const MEMBERS_REQUEST_EVERY: Duration = Duration::from_secs(1);

/// Interval between requests for the list of members while the client has no others.
const MEMBERS_REQUEST_IDLE_EVERY: Duration = Duration::from_secs(5);

/// Time without a leader after which a read goes to any member, which may know a leader that this client cannot reach.
const READ_ELSEWHERE_AFTER: Duration = Duration::from_millis(300);

/// Pause before the next request to a member that could not serve the last one.
const REST_TIME: Duration = Duration::from_millis(10);

/// Time before its deadline from which a request that was refused is not sent again: if no answer came in time, nobody
/// would know whether it had an effect.
const LAST_ATTEMPT_BEFORE: Duration = Duration::from_millis(50);

/// Time to connect to the leader, after which the client looks for another one.
const LEADER_DIAL_MAX: Duration = Duration::from_millis(100);

/// Maximum number of sessions that may expire, one after the other, before a write takes effect. Then the write fails.
const SESSIONS_ENDED_MAX: u32 = 8;

/// A member as the client knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    pub id: NodeId,
    pub name: String,
    /// `host:port`.
    pub address: String,
}

/// An answer, and the node that gave it.
#[derive(Clone, Debug, PartialEq)]
pub struct Reply {
    /// Never `Answer::Refused`: refusals are errors.
    pub answer: Answer,
    /// Name of the node that answered.
    pub node: String,
}

#[derive(Clone, Debug)]
pub struct Completion {
    pub token: u64,
    pub result: Result<Reply, ClientError>,
}

/// What a client needs from outside: links, which are connections to members, and random numbers.
pub trait Environment {
    /// The client's end of a link. Dropping it closes the connection.
    type Link;

    /// Starts to connect. The result comes later as an event with this `generation`.
    fn open(&mut self, endpoint: &Endpoint, generation: u64, timeout: Duration) -> Self::Link;

    /// Sends requests in order. If the connection is gone already, the event that reports the loss is on its way.
    fn send(&mut self, link: &Self::Link, requests: Vec<Request>);

    fn random(&mut self) -> u128;

    /// The ids of all further endpoints are those of this successor.
    fn follow(&mut self, _cluster: ClusterId) {}

    /// Starts to look for any node at these addresses, and at those with which the client was started. Each node that
    /// answers comes later as `Event::Found`.
    fn search(&mut self, _known: &[Endpoint], _timeout: Duration) {}
}

/// What the environment reports to the router.
#[derive(Debug)]
pub enum Event {
    Link(LinkEvent),
    /// A search has found the node at this address.
    Found {
        node: NodeId,
        address: String,
    },
}

/// A report of a link. `generation` is the number of the attempt to connect; the client ignores reports of older
/// attempts.
#[derive(Debug)]
pub struct LinkEvent {
    pub node: NodeId,
    pub generation: u64,
    pub change: LinkChange,
}

#[derive(Debug)]
pub enum LinkChange {
    Up {
        /// Whether the member checks the `WriteOrder` of writes.
        checks_order: bool,
    },
    Responses(Vec<Response>),
    DialFailed(Arc<DialError>),
    Lost(String),
    /// The member has closed the link because it was not used, and has read none of the open requests.
    Unused,
    /// This node of a successor has answered in place of the member.
    Replaced(ClusterId, Endpoint),
}

pub struct Router<E: Environment> {
    environment: E,
    members: Members<E::Link>,
    /// The newest status of each node.
    statuses: BTreeMap<NodeId, NodeStatus>,
    pinned: Option<NodeId>,
    /// The node for requests that any node may answer, and until when.
    preferred: Option<(NodeId, Time)>,
    /// When the client last requested the list of members.
    members_requested: Time,
    members_interval: Duration,
    /// Whether a link was lost, and no member has listed the members since. The client then connects even while idle.
    has_lost_link: bool,

    /// Index of the newest configuration that a member has reported.
    config_index: Index,
    /// The highest id in that configuration.
    newest_member: Option<NodeId>,
    leader: Option<NodeId>,
    /// Highest term in which a member has reported a leader.
    leader_term: Term,
    session: Option<Session>,
    slab: Slab<u64>,
    /// Ids that wait to be sent, in order.
    unsent: VecDeque<u64>,
    order: Order,
    done: Vec<Completion>,
    generation: u64,
    /// No deadline passes before this time.
    deadline_check: Option<Time>,
    /// When the client last requested the status of all members.
    statuses_requested: Option<Time>,
    /// When the client last searched for unknown members.
    searched: Option<Time>,
}

impl<E: Environment> Router<E> {
    /// A client that knows at least one endpoint. With `pinned`, all requests go to that node.
    pub fn new(environment: E, endpoints: Vec<Endpoint>, pinned: Option<NodeId>, now: Time) -> Router<E> {
        Router {
            environment,
            members: Members::new(endpoints, now),
            statuses: BTreeMap::new(),
            pinned,
            preferred: None,
            members_requested: now,
            members_interval: MEMBERS_REQUEST_EVERY,
            has_lost_link: false,
            config_index: Index(0),
            newest_member: None,
            leader: None,
            leader_term: Term(0),
            session: None,
            slab: Slab::new(),
            unsent: VecDeque::new(),
            order: Order::default(),
            done: Vec::new(),
            generation: 0,
            deadline_check: None,
            statuses_requested: None,
            searched: None,
        }
    }

    pub fn environment(&mut self) -> &mut E {
        &mut self.environment
    }

    /// The token under which the caller has submitted an open request.
    pub fn token_of(&mut self, id: u64) -> Option<u64> {
        self.slab.find(id).map(|pending| pending.token)
    }

    pub fn endpoints(&self) -> Vec<Endpoint> {
        self.members.iter().map(|(_, member)| member.endpoint.clone()).collect()
    }

    pub fn statuses(&self) -> &BTreeMap<NodeId, NodeStatus> {
        &self.statuses
    }

    pub fn learn(&mut self, endpoint: &Endpoint, now: Time) {
        self.members.learn(endpoint, now);
    }

    /// The endpoint of this member, if the cluster has reported another address than the one that the client knew.
    pub fn moved_endpoint(&self, id: NodeId) -> Option<Endpoint> {
        self.members.get(id).filter(|member| member.has_moved()).map(|member| member.endpoint.clone())
    }

    /// Stores the members and their addresses, unless a later configuration is known.
    pub fn learn_members(&mut self, status: &NodeStatus, now: Time) {
        if self.pinned.is_some() || status.config_index < self.config_index {
            return;
        }
        if core::mem::replace(&mut self.config_index, status.config_index) < status.config_index {
            self.members_interval = MEMBERS_REQUEST_EVERY;
        }
        for MemberStatus { id, name, address, .. } in status.members.iter().filter(|member| !member.address.is_empty())
        {
            self.members.learn(&Endpoint { id: *id, name: name.clone(), address: address.clone() }, now);
        }
        self.newest_member = status.members.iter().map(|member| member.id).max();
        self.has_lost_link = false;
        self.members.forget_former(status);
        self.leader = self.leader.filter(|leader| self.members.get(*leader).is_some());
    }

    /// Makes every later write one of a session.
    pub fn open_session(&mut self) {
        self.session.get_or_insert_with(|| Session::new(self.environment.random()));
    }

    /// As `open_session`, for the writes of a node's etcd clients.
    pub fn open_session_for_etcd_clients(&mut self) {
        self.session.get_or_insert_with(|| Session::for_etcd_clients(self.environment.random()));
    }

    pub fn session(&self) -> Option<SessionId> {
        self.session.as_ref().map(Session::id)
    }

    /// Number of requests whose outcome the caller has not taken yet.
    pub fn open_requests(&self) -> usize {
        self.slab.len() + self.done.len()
    }

    /// Number of open requests that wait for an earlier one.
    pub fn waiting_requests(&self) -> usize {
        self.order.waiting_count()
    }

    /// Requests that have waited for an earlier one go on waiting while this many ordered ones are in flight.
    pub fn limit_in_flight(&mut self, count: usize) {
        self.order.active_max = Some(count);
    }

    /// Names the keys of the lease of an open request. The cluster must have listed them after it was submitted.
    pub fn limit_to_keys(&mut self, token: u64, keys: &[Vec<u8>]) {
        for id in self.slab.select(|pending| pending.token == token && !pending.may_be_applied) {
            if let Some(place) = self.slab.find(id).and_then(|pending| pending.place) {
                self.order.limit_to_keys(place, keys);
            }
        }
    }

    /// Cancels the ordered requests from this token on as soon as it is certain that they have had no effect.
    pub fn withdraw_from(&mut self, token: u64) {
        let from = self.order.withdrawn_from.map_or(token, |earlier| earlier.min(token));
        if self.order.withdrawn_from.replace(from) != Some(from) {
            self.cancel_where(|pending| pending.is_withdrawn(Some(from)));
        }
    }

    pub fn submit(&mut self, token: u64, ask: RequestBody, aim: Aim, deadline: Time, now: Time) {
        self.submit_in_order(token, ask, None, aim, deadline, now);
    }

    /// With a footprint, the request takes effect after all earlier ones whose footprints conflict with it.
    #[inline]
    pub fn submit_in_order(
        &mut self,
        token: u64,
        ask: RequestBody,
        footprint: Option<Footprint>,
        aim: Aim,
        deadline: Time,
        now: Time,
    ) {
        assert!(self.slab.len() < REQUESTS_OPEN_MAX, "the caller bounds what it keeps open");
        let aim = self.pinned.map_or(aim, Aim::Node);
        self.deadline_check = Some(self.deadline_check.map_or(deadline, |at| at.min(deadline)));
        let id = self.slab.insert(Pending {
            token,
            ask,
            aim,
            submitted: now,
            deadline,
            sent_to: None,
            numbered: None,
            place: footprint.map(|footprint| self.order.add(footprint, deadline, now)),
            bytes_before_order: None,
            may_be_applied: false,
            sessions_ended: 0,
            last_cause: None,
        });
        self.unsent.push_back(id);
    }

    /// Appends the finished calls to `into`; returns whether there were any.
    pub fn take_done(&mut self, into: &mut Vec<Completion>) -> bool {
        let any = !self.done.is_empty();
        into.append(&mut self.done);
        if any {
            self.order.release_ended(self.session.as_ref());
        }
        any
    }

    /// When `on_time` next has something to do.
    pub fn next_time(&self, now: Time) -> Option<Time> {
        let poll = match self.unsent.is_empty() {
            true => {
                let silent_at = self.members.iter().filter_map(|(_, member)| member.silent_at()).min();
                silent_at.map(|at| at.max(now + self.status_interval(now)))
            }
            false => Some(now + REST_TIME),
        };
        let check = self.members.iter().filter_map(|(_, member)| member.check_at()).min();
        let spare = self.next_spare_link().map(|(due, _)| due);
        [self.deadline_check, poll, check, spare, self.idle_request_at()].into_iter().flatten().min()
    }

    pub fn take_event(&mut self, event: Event, now: Time) {
        match event {
            Event::Link(event) => self.on_event(event, now),
            Event::Found { node, address } => self.on_found(node, address, now),
        }
    }

    pub fn on_event(&mut self, event: LinkEvent, now: Time) {
        let LinkEvent { node, generation, change } = event;
        let current = self.members.get(node).and_then(|member| member.link.as_ref());
        if current.is_none_or(|link| link.generation != generation) {
            return;
        }
        let member = self.members.get_mut(node).expect("it was found just now");
        match change {
            LinkChange::Up { checks_order } => {
                member.checks_order = checks_order;
                member.note_connected(now);
                let has_missed_request = self.statuses_requested >= Some(member.dialed);
                if has_missed_request || self.is_leader_missing() || self.has_lost_link {
                    self.request_status(node, now);
                }
            }
            LinkChange::Responses(responses) => {
                member.note_heard(now);
                let owed = responses.iter().filter(|response| !is_long_poll(response.id)).count();
                member.open = member.open.saturating_sub(owed);
                member.watches = member.watches.saturating_sub(responses.len() - owed);
                for response in responses {
                    self.on_response(node, response, now);
                }
            }
            LinkChange::DialFailed(error) => {
                member.dial_failed(now);
                member.last_error = Some(error);
                let timeout = member.dial_time;
                self.search_if_all_are_gone(timeout, now);
                self.forget_leader(node);
                self.fail_hopeless(node, now);
            }
            LinkChange::Lost(because) => {
                self.has_lost_link = self.pinned.is_none();
                let name = self.members.name(node);
                self.give_up_link(node, now, &Cause::ConnectionLost { node: name, because });
            }
            LinkChange::Replaced(cluster, endpoint) => self.follow_successor(cluster, endpoint, now),
            LinkChange::Unused => {
                member.note_disconnected(now);
                member.redial_at = None;
                let name = self.members.name(node);
                for id in self.slab.select(|pending| pending.sent_to == Some(node)) {
                    self.retry(id, Cause::Busy { node: name.clone() });
                }
            }
        }
    }

    /// Handles deadlines, silent members, and the search for a leader.
    pub fn on_time(&mut self, now: Time) {
        if self.deadline_check.is_some_and(|at| at <= now) {
            self.expire(now);
        }
        if self.idle_request_at().is_some_and(|at| at <= now) {
            self.members_requested = now;
            let up = self.members.iter().find_map(|(node, member)| member.is_up.then_some(node));
            match up {
                Some(node) => self.request_status(node, now),
                None => self.request_all_statuses(now),
            }
        }
        let unchecked = |(node, member): (NodeId, &Member<E::Link>)| member.needs_check(now).then_some(node);
        for node in self.members.iter().filter_map(unchecked).collect::<Vec<_>>() {
            self.request_status(node, now);
        }
        let silent = self.members.iter().any(|(_, member)| member.is_silent(now));
        let lost = self.is_leader_missing();
        let due = self.statuses_requested.is_none_or(|at| now.since(at) >= self.status_interval(now));
        if self.pinned.is_none() && due && (silent || lost) {
            self.statuses_requested = Some(now);
            self.request_all_statuses(now);
            if let Some(leader) = self.leader {
                self.give_up_former_leaders(leader, now);
            }
            if silent {
                self.members.ids().into_iter().for_each(|node| self.keep_link(node, now + KEPT_AFTER_USE));
            }
        }
        self.close_spare_links(now);
    }

    fn send(&mut self, node: NodeId, batch: Vec<Request>, now: Time) {
        let member = self.members.get_mut(node).expect("requests are routed to members");
        let owed = batch.iter().filter(|request| !is_long_poll(request.id)).count();
        member.note_sent(owed, batch.len() - owed, now);
        let link = member.link.as_ref().expect("requests are routed to links that are up");
        self.environment.send(&link.link, batch);
    }

    /// The leader, if it is known, connected and not suspected. Connects to it if necessary.
    fn leader_route(&mut self, now: Time) -> Option<NodeId> {
        if self.pinned.is_some() {
            return None;
        }
        if let Some(leader) = self.leader {
            self.connect(leader, now);
            let member = self.members.get(leader)?;
            if member.is_up {
                return self.is_ready(leader, now).then_some(leader);
            }
            if member.link.is_some() && now.since(member.dialed) < LEADER_DIAL_MAX {
                return None;
            }
            self.leader = None;
        }
        for node in self.members.ids() {
            self.connect(node, now);
        }
        None
    }

    fn node_route(&mut self, node: NodeId, now: Time) -> Option<NodeId> {
        self.connect(node, now);
        self.is_ready(node, now).then_some(node)
    }

    /// Spreads requests over all members.
    fn any_route(&mut self, now: Time) -> Option<NodeId> {
        if let Some((node, _)) = self.preferred.filter(|(node, until)| now < *until && self.is_ready(*node, now)) {
            return Some(node);
        }
        for node in self.members.ids() {
            self.connect(node, now);
            self.keep_link(node, now + KEPT_AFTER_USE);
        }
        self.least_busy(now)
    }

    /// The connected member with the fewest open requests.
    fn least_busy(&self, now: Time) -> Option<NodeId> {
        let ready = self.members.ids().into_iter().filter(|node| self.is_ready(*node, now));
        ready.min_by_key(|node| self.members.get(*node).map(|member| member.open))
    }

    /// Whether requests wait for a leader, and none is known.
    fn is_leader_missing(&self) -> bool {
        self.pinned.is_none() && self.leader.is_none() && !self.unsent.is_empty()
    }

    fn is_ready(&self, node: NodeId, now: Time) -> bool {
        self.members.get(node).is_some_and(|member| {
            member.is_up && !member.is_resting(now) && (self.pinned.is_some() || !member.is_silent(now))
        })
    }

    fn connect(&mut self, node: NodeId, now: Time) {
        self.keep_link(node, now + KEPT_AFTER_SEARCH);
        let Some(member) = self.members.get_mut(node) else { return };
        if !member.may_dial(now) {
            return;
        }
        self.generation += 1;
        member.dialed = now;
        let link = self.environment.open(&member.endpoint, self.generation, member.dial_time);
        member.link = Some(NumberedLink { generation: self.generation, link });
    }

    fn on_response(&mut self, node: NodeId, response: Response, now: Time) {
        if let Answer::Status(status) = &response.answer {
            if let Some(member) = self.members.get_mut(node) {
                member.clients = status.clients;
            }
            self.statuses.insert(node, NodeStatus::clone(status));
        }
        if response.id & STATUS_REQUEST_BIT != 0 {
            if let Some(member) = self.members.get_mut(node) {
                member.status_requested = None;
            }
            if let Answer::Status(status) = response.answer {
                if let Some(session) = &mut self.session {
                    session.learn(status.log_time_ms);
                }
                self.learn_members(&status, now);
                self.on_status(&status, now);
                self.fail_without_owner(&status, now);
            }
            return;
        }
        if now.since(self.members_requested) >= self.members_interval && self.pinned.is_none() {
            self.members_requested = now;
            self.members_interval = MEMBERS_REQUEST_IDLE_EVERY.min(self.members_interval * 2);
            self.request_status(node, now);
        }
        match response.answer {
            Answer::Refused(refused) => self.on_refused(node, response.id, refused, now),
            answer => {
                let mut written_at = None;
                if let Answer::Written { revision, term, .. } | Answer::Traced { revision, term, .. } = &answer {
                    written_at = Some(*revision);
                    if *term >= self.leader_term {
                        self.leader = Some(node);
                        self.leader_term = *term;
                    }
                }
                if let Some(place) = self.slab.find(response.id).and_then(|pending| pending.place) {
                    self.order.note_answered(place, written_at, now);
                }
                let node = self.members.name(node);
                self.finish(response.id, Ok(Reply { answer, node }));
            }
        }
    }

    fn on_refused(&mut self, node: NodeId, id: u64, refused: Refused, now: Time) {
        let name = self.members.name(node);
        match refused {
            Refused::NotLeader { leader } if self.pinned.is_some() => {
                self.on_pinned_follower(node, id, leader.is_some(), now)
            }
            Refused::NotLeader { leader } => {
                self.follow_hint(node, leader.as_ref(), now);
                self.retry(id, Cause::NoLeader);
            }
            Refused::Busy => {
                self.rest(node, now);
                self.look_for_later_leader(id, now);
                self.retry(id, Cause::Busy { node: name });
            }
            // A caller that requests a snapshot of one node chooses another node itself.
            Refused::Unavailable { because }
                if self.slab.find(id).is_some_and(|pending| pending.wants_snapshot_of_one()) =>
            {
                self.finish(id, Err(ClientError::Unavailable(Cause::Refused { node: name, because })));
            }
            // The client does not wait until users delete keys.
            Refused::Unavailable { because } if because.is(Reason::Memory) => {
                self.finish(id, Err(ClientError::Unavailable(Cause::Refused { node: name, because })));
            }
            Refused::Unavailable { because } => {
                self.rest(node, now);
                self.look_for_later_leader(id, now);
                // A node that cannot serve a watch knows no leader; the leader can serve it.
                if let Some(pending) = self.slab.find(id)
                    && pending.is_long_poll()
                    && pending.aim == Aim::Anyone
                {
                    pending.aim = Aim::Read;
                }
                self.retry(id, Cause::Refused { node: name, because });
            }
            // The client does not wait until users make room on the disk.
            Refused::DiskFull => self.finish(id, Err(ClientError::Unavailable(Cause::DiskFull { node: name }))),
            Refused::Unknown => self.on_lost_attempt(id, &Cause::LeadershipLost { node: name }),
            Refused::Discarded => self.finish(id, Err(ClientError::Unknown(Cause::Discarded))),
            Refused::SessionExpired { log_time_ms } => self.renew_session(id, log_time_ms),
            Refused::KeyTooLarge { size_bytes, limit_bytes } => {
                self.finish(id, Err(ClientError::KeyTooLarge { size_bytes, limit_bytes }));
            }
            Refused::ValueTooLarge { size_bytes, limit_bytes } => {
                self.finish(id, Err(ClientError::ValueTooLarge { size_bytes, limit_bytes }));
            }
            Refused::Compacted { oldest } => self.finish(id, Err(ClientError::Compacted { oldest: oldest.0 })),
            Refused::Invalid { because } => self.finish(id, Err(ClientError::Invalid { because })),
            Refused::Denied { because } => self.finish(id, Err(ClientError::Forbidden { because })),
            // A change of settings is not repeated here: its caller reads the settings again first.
            Refused::Unchanged { problem: ChangeProblem::NotNow, because }
                if self.slab.find(id).is_some_and(|pending| !matches!(pending.ask, RequestBody::ChangeSettings(_))) =>
            {
                self.rest(node, now);
                self.retry(id, Cause::Refused { node: name, because });
            }
            Refused::Unchanged { problem, because } => {
                self.finish(id, Err(ClientError::Unchanged { problem, because }));
            }
        }
    }

    /// Handles the refusal of the only node that this client uses, because it does not lead.
    fn on_pinned_follower(&mut self, node: NodeId, id: u64, knows_leader: bool, now: Time) {
        let name = self.members.name(node);
        if self.slab.find(id).is_some_and(|pending| pending.has_effect()) {
            return self.finish(id, Err(ClientError::Unavailable(Cause::PinnedToFollower { node: name })));
        }
        if !knows_leader {
            // Its status says whether it waits for the other of two voters.
            self.request_status(node, now);
        }
        // A follower answers reads, too, when it can ask the leader.
        self.rest(node, now);
        self.retry(id, Cause::Refused { node: name, because: "it reaches no leader".into() });
    }

    /// Follows the hint of a refusal, but not to a member that this client just failed to reach: a hint is only a hint
    /// (R112). The member that refused rests in any case: otherwise, two members that name each other would get the
    /// same request in an endless loop.
    fn follow_hint(&mut self, refused_by: NodeId, hint: Option<&Hint>, now: Time) {
        self.forget_leader(refused_by);
        self.rest(refused_by, now);
        let Some(hint) = hint.filter(|hint| hint.id != refused_by) else { return };
        if self.members.get(hint.id).is_none() {
            let Hint { id, name, address } = hint.clone();
            self.members.learn(&Endpoint { id, name, address }, now);
        }
        let is_reachable = self
            .members
            .get(hint.id)
            .is_some_and(|member| member.last_error.is_none() && (self.pinned.is_some() || !member.is_silent(now)));
        if is_reachable {
            self.leader = Some(hint.id);
        }
    }

    /// Sends the member no requests for `REST_TIME`.
    fn rest(&mut self, node: NodeId, now: Time) {
        if let Some(member) = self.members.get_mut(node) {
            member.rest_until = Some(now + REST_TIME);
        }
    }

    fn forget_leader(&mut self, node: NodeId) {
        if self.leader == Some(node) {
            self.leader = None;
        }
    }

    /// Sends a request again that certainly had no effect.
    fn retry(&mut self, id: u64, cause: Cause) {
        let Some(pending) = self.slab.find(id) else { return };
        pending.sent_to = None;
        pending.last_cause = Some(cause);
        if let Some(place) = pending.place {
            pending.remove_order();
            self.order.note_unsent(place);
        }
        let fresh = self.slab.renew(id);
        self.unsent.push_back(fresh);
    }

    /// Handles an attempt that will never be answered: a write without a session is unknown, everything else is sent
    /// again.
    fn on_lost_attempt(&mut self, id: u64, cause: &Cause) {
        let Some(pending) = self.slab.find(id) else { return };
        if pending.may_repeat() {
            pending.may_be_applied = pending.is_change();
            self.retry(id, cause.clone());
        } else {
            self.finish(id, Err(ClientError::Unknown(cause.clone())));
        }
    }

    /// Handles a write whose session ended before this attempt took effect. The write goes to a new session, unless an
    /// earlier attempt may have been applied (R111).
    fn renew_session(&mut self, id: u64, log_time_ms: u64) {
        let Some(pending) = self.slab.find(id) else { return };
        let (Some(session), Some(numbered)) = (&mut self.session, pending.numbered) else {
            let because = "a node says that the session has expired, but this write has no session".to_owned();
            return self.finish(id, Err(ClientError::Invalid { because: because.into() }));
        };
        if session.id() == numbered.session {
            *session = session.next(self.environment.random());
        }
        session.learn(log_time_ms);
        pending.sessions_ended += 1;
        if pending.may_be_applied || pending.sessions_ended > SESSIONS_ENDED_MAX {
            return self.finish(id, Err(ClientError::SessionExpired));
        }
        pending.forget_number();
        self.retry(id, Cause::SessionExpired);
    }

    /// Drops a link and settles all requests that were in flight on it.
    fn give_up_link(&mut self, node: NodeId, now: Time, cause: &Cause) {
        self.forget_leader(node);
        if let Some(member) = self.members.get_mut(node) {
            member.note_disconnected(now);
        }
        for id in self.slab.select(|pending| pending.sent_to == Some(node)) {
            self.on_lost_attempt(id, cause);
        }
    }

    pub fn cancel(&mut self, token: u64) {
        self.cancel_where(|pending| pending.token == token);
    }

    pub fn cancel_all(&mut self) {
        self.cancel_where(|_| true);
    }

    fn cancel_where(&mut self, choose: impl FnMut(&Pending<u64>) -> bool) {
        for id in self.slab.select(choose) {
            let Some(pending) = self.slab.find(id) else { continue };
            let error = if pending.is_uncertain() {
                ClientError::Unknown(Cause::Cancelled)
            } else {
                ClientError::Unavailable(Cause::Cancelled)
            };
            self.finish(id, Err(error));
        }
    }

    fn finish(&mut self, id: u64, result: Result<Reply, ClientError>) {
        if let Some(pending) = self.slab.remove(id) {
            if let (Some(session), Some(numbered)) = (&mut self.session, pending.numbered) {
                session.settle(numbered);
            }
            let result = match result {
                Err(error) if pending.may_be_applied => Err(error.after_a_lost_attempt()),
                result => result,
            };
            if let Some(place) = pending.place {
                self.order.end(place, pending.numbered.filter(|_| matches!(result, Err(ClientError::Unknown(_)))));
            }
            self.done.push(Completion { token: pending.token, result });
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::{Bytes, BytesMut};
    use raftctl_kv::api::{Administration, Consistency, MemberChange, Query, RequestBody};
    use raftctl_kv::codec::entry::{decode_write, encode_command};
    use raftctl_kv::state_machine::{Command, Operation, Outcome, SessionTag, UpdateRef};
    use raftctl_raft::Index;

    use super::*;

    /// Links that connect to nothing. A link is the id of its member.
    #[derive(Default)]
    struct Scripted {
        opened: Vec<(NodeId, u64)>,
        sent: Vec<(NodeId, Request)>,
        random: u128,
        searches: usize,
    }

    impl Environment for Scripted {
        type Link = NodeId;

        fn open(&mut self, endpoint: &Endpoint, generation: u64, _timeout: Duration) -> NodeId {
            self.opened.push((endpoint.id, generation));
            endpoint.id
        }

        fn send(&mut self, link: &NodeId, requests: Vec<Request>) {
            self.sent.extend(requests.into_iter().map(|request| (*link, request)));
        }

        fn random(&mut self) -> u128 {
            self.random += 1;
            self.random
        }

        fn search(&mut self, _known: &[Endpoint], _timeout: Duration) {
            self.searches += 1;
        }
    }

    /// A router with three members, scripted links and a clock of its own.
    struct World {
        router: Router<Scripted>,
        now: Time,
        /// Members to which the client cannot connect.
        unreachable: Vec<u64>,
        /// Whether other nodes answer in their place.
        are_replaced: bool,
        /// Requests of callers that were sent, and the member that got each.
        sent: Vec<(u64, Request)>,
        /// The client's own status requests that are not answered yet: the member and the request id.
        status_requests: Vec<(u64, u64)>,
        next_token: u64,
    }

    impl World {
        fn new(pinned: Option<u64>) -> World {
            let now = Time::from_millis(1_000);
            let endpoint =
                |id: u64| Endpoint { id: NodeId(id), name: format!("n{id}"), address: format!("127.0.0.1:710{id}") };
            let endpoints = (1..=3).map(endpoint).collect();
            let router = Router::new(Scripted::default(), endpoints, pinned.map(NodeId), now);
            let (sent, status_requests) = (Vec::new(), Vec::new());
            World { router, now, unreachable: Vec::new(), are_replaced: false, sent, status_requests, next_token: 0 }
        }

        /// A world in which n1 leads in term 2, and the client knows it.
        fn led_by_n1() -> World {
            let mut world = World::new(None);
            world.write();
            world.report_leader(1, 2);
            let (node, request) = world.sent.remove(0);
            assert_eq!(node, 1);
            world.respond(1, request.id, written(2));
            assert_eq!(world.done().len(), 1);
            world
        }

        /// As `led_by_n1`, with a session in which one write was answered.
        fn with_session() -> World {
            let mut world = World::new(None);
            world.router.open_session();
            world.write();
            world.report_leader(1, 2);
            let (_, request) = world.sent.remove(0);
            world.respond(1, request.id, written(2));
            assert_eq!(world.done().len(), 1);
            world
        }

        /// The oldest request that was sent, which is a write of a session: its node, its id, and its number.
        fn sent_write(&mut self) -> (u64, u64, SessionTag) {
            let (node, request) = self.sent.remove(0);
            let RequestBody::Write(bytes) = &request.ask else { panic!("{request:?} is no write") };
            let write = decode_write(bytes).expect("the client has sent a write");
            assert!(matches!(write.update, UpdateRef::Command(command) if command.key == b"k"));
            (node, request.id, write.session.expect("it has a session"))
        }

        fn write(&mut self) -> u64 {
            let mut out = BytesMut::new();
            encode_command(&Command { key: b"k".to_vec(), operation: Operation::Incr { by: 1 } }, &mut out);
            self.submit(RequestBody::Write(out.freeze()), Duration::from_secs(10))
        }

        fn read(&mut self) -> u64 {
            let query = Query::Get { key: b"k".to_vec() };
            let ask = RequestBody::Read { query, consistency: Consistency::Linearizable, at_least: Index(0) };
            self.submit(ask, Duration::from_secs(10))
        }

        fn submit(&mut self, ask: RequestBody, timeout: Duration) -> u64 {
            self.next_token += 1;
            let (token, aim) = (self.next_token, Aim::of(&ask));
            self.router.submit(token, ask, aim, self.now + timeout, self.now);
            self.settle();
            token
        }

        /// Lets time pass in small steps, as the timers of the client would.
        fn pass(&mut self, millis: u64) {
            for _ in 0..millis.div_ceil(5) {
                self.now += Duration::from_millis(5);
                self.settle();
            }
        }

        /// Runs until nothing more happens: links come up or fail, and what was sent is collected.
        fn settle(&mut self) {
            loop {
                self.router.on_time(self.now);
                self.router.dispatch(self.now);
                if !self.connect() && !self.collect() {
                    return;
                }
            }
        }

        fn connect(&mut self) -> bool {
            let opened = std::mem::take(&mut self.router.environment.opened).into_iter();
            let fresh: Vec<(u64, u64)> = opened.map(|(node, generation)| (node.0, generation)).collect();
            for (node, generation) in &fresh {
                let address = format!("127.0.0.1:710{node}").parse().unwrap();
                let change = if !self.unreachable.contains(node) {
                    LinkChange::Up { checks_order: true }
                } else if self.are_replaced {
                    LinkChange::DialFailed(Arc::new(DialError::WrongNode { address, because: String::new() }))
                } else {
                    LinkChange::DialFailed(Arc::new(DialError::Unreachable { address }))
                };
                self.notify(*node, *generation, change);
            }
            !fresh.is_empty()
        }

        fn collect(&mut self) -> bool {
            let sent = std::mem::take(&mut self.router.environment.sent);
            let any = !sent.is_empty();
            for (node, request) in sent {
                match request.id & STATUS_REQUEST_BIT {
                    0 => self.sent.push((node.0, request)),
                    _ => self.status_requests.push((node.0, request.id)),
                }
            }
            any
        }

        fn notify(&mut self, node: u64, generation: u64, change: LinkChange) {
            self.router.on_event(LinkEvent { node: NodeId(node), generation, change }, self.now);
        }

        fn generation(&self, node: u64) -> u64 {
            self.router.members.get(NodeId(node)).unwrap().link.as_ref().unwrap().generation
        }

        fn respond(&mut self, node: u64, id: u64, answer: Answer) {
            self.notify(node, self.generation(node), LinkChange::Responses(vec![Response { id, answer }]));
            self.settle();
        }

        fn refuse(&mut self, refused: Refused) {
            let (node, request) = self.sent.remove(0);
            self.respond(node, request.id, Answer::Refused(refused));
        }

        /// Lets all members except those in `silent` report that `leader` leads in `term`, or no node if it is 0.
        fn report_leader_except(&mut self, silent: &[u64], leader: u64, term: u64) {
            let mut named: Vec<NodeId> = self.router.members.ids();
            named.extend(Some(NodeId(leader)).filter(|id| id.0 != 0 && !named.contains(id)));
            let member = |id: NodeId| MemberStatus {
                id,
                name: id.to_string(),
                address: format!("127.0.0.1:710{}", id.0),
                ..MemberStatus::default()
            };
            let members: Vec<MemberStatus> = named.into_iter().map(member).collect();
            for (node, id) in std::mem::take(&mut self.status_requests) {
                if silent.contains(&node) || self.unreachable.contains(&node) {
                    continue;
                }
                let status = NodeStatus {
                    id: NodeId(node),
                    term: Term(term),
                    leader: (leader != 0).then_some(NodeId(leader)),
                    log_time_ms: 70 + node,
                    members: members.clone(),
                    ..NodeStatus::default()
                };
                self.respond(node, id, Answer::Status(Box::new(status)));
            }
        }

        fn report_leader(&mut self, leader: u64, term: u64) {
            self.report_leader_except(&[], leader, term);
        }

        fn lose(&mut self, node: u64) {
            self.notify(node, self.generation(node), LinkChange::Lost("it was silent for too long".to_owned()));
            self.settle();
        }

        fn done(&mut self) -> Vec<(u64, Result<Reply, ClientError>)> {
            let mut done = Vec::new();
            self.router.take_done(&mut done);
            done.into_iter().map(|completion| (completion.token, completion.result)).collect()
        }

        fn sent_to(&self) -> Vec<u64> {
            self.sent.iter().map(|(node, _)| *node).collect()
        }
    }

    fn written(term: u64) -> Answer {
        Answer::Written { revision: Index(9), term: Term(term), outcome: Outcome::Written }
    }

    fn hint(id: u64) -> Option<Hint> {
        Some(Hint { id: NodeId(id), name: format!("n{id}"), address: format!("127.0.0.1:710{id}") })
    }

    #[test]
    fn a_write_is_sent_only_to_a_member_that_leads() {
        let mut world = World::new(None);
        world.write();
        assert_eq!((world.sent_to(), world.status_requests.len()), (vec![], 3));
        world.report_leader(0, 2);
        assert_eq!(world.sent_to(), Vec::<u64>::new(), "there is no leader");
        world.pass(20);
        world.report_leader(3, 3);
        assert_eq!(world.sent_to(), [3]);
    }

    #[test]
    fn a_client_keeps_only_its_link_to_the_leader_and_replaces_it_even_while_idle() {
        let connected = |world: &World| -> Vec<u64> {
            world.router.members.iter().filter(|(_, member)| member.is_up).map(|(node, _)| node.0).collect()
        };
        let mut world = World::led_by_n1();
        assert_eq!(connected(&world), [1]);
        world.pass(1_000);
        world.unreachable = vec![1];
        world.lose(1);
        world.pass(4_000);
        world.report_leader(3, 3);
        world.pass(1_000);
        assert_eq!(connected(&world), [3]);
    }

    #[test]
    fn a_write_that_an_unused_link_did_not_deliver_is_sent_again() {
        let mut world = World::led_by_n1();
        world.write();
        world.notify(1, world.generation(1), LinkChange::Unused);
        world.settle();
        assert_eq!(world.sent_to(), [1, 1]);
        assert!(world.done().is_empty());
    }

    #[test]
    fn a_hint_is_followed_at_once_even_to_a_member_that_was_not_known() {
        let mut world = World::led_by_n1();
        world.write();
        world.write();
        world.refuse(Refused::NotLeader { leader: hint(2) });
        world.refuse(Refused::NotLeader { leader: hint(2) });
        assert_eq!(world.sent_to(), [2, 2], "no time has passed");
        world.refuse(Refused::NotLeader { leader: hint(4) });
        world.settle();
        assert_eq!(world.sent_to(), [2, 4]);
        assert!(world.done().is_empty());
    }

    #[test]
    fn two_members_that_name_each_other_as_leader_cause_no_endless_loop() {
        let mut world = World::led_by_n1();
        world.write();
        let mut bounces = 0;
        while !world.sent.is_empty() && bounces < 1_000 {
            let other = 3 - world.sent[0].0;
            world.refuse(Refused::NotLeader { leader: hint(other) });
            bounces += 1;
        }
        assert_eq!(bounces, 2, "after two hints in a circle, the client pauses");
        world.pass(10);
        assert_eq!(world.sent_to(), [1], "the member that refused may have been elected meanwhile");
        world.refuse(Refused::NotLeader { leader: None });
        world.pass(20);
        world.report_leader(3, 3);
        assert_eq!(world.sent_to(), [3]);
    }

    #[test]
    fn a_write_in_flight_on_a_lost_connection_is_unknown_and_a_read_is_sent_again() {
        let mut world = World::led_by_n1();
        let (write, read) = (world.write(), world.read());
        world.sent.clear();
        world.lose(1);
        let done = world.done();
        assert!(matches!(&done[..], [(token, Err(ClientError::Unknown(_)))] if *token == write), "{done:?}");
        world.pass(20);
        world.report_leader(2, 3);
        let (node, request) = world.sent.remove(0);
        assert!(node == 2 && world.sent.is_empty() && matches!(request.ask, RequestBody::Read { .. }));
        world.respond(2, request.id, Answer::Value { item: None, at: Index(9) });
        assert!(matches!(&world.done()[..], [(token, Ok(_))] if *token == read));
    }

    #[test]
    fn a_client_searches_once_a_second_and_only_while_it_reaches_no_member() {
        for (unreachable, searches) in [(vec![1, 2], 0), (vec![1, 2, 3], 3)] {
            let mut world = World { unreachable, ..World::new(None) };
            world.write();
            world.pass(2_900);
            assert_eq!(world.router.environment.searches, searches);
        }
    }

    #[test]
    fn a_request_waits_for_one_search_if_other_nodes_have_the_addresses_of_all_members() {
        let mut world = World { unreachable: vec![1, 2, 3], are_replaced: true, ..World::new(None) };
        world.write();
        world.pass(900);
        assert!(world.done().is_empty());
        world.pass(400);
        assert_eq!(world.done().len(), 1);
        world.submit(RequestBody::Snapshot { at_least: Index(0) }, Duration::from_millis(800));
        world.pass(850);
        assert!(matches!(world.done()[..], [(_, Err(ClientError::Denied(_)))]), "a short timeout hides no refusal");
    }

    #[test]
    fn a_waiting_write_goes_to_a_newer_member_that_a_search_has_found() {
        let mut world = World { unreachable: vec![1, 2, 3], ..World::new(None) };
        world.write();
        world.router.take_event(Event::Found { node: NodeId(4), address: "127.0.0.1:7104".to_owned() }, world.now);
        world.pass(10);
        world.report_leader(4, 2);
        assert_eq!(world.sent[0].0, 4);
    }

    #[test]
    fn only_a_leader_makes_a_client_forget_the_newest_member() {
        let endpoint = |id| Endpoint { id: NodeId(id), name: format!("n{id}"), address: format!("host:{id}") };
        let known_after = |listed: [u64; 2], leader: u64| {
            let mut world = World::led_by_n1();
            world.router.learn(&endpoint(4), world.now);
            world.router.learn(&endpoint(5), world.now);
            let members = listed.map(|id| MemberStatus { id: NodeId(id), ..MemberStatus::default() }).to_vec();
            let status = NodeStatus { id: NodeId(1), leader: Some(NodeId(leader)), members, ..NodeStatus::default() };
            world.router.learn_members(&status, world.now);
            [4, 5].map(|id| world.router.members.get(NodeId(id)).is_some())
        };
        assert_eq!(known_after([1, 2], 2), [true, true], "a follower may be behind");
        assert_eq!(known_after([1, 5], 2), [false, true], "n4 was removed");
        assert_eq!(known_after([1, 2], 1), [false, false]);
    }

    #[test]
    fn a_query_is_a_read() {
        let mut world = World::with_session();
        let (token, query) = (7, RequestBody::Query(Bytes::from_static(b"query")));
        world.router.submit(token, query.clone(), Aim::Read, world.now + Duration::from_secs(10), world.now);
        world.settle();
        assert_eq!(world.sent.remove(0).1.ask, query, "it has no number");
        world.lose(1);
        assert!(world.done().is_empty(), "its outcome is not unknown");
        world.pass(20);
        world.report_leader(2, 3);
        let (node, request) = world.sent.remove(0);
        assert_eq!((node, &request.ask), (2, &query));
        world.respond(2, request.id, Answer::Value { item: None, at: Index(9) });
        assert!(matches!(&world.done()[..], [(done, Ok(_))] if *done == token));
    }

    #[test]
    fn a_silent_leader_gets_no_new_writes_and_a_later_term_settles_the_old_ones() {
        let mut world = World::led_by_n1();
        let early = world.write();
        world.sent.clear();
        world.pass(160);
        let late = world.write();
        assert!(world.sent.is_empty(), "a suspected leader is spared");
        world.report_leader_except(&[1], 1, 2);
        world.pass(300);
        assert!(world.sent.is_empty() && world.done().is_empty(), "the others still believe in the old leader");
        world.report_leader_except(&[1], 2, 3);
        let done = world.done();
        assert!(matches!(&done[..], [(token, Err(ClientError::Unknown(_)))] if *token == early), "{done:?}");
        let (node, request) = world.sent.remove(0);
        assert_eq!(node, 2);
        world.respond(2, request.id, written(3));
        assert!(matches!(&world.done()[..], [(token, Ok(_))] if *token == late));
    }

    #[test]
    fn one_long_request_does_not_make_a_leader_suspect_for_long() {
        let mut world = World::led_by_n1();
        world.read();
        world.sent.clear();
        world.pass(160);
        assert!(world.status_requests.iter().any(|(node, _)| *node == 1), "the suspect may answer");
        world.report_leader(1, 2);
        world.write();
        assert_eq!(world.sent_to(), [1]);
    }

    /// Otherwise a thousand clients of a busy cluster make it busier still, and keep it so.
    #[test]
    fn a_leader_that_is_always_slow_causes_no_status_requests() {
        let mut world = World::led_by_n1();
        let mut status_requests = Vec::new();
        for _ in 0..2 {
            world.write();
            world.pass(200);
            status_requests.push(world.status_requests.len());
            let (node, request) = world.sent.remove(0);
            world.report_leader(1, 2);
            world.respond(node, request.id, written(2));
        }
        assert_eq!(status_requests, [3, 0]);
        world.write();
        world.pass(1_000);
        assert!(!world.status_requests.is_empty(), "patience has an end");
    }

    #[test]
    fn a_leader_with_many_clients_is_suspected_later() {
        let mut world = World::led_by_n1();
        let answer = Answer::Status(Box::new(NodeStatus { clients: 1_000, ..NodeStatus::default() }));
        let status = Response { id: STATUS_REQUEST_BIT, answer };
        world.notify(1, world.generation(1), LinkChange::Responses(vec![status]));
        world.write();
        world.pass(600);
        assert!(world.status_requests.is_empty());
        world.pass(100);
        assert_eq!(world.status_requests.len(), 3);
    }

    #[test]
    fn status_requests_become_rarer_while_the_leader_stays_silent() {
        let mut world = World::led_by_n1();
        world.write();
        world.pass(2_000);
        let rounds = (0..100).filter(|_| {
            world.report_leader_except(&[1], 1, 2);
            world.pass(10);
            !world.status_requests.is_empty()
        });
        assert!((3..=5).contains(&rounds.count()));
    }

    #[test]
    fn an_old_leader_that_falls_silent_once_a_new_one_is_known_is_given_up() {
        let mut world = World::led_by_n1();
        let write = world.write();
        world.sent.clear();
        world.pass(100);
        world.router.leader = Some(NodeId(2));
        world.router.leader_term = Term(3);
        assert!(world.done().is_empty());
        world.pass(100);
        let done = world.done();
        assert!(matches!(&done[..], [(token, Err(ClientError::Unknown(_)))] if *token == write), "{done:?}");
    }

    #[test]
    fn refused_writes_are_tried_again_and_writes_lost_with_the_leadership_are_not() {
        let mut world = World::led_by_n1();
        for refused in [Refused::Busy, Refused::Unavailable { because: "handing over".into() }] {
            world.write();
            world.refuse(refused);
            assert!(world.sent.is_empty(), "not at once");
            world.pass(10);
            let (node, request) = world.sent.remove(0);
            world.respond(node, request.id, written(2));
            assert!(matches!(&world.done()[..], [(_, Ok(_))]));
        }
        world.write();
        world.refuse(Refused::Unknown);
        assert!(matches!(&world.done()[..], [(_, Err(ClientError::Unknown(_)))]));
        world.pass(50);
        assert!(world.sent.is_empty(), "an unknown write is never sent again");
        world.read();
        world.refuse(Refused::Unknown);
        assert_eq!(world.sent_to(), [1], "a read has no effect to repeat");
    }

    #[test]
    fn a_client_leaves_a_busy_leader_that_was_replaced() {
        let mut world = World::led_by_n1();
        world.write();
        for _ in 0..100 {
            world.refuse(Refused::Busy);
            assert!(world.status_requests.iter().all(|(node, _)| *node == 1), "it may only be busy");
            world.pass(10);
        }
        world.refuse(Refused::Busy);
        world.report_leader_except(&[1], 2, 3);
        world.pass(10);
        assert_eq!(world.sent_to(), [2]);
    }

    #[test]
    fn at_its_deadline_a_write_is_unknown_only_if_it_was_sent() {
        let mut world = World::led_by_n1();
        let left = world.write();
        world.pass(200);
        let kept = world.write();
        let read = world.read();
        for _ in 0..2_050 {
            world.pass(5);
            world.status_requests.clear();
        }
        let mut done = world.done();
        done.sort_by_key(|(token, _)| *token);
        assert!(matches!(&done[0], (token, Err(ClientError::Unknown(Cause::Silent { .. }))) if *token == left));
        assert!(matches!(&done[1], (token, Err(ClientError::Unavailable(_))) if *token == kept), "{:?}", done[1]);
        assert!(matches!(&done[2], (token, Err(ClientError::Unavailable(_))) if *token == read));
        assert_eq!((done.len(), world.router.open_requests()), (3, 0));
    }

    #[test]
    fn a_write_that_was_refused_shortly_before_its_deadline_is_not_sent_again() {
        let mut world = World::led_by_n1();
        let write = world.write();
        let deadline = world.now + Duration::from_secs(10);
        while world.now + Duration::from_millis(20) < deadline {
            if !world.sent.is_empty() {
                world.refuse(Refused::Unavailable { because: "handing over".into() });
            }
            world.pass(5);
            world.status_requests.clear();
        }
        world.pass(20);
        let done = world.done();
        assert!(matches!(&done[..], [(token, Err(ClientError::Unavailable(_)))] if *token == write), "{done:?}");
    }

    #[test]
    fn an_answer_that_comes_after_the_deadline_is_dropped() {
        let mut world = World::led_by_n1();
        world.write();
        let (node, request) = world.sent.remove(0);
        world.pass(10_005);
        assert_eq!(world.done().len(), 1);
        world.respond(node, request.id, written(2));
        assert!(world.done().is_empty());
    }

    #[test]
    fn a_pinned_client_does_not_follow_the_leader() {
        let mut world = World::new(Some(2));
        let write = world.write();
        assert_eq!(world.sent_to(), [2]);
        world.refuse(Refused::NotLeader { leader: hint(1) });
        let pinned = |done: &[(u64, Result<Reply, ClientError>)]| matches!(done, [(token, Err(ClientError::Unavailable(Cause::PinnedToFollower { .. })))] if *token == write);
        assert!(pinned(&world.done()));
        world.read();
        world.refuse(Refused::NotLeader { leader: hint(1) });
        assert!(world.done().is_empty());
        world.pass(10);
        assert_eq!(world.sent_to(), [2], "a read is sent again, to the same member");
        assert!(world.status_requests.is_empty());
    }

    #[test]
    fn reads_go_to_any_member_when_no_leader_can_be_reached_for_long() {
        let mut world = World::new(None);
        world.unreachable = vec![3];
        world.read();
        world.write();
        for _ in 0..28 {
            world.pass(10);
            world.report_leader(3, 2);
        }
        assert!(world.sent.is_empty());
        for _ in 0..5 {
            world.pass(10);
            world.report_leader(3, 2);
        }
        let asks: Vec<bool> = world.sent.iter().map(|(_, one)| matches!(one.ask, RequestBody::Read { .. })).collect();
        assert_eq!(asks, [true], "the write still waits for its leader");
    }

    #[test]
    fn a_request_fails_at_once_if_no_member_trusts_this_client() {
        let mut world = World::new(None);
        let write = RequestBody::Write(Bytes::new());
        world.router.submit(1, write, Aim::Leader, world.now + Duration::from_secs(10), world.now);
        world.router.dispatch(world.now);
        for node in 1..=3 {
            let address = format!("127.0.0.1:710{node}").parse().unwrap();
            let error = DialError::RefusedCertificate { address, because: "expired".into() };
            world.notify(node, world.generation(node), LinkChange::DialFailed(Arc::new(error)));
        }
        assert!(matches!(&world.done()[..], [(1, Err(ClientError::Denied(_)))]));
    }

    #[test]
    fn a_cancelled_write_is_unknown_if_it_was_sent_and_unavailable_if_not() {
        let mut world = World::led_by_n1();
        let left = world.write();
        world.router.cancel(left);
        assert!(matches!(&world.done()[..], [(_, Err(ClientError::Unknown(Cause::Cancelled)))]));
        let mut world = World::new(None);
        let kept = world.write();
        world.router.cancel(kept);
        assert!(matches!(&world.done()[..], [(_, Err(ClientError::Unavailable(Cause::Cancelled)))]));
        world.report_leader(1, 2);
        assert!(world.sent.is_empty(), "a cancelled request never leaves");
    }

    #[test]
    fn all_open_requests_can_be_cancelled_at_once() {
        let mut world = World::led_by_n1();
        world.write();
        world.read();
        world.write();
        world.router.cancel_all();
        let given_up: Vec<bool> =
            world.done().iter().map(|(_, result)| matches!(result, Err(ClientError::Unknown(_)))).collect();
        assert_eq!(
            (given_up, world.router.open_requests()),
            (vec![true, false, true], 0),
            "only writes can be unknown"
        );
    }

    #[test]
    fn events_of_an_earlier_connection_change_nothing() {
        let mut world = World::led_by_n1();
        let old = world.generation(1);
        world.lose(1);
        world.pass(30);
        world.write();
        world.report_leader(1, 2);
        assert_eq!(world.sent_to(), [1]);
        assert_ne!(world.generation(1), old);
        world.notify(1, old, LinkChange::Lost("late".to_owned()));
        assert!(world.done().is_empty(), "the write is in flight on the new connection");
    }

    #[test]
    fn a_write_of_a_session_whose_answer_is_lost_is_sent_again_under_its_number() {
        let mut world = World::with_session();
        let token = world.write();
        let (_, _, first) = world.sent_write();
        assert_eq!(
            (first.serial, first.awaited_from, first.opened_ms),
            (2, 2, 71),
            "the latest log time before the first write"
        );
        world.lose(1);
        assert!(world.done().is_empty());
        world.pass(20);
        world.report_leader(2, 3);
        let (node, id, again) = world.sent_write();
        assert_eq!((node, again), (2, first));
        world.respond(2, id, Answer::Refused(Refused::Unknown));
        world.pass(20);
        world.report_leader(2, 3);
        let (node, id, again) = world.sent_write();
        assert_eq!((node, again), (2, first), "a leader that lost its term says nothing about the write");
        world.respond(2, id, written(2));
        assert!(matches!(&world.done()[..], [(done, Ok(_))] if *done == token));
    }

    #[test]
    fn a_write_of_a_session_waits_until_the_log_time_is_known() {
        let mut world = World::new(Some(2));
        world.router.open_session();
        world.write();
        assert_eq!((world.sent_to(), world.status_requests.len()), (vec![], 1), "even at the only node it may go to");
        world.report_leader(1, 2);
        let (node, _, tag) = world.sent_write();
        assert_eq!((node, tag.serial, tag.opened_ms), (2, 1, 72));
    }

    #[test]
    fn a_lost_write_of_a_session_is_unknown_at_its_deadline_whatever_the_last_answer_was() {
        let mut world = World::with_session();
        let lost = world.write();
        world.lose(1);
        world.sent.clear();
        world.pass(10_005);
        assert!(matches!(&world.done()[..], [(token, Err(ClientError::Unknown(_)))] if *token == lost));
        let mut world = World::with_session();
        let refused = world.write();
        world.lose(1);
        world.sent.clear();
        world.pass(20);
        world.report_leader(2, 3);
        let (_, id, _) = world.sent_write();
        world.respond(2, id, Answer::Refused(Refused::Invalid { because: "no longer".into() }));
        let done = world.done();
        assert!(matches!(&done[..], [(token, Err(ClientError::Unknown(_)))] if *token == refused), "{done:?}");
        let next = world.write();
        let (_, id, tag) = world.sent_write();
        assert_eq!((tag.serial, tag.awaited_from), (3, 3), "no caller waits for the unknown write any more");
        world.respond(2, id, Answer::Refused(Refused::Discarded));
        assert!(matches!(&world.done()[..], [(token, Err(ClientError::Unknown(Cause::Discarded)))] if *token == next));
    }

    #[test]
    fn a_cancelled_write_that_may_be_applied_is_unknown_although_it_waits_to_be_sent_again() {
        let mut world = World::with_session();
        let token = world.write();
        world.lose(1);
        world.router.cancel(token);
        assert!(matches!(&world.done()[..], [(_, Err(ClientError::Unknown(Cause::Cancelled)))]));
    }

    #[test]
    fn a_write_that_an_ended_session_did_not_take_goes_to_a_new_one() {
        let mut world = World::with_session();
        let tokens = [world.write(), world.write()];
        let (_, first_id, old) = world.sent_write();
        let (_, second_id, _) = world.sent_write();
        for id in [first_id, second_id] {
            world.respond(1, id, Answer::Refused(Refused::SessionExpired { log_time_ms: 9_000 }));
        }
        let (_, first_id, first) = world.sent_write();
        let (_, second_id, second) = world.sent_write();
        assert_ne!(first.session, old.session);
        assert_eq!((first.serial, first.opened_ms), (1, 9_000));
        assert_eq!(second, SessionTag { serial: 2, ..first }, "both go to the same new session");
        for id in [first_id, second_id] {
            world.respond(1, id, written(2));
        }
        let done = world.done();
        assert_eq!(done.iter().map(|(token, _)| *token).collect::<Vec<_>>(), tokens);
        assert!(done.iter().all(|(_, result)| result.is_ok()));
    }

    #[test]
    fn a_write_that_an_ended_session_may_have_taken_is_unknown_and_not_sent_under_another() {
        // R111
        let mut world = World::with_session();
        let token = world.write();
        world.sent.clear();
        world.lose(1);
        world.pass(20);
        world.report_leader(2, 3);
        let (_, id, _) = world.sent_write();
        world.respond(2, id, Answer::Refused(Refused::SessionExpired { log_time_ms: 9_000 }));
        let done = world.done();
        assert!(
            matches!(&done[..], [(one, Err(ClientError::Unknown(Cause::SessionExpired)))] if *one == token),
            "{done:?}"
        );
        world.pass(50);
        assert!(world.sent.is_empty());
    }

    #[test]
    fn sessions_that_end_at_once_end_the_attempts() {
        let mut world = World::with_session();
        let token = world.write();
        let mut attempts = 0;
        while !world.sent.is_empty() {
            attempts += 1;
            let (_, id, _) = world.sent_write();
            world.respond(1, id, Answer::Refused(Refused::SessionExpired { log_time_ms: 9_000 }));
        }
        assert_eq!(attempts, SESSIONS_ENDED_MAX + 1);
        assert!(matches!(&world.done()[..], [(one, Err(ClientError::SessionExpired))] if *one == token));
    }

    #[test]
    fn a_request_that_must_not_be_repeated_is_unknown_after_a_lost_attempt() {
        let successor = RequestBody::Administer(Administration::Succeed);
        for ask in [RequestBody::Transfer { to: None }, successor] {
            let mut world = World::with_session();
            world.submit(ask, Duration::from_secs(10));
            world.sent.clear();
            world.lose(1);
            assert!(matches!(&world.done()[..], [(_, Err(ClientError::Unknown(_)))]));
            world.pass(20);
            world.report_leader(2, 3);
            assert!(world.sent.is_empty(), "it is not sent again");
        }
    }

    #[test]
    fn a_new_authority_is_requested_again_only_if_the_leader_has_refused() {
        let mut world = World::led_by_n1();
        world.submit(RequestBody::Administer(Administration::Succeed), Duration::from_secs(10));
        world.refuse(Refused::Unchanged { problem: ChangeProblem::NotNow, because: "a new leader".into() });
        world.pass(10);
        assert_eq!(world.sent_to(), [1]);
        world.refuse(Refused::Unknown);
        assert!(matches!(&world.done()[..], [(_, Err(ClientError::Unknown(_)))]));
    }

    #[test]
    fn a_lost_change_of_members_is_unknown_if_no_leader_answers_until_its_deadline() {
        let mut world = World::led_by_n1();
        let change = Administration::Change(MemberChange::Remove(NodeId(3)));
        world.submit(RequestBody::Administer(change), Duration::from_secs(10));
        world.sent.clear();
        world.lose(1);
        assert!(world.done().is_empty(), "it may be repeated");
        world.pass(10_005);
        let done = world.done();
        assert!(matches!(&done[..], [(_, Err(ClientError::Unknown(_)))]), "{done:?}");
    }

    #[test]
    fn a_successor_gets_the_reads_but_no_write_that_the_old_cluster_may_have_applied() {
        let mut world = World::with_session();
        let write = world.write();
        let (_, _, old_session) = world.sent_write();
        world.read();
        world.sent.clear();
        let successor = Endpoint { id: NodeId(1), name: "n1".to_owned(), address: "127.0.0.1:7101".to_owned() };
        world.notify(1, world.generation(1), LinkChange::Replaced(ClusterId(2), successor));
        world.pass(500);
        assert!(matches!(world.done()[..], [(token, Err(ClientError::Unknown(_)))] if token == write));

        world.report_leader(1, 1);
        let (_, read) = world.sent.remove(0);
        assert!(matches!(read.ask, RequestBody::Read { .. }) && world.sent.is_empty());
        world.write();
        assert_ne!(world.sent_write().2.session, old_session.session);
    }
}
