//! Health of each member as this leader sees it: whether commits could rely on the member if others were gone.
//!
//! A member keeps up when it has everything that the log had a moment ago. That number of entries depends on the
//! load, so the replica remembers where its log ended.

use core::mem;
use core::time::Duration;

use raftctl_kv::api::{HEARD_TIMEOUTS, MemberHealth};
use raftctl_raft::{Core, Index, NodeId, Time};

use super::Members;

/// End of the log and of what was committed, at one time.
#[derive(Clone, Copy, Debug, Default)]
struct Mark {
    at: Time,
    last: Index,
    commit: Index,
}

/// The log as it was between one and two election timeouts ago.
#[derive(Clone, Debug, Default)]
pub(super) struct Pace {
    older: Mark,
    newer: Mark,
}

impl Pace {
    fn note(&mut self, now: Time, interval: Duration, last: Index, commit: Index) {
        if now.since(self.newer.at) >= interval {
            self.older = mem::replace(&mut self.newer, Mark { at: now, last, commit });
        }
    }

    /// The commit index of a moment ago.
    pub(super) fn commit_before(&self) -> Index {
        self.newer.commit
    }

    fn before(&self, now: Time, interval: Duration) -> Mark {
        if now.since(self.newer.at) >= interval { self.newer } else { self.older }
    }
}

impl Members {
    /// Called in every turn.
    pub(crate) fn note_pace(&mut self, now: Time, core: &Core) {
        let (last, commit) = (core.last().index, core.commit());
        self.pace.note(now, self.settings.election_timeout, last, commit);
    }

    /// As leader, the health of every member; otherwise nothing.
    pub(crate) fn standings(&self, now: Time, core: &Core) -> Vec<(NodeId, MemberHealth)> {
        if !core.is_leader() {
            return Vec::new();
        }
        let timeout = self.settings.election_timeout * HEARD_TIMEOUTS;
        let peers = core.peers().filter(|peer| !peer.is_leaving).map(|peer| {
            let is_heard = peer.last_contact.is_some_and(|heard| now.since(heard) < timeout);
            (peer.id, if is_heard { self.standing_at(now, peer.counted, core) } else { MemberHealth::Silent })
        });
        peers.chain([(core.id(), self.standing_at(now, core.durable(), core))]).collect()
    }

    /// Health of a member that is in touch and has the log up to `matched`.
    fn standing_at(&self, now: Time, matched: Index, core: &Core) -> MemberHealth {
        let before = self.pace.before(now, self.settings.election_timeout);
        let commit = core.commit();
        let holds_enough = matched >= before.last.min(core.last().index);
        // Under a load that is too high for all members, commits are late, too: a member that holds everything
        // committed keeps up.
        let is_among_the_first = matched >= commit && commit > before.commit;
        if holds_enough || is_among_the_first { MemberHealth::KeepsUp } else { MemberHealth::Behind }
    }
}
