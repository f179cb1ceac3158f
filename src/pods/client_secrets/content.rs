//! What the Secret of a client contains, and when that must be replaced.

use std::collections::BTreeMap;

use raftctl_transport::identity::{CertificateFacts, ClientRules, Identity, pem_of};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;

/// The entries of a Secret.
pub(super) type Content = BTreeMap<String, Vec<u8>>;

/// Each file has raftctl's name, and the one that charts expect from cert-manager.
const CA: [&str; 2] = ["ca.pem", "ca.crt"];
const CERTIFICATE: [&str; 2] = ["cert.pem", "tls.crt"];
const KEY: [&str; 2] = ["key.pem", "tls.key"];

/// The facts with which a Secret must agree.
pub(super) struct Expectation {
    /// The trusted CAs, as in `ca.pem`.
    pub authorities: Vec<u8>,
    /// The hash of the CA that signs.
    pub signing: [u8; 32],
    pub is_rotating: bool,
    pub rules: ClientRules,
    pub ttl_s: i64,
    pub now_s: i64,
}

impl Expectation {
    /// Why the content must be replaced, if so. A Secret without a `client` has only the CA.
    pub fn reason_to_fill(&self, client: Option<&str>, content: &Content) -> Option<&'static str> {
        let file = |[name, alias]: [&str; 2]| content.get(name).filter(|bytes| content.get(alias) == Some(bytes));
        let Some(authorities) = file(CA) else { return Some("it has no CA") };
        let has_present_ca = *authorities == self.authorities;
        let Some(client) = client else { return (!has_present_ca).then_some("the CA has changed") };
        let der = file(KEY).and(file(CERTIFICATE)).and_then(|pem| CertificateDer::from_pem_slice(pem).ok());
        let Some(facts) = der.and_then(|der| CertificateFacts::of(&der).ok()).filter(|facts| facts.is_managed) else {
            return Some("it has no identity");
        };
        // The same archive may be restored again, and that cluster would refuse the certificates of this one.
        let is_inherited = self.rules.predecessor(facts.name.cluster).is_some() && !self.is_rotating;
        let is_of_present_ca =
            (has_present_ca || *authorities == self.ca_file(Some(&facts))) && facts.is_issued_by(&self.signing);
        let ttl_s = facts.not_after.as_second() - facts.issued_s();
        let reasons = [
            (!is_inherited && !is_of_present_ca, "the CA has changed"),
            (
                !self.rules.judge(&facts).is_ok_and(|holder| holder.name == client),
                "the cluster refuses its certificate",
            ),
            (!self.rules.fully_accepts(&facts, client), "its certificate is older than a removal of the client"),
            (ttl_s > self.ttl_s, "the TTL is shorter now"),
            (self.now_s < facts.not_before.as_second(), "its certificate is not valid yet"),
            (self.now_s >= facts.issued_s() + ttl_s / 2, "half of its TTL has passed"),
        ];
        reasons.into_iter().find_map(|(applies, reason)| applies.then_some(reason))
    }

    fn ca_file(&self, certificate: Option<&CertificateFacts>) -> Vec<u8> {
        let earlier = certificate.map(|facts| self.rules.earlier_authorities(facts)).unwrap_or_default();
        [self.authorities.clone(), pem_of(&earlier)].concat()
    }

    pub fn content(&self, identity: Option<&Identity>) -> Content {
        let ca_file = self.ca_file(identity.map(Identity::facts));
        let mut content = Content::from(CA.map(|name| (name.to_owned(), ca_file.clone())));
        for (file, bytes, _) in identity.into_iter().flat_map(Identity::files) {
            let names = [CERTIFICATE, KEY].into_iter().filter(|names| names[0] == file).flatten();
            content.extend(names.map(|name| (name.to_owned(), bytes.clone())));
        }
        content
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::ClusterId;
    use raftctl_transport::identity::{Authority, Predecessor};

    use super::*;

    /// What this CA expects, and the content that it gives the client `shop`.
    fn filled_by(authority: &Authority) -> (Expectation, Content) {
        let file = "cluster: db\nnodes: 1\nclients: {shop: {role: client}, web: {role: admin}}";
        let rules = ClientRules {
            declarations: raftctl_cluster::spec::parse("f.yaml", file, None, &[]).unwrap().declarations.unwrap(),
            ..ClientRules::default()
        };
        let identity = authority.issue_managed("shop", &rules.declarations.clients["shop"].rights, 600).unwrap();
        let expected = Expectation {
            authorities: identity.authorities_pem(),
            signing: identity.signing_authority().unwrap(),
            is_rotating: identity.authorities().len() > 1,
            rules,
            ttl_s: 600,
            now_s: identity.facts().issued_s(),
        };
        let content = expected.content(Some(&identity));
        (expected, content)
    }

    #[test]
    fn only_the_identities_of_a_successor_list_the_ca_of_its_predecessor() {
        let [old, new] = [1, 2].map(|id| Authority::create("db", ClusterId(id)).unwrap());
        let (mut expected, _) = filled_by(&new);
        expected.rules.predecessors.push(Predecessor::new(old.cluster(), old.certificates(), 0));
        let identity = new.issue_managed("shop", &expected.rules.declarations.clients["shop"].rights, 600).unwrap();
        let content = expected.content(Some(&identity));
        assert_eq!(content["ca.crt"], pem_of(&[new.certificates(), old.certificates()].concat()));
        assert_eq!(expected.content(None)["ca.crt"], pem_of(&new.certificates()));
        assert_eq!(expected.reason_to_fill(Some("shop"), &content), None);
        expected.rules.predecessors.clear();
        assert_eq!(expected.reason_to_fill(Some("shop"), &content), Some("the CA has changed"));
    }

    #[test]
    fn a_secret_is_filled_again_only_for_a_reason() {
        let authority = Authority::create("db", ClusterId(1)).unwrap();
        let is_due = |change: fn(&mut Expectation, &mut Content)| {
            let (mut expected, mut content) = filled_by(&authority);
            change(&mut expected, &mut content);
            expected.reason_to_fill(Some("shop"), &content).is_some()
        };
        assert!(!is_due(|expected, _| expected.now_s += 299));
        assert!(is_due(|expected, _| expected.now_s += 300));
        assert!(is_due(|expected, _| expected.now_s -= 3_600));
        assert!(!is_due(|expected, _| expected.ttl_s += 1));
        assert!(is_due(|expected, _| expected.ttl_s -= 1));
        assert!(is_due(|expected, _| expected.rules.revocations.0.push(("shop".to_owned(), expected.now_s))));
        assert!(is_due(|_, content| content.retain(|name, _| name != "tls.key")));
        let (expected, content) = filled_by(&authority);
        assert!(expected.reason_to_fill(Some("web"), &content).is_some());
        assert_eq!(Vec::from_iter(expected.content(None).keys()), ["ca.crt", "ca.pem"]);
    }

    #[test]
    fn a_new_ca_replaces_the_identity_but_a_successor_keeps_it() {
        let first = Authority::create("db", ClusterId(1)).unwrap();
        let (_, content) = filled_by(&first);
        let is_due = |expected: &Expectation| expected.reason_to_fill(Some("shop"), &content).is_some();
        assert!(is_due(&filled_by(&Authority::succeed(&first).unwrap()).0));
        let (mut restored, _) = filled_by(&Authority::create("db", ClusterId(2)).unwrap());
        assert!(is_due(&restored) && restored.reason_to_fill(None, &content).is_some());
        let now_ms = restored.now_s.unsigned_abs() * 1_000;
        restored.rules.predecessors.push(Predecessor::new(ClusterId(1), first.certificates(), now_ms));
        assert!(!is_due(&restored));
        assert!(is_due(&Expectation { is_rotating: true, ..restored }));
    }
}
