//! A new key and the request to certify it. The key stays on the machine that made it; only the request travels.

use rand::RngExt as _;
use rand::rand_core::UnwrapErr;
use rand::rngs::SysRng;
use std::sync::Arc;

use rcgen::{CertificateParams, CertificateSigningRequestParams, KeyPair, PKCS_ECDSA_P256_SHA256, PublicKeyData};
use rustls::pki_types::{CertificateDer, CertificateSigningRequestDer, PrivatePkcs8KeyDer};

use super::facts::CertificateFacts;
use super::{Identity, IdentityError};

/// A new key. Its kind is named, because the default of `rcgen` changes with its versions.
pub(super) fn new_key() -> Result<KeyPair, rcgen::Error> {
    KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)
}

/// A new key that waits for its certificate.
pub struct SigningRequest {
    pub(super) key: KeyPair,
}

impl SigningRequest {
    /// Makes a new key, in memory.
    ///
    /// # Errors
    /// The system has no randomness.
    pub fn create() -> Result<SigningRequest, IdentityError> {
        Ok(SigningRequest { key: new_key()? })
    }

    /// The request as it is sent: PKCS #10 in DER, signed by the key. It contains no name; the signer decides that.
    ///
    /// # Errors
    /// The key cannot sign.
    pub fn der(&self) -> Result<Vec<u8>, IdentityError> {
        Ok(CertificateParams::default().serialize_request(&self.key)?.der().to_vec())
    }

    /// Combines the signer's answer with the key. `chain`: the certificate, then those that link it to an authority;
    /// `authorities`: all that are trusted, the signing one first. A renewed identity keeps its key for QUIC's
    /// stateless resets.
    ///
    /// # Errors
    /// The certificate is not one of raftctl, or not for this key.
    pub fn complete(
        self,
        chain: &[Vec<u8>],
        authorities: &[Vec<u8>],
        renewed: Option<&Identity>,
    ) -> Result<Identity, IdentityError> {
        let own = |all: &[Vec<u8>]| all.iter().map(|der| CertificateDer::from(der.clone())).collect::<Vec<_>>();
        let facts = CertificateFacts::of(chain.first().map(Vec::as_slice).unwrap_or_default())?;
        if facts.public_key != self.key.der_bytes() {
            return Err(IdentityError::ForeignKey);
        }
        let key = Arc::new(PrivatePkcs8KeyDer::from(self.key.serialize_der()).into());
        let reset_key = renewed.map_or_else(|| UnwrapErr(SysRng).random(), |identity| identity.reset_key);
        Identity {
            facts,
            chain: own(chain),
            authorities: Vec::new(),
            earlier_authorities: Vec::new(),
            key,
            reset_key,
            directory: None,
            has_met_new_authority: Default::default(),
        }
        .trusting(authorities)
    }
}

/// SHA-256 of the public key in a request (PKCS #10, DER), after checking that the requester holds that key.
///
/// # Errors
/// The bytes are not a request, or its signature is wrong.
pub fn public_key_hash(request: &[u8]) -> Result<[u8; 32], IdentityError> {
    let request = CertificateSigningRequestParams::from_der(&CertificateSigningRequestDer::from(request))?;
    let digest = ring::digest::digest(&ring::digest::SHA256, request.public_key.der_bytes());
    Ok(digest.as_ref().try_into().expect("SHA-256 has 32 bytes"))
}
