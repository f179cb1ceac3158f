//! Leases: keys that are deleted without a request, and the log time at which that happens (R110).
//!
//! Log time never runs faster than a real clock, so a key stays at least as long as its lease says. Before entry
//! version 5 a lease belongs to one key. From then on a lease has an id and any number of keys: the entry of a key
//! names its lease, and this table lists the keys of each lease, so that they can be deleted together. A clone is a
//! snapshot and costs the same whatever the table holds.

use core::ops::Bound;

use imbl::{OrdMap, OrdSet};
use rapidhash::v3::rapidhash_v3;

use super::key::Key;
use super::kv::KeyValueMap;
use super::requests::LeaseId;

mod verification;

/// Longest lease of a single key, in milliseconds: 366 days. A longer one is shortened to this.
pub const LEASE_MS_MAX: u64 = 366 * 24 * 3_600_000;

/// Checks the TTL of a single key before it is sent. Stored entries may have any, so applying one refuses none.
///
/// # Errors
/// The key would expire earlier than requested.
pub fn check_key_ttl(ttl_ms: u64) -> Result<u64, String> {
    match ttl_ms {
        ..=LEASE_MS_MAX => Ok(ttl_ms),
        _ => Err(format!("the TTL of a key can be at most 366 days ({LEASE_MS_MAX} ms), not {ttl_ms} ms")),
    }
}

/// Memory that a key with a lease takes here, in addition to a copy of its name.
pub(crate) const LEASED_KEY_BYTES: u64 = 150;

/// Duration and end of a key's lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Lease {
    /// Duration that the client asked for.
    pub ttl_ms: u64,
    /// Log time at which the key is overdue.
    pub ends_ms: u64,
}

/// A lease that was granted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GrantedLease {
    /// The time to live that was granted.
    pub ttl_ms: u64,
    /// Log time at which it is overdue.
    pub ends_ms: u64,
    /// Whether the command `lease` granted it for a key. Such a lease ends with its last key.
    pub ends_with_key: bool,
}

/// All leases as of one log index.
#[derive(Clone, Debug, Default)]
pub struct Leases {
    /// Leases by their keys, before entry version 5.
    of_keys: Table<Key>,
    /// Leases by their ids, from entry version 5 on.
    by_id: Table<LeaseId>,
    /// The keys of each lease with an id.
    keys: OrdSet<(LeaseId, Key)>,
    /// Approximate memory of `keys`.
    memory_bytes: u64,
    have_ids: bool,
}

/// Leases by their names, which are keys or ids, and in the order of their ends.
#[derive(Clone, Debug)]
struct Table<N: Ord> {
    by_name: OrdMap<N, GrantedLease>,
    by_end: OrdSet<(u64, N)>,
    /// Sum of the hashes of all leases.
    sum: u64,
}

impl GrantedLease {
    pub(crate) fn new(ttl_ms: u64, ends_ms: u64, ends_with_key: bool) -> GrantedLease {
        GrantedLease { ttl_ms, ends_ms, ends_with_key }
    }
}

impl From<GrantedLease> for Lease {
    fn from(lease: GrantedLease) -> Lease {
        Lease { ttl_ms: lease.ttl_ms, ends_ms: lease.ends_ms }
    }
}

impl Leases {
    /// An empty table in which leases have ids.
    pub(super) fn with_ids() -> Leases {
        Leases { have_ids: true, ..Leases::default() }
    }

    pub fn len(&self) -> usize {
        self.of_keys.by_name.len() + self.by_id.by_name.len()
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub(super) fn memory_bytes(&self) -> u64 {
        self.memory_bytes
    }

    /// The lease of a key. If leases have ids, this searches all leases, and `Entry::lease` is faster.
    pub fn get(&self, key: &[u8]) -> Option<Lease> {
        let own = self.of_keys.by_name.get(&Key::new(key)).copied().map(Lease::from);
        own.or_else(|| self.iter().find(|(found, _)| found == key).map(|(_, lease)| lease))
    }

    /// The log time at which the next lease is overdue.
    pub fn next_end_ms(&self) -> Option<u64> {
        self.of_keys.next_end_ms().or_else(|| self.by_id.next_end_ms())
    }

    /// Sum of the hashes of all leases: equal tables have equal sums.
    pub fn sum(&self) -> u64 {
        self.of_keys.sum.wrapping_add(self.by_id.sum)
    }

    /// All keys with a lease, in key order.
    pub fn iter(&self) -> impl Iterator<Item = (Vec<u8>, Lease)> {
        let by_id = self.keys.iter().filter_map(|(id, key)| Some((key, self.by_id.by_name.get(id)?)));
        let mut keys: Vec<(&Key, &GrantedLease)> = by_id.collect();
        keys.sort_unstable_by_key(|(key, _)| *key);
        self.of_keys.by_name.iter().chain(keys).map(|(key, lease)| (key.to_bytes(), (*lease).into()))
    }

    /// Whether leases have ids: from entry version 5 on.
    #[inline]
    pub fn have_ids(&self) -> bool {
        self.have_ids
    }

    /// The lease with this id.
    pub fn lease(&self, id: LeaseId) -> Option<GrantedLease> {
        self.by_id.by_name.get(&id).copied()
    }

    /// All leases in the order of their ids; none before entry version 5.
    pub fn with_their_ids(&self) -> impl Iterator<Item = (LeaseId, GrantedLease)> {
        self.by_id.by_name.iter().map(|(id, lease)| (*id, *lease))
    }

    /// As `with_their_ids`, from this id on.
    pub fn starting_at(&self, first: LeaseId) -> impl Iterator<Item = (LeaseId, GrantedLease)> {
        self.by_id.by_name.range(first..).map(|(id, lease)| (*id, *lease))
    }

    /// The keys of a lease, in their order.
    pub fn keys_of(&self, id: LeaseId) -> impl Iterator<Item = Vec<u8>> {
        let first = Bound::Included((id, Key::new(b"")));
        let own = self.keys.range((first, Bound::Unbounded)).take_while(move |(of, _)| *of == id);
        own.map(|(_, key)| key.to_bytes())
    }

    /// Leases with ids that are overdue at `now_ms`, in the order of their ends.
    pub(super) fn overdue(&self, now_ms: u64) -> impl Iterator<Item = LeaseId> {
        self.by_id.overdue(now_ms).copied()
    }

    /// Keys with a lease of their own that are overdue at `now_ms`, in the order of their ends.
    pub(super) fn overdue_keys(&self, now_ms: u64) -> impl Iterator<Item = Vec<u8>> {
        self.of_keys.overdue(now_ms).map(Key::to_bytes)
    }

    /// Whether the command `lease` has granted this lease for a key, and it has no other key.
    pub(super) fn is_of_one_key(&self, id: LeaseId) -> bool {
        self.lease(id).is_some_and(|lease| lease.ends_with_key) && self.keys_of(id).nth(1).is_none()
    }

    /// The lowest id from `first` on that no lease has.
    pub(super) fn free_id(&self, first: LeaseId) -> LeaseId {
        let taken = self.by_id.by_name.range((Bound::Included(first), Bound::Unbounded)).map(|(id, _)| *id);
        let is_next = |(free, id): &(i64, LeaseId)| free == &id.0;
        LeaseId((first.0..).zip(taken).take_while(is_next).last().map_or(first.0, |(last, _)| last.saturating_add(1)))
    }

    /// Sets or ends the lease of a single key, before entry version 5.
    pub(super) fn set_of_key(&mut self, key: &[u8], lease: Option<GrantedLease>) {
        self.of_keys.set(Key::new(key), lease, |lease| hash_of_key(key, lease));
    }

    /// Grants or replaces a lease; its keys stay.
    pub(super) fn grant(&mut self, id: LeaseId, lease: GrantedLease) {
        self.by_id.set(id, Some(lease), |lease| hash_with_id(id, lease));
    }

    /// Ends a lease, which must have no keys any more.
    pub(super) fn end(&mut self, id: LeaseId) {
        self.by_id.set(id, None, |lease| hash_with_id(id, lease));
        // After damage, the two tables may name different ends. The row that is left would stay overdue for ever.
        if self.by_id.by_end.get_min().is_some_and(|(_, next)| *next == id) {
            self.by_id.by_end.remove_min();
        }
    }

    pub(super) fn attach(&mut self, id: LeaseId, key: &[u8]) {
        if !id.is_none() && self.keys.insert((id, Key::new(key))).is_none() {
            self.memory_bytes += LEASED_KEY_BYTES + key.len() as u64;
        }
    }

    /// Removes a key from the lease with this id. Before entry version 5, ends the key's own lease. A lease that was
    /// granted for a key ends with its last key.
    pub(super) fn detach(&mut self, id: LeaseId, key: &[u8]) {
        if !self.have_ids {
            return self.set_of_key(key, None);
        }
        if id.is_none() || self.keys.remove(&(id, Key::new(key))).is_none() {
            return;
        }
        self.memory_bytes = self.memory_bytes.saturating_sub(LEASED_KEY_BYTES + key.len() as u64);
        if self.lease(id).is_some_and(|lease| lease.ends_with_key) && self.keys_of(id).next().is_none() {
            self.end(id);
        }
    }
}

impl<N: Clone + Ord> Default for Table<N> {
    fn default() -> Table<N> {
        Table { by_name: OrdMap::new(), by_end: OrdSet::new(), sum: 0 }
    }
}

impl<N: Clone + Ord> Table<N> {
    fn next_end_ms(&self) -> Option<u64> {
        self.by_end.get_min().map(|(ends_ms, _)| *ends_ms)
    }

    fn overdue(&self, now_ms: u64) -> impl Iterator<Item = &N> {
        self.by_end.iter().take_while(move |(ends_ms, _)| *ends_ms <= now_ms).map(|(_, name)| name)
    }

    /// Sets or ends a lease. `hash` gives the hash of a lease with this name.
    fn set(&mut self, name: N, lease: Option<GrantedLease>, hash: impl Fn(GrantedLease) -> u64) {
        let before = match lease {
            Some(lease) => self.by_name.insert(name.clone(), lease),
            None => self.by_name.remove(&name),
        };
        if let Some(before) = before {
            self.sum = self.sum.wrapping_sub(hash(before));
            self.by_end.remove(&(before.ends_ms, name.clone()));
        }
        if let Some(lease) = lease {
            self.sum = self.sum.wrapping_add(hash(lease));
            self.by_end.insert((lease.ends_ms, name));
        }
    }

    /// Whether a restored lease has a duration, and its name follows those of all others.
    fn may_follow(&self, name: &N, ttl_ms: u64) -> bool {
        ttl_ms > 0 && self.by_name.get_max().is_none_or(|(last, _)| last < name)
    }
}

/// Leases of single keys that are being restored from a snapshot.
#[derive(Debug, Default)]
pub struct RestoringLeases(Leases);

/// Leases with ids that are being restored from a snapshot.
#[derive(Debug, Default)]
pub struct RestoringLeaseTable(Leases);

/// Why restored leases of single keys do not belong to a map.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LeasesError {
    #[error("lease number {number} does not come after the one before it, or has no duration")]
    Order { number: u64 },
    #[error("lease number {number} belongs to a key that does not exist")]
    Key { number: u64 },
    #[error("the leases have digest {found:016x}, not {stated:016x}")]
    Digest { stated: u64, found: u64 },
}

/// Why restored leases with ids do not belong to a map.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LeaseTableError {
    #[error("lease number {number} does not come after the one before it, or has no duration")]
    Order { number: u64 },
    #[error("a key has lease {}, which does not exist", id.0)]
    Unknown { id: LeaseId },
    #[error("the leases have digest {found:016x}, not {stated:016x}")]
    Digest { stated: u64, found: u64 },
}

impl RestoringLeases {
    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds the next lease in key order.
    ///
    /// # Errors
    /// It is out of order.
    pub fn push(&mut self, key: &[u8], lease: Lease) -> Result<(), LeasesError> {
        if !self.0.of_keys.may_follow(&Key::new(key), lease.ttl_ms) {
            return Err(LeasesError::Order { number: self.len() as u64 + 1 });
        }
        self.0.set_of_key(key, Some(GrantedLease::new(lease.ttl_ms, lease.ends_ms, true)));
        Ok(())
    }

    /// The leases, if `map` has all their keys and they have the stated digest.
    ///
    /// # Errors
    /// A lease belongs to a key that `map` lacks, or the digest differs.
    pub fn finish(self, map: &KeyValueMap, stated: u64) -> Result<Leases, LeasesError> {
        let RestoringLeases(leases) = self;
        if let Some(at) = leases.iter().position(|(key, _)| map.get(&key).is_none()) {
            return Err(LeasesError::Key { number: at as u64 + 1 });
        }
        let found = leases.sum();
        if found == stated { Ok(leases) } else { Err(LeasesError::Digest { stated, found }) }
    }
}

impl RestoringLeaseTable {
    /// Adds the next lease in the order of the ids.
    ///
    /// # Errors
    /// It is out of order.
    pub fn push(&mut self, id: LeaseId, lease: GrantedLease) -> Result<(), LeaseTableError> {
        if id.is_none() || !self.0.by_id.may_follow(&id, lease.ttl_ms) {
            return Err(LeaseTableError::Order { number: self.0.len() as u64 + 1 });
        }
        self.0.grant(id, lease);
        Ok(())
    }

    /// The leases with their keys in `map`, if they have the stated digest.
    ///
    /// # Errors
    /// The leases do not have the digest, or a key has a lease that does not exist.
    pub fn finish(self, map: &KeyValueMap, stated: u64) -> Result<Leases, LeaseTableError> {
        let mut leases = Leases { have_ids: true, ..self.0 };
        let found = leases.sum();
        if found != stated {
            return Err(LeaseTableError::Digest { stated, found });
        }
        for entry in map.entries().filter(|entry| !entry.lease().is_none()) {
            let id = entry.lease();
            if leases.lease(id).is_none() {
                return Err(LeaseTableError::Unknown { id });
            }
            leases.attach(id, entry.key());
        }
        Ok(leases)
    }
}

pub(crate) fn hash_of_key(key: &[u8], lease: GrantedLease) -> u64 {
    rapidhash_v3(&[&lease.ttl_ms.to_le_bytes()[..], &lease.ends_ms.to_le_bytes(), key].concat())
}

pub(crate) fn hash_with_id(id: LeaseId, lease: GrantedLease) -> u64 {
    let words = [id.0.cast_unsigned(), lease.ttl_ms, lease.ends_ms, u64::from(lease.ends_with_key)];
    rapidhash_v3(&words.map(u64::to_le_bytes).concat())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    const LEASE: GrantedLease = GrantedLease { ttl_ms: 5, ends_ms: 7, ends_with_key: false };

    proptest! {
        #[test]
        fn the_table_has_the_leases_that_were_set_by_key_and_by_end(
            steps in proptest::collection::vec(
                (proptest::collection::vec(any::<u8>(), 0..3), proptest::option::of((1_u64..9, 0_u64..20))),
                0..60,
            ),
        ) {
            let mut leases = Leases::default();
            let mut model: BTreeMap<Vec<u8>, Lease> = BTreeMap::new();
            for (key, lease) in steps {
                leases.set_of_key(&key, lease.map(|(ttl_ms, ends_ms)| GrantedLease::new(ttl_ms, ends_ms, true)));
                match lease {
                    Some((ttl_ms, ends_ms)) => model.insert(key, Lease { ttl_ms, ends_ms }),
                    None => model.remove(&key),
                };
            }
            prop_assert!(leases.iter().eq(model.clone()));
            let mut by_end: Vec<(u64, Vec<u8>)> =
                model.iter().map(|(key, lease)| (lease.ends_ms, key.clone())).collect();
            by_end.sort();
            prop_assert_eq!(leases.next_end_ms(), by_end.first().map(|(ends_ms, _)| *ends_ms));
            let overdue: Vec<Vec<u8>> =
                by_end.iter().filter(|(ends_ms, _)| *ends_ms <= 10).map(|(_, key)| key.clone()).collect();
            prop_assert!(leases.overdue_keys(10).eq(overdue));
            let mut again = RestoringLeases::default();
            model.iter().for_each(|(key, lease)| again.push(key, *lease).expect("they are in key order"));
            prop_assert_eq!((again.0.sum(), again.len()), (leases.sum(), leases.len()));
        }
    }

    #[test]
    fn the_lowest_free_id_is_found_between_others() {
        let mut leases = Leases::with_ids();
        assert_eq!(leases.free_id(LeaseId(256)), LeaseId(256));
        for id in [255, 256, 257, 259] {
            leases.grant(LeaseId(id), LEASE);
        }
        assert_eq!(leases.free_id(LeaseId(256)), LeaseId(258));
        assert_eq!([leases.free_id(LeaseId(258)), leases.free_id(LeaseId(259))], [LeaseId(258), LeaseId(260)]);
    }

    #[test]
    fn a_lease_of_a_key_ends_with_its_last_one_and_any_other_stays() {
        let mut leases = Leases::with_ids();
        leases.grant(LeaseId(1), GrantedLease { ends_with_key: true, ..LEASE });
        leases.grant(LeaseId(2), LEASE);
        for id in [1, 2] {
            leases.attach(LeaseId(id), b"a");
            leases.attach(LeaseId(id), b"b");
            assert!(!leases.is_of_one_key(LeaseId(id)));
            leases.detach(LeaseId(id), b"b");
            assert!(leases.keys_of(LeaseId(id)).eq([b"a".to_vec()]));
        }
        assert!(leases.is_of_one_key(LeaseId(1)) && !leases.is_of_one_key(LeaseId(2)));
        leases.detach(LeaseId(1), b"a");
        leases.detach(LeaseId(2), b"a");
        assert!(leases.with_their_ids().eq([(LeaseId(2), LEASE)]));
        leases.end(LeaseId(2));
        assert_eq!((leases.sum(), leases.next_end_ms(), leases.len()), (0, None, 0));
    }
}
