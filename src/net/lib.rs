//! What all connections share, whether they lead to a node, a cloud store or Kubernetes: host names and TLS algorithms.

#![forbid(unsafe_code)]

use std::sync::Arc;

use rustls::CipherSuite;
use rustls::crypto::CryptoProvider;

pub mod host_names;

/// AES with 128 bits comes first: QUIC itself begins with it, and it takes less time than 256 bits for each datagram.
pub fn crypto_provider() -> Arc<CryptoProvider> {
    #[expect(deprecated, reason = "ring has no post-quantum algorithms, but `deny.toml` says why it stays")]
    let mut provider = rustls::crypto::ring::default_provider();
    provider.cipher_suites.sort_by_key(|suite| suite.suite() != CipherSuite::TLS13_AES_128_GCM_SHA256);
    // rustls prefers P-384, which makes a handshake five times as expensive.
    provider.kx_groups.sort_by_key(|group| group.name() == rustls::NamedGroup::secp384r1);
    Arc::new(provider)
}
