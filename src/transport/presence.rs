//! Finds out whether a node of another cluster runs at an address, from its certificate.
//!
//! That cluster's CA is unknown here, so the certificate is only read. The handshake then ends, and nothing is sent.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures_util::future::join_all;
use raftctl_net::crypto_provider;
use raftctl_raft::ClusterId;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, DigitallySignedStruct, Error, SignatureScheme};
use tokio::time::Instant;

use crate::dialer::resolve;
use crate::identity::name_in;
use crate::join::connect;

/// Time for a name to resolve, and again for a node to answer. It allows for one lost packet.
const TIMEOUT: Duration = Duration::from_millis(1_500);

pub async fn answers_at(cluster: ClusterId, address: &str) -> bool {
    // A lost machine often loses its name, too.
    let addresses = resolve(address, Instant::now() + TIMEOUT).await.unwrap_or_default();
    let cluster_at = |address| async move {
        let reader = Arc::<CertificateReader>::default();
        // This always fails, because the reader accepts no certificate.
        let _ = connect(address, reader.clone(), TIMEOUT).await;
        reader.0.get().copied()
    };
    join_all(addresses.into_iter().map(cluster_at)).await.contains(&Some(cluster))
}

/// Keeps the cluster that the server's certificate names.
#[derive(Debug, Default)]
struct CertificateReader(OnceLock<ClusterId>);

impl ServerCertVerifier for CertificateReader {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if let Ok(name) = name_in(leaf) {
            self.0.get_or_init(|| name.cluster);
        }
        Err(CertificateError::UnknownIssuer.into())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(CertificateError::UnknownIssuer.into())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(CertificateError::UnknownIssuer.into())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        crypto_provider().signature_verification_algorithms.supported_schemes()
    }
}
