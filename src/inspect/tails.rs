//! Judges for `committed::decide` the entries that no log knows to be committed: they are committed, possibly
//! committed, or certainly not.
//!
//! Each verdict follows from the given logs, and comes with its reason. Three facts are used: an entry that cannot have
//! been on a majority was never committed; an entry that a possible winner of an election lacks was never committed
//! (leader completeness, I4); an entry that a majority and every possible winner hold stays for ever. Logs that were
//! not given, are damaged or are being repaired may hold anything.

use std::sync::Arc;

use raftctl_raft::quorum::{Tally, majority, tally};
use raftctl_raft::{Config, Index, LogId, NodeId, Term};
use serde::Serialize;

use super::committed::{MemberLog, Members};
use super::votes::{Election, Outcome, voters};

/// Consecutive entries of one term that are in exactly the same logs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Tail {
    pub first: u64,
    pub last: u64,
    pub term: u64,
    pub held_by: Vec<String>,
    pub verdict: CommitStatus,
    /// Why, as a sentence without a full stop.
    pub reason: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum CommitStatus {
    Committed,
    PossiblyCommitted,
    CertainlyNotCommitted,
}

impl CommitStatus {
    pub const fn words(self) -> &'static str {
        match self {
            CommitStatus::Committed => "committed",
            CommitStatus::PossiblyCommitted => "possibly committed",
            CommitStatus::CertainlyNotCommitted => "certainly not committed",
        }
    }
}

/// Consecutive entries of one term that are in exactly the same logs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Run {
    pub(super) first: Index,
    pub(super) last: Index,
    pub(super) term: Term,
    /// Positions of the logs that hold the entries, in ascending order.
    pub(super) holders: Vec<usize>,
    /// Whether a later entry of the same history is known to be committed.
    pub(super) is_marked: bool,
    /// Position of a log with a committed entry that rules these out.
    pub(super) contradicted_by: Option<usize>,
}

impl Run {
    pub(super) fn last_id(&self) -> LogId {
        LogId { index: self.last, term: self.term }
    }
}

/// Judges every run.
pub(super) fn judge(members: &Members, runs: &[Run], elections: &[Election]) -> Vec<(Run, Tail)> {
    let mut judged: Vec<(Run, CommitStatus, String)> = Vec::new();
    for run in runs.iter().rev() {
        let evidence = Evidence { members, elections, run };
        let (mut status, mut reason) = evidence.verdict();
        let successor = judged.iter().find(|(later, status, _)| {
            *status == CommitStatus::Committed
                && later.first > run.last
                && later.holders.iter().any(|at| run.holders.contains(at))
        });
        if let (Some((later, _, _)), CommitStatus::PossiblyCommitted) = (successor, status) {
            (status, reason) = (CommitStatus::Committed, format!("the later entry {} is committed", later.first));
        }
        judged.push((run.clone(), status, reason));
    }
    let tail = |(run, verdict, reason): (Run, CommitStatus, String)| {
        let held_by = run.holders.iter().map(|at| members.logs[*at].name.clone()).collect();
        let tail = Tail { first: run.first.0, last: run.last.0, term: run.term.0, held_by, verdict, reason };
        (run, tail)
    };
    judged.into_iter().rev().map(tail).collect()
}

/// A run, and the logs and elections to judge it by.
struct Evidence<'a> {
    members: &'a Members<'a>,
    elections: &'a [Election],
    run: &'a Run,
}

impl Evidence<'_> {
    fn verdict(&self) -> (CommitStatus, String) {
        if let Some(other) = self.run.contradicted_by.map(|at| &self.members.logs[at]) {
            let own = LogId { index: self.run.first, term: self.run.term };
            let index = other.contradiction(own).map_or(own.index, |theirs| theirs.index);
            let reason = format!("{} has committed another entry at index {index}", other.name);
            return (CommitStatus::CertainlyNotCommitted, reason);
        }
        if self.run.is_marked {
            return (CommitStatus::Committed, "a later entry is committed".to_owned());
        }
        let Some(config) = self.config() else {
            return (CommitStatus::PossiblyCommitted, "no log contains the voters".to_owned());
        };
        let holding = self.names(&config, |id| self.holds(id) == Some(true));
        if self.had_no_quorum(&config) {
            let everybody = self.names(&config, |_| true).join(" ");
            let reason = match holding.as_slice() {
                [] => format!("no voter of {everybody} has it"),
                _ => format!(
                    "only {} of {everybody} can have it, and a majority is {}",
                    self.possible_holders(&config),
                    majority_size(&config)
                ),
            };
            return (CommitStatus::CertainlyNotCommitted, reason);
        }
        if let Some(winner) = self.winner_without() {
            let votes = winner.votes.join(" ");
            let reason =
                format!("{} does not have it and could win an election, with the votes of {votes}", winner.node);
            return (CommitStatus::CertainlyNotCommitted, reason);
        }
        self.on_a_majority(&config, &holding.join(" "))
    }

    /// Whether too few voters can have held the run to commit it. A leader counts by its newest configuration, and one
    /// of two voters with a witness commits alone (R143).
    fn had_no_quorum(&self, config: &Arc<Config>) -> bool {
        let may_hold = |id| Some(self.holds(id) != Some(false));
        let is_possible = |config: &Arc<Config>| {
            let alone = voters(config).into_iter().filter(|_| config.witness().is_some()).map(Some);
            alone.chain([None]).any(|alone| tally(config, alone, may_hold) == Tally::Won)
        };
        let holders = self.run.holders.iter().map(|at| &self.members.logs[*at]);
        let mut configs = holders.flat_map(|log| self.later_configs(log)).chain([config.clone()]);
        // A log that is unknown may have a further configuration. Its quorums have a voter of every majority.
        let is_all_known = voters(config).into_iter().all(|id| self.holds(id).is_some());
        let majority_lacks = tally(config, None, |id| Some(self.holds(id) == Some(false))) == Tally::Won;
        (is_all_known || majority_lacks) && !configs.any(|config| is_possible(&config))
    }

    /// The verdict if no node that lacks the run can win an election: it depends on the nodes that hold the run, and on
    /// those whose logs are unknown.
    fn on_a_majority(&self, config: &Config, holding: &str) -> (CommitStatus, String) {
        let configs = self.configs_from_here();
        let unseen = self.members.unseen(&configs);
        let unknown = unseen.iter().map(|voter| voter.name.as_str()).collect::<Vec<_>>().join(" ");
        let all =
            |ballot: &dyn Fn(NodeId) -> Option<bool>| configs.iter().all(|one| tally(one, None, ballot) == Tally::Won);
        if !all(&|id| self.holds(id)) {
            let compacted = self.compacted(&configs).join(" ");
            let groups = [
                (&unknown, self.members.why_unseen(unseen.iter().map(|voter| voter.node))),
                (&compacted, "which have compacted their logs beyond it"),
            ];
            let others: Vec<String> = groups
                .iter()
                .filter(|(names, _)| !names.is_empty())
                .map(|(names, why)| format!("{names}, {why}"))
                .collect();
            let reason = match (holding.is_empty(), others.join(", and with ")) {
                (_, others) if others.is_empty() && config.witness().is_some() => {
                    format!("{holding} may have continued alone, with the witness")
                }
                (_, others) if others.is_empty() => {
                    format!("stored on {holding}, which is not a majority of the voters since then")
                }
                (true, others) => format!("with {others}, there may be a majority"),
                (false, others) => format!("{holding} may form a majority together with {others}"),
            };
            return (CommitStatus::PossiblyCommitted, reason);
        }
        let majority_size = majority_size(config);
        if unknown.is_empty() {
            let reason = format!(
                "stored on {holding}, a majority is {majority_size}, and no node without it could win an election"
            );
            return (CommitStatus::Committed, reason);
        }
        // A node that holds the run and has seen no later term got it during the run's own term (§5.4.2).
        let in_its_term = |id| Some(self.holds(id) == Some(true) && self.members.log_of(id)?.term? == self.run.term);
        if all(&in_its_term) {
            let reason =
                format!("stored on {holding}, a majority is {majority_size}, and they have not seen a later term");
            return (CommitStatus::Committed, reason);
        }
        let reason = format!(
            "stored on {holding}, a majority is {majority_size}, but they have seen later terms, and {unknown} may have other entries"
        );
        (CommitStatus::PossiblyCommitted, reason)
    }

    /// A node that lacks the run, but would win an election whatever the unknown logs hold.
    fn winner_without(&self) -> Option<&Election> {
        let lacks = |at: usize| self.members.logs[at].node.is_some_and(|id| self.holds(id) == Some(false));
        let mut winners = self.elections.iter().enumerate().filter(|(_, one)| one.outcome == Outcome::Wins);
        winners.find(|(at, _)| lacks(*at)).map(|(_, election)| election)
    }

    /// Whether a node holds the run; none if that is unknown.
    fn holds(&self, id: NodeId) -> Option<bool> {
        let at = self.members.position(id)?;
        let log = &self.members.logs[at];
        if self.run.holders.contains(&at) {
            return Some(true);
        }
        (log.is_trusted() && !self.is_compacted_in(log)).then_some(false)
    }

    /// Whether a log goes beyond the run's first entry without having one there, so that it does not show whether it
    /// once held the run.
    fn is_compacted_in(&self, log: &MemberLog) -> bool {
        let first = self.run.first;
        let is_in_snapshot = log.snapshot.index >= first && log.proved() < first;
        is_in_snapshot || (log.term_at(first).is_none() && log.last().index >= first)
    }

    /// The configuration in force where the run begins.
    fn config(&self) -> Option<Arc<Config>> {
        let holders = self.run.holders.iter().map(|at| &self.members.logs[*at]);
        let mut configs: Vec<_> = holders.flat_map(|log| &log.configs).collect();
        configs.sort_by_key(|(index, _)| *index);
        let before = configs.iter().rev().find(|(index, _)| *index <= self.run.first);
        before.or_else(|| configs.first()).map(|(_, config)| config.clone())
    }

    /// The configuration in force where the run begins, and all later ones in any log.
    fn configs_from_here(&self) -> Vec<Arc<Config>> {
        self.config().into_iter().chain(self.members.logs.iter().flat_map(|log| self.later_configs(log))).collect()
    }

    fn later_configs(&self, log: &MemberLog) -> Vec<Arc<Config>> {
        let configs = log.configs.iter().filter(|(index, _)| *index > self.run.first);
        configs.map(|(_, config)| config.clone()).collect()
    }

    fn names(&self, config: &Config, wanted: impl Fn(NodeId) -> bool) -> Vec<String> {
        let ids = voters(config).into_iter().filter(|id| wanted(*id));
        ids.map(|id| self.members.name(config, id)).collect()
    }

    /// Voters that hold the run or may hold it.
    fn possible_holders(&self, config: &Config) -> String {
        self.names(config, |id| self.holds(id) != Some(false)).join(" ")
    }

    /// Voters that have compacted their logs beyond the run's first entry, and may have held the run.
    fn compacted(&self, configs: &[Arc<Config>]) -> Vec<String> {
        let is_compacted = |log: &MemberLog| log.is_trusted() && self.is_compacted_in(log);
        self.names_in_all(configs, |id| self.holds(id).is_none() && self.members.log_of(id).is_some_and(is_compacted))
    }

    /// Voters of any of these configurations, each once.
    fn names_in_all(&self, configs: &[Arc<Config>], wanted: impl Fn(NodeId) -> bool) -> Vec<String> {
        let mut names: Vec<String> = Vec::new();
        for name in configs.iter().flat_map(|config| self.names(config, &wanted)) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        names
    }
}

/// Size of a majority: `2`, or those of both configurations while they are joint.
fn majority_size(config: &Config) -> String {
    let incoming = majority(config.voters.len());
    match config.outgoing.len() {
        0 => incoming.to_string(),
        outgoing => format!("{incoming} of the new and {} of the old voters", majority(outgoing)),
    }
}
