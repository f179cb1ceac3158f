//! Groups logs and databases by their past. A cluster that is restored from a backup keeps its id if it keeps its
//! addresses, so the id alone does not tell.

use std::path::PathBuf;

use serde::Serialize;

use super::super::committed::{Conflict, decide};
use super::super::log::Source;
use super::RescueError;
use super::chain::summaries;
use super::evidence::{Evidence, Log, Stored, Summary};
use super::overlap::{has_newest_put, is_foreign, predates};

/// Sources that can be rescued together.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct History {
    pub paths: Vec<PathBuf>,
    /// The last entry in its logs.
    pub last: Option<u64>,
    /// The newest revision in its databases.
    pub revision: Option<u64>,
}

/// A log or a database, by its position in the evidence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Part {
    Log(usize),
    Database(usize),
}

struct Grouping<'a> {
    evidence: &'a Evidence<'a>,
    conflicts: Vec<Conflict>,
}

/// # Errors
/// The sources are of several histories.
pub(super) fn require_one(evidence: &Evidence<'_>) -> Result<(), RescueError> {
    let mut logs = summaries(evidence);
    // etcd stores the term in one record with the commit index. So even a damaged log shows that its entries were
    // committed before a later term began.
    logs.iter_mut().for_each(|log| log.is_intact = true);
    let grouping = Grouping { evidence, conflicts: decide(&logs).conflicts };
    // The first database that does not contradict a log joins it, so those that a log confirms come first.
    let mut databases: Vec<usize> = (0..evidence.databases.len()).collect();
    databases.sort_by_cached_key(|at| {
        let Some(summary) = &evidence.databases[*at].summary else { return (true, true) };
        let is_beyond = evidence.logs.iter().all(|log| log.summary.last().index.0 < summary.applied);
        (!evidence.logs.iter().any(|log| has_newest_put(log, summary)), is_beyond)
    });
    let parts = (0..evidence.logs.len()).map(Part::Log).chain(databases.into_iter().map(Part::Database));
    let (mut groups, mut explanation): (Vec<Vec<Part>>, _) = (Vec::new(), None);
    for part in parts {
        let mut order: Vec<usize> = (0..groups.len()).collect();
        order.sort_by_key(|at| !groups[*at].iter().any(|other| grouping.source(*other) == grouping.source(part)));
        let fits = |at: &usize| {
            let difference = groups[*at].iter().find_map(|other| grouping.difference(*other, part));
            let fits = difference.is_none();
            explanation = explanation.take().or(difference);
            fits
        };
        match order.into_iter().find(fits) {
            Some(at) => groups[at].push(part),
            None => groups.push(vec![part]),
        }
    }
    let Some(explanation) = explanation else { return Ok(()) };
    let are_clusters = grouping.conflicts.iter().any(|conflict| conflict.entries.is_none());
    let histories = groups.iter().map(|group| grouping.describe(group)).collect();
    Err(RescueError::Histories { histories, explanation, are_clusters })
}

impl Grouping<'_> {
    fn source(&self, part: Part) -> usize {
        match part {
            Part::Log(at) => self.evidence.logs[at].source,
            Part::Database(at) => self.evidence.databases[at].source,
        }
    }

    /// Why two parts cannot be of one history. `earlier` comes first in the evidence.
    fn difference(&self, earlier: Part, later: Part) -> Option<String> {
        let Evidence { logs, databases, .. } = self.evidence;
        let [one, other] = [earlier, later].map(|part| self.evidence.name(self.source(part)));
        match (earlier, later) {
            (Part::Log(first), Part::Log(second)) => {
                let conflict = self.conflicts.iter().find(|conflict| conflict.between == [first, second]);
                let (first, second) = (&logs[first], &logs[second]);
                let is_same_member = first.summary.node.is_some() && first.summary.node == second.summary.node;
                let have_entries = !first.entries.is_empty() && !second.entries.is_empty();
                match conflict.map(|conflict| conflict.entries) {
                    Some(None) => Some(format!("{one} and {other} belong to different clusters")),
                    Some(Some([entry, _])) => {
                        Some(format!("the logs of {one} and {other} differ at entry {}", entry.index))
                    }
                    None if have_entries
                        && (first.is_restored || second.is_restored)
                        && !are_joined(logs, first, second) =>
                    {
                        let restored = if first.is_restored { &one } else { &other };
                        Some(format!(
                            "{restored} was restored from a backup, and the logs of {one} and {other} share no entry"
                        ))
                    }
                    None => (is_same_member && have_entries && !first.overlaps(second))
                        .then(|| format!("{one} and {other} are the same member, but their logs share no entry")),
                }
            }
            (Part::Log(log), Part::Database(at)) if is_export_of(&databases[at], &logs[log]) => Some(format!(
                "{} is the result of a rescue or an export, so the log of {one} cannot continue it",
                databases[at].path.display()
            )),
            (Part::Log(log), Part::Database(at))
                if databases[at].is_backup && predates(databases[at].summary.as_ref()?, &logs[log]) =>
            {
                Some(format!("the backup {other} has none of the writes that the log of {one} has up to its index"))
            }
            (Part::Log(log), Part::Database(at)) => is_foreign(databases[at].summary.as_ref()?, &logs[log])
                .then(|| format!("the log of {one} does not contain the newest changes in the database of {other}")),
            (Part::Database(first), Part::Database(second)) => {
                have_parted(databases[first].summary.as_ref()?, databases[second].summary.as_ref()?).map(|revision| {
                    format!("the databases of {one} and {other} have different changes at revision {revision}")
                })
            }
            (Part::Database(_), Part::Log(_)) => self.difference(later, earlier),
        }
    }

    fn describe(&self, group: &[Part]) -> History {
        let Evidence { sources, members, logs, databases } = self.evidence;
        let mut history = History { paths: Vec::new(), last: None, revision: None };
        for part in group {
            let member = members[self.source(*part)];
            let own = match *part {
                Part::Log(at) => {
                    history.last = history.last.max(Some(logs[at].summary.last().index.0));
                    member.logs[0].path.parent().unwrap_or(&member.logs[0].path).to_path_buf()
                }
                Part::Database(at) => {
                    history.revision = history.revision.max(databases[at].summary.as_ref().map(|one| one.revision));
                    databases[at].path.clone()
                }
            };
            let together = group.iter().filter(|other| self.source(**other) == self.source(*part)).count();
            let is_whole = together == usize::from(member.has_log()) + member.databases.len();
            // A directory is searched with all that lies below it, which may be another history.
            let whole = &sources[self.source(*part)].path;
            let is_alone = |path: &PathBuf| {
                let is_below = |other: &Source| other.path != *whole && other.path.starts_with(path);
                path.exists() && !sources.iter().any(is_below)
            };
            let path =
                [whole.clone(), whole.join("member")].into_iter().find(is_alone).filter(|_| is_whole).unwrap_or(own);
            if !history.paths.contains(&path) {
                history.paths.push(path);
            }
        }
        history
    }
}

/// Whether shared entries lead from one log to the other, perhaps through further logs.
fn are_joined(logs: &[Log], one: &Log, other: &Log) -> bool {
    let (mut reached, mut left) = (vec![one], logs.iter().collect::<Vec<_>>());
    while let Some(log) = reached.pop() {
        if log.source == other.source {
            return true;
        }
        reached.extend(left.extract_if(.., |next| next.overlaps(log)));
    }
    false
}

/// Whether raftctl may have made a backup from this log. Such a file names entry 1 whatever it contains, so the entries
/// would be applied to it a second time.
fn is_export_of(stored: &Stored, log: &Log) -> bool {
    let export = stored.summary.as_ref().filter(|summary| stored.is_backup && summary.applied <= 1);
    let newest = export.and_then(|summary| summary.rows.iter().rev().find(|row| row.value.is_some()));
    newest.is_some_and(|row| {
        log.begins_empty || log.entries.iter().any(|entry| entry.puts.contains(&(row.key, row.value)))
    })
}

/// The newest revision that both databases have, if they differ there by more than damage explains: in key and value,
/// or in the revision before it, too.
fn have_parted(one: &Summary, other: &Summary) -> Option<u64> {
    let mut newest_first = one.shared(other).rev();
    let [own, theirs] = newest_first.next().filter(|[own, theirs]| own != theirs)?;
    let is_unrelated = own.key != theirs.key && own.value != theirs.value;
    (is_unrelated || newest_first.next().is_some_and(|[own, theirs]| own != theirs)).then_some(own.at.0)
}
