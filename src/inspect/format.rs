//! Recognises a file by its first bytes, so that a command that cannot use the file can say what it is.

use std::path::Path;

use raftctl_observe::LogLine;
use raftctl_storage::disk::Disk;
use raftctl_storage::layout::files;
use raftctl_storage::segment::SEGMENT_MAGIC;
use raftctl_storage::snapshot_file::SNAPSHOT_MAGIC;

/// Bytes at the start of a file that are enough to recognise it.
pub(super) const SNIFF_BYTES: usize = 4096;

/// The first bytes of compressed files, with the programs that write them.
const COMPRESSORS: [(&[u8], &str); 5] = [
    (b"\x1f\x8b", "gzip"),
    (b"\x28\xb5\x2f\xfd", "zstd"),
    (b"\xfd7zXZ\0", "xz"),
    (b"BZh", "bzip2"),
    (b"PK\x03\x04", "zip"),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    Empty,
    Compressed {
        /// The program that writes such files. All but `zip` unpack them with `-dc`.
        program: &'static str,
    },
    Segment,
    Snapshot,
    /// The messages or the events of a node's process, as text.
    ProcessLog,
}

/// The format of a file; none if it has another one, or cannot be read.
pub fn format_of(disk: &dyn Disk, path: &Path) -> Option<Format> {
    let mut start = vec![0; SNIFF_BYTES];
    let length = disk.open(path).and_then(|file| file.read_at(&mut start, 0)).ok()?;
    start.truncate(length);
    if let Some((_, program)) = COMPRESSORS.iter().find(|(magic, _)| start.starts_with(magic)) {
        Some(Format::Compressed { program })
    } else if start.starts_with(&SEGMENT_MAGIC) {
        Some(Format::Segment)
    } else if start.starts_with(&SNAPSHOT_MAGIC) {
        Some(Format::Snapshot)
    } else if begins_process_log(&start) || has_name_of_process_log(path) {
        Some(Format::ProcessLog)
    } else {
        start.is_empty().then_some(Format::Empty)
    }
}

/// The format whose magic number differs from these first bytes in exactly one byte, and the offset of that byte.
pub(super) fn damaged_magic(start: &[u8]) -> Option<(Format, usize)> {
    [(Format::Segment, SEGMENT_MAGIC), (Format::Snapshot, SNAPSHOT_MAGIC)].into_iter().find_map(|(format, magic)| {
        let start = start.get(..magic.len())?;
        let mut wrong = (0..magic.len()).filter(|at| start[*at] != magic[*at]);
        let offset = wrong.next()?;
        wrong.next().is_none().then_some((format, offset))
    })
}

/// Whether a node gives this name to the file with its messages or its events.
pub fn has_name_of_process_log(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    files::PROCESS_LOG.has_name(&name) || files::EVENTS.has_name(&name)
}

/// `2026-11-24T20:40:00.123Z INFO …`
pub(super) fn begins_process_log(start: &[u8]) -> bool {
    let line = start.split(|byte| *byte == b'\n').next().unwrap_or_default();
    LogLine::parse(&String::from_utf8_lossy(line)).is_some()
}
