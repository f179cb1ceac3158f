//! Deletions that are older than the changes in `history`: which keys, and when. The map does not list deleted keys, so
//! without this record a watcher that resumes from before those changes could miss deletions.
//!
//! Part of the replicated state from entry version 6 on. There are at most as many deletions as the limit on changes
//! allows. A clone takes constant time, whatever the number of deletions.

use imbl::Vector;
use rapidhash::v3::rapidhash_v3;
use triomphe::Arc;

use super::history::{HistoryError, HistoryLimits};

/// First entry version with this record, and with settings for how much of the past is kept.
pub const ENTRY_VERSION_OF_DELETIONS: u16 = 6;

/// Maximum number and size of the recorded deletions. Smaller limits on changes also reduce these. Part of the format.
const DELETIONS_MAX: usize = 64 * 1024;
const DELETIONS_BYTES_MAX: u64 = 8 << 20;

/// Overhead of one deletion, in bytes, which counts in addition to its key.
const DELETION_BYTES: u64 = 32;

/// Divisor of the byte limit of changes that gives the byte limit of deletions.
const BYTES_PART: u64 = 4;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Deletion {
    /// Index of the entry that deleted the key.
    pub revision: u64,
    key: Arc<[u8]>,
    /// Hash of the two fields above.
    hash: u64,
}

/// Deletions that are older than the changes in `history`.
#[derive(Clone, Debug)]
pub struct Deletions {
    /// Oldest first. A revision is kept or dropped as a whole.
    list: Vector<Deletion>,
    bytes: u64,
    complete_after: u64,
}

fn hash_of(revision: u64, key: &[u8]) -> u64 {
    rapidhash_v3([revision, rapidhash_v3(key)].map(u64::to_le_bytes).as_flattened())
}

impl Deletion {
    fn new(revision: u64, key: &[u8]) -> Deletion {
        Deletion { revision, key: Arc::from(key), hash: hash_of(revision, key) }
    }

    pub fn key(&self) -> &[u8] {
        &self.key
    }

    fn bytes(&self) -> u64 {
        DELETION_BYTES + self.key.len() as u64
    }
}

impl Deletions {
    /// An empty record, complete after this revision.
    pub(super) fn new(complete_after: u64) -> Deletions {
        Deletions { list: Vector::new(), bytes: 0, complete_after }
    }

    /// Revision after which every deletion is either here or among the kept changes.
    pub fn complete_after(&self) -> u64 {
        self.complete_after
    }

    pub fn len(&self) -> usize {
        self.list.len()
    }

    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Size of all deletions with their overhead, in bytes.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// All of them, oldest first.
    pub fn iter(&self) -> impl Iterator<Item = &Deletion> {
        self.list.iter()
    }

    /// Records a deletion. Revisions must not decrease.
    #[cold]
    pub(super) fn push(&mut self, revision: u64, key: &[u8], limits: &HistoryLimits) {
        if revision <= self.complete_after {
            return;
        }
        let deletion = Deletion::new(revision, key);
        self.bytes += deletion.bytes();
        self.list.push_back(deletion);
        self.trim(limits);
    }

    /// Drops the oldest revisions, each as a whole, until the limits hold.
    pub(super) fn trim(&mut self, limits: &HistoryLimits) {
        let count_max = limits.changes_max.min(DELETIONS_MAX);
        let bytes_max = (limits.bytes_max / BYTES_PART).min(DELETIONS_BYTES_MAX);
        while self.list.len() > count_max || self.bytes > bytes_max {
            let Some(oldest) = self.list.front().map(|oldest| oldest.revision) else { return };
            self.complete_after = oldest;
            while let Some(deletion) = self.list.front().filter(|deletion| deletion.revision == oldest) {
                self.bytes -= deletion.bytes();
                self.list.pop_front();
            }
        }
    }

    pub(super) fn are_intact(&self) -> bool {
        self.iter().all(|deletion| deletion.hash == hash_of(deletion.revision, &deletion.key))
    }

    /// Digest of the whole record, and of the revision up to which the past is compacted.
    pub fn sum(&self, compacted_to: u64) -> u64 {
        let first = self.complete_after.rotate_left(32) ^ compacted_to;
        self.iter().fold(first, |sum, deletion| sum.wrapping_add(deletion.hash))
    }
}

/// A record that is being restored from a snapshot.
#[derive(Debug)]
pub struct RestoringDeletions {
    deletions: Deletions,
    compacted_to: u64,
}

impl RestoringDeletions {
    /// `compacted_to` is the value of `History::compacted_to`.
    pub fn new(compacted_to: u64, complete_after: u64) -> RestoringDeletions {
        RestoringDeletions { deletions: Deletions::new(complete_after), compacted_to }
    }

    /// Adds the next deletion.
    ///
    /// # Errors
    /// It is out of order.
    pub fn push(&mut self, revision: u64, key: &[u8]) -> Result<(), HistoryError> {
        let last =
            self.deletions.list.back().map_or(self.deletions.complete_after.saturating_add(1), |last| last.revision);
        if revision < last {
            return Err(HistoryError::Order { number: self.deletions.len() as u64 + 1 });
        }
        let deletion = Deletion::new(revision, key);
        self.deletions.bytes += deletion.bytes();
        self.deletions.list.push_back(deletion);
        Ok(())
    }

    /// The record, and the revision up to which the past is compacted. Both must match the digest `stated`, and the
    /// record must be within the limits.
    pub(super) fn finish(mut self, limits: &HistoryLimits, stated: u64) -> Result<(Deletions, u64), HistoryError> {
        let found = self.deletions.sum(self.compacted_to);
        if found != stated {
            return Err(HistoryError::Digest { stated, found });
        }
        let count = self.deletions.len();
        self.deletions.trim(limits);
        if self.deletions.len() != count {
            return Err(HistoryError::TooMany);
        }
        Ok((self.deletions, self.compacted_to))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_record_has_the_newest_deletions_in_whole_revisions() {
        let limits = HistoryLimits { changes_max: 4, bytes_max: 1 << 20 };
        let mut deletions = Deletions::new(2);
        let push = |deletions: &mut Deletions, revision: u64, count: u8| {
            (0..count).for_each(|key| deletions.push(revision, &[key], &limits));
            let revisions = deletions.iter().map(|deletion| deletion.revision).collect::<Vec<_>>();
            (deletions.complete_after(), revisions)
        };
        assert_eq!(push(&mut deletions, 2, 1), (2, vec![]), "the record begins after revision 2");
        assert_eq!(push(&mut deletions, 5, 2), (2, vec![5, 5]));
        assert_eq!(push(&mut deletions, 7, 2), (2, vec![5, 5, 7, 7]));
        let before = deletions.clone();
        assert_eq!(push(&mut deletions, 8, 1), (5, vec![7, 7, 8]));
        assert_eq!(push(&mut deletions, 9, 9), (9, vec![]), "too many for one revision");
        assert_eq!((deletions.bytes(), before.len()), (0, 4));
        let tight = HistoryLimits { changes_max: 4, bytes_max: 4 * 2 * (DELETION_BYTES + 1) };
        let mut deletions = Deletions::new(0);
        (1..=3).for_each(|revision| deletions.push(revision, b"k", &tight));
        assert_eq!((deletions.complete_after(), deletions.len()), (1, 2), "bytes have a bound, too");
    }
}
