//! The problems that a node reports about the user's program, and about snapshots that it cannot write.

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_kv::api::ProgramFacts;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_raft::Core;

use super::Program;
use super::calls::LACKS_PROGRAM;
use super::copies::{OtherCopies, OwnCopy};
use crate::members::Members;
use crate::snapshots::Snapshots;

impl Program {
    /// Why the program of this node cannot answer now; none if it can.
    pub(crate) fn blocked_because(&self) -> Option<&str> {
        self.copy.blocked_because()
    }

    /// The node adds whether the process is starting.
    pub(crate) fn facts(&self) -> Option<ProgramFacts> {
        let mut facts = self.is_run.then(ProgramFacts::default)?;
        facts.open_call = self.open.oldest().or_else(|| self.first_in_log());
        facts.down = self.copy.down_because().map(str::to_owned);
        Some(facts)
    }

    pub(crate) fn problems(&self, core: &Core, members: &Members, snapshots: &Snapshots) -> Vec<Problem> {
        let config = core.config();
        let name = config.name_of(core.id());
        let unwritten = snapshots.write_failure_reason().map(|because| {
            let message = format!("{name} cannot write a snapshot, so no node can join from it: {because}");
            let fix = "the log of the node shows more; a program must answer `save`, and the disk must have room";
            Problem::new(Code::SnapshotUnwritten, Severity::Warning, Some(&name), message, fix)
        });
        let untaken = self.lacks_program().then(|| {
            let message = format!("{name} takes no snapshots, so its log grows and no node can join: {LACKS_PROGRAM}");
            let fix = (
                "set the program in the cluster file again; after `",
                raftctl("snapshot save").with(format_args!("FILE --node {name}")),
                "`, the node no longer needs it",
            );
            Problem::new(Code::SnapshotUnwritten, Severity::Warning, Some(&name), message, fix)
        });
        let copy = &self.copy;
        let others = OtherCopies::of(core, members);
        let silent = self.fatal.awaited().iter().filter(|id| others.report_of(**id).is_none());
        let silent: Vec<String> = silent.map(|id| config.name_of(*id)).collect();
        let own = own_problem(copy, &name, others.have_working(), &silent.join(" and "));
        let disputed = copy.disputes.difference().map(|(own, others)| {
            let others: String =
                others.map(|(id, answer)| format!(", {} {}", config.name_of(id), answer.answer)).collect();
            let message =
                format!("copies of the program differ at call {}: {name} answered {}{others}", own.call, own.answer);
            let fix = (
                "find the cause with `",
                raftctl("program check"),
                "`: what an answer depends on must be the same on all nodes",
            );
            Problem::new(Code::CopiesDiffer, Severity::Warning, None, message, fix)
        });
        // All nodes know the skipped calls, so only the leader reports them.
        let skipped = self.kept.skipped().last_key_value().filter(|_| core.is_leader()).map(|(call, because)| {
            let message = format!("call {call} was skipped, because it crashed the program on all nodes: {because}");
            let fix =
                (raftctl("log show").with(format_args!("{name} --index {call}")), " shows the call; fix the program");
            Problem::new(Code::SkippedCalls, Severity::Info, None, message, fix)
        });
        unwritten.into_iter().chain(untaken).chain(own).chain(disputed).chain(skipped).collect()
    }
}

/// `can_take_over`: another copy works, and can give its state. `silent`: the nodes that may have answered the call at
/// which all others are stuck.
fn own_problem(copy: &OwnCopy, name: &str, can_take_over: bool, silent: &str) -> Option<Problem> {
    let (because, is_excluded) = (copy.blocked_because()?, copy.is_excluded());
    let code = if is_excluded { Code::CopiesDiffer } else { Code::ProgramDown };
    if !silent.is_empty() {
        let fix = (
            format!("start {silent}, which may have answered that call; or remove {silent} with `"),
            raftctl("member remove"),
            "`, and all others skip the call",
        );
        return Some(Problem::new(code, Severity::Error, Some(name), format!("{name}: {because}"), fix));
    }
    let fix = match (is_excluded, can_take_over) {
        (true, true) => "the node takes over the state of another one as soon as one can save it".into(),
        (true, false) => Advice::from((
            "no other copy can provide its state now. If this persists, fix the program, then `",
            raftctl("cluster restart"),
            "`: each copy restarts from its last snapshot and the calls since",
        )),
        (false, _) => {
            "the log of the node shows what the program wrote to stderr; fix the program, or `program` in the \
             cluster file"
                .into()
        }
    };
    Some(Problem::new(code, Severity::Error, Some(name), format!("{name}: {because}"), fix))
}
