//! Decides who the holder of a verified client certificate is, and which rights it has now. Every protocol asks here.
//!
//! | certificate | its name is declared | it is not |
//! | --- | --- | --- |
//! | of the cluster's CA, with rights of its own | what both allow | its own rights, unless the name was removed since |
//! | of the cluster's CA, issued for a declaration | the declared rights | refused |
//! | of the company's CA | the declared rights | refused |
//!
//! A certificate from before the removal of its client also gets no more than that client had then.
//!
//! A certificate of a predecessor counts as one of the cluster's CA, if it was issued before the takeover.

use raftctl_kv::api::clients::KnownClient;
use raftctl_kv::api::previous_release;
use raftctl_kv::api::{Explanation, Reason};
use raftctl_raft::{ClusterId, Config};

use super::BACKDATE_MINUTES;
use super::client_ca::ClientCa;
use super::declarations::{Declarations, Removal};
use super::external::External;
use super::facts::{CertificateFacts, authority_hash, expiry_of};
use super::names::{ClientRole, NODE_ADMIN, Subject};
use super::origin::Predecessor;
use super::revocations::Revocations;
use super::rights::Rights;

/// The parts of a configuration that concern clients.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClientRules {
    pub revocations: Revocations,
    pub declarations: Declarations,
    pub predecessors: Vec<Predecessor>,
}

/// The CAs that may certify clients, besides the cluster's own.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OtherCas {
    pub client_ca: ClientCa,
    pub predecessors: Vec<Predecessor>,
}

impl OtherCas {
    /// The `authority_hash` of each.
    pub fn hashes(&self) -> Vec<[u8; 32]> {
        let of_predecessors = self.predecessors.iter().flat_map(|predecessor| &predecessor.authorities);
        let of_company = self.client_ca.facts().into_iter().map(|authority| authority.key);
        of_predecessors.filter_map(|der| authority_hash(der).ok()).chain(of_company).collect()
    }
}

/// A client that may use the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holder {
    pub name: String,
    pub rights: Rights,
}

/// Why the holder of a valid certificate may not use the cluster. The holder gets this text, too.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClientRefusal {
    #[error("the certificate is not that of a client")]
    NotAClient,
    #[error("the certificate was revoked")]
    Revoked,
    #[error("{0} was removed from `clients:` in the cluster file")]
    Removed(String),
    #[error("the certificate is older than a removal of {0} from `clients:`, so {0} needs a new one")]
    OlderThanRemoval(String),
    #[error("{0} is not declared under `clients:` in the cluster file")]
    Undeclared(String),
    #[error("{0} is an admin, so a certificate of `client_ca` counts only if `certificate_name` names it")]
    AdminNotNamed(String),
    #[error("the names in the certificate belong to both {0} and {1}")]
    Ambiguous(String, String),
    #[error("the certificate of {0} and its declaration have no keys in common, or too many prefixes")]
    NoCommonKeys(String),
    #[error("the certificate belongs to a cluster that had already been replaced, or to one of its nodes")]
    OfReplacedCluster,
    #[error("this version cannot read the declared clients")]
    Unreadable,
}

impl ClientRefusal {
    /// The text with which the client's connection is closed.
    pub fn closing_text(&self) -> String {
        use ClientRefusal::{OlderThanRemoval, Removed, Undeclared};
        let reason = matches!(self, Removed(_) | OlderThanRemoval(_) | Undeclared(_)).then_some(Reason::Undeclared);
        previous_release::closing_text(&Explanation { reason, ..self.to_string().into() })
    }
}

impl Holder {
    pub fn subject(&self) -> Subject {
        Subject::Client { role: self.rights.role, name: self.name.clone() }
    }
}

impl ClientRules {
    pub fn of(config: &Config) -> ClientRules {
        ClientRules {
            revocations: Revocations::of(config),
            declarations: Declarations::of(config),
            predecessors: Predecessor::all_in(config),
        }
    }

    pub fn other_cas(&self) -> OtherCas {
        OtherCas { client_ca: self.declarations.client_ca.clone(), predecessors: self.predecessors.clone() }
    }

    pub fn predecessor(&self, cluster: ClusterId) -> Option<&Predecessor> {
        self.predecessors.iter().find(|predecessor| predecessor.cluster_id == cluster)
    }

    /// The CAs of the predecessors, for the `ca.pem` beside this certificate. With them, a program needs only the first
    /// intermediate CA of the chain, as before the restore, and nginx accepts no more by default.
    pub fn earlier_authorities(&self, certificate: &CertificateFacts) -> Vec<Vec<u8>> {
        let is_client = matches!(certificate.name.subject, Subject::Client { .. });
        let authorities = self.predecessors.iter().flat_map(|predecessor| &predecessor.authorities);
        // OpenSSL fails at an expired CA in that file, even if the chain goes on to a valid one.
        authorities.filter(|der| is_client && expiry_of(der) > Some(certificate.not_after)).cloned().collect()
    }

    /// A known certificate with the rights that it has now; none if it is refused.
    pub fn known(&self, client: &KnownClient) -> Option<KnownClient> {
        let own = (!client.declared).then(|| Rights::of_known(client));
        let issued_s = client.issued_s.min(client.renewable_since_s.unwrap_or(i64::MAX));
        let rights = self.rights_of(&client.name, own, issued_s).ok()?;
        let rights = within_removals(rights, self.removals_after(&client.name, None, issued_s))?;
        let mut known = client.clone();
        known.role = rights.role.to_string();
        known.prefixes = rights.prefixes;
        known.backups = rights.backups;
        Some(known)
    }

    /// # Errors
    /// The certificate gives no access now.
    pub fn judge(&self, certificate: &CertificateFacts) -> Result<Holder, ClientRefusal> {
        let Holder { name, rights } = self.judge_by_name(certificate)?;
        let removals = self.removals_after(&name, certificate.external.as_deref(), certificate.first_issued_s());
        match within_removals(rights, removals) {
            Some(rights) => Ok(Holder { name, rights }),
            None => Err(ClientRefusal::OlderThanRemoval(name)),
        }
    }

    /// Whether this is a certificate of the client `name` that a new one would not improve on: it is accepted, and no
    /// removal limits it.
    pub fn fully_accepts(&self, certificate: &CertificateFacts, name: &str) -> bool {
        let holder = self.judge(certificate);
        holder == self.judge_by_name(certificate) && holder.is_ok_and(|holder| holder.name == name)
    }

    /// The removals that limit a certificate of this time. One of the company's CA may have had another client name.
    fn removals_after(&self, name: &str, external: Option<&External>, issued_s: i64) -> Vec<&Removal> {
        let former = &self.declarations.former;
        let mut removals: Vec<&Removal> = match external {
            None => former.get(name).into_iter().flatten().collect(),
            Some(external) => {
                let all = former.iter().flat_map(|(name, removals)| removals.iter().map(move |one| (name, one)));
                let own = all.filter(|(name, one)| external.has_name(one.certificate_name.as_ref().unwrap_or(name)));
                own.map(|(_, one)| one).collect()
            }
        };
        removals.retain(|removal| issued_s <= removal.removed_s);
        removals
    }

    /// As `judge`, without the limits from earlier removals.
    fn judge_by_name(&self, certificate: &CertificateFacts) -> Result<Holder, ClientRefusal> {
        let Subject::Client { name, .. } = &certificate.name.subject else { return Err(ClientRefusal::NotAClient) };
        // Old nodes that return know nothing of later revocations, and may issue certificates.
        if let Some(predecessor) = self.predecessor(certificate.name.cluster) {
            let until_s = i64::try_from(predecessor.replaced_ms / 1_000).unwrap_or(0) + BACKDATE_MINUTES * 60;
            if name == NODE_ADMIN || certificate.first_issued_s() > until_s {
                return Err(ClientRefusal::OfReplacedCluster);
            }
        }
        let name = match &certificate.external {
            Some(external) if self.revocations.cover_external(external, certificate.issued_s()) => {
                return Err(ClientRefusal::Revoked);
            }
            Some(external) => self.declared_name(external)?,
            None => name,
        };
        let own = Rights::in_certificate(certificate).filter(|_| !certificate.follows_declaration);
        let rights = self.rights_of(name, own, certificate.first_issued_s())?;
        Ok(Holder { name: name.clone(), rights })
    }

    /// The rights of a certificate for this name. `own` are those in the certificate, unless it follows a declaration.
    /// `issued_s` is the issue time of the certificate, or of the first one that it renews.
    ///
    /// # Errors
    /// The certificate gives no access now.
    fn rights_of(&self, name: &str, own: Option<Rights>, issued_s: i64) -> Result<Rights, ClientRefusal> {
        let Declarations { clients, removed, is_unreadable, .. } = &self.declarations;
        if self.revocations.cover_name(name, issued_s, None) {
            return Err(ClientRefusal::Revoked);
        }
        // An admin can still repair them.
        if *is_unreadable && own.as_ref().is_none_or(|own| own.role != ClientRole::Admin) {
            return Err(ClientRefusal::Unreadable);
        }
        match (clients.get(name), own) {
            (Some(declared), None) => Ok(declared.rights.clone()),
            (Some(declared), Some(own)) => own
                .common(&declared.rights)
                .filter(|common| common.validate().is_ok())
                .ok_or_else(|| ClientRefusal::NoCommonKeys(name.to_owned())),
            (None, _) if removed.get(name).is_some_and(|removed_s| issued_s <= *removed_s) => {
                Err(ClientRefusal::Removed(name.to_owned()))
            }
            (None, None) => Err(ClientRefusal::Undeclared(name.to_owned())),
            (None, Some(own)) => Ok(own),
        }
    }

    /// The issue time up to which certificates for this name are refused or limited, in seconds since 1970.
    pub fn refused_until_s(&self, name: &str) -> Option<i64> {
        let revoked = self.revocations.0.iter().find(|(revoked, _)| revoked == name).map(|(_, until_s)| *until_s);
        let former = self.declarations.former.get(name).into_iter().flatten().map(|removal| removal.removed_s);
        revoked.max(self.declarations.removed.get(name).copied()).max(former.max())
    }

    /// The client to which a certificate of the company's CA belongs.
    fn declared_name(&self, external: &External) -> Result<&String, ClientRefusal> {
        let clients = &self.declarations.clients;
        // Declared names may differ only in case, so the same spelling comes first.
        let mut declared_names = clients.iter().filter_map(|(name, declared)| declared.external_name(name));
        let is_exact = declared_names.any(|wanted| external.has_exact_name(wanted));
        let has_name =
            |wanted: &str| if is_exact { external.has_exact_name(wanted) } else { external.has_name(wanted) };
        let mut found = clients.iter().filter(|(name, declared)| declared.external_name(name).is_some_and(has_name));
        match (found.next(), found.next()) {
            (Some((name, _)), None) => return Ok(name),
            (Some((first, _)), Some((second, _))) => {
                return Err(ClientRefusal::Ambiguous(first.clone(), second.clone()));
            }
            (None, _) => {}
        }
        let admin = clients.iter().find(|(name, declared)| declared.external_name(name).is_none() && has_name(name));
        Err(match admin {
            Some((name, _)) => ClientRefusal::AdminNotNamed(name.clone()),
            None => ClientRefusal::Undeclared(super::external::listed(&external.names)),
        })
    }
}

/// What remains of these rights; none if that is nothing.
fn within_removals(rights: Rights, removals: Vec<&Removal>) -> Option<Rights> {
    removals.into_iter().try_fold(rights, |rights, removal| match removal.rights.as_ref()? {
        former if rights.beyond(former).is_empty() => Some(rights),
        former => rights.common(former).filter(|common| common.validate().is_ok()),
    })
}

#[cfg(test)]
mod tests {
    use raftctl_kv::state_machine::Prefixes;
    use raftctl_raft::ClusterId;

    use super::super::{Authority, DECLARED, SigningRequest};
    use super::*;
    use crate::tests::company::Company;

    const DECLARATIONS: &str = r#"{"clients": {
        "shop": {"role": "client", "prefixes": ["shop/", "cart/"]},
        "ann": {"role": "admin"},
        "bob": {"role": "admin", "certificate_name": "bob@example.com"},
        "web": {"role": "reader", "certificate_name": "spiffe://example.com/web"}
    }, "removed": {"old": 9000000000, "older": 1}}"#;

    fn rules() -> ClientRules {
        ClientRules { declarations: Declarations::from_text(DECLARATIONS), ..ClientRules::default() }
    }

    fn judged(rules: &ClientRules, certificate: &CertificateFacts) -> String {
        match rules.judge(certificate) {
            Ok(Holder { name, rights }) => format!("{} {name} {}", rights.role, rights.prefixes.join(" ")),
            Err(refusal) => format!("{refusal:?}"),
        }
    }

    fn own(role: ClientRole, name: &str, prefix: Option<&str>, words: &[&str]) -> CertificateFacts {
        let authority = Authority::create("demo", ClusterId(7)).unwrap();
        let request = SigningRequest::create().unwrap().der().unwrap();
        let prefixes = prefix.map(|prefix| Prefixes::new([prefix]).unwrap());
        let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
        let subject = Subject::Client { role, name: name.to_owned() };
        let chain = authority.sign_limited(&request, &subject, prefixes.as_ref(), &words, 1).unwrap();
        CertificateFacts::of(&chain[0]).unwrap()
    }

    #[test]
    fn a_certificate_of_the_cluster_gets_what_it_and_its_declaration_allow() {
        use ClientRole::{Admin, Client, Reader};
        for (certificate, expected) in [
            (own(Admin, "shop", None, &[]), "client shop cart/ shop/"),
            (own(Reader, "shop", Some("shop/a"), &[]), "reader shop shop/a"),
            (own(Client, "shop", Some("billing/"), &[]), r#"NoCommonKeys("shop")"#),
            (own(Reader, "shop", Some("billing/"), &[DECLARED]), "client shop shop/ cart/"),
            (own(Client, "other", Some("other/"), &[]), "client other other/"),
            (own(Client, "other", None, &[DECLARED]), r#"Undeclared("other")"#),
            (own(Client, "old", None, &[]), r#"Removed("old")"#),
            (own(Client, "older", None, &[]), "client older "),
            (own(Client, "older", None, &["renewable.1"]), r#"Removed("older")"#),
        ] {
            assert_eq!(judged(&rules(), &certificate), expected);
        }
    }

    /// The rules after these lists of clients, of which the first is stored text.
    fn after(stored: &str, lists: &[&str], now_s: i64) -> ClientRules {
        let declarations = lists.iter().fold(Declarations::from_text(stored), |before, list| {
            before.changed(&before.change_to(&Declarations::from_text(&format!(r#"{{"clients":{{{list}}}}}"#))), now_s)
        });
        ClientRules { declarations, ..ClientRules::default() }
    }

    #[test]
    fn a_certificate_from_before_a_removal_keeps_at_most_its_former_rights() {
        let (reader, admin) = (r#""ann":{"role":"reader"}"#, r#""ann":{"role":"admin"}"#);
        let (a, b) = (r#""ann":{"role":"client","prefixes":["a/"]}"#, r#""ann":{"role":"client","prefixes":["b/"]}"#);
        let certificate = own(ClientRole::Reader, "ann", None, &[DECLARED]);
        let now_s = certificate.issued_s();
        for (lists, expected, is_full) in [
            (&[reader, admin][..], "admin ann ", true),
            (&[reader, "", admin], "reader ann ", false),
            (&[admin, "", admin], "admin ann ", true),
            (&[admin, "", a], "client ann a/", true),
            (&[reader, "", a, "", admin], "reader ann a/", false),
            (&[a, "", b], r#"OlderThanRemoval("ann")"#, false),
        ] {
            let rules = after("", lists, now_s);
            assert_eq!((&*judged(&rules, &certificate), rules.fully_accepts(&certificate, "ann")), (expected, is_full));
        }
        let earlier = after("", &[reader, "", admin], now_s - 1);
        assert_eq!((&*judged(&earlier, &certificate), earlier.refused_until_s("ann")), ("admin ann ", Some(now_s - 1)));
        assert_eq!(judged(&earlier, &own(ClientRole::Reader, "ann", None, &[DECLARED, "renewable.1"])), "reader ann ");
        let without_rights = after(&format!(r#"{{"removed":{{"ann":{now_s}}}}}"#), &[reader], now_s);
        assert_eq!(judged(&without_rights, &certificate), r#"OlderThanRemoval("ann")"#);
    }

    #[test]
    fn a_removal_limits_a_certificate_of_the_company_under_any_client_name() {
        let company = Company::new();
        let lists = [r#""ann":{"role":"reader"}"#, r#""new":{"role":"admin","certificate_name":"ann"}"#];
        assert_eq!(judged(&after("", &lists, i64::MAX), &company.issue("ann", &[]).facts()), "reader new ");
        let lists = [lists[0], "", r#""ann":{"role":"admin","certificate_name":"other"}"#];
        assert_eq!(judged(&after("", &lists, i64::MAX), &company.issue("other", &[]).facts()), "admin ann ");
    }

    #[test]
    fn a_revocation_covers_a_dns_name_in_any_case() {
        let certificate = Company::new().issue("shop", &["Shop.example.com"]).facts();
        let revocations = Revocations(vec![(Revocations::entry_for_external("shop.EXAMPLE.com"), i64::MAX)]);
        assert_eq!(judged(&ClientRules { revocations, ..rules() }, &certificate), "Revoked");
    }

    #[test]
    fn a_certificate_of_the_company_counts_only_for_one_declared_name() {
        let company = Company::new();
        let issued = |common_name: &str, others: &[&str]| company.issue(common_name, others).facts();
        for (certificate, expected) in [
            (issued("shop", &[]), "client shop shop/ cart/"),
            (issued("", &["shop", "shop.example.com"]), "client shop shop/ cart/"),
            (issued("", &["spiffe://example.com/web"]), "reader web "),
            (issued("", &["SHOP"]), "client shop shop/ cart/"),
            (issued("SHOP", &[]), r#"Undeclared("SHOP")"#),
            (issued("", &["SHOP", "bob@example.com"]), "admin bob "),
            (issued("", &["spiffe://example.com/WEB"]), r#"Undeclared("spiffe://example.com/WEB")"#),
            (issued("web", &[]), r#"Undeclared("web")"#),
            (issued("cli", &[]), r#"Undeclared("cli")"#),
            (issued("ann", &[]), r#"AdminNotNamed("ann")"#),
            (issued("Bob", &["bob@example.com"]), "admin bob "),
            (issued("shop", &["bob@example.com"]), r#"Ambiguous("bob", "shop")"#),
        ] {
            assert_eq!(judged(&rules(), &certificate), expected);
        }
        let revoked = ClientRules { revocations: Revocations(vec![("shop".to_owned(), i64::MAX)]), ..rules() };
        assert_eq!(judged(&revoked, &issued("", &["shop"])), "Revoked");
        let renamed =
            Declarations::from_text(r#"{"clients": {"new": {"role": "client", "certificate_name": "shop"}}}"#);
        assert_eq!(judged(&ClientRules { declarations: renamed, ..revoked }, &issued("shop", &[])), "Revoked");
    }

    #[test]
    fn unreadable_declarations_admit_only_admins() {
        let rules = ClientRules { declarations: Declarations::from_text("?"), ..ClientRules::default() };
        assert_eq!(judged(&rules, &own(ClientRole::Client, "shop", None, &[])), "Unreadable");
        assert_eq!(judged(&rules, &own(ClientRole::Admin, "cli", None, &[])), "admin cli ");
    }
}
