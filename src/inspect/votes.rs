//! Finds the nodes that could win an election with the present logs, and the votes that they would get (§5.4.1).
//!
//! The terms of the nodes and the votes that they have given do not matter, because a campaign begins a new term. A
//! candidate wins if its log is at least as up to date as those of a majority. A log that is damaged or being repaired
//! counts as unknown, because it may once have had more entries. This module does not know which nodes run, and which
//! are connected.

use raftctl_raft::quorum::{Tally, tally};
use raftctl_raft::{Config, NodeId};
use serde::Serialize;

use super::committed::{MemberLog, Members};

/// The result that a node's campaign would have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Election {
    pub node: String,
    pub last: u64,
    pub last_term: u64,
    pub outcome: Outcome,
    /// The nodes that would vote for it, itself included.
    pub votes: Vec<String>,
    /// The nodes that would refuse, because their logs are newer.
    pub refusals: Vec<String>,
    /// Voters whose logs are not known, or not to be trusted.
    pub unknown: Vec<String>,
    /// One sentence without a full stop.
    pub reason: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// The votes of the logs that are known are enough.
    Wins,
    /// The result depends on logs that are not known.
    MayWin,
    Loses,
}

/// The election that the node of each log would have, in the order of the logs.
pub(super) fn elections(members: &Members) -> Vec<Election> {
    members.logs.iter().map(|candidate| election(members, candidate)).collect()
}

fn election(members: &Members, candidate: &MemberLog) -> Election {
    let mut election = Election {
        node: candidate.name.clone(),
        last: candidate.last().index.0,
        last_term: candidate.last().term.0,
        outcome: Outcome::Loses,
        votes: Vec::new(),
        refusals: Vec::new(),
        unknown: Vec::new(),
        reason: String::new(),
    };
    let Some((config, own)) = candidate.config_in_force().zip(candidate.node) else {
        election.reason = format!("{} does not know the configuration", candidate.name);
        return election;
    };
    if !config.is_voter(own) {
        election.reason = format!("{} is not a voter", candidate.name);
        return election;
    }
    if !candidate.is_trusted() {
        election.reason = format!("the log of {} is damaged or outdated", candidate.name);
        return election;
    }
    let ballot = |id: NodeId| Some(members.log_of(id).filter(|log| log.is_trusted())?.last() <= candidate.last());
    for id in voters(config) {
        let list = match ballot(id) {
            Some(true) => &mut election.votes,
            Some(false) => &mut election.refusals,
            None => &mut election.unknown,
        };
        list.push(members.name(config, id));
    }
    election.outcome = match tally(config, None, ballot) {
        Tally::Won => Outcome::Wins,
        Tally::Open => Outcome::MayWin,
        Tally::Lost if config.is_pair_with_witness() => {
            election.outcome = Outcome::MayWin;
            election.reason = format!("{} could only win an election with the vote of the witness", candidate.name);
            return election;
        }
        Tally::Lost => Outcome::Loses,
    };
    let unknown = voters(config).into_iter().filter(|id| ballot(*id).is_none());
    election.reason = reason(&election, members.why_unseen(unknown));
    election
}

fn reason(election: &Election, why_unknown: &str) -> String {
    let Election { node, votes, refusals, unknown, .. } = election;
    match election.outcome {
        Outcome::Wins => format!("{node} could win an election now, with the votes of {}", votes.join(" ")),
        Outcome::MayWin => {
            let unknown = unknown.join(" ");
            format!("{node} could only win an election with votes of {unknown}, {why_unknown}")
        }
        Outcome::Loses => {
            format!("{node} could not win an election: refused by {}, with newer logs", refusals.join(" "))
        }
    }
}

/// The voters of a configuration, including the outgoing ones of a joint one, each once and sorted by id.
pub(super) fn voters(config: &Config) -> Vec<NodeId> {
    let mut ids: Vec<NodeId> = config.voters.iter().chain(&config.outgoing).copied().collect();
    ids.sort_unstable();
    ids.dedup();
    ids
}
