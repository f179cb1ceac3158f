//! The members a client knows, and the state of its link to each.

use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::Arc;

use raftctl_kv::api::{DialError, NodeStatus};
use raftctl_raft::{NodeId, Time};

use crate::Endpoint;

/// First and longest pause before the client connects again to a member that it could not reach.
const REDIAL_AFTER_MIN: Duration = Duration::from_millis(20);
const REDIAL_AFTER_MAX: Duration = Duration::from_millis(200);

/// First and longest time for one attempt to connect. If a handshake takes longer than the first one, a later attempt
/// succeeds.
const DIAL_TIME_MIN: Duration = Duration::from_secs(1);
const DIAL_TIME_MAX: Duration = Duration::from_secs(8);

/// Time without a message after which the client checks with a status request whether a member with open watches is
/// alive.
const QUIET_MAX: Duration = Duration::from_secs(1);

/// Shortest and longest time for which a member may owe an answer before the client suspects it. In between, it gets
/// four times as long as its answers have lately taken: the handshakes and status requests of many clients would only
/// slow a busy cluster.
const ANSWER_TIMEOUT_MIN: Duration = Duration::from_millis(150);
const ANSWER_TIMEOUT_MAX: Duration = Duration::from_secs(3);

/// Further time for each client of a member, and its limit. If all of them suspect it, each connects to the other
/// members, and thousands of handshakes turn a short stall into a long one.
const GRACE_PER_CLIENT: Duration = Duration::from_micros(500);
const GRACE_MAX: Duration = Duration::from_secs(1);

/// Maximum number of members that a client remembers: twice the largest cluster.
const MEMBERS_MAX: usize = 18;

/// A link, and the number of the attempt to connect.
pub(crate) struct NumberedLink<L> {
    pub generation: u64,
    pub link: L,
}

pub(crate) struct Member<L> {
    pub endpoint: Endpoint,
    /// Another known address: the one at which the client reached it before, or the one that the cluster reports.
    other_address: Option<String>,
    pub link: Option<NumberedLink<L>>,
    pub is_up: bool,
    /// Whether the process at the end of the link checks the order of writes.
    pub checks_order: bool,
    /// Time until which the link stays open although it carries no requests.
    pub kept_until: Time,
    /// Requests sent and not answered. Watches are not counted: their answers may take long.
    pub open: usize,
    pub watches: usize,
    /// When the member last answered, or when the client sent the first of the open requests, if that was later.
    pub heard: Time,
    /// Time for which the member may owe an answer.
    answer_timeout: Duration,
    /// Number of clients that the member has last reported.
    pub clients: u32,
    /// When the client sent its own status request that the member has not answered; none if there is none.
    pub status_requested: Option<Time>,
    /// Time until which the client sends the member no requests, because it could not serve the last one.
    pub rest_until: Option<Time>,
    /// When the current attempt to connect began.
    pub dialed: Time,
    pub redial_at: Option<Time>,
    redial_after: Duration,
    /// Time for the next attempt to connect.
    pub dial_time: Duration,
    pub last_error: Option<Arc<DialError>>,
}

impl<L> Member<L> {
    fn new(endpoint: Endpoint, now: Time) -> Member<L> {
        Member {
            endpoint,
            other_address: None,
            link: None,
            is_up: false,
            checks_order: false,
            kept_until: now,
            open: 0,
            watches: 0,
            heard: now,
            answer_timeout: ANSWER_TIMEOUT_MIN,
            clients: 0,
            status_requested: None,
            rest_until: None,
            dialed: now,
            redial_at: None,
            redial_after: REDIAL_AFTER_MIN,
            dial_time: DIAL_TIME_MIN,
            last_error: None,
        }
    }

    pub(crate) fn may_dial(&self, now: Time) -> bool {
        self.link.is_none() && self.redial_at.is_none_or(|at| at <= now)
    }

    pub(crate) fn is_resting(&self, now: Time) -> bool {
        self.rest_until.is_some_and(|until| until > now)
    }

    /// Whether the member has owed an answer for so long that it may be gone.
    pub(crate) fn is_silent(&self, now: Time) -> bool {
        self.silent_at().is_some_and(|at| at <= now)
    }

    /// When `is_silent` becomes true; none while the member owes no answer.
    pub(crate) fn silent_at(&self) -> Option<Time> {
        (self.open > 0).then(|| self.heard + self.answer_timeout + (GRACE_PER_CLIENT * self.clients).min(GRACE_MAX))
    }

    /// Answers have arrived. One quick answer after slow ones takes only a quarter of the timeout away.
    pub(crate) fn note_heard(&mut self, now: Time) {
        if self.open > 0 {
            let wanted = (now.since(self.heard) * 4).max(self.answer_timeout * 3 / 4);
            self.answer_timeout = wanted.clamp(ANSWER_TIMEOUT_MIN, ANSWER_TIMEOUT_MAX);
        }
        self.heard = now;
    }

    /// Whether the client should check that the member is alive: only watches wait there, and no message has come for
    /// `QUIET_MAX`.
    pub(crate) fn needs_check(&self, now: Time) -> bool {
        self.check_at().is_some_and(|at| at <= now)
    }

    /// When `needs_check` becomes true.
    pub(crate) fn check_at(&self) -> Option<Time> {
        (self.is_up && self.open == 0 && self.watches > 0).then(|| self.heard + QUIET_MAX)
    }

    pub(crate) fn note_sent(&mut self, owed: usize, watches: usize, now: Time) {
        if self.open == 0 && (owed > 0 || self.watches == 0) {
            self.heard = now;
        }
        self.open += owed;
        self.watches += watches;
    }

    pub(crate) fn note_connected(&mut self, now: Time) {
        self.is_up = true;
        self.heard = now;
        self.redial_at = None;
        self.redial_after = REDIAL_AFTER_MIN;
        self.dial_time = DIAL_TIME_MIN;
        self.last_error = None;
    }

    pub(crate) fn has_moved(&self) -> bool {
        self.other_address.is_some()
    }

    /// Makes the next attempt go to the other known address, if there is one.
    fn swap_addresses(&mut self) {
        if let Some(other) = &mut self.other_address {
            std::mem::swap(other, &mut self.endpoint.address);
        }
    }

    /// Notes that the client could not connect, and chooses the address for the next attempt.
    pub(crate) fn dial_failed(&mut self, now: Time) {
        self.dial_time = (self.dial_time * 2).min(DIAL_TIME_MAX);
        self.note_disconnected(now);
        self.swap_addresses();
    }

    /// The link is gone; each further attempt to connect waits a little longer.
    pub(crate) fn note_disconnected(&mut self, now: Time) {
        self.link = None;
        self.is_up = false;
        self.open = 0;
        self.watches = 0;
        self.status_requested = None;
        self.redial_at = Some(now + self.redial_after);
        self.redial_after = (self.redial_after * 2).min(REDIAL_AFTER_MAX);
    }
}

pub(crate) struct Members<L> {
    list: BTreeMap<NodeId, Member<L>>,
}

impl<L> Members<L> {
    pub(crate) fn new(endpoints: Vec<Endpoint>, now: Time) -> Members<L> {
        assert!(!endpoints.is_empty(), "a client has at least one endpoint");
        let list = endpoints.into_iter().take(MEMBERS_MAX).map(|one| (one.id, Member::new(one, now))).collect();
        Members { list }
    }

    pub(crate) fn get(&self, id: NodeId) -> Option<&Member<L>> {
        self.list.get(&id)
    }

    pub(crate) fn get_mut(&mut self, id: NodeId) -> Option<&mut Member<L>> {
        self.list.get_mut(&id)
    }

    pub(crate) fn name(&self, id: NodeId) -> String {
        self.list.get(&id).map_or_else(|| id.numbered(), |member| member.endpoint.name.clone())
    }

    pub(crate) fn ids(&self) -> Vec<NodeId> {
        self.list.keys().copied().collect()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (NodeId, &Member<L>)> {
        self.list.iter().map(|(id, member)| (*id, member))
    }

    /// Stores where a member is found, unless the client knows enough members already. If the member has moved, the
    /// client connects to the new address from now on, and to the old one if no node answers there: a client may reach
    /// the cluster at other addresses than the members do.
    pub(crate) fn learn(&mut self, endpoint: &Endpoint, now: Time) {
        if let Some(member) = self.list.get_mut(&endpoint.id) {
            member.endpoint.name.clone_from(&endpoint.name);
            if member.endpoint.address != endpoint.address && member.other_address.as_ref() != Some(&endpoint.address) {
                member.other_address = Some(endpoint.address.clone());
                if member.link.is_none() {
                    member.swap_addresses();
                    member.redial_at = None;
                }
            }
            return;
        }
        if self.list.len() < MEMBERS_MAX {
            self.list.insert(endpoint.id, Member::new(endpoint.clone(), now));
        }
    }

    /// Forgets members that have left the cluster, except those with a connection. If all known members have left, the
    /// client keeps them: it knows no others.
    pub(crate) fn forget_former(&mut self, status: &NodeStatus) {
        let is_member = |id: NodeId| status.members.iter().any(|member| member.id == id);
        // Ids only grow. A follower that is behind has not heard of newer members yet, and the client may know the only
        // address at which one of them can be reached.
        let is_current = status.leader == Some(status.id);
        let may_be_newer = |id: NodeId| !is_current && status.members.iter().all(|member| member.id < id);
        if self.list.keys().any(|id| is_member(*id)) {
            self.list.retain(|id, member| is_member(*id) || may_be_newer(*id) || member.is_up);
        }
    }
}
