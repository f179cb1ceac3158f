//! Reads ranges of keys, for every client. In key order, a page costs as much as its own entries.

use core::cmp::Ordering;

use itertools::Either;

use super::super::requests::{Compare, CompareTo, KeyRange, Order, RangeQuery};
use super::super::responses::{RESPONSE_ENTRY_BYTES, RangeResponse, StoreError};
use super::earlier::StateAt;
use super::{Entry, KeyValueMap, Page, Scan};

/// References to the entries that a query finds; nothing is copied yet.
#[derive(Default)]
pub(super) struct Found<'a> {
    pub(super) entries: Vec<&'a Entry>,
    more: bool,
    count: u64,
    keys_only: bool,
}

/// All entries of a query in its order. They are shared with the map.
pub struct SortedRange {
    query: RangeQuery,
    entries: Vec<Entry>,
    count: u64,
}

impl KeyValueMap {
    /// The entries that a query asks for.
    ///
    /// # Errors
    /// The revision of the query is compacted, or does not exist yet.
    pub fn range(&self, query: &RangeQuery) -> Result<RangeResponse, StoreError> {
        self.find(query).map(Found::into_response)
    }

    /// As `range`, without the first `skip` entries, and with at most `bytes_max` bytes but at least one entry. The
    /// limit of the query counts after the skipped entries. `more` says that further entries exist.
    ///
    /// # Errors
    /// As `range`.
    pub fn range_part(&self, query: &RangeQuery, skip: u64, bytes_max: u64) -> Result<RangeResponse, StoreError> {
        let revision = self.readable_or_newest(query.revision)?;
        Ok(self.find_part(query, (revision, skip), |_| true, room(bytes_max, query.keys_only)).into_response())
    }

    /// Sorts a range once for all its parts, whatever the limit of the query.
    ///
    /// # Errors
    /// As `range`.
    pub fn sorted_range(&self, query: &RangeQuery) -> Result<SortedRange, StoreError> {
        let (query, revision) = (RangeQuery { limit: 0, ..query.clone() }, self.readable_or_newest(query.revision)?);
        let Found { entries, count, .. } = self.find_part(&query, (revision, 0), |_| true, |_| true);
        Ok(SortedRange { query, entries: entries.into_iter().cloned().collect(), count })
    }

    /// A page of the newest keys with a prefix.
    pub fn scan(&self, scan: Scan<'_>) -> Page {
        let mut query = RangeQuery::new(KeyRange::listing(scan.prefix));
        if let Some(after) = scan.after {
            query.continue_after(after);
        }
        let (mut items, mut bytes) = (0, 0);
        let has_room = |entry: &Entry| {
            items += 1;
            bytes += shown_bytes(entry, scan.keys_only);
            items <= scan.items_max && (bytes <= scan.bytes_max || items == 1)
        };
        let RangeResponse { entries, more, .. } = self.find_part(&query, (0, 0), |_| true, has_room).into_response();
        Page { entries, more }
    }

    /// Calls `visit` with the size of each key that a query passes over, as long as it returns true.
    pub(crate) fn visit(&self, query: &RangeQuery, skip: u64, mut visit: impl FnMut(usize) -> bool) {
        let visit = |entry: Option<&Entry>| visit(entry.map_or(0, |entry| shown_bytes(entry, query.keys_only)));
        self.find_part(query, (self.readable(query.revision).unwrap_or(0), skip), visit, |_| true);
    }

    /// Whether the comparison holds for all keys in its range. An empty range counts as one key that does not exist.
    pub fn holds(&self, compare: &Compare) -> bool {
        let holds =
            |entry: Option<&Entry>| order(entry, &compare.operand).is_some_and(|order| compare.relation.holds(order));
        let mut entries = self.entries_in(&compare.keys).peekable();
        if entries.peek().is_none() { holds(None) } else { entries.all(|entry| holds(Some(entry))) }
    }

    /// The entries of a range, in key order.
    pub fn entries_in(&self, keys: &KeyRange) -> impl Iterator<Item = &Entry> {
        keys.bounds().into_iter().flat_map(move |bounds| self.entries.range(bounds))
    }

    pub(super) fn find(&self, query: &RangeQuery) -> Result<Found<'_>, StoreError> {
        Ok(self.find_part(query, (self.readable(query.revision)?, 0), |_| true, |_| true))
    }

    /// The newest state can be read even if the history is compacted up to it.
    fn readable_or_newest(&self, revision: u64) -> Result<u64, StoreError> {
        if revision == self.applied { Ok(0) } else { self.readable(revision) }
    }

    /// The same revision, if the history reaches it.
    pub(crate) fn readable(&self, revision: u64) -> Result<u64, StoreError> {
        let forgotten_to = self.history.forgotten_to();
        if revision > self.applied {
            Err(StoreError::FutureRevision { newest: self.applied })
        } else if (1..=forgotten_to).contains(&revision) && !self.history.has_imported(revision) {
            Err(StoreError::Compacted { oldest: forgotten_to + 1 })
        } else {
            Ok(revision)
        }
    }

    /// The entries after the first `skip` ones at a readable revision, as long as `has_room`. The search ends early if
    /// `goes_on` says so for a key that it passes over.
    fn find_part(
        &self,
        query: &RangeQuery,
        (revision, skip): (u64, u64),
        mut goes_on: impl FnMut(Option<&Entry>) -> bool,
        has_room: impl FnMut(&Entry) -> bool,
    ) -> Found<'_> {
        let Some(mut bounds) = query.keys.bounds() else { return Found::default() };
        let state = StateAt::new(self, revision, bounds);
        let found = Found { count: state.count(bounds) as u64, keys_only: query.keys_only, ..Found::default() };
        if query.count_only {
            return found;
        }
        let mut skip = usize::try_from(skip).unwrap_or(usize::MAX);
        let limit = limit_of(query);
        let is_by_key = query.order == Order::Key;
        if skip > 0 && is_by_key && (query.modified, query.created) == ((0, 0), (0, 0)) {
            (bounds, skip) = state.skip(bounds, query.descending, skip);
        }
        let within = |(first, last): (u64, u64), number: u64| number >= first && (last == 0 || number <= last);
        let matching = state
            .keys(bounds, query.descending && is_by_key)
            .take_while(|entry| goes_on(*entry))
            .flatten()
            .filter(|entry| within(query.modified, entry.revision()) && within(query.created, entry.created()));
        let ordered = match is_by_key {
            true => Either::Left(matching.skip(skip)),
            // One more entry tells whether the answer has all.
            false => Either::Right(sorted(matching.collect(), query, skip, limit.saturating_add(1)).into_iter()),
        };
        found.filled(ordered, limit, has_room)
    }
}

impl SortedRange {
    /// As `KeyValueMap::range_part`; none if the query differs in more than its limit.
    pub fn part(&self, query: &RangeQuery, skip: u64, bytes_max: u64) -> Option<RangeResponse> {
        let rest = self.entries.iter().skip(usize::try_from(skip).unwrap_or(usize::MAX));
        let found = Found { count: self.count, keys_only: query.keys_only, ..Found::default() };
        (self.query == RangeQuery { limit: 0, ..query.clone() })
            .then(|| found.filled(rest, limit_of(query), room(bytes_max, query.keys_only)).into_response())
    }
}

fn limit_of(query: &RangeQuery) -> usize {
    usize::try_from(query.limit).ok().filter(|limit| *limit > 0).unwrap_or(usize::MAX)
}

/// Tells for each entry of a response whether it fits. The first one always does.
fn room(bytes_max: u64, keys_only: bool) -> impl FnMut(&Entry) -> bool {
    let mut bytes = 0;
    move |entry| {
        let is_first = bytes == 0;
        bytes += RESPONSE_ENTRY_BYTES + shown_bytes(entry, keys_only) as u64;
        bytes <= bytes_max || is_first
    }
}

fn shown_bytes(entry: &Entry, keys_only: bool) -> usize {
    entry.key().len() + if keys_only { 0 } else { entry.value().len() }
}

/// `count` entries in the order of the query, after the first `skip` ones. Only these are sorted.
fn sorted<'a>(mut entries: Vec<&'a Entry>, query: &RangeQuery, skip: usize, count: usize) -> Vec<&'a Entry> {
    let order = |one: &&Entry, other: &&Entry| {
        let by_field = match query.order {
            Order::Key => one.key().cmp(other.key()),
            Order::Version => one.version().cmp(&other.version()),
            Order::Created => one.created().cmp(&other.created()),
            Order::Modified => one.revision().cmp(&other.revision()),
            Order::Value => one.value().cmp(other.value()),
        };
        if query.descending { by_field.reverse() } else { by_field }.then_with(|| one.key().cmp(other.key()))
    };
    if (1..entries.len()).contains(&skip) {
        entries.select_nth_unstable_by(skip, order);
    }
    entries.drain(..skip.min(entries.len()));
    if count < entries.len() {
        entries.select_nth_unstable_by(count, order);
        entries.truncate(count);
    }
    entries.sort_unstable_by(order);
    entries
}

impl<'a> Found<'a> {
    fn filled(
        mut self,
        entries: impl Iterator<Item = &'a Entry>,
        limit: usize,
        mut has_room: impl FnMut(&Entry) -> bool,
    ) -> Found<'a> {
        for entry in entries {
            self.more = self.entries.len() == limit || !has_room(entry);
            if self.more {
                break;
            }
            self.entries.push(entry);
        }
        self
    }

    pub(super) fn into_response(self) -> RangeResponse {
        let mut scratch = Vec::new();
        let mut copy = |entry: &Entry| match self.keys_only {
            true => entry.with_value(&mut scratch, &[]),
            false => entry.clone(),
        };
        let entries = self.entries.iter().map(|entry| copy(entry)).collect();
        RangeResponse { entries, more: self.more, count: self.count }
    }
}

/// Order of the compared field of an entry relative to the operand. None if the value of an absent key is compared.
fn order(entry: Option<&Entry>, operand: &CompareTo) -> Option<Ordering> {
    let number = |of: fn(&Entry) -> u64, operand: &i64| {
        let number = entry.map_or(0, of);
        // No revision comes near `i64::MAX`.
        i64::try_from(number).unwrap_or(i64::MAX).cmp(operand)
    };
    Some(match operand {
        CompareTo::Version(version) => number(Entry::version, version),
        CompareTo::Created(revision) => number(Entry::created, revision),
        CompareTo::Modified(revision) => number(Entry::revision, revision),
        CompareTo::Lease(lease) => entry.map(Entry::lease).unwrap_or_default().cmp(lease),
        CompareTo::Value(value) => entry?.value().cmp(value),
    })
}
