//! Stores outside the cluster: S3, Google Cloud Storage and Azure Blob Storage.
//!
//! The witness keeps one `object` in such a store, and the continuous backup keeps a `folder`. Both go through `client`,
//! which lets the crate `object_store` build and sign each request. `login` chooses the credentials, and `http` moves the
//! bytes. Pods also use `http`, for the API of Kubernetes.

#![forbid(unsafe_code)]

pub mod address;
mod client;
mod connections;
pub mod credentials;
pub mod folder;
pub mod http;
mod listing;
mod login;
pub mod object;
pub mod place;
mod proxy;
mod recipients;
mod refusal;
pub mod tls;

use core::time::Duration;

use raftctl_system::threads::Threads;
use tokio::time::timeout;

pub use login::CredentialsCopy;
pub use login::command::share_terminal_with_logins;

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

impl StoreError {
    pub(crate) fn misconfigured(because: impl Into<String>, fix: impl Into<String>) -> StoreError {
        StoreError::Misconfigured { because: because.into(), fix: fix.into() }
    }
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
    static THREADS: Threads = Threads::new("store", 128).kept();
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
