//! Explains what is wrong with the time of a certificate, and names both clocks, because one of them may be wrong.

use core::time::Duration;

use raftctl_kv::api::{Explanation, Reason};

pub(crate) const COMPARE_CLOCKS: &str = "compare the clocks of both machines";

/// The reason for which rustls refused a certificate, with readable times. Without the present time, a log can tell that
/// it repeats.
pub(crate) fn explain_times(reason: &str, has_present_time: bool) -> Explanation {
    let time = |before: &str| {
        let digits = reason.split_once(before)?.1.split(|c: char| !c.is_ascii_digit()).next()?;
        jiff::Timestamp::from_second(digits.parse().ok()?).ok()
    };
    let Some(now) = time("verification time ") else { return reason.into() };
    let clock = |conjunction: &str, limit: jiff::Timestamp, direction: &str| {
        let apart = humantime::format_duration(Duration::from_secs(now.as_second().abs_diff(limit.as_second())));
        if has_present_time {
            format!(", {conjunction} the local clock says {now}, {apart} {direction}")
        } else {
            String::new()
        }
    };
    if let Some(begins) = time("not valid before ") {
        let clock = clock("but", begins, "earlier");
        return Reason::Clocks.because(format!("not valid yet: it is valid from {begins}{clock}; {COMPARE_CLOCKS}"));
    }
    let Some(ended) = time("not valid after ") else { return reason.into() };
    let clock = clock("and", ended, "later");
    Reason::Expired.because(format!("expired: it was valid until {ended}{clock}; renew it, or {COMPARE_CLOCKS}"))
}

#[cfg(test)]
mod tests {
    use raftctl_kv::api::Reason;
    use rustls::pki_types::UnixTime;
    use rustls::{CertificateError, Error};

    use super::*;

    #[test]
    fn errors_about_expired_and_early_certificates_name_both_clocks_and_others_are_unchanged() {
        let at = |seconds| UnixTime::since_unix_epoch(Duration::from_secs(seconds));
        let explain = |error: &CertificateError, has_present_time| {
            explain_times(&Error::InvalidCertificate(error.clone()).to_string(), has_present_time)
        };
        let early = CertificateError::NotValidYetContext { time: at(1_000_000_000), not_before: at(1_000_000_600) };
        let expected = "not valid yet: it is valid from 2001-09-09T01:56:40Z, but the local clock says 2001-09-09T01:46:40Z, 10m earlier";
        assert!(explain(&early, true).text.starts_with(expected) && explain(&early, true).is(Reason::Clocks));
        assert!(!explain(&early, false).text.contains("01:46:40"));
        let expired = |seconds| CertificateError::ExpiredContext { time: at(seconds), not_after: at(999_996_400) };
        let late = explain(&expired(1_000_000_000), true);
        assert!(late.text.starts_with("expired: it was valid until 2001-09-09T00:46:40Z"), "{late}");
        assert!(late.text.contains(", 1h later") && late.is(Reason::Expired), "{late}");
        assert_eq!(explain(&expired(1_000_000_001), false), explain(&expired(1_000_000_000), false));
        let other = explain(&CertificateError::UnknownIssuer, true);
        assert!(other.text.contains("UnknownIssuer") && !other.is_about_time(), "{other}");
    }
}
