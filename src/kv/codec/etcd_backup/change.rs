//! One change of a key, as a row of the bucket `key` has it. A row proves itself: its key and its value both name the
//! revision.

use prost::Message as _;

use super::super::etcd_log::{Field, Fields};
use super::import::split_revision;
use super::{DELETION_MARK, FINISHED_COMPACTION, LeaseMessage, revision_bytes};

/// A change that etcd has applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoredChange<'a> {
    /// The revision, and the number of the change in it.
    pub at: (u64, u64),
    pub is_deletion: bool,
    /// Empty if the revision has changed nothing.
    pub key: &'a [u8],
    pub value: &'a [u8],
    /// Zero for none.
    pub lease: i64,
}

impl<'a> StoredChange<'a> {
    /// The change in a row; none for a row of another bucket, or one that is damaged.
    pub fn of(key: &[u8], value: &'a [u8]) -> Option<StoredChange<'a>> {
        let (revision, is_deletion) = split_revision(key)?;
        let at = (revision, u64::from_be_bytes(*key[9..].first_chunk()?));
        let mut change = StoredChange { at, is_deletion, key: &[], value: &[], lease: 0 };
        let (mut created, mut modified, mut version) = (0, 0, 0);
        for field in Fields(value) {
            match field? {
                (1, Field::Bytes(bytes)) => change.key = bytes,
                (2, Field::Number(number)) => created = number,
                (3, Field::Number(number)) => modified = number,
                (4, Field::Number(number)) => version = number,
                (5, Field::Bytes(bytes)) => change.value = bytes,
                (6, Field::Number(number)) => change.lease = number.cast_signed(),
                _ => return None,
            }
        }
        let is_possible = match is_deletion || change.key.is_empty() {
            true => (created, modified, version, change.value.len()) == (0, 0, 0, 0),
            false => modified == revision && (1..=revision).contains(&created) && version > 0,
        };
        is_possible.then_some(change)
    }

    /// The value of a row that deletes the key.
    pub fn only_key(&self) -> Vec<u8> {
        let mut value = Vec::new();
        prost::encoding::bytes::encode(1, &self.key.to_vec(), &mut value);
        value
    }
}

/// The key of a row that deletes a key.
pub fn deletion_key((revision, number): (u64, u64)) -> Vec<u8> {
    [&revision_bytes(revision, number)[..], &[DELETION_MARK]].concat()
}

/// The rows of the bucket `meta` that say up to which revision the changes are compacted.
pub fn meta_rows(compacted_to: u64) -> Vec<(Vec<u8>, Vec<u8>)> {
    let row = (FINISHED_COMPACTION.to_vec(), revision_bytes(compacted_to, 0).to_vec());
    if compacted_to > 0 { vec![row] } else { Vec::new() }
}

/// A lease as the bucket `lease` has it.
pub fn lease_row(id: i64, ttl_s: i64) -> (Vec<u8>, Vec<u8>) {
    (id.to_be_bytes().to_vec(), LeaseMessage { id, ttl_s, left_s: 0 }.encode_to_vec())
}
