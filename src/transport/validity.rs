//! Explains what is wrong with the time of a certificate, and names both clocks, because one of them may be wrong.

use core::time::Duration;

use raftctl_kv::api::connections::{COMPARE_CLOCKS, EXPIRED};

/// The reason for which rustls refused a certificate, with readable times.
pub(crate) fn with_readable_times(reason: &str) -> String {
    let time = |before: &str| {
        let digits = reason.split_once(before)?.1.split(|c: char| !c.is_ascii_digit()).next()?;
        jiff::Timestamp::from_second(digits.parse().ok()?).ok()
    };
    let Some(now) = time("verification time ") else { return reason.to_owned() };
    let apart = |one: jiff::Timestamp, other: jiff::Timestamp| {
        let seconds = (one.as_second() - other.as_second()).unsigned_abs();
        humantime::format_duration(Duration::from_secs(seconds)).to_string()
    };
    if let Some(begins) = time("not valid before ") {
        let early = apart(begins, now);
        return format!(
            "not valid yet: it is valid from {begins}, but the local clock says {now}, {early} earlier; {COMPARE_CLOCKS}"
        );
    }
    match time("not valid after ") {
        Some(ended) => {
            let late = apart(now, ended);
            format!(
                "{EXPIRED}it was valid until {ended}, and the local clock says {now}, {late} later; renew it, or {COMPARE_CLOCKS}"
            )
        }
        None => reason.to_owned(),
    }
}

/// A reason without the present time, so that a log can tell that it repeats.
pub(crate) fn without_present_time(reason: &str) -> String {
    let reason = with_readable_times(reason);
    let parts = [", and the local clock says ", ", but the local clock says "].into_iter().find_map(|clock| {
        let (before, rest) = reason.split_once(clock)?;
        Some(format!("{before}; {}", rest.split_once("; ")?.1))
    });
    parts.unwrap_or(reason)
}

#[cfg(test)]
mod tests {
    use raftctl_kv::api::connections::is_about_time;
    use rustls::pki_types::UnixTime;
    use rustls::{CertificateError, Error};

    use super::*;

    #[test]
    fn errors_about_expired_and_early_certificates_name_both_clocks_and_others_are_unchanged() {
        let at = |seconds| UnixTime::since_unix_epoch(Duration::from_secs(seconds));
        let words = |error| with_readable_times(&Error::InvalidCertificate(error).to_string());
        let (time, not_before) = (at(1_000_000_000), at(1_000_000_600));
        let early = words(CertificateError::NotValidYetContext { time, not_before });
        let expected = "not valid yet: it is valid from 2001-09-09T01:56:40Z, but the local clock says 2001-09-09T01:46:40Z, 10m earlier";
        assert!(early.starts_with(expected) && is_about_time(&early), "{early}");
        let (time, not_after) = (at(1_000_000_000), at(999_996_400));
        let late = words(CertificateError::ExpiredContext { time, not_after });
        assert!(
            late.starts_with("expired: it was valid until 2001-09-09T00:46:40Z") && late.contains(", 1h later"),
            "{late}"
        );
        assert!(late.starts_with(EXPIRED) && !early.starts_with(EXPIRED));
        let later = words(CertificateError::ExpiredContext { time: at(1_000_000_001), not_after });
        assert_eq!(without_present_time(&later), without_present_time(&late));
        assert!(!without_present_time(&early).contains("01:46:40"));
        let other = words(CertificateError::UnknownIssuer);
        assert!(other.contains("UnknownIssuer") && !is_about_time(&other), "{other}");
    }
}
