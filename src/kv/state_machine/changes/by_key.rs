//! Finds the changes of a range of keys without a pass over those of all other keys.
//!
//! Writes maintain no index. The first reader that needs a block of full chunks sorts it by key, and leaves the result
//! in the last chunk of the block, where all clones of the queue find it. Blocks have a few sizes, so that a reader
//! searches few indexes.

use core::ops::{Bound, Range, RangeBounds};
use std::borrow::Cow;
use std::sync::OnceLock;

use itertools::{Either, Itertools as _};
use triomphe::Arc;

use super::{CHUNK_CHANGES, Change, Changes};
use crate::state_machine::requests::KeyBounds;

/// Numbers of chunks in a block, the largest first.
const BLOCK_CHUNKS: [usize; 3] = [256, 16, 1];

/// The indexes of the blocks that end with a chunk, for each size.
pub(super) type Indexes = [OnceLock<Arc<[Row]>>; BLOCK_CHUNKS.len()];

/// One change in the index of some consecutive changes. Those of one key stay in their order.
#[derive(Clone, Copy, Debug)]
pub(super) struct Row {
    offset: u16,
    /// Number of different keys before its own.
    key: u16,
    /// Creations less deletions, in this row and those before it.
    growth: i32,
}

const _: () = assert!(BLOCK_CHUNKS[0] * CHUNK_CHANGES <= 1 << u16::BITS);

/// Consecutive changes, by their positions: the oldest chunk begins at zero.
enum Part {
    Block {
        first: usize,
        size: usize,
    },
    /// Less than a chunk, which each reader sorts itself.
    Rest(Range<usize>),
}

/// The changes after a revision, in key order.
pub(in super::super) struct LaterChanges<'a> {
    changes: &'a Changes,
    /// The position of each part with its index, the oldest first.
    parts: Vec<(usize, Cow<'a, [Row]>)>,
}

impl Changes {
    /// Prepares to read the changes after a revision within these bounds, or within narrower ones.
    pub(in super::super) fn by_key(&self, revision: u64, bounds: KeyBounds<'_>) -> LaterChanges<'_> {
        let index = |part| match part {
            Part::Rest(positions) => (positions.start, Cow::Owned(self.sorted(positions, bounds))),
            Part::Block { first, size } => (self.position_of(first), Cow::Borrowed(self.index(first, size))),
        };
        LaterChanges { changes: self, parts: self.parts_after(revision).into_iter().map(index).collect() }
    }

    /// The changes after a revision within these bounds, oldest first.
    pub(in super::super) fn after_within<'a>(
        &'a self,
        revision: u64,
        bounds: KeyBounds<'_>,
    ) -> impl Iterator<Item = &'a Change> {
        let passing = move |positions| Either::Left(self.at(positions).filter(move |change| is_in(bounds, change)));
        self.parts_after(revision).into_iter().flat_map(move |part| match part {
            Part::Rest(positions) => passing(positions),
            Part::Block { first, size } => {
                let (start, all) = (self.position_of(first), self.index(first, size));
                let rows = &all[self.within(start, all, bounds)];
                // The caller may want only the first few, and a pass finds those sooner than sorting does.
                if rows.len() > all.len() / 16 {
                    return passing(start..start + all.len());
                }
                Either::Right(rows.iter().sorted_by_key(|row| row.offset).map(move |row| self.change(start, row)))
            }
        })
    }

    /// Number of changes that `by_key` must add to indexes first.
    pub(in super::super) fn unindexed_after(&self, revision: u64) -> usize {
        let unindexed = |part| match part {
            Part::Block { first, size } if self.place_of_index(first, size).get().is_none() => BLOCK_CHUNKS[size],
            _ => 0,
        };
        self.parts_after(revision).into_iter().map(unindexed).sum::<usize>() * CHUNK_CHANGES
    }

    fn parts_after(&self, revision: u64) -> Vec<Part> {
        let end = self.skipped + self.len;
        let (mut start, mut parts) = (end - self.count_after(revision), Vec::new());
        let mut first = start.saturating_sub(self.oldest.len()).div_ceil(CHUNK_CHANGES);
        if first <= self.between.len() {
            parts.push(Part::Rest(start..self.position_of(first)));
            start = self.position_of(self.between.len());
        }
        // Blocks are aligned, so that readers of different revisions use the same ones.
        while let Some(size) = BLOCK_CHUNKS
            .iter()
            .position(|chunks| (self.passed + first).is_multiple_of(*chunks) && first + chunks <= self.between.len())
        {
            parts.push(Part::Block { first, size });
            first += BLOCK_CHUNKS[size];
        }
        parts.push(Part::Rest(start..end));
        parts
    }

    fn position_of(&self, chunk: usize) -> usize {
        self.oldest.len() + chunk * CHUNK_CHANGES
    }

    fn index(&self, first: usize, size: usize) -> &[Row] {
        let index = self.place_of_index(first, size);
        index.get().unwrap_or_else(|| {
            let positions = self.position_of(first)..self.position_of(first + BLOCK_CHUNKS[size]);
            // Sorting inside the lock would let the event loop wait for a thread with a low priority.
            let rows = Arc::from(self.sorted(positions, (Bound::Unbounded, Bound::Unbounded)));
            index.get_or_init(|| rows)
        })
    }

    fn place_of_index(&self, first: usize, size: usize) -> &OnceLock<Arc<[Row]>> {
        &self.between[first + BLOCK_CHUNKS[size] - 1].indexes[size]
    }

    /// The changes from a position to the end of its chunk.
    fn rest_of_chunk(&self, position: usize) -> &[Change] {
        let Some(later) = position.checked_sub(self.oldest.len()) else { return &self.oldest[position..] };
        &self.between.get(later / CHUNK_CHANGES).unwrap_or(&self.newest)[later % CHUNK_CHANGES..]
    }

    /// The changes at these positions, which end where a chunk ends.
    fn at(&self, positions: Range<usize>) -> impl Iterator<Item = &Change> {
        positions.step_by(CHUNK_CHANGES).flat_map(|position| self.rest_of_chunk(position))
    }

    fn change(&self, start: usize, row: &Row) -> &Change {
        &self.rest_of_chunk(start + usize::from(row.offset))[0]
    }

    /// The index of the changes within the bounds.
    fn sorted(&self, positions: Range<usize>, bounds: KeyBounds<'_>) -> Vec<Row> {
        let changes = self.at(positions).zip(0..=u16::MAX).filter(|(change, _)| is_in(bounds, change));
        let growth = |change: &Change| i32::from(change.current.is_some()) - i32::from(change.previous.is_some());
        let mut keys: Vec<_> = changes.map(|(change, offset)| (change.key(), offset, growth(change))).collect();
        keys.sort_by_key(|(key, ..)| *key);
        let (mut rows, mut growth) = (Vec::with_capacity(keys.len()), 0);
        for (same, key) in keys.chunk_by(|one, other| one.0 == other.0).zip(0..=u16::MAX) {
            for (_, offset, own) in same {
                growth += own;
                rows.push(Row { offset: *offset, key, growth });
            }
        }
        rows
    }

    /// The part of an index that is within the bounds.
    fn within(&self, start: usize, rows: &[Row], (first, last): KeyBounds<'_>) -> Range<usize> {
        let from = rows.partition_point(|row| !is_in((first, Bound::Unbounded), self.change(start, row)));
        from..from + rows[from..].partition_point(|row| is_in((Bound::Unbounded, last), self.change(start, row)))
    }
}

fn is_in(bounds: KeyBounds<'_>, change: &Change) -> bool {
    RangeBounds::<[u8]>::contains(&bounds, change.key())
}

/// Takes the rows of the first key, or of the last one, and returns the first of them.
fn take_key<'a>(rows: &mut &'a [Row], descending: bool) -> Option<&'a Row> {
    let key = if descending { rows.last() } else { rows.first() }?.key;
    let (before, rest) = rows.split_at(rows.partition_point(|row| row.key < key));
    let (own, after) = rest.split_at(rest.partition_point(|row| row.key == key));
    *rows = if descending { before } else { after };
    own.first()
}

impl<'a> LaterChanges<'a> {
    /// By how many keys the changes have enlarged a range.
    pub(in super::super) fn growth(&self, bounds: KeyBounds<'_>) -> isize {
        let of_part = |(start, rows): &(usize, Cow<'_, [Row]>)| {
            let within = self.changes.within(*start, rows, bounds);
            let growth_before = |at: usize| rows[..at].last().map_or(0, |row| row.growth as isize);
            growth_before(within.end) - growth_before(within.start)
        };
        self.parts.iter().map(of_part).sum()
    }

    /// The first change of each key in a range.
    pub(in super::super) fn first_of_each_key(
        &self,
        bounds: KeyBounds<'_>,
        descending: bool,
    ) -> impl Iterator<Item = &'a Change> {
        let parts = self.parts.iter().map(move |(start, rows)| {
            let mut rows = &rows[self.changes.within(*start, rows, bounds)];
            core::iter::from_fn(move || Some((*start, self.changes.change(*start, take_key(&mut rows, descending)?))))
        });
        let is_before = move |(start, one): &(usize, &Change), (other_start, other): &(usize, &Change)| {
            let by_key = if descending { other.key().cmp(one.key()) } else { one.key().cmp(other.key()) };
            by_key.then(start.cmp(other_start)).is_lt()
        };
        parts.kmerge_by(is_before).map(|(_, change)| change).dedup_by(|one, other| one.key() == other.key())
    }
}
