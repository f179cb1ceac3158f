//! Writes segments from the records of an imported or redacted log, for inspection.
//!
//! Promises: the directory gets the requested name only once all its files are durable. There is no hard state, so no
//! node starts on it. Nodes do not use this: they write through the journal.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::BytesMut;
use raftctl_kv::codec::RecordHeader;
use raftctl_kv::codec::record::LINK_ORIGIN;
use raftctl_raft::{ClusterId, Index, LogId, NodeId, StorageId};

use crate::disk::{self, Disk, DiskFile, RealDisk};
use crate::layout;
use crate::segment::{Cause, MARKER_BYTES, Marker, SEGMENT_HEADER_BYTES, SegmentHeader};

/// Bytes that are gathered before they are written.
const BUFFER_BYTES: usize = 1024 * 1024;

/// Why the directory was not written.
#[derive(Debug, thiserror::Error)]
pub enum RebuildError {
    #[error("{} already exists", path.display())]
    Exists { path: PathBuf },
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
}

/// A directory of segments in the making.
#[derive(Debug)]
pub struct Rebuild {
    disk: Arc<dyn Disk>,
    target: PathBuf,
    temporary: PathBuf,
    segment_size_bytes: u64,
    header: SegmentHeader,
    file: Arc<dyn DiskFile>,
    /// Offset in the file at which the buffer belongs.
    position: u64,
    buffer: BytesMut,
    last: LogId,
    last_check: u32,
}

impl Rebuild {
    /// Begins a log after the entry `before`, whose checksum is `link`.
    ///
    /// # Errors
    /// `target` is there already, or a file with its temporary name, or the disk refused.
    pub fn begin(
        target: &Path,
        owner: (ClusterId, NodeId),
        before: LogId,
        link: u32,
        segment_size_bytes: u64,
    ) -> Result<Rebuild, RebuildError> {
        let disk: Arc<dyn Disk> = Arc::new(RealDisk);
        let temporary = disk::temporary_name(&target.with_added_extension(std::process::id().to_string()));
        let failed = |source| RebuildError::Io { path: temporary.clone(), source };
        // A file with the temporary name may belong to the user, so it is never removed.
        for path in [target, &temporary] {
            if disk.exists(path).map_err(failed)? {
                return Err(RebuildError::Exists { path: path.to_path_buf() });
            }
        }
        disk.create_directory(&temporary).map_err(failed)?;
        let header = SegmentHeader {
            cluster_id: owner.0,
            node: owner.1,
            storage: StorageId(0),
            sequence: 1,
            first: before.index.next(),
            term_before: before.term,
            link,
            cause: if before == LogId::ZERO { Cause::Founded } else { Cause::Reset },
        };
        let file = open_segment(disk.as_ref(), &temporary, &header).map_err(failed)?;
        Ok(Rebuild {
            disk,
            target: target.to_path_buf(),
            temporary: temporary.clone(),
            segment_size_bytes,
            header,
            file,
            position: SEGMENT_HEADER_BYTES as u64,
            buffer: BytesMut::new(),
            last: before,
            last_check: link,
        })
    }

    /// Adds the record that follows.
    ///
    /// # Errors
    /// The disk refused.
    pub fn append(&mut self, header: &RecordHeader, record: &[u8]) -> Result<(), RebuildError> {
        assert_eq!((header.id.index, header.link), (self.last.index.next(), self.last_check), "records come in order");
        let end = self.end() + (record.len() + MARKER_BYTES) as u64;
        let is_first = self.last.index.next() == self.header.first;
        if end > self.segment_size_bytes && !is_first {
            self.roll().map_err(|source| self.failed(source))?;
        }
        self.buffer.extend_from_slice(record);
        self.last = header.id;
        self.last_check = header.check;
        if self.buffer.len() >= BUFFER_BYTES {
            self.flush().map_err(|source| self.failed(source))?;
        }
        Ok(())
    }

    /// Continues after `before`, although the entries up to there are missing. `reader` reports them as missing.
    ///
    /// # Errors
    /// The disk refused.
    pub fn skip_to(&mut self, before: LogId) -> Result<(), RebuildError> {
        assert!(before.index > self.last.index, "what is missing lies ahead");
        self.end_segment(Index(0), true).map_err(|source| self.failed(source))?;
        (self.last, self.last_check) = (before, LINK_ORIGIN);
        self.begin_segment().map_err(|source| self.failed(source))
    }

    /// The checksum of the last record, which the next one must have as its `link`.
    pub fn last_check(&self) -> u32 {
        self.last_check
    }

    /// The last entry.
    pub fn last(&self) -> LogId {
        self.last
    }

    /// Makes everything durable, and then gives the directory its requested name. `commit` may be beyond the last
    /// entry, if this is only a part of a log.
    ///
    /// # Errors
    /// The disk refused. Nothing has the requested name, unless only the last sync has failed.
    pub fn finish(mut self, commit: Index) -> Result<(), RebuildError> {
        let done = self.end_segment(commit.min(self.last.index), false).and_then(|()| {
            self.disk.sync_directory(&self.temporary)?;
            self.disk.rename(&self.temporary, &self.target)?;
            self.disk.sync_directory(disk::parent(&self.target))
        });
        done.map_err(|source| self.failed(source))
    }

    /// Removes what was written so far.
    pub fn abandon(self) {
        // A directory that cannot be removed has a name that is never read.
        let _ = self.disk.remove_directory(&self.temporary);
    }

    fn roll(&mut self) -> io::Result<()> {
        self.end_segment(Index(0), true)?;
        self.begin_segment()
    }

    fn begin_segment(&mut self) -> io::Result<()> {
        self.header = SegmentHeader {
            sequence: self.header.sequence + 1,
            first: self.last.index.next(),
            term_before: self.last.term,
            link: self.last_check,
            cause: Cause::Rolled,
            ..self.header
        };
        self.file = open_segment(self.disk.as_ref(), &self.temporary, &self.header)?;
        self.position = SEGMENT_HEADER_BYTES as u64;
        Ok(())
    }

    fn end_segment(&mut self, commit_hint: Index, continued: bool) -> io::Result<()> {
        let marker = Marker {
            sequence: self.header.sequence,
            offset: self.end(),
            last: self.last.index,
            last_check: self.last_check,
            commit_hint,
            continued,
        };
        self.buffer.extend_from_slice(&marker.encode(self.header.storage));
        self.flush()?;
        self.file.sync()
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.write_at(&self.buffer, self.position)?;
        self.position += self.buffer.len() as u64;
        self.buffer.clear();
        Ok(())
    }

    fn end(&self) -> u64 {
        self.position + self.buffer.len() as u64
    }

    fn failed(&self, source: io::Error) -> RebuildError {
        RebuildError::Io { path: self.target.clone(), source }
    }
}

fn open_segment(disk: &dyn Disk, dir: &Path, header: &SegmentHeader) -> io::Result<Arc<dyn DiskFile>> {
    let file = disk.create(&dir.join(layout::segment_name(header.sequence, header.first)))?;
    file.write_at(&header.encode(), 0)?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use raftctl_kv::codec::{Kind, RECORD_HEADER_BYTES, append_record};
    use raftctl_raft::Term;

    use super::*;
    use crate::reader::{self, DamageKind, Item};

    const RECORD_BYTES: usize = 100;

    /// Room for exactly two records.
    const SEGMENT_BYTES: usize = SEGMENT_HEADER_BYTES + 2 * RECORD_BYTES + MARKER_BYTES;

    fn begin(target: &Path) -> Result<Rebuild, RebuildError> {
        Rebuild::begin(target, (ClusterId(5), NodeId(1)), LogId::ZERO, LINK_ORIGIN, SEGMENT_BYTES as u64)
    }

    /// Appends the entries up to `last`.
    fn fill(rebuild: &mut Rebuild, last: u64) {
        while rebuild.last().index < Index(last) {
            let id = LogId { index: rebuild.last().index.next(), term: Term(2) };
            let mut record = BytesMut::new();
            append_record(&mut record, rebuild.last_check(), Kind::Command, id, 7, |out| {
                out.resize(out.len() + RECORD_BYTES - RECORD_HEADER_BYTES, 1);
            });
            rebuild.append(&RecordHeader::read(&record, id.index).unwrap(), &record).unwrap();
        }
    }

    /// The entries that a reader finds, and the kinds of damage.
    fn found(target: &Path) -> (Vec<u64>, Vec<DamageKind>) {
        let (mut entries, mut damages) = (Vec::new(), Vec::new());
        for item in reader::walk(target).unwrap() {
            match item {
                Item::Record { header, .. } => entries.push(header.id.index.0),
                Item::Damage(damage) => damages.push(damage.kind),
                _ => {}
            }
        }
        (entries, damages)
    }

    #[test]
    fn a_rebuilt_log_fills_its_segments_and_reads_as_a_whole_one() {
        let folder = tempfile::tempdir().unwrap();
        let target = folder.path().join("log");
        let mut rebuild = begin(&target).unwrap();
        fill(&mut rebuild, 5);
        assert!(!target.exists(), "it has its name when it is complete");
        rebuild.finish(Index(4)).unwrap();
        assert_eq!(found(&target), ((1..=5).collect(), Vec::new()));
        let mut sizes: Vec<u64> =
            fs::read_dir(&target).unwrap().map(|file| file.unwrap().metadata().unwrap().len()).collect();
        sizes.sort_unstable();
        assert_eq!(sizes, [SEGMENT_BYTES - RECORD_BYTES, SEGMENT_BYTES, SEGMENT_BYTES].map(|bytes| bytes as u64));
        assert!(matches!(begin(&target), Err(RebuildError::Exists { .. })));
    }

    #[test]
    fn a_part_of_a_log_is_committed_up_to_its_end() {
        let folder = tempfile::tempdir().unwrap();
        let target = folder.path().join("log");
        let mut rebuild = begin(&target).unwrap();
        fill(&mut rebuild, 5);
        rebuild.finish(Index(9)).unwrap();
        let items: Vec<Item> = reader::walk(&target).unwrap().collect();
        assert!(!items.iter().any(|item| matches!(item, Item::TornTail { .. } | Item::Damage(_))), "{items:?}");
        let Some(Item::Marker { marker, .. }) = items.last() else { panic!("{items:?}") };
        assert_eq!((marker.last, marker.commit_hint), (Index(5), Index(5)));
    }

    #[test]
    fn directories_of_users_next_to_the_log_do_not_change() {
        let folder = tempfile::tempdir().unwrap();
        let target = folder.path().join("log");
        let own = folder.path().join(format!("log.{}.tmp", std::process::id()));
        for other in [folder.path().join("log.tmp"), own.clone()] {
            fs::create_dir(&other).unwrap();
            fs::write(other.join("notes"), "mine").unwrap();
        }
        assert!(matches!(begin(&target), Err(RebuildError::Exists { path }) if path == own));
        fs::rename(&own, folder.path().join("elsewhere")).unwrap();
        let mut rebuild = begin(&target).unwrap();
        fill(&mut rebuild, 2);
        rebuild.finish(Index(2)).unwrap();
        for other in ["log.tmp", "elsewhere"] {
            assert_eq!(fs::read_to_string(folder.path().join(other).join("notes")).unwrap(), "mine");
        }
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 3, "nothing else is left");
    }

    #[test]
    fn a_log_that_begins_after_a_snapshot_reads_as_a_whole_one_too() {
        let folder = tempfile::tempdir().unwrap();
        let target = folder.path().join("log");
        let (owner, before) = ((ClusterId(5), NodeId(1)), LogId::new(4, 2));
        let mut rebuild = Rebuild::begin(&target, owner, before, 77, SEGMENT_BYTES as u64).unwrap();
        fill(&mut rebuild, 9);
        rebuild.finish(Index(0)).unwrap();
        assert_eq!(found(&target), ((5..=9).collect(), Vec::new()));
    }

    #[test]
    fn entries_that_are_left_out_are_reported_as_missing() {
        let folder = tempfile::tempdir().unwrap();
        let target = folder.path().join("log");
        let mut rebuild = begin(&target).unwrap();
        fill(&mut rebuild, 1);
        rebuild.skip_to(LogId::new(4, 2)).unwrap();
        fill(&mut rebuild, 6);
        rebuild.finish(Index(0)).unwrap();
        assert_eq!(found(&target), (vec![1, 5, 6], vec![DamageKind::Missing]));
    }

    #[test]
    fn an_abandoned_log_leaves_nothing() {
        let folder = tempfile::tempdir().unwrap();
        begin(&folder.path().join("log")).unwrap().abandon();
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
    }

    #[test]
    fn a_segment_that_is_written_in_several_pieces_is_whole() {
        let folder = tempfile::tempdir().unwrap();
        let target = folder.path().join("log");
        let size_bytes = 4 * BUFFER_BYTES as u64;
        let mut rebuild =
            Rebuild::begin(&target, (ClusterId(5), NodeId(1)), LogId::ZERO, LINK_ORIGIN, size_bytes).unwrap();
        for index in 1..=5 {
            let mut record = BytesMut::new();
            append_record(&mut record, rebuild.last_check(), Kind::Command, LogId::new(index, 2), 7, |out| {
                out.resize(BUFFER_BYTES * 2 / 3, 1);
            });
            rebuild.append(&RecordHeader::read(&record, Index(index)).unwrap(), &record).unwrap();
        }
        rebuild.finish(Index(0)).unwrap();
        assert_eq!(found(&target), ((1..=5).collect(), Vec::new()));
        assert_eq!(fs::read_dir(&target).unwrap().count(), 1);
    }

    #[test]
    fn a_walk_that_starts_at_an_entry_begins_with_its_segment() {
        let folder = tempfile::tempdir().unwrap();
        let target = folder.path().join("log");
        let mut rebuild = begin(&target).unwrap();
        fill(&mut rebuild, 5);
        rebuild.finish(Index(0)).unwrap();
        for (from, first) in [(1, 1), (2, 1), (3, 3), (4, 3), (5, 5), (99, 5)] {
            let walk = reader::walk(&target).unwrap().starting_at(Index(from));
            assert_eq!(walk.segments().next().map(|item| item.header.first), Some(Index(first)), "from {from}");
        }
    }
}
