//! Where entries are in the log files, shared between the one writer and any number of readers; and reading them back.
//!
//! The map holds one place per 64 KiB of log, so that it stays small (16 bytes for some 200 entries); a reader scans
//! from there. It has only entries that are durable and not replaced: a truncation cuts the map. A reader that has
//! looked up a place just before a truncation still reads the old bytes, which are never overwritten. So callers must
//! check the terms of the entries that they get.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, RwLock};

use bytes::{Bytes, BytesMut};
use raftctl_raft::{Index, StorageId, Term};

use crate::disk::Disk;
use crate::kept_logs::LogBegin;
use crate::reader::{Damage, DamageKind};
use crate::scanner::{Expected, Piece, Scanner};
use crate::wal::Tip;

/// Log bytes between two places in the map.
const STRIDE_BYTES: u64 = 64 * 1024;

/// Bytes read from a file at once. Few, because a leader reads only about as much as fits into its next message to a
/// peer.
const READ_CHUNK_BYTES: usize = 256 * 1024;

/// Why entries could not be read.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    #[error("entries {first} to {last} were asked for, but the log holds {have_first} to {have_last}")]
    OutOfRange { first: Index, last: Index, have_first: Index, have_last: Index },
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
    #[error("damaged: {0}")]
    Damaged(Damage),
}

/// Reads entries back from the log files, from any thread, while writing goes on.
#[derive(Clone, Debug)]
pub struct LogReader {
    disk: Arc<dyn Disk>,
    storage: StorageId,
    positions: Arc<Positions>,
}

/// The map, behind a lock that is held only to look up or to change it, never while a file is touched.
#[derive(Debug, Default)]
pub(crate) struct Positions(RwLock<Vec<MappedSegment>>);

/// One segment's part of the map.
#[derive(Debug)]
struct MappedSegment {
    path: Arc<Path>,
    sequence: u64,
    first: Index,
    /// The entry before `first`; for the oldest segment, the one after which the log begins.
    before: Tip,
    /// Last entry that is durable and not replaced; the one before `first` when there is none.
    last: Index,
    /// Entries and their offsets, rising; the first is the segment's first entry.
    places: Vec<(Index, u64)>,
}

/// Where reading begins.
struct Start {
    path: Arc<Path>,
    sequence: u64,
    index: Index,
    offset: u64,
    /// Last entry of that segment.
    last: Index,
}

impl LogReader {
    pub(crate) fn new(disk: Arc<dyn Disk>, storage: StorageId, positions: Arc<Positions>) -> LogReader {
        LogReader { disk, storage, positions }
    }

    /// Consecutive whole records from `first` on, up to `last` at most: as many as fit into `max_bytes`, but at least
    /// one. Never more than the rest of a segment. Checksums are verified; the caller checks terms.
    ///
    /// # Errors
    /// `OutOfRange` when some of these entries are not durable or were replaced. `Damaged` and `Io` are the disk's
    /// fault.
    pub fn read(&self, first: Index, last: Index, max_bytes: usize) -> Result<Bytes, ReadError> {
        let start = self.positions.find(first, last)?;
        let path = start.path.clone();
        match self.read_from(&start, first, last.min(start.last), max_bytes) {
            Ok(records) => Ok(records),
            Err(Failure::Damaged(damage)) => Err(ReadError::Damaged(damage)),
            Err(Failure::Io(source)) => {
                if source.kind() == io::ErrorKind::NotFound {
                    // The segment may have been removed since it was looked up; then the map no longer has these
                    // entries.
                    self.positions.find(first, last)?;
                }
                Err(ReadError::Io { path: path.to_path_buf(), source })
            }
        }
    }

    /// The first and the last index that can be read; the last is the one before the first when there are none.
    pub fn range(&self) -> (Index, Index) {
        self.positions.range()
    }

    fn read_from(&self, start: &Start, first: Index, last: Index, max_bytes: usize) -> Result<Bytes, Failure> {
        let file = self.disk.open(&start.path)?;
        let expected = Expected { next: start.index, link: None, term: Term(0) };
        let chunk_bytes = READ_CHUNK_BYTES;
        let mut scanner = Scanner::from_middle(file, self.storage, start.sequence, start.offset, expected, chunk_bytes);
        let mut records = BytesMut::new();
        while scanner.expected.next <= last {
            match scanner.step()? {
                Piece::Record { header, .. } if header.id.index < first => {}
                Piece::Record { record, .. } => {
                    if !records.is_empty() && records.len() + record.len() > max_bytes {
                        break;
                    }
                    records.extend_from_slice(&record);
                }
                Piece::Marker(_) => {}
                Piece::Nothing { offset } => {
                    let explanation = format!("entry {} no longer exists", scanner.expected.next);
                    return Err(Failure::Damaged(Damage::new(&start.path, offset, DamageKind::Missing, explanation)));
                }
                Piece::Bad { offset, kind, explanation } => {
                    return Err(Failure::Damaged(Damage::new(&start.path, offset, kind, explanation)));
                }
            }
        }
        assert!(!records.is_empty(), "a range that is in the map holds at least one record");
        Ok(records.freeze())
    }
}

enum Failure {
    Io(io::Error),
    Damaged(Damage),
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Failure {
        Failure::Io(error)
    }
}

impl Positions {
    /// Adds an empty segment after the others, which replaces everything from its first entry on.
    pub(crate) fn open_segment(&self, path: Arc<Path>, sequence: u64, before: Tip) {
        let first = before.id.index.next();
        let mut map = self.0.write().expect("no holder of the lock panics");
        map.retain(|segment| segment.first < first);
        for segment in map.iter_mut() {
            segment.last = segment.last.min(first.prev());
            segment.places.retain(|(index, _)| *index < first);
        }
        map.push(MappedSegment { path, sequence, first, before, last: first.prev(), places: Vec::new() });
    }

    /// Forgets all segments. The log then begins with the next one that is opened.
    pub(crate) fn clear(&self) {
        self.0.write().expect("no holder of the lock panics").clear();
    }

    /// Forgets the segments without an entry after `index`, but never the newest; gives the sequence number of the
    /// oldest one that is left.
    pub(crate) fn compact(&self, index: Index) -> u64 {
        let mut map = self.0.write().expect("no holder of the lock panics");
        let older = map.len().saturating_sub(1);
        let count = map.iter().take(older).take_while(|segment| segment.last <= index).count();
        map.drain(..count);
        map.first().expect("a log has a segment").sequence
    }

    /// Makes what was written to the newest segment readable: its last entry, and places in it.
    pub(crate) fn publish(&self, last: Index, places: &mut Vec<(Index, u64)>) {
        let mut map = self.0.write().expect("no holder of the lock panics");
        let newest = map.last_mut().expect("a segment is opened before it is written");
        newest.last = last;
        newest.places.append(places);
    }

    /// The last entry in the segments up to this one; zero if the log begins after them.
    pub(crate) fn last_in(&self, sequence: u64) -> Index {
        let map = self.0.read().expect("no holder of the lock panics");
        map.iter().rfind(|segment| segment.sequence <= sequence).map_or(Index(0), |segment| segment.last)
    }

    /// The oldest segment.
    pub(crate) fn begin(&self) -> Option<LogBegin> {
        let map = self.0.read().expect("no holder of the lock panics");
        let MappedSegment { path, sequence, first, .. } = map.first()?;
        Some(LogBegin { path: path.clone(), sequence: *sequence, first: *first })
    }

    /// The entry after which the log begins.
    pub(crate) fn origin(&self) -> Tip {
        self.0.read().expect("no holder of the lock panics").first().map_or(Tip::ORIGIN, |segment| segment.before)
    }

    pub(crate) fn range(&self) -> (Index, Index) {
        let map = self.0.read().expect("no holder of the lock panics");
        match (map.first(), map.last()) {
            (Some(first), Some(last)) => (first.first, last.last),
            _ => (Index(1), Index(0)),
        }
    }

    fn find(&self, first: Index, last: Index) -> Result<Start, ReadError> {
        let (have_first, have_last) = self.range();
        let out_of_range = ReadError::OutOfRange { first, last, have_first, have_last };
        if first > last || first < have_first {
            return Err(out_of_range);
        }
        let map = self.0.read().expect("no holder of the lock panics");
        let next = map.partition_point(|segment| segment.first <= first);
        let Some(segment) = next.checked_sub(1).map(|at| &map[at]) else { return Err(out_of_range) };
        let have_last = map.last().map_or(have_last, |segment| segment.last);
        if last > have_last || first > segment.last {
            return Err(out_of_range);
        }
        let next = segment.places.partition_point(|(index, _)| *index <= first);
        let (index, offset) = segment.places[next.checked_sub(1).expect("the first entry of a segment has a place")];
        Ok(Start { path: segment.path.clone(), sequence: segment.sequence, index, offset, last: segment.last })
    }
}

/// Chooses which entries of a segment get a place in the map.
#[derive(Debug, Default)]
pub(crate) struct Strides {
    /// Offset of the newest place; none in a segment without one.
    newest: Option<u64>,
    /// Entries that are chosen, but not yet in the map.
    pub(crate) chosen: Vec<(Index, u64)>,
}

impl Strides {
    pub(crate) fn note(&mut self, index: Index, offset: u64) {
        if self.newest.is_none_or(|newest| offset >= newest + STRIDE_BYTES) {
            self.newest = Some(offset);
            self.chosen.push((index, offset));
        }
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::LogId;

    use super::*;

    fn open(positions: &Positions, sequence: u64, before: u64) {
        let before = Tip { id: LogId::new(before, 1), check: 0 };
        positions.open_segment(Arc::from(Path::new("segment")), sequence, before);
    }

    /// The segment in which reading begins, the entry there, and the last one of that segment.
    fn found(positions: &Positions, first: u64, last: u64) -> Option<(u64, u64, u64)> {
        let start = positions.find(Index(first), Index(last)).ok()?;
        Some((start.sequence, start.index.0, start.last.0))
    }

    #[test]
    fn durable_entries_are_found_from_the_nearest_noted_place_before_them() {
        let positions = Positions::default();
        open(&positions, 1, 0);
        positions.publish(Index(4), &mut vec![(Index(1), 4_096)]);
        open(&positions, 2, 4);
        positions.publish(Index(8), &mut vec![(Index(5), 4_096), (Index(7), 90_000)]);
        for (first, last, expected) in [
            (1, 1, Some((1, 1, 4))),
            (4, 8, Some((1, 1, 4))),
            (5, 5, Some((2, 5, 8))),
            (6, 8, Some((2, 5, 8))),
            (7, 8, Some((2, 7, 8))),
            (0, 1, None),
            (3, 2, None),
            (8, 9, None),
            (9, 9, None),
        ] {
            assert_eq!(found(&positions, first, last), expected, "{first} to {last}");
        }
        // The entries from 7 on are replaced.
        open(&positions, 3, 6);
        assert_eq!((found(&positions, 6, 6), found(&positions, 6, 7)), (Some((2, 5, 6)), None));
        positions.publish(Index(7), &mut vec![(Index(7), 4_096)]);
        assert_eq!((found(&positions, 6, 7), found(&positions, 7, 7)), (Some((2, 5, 6)), Some((3, 7, 7))));
        assert_eq!([3, 4, 99].map(|index| positions.compact(Index(index))), [1, 2, 3], "the newest one stays");
        assert_eq!(positions.range(), (Index(7), Index(7)));
    }

    #[test]
    fn the_map_has_one_place_for_each_stride() {
        let mut strides = Strides::default();
        let begin = 4_096;
        let offsets = [begin, begin + 1, begin + STRIDE_BYTES - 1, begin + STRIDE_BYTES, begin + STRIDE_BYTES + 1];
        (1..).zip(offsets).for_each(|(index, offset)| strides.note(Index(index), offset));
        assert_eq!(strides.chosen, [(Index(1), begin), (Index(4), begin + STRIDE_BYTES)]);
    }
}
