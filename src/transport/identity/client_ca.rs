//! The CAs of a company, whose certificates count for declared clients. They never certify a node.

use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use serde::{Deserialize, Serialize};
use x509_parser::prelude::{FromDer, X509Certificate};

use super::facts::{authority_text, printable};
use super::files::pem_certificates;
use super::names::name_in;

/// Maximum number of certificates. A bundle of public CAs has more, and must not be trusted by mistake.
const CERTIFICATES_MAX: usize = 16;

/// Each certificate is a trust anchor, whether it is a root or an intermediate CA.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct ClientCa(Vec<CertificateDer<'static>>);

/// One of these CAs, for users.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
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
        }
        self.roots().map(drop).map_err(|error| format!("it has a certificate that TLS cannot use: {error}"))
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

    pub(crate) fn roots(&self) -> Result<RootCertStore, rustls::Error> {
        let mut roots = RootCertStore::empty();
        self.0.iter().try_for_each(|der| roots.add(der.clone()))?;
        Ok(roots)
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
