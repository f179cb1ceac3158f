//! What a client may do, according to a certificate or a declaration, and how two such rights compare.

use raftctl_kv::api::clients::KnownClient;
use raftctl_kv::state_machine::Prefixes;
use serde::{Deserialize, Serialize};

use super::facts::CertificateFacts;
use super::names::{ClientRole, Subject};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rights {
    pub role: ClientRole,
    /// Sorted; empty for all keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub prefixes: Vec<String>,
    /// Whether the client may save backups without being an admin.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub backups: bool,
}

impl Rights {
    pub fn new(role: ClientRole, mut prefixes: Vec<String>, backups: bool) -> Rights {
        prefixes.sort();
        prefixes.dedup();
        Rights { role, prefixes, backups }
    }

    /// What the certificate itself says; none unless it is that of a client.
    pub fn in_certificate(certificate: &CertificateFacts) -> Option<Rights> {
        let Subject::Client { role, .. } = certificate.name.subject else { return None };
        Some(Rights::new(role, certificate.prefix_list(), certificate.may_back_up))
    }

    /// A role of a later version counts as the weakest one.
    pub fn of_known(client: &KnownClient) -> Rights {
        let role = ClientRole::parse(&client.role).unwrap_or(ClientRole::Reader);
        Rights::new(role, client.prefixes.clone(), client.backups)
    }

    /// What judges the requests of the client; none if it may use all keys. Invalid prefixes allow no key.
    pub fn limit(&self) -> Option<Prefixes> {
        let prefixes = self.prefixes.iter().map(String::as_str);
        (!self.prefixes.is_empty()).then(|| Prefixes::new(prefixes).unwrap_or_default())
    }

    /// # Errors
    /// A sentence that says why no client can have these rights.
    pub fn validate(&self) -> Result<(), String> {
        if self.prefixes.is_empty() {
            return Ok(());
        }
        if self.role == ClientRole::Admin {
            return Err("an admin cannot be limited to prefixes, because it can issue further identities".to_owned());
        }
        if self.backups {
            return Err("a client with prefixes cannot save backups, because they contain all keys".to_owned());
        }
        Prefixes::new(self.prefixes.iter().map(String::as_str)).map(drop).map_err(|error| error.to_string())
    }

    /// What both rights allow; none if they have no key in common.
    pub fn common(&self, other: &Rights) -> Option<Rights> {
        let own = self.prefixes.iter().filter(|prefix| other.covers(prefix));
        let others = other.prefixes.iter().filter(|prefix| self.covers(prefix));
        let prefixes: Vec<String> = own.chain(others).cloned().collect();
        if prefixes.is_empty() && !(self.prefixes.is_empty() && other.prefixes.is_empty()) {
            return None;
        }
        let role = if other.role.includes(self.role) { self.role } else { other.role };
        let backups = role != ClientRole::Admin && self.may_back_up() && other.may_back_up();
        Some(Rights::new(role, prefixes, backups))
    }

    /// The least rights that include both.
    #[must_use]
    pub fn including(&self, other: &Rights) -> Rights {
        let role = if self.role.includes(other.role) { self.role } else { other.role };
        let is_limited = !self.prefixes.is_empty() && !other.prefixes.is_empty();
        let prefixes = if is_limited { [&self.prefixes[..], &other.prefixes].concat() } else { Vec::new() };
        Rights::new(role, prefixes, role != ClientRole::Admin && (self.backups || other.backups))
    }

    /// What these rights allow and `other` does not, in words.
    pub fn beyond(&self, other: &Rights) -> Vec<String> {
        let mut gains = Vec::new();
        if !other.role.includes(self.role) {
            gains.push(format!("the role {}", self.role));
        }
        gains.extend(self.keys_beyond(other));
        if self.backups && !other.may_back_up() {
            gains.push("backups".to_owned());
        }
        gains
    }

    /// The keys that these rights allow and `other` does not, in words.
    pub fn keys_beyond(&self, other: &Rights) -> Option<String> {
        if self.prefixes.is_empty() && !other.prefixes.is_empty() {
            return Some("all keys".to_owned());
        }
        let new: Vec<&str> = self.prefixes.iter().map(String::as_str).filter(|prefix| !other.covers(prefix)).collect();
        (!new.is_empty()).then(|| format!("keys that begin with {}", new.join(" ")))
    }

    fn covers(&self, prefix: &str) -> bool {
        self.prefixes.is_empty() || self.prefixes.iter().any(|allowed| prefix.starts_with(allowed))
    }

    pub fn may_back_up(&self) -> bool {
        self.backups || self.role == ClientRole::Admin
    }
}

#[cfg(test)]
mod tests {
    use ClientRole::{Admin, Client, Reader};
    use proptest::prelude::*;
    use raftctl_kv::api::Right;
    use raftctl_kv::state_machine::{Access, KeyRange, Need, Verdict};

    use super::*;

    fn rights(role: ClientRole, prefixes: &[&str], backups: bool) -> Rights {
        Rights::new(role, prefixes.iter().map(|prefix| (*prefix).to_owned()).collect(), backups)
    }

    #[test]
    fn every_kind_of_gain_is_named_and_a_loss_is_none() {
        let shop = rights(Client, &["shop/"], false);
        assert_eq!(rights(Client, &[], true).beyond(&shop), ["all keys", "backups"]);
        assert_eq!(rights(Client, &["shop", "shop/a"], false).beyond(&shop), ["keys that begin with shop"]);
        assert_eq!(rights(Admin, &[], false).beyond(&shop), ["the role admin", "all keys"]);
        assert_eq!(shop.beyond(&rights(Reader, &[], false)), ["the role client"]);
        assert!(shop.beyond(&shop).is_empty());
        assert!(rights(Reader, &["shop/a"], false).beyond(&shop).is_empty());
        assert!(rights(Client, &[], true).beyond(&rights(Admin, &[], false)).is_empty());
    }

    fn any_rights() -> impl Strategy<Value = Rights> {
        (prop::sample::select(&ClientRole::ALL[..]), prop::collection::vec("[ab]{1,3}", 0..3), any::<bool>())
            .prop_map(|(role, prefixes, backups)| Rights::new(role, prefixes, backups))
            .prop_filter("no client has invalid rights", |rights| rights.validate().is_ok())
    }

    /// Whether the rights allow to read the key, to write it, to change the cluster, and to save a backup.
    fn allowed(rights: &Rights, key: &str) -> [bool; 4] {
        let needs = [Need::Keys(Access::Read, KeyRange::one(key))];
        let has_key = rights.limit().is_none_or(|limit| limit.decide(&needs, None) == Verdict::Allowed);
        [has_key, has_key && rights.role.may(Right::Write), rights.role.may(Right::Administer), rights.may_back_up()]
    }

    proptest! {
        #[test]
        fn common_rights_allow_exactly_what_both_allow(first in any_rights(), second in any_rights(), key in "[ab]{1,4}") {
            let common = first.common(&second).map_or([false; 4], |common| allowed(&common, &key));
            let including = first.including(&second);
            prop_assert!(including.validate().is_ok());
            for (at, (by_first, by_second)) in allowed(&first, &key).into_iter().zip(allowed(&second, &key)).enumerate() {
                prop_assert_eq!(common[at], by_first && by_second);
                prop_assert!(allowed(&including, &key)[at] || !(by_first || by_second));
            }
        }
    }
}
