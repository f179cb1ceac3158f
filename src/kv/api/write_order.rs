//! Lets a client send a write before the writes that must precede it have their answers.
//!
//! The client numbers the attempts that it sends, and names those that a write must follow. The leader accepts the write
//! only if it has accepted all of those from the same connection in the same term. They then precede it in the leader's
//! log, and so in every log that has it. The log itself does not record the order.

use core::ops::Range;
use std::collections::VecDeque;

/// Maximum number of attempts that one write may follow. A transaction has up to this many conditions and steps.
pub const PREDECESSORS_MAX: usize = 256;

/// Maximum number of separate ranges of attempts that a leader remembers for one connection. Each refused write ends a
/// range. A write that follows a forgotten attempt is refused, and its client sends it again.
const RANGES_MAX: usize = 64;

/// The place of one attempt among the writes of its client.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WriteOrder {
    pub attempt: u64,
    /// The earlier attempts that must precede this one in the log.
    pub after: Vec<u64>,
}

/// The attempts that a leader has accepted from one connection.
#[derive(Clone, Debug, Default)]
pub struct AcceptedWrites {
    ranges: VecDeque<Range<u64>>,
}

impl AcceptedWrites {
    /// Accepts a write, unless one of its predecessors is missing.
    #[must_use]
    pub fn accept(&mut self, order: &WriteOrder) -> bool {
        if !order.after.iter().all(|earlier| self.ranges.iter().rev().any(|range| range.contains(earlier))) {
            return false;
        }
        let end = order.attempt.saturating_add(1);
        match self.ranges.back_mut().filter(|last| last.end == order.attempt) {
            Some(last) => last.end = end,
            None => self.ranges.push_back(order.attempt..end),
        }
        if self.ranges.len() > RANGES_MAX {
            self.ranges.pop_front();
        }
        true
    }
}
