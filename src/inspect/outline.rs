//! The outline of a log: its terms and its end, without its entries. It is small enough to travel between machines, and
//! shows whether two logs belong to one history.

use raftctl_raft::{Index, LogId, Term};
use serde::{Deserialize, Serialize};

use super::committed::{MemberLog, decide};
use super::survivor::{Scan, TermRun};

/// The default is the outline of an empty log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outline {
    /// The entries by term, the oldest first. Earlier ones may be left out.
    pub terms: Vec<TermRun>,
    /// The entries up to this index are known to be committed.
    pub commit: u64,
    /// The checksum of the last entry, in hexadecimal.
    pub last_check: Option<String>,
    /// The term of the node; none if the node may have lost entries.
    pub node_term: Option<u64>,
}

impl Outline {
    /// A log of which only the last entry is known.
    pub fn ending_at(last: LogId) -> Outline {
        let mut outline = Outline::default();
        outline.push(last);
        outline
    }

    /// Adds an entry after the last one.
    pub fn push(&mut self, id: LogId) {
        let index = id.index.0;
        match self.terms.last_mut() {
            Some(run) if run.term == id.term.0 => run.last = index,
            _ => self.terms.push(TermRun { term: id.term.0, first: index, last: index }),
        }
    }

    pub fn last(&self) -> LogId {
        self.terms.last().map_or(LogId::ZERO, |run| LogId::new(run.last, run.term))
    }

    /// Whether the log has this entry, given that the entry is in a log of the same history.
    pub fn has(&self, id: LogId) -> bool {
        id.index.0 <= self.commit.min(self.last().index.0)
            || self.terms.iter().any(|run| run.term == id.term.0 && id.index.0 <= run.last)
    }

    /// The same log, with only this many of its newest terms.
    #[must_use]
    pub fn shortened(mut self, terms_max: usize) -> Outline {
        self.terms.drain(..self.terms.len().saturating_sub(terms_max));
        self
    }

    /// Whether the two logs cannot be of one history, as after both nodes of a pair have continued alone. Outlines do
    /// not show logs that differ only within one term and end at different entries.
    pub fn is_forked_from(&self, other: &Outline) -> bool {
        let checks = self.last_check.as_ref().zip(other.last_check.as_ref());
        let has_other_end = self.last() == other.last() && checks.is_some_and(|(own, theirs)| own != theirs);
        has_other_end || !decide(&[self.member_log(), other.member_log()]).conflicts.is_empty()
    }

    fn member_log(&self) -> MemberLog {
        let mut log = MemberLog::new("");
        log.commit = Index(self.commit).min(self.last().index);
        log.term = self.node_term.map(Term);
        log.is_intact = self.node_term.is_some();
        for run in &self.terms {
            log.push_span(Index(run.first), LogId::new(run.last, run.term), None);
        }
        log
    }
}

/// The position of the log from which a recovery continues, as in a `recovery_plan::Plan`. Each outline comes with
/// whether its node can vote, which decides between equal logs.
pub fn best_survivor<'a>(survivors: impl Iterator<Item = (&'a Outline, bool)>) -> Option<usize> {
    let member_log = |(outline, can_vote): (&Outline, bool)| {
        let mut log = outline.member_log();
        log.is_intact = can_vote;
        log
    };
    decide(&survivors.map(member_log).collect::<Vec<_>>()).ranking.first().copied()
}

impl From<&Scan> for Outline {
    fn from(scan: &Scan) -> Outline {
        let is_intact = scan.damage.is_none() && !scan.recovering && scan.term > 0;
        let mut outline = Outline {
            terms: scan.terms.clone(),
            commit: scan.commit,
            last_check: Some(scan.last_check.clone()),
            node_term: is_intact.then_some(scan.term),
        };
        outline.push(LogId::new(scan.last, scan.last_term));
        outline
    }
}
