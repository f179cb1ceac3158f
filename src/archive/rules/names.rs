//! The names of objects. A name determines the content, so two uploaders never disagree about an object.

use core::fmt;

use super::chain::Point;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Name {
    Head,
    Log(Log),
    /// A part of a snapshot file, counted from 0.
    Part(Snapshot, u64),
    Split(Split),
    Untrusted(Untrusted),
}

/// A place in the alphabetical list of names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Place {
    Start,
    /// The log objects that begin with this entry.
    Log(u64),
    /// The snapshots that end with this entry.
    Snapshot(u64),
    /// The notes, which begin with those about splits.
    Splits,
}

/// The note of a leader that has found another history in its archive. The object is empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Split {
    pub found_ms: u64,
    /// The entry up to which the archive had that leader's history, or 0 if the leader knows none.
    pub last: u64,
}

/// The note of a node that was outvoted after it had uploaded the snapshot with these numbers. The object is empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Untrusted {
    pub last: u64,
    pub since_ms: u64,
}

/// Consecutive committed records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Log {
    pub last: u64,
    pub first: u64,
    /// Every write that was acknowledged before this time is among the entries up to `last`.
    pub until_ms: u64,
    pub bytes: u64,
    /// How often its records have been merged.
    pub level: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Snapshot {
    pub last: u64,
    /// A time by which its last entry was committed.
    pub since_ms: u64,
    /// The checksum of that entry.
    pub check: u32,
    pub digest: u64,
    pub bytes: u64,
    pub parts: u64,
}

impl Snapshot {
    pub fn names(self) -> impl Iterator<Item = Name> {
        (0..self.parts).map(move |part| Name::Part(self, part))
    }

    /// The note that keeps this snapshot from being used.
    pub fn note(&self) -> Untrusted {
        Untrusted { last: self.last, since_ms: self.since_ms }
    }

    pub fn point(&self) -> Point {
        (self.last, self.check)
    }
}

impl Name {
    /// None for the files of others.
    pub fn parse(text: &str) -> Option<Name> {
        let mut words = text.split('-');
        let kind = words.next()?;
        let numbers: Vec<u64> = words.map(|word| word.parse().ok()).collect::<Option<_>>()?;
        let name = match (kind, &numbers[..]) {
            ("head", []) => Name::Head,
            ("log", &[first, last, until_ms, bytes, level]) if 0 < first && first <= last && last < u64::MAX => {
                Name::Log(Log { last, first, until_ms, bytes, level })
            }
            ("snapshot", &[last, since_ms, check, digest, bytes, parts, part]) if part < parts && last < u64::MAX => {
                Name::Part(Snapshot { last, since_ms, check: check.try_into().ok()?, digest, bytes, parts }, part)
            }
            ("split", &[found_ms, last]) => Name::Split(Split { found_ms, last }),
            ("untrusted", &[last, since_ms]) => Name::Untrusted(Untrusted { last, since_ms }),
            _ => return None,
        };
        (name.to_string() == text).then_some(name)
    }

    pub fn log(&self) -> Option<Log> {
        if let Name::Log(log) = self { Some(*log) } else { None }
    }

    /// Its last entry, or 0 if it has no entries.
    pub fn last(&self) -> u64 {
        match self {
            Name::Head | Name::Split(_) | Name::Untrusted(_) => 0,
            Name::Log(log) => log.last,
            Name::Part(snapshot, _) => snapshot.last,
        }
    }

    pub fn place(&self) -> Place {
        match self {
            Name::Head => Place::Start,
            Name::Log(log) => Place::Log(log.first),
            Name::Part(snapshot, _) => Place::Snapshot(snapshot.last),
            Name::Split(_) | Name::Untrusted(_) => Place::Splits,
        }
    }

    /// Roughly the size of the object.
    pub fn bytes(&self) -> u64 {
        match self {
            Name::Head | Name::Split(_) | Name::Untrusted(_) => 0,
            Name::Log(log) => log.bytes,
            Name::Part(snapshot, _) => snapshot.bytes / snapshot.parts,
        }
    }

    /// Whether no state from `snapshot` on needs this object.
    pub fn is_replaced_by(&self, snapshot: &Snapshot) -> bool {
        match self {
            Name::Head => false,
            Name::Log(log) => log.last < snapshot.last,
            Name::Part(own, _) => own < snapshot,
            Name::Untrusted(note) => note.last < snapshot.last,
            Name::Split(split) => split.found_ms < snapshot.since_ms,
        }
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Name::Head => f.write_str("head"),
            Name::Log(Log { last, first, until_ms, bytes, level }) => {
                write!(f, "log-{first:020}-{last:020}-{until_ms}-{bytes}-{level}")
            }
            Name::Part(Snapshot { last, since_ms, check, digest, bytes, parts }, part) => {
                write!(f, "snapshot-{last:020}-{since_ms}-{check}-{digest}-{bytes}-{parts}-{part}")
            }
            Name::Split(Split { found_ms, last }) => write!(f, "split-{found_ms}-{last:020}"),
            Name::Untrusted(Untrusted { last, since_ms }) => write!(f, "untrusted-{last:020}-{since_ms}"),
        }
    }
}

/// The text with which the names at this place begin.
impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Place::Start => Ok(()),
            Place::Log(first) => write!(f, "log-{first:020}"),
            Place::Snapshot(last) => write!(f, "snapshot-{last:020}"),
            Place::Splits => f.write_str("split"),
        }
    }
}
