//! The client's own status requests, by which it finds the leader.

use core::time::Duration;

use raftctl_kv::api::{MemberStatus, NodeStatus, Request, RequestBody};
use raftctl_kv::codec::client::STATUS_REQUEST_BIT;
use raftctl_raft::{NodeId, Time};

use crate::{Aim, Cause, Endpoint, Environment, MEMBERS_REQUEST_EVERY, MEMBERS_REQUEST_IDLE_EVERY, Router};

/// Interval between status requests to the members while one is silent or no leader is known. A failover takes as long
/// as the election, and up to this interval more.
const STATUS_REQUEST_EVERY: Duration = Duration::from_millis(20);

/// The interval grows to this part of a member's silence: thousands of clients must not keep a busy cluster busy.
const SILENCE_DIVISOR: u32 = 10;
const STATUS_REQUEST_EVERY_MAX: Duration = Duration::from_millis(250);

impl<E: Environment> Router<E> {
    /// When the client next requests the list of members although no call is open: all of them may have moved before
    /// the next call.
    pub(crate) fn idle_request_at(&self) -> Option<Time> {
        let is_connected = self.pinned.is_none() && self.members.iter().any(|(_, member)| member.is_up);
        (is_connected || self.has_lost_link).then(|| self.members_requested + MEMBERS_REQUEST_IDLE_EVERY)
    }

    pub(crate) fn status_interval(&self, now: Time) -> Duration {
        let leader = self.leader.and_then(|leader| self.members.get(leader)).filter(|leader| leader.is_silent(now));
        let silence = leader.map_or(Duration::ZERO, |leader| now.since(leader.heard));
        (silence / SILENCE_DIVISOR).clamp(STATUS_REQUEST_EVERY, STATUS_REQUEST_EVERY_MAX)
    }

    /// Requests the status of every member, except those that owe one already.
    pub(crate) fn request_all_statuses(&mut self, now: Time) {
        for node in self.members.ids() {
            self.connect(node, now);
            self.request_status(node, now);
        }
    }

    pub(crate) fn request_status(&mut self, node: NodeId, now: Time) {
        let Some(member) = self.members.get_mut(node) else { return };
        if member.is_up && member.status_requested.is_none() {
            member.status_requested = Some(now);
            let request = Request { id: STATUS_REQUEST_BIT | node.0, ask: RequestBody::Status };
            self.send(node, vec![request], now);
        }
    }

    /// Takes in one member's view of who leads. A later term ends the waiting for a silent leader of an earlier term.
    pub(crate) fn on_status(&mut self, status: &NodeStatus, now: Time) {
        let Some(leader) = status.leader else { return };
        let is_new = status.term > self.leader_term || self.leader.is_none() && status.term == self.leader_term;
        if !is_new {
            return;
        }
        if self.members.get(leader).is_none() {
            // The member may have been forgotten because of a configuration that was rolled back, but a leader is
            // always a member.
            let Some(member) = status.members.iter().find(|member| member.id == leader) else { return };
            let MemberStatus { id, name, address, .. } = member.clone();
            self.members.learn(&Endpoint { id, name, address }, now);
        }
        if self.members.get(leader).is_none() {
            return;
        }
        self.leader_term = status.term;
        self.give_up_former_leaders(leader, now);
        // Requests do not go to a leader that this client just failed to reach: the follower that names it may not have
        // noticed its end yet.
        if self.members.get(leader).is_some_and(|member| member.is_up || member.last_error.is_none()) {
            self.leader = Some(leader);
        }
    }

    /// Gives up members that owe answers to writes, are silent, and no longer lead: a killed process does not close its
    /// connections.
    pub(crate) fn give_up_former_leaders(&mut self, leader: NodeId, now: Time) {
        let is_silent = |node: NodeId, router: &Router<E>| {
            node != leader && router.members.get(node).is_some_and(|member| member.is_silent(now))
        };
        let silent: Vec<NodeId> = self.members.ids().into_iter().filter(|node| is_silent(*node, self)).collect();
        for node in silent {
            if self.slab.select(|pending| pending.sent_to == Some(node) && pending.aim != Aim::Node(node)).is_empty() {
                continue;
            }
            let name = self.members.name(node);
            self.give_up_link(node, now, &Cause::LeadershipLost { node: name });
        }
    }

    /// A leader that was cut off and replaced may not know that, and is busy or unavailable for ever. So if a
    /// request is refused for long, the client asks the other members who leads.
    pub(crate) fn look_for_later_leader(&mut self, id: u64, now: Time) {
        let is_refused_for_long =
            self.slab.find(id).is_some_and(|pending| now.since(pending.submitted) >= MEMBERS_REQUEST_EVERY);
        let is_due = self.statuses_requested.is_none_or(|at| now.since(at) >= MEMBERS_REQUEST_EVERY);
        if is_refused_for_long && is_due && self.pinned.is_none() {
            self.statuses_requested = Some(now);
            self.request_all_statuses(now);
        }
    }
}
