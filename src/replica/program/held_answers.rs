//! Holds back the answer to a call until at least half of the voters' copies have run that call (R138).
//!
//! The log has every call, but a call that ends the other copies survives only in the state of a copy that has run it.
//! That copy may be lost, or turn out to be wrong. With half of the copies, one remains after any failure of a minority.

use raftctl_kv::api::{Answer, ClientId, Refused};
use raftctl_kv::codec::entry::pack_response;
use raftctl_kv::state_machine::{ProgramAnswer, StoreResponse};
use raftctl_raft::{Index, LogId, NodeId, Time};

use super::Program;
use super::copies::{BLOCKED_AFTER, OtherCopies};
use crate::answers::Answers;

/// Size of the held answers above which further clients learn that the outcome of their call is unknown.
const HELD_BYTES_MAX: usize = 128 << 20;

#[derive(Debug, Default)]
pub(super) struct HeldAnswers {
    /// Enough copies have run all calls up to this one. Clients may know their answers, so none is ever skipped.
    confirmed_to: Index,
    held: Vec<Held>,
    bytes: usize,
    /// The call of the first held answer, and the time since when it is the first.
    first: Option<(Index, Time)>,
    /// The last call whose answer was held for too long.
    overdue: Index,
}

#[derive(Debug)]
struct Held {
    caller: (ClientId, u64),
    call: LogId,
    answer: Option<ProgramAnswer>,
}

impl Held {
    fn bytes(&self) -> usize {
        self.answer.as_ref().map_or(0, ProgramAnswer::bytes)
    }

    fn give(self, answers: &mut Answers) {
        let Held { caller: (client, request), call, answer } = self;
        let outcome = pack_response(Ok(StoreResponse::Called { answer }));
        answers.give(client, request, Answer::Written { revision: call.index, term: call.term, outcome });
    }
}

impl HeldAnswers {
    pub(super) fn confirmed_to(&self) -> Index {
        self.confirmed_to
    }

    pub(super) fn confirm(&mut self, call: Index) {
        self.confirmed_to = self.confirmed_to.max(call);
    }

    pub(super) fn len(&self) -> usize {
        self.held.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.held.is_empty()
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// The call for which the other copies have kept this node waiting for too long.
    pub(super) fn overdue(&self) -> Option<Index> {
        Some(self.overdue).filter(|call| *call > self.confirmed_to)
    }

    /// Forgets that wait, because this node's copy has lost the state with that call.
    pub(super) fn forget_overdue(&mut self) {
        self.overdue = Index(0);
    }

    pub(super) fn forget(&mut self, client: ClientId) {
        self.bytes -= self.held.extract_if(.., |held| held.caller.0 == client).map(|held| held.bytes()).sum::<usize>();
    }

    /// Tells all clients that the outcome is unknown.
    pub(super) fn leave_clients(&mut self, answers: &mut Answers) {
        (self.bytes, self.first) = (0, None);
        for Held { caller: (client, request), .. } in self.held.drain(..) {
            answers.refuse(client, request, Refused::Unknown);
        }
    }

    fn release(&mut self, now: Time, answers: &mut Answers) {
        for held in self.held.extract_if(.., |held| held.call.index <= self.confirmed_to) {
            self.bytes -= held.bytes();
            held.give(answers);
        }
        let first = self.held.first().map(|held| held.call.index);
        self.first = first.map(|call| self.first.filter(|(same, _)| *same == call).unwrap_or((call, now)));
        if let Some((call, _)) = self.first.filter(|(_, since)| now.since(*since) >= BLOCKED_AFTER) {
            // Clients with a session send the call again, and are then refused with the reason.
            self.overdue = call;
            self.leave_clients(answers);
        }
    }
}

impl Program {
    /// Answers a client once enough copies have run its call. A decision to skip the call is final already.
    pub(super) fn answer_when_confirmed(
        &mut self,
        caller: (ClientId, u64),
        call: LogId,
        answer: Option<ProgramAnswer>,
        answers: &mut Answers,
    ) {
        let is_skipped = matches!(answer, Some(ProgramAnswer::Skipped(_)));
        let held = Held { caller, call, answer };
        if is_skipped || !self.is_run || call.index <= self.held.confirmed_to {
            held.give(answers);
        } else if self.held.bytes > HELD_BYTES_MAX {
            answers.refuse(caller.0, caller.1, Refused::Unknown);
        } else {
            self.held.bytes += held.bytes();
            self.held.held.push(held);
            self.copy.check_soon();
        }
    }

    /// Whether a client waits for the reports of other copies.
    pub(crate) fn awaits_other_copies(&self) -> bool {
        !self.held.is_empty()
    }

    /// Counts the copies that have run each call, and answers the clients of the confirmed ones. A silent voter is
    /// presumed to run a copy. `is_unsaved`: as in `ProgramReport`, for this node's copy.
    pub(super) fn confirm_calls(
        &mut self,
        now: Time,
        is_unsaved: bool,
        others: OtherCopies<'_>,
        answers: &mut Answers,
    ) {
        let counted = |answered_to: Index, is_unsaved: bool| if is_unsaved { Index(0) } else { answered_to };
        let progress = |id: &NodeId| match others.report_of(*id) {
            _ if *id == others.core.id() => self.is_run.then(|| counted(self.valid_to(), is_unsaved)),
            Some(report) => report.is_run.then(|| counted(report.answered_to, report.is_unsaved)),
            None => Some(Index(0)),
        };
        let mut copies: Vec<Index> = others.core.config().voters.iter().filter_map(progress).collect();
        copies.sort_unstable();
        self.held.confirm(copies.get(copies.len() / 2).copied().unwrap_or_default());
        self.held.release(now, answers);
    }
}
