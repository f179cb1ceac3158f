//! Reads what is on disk; used by recovery (strict) and by the inspector (tolerant). One reader, two policies.
//!
//! `walk` puts the segments of a directory together into the one log that counts, and judges each bad spot: a write
//! that never completed is a torn tail, anything else is damage (R61–R63). It reports and goes on; recovery stops at
//! the first damage.
//!
//! A bad spot is a torn tail unless something shows that it was intact and synced once. Then it is damage:
//!
//! - A valid marker of the same segment follows it.
//! - A later segment continues the log after it.
//! - A marker says that the log continues in a segment, and that segment does not exist.
//! - The hard state says that the directory was closed with a longer log.
//! - The log reaches the end of its file, although the node always kept zeros after its log (`in_use`).
//!
//! Never writes, takes no lock, and works while a node is writing: a write that is under way then shows as a torn tail.

mod kept_gaps;

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use raftctl_kv::codec::RecordHeader;
use raftctl_kv::codec::record::{LINK_ORIGIN, RECORD_HEADER_BYTES};
use raftctl_raft::{Index, LogId, Term};

use crate::disk::{self, Disk, RealDisk};
use crate::hard_state::{self, LogEnd};
use crate::in_use;
use crate::layout;
use crate::scanner::{self, Expected, Piece, Scanner};
use crate::segment::{Cause, HeaderError, Marker, SEGMENT_HEADER_BYTES, SegmentHeader};
use crate::snapshot;

/// A place where the disk does not hold what this program has written, or from which something is missing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    pub file: Arc<Path>,
    /// Byte in the file.
    pub offset: u64,
    pub kind: DamageKind,
    /// One sentence without a full stop.
    pub explanation: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DamageKind {
    /// A segment's header.
    Header,
    /// A record.
    Record,
    /// A sync marker.
    Marker,
    /// The checksum is valid, but the bytes do not continue what is before them.
    Chain,
    /// A segment is missing, or bytes that should follow an offset.
    Missing,
    HardState,
    /// A snapshot file.
    Snapshot,
    /// Written by another version of this program.
    Version,
    /// The system could not read it.
    Unreadable,
}

/// One finding of the walk, in log order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Item {
    /// A segment begins; the items up to the next `Segment` are in it.
    Segment(SegmentItem),
    Record {
        file: Arc<Path>,
        offset: u64,
        header: RecordHeader,
        payload: Bytes,
    },
    Marker {
        file: Arc<Path>,
        offset: u64,
        marker: Marker,
    },
    Damage(Damage),
    /// Bytes of a write that never completed; recovery cuts them off.
    TornTail {
        file: Arc<Path>,
        offset: u64,
        length_bytes: u64,
    },
    /// Entries that a later segment replaces. They are not checked.
    Dead {
        file: Arc<Path>,
        offset: u64,
        length_bytes: u64,
        /// Sequence number of the segment that replaces them.
        replaced_by: u64,
        /// First index that is replaced.
        from: Index,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SegmentItem {
    pub file: Arc<Path>,
    pub header: SegmentHeader,
    /// Length of the file, including the zeros after the log.
    pub length_bytes: u64,
    /// Last entry of this segment that no later segment replaces; none in the newest segment.
    pub until: Option<Index>,
}

/// Why a walk could not begin.
#[derive(Debug, thiserror::Error)]
pub enum WalkError {
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
    #[error("{} is neither a data directory nor a log segment", path.display())]
    NotALog { path: PathBuf },
}

/// Iterates over the live log in index order.
#[derive(Debug)]
pub struct Walk {
    disk: Arc<dyn Disk>,
    /// The directory of the segments; none when a single segment is walked.
    log_dir: Option<PathBuf>,
    known: Known,
    /// Segments yet to be read, in log order, and the one being read in front.
    segments: VecDeque<PlannedSegment>,
    scanner: Option<Scanner>,
    /// What the next segment must continue.
    expected: Option<Expected>,
    found: VecDeque<Item>,
    foreign: Option<Foreign>,
}

/// The log of another program, whose items come from another reader: a function that gets the first index that counts.
struct Foreign {
    open: Option<OpenForeign>,
    first: Index,
    items: Box<ForeignItems>,
}

/// Items that another reader has made from the log of another program.
pub type ForeignItems = dyn Iterator<Item = Item> + Send + Sync;

type OpenForeign = Box<dyn FnOnce(Index) -> Box<ForeignItems> + Send + Sync>;

/// A segment and which part of it counts.
#[derive(Clone, Debug)]
struct PlannedSegment {
    item: SegmentItem,
    /// Sequence number of the segment that cuts this one short.
    replaced_by: u64,
    /// Whether the segment was full, so that the markers after its last record belong to the log, too.
    is_complete: bool,
    follows_gap: bool,
}

/// Walks a node's directory, its data directory or a copy of one, a bare directory of segments, or a single segment
/// file, without a lock and without writing.
///
/// # Errors
/// When there is nothing there to walk. What is found on the way is an item, not an error.
pub fn walk(path: &Path) -> Result<Walk, WalkError> {
    walk_on(Arc::new(RealDisk), path)
}

/// `walk` on any disk.
pub fn walk_on(disk: Arc<dyn Disk>, path: &Path) -> Result<Walk, WalkError> {
    let failed = |source| WalkError::Io { path: path.to_path_buf(), source };
    let Ok(names) = disk.list(path) else {
        return walk_file(disk, path);
    };
    if names.iter().any(|name| name == "log") {
        let (mut known, damage) = known_of(disk.as_ref(), &layout::hard_state_file(path)).map_err(failed)?;
        known.covered = Some(snapshot::covered(disk.as_ref(), &layout::snapshot_dir(path)).map_err(failed)?);
        known.keeps_room = in_use::keeps_room(disk.as_ref(), path).map_err(failed)?;
        known.with_kept = true;
        if in_use::is_copy(disk.as_ref(), path).map_err(failed)? {
            // The copied hard state may be older or newer than the copied log.
            (known.is_copy, known.committed) = (true, None);
        }
        return walk_directory(disk, &layout::log_dir(path), known, damage).map_err(failed);
    }
    if names.iter().any(|name| name == "data") {
        return walk_on(disk, &layout::data_dir(path));
    }
    if names.iter().any(|name| layout::parse_segment_name(name).is_some()) {
        return walk_directory(disk, path, Known::default(), None).map_err(failed);
    }
    Err(WalkError::NotALog { path: path.to_path_buf() })
}

/// Facts from other files that say how far the segments must reach.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Known {
    /// Where the log ended, if the directory was cleanly closed.
    pub(crate) clean_end: Option<LogEnd>,
    /// The last entry that a snapshot covers, zero without one; none when the snapshots are unknown.
    pub(crate) covered: Option<Index>,
    /// Whether the node always kept zeros after its log (`in_use`).
    pub(crate) keeps_room: bool,
    /// The files were copied while the node was writing, so newer segments may be missing.
    pub(crate) is_copy: bool,
    /// The last entry that the hard state knows to be committed; none if the caller itself compares the log with the
    /// hard state.
    pub(crate) committed: Option<Index>,
    /// Whether to begin with the logs that are kept beyond the log (`kept_logs`).
    pub(crate) with_kept: bool,
    /// Whether the walk ends where it first finds the end of the log, even if the node has written there since.
    pub(crate) skips_later_writes: bool,
}

/// Walks the segments in `log_dir`.
pub(crate) fn walk_directory(
    disk: Arc<dyn Disk>,
    log_dir: &Path,
    known: Known,
    damage: Option<Damage>,
) -> io::Result<Walk> {
    let mut found: VecDeque<Item> = damage.map(Item::Damage).into_iter().collect();
    let mut headers = Vec::new();
    for (path, name) in segments_in(disk.as_ref(), log_dir, known)? {
        match read_header(disk.as_ref(), &path, Some(name)) {
            Ok(item) => headers.push(item),
            Err(damage) => found.push_back(Item::Damage(damage)),
        }
    }
    headers.sort_by_key(|item| item.header.sequence);
    let leftovers = leftovers(&headers, known.covered);
    found.extend(gaps(log_dir, &headers[leftovers..], known).into_iter().map(Item::Damage));
    let counted = headers.split_off(leftovers);
    let replaced_by = counted.first().map_or(0, |item| item.header.sequence);
    let mut segments: VecDeque<PlannedSegment> =
        headers.into_iter().map(|item| PlannedSegment::dead(item, replaced_by)).collect();
    segments.extend(plan(counted));
    let origin = Expected { next: Index(1), link: Some(LINK_ORIGIN), term: Term(0) };
    let expected = first_live(&segments).is_none_or(|first| first == Index(1)).then_some(origin);
    let log_dir = Some(log_dir.to_path_buf());
    Ok(Walk { disk, log_dir, known, segments, scanner: None, expected, found, foreign: None })
}

/// A segment, with the sequence number and the first index in its name.
type NamedSegment = (Arc<Path>, (u64, Index));

/// The segments of a log. A running node moves segments to those that are kept, so one
/// may be in both lists.
fn segments_in(disk: &dyn Disk, log_dir: &Path, known: Known) -> io::Result<Vec<NamedSegment>> {
    let kept = layout::kept_dir(disk::parent(log_dir));
    let mut found = BTreeMap::new();
    let mut add = |place: &Path| -> io::Result<()> {
        for name in disk.list(place)? {
            if let Some(numbers) = layout::parse_segment_name(&name) {
                found.insert(numbers, Arc::from(place.join(name)));
            }
        }
        Ok(())
    };
    add(log_dir)?;
    if known.with_kept && disk.exists(&kept)? {
        add(&kept)?;
    }
    Ok(found.into_iter().map(|(numbers, path)| (path, numbers)).collect())
}

impl Iterator for Walk {
    type Item = Item;

    fn next(&mut self) -> Option<Item> {
        if let Some(foreign) = &mut self.foreign {
            return foreign.next();
        }
        loop {
            if let Some(item) = self.found.pop_front() {
                return Some(item);
            }
            if self.segments.is_empty() {
                let committed = self.known.committed.take()?;
                return self.contradiction(committed).map(Item::Damage);
            }
            if let Err(error) = self.advance() {
                let file = self.segments.front().expect("a segment was being read").item.file.clone();
                let offset = self.scanner.as_ref().map_or(0, Scanner::position);
                self.report_damage(&file, offset, DamageKind::Unreadable, error.to_string());
                if self.resume().is_err() {
                    self.skip_segment();
                }
            }
        }
    }
}

impl Foreign {
    fn next(&mut self) -> Option<Item> {
        if let Some(open) = self.open.take() {
            self.items = open(self.first);
        }
        self.items.next()
    }
}

impl fmt::Debug for Foreign {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Foreign").field("first", &self.first).finish_non_exhaustive()
    }
}

impl Walk {
    /// A walk over the log of another program with these files. `open` returns its items, and may leave out those before
    /// the index that it gets.
    pub fn foreign(
        disk: Arc<dyn Disk>,
        segments: Vec<SegmentItem>,
        open: impl FnOnce(Index) -> Box<ForeignItems> + Send + Sync + 'static,
    ) -> Walk {
        let foreign = Foreign { open: Some(Box::new(open)), first: Index(0), items: Box::new(std::iter::empty()) };
        let planned = |item| PlannedSegment { item, replaced_by: 0, is_complete: true, follows_gap: false };
        Walk {
            disk,
            log_dir: None,
            known: Known::default(),
            segments: segments.into_iter().map(planned).collect(),
            scanner: None,
            expected: None,
            found: VecDeque::new(),
            foreign: Some(foreign),
        }
    }

    /// The segments that are still to be read, in log order.
    pub fn segments(&self) -> impl Iterator<Item = &SegmentItem> {
        self.segments.iter().map(|planned| &planned.item)
    }

    /// The items that were found but not returned yet. Before the first one, that is the damage in the list of files.
    pub fn findings(&self) -> &VecDeque<Item> {
        &self.found
    }

    /// The first index of the oldest segment that is still valid, even if it holds no entry.
    pub fn first_index(&self) -> Option<Index> {
        first_live(&self.segments)
    }

    /// Leaves out the segments in which everything that counts is before `first`: they are neither read nor judged.
    #[must_use]
    pub fn starting_at(mut self, first: Index) -> Walk {
        if let Some(foreign) = &mut self.foreign {
            foreign.first = first;
        }
        while self.segments.front().is_some_and(|planned| planned.item.until.is_some_and(|until| until < first)) {
            self.segments.pop_front();
            self.expected = None;
        }
        self
    }

    /// Ends where the walk first finds the end of the log. Checking that end takes a while, so otherwise a node that
    /// writes steadily could keep the walk going until the segment is full.
    #[must_use]
    pub fn without_later_writes(mut self) -> Walk {
        self.known.skips_later_writes = true;
        self
    }

    /// Leaves out the older segments that the node only keeps for users (`kept_logs`).
    #[must_use]
    pub fn without_kept(mut self) -> Walk {
        let Some(log_dir) = &self.log_dir else { return self };
        while self.segments.front().is_some_and(|planned| planned.item.file.parent() != Some(log_dir)) {
            self.segments.pop_front();
            self.expected = None;
        }
        self
    }

    /// Reads a little further; puts what it finds into `found`.
    fn advance(&mut self) -> io::Result<()> {
        let planned = self.segments.front().expect("there is a segment to read").clone();
        let Some(scanner) = &mut self.scanner else {
            return self.enter(&planned);
        };
        let file = planned.item.file.clone();
        if planned.item.until.is_some_and(|until| scanner.expected.next > until) {
            return self.leave(&planned);
        }
        match scanner.step()? {
            Piece::Record { offset, header, record } => {
                let payload = record.slice(RECORD_HEADER_BYTES..);
                self.found.push_back(Item::Record { file, offset, header, payload });
                self.check_clean_end(&planned, offset)
            }
            Piece::Marker(marker) => {
                self.found.push_back(Item::Marker { file, offset: marker.offset, marker });
                if marker.continued && self.segments.len() == 1 {
                    return self.missing_successor(&planned, &marker);
                }
                self.check_clean_end(&planned, marker.offset)
            }
            Piece::Nothing { offset } => {
                let explanation = "zeros, or the end of the file".to_owned();
                self.judge(&planned, offset, DamageKind::Missing, explanation)
            }
            Piece::Bad { offset, kind, explanation } => self.judge(&planned, offset, kind, explanation),
        }
    }

    fn enter(&mut self, planned: &PlannedSegment) -> io::Result<()> {
        let SegmentItem { file, header, until, .. } = &planned.item;
        self.found.push_back(Item::Segment(planned.item.clone()));
        self.expected.take_if(|_| planned.follows_gap);
        if until.is_some_and(|until| until < header.first) {
            let handle = self.disk.open(file)?;
            let offset = SEGMENT_HEADER_BYTES as u64;
            self.report_dead(planned, offset, scanner::used_bytes(handle.as_ref(), offset)?);
            self.segments.pop_front();
            return Ok(());
        }
        let begins = Expected::from_header(header);
        if let Some(expected) = self.expected
            && expected != begins
        {
            let explanation = format!(
                "the segment begins with entry {} after one of term {} and checksum {:08x}, but the log before it \
                 ends before entry {} with term {} and checksum {:08x}",
                begins.next,
                begins.term,
                begins.link.unwrap_or_default(),
                expected.next,
                expected.term,
                expected.link.unwrap_or_default(),
            );
            self.report_damage(file, 0, DamageKind::Chain, explanation);
        }
        self.scanner = Some(Scanner::new(self.disk.open(file)?, header));
        Ok(())
    }

    /// Everything that counts in a segment has been read: checks what follows it.
    fn leave(&mut self, planned: &PlannedSegment) -> io::Result<()> {
        let scanner = self.scanner.as_mut().expect("a segment is being read");
        let file = &planned.item.file;
        if !planned.is_complete {
            let offset = scanner.position();
            let length = scanner::used_bytes(scanner.file.as_ref(), offset)?;
            return self.finish(|walk| walk.report_dead(planned, offset, length));
        }
        match scanner.step()? {
            Piece::Marker(marker) => {
                self.found.push_back(Item::Marker { file: file.clone(), offset: marker.offset, marker });
                Ok(())
            }
            Piece::Bad { offset, kind, explanation } if self.known.clean_end.is_some() => {
                self.finish(|walk| walk.report_damage(file, offset, kind, explanation))
            }
            // If this was one more record, `enter` finds that the next segment does not continue the log.
            _ => self.finish(|_| ()),
        }
    }

    /// Decides whether a place without a valid record is the end of the log, a torn tail, or damage.
    fn judge(
        &mut self,
        planned: &PlannedSegment,
        offset: u64,
        kind: DamageKind,
        explanation: String,
    ) -> io::Result<()> {
        let SegmentItem { file, header, until, .. } = &planned.item;
        let scanner = self.scanner.as_mut().expect("a segment is being read");
        if kind == DamageKind::Version {
            self.report_damage(file, offset, kind, explanation);
            return self.resume();
        }
        if let Some(until) = until {
            let because =
                format!("{explanation}; the log continues to entry {until} before a later segment takes over");
            self.report_damage(file, offset, kind, because);
            return self.resume();
        }
        if let Some(end) = self.known.clean_end {
            if end == (LogEnd { sequence: header.sequence, offset }) {
                return self.finish(|_| ());
            }
            self.report_damage(
                file,
                offset,
                kind,
                format!("{explanation}; the directory was closed with the log ending at {end}"),
            );
            return self.resume();
        }
        let marker = scanner.find_marker()?;
        let length_bytes = scanner::used_bytes(scanner.file.as_ref(), offset)?;
        // The length is read last: a running node makes the file longer before it writes records there.
        let file_bytes = scanner.file.length_bytes()?;
        let is_cut = self.known.keeps_room && file_bytes < offset + length_bytes + in_use::ROOM_BYTES;
        if length_bytes == 0 && marker.is_none() && !is_cut {
            return self.finish(|_| ());
        }
        if scanner.is_complete_now()? {
            let has_ended = kind == DamageKind::Missing && self.known.skips_later_writes;
            return if has_ended { self.finish(|_| ()) } else { Ok(()) };
        }
        if let Some(marker) = marker {
            let because = format!("{explanation}; the marker at byte {} says that this was synced", marker.offset);
            self.report_damage(file, offset, kind, because);
            return self.resume();
        }
        if is_cut {
            let because = format!(
                "the file ends after {file_bytes} bytes, without the reserved space at the end of every log: its end is missing"
            );
            self.report_damage(file, offset, DamageKind::Missing, because);
            return self.resume();
        }
        let file = file.clone();
        self.finish(|walk| walk.found.push_back(Item::TornTail { file, offset, length_bytes }))
    }

    /// Continues after damage with the next piece that can be recognised, or with the next segment.
    fn resume(&mut self) -> io::Result<()> {
        let is_resumed = self.scanner.as_mut().map(Scanner::resume).transpose()?;
        if is_resumed != Some(true) {
            self.skip_segment();
        }
        Ok(())
    }

    fn skip_segment(&mut self) {
        self.segments.pop_front();
        self.scanner = None;
        self.expected = None;
    }

    /// Reports damage if a record or marker lies after the end that the hard state of a closed directory names.
    fn check_clean_end(&mut self, planned: &PlannedSegment, offset: u64) -> io::Result<()> {
        let position = self.scanner.as_ref().expect("a segment is being read").position();
        if let Some(end) = self.known.clean_end
            && planned.item.header.sequence == end.sequence
            && position > end.offset
        {
            let explanation = format!("the log continues, but the directory was closed with it ending at {end}");
            self.report_damage(&planned.item.file, offset, DamageKind::Chain, explanation);
            return self.finish(|_| ());
        }
        Ok(())
    }

    /// Ends the newest segment, whose marker says that the log continues in another one. That segment may be missing,
    /// or may have been created since the walk began.
    fn missing_successor(&mut self, planned: &PlannedSegment, marker: &Marker) -> io::Result<()> {
        let next = planned.item.header.sequence + 1;
        // The kept segments continue in the log, which is another directory.
        let is_kept = |dir: &PathBuf| std::path::absolute(dir).is_ok_and(|dir| dir.ends_with(layout::files::KEPT.name));
        let Some(log_dir) = self.log_dir.as_ref().filter(|dir| !is_kept(dir)) else {
            return self.finish(|_| ());
        };
        let names = self.disk.list(log_dir)?;
        let is_there = names.iter().filter_map(|name| layout::parse_segment_name(name)).any(|(found, _)| found == next);
        let file = planned.item.file.clone();
        self.finish(|walk| {
            if !is_there && !walk.known.is_copy {
                let explanation = format!("the log continues in segment {next}, which is missing");
                walk.report_damage(&file, marker.offset, DamageKind::Missing, explanation);
            }
        })
    }

    /// The contradiction between the end of the log and the hard state, if there is one; none after damage, which was
    /// reported already. Reads the durable term only now: the log of a running node may have reached a later one since
    /// the walk began.
    fn contradiction(&self, committed: Index) -> Option<Damage> {
        let end = self.expected?;
        let last = LogId { index: end.next.prev(), term: end.term };
        let hard_state = layout::hard_state_file(disk::parent(self.log_dir.as_ref()?));
        if committed > last.index {
            return Some(Damage::new(&hard_state, 0, DamageKind::Missing, lost_end(committed, last)));
        }
        let durable = hard_state::inspect_on(self.disk.as_ref(), &hard_state).ok()?.choose().ok()?.slot.hard_state.term;
        let explanation =
            format!("the log ends with {last}, but the durable term is {durable}: the hard state was lost");
        (last.term > durable).then(|| Damage::new(&hard_state, 0, DamageKind::HardState, explanation))
    }

    /// Ends the segment being read, whose last entry the next one must continue.
    fn finish(&mut self, report: impl FnOnce(&mut Walk)) -> io::Result<()> {
        self.expected = self.scanner.take().map(|scanner| scanner.expected);
        self.segments.pop_front();
        report(self);
        Ok(())
    }

    fn report_dead(&mut self, planned: &PlannedSegment, offset: u64, length_bytes: u64) {
        if length_bytes > 0 {
            let from = planned.item.until.expect("only a segment that is cut short has dead entries").next();
            let (file, replaced_by) = (planned.item.file.clone(), planned.replaced_by);
            self.found.push_back(Item::Dead { file, offset, length_bytes, replaced_by, from });
        }
    }

    fn report_damage(&mut self, file: &Path, offset: u64, kind: DamageKind, explanation: String) {
        self.found.push_back(Item::Damage(Damage::new(file, offset, kind, explanation)));
    }
}

/// Explanation for a log that ends before an entry that is known to be committed.
pub(crate) fn lost_end(committed: Index, last: LogId) -> String {
    format!("entries up to {committed} were committed, but the log ends with {last}: its end was lost")
}

fn walk_file(disk: Arc<dyn Disk>, path: &Path) -> Result<Walk, WalkError> {
    let file: Arc<Path> = Arc::from(path);
    let handle = disk.open(path).map_err(|source| WalkError::Io { path: path.to_path_buf(), source })?;
    let mut magic = [0; 8];
    let length = handle.read_at(&mut magic, 0).map_err(|source| WalkError::Io { path: path.to_path_buf(), source })?;
    let has_segment_name =
        file.file_name().is_some_and(|name| layout::parse_segment_name(&name.to_string_lossy()).is_some());
    if !has_segment_name && magic[..length] != super::segment::SEGMENT_MAGIC {
        return Err(WalkError::NotALog { path: path.to_path_buf() });
    }
    let mut walk = Walk {
        disk: disk.clone(),
        log_dir: None,
        known: Known::default(),
        segments: VecDeque::new(),
        scanner: None,
        expected: None,
        found: VecDeque::new(),
        foreign: None,
    };
    match read_header(disk.as_ref(), &file, None) {
        Ok(item) => walk.segments.extend(plan(vec![item])),
        Err(damage) => walk.found.push_back(Item::Damage(damage)),
    }
    Ok(walk)
}

/// What the hard state says of the log, or what is wrong with it.
fn known_of(disk: &dyn Disk, path: &Path) -> io::Result<(Known, Option<Damage>)> {
    if !disk.exists(path)? {
        let explanation = "there is no hard state beside the log".to_owned();
        return Ok((Known::default(), Some(Damage::new(path, 0, DamageKind::Missing, explanation))));
    }
    let inspection = hard_state::inspect_on(disk, path)?;
    match inspection.choose() {
        Ok(chosen) => {
            let (clean_end, committed) = (inspection.clean_end(&chosen), Some(chosen.slot.commit_hint));
            Ok((Known { clean_end, committed, ..Known::default() }, None))
        }
        Err(damage) => Ok((Known::default(), Some(damage))),
    }
}

fn read_header(disk: &dyn Disk, path: &Arc<Path>, name: Option<(u64, Index)>) -> Result<SegmentItem, Damage> {
    let unreadable = |error: io::Error| Damage::new(path, 0, DamageKind::Unreadable, error.to_string());
    let file = disk.open(path).map_err(unreadable)?;
    let mut block = vec![0; SEGMENT_HEADER_BYTES];
    let length = file.read_at(&mut block, 0).map_err(unreadable)?;
    let header = SegmentHeader::decode(&block[..length]).map_err(|error| {
        let kind = if matches!(error, HeaderError::Version { .. }) { DamageKind::Version } else { DamageKind::Header };
        Damage::new(path, 0, kind, error.to_string())
    })?;
    if name.is_some_and(|name| name != (header.sequence, header.first)) {
        let is = layout::segment_name(header.sequence, header.first);
        let explanation = format!("by its header this segment is {is}");
        return Err(Damage::new(path, 0, DamageKind::Header, explanation));
    }
    let length_bytes = file.length_bytes().map_err(unreadable)?;
    Ok(SegmentItem { file: path.clone(), header, length_bytes, until: None })
}

/// Number of segments at the front that an interrupted compaction has left over: a gap in the sequence numbers follows
/// them, and a snapshot covers all entries before the segments after the gap.
fn leftovers(items: &[SegmentItem], covered: Option<Index>) -> usize {
    let is_gap = |pair: &[SegmentItem]| pair[0].header.sequence + 1 != pair[1].header.sequence;
    let Some(last_gap) = items.windows(2).rposition(is_gap) else { return 0 };
    let begins = first_live(&plan(items[last_gap + 1..].to_vec()));
    match (begins, covered) {
        (Some(begins), Some(covered)) if begins <= covered.next() => last_gap + 1,
        _ => 0,
    }
}

/// Index of the first entry that no later segment replaces, or of the next entry if the log is empty.
fn first_live(segments: &VecDeque<PlannedSegment>) -> Option<Index> {
    let live =
        segments.iter().find(|planned| planned.item.until.is_none_or(|until| until >= planned.item.header.first));
    live.map(|planned| planned.item.header.first)
}

/// Segments that are missing from a run, or do not belong to it.
fn gaps(log_dir: &Path, items: &[SegmentItem], known: Known) -> Vec<Damage> {
    let mut damages = Vec::new();
    let first = first_live(&plan(items.to_vec())).unwrap_or(Index(1));
    if let Some(covered) = known.covered
        && first > covered.next()
    {
        let explanation = format!("the log begins with entry {first}, but the snapshots end with entry {covered}");
        damages.push(Damage::new(&items[0].file, 0, DamageKind::Missing, explanation));
    }
    let mut expected = items.first().map_or(1, |item| item.header.sequence);
    for item in items {
        if item.header.sequence != expected {
            let explanation = format!("segment {} follows, but segment {expected} is missing", item.header.sequence);
            damages.push(Damage::new(&item.file, 0, DamageKind::Missing, explanation));
        }
        let owner = |header: &SegmentHeader| (header.cluster_id, header.node, header.storage);
        if owner(&item.header) != owner(&items[0].header) {
            let explanation = "the segment belongs to another data directory".to_owned();
            damages.push(Damage::new(&item.file, 0, DamageKind::Header, explanation));
        }
        expected = item.header.sequence + 1;
    }
    let last = expected - 1;
    if let Some(end) = known.clean_end
        && end.sequence != last
    {
        let explanation =
            format!("the directory was closed with the log ending at {end}, but the last segment is {last}");
        damages.push(Damage::new(log_dir, 0, DamageKind::Missing, explanation));
    } else if items.is_empty() {
        damages.push(Damage::new(log_dir, 0, DamageKind::Missing, "there are no segments".to_owned()));
    }
    damages
}

/// Decides which part of each segment counts: a later segment replaces everything from its first index on.
fn plan(items: Vec<SegmentItem>) -> VecDeque<PlannedSegment> {
    let mut planned = VecDeque::new();
    let mut cut: Option<(Index, u64)> = None;
    let mut reset: Option<u64> = None;
    let mut successor: Option<SegmentHeader> = None;
    for mut item in items.into_iter().rev() {
        let header = item.header;
        if let Some(replaced_by) = reset {
            planned.push_front(PlannedSegment::dead(item, replaced_by));
            continue;
        }
        if header.cause == Cause::Reset {
            reset = Some(header.sequence);
        }
        item.until = cut.map(|(from, _)| from.prev());
        let is_complete = successor
            .is_some_and(|next| next.cause == Cause::Rolled && cut.is_some_and(|(from, _)| from == next.first));
        let replaced_by = cut.map_or(0, |(_, sequence)| sequence);
        planned.push_front(PlannedSegment { item, replaced_by, is_complete, follows_gap: false });
        if cut.is_none_or(|(from, _)| header.first <= from) {
            cut = Some((header.first, header.sequence));
        }
        successor = Some(header);
    }
    planned
}

impl PlannedSegment {
    /// A segment of which nothing counts.
    fn dead(mut item: SegmentItem, replaced_by: u64) -> PlannedSegment {
        item.until = Some(Index(0));
        PlannedSegment { item, replaced_by, is_complete: false, follows_gap: false }
    }
}

impl Damage {
    pub(crate) fn new(file: &Path, offset: u64, kind: DamageKind, explanation: String) -> Damage {
        Damage { file: Arc::from(file), offset, kind, explanation }
    }
}

impl DamageKind {
    pub const fn word(self) -> &'static str {
        match self {
            DamageKind::Header => "header",
            DamageKind::Record => "record",
            DamageKind::Marker => "marker",
            DamageKind::Chain => "chain",
            DamageKind::Missing => "missing",
            DamageKind::HardState => "hard state",
            DamageKind::Snapshot => "snapshot",
            DamageKind::Version => "version",
            DamageKind::Unreadable => "unreadable",
        }
    }
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at byte {}: {}: {}", self.file.display(), self.offset, self.kind.word(), self.explanation)
    }
}
