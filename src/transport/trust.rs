//! Decides whether a connection may stay after a CA was retired.
//!
//! The chain is verified again, because the issuer that a certificate names proves nothing: the holder of a stolen CA
//! key can name any issuer.

use core::time::Duration;
use std::sync::Arc;

use raftctl_raft::ClusterId;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::ClientCertVerifier;

use crate::client_verifier::{Callers, ClientVerifier};
use crate::endpoint::trusted_hashes;
use crate::identity::{CertificateFacts, Identity, OtherCas};

/// The certificates that the other side has shown, its own first.
pub type Chain = Vec<CertificateDer<'static>>;

#[derive(Default)]
pub struct Trust {
    authorities: Vec<[u8; 32]>,
    /// None until this process has retired a CA. Until then, the result of every handshake holds.
    verifier: Option<Arc<dyn ClientCertVerifier>>,
}

impl Trust {
    /// The trust once the node uses `identity`, and accepts the clients of `other_cas`.
    pub fn next(&self, identity: &Identity, other_cas: &OtherCas) -> Result<Trust, rustls::Error> {
        let mut next = Trust { authorities: trusted_hashes(identity), verifier: None };
        next.authorities.extend(other_cas.hashes());
        if self.verifier.is_some() || next.retires_any_of(self) {
            let callers = Callers { other_cas: other_cas.clone(), ..Callers::default() };
            next.verifier = Some(Arc::new(ClientVerifier::new(identity, callers)?));
        }
        Ok(next)
    }

    pub(crate) fn retires_any_of(&self, former: &Trust) -> bool {
        former.authorities.iter().any(|authority| !self.authorities.contains(authority))
    }

    /// Whether a chain that a handshake has accepted still leads to a trusted CA.
    pub fn still_accepts(&self, chain: &[CertificateDer<'_>]) -> bool {
        let Some(verifier) = &self.verifier else { return true };
        let Some((leaf, intermediates)) = chain.split_first() else { return false };
        let Ok(facts) = CertificateFacts::of_client(leaf, ClusterId::default()) else { return false };
        // A connection may outlive its certificate.
        let at = jiff::Timestamp::now().max(facts.not_before).min(facts.not_after);
        let at = UnixTime::since_unix_epoch(Duration::from_secs(at.as_second().unsigned_abs()));
        verifier.verify_client_cert(leaf, intermediates, at).is_ok()
    }
}
