//! The choices that depend on the state of the nodes: who wins an election, and which old messages arrive again.
//!
//! The judge only loses, delays and repeats messages, and chooses `random`. It never invents a message or wakes a node
//! early, so every run can happen in a real network.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::checks::Member;
use super::evidence::can_win;
use super::network::{Campaigns, Packet};
use super::plan::{Group, MessageKind, Sent, Successor};
use super::protocol::{Message, Role};
use super::world::{End, JudgedCluster};

impl JudgedCluster<'_> {
    /// Lets only one node ask for votes, among those whose log can win.
    pub fn favour(&mut self, successor: Successor) {
        if self.leader().is_some() {
            return;
        }
        let there: Vec<usize> = self.some_nodes().into_iter().filter(|at| self.is_there(*at)).collect();
        let electable = there.iter().copied().filter(|at| {
            can_win(&self.members, *at, there.iter().copied(), &self.checks.voters_of(&self.members, *at))
        });
        let history = |at: usize| {
            let member = &self.members[at];
            (!member.dropped_keys.is_empty(), member.led_up_to)
        };
        let favourite = match successor {
            Successor::Former => electable.max_by_key(|at| history(*at)),
            Successor::Behind => electable.min_by_key(|at| (self.members[*at].log_end(), Reverse(history(*at)))),
        };
        self.network.campaigns = favourite.map_or(Campaigns::All, Campaigns::Only);
    }

    /// Gives the shortest election timeout to a node that has the newest log, and that some voters do not know yet. They
    /// send it no requests, so even in a correct Raft its term could lag behind theirs for many elections.
    pub fn hurry_unknown_member(&mut self) {
        let there: Vec<usize> = (0..self.members.len()).filter(|at| self.is_there(*at)).collect();
        let is_unknown =
            |at: &usize| there.iter().any(|voter| !self.checks.voters_of(&self.members, *voter).contains(at));
        let newest = there.iter().copied().max_by_key(|at| self.members[*at].log_end());
        self.fastest = newest.filter(is_unknown).or(self.fastest);
    }

    /// The leader of the newest term, even if it has lost its majority.
    pub fn last_leader(&self) -> Option<usize> {
        let leaders = (0..self.members.len()).filter(|at| self.members[*at].role == Role::Leader);
        leaders.max_by_key(|at| self.members[*at].stored.current_term)
    }

    pub fn group(&self, group: Group) -> Vec<usize> {
        let leader = self.last_leader();
        let mut nodes = self.some_nodes();
        let followers = nodes.iter().copied().filter(|at| Some(*at) != leader);
        match group {
            Group::Leader => leader.into_iter().collect(),
            Group::LeaderAndFollower => leader.into_iter().chain(followers.take(1)).collect(),
            Group::Followers => {
                let voters = leader.map_or_else(|| self.voters(), |at| self.checks.voters_of(&self.members, at));
                followers.take(voters.len().saturating_sub(1) / 2).collect()
            }
            Group::MedianLogs => {
                // Among equal logs, the member that joined last comes first.
                nodes.sort_by_key(|at| Reverse((self.members[*at].log_end(), *at)));
                nodes.into_iter().skip(1).take(self.minority()).collect()
            }
        }
    }

    /// The candidate of the newest term, among those whose requests arrive.
    pub fn candidate(&self) -> Option<usize> {
        let heard = self.candidates().filter(|at| self.network.campaigns.includes(*at));
        heard.max_by_key(|at| self.members[*at].stored.current_term)
    }

    /// Whether two candidates have the same term.
    pub fn has_rivals(&self) -> bool {
        let mut terms = BTreeSet::new();
        self.candidates().any(|at| !terms.insert(self.members[at].stored.current_term))
    }

    fn candidates(&self) -> impl Iterator<Item = usize> {
        (0..self.members.len()).filter(|at| self.is_there(*at) && self.members[*at].role == Role::Candidate)
    }

    /// Whether all nodes that this one reaches have its last entry.
    pub fn is_copied(&self, from: usize) -> bool {
        let (term, index) = self.members[from].log_end();
        let mut reached =
            (0..self.members.len()).filter(|to| self.members[*to].is_up && !self.network.is_cut(from, *to));
        reached.all(|to| self.members[to].term_at(index) == term)
    }

    /// Delivers one old message of each sender. It has been under way all the time, so no partition stops it.
    pub fn replay(&mut self, to: usize, kind: MessageKind, sent: Sent) -> Result<(), End> {
        for from in 0..self.members.len() {
            let receiver = &self.members[to];
            let packet = most_misleading(self.network.history(from, to, kind, self.now), receiver, sent);
            if let Some(packet) = packet.filter(|_| receiver.is_up).cloned() {
                self.account.happens(self.now, format!("a late copy of {} arrived", packet.described()));
                self.deliver(&packet)?;
            }
        }
        Ok(())
    }
}

/// The message of that time that does most harm if its receiver takes it for a new one.
/// `history` begins with the oldest.
fn most_misleading<'a>(
    mut history: impl Iterator<Item = &'a Packet>,
    receiver: &Member,
    sent: Sent,
) -> Option<&'a Packet> {
    let term = receiver.stored.current_term;
    let harm = |packet: &&Packet| match packet.message {
        Message::AppendEntriesReply { success: true, match_index, .. } => {
            ((receiver.commit + 1..=receiver.last()).contains(&match_index), match_index)
        }
        _ => (false, 0),
    };
    match sent {
        Sent::ThisTerm => history.find(|packet| packet.message.term() == term),
        Sent::EarlierTerm => history.filter(|packet| packet.message.term() < term).max_by_key(harm),
        Sent::AtPercent(percent) => {
            let packets: Vec<&Packet> = history.collect();
            packets.get(packets.len().checked_sub(1)? * percent / 100).copied()
        }
    }
}
