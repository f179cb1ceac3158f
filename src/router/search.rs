//! Finds the cluster again when all members that a client knows are gone. Others may have joined since its last status.

use core::time::Duration;

use raftctl_kv::api::DialError;
use raftctl_raft::{NodeId, Time};

use crate::{Endpoint, Environment, Router};

pub(crate) const SEARCH_EVERY: Duration = Duration::from_secs(1);

impl<E: Environment> Router<E> {
    pub(crate) fn search_if_all_are_gone(&mut self, timeout: Duration, now: Time) {
        // A member that refuses this client is not gone.
        let is_gone = |error: &DialError| !matches!(error, DialError::RefusedCertificate { .. });
        let are_all_gone = self.members.iter().all(|(_, member)| member.last_error.as_deref().is_some_and(is_gone));
        let is_due = self.searched.is_none_or(|at| now.since(at) >= SEARCH_EVERY);
        if self.pinned.is_none() && are_all_gone && is_due {
            self.searched = Some(now);
            let known = self.endpoints();
            self.environment.search(&known, timeout);
        }
    }

    pub(crate) fn on_found(&mut self, id: NodeId, address: String, now: Time) {
        // Ids only grow, so an unknown node with a lower one has left the cluster.
        if Some(id) > self.newest_member && self.members.get(id).is_none() {
            self.members.learn(&Endpoint { id, name: id.numbered(), address }, now);
        }
    }
}
