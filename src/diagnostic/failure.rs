//! A failure as users read it: *what failed · the cause · what to try*.

use std::error::Error;
use std::fmt::{self, Write as _};
use std::io;

use crate::advice::Advice;
use crate::{Code, Exit};

/// Why a command, or a part of its work, did not do what the user wanted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    pub code: Code,
    /// What failed, as a sentence without a full stop.
    pub what: String,
    pub cause: Option<String>,
    /// Something that the user can try.
    pub fix: Option<Advice>,
    /// True only if nothing was applied and the command may be repeated.
    pub retry: bool,
    pub exit: Exit,
    pub circumstance: Option<Circumstance>,
}

/// What a caller may need to know beyond the code. Users do not see it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Circumstance {
    /// The request has waited in vain for a leader or a majority. The printer then names the missing nodes.
    NodesMissing,
    /// A host has refused the session, which shows that it is up.
    HostIsUp,
    /// A node's state has failed its check while it was written for a backup.
    StateDamaged,
    /// The cluster file does not declare the client, or no longer does.
    ClientUndeclared,
}

impl Failure {
    /// Begins the line with the cause. A process finds that line in the output of another one.
    pub const CAUSE_LABEL: &str = "  cause: ";

    /// A failure with the usual exit code of its code.
    pub fn new(code: Code, what: impl Into<String>) -> Failure {
        let exit = code.exit();
        Failure { code, what: what.into(), cause: None, fix: None, retry: exit.may_retry(), exit, circumstance: None }
    }

    /// The failure for a closed stdout, which is no error.
    pub fn closed_output() -> Failure {
        Failure::new(Code::OutputClosed, "stdout was closed")
    }

    /// The failure of `what` after an interrupt between two of its steps.
    pub fn interrupted(what: &str) -> Failure {
        Failure::new(Code::Interrupted, format!("{what} was interrupted"))
            .cause("completed steps are kept")
            .fix("run the same command again to finish")
    }

    #[must_use]
    pub fn cause(mut self, cause: impl Into<String>) -> Failure {
        self.cause = Some(cause.into());
        self
    }

    /// Adds something to the cause.
    #[must_use]
    pub fn also(mut self, more: &str) -> Failure {
        self.cause = Some(self.cause.map_or_else(|| more.to_owned(), |cause| format!("{cause}; {more}")));
        self
    }

    /// Sets the cause to `error` and its sources.
    #[must_use]
    pub fn because(self, error: &(dyn Error + 'static)) -> Failure {
        self.cause(with_sources(error))
    }

    #[must_use]
    pub fn fix(mut self, fix: impl Into<Advice>) -> Failure {
        self.fix = Some(fix.into());
        self
    }

    /// Adds a further line to the advice.
    #[must_use]
    pub fn or_try(mut self, more: impl Into<Advice>) -> Failure {
        match self.fix.take() {
            Some(first) => self.fix((first, "\n", more)),
            None => self.fix(more),
        }
    }

    /// What to try, with commands that do not name the cluster; empty if there is nothing.
    pub fn fix_text(&self) -> String {
        self.fix.as_ref().map_or_else(String::new, Advice::to_string)
    }

    /// Overrides the exit code of the code, for codes whose severity depends on the command.
    #[must_use]
    pub fn exit(mut self, exit: Exit) -> Failure {
        self.exit = exit;
        self.retry = exit.may_retry();
        self
    }

    /// Replaces the code, and the exit code with it.
    #[must_use]
    pub fn with_code(self, code: Code) -> Failure {
        Failure { code, ..self }.exit(code.exit())
    }

    /// Marks the failure of a request that has waited in vain for nodes.
    #[must_use]
    pub fn for_lack_of_nodes(self) -> Failure {
        Failure { circumstance: Some(Circumstance::NodesMissing), ..self }
    }

    pub fn lacks_nodes(&self) -> bool {
        self.circumstance == Some(Circumstance::NodesMissing)
    }

    /// Whether no message is printed, because the reader of stdout has closed it.
    pub fn is_silent(&self) -> bool {
        self.code == Code::OutputClosed
    }
}

/// What has failed, with the cause.
impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.what)?;
        self.cause.iter().try_for_each(|cause| write!(formatter, ": {cause}"))
    }
}

/// A failure to write stdout. Errors of other files need a code and a file name, so they must not be converted with `?`.
impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Failure {
        if error.kind() == io::ErrorKind::BrokenPipe {
            return Failure::closed_output();
        }
        Failure::new(Code::OutputFailed, "cannot write the output").because(&error)
    }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_closed_pipe_is_no_failure_and_a_full_disk_is_one() {
        let closed = Failure::from(io::Error::from(io::ErrorKind::BrokenPipe));
        assert!(closed.is_silent() && closed.exit == Exit::Done);
        let full = Failure::from(io::Error::from(io::ErrorKind::StorageFull));
        assert!(!full.is_silent() && full.exit == Exit::Failed && full.cause.is_some());
    }

    #[test]
    fn only_unavailable_may_be_retried() {
        assert!(Failure::new(Code::UnknownCluster, "x").exit(Exit::Unavailable).retry);
        assert!(!Failure::new(Code::UnknownCluster, "x").exit(Exit::Unknown).retry);
    }
}
