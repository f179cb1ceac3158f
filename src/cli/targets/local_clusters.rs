//! The directory of the clusters on this machine, which `cluster::local` reads, and the error if it cannot be read.

use std::path::{Path, PathBuf};

use etcetera::BaseStrategy as _;
use raftctl_cluster::local::Unreadable;

use crate::base::arguments::Environment;
use crate::base::failure::Failure;

/// The address of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// Only known for nodes of a local cluster.
    pub name: Option<String>,
    pub id: Option<u64>,
    /// `host:port`.
    pub address: String,
}

/// Directory of clusters: `RAFTCTL_HOME`, or else `raftctl` below `XDG_STATE_HOME` or `~/.local/state`.
pub fn home(environment: &Environment) -> Result<PathBuf, Failure> {
    let home = match &environment.home {
        Some(home) => home.clone(),
        None => {
            let strategy = etcetera::choose_base_strategy().map_err(|error| {
                Failure::new("E0206", "cannot determine the state directory").because(&error).fix("set RAFTCTL_HOME")
            })?;
            strategy.state_dir().unwrap_or_else(|| strategy.data_dir()).join("raftctl")
        }
    };
    std::path::absolute(&home)
        .map_err(|error| Failure::new("E0206", "cannot resolve the state directory").because(&error))
}

impl From<Unreadable> for Failure {
    fn from(error: Unreadable) -> Failure {
        unreadable(&error.path, &error.source)
    }
}

pub(crate) fn unreadable(path: &Path, error: &(dyn std::error::Error + 'static)) -> Failure {
    Failure::new("E0205", format!("cannot read {}", path.display())).because(error)
}
