//! Gives the calls in a log to the user's program, and sends it the same read request after each of them.
//!
//! The program begins as on a node: with the state in a snapshot, if the log does not reach back to its first entry. It
//! gets several calls before it has answered the first one, so that a long log takes less time.

use std::collections::VecDeque;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::processes::program_copy::{OPEN_MAX, ProgramCopy, Trouble, command_of};
use raftctl_diagnostic::Failure;
use raftctl_inspect::calls::{Calls, LoggedCall};
use raftctl_inspect::log::{Progress, Source, StoredEntry};
use raftctl_inspect::replay::{Begin, Replay, ReplayError};
use raftctl_kv::state_machine::ProgramAnswer;
use raftctl_node::program::lines::{Id, Line, as_json, json};
use raftctl_raft::{Index, LogId};
use raftctl_recovery::log_failures::{replay_failure, walk_failure};
use serde::Serialize;
use serde_json::value::RawValue;

/// Maximum number of calls without an answer. A read request follows each of them.
const CALLS_OPEN_MAX: usize = OPEN_MAX / 2 - 1;

/// The read request of the user, and the program that gets it.
#[derive(Clone, Debug, clap::Args)]
pub struct ReadRequest {
    /// Send this read request to your program after each replayed call, as `raftctl call --read` does
    #[arg(long, value_name = "REQUEST", allow_hyphen_values = true)]
    pub read: Option<String>,

    /// Command of the program [default: the one saved in the node's directory]
    #[arg(long, value_name = "COMMAND", requires = "read", value_hint = clap::ValueHint::CommandString)]
    pub program: Option<String>,
}

/// A call, the program's answer to it, and its answer to the read request after it.
pub(super) struct AnsweredCall<'a> {
    pub entry: &'a StoredEntry,
    pub answer: ProgramAnswer,
    pub after: ProgramAnswer,
}

/// An answer of the program in a document.
#[derive(Clone, Debug, Serialize)]
pub(super) struct AnswerView {
    #[serde(skip_serializing_if = "Option::is_none")]
    answer: Option<Box<RawValue>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
}

/// The program while it gets the calls of a log.
pub(super) struct Run<'a> {
    replay: Replay<'a>,
    source: &'a Source,
    calls: Calls,
    copy: ProgramCopy,
    request: Box<RawValue>,
    open: VecDeque<(StoredEntry, LoggedCall)>,
    /// The entry after which the run began.
    pub from: LogId,
    /// The program's answer to the read request after that entry.
    pub before: ProgramAnswer,
}

impl<'a> Run<'a> {
    /// Starts the program with the earliest state of the log, and sends the read request for the first time.
    ///
    /// # Errors
    /// No program is known, it does not answer, or the log cannot be read.
    pub(super) fn start(
        context: &Context,
        source: &'a Source,
        arguments: &ReadRequest,
        progress: &'a Progress<'a>,
    ) -> Result<Run<'a>, Failure> {
        let command = command_of(context, source, arguments.program.as_deref())?;
        let replay = Replay::open(source, Begin::Early, progress).map_err(|error| replay_failure(source, &error))?;
        let mut copy = ProgramCopy::continuing(context, &command, replay.machine().program())?;
        let request = json(&as_json(arguments.read.as_deref().unwrap_or_default())).into_owned();
        let time = replay.machine().program().map_or(0, |program| program.time_ms);
        let id = Id::Other("before".to_owned());
        let before = copy.ask(&Line { id, read: Some(&request), time, ..Line::default() });
        let before = before.map_err(|trouble| trouble.failure("the first read request"))?;
        let calls = Calls::behind(replay.machine(), source).map_err(|error| walk_failure(source, &error))?;
        let from = replay.at();
        Ok(Run { replay, source, calls, copy, request, open: VecDeque::new(), from, before })
    }

    /// Sends all calls up to `to`, or to the end, to the program, until `each` returns false.
    ///
    /// # Errors
    /// The program does not answer, or the log cannot be applied that far.
    pub(super) fn each_call(
        &mut self,
        to: Option<u64>,
        each: &mut dyn FnMut(AnsweredCall<'_>) -> Result<bool, Failure>,
    ) -> Result<(), Failure> {
        let failed = |source: &Source, error: ReplayError| Err(replay_failure(source, &error));
        let to_index = Index(to.unwrap_or(u64::MAX));
        if self.from.index > to_index {
            return failed(self.source, ReplayError::Forgotten { oldest: self.from });
        }
        while self.replay.at().index < to_index {
            match self.replay.step() {
                Ok(Some(step)) => {
                    let Some(call) = self.calls.of(&step) else { continue };
                    self.send_call(step.entry, call)?;
                }
                Ok(None) if to.is_some() => {
                    return failed(self.source, ReplayError::Ends { last: self.replay.at() });
                }
                Ok(None) => break,
                Err(error) => return failed(self.source, error),
            }
            if self.open.len() >= CALLS_OPEN_MAX && !self.take_answers(each)? {
                return Ok(());
            }
        }
        while !self.open.is_empty() && self.take_answers(each)? {}
        Ok(())
    }

    /// The last entry that was applied.
    pub(super) fn at(&self) -> LogId {
        self.replay.at()
    }

    fn send_call(&mut self, entry: StoredEntry, call: LoggedCall) -> Result<(), Failure> {
        let (time, text) = (call.time_ms, json(&call.call));
        let (id, seed) = (Id::Call(call.index), Some(call.seed));
        let line = Line { id, call: Some(&text), time, seed, version: call.version, ..Line::default() };
        let id = Id::Other(format!("after {}", call.index));
        let read = Line { id, read: Some(&self.request), time, ..Line::default() };
        let sent = self.copy.send(&[&line, &read]);
        self.open.push_back((entry, call));
        match sent {
            // If the program has ended, the first missing answer shows at which call.
            Err(Trouble::Ended) | Ok(()) => Ok(()),
            Err(trouble) => Err(trouble.failure("a call")),
        }
    }

    fn take_answers(
        &mut self,
        each: &mut dyn FnMut(AnsweredCall<'_>) -> Result<bool, Failure>,
    ) -> Result<bool, Failure> {
        let (entry, call) = self.open.pop_front().expect("a call is open");
        let failed = |trouble: Trouble| {
            trouble.failure(&format!("entry {}, the call {}", call.index, String::from_utf8_lossy(&call.call)))
        };
        let answer = self.copy.answer().map_err(failed)?;
        let after = self.copy.answer().map_err(failed)?;
        each(AnsweredCall { entry: &entry, answer, after })
    }
}

impl AnswerView {
    pub(super) fn new(answer: &ProgramAnswer) -> AnswerView {
        match answer {
            ProgramAnswer::Done(text) => AnswerView { answer: Some(json(text).into_owned()), error: None },
            ProgramAnswer::Failed(because) | ProgramAnswer::Skipped(because) => {
                AnswerView { answer: None, error: Some(because.clone()) }
            }
        }
    }
}

/// An answer in a table: JSON, or `error: ann has 90`.
pub(super) fn answer_text(answer: &ProgramAnswer) -> String {
    match answer {
        ProgramAnswer::Done(text) => String::from_utf8_lossy(text).into_owned(),
        ProgramAnswer::Failed(because) => format!("error: {because}"),
        ProgramAnswer::Skipped(because) => format!("skipped: {because}"),
    }
}
