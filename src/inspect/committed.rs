//! Decides which entries count, given the logs of some members of a cluster. Everything that continues from stopped
//! nodes asks `decide`, so all commands agree.
//!
//! An entry counts if it is committed, or if it is in the log that Raft would choose and may have been acknowledged.
//! Logs that were not given, are damaged or are being repaired may hold anything. An older copy of a member's
//! directory cannot be told from the member itself, unless both are given, or a majority lacks a committed entry.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub use super::member_log::MemberLog;
use raftctl_raft::quorum::{Tally, tally};
use raftctl_raft::{Config, Index, LogId, NodeId, Term};

use super::tails::{self, CommitStatus, Run, Tail};
use super::votes::{self, Election};

/// Which entries count. Logs are named by their positions in the input.
#[derive(Clone, Debug)]
pub struct Decision {
    /// Pairs of logs that cannot be of one history. If there are any, do not combine the logs: see `histories`.
    pub conflicts: Vec<Conflict>,
    /// All logs, the best first: by their last entry that may be committed, as in an election (§5.4.1).
    pub ranking: Vec<usize>,
    /// The last entry that counts. The best log has it.
    pub last: LogId,
    /// The entries that count are proved to be committed up to here. The later ones may have been acknowledged.
    pub proved: Index,
    pub completeness: Completeness,
    /// Voters whose logs were not given, or are not intact.
    pub unseen: Vec<Unseen>,
    /// Whether a majority of the voters lacks a committed entry. Some of their logs are then older copies, so all of
    /// them count as unseen.
    pub has_older_copies: bool,
    /// For each log, the last of its entries that counts; zero if none does. All its earlier entries count, too.
    pub counts_until: Vec<Index>,
    /// The entries that no log with them knows to be committed, each with a verdict.
    pub tails: Vec<Tail>,
    /// For each log, whether its member could win an election.
    pub elections: Vec<Election>,
    counted: History,
}

/// Whether any write after `Decision::last` was acknowledged. Gaps before that entry are for the reader of the entries
/// to find.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Completeness {
    /// None was: the logs of a majority of the voters are intact.
    Complete,
    /// The voters in `Decision::unseen` may have more. If there are none, no log has a configuration.
    MayLackWrites,
    /// Entries up to this one were committed, and no log has them.
    LacksWrites { until: Index },
}

/// A voter that may have entries that no given log shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unseen {
    pub node: NodeId,
    pub name: String,
    /// Its log was given, but is not intact.
    pub is_damaged: bool,
}

/// Two logs that cannot be of one history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Conflict {
    pub between: [usize; 2],
    /// An entry of each log; Raft excludes that both exist. None if the logs have different cluster ids.
    pub entries: Option<[LogId; 2]>,
}

/// Decides which entries of these logs count.
pub fn decide(logs: &[MemberLog]) -> Decision {
    let as_given = decide_as_given(logs);
    if !as_given.has_older_copies {
        return as_given;
    }
    let mut logs = logs.to_vec();
    logs.iter_mut().for_each(|log| log.is_intact &= log.last().index >= as_given.proved);
    // Elections are about the disks as they are.
    Decision { has_older_copies: true, elections: as_given.elections, ..decide_as_given(&logs) }
}

fn decide_as_given(logs: &[MemberLog]) -> Decision {
    let members = Members::new(logs);
    let marks = logs.iter().flat_map(|log| [log.entry_until(log.commit), Some(log.snapshot)]).flatten();
    let marked = History::leading_to(marks.clone(), logs);
    let elections = votes::elections(&members);
    let judged = tails::judge(&members, &runs(logs, &marked), &elections);
    let with_status = |status| judged.iter().filter(move |(_, tail)| tail.verdict == status).map(|(run, _)| run);

    let live_end = |at: usize| {
        let dead = with_status(CommitStatus::CertainlyNotCommitted).filter(|run| run.holders.contains(&at));
        let until = dead.map(|run| run.first.0.saturating_sub(1)).min().unwrap_or(u64::MAX);
        logs[at].entry_until(Index(until)).unwrap_or(LogId::ZERO).max(logs[at].snapshot)
    };
    let mut ranking: Vec<usize> = (0..logs.len()).collect();
    ranking.sort_by_cached_key(|at| (Reverse(live_end(*at)), !logs[*at].is_trusted(), logs[*at].last()));
    let last = ranking.first().map_or(LogId::ZERO, |best| live_end(*best));
    let counted = History::leading_to(marks.clone().chain([last]), logs);
    let counts_until: Vec<Index> = logs.iter().map(|log| counted.last_in(log).unwrap_or(LogId::ZERO).index).collect();
    let proofs = marks.chain(with_status(CommitStatus::Committed).map(Run::last_id));
    let proved = proofs.filter(|id| counted.contains(*id)).map(|id| id.index).max().unwrap_or_default().min(last.index);

    let configs = configs_from(proved, logs, &counts_until);
    let is_seen = |id| Some(members.log_of(id).is_some_and(MemberLog::is_trusted));
    // Half of the voters is not enough: the others may have removed one of them, or one of two may have a witness.
    let has_majority = |config: &Arc<Config>| tally(config, None, is_seen) == Tally::Won;
    let completeness = match logs.iter().map(|log| log.commit).max().filter(|commit| *commit > last.index) {
        Some(until) => Completeness::LacksWrites { until },
        None if !configs.is_empty() && configs.iter().all(has_majority) => Completeness::Complete,
        None => Completeness::MayLackWrites,
    };
    let is_behind = |id| Some(members.log_of(id).is_some_and(|log| log.is_trusted() && log.last().index < proved));
    let has_older_copies = completeness == Completeness::Complete
        && configs.iter().all(|config| tally(config, None, is_behind) == Tally::Won);
    Decision {
        conflicts: conflicts(logs),
        ranking,
        last,
        proved,
        completeness,
        unseen: members.unseen(&configs),
        has_older_copies,
        counts_until,
        tails: judged.into_iter().map(|(_, tail)| tail).collect(),
        elections,
        counted,
    }
}

impl Decision {
    /// Whether this entry counts, in whichever log it is.
    pub fn counts(&self, id: LogId) -> bool {
        self.counted.contains(id)
    }

    /// The logs in groups without conflicts, each of which can be decided by itself. A log that ends before the
    /// histories part is in several groups.
    pub fn histories(&self) -> Vec<Vec<usize>> {
        let agree = |one: usize, other: usize| {
            !self.conflicts.iter().any(|conflict| conflict.between == [one.min(other), one.max(other)])
        };
        let mut groups: Vec<Vec<usize>> = Vec::new();
        for first in &self.ranking {
            if groups.iter().any(|group| group.contains(first)) {
                continue;
            }
            let mut group = vec![*first];
            for other in self.ranking.iter().filter(|other| *other != first) {
                if group.iter().all(|member| agree(*member, *other)) {
                    group.push(*other);
                }
            }
            group.sort_unstable();
            groups.push(group);
        }
        groups
    }
}

/// The logs, by the members that they belong to.
pub(super) struct Members<'a> {
    pub(super) logs: &'a [MemberLog],
    /// The newest copy of a member's log stands for the member.
    positions: BTreeMap<NodeId, usize>,
}

impl<'a> Members<'a> {
    fn new(logs: &'a [MemberLog]) -> Members<'a> {
        let mut oldest_first: Vec<usize> = (0..logs.len()).collect();
        oldest_first.sort_by_key(|at| {
            let log = &logs[*at];
            (log.newest_term(), log.commit, log.last(), log.is_trusted())
        });
        Members { logs, positions: oldest_first.into_iter().filter_map(|at| Some((logs[at].node?, at))).collect() }
    }

    pub(super) fn position(&self, id: NodeId) -> Option<usize> {
        self.positions.get(&id).copied()
    }

    pub(super) fn log_of(&self, id: NodeId) -> Option<&'a MemberLog> {
        self.position(id).map(|at| &self.logs[at])
    }

    /// The name of a member in the output: that of its log, or without a log the name in the configuration.
    pub(super) fn name(&self, config: &Config, id: NodeId) -> String {
        let given = self.log_of(id).map(|log| log.name.clone());
        given.or_else(|| config.member(id).map(|member| member.name.clone())).unwrap_or_else(|| id.numbered())
    }

    /// Why nothing certain is known about these voters, as a clause that follows their names.
    pub(super) fn why_unseen(&self, voters: impl Iterator<Item = NodeId>) -> &'static str {
        let were_given: BTreeSet<bool> = voters.map(|id| self.log_of(id).is_some()).collect();
        match (were_given.contains(&false), were_given.contains(&true)) {
            (true, true) => "whose logs were not compared, or are damaged or outdated",
            (false, true) => "whose logs are damaged or outdated",
            (_, false) => "whose logs were not compared",
        }
    }

    /// The voters of any of these configurations whose logs are missing or may lack entries.
    pub(super) fn unseen(&self, configs: &[Arc<Config>]) -> Vec<Unseen> {
        let mut unseen = BTreeMap::new();
        for config in configs {
            for node in votes::voters(config) {
                let log = self.log_of(node);
                if !log.is_some_and(MemberLog::is_trusted) {
                    unseen.insert(node, Unseen { node, name: self.name(config, node), is_damaged: log.is_some() });
                }
            }
        }
        unseen.into_values().collect()
    }
}

/// Entries of one history: the last index of each term. A term has one leader, which only appends, so the entries of a
/// term before that index are in the history, too.
#[derive(Clone, Debug, Default)]
struct History(BTreeMap<Term, Index>);

impl History {
    /// These entries, and all that are before them in any log (I3).
    fn leading_to(ends: impl Iterator<Item = LogId>, logs: &[MemberLog]) -> History {
        let mut history = History::default();
        let mut pending: Vec<LogId> = ends.collect();
        while !pending.is_empty() {
            for id in pending.drain(..) {
                let last = history.0.entry(id.term).or_default();
                *last = id.index.max(*last);
            }
            for log in logs {
                let Some(end) = history.last_in(log) else { continue };
                let earlier = log.spans().iter().take_while(|span| span.last < end.index);
                // A gap may hide where a term ends. The entry after the gap has the checksum of the one before it.
                let links = log.links_until(end.index);
                let linked =
                    links.filter_map(|(index, check)| logs.iter().find_map(|any| any.entry_with(index, check)));
                pending.extend(earlier.map(|span| span.last_id()).chain(linked).filter(|id| !history.contains(*id)));
            }
        }
        history
    }

    fn contains(&self, id: LogId) -> bool {
        self.0.get(&id.term).is_some_and(|last| id.index <= *last)
    }

    fn last_in(&self, log: &MemberLog) -> Option<LogId> {
        let span = log.spans().iter().rev().find(|span| self.contains(span.first_id()))?;
        Some(LogId { index: span.last.min(self.0[&span.term]), term: span.term })
    }
}

/// The entries that no log with them knows to be committed, in ascending order. `marked` has those that the commit
/// indexes and snapshots of all logs prove.
fn runs(logs: &[MemberLog], marked: &History) -> Vec<Run> {
    let unequal: Vec<([usize; 2], Index)> =
        pairs(logs).filter_map(|[one, other]| Some(([one, other], unequal(&logs[one], &logs[other])?.index))).collect();
    let mut cuts: BTreeSet<Index> = unequal.iter().map(|(_, index)| *index).collect();
    for log in logs {
        cuts.extend(log.spans().iter().flat_map(|span| [span.first, span.last.next()]));
        cuts.extend([log.proved().next(), log.snapshot.index, log.snapshot.index.next()]);
    }
    let mut runs: Vec<Run> = Vec::new();
    for (first, next) in cuts.iter().copied().zip(cuts.iter().skip(1)) {
        let mut groups: Vec<(Term, Vec<usize>)> = Vec::new();
        for (at, term) in logs.iter().enumerate().filter_map(|(at, log)| Some((at, log.term_at(first)?))) {
            let differs = |other: usize| unequal.iter().any(|(pair, from)| *pair == [other, at] && *from <= first);
            match groups.iter_mut().find(|(its, holders)| *its == term && !differs(holders[0])) {
                Some((_, holders)) => holders.push(at),
                None => groups.push((term, vec![at])),
            }
        }
        groups.retain(|(_, holders)| holders.iter().all(|at| logs[*at].proved() < first));
        for (term, holders) in groups {
            let (id, last) = (LogId { index: first, term }, Index(next.0 - 1));
            let is_marked = marked.contains(id);
            let contradicted_by = logs.iter().position(|log| log.contradiction(id).is_some());
            let is_continued = |run: &&mut Run| {
                (run.last.next(), run.term, &run.holders, run.is_marked) == (first, term, &holders, is_marked)
                    && (run.contradicted_by.is_some() || contradicted_by.is_none())
            };
            match runs.iter_mut().rev().find(is_continued) {
                Some(run) => run.last = last,
                None => runs.push(Run { first, last, term, holders, is_marked, contradicted_by }),
            }
        }
    }
    runs.sort_by_key(|run| (run.first, run.term));
    runs
}

/// The configuration in force at an entry that counts, and the later ones that count.
fn configs_from(index: Index, logs: &[MemberLog], counts_until: &[Index]) -> Vec<Arc<Config>> {
    let mut configs = BTreeMap::new();
    for (log, until) in logs.iter().zip(counts_until) {
        let until = log.snapshot.index.max(log.commit).max(*until);
        configs.extend(log.configs.iter().filter(|(index, _)| *index <= until).cloned());
    }
    let in_force = configs.range(..=index).next_back().map_or(index, |(index, _)| *index);
    configs.split_off(&in_force).into_values().collect()
}

fn conflicts(logs: &[MemberLog]) -> Vec<Conflict> {
    let conflict = |between: [usize; 2]| {
        let [one, other] = between.map(|at| &logs[at]);
        if one.cluster.zip(other.cluster).is_some_and(|(one, other)| one != other) {
            return Some(Conflict { between, entries: None });
        }
        let entries = unequal(one, other)
            .map(|id| [id, id])
            .or_else(|| impossible(one, other))
            .or_else(|| impossible(other, one).map(|[theirs, own]| [own, theirs]))?;
        Some(Conflict { between, entries: Some(entries) })
    };
    pairs(logs).filter_map(conflict).collect()
}

fn pairs(logs: &[MemberLog]) -> impl Iterator<Item = [usize; 2]> {
    (0..logs.len()).flat_map(|one| (one + 1..logs.len()).map(move |other| [one, other]))
}

/// The first entry that has the same index and term in both logs, but another content. A leader writes each index once.
fn unequal(one: &MemberLog, other: &MemberLog) -> Option<LogId> {
    one.first_difference(other).filter(|[own, theirs]| own == theirs).map(|[own, _]| own)
}

/// An entry of `one` that cannot exist beside a committed entry of `other`, and that entry. Either both are committed
/// (I5), or a leader wrote the first one in a term after the second one was committed (I4).
fn impossible(one: &MemberLog, other: &MemberLog) -> Option<[LogId; 2]> {
    let proved = one.proved();
    let ends = one.spans().iter().flat_map(|span| [span.first_id(), span.last_id()]).chain(one.entry_until(proved));
    let snapshot = Some(one.snapshot).filter(|last| last.index > Index(0));
    let is_later = |id: &LogId| other.is_trusted() && other.term.is_some() && other.newest_term() < id.term;
    let mut candidates = ends.filter(|id| id.index <= proved || is_later(id)).chain(snapshot);
    candidates.find_map(|id| Some([id, other.contradiction(id)?]))
}

#[cfg(test)]
#[path = "committed_tests.rs"]
mod tests;
