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
        running_ms = running_ms.saturating_add(pair[1].saturating_sub(pair[0]).min(policy.verify_every_ms));
        if running_ms >= policy.keep_ms {
            return Some(pair[0]);
        }
    }
    None
}
