//! The clients that wait for writes, reads and watches. Every request is answered exactly once, unless its client is
//! gone.

mod answer_batch;
mod answer_size;
mod checks;
mod read_batching;
mod reads;
mod round_robin;
mod submit;
mod traces;
mod waiting;
mod watch_search;
mod watches;

use core::time::Duration;

use answer_batch::InBatch;
pub use answer_batch::{AnswerBatch, BuiltAnswers};
pub use answer_size::{answer_bytes, get_bytes, read_bytes};
use raftctl_kv::api::{ClientId, Refused};
use raftctl_raft::{Core, Index, LogId, Time};
use read_batching::ReadBatching;
use round_robin::RoundRobin;
use submit::Submissions;
pub(crate) use submit::answer_to;
use traces::Traces;
pub(crate) use waiting::WaitingRead;
use waiting::{Reads, Writes};
use watch_search::KeptChanges;
pub use watch_search::WatchSearch;
pub(crate) use watches::Watch;

use crate::answers::Answers;
use crate::setup::Limits;
use watches::Watches;

#[derive(Debug, Default)]
pub(crate) struct Clients {
    limits: Limits,
    submissions: Submissions,
    writes: Writes,
    traces: Traces,
    reads: Reads,
    read_batching: ReadBatching,
    /// Scans whose index is applied, and that wait for a batch.
    long_scans: RoundRobin<WaitingRead>,
    in_batch: InBatch,
    /// Stale reads wait until this entry is applied: see `Recovered::shown_to`.
    shown_to: Index,
    watches: Watches,
    /// Exists while the caller has the waiting watches. `watches` then collects new ones.
    kept_changes: Option<KeptChanges>,
    is_contended: bool,
}

impl Clients {
    pub(crate) fn new(shown_to: Index, limits: &Limits) -> Clients {
        Clients { limits: limits.clone(), shown_to, ..Clients::default() }
    }

    pub(crate) fn set_contended(&mut self, is_contended: bool) {
        self.is_contended = is_contended;
    }

    pub(crate) fn shown_to(&self) -> Index {
        self.shown_to
    }

    /// Notes that the entries from this one on are replaced. They were never committed, so no client has seen them.
    pub(crate) fn note_truncation(&mut self, from: Index) {
        self.shown_to = self.shown_to.min(from.prev());
    }

    pub(crate) fn has_open_writes(&self) -> bool {
        !self.writes.is_empty() || self.has_submissions()
    }

    /// Notes the times of this request's write from now on.
    pub(crate) fn begin_trace(&mut self, now: Time, client: ClientId, request: u64) {
        self.traces.begin(now, client, request);
    }

    /// Notes which stages traced writes have reached since the last turn.
    pub(crate) fn note_stages(&mut self, now: Time, core: &Core) {
        self.traces.note_stages(now, core);
    }

    pub(crate) fn take_watch(&mut self, now: Time, watch: Watch, wait: Duration, answers: &mut Answers) {
        let waiting_max = self.limits.waiting_watches_max.saturating_sub(self.in_batch.watches);
        self.watches.take(now, watch, wait, waiting_max, answers);
    }

    /// Sets the memory that the node can spare for the answers to watches.
    pub(crate) fn set_spare_bytes(&mut self, bytes: u64) {
        self.watches.memory = watches::RevisionMemory::of(bytes);
    }

    /// Ends the watches that have waited long enough.
    pub(crate) fn end_due_watches(&mut self, now: Time, core: &Core, answers: &mut Answers) {
        self.watches.end_due(now, core.recent_leader(now).is_some(), answers);
    }

    /// Ends all watches if this node is stopping, or has known no leader for a while.
    pub(crate) fn settle_watches(&mut self, now: Time, is_stopping: bool, core: &Core, answers: &mut Answers) {
        self.watches.settle(now, core.recent_leader(now).is_some(), is_stopping, answers);
    }

    pub(crate) fn refuse_watches(&mut self, because: &str, answers: &mut Answers) {
        self.watches.refuse_all(because, answers);
    }

    pub(crate) fn refuse_unapplied_reads(
        &mut self,
        applied: Index,
        except: ClientId,
        because: &str,
        answers: &mut Answers,
    ) {
        for read in self.reads.take_unapplied(applied, except) {
            answers.refuse(read.client, read.request, Refused::Unavailable { because: because.into() });
        }
    }

    /// When the next read or watch has waited long enough.
    pub(crate) fn next_deadline(&self) -> Option<Time> {
        let round = self.reads.has_without_round().then(|| self.read_batching.due());
        [round, self.reads.next_overdue(self.limits.read_wait_max), self.watches.next_end()].into_iter().flatten().min()
    }

    /// Notes that this node has begun or ceased to lead. The outcome of uncommitted writes is unknown then.
    pub(crate) fn note_leadership(&mut self, core: &Core, answers: &mut Answers) {
        self.traces.clear();
        self.submissions.accepted.clear();
        let is_certain = |id: LogId| id.index <= core.commit() && core.term_at(id.index) == Some(id.term);
        self.give_up_writes(is_certain, answers);
    }

    /// Forgets the requests of a client that is gone.
    pub(crate) fn forget(&mut self, client: ClientId) {
        self.writes.forget(client);
        self.submissions.accepted.remove(&client);
        self.reads.forget(client);
        self.long_scans.forget(client);
        self.watches.forget(client);
        self.traces.forget(client);
    }

    pub(crate) fn refuse_reads_and_watches(&mut self, because: &str, answers: &mut Answers) {
        for read in self.reads.take_all().into_iter().chain(self.long_scans.drain()) {
            answers.refuse(read.client, read.request, Refused::Unavailable { because: because.into() });
        }
        self.watches.refuse_all(because, answers);
        self.in_batch.refusal = Some(because.to_owned());
    }
}
