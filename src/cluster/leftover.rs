//! Temporary clusters whose command was killed: their nodes have ended, but their data is still there. `cluster ls`
//! lists them, and the next command that creates a temporary cluster removes them.
//!
//! Each temporary cluster has a note that names the process that created it. If the user wants to keep the data, the
//! note is removed.

use std::fs;
use std::path::{Path, PathBuf};

use raftctl_storage::layout::RunFile;

use super::local::{self, LocalCluster};
use super::process;
use super::stop::{StopError, remove_directory};

/// Notes that this process has created the cluster and will remove it.
pub fn note_owner(cluster: &Path) {
    // Without the note, only a user can remove the cluster.
    let _ = fs::create_dir_all(owner(cluster))
        .ok()
        .and_then(|()| RunFile::of_this_process(jiff::Timestamp::now().to_string()).ok())
        .and_then(|run| run.write(&owner(cluster)).ok());
}

/// Keeps the data of this cluster for the user.
pub fn keep(cluster: &Path) {
    // If the note stays, the next command that creates a temporary cluster removes the data.
    let _ = fs::remove_dir_all(owner(cluster));
}

/// Temporary clusters whose command was killed.
pub fn find(home: &Path) -> Vec<LocalCluster> {
    let clusters = local::clusters(home).unwrap_or_default().into_iter();
    clusters.filter(|cluster| local::temporary_word(&cluster.name).is_some() && is_left(cluster)).collect()
}

/// Removes the clusters that `find` finds, and returns each with the result.
pub fn remove(home: &Path) -> Vec<(LocalCluster, Result<(), StopError>)> {
    find(home).into_iter().map(|cluster| (cluster.clone(), remove_directory(&cluster.directory))).collect()
}

/// Whether the command that created the cluster has exited, and no node runs.
fn is_left(cluster: &LocalCluster) -> bool {
    // A command in another container looks like one that has exited, but its nodes hold locks on their data.
    let has_exited =
        RunFile::read(&owner(&cluster.directory)).is_ok_and(|run| run.is_alive().is_ok_and(|alive| !alive));
    let is_free = || local::nodes(cluster).is_ok_and(|nodes| !nodes.iter().any(|one| process::is_held(&one.directory)));
    has_exited && is_free()
}

fn owner(cluster: &Path) -> PathBuf {
    cluster.join("owner")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::CLUSTER_FILE;

    /// Reported for jest-testcontainers: https://github.com/Trendyol/jest-testcontainers/issues/15
    #[test]
    fn only_temporary_clusters_whose_process_has_exited_are_found() {
        let home = tempfile::tempdir().unwrap();
        let names = ["run-000001", "run-000002", "run-000003", "shop"];
        for name in names {
            fs::create_dir_all(home.path().join(name)).unwrap();
            fs::write(home.path().join(name).join(CLUSTER_FILE), "cluster: x\n").unwrap();
            note_owner(&home.path().join(name));
        }
        assert_eq!(find(home.path()), []);
        for name in names {
            let owner = owner(&home.path().join(name));
            let run = RunFile::read(&owner).unwrap();
            RunFile { start_ticks: run.start_ticks + 1, ..run }.write(&owner).unwrap();
        }
        keep(&home.path().join("run-000002"));
        let found: Vec<String> = find(home.path()).into_iter().map(|cluster| cluster.name).collect();
        assert_eq!(found, ["run-000001", "run-000003"]);
    }
}
