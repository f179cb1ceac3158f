//! The errors that a caller of the client gets instead of an answer, sorted by what each says about the request.
//!
//! The one distinction that matters: `Unknown` means the write may or may not take effect, now or later; everything
//! else means it certainly did not and will not.

use core::time::Duration;
use std::sync::Arc;

use raftctl_kv::api::{ChangeProblem, DialError, Explanation, Reason};
use raftctl_kv::codec::client::request_bytes_max;

/// Why a request has no answer.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ClientError {
    /// Nothing was applied and nothing will be: safe to try again. Reads that ran out of time end here too.
    #[error("{0}")]
    Unavailable(#[source] Cause),
    /// The write was sent, and no answer will ever tell whether it took effect (R106): it had no session, or its
    /// deadline passed or its session ended before an answer came (R111).
    #[error("the outcome is unknown: {0}")]
    Unknown(#[source] Cause),
    /// Several sessions in a row ended before this write took effect. Nothing was applied and nothing will be.
    #[error("the session expired before the write was accepted")]
    SessionExpired,
    /// No member can be used: one side rejects the other's certificate, or another node answers at the address. Nothing
    /// was applied.
    #[error("no member accepts this client: {0}")]
    Denied(#[source] Cause),
    #[error("the key has {size_bytes} bytes; the maximum is {limit_bytes}")]
    KeyTooLarge { size_bytes: u64, limit_bytes: u64 },
    #[error("{}", too_large(*size_bytes, *limit_bytes))]
    ValueTooLarge { size_bytes: u64, limit_bytes: u64 },
    /// The cluster no longer keeps these changes, only those of `oldest` and later revisions.
    #[error("only changes from revision {oldest} on are available")]
    Compacted { oldest: u64 },
    /// The node did not understand the request, or the request makes no sense. Nothing was applied.
    #[error("{because}")]
    Invalid { because: Explanation },
    /// The cluster knows this client, and its certificate does not allow this request. Nothing was applied.
    #[error("{because}")]
    Forbidden { because: Explanation },
    /// The requested change of members or settings was not made.
    #[error("{because}")]
    Unchanged { problem: ChangeProblem, because: Explanation },
}

/// The last thing that happened to a request that has no answer.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Cause {
    #[error("no member knows of a leader")]
    NoLeader,
    #[error("it timed out before it could be sent")]
    TooLate,
    #[error("{node} did not answer within {}", rounded(*waited))]
    Silent { node: String, waited: Duration },
    #[error("cannot reach {node}: {source}")]
    Unreachable {
        node: String,
        #[source]
        source: Arc<DialError>,
    },
    #[error("the connection to {node} was closed while the request was in flight: {because}")]
    ConnectionLost { node: String, because: String },
    #[error("{node} lost its leadership while the request was in flight")]
    LeadershipLost { node: String },
    #[error("{node} has too many pending requests")]
    Busy { node: String },
    #[error("the disk of {node}, the leader, is nearly full")]
    DiskFull { node: String },
    #[error("{node} is not the leader, and the client only uses this node")]
    PinnedToFollower { node: String },
    #[error("{node} rejected the request for now: {because}")]
    Refused { node: String, because: Explanation },
    #[error("the cluster no longer has the response to this write")]
    Discarded,
    #[error("the session expired before an answer came")]
    SessionExpired,
    #[error("the first attempt was never answered, and the last one failed: {because}")]
    RefusedLater { because: String },
    #[error("the request was cancelled")]
    Cancelled,
    #[error("the client was stopped")]
    Stopped,
}

/// The time in milliseconds, without further digits.
fn rounded(time: Duration) -> String {
    let millis = u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    format!("{:?}", Duration::from_millis(millis))
}

/// Names the limit that was exceeded: that of a value, or that of a whole request. A transaction may be too long
/// although each of its values is short enough.
fn too_large(size_bytes: u64, limit_bytes: u64) -> String {
    let whole_bytes_max = request_bytes_max(limit_bytes);
    match size_bytes > whole_bytes_max {
        true => format!(
            "the request has {size_bytes} bytes; the maximum is {whole_bytes_max}, and {limit_bytes} for each value"
        ),
        false => format!("the value has {size_bytes} bytes; the maximum is {limit_bytes}"),
    }
}

impl ClientError {
    /// True only if the request certainly had no effect and a repetition may succeed.
    pub fn may_retry(&self) -> bool {
        matches!(self, ClientError::Unavailable(_) | ClientError::SessionExpired)
    }

    /// Why a node has refused a request that had no effect, as far as programs act on it.
    pub fn reason(&self) -> Option<Reason> {
        match self {
            ClientError::Unavailable(Cause::Refused { because, .. })
            | ClientError::Invalid { because }
            | ClientError::Forbidden { because }
            | ClientError::Unchanged { because, .. } => because.reason,
            ClientError::Denied(Cause::Unreachable { source, .. }) => source.reason(),
            _ => None,
        }
    }

    /// Whether a write was refused because there is not enough memory for a state that grows.
    pub fn lacks_memory(&self) -> bool {
        self.reason() == Some(Reason::Memory)
    }

    /// This error, changed for a write whose earlier attempt may have been applied.
    pub fn after_a_lost_attempt(self) -> ClientError {
        match self {
            ClientError::Unavailable(cause) | ClientError::Denied(cause) | ClientError::Unknown(cause) => {
                ClientError::Unknown(cause)
            }
            ClientError::SessionExpired => ClientError::Unknown(Cause::SessionExpired),
            ClientError::KeyTooLarge { .. }
            | ClientError::ValueTooLarge { .. }
            | ClientError::Compacted { .. }
            | ClientError::Forbidden { .. }
            | ClientError::Unchanged { .. }
            | ClientError::Invalid { .. } => ClientError::Unknown(Cause::RefusedLater { because: self.to_string() }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_for_a_request_that_is_too_long_does_not_call_it_a_value() {
        let limit_bytes = 3 << 19;
        let text = |size_bytes| ClientError::ValueTooLarge { size_bytes, limit_bytes }.to_string();
        assert_eq!(text(limit_bytes + 1), "the value has 1572865 bytes; the maximum is 1572864");
        let transaction = text(3 * limit_bytes);
        assert!(transaction.starts_with("the request has 4718592 bytes"), "{transaction}");
        assert!(transaction.contains("1572864 for each value"), "{transaction}");
    }
}
