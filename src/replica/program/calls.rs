//! Gives calls to this node's copy of the program in the order of the log, and answers the clients that wait for them.

use std::collections::VecDeque;

use bytes::BytesMut;
use raftctl_kv::api::{ClientId, Refused};
use raftctl_kv::codec::RecordHeader;
use raftctl_kv::state_machine::calls::seed_of_call;
use raftctl_kv::state_machine::{ProgramAnswer, Written};
use raftctl_raft::{Index, LogId, Term};

use super::copies::Verdict;
use super::{Program, ProgramCall, ProgramJob};
use crate::answers::Answers;

/// Number of waiting calls, and number of their bytes, at which a leader begins to refuse new calls. So it always takes
/// a first one, however long it is.
pub(super) const OPEN_MAX: usize = 4_096;
const OPEN_BYTES_MAX: usize = 16 << 20;

/// Number of bytes of waiting calls at which a node leaves further calls in the log. `Limits::open_calls_max` is their
/// number. Both are higher than the limits for new calls, since more calls are in the log when a leader begins to
/// refuse them.
const BACKLOG_BYTES_MAX: usize = 128 << 20;

/// Size of a buffer that calls share, in bytes. A longer call gets a larger one.
const MEMORY_BYTES: usize = 64 << 10;

/// The reason for which a node without a program takes no snapshots once the program has a state.
pub(super) const LACKS_PROGRAM: &str = "it runs no program, and the log has program calls";

/// A call that the program has received, and has not answered yet.
#[derive(Debug)]
struct OpenCall {
    index: Index,
    term: Term,
    bytes: usize,
    waiting: Vec<(ClientId, u64)>,
}

/// Calls without an answer.
#[derive(Debug, Default)]
pub(super) struct OpenCalls {
    /// The oldest first.
    calls: VecDeque<OpenCall>,
    bytes: usize,
    /// Buffer that calls share. If each call had its own, another thread would free it, which costs more than copying
    /// the call.
    memory: BytesMut,
}

impl OpenCalls {
    pub(super) fn len(&self) -> usize {
        self.calls.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.calls.is_empty()
    }

    pub(super) fn oldest(&self) -> Option<Index> {
        self.calls.front().map(|call| call.index)
    }

    pub(super) fn contains(&self, call: Index) -> bool {
        self.position(call).is_some()
    }

    pub(super) fn clear(&mut self) {
        self.calls.clear();
        self.bytes = 0;
    }

    fn position(&self, call: Index) -> Option<usize> {
        self.calls.binary_search_by_key(&call, |call| call.index).ok()
    }
}

impl Program {
    /// Whether a leader has to refuse new calls, because too many wait.
    fn is_full(&self) -> bool {
        self.open.len() + self.held.len() >= OPEN_MAX
            || self.open.bytes.max(self.held.bytes()) >= OPEN_BYTES_MAX
            || self.in_log.is_some()
    }

    /// Whether so few calls are open that the program can get more from the log.
    pub(super) fn has_room(&self) -> bool {
        self.open.len() <= self.limits.open_calls_max / 2 && self.open.bytes <= BACKLOG_BYTES_MAX / 2
    }

    /// Whether a client waits for an answer.
    pub(crate) fn has_waiting(&self) -> bool {
        !self.held.is_empty() || self.open.calls.iter().any(|call| !call.waiting.is_empty())
    }

    /// Whether this node has to keep its log for a program that it does not run.
    pub(super) fn lacks_program(&self) -> bool {
        self.progress.has_state && !self.is_run
    }

    /// Forgets the requests of a client that is gone.
    pub(crate) fn forget(&mut self, client: ClientId) {
        self.open.calls.iter_mut().for_each(|call| call.waiting.retain(|(waiting, _)| *waiting != client));
        self.held.forget(client);
    }

    /// Removes and returns all clients that wait.
    fn take_waiting(&mut self) -> Vec<(ClientId, u64)> {
        self.open.calls.iter_mut().flat_map(|call| call.waiting.drain(..)).collect()
    }

    /// Whether the leader can take another call.
    pub(crate) fn check_call(&self) -> Result<(), Refused> {
        if !self.is_run {
            return Err(Refused::without_program());
        }
        if let Some(call) = self.held.overdue().filter(|_| self.copy.blocked_because().is_none()) {
            let because = format!("too few copies of the program have run call {call}");
            return Err(Refused::Unavailable { because: because.into() });
        }
        match self.copy.blocked_because() {
            Some(because) => Err(Refused::Unavailable { because: because.into() }),
            None if self.is_full() => Err(Refused::Busy),
            None => Ok(()),
        }
    }

    /// Whether the program will not answer this call soon: it hangs, has stopped, or has not received the call yet. Or
    /// all nodes will skip the call, or the other copies are far behind.
    fn is_blocked_at(&self, revision: u64) -> bool {
        let call = Index(revision);
        self.is_in_log(call)
            || self.copy.blocked_because().is_some() && self.open.contains(call)
            || self.is_left_to_others(call)
            || self.fatal.is_decided(call)
            || self.held.overdue().is_some_and(|overdue| overdue <= call)
    }

    /// Whether this node's copy is stopped, so that its answer does not count. The others may yet skip the call.
    fn is_left_to_others(&self, call: Index) -> bool {
        self.copy.is_excluded() && !self.kept.skipped().contains_key(&call)
    }

    /// Adds the call in an applied entry: gives it to the program, or leaves it in the log for later.
    pub(crate) fn add_call(&mut self, header: &RecordHeader, call: &[u8]) {
        self.progress.has_state = true;
        let is_queue_full = self.open.len() >= self.limits.open_calls_max || self.open.bytes >= BACKLOG_BYTES_MAX;
        if self.is_run && header.id.index > self.progress.answered_to && (self.in_log.is_some() || is_queue_full) {
            return self.leave_in_log(header);
        }
        self.give(header, call, self.progress.version, false);
    }

    /// Gives a call to the program, unless all copies skip it.
    pub(super) fn give(&mut self, header: &RecordHeader, call: &[u8], version: u32, is_skipped: bool) {
        self.progress.time_ms = self.progress.time_ms.max(header.wall_ms);
        let (index, term, bytes) = (header.id.index, header.id.term, call.len());
        // The program may have a state from another node that already contains this call.
        if !self.is_run || index <= self.progress.answered_to || is_skipped {
            return;
        }
        self.open.calls.push_back(OpenCall { index, term, bytes, waiting: Vec::new() });
        self.open.bytes += bytes;
        if self.open.memory.capacity() < bytes {
            self.open.memory = BytesMut::with_capacity(bytes.max(MEMORY_BYTES));
        }
        self.open.memory.extend_from_slice(call);
        let (time_ms, call) = (self.progress.time_ms, self.open.memory.split().freeze());
        let call = ProgramCall { index, time_ms, seed: seed_of_call(index.0, term.0), version, call };
        self.jobs.push(ProgramJob::Call(call));
    }

    /// Lets a client wait for the answer to this call. False if the call is not open.
    fn wait_for(&mut self, call: Index, client: ClientId, request: u64) -> bool {
        let Some(at) = self.open.position(call) else { return false };
        self.open.calls[at].waiting.push((client, request));
        true
    }

    /// Removes a call that is open. Returns the clients that wait for it, and its term.
    fn close(&mut self, index: Index) -> Option<(Vec<(ClientId, u64)>, Term)> {
        let at = self.open.position(index)?;
        let OpenCall { bytes, waiting, term, .. } = self.open.calls.remove(at)?;
        self.open.bytes -= bytes;
        if at == 0 {
            self.progress.answered_to = self.progress.answered_to.max(index);
        }
        Some((waiting, term))
    }
}

/// Clients that wait for calls.
impl Program {
    /// Answers the client of a write that took effect. If the write is an open call, the client waits for the program's
    /// answer.
    pub(crate) fn answer_written(&mut self, client: ClientId, request: u64, written: Written, answers: &mut Answers) {
        let Written { revision, term, .. } = written;
        let (revision, term) = (Index(revision), Term(term));
        if self.wait_for(revision, client, request) {
            return;
        }
        if self.is_in_log(revision) || self.is_left_to_others(revision) {
            return answers.refuse(client, request, Refused::Unknown);
        }
        let call = LogId { index: revision, term };
        self.answer_when_confirmed((client, request), call, self.kept.answer_to(revision), answers);
    }

    /// Answers the client of a call that was just applied: at once if this node runs no program, otherwise when the
    /// program has answered.
    pub(crate) fn answer_call(&mut self, client: ClientId, request: u64, id: LogId, answers: &mut Answers) {
        if self.is_in_log(id.index) {
            answers.refuse(client, request, Refused::Unknown);
        } else if !self.wait_for(id.index, client, request) {
            self.answer_when_confirmed((client, request), id, self.kept.answer_to(id.index), answers);
        }
    }

    /// Answers a client that repeats a call which has taken effect, unless the program will not answer it soon.
    /// `knows_skipped_calls`: this leader has applied all decisions of earlier leaders to skip calls (R138). Before
    /// that, it must not answer a call that they had in their logs.
    pub(crate) fn answer_repeated(
        &mut self,
        client: ClientId,
        request: u64,
        written: Written,
        knows_skipped_calls: bool,
        answers: &mut Answers,
    ) {
        if self.is_blocked_at(written.revision) || !knows_skipped_calls {
            return answers.refuse(client, request, self.check_call().err().unwrap_or(Refused::Busy));
        }
        self.answer_written(client, request, written, answers);
    }

    /// Takes the answers of the program to its oldest open calls.
    #[must_use]
    pub(crate) fn take_answers(
        &mut self,
        answered: Vec<(Index, ProgramAnswer)>,
        answers: &mut Answers,
    ) -> Option<Verdict> {
        for (index, answer) in answered {
            // Late answers from before the program was started again, and those of a copy that is stopped, do not count.
            if self.copy.is_excluded() || self.open.oldest() != Some(index) {
                continue;
            }
            if self.fatal.is_decided(index) {
                return Some(Verdict::new(format!("it has answered call {index}, which all nodes will skip")));
            }
            self.copy.note_answer();
            let differs = self.digests.answered(index, &answer);
            self.end_call(index, answer, answers);
            if differs {
                self.dispute(index);
            }
        }
        None
    }

    /// Ends the open calls that a state from another copy contains, with the answers that came with that state.
    pub(super) fn close_up_to(&mut self, upto: Index, answers: &mut Answers) {
        while let Some(index) = self.open.oldest().filter(|index| *index <= upto) {
            let Some((waiting, term)) = self.close(index) else { break };
            for caller in waiting {
                self.answer_when_confirmed(caller, LogId { index, term }, self.kept.answer_to(index), answers);
            }
        }
    }

    /// Ends an open call with this answer, and passes it to the clients that wait.
    pub(super) fn end_call(&mut self, index: Index, answer: ProgramAnswer, answers: &mut Answers) {
        if let Some((waiting, term)) = self.close(index) {
            for caller in waiting {
                self.answer_when_confirmed(caller, LogId { index, term }, Some(answer.clone()), answers);
            }
        }
        self.kept.keep(index, answer);
    }

    /// Clients that wait for a call learn that its outcome is unknown.
    pub(crate) fn leave_clients(&mut self, answers: &mut Answers) {
        self.held.leave_clients(answers);
        for (client, request) in self.take_waiting() {
            answers.refuse(client, request, Refused::Unknown);
        }
    }
}
