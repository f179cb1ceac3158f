//! Certificates that may save backups without the admin role. As with renewable ones, a request asks for that with
//! a word among its hosts, and the certificate gets a further URI. Older nodes ignore both, and refuse the backup.

use x509_parser::prelude::{GeneralName, X509Certificate};

/// Word in the hosts of a request for such a certificate.
pub const BACKUPS: &str = "backups";

const URI: &str = "raftctl-may:backups";

pub(super) fn uri_for(hosts: &[String]) -> Option<String> {
    hosts.iter().any(|word| word == BACKUPS).then(|| URI.to_owned())
}

pub(super) fn is_in(certificate: &X509Certificate<'_>) -> bool {
    let names = certificate.subject_alternative_name().ok().flatten();
    names.is_some_and(|names| names.value.general_names.contains(&GeneralName::URI(URI)))
}
