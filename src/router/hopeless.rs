//! Fails requests at their deadline, or earlier when waiting would not help.

use core::time::Duration;

use raftctl_kv::api::{DialError, NodeStatus};
use raftctl_raft::{NodeId, Time};

use crate::pending::Pending;
use crate::search::SEARCH_EVERY;
use crate::{Aim, Cause, ClientError, Environment, Router};

/// Time to connect to a voter that has gone on alone, after which the requests that need it fail.
const OWNER_DIAL_MAX: Duration = Duration::from_secs(1);

impl<E: Environment> Router<E> {
    pub(crate) fn expire(&mut self, now: Time) {
        let is_denied = self.is_denied_everywhere();
        self.order.extend_deadlines(&mut self.slab);
        for id in self.slab.select(|pending| pending.deadline <= now) {
            let Some(pending) = self.slab.find(id) else { continue };
            let waited = now.since(pending.submitted);
            let (sent_to, is_uncertain) = (pending.sent_to, pending.is_uncertain());
            let last = pending.last_cause.take();
            let silent = sent_to.map(|node| Cause::Silent { node: self.members.name(node), waited });
            let error = match (silent, last) {
                (Some(cause), _) if is_uncertain => ClientError::Unknown(cause),
                // The request has waited for a search.
                (None, Some(cause @ Cause::Unreachable { .. })) if is_denied => ClientError::Denied(cause),
                (Some(cause), _) | (None, Some(cause)) => ClientError::Unavailable(cause),
                (None, None) if pending.deadline <= pending.submitted => ClientError::Unavailable(Cause::TooLate),
                // It has waited for an earlier request.
                (None, None) if pending.place.is_some() && self.leader.or(self.pinned).is_some() => {
                    ClientError::Unavailable(Cause::TooLate)
                }
                (None, None) => ClientError::Unavailable(Cause::NoLeader),
            };
            self.finish(id, Err(error));
        }
        self.deadline_check = self.slab.earliest_deadline();
    }

    fn is_denied_everywhere(&self) -> bool {
        self.members.iter().all(|(_, member)| member.last_error.as_deref().is_some_and(DialError::is_denied))
    }

    /// Fails the waiting requests for `node` once it refuses this client, and those for any node once all members do.
    pub(crate) fn fail_hopeless(&mut self, node: NodeId, now: Time) {
        let Some(error) = self.members.get(node).and_then(|member| member.last_error.clone()) else { return };
        let everywhere = self.is_denied_everywhere();
        let denied = error.is_denied();
        let name = self.members.name(node);
        for id in self.slab.select(|pending| pending.sent_to.is_none()) {
            let Some(pending) = self.slab.find(id) else { continue };
            let cause = Cause::Unreachable { node: name.clone(), source: error.clone() };
            pending.last_cause = Some(cause.clone());
            // The search may show that the other node is a new member.
            let awaits_search =
                matches!(*error, DialError::WrongNode { .. }) && now.since(pending.submitted) < SEARCH_EVERY;
            if denied && (everywhere && !awaits_search || pending.aim == Aim::Node(node)) {
                self.finish(id, Err(ClientError::Denied(cause)));
            }
        }
    }

    /// Fails the requests that wait for a leader, if the node with this status waits for the other of two voters, and
    /// this client cannot use that one (R141). Writes whose outcome is open keep waiting for it.
    pub(crate) fn fail_without_owner(&mut self, status: &NodeStatus, now: Time) {
        let witness = status.witness.as_ref();
        let owner = witness.filter(|witness| witness.is_waiting).and_then(|witness| witness.owner);
        let Some(owner) = status.members.iter().find(|member| Some(member.id) == owner) else { return };
        let (limit, wait_max) = match self.members.get(owner.id) {
            _ if self.pinned.is_some() => ("uses only", Duration::ZERO),
            Some(member) if member.is_up && !member.is_silent(now) => return,
            Some(member) if member.last_error.is_some() => ("reaches only", Duration::ZERO),
            _ => ("reaches only", OWNER_DIAL_MAX),
        };
        let because = format!(
            "{} at {} has continued alone, according to the witness, and this client {limit} {}",
            owner.name, owner.address, status.name
        );
        let is_hopeless = |pending: &Pending<u64>| {
            let is_for_leader =
                pending.needs_leader() && (self.pinned.is_some() || !matches!(pending.aim, Aim::Node(_)));
            let is_at_other = pending.sent_to.is_some_and(|node| node != status.id);
            is_for_leader && !is_at_other && !pending.is_uncertain() && now.since(pending.submitted) >= wait_max
        };
        for id in self.slab.select(is_hopeless) {
            let cause = Cause::Refused { node: status.name.clone(), because: because.clone().into() };
            self.finish(id, Err(ClientError::Unavailable(cause)));
        }
    }
}
