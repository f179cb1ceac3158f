//! Errors of calls: gRPC's code and a text. Clients compare the texts that begin with `etcdserver: `, so these are
//! exactly those of etcd. Texts that begin with `raftctl: ` are for users.

use std::borrow::Cow;

use raftctl_kv::state_machine::{StoreError, UsersError};

/// The codes of gRPC that are used here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u16)]
pub enum Code {
    Unknown = 2,
    InvalidArgument = 3,
    NotFound = 5,
    PermissionDenied = 7,
    ResourceExhausted = 8,
    FailedPrecondition = 9,
    OutOfRange = 11,
    Unimplemented = 12,
    Unavailable = 14,
    Unauthenticated = 16,
}

impl Code {
    /// The name of the code in gRPC.
    pub const fn word(self) -> &'static str {
        match self {
            Code::Unknown => "UNKNOWN",
            Code::InvalidArgument => "INVALID_ARGUMENT",
            Code::NotFound => "NOT_FOUND",
            Code::PermissionDenied => "PERMISSION_DENIED",
            Code::ResourceExhausted => "RESOURCE_EXHAUSTED",
            Code::FailedPrecondition => "FAILED_PRECONDITION",
            Code::OutOfRange => "OUT_OF_RANGE",
            Code::Unimplemented => "UNIMPLEMENTED",
            Code::Unavailable => "UNAVAILABLE",
            Code::Unauthenticated => "UNAUTHENTICATED",
        }
    }

    /// The name of the code as programs written in Go print it.
    pub fn name(self) -> String {
        raftctl_observe::etcd_metrics::go_name(self.word())
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    pub code: Code,
    pub text: Cow<'static, str>,
}

impl Failure {
    pub const NO_KEY: Failure = Failure::of(Code::InvalidArgument, "etcdserver: key is not provided");
    pub const BAD_SORTING: Failure = Failure::of(Code::InvalidArgument, "etcdserver: invalid sort option");
    pub const TOO_LARGE: Failure = Failure::of(Code::InvalidArgument, "etcdserver: request is too large");
    pub const RESPONSE_TOO_LARGE: Failure = Failure::of(
        Code::InvalidArgument,
        "raftctl: the response would be too large, so nothing was changed: name fewer keys, or omit prev_kv",
    );
    pub const PREVIOUS_VALUES_LOST: Failure =
        Failure::of(Code::Unknown, "raftctl: the keys were deleted, but their previous values are not available");
    /// Error for a put that keeps the old value or lease of a missing key, and for an empty step of a transaction.
    pub const KEY_NOT_FOUND: Failure = Failure::of(Code::InvalidArgument, "etcdserver: key not found");
    pub const VALUE_GIVEN: Failure = Failure::of(Code::InvalidArgument, "etcdserver: value is provided");
    pub const LEASE_GIVEN: Failure = Failure::of(Code::InvalidArgument, "etcdserver: lease is provided");
    pub const TOO_MANY_STEPS: Failure =
        Failure::of(Code::InvalidArgument, "etcdserver: too many operations in txn request");
    pub const DUPLICATE_KEY: Failure =
        Failure::of(Code::InvalidArgument, "etcdserver: duplicate key given in txn request");
    pub const DENIED: Failure = Failure::of(Code::PermissionDenied, "etcdserver: permission denied");
    pub const LEASE_NOT_FOUND: Failure = Failure::of(Code::NotFound, "etcdserver: requested lease not found");
    pub const LEASE_EXISTS: Failure = Failure::of(Code::FailedPrecondition, "etcdserver: lease already exists");
    pub const TTL_TOO_LARGE: Failure = Failure::of(Code::OutOfRange, "etcdserver: too large lease TTL");
    pub const NO_USERS: Failure = Failure::of(Code::FailedPrecondition, "etcdserver: authentication is not enabled");
    pub const WRONG_PASSWORD: Failure =
        Failure::of(Code::InvalidArgument, "etcdserver: authentication failed, invalid user ID or password");
    pub const NO_PASSWORD_USER: Failure = Failure::of(
        Code::InvalidArgument,
        "etcdserver: authentication failed, password was given for no password user",
    );
    pub const INVALID_TOKEN: Failure = Failure::of(Code::Unauthenticated, "etcdserver: invalid auth token");
    pub const NO_USER_NAME: Failure = Failure::of(Code::InvalidArgument, "etcdserver: user name is empty");
    pub const NO_PERMISSION_GIVEN: Failure = Failure::of(Code::InvalidArgument, "etcdserver: permission not given");
    pub const NOT_LEADER: Failure = Failure::of(Code::FailedPrecondition, "etcdserver: not leader");
    pub const BAD_TRANSFEREE: Failure = Failure::of(Code::FailedPrecondition, "etcdserver: bad leader transferee");
    /// The lease of the waiting client has ended.
    pub const LOCK_LOST: Failure = Failure::of(Code::Unknown, "mutex: session is expired");
    pub const NOT_ELECTED: Failure = Failure::of(Code::Unknown, "election: not leader");
    pub const NOBODY_ELECTED: Failure = Failure::of(Code::Unknown, "election: no leader");
    /// After exactly this text, etcd's Go client repeats even a write. So the call must have no effect, now or later.
    pub const RETRY: Failure = Failure::of(Code::Unavailable, "there is no connection available");
    pub const NO_LEADER_KEY: Failure = Failure::of(Code::Unknown, "\"leader\" field must be provided");
    pub const NO_SPACE: Failure = Failure::of(Code::ResourceExhausted, "etcdserver: mvcc: database space exceeded");
    pub const QUOTA_EXCEEDED: Failure = Failure::of(
        Code::ResourceExhausted,
        "raftctl: quota exceeded: this client must delete keys, or get a larger quota",
    );
    pub const TOO_MANY: Failure = Failure::of(Code::ResourceExhausted, "etcdserver: too many requests");
    pub const COMPACTED: Failure =
        Failure::of(Code::OutOfRange, "etcdserver: mvcc: required revision has been compacted");
    pub const FUTURE: Failure =
        Failure::of(Code::OutOfRange, "etcdserver: mvcc: required revision is a future revision");
    pub const NOT_CAPABLE: Failure = Failure::of(Code::FailedPrecondition, "etcdserver: not capable");
    pub const NO_LEADER: Failure = Failure::of(Code::Unavailable, "etcdserver: no leader");
    /// The write may or may not have taken effect.
    pub const TIMED_OUT: Failure = Failure::of(Code::Unavailable, "etcdserver: request timed out");
    pub const DAMAGED: Failure =
        Failure::of(Code::Unavailable, "the state of this member is damaged; try again later, or ask another member");
    pub const STOPPED: Failure = Failure::of(Code::Unavailable, "etcdserver: server stopped");

    /// The error for a write that had no effect.
    pub fn of_store(error: &StoreError) -> Failure {
        match error {
            StoreError::KeyNotFound => Failure::KEY_NOT_FOUND,
            StoreError::LeaseNotFound => Failure::LEASE_NOT_FOUND,
            StoreError::LeaseExists => Failure::LEASE_EXISTS,
            StoreError::Compacted { .. } => Failure::COMPACTED,
            StoreError::FutureRevision { .. } => Failure::FUTURE,
            StoreError::ValueTooLarge { .. } => Failure::TOO_LARGE,
            StoreError::ResponseTooLarge { .. } => Failure::RESPONSE_TOO_LARGE,
            StoreError::Users(error) => Failure::of_users(*error),
            later => Failure::garbled(&later.to_string()),
        }
    }

    /// The error for a change of users that had no effect, and for a call that a user may not make.
    pub fn of_users(error: UsersError) -> Failure {
        let (code, text) = match error {
            UsersError::Denied => return Failure::DENIED,
            UsersError::UserEmpty => return Failure::NO_USER_NAME,
            UsersError::TooLarge => return Failure::exhausted(&error.to_string()),
            UsersError::NoRootUser => (Code::FailedPrecondition, "etcdserver: root user does not exist"),
            UsersError::NoRootRole => (Code::FailedPrecondition, "etcdserver: root user does not have root role"),
            UsersError::UserExists => (Code::FailedPrecondition, "etcdserver: user name already exists"),
            UsersError::UserNotFound => (Code::FailedPrecondition, "etcdserver: user name not found"),
            UsersError::RoleExists => (Code::FailedPrecondition, "etcdserver: role name already exists"),
            UsersError::RoleNotFound => (Code::FailedPrecondition, "etcdserver: role name not found"),
            UsersError::RoleEmpty => (Code::InvalidArgument, "etcdserver: role name is empty"),
            UsersError::RoleNotGranted => (Code::FailedPrecondition, "etcdserver: role is not granted to the user"),
            UsersError::PermissionNotGranted => {
                (Code::FailedPrecondition, "etcdserver: permission is not granted to the role")
            }
            UsersError::Invalid => (Code::InvalidArgument, "etcdserver: invalid auth management"),
        };
        Failure::of(code, text)
    }

    const fn of(code: Code, text: &'static str) -> Failure {
        Failure { code, text: Cow::Borrowed(text) }
    }

    /// The error for an unsupported method; `instead` names the alternative.
    pub fn missing(instead: &str) -> Failure {
        Failure { code: Code::Unimplemented, text: format!("raftctl: {instead}").into() }
    }

    /// The error for a malformed request.
    pub fn garbled(because: &str) -> Failure {
        Failure { code: Code::InvalidArgument, text: format!("raftctl: {because}").into() }
    }

    /// The error when too many calls or too much memory are in use.
    pub fn exhausted(because: &str) -> Failure {
        Failure { code: Code::ResourceExhausted, text: format!("raftctl: {because}").into() }
    }

    pub fn answer_too_large(limit_bytes: usize) -> Failure {
        let text = format!("raftctl: the response is larger than {} MiB: set a limit", limit_bytes >> 20);
        Failure { code: Code::ResourceExhausted, text: text.into() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Programs that were written for etcd compare these texts and codes.
    #[test]
    fn a_write_without_effect_has_an_error_of_etcds_own() {
        let (size_bytes, limit_bytes) = (2, 1);
        let rows = [
            (StoreError::KeyNotFound, Code::InvalidArgument, "key not found"),
            (StoreError::LeaseNotFound, Code::NotFound, "lease not found"),
            (StoreError::LeaseExists, Code::FailedPrecondition, "already exists"),
            (StoreError::Compacted { oldest: 7 }, Code::OutOfRange, "compacted"),
            (StoreError::FutureRevision { newest: 7 }, Code::OutOfRange, "future revision"),
            (StoreError::ValueTooLarge { size_bytes, limit_bytes }, Code::InvalidArgument, "too large"),
        ];
        for (error, code, ending) in rows {
            let failure = Failure::of_store(&error);
            assert!(failure.text.starts_with("etcdserver: ") && failure.text.ends_with(ending), "{failure:?}");
            assert_eq!(failure.code, code, "{failure:?}");
        }
    }
}
