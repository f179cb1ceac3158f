//! Decides which rights a new client certificate gets, and compares them with those that its name had before.

use std::collections::BTreeMap;

use raftctl_diagnostic::advice::same_command;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::clients::KnownClient;
use raftctl_transport::identity::{ClientRole, Declaration, Declarations, Rights};

/// The rights that the options of a command ask for.
#[derive(Clone, Debug, Default)]
pub struct AskedRights {
    pub role: Option<ClientRole>,
    pub prefixes: Vec<String>,
    pub backups: bool,
}

/// The rights of a new certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Grant {
    pub rights: Rights,
    pub is_declared: bool,
    /// Whether the certificate will also get the rights that its declaration gains later.
    pub follows_declaration: bool,
}

/// What is known about the earlier certificates of a name.
#[derive(Default)]
pub struct Earlier {
    /// The newest comes last.
    pub rights: Vec<Rights>,
    /// Those of the newest certificate that no longer works, for example after a revocation.
    pub ended: Option<Rights>,
    /// Whether anything else shows that the name has had a certificate.
    pub has_existed: bool,
    /// As in `ClientList`.
    pub gaps: Vec<String>,
    pub is_forbidden: bool,
}

impl AskedRights {
    /// The declaration of the name supplies what the options leave open, and they may ask for less.
    pub fn grant(&self, name: &str, declarations: &Declarations) -> Result<Grant, Failure> {
        let Some(declared) = declarations.clients.get(name).map(|declaration| &declaration.rights) else {
            let role = self.role.ok_or_else(|| undeclared(name, declarations))?;
            let rights = Rights::new(role, self.prefixes.clone(), self.backups);
            return Ok(Grant { rights, is_declared: false, follows_declaration: false });
        };
        let is_limited = !self.prefixes.is_empty();
        let prefixes = if is_limited { &self.prefixes } else { &declared.prefixes };
        let backups = self.backups || declared.backups && !is_limited;
        let rights = Rights::new(self.role.unwrap_or(declared.role), prefixes.clone(), backups);
        let gains = rights.beyond(declared);
        if !gains.is_empty() {
            return Err(Failure::new(
                Code::Usage,
                format!("the options give {name} more than the cluster file declares"),
            )
            .cause(format!("they add {}", gains.join(", ")))
            .fix("omit them, or first change the client under `clients:` and apply the file"));
        }
        let follows_declaration = declared.beyond(&rights).is_empty();
        Ok(Grant { rights, is_declared: true, follows_declaration })
    }
}

fn undeclared(name: &str, declarations: &Declarations) -> Failure {
    let names: Vec<&str> = declarations.clients.keys().map(String::as_str).collect();
    let cause = if names.is_empty() {
        "the cluster has no declared clients".to_owned()
    } else {
        format!("the declared clients are: {}", names.join(" "))
    };
    Failure::new(Code::Usage, format!("{name} is not a declared client, and --role is missing")).cause(cause).fix((
        format!("add `{name}: {{role: client}}` under `clients:` in the cluster file, and apply it; or: "),
        same_command().with("--role", "client"),
    ))
}

impl Earlier {
    /// The newest earlier rights that allow less than `new` in some respect.
    pub fn narrower_than(&self, new: &Rights) -> Option<&Rights> {
        let ended = self.ended.iter().filter(|_| self.rights.is_empty());
        ended.chain(&self.rights).rfind(|earlier| !new.beyond(earlier).is_empty())
    }

    /// Whether nothing can be compared, although there was an earlier certificate.
    pub fn is_unknown(&self) -> bool {
        self.has_existed && self.rights.is_empty() && self.ended.is_none()
    }
}

/// Declares the known clients that are not declared yet, so that each of their certificates keeps its rights. Returns
/// their names, and why others could not be declared.
pub fn declare_known(declarations: &mut Declarations, known: &[KnownClient]) -> (Vec<String>, Vec<String>) {
    let mut merged: BTreeMap<&str, Rights> = BTreeMap::new();
    for client in known.iter().filter(|client| !declarations.clients.contains_key(&client.name)) {
        let rights = Rights::of_known(client);
        let both = merged.get(client.name.as_str()).unwrap_or(&rights).including(&rights);
        merged.insert(&client.name, both);
    }
    let mut added = Vec::new();
    let mut problems = Vec::new();
    for (name, rights) in merged {
        let is_whole =
            |client: &KnownClient| client.name == name && rights.beyond(&Rights::of_known(client)).is_empty();
        if !known.iter().any(is_whole) {
            problems
                .push(format!("{name} has certificates with different rights, and is declared with more than each"));
        }
        declarations.clients.insert(name.to_owned(), Declaration::new(rights, None));
        match declarations.validate() {
            Ok(()) => added.push(name.to_owned()),
            Err(cause) => {
                declarations.clients.remove(name);
                problems.push(format!("{name} cannot be declared, because {cause}"));
            }
        }
    }
    (added, problems)
}

#[cfg(test)]
mod tests {
    use ClientRole::{Admin, Client, Reader};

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

    #[test]
    fn a_wide_certificate_that_was_issued_by_mistake_does_not_hide_the_limit() {
        let wide = rights(Client, &[], false);
        let earlier = Earlier { rights: vec![rights(Client, &["shop/"], false), wide.clone()], ..Earlier::default() };
        assert_eq!(earlier.narrower_than(&wide).unwrap().prefixes, ["shop/"]);
        assert_eq!(Earlier::default().narrower_than(&wide), None);
    }

    #[test]
    fn a_revoked_certificate_counts_until_the_name_has_a_new_one() {
        let (narrow, wide) = (rights(Client, &["shop/"], false), rights(Client, &[], false));
        let mut earlier = Earlier { has_existed: true, ..Earlier::default() };
        assert!(earlier.is_unknown());
        earlier.ended = Some(narrow.clone());
        assert!(!earlier.is_unknown() && earlier.narrower_than(&wide) == Some(&narrow));
        earlier.rights.push(wide.clone());
        assert_eq!(earlier.narrower_than(&wide), None);
    }

    #[test]
    fn options_can_only_narrow_a_declaration() {
        let declarations = Declarations::from_text(r#"{"clients":{"shop":{"role":"client","prefixes":["a/","b/"]}}}"#);
        let grant = |name: &str, role, prefixes: &[&str], backups| {
            let prefixes = prefixes.iter().map(|&prefix| prefix.to_owned()).collect();
            AskedRights { role, prefixes, backups }.grant(name, &declarations)
        };
        let whole = grant("shop", None, &[], false).unwrap();
        assert!(whole.follows_declaration && whole.rights == declarations.clients["shop"].rights);
        assert_eq!(grant("shop", Some(ClientRole::Client), &["b/", "a/"], false).unwrap(), whole);
        assert!(!grant("shop", None, &["a/x"], false).unwrap().follows_declaration);
        assert_eq!(grant("shop", Some(ClientRole::Reader), &[], false).unwrap().rights.prefixes, ["a/", "b/"]);
        assert!(grant("shop", Some(ClientRole::Admin), &[], false).is_err());
        assert!(grant("shop", None, &["a"], false).is_err());
        assert!(grant("shop", None, &[], true).is_err());
        assert!(grant("other", None, &[], false).is_err());
        assert!(!grant("other", Some(ClientRole::Admin), &[], false).unwrap().is_declared);
    }

    #[test]
    fn a_known_client_is_declared_with_the_rights_of_all_its_certificates() {
        let known = |name: &str, role: &str, prefix: &str| KnownClient {
            name: name.to_owned(),
            role: role.to_owned(),
            prefixes: vec![prefix.to_owned()],
            ..KnownClient::default()
        };
        let mut declarations = Declarations::from_text(r#"{"clients":{"shop":{"role":"reader"}}}"#);
        let all = [
            known("app", "client", "a/"),
            known("app", "reader", "b/"),
            known("shop", "client", "c/"),
            known("cli", "reader", "d/"),
        ];
        let (added, problems) = declare_known(&mut declarations, &all);
        assert_eq!((added, problems.len()), (vec!["app".to_owned()], 2));
        assert_eq!(
            declarations.text(),
            r#"{"clients":{"app":{"role":"client","prefixes":["a/","b/"]},"shop":{"role":"reader"}}}"#
        );
    }
}
