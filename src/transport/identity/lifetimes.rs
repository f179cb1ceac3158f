//! Reads the lifetimes of the certificates that a node trusts or shows, and of those that the company's clients depend on.

use raftctl_kv::api::clients::{ChainLink, renewal_by_company};
use raftctl_kv::api::expiries::{Expiry, ExpiryKind, Renewal};
use x509_parser::extensions::ParsedExtension;
use x509_parser::prelude::{FromDer, X509Certificate};

use super::facts::{authority_hash, authority_text, printable};
use super::{CertificateFacts, ClientCa, Identity, Predecessor, Subject};

impl CertificateFacts {
    /// The certificate of a node or a client that uses it now.
    pub fn expiry(&self, name: &str, now_s: i64) -> Expiry {
        let (kind, renewal) = match self.name.subject {
            Subject::Node(_) => (ExpiryKind::Node, Renewal::Automatic),
            _ if self.external.is_some() => (ExpiryKind::External, Renewal::Manual),
            _ => (ExpiryKind::Client, Renewal::Manual),
        };
        let mut expiry = Expiry::new(kind, name, self.issued_s(), self.not_after.as_second());
        expiry.renewal = renewal;
        expiry.used_s = Some(now_s);
        expiry
    }
}

impl Identity {
    /// The CAs of this cluster and of its predecessors. Nothing counts as using them yet.
    pub fn authority_expiries(&self, predecessors: &[Predecessor]) -> Vec<Expiry> {
        let own = self.trusted().iter().enumerate().map(|(position, der)| {
            (if position == 0 { ExpiryKind::Authority } else { ExpiryKind::PreviousCa }, &der[..])
        });
        let earlier = predecessors.iter().flat_map(|predecessor| &predecessor.authorities);
        let earlier = earlier.map(|der| (ExpiryKind::PredecessorCa, &der[..]));
        let second = self.second_chain();
        let shown = second.iter().skip(1).map(|der| (ExpiryKind::SpareCa, &der[..]));
        let mut list: Vec<Expiry> = Vec::new();
        for (kind, der) in own.chain(earlier).chain(shown) {
            let (Ok(hash), Some(link)) = (authority_hash(der), link_of(der)) else { continue };
            let name = authority_text(&hash);
            // Further certificates for the key of a CA were signed later, so they expire later.
            if list.iter().all(|listed| listed.name != name) {
                list.push(Expiry::new(kind, name, link.issued_s, link.expires_s));
            }
        }
        list
    }
}

impl ClientCa {
    pub fn anchors(&self) -> Anchors {
        Anchors(self.certificates().iter().filter_map(|der| link_of(der)).collect())
    }
}

/// The CAs in `client_ca`.
pub struct Anchors(Vec<ChainLink>);

impl Anchors {
    /// Nothing counts as using them yet.
    pub fn expiries(&self) -> Vec<Expiry> {
        self.0.iter().map(|anchor| expiry_of(ExpiryKind::ClientCa, anchor)).collect()
    }

    /// The CAs on the path from a client's certificate, which is the first in `chain`. None if no path leads here.
    pub fn needed_by(&self, chain: &[ChainLink]) -> Option<Vec<Expiry>> {
        let (mut last, sent) = chain.split_first()?;
        let mut path = Vec::new();
        let mut complete = Vec::new();
        for _ in chain {
            let anchor = signer_of(last, &self.0).map(|anchor| expiry_of(ExpiryKind::ClientCa, anchor));
            complete.extend(anchor.map(|anchor| [path.clone(), vec![anchor]].concat()));
            let Some(next) = signer_of(last, sent) else { break };
            let mut intermediate = expiry_of(ExpiryKind::Intermediate, next);
            intermediate.renewal = renewal_by_company(next.expires_s.saturating_sub(next.issued_s));
            path.push(intermediate);
            last = next;
        }
        // Any path admits the client, so the one that lasts longest counts.
        complete.into_iter().rev().max_by_key(|path| path.iter().map(|expiry| expiry.expires_s).min())
    }
}

/// A CA that was renewed with its key has several certificates.
fn signer_of<'a>(link: &ChainLink, candidates: &'a [ChainLink]) -> Option<&'a ChainLink> {
    let has_signed = |signer: &&ChainLink| {
        let keys = signer.key_id.as_ref().zip(link.issuer_key_id.as_ref());
        signer.subject == link.issuer && keys.is_none_or(|(own, named)| own == named)
    };
    candidates.iter().filter(has_signed).max_by_key(|signer| signer.expires_s)
}

fn expiry_of(kind: ExpiryKind, link: &ChainLink) -> Expiry {
    Expiry::new(kind, &link.subject, link.issued_s, link.expires_s)
}

pub(super) fn link_of(der: &[u8]) -> Option<ChainLink> {
    let (_, parsed) = X509Certificate::from_der(der).ok()?;
    let mut link = ChainLink {
        subject: printable(&parsed.subject().to_string()),
        issuer: printable(&parsed.issuer().to_string()),
        issued_s: parsed.validity().not_before.timestamp(),
        expires_s: parsed.validity().not_after.timestamp(),
        ..ChainLink::default()
    };
    for extension in parsed.extensions() {
        match extension.parsed_extension() {
            ParsedExtension::SubjectKeyIdentifier(id) => link.key_id = Some(authority_text(id.0)),
            ParsedExtension::AuthorityKeyIdentifier(issuer) => {
                link.issuer_key_id = issuer.key_identifier.as_ref().map(|id| authority_text(id.0));
            }
            _ => {}
        }
    }
    Some(link)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn link(subject: &str, issuer: &str, expires_s: i64) -> ChainLink {
        ChainLink { subject: subject.to_owned(), issuer: issuer.to_owned(), expires_s, ..ChainLink::default() }
    }

    #[test]
    fn a_client_depends_only_on_the_path_that_lasts_longest() {
        let chain = [link("shop", "team", 1), link("root", "root", 5), link("team", "root", 3)];
        let needed = |anchors: &[ChainLink]| {
            let path = Anchors(anchors.to_vec()).needed_by(&chain)?;
            Some(path.iter().map(|expiry| expiry.expires_s).collect::<Vec<_>>())
        };
        assert_eq!(needed(&[link("root", "root", 5)]), Some(vec![3, 5]));
        assert_eq!(needed(&[link("root", "root", 5), link("root", "root", 9)]), Some(vec![3, 9]));
        assert_eq!(needed(&[link("root", "root", 5), link("team", "root", 4)]), Some(vec![4]));
        assert_eq!(needed(&[link("other", "other", 5)]), None);
    }
}
