//! Fair shares: decides when the request of an identity may begin, for all protocols.
//!
//! A request that has begun cannot be overtaken, because the log is a queue. So a flood has to wait in front of it.
//! While several identities use a node, each may have the same cost under way, which is called the window. So busy
//! identities get equal throughput, and a quiet one waits only for one window of each. An identity that is alone has
//! no limit.

mod connections;
mod contention;
mod quota;
#[cfg(test)]
mod tests;
mod window;

use std::collections::{BTreeMap, VecDeque};

use raftctl_kv::api::clients::REQUEST_COST_BYTES;
use raftctl_raft::Time;

pub use connections::ConnectionQueues;
pub use contention::{Contention, Limited};
pub use quota::{adds_data, stored_bytes};
use window::Window;
pub use window::WindowLimits;

pub use crate::answers::{content_bytes, cost_bytes};

/// Maximum number of open queries of an identity that is not alone. A node has few places for them.
const OPEN_QUERIES_MAX: usize = 16;

/// The number of an identity at this node. The caller bounds how many there are.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct IdentityId(pub u64);

/// Each kind has its own queues and window, because it waits for other things.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Write,
    Read,
    Query,
    /// It needs no leader, so it must not wait behind reads that do.
    StaleRead,
}

/// The expected work of a request. The cost is in bytes whose copying takes as long.
#[derive(Clone, Copy, Debug)]
pub struct Work {
    kind: Kind,
    cost: u64,
}

impl Work {
    pub const GET: Work = Work { kind: Kind::Read, cost: REQUEST_COST_BYTES };
    pub const SCAN: Work = Work { kind: Kind::Read, cost: 32 * REQUEST_COST_BYTES };
    /// A read of a copy of the state, which may take long even if its answer is small.
    pub const QUERY: Work = Work { kind: Kind::Query, cost: 64 * REQUEST_COST_BYTES };
    /// A call keeps its place among the writes. It is free, so that a program that hangs does not fill the window.
    const CALL: Work = Work { kind: Kind::Write, cost: 0 };

    pub fn write(bytes: usize) -> Work {
        Work { kind: Kind::Write, cost: REQUEST_COST_BYTES + bytes as u64 }
    }

    #[must_use]
    pub fn stale_if(self, is_stale: bool) -> Work {
        if is_stale { Work { kind: Kind::StaleRead, ..self } } else { self }
    }

    pub fn is_among(self, limited: Limited) -> bool {
        limited == Limited::Everything || limited == Limited::Writes && self.kind == Kind::Write
    }
}

/// A request that has begun. The caller must return it to `Scheduler::end`.
#[derive(Debug)]
#[must_use]
pub struct Ticket {
    identity: IdentityId,
    work: Work,
    began: Time,
}

/// The waiting requests of all identities. The caller bounds their number.
#[derive(Debug)]
pub struct Scheduler<T> {
    flows: BTreeMap<FlowKey, Flow<T>>,
    /// Flows that may have room for a request, in the order of their turns.
    ready: VecDeque<FlowKey>,
    /// By `Kind`.
    windows: [Window; 4],
    limited: Limited,
}

/// An identity, and the number of a `Kind`.
type FlowKey = (IdentityId, usize);

/// The requests of one kind from one identity.
#[derive(Debug)]
struct Flow<T> {
    waiting: VecDeque<(Work, T)>,
    open: usize,
    open_cost: u64,
    /// Moving average of the cost of its answers, which predicts that of the next one.
    answer_cost: u64,
    is_ready: bool,
}

impl<T> Default for Scheduler<T> {
    fn default() -> Self {
        Scheduler::new(WindowLimits::default())
    }
}

impl<T> Scheduler<T> {
    pub fn new(limits: WindowLimits) -> Self {
        let windows = [(); 4].map(|()| Window::new(limits));
        Scheduler { flows: BTreeMap::new(), ready: VecDeque::new(), windows, limited: Limited::Everything }
    }

    /// Takes the verdict of `Contention`.
    pub fn set_limited(&mut self, limited: Limited) {
        self.limited = limited;
    }

    pub fn push(&mut self, identity: IdentityId, work: Work, request: T) {
        let key = (identity, work.kind as usize);
        let new = || Flow { waiting: VecDeque::new(), open: 0, open_cost: 0, answer_cost: 0, is_ready: false };
        let flow = self.flows.entry(key).or_insert_with(new);
        flow.waiting.push_back((work, request));
        flow.join(key, &mut self.ready);
    }

    /// The next request that may begin. Those of one kind and identity keep their order.
    pub fn pop(&mut self, now: Time) -> Option<(Ticket, T)> {
        while let Some(key @ (identity, kind)) = self.ready.pop_front() {
            let flow = self.flows.get_mut(&key).expect("flows are never removed");
            flow.is_ready = false;
            let Some(&(work, _)) = flow.waiting.front() else { continue };
            let Some(work) = flow.try_begin(now, work, self.limited, &mut self.windows[kind]) else { continue };
            let (_, request) = flow.waiting.pop_front().expect("it was the first");
            flow.join(key, &mut self.ready);
            return Some((Ticket { identity, work, began: now }, request));
        }
        None
    }

    /// Begins a request that need not wait. The caller must `push` any other.
    pub fn try_begin(&mut self, now: Time, identity: IdentityId, work: Work) -> Option<Ticket> {
        let kind = work.kind as usize;
        let flow = self.flows.get_mut(&(identity, kind)).filter(|flow| flow.waiting.is_empty())?;
        let work = flow.try_begin(now, work, self.limited, &mut self.windows[kind])?;
        Some(Ticket { identity, work, began: now })
    }

    /// Ends a request. `answer_cost` is none if the request was refused or given up, so that its time means nothing.
    pub fn end(&mut self, now: Time, Ticket { identity, work, began }: Ticket, answer_cost: Option<usize>) {
        let key = (identity, work.kind as usize);
        let flow = self.flows.get_mut(&key).expect("flows are never removed");
        flow.open -= 1;
        flow.open_cost -= work.cost;
        if let Some(answer_cost) = answer_cost.filter(|_| work.cost > 0) {
            flow.answer_cost = (3 * flow.answer_cost + answer_cost as u64) / 4;
            // Only a flow that fills its window shows what that size causes.
            if !flow.waiting.is_empty() {
                self.windows[key.1].note(began, now, work.cost);
            }
        }
        if flow.open == 0 && flow.waiting.is_empty() {
            flow.waiting.shrink_to(1);
        }
        flow.join(key, &mut self.ready);
    }

    /// Drops the waiting requests that are no longer wanted.
    pub fn retain(&mut self, is_wanted: impl Fn(&T) -> bool) {
        self.flows.values_mut().for_each(|flow| flow.waiting.retain(|(_, request)| is_wanted(request)));
    }
}

impl<T> Flow<T> {
    /// Counts the work as open if there is room for it, and returns it with the expected cost of its answer.
    fn try_begin(&mut self, now: Time, mut work: Work, limited: Limited, window: &mut Window) -> Option<Work> {
        let lacks_place = work.kind == Kind::Query && self.open >= OPEN_QUERIES_MAX;
        if work.is_among(limited) && (lacks_place || self.open_cost >= window.size(now)) {
            return None;
        }
        work.cost += self.answer_cost;
        self.open += 1;
        self.open_cost += work.cost;
        Some(work)
    }

    fn join(&mut self, key: FlowKey, ready: &mut VecDeque<FlowKey>) {
        if !self.is_ready && !self.waiting.is_empty() {
            self.is_ready = true;
            ready.push_back(key);
        }
    }
}
