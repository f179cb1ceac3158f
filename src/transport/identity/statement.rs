//! The statement in the second certificate of a successor's node: which clusters it has replaced, and when.

use raftctl_raft::{ClusterId, LogId};
use serde::{Deserialize, Serialize};
use x509_parser::prelude::{GeneralName, X509Certificate};

use super::as_text;

const URI_START: &str = "raftctl-replaces:";

/// Asks the clients of predecessors to renew their certificates, because a CA rotation is about to lock them out.
pub(super) const RENEW_URI: &str = "raftctl-replaces:renew";

/// A cluster that has been replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replaced {
    #[serde(with = "as_text::display")]
    pub cluster_id: ClusterId,
    /// The index and the term of the last entry that its successor has kept.
    pub last: u64,
    pub last_term: u64,
    /// Milliseconds since 1970.
    pub at_ms: u64,
}

/// Empty in all other certificates.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Statement {
    /// The newest last.
    pub replaced: Vec<Replaced>,
    pub asks_for_renewal: bool,
}

impl Replaced {
    pub fn new(cluster_id: ClusterId, kept: LogId, at_ms: u64) -> Replaced {
        Replaced { cluster_id, last: kept.index.0, last_term: kept.term.0, at_ms }
    }

    pub fn kept(&self) -> LogId {
        LogId::new(self.last, self.last_term)
    }

    pub(super) fn uri(&self) -> String {
        let Replaced { cluster_id, last, last_term, at_ms } = self;
        format!("{URI_START}{cluster_id}/{last}/{last_term}/{at_ms}")
    }

    fn parse(uri: &str) -> Option<Replaced> {
        let mut parts = uri.strip_prefix(URI_START)?.split('/');
        let cluster_id = parts.next()?.parse().ok()?;
        let mut number = || parts.next()?.parse().ok();
        Some(Replaced { cluster_id, last: number()?, last_term: number()?, at_ms: number()? })
    }
}

impl Statement {
    pub(super) fn of(certificate: &X509Certificate<'_>) -> Statement {
        let extension = certificate.subject_alternative_name().ok().flatten();
        let mut statement = Statement::default();
        for name in extension.iter().flat_map(|found| &found.value.general_names) {
            if let GeneralName::URI(uri) = name {
                statement.replaced.extend(Replaced::parse(uri));
                statement.asks_for_renewal |= *uri == RENEW_URI;
            }
        }
        statement
    }

    pub fn about(&self, cluster: ClusterId) -> Option<Replaced> {
        self.replaced.iter().find(|replaced| replaced.cluster_id == cluster).copied()
    }

    /// When the cluster of the certificate has begun; zero without a statement.
    pub fn since_ms(&self) -> u64 {
        self.replaced.last().map_or(0, |replaced| replaced.at_ms)
    }
}
