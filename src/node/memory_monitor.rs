//! Checks how much memory is free for a growing state. Process, container and machine have memory limits, of which the
//! tightest counts. Part of that memory must stay free for entries in flight, answers, snapshots, and the next start,
//! which needs about as much memory as the node uses now.

use core::time::Duration;

use raftctl_kv::api::problems::MEMORY_SHORT;
use raftctl_kv::state_machine::StateMachine;
use raftctl_observe::Level;
use raftctl_raft::Time;
use raftctl_replica::{Input, MemoryLeft, SnapshotJob};
use raftctl_system::memory::{MemoryLimit, MemoryLimits, MemoryUse};

use crate::clock::wall_ms;
use crate::event_loop::EventLoop;

/// Intervals between two checks: the usual one, a shorter one while memory is short, and a longer one while there is
/// enough memory and this node applies nothing.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
const SHORT_MEMORY_CHECK_INTERVAL: Duration = Duration::from_millis(25);
const IDLE_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Number of copies of an entry in flight in a node's memory: as received, in the log's tail, for the disk, and in the
/// state. If there is not enough memory for the copies of all entries in flight, the node takes fewer entries at a
/// time, and checks more often.
const COPIES: u64 = 4;

/// Memory that a node keeps free in addition to that for entries in flight. With a small limit it keeps less, so that
/// small containers are useful, too.
const NEEDED_BYTES_MIN: u64 = 32 << 20;

/// Memory that each key takes in addition to its bytes: 32 in its entry, about 16 in the allocator, and about
/// 32 in the tree.
const KEY_BYTES: u64 = 80;

/// The tightest memory limit, and the memory that is free below it.
#[derive(Clone, Debug)]
pub struct MemoryRoom {
    pub limit: MemoryLimit,
    /// Includes memory that the process has kept and can use again.
    pub free_bytes: u64,
    /// With less free memory, the node accepts no new entries.
    pub needed_bytes: u64,
}

impl MemoryRoom {
    /// Whether to warn the user, before any entry is refused.
    pub fn is_nearly_used_up(&self) -> bool {
        self.free_bytes < 2 * self.needed_bytes
    }
}

/// Largest size of the state so far, and the memory of the process at that time.
#[derive(Clone, Copy, Debug, Default)]
struct Peak {
    state_bytes: u64,
    resident_bytes: u64,
}

impl Peak {
    /// Bytes of deleted data that the process has kept: new entries can use them.
    fn kept_bytes(&mut self, state_bytes: u64, resident_bytes: u64) -> u64 {
        if state_bytes >= self.state_bytes {
            *self = Peak { state_bytes, resident_bytes };
        }
        let deleted = self.state_bytes - state_bytes;
        resident_bytes.saturating_sub(self.resident_bytes.saturating_sub(deleted)).min(deleted)
    }
}

pub struct MemoryMonitor {
    limits: MemoryLimits,
    /// Maximum size of the entries in flight, in bytes.
    pending_bytes_max: u64,
    tightest: Option<MemoryRoom>,
    peak: Peak,
    /// The state of the memory, as last reported to the replica.
    reported: MemoryLeft,
    next_check: Time,
    next_idle_check: Time,
    /// The last applied entry at the newest check.
    applied: u64,
    /// Whether the newest log line about the history of changes says that it is long.
    pub is_history_long: bool,
}

fn state_bytes(machine: &StateMachine) -> u64 {
    machine.bytes() + machine.map().len() as u64 * KEY_BYTES
}

impl MemoryMonitor {
    pub fn new(pending_bytes_max: u64) -> MemoryMonitor {
        MemoryMonitor {
            limits: MemoryLimits::of_this_process(),
            pending_bytes_max,
            tightest: None,
            peak: Peak::default(),
            reported: MemoryLeft::Enough,
            next_check: Time::default(),
            next_idle_check: Time::default(),
            applied: 0,
            is_history_long: false,
        }
    }

    pub fn set_pending_bytes_max(&mut self, bytes: u64) {
        self.pending_bytes_max = bytes;
    }

    /// The tightest memory limit; none when the system reports no limit.
    pub fn tightest(&self) -> Option<&MemoryRoom> {
        self.tightest.as_ref()
    }

    /// Whether new entries are refused.
    pub fn is_low(&self) -> bool {
        matches!(self.reported, MemoryLeft::Little { .. } | MemoryLeft::Out { .. })
    }

    /// Whether a received snapshot certainly does not fit: the system would kill this node when it reads the snapshot,
    /// at each start.
    pub fn lacks_room_for(&self, job: &SnapshotJob) -> bool {
        let SnapshotJob::Store { meta, .. } = job else { return false };
        let is_larger = |room: &MemoryRoom| room.free_bytes < meta.size_bytes;
        matches!(self.reported, MemoryLeft::Out { .. }) && self.tightest.as_ref().is_some_and(is_larger)
    }

    /// Whether another state of this size fits, as of the last look.
    pub fn has_room_for_second(&self, machine: &StateMachine) -> bool {
        self.tightest.as_ref().is_none_or(|room| room.free_bytes > state_bytes(machine))
    }

    /// The state of the memory, if it has changed and the replica must know.
    fn next_change(&mut self, now: Time, machine: &StateMachine) -> Option<MemoryLeft> {
        let is_idle = self.reported == MemoryLeft::Enough && self.applied == machine.applied();
        if now < self.next_check || is_idle && now < self.next_idle_check {
            return None;
        }
        (self.applied, self.next_idle_check) = (machine.applied(), now + IDLE_CHECK_INTERVAL);
        self.find_tightest(self.limits.look(), state_bytes(machine));
        let left = self.memory_left();
        self.next_check = now + if left == MemoryLeft::Enough { CHECK_INTERVAL } else { SHORT_MEMORY_CHECK_INTERVAL };
        if core::mem::discriminant(&left) == core::mem::discriminant(&self.reported) {
            return None;
        }
        self.reported = left.clone();
        Some(left)
    }

    fn find_tightest(&mut self, used: MemoryUse, state_bytes: u64) {
        let kept_bytes = self.peak.kept_bytes(state_bytes, used.resident_bytes);
        let rooms = used.limits.into_iter().map(|limit| {
            let free_bytes = limit.free_bytes();
            // Kept memory may not fit new entries exactly, so it counts for at most as much as the memory that is
            // certainly free.
            let free_bytes = free_bytes + kept_bytes.min(free_bytes);
            let needed_bytes = limit.spare_bytes.min(NEEDED_BYTES_MIN + self.pending_bytes_max);
            MemoryRoom { limit, free_bytes, needed_bytes }
        });
        self.tightest = rooms.min_by_key(|room| i128::from(room.free_bytes) - i128::from(room.needed_bytes));
    }

    fn memory_left(&self) -> MemoryLeft {
        let Some(MemoryRoom { limit, free_bytes, needed_bytes }) = &self.tightest else { return MemoryLeft::Enough };
        // A node that refuses entries needs a little more to accept them again, so that it does not alternate.
        let is_short = *free_bytes < if self.is_low() { needed_bytes / 4 * 5 } else { *needed_bytes };
        match is_short {
            true if *free_bytes < needed_bytes / 2 => MemoryLeft::Out { because: limit.to_string() },
            true => MemoryLeft::Little { because: limit.to_string() },
            false if *free_bytes < needed_bytes + COPIES * self.pending_bytes_max => {
                MemoryLeft::Limited { pending_bytes_max: needed_bytes / (2 * COPIES) }
            }
            false => MemoryLeft::Enough,
        }
    }
}

impl EventLoop {
    /// Reports to the replica and the peers when there is too little memory for new entries, and when there is enough
    /// again.
    pub(crate) fn note_memory(&mut self) {
        let (now, was_low) = (self.clock.now(), self.memory.is_low());
        let Some(left) = self.memory.next_change(now, self.replica.machine()) else { return };
        match &left {
            MemoryLeft::Little { because } | MemoryLeft::Out { because } => {
                self.log.problem(Level::Warn, MEMORY_SHORT, &format!("not enough memory for new entries: {because}"));
            }
            _ if was_low => self.log.line(Level::Info, "there is enough memory for new entries again"),
            _ => {}
        }
        if was_low != self.memory.is_low() {
            self.transport.report_memory(!was_low);
        }
        self.replica.step(now, wall_ms(), Input::Memory(left));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    /// The state of the memory of a node that may use 160 MiB and uses `used` MiB, of which `state` MiB are its state.
    fn memory_left(monitor: &mut MemoryMonitor, used: u64, state: u64) -> &'static str {
        let limit = MemoryLimit::new(160 * MIB, used * MIB, "it allows");
        monitor.find_tightest(MemoryUse { resident_bytes: used * MIB, limits: vec![limit] }, state * MIB);
        monitor.reported = monitor.memory_left();
        match monitor.reported {
            MemoryLeft::Enough | MemoryLeft::Limited { .. } => "enough",
            MemoryLeft::Little { .. } => "little",
            MemoryLeft::Out { .. } => "out",
        }
    }

    #[test]
    fn new_entries_are_refused_before_memory_runs_out_and_accepted_after_deletions() {
        let mut monitor = MemoryMonitor::new(64 * MIB);
        for (used, state, expected) in [
            (140, 100, "enough"),
            (141, 101, "little"),
            (151, 111, "out"),
            (141, 101, "little"),
            // The process keeps what deletions have freed.
            (141, 97, "little"),
            (141, 90, "enough"),
            (149, 90, "enough"),
            // The process cannot use all of the kept memory, after all.
            (151, 90, "little"),
            (60, 10, "enough"),
        ] {
            assert_eq!(memory_left(&mut monitor, used, state), expected, "{used} MiB in use, {state} of state");
        }
    }

    #[test]
    fn the_tightest_limit_counts_and_needs_no_more_free_memory_than_for_entries_in_flight() {
        let mut monitor = MemoryMonitor::new(64 * MIB);
        let limits = vec![
            MemoryLimit::new(64 * 1024 * MIB, 1024 * MIB, "the machine has"),
            MemoryLimit::new(8 * 1024 * MIB, 7 * 1024 * MIB, "the service may use"),
        ];
        monitor.find_tightest(MemoryUse { resident_bytes: 0, limits }, 0);
        let tightest = monitor.tightest().unwrap();
        assert_eq!((tightest.free_bytes, tightest.needed_bytes), (1024 * MIB, 96 * MIB));
        assert!(!tightest.is_nearly_used_up());
        assert_eq!(monitor.memory_left(), MemoryLeft::Enough);
        monitor.find_tightest(
            MemoryUse { resident_bytes: 0, limits: vec![MemoryLimit::new(1024 * MIB, 800 * MIB, "it may use")] },
            0,
        );
        assert_eq!(monitor.memory_left(), MemoryLeft::Limited { pending_bytes_max: 12 * MIB });
    }
}
