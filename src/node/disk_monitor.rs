//! The event loop's view of the free disk space. The journal's thread checks it whenever it allocates more. The event
//! loop checks it as well, because other programs may fill the disk or free space while the node writes nothing, and
//! nodes that share a disk should notice at about the same time.

use core::time::Duration;
use std::io;
use std::sync::Arc;

use raftctl_raft::Time;
use raftctl_replica::Input;
use raftctl_storage::disk_space::{DiskSpace, SpaceThresholds};

/// Interval between two checks by the event loop.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// The event loop's view of `DiskSpace`.
pub struct DiskMonitor {
    shared: Arc<DiskSpace>,
    /// Whether the replica knows that there is too little space for new entries.
    is_low: bool,
    /// Whether the replica knows that there is too little space even for deletions.
    is_out: bool,
    checked_at: Time,
}

impl DiskMonitor {
    pub fn new(shared: Arc<DiskSpace>) -> DiskMonitor {
        DiskMonitor { shared, is_low: false, is_out: false, checked_at: Time::default() }
    }

    pub fn is_low(&self) -> bool {
        self.is_low
    }

    /// Free bytes that the node needs to accept new entries.
    pub fn needed_bytes(&self) -> u64 {
        self.shared.needed_bytes()
    }

    /// Whether a snapshot of this size would soon no longer fit, so that it is better taken now.
    pub fn is_tight_for(&self, bytes: u64) -> bool {
        self.shared.is_tight_for(bytes)
    }

    /// Sets the maximum size of the entries in flight, in bytes.
    pub fn set_pending_bytes_max(&self, bytes: u64) {
        self.shared.set_thresholds(SpaceThresholds::of(bytes));
    }

    /// The next change of the disk state, as an input for the replica. Call this until it returns none.
    ///
    /// # Errors
    /// The free space cannot be read; then nothing has changed.
    pub fn next_change(&mut self, now: Time) -> io::Result<Option<Input>> {
        if now >= self.checked_at + CHECK_INTERVAL {
            self.checked_at = now;
            self.shared.look()?;
        }
        let (is_low, is_out) = (self.shared.is_low(), self.shared.is_out());
        if core::mem::replace(&mut self.is_low, is_low) != is_low {
            return Ok(Some(Input::DiskLow(is_low)));
        }
        let has_changed = core::mem::replace(&mut self.is_out, is_out) != is_out;
        Ok(has_changed.then_some(Input::DiskOut(is_out)))
    }
}
