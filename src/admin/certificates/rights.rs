//! Compares the rights of a new client certificate with those that its name had before.

use raftctl_kv::api::clients::KnownClient;
use raftctl_transport::identity::{ClientRole, Identity, Subject};

/// What a client certificate allows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rights {
    pub role: ClientRole,
    /// Empty for all keys.
    pub prefixes: Vec<String>,
    pub backups: bool,
}

/// What is known about the earlier certificates of a name.
#[derive(Default)]
pub struct Earlier {
    /// The newest comes last.
    pub rights: Vec<Rights>,
    /// Why the name may have had a certificate although `rights` is empty.
    pub doubt: Option<String>,
}

impl Rights {
    /// None unless the identity is that of the client with this name.
    pub fn of_identity(identity: &Identity, name: &str) -> Option<Rights> {
        let Subject::Client { role, name: holder } = identity.subject() else { return None };
        let facts = identity.facts();
        (holder == name).then(|| Rights { role: *role, prefixes: facts.prefix_list(), backups: facts.may_back_up })
    }

    /// A role of a later version counts as the weakest one, so that the comparison warns.
    pub fn of_known(client: &KnownClient) -> Rights {
        let role = ClientRole::ALL.into_iter().find(|role| role.word() == client.role);
        Rights { role: role.unwrap_or(ClientRole::Reader), prefixes: client.prefixes.clone(), backups: client.backups }
    }

    /// What these rights allow and `other` does not.
    pub fn beyond(&self, other: &Rights) -> Vec<String> {
        let mut gains = Vec::new();
        if other.role == ClientRole::Admin {
            return gains;
        }
        if self.role != other.role && self.role != ClientRole::Reader {
            gains.push(format!("the role {}", self.role.word()));
        }
        gains.extend(self.keys_beyond(other));
        if self.backups && !other.backups {
            gains.push("backups".to_owned());
        }
        gains
    }

    /// The keys that these rights allow and `other` does not.
    pub fn keys_beyond(&self, other: &Rights) -> Option<String> {
        if other.prefixes.is_empty() {
            return None;
        }
        if self.prefixes.is_empty() {
            return Some("all keys".to_owned());
        }
        let is_new = |prefix: &&String| !other.prefixes.iter().any(|allowed| prefix.starts_with(allowed));
        let new: Vec<&str> = self.prefixes.iter().filter(is_new).map(String::as_str).collect();
        (!new.is_empty()).then(|| format!("keys that begin with {}", new.join(" ")))
    }
}

impl Earlier {
    /// The newest earlier rights that allow less than `new` in some respect.
    pub fn narrower_than(&self, new: &Rights) -> Option<&Rights> {
        self.rights.iter().rfind(|earlier| !new.beyond(earlier).is_empty())
    }

    /// Why nothing can be compared, although there may have been an earlier certificate.
    pub fn unknown_because(&self) -> Option<&str> {
        self.doubt.as_deref().filter(|_| self.rights.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use ClientRole::{Admin, Client, Reader};

    use super::*;

    fn rights(role: ClientRole, prefixes: &[&str], backups: bool) -> Rights {
        Rights { role, prefixes: prefixes.iter().map(|prefix| (*prefix).to_owned()).collect(), backups }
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

    #[test]
    fn a_wide_certificate_that_was_issued_by_mistake_does_not_hide_the_limit() {
        let wide = rights(Client, &[], false);
        let earlier = Earlier { rights: vec![rights(Client, &["shop/"], false), wide.clone()], doubt: None };
        assert_eq!(earlier.narrower_than(&wide).unwrap().prefixes, ["shop/"]);
        assert_eq!(Earlier::default().narrower_than(&wide), None);
    }
}
