//! A queue of changes that can be very long: a clone takes constant time, and a push or a removal rarely touches more
//! than one chunk.
//!
//! The chunk that is being filled and the one that is being emptied are fields of the queue. All others are in a tree,
//! which costs several times as much to change.

use core::cmp::Ordering;
use core::ops::{Deref, DerefMut};

use imbl::Vector;
use triomphe::Arc;

use super::history::Change;

mod by_key;

use by_key::Indexes;
pub(super) use by_key::LaterChanges;

/// Number of changes in one chunk: the most that a push copies while a clone shares the queue.
const CHUNK_CHANGES: usize = 256;

/// Number of changes whose entries are prefetched together before they are removed. The entries have long left the
/// processor's caches by then, and waiting for one after the other would take a sixth of a write's time.
const PREFETCHED_TOGETHER: usize = 16;

type Chunk = Arc<IndexedChanges>;

#[derive(Clone, Debug, Default)]
struct IndexedChanges {
    changes: Vec<Change>,
    indexes: Indexes,
}

impl Deref for IndexedChanges {
    type Target = Vec<Change>;

    #[inline]
    fn deref(&self) -> &Vec<Change> {
        &self.changes
    }
}

impl DerefMut for IndexedChanges {
    #[inline]
    fn deref_mut(&mut self) -> &mut Vec<Change> {
        &mut self.changes
    }
}

/// The queue, in the order of the revisions, which never decrease.
#[derive(Clone, Debug, Default)]
pub(super) struct Changes {
    oldest: Chunk,
    /// Removed changes at the start of the oldest chunk. Their entries may be freed already.
    skipped: usize,
    /// Full chunks.
    between: Vector<Chunk>,
    /// Number of chunks that have left `between`.
    passed: usize,
    newest: Chunk,
    len: usize,
}

impl Changes {
    pub(super) fn len(&self) -> usize {
        self.len
    }

    #[inline]
    pub(super) fn oldest(&self) -> Option<&Change> {
        self.oldest.get(self.skipped).or_else(|| self.newest.first())
    }

    #[inline]
    pub(super) fn newest(&self) -> Option<&Change> {
        let older = || self.between.back().map_or(&self.oldest[self.skipped..], |chunk| &chunk[..]).last();
        self.newest.last().or_else(older)
    }

    #[inline]
    pub(super) fn push(&mut self, change: Change) {
        self.len += 1;
        let newest = Arc::make_mut(&mut self.newest);
        if newest.capacity() == 0 {
            newest.reserve_exact(CHUNK_CHANGES);
        }
        newest.push(change);
        if newest.len() == CHUNK_CHANGES {
            self.between.push_back(core::mem::take(&mut self.newest));
            self.refill();
        }
    }

    /// Removes the newest change. The caller must have pushed it after the last removal of an old one.
    pub(super) fn take_back(&mut self) -> Option<Change> {
        if self.newest.is_empty() {
            self.newest = self.between.pop_back().unwrap_or_else(|| core::mem::take(&mut self.oldest));
            Arc::make_mut(&mut self.newest).indexes = Indexes::default();
        }
        let change = Arc::make_mut(&mut self.newest).pop()?;
        self.len -= 1;
        Some(change)
    }

    /// Prefetches the next `PREFETCHED_TOGETHER` changes that will be removed, once for each such group. Changes
    /// that a clone shares are not freed, so they need no prefetch.
    #[inline]
    pub(super) fn prefetch_oldest(&self) {
        if self.skipped.is_multiple_of(PREFETCHED_TOGETHER) && self.oldest.is_unique() {
            self.oldest.iter().skip(self.skipped).take(PREFETCHED_TOGETHER).for_each(Change::prefetch);
        }
    }

    /// Removes the oldest change.
    #[inline]
    pub(super) fn remove_oldest(&mut self) {
        if self.oldest.len() == self.skipped {
            self.refill();
        }
        // Entries are freed one at a time, so that the next change can use their memory: the allocator does not keep a
        // whole chunk at hand. A chunk that a clone shares is freed as a whole.
        if let Some(chunk) = Arc::get_mut(&mut self.oldest) {
            (chunk[self.skipped].current, chunk[self.skipped].previous) = (None, None);
        }
        self.skipped += 1;
        self.len -= 1;
        if self.oldest.len() == self.skipped {
            self.refill();
        }
    }

    /// Replaces the oldest chunk with the next one if all its changes are removed.
    fn refill(&mut self) {
        if self.oldest.len() == self.skipped {
            self.oldest = self.between.pop_front().unwrap_or_else(|| core::mem::take(&mut self.newest));
            self.skipped = 0;
            self.passed += 1;
        }
    }

    /// Updates the change of this revision for which `is_it` returns true, if the queue still has it.
    pub(super) fn update(&mut self, revision: u64, is_it: impl Fn(&Change) -> bool, update: impl FnOnce(&mut Change)) {
        let find = |changes: &[Change]| {
            let first = changes.partition_point(|change| change.revision < revision);
            let same = changes[first..].iter().take_while(|change| change.revision == revision);
            same.zip(first..).find(|(change, _)| is_it(change)).map(|(_, at)| at)
        };
        if let Some(at) = find(&self.newest) {
            return update(&mut Arc::make_mut(&mut self.newest)[at]);
        }
        if let Some(at) = find(&self.oldest[self.skipped..]) {
            return update(&mut Arc::make_mut(&mut self.oldest)[self.skipped + at]);
        }
        // A revision may reach over several chunks.
        for chunk in self.chunks_before(|change| change.revision < revision)..self.between.len() {
            if self.between[chunk].first().is_none_or(|change| change.revision > revision) {
                return;
            }
            if let Some(at) = find(&self.between[chunk]) {
                return update(&mut Arc::make_mut(&mut self.between[chunk])[at]);
            }
        }
    }

    /// All changes, oldest first.
    pub(super) fn iter(&self) -> impl Iterator<Item = &Change> {
        self.after(0)
    }

    /// The changes after a revision, oldest first.
    pub(super) fn after(&self, revision: u64) -> impl Iterator<Item = &Change> {
        let is_before = |change: &Change| change.revision <= revision;
        let rest = |changes: &'_ [Change]| changes.partition_point(is_before);
        let (oldest, newest) = (&self.oldest[self.skipped..], &self.newest[..]);
        let chunk = self.chunks_before(is_before);
        let skip = self.between.get(chunk).map_or(0, |chunk| rest(chunk));
        let between = self.between.focus().narrow(chunk..).into_iter().flat_map(|chunk| chunk.iter()).skip(skip);
        oldest[rest(oldest)..].iter().chain(between).chain(&newest[rest(newest)..])
    }

    /// Number of changes after a revision, without a look at each.
    pub(super) fn count_after(&self, revision: u64) -> usize {
        let is_before = |change: &Change| change.revision <= revision;
        let chunk = self.chunks_before(is_before);
        let parts = [&self.oldest[self.skipped..], self.between.get(chunk).map_or(&[], |chunk| chunk), &self.newest];
        self.len - chunk * CHUNK_CHANGES - parts.iter().map(|part| part.partition_point(is_before)).sum::<usize>()
    }

    /// Number of full chunks at the start whose changes are all before some point.
    fn chunks_before(&self, is_before: impl Fn(&Change) -> bool) -> usize {
        let order = |chunk: &Chunk| match chunk.last().is_some_and(&is_before) {
            true => Ordering::Less,
            false => Ordering::Greater,
        };
        self.between.binary_search_by(order).unwrap_or_else(|place| place)
    }
}
