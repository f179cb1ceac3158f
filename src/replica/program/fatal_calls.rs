//! Decides which calls no copy of the user's program runs, because they end every copy (R138).
//!
//! A client may know the answer of a copy that has lost its state since, such as one whose node was restarted. So the
//! leader skips a call only if no copy can still get as far as that call and answer it, and if no silent node can have
//! answered a client. It never skips a call that it knows to be confirmed (`held_answers`).

use core::time::Duration;
use std::collections::BTreeMap;

use raftctl_kv::codec::contacts::{ProgramReport, shortened};
use raftctl_kv::state_machine::{ProgramAnswer, ProgramDecision};
use raftctl_raft::event::Event;
use raftctl_raft::{Core, Index, NodeId, Term, Time};

use super::copies::{OtherCopies, has_passed};
use super::{Program, ProgramJob, Verdict};
use crate::out::Out;

/// Time for which the leader waits for reports from silent members that have not led since the call. Such a member may
/// have answered a read after the call, but not the call itself.
const SILENCE_MAX: Duration = Duration::from_secs(30);

/// Time after which a leader writes a decision again if its entry was not applied.
pub(super) const DECIDE_AGAIN_AFTER: Duration = Duration::from_secs(2);

/// Maximum number of terms whose leaders a node remembers.
const TERMS_MAX: usize = 256;

/// The leaders that this node has heard of since its start.
#[derive(Debug, Default)]
pub(super) struct KnownLeaders {
    newest: (Term, Option<NodeId>),
    by_term: BTreeMap<Term, NodeId>,
}

impl KnownLeaders {
    pub(super) fn note(&mut self, term: Term, leader: Option<NodeId>) {
        if self.newest == (term, leader) {
            return;
        }
        self.newest = (term, leader);
        if let Some(leader) = leader {
            self.by_term.insert(term, leader);
            if self.by_term.len() > TERMS_MAX {
                self.by_term.pop_first();
            }
        }
    }

    /// Whether this member may have led in the term of this call or in a later one. Only a leader answers calls, after
    /// it has applied an entry of its own term, which all later leaders have in their logs.
    fn may_have_led_since(&self, id: NodeId, call: Index, core: &Core) -> bool {
        let mut terms = core.log_runs().filter(|(last, _)| *last >= call).map(|(_, term)| term);
        call < core.first() || terms.any(|term| self.by_term.get(&term).is_none_or(|leader| *leader == id))
    }
}

/// A call at which copies are stuck, as this node knows it while it leads.
#[derive(Debug, Default)]
pub(super) struct FatalCall {
    /// The time since when the copy that is furthest ahead is stuck.
    stuck_since: Option<Time>,
    /// The call that this leader has last decided to skip, and the time of that decision. None once it is skipped.
    decided: Option<(Index, Time)>,
    /// The members that may have answered the call at which all other copies are stuck, or may yet do so.
    awaited: Vec<NodeId>,
    pub(super) known_leaders: KnownLeaders,
}

impl FatalCall {
    /// Whether this leader has written the decision to skip this call into the log, and not applied it yet.
    pub(super) fn is_decided(&self, call: Index) -> bool {
        self.decided.is_some_and(|(same, _)| same == call)
    }

    /// Forgets the last decision, after this node has begun or ceased to lead. Returns whether there was one.
    pub(super) fn forget_decision(&mut self) -> bool {
        self.decided.take().is_some()
    }

    /// Begins again to wait for reports of silent members.
    pub(super) fn begin_again(&mut self) {
        self.stuck_since = None;
    }

    pub(super) fn awaited(&self) -> &[NodeId] {
        &self.awaited
    }
}

/// What a leader knows about other nodes when it decides about a fatal call.
pub(super) struct Known<'node> {
    pub(super) others: OtherCopies<'node>,
    /// The last entry of this node's own snapshot from which other copies can continue.
    pub(super) saved_to: Index,
}

impl Program {
    /// Decides whether all nodes skip a call at which every copy is stuck.
    pub(super) fn decide_skip(&mut self, now: Time, known: &Known<'_>) -> Option<ProgramDecision> {
        let Some((call, because)) = self.fatal_call(known.others) else {
            (self.fatal.stuck_since, self.fatal.awaited) = (None, Vec::new());
            return None;
        };
        let since = *self.fatal.stuck_since.get_or_insert(now);
        let has_waited = now.since(since) >= SILENCE_MAX;
        let awaited = known.others.members().filter(|id| self.may_answer(*id, call, has_waited, known));
        let awaited: Vec<NodeId> = awaited.collect();
        let is_own_over = match self.copy.stuck_at() {
            Some(at) => at == call || !self.can_get_beyond(known.others.core.id(), at, known),
            None => self.copy.is_excluded() || has_waited,
        };
        let decided = self.fatal.decided;
        let is_new = decided.is_none_or(|(same, at)| same != call || now.since(at) >= DECIDE_AGAIN_AFTER);
        let is_fatal = is_own_over && awaited.is_empty();
        self.fatal.awaited = awaited;
        if !is_fatal || !is_new {
            return None;
        }
        self.fatal.decided = Some((call, now));
        Some(ProgramDecision::Skip { call: call.0, because: shortened(&because) })
    }

    /// The call at which the copy that is furthest ahead is stuck, and the reason. Only that copy counts, because the
    /// other nodes can take over its state. None if a copy has answered that call. Answers of a copy with a wrong state
    /// do not count, because it waits for the state of another one.
    fn fatal_call(&self, others: OtherCopies<'_>) -> Option<(Index, String)> {
        let own = &self.copy;
        if own.stuck_at().is_none() && own.why_unable().is_none() {
            return None;
        }
        let known = || others.running().map(|(_, report)| report);
        let stuck = known().filter_map(|report| report.stuck.as_ref()).chain(own.stuck());
        let (call, because) = stuck.max_by_key(|(call, _)| *call)?;
        let has_answer = |last: Index| last >= *call;
        let mut answered = known().flat_map(|report| [report.answered_to, report.saved_to]);
        let is_answered = answered.any(has_answer) || has_answer(self.valid_to().max(self.held.confirmed_to()));
        (!is_answered).then(|| (*call, because.clone()))
    }

    /// Whether the copy of another node may answer this call, or may have answered a client before.
    fn may_answer(&self, id: NodeId, call: Index, has_waited: bool, known: &Known<'_>) -> bool {
        let may_have_answered =
            || !has_waited || self.fatal.known_leaders.may_have_led_since(id, call, known.others.core);
        match known.others.report_of(id) {
            None => may_have_answered(),
            // That node may not know yet that another one leads now.
            Some(report) if report.term < known.others.core.term() => true,
            Some(ProgramReport { stuck: Some((at, _)), .. }) => *at < call && self.can_get_beyond(id, *at, known),
            Some(report) if !report.is_run || is_lost(report) => false,
            Some(report) => report.out.is_none() || may_have_answered(),
        }
    }

    /// Whether a copy that is stuck at this call can continue: all copies skip the call, which the report of that copy may
    /// not show yet, or the copy can take over the state of another one that has answered the call.
    fn can_get_beyond(&self, id: NodeId, call: Index, known: &Known<'_>) -> bool {
        if self.kept.skipped().contains_key(&call) {
            return true;
        }
        let running = || known.others.running();
        let saved = running().map(|(other, report)| (other, report.saved_to));
        let passed = running().filter(|(_, report)| has_passed(report, call)).map(|(other, _)| (other, call));
        let mut states = saved.chain([(known.others.core.id(), known.saved_to)]).chain(passed);
        states.any(|(other, upto)| other != id && upto >= call)
    }
}

impl Program {
    /// Skips this call, as all nodes do at this entry (R138).
    #[must_use]
    pub(super) fn skip_call(&mut self, call: Index, because: String, out: &mut Out) -> Option<Verdict> {
        if self.kept.skipped().contains_key(&call) {
            return None;
        }
        out.events.push(Event::CallSkipped { call, reason: because.clone() });
        let is_open = self.open.contains(call);
        let has_run = self.is_run && !is_open && call <= self.progress.answered_to;
        if is_open {
            self.jobs.push(ProgramJob::Skip(call));
        }
        self.skip_in_log(call);
        self.end_call(call, ProgramAnswer::Skipped(because), &mut out.answers);
        self.copy.note_skipped(call);
        self.fatal.decided.take_if(|(same, _)| *same == call);
        let is_wrong = has_run && !self.copy.is_excluded();
        is_wrong.then(|| Verdict::new(format!("it has run call {call}, which the other nodes have skipped")))
    }
}

/// Whether this copy has lost its state, and waits for that of another one.
pub(super) fn is_lost(report: &ProgramReport) -> bool {
    report.out.is_some() && report.answered_to == Index(0)
}
