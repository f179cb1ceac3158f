//! The failures of commands. Each has a stable code, and says *what failed · the cause · what to try*.
//!
//! Every code has a page in `catalogue`; an error whose code has none is a bug. This module prints nothing to stdout.

use std::error::Error;
use std::fmt::Write as _;
use std::io;

use raftctl_cluster::spec::SpecError;
use raftctl_hosts::error::{HostError, with_sources};
use raftctl_kv::api::advice::Advice;
use raftctl_kv::codec::text::json::in_one_line;
use serde::Serialize;

use crate::text::catalogue;
pub use crate::text::catalogue::Exit;

/// Why a command did not do what the user wanted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The error code, such as `E0201`. It has a page in the catalogue.
    pub code: &'static str,
    /// What failed, as a sentence without a full stop.
    pub what: String,
    pub cause: Option<String>,
    /// Something that the user can try.
    pub fix: Option<Advice>,
    /// True only if nothing was applied and the command may be repeated.
    pub retry: bool,
    pub exit: Exit,
    /// Whether no message is printed, because the reader of stdout has closed it.
    silent: bool,
    /// Whether the request has waited in vain for a leader or a majority.
    lacks_nodes: bool,
}

/// The failures that a caller handles differently from the rest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FailureKind {
    Unwritable,
    InvalidName,
    UnknownCluster,
    AmbiguousCluster,
    NoCluster,
    UnknownNode,
    CannotRun,
    CertificateRefused,
    PermissionDenied,
    AmbiguousRevision,
    NoEffect,
    TooLarge,
    LockLost,
    Other,
}

impl Failure {
    pub(crate) fn kind(&self) -> FailureKind {
        match self.code {
            "E0108" => FailureKind::Unwritable,
            "E0112" => FailureKind::InvalidName,
            "E0201" => FailureKind::UnknownCluster,
            "E0202" => FailureKind::AmbiguousCluster,
            "E0203" => FailureKind::NoCluster,
            "E0204" => FailureKind::UnknownNode,
            "E0220" => FailureKind::CannotRun,
            "E0303" => FailureKind::CertificateRefused,
            "E0304" => FailureKind::PermissionDenied,
            "E0440" => FailureKind::AmbiguousRevision,
            "E0502" => FailureKind::NoEffect,
            "E0505" => FailureKind::TooLarge,
            "E0520" => FailureKind::LockLost,
            _ => FailureKind::Other,
        }
    }

    /// What has failed, with the cause.
    pub(crate) fn summary(&self) -> String {
        self.cause.as_ref().map_or_else(|| self.what.clone(), |cause| format!("{}: {cause}", self.what))
    }

    /// A failure with the exit code of its page.
    pub fn new(code: &'static str, what: impl Into<String>) -> Failure {
        let page = catalogue::page(code).expect("every code that is constructed has a page");
        Failure {
            code,
            what: what.into(),
            cause: None,
            fix: None,
            retry: page.exit.may_retry(),
            exit: page.exit,
            silent: false,
            lacks_nodes: false,
        }
    }

    /// The failure for a closed stdout, which is no error.
    pub fn closed_output() -> Failure {
        Failure {
            code: "E0100",
            what: "stdout was closed".to_owned(),
            cause: None,
            fix: None,
            retry: false,
            exit: Exit::Done,
            silent: true,
            lacks_nodes: false,
        }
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

    /// What to try, with commands that do not name the cluster; empty if there is nothing.
    pub fn fix_text(&self) -> String {
        self.fix.as_ref().map_or_else(String::new, Advice::to_string)
    }

    /// Overrides the exit code of the page, for codes whose severity depends on the command.
    #[must_use]
    pub fn exit(mut self, exit: Exit) -> Failure {
        self.exit = exit;
        self.retry = exit.may_retry();
        self
    }

    /// Marks the failure of a request that has waited in vain for nodes. Before it is printed, the missing ones are added.
    #[must_use]
    pub(crate) fn for_lack_of_nodes(self) -> Failure {
        Failure { lacks_nodes: true, ..self }
    }

    pub(crate) fn lacks_nodes(&self) -> bool {
        self.lacks_nodes
    }

    pub fn is_silent(&self) -> bool {
        self.silent
    }

    /// The lines for users, the first one coloured.
    pub fn to_text(&self) -> String {
        let bold = anstyle::Style::new().bold();
        let red = bold.fg_color(Some(anstyle::AnsiColor::Red.into()));
        let mut text = format!("{red}error[{}]{red:#}: {bold}{}{bold:#}\n", self.code, indented(&self.what));
        if let Some(cause) = &self.cause {
            let _ = writeln!(text, "  cause: {}", indented(cause));
        }
        if let Some(fix) = &self.fix {
            let _ = writeln!(text, "  try:   {}", indented(&fix.to_string()));
        }
        text
    }

    /// One line, `raftctl.error/v1`.
    pub fn to_json(&self) -> String {
        let document = ErrorDocument {
            schema: "raftctl.error/v1",
            code: self.code,
            message: &self.what,
            cause: self.cause.as_deref(),
            fix: self.fix.as_ref(),
            retry: self.retry,
            exit: self.exit.code(),
        };
        in_one_line(serde_json::to_string(&document).expect("strings and numbers always serialise")).into_owned()
    }
}

/// A failure to write stdout.
impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Failure {
        if error.kind() == io::ErrorKind::BrokenPipe {
            return Failure::closed_output();
        }
        Failure::new("E0109", "cannot write the output").because(&error)
    }
}

impl From<HostError> for Failure {
    fn from(HostError { kind, what, cause, fix, .. }: HostError) -> Failure {
        Failure { cause, fix, ..Failure::new(raftctl_hosts::protocol::code_of(kind), what) }
    }
}

/// Indents the lines after the first.
fn indented(text: &str) -> String {
    text.trim_end().replace('\n', "\n         ")
}

#[derive(Serialize)]
struct ErrorDocument<'a> {
    schema: &'static str,
    code: &'static str,
    message: &'a str,
    cause: Option<&'a str>,
    fix: Option<&'a Advice>,
    retry: bool,
    exit: u8,
}

/// A cluster file that cannot be used, with its place, its source line and a hint.
impl From<&SpecError> for Failure {
    fn from(error: &SpecError) -> Failure {
        let mut cause = error.what.clone();
        let excerpt = error.excerpt();
        if !excerpt.is_empty() {
            cause = format!("{cause}\n{excerpt}");
        }
        let failure = Failure::new("E0207", format!("cannot use {}", error.location())).cause(cause);
        match &error.hint {
            Some(hint) => failure.fix(hint.clone()),
            None => failure,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_says_what_the_cause_and_what_to_try() {
        let failure = Failure::new("E0201", "cluster `demo` is not known").cause("nothing there").fix("raftctl ls");
        let text = anstream::adapter::strip_str(&failure.to_text()).to_string();
        assert_eq!(text, "error[E0201]: cluster `demo` is not known\n  cause: nothing there\n  try:   raftctl ls\n");
        assert_eq!(
            failure.to_json(),
            "{\"schema\":\"raftctl.error/v1\",\"code\":\"E0201\",\"message\":\"cluster `demo` is not known\",\
             \"cause\":\"nothing there\",\"fix\":\"raftctl ls\",\"retry\":false,\"exit\":2}"
        );
    }

    #[test]
    fn a_closed_pipe_is_no_failure_and_a_full_disk_is_one() {
        let closed = Failure::from(io::Error::from(io::ErrorKind::BrokenPipe));
        assert!(closed.is_silent() && closed.exit == Exit::Done);
        let full = Failure::from(io::Error::from(io::ErrorKind::StorageFull));
        assert!(!full.is_silent() && full.exit == Exit::Failed && full.cause.is_some());
    }

    #[test]
    fn only_unavailable_may_be_retried() {
        assert!(Failure::new("E0201", "x").exit(Exit::Unavailable).retry);
        assert!(!Failure::new("E0201", "x").exit(Exit::Unknown).retry);
    }
}
