//! The errors with which a node ends, and what each says about its directory.

use std::error::Error;
use std::path::PathBuf;

use raftctl_diagnostic::Code;
use raftctl_raft::Fault;
use raftctl_replica::BootError;
use raftctl_storage::OpenError;
use raftctl_storage::disk_space::is_full;
use raftctl_storage::layout::{self, FatalEntry};
use raftctl_storage::starts::StartsError;
use raftctl_transport::BindError;
use raftctl_transport::identity::IdentityError;

/// Why a node did not start, or did not stop cleanly.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    #[error("{0} is not a node directory")]
    NoNode(PathBuf, #[source] layout::FileError),
    #[error("cannot read the settings of this node")]
    Settings(#[source] layout::FileError),
    #[error("cannot open the data directory")]
    Open(#[source] OpenError),
    #[error("cannot use the identity of this node")]
    Identity(#[source] IdentityError),
    #[error("this data directory is not the one that the cluster knows: {0}")]
    NotMember(String),
    #[error("the parts of this directory do not belong together: {0}")]
    Mixed(String),
    #[error("this node must not run again: {0}")]
    Superseded(String),
    #[error("this data directory is an outdated copy: {0}")]
    Outdated(String),
    #[error("its log may have entries of version {found}, and this binary understands them up to version {known}")]
    Newer { found: u16, known: u16 },
    #[error("cannot tell whether this data directory is a copy")]
    Starts(#[source] StartsError),
    #[error("cannot write data/starts")]
    NoteStart(#[source] std::io::Error),
    #[error("cannot use the log in this directory")]
    Boot(#[source] BootError),
    #[error("cannot use the listen address")]
    Bind(#[source] BindError),
    #[error("cannot register this process in the node's directory")]
    RunFile(#[source] layout::FileError),
    #[error("{address} is not a valid listen address")]
    Listen { address: String, source: std::net::AddrParseError },
    #[error("error from the operating system: {what}")]
    System { what: &'static str, source: std::io::Error },
    #[error("the node stopped itself: {0}")]
    Fault(Fault),
    #[error("{}: {}", .0.message("this node"), .0.cause)]
    FatalEntry(FatalEntry),
    #[error("cannot close the log: {0}")]
    Close(String),
}

impl NodeError {
    /// The stable code, the same in the node's log and in the error of its command.
    pub fn code(&self) -> Code {
        match self {
            NodeError::NoNode(..) => Code::NoNodeDirectory,
            NodeError::NotMember(_) | NodeError::Open(OpenError::NotADataDirectory { .. }) => Code::OtherStorage,
            NodeError::Mixed(_) => Code::MixedDirectory,
            NodeError::Superseded(_) => Code::Superseded,
            NodeError::Outdated(_) => Code::OutdatedCopy,
            NodeError::Starts(_) if self.is_inaccessible() => Code::NodeFailed,
            NodeError::Starts(_) => Code::StartsUnknown,
            NodeError::Newer { .. } => Code::EntriesTooNew,
            NodeError::Open(OpenError::Locked { .. }) => Code::DirectoryInUse,
            NodeError::Open(OpenError::Damaged(_) | OpenError::TermLost { .. }) => Code::Damaged,
            NodeError::Bind(_) | NodeError::Listen { .. } => Code::ListenFailed,
            NodeError::Identity(_) => Code::NodeIdentity,
            NodeError::FatalEntry(_) => Code::FatalEntry,
            NodeError::Fault(_) | NodeError::Close(_) => Code::NodeStopped,
            NodeError::Open(_)
            | NodeError::Settings(_)
            | NodeError::Boot(_)
            | NodeError::NoteStart(_)
            | NodeError::RunFile(_)
            | NodeError::System { .. } => Code::NodeFailed,
        }
    }

    /// Whether an owner, a permission, a mount or the disk keeps the node from its files. Their contents may be intact.
    pub fn is_inaccessible(&self) -> bool {
        match self {
            NodeError::Identity(IdentityError::Mode { .. } | IdentityError::Owner { .. }) => true,
            NodeError::Bind(_) | NodeError::System { .. } | NodeError::NoNode(..) => false,
            error => is_refused_by_system(error),
        }
    }

    /// Whether a file of the node is missing, or was read and is wrong.
    pub fn is_damage(&self) -> bool {
        let is_of_file = matches!(
            self,
            NodeError::Open(OpenError::Damaged(_) | OpenError::TermLost { .. })
                | NodeError::NoNode(..)
                | NodeError::Identity(_)
                | NodeError::Starts(_)
        );
        is_of_file && !self.is_inaccessible()
    }

    /// Whether its data or its keys are beyond repair, so that a new node must take its place.
    pub fn needs_replacement(&self) -> bool {
        self.is_damage() && !matches!(self, NodeError::NoNode(..)) || self.code() == Code::OtherStorage
    }

    /// Whether every further start would fail in the same way.
    pub fn is_permanent(&self) -> bool {
        matches!(
            self,
            NodeError::Newer { .. }
                | NodeError::NotMember(_)
                | NodeError::Open(OpenError::NotADataDirectory { .. })
                | NodeError::Mixed(_)
                | NodeError::Superseded(_)
                | NodeError::Outdated(_)
                | NodeError::Settings(_)
        )
    }

    /// Whether the node could not write a file because the disk is full.
    pub fn is_disk_full(&self) -> bool {
        let causes = std::iter::successors(self.source(), |cause| (*cause).source());
        causes.filter_map(|cause| cause.downcast_ref()).any(is_full)
    }
}

/// Whether a system call has failed, for another reason than a missing file.
pub(super) fn is_refused_by_system(error: &dyn Error) -> bool {
    use std::io::ErrorKind::{NotADirectory, NotFound};
    std::iter::successors(error.source(), |cause| (*cause).source())
        .filter_map(|cause| cause.downcast_ref::<std::io::Error>())
        .any(|cause| cause.raw_os_error().is_some() && !matches!(cause.kind(), NotFound | NotADirectory))
}
