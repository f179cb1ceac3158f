//! The certificate authority of a cluster: creates itself, signs for nodes and clients, and creates its successor.
//!
//! The holder of its key decides who belongs to the cluster. This file makes no such decision: callers check first who
//! may get a signature.

use std::net::IpAddr;
use std::path::Path;

use raftctl_kv::state_machine::Prefixes;
use raftctl_raft::{ClusterId, NodeId};
use rcgen::{
    BasicConstraints, CertificateParams, CertificateSigningRequestParams, ExtendedKeyUsagePurpose, IsCa, Issuer,
    KeyPair, KeyUsagePurpose, PublicKeyData, SanType,
};
use rustls::pki_types::{CertificateDer, CertificateSigningRequestDer, PrivatePkcs8KeyDer};
use time::{Duration, OffsetDateTime};

use super::facts::{CertificateFacts, authority_hash};
use super::files::{
    PRIVATE_FILE_MODE, PUBLIC_FILE_MODE, is_key_of, malformed, pem, pem_certificates, read_certificates, read_key,
    read_private_file, write_files,
};
use super::names::{ClientRole, Subject, URI_START, any_server_name, is_client_name, is_server_name, node_server_name};
use super::parameters::{AUTHORITY_VALID_DAYS, certificate_params, random_serial};
use super::request::{SigningRequest, new_key};
use super::rights::Rights;
use super::spare::SpareCa;
use super::statement::{RENEW_URI, Replaced};
use super::{AUTHORITIES_FILE, AUTHORITY_KEY_FILE, Identity, IdentityError, LEAF_VALID_DAYS, SPARE_CA_FILE};
use super::{marks, renewable};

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
    /// The spare CA of a successor, or the one that the old CA has signed before a rotation.
    spare: Option<SpareCa>,
}

impl Authority {
    /// Makes a new authority with a new key, in memory.
    pub fn create(cluster_name: &str, cluster: ClusterId) -> Result<Authority, IdentityError> {
        let key = new_key()?;
        let params = authority_params(cluster, &format!("raftctl {cluster_name}"), SUCCESSORS_MAX)?;
        let certificate = params.self_signed(&key)?.der().clone();
        Ok(Authority { cluster, certificates: vec![certificate], issuer: Issuer::new(params, key), spare: None })
    }

    /// Makes the authority of a cluster that replaces another one. `authorities` are the CAs of that one.
    ///
    /// # Errors
    /// None of them has signed the spare CA, or that is damaged.
    pub fn take_over(
        cluster_name: &str,
        cluster: ClusterId,
        spare: &SpareCa,
        authorities: &[Vec<u8>],
        replaced: Replaced,
    ) -> Result<Authority, IdentityError> {
        let key = new_key()?;
        // Some libraries choose an issuer only by its name, so the CAs in one chain need different ones.
        let name = format!("raftctl {cluster_name} {:.8}", cluster.to_string());
        let mut params = authority_params(cluster, &name, 0)?;
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let certificates = vec![params.self_signed(&key)?.der().clone()];
        let issuer = Issuer::new(params, key);
        let spare = Some(spare.taken_over(authorities, replaced, &issuer)?);
        Ok(Authority { cluster, certificates, issuer, spare })
    }

    /// The spare CA for a cluster that replaces this one.
    ///
    /// # Errors
    /// It cannot be made.
    pub fn spare_for_successor(&self) -> Result<SpareCa, IdentityError> {
        let is_rotating = self.certificates.len() > 1;
        match self.spare.clone().filter(|spare| !spare.has_expired(jiff::Timestamp::now())) {
            // Its chain leads to the old CA, which has made the shortcuts.
            Some(spare) if is_rotating => Ok(spare),
            Some(spare) => spare.with_shortcuts(&self.issuer),
            None => SpareCa::create(&self.issuer),
        }
    }

    /// As `succeed`. While the rotation is open, a successor can still serve the clients that know only `old`.
    ///
    /// # Errors
    /// As `succeed`.
    pub fn succeed_with_spare(old: &Authority) -> Result<Authority, IdentityError> {
        let spare = old.spare_for_successor()?;
        Ok(Authority { spare: Some(spare), ..Authority::succeed(old)? })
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
        Ok(Authority { cluster: old.cluster, certificates, issuer: Issuer::new(params, key), spare: None })
    }

    /// Rebuilds an authority from what `certificates` and `key` returned on another node; its own certificate comes
    /// first.
    ///
    /// # Errors
    /// The first certificate is not an authority's, or the key is not its own.
    pub fn from_parts(certificates: &[Vec<u8>], key: &[u8]) -> Result<Authority, IdentityError> {
        let certificates: Vec<_> = certificates.iter().map(|der| CertificateDer::from(der.clone())).collect();
        let facts = CertificateFacts::of(certificates.first().map(AsRef::as_ref).unwrap_or_default())?;
        let (spare, key) = x509_parser::der_parser::parse_der(key)
            .map(|(rest, _)| (rest, &key[..key.len() - rest.len()]))
            .map_err(|_| IdentityError::ForeignKey)?;
        let spare = Some(spare).filter(|json| !json.is_empty()).map(serde_json::from_slice);
        let spare = spare.transpose().map_err(|_| IdentityError::ForeignKey)?;
        let key = KeyPair::try_from(&PrivatePkcs8KeyDer::from(key))?;
        if !is_authority(&facts) || facts.public_key != key.der_bytes() {
            return Err(IdentityError::ForeignKey);
        }
        let issuer = Issuer::from_ca_cert_der(&certificates[0], key)?;
        Ok(Authority { cluster: facts.name.cluster, certificates, issuer, spare: None }.with_spare(spare))
    }

    /// A spare CA ends with the CA to which its chain leads.
    fn with_spare(self, spare: Option<SpareCa>) -> Authority {
        let spare = spare.filter(|spare| spare.top_among(&self.certificates()).is_some());
        Authority { spare, ..self }
    }

    fn spare_json(&self) -> Option<Vec<u8>> {
        self.spare.as_ref().map(|spare| serde_json::to_vec(spare).expect("a spare CA is plain data"))
    }

    /// Writes `ca.pem`, `ca-key.pem` and any `spare-ca.json` into `directory`, which is made if missing.
    pub fn save(&self, directory: &Path) -> Result<(), IdentityError> {
        let key = pem("PRIVATE KEY", &self.issuer.key().serialize_der());
        // The spare CA comes first, because a node that has the key does not ask for it again.
        let mut files = Vec::from_iter(self.spare_json().map(|json| (SPARE_CA_FILE, json, PRIVATE_FILE_MODE)));
        files.push((AUTHORITIES_FILE, pem_certificates(&self.certificates), PUBLIC_FILE_MODE));
        files.push((AUTHORITY_KEY_FILE, key.into_bytes(), PRIVATE_FILE_MODE));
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
        let path = directory.join(SPARE_CA_FILE);
        let json = path.exists().then(|| read_private_file(&path)).transpose()?;
        let spare = json.map(|json| serde_json::from_slice(&json)).transpose();
        let spare = spare.map_err(|error| malformed(&path, &error.to_string()))?;
        Ok(Authority { cluster: facts.name.cluster, certificates, issuer, spare: None }.with_spare(spare))
    }

    /// As `load`. During a rotation, it returns the old CA if the directory does not have the new key yet.
    pub fn load_any(directory: &Path) -> Result<Authority, IdentityError> {
        Authority::load(directory).or_else(|error| {
            let certificates = read_certificates(&directory.join(AUTHORITIES_FILE))?;
            let old = certificates.last().ok_or(error)?;
            let key = read_key(&directory.join(AUTHORITY_KEY_FILE), &CertificateFacts::of(old)?.public_key)?;
            Authority::from_parts(&[old.to_vec()], key.secret_pkcs8_der())
        })
    }

    /// Whether a directory has the key of its signing CA, and not one that a rotation has outdated. It takes no lock,
    /// which a paused node may hold.
    pub fn has_key_in(directory: &Path) -> bool {
        let certificates = read_certificates(&directory.join(AUTHORITIES_FILE)).ok();
        let facts = certificates.and_then(|all| CertificateFacts::of(all.first()?).ok());
        facts.is_some_and(|facts| is_key_of(&directory.join(AUTHORITY_KEY_FILE), &facts.public_key))
    }

    pub fn cluster(&self) -> ClusterId {
        self.cluster
    }

    /// All trusted authorities, in DER; its own certificate first.
    pub fn certificates(&self) -> Vec<Vec<u8>> {
        self.certificates.iter().map(|der| der.to_vec()).collect()
    }

    /// The private key, PKCS #8 in DER, followed by any spare CA as JSON. It may travel between nodes over TLS; it must
    /// never appear in a log, a snapshot or a bundle.
    pub fn key(&self) -> Vec<u8> {
        [self.issuer.key().serialize_der(), self.spare_json().unwrap_or_default()].concat()
    }

    /// Signs the key in `request` after checking that the requester holds it; nothing else is taken from the request.
    /// Returns the new certificate, then those that link it to the previous authority, in DER. For a successor's node,
    /// its second certificate follows, with the chain of the spare CA.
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
        self.certify(&request.public_key, subject, prefixes, hosts, Duration::days(days), OffsetDateTime::now_utc())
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
        let issued = OffsetDateTime::now_utc() - Duration::days(ago);
        self.certify(&request.public_key, subject, None, hosts, Duration::days(days), issued)
    }

    /// Makes a node's identity, good for both sides of a connection. `hosts`: see `sign`.
    pub fn issue_node(&self, id: NodeId, hosts: &[String]) -> Result<Identity, IdentityError> {
        self.issue(&Subject::Node(id), hosts, OffsetDateTime::now_utc())
    }

    /// Makes a client's identity, good for dialling only. `name`: `[a-z0-9-]`, 1 to 40 characters.
    pub fn issue_client(&self, role: ClientRole, name: &str) -> Result<Identity, IdentityError> {
        self.issue(&Subject::Client { role, name: name.to_owned() }, &[], OffsetDateTime::now_utc())
    }

    /// Makes the identity of a declared client for its Secret. Its holder cannot renew it, so a leaked copy expires.
    pub fn issue_managed(&self, name: &str, rights: &Rights, lifetime_s: i64) -> Result<Identity, IdentityError> {
        let request = SigningRequest::create()?;
        let subject = Subject::Client { role: rights.role, name: name.to_owned() };
        let marks = [Some(marks::DECLARED), Some(marks::MANAGED), rights.backups.then_some(marks::BACKUPS)];
        let marks: Vec<String> = marks.into_iter().flatten().map(str::to_owned).collect();
        let lifetime = Duration::seconds(lifetime_s);
        let now = OffsetDateTime::now_utc();
        let chain = self.certify(&request.key, &subject, rights.limit().as_ref(), &marks, lifetime, now)?;
        request.complete(&chain, &self.certificates(), None)
    }

    fn issue(&self, subject: &Subject, hosts: &[String], now: OffsetDateTime) -> Result<Identity, IdentityError> {
        let request = SigningRequest::create()?;
        let chain = self.certify(&request.key, subject, None, hosts, Duration::days(LEAF_VALID_DAYS), now)?;
        request.complete(&chain, &self.certificates(), None)
    }

    pub(super) fn certify(
        &self,
        key: &impl PublicKeyData,
        subject: &Subject,
        prefixes: Option<&Prefixes>,
        hosts: &[String],
        lifetime: Duration,
        now: OffsetDateTime,
    ) -> Result<Vec<Vec<u8>>, IdentityError> {
        let mut params = certificate_params(&subject.to_string(), lifetime, now);
        // The default comes from the key, which a node keeps when its file is signed.
        params.serial_number = Some(random_serial());
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        match subject {
            Subject::Node(id) => {
                params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
                let own = [node_server_name(self.cluster, *id), any_server_name(self.cluster)];
                let is_local = |host: &String| host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
                // Programs on the same machine use this name.
                let local =
                    Some(LOCAL_NAME).filter(|name| hosts.iter().any(is_local) && hosts.iter().all(|host| host != name));
                let hosts = hosts.iter().map(String::as_str).chain(local);
                let names = own.iter().map(|name| dns(name)).chain(hosts.map(host_name));
                params.subject_alt_names = names.collect::<Result<_, _>>()?;
            }
            Subject::Client { name, .. } if is_client_name(name) => {
                for text in renewable::uri_for(hosts, now.unix_timestamp()).into_iter().chain(marks::uris_for(hosts)) {
                    params.subject_alt_names.push(any_uri(text)?);
                }
            }
            other => return Err(IdentityError::Name { what: other.to_string() }),
        }
        params.subject_alt_names.push(uri(self.cluster, &subject.limited_path(prefixes))?);
        let leaf = params.signed_by(key, &self.issuer)?.der().to_vec();
        let own_key = authority_hash(&self.certificates[0])?;
        let cross_signed = self.certificates[1..].iter().filter(|other| authority_hash(other) == Ok(own_key));
        let mut chain: Vec<Vec<u8>> = core::iter::once(leaf).chain(cross_signed.map(|der| der.to_vec())).collect();
        if matches!(subject, Subject::Node(_)) {
            chain.extend(self.second_chain(params, key)?);
        }
        Ok(chain)
    }

    /// The second certificate of a node whose first one has these `params`; empty unless this is a successor.
    fn second_chain(
        &self,
        mut params: CertificateParams,
        key: &impl PublicKeyData,
    ) -> Result<Vec<Vec<u8>>, IdentityError> {
        let Some(spare) = self.spare.as_ref().filter(|spare| !spare.replaced().is_empty()) else {
            return Ok(Vec::new());
        };
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        for host in &spare.hosts {
            let name = host_name(host)?;
            if !params.subject_alt_names.contains(&name) {
                params.subject_alt_names.push(name);
            }
        }
        for replaced in spare.replaced() {
            params.subject_alt_names.extend([dns(&any_server_name(replaced.cluster_id))?, any_uri(replaced.uri())?]);
        }
        if self.certificates.len() > 1 {
            params.subject_alt_names.push(any_uri(RENEW_URI.to_owned())?);
        }
        let leaf = params.signed_by(key, &spare.issuer()?)?.der().to_vec();
        Ok([&[leaf], spare.chain()].concat())
    }
}

#[cfg(test)]
impl Authority {
    /// Issues certificates of this cluster with another key.
    pub(crate) fn signing_with(&self, issuer: Issuer<'static, KeyPair>) -> Authority {
        Authority { cluster: self.cluster, certificates: self.certificates.clone(), issuer, spare: None }
    }

    /// Issues certificates of another cluster with this key.
    pub(crate) fn signing_for(&self, cluster: ClusterId) -> Authority {
        Authority { cluster, ..Authority::from_parts(&self.certificates(), &self.key()).unwrap() }
    }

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
    let mut params = certificate_params(name, Duration::days(AUTHORITY_VALID_DAYS), OffsetDateTime::now_utc());
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(successors));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign, KeyUsagePurpose::DigitalSignature];
    params.subject_alt_names.push(uri(cluster, &Subject::Authority.path())?);
    Ok(params)
}

fn uri(cluster: ClusterId, path: &str) -> Result<SanType, IdentityError> {
    any_uri(format!("{URI_START}{cluster}/{path}"))
}

fn any_uri(text: String) -> Result<SanType, IdentityError> {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_key_of_an_earlier_ca_does_not_count() {
        let folder = tempfile::tempdir().unwrap();
        let [old, new] = ["old", "new"].map(|name| folder.path().join(name));
        for directory in [&old, &new] {
            Authority::create("demo", ClusterId(1)).unwrap().save(directory).unwrap();
        }
        assert!(Authority::has_key_in(&old));
        std::fs::copy(new.join(AUTHORITIES_FILE), old.join(AUTHORITIES_FILE)).unwrap();
        assert!(!Authority::has_key_in(&old));
    }
}
