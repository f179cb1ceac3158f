//! Certificates that their clients may renew.
//!
//! Such a certificate has a second URI, with the issue time of the client's first certificate. Each renewal keeps that
//! time, and a revocation is compared with it. So a revoked client gains nothing from a node that has not heard of the
//! revocation yet.
//!
//! A request asks for the URI with a word in its list of hosts. Clients have no hosts, so older nodes ignore the word.

use raftctl_kv::api::CertifyRequest;
use x509_parser::prelude::{GeneralName, X509Certificate};

use super::facts::CertificateFacts;
use super::marks::{BACKUPS, DECLARED};

/// Word in the hosts of a request for a client's first renewable certificate. A renewal adds `.TIME`.
pub const RENEWABLE: &str = "renewable";

const URI_START: &str = "raftctl-renewable:";

/// The URI for a certificate that is issued at `now_s`; none if `hosts` do not ask for a renewable one.
pub(super) fn uri_for(hosts: &[String], now_s: i64) -> Option<String> {
    let since_s = hosts.iter().find_map(|word| match word.strip_prefix(RENEWABLE)? {
        "" => Some(now_s),
        time => time.strip_prefix('.')?.parse().ok(),
    })?;
    Some(format!("{URI_START}{since_s}"))
}

pub(super) fn since_in(certificate: &X509Certificate<'_>) -> Option<i64> {
    let names = certificate.subject_alternative_name().ok()??;
    names.value.general_names.iter().find_map(|name| match name {
        GeneralName::URI(text) => text.strip_prefix(URI_START)?.parse().ok(),
        _ => None,
    })
}

impl CertificateFacts {
    /// The request for a client's next certificate, which is like this one. `request`: PKCS #10, DER.
    pub fn renewal(&self, request: Vec<u8>) -> CertifyRequest {
        let renewable = self.renewable_since_s.map(|since_s| format!("{RENEWABLE}.{since_s}"));
        let marks = [self.may_back_up.then_some(BACKUPS), self.follows_declaration.then_some(DECLARED)];
        let hosts = renewable.into_iter().chain(marks.into_iter().flatten().map(str::to_owned)).collect();
        CertifyRequest {
            request,
            subject: self.name.subject.limited_path(self.prefixes.as_ref()),
            hosts,
            days: Some(self.valid_days()),
        }
    }

    /// Whether the holder of this certificate may ask for this one without being an admin. A connection may outlast
    /// its certificate, so the time is checked again.
    pub fn may_renew(&self, asked: &CertifyRequest, now: jiff::Timestamp) -> bool {
        self.renewable_since_s.is_some() && now <= self.not_after && *asked == self.renewal(asked.request.clone())
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::ClusterId;

    use super::super::{Authority, ClientRole, Revocations, SigningRequest, Subject};
    use super::*;

    fn issued(hosts: &[String]) -> CertificateFacts {
        let authority = Authority::create("demo", ClusterId(7)).unwrap();
        let subject = Subject::Client { role: ClientRole::Reader, name: "app".to_owned() };
        let chain = authority.sign(&SigningRequest::create().unwrap().der().unwrap(), &subject, hosts, 30).unwrap();
        CertificateFacts::of(&chain[0]).unwrap()
    }

    #[test]
    fn a_client_may_ask_only_for_the_same_again_and_only_in_time() {
        let (own, now) = (issued(&[RENEWABLE.to_owned()]), jiff::Timestamp::now());
        let same = own.renewal(vec![1]);
        assert!(own.may_renew(&same, now));
        assert!(!own.may_renew(&same, own.not_after + jiff::SignedDuration::from_secs(1)));
        for other in [
            CertifyRequest { subject: "admin/app".to_owned(), ..same.clone() },
            CertifyRequest { days: Some(31), ..same.clone() },
            CertifyRequest { days: None, ..same.clone() },
            CertifyRequest { hosts: vec![RENEWABLE.to_owned()], ..same.clone() },
            CertifyRequest { hosts: Vec::new(), ..same.clone() },
        ] {
            assert!(!own.may_renew(&other, now), "{other:?}");
        }
        let plain = issued(&[]);
        assert!(!plain.may_renew(&plain.renewal(vec![1]), now));
    }

    #[test]
    fn a_revocation_covers_renewals_that_come_after_it() {
        let renewed = issued(&[format!("{RENEWABLE}.1000")]);
        assert!(Revocations(vec![("app".to_owned(), 1_000)]).cover(&renewed));
        assert!(!Revocations(vec![("app".to_owned(), 999)]).cover(&renewed));
    }
}
