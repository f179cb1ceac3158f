//! Decides what happens when copies of the user's program fail. Each node runs one copy.
//!
//! | what fails | what happens |
//! | --- | --- |
//! | every copy ends repeatedly at the same call | all nodes skip that call: see `fatal_calls` |
//! | one copy hangs or ends, and others work | its node gives up leading, and fetches the state of another copy |
//! | one copy answers differently from a majority | the same, and until then the copy answers nothing (R139) |
//! | all copies differ, at call after call | one after the other takes over the state of the leader's copy (R139) |
//!
//! A leader decides what concerns all nodes, and writes the decision into the log. Nodes report the state of their
//! copies to each other, together with the peers that they can reach (`codec::contacts`).

use core::mem;
use core::time::Duration;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use raftctl_kv::codec::contacts::ProgramReport;
use raftctl_kv::codec::entry::encode_store_request;
use raftctl_kv::state_machine::{ENTRY_VERSION_OF_CALLS, ProgramDecision, ProgramState, StoreRequest};
use raftctl_raft::event::Event;
use raftctl_raft::{Core, Index, NodeId, Rule, Time};

use super::calls::OPEN_MAX;
use super::disputes::Disputes;
use super::fatal_calls::{DECIDE_AGAIN_AFTER, Known};
use super::{Program, ProgramJob};
use crate::answers::Answers;
use crate::members::{ContactReports, Members};
use crate::out::Out;
use crate::snapshots::Snapshots;

/// Interval between checks while calls are open or a copy has failed.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// Time without an answer after which a copy counts as hanging. Then its node refuses calls, and transfers the
/// leadership if another copy works.
pub(super) const BLOCKED_AFTER: Duration = Duration::from_secs(3);

/// Number of election timeouts between two attempts to transfer the leadership to a node whose copy works.
const TRANSFER_PAUSE_TIMEOUTS: u32 = 10;

/// Shortest and longest pause between two attempts to fetch the state of another copy. Each pause is twice the one
/// before.
const FETCH_PAUSE_MIN: Duration = Duration::from_secs(1);
const FETCH_PAUSE_MAX: Duration = Duration::from_secs(300);

/// Time without an attempt after which the next pause is the shortest one again.
const PAUSE_RESET_AFTER: Duration = Duration::from_secs(600);

/// A state of the program that this node wants from another one. Answered by `Input::ProgramStateFetched`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProgramFetch {
    pub from: NodeId,
    /// The state must have all calls up to this one.
    pub at_least: Index,
}

/// The state of this node's own copy of the program.
#[derive(Debug, Default)]
pub(super) struct OwnCopy {
    /// The call that the copy cannot finish, so that the node no longer runs it, and the reason.
    stuck: Option<(Index, String)>,
    /// Why the copy does not start; none if it runs.
    down: Option<String>,
    exclusion: Option<Exclusion>,
    /// The oldest open call, and the time since when it is the oldest.
    oldest_open: Option<(Index, Time)>,
    /// Why this node refuses calls; none if it takes them.
    blocked: Option<String>,
    /// Whether something has happened that needs a check in the next turn.
    needs_check: bool,
    next_check: Option<Time>,
    /// The oldest and the newest version of calls that the copy understands; zero until its process has reported them.
    versions: (u32, u32),
    pub(super) disputes: Disputes,
    as_leader: AsLeader,
    fetching: Fetching,
    reporting: Reporting,
}

#[derive(Debug, Default)]
struct AsLeader {
    /// Whether a client has asked for the program, which this node does not run.
    is_missed: bool,
    /// When a version was last written into the log.
    version_written: Option<Time>,
    /// Earliest time of the next attempt to transfer the leadership to a node whose copy works.
    next_transfer: Time,
}

/// Attempts to fetch the state of another copy.
#[derive(Debug, Default)]
struct Fetching {
    is_under_way: bool,
    pause: Duration,
    next: Time,
    /// For the outputs of this turn.
    due: Option<ProgramFetch>,
}

/// Reports about this copy to the other nodes.
#[derive(Debug, Default)]
struct Reporting {
    last: Option<ProgramReport>,
    next: Time,
    /// For the outputs of this turn.
    due: Option<ProgramReport>,
}

/// Why this copy answers nothing until it has the state of another one: its own state is wrong or lost.
#[derive(Debug)]
struct Exclusion {
    because: String,
    /// The last call that the new state must contain.
    needed: Index,
    /// The node whose copy should give the state, if it can.
    from: Option<NodeId>,
}

impl OwnCopy {
    pub(super) fn is_excluded(&self) -> bool {
        self.exclusion.is_some()
    }

    /// Why the program does not start; none if it runs.
    pub(super) fn down_because(&self) -> Option<&str> {
        self.down.as_deref()
    }

    /// The call that the copy cannot finish, and the reason.
    pub(super) fn stuck(&self) -> Option<&(Index, String)> {
        self.stuck.as_ref()
    }

    pub(super) fn stuck_at(&self) -> Option<Index> {
        self.stuck.as_ref().map(|(call, _)| *call)
    }

    pub(super) fn note_skipped(&mut self, call: Index) {
        self.needs_check = true;
        self.stuck.take_if(|(stuck, _)| *stuck == call);
    }

    pub(super) fn blocked_because(&self) -> Option<&str> {
        self.blocked.as_deref()
    }

    /// Takes what this turn has for other nodes: the request for a state, and the report about this copy.
    pub(super) fn take_outputs(&mut self) -> (Option<ProgramFetch>, Option<ProgramReport>) {
        (self.fetching.due.take(), self.reporting.due.take())
    }

    /// Asks for a check in the next turn.
    pub(super) fn check_soon(&mut self) {
        self.needs_check = true;
    }

    /// Notes that the copy has answered a call, and so works again. Clients may wait for the report of that.
    pub(super) fn note_answer(&mut self) {
        (self.stuck, self.down, self.needs_check) = (None, None, true);
    }

    /// Why the copy cannot answer any call; none if it can.
    pub(super) fn why_unable(&self) -> Option<&str> {
        self.exclusion.as_ref().map(|exclusion| exclusion.because.as_str()).or(self.down.as_deref())
    }

    /// Whether the call has been open for so long that the copy seems to hang.
    fn hangs(&self, now: Time) -> bool {
        self.oldest_open.is_some_and(|(_, since)| now.since(since) >= BLOCKED_AFTER)
    }
}

/// The other copies of the program, as their nodes have reported them.
#[derive(Clone, Copy)]
pub(super) struct OtherCopies<'node> {
    pub(super) core: &'node Core,
    reports: &'node ContactReports,
}

impl<'node> OtherCopies<'node> {
    pub(super) fn of(core: &'node Core, members: &'node Members) -> OtherCopies<'node> {
        OtherCopies { core, reports: members.contact_reports() }
    }

    /// All other members, with or without a copy.
    pub(super) fn members(self) -> impl Iterator<Item = NodeId> + 'node {
        let own = self.core.id();
        self.core.config().members.iter().map(|member| member.id).filter(move |id| *id != own)
    }

    /// The report of a member, which may run no copy.
    pub(super) fn report_of(self, id: NodeId) -> Option<&'node ProgramReport> {
        self.reports.program_of(id)
    }

    /// The members that run a copy, with their reports.
    pub(super) fn running(self) -> impl Iterator<Item = (NodeId, &'node ProgramReport)> {
        let reports = self.members().filter_map(move |id| Some((id, self.report_of(id)?)));
        reports.filter(|(_, report)| report.is_run)
    }

    /// Whether one of them works.
    pub(super) fn have_working(self) -> bool {
        self.running().any(|(_, report)| has_passed(report, Index(0)))
    }

    pub(super) fn is_voter(self, id: NodeId) -> bool {
        self.core.config().is_voter(id)
    }
}

/// Why this node's copy must give up its state, and the node whose copy should give it another one, if it matters. The
/// replica passes it to `Program::exclude`.
pub(crate) struct Verdict {
    pub(super) because: String,
    pub(super) from: Option<NodeId>,
}

impl Verdict {
    pub(crate) fn new(because: String) -> Verdict {
        Verdict { because, from: None }
    }
}

/// Reports about this node's own copy.
impl Program {
    /// Notes that the program has ended repeatedly at this call, its oldest open one, or does not answer it.
    #[must_use]
    pub(crate) fn take_stuck(
        &mut self,
        call: Index,
        because: String,
        core: &Core,
        members: &Members,
        out: &mut Out,
    ) -> Option<Verdict> {
        if core.rules().breaks(Rule::SkipAgreed) {
            return self.skip_call(call, because, out);
        }
        if self.open.oldest() == Some(call) && !self.copy.is_excluded() {
            out.events.push(Event::ProgramStuck { call, reason: because.clone() });
            (self.copy.stuck, self.copy.needs_check) = (Some((call, because)), true);
            if members.leading().is_none() {
                self.leave_clients_to_leader(&mut out.answers);
            }
        }
        None
    }

    /// Notes that this node has begun or ceased to lead.
    pub(crate) fn note_leadership(&mut self, leads: bool, answers: &mut Answers) {
        self.digests.leader_changed(leads);
        let has_decided = self.fatal.forget_decision();
        if !leads && (has_decided || self.copy.stuck.is_some()) {
            self.leave_clients_to_leader(answers);
        }
    }

    /// Leaves the open calls to the next leader: from now on, another node may decide to skip them, so this one must not
    /// answer them (R138).
    fn leave_clients_to_leader(&mut self, answers: &mut Answers) {
        self.leave_clients(answers);
    }

    /// The last entry of a snapshot from which other copies can continue; zero if there is none.
    fn saved_to(&self, core: &Core, snapshots: &Snapshots) -> Index {
        let saved = snapshots.readable(core).filter(|_| self.is_run && !self.copy.is_excluded());
        saved.map_or(Index(0), |snapshot| snapshot.last.index)
    }

    /// As in `ProgramReport`.
    fn is_unsaved(&self, core: &Core, snapshots: &Snapshots) -> bool {
        !self.copy.is_excluded() && self.progress.adopted_to > self.saved_to(core, snapshots)
    }

    /// Notes why the program does not start; none if it runs again.
    pub(crate) fn take_down(&mut self, down: Option<String>) {
        if self.copy.down != down {
            (self.copy.down, self.copy.needs_check) = (down, true);
        }
    }

    /// Notes the oldest and the newest version of calls that the copy understands.
    pub(crate) fn take_versions(&mut self, versions: (u32, u32)) {
        if self.copy.versions != versions {
            (self.copy.versions, self.copy.needs_check) = (versions, true);
        }
    }

    /// Notes that reports of other nodes have arrived.
    pub(crate) fn note_reports(&mut self) {
        self.copy.check_soon();
    }

    /// Notes that a client asks for the program. If this node leads and does not run it, another node should lead.
    pub(crate) fn note_wanted(&mut self, core: &Core) {
        if !self.is_run && core.is_leader() {
            (self.copy.as_leader.is_missed, self.copy.needs_check) = (true, true);
        }
    }

    /// Handles a program that has lost its state, and cannot restore it from its own file and the calls after that.
    #[must_use]
    pub(crate) fn take_lost(&mut self, because: String, core: &Core, events: &mut Vec<Event>) -> Option<Verdict> {
        if core.config().members.iter().any(|member| member.id != core.id()) {
            return Some(Verdict::new(because));
        }
        // No other node has a copy, so the program can only try again.
        events.push(Event::ProgramCopyNotRepaired { reason: because.clone() });
        self.take_down(Some(because));
        self.jobs.push(ProgramJob::Retry);
        None
    }

    /// Stops this node's copy, because its state is wrong or lost. It answers nothing until it has the state of another
    /// copy, with all calls up to `applied`.
    pub(crate) fn exclude(
        &mut self,
        verdict: Verdict,
        applied: Index,
        core: &Core,
        snapshots: &mut Snapshots,
        out: &mut Out,
    ) {
        let Verdict { because, from } = verdict;
        self.drop_open(snapshots, &mut out.answers);
        snapshots.distrust_newest(core);
        out.events.push(Event::ProgramCopyExcluded { reason: because.clone() });
        self.jobs.push(ProgramJob::Exclude(because.clone()));
        (self.copy.stuck, self.copy.needs_check) = (None, true);
        self.copy.exclusion = Some(Exclusion { because, needed: applied, from });
    }

    /// Takes the state of another copy, or the reason why this node could not get it.
    pub(crate) fn take_fetched_state(
        &mut self,
        now: Time,
        result: Result<(Index, Arc<ProgramState>), String>,
        snapshots: &mut Snapshots,
        out: &mut Out,
    ) {
        let saving_to = self.saving_to().unwrap_or_default();
        let copy = &mut self.copy;
        (copy.fetching.is_under_way, copy.needs_check) = (false, true);
        let needed = match (&copy.exclusion, &copy.stuck) {
            (Some(exclusion), _) => exclusion.needed,
            (None, Some((call, _))) => *call,
            (None, None) => match self.open.oldest() {
                // The copy may have saved its state already, although its answers have not arrived here yet. The node has
                // forgotten the calls before that state.
                Some(oldest) => oldest.max(saving_to),
                None => return,
            },
        };
        match result {
            Ok((upto, state)) if upto >= needed => {
                out.events.push(Event::ProgramCopyRepaired { at: upto });
                (copy.exclusion, copy.stuck) = (None, None);
                copy.disputes.end();
                self.adopt(upto, state, &mut out.answers);
                // After a restart, this copy could not run the calls again that it was spared.
                snapshots.request();
            }
            Ok(_) => {}
            Err(because) => {
                out.events.push(Event::ProgramCopyNotRepaired { reason: because });
                // Other copies have answered this call, so no leader will skip it. This copy may answer it the next
                // time.
                if copy.stuck.take().is_some() {
                    copy.oldest_open = copy.oldest_open.map(|(call, _)| (call, now));
                    self.jobs.push(ProgramJob::Retry);
                }
            }
        }
    }

    /// Follows a decision of a leader that is committed.
    #[must_use]
    #[deny(clippy::wildcard_enum_match_arm, reason = "the compiler cannot report a new variant of another crate")]
    pub(crate) fn apply_decision(&mut self, decision: ProgramDecision, out: &mut Out) -> Option<Verdict> {
        match decision {
            ProgramDecision::Skip { call, because } => return self.skip_call(Index(call), because, out),
            ProgramDecision::Compare { answers } => {
                let last = answers.last().map_or(Index(0), |(call, _)| Index(*call));
                self.held.confirm(last);
                if !self.is_run || self.copy.is_excluded() {
                    return None;
                }
                for (call, digest) in answers {
                    if self.digests.compare(Index(call), digest, self.progress.answered_to) {
                        self.dispute(Index(call));
                    }
                }
                self.digests.forget_before(last);
            }
            ProgramDecision::Version { version } if version > self.progress.version => {
                // Snapshots keep the version with the state of the program, so there must be one from now on.
                (self.progress.version, self.progress.has_state) = (version, true);
                out.events.push(Event::CallVersion { version });
            }
            ProgramDecision::Version { .. } => {}
        }
        None
    }
}

/// The steps of a check, which runs at intervals. `Replica::check_program` has their order.
impl Program {
    /// Time of the next check.
    pub(crate) fn next_check(&self) -> Option<Time> {
        self.copy.next_check
    }

    /// Returns whether a check is due. If so, answers the clients of confirmed calls, and notes whether the copy hangs.
    pub(crate) fn begin_check(
        &mut self,
        now: Time,
        core: &Core,
        members: &Members,
        snapshots: &Snapshots,
        answers: &mut Answers,
    ) -> bool {
        if !self.is_check_due(now) {
            return false;
        }
        let others = OtherCopies::of(core, members);
        self.confirm_calls(now, self.is_unsaved(core, snapshots), others, answers);
        if self.note_oldest_open(now, others.have_working()) {
            // Clients with a session send the call again, and are then refused with the reason.
            self.leave_clients_to_leader(answers);
        }
        true
    }

    /// As leader, decides what all copies do, if the log `has_room` for that. Returns the commands to propose.
    /// `is_current`: it has applied the entries of all earlier leaders, which show what they have answered.
    pub(crate) fn decide(
        &mut self,
        now: Time,
        has_room: bool,
        is_current: bool,
        core: &Core,
        members: &Members,
        snapshots: &Snapshots,
    ) -> Vec<Bytes> {
        if !has_room {
            self.fatal.begin_again();
            return Vec::new();
        }
        let others = OtherCopies::of(core, members);
        let known = Known { others, saved_to: self.saved_to(core, snapshots) };
        let skip = if is_current { self.decide_skip(now, &known) } else { None };
        let digests = self.digests_to_write(now, others);
        let version = self.decide_version(now, others);
        let encode = |decision| {
            let mut command = BytesMut::new();
            encode_store_request(&StoreRequest::Decide(decision), &mut command);
            command.freeze()
        };
        skip.into_iter().chain(digests).chain(version).map(encode).collect()
    }

    /// Transfers the leadership if this node's copy is stuck, hangs or is stopped, or if a client has missed it, and
    /// that of another voter works.
    pub(crate) fn transfer_to_working_copy(&mut self, now: Time, core: &mut Core, members: &Members) {
        let is_missed = mem::take(&mut self.copy.as_leader.is_missed);
        let copy = &self.copy;
        let is_blocked = is_missed || copy.stuck.is_some() || copy.why_unable().is_some() || copy.hangs(now);
        if !is_blocked || copy.as_leader.next_transfer > now || members.is_handing_over() || core.is_transferring() {
            return;
        }
        let needed = copy.oldest_open.map_or(Index(0), |(call, _)| call);
        let others = OtherCopies::of(core, members);
        let may_lead = |(id, report): &(NodeId, &ProgramReport)| {
            has_passed(report, needed) && others.is_voter(*id) && members.can_take_over(now, *id, core)
        };
        let matched =
            |(id, _): &(NodeId, &ProgramReport)| core.peers().find(|peer| peer.id == *id).map(|peer| peer.matched);
        let target = others.running().filter(may_lead).max_by_key(matched).map(|(id, _)| id);
        if target.is_some() {
            self.copy.as_leader.next_transfer = now + members.settings().election_timeout * TRANSFER_PAUSE_TIMEOUTS;
            // A refusal changes nothing, and the next check tries again.
            let _ = core.transfer(now, target);
        }
    }

    /// Asks for the state of another copy if this one needs it, and reports to the other nodes.
    pub(crate) fn end_check(
        &mut self,
        now: Time,
        applied: Index,
        core: &Core,
        members: &Members,
        snapshots: &Snapshots,
    ) {
        self.fetch_state(now, OtherCopies::of(core, members), applied);
        self.report(now, core, snapshots);
    }
}

/// What a leader decides about the calls of all copies.
impl Program {
    /// The digests of answers that this leader has to write now (R139). They also record which calls are confirmed, so
    /// even a single node writes them.
    fn digests_to_write(&mut self, now: Time, others: OtherCopies<'_>) -> Vec<ProgramDecision> {
        if others.core.config().entry_version < ENTRY_VERSION_OF_CALLS {
            self.digests.restart();
            return Vec::new();
        }
        let due = core::iter::from_fn(|| self.digests.take_due(now, self.held.confirmed_to()));
        due.map(|answers| ProgramDecision::Compare { answers }).collect()
    }

    /// Decides on the newest version of calls that all copies understand (R140). Later decisions never lower it: a copy
    /// that does not know it must wait for a newer program.
    fn decide_version(&mut self, now: Time, others: OtherCopies<'_>) -> Option<ProgramDecision> {
        let own = self.copy.versions;
        let reports: Option<Vec<&ProgramReport>> = others.members().map(|id| others.report_of(id)).collect();
        let reports = reports.filter(|_| self.is_run)?;
        let all = || reports.iter().filter(|report| report.is_run).map(|report| report.versions).chain([own]);
        let newest = match others.core.rules().breaks(Rule::CallVersionOfAll) {
            true => all().map(|(_, newest)| newest).max(),
            false => all().map(|(_, newest)| newest).min(),
        };
        let newest = newest.unwrap_or_default();
        let is_improvement = all().all(|(oldest, _)| oldest <= newest) && newest > self.progress.version.max(1);
        if !is_improvement || self.copy.as_leader.version_written.is_some_and(|at| now.since(at) < DECIDE_AGAIN_AFTER) {
            return None;
        }
        self.copy.as_leader.version_written = Some(now);
        Some(ProgramDecision::Version { version: newest })
    }
}

/// What a node decides about its own copy.
impl Program {
    /// Notes since when the oldest call is open, and why this node refuses calls. Returns whether the copy hangs at that
    /// call. `can_take_over`: another copy works, and can give its state.
    fn note_oldest_open(&mut self, now: Time, can_take_over: bool) -> bool {
        let front = self.open.oldest();
        let copy = &mut self.copy;
        if copy.oldest_open.map(|(call, _)| call) != front {
            copy.oldest_open = front.map(|call| (call, now));
        }
        copy.blocked = copy.why_blocked(now, can_take_over);
        copy.hangs(now)
    }

    /// Asks for the state of a copy that has run more calls, if this node's copy cannot continue.
    fn fetch_state(&mut self, now: Time, others: OtherCopies<'_>, applied: Index) {
        let copy = &self.copy;
        let is_passed = |call: Index| others.running().any(|(_, report)| has_passed(report, call));
        let is_saved = |call: Index| others.running().any(|(_, report)| report.saved_to >= call);
        let at_least = match (&copy.exclusion, &copy.stuck, copy.oldest_open) {
            (Some(exclusion), ..) => exclusion.needed,
            (None, Some((call, _)), _) if is_passed(*call) || is_saved(*call) => *call,
            // Taking over the state of another copy is quicker than running a long queue of calls.
            (None, None, Some((call, _)))
                if copy.hangs(now) && self.open.len() >= OPEN_MAX && is_passed(call)
                    || self.first_in_log().is_some_and(is_passed) =>
            {
                applied
            }
            _ => return,
        };
        if copy.fetching.is_under_way || copy.fetching.next > now {
            return;
        }
        // A copy that is stuck itself can give the state that it has saved before.
        let can_give = |report: &ProgramReport| has_passed(report, Index(0)) || report.saved_to >= at_least;
        let sources = others.running().filter(|(_, report)| can_give(report));
        // Prefer a copy that works, then one without disputed answers, and then a follower, which has less work than the
        // leader.
        let wanted = copy.exclusion.as_ref().and_then(|exclusion| exclusion.from);
        let leader = others.core.leader();
        let rank = |(id, report): &(NodeId, &ProgramReport)| {
            let works = has_passed(report, Index(0));
            (works, Some(*id) == wanted, report.disputed.is_none(), Some(*id) != leader, report.answered_to)
        };
        let Some((from, _)) = sources.max_by_key(rank) else { return };
        let copy = &mut self.copy;
        let is_first = copy.fetching.pause.is_zero() || now.since(copy.fetching.next) >= PAUSE_RESET_AFTER;
        copy.fetching.pause = if is_first { FETCH_PAUSE_MIN } else { (copy.fetching.pause * 2).min(FETCH_PAUSE_MAX) };
        (copy.fetching.next, copy.fetching.is_under_way) = (now + copy.fetching.pause, true);
        copy.fetching.due = Some(ProgramFetch { from, at_least });
    }

    /// Reports the state of this node's copy to the other nodes. If only the number of answered calls has changed, a
    /// leader or a learner does so a few times a second at most. Clients wait for the reports of the others.
    fn report(&mut self, now: Time, core: &Core, snapshots: &Snapshots) {
        let report = ProgramReport {
            term: core.term(),
            saved_to: self.saved_to(core, snapshots),
            is_unsaved: self.is_unsaved(core, snapshots),
            is_run: self.is_run,
            answered_to: self.valid_to(),
            versions: self.copy.versions,
            stuck: self.copy.stuck.clone(),
            out: self.copy.why_unable().map(str::to_owned),
            disputed: self.copy.disputes.reported().cloned(),
        };
        let copy = &mut self.copy;
        let further = |before: &ProgramReport| ProgramReport { answered_to: report.answered_to, ..before.clone() };
        let is_same_but_further = copy.reporting.last.as_ref().is_some_and(|before| further(before) == report);
        let can_wait = is_same_but_further && (core.is_leader() || !core.config().is_voter(core.id()));
        if copy.reporting.last.as_ref() == Some(&report) || can_wait && now < copy.reporting.next {
            return;
        }
        copy.reporting.next = now + CHECK_INTERVAL;
        (copy.reporting.last, copy.reporting.due) = (Some(report.clone()), Some(report));
    }
}

impl Program {
    /// The last call that the program's state contains; zero if that state is wrong or lost.
    pub(super) fn valid_to(&self) -> Index {
        if self.copy.is_excluded() { Index(0) } else { self.progress.answered_to }
    }

    /// Whether a check is due now. Also sets the time of the next one.
    fn is_check_due(&mut self, now: Time) -> bool {
        let valid_to = self.valid_to();
        let copy = &mut self.copy;
        let is_reported =
            copy.reporting.last.as_ref().is_some_and(|report| report.answered_to == valid_to && !report.is_unsaved);
        let is_idle = self.open.is_empty()
            && self.held.is_empty()
            && copy.oldest_open.is_none()
            && !self.digests.are_waiting()
            && is_reported;
        let is_active = self.is_run
            && !(is_idle && copy.stuck.is_none() && copy.why_unable().is_none() && copy.disputes.reported().is_none());
        if !is_active {
            copy.next_check = None;
        }
        let is_due = is_active && copy.next_check.is_none_or(|next| next <= now);
        if !is_due && !mem::take(&mut copy.needs_check) && copy.reporting.last.is_some() {
            return false;
        }
        copy.next_check = is_active.then_some(now + CHECK_INTERVAL);
        true
    }
}

impl OwnCopy {
    /// The reason why this node refuses calls; none if it takes them. `can_take_over`: another copy works, and can give
    /// its state.
    fn why_blocked(&self, now: Time, can_take_over: bool) -> Option<String> {
        if let Some(exclusion) = &self.exclusion {
            let what = "the program of this node is waiting for the state of another copy";
            let none = if can_take_over { "" } else { ", and none can provide it" };
            return Some(format!("{what}{none}: {}", exclusion.because));
        }
        if let Some(because) = &self.down {
            return Some(format!("the program does not start: {because}"));
        }
        let (call, since) = self.oldest_open.filter(|_| self.hangs(now))?;
        Some(match &self.stuck {
            Some((_, because)) => format!("call {call} crashed the program: {because}"),
            None => format!("the program has not answered call {call} for {} s", now.since(since).as_secs()),
        })
    }
}

/// Whether a copy works, and has answered this call.
pub(super) fn has_passed(report: &ProgramReport, call: Index) -> bool {
    report.is_run && report.out.is_none() && report.stuck.is_none() && report.answered_to >= call
}
