//! `DIR/old-nodes.json`: the nodes of a replaced cluster that nobody has seen disabled. They start when their machines
//! return, so the nodes of the new cluster look for them.

use std::fmt;
use std::path::Path;

use raftctl_raft::ClusterId;
use serde::{Deserialize, Serialize};

use super::{FileError, cluster_id_as_text, read_note, remove_small, replace_small};

pub const OLD_NODES_FILE: &str = super::files::OLD_NODES.name;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OldNode {
    #[serde(with = "cluster_id_as_text")]
    pub cluster_id: ClusterId,
    pub name: String,
    /// The address at which its peers connected.
    pub address: String,
    /// The argument for `ssh`; none for a node that has joined by hand.
    pub host: Option<String>,
    /// The Unix time at which the search ends, because the address may belong to somebody else by then.
    pub until_s: i64,
}

impl OldNode {
    pub fn new(cluster_id: ClusterId, name: &str, address: &str, host: Option<&str>, until_s: i64) -> OldNode {
        OldNode { cluster_id, name: name.into(), address: address.into(), host: host.map(str::to_owned), until_s }
    }
}

impl fmt::Display for OldNode {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let host = self.host.as_ref().map(|host| format!(" on {host}")).unwrap_or_default();
        write!(formatter, "{}{host} ({})", self.name, self.address)
    }
}

/// # Errors
/// The file is there and cannot be read.
pub fn old_nodes(dir: &Path) -> Result<Vec<OldNode>, FileError> {
    let path = dir.join(OLD_NODES_FILE);
    let Some(text) = read_note(&path)? else { return Ok(Vec::new()) };
    serde_json::from_str(&text).map_err(|source| FileError::Json { path, source })
}

/// # Errors
/// The file could not be written or removed.
pub fn set_old_nodes(dir: &Path, nodes: &[OldNode]) -> Result<(), FileError> {
    let path = dir.join(OLD_NODES_FILE);
    if nodes.is_empty() {
        return remove_small(path);
    }
    let text = serde_json::to_vec_pretty(nodes).map_err(|source| FileError::Json { path: path.clone(), source })?;
    replace_small(path, &text)
}
