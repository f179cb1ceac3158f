//! The work of checks and repairs that takes long, or needs files or the network.

use std::collections::BTreeMap;

use bytes::Bytes;
use raftctl_kv::codec::checks::{CheckRecord, CheckReport, Checkpoint, RepairFiles};
use raftctl_kv::codec::record::LINK_ORIGIN;
use raftctl_kv::codec::{Loaded, RECORD_HEADER_BYTES, apply_entry};
use raftctl_kv::state_machine::{Damage, StateMachine};
use raftctl_raft::{Index, LogId, NodeId, SnapshotId, SnapshotMeta};

use crate::exchange::Input;
use crate::log::continues;
use crate::state::Image;

/// Reads some records from the first index on, at most up to the second.
type ReadLog<'a> = dyn Fn(Index, Index) -> Result<Bytes, String> + 'a;

/// What the checks want from the caller after a turn.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct CheckWork {
    /// To be done in this order, and after all earlier ones. Each gives exactly one input.
    pub jobs: Vec<CheckJob>,
    pub fetch: Option<StateFetch>,
    /// A new report for all peers.
    pub report: Option<CheckReport>,
    /// Lines for the node's log.
    pub warnings: Vec<String>,
}

#[derive(Clone, Debug)]
pub struct CheckJob {
    pub(super) generation: u64,
    pub(super) task: Task,
}

#[derive(Clone, Debug)]
pub(super) enum Task {
    Verify(Box<StateMachine>),
    Record(CheckRecord),
    Rebuild(Box<Rebuild>),
    /// Writes a wrong state: as evidence, or as an unverified backup.
    Save {
        meta: SnapshotMeta,
        image: Box<Image>,
        for_clients: bool,
    },
    Remove {
        after: Index,
        before: Index,
    },
}

/// A request for a peer's snapshot that has all entries up to `at_least`.
#[derive(Clone, Copy, Debug)]
pub struct StateFetch {
    pub from: NodeId,
    pub at_least: Index,
    pub(super) generation: u64,
}

#[derive(Clone, Debug)]
pub struct CheckInput {
    pub(super) generation: u64,
    pub(super) outcome: Outcome,
}

#[derive(Clone, Debug)]
pub(super) enum Outcome {
    Reports(BTreeMap<NodeId, Option<CheckReport>>),
    Verified(Index, Result<(), Damage>),
    Recorded(Result<(), String>),
    RecordDamaged,
    Rebuilt(Result<Box<StateMachine>, RebuildError>),
    Fetched(Result<Box<Loaded>, String>),
    Saved { result: Result<SnapshotId, String>, for_clients: bool },
    Removed(Result<(), String>),
}

/// Computes the state again from one of the node's snapshots and its log.
#[derive(Clone, Debug)]
pub(super) struct Rebuild {
    /// The state before entry 1.
    pub(super) empty: StateMachine,
    /// The last entry to apply.
    pub(super) end: Checkpoint,
    /// For an outvoted node: later snapshots may be wrong.
    pub(super) trusted_to: Option<Index>,
    /// The checkpoint of the majority that has outvoted the node.
    pub(super) majority: Option<Checkpoint>,
}

#[derive(Clone, Debug)]
pub(super) enum RebuildError {
    /// The files do not lead to the state.
    Unusable(String),
    /// They lead to a wrong state again.
    Reproduced(String),
}

impl CheckWork {
    pub(super) fn is_empty(&self) -> bool {
        self.jobs.is_empty() && self.fetch.is_none() && self.report.is_none() && self.warnings.is_empty()
    }
}

impl CheckInput {
    /// The newest report of each connected peer; none for a peer that is too old to send one.
    pub fn reports(reports: BTreeMap<NodeId, Option<CheckReport>>) -> Input {
        input(0, Outcome::Reports(reports))
    }

    /// The record on the disk is damaged, and must be written again.
    pub fn record_damaged() -> Input {
        input(0, Outcome::RecordDamaged)
    }
}

impl StateFetch {
    pub fn answer(self, result: Result<Loaded, String>) -> Input {
        input(self.generation, Outcome::Fetched(result.map(Box::new)))
    }
}

impl CheckJob {
    /// Whether the job builds a second state in memory.
    pub fn is_rebuild(&self) -> bool {
        matches!(self.task, Task::Rebuild(_))
    }

    /// Does the job, which may block for seconds.
    pub fn carry_out<F: RepairFiles>(self, files: &mut F, read_log: &ReadLog<'_>) -> Input {
        let text = |error: F::Error| error.to_string();
        let outcome = match self.task {
            Task::Verify(machine) => Outcome::Verified(Index(machine.applied()), machine.verify()),
            Task::Record(record) => Outcome::Recorded(files.record(&record).map_err(text)),
            Task::Rebuild(rebuild) => Outcome::Rebuilt(rebuild.run(files, read_log).map(Box::new)),
            Task::Save { meta, image, for_clients } => {
                let saved = files.take_unverified(&meta, &image.settings, &image.machine.salvaged());
                Outcome::Saved { result: saved.map(|meta| meta.id()).map_err(text), for_clients }
            }
            Task::Remove { after, before } => Outcome::Removed(files.remove_between(after, before).map_err(text)),
        };
        input(self.generation, outcome)
    }

    /// The answer to a rebuild that the caller cannot afford.
    pub fn refuse_rebuild(self, because: String) -> Input {
        input(self.generation, Outcome::Rebuilt(Err(RebuildError::Unusable(because))))
    }
}

impl Rebuild {
    fn run(&self, files: &mut impl RepairFiles, read_log: &ReadLog<'_>) -> Result<StateMachine, RebuildError> {
        let newest = self.trusted_to.unwrap_or(self.end.index).min(self.end.index);
        let mut starts = files.list().map_err(unusable)?;
        starts.retain(|last| last.index <= newest);
        starts.insert(0, LogId::ZERO);
        // The newest start is the quickest. An outvoted node prefers the oldest, which depends least on its memory.
        if self.trusted_to.is_none() {
            starts.reverse();
        }
        let mut reason = "no trusted snapshot leads to its log".to_owned();
        for start in starts {
            match self.replay(start, files, read_log) {
                Err(RebuildError::Unusable(because)) if start != LogId::ZERO => reason = because,
                Err(RebuildError::Unusable(_)) => {}
                result => return result,
            }
        }
        Err(RebuildError::Unusable(reason))
    }

    fn replay(
        &self,
        start: LogId,
        files: &mut impl RepairFiles,
        read_log: &ReadLog<'_>,
    ) -> Result<StateMachine, RebuildError> {
        let (mut machine, mut check) = if start == LogId::ZERO {
            (self.empty.clone(), LINK_ORIGIN)
        } else {
            files.load(start).map(|loaded| (loaded.image, loaded.meta.link)).map_err(unusable)?
        };
        let mut records = Bytes::new();
        while machine.applied() < self.end.index.0 {
            let index = Index(machine.applied()).next();
            if records.is_empty() {
                records = read_log(index, self.end.index).map_err(unusable)?;
            }
            let header = continues(&records, index, check).map_err(unusable)?;
            let record = records.split_to(header.total_bytes());
            apply_entry(&mut machine, header.id, header.kind, &record[RECORD_HEADER_BYTES..]).map_err(unusable)?;
            check = header.check;
            if self.majority.is_some_and(|right| right.index == index && right.digest != machine.present_digest()) {
                return Err(RebuildError::Reproduced("its own log does not give the state of the majority".to_owned()));
            }
        }
        if check != self.end.check {
            return Err(unusable("its files do not lead to its last applied entry"));
        }
        machine.verify().map_err(|_| RebuildError::Reproduced("the rebuilt state fails the check too".to_owned()))?;
        Ok(machine)
    }
}

fn unusable(because: impl ToString) -> RebuildError {
    RebuildError::Unusable(because.to_string())
}

fn input(generation: u64, outcome: Outcome) -> Input {
    Input::Checked(Box::new(CheckInput { generation, outcome }))
}
