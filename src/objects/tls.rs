//! The TLS settings for a store. A certificate in `ca=FILE` may be that of a CA, or the store's own self-signed one.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use x509_parser::prelude::{FromDer as _, X509Certificate};

use crate::StoreError;
use crate::credentials::{text_of, unreadable};

/// Files for an encrypted connection.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TlsFiles {
    /// Certificates of authorities that are trusted instead of those of the system.
    pub authorities: Option<PathBuf>,
    /// Certificate and private key of this client.
    pub client: Option<(PathBuf, PathBuf)>,
}

#[derive(Debug)]
struct Verifier {
    usual: Arc<WebPkiServerVerifier>,
    named: Vec<CertificateDer<'static>>,
}

impl TlsFiles {
    pub fn load(&self) -> Result<Arc<ClientConfig>, StoreError> {
        self.load_with(self.authorities.is_none())
    }

    pub(crate) fn load_with(&self, trusts_system: bool) -> Result<Arc<ClientConfig>, StoreError> {
        let named = self.authorities.as_deref().map(certificates).transpose()?.unwrap_or_default();
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(named.iter().cloned());
        if trusts_system {
            // Some of the system's certificates may be damaged. The others are enough for most servers.
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        }
        let provider = raftctl_net::crypto_provider();
        let usual = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), Arc::clone(&provider)).build();
        let fix = "install the package ca-certificates, or name a CA with `ca=FILE` in the address";
        let usual = usual.map_err(|_| StoreError::misconfigured("this machine trusts no CA", fix))?;
        let unusable = |error: Error| StoreError::Unusable(error.to_string());
        let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let verifier = Arc::new(Verifier { usual, named });
        let builder = builder.map_err(unusable)?.dangerous().with_custom_certificate_verifier(verifier);
        let config = match &self.client {
            None => builder.with_no_client_auth(),
            Some((certificate, key)) => {
                let secret =
                    PrivateKeyDer::from_pem_slice(text_of(key)?.as_bytes()).map_err(|error| unreadable(key, &error))?;
                builder.with_client_auth_cert(certificates(certificate)?, secret).map_err(unusable)?
            }
        };
        Ok(Arc::new(config))
    }
}

fn certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, StoreError> {
    let read: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text_of(file)?.as_bytes()).collect();
    let found = read.map_err(|error| unreadable(file, &error))?;
    if found.is_empty() { Err(unreadable(file, &"it has no certificate in PEM format")) } else { Ok(found) }
}

/// The error for a failed handshake with `place`.
pub(crate) fn handshake_error(place: &str, error: &std::io::Error) -> StoreError {
    let fix = match error.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(Error::InvalidCertificate(CertificateError::NotValidForNameContext { .. })) => {
            "use a host name that the certificate has as a subject alternative name"
        }
        Some(Error::InvalidCertificate(
            CertificateError::Expired
            | CertificateError::ExpiredContext { .. }
            | CertificateError::NotValidYetContext { .. },
        )) => "renew that certificate, or correct the clock of this machine",
        Some(Error::InvalidCertificate(_)) => {
            "name its CA, or the certificate itself if it is self-signed, with `ca=FILE` in the address"
        }
        _ => return StoreError::Unreachable(format!("{place}: {error}")),
    };
    StoreError::misconfigured(format!("{place}: {error}"), fix)
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if !self.named.iter().any(|named| named == leaf) {
            return self.usual.verify_server_cert(leaf, intermediates, name, ocsp, now);
        }
        // `openssl req -x509` marks its certificate as a CA, which the usual check refuses for a server.
        let (_, parsed) = X509Certificate::from_der(leaf).map_err(|_| CertificateError::BadEncoding)?;
        let validity = parsed.validity().not_before.timestamp()..=parsed.validity().not_after.timestamp();
        if !i64::try_from(now.as_secs()).is_ok_and(|now| validity.contains(&now)) {
            return Err(CertificateError::Expired.into());
        }
        verify_server_name(&ParsedCertificate::try_from(leaf)?, name).map(|()| ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.usual.verify_tls12_signature(message, leaf, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.usual.verify_tls13_signature(message, leaf, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.usual.supported_verify_schemes()
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{BasicConstraints, CertificateParams, IsCa, KeyPair};

    use super::*;

    fn self_signed() -> CertificateDer<'static> {
        let mut params = CertificateParams::new(["minio.example".to_owned()]).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.self_signed(&KeyPair::generate().unwrap()).unwrap().der().clone()
    }

    #[test]
    fn a_self_signed_certificate_counts_only_if_it_is_named_and_for_its_host_and_its_time() {
        let named = self_signed();
        let mut roots = RootCertStore::empty();
        roots.add(named.clone()).unwrap();
        let provider = raftctl_net::crypto_provider();
        let usual = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider).build().unwrap();
        let verifier = Verifier { usual, named: vec![named.clone()] };
        let accepts = |leaf, host: &'static str, now| {
            verifier.verify_server_cert(leaf, &[], &host.try_into().unwrap(), &[], now).is_ok()
        };
        let other = self_signed();
        assert!(accepts(&named, "minio.example", UnixTime::now()));
        assert!(!accepts(&other, "minio.example", UnixTime::now()));
        assert!(!accepts(&named, "other.example", UnixTime::now()));
        assert!(!accepts(&named, "minio.example", UnixTime::since_unix_epoch(core::time::Duration::ZERO)));
    }
}
