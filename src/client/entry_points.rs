//! The addresses at which this process has looked for a cluster, and how far away the cluster is.
//!
//! `ClientOptions` has one address for each member. That cannot express a second port forward to the same member, or
//! one that is down at the start. So the first contact records them here for all later clients.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use raftctl_raft::ClusterId;

/// Maximum number of addresses; the oldest is forgotten first.
const ENTRY_POINTS_MAX: usize = 64;

/// Round trips for a relayed connection and its first answer, which need six, and the limit of their time.
const ANSWER_ROUND_TRIPS: u32 = 12;
const ANSWER_TIME_MAX: Duration = Duration::from_secs(10);

struct EntryPoint {
    cluster: ClusterId,
    address: String,
    /// None until a node has answered there.
    round_trip: Option<Duration>,
}

pub(crate) fn record(cluster: ClusterId, address: &str, round_trip: Option<Duration>) {
    let mut all = all();
    all.retain(|one| one.cluster != cluster || one.address != address);
    all.push_front(EntryPoint { cluster, address: address.to_owned(), round_trip });
    all.truncate(ENTRY_POINTS_MAX);
}

pub(crate) fn addresses(cluster: ClusterId) -> Vec<String> {
    all().iter().filter(|one| one.cluster == cluster).map(|one| one.address.clone()).collect()
}

/// Time within which a member can answer through a relay. A shorter wait would take it for silent.
pub(crate) fn answer_time(cluster: ClusterId) -> Duration {
    let shortest = all().iter().filter(|one| one.cluster == cluster).filter_map(|one| one.round_trip).min();
    (shortest.unwrap_or_default() * ANSWER_ROUND_TRIPS).min(ANSWER_TIME_MAX)
}

fn all() -> MutexGuard<'static, VecDeque<EntryPoint>> {
    static ALL: Mutex<VecDeque<EntryPoint>> = Mutex::new(VecDeque::new());
    ALL.lock().unwrap_or_else(PoisonError::into_inner)
}
