//! Stops nodes and clusters, and deletes their data.

use std::io;
use std::path::{Path, PathBuf};

use raftctl_storage::layout::{self, FileError};
use rustix::process::Signal;

use super::local::{self, LocalCluster, LocalNode, Unreadable};
use super::process::{self, POLL_INTERVAL, STOP_TIMEOUT};
use super::progress::{OnProgress, Progress};
use super::{place, supervisor};
use crate::former_member::give_up_keys;

/// Why a node could not be stopped, or its data not be deleted.
#[derive(Debug, thiserror::Error)]
pub enum StopError {
    /// `source`: why the node cannot be killed. It may belong to another user.
    #[error("{} is still running", directory.display())]
    StillRunning { directory: PathBuf, source: Option<io::Error> },
    #[error("cannot remove {}", directory.display())]
    Remove { directory: PathBuf, source: io::Error },
    #[error("cannot use {}", directory.display())]
    Unusable { directory: PathBuf, source: FileError },
    #[error(transparent)]
    Unreadable(#[from] Unreadable),
}

/// The directories of these nodes.
pub fn directories(nodes: &[LocalNode]) -> Vec<PathBuf> {
    nodes.iter().map(|node| node.directory.clone()).collect()
}

/// Stops nodes gracefully, and keeps the supervisor from restarting them. Returns the name of each node, and whether
/// the node had to be killed.
///
/// # Errors
/// A node is still running.
pub fn stop(nodes: &[LocalNode], on_progress: OnProgress<'_>) -> Result<Vec<(String, bool)>, StopError> {
    nodes.iter().for_each(|node| note_stopped(node, on_progress));
    let killed_ones = process::stop(&directories(nodes), STOP_TIMEOUT);
    let (mut stopped, mut result) = (Vec::new(), Ok(()));
    for node in nodes {
        match check_stopped(std::slice::from_ref(&node.directory)) {
            Ok(()) => {
                let killed = killed_ones.contains(&node.directory);
                on_progress(Progress::Stopped { node: &node.name, killed });
                stopped.push((node.name.clone(), killed));
            }
            Err(error) => result = Err(error),
        }
    }
    result.map(|()| stopped)
}

/// Keeps the supervisor from restarting the node.
pub(crate) fn note_stopped(node: &LocalNode, on_progress: OnProgress<'_>) {
    // `CLUSTER/nodes/NODE`
    let cluster = node.directory.ancestors().nth(2);
    if let Some(Err(error)) = cluster.map(|cluster| supervisor::note_stopped(cluster, &node.name)) {
        on_progress(Progress::MayRestart { node: &node.name, error: &error });
    }
}

/// Stops a node that the cluster has removed, and that may not know it: the node was down, or cannot reach the others.
///
/// # Errors
/// It is still running.
pub fn stop_removed(node: &LocalNode, on_progress: OnProgress<'_>) -> Result<(), StopError> {
    let directory = std::slice::from_ref(&node.directory);
    if !process::is_held(&node.directory) {
        return Ok(());
    }
    note_stopped(node, on_progress);
    process::stop(directory, STOP_TIMEOUT);
    check_stopped(directory)
}

/// Checks that these nodes are down, after `process::stop`.
///
/// # Errors
/// A node is still running, and cannot be killed.
pub fn check_stopped(directories: &[PathBuf]) -> Result<(), StopError> {
    // Other commands lock a node's data for a moment to check whether the node runs.
    let running = process::wait_until_down(directories, POLL_INTERVAL * 10);
    let Some(directory) = running.into_iter().next() else { return Ok(()) };
    let source = process::running(&directory).and_then(|run| process::signal(&run, Signal::KILL).err());
    Err(StopError::StillRunning { directory, source })
}

/// Stops all nodes of a cluster gracefully, and their supervisor.
///
/// # Errors
/// A node is still running.
pub fn stop_cluster(cluster: &LocalCluster, on_progress: OnProgress<'_>) -> Result<(), StopError> {
    let nodes = directories(&local::nodes(cluster)?);
    let ran = nodes.iter().any(|directory| process::is_held(directory));
    if let Some(supervisor) = supervisor::find(&cluster.directory) {
        // The supervisor stops its nodes itself. If it was suspended with Ctrl-Z, it must continue to handle the
        // signal. If it has just ended, the nodes are stopped below.
        let _ = process::signal(&supervisor, Signal::TERM).and_then(|()| process::signal(&supervisor, Signal::CONT));
        process::wait_for_exit(&supervisor, STOP_TIMEOUT * 2);
    }
    process::stop(&nodes, STOP_TIMEOUT).iter().for_each(|path| on_progress(Progress::Killed(path)));
    check_stopped(&nodes)?;
    on_progress(Progress::ClusterStopped { cluster: &cluster.name, ran });
    Ok(())
}

/// Stops the cluster, and deletes all its files on this machine. If its name is only a link to another cluster, only
/// the link is removed, as by `rm -r`.
///
/// # Errors
/// A node is still running, or files cannot be removed.
pub fn remove_cluster(cluster: &LocalCluster, on_progress: OnProgress<'_>) -> Result<(), StopError> {
    if let Some(other) = local::link_target(cluster) {
        let removed = match cluster.directory.is_symlink() {
            true => std::fs::remove_file(&cluster.directory),
            false => Err(io::Error::other(format!("{} is the same directory", other.directory.display()))),
        };
        removed.map_err(|source| StopError::Remove { directory: cluster.directory.clone(), source })?;
        on_progress(Progress::LinkRemoved { name: &cluster.name, cluster: &other.name });
        return Ok(());
    }
    stop_cluster(cluster, on_progress)?;
    let mut linked = Vec::new();
    for node in &local::nodes_with_removed(cluster)? {
        linked.extend(place::linked(&node.directory));
        remove_directory(&node.directory)?;
    }
    remove_directory(&cluster.directory)?;
    linked.iter().filter(|path| path.exists()).for_each(|path| on_progress(Progress::LinkTargetKept(path)));
    on_progress(Progress::ClusterRemoved(&cluster.name));
    Ok(())
}

/// Deletes a directory, or a link and its target.
///
/// # Errors
/// A file in it cannot be removed.
pub fn remove_directory(directory: &Path) -> Result<(), StopError> {
    place::remove_directory(directory)
        .map_err(|source| StopError::Remove { directory: directory.to_path_buf(), source })
}

/// Waits until a node that the cluster has removed is down, and deletes its data with `purge`. No other node can use
/// the data. Without `purge`, only its keys are deleted.
///
/// # Errors
/// The node is still running, or its data or keys cannot be deleted.
pub fn retire(node: &LocalNode, purge: bool, on_progress: OnProgress<'_>) -> Result<(), StopError> {
    let directory = &node.directory;
    process::wait_until_down(std::slice::from_ref(directory), STOP_TIMEOUT);
    stop_removed(node, on_progress)?;
    if purge {
        remove_directory(directory)?;
        on_progress(Progress::Retired { node: &node.name, data: None });
        return Ok(());
    }
    layout::note_removed(directory).map_err(|source| StopError::Unusable { directory: directory.clone(), source })?;
    give_up_keys(directory, true)
        .map_err(|source| StopError::Remove { directory: layout::identity_dir(directory), source })?;
    // The cluster's directory may have only a link to the node's directory.
    let place = std::fs::canonicalize(directory).unwrap_or_else(|_| directory.clone());
    on_progress(Progress::Retired { node: &node.name, data: Some(&place) });
    Ok(())
}
