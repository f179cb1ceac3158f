//! What became of the writes in a log. An entry is only a request: permissions and conditions are checked when it is
//! applied, so only a replay shows its effect.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::RangeInclusive;

use raftctl_kv::codec::entry::{refused_user, unpack_response};
use raftctl_kv::codec::{Entry, Kind};
use raftctl_kv::state_machine::{
    Applied, Branch, Outcome, Rejection, StateMachine, StepOutcome, StepResponse, StoreRequest, StoreResponse,
};
use raftctl_raft::Index;
use raftctl_storage::snapshot_file::stated_image_bytes;

use super::log::{SnapshotName, Source, StoredEntry};
use super::replay::{Begin, Replay, Step};

/// Largest state that `Effects::of` builds. A listing often runs beside a node, and must not take its memory.
pub const STATE_BYTES_MAX: u64 = 32 * 1024 * 1024;

/// Maximum number of effects that are remembered for a reader that goes backwards.
const REMEMBERED_MAX: usize = 100_000;

/// What a write does when its entry is applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// It is carried out as requested.
    Accepted,
    /// Its condition does not hold. A transaction runs its `else` branch, if it has one.
    ConditionFailed,
    /// It changes nothing, for this reason.
    Nothing(String),
    /// The client gets this error, and nothing changes.
    Refused(String),
}

/// Why the effect of a write is not known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unknown {
    /// The files do not lead to the state before the write, or do not show what etcd did with it.
    StateMissing,
    /// That state, or one on the way to it, is larger than the limit.
    StateTooLarge,
}

/// Finds the effects of entries in one log, in any order. It replays only as much as it is asked for.
pub struct Effects {
    source: Source,
    state_bytes_max: u64,
    replay: Option<Replay<'static>>,
    /// The last entry before those whose effects are remembered.
    known_after: Index,
    /// The effects up to the position of the replay, except for accepted writes.
    unusual: BTreeMap<Index, Effect>,
    /// Entries that a replay has failed to reach, so that it is not tried again for each of them.
    unreachable: Option<(RangeInclusive<Index>, Unknown)>,
    /// The snapshots beside the log, the newest first.
    snapshots: Vec<SnapshotName>,
}

impl Effect {
    /// The effect of an applied entry; none if it is no write. `machine` is the state after the entry.
    pub fn of(step: &Step, machine: &StateMachine) -> Option<Effect> {
        if !step.is_of_etcd() {
            return Effect::in_raftctl(step);
        }
        let has_changed = || machine.map().history().after(machine.applied() - 1).next().is_some();
        Some(match (&step.applied, step.entry.decode().ok()?) {
            _ if step.entry.header.kind != Kind::Command => return None,
            (None, _) => Effect::Refused("etcd answered with an error".to_owned()),
            (Some(Applied::Written(written)), _) if written.outcome != Outcome::Written => Effect::ConditionFailed,
            (_, Entry::Request(request)) if matches!(*request, StoreRequest::Txn(_)) && !has_changed() => {
                nothing("no key changed")
            }
            _ => Effect::Accepted,
        })
    }

    /// `of` for an entry that a node of raftctl has written.
    pub fn in_raftctl(step: &Step) -> Option<Effect> {
        Some(match step.applied.as_ref()? {
            Applied::Discarded => nothing("the session had abandoned this write"),
            Applied::SessionExpired => nothing("the session had expired"),
            Applied::Written(written) if written.revision != step.entry.header.id.index.0 => {
                Effect::Nothing(format!("duplicate of entry {}", written.revision))
            }
            Applied::Written(written) => of_outcome(&step.entry, &written.outcome)?,
        })
    }

    /// A stable word for scripts.
    pub fn word(&self) -> &'static str {
        match self {
            Effect::Accepted => "accepted",
            Effect::ConditionFailed => "condition_failed",
            Effect::Nothing(_) => "no_effect",
            Effect::Refused(_) => "refused",
        }
    }
}

impl fmt::Display for Effect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Effect::Accepted => f.write_str("accepted"),
            Effect::ConditionFailed => f.write_str("the condition did not hold"),
            Effect::Nothing(reason) => write!(f, "no effect: {reason}"),
            Effect::Refused(reason) => write!(f, "refused: {reason}"),
        }
    }
}

fn nothing(reason: &str) -> Effect {
    Effect::Nothing(reason.to_owned())
}

fn of_outcome(entry: &StoredEntry, outcome: &Outcome) -> Option<Effect> {
    if let Some(error) = refused_user(outcome) {
        return Some(Effect::Refused(error.to_string()));
    }
    Some(match outcome {
        Outcome::Deleted { found: false } | Outcome::Leased { found: false } => nothing("the key did not exist"),
        Outcome::Written | Outcome::Incremented { .. } | Outcome::Deleted { .. } | Outcome::Leased { .. } => {
            Effect::Accepted
        }
        Outcome::ConditionFailed { .. } => Effect::ConditionFailed,
        Outcome::Rejected { because } => rejected(because),
        Outcome::TransactionRejected(rejection) => rejected(&rejection.because),
        // The response to a store request is packed into the outcome of a transaction.
        Outcome::Transaction(_) if matches!(entry.decode(), Ok(Entry::Request(_))) => {
            match unpack_response(outcome.clone()).ok()? {
                Err(error) => Effect::Refused(error.to_string()),
                Ok(StoreResponse::Txn(txn)) if !txn.succeeded => Effect::ConditionFailed,
                Ok(StoreResponse::Txn(txn))
                    if matches!(txn.steps[..], [StepResponse::DeleteRange { deleted: 0, .. }]) =>
                {
                    nothing("no such key existed")
                }
                Ok(_) => Effect::Accepted,
            }
        }
        Outcome::Transaction(transaction) => match (transaction.branch, &transaction.results[..]) {
            (Branch::Otherwise, _) => Effect::ConditionFailed,
            (Branch::Then, [StepOutcome::Written(only)]) => of_outcome(entry, only)?,
            (Branch::Then, _) => Effect::Accepted,
        },
    })
}

fn rejected(because: &Rejection) -> Effect {
    let reason = match because {
        Rejection::NotANumber => "the value is not a number",
        Rejection::Overflow => "the number would overflow",
        Rejection::ValueTooLarge { .. } => "the value would be too large",
        Rejection::ResultTooLarge { .. } => "the result would be too large",
    };
    Effect::Refused(reason.to_owned())
}

impl Effects {
    pub fn of(source: &Source) -> Effects {
        Effects::within(source, STATE_BYTES_MAX)
    }

    /// `of` with another limit for the size of the state.
    pub fn within(source: &Source, state_bytes_max: u64) -> Effects {
        // Without the real values, conditions would come out wrong.
        let unreachable = source.is_redacted().then_some((Index(0)..=Index(u64::MAX), Unknown::StateMissing));
        let (unusual, snapshots) = (BTreeMap::new(), Vec::new());
        Effects {
            source: source.clone(),
            state_bytes_max,
            replay: None,
            known_after: Index(0),
            unusual,
            unreachable,
            snapshots,
        }
    }

    /// The effect of the write at this index.
    ///
    /// # Errors
    /// The state before it is missing or too large.
    pub fn find(&mut self, index: Index) -> Result<Effect, Unknown> {
        if let Some((entries, reason)) = &self.unreachable
            && entries.contains(&index)
        {
            return Err(*reason);
        }
        if let Err(reason) = self.reach(index) {
            let reached = self.replay.take().map_or(self.base_of(index), |replay| replay.at().index);
            let next_base = self.snapshots.iter().map(|file| file.last.index).filter(|last| *last >= index).min();
            self.unreachable = Some((reached.next().min(index)..=next_base.unwrap_or(Index(u64::MAX)), reason));
            return Err(reason);
        }
        if matches!(&self.replay, Some(replay) if !replay.is_certain(index)) {
            return Err(Unknown::StateMissing);
        }
        Ok(self.unusual.get(&index).cloned().unwrap_or(Effect::Accepted))
    }

    fn reach(&mut self, index: Index) -> Result<(), Unknown> {
        let is_near = self.replay.as_ref().is_some_and(|replay| replay.at().index >= self.base_of(index));
        if !is_near || index <= self.known_after {
            self.begin_before(index)?;
        }
        let replay = self.replay.as_mut().ok_or(Unknown::StateMissing)?;
        while replay.at().index < index {
            if replay.machine().bytes() > self.state_bytes_max {
                return Err(Unknown::StateTooLarge);
            }
            let step = next_step(replay).ok_or(Unknown::StateMissing)?;
            if let Some(effect) = Effect::of(&step, replay.machine()).filter(|effect| *effect != Effect::Accepted) {
                self.unusual.insert(step.entry.header.id.index, effect);
            }
            if self.unusual.len() > REMEMBERED_MAX
                && let Some((oldest, _)) = self.unusual.pop_first()
            {
                self.known_after = oldest;
            }
        }
        Ok(())
    }

    fn begin_before(&mut self, index: Index) -> Result<(), Unknown> {
        (self.replay, self.unusual, self.snapshots) = (None, BTreeMap::new(), self.source.snapshots());
        if let Some(snapshot) = self.snapshot_before(index) {
            let file = self.source.disk().open(&snapshot.path).map_err(|_| Unknown::StateMissing)?;
            let bytes = if self.source.is_of_etcd() { file.length_bytes() } else { stated_image_bytes(file.as_ref()) };
            if bytes.map_err(|_| Unknown::StateMissing)? > self.state_bytes_max {
                return Err(Unknown::StateTooLarge);
            }
        }
        let replay =
            Replay::open(&self.source, Begin::Near(index.prev()), &|_| {}).map_err(|_| Unknown::StateMissing)?;
        self.known_after = replay.at().index;
        self.replay = Some(replay);
        Ok(())
    }

    fn snapshot_before(&self, index: Index) -> Option<&SnapshotName> {
        self.snapshots.iter().find(|snapshot| snapshot.last.index < index)
    }

    /// The nearest entry before `index` at which a replay can begin.
    fn base_of(&self, index: Index) -> Index {
        self.snapshot_before(index).map_or(Index(0), |snapshot| snapshot.last.index)
    }
}

/// Applies the next entry, even if a running node has only just added it.
fn next_step(replay: &mut Replay<'_>) -> Option<Step> {
    replay.step().ok()?.or_else(|| replay.refresh().ok().and_then(|()| replay.step().ok()?))
}
