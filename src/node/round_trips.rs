//! Reports the round-trip times to peers, and why this node has handed over its leadership (R154).
//!
//! A busy node reports no round trips. Packets wait for its event loop or its network card, as they would at any leader.

use core::time::Duration;

use raftctl_kv::codec::contacts::Slowness;
use raftctl_observe::Level;
use raftctl_raft::Time;
use raftctl_story::NodeEvent;

use crate::event_loop::EventLoop;

const INTERVAL: Duration = Duration::from_millis(500);

/// A node is busy if its event loop works for more than this part of the time.
const BUSY_DIVISOR: u32 = 3;

/// A node is also busy if it sends and receives more bytes per second. That is most of a link of 100 Mbit/s.
const BUSY_BYTES_PER_SECOND: f64 = 8e6;

/// The counters of the node's load at the last report.
#[derive(Debug, Default)]
pub struct Load {
    at: Time,
    worked: Duration,
    bytes: u64,
}

impl Load {
    fn is_busy_since(&self, before: &Load) -> bool {
        let span = self.at.since(before.at);
        self.worked.saturating_sub(before.worked) > span / BUSY_DIVISOR
            || self.bytes.saturating_sub(before.bytes) as f64 > BUSY_BYTES_PER_SECOND * span.as_secs_f64()
    }
}

impl EventLoop {
    /// Called in every turn, so that it needs no timer.
    pub(crate) fn note_round_trips(&mut self) {
        let at = self.clock.now();
        if at.since(self.counts.load.at) < INTERVAL {
            return;
        }
        let worked = tokio::runtime::Handle::current().metrics().worker_total_busy_duration(0);
        let before =
            core::mem::replace(&mut self.counts.load, Load { at, worked, bytes: self.transport.socket_bytes() });
        self.transport.report_round_trips(self.counts.load.is_busy_since(&before));
    }

    pub(crate) fn note_slowness(&mut self, slowness: Option<Slowness>) {
        self.transport.report_slowness(slowness.is_some());
        if let Some(Slowness { part, own_ms, others_ms, .. }) = slowness {
            let event = NodeEvent::SlowLeader { part: part.word().to_owned(), own_ms, others_ms };
            self.log.line(Level::Warn, &event.to_string());
            self.note_here(event);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_or_traffic_makes_a_node_busy() {
        let is_busy = |worked_ms, bytes| {
            Load { at: Time::from_millis(500), worked: Duration::from_millis(worked_ms), bytes }
                .is_busy_since(&Load::default())
        };
        assert_eq!([is_busy(100, 3_000_000), is_busy(200, 0), is_busy(0, 5_000_000)], [false, true, true]);
    }
}
