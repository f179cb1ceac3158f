//! Reads a log that its node may change meanwhile. It delivers each index of a range in order, or names the gap.
//!
//! A walk lists the segments once. If the node then moves one to `kept` or removes it, the reader lists them again, and
//! continues after its last entry. Gaps follow from the indexes alone, so none is missed, whatever has caused it.
//!
//! The reader takes no lock, and has one segment open at a time. So a slow reader holds little of the node's disk.

use std::collections::VecDeque;
use std::fmt;
use std::ops::RangeInclusive;
use std::path::Path;

use raftctl_raft::{Index, LogId, Term};
use raftctl_storage::reader::{Damage, DamageKind, Item, Walk, WalkError};
use raftctl_storage::segment::{Cause, SegmentHeader};
use raftctl_storage::{disk, layout};

use super::extent::Extent;
use super::log::Source;

/// The range with every index.
pub const ALL: RangeInclusive<Index> = Index(0)..=Index(u64::MAX);

/// Maximum number of new walks between two entries. Each needs another segment to vanish.
const RESTARTS_MAX: u32 = 100;

/// What a reader finds, in log order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// Segments are read whole, so a record may be outside the range.
    Item(Item),
    Gap(Gap),
    /// Entries that were delivered have been truncated. `term` is that of their replacement; none if a gap follows.
    Truncated {
        first: Index,
        last: Index,
        term: Option<Term>,
    },
    /// A snapshot up to this entry has replaced the log.
    Installed(LogId),
}

/// Entries of the range that cannot be delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Gap {
    pub first: Index,
    pub last: Index,
    /// Whether the node has removed them since the reading began. Otherwise, the files are damaged or never had them.
    pub is_removed: bool,
}

/// Iterates over the events of one log.
#[derive(Debug)]
pub struct Reader {
    source: Source,
    range: RangeInclusive<Index>,
    walk: Walk,
    /// The first index and the newest segment of the log when the walk began.
    oldest: Option<Index>,
    newest: Option<SegmentHeader>,
    /// The first index that was neither delivered nor named in a gap; none before the log's beginning is known.
    next: Option<Index>,
    /// An earlier walk has delivered the entries before this one.
    resumes_at: Index,
    /// The last entry to read. Without it, a slow reader would chase a busy node for ever.
    end: Option<Index>,
    /// The segment that was delivered last.
    segment: Option<SegmentHeader>,
    /// Delivered entries that were truncated, until an entry replaces them.
    truncated: Option<(Index, Index)>,
    /// Findings about whole files, which each walk repeats.
    reported: Vec<Damage>,
    restarts: u32,
    pending: VecDeque<Event>,
}

impl Reader {
    /// A reader that begins with the first segment that has entries of `range`.
    ///
    /// # Errors
    /// There is no log, or its directory cannot be read.
    pub fn open(source: &Source, range: RangeInclusive<Index>) -> Result<Reader, WalkError> {
        let walk = steady_walk(source)?;
        Ok(Reader {
            source: source.clone(),
            oldest: walk.first_index(),
            newest: walk.segments().last().map(|segment| segment.header),
            walk: walk.starting_at(*range.start()),
            range,
            next: None,
            resumes_at: Index(0),
            end: None,
            segment: None,
            truncated: None,
            reported: Vec::new(),
            restarts: 0,
            pending: VecDeque::new(),
        })
    }

    /// Reads the indexes that the log had when `extent` was taken. Those that it has lost since then are a gap.
    #[must_use]
    pub fn within(self, extent: &Extent) -> Reader {
        // The files of etcd are listed only once, and their names do not say exactly where the log ends.
        let end = (!self.source.is_of_etcd()).then_some(extent.last.index);
        Reader { next: Some(extent.first), end, ..self }
    }

    /// Reads to the newest entry even after segments have vanished, for a caller that is faster than the node.
    pub(super) fn chasing(self) -> Reader {
        Reader { end: Some(ALL.end().prev()), ..self }
    }

    /// Continues with the entries of `range` that the node has written since the reader was opened or refreshed.
    ///
    /// # Errors
    /// The log is not there any more.
    pub fn refresh(&mut self, range: RangeInclusive<Index>) -> Result<(), WalkError> {
        (self.range, self.end, self.restarts) = (range, None, 0);
        self.restart()
    }

    fn restart(&mut self) -> Result<(), WalkError> {
        let walk = steady_walk(&self.source)?;
        let known = self.newest;
        let is_new = |header: &SegmentHeader| {
            known.is_none_or(|known| header.sequence > known.sequence || header.storage != known.storage)
        };
        for header in walk.segments().map(|segment| segment.header).filter(is_new) {
            if let Some(next) = self.next.filter(|next| *next > header.first) {
                let last = self.truncated.map_or(next.prev(), |(_, last)| last);
                (self.truncated, self.next) = (Some((header.first, last)), Some(header.first));
            }
            if header.cause == Cause::Reset {
                self.report_truncation(None);
                let last = LogId { index: header.first.prev(), term: header.term_before };
                self.pending.push_back(Event::Installed(last));
            }
            self.newest = Some(header);
        }
        (self.oldest, self.resumes_at) = (walk.first_index(), self.next.unwrap_or_default());
        self.walk = walk.starting_at(self.resumes_at.max(*self.range.start()));
        Ok(())
    }

    /// Queues an item, after the events that it reveals.
    fn take_item(&mut self, item: Item) {
        match &item {
            Item::Record { header, .. } if header.id.index < self.resumes_at => return,
            Item::Record { header, .. } => {
                self.report_truncation(Some(header.id.term));
                self.skip_to(header.id.index);
                (self.next, self.restarts) = (Some(header.id.index.next()), 0);
            }
            Item::Segment(segment) if !self.source.is_of_etcd() => {
                if segment.until.is_none_or(|until| until >= segment.header.first) {
                    self.skip_to(segment.header.first);
                }
                if self.segment.replace(segment.header) == Some(segment.header) {
                    return;
                }
            }
            Item::Damage(damage) => {
                if self.reported.contains(damage) || self.has_vanished(&damage.file) && self.continues_after(damage) {
                    return;
                }
                self.reported.extend((damage.offset == 0).then(|| damage.clone()));
            }
            _ => {}
        }
        self.pending.push_back(Event::Item(item));
    }

    /// Names the gap before `index`, if there is one.
    fn skip_to(&mut self, index: Index) {
        let index = self.end.map_or(index, |end| index.min(end.next()));
        let next = self.next.unwrap_or(index);
        let first = next.max(*self.range.start());
        if first < index && first <= *self.range.end() {
            let (last, is_removed) = (index.prev().min(*self.range.end()), self.oldest > Some(first));
            self.report_truncation(None);
            self.pending.push_back(Event::Gap(Gap { first, last, is_removed }));
        }
        self.next = Some(next.max(index));
    }

    /// Names the gap at the end of a log that has become shorter than its extent.
    fn check_end(&mut self) {
        let (Some(next), Some(end)) = (self.next, self.end) else { return };
        let (first, last) = (next.max(*self.range.start()), end.min(*self.range.end()));
        if first <= last {
            self.report_truncation(None);
            self.pending.push_back(Event::Gap(Gap::removed(first, last)));
            // If the node fills these indexes again, a refresh reports a truncation, and delivers them.
            (self.truncated, self.end) = (Some((next, last)), None);
        }
    }

    fn report_truncation(&mut self, term: Option<Term>) {
        self.pending.extend(self.truncated.take().map(|(first, last)| Event::Truncated { first, last, term }));
    }

    /// Whether a segment has left its directory. Only a listing shows that for the log of a remote node.
    fn has_vanished(&self, file: &Path) -> bool {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        layout::parse_segment_name(&name).is_some()
            && self.source.disk().list(disk::parent(file)).is_ok_and(|names| !names.iter().any(|one| *one == name))
    }

    /// Continues after a finding in a segment that has vanished. If that fails, the finding stands.
    fn continues_after(&mut self, damage: &Damage) -> bool {
        // The walk has reached its end, and misses only a segment that was begun and compacted since.
        if damage.kind == DamageKind::Missing && self.segment == self.newest {
            return true;
        }
        self.end = self.end.or_else(|| Some(Extent::of(&self.source).ok()?.last.index));
        self.restarts += 1;
        self.restarts <= RESTARTS_MAX && self.restart().is_ok()
    }
}

/// A walk whose list of files is consistent. Files that the node changes while they are listed look like damage, but
/// only real damage looks the same twice.
fn steady_walk(source: &Source) -> Result<Walk, WalkError> {
    let mut walk = source.walk()?;
    for _ in 0..RESTARTS_MAX {
        if walk.findings().is_empty() {
            break;
        }
        let snapshots = source.snapshots();
        let earlier = std::mem::replace(&mut walk, source.walk()?);
        if earlier.findings() == walk.findings() && snapshots == source.snapshots() {
            break;
        }
    }
    Ok(walk.without_later_writes())
}

impl Iterator for Reader {
    type Item = Event;

    fn next(&mut self) -> Option<Event> {
        while self.pending.is_empty() {
            let Some(item) = self.walk.next() else {
                self.check_end();
                break;
            };
            if let Item::Record { header, .. } = &item {
                let index = header.id.index;
                if matches!(self.end, Some(end) if index.0 > end.0) {
                    self.skip_to(index);
                    break;
                }
                // Nearly every item is simply the next entry.
                if matches!((self.next, self.truncated), (Some(next), None) if next.0 == index.0) {
                    (self.next, self.restarts) = (Some(index.next()), 0);
                    return Some(Event::Item(item));
                }
            }
            self.take_item(item);
        }
        self.pending.pop_front()
    }
}

impl Gap {
    /// Entries that the node has removed since the reading began.
    pub fn removed(first: Index, last: Index) -> Gap {
        Gap { first, last, is_removed: true }
    }
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let reason = if self.is_removed {
            "the node removed them before they were read"
        } else {
            "no file of this log has them intact"
        };
        write!(f, "entries {}..{} are missing: {reason}", self.first, self.last)
    }
}
