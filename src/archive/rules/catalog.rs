//! What the names of its objects say about an archive: which states it has, and what can be merged.

use std::collections::BTreeSet;

use super::names::{Log, Name, Snapshot, Split, Untrusted};
use super::times::falls;
use super::{ArchiveError, Head, Objects, Result};

/// Number of the newest objects among which a merge is sought.
const MERGE_WINDOW: usize = 512;

const LEVELS: u64 = 4;

/// Number of covered objects that a reader remembers. A store that forbids deletions has millions of them.
const COVERED_MAX: usize = 50_000;

#[derive(Clone, Debug, Default)]
pub struct Catalog {
    logs: BTreeSet<Log>,
    parts: BTreeSet<(Snapshot, u64)>,
    splits: BTreeSet<Split>,
    untrusted: BTreeSet<Untrusted>,
    /// The newest log objects whose indexes are all in another one. They may still have other entries.
    covered: BTreeSet<Log>,
}

/// States without a gap between them. Those from `from_ms` to `until_ms` can also be found by their time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    pub first: u64,
    pub last: u64,
    pub from_ms: u64,
    pub until_ms: u64,
}

/// The periods between spans. A span that is only a snapshot may have no time until which it is complete.
pub fn gaps(spans: &[Span]) -> Vec<(u64, u64)> {
    let between = |pair: &[Span]| (pair[0].until_ms.max(pair[0].from_ms), pair[1].from_ms);
    spans.windows(2).map(between).filter(|(from, to)| from < to).collect()
}

impl Catalog {
    pub fn read(objects: &impl Objects, without: &[Name]) -> Result<Catalog> {
        let (mut catalog, mut token) = (Catalog::default(), None);
        loop {
            let (names, next) = objects.list(token.as_deref())?;
            names.into_iter().filter(|name| !without.contains(name)).for_each(|name| catalog.insert(name));
            let covered = catalog.take_covered();
            catalog.covered.extend(covered.iter().filter_map(Name::log));
            while catalog.covered.len() > COVERED_MAX {
                catalog.covered.pop_first();
            }
            token = next;
            if token.is_none() {
                return Ok(catalog);
            }
        }
    }

    pub fn insert(&mut self, name: Name) {
        match name {
            Name::Head => {}
            Name::Log(log) => _ = self.logs.insert(log),
            Name::Part(snapshot, part) => _ = self.parts.insert((snapshot, part)),
            Name::Split(split) => _ = self.splits.insert(split),
            Name::Untrusted(note) => _ = self.untrusted.insert(note),
        }
    }

    pub fn remove(&mut self, name: Name) {
        match name {
            Name::Head => {}
            Name::Log(log) => _ = self.logs.remove(&log),
            Name::Part(snapshot, part) => _ = self.parts.remove(&(snapshot, part)),
            Name::Split(split) => _ = self.splits.remove(&split),
            Name::Untrusted(note) => _ = self.untrusted.remove(&note),
        }
    }

    pub fn contains(&self, name: Name) -> bool {
        match name {
            Name::Head => false,
            Name::Log(log) => self.logs.contains(&log),
            Name::Part(snapshot, part) => self.parts.contains(&(snapshot, part)),
            Name::Split(split) => self.splits.contains(&split),
            Name::Untrusted(note) => self.untrusted.contains(&note),
        }
    }

    /// Snapshots come first, so that an interrupted deletion leaves none without its entries.
    pub fn names(&self) -> impl Iterator<Item = Name> {
        let parts = self.parts.iter().map(|(snapshot, part)| Name::Part(*snapshot, *part));
        let notes = self.splits().map(Name::Split).chain(self.untrusted.iter().copied().map(Name::Untrusted));
        parts.chain(self.logs.iter().copied().map(Name::Log)).chain(notes)
    }

    /// The log objects, including the covered ones.
    pub fn all_logs(&self) -> impl Iterator<Item = Log> {
        self.logs.union(&self.covered).copied()
    }

    /// The oldest comes first.
    pub fn splits(&self) -> impl Iterator<Item = Split> {
        self.splits.iter().copied()
    }

    /// The complete snapshots that a restore may use, the oldest first.
    pub fn snapshots(&self) -> impl DoubleEndedIterator<Item = Snapshot> {
        self.complete().filter(|snapshot| !self.untrusted.contains(&snapshot.note()))
    }

    /// The other complete snapshots.
    pub fn untrusted(&self) -> impl DoubleEndedIterator<Item = Snapshot> {
        self.complete().filter(|snapshot| self.untrusted.contains(&snapshot.note()))
    }

    /// These spans without the states to which only an untrusted snapshot leads.
    pub fn trusted_spans(&self, spans: &[(u64, u64)]) -> Vec<(u64, u64)> {
        let trusted = |&(first, last): &(u64, u64)| {
            if self.untrusted().all(|snapshot| snapshot.last != first) {
                return Some((first, last));
            }
            self.snapshots().find(|snapshot| (first..=last).contains(&snapshot.last)).map(|next| (next.last, last))
        };
        spans.iter().filter_map(trusted).collect()
    }

    fn complete(&self) -> impl DoubleEndedIterator<Item = Snapshot> {
        let begun = self.parts.iter().filter(|(_, part)| *part == 0).map(|(snapshot, _)| *snapshot);
        begun.filter(|snapshot| self.missing_part(*snapshot).is_none())
    }

    fn missing_part(&self, snapshot: Snapshot) -> Option<Name> {
        (0..snapshot.parts).find(|part| !self.parts.contains(&(snapshot, *part))).map(|part| Name::Part(snapshot, part))
    }

    /// The newest complete snapshot that fits.
    pub fn base(&self, fits: impl Fn(&Snapshot) -> bool) -> Result<Snapshot> {
        self.snapshots().rfind(&fits).ok_or_else(|| {
            let begun = self.parts.iter().rfind(|(snapshot, _)| fits(snapshot));
            begun
                .and_then(|(snapshot, _)| self.missing_part(*snapshot))
                .map_or(ArchiveError::NoSnapshot, ArchiveError::Missing)
        })
    }

    /// The objects with entries after `index`.
    pub fn logs_after(&self, index: u64) -> impl DoubleEndedIterator<Item = Log> {
        self.logs.range(Log { last: index + 1, ..Log::default() }..).copied()
    }

    /// An object with the entry after `index`.
    pub fn next(&self, index: u64) -> Result<Log> {
        self.logs_after(index).find(|log| log.first <= index + 1).ok_or(ArchiveError::NoEntry(index + 1))
    }

    /// The last entry that follows `index` without a gap.
    pub fn reach(&self, index: u64) -> u64 {
        self.logs_after(index).fold(index, |last, log| if log.first <= last + 1 { log.last } else { last })
    }

    /// Fails unless the objects for all these states exist.
    pub fn require(&self, spans: &[(u64, u64)]) -> Result<()> {
        spans.iter().try_for_each(|(first, last)| {
            let reached = self.reach(self.base(|snapshot| snapshot.last <= *first)?.last);
            if reached < *last { Err(ArchiveError::NoEntry(reached + 1)) } else { Ok(()) }
        })
    }

    /// The newest snapshot from before `expiry_ms`. Times that fall or are in the future come from a wrong clock.
    pub fn oldest_kept(&self, expiry_ms: u64, now_ms: u64) -> Option<Snapshot> {
        let past = self.snapshots().filter(|snapshot| snapshot.since_ms <= now_ms);
        past.take_while(|snapshot| snapshot.since_ms <= expiry_ms).max_by_key(|snapshot| snapshot.since_ms)
    }

    /// Pairs of an entry and the time until which the log up to that entry is complete.
    pub fn marks(&self, head: &Head) -> impl Iterator<Item = (u64, u64)> {
        self.logs
            .iter()
            .map(|log| (log.last, log.until_ms))
            .chain([(head.last, head.until_ms)])
            .filter(|(_, until_ms)| *until_ms > 0)
    }

    /// The newest entry counts, because an earlier one may have the time of a clock that was ahead.
    pub fn until_ms(&self, head: &Head, index: u64) -> u64 {
        self.marks(head).filter(|(last, _)| *last <= index).max().map_or(0, |(_, until_ms)| until_ms)
    }

    pub fn spans(&self, head: &Head) -> Vec<Span> {
        let mut spans: Vec<Span> = Vec::new();
        for snapshot in self.snapshots() {
            if spans.last().is_none_or(|span| span.last < snapshot.last) {
                let last = self.reach(snapshot.last);
                spans.push(Span {
                    first: snapshot.last,
                    last,
                    from_ms: snapshot.since_ms,
                    until_ms: self.until_ms(head, last),
                });
            }
        }
        spans
    }

    /// Removes and returns the objects whose entries are all in another one.
    pub fn take_covered(&mut self) -> Vec<Name> {
        let mut logs: Vec<Log> = self.logs.iter().copied().collect();
        logs.sort_by_key(|log| (log.first, core::cmp::Reverse(*log)));
        let (mut covered, mut reached) = (Vec::new(), 0);
        for log in logs {
            if log.last <= reached {
                self.logs.remove(&log);
                covered.push(Name::Log(log));
            }
            reached = reached.max(log.last);
        }
        covered
    }

    /// Small objects after the entry `after` that are worth merging: `count` of one level, or enough to fill an object.
    /// The levels keep a record from being uploaded again with each merge.
    pub fn mergeable(&self, after: u64, count: usize, object_bytes: u64) -> Option<Vec<Log>> {
        let newest: Vec<Log> = self.logs_after(after).rev().take(MERGE_WINDOW).collect();
        (0..LEVELS).find_map(|level| {
            let mut group: Vec<Log> = Vec::new();
            for (at, log) in newest.iter().enumerate().rev() {
                // The names must keep showing where a clock was set back.
                let has_fallen = newest.get(at + 1).is_some_and(|before| falls(before.until_ms, log.until_ms));
                let is_small = !has_fallen && log.level <= level && log.bytes < object_bytes / 4;
                let follows =
                    |before: &Log| before.first < log.first && log.first <= before.last + 1 && before.last < log.last;
                if !is_small || !group.last().is_none_or(follows) {
                    group.clear();
                }
                group.extend(is_small.then_some(*log));
                let is_full = group.iter().map(|log| log.bytes).sum::<u64>() >= object_bytes;
                if is_full || group.iter().filter(|log| log.level == level).count() >= count {
                    return Some(group);
                }
            }
            None
        })
    }
}
