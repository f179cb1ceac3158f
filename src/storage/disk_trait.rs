//! What the log needs of a disk. The real one is in `disk`; simulated and failing disks implement the same trait.
//!
//! Promises: when a write returns, the system has all of its bytes. When a sync returns, the content and the length of
//! the file survive a power loss. The name of a new or renamed file survives it after `sync_directory`. Nothing is
//! retried, and nothing is buffered.

use std::fmt;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::aligned_buffer::BLOCK_BYTES;

/// A file system as far as storage needs one. Paths are absolute or relative to the process.
///
/// A disk that can only be read, such as an archive, leaves out the methods for writing. They fail by default.
pub trait Disk: Send + Sync + fmt::Debug {
    /// Makes a directory and its missing parents, readable by the owner only.
    fn create_directory(&self, _path: &Path) -> io::Result<()> {
        read_only()
    }
    /// Names of what is in a directory, sorted.
    fn list(&self, directory: &Path) -> io::Result<Vec<String>>;
    /// Opens an existing file for reading.
    fn open(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>>;
    /// As `open`, but reads bypass the system's cache where that is possible.
    fn open_uncached(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        self.open(path)
    }
    /// Opens an existing file for reading and writing.
    fn open_for_writing(&self, _path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        read_only()
    }
    /// Opens an existing file for writes that bypass the system's cache and are durable when they return. Each write
    /// must consist of whole blocks (`aligned_buffer::is_aligned`). None if the file system refuses that; the caller
    /// then uses `write_at` and `sync`.
    fn open_direct(&self, _path: &Path) -> Option<Arc<dyn DiskFile>> {
        None
    }
    /// Makes a file, or empties the one that is there.
    fn create(&self, _path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        read_only()
    }
    /// Replaces `to` in one step.
    fn rename(&self, _from: &Path, _to: &Path) -> io::Result<()> {
        read_only()
    }
    /// Removes a file.
    fn remove(&self, _path: &Path) -> io::Result<()> {
        read_only()
    }
    /// Removes the name of a file. Its space may become free a little later.
    fn remove_later(&self, path: &Path) -> io::Result<()> {
        self.remove(path)
    }
    /// Runs work for which no caller waits: on another thread, or at once on a disk that has no threads.
    fn run_in_background(&self, work: Box<dyn FnOnce() + Send>) {
        work();
    }
    /// Removes a directory and all that is in it.
    fn remove_directory(&self, _path: &Path) -> io::Result<()> {
        read_only()
    }
    /// Whether no file on this disk ever changes.
    fn is_read_only(&self) -> bool {
        false
    }
    /// Makes the names in a directory survive a power loss.
    fn sync_directory(&self, _path: &Path) -> io::Result<()> {
        read_only()
    }
    /// Whether there is something under this name.
    fn exists(&self, path: &Path) -> io::Result<bool>;
    /// Bytes that this user may still write on the file system of a directory.
    fn free_bytes(&self, _directory: &Path) -> io::Result<u64> {
        read_only()
    }
    /// Number of files that this user may still make there; `None` if the file system has no such limit.
    fn free_inodes(&self, _directory: &Path) -> io::Result<Option<u64>> {
        Ok(None)
    }
    /// Takes the exclusive lock on a file, which is made if it is missing. `None` if another process holds the lock.
    /// Dropping the value releases it, and the system does when the process dies.
    fn lock(&self, _path: &Path) -> io::Result<Option<Box<dyn DiskLock>>> {
        read_only()
    }
}

/// An open file. Reads and writes take an offset, so several threads can use one handle.
pub trait DiskFile: Send + Sync + fmt::Debug {
    /// Reads up to `buffer.len()` bytes; fewer only at the end of the file.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize>;
    /// Writes all bytes, growing the file when they reach beyond its end.
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;
    /// Makes content and length survive a power loss (`fdatasync`).
    fn sync(&self) -> io::Result<()>;
    fn length_bytes(&self) -> io::Result<u64>;
}

/// A held lock, which is released when it is dropped.
pub trait DiskLock: Send + Sync + fmt::Debug {}

/// Reads a whole file of at most `limit_bytes`. A longer file is an error of kind `FileTooLarge`.
pub fn read_whole(disk: &dyn Disk, path: &Path, limit_bytes: usize) -> io::Result<Vec<u8>> {
    let file = disk.open(path)?;
    // The allocator would keep a buffer of the limit's size for each thread that has ever read a file.
    let expected_bytes = file.length_bytes()?.min(limit_bytes as u64) as usize;
    let mut bytes = vec![0; expected_bytes + 1];
    let mut length = file.read_at(&mut bytes, 0)?;
    if length > expected_bytes {
        // The file has grown, or it does not state its length.
        bytes.resize(limit_bytes + 1, 0);
        length = file.read_at(&mut bytes, 0)?;
    }
    if length > limit_bytes {
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, format!("longer than {limit_bytes} bytes")));
    }
    bytes.truncate(length);
    Ok(bytes)
}

/// Reads like `DiskFile::read_at`, but continues after blocks that the disk cannot read. They become zeros in `buffer`,
/// and their places in the file are added to `unreadable`.
pub fn read_past_errors(
    file: &dyn DiskFile,
    buffer: &mut [u8],
    offset: u64,
    unreadable: &mut Vec<Range<u64>>,
) -> io::Result<usize> {
    if let Ok(length) = file.read_at(buffer, offset) {
        return Ok(length);
    }
    let end = file.length_bytes()?.min(offset + buffer.len() as u64);
    let mut at = offset;
    while at < end {
        let next = (at + 1).next_multiple_of(BLOCK_BYTES as u64).min(end);
        let piece = &mut buffer[(at - offset) as usize..(next - offset) as usize];
        let length = file.read_at(piece, at).unwrap_or_else(|_| {
            match unreadable.last_mut().filter(|last| last.end == at) {
                Some(last) => last.end = next,
                None => unreadable.push(at..next),
            }
            0
        });
        piece[length..].fill(0);
        at = next;
    }
    Ok(end.saturating_sub(offset) as usize)
}

/// Replaces a file. After a crash, it has either the complete old content or the complete new one.
pub fn replace(disk: &dyn Disk, path: &Path, content: &[u8]) -> io::Result<()> {
    let temporary = temporary_name(path);
    let file = disk.create(&temporary)?;
    file.write_at(content, 0)?;
    file.sync()?;
    disk.rename(&temporary, path)?;
    disk.sync_directory(parent(path))
}

/// The name under which a file or directory is prepared before it is renamed to `path`. What a crash leaves under this
/// name is never read.
pub fn temporary_name(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(TEMPORARY_ENDING);
    PathBuf::from(name)
}

/// Ending of files that are being prepared.
pub const TEMPORARY_ENDING: &str = ".tmp";

/// The directory that holds `path`.
pub fn parent(path: &Path) -> &Path {
    match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        _ => Path::new("."),
    }
}

/// The error of a change to a disk that can only be read.
pub(crate) fn read_only<T>() -> io::Result<T> {
    Err(io::ErrorKind::ReadOnlyFilesystem.into())
}
