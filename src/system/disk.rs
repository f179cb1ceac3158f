//! Disks and their file systems.

use std::fs::File;
use std::io;
use std::path::Path;

use rustix::io::Errno;

use crate::{is_linux, linux};

/// Flags with which a file is opened for writes that bypass the system's cache, and are durable when they return. None
/// if this system has no such writes: then `File::sync_data` makes them durable. On macOS it waits for the medium, too
/// (`F_FULLFSYNC`).
pub fn direct_flags() -> Option<i32> {
    is_linux().then_some(linux::DIRECT_FLAGS)
}

/// Makes a file durable that may be on a share. `File::sync_all` is `F_FULLFSYNC` on macOS, which SMB and some other file
/// systems refuse. `fsync` then hands the data to the server.
///
/// # Errors
/// The file may not be durable.
pub fn sync(file: &File) -> io::Result<()> {
    unless_unsupported(file.sync_all(), || Ok(rustix::fs::fsync(file)?))
}

/// Makes the names in a directory on a share durable. Some SMB clients cannot sync a directory; they cache no names
/// either, so the server has them already.
///
/// # Errors
/// The names may not be durable.
pub fn sync_shared_directory(directory: &Path) -> io::Result<()> {
    unless_unsupported(sync(&File::open(directory)?), || Ok(()))
}

/// The result of a sync, or of `otherwise` if the file system has no such sync. A sync that has failed is not repeated.
fn unless_unsupported(synced: io::Result<()>, otherwise: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    const UNSUPPORTED: [Errno; 4] = [Errno::NOTSUP, Errno::OPNOTSUPP, Errno::INVAL, Errno::NOTTY];
    match synced {
        Err(error) if Errno::from_io_error(&error).is_some_and(|errno| UNSUPPORTED.contains(&errno)) => otherwise(),
        synced => synced,
    }
}

/// Whether only this machine uses the file system of a directory.
pub fn is_local(directory: &Path) -> bool {
    rustix::fs::statfs(directory).is_ok_and(|facts| linux::is_local(&facts))
}

/// Whether the files of a directory are known to be lost at each boot.
pub fn is_in_memory(directory: &Path) -> bool {
    rustix::fs::statfs(directory).is_ok_and(|facts| linux::is_in_memory(&facts))
}

#[cfg(test)]
mod tests {
    use std::fs::{self, OpenOptions};
    use std::os::fd::AsRawFd as _;
    use std::os::unix::fs::OpenOptionsExt as _;

    use super::*;

    #[test]
    fn a_direct_write_syncs_its_data_and_no_time_stamps() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        fs::write(&path, "").unwrap();
        let Some(direct) = direct_flags() else { return };
        // Some file systems refuse direct writes.
        let Ok(file) = OpenOptions::new().write(true).custom_flags(direct).open(&path) else { return };
        let facts = fs::read_to_string(format!("/proc/self/fdinfo/{}", file.as_raw_fd())).unwrap();
        let octal = facts.lines().find_map(|line| line.strip_prefix("flags:")).expect("each file has flags");
        let flags = i32::from_str_radix(octal.trim(), 8).unwrap();
        // The flag for all that belongs to a file includes the one for its data.
        assert_eq!(flags & (libc::O_SYNC | direct), direct, "{flags:o}");
    }

    #[test]
    fn only_a_sync_that_is_not_supported_is_replaced() {
        let is_replaced = |errno: Errno| unless_unsupported(Err(errno.into()), || Ok(())).is_ok();
        assert_eq!([Errno::NOTSUP, Errno::NOTTY, Errno::IO, Errno::NOSPC].map(is_replaced), [true, true, false, false]);
        // This file system has no sync at all.
        if is_linux() {
            assert!(sync(&File::open("/proc").unwrap()).is_err() && sync_shared_directory(Path::new("/proc")).is_ok());
        }
    }

    #[test]
    fn only_this_machine_uses_its_devices() {
        assert!(is_local(Path::new("/dev")) && !is_local(Path::new("/missing")));
    }
}
