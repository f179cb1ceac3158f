//! Revoked certificates of clients.

use raftctl_raft::Config;

use super::external::External;
use super::facts::CertificateFacts;
use super::names::Subject;

const EXTERNAL_START: &str = "client_ca:";

/// Names of clients, and the issue time up to which their certificates are refused, in seconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Revocations(pub Vec<(String, i64)>);

impl Revocations {
    pub fn of(config: &Config) -> Revocations {
        Revocations(config.trust.revoked.iter().map(|one| (one.name.clone(), one.issued_until_s)).collect())
    }

    /// The entry for a `certificate_name`. No client has such a name, so it covers only certificates of `client_ca`.
    pub fn entry_for_external(certificate_name: &str) -> String {
        format!("{EXTERNAL_START}{certificate_name}")
    }

    /// Whether any name in a certificate of `client_ca` was revoked. That must outlast a new name for the client.
    pub(super) fn cover_external(&self, external: &External, issued_s: i64) -> bool {
        let mut later = self.0.iter().filter(|(_, until_s)| issued_s <= *until_s);
        later.any(|(entry, _)| external.has_name(entry.strip_prefix(EXTERNAL_START).unwrap_or(entry)))
    }

    /// Whether this is a client's certificate that was revoked.
    pub fn cover(&self, facts: &CertificateFacts) -> bool {
        let Subject::Client { name, .. } = &facts.name.subject else { return false };
        self.cover_name(name, facts.issued_s(), facts.renewable_since_s)
    }

    /// As `cover`, for a certificate of this name with these times.
    pub fn cover_name(&self, name: &str, issued_s: i64, renewable_since_s: Option<i64>) -> bool {
        let issued_s = issued_s.min(renewable_since_s.unwrap_or(i64::MAX));
        self.0.iter().any(|(refused, until_s)| refused == name && issued_s <= *until_s)
    }
}
