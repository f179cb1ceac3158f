//! Finds out which nodes answer at the addresses that a user has given.

use std::time::{Duration, Instant};

use raftctl_client::{Endpoint, IdentifyError};
use raftctl_transport::identity::Identity;

/// Time for an endpoint to say which node it is.
pub(super) const IDENTIFY_TIMEOUT: Duration = Duration::from_secs(5);

/// Pause before an endpoint is asked again.
const IDENTIFY_PAUSE: Duration = Duration::from_millis(250);

/// Asks who answers at an address, at least once. Within a time limit that the user has set, the node or a port forward
/// may still start.
pub(super) async fn identify_until(
    end: Instant,
    identity: &Identity,
    address: &str,
) -> Result<(Endpoint, Option<Vec<Endpoint>>), IdentifyError> {
    let mut time = IDENTIFY_TIMEOUT;
    loop {
        let answer = raftctl_client::identify_with_members(identity.clone(), address, time).await;
        time = time.min(end.saturating_duration_since(Instant::now() + IDENTIFY_PAUSE));
        if time < IDENTIFY_PAUSE || !answer.as_ref().is_err_and(|error| !error.is_denied()) {
            return answer;
        }
        tokio::time::sleep(IDENTIFY_PAUSE).await;
    }
}
