//! The state of the program: loads it from a snapshot or from another copy, and saves it for snapshots.
//!
//! A node also saves it before it stops gracefully. So the next program on this node, which may be a new version,
//! continues with the state that callers know, and does not get earlier calls again.

use core::mem;
use std::sync::Arc;

use bytes::Bytes;
use raftctl_kv::state_machine::ProgramState;
use raftctl_raft::{Core, Index, SnapshotMeta, Time};

use super::calls::LACKS_PROGRAM;
use super::{Program, ProgramJob, Progress};
use crate::answers::Answers;
use crate::out::Out;
use crate::snapshots::Snapshots;
use crate::state::{Image, State};

#[derive(Debug, Default)]
pub(super) struct Saving {
    pending: Option<PendingSnapshot>,
    /// Whether the program still has to answer a `Save` for a snapshot that this node has given up. Until then, it gets no
    /// other one, because the answers do not say to which they belong.
    is_void: bool,
    /// The last entry that was applied when a stopping node had nothing else left to do. A snapshot must have the state
    /// of the program up to there.
    before_stop: Option<Index>,
}

/// A snapshot that lacks only the state of the program. `time_ms` and `version` are those of the last call before it.
#[derive(Debug)]
struct PendingSnapshot {
    meta: SnapshotMeta,
    image: Box<Image>,
    time_ms: u64,
    version: u32,
    /// Whether another state has taken the place of the one that is being saved.
    is_outdated: bool,
}

impl Program {
    /// Begins with the state in the snapshot, and gives the program all calls after it.
    pub(crate) fn run(&mut self, state: &mut State, snapshots: &mut Snapshots, answers: &mut Answers) {
        self.is_run = true;
        self.load(state, snapshots, answers);
    }

    /// Starts the program again after a snapshot has replaced the state machine. Other nodes have run the calls that
    /// were open here.
    pub(crate) fn load(&mut self, state: &mut State, snapshots: &mut Snapshots, answers: &mut Answers) {
        if !self.is_run {
            // The snapshot has the state of the program after all earlier calls, so this node can take others again.
            self.progress.has_state = false;
            return;
        }
        self.drop_open(snapshots, answers);
        let saved = state.take_program_state();
        snapshots.note_state(state.machine());
        let known_leaders = mem::take(&mut self.fatal.known_leaders);
        *self = Program {
            is_run: true,
            progress: Progress { has_state: saved.is_some(), answered_to: state.applied(), ..Progress::default() },
            saving: mem::take(&mut self.saving),
            ..Program::new(&self.limits)
        };
        self.fatal.known_leaders = known_leaders;
        if let Some(saved) = saved.as_deref() {
            self.take_over(saved);
        }
        self.jobs.push(ProgramJob::Load(saved));
    }

    /// Continues with a state that another copy has saved after the call `upto`.
    pub(super) fn adopt(&mut self, upto: Index, state: Arc<ProgramState>, answers: &mut Answers) {
        // This node's own answers came from the state that is being replaced.
        self.kept.forget_answers();
        self.take_over(&state);
        self.close_up_to(upto, answers);
        // The answer to `Save` may be under way. It must not count as the answer to the next one.
        if let Some(pending) = &mut self.saving.pending {
            pending.is_outdated = true;
        }
        (self.progress.answered_to, self.progress.adopted_to, self.progress.has_state) = (upto, upto, true);
        self.in_log.take_if(|in_log| in_log.last <= upto);
        self.digests.continue_after(upto);
        self.jobs.push(ProgramJob::Adopt { state, upto });
    }

    /// Forgets the open calls and the wanted state, because this node's copy will deliver neither answers nor state.
    /// Clients that wait learn that the outcome is unknown.
    pub(super) fn drop_open(&mut self, snapshots: &mut Snapshots, answers: &mut Answers) {
        self.leave_clients(answers);
        if self.saving.pending.take().is_some() {
            snapshots.forget_taking();
            self.saving.is_void = true;
        }
        self.open.clear();
        self.held.forget_overdue();
        self.in_log = None;
    }

    /// Why no snapshot of the state as of `applied` can be taken.
    pub(crate) fn why_no_snapshot(&self, applied: Index) -> Option<&str> {
        if self.lacks_program() {
            Some(LACKS_PROGRAM)
        } else if self.copy.is_excluded() || applied < self.progress.answered_to {
            Some("the program of this node is fetching its state from another node")
        } else if self.in_log.is_some() {
            Some("the program of this node is still replaying many earlier calls")
        } else if self.saving.is_void {
            Some("the program of this node is still saving an earlier state")
        } else if self.copy.stuck().is_some() {
            Some("the program of this node is stuck at a call")
        } else {
            None
        }
    }

    /// The last entry whose call is in the state that the program saves now; none if it saves no state.
    pub(super) fn saving_to(&self) -> Option<Index> {
        self.saving.pending.as_ref().map(|snapshot| snapshot.meta.last.index)
    }

    /// Asks the program to save its state for a snapshot. If it has none, the snapshot is written at once.
    pub(crate) fn complete_snapshot(&mut self, meta: SnapshotMeta, image: Box<Image>, snapshots: &mut Snapshots) {
        if !self.has_state_to_save() {
            return snapshots.write(meta, image);
        }
        let Progress { time_ms, version, .. } = self.progress;
        self.saving.pending = Some(PendingSnapshot { meta, image, time_ms, version, is_outdated: false });
        self.jobs.push(ProgramJob::Save);
    }

    /// Completes a snapshot with the state that the program has saved, or gives the snapshot up.
    pub(crate) fn take_saved(
        &mut self,
        now: Time,
        saved: Result<Vec<Bytes>, String>,
        snapshots: &mut Snapshots,
        out: &mut Out,
    ) {
        if mem::take(&mut self.saving.is_void) {
            return;
        }
        let Some(PendingSnapshot { meta, mut image, time_ms, version, is_outdated }) = self.saving.pending.take()
        else {
            return;
        };
        if is_outdated {
            return snapshots.forget_taking();
        }
        match saved {
            Ok(saved) => {
                let answers = self.kept.answers_up_to(meta.last.index);
                let state = ProgramState::new(saved, time_ms, answers).with_version(version);
                self.progress.state_bytes = state.bytes();
                image.machine.set_program(Some(Arc::new(state)));
                snapshots.write(meta, image);
            }
            Err(because) => snapshots.fail(now, format!("the program did not save its state: {because}").into(), out),
        }
    }

    /// Asks for a snapshot with the state of the program, because a stopping node has nothing else left to do.
    pub(crate) fn save_before_stop(&mut self, core: &Core, state: &State, snapshots: &mut Snapshots) {
        if self.saving.before_stop.is_none() && self.has_state_to_save() {
            self.saving.before_stop = Some(state.applied());
            if self.is_saving_for_stop(core, state, snapshots) {
                snapshots.request();
            }
        }
    }

    /// Whether the state of the program is saved, or cannot be saved.
    pub(crate) fn is_saved_for_stop(&self, core: &Core, state: &State, snapshots: &Snapshots) -> bool {
        let Some(save_to) = self.saving.before_stop else { return !self.has_state_to_save() };
        let is_saved = snapshots.readable(core).is_some_and(|snapshot| snapshot.last.index >= save_to);
        let is_impossible =
            self.why_no_snapshot(state.last().id.index).is_some() || snapshots.write_failure_reason().is_some();
        is_saved || is_impossible
    }

    pub(crate) fn is_saving_for_stop(&self, core: &Core, state: &State, snapshots: &Snapshots) -> bool {
        self.saving.before_stop.is_some() && !self.is_saved_for_stop(core, state, snapshots)
    }

    fn has_state_to_save(&self) -> bool {
        self.is_run && self.progress.has_state
    }

    /// Takes the clock, the version and the answers that were saved with a state of the program.
    fn take_over(&mut self, state: &ProgramState) {
        self.progress.state_bytes = state.bytes();
        (self.progress.time_ms, self.progress.version) =
            (self.progress.time_ms.max(state.time_ms), self.progress.version.max(state.version));
        state.answers.iter().for_each(|(index, answer)| self.kept.keep(Index(*index), answer.clone()));
    }
}
