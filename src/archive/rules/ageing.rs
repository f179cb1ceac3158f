//! How much of an archive may expire in one verification. The limit keeps a wrong clock from expiring all of it.

use super::archiver::Policy;

/// The highest value that `Head::aged_ms` may take next. `snapshot_times` is in the order of the log.
pub(super) fn next_aged_ms(aged_ms: u64, snapshot_times: &[u64], policy: &Policy) -> u64 {
    let stepped_ms = aged_ms.saturating_add(policy.ageing_ms);
    // With steps alone, a cluster that is often stopped would add objects faster than they expire.
    stepped_ms.max(confirmed_ms(snapshot_times, policy).unwrap_or(0))
}

/// The time of the newest snapshot after which the cluster has run for `keep_ms`. Even if that time is wrong, all
/// earlier states have expired.
fn confirmed_ms(snapshot_times: &[u64], policy: &Policy) -> Option<u64> {
    let mut running_ms: u64 = 0;
    for pair in snapshot_times.windows(2).rev() {
        // A longer interval may be a pause, or a jump of the clock.
        let interval_ms = pair[1].abs_diff(pair[0]).min(policy.verify_every_ms);
        // Jumps between the clocks of two leaders cancel each other.
        running_ms = if pair[0] < pair[1] {
            running_ms.saturating_add(interval_ms)
        } else {
            running_ms.saturating_sub(interval_ms)
        };

        if running_ms >= policy.keep_ms {
            return Some(pair[0]);
        }
    }
    None
}
