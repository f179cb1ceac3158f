//! The state at an earlier moment, as a snapshot would hold it: after an entry, or at a time.
//!
//! A time or a number that may mean two different states is refused.

use std::sync::Arc;

use super::entry_times::last_at;
pub use super::entry_times::{check_other_clock, time_of, written_at};
use raftctl_kv::api::OldestState;
use raftctl_kv::codec::Kind;
use raftctl_raft::{ClusterId, Index, SnapshotMeta, Term};
use raftctl_storage::snapshot_file::Loaded;

use super::log::{Progress, Source};
use super::replay::{Begin, Replay, ReplayError};
use super::survivor::Found;

/// The state that a user asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// The newest one.
    End,
    /// The one at this time, in milliseconds since 1970.
    Time { wall_ms: u64 },
    /// The one after a revision, or before it.
    Revision { number: u64, numbering: Numbering, is_before: bool },
}

/// Whose revision a number is. Clients written for etcd count only changes, so their revisions may be lower.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Numbering {
    /// An index, unless etcd's clients know another state by this number.
    Unstated,
    /// The index of an entry, which is the revision that raftctl prints.
    Index,
    Etcd,
}

/// What is known besides the log.
#[derive(Clone, Copy, Debug)]
pub struct Search<'a> {
    /// The last entry of the log that counts.
    pub up_to: Index,
    /// The present time: an entry with a later one shows that a clock is wrong.
    pub now_ms: u64,
    /// A state that the log may continue, for when no snapshot beside it is old enough.
    pub backup: Option<&'a Loaded>,
    /// What the node promises, as `kept_logs::oldest_state` finds it.
    pub oldest: Option<OldestState>,
}

/// Why `find_state` has no state.
#[derive(Debug, thiserror::Error)]
pub enum FindError {
    #[error(transparent)]
    Replay(#[from] ReplayError),
    /// `wall_ms` is the time of `first`.
    #[error("the oldest entry that is left, {first}, was written later")]
    BeginsLater { first: Index, wall_ms: u64 },
    #[error("the log has no entry after its snapshot of entry {last}, so it has no timestamps")]
    NoTimes { last: Index },
    #[error("the newest revision is {last}")]
    Beyond { last: Index },
    #[error("no change in the log has etcd's revision {number}")]
    NoEtcdRevision { number: u64 },
    #[error("a clock was wrong: at that time, the last entry may have been any from {earliest} to {latest}")]
    TwoTimes { earliest: Index, latest: Index },
    #[error(
        "for raftctl, it is entry {number}; for etcdctl and other etcd clients, it is the change in entry {of_etcd}"
    )]
    TwoRevisions { number: u64, of_etcd: Index },
    #[error("for raftctl, it is entry {number}; the log is damaged where it would show what it means to etcd clients")]
    UncheckedRevision { number: u64 },
}

/// The state of a cluster after one of its entries.
#[derive(Clone, Debug)]
pub struct EarlierState {
    pub cluster_id: ClusterId,
    /// Only the state of the user's program is that of the snapshot from which the rest was built, because no program
    /// runs here.
    pub loaded: Loaded,
    /// When its last entry was written; none if a snapshot ends with that entry.
    pub wall_ms: Option<u64>,
    /// Whether entries after the snapshot are calls of the user's program.
    pub lacks_calls: bool,
}

impl Search<'_> {
    pub fn new(up_to: Index, now_ms: u64) -> Self {
        Search { up_to, now_ms, backup: None, oldest: None }
    }
}

impl EarlierState {
    /// A time by which this state existed, by the clock of its cluster.
    pub fn since_ms(&self, source: &Source) -> Option<u64> {
        self.wall_ms.or_else(|| time_of(source, self.loaded.meta.last.index))
    }
}

/// What a running node reports about its clock.
#[derive(Clone, Copy, Debug)]
pub struct NodeClock {
    leads: Option<Term>,
    ahead_ms: Option<i64>,
}

impl NodeClock {
    /// `leads`: its term, if it is the leader. `ahead_ms`: the time by which its clock is ahead of this machine's.
    pub fn new(leads: Option<Term>, ahead_ms: Option<i64>) -> NodeClock {
        NodeClock { leads, ahead_ms }
    }
}

/// Checks a time against the clock of each node that may have written the entries around it. `term` is that of the
/// state which this machine's clock selects.
///
/// # Errors
/// The time means another state, or none, by the clock at this position.
pub fn check_node_clocks(
    source: &Source,
    clocks: &[NodeClock],
    (time_ms, term): (u64, Option<Term>),
    search: &Search<'_>,
) -> Result<(), (usize, FindError)> {
    let has_leader_written = term.is_some() && clocks.iter().any(|clock| clock.leads == term);
    for (at, clock) in clocks.iter().enumerate().filter(|(_, clock)| !has_leader_written || clock.leads.is_some()) {
        let Some(ahead_ms) = clock.ahead_ms else { continue };
        match check_other_clock(source, time_ms, ahead_ms, search) {
            Err(error) if error.is_ambiguous() || term.is_some() => return Err((at, error)),
            _ => {}
        }
    }
    Ok(())
}

impl FindError {
    /// The oldest state that the log has, if the target is older.
    pub fn oldest(&self) -> Option<Index> {
        match self {
            FindError::Replay(ReplayError::Forgotten { oldest }) => Some(oldest.index),
            FindError::Replay(ReplayError::BeginsLater { first }) | FindError::BeginsLater { first, .. } => {
                Some(*first)
            }
            _ => None,
        }
    }

    /// The newest state that the log leads to, if the target may be newer.
    pub fn newest(&self) -> Option<Index> {
        match self {
            FindError::Beyond { last } | FindError::NoTimes { last } => Some(*last),
            FindError::Replay(ReplayError::Damaged { reached: last, .. } | ReplayError::Ends { last }) => {
                Some(last.index)
            }
            FindError::Replay(ReplayError::NotUnderstood { id, .. }) => Some(id.index.prev()),
            _ => None,
        }
    }

    /// Whether the target has two readings. Then no other log can help.
    pub fn is_ambiguous(&self) -> bool {
        matches!(self, FindError::TwoTimes { .. } | FindError::TwoRevisions { .. })
    }
}

/// Finds a state in one log.
///
/// # Errors
/// The target is ambiguous, or the log does not reach it, or is damaged before it.
pub fn find_state(
    source: &Source,
    target: Target,
    search: &Search<'_>,
    progress: &Progress<'_>,
) -> Result<EarlierState, FindError> {
    let after = |index: Index| {
        if index > search.up_to {
            return Err(FindError::Beyond { last: search.up_to });
        }
        let mut cursor = Cursor::open(source, index, search.backup, progress)?;
        cursor.run_to(index)?;
        Ok(cursor)
    };
    let (number, numbering, is_before) = match target {
        Target::End => return Ok(after(search.up_to)?.state()),
        Target::Time { wall_ms } => return Ok(after(last_at(source, wall_ms, search, progress)?)?.state()),
        Target::Revision { number, numbering, is_before } => (number, numbering, is_before),
    };
    let wanted = |index: u64| Index(index.saturating_sub(u64::from(is_before)));
    let from = not_after_etcd_revision(number, search.backup).min(search.up_to);
    let before_revision = || match Cursor::open(source, from, search.backup, progress) {
        Err(ReplayError::Forgotten { oldest }) => Cursor::open(source, oldest.index, None, progress),
        opened => opened,
    };
    let of_etcd = || before_revision()?.run_to_etcd_revision(number, search.up_to);
    match numbering {
        Numbering::Index => Ok(after(wanted(number))?.state()),
        Numbering::Etcd => {
            let mut cursor = before_revision()?;
            match cursor.last_change_until(number, search.up_to)? {
                Some(index) if cursor.etcd_revision() == number => Ok(after(wanted(index.0))?.state()),
                // Revisions have gaps. As in etcd, a read within one sees the change before it.
                Some(index) if cursor.etcd_revision() > number && !is_before => {
                    Ok(after(index).map_err(|_| FindError::NoEtcdRevision { number })?.state())
                }
                _ => Err(FindError::NoEtcdRevision { number }),
            }
        }
        Numbering::Unstated => {
            let (state, other) = match after(wanted(number)) {
                // No change lies between the two readings.
                Ok(cursor) if cursor.etcd_revision() >= wanted(number).0 => return Ok(cursor.state()),
                Ok(mut cursor) => match (cursor.state(), cursor.run_to_etcd_revision(number, search.up_to)) {
                    (_, Err(_)) if cursor.serves_etcd() => return Err(FindError::UncheckedRevision { number }),
                    (state, other) => (Ok(state), other),
                },
                Err(error @ FindError::Replay(ReplayError::Forgotten { .. })) => (Err(error), of_etcd()),
                Err(error) => return Err(error),
            };
            match other {
                Ok(Some(of_etcd)) if of_etcd.0 != number => Err(FindError::TwoRevisions { number, of_etcd }),
                _ => state,
            }
        }
    }
}

/// An entry that has not passed this revision of etcd. No revision is higher than the index of its entry, but it may be
/// much lower. A search from that index would then miss the backup.
pub(super) fn not_after_etcd_revision(number: u64, backup: Option<&Loaded>) -> Index {
    let backup = backup.filter(|backup| backup.image.map().etcd_revision() <= number);
    backup.map_or(Index(number), |backup| backup.meta.last.index.max(Index(number)))
}

/// A replay that also collects what a snapshot has besides the state machine.
pub(super) struct Cursor<'a> {
    replay: Replay<'a>,
    found: Found,
    cluster_id: ClusterId,
    /// Time and kind of the last entry that was applied.
    last: Option<(u64, Kind)>,
    lacks_calls: bool,
}

impl<'a> Cursor<'a> {
    /// Begins as near before the entry `to` as possible: at a snapshot beside the log, or at `backup`.
    pub(super) fn open(
        source: &Source,
        to: Index,
        backup: Option<&Loaded>,
        progress: &'a Progress<'a>,
    ) -> Result<Cursor<'a>, ReplayError> {
        let own = Replay::open(source, Begin::Near(to), progress);
        let is_nearer = |last: Index| last <= to && own.as_ref().ok().is_none_or(|own| own.at().index < last);
        let backup = backup.filter(|backup| is_nearer(backup.meta.last.index));
        let continued = backup.map(|backup| Replay::after(source, backup.clone(), progress)).transpose()?.flatten();
        let (found, replay) = match backup.zip(continued) {
            Some((backup, replay)) => (Found::after(&backup.meta, &backup.settings), replay),
            None => own.map(|replay| (Found::from_snapshot(source, replay.base()), replay))?,
        };
        let cluster_id = source.walk()?.segments().next().map(|one| one.header.cluster_id).unwrap_or_default();
        Ok(Cursor { replay, found, cluster_id, last: None, lacks_calls: false })
    }

    pub(super) fn run_to(&mut self, to: Index) -> Result<(), ReplayError> {
        self.replay.run_to(to, &mut |_, step| {
            self.found.push(&step.entry.header, &step.entry.payload);
            self.last = Some((step.entry.header.wall_ms, step.entry.header.kind));
            self.lacks_calls |= step.is_call();
        })
    }

    pub(super) fn serves_etcd(&self) -> bool {
        self.found.config.member_urls().next().is_some()
    }

    pub(super) fn etcd_revision(&self) -> u64 {
        self.replay.machine().map().etcd_revision()
    }

    /// Continues until etcd's revision is at least `number`, and returns the index of the last change up to that
    /// revision. None if the cursor was already beyond it.
    fn last_change_until(&mut self, number: u64, up_to: Index) -> Result<Option<Index>, ReplayError> {
        let mut last = None;
        while self.etcd_revision() <= number {
            // A state forgets the indexes of earlier revisions, so a later one cannot be asked.
            last = Some(Index(self.replay.machine().map().etcd_revisions().index_of(number)));
            if self.etcd_revision() == number || self.replay.at().index >= up_to {
                break;
            }
            self.run_to(self.replay.at().index.next())?;
        }
        Ok(last)
    }

    /// Continues to the change that etcd's clients may have seen with this revision, and returns its index.
    pub(super) fn run_to_etcd_revision(&mut self, number: u64, up_to: Index) -> Result<Option<Index>, ReplayError> {
        let index = self.last_change_until(number, up_to)?;
        // The end of a lease gets such a revision in every cluster, also where no client can have seen it.
        let was_seen = self.serves_etcd() || self.last.is_some_and(|(_, kind)| kind == Kind::Command);
        Ok(index.filter(|_| self.etcd_revision() == number && was_seen))
    }

    pub(super) fn state(&self) -> EarlierState {
        let meta = SnapshotMeta {
            last: self.replay.at(),
            config: Arc::clone(&self.found.config),
            config_index: self.found.config_index,
            size_bytes: 0,
            digest: 0,
            link: self.replay.check(),
            log_bytes: self.found.log_bytes,
        };
        let loaded = Loaded { meta, settings: self.found.settings.clone(), image: self.replay.machine().clone() };
        let wall_ms = self.last.map(|(wall_ms, _)| wall_ms);
        EarlierState { cluster_id: self.cluster_id, loaded, wall_ms, lacks_calls: self.lacks_calls }
    }
}
