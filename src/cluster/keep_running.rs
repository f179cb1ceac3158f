//! Remembers which clusters the user wants to run, so that `cluster up --all` can start them again after a crash or a
//! reboot.
//!
//! A command that starts a cluster creates a file in its directory, and a command that stops the whole cluster removes
//! it. A shutdown of the machine does neither.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::local::LocalNode;
use crate::{process, supervisor};

/// Options with which a wanted cluster runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeepRunning {
    /// Whether nodes that die are restarted.
    pub restart_nodes: bool,
}

/// The options of a wanted cluster; none if a user has stopped the cluster or never started it.
pub fn find(cluster: &Path) -> Option<KeepRunning> {
    let text = fs::read(file(cluster)).ok()?;
    // Even an incomplete file shows that the cluster is wanted.
    Some(serde_json::from_slice(&text).unwrap_or_default())
}

/// The nodes of a wanted cluster that are to run, and those that a user has stopped.
pub fn split_wanted(cluster: &Path, nodes: Vec<LocalNode>) -> (Vec<LocalNode>, Vec<LocalNode>) {
    nodes
        .into_iter()
        .partition(|node| process::is_held(&node.directory) || !supervisor::is_stopped(cluster, &node.name))
}

/// Notes that the cluster is wanted.
///
/// # Errors
/// The cluster's directory cannot be written.
pub fn note(cluster: &Path, wanted: KeepRunning) -> io::Result<()> {
    fs::write(file(cluster), serde_json::to_vec(&wanted)?)
}

/// Notes that the cluster is wanted. Earlier options stay; without any, the defaults are used.
///
/// # Errors
/// As `note`.
pub fn keep(cluster: &Path) -> io::Result<()> {
    if file(cluster).exists() {
        return Ok(());
    }
    match note(cluster, KeepRunning::default()) {
        // On a full disk the file stays empty, which means the same.
        Err(_) if file(cluster).exists() => Ok(()),
        noted => noted,
    }
}

/// Notes that the cluster is no longer wanted.
///
/// # Errors
/// As `note`.
pub fn forget(cluster: &Path) -> io::Result<()> {
    match fs::remove_file(file(cluster)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

fn file(cluster: &Path) -> PathBuf {
    cluster.join("wanted.json")
}
