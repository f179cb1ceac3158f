//! Joins the checks of the state with the other parts of the replica.

use raftctl_kv::api::problems::Problem;
use raftctl_kv::api::{Refused, RequestBody};
use raftctl_kv::state_machine::InjectedDamage;
use raftctl_raft::Time;

use super::Replica;
use super::memory::LOADING;
use crate::checks::{CheckInput, CheckSetup, CheckWork, Checks, Turn};

const WRONG_STATE: &str = "the state of this node has failed a check (E0761)";

impl Replica {
    /// Called once, before the first turn. From then on, the caller calls `take_check_work` after each turn.
    pub fn start_checks(&mut self, now: Time, setup: CheckSetup) {
        self.checks = Some(Box::new(Checks::start(setup, now, &self.state, &self.core)));
    }

    /// Whether the node has started with a long log to replay, and has not yet checked its state. The caller's own
    /// checks should wait as well.
    pub fn checks_await_replay(&self) -> bool {
        self.checks.as_ref().is_some_and(|checks| checks.awaits_replay())
    }

    /// None if there is no work, and `check_problems` has not changed.
    pub fn take_check_work(&mut self) -> Option<CheckWork> {
        self.checks.as_mut()?.take_work()
    }

    /// Whether the state has failed a check or was dropped, so that the caller must answer nothing from `machine`.
    pub fn refuses_reads(&self) -> bool {
        self.state.is_dropped() || self.checks.as_ref().is_some_and(|checks| checks.refuses(self.machine()))
    }

    /// Whether the state has failed a check.
    pub fn has_wrong_state(&self) -> bool {
        self.checks.as_ref().is_some_and(|checks| checks.is_wrong())
    }

    pub fn check_problems(&self, now: Time) -> Vec<Problem> {
        self.checks.as_ref().map_or_else(Vec::new, |checks| checks.problems(now, &self.core))
    }

    /// As `StateMachine::inject`.
    pub fn inject(&mut self, damage: InjectedDamage, choice: usize) -> bool {
        self.state.machine_mut().inject(damage, choice)
    }

    pub(super) fn take_check_input(&mut self, now: Time, wall_ms: u64, input: CheckInput) {
        let Replica { checks: Some(checks), core, log, state, snapshots, out, .. } = self else { return };
        checks.take_input(input, &mut Turn { now, wall_ms, core, log, state, snapshots, out });
    }

    pub(super) fn settle_checks(&mut self, now: Time, wall_ms: u64) {
        let Replica { checks: Some(checks), core, log, state, members, snapshots, out, .. } = self else { return };
        if !checks.is_due(now, state.machine()) {
            return;
        }
        checks.settle(&mut Turn { now, wall_ms, core, log, state, snapshots, out });
        state.limit_applying(checks.apply_limit(state));
        if checks.refuses(state.machine()) {
            log.hold_clock(now);
            members.hand_over_to(now, |peer| checks.is_good(peer), core);
        }
    }

    /// Ends the requests that a wrong state would answer. Writes go on waiting while nothing is applied, because the
    /// repaired state may answer them.
    pub(super) fn dismiss_clients_of_wrong_state(&mut self) {
        if self.refuses_reads() {
            self.clients.refuse_reads_and_watches(self.reason_to_refuse(), &mut self.out.answers);
            if !self.state.is_at_limit() {
                self.clients.give_up_writes(|_| false, &mut self.out.answers);
            }
        }
    }

    pub(super) fn refusal_after_failed_check(&self, ask: &RequestBody) -> Option<Refused> {
        let distrusts = |index| self.checks.as_ref().is_some_and(|checks| checks.distrusts(index));
        let is_refused = match ask {
            // A follower names the leader instead.
            RequestBody::Write(_) | RequestBody::Traced(_) => self.refuses_reads() && self.core.is_leader(),
            RequestBody::Read { .. } | RequestBody::Watch { .. } => self.refuses_reads(),
            RequestBody::Snapshot { .. } => self.refuses_backups() || distrusts(self.state.applied()),
            RequestBody::SnapshotPart { snapshot, .. } => distrusts(snapshot.last.index),
            _ => false,
        };
        is_refused.then(|| Refused::Unavailable { because: self.reason_to_refuse().into() })
    }

    fn refuses_backups(&self) -> bool {
        let is_offered = self.checks.as_ref().is_some_and(|checks| checks.offers_unverified_backup());
        self.state.is_dropped() || self.refuses_reads() && !is_offered
    }

    fn reason_to_refuse(&self) -> &'static str {
        if self.snapshots.is_loading_in_place() { LOADING } else { WRONG_STATE }
    }

    /// A wrong state never becomes the node's snapshot, so the last good one stays with its log.
    pub(super) fn settle_snapshots_of_wrong_state(&mut self) {
        let is_refusing = self.refuses_backups();
        let Replica { core, state, snapshots, program, out, .. } = self;
        if let Some(because) = program.why_no_snapshot(state.applied()).or(is_refusing.then_some(WRONG_STATE)) {
            snapshots.refuse_backups(because, &mut out.answers);
        } else if let Some((meta, image)) = snapshots.begin_unverified(state, core, &mut out.answers) {
            program.complete_snapshot(meta, image, snapshots);
        }
    }
}
