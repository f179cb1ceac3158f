//! Creates the directory of a new node or cluster. The directory may exist already if it is empty. It may be the root
//! of a volume, which can be neither replaced nor removed, or a link to a directory on another disk.
//!
//! All files are written to a staging directory in it, and are moved out once they are complete. The marker file, by
//! which a node or a cluster is recognised, is moved last. If it is still in the staging directory after a crash, the
//! next attempt removes all files.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use crate::lock::Lock;
pub use raftctl_storage::layout::NODE_FILE;
use raftctl_storage::layout::files::{self, Folder};

/// Directory to which all files are written first.
pub const STAGING_DIRECTORY: &str = ".raftctl-new";

/// Names of files and directories of a node or a cluster, without the marker file.
const PARTS: &[&str] = &["ca", "client", "data", "identity", "nodes", "program.yaml"];

/// Directory that some file systems have in their root.
pub const LOST_AND_FOUND: &str = "lost+found";

/// Beginning of the name of a subdirectory in which a volume keeps the data of a former member.
pub const FORMER_NODE: &str = "raftctl-former.";

/// The note that a node was removed. It is the last file that moves to such a subdirectory, so a crash may leave it.
pub const REMOVED_FILE: &str = "removed";

/// Directories that a volume may have before it gets a node. The second is `HOME` in the container images.
const OF_EMPTY_VOLUME: [&str; 2] = [LOST_AND_FOUND, "raftctl-home"];

/// Permissions of directories with keys and data.
const DIRECTORY_MODE: u32 = 0o700;

/// Error text for a file system where `chmod` has no effect.
pub const NO_PERMISSIONS: &str = "its file system ignores permissions, like a folder shared with a virtual machine, \
    so every user could read the keys";

/// Maximum number of names in a message.
const NAMES_SHOWN: usize = 3;

/// A directory that is being filled. Dropping this value removes the files, unless `keep` was called.
pub struct Place<'a> {
    directory: &'a Path,
    marker_file: &'static str,
    was_there: bool,
    is_kept: bool,
    /// Lock that keeps other processes from creating a node or cluster here. None on a file system without locks.
    _lock: Option<Lock>,
}

impl Place<'_> {
    /// Prepares the directory for a node or a cluster that is complete once `marker_file` is in it.
    ///
    /// # Errors
    /// The directory contains files, another process is creating a node in it, or it cannot be written.
    pub fn take<'a>(directory: &'a Path, marker_file: &'static str) -> io::Result<Place<'a>> {
        let was_there = directory.exists();
        create(directory)?;
        let lock = File::open(directory)?;
        let lock = match lock.try_lock() {
            Ok(()) => Some(Lock::of(lock)),
            Err(TryLockError::WouldBlock) => {
                return Err(io::Error::new(ErrorKind::ResourceBusy, "another command is writing a new node to it"));
            }
            Err(TryLockError::Error(_)) => None,
        };
        let files = blocking_files(directory, marker_file)?;
        if !files.is_empty() {
            return Err(io::Error::new(ErrorKind::DirectoryNotEmpty, format!("it contains {}", listed(&files))));
        }
        let place = Place { directory, marker_file, was_there, is_kept: false, _lock: lock };
        place.clear()?;
        create(&place.staging_dir())?;
        check_file_system(&place.staging_dir())?;
        Ok(place)
    }

    /// Directory to which the caller writes all files.
    pub fn staging_dir(&self) -> PathBuf {
        self.directory.join(STAGING_DIRECTORY)
    }

    /// Moves all files out of the staging directory, `marker_file` last.
    ///
    /// # Errors
    /// A file cannot be moved.
    pub fn publish(&self) -> io::Result<()> {
        let (directory, marker_file) = (self.directory, self.marker_file);
        let staging_dir = self.staging_dir();
        sync(&staging_dir)?;
        for name in names_in(&staging_dir)?.iter().filter(|name| *name != marker_file) {
            fs::rename(staging_dir.join(name), directory.join(name))?;
        }
        sync(directory)?;
        fs::rename(staging_dir.join(marker_file), directory.join(marker_file))?;
        fs::remove_dir(&staging_dir)?;
        sync(directory)?;
        sync_parent(directory)
    }

    /// Keeps the files when this value is dropped.
    pub fn keep(mut self) {
        self.is_kept = true;
    }

    fn clear(&self) -> io::Result<()> {
        // `marker_file` is removed first: without it, the remaining files do not count as a node or cluster if the
        // removal is interrupted.
        for name in [self.marker_file].iter().chain(PARTS).chain(&[REMOVED_FILE, STAGING_DIRECTORY]) {
            remove(&self.directory.join(name))?;
        }
        Ok(())
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        if !self.is_kept {
            // If a file stays, the next attempt removes it.
            let _ = self.clear();
            if !self.was_there {
                let _ = fs::remove_dir(self.directory);
            }
        }
    }
}

/// The staging directory that a killed command has left here. None if there is none, or if another command uses it now.
pub(crate) fn interrupted(directory: &Path) -> Option<PathBuf> {
    let lock = File::open(directory).ok()?;
    lock.try_lock().ok()?;
    let _lock = Lock::of(lock);
    Some(directory.join(STAGING_DIRECTORY)).filter(|staging_dir| staging_dir.is_dir())
}

/// Names of the files that keep a new node or cluster from being created here: files of the user, and those of a
/// complete node. Empty if the directory does not exist.
///
/// # Errors
/// The directory cannot be read, or is not a directory.
pub fn blocking_files(directory: &Path, marker_file: &str) -> io::Result<Vec<String>> {
    let mut names = match names_in(directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        names => names?,
    };
    // If the marker file is still in the staging directory, files with names from `PARTS` come from an unfinished
    // attempt. Otherwise, they may belong to the user.
    let is_unfinished =
        directory.join(STAGING_DIRECTORY).join(marker_file).exists() && names.iter().all(|name| name != marker_file);
    if names.iter().any(|name| name.starts_with(FORMER_NODE)) {
        names.retain(|name| !name.starts_with(FORMER_NODE) && name != REMOVED_FILE);
    }
    names.retain(|name| {
        !OF_EMPTY_VOLUME.contains(&name.as_str())
            && name != STAGING_DIRECTORY
            && !(is_unfinished && PARTS.contains(&name.as_str()))
    });
    Ok(names)
}

/// The first of these names, and the number of further ones.
pub fn listed(names: &[String]) -> String {
    let shown = names.iter().take(NAMES_SHOWN).map(String::as_str).collect::<Vec<_>>().join(", ");
    match names.len().saturating_sub(NAMES_SHOWN) {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}

/// # Errors
/// A file system is mounted below this directory. It may have the files of others, which a removal would delete.
pub fn refuse_mounts(directory: &Path) -> io::Result<()> {
    match raftctl_system::files::mount_below(directory) {
        Some(point) => {
            Err(io::Error::other(format!("a file system is mounted at {}; unmount it first", point.display())))
        }
        None => Ok(()),
    }
}

/// The targets of the links in the directory of a node, and in its subdirectories. A removal leaves them.
pub fn linked(directory: &Path) -> Vec<PathBuf> {
    let inside = |path: &Path| fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path());
    let with_inner = |path: PathBuf| if path.is_symlink() { vec![path] } else { inside(&path).collect() };
    let links = inside(directory).flat_map(with_inner).filter(|path| path.is_symlink());
    let own = directory.canonicalize().unwrap_or_else(|_| directory.to_path_buf());
    links.filter_map(|link| link.canonicalize().ok()).filter(|target| !target.starts_with(&own)).collect()
}

/// Whether this is one of the hidden locks and temporary files that commands leave. Other hidden files are the user's.
pub fn is_scratch(name: &str) -> bool {
    [".raftctl-", ".restart", ".doctor."].iter().any(|start| name.starts_with(start))
}

/// The names in the directory of a node that raftctl has not created, such as a backup.
pub fn files_of_others(directory: &Path) -> Vec<String> {
    let is_of_node = |name: &str| files::ALL.iter().any(|file| file.folder == Folder::Node && file.name == name);
    let is_own = |name: &str| is_of_node(name) || PARTS.contains(&name) || name == LOST_AND_FOUND;
    let names = names_in(directory).unwrap_or_default().into_iter();
    names.filter(|name| !is_scratch(name) && !is_own(name.strip_suffix(".1").unwrap_or(name))).collect()
}

/// Removes a directory with everything in it. If it is a link, as for a node with its data on another disk, the target
/// is removed, too. The root of a volume cannot be removed, and stays, with `LOST_AND_FOUND`.
///
/// # Errors
/// A file in it cannot be removed, or `refuse_mounts` fails.
pub fn remove_directory(directory: &Path) -> io::Result<()> {
    refuse_mounts(directory)?;

    // With a slash at its end, the path of a link would mean the target. `as_path` leaves the slash out.
    let directory = directory.components().as_path();
    if directory.is_symlink() {
        remove_directory(&fs::canonicalize(directory)?)?;
        return fs::remove_file(directory);
    }
    for name in fs::read_dir(directory)? {
        let name = name?;
        if name.file_name() != LOST_AND_FOUND {
            remove(&name.path())?;
        }
    }
    match fs::remove_dir(directory) {
        // If the parent directory does not belong to this user, the empty directory stays, too.
        Err(error) if matches!(error.kind(), ErrorKind::ResourceBusy | ErrorKind::PermissionDenied) => Ok(()),
        Err(error) if error.kind() == ErrorKind::DirectoryNotEmpty && directory.join(LOST_AND_FOUND).exists() => Ok(()),
        removed => removed,
    }
}

/// Whether the file system of this directory keeps permissions. In folders that a host shares with virtual machines,
/// all users can often read every file.
pub fn keeps_permissions(directory: &Path) -> bool {
    let probe = directory.join(format!(".raftctl-probe-{}", std::process::id()));
    let is_private = create(&probe).and_then(|()| is_private(&probe));
    // If the directory could not be created, there is nothing to remove.
    let _ = fs::remove_dir(&probe);
    is_private.unwrap_or(true)
}

fn is_private(directory: &Path) -> io::Result<bool> {
    Ok(fs::metadata(directory)?.permissions().mode() & 0o077 == 0)
}

/// Refuses a file system on which no node could run.
fn check_file_system(directory: &Path) -> io::Result<()> {
    if !is_private(directory)? {
        return Err(io::Error::new(ErrorKind::Unsupported, NO_PERMISSIONS));
    }
    let lock = directory.join("lock");
    let locked = File::create(&lock)?.try_lock();
    fs::remove_file(&lock)?;
    match locked {
        Err(TryLockError::Error(error)) => {
            Err(io::Error::new(ErrorKind::Unsupported, format!("its file system has no file locks: {error}")))
        }
        _ => Ok(()),
    }
}

fn create(directory: &Path) -> io::Result<()> {
    fs::DirBuilder::new().recursive(true).mode(DIRECTORY_MODE).create(directory)
}

fn names_in(directory: &Path) -> io::Result<Vec<String>> {
    let names = fs::read_dir(directory)?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()));
    let mut names: Vec<String> = names.collect::<io::Result<_>>()?;
    names.sort();
    Ok(names)
}

/// Removes a file, a link or a directory, if it is there.
///
/// # Errors
/// It cannot be removed.
pub fn remove(path: &Path) -> io::Result<()> {
    let removed = match fs::symlink_metadata(path) {
        Ok(facts) if facts.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(error) => Err(error),
    };
    match removed {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

/// Syncs a directory, so that the names in it survive a crash.
pub(crate) fn sync(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
}

/// Makes the name of this file or directory durable.
///
/// # Errors
/// The directory above it cannot be synced.
pub fn sync_parent(path: &Path) -> io::Result<()> {
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    sync(parent.unwrap_or(Path::new(".")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fill(place: &Place<'_>) {
        fs::create_dir(place.staging_dir().join("data")).unwrap();
        fs::write(place.staging_dir().join("program.yaml"), "x").unwrap();
        fs::write(place.staging_dir().join(NODE_FILE), "x").unwrap();
    }

    #[test]
    fn the_note_of_a_crash_is_no_file_of_the_user() {
        let folder = tempfile::tempdir().unwrap();
        for name in [files::LAST_FAILURE.name, "node.log.1", "mine.snap"] {
            fs::write(folder.path().join(name), "x").unwrap();
        }
        assert_eq!(files_of_others(folder.path()), ["mine.snap"]);
    }

    /// Reported for Sail: https://github.com/kovshenin/sail/issues/41
    #[test]
    fn a_file_system_where_chmod_changes_nothing_is_named() {
        let folder = tempfile::tempdir().unwrap();
        // Such a file system shows every directory with these permissions.
        fs::set_permissions(folder.path(), fs::Permissions::from_mode(0o777)).unwrap();
        let refused = check_file_system(folder.path()).unwrap_err();
        assert_eq!((refused.kind(), refused.to_string().as_str()), (ErrorKind::Unsupported, NO_PERMISSIONS));
    }

    #[test]
    fn a_directory_is_filled_completely_or_left_as_it_was() {
        let folder = tempfile::tempdir().unwrap();
        let (volume, new) = (folder.path().join("volume"), folder.path().join("new"));
        fs::create_dir_all(volume.join(LOST_AND_FOUND)).unwrap();
        for directory in [&volume, &new] {
            let place = Place::take(directory, NODE_FILE).unwrap();
            let busy = Place::take(directory, NODE_FILE).err().unwrap();
            assert_eq!(busy.kind(), ErrorKind::ResourceBusy);
            fill(&place);
            place.publish().unwrap();
            drop(place);
            assert_eq!(blocking_files(directory, NODE_FILE).unwrap(), [""; 0], "`keep` was not called");
        }
        assert!(!new.exists() && volume.join(LOST_AND_FOUND).exists());

        let place = Place::take(&volume, NODE_FILE).unwrap();
        fill(&place);
        place.publish().unwrap();
        place.keep();
        assert_eq!(blocking_files(&volume, NODE_FILE).unwrap(), ["data", NODE_FILE, "program.yaml"]);
        let refused = Place::take(&volume, NODE_FILE).err().unwrap();
        assert_eq!(refused.to_string(), "it contains data, node.yaml, program.yaml");
        assert!(volume.join(NODE_FILE).exists());
        remove_directory(&volume).unwrap();
        assert_eq!(names_in(&volume).unwrap(), [LOST_AND_FOUND]);
    }

    #[test]
    fn a_link_is_removed_with_its_target() {
        let folder = tempfile::tempdir().unwrap();
        let (target, link) = (folder.path().join("target"), folder.path().join("link"));
        for path in [link.clone(), link.join("")] {
            fs::create_dir_all(target.join("data")).unwrap();
            std::os::unix::fs::symlink(&target, &link).unwrap();
            remove_directory(&path).unwrap();
            assert_eq!(names_in(folder.path()).unwrap(), [""; 0], "{}", path.display());
        }
    }

    #[test]
    fn files_of_an_unfinished_attempt_are_removed_and_those_of_the_user_are_not() {
        let folder = tempfile::tempdir().unwrap();
        let directory = folder.path();
        fs::create_dir_all(directory.join(STAGING_DIRECTORY)).unwrap();
        fs::create_dir_all(directory.join("data/log")).unwrap();
        assert_eq!(
            blocking_files(directory, NODE_FILE).unwrap(),
            ["data"],
            "`data` without a `node.yaml` may belong to a node"
        );
        fs::write(directory.join(STAGING_DIRECTORY).join(NODE_FILE), "x").unwrap();
        assert_eq!(blocking_files(directory, NODE_FILE).unwrap(), [""; 0]);
        fs::write(directory.join("thesis.txt"), "x").unwrap();
        assert_eq!(blocking_files(directory, NODE_FILE).unwrap(), ["thesis.txt"]);
        assert!(Place::take(directory, NODE_FILE).is_err());
        assert!(directory.join("thesis.txt").exists() && directory.join("data").exists());
        fs::remove_file(directory.join("thesis.txt")).unwrap();
        drop(Place::take(directory, NODE_FILE).unwrap());
        assert_eq!(names_in(directory).unwrap(), [""; 0]);
    }
}
