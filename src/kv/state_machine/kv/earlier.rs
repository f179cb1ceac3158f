//! A range of keys as it was at some revision: the present one, with the later changes of its own keys undone.

use core::ops::Bound;

use itertools::{Either, EitherOrBoth, Itertools as _};

use super::super::changes::LaterChanges;
use super::super::history::Change;
use super::super::requests::KeyBounds;
use super::{Entry, KeyValueMap, Tree};

/// Its methods take the bounds with which it was made, or narrower ones.
pub(super) struct StateAt<'a> {
    present: &'a Tree,
    /// None for the newest state.
    later: Option<LaterChanges<'a>>,
}

impl<'a> StateAt<'a> {
    /// The history must reach the revision. Zero means the newest state.
    pub(super) fn new(map: &'a KeyValueMap, revision: u64, bounds: KeyBounds<'_>) -> StateAt<'a> {
        let is_earlier = revision > 0 && map.history.newest().is_some_and(|newest| newest.revision > revision);
        StateAt { present: &map.entries, later: is_earlier.then(|| map.history.by_key(revision, bounds)) }
    }

    pub(super) fn count(&self, bounds: KeyBounds<'_>) -> usize {
        let growth = self.later.as_ref().map_or(0, |later| later.growth(bounds));
        self.present.ranks(bounds).len().saturating_add_signed(-growth)
    }

    /// The entry of each key in a range; none for a key that was created later.
    pub(super) fn keys(&self, bounds: KeyBounds<'_>, descending: bool) -> impl Iterator<Item = Option<&'a Entry>> {
        let present = match descending {
            true => Either::Left(self.present.range_backwards(bounds)),
            false => Either::Right(self.present.range(bounds)),
        };
        let Some(later) = &self.later else { return Either::Left(present.map(Some)) };
        let order = move |entry: &&Entry, change: &&Change| match descending {
            true => change.key().cmp(entry.key()),
            false => entry.key().cmp(change.key()),
        };
        let merged = present.merge_join_by(later.first_of_each_key(bounds, descending), order);
        Either::Right(merged.map(|key| match key {
            EitherOrBoth::Left(unchanged) => Some(unchanged),
            EitherOrBoth::Right(change) | EitherOrBoth::Both(_, change) => change.previous.as_ref(),
        }))
    }

    /// Leaves out up to `skip` entries by a binary search over the present keys. Returns the narrower bounds, and the
    /// number of entries that are still to be skipped, because they have been deleted since.
    pub(super) fn skip<'b>(&self, bounds: KeyBounds<'b>, descending: bool, skip: usize) -> (KeyBounds<'b>, usize)
    where
        'a: 'b,
    {
        let (all, mut ranks) = (self.count(bounds), self.present.ranks(bounds));
        let mut best = (bounds, skip);
        while !ranks.is_empty() {
            let middle = ranks.start.midpoint(ranks.end);
            let passed = Bound::Excluded(self.present.nth(middle).key());
            let rest = if descending { (bounds.0, passed) } else { (passed, bounds.1) };
            let left = skip.checked_sub(all.saturating_sub(self.count(rest)));
            best = left.map_or(best, |left| (rest, left));
            ranks = if left.is_some() == descending { ranks.start..middle } else { middle + 1..ranks.end };
        }
        best
    }
}
