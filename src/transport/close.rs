//! Why connections end: the codes with which a node or client closes them, and the reasons that users read.

use core::fmt;

use quinn::{ApplicationClose, Connection, ConnectionError, VarInt};
use raftctl_kv::api::{Explanation, Reason};

use crate::validity;

/// Longest wait for the close that follows the end of a stream and carries its reason.
pub(crate) const CLOSE_REASON_WAIT: core::time::Duration = core::time::Duration::from_secs(1);

/// Application close codes; `docs/internals/wire.md` lists them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CloseCode {
    /// This process is stopping.
    Stopping,
    /// The sender has no more requests.
    Done,
    /// The hello was not acceptable: another cluster, version, data directory, or no such peer.
    Refused,
    /// A message whose sender is not the certificate's node, or which is not for this node.
    WrongSender,
    /// Bytes that break the protocol.
    Protocol,
    /// A newer connection between the same two nodes, for the same purpose, takes over.
    Replaced,
    /// A limit on connections is reached.
    Busy,
    /// Answers were left unread for too long.
    Unread,
    /// The other side was removed from the cluster.
    Removed,
    /// Another copy of the other side's data directory has taken its place for good.
    Outdated,
    /// Another copy of the other side's data directory runs now.
    Copied,
    /// A node with many clients has reset the stream of an unused connection, and the client has not closed it.
    Unused,
}

impl CloseCode {
    pub(crate) const fn number(self) -> u32 {
        match self {
            CloseCode::Stopping => 0,
            CloseCode::Done => 1,
            CloseCode::Refused => 2,
            CloseCode::WrongSender => 3,
            CloseCode::Protocol => 4,
            CloseCode::Replaced => 5,
            CloseCode::Busy => 6,
            CloseCode::Unread => 7,
            CloseCode::Removed => 8,
            CloseCode::Outdated => 9,
            CloseCode::Copied => 10,
            CloseCode::Unused => 11,
        }
    }
}

pub(crate) fn close(connection: &Connection, code: CloseCode, because: &str) {
    connection.close(VarInt::from_u32(code.number()), because.as_bytes());
}

/// The reason that goes with `CloseCode::Replaced`.
pub(crate) const REPLACED: &str = "replaced by a newer connection";

/// The reason that goes with `CloseCode::Removed`. Both sides show it to users, so it does not name a node.
pub(crate) const REMOVED: &str = "removed from the cluster";

/// How the removed node words that reason.
pub(crate) const OWN_REMOVAL: &str = "this node was removed from the cluster";

pub(crate) fn is_code(close: &ApplicationClose, code: CloseCode) -> bool {
    close.error_code == VarInt::from_u32(code.number())
}

/// Whether the other side has closed because this node was removed.
pub(crate) fn says_removed(error: &ConnectionError) -> bool {
    matches!(error, ConnectionError::ApplicationClosed(close) if is_code(close, CloseCode::Removed))
}

/// Whether the other side has closed before the handshake because it is overloaded.
pub(crate) fn says_busy(error: &ConnectionError) -> bool {
    /// CONNECTION_REFUSED of RFC 9000.
    const REFUSED: u64 = 2;
    matches!(error, ConnectionError::ConnectionClosed(close) if u64::from(close.error_code) == REFUSED)
}

/// The end of a connection as a clause for users: `it was silent for too long`.
pub(crate) struct EndReason<'a>(pub(crate) &'a ConnectionError);

impl fmt::Display for EndReason<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            ConnectionError::TimedOut => f.write_str("it did not respond for too long"),
            // The peer was restarted, or gave up the connection while this process was paused.
            ConnectionError::Reset => f.write_str("it no longer knows this connection"),
            ConnectionError::LocallyClosed => f.write_str("this side closed the connection"),
            error if says_removed(error) => f.write_str(OWN_REMOVAL),
            ConnectionError::ApplicationClosed(close) if close.reason.is_empty() => {
                write!(f, "it closed the connection (code {})", close.error_code)
            }
            ConnectionError::ApplicationClosed(close) => {
                write!(f, "it closed the connection: {}", String::from_utf8_lossy(&close.reason))
            }
            error if says_busy(error) => f.write_str("it has too many connections; try again"),
            error => match alert(error) {
                Some(alert) => write!(f, "it rejected our certificate or protocol: {alert}"),
                None => match error {
                    ConnectionError::TransportError(error) if !error.reason.is_empty() => f.write_str(&error.reason),
                    other => write!(f, "{other}"),
                },
            },
        }
    }
}

/// The TLS alert with which the other side refused the handshake; none when it ended for another reason.
pub(crate) fn alert(error: &ConnectionError) -> Option<Explanation> {
    let ConnectionError::ConnectionClosed(close) = error else {
        return None;
    };
    let code = u64::from(close.error_code);
    let text = match code.checked_sub(0x100).filter(|alert| *alert < 0x100)? {
        42 => "bad certificate",
        43 => "unsupported certificate",
        44 => "certificate revoked",
        45 => {
            let text = format!("certificate expired, or not valid yet, by its clock; {}", validity::COMPARE_CLOCKS);
            return Some(Reason::Clocks.because(text));
        }
        46 => "certificate unknown",
        48 => "certificate from an unknown CA",
        49 => "access denied",
        51 => "invalid certificate signature",
        70 => "unsupported protocol version",
        116 => "a certificate is required",
        120 => "no common application protocol",
        _ => "the handshake failed",
    };
    Some(text.into())
}

/// Why this side refused the other's certificate during the handshake; none when it ended for another reason.
pub(crate) fn distrust(error: &ConnectionError) -> Option<Explanation> {
    rustls_error(error).map(|reason| validity::explain_times(reason, true))
}

/// The same in the words of rustls.
pub(crate) fn rustls_error(error: &ConnectionError) -> Option<&str> {
    let ConnectionError::TransportError(error) = error else {
        return None;
    };
    (0x100..0x200).contains(&u64::from(error.code)).then_some(&error.reason)
}

/// Whether the certificate at the other end is valid, but belongs to another node than the one that was dialled.
pub(crate) fn names_another(error: &ConnectionError) -> bool {
    // After a trip through QUIC this text is all that is left of the rustls error. A test checks it.
    rustls_error(error).is_some_and(|because| because.contains("not valid for name"))
}
