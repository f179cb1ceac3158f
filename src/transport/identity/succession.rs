//! Which clusters a cluster has replaced, and how much of each. Its configuration stores this as JSON, and its archive
//! publishes it, so that a restore reads which folder is production's.

use raftctl_raft::{ClusterId, Config, Extension, LogId};
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

use super::as_text;

/// Maximum number of marks. Each configuration entry repeats them, and a lost one only makes a restore ask.
const MARKS_MAX: usize = 128;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Succession {
    /// The newest comes last.
    pub marks: Vec<Mark>,
    /// For a copy that has left its original in place: the name of the original.
    pub copy_of: Option<String>,
}

/// Says that a cluster is replaced up to an entry. Its changes until then were kept, or given up on purpose.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    pub cluster: String,
    #[serde(with = "as_text::display")]
    pub cluster_id: ClusterId,
    pub last: Position,
    /// A later leader may have replaced the entries after this index.
    pub commit: u64,
    /// Milliseconds since 1970.
    pub made_ms: u64,
}

/// An entry of a log. Old and unreadable archives show only its index.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    pub index: u64,
    pub term: Option<u64>,
    pub check: Option<u32>,
}

impl Position {
    pub fn new(index: u64, term: Option<u64>, check: Option<u32>) -> Position {
        Position { index, term, check }
    }

    pub fn of(id: LogId, check: Option<u32>) -> Position {
        Position::new(id.index.0, Some(id.term.0), check)
    }

    /// Whether the two are different entries with one index.
    pub fn conflicts_with(self, other: Position) -> bool {
        let has_other_term = self.term.zip(other.term).is_some_and(|(own, other)| own != other);
        let has_other_check = self.check.zip(other.check).is_some_and(|(own, other)| own != other);
        self.index == other.index && (has_other_term || has_other_check)
    }
}

impl Mark {
    /// The mark for a committed entry.
    pub fn new(cluster: &str, cluster_id: ClusterId, last: Position, made_ms: u64) -> Mark {
        Mark { cluster: cluster.to_owned(), cluster_id, last, commit: last.index, made_ms }
    }

    /// Whether this committed entry is among the replaced ones.
    pub fn covers(&self, cluster_id: ClusterId, entry: Position) -> bool {
        if cluster_id != self.cluster_id || entry.index > self.last.index || entry.conflicts_with(self.last) {
            return false;
        }
        match entry.term.zip(self.last.term) {
            Some((term, last_term)) if term >= last_term => term == last_term,
            _ => entry.index <= self.commit,
        }
    }

    fn includes(&self, other: &Mark) -> bool {
        self.commit >= other.commit && self.covers(other.cluster_id, other.last)
    }
}

impl Succession {
    /// None for a cluster that has replaced nothing, or that 0.4.0 or an earlier version has created.
    pub fn of(config: &Config) -> Option<Succession> {
        serde_json::from_str(config.extension(Extension::Succession)?).ok()
    }

    pub fn text(&self) -> String {
        serde_json::to_string(self).expect("marks are plain data")
    }

    pub fn covers(&self, cluster_id: ClusterId, entry: Position) -> bool {
        self.marks.iter().any(|mark| mark.covers(cluster_id, entry))
    }

    /// An equal mark keeps its time, from which the replaced archive expires.
    pub fn add(&mut self, mark: Mark) {
        let mark = self.marks.iter().find(|known| known.includes(&mark)).cloned().unwrap_or(mark);
        self.marks.retain(|known| !mark.includes(known));
        self.marks.push(mark);
        self.marks.drain(..self.marks.len().saturating_sub(MARKS_MAX));
    }
}

/// Covers the CAs, the revocations, the declared clients and the marks. Invitations expire, and no successor has them.
pub fn access_digest(config: &Config) -> u64 {
    let revoked: Vec<_> = config.trust.revoked.iter().map(|one| (&one.name, one.issued_until_s)).collect();
    let texts = [Extension::Declarations, Extension::Succession].map(|extension| config.extension(extension));
    let json = serde_json::to_vec(&(&config.trust.authorities, revoked, texts)).expect("these are plain data");
    u64::from_be_bytes(*digest(&SHA256, &json).as_ref().first_chunk().expect("a hash has 32 bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_uncommitted_tail_covers_only_entries_of_its_own_term() {
        let at = |index, term, check| Position::new(index, Some(term), Some(check));
        let mark = Mark { commit: 10, ..Mark::new("prod", ClusterId(1), at(70, 3, 7), 0) };
        let covers = |entry| mark.covers(ClusterId(1), entry);
        assert_eq!([at(10, 1, 0), at(50, 3, 0), at(70, 3, 7)].map(covers), [true; 3]);
        assert_eq!([at(12, 4, 0), at(9, 4, 0), at(12, 2, 0), at(70, 3, 8), at(71, 3, 0)].map(covers), [false; 5]);
        assert!(!mark.covers(ClusterId(2), at(10, 1, 0)));
    }
}
