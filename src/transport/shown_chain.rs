//! Chooses the chain that a node shows. A successor has a second one, which the clients of its predecessors can verify.

use std::sync::Arc;

use rustls::pki_types::CertificateDer;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;

use crate::endpoint::crypto_provider;
use crate::identity::{CertificateFacts, Identity};

/// Who calls a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Audience {
    /// Nodes and clients of raftctl, which have their cluster in the server name.
    Raftctl,
    /// Any program. Its `ca.pem` is unknown, and only the second chain leads to that of each generation.
    Others,
}

#[derive(Debug)]
pub(crate) struct ShownChain {
    own: Arc<CertifiedKey>,
    second: Option<Arc<CertifiedKey>>,
    /// The ids of the predecessors, as they are in server names.
    predecessors: Vec<String>,
    audience: Audience,
}

impl ShownChain {
    pub(crate) fn new(identity: &Identity, audience: Audience) -> Result<ShownChain, rustls::Error> {
        let certified = |chain: Vec<CertificateDer<'static>>| {
            CertifiedKey::from_der(chain, identity.key(), &crypto_provider()).map(Arc::new)
        };
        // The chain ends with the authorities, so that a joiner can find the one that its token names.
        let own = certified(identity.chain().iter().chain(identity.trusted()).cloned().collect())?;
        let second = identity.second_chain();
        let facts = second.first().and_then(|leaf| CertificateFacts::of(leaf).ok());
        let replaced = facts.iter().flat_map(|facts| &facts.statement.replaced);
        let predecessors = replaced.map(|replaced| replaced.cluster_id.to_string()).collect();
        let second = facts.as_ref().map(|_| certified(second.to_vec())).transpose()?;
        Ok(ShownChain { own, second, predecessors, audience })
    }
}

impl ResolvesServerCert for ShownChain {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let cluster = hello.server_name().and_then(|name| name.split('.').nth(1));
        let is_of_predecessor = self.predecessors.iter().any(|id| Some(id.as_str()) == cluster);
        let second = self.second.as_ref().filter(|_| is_of_predecessor || self.audience == Audience::Others);
        Some(Arc::clone(second.unwrap_or(&self.own)))
    }
}
