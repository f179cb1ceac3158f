//! Why a client has no connection to a node, or has lost it.

use core::net::SocketAddr;
use core::time::Duration;
use std::io;

/// End of every reason that a wrong clock may have caused.
pub const COMPARE_CLOCKS: &str = "compare the clocks of both machines";

/// Start of the reason for a certificate that has expired by the local clock.
pub const EXPIRED: &str = "expired: ";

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
    Untrusted { address: SocketAddr, because: String },
    /// The node rejects this client's certificate; another attempt does not help.
    #[error("{address} does not accept this client: {because}")]
    RefusedCertificate { address: SocketAddr, because: String },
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

    /// What is wrong with the certificate of one side; none if the error is about something else.
    pub fn certificate_problem(&self) -> Option<CertificateProblem> {
        match self {
            DialError::Untrusted { because, .. } | DialError::RefusedCertificate { because, .. } => {
                Some(CertificateProblem::of_reason(because))
            }
            _ => None,
        }
    }

    /// A certificate is valid except for its time: one of the two clocks is wrong, or the certificate has expired.
    pub fn is_about_time(&self) -> bool {
        self.certificate_problem().is_some_and(|problem| problem != CertificateProblem::Other)
    }

    /// Another authority has signed the node's certificate, so the node belongs to another cluster. Or the cluster has
    /// replaced its authority, and this side does not know the new one.
    pub fn is_other_cluster(&self) -> bool {
        matches!(self, DialError::Untrusted { .. }) && !self.is_about_time()
    }

    /// The certificate of the node has expired by the clock of this machine.
    pub fn is_expired(&self) -> bool {
        matches!(self, DialError::Untrusted { .. }) && self.certificate_problem() == Some(CertificateProblem::Expired)
    }
}

/// Why a certificate is refused, as far as clients act on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CertificateProblem {
    /// It has expired by the clock of this machine.
    Expired,
    /// It is not valid yet by the clock of this machine, or not valid now by that of the other side.
    Time,
    Other,
}

impl CertificateProblem {
    /// The meaning of the reason for a refused certificate. No other code looks at that text.
    pub fn of_reason(because: &str) -> CertificateProblem {
        if because.starts_with(EXPIRED) {
            CertificateProblem::Expired
        } else if because.ends_with(COMPARE_CLOCKS) {
            CertificateProblem::Time
        } else {
            CertificateProblem::Other
        }
    }
}

/// Whether this reason for a refused certificate is about the time.
pub fn is_about_time(because: &str) -> bool {
    CertificateProblem::of_reason(because) != CertificateProblem::Other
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
