//! The certificate authority of a cluster: creates itself, signs for nodes and clients, and creates its successor.
//!
//! The holder of its key decides who belongs to the cluster. This file makes no such decision: callers check first who
//! may get a signature.

use std::net::IpAddr;
use std::path::Path;

use raftctl_kv::state_machine::Prefixes;
use raftctl_raft::{ClusterId, NodeId};
use rcgen::{
    BasicConstraints, CertificateParams, CertificateSigningRequestParams, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, PublicKeyData, SanType,
};
use rustls::pki_types::{CertificateDer, CertificateSigningRequestDer, PrivatePkcs8KeyDer};
use time::{Duration, OffsetDateTime};

use super::facts::{CertificateFacts, authority_hash};
use super::files::{
    PRIVATE_FILE_MODE, PUBLIC_FILE_MODE, malformed, pem, pem_certificates, read_certificates, read_key, write_files,
};
use super::names::{ClientRole, Subject, URI_START, any_server_name, is_client_name, is_server_name, node_server_name};
use super::request::{SigningRequest, new_key};
use super::{AUTHORITIES_FILE, AUTHORITY_KEY_FILE, BACKDATE_MINUTES, Identity, IdentityError, LEAF_VALID_DAYS};
use super::{marks, renewable};

/// Validity of an authority's certificate, in days.
pub const AUTHORITY_VALID_DAYS: i64 = 3_650;

/// Maximum number of intermediate authorities in a certificate chain. One is needed while an authority is replaced: the
/// old authority has signed the new one.
const SUCCESSORS_MAX: u8 = 1;

const LOCAL_NAME: &str = "localhost";

/// An authority that can sign, and the certificates of all others that are trusted.
pub struct Authority {
    cluster: ClusterId,
    /// Its own certificate, those that earlier authorities have signed for its key, and the certificates of these
    /// authorities.
    certificates: Vec<CertificateDer<'static>>,
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    /// Makes a new authority with a new key, in memory.
    pub fn create(cluster_name: &str, cluster: ClusterId) -> Result<Authority, IdentityError> {
        let key = new_key()?;
        let params = authority_params(cluster, &format!("raftctl {cluster_name}"), SUCCESSORS_MAX)?;
        let certificate = params.self_signed(&key)?.der().clone();
        Ok(Authority { cluster, certificates: vec![certificate], issuer: Issuer::new(params, key) })
    }

    /// Makes the authority that follows `old`, with a new key. It also carries a certificate that `old` signed for the
    /// same key, so that nodes and clients that trust only `old` can check what the new authority issues.
    ///
    /// # Errors
    /// `old` cannot sign, or its own certificate is not readable.
    pub fn succeed(old: &Authority) -> Result<Authority, IdentityError> {
        let key = new_key()?;
        let name = CertificateFacts::of(&old.certificates[0])?.common_name;
        let params = authority_params(old.cluster, &name, SUCCESSORS_MAX)?;
        let own = params.self_signed(&key)?.der().clone();
        let cross_signed = authority_params(old.cluster, &name, 0)?.signed_by(&key, &old.issuer)?.der().clone();
        let certificates = [own, cross_signed].into_iter().chain(old.certificates.iter().cloned()).collect();
        Ok(Authority { cluster: old.cluster, certificates, issuer: Issuer::new(params, key) })
    }

    /// Rebuilds an authority from what `certificates` and `key` returned on another node; its own certificate comes
    /// first.
    ///
    /// # Errors
    /// The first certificate is not an authority's, or the key is not its own.
    pub fn from_parts(certificates: &[Vec<u8>], key: &[u8]) -> Result<Authority, IdentityError> {
        let certificates: Vec<_> = certificates.iter().map(|der| CertificateDer::from(der.clone())).collect();
        let facts = CertificateFacts::of(certificates.first().map(AsRef::as_ref).unwrap_or_default())?;
        let key = KeyPair::try_from(&PrivatePkcs8KeyDer::from(key))?;
        if !is_authority(&facts) || facts.public_key != key.der_bytes() {
            return Err(IdentityError::ForeignKey);
        }
        let issuer = Issuer::from_ca_cert_der(&certificates[0], key)?;
        Ok(Authority { cluster: facts.name.cluster, certificates, issuer })
    }

    /// Writes `ca.pem` and `ca-key.pem` into `directory`, which is made if missing.
    pub fn save(&self, directory: &Path) -> Result<(), IdentityError> {
        let files = [
            (AUTHORITIES_FILE, pem_certificates(&self.certificates), PUBLIC_FILE_MODE),
            (AUTHORITY_KEY_FILE, pem("PRIVATE KEY", &self.key()).into_bytes(), PRIVATE_FILE_MODE),
        ];
        write_files(directory, &files)
    }

    /// Reads the files that `save` wrote, and checks that they are those of an authority with its own key.
    pub fn load(directory: &Path) -> Result<Authority, IdentityError> {
        // Reading completes an interrupted save, and must not take the files of one that is under way.
        let _lock = super::files::lock(directory, std::fs::File::lock_shared);
        let path = directory.join(AUTHORITIES_FILE);
        let certificates = read_certificates(&path)?;
        let facts = CertificateFacts::of(&certificates[0]).map_err(|error| malformed(&path, &error.to_string()))?;
        if !is_authority(&facts) {
            return Err(malformed(&path, "the certificate is not a CA certificate"));
        }
        let key = KeyPair::try_from(&read_key(&directory.join(AUTHORITY_KEY_FILE), &facts.public_key)?)?;
        let issuer = Issuer::from_ca_cert_der(&certificates[0], key)?;
        Ok(Authority { cluster: facts.name.cluster, certificates, issuer })
    }

    pub fn cluster(&self) -> ClusterId {
        self.cluster
    }

    /// All trusted authorities, in DER; its own certificate first.
    pub fn certificates(&self) -> Vec<Vec<u8>> {
        self.certificates.iter().map(|der| der.to_vec()).collect()
    }

    /// The private key, PKCS #8 in DER. It may travel between nodes over TLS, and lie in a file that only its owner can
    /// read; it must never appear in a log, a snapshot or a bundle.
    pub fn key(&self) -> Vec<u8> {
        self.issuer.key().serialize_der()
    }

    /// Signs the key in `request` after checking that the requester holds it; nothing else is taken from the request.
    /// Returns the new certificate, then those that link it to the previous authority, in DER.
    ///
    /// `hosts` are the hosts of a node's addresses: IP addresses or host names, without ports. The certificate carries
    /// them for people and tools; raftctl itself dials by `node_server_name`. For clients, see `RENEWABLE`.
    ///
    /// # Errors
    /// The request is malformed, its signature is wrong, or a name cannot stand in a certificate.
    pub fn sign(
        &self,
        request: &[u8],
        subject: &Subject,
        hosts: &[String],
        days: i64,
    ) -> Result<Vec<Vec<u8>>, IdentityError> {
        self.sign_days_ago(request, subject, hosts, days, 0)
    }

    /// `sign` for an identity that may be limited to `prefixes`.
    ///
    /// # Errors
    /// As `sign`.
    pub fn sign_limited(
        &self,
        request: &[u8],
        subject: &Subject,
        prefixes: Option<&Prefixes>,
        hosts: &[String],
        days: i64,
    ) -> Result<Vec<Vec<u8>>, IdentityError> {
        let request = CertificateSigningRequestParams::from_der(&CertificateSigningRequestDer::from(request))?;
        self.certify(&request.public_key, subject, prefixes, hosts, days, OffsetDateTime::now_utc())
    }

    /// `sign` as if it had happened earlier, for tests of renewals.
    ///
    /// # Errors
    /// As `sign`.
    pub fn sign_days_ago(
        &self,
        request: &[u8],
        subject: &Subject,
        hosts: &[String],
        days: i64,
        ago: i64,
    ) -> Result<Vec<Vec<u8>>, IdentityError> {
        let request = CertificateSigningRequestParams::from_der(&CertificateSigningRequestDer::from(request))?;
        self.certify(&request.public_key, subject, None, hosts, days, OffsetDateTime::now_utc() - Duration::days(ago))
    }

    /// Makes a node's identity, good for both sides of a connection. `hosts`: see `sign`.
    pub fn issue_node(&self, id: NodeId, hosts: &[String]) -> Result<Identity, IdentityError> {
        self.issue(&Subject::Node(id), hosts, OffsetDateTime::now_utc())
    }

    /// Makes a client's identity, good for dialling only. `name`: `[a-z0-9-]`, 1 to 40 characters.
    pub fn issue_client(&self, role: ClientRole, name: &str) -> Result<Identity, IdentityError> {
        self.issue(&Subject::Client { role, name: name.to_owned() }, &[], OffsetDateTime::now_utc())
    }

    fn issue(&self, subject: &Subject, hosts: &[String], now: OffsetDateTime) -> Result<Identity, IdentityError> {
        let request = SigningRequest::create()?;
        let chain = self.certify(&request.key, subject, None, hosts, LEAF_VALID_DAYS, now)?;
        request.complete(&chain, &self.certificates(), None)
    }

    fn certify(
        &self,
        key: &impl PublicKeyData,
        subject: &Subject,
        prefixes: Option<&Prefixes>,
        hosts: &[String],
        days: i64,
        now: OffsetDateTime,
    ) -> Result<Vec<Vec<u8>>, IdentityError> {
        let mut params = certificate_params(&subject.to_string(), days, now);
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        match subject {
            Subject::Node(id) => {
                params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
                let own = [node_server_name(self.cluster, *id), any_server_name(self.cluster)];
                let is_local = |host: &String| host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
                // Programs on the same machine use this name.
                let local = Some(LOCAL_NAME).filter(|_| hosts.iter().any(is_local));
                let hosts = hosts.iter().map(String::as_str).chain(local);
                let names = own.iter().map(|name| dns(name)).chain(hosts.map(host_name));
                params.subject_alt_names = names.collect::<Result<_, _>>()?;
            }
            Subject::Client { name, .. } if is_client_name(name) => {
                for text in renewable::uri_for(hosts, now.unix_timestamp()).into_iter().chain(marks::uris_for(hosts)) {
                    let uri = text.clone().try_into().map_err(|_| IdentityError::Name { what: text })?;
                    params.subject_alt_names.push(SanType::URI(uri));
                }
            }
            other => return Err(IdentityError::Name { what: other.to_string() }),
        }
        params.subject_alt_names.push(uri(self.cluster, &subject.limited_path(prefixes))?);
        let leaf = params.signed_by(key, &self.issuer)?.der().to_vec();
        let own_key = authority_hash(&self.certificates[0])?;
        let cross_signed = self.certificates[1..].iter().filter(|other| authority_hash(other) == Ok(own_key));
        Ok(core::iter::once(leaf).chain(cross_signed.map(|der| der.to_vec())).collect())
    }
}

#[cfg(test)]
impl Authority {
    /// A node's certificate as it would have been issued `days` ago (or in the future, when negative).
    pub(crate) fn issue_node_days_ago(&self, id: NodeId, days: i64) -> Identity {
        let issued = OffsetDateTime::now_utc() - Duration::days(days);
        self.issue(&Subject::Node(id), &[], issued).expect("test certificates can be made")
    }
}

fn is_authority(facts: &CertificateFacts) -> bool {
    facts.is_authority && facts.name.subject == Subject::Authority
}

fn authority_params(cluster: ClusterId, name: &str, successors: u8) -> Result<CertificateParams, IdentityError> {
    let mut params = certificate_params(name, AUTHORITY_VALID_DAYS, OffsetDateTime::now_utc());
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(successors));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign, KeyUsagePurpose::DigitalSignature];
    params.subject_alt_names.push(uri(cluster, &Subject::Authority.path())?);
    Ok(params)
}

fn certificate_params(common_name: &str, days: i64, now: OffsetDateTime) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = rcgen::DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, common_name);
    params.not_before = now - Duration::minutes(BACKDATE_MINUTES);
    params.not_after = now + Duration::days(days);
    params.use_authority_key_identifier_extension = true;
    params
}

fn uri(cluster: ClusterId, path: &str) -> Result<SanType, IdentityError> {
    let text = format!("{URI_START}{cluster}/{path}");
    let text = text.clone().try_into().map_err(|_| IdentityError::Name { what: text })?;
    Ok(SanType::URI(text))
}

/// Whether a certificate can name this host: an IP address or a host name, without a port.
pub fn is_host(host: &str) -> bool {
    host_name(host).is_ok()
}

/// A host that a requester claims. Names under raftctl's own domain prove which node answers, so they are refused.
fn host_name(host: &str) -> Result<SanType, IdentityError> {
    match host.parse::<IpAddr>() {
        Ok(address) => Ok(SanType::IpAddress(address)),
        Err(_) if is_server_name(host) => Err(IdentityError::Name { what: host.to_owned() }),
        Err(_) => dns(host),
    }
}

fn dns(name: &str) -> Result<SanType, IdentityError> {
    let plain = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte));
    match name.try_into() {
        Ok(text) if plain => Ok(SanType::DnsName(text)),
        _ => Err(IdentityError::Name { what: name.to_owned() }),
    }
}
