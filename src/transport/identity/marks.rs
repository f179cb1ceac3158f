//! Marks in the certificate of a client. As with renewable ones, a request asks for a mark with a word among its hosts,
//! and the certificate gets a further URI. Older programs ignore both.

use x509_parser::prelude::{GeneralName, X509Certificate};

/// The holder may save backups without the admin role.
pub const BACKUPS: &str = "backups";

/// The holder has the rights of its declaration, whatever they are now. Those in its name are the ones at its issue.
pub const DECLARED: &str = "declared";

/// The cluster renews the certificate in a Kubernetes Secret.
pub(super) const MANAGED: &str = "managed";

fn uri_of(word: &str) -> String {
    format!("raftctl-may:{word}")
}

pub(super) fn uris_for(hosts: &[String]) -> impl Iterator<Item = String> {
    [BACKUPS, DECLARED, MANAGED].into_iter().filter(|mark| hosts.iter().any(|word| word == mark)).map(uri_of)
}

pub(super) fn is_in(certificate: &X509Certificate<'_>, mark: &str) -> bool {
    let names = certificate.subject_alternative_name().ok().flatten();
    names.is_some_and(|names| names.value.general_names.contains(&GeneralName::URI(&uri_of(mark))))
}
