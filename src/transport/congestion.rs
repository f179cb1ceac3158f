//! Congestion control for QUIC: Cubic, with a lower bound for its window on distant links that show no congestion.
//!
//! Cubic takes every loss for congestion. With a round trip of 50 ms and 1 % of random loss, it sends 0.3 MiB/s on a
//! link of any speed. But a full link shows itself in other ways, too: its queue lengthens the round trip, or, if the
//! queue is short, it drops many packets at once. So a second window grows while there is neither sign, and the larger
//! window counts. On a full link the second one vanishes, and other flows compete with plain Cubic.

use core::any::Any;
use core::time::Duration;
use std::sync::Arc;
use std::time::Instant;

use quinn::congestion::{Controller, ControllerFactory, CubicConfig};
use quinn_proto::RttEstimator;

/// Round trip below which only Cubic counts: it recovers quickly there, and a queue is too short to measure.
const DISTANT_FROM: Duration = Duration::from_millis(10);

/// A round trip that is longer than the shortest one by this part of it shows a queue.
const QUEUE_DIVISOR: u32 = 8;

/// Parts of the second window by which it grows in a round without a queue, and shrinks in a round with one.
const GROWTH_DIVISOR: u64 = 4;
const DECAY_DIVISOR: u64 = 6;

/// Largest second window: all that a leader has in flight to one follower.
const CLEAR_WINDOW_BYTES_MAX: u64 = 4 << 20;

/// Share of lost bytes up to which loss may be random, and the number of recent bytes that it refers to.
const RANDOM_LOSS_MAX: f64 = 0.03;
const RECENT_BYTES: f64 = 1e6;

/// Time for which only Cubic counts after a short queue has overflowed.
const CAUTION_TIME: Duration = Duration::from_secs(60);

pub(crate) struct LossTolerance(pub(crate) Arc<CubicConfig>);

impl ControllerFactory for LossTolerance {
    fn build(self: Arc<Self>, now: Instant, mtu: u16) -> Box<dyn Controller> {
        Box::new(TolerantCubic {
            cubic: self.0.clone().build(now, mtu),
            round_began: now,
            clear_window: 0,
            shortest_of_round: Duration::MAX,
            is_distant_and_clear: false,
            loss: 0.0,
            cautious_until: now,
        })
    }
}

struct TolerantCubic {
    cubic: Box<dyn Controller>,
    /// The second window: bytes that the link has carried without a sign of congestion.
    clear_window: u64,
    /// A round ends when a packet is acknowledged that was sent after its beginning.
    round_began: Instant,
    /// Jitter and busy processes delay some packets of a round, but a queue delays all of them.
    shortest_of_round: Duration,
    /// Whether the link is distant, and the last round has shown no queue.
    is_distant_and_clear: bool,
    /// Share of the recent bytes that were lost without a sign of a queue.
    loss: f64,
    cautious_until: Instant,
}

impl Controller for TolerantCubic {
    fn on_ack(&mut self, now: Instant, sent: Instant, bytes: u64, app_limited: bool, rtt: &RttEstimator) {
        // The estimate leaves out the time for which the receiver delays its acknowledgements of sparse packets.
        self.shortest_of_round = self.shortest_of_round.min(now.saturating_duration_since(sent)).min(rtt.get());
        if sent > self.round_began {
            let has_queue = self.shortest_of_round > rtt.min() + rtt.min() / QUEUE_DIVISOR;
            self.is_distant_and_clear = rtt.min() >= DISTANT_FROM && !has_queue;
            (self.round_began, self.shortest_of_round) = (now, Duration::MAX);
            if !self.is_distant_and_clear {
                self.clear_window -= self.clear_window / DECAY_DIVISOR;
            }
        }
        if self.is_distant_and_clear && !app_limited && now >= self.cautious_until {
            self.clear_window = (self.clear_window + bytes / GROWTH_DIVISOR).min(CLEAR_WINDOW_BYTES_MAX);
        }
        self.loss *= 1.0 - bytes as f64 / RECENT_BYTES;
        self.cubic.on_ack(now, sent, bytes, app_limited, rtt);
    }

    fn on_congestion_event(&mut self, now: Instant, sent: Instant, is_persistent: bool, lost_bytes: u64) {
        // Without lost bytes, a router has marked a packet to report congestion.
        if is_persistent || lost_bytes == 0 {
            self.clear_window = 0;
        } else if self.is_distant_and_clear && self.clear_window > self.cubic.window() {
            self.loss += lost_bytes as f64 / RECENT_BYTES;
            if self.loss > RANDOM_LOSS_MAX {
                (self.clear_window, self.loss, self.cautious_until) = (0, 0.0, now + CAUTION_TIME);
            }
        }
        self.cubic.on_congestion_event(now, sent, is_persistent, lost_bytes);
    }

    fn on_mtu_update(&mut self, mtu: u16) {
        self.cubic.on_mtu_update(mtu);
    }

    fn window(&self) -> u64 {
        self.cubic.window().max(self.clear_window)
    }

    fn clone_box(&self) -> Box<dyn Controller> {
        Box::new(TolerantCubic { cubic: self.cubic.clone_box(), ..*self })
    }

    fn initial_window(&self) -> u64 {
        self.cubic.initial_window()
    }

    fn into_any(self: Box<Self>) -> Box<dyn Any> {
        self
    }
}
