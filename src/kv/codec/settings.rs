//! Durations, sizes and drifts as users write them in settings.

use core::time::Duration;

pub use raftctl_raft::settings::{CLOCK_DRIFT_PPM_DEFAULT, Settings};

/// Why a duration or a size is refused. The messages name what to write instead.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnitError {
    #[error("`{text}` has no unit; did you mean `{text}{guess}`?")]
    UnitMissing { text: String, guess: &'static str },
    #[error("`{text}` is not a valid {what}; use for example `{example}`")]
    NotUnderstood { text: String, what: &'static str, example: &'static str },
    /// The text is not valid, but shows what the user means.
    #[error("`{text}` is not a valid {what}; did you mean `{meant}`?")]
    Meant { text: String, what: &'static str, meant: String },
    #[error("`{text}` is too large")]
    TooLarge { text: String },
}

impl UnitError {
    /// The valid text that the user has probably meant.
    pub fn meant(&self) -> Option<String> {
        match self {
            UnitError::UnitMissing { text, guess } => Some(format!("{text}{guess}")),
            UnitError::Meant { meant, .. } => Some(meant.clone()),
            UnitError::NotUnderstood { .. } | UnitError::TooLarge { .. } => None,
        }
    }
}

/// A span of time with its unit, which is required: `500ms`, `2s`, `1m30s`, `1.5s`. Units: `us ms s m h d`.
pub fn parse_duration(text: &str) -> Result<Duration, UnitError> {
    let not_understood = || match meant(text, duration_unit_meant) {
        Some(meant) => UnitError::Meant { text: text.to_owned(), what: "duration", meant },
        None => UnitError::NotUnderstood { text: text.to_owned(), what: "duration", example: "10s, 500ms, 1m30s" },
    };
    let mut rest = text.trim();
    if rest.is_empty() {
        return Err(not_understood());
    }
    let mut total_ns: u128 = 0;
    while !rest.is_empty() {
        let (number, unit, tail) = split_number(rest).ok_or_else(not_understood)?;
        let unit_ns: u128 = match unit {
            "" if !tail.is_empty() || scaled(number, 1).is_none() => return Err(not_understood()),
            "" => {
                // A user who writes 500 probably means milliseconds.
                let guess = if number.parse().is_ok_and(|whole: u64| whole >= 100) { "ms" } else { "s" };
                return Err(UnitError::UnitMissing { text: text.to_owned(), guess });
            }
            "us" => 1_000,
            "ms" => 1_000_000,
            "s" => 1_000_000_000,
            "m" => 60 * 1_000_000_000,
            "h" => 3_600 * 1_000_000_000,
            "d" => 86_400 * 1_000_000_000,
            _ => return Err(not_understood()),
        };
        let part = scaled(number, unit_ns).ok_or_else(not_understood)?;
        total_ns = total_ns.saturating_add(part);
        rest = tail;
    }
    let nanos = u64::try_from(total_ns).map_err(|_| UnitError::TooLarge { text: text.to_owned() })?;
    Ok(Duration::from_nanos(nanos))
}

/// Largest drift that can be set. With a larger one, leases would be too short to be useful.
pub const CLOCK_DRIFT_PPM_MAX: u32 = 200_000;

/// A clock drift as a percentage, `1%` or `0.5%`, in millionths. None if the text is not a percentage, or the drift is
/// too large.
pub fn parse_drift_ppm(text: &str) -> Option<u32> {
    const PPM_PER_PERCENT: u128 = 10_000;
    let ppm = scaled(text.trim().strip_suffix('%')?, PPM_PER_PERCENT)?;
    u32::try_from(ppm).ok().filter(|ppm| *ppm <= CLOCK_DRIFT_PPM_MAX)
}

/// Smallest number without a unit that counts as a number of bytes in advice.
const PLAIN_BYTES_MIN: u64 = 10_000;

/// A number of bytes with its unit, which is required: `512B`, `64KiB`, `1MiB`, `2GiB`, `1.5MB`.
pub fn parse_size(text: &str) -> Result<u64, UnitError> {
    let not_understood = || match meant(text, size_unit_meant) {
        Some(meant) => UnitError::Meant { text: text.to_owned(), what: "size", meant },
        None => UnitError::NotUnderstood { text: text.to_owned(), what: "size", example: "64MiB, 512KiB, 100B" },
    };
    let (number, unit, rest) = split_number(text.trim()).ok_or_else(not_understood)?;
    let unit_bytes: u128 = match unit {
        "" if !rest.is_empty() || scaled(number, 1).is_none() => return Err(not_understood()),
        "" => {
            // A user who writes 67108864 means bytes.
            let guess = if number.parse().is_ok_and(|whole: u64| whole >= PLAIN_BYTES_MIN) { "B" } else { "MiB" };
            return Err(UnitError::UnitMissing { text: text.to_owned(), guess });
        }
        "B" => 1,
        "kB" | "KB" => 1_000,
        "MB" => 1_000_000,
        "GB" => 1_000_000_000,
        "KiB" => 1 << 10,
        "MiB" => 1 << 20,
        "GiB" => 1 << 30,
        _ => return Err(not_understood()),
    };
    if !rest.is_empty() {
        return Err(not_understood());
    }
    let bytes = scaled(number, unit_bytes).ok_or_else(not_understood)?;
    u64::try_from(bytes).map_err(|_| UnitError::TooLarge { text: text.to_owned() })
}

/// The valid text for a number with another unit or with a decimal comma; none if that is not clear.
fn meant(text: &str, unit_meant: fn(&str) -> Option<&'static str>) -> Option<String> {
    // A comma before three digits may also separate thousands.
    let is_clear = |behind: &str| behind.bytes().take_while(u8::is_ascii_digit).count() != 3;
    let plain = match text.trim().split_once(',') {
        None => text.trim().to_owned(),
        Some((whole, behind)) if is_clear(behind) => format!("{whole}.{behind}"),
        Some(_) => return None,
    };
    let (number, unit, rest) = split_number(&plain)?;
    scaled(number, 1).filter(|_| rest.is_empty())?;
    Some(format!("{number}{}", unit_meant(&unit.to_ascii_lowercase())?))
}

fn size_unit_meant(lower: &str) -> Option<&'static str> {
    Some(match lower {
        "b" | "byte" | "bytes" => "B",
        "k" | "kb" | "ki" | "kib" => "KiB",
        "m" | "mb" | "mi" | "mib" => "MiB",
        "g" | "gb" | "gi" | "gib" => "GiB",
        _ => return None,
    })
}

fn duration_unit_meant(lower: &str) -> Option<&'static str> {
    Some(match lower {
        "us" | "usec" => "us",
        "ms" | "msec" | "millis" | "millisecond" | "milliseconds" => "ms",
        "s" | "sec" | "secs" | "second" | "seconds" => "s",
        "m" | "min" | "mins" | "minute" | "minutes" => "m",
        "h" | "hr" | "hour" | "hours" => "h",
        "d" | "day" | "days" => "d",
        _ => return None,
    })
}

/// The number, its unit, and the remaining text.
fn split_number(text: &str) -> Option<(&str, &str, &str)> {
    let digits = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let (number, rest) = text.split_at(digits);
    let rest = rest.trim_start();
    let letters = rest.find(|c: char| !c.is_ascii_alphabetic()).unwrap_or(rest.len());
    let (unit, tail) = rest.split_at(letters);
    (!number.is_empty()).then_some((number, unit, tail.trim_start()))
}

/// `number`, which may have a fraction, times `unit`. None if it is not a number.
fn scaled(number: &str, unit: u128) -> Option<u128> {
    const FRACTION_DIGITS_MAX: usize = 9;
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if whole.is_empty() || fraction.len() > FRACTION_DIGITS_MAX || (number.contains('.') && fraction.is_empty()) {
        return None;
    }
    let whole: u128 = whole.parse::<u64>().ok()?.into();
    let part: u128 = if fraction.is_empty() { 0 } else { fraction.parse::<u64>().ok()?.into() };
    let denominator = 10_u128.pow(u32::try_from(fraction.len()).ok()?);
    Some(whole * unit + part * unit / denominator)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_need_a_unit_and_say_which() {
        assert_eq!(parse_duration("500ms"), Ok(Duration::from_millis(500)));
        assert_eq!(parse_duration("1m30s"), Ok(Duration::from_secs(90)));
        assert_eq!(parse_duration("1.5s"), Ok(Duration::from_millis(1_500)));
        assert_eq!(parse_duration("2 s"), Ok(Duration::from_secs(2)));
        assert_eq!(parse_duration("500").unwrap_err().to_string(), "`500` has no unit; did you mean `500ms`?");
        assert_eq!(parse_duration("30").unwrap_err().to_string(), "`30` has no unit; did you mean `30s`?");
        for (wrong, meant) in [("1,5s", "1.5s"), ("5 sec", "5s"), ("2Min", "2m")] {
            let expected = format!("`{wrong}` is not a valid duration; did you mean `{meant}`?");
            assert_eq!(parse_duration(wrong).unwrap_err().to_string(), expected);
        }
        for wrong in ["", "s", "-1s", "1x", "1.s", ".5s", "1s2", "1e3s", "１s"] {
            assert!(parse_duration(wrong).is_err(), "{wrong:?} was taken for a duration");
        }
        assert_eq!(
            parse_duration("18446744073709551615d"),
            Err(UnitError::TooLarge { text: "18446744073709551615d".to_owned() })
        );
    }

    #[test]
    fn a_drift_is_a_percentage_with_a_bound() {
        assert_eq!(
            ["1%", "0.5%", "20%", "0%"].map(parse_drift_ppm),
            [Some(10_000), Some(5_000), Some(200_000), Some(0)]
        );
        assert_eq!(["1", "20.1%", "-1%", "%", "x%"].map(parse_drift_ppm), [None; 5]);
    }

    #[test]
    fn sizes_need_a_unit_and_know_both_thousands() {
        assert_eq!(parse_size("64MiB"), Ok(64 << 20));
        assert_eq!(parse_size("1.5KiB"), Ok(1_536));
        assert_eq!(parse_size("2GB"), Ok(2_000_000_000));
        assert_eq!(parse_size("7B"), Ok(7));
        assert_eq!(parse_size("64").unwrap_err().to_string(), "`64` has no unit; did you mean `64MiB`?");
        assert_eq!(
            parse_size("67108864").unwrap_err().to_string(),
            "`67108864` has no unit; did you mean `67108864B`?"
        );
        for (wrong, meant) in
            [("64M", "64MiB"), ("1,5gb", "1.5GiB"), ("2 Mi", "2MiB"), ("1,5", ""), ("1,500MiB", ""), ("1.000.000", "")]
        {
            let message = parse_size(wrong).unwrap_err().to_string();
            let advice =
                if meant.is_empty() { "use for example".to_owned() } else { format!("did you mean `{meant}`?") };
            assert!(message.starts_with(&format!("`{wrong}` is not")) && message.contains(&advice), "{message}");
        }
        for wrong in ["", "MiB", "1MiB2", "1mib", "-1B", "1Mib"] {
            assert!(parse_size(wrong).is_err(), "{wrong:?} was taken for a size");
        }
        assert!(matches!(parse_size("18446744073709551615GiB"), Err(UnitError::TooLarge { .. })));
    }
}
