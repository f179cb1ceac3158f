//! Open files of this process and of others.

use std::ffi::OsStr;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use crate::{is_linux, linux, proc_files};

/// Directory with the descriptors of the process that reads it.
const OWN_DESCRIPTORS: &str = "/dev/fd";

/// Device and inode.
pub type FileIdentity = (u64, u64);

/// Number of files and connections that this process has open.
///
/// # Errors
/// The operating system does not report it.
pub fn open_count() -> io::Result<u64> {
    // Reading the directory opens one more descriptor.
    Ok((fs::read_dir(OWN_DESCRIPTORS)?.count() as u64).saturating_sub(1))
}

/// A mount point below this directory; none if there is none, or the system does not report its mounts.
pub fn mount_below(directory: &Path) -> Option<PathBuf> {
    mount_in(&fs::read("/proc/self/mountinfo").ok()?, &directory.canonicalize().ok()?)
}

fn mount_in(mounts: &[u8], directory: &Path) -> Option<PathBuf> {
    let unescaped = |field: &str| {
        PathBuf::from(field.replace("\\040", " ").replace("\\011", "\t").replace("\\012", "\n").replace("\\134", "\\"))
    };
    let mounts = String::from_utf8_lossy(mounts);
    let mut points = mounts.lines().filter_map(|line| line.split(' ').nth(4)).map(unescaped);
    points.find(|point| point.starts_with(directory) && point != directory)
}

/// The highest soft limit of open files that the system accepts with this hard limit; none is no limit.
pub fn soft_limit_max(hard: Option<u64>) -> Option<u64> {
    /// `OPEN_MAX` of macOS, which usually has no hard limit, and refuses higher soft ones.
    const MAC_MAX: u64 = 10_240;
    if cfg!(target_os = "linux") { hard } else { Some(hard.unwrap_or(MAC_MAX).min(MAC_MAX)) }
}

/// The open files of a process that have this name, in any directory; none in the list for a file that cannot be
/// examined. No list if this system does not report the files of other processes. The list ends with `last`: a node may
/// have thousands of connections.
///
/// # Errors
/// The process belongs to another user, or has ended.
pub fn open_files_named(
    pid: u32,
    name: &OsStr,
    last: Option<FileIdentity>,
) -> io::Result<Option<Vec<Option<FileIdentity>>>> {
    is_linux().then(|| proc_files::open_files_named(pid, name, last)).transpose()
}

/// Descriptors that a child process would inherit, except the standard three, in order. Some of them may be closed
/// already, or closed when the child begins.
///
/// # Errors
/// The operating system does not report them.
pub fn inherited_descriptors() -> io::Result<Vec<u32>> {
    let mut found = if is_linux() {
        proc_files::inherited_descriptors()?
    } else {
        let names = fs::read_dir(OWN_DESCRIPTORS)?.flatten().map(|entry| entry.file_name());
        names.filter_map(|name| name.to_str()?.parse().ok()).collect()
    };
    found.retain(|number| *number > 2);
    found.sort_unstable();
    Ok(found)
}

/// Whether the path is a name for an open file of a process, such as `/dev/stdout`.
pub fn names_open_file(path: &Path) -> bool {
    fs::read_link(path).is_ok_and(|target| {
        target.starts_with("/proc") || target.starts_with(OWN_DESCRIPTORS) || target.starts_with("fd")
    })
}

/// An empty file without a name, of which nothing remains when it is closed. It is in memory if the system offers that.
///
/// # Errors
/// There is no room, or too many files are open.
pub fn nameless() -> io::Result<File> {
    if is_linux() {
        return linux::file_in_memory();
    }
    let path =
        std::env::temp_dir().join(format!("raftctl-{}-{}", std::process::id(), crate::clock::since_boot().as_nanos()));
    let file = OpenOptions::new().read(true).write(true).create_new(true).mode(0o600).open(&path)?;
    fs::remove_file(path)?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Seek as _, Write as _};
    use std::os::fd::AsRawFd as _;

    use super::*;

    #[test]
    fn only_mounts_below_a_directory_are_found() {
        let mounts = b"1 0 8:1 / /srv/a\\040b rw\n2 1 8:1 /nas /srv/a\\040b/backups rw\n3 0 8:2 / /srv/nodes2 rw\n";
        assert_eq!(mount_in(mounts, Path::new("/srv/a b")), Some("/srv/a b/backups".into()));
        assert_eq!(["/srv/nodes", "/srv/nodes2"].map(|path| mount_in(mounts, Path::new(path))), [None, None]);
    }

    #[test]
    fn open_files_are_counted_and_named() {
        let before = open_count().unwrap();
        let mut file = nameless().unwrap();
        assert!(before >= 3 && open_count().unwrap() > 3);
        file.write_all(b"kept").unwrap();
        file.rewind().unwrap();
        let mut text = String::new();
        file.read_to_string(&mut text).unwrap();
        assert_eq!(text, "kept");
        let number = u32::try_from(file.as_raw_fd()).unwrap();
        assert!(!inherited_descriptors().unwrap().contains(&number) || !is_linux(), "it is closed when a child begins");
        assert!(names_open_file(Path::new("/dev/stdout")) && !names_open_file(Path::new("/dev/null")));
    }
}
