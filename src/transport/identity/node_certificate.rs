//! Renews the certificate of a node in its file. A node whose certificate has expired cannot ask for a new one.
//!
//! The new certificate is for the same key, so only a public file travels between the node and the CA.

use core::time::Duration;
use std::path::{Path, PathBuf};

use rcgen::SubjectPublicKeyInfo;
use rustls::pki_types::{CertificateDer, UnixTime};
use x509_parser::prelude::{FromDer, X509Certificate};

use super::files::{PUBLIC_FILE_MODE, malformed, pem_of, read_certificates, write_files};
use super::{Authority, CERTIFICATE_FILE, CertificateError, CertificateFacts, IdentityError, LEAF_VALID_DAYS, Subject};
use crate::client_verifier::verifier_of;

/// The certificate of a node, which the current CA has signed.
pub struct NodeCertificate {
    pub path: PathBuf,
    pub facts: CertificateFacts,
    key: SubjectPublicKeyInfo,
}

impl NodeCertificate {
    /// Reads a certificate file, or the one in the directory of an identity.
    ///
    /// # Errors
    /// It is not the certificate of a node, or `authority` has not signed it.
    pub fn read(path: &Path, authority: &Authority) -> Result<NodeCertificate, IdentityError> {
        let path = if path.is_dir() { path.join(CERTIFICATE_FILE) } else { path.to_owned() };
        let leaf = read_certificates(&path)?.swap_remove(0);
        let facts = CertificateFacts::of(&leaf).ok().filter(|facts| matches!(facts.name.subject, Subject::Node(_)));
        let facts = facts.ok_or_else(|| malformed(&path, "it is not the certificate of a node"))?;
        let issued = UnixTime::since_unix_epoch(Duration::from_secs(facts.issued_s().unsigned_abs()));
        // The other certificates may be of retired CAs, with whose stolen keys anybody can forge a node.
        verifier_of(authority.certificates().into_iter().take(1).map(CertificateDer::from))
            .and_then(|verifier| verifier.verify_client_cert(&leaf, &[], issued))
            .map_err(|_| malformed(&path, "the current CA has not signed it"))?;
        let (_, parsed) = X509Certificate::from_der(&leaf).map_err(|_| CertificateError::Unreadable)?;
        let key = SubjectPublicKeyInfo::from_der(parsed.public_key().raw)?;
        Ok(NodeCertificate { path, facts, key })
    }

    /// Replaces the file by a new certificate for the same node, key and hosts.
    ///
    /// # Errors
    /// The certificate cannot be made or written.
    pub fn renew(&self, authority: &Authority) -> Result<(), IdentityError> {
        let lifetime = time::Duration::days(LEAF_VALID_DAYS);
        let now = time::OffsetDateTime::now_utc();
        let chain = authority.certify(&self.key, &self.facts.name.subject, None, &self.facts.hosts, lifetime, now)?;
        let path =
            self.path.canonicalize().map_err(|source| IdentityError::Read { path: self.path.clone(), source })?;
        let place = path.parent().zip(path.file_name().and_then(|name| name.to_str()));
        let (directory, name) = place.ok_or_else(|| malformed(&path, "its name is not UTF-8"))?;
        write_files(directory, &[(name, pem_of(&chain), PUBLIC_FILE_MODE)])
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{ClusterId, NodeId};

    use super::super::{ClientRole, Identity};
    use super::*;

    #[test]
    fn only_a_node_of_this_ca_is_renewed_and_it_keeps_its_key_and_hosts() {
        let folder = tempfile::tempdir().unwrap();
        let directory = folder.path().join("identity");
        let [authority, other] = [(); 2].map(|()| Authority::create("demo", ClusterId(7)).unwrap());
        authority.issue_client(ClientRole::Admin, "ops").unwrap().save(&directory).unwrap();
        assert!(NodeCertificate::read(&directory, &authority).is_err());

        let old = authority.issue_node(NodeId(2), &["127.0.0.1".to_owned()]).unwrap();
        old.save(&directory).unwrap();
        assert!(NodeCertificate::read(&directory, &other).is_err());
        let rotating = Authority::succeed(&authority).unwrap();
        assert!(NodeCertificate::read(&directory, &rotating).is_err(), "the former CA may be stolen");
        let old = rotating.issue_node(NodeId(2), &["127.0.0.1".to_owned()]).unwrap();
        old.save(&directory).unwrap();
        NodeCertificate::read(&directory, &rotating).unwrap().renew(&rotating).unwrap();
        let new = Identity::load(&directory).unwrap();
        assert_ne!(new.facts().serial, old.facts().serial);
        assert_eq!((new.subject(), &new.facts().hosts), (old.subject(), &old.facts().hosts));
    }
}
