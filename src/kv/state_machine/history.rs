//! The newest changes of the map, each with the entry before it, so that watchers of a key miss none of its changes.
//!
//! Part of the replicated state: every replica keeps the same changes and forgets them at the same entry, so a watcher
//! can continue at any node. All changes of a revision are forgotten together. Deletions stay on record for longer
//! (`deletions`). A clone takes constant time, whatever the number of changes.
//!
//! The changes are limited in number and bytes. From entry version 7 on, clients that compact the history themselves
//! decide what they can still ask for: after their first compaction only a much higher limit holds.

use std::collections::BTreeMap;

use rapidhash::v3::rapidhash_v3;

use super::changes::{Changes, LaterChanges};
use super::deletions::{Deletions, RestoringDeletions};
use super::kv::{Entry, KeyValueMap};
use super::requests::{KeyBounds, KeyRange, LeaseId};

/// First entry version in which clients written for etcd get the revision of the newest change as that of the store.
/// Before, they get that of the newest entry.
pub const ENTRY_VERSION_OF_NEWEST_CHANGE: u16 = 7;

/// Overhead of one change, in bytes, which counts in addition to its keys and values. Part of the format, as the limits
/// are.
const CHANGE_BYTES: u64 = 64;

/// Number of forgotten changes of one revision after which the history checks whether starting anew is quicker.
const FORGOTTEN_SINGLY_MAX: usize = 1_024;

/// Factor by which the byte limit is higher for clients that compact the history themselves, and the highest limit that
/// results. These clients may ask for everything since their last compaction.
const UNCOMPACTED_FACTOR: u64 = 32;
const UNCOMPACTED_BYTES_MAX: u64 = 4 << 30;

/// Maximum number of changes that one entry forgets once clients compact the history, unless the oldest revision has
/// more. A compaction may cover millions of them, and freeing all at once would hold up every replica.
const FORGOTTEN_PER_ENTRY_MAX: usize = 1_024;

/// One key's change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// Index of the entry that changed it.
    pub revision: u64,
    /// None when it was deleted.
    pub current: Option<Entry>,
    /// None when it was created.
    pub previous: Option<Entry>,
}

/// Limits on the kept changes. Part of the format: every replica must use the same ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HistoryLimits {
    pub changes_max: usize,
    /// Bytes of keys and values, before and after each change, plus a fixed number for each change.
    pub bytes_max: u64,
}

impl Default for HistoryLimits {
    fn default() -> HistoryLimits {
        HistoryLimits { changes_max: 64 * 1024, bytes_max: 32 << 20 }
    }
}

impl HistoryLimits {
    /// Limits so small that a simulation reaches them with a few writes.
    pub fn tiny() -> HistoryLimits {
        HistoryLimits { changes_max: 6, bytes_max: 6 * (CHANGE_BYTES + 40) }
    }
}

/// The newest changes, as of one log index.
#[derive(Clone, Debug)]
pub struct History {
    changes: Changes,
    bytes: u64,
    /// Bytes that only the history keeps in memory: the entry before each change. The entry after it is also in the
    /// next change of the key, or in the map.
    held_bytes: u64,
    /// The part of `held_bytes` that belongs to changes up to `compacted_to`.
    held_compacted_bytes: u64,
    dropped_to: u64,
    /// Revision up to which clients have compacted the history; always zero before entry version 6.
    compacted_to: u64,
    /// Newest revision of the store from which the oldest changes were imported; zero if there is none.
    imported_to: u64,
    /// Changes up to this revision are dropped as the next entries are applied. Always zero before entry version 7.
    dropping_to: u64,
    /// Whether clients compact the history, so that only the higher limit holds. Always false before entry version 7.
    is_compacted_by_clients: bool,
    limits: HistoryLimits,
    /// Whether all changes of the newest revision are kept, however many these are.
    keeps_newest: bool,
    /// None before entry version 6.
    deletions: Option<Deletions>,
    /// Lowest value of `newest_change`: the entry that brought version 7, or with which a restored cluster began. None
    /// before that version.
    newest_change_min: Option<u64>,
}

/// A history that is being restored from a snapshot. It holds the entry before each change. The entry after a change is
/// the one before the next change of the key, or the one in the map.
#[derive(Debug)]
pub struct RestoringHistory {
    limits: HistoryLimits,
    forgotten_to: u64,
    /// Revision, key, and the entry before the change.
    changes: Vec<(u64, Vec<u8>, Option<Entry>)>,
    scratch: Vec<u8>,
}

/// Why restored changes cannot be the history of a map.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HistoryError {
    #[error("change number {number} is not in order")]
    Order { number: u64 },
    #[error("change number {number} does not lead to the present value of its key")]
    Content { number: u64 },
    #[error("there are more changes than the limits allow")]
    TooMany,
    #[error("the changes have digest {found:016x}, not {stated:016x}")]
    Digest { stated: u64, found: u64 },
}

impl Change {
    pub fn key(&self) -> &[u8] {
        let entry = self.current.as_ref().or(self.previous.as_ref());
        entry.expect("a change is from something or to something").key()
    }

    /// Loads into the processor's caches what the removal of this change will write to: the previous entry, which is
    /// freed so that a new entry can use its memory, and the reference count of the current one.
    pub(super) fn prefetch(&self) {
        core::hint::black_box(self.current.as_ref().map(Entry::created));
        core::hint::black_box(self.previous.as_ref().map(Entry::prefetch));
    }

    /// Size of the keys and values before and after the change, with the overhead, in bytes.
    pub fn bytes(&self) -> u64 {
        self.held_bytes() + self.current.as_ref().map_or(0, Entry::content_bytes)
    }

    fn held_bytes(&self) -> u64 {
        CHANGE_BYTES + self.previous.as_ref().map_or(0, Entry::content_bytes)
    }
}

impl History {
    /// A history in which nothing up to `forgotten_to` is known.
    pub fn new(limits: HistoryLimits, forgotten_to: u64) -> History {
        History {
            changes: Changes::default(),
            bytes: 0,
            held_bytes: 0,
            held_compacted_bytes: 0,
            dropped_to: forgotten_to,
            compacted_to: 0,
            imported_to: 0,
            dropping_to: 0,
            is_compacted_by_clients: false,
            limits,
            keeps_newest: false,
            deletions: None,
            newest_change_min: None,
        }
    }

    /// Keeps all changes of the newest revision from now on, so that watchers miss none: the rule from entry version 5
    /// on.
    pub(super) fn keep_newest(&mut self) {
        self.keeps_newest = true;
    }

    /// Keeps deletions on record from now on when their changes are forgotten: the rule from entry version 6 on.
    pub(super) fn keep_deletions(&mut self) {
        let complete_after = self.dropped_to;
        self.deletions.get_or_insert_with(|| Deletions::new(complete_after));
    }

    /// Lets `newest_change` return the revision of the newest change from now on, or this revision until there is a
    /// later change: the rule from entry version 7 on.
    pub(super) fn track_newest_change(&mut self, revision: u64) {
        if self.newest_change_min.is_none() {
            self.newest_change_min = Some(revision);
            self.is_compacted_by_clients = self.compacted_to > 0 && self.imported_to == 0;
        }
    }

    /// Changes the limits, which settings can do from entry version 6 on.
    pub(super) fn set_limits(&mut self, limits: HistoryLimits) {
        if self.limits == limits {
            return;
        }
        if let Some(deletions) = &mut self.deletions {
            self.limits = limits;
            deletions.trim(&limits);
            self.trim();
        }
    }

    /// Adds the record of deletions from the snapshot that the changes came from.
    ///
    /// # Errors
    /// The record does not have the stated digest, or exceeds the limits.
    pub fn with_deletions(self, restoring: RestoringDeletions, stated: u64) -> Result<History, HistoryError> {
        let (deletions, compacted_to) = restoring.finish(&self.limits, stated)?;
        let mut history = History { deletions: Some(deletions), compacted_to, ..self };
        history.held_compacted_bytes = history.held_between(0, compacted_to);
        Ok(history)
    }

    /// Adds the numbers of `compaction_numbers` from the same snapshot.
    #[must_use]
    pub fn with_compaction_numbers(self, [newest_change_min, dropping_to, is_compacted]: [u64; 3]) -> History {
        let (newest_change_min, is_compacted_by_clients) = (Some(newest_change_min), is_compacted > 0);
        History { newest_change_min, dropping_to, is_compacted_by_clients, ..self }
    }

    /// The same history, if it is within the limits. Only one revision alone may have more changes.
    ///
    /// # Errors
    /// It is not.
    pub fn within_limits(self) -> Result<History, HistoryError> {
        let is_one_revision = self.oldest_revision() == self.newest().map(|newest| newest.revision);
        let is_within = self.is_compacted_by_clients || self.len() <= self.limits.changes_max || is_one_revision;
        if is_within { Ok(self) } else { Err(HistoryError::TooMany) }
    }

    /// Adds a change. Revisions must not decrease.
    #[inline]
    pub(super) fn push(&mut self, change: Change) {
        self.bytes += change.bytes();
        self.held_bytes += change.held_bytes();
        self.changes.push(change);
    }

    /// Removes the newest change and returns it.
    pub(super) fn take_back(&mut self) -> Change {
        let change = self.changes.take_back().expect("callers take back only changes that they added");
        self.bytes -= change.bytes();
        self.held_bytes -= change.held_bytes();
        change
    }

    /// Forgets the oldest revisions until the limits hold. Callers first add all changes of an entry.
    #[inline]
    pub(super) fn trim(&mut self) {
        if self.is_compacted_by_clients {
            return self.drop_compacted();
        }
        while self.len() > self.limits.changes_max || self.bytes > self.limits.bytes_max {
            if !self.forget_oldest() {
                return;
            }
        }
    }

    /// Drops the changes from before the second to last compaction, and the oldest ones beyond the limit.
    fn drop_compacted(&mut self) {
        let (bytes_max, before) = (self.uncompacted_bytes_max(), self.len());
        while before - self.len() < FORGOTTEN_PER_ENTRY_MAX {
            let is_compacted = self.oldest_revision().is_some_and(|oldest| oldest <= self.dropping_to);
            if !is_compacted && self.held_bytes <= bytes_max || !self.forget_oldest() {
                // The newest revision stays, even if it is compacted.
                let kept_from = self.oldest_revision().unwrap_or(u64::MAX);
                self.dropped_to = self.dropped_to.max(self.dropping_to.min(kept_from - 1));
                return;
            }
        }
    }

    /// Maximum size of the history for clients that compact it, in bytes.
    fn uncompacted_bytes_max(&self) -> u64 {
        let HistoryLimits { bytes_max, .. } = self.limits;
        bytes_max.saturating_mul(UNCOMPACTED_FACTOR).min(UNCOMPACTED_BYTES_MAX).max(bytes_max)
    }

    /// Bytes that clients may still ask for and that only the history holds, and the limit above which the oldest of
    /// them are forgotten. None while no client compacts the history.
    pub fn uncompacted_bytes(&self) -> Option<(u64, u64)> {
        let held_bytes = self.held_bytes - self.held_compacted_bytes;
        self.is_compacted_by_clients.then(|| (held_bytes, self.uncompacted_bytes_max()))
    }

    /// Bytes of a large newest revision beyond the limit. The next change frees them.
    pub fn excess_bytes(&self) -> u64 {
        if self.is_compacted_by_clients { 0 } else { self.held_bytes.saturating_sub(self.limits.bytes_max) }
    }

    /// Whether a history that clients compact can only shrink after another change: a compaction needs a new revision,
    /// and each entry drops only some of the compacted changes.
    pub fn awaits_change(&self) -> bool {
        let is_compacted = self.newest_revision().is_some_and(|newest| newest <= self.forgotten_to() + 1);
        let is_dropping = self.oldest_revision().is_some_and(|oldest| oldest <= self.dropping_to);
        self.is_compacted_by_clients && (is_compacted || is_dropping)
    }

    fn held_between(&self, after: u64, up_to: u64) -> u64 {
        self.after(after).take_while(|change| change.revision <= up_to).map(Change::held_bytes).sum()
    }

    /// Notes that a client wanted to compact what is forgotten already: from entry version 7 on, clients then decide
    /// what is forgotten.
    pub(super) fn note_compaction(&mut self) {
        self.is_compacted_by_clients |= self.newest_change_min.is_some();
    }

    /// Forgets everything up to this revision, because a client asked for it. From entry version 6 on, the changes stay
    /// until the next compaction, so that watchers that are slightly behind still get them.
    pub(super) fn compact_to(&mut self, revision: u64) {
        let mut drop_to = revision;
        if self.deletions.is_some() {
            self.held_compacted_bytes += self.held_between(self.compacted_to, revision);
            drop_to = core::mem::replace(&mut self.compacted_to, revision);
        }
        if self.newest_change_min.is_some() {
            (self.dropping_to, self.is_compacted_by_clients) = (drop_to, true);
            return;
        }
        while self.oldest_revision().is_some_and(|oldest| oldest <= drop_to) {
            self.forget_revision();
        }
        self.dropped_to = self.dropped_to.max(drop_to);
    }

    /// The same history, whose changes up to this revision come from another store.
    #[must_use]
    pub fn with_import(self, imported_to: u64) -> History {
        History { imported_to, ..self }
    }

    /// Forgets everything before `revision`, including deletions. Clients take `revision` for the newest change.
    /// Clients can still ask for changes that were imported up to `applied`, but not for revisions between `applied`
    /// and `revision`: the other store may have assigned those since.
    pub(super) fn begin_at(&mut self, revision: u64, applied: u64) {
        let forgotten_to = revision - 1;
        if applied > 0 && self.imported_to() == applied && self.deletions.is_some() {
            (self.compacted_to, self.held_compacted_bytes) = (forgotten_to, self.held_bytes);
            self.deletions = Some(Deletions::new(forgotten_to));
            self.newest_change_min = Some(revision);
            return;
        }
        let deletions = self.deletions.as_ref().map(|_| Deletions::new(forgotten_to));
        // Clients that compacted the old history will also compact this one.
        let History { keeps_newest, is_compacted_by_clients, .. } = *self;
        let newest_change_min = Some(revision);
        let new = History::new(self.limits, forgotten_to);
        *self = History { keeps_newest, deletions, is_compacted_by_clients, newest_change_min, ..new };
    }

    /// The newest change.
    pub(super) fn newest(&self) -> Option<&Change> {
        self.changes.newest()
    }

    pub fn newest_revision(&self) -> Option<u64> {
        self.newest().map(|change| change.revision)
    }

    /// Revision of the newest change, which is always kept; none before entry version 7. Changes of the empty key
    /// count, although clients written for etcd do not see that key.
    pub fn newest_change(&self) -> Option<u64> {
        let newest = self.newest_revision().unwrap_or_default();
        self.newest_change_min.map(|least| least.max(newest))
    }

    /// What a snapshot stores from entry version 7 on: the lowest value of `newest_change`, the revision up to which
    /// changes are being dropped, and 1 if clients compact the history.
    pub fn compaction_numbers(&self) -> Option<[u64; 3]> {
        self.newest_change_min.map(|least| [least, self.dropping_to, self.is_compacted_by_clients.into()])
    }

    /// Replaces an entry in the change that made it. Only the lease of the new entry differs.
    pub(super) fn replace_entry(&mut self, entry: &Entry) {
        let revision = entry.revision();
        if revision <= self.dropped_to {
            return;
        }
        let bytes = &mut self.bytes;
        self.changes.update(
            revision,
            |change| change.key() == entry.key(),
            |change| {
                *bytes -= change.bytes();
                change.current = Some(entry.clone());
                *bytes += change.bytes();
            },
        );
    }

    /// Returns false if no change may be forgotten.
    fn forget_oldest(&mut self) -> bool {
        let newest = self.newest_revision();
        if newest.is_none() || self.keeps_newest && self.oldest_revision() == newest {
            return false;
        }
        self.forget_revision();
        true
    }

    fn oldest_revision(&self) -> Option<u64> {
        self.changes.oldest().map(|change| change.revision)
    }

    fn forget_revision(&mut self) {
        let Some(revision) = self.oldest_revision() else { return };
        self.dropped_to = revision;
        let mut forgotten = 0_usize;
        while let Some(oldest) = self.changes.oldest().filter(|oldest| oldest.revision == revision) {
            self.changes.prefetch_oldest();
            self.bytes -= oldest.bytes();
            self.held_bytes -= oldest.held_bytes();
            if revision <= self.compacted_to {
                self.held_compacted_bytes -= oldest.held_bytes();
            }
            // If a deletion of millions of keys does not fit into the record, the rest of its keys are not even read.
            if oldest.current.is_none()
                && let Some(deletions) = self.deletions.as_mut().filter(|known| revision > known.complete_after())
            {
                deletions.push(revision, oldest.key(), &self.limits);
            }
            self.changes.remove_oldest();
            forgotten += 1;
            if forgotten.is_multiple_of(FORGOTTEN_SINGLY_MAX) && self.try_to_keep_only_after(revision) {
                return;
            }
        }
    }

    /// Forgets the rest of the oldest revision without reading it, if it has most of the changes and none of them is
    /// needed for the record of deletions. Reading the sizes of ten million changes takes a quarter of a second.
    #[cold]
    fn try_to_keep_only_after(&mut self, revision: u64) -> bool {
        let is_recorded = self.deletions.as_ref().is_some_and(|known| revision > known.complete_after());
        if is_recorded || self.count_after(revision) > self.len() / 4 {
            return false;
        }
        let all = core::mem::take(&mut self.changes);
        (self.bytes, self.held_bytes) = (0, 0);
        all.after(revision).for_each(|change| self.push(change.clone()));
        self.held_compacted_bytes = self.held_between(0, self.compacted_to);
        true
    }

    /// Newest revision that new readers and watchers can no longer ask for.
    pub fn forgotten_to(&self) -> u64 {
        self.dropped_to.max(self.compacted_to)
    }

    /// Revision after which all changes are still here. It may be lower than `forgotten_to`: watchers from before a
    /// compaction still get the changes between the two.
    pub fn dropped_to(&self) -> u64 {
        self.dropped_to
    }

    /// Revision up to which clients have compacted the history; zero before entry version 6.
    pub fn compacted_to(&self) -> u64 {
        self.compacted_to
    }

    /// Newest revision that another store has assigned, as long as its changes are still here; otherwise zero.
    pub fn imported_to(&self) -> u64 {
        if self.dropped_to <= self.imported_to { self.imported_to } else { 0 }
    }

    /// Whether the state at `revision`, and all changes after it, are known from another store.
    pub fn has_imported(&self, revision: u64) -> bool {
        let imported_to = self.imported_to();
        imported_to > 0 && (self.dropped_to..=imported_to).contains(&revision)
    }

    /// Whether another store may have assigned `revision` after its changes were imported.
    pub fn is_foreign(&self, revision: u64) -> bool {
        let imported_to = self.imported_to();
        imported_to > 0 && revision > imported_to && revision < self.compacted_to
    }

    /// Deletions up to `dropped_to`; none before entry version 6.
    pub fn deletions(&self) -> Option<&Deletions> {
        self.deletions.as_ref()
    }

    pub fn len(&self) -> usize {
        self.changes.len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Size of the changes with their overhead, in bytes: at most `HistoryLimits::bytes_max`, unless the newest
    /// revision alone exceeds it, or clients compact the history.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Bytes that only the history keeps in memory, and roughly its size in a snapshot.
    pub fn held_bytes(&self) -> u64 {
        self.held_bytes
    }

    pub fn limits(&self) -> HistoryLimits {
        self.limits
    }

    /// Digest of all changes, and of the revision up to which they are dropped.
    pub fn sum(&self) -> u64 {
        let of_one = |change: &Change| {
            let previous = change.previous.as_ref().map_or(0, Entry::hash);
            hash_of_change(change.revision, change.key(), previous)
        };
        self.iter().fold(self.dropped_to, |sum, change| sum.wrapping_add(of_one(change)))
    }

    /// All changes, oldest first.
    pub fn iter(&self) -> impl Iterator<Item = &Change> {
        self.changes.iter()
    }

    /// `iter` for a caller that reads each entry. Those of several changes wait for memory together.
    pub(crate) fn iter_prefetched(&self) -> impl Iterator<Item = &Change> {
        const BATCH: usize = 32;
        let mut ahead = self.iter();
        self.iter().enumerate().map(move |(at, change)| {
            if at.is_multiple_of(BATCH) {
                ahead.by_ref().take(BATCH).for_each(Change::prefetch);
            }
            change
        })
    }

    /// The changes after `revision`, oldest first, without those that are forgotten.
    pub fn after(&self, revision: u64) -> impl Iterator<Item = &Change> {
        self.changes.after(revision)
    }

    /// Number of the changes of `after`.
    pub fn count_after(&self, revision: u64) -> usize {
        self.changes.count_after(revision)
    }

    /// The changes of `after` in a range. A pass over the changes of other keys is needed only once for all readers.
    pub fn after_within<'a>(&'a self, revision: u64, keys: &KeyRange) -> impl Iterator<Item = &'a Change> {
        let within = keys.bounds().into_iter().flat_map(move |bounds| self.changes.after_within(revision, bounds));
        within.filter(|change| keys.contains(change.key()))
    }

    /// The changes of `after` within these bounds, in key order.
    pub(super) fn by_key(&self, revision: u64, bounds: KeyBounds<'_>) -> LaterChanges<'_> {
        self.changes.by_key(revision, bounds)
    }

    /// Number of changes, of any key, that the next call of `by_key` must sort for itself and for later calls.
    pub(crate) fn unindexed_after(&self, revision: u64) -> usize {
        self.changes.unindexed_after(revision)
    }
}

/// `previous` is the hash of the entry before the change, or zero.
pub(crate) fn hash_of_change(revision: u64, key: &[u8], previous: u64) -> u64 {
    rapidhash_v3([revision, rapidhash_v3(key), previous].map(u64::to_le_bytes).as_flattened())
}

impl RestoringHistory {
    pub fn new(limits: HistoryLimits, forgotten_to: u64) -> RestoringHistory {
        RestoringHistory { limits, forgotten_to, changes: Vec::new(), scratch: Vec::new() }
    }

    pub fn len(&self) -> usize {
        self.changes.len()
    }

    pub fn is_empty(&self) -> bool {
        self.changes.is_empty()
    }

    /// Adds the next change, given by the entry before it: its two revisions and version, its value and its lease.
    ///
    /// # Errors
    /// The change is out of order.
    pub fn push_leased(
        &mut self,
        revision: u64,
        key: &[u8],
        previous: Option<([u64; 3], &[u8])>,
        lease: LeaseId,
    ) -> Result<(), HistoryError> {
        let number = self.changes.len() as u64 + 1;
        let last = self.changes.last().map_or(self.forgotten_to.saturating_add(1), |(revision, ..)| *revision);
        if revision < last || previous.is_some_and(|([_, before, _], _)| before >= revision) {
            return Err(HistoryError::Order { number });
        }
        let previous = previous.map(|(history, value)| Entry::restored(&mut self.scratch, history, key, value, lease));
        self.changes.push((revision, key.to_vec(), previous));
        Ok(())
    }

    /// The history, if it leads to `map` and has this digest.
    ///
    /// # Errors
    /// It leads to another map, or is not what was written.
    pub fn finish(self, map: &KeyValueMap, stated: u64) -> Result<History, HistoryError> {
        let mut after: BTreeMap<Vec<u8>, Option<Entry>> = BTreeMap::new();
        let mut newest_first = Vec::with_capacity(self.changes.len());
        for (at, (revision, key, previous)) in self.changes.into_iter().enumerate().rev() {
            let number = at as u64 + 1;
            let known = after.insert(key.clone(), previous.clone());
            let current = known.unwrap_or_else(|| map.get(&key).cloned());
            let is_possible = match &current {
                Some(entry) => entry.revision() == revision,
                None => previous.is_some(),
            };
            if !is_possible || revision > map.applied() {
                return Err(HistoryError::Content { number });
            }
            newest_first.push(Change { revision, current, previous });
        }
        let mut history = History::new(self.limits, self.forgotten_to);
        newest_first.into_iter().rev().for_each(|change| history.push(change));
        let found = history.sum();
        if found != stated {
            return Err(HistoryError::Digest { stated, found });
        }
        Ok(history)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn change(revision: u64, value: &[u8]) -> Change {
        let mut scratch = Vec::new();
        Change {
            revision,
            current: Some(Entry::build(&mut scratch, [revision, revision, 1], b"k", value)),
            previous: None,
        }
    }

    fn revisions<'a>(changes: impl Iterator<Item = &'a Change>) -> Vec<u64> {
        let revision = |change: &Change| {
            assert_eq!(change.key(), b"k", "a kept change has its entries");
            change.revision
        };
        changes.map(revision).collect()
    }

    #[test]
    fn a_large_revision_that_is_forgotten_leaves_the_sizes_and_deletions_that_small_ones_would() {
        let large = 5 * FORGOTTEN_SINGLY_MAX;
        // The record of deletions has room for all of them only with the second limit.
        for (changes_max, recorded) in [(10, 0), (large + 1, large)] {
            let limits = HistoryLimits { changes_max, bytes_max: 1 << 30 };
            let [mut history, mut expected] = [(); 2].map(|()| History::new(limits, 0));
            history.keep_deletions();
            let deletion = |revision| Change { revision, current: None, previous: change(1, b"value").current };
            (0..large).for_each(|_| history.push(deletion(2)));
            for one in [&mut history, &mut expected] {
                (3..=5).for_each(|revision| one.push(deletion(revision)));
                one.compacted_to = 3;
                one.held_compacted_bytes = one.held_between(0, 3);
                one.trim();
            }
            let sizes = |one: &History| (revisions(one.iter()), one.bytes, one.held_bytes, one.held_compacted_bytes);
            assert_eq!((sizes(&history), history.dropped_to), (sizes(&expected), 2));
            assert_eq!(history.deletions.map(|known| known.len()), Some(recorded));
        }
    }

    proptest! {
        /// Compares the history with a plain list, and checks that a clone does not change.
        #[test]
        fn the_history_has_the_newest_changes_in_whole_revisions(
            sizes in proptest::collection::vec((0_usize..4, 0_usize..60), 1..1_200),
            changes_max in 1_usize..900,
            taken_back in 0_usize..3,
        ) {
            let limits = HistoryLimits { changes_max, bytes_max: 400 * (CHANGE_BYTES + 20) };
            let mut history = History::new(limits, 0);
            let mut all = Vec::new();
            let mut halfway = None;
            for (revision, (count, value_bytes)) in (1..).zip(&sizes) {
                for _ in 0..*count {
                    history.push(change(revision, &vec![7; *value_bytes]));
                    all.push((revision, CHANGE_BYTES + 1 + *value_bytes as u64));
                }
                for _ in 0..taken_back.min(*count) {
                    prop_assert_eq!(history.take_back().revision, all.pop().map_or(0, |(revision, _)| revision));
                }
                history.trim();
                if revision as usize == sizes.len() / 2 {
                    halfway = Some((history.clone(), revisions(history.iter())));
                }
            }
            let from = history.forgotten_to();
            let kept: Vec<_> = all.iter().filter(|(revision, _)| *revision > from).collect();
            let bytes: u64 = kept.iter().map(|(_, bytes)| bytes).sum();
            prop_assert_eq!((history.len(), history.bytes), (kept.len(), bytes));
            prop_assert!(history.len() <= changes_max && bytes <= limits.bytes_max);
            if let Some((_, _)) = all.iter().rfind(|(revision, _)| *revision == from) {
                let with_it: Vec<_> = all.iter().filter(|(revision, _)| *revision >= from).collect();
                let bytes: u64 = with_it.iter().map(|(_, bytes)| bytes).sum();
                prop_assert!(with_it.len() > changes_max || bytes > limits.bytes_max, "nothing is forgotten early");
            }
            for after in [0, from, from + 1, from + 300, u64::MAX] {
                let expected: Vec<u64> =
                    kept.iter().map(|(revision, _)| *revision).filter(|revision| *revision > after).collect();
                prop_assert_eq!(history.count_after(after), expected.len());
                prop_assert_eq!(revisions(history.after(after)), expected);
            }
            prop_assert_eq!(revisions(history.iter()), revisions(history.after(0)));
            if let Some((copy, before)) = halfway {
                prop_assert_eq!(revisions(copy.iter()), before);
            }
        }
    }
}
