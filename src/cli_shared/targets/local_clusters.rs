//! The directory of the clusters on this machine, which `cluster::local` reads.

use std::path::PathBuf;

use etcetera::BaseStrategy as _;
use raftctl_diagnostic::{Code, Failure};

use crate::base::arguments::Environment;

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
                Failure::new(Code::StateDirectory, "cannot determine the state directory")
                    .because(&error)
                    .fix("set RAFTCTL_HOME")
            })?;
            strategy.state_dir().unwrap_or_else(|| strategy.data_dir()).join("raftctl")
        }
    };
    std::path::absolute(&home)
        .map_err(|error| Failure::new(Code::StateDirectory, "cannot resolve the state directory").because(&error))
}
