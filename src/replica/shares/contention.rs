//! Knows whether several identities use a node.

use core::time::Duration;

use raftctl_raft::Time;

/// Time for which an identity counts as present after a request. A flood must already be held back when the next
/// request of a quiet client arrives.
const PRESENT_FOR: Duration = Duration::from_secs(15);

#[derive(Debug, Default)]
pub struct Contention {
    latest_name: String,
    latest_until: Time,
    /// Until when any other identity is present.
    other_until: Time,
}

impl Contention {
    /// Renewals of leases count as an identity of their own, so that they do not wait behind their owner's flood.
    pub const RENEWALS: &str = "(renewals)";

    pub fn note(&mut self, now: Time, name: &str) {
        if self.latest_name != name {
            name.clone_into(&mut self.latest_name);
            self.other_until = self.latest_until;
        }
        self.latest_until = now + PRESENT_FOR;
    }

    pub fn exists(&self, now: Time) -> bool {
        now < self.other_until
    }
}
