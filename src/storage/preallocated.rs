//! Prepares the file of the next segment on another thread, so that commits do not wait for it.
//!
//! Growing the current segment delays commits: zeros must be written before the next records, and the sync must also
//! record the new blocks. A log that is written fast would have to wait for that every few hundred syncs. So once a
//! segment is half full, a file of zeros is made under a temporary name, step by step and each step synced, and the
//! next segment is opened in it. The steps keep pace with the log, because one long write would block its syncs.
//!
//! Promises: a file that is taken is zero over its whole size and durable. If there is none, or only a part of one, the
//! log makes a segment without it: it never waits for a spare, and a spare that cannot be made is no error. A removed
//! segment is never reused for this, since readers that have it open go on reading what it held.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use crate::disk::{self, Disk, DiskFile};
use crate::layout::{self, SyncMode};
use crate::segment_writer::SegmentWriter;

/// Bytes that are written and synced in one step. A sync of the log may have to wait for a step, so it is shorter than
/// `ZEROED_AHEAD_BYTES`.
const STEP_BYTES: u64 = 256 * 1024;

/// The same for a spare that has fallen behind. A step begins only after a group of writes, so short steps cannot keep
/// pace with large groups.
const STEP_BYTES_MAX: u64 = 4 * STEP_BYTES;

/// A file of zeros for the next segment, which may not be complete yet.
#[derive(Debug)]
pub(crate) struct PreallocatedSegment {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    size_bytes: u64,
    progress: Arc<Mutex<Preallocation>>,
}

#[derive(Debug, Default)]
struct Preallocation {
    /// None before the first step, during each step, and after the file was taken.
    writer: Option<SegmentWriter>,
    /// Zero and durable up to here.
    zeroed_to: u64,
    /// A step is under way.
    is_busy: bool,
    has_failed: bool,
}

impl PreallocatedSegment {
    /// A spare segment of which nothing is made yet.
    pub(crate) fn new(disk: &Arc<dyn Disk>, log_dir: &Path, size_bytes: u64) -> PreallocatedSegment {
        let path = disk::temporary_name(&log_dir.join(layout::SPARE_SEGMENT));
        PreallocatedSegment { disk: disk.clone(), path, size_bytes, progress: Arc::default() }
    }

    /// Makes more of the file on another thread, if fewer than `wanted_bytes` are ready and no step is under way.
    pub(crate) fn advance(&self, wanted_bytes: u64) {
        let mut progress = lock(&self.progress);
        if progress.is_busy || progress.has_failed || progress.zeroed_to >= wanted_bytes.min(self.size_bytes) {
            return;
        }
        progress.is_busy = true;
        let from = progress.zeroed_to;
        let step_bytes = (wanted_bytes - from).min(STEP_BYTES_MAX).next_multiple_of(STEP_BYTES);
        let to = (from + step_bytes).min(self.size_bytes);
        let writer = progress.writer.take();
        drop(progress);
        let (disk, path, progress) = (self.disk.clone(), self.path.clone(), self.progress.clone());
        self.disk.run_in_background(Box::new(move || {
            let made = zero(disk.as_ref(), &path, writer, from, to);
            let mut progress = lock(&progress);
            progress.is_busy = false;
            match made {
                Ok(writer) => (progress.writer, progress.zeroed_to) = (Some(writer), to),
                Err(_) => {
                    progress.has_failed = true;
                    // The file may take up the last free space of the disk. If it cannot be removed now, the next start
                    // removes it.
                    let _ = disk.remove(&path);
                }
            }
        }));
    }

    /// Whether the file could not be made. At most an unused file is left behind.
    pub(crate) fn has_failed(&self) -> bool {
        lock(&self.progress).has_failed
    }

    /// The file, its name and its size, if it is complete.
    pub(crate) fn take_if_ready(&self) -> Option<(Arc<dyn DiskFile>, &Path, u64)> {
        let mut progress = lock(&self.progress);
        if progress.is_busy || progress.zeroed_to < self.size_bytes {
            return None;
        }
        progress.writer.take().map(|writer| (writer.into_file(), self.path.as_path(), self.size_bytes))
    }

    /// Removes the file, so that its room on the disk is free again. If a step is under way, the file may stay until
    /// the next start.
    pub(crate) fn give_up(self) -> io::Result<()> {
        if self.disk.exists(&self.path)? { self.disk.remove(&self.path) } else { Ok(()) }
    }
}

/// Writes a part of the file, if possible without the system's cache: a copy there would cost time, and each direct
/// write of the log would have to remove it.
fn zero(disk: &dyn Disk, path: &Path, writer: Option<SegmentWriter>, from: u64, to: u64) -> io::Result<SegmentWriter> {
    let writer = match writer {
        Some(writer) => writer,
        None => SegmentWriter::open(disk, path, disk.create(path)?, 0, SyncMode::Always)?,
    };
    writer.grow(from, to)?;
    Ok(writer)
}

fn lock(progress: &Mutex<Preallocation>) -> MutexGuard<'_, Preallocation> {
    progress.lock().expect("no holder of the lock panics")
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering;

    use super::super::disk::RealDisk;
    use super::super::failing_disk::FailingDisk;
    use super::*;

    const SIZE_BYTES: u64 = 2 * STEP_BYTES + 5;

    #[test]
    fn a_spare_keeps_pace_is_zero_over_its_size_and_taken_once() {
        for takes_direct in [false, true] {
            let folder = tempfile::tempdir().unwrap();
            let (disk, faults) = FailingDisk::after(u64::MAX);
            faults.takes_direct.store(takes_direct, Ordering::SeqCst);
            let disk: Arc<dyn Disk> = disk;
            let spare = PreallocatedSegment::new(&disk, folder.path(), SIZE_BYTES);
            let made = || std::fs::metadata(&spare.path).map_or(0, |facts| facts.len());
            for (wanted, expected) in [
                (0, 0),
                (1, STEP_BYTES),
                (STEP_BYTES, STEP_BYTES),
                (STEP_BYTES + 1, 2 * STEP_BYTES),
                (u64::MAX, SIZE_BYTES),
            ] {
                assert!(spare.take_if_ready().is_none());
                spare.advance(wanted);
                assert_eq!(made(), expected, "{wanted} bytes are wanted");
            }
            let (file, path, size_bytes) = spare.take_if_ready().unwrap();
            assert_eq!((size_bytes, file.length_bytes().unwrap()), (SIZE_BYTES, SIZE_BYTES));
            assert!(std::fs::read(path).unwrap().iter().all(|byte| *byte == 0));
            assert!(spare.take_if_ready().is_none() && !spare.has_failed());
        }
    }

    #[test]
    fn a_spare_that_is_behind_takes_longer_steps_up_to_a_limit() {
        let folder = tempfile::tempdir().unwrap();
        let disk: Arc<dyn Disk> = FailingDisk::after(u64::MAX).0;
        let spare = PreallocatedSegment::new(&disk, folder.path(), 4 * STEP_BYTES_MAX);
        for (wanted, expected) in [(STEP_BYTES + 1, 2 * STEP_BYTES), (u64::MAX, 2 * STEP_BYTES + STEP_BYTES_MAX)] {
            spare.advance(wanted);
            assert_eq!(std::fs::metadata(&spare.path).unwrap().len(), expected, "{wanted} bytes are wanted");
        }
    }

    #[test]
    fn a_spare_segment_that_cannot_be_created_has_failed_and_is_never_taken() {
        let folder = tempfile::tempdir().unwrap();
        for changes in 0..7 {
            let disk: Arc<dyn Disk> = FailingDisk::after(changes).0;
            let spare = PreallocatedSegment::new(&disk, folder.path(), SIZE_BYTES);
            (1..=4).for_each(|steps| spare.advance(steps * STEP_BYTES));
            assert!(spare.take_if_ready().is_none() && spare.has_failed(), "after {changes} changes");
        }
    }

    /// A second step would empty the file, which may hold entries by then.
    #[test]
    fn one_step_is_made_at_a_time() {
        let folder = tempfile::tempdir().unwrap();
        let disk: Arc<dyn Disk> = FailingDisk::after(u64::MAX).0;
        let spare = PreallocatedSegment::new(&disk, folder.path(), SIZE_BYTES);
        lock(&spare.progress).is_busy = true;
        spare.advance(SIZE_BYTES);
        assert!(RealDisk.list(folder.path()).unwrap().is_empty());
    }

    #[test]
    fn giving_a_spare_segment_up_deletes_its_file() {
        let folder = tempfile::tempdir().unwrap();
        let disk: Arc<dyn Disk> = FailingDisk::after(u64::MAX).0;
        let spare = PreallocatedSegment::new(&disk, folder.path(), SIZE_BYTES);
        spare.advance(1);
        assert_eq!(RealDisk.list(folder.path()).unwrap().len(), 1);
        spare.give_up().unwrap();
        assert!(RealDisk.list(folder.path()).unwrap().is_empty());
    }
}
