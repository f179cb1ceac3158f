//! Reads: get the state from this node's event loop, and try again while the leader changes or the node is busy.

use core::future::Future;
use core::sync::atomic::{AtomicU64, Ordering};
use core::time::Duration;

use raftctl_etcd_protocol::Failure;
use raftctl_kv::api::Consistency;
use raftctl_node::{StateHandle, StateQueryError, View};
use raftctl_raft::Index;
use tokio::time::{Instant, sleep, timeout};

/// Pauses between attempts while the leader changes, and when there has been no leader for some time.
const RETRY_AFTER: Duration = Duration::from_millis(20);
const LEADERLESS_RETRY_AFTER: Duration = Duration::from_millis(100);

/// Time for which a read waits for a leader: as long as in etcd with its default settings.
const LEADER_WAIT_MAX: Duration = Duration::from_secs(7);

/// Time for which a read of this node's own state waits for a write that this node has acknowledged.
pub const OWN_WRITE_WAIT_MAX: Duration = Duration::from_secs(1);

/// See the top of this file.
pub struct Reads {
    turn: StateHandle,
    written: AtomicU64,
    users_changed: AtomicU64,
}

impl Reads {
    pub fn new(turn: StateHandle) -> Reads {
        Reads { turn, written: AtomicU64::new(0), users_changed: AtomicU64::new(0) }
    }

    /// Notes a write before it is acknowledged to a client.
    pub fn note_written(&self, revision: Index) {
        self.written.fetch_max(revision.0, Ordering::Relaxed);
    }

    /// The highest revision of a write that this node has acknowledged to a client. Reads wait for it, except at a node
    /// that has lagged for so long that they would wait in vain.
    pub fn awaited(&self) -> Index {
        Index(if self.turn.condition.get().is_ready() { self.written.load(Ordering::Relaxed) } else { 0 })
    }

    /// As `note_written`, for a change of users.
    pub fn note_users_changed(&self, at: Index) {
        self.users_changed.fetch_max(at.0, Ordering::Relaxed);
    }

    pub fn users_changed(&self) -> Index {
        Index(self.users_changed.load(Ordering::Relaxed))
    }

    /// Returns the result of `read`. A serializable read sees this node's own state. It first waits, at most for
    /// `OWN_WRITE_WAIT_MAX`, until this state has all writes that this node has acknowledged. Any other read waits
    /// until a leader confirms it. Both wait for a repair of the state, because Patroni leaves only a node that is silent.
    ///
    /// # Errors
    /// There was no leader for `LEADER_WAIT_MAX`, or there are too many requests. The caller may allow less time.
    pub async fn view<T, F>(
        &self,
        is_serializable: bool,
        read: impl Fn(Consistency, Index) -> F,
    ) -> Result<View<T>, Failure>
    where
        F: Future<Output = Result<View<T>, StateQueryError>>,
    {
        let began = Instant::now();
        if is_serializable
            && let Ok(Ok(view)) = timeout(OWN_WRITE_WAIT_MAX, read(Consistency::Stale, self.awaited())).await
        {
            return Ok(view);
        }
        let consistency = if is_serializable { Consistency::Stale } else { Consistency::Linearizable };
        loop {
            match read(consistency, Index(0)).await {
                Ok(view) => return Ok(view),
                Err(error) if is_serializable && error != StateQueryError::Damaged => return Err(failure(error)),
                Err(error) => sleep(pause_after(error, began.elapsed()).ok_or_else(|| failure(error))?).await,
            }
        }
    }
}

/// The pause before a read tries again; none when it gives up.
fn pause_after(error: StateQueryError, waited: Duration) -> Option<Duration> {
    let pause = match error {
        StateQueryError::LeaderChanges | StateQueryError::Busy => RETRY_AFTER,
        StateQueryError::NoLeader | StateQueryError::Damaged => LEADERLESS_RETRY_AFTER,
        _ => return None,
    };
    (waited + pause < LEADER_WAIT_MAX).then_some(pause)
}

/// The error that a client gets.
pub fn failure(error: StateQueryError) -> Failure {
    match error {
        StateQueryError::NoLeader | StateQueryError::LeaderChanges | StateQueryError::Damaged => Failure::NO_LEADER,
        StateQueryError::Busy => Failure::TOO_MANY,
        StateQueryError::Stopping => Failure::STOPPED,
        _ => Failure::TIMED_OUT,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_serializable_read_waits_for_a_repair() {
        let (_node, _setup, service) = crate::testing::serve();
        let attempts = AtomicU64::new(0);
        let read = async |consistency, least| match attempts.fetch_add(1, Ordering::Relaxed) {
            0..3 => Err(StateQueryError::Damaged),
            _ => service.turn.position(consistency, least).await,
        };
        assert!(service.reads.view(true, read).await.is_ok());
    }

    #[test]
    fn a_read_waits_for_the_next_leader_as_long_as_with_etcd() {
        let is_repeated = |error, seconds| pause_after(error, Duration::from_secs(seconds)).is_some();
        for error in [StateQueryError::LeaderChanges, StateQueryError::NoLeader, StateQueryError::Busy] {
            assert!(is_repeated(error, 0) && is_repeated(error, 6) && !is_repeated(error, 7), "{error}");
        }
        assert!(!is_repeated(StateQueryError::TimedOut, 0));
    }
}
