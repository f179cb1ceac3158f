//! The calls of a user's program in a log, as every node gives them to its copy, and the answers that were kept.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use raftctl_kv::codec::Kind;
use raftctl_kv::codec::entry::decode_command;
use raftctl_kv::state_machine::calls::seed_of_call;
use raftctl_kv::state_machine::{Applied, ProgramAnswer, ProgramDecision, ProgramState, StateMachine};
use raftctl_storage::reader::WalkError;
use raftctl_storage::snapshot_file;

use super::log::{Source, StoredEntry};
use super::replay::Step;

/// Largest snapshot that is read to find the program's answers, in bytes.
const SNAPSHOT_BYTES_MAX: u64 = 256 << 20;

/// A call as the program gets it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoggedCall {
    /// The entry that holds it.
    pub index: u64,
    /// The time that the program gets with the call, in milliseconds since 1970. It never goes back.
    pub time_ms: u64,
    pub seed: u64,
    /// JSON without line breaks.
    pub call: Vec<u8>,
    /// The version of calls in force; none if the cluster never agreed on one.
    pub version: Option<u32>,
}

/// Finds the calls among the steps of a replay.
#[derive(Clone, Debug)]
pub struct Calls {
    time_ms: u64,
    version: u32,
    /// Calls that no copy runs.
    skipped: BTreeSet<u64>,
}

impl Calls {
    /// `begin`: the state with which the replay of `source` begins.
    ///
    /// # Errors
    /// The log cannot be read.
    pub fn behind(begin: &StateMachine, source: &Source) -> Result<Calls, WalkError> {
        // The decision to skip a call comes after the call, so the whole log is read first.
        let decided = source.entries()?.filter_map(|entry| match decision_in(&entry.ok()?) {
            Some(ProgramDecision::Skip { call, .. }) => Some(call),
            _ => None,
        });
        let (time_ms, version) = begin.program().map_or((0, 0), |program| (program.time_ms, program.version));
        Ok(Calls { time_ms, version, skipped: decided.collect() })
    }

    /// The call that the program gets with this step; none if the call is a repetition, which took effect with an
    /// earlier entry.
    pub fn of(&mut self, step: &Step) -> Option<LoggedCall> {
        if let Some(ProgramDecision::Version { version }) = decision_in(&step.entry) {
            self.version = version;
        }
        let (header, applied) = (&step.entry.header, step.applied.as_ref()?);
        let call = call_in(header.kind, &step.entry.payload)?;
        let index = header.id.index.0;
        if !matches!(applied, Applied::Written(written) if written.revision == index) {
            return None;
        }
        self.time_ms = self.time_ms.max(header.wall_ms);
        let (time_ms, seed) = (self.time_ms, seed_of_call(index, header.id.term.0));
        let version = Some(self.version).filter(|version| *version > 0);
        (!self.skipped.contains(&index)).then_some(LoggedCall { index, time_ms, seed, call, version })
    }

    /// What a snapshot after these steps holds of the program, if the program has saved these bytes. Kept answers are
    /// not a part of it.
    pub fn state(&self, saved: Bytes) -> ProgramState {
        ProgramState::new(vec![saved], self.time_ms, Vec::new()).with_version(self.version)
    }
}

fn decision_in(entry: &StoredEntry) -> Option<ProgramDecision> {
    match entry.header.kind {
        Kind::Command => decode_command(&entry.payload).ok()?.decision().cloned(),
        _ => None,
    }
}

/// The call in a payload, if it is one: JSON without line breaks.
pub fn call_in(kind: Kind, payload: &[u8]) -> Option<Vec<u8>> {
    match kind {
        Kind::Command => decode_command(payload).ok()?.call().map(<[u8]>::to_vec),
        _ => None,
    }
}

/// The answers in the newest snapshot beside a log, by the index of the call; none if the snapshot is very large.
pub fn kept_answers(source: &Source) -> Option<BTreeMap<u64, ProgramAnswer>> {
    let newest = source.snapshots().into_iter().next()?;
    let length = source.disk().open(&newest.path).and_then(|file| file.length_bytes()).ok()?;
    if length > SNAPSHOT_BYTES_MAX {
        return None;
    }
    let (_, loaded) = snapshot_file::inspect_on(source.disk(), &newest.path).ok()?;
    Some(loaded.image.program()?.answers.iter().cloned().collect())
}
