//! Closes the links that a client no longer needs, so that it normally has one connection.

use core::time::Duration;

use raftctl_raft::{NodeId, Time};

use crate::{Environment, Router};

/// Time for which a link is kept that was opened to find the leader.
pub(crate) const KEPT_AFTER_SEARCH: Duration = Duration::from_secs(1);

/// Time for which a link is kept that will probably be needed again: a caller has used it, or another member was silent.
pub(crate) const KEPT_AFTER_USE: Duration = Duration::from_secs(10);

impl<E: Environment> Router<E> {
    /// Until this time, keeps the link to a node, and sends it the requests that any node may answer while it is ready.
    pub fn prefer(&mut self, node: NodeId, until: Time) {
        self.preferred = Some((node, until));
        self.keep_link(node, until);
    }

    pub(crate) fn keep_link(&mut self, node: NodeId, until: Time) {
        if let Some(member) = self.members.get_mut(node) {
            member.kept_until = member.kept_until.max(until);
        }
    }

    /// The link that is closed next, and when. The last link stays, so that the client hears of new members.
    pub(crate) fn next_spare_link(&self) -> Option<(Time, NodeId)> {
        let connected = || self.members.iter().filter(|(_, member)| member.is_up);
        connected().nth(1)?;
        let spare =
            connected().filter(|(node, member)| Some(*node) != self.leader && member.open + member.watches == 0);
        spare.map(|(node, member)| (member.kept_until, node)).min()
    }

    pub(crate) fn close_spare_links(&mut self, now: Time) {
        // A search is over as soon as a request has succeeded.
        let has_found = self.leader.is_some() && self.done.last().is_some_and(|done| done.result.is_ok());
        let horizon = if has_found { now + KEPT_AFTER_SEARCH } else { now };
        while let Some((_, node)) = self.next_spare_link().filter(|(due, _)| *due <= horizon) {
            let member = self.members.get_mut(node).expect("it was found just now");
            member.note_disconnected(now);
            member.redial_at = None;
        }
    }
}
