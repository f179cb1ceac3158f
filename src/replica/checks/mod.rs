//! Checks this node's state against its own digests and against other members, and repairs it if it is wrong.
//!
//! This file decides when to check, `comparison` who is right, and `repair` what a wrong node does. The rules and their
//! reasons are decision 31 in `docs/internals/decisions.md`.

mod comparison;
mod jobs;
mod problems;
mod repair;

use core::mem;
use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet};

use comparison::{Verdict, compare};
pub use jobs::{CheckInput, CheckJob, CheckWork, StateFetch};
use jobs::{Outcome, Task};
use raftctl_kv::codec::checks::{CheckRecord, CheckReport, Checkpoint};
use raftctl_kv::state_machine::{Damage, StateMachine};
use raftctl_raft::{Core, Index, NodeId, Time};
use repair::{Cause, Stage, Wrong};

use crate::log::Log;
use crate::out::Out;
use crate::snapshots::Snapshots;
use crate::state::State;

/// Number of checkpoints that a node keeps and reports. A member that lags further is not compared.
const CHECKPOINTS_MAX: usize = 32;
/// Number of intervals between two passes over a small state.
const PASS_INTERVALS: u32 = 4;
/// Number of keys and changes above which the pause grows with the state, so that passes take a fixed share of the time.
const ITEMS_PER_PAUSE: u64 = 250_000;
/// Bytes that take about as long to hash as an item takes to find.
const BYTES_PER_ITEM: u64 = 512;
/// Factor by which the pause is shorter while there is a reason for doubt.
const DOUBT_FACTOR: u32 = 16;

#[derive(Clone, Debug)]
pub struct CheckSetup {
    /// What the node's disk says about earlier checks.
    pub record: CheckRecord,
    /// False with `on_corruption: refuse`.
    pub repairs: bool,
    /// Only members of the same version are compared.
    pub version: String,
    /// Time between two comparisons. It is the same for all members of one version.
    pub interval: Duration,
    /// Number of unapplied entries from which on a node that starts replays them before its first pass.
    pub long_replay: u64,
}

impl CheckSetup {
    pub fn new(record: CheckRecord, repairs: bool) -> CheckSetup {
        let version = env!("CARGO_PKG_VERSION").to_owned();
        CheckSetup { record, repairs, version, interval: Duration::from_secs(5), long_replay: 50_000 }
    }
}

/// The time of a turn, and the other parts of the replica.
pub(crate) struct Turn<'a> {
    pub(crate) now: Time,
    pub(crate) wall_ms: u64,
    pub(crate) core: &'a Core,
    pub(crate) log: &'a mut Log,
    pub(crate) state: &'a mut State,
    pub(crate) snapshots: &'a mut Snapshots,
    pub(crate) out: &'a mut Out,
}

#[derive(Debug, Default)]
pub(crate) struct Checks {
    repairs: bool,
    record: CheckRecord,
    own: CheckReport,
    /// None while nothing is known against the state.
    wrong: Option<Wrong>,
    /// Rises when the state is found wrong or is replaced. Results of earlier jobs then no longer count.
    generation: u64,
    schedule: Schedule,
    passes: Passes,
    peers: Peers,
    disk: DiskJobs,
    work: CheckWork,
}

#[derive(Debug, Default)]
struct Schedule {
    interval: Duration,
    /// Log time from which on the next entry makes a checkpoint.
    next_checkpoint_ms: u64,
    next_comparison: Time,
    /// The wall clock at the last comparison.
    wall_ms: u64,
    has_news: bool,
    /// Whether the problems may have changed since the caller last took the work.
    has_settled: bool,
}

/// The passes over the memory.
#[derive(Debug, Default)]
struct Passes {
    next: NextPass,
    is_running: bool,
    is_in_doubt: bool,
    passed_ms: Option<u64>,
}

#[derive(Clone, Copy, Debug, Default)]
enum NextPass {
    #[default]
    AtOnce,
    AfterPause {
        since: Time,
    },
    /// Clients wait for the replay of the log up to `end`, and a pass would slow it down. The replay needs a quorum, so
    /// the pass waits no longer than the usual pause.
    AfterReplay {
        since: Time,
        end: Index,
    },
}

#[derive(Debug, Default)]
struct Peers {
    /// The last report that they were sent.
    sent: CheckReport,
    /// Those that are connected. Earlier versions send no report.
    reports: BTreeMap<NodeId, Option<CheckReport>>,
    /// The index up to which each member last reported a good state, even if it is no longer connected.
    good_to: BTreeMap<NodeId, Index>,
    /// Members that serve another state, and since when there are such members.
    differing: Option<(BTreeSet<NodeId>, Time)>,
    compared_ms: Option<u64>,
}

#[derive(Debug, Default)]
struct DiskJobs {
    /// The record that the disk has, or is about to get. None after a failed write.
    written: Option<CheckRecord>,
    is_recording: bool,
    is_removing: bool,
    /// Number of jobs that write a wrong state as evidence.
    saving: usize,
}

impl Checks {
    pub(crate) fn start(setup: CheckSetup, now: Time, state: &State, core: &Core) -> Checks {
        let CheckSetup { record, repairs, version, interval, long_replay } = setup;
        let schedule = Schedule { interval, next_comparison: now, ..Schedule::default() };
        let mut checks = Checks { repairs, schedule, ..Checks::default() };
        checks.own.version = version;
        checks.own.is_copy = record.copied;
        checks.wrong = record.outvoted.then(|| Wrong::after_restart(state.applied()));
        checks.disk.written = Some(record.clone());
        checks.record = record;
        checks.forget_state(state.machine());
        let end = core.last().index;
        // A node that was outvoted serves nobody before its first pass.
        if checks.wrong.is_none() && end.0.saturating_sub(state.applied().0) >= long_replay {
            checks.passes.next = NextPass::AfterReplay { since: now, end };
        }
        checks
    }

    pub(crate) fn awaits_replay(&self) -> bool {
        matches!(self.passes.next, NextPass::AfterReplay { .. })
    }

    /// Called after each entry. Log time is replicated, so all members make their checkpoints at the same entries.
    #[inline]
    pub(crate) fn note_applied(&mut self, state: &State) {
        if state.machine().log_time_ms() >= self.schedule.next_checkpoint_ms {
            self.add_checkpoint(state);
            self.plan_checkpoint(state.machine());
        }
    }

    /// The state may be the reason why a snapshot could not be written.
    pub(crate) fn note_failed_snapshot(&mut self) {
        self.passes.next = NextPass::AtOnce;
        self.schedule.has_news = true;
    }

    pub(crate) fn take_input(&mut self, input: CheckInput, turn: &mut Turn<'_>) {
        self.schedule.has_news = true;
        match input.outcome {
            Outcome::Reports(reports) => self.take_reports(reports, turn.core),
            Outcome::Recorded(Ok(())) => self.disk.is_recording = false,
            Outcome::Recorded(Err(because)) => {
                self.disk.is_recording = false;
                self.disk.written = None;
                self.work.warnings.push(format!("cannot record the results of the checks: {because}"));
            }
            Outcome::RecordDamaged => {
                self.disk.written = None;
                self.write_record_if_needed(turn.core);
            }
            Outcome::Saved { result, for_clients: true } => turn.snapshots.finish_unverified(result, turn.out),
            Outcome::Saved { result, for_clients: false } => {
                self.disk.saving -= 1;
                self.work.warnings.extend(result.err().map(|because| format!("cannot keep the evidence: {because}")));
            }
            outdated if input.generation != self.generation => turn.out.free_later(Box::new(outdated)),
            Outcome::Verified(index, result) => self.end_pass(index, result, turn),
            Outcome::Rebuilt(result) => self.take_rebuilt(result, turn),
            Outcome::Probed(result) => self.take_probed(result, turn),
            Outcome::Fetched(result) => self.take_fetched(result, turn),
            Outcome::Loaded(result) => self.take_loaded(result, turn),
            Outcome::Removed(result) => self.end_removal(result),
        }
    }

    /// Whether `settle` has anything to do. In most turns it has not.
    #[inline]
    pub(crate) fn is_due(&self, now: Time, machine: &StateMachine) -> bool {
        machine.map().has_used_damage()
            || self.schedule.has_news
            || now >= self.schedule.next_comparison
            || self.wrong.is_some()
    }

    pub(crate) fn next_deadline(&self) -> Time {
        self.schedule.next_comparison
    }

    pub(crate) fn settle(&mut self, turn: &mut Turn<'_>) {
        if turn.snapshots.is_loading_in_place() {
            // There is no state to check.
            self.schedule.next_comparison = turn.now + self.schedule.interval;
            return;
        }
        if self.may_be_right() && turn.state.machine().map().has_used_damage() {
            self.find_wrong(Cause::Damaged(Damage::Keys), turn);
        }
        let is_time = turn.now >= self.schedule.next_comparison;
        if is_time {
            self.schedule.next_comparison = turn.now + self.schedule.interval;
            self.schedule.wall_ms = turn.wall_ms;
            // The members of a quiet cluster all stand at this entry.
            self.add_checkpoint(turn.state);
        }
        let has_news = mem::take(&mut self.schedule.has_news) || is_time;
        self.schedule.has_settled |= has_news;
        if has_news && self.may_be_right() {
            self.judge(turn);
        }
        self.advance_repair(turn);
        if self.may_be_right() {
            self.begin_pass_if_due(turn);
        }
        if is_time {
            self.remove_distrusted_snapshots(turn);
        }
        if is_time || has_news && self.disk.written.is_some() {
            self.write_record_if_needed(turn.core);
        }
        self.own.is_wrong = self.wrong.is_some();
        let key = |report: &CheckReport| (report.is_wrong, report.is_copy, report.verified_to);
        if is_time && self.own != self.peers.sent || key(&self.own) != key(&self.peers.sent) {
            self.peers.sent.clone_from(&self.own);
            self.work.report = Some(self.own.clone());
        }
    }

    /// Passes on a snapshot that was begun while the state is wrong.
    pub(crate) fn save_for_clients(&mut self, snapshots: &mut Snapshots) {
        if let Some((meta, image)) = snapshots.take_unverified() {
            self.submit(Task::Save { meta, image, for_clients: true });
        }
    }

    pub(crate) fn take_work(&mut self) -> Option<CheckWork> {
        (mem::take(&mut self.schedule.has_settled) || !self.work.is_empty()).then(|| mem::take(&mut self.work))
    }

    /// Whether this node must give nobody its snapshot that ends at `index`.
    pub(crate) fn distrusts(&self, index: Index) -> bool {
        self.record.distrusts(index)
    }

    /// Whether a peer is connected, and knows nothing against its state.
    pub(crate) fn is_good(&self, peer: NodeId) -> bool {
        self.peers.reports.get(&peer).is_some_and(|report| report.as_ref().is_none_or(|report| !report.is_wrong))
    }

    fn may_be_right(&self) -> bool {
        self.wrong.as_ref().is_none_or(|wrong| matches!(wrong.stage, Stage::Confirming))
    }

    /// Whether a job has a copy of the state, or builds one.
    pub(crate) fn holds_state(&self) -> bool {
        self.passes.is_running || self.disk.saving > 0 || self.wrong.as_ref().is_some_and(Wrong::holds_state)
    }

    fn submit(&mut self, task: Task) {
        self.submit_after(None, task);
    }

    fn submit_after(&mut self, dropped: Option<Box<StateMachine>>, task: Task) {
        self.work.jobs.push(CheckJob { generation: self.generation, task, dropped });
    }

    /// Forgets all that was known about the state, because it is wrong or was replaced.
    fn forget_state(&mut self, machine: &StateMachine) {
        self.generation += 1;
        self.own.checkpoints.clear();
        self.own.verified_to = Index(0);
        self.passes.next = NextPass::AtOnce;
        self.passes.is_running = false;
        self.disk.is_removing = false;
        self.peers.differing = None;
        self.schedule.has_news = true;
        self.plan_checkpoint(machine);
    }

    fn plan_checkpoint(&mut self, machine: &StateMachine) {
        let step_ms = u64::try_from(self.schedule.interval.as_millis() / 2).unwrap_or(u64::MAX).max(1);
        self.schedule.next_checkpoint_ms = (machine.log_time_ms() / step_ms).saturating_add(1).saturating_mul(step_ms);
    }

    fn add_checkpoint(&mut self, state: &State) {
        let new = state.checkpoint();
        if !self.may_be_right() || new.index == Index(0) {
            return;
        }
        let checkpoints = &mut self.own.checkpoints;
        if checkpoints.pop_if(|last| last.index == new.index).is_some_and(|last| last != new) {
            // The digest has changed without an entry, so the last pass says nothing about it.
            self.own.verified_to = self.own.verified_to.min(new.index.prev());
        }
        checkpoints.push(new);
        if checkpoints.len() > CHECKPOINTS_MAX {
            checkpoints.remove(0);
        }
    }

    fn take_reports(&mut self, reports: BTreeMap<NodeId, Option<CheckReport>>, core: &Core) {
        self.peers.reports = reports;
        self.peers.reports.remove(&core.id());
        for (peer, report) in &self.peers.reports {
            match report.as_ref().filter(|report| !report.is_wrong) {
                Some(report) => self.peers.good_to.insert(*peer, report.verified_to),
                None => self.peers.good_to.remove(peer),
            };
        }
        self.peers.good_to.retain(|peer, _| core.config().is_member(*peer));
    }

    /// The reports of the members that run this version.
    fn comparable(&self, core: &Core) -> BTreeMap<NodeId, &CheckReport> {
        let reports = self.peers.reports.iter().filter_map(|(peer, report)| Some((*peer, report.as_ref()?)));
        reports.filter(|(peer, report)| core.config().is_member(*peer) && report.version == self.own.version).collect()
    }

    fn judge(&mut self, turn: &mut Turn<'_>) {
        let found = compare(turn.core.id(), &self.own, self.comparable(turn.core), turn.core.config());
        self.passes.is_in_doubt |= found.needs_pass;
        let since = self.peers.differing.take().map_or(turn.now, |(_, since)| since);
        self.peers.differing = (!found.differing.is_empty()).then_some((found.differing, since));
        match found.verdict {
            Some(Verdict::Outvoted(right)) => self.find_wrong(Cause::Outvoted(right), turn),
            Some(Verdict::Agreed(index)) => self.note_agreement(index, turn),
            None => {}
        }
    }

    fn note_agreement(&mut self, index: Index, turn: &mut Turn<'_>) {
        self.own.is_copy = false;
        if turn.core.config().members.len() > 1 && (index > self.record.agreed_to || index == turn.state.applied()) {
            self.peers.compared_ms = Some(turn.wall_ms);
        }
        if self.wrong.is_some() {
            // After a restart, the entries at which the state went wrong may not be applied yet.
            if self.own.verified_to > Index(0) && (!self.record.outvoted || index > self.record.agreed_to) {
                self.end_repair(turn);
            }
        } else if !self.record.outvoted {
            self.record.agreed_to = self.record.agreed_to.max(index);
        }
    }

    fn begin_pass_if_due(&mut self, turn: &mut Turn<'_>) {
        let machine = turn.state.machine();
        let items = (machine.map().len() + machine.map().history().len()) as u64 + machine.bytes() / BYTES_PER_ITEM;
        let size = u32::try_from(items.div_ceil(ITEMS_PER_PAUSE).max(1)).unwrap_or(u32::MAX);
        let pause =
            self.schedule.interval * PASS_INTERVALS * size / if self.passes.is_in_doubt { DOUBT_FACTOR } else { 1 };
        let is_due = match self.passes.next {
            NextPass::AtOnce => true,
            // A leader may have cut off the end of the log.
            NextPass::AfterReplay { end, .. } if turn.state.applied() >= end.min(turn.core.last().index) => true,
            NextPass::AfterReplay { since, .. } | NextPass::AfterPause { since } => turn.now.since(since) >= pause,
        };
        if self.passes.is_running || !is_due || turn.snapshots.is_replacing_state() {
            return;
        }
        self.passes.is_running = true;
        self.submit(Task::Verify(Box::new(machine.clone())));
        // Old records are dropped instead of checked. The log files have them, and each read verifies those.
        turn.log.forget_up_to(self.own.verified_to, turn.core);
    }

    fn end_pass(&mut self, index: Index, result: Result<(), Damage>, turn: &mut Turn<'_>) {
        self.passes.is_running = false;
        self.passes.is_in_doubt = false;
        self.passes.next = NextPass::AfterPause { since: turn.now };
        match result {
            Ok(()) => {
                self.own.verified_to = index;
                self.passes.passed_ms = Some(turn.wall_ms);
            }
            Err(damage) => self.find_wrong(Cause::Damaged(damage), turn),
        }
    }

    /// A later agreement is worth a write only if it confirms a snapshot.
    fn write_record_if_needed(&mut self, core: &Core) {
        self.record.copied = self.own.is_copy;
        let newest = core.snapshot().map_or(Index(0), |snapshot| snapshot.last.index);
        let is_current = self.disk.written.as_ref().is_some_and(|written| {
            let is_confirming = !self.disk.is_recording && written.agreed_to < newest.min(self.record.agreed_to);
            let mut others = written.clone();
            others.agreed_to = self.record.agreed_to;
            !is_confirming && others == self.record
        });
        if !is_current {
            self.disk.is_recording = true;
            self.disk.written = Some(self.record.clone());
            self.submit(Task::Record(self.record.clone()));
        }
    }
}

impl State {
    fn checkpoint(&self) -> Checkpoint {
        Checkpoint::new(self.applied(), self.last().check, self.machine().present_digest())
    }
}
