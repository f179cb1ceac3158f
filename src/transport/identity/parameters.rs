//! What all certificates of raftctl have in common.

use rand::RngExt as _;
use rand::rand_core::UnwrapErr;
use rand::rngs::SysRng;
use rcgen::{CertificateParams, DnType};
use time::{Duration, OffsetDateTime};

use super::BACKDATE_MINUTES;

/// Validity of an authority's certificate, in days.
pub const AUTHORITY_VALID_DAYS: i64 = 3_650;

pub(super) fn certificate_params(common_name: &str, lifetime: Duration, now: OffsetDateTime) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = rcgen::DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, common_name);
    params.not_before = now - Duration::minutes(BACKDATE_MINUTES);
    params.not_after = now + lifetime;
    params.use_authority_key_identifier_extension = true;
    params
}

/// A positive number of exactly 20 bytes, the most that RFC 5280 allows.
pub(super) fn random_serial() -> rcgen::SerialNumber {
    let mut bytes: [u8; 20] = UnwrapErr(SysRng).random();
    bytes[0] = (bytes[0] >> 1).max(1);
    rcgen::SerialNumber::from_slice(&bytes)
}
