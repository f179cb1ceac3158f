//! Whether a node can serve its clients. Readiness, `status` and both protocols read the same `Condition`.
//!
//! The event loop only records times. Any thread derives the condition from them, so a loop that is stuck counts as
//! having no leader. A node cannot tell its own isolation from an outage of all, so each reaction must suit both.

use core::fmt;
use core::time::Duration;

use raftctl_diagnostic::Code;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_kv::codec::PeerMessage;
use raftctl_raft::{Term, Time};

use super::freshness::{Freshness, election_timeout};
use crate::Replica;

/// An obstacle counts after two election timeouts, but never sooner than this, because busy machines have short stalls.
const TOLERANCE_MIN: Duration = Duration::from_secs(1);

/// A node that waits for entries gets this many times as long, because one append can take seconds on a slow link.
/// A node that refuses entries does not.
const PROGRESS_FACTOR: u32 = 3;

/// Further time for the disk of the only member, whose clients have nowhere to go.
const ONLY_DISK_GRACE: Duration = Duration::from_secs(10);

/// Further time after which an obstacle is more than an election.
const LASTING_AFTER: Duration = Duration::from_secs(2);

/// A node is behind once its state has been older than `LAG_MAX` for `BEHIND_AFTER`.
const LAG_MAX: Duration = Duration::from_secs(5);
const BEHIND_AFTER: Duration = Duration::from_secs(10);

/// Interval between looks at a node that does not serve.
const CHECK_EVERY: Duration = Duration::from_millis(100);

/// Why a node cannot serve. Of several obstacles, the first one in this order is named, because it may cause the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    Damage,
    FrozenDisk,
    NoLeader,
    OldRights,
    NoProgress,
}

/// The default is the condition of a healthy node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Condition {
    pub obstacle: Option<Obstacle>,
    /// Whether an obstacle has lasted longer than an election.
    pub is_lasting: bool,
    /// Whether an obstacle also stops writes and renewals. A node needs neither its disk nor new data to forward them.
    pub stops_writes: bool,
    /// Whether the node has known no leader for longer than an election.
    pub is_leaderless: bool,
    /// Whether the state has been old for long. Such a node refuses no call, or a client with one endpoint would starve.
    pub is_behind: bool,
}

impl Condition {
    /// Whether clients should use another node.
    pub fn sends_clients_away(&self) -> bool {
        self.obstacle.is_some() || self.is_behind
    }

    pub fn is_ready(&self) -> bool {
        !self.is_lasting && !self.is_behind
    }

    /// The problem for `status`. Damage and the lack of a leader have codes of their own.
    pub fn problem(&self, node: &str) -> Option<Problem> {
        let fix = match self.obstacle {
            _ if self.is_ready() => return None,
            Some(Obstacle::Damage | Obstacle::NoLeader) => return None,
            Some(Obstacle::FrozenDisk) => {
                "check the disk with its data directory; the node serves again once that answers"
            }
            Some(Obstacle::OldRights | Obstacle::NoProgress) | None => {
                "check its disk and its link to the leader; the node serves again once it has caught up"
            }
        };
        let message = format!("{node} sends its clients away, because it {self}");
        Some(Problem::new(Code::NotServing, Severity::Warning, Some(node), message, fix))
    }
}

/// Completes a sentence that begins with "this node".
impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.obstacle {
            Some(Obstacle::Damage) => "has a damaged or outdated state",
            Some(Obstacle::FrozenDisk) => "gets no answer from its disk",
            Some(Obstacle::NoLeader) => "has no contact with a leader",
            Some(Obstacle::OldRights) => "lacks a change of the configuration or of etcd's users",
            Some(Obstacle::NoProgress) => "applies no new entries",
            None if self.is_behind => "is far behind the leader",
            None => "serves",
        })
    }
}

/// The times that the event loop has recorded in its last turn.
#[derive(Clone, Copy, Debug, Default)]
pub struct Observations {
    tolerance: Duration,
    forwards_until: Time,
    /// The last contact with a leader, or as leader with a quorum.
    contact_at: Time,
    leaderless_since: Option<Time>,
    damaged_since: Option<Time>,
    disk_busy_since: Option<Time>,
    old_rights_since: Option<Time>,
    stuck_since: Option<Time>,
    refusing_since: Option<Time>,
    old_state_since: Option<Time>,
}

impl Observations {
    /// Whether the node may forward a write without asking the leader for the current rights.
    pub fn has_current_rights(&self, now: Time) -> bool {
        now < self.forwards_until
    }

    pub fn condition(&self, now: Time) -> Condition {
        let has_lasted = |since: Option<Time>, span: Duration| since.is_some_and(|since| now >= since + span);
        let mut condition = Condition {
            is_leaderless: has_lasted(self.leaderless_since, LASTING_AFTER),
            is_behind: has_lasted(self.old_state_since, BEHIND_AFTER),
            ..Condition::default()
        };
        for (obstacle, from) in self.obstacles().filter(|(_, from)| now >= *from) {
            condition.obstacle.get_or_insert(obstacle);
            condition.is_lasting |= now >= from + LASTING_AFTER;
            condition.stops_writes |= !matches!(obstacle, Obstacle::FrozenDisk | Obstacle::NoProgress);
        }
        condition
    }

    /// When to look at the condition again. No obstacle counts earlier, whatever the event loop records meanwhile.
    pub fn next_check(&self, now: Time) -> Time {
        let first = self.obstacles().map(|(_, from)| from).fold(now + TOLERANCE_MIN, Time::min);
        if first <= now || self.leaderless_since.is_some() { now + CHECK_EVERY } else { first }
    }

    /// Each possible obstacle, with the time from which it counts.
    fn obstacles(&self) -> impl Iterator<Item = (Obstacle, Time)> {
        let all = [
            (Obstacle::Damage, self.damaged_since, TOLERANCE_MIN),
            (Obstacle::FrozenDisk, self.disk_busy_since, self.tolerance),
            (Obstacle::NoLeader, Some(self.contact_at), self.tolerance),
            (Obstacle::OldRights, self.old_rights_since, self.tolerance),
            (Obstacle::NoProgress, self.stuck_since, self.tolerance * PROGRESS_FACTOR),
            (Obstacle::NoProgress, self.refusing_since, self.tolerance),
        ];
        all.into_iter().filter_map(|(obstacle, since, tolerance)| Some((obstacle, since? + tolerance)))
    }
}

/// Records the `Observations` of one node.
#[derive(Debug, Default)]
pub struct Monitor {
    freshness: Freshness,
    applied: u64,
    /// The term of the last leader, until an election has begun after it.
    led_term: Option<Term>,
    observations: Option<Observations>,
}

impl Monitor {
    /// Call this before the replica gets the message.
    pub fn take_message(&mut self, now: Time, message: &PeerMessage, replica: &Replica) {
        self.freshness.take_message(now, message, replica);
    }

    /// Call this at the end of each turn, once the node enforces the rights that the replica has.
    pub fn end_turn(&mut self, now: Time, replica: &Replica, refuses_reads: bool) -> Observations {
        let (core, freshness) = (replica.core(), &mut self.freshness);
        freshness.end_turn(now, replica);
        let before = self.observations.unwrap_or(Observations { contact_at: now, ..Observations::default() });
        let since = |holds: bool, earlier: Option<Time>| holds.then(|| earlier.unwrap_or(now));
        let has_leader = core.recent_leader(now).is_some();
        self.led_term = has_leader.then(|| core.term()).or(self.led_term);
        let contact = match core.quorum_contact() {
            Some(at) => Some(at.min(now)),
            // A new leader sends an entry before its first heartbeat.
            None if has_leader && before.leaderless_since.is_some() => Some(now),
            // A majority has granted pre-votes, so a leader is near. Clients that connect again would only delay it.
            None if self.led_term.take_if(|term| *term < core.term()).is_some() => Some(now),
            None => freshness.heartbeat_at(),
        };
        let has_advanced = core::mem::replace(&mut self.applied, replica.machine().applied()) != self.applied;
        // All nodes need long for a large entry, so no other node would serve better.
        let lag = freshness.lagging_since().filter(|_| !replica.is_waiting_for_long_job()).map(|at| now.since(at));
        let is_stuck = lag.is_some() && !has_advanced;
        let disk_grace = if core.config().members.len() == 1 { ONLY_DISK_GRACE } else { Duration::ZERO };
        let forwards_until = freshness.forwards_until(replica);
        let lacks_rights = freshness.lacks_rights() && forwards_until == before.forwards_until;
        *self.observations.insert(Observations {
            tolerance: TOLERANCE_MIN.max(election_timeout(replica) * 2),
            forwards_until,
            contact_at: before.contact_at.max(contact.unwrap_or_default()),
            leaderless_since: since(!has_leader, before.leaderless_since),
            damaged_since: since(refuses_reads, before.damaged_since),
            disk_busy_since: core.disk_busy_since().map(|since| since + disk_grace),
            old_rights_since: since(lacks_rights, before.old_rights_since),
            stuck_since: since(is_stuck, before.stuck_since),
            refusing_since: since(is_stuck && replica.refuses_entries(now), before.refusing_since),
            old_state_since: since(lag > Some(LAG_MAX), before.old_state_since),
        })
    }
}
