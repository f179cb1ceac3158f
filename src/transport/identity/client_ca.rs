//! The CAs of a company, whose certificates count for declared clients. They never certify a node.

use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use serde::{Deserialize, Serialize};
use x509_parser::prelude::{FromDer, X509Certificate};
use x509_parser::public_key::PublicKey;

use super::facts::{authority_text, printable};
use super::files::pem_certificates;
use super::names::name_in;
use crate::client_verifier::SUPPORTED_KEYS;

/// Maximum number of certificates. A bundle of public CAs has more, and must not be trusted by mistake.
const CERTIFICATES_MAX: usize = 16;

/// Each certificate is a trust anchor, whether it is a root or an intermediate CA.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct ClientCa(Vec<CertificateDer<'static>>);

/// One of these CAs, for users.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientCaFacts {
    /// Its subject, such as `CN=Example Root`.
    pub subject: String,
    /// The beginning of the SHA-256 of its certificate.
    pub fingerprint: String,
    /// The hash of its key, which stays when the CA is renewed.
    pub key: [u8; 32],
    pub not_after: jiff::Timestamp,
}

impl ClientCa {
    /// Reads the certificates in a PEM text, and ignores everything else. Their order does not matter.
    ///
    /// # Errors
    /// A sentence that says what is wrong with the text.
    pub fn from_pem(text: &str) -> Result<ClientCa, String> {
        let certificates: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
        let mut certificates = certificates.map_err(|error| format!("it is not valid PEM: {error}"))?;
        certificates.sort_by(|first, second| first[..].cmp(&second[..]));
        certificates.dedup();
        Ok(ClientCa(certificates))
    }

    pub fn pem(&self) -> String {
        String::from_utf8(pem_certificates(&self.0)).expect("PEM is ASCII")
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// # Errors
    /// A sentence that says why one of the certificates cannot be a CA for clients.
    pub fn validate(&self) -> Result<(), String> {
        if self.0.len() > CERTIFICATES_MAX {
            return Err(format!("it has {} certificates, and the limit is {CERTIFICATES_MAX}", self.0.len()));
        }
        for der in &self.0 {
            let (_, parsed) = X509Certificate::from_der(der).map_err(|_| "it has a damaged certificate")?;
            let subject = printable(&parsed.subject().to_string());
            if name_in(der).is_ok() {
                return Err(format!("{subject} is a certificate of raftctl, and a cluster trusts only its own"));
            }
            // Old roots have version 1, which cannot say that they are CAs.
            let is_old_root = parsed.extensions().is_empty() && parsed.subject() == parsed.issuer();
            if !parsed.is_ca() && !is_old_root {
                return Err(format!("{subject} is not a CA"));
            }
            let is_supported = match parsed.public_key().parsed() {
                Ok(PublicKey::EC(point)) => [256, 384].contains(&point.key_size()),
                Ok(PublicKey::RSA(key)) => key.key_size() >= 2_048,
                _ => true,
            };
            if !is_supported {
                return Err(format!("the key of {subject} is not supported; {SUPPORTED_KEYS}"));
            }
        }
        let mut roots = RootCertStore::empty();
        let added = self.0.iter().try_for_each(|der| roots.add(der.clone()));
        added.map_err(|error| format!("it has a certificate that TLS cannot use: {error}"))
    }

    pub fn facts(&self) -> Vec<ClientCaFacts> {
        let facts = |der: &CertificateDer<'_>| {
            let (_, parsed) = X509Certificate::from_der(der).ok()?;
            Some(ClientCaFacts {
                subject: printable(&parsed.subject().to_string()),
                fingerprint: authority_text(ring::digest::digest(&ring::digest::SHA256, der).as_ref()),
                key: super::authority_hash(der).ok()?,
                not_after: jiff::Timestamp::from_second(parsed.validity().not_after.timestamp()).ok()?,
            })
        };
        self.0.iter().filter_map(facts).collect()
    }

    /// Whether a certificate of `issuer`, which `former` has accepted, may still be accepted. If `issuer` is an
    /// intermediate CA, its root is not known, so any CA that stays may be it.
    pub fn may_keep(&self, issuer: &str, former: &ClientCa) -> bool {
        let (next, former) = (self.facts(), former.facts());
        let is_direct = former.iter().any(|authority| authority.subject == issuer);
        let mut candidates = former.iter().filter(|authority| !is_direct || authority.subject == issuer);
        candidates.any(|authority| next.iter().any(|kept| kept.key == authority.key))
    }

    pub(crate) fn certificates(&self) -> &[CertificateDer<'static>] {
        &self.0
    }
}

impl core::fmt::Display for ClientCaFacts {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "{} ({})", self.subject, self.fingerprint)
    }
}

impl From<ClientCa> for String {
    fn from(authorities: ClientCa) -> String {
        authorities.pem()
    }
}

impl TryFrom<String> for ClientCa {
    type Error = String;

    fn try_from(text: String) -> Result<ClientCa, String> {
        ClientCa::from_pem(&text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::company::Company;

    #[test]
    fn a_certificate_is_lost_with_its_ca_even_if_another_one_replaces_it() {
        let (old, new) = (Company::new().root(), Company::new().root());
        let both = ClientCa::from_pem(&(old.pem() + &new.pem())).unwrap();
        for issuer in ["CN=Root", "CN=Issuing"] {
            assert!(both.may_keep(issuer, &old));
            assert!(!new.may_keep(issuer, &old) && !ClientCa::default().may_keep(issuer, &old));
        }
    }
}
