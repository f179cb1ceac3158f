//! The state of a cluster from the directories of its nodes, and perhaps a backup. Only entries that count are applied
//! (`committed`), each from any log that has it.

use std::cmp::max_by_key;
use std::path::PathBuf;

use raftctl_kv::api::OldestState;
use raftctl_raft::{ClusterId, Index, LogId};
use raftctl_storage::kept_logs::oldest_state;
use raftctl_storage::reader::{Damage, WalkError};
use raftctl_storage::snapshot_file::Loaded;
use raftctl_storage::snapshot_file::label::BackupLabel;

use super::calls::call_in;
use super::committed::{Completeness, Decision, MemberLog, decide};
use super::coverage::{Coverage, Judgement, Shortfall, judge};
use super::diff::read_log;
use super::entry_times::{last_at, written_at};
use super::log::{Progress, Source};
use super::moment::{Cursor, EarlierState, FindError, Numbering, Search, Target, find_state, not_after_etcd_revision};
use super::nodes::Nodes;
use super::replay::{Begin, Replay, ReplayError};
use super::rescue::Sources;
use super::unreadable::is_unreadable;

/// Whether these places have members or backups of etcd, and no node of raftctl.
pub fn are_of_etcd(places: &[PathBuf]) -> bool {
    places.iter().all(|place| Nodes::at(place).logs.is_empty()) && !Sources::find(places).members.is_empty()
}

/// Logs of one history.
#[derive(Debug)]
pub struct StoppedNodes<'a> {
    sources: &'a [Source],
    backup: Option<NamedBackup<'a>>,
    label: Option<BackupLabel>,
    /// The first place in each log that could not be read.
    unreadable: Vec<Damage>,
    /// Those of the sources, and then the backup.
    logs: Vec<MemberLog>,
    decision: Decision,
}

/// A backup with its name in messages and the id of its cluster.
pub type NamedBackup<'a> = (&'a str, ClusterId, &'a Loaded);

/// A state, and what may be wrong with it.
#[derive(Debug)]
pub struct FoundState {
    pub state: EarlierState,
    /// Position of the source with its last entry; none if it is the backup.
    pub source: Option<usize>,
    pub doubts: Vec<Doubt>,
    /// The state has every write that was acknowledged before this time; none if no such time is known.
    pub complete_until_ms: Option<u64>,
}

/// Why a state may not be the one that clients have seen.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Doubt {
    #[error("the result lacks writes: entries {first}..{last} were committed, but none of the logs has them")]
    LacksWrites { first: Index, last: Index },
    #[error("the result may lack writes: the log was not given, or is damaged or outdated, on {}", .voters.join(" "))]
    MayLackWrites { voters: Vec<String> },
    #[error(
        "no log has an entry from before that time, so the date of a snapshot file of {name} selects this state; if \
         that machine's clock was behind, the state is from a later time"
    )]
    DatedByFile { name: String },
    #[error("the result may lack writes: no log says which nodes were voters")]
    UnknownVoters,
    #[error(
        "the result may lack writes: a recovery has replaced the cluster of {name}; the old and the new cluster may \
         each have writes that the other lacks"
    )]
    Superseded { name: String },
    #[error("entries {first}..{last} are included because they may have been acknowledged; no log proves that")]
    Unproved { first: Index, last: Index },
    #[error("the state of the program is that of entry {kept}, not {last}: its calls from entry {first} on are lost")]
    LacksCalls { kept: Index, first: Index, last: Index },
    #[error("the program has no state: its calls from entry {first} on are lost")]
    LacksAllCalls { first: Index },
    #[error("{0}")]
    EndsEarlier(Shortfall),
    #[error("cannot read {}: {}", .0.file.display(), .0.explanation)]
    Unreadable(Damage),
    #[error(
        "this state is unverified (E0767): the leader had other keys at entry {last} than the archived snapshot and \
         log give; its memory may have been damaged, so check the restored data"
    )]
    OtherState { last: Index },
}

impl Doubt {
    /// What the state after `last` lacks if the program does not run its calls again. `backup` is the last entry of a
    /// backup that the state may have been built from.
    ///
    /// # Errors
    /// The log cannot be read.
    pub fn of_calls(source: &Source, last: Index, backup: Option<Index>) -> Result<Option<Doubt>, WalkError> {
        let snapshot = Replay::open(source, Begin::Near(last), &|_| {}).ok().and_then(|replay| replay.base());
        let kept = snapshot.map(|base| base.index).max(backup.filter(|backup| *backup <= last));
        let entries = source.entries()?.flatten().take_while(|entry| entry.header.id.index <= last);
        let mut first = kept.unwrap_or_default().next();
        // An entry that this log lacks may be a call.
        for entry in entries.filter(|entry| Some(entry.header.id.index) > kept) {
            if entry.header.id.index != first || call_in(entry.header.kind, &entry.payload).is_some() {
                break;
            }
            first = first.next();
        }
        Ok((first <= last).then_some(match kept {
            Some(kept) => Doubt::LacksCalls { kept, first, last },
            None => Doubt::LacksAllCalls { first },
        }))
    }
}

/// Why directories cannot be used together.
#[derive(Debug, thiserror::Error)]
pub enum StoppedError {
    #[error("cannot read the log")]
    Walk { source_at: usize, source: WalkError },
    #[error("the values of {name} were redacted")]
    Redacted { name: String },
    /// `groups` has the positions of the sources of each history. The backup follows the last source.
    #[error("{} and {} {}", .names[0], .names[1], conflict_text(*.entries))]
    Histories { names: [String; 2], entries: Option<[LogId; 2]>, groups: Vec<Vec<usize>> },
}

fn conflict_text(entries: Option<[LogId; 2]>) -> String {
    match entries {
        None => "belong to different clusters".to_owned(),
        Some([one, other]) if one == other => format!("have different entries {one}"),
        Some([one, other]) => format!("have the entries {one} and {other}, which exclude each other"),
    }
}

impl<'a> StoppedNodes<'a> {
    /// Reads all logs once.
    ///
    /// # Errors
    /// A log cannot be read or has no values, or they are not of one history.
    ///
    /// # Panics
    /// There are no sources.
    pub fn read(
        sources: &'a [Source],
        backup: Option<NamedBackup<'a>>,
        progress: &Progress<'_>,
    ) -> Result<StoppedNodes<'a>, StoppedError> {
        assert!(!sources.is_empty(), "there is a log to read");
        let (mut logs, mut unreadable) = (Vec::new(), Vec::new());
        for (source_at, source) in sources.iter().enumerate() {
            if source.is_redacted() {
                return Err(StoppedError::Redacted { name: source.name() });
            }
            let (log, damage) =
                read_log(source, progress).map_err(|source| StoppedError::Walk { source_at, source })?;
            logs.push(log);
            unreadable.extend(damage.into_iter().find(is_unreadable));
        }
        if let Some((name, cluster, loaded)) = backup {
            let mut log = MemberLog::new(name);
            (log.cluster, log.snapshot) = (Some(cluster), loaded.meta.last);
            log.configs.push((loaded.meta.config_index, loaded.meta.config.clone()));
            logs.push(log);
        }
        let decision = decide(&logs);
        if let Some(conflict) = decision.conflicts.first() {
            let names = conflict.between.map(|at| logs[at].name.clone());
            return Err(StoppedError::Histories { names, entries: conflict.entries, groups: decision.histories() });
        }
        Ok(StoppedNodes { sources, backup, label: None, unreadable, logs, decision })
    }

    /// Adds the label of the backup, which says until when it is complete.
    #[must_use]
    pub fn with_label(self, label: Option<BackupLabel>) -> StoppedNodes<'a> {
        StoppedNodes { label, ..self }
    }

    /// The state at a moment. `now_ms` is the present time.
    ///
    /// # Errors
    /// The moment is ambiguous, or no log leads to it. The error comes with the position of its source.
    pub fn state(&self, target: Target, now_ms: u64, progress: &Progress<'_>) -> Result<FoundState, SourceError> {
        let last = self.decision.last.index;
        let mut doubt = None;
        let index = match target {
            Target::End => last,
            Target::Time { wall_ms } => {
                let (index, dated_by_file) = self.last_at(wall_ms, now_ms, progress)?;
                doubt = dated_by_file;
                index
            }
            Target::Revision { number, numbering, is_before } => {
                let find = |at: usize, search: &Search| match search.up_to {
                    // After the end of a shorter log, the number may have a second meaning.
                    end if end < last && numbering == Numbering::Unstated => Err(FindError::Beyond { last: end }),
                    _ => Ok((find_state(&self.sources[at], target, search, progress)?, at)),
                };
                let (at, error) = match self.ask_each(now_ms, find) {
                    Ok((state, at)) => return Ok(self.found(state, Some(at), target)),
                    Err((at, error)) if error.is_ambiguous() => return Err((at, error)),
                    Err(failure) => failure,
                };
                let wanted = |index: u64| Index(index.saturating_sub(u64::from(is_before)));
                let backup = self.backup.map(|(_, _, loaded)| loaded);
                let from = Some(not_after_etcd_revision(number, backup)).filter(|from| from.0 > number);
                let of_etcd = || self.etcd_change(number, from.unwrap_or(wanted(number)).min(last), progress);
                match numbering {
                    Numbering::Index => wanted(number),
                    Numbering::Etcd => wanted(of_etcd().ok().flatten().ok_or((at, error))?.0),
                    Numbering::Unstated => match of_etcd()?.filter(|index| index.0 != number) {
                        Some(of_etcd) => return Err((at, FindError::TwoRevisions { number, of_etcd })),
                        None => wanted(number),
                    },
                }
            }
        };
        if index > last {
            return Err((self.ranked().next().unwrap_or(0), FindError::Beyond { last }));
        }
        let (state, source) = self.apply_up_to(index, progress)?;
        let mut found = self.found(state, source, target);
        found.doubts.extend(doubt);
        Ok(found)
    }

    /// The last entry at a time. The time of a backup and the date of a snapshot file come from other clocks than the
    /// times of entries, so they only count if no log shows that time.
    fn last_at(
        &self,
        wall_ms: u64,
        now_ms: u64,
        progress: &Progress<'_>,
    ) -> Result<(Index, Option<Doubt>), SourceError> {
        let ask = |at: usize, search: &Search| match last_at(&self.sources[at], wall_ms, search, progress)? {
            // A log that ends earlier than the others does not show what was written after its end.
            index if index < search.up_to || index == self.decision.last.index => Ok(index),
            index => Err(FindError::Beyond { last: index }),
        };
        let ask_from = |oldest| self.ask_each(now_ms, |at, search| ask(at, &Search { oldest, ..*search }));
        let backup = self.labelled_backup().map(|(index, label)| OldestState { index, wall_ms: label.saved_ms });
        let found = match ask_from(None) {
            Err((_, error)) if !error.is_ambiguous() && backup.is_some() => ask_from(backup),
            found => found,
        };
        match found {
            Err((_, error)) if !error.is_ambiguous() => self.ask_each(now_ms, |at, search| {
                Ok((ask(at, search)?, Some(Doubt::DatedByFile { name: self.sources[at].name() })))
            }),
            found => found.map(|index| (index, None)),
        }
    }

    /// The entry after `from` that has this revision of etcd. Where one log is damaged or ends, another one continues.
    fn etcd_change(&self, number: u64, from: Index, progress: &Progress<'_>) -> Result<Option<Index>, SourceError> {
        let (mut state, source) = self.apply_up_to(from, progress)?;
        loop {
            let before = state.loaded.meta.last.index;
            for at in self.ranked() {
                let reached = state.loaded.meta.last.index;
                let Ok(mut cursor) = Cursor::open(&self.sources[at], reached, Some(&state.loaded), progress) else {
                    continue;
                };
                // After a failure, the cursor still has the entries before the damage.
                let ran = cursor.run_to(reached);
                match ran.and_then(|()| cursor.run_to_etcd_revision(number, self.decision.counts_until[at])) {
                    Ok(found) if cursor.etcd_revision() >= number => return Ok(found),
                    _ => state = max_by_key(state, cursor.state(), |state| state.loaded.meta.last.index),
                }
            }
            let meta = &state.loaded.meta;
            if meta.last.index == before {
                let is_hidden = before < self.decision.last.index && meta.config.member_urls().next().is_some();
                return match is_hidden && state.loaded.image.map().etcd_revision() < number {
                    true => Err((source.unwrap_or(0), FindError::UncheckedRevision { number })),
                    false => Ok(None),
                };
            }
        }
    }

    /// The positions of the sources, the best first.
    fn ranked(&self) -> impl Iterator<Item = usize> {
        self.decision.ranking.iter().copied().filter(|at| *at < self.sources.len())
    }

    /// The first answer of a source, or else the error of the best one. An ambiguous moment ends the search.
    fn ask_each<T>(&self, now_ms: u64, ask: impl Fn(usize, &Search) -> Result<T, FindError>) -> Result<T, SourceError> {
        let mut first_error = None;
        for at in self.ranked() {
            let (source, log) = (&self.sources[at], &self.logs[at]);
            let up_to = if log.spans().is_empty() { log.snapshot.index } else { self.decision.counts_until[at] };
            let oldest = source.data_dir().and_then(|data| oldest_state(source.shared_disk(), &data));
            let backup = self.backup.map(|(_, _, loaded)| loaded);
            match ask(at, &Search { up_to, now_ms, backup, oldest }) {
                Ok(found) => return Ok(found),
                Err(error) if error.is_ambiguous() => return Err((at, error)),
                Err(error) => first_error = first_error.or(Some((at, error))),
            }
        }
        Err(first_error.expect("there is a source"))
    }

    /// Applies the entries up to `index`. Where one log is damaged or ends, another one continues.
    fn apply_up_to(&self, index: Index, progress: &Progress<'_>) -> Result<(EarlierState, Option<usize>), SourceError> {
        let usable = self.backup.filter(|(_, _, loaded)| loaded.meta.last.index <= index);
        let of_backup = |(_, cluster_id, loaded): NamedBackup| {
            (EarlierState { cluster_id, loaded: loaded.clone(), wall_ms: None, lacks_calls: false }, None)
        };
        let (mut furthest, mut failure) = (usable.map(of_backup), None);
        let reached = |found: &Option<(EarlierState, _)>| found.as_ref().map(|(state, _)| state.loaded.meta.last.index);
        loop {
            let before = reached(&furthest);
            for at in self.ranked() {
                let snapshot = Some(self.logs[at].snapshot.index).filter(|last| *last <= index);
                let to = self.decision.counts_until[at].min(index).max(snapshot.unwrap_or_default());
                if Some(to) <= reached(&furthest) {
                    continue;
                }
                let begin = furthest.as_ref().map(|(state, _)| state);
                let ran = Cursor::open(&self.sources[at], to, begin.map(|state| &state.loaded), progress).map(
                    |mut cursor| {
                        let ran = cursor.run_to(to);
                        (cursor.state(), ran.err())
                    },
                );
                let (state, error) =
                    ran.map_or_else(|error| (None, Some(error)), |(state, error)| (Some(state), error));
                let further = state.filter(|state| Some(state.loaded.meta.last.index) > reached(&furthest));
                if error.is_some() && (further.is_some() || failure.is_none()) {
                    failure = error.map(|error| (at, error));
                }
                if let Some(mut state) = further {
                    state.lacks_calls |= begin.is_some_and(|state| state.lacks_calls);
                    furthest = Some((state, Some(at)));
                }
            }
            match furthest {
                Some(found) if found.0.loaded.meta.last.index == index => return Ok(found),
                _ if reached(&furthest) == before => break,
                _ => {}
            }
        }
        let (at, error) = failure.unwrap_or((0, ReplayError::BeginsLater { first: index.next() }));
        Err((at, error.into()))
    }

    /// The last entry of the backup, and its label.
    fn labelled_backup(&self) -> Option<(Index, &BackupLabel)> {
        self.backup.map(|(_, _, loaded)| loaded.meta.last.index).zip(self.label.as_ref())
    }

    /// What the logs and the backup prove about the state after this entry.
    fn coverage(&self, state: Index) -> Vec<Coverage> {
        let decision = &self.decision;
        // Without a majority, the last entries may be those of a deposed leader, which has missed writes.
        let end = if decision.completeness == Completeness::Complete { decision.last.index } else { decision.proved };
        let entry = state.min(end);
        let mut holders = self.ranked().filter(|at| decision.counts_until[*at] >= entry);
        let written_ms = holders.find_map(|at| written_at(&self.sources[at], entry));
        let of_backup = self.labelled_backup().map(|(last, label)| Coverage::new(last, label.complete_until_ms));
        [Coverage::new(entry, written_ms), Coverage::new(end, None)].into_iter().chain(of_backup).collect()
    }

    fn found(&self, state: EarlierState, source: Option<usize>, target: Target) -> FoundState {
        let (decision, last) = (&self.decision, state.loaded.meta.last.index);
        let Judgement { complete_until_ms, shortfall } = judge(target, last, &self.coverage(last));
        let mut doubts: Vec<Doubt> = shortfall.map(Doubt::EndsEarlier).into_iter().collect();
        // Later writes, if there were any, may belong to the wanted state.
        if target == Target::End || shortfall.is_some() {
            doubts.extend(self.unreadable.iter().cloned().map(Doubt::Unreadable));
            let voters: Vec<String> = decision.unseen.iter().map(|voter| voter.name.clone()).collect();
            doubts.extend(match decision.completeness {
                Completeness::Complete => None,
                Completeness::LacksWrites { until } => Some(Doubt::LacksWrites { first: last.next(), last: until }),
                Completeness::MayLackWrites if voters.is_empty() => Some(Doubt::UnknownVoters),
                Completeness::MayLackWrites => Some(Doubt::MayLackWrites { voters }),
            });
            let superseded = self.sources.iter().find(|source| source.is_superseded());
            doubts.extend(superseded.map(|source| Doubt::Superseded { name: source.name() }));
        }
        if last > decision.proved {
            doubts.push(Doubt::Unproved { first: decision.proved.next(), last });
        }
        FoundState { state, source, doubts, complete_until_ms }
    }
}

/// An error, with the position of the source that it is about.
pub type SourceError = (usize, FindError);
