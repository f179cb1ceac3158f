//! The newest changes, older deletions and the leases of a map as bytes. They are sections of a snapshot, each with a
//! head and a list of parts.
//!
//! ```text
//! changes   | changes at most, 8 | bytes at most, 8 | dropped to, 8 | digest, 8 | change …         oldest first
//! change    | revision, 8 | created, 8 | revision before, 8 | version, 8 | key length, 4 | value length, 4 |
//!           | key | value
//! leases    | digest, 8 | lease …                                                                 in key order
//! lease     | ttl in ms, 8 | ends at, 8 | key length, 4 | key
//! granted   | digest, 8 | lease …                                                           in the order of their ids
//! lease     | id, 8 | ttl in ms, 8 | ends at, 8 | 1 if it ends with its last key, 1
//! deletions | compacted to, 8 | complete after, 8 | digest, 8 | deletion …                               oldest first
//! deletion  | revision, 8 | key length, 4 | key
//! imported  | imported to, 8 |
//! ```
//!
//! All numbers are little-endian. A change contains the entry before it. If it created its key, there is no such entry,
//! and `NO_VALUE` stands for the length of the value. If the key had a lease, the highest bit of its length is set, and
//! the id of the lease follows the value. This module does not know how a snapshot is divided and stored.

use bytes::{Buf, BufMut};

use super::record::RECORD_PAYLOAD_BYTES_MAX;
use crate::state_machine::history::hash_of_change;
use crate::state_machine::leases::{hash_of_key, hash_with_id};
use crate::state_machine::{
    Change, Deletion, Deletions, Entry, GrantedLease, History, HistoryError, HistoryLimits, KeyValueMap, Lease,
    LeaseId, LeaseTableError, Leases, LeasesError, RestoringDeletions, RestoringHistory, RestoringLeaseTable,
    RestoringLeases,
};

pub const CHANGES_HEAD_BYTES: usize = 32;
pub const LEASES_HEAD_BYTES: usize = 8;

/// Bytes before the key of a change, and before the key of a lease.
pub const CHANGE_FIXED_BYTES: usize = 40;
pub const LEASE_FIXED_BYTES: usize = 20;

/// Bytes of a lease with an id.
pub const GRANTED_BYTES: usize = 25;

pub const DELETIONS_HEAD_BYTES: usize = 24;

/// Bytes that say up to which revision the changes come from another store.
pub const IMPORTED_BYTES: usize = 8;

/// Bytes before the key of a deletion.
pub const DELETION_FIXED_BYTES: usize = 12;

/// Mark in the length of a key with a lease, whose id follows the value.
const IS_LEASED: u32 = 1 << 31;
const LEASE_ID_BYTES: usize = 8;

/// Length that stands for a value that does not exist.
const NO_VALUE: u32 = u32::MAX;

/// Why bytes are not the changes or leases of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChangesError {
    #[error("a change or lease with a key of {key_bytes} bytes and a value of {value_bytes} bytes is above the limit")]
    TooLong { key_bytes: u32, value_bytes: u32 },
    #[error("the limits of its changes are too large for this machine")]
    Limits,
    #[error(transparent)]
    History(#[from] HistoryError),
    #[error(transparent)]
    Leases(#[from] LeasesError),
    #[error(transparent)]
    LeaseTable(#[from] LeaseTableError),
}

/// Encoded length of a key, marked if the key has a lease.
pub(super) fn marked_length(key: &[u8], lease: LeaseId) -> u32 {
    length(key) | if lease.is_none() { 0 } else { IS_LEASED }
}

/// Splits a marked length into the length of the key, and that of the lease id after its value.
pub(super) fn unmarked_length(marked: u32) -> (u32, usize) {
    (marked & !IS_LEASED, if marked & IS_LEASED == 0 { 0 } else { LEASE_ID_BYTES })
}

/// Appends the id of a lease, if there is one.
pub(super) fn put_lease_id(lease: LeaseId, out: &mut Vec<u8>) {
    if !lease.is_none() {
        out.put_i64_le(lease.0);
    }
}

/// Separates a value from the lease id after it.
pub(super) fn split_lease_id(value: &[u8], id_bytes: usize) -> (&[u8], LeaseId) {
    let (value, mut id) = value.split_at(value.len() - id_bytes);
    (value, LeaseId(id.try_get_i64_le().unwrap_or_default()))
}

/// Bytes of the encoded changes, with their head.
pub fn changes_bytes(history: &History) -> u64 {
    let of_one = |change: &Change| {
        let value_bytes = change
            .previous
            .as_ref()
            .map_or(0, |entry| entry.value().len() + if entry.lease().is_none() { 0 } else { LEASE_ID_BYTES });
        (CHANGE_FIXED_BYTES + change.key().len() + value_bytes) as u64
    };
    CHANGES_HEAD_BYTES as u64 + history.iter().map(of_one).sum::<u64>()
}

pub fn put_changes_head(history: &History, out: &mut Vec<u8>) {
    let HistoryLimits { changes_max, bytes_max } = history.limits();
    for number in [changes_max as u64, bytes_max, history.dropped_to(), history.sum()] {
        out.put_u64_le(number);
    }
}

/// Appends one change. Changes must be written in the order of `History::iter`.
pub fn put_change(change: &Change, out: &mut Vec<u8>) {
    out.put_u64_le(change.revision);
    let (history, value) = match &change.previous {
        Some(entry) => ([entry.created(), entry.revision(), entry.version()], Some(entry.value())),
        None => ([0; 3], None),
    };
    history.iter().for_each(|number| out.put_u64_le(*number));
    let lease = change.previous.as_ref().map_or(LeaseId::NONE, |entry| entry.lease());
    out.put_u32_le(marked_length(change.key(), lease));
    out.put_u32_le(value.map_or(NO_VALUE, length));
    out.put_slice(change.key());
    out.put_slice(value.unwrap_or_default());
    put_lease_id(lease, out);
}

pub fn leases_bytes(leases: &Leases) -> u64 {
    LEASES_HEAD_BYTES as u64 + leases.iter().map(|(key, _)| (LEASE_FIXED_BYTES + key.len()) as u64).sum::<u64>()
}

pub fn put_leases_head(leases: &Leases, out: &mut Vec<u8>) {
    out.put_u64_le(leases.sum());
}

/// Appends one lease. Leases must be written in the order of `Leases::iter`.
pub fn put_lease(key: &[u8], lease: Lease, out: &mut Vec<u8>) {
    out.put_u64_le(lease.ttl_ms);
    out.put_u64_le(lease.ends_ms);
    out.put_u32_le(length(key));
    out.put_slice(key);
}

/// Bytes of the encoded leases with ids, with their head.
pub fn granted_bytes(leases: &Leases) -> u64 {
    (LEASES_HEAD_BYTES + GRANTED_BYTES * leases.len()) as u64
}

/// Appends one lease with an id. These leases must be written in the order of `Leases::with_their_ids`.
pub fn put_granted(id: LeaseId, lease: GrantedLease, out: &mut Vec<u8>) {
    out.put_i64_le(id.0);
    out.put_u64_le(lease.ttl_ms);
    out.put_u64_le(lease.ends_ms);
    out.put_u8(lease.ends_with_key.into());
}

/// Bytes of the encoded deletions, with their head.
pub fn deletions_bytes(deletions: &Deletions) -> u64 {
    let of_one = |deletion: &Deletion| (DELETION_FIXED_BYTES + deletion.key().len()) as u64;
    DELETIONS_HEAD_BYTES as u64 + deletions.iter().map(of_one).sum::<u64>()
}

pub fn put_deletions_head(history: &History, deletions: &Deletions, out: &mut Vec<u8>) {
    let compacted_to = history.compacted_to();
    for number in [compacted_to, deletions.complete_after(), deletions.sum(compacted_to)] {
        out.put_u64_le(number);
    }
}

/// Appends one deletion. Deletions must be written in the order of `Deletions::iter`.
pub fn put_deletion(deletion: &Deletion, out: &mut Vec<u8>) {
    out.put_u64_le(deletion.revision);
    out.put_u32_le(length(deletion.key()));
    out.put_slice(deletion.key());
}

/// History and leases that are being restored from a snapshot.
#[derive(Debug)]
pub struct RestoringChanges {
    history: RestoringHistory,
    limits: HistoryLimits,
    history_sum: u64,
    leases: RestoringLeases,
    /// Leases with ids, in place of `leases` from entry version 5 on.
    granted: Option<RestoringLeaseTable>,
    leases_sum: u64,
    /// Deletions and their digest, from entry version 6 on.
    deletions: Option<(RestoringDeletions, u64)>,
    /// Revision up to which the changes come from another store, or zero.
    imported_to: u64,
    /// What clients written for etcd see of the history, as the numbers of `History::compaction_numbers`. From entry version 7
    /// on.
    compaction_numbers: Option<[u64; 3]>,
    /// If set, changes and leases are only hashed.
    sums: Option<Sums>,
}

/// The digests of the changes and leases that were read.
#[derive(Debug, Default)]
struct Sums {
    history: u64,
    leases: u64,
    scratch: Vec<u8>,
}

impl RestoringChanges {
    /// Begins with what `put_changes_head` wrote.
    ///
    /// # Errors
    /// Its limits are too large for this machine.
    pub fn new(mut head: &[u8]) -> Result<RestoringChanges, ChangesError> {
        let changes_max = usize::try_from(head.get_u64_le()).map_err(|_| ChangesError::Limits)?;
        let limits = HistoryLimits { changes_max, bytes_max: head.get_u64_le() };
        let history = RestoringHistory::new(limits, head.get_u64_le());
        Ok(RestoringChanges {
            history,
            limits,
            history_sum: head.get_u64_le(),
            leases: <_>::default(),
            granted: None,
            leases_sum: 0,
            deletions: None,
            imported_to: 0,
            compaction_numbers: None,
            sums: None,
        })
    }

    /// As `new`, but keeps no changes and leases. It ends with `check_digests`.
    pub(super) fn for_digests(head: &[u8]) -> Result<RestoringChanges, ChangesError> {
        let dropped_to = (&head[16..]).get_u64_le();
        Ok(RestoringChanges { sums: Some(Sums { history: dropped_to, ..Sums::default() }), ..Self::new(head)? })
    }

    pub(super) fn check_digests(self) -> Result<(), ChangesError> {
        let sums = self.sums.expect("it was made for digests");
        if sums.history != self.history_sum {
            return Err(HistoryError::Digest { stated: self.history_sum, found: sums.history }.into());
        }
        if sums.leases != self.leases_sum {
            return Err(LeaseTableError::Digest { stated: self.leases_sum, found: sums.leases }.into());
        }
        if let Some((deletions, stated)) = self.deletions {
            History::new(self.limits, 0).with_deletions(deletions, stated)?;
        }
        Ok(())
    }

    /// Takes what `put_leases_head` wrote.
    pub fn leases_head(&mut self, mut head: &[u8]) {
        self.leases_sum = head.get_u64_le();
    }

    /// Takes what `put_leases_head` wrote before leases with ids.
    pub fn granted_head(&mut self, head: &[u8]) {
        self.leases_head(head);
        self.granted = Some(RestoringLeaseTable::default());
    }

    /// Adds what `put_granted` wrote.
    ///
    /// # Errors
    /// The lease cannot follow the earlier ones.
    pub fn granted(&mut self, mut bytes: &[u8]) -> Result<(), ChangesError> {
        let id = LeaseId(bytes.get_i64_le());
        let (ttl_ms, ends_ms, ends_with_key) = (bytes.get_u64_le(), bytes.get_u64_le(), bytes.get_u8());
        let lease = GrantedLease::new(ttl_ms, ends_ms, ends_with_key != 0);
        if let Some(sums) = &mut self.sums {
            sums.leases = sums.leases.wrapping_add(hash_with_id(id, lease));
            return Ok(());
        }
        Ok(self.granted.as_mut().expect("the head comes first").push(id, lease)?)
    }

    /// Adds the whole change that `change_length` measured.
    ///
    /// # Errors
    /// The change cannot follow the earlier ones.
    pub fn change(&mut self, mut bytes: &[u8]) -> Result<(), ChangesError> {
        let revision = bytes.get_u64_le();
        let history = [bytes.get_u64_le(), bytes.get_u64_le(), bytes.get_u64_le()];
        let ((key_bytes, id_bytes), value_bytes) = (unmarked_length(bytes.get_u32_le()), bytes.get_u32_le());
        let (key, value) = bytes.split_at(key_bytes as usize);
        let (value, lease) = split_lease_id(value, id_bytes);
        let previous = (value_bytes != NO_VALUE).then_some((history, value));
        if previous.is_none() && (history != [0; 3] || id_bytes > 0) {
            return Err(HistoryError::Content { number: self.history.len() as u64 + 1 }.into());
        }
        if let Some(sums) = &mut self.sums {
            let previous = previous.map_or(0, |_| Entry::hash_of(&mut sums.scratch, history, key, value, lease));
            sums.history = sums.history.wrapping_add(hash_of_change(revision, key, previous));
            return Ok(());
        }
        Ok(self.history.push_leased(revision, key, previous, lease)?)
    }

    /// Adds the whole lease that `keyed_length` measured.
    ///
    /// # Errors
    /// The lease cannot follow the earlier ones.
    pub fn lease(&mut self, mut bytes: &[u8]) -> Result<(), ChangesError> {
        let lease = Lease { ttl_ms: bytes.get_u64_le(), ends_ms: bytes.get_u64_le() };
        if let Some(sums) = &mut self.sums {
            let hash = hash_of_key(&bytes[4..], GrantedLease::new(lease.ttl_ms, lease.ends_ms, true));
            sums.leases = sums.leases.wrapping_add(hash);
            return Ok(());
        }
        Ok(self.leases.push(&bytes[4..], lease)?)
    }

    /// Takes what `put_deletions_head` wrote.
    pub fn deletions_head(&mut self, mut head: &[u8]) {
        let restoring = RestoringDeletions::new(head.get_u64_le(), head.get_u64_le());
        self.deletions = Some((restoring, head.get_u64_le()));
    }

    /// Adds the whole deletion that `keyed_length` measured.
    ///
    /// # Errors
    /// The deletion cannot follow the earlier ones.
    pub fn deletion(&mut self, mut bytes: &[u8]) -> Result<(), ChangesError> {
        let revision = bytes.get_u64_le();
        let (deletions, _) = self.deletions.as_mut().expect("the head comes first");
        Ok(deletions.push(revision, &bytes[4..])?)
    }

    /// Takes the value of `History::imported_to`.
    pub fn imported(&mut self, mut bytes: &[u8]) {
        self.imported_to = bytes.get_u64_le();
    }

    /// Takes the numbers of `History::compaction_numbers`.
    pub fn compaction_numbers(&mut self, numbers: [u64; 3]) {
        self.compaction_numbers = Some(numbers);
    }

    /// `map` with the history and leases that were read.
    ///
    /// # Errors
    /// They belong to another map, or do not have the stated digests.
    pub fn finish(self, map: KeyValueMap) -> Result<KeyValueMap, ChangesError> {
        let mut history = self.history.finish(&map, self.history_sum)?.with_import(self.imported_to);
        if let Some((deletions, stated)) = self.deletions {
            history = history.with_deletions(deletions, stated)?;
        }
        if let Some(numbers) = self.compaction_numbers {
            history = history.with_compaction_numbers(numbers);
        }
        let history = history.within_limits()?;
        let leases = match self.granted {
            Some(granted) => granted.finish(&map, self.leases_sum)?,
            None => self.leases.finish(&map, self.leases_sum)?,
        };
        Ok(map.with_restored(history, leases))
    }
}

/// Length of the change that begins with the fixed part `head`.
///
/// # Errors
/// The change is above the limit.
pub fn change_length(head: &[u8]) -> Result<usize, ChangesError> {
    let ((key_bytes, id_bytes), value_bytes) =
        (unmarked_length((&head[32..]).get_u32_le()), (&head[36..]).get_u32_le());
    let value_length = if value_bytes == NO_VALUE { 0 } else { value_bytes };
    if key_bytes > RECORD_PAYLOAD_BYTES_MAX || value_length > RECORD_PAYLOAD_BYTES_MAX {
        return Err(ChangesError::TooLong { key_bytes, value_bytes });
    }
    Ok(CHANGE_FIXED_BYTES + key_bytes as usize + value_length as usize + id_bytes)
}

/// Length of the lease or deletion that begins with the fixed part `head`, which ends with the length of the key.
///
/// # Errors
/// The key is above the limit.
pub fn keyed_length(head: &[u8]) -> Result<usize, ChangesError> {
    let key_bytes = (&head[head.len() - 4..]).get_u32_le();
    if key_bytes > RECORD_PAYLOAD_BYTES_MAX {
        return Err(ChangesError::TooLong { key_bytes, value_bytes: 0 });
    }
    Ok(head.len() + key_bytes as usize)
}

pub(super) fn length(bytes: &[u8]) -> u32 {
    u32::try_from(bytes.len()).expect("keys and values are far below 4 GiB")
}
