//! Reads an export as a log with one segment, so that the commands for logs need no import. It holds one line
//! at a time.

use std::io::{self, BufRead as _, BufReader, Read};
use std::path::Path;
use std::sync::Arc;

use raftctl_kv::codec::RECORD_HEADER_BYTES;
use raftctl_kv::codec::text::{self, TextReader};
use raftctl_raft::{Index, StorageId};
use raftctl_storage::disk::{Disk, DiskFile};
use raftctl_storage::reader::{Damage, DamageKind, Item, SegmentItem, Walk};
use raftctl_storage::segment::{Cause, Marker, SegmentHeader};

use super::{Importer, LINE_BYTES_MAX, Line};

/// Longest first line that is read; that of an export has about 200 bytes.
const FIRST_LINE_BYTES_MAX: usize = 4096;

/// The walk over the export at `path`; none if the file does not begin like one.
pub fn walk(disk: &Arc<dyn Disk>, path: &Path) -> Option<Walk> {
    let file = disk.open(path).ok()?;
    let length_bytes = file.length_bytes().ok()?;
    let mut items = Items {
        path: Arc::from(path),
        input: BufReader::new(TextReader::new(FileReader { file, offset: 0 })),
        importer: Importer::default(),
        line: Vec::new(),
        line_number: 0,
        offset: 0,
        has_ended: false,
    };
    items.read_line(FIRST_LINE_BYTES_MAX).ok()?;
    let Ok(Line::Begin { cluster, node, before, link, commit }) = items.importer.line(text::trim_line(&items.line))
    else {
        return None;
    };
    let header = SegmentHeader {
        cluster_id: cluster,
        node,
        storage: StorageId(0),
        sequence: 1,
        first: before.index.next(),
        term_before: before.term,
        link,
        cause: Cause::Founded,
    };
    let segment = SegmentItem { file: items.path.clone(), header, length_bytes, until: None };
    // This marker carries the commit index. Its offset says that no entry waits for a sync.
    let offset = u64::MAX;
    let marker = Marker {
        sequence: 1,
        offset,
        last: before.index,
        last_check: link,
        commit_hint: Index(commit),
        continued: false,
    };
    let start = [Item::Segment(segment.clone()), Item::Marker { file: items.path.clone(), offset, marker }];
    Some(Walk::foreign(disk.clone(), vec![segment], move |first| {
        // A caller that wants only the commit index begins after all entries.
        items.has_ended = first == Index(u64::MAX);
        Box::new(start.into_iter().chain(items))
    }))
}

struct FileReader {
    file: Arc<dyn DiskFile>,
    offset: u64,
}

impl Read for FileReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.file.read_at(buffer, self.offset)?;
        self.offset += length as u64;
        Ok(length)
    }
}

/// The records of an export. The first damage ends them, because each line needs the checksum of the one before.
struct Items {
    path: Arc<Path>,
    input: BufReader<TextReader<FileReader>>,
    importer: Importer,
    line: Vec<u8>,
    line_number: u64,
    /// Position of `line` in the text.
    offset: u64,
    has_ended: bool,
}

impl Items {
    fn read_line(&mut self, bytes_max: usize) -> io::Result<usize> {
        self.offset += self.line.len() as u64;
        self.line_number += 1;
        self.line.clear();
        self.input.by_ref().take(bytes_max as u64).read_until(b'\n', &mut self.line)
    }

    fn next_record(&mut self) -> Result<Option<Item>, (DamageKind, String)> {
        while self.read_line(LINE_BYTES_MAX).map_err(|error| (DamageKind::Unreadable, error.to_string()))? > 0 {
            if self.line.trim_ascii().is_empty() {
                continue;
            }
            match self.importer.line(text::trim_line(&self.line)) {
                Ok(Line::Record { header, record }) => {
                    let payload = record.freeze().slice(RECORD_HEADER_BYTES..);
                    return Ok(Some(Item::Record { file: self.path.clone(), offset: self.offset, header, payload }));
                }
                Ok(Line::End { complete: false }) => {
                    return Err((DamageKind::Missing, "the export ends where the original log was damaged".to_owned()));
                }
                Ok(Line::Begin { .. } | Line::End { complete: true }) => {}
                Err(error) => return Err((DamageKind::Record, format!("line {}: {error}", self.line_number))),
            }
        }
        self.importer.finish().map(|_| None).map_err(|error| (DamageKind::Missing, error.to_string()))
    }
}

impl Iterator for Items {
    type Item = Item;

    fn next(&mut self) -> Option<Item> {
        if self.has_ended {
            return None;
        }
        let next = self.next_record();
        self.has_ended = !matches!(next, Ok(Some(_)));
        next.unwrap_or_else(|(kind, explanation)| {
            Some(Item::Damage(Damage { file: self.path.clone(), offset: self.offset, kind, explanation }))
        })
    }
}
