//! Moves a client to the cluster that has replaced its own. Ids, terms and sessions of the old one mean nothing there.

use raftctl_kv::api::RequestBody;
use raftctl_raft::{ClusterId, Index, Term, Time};

use crate::members::Members;
use crate::{Aim, Cause, ClientError, Endpoint, Environment, Router};

const REPLACED: &str = "another cluster has replaced its cluster";

impl<E: Environment> Router<E> {
    /// Continues with `endpoint`, a node of the successor.
    pub(crate) fn follow_successor(&mut self, cluster: ClusterId, endpoint: Endpoint, now: Time) {
        self.environment.follow(cluster);
        let pinned = self.pinned.map(|_| endpoint.id);
        self.unsent.clear();
        for id in self.slab.select(|_| true) {
            self.move_request(id, pinned.map(Aim::Node));
        }
        self.session = self.session.as_ref().map(|session| session.next(self.environment.random()));
        self.members = Members::new(vec![endpoint], now);
        self.statuses.clear();
        self.order.forget_revisions();
        self.pinned = pinned;
        self.has_lost_link = pinned.is_none();
        self.config_index = Index(0);
        self.newest_member = None;
        self.leader = None;
        self.leader_term = Term(0);
    }

    fn move_request(&mut self, id: u64, pinned: Option<Aim>) {
        let Some(pending) = self.slab.find(id) else { return };
        let node = pending.sent_to.map_or_else(|| "the node".to_owned(), |node| self.members.name(node));
        let because = REPLACED.to_owned();
        // The old cluster may have applied it after the state with which the successor began.
        if pending.is_uncertain() {
            return self.finish(id, Err(ClientError::Unknown(Cause::ConnectionLost { node, because })));
        }
        let is_write = matches!(pending.ask, RequestBody::Write(_) | RequestBody::Traced(_));
        let names_member = matches!(pending.aim, Aim::Node(_)) && pinned.is_none();
        if names_member || pending.is_change() && !is_write {
            return self.finish(id, Err(ClientError::Unavailable(Cause::Refused { node, because: because.into() })));
        }
        pending.aim = pinned.unwrap_or(pending.aim);
        pending.forget_number();
        self.retry(id, Cause::NoLeader);
    }
}
