//! Describes certificates and private keys.

use std::fs;
use std::net::IpAddr;
use std::path::Path;

use serde_json::Value;
use x509_parser::pem::Pem;
use x509_parser::prelude::GeneralName;

use super::Finding;

/// The names that raftctl gives to certificates, and those of private keys in PEM.
const CERTIFICATE_NAMES: [&str; 2] = ["cert.pem", "ca.pem"];
pub(super) const KEY_NAMES: [&str; 2] = ["key.pem", "ca-key.pem"];

/// A key that is not in PEM, so that only its name identifies it.
pub(super) const RESET_KEY: &str = "reset.key";

/// Describes a file with this name and these first bytes; none if it is no certificate or key.
pub(super) fn describe(path: &Path, name: &str, start: &[u8]) -> Option<Finding> {
    if contains(start, b"PRIVATE KEY-----") || name == RESET_KEY {
        Some(private_key(path))
    } else if start.starts_with(b"-----BEGIN CERTIFICATE-----") || CERTIFICATE_NAMES.contains(&name) {
        Some(certificate(path, start))
    } else if KEY_NAMES.contains(&name) {
        Some(private_key(path).damaged(format!("{}: it does not contain a private key", path.display())))
    } else {
        None
    }
}

/// Says only that a private key exists and who may read it, never what is in it.
fn private_key(path: &Path) -> Finding {
    use std::os::unix::fs::PermissionsExt as _;
    let metadata = fs::metadata(path).ok();
    let mode = metadata.map_or(Value::Null, |found| format!("{:04o}", found.permissions().mode() & 0o777).into());
    Finding::new(path, "private-key", "a private key, which is not shown").fact("mode", mode)
}

fn certificate(path: &Path, pem: &[u8]) -> Finding {
    let finding = Finding::new(path, "certificate", "identifies its holder");
    let parsed = Pem::iter_from_buffer(pem).next().and_then(Result::ok);
    let Some(pem) = parsed else {
        return finding.damaged(format!("{}: it does not contain a complete certificate", path.display()));
    };
    let Ok(certificate) = pem.parse_x509() else {
        return finding.damaged(format!("{}: cannot parse the certificate", path.display()));
    };
    let names = certificate.subject_alternative_name().ok().flatten();
    let names: Vec<String> =
        names.map(|names| names.value.general_names.iter().filter_map(name_text).collect()).unwrap_or_default();
    let time = |seconds: i64| jiff::Timestamp::from_second(seconds).map_or(Value::Null, |t| Value::from(t.to_string()));
    let validity = certificate.validity();
    finding
        .unchecked("its signature was not verified")
        .fact("subject", certificate.subject().to_string())
        .fact("issuer", certificate.issuer().to_string())
        .fact("names", names)
        .fact("authority", certificate.is_ca())
        .fact("not_before", time(validity.not_before.timestamp()))
        .fact("expires", time(validity.not_after.timestamp()))
}

fn name_text(name: &GeneralName<'_>) -> Option<String> {
    match name {
        GeneralName::URI(text) | GeneralName::DNSName(text) => Some((*text).to_owned()),
        GeneralName::IPAddress(bytes) => {
            let short = <[u8; 4]>::try_from(*bytes).map(IpAddr::from);
            let address = short.or_else(|_| <[u8; 16]>::try_from(*bytes).map(IpAddr::from));
            address.ok().map(|address| address.to_string())
        }
        _ => None,
    }
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}

#[cfg(test)]
mod tests {
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt as _;

    use serde_json::json;

    use super::*;

    /// Certificate for n1.example, 192.0.2.1 and 2001:db8::1.
    const CERTIFICATE: &str = "\
-----BEGIN CERTIFICATE-----
MIIBojCCAUigAwIBAgIUbfMAGj52HvKBM74uYa4MYdSlFEcwCgYIKoZIzj0EAwIw
DTELMAkGA1UEAwwCbjEwIBcNMjYxMjIyMDgyOTU5WhgPMjEyNjExMjgwODI5NTla
MA0xCzAJBgNVBAMMAm4xMFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEbwymdx/L
S0N24AkM987WdLTBWMDgtZbghJpl/U9pQjup+5EzIwLcWTBCLvBaVrq5SKS6OfXZ
KxhMQe+iapeFiKOBgzCBgDAdBgNVHQ4EFgQUwiIG37hj4CDpq3056hbRUAySkvcw
HwYDVR0jBBgwFoAUwiIG37hj4CDpq3056hbRUAySkvcwDwYDVR0TAQH/BAUwAwEB
/zAtBgNVHREEJjAkggpuMS5leGFtcGxlhwTAAAIBhxAgAQ24AAAAAAAAAAAAAAAB
MAoGCCqGSM49BAMCA0gAMEUCIQDeStD6G3gbx6V1icq0HvkzPM8wIgz3qOmYFdcN
USHvPQIgVxrfEDTBcvhuPKTmn2ZU7z9mIxwvTo/sqLcZI/Tj9q0=
-----END CERTIFICATE-----
";

    #[test]
    fn a_certificate_is_described_with_all_its_names_and_addresses() {
        let found = certificate(Path::new("cert.pem"), CERTIFICATE.as_bytes());
        assert!(found.facts.contains(&("names", json!(["n1.example", "192.0.2.1", "2001:db8::1"]))), "{found:?}");
    }

    #[test]
    fn a_path_that_is_no_text_can_be_written_as_json() {
        let path = Path::new(OsStr::from_bytes(b"h\xe9ctor/cert.pem"));
        let found = serde_json::to_value(certificate(path, CERTIFICATE.as_bytes())).unwrap();
        assert_eq!(found["path"], "h\u{fffd}ctor/cert.pem");
    }
}
