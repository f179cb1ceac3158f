//! Verifies the certificate of a node. The spare CA and the CAs of predecessors certify no node of the own cluster. They
//! only show that a cluster has been replaced, and only to a caller that can act on that.
//!
//! Another program may have the TCP port of a node. Its certificate must not
//! make a client report that its cluster was replaced.

use std::sync::Arc;

use raftctl_net::crypto_provider;
use raftctl_raft::ClusterId;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, DigitallySignedStruct, Error, SignatureScheme};

use crate::identity::{CertificateFacts, Identity, any_server_name, name_in};

#[derive(Debug)]
pub(crate) struct NodeVerifier {
    inner: Arc<WebPkiServerVerifier>,
    /// The cluster whose successor is accepted, if any.
    replaceable: Option<ClusterId>,
}

impl NodeVerifier {
    pub(crate) fn new(identity: &Identity, accepts_successor: bool) -> Result<NodeVerifier, Error> {
        let built = WebPkiServerVerifier::builder_with_provider(Arc::new(identity.roots()?), crypto_provider()).build();
        let inner = built.map_err(|error| Error::General(error.to_string()))?;
        Ok(NodeVerifier { inner, replaceable: accepts_successor.then(|| identity.cluster()) })
    }
}

/// The intermediate CAs that may certify a node: those with a raftctl name, which only a rotation creates.
pub(crate) fn for_nodes<'a>(intermediates: &[CertificateDer<'a>]) -> Vec<CertificateDer<'a>> {
    intermediates.iter().filter(|der| name_in(der).is_ok()).cloned().collect()
}

impl ServerCertVerifier for NodeVerifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let Ok(facts) = CertificateFacts::of(leaf) else {
            return Err(Error::General("the server is not a raftctl node".to_owned()));
        };
        if facts.statement.replaced.is_empty() {
            return self.inner.verify_server_cert(leaf, &for_nodes(intermediates), name, ocsp, now);
        }
        let is_replaced = |own: &ClusterId| facts.statement.about(*own).is_some() && facts.name.cluster != *own;
        let own = self.replaceable.filter(is_replaced).ok_or(CertificateError::UnknownIssuer)?;
        let name = ServerName::try_from(any_server_name(own)).map_err(|_| CertificateError::NotValidForName)?;
        self.inner.verify_server_cert(leaf, intermediates, &name, ocsp, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.inner.verify_tls12_signature(message, leaf, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.inner.verify_tls13_signature(message, leaf, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.inner.supported_verify_schemes()
    }
}
