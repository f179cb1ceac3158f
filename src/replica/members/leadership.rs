//! Whether this node leads, and its attempt to give the leadership away before it stops gracefully.

use raftctl_raft::{Core, NodeId, Term, Time};

use super::Members;

/// The state of a node's attempt to give its leadership away before it stops.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum HandOver {
    #[default]
    NotAsked,
    Asked,
    /// No other node can take over.
    Impossible,
}

#[derive(Debug, Default)]
pub(super) struct Leadership {
    /// The term that this node led in the last turn; none if it did not lead.
    term: Option<Term>,
    hand_over: HandOver,
}

impl Members {
    /// Returns whether this node has begun or ceased to lead since the last turn.
    pub(crate) fn note_leadership(&mut self, core: &Core) -> bool {
        let leads = core.is_leader().then(|| core.term());
        let has_changed = self.leadership.term != leads;
        self.leadership.term = leads;
        has_changed
    }

    /// The term that this node leads, as of the last `note_leadership`.
    pub(crate) fn leading(&self) -> Option<Term> {
        self.leadership.term
    }

    /// Whether this node was asked to stop, and another node leads or none can.
    pub(crate) fn has_handed_over(&self, core: &Core) -> bool {
        match self.leadership.hand_over {
            HandOver::NotAsked => false,
            HandOver::Asked => !core.is_leader(),
            HandOver::Impossible => true,
        }
    }

    pub(crate) fn is_handing_over(&self) -> bool {
        self.leadership.hand_over != HandOver::NotAsked
    }

    /// Whether this node leads, and has not begun to give that up.
    pub(crate) fn may_transfer(&self, core: &Core) -> bool {
        core.is_leader() && !self.is_handing_over() && !core.is_transferring()
    }

    pub(crate) fn begin_hand_over(&mut self) {
        if self.leadership.hand_over == HandOver::NotAsked {
            self.leadership.hand_over = HandOver::Asked;
        }
    }

    /// Transfers the leadership to the voter with the longest log among those that are heard and `is_better`.
    pub(crate) fn hand_over_to(&self, now: Time, is_better: impl Fn(NodeId) -> bool, core: &mut Core) {
        if !self.may_transfer(core) {
            return;
        }
        let may_lead = |id: NodeId| core.config().voters.contains(&id) && self.is_heard(now, id, core) && is_better(id);
        if let Some(target) =
            core.peers().filter(|peer| may_lead(peer.id)).max_by_key(|peer| peer.matched).map(|peer| peer.id)
        {
            // If the core refuses, the caller tries again in its next turn.
            let _ = core.transfer(now, Some(target));
        }
    }

    /// The voter with the longest log among those that `is_better`. A transfer stops all writes until its target has the
    /// whole log, so the target must have all committed entries already.
    pub(super) fn successor(&self, now: Time, core: &Core, is_better: impl Fn(NodeId) -> bool) -> Option<NodeId> {
        let candidates =
            core.peers().filter(|peer| self.can_take_over(now, peer.id, core) && peer.counted >= core.commit());
        candidates.filter(|peer| is_better(peer.id)).max_by_key(|peer| peer.matched).map(|peer| peer.id)
    }

    /// Transfers the leadership to another node if this one has to stop. Tries again after a failed attempt.
    pub(super) fn hand_over(&mut self, now: Time, core: &mut Core) {
        if self.leadership.hand_over != HandOver::Asked || !core.is_leader() || core.transferring_to().is_some() {
            return;
        }
        if core.transfer(now, None).is_err() {
            self.leadership.hand_over = HandOver::Impossible;
        }
    }
}
