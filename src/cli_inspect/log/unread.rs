//! Remembers the nodes that a `log` command was to read, and could not. The command reads the others, and then fails.

use std::cell::RefCell;

use raftctl_cli_shared::Context;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::log::Source;
use raftctl_inspect::nodes::{Nodes, Unread};
use raftctl_recovery::log_failures::{not_read, walk_failure};
use raftctl_storage::reader::WalkError;

#[derive(Default)]
pub(super) struct UnreadNodes(RefCell<Vec<Failure>>);

impl UnreadNodes {
    /// The logs that can be read; there is at least one.
    pub(super) fn logs_of(&self, context: &Context, nodes: &Nodes) -> Result<Vec<Source>, Failure> {
        let failure = |unread: &Unread| walk_failure(&unread.source, &unread.error);
        // A file that is no log is a wrong argument, and no node.
        let is_wrong =
            |unread: &&Unread| matches!(unread.error, WalkError::NotALog { .. }) && unread.source.path.is_file();
        if let Some(wrong) = nodes.unread.iter().find(is_wrong) {
            return Err(failure(wrong));
        }
        if nodes.sources().count() > 1 {
            nodes.unread.iter().for_each(|unread| context.printer.alert(not_read(unread)));
        }
        self.0.borrow_mut().extend(nodes.unread.iter().map(failure));
        self.failure().filter(|_| nodes.logs.is_empty()).map_or_else(|| Ok(nodes.logs.clone()), Err)
    }

    /// The error that decides the exit code: the first about a lost log, or else the first of all.
    pub(super) fn failure(&self) -> Option<Failure> {
        self.0.borrow().iter().min_by_key(|failure| failure.code != Code::Damaged).cloned()
    }

    /// The outcome of the command, given its outcome for the other nodes.
    pub(super) fn conclude(&self, outcome: Result<Exit, Failure>) -> Result<Exit, Failure> {
        match (outcome, self.failure()) {
            (Ok(exit), Some(unread)) if exit != Exit::Interrupted => Err(unread),
            // These verdicts may be wrong without the other nodes.
            (Err(verdict), Some(unread)) if matches!(verdict.code, Code::UncommittedDiffer | Code::NeverTrue) => {
                Err(unread)
            }
            (outcome, _) => outcome,
        }
    }
}
