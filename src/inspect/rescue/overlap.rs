//! Compares a database with the entries that it has applied. Logs have checksums, and pages have none.
//!
//! A log names no revisions, and may begin in the middle of the cluster's life. But revisions are in the order of their
//! entries, and each value that a revision has put is in its entry.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::super::etcd_member::{Action, Store};
use super::chain::{Chain, leading_to};
use super::evidence::{Entry, Log, RowSum, Summary};

/// Number of revisions with puts that are taken as proof. Fewer could match entries that had no effect.
pub(super) const CONFIRMING: usize = 3;

/// Number of conditional writes of which at least one is expected to have had an effect.
const CONDITIONAL_WRITES: usize = 8;

/// How the newest revisions of a database match the entries up to its last one.
#[derive(Debug, Default)]
pub(super) struct Overlap {
    /// Index and revision of each entry whose changes were found, the newest first.
    pub matched: Vec<(u64, u64)>,
    /// A revision that no entry can have made, although the log reaches back to it.
    pub wrong_revision: Option<u64>,
    /// Whether no entry at its place has even its keys or its values, so that a flipped bit does not explain it.
    pub is_unlogged: bool,
    /// An entry whose put the database lacks, although nothing can have prevented it.
    pub lacking_entry: Option<u64>,
}

/// Checksums of keys with their values.
pub(super) struct Contents(BTreeSet<(u64, Option<u64>)>);

impl Contents {
    pub(super) fn of_entries(entries: &[Arc<Entry>]) -> Contents {
        Contents(entries.iter().flat_map(|entry| entry.puts.iter().copied()).collect())
    }

    pub(super) fn of_rows(rows: &[RowSum]) -> Contents {
        Contents(rows.iter().map(|row| (row.key, row.value)).collect())
    }

    pub(super) fn has(&self, key: u64, value: Option<u64>) -> bool {
        self.0.contains(&(key, value))
    }

    pub(super) fn has_value(&self, row: &RowSum) -> bool {
        row.value.is_some() && self.0.contains(&(row.key, row.value))
    }

    fn lacks_put_of(&self, entry: &Entry) -> bool {
        entry.is_unconditional && entry.puts.iter().any(|put| !self.0.contains(put))
    }
}

impl Overlap {
    pub(super) fn of(database: &Summary, chain: &Chain) -> Overlap {
        let entries = leading_to(&chain.entries, database.applied);
        let (mut overlap, mut left) = (Overlap::default(), entries);
        let revisions: Vec<&[RowSum]> = uncompacted(database).chunk_by(|one, next| one.at.0 == next.at.0).collect();
        let mut revisions = revisions.into_iter().rev();
        // The entries from here on have made no revision that is compacted.
        let mut uncompacted_from = entries.len();
        while let Some(rows) = revisions.next() {
            let Some(found) = left.iter().rposition(|entry| may_have_made(entry, rows)) else {
                let previous = revisions.clone().next();
                let previous = previous.and_then(|rows| left.iter().rposition(|entry| may_have_made(entry, rows)));
                let between = &left[previous.map_or(0, |found| found + 1)..];
                let with_puts = revisions.filter(|rows| rows.iter().any(|row| row.value.is_some()));
                let mut earlier = left;
                let maker = |rows: &[RowSum]| {
                    let found = earlier.iter().rposition(|entry| may_have_made(entry, rows))?;
                    let entry = &earlier[found];
                    earlier = &earlier[..found];
                    Some(entry)
                };
                let makers: Vec<&Arc<Entry>> = with_puts.map_while(maker).collect();
                let is_reached = (makers.len() >= CONFIRMING && makers.iter().any(|entry| is_no_repetition(entry)))
                    || (chain.begins_empty && begin_at_first(entries));
                overlap.wrong_revision = is_reached.then_some(rows[0].at.0);
                overlap.is_unlogged = is_reached && !between.iter().any(|entry| resembles(entry, rows));
                uncompacted_from = 0;
                break;
            };
            overlap.matched.push((left[found].index(), rows[0].at.0));
            (left, uncompacted_from) = (&left[..found], found);
        }
        if !is_guarded(database, &chain.entries) {
            let stored = Contents::of_rows(&database.rows);
            let from = if database.compacted_to == 0 { 0 } else { uncompacted_from };
            let lacking = entries[from..].iter().find(|entry| stored.lacks_put_of(entry)).map(|entry| entry.index());
            overlap.lacking_entry = lacking.or_else(|| lost_last_write(database, entries));
        }
        overlap
    }
}

/// Whether an entry that matches a revision has made it. Programs repeat requests such as "create if absent", which then
/// fail, but match revisions from before the log.
pub(super) fn is_no_repetition(entry: &Entry) -> bool {
    entry.is_unconditional || matches!(entry.request().action, Action::Write { txn, .. } if txn.expects_revision())
}

/// Whether even a write without conditions may have been refused.
pub(super) fn is_guarded(database: &Summary, entries: &[Arc<Entry>]) -> bool {
    database.is_guarded || entries.iter().any(|entry| entry.is_guard)
}

pub(super) fn begin_at_first(entries: &[Arc<Entry>]) -> bool {
    entries.first().is_some_and(|entry| entry.index() == 1)
}

pub(super) fn uncompacted(database: &Summary) -> &[RowSum] {
    &database.rows[database.rows.partition_point(|row| row.at.0 <= database.compacted_to)..]
}

pub(super) fn may_have_made(entry: &Entry, rows: &[RowSum]) -> bool {
    rows.iter().all(|row| match row.value {
        None => entry.may_delete,
        Some(_) => entry.puts.iter().any(|(key, value)| *key == row.key && (value.is_none() || *value == row.value)),
    })
}

fn resembles(entry: &Entry, rows: &[RowSum]) -> bool {
    let is_similar = |row: &RowSum| entry.puts.iter().any(|(key, value)| *key == row.key || *value == row.value);
    rows.iter().all(|row| is_similar(row) || (row.value.is_none() && entry.may_delete))
}

/// An unconditional put that is the last write of its key, while the key has another value. No compaction explains that.
fn lost_last_write(database: &Summary, entries: &[Arc<Entry>]) -> Option<u64> {
    let newest: BTreeMap<u64, Option<u64>> = database.rows.iter().map(|row| (row.key, row.value)).collect();
    let (mut written, mut may_be_deleted) = (BTreeSet::new(), false);
    entries.iter().rev().find_map(|entry| {
        may_be_deleted |= entry.may_delete;
        let mut is_lost = false;
        for (key, value) in entry.puts.iter().rev() {
            let stored = newest.get(key).copied().flatten();
            is_lost |= written.insert(*key) && stored != *value && (stored.is_some() || !may_be_deleted);
        }
        (is_lost && entry.is_unconditional).then(|| entry.index())
    })
}

/// Whether a database and a log have different pasts. Damage spoils single rows; another past differs in all recent ones.
pub(super) fn is_foreign(database: &Summary, log: &Log) -> bool {
    let is_guarded = is_guarded(database, &log.entries);
    let committed = log.committed();
    let leading = leading_to(committed, database.applied);
    let newest = newest_puts(database);
    if has_put_any(log, &newest) {
        return false;
    }
    let has_made_all = log.begins_empty && begin_at_first(leading);
    let has_made_some = leading.iter().filter(|entry| entry.is_unconditional && !entry.puts.is_empty()).count() > 1;
    if newest.len() > 1 && (has_made_all || (has_made_some && !is_guarded)) {
        return true;
    }
    // The log may end before the database's last entry. Without a compaction, its puts are still in the database.
    let stored = Contents::of_rows(&database.rows);
    let applied = committed.iter().rev().filter(|entry| entry.index() <= database.applied);
    let last_puts = applied.filter(|entry| entry.is_unconditional && !entry.puts.is_empty()).take(CONFIRMING);
    let is_older = leading.is_empty() && last_puts.filter(|entry| stored.lacks_put_of(entry)).count() == CONFIRMING;
    is_older && database.compacted_to == 0 && !is_guarded
}

/// Whether a backup has none of the puts up to its index, although the last of them must still be there. Its checksum
/// rules out damage, and no compaction explains that.
pub(super) fn predates(backup: &Summary, log: &Log) -> bool {
    let leading = leading_to(log.committed(), backup.applied);
    let stored = Contents::of_rows(&backup.rows);
    let puts = || leading.iter().filter(|entry| entry.is_unconditional && !entry.puts.is_empty());
    // A single value may have been damaged before the backup was made.
    (log.is_restored || puts().count() > 1)
        && !is_guarded(backup, &log.entries)
        && puts().all(|entry| stored.lacks_put_of(entry))
        && lost_last_write(backup, leading).is_some()
}

/// The writes that a database should have applied but does not show, if so many seem to have failed that it may have
/// another past than the log. Conditional writes cannot prove that.
pub(super) fn unseen_writes<'l>(database: &Summary, log: &'l Log) -> Vec<&'l Entry> {
    let leading = leading_to(log.committed(), database.applied);
    let writes = || leading.iter().filter(|entry| !entry.puts.is_empty());
    let newest = newest_puts(database);
    if writes().count() < CONDITIONAL_WRITES || newest.len() < 2 || has_put_any(log, &newest) {
        return Vec::new();
    }
    let stored = Contents::of_rows(&database.rows);
    writes().filter(|entry| !entry.puts.iter().any(|put| stored.0.contains(put))).map(|entry| &**entry).collect()
}

/// Whether an entry that a database counts as applied would still change it, although no later entry explains that.
/// `store` is the content of the database.
pub(super) fn has_skipped_write(database: &Summary, store: &Store, chain: &Chain) -> bool {
    let entries = leading_to(&chain.entries, database.applied);
    let newest = database.rows.iter().rfind(|row| row.value.is_some());
    let may_have_changed = |entry: &Arc<Entry>| {
        entry.may_delete
            || newest.is_some_and(|row| may_have_made(entry, std::slice::from_ref(row)))
            || entry.is_guard && entry.puts.is_empty()
    };
    let later = &entries[entries.iter().rposition(may_have_changed).map_or(0, |at| at + 1)..];
    // etcd 3.5.0 to 3.5.2 could store the index before the changes.
    let is_complete = |entry: &&Arc<Entry>| entry.index() < database.applied || !database.has_term;
    let mut copy = None;
    let mut writes = later.iter().filter(|entry| !entry.puts.is_empty()).filter(is_complete);
    writes.any(|entry| !copy.get_or_insert_with(|| store.clone()).apply(&entry.request()).rows.is_empty())
}

/// Whether the entries up to the index of a database have made its newest puts. Older matches prove nothing: after a
/// restore, programs write again what the backup already has.
pub(super) fn has_made_newest(database: &Summary, chain: &Chain) -> bool {
    let entries = leading_to(&chain.entries, database.applied);
    let stored = Contents::of_rows(&database.rows);
    let (shown, lacking): (Vec<&(u64, Option<u64>)>, Vec<_>) =
        entries.iter().flat_map(|entry| &entry.puts).partition(|put| stored.0.contains(put));
    let is_made = |row: &&RowSum| entries.iter().any(|entry| may_have_made(entry, std::slice::from_ref(row)));
    let newest = database.rows.iter().rev().filter(|row| row.value.is_some());
    let made = newest.take(CONFIRMING).take_while(is_made).count();
    lacking.is_empty() || made == CONFIRMING || made > 0 && shown.len() >= lacking.len()
}

/// Whether each entry up to the index of a database that can change anything has made a revision of its own there.
pub(super) fn shows_every_entry(database: &Summary, chain: &Chain) -> bool {
    let matched: BTreeSet<u64> = Overlap::of(database, chain).matched.into_iter().map(|(index, _)| index).collect();
    let may_change = |entry: &&Arc<Entry>| !entry.puts.is_empty() || entry.may_delete || entry.is_guard;
    chain.until(database.applied).iter().filter(may_change).all(|entry| matched.contains(&entry.index()))
}

/// Whether a log has one of the newest puts of a database.
pub(super) fn has_newest_put(log: &Log, database: &Summary) -> bool {
    has_put_any(log, &newest_puts(database))
}

fn newest_puts(database: &Summary) -> Vec<&RowSum> {
    uncompacted(database).iter().rev().filter(|row| row.value.is_some()).take(CONFIRMING).collect()
}

fn has_put_any(log: &Log, rows: &[&RowSum]) -> bool {
    let logged = Contents::of_entries(&log.entries);
    rows.iter().any(|row| logged.has_value(row) || logged.has(row.key, None))
}
