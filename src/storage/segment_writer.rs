//! Writes the segment in which the log grows: what is appended to it is durable with the next `sync`.
//!
//! Where the file system allows it, writes bypass the system's cache, which saves almost half of the processor time.
//! What is appended is collected in memory, and `sync` hands it over in one write that returns when it is durable.
//! Elsewhere, and where nothing is synced, `append` writes to the cache and `sync` syncs the file.
//!
//! A disk takes whole blocks. So the block in which the log ends is written again with what follows: its old bytes, the
//! new ones, and zeros. The cache does the same with its pages. If power is lost meanwhile, each sector holds its old
//! bytes or the new ones, and the bytes that were durable are the same in both.

use std::io;
use std::path::Path;
use std::sync::Arc;

use crate::aligned_buffer::{AlignedBuffer, BLOCK_BYTES};
use crate::disk::{Disk, DiskFile};
use crate::layout::SyncMode;
use crate::wal::write_zeros;

/// Bytes of memory that stay allocated for the next groups.
const BUFFER_KEPT_BYTES: usize = 4 * 1024 * 1024;

#[derive(Debug)]
pub(crate) struct SegmentWriter {
    file: Arc<dyn DiskFile>,
    sync: SyncMode,
    /// None where everything goes through the cache.
    direct: Option<DirectWriter>,
    /// Holds several pieces while they are written as one.
    buffer: Vec<u8>,
}

/// Writes that bypass the cache.
#[derive(Debug)]
struct DirectWriter {
    file: Arc<dyn DiskFile>,
    /// The durable bytes of the block in which the durable log ends, followed by everything appended since.
    end: AlignedBuffer,
    /// Where that block begins.
    block_at: u64,
    /// How much of `end` is durable.
    durable: usize,
    /// Checksum of these durable bytes. An idle node holds them for days before it writes them again.
    durable_check: u32,
}

impl SegmentWriter {
    /// Continues at `position` of an existing file.
    pub(crate) fn open(
        disk: &dyn Disk,
        path: &Path,
        file: Arc<dyn DiskFile>,
        position: u64,
        sync: SyncMode,
    ) -> io::Result<SegmentWriter> {
        let direct = if sync == SyncMode::Always { disk.open_direct(path) } else { None };
        let direct = direct.map(|direct| DirectWriter::begin(direct, file.as_ref(), position)).transpose()?;
        Ok(SegmentWriter { file, sync, direct, buffer: Vec::new() })
    }

    /// Puts these bytes at `position`, where the last ones ended.
    pub(crate) fn append<T: AsRef<[u8]>>(&mut self, pieces: &[T], position: u64) -> io::Result<()> {
        if let Some(direct) = &mut self.direct {
            assert_eq!(direct.position(), position, "a log has no holes");
            pieces.iter().for_each(|piece| direct.end.append(piece.as_ref()));
            return Ok(());
        }
        if let [single] = pieces {
            return self.file.write_at(single.as_ref(), position);
        }
        self.buffer.clear();
        pieces.iter().for_each(|piece| self.buffer.extend_from_slice(piece.as_ref()));
        self.file.write_at(&self.buffer, position)
    }

    /// Makes everything appended durable.
    pub(crate) fn sync(&mut self) -> io::Result<()> {
        match &mut self.direct {
            _ if self.sync == SyncMode::None => Ok(()),
            Some(direct) => direct.write(),
            None => self.file.sync(),
        }
    }

    /// Whether appended bytes are only in the memory of this process, and would be lost if the process were killed.
    pub(crate) fn has_unwritten(&self) -> bool {
        self.direct.as_ref().is_some_and(|direct| direct.durable < direct.end.bytes().len())
    }

    /// The file, for reads and writes through the cache.
    pub(crate) fn into_file(self) -> Arc<dyn DiskFile> {
        self.file
    }

    /// Makes the file longer by zeros, which are durable when this returns.
    pub(crate) fn grow(&self, from: u64, to: u64) -> io::Result<()> {
        // A file that was made through the cache may end within a block.
        let is_aligned = |offset: u64| offset.is_multiple_of(BLOCK_BYTES as u64);
        if let Some(direct) = self.direct.as_ref().filter(|_| is_aligned(from) && is_aligned(to)) {
            return write_zeros(direct.file.as_ref(), from, to);
        }
        write_zeros(self.file.as_ref(), from, to)?;
        if self.sync == SyncMode::Always { self.file.sync() } else { Ok(()) }
    }
}

impl DirectWriter {
    fn begin(direct: Arc<dyn DiskFile>, file: &dyn DiskFile, position: u64) -> io::Result<DirectWriter> {
        let durable = usize::try_from(position % BLOCK_BYTES as u64).expect("a block is small");
        let block_at = position - durable as u64;
        let mut end = AlignedBuffer::zeroed(durable);
        if file.read_at(end.bytes_mut(), block_at)? < durable {
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the segment became shorter while it was opened"));
        }
        Ok(DirectWriter { file: direct, durable_check: crc32fast::hash(end.bytes()), end, block_at, durable })
    }

    fn position(&self) -> u64 {
        self.block_at + self.end.bytes().len() as u64
    }

    /// Replaces bytes that have changed in memory, so that they do not overwrite acknowledged entries.
    #[cold]
    fn read_durable_again(&mut self) -> io::Result<()> {
        let mut block = AlignedBuffer::zeroed(BLOCK_BYTES);
        self.file.read_at(block.bytes_mut(), self.block_at)?;
        self.end.bytes_mut()[..self.durable].copy_from_slice(&block.bytes()[..self.durable]);
        Ok(())
    }

    fn write(&mut self) -> io::Result<()> {
        let length = self.end.bytes().len();
        if self.durable == length {
            return Ok(());
        }
        if crc32fast::hash(&self.end.bytes()[..self.durable]) != self.durable_check {
            self.read_durable_again()?;
        }
        let outcome = self.file.write_at(self.end.blocks(), self.block_at);
        // Forgets the bytes even after a failure: a failed write is never repeated (R60).
        self.end.keep_last_block(BUFFER_KEPT_BYTES);
        self.durable = self.end.bytes().len();
        self.durable_check = crc32fast::hash(self.end.bytes());
        self.block_at += (length - self.durable) as u64;
        outcome
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering;

    use super::super::failing_disk::FailingDisk;
    use super::*;

    /// Writes that bypass the cache take whole blocks.
    #[test]
    fn a_file_that_ends_within_a_block_grows_through_the_cache() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("segment");
        let (disk, faults) = FailingDisk::after(1_000);
        faults.takes_direct.store(true, Ordering::SeqCst);
        let file = disk.create(&path).unwrap();
        file.write_at(&[7; 100], 0).unwrap();
        let writer = SegmentWriter::open(disk.as_ref(), &path, file.clone(), 100, SyncMode::Always).unwrap();
        let (end, before) = (2 * BLOCK_BYTES as u64, faults.left());
        writer.grow(100, end).unwrap();
        assert_eq!(file.length_bytes().unwrap(), end);
        assert_eq!(before - faults.left(), 2, "one write and one sync");
    }

    #[test]
    fn a_byte_that_changes_in_memory_does_not_replace_a_durable_one() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("segment");
        let file = crate::disk::RealDisk.create(&path).unwrap();
        let mut writer = DirectWriter::begin(file.clone(), file.as_ref(), 0).unwrap();
        for piece in [b"one", b"two"] {
            writer.end.append(piece);
            writer.write().unwrap();
            writer.end.bytes_mut()[1] ^= 1;
        }
        assert!(std::fs::read(path).unwrap().starts_with(b"onetwo"));
    }
}
