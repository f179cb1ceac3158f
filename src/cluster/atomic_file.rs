//! Writes files under a temporary name, so that readers see either the old or the complete new content.

use std::fs;
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use raftctl_storage::disk::{self, Disk as _, RealDisk};
use raftctl_system::disk::{sync, sync_shared_directory};
use raftctl_system::files::names_open_file;
use rustix::fs::{CWD, RenameFlags, renameat_with};
use rustix::io::Errno;

use crate::cleanup::{self, Cleanup};

/// Writes a file that only its owner can read.
///
/// # Errors
/// The file cannot be written, and keeps its old content.
pub fn write_private(path: &Path, content: &[u8]) -> io::Result<()> {
    write(path, content, 0o600)
}

/// Writes a file that other users can read, unless the umask prevents it.
///
/// # Errors
/// As `write_private`.
pub fn write_public(path: &Path, content: &[u8]) -> io::Result<()> {
    write(path, content, 0o666)
}

/// Commands may write the same file at the same time, so each write has a temporary file of its own. A process id would
/// not tell containers apart.
fn write(path: &Path, content: &[u8], mode: u32) -> io::Result<()> {
    refuse_special(path)?;
    let temporary = Temporary::at(disk::parent(path).join(format!(".raftctl-{:016x}.tmp", rand::random::<u64>())));
    let mut file = fs::OpenOptions::new().write(true).create_new(true).mode(mode).open(temporary.path())?;
    file.write_all(content)?;
    sync(&file)?;
    publish(temporary.path(), path)
}

/// An unfinished file, which is removed unless it gets its final name.
pub struct Temporary {
    path: PathBuf,
    cleanup: Option<Cleanup>,
}

impl Temporary {
    fn at(path: PathBuf) -> Temporary {
        Temporary { path, cleanup: None }
    }

    /// A file in the same directory as `place`, with the id of this process in its name.
    pub fn beside(place: &Path) -> Temporary {
        let mut name = place.to_path_buf().into_os_string();
        name.push(format!(".{}.tmp", std::process::id()));
        Temporary::at(PathBuf::from(name))
    }

    /// `beside` for a file with the cluster's data, which is also removed if a signal ends this process.
    pub fn for_data(place: &Path) -> Temporary {
        Temporary::beside(place).with_cleanup()
    }

    fn with_cleanup(mut self) -> Temporary {
        self.cleanup = Cleanup::start(&self.path);
        self
    }

    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for Temporary {
    fn drop(&mut self) {
        // A renamed file no longer exists under this name.
        let _ = fs::remove_file(&self.path);
    }
}

/// An unfinished directory, which is removed with all its files.
pub struct TemporaryDirectory {
    place: Temporary,
    /// The directory for the caller: `place`, or one in it.
    path: PathBuf,
    _held: Option<fs::File>,
}

impl TemporaryDirectory {
    /// A directory next to `place`, with the id of this process in its name.
    ///
    /// # Errors
    /// The directory cannot be created.
    pub fn beside(place: &Path) -> io::Result<TemporaryDirectory> {
        TemporaryDirectory::create(Temporary::beside(&place.with_added_extension("d")))
    }

    /// `beside` for the cluster's data, which is also removed if a signal ends this process.
    ///
    /// # Errors
    /// The directory cannot be created.
    pub fn for_data(place: &Path) -> io::Result<TemporaryDirectory> {
        TemporaryDirectory::create(Temporary::for_data(&place.with_added_extension("d")))
    }

    fn create(place: Temporary) -> io::Result<TemporaryDirectory> {
        let made = TemporaryDirectory { path: place.path().to_owned(), place, _held: None };
        RealDisk.create_directory(made.path())?;
        Ok(made)
    }

    /// A private directory for data or keys below `TMPDIR`, which is removed however this process ends. `purpose`
    /// becomes its name.
    ///
    /// # Errors
    /// The directory cannot be created.
    pub fn scratch(purpose: &str) -> io::Result<TemporaryDirectory> {
        use std::os::unix::fs::DirBuilderExt as _;
        let parent = std::env::temp_dir();
        cleanup::remove_abandoned(&parent);
        let outer = parent.join(format!("{}{:016x}", cleanup::SCRATCH_PREFIX, rand::random::<u64>()));
        let create = |path: &Path| fs::DirBuilder::new().mode(0o700).create(path);
        create(&outer)?;
        // The caller gets an inner directory, because readers and writers of identities lock theirs.
        let (path, _held) = (outer.join(purpose), cleanup::hold(&outer));
        let made = TemporaryDirectory { place: Temporary::at(outer).with_cleanup(), path, _held };
        create(made.path()).map(|()| made)
    }

    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for TemporaryDirectory {
    fn drop(&mut self) {
        // No program reads a directory of this name that stays behind.
        let _ = fs::remove_dir_all(self.place.path());
    }
}

/// Gives a complete and synced file its final name.
///
/// # Errors
/// The file may or may not have its final name. A device or a pipe is never replaced.
pub fn publish(temporary: &Path, place: &Path) -> io::Result<()> {
    refuse_special(place)?;
    fs::rename(temporary, place)?;
    sync_shared_directory(disk::parent(place))
}

/// `publish`, unless another file has that name already.
///
/// # Errors
/// Another file has the name, or as `publish`.
pub fn publish_new(temporary: &Path, place: &Path) -> io::Result<()> {
    match renameat_with(CWD, temporary, CWD, place, RenameFlags::NOREPLACE) {
        // Some file systems, such as NFS, cannot do it in one step.
        Err(Errno::INVAL | Errno::NOSYS | Errno::OPNOTSUPP) if !place.exists() => publish(temporary, place),
        Err(Errno::INVAL | Errno::NOSYS | Errno::OPNOTSUPP) => Err(Errno::EXIST.into()),
        renamed => {
            renamed?;
            sync_shared_directory(disk::parent(place))
        }
    }
}

/// Refuses the path of a device, a pipe, a socket, or an open file of a process, such as `/dev/stdout`. If a file
/// replaced the device, no program could use it any more.
pub fn refuse_special(path: &Path) -> io::Result<()> {
    let is_special = fs::metadata(path).is_ok_and(|found| !found.is_file() && !found.is_dir());
    if is_special || names_open_file(path) {
        return Err(io::Error::new(ErrorKind::InvalidInput, "it is a device, a pipe or a socket, not a regular file"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt as _;

    use super::*;

    #[test]
    fn concurrent_writes_all_succeed_and_are_never_mixed() {
        let folder = tempfile::tempdir().unwrap();
        let path = &folder.path().join("file");
        let content = |writer: u8| vec![writer; 100 * usize::from(writer)];
        std::thread::scope(|scope| {
            for writer in 1..=4 {
                scope.spawn(move || {
                    for write in [write_private, write_public].repeat(20) {
                        write(path, &content(writer)).unwrap();
                        let found = fs::read(path).unwrap();
                        assert_eq!(found, content(found[0]));
                    }
                });
            }
        });
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_private_file_takes_neither_the_place_nor_the_mode_of_a_neighbour() {
        let folder = tempfile::tempdir().unwrap();
        let (path, neighbour) = (folder.path().join("file"), folder.path().join("file.tmp"));
        fs::write(&neighbour, "notes").unwrap();
        write_private(&path, b"secret").unwrap();
        assert_eq!(fs::metadata(path).unwrap().mode() & 0o077, 0);
        assert_eq!(fs::read(neighbour).unwrap(), b"notes");
    }
}
