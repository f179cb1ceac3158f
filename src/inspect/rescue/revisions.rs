//! Finds the revisions of etcd's entries. The log names none, but the database has its changes in the same order.
//!
//! Giving each revision to the last entry that can have made it yields a lower bound for the revision after an entry.
//! The first such entry yields an upper bound, but only from a revision on that was made within the log: an entry may
//! have failed, and match a revision that the same request made before the log began.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::super::etcd_member::Action;
use super::super::log::Source;
use super::chain::{Chain, leading_to};
use super::evidence::{Entry, Evidence, RowSum, Summary};
use super::overlap::{CONFIRMING, begin_at_first, is_guarded, is_no_repetition, may_have_made, uncompacted};
use super::{Span, plan};

/// A revision, and the last entry that can have made it.
type Match<'a> = (&'a [RowSum], &'a Entry);

/// The revisions that the entries of an etcd member have made, by index, as far as its files prove them. It needs
/// memory for the log and the database.
pub fn revisions_of(source: &Source) -> BTreeMap<u64, u64> {
    let Ok(mut evidence) = Evidence::read(std::slice::from_ref(source), &|_| {}) else { return BTreeMap::new() };
    let chain = Chain::of(&evidence);
    plan::check_databases(&mut evidence, &chain);
    let proved = |(_, database)| {
        let makers = makers(database, &chain).into_iter();
        makers.filter(|one| one.first == Some(one.last)).map(|one| (one.last, one.revision))
    };
    evidence.intact().flat_map(proved).collect()
}

/// The revisions that a database can have had after an earlier entry; none if the entry is too old to tell.
pub(super) fn revisions_after(database: &Summary, chain: &Chain, index: u64) -> Option<Span> {
    let makers = makers(database, chain);
    let first = match makers.iter().rfind(|one| one.last <= index) {
        Some(made) => made.revision,
        None => makers.first().filter(|next| next.last == index + 1)?.revision - 1,
    };
    let possible = makers.iter().take_while(|one| one.first.is_none_or(|first| first <= index));
    Some(Span { first, last: possible.last().map_or(first, |one| one.revision) })
}

/// The indexes of the entries that can have made a revision.
struct Makers {
    revision: u64,
    /// None if the revision may be older than the log.
    first: Option<u64>,
    last: u64,
}

/// The newest revisions that the log explains, in ascending order.
fn makers(database: &Summary, chain: &Chain) -> Vec<Makers> {
    let entries = leading_to(&chain.entries, database.applied);
    let mut left = entries.iter();
    let revisions = uncompacted(database).chunk_by(|one, next| one.at.0 == next.at.0).rev();
    let mut matches: Vec<Match<'_>> =
        revisions.map_while(|rows| Some((rows, &**left.rfind(|entry| fits(database, entry, rows))?))).collect();
    matches.reverse();
    let logged_from = match chain.begins_empty && begin_at_first(entries) {
        true => 0,
        false => first_logged(&matches, entries, is_guarded(database, &chain.entries)),
    };
    let mut left = entries.iter();
    let bounds = matches.iter().enumerate().map(|(at, (rows, last))| {
        let first = if at < logged_from { None } else { left.find(|entry| fits(database, entry, rows)) };
        Makers { revision: rows[0].at.0, first: first.map(|entry| entry.index()), last: last.index() }
    });
    bounds.collect()
}

/// The position of the first revision that an entry of the log has made. Either that entry cannot have failed, or
/// several entries match in order, of which one is no request that programs repeat in vain.
fn first_logged(matches: &[Match<'_>], entries: &[Arc<Entry>], is_guarded: bool) -> usize {
    let mut puts: BTreeMap<(u64, Option<u64>), usize> = BTreeMap::new();
    entries.iter().flat_map(|entry| &entry.puts).for_each(|put| *puts.entry(*put).or_default() += 1);
    let count = |key, value| puts.get(&(key, value)).copied().unwrap_or(0);
    let is_unique = |row: &RowSum| row.value.is_some() && count(row.key, row.value) + count(row.key, None) == 1;
    let (mut confirming, mut has_new_request) = (0, false);
    let found = matches.iter().position(|(rows, entry)| {
        let has_unique_put = rows.iter().any(is_unique);
        // The end of a lease names no key, so it matches every deletion.
        if has_unique_put || entry.puts.is_empty() && matches!(entry.request().action, Action::Write { .. }) {
            confirming += 1;
            has_new_request |= is_no_repetition(entry);
        }
        has_unique_put && entry.is_unconditional && !is_guarded || confirming >= CONFIRMING && has_new_request
    });
    found.unwrap_or(matches.len())
}

/// `may_have_made`, if the entry also names the keys that were deleted.
fn fits(database: &Summary, entry: &Entry, rows: &[RowSum]) -> bool {
    may_have_made(entry, rows)
        && rows.iter().find(|row| row.value.is_none()).and_then(|row| database.deleted.get(&row.key)).is_none_or(
            |key| {
                let request = entry.request();
                !matches!(request.action, Action::Write { .. })
                    || request.written_keys().iter().any(|keys| keys.contains(key))
            },
        )
}
