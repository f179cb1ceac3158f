//! Repairs the link to a node that was started by hand, after its folder has moved.

use std::fs;
use std::io;
use std::os::unix::fs::{MetadataExt as _, symlink};
use std::path::{Path, PathBuf};

use raftctl_storage::layout::{self, NodeFile};
use raftctl_system::process::paths_in_use_named;

use crate::joined::paths_in;
use crate::local::{self, LocalCluster};
use crate::{make, slow_disks};

/// Repairs the links to the nodes of this cluster that run in another folder than the recorded one.
pub(crate) fn follow_running(cluster: &LocalCluster) -> io::Result<()> {
    let links: Vec<PathBuf> = paths_in(&cluster.directory.join("nodes")).filter(|node| node.is_symlink()).collect();
    if links.is_empty() || !slow_disks::read_each(&links, slow_disks::DISK_TIMEOUT, is_broken).contains(&Some(true)) {
        return Ok(());
    }
    // A running node has its lock open, and the system knows where that file is now.
    let locks = paths_in_use_named(layout::lock_file(Path::new("")).as_os_str());
    let directories: Vec<PathBuf> = locks.iter().filter_map(|lock| Some(lock.parent()?.parent()?.to_owned())).collect();
    let files =
        slow_disks::read_each(&directories, slow_disks::DISK_TIMEOUT, |directory| NodeFile::read(directory).ok());
    let mut nodes = directories.iter().zip(files).filter_map(|(directory, file)| Some((directory, file??)));
    nodes.try_for_each(|(directory, file)| relink(cluster, directory, &file))
}

/// Repairs the link to the node in `directory`, an absolute path, if this user has one that leads nowhere.
///
/// # Errors
/// The state directory cannot be written.
pub fn follow(home: &Path, directory: &Path) -> io::Result<()> {
    // The start of the node reports a damaged directory.
    let Ok(file) = NodeFile::read(directory) else { return Ok(()) };
    local::find(home, &file.cluster).map_or(Ok(()), |cluster| relink(&cluster, directory, &file))
}

fn relink(cluster: &LocalCluster, directory: &Path, file: &NodeFile) -> io::Result<()> {
    let record = make::read_record(&cluster.directory).ok().flatten();
    // A copy of a cluster has another name than its nodes say.
    let is_own =
        file.cluster == cluster.name && record.is_some_and(|one| one.cluster_id == file.cluster_id.to_string());
    let link = cluster.node(&file.name).directory;
    if !is_own || !crate::spec::is_name(&file.name) || !is_broken(&link) || layout::is_removed(directory) {
        return Ok(());
    }
    // Commands start and delete what the link leads to. So it must not lead to another user's node, or into a copy.
    let (Ok(own), Ok(found), Ok(place)) = (link.symlink_metadata(), directory.metadata(), directory.canonicalize())
    else {
        return Ok(());
    };
    let home = cluster.directory.parent().map(Path::canonicalize).transpose()?;
    let is_in_cluster = |home: PathBuf| {
        place.ancestors().nth(3) == Some(&home) && place.parent().is_some_and(|folder| folder.ends_with("nodes"))
    };
    if own.uid() != found.uid() || home.is_some_and(is_in_cluster) {
        return Ok(());
    }
    // Another command may repair the same link meanwhile.
    let new = link.with_file_name(format!(".{}.{}", file.name, std::process::id()));
    symlink(place, &new)?;
    fs::rename(new, link)
}

fn is_broken(link: &Path) -> bool {
    link.is_symlink() && link.try_exists().is_ok_and(|exists| !exists)
}
