//! How much of an archive may expire in one verification. The limit keeps a wrong clock from expiring all of it.

use super::archiver::Policy;

/// The highest value that `Head::aged_ms` may take next.
///
/// Pauses between snapshots do not count against the limit. Otherwise a cluster that is often stopped would add
/// objects faster than they expire.
pub(super) fn next_aged_ms(aged_ms: u64, mut snapshot_times: Vec<u64>, policy: &Policy) -> u64 {
    // The clock that began the archive may have been far behind.
    let aged_ms = aged_ms.max(snapshot_times.first().copied().unwrap_or(0));
    let mut next_ms = aged_ms.saturating_add(policy.ageing_ms);
    snapshot_times.sort_unstable();
    for pair in snapshot_times.windows(2) {
        // A pause matters when it expires, which is `keep_ms` after it happened.
        let begin_ms = pair[0].saturating_add(policy.verify_every_ms).saturating_add(policy.keep_ms).max(aged_ms);
        let end_ms = pair[1].saturating_add(policy.keep_ms);
        if begin_ms <= next_ms {
            next_ms = next_ms.saturating_add(end_ms.saturating_sub(begin_ms));
        }
    }
    next_ms
}
