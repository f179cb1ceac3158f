//! What the stop permit and changes of members need from a cluster and from a clock.

use std::time::Duration;

use raftctl_client::view::ClusterView;
use raftctl_client::{Aim, ClientError};
use raftctl_diagnostic::Failure;
use raftctl_kv::api::{Administration, Answer};
use raftctl_kv::state_machine::{Operation, Test};
use raftctl_raft::Index;

/// A cluster and a clock: a `Connection`, or a model whose futures are always ready.
#[expect(async_fn_in_trait, reason = "the futures stay on one thread")]
pub trait Requests {
    /// The time since any fixed moment.
    fn now(&self) -> Duration;

    async fn pause(&mut self, time: Duration);

    /// Asks all members, and waits at most `wait` for silent ones. The voters check their witness first.
    async fn report(&mut self, wait: Duration) -> Result<ClusterView, Failure>;

    /// Reads a key linearizably.
    async fn read(&mut self, key: &str, timeout: Duration) -> Result<Option<StoredValue>, ClientError>;

    /// Applies `operations` to a key in one entry, if `test` holds for the key. The write takes effect at most once.
    async fn write_if(
        &mut self,
        key: &str,
        test: Test,
        operations: Vec<Operation>,
        timeout: Duration,
    ) -> Result<WriteOutcome, ClientError>;

    /// Sends a request about the cluster itself. The permit needs none.
    async fn administer(&mut self, request: Administration, aim: Aim, timeout: Duration)
    -> Result<Answer, ClientError>;
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredValue {
    pub value: Vec<u8>,
    /// The entry that wrote the value.
    pub revision: Index,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteOutcome {
    /// The test held, and this entry has the write.
    Applied(Index),
    TestFailed,
    /// The value exceeds `limits.max_value_size`.
    TooLarge,
}
