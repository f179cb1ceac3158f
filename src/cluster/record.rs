//! The record of a cluster in its directory: from which file it was created, and with which settings.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::spec::{self, Source};

/// File in a cluster's directory that describes how the cluster was created.
pub const CLUSTER_FILE: &str = "cluster.yaml";

/// The settings of a cluster file by their keys, as `Spec::facts` returns them.
pub type FlatSettings = BTreeMap<String, String>;

/// The content of `CLUSTER_FILE`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClusterRecord {
    pub cluster: String,
    /// 32 hexadecimal digits.
    pub cluster_id: String,
    /// Path of the user's cluster file; none for a cluster without one.
    pub file: Option<PathBuf>,
    /// Settings in that file when it was last applied, such as `raft.election_timeout` with `500ms`. An edited file is
    /// compared with them.
    pub facts: FlatSettings,
    /// The backup with which the cluster began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restored_from: Option<RestoredFrom>,
}

impl ClusterRecord {
    /// The nodes in the file that was applied last.
    pub fn names(&self) -> Vec<&str> {
        node_names(&self.facts)
    }

    /// Whether the nodes have names such as n1 and n4, which raftctl gives to a number of nodes.
    pub fn has_generated_names(&self) -> bool {
        let is_generated = |name: &&str| name.strip_prefix('n').is_some_and(|number| number.parse::<u64>().is_ok());
        !self.names().is_empty() && self.names().iter().all(is_generated)
    }

    /// The settings with which the cluster was created, as `--set` options.
    pub fn options(&self) -> Vec<String> {
        let settings = self.facts.iter().filter(|(key, _)| !key.starts_with("nodes"));
        settings.map(|(key, value)| format!("{key}={value}")).collect()
    }
}

/// Whether a cluster still belongs to its `known` file, so that the user of the `given` file must not delete it by
/// accident. A file that cannot be read, or whose name comes from a variable, may still name the cluster.
pub fn belongs_to_other_file(cluster: &str, known: &Path, given: &Path) -> bool {
    let source = Source::File(known.to_owned());
    let is_there = known.is_file() || known.try_exists().is_err();
    let names_another = |spec: spec::Spec| spec.cluster != cluster && spec.variables_of("cluster").is_empty();
    is_there
        && source.stored_path() != Source::File(given.to_owned()).stored_path()
        && !spec::read(&source, None, &[]).is_ok_and(names_another)
}

pub fn node_names(facts: &FlatSettings) -> Vec<&str> {
    facts.get("nodes").map_or_else(Vec::new, |names| names.split_whitespace().collect())
}

/// The backup with which a cluster began.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RestoredFrom {
    /// The id of the cluster whose backup it is, or `etcd`.
    pub cluster_id: String,
    /// Index of the last entry in the backup, or the last revision of etcd.
    pub last: u64,
    pub digest: String,
}
