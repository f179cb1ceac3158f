//! Questions of the caller, which change nothing.

use std::collections::BTreeMap;

use raftctl_diagnostic::Code;
use raftctl_kv::api::problems::Problem;
use raftctl_kv::api::{Answer, Hint, NodeStatus, Refused};
use raftctl_kv::codec::Settings;
use raftctl_kv::state_machine::{KeyValueMap, StateMachine};
use raftctl_raft::{Core, Index, LogId, NodeId, Time};

use super::Replica;
use crate::exchange::ChangeOutcome;
use crate::{answers, status};

impl Replica {
    /// The latest time at which the caller must call `step` with `Input::Tick`.
    pub fn next_deadline(&self) -> Option<Time> {
        if self.has_stopped {
            return None;
        }
        let Replica { core, log, state, clients, members, snapshots, program, .. } = self;
        let is_state_usable = || !self.has_wrong_state() && !snapshots.is_replacing_state();
        let can_take_snapshot = || program.why_no_snapshot(state.last().id.index).is_none() && is_state_usable();
        let deadlines = [
            core.next_deadline(),
            log.next_tick(core, state.machine(), members),
            clients.next_deadline(),
            members.next_reconcile(),
            snapshots.next_retry(state.applied()).filter(|_| can_take_snapshot()),
            program.next_check(),
            self.checks.as_ref().map(|checks| checks.next_deadline()),
        ];
        deadlines.into_iter().flatten().min()
    }

    /// Whether the node may stop after `Input::HandOver`: another node leads, or none can, all accepted writes are
    /// answered, and the state of the program is saved.
    pub fn may_stop(&self) -> bool {
        let cannot_save = self.has_wrong_state() || self.snapshots.is_replacing_state();
        let is_saved = || cannot_save || self.program.is_saved_for_stop(&self.core, &self.state, &self.snapshots);
        self.has_stopped || self.has_finished() && self.out.answers.is_empty() && is_saved()
    }

    /// Whether a stopping node has asked its program for its state, and that is not in a snapshot yet.
    pub fn is_saving_program(&self) -> bool {
        self.program.is_saving_for_stop(&self.core, &self.state, &self.snapshots)
    }

    /// Whether the answer to a call waits for an `Input::Contacts`.
    pub fn awaits_other_copies(&self) -> bool {
        self.program.awaits_other_copies()
    }

    pub fn is_leader(&self) -> bool {
        self.core.is_leader()
    }

    /// Whether the state has an entry of the present term, and so everything that earlier leaders have committed.
    pub fn has_applied_present_term(&self) -> bool {
        self.state.last().id.term == self.core.term()
    }

    pub fn core(&self) -> &Core {
        &self.core
    }

    /// The state machine after the last applied entry.
    pub fn machine(&self) -> &StateMachine {
        self.state.machine()
    }

    /// The state machine's map.
    pub fn map(&self) -> &KeyValueMap {
        self.machine().map()
    }

    /// The entry that could not be applied, if that has stopped the replica.
    pub fn fatal_entry(&self) -> Option<Index> {
        self.out.fatal_entry
    }

    /// As `Core::conflicts_with_leader`, and also if only the checksums of the two logs differ.
    pub fn conflicts_with_leader(&self) -> bool {
        self.core.conflicts_with_leader() || self.out.conflicts_with_leader
    }

    /// The status, with the fields that a replica knows. All others have their defaults.
    pub fn status(&self, now: Time) -> NodeStatus {
        let Replica { core, members, program, snapshots, .. } = self;
        let mut status = status::status(now, self.cluster, core, self.machine(), members, program, snapshots);
        status.checks = self.checks.as_ref().map(|checks| checks.facts(&self.core));
        if self.has_wrong_state() {
            // The wrong state is the cause, and has advice of its own.
            status.problems.retain(|problem| problem.code != Code::SnapshotUnwritten);
        }
        status.problems.extend(self.check_problems(now));
        status
    }

    /// Number of entries applied since the start, without those that a snapshot has brought.
    pub fn entries_applied(&self) -> u64 {
        self.state.entries_applied()
    }

    /// The index from which on this node may answer stale reads after a start. Before, they would lack what clients have
    /// seen here before a crash.
    pub fn shown_to(&self) -> Index {
        self.clients.shown_to()
    }

    /// Log time, including what has passed since the last stamp. Only a leader knows it.
    pub fn log_time_now_ms(&self, now: Time) -> Option<u64> {
        if self.is_leader() { self.log.time_now_ms(now) } else { None }
    }

    /// Bytes that a snapshot would need on the disk; none unless it would free at least as many bytes of log. While
    /// there is still room for it, such a snapshot makes more room, even if it is not due yet.
    pub fn early_snapshot_bytes(&self) -> Option<u64> {
        self.snapshots.early_bytes(&self.state, self.program.state_bytes())
    }

    /// The settings in force, and the log id of the configuration that they are stored with.
    pub fn settings(&self) -> (&Settings, LogId) {
        (self.members.settings(), self.core.config_id())
    }

    /// # Errors
    /// Some members are too old for these settings.
    pub fn may_change_settings(&self, wanted: &Settings) -> Result<(), Refused> {
        self.members.may_change_settings(wanted, &self.core)
    }

    /// Checks whether the cluster can get another witness now, or do without one (R141, R148).
    ///
    /// # Errors
    /// This node does not lead, a member is too old, or the cluster needs its witness now.
    pub fn may_change_witness(&self, now: Time) -> Result<(), Refused> {
        self.members.may_change_witness(now, &self.core)
    }

    /// # Errors
    /// This node does not lead, or a member would ignore `what`, which needs this entry version.
    pub fn may_record(&self, what: &str, version: u16) -> Result<(), Refused> {
        self.members.may_record(what, version, &self.core)
    }

    /// Whether this leader has heard a member lately.
    pub fn is_heard(&self, now: Time, id: NodeId) -> bool {
        self.members.is_heard(now, id, &self.core)
    }

    /// URLs at which programs written for etcd find members, in the form of `Config::client_urls`.
    pub fn client_urls(&self) -> BTreeMap<NodeId, String> {
        self.members.client_urls(&self.core)
    }

    /// The problem of each member that does not answer at the address that it advertises.
    pub fn reach_problems(&self) -> Vec<Problem> {
        self.members.reach_problems(&self.core)
    }

    /// The leader that this node knows, with its address (R112).
    pub fn leader_hint(&self) -> Option<Hint> {
        answers::hint(self.core.config(), self.core.leader())
    }

    /// The answer to a client that has asked for a change.
    pub fn answer_change(&self, outcome: ChangeOutcome) -> Answer {
        answers::change_outcome(self.core.config(), outcome)
    }

    /// Why the program of this node cannot answer now; none if it can.
    pub fn program_blocked(&self) -> Option<&str> {
        self.program.blocked_because()
    }

    /// Whether a snapshot of the present state has the state of the user's program.
    pub fn has_program_state(&self) -> bool {
        self.program.has_state() || self.machine().program().is_some()
    }

    /// The index up to which this node's copy of the program has received all calls. A copy that has taken over a state
    /// may be ahead of its node.
    pub fn program_calls_given_up_to(&self) -> Index {
        self.program.given_up_to(self.state.applied())
    }
}
