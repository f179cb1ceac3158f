//! Reads of clients. The consistency of a read decides when it is answered.

use raftctl_kv::api::{Answer, Consistency, KEY_SIZE_MAX, Query, Refused};
use raftctl_kv::state_machine::StateMachine;
use raftctl_raft::{Core, Index, ReadOutcome, Time};

use super::Clients;
use super::checks::key_too_large;
use super::waiting::WaitingRead;
use crate::answers::{self, Answers, answer_if_small};

impl Clients {
    pub(crate) fn take_read(
        &mut self,
        read: WaitingRead,
        consistency: Consistency,
        machine: &StateMachine,
        answers: &mut Answers,
    ) {
        if self.reads.len() + self.long_scans.len() + self.in_batch.scans >= self.limits.waiting_reads_max {
            return answers.give(read.client, read.request, Answer::Refused(Refused::Busy));
        }
        let is_too_long = |key: &[u8]| key.len() > KEY_SIZE_MAX;
        if let Query::Get { key } = &read.query
            && is_too_long(key)
        {
            let because = key_too_large(key);
            return answers.give(read.client, read.request, Answer::Refused(because));
        }
        match consistency {
            Consistency::Linearizable | Consistency::Lease => self.reads.push_without_round(read),
            Consistency::Stale => self.answer_at(read.at_least.max(self.shown_to), read, machine, answers),
        }
    }

    /// See `Input::SharedRead`.
    pub(crate) fn note_shared_read(&mut self, connections: &[u64]) {
        self.read_batching.note_shared(connections);
    }

    /// Answers reads by the lease, and asks the core for one round for all others once it is due (R95, R99). `now` must
    /// be the time after all these reads had arrived: then a process that was paused in between notices that its lease
    /// has ended.
    pub(crate) fn start_read_round(
        &mut self,
        now: Time,
        core: &mut Core,
        machine: &StateMachine,
        answers: &mut Answers,
    ) {
        if !self.reads.has_without_round() {
            return;
        }
        if let Some(index) = core.read_lease(now) {
            for read in self.reads.take_by_lease() {
                self.answer_at(index.max(read.at_least), read, machine, answers);
            }
        }
        let clients = self.reads.clients_without_round();
        let needs_messages = core.config().voters.iter().any(|voter| *voter != core.id());
        if clients.len() == 0 || needs_messages && self.read_batching.should_wait(now, clients.len()) {
            return;
        }
        self.read_batching.note_round(now, clients, &self.limits);
        let Some(ticket) = self.reads.start_round(now) else { return };
        if let Err(refusal) = core.read(ticket) {
            let because = answers::refused(core.config(), refusal);
            for read in self.reads.end_round(ticket) {
                answers.give(read.client, read.request, Answer::Refused(because.clone()));
            }
        }
    }

    /// Ends a round: its reads wait for the confirmed index, or are refused.
    pub(crate) fn end_read_round(
        &mut self,
        outcome: ReadOutcome,
        core: &Core,
        machine: &StateMachine,
        answers: &mut Answers,
    ) {
        match outcome {
            ReadOutcome::Ready { ticket, index } => {
                for read in self.reads.end_round(ticket) {
                    self.answer_at(index.max(read.at_least), read, machine, answers);
                }
            }
            ReadOutcome::Failed { ticket, reason: because } => {
                let because = answers::read_failed(core.config(), core.leader(), because);
                for read in self.reads.end_round(ticket) {
                    answers.give(read.client, read.request, Answer::Refused(because.clone()));
                }
            }
        }
    }

    /// Answers the reads whose index has been applied, as many as one turn may. Returns whether some are left for the
    /// next turn.
    pub(crate) fn answer_ready_reads(&mut self, machine: &StateMachine, answers: &mut Answers) -> bool {
        let applied = Index(machine.applied());
        while self.may_answer_reads()
            && let Some(read) = self.reads.take_ready(applied)
        {
            self.answer_read(read, machine, answers);
        }
        self.reads.answered_bytes = 0;
        self.reads.has_ready(applied)
    }

    pub(crate) fn refuse_overdue_reads(&mut self, now: Time, machine: &StateMachine, answers: &mut Answers) {
        for read in self.reads.take_overdue(now, self.limits.read_wait_max) {
            let within_ms = self.limits.read_wait_max.as_millis();
            let because = match read.at_least {
                _ if Index(machine.applied()) < self.shown_to => format!(
                    "this node did not stop cleanly, and cannot tell without a leader whether its newest entries, up to \
                     {}, are committed; start the other nodes",
                    self.shown_to
                ),
                Index(0) => format!("no leader confirmed the read within {within_ms} ms"),
                index if index.0 <= machine.applied() => {
                    format!("earlier reads have kept this node busy for {within_ms} ms")
                }
                index => format!("this node did not apply entry {index} within {within_ms} ms"),
            };
            answers.give(read.client, read.request, Answer::Refused(Refused::Unavailable { because: because.into() }));
        }
    }

    /// Answers a read once `index` is applied and earlier reads are answered, which may be now.
    fn answer_at(&mut self, index: Index, read: WaitingRead, machine: &StateMachine, answers: &mut Answers) {
        let applied = Index(machine.applied());
        if applied < index || !self.may_answer_reads() || self.reads.has_ready(applied) {
            return self.reads.push_for_index(index.max(applied), read);
        }
        self.answer_read(read, machine, answers);
    }

    fn may_answer_reads(&self) -> bool {
        self.reads.answered_bytes < self.limits.answer_bytes_max
    }

    fn answer_read(&mut self, read: WaitingRead, machine: &StateMachine, answers: &mut Answers) {
        let applied = Index(machine.applied());
        let Some(answer) = answer_if_small(machine.map(), &read.query, applied, self.small_bytes_max()) else {
            self.reads.answered_bytes += self.small_bytes_max();
            return self.long_scans.push(read.client, WaitingRead { at_least: applied, ..read });
        };
        self.reads.answered_bytes += answers::cost_bytes(&answer);
        answers.give(read.client, read.request, answer);
    }
}
