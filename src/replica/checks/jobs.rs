//! The work of checks and repairs that takes long, or needs files or the network.

use std::collections::BTreeMap;

use bytes::Bytes;
use raftctl_kv::codec::checks::{CheckRecord, CheckReport, Checkpoint, RepairFiles};
use raftctl_kv::codec::record::LINK_ORIGIN;
use raftctl_kv::codec::{Loaded, RECORD_HEADER_BYTES, RecordHeader, apply_entry};
use raftctl_kv::state_machine::{Damage, StateMachine};
use raftctl_raft::{Index, LogId, NodeId, SnapshotId, SnapshotMeta};

use crate::exchange::Input;
use crate::log::continues;
use crate::state::Image;

/// Reads some records from the first index on, at most up to the second.
type ReadLog<'a> = dyn Fn(Index, Index) -> Result<Bytes, String> + 'a;

/// What the checks want from the caller after a turn.
#[derive(Debug, Default)]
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
    /// The old state, which must be freed first.
    pub(super) dropped: Option<Box<StateMachine>>,
}

#[derive(Clone, Debug)]
pub(super) enum Task {
    Verify(Box<StateMachine>),
    Record(CheckRecord),
    Rebuild(Box<Rebuild>),
    /// Reads the files for a rebuild, without building a state.
    Probe(Box<Rebuild>),
    LoadFetched,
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

/// A request for a peer's snapshot that has all entries up to `at_least`. The caller verifies the file, and keeps it for
/// `RepairFiles::load_fetched`.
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
    /// The rebuild, with a start that leads to its end.
    Probed(Result<Box<Rebuild>, RebuildError>),
    Fetched(Result<Box<SnapshotMeta>, String>),
    Loaded(Result<Box<Loaded>, String>),
    Saved {
        result: Result<SnapshotId, String>,
        for_clients: bool,
    },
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
    /// The snapshot that a probe has chosen.
    pub(super) start: Option<LogId>,
}

#[derive(Clone, Debug)]
pub(super) enum RebuildError {
    /// The files do not lead to the state.
    Unusable(String),
    /// They lead to this wrong state again.
    Reproduced(String, Box<StateMachine>),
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
    pub fn answer(self, result: Result<SnapshotMeta, String>) -> Input {
        input(self.generation, Outcome::Fetched(result.map(Box::new)))
    }
}

impl CheckJob {
    /// As `SnapshotJob::take_dropped`.
    pub fn take_dropped(&mut self) -> Option<Box<StateMachine>> {
        self.dropped.take()
    }

    /// Does the job, which may block for seconds.
    pub fn carry_out<F: RepairFiles>(self, files: &mut F, read_log: &ReadLog<'_>) -> Input {
        let text = |error: F::Error| error.to_string();
        drop(self.dropped);
        let outcome = match self.task {
            Task::Verify(machine) => Outcome::Verified(Index(machine.applied()), machine.verify()),
            Task::Record(record) => Outcome::Recorded(files.record(&record).map_err(text)),
            Task::Rebuild(rebuild) => Outcome::Rebuilt(rebuild.try_starts(files, read_log, Rebuild::replay)),
            Task::Probe(rebuild) => Outcome::Probed(rebuild.try_starts(files, read_log, Rebuild::probe)),
            Task::LoadFetched => Outcome::Loaded(files.load_fetched().map(Box::new).map_err(text)),
            Task::Save { meta, image, for_clients } => {
                let saved = files.take_unverified(&meta, &image.settings, &image.machine.salvaged());
                Outcome::Saved { result: saved.map(|meta| meta.id()).map_err(text), for_clients }
            }
            Task::Remove { after, before } => Outcome::Removed(files.remove_between(after, before).map_err(text)),
        };
        input(self.generation, outcome)
    }
}

impl Rebuild {
    /// Returns the result of the first start whose files are usable.
    fn try_starts<F: RepairFiles, T>(
        &self,
        files: &mut F,
        read_log: &ReadLog<'_>,
        attempt: impl Fn(&Rebuild, LogId, &mut F, &ReadLog<'_>) -> Result<T, RebuildError>,
    ) -> Result<T, RebuildError> {
        if let Some(start) = self.start {
            return attempt(self, start, files, read_log);
        }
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
            match attempt(self, start, files, read_log) {
                Err(RebuildError::Unusable(because)) if start != LogId::ZERO => reason = because,
                Err(RebuildError::Unusable(_)) => {}
                result => return result,
            }
        }
        Err(RebuildError::Unusable(reason))
    }

    fn probe(
        &self,
        start: LogId,
        files: &mut impl RepairFiles,
        read_log: &ReadLog<'_>,
    ) -> Result<Box<Rebuild>, RebuildError> {
        let check = if start == LogId::ZERO { LINK_ORIGIN } else { files.verify(start).map_err(unusable)?.link };
        self.read_entries(start.index, check, read_log, |_, _| Ok(()))?;
        Ok(Box::new(Rebuild { start: Some(start), ..self.clone() }))
    }

    fn replay(
        &self,
        start: LogId,
        files: &mut impl RepairFiles,
        read_log: &ReadLog<'_>,
    ) -> Result<Box<StateMachine>, RebuildError> {
        let (mut machine, check) = if start == LogId::ZERO {
            (Box::new(self.empty.clone()), LINK_ORIGIN)
        } else {
            files.load(start).map(|loaded| (Box::new(loaded.image), loaded.meta.link)).map_err(unusable)?
        };
        let mut differs = false;
        self.read_entries(start.index, check, read_log, |header, payload| {
            apply_entry(&mut machine, header.id, header.kind, payload).map_err(unusable)?;
            let majority = self.majority.filter(|right| right.index == header.id.index);
            differs |= majority.is_some_and(|right| right.digest != machine.present_digest());
            Ok(())
        })?;
        let because = match differs {
            true => "its own log does not give the state of the majority",
            false if machine.verify().is_err() => "the rebuilt state fails the check too",
            false => return Ok(machine),
        };
        Err(RebuildError::Reproduced(because.to_owned(), machine))
    }

    /// Passes on the entries from `after`, whose checksum is `check`, to the end.
    fn read_entries(
        &self,
        after: Index,
        mut check: u32,
        read_log: &ReadLog<'_>,
        mut take: impl FnMut(&RecordHeader, &[u8]) -> Result<(), RebuildError>,
    ) -> Result<(), RebuildError> {
        let mut records = Bytes::new();
        for index in (after.next().0..=self.end.index.0).map(Index) {
            if records.is_empty() {
                records = read_log(index, self.end.index).map_err(unusable)?;
            }
            let header = continues(&records, index, check).map_err(unusable)?;
            take(&header, &records.split_to(header.total_bytes())[RECORD_HEADER_BYTES..])?;
            check = header.check;
        }
        if check == self.end.check { Ok(()) } else { Err(unusable("its files do not lead to its last applied entry")) }
    }
}

fn unusable(because: impl ToString) -> RebuildError {
    RebuildError::Unusable(because.to_string())
}

fn input(generation: u64, outcome: Outcome) -> Input {
    Input::Checked(Box::new(CheckInput { generation, outcome }))
}
