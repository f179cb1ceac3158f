//! A frontend and a stopped cluster for unit tests.

use std::cell::RefCell;
use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::time::Duration;

use raftctl_cluster::make::{Backup, NewCluster, make};
use raftctl_cluster::plan::site::Route;
use raftctl_cluster::plan::witness::{NamedWitness, WitnessContents};
use raftctl_cluster::spec;
use raftctl_diagnostic::Failure;
use raftctl_inspect::log::Source;
use raftctl_inspect::stopped_nodes::Doubt;
use raftctl_raft::Index;
use raftctl_storage::snapshot_file::Loaded;
use raftctl_storage::snapshot_file::label::BackupLabel;
use raftctl_system::clock::wall_ms;

use crate::Frontend;

/// Collects the messages. It has no backup, no program and no witness.
#[derive(Default)]
pub(crate) struct TestFrontend {
    pub messages: RefCell<Vec<String>>,
}

impl Frontend for TestFrontend {
    fn timeout(&self) -> Option<Duration> {
        None
    }

    fn warn(&self, message: &dyn Display) {
        self.alert(message);
    }

    fn alert(&self, message: &dyn Display) {
        self.messages.borrow_mut().push(message.to_string());
    }

    fn show_activity(&self, _: &str, work: &mut dyn FnMut()) {
        work();
    }

    fn progress(&self, _: &str, _: u64) -> Box<dyn Fn(u64)> {
        Box::new(|_| {})
    }

    fn read_backup(&self, file: &Path) -> Result<Backup, Failure> {
        panic!("{} is no backup", file.display())
    }

    fn read_label(&self, _: &Path) -> Result<Option<BackupLabel>, Failure> {
        Ok(None)
    }

    fn complete_program(
        &self,
        _: &Source,
        _: Option<&str>,
        _: &mut Loaded,
        _: Option<Index>,
    ) -> Result<Option<Doubt>, Failure> {
        Ok(None)
    }

    fn read_witness(&self, _: &NamedWitness) -> Result<(Route, WitnessContents), String> {
        Err("does not exist".to_owned())
    }

    fn close_witness(&self, _: &NamedWitness) -> Result<(), String> {
        Err("does not exist".to_owned())
    }
}

/// Creates a cluster of three nodes that have never run, and returns their directories.
pub(crate) fn stopped_cluster(home: &Path, name: &str) -> Vec<PathBuf> {
    let spec = spec::parse("file", &format!("cluster: {name}\nnodes: 3"), None, &[]).unwrap();
    let directory = home.join(name);
    make(&NewCluster::new(&directory, &spec, wall_ms())).unwrap();
    spec.nodes.iter().map(|node| directory.join("nodes").join(&node.name)).collect()
}
