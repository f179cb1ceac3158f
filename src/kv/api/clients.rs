//! What nodes know about their clients: the certificates that they have issued or seen, and the load of each client.
//!
//! These lists only inform the operator. They grant nothing, because a certificate is valid by its signature. So they
//! need no consensus: members send each other their lists, and merge them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

pub use super::client_use::renewal_by_company;
use super::expiries::{DAY_S, Expiry, Renewal};

/// Maximum number of certificates that a node remembers, and of clients whose load it counts.
pub const CLIENTS_MAX: usize = 1_000;

/// The admin that raftctl creates with a cluster, and renews when a command needs it.
pub const LOCAL_ADMIN: &str = "cli";

/// Time for which an expired certificate stays in the list, after its expiry and after its last connection.
const EXPIRED_KEPT_S: i64 = 7 * DAY_S;

/// The same for a short-lived certificate of `client_ca`. It shows that a monthly job depends on that CA.
const SHORT_LIVED_KEPT_S: i64 = 45 * DAY_S;

/// Interval at which a node notes its open connections, and tells the other members which certificates are in use.
pub const REFRESH_S: u64 = 5 * 60;

/// Time after its last use for which a replaced certificate stays in the list. Other instances may still have it.
pub(super) const REPLACED_KEPT_S: u64 = 3 * REFRESH_S;

/// The certificate of a client. Times count from 1970.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownClient {
    pub name: String,
    pub role: String,
    /// Empty if the identity may use all keys.
    pub prefixes: Vec<String>,
    /// Whether it may save backups without being an admin.
    pub backups: bool,
    /// Whether the certificate follows the declaration of its name.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub declared: bool,
    /// Whether the cluster keeps the certificate in a Kubernetes Secret, and renews it there.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub managed: bool,
    /// Whether it has connected to an etcd port.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub uses_etcd: bool,
    pub serial: String,
    /// The short name of the CA that has signed it.
    pub issuer: String,
    pub issued_s: i64,
    pub expires_s: i64,
    /// For a renewable certificate: when the first one was issued.
    pub renewable_since_s: Option<i64>,
    /// The last time at which a connection with it is known to have been open, or was refused only for an expiry.
    pub connected_ms: Option<u64>,
    /// The time of its first known connection. Version 0.4 has recorded neither this nor the next time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_connected_ms: Option<u64>,
    /// The last time at which a new connection used it, or would have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub needed_ms: Option<u64>,
    /// For a certificate of `client_ca`: itself, and then the CAs that the client has sent. Otherwise empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub chain: Vec<ChainLink>,
}

/// A certificate of the company's CA, with enough to find the one that has signed it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChainLink {
    pub subject: String,
    pub issuer: String,
    /// The beginning of its subject key identifier.
    pub key_id: Option<String>,
    pub issuer_key_id: Option<String>,
    pub issued_s: i64,
    pub expires_s: i64,
}

/// The certificates that clients may still depend on, in the order of their expiry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownClients {
    pub certificates: Vec<KnownClient>,
    /// The hosts in the certificate of each member, by its id. Clients know the cluster by them, so a successor needs them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub member_hosts: BTreeMap<u64, Vec<String>>,
    /// Those of `client_ca` and of `LOCAL_ADMIN`. Only their expiry matters, and they must not crowd out the others.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub others: Vec<KnownClient>,
}

/// Cost of a request in addition to its content, in bytes whose handling takes about as long.
pub const REQUEST_COST_BYTES: u64 = 1_024;

/// The requests of one client to one node, since that node started.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ClientLoad {
    pub name: String,
    /// Includes the writes.
    pub requests: u64,
    pub writes: u64,
    pub written_bytes: u64,
    /// Size of what the client has read and watched.
    pub sent_bytes: u64,
    /// Watches that are open now.
    pub watches: u64,
    /// Grants and renewals of leases.
    pub lease_requests: u64,
    /// Requests that were refused because of rights, a quota or a limit.
    pub refusals: u64,
    /// Why its rights or its quota did not allow a request the last time.
    pub last_refusal: Option<String>,
}

/// How much of its quota a client uses, as the leader has measured it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuotaUse {
    pub name: String,
    pub stored_bytes: u64,
    pub quota_bytes: u64,
}

/// A node's answer about its clients.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientReport {
    /// Without revoked certificates, and without those of a CA that is no longer trusted.
    pub certificates: Vec<KnownClient>,
    /// Those that `certificates` leaves out, with the rights that they were issued with. Empty before version 0.7.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub locked_out: Vec<KnownClient>,
    /// Whether the node has reached `CLIENTS_MAX`, and may have dropped certificates.
    pub is_full: bool,
    pub loads: Vec<ClientLoad>,
    /// Empty unless the node leads.
    pub quotas: Vec<QuotaUse>,
    /// The hosts of predecessors to which the node answers until the end of a CA rotation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub inherited_hosts: Vec<String>,
    /// Everything that expires, as far as this node knows.
    pub expiries: Vec<Expiry>,
}

impl KnownClient {
    /// Whether it is a certificate of `client_ca`.
    pub fn is_external(&self) -> bool {
        !self.chain.is_empty()
    }

    /// Tells certificates apart. Two CAs of a company may use the same serial number.
    pub fn id(&self) -> (&str, &str, &str) {
        (&self.serial, &self.issuer, &self.name)
    }

    pub(super) fn is_local_admin(&self) -> bool {
        self.name == LOCAL_ADMIN && self.role == "admin"
    }

    pub(super) fn has_rights_of(&self, other: &KnownClient) -> bool {
        (&self.role, &self.prefixes, self.backups) == (&other.role, &other.prefixes, other.backups)
    }

    pub(super) fn is_idle(&self, now_s: i64) -> bool {
        self.connected_ms.is_none_or(|ms| ms / 1_000 + REPLACED_KEPT_S < now_s.unsigned_abs())
    }

    pub(super) fn is_forgotten(&self, now_s: i64) -> bool {
        let kept_s = if self.is_short_lived() { SHORT_LIVED_KEPT_S } else { EXPIRED_KEPT_S };
        self.expires_s.max(self.connected_s().unwrap_or(0)) < now_s - kept_s
    }

    pub(super) fn is_short_lived(&self) -> bool {
        self.is_external() && self.renewal() == Renewal::OnUse
    }

    /// Whether the client has moved from `old` to this certificate. One that was issued but never installed must not
    /// hide the expiry of the one in use.
    fn is_successor_of(&self, old: &KnownClient, signing: &str, now_s: i64) -> bool {
        let age = |client: &KnownClient| (client.issuer == signing, client.issued_s, client.expires_s);
        if self.name != old.name || (age(self), &self.serial) <= (age(old), &old.serial) {
            return false;
        }
        // Each instance of a program has its own, so one entry stands for all that are renewed in time.
        if old.is_short_lived() && self.issuer == old.issuer && !old.is_overdue() {
            return true;
        }
        let is_idle = old.is_idle(now_s);
        let shares_secret = self.managed && old.managed;
        // Many programs read the CA only at their start.
        let was_due = now_s >= old.issued_s.midpoint(old.expires_s);
        let may_keep_ca = self.issuer != old.issuer && !is_idle && (old.uses_etcd || shares_secret && !was_due);
        let is_renewal = self.shares_files(old) && !may_keep_ca;
        // Issue times are whole seconds.
        let renewed_ms = is_renewal.then(|| self.issued_s.unsigned_abs().saturating_add(1).saturating_mul(1_000));
        let has_moved = renewed_ms >= old.connected_ms || is_idle && self.connected_ms >= old.connected_ms;
        has_moved && (shares_secret || self.has_rights_of(old))
    }

    /// Whether `old` may leave the list. It stays while it alone shows that a still earlier one is no longer used.
    fn replaces(&self, old: &KnownClient, list: &[KnownClient], signing: &str, now_s: i64) -> bool {
        let needs_old = |earlier| old.takes_over_from(earlier, now_s) && !self.takes_over_from(earlier, now_s);
        self.is_successor_of(old, signing, now_s) && (self.connected_ms.is_some() || !list.iter().any(needs_old))
    }
}

impl KnownClients {
    /// Adds a certificate, or a later connection with a known one. `signing` names the CA that signs now. Returns whether
    /// other nodes need to hear of it, which is not so for each further connection.
    pub fn add(&mut self, mut new: KnownClient, signing: &str, now_s: i64) -> bool {
        let list = if new.is_external() || new.is_local_admin() { &mut self.others } else { &mut self.certificates };
        if new.is_local_admin() && !new.is_overdue() && !list.iter().any(KnownClient::is_local_admin) {
            return false;
        }
        let before = list.iter().position(|known| known.id() == new.id()).map(|at| list.remove(at));
        let is_news = before.as_ref().is_none_or(|known| {
            known.connected_ms.is_none() && new.connected_ms.is_some() || !known.is_overdue() && new.is_overdue()
        });
        if let Some(before) = before {
            // A client may get a renewed intermediate CA, and keep its own certificate.
            if before.connected_ms > new.connected_ms {
                new.chain = before.chain;
            }
            new.connected_ms = new.connected_ms.max(before.connected_ms);
            new.first_connected_ms = new.first_connected_ms.into_iter().chain(before.first_connected_ms).min();
            new.uses_etcd |= before.uses_etcd;
            new.needed_ms = new.needed_ms.max(before.needed_ms);
        }

        let is_forgotten = |client: &KnownClient| client.is_forgotten(now_s);
        let count = list.len();
        let mut at = 0;
        while let Some(known) = list.get(at) {
            if is_forgotten(known) || new.replaces(known, list, signing, now_s) {
                list.remove(at);
            } else {
                at += 1;
            }
        }
        let has_removed = list.len() < count;

        let place = list.partition_point(|known| (known.expires_s, &known.serial) < (new.expires_s, &new.serial));
        if place >= CLIENTS_MAX
            || is_forgotten(&new)
            || list.iter().any(|known| known.replaces(&new, list, signing, now_s))
        {
            return has_removed;
        }
        list.insert(place, new);
        list.truncate(CLIENTS_MAX);
        is_news || has_removed
    }

    /// Removes the replaced certificates that have become idle since they were added.
    pub fn remove_replaced(&mut self, signing: &str, now_s: i64) {
        for list in [&mut self.certificates, &mut self.others] {
            let all = list.clone();
            list.retain(|old| !all.iter().any(|new| new.replaces(old, &all, signing, now_s)));
        }
    }

    /// Both lists.
    pub fn all(&self) -> impl Iterator<Item = &KnownClient> {
        self.certificates.iter().chain(&self.others)
    }

    /// The certificates that have not expired long ago, or are still connected.
    pub fn current(&self, now_s: i64) -> impl Iterator<Item = &KnownClient> {
        self.certificates.iter().filter(move |client| !client.is_forgotten(now_s))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn certificate(issued_day: i64, connected_day: Option<i64>) -> KnownClient {
        KnownClient {
            name: "shop".to_owned(),
            serial: issued_day.to_string(),
            issued_s: issued_day * DAY_S,
            expires_s: (issued_day + 90) * DAY_S,
            connected_ms: connected_day.map(|day| (day * DAY_S * 1_000).unsigned_abs()),
            ..KnownClient::default()
        }
    }

    fn serials(added: &[KnownClient]) -> Vec<String> {
        let mut known = KnownClients::default();
        for client in added {
            known.add(client.clone(), "", 85 * DAY_S);
        }
        known.certificates.into_iter().map(|client| client.serial).collect()
    }

    #[test]
    fn a_certificate_is_listed_until_the_client_uses_its_replacement() {
        let (old, issued, used) = (certificate(0, Some(1)), certificate(80, None), certificate(80, Some(81)));
        assert_eq!(serials(&[old.clone(), issued.clone()]), ["0", "80"]);
        assert_eq!(serials(&[old.clone(), issued, used.clone()]), ["80"]);
        assert_eq!(serials(&[used.clone(), old]), ["80"], "an outdated list does not bring it back");
        assert_eq!(serials(&[used, certificate(0, Some(82))]), ["0", "80"], "a later connection does");
    }

    #[test]
    fn a_replaced_certificate_stays_while_another_instance_may_use_it() {
        let mut known = KnownClients::default();
        for issued_day in [0, 80] {
            known.add(certificate(issued_day, Some(81)), "", 81 * DAY_S);
        }
        assert_eq!(known.certificates.len(), 2);
        known.remove_replaced("", 81 * DAY_S + 3_600);
        assert_eq!(known.certificates, [certificate(80, Some(81))]);
    }

    #[test]
    fn a_renewal_replaces_its_certificate_at_once() {
        let both = [certificate(0, Some(30)), certificate(30, None)];
        assert_eq!(serials(&both.map(|client| KnownClient { renewable_since_s: Some(0), ..client })), ["30"]);
    }

    #[test]
    fn the_former_certificate_of_a_secret_is_listed_while_it_connects() {
        let in_secret = |day, connected_day| KnownClient { managed: true, ..certificate(day, connected_day) };
        let old = in_secret(70, Some(85));
        assert_eq!(serials(&[in_secret(80, Some(85)), old.clone()]), ["70", "80"]);
        assert_eq!(serials(&[in_secret(80, None), in_secret(70, Some(84))]), ["70", "80"]);
        let new = in_secret(85, None);
        assert_eq!(serials(&[new.clone(), old.clone()]), ["85"]);
        let of_former_ca = KnownClient { issuer: "former".to_owned(), ..old.clone() };
        assert_eq!(serials(&[new.clone(), of_former_ca.clone()]), ["70", "85"]);
        assert_eq!(serials(&[new, KnownClient { issued_s: 0, ..of_former_ca }]), ["85"]);
        let short = KnownClient { issued_s: 0, expires_s: 600, ..old };
        assert!(!short.expires_soon(390) && short.expires_soon(410));
    }

    #[test]
    fn an_etcd_client_of_the_former_ca_is_listed_after_its_renewal() {
        let renewable = |client| KnownClient { renewable_since_s: Some(0), ..client };
        let native = KnownClient { issuer: "former".to_owned(), ..renewable(certificate(0, Some(85))) };
        let etcd = KnownClient { uses_etcd: true, ..native.clone() };
        let new = renewable(certificate(85, None));
        assert_eq!(serials(&[native.clone(), new.clone()]), ["85"]);
        assert_eq!(serials(&[etcd, native, new]), ["0", "85"]);
    }

    #[test]
    fn only_the_first_connection_is_news() {
        let mut known = KnownClients::default();
        assert_eq!([None, Some(1), Some(2)].map(|day| known.add(certificate(0, day), "", 0)), [true, true, false]);
    }

    #[test]
    fn a_full_list_keeps_the_certificates_that_expire_first() {
        let named = |day: i64| KnownClient { name: day.to_string(), ..certificate(day, None) };
        let kept = serials(&(0..1_100).rev().map(named).collect::<Vec<_>>());
        assert_eq!((kept.len(), kept[0].as_str()), (CLIENTS_MAX, "0"));
    }
}
