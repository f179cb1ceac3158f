//! The disk as the check sees it: reads bypass the cache, wait for their turn, and follow a file to the kept logs.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::{fmt, io};

use crate::disk::{self, Disk, DiskFile, read_only};
use crate::layout;

/// Called with the length of each read, and waits as long as that read should take. An error ends the check.
pub type Pace = Arc<dyn Fn(usize) -> io::Result<()> + Send + Sync>;

#[derive(Clone)]
pub(super) struct SlowDisk {
    disk: Arc<dyn Disk>,
    kept_dir: PathBuf,
    pace: Pace,
    /// An error that says nothing about the content of a file. The readers would report it as damage.
    failure: Arc<Mutex<Option<String>>>,
}

#[derive(Debug)]
struct SlowFile {
    disk: SlowDisk,
    path: PathBuf,
    file: Arc<dyn DiskFile>,
}

impl SlowDisk {
    pub(super) fn new(disk: Arc<dyn Disk>, data_dir: &Path, pace: Pace) -> SlowDisk {
        SlowDisk { disk, kept_dir: layout::kept_dir(data_dir), pace, failure: Arc::default() }
    }

    pub(super) fn inner(&self) -> &dyn Disk {
        self.disk.as_ref()
    }

    /// Where a segment or a snapshot is now.
    pub(super) fn locate(&self, path: &Path) -> PathBuf {
        if self.disk.exists(path).unwrap_or(true) {
            return path.to_owned();
        }
        self.kept_dir.join(path.file_name().unwrap_or_default())
    }

    pub(super) fn take_failure(&self) -> io::Result<()> {
        let failure = self.failure.lock().expect("no holder of the lock panics").take();
        failure.map_or(Ok(()), |failure| Err(io::Error::other(failure)))
    }

    fn note(&self, path: &Path, error: &io::Error) {
        if error.kind() != io::ErrorKind::NotFound && !disk::is_medium_error(error) {
            *self.failure.lock().expect("no holder of the lock panics") = Some(format!("{}: {error}", path.display()));
        }
    }
}

impl fmt::Debug for SlowDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SlowDisk").field("disk", &self.disk).finish_non_exhaustive()
    }
}

impl Disk for SlowDisk {
    fn list(&self, directory: &Path) -> io::Result<Vec<String>> {
        self.disk.list(directory).inspect_err(|error| self.note(directory, error))
    }

    fn open(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        let opened = self.disk.open_uncached(path).or_else(|_| self.disk.open_uncached(&self.locate(path)));
        let file = opened.inspect_err(|error| self.note(path, error))?;
        Ok(Arc::new(SlowFile { disk: self.clone(), path: path.to_owned(), file }))
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        self.disk.exists(path)
    }
}

impl DiskFile for SlowFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let read = self.file.read_at(buffer, offset);
        let paced = (self.disk.pace)(*read.as_ref().unwrap_or(&buffer.len()));
        paced.and(read).inspect_err(|error| self.disk.note(&self.path, error))
    }

    fn write_at(&self, _: &[u8], _: u64) -> io::Result<()> {
        read_only()
    }

    fn sync(&self) -> io::Result<()> {
        read_only()
    }

    fn length_bytes(&self) -> io::Result<u64> {
        self.file.length_bytes()
    }
}
