//! Finds the cost that each busy identity may have under way.
//!
//! No fixed size suits both a local disk and members on other continents. So the window follows the latency, as in
//! delay-based congestion control: it grows until requests take about twice as long as with the smallest window.

use core::time::Duration;

use raftctl_kv::api::clients::REQUEST_COST_BYTES;
use raftctl_raft::Time;

/// Interval at which the window returns to its smallest size, to measure the latency without a queue again.
const PROBE_EVERY: Duration = Duration::from_secs(10);

/// Latency that is allowed in addition, so that noise does not keep the window of a fast node small.
const SLACK: Duration = Duration::from_millis(2);

/// Smallest number of requests whose mean latency changes the window.
const SAMPLES_MIN: u32 = 4;

#[derive(Clone, Copy, Debug)]
pub struct WindowLimits {
    cost_min: u64,
    cost_max: u64,
}

impl Default for WindowLimits {
    fn default() -> WindowLimits {
        WindowLimits { cost_min: 256 * REQUEST_COST_BYTES, cost_max: 64 << 20 }
    }
}

impl WindowLimits {
    /// Limits that a few requests reach.
    pub fn tiny() -> WindowLimits {
        WindowLimits { cost_min: 2 * REQUEST_COST_BYTES, cost_max: 8 * REQUEST_COST_BYTES }
    }
}

#[derive(Debug)]
pub(super) struct Window {
    limits: WindowLimits,
    size: u64,
    probed: Time,
    /// The lowest mean latency of a round since the probe.
    base: Duration,
    round: Round,
}

/// The requests that have begun and ended with the present size.
#[derive(Debug, Default)]
struct Round {
    began: Time,
    count: u32,
    cost: u64,
    latency_sum: Duration,
}

impl Window {
    pub(super) fn new(limits: WindowLimits) -> Window {
        Window { limits, size: limits.cost_min, probed: Time::default(), base: Duration::MAX, round: Round::default() }
    }

    pub(super) fn size(&mut self, now: Time) -> u64 {
        if now >= self.probed + PROBE_EVERY {
            *self = Window { probed: now, round: Round { began: now, ..Round::default() }, ..Window::new(self.limits) };
        }
        self.size
    }

    pub(super) fn note(&mut self, began: Time, now: Time, cost: u64) {
        let round = &mut self.round;
        if began < round.began {
            return;
        }
        round.count += 1;
        round.cost += cost;
        round.latency_sum += now.since(began);
        if round.count < SAMPLES_MIN || round.cost < self.size {
            return;
        }
        let latency = round.latency_sum / round.count;
        self.base = self.base.min(latency);
        let fitting = u128::from(self.size) * (2 * self.base + SLACK).as_nanos() / latency.as_nanos().max(1);
        let next = u64::try_from(fitting).unwrap_or(u64::MAX).clamp(self.size / 2, self.size * 2);
        self.size = next.clamp(self.limits.cost_min, self.limits.cost_max);
        self.round = Round { began: now, ..Round::default() };
    }
}
