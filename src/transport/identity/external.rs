//! Client certificates that raftctl has not issued. They carry no rights, only names.

use raftctl_kv::api::clients::ChainLink;
use x509_parser::prelude::{FromDer, GeneralName, X509Certificate};

use super::facts::printable;

/// Maximum number of names that a message lists.
const LISTED_NAMES_MAX: usize = 4;

/// What a certificate of the company's CA says about its holder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct External {
    /// The common name, and then the DNS names, URIs and email addresses among the subject alternative names.
    pub names: Vec<String>,
    /// The DNS names among them, whose case means nothing.
    dns_names: Vec<String>,
    /// The name of the CA that has signed it.
    pub issuer: String,
    /// The certificates that a caller has sent, its own first.
    pub chain: Vec<ChainLink>,
}

impl External {
    pub(super) fn of(certificate: &X509Certificate<'_>) -> External {
        let mut names: Vec<String> =
            common_names(certificate).chain(alternative_names(certificate)).map(str::to_owned).collect();
        names.retain(|name| !name.is_empty());
        names.dedup();
        let dns_names = alternative_names(certificate).filter(|name| NameKind::of(name) == NameKind::Dns);
        let dns_names = dns_names.map(str::to_owned).collect();
        External { names, dns_names, issuer: printable(&certificate.issuer().to_string()), chain: Vec::new() }
    }

    pub(super) fn has_exact_name(&self, wanted: &str) -> bool {
        self.names.iter().any(|name| name == wanted)
    }

    pub(super) fn has_name(&self, wanted: &str) -> bool {
        self.has_exact_name(wanted) || self.dns_names.iter().any(|name| name.eq_ignore_ascii_case(wanted))
    }
}

/// Whether a certificate has a common name that is not among its subject alternative names.
pub(crate) fn has_own_common_name(der: &[u8]) -> bool {
    let Ok((_, certificate)) = X509Certificate::from_der(der) else { return false };
    let alternatives: Vec<&str> = alternative_names(&certificate).collect();
    let is_same =
        |one: &str, other: &str| one == other || NameKind::of(one) == NameKind::Dns && one.eq_ignore_ascii_case(other);
    common_names(&certificate).any(|name| !name.is_empty() && !alternatives.iter().any(|other| is_same(name, other)))
}

fn common_names<'a>(certificate: &'a X509Certificate<'_>) -> impl Iterator<Item = &'a str> {
    certificate.subject().iter_common_name().filter_map(|name| name.as_str().ok())
}

/// The names that are in their own kind of field. A name constraint applies to one kind (RFC 5280, section 4.2.1.10),
/// so a DNS name would escape it in the field for a URI.
fn alternative_names<'a>(certificate: &'a X509Certificate<'_>) -> impl Iterator<Item = &'a str> {
    let extension = certificate.subject_alternative_name().ok().flatten();
    extension.into_iter().flat_map(|found| &found.value.general_names).filter_map(|name| match name {
        GeneralName::DNSName(text) if NameKind::of(text) == NameKind::Dns => Some(*text),
        GeneralName::URI(text) if NameKind::of(text) == NameKind::Uri => Some(*text),
        GeneralName::RFC822Name(text) if NameKind::of(text) == NameKind::Email => Some(*text),
        _ => None,
    })
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum NameKind {
    Dns,
    Uri,
    Email,
}

impl NameKind {
    /// A URI has a colon after its scheme, and an `@` only later.
    fn of(name: &str) -> NameKind {
        match name.chars().find(|sign| [':', '@'].contains(sign)) {
            Some(':') => NameKind::Uri,
            Some(_) => NameKind::Email,
            None => NameKind::Dns,
        }
    }
}

/// The first names of a certificate, for a message. Anybody may have chosen them.
pub(super) fn listed(names: &[String]) -> String {
    if names.is_empty() {
        return "a client without a name".to_owned();
    }
    names.iter().take(LISTED_NAMES_MAX).map(|name| printable(name)).collect::<Vec<_>>().join(" or ")
}
