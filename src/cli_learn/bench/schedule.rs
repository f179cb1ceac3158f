//! Decides when requests are sent. In a closed loop the next request is sent when an earlier one is answered. In an
//! open loop each request has its time, whether earlier ones are answered or not, and its latency counts from that
//! time: a cluster that stops for a while delays all requests that were due meanwhile, not only those in flight
//! (coordinated omission).
//!
//! Pure: the time is an argument.

use std::time::{Duration, Instant};

/// Time after the end of a run for sending requests that were already due. Those that wait longer are reported as not
/// sent.
pub(super) const GRACE: Duration = Duration::from_secs(1);

/// What to do next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Next {
    /// Send a request now. It was due at this time.
    Due(Instant),
    /// Wait until this time.
    At(Instant),
    /// No more requests.
    Finished,
}

/// The schedule of one connection.
#[derive(Clone, Debug)]
pub(super) struct Schedule {
    end: Option<Instant>,
    /// None for a closed loop.
    open_loop: Option<OpenLoop>,
}

/// Times at equal intervals.
#[derive(Clone, Debug)]
struct OpenLoop {
    first: Instant,
    /// Seconds between two requests.
    step: f64,
    taken: u64,
}

impl Schedule {
    pub(super) fn closed(end: Option<Instant>) -> Schedule {
        Schedule { end, open_loop: None }
    }

    /// The schedule of the connection at `position`: together the connections send `rate` requests per second from
    /// `start` on, in turns.
    pub(super) fn open(start: Instant, end: Option<Instant>, rate: f64, position: u32, connections: u32) -> Schedule {
        let first = start + Duration::from_secs_f64(f64::from(position) / rate);
        Schedule { end, open_loop: Some(OpenLoop { first, step: f64::from(connections) / rate, taken: 0 }) }
    }

    pub(super) fn next(&mut self, now: Instant) -> Next {
        let Some(open_loop) = &mut self.open_loop else {
            return if self.end.is_some_and(|end| now >= end) { Next::Finished } else { Next::Due(now) };
        };
        let time = open_loop.time(open_loop.taken);
        if self.end.is_some_and(|end| time >= end || now >= end + GRACE) {
            return Next::Finished;
        }
        if time > now {
            return Next::At(time);
        }
        open_loop.taken += 1;
        Next::Due(time)
    }

    /// Number of requests that were due before the end, or before `stopped`, and were not sent.
    pub(super) fn not_sent(&self, stopped: Instant) -> u64 {
        let Some(open_loop) = &self.open_loop else { return 0 };
        let until = self.end.map_or(stopped, |end| end.min(stopped));
        let due = until.saturating_duration_since(open_loop.first).as_secs_f64() / open_loop.step;
        (due.ceil() as u64).saturating_sub(open_loop.taken)
    }
}

impl OpenLoop {
    fn time(&self, number: u64) -> Instant {
        self.first + Duration::from_secs_f64(self.step * number as f64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);
    const MILLISECOND: Duration = Duration::from_millis(1);

    /// Takes all requests that are due. Each is answered `service` after it was sent.
    fn take_due(
        schedule: &mut Schedule,
        now: Instant,
        service: Duration,
        latencies: &mut Vec<Duration>,
    ) -> Option<Instant> {
        loop {
            match schedule.next(now) {
                Next::Due(scheduled_at) => latencies.push(now + service - scheduled_at),
                Next::At(time) => return Some(time),
                Next::Finished => return None,
            }
        }
    }

    #[test]
    fn a_stall_of_a_second_makes_a_second_s_worth_of_requests_late() {
        let start = Instant::now();
        let mut schedule = Schedule::open(start, Some(start + 10 * SECOND), 1_000.0, 0, 1);
        let mut latencies = Vec::new();
        let mut now = start;
        while let Some(next) = take_due(&mut schedule, now, MILLISECOND, &mut latencies) {
            // The answer to the last request of the fifth second comes a second late, and no request is sent meanwhile.
            let stalls = now < start + 5 * SECOND && next >= start + 5 * SECOND;
            now = if stalls { next + SECOND } else { next };
        }
        assert_eq!(latencies.len(), 10_000, "none is left out");
        let late = latencies.iter().filter(|latency| **latency > 2 * MILLISECOND).count();
        assert!((990..=1_001).contains(&late), "{late} are late");
        let worst = latencies.iter().max().unwrap();
        assert!((SECOND..SECOND + 2 * MILLISECOND).contains(worst), "{worst:?}");
        let half = latencies.iter().filter(|latency| **latency > SECOND / 2).count();
        assert!((495..=505).contains(&half), "the stall is spread evenly over them: {half}");
    }

    #[test]
    fn connections_take_turns_and_send_as_many_as_the_rate_says() {
        let start = Instant::now();
        let mut times = Vec::new();
        for position in 0..4 {
            let mut schedule = Schedule::open(start, Some(start + SECOND), 100.0, position, 4);
            while let Next::Due(time) = schedule.next(start + SECOND) {
                times.push(time);
            }
            assert_eq!(schedule.not_sent(start + SECOND), 0);
        }
        times.sort_unstable();
        assert_eq!(times.len(), 100);
        for pair in times.windows(2) {
            let apart = pair[1] - pair[0];
            assert!(apart.abs_diff(10 * MILLISECOND) < Duration::from_micros(1), "{apart:?}");
        }
    }

    #[test]
    fn due_requests_are_sent_until_the_grace_period_ends_and_then_count_as_not_sent() {
        let start = Instant::now();
        let end = start + SECOND;
        let mut schedule = Schedule::open(start, Some(end), 10.0, 0, 1);
        assert_eq!(schedule.next(start), Next::Due(start));
        assert!(matches!(schedule.next(start), Next::At(time) if time > start));
        assert!(matches!(schedule.next(end + GRACE / 2), Next::Due(time) if time < end));
        assert_eq!(schedule.next(end + GRACE), Next::Finished);
        assert_eq!(schedule.not_sent(end + GRACE), 8);
        assert_eq!(schedule.not_sent(start + SECOND / 2), 3, "nothing is due after a stop");
    }

    #[test]
    fn a_closed_loop_sends_at_once_until_the_end() {
        let start = Instant::now();
        let mut schedule = Schedule::closed(Some(start + SECOND));
        assert_eq!(schedule.next(start), Next::Due(start));
        assert_eq!(schedule.next(start + SECOND), Next::Finished);
        assert_eq!(schedule.not_sent(start + SECOND), 0);
        assert_eq!(Schedule::closed(None).next(start + SECOND), Next::Due(start + SECOND));
    }
}
