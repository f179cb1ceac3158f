//! The directory of a pod's node, and that of a former member beside it.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use raftctl_cluster::failures::unusable;
use raftctl_cluster::joined::{self, has_joined};
use raftctl_cluster::{atomic_file, place};
use raftctl_diagnostic::Failure;
use raftctl_inspect::stored_state;
use raftctl_raft::ClusterId;
use raftctl_storage::layout::{self, NodeFile, files};

use crate::group::Group;
use crate::{Event, Pod};

/// Sets aside data that a pod must not run.
pub fn set_aside_if_unusable(pod: &Pod) -> Result<(), Failure> {
    let Group { name, directory, .. } = &pod.group;
    if let Some(why) = why_unusable(&pod.group, directory) {
        set_aside(directory).map_err(|error| unusable(directory, &error))?;
        pod.report(Event::DataSetAside { node: name, why: &why });
    }
    Ok(())
}

/// Records where a node is about to run. Every start calls this, because a directory may have left Kubernetes.
pub fn record_deployment(directory: &Path, deployment: Option<&str>) -> Result<(), Failure> {
    let path = files::DEPLOYMENT.path_in(&layout::identity_dir(directory));
    let content = deployment.map(|deployment| format!("{deployment}\n").into_bytes());
    // The second start of a node that runs is going to be refused.
    if fs::read(&path).ok() == content || layout::is_locked(directory).unwrap_or(false) {
        return Ok(());
    }
    let saved = match content {
        Some(content) => atomic_file::write_private(&path, &content),
        None => fs::remove_file(&path),
    };
    saved.map_err(|error| unusable(&path, &error).also("the archive may name the wrong deployment"))
}

/// Deletes what the state directory of a pod has of its former node. That directory outlives a restart of the
/// container, and the next node may be in another cluster.
pub(crate) fn forget_cluster(pod: &Pod) -> Result<(), Failure> {
    let group = &pod.group;
    let place = pod.cluster_directory().filter(|place| place.exists() && !group.directory.starts_with(place));
    let Some(place) = place.filter(|_| group.is_in_container()) else { return Ok(()) };
    let linked = joined::paths_in(&place.join("nodes")).map(|link| fs::read_link(link).ok());
    // Outside Kubernetes, the state directory is on a volume, which may also have other nodes and the user's files.
    let forgotten = if group.set.is_some() {
        fs::remove_dir_all(&place)
    } else if linked.eq([Some(group.directory.clone())]) {
        joined::forget(&place)
    } else {
        Ok(())
    };
    forgotten.map_err(|error| unusable(&place, &error))
}

pub(crate) fn is_member(directory: &Path) -> bool {
    has_joined(directory) && !layout::is_removed(directory)
}

/// Why a pod must not run the node in this directory. It waits instead: `kubectl exec` needs a pod that runs.
pub(crate) fn why_unusable(group: &Group, directory: &Path) -> Option<String> {
    if layout::superseded_file(directory).exists() {
        return Some("belongs to a cluster that has been replaced (E0610)".to_owned());
    }
    let (set, file) = (group.set.as_ref()?, NodeFile::read(directory).ok()?);
    if let Some(namespace) = set.other_namespace(&file.advertise) {
        return Some(format!("comes from the namespace {namespace}, and would lead clients to the cluster there"));
    }
    layout::outdated_file(directory).exists().then(|| "is an outdated copy (E0611)".to_owned())
}

/// Where the directory of a former member waits until its successor has joined.
pub(crate) fn former(directory: &Path) -> PathBuf {
    directory.with_added_extension("removed")
}

fn cluster_in(directory: &Path) -> Option<ClusterId> {
    NodeFile::read(directory).ok().map(|file| file.cluster_id)
}

/// Moves the directory of a former member to `former`.
pub(crate) fn set_aside(directory: &Path) -> std::io::Result<()> {
    clear_former(directory)?;
    fs::rename(directory, former(directory))?;
    place::sync_parent(directory)
}

/// Empties `former`, so that a recovery never takes it for the newest data. Returns the new name of data that
/// is kept.
pub(crate) fn clear_former(directory: &Path) -> std::io::Result<Option<PathBuf>> {
    let aside = former(directory);
    match cluster_in(&aside) {
        _ if !aside.exists() => Ok(None),
        own if own.is_some() && own == cluster_in(directory) && has_logged_removal(&aside) => {
            place::remove_directory(&aside).map(|()| None)
        }
        // It may have writes that the cluster lacks, as after a restore.
        cluster => {
            // A node that retires names this place in its advice.
            let named = cluster.map(|id| aside.with_added_extension(format!("{:.8}", id.to_string())));
            let random = || aside.with_added_extension(format!("{:08x}", rand::random::<u32>()));
            let kept = named.filter(|place| !place.exists()).unwrap_or_else(random);
            fs::rename(&aside, &kept).map(|()| Some(kept))
        }
    }
}

/// Whether the log of a former member reaches its removal. A member that only heard of it may be an old copy, which has
/// accepted writes in the meantime.
fn has_logged_removal(directory: &Path) -> bool {
    let Some(file) = NodeFile::read(directory).ok().filter(|_| layout::is_removed(directory)) else { return false };
    stored_state::read(directory).config.is_some_and(|(_, config)| !config.is_member(file.id))
}

/// Kubernetes may make the files of a volume accessible to a group when it mounts it, and a node refuses such keys.
pub fn restrict_keys(directory: &Path) -> std::io::Result<()> {
    let mut paths = vec![layout::identity_dir(directory)];
    while let Some(path) = paths.pop() {
        let facts = fs::symlink_metadata(&path)?;
        if facts.is_dir() {
            paths.extend(
                fs::read_dir(&path)?.map(|entry| entry.map(|entry| entry.path())).collect::<Result<Vec<_>, _>>()?,
            );
        }
        let mode = facts.permissions().mode();
        if !facts.is_symlink() && mode & 0o070 != 0 {
            fs::set_permissions(&path, fs::Permissions::from_mode(mode & 0o700))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{Config, Index};
    use raftctl_transport::identity::Handover;

    use super::*;

    #[test]
    fn a_node_publishes_only_the_deployment_of_its_last_start() {
        let directory = tempfile::tempdir().unwrap();
        let identity = layout::identity_dir(directory.path());
        fs::create_dir(&identity).unwrap();
        for deployment in [None, Some("prod/db"), Some("moved/db"), None] {
            record_deployment(directory.path(), deployment).unwrap();
            let handover = Handover::of_node(&identity, ClusterId(1), Index(0), &Config::default()).unwrap();
            assert_eq!(handover.deployment.as_deref(), deployment);
        }
    }
}
