//! What a node does from the moment that its state is found wrong until it serves again.
//!
//! A repair replaces the state by another one of the same index. So the log, the vote, the applied index and the user's
//! program all stay as they are. Without memory for two states, the node drops the wrong one first. It does so only
//! after it has read the replacement intact from its disk, because the memory may otherwise have the only copy.

use core::mem;
use core::time::Duration;

use raftctl_kv::codec::Loaded;
use raftctl_kv::codec::checks::{Checkpoint, DistrustedRange, REPAIRS_MAX, RecordedRepair, is_recent_repair};
use raftctl_kv::state_machine::{Damage, StateMachine};
use raftctl_raft::quorum::reached;
use raftctl_raft::{Core, Fault, Index, NodeId, SnapshotMeta, Time};

use super::comparison::sources;
use super::jobs::{Rebuild, RebuildError, StateFetch, Task};
use super::{Checks, Turn};
use crate::state::State;

/// Number of attempts, and of distrusted ranges, that stay on record.
const RECORDED_MAX: usize = 32;
/// Number of intervals between a failed attempt and the next one.
const RETRY_INTERVALS: u32 = 12;
/// Longest time for which a leader tries to hand over before it drops its state.
const HAND_OVER_TIME_MAX: Duration = Duration::from_secs(2);
const OPEN_END: Index = Index(u64::MAX);
const OTHER_LOG: &str = "the snapshot of the other node does not continue this node's log";

#[derive(Clone, Copy, Debug, thiserror::Error)]
pub(super) enum Cause {
    #[error(transparent)]
    Damaged(Damage),
    #[error("a majority of the voters had another state at entry {}", .0.index)]
    Outvoted(Checkpoint),
    #[error("a majority of the voters had another state before its restart")]
    OutvotedEarlier,
}

#[derive(Debug)]
pub(super) struct Wrong {
    pub(super) cause: Cause,
    /// The applied index at which it was found.
    pub(super) at: Index,
    pub(super) stage: Stage,
    /// Why the last attempt has failed.
    pub(super) failure: String,
    /// Whether the repair is stuck, and no voter has a better state. A backup of this one is then the way out.
    pub(super) is_best_left: bool,
    /// The evidence, until a job takes it. A rebuild goes first, because clients may wait for that.
    evidence: Option<Task>,
}

#[derive(Debug)]
pub(super) enum Stage {
    /// An attempt begins when no other job works on the state.
    Due,
    /// A job rebuilds or downloads a state. No entry is applied meanwhile.
    Running,
    /// The files lead to the state, for which the present one must make room. A leader waits at most `until` then.
    Probed { rebuild: Box<Rebuild>, until: Time },
    /// The node's own files cannot serve. It looks for a majority at the time `next`.
    NeedsPeer { since: Time, next: Time },
    /// A peer's snapshot waits on the disk until this node has applied as many entries.
    CatchingUp(Box<SnapshotMeta>),
    /// The state may be right, and a majority must say so.
    Confirming,
    /// A download has failed. The next attempt is due at this time.
    Resting(Time),
    /// There were too many attempts within a day.
    Exhausted,
    /// The rebuilt state has the same fault, so the cause is a bug.
    Reproduced,
    /// `on_corruption: refuse`.
    Forbidden,
}

impl Wrong {
    fn new(cause: Cause, at: Index, stage: Stage) -> Wrong {
        Wrong { cause, at, stage, failure: String::new(), is_best_left: false, evidence: None }
    }

    pub(super) fn after_restart(applied: Index) -> Wrong {
        Wrong::new(Cause::OutvotedEarlier, applied, Stage::Confirming)
    }

    pub(super) fn holds_state(&self) -> bool {
        self.evidence.is_some() || matches!(self.stage, Stage::Running)
    }

    pub(super) fn is_stuck(&self) -> bool {
        matches!(self.stage, Stage::NeedsPeer { .. } | Stage::Exhausted | Stage::Reproduced | Stage::Forbidden)
    }
}

impl Checks {
    pub(crate) fn is_wrong(&self) -> bool {
        self.wrong.is_some()
    }

    /// Whether the node answers nothing from its state.
    pub(crate) fn refuses(&self, machine: &StateMachine) -> bool {
        self.is_wrong() || machine.map().has_used_damage()
    }

    /// Whether the node gives its wrong state to a backup, which is marked as unverified.
    pub(crate) fn offers_unverified_backup(&self) -> bool {
        self.wrong.as_ref().is_some_and(|wrong| wrong.is_best_left)
    }

    /// The last entry that may be applied to the present state; none if there is no limit.
    pub(crate) fn apply_limit(&self, state: &State) -> Option<Index> {
        match &self.wrong.as_ref()?.stage {
            Stage::Due | Stage::Running | Stage::Probed { .. } => Some(state.applied()),
            Stage::CatchingUp(meta) => Some(meta.last.index),
            _ => None,
        }
    }

    /// A leader's snapshot has replaced the state.
    pub(crate) fn note_installed(&mut self, state: &State) {
        self.own.is_copy = true;
        self.forget_state(state.machine());
        self.set_stage(Stage::Confirming);
    }

    pub(super) fn find_wrong(&mut self, cause: Cause, turn: &mut Turn<'_>) {
        if let Cause::Outvoted(right) = cause {
            self.distrust_snapshots(right.index);
        }
        let stage = if self.repairs { Stage::Due } else { Stage::Forbidden };
        let mut wrong = Wrong::new(cause, turn.state.applied(), stage);
        let image = Box::new(turn.state.image());
        wrong.evidence = Some(Task::Save { meta: turn.state.last().snapshot_meta(), image, for_clients: false });
        self.wrong = Some(wrong);
        self.forget_state(turn.state.machine());
        turn.log.forget_up_to(turn.state.applied(), turn.core);
    }

    fn distrust_snapshots(&mut self, differs_at: Index) {
        let record = &mut self.record;
        record.outvoted = true;
        record.agreed_to = record.agreed_to.min(differs_at.prev());
        record.distrusted.pop_if(|range| range.upto == OPEN_END);
        push_bounded(&mut record.distrusted, DistrustedRange::new(record.agreed_to, OPEN_END));
    }

    pub(super) fn advance_repair(&mut self, turn: &mut Turn<'_>) {
        let Some(wrong) = &mut self.wrong else { return };
        let stage = mem::replace(&mut wrong.stage, Stage::Running);
        let is_idle =
            !turn.snapshots.is_taking() && !turn.state.awaits_large_entry() && !turn.snapshots.is_replacing_state();
        let can_hand_over = || turn.core.is_leader() && self.has_better_voter(turn.core);
        let next = match stage {
            Stage::Due if is_idle => self.begin_attempt(turn),
            Stage::NeedsPeer { since, next } if turn.now >= next && is_idle => self.begin_fetch(since, turn),
            Stage::Probed { rebuild, until } if is_idle && (turn.now >= until || !can_hand_over()) => {
                self.submit_after(Some(turn.state.drop_machine()), Task::Rebuild(rebuild));
                Stage::Running
            }
            Stage::CatchingUp(meta) if meta.last.index <= turn.state.applied() && is_idle => {
                self.begin_load(&meta, turn)
            }
            Stage::Resting(time) if turn.now >= time => Stage::Due,
            Stage::Exhausted if self.has_attempts_left(turn.wall_ms) => Stage::Due,
            unchanged => unchanged,
        };
        let is_best = !self.record.outvoted && !self.has_better_voter(turn.core);
        let Some(wrong) = &mut self.wrong else { return };
        wrong.stage = next;
        wrong.is_best_left = is_best && wrong.is_stuck();
        let has_rebuild_first = matches!(wrong.stage, Stage::Due) && !turn.snapshots.is_replacing_state();
        if let Some(evidence) = wrong.evidence.take_if(|_| !has_rebuild_first) {
            self.disk.saving += 1;
            self.write_record_if_needed(turn.core);
            self.submit(evidence);
        }
    }

    /// The voters that have passed a check since the entry at which this node has failed, so that no bug affects all nodes.
    pub(super) fn proven_voters(&self, core: &Core) -> impl Iterator<Item = NodeId> {
        let is_proven = |voter: &NodeId| {
            self.peers.good_to.get(voter).zip(self.wrong.as_ref()).is_some_and(|(good_to, wrong)| *good_to >= wrong.at)
        };
        core.config().voters.iter().copied().filter(is_proven)
    }

    /// A follower may only be cut off from such a voter. A leader has a quorum without it, and must not wait for it.
    fn has_better_voter(&self, core: &Core) -> bool {
        core.config().voters.iter().any(|voter| self.is_good(*voter))
            || !core.is_leader() && self.proven_voters(core).next().is_some()
    }

    fn has_attempts_left(&self, wall_ms: u64) -> bool {
        self.record.repairs.iter().filter(|repair| is_recent_repair(repair.wall_ms, wall_ms)).count() < REPAIRS_MAX
    }

    fn begin_attempt(&mut self, turn: &mut Turn<'_>) -> Stage {
        let wrong = self.wrong.as_ref().filter(|_| self.has_attempts_left(turn.wall_ms));
        let Some(cause) = wrong.map(|wrong| wrong.cause) else { return Stage::Exhausted };
        push_bounded(&mut self.record.repairs, RecordedRepair::begun(turn.wall_ms, cause.to_string()));
        // Jobs keep their order, so an attempt counts even if it ends the process.
        self.write_record_if_needed(turn.core);
        let rebuild = Box::new(Rebuild {
            empty: turn.state.empty_machine(),
            end: turn.state.checkpoint(),
            trusted_to: self.record.outvoted.then_some(self.record.agreed_to),
            majority: if let Cause::Outvoted(right) = cause { Some(right) } else { None },
            start: None,
        });
        self.submit(if turn.state.has_room_for_second() { Task::Rebuild(rebuild) } else { Task::Probe(rebuild) });
        Stage::Running
    }

    pub(super) fn take_probed(&mut self, result: Result<Box<Rebuild>, RebuildError>, turn: &mut Turn<'_>) {
        match result {
            Ok(rebuild) => self.set_stage(Stage::Probed { rebuild, until: turn.now + HAND_OVER_TIME_MAX }),
            Err(error) => self.take_rebuilt(Err(error), turn),
        }
    }

    pub(super) fn take_rebuilt(&mut self, result: Result<Box<StateMachine>, RebuildError>, turn: &mut Turn<'_>) {
        match result {
            Ok(machine) => {
                // The snapshots of an outvoted node are trusted only if they are older than any copy.
                self.own.is_copy &= !self.record.outvoted;
                self.replace_state(*machine, turn);
                self.end_repair(turn);
            }
            Err(RebuildError::Unusable(because)) if turn.state.is_dropped() => stop_without_state(&because, turn),
            Err(RebuildError::Unusable(because)) if self.record.reproduced => self.fail(Stage::Reproduced, because),
            Err(RebuildError::Unusable(because)) => {
                self.fail(Stage::NeedsPeer { since: turn.now, next: turn.now }, because)
            }
            Err(RebuildError::Reproduced(because, machine)) => {
                match turn.state.is_dropped() {
                    true => self.replace_state(*machine, turn),
                    false => turn.out.free_later(machine),
                }
                self.record.reproduced = self.record.outvoted;
                self.fail(Stage::Reproduced, because);
            }
        }
    }

    fn begin_fetch(&mut self, since: Time, turn: &Turn<'_>) -> Stage {
        let config = turn.core.config();
        let can_have_source = reached(config, None, |id| id != turn.core.id());
        if !can_have_source && turn.now.since(since) >= self.schedule.interval * RETRY_INTERVALS {
            // What has kept the node's own files from serving may have passed.
            return Stage::Due;
        }
        let sources = sources(&self.comparable(turn.core), config);
        // Each attempt asks another node, in case one of them cannot write a snapshot.
        let from: Option<&NodeId> = sources.iter().cycle().nth(self.record.repairs.len());
        let Some(&from) = from else { return Stage::NeedsPeer { since, next: turn.now + self.schedule.interval / 2 } };
        self.work.fetch = Some(StateFetch { from, at_least: turn.state.applied(), generation: self.generation });
        Stage::Running
    }

    pub(super) fn take_fetched(&mut self, result: Result<Box<SnapshotMeta>, String>, turn: &Turn<'_>) {
        match result {
            Ok(meta) => self.set_stage(Stage::CatchingUp(meta)),
            Err(because) => self.fail(Stage::Resting(turn.now + self.schedule.interval * RETRY_INTERVALS), because),
        }
    }

    fn begin_load(&mut self, meta: &SnapshotMeta, turn: &mut Turn<'_>) -> Stage {
        if !continues_log(meta, turn.state) {
            self.work.warnings.push(OTHER_LOG.to_owned());
            return Stage::Due;
        }
        let dropped = (!turn.state.has_room_for_second()).then(|| turn.state.drop_machine());
        self.submit_after(dropped, Task::LoadFetched);
        Stage::Running
    }

    pub(super) fn take_loaded(&mut self, result: Result<Box<Loaded>, String>, turn: &mut Turn<'_>) {
        let because = match result {
            Ok(loaded) if continues_log(&loaded.meta, turn.state) => {
                self.own.is_copy = true;
                self.replace_state(loaded.image, turn);
                return self.set_stage(Stage::Confirming);
            }
            Ok(loaded) => {
                turn.out.free_later(loaded);
                OTHER_LOG.to_owned()
            }
            Err(because) => because,
        };
        match turn.state.is_dropped() {
            true => stop_without_state(&because, turn),
            false => self.take_fetched(Err(because), turn),
        }
    }

    fn replace_state(&mut self, machine: StateMachine, turn: &mut Turn<'_>) {
        turn.state.repair(machine, turn.out);
        self.forget_state(turn.state.machine());
        self.schedule.next_comparison = turn.now;
    }

    pub(super) fn end_repair(&mut self, turn: &mut Turn<'_>) {
        let Some(wrong) = self.wrong.take() else { return };
        if self.record.repairs.last().is_none_or(|last| last.succeeded) {
            // A restart or a leader's snapshot has brought the right state.
            push_bounded(&mut self.record.repairs, RecordedRepair::begun(turn.wall_ms, wrong.cause.to_string()));
        }
        if let Some(last) = self.record.repairs.last_mut() {
            last.succeeded = true;
        }
        if let Some(range) = self.record.distrusted.last_mut().filter(|range| range.upto == OPEN_END) {
            range.upto = turn.state.applied();
        }
        self.record.reproduced = false;
        turn.snapshots.end_rest();
        if self.record.outvoted || !wrong.failure.is_empty() {
            // The next start must find the repaired state.
            turn.snapshots.rewrite_newest(turn.core);
        }
    }

    /// The wrong snapshots go only when a good one is durable, because a start needs one to continue the log.
    pub(super) fn remove_distrusted_snapshots(&mut self, turn: &Turn<'_>) {
        if self.record.outvoted
            && self.wrong.is_none()
            && !self.disk.is_removing
            && let Some(good) = turn.snapshots.readable(turn.core)
        {
            for range in self.record.distrusted.iter_mut().filter(|range| good.last.index <= range.upto) {
                range.repaired = Some(good.digest);
            }
            self.disk.is_removing = true;
            self.submit(Task::Remove { after: self.record.agreed_to, before: good.last.index });
        }
    }

    pub(super) fn end_removal(&mut self, result: Result<(), String>) {
        self.disk.is_removing = false;
        match result {
            Ok(()) => self.record.outvoted = false,
            Err(because) => self.work.warnings.push(format!("cannot remove snapshots of the wrong state: {because}")),
        }
    }

    fn fail(&mut self, stage: Stage, because: String) {
        if let Some(wrong) = &mut self.wrong {
            wrong.stage = stage;
            wrong.failure = because;
        }
    }

    fn set_stage(&mut self, stage: Stage) {
        if let Some(wrong) = &mut self.wrong {
            wrong.stage = stage;
        }
    }
}

fn continues_log(meta: &SnapshotMeta, state: &State) -> bool {
    meta.last == state.last().id && meta.link == state.last().check
}

/// The next start reads the files again, and repairs what it can.
fn stop_without_state(because: &str, turn: &mut Turn<'_>) {
    turn.out.fail(Fault::Disk { what: format!("a repair cannot read the files that it has just verified: {because}") });
}

fn push_bounded<T>(list: &mut Vec<T>, new: T) {
    list.push(new);
    list.drain(..list.len().saturating_sub(RECORDED_MAX));
}
