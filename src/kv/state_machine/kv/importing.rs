//! Builds a map from the changes of another store, such as those in a backup of etcd. The result has the same entries
//! and the same history as if a log had made these changes at the same revisions.

use std::collections::BTreeSet;

use super::super::history::{Change, History, HistoryLimits};
use super::super::leases::{GrantedLease, Leases};
use super::super::requests::LeaseId;
use super::{Entry, KeyValueMap};

/// A map that is being built, the oldest change first.
#[derive(Debug)]
pub struct Importing {
    map: KeyValueMap,
    /// Revision up to which the other store is compacted: of the changes up to there, it has only the newest of each
    /// key.
    compacted_to: u64,
    revision: u64,
    /// Keys that the newest revision has changed.
    changed: BTreeSet<Vec<u8>>,
}

/// Why a change cannot follow the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ImportError {
    #[error("a change at revision {revision} follows one at {last}")]
    Order { revision: u64, last: u64 },
    #[error(
        "impossible numbers: a key was created at revision {created}, last changed at revision {revision}, and has version {version}"
    )]
    Numbers { created: u64, revision: u64, version: u64 },
}

impl Importing {
    pub fn new(value_bytes_max: u64, limits: HistoryLimits, compacted_to: u64) -> Importing {
        let mut history = History::new(limits, compacted_to);
        history.keep_newest();
        let map = KeyValueMap { history, leases: Leases::with_ids(), ..KeyValueMap::new(value_bytes_max) };
        Importing { map, compacted_to, revision: 0, changed: BTreeSet::new() }
    }

    /// Sets a key. `numbers` are the revision that created it, the one that sets it now, and its version.
    ///
    /// # Errors
    /// See `ImportError`.
    pub fn put(&mut self, numbers: [u64; 3], key: &[u8], value: &[u8], lease: LeaseId) -> Result<(), ImportError> {
        let [created, revision, version] = numbers;
        if created == 0 || created > revision || version == 0 {
            return Err(ImportError::Numbers { created, revision, version });
        }
        self.begin(revision)?;
        let entry = Entry::restored(&mut self.map.scratch, numbers, key, value, lease);
        let previous = self.map.entries.insert(&entry);
        self.note(key, Some(entry), previous);
        Ok(())
    }

    /// Deletes a key, if it exists.
    ///
    /// # Errors
    /// `Order`.
    pub fn delete(&mut self, revision: u64, key: &[u8]) -> Result<(), ImportError> {
        self.begin(revision)?;
        if let Some(previous) = self.map.entries.remove(key) {
            self.note(key, None, Some(previous));
        }
        Ok(())
    }

    /// Moves on to this revision, which may change nothing.
    ///
    /// # Errors
    /// `Order`.
    pub fn begin(&mut self, revision: u64) -> Result<(), ImportError> {
        if revision < self.revision {
            return Err(ImportError::Order { revision, last: self.revision });
        }
        if revision > self.revision {
            self.revision = revision;
            self.changed.clear();
            self.map.history.trim();
        }
        Ok(())
    }

    /// The map as of the newest revision, or of `compacted_to` if that is later, with these leases. A key whose lease
    /// is not among them stays without one.
    pub fn finish(mut self, leases: impl IntoIterator<Item = (LeaseId, GrantedLease)>) -> KeyValueMap {
        for (id, lease) in leases {
            self.map.leases.grant(id, lease);
        }
        let leased: Vec<Entry> = self.map.entries().filter(|entry| !entry.lease().is_none()).cloned().collect();
        for entry in leased {
            if self.map.leases.lease(entry.lease()).is_some() {
                self.map.leases.attach(entry.lease(), entry.key());
            } else {
                let entry = entry.with_lease(&mut self.map.scratch, LeaseId::NONE);
                self.map.replace_entry(entry);
            }
        }
        self.map.history.trim();
        let applied = self.revision.max(self.compacted_to);
        let history = self.map.history.with_import(applied);
        KeyValueMap { applied, history, ..self.map }
    }

    /// Adds a change to the history, which has at most one change of a key in each revision. If the revision has
    /// changed this key already, both changes become one.
    fn note(&mut self, key: &[u8], current: Option<Entry>, mut previous: Option<Entry>) {
        self.map.account(previous.as_ref(), current.as_ref());
        if self.revision <= self.compacted_to {
            return;
        }
        if !self.changed.insert(key.to_vec()) {
            previous = self.take_back(key);
        }
        if current.is_none() && previous.is_none() {
            self.changed.remove(key);
            return;
        }
        self.map.history.push(Change { revision: self.revision, current, previous });
    }

    /// Removes the change of this key by the newest revision, and returns the entry before it.
    fn take_back(&mut self, key: &[u8]) -> Option<Entry> {
        let mut later = Vec::new();
        loop {
            let change = self.map.history.take_back();
            if change.key() == key {
                later.into_iter().rev().for_each(|change| self.map.history.push(change));
                return change.previous;
            }
            later.push(change);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMITS: HistoryLimits = HistoryLimits { changes_max: 100, bytes_max: 1 << 20 };
    const NONE: LeaseId = LeaseId::NONE;

    /// Revision and key, then the value after and before the change.
    type ReportedChange<'a> = (u64, &'a [u8], Option<&'a [u8]>, Option<&'a [u8]>);

    fn history(map: &KeyValueMap) -> Vec<ReportedChange<'_>> {
        let mut changes = Vec::new();
        for change in map.history().iter() {
            let [current, previous] = [&change.current, &change.previous].map(|it| it.as_ref().map(Entry::value));
            changes.push((change.revision, change.key(), current, previous));
        }
        changes
    }

    #[test]
    fn the_history_begins_after_what_is_forgotten_and_has_one_change_of_a_key_for_each_revision() {
        let mut importing = Importing::new(1_000, LIMITS, 5);
        importing.put([2, 3, 2], b"a", b"old", NONE).unwrap();
        importing.put([5, 5, 1], b"b", b"1", NONE).unwrap();
        importing.put([2, 6, 3], b"a", b"new", NONE).unwrap();
        importing.delete(7, b"a").unwrap();
        importing.put([7, 7, 1], b"c", b"x", NONE).unwrap();
        importing.put([7, 7, 1], b"a", b"again", NONE).unwrap();
        importing.delete(7, b"c").unwrap();
        importing.delete(7, b"never").unwrap();
        importing.begin(9).unwrap();
        let refused = importing.delete(8, b"a").unwrap_err();
        assert_eq!(refused, ImportError::Order { revision: 8, last: 9 });
        let map = importing.finish([]);
        let expected: [ReportedChange<'_>; 2] =
            [(6, b"a", Some(b"new"), Some(b"old")), (7, b"a", Some(b"again"), Some(b"new"))];
        assert_eq!(history(&map), expected);
        assert_eq!((map.applied(), map.len(), map.history().dropped_to()), (9, 2, 5));
        let sum = map.entries().fold(0_u64, |sum, entry| sum.wrapping_add(entry.hash()));
        assert_eq!((map.sum(), map.bytes()), (sum, 8));
    }

    #[test]
    fn a_key_keeps_its_lease_only_if_that_exists() {
        let mut importing = Importing::new(1_000, LIMITS, 0);
        let (kept, missing) = (LeaseId(7), LeaseId(8));
        importing.put([2, 2, 1], b"a", b"", kept).unwrap();
        importing.put([3, 3, 1], b"b", b"", missing).unwrap();
        let map = importing.finish([(kept, GrantedLease::new(5, 5, false))]);
        let of = |key: &[u8]| map.get(key).unwrap().lease();
        assert_eq!((of(b"a"), of(b"b"), map.leases().keys_of(kept).count()), (kept, NONE, 1));
        let newest = map.history().iter().last().and_then(|change| change.current.clone());
        assert_eq!(newest.as_ref(), map.get(b"b"), "the history leads to the map");
    }
}
