//! The reasons why work on a cluster stops before its end.

use std::error::Error;
use std::io;
use std::path::PathBuf;

use raftctl_client::view::ClusterView;
use raftctl_diagnostic::Failure;

use super::local::Unreadable;
use super::lock::LockError;
use super::start::StartError;
use super::stop::StopError;

/// Why work on a cluster has stopped before its end.
#[derive(Debug)]
pub enum WorkError {
    /// A request to the nodes has failed.
    RequestFailed(Failure),
    Start(StartError),
    Stop(StopError),
    Lock(LockError),
    Interrupted,
    /// A node on a host did not start.
    NodeFailed(Failure),
    /// The cluster had no leader in time, or accepted no writes.
    NotWritable(Box<ClusterView>),
    Unhealthy(Box<ClusterView>),
    /// The cluster would lose its quorum without this node, so the node was not restarted.
    NodeNeeded {
        node: String,
        report: Box<ClusterView>,
    },
    /// The restarted node did not catch up in time.
    Behind {
        node: String,
        report: Box<ClusterView>,
    },
    /// The user's program does not answer on the restarted node. `because`: why it does not start; none if it may still
    /// be starting.
    ProgramNotReady {
        node: String,
        because: Option<String>,
    },
    /// The new node has joined, but was not promoted to voter in time.
    NotPromoted {
        node: String,
        report: Box<ClusterView>,
    },
    /// The new settings of a stopped node cannot be written.
    Settings {
        node: String,
        source: Box<dyn Error>,
    },
    /// The cluster has no such member, or no such node on this machine.
    UnknownNode(String),
    /// There is a member with the name of the new node, but it has no directory on this machine.
    NotOnThisMachine(String),
    /// The directory of an earlier node with the same name cannot be renamed.
    Rename {
        from: PathBuf,
        source: io::Error,
    },
}

impl WorkError {
    /// Whether a node did not come back. Otherwise the user, the network or the state of the others is the reason.
    pub fn has_node_failed(&self) -> bool {
        matches!(self, WorkError::NodeFailed(_) | WorkError::Behind { .. } | WorkError::ProgramNotReady { .. })
    }
}

impl From<Failure> for WorkError {
    fn from(failure: Failure) -> WorkError {
        WorkError::RequestFailed(failure)
    }
}

impl From<StartError> for WorkError {
    fn from(error: StartError) -> WorkError {
        WorkError::Start(error)
    }
}

impl From<StopError> for WorkError {
    fn from(error: StopError) -> WorkError {
        WorkError::Stop(error)
    }
}

impl From<LockError> for WorkError {
    fn from(error: LockError) -> WorkError {
        match error {
            LockError::Interrupted => WorkError::Interrupted,
            error => WorkError::Lock(error),
        }
    }
}

impl From<Unreadable> for WorkError {
    fn from(error: Unreadable) -> WorkError {
        WorkError::Stop(error.into())
    }
}
