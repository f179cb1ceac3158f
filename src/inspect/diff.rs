//! Compares logs: whether they have the same entries, which nodes have which, and whether the tails are committed.
//!
//! Two logs with the same log id are equal up to there (I3), so only the first difference of each pair matters. Two
//! nodes must never hold different entries at one index and know both to be committed (I5). Any other difference was
//! left by a leader that was replaced. A shorter log is not a difference. `committed` judges the tails, and
//! finds the nodes that could be elected.

use std::sync::Arc;

use raftctl_kv::codec::entry::decode_config;
use raftctl_kv::codec::{Kind, RecordHeader};
use raftctl_raft::{Index, LogId};
use raftctl_storage::reader::{Damage, Item, WalkError};
use raftctl_storage::{layout, snapshot_file};
use serde::Serialize;

use super::committed::{MemberLog, decide};
use super::log::{Progress, Source};
use super::tails::{CommitStatus, Tail};
use super::unreadable::is_unreadable;
use super::votes::Election;

/// Result of the comparison of all logs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Diff {
    pub verdict: Verdict,
    /// Index up to which all logs that are long enough agree; null if they share no entry.
    pub agree_until: Option<u64>,
    pub logs: Vec<LogEnds>,
    pub differences: Vec<Difference>,
    /// Entries that no log knows to be committed: which logs have them, and whether they are committed.
    pub tails: Vec<Tail>,
    /// For each log, whether its node could win an election with the logs as they are.
    pub elections: Vec<Election>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    Agree,
    /// Entries differ, and at least one side does not know them to be committed.
    TailsDiffer,
    CommittedDiffer,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct LogEnds {
    pub node: Option<String>,
    pub path: String,
    pub first: Option<u64>,
    pub last: Option<u64>,
    pub last_term: Option<u64>,
    /// Commit index, as far as this disk alone shows it.
    pub commit: u64,
    /// Last entry of the newest snapshot beside the log; null without one.
    pub snapshot: Option<u64>,
    /// Term of the node, from its hard state.
    pub term: Option<u64>,
    /// Damage was found, so the log may once have had more entries.
    pub damaged: bool,
    /// The node is repairing its log with the help of others, and does not vote (R64).
    pub recovering: bool,
}

/// The first index at which two logs hold different entries.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Difference {
    pub index: u64,
    /// Names of the two logs.
    pub between: [String; 2],
    pub terms: [u64; 2],
    /// Both sides know an entry at this index to be committed.
    pub committed: bool,
}

/// Why logs cannot be compared.
#[derive(Debug, thiserror::Error)]
pub enum DiffError {
    #[error("cannot read the log of {name}")]
    Walk { name: String, source: WalkError },
    #[error("{one} and {other} belong to different clusters")]
    Clusters { one: String, other: String },
    #[error("the values of {one} are redacted, but those of {other} are not")]
    Redacted { one: String, other: String },
}

/// Compares every pair of logs.
///
/// # Errors
/// A log cannot be read, the logs belong to different clusters, or the values of only some of them were redacted.
pub fn diff(sources: &[Source], progress: &Progress<'_>) -> Result<(Diff, Vec<Damage>), DiffError> {
    let (redacted, originals): (Vec<&Source>, Vec<&Source>) = sources.iter().partition(|source| source.is_redacted());
    if let (Some(one), Some(other)) = (redacted.first(), originals.first()) {
        return Err(DiffError::Redacted { one: one.name(), other: other.name() });
    }
    let (mut members, mut logs, mut damage) = (Vec::new(), Vec::new(), Vec::new());
    for source in sources {
        let (mut log, mut found) = read_log(source, progress).map_err(walk_error(source))?;
        // A member of etcd does not start with its log alone.
        if let Some(member) = source.etcd() {
            found.extend(member.missing_database());
            found.extend(member.check_files().into_iter().filter_map(|checked| checked.damage));
            log.is_intact &= found.is_empty();
        }
        logs.push(LogEnds::of(source, &log, &found));
        members.push(log);
        damage.extend(found);
    }
    let decision = decide(&members);
    if let Some(conflict) = decision.conflicts.iter().find(|conflict| conflict.entries.is_none()) {
        let [one, other] = conflict.between.map(|at| sources[at].name());
        return Err(DiffError::Clusters { one, other });
    }
    let pairs =
        || members.iter().enumerate().flat_map(|(at, one)| members[at + 1..].iter().map(move |other| (one, other)));
    let mut differences: Vec<Difference> = pairs().filter_map(|(one, other)| Difference::first(one, other)).collect();
    differences.sort_by_key(|difference| difference.index);
    let until = differences.first().map_or(u64::MAX, |first| first.index.saturating_sub(1));
    let shared = pairs().flat_map(|(one, other)| one.overlaps(other));
    let agree_until = shared.filter(|(first, ..)| first.0 <= until).map(|(_, last, _)| last.0.min(until)).max();
    let verdict = differences.iter().map(Difference::verdict).max().unwrap_or(Verdict::Agree);
    let (mut tails, mut elections) = (decision.tails, decision.elections);
    if verdict == Verdict::CommittedDiffer {
        // Each history has had its own leaders and majorities, so one says nothing about the other.
        elections.clear();
        for tail in tails.iter_mut().filter(|tail| tail.verdict == CommitStatus::CertainlyNotCommitted) {
            tail.verdict = CommitStatus::PossiblyCommitted;
            "the logs belong to different forks; compare only those of one".clone_into(&mut tail.reason);
        }
    }
    Ok((Diff { verdict, agree_until, logs, differences, tails, elections }, damage))
}

impl LogEnds {
    fn of(source: &Source, log: &MemberLog, damage: &[Damage]) -> LogEnds {
        let (first, last) = (log.spans().first(), log.spans().last());
        LogEnds {
            node: source.node.clone(),
            path: source.path.display().to_string(),
            first: first.map(|span| span.first.0),
            last: last.map(|span| span.last.0),
            last_term: last.map(|span| span.term.0),
            commit: log.commit.max(log.snapshot.index).0,
            snapshot: (log.snapshot != LogId::ZERO).then_some(log.snapshot.index.0),
            term: log.term.map(|term| term.0),
            damaged: !damage.iter().all(is_unreadable),
            recovering: source.is_recovering(),
        }
    }
}

impl Difference {
    fn first(one: &MemberLog, other: &MemberLog) -> Option<Difference> {
        let [own, theirs] = one.first_difference(other)?;
        Some(Difference {
            index: own.index.0,
            between: [one.name.clone(), other.name.clone()],
            terms: [own.term.0, theirs.term.0],
            committed: one.proved().min(other.proved()) >= own.index,
        })
    }

    /// Two entries with the same term and index break I3 even if neither is committed: a term has one leader, which
    /// writes each index once.
    pub fn verdict(&self) -> Verdict {
        match self.committed || self.terms[0] == self.terms[1] {
            true => Verdict::CommittedDiffer,
            false => Verdict::TailsDiffer,
        }
    }
}

/// Reads a whole log for `committed::decide`. Also returns the damage in it.
pub(super) fn read_log(source: &Source, progress: &Progress<'_>) -> Result<(MemberLog, Vec<Damage>), WalkError> {
    read_log_from(source, Index(0), progress)
}

/// `read_log` without the segments before `first`, and so without their configurations.
pub(super) fn read_log_from(
    source: &Source,
    first: Index,
    progress: &Progress<'_>,
) -> Result<(MemberLog, Vec<Damage>), WalkError> {
    let mut log = MemberLog::new(source.name());
    // A running node writes on, so the marks are read before the entries that they cover.
    log.commit = source.commit_in_hard_state();
    log.term = source.hard_state().map(|slot| slot.hard_state.term);
    let newest = source.snapshots().into_iter().next();
    log.snapshot = newest.as_ref().map_or(LogId::ZERO, |snapshot| snapshot.last);
    let head = newest.and_then(|snapshot| snapshot_file::read_head_on(source.disk(), &snapshot.path).ok());
    log.cluster = head.as_ref().map(|(cluster, _)| *cluster);
    log.configs = match source.etcd() {
        Some(member) => member.config().into_iter().collect(),
        None => head.into_iter().map(|(_, head)| (head.config_index, head.config)).collect(),
    };
    let (is_redacted, mut damage) = (source.is_redacted(), Vec::new());
    for item in source.watched_from(first, progress)? {
        match item {
            Item::Record { header, payload, .. } => {
                if header.kind == Kind::Config
                    && let Ok((config, _)) = decode_config(&payload)
                {
                    log.configs.push((header.id.index, Arc::new(config)));
                }
                match (is_redacted, source.is_of_etcd()) {
                    (true, _) => log.push(header.id, check_alone(&header, &payload)),
                    (false, true) => log.push(header.id, header.check),
                    (false, false) => log.push_linked(header.id, header.check, header.link),
                }
            }
            Item::Marker { marker, .. } => log.commit = log.commit.max(marker.commit_hint),
            Item::Segment(segment) => {
                log.cluster = log.cluster.or(Some(segment.header.cluster_id));
                log.node = log.node.or(Some(segment.header.node));
            }
            Item::Damage(found) => damage.push(found),
            Item::TornTail { .. } | Item::Dead { .. } => {}
        }
    }
    if source.is_of_etcd() {
        log.delay_uncommitted_configs(log.snapshot.index);
    }
    let damage = source.confirm(damage)?;
    // A node does not need the older logs that it keeps for users.
    let kept = source.data_dir().map(|data| layout::kept_dir(&data));
    let is_kept = |damage: &Damage| kept.as_ref().is_some_and(|kept| damage.file.starts_with(kept));
    log.is_intact = damage.iter().all(is_kept) && !source.is_recovering() && !source.is_outdated();
    Ok((log, damage))
}

/// Checksum of an entry alone. That of its record also depends on the records before it, and redacted logs may begin
/// with different entries.
fn check_alone(header: &RecordHeader, payload: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&[header.kind.to_byte()]);
    hasher.update(&header.wall_ms.to_le_bytes());
    hasher.update(payload);
    hasher.finalize()
}

fn walk_error(source: &Source) -> impl Fn(WalkError) -> DiffError {
    let name = source.name();
    move |source| DiffError::Walk { name: name.clone(), source }
}

#[cfg(test)]
#[path = "diff_tests.rs"]
mod tests;
