//! Keeps the data of a former member when a new node needs its directory.
//!
//! The directory is renamed. A mount point cannot be, so its files move to a subdirectory, and stay on their disk.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{MetadataExt as _, fchown};
use std::path::{Path, PathBuf};

use raftctl_cluster::joined::paths_in;
use raftctl_cluster::place::{self, FORMER_NODE, LOST_AND_FOUND, NODE_FILE, REMOVED_FILE};
use raftctl_diagnostic::Failure;
use raftctl_storage::layout;
use raftctl_system::disk::sync;
use rustix::fs::{AtFlags, Dir, Mode, OFlags, linkat, mkdirat, openat, renameat};
use rustix::io::Errno;

use super::trust;
use super::wire::failed_at;

/// The directories of former members of this cluster that have made room in `directory`.
pub(super) fn find(cluster: &str, directory: &Path) -> Vec<PathBuf> {
    let start = [directory.components().as_path().as_os_str().as_encoded_bytes(), b"."].concat();
    let siblings = directory.parent().into_iter().flat_map(paths_in);
    let renamed = siblings.filter(|path| path.as_os_str().as_encoded_bytes().starts_with(&start));
    let is_former = |path: &PathBuf| {
        path.extension().is_some_and(|end| end.as_encoded_bytes().starts_with(b"id"))
            && layout::is_removed(path)
            && trust::node_file(path).is_ok_and(|file| file.cluster == cluster)
    };
    renamed.chain(within(directory)).filter(is_former).collect()
}

/// The subdirectories with former members. A link is the work of the node's user, and a purge must not follow it.
pub(super) fn within(directory: &Path) -> impl Iterator<Item = PathBuf> {
    let has_name = |path: &Path| path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(FORMER_NODE));
    paths_in(directory).filter(move |path| has_name(path) && !path.is_symlink())
}

/// Moves a removed node out of the way, if `directory` has one. Its id is never used again, so its new name is free.
pub(super) fn make_room(directory: &Path) -> Result<(), Failure> {
    let Some(file) = trust::node_file(directory).ok().filter(|_| layout::is_removed(directory)) else { return Ok(()) };
    let label = format!("{}.id{}", &file.cluster_id.to_string()[..8], file.id.0);
    // `as_path` leaves out a slash at the end.
    let mut beside = directory.components().as_path().as_os_str().to_owned();
    beside.push(format!(".{label}"));
    let moved = match fs::rename(directory, beside) {
        Err(error) if error.kind() == io::ErrorKind::ResourceBusy => place::refuse_mounts(directory)
            .and_then(|()| trust::inside(directory, |here| move_down(here, &format!("{FORMER_NODE}{label}")))),
        renamed => renamed,
    };
    moved.map_err(|error| {
        failed_at("set aside", directory)(error)
            .fix("it has the data of a former member; move that elsewhere, and run the same command again")
    })
}

/// Moves a node into the subdirectory `name`. Its small files are in both places while its data moves, so after a crash
/// one of the two is a readable node, and the move can be repeated.
fn move_down(directory: &Path, name: &str) -> io::Result<()> {
    let unless_done = |result| if result == Err(Errno::EXIST) { Ok(()) } else { result };
    let from = File::open(directory)?;
    unless_done(mkdirat(&from, name, Mode::RWXU))?;
    let to = File::from(openat(&from, name, OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC, Mode::empty())?);
    // The node's user could give this name to a directory of root, and must not gain its files.
    if Dir::read_from(&to)?.all(|entry| entry.is_ok_and(|entry| [c".", c".."].contains(&entry.file_name()))) {
        let owner = fs::symlink_metadata(directory.join(NODE_FILE))?;
        fchown(&to, Some(owner.uid()), Some(owner.gid()))?;
    }

    let mut names = fs::read_dir(directory)?.map(|entry| Ok(entry?.file_name())).collect::<io::Result<Vec<_>>>()?;
    names.retain(|name| name != LOST_AND_FOUND && !name.to_string_lossy().starts_with(FORMER_NODE));
    // Neither place may ever have `node.yaml` without the note of the removal: that node could start again.
    names.sort_by_key(|name| (name == REMOVED_FILE, name == NODE_FILE));
    let (directories, files): (Vec<OsString>, _) = names.into_iter().partition(|name| directory.join(name).is_dir());
    files.iter().rev().try_for_each(|file| unless_done(linkat(&from, file, &to, file, AtFlags::empty())))?;
    sync(&to)?;
    directories.iter().try_for_each(|inner| renameat(&from, inner, &to, inner))?;
    sync(&to)?;
    files.iter().try_for_each(|file| fs::remove_file(directory.join(file)).and_then(|()| sync(&from)))
}
