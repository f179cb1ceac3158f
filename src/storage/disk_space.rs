//! Free space on the disk: a full disk must neither stop a node nor interrupt a write.
//!
//! The log file is filled with zeros ahead of the entries, so writing them needs no new space. Only growing a file can
//! fail for lack of space, and two measures prevent that. First, a node takes no new entries while less than
//! `SpaceThresholds::low_bytes` are free, well before the disk is full. Second, the file `reserve` occupies a part of
//! the disk. If another program has used up the rest and a file cannot grow, the node removes `reserve` and tries once
//! more. After that the failure is treated like any other failure of the disk (R60). The small files that a node must
//! write to start may take that room, too.
//!
//! The code that writes entries and the code that decides whether to accept them use the same `DiskSpace`. This module
//! does not decide how to react to little space.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use crate::disk::{Disk, DiskFile};
use crate::layout;
use crate::wal::write_zeros;

/// Size of the file that is held back.
pub const RESERVE_BYTES: u64 = 8 << 20;

/// Free space in addition to `low_bytes` that is needed before new entries are accepted again, so that a node does not
/// alternate quickly.
const RESUME_BYTES: u64 = 16 << 20;

/// Number of checks of the free space after which a node tries again to create the reserve: each attempt writes
/// megabytes, and a node without space checks four times a second.
const CHECKS_PER_RETRY: u32 = 20;

/// Minimum free space, besides the space that the node's own writes in flight may need.
const LOW_BYTES_MIN: u64 = 32 << 20;

/// Number of free inodes that a disk must have, so that new entries are accepted: for segments and snapshots of all
/// nodes that share it, with plenty to spare. With less than half of it, not even deletions are accepted.
pub const INODES_MIN: u64 = 256;

/// Number of free inodes in addition to `INODES_MIN` that are needed before new entries are accepted again.
const INODES_RESUME: u64 = 64;

/// Number of nodes that are assumed to share the disk, as in a local cluster: each writes the same entries to its own
/// log.
const LOGS_ON_A_DISK: u64 = 4;

/// Amounts of free space below which a node refuses certain work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SpaceThresholds {
    /// With less, the node takes no new entries.
    pub low_bytes: u64,
    /// With less, the node neither writes nor receives snapshots, and does not even take deletions. Lower than
    /// `low_bytes`, because snapshots and deletions make room.
    pub snapshot_bytes: u64,
}

impl SpaceThresholds {
    /// For a cluster with at most `pending_bytes_max` bytes of uncommitted entries.
    pub fn of(pending_bytes_max: u64) -> SpaceThresholds {
        let low_bytes = LOW_BYTES_MIN + LOGS_ON_A_DISK * pending_bytes_max;
        SpaceThresholds { low_bytes, snapshot_bytes: low_bytes / 2 }
    }
}

/// Whether there is room for new entries, as of the last check of the disk.
#[derive(Debug)]
pub struct DiskSpace {
    disk: Arc<dyn Disk>,
    data_dir: PathBuf,
    thresholds: Mutex<SpaceThresholds>,
    free_bytes: AtomicU64,
    is_low: AtomicBool,
    is_out: AtomicBool,
    /// Number of checks of the free space before the node tries again to create the reserve.
    checks_until_retry: AtomicU32,
}

impl DiskSpace {
    /// Checks the disk of a data directory, and creates the reserve if there is room for it.
    ///
    /// # Errors
    /// The free space of the disk cannot be read, or the disk refuses the reserve for another reason than a lack of
    /// space.
    pub fn hold(disk: Arc<dyn Disk>, data_dir: &Path, thresholds: SpaceThresholds) -> io::Result<DiskSpace> {
        let room = DiskSpace {
            disk,
            data_dir: data_dir.to_path_buf(),
            thresholds: Mutex::new(thresholds),
            free_bytes: AtomicU64::new(0),
            is_low: AtomicBool::new(false),
            is_out: AtomicBool::new(false),
            checks_until_retry: AtomicU32::new(0),
        };
        room.look()?;
        Ok(room)
    }

    /// Takes new thresholds, after the settings of the cluster have changed.
    pub fn set_thresholds(&self, thresholds: SpaceThresholds) {
        *self.thresholds.lock().expect("no holder of this lock panics") = thresholds;
    }

    fn thresholds(&self) -> SpaceThresholds {
        *self.thresholds.lock().expect("no holder of this lock panics")
    }

    /// Whether new entries are to be refused.
    pub fn is_low(&self) -> bool {
        self.is_low.load(Ordering::Relaxed)
    }

    /// Whether there is no room even for deletions.
    pub fn is_out(&self) -> bool {
        self.is_out.load(Ordering::Relaxed)
    }

    /// Whether there may soon be too little room for a file of this size, if all nodes on the disk write one.
    pub fn is_tight_for(&self, bytes: u64) -> bool {
        let needed = self.thresholds().low_bytes.saturating_add(bytes.saturating_mul(LOGS_ON_A_DISK));
        self.free_bytes.load(Ordering::Relaxed) < needed
    }

    /// Free space that the node needs to accept new entries.
    pub fn needed_bytes(&self) -> u64 {
        if self.is_low() { self.thresholds().low_bytes + RESUME_BYTES } else { self.thresholds().low_bytes }
    }

    /// Checks how much space is free, and creates the reserve again if there is enough.
    ///
    /// # Errors
    /// As `hold`.
    pub fn look(&self) -> io::Result<()> {
        let free = self.disk.free_bytes(&self.data_dir)?;
        let inodes = self.disk.free_inodes(&self.data_dir)?.unwrap_or(u64::MAX);
        let inodes_needed = if self.is_low() { INODES_MIN + INODES_RESUME } else { INODES_MIN };
        // If a quota of the user ends before the disk is full, only the creation of the reserve shows it.
        let is_low = free < self.needed_bytes() || inodes < inodes_needed || !self.has_reserve()?;
        self.free_bytes.store(free, Ordering::Relaxed);
        self.is_low.store(is_low, Ordering::Relaxed);
        let is_out = free < self.thresholds().snapshot_bytes || inodes < INODES_MIN / 2;
        self.is_out.store(is_out, Ordering::Relaxed);
        Ok(())
    }

    /// Whether the reserve is there. Creates it if it is missing; after a failure, waits for `CHECKS_PER_RETRY` calls
    /// before the next attempt.
    fn has_reserve(&self) -> io::Result<bool> {
        if self.is_reserve_there()? {
            return Ok(true);
        }
        let left = self.checks_until_retry.load(Ordering::Relaxed);
        if left > 0 {
            self.checks_until_retry.store(left - 1, Ordering::Relaxed);
            return Ok(false);
        }
        let is_made = self.make_reserve()?;
        self.checks_until_retry.store(if is_made { 0 } else { CHECKS_PER_RETRY }, Ordering::Relaxed);
        Ok(is_made)
    }

    /// Whether the reserve is there in full. A power loss may have shortened it, and a user may have deleted it.
    fn is_reserve_there(&self) -> io::Result<bool> {
        match self.disk.open(&layout::reserve_file(&self.data_dir)).and_then(|file| file.length_bytes()) {
            Ok(length_bytes) => Ok(length_bytes >= RESERVE_BYTES),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Runs `grow`, which takes more space. If there is none, frees the reserve and runs `grow` once more.
    pub(crate) fn grow_with_reserve<T>(&self, grow: impl Fn() -> io::Result<T>) -> io::Result<T> {
        let outcome = with_reserve(self.disk.as_ref(), &self.data_dir, grow);
        self.look()?;
        outcome
    }

    /// Whether `bytes` more are free than the node needs to take new entries.
    pub(crate) fn has_surplus(&self, bytes: u64) -> io::Result<bool> {
        let free = self.disk.free_bytes(&self.data_dir)?;
        Ok(free >= self.thresholds().low_bytes.saturating_add(RESUME_BYTES).saturating_add(bytes))
    }

    /// Whether a snapshot may be written, or more of one received.
    ///
    /// # Errors
    /// `StorageFull` when it may not.
    pub(crate) fn check_snapshot(&self) -> io::Result<()> {
        let (free, floor) = (self.disk.free_bytes(&self.data_dir)?, self.thresholds().snapshot_bytes);
        if free >= floor {
            return Ok(());
        }
        let what = format!("{free} bytes of the disk are free, and the log may need {floor}");
        Err(io::Error::new(io::ErrorKind::StorageFull, what))
    }

    /// Creates the reserve; false if there is no room for it.
    fn make_reserve(&self) -> io::Result<bool> {
        let path = layout::reserve_file(&self.data_dir);
        let made = self.disk.create(&path).and_then(|file| write_zeros(file.as_ref(), 0, RESERVE_BYTES));
        match made {
            Ok(()) => Ok(true),
            Err(error) if is_full(&error) => remove_reserve(self.disk.as_ref(), &self.data_dir).map(|_| false),
            Err(error) => Err(error),
        }
    }
}

/// Runs `write`, which takes more space. If there is none, removes the reserve of the data directory and runs `write`
/// once more.
pub(crate) fn with_reserve<T>(disk: &dyn Disk, data_dir: &Path, write: impl Fn() -> io::Result<T>) -> io::Result<T> {
    match write() {
        Err(error) if is_full(&error) && remove_reserve(disk, data_dir)? => write(),
        other => other,
    }
}

/// Removes the reserve; false if there was none.
fn remove_reserve(disk: &dyn Disk, data_dir: &Path) -> io::Result<bool> {
    match disk.remove(&layout::reserve_file(data_dir)) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

/// Whether the disk is full, or the quota of this user.
pub fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

/// A file of a snapshot. Before each sync it checks that the log does not need the remaining space.
#[derive(Debug)]
pub(crate) struct WatchedFile {
    pub(crate) file: Arc<dyn DiskFile>,
    pub(crate) room: Arc<DiskSpace>,
}

impl DiskFile for WatchedFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        self.file.read_at(buffer, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.file.write_at(bytes, offset)
    }

    fn sync(&self) -> io::Result<()> {
        self.room.check_snapshot()?;
        self.file.sync()
    }

    fn length_bytes(&self) -> io::Result<u64> {
        self.file.length_bytes()
    }
}

#[cfg(test)]
mod tests {
    use super::super::failing_disk::{FailingDisk, Faults};
    use super::*;

    fn small_disk() -> (tempfile::TempDir, Arc<Faults>, DiskSpace, SpaceThresholds) {
        let folder = tempfile::tempdir().unwrap();
        let (disk, faults) = FailingDisk::after(u64::MAX);
        let thresholds = SpaceThresholds::of(1 << 20);
        let room = DiskSpace::hold(disk, folder.path(), thresholds).unwrap();
        (folder, faults, room, thresholds)
    }

    fn set_free(faults: &Faults, bytes: u64) {
        faults.free_bytes.store(bytes, Ordering::SeqCst);
    }

    #[test]
    fn little_room_is_noticed_and_plenty_again_a_little_later() {
        let (_folder, faults, room, thresholds) = small_disk();
        assert!(!room.is_low());
        for (free, is_low) in [
            (thresholds.low_bytes, false),
            (thresholds.low_bytes - 1, true),
            (thresholds.low_bytes, true),
            (thresholds.low_bytes + RESUME_BYTES, false),
        ] {
            set_free(&faults, free);
            room.look().unwrap();
            assert_eq!(room.is_low(), is_low, "with {free} bytes");
        }
    }

    #[test]
    fn the_threshold_leaves_space_for_the_uncommitted_entries_of_all_logs_on_the_disk() {
        for pending in [0, 1 << 20, 1 << 30] {
            let SpaceThresholds { low_bytes, snapshot_bytes } = SpaceThresholds::of(pending);
            assert_eq!(low_bytes, LOW_BYTES_MIN + LOGS_ON_A_DISK * pending);
            assert_eq!(snapshot_bytes, low_bytes / 2, "snapshots make room, so they need less");
        }
    }

    #[test]
    fn changed_settings_are_used_at_the_next_check() {
        let (_folder, faults, room, thresholds) = small_disk();
        set_free(&faults, thresholds.low_bytes);
        room.set_thresholds(SpaceThresholds::of(1 << 30));
        room.look().unwrap();
        assert!(room.is_low() && room.is_out());
    }

    #[test]
    fn a_disk_without_inodes_is_a_full_disk() {
        let (_folder, faults, room, _) = small_disk();
        for (free, is_low, is_out) in [
            (INODES_MIN, false, false),
            (INODES_MIN - 1, true, false),
            (INODES_MIN / 2, true, false),
            (INODES_MIN / 2 - 1, true, true),
            (INODES_MIN, true, false),
            (INODES_MIN + INODES_RESUME, false, false),
        ] {
            faults.free_inodes.store(free, Ordering::SeqCst);
            room.look().unwrap();
            assert_eq!((room.is_low(), room.is_out()), (is_low, is_out), "with {free} inodes");
        }
    }

    #[test]
    fn snapshots_are_written_with_less_room_than_entries_need() {
        let (_folder, faults, room, thresholds) = small_disk();
        set_free(&faults, thresholds.snapshot_bytes);
        room.look().unwrap();
        assert!(room.is_low() && !room.is_out() && room.check_snapshot().is_ok());
        set_free(&faults, thresholds.snapshot_bytes - 1);
        assert_eq!(room.check_snapshot().unwrap_err().kind(), io::ErrorKind::StorageFull);
        room.look().unwrap();
        assert!(room.is_out(), "deletions need as much room as a snapshot");
    }

    #[test]
    fn a_snapshot_stops_growing_when_the_log_needs_the_room() {
        let (folder, faults, room, thresholds) = small_disk();
        let file = room.disk.create(&folder.path().join("snapshot")).unwrap();
        let file = WatchedFile { file, room: Arc::new(room) };
        file.write_at(b"written", 0).unwrap();
        file.sync().unwrap();
        let mut read = [0; 7];
        assert_eq!((file.read_at(&mut read, 0).unwrap(), file.length_bytes().unwrap()), (7, 7));
        assert_eq!(&read, b"written");
        set_free(&faults, thresholds.snapshot_bytes - 1);
        assert_eq!(file.sync().unwrap_err().kind(), io::ErrorKind::StorageFull);
    }

    #[test]
    fn a_reserve_that_cannot_be_made_for_another_reason_than_room_is_an_error() {
        let folder = tempfile::tempdir().unwrap();
        let held = DiskSpace::hold(FailingDisk::after(0).0, folder.path(), SpaceThresholds::of(0));
        assert_eq!(held.unwrap_err().kind(), io::ErrorKind::Other);
    }

    #[test]
    fn room_is_tight_when_the_nodes_on_the_disk_could_not_all_write_as_much() {
        let (_folder, faults, room, thresholds) = small_disk();
        for (free, is_tight) in [(thresholds.low_bytes + 4_000, false), (thresholds.low_bytes + 3_999, true)] {
            set_free(&faults, free);
            room.look().unwrap();
            assert_eq!((room.is_tight_for(1_000), room.is_low()), (is_tight, false), "with {free} bytes");
        }
    }

    #[test]
    fn the_reserve_is_given_up_once_and_held_back_again_when_there_is_room() {
        let (folder, faults, room, _) = small_disk();
        let reserve = layout::reserve_file(folder.path());
        let length = || std::fs::metadata(&reserve).map(|facts| facts.len()).unwrap_or(0);
        assert_eq!(length(), RESERVE_BYTES);
        set_free(&faults, 0);
        let full = || io::Error::from(io::ErrorKind::StorageFull);
        let grow = || if length() > 0 { Err(full()) } else { Ok(7) };
        assert_eq!(room.grow_with_reserve(grow).unwrap(), 7, "the freed reserve is enough");
        assert!(room.is_low() && length() == 0);
        let outcome: io::Result<()> = room.grow_with_reserve(|| Err(full()));
        assert_eq!(outcome.unwrap_err().kind(), io::ErrorKind::StorageFull, "there is only one");
        set_free(&faults, u64::MAX);
        room.look().unwrap();
        assert!(!room.is_low());
        assert_eq!(length(), RESERVE_BYTES);
    }

    #[test]
    fn a_user_who_has_reached_a_quota_has_a_full_disk() {
        let (folder, faults, room, _) = small_disk();
        let reserve = layout::reserve_file(folder.path());
        faults.is_over_quota.store(true, Ordering::SeqCst);
        let grow = || if reserve.exists() { Err(io::Error::from(io::ErrorKind::QuotaExceeded)) } else { Ok(7) };
        assert_eq!(room.grow_with_reserve(grow).unwrap(), 7, "the freed reserve is enough");
        assert!(room.is_low() && !reserve.exists(), "no new entries are taken");
        faults.is_over_quota.store(false, Ordering::SeqCst);
        let looks = (1..100).find(|_| room.look().is_ok() && !room.is_low());
        assert_eq!(looks, Some(CHECKS_PER_RETRY + 1), "it is not tried all the time");
        assert!(reserve.exists());
    }

    #[test]
    fn a_reserve_that_a_user_has_deleted_is_created_again() {
        let (folder, faults, room, _) = small_disk();
        let reserve = layout::reserve_file(folder.path());
        std::fs::remove_file(&reserve).unwrap();
        set_free(&faults, 0);
        let outcome: io::Result<()> = room.grow_with_reserve(|| Err(io::Error::from(io::ErrorKind::StorageFull)));
        assert_eq!(outcome.unwrap_err().kind(), io::ErrorKind::StorageFull, "the cause is the full disk");
        set_free(&faults, u64::MAX);
        for _ in 0..2 {
            room.look().unwrap();
            assert_eq!(std::fs::metadata(&reserve).unwrap().len(), RESERVE_BYTES);
            std::fs::remove_file(&reserve).unwrap();
        }
    }

    #[test]
    fn a_reserve_that_a_crash_has_shortened_is_made_again() {
        let (folder, _, room, thresholds) = small_disk();
        drop(room);
        let reserve = layout::reserve_file(folder.path());
        std::fs::write(&reserve, b"short").unwrap();
        DiskSpace::hold(FailingDisk::after(u64::MAX).0, folder.path(), thresholds).unwrap();
        assert_eq!(std::fs::metadata(&reserve).unwrap().len(), RESERVE_BYTES);
    }
}
