//! Sends the requests for which there is a node, and prepares each attempt.

use raftctl_kv::api::{Request, RequestBody};
use raftctl_raft::{NodeId, Time};

use crate::order::{Path, Route};
use crate::pending::is_long_poll;
use crate::session::{Numbered, Session};
use crate::spare_links::KEPT_AFTER_USE;
use crate::{Aim, Cause, ClientError, Environment, LAST_ATTEMPT_BEFORE, READ_ELSEWHERE_AFTER, Router};

impl<E: Environment> Router<E> {
    /// Sends all requests for which there is a node.
    pub fn dispatch(&mut self, now: Time) {
        if self.unsent.is_empty() && !self.order.has_woken() {
            return;
        }
        // Watches and requests for a certain node need no link to the leader.
        let mut is_for_leader =
            |id: &u64| self.slab.find(*id).is_some_and(|pending| matches!(pending.aim, Aim::Leader | Aim::Read));
        let needs_leader = self.order.has_woken() || self.unsent.iter().any(&mut is_for_leader);
        let leader = if needs_leader { self.leader_route(now) } else { None };
        let mut batches: Vec<(NodeId, Vec<Request>)> = Vec::new();
        let mut queued = self.unsent.len();
        loop {
            let next = if queued > 0 { self.unsent.pop_front() } else { self.next_woken() };
            queued = queued.saturating_sub(1);
            let Some(id) = next else { break };
            let Some((node, request)) = self.begin_attempt(id, leader, now) else { continue };
            match batches.iter_mut().find(|(to, _)| *to == node) {
                Some((_, batch)) => batch.push(request),
                None => batches.push((node, vec![request])),
            }
        }
        for (node, batch) in batches {
            self.keep_link(node, now + KEPT_AFTER_USE);
            self.send(node, batch, now);
        }
    }

    fn next_woken(&mut self) -> Option<u64> {
        let id = self.order.next_woken()?;
        let pending = self.slab.find(id).expect("a waiting request keeps its id");
        pending.deadline = self.order.deadline(pending.place.expect("only ordered requests wait"));
        Some(id)
    }

    /// Returns the request with its node. Otherwise the request has ended, waits for an earlier one, or is unsent again.
    fn begin_attempt(&mut self, id: u64, leader: Option<NodeId>, now: Time) -> Option<(NodeId, Request)> {
        let pending = self.slab.find(id)?;
        let (place, numbered) = (pending.place, pending.numbered);
        if pending.is_withdrawn(self.order.withdrawn_from) {
            self.finish(id, Err(ClientError::Unavailable(Cause::Cancelled)));
            return None;
        }
        let node = self.node_for(id, leader, now);
        let ordered = match place {
            Some(place) => {
                let route = node.map_or(Route::None, |node| self.route_through(node, numbered));
                Some((place, route, self.order.predecessors(place, id, route)?))
            }
            None => None,
        };
        let Some(node) = node.filter(|node| self.try_number(id, *node, now)) else {
            self.unsent.push_back(id);
            return None;
        };
        let pending = self.slab.find(id).expect("it was found just now");
        pending.sent_to = Some(node);
        let Some((place, route, after)) = ordered else {
            return Some((node, Request { id, ask: pending.ask.clone() }));
        };
        if let Some(order) = self.order.note_sent(place, route, after) {
            pending.set_order(order);
        }
        Some((node, Request { id, ask: pending.ask_to_see(self.order.revision_to_see(place)) }))
    }

    fn node_for(&mut self, id: u64, leader: Option<NodeId>, now: Time) -> Option<NodeId> {
        let pending = self.slab.find(id)?;
        let (aim, submitted) = (pending.aim, pending.submitted);
        let was_refused = pending.last_cause.is_some() && !pending.may_be_applied;
        match aim {
            _ if was_refused && pending.deadline < now + LAST_ATTEMPT_BEFORE => None,
            Aim::Node(node) => self.node_route(node, now),
            Aim::Leader => leader,
            Aim::Read if leader.is_some() || self.leader.is_some() || now.since(submitted) < READ_ELSEWHERE_AFTER => {
                leader
            }
            Aim::Anyone if is_long_poll(id) => self.least_busy(now).or_else(|| self.any_route(now)),
            Aim::Read | Aim::Anyone => self.any_route(now),
        }
    }

    /// A write that has a number stays in its session, even if the client has opened another one.
    fn route_through(&self, node: NodeId, numbered: Option<Numbered>) -> Route {
        let session = match (numbered, &self.session) {
            (Some(numbered), _) => Some(numbered.session),
            // The write gets no number yet.
            (None, Some(present)) if !present.knows_time() => return Route::None,
            (None, present) => present.as_ref().map(Session::id),
        };
        match self.members.get(node) {
            Some(member) if member.checks_order => Route::Checked(Path { node, session }),
            _ => Route::Unchecked,
        }
    }

    /// Gives a write of a session its number before it is first sent. Returns false if the write must wait, because
    /// `node` must first report its log time, or because the oldest write must be answered first.
    fn try_number(&mut self, id: u64, node: NodeId, now: Time) -> bool {
        let Some(session) = &mut self.session else { return true };
        let pending = self.slab.find(id).expect("it was found just now");
        let (RequestBody::Write(command) | RequestBody::Traced(command)) = &mut pending.ask else {
            return true;
        };
        if let Some(numbered) = pending.numbered {
            // Its predecessor may have become unknown, and must not take effect after it.
            if pending.place.is_some() && numbered.session == session.id() {
                *command = session.tag(std::mem::take(command), numbered);
            }
            return true;
        }
        if !session.knows_time() {
            self.request_status(node, now);
            return false;
        }
        if !session.has_room() {
            return false;
        }
        let (bytes, numbered) = session.number(std::mem::take(command));
        *command = bytes;
        pending.numbered = Some(numbered);
        true
    }
}
