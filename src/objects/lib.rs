//! Stores outside the cluster: an S3 client, the small HTTP client below it, and the files with their credentials.
//!
//! The witness keeps one object in such a store, and the continuous backup keeps many. Pods use the HTTP client for the
//! API of Kubernetes.

#![forbid(unsafe_code)]

pub mod address;
pub mod credentials;
pub mod http;
mod proxy;
pub mod s3;

use core::time::Duration;

use raftctl_system::threads::Threads;
use tokio::time::timeout;

/// Why a request to a store has failed. The text continues a sentence that names the store.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    #[error("does not answer: {0}")]
    Unreachable(String),
    #[error("cannot be used: {0}")]
    Unusable(String),
    #[error("refuses access: {0}")]
    Refused(String),
    #[error("cannot be read: {0}")]
    Unreadable(String),
    #[error("cannot be trusted: {0}")]
    Untrustworthy(String),
    /// A cause that the store has recognised, with the step that removes it.
    #[error("cannot be used: {because}")]
    Misconfigured { because: String, fix: String },
}

/// What a store has under a name.
#[derive(Clone, Debug)]
pub struct ObjectVersion {
    /// Distinguishes this version from all others.
    pub mark: String,
    pub text: Vec<u8>,
}

/// Does work on files that may take for ever, such as those on a share that has gone away.
pub async fn on_own_thread<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, StoreError> {
    static THREADS: Threads = Threads::new("witness", 128);
    let outcome = THREADS.call(work).map_err(|error| StoreError::Unusable(error.to_string()))?;
    outcome.await.ok_or_else(|| StoreError::Unusable("a thread panicked".to_owned()))
}

/// Fails a request that takes longer than `time_max`.
pub async fn within<T, E: From<StoreError>>(
    time_max: Duration,
    request: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    let silent = || StoreError::Unreachable(format!("no answer within {} s", time_max.as_secs()));
    timeout(time_max, request).await.unwrap_or_else(|_| Err(silent().into()))
}
