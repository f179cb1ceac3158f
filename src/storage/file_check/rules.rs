//! Decides when a node checks its files, and what it does about damage. Pure.

use raftctl_kv::codec::checks::{REPAIRS_MAX, is_recent_repair};
use raftctl_raft::{Index, LogId};
use serde::{Deserialize, Serialize};

use crate::layout::OnCorruption;

const DAY_MS: u64 = 86_400_000;

/// Time from the first start of a node to its first check.
const FIRST_CHECK_MS: u64 = 60_000;

/// `data/file-check.json`. Times are in milliseconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Schedule {
    /// It stays in the past until a check has passed, so a restart neither postpones a check nor hides damage.
    pub due_ms: u64,
    pub cursor: Cursor,
    pub passed_ms: Option<u64>,
    /// Whether the last check has found damage.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub has_failed: bool,
    /// Since when checks have kept the cursor, because only small files are damaged.
    cursor_kept_ms: Option<u64>,
    /// When the recent repairs began.
    attempts_ms: Vec<u64>,
    /// When the last repair ended, and the damage that it has removed.
    pub repaired: Option<(u64, String)>,
}

/// Where a check continues after a restart.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cursor {
    /// The snapshots up to this entry are checked.
    pub snapshot: Index,
    /// The segments that end before this entry are checked.
    pub entry: Index,
}

/// What a damaged file is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    Snapshot(LogId),
    /// With its sequence number.
    Segment(u64),
    HardState,
    Starts,
    /// `data/checks`.
    Record,
    /// A file that the node cannot write again.
    Other,
}

/// Why a node leaves damage as it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Obstacle {
    #[error("`on_corruption: refuse` turns repairs off")]
    Refused,
    #[error("the node cannot write this file again")]
    NoSource,
    #[error("the repair waits until the node's state has passed its checks")]
    StateInDoubt,
    #[error("the repair waits for free disk space")]
    DiskLow,
    #[error("the node has already tried {REPAIRS_MAX} repairs within a day")]
    TooMany,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Repair {
    pub rewrites_hard_state: bool,
    pub rewrites_starts: bool,
    pub rewrites_record: bool,
    /// What is discarded once a new snapshot has been read back: these snapshots, and the segments up to this one.
    pub snapshots: Vec<LogId>,
    pub segment: Option<u64>,
}

impl Schedule {
    pub fn first(now_ms: u64) -> Schedule {
        Schedule { due_ms: now_ms + FIRST_CHECK_MS, ..Schedule::default() }
    }

    /// A time far in the future comes from a clock that was wrong.
    pub fn is_due(&self, now_ms: u64) -> bool {
        !(now_ms + 1..=now_ms + 2 * DAY_MS).contains(&self.due_ms)
    }

    /// Takes the next check from a file that an operator has edited. The earlier repairs still count.
    pub fn reschedule(&mut self, edited: &Schedule) {
        self.due_ms = edited.due_ms;
        self.cursor = edited.cursor;
    }

    /// Number of the repairs that have begun within the last day.
    pub fn recent_attempts(&self, now_ms: u64) -> usize {
        self.attempts_ms.iter().filter(|at_ms| is_recent_repair(**at_ms, now_ms)).count()
    }

    pub fn note_passed(&mut self, now_ms: u64) {
        self.due_ms = now_ms + DAY_MS;
        self.cursor = Cursor::default();
        self.cursor_kept_ms = None;
        self.passed_ms = Some(now_ms);
        self.has_failed = false;
    }

    /// Damage in a small file is no reason to read the large ones more often than daily.
    pub fn note_failed(&mut self, damaged: impl IntoIterator<Item = Part>, now_ms: u64) {
        self.has_failed = true;
        let has_large = damaged.into_iter().any(|part| matches!(part, Part::Snapshot(_) | Part::Segment(_)));
        let kept_ms = *self.cursor_kept_ms.get_or_insert(now_ms);
        if has_large || kept_ms.abs_diff(now_ms) >= DAY_MS {
            self.cursor = Cursor::default();
            self.cursor_kept_ms = None;
        }
    }

    /// The damage that was repaired within the last day.
    pub fn recent_repair(&self, now_ms: u64) -> Option<&str> {
        self.repaired.as_ref().filter(|(at_ms, _)| is_recent_repair(*at_ms, now_ms)).map(|(_, damage)| damage.as_str())
    }

    /// Plans the repair of these files, and counts it. `of_node` is what the state of the node has against it.
    ///
    /// # Errors
    /// Nothing may be repaired now.
    pub fn begin_repair(
        &mut self,
        damaged: &[Part],
        on_corruption: OnCorruption,
        of_node: Option<Obstacle>,
        now_ms: u64,
    ) -> Result<Repair, Obstacle> {
        let mut repair = Repair::default();
        for part in damaged {
            match *part {
                Part::Snapshot(last) => repair.snapshots.push(last),
                Part::Segment(sequence) => repair.segment = repair.segment.max(Some(sequence)),
                Part::HardState => repair.rewrites_hard_state = true,
                Part::Starts => repair.rewrites_starts = true,
                Part::Record => repair.rewrites_record = true,
                Part::Other => {}
            }
        }
        if repair == Repair::default() {
            return Err(Obstacle::NoSource);
        }
        if on_corruption == OnCorruption::Refuse {
            return Err(Obstacle::Refused);
        }
        of_node.map_or(Ok(()), Err)?;
        self.attempts_ms.retain(|at_ms| is_recent_repair(*at_ms, now_ms));
        if self.attempts_ms.len() >= REPAIRS_MAX {
            return Err(Obstacle::TooMany);
        }
        self.attempts_ms.push(now_ms);
        Ok(repair)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: u64 = 100 * DAY_MS;

    #[test]
    fn the_sample_opens_whole() {
        let text = include_str!("../../../tests/formats/node-notes-1/file-check.json");
        let schedule: Schedule = serde_json::from_str(text).unwrap();
        assert_eq!(serde_json::to_string(&schedule).unwrap(), text.trim_end());
    }

    #[test]
    fn a_check_is_due_daily_and_after_the_clock_was_far_ahead() {
        let mut schedule = Schedule::first(NOW_MS);
        assert!(!schedule.is_due(NOW_MS) && schedule.is_due(NOW_MS + FIRST_CHECK_MS));
        schedule.note_passed(NOW_MS);
        let times = [NOW_MS - 2 * DAY_MS, NOW_MS - 1_000, NOW_MS + DAY_MS - 1, NOW_MS + DAY_MS];
        assert_eq!(times.map(|now_ms| schedule.is_due(now_ms)), [true, false, false, true]);
    }

    #[test]
    fn only_repairs_that_begin_count_and_their_bound_survives_restarts() {
        let mut stored = "{}".to_owned();
        let mut begin = |parts: &[Part], on_corruption, of_node, now_ms| {
            let mut schedule: Schedule = serde_json::from_str(&stored).unwrap();
            let repair = schedule.begin_repair(parts, on_corruption, of_node, now_ms);
            stored = serde_json::to_string(&schedule).unwrap();
            repair.map(|repair| repair.segment)
        };
        let parts = [Part::Segment(7), Part::Other, Part::Segment(3)];
        let doubt = Obstacle::StateInDoubt;
        for _ in 0..REPAIRS_MAX {
            assert_eq!(begin(&parts, OnCorruption::Refuse, None, NOW_MS), Err(Obstacle::Refused));
            assert_eq!(begin(&parts, OnCorruption::Recover, Some(doubt), NOW_MS), Err(doubt));
            assert_eq!(begin(&[Part::Other], OnCorruption::Recover, None, NOW_MS), Err(Obstacle::NoSource));
            assert_eq!(begin(&parts, OnCorruption::Recover, None, NOW_MS), Ok(Some(7)));
        }
        assert_eq!(begin(&parts, OnCorruption::Recover, None, NOW_MS + 1), Err(Obstacle::TooMany));
        assert_eq!(begin(&parts, OnCorruption::Recover, None, NOW_MS + DAY_MS), Ok(Some(7)));
    }

    #[test]
    fn large_files_are_read_only_daily_while_a_small_one_is_damaged() {
        let mut schedule = Schedule::default();
        let mut reads_all = |part: Part, now_ms: u64| {
            schedule.cursor.entry = Index(9);
            schedule.note_failed([part], now_ms);
            schedule.cursor == Cursor::default()
        };
        let times = [NOW_MS, NOW_MS + DAY_MS - 1, NOW_MS + DAY_MS, NOW_MS + DAY_MS + 1];
        assert_eq!(times.map(|now_ms| reads_all(Part::Other, now_ms)), [false, false, true, false]);
        assert!(reads_all(Part::Segment(1), NOW_MS + DAY_MS + 2));
    }

    #[test]
    fn a_failure_stays_on_record_until_a_check_passes() {
        let mut schedule = Schedule::first(NOW_MS);
        schedule.note_failed([Part::Segment(1)], NOW_MS);
        let mut stored: Schedule = serde_json::from_slice(&serde_json::to_vec(&schedule).unwrap()).unwrap();
        assert!(stored.has_failed);
        stored.note_passed(NOW_MS);
        assert!(!stored.has_failed);
    }
}
