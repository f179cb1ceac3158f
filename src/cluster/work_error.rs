//! The reasons why work on a cluster stops before its end.

use std::error::Error;
use std::io;
use std::path::PathBuf;

use raftctl_client::view::ClusterReport;

use super::local::Unreadable;
use super::lock::LockError;
use super::start::StartError;
use super::stop::StopError;

/// Why work on a cluster has stopped before its end.
#[derive(Debug)]
#[non_exhaustive]
pub enum WorkError<E> {
    /// A request to the nodes has failed.
    RequestFailed(E),
    Start(StartError),
    Stop(StopError),
    Lock(LockError),
    Interrupted,
    /// A node on a host did not start.
    NodeFailed(E),
    /// The cluster had no leader in time, or accepted no writes.
    NotWritable(Box<ClusterReport>),
    Unhealthy(Box<ClusterReport>),
    /// The cluster would lose its quorum without this node, so the node was not restarted.
    NodeNeeded {
        node: String,
        report: Box<ClusterReport>,
    },
    /// The restarted node did not catch up in time.
    Behind {
        node: String,
        report: Box<ClusterReport>,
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
        report: Box<ClusterReport>,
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

impl<E> WorkError<E> {
    /// Whether a node did not come back. Otherwise the user, the network or the state of the others is the reason.
    pub fn has_node_failed(&self) -> bool {
        matches!(self, WorkError::NodeFailed(_) | WorkError::Behind { .. } | WorkError::ProgramNotReady { .. })
    }
}

impl<E> From<StartError> for WorkError<E> {
    fn from(error: StartError) -> WorkError<E> {
        WorkError::Start(error)
    }
}

impl<E> From<StopError> for WorkError<E> {
    fn from(error: StopError) -> WorkError<E> {
        WorkError::Stop(error)
    }
}

impl<E> From<LockError> for WorkError<E> {
    fn from(error: LockError) -> WorkError<E> {
        match error {
            LockError::Interrupted => WorkError::Interrupted,
            error => WorkError::Lock(error),
        }
    }
}

impl<E> From<Unreadable> for WorkError<E> {
    fn from(error: Unreadable) -> WorkError<E> {
        WorkError::Stop(error.into())
    }
}
