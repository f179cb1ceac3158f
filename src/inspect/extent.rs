//! Which entries a log has, and which of those that a question needs it lacks.
//!
//! No log is the whole history by itself. A node compacts old entries, a node that has joined later never had them,
//! and a node that was stopped or cut off lacks the newest ones.

use std::cmp::Reverse;

use raftctl_kv::codec::Kind;
use raftctl_raft::{ClusterId, Index, LogId, Term};
use raftctl_storage::reader::{Item, WalkError};
use raftctl_storage::snapshot_file;

use super::filter::Filter;
use super::log::{Progress, Source, meter};
use super::log_end::LogEnd;
use super::reader::{ALL, Event, Reader};

/// Both ends of a log.
#[derive(Clone, Debug)]
pub struct Extent {
    pub source: Source,
    /// None if it has no segment.
    pub cluster: Option<ClusterId>,
    /// Index of its first entry, or of the next one if it has none.
    pub first: Index,
    pub last: LogId,
    /// The last entry that its own files know to be committed.
    pub commit: Index,
    /// Whether its last file may have been truncated.
    pub may_be_truncated: bool,
    /// The index up to which its entries are the committed ones. A snapshot may be about to replace the log (R86), and
    /// a single segment may have replaced entries, so this can be less than `commit`.
    pub(super) proved: Index,
    /// Term and time of its first entry.
    beginning: Option<(Term, u64)>,
    has_damaged_end: bool,
    /// Whether it is known to be damaged anywhere.
    is_damaged: bool,
}

impl Extent {
    /// Reads the first entry and the newest segment.
    ///
    /// # Errors
    /// There is no log, or its directory cannot be read.
    pub fn of(source: &Source) -> Result<Extent, WalkError> {
        // A running node commits more while its log is read, so this comes first.
        let commit = source.commit_beside();
        let is_part = source.whole_log().is_some() || source.is_export();
        let mut proved = if is_part { Index(0) } else { source.commit_in_hard_state() };
        let mut walk = source.walk()?;
        let first = walk.first_index().unwrap_or(Index(1));
        let newest = walk.segments().last().map_or(Index(0), |segment| segment.header.first);
        let cluster = walk.segments().last().map(|segment| segment.header.cluster_id);
        let live = walk.segments().filter(|one| one.until.is_none_or(|until| until >= one.header.first));
        let ends: Vec<_> = live.map(|one| (one.header.first, one.until)).collect();
        let has_gap =
            !source.is_of_etcd() && ends.array_windows().any(|[(_, until), (next, _)]| *until != Some(next.prev()));
        let oldest = walk.find_map(|item| if let Item::Record { header, .. } = item { Some(header) } else { None });
        let mut last = LogId::ZERO;
        let mut end = LogEnd::default();
        let mut has_damaged_end = false;
        for event in Reader::open(source, newest..=*ALL.end())?.chasing() {
            let Event::Item(item) = event else { continue };
            end.note(&item);
            match item {
                Item::Segment(segment) => {
                    last = LogId {
                        index: Index(segment.header.first.0.saturating_sub(1)),
                        term: segment.header.term_before,
                    };
                }
                Item::Record { header, .. } => last = header.id,
                Item::Marker { marker, .. } => proved = proved.max(marker.commit_hint),
                Item::Damage(_) => has_damaged_end = true,
                Item::TornTail { .. } | Item::Dead { .. } => {}
            }
        }
        let is_running = source.is_running();
        Ok(Extent {
            source: source.clone(),
            cluster,
            first,
            last,
            commit: commit.max(proved),
            proved,
            may_be_truncated: !is_running && !has_damaged_end && end.may_be_missing(source),
            beginning: oldest.map(|header| (header.id.term, header.wall_ms)),
            has_damaged_end: has_damaged_end && !is_running,
            is_damaged: has_gap || has_damaged_end && !is_running,
        })
    }

    /// Reads the wanted entries and the snapshots.
    fn has_damage(&self, wanted: &Filter, progress: &Progress<'_>) -> bool {
        let Ok(mut reader) = Reader::open(&self.source, wanted.indexes()) else { return true };
        let (disk, mut meter) = (self.source.disk(), meter(progress));
        let mut snapshots = self.source.snapshots().into_iter();
        reader.any(|event| match event {
            Event::Item(item) => {
                meter(&item);
                matches!(item, Item::Damage(_))
            }
            _ => true,
        }) || snapshots.any(|one| snapshot_file::verify_with_progress(disk, &one.path, progress).is_err())
    }

    /// Whether wanted entries may lie before the first one.
    pub fn lacks_start(&self, wanted: &Filter) -> bool {
        let is_excluded = self.beginning.is_some_and(|(term, wall_ms)| {
            wanted.term.is_some_and(|(first, _)| first > term.0) || wanted.since_ms.is_some_and(|since| since > wall_ms)
        });
        self.first > wanted.first().max(Index(1)) && !is_excluded
    }

    /// Whether the files beside the log prove that wanted entries may follow its last one, as for a single segment.
    pub fn ends_before_commit(&self, wanted: &Filter) -> bool {
        self.commit > self.last.index && !self.has_damaged_end && self.may_continue(wanted)
    }

    /// Whether the wanted indexes go beyond the last entry.
    pub fn may_continue(&self, wanted: &Filter) -> bool {
        wanted.index.is_none_or(|(_, last)| last > self.last.index.0)
    }

    /// The most up-to-date one of the other logs, if it has wanted entries that are newer than all of this log.
    pub fn outdated_by<'a>(&self, others: &'a [Extent], wanted: &Filter) -> Option<&'a Extent> {
        let newer = others.iter().filter(|other| other.last > self.last && other.source != self.source);
        newer.min_by_key(|other| Reverse(other.last)).filter(|other| other.has_after(self, wanted))
    }

    /// An entry that is compacted or cannot be read may be a wanted one.
    fn has_after(&self, older: &Extent, wanted: &Filter) -> bool {
        if self.first > older.last.index.next() && older.may_continue(wanted) {
            return true;
        }
        let Ok(walk) = self.source.walk() else { return true };
        for item in walk.starting_at(older.commit.min(older.last.index).next()) {
            match item {
                Item::Record { header, .. } if header.id > self.last || wanted.is_behind(&header) => break,
                Item::Record { header, payload, .. } => {
                    // Each election and each restart adds such entries, and they change no key.
                    let is_bookkeeping = wanted.kinds.is_empty() && matches!(header.kind, Kind::Noop | Kind::Config);
                    let counts = !is_bookkeeping || wanted.index.is_some() || wanted.term.is_some();
                    if header.id > older.last && counts && wanted.wants(&header, &payload) {
                        return true;
                    }
                    if header.id == self.last {
                        break;
                    }
                }
                Item::Damage(_) => return true,
                _ => {}
            }
        }
        false
    }
}

/// The log that answers best: it is intact, has the newest wanted entries, and goes back furthest.
///
/// `earlier` has the same logs, read before `logs`. So a node that is only a moment behind does not count as outdated.
pub fn best<'a>(logs: &'a [Extent], earlier: &[Extent], wanted: &Filter) -> Option<&'a Extent> {
    logs.iter().min_by_key(|log| {
        let start = if log.lacks_start(wanted) { log.first } else { Index(0) };
        let has_none = wanted.index.is_some_and(|(_, last)| last < log.first.0);
        (has_none, log.outdated_by(earlier, wanted).is_some(), log.is_damaged, start, Reverse(log.commit))
    })
}

/// `best` by all the damage of stopped nodes, which takes a pass over each log that it would choose. If the result is
/// damaged all the same, the other logs supply what it lacks.
pub fn best_by_damage(
    mut logs: Vec<Extent>,
    earlier: &[Extent],
    wanted: &Filter,
    progress: &Progress<'_>,
) -> Option<Extent> {
    loop {
        let mut chosen = best(&logs, earlier, wanted)?.clone();
        if logs.len() == 1 || chosen.source.is_running() || chosen.source.is_of_etcd() {
            return Some(chosen);
        }
        if chosen.is_damaged {
            let others = logs.into_iter().map(|log| log.source).filter(|other| *other != chosen.source).collect();
            chosen.source = chosen.source.patched_from(others);
            return Some(chosen);
        }
        if !chosen.has_damage(wanted, progress) {
            return Some(chosen);
        }
        logs.iter_mut().for_each(|log| log.is_damaged |= log.source == chosen.source);
    }
}
