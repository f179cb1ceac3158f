//! Reads one segment piece by piece and says what each piece is; `reader` judges what that means.
//!
//! Promises: each record or marker that the scanner returns is intact, was written for this place, and continues the
//! log before it. The scanner needs memory for one chunk, or for one record if that is larger. It never writes.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use raftctl_kv::codec::record::{RECORD_HEADER_BYTES, RECORD_VERSION, RecordError, RecordHeader};
use raftctl_raft::{Index, StorageId, Term};

use crate::disk::{DiskFile, read_past_errors};
use crate::reader::DamageKind;
use crate::segment::{MARKER_BYTES, MARKER_KIND, MARKER_LENGTH, Marker, SEGMENT_HEADER_BYTES, SegmentHeader, u32_at};

/// Bytes fetched at once while a whole segment is read.
pub(crate) const SCAN_CHUNK_BYTES: usize = 1024 * 1024;

/// What the next record must be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Expected {
    pub(crate) next: Index,
    /// `check` of the previous entry; none when reading begins in the middle.
    pub(crate) link: Option<u32>,
    /// Term of the previous entry; terms never fall.
    pub(crate) term: Term,
}

/// Result of one step.
#[derive(Debug)]
pub(crate) enum Piece {
    Record {
        offset: u64,
        header: RecordHeader,
        /// Header and payload.
        record: Bytes,
    },
    Marker(Marker),
    /// Zeros, or the end of the file.
    Nothing {
        offset: u64,
    },
    /// Neither a record nor a marker. The scanner stays where it is.
    Bad {
        offset: u64,
        kind: DamageKind,
        explanation: String,
    },
}

/// Reads one segment from a position on.
#[derive(Debug)]
pub(crate) struct Scanner {
    pub(crate) file: Arc<dyn DiskFile>,
    storage: StorageId,
    sequence: u64,
    chunk: Bytes,
    chunk_start: u64,
    /// Number of bytes to read at once. After a read has failed, it is zero, and only needed bytes are read: the others
    /// may be unreadable.
    chunk_bytes: usize,
    position: u64,
    pub(crate) expected: Expected,
}

impl Expected {
    /// What a segment's header says must come first.
    pub(crate) fn from_header(header: &SegmentHeader) -> Expected {
        Expected { next: header.first, link: Some(header.link), term: header.term_before }
    }
}

impl Scanner {
    /// Starts after the header.
    pub(crate) fn new(file: Arc<dyn DiskFile>, header: &SegmentHeader) -> Scanner {
        let start = SEGMENT_HEADER_BYTES as u64;
        let expected = Expected::from_header(header);
        Scanner::from_middle(file, header.storage, header.sequence, start, expected, SCAN_CHUNK_BYTES)
    }

    /// Starts at `position`, where a record or a marker must begin.
    pub(crate) fn from_middle(
        file: Arc<dyn DiskFile>,
        storage: StorageId,
        sequence: u64,
        position: u64,
        expected: Expected,
        chunk_bytes: usize,
    ) -> Scanner {
        Scanner { file, storage, sequence, chunk: Bytes::new(), chunk_start: 0, chunk_bytes, position, expected }
    }

    pub(crate) fn position(&self) -> u64 {
        self.position
    }

    /// Reads the next piece, and moves past it unless it is `Bad` or `Nothing`.
    pub(crate) fn step(&mut self) -> io::Result<Piece> {
        let head = self.window(self.position, RECORD_HEADER_BYTES)?;
        if Marker::is_likely(&head) {
            let bytes = self.window(self.position, MARKER_BYTES)?;
            return Ok(self.marker(&bytes));
        }
        if head.iter().all(|byte| *byte == 0) {
            return Ok(Piece::Nothing { offset: self.position });
        }
        let record = match RecordHeader::peek(&head, self.expected.next) {
            Ok(header) => self.window(self.position, header.total_bytes())?,
            Err(_) => head,
        };
        Ok(self.record(record))
    }

    /// Whether a writer has meanwhile completed the piece that was bad a moment ago.
    pub(crate) fn is_complete_now(&mut self) -> io::Result<bool> {
        self.chunk = Bytes::new();
        let before = (self.position, self.expected);
        let is_complete = matches!(self.step()?, Piece::Record { .. } | Piece::Marker(_));
        (self.position, self.expected) = before;
        Ok(is_complete)
    }

    fn marker(&mut self, head: &[u8]) -> Piece {
        let offset = self.position;
        let Some(marker) = Marker::decode(head, self.storage, self.sequence, offset) else {
            let explanation = "a sync marker is incomplete or misplaced".to_owned();
            return Piece::Bad { offset, kind: DamageKind::Marker, explanation };
        };
        let before = self.expected.next.prev();
        let wrong = if marker.last != before {
            Some(format!("the sync marker after entry {before} is for entry {}", marker.last))
        } else if self.expected.link.is_some_and(|link| link != marker.last_check) {
            Some(format!("the sync marker after entry {before} has the checksum of another entry"))
        } else if marker.commit_hint > marker.last {
            Some(format!(
                "the sync marker after entry {before} has commit index {}, which is later",
                marker.commit_hint
            ))
        } else {
            None
        };
        if let Some(explanation) = wrong {
            return Piece::Bad { offset, kind: DamageKind::Chain, explanation };
        }
        self.position += MARKER_BYTES as u64;
        Piece::Marker(marker)
    }

    fn record(&mut self, bytes: Bytes) -> Piece {
        let offset = self.position;
        let header = match RecordHeader::read(&bytes, self.expected.next) {
            Ok(header) => header,
            Err(error) => return bad_record(offset, &error, self.expected.next),
        };
        let Expected { next, link, term } = self.expected;
        let wrong = if header.id.index != next {
            Some(format!("entry {} where entry {next} should be", header.id))
        } else if link.is_some_and(|link| link != header.link) {
            Some(format!("entry {} is intact but does not continue the entry {} before it", header.id, next.prev()))
        } else if header.id.term < term {
            Some(format!("entry {} follows one of term {term}", header.id))
        } else {
            None
        };
        if let Some(explanation) = wrong {
            return Piece::Bad { offset, kind: DamageKind::Chain, explanation };
        }
        self.expected = Expected { next: next.next(), link: Some(header.check), term: header.id.term };
        self.position += header.total_bytes() as u64;
        Piece::Record { offset, header, record: bytes.slice(..header.total_bytes()) }
    }

    /// The first valid marker after the current position, if there is one. Fails if the marker may be in a block that
    /// cannot be read.
    pub(crate) fn find_marker(&self) -> io::Result<Option<Marker>> {
        let read = |buffer: &mut [u8], offset| self.file.read_at(buffer, offset);
        self.search(read, |bytes, offset| Marker::decode(bytes, self.storage, self.sequence, offset), MARKER_BYTES)
    }

    /// Moves on to the next valid record or marker after the current position, even if it does not continue the last
    /// valid one. Skips blocks that cannot be read. False if there is none.
    pub(crate) fn resume(&mut self) -> io::Result<bool> {
        let read = |buffer: &mut [u8], offset| read_past_errors(self.file.as_ref(), buffer, offset, &mut Vec::new());
        let found = self.search(read, |bytes, offset| self.recognise(bytes, offset), RECORD_HEADER_BYTES)?;
        let Some((offset, expected)) = found else { return Ok(false) };
        self.position = offset;
        self.expected = expected;
        Ok(true)
    }

    /// If `bytes` begins with a valid marker or record: its offset, and what the scanner must expect there to accept
    /// it.
    fn recognise(&self, bytes: &[u8], offset: u64) -> Option<(u64, Expected)> {
        if let Some(marker) = Marker::decode(bytes, self.storage, self.sequence, offset) {
            let expected =
                Expected { next: marker.last.next(), link: Some(marker.last_check), term: self.expected.term };
            return (expected.next >= self.expected.next).then_some((offset, expected));
        }
        let claimed = RecordHeader::peek(bytes, self.expected.next).ok()?;
        let ahead = claimed.id.index.0.checked_sub(self.expected.next.0)?;
        // The missing entries must fit into the bytes in between. Without this quick check, garbage would cost a
        // checksum at every byte.
        let missing_max = (offset - self.position) / RECORD_HEADER_BYTES as u64;
        if claimed.version != RECORD_VERSION || ahead > missing_max || claimed.id.term < self.expected.term {
            return None;
        }
        let mut record = vec![0; claimed.total_bytes()];
        let length = self.file.read_at(&mut record, offset).ok()?;
        let header = RecordHeader::read(&record[..length], self.expected.next).ok()?;
        let expected = Expected { next: header.id.index, link: Some(header.link), term: header.id.term };
        Some((offset, expected))
    }

    /// Tries `probe` at every place after the current position that may begin a marker or a record, and that has at
    /// least `width` bytes before the end of the file.
    fn search<T>(
        &self,
        read: impl Fn(&mut [u8], u64) -> io::Result<usize>,
        probe: impl Fn(&[u8], u64) -> Option<T>,
        width: usize,
    ) -> io::Result<Option<T>> {
        let mut start = self.position + 1;
        let bytes_max = SCAN_CHUNK_BYTES + MARKER_BYTES;
        let mut buffer = vec![0; available_bytes(self.file.as_ref(), start, bytes_max)?];
        loop {
            let length = read(&mut buffer, start)?;
            let is_last = length < bytes_max;
            let probed = if is_last { length } else { SCAN_CHUNK_BYTES };
            let bytes = &buffer[..length];
            for at in candidates(bytes, probed, width) {
                if let Some(found) = probe(&bytes[at..], start + at as u64) {
                    return Ok(Some(found));
                }
            }
            if is_last {
                return Ok(None);
            }
            start += SCAN_CHUNK_BYTES as u64;
        }
    }

    /// `need` bytes from `start` on; fewer at the end of the file.
    fn window(&mut self, start: u64, need: usize) -> io::Result<Bytes> {
        let inside = start.checked_sub(self.chunk_start).and_then(|skip| usize::try_from(skip).ok());
        if let Some(skip) = inside
            && skip + need <= self.chunk.len()
        {
            return Ok(self.chunk.slice(skip..skip + need));
        }
        self.chunk = match self.read(start, need.max(self.chunk_bytes)) {
            Err(_) if self.chunk_bytes > need => {
                self.chunk_bytes = 0;
                self.read(start, need)?
            }
            read => read?,
        };
        self.chunk_start = start;
        Ok(self.chunk.slice(..need.min(self.chunk.len())))
    }

    /// At most `bytes_max` bytes from `start` on; fewer at the end of the file.
    fn read(&self, start: u64, bytes_max: usize) -> io::Result<Bytes> {
        let mut bytes = vec![0; available_bytes(self.file.as_ref(), start, bytes_max)?];
        let length = self.file.read_at(&mut bytes, start)?;
        bytes.truncate(length);
        Ok(Bytes::from(bytes))
    }
}

/// Number of bytes from `offset` up to the last one that is not zero or cannot be read; zero if there is none.
pub(crate) fn used_bytes(file: &dyn DiskFile, offset: u64) -> io::Result<u64> {
    let mut used = 0;
    let mut start = offset;
    let mut buffer = vec![0; available_bytes(file, start, SCAN_CHUNK_BYTES)?];
    loop {
        let mut unreadable = Vec::new();
        let length = read_past_errors(file, &mut buffer, start, &mut unreadable)?;
        if let Some(last) = last_used(&buffer[..length]) {
            used = start + last as u64 + 1 - offset;
        }
        if let Some(last) = unreadable.last() {
            used = used.max(last.end - offset);
        }
        if length < SCAN_CHUNK_BYTES {
            return Ok(used);
        }
        start += length as u64;
    }
}

/// Bytes that the file has from `start` on, at most `bytes_max`: a small file needs no large buffer.
fn available_bytes(file: &dyn DiskFile, start: u64, bytes_max: usize) -> io::Result<usize> {
    let left = file.length_bytes()?.saturating_sub(start);
    Ok(usize::try_from(left).unwrap_or(usize::MAX).min(bytes_max))
}

/// The place of the last byte that is not zero. It compares whole blocks, because a segment ends in megabytes of zeros.
fn last_used(bytes: &[u8]) -> Option<usize> {
    const ZEROS: &[u8] = &[0; 1024];
    let block = bytes.chunks(ZEROS.len()).rposition(|block| block != &ZEROS[..block.len()])?;
    bytes[..bytes.len().min((block + 1) * ZEROS.len())].iter().rposition(|byte| *byte != 0)
}

/// Places that may begin a marker or a record: the byte at 12 is a marker's kind, or the one at 11 has a record's
/// version.
fn candidates(bytes: &[u8], probed: usize, width: usize) -> impl Iterator<Item = usize> {
    // Neither of these bytes is zero.
    let end = probed.min((bytes.len() + 1).saturating_sub(width)).min(last_used(bytes).unwrap_or(0));
    (0..end).filter(move |at| {
        let is_marker = bytes[at + 12] == MARKER_KIND && u32_at(bytes, at + 8) == MARKER_LENGTH;
        is_marker || RecordHeader::claims_version(bytes[at + 11])
    })
}

fn bad_record(offset: u64, error: &RecordError, next: Index) -> Piece {
    if let RecordError::Version { version } = error {
        let explanation =
            format!("record format version {version} is not supported; this binary reads version {RECORD_VERSION}");
        return Piece::Bad { offset, kind: DamageKind::Version, explanation };
    }
    let explanation = format!("entry {next} should be here: {error}");
    Piece::Bad { offset, kind: DamageKind::Record, explanation }
}

#[cfg(test)]
mod tests {
    use bytes::BytesMut;
    use raftctl_kv::codec::{Kind, append_record};
    use raftctl_raft::LogId;

    use super::super::disk::{Disk, RealDisk};
    use super::*;

    const START: u64 = SEGMENT_HEADER_BYTES as u64;

    /// A file with nothing but these bytes at this offset.
    fn file_with(bytes: &[u8], offset: u64) -> (tempfile::TempDir, Arc<dyn DiskFile>) {
        let folder = tempfile::tempdir().unwrap();
        let file = RealDisk.create(&folder.path().join("file")).unwrap();
        file.write_at(bytes, offset).unwrap();
        (folder, file)
    }

    /// The next marker may be more than one chunk away: a long record may be torn, or the free space after the log
    /// damaged.
    #[test]
    fn a_marker_more_than_one_chunk_ahead_is_found() {
        let (start, chunk) = (4_096, SCAN_CHUNK_BYTES as u64);
        for offset in [start + 1, start + chunk - 8, start + chunk + 1, start + 2 * chunk + 9] {
            let (last, last_check, commit_hint, continued) = (Index(7), 1, Index(7), false);
            // All its bytes count as used only if the last one is not zero.
            let sequence = u64::MAX;
            let marker = Marker { sequence, offset, last, last_check, commit_hint, continued };
            let (_folder, file) = file_with(&marker.encode(StorageId(5)), offset);
            let used = offset + MARKER_BYTES as u64 - start;
            assert_eq!(used_bytes(file.as_ref(), start).unwrap(), used);
            assert_eq!(used_bytes(file.as_ref(), start + used).unwrap(), 0);
            let expected = Expected { next: Index(1), link: None, term: Term(0) };
            let scanner = Scanner::from_middle(file, StorageId(5), sequence, start, expected, SCAN_CHUNK_BYTES);
            assert_eq!(scanner.find_marker().unwrap(), Some(marker), "at byte {offset}");
        }
    }

    /// Reads a file from `START` on, where entry 8 must follow one of term 2 with checksum 1.
    fn scan(file: &Arc<dyn DiskFile>) -> Scanner {
        let expected = Expected { next: Index(8), link: Some(1), term: Term(2) };
        Scanner::from_middle(file.clone(), StorageId(5), 3, START, expected, SCAN_CHUNK_BYTES)
    }

    fn record(index: u64, link: u32) -> Bytes {
        record_of_term(2, index, link)
    }

    fn record_of_term(term: u64, index: u64, link: u32) -> Bytes {
        let (mut record, id) = (BytesMut::new(), LogId::new(index, term));
        append_record(&mut record, link, Kind::Command, id, 7, |out| out.extend_from_slice(&[9; 40]));
        record.freeze()
    }

    fn marker(offset: u64, last: u64, last_check: u32, commit_hint: u64) -> [u8; MARKER_BYTES] {
        let (last, commit_hint) = (Index(last), Index(commit_hint));
        Marker { sequence: 3, offset, last, last_check, commit_hint, continued: false }.encode(StorageId(5))
    }

    #[test]
    fn a_marker_confirms_only_the_entry_before_it() {
        for (last, last_check, commit_hint, fits) in
            [(7, 1, 7, true), (6, 1, 6, false), (8, 1, 7, false), (7, 2, 7, false), (7, 1, 8, false)]
        {
            let (_folder, file) = file_with(&marker(START, last, last_check, commit_hint), START);
            let is_taken = match scan(&file).step().unwrap() {
                Piece::Marker(_) => true,
                Piece::Bad { kind: DamageKind::Chain, offset: START, .. } => false,
                other => panic!("{other:?}"),
            };
            assert_eq!(is_taken, fits, "entry {last}, checksum {last_check}, committed up to {commit_hint}");
        }
    }

    /// A reader may meet a record while a running node writes it.
    #[test]
    fn a_record_that_was_completed_meanwhile_is_returned() {
        let record = record(8, 1);
        let (_folder, file) = file_with(&record[..60], START);
        let mut scanner = scan(&file);
        assert!(matches!(scanner.step().unwrap(), Piece::Bad { .. }) && !scanner.is_complete_now().unwrap());
        file.write_at(&record, START).unwrap();
        assert!(scanner.is_complete_now().unwrap());
        assert!(matches!(scanner.step().unwrap(), Piece::Record { offset: START, .. }));
    }

    /// A record after damage belongs to the log only if the missing entries fit in between.
    #[test]
    fn reading_continues_after_damage_where_the_log_can_continue() {
        const BAD_BYTES: u64 = 2 * RECORD_HEADER_BYTES as u64;
        let place = START + BAD_BYTES;
        for (piece, next) in [
            (record(8, 4), Some(8)),
            (record(10, 4), Some(10)),
            (record(11, 4), None),
            (record(7, 4), None),
            (record_of_term(3, 10, 4), Some(10)),
            (record_of_term(1, 10, 4), None),
            (Bytes::copy_from_slice(&marker(place, 9, 4, 0)), Some(10)),
            (Bytes::copy_from_slice(&marker(place, 7, 4, 0)), Some(8)),
            (Bytes::copy_from_slice(&marker(place, 6, 4, 0)), None),
        ] {
            let (_folder, file) = file_with(&piece, place);
            let mut scanner = scan(&file);
            assert_eq!(scanner.resume().unwrap(), next.is_some(), "{next:?}");
            if let Some(next) = next {
                assert_eq!((scanner.position(), scanner.expected.next), (place, Index(next)));
                assert!(matches!(scanner.step().unwrap(), Piece::Record { .. } | Piece::Marker(_)));
            }
        }
    }

    #[test]
    fn an_intact_record_that_does_not_continue_the_log_is_skipped() {
        let (_folder, file) = file_with(&record(8, 4), START);
        let mut scanner = scan(&file);
        assert!(matches!(scanner.step().unwrap(), Piece::Bad { kind: DamageKind::Chain, .. }));
        assert!(!scanner.resume().unwrap());
    }
}
