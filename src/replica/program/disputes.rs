//! Decides which copies of the user's program are wrong when they have answered a call differently (R139).

use core::time::Duration;
use std::collections::BTreeMap;

use raftctl_kv::codec::contacts::{DisputedAnswer, ProgramReport};
use raftctl_raft::event::Event;
use raftctl_raft::quorum::majority;
use raftctl_raft::{Core, Index, NodeId, Rule, Time};

use super::copies::{OtherCopies, has_passed};
use super::digests::disputed;
use super::fatal_calls::is_lost;
use super::{Program, Verdict};
use crate::members::Members;

/// Shortest time for which a node reports its answer to a call that copies have answered differently.
const DISPUTE_MIN: Duration = Duration::from_secs(10);

/// Number of undecidable calls, with no equal answer in between, after which the states of the copies must differ.
const UNDECIDABLE_IN_A_ROW: u32 = 4;

/// Shortest time between two times at which a copy gives up its own state for that of the leader's copy.
const YIELD_PAUSE: Duration = Duration::from_secs(600);

/// Maximum number of undecidable calls that a node remembers.
const UNDECIDABLE_MAX: usize = 64;

/// The calls at which this node's copy and others differ.
#[derive(Debug, Default)]
pub(super) struct Disputes {
    /// The copy's answer to the first call that copies have answered differently, and the time since when this node
    /// reports it. The next check sets the time, and sets it again if the call turns out to be undecidable.
    disputed: Option<(DisputedAnswer, Option<Time>)>,
    /// The copy's answers to calls on which no majority of the copies agrees. Nodes do not compare these calls again.
    undecidable: BTreeMap<Index, DisputedAnswer>,
    /// Number of the newest undecidable calls with no equal answer in between.
    undecidable_in_a_row: u32,
    next_yield: Time,
    /// The last answer of each other copy that was found to differ.
    known_differences: BTreeMap<NodeId, DisputedAnswer>,
}

impl Program {
    /// Reports this copy's answer to a call that copies have answered differently, if the node still keeps that answer.
    pub(super) fn dispute(&mut self, call: Index) {
        let Some(answer) = self.kept.answer_to(call) else { return };
        let disputes = &mut self.copy.disputes;
        let is_undecidable = |call: Index| disputes.undecidable.contains_key(&call);
        let is_next =
            disputes.disputed.as_ref().is_none_or(|(known, _)| call < known.call || is_undecidable(known.call));
        if is_next && !is_undecidable(call) {
            disputes.disputed = Some((disputed(call, &answer), None));
            self.copy.check_soon();
        }
    }

    /// Compares the answers to the first call that copies have answered differently. If a majority agrees on another
    /// answer than this node's copy, that copy must be stopped (R139). Without a majority, no node can know which copy
    /// is right, and all continue. They compare later calls again once each node has had time to see all reports.
    #[must_use]
    pub(crate) fn judge_answers(
        &mut self,
        now: Time,
        core: &Core,
        members: &Members,
        events: &mut Vec<Event>,
    ) -> Option<Verdict> {
        let others = OtherCopies::of(core, members);
        let reported = others.running().filter_map(|(id, report)| Some((id, report.disputed.as_ref()?)));
        let reported: Vec<(NodeId, &DisputedAnswer)> = reported.collect();
        for (_, answer) in &reported {
            if self.kept.answer_to(answer.call).is_some_and(|own| own.digest() != answer.digest) {
                self.dispute(answer.call);
            }
        }
        if self.copy.is_excluded() {
            return None;
        }
        let (own, since) = self.copy.disputes.disputed.as_mut()?;
        let (own, since, config) = (own.clone(), *since.get_or_insert(now), others.core.config());
        let same_call: Vec<_> = reported.into_iter().filter(|(_, answer)| answer.call == own.call).collect();
        let differing: Vec<_> = same_call.iter().filter(|(_, answer)| answer.digest != own.digest).collect();
        let majority = majority(config.voters.len());
        let agree = |digest: u32| {
            same_call.iter().filter(|(id, answer)| answer.digest == digest && others.is_voter(*id)).count()
        };
        let is_outvoted = !others.core.rules().breaks(Rule::DifferentCopyExcluded)
            && differing.iter().any(|(_, answer)| agree(answer.digest) >= majority);
        let is_right = agree(own.digest) + usize::from(others.is_voter(others.core.id())) >= majority;
        let has_waited = now.since(since) >= DISPUTE_MIN;
        let is_undecidable =
            !is_outvoted && !is_right && !differing.is_empty() && have_all_reported(others, own.call, has_waited);
        let disputes = &mut self.copy.disputes;
        for (peer, answer) in &differing {
            let known = disputes.known_differences.insert(*peer, (*answer).clone());
            if known.is_none_or(|known| known.call != answer.call) {
                let (here, there) = (own.answer.clone(), answer.answer.clone());
                events.push(Event::AnswersDiffer { call: own.call, here, peer: *peer, there });
            }
        }
        if is_outvoted || is_right {
            disputes.undecidable.remove(&own.call);
        }
        if is_outvoted {
            let because = format!(
                "it answered {} to call {}, but a majority of the copies gave another answer",
                own.answer, own.call
            );
            return Some(Verdict::new(because));
        }
        if is_undecidable && !disputes.undecidable.contains_key(&own.call) {
            disputes.note_undecidable(own.clone(), self.digests.equal_at, now);
            return disputes.yield_to_leader(&own, now, others);
        }
        if has_waited && (differing.is_empty() || is_undecidable) {
            disputes.disputed = None;
        }
        None
    }
}

impl Disputes {
    /// The answer that this node reports to the others.
    pub(super) fn reported(&self) -> Option<&DisputedAnswer> {
        self.disputed.as_ref().map(|(answer, _)| answer)
    }

    /// Ends the present dispute, because the copy has got another state.
    pub(super) fn end(&mut self) {
        self.disputed = None;
    }

    /// The copy's answer to a call that copies have answered differently, and the other answers to that call.
    pub(super) fn difference(&self) -> Option<(&DisputedAnswer, impl Iterator<Item = (NodeId, &DisputedAnswer)>)> {
        let own = self.reported().or_else(|| self.undecidable.values().next_back())?;
        let others = self.known_differences.iter().filter(|(_, answer)| answer.call == own.call);
        Some((own, others.map(|(id, answer)| (*id, answer))))
    }

    /// Remembers that no majority agrees on the answer to this call. The node reports its answer for some more time,
    /// because the other nodes also need all answers to find that out.
    fn note_undecidable(&mut self, own: DisputedAnswer, equal_at: Index, now: Time) {
        let is_in_a_row = self.undecidable.last_key_value().is_some_and(|(last, _)| *last > equal_at);
        self.undecidable_in_a_row = if is_in_a_row { self.undecidable_in_a_row + 1 } else { 1 };
        self.disputed = Some((own.clone(), Some(now)));
        self.undecidable.insert(own.call, own);
        if self.undecidable.len() > UNDECIDABLE_MAX {
            self.undecidable.pop_first();
        }
    }

    /// Decides whether this copy gives up its state for that of the leader's copy, whose answers callers know, because the
    /// copies differ at call after call and no majority agrees. One copy after the other does so, until there is a
    /// majority.
    fn yield_to_leader(&mut self, own: &DisputedAnswer, now: Time, others: OtherCopies<'_>) -> Option<Verdict> {
        let own_id = others.core.id();
        let leader = others.core.leader().filter(|leader| *leader != own_id)?;
        let answer_of = |report: &ProgramReport| report.disputed.clone().filter(|answer| answer.call == own.call);
        let known = others.report_of(leader).filter(|report| has_passed(report, Index(0)))?;
        let right = answer_of(known)?;
        let mut voters = others.running().filter(|(id, _)| others.is_voter(*id));
        let differs = |report: &ProgramReport| answer_of(report).is_some_and(|answer| answer.digest != right.digest);
        let is_first = !voters.any(|(id, report)| is_lost(report) || differs(report) && id < own_id);
        let is_due = self.undecidable_in_a_row >= UNDECIDABLE_IN_A_ROW && self.next_yield <= now;
        let must_agree = !others.core.rules().breaks(Rule::DifferentCopyExcluded);
        if !is_due || !is_first || own.digest == right.digest || !must_agree {
            return None;
        }
        self.next_yield = now + YIELD_PAUSE;
        let because = format!(
            "the copies differ at {UNDECIDABLE_IN_A_ROW} calls in a row, and no majority agrees: this one continues \
             with the state of the leader's copy"
        );
        Some(Verdict { because, from: Some(leader) })
    }
}

/// Whether no other voter will report another answer to this disputed call. If this node `has_waited` and a voter that
/// has run the call still reports no answer, that voter no longer has its answer or no longer compares it.
fn have_all_reported(others: OtherCopies<'_>, call: Index, has_waited: bool) -> bool {
    let has_answered = |report: &ProgramReport| {
        let has_reported = report.disputed.as_ref().is_some_and(|answer| answer.call == call);
        !report.is_run || has_reported || has_waited && report.answered_to >= call
    };
    let mut voters = others.members().filter(|id| others.is_voter(*id));
    voters.all(|id| others.report_of(id).is_some_and(has_answered))
}
