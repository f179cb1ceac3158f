//! Decides which snapshots stay on a node's disk. Pure.
//!
//! Every backup makes a snapshot, however little was written since the last one. These rules keep both the disk use and
//! the oldest restorable state independent of the number of backups.

use raftctl_raft::{Index, LogId};

use crate::snapshot::SNAPSHOTS_KEPT;

/// Maximum number of snapshots that `needed` returns.
pub const NEEDED_MAX: usize = SNAPSHOTS_KEPT + 1;

/// Number of steps in which full kept logs expire. Each step needs a snapshot to begin with.
const EXPIRY_STEPS: u64 = 8;

/// Largest such step. A restore replays the log from the snapshot before its moment, so that must stay quick.
const EXPIRY_STEP_BYTES_MAX: u64 = 128 << 20;

/// The snapshots that stay beside a log which begins after `origin`. `continued` are those that the log continues, the
/// newest first.
///
/// The node starts from the newest ones. The oldest one leads to all states in between, unless the log begins with
/// entry 1 and so needs no snapshot for that.
pub(crate) fn needed(continued: &[LogId], origin: Index) -> Vec<LogId> {
    let (newest, older) = continued.split_at(continued.len().min(SNAPSHOTS_KEPT));
    newest.iter().chain(older.last().filter(|_| origin > Index(0))).copied().collect()
}

/// A state from which a restore can replay the log: a snapshot, or the empty state before entry 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ReplayStart {
    pub(crate) last: LogId,
    /// Bytes of all entries up to `last`.
    pub(crate) log_bytes: u64,
    /// Size of the file among the kept logs. None if it is elsewhere, and so cannot be removed from them.
    pub(crate) kept_bytes: Option<u64>,
}

/// The oldest kept snapshot that is not worth its size, because little log separates it from the start before it.
/// Removing it loses no state. `starts` are sorted.
///
/// `exceeded_limit` is the size limit of the kept logs, if they exceed it. Every snapshot then displaces history, so the
/// snapshots must be further apart.
pub(crate) fn redundant(starts: &[ReplayStart], exceeded_limit: Option<u64>) -> Option<LogId> {
    let distance_min = |size_bytes: u64| match exceeded_limit {
        Some(limit) => (limit / EXPIRY_STEPS).min(EXPIRY_STEP_BYTES_MAX).max(2 * size_bytes),
        None => size_bytes,
    };
    starts.iter().zip(starts.iter().skip(1)).find_map(|(before, start)| {
        let distance = start.log_bytes.saturating_sub(before.log_bytes);
        (distance < distance_min(start.kept_bytes?)).then_some(start.last)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_two_newest_snapshots_stay_and_the_oldest_unless_the_log_is_whole() {
        let ids = |indexes: &[u64]| indexes.iter().map(|index| LogId::new(*index, 1)).collect::<Vec<_>>();
        assert_eq!(needed(&ids(&[9, 8, 7, 6, 5]), Index(4)), ids(&[9, 8, 5]));
        assert_eq!(needed(&ids(&[9, 8, 7, 6, 5]), Index(0)), ids(&[9, 8]));
        assert_eq!(needed(&ids(&[9]), Index(4)), ids(&[9]));
    }

    #[test]
    fn a_snapshot_is_redundant_if_little_log_leads_to_it() {
        for (distance, kept_bytes, exceeded_limit, expected) in [
            (99, Some(100), None, true),
            (100, Some(100), None, false),
            (1, None, Some(800), false),
            (199, Some(100), Some(800), true),
            (200, Some(100), Some(800), false),
            (999, Some(100), Some(8_000), true),
            (1_000, Some(100), Some(8_000), false),
            (EXPIRY_STEP_BYTES_MAX, Some(100), Some(u64::MAX), false),
        ] {
            let oldest = ReplayStart { last: LogId::new(1, 1), log_bytes: 7, kept_bytes };
            let next = ReplayStart { last: LogId::new(2, 1), log_bytes: 7 + distance, kept_bytes };
            assert_eq!(redundant(&[oldest, next], exceeded_limit), expected.then_some(next.last), "{next:?}");
        }
    }
}
