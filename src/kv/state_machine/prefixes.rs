//! The key prefixes to which an identity is limited. `Prefixes::decide` judges its requests on every protocol.

use core::fmt;

use super::leases::Leases;
use super::needs::Need;
use super::permissions::covers;
use super::requests::{KeyRange, LeaseId};

/// First entry version in which writes name their author, and the prefixes of a limited one.
pub const ENTRY_VERSION_OF_AUTHORS: u16 = 14;

/// Maximum number of prefixes of one identity, and the length of the longest. They must fit into a certificate.
const PREFIXES_MAX: usize = 16;
const PREFIX_BYTES_MAX: usize = 128;

/// The keys that a limited identity may use. The default allows no key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Prefixes {
    /// The sorted prefixes, one on each line.
    text: String,
    ranges: Vec<KeyRange>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PrefixError {
    #[error("an identity can have 1 to {PREFIXES_MAX} prefixes")]
    Count,
    #[error("an empty prefix would allow every key")]
    Empty,
    #[error("a prefix can have at most {PREFIX_BYTES_MAX} bytes")]
    TooLong,
    #[error("a prefix cannot contain control characters")]
    ControlCharacter,
}

/// The verdict on a request. The order is from the mildest to the strictest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    Allowed,
    /// A lease may get other keys until the request is applied, so the request must be judged again then.
    DependsOnLeases,
    Denied,
}

impl Prefixes {
    /// # Errors
    /// A prefix is invalid, or there are none or too many.
    pub fn new<'a>(prefixes: impl IntoIterator<Item = &'a str>) -> Result<Prefixes, PrefixError> {
        let mut sorted = Vec::from_iter(prefixes);
        sorted.sort_unstable();
        sorted.dedup();
        if !(1..=PREFIXES_MAX).contains(&sorted.len()) {
            return Err(PrefixError::Count);
        }
        let ranges = sorted.iter().map(|prefix| match prefix.len() {
            0 => Err(PrefixError::Empty),
            length if length > PREFIX_BYTES_MAX => Err(PrefixError::TooLong),
            _ if prefix.contains(char::is_control) => Err(PrefixError::ControlCharacter),
            _ => Ok(KeyRange::prefix(*prefix)),
        });
        Ok(Prefixes { ranges: ranges.collect::<Result<_, _>>()?, text: sorted.join("\n") })
    }

    /// The form in certificates and log entries.
    pub fn as_bytes(&self) -> &[u8] {
        self.text.as_bytes()
    }

    /// Reads what `as_bytes` has returned.
    pub fn from_bytes(bytes: &[u8]) -> Option<Prefixes> {
        Prefixes::new(core::str::from_utf8(bytes).ok()?.split('\n')).ok()
    }

    pub fn to_vec(&self) -> Vec<String> {
        self.text.lines().map(str::to_owned).collect()
    }

    /// Judges a request by its needs. `leases` are those of the state in which it takes effect, if that is known.
    /// Whether the identity may write at all is a matter of its role.
    pub fn decide(&self, needs: &[Need], leases: Option<&Leases>) -> Verdict {
        let is_own = |key: Vec<u8>| self.ranges.iter().any(|range| range.contains(&key));
        let of_leases = |ids: &[LeaseId]| match leases {
            None => Verdict::DependsOnLeases,
            Some(leases) if ids.iter().all(|id| leases.keys_of(*id).all(is_own)) => Verdict::Allowed,
            Some(_) => Verdict::Denied,
        };
        let verdicts = needs.iter().map(|need| match need {
            Need::Keys(_, keys) if covers(self.ranges.iter(), keys) => Verdict::Allowed,
            Need::NewLease => Verdict::Allowed,
            Need::Lease(_, id) => of_leases(&[*id]),
            Need::Renewal(ids) => of_leases(ids),
            _ => Verdict::Denied,
        });
        verdicts.max().unwrap_or(Verdict::Allowed)
    }
}

impl fmt::Display for Prefixes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text.replace('\n', ", "))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::Access;
    use super::*;

    #[test]
    fn invalid_prefixes_are_refused() {
        assert_eq!(Prefixes::new([]), Err(PrefixError::Count));
        assert_eq!(Prefixes::new(["shop/", ""]), Err(PrefixError::Empty));
        assert_eq!(Prefixes::new(["shop/\nb"]), Err(PrefixError::ControlCharacter));
        assert_eq!(Prefixes::new(["x".repeat(PREFIX_BYTES_MAX + 1).as_str()]), Err(PrefixError::TooLong));
    }

    proptest! {
        #[test]
        fn an_allowed_range_has_no_key_outside_the_prefixes(
            given in prop::collection::vec("[a-c]{1,2}", 1..4),
            (from, to) in ("[a-d]{0,3}", "[\\x00a-d]{0,3}"),
            keys in prop::collection::vec("[a-d]{1,3}", 32),
        ) {
            let prefixes = Prefixes::new(given.iter().map(String::as_str)).unwrap();
            prop_assert_eq!(Prefixes::from_bytes(prefixes.as_bytes()), Some(prefixes.clone()));
            let range = KeyRange::new(from, to);
            if prefixes.decide(&[Need::Keys(Access::Read, range.clone())], None) == Verdict::Allowed {
                for key in keys.iter().filter(|key| range.contains(key.as_bytes())) {
                    prop_assert!(given.iter().any(|prefix| key.starts_with(prefix)));
                }
            }
        }
    }
}
