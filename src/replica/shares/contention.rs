//! Knows whether several identities use a node.

use core::time::Duration;

use raftctl_raft::Time;

/// Time for which an identity counts as present after a request. A flood must already be held back when the next
/// request of a quiet client arrives.
const PRESENT_FOR: Duration = Duration::from_secs(15);

/// The requests that must keep to their window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limited {
    Nothing,
    /// One identity is present, and it renews leases. Those renewals must not wait behind its own writes.
    Writes,
    Everything,
}

#[derive(Debug, Default)]
pub struct Contention {
    latest_name: String,
    latest_until: Time,
    /// Until when any other identity is present.
    other_until: Time,
    renewals_until: Time,
}

impl Contention {
    pub fn note_renewal(&mut self, now: Time) {
        self.renewals_until = now + PRESENT_FOR;
    }

    pub fn note(&mut self, now: Time, name: &str) {
        if self.latest_name != name {
            name.clone_into(&mut self.latest_name);
            self.other_until = self.latest_until;
        }
        self.latest_until = now + PRESENT_FOR;
    }

    pub fn limited(&self, now: Time) -> Limited {
        if now < self.other_until {
            Limited::Everything
        } else if now < self.renewals_until {
            Limited::Writes
        } else {
            Limited::Nothing
        }
    }
}
