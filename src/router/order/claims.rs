//! Finds the earlier open requests with which a request conflicts. Requests are known by their numbers, which rise.

use core::hash::{Hash as _, Hasher as _};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::DefaultHasher;

use raftctl_raft::Index;

use super::footprint::{Claim, Name};

/// Number of revisions that `LastWrites` keeps. Names with the same hash share one.
const SLOTS: u64 = 4_096;

/// The claims of all open requests.
#[derive(Default)]
pub(super) struct Claims {
    reading: ByName,
    writing: ByName,
}

#[derive(Default)]
struct ByName {
    single: BTreeSet<(Name, u64)>,
    /// By the number of the request, and the place among its claims.
    ranges: BTreeMap<(u64, usize), Claim>,
}

impl Claims {
    pub fn insert(&mut self, number: u64, claims: &[Claim]) {
        for (place, claim) in claims.iter().enumerate() {
            let all = if claim.writes { &mut self.writing } else { &mut self.reading };
            if claim.end.is_some() {
                all.ranges.insert((number, place), claim.clone());
            } else {
                all.single.insert((claim.first.clone(), number));
            }
        }
    }

    pub fn remove(&mut self, number: u64, claims: Vec<Claim>) {
        for (place, claim) in claims.into_iter().enumerate() {
            let all = if claim.writes { &mut self.writing } else { &mut self.reading };
            if claim.end.is_some() {
                all.ranges.remove(&(number, place));
            } else {
                all.single.remove(&(claim.first, number));
            }
        }
    }

    /// The single names in a range that open requests write.
    pub fn written_in(&self, range: &Claim) -> impl Iterator<Item = &Name> {
        let names = self.writing.single.range((range.first.clone(), 0)..).map(|(name, _)| name);
        names.take_while(|name| range.contains(name))
    }

    /// Adds the requests before `number` that conflict with its `claim`. The search ends at a write that covers the
    /// claim, because that write itself follows all earlier ones.
    pub fn find_conflicts(&self, number: u64, claim: &Claim, found: &mut Vec<u64>) {
        let mut from = 0;
        if claim.end.is_none()
            && !self.writing.single.is_empty()
            && let Some((name, last)) = self.writing.single.range(..(claim.first.clone(), number)).next_back()
            && *name == claim.first
        {
            from = *last;
            found.push(from);
        }
        for ((earlier, _), range) in self.writing.ranges_in(from, number, claim).rev() {
            found.push(*earlier);
            if range.covers(claim) {
                from = *earlier;
                break;
            }
        }
        if claim.end.is_some() {
            self.writing.find_single(from, number, claim, found);
        }
        if claim.writes {
            self.reading.find_single(from, number, claim, found);
            found.extend(self.reading.ranges_in(from, number, claim).map(|((earlier, _), _)| *earlier));
        }
    }
}

impl ByName {
    fn find_single(&self, from: u64, before: u64, claim: &Claim, found: &mut Vec<u64>) {
        if self.single.is_empty() {
            return;
        }
        let end = claim.end.clone().map_or_else(|| (claim.first.clone(), before), |end| (end, 0));
        let numbers = self.single.range((claim.first.clone(), from)..end).map(|(_, number)| *number);
        found.extend(numbers.filter(|number| (from..before).contains(number)));
    }

    fn ranges_in(
        &self,
        from: u64,
        before: u64,
        claim: &Claim,
    ) -> impl DoubleEndedIterator<Item = (&(u64, usize), &Claim)> {
        self.ranges.range((from, 0)..(before, 0)).filter(move |(_, range)| range.overlaps(claim))
    }
}

/// The revisions of a client's own writes, which its stale reads must see. Other keys stay readable at a node that
/// lags behind.
#[derive(Default)]
pub(super) struct LastWrites {
    by_hash: Vec<Index>,
    of_ranges: Index,
    of_all: Index,
}

impl LastWrites {
    pub fn note(&mut self, claims: &[Claim], revision: Index) {
        self.by_hash.resize(SLOTS as usize, Index(0));
        for claim in claims.iter().filter(|claim| claim.writes) {
            let last = if claim.end.is_some() { &mut self.of_ranges } else { &mut self.by_hash[slot(&claim.first)] };
            *last = revision.max(*last);
            self.of_all = self.of_all.max(revision);
        }
    }

    /// A revision that has all writes which conflict with these claims.
    pub fn of(&self, claims: &[Claim]) -> Index {
        let last = |claim: &Claim| match claim.end {
            Some(_) => self.of_all,
            None => self.by_hash.get(slot(&claim.first)).map_or(self.of_ranges, |last| self.of_ranges.max(*last)),
        };
        claims.iter().map(last).max().unwrap_or_default()
    }
}

fn slot(name: &Name) -> usize {
    let mut hasher = DefaultHasher::new();
    name.hash(&mut hasher);
    (hasher.finish() % SLOTS) as usize
}
