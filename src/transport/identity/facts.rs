//! The contents of a certificate, for users and for decisions: its holder, its validity, and its issuer.

use std::fmt;
use std::time::Duration;

use data_encoding::HEXLOWER;
use raftctl_kv::state_machine::Prefixes;
use raftctl_raft::ClusterId;
use rustls::pki_types::CertificateDer;
use x509_parser::extensions::ParsedExtension;
use x509_parser::prelude::{FromDer, X509Certificate};

use super::external::{self, External};
use super::lifetimes::link_of;
use super::marks::{self, BACKUPS, DECLARED, MANAGED};
use super::names::{CertificateError, ClientRole, PeerName, Subject, hosts_in, name_of};
use super::statement::Statement;
use super::{BACKDATE_MINUTES, renewable};

/// Bytes of an issuer's hash that a certificate carries.
pub const ISSUER_HASH_BYTES: usize = 20;

/// Maximum number of certificates of a caller that are remembered. TLS accepts six intermediate CAs.
const CHAIN_LENGTH_MAX: usize = 8;

/// Contents of one certificate, none of them secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateFacts {
    pub name: PeerName,
    /// In the usual form: bytes in hexadecimal, with colons.
    pub serial: String,
    pub not_before: jiff::Timestamp,
    pub not_after: jiff::Timestamp,
    /// The first bytes of the issuer's `authority_hash`; zero when the certificate does not name it.
    pub issuer: [u8; ISSUER_HASH_BYTES],
    pub is_authority: bool,
    /// Host names and IP addresses of the holder, without the names that prove which node answers.
    pub hosts: Vec<String>,
    /// For a client that may renew its certificate: the issue time of its first one, in seconds since 1970.
    pub renewable_since_s: Option<i64>,
    /// The only keys that the holder may use; none if it may use all.
    pub prefixes: Option<Prefixes>,
    /// Whether the holder may save backups without being an admin.
    pub may_back_up: bool,
    /// Whether the holder has the rights of its declaration, and not those above.
    pub follows_declaration: bool,
    /// Whether the cluster renews the certificate in a Kubernetes Secret.
    pub is_managed: bool,
    /// Set if raftctl has not issued the certificate. `name` then only describes it, and `ClientRules` finds its holder.
    pub external: Option<Box<External>>,
    /// The clusters that a successor has replaced, in the second certificate of its node.
    pub statement: Statement,
    pub(super) public_key: Vec<u8>,
    pub(super) common_name: String,
}

impl CertificateFacts {
    /// Reads one certificate of raftctl. It does not check the signature.
    pub fn of(certificate: &[u8]) -> Result<CertificateFacts, CertificateError> {
        let (_, parsed) = X509Certificate::from_der(certificate).map_err(|_| CertificateError::Unreadable)?;
        CertificateFacts::of_own(&parsed)
    }

    /// As `of`, also for a client of `cluster` with a certificate of the company's CA. That is every certificate without
    /// a raftctl name, and `ClientVerifier` chooses the CAs by the same rule.
    pub fn of_client(certificate: &[u8], cluster: ClusterId) -> Result<CertificateFacts, CertificateError> {
        let (_, parsed) = X509Certificate::from_der(certificate).map_err(|_| CertificateError::Unreadable)?;
        if name_of(&parsed).is_ok() {
            return CertificateFacts::of_own(&parsed);
        }
        let external = External::of(&parsed);
        let subject = Subject::Client { role: ClientRole::Client, name: external::listed(&external.names) };
        let facts = CertificateFacts::without_rights(&parsed, PeerName { cluster, subject })?;
        Ok(CertificateFacts { follows_declaration: true, external: Some(Box::new(external)), ..facts })
    }

    /// As `of_client`, for the certificates that a caller has sent; none if it has sent none.
    pub fn of_caller(
        chain: &[CertificateDer<'_>],
        cluster: ClusterId,
    ) -> Result<Option<CertificateFacts>, CertificateError> {
        let Some(leaf) = chain.first() else { return Ok(None) };
        let mut facts = CertificateFacts::of_client(leaf, cluster)?;
        if let Some(external) = &mut facts.external {
            external.chain = chain.iter().take(CHAIN_LENGTH_MAX).filter_map(|der| link_of(der)).collect();
        }
        Ok(Some(facts))
    }

    fn of_own(parsed: &X509Certificate<'_>) -> Result<CertificateFacts, CertificateError> {
        let (name, prefixes) = name_of(parsed)?;
        Ok(CertificateFacts {
            prefixes,
            may_back_up: marks::is_in(parsed, BACKUPS),
            follows_declaration: marks::is_in(parsed, DECLARED),
            is_managed: marks::is_in(parsed, MANAGED),
            renewable_since_s: renewable::since_in(parsed),
            statement: Statement::of(parsed),
            ..CertificateFacts::without_rights(parsed, name)?
        })
    }

    fn without_rights(parsed: &X509Certificate<'_>, name: PeerName) -> Result<CertificateFacts, CertificateError> {
        let time = |at: x509_parser::time::ASN1Time| {
            jiff::Timestamp::from_second(at.timestamp()).map_err(|_| CertificateError::Unreadable)
        };
        let common_name = parsed.subject().iter_common_name().next().and_then(|name| name.as_str().ok());
        Ok(CertificateFacts {
            name,
            prefixes: None,
            may_back_up: false,
            follows_declaration: false,
            is_managed: false,
            external: None,
            statement: Statement::default(),
            serial: parsed.raw_serial_as_string(),
            not_before: time(parsed.validity().not_before)?,
            not_after: time(parsed.validity().not_after)?,
            issuer: issuer_in(parsed).unwrap_or_default(),
            is_authority: parsed.is_ca(),
            hosts: hosts_in(parsed),
            renewable_since_s: None,
            public_key: parsed.public_key().subject_public_key.data.to_vec(),
            common_name: common_name.unwrap_or_default().to_owned(),
        })
    }

    /// Whether the authority with this `authority_hash` has signed it.
    pub fn is_issued_by(&self, authority: &[u8; 32]) -> bool {
        authority.starts_with(&self.issuer)
    }

    /// Time until the certificate needs renewal, which is due `before_end` before it expires. A certificate that is not
    /// valid yet was made by a clock that was ahead and has been corrected since. Nodes reject it, so it needs renewal
    /// at once.
    pub fn until_renewal(&self, before_end: jiff::SignedDuration, now: jiff::Timestamp) -> Duration {
        if self.not_before > now {
            return Duration::ZERO;
        }
        Duration::try_from(self.not_after.duration_since(now) - before_end).unwrap_or(Duration::ZERO)
    }

    /// The prefixes as texts; empty if the holder may use all keys.
    pub fn prefix_list(&self) -> Vec<String> {
        self.prefixes.as_ref().map(Prefixes::to_vec).unwrap_or_default()
    }

    /// Number of whole days for which it was issued, at least one.
    pub fn valid_days(&self) -> u32 {
        u32::try_from((self.not_after.as_second() - self.issued_s()) / (24 * 3_600)).unwrap_or(1).max(1)
    }

    /// Issue time in seconds since 1970, by the clock of the issuer.
    pub fn issued_s(&self) -> i64 {
        // It is not known by how much another CA back-dates, and a revocation must cover all that it has issued.
        let backdated_s = if self.external.is_some() { 0 } else { BACKDATE_MINUTES * 60 };
        self.not_before.as_second() + backdated_s
    }

    /// As `issued_s`, but of the first certificate if this one is a renewal.
    pub fn first_issued_s(&self) -> i64 {
        self.issued_s().min(self.renewable_since_s.unwrap_or(i64::MAX))
    }

    /// The holder that the certificate claims, for a message.
    pub fn holder_text(&self) -> String {
        match &self.external {
            Some(external) => format!("{} (issued by {})", external::listed(&external.names), external.issuer),
            None => self.name.subject.to_string(),
        }
    }
}

impl fmt::Display for CertificateFacts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let CertificateFacts { name, serial, not_before, not_after, .. } = self;
        let PeerName { cluster, subject } = name;
        write!(f, "{subject} of cluster {cluster}, valid from {not_before} to {not_after}, serial {serial}")
    }
}

/// As `CertificateFacts::issuer`, for any certificate.
pub(super) fn issuer_of(certificate: &[u8]) -> Option<[u8; ISSUER_HASH_BYTES]> {
    issuer_in(&X509Certificate::from_der(certificate).ok()?.1)
}

/// The one of these CAs that a certificate names as its issuer. It does not check the signature.
pub(crate) fn signer_among<'a, Der: AsRef<[u8]>>(authorities: &'a [Der], certificate: &[u8]) -> Option<&'a Der> {
    let issuer = issuer_of(certificate)?;
    authorities.iter().find(|der| authority_hash(der.as_ref()).is_ok_and(|hash| hash.starts_with(&issuer)))
}

/// As `CertificateFacts::not_after`, for any certificate.
pub(crate) fn expiry_of(certificate: &[u8]) -> Option<jiff::Timestamp> {
    let (_, parsed) = X509Certificate::from_der(certificate).ok()?;
    jiff::Timestamp::from_second(parsed.validity().not_after.timestamp()).ok()
}

fn issuer_in(parsed: &X509Certificate<'_>) -> Option<[u8; ISSUER_HASH_BYTES]> {
    parsed.extensions().iter().find_map(|extension| match extension.parsed_extension() {
        ParsedExtension::AuthorityKeyIdentifier(found) => found.key_identifier.as_ref()?.0.try_into().ok(),
        _ => None,
    })
}

/// A text from a certificate, short and on one line.
pub(super) fn printable(text: &str) -> String {
    const LENGTH_MAX: usize = 120;
    text.chars().take(LENGTH_MAX).map(|sign| if sign.is_control() { '?' } else { sign }).collect()
}

/// Short name of an authority for users. The beginning of its `authority_hash` is enough.
pub fn authority_text(hash: &[u8]) -> String {
    HEXLOWER.encode(&hash[..hash.len().min(4)])
}

/// The hash by which tokens name an authority: SHA-256 of the certificate's SubjectPublicKeyInfo. It stays the same
/// when the certificate is renewed with the same key.
///
/// # Errors
/// The bytes are no certificate.
pub fn authority_hash(certificate: &[u8]) -> Result<[u8; 32], CertificateError> {
    let (_, parsed) = X509Certificate::from_der(certificate).map_err(|_| CertificateError::Unreadable)?;
    let digest = ring::digest::digest(&ring::digest::SHA256, parsed.public_key().raw);
    Ok(digest.as_ref().try_into().expect("SHA-256 has 32 bytes"))
}
