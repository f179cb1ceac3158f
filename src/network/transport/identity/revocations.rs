//! Revoked certificates of clients.

use super::facts::CertificateFacts;
use super::names::Subject;
use crate::raft::Config;

/// Names of clients, and the issue time up to which their certificates are refused, in seconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Revocations(pub Vec<(String, i64)>);

impl Revocations {
    pub fn of(config: &Config) -> Revocations {
        Revocations(config.trust.revoked.iter().map(|one| (one.name.clone(), one.issued_until_s)).collect())
    }

    /// Whether this is a client's certificate that was revoked.
    pub fn cover(&self, facts: &CertificateFacts) -> bool {
        let Subject::Client { name, .. } = &facts.name.subject else { return false };
        let issued_s = facts.issued_s().min(facts.renewable_since_s.unwrap_or(i64::MAX));
        self.0.iter().any(|(refused, until_s)| refused == name && issued_s <= *until_s)
    }
}
