//! Stands in for `disk` in a program without files, such as the laboratory in a browser. Simulated disks work there.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::SystemTime;

pub use super::disk_trait::*;

/// A disk that refuses everything.
#[derive(Clone, Copy, Debug, Default)]
pub struct RealDisk;

fn refuse<T>() -> io::Result<T> {
    Err(io::Error::new(io::ErrorKind::Unsupported, "this program has no files"))
}

impl Disk for RealDisk {
    fn create_directory(&self, _path: &Path) -> io::Result<()> {
        refuse()
    }

    fn list(&self, _directory: &Path) -> io::Result<Vec<String>> {
        refuse()
    }

    fn open(&self, _path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        refuse()
    }

    fn open_for_writing(&self, _path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        refuse()
    }

    fn create(&self, _path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        refuse()
    }

    fn rename(&self, _from: &Path, _to: &Path) -> io::Result<()> {
        refuse()
    }

    fn remove(&self, _path: &Path) -> io::Result<()> {
        refuse()
    }

    fn remove_directory(&self, _path: &Path) -> io::Result<()> {
        refuse()
    }

    fn sync_directory(&self, _path: &Path) -> io::Result<()> {
        refuse()
    }

    fn exists(&self, _path: &Path) -> io::Result<bool> {
        refuse()
    }

    fn free_bytes(&self, _directory: &Path) -> io::Result<u64> {
        refuse()
    }

    fn lock(&self, _path: &Path) -> io::Result<Option<Box<dyn DiskLock>>> {
        refuse()
    }
}

pub fn is_locked(_path: &Path) -> io::Result<bool> {
    refuse()
}

pub fn uses_copy_of(_path: &Path, _pid: u32) -> io::Result<bool> {
    refuse()
}

pub fn changed_at(_path: &Path) -> io::Result<SystemTime> {
    refuse()
}

/// A simulated disk takes no real time.
pub struct Stopwatch;

impl Stopwatch {
    pub fn start() -> Stopwatch {
        Stopwatch
    }

    pub fn micros(&self) -> u32 {
        0
    }
}
