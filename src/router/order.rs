//! Makes conflicting requests take effect in the order in which the caller has submitted them.
//!
//! A request waits until the caller has the outcomes of all earlier requests that conflict with it. There is one
//! exception: a write is sent at once behind writes that are in flight to the same leader, which then checks their order
//! (`WriteOrder`). These rules apply to every attempt, so they also hold after a refusal or a failover.

mod claims;
mod footprint;
mod table;
#[cfg(test)]
mod tests;

use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};

use raftctl_kv::api::{PREDECESSORS_MAX, WriteOrder};
use raftctl_kv::state_machine::SessionId;
use raftctl_raft::{Index, NodeId, Time};

use crate::pending::{REQUESTS_OPEN_MAX, Slab};
use crate::session::{Numbered, Session};
use claims::{Claims, LastWrites};
pub use footprint::Footprint;
use footprint::{Claim, Kind, Name, name_of_attached_key, name_of_key};
use table::Table;

/// The open requests that keep their order.
#[derive(Default)]
pub(crate) struct Order {
    requests: Table<Request>,
    claims: Claims,
    last_writes: LastWrites,
    next_attempt: u64,
    /// Requests that wait for an earlier one, including those in `woken`.
    waiting_count: usize,
    /// Waiting requests whose predecessor was sent or has ended.
    woken: VecDeque<u64>,
    /// Requests that neither wait nor have ended.
    active_count: usize,
    /// Woken requests go on waiting while this many are active.
    pub active_max: Option<usize>,
    /// Requests that have ended. They hold up their successors until the caller has the outcome. An unknown write does
    /// so until its session excludes that it takes effect after a later write.
    ended: Vec<(u64, Option<Numbered>)>,
    /// When the cluster last answered one of these requests.
    answered: Time,
    /// Requests with this token or a higher one are not sent any more, unless they may have been applied.
    pub withdrawn_from: Option<u64>,
}

struct Request {
    footprint: Footprint,
    state: State,
    timeout: Duration,
    /// When the cluster last answered this request or one that it has waited for.
    progress: Time,
    /// The later requests that wait for this one.
    successors: Vec<u64>,
    /// The keys that earlier open puts attach to its lease, which the cluster may not list yet.
    attached: Vec<Name>,
}

#[derive(Clone, Copy)]
enum State {
    /// It has this id in the router.
    Waiting(u64),
    Unsent,
    /// A write in flight that later writes may follow.
    Followable(Path, u64),
    Sent,
    Ended,
}

/// The way of a write. Only a write with the same path may follow it. In another session, it could take effect although
/// the first session has expired.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Path {
    pub node: NodeId,
    pub session: Option<SessionId>,
}

/// Where the router would send a request now.
#[derive(Clone, Copy)]
pub(crate) enum Route {
    None,
    /// A node that does not check the order of writes.
    Unchecked,
    Checked(Path),
}

impl Order {
    /// Returns the number of the request.
    pub fn add(&mut self, footprint: Footprint, deadline: Time, now: Time) -> u64 {
        self.active_count += 1;
        let timeout = deadline.since(now);
        let attached = footprint.lease.map_or_else(Vec::new, |id| {
            self.claims.written_in(&Claim::attachments(false, id)).map(name_of_attached_key).collect()
        });
        let request =
            Request { footprint, state: State::Unsent, timeout, progress: now, successors: Vec::new(), attached };
        let number = self.requests.insert(request);
        self.claims.insert(number, &self.requests[number].footprint.claims);
        number
    }

    /// Lets a waiting request for a lease conflict only with that lease's keys, which the cluster has listed since `add`.
    pub fn limit_to_keys(&mut self, number: u64, keys: &[Vec<u8>]) {
        let request = &mut self.requests[number];
        if matches!(request.state, State::Waiting(_)) {
            self.claims.remove(number, request.footprint.claims.clone());
            request.footprint.limit_to_keys(keys.iter().map(|key| name_of_key(key)).chain(request.attached.drain(..)));
            self.claims.insert(number, &request.footprint.claims);
            self.woken.push_back(number);
            self.wake_successors(number);
        }
    }

    pub fn waiting_count(&self) -> usize {
        self.waiting_count
    }

    /// Returns the attempts that the request must follow on this route. None if it waits instead; `next_woken` then
    /// returns its `id` later.
    pub fn predecessors(&mut self, number: u64, id: u64, route: Route) -> Option<Vec<u64>> {
        let footprint = &self.requests[number].footprint;
        let mut earlier = Vec::new();
        footprint.claims.iter().for_each(|claim| self.claims.find_conflicts(number, claim, &mut earlier));
        earlier.sort_unstable();
        earlier.dedup();
        let mut after = Vec::new();
        for other in earlier.into_iter().rev() {
            let request = &self.requests[other];
            let may_follow = footprint.is_write() && request.footprint.kind == Kind::Write;
            match (request.state, route) {
                // The next leader may let it follow.
                (State::Unsent | State::Followable(..), Route::None) if may_follow => {}
                (State::Followable(its, attempt), Route::Checked(path))
                    if may_follow && its == path && after.len() < PREDECESSORS_MAX =>
                {
                    after.push(attempt);
                }
                _ => {
                    self.requests[other].successors.push(number);
                    self.set_state(number, State::Waiting(id));
                    return None;
                }
            }
        }
        Some(after)
    }

    /// Notes that a request is sent. Returns the order that the leader must check, if any.
    pub fn note_sent(&mut self, number: u64, route: Route, after: Vec<u64>) -> Option<WriteOrder> {
        match route {
            Route::Checked(path) if self.requests[number].footprint.is_write() => {
                self.next_attempt += 1;
                self.set_state(number, State::Followable(path, self.next_attempt));
                self.wake_successors(number);
                Some(WriteOrder { attempt: self.next_attempt, after })
            }
            _ => {
                self.set_state(number, State::Sent);
                None
            }
        }
    }

    /// The revision that a stale read must see; none for other requests.
    pub fn revision_to_see(&self, number: u64) -> Option<Index> {
        let Footprint { kind, claims, .. } = &self.requests[number].footprint;
        (*kind == Kind::StaleRead).then(|| self.last_writes.of(claims))
    }

    pub fn note_unsent(&mut self, number: u64) {
        self.set_state(number, State::Unsent);
    }

    /// Notes an answer of the cluster. That of a write has its revision.
    pub fn note_answered(&mut self, number: u64, revision: Option<Index>, now: Time) {
        let request = &mut self.requests[number];
        (request.progress, self.answered) = (now, now);
        if let Some(revision) = revision {
            self.last_writes.note(&request.footprint.claims, revision);
        }
    }

    /// `unknown` is the place of the request in its session, if it is a write that may still take effect.
    pub fn end(&mut self, number: u64, unknown: Option<Numbered>) {
        self.set_state(number, State::Ended);
        self.ended.push((number, unknown));
    }

    /// Lets the successors of ended requests go on, once the caller has taken the outcomes.
    pub fn release_ended(&mut self, session: Option<&Session>) {
        let mut ended = core::mem::take(&mut self.ended);
        ended.retain(|(number, unknown)| {
            let holds_up = unknown.zip(session).is_some_and(|(write, session)| session.could_apply_later(write));
            if !holds_up {
                self.wake_successors(*number);
                let request = self.requests.remove(*number);
                self.claims.remove(*number, request.footprint.claims);
            }
            holds_up
        });
        self.ended = ended;
    }

    pub fn has_woken(&self) -> bool {
        !self.woken.is_empty()
    }

    /// The id of a request that has waited, and that the router should try again.
    pub fn next_woken(&mut self) -> Option<u64> {
        while self.active_count < self.active_max.unwrap_or(REQUESTS_OPEN_MAX) {
            let number = self.woken.pop_front()?;
            if let Some(State::Waiting(id)) = self.requests.get_mut(number).map(|request| request.state) {
                self.set_state(number, State::Unsent);
                self.requests[number].progress = self.answered.max(self.requests[number].progress);
                return Some(id);
            }
        }
        None
    }

    /// Restarts the timeouts of waiting requests at the last answer to one of their predecessors. Otherwise the end of a
    /// long queue would time out in a healthy cluster.
    pub fn extend_deadlines(&mut self, slab: &mut Slab<u64>) {
        if self.waiting_count == 0 {
            return;
        }
        let mut inherited: BTreeMap<u64, Time> = self.woken.iter().map(|number| (*number, self.answered)).collect();
        for number in self.requests.numbers() {
            let request = &mut self.requests[number];
            request.progress = request.progress.max(inherited.remove(&number).unwrap_or_default());
            inherited.extend(request.successors.iter().map(|successor| (*successor, request.progress)));
            if let State::Waiting(id) = request.state
                && let Some(pending) = slab.find(id)
            {
                pending.deadline = request.progress + request.timeout;
            }
        }
    }

    /// The deadline of a request that has just stopped waiting.
    pub fn deadline(&self, number: u64) -> Time {
        let request = &self.requests[number];
        request.progress + request.timeout
    }

    /// Forgets the revisions of a cluster that was replaced.
    pub fn forget_revisions(&mut self) {
        self.last_writes = LastWrites::default();
    }

    fn wake_successors(&mut self, number: u64) {
        let request = &mut self.requests[number];
        let (successors, progress) = (core::mem::take(&mut request.successors), request.progress);
        for successor in successors {
            if let Some(request) = self.requests.get_mut(successor) {
                request.progress = request.progress.max(progress);
                self.woken.push_back(successor);
            }
        }
    }

    fn set_state(&mut self, number: u64, state: State) {
        match core::mem::replace(&mut self.requests[number].state, state) {
            State::Waiting(_) => self.waiting_count -= 1,
            State::Ended => unreachable!("a request ends once"),
            State::Unsent | State::Followable(..) | State::Sent => self.active_count -= 1,
        }
        match state {
            State::Waiting(_) => self.waiting_count += 1,
            State::Ended => {}
            State::Unsent | State::Followable(..) | State::Sent => self.active_count += 1,
        }
    }
}
