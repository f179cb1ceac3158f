//! A clock that never goes back, and goes on while the machine sleeps, and the wall clock.
//!
//! `Instant` stops during that sleep, on Linux and on macOS. So it is right for timeouts between processes of one
//! machine, which sleep together, and wrong for whatever another machine gives away meanwhile, such as a lease.

use core::time::Duration;
use std::ops::{Add, Sub};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use rustix::time::clock_gettime;

use crate::linux::CLOCK_WITH_SLEEP;

/// A time by this clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Moment(Duration);

impl Moment {
    pub fn now() -> Moment {
        Moment(since_boot())
    }

    /// The form in which other processes of this machine can compare it with `since_boot()`.
    pub fn since_boot(self) -> Duration {
        self.0
    }

    pub fn saturating_duration_since(self, earlier: Moment) -> Duration {
        self.0.saturating_sub(earlier.0)
    }

    /// The time for a timer of the runtime that must fire at this moment. It fires later if the machine sleeps before.
    pub fn to_instant(self) -> Instant {
        Instant::now() + self.saturating_duration_since(Moment::now())
    }
}

impl Add<Duration> for Moment {
    type Output = Moment;

    fn add(self, time: Duration) -> Moment {
        Moment(self.0 + time)
    }
}

impl Sub<Duration> for Moment {
    type Output = Moment;

    fn sub(self, time: Duration) -> Moment {
        Moment(self.0.saturating_sub(time))
    }
}

/// Time since the machine was booted, including sleep. It is the same for all processes.
pub fn since_boot() -> Duration {
    let now = clock_gettime(CLOCK_WITH_SLEEP);
    let seconds = u64::try_from(now.tv_sec).expect("the time since boot is positive");
    let nanos = u32::try_from(now.tv_nsec).expect("the kernel keeps nanoseconds below a second");
    let time = Duration::new(seconds, nanos);
    // macOS computes this clock from the wall clock, and may set both at the same time.
    if cfg!(target_os = "linux") { time } else { never_earlier(time) }
}

/// The latest time that any thread has seen.
fn never_earlier(time: Duration) -> Duration {
    static LATEST_NS: AtomicU64 = AtomicU64::new(0);
    let now_ns = u64::try_from(time.as_nanos()).unwrap_or(u64::MAX);
    Duration::from_nanos(LATEST_NS.fetch_max(now_ns, Ordering::Relaxed).max(now_ns))
}

/// Milliseconds since 1970 by the wall clock, which can go back; 0 when it stands before that.
pub fn wall_ms() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clock_goes_on_and_never_back() {
        let (before, hour) = (Moment::now(), Duration::from_secs(3_600));
        assert!(Moment::now() >= before && Moment::now() < before + hour);
        let wait = (before + hour).to_instant() - Instant::now();
        assert!(wait <= hour && wait > hour / 2, "{wait:?}");
        assert!((before - hour).to_instant() <= Instant::now());
        let latest = never_earlier(Duration::from_secs(9));
        assert_eq!(never_earlier(Duration::from_secs(5)), latest);
    }
}
