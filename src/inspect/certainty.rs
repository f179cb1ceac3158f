//! Tells whether the entries of a log are committed, with the help of the other logs of its cluster.
//!
//! A node stores its commit index a moment after the entries. So the last entries of a log need more evidence, which is
//! read only when a caller asks about one of them. `committed::decide` judges it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use raftctl_raft::{Config, Index, LogId, Term};
use serde::{Serialize, Serializer};

use super::committed::{MemberLog, decide};
use super::diff::read_log_from;
use super::extent::Extent;
use super::log::Source;

/// Longest wait for a running node to commit an entry that it has just written.
const WAIT_MAX: Duration = Duration::from_millis(500);

/// Pause between two readings during that wait.
const POLL: Duration = Duration::from_millis(25);

/// Whether an entry is committed. In JSON, it is true, null or false.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Certainty {
    Committed,
    /// It may be committed, now or later, or be replaced.
    Unknown,
    /// A committed entry rules it out, so it never takes effect.
    Superseded,
}

/// What is known about the entries of one log.
#[derive(Debug)]
pub struct Commits {
    own: Source,
    others: Vec<Source>,
    /// The commit index of the log before any entry was read.
    proved: Index,
    /// The last committed index of each term. An index alone would also cover an entry that was read and then replaced.
    committed: BTreeMap<Term, Index>,
    /// The ends of the logs at the last reading, the own log first.
    logs: Vec<MemberLog>,
    /// The committed configuration in force at an index, so that the log before it is searched only once.
    config: Option<(Index, (Index, Arc<Config>))>,
    /// The last entry for which all evidence was read.
    judged: LogId,
}

impl Commits {
    /// `extent` must be older than the reading of the entries. Logs of other clusters among `others` are ignored.
    pub fn new(extent: &Extent, others: Vec<Source>) -> Commits {
        Commits {
            own: extent.source.whole_log().unwrap_or_else(|| extent.source.clone()),
            others,
            proved: extent.proved,
            committed: BTreeMap::new(),
            logs: Vec::new(),
            config: None,
            judged: LogId::ZERO,
        }
    }

    /// Whether this entry of the log is committed. It may read the logs, and wait briefly for a running node.
    pub fn of(&mut self, id: LogId) -> Certainty {
        self.known(id).unwrap_or_else(|| self.investigate(id))
    }

    /// The answer of `of`, if it needs no reading.
    pub fn known(&self, id: LogId) -> Option<Certainty> {
        if id.index.0 <= self.proved.0 || self.committed.get(&id.term).is_some_and(|last| id.index <= *last) {
            Some(Certainty::Committed)
        } else if self.logs.iter().any(|log| log.contradiction(id).is_some()) {
            Some(Certainty::Superseded)
        } else {
            (id <= self.judged).then_some(Certainty::Unknown)
        }
    }

    /// The first entry up to `last` that is not known to be committed. Call `of(last)` first.
    pub fn first_uncertain(&self, last: LogId) -> Index {
        let spans = self.logs.iter().take(1).flat_map(MemberLog::spans);
        let proved = spans.filter_map(|span| Some(span.last.min(*self.committed.get(&span.term)?)));
        proved.fold(self.proved, Ord::max).next().min(last.index)
    }

    fn investigate(&mut self, id: LogId) -> Certainty {
        let began = Instant::now();
        let first = self.logs.first().map_or(self.proved, MemberLog::proved).min(id.index);
        // The node has usually stored a later commit index by now, which needs neither voters nor other logs.
        let mut own = self.read(&self.own, first);
        own.iter_mut().for_each(|log| log.configs.clear());
        let last = own.as_ref().map_or(id, MemberLog::last).max(id);
        self.learn(own.into_iter().collect());
        while self.known(id).is_none() {
            let logs = self.read_all(first);
            self.learn(logs);
            if self.known(id).is_some() {
                break;
            } else if self.own.is_running() && began.elapsed() < WAIT_MAX {
                std::thread::sleep(POLL);
            } else {
                self.judged = last;
            }
        }
        self.known(id).unwrap_or(Certainty::Unknown)
    }

    /// All logs from `first` on, with the configurations that decide about their last entries.
    fn read_all(&mut self, first: Index) -> Vec<MemberLog> {
        // Only the whole log of an etcd member shows its voters.
        let first = if self.own.is_of_etcd() { Index(0) } else { first };
        let snapshot = self.own.snapshots().first().map_or(Index(0), |snapshot| snapshot.last.index);
        let searched = self.config.as_ref().map_or(snapshot, |(index, _)| snapshot.max(*index));
        let Some(mut own) = self.read(&self.own, first.min(searched)) else { return Vec::new() };
        own.configs.extend(self.config.take().map(|(_, config)| config));
        let in_force = own.configs.iter().filter(|(index, _)| *index <= first).max_by_key(|(index, _)| *index).cloned();
        let others = self.others.iter().filter_map(|other| self.read(other, first));
        let mut logs: Vec<MemberLog> = others.filter(|log| log.cluster == own.cluster).collect();
        logs.iter_mut().for_each(|log| log.configs.extend(in_force.clone()));
        self.config = in_force.map(|config| (first, config));
        logs.insert(0, own);
        logs
    }

    /// A log that cannot be read proves nothing.
    fn read(&self, source: &Source, first: Index) -> Option<MemberLog> {
        let warn = |error: &_| self.own.warn(format!("cannot tell what {} has committed: {error}", source.name()));
        read_log_from(source, first, &|_| {}).inspect_err(warn).ok().map(|(log, _)| log)
    }

    fn learn(&mut self, mut logs: Vec<MemberLog>) {
        let mut decision = decide(&logs);
        if !decision.conflicts.is_empty() {
            // One fork says nothing about another.
            logs.truncate(1);
            decision = decide(&logs);
        }
        for (log, until) in logs.iter().zip(&decision.counts_until) {
            let until = decision.proved.min(*until);
            let spans = log.spans().iter().filter(|span| span.first <= until);
            let ends = spans.map(|span| LogId { index: span.last.min(until), term: span.term });
            for id in ends.chain([log.snapshot]) {
                let last = self.committed.entry(id.term).or_default();
                *last = id.index.max(*last);
            }
        }
        self.logs = logs;
    }
}

impl Certainty {
    /// None if that is unknown.
    pub fn is_committed(self) -> Option<bool> {
        match self {
            Certainty::Committed => Some(true),
            Certainty::Unknown => None,
            Certainty::Superseded => Some(false),
        }
    }

    /// The text about an entry, with a mark unless the entry is committed.
    pub fn mark(self, text: String) -> String {
        match self {
            Certainty::Committed => text,
            Certainty::Unknown => text + "  [may not be committed]",
            Certainty::Superseded => text + "  [never committed]",
        }
    }
}

impl Serialize for Certainty {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.is_committed().serialize(serializer)
    }
}
