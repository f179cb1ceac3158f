//! How old a node's state is, and how old the rights of clients are that it enforces.
//!
//! A node forwards the writes of etcd clients with its own certificate, so it must not miss a revocation. It needs no
//! other data for that. So heartbeats name the current rights, and a follower that has them forwards however far it lags.

use core::time::Duration;
use std::collections::VecDeque;

use raftctl_kv::codec::peer::{LeaderNote, PeerMessage};
use raftctl_raft::{Index, Message, Time};

use crate::Replica;

/// Shortest interval between two remembered commit indexes, and their maximum number.
const SAMPLE_EVERY: Duration = Duration::from_millis(100);
const SAMPLES_MAX: usize = 128;

/// Time in which a node reads the heartbeats that were queued while it was paused. Their age is unknown.
const BACKLOG_TIME: Duration = Duration::from_millis(100);

#[derive(Debug, Default)]
pub(super) struct Freshness {
    /// Commit indexes that the leader has announced and this node has not applied, with the times of their arrival.
    unapplied: VecDeque<(Index, Time)>,
    /// The configuration and the version of the users that the leader has named last, until this node has them.
    awaited_rights: Option<(Index, u64, Time)>,
    /// The node has the rights that were current at this time.
    rights_at: Option<Time>,
    heartbeat_at: Option<Time>,
    backlog_until: Time,
}

impl Freshness {
    /// Call this before the replica gets the message.
    pub(super) fn take_message(&mut self, now: Time, message: &PeerMessage, replica: &Replica) {
        let Message::Heartbeat(heartbeat) = &message.envelope.message else { return };
        if message.envelope.term < replica.core().term() || message.note == Some(LeaderNote::NoReplies) {
            return;
        }
        if self.heartbeat_at.replace(now).is_none_or(|before| now.since(before) >= election_timeout(replica)) {
            self.backlog_until = now + BACKLOG_TIME;
        }
        if now < self.backlog_until {
            return;
        }
        self.awaited_rights = match message.note {
            Some(LeaderNote::Rights { config, users }) => Some((config, users, now)),
            _ => None,
        };
        if self.unapplied.back().is_none_or(|(_, at)| now.since(*at) >= SAMPLE_EVERY) {
            if self.unapplied.len() == SAMPLES_MAX {
                self.unapplied.pop_front();
            }
            self.unapplied.push_back((heartbeat.commit, now));
        }
    }

    /// Call this at the end of each turn, once the node enforces the rights that the replica has.
    pub(super) fn end_turn(&mut self, now: Time, replica: &Replica) {
        let has_rights = |config, users| replica.core().commit() >= config && users_version(replica) >= users;
        if let Some((.., at)) = self.awaited_rights.take_if(|(config, users, _)| has_rights(*config, *users)) {
            self.rights_at = self.rights_at.max(Some(at));
        }
        while let Some(&(commit, at)) = self.unapplied.front()
            && commit.0 <= replica.machine().applied()
        {
            self.unapplied.pop_front();
            // An older leader names no rights. A new leader may announce less than its predecessor has committed.
            if replica.has_applied_present_term() {
                self.rights_at = self.rights_at.max(Some(at));
            }
        }
        if replica.core().has_quorum_contact(now) && replica.has_applied_present_term() {
            self.rights_at = Some(now);
        }
    }

    /// The node may forward writes before this time. Later, each write needs a read that the leader confirms.
    pub(super) fn forwards_until(&self, replica: &Replica) -> Time {
        self.rights_at.map_or(Time::default(), |at| at + election_timeout(replica))
    }

    /// When the last heartbeat came from a leader that also hears this node.
    pub(super) fn heartbeat_at(&self) -> Option<Time> {
        self.heartbeat_at
    }

    /// When the leader announced the oldest entry that this node has not applied; none if it has applied all.
    pub(super) fn lagging_since(&self) -> Option<Time> {
        self.unapplied.front().map(|(_, at)| *at)
    }

    /// Whether the leader has named rights that this node does not have.
    pub(super) fn lacks_rights(&self) -> bool {
        self.awaited_rights.is_some()
    }
}

/// Completes an outgoing message, if it is a heartbeat.
pub fn add_note(now: Time, message: &mut PeerMessage, replica: &Replica) {
    if !matches!(message.envelope.message, Message::Heartbeat(_)) {
        return;
    }
    let core = replica.core();
    if !core.has_quorum_contact(now) || !replica.is_heard(now, message.envelope.to) {
        message.note = Some(LeaderNote::NoReplies);
    } else if replica.has_applied_present_term() && !replica.refuses_reads() {
        // An index identifies a committed entry, even after its term was compacted away.
        let committed = core.known_configs().iter().rfind(|(at, _)| *at <= core.commit());
        message.note = committed.map(|(at, _)| LeaderNote::Rights { config: *at, users: users_version(replica) });
    }
}

fn users_version(replica: &Replica) -> u64 {
    replica.machine().users().map_or(0, |users| users.version())
}

pub(super) fn election_timeout(replica: &Replica) -> Duration {
    replica.settings().0.election_timeout
}
