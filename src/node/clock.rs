//! The node's clock for every decision, which never goes back.
//!
//! It also counts while the machine sleeps. A leader's lease is measured with it, so a leader that has slept
//! finds its lease ended (R99). It does not count while the host pauses a virtual machine: `raft.lease_reads` is not
//! meant for such machines.

use core::time::Duration;
use std::time::Instant;

use raftctl_raft::Time;
use raftctl_system::clock::since_boot;

/// Time since the node started, including sleep of the machine. It starts at one hour, not zero, so that "an election
/// timeout ago" can be expressed right after the start.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    started: Duration,
}

/// The time at which the node started.
const ORIGIN: Time = Time::from_millis(3_600_000);

impl Clock {
    pub fn start() -> Clock {
        Clock { started: since_boot() }
    }

    pub fn now(&self) -> Time {
        ORIGIN + since_boot().saturating_sub(self.started)
    }

    /// Time since the machine was booted, which is the same for all nodes on it.
    pub fn since_boot_at(&self, time: Time) -> Duration {
        self.started + time.since(ORIGIN)
    }

    /// The time for a timer of the runtime that must fire when `now` returns `time`. Such timers stop while the machine
    /// sleeps.
    pub fn instant_of(&self, time: Time) -> Instant {
        Instant::now() + time.since(self.now())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_never_goes_back_and_timers_fire_at_the_given_time() {
        let clock = Clock::start();
        let before = clock.now();
        let due = before + Duration::from_secs(3_600);
        let wait = clock.instant_of(due) - Instant::now();
        assert!(wait <= Duration::from_secs(3_600) && wait > Duration::from_secs(3_500), "{wait:?}");
        assert!(clock.now() >= before && before >= ORIGIN);
        assert!(clock.instant_of(before) <= Instant::now(), "a timer for a past time fires at once");
        assert!(clock.since_boot_at(before) <= since_boot() && clock.since_boot_at(ORIGIN) == clock.started);
    }
}
