//! Responses of the store to requests, the same on every replica.

use super::calls::ProgramAnswer;
use super::kv::Entry;
use super::requests::LeaseId;
use super::users::UsersError;

/// Maximum size of the entries in one response, in bytes; a single entry may be larger. Part of the format: every
/// replica must decide alike whether a request takes effect.
pub const RESPONSE_BYTES_MAX: u64 = 4 << 20;

/// Overhead of an entry in a response, in bytes, which counts in addition to its key and value.
pub const RESPONSE_ENTRY_BYTES: u64 = 64;

/// An error means that nothing of the request took effect.
pub type StoreResult = Result<StoreResponse, StoreError>;

#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum StoreResponse {
    Txn(TxnResponse),
    LeaseGranted {
        id: LeaseId,
        ttl_ms: u64,
    },
    /// The time to live of each lease, in the order of the request; zero for a lease that does not exist.
    LeasesRenewed {
        ttls_ms: Vec<u64>,
    },
    LeaseRevoked,
    Compacted,
    /// The program has run the call, or will run it. `answer` is none in the replicated state, and for a client that
    /// repeats a call whose answer the node no longer keeps.
    Called {
        answer: Option<ProgramAnswer>,
    },
    UsersChanged,
}

#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TxnResponse {
    /// Whether the comparisons held.
    pub succeeded: bool,
    /// One response for each step that ran.
    pub steps: Vec<StepResponse>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum StepResponse {
    Range(RangeResponse),
    /// The entry from before the put, if the client asked for it.
    Put {
        previous: Option<Entry>,
    },
    /// Number of deleted keys, and if the client asked for them the deleted entries, in key order.
    DeleteRange {
        deleted: u64,
        previous: Vec<Entry>,
    },
    Txn(TxnResponse),
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RangeResponse {
    /// Without their values, if the client asked for keys only.
    pub entries: Vec<Entry>,
    /// Whether further entries exist beyond the limit.
    pub more: bool,
    /// Number of keys in the range, regardless of limit and filters.
    pub count: u64,
}

/// Why nothing of a request took effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StoreError {
    #[error("the put keeps the old value or lease, but the key does not exist")]
    KeyNotFound,
    #[error("the lease does not exist")]
    LeaseNotFound,
    #[error("the lease already exists")]
    LeaseExists,
    #[error("the revision is no longer kept; the oldest one is {oldest}")]
    Compacted { oldest: u64 },
    #[error("the revision does not exist yet; the newest one is {newest}")]
    FutureRevision { newest: u64 },
    #[error("a value of {size_bytes} bytes is above the limit of {limit_bytes}")]
    ValueTooLarge { size_bytes: u64, limit_bytes: u64 },
    #[error("the response would be longer than {limit_bytes} bytes")]
    ResponseTooLarge { limit_bytes: u64 },
    #[error(transparent)]
    Users(#[from] UsersError),
}

impl RangeResponse {
    pub(crate) fn new(entries: Vec<Entry>, more: bool, count: u64) -> RangeResponse {
        RangeResponse { entries, more, count }
    }
}

impl TxnResponse {
    pub(crate) fn new(succeeded: bool, steps: Vec<StepResponse>) -> TxnResponse {
        TxnResponse { succeeded, steps }
    }
}
