//! A temporary cluster for one command. It has a generated name and free ports, and its nodes end with this process.
//!
//! Its directory is among those of the other clusters. So users can select it with `--cluster`, but it is never
//! selected automatically. If the command is killed, a later command removes the cluster: see `leftover`.

use std::path::Path;
use std::process::Child;

use raftctl_storage::layout::BackupConfig;

use super::leftover;
use super::local::{self, LocalCluster, LocalNode};
use super::make::{self, MakeError, NewCluster};
use super::process::ProcessMode;
use super::progress::OnProgress;
use super::spec::{NodeConfig, Spec, WITNESS};
use super::start::{StartError, start_processes};
use super::stop::{StopError, remove_cluster, stop_cluster};

const BACKUP_KEY: &str = "backup.to";

/// A temporary cluster. The command that has created it must call `remove` or `keep`.
#[derive(Debug)]
pub struct TemporaryCluster {
    pub cluster: LocalCluster,
    children: Vec<(String, Child)>,
}

/// Generates a name: `word`, `-` and six hexadecimal digits.
pub fn name(word: &str) -> String {
    let name = format!("{word}-{:06x}", rand::random::<u32>() >> 8);
    assert_eq!(local::temporary_word(&name), Some(word), "other commands recognise the name");
    name
}

/// Turns off the backup and the witness of a cluster file, which belong to the real cluster. Those from options stay.
/// Returns the keys that it has turned off.
pub fn turn_off_stores(spec: &mut Spec) -> Vec<&'static str> {
    let mut keys = Vec::new();
    if spec.common.backup.to.is_some() && spec.option_of(BACKUP_KEY).is_none() {
        for own in spec.nodes.iter_mut().map(|node| &mut node.own).chain([&mut spec.common]) {
            *own.backup = BackupConfig::default();
        }
        keys.push(BACKUP_KEY);
    }
    if spec.option_of(WITNESS.key).is_none() && spec.witness.take().is_some() {
        keys.push(WITNESS.key);
    }
    keys
}

impl TemporaryCluster {
    /// Creates the cluster that `spec` describes, but with free ports in place of its addresses. Does not start the
    /// nodes.
    ///
    /// # Errors
    /// As `make::make`.
    pub fn make(home: &Path, mut spec: Spec, wall_ms: u64) -> Result<TemporaryCluster, MakeError> {
        for own in spec.nodes.iter_mut().map(|node| &mut node.own).chain([&mut spec.common]) {
            *own = NodeConfig { listen: None, ..own.on_free_ports() };
        }
        let directory = home.join(&spec.cluster);
        make::make(&NewCluster::new(&directory, &spec, wall_ms))?;
        leftover::note_owner(&directory);
        Ok(TemporaryCluster { cluster: LocalCluster { name: spec.cluster, directory }, children: Vec::new() })
    }

    /// Starts nodes of the cluster: first all of them, later those that were killed. Call it from the main thread, as
    /// `process::spawn` demands.
    ///
    /// # Errors
    /// A node does not start.
    pub fn start(&mut self, nodes: &[LocalNode], on_progress: OnProgress<'_>) -> Result<(), StartError> {
        self.children.extend(start_processes(nodes, ProcessMode::WithThisProcess, on_progress)?);
        Ok(())
    }

    /// Stops the nodes gracefully, and deletes the cluster with all its data.
    ///
    /// # Errors
    /// A node is still running, or files cannot be removed.
    pub fn remove(mut self, on_progress: OnProgress<'_>) -> Result<(), StopError> {
        remove_cluster(&self.cluster, on_progress)?;
        self.wait_for_children();
        Ok(())
    }

    /// Stops the nodes gracefully, and returns the cluster with its data and logs.
    ///
    /// # Errors
    /// A node is still running.
    pub fn keep(mut self, on_progress: OnProgress<'_>) -> Result<LocalCluster, StopError> {
        stop_cluster(&self.cluster, on_progress)?;
        leftover::keep(&self.cluster.directory);
        self.wait_for_children();
        Ok(self.cluster)
    }

    fn wait_for_children(&mut self) {
        for (_, child) in &mut self.children {
            // The node has stopped, so its process exits soon. Its exit code does not matter.
            let _ = child.wait();
        }
    }
}
