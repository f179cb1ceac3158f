//! Identities of processes: one certificate authority per cluster, and the certificates it issues to nodes and clients.
//!
//! The certificate is the identity. A node id or client name counts only when it comes from the URI that a certificate
//! carries (`raftctl://<cluster>/node/<id>`, `raftctl://<cluster>/client/<name>`; `names` lists all forms). Private
//! keys lie in files of mode 0600 in directories of mode 0700, and keys that other users could read are refused.
//!
//! This module handles files and certificates, not connections. It does not decide who gets a certificate, nor for how
//! long a certificate counts.

pub mod as_text;
mod authority;
mod client_ca;
mod client_rules;
mod declarations;
mod external;
mod facts;
mod files;
mod handover;
mod ignore_file;
mod inheritance;
mod latest;
mod lifetimes;
mod marks;
mod names;
mod node_certificate;
mod origin;
mod parameters;
mod renewable;
mod request;
mod revocations;
mod rights;
mod signature;
mod spare;
mod statement;
mod succession;

use core::time::Duration;
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use raftctl_raft::ClusterId;
use rand::RngExt as _;
use rand::rand_core::UnwrapErr;
use rand::rngs::SysRng;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use crate::trust::Chain;
use files::{
    PRIVATE_DIRECTORY_MODE, PRIVATE_FILE_MODE, PUBLIC_FILE_MODE, check_private, malformed, pem_certificates, pem_key,
    read_external_key, read_key, read_private_file, write_files,
};

pub use authority::{Authority, is_host};
pub use client_ca::{ClientCa, ClientCaFacts};
pub use client_rules::{ClientRefusal, ClientRules, Holder, OtherCas};
pub use declarations::{DECLARED_CLIENTS_MAX, Declaration, DeclarationChange, Declarations, Removal};
pub use external::External;
pub(crate) use external::has_own_common_name;
pub use facts::{CertificateFacts, ISSUER_HASH_BYTES, authority_hash, authority_text};
pub(crate) use facts::{expiry_of, signer_among};
pub use files::{pem_of, read_certificates, staging_path};
pub use handover::{Handover, KeepRequest, UsedWitness};
pub use ignore_file::{GIT_IGNORE_FILE, add_ignored};
pub use inheritance::Inheritance;
pub(crate) use latest::SUCCESSOR_FILE;
pub use lifetimes::Anchors;
pub use marks::{BACKUPS, DECLARED};
pub use names::{
    CLIENT_NAME_LENGTH_MAX, CertificateError, ClientRole, LOCAL_ADMIN, NODE_ADMIN, PeerName, Subject, address_hosts,
    any_server_name, host_of, is_client_name, is_for_others, name_in, node_server_name,
};
pub use node_certificate::NodeCertificate;
pub use origin::{FormerStore, Origin, Predecessor};
pub use parameters::AUTHORITY_VALID_DAYS;
pub use renewable::RENEWABLE;
pub use request::{SigningRequest, public_key_hash};
pub use revocations::Revocations;
pub use rights::Rights;
pub use signature::Signature;
pub use spare::{PREDECESSORS_MAX, SpareCa};
pub use statement::{Replaced, Statement};
pub use succession::{Mark, Position, Succession, access_digest};

/// Validity of a node's or client's certificate, in days.
pub const LEAF_VALID_DAYS: i64 = 90;

/// Minutes by which certificates are back-dated, because clocks differ a little.
pub const BACKDATE_MINUTES: i64 = 5;

const AUTHORITIES_FILE: &str = "ca.pem";
/// The key of the CA in an identity directory.
pub const AUTHORITY_KEY_FILE: &str = "ca-key.pem";
const CERTIFICATE_FILE: &str = "cert.pem";
const KEY_FILE: &str = "key.pem";
const RESET_KEY_FILE: &str = "reset.key";
const SPARE_CA_FILE: &str = "spare-ca.json";
const DEPLOYMENT_FILE: &str = "deployment";
const EXTERNAL_CA_FILE: &str = "external-ca";
const KNOWN_CLIENTS_FILE: &str = "clients.json";

/// The names of a certificate and its key in a TLS Secret of Kubernetes, as cert-manager writes it.
const SECRET_CERTIFICATE_FILE: &str = "tls.crt";
const SECRET_KEY_FILE: &str = "tls.key";

/// Directory of an authority's successor, within its own, until the cluster has accepted the successor.
pub const SUCCESSOR_DIRECTORY: &str = "next";

const RESET_KEY_BYTES: usize = 32;

/// Why an identity could not be made, read or written.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    #[error("cannot read {path}")]
    Read { path: PathBuf, source: io::Error },
    #[error("cannot write {path}")]
    Write { path: PathBuf, source: io::Error },
    #[error(
        "{path} has mode {mode:04o} and is accessible to others; it must have mode {wanted:04o} (chmod {wanted:o} {path})"
    )]
    Mode { path: PathBuf, mode: u32, wanted: u32 },
    #[error("{path} belongs to user {owner}, but this process is user {user}: run it as user {owner}")]
    Owner { path: PathBuf, owner: u32, user: u32 },
    #[error("{path} is invalid: {because}")]
    Malformed { path: PathBuf, because: String },
    #[error("the key in {path} does not belong to the certificate next to it")]
    KeyMismatch { path: PathBuf },
    #[error("the certificate is for another key")]
    ForeignKey,
    #[error("{what:?} cannot be used in a certificate")]
    Name { what: String },
    #[error("the response does not contain a certificate for this node")]
    Certificate(#[from] CertificateError),
    #[error("cannot create a certificate")]
    Issue(#[from] rcgen::Error),
}

/// A certificate with its key, and the authorities that this process trusts.
#[derive(Clone)]
pub struct Identity {
    /// Contents of the first certificate in `chain`.
    facts: CertificateFacts,
    /// The certificate, then those that link it to an authority that other nodes may still trust. For a successor's node,
    /// its second certificate and the chain of the spare CA follow.
    chain: Vec<CertificateDer<'static>>,
    /// All that are trusted, at least one.
    authorities: Vec<CertificateDer<'static>>,
    /// As `ClientRules::earlier_authorities` returns them. They are in `ca.pem` only for other programs.
    earlier_authorities: Vec<CertificateDer<'static>>,
    key: Arc<PrivateKeyDer<'static>>,
    reset_key: [u8; RESET_KEY_BYTES],
    /// The directory from which it was read.
    directory: Option<PathBuf>,
    /// Shared by all clones, so that the owner learns what its connections have seen.
    has_met_new_authority: Arc<AtomicBool>,
}

impl fmt::Debug for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Identity({})", self.facts)
    }
}

impl Identity {
    /// Writes `ca.pem`, `cert.pem`, `key.pem` and `reset.key` into `directory`, which is made if missing (mode 0700). A
    /// crash leaves the identity that was there, or this one.
    pub fn save(&self, directory: &Path) -> Result<(), IdentityError> {
        write_files(directory, &self.files())
    }

    /// Name, content and mode of each file that `save` writes.
    pub fn files(&self) -> [(&'static str, Vec<u8>, u32); 4] {
        let key = pem_key(&self.key);
        [
            (RESET_KEY_FILE, self.reset_key.to_vec(), PRIVATE_FILE_MODE),
            (
                AUTHORITIES_FILE,
                pem_certificates(&[&self.authorities[..], &self.earlier_authorities].concat()),
                PUBLIC_FILE_MODE,
            ),
            (CERTIFICATE_FILE, pem_certificates(&self.chain), PUBLIC_FILE_MODE),
            (KEY_FILE, key.into_bytes(), PRIVATE_FILE_MODE),
        ]
    }

    /// Reads the files that `save` wrote, or a certificate of the company's CA with its key and the cluster's `ca.pem`.
    /// Refuses keys that others can read, and a key that does not belong to its certificate.
    pub fn load(directory: &Path) -> Result<Identity, IdentityError> {
        // The kubelet takes no lock, so it may replace a Secret between the reads of two files.
        Identity::read(directory)
            .or_else(|error| if files::is_mounted_secret(directory) { Identity::read(directory) } else { Err(error) })
    }

    fn read(directory: &Path) -> Result<Identity, IdentityError> {
        // Other tools protect only the key file, and not its directory.
        let mode_error = match check_private(directory, PRIVATE_DIRECTORY_MODE) {
            Err(error @ IdentityError::Mode { mode, .. }) if mode & 0o022 == 0 => Some(error),
            checked => checked.map(|()| None)?,
        };
        let lock = files::lock(directory, std::fs::File::lock_shared);
        let authorities = read_certificates(&directory.join(AUTHORITIES_FILE))?;
        let is_secret = !directory.join(CERTIFICATE_FILE).exists() && directory.join(SECRET_CERTIFICATE_FILE).exists();
        let path = directory.join(if is_secret { SECRET_CERTIFICATE_FILE } else { CERTIFICATE_FILE });
        let key_path = directory.join(if is_secret { SECRET_KEY_FILE } else { KEY_FILE });
        let chain = read_certificates(&path)?;
        let facts = CertificateFacts::of_client(&chain[0], ClusterId::default())
            .map_err(|error| malformed(&path, &error.to_string()))?;
        if facts.external.is_some() {
            let key = Arc::new(read_external_key(&key_path, &chain)?);
            return Identity::external(directory, facts, chain, authorities, key);
        }
        mode_error.map_or(Ok(()), Err)?;
        let key = Arc::new(read_key(&key_path, &facts.public_key)?.into());
        // The reset key may have to be written.
        drop(lock);
        let reset_key = read_reset_key(directory)?;
        let directory = Some(directory.to_owned());
        let (authorities, earlier_authorities) = split_authorities(&facts, authorities);
        Ok(Identity {
            facts,
            chain,
            authorities,
            earlier_authorities,
            key,
            reset_key,
            directory,
            has_met_new_authority: Arc::default(),
        })
    }

    /// Only `ca.pem` says to which cluster such a certificate belongs. Any other CA in that file must not certify nodes.
    fn external(
        directory: &Path,
        mut facts: CertificateFacts,
        chain: Vec<CertificateDer<'static>>,
        mut authorities: Vec<CertificateDer<'static>>,
        key: Arc<PrivateKeyDer<'static>>,
    ) -> Result<Identity, IdentityError> {
        authorities.retain(|der| name_in(der).is_ok_and(|name| name.subject == Subject::Authority));
        let Some(authority) = authorities.first() else {
            let because = "it must have the CA of the cluster, which `raftctl cert show --pem` prints";
            return Err(malformed(&directory.join(AUTHORITIES_FILE), because));
        };
        facts.name.cluster = name_in(authority)?.cluster;
        // Only nodes use this key, and the directory belongs to another tool.
        let reset_key = UnwrapErr(SysRng).random();
        let directory = Some(directory.to_owned());
        let earlier_authorities = Vec::new();
        Ok(Identity {
            facts,
            chain,
            authorities,
            earlier_authorities,
            key,
            reset_key,
            directory,
            has_met_new_authority: Arc::default(),
        })
    }

    /// The identity that has replaced this one in its directory, if this one is about to expire, or raftctl may have
    /// renewed it. So a process that runs for months can still connect.
    pub(crate) fn successor(&self, now: jiff::Timestamp) -> Option<Identity> {
        let is_ending = self.expires().duration_since(now) < jiff::SignedDuration::from_hours(1);
        let is_renewable = self.facts.renewable_since_s.is_some();
        let may_change = is_ending || is_renewable || self.facts.is_managed || self.facts.external.is_some();
        let directory = self.directory.as_deref().filter(|_| may_change)?;
        let next = Identity::load(directory).ok()?;
        if next.facts.is_managed {
            // It may replace a revoked one, have another role, or come from a successor that this client has not met.
            return (next.facts != self.facts).then_some(next);
        }
        let has_new_ca_file = self.facts.external.is_some() && next.authorities != self.authorities;
        let is_better = has_new_ca_file || next.expires() > self.expires() || self.is_unknown_issuer(&next.facts);
        let is_same_cluster = [self.cluster(), self.serving_cluster()].contains(&next.cluster());
        (next.subject() == self.subject() && is_same_cluster && is_better).then_some(next)
    }

    /// Whether this identity is renewable, and has connected to a node whose certificate is from a newer CA.
    pub fn has_met_new_authority(&self) -> bool {
        self.has_met_new_authority.load(Ordering::Relaxed)
    }

    /// Takes the verified certificate of a node. During a rotation, the old CA vouches for the new one.
    pub(crate) fn note_node(&self, certificate: impl FnOnce() -> Option<CertificateFacts>) {
        // A successor may soon be replaced by another restore of the same archive, so its clients renew only when they must.
        let is_new = |node: CertificateFacts| {
            if node.statement.replaced.is_empty() {
                self.is_unknown_issuer(&node)
            } else {
                node.statement.asks_for_renewal
            }
        };
        if self.facts.renewable_since_s.is_some() && certificate().is_some_and(is_new) {
            self.has_met_new_authority.store(true, Ordering::Relaxed);
        }
    }

    fn is_unknown_issuer(&self, other: &CertificateFacts) -> bool {
        let mut known = self.authorities.iter().filter_map(|der| authority_hash(der).ok());
        other.issuer != self.facts.issuer && !known.any(|authority| other.is_issued_by(&authority))
    }

    /// This identity with another list of trusted authorities, in DER, the signing one first.
    ///
    /// # Errors
    /// The list is empty, or holds anything but certificates of raftctl.
    pub fn trusting(mut self, authorities: &[Vec<u8>]) -> Result<Identity, IdentityError> {
        for der in authorities {
            name_in(der)?;
        }
        if authorities.is_empty() {
            return Err(CertificateError::Unreadable.into());
        }
        let listed = authorities.iter().map(|der| CertificateDer::from(der.clone())).collect();
        (self.authorities, self.earlier_authorities) = split_authorities(&self.facts, listed);
        Ok(self)
    }

    pub fn cluster(&self) -> ClusterId {
        self.facts.name.cluster
    }

    pub fn subject(&self) -> &Subject {
        &self.facts.name.subject
    }

    /// End of the certificate's validity; displays as RFC 3339 in UTC.
    pub fn expires(&self) -> jiff::Timestamp {
        self.facts.not_after
    }

    /// [`CertificateFacts::until_renewal`].
    pub fn until_renewal(&self, before_end: jiff::SignedDuration, now: jiff::Timestamp) -> Duration {
        self.facts.until_renewal(before_end, now)
    }

    /// The contents of the certificate.
    pub fn facts(&self) -> &CertificateFacts {
        &self.facts
    }

    /// All authorities that are trusted, in DER, the signing one first.
    pub fn authorities(&self) -> Vec<Vec<u8>> {
        self.authorities.iter().map(|der| der.to_vec()).collect()
    }

    /// The same, as the text of `ca.pem`.
    pub fn authorities_pem(&self) -> Vec<u8> {
        pem_certificates(&self.authorities)
    }

    /// The `authority_hash` of the signing authority; none when its certificate cannot be read.
    pub fn signing_authority(&self) -> Option<[u8; 32]> {
        authority_hash(self.authorities.first()?).ok()
    }

    #[cfg(test)]
    pub(crate) fn with_intermediate(mut self, certificate: CertificateDer<'static>) -> Identity {
        self.chain.push(certificate);
        self
    }

    pub(crate) fn trusted(&self) -> &[CertificateDer<'static>] {
        &self.authorities
    }

    pub(crate) fn chain(&self) -> &[CertificateDer<'static>] {
        self.chains().0
    }

    /// The chain that a successor's node shows to the clients of its predecessors; empty once they are locked out.
    pub(crate) fn second_chain(&self) -> &[CertificateDer<'static>] {
        let second = self.chains().1;
        if second.last().is_some_and(|top| signer_among(&self.authorities, top).is_some()) { second } else { &[] }
    }

    /// The hosts of its predecessors to which a node answers only because it is their successor.
    pub fn inherited_hosts(&self) -> Vec<String> {
        let second = self.second_chain().first().and_then(|leaf| CertificateFacts::of(leaf).ok());
        let is_own = |host: &String| self.facts.hosts.iter().any(|own| own.eq_ignore_ascii_case(host));
        second.into_iter().flat_map(|facts| facts.hosts).filter(|host| !is_own(host)).collect()
    }

    fn chains(&self) -> (&[CertificateDer<'static>], &[CertificateDer<'static>]) {
        let has_statement = |der: &CertificateDer<'_>| {
            CertificateFacts::of(der).is_ok_and(|facts| !facts.statement.replaced.is_empty())
        };
        let own_length = self.chain.iter().skip(1).position(has_statement).map_or(self.chain.len(), |at| at + 1);
        self.chain.split_at(own_length)
    }

    pub(crate) fn key(&self) -> PrivateKeyDer<'static> {
        self.key.clone_key()
    }

    /// The secret from which stateless reset tokens are derived. It outlives the process, so that after a crash and a
    /// restart the peers learn at once that the old process is gone.
    pub(crate) fn reset_key(&self) -> &[u8; RESET_KEY_BYTES] {
        &self.reset_key
    }
}

/// Separates the CAs of a client's own cluster from those of its predecessors.
fn split_authorities(holder: &CertificateFacts, listed: Chain) -> (Chain, Chain) {
    let is_own = |der: &CertificateDer<'_>| !name_in(der).is_ok_and(|name| name.cluster != holder.name.cluster);
    let is_client = matches!(holder.name.subject, Subject::Client { .. });
    if is_client && listed.first().is_some_and(is_own) {
        listed.into_iter().partition(is_own)
    } else {
        (listed, Vec::new())
    }
}

/// Reads the key with which peers are told that a connection of an earlier process has ended. Any key serves, so a lost
/// or damaged one is replaced.
fn read_reset_key(directory: &Path) -> Result<[u8; RESET_KEY_BYTES], IdentityError> {
    let known = match read_private_file(&directory.join(RESET_KEY_FILE)) {
        Err(IdentityError::Read { source, .. }) if source.kind() == io::ErrorKind::NotFound => Vec::new(),
        read => read?,
    };
    match <[u8; RESET_KEY_BYTES]>::try_from(known) {
        Ok(key) if key != [0; RESET_KEY_BYTES] => Ok(key),
        _ => {
            let key: [u8; RESET_KEY_BYTES] = UnwrapErr(SysRng).random();
            if !files::is_mounted_secret(directory) {
                write_files(directory, &[(RESET_KEY_FILE, key.to_vec(), PRIVATE_FILE_MODE)])?;
            }
            Ok(key)
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::{MetadataExt, PermissionsExt};

    use raftctl_raft::NodeId;

    use super::*;

    const CLUSTER: ClusterId = ClusterId(0xabc);

    fn authority() -> Authority {
        Authority::create("demo", CLUSTER).expect("an authority can be made")
    }

    fn hosts() -> Vec<String> {
        vec!["127.0.0.1".to_owned(), "node-1.example".to_owned()]
    }

    fn client(authority: &Authority, name: &str) -> Identity {
        authority.issue_client(ClientRole::Client, name).expect("a client can be issued")
    }

    #[test]
    fn renewals_at_the_same_time_leave_a_whole_identity() {
        let (folder, authority) = (tempfile::tempdir().unwrap(), authority());
        let directory = folder.path().join("identity");
        std::thread::scope(|scope| {
            for own in [(); 3].map(|()| client(&authority, "app")) {
                let directory = &directory;
                scope.spawn(move || {
                    for _ in 0..20 {
                        own.save(directory).unwrap();
                        Identity::load(directory).unwrap();
                    }
                });
            }
        });
    }

    #[test]
    fn a_running_client_takes_the_new_identity_in_its_secret() {
        let folder = tempfile::tempdir().unwrap();
        let directory = folder.path().join("identity");
        let fill = |role, cluster| {
            let authority = Authority::create("demo", ClusterId(cluster)).unwrap();
            let rights = Rights::in_certificate(authority.issue_client(role, "shop").unwrap().facts()).unwrap();
            authority.issue_managed("shop", &rights, 86_400).unwrap().save(&directory).unwrap();
            Identity::load(&directory).unwrap()
        };
        let first = fill(ClientRole::Reader, 1);
        let second = fill(ClientRole::Client, 2);
        assert_eq!(first.successor(jiff::Timestamp::now()).unwrap().facts(), second.facts());
    }

    #[test]
    fn an_identity_may_be_saved_with_a_byte_order_mark_or_as_utf_16() {
        let folder = tempfile::tempdir().unwrap();
        let (directory, own) = (folder.path().join("identity"), client(&authority(), "app"));
        own.save(&directory).unwrap();
        let marked = |file: &str| format!("\u{feff}{}", std::fs::read_to_string(directory.join(file)).unwrap());
        std::fs::write(directory.join("ca.pem"), marked("ca.pem")).unwrap();
        let utf_16: Vec<u8> = marked("key.pem").encode_utf16().flat_map(u16::to_le_bytes).collect();
        std::fs::write(directory.join("key.pem"), utf_16).unwrap();
        assert_eq!(Identity::load(&directory).unwrap().key(), own.key());
    }

    #[test]
    fn an_identity_reads_back_as_it_was_saved() {
        let folder = tempfile::tempdir().unwrap();
        let directory = folder.path().join("identity");
        let issued = authority().issue_node(NodeId(3), &hosts()).unwrap();
        issued.save(&directory).unwrap();
        let loaded = Identity::load(&directory).unwrap();
        assert_eq!(loaded.subject(), &Subject::Node(NodeId(3)));
        assert_eq!(loaded.cluster(), CLUSTER);
        assert_eq!(loaded.chain(), issued.chain());
        assert_eq!(loaded.authorities(), issued.authorities());
        assert_eq!(loaded.key(), issued.key());
        assert_eq!(loaded.reset_key(), issued.reset_key());
        assert_eq!(loaded.facts(), issued.facts());
        let days = (loaded.expires().as_second() - jiff::Timestamp::now().as_second()) / 86_400;
        assert!((LEAF_VALID_DAYS - 1..=LEAF_VALID_DAYS).contains(&days), "{days} days");
    }

    #[test]
    fn a_reader_does_not_take_the_key_of_an_authority_that_is_being_saved() {
        for _ in 0..20 {
            let (folder, made) = (tempfile::tempdir().unwrap(), authority());
            made.save(folder.path()).unwrap();
            // A voter has the certificate of a new CA before it gets the key.
            std::fs::remove_file(folder.path().join(AUTHORITY_KEY_FILE)).unwrap();
            std::thread::scope(|scope| {
                let saving = scope.spawn(|| made.save(folder.path()));
                while !saving.is_finished() && Authority::load(folder.path()).is_err() {}
                saving.join().unwrap().unwrap();
            });
        }
    }

    #[test]
    fn an_authority_issues_after_it_was_saved_and_loaded_or_sent() {
        let folder = tempfile::tempdir().unwrap();
        let made = authority();
        made.save(folder.path()).unwrap();
        let sent = Authority::from_parts(&made.certificates(), &made.key()).unwrap();
        for authority in [Authority::load(folder.path()).unwrap(), sent] {
            let client = client(&authority, "local");
            assert_eq!(client.authorities(), made.certificates());
            let subject = Subject::Client { role: ClientRole::Client, name: "local".to_owned() };
            assert_eq!(name_in(&client.chain()[0]).unwrap(), PeerName { cluster: CLUSTER, subject });
        }
        let other = Authority::create("demo", CLUSTER).unwrap();
        let mixed = Authority::from_parts(&made.certificates(), &other.key());
        assert!(matches!(mixed, Err(IdentityError::ForeignKey)));
    }

    #[test]
    fn a_certificate_names_its_issuer_by_the_hash_that_tokens_carry() {
        let authority = authority();
        let hash = authority_hash(&authority.certificates()[0]).unwrap();
        let facts = client(&authority, "local").facts().clone();
        assert_eq!(facts.issuer, hash[..ISSUER_HASH_BYTES]);
        let age_s = jiff::Timestamp::now().as_second() - facts.issued_s();
        assert!((0..60).contains(&age_s), "issued {age_s} s ago");
        assert!(facts.to_string().starts_with("client local of cluster"), "{facts}");
    }

    #[test]
    fn an_authority_takes_only_the_key_from_a_request() {
        let authority = authority();
        // A joiner requests more than it may have, with a valid signature.
        let key = rcgen::KeyPair::generate().unwrap();
        let mut wanted = rcgen::CertificateParams::new([node_server_name(CLUSTER, NodeId(1))]).unwrap();
        wanted.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
        let request = wanted.serialize_request(&key).unwrap().der().to_vec();
        let chain = authority.sign(&request, &Subject::Node(NodeId(4)), &hosts(), 1).unwrap();
        let (_, parsed) = x509_parser::parse_x509_certificate(&chain[0]).unwrap();
        assert!(!parsed.is_ca());
        let names = format!("{:?}", parsed.subject_alternative_name().unwrap().unwrap().value.general_names);
        assert!(names.contains("n4.") && !names.contains("n1."), "{names}");
        let mut forged = request;
        *forged.last_mut().unwrap() ^= 1;
        authority.sign(&forged, &Subject::Node(NodeId(4)), &hosts(), 1).expect_err("the signature is wrong");
    }

    #[test]
    fn a_request_becomes_an_identity_only_with_its_own_certificate() {
        let authority = authority();
        let subject = Subject::Node(NodeId(4));
        let before = authority.issue_node(NodeId(4), &hosts()).unwrap();
        let sign = |request: &SigningRequest| authority.sign(&request.der().unwrap(), &subject, &[], 1).unwrap();
        let (one, two) = (SigningRequest::create().unwrap(), SigningRequest::create().unwrap());
        let (chain, foreign) = (sign(&one), sign(&two));
        let renewed = one.complete(&chain, &authority.certificates(), Some(&before)).unwrap();
        assert_eq!(renewed.subject(), &subject);
        assert_eq!(renewed.reset_key(), before.reset_key());
        assert_ne!(renewed.key(), before.key());
        let wrong = SigningRequest::create().unwrap().complete(&foreign, &authority.certificates(), None);
        assert!(matches!(wrong, Err(IdentityError::ForeignKey)));
        let nothing = two.complete(&[], &authority.certificates(), None);
        assert!(matches!(nothing, Err(IdentityError::Certificate(_))));
    }

    #[test]
    fn files_and_directories_are_private() {
        let folder = tempfile::tempdir().unwrap();
        let directory = folder.path().join("identity");
        client(&authority(), "local").save(&directory).unwrap();
        let mode = |path: &Path| fs::metadata(path).unwrap().mode() & 0o777;
        assert_eq!(mode(&directory), PRIVATE_DIRECTORY_MODE);
        for file in [KEY_FILE, RESET_KEY_FILE] {
            assert_eq!(mode(&directory.join(file)), PRIVATE_FILE_MODE);
        }
        let all = fs::read_dir(&directory).unwrap().count();
        assert_eq!(all, 5, "no temporary file is left");
    }

    /// Attack: private keys that other users can read, or that belong to another user.
    #[test]
    fn a_lost_or_damaged_reset_key_is_replaced() {
        let folder = tempfile::tempdir().unwrap();
        let saved = client(&authority(), "local");
        saved.save(folder.path()).unwrap();
        fs::set_permissions(folder.path(), fs::Permissions::from_mode(PRIVATE_DIRECTORY_MODE)).unwrap();
        let path = folder.path().join(RESET_KEY_FILE);
        for damage in [None, Some(vec![]), Some(vec![0; RESET_KEY_BYTES]), Some(vec![7; 5])] {
            match damage {
                None => fs::remove_file(&path).unwrap(),
                Some(bytes) => fs::write(&path, bytes).unwrap(),
            }
            let new = *Identity::load(folder.path()).unwrap().reset_key();
            assert!(new != *saved.reset_key() && new != [0; RESET_KEY_BYTES]);
            assert_eq!(*Identity::load(folder.path()).unwrap().reset_key(), new, "it was saved");
        }
    }

    #[test]
    fn keys_that_others_can_read_are_refused() {
        let folder = tempfile::tempdir().unwrap();
        let directory = folder.path().join("identity");
        client(&authority(), "local").save(&directory).unwrap();
        for (path, bad, good) in [
            (directory.join(KEY_FILE), 0o644, 0o600),
            (directory.join(KEY_FILE), 0o640, 0o600),
            (directory.join(RESET_KEY_FILE), 0o666, 0o600),
            (directory.clone(), 0o755, 0o700),
        ] {
            fs::set_permissions(&path, fs::Permissions::from_mode(bad)).unwrap();
            let error = Identity::load(&directory).unwrap_err();
            assert!(matches!(&error, IdentityError::Mode { path: named, .. } if *named == path), "{error}");
            assert!(error.to_string().contains("chmod"), "{error}");
            fs::set_permissions(&path, fs::Permissions::from_mode(good)).unwrap();
        }
        Identity::load(&directory).unwrap();
    }

    #[test]
    fn keys_that_belong_to_another_user_are_refused() {
        let folder = tempfile::tempdir().unwrap();
        let directory = folder.path().join("identity");
        client(&authority(), "local").save(&directory).unwrap();
        let path = directory.join(KEY_FILE);
        // Only root can give files away; for other users the rule is the same, but this test cannot try it.
        if std::os::unix::fs::chown(&path, Some(12_345), None).is_ok() {
            let error = Identity::load(&directory).unwrap_err();
            assert!(matches!(error, IdentityError::Owner { owner: 12_345, .. }), "{error}");
        }
    }

    #[test]
    fn a_key_beside_the_wrong_certificate_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let authority = authority();
        let (one, two) = (folder.path().join("1"), folder.path().join("2"));
        client(&authority, "one").save(&one).unwrap();
        client(&authority, "two").save(&two).unwrap();
        fs::copy(two.join(KEY_FILE), one.join(KEY_FILE)).unwrap();
        assert!(matches!(Identity::load(&one), Err(IdentityError::KeyMismatch { .. })));
    }

    #[test]
    fn a_crash_between_a_certificate_and_its_key_loses_nothing() {
        let folder = tempfile::tempdir().unwrap();
        let authority = authority();
        let (old, new) = (folder.path().join("old"), folder.path().join("new"));
        client(&authority, "local").save(&old).unwrap();
        let renewed = client(&authority, "local");
        renewed.save(&new).unwrap();
        fs::copy(new.join(CERTIFICATE_FILE), old.join(CERTIFICATE_FILE)).unwrap();
        fs::copy(new.join(KEY_FILE), old.join("key.pem.new")).unwrap();
        assert_eq!(Identity::load(&old).unwrap().key(), renewed.key());
    }

    #[test]
    fn a_leaf_cannot_be_loaded_as_an_authority() {
        let folder = tempfile::tempdir().unwrap();
        let directory = folder.path().join("identity");
        authority().issue_node(NodeId(1), &hosts()).unwrap().save(&directory).unwrap();
        fs::copy(directory.join(CERTIFICATE_FILE), directory.join(AUTHORITIES_FILE)).unwrap();
        fs::copy(directory.join(KEY_FILE), directory.join(AUTHORITY_KEY_FILE)).unwrap();
        assert!(matches!(Authority::load(&directory), Err(IdentityError::Malformed { .. })));
    }

    #[test]
    fn names_that_could_be_misread_are_refused() {
        let authority = authority();
        for name in ["", "a/b", "A", "a b", "..", "n\u{e9}", &"a".repeat(CLIENT_NAME_LENGTH_MAX + 1)] {
            let issued = authority.issue_client(ClientRole::Client, name);
            assert!(matches!(issued, Err(IdentityError::Name { .. })), "{name:?}");
        }
        let another_node = node_server_name(CLUSTER, NodeId(2));
        for host in
            ["", "a host", "a/b", "*", &another_node, &another_node.to_uppercase(), &(another_node.clone() + ".")]
        {
            let issued = authority.issue_node(NodeId(1), &[host.to_owned()]);
            assert!(matches!(issued, Err(IdentityError::Name { .. })), "{host:?}");
        }
    }
}
