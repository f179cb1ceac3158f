//! The one rule for the chain that a port shows. It depends on the trusted CAs and on the time, and not on the age of the
//! node's certificate. So a renewal changes nothing for any client.
//!
//! A chain is a single path without its root, because Java checks it in order, and OpenSSL tries no second path.

use std::sync::Arc;

use jiff::Timestamp;
use raftctl_net::crypto_provider;
use rustls::pki_types::CertificateDer;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::{CertifiedKey, SigningKey};

use crate::endpoint::JOIN_ALPN;
use crate::identity::{CertificateFacts, Identity, expiry_of, signer_among};
use crate::trust::Chain;

/// Who calls a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Audience {
    /// Nodes and clients of raftctl, which have their cluster in the server name.
    Raftctl,
    /// Any program. Its `ca.pem` is unknown, and only the second chain leads to that of each generation.
    Others,
}

/// What a caller verifies the node with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Anchor {
    OwnCa,
    /// The CA of this cluster or of a predecessor.
    AnyGeneration,
    /// The hash of a CA, so the caller needs the CA's certificate.
    Token,
}

/// A node's certificate, and the intermediate CAs that link it to a trusted CA.
#[derive(Debug)]
struct Path {
    chain: Chain,
    /// When the first of the intermediate CAs expires.
    expires: Timestamp,
}

#[derive(Debug)]
pub(crate) struct ShownChain {
    key: Arc<dyn SigningKey>,
    leaf: CertificateDer<'static>,
    /// During a rotation, it leads through the new CA to the old one.
    own: Option<Path>,
    /// That of a successor, which leads through the CAs of its predecessors.
    second: Option<Path>,
    trusted: Chain,
    /// The ids of the predecessors, as they are in server names.
    predecessors: Vec<String>,
    audience: Audience,
}

impl Path {
    /// None unless the chain ends at one of these CAs.
    fn to(trusted: &[CertificateDer<'_>], chain: &[CertificateDer<'static>]) -> Option<Path> {
        signer_among(trusted, chain.last()?)?;
        let expires = chain[1..].iter().filter_map(|der| expiry_of(der)).min().unwrap_or(Timestamp::MAX);
        Some(Path { chain: chain.to_vec(), expires })
    }
}

impl ShownChain {
    pub(crate) fn new(identity: &Identity, audience: Audience) -> Result<ShownChain, rustls::Error> {
        let second = identity.second_chain();
        let facts = second.first().and_then(|leaf| CertificateFacts::of(leaf).ok());
        let replaced = facts.iter().flat_map(|facts| &facts.statement.replaced);
        Ok(ShownChain {
            key: CertifiedKey::from_der(identity.chain().to_vec(), identity.key(), &crypto_provider())?.key,
            leaf: identity.chain()[0].clone(),
            own: Path::to(identity.trusted(), identity.chain()),
            second: Path::to(identity.trusted(), second),
            trusted: identity.trusted().to_vec(),
            predecessors: replaced.map(|replaced| replaced.cluster_id.to_string()).collect(),
            audience,
        })
    }

    fn chain_for(&self, anchor: Anchor, now: Timestamp) -> Chain {
        let second = self.second.iter().filter(|_| anchor == Anchor::AnyGeneration);
        let path = second.chain(&self.own).find(|path| now <= path.expires);
        let mut chain = path.map_or_else(|| vec![self.leaf.clone()], |path| path.chain.clone());
        if anchor == Anchor::Token {
            let missing: Chain = self.trusted.iter().filter(|der| !chain.contains(der)).cloned().collect();
            chain.extend(missing);
        }
        chain
    }

    fn anchor_of(&self, hello: &ClientHello<'_>) -> Anchor {
        let cluster = hello.server_name().and_then(|name| name.split('.').nth(1));
        if self.audience == Audience::Others || self.predecessors.iter().any(|id| Some(id.as_str()) == cluster) {
            Anchor::AnyGeneration
        } else if hello.alpn().is_some_and(|mut offered| offered.any(|protocol| protocol == JOIN_ALPN)) {
            Anchor::Token
        } else {
            Anchor::OwnCa
        }
    }
}

impl ResolvesServerCert for ShownChain {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let chain = self.chain_for(self.anchor_of(&hello), Timestamp::now());
        Some(Arc::new(CertifiedKey::new(chain, Arc::clone(&self.key))))
    }
}

#[cfg(test)]
mod tests {
    use jiff::SignedDuration;
    use raftctl_raft::{ClusterId, LogId, NodeId};

    use super::*;
    use crate::identity::{AUTHORITY_VALID_DAYS, Authority, Replaced};

    /// The lengths for the own CA, for any generation, and for a token.
    fn lengths(node: &Identity, days_later: i64) -> [usize; 3] {
        let shown = ShownChain::new(node, Audience::Others).unwrap();
        let now = Timestamp::now() + SignedDuration::from_hours(24 * days_later);
        [Anchor::OwnCa, Anchor::AnyGeneration, Anchor::Token].map(|anchor| shown.chain_for(anchor, now).len())
    }

    #[test]
    fn the_link_to_the_old_ca_ends_with_the_rotation() {
        let old = Authority::create("demo", ClusterId(1)).unwrap();
        assert_eq!(lengths(&old.issue_node(NodeId(1), &[]).unwrap(), 0), [1, 1, 2]);
        let new = Authority::succeed(&old).unwrap();
        let node = new.issue_node(NodeId(1), &[]).unwrap();
        assert_eq!(lengths(&node, 0), [2, 2, 4]);
        assert_eq!(lengths(&node.trusting(&new.certificates()[..1]).unwrap(), 0), [1, 1, 2]);
    }

    #[test]
    fn a_successor_shows_its_own_certificate_once_the_spare_ca_has_expired() {
        let old = Authority::create("demo", ClusterId(1)).unwrap();
        let spare = old.spare_for_successor().unwrap();
        let replaced = Replaced::new(old.cluster(), LogId::new(1, 1), 1);
        let new = Authority::take_over("demo", ClusterId(2), &spare, &old.certificates(), replaced).unwrap();
        let node = new.issue_node(NodeId(1), &[]).unwrap();
        assert_eq!(lengths(&node, 0), [1, 3, 2]);
        assert_eq!(lengths(&node, AUTHORITY_VALID_DAYS + 1), [1, 1, 2]);
    }
}
