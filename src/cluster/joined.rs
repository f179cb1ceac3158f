//! The records by which commands find the nodes on this machine of a cluster that has other members elsewhere.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use raftctl_raft::ClusterId;
use raftctl_storage::layout;

use crate::make::{self, AUTHORITY_DIRECTORY};
use crate::record::{CLUSTER_FILE, ClusterRecord};
use crate::{local, place};

/// Maximum number of processes that are searched for nodes without a record.
pub const PROCESSES_MAX: usize = 10_000;

/// Directory in which a host has a record for each cluster that `cluster up` manages over SSH.
pub const HOST_RECORDS: &str = "/etc/raftctl";

/// The names of the clusters of which this machine is a host.
pub fn managed_clusters() -> Vec<String> {
    let name = |path: PathBuf| Some(path.file_name()?.to_str()?.strip_suffix(".json")?.to_owned());
    let mut names: Vec<String> = paths_in(Path::new(HOST_RECORDS)).filter_map(name).collect();
    names.sort();
    names
}

/// Records the node in `directory`, so that commands find it like any other. Returns false if another cluster on this
/// machine has this name.
///
/// # Errors
/// The state directory cannot be written.
pub fn record(home: &Path, cluster: &str, id: ClusterId, node: &str, directory: &Path) -> io::Result<bool> {
    if !make_room(home, cluster, id)? {
        return Ok(false);
    }
    let place = home.join(cluster);
    let nodes = place.join("nodes");
    fs::create_dir_all(&nodes)?;
    if make::read_record(&place).ok().flatten().is_none() {
        let remembered = ClusterRecord {
            cluster: cluster.to_owned(),
            cluster_id: id.to_string(),
            file: None,
            facts: Default::default(),
            restored_from: None,
        };
        make::write_record(&place, &remembered).map_err(io::Error::other)?;
    }
    let link = nodes.join(node);
    // A node that was lost may have joined again in the same directory.
    if link == directory || fs::read_link(&link).is_ok_and(|place| place == directory) {
        return Ok(true);
    }
    // The cluster has given this name to the new node. The node that it replaces may still have its directory.
    if link.is_symlink() {
        fs::remove_file(&link)?;
    }
    std::os::unix::fs::symlink(directory, link).map(|()| true)
}

/// Returns whether the cluster can use this name in the state directory. If another cluster had the name, and has no
/// node on this machine any more, its remains are deleted first.
///
/// # Errors
/// The remains cannot be deleted.
pub fn make_room(home: &Path, cluster: &str, id: ClusterId) -> io::Result<bool> {
    let place = home.join(cluster);
    let known = make::read_record(&place).ok().flatten();
    if known.is_none_or(|known| known.cluster_id == id.to_string()) {
        return Ok(true);
    }
    let nodes = place.join("nodes");
    let has_keys = ["client", AUTHORITY_DIRECTORY].iter().any(|keys| place.join(keys).exists());
    if has_keys || !local::names_in(&nodes)?.iter().all(|node| is_dangling(&nodes.join(node))) {
        return Ok(false);
    }
    forget(&place).map(|()| true)
}

/// What `forget` leaves in the directory of a cluster: the key of an external CA, nodes, and the user's files.
pub fn irreplaceable(place: &Path) -> Vec<PathBuf> {
    let is_own = |path: &Path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        place::is_scratch(&name)
            || name == crate::applied::OVERRIDES_FILE
            || [CLUSTER_FILE, "client", "client.lock", "nodes", "requests", "restarts.json", "stopped", "wanted.json"]
                .contains(&&*name)
    };
    let nodes = paths_in(&place.join("nodes")).filter(|node| !node.is_symlink());
    paths_in(place).filter(|path| !is_own(path)).chain(nodes).collect()
}

/// The paths in a directory; none if it cannot be read.
pub fn paths_in(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path())
}

/// Deletes the record of a cluster, its admin identity and the links to its nodes.
///
/// # Errors
/// One of those cannot be deleted.
pub fn forget(place: &Path) -> io::Result<()> {
    let (kept, nodes) = (irreplaceable(place), place.join("nodes"));
    let all = paths_in(&nodes).chain([nodes.clone()]).chain(paths_in(place)).chain([place.to_path_buf()]);
    all.filter(|path| !kept.iter().any(|one| one.starts_with(path))).try_for_each(|path| place::remove(&path))
}

/// Whether this link points to a node whose directory is gone, or that has left its cluster.
fn is_dangling(link: &Path) -> bool {
    let is_gone = || fs::metadata(link).is_err_and(|error| error.kind() == io::ErrorKind::NotFound);
    link.is_symlink() && (is_gone() || layout::is_removed(link))
}

/// Whether a node's directory is complete, so that it needs no token.
pub fn has_joined(directory: &Path) -> bool {
    layout::node_file(directory).exists() && layout::data_dir(directory).exists()
}
