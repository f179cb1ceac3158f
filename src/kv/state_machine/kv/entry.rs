//! A key with its value and revisions in one allocation, which is never a slice of a larger buffer.
//!
//! ```text
//! in memory | created, 4 | revision, 4 | version, 4 | hash, 8  | key length, 4 | key | value | lease, 8 | upper, 12 |
//! as hashed | created, 8 | revision, 8 | version, 8 | zeros, 8 | key length, 4 | key | value | lease, 8 |
//! ```
//!
//! Flags in the key length say whether `lease` and `upper` exist. `upper` holds the upper halves of the first three
//! numbers, unless all of them are zero. The hashed form is part of the format, because digests depend on it.

use rapidhash::v3::rapidhash_v3;
use triomphe::Arc;

use super::super::command::Current;
use super::super::requests::LeaseId;

const CREATED_AT: usize = 0;
const REVISION_AT: usize = 4;
const VERSION_AT: usize = 8;
const HASH_AT: usize = 12;
const KEY_LENGTH_AT: usize = 20;
const KEY_AT: usize = 24;
const UPPER_BYTES: usize = 12;
const LEASE_BYTES: usize = 8;

const IS_LEASED: u32 = 1 << 31;
/// Never set in the hashed form.
const HAS_UPPER: u32 = 1 << 30;

/// One key with its value and history, in one shared allocation; cloning it is cheap.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry(Arc<[u8]>);

impl Entry {
    pub fn key(&self) -> &[u8] {
        &self.0[KEY_AT..self.value_at()]
    }

    pub fn value(&self) -> &[u8] {
        &self.0[self.value_at()..self.value_end()]
    }

    /// The lease of the key; none before entry version 5, when leases have no ids.
    pub fn lease(&self) -> LeaseId {
        match self.0[self.value_end()..self.content_end()].first_chunk() {
            Some(id) => LeaseId(i64::from_le_bytes(*id)),
            None => LeaseId::NONE,
        }
    }

    /// Index of the entry that created the key.
    pub fn created(&self) -> u64 {
        self.number(CREATED_AT)
    }

    /// Index of the entry that last changed the key.
    pub fn revision(&self) -> u64 {
        self.number(REVISION_AT)
    }

    /// Number of writes of the key since it was created, including the first one.
    pub fn version(&self) -> u64 {
        self.number(VERSION_AT)
    }

    pub fn build(scratch: &mut Vec<u8>, history: [u64; 3], key: &[u8], value: &[u8]) -> Entry {
        Entry::restored(scratch, history, key, value, LeaseId::NONE)
    }

    /// A copy of the entry with this lease in place of its own.
    pub(crate) fn with_lease(&self, scratch: &mut Vec<u8>, lease: LeaseId) -> Entry {
        let history = [self.created(), self.revision(), self.version()];
        Entry::restored(scratch, history, self.key(), self.value(), lease)
    }

    /// A copy with this value in place of its own.
    #[must_use]
    pub fn with_value(&self, scratch: &mut Vec<u8>, value: &[u8]) -> Entry {
        let history = [self.created(), self.revision(), self.version()];
        Entry::restored(scratch, history, self.key(), value, self.lease())
    }

    /// Builds an entry from all its parts.
    pub(crate) fn restored(
        scratch: &mut Vec<u8>,
        history: [u64; 3],
        key: &[u8],
        value: &[u8],
        lease: LeaseId,
    ) -> Entry {
        let hash = Entry::hash_of(scratch, history, key, value, lease);

        // The shorter head overwrites the end of the hashed one, so key and value need not move.
        let [created, revision, version] = history;
        let head = &mut scratch[UPPER_BYTES..UPPER_BYTES + KEY_AT];
        head[CREATED_AT..REVISION_AT].copy_from_slice(&(created as u32).to_le_bytes());
        head[REVISION_AT..VERSION_AT].copy_from_slice(&(revision as u32).to_le_bytes());
        head[VERSION_AT..HASH_AT].copy_from_slice(&(version as u32).to_le_bytes());
        head[HASH_AT..KEY_LENGTH_AT].copy_from_slice(&hash.to_le_bytes());
        if (created | revision | version) > u64::from(u32::MAX) {
            head[KEY_LENGTH_AT..].copy_from_slice(&(marked_length(key, lease) | HAS_UPPER).to_le_bytes());
            scratch.extend_from_slice(history.map(|number| ((number >> 32) as u32).to_le_bytes()).as_flattened());
        }
        let entry = Entry(Arc::from(&scratch[UPPER_BYTES..]));
        // Otherwise each copy of the map would copy the last value.
        scratch.clear();
        entry
    }

    /// The hash of an entry with these parts. Leaves the hashed form in `scratch`.
    #[inline]
    pub(crate) fn hash_of(scratch: &mut Vec<u8>, history: [u64; 3], key: &[u8], value: &[u8], lease: LeaseId) -> u64 {
        assert!(key.len() < HAS_UPPER as usize, "keys are far below 1 GiB");
        let key_length = marked_length(key, lease);
        let mut hashed_head = [0; UPPER_BYTES + KEY_AT];
        for (at, number) in history.iter().enumerate() {
            hashed_head[at * 8..at * 8 + 8].copy_from_slice(&number.to_le_bytes());
        }
        hashed_head[UPPER_BYTES + KEY_LENGTH_AT..].copy_from_slice(&key_length.to_le_bytes());
        scratch.clear();
        scratch.reserve(hashed_head.len() + key.len() + value.len() + LEASE_BYTES + UPPER_BYTES);
        scratch.extend_from_slice(&hashed_head);
        scratch.extend_from_slice(key);
        scratch.extend_from_slice(value);
        if !lease.is_none() {
            scratch.extend_from_slice(&lease.0.to_le_bytes());
        }
        rapidhash_v3(scratch)
    }

    /// Whether the stated lengths fit the allocation. If damage has changed them, other methods may panic.
    pub(super) fn is_well_formed(&self) -> bool {
        let bytes_if = |flag: u32, bytes: usize| if self.has_flag(flag) { bytes } else { 0 };
        self.0.len() >= KEY_AT
            && self.value_at() + bytes_if(IS_LEASED, LEASE_BYTES) + bytes_if(HAS_UPPER, UPPER_BYTES) <= self.0.len()
    }

    /// The difference between the stored hash and that of the present bytes: zero for an intact entry.
    pub(super) fn hash_error(&self, scratch: &mut Vec<u8>) -> u64 {
        let history = [self.created(), self.revision(), self.version()];
        self.hash().wrapping_sub(Entry::hash_of(scratch, history, self.key(), self.value(), self.lease()))
    }

    /// A copy with the same stored hash, and another last bit of the value, so that a number stays a number. None for an
    /// empty value.
    pub(super) fn with_changed_bit(&self) -> Option<Entry> {
        let mut bytes = self.0.to_vec();
        *bytes[self.value_at()..self.value_end()].last_mut()? ^= 1;
        Some(Entry(Arc::from(&bytes[..])))
    }

    pub(super) fn to_current(&self) -> Current {
        Current { value: self.value().to_vec(), revision: self.revision(), version: self.version() }
    }

    #[inline]
    fn value_at(&self) -> usize {
        KEY_AT + (self.word(KEY_LENGTH_AT) & !(IS_LEASED | HAS_UPPER)) as usize
    }

    #[inline]
    fn value_end(&self) -> usize {
        self.content_end() - if self.has_flag(IS_LEASED) { LEASE_BYTES } else { 0 }
    }

    #[inline]
    fn content_end(&self) -> usize {
        self.0.len() - if self.has_flag(HAS_UPPER) { UPPER_BYTES } else { 0 }
    }

    #[inline]
    fn has_flag(&self, flag: u32) -> bool {
        self.word(KEY_LENGTH_AT) & flag != 0
    }

    #[inline]
    fn word(&self, at: usize) -> u32 {
        u32::from_le_bytes(*self.0[at..].first_chunk().expect("the field is within the entry"))
    }

    #[inline]
    fn number(&self, at: usize) -> u64 {
        let upper = if self.has_flag(HAS_UPPER) { self.word(self.content_end() + at) } else { 0 };
        (u64::from(upper) << 32) | u64::from(self.word(at))
    }

    /// Bytes of key and value, and of the lease id if there is one. Part of the format: the history's limits count it.
    #[inline]
    pub(in super::super) fn content_bytes(&self) -> u64 {
        (self.content_end() - KEY_AT) as u64
    }

    /// The whole allocation, for prefetching.
    #[inline]
    pub(super) fn stored_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Reads one byte from each of the first eight cache lines of the entry, so that the processor fetches them.
    pub(in super::super) fn prefetch(&self) -> u8 {
        self.0.iter().step_by(64).take(8).fold(0, |all, byte| all | byte)
    }

    /// Hash of everything else in the entry.
    pub fn hash(&self) -> u64 {
        u64::from_le_bytes(*self.0[HASH_AT..].first_chunk().expect("the field is within the entry"))
    }
}

#[inline]
fn marked_length(key: &[u8], lease: LeaseId) -> u32 {
    key.len() as u32 | if lease.is_none() { 0 } else { IS_LEASED }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_changed_bit_of_an_entry_is_found_without_a_panic() {
        for (created, lease) in [(1, LeaseId::NONE), (1 << 40, LeaseId(7))] {
            let entry = Entry::restored(&mut Vec::new(), [created, created, 1], b"key", b"a longer value", lease);
            for bit in 0..8 * entry.0.len() {
                let mut bytes = entry.0.to_vec();
                bytes[bit / 8] ^= 1 << (bit % 8);
                let changed = Entry(Arc::from(&bytes[..]));
                assert!(!changed.is_well_formed() || changed.hash_error(&mut Vec::new()) != 0, "bit {bit}");
            }
        }
    }

    #[test]
    fn numbers_of_any_size_are_kept_and_change_neither_the_hashed_form_nor_the_counted_size() {
        let edge = u64::from(u32::MAX);
        for history in
            [[1, 2, 3], [edge; 3], [edge + 1, 2, 3], [1, edge + 1, 3], [1, 2, edge + 1], [5 << 40, u64::MAX, 7 << 32]]
        {
            for (lease, flag, id) in [(LeaseId::NONE, 0, &[][..]), (LeaseId(-1), 128, &[255; 8][..])] {
                let entry = Entry::restored(&mut Vec::new(), history, b"key", b"value", lease);
                assert_eq!([entry.created(), entry.revision(), entry.version()], history);
                assert_eq!((entry.key(), entry.value(), entry.lease()), (&b"key"[..], &b"value"[..], lease));
                assert_eq!(entry.content_bytes(), 8 + id.len() as u64);
                let numbers = history.map(u64::to_le_bytes).concat();
                let hashed = [&numbers[..], &[0; 8], &[3, 0, 0, flag], b"keyvalue", id].concat();
                assert_eq!(entry.hash(), rapidhash_v3(&hashed));
            }
        }
    }
}
