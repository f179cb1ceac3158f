//! Reads the state machines back. No line shows them, and only a leader answers reads. So a node whose state may be
//! wrong has to lead before later writes hide the mistake.

use std::collections::BTreeSet;

use super::checks::Member;
use super::clients::{Op, written_key};
use super::name;
use super::network::Campaigns;
use super::protocol::Role;
use super::world::{End, JudgedCluster};

/// Time for each part: the copy of the last entry, the election, and each read.
const PART_MS: u64 = 2_000;

/// Time after which a client repeats a read that the leader has refused.
const REPEAT_MS: u64 = 50;

impl JudgedCluster<'_> {
    /// Reads the keys that this node most likely has wrong: those of the writes that it has dropped, and that of the
    /// newest committed write. If it has loaded its state, any key may be wrong.
    pub fn read_back(&mut self, at: usize) -> Result<(), End> {
        let member = &mut self.members[at];
        let mut keys = BTreeSet::new();
        // A follower redirects the client, so its keys wait until it leads.
        if member.role == Role::Leader {
            keys = std::mem::take(&mut member.dropped_keys);
            if std::mem::take(&mut member.has_loaded_state) {
                keys.extend(self.committed_keys());
            }
        }
        keys.extend(self.committed_keys().next_back());
        for key in keys {
            if self.members[at].is_up {
                self.request(at, Op::Get(key))?;
            }
        }
        Ok(())
    }

    /// The key of each committed write, oldest first.
    fn committed_keys(&self) -> impl DoubleEndedIterator<Item = &'static str> {
        self.checks.entries().filter_map(|(_, entry)| written_key(&entry.command))
    }

    /// Lets each chosen voter lead, the present leader first, and reads every key from it. The cluster must have
    /// recovered.
    pub fn read_states(&mut self, is_chosen: impl Fn(&Member) -> bool) -> Result<(), End> {
        let keys: BTreeSet<&str> = self.committed_keys().collect();
        let is_due = |at: &usize| !keys.is_empty() && self.is_there(*at) && is_chosen(&self.members[*at]);
        let mut nodes: Vec<usize> = (0..self.members.len()).filter(is_due).collect();
        nodes.sort_by_key(|at| Some(*at) != self.leader());
        for (place, &at) in nodes.iter().enumerate() {
            let mark = self.account.mark();
            self.hand_over(at)?;
            // The next node draws the shortest timeout during the reads already, which saves failed elections.
            self.network.campaigns = nodes.get(place + 1).map_or(Campaigns::All, |next| Campaigns::Only(*next));
            if keys.iter().try_fold(true, |is_read, key| Ok::<_, End>(is_read && self.read(at, key)?))? {
                self.members[at].has_loaded_state = false;
                self.account.leave_out(mark);
                self.account.happens(self.now, format!("clients read every key from {}", name(at)));
            } else {
                // Raft does not promise that a certain node leads, but the cluster must go on.
                self.require_recovery(false)?;
            }
        }
        Ok(())
    }

    /// Loses the messages of the leader, and the vote requests of all nodes but this one, until there is a new leader.
    fn hand_over(&mut self, to: usize) -> Result<(), End> {
        if let Some(leader) = self.leader().filter(|leader| *leader != to) {
            self.network.campaigns = Campaigns::Only(to);
            self.wait_until(PART_MS, |world| world.members[to].log_end() == world.members[leader].log_end())?;
            self.silence(leader);
            self.wait_until(PART_MS, |world| world.leader().is_some())?;
            self.hear_again();
        }
        Ok(())
    }

    /// Returns whether this node leads, and has answered. Several open reads would multiply the messages of some leaders.
    fn read(&mut self, at: usize, key: &'static str) -> Result<bool, End> {
        let until = self.now + PART_MS;
        while self.now < until && self.leader() == Some(at) {
            let id = self.request(at, Op::Get(key))?;
            self.wait_until(until - self.now, |world| !world.clients.is_open(id))?;
            if self.clients.is_answered(id) {
                return Ok(true);
            }
            self.wait_until(REPEAT_MS, |_| false)?;
        }
        Ok(false)
    }
}
