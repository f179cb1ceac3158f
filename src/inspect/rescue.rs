//! Gets the keys of a cluster of etcd back from the directories of its members, of which each may be damaged in another
//! way.
//!
//! The state begins with a database that can be read, and that another one confirms if possible. The entries after it
//! come from all logs together. An entry up to the last one that any member knows to be committed counts only if a log
//! proves it: that member's own, or one that has the same entries as it later on. Later entries count if a majority of
//! the voters may have them; without proof they are doubtful, because a client may have got an answer. The end is where
//! no log has the next entry. Nothing is ever guessed, and all that is missing, doubtful or left out is listed.
//!
//! If a database is broken and may have later changes than this result, all databases are also read page by page:
//! `pieces` collects their changes, and `single_pages` makes a state from them, which `last_writes` completes. `proof`
//! reads the logs.

mod last_writes;
mod pieces;
mod proof;
mod single_pages;

use std::collections::BTreeSet;

use serde::Serialize;

use self::last_writes::{Corrections, effective_entries};
use self::pieces::Pieces;
use self::proof::{Logs, Proof};
use self::single_pages::{End, all_puts, content_sum, puts};
use super::entry::keys_of;
use super::etcd_member::{ChangeSum, EtcdMember, EtcdState, empty_state, rebuilt};
use super::log::{Progress, Source, StoredEntry};
use super::text::printable;
use crate::codec::bolt::read::ReadAt;
use crate::codec::entry::{LoggedWrite, decode_command};
use crate::codec::etcd_log::crc32c;
use crate::codec::{Kind, Settings};
use crate::raft::LogId;
use crate::state_machine::{StateMachine, StoreRequest, TxnStep};

/// Maximum number of entries in each list of a report. It says how many there are in all.
const LISTED_MAX: usize = 10_000;

/// What was found in the directories.
#[derive(Debug)]
#[non_exhaustive]
pub struct Rescued {
    pub state: StateMachine,
    pub report: Report,
}

/// `raftctl.rescue/v1`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Report {
    pub members: Vec<MemberReport>,
    /// The directory whose database the state begins with; null if the logs have everything.
    pub database_of: Option<String>,
    /// The last entry that this database had applied.
    pub database_last: u64,
    /// The last entry in the result.
    pub last: u64,
    pub last_term: u64,
    /// The last entry that was committed, as far as any member knows.
    pub commit: u64,
    pub revision: u64,
    pub keys: u64,
    /// Committed entries that no directory has, and because of which the result ends.
    pub missing: Option<Missing>,
    /// Entries in the result that may not have been committed.
    pub doubtful: Listed,
    /// Entries that are in a log, but not in the result.
    pub left_out: Listed,
    /// Users whose new passwords are not in the logs of etcd up to 3.4, and must be set again.
    pub without_password: Vec<String>,
    /// What single pages of broken databases have given; null if they were not needed.
    pub pages: Option<PagesReport>,
}

/// A result that comes from single pages of broken databases.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct PagesReport {
    /// Revisions whose changes are on no page, or only in part.
    pub missing_revisions: Vec<Span>,
    /// Whether later changes may be missing, too.
    pub may_end_early: bool,
    /// Whether the entries in the logs could not be connected with the pages, so that none was applied.
    pub is_without_logs: bool,
    /// Number of all doubtful keys, even if not all are listed.
    pub doubtful_count: u64,
    /// Keys in the result that may have been changed or deleted since.
    pub doubtful_keys: Vec<DoubtfulKey>,
    /// Number of changes of which two members have different content, and no third one decides.
    pub conflicts: u64,
    /// Number of keys whose pages were lost, and which were set or deleted as the logs say, at one new revision.
    pub corrected_count: u64,
    /// Buckets of etcd that could not be read as a whole: `lease`, `auth`, `authUsers` or `authRoles`.
    pub damaged_buckets: Vec<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Span {
    pub first: u64,
    pub last: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct DoubtfulKey {
    pub key: String,
    /// The revision that has changed it last, as far as that is known.
    pub revision: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct MemberReport {
    pub path: String,
    /// The last entry that its database has applied; null if it cannot be read.
    pub applied: Option<u64>,
    /// The last entry of its log.
    pub last: Option<u64>,
    pub damage: Vec<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Missing {
    pub first: u64,
    pub last: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Listed {
    /// Number of all entries, even if not all are listed.
    pub count: u64,
    pub entries: Vec<ListedEntry>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ListedEntry {
    pub index: u64,
    pub term: u64,
    /// The revision after it; null for an entry that is not in the result.
    pub revision: Option<u64>,
    pub keys: Vec<String>,
    /// The entry in one line.
    pub says: String,
}

/// Why nothing can be rescued.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RescueError {
    #[error("{path} has no files of etcd")]
    NoMember { path: String },
    #[error("{one} and {other} belong to different clusters")]
    Clusters { one: String, other: String },
    #[error("no database can be read, and no log begins with the first entry of the cluster")]
    NoState { damage: Vec<String> },
}

/// Merges what the members at these places have. `settings` limit the history that the state keeps.
///
/// # Errors
/// See `RescueError`. Damage is no error, but part of the report.
pub fn rescue(sources: &[Source], settings: &Settings, progress: &Progress<'_>) -> Result<Rescued, RescueError> {
    let members = members(sources)?;
    let mut begun = Report::default();
    for (source, member) in sources.iter().zip(&members) {
        let damage = member.state_facts().problems.iter().map(|(path, why)| format!("{}: {why}", path.display()));
        begun.members.push(MemberReport {
            path: source.name(),
            applied: member.database().map(|(_, last)| last.index.0),
            last: None,
            damage: damage.collect(),
        });
    }
    let mut merge = Merge { sources, members: &members, settings, progress, begun, proof: None };
    let mut best: Option<Rescued> = None;
    let (origins, mut is_broken) = origins(&members, &mut merge.begun);
    for origin in origins {
        let Some(beginning) = merge.begin(origin) else {
            is_broken = true;
            continue;
        };
        let rescued = merge.go_on(beginning);
        let is_whole = rescued.report.missing.is_none();
        if best.as_ref().is_none_or(|best| rescued.report.last > best.report.last) {
            best = Some(rescued);
        }
        if is_whole {
            break;
        }
    }
    if is_broken {
        best = merge.state_of_pages(best.as_ref().map(|best| &best.report)).or(best);
    }
    let mut rescued = best.ok_or_else(|| {
        let damage = merge.begun.members.iter().flat_map(|one| one.damage.iter().map(move |two| (one, two)));
        RescueError::NoState { damage: damage.map(|(one, two)| format!("{}: {two}", one.path)).collect() }
    })?;
    rescued.state.set_value_bytes_max(settings.max_value_size);
    Ok(rescued)
}

/// Members whose files are being merged.
struct Merge<'a> {
    sources: &'a [Source],
    members: &'a [&'a EtcdMember],
    settings: &'a Settings,
    progress: &'a Progress<'a>,
    /// What is known before any entry was applied.
    begun: Report,
    /// Which entries of the logs count, once that was found out.
    proof: Option<Proof>,
}

/// A state to which the entries of the logs can be applied.
struct Beginning {
    state: (StateMachine, EtcdState),
    /// The last entry that it had applied.
    index: u64,
    database_of: Option<String>,
    /// Whether keys may be missing or outdated, on which later entries may depend.
    has_gaps: bool,
}

impl Merge<'_> {
    /// The state at an origin; none if it is damaged.
    fn begin(&mut self, origin: Origin) -> Option<Beginning> {
        let Origin::Database(at) = origin else {
            let state = (empty_state(), EtcdState::default());
            return Some(Beginning { state, index: 0, database_of: None, has_gaps: false });
        };
        let report = &mut self.begun.members[at];
        match self.members[at].load(self.settings) {
            Ok(state) => {
                let index = self.members[at].database()?.1.index.0;
                Some(Beginning { state, index, database_of: Some(report.path.clone()), has_gaps: false })
            }
            Err(problem) => {
                report.damage.push(format!("the database: {problem}"));
                None
            }
        }
    }

    /// Which entries after this one count. The logs are read again only if an earlier origin needs more of them.
    fn prove(&mut self, after: u64) {
        if self.proof.as_ref().is_none_or(|proof| proof.after > after) {
            let after = if self.proof.is_some() { 0 } else { after };
            self.proof = Some(Proof::find(self.sources, self.members, &self.begun, after, self.progress));
        }
    }

    /// Applies the entries of all logs to a state.
    fn go_on(&mut self, beginning: Beginning) -> Rescued {
        // The last entry that was applied is needed, too.
        self.prove(beginning.index.saturating_sub(1));
        let proof = self.proof.as_ref().expect("it was found just now");
        let mut report = self.begun.clone();
        proof.describe(&mut report);
        (report.database_of, report.database_last) = (beginning.database_of, beginning.index);
        let (mut machine, mut etcd) = beginning.state;
        let mut at = LogId::new(report.database_last, 0);
        let (mut has_ended, mut is_certain) = (false, true);
        let mut logs = Logs::open(self.sources, at.index.0.max(1), self.progress);
        while let Some((index, entries)) = logs.next() {
            if index == beginning.index {
                let last = proof.choose(index, &entries).map(|(entry, _)| entry);
                if let Some(entry) = last.filter(|entry| may_be_lacking(&machine, entry)) {
                    // If it was applied, this changes nothing.
                    let _ = etcd.apply(&mut machine, &entry.header, &entry.payload);
                }
                continue;
            }
            let follows = index == at.index.0 + 1 && !has_ended;
            let chosen = if follows { proof.choose(index, &entries) } else { None };
            let Some((entry, is_proven)) = chosen else {
                has_ended = true;
                if report.missing.is_none() && at.index.0 < proof.commit {
                    let last = if index > at.index.0 + 1 { index - 1 } else { index };
                    report.missing = Some(Missing { first: at.index.0 + 1, last });
                }
                // Entries that were replaced are of no interest.
                if index > proof.commit || proof.is_committed(index, &entries) {
                    entries.iter().take(1).for_each(|(_, entry)| report.left_out.add(entry, None));
                }
                continue;
            };
            at = entry.header.id;
            if let Err(error) = etcd.apply(&mut machine, &entry.header, &entry.payload) {
                report.left_out.add(entry, None);
                report.members[entries[0].0].damage.push(format!("entry {index} cannot be applied: {error}"));
                continue;
            }
            is_certain &= !beginning.has_gaps || !depends_on_keys(entry);
            if !is_proven || !is_certain {
                report.doubtful.add(entry, Some(machine.map().etcd_revision()));
            }
        }
        if report.missing.is_none() && at.index.0 < proof.commit {
            report.missing = Some(Missing { first: at.index.0 + 1, last: proof.commit });
        }
        (report.last, report.last_term) = (at.index.0, at.term.0);
        finish(&machine, report)
    }

    /// The best state from single pages, if it has later revisions than `known`, or better copies of some values.
    fn state_of_pages(&mut self, known: Option<&Report>) -> Option<Rescued> {
        // Logs have checksums, so no page has a better copy of what comes from them alone.
        let is_from_logs = known.is_some_and(|known| known.database_of.is_none());
        let known = known.map_or(0, |known| known.revision);
        let mut files: Vec<(Box<ReadAt<'_>>, u64)> = Vec::new();
        for (file, length_bytes) in self.members.iter().flat_map(|member| member.open_databases()) {
            files.push((Box::new(move |buffer, offset| file.read_at(buffer, offset)), length_bytes));
        }
        let mut pieces = Pieces::find(&files);
        if pieces.last() <= known && (is_from_logs || !pieces.has_differences) {
            return None;
        }
        self.prove(0);
        if let Some(proof) = self.proof.as_ref().filter(|_| !pieces.conflicts.is_empty()) {
            let in_logs = all_puts(Logs::open(self.sources, 1, self.progress), proof);
            pieces.decide(&|change| in_logs.contains(&content_sum(change)));
        }
        let newest = pieces.end_of_newest();
        let whole_until = pieces.whole_until();
        let in_logs = |until: u64| {
            let logs = Logs::open(self.sources, 1, self.progress);
            pieces.find_place(until, logs, self.proof.as_ref()?)
        };
        // If nothing is missing, the newest database says itself where the logs go on. Otherwise, they may have what is
        // missing, or at least what came later.
        let place = newest.filter(|end| end.revision == pieces.last() && whole_until == pieces.last());
        let place = place.or_else(|| in_logs(whole_until)).or_else(|| in_logs(pieces.last()));
        let is_at_end = |end: &End| end.revision == pieces.last();
        let everything = newest.filter(is_at_end).unwrap_or(End { revision: pieces.last(), index: None });
        let mut best: Option<Rescued> = None;
        for end in place.into_iter().chain([everything]) {
            let rescued = self.state_of_pages_up_to(&pieces, end);
            let reached = rescued.as_ref().map_or(0, |rescued| rescued.report.revision);
            if best.as_ref().is_none_or(|best| reached > best.report.revision) {
                best = rescued.or(best);
            }
            if reached >= pieces.last() {
                break;
            }
        }
        let best = best.filter(|best| best.report.revision >= known)?;
        let is_full = pieces.views.first().is_none_or(|view| view.facts.is_full);
        Some(if is_full { best } else { self.corrected_by_logs(&pieces, best) })
    }

    /// Completes a state from single pages with the last write of each key, unless etcd may have refused that write.
    fn corrected_by_logs(&self, pieces: &Pieces<'_>, rescued: Rescued) -> Rescued {
        let Rescued { state, mut report } = rescued;
        let has_permissions = |pages: &PagesReport| {
            state.users().is_some_and(|users| users.is_on())
                || pages.damaged_buckets.iter().any(|bucket| bucket.starts_with("auth"))
        };
        let (Some(pages), Some(proof)) = (report.pages.as_mut().filter(|pages| !has_permissions(pages)), &self.proof)
        else {
            return Rescued { state, report };
        };
        let logs = || Logs::open(self.sources, 1, self.progress);
        let effective = effective_entries(&pieces.contents(0, pieces.last()), logs(), proof);
        let corrections = Corrections::find(state.map(), report.last, &effective, logs(), proof);
        if corrections.keys().len() == 0 {
            return Rescued { state, report };
        }
        let corrected: BTreeSet<String> = corrections.keys().map(|key| printable(key, false)).collect();
        let listed = pages.doubtful_keys.len();
        pages.doubtful_keys.retain(|one| !corrected.contains(&one.key));
        pages.doubtful_count -= (listed - pages.doubtful_keys.len()) as u64;
        pages.corrected_count = corrected.len() as u64;
        finish(&corrections.applied_to(state), report)
    }

    fn state_of_pages_up_to(&mut self, pieces: &Pieces<'_>, end: End) -> Option<Rescued> {
        let (machine, etcd, damaged) = pieces.state(end, self.settings).ok()?;
        let has_gaps = pieces.holes.iter().any(|(first, _)| *first <= end.revision);
        let mut rescued = match end.index {
            Some(index) => {
                let beginning = Beginning { state: (machine, etcd), index, database_of: None, has_gaps };
                self.go_on(beginning)
            }
            None => {
                let mut report = self.begun.clone();
                self.proof.as_ref()?.describe(&mut report);
                finish(&machine, report)
            }
        };
        let mut report = pieces.report(end, &rescued.state, &damaged);
        report.is_without_logs = end.index.is_none() && self.members.iter().any(|member| member.has_log());
        rescued.report.pages = Some(report);
        Some(rescued)
    }
}

fn finish(machine: &StateMachine, mut report: Report) -> Rescued {
    report.revision = machine.map().etcd_revision();
    report.keys = machine.map().len() as u64;
    let users = machine.users().into_iter().flat_map(|users| users.users());
    let has_none = users.filter(|(_, user)| user.password_hash.as_ref().is_some_and(Vec::is_empty));
    report.without_password = has_none.map(|(name, _)| name.clone()).collect();
    Rescued { state: rebuilt(machine, machine.map().clone()), report }
}

/// Whether a database may lack the last entry that it claims to have applied. If etcd 3.5.0 to 3.5.2 was killed at the
/// wrong moment, it does. An entry that was applied has put its keys at the newest revision, or deletes nothing again.
fn may_be_lacking(machine: &StateMachine, entry: &StoredEntry) -> bool {
    let (map, revisions) = (machine.map(), machine.map().etcd_revisions());
    let changed = map.entries().filter(|entry| revisions.of_key(entry).modified == map.etcd_revision());
    let changed: Vec<[u32; 2]> = changed.map(|entry| [crc32c(0, entry.key()), crc32c(0, entry.value())]).collect();
    let is_of_keys = match decode_command(&entry.payload) {
        Ok(LoggedWrite::Request(write)) => !matches!(write.request, StoreRequest::ChangeUsers(_)),
        _ => false,
    };
    entry.header.kind == Kind::Command
        && is_of_keys
        && !puts(entry.header.kind, &entry.payload).iter().any(|sum| changed.contains(sum))
}

/// Whether the effect of an entry depends on keys that exist.
fn depends_on_keys(entry: &StoredEntry) -> bool {
    if entry.header.kind != Kind::Command {
        return false;
    }
    let Ok(LoggedWrite::Request(write)) = decode_command(&entry.payload) else { return true };
    match &write.request {
        StoreRequest::Txn(txn) => {
            !txn.compares.is_empty() || !txn.then.iter().all(|step| matches!(step, TxnStep::Put(_) | TxnStep::Range(_)))
        }
        StoreRequest::RevokeLease { .. } => true,
        _ => false,
    }
}

fn members(sources: &[Source]) -> Result<Vec<&EtcdMember>, RescueError> {
    let mut found: Vec<&EtcdMember> = Vec::new();
    for source in sources {
        found.push(source.etcd().ok_or_else(|| RescueError::NoMember { path: source.name() })?);
    }
    let mut known: Option<(usize, u64)> = None;
    for (at, member) in found.iter().enumerate() {
        let cluster = member.log_facts().cluster;
        match known {
            Some((first, other)) if cluster > 0 && cluster != other => {
                return Err(RescueError::Clusters { one: sources[first].name(), other: sources[at].name() });
            }
            None if cluster > 0 => known = Some((at, cluster)),
            _ => {}
        }
    }
    Ok(found)
}

/// Where the state begins, by the position of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    Database(usize),
    /// The first entry of the cluster.
    Log,
}

/// All places where the state can begin, the most trustworthy first. The pages of a database have no checksums, so those of
/// several members are compared with each other. Also returns whether any of them is broken.
fn origins(members: &[&EtcdMember], report: &mut Report) -> (Vec<Origin>, bool) {
    let mut sums: Vec<Option<Vec<ChangeSum>>> = Vec::new();
    let mut is_broken = members.iter().any(|member| !member.state_facts().problems.is_empty());
    for (member, report) in members.iter().zip(&mut report.members) {
        let found = member.change_sums().unwrap_or_else(|problem| {
            is_broken = true;
            report.damage.push(format!("the database: {problem}"));
            None
        });
        is_broken |= found.as_ref().is_some_and(|(_, has_zeros)| *has_zeros);
        sums.push(found.map(|(sums, _)| sums));
    }
    let readable: Vec<usize> = (0..members.len()).filter(|at| sums[*at].is_some()).collect();
    let newest = |at: usize| sums[at].as_ref().and_then(|sums| sums.last()).map_or(0, |([revision, _], _)| *revision);
    let mut databases = Vec::new();
    for at in readable.iter().copied() {
        let (mut conflicts, mut is_confirmed) = (0, false);
        for other in readable.iter().copied().filter(|other| *other != at) {
            let count =
                conflicting(sums[at].as_deref().unwrap_or_default(), sums[other].as_deref().unwrap_or_default());
            conflicts += usize::from(count > 0);
            is_confirmed |= count == 0 && newest(other) >= newest(at);
            if count > 0 {
                is_broken = true;
                let damage =
                    format!("{count} values in the database differ from those of {}", report.members[other].path);
                report.members[at].damage.push(damage);
            }
        }
        let applied = members[at].database().map_or(0, |(_, last)| last.index.0);
        databases.push(((conflicts, !is_confirmed, std::cmp::Reverse(applied)), Origin::Database(at)));
    }
    // A log has checksums. So it comes before a database that no other one confirms.
    let log = members
        .iter()
        .any(|member| member.is_complete())
        .then_some(((0, true, std::cmp::Reverse(u64::MAX)), Origin::Log));
    databases.extend(log);
    databases.sort_unstable();
    (databases.into_iter().map(|(_, origin)| origin).collect(), is_broken)
}

/// Number of changes with the same revision and another content.
fn conflicting(one: &[ChangeSum], other: &[ChangeSum]) -> usize {
    let (mut others, mut count) = (other.iter().peekable(), 0);
    for (revision, sum) in one {
        while others.next_if(|(its, _)| its < revision).is_some() {}
        count += usize::from(others.peek().is_some_and(|(its, other)| its == revision && other != sum));
    }
    count
}

impl Listed {
    /// Adds an entry, unless it changes nothing.
    fn add(&mut self, entry: &StoredEntry, revision: Option<u64>) {
        if entry.header.kind != Kind::Command {
            return;
        }
        self.count += 1;
        if self.entries.len() < LISTED_MAX {
            let LogId { index, term } = entry.header.id;
            let keys = keys_of(entry.header.kind, &entry.payload).iter().map(|key| printable(key, false)).collect();
            let says = entry.view(None, true).says;
            self.entries.push(ListedEntry { index: index.0, term: term.0, revision, keys, says });
        }
    }
}

#[cfg(test)]
#[path = "rescue_tests.rs"]
mod tests;
