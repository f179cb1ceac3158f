//! A node that has lost entries of its log, while its term and vote are intact (R64, R66, R120).
//!
//! Such a node may have acknowledged entries that it no longer holds, so it must not help to elect a candidate that
//! lacks them: it neither votes nor campaigns. It reports the loss to its leader (`EntriesLost`) with a random number.
//! The leader forgets what the node has acknowledged, and answers with the end of its own log. Once the node holds
//! everything up to there, durable and proven equal to that leader's log, it lacks no acknowledged entry, and votes
//! again.
//!
//! A node that finds its log damaged knows that it has to recover. A node whose log is intact but ends too early does
//! not know that: its disk had reported syncs that were not done, and then lost power, or its directory is an older
//! copy. The leader notices when a reply shows less than the node has acknowledged. That reply may be older than the
//! acknowledgement, so the leader begins a new progress epoch, in which earlier replies do not count, and checks again.
//! If a reply in this epoch shows less, too, the entries are lost. Then the leader sends the node a notice, which has
//! the form of an answer to `EntriesLost`, and the node recovers like any other. But since the notice names the end of
//! that leader's log, the node may still vote for a candidate that holds everything up to there.
//!
//! Only the answer to `EntriesLost` tells a node when its recovery ends. An append cannot do that: if it was sent
//! before the damage and arrives late, it would end the recovery too early. Storage remembers across restarts that a
//! node is recovering, until the recovery has ended.
//!
//! `breaks(Rule::…)` is always false in a node; the simulator switches rules off to test the tests (`rules.rs`).

use super::core::Core;
use super::event::{Event, StepDownCause};
use super::message::{EntriesLost, EntriesLostReply, Message};
use super::progress::{PeerState, Progress};
use super::rules::Rule;
use super::types::{Index, LogId, NodeId, Time};

/// Incarnation in a notice: an `EntriesLostReply` without an `EntriesLost`, with which a leader tells a node that it
/// has lost entries.
const INCARNATION_OF_NOTICE: u64 = 0;
const INCARNATION_MIN: u64 = INCARNATION_OF_NOTICE + 1;

/// What the caller knows about this node's log from a source outside the cluster, such as a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Candidacy {
    /// Nothing speaks against it.
    Allowed,
    /// The caller is still finding out. The node votes, but does not campaign.
    Postponed,
    /// A committed entry follows the log. The node does not campaign, and votes only for a later log.
    Behind,
}

/// The recovery of this node.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct Recovery {
    /// Random number that names this recovery.
    incarnation: u64,
    /// End of the log of this term's leader in its answer to `EntriesLost`; none until it has answered. The recovery
    /// ends when this node holds everything up to here.
    pub(super) end: Option<Index>,
    /// The last entry of the leader that has sent a notice to this node. A candidate that holds this entry, or a later
    /// one, lacks nothing that this node had acknowledged.
    leader_end: Option<LogId>,
}

/// As the node that recovers.
impl Core {
    /// Makes a core that has just started recover, because its log is only the beginning of a longer one.
    pub fn begin_recovering(&mut self) {
        self.recovery = Some(Recovery { incarnation: self.draw_incarnation(), end: None, leader_end: None });
        self.events.push(Event::RecoveryStarted { last: self.last() });
    }

    /// Restricts the part of this node in elections, and ends its campaign. It does not affect a leader.
    pub fn set_candidacy(&mut self, now: Time, candidacy: Candidacy) {
        self.candidacy = candidacy;
        if candidacy != Candidacy::Allowed && self.role.campaign().is_some() {
            self.become_follower(now, self.term, None, StepDownCause::VotesLost);
        }
        self.check();
    }

    fn draw_incarnation(&mut self) -> u64 {
        self.next_random().max(INCARNATION_MIN)
    }

    /// Whether this node may hold less than it has acknowledged, and so neither votes nor campaigns.
    pub fn is_recovering(&self) -> bool {
        self.recovery.is_some()
    }

    /// Whether this node takes no part in elections. Elections are safe because a node that has acknowledged an entry
    /// refuses candidates that lack it. A recovering node may have lost entries that it had acknowledged (R64).
    pub(super) fn abstains(&self) -> bool {
        self.is_recovering() && !self.breaks(Rule::RepairBeforeVote)
    }

    /// Whether this node must not vote for a candidate whose log ends with `last`. If a notice has named the end of the
    /// leader's log, a candidate that holds everything up to there may get the vote: it lacks no acknowledged entry.
    /// Without this exception, a majority that has lost entries could not elect the leader that still has them.
    pub(super) fn abstains_from(&self, last: LogId) -> bool {
        let leader_end = self.recovery.and_then(|recovery| recovery.leader_end);
        let is_behind_too = self.candidacy == Candidacy::Behind && last <= self.last();
        is_behind_too || self.abstains() && leader_end.is_none_or(|leader_end| last < leader_end)
    }

    /// If this node recovers, tells the leader that entries are lost. Called for each message of the leader, until the
    /// leader has answered.
    pub(super) fn report_lost_entries(&mut self, leader: NodeId) {
        if let Some(Recovery { incarnation, end: None, .. }) = self.recovery {
            self.send(leader, Message::EntriesLost(EntriesLost { incarnation }));
        }
    }

    pub(super) fn on_entries_lost_reply(&mut self, from: NodeId, reply: &EntriesLostReply) {
        if self.leader() != Some(from) {
            return;
        }
        if reply.incarnation == INCARNATION_OF_NOTICE {
            return self.on_loss_notice(from, reply.end);
        }
        if let Some(recovery) = &mut self.recovery
            && recovery.incarnation == reply.incarnation
        {
            recovery.end.get_or_insert(reply.end);
            self.end_recovering();
        }
    }

    /// The leader says that this node lacks entries that it has acknowledged. The node answers the next message of the
    /// leader with `EntriesLost`. A late notice changes nothing if the node holds the entries again.
    fn on_loss_notice(&mut self, leader: NodeId, end: Index) {
        if self.is_recovering() || self.verified_index.min(self.durable()) >= end {
            return;
        }
        let leader_end = Some(LogId { term: self.term, index: end });
        self.recovery = Some(Recovery { incarnation: self.draw_incarnation(), end: None, leader_end });
        self.events.push(Event::EntriesLost { last: self.last(), leader });
    }

    /// Another start of this node's directory was already connected to a peer when this one tried to connect. The other
    /// one may have acknowledged entries that are missing here, so this node does not vote before a leader has brought
    /// its log up to date (R118). The caller reports this only while the node has had no leader since its start.
    pub fn note_own_copy(&mut self, now: Time) {
        if self.is_recovering() || self.role.is_leader() || self.breaks(Rule::RepairBeforeVote) {
            return;
        }
        if !self.role.is_follower() {
            self.become_follower(now, self.term, None, StepDownCause::VotesLost);
        }
        self.recovery = Some(Recovery { incarnation: self.draw_incarnation(), end: None, leader_end: None });
        self.check();
    }

    /// Forgets the announced end in a new term: its leader must answer, too, since its log may end elsewhere.
    pub(super) fn forget_announced_end(&mut self) {
        if let Some(recovery) = &mut self.recovery {
            recovery.end = None;
        }
    }

    /// Ends the recovery when everything up to the announced end is durable here, so that the node votes again.
    pub(super) fn end_recovering(&mut self) {
        let held_to = self.verified_index.min(self.durable());
        if let Some(Recovery { end: Some(end), .. }) = self.recovery
            && held_to >= end
        {
            self.recovery = None;
            self.events.push(Event::RecoveryEnded { at: end });
        }
    }
}

/// As the leader of a recovering node.
impl Core {
    /// A peer begins to recover, or repeats its message. When it begins, none of its earlier acknowledgements counts
    /// any more (R66). What is committed stays committed.
    pub(super) fn on_entries_lost(&mut self, now: Time, from: NodeId, lost: &EntriesLost) {
        if !self.role.is_leader() {
            return;
        }
        let Some(peer) = self.peer(from) else { return };
        if peer.recovery.is_none_or(|(incarnation, _)| incarnation != lost.incarnation) {
            self.reset_progress(now, from);
            self.events.push(Event::PeerRecovers { peer: from });
        }
        let end = self.log.last().index;
        let Some(peer) = self.peer_mut(from) else { return };
        let (incarnation, end) = *peer.recovery.get_or_insert((lost.incarnation, end));
        self.send(from, Message::EntriesLostReply(EntriesLostReply { incarnation, end }));
    }

    /// Forgets everything that this peer has acknowledged so far.
    fn reset_progress(&mut self, now: Time, id: NodeId) {
        let (end, epoch) = (self.log.last().index, self.epoch.wrapping_add(1));
        let Some(peer) = self.peer_mut(id) else { return };
        peer.reset(now, epoch, end);
        peer.refill_to = Some(end);
        self.epoch = epoch;
        if self.transferring_to() == Some(id) {
            self.end_transfer("the target has lost entries");
        }
    }

    /// A reply shows that the peer's log ends at `peer_last` or earlier, although the peer has acknowledged more. The
    /// first such reply may be outdated, so the leader checks again in a new progress epoch. A reply in that epoch is
    /// proof (R45, R120).
    pub(super) fn suspect_loss(&mut self, now: Time, from: NodeId, peer_last: Index) {
        let epoch = self.epoch.wrapping_add(1);
        if self.breaks(Rule::LossNoticed) {
            return;
        }
        let Some(peer) = self.peer_mut(from) else { return };
        let (acknowledged, state) = (peer.match_index.max(peer.acknowledged_before), peer.state);
        if peer_last < peer.acknowledged_before {
            self.reset_progress(now, from);
            self.events.push(Event::PeerRegressed { peer: from, acknowledged });
            return self.send_loss_notice(from);
        }
        peer.recheck(epoch);
        self.epoch = epoch;
        if state == PeerState::Replicate {
            self.report_peer_state(from, state, PeerState::Probe, "it may have lost entries");
        }
    }

    /// Tells a peer that it has lost entries, until it reports its recovery or has them again.
    pub(super) fn send_loss_notice(&mut self, to: NodeId) {
        let unreported_loss = |peer: &Progress| peer.refill_to.filter(|_| peer.recovery.is_none());
        if let Some(end) = self.peer(to).and_then(unreported_loss)
            && !self.breaks(Rule::LossReported)
        {
            self.send(to, Message::EntriesLostReply(EntriesLostReply { incarnation: INCARNATION_OF_NOTICE, end }));
        }
    }
}
