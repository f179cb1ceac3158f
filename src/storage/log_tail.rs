//! Reads the committed records of a running node's log, including its kept logs, without a lock.

use std::io;
use std::path::Path;

use raftctl_raft::Index;

use crate::disk::{Disk as _, RealDisk};
use crate::reader::{self, SegmentItem};
use crate::scanner::{Expected, Piece, Scanner};
use crate::segment::SEGMENT_HEADER_BYTES;

const CHUNK_BYTES: usize = 64 * 1024;

/// Remembers where the last read ended, so that the next one need not search its segment.
#[derive(Debug, Default)]
pub struct LogTail {
    /// The segment's sequence number, the offset in it, and what must follow there.
    end: Option<(u64, u64, Expected)>,
    /// Where that read began. Its repetition must not fail on damage before that place.
    start: Option<(u64, u64, Expected)>,
}

impl LogTail {
    /// The records from `first` to `last`, which must be committed and durable. They end early with their segment,
    /// at damage, or once they have `bytes_max` bytes. None if the log no longer has `first`.
    ///
    /// # Errors
    /// A file cannot be read. Damage has the kind `InvalidData`.
    pub fn read(
        &mut self,
        data_dir: &Path,
        first: Index,
        last: Index,
        bytes_max: usize,
    ) -> io::Result<Option<Vec<u8>>> {
        let walk = reader::walk(data_dir).map_err(io::Error::other)?;
        let has_first =
            |item: &&SegmentItem| item.header.first <= first && item.until.is_none_or(|until| first <= until);
        let Some(SegmentItem { file, header, until, .. }) = walk.segments().find(has_first) else { return Ok(None) };
        let known = [self.end.take(), self.start.take()]
            .into_iter()
            .flatten()
            .find(|(sequence, _, expected)| *sequence == header.sequence && expected.next <= first);
        let (sequence, offset, expected) =
            known.unwrap_or((header.sequence, SEGMENT_HEADER_BYTES as u64, Expected::from_header(header)));
        let mut scanner =
            Scanner::from_middle(RealDisk.open(file)?, header.storage, sequence, offset, expected, CHUNK_BYTES);
        let (mut records, last) = (Vec::new(), until.map_or(last, |until| until.min(last)));
        while scanner.expected.next <= last && records.len() < bytes_max {
            match scanner.step()? {
                Piece::Record { header, record, .. } if header.id.index >= first => records.extend_from_slice(&record),
                Piece::Record { .. } | Piece::Marker(_) => {}
                // The next read reports the damage.
                Piece::Nothing { .. } | Piece::Bad { .. } if !records.is_empty() => return Ok(Some(records)),
                Piece::Nothing { offset } | Piece::Bad { offset, .. } => {
                    let what = format!("{} lacks entry {} at byte {offset}", file.display(), scanner.expected.next);
                    return Err(io::Error::new(io::ErrorKind::InvalidData, what));
                }
            }
        }
        self.start = known;
        self.end = Some((sequence, scanner.position(), scanner.expected));
        Ok(Some(records))
    }
}
