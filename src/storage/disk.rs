//! The disk of this machine. No other file of `storage` touches the file system, or asks how long that takes.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io;
use std::os::unix::fs::{DirBuilderExt, FileExt, MetadataExt as _, OpenOptionsExt};
use std::path::Path;
use std::sync::Arc;
use std::time::{Instant, SystemTime};

pub use super::disk_trait::*;
use crate::aligned_buffer::{AlignedBuffer, BLOCK_BYTES};
use raftctl_system::threads::Threads;

/// Permissions of every file made here: the log holds what clients wrote.
const FILE_MODE: u32 = 0o600;

/// Permissions of every directory made here.
const DIRECTORY_MODE: u32 = 0o700;

/// The disk of this machine.
#[derive(Clone, Copy, Debug, Default)]
pub struct RealDisk;

#[derive(Debug)]
struct RealLock(File);

impl Drop for RealLock {
    fn drop(&mut self) {
        // Closing the file is not enough: a process that another thread is just starting has a copy of the descriptor
        // for a moment, and would keep the lock. If the file system refuses to unlock, closing has to do.
        let _ = self.0.unlock();
    }
}

impl Disk for RealDisk {
    fn create_directory(&self, path: &Path) -> io::Result<()> {
        std::fs::DirBuilder::new().recursive(true).mode(DIRECTORY_MODE).create(path)
    }

    fn list(&self, directory: &Path) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in std::fs::read_dir(directory)? {
            names.push(entry?.file_name().to_string_lossy().into_owned());
        }
        names.sort();
        Ok(names)
    }

    fn open(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        Ok(raftctl_system::pipes::open_seekable(path)?)
    }

    fn open_for_writing(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        Ok(Arc::new(OpenOptions::new().read(true).write(true).open(path)?))
    }

    fn open_direct(&self, path: &Path) -> Option<Arc<dyn DiskFile>> {
        Some(Arc::new(open_past_cache(OpenOptions::new().read(true).write(true), path)?.ok()?))
    }

    fn open_uncached(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        match open_past_cache(OpenOptions::new().read(true), path) {
            Some(file) => Ok(Arc::new(UncachedFile(file?))),
            None => self.open(path),
        }
    }

    fn create(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        let mut options = OpenOptions::new();
        options.read(true).write(true).create(true).truncate(true).mode(FILE_MODE);
        Ok(Arc::new(options.open(path)?))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        std::fs::rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        std::fs::remove_file(path)
    }

    /// The system gives a file's room back when its last handle is closed, which takes tens of milliseconds for a large
    /// one: too long for a thread that syncs the log. A file that cannot be opened, for instance because too many are
    /// open, is removed at once.
    fn remove_later(&self, path: &Path) -> io::Result<()> {
        let last_handle = File::open(path);
        std::fs::remove_file(path)?;
        if let Ok(last_handle) = last_handle {
            self.run_in_background(Box::new(move || drop(last_handle)));
        }
        Ok(())
    }

    fn run_in_background(&self, work: Box<dyn FnOnce() + Send>) {
        // A journal makes one file at a time, and frees a few.
        static BACKGROUND: Threads = Threads::new("disk-background", 32);
        BACKGROUND.compute(work);
    }

    fn remove_directory(&self, path: &Path) -> io::Result<()> {
        std::fs::remove_dir_all(path)
    }

    fn sync_directory(&self, path: &Path) -> io::Result<()> {
        File::open(path)?.sync_all()
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        std::fs::exists(path)
    }

    fn free_bytes(&self, directory: &Path) -> io::Result<u64> {
        let facts = rustix::fs::statvfs(directory)?;
        Ok(facts.f_bavail.saturating_mul(facts.f_frsize))
    }

    fn free_inodes(&self, directory: &Path) -> io::Result<Option<u64>> {
        let facts = rustix::fs::statvfs(directory)?;
        Ok((facts.f_files > 0).then_some(facts.f_favail))
    }

    fn lock(&self, path: &Path) -> io::Result<Option<Box<dyn DiskLock>>> {
        let mut options = OpenOptions::new();
        let file = options.read(true).write(true).create(true).truncate(false).mode(FILE_MODE).open(path)?;
        Ok(try_lock(file)?.map(|lock| Box::new(lock) as Box<dyn DiskLock>))
    }
}

/// None if the file cannot be opened in that way. An error if the disk cannot read its first block.
fn open_past_cache(options: &mut OpenOptions, path: &Path) -> Option<io::Result<File>> {
    let file = options.custom_flags(raftctl_system::disk::direct_flags()?).open(path).ok()?;
    match FileExt::read_at(&file, AlignedBuffer::zeroed(BLOCK_BYTES).bytes_mut(), 0) {
        // Some file systems open the file, but then refuse to read it, for instance if the disk has larger blocks.
        Err(error) if !is_medium_error(&error) => None,
        read => Some(read.map(|_| file)),
    }
}

/// Whether the disk itself has failed to return bytes. For a direct read, Linux reports a bad sector as ENODATA, and a
/// failed integrity check as EILSEQ.
pub(crate) fn is_medium_error(error: &io::Error) -> bool {
    use rustix::io::Errno;
    Errno::from_io_error(error).is_some_and(|errno| [Errno::IO, Errno::NODATA, Errno::ILSEQ].contains(&errno))
}

/// Reads any range of a file that accepts only reads of whole blocks.
#[derive(Debug)]
struct UncachedFile(File);

impl DiskFile for UncachedFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let skipped = (offset % BLOCK_BYTES as u64) as usize;
        let start = offset - skipped as u64;
        let mut blocks = AlignedBuffer::zeroed((skipped + buffer.len()).next_multiple_of(BLOCK_BYTES));
        let mut filled = 0;
        // A part of a block is the end of the file.
        while filled < blocks.bytes().len() && filled.is_multiple_of(BLOCK_BYTES) {
            match FileExt::read_at(&self.0, &mut blocks.bytes_mut()[filled..], start + filled as u64) {
                Ok(0) => break,
                Ok(count) => filled += count,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        let length = filled.saturating_sub(skipped).min(buffer.len());
        buffer[..length].copy_from_slice(&blocks.bytes()[skipped..skipped + length]);
        Ok(length)
    }

    fn write_at(&self, _: &[u8], _: u64) -> io::Result<()> {
        read_only()
    }

    fn sync(&self) -> io::Result<()> {
        read_only()
    }

    fn length_bytes(&self) -> io::Result<u64> {
        self.0.length_bytes()
    }
}

/// Takes the lock on a file, unless another process holds it.
fn try_lock(file: File) -> io::Result<Option<RealLock>> {
    match file.try_lock() {
        Ok(()) => Ok(Some(RealLock(file))),
        Err(TryLockError::WouldBlock) => Ok(None),
        Err(TryLockError::Error(error)) => Err(error),
    }
}

/// Whether a process holds the lock on an existing file. Takes the lock for an instant to find out.
pub fn is_locked(path: &Path) -> io::Result<bool> {
    let file = match OpenOptions::new().read(true).write(true).open(path) {
        // After an error the system may have made the disk read-only.
        Err(error) if error.kind() == io::ErrorKind::ReadOnlyFilesystem => File::open(path)?,
        opened => opened?,
    };
    Ok(try_lock(file)?.is_none())
}

/// Whether a process works on another copy of this file: it has a file of that name open, but not this one. A process
/// without any such file works on no copy. If the system does not report open files, a process works on each file that
/// is locked, and on no other.
///
/// # Errors
/// The open files of the process cannot be listed. It may belong to another user.
pub fn uses_copy_of(path: &Path, pid: u32) -> io::Result<bool> {
    let identity = |path: &Path| fs::metadata(path).map(|facts| (facts.dev(), facts.ino())).ok();
    let name = path.file_name().unwrap_or_default();
    let own = identity(path);
    let Some(open) = raftctl_system::files::open_files_named(pid, name, own)? else { return Ok(!is_locked(path)?) };

    Ok(!open.is_empty() && (own.is_none() || !open.contains(&own)))
}

impl DiskFile for File {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let mut filled = 0;
        while filled < buffer.len() {
            match FileExt::read_at(self, &mut buffer[filled..], offset + filled as u64) {
                Ok(0) => break,
                Ok(count) => filled += count,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(filled)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.write_all_at(bytes, offset)
    }

    fn sync(&self) -> io::Result<()> {
        self.sync_data()
    }

    fn length_bytes(&self) -> io::Result<u64> {
        Ok(self.metadata()?.len())
    }
}

impl DiskLock for RealLock {}

/// When a file was changed last.
pub fn changed_at(path: &Path) -> io::Result<SystemTime> {
    std::fs::metadata(path)?.modified()
}

/// Measures how long a disk takes.
pub struct Stopwatch(Instant);

impl Stopwatch {
    pub fn start() -> Stopwatch {
        Stopwatch(Instant::now())
    }

    pub fn micros(&self) -> u32 {
        u32::try_from(self.0.elapsed().as_micros()).unwrap_or(u32::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_is_held_once_and_let_go_on_drop() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("lock");
        let first = RealDisk.lock(&path).unwrap();
        assert!(first.is_some());
        assert!(RealDisk.lock(&path).unwrap().is_none(), "a second lock must be refused");
        drop(first);
        assert!(RealDisk.lock(&path).unwrap().is_some(), "a dropped lock must be free");
    }

    #[test]
    fn a_process_that_works_on_the_original_works_on_no_copy() {
        let folder = tempfile::tempdir().unwrap();
        let [original, copy, other] = ["original", "copy", "other"].map(|name| folder.path().join(name).join("held"));
        for path in [&original, &copy, &other] {
            fs::create_dir(path.parent().unwrap()).unwrap();
            fs::write(path, "").unwrap();
        }
        let (pid, renamed) = (std::process::id(), folder.path().join("renamed"));
        let uses_copy_of = |path: &Path| uses_copy_of(path, pid).unwrap();
        assert!(!uses_copy_of(&copy), "it works on no file of that name");
        let held = File::open(&original).unwrap();
        assert!(!uses_copy_of(&original) && uses_copy_of(&copy));
        fs::rename(original.parent().unwrap(), &renamed).unwrap();
        assert!(!uses_copy_of(&renamed.join("held")), "it is the same file at another place");
        fs::remove_file(renamed.join("held")).unwrap();
        assert!(uses_copy_of(&copy), "the original was deleted, and the process still uses it");
        drop(held);
        assert!(!uses_copy_of(&copy));
    }

    #[test]
    fn direct_writes_are_read_through_the_cache_and_the_other_way_round() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        let file = RealDisk.create(&path).unwrap();
        file.write_at(&[1; 3 * BLOCK_BYTES], 0).unwrap();
        // If the file system refuses direct writes, there is nothing to test.
        let Some(direct) = RealDisk.open_direct(&path) else { return };
        let mut blocks = AlignedBuffer::default();
        blocks.append(&[2; 100]);
        direct.write_at(blocks.blocks(), BLOCK_BYTES as u64).unwrap();
        let mut expected =
            [vec![1; BLOCK_BYTES], vec![2; 100], vec![0; BLOCK_BYTES - 100], vec![1; BLOCK_BYTES]].concat();
        assert_eq!(std::fs::read(&path).unwrap(), expected);
        file.write_at(&[3; 5], BLOCK_BYTES as u64 - 2).unwrap();
        expected[BLOCK_BYTES - 2..BLOCK_BYTES + 3].fill(3);
        let mut read = AlignedBuffer::zeroed(3 * BLOCK_BYTES);
        assert_eq!(direct.read_at(read.bytes_mut(), 0).unwrap(), expected.len());
        assert_eq!(read.bytes(), expected);
        assert!(RealDisk.open_direct(&directory.path().join("missing")).is_none());
    }

    #[test]
    fn replace_leaves_the_new_content_and_no_temporary_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        replace(&RealDisk, &path, b"old and long").unwrap();
        replace(&RealDisk, &path, b"new").unwrap();
        assert_eq!(read_whole(&RealDisk, &path, 100).unwrap(), b"new");
        assert_eq!(RealDisk.list(directory.path()).unwrap(), ["file"]);
    }

    #[test]
    fn a_removed_file_has_no_name_any_more_but_open_handles_can_still_read_it() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        replace(&RealDisk, &path, b"old").unwrap();
        let open = RealDisk.open(&path).unwrap();
        RealDisk.remove_later(&path).unwrap();
        assert!(!RealDisk.exists(&path).unwrap());
        assert_eq!(open.length_bytes().unwrap(), 3);
    }

    #[test]
    fn a_file_that_cannot_be_opened_is_removed_all_the_same() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        std::os::unix::fs::symlink(directory.path().join("missing"), &path).unwrap();
        assert!(RealDisk.open(&path).is_err());
        RealDisk.remove_later(&path).unwrap();
        assert!(RealDisk.list(directory.path()).unwrap().is_empty());
    }

    #[test]
    fn work_on_another_thread_is_done() {
        let (sender, receiver) = std::sync::mpsc::channel();
        RealDisk.run_in_background(Box::new(move || sender.send("done").unwrap()));
        assert_eq!(receiver.recv_timeout(std::time::Duration::from_secs(60)), Ok("done"));
    }

    #[test]
    fn the_free_room_is_that_of_the_file_system() {
        let directory = tempfile::tempdir().unwrap();
        let free = RealDisk.free_bytes(directory.path()).unwrap();
        assert!(free >= BLOCK_BYTES as u64 && free.is_multiple_of(512), "{free} bytes");
        // Some file systems, such as btrfs, have no fixed number of files.
        let facts = rustix::fs::statvfs(directory.path()).unwrap();
        let inodes = RealDisk.free_inodes(directory.path()).unwrap();
        assert_eq!(inodes.is_some(), facts.f_files > 0);
        assert!(inodes.is_none_or(|inodes| inodes > 1), "{inodes:?} files");
    }

    #[test]
    fn a_bare_file_name_lies_in_the_current_directory() {
        for (path, expected) in [("file", "."), ("data/file", "data"), ("/file", "/")] {
            assert_eq!(parent(Path::new(path)), Path::new(expected));
        }
    }

    #[test]
    fn a_file_above_the_limit_is_not_read() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        replace(&RealDisk, &path, &[7; 11]).unwrap();
        assert_eq!(read_whole(&RealDisk, &path, 11).unwrap().len(), 11);
        assert_eq!(read_whole(&RealDisk, &path, 10).unwrap_err().kind(), io::ErrorKind::FileTooLarge);
        assert_eq!(read_whole(&RealDisk, Path::new("/dev/zero"), 10).unwrap_err().kind(), io::ErrorKind::FileTooLarge);
    }

    #[test]
    fn a_short_file_takes_little_memory_whatever_the_limit() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        replace(&RealDisk, &path, &[7; 11]).unwrap();
        assert!(read_whole(&RealDisk, &path, 1 << 20).unwrap().capacity() < 100);
    }
}
