//! The words for requests that the store has refused.

use raftctl_client::{ListingError, NotDone};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::state_machine::StoreError;

use crate::errors::{failure, unexpected_answer};

/// The failure for a request that the store has refused.
pub fn refused(what: &str, error: StoreError) -> Failure {
    let failed = |code| Failure::new(code, format!("{what} failed and had no effect")).because(&error);
    match error {
        StoreError::LeaseNotFound => failed(Code::UnknownLease).fix(raftctl("leases list")),
        StoreError::Users(_) => failed(Code::PermissionDenied)
            .cause("the lease has keys outside the prefixes of this identity")
            .fix(("use a lease of your own: ", raftctl("leases grant").with("30s"))),
        StoreError::LeaseExists => failed(Code::ConditionFailed).fix("omit the ID to get a new one"),
        StoreError::Compacted { oldest } => {
            failed(Code::Compacted).fix(format!("use revision {oldest} or a later one, or read the current state"))
        }
        StoreError::FutureRevision { .. } => failed(Code::Usage).fix("wait for a revision with --at-least"),
        StoreError::ValueTooLarge { .. } => failed(Code::TooLarge),
        _ => failed(Code::Inapplicable).exit(Exit::Failed),
    }
}

/// The failure for a read, or for a request about leases, that was not done.
pub fn not_done(what: &str, why: NotDone) -> Failure {
    match why {
        NotDone::Store(error) => refused(what, error),
        _ => unexpected_answer(what),
    }
}

/// The failure for a listing that has ended early.
pub fn not_listed(what: &str, error: ListingError) -> Failure {
    match error {
        ListingError::Client(error) => failure(what, &error),
        ListingError::Store(error) => refused(what, error),
        ListingError::StateLost { .. } => Failure::new(Code::Compacted, format!("{what} is incomplete"))
            .because(&error)
            .fix(("run it again; ", raftctl("status"), " shows whether the nodes are healthy")),
    }
}
