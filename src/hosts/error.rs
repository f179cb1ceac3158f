//! Why the work with a host has failed: what failed, the cause, and what to try.

use std::error::Error;
use std::fmt::{self, Write as _};
use std::io;
use std::path::Path;

use raftctl_kv::api::advice::Advice;

/// The part of an error on which callers may decide. A new kind needs a code in `protocol`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// SSH does not reach the host, or the connection was lost.
    Unreachable,
    /// The host cannot run its node, or a step on it has failed.
    Unsuitable,
    /// What the hosts have contradicts the request.
    Conflict,
    /// The service of a node did not start.
    NotStarted,
    /// The binaries of the members do not allow this change.
    UpgradeRefused,
    /// Another command is working on the host.
    Locked,
    /// The cluster has no node of this name.
    UnknownNode,
    /// The system provides no thread, or no socket.
    NoThread,
    /// A path cannot be written in a systemd unit.
    InvalidPath,
    /// The name of a cluster or a node is invalid.
    InvalidName,
    /// A file cannot be read.
    Unreadable,
    /// A file cannot be written.
    Unwritable,
    /// A recovery has replaced the cluster of the node.
    Superseded,
    /// The witness belongs to another cluster.
    WitnessTaken,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostError {
    pub kind: ErrorKind,
    /// What failed, as a sentence without a full stop.
    pub what: String,
    pub cause: Option<String>,
    /// Something that the user can try.
    pub fix: Option<Advice>,
    /// Whether the host has refused the session, which shows that it is up.
    pub is_refusal: bool,
}

impl HostError {
    pub fn new(kind: ErrorKind, what: impl Into<String>) -> HostError {
        HostError { kind, what: what.into(), cause: None, fix: None, is_refusal: false }
    }

    #[must_use]
    pub fn cause(self, cause: impl Into<String>) -> HostError {
        HostError { cause: Some(cause.into()), ..self }
    }

    /// Sets the cause to `error` and its sources.
    #[must_use]
    pub fn because(self, error: &(dyn Error + 'static)) -> HostError {
        self.cause(with_sources(error))
    }

    /// Adds something to the cause.
    #[must_use]
    pub fn also(self, more: &str) -> HostError {
        let cause = self.cause.as_ref().map_or_else(|| more.to_owned(), |cause| format!("{cause}; {more}"));
        self.cause(cause)
    }

    #[must_use]
    pub fn fix(self, fix: impl Into<Advice>) -> HostError {
        HostError { fix: Some(fix.into()), ..self }
    }

    /// What to try, with commands that do not name the cluster; empty if there is nothing.
    pub fn fix_text(&self) -> String {
        self.fix.as_ref().map_or_else(String::new, Advice::to_string)
    }
}

impl fmt::Display for HostError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.what)?;
        self.cause.iter().try_for_each(|cause| write!(formatter, ": {cause}"))
    }
}

/// The error for a file that cannot be read. `shown` is its name in messages.
pub fn unreadable(shown: &str, error: &io::Error) -> HostError {
    HostError::new(ErrorKind::Unreadable, format!("cannot read {shown}")).because(error)
}

pub fn unwritable(path: &Path, error: &io::Error) -> HostError {
    HostError::new(ErrorKind::Unwritable, format!("cannot write {}", path.display())).because(error)
}

/// The text of an error, followed by those of its sources that add something.
pub fn with_sources(error: &(dyn Error + 'static)) -> String {
    let mut text = error.to_string();
    let mut below = error.source();
    while let Some(source) = below {
        let next = source.to_string();
        if !text.contains(&next) {
            let _ = write!(text, ": {next}");
        }
        below = source.source();
    }
    text
}
