//! Checks that a node has the evidence for what it decides.
//!
//! A commit or a vote without evidence loses data only if several rare events follow. The node cannot rule them out, so
//! these checks do not wait for them.

use std::collections::{BTreeMap, BTreeSet};

use super::checks::{Broken, Checked, Checks, Member, Promise, entry, has_majority, hold};
use super::protocol::{self, Message};
use super::{name, names};

/// What followers have told their leaders. All maps are by follower and term.
#[derive(Debug, Default)]
pub(super) struct Evidence {
    /// The highest index that the follower has confirmed.
    confirmed: BTreeMap<(usize, u64), u64>,
    /// The highest index that the leader can know the follower to have.
    known: BTreeMap<(usize, u64), u64>,
    /// The lowest `prevLogIndex` that the follower has refused.
    refused: BTreeMap<(usize, u64), u64>,
}

impl Evidence {
    /// Notes a message of a node to `leader`. Returns whether it shows that the node is behind, and catching up.
    pub fn says(&mut self, at: usize, leader: &Member, message: &Message, heard: Option<&Message>) -> bool {
        let key = (at, message.term());
        match (message, heard) {
            (Message::AppendEntriesReply { success: true, match_index, .. }, _) => {
                let highest = self.confirmed.entry(key).or_default();
                let has_risen = *match_index > *highest;
                *highest = (*highest).max(*match_index);
                has_risen && *match_index < leader.last()
            }
            (Message::AppendEntriesReply { .. }, Some(Message::AppendEntries { term, prev_log_index, .. }))
                if *term == message.term() =>
            {
                let lowest = self.refused.entry(key).or_insert(*prev_log_index);
                let has_fallen = *prev_log_index < *lowest;
                *lowest = (*lowest).min(*prev_log_index);
                has_fallen
            }
            _ => false,
        }
    }

    /// A message reaches the leader of its term. The two logs had `shared` entries in common when it was sent. That
    /// counts instead of `matchIndex`, because `extra` may tell the leader more.
    pub fn reaches_leader(&mut self, from: usize, term: u64, shared: u64) {
        let known = self.known.entry((from, term)).or_default();
        *known = shared.max(*known);
    }

    /// A leader commits a new entry only when a majority has confirmed it in this term.
    pub fn justifies_commit(&self, leader: &Member, at: usize, voters: &BTreeSet<usize>) -> Checked {
        let Some(newest) = leader.entry(leader.commit) else { return Ok(()) };
        let term = leader.stored.current_term;
        let has_confirmed = |from: &usize| self.known.get(&(*from, term)).is_some_and(|known| *known >= leader.commit);
        let followers: Vec<usize> = voters.iter().copied().filter(has_confirmed).collect();
        hold(has_majority(followers.iter().copied().chain([at]), voters), Promise::CommittedKept, || {
            let who =
                if followers.is_empty() { "no follower".to_owned() } else { format!("only {}", names(followers)) };
            format!("{} commits {}, which {who} has confirmed in term {term}", name(at), entry(leader.commit, newest))
        })
    }

    /// A node that crashes may have stored the entries of a new leader without its term.
    pub fn crashes(&mut self, at: usize) {
        self.confirmed.retain(|(follower, _), _| *follower != at);
    }

    /// A follower keeps what it has confirmed until the term ends, because its leader counts that copy.
    pub fn keeps_confirmed(&self, member: &Member, at: usize) -> Checked {
        let term = member.stored.current_term;
        let confirmed = self.confirmed.get(&(at, term)).copied().unwrap_or_default();
        hold(confirmed <= member.last(), Promise::CommittedKept, || {
            format!("{} drops entry {confirmed}, which it has confirmed to the leader of term {term}", name(at))
        })
    }
}

/// Number of entries that two logs have in common.
pub(super) fn shared(one: &Member, other: &Member) -> u64 {
    (1..=one.last().min(other.last())).rev().find(|index| one.term_at(*index) == other.term_at(*index)).unwrap_or(0)
}

/// Whether the log of a node gets it a majority of `voters`, if it reaches only these nodes (§5.4.1).
pub(super) fn can_win(
    members: &[Member],
    at: usize,
    reached: impl Iterator<Item = usize>,
    voters: &BTreeSet<usize>,
) -> bool {
    has_majority(reached.filter(|voter| members[*voter].log_end() <= members[at].log_end()), voters)
}

/// No node that lacks the entry which this one commits can win an election (figure 8).
pub(super) fn commit_is_final(checks: &Checks, members: &[Member], at: usize) -> Checked {
    let index = members[at].commit;
    let Some(newest) = members[at].entry(index) else { return Ok(()) };
    let is_rival = |other: &usize| {
        members[*other].term_at(index) != newest.term
            && can_win(members, *other, 0..members.len(), &checks.voters_of(members, *other))
    };
    let Some(rival) = (0..members.len()).find(is_rival) else { return Ok(()) };
    let says = format!(
        "{} commits {} in term {}, and {} can still be elected without it, because its log ends with {}",
        name(at),
        entry(index, newest),
        members[at].stored.current_term,
        name(rival),
        last_entry(&members[rival])
    );
    Err(Broken { promise: Promise::LeaderCompleteness, says })
}

/// A leader changes the members only when no conflicting change of an earlier term can still win an election.
pub(super) fn change_has_no_rival(checks: &Checks, members: &[Member], at: usize) -> Checked {
    let term = members[at].stored.current_term;
    let own = members[at].stored.log.last().filter(|entry| entry.term == term && checks.leader_of(term) == Some(at));
    let Some(voters) = own.and_then(|entry| protocol::members(&entry.command)) else { return Ok(()) };
    for rival in (0..members.len()).filter(|other| members[*other].log_end().0 < term) {
        let theirs = checks.voters_of(members, rival);
        let overlaps = voters.symmetric_difference(&theirs).count() <= 1;
        hold(overlaps || !can_win(members, rival, 0..members.len(), &theirs), Promise::OneChange, || {
            let [own, theirs] = [voters.clone(), theirs].map(names);
            format!("{} changes the members to {own}, and {} can still be elected by {theirs}", name(at), name(rival))
        })?;
    }
    Ok(())
}

/// The terms in a log never fall. Otherwise its last entry understates it in elections.
pub(super) fn terms_are_ordered(member: &Member, at: usize) -> Checked {
    (1..member.last()).try_for_each(|index| {
        let [term, next] = [index, index + 1].map(|index| member.term_at(index));
        hold(term <= next, Promise::LogMatching, || {
            format!("{} keeps entry {} of term {next} after entry {index} of term {term}", name(at), index + 1)
        })
    })
}

/// A node votes only for a log that is at least as up to date as its own. This compares the stored logs, so it also
/// finds a candidate that overstates its log.
pub(super) fn vote_is_deserved(members: &[Member], at: usize, to: usize) -> Checked {
    let voter = &members[at];
    let candidate = &members[to];
    // In a later term, the candidate may no longer have the log with which it asked.
    let has_moved_on = candidate.stored.current_term != voter.stored.current_term;
    hold(has_moved_on || candidate.log_end() >= voter.log_end(), Promise::LeaderCompleteness, || {
        let [theirs, own] = [candidate, voter].map(last_entry);
        format!(
            "{} votes for {}, whose log is behind: it ends with {theirs}, and the voter's with {own}",
            name(at),
            name(to)
        )
    })
}

fn last_entry(member: &Member) -> String {
    match member.log_end() {
        (_, 0) => "no entry".to_owned(),
        (term, index) => format!("entry {index} of term {term}"),
    }
}

#[cfg(test)]
mod tests {
    use super::super::protocol::{Entry, Stored};
    use super::*;

    /// Nodes in term 4 whose entries have these terms. The first one has committed its whole log.
    fn members(logs: &[&[u64]]) -> Vec<Member> {
        let member = |terms: &&[u64]| {
            let log = terms.iter().map(|term| Entry { term: *term, command: serde_json::Value::Null.into() }).collect();
            Member { stored: Stored { current_term: 4, log, ..Stored::default() }, ..Member::default() }
        };
        let mut members: Vec<Member> = logs.iter().map(member).collect();
        members[0].commit = members[0].last();
        members
    }

    #[test]
    fn only_replies_of_this_term_justify_a_commit() {
        let members = members(&[&[1, 4]]);
        let mut evidence = Evidence::default();
        for (term, shared, is_justified) in [(1, 2, false), (4, 1, false), (4, 2, true), (4, 0, true)] {
            evidence.reaches_leader(1, term, shared);
            assert_eq!(evidence.justifies_commit(&members[0], 0, &(0..3).collect()).is_ok(), is_justified);
        }
    }

    #[test]
    fn an_old_entry_on_a_majority_is_final_unless_a_newer_log_lacks_it() {
        assert!(commit_is_final(&Checks::default(), &members(&[&[2], &[2], &[3]]), 0).is_err());
        assert!(commit_is_final(&Checks::default(), &members(&[&[2], &[2], &[1, 1]]), 0).is_ok());
        assert!(commit_is_final(&Checks::default(), &members(&[&[2, 4], &[2, 4], &[3]]), 0).is_ok());
    }

    #[test]
    fn a_vote_is_compared_with_the_log_of_the_same_term() {
        let mut members = members(&[&[2], &[1, 1]]);
        assert!(vote_is_deserved(&members, 1, 0).is_ok() && vote_is_deserved(&members, 0, 1).is_err());
        members[1].stored.current_term += 1;
        assert!(vote_is_deserved(&members, 0, 1).is_ok());
    }
}
