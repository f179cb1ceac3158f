//! The ordered map: keys with their values, the revisions that made them, and a digest of it all.
//!
//! `apply` depends on the map and the command alone, so every replica that applies the same log holds the same map and
//! gives the same outcomes (I5). A clone is a snapshot and costs the same whatever the map holds: both share the tree,
//! and copy the parts that they change. The map does not know where commands come from, or which client waits for them.

use super::command::{Outcome, Rejection, UpdateRef};
use super::etcd_revisions::EtcdRevisions;
use super::history::{Change, History, HistoryLimits};
use super::leases::Leases;
use super::requests::LeaseId;

mod earlier;
mod engine;
mod entry;
mod importing;
mod leasing;
mod range;
#[cfg(test)]
mod range_tests;
mod requests;
#[cfg(test)]
mod requests_tests;
#[cfg(test)]
mod tests;
mod tree;
mod verification;

pub use entry::Entry;
pub use importing::{ImportError, Importing};
pub use range::SortedRange;
use tree::Tree;

/// Interval in log indexes at which the digest is published, so that replicas with different applied indexes can still
/// be compared.
pub const DIGEST_INTERVAL: u64 = 1_000;

/// Maximum number of overdue keys that one entry removes before entry version 5, so that no entry takes long.
pub const VANISHED_PER_ENTRY_MAX: usize = 256;

/// Number of deleted keys after which a tick ends no further lease, from entry version 5 on. A tick deletes all keys of
/// a lease together, and ends at least one lease.
pub const EXPIRED_KEYS_PER_TICK_MAX: usize = 1_024;

/// The map as of one log index.
#[derive(Clone, Debug)]
pub struct KeyValueMap {
    entries: Tree,
    applied: u64,
    value_bytes_max: u64,
    /// Sum of the hashes of all entries. It does not depend on the order of changes, and each change updates it from
    /// the changed entry alone.
    sum: u64,
    /// Bytes of all keys and values, and of the lease ids in their entries.
    bytes: u64,
    published: Option<(u64, u64)>,
    history: History,
    etcd_revisions: EtcdRevisions,
    leases: Leases,
    has_used_damage: bool,
    /// Buffer in which entries and values are built before they are copied into an allocation of their size.
    scratch: Vec<u8>,
}

/// Which part of the map to list.
#[derive(Clone, Copy, Debug)]
pub struct Scan<'a> {
    pub prefix: &'a [u8],
    /// Only keys after this one.
    pub after: Option<&'a [u8]>,
    pub items_max: usize,
    /// Limit on the bytes of keys, and of values unless `keys_only`. The first entry is listed whatever its size.
    pub bytes_max: usize,
    pub keys_only: bool,
}

/// Entries in key order.
#[derive(Clone, Debug)]
pub struct Page {
    pub entries: Vec<Entry>,
    /// Whether more entries with the prefix follow the last one listed.
    pub more: bool,
}

/// Facts about a map that a snapshot stores besides the entries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MapFacts {
    /// Index of the last entry that was applied.
    pub applied: u64,
    /// Number of keys.
    pub entries: u64,
    /// The digest of all entries, as of `applied`.
    pub sum: u64,
    /// The newest published digest, with the index it belongs to.
    pub published: Option<(u64, u64)>,
}

/// A map that is being restored from a snapshot, entry by entry.
#[derive(Debug)]
pub struct Restoring {
    map: KeyValueMap,
    facts: MapFacts,
    last: Option<Entry>,
}

/// Why restored entries do not make the map that the snapshot describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RestoreError {
    #[error("key number {number} is not in order")]
    Order { number: u64 },
    #[error("key number {number} has impossible revisions")]
    History { number: u64 },
    #[error("there are {found} keys where {stated} should be")]
    Count { stated: u64, found: u64 },
    #[error("the keys have digest {found:016x}, not {stated:016x}")]
    Digest { stated: u64, found: u64 },
    #[error("the published digest is of index {index}, which is not a published one")]
    Published { index: u64 },
}

impl KeyValueMap {
    /// The empty map, as of before the first entry of a log.
    pub fn new(value_bytes_max: u64) -> KeyValueMap {
        KeyValueMap {
            entries: Tree::default(),
            applied: 0,
            value_bytes_max,
            sum: 0,
            bytes: 0,
            published: None,
            history: History::new(HistoryLimits::default(), 0),
            etcd_revisions: EtcdRevisions::default(),
            leases: Leases::default(),
            has_used_damage: false,
            scratch: Vec::new(),
        }
    }

    /// The same map with other limits on its history, which must still be empty.
    #[must_use]
    pub fn with_history(mut self, limits: HistoryLimits) -> KeyValueMap {
        assert!(self.history.is_empty(), "the limits of a history are set before its first change");
        self.history = History::new(limits, self.history.forgotten_to());
        self
    }

    /// The same map without its keys, leases and history. It keeps its index and its digests.
    pub(super) fn without_keys(&self) -> KeyValueMap {
        KeyValueMap {
            applied: self.applied,
            sum: self.sum,
            published: self.published,
            history: History::new(self.history.limits(), self.applied),
            etcd_revisions: self.etcd_revisions.clone(),
            ..KeyValueMap::new(self.value_bytes_max)
        }
    }

    /// Moves the map to a later revision, after which another log begins (`StateMachine::moved_to`).
    pub(super) fn move_to(&mut self, revision: u64) {
        assert!(revision > self.applied, "revisions never go back");
        self.history.begin_at(revision, self.applied);
        self.etcd_revisions.skip_to(revision);
        self.applied = revision;
    }

    /// Keeps deletions on record from now on, and lets settings limit the size of the history.
    pub(super) fn keep_deletions(&mut self) {
        self.history.keep_deletions();
    }

    /// From the next entry on, clients see the revision of the newest change, or that of the next entry until there is
    /// a change.
    pub(super) fn track_newest_change(&mut self) {
        self.history.track_newest_change(self.applied + 1);
    }

    /// From the next entry on, clients written for etcd see revisions of their own.
    pub(super) fn count_changes(&mut self) {
        self.etcd_revisions.begin(self.newest_change());
    }

    pub(super) fn set_history_limits(&mut self, limits: HistoryLimits) {
        self.history.set_limits(limits);
    }

    /// The same map with the history and the leases of the same snapshot.
    #[must_use]
    pub fn with_restored(self, mut history: History, leases: Leases) -> KeyValueMap {
        if leases.have_ids() {
            history.keep_newest();
        }
        KeyValueMap { history, leases, ..self }
    }

    /// Applies the entry at `revision`, which must be the one after the last applied (R50). `now_ms` is the log time
    /// including the entry's own time stamp. Before entry version 5, keys that are overdue at that time are deleted
    /// after the write, except those that it has changed: no entry changes a key twice.
    pub fn apply(&mut self, revision: u64, now_ms: u64, update: &UpdateRef<'_>) -> Outcome {
        let outcome = match update {
            UpdateRef::Command(command) => self.execute(revision, now_ms, *command),
            UpdateRef::Transaction(transaction) => self.transact(revision, now_ms, transaction),
        };
        self.advance(revision, now_ms, false);
        outcome
    }

    /// Applies a put, as `apply` does.
    #[inline]
    pub(super) fn put(&mut self, revision: u64, now_ms: u64, key: &[u8], value: &[u8]) -> Outcome {
        let outcome = self.write(revision, key, value);
        self.advance(revision, now_ms, false);
        outcome.unwrap_or_else(|because| Outcome::Rejected { because })
    }

    /// Counts an entry without a write as applied, so that the digest belongs to the right index. Before entry version
    /// 5, this deletes overdue keys.
    pub fn skip(&mut self, revision: u64, now_ms: u64) {
        self.advance(revision, now_ms, false);
    }

    /// Changes the size of the longest accepted value, from the next command on. It comes from a configuration entry,
    /// so it is the same on every replica.
    pub fn set_value_bytes_max(&mut self, bytes: u64) {
        self.value_bytes_max = bytes;
    }

    pub fn get(&self, key: &[u8]) -> Option<&Entry> {
        self.entries.get(key)
    }

    pub fn len(&self) -> usize {
        self.entries.len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Bytes of all keys and values, and of the lease ids in their entries.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Index of the last entry that was applied.
    pub fn applied(&self) -> u64 {
        self.applied
    }

    /// Index of the newest change, or of the newest entry before entry version 7. Nothing has changed between the two.
    pub fn newest_change(&self) -> u64 {
        self.history.newest_change().unwrap_or(self.applied)
    }

    /// The revision of this state for clients written for etcd.
    pub fn etcd_revision(&self) -> u64 {
        if self.etcd_revisions.count_changes() { self.etcd_revisions.newest() } else { self.newest_change() }
    }

    /// Revisions as clients written for etcd see them.
    pub fn etcd_revisions(&self) -> &EtcdRevisions {
        &self.etcd_revisions
    }

    /// The same map with the revisions from the same snapshot.
    #[must_use]
    pub fn with_etcd_revisions(self, etcd_revisions: EtcdRevisions) -> KeyValueMap {
        KeyValueMap { etcd_revisions, ..self }
    }

    /// The etcd revisions that this state names.
    pub(super) fn named_etcd_revisions(&self) -> EtcdRevisions {
        // A restored cluster begins with a revision that has changed no key, but clients know it.
        let first = self.history.compaction_numbers().map(|[least, ..]| least);
        let of_entry = |entry: &Entry| [entry.created(), entry.revision()];
        let of_change = |change: &Change| {
            let [created, before] = change.previous.as_ref().map_or([change.revision; 2], of_entry);
            [created, before, change.revision]
        };
        let deletions = self.history.deletions().into_iter().flat_map(|deletions| deletions.iter());
        let indexes = self.entries().flat_map(of_entry).chain(self.history.iter().flat_map(of_change));
        self.etcd_revisions.only_with(indexes.chain(deletions.map(|deletion| deletion.revision)).chain(first))
    }

    /// Drops the etcd revisions that an earlier copy of this map no longer named.
    pub(super) fn drop_unnamed_etcd_revisions(&mut self, named: EtcdRevisions) {
        self.etcd_revisions.replace_older(named);
    }

    /// The newest published digest and the index it belongs to. Equal maps have equal digests; keys, values,
    /// revisions and versions all count.
    pub fn digest(&self) -> Option<(u64, u64)> {
        self.published
    }

    /// The facts that a snapshot of this map stores besides the entries.
    pub fn facts(&self) -> MapFacts {
        MapFacts { applied: self.applied, entries: self.len() as u64, sum: self.sum, published: self.published }
    }

    /// All entries, in key order.
    pub fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.entries.iter()
    }

    /// The newest changes.
    pub fn history(&self) -> &History {
        &self.history
    }

    pub fn leases(&self) -> &Leases {
        &self.leases
    }

    /// The digest of the map as it is now.
    pub fn sum(&self) -> u64 {
        self.sum
    }

    /// `gets_next_revision` is for clients written for etcd, as in `EtcdRevisions::note_change`.
    #[inline]
    fn advance(&mut self, revision: u64, now_ms: u64, gets_next_revision: bool) {
        assert_eq!(revision, self.applied + 1, "entries are applied in order, each once");
        self.applied = revision;
        if !self.leases.is_empty() {
            self.remove_overdue(revision, now_ms);
        }
        self.finish(gets_next_revision);
    }

    /// Ends an entry of the log, after all its changes.
    #[inline]
    fn finish(&mut self, gets_next_revision: bool) {
        if self.history.newest().is_some_and(|newest| newest.revision == self.applied) {
            self.etcd_revisions.note_change(self.applied, gets_next_revision);
        }
        self.history.trim();
        if self.applied.is_multiple_of(DIGEST_INTERVAL) {
            self.published = Some((self.applied, self.sum));
        }
    }

    /// Sets a key and ends its lease.
    #[inline]
    fn write(&mut self, revision: u64, key: &[u8], value: &[u8]) -> Result<Outcome, Rejection> {
        self.set(revision, key, value)?;
        if !self.leases.is_empty() {
            self.end_lease(key);
        }
        Ok(Outcome::Written)
    }

    #[inline]
    fn set(&mut self, revision: u64, key: &[u8], value: &[u8]) -> Result<(), Rejection> {
        let size_bytes = value.len() as u64;
        if size_bytes > self.value_bytes_max {
            return Err(Rejection::ValueTooLarge { size_bytes, limit_bytes: self.value_bytes_max });
        }
        let mut current = None;
        let previous = self.entries.insert_with(key, |previous| {
            let history = previous.map_or([revision, revision, 1], |old| [old.created(), revision, old.version() + 1]);
            current.insert(Entry::build(&mut self.scratch, history, key, value)).clone()
        });
        self.account(previous.as_ref(), current.as_ref());
        self.history.push(Change { revision, current, previous });
        Ok(())
    }

    /// Updates digest and size for an entry that has left the tree, and for one that has entered it.
    #[inline]
    fn account(&mut self, removed: Option<&Entry>, added: Option<&Entry>) {
        if let Some(entry) = removed {
            self.sum = self.sum.wrapping_sub(entry.hash());
            self.bytes -= entry.content_bytes();
        }
        if let Some(entry) = added {
            self.sum = self.sum.wrapping_add(entry.hash());
            self.bytes += entry.content_bytes();
        }
    }
}

impl MapFacts {
    /// Checks that a key with this history can follow the key `before` in such a map.
    pub(crate) fn check_key(
        &self,
        number: u64,
        before: Option<&[u8]>,
        key: &[u8],
        history: [u64; 3],
    ) -> Result<(), RestoreError> {
        if before.is_some_and(|before| before >= key) {
            return Err(RestoreError::Order { number });
        }
        let [created, revision, version] = history;
        if created < 1 || created > revision || revision > self.applied || version < 1 {
            return Err(RestoreError::History { number });
        }
        Ok(())
    }

    /// Checks the number and the digest of all keys that were read.
    pub(crate) fn check_totals(&self, count: u64, sum: u64) -> Result<(), RestoreError> {
        if count != self.entries {
            return Err(RestoreError::Count { stated: self.entries, found: count });
        }
        if sum != self.sum {
            return Err(RestoreError::Digest { stated: self.sum, found: sum });
        }
        if let Some((index, _)) = self.published
            && (index == 0 || index > self.applied || !index.is_multiple_of(DIGEST_INTERVAL))
        {
            return Err(RestoreError::Published { index });
        }
        Ok(())
    }
}

impl Restoring {
    /// Begins with an empty map. The finished one must match `facts`.
    pub fn new(value_bytes_max: u64, facts: MapFacts) -> Restoring {
        Restoring { map: KeyValueMap::new(value_bytes_max), facts, last: None }
    }

    /// Adds the next key in key order. `history` is the revision that created it, the one that last changed it, and its
    /// version. The caller restores the lease itself separately.
    ///
    /// # Errors
    /// Keys out of order, and histories that no log can give.
    pub fn push_leased(
        &mut self,
        history: [u64; 3],
        key: &[u8],
        value: &[u8],
        lease: LeaseId,
    ) -> Result<(), RestoreError> {
        let number = self.map.len() as u64 + 1;
        self.facts.check_key(number, self.last.as_ref().map(Entry::key), key, history)?;
        let entry = Entry::restored(&mut self.map.scratch, history, key, value, lease);
        self.map.account(None, Some(&entry));
        self.map.entries.insert(&entry);
        self.last = Some(entry);
        Ok(())
    }

    /// The map, if it matches the facts. It has no leases yet, and its history is empty.
    ///
    /// # Errors
    /// Keys are missing, surplus or changed, or the published digest has an impossible index.
    pub fn finish(mut self) -> Result<KeyValueMap, RestoreError> {
        self.facts.check_totals(self.map.len() as u64, self.map.sum)?;
        let MapFacts { applied, published, .. } = self.facts;
        self.map.applied = applied;
        self.map.published = published;
        self.map.history = History::new(HistoryLimits::default(), applied);
        Ok(self.map)
    }
}
