//! The spare CA, with which a successor proves itself to the clients and nodes of the clusters that it has replaced.
//!
//! It can certify only servers, so its holder cannot enter a cluster. `docs/internals/successors.md` has the design.

use std::fmt;

use raftctl_raft::ClusterId;
use rcgen::{
    BasicConstraints, CertificateParams, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
    SubjectPublicKeyInfo,
};
use rustls::pki_types::CertificateDer;
use serde::{Deserialize, Serialize};
use time::OffsetDateTime;
use x509_parser::prelude::{FromDer, X509Certificate};

use super::facts::{authority_hash, expiry_of, issuer_of, signer_among};
use super::names::CertificateError;
use super::parameters::{AUTHORITY_VALID_DAYS, certificate_params};
use super::request::new_key;
use super::statement::Replaced;
use super::{IdentityError, as_text};

/// Maximum number of clusters whose clients one spare CA serves. Each adds a certificate to the chain, and Java accepts five
/// intermediate CAs.
pub const PREDECESSORS_MAX: usize = 4;

/// Maximum number of clusters in a statement, which also names those that the chain skips.
const REPLACED_MAX: usize = 12;

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpareCa {
    /// PKCS #8 in PEM.
    key: String,
    /// Its certificate, and then one for the CA of each replaced cluster, which the next cluster has signed.
    #[serde(with = "as_text::certificates")]
    chain: Vec<Vec<u8>>,
    /// Empty until a successor uses it.
    replaced: Vec<Replaced>,
    /// Whether the next successor leaves the CA of the present cluster out of the chain.
    #[serde(default)]
    skips_holder: bool,
    /// Further certificates for the keys in the chain, from later CAs. With one of them, the chain can skip a CA whose
    /// successor is lost, too.
    #[serde(default, with = "as_text::certificates")]
    shortcuts: Vec<Vec<u8>>,
    /// The host names and IP addresses of the replaced clusters, the newest first.
    #[serde(default)]
    pub(super) hosts: Vec<String>,
}

impl SpareCa {
    pub(super) fn create(authority: &Issuer<'_, KeyPair>) -> Result<SpareCa, IdentityError> {
        let key = new_key()?;
        let certificate =
            for_servers("raftctl spare CA", BasicConstraints::Constrained(0)).signed_by(&key, authority)?;
        let chain = vec![certificate.der().to_vec()];
        Ok(SpareCa {
            key: key.serialize_pem(),
            chain,
            replaced: Vec::new(),
            skips_holder: false,
            shortcuts: Vec::new(),
            hosts: Vec::new(),
        })
    }

    pub(super) fn has_expired(&self, now: jiff::Timestamp) -> bool {
        self.chain.iter().any(|der| expiry_of(der).is_none_or(|expiry| expiry < now))
    }

    /// Lets the CA at the top of the chain certify each key below it.
    pub(super) fn with_shortcuts(mut self, top: &Issuer<'_, KeyPair>) -> Result<SpareCa, IdentityError> {
        for (position, certificate) in self.chain.iter().enumerate().rev().skip(1) {
            let constraints =
                if position == 0 { BasicConstraints::Constrained(0) } else { BasicConstraints::Unconstrained };
            self.shortcuts.push(certify_again(certificate, constraints, top)?);
        }
        Ok(self)
    }

    /// The position in the chain of the certificate that one of these CAs has signed.
    pub(super) fn position_of(&self, authorities: &[Vec<u8>]) -> Option<usize> {
        self.chain.iter().position(|der| signer_among(authorities, der).is_some())
    }

    /// The spare CA whose chain leaves out the CA that has signed at this position. None without a shortcut, which
    /// clusters of 0.4.0 have not made.
    pub(super) fn skipping(&self, position: usize) -> Option<SpareCa> {
        let Some(above) = self.chain.get(position + 1) else {
            return Some(SpareCa { skips_holder: true, ..self.clone() });
        };
        let key = authority_hash(&self.chain[position]);
        let shortcut =
            self.shortcuts.iter().find(|der| authority_hash(der) == key && issuer_of(der) == issuer_of(above))?;
        let mut next = SpareCa { skips_holder: false, ..self.clone() };
        next.chain.splice(position..=position + 1, [shortcut.clone()]);
        Some(next)
    }

    /// Makes room in the statement, at the cost of the oldest cluster that is no longer `served`.
    pub(super) fn shorten_statement(&mut self, served: &[ClusterId]) {
        let unserved = self.replaced.iter().position(|replaced| !served.contains(&replaced.cluster_id));
        if let Some(position) = unserved.filter(|_| self.replaced.len() >= REPLACED_MAX) {
            self.replaced.remove(position);
        }
    }

    /// The spare CA of the successor whose CA is `successor`. `authorities` are the CAs of the cluster that it replaces.
    pub(super) fn taken_over(
        &self,
        authorities: &[Vec<u8>],
        replaced: Replaced,
        successor: &Issuer<'_, KeyPair>,
    ) -> Result<SpareCa, IdentityError> {
        let mut next = SpareCa { skips_holder: false, ..self.clone() };
        let top = self.top_among(authorities).ok_or(IdentityError::ForeignKey)?;
        let linked = next.chain.pop_if(|_| self.skips_holder).unwrap_or_else(|| top.clone());
        next.chain.push(certify_again(&linked, BasicConstraints::Unconstrained, successor)?);
        next.shortcuts.retain(|shortcut| {
            let has_key = next.chain.iter().any(|der| authority_hash(der) == authority_hash(shortcut));
            has_key && signer_among(&next.chain, shortcut).is_some()
        });
        // Clients prefer the later successor, whatever the clocks have said.
        let at_ms = self.replaced.last().map_or(0, |earlier| earlier.at_ms + 1).max(replaced.at_ms);
        next.replaced.push(Replaced { at_ms, ..replaced });
        Ok(next)
    }

    /// The CA to which its chain leads, if that is one of these.
    pub fn top_among<'a>(&self, authorities: &'a [Vec<u8>]) -> Option<&'a Vec<u8>> {
        signer_among(authorities, self.chain.last()?)
    }

    /// The clusters that its present holder has replaced, the newest last.
    pub fn replaced(&self) -> &[Replaced] {
        &self.replaced
    }

    pub(crate) fn chain(&self) -> &[Vec<u8>] {
        &self.chain
    }

    pub(crate) fn issuer(&self) -> Result<Issuer<'static, KeyPair>, IdentityError> {
        let certificate = CertificateDer::from(self.chain.first().ok_or(CertificateError::Unreadable)?.clone());
        Ok(Issuer::from_ca_cert_der(&certificate, KeyPair::from_pem(&self.key)?)?)
    }
}

impl fmt::Debug for SpareCa {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SpareCa").field("replaced", &self.replaced).finish_non_exhaustive()
    }
}

/// A certificate of `issuer` for the name and the key of another CA, for servers only.
fn certify_again(
    certificate: &[u8],
    constraints: BasicConstraints,
    issuer: &Issuer<'_, KeyPair>,
) -> Result<Vec<u8>, IdentityError> {
    let (_, parsed) = X509Certificate::from_der(certificate).map_err(|_| CertificateError::Unreadable)?;
    let key = SubjectPublicKeyInfo::from_der(parsed.public_key().raw)?;
    let name = parsed.subject().iter_common_name().next().and_then(|name| name.as_str().ok());
    Ok(for_servers(name.unwrap_or_default(), constraints).signed_by(&key, issuer)?.der().to_vec())
}

/// The certificate of a CA for servers. It has no raftctl name, by which `NodeVerifier` tells it from the cluster's CAs.
fn for_servers(name: &str, constraints: BasicConstraints) -> CertificateParams {
    let mut params = certificate_params(name, time::Duration::days(AUTHORITY_VALID_DAYS), OffsetDateTime::now_utc());
    params.is_ca = IsCa::Ca(constraints);
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    params
}
