//! What all certificates of raftctl have in common.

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
