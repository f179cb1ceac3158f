//! Appends records to segments: at most one write, one sync and one marker for everything that is handed over at once.
//!
//! ```text
//! write   [records of all batches, one piece]
//! sync    everything up to here is durable               `persist`: now clients and peers get their answers
//! mark    [marker]                                       `finish`: 48 bytes, durable with the next sync
//! ```
//!
//! Zeros are written ahead of the log, because a sync takes longer when the file has grown. A log that is written fast
//! has a whole segment of zeros ahead (`preallocated`). A new segment is prepared under a temporary name and renamed,
//! so it exists completely or not at all. That makes a truncation atomic.
//!
//! Any error leaves the log in doubt: the caller must not use it again (R60).

use std::collections::VecDeque;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock, Mutex};

use bytes::Bytes;
use raftctl_kv::codec::record::{LINK_ORIGIN, RecordHeader};
use raftctl_raft::{Index, LogId};

use crate::aligned_buffer::{AlignedBuffer, BLOCK_BYTES};
use crate::disk::{self, Disk, DiskFile, Stopwatch};
use crate::disk_space::DiskSpace;
use crate::hard_state::LogEnd;
use crate::in_use;
use crate::journal::{JournalOptions, WriteError};
use crate::kept_logs::{self, KeptLogs, LogBegin};
use crate::layout::{self, SyncMode};
use crate::positions::{LogReader, Positions, Strides};
use crate::preallocated::PreallocatedSegment;
use crate::recovery::DirectoryMeta;
use crate::segment::{Cause, MARKER_BYTES, Marker, SEGMENT_HEADER_BYTES, SegmentHeader};
use crate::segment_writer::SegmentWriter;

/// Bytes of zeros that are written ahead of the log at a time.
pub(crate) const ZEROED_AHEAD_BYTES: u64 = 1024 * 1024;

/// Room after every batch: for its marker, and for the one that says that the log goes on elsewhere or is closed.
const MARKERS_BYTES: u64 = 2 * MARKER_BYTES as u64;

/// Shortest distance from the end of a batch to the end of the file: some room is always left (`in_use`).
pub(crate) const AHEAD_BYTES: u64 = MARKERS_BYTES + in_use::ROOM_BYTES;

/// While the second half of a segment fills, the next segment is prepared this many times as fast. So it is ready before
/// the current one is full.
const SPARE_PACE: u64 = 3;

/// Maximum number of old segments that are removed at a time, after a group of writes or while there is none: removing
/// takes time, and commits wait for it.
pub(crate) const REMOVALS_PER_GROUP_MAX: usize = 2;

/// Maximum number of syncs that `SyncLatency` remembers one by one.
const LATENCIES_MAX: usize = 1024;

/// Upper bounds of the classes into which `SyncLatency` sorts syncs, in microseconds. One more class has all slower
/// syncs. The classes reach from a fast drive to a disk on which an election may fail.
pub const SYNC_CLASSES_MICROS: [u32; 16] = [
    50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000, 1_000_000, 2_500_000,
    10_000_000,
];

/// The last entry of a log: its id, and the checksum with which the next entry must continue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Tip {
    pub(crate) id: LogId,
    pub(crate) check: u32,
}

impl Tip {
    /// The tip of an empty log.
    pub(crate) const ORIGIN: Tip = Tip { id: LogId::ZERO, check: LINK_ORIGIN };
}

/// The open log.
#[derive(Debug)]
pub(crate) struct Wal {
    disk: Arc<dyn Disk>,
    log_dir: PathBuf,
    options: JournalOptions,
    meta: DirectoryMeta,
    current: CurrentSegment,
    /// The last entry appended, written or not.
    tip: Tip,
    commit_hint: Index,
    /// Appended and not yet written.
    pending: Vec<Bytes>,
    pending_bytes: u64,
    strides: Strides,
    positions: Arc<Positions>,
    reader: LogReader,
    latency: Arc<SyncLatency>,
    /// If set, knows whether the disk has free space, and frees the reserve when the disk is full.
    pub(crate) room: Option<Arc<DiskSpace>>,
    /// Whether the records that were synced last have no marker after them yet.
    is_unmarked: bool,
    /// Segments that nothing needs any more, the oldest first.
    removable: VecDeque<PathBuf>,
    /// If set, keeps these segments for users who go back to an earlier moment.
    pub(crate) kept: Option<KeptLogs>,
    /// The file for the next segment, prepared once the current one is half full.
    spare: Option<PreallocatedSegment>,
    /// Sequence number of the last segment during which the log has decided whether to prepare a spare. It decides once
    /// for each.
    spare_considered_in: u64,
}

/// The segment being written.
#[derive(Debug)]
pub(crate) struct CurrentSegment {
    pub(crate) writer: SegmentWriter,
    pub(crate) path: Arc<Path>,
    pub(crate) sequence: u64,
    pub(crate) first: Index,
    /// Where the next byte goes.
    pub(crate) position: u64,
    /// Everything from `position` up to here is zero.
    pub(crate) zeroed_to: u64,
}

/// A log that recovery has read, ready to be continued.
#[derive(Debug)]
pub(crate) struct ResumedLog {
    pub(crate) current: CurrentSegment,
    pub(crate) tip: Tip,
    pub(crate) commit_hint: Index,
    pub(crate) positions: Arc<Positions>,
    pub(crate) strides: Strides,
}

/// Durations of recent syncs, shared with the code that reports them.
#[derive(Debug, Default)]
pub struct SyncLatency(Mutex<Recent>);

#[derive(Debug, Default)]
struct Recent {
    micros: Vec<u32>,
    /// Index in `micros` at which the next sync is noted.
    next: usize,
    all: SyncCounts,
}

/// All syncs since the log was opened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SyncCounts {
    /// Number of syncs in each of `SYNC_CLASSES_MICROS`, and at the end the number of slower ones.
    pub by_class: [u64; SYNC_CLASSES_MICROS.len() + 1],
    pub total_micros: u64,
}

impl Wal {
    /// Continues a log at its end.
    pub(crate) fn new(
        disk: Arc<dyn Disk>,
        log_dir: PathBuf,
        options: JournalOptions,
        meta: DirectoryMeta,
        resumed: ResumedLog,
    ) -> Wal {
        let ResumedLog { current, tip, commit_hint, positions, strides } = resumed;
        let reader = LogReader::new(disk.clone(), meta.storage, positions.clone());
        Wal {
            disk,
            log_dir,
            options,
            meta,
            current,
            tip,
            commit_hint,
            pending: Vec::new(),
            pending_bytes: 0,
            strides,
            positions,
            reader,
            latency: Arc::default(),
            room: None,
            is_unmarked: false,
            removable: VecDeque::new(),
            kept: None,
            spare: None,
            spare_considered_in: 0,
        }
    }

    pub(crate) fn tip(&self) -> Tip {
        self.tip
    }

    pub(crate) fn commit_hint(&self) -> Index {
        self.commit_hint
    }

    pub(crate) fn latency(&self) -> Arc<SyncLatency> {
        self.latency.clone()
    }

    pub(crate) fn reader(&self) -> LogReader {
        self.reader.clone()
    }

    /// Where the log ends on disk.
    pub(crate) fn end(&self) -> LogEnd {
        LogEnd { sequence: self.current.sequence, offset: self.current.position }
    }

    /// Remembers how far the log is known to be committed; it travels with the next marker.
    pub(crate) fn note_commit(&mut self, hint: Index) {
        assert!(hint <= self.tip.id.index, "the commit hint is at most what is durable (R51)");
        self.commit_hint = self.commit_hint.max(hint);
    }

    /// Takes complete records, which are written by `flush` or when a segment is full.
    pub(crate) fn append(&mut self, records: &Bytes) -> Result<(), WriteError> {
        let mut start = 0;
        let mut at = 0;
        while at < records.len() {
            let header = RecordHeader::peek(&records[at..], self.tip.id.index.next())
                .expect("only complete records are handed over");
            let length = header.total_bytes();
            assert!(at + length <= records.len(), "only complete records are handed over");
            self.assert_continues(&header);
            if !self.has_room_for((at - start + length) as u64, &header) {
                self.take(records.slice(start..at));
                start = at;
                self.flush()?;
                let seal = self.marker(true);
                self.open_segment(header.id.index, Cause::Rolled, &seal)?;
            }
            let offset = self.current.position + self.pending_bytes + (at - start) as u64;
            self.strides.note(header.id.index, offset);
            self.tip = Tip { id: header.id, check: header.check };
            at += length;
        }
        self.take(records.slice(start..));
        Ok(())
    }

    /// Drops the entries from `from` on by opening a segment that replaces them.
    pub(crate) fn truncate(&mut self, from: Index) -> Result<(), WriteError> {
        assert!(from > self.commit_hint, "committed entries are forever (I2)");
        assert!(from <= self.tip.id.index.next(), "a truncation begins within the log or at its end");
        self.flush()?;
        if from == self.tip.id.index.next() {
            return Ok(());
        }
        let seal = self.marker(true);
        self.tip = self.tip_at(from.prev())?;
        self.open_segment(from, Cause::Truncated, &seal)
    }

    /// Continues in a new segment, although the present one is not full.
    pub(crate) fn roll(&mut self) -> Result<(), WriteError> {
        self.flush()?;
        // A marker says that the one before it is synced (R61).
        self.sync()?;
        let seal = self.marker(true);
        self.open_segment(self.tip.id.index.next(), Cause::Rolled, &seal)
    }

    /// The last entry of the log in the segments up to this one.
    pub(crate) fn last_in(&self, sequence: u64) -> Index {
        self.positions.last_in(sequence)
    }

    /// Discards the log by opening a segment that begins after the last entry of a snapshot.
    pub(crate) fn reset(&mut self, last: LogId, link: u32) -> Result<(), WriteError> {
        assert!(last.index >= self.commit_hint, "committed entries are forever (I2)");
        self.flush()?;
        let seal = self.marker(true);
        self.tip = Tip { id: last, check: link };
        self.commit_hint = last.index;
        self.open_segment(last.index.next(), Cause::Reset, &seal)?;
        if let Some(kept) = &mut self.kept {
            kept.begin_again(self.current.sequence);
        }
        self.forget_before(self.current.sequence)
    }

    /// Forgets segments that hold nothing after `index`; their files are removed little by little (`remove_old_files`).
    pub(crate) fn compact(&mut self, index: Index) -> Result<(), WriteError> {
        let oldest = self.positions.compact(index);
        self.forget_before(oldest)
    }

    /// The oldest segment.
    pub(crate) fn begin(&self) -> LogBegin {
        self.positions.begin().expect("a log has a segment")
    }

    /// The entry after which the log begins.
    pub(crate) fn origin(&self) -> Tip {
        self.positions.origin()
    }

    /// Id and checksum of the entry at `index`; none if the log does not hold it.
    pub(crate) fn known_at(&self, index: Index) -> Result<Option<Tip>, WriteError> {
        let (first, last) = self.positions.range();
        if index.next() < first || index > last { Ok(None) } else { self.tip_at(index).map(Some) }
    }

    /// Removes a few of the segments that nothing needs any more. A crash in between leaves some of them, which
    /// recovery skips.
    pub(crate) fn remove_old_files(&mut self) -> Result<(), WriteError> {
        for _ in 0..REMOVALS_PER_GROUP_MAX {
            let Some(path) = self.removable.pop_front() else { return self.trim_kept() };
            match &mut self.kept {
                Some(kept) => kept.take(&path),
                None => self.disk.remove_later(&path),
            }
            .map_err(|source| failed(&path, source))?;
        }
        Ok(())
    }

    fn trim_kept(&mut self) -> Result<(), WriteError> {
        let Some(kept) = &mut self.kept else { return Ok(()) };
        let is_tight = kept_logs::is_tight(self.room.as_ref());
        if !kept.has_surplus(is_tight) {
            return Ok(());
        }
        let begin = self.positions.begin().expect("a log has a segment");
        kept.trim(&begin, is_tight).map_err(|source| failed(&self.log_dir, source))
    }

    /// Whether some of them still wait to be removed.
    pub(crate) fn has_removable(&self) -> bool {
        let is_kept_surplus = |kept: &KeptLogs| kept.has_surplus(kept_logs::is_tight(self.room.as_ref()));
        !self.removable.is_empty() || self.kept.as_ref().is_some_and(is_kept_surplus)
    }

    /// Makes everything appended durable, and marks it.
    pub(crate) fn flush(&mut self) -> Result<(), WriteError> {
        self.persist()?;
        self.finish()
    }

    /// Makes everything appended durable; `finish` does the work that clients and peers need not wait for.
    pub(crate) fn persist(&mut self) -> Result<(), WriteError> {
        if self.pending_bytes == 0 {
            return Ok(());
        }
        assert!(!self.is_unmarked, "a group is marked before the next one is written");
        let length = self.pending_bytes;
        self.zero_ahead(length + AHEAD_BYTES)?;
        let CurrentSegment { writer, path, position, .. } = &mut self.current;
        writer.append(&self.pending, *position).map_err(|source| failed(path, source))?;
        *position += length;
        self.pending.clear();
        self.pending_bytes = 0;
        self.sync()?;
        self.positions.publish(self.tip.id.index, &mut self.strides.chosen);
        self.is_unmarked = true;
        Ok(())
    }

    /// Marks what `persist` has made durable, and makes room for more.
    pub(crate) fn finish(&mut self) -> Result<(), WriteError> {
        if !std::mem::take(&mut self.is_unmarked) {
            return Ok(());
        }
        self.mark()?;
        self.prepare_spare()
    }

    /// Writes the last marker if it still waits for the next records.
    pub(crate) fn settle(&mut self) -> Result<(), WriteError> {
        if self.current.writer.has_unwritten() { self.sync() } else { Ok(()) }
    }

    /// Writes another marker if more entries are known to be committed than the last marker says. `committed`: the
    /// commit index at a time when everything that was handed over was durable.
    pub(crate) fn mark_commit(&mut self, committed: Index) -> Result<(), WriteError> {
        let committed = committed.min(self.tip.id.index);
        if committed <= self.commit_hint {
            return Ok(());
        }
        self.note_commit(committed);
        self.zero_ahead(AHEAD_BYTES)?;
        // The last marker must be durable first. If only the new one survived a loss of power, it would prove that the
        // last one is damaged (R62).
        self.sync()?;
        self.mark()
    }

    /// Removes the file that was prepared for the next segment: a clean close leaves none.
    pub(crate) fn give_up_spare(&mut self) -> Result<(), WriteError> {
        let Some(spare) = self.spare.take() else { return Ok(()) };
        spare.give_up().map_err(|source| failed(&self.log_dir, source))
    }

    /// Writes a marker after what was just synced.
    pub(crate) fn mark(&mut self) -> Result<(), WriteError> {
        let bytes = self.marker(false).encode(self.meta.storage);
        self.write_at_end(&bytes)
    }

    /// Syncs the current segment, its last marker included.
    pub(crate) fn sync(&mut self) -> Result<(), WriteError> {
        if self.options.sync == SyncMode::None {
            return Ok(());
        }
        let begun = Stopwatch::start();
        self.current.writer.sync().map_err(|source| failed(&self.current.path, source))?;
        self.latency.note_since(&begun);
        Ok(())
    }

    /// Prepares a segment, gives it its name, and then marks the one before as continued. Only the name counts: a crash
    /// before it leaves the old log, a crash after it the new one.
    fn open_segment(&mut self, first: Index, cause: Cause, seal: &Marker) -> Result<(), WriteError> {
        assert_eq!(self.tip.id.index.next(), first, "a segment begins after the last entry");
        let header = SegmentHeader {
            cluster_id: self.meta.cluster_id,
            node: self.meta.node,
            storage: self.meta.storage,
            sequence: self.current.sequence + 1,
            first,
            term_before: self.tip.id.term,
            link: self.tip.check,
            cause,
        };
        let path: Arc<Path> = Arc::from(self.log_dir.join(layout::segment_name(header.sequence, first)));
        let (file, zeroed_to) = self.place_segment(&path, &header).map_err(|source| failed(&path, source))?;
        self.write_at_end(&seal.encode(self.meta.storage))?;
        self.sync()?;
        if cause == Cause::Reset {
            self.positions.clear();
        }
        self.positions.open_segment(path.clone(), header.sequence, self.tip);
        self.strides = Strides::default();
        let (position, sequence) = (SEGMENT_HEADER_BYTES as u64, header.sequence);
        let writer = SegmentWriter::open(self.disk.as_ref(), &path, file, position, self.options.sync)
            .map_err(|source| failed(&path, source))?;
        self.current = CurrentSegment { writer, path, sequence, first, position, zeroed_to };
        Ok(())
    }

    /// Makes the file of a new segment, from the spare if there is one. Gives the file, and the offset up to which it
    /// is zero.
    fn place_segment(&mut self, path: &Path, header: &SegmentHeader) -> io::Result<(Arc<dyn DiskFile>, u64)> {
        let (disk, sync) = (self.disk.as_ref(), self.options.sync);
        if let Some((file, name, size_bytes)) = self.spare.as_ref().and_then(PreallocatedSegment::take_if_ready) {
            name_segment(disk, file.as_ref(), name, path, header, sync)?;
            self.spare = None;
            return Ok((file, size_bytes));
        }
        let prepared_bytes = whole_blocks(ZEROED_AHEAD_BYTES.min(self.options.segment_size_bytes));
        let temporary = disk::temporary_name(path);
        let file = grow_file(self.room.as_deref(), || {
            let file = disk.create(&temporary)?;
            write_zeros(file.as_ref(), SEGMENT_HEADER_BYTES as u64, prepared_bytes)?;
            name_segment(disk, file.as_ref(), &temporary, path, header, sync)?;
            Ok(file)
        })?;
        Ok((file, prepared_bytes))
    }

    /// Prepares the next segment when this one is half full and the disk has plenty of room. The room is checked once
    /// for each segment.
    fn prepare_spare(&mut self) -> Result<(), WriteError> {
        let (sequence, size_bytes) = (self.current.sequence, self.options.segment_size_bytes);
        let Some(behind_half) = self.current.position.checked_sub(size_bytes / 2) else { return Ok(()) };
        if self.options.sync == SyncMode::None {
            return Ok(());
        }
        if self.spare_considered_in != sequence {
            self.spare_considered_in = sequence;
            let has_one = self.spare.as_ref().is_some_and(|spare| !spare.has_failed());
            let has_room = match &self.room {
                Some(room) => room.has_surplus(2 * size_bytes).map_err(|source| failed(&self.log_dir, source))?,
                None => true,
            };
            if !has_one {
                self.spare = has_room.then(|| PreallocatedSegment::new(&self.disk, &self.log_dir, size_bytes));
            }
        }
        if let Some(spare) = &self.spare {
            spare.advance(SPARE_PACE * behind_half);
        }
        Ok(())
    }

    /// Lists the segments before `sequence` for removal: they hold nothing that counts.
    fn forget_before(&mut self, sequence: u64) -> Result<(), WriteError> {
        let names = self.disk.list(&self.log_dir).map_err(|source| failed(&self.log_dir, source))?;
        let is_old = |name: &&String| layout::parse_segment_name(name).is_some_and(|(found, _)| found < sequence);
        self.removable = names.iter().filter(is_old).map(|name| self.log_dir.join(name)).collect();
        Ok(())
    }

    /// Reads id and checksum of the entry at `index` back from the disk.
    fn tip_at(&self, index: Index) -> Result<Tip, WriteError> {
        let origin = self.positions.origin();
        if index == origin.id.index {
            return Ok(origin);
        }
        let record = self.reader.read(index, index, 1).map_err(|source| WriteError::Truncation { source })?;
        let header = RecordHeader::peek(&record, index).expect("the reader returns complete records");
        Ok(Tip { id: header.id, check: header.check })
    }

    fn marker(&self, continued: bool) -> Marker {
        Marker {
            sequence: self.current.sequence,
            offset: self.current.position,
            last: self.tip.id.index,
            last_check: self.tip.check,
            commit_hint: self.commit_hint,
            continued,
        }
    }

    fn assert_continues(&self, header: &RecordHeader) {
        assert_eq!(header.id.index, self.tip.id.index.next(), "records are handed over in index order");
        assert_eq!(header.link, self.tip.check, "a record continues the entry before it");
        assert!(header.id.term >= self.tip.id.term, "terms never fall along a log");
    }

    /// Whether a record may still go into the current segment. An empty segment takes any record, however large.
    fn has_room_for(&self, taken_bytes: u64, header: &RecordHeader) -> bool {
        let end = self.current.position + self.pending_bytes + taken_bytes + MARKERS_BYTES;
        end <= self.options.segment_size_bytes || header.id.index == self.current.first
    }

    fn take(&mut self, records: Bytes) {
        if !records.is_empty() {
            self.pending_bytes += records.len() as u64;
            self.pending.push(records);
        }
    }

    fn write_at_end(&mut self, bytes: &[u8]) -> Result<(), WriteError> {
        let CurrentSegment { writer, path, position, .. } = &mut self.current;
        writer.append(&[bytes], *position).map_err(|source| failed(path, source))?;
        *position += bytes.len() as u64;
        Ok(())
    }

    /// Makes sure that the next `length` bytes of the file are zeros. If they are not there yet, writes them, and up to
    /// `ZEROED_AHEAD_BYTES` more. The zeros are durable before anything else is written there. Otherwise a power loss
    /// could leave a log that reaches the end of its file, like one that was cut (`in_use`).
    fn zero_ahead(&mut self, length: u64) -> Result<(), WriteError> {
        let CurrentSegment { writer, path, position, zeroed_to, .. } = &self.current;
        let Some(to) = grown_length(*position + length, *zeroed_to, self.options.segment_size_bytes) else {
            return Ok(());
        };
        let from = (*zeroed_to).max(*position);
        let begun = Stopwatch::start();
        grow_file(self.room.as_deref(), || writer.grow(from, to)).map_err(|source| failed(path, source))?;
        if self.options.sync == SyncMode::Always {
            self.latency.note_since(&begun);
        }
        self.current.zeroed_to = to;
        Ok(())
    }
}

impl SyncLatency {
    /// The 99th percentile of the newest 1,024 syncs, in milliseconds; none before the first.
    pub fn p99_ms(&self) -> Option<f64> {
        let mut micros = self.0.lock().expect("no holder of the lock panics").micros.clone();
        let at = micros.len().checked_sub(1)? * 99 / 100;
        let (_, value, _) = micros.select_nth_unstable(at);
        Some(f64::from(*value) / 1000.0)
    }

    /// All syncs since the log was opened.
    pub fn counts(&self) -> SyncCounts {
        self.0.lock().expect("no holder of the lock panics").all
    }

    fn note_since(&self, begun: &Stopwatch) {
        self.note(begun.micros());
    }

    fn note(&self, micros: u32) {
        let mut recent = self.0.lock().expect("no holder of the lock panics");
        recent.all.by_class[SYNC_CLASSES_MICROS.partition_point(|longest| *longest < micros)] += 1;
        recent.all.total_micros += u64::from(micros);
        let at = recent.next;
        if at < recent.micros.len() {
            recent.micros[at] = micros;
        } else {
            recent.micros.push(micros);
        }
        recent.next = (at + 1) % LATENCIES_MAX;
    }
}

/// New length of a segment that must have `need` bytes and has `zeroed_to`; none when it is long enough. It ends with a
/// block, because the last block is written as a whole.
pub(crate) fn grown_length(need: u64, zeroed_to: u64, segment_size_bytes: u64) -> Option<u64> {
    let need = whole_blocks(need);
    (need > zeroed_to).then(|| need.max(whole_blocks((need + ZEROED_AHEAD_BYTES).min(segment_size_bytes))))
}

fn whole_blocks(bytes: u64) -> u64 {
    bytes.next_multiple_of(BLOCK_BYTES as u64)
}

/// Runs `grow`, which takes more space on the disk. If the disk is full, frees the reserve and runs it once more.
fn grow_file<T>(room: Option<&DiskSpace>, grow: impl Fn() -> io::Result<T>) -> io::Result<T> {
    match room {
        Some(room) => room.grow_with_reserve(grow),
        None => grow(),
    }
}

/// Zeros for all files. The system gives no memory to pages that are never written.
static ZEROS: LazyLock<AlignedBuffer> = LazyLock::new(|| AlignedBuffer::zeroed(ZEROED_AHEAD_BYTES as usize));

/// Writes zeros from one offset up to another. If both are aligned, so is every piece, as direct I/O needs it. No piece
/// ends within a block unless it is the last one: the system would read that block first, which may be unreadable.
pub(crate) fn write_zeros(file: &dyn DiskFile, from: u64, to: u64) -> io::Result<()> {
    let zeros = ZEROS.bytes();
    let mut at = from;
    while at < to {
        let mut end = to.min(at + ZEROED_AHEAD_BYTES);
        if end < to {
            end -= end % BLOCK_BYTES as u64;
        }
        file.write_at(&zeros[..(end - at) as usize], at)?;
        at = end;
    }
    Ok(())
}

/// Writes a segment's header into a file of zeros, and gives it its name.
fn name_segment(
    disk: &dyn Disk,
    file: &dyn DiskFile,
    temporary: &Path,
    path: &Path,
    header: &SegmentHeader,
    sync: SyncMode,
) -> io::Result<()> {
    file.write_at(&header.encode(), 0)?;
    if sync == SyncMode::Always {
        file.sync()?;
    }
    disk.rename(temporary, path)?;
    if sync == SyncMode::Always {
        disk.sync_directory(disk::parent(path))?;
    }
    Ok(())
}

fn failed(path: &Path, source: io::Error) -> WriteError {
    WriteError::Io { path: path.to_path_buf(), source }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_sync_falls_into_the_first_class_that_holds_it() {
        let latency = SyncLatency::default();
        [50, 51, 100, 1_000_000, 1_000_001].into_iter().for_each(|micros| latency.note(micros));
        let SyncCounts { by_class, total_micros } = latency.counts();
        assert_eq!((by_class[..3].to_vec(), by_class[13], by_class[14]), (vec![1, 2, 0], 1, 1));
        assert_eq!((total_micros, latency.p99_ms()), (2_000_202, Some(1_000.0)));
    }

    #[test]
    fn only_the_newest_syncs_count_for_the_percentile() {
        let latency = SyncLatency::default();
        for micros in [1_000_000, 50] {
            (0..LATENCIES_MAX).for_each(|_| latency.note(micros));
        }
        assert_eq!(latency.p99_ms(), Some(0.05));
    }

    #[test]
    fn zeros_are_written_up_to_their_end_and_not_beyond() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        let (from, to) = (5, ZEROED_AHEAD_BYTES as usize * 5 / 2);
        let mut expected = vec![7; to + 2 * ZEROED_AHEAD_BYTES as usize];
        std::fs::write(&path, &expected).unwrap();
        write_zeros(disk::RealDisk.open_for_writing(&path).unwrap().as_ref(), from as u64, to as u64).unwrap();
        expected[from..to].fill(0);
        assert!(std::fs::read(&path).unwrap() == expected);
    }

    #[test]
    fn a_segment_grows_in_steps_up_to_its_size_and_beyond_it_only_for_a_record() {
        const BLOCK: u64 = BLOCK_BYTES as u64;
        let (step, size) = (ZEROED_AHEAD_BYTES, 3 * ZEROED_AHEAD_BYTES);
        for (need, zeroed_to, grown) in [
            (step, step, None),
            (step + 1, step, Some(2 * step + BLOCK)),
            (size - 1, step, Some(size)),
            (size + 1, size, Some(size + BLOCK)),
        ] {
            assert_eq!(grown_length(need, zeroed_to, size), grown, "{need} bytes of {zeroed_to}");
        }
    }
}
