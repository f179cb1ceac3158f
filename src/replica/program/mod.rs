//! Calls of the user's program. Each node runs a copy of the program. The replica gives the calls to its copy in the
//! order of the log, and answers the client when enough copies have run the call (`held_answers`). The program's state
//! is a part of each snapshot.
//!
//! The map never waits for the program. While a copy is slow or hangs, its calls wait in a queue here, and a leader
//! with a long queue refuses new calls. If the queue is full, further calls wait in the log (`calls_in_log`).
//! `copies` decides what happens to a copy that hangs, dies or answers wrongly.

mod by_call;
mod calls;
mod calls_in_log;
mod copies;
mod digests;
mod disputes;
mod fatal_calls;
mod held_answers;
mod jobs;
mod kept_answers;
mod problems;
mod saving;

use calls::OpenCalls;
use calls_in_log::CallsInLog;
use copies::OwnCopy;
pub use copies::ProgramFetch;
pub(crate) use copies::Verdict;
use digests::AnswerDigests;
use fatal_calls::FatalCall;
use held_answers::HeldAnswers;
pub use jobs::{ProgramCall, ProgramJob};
use raftctl_raft::{Core, Index};

use crate::exchange::{Outputs, move_all};
use crate::setup::Limits;
use kept_answers::KeptAnswers;
use saving::Saving;

#[derive(Debug, Default)]
pub(crate) struct Program {
    limits: Limits,
    /// Whether this node runs a program.
    is_run: bool,
    progress: Progress,
    open: OpenCalls,
    /// Calls after all open ones, which the program gets later.
    in_log: Option<CallsInLog>,
    held: HeldAnswers,
    kept: KeptAnswers,
    saving: Saving,
    copy: OwnCopy,
    fatal: FatalCall,
    digests: AnswerDigests,
    /// Jobs for the outputs of this turn.
    jobs: Vec<ProgramJob>,
}

/// How far the state of the program has got.
#[derive(Debug, Default)]
struct Progress {
    /// Whether the program has a state: a snapshot had one, or the log had a call or a version of calls since.
    has_state: bool,
    /// The time of the last call.
    time_ms: u64,
    /// The version of calls in force; zero if none was agreed on.
    version: u32,
    /// The last call that the program's state contains.
    answered_to: Index,
    /// The last entry of the newest state that came from another copy.
    adopted_to: Index,
    /// Size of the newest known state of the program, with its answers, in bytes.
    state_bytes: u64,
}

impl Program {
    pub(crate) fn new(limits: &Limits) -> Program {
        Program { limits: limits.clone(), ..Program::default() }
    }

    pub(crate) fn has_state(&self) -> bool {
        self.progress.has_state
    }

    pub(crate) fn state_bytes(&self) -> u64 {
        self.progress.state_bytes
    }

    /// Remembers the leader of the present term. Called in every turn.
    pub(crate) fn note_leader(&mut self, core: &Core) {
        self.fatal.known_leaders.note(core.term(), core.leader());
    }

    /// Notes that the core has refused an entry with a decision of this leader.
    pub(crate) fn note_decision_refused(&mut self) {
        self.digests.refused();
    }

    /// Moves the work of this turn into `outputs`, which is empty.
    pub(crate) fn move_to(&mut self, outputs: &mut Outputs) {
        move_all(&mut self.jobs, &mut outputs.calls);
        (outputs.program_fetch, outputs.program_report) = self.copy.take_outputs();
    }
}
