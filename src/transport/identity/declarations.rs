//! Who may use a cluster: the clients that its file declares, the company's CA, and whether a password is enough.
//!
//! The configuration stores this as JSON, so every member and every backup has it. `client_rules` judges by it.

use std::collections::BTreeMap;

use raftctl_raft::{Config, Extension, REVOKED_FOR_S};
use serde::{Deserialize, Serialize};

use super::client_ca::ClientCa;
use super::names::{ClientRole, LOCAL_ADMIN, NODE_ADMIN, is_client_name};
use super::rights::Rights;

/// Maximum number of declared clients.
pub const DECLARED_CLIENTS_MAX: usize = 400;

/// Maximum size of the stored text. Each configuration entry repeats it, and so does the header of each snapshot.
const TEXT_BYTES_MAX: usize = 256 * 1024;

/// Maximum number of removals that are told apart for one name. Beyond that, the oldest two count as one.
const REMOVALS_MAX: usize = 4;

/// Longest `certificate_name`, in bytes.
const CERTIFICATE_NAME_BYTES_MAX: usize = 512;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Declarations {
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub clients: BTreeMap<String, Declaration>,
    /// Names that were declared, each with the time of its removal in seconds since 1970. Without this, their
    /// certificates would count as those of undeclared clients.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub removed: BTreeMap<String, i64>,
    /// The removals of each name, from the oldest on. They stay when the name is declared again. Version 0.6.0 ignores
    /// this field, and drops it when it changes the declarations.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub former: BTreeMap<String, Vec<Removal>>,
    #[serde(skip_serializing_if = "ClientCa::is_empty")]
    pub client_ca: ClientCa,
    /// Whether the etcd port admits clients without a certificate, while its authentication is enabled.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub etcd_password_login: bool,
    /// Whether the stored text could not be read, so that nothing is known.
    #[serde(skip)]
    pub is_unreadable: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Declaration {
    #[serde(flatten)]
    pub rights: Rights,
    /// The name in a certificate of the company's CA, if it is not that of the client.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_name: Option<String>,
    /// Size of the keys and values below its prefixes from which the client may add no data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quota_bytes: Option<u64>,
}

/// The removal of a client. Certificates from before it never get more rights than the client had then.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Removal {
    /// In seconds since 1970.
    pub removed_s: i64,
    /// None if they are unknown, so that those certificates are refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rights: Option<Rights>,
    /// As in `Declaration`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_name: Option<String>,
}

/// New values for parts of the declarations. Repeating it changes nothing, and it keeps what another admin has changed
/// in other parts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct DeclarationChange {
    /// None removes a client.
    pub clients: BTreeMap<String, Option<Declaration>>,
    pub client_ca: Option<ClientCa>,
    pub etcd_password_login: Option<bool>,
}

impl Declaration {
    pub fn new(rights: Rights, certificate_name: Option<String>) -> Declaration {
        Declaration { rights, certificate_name, quota_bytes: None }
    }

    /// The name by which the company's CA can certify this client. An admin has none by default: that CA may sign any
    /// name for many people.
    pub fn external_name<'a>(&'a self, name: &'a str) -> Option<&'a str> {
        self.certificate_name.as_deref().or((self.rights.role != ClientRole::Admin).then_some(name))
    }

    /// # Errors
    /// A sentence that says why no client can be declared like this.
    pub fn validate(&self, name: &str) -> Result<(), String> {
        if !is_client_name(name) {
            return Err(format!("{name:?} is not a valid client name"));
        }
        if [LOCAL_ADMIN, NODE_ADMIN].contains(&name) {
            return Err(format!("`{name}` is the name of an admin that raftctl creates for itself"));
        }
        let is_usable =
            |text: &String| (1..=CERTIFICATE_NAME_BYTES_MAX).contains(&text.len()) && !text.contains(char::is_control);
        if !self.certificate_name.as_ref().is_none_or(is_usable) {
            return Err(format!("`certificate_name` must be one line of 1 to {CERTIFICATE_NAME_BYTES_MAX} bytes"));
        }
        if self.quota_bytes.is_some() && self.rights.prefixes.is_empty() {
            return Err("`quota` needs `prefixes`, because it limits the data below them".to_owned());
        }
        self.rights.validate()
    }
}

impl Declarations {
    pub fn of(config: &Config) -> Declarations {
        Declarations::from_text(config.extension(Extension::Declarations).unwrap_or_default())
    }

    /// The clients without an identity of raftctl, for a message. They verify the nodes with a copy of the CA.
    pub fn clients_with_copied_ca(&self) -> Option<String> {
        let mut groups = Vec::new();
        if !self.client_ca.is_empty() {
            let eligible = self.clients.iter().filter(|(name, declared)| declared.external_name(name).is_some());
            let names: Vec<&str> = eligible.map(|(name, _)| name.as_str()).collect();
            let names = if names.is_empty() { String::new() } else { format!(" (any of {})", names.join(", ")) };
            groups.push(format!("clients with a certificate of `client_ca`{names}"));
        }
        if self.etcd_password_login {
            groups.push("etcd users with only a password".to_owned());
        }
        (!groups.is_empty()).then(|| groups.join(" and "))
    }

    /// Reads what `text` has returned.
    pub fn from_text(text: &str) -> Declarations {
        if text.is_empty() {
            return Declarations::default();
        }
        serde_json::from_str(text).unwrap_or_else(|_| Declarations { is_unreadable: true, ..Declarations::default() })
    }

    /// The form in a configuration; empty if nothing is declared.
    pub fn text(&self) -> String {
        if *self == Declarations::default() {
            return String::new();
        }
        serde_json::to_string(self).expect("declarations are plain data")
    }

    /// The declarations after a change at the time `now_s`, in seconds since 1970.
    #[must_use]
    pub fn changed(&self, change: &DeclarationChange, now_s: i64) -> Declarations {
        let mut next = Declarations { is_unreadable: false, ..self.clone() };
        for (name, declaration) in &change.clients {
            if let Some(declaration) = declaration {
                next.clients.insert(name.clone(), declaration.clone());
                if let Some(removed_s) = next.removed.remove(name) {
                    let unknown =
                        Removal { removed_s, rights: None, certificate_name: declaration.certificate_name.clone() };
                    next.former.entry(name.clone()).or_insert_with(|| vec![unknown]);
                }
            } else if let Some(Declaration { rights, certificate_name, .. }) = next.clients.remove(name) {
                next.note_removal(name, Removal { removed_s: now_s, rights: Some(rights), certificate_name });
            }
        }
        next.client_ca = change.client_ca.clone().unwrap_or(next.client_ca);
        next.etcd_password_login = change.etcd_password_login.unwrap_or(next.etcd_password_login);
        // A renewable certificate lasts as long as its name is declared. Without that, it expires.
        next.former.retain(|name, _| next.clients.contains_key(name) || next.removed.contains_key(name));
        next.make_room();
        next
    }

    fn note_removal(&mut self, name: &str, removal: Removal) {
        self.removed.retain(|_, removed_s| removed_s.saturating_add(REVOKED_FOR_S) >= removal.removed_s);
        self.removed.insert(name.to_owned(), removal.removed_s);
        let removals = self.former.entry(name.to_owned()).or_default();
        removals.retain(|earlier| {
            *earlier != Removal { removed_s: earlier.removed_s, ..removal.clone() }
                || earlier.removed_s > removal.removed_s
        });
        removals.push(removal);
        if removals.len() > REMOVALS_MAX {
            let oldest = removals.remove(0);
            let next = &mut removals[0];
            next.removed_s = next.removed_s.max(oldest.removed_s);
            next.rights = next.rights.take().zip(oldest.rights).and_then(|(one, other)| one.common(&other));
        }
    }

    /// Forgets the rights of the clients that were removed first, so that they never stand in the way of a change. Their
    /// certificates then stay refused.
    fn make_room(&mut self) {
        let mut excess_bytes = self.text().len().saturating_sub(TEXT_BYTES_MAX);
        let mut removed = Vec::from_iter(&self.removed);
        removed.sort_by_key(|(_, removed_s)| **removed_s);
        for (name, _) in removed {
            if excess_bytes > 0
                && let Some(removals) = self.former.remove(name)
            {
                let text = serde_json::to_string(&removals).expect("removals are plain data");
                excess_bytes = excess_bytes.saturating_sub(name.len() + text.len());
            }
        }
    }

    /// The change that replaces everything by `wanted`.
    pub fn change_to(&self, wanted: &Declarations) -> DeclarationChange {
        let names = self.clients.keys().chain(wanted.clients.keys());
        DeclarationChange {
            clients: names.map(|name| (name.clone(), wanted.clients.get(name).cloned())).collect(),
            client_ca: Some(wanted.client_ca.clone()),
            etcd_password_login: Some(wanted.etcd_password_login),
        }
    }

    /// Only what concerns this client.
    #[must_use]
    pub fn only_for(&self, name: &str) -> Declarations {
        let own = self.clients.get(name).map(|declaration| (name.to_owned(), declaration.clone()));
        let former = self.former.get(name).map(|removals| (name.to_owned(), removals.clone()));
        Declarations {
            clients: own.into_iter().collect(),
            former: former.into_iter().collect(),
            ..Declarations::default()
        }
    }

    /// # Errors
    /// A sentence that says why a cluster cannot have these declarations.
    pub fn validate(&self) -> Result<(), String> {
        if self.clients.len() > DECLARED_CLIENTS_MAX {
            return Err(format!("a cluster can have at most {DECLARED_CLIENTS_MAX} declared clients"));
        }
        let mut owners = BTreeMap::new();
        for (name, declaration) in &self.clients {
            declaration.validate(name)?;
            if let Some(external) = declaration.external_name(name)
                && let Some(other) = owners.insert(external, name)
            {
                return Err(format!("a certificate for `{external}` would be that of both {other} and {name}"));
            }
        }
        self.client_ca.validate()?;
        if self.text().len() > TEXT_BYTES_MAX {
            return Err(format!("the clients and `client_ca` take more than {} KiB", TEXT_BYTES_MAX / 1024));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn declaring(name: &str, role: Option<ClientRole>) -> DeclarationChange {
        let declaration = role.map(|role| Declaration::new(Rights::new(role, Vec::new(), false), None));
        DeclarationChange { clients: [(name.to_owned(), declaration)].into(), ..DeclarationChange::default() }
    }

    #[test]
    fn a_removal_is_remembered_until_its_certificates_have_expired() {
        let declared = Declarations::default().changed(&declaring("shop", Some(ClientRole::Client)), 1);
        let removed = declared.changed(&declaring("shop", None), 2);
        assert_eq!(
            removed.text(),
            r#"{"removed":{"shop":2},"former":{"shop":[{"removed_s":2,"rights":{"role":"client"}}]}}"#
        );
        assert_eq!(removed.changed(&declaring("shop", None), 3), removed, "a repeated request changes nothing");
        let again = removed.changed(&declaring("shop", Some(ClientRole::Client)), 3);
        assert_eq!(again, Declarations { former: removed.former.clone(), ..declared });
        assert_eq!(Declarations::default().changed(&declaring("web", None), 3).text(), "");
        let web = removed.changed(&declaring("web", Some(ClientRole::Reader)), 3);
        let later = web.changed(&declaring("web", None), 3 + REVOKED_FOR_S);
        assert_eq!(later.removed.keys().collect::<Vec<_>>(), ["web"]);
        assert_eq!(later.former.keys().collect::<Vec<_>>(), ["web"]);
        let web = again.changed(&declaring("web", Some(ClientRole::Reader)), 3);
        assert!(web.changed(&declaring("web", None), 3 + REVOKED_FOR_S).former.contains_key("shop"), "it may renew");
    }

    #[test]
    fn removals_are_bounded_and_never_stand_in_the_way_of_a_change() {
        let cycle = |before: Declarations, name: &str, prefixes: Vec<String>, now_s| {
            let declaration = Declaration::new(Rights::new(ClientRole::Client, prefixes, false), None);
            let change =
                DeclarationChange { clients: [(name.to_owned(), Some(declaration))].into(), ..Default::default() };
            before.changed(&change, now_s).changed(&declaring(name, None), now_s)
        };
        let one = (0..9).fold(Declarations::default(), |all, at| cycle(all, "shop", vec![format!("{at}/")], at));
        assert_eq!((one.former["shop"].len(), &one.former["shop"][0].rights), (REMOVALS_MAX, &None));
        let long = || Vec::from_iter((0..16).map(|number| format!("{number:0128}")));
        let many = (0..125).fold(Declarations::default(), |all, at| cycle(all, &format!("c{at}"), long(), at));
        assert_eq!(many.validate(), Ok(()));
        assert!(many.removed.len() == 125 && !many.former.contains_key("c0") && many.former.contains_key("c124"));
    }

    #[test]
    fn the_sample_with_removals_opens_whole() {
        let text = include_str!("../../../tests/formats/declarations-with-removals.json").trim_end();
        assert_eq!(Declarations::from_text(text).text(), text);
    }

    #[test]
    fn the_text_is_read_back_and_an_unknown_role_is_noticed() {
        let text = r#"{"clients":{"shop":{"role":"client","prefixes":["shop/"],"certificate_name":"x"}},"etcd_password_login":true}"#;
        assert_eq!(Declarations::from_text(text).text(), text);
        assert!(Declarations::from_text(&text.replace("\"client\"", "\"owner\"")).is_unreadable);
    }

    #[test]
    fn raftctl_keeps_its_own_admins_and_a_certificate_has_one_client() {
        let own = Declarations::default().changed(&declaring(LOCAL_ADMIN, Some(ClientRole::Reader)), 1);
        assert!(own.validate().is_err());
        let twice = r#"{"clients":{"a":{"role":"reader"},"b":{"role":"client","certificate_name":"a"}}}"#;
        assert!(Declarations::from_text(twice).validate().is_err_and(|cause| cause.contains("both a and b")));
    }
}
