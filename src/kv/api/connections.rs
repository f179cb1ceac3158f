//! Why a client has no connection to a node, or has lost it.

use core::net::SocketAddr;
use core::time::Duration;
use std::io;

use super::{Explanation, Reason};

/// Why there is no connection. No request was sent.
#[derive(Debug, thiserror::Error)]
pub enum DialError {
    #[error("cannot resolve {address}")]
    Resolve { address: String, source: io::Error },
    #[error("cannot connect to {address}: {because}")]
    Address { address: SocketAddr, because: String },
    /// The machine answers that nothing listens on the port.
    #[error("nothing listens at {address}")]
    Unreachable { address: SocketAddr },
    #[error("no answer from {address} within {} ms", after.as_millis())]
    Timeout { address: SocketAddr, after: Duration },
    #[error("another node answers at {address}: {because}")]
    WrongNode { address: SocketAddr, because: String },
    /// The node's certificate is not from this cluster, or not valid now.
    #[error("invalid certificate from {address}: {because}")]
    Untrusted { address: SocketAddr, because: Explanation },
    /// The node rejects this client's certificate; another attempt does not help.
    #[error("{address} does not accept this client: {because}")]
    RefusedCertificate { address: SocketAddr, because: Explanation },
    #[error("{address} rejected the connection: {because}")]
    Refused { address: SocketAddr, because: String },
    #[error("the connection to {address} was lost")]
    Lost { address: SocketAddr, source: ConnectionLost },
}

impl DialError {
    /// The node is there, but one side does not trust the other: another attempt does not help.
    pub fn is_denied(&self) -> bool {
        matches!(self, DialError::WrongNode { .. } | DialError::Untrusted { .. } | DialError::RefusedCertificate { .. })
    }

    /// No packet came back: the machine or the network is down, or a firewall drops the packets.
    pub fn is_silence(&self) -> bool {
        matches!(self, DialError::Timeout { .. })
    }

    /// The host name was not found in time.
    pub fn is_late_name(&self) -> bool {
        matches!(self, DialError::Resolve { source, .. } if source.kind() == io::ErrorKind::TimedOut)
    }

    pub fn reason(&self) -> Option<Reason> {
        match self {
            DialError::Untrusted { because, .. } | DialError::RefusedCertificate { because, .. } => because.reason,
            _ => None,
        }
    }

    /// A certificate is valid except for its time: one of the two clocks is wrong, or the certificate has expired.
    pub fn is_about_time(&self) -> bool {
        matches!(self.reason(), Some(Reason::Expired | Reason::Clocks))
    }

    /// Another authority has signed the node's certificate, so the node belongs to another cluster. Or the cluster has
    /// replaced its authority, and this side does not know the new one.
    pub fn is_other_cluster(&self) -> bool {
        matches!(self, DialError::Untrusted { .. }) && !self.is_about_time()
    }

    /// The certificate of the node has expired by the clock of this machine.
    pub fn is_expired(&self) -> bool {
        self.reason() == Some(Reason::Expired)
    }
}

/// Why a connection ended.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConnectionLost {
    #[error("it did not respond for too long")]
    TimedOut,
    /// The node does not know the connection (any more): its process has ended or was restarted, its close was lost,
    /// or the TCP connection was cut. Requests in flight will not be answered.
    #[error("the node's process has ended, or the connection was cut")]
    Reset,
    #[error("the node closed it: {because}")]
    ClosedByNode { because: String },
    #[error("closed by this side")]
    ClosedHere,
    #[error("protocol violation by the node: {because}")]
    Protocol { because: String },
}
