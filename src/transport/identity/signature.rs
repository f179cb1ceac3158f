//! Signatures with the key of a certificate: they prove which process has sent a text, also after that process has
//! ended.

use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;

use super::{CertificateFacts, Identity, Subject};

/// A signature with the certificate of its author, both as bytes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Signature {
    pub bytes: Vec<u8>,
    /// DER.
    pub certificate: Vec<u8>,
}

impl Identity {
    /// Signs a text. It must begin with words that say what it is for, so that a signature for one purpose counts for
    /// no other.
    ///
    /// # Errors
    /// The key cannot be used.
    pub fn sign(&self, text: &[u8]) -> Result<Signature, rustls::Error> {
        let provider = raftctl_net::crypto_provider();
        let key = provider.key_provider.load_private_key(self.key())?;
        // Nodes keep their keys, and some versions have made them of other kinds.
        let signer = key.choose_scheme(&provider.signature_verification_algorithms.supported_schemes());
        let signer = signer.ok_or_else(|| rustls::Error::General("it is a different type of key".to_owned()))?;
        Ok(Signature { bytes: signer.sign(text)?, certificate: self.chain[0].to_vec() })
    }

    /// The holder of the certificate whose key has signed `text`. None if the signature is wrong, or if the certificate
    /// is not valid now or not from a trusted authority.
    pub fn author(&self, text: &[u8], signature: &Signature) -> Option<Subject> {
        let facts = CertificateFacts::of(&signature.certificate).ok()?;
        let provider = raftctl_net::crypto_provider();
        // Each algorithm refuses a public key of another kind.
        let mut algorithms = provider.signature_verification_algorithms.all.iter();
        algorithms.find(|one| one.verify_signature(&facts.public_key, text, &signature.bytes).is_ok())?;
        let roots = self.roots().ok()?.into();
        let verifier = WebPkiClientVerifier::builder_with_provider(roots, provider).build().ok()?;
        let certificate = CertificateDer::from(&signature.certificate[..]);
        verifier.verify_client_cert(&certificate, &[], UnixTime::now()).ok()?;
        (facts.name.cluster == self.cluster()).then_some(facts.name.subject)
    }

    /// The authorities that this process trusts.
    ///
    /// # Errors
    /// A certificate cannot be used.
    pub(crate) fn roots(&self) -> Result<rustls::RootCertStore, rustls::Error> {
        let mut roots = rustls::RootCertStore::empty();
        for authority in &self.authorities {
            roots.add(authority.clone())?;
        }
        Ok(roots)
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{ClusterId, NodeId};

    use super::*;
    use crate::identity::Authority;
    use crate::identity::request::SigningRequest;

    #[test]
    fn a_signature_proves_the_member_and_its_message() {
        let authority = |cluster| Authority::create("demo", ClusterId(cluster)).expect("it can be made");
        let node = |authority: &Authority, id| {
            authority.issue_node(NodeId(id), &["127.0.0.1".to_owned()]).expect("it can be issued")
        };
        let (own, other) = (authority(7), authority(7));
        let (one, two, stranger) = (node(&own, 1), node(&own, 2), node(&other, 1));
        let signature = one.sign(b"hello").expect("it can sign");
        assert_eq!(two.author(b"hello", &signature), Some(Subject::Node(NodeId(1))));
        assert_eq!(two.author(b"hallo", &signature), None);
        assert_eq!(two.author(b"hello", &stranger.sign(b"hello").expect("it can sign")), None, "another authority");
        let certificate = signature.certificate.clone();
        let forged = Signature { certificate, ..stranger.sign(b"hello").expect("it can sign") };
        assert_eq!(two.author(b"hello", &forged), None, "another key");

        // Nodes keep the keys that they have, and some versions have made them of another kind.
        for kind in [&rcgen::PKCS_ECDSA_P384_SHA384, &rcgen::PKCS_ED25519] {
            let request = SigningRequest { key: rcgen::KeyPair::generate_for(kind).expect("it can be made") };
            let name = Subject::Node(NodeId(3));
            let chain = own.sign(&request.der().expect("it can sign"), &name, &[], 9).expect("it can be issued");
            let three = request.complete(&chain, &own.certificates(), None).expect("it is its own");
            let signature = three.sign(b"hello").expect("it can sign");
            assert_eq!(
                [&one, &three].map(|node| node.author(b"hello", &signature)),
                [Some(name.clone()), Some(name.clone())]
            );
            assert_eq!(one.author(b"hallo", &signature), None);
            assert_eq!(
                three.author(b"hello", &one.sign(b"hello").expect("it can sign")),
                Some(Subject::Node(NodeId(1)))
            );
        }
    }
}
