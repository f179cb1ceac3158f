//! Builds the answers to long scans and to many watches on another thread.
//!
//! The caller gets the waiting requests with a copy of the map, answers some of them, and brings the rest back. Only one
//! batch is away at a time. So only one copy exists, and a new request waits for at most one batch and for one turn of
//! each other connection.

use core::mem;
use core::time::Duration;

use raftctl_kv::api::clients::REQUEST_COST_BYTES;
use raftctl_kv::api::{Answer, ClientId, Refused};
use raftctl_kv::state_machine::{KeyValueMap, StateMachine};
use raftctl_raft::{Index, Rules, Time};

use super::Clients;
use super::round_robin::RoundRobin;
use super::waiting::WaitingRead;
use super::watches::{DueWatch, RevisionMemory};
use crate::answers::{Answers, answer_query, cost_bytes};
use crate::exchange::{Input, LongJob};
use crate::out::Out;

/// Cost up to which a turn itself answers a scan, or watches. For less, another thread would only add latency.
const SMALL_BYTES_MAX: usize = 64 << 10;

/// Cost of the answers after which a batch ends. Scans and watches each get as much.
const BATCH_BYTES_MAX: usize = 1 << 20;

/// The same while several identities use the node.
const CONTENDED_BYTES_MAX: usize = 256 << 10;

/// The watches of one connection get this part of a batch at a time, so that their answers share a write to the socket.
const TURNS_PER_BATCH: usize = 8;

/// Requests that may be answered now, and a copy of the map.
#[derive(Clone, Debug)]
pub struct AnswerBatch {
    scans: RoundRobin<WaitingRead>,
    watches: RoundRobin<DueWatch>,
    map: KeyValueMap,
    applied: Index,
    rules: Rules,
    memory: RevisionMemory,
    now: Time,
    read_wait_max: Duration,
    bytes_max: usize,
}

/// The answers of a batch, and the requests that it has left.
#[derive(Clone, Debug)]
pub struct BuiltAnswers {
    answers: Answers,
    scans: RoundRobin<WaitingRead>,
    watches: RoundRobin<DueWatch>,
}

/// The requests that the caller has.
#[derive(Debug, Default)]
pub(super) struct InBatch {
    pub(super) scans: usize,
    pub(super) watches: usize,
    /// Why they must be refused when they return, if the state has become unusable meanwhile.
    pub(super) refusal: Option<String>,
}

impl AnswerBatch {
    /// Returns the input that tells the replica. Unless a client `has_room` for an answer, it is refused as busy.
    pub fn carry_out(mut self: Box<Self>, has_room: impl Fn(ClientId) -> bool) -> Input {
        let mut answers = Answers::default();
        let mut give = |client, request, answer: Option<Answer>| {
            let answer = answer.unwrap_or(Answer::Refused(Refused::Busy));
            let cost = REQUEST_COST_BYTES as usize + cost_bytes(&answer);
            answers.give(client, request, answer);
            cost
        };
        let mut cost = 0;
        while cost < self.bytes_max
            && let Some(scan) = self.scans.pop()
        {
            // A repair may have replaced the state by an older one.
            let may_answer = scan.at_least <= self.applied && self.now < scan.since + self.read_wait_max;
            let build = || answer_query(&self.map, &scan.query, self.applied);
            cost += give(scan.client, scan.request, (may_answer && has_room(scan.client)).then(build));
        }
        let mut cost = 0;
        while cost < self.bytes_max && !self.watches.is_empty() {
            let end = self.bytes_max.min(cost + self.bytes_max / TURNS_PER_BATCH);
            self.watches.pop_while(|due| {
                let build = || due.answer(self.map.history(), self.applied, self.rules, self.memory, &mut cost);
                let answer = has_room(due.watch.client).then(build);
                cost += give(due.watch.client, due.watch.request, answer);
                cost < end
            });
        }
        Input::AnswersBuilt(Box::new(BuiltAnswers { answers, scans: self.scans, watches: self.watches }))
    }
}

impl Clients {
    pub(super) fn small_bytes_max(&self) -> usize {
        self.limits.answer_bytes_max.min(SMALL_BYTES_MAX)
    }

    /// Hands the long scans and the due watches to the caller, unless it has a batch already.
    pub(crate) fn begin_batch(&mut self, now: Time, rules: Rules, machine: &StateMachine, out: &mut Out) {
        let has_watches = self.kept_changes.is_none() && !self.watches.due.is_empty();
        if self.in_batch.scans + self.in_batch.watches > 0 || (self.long_scans.is_empty() && !has_watches) {
            return;
        }
        let bytes_max = if self.is_contended { CONTENDED_BYTES_MAX } else { BATCH_BYTES_MAX };
        let batch = AnswerBatch {
            scans: mem::take(&mut self.long_scans),
            watches: if has_watches { mem::take(&mut self.watches.due) } else { RoundRobin::default() },
            map: machine.map().clone(),
            applied: Index(machine.applied()),
            rules,
            memory: self.watches.memory,
            now,
            read_wait_max: self.limits.read_wait_max,
            bytes_max: bytes_max.min(self.limits.answer_bytes_max),
        };
        self.in_batch = InBatch { scans: batch.scans.len(), watches: batch.watches.len(), refusal: None };
        out.long_jobs.push(LongJob::Answer(Box::new(batch)));
    }

    pub(crate) fn end_batch(&mut self, mut built: BuiltAnswers, answers: &mut Answers) {
        if let Some(because) = mem::take(&mut self.in_batch).refusal {
            let scans = built.scans.drain().map(|scan| (scan.client, scan.request));
            let watches = built.watches.drain().map(|due| (due.watch.client, due.watch.request));
            for (client, request) in built.answers.requests().chain(scans).chain(watches) {
                answers.refuse(client, request, Refused::Unavailable { because: because.clone().into() });
            }
            return;
        }
        self.long_scans.prepend(built.scans);
        self.watches.due.prepend(built.watches);
        answers.add(built.answers);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_from_a_state_that_has_become_unusable_are_refused() {
        let mut built =
            BuiltAnswers { answers: Answers::default(), scans: RoundRobin::default(), watches: RoundRobin::default() };
        built.answers.give(ClientId(1), 7, Answer::Items { items: Vec::new(), more: false, at: Index(1) });
        let mut clients = Clients::default();
        let mut answers = Answers::default();
        clients.refuse_reads_and_watches("wrong", &mut answers);
        clients.end_batch(built.clone(), &mut answers);
        clients.end_batch(built, &mut answers);
        let mut sent = Vec::new();
        answers.move_to(&mut sent);
        let are_refused: Vec<bool> = sent.iter().map(|(_, sent)| matches!(sent.answer, Answer::Refused(_))).collect();
        assert_eq!(are_refused, [true, false]);
    }
}
