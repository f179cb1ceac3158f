//! Requests of nodes for a certificate that only the admin can sign, because the admin keeps the authority's key.
//!
//! They are kept in memory only. A waiting node repeats its request with the same key, and any node that has received
//! the certificate can answer.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use raftctl_kv::api::CertifyRequest;
use raftctl_raft::{MEMBERS_MAX, NodeId};
use raftctl_transport::identity::{CertificateFacts, IdentityError, Subject, public_key_hash};

/// Time after which a node that has not repeated its request has a certificate from elsewhere. Version 0.4 repeats it
/// every ten minutes.
const REPEATED_WITHIN: Duration = Duration::from_secs(11 * 60);

/// The newest request of each node, for at most as many nodes as there can be members.
#[derive(Default)]
pub struct PendingSignatures {
    waiting: BTreeMap<NodeId, Waiting>,
}

struct Waiting {
    key_hash: [u8; 32],
    request: CertifyRequest,
    asked: Instant,
    /// The certificate that the admin has signed.
    chain: Option<Vec<Vec<u8>>>,
}

impl PendingSignatures {
    /// The certificate for the key in `request`, if the admin has signed it. Otherwise the request waits, and replaces
    /// an older one of the same node.
    ///
    /// # Errors
    /// The bytes are not a signing request.
    pub fn ask(&mut self, id: NodeId, request: &CertifyRequest) -> Result<Option<Vec<Vec<u8>>>, IdentityError> {
        let key_hash = public_key_hash(&request.request)?;
        if let Some(known) = self.waiting.get_mut(&id).filter(|known| known.key_hash == key_hash) {
            known.asked = Instant::now();
            return Ok(known.chain.clone());
        }
        self.waiting.insert(id, Waiting { key_hash, request: request.clone(), asked: Instant::now(), chain: None });
        if self.waiting.len() > MEMBERS_MAX {
            // If that node still waits, it repeats its request.
            self.waiting.pop_first();
        }
        Ok(None)
    }

    /// Takes a certificate for the node that it names. Returns false if that node does not wait for one, or if the
    /// certificate was not signed by `authority` (an `authority_hash`): other nodes would reject it.
    pub fn sign(&mut self, chain: &[Vec<u8>], authority: &[u8; 32]) -> bool {
        let facts = chain.first().and_then(|leaf| CertificateFacts::of(leaf).ok());
        let Some(facts) = facts.filter(|facts| facts.is_issued_by(authority)) else { return false };
        let Subject::Node(id) = facts.name.subject else { return false };
        let waiting = self.waiting.get_mut(&id);
        waiting.is_some_and(|waiting| waiting.chain.replace(chain.to_vec()).is_none())
    }

    pub fn forget(&mut self, was_removed: impl Fn(NodeId) -> bool) {
        self.waiting.retain(|id, _| !was_removed(*id));
    }

    /// The requests that are not signed yet.
    pub fn requests(&self) -> Vec<CertifyRequest> {
        self.waiting
            .values()
            .filter(|one| one.chain.is_none() && one.asked.elapsed() < REPEATED_WITHIN)
            .map(|one| one.request.clone())
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::ClusterId;
    use raftctl_transport::identity::{Authority, LEAF_VALID_DAYS, SigningRequest, authority_hash};

    use super::*;

    #[test]
    fn a_request_waits_until_it_is_signed_and_only_its_own_key_is_answered() {
        let authority = Authority::create("demo", ClusterId(7)).expect("it can be made");
        let request = |key: &SigningRequest| CertifyRequest {
            request: key.der().expect("it can sign"),
            subject: "node/4".to_owned(),
            hosts: Vec::new(),
            days: None,
        };
        let (one, other) = (SigningRequest::create().unwrap(), SigningRequest::create().unwrap());
        let mut unsigned = PendingSignatures::default();
        assert_eq!(unsigned.ask(NodeId(4), &request(&one)).unwrap(), None);
        let waiting = unsigned.requests();
        assert_eq!(waiting.len(), 1);
        let sign = |id| authority.sign(&waiting[0].request, &Subject::Node(NodeId(id)), &[], LEAF_VALID_DAYS).unwrap();
        let hash = authority_hash(&authority.certificates()[0]).expect("it is a certificate");
        assert!(!unsigned.sign(&sign(5), &hash), "no node waits for it");
        let chain = sign(4);
        assert!(!unsigned.sign(&chain, &[7; 32]), "another authority signs by now");
        assert!(unsigned.sign(&chain, &hash));
        assert!(unsigned.requests().is_empty());
        assert_eq!(
            unsigned.ask(NodeId(4), &request(&one)).unwrap(),
            Some(chain),
            "the signed certificate is kept for its key"
        );
        assert_eq!(
            unsigned.ask(NodeId(4), &request(&other)).unwrap(),
            None,
            "a request with another key needs a new signature"
        );
    }
}
