//! A state from single pages of broken databases, and the entry of the logs that follows it.
//!
//! The logs name no revisions. But if changes after the compaction are missing, the state before them is still whole, and
//! the logs may go on from there. So the last change whose key and value are in exactly one page and exactly one entry
//! says where: see `find_place`.

use std::collections::{BTreeMap, BTreeSet};

use super::super::etcd_member::{EtcdState, note_in, state_of};
use super::super::text::printable;
use super::pieces::{Piece, Pieces};
use super::proof::{Logs, Proof};
use super::{DoubtfulKey, LISTED_MAX, PagesReport, Span};
use crate::codec::bolt::{BoltError, Buckets, Visit};
use crate::codec::entry::{LoggedWrite, decode_command};
use crate::codec::etcd_backup::{StoredChange, import, lease_row, meta_rows};
use crate::codec::etcd_log::crc32c;
use crate::codec::{Kind, Settings};
use crate::state_machine::{StateMachine, StoreRequest, TxnStep};

/// Number of changes before the last one that must lie in the same order in pages and logs.
const CONFIRMING: usize = 2;

/// Time for a lease that the database no longer has: the logs say when it ends.
const LEASE_TTL_S: i64 = 60;

/// The buckets with few rows, which are read as a whole.
const SMALL_BUCKETS: [&str; 4] = ["lease", "auth", "authUsers", "authRoles"];

type Rows = Vec<(Vec<u8>, Vec<u8>)>;

/// Where a state from pages ends.
#[derive(Clone, Copy, Debug)]
pub(super) struct End {
    pub revision: u64,
    /// The last entry that it had applied; none if that is unknown.
    pub index: Option<u64>,
}

/// The content of all databases up to a revision, as if one file had it.
struct Assembled<'p, 'a> {
    pieces: &'p Pieces<'a>,
    until: u64,
    small: BTreeMap<&'static str, Rows>,
}

impl Buckets for Assembled<'_, '_> {
    fn visit<E: From<BoltError>>(&self, bucket: &str, visit: &mut Visit<'_, E>) -> Result<bool, E> {
        match bucket {
            "key" => self.pieces.visit(self.until, visit)?,
            "meta" => meta_rows(self.pieces.compacted_to).iter().try_for_each(|(key, value)| visit(key, value))?,
            _ => {
                let rows = self.small.get(bucket).into_iter().flatten();
                rows.into_iter().try_for_each(|(key, value)| visit(key, value))?;
            }
        }
        Ok(true)
    }
}

impl Pieces<'_> {
    /// The state as of its last revision, and buckets that could not be read as a whole.
    ///
    /// # Errors
    /// A sentence that says what is damaged.
    pub(super) fn state(
        &self,
        end: End,
        settings: &Settings,
    ) -> Result<(StateMachine, EtcdState, Vec<&'static str>), String> {
        let mut lost = Vec::new();
        let mut small: BTreeMap<&str, Rows> = BTreeMap::new();
        for bucket in SMALL_BUCKETS {
            let (rows, is_whole) = self.small(bucket);
            small.insert(bucket, rows);
            lost.extend((!is_whole).then_some(bucket));
        }
        if end.index.is_some() && !lost.contains(&"lease") {
            let leases = small.entry("lease").or_default();
            let known: BTreeSet<Vec<u8>> = leases.iter().map(|(id, _)| id.clone()).collect();
            // Keys end with their leases, so these leases were there, and the logs have their end.
            let ended = self.leases_up_to(end.revision).into_iter().map(|id| lease_row(id, LEASE_TTL_S));
            leases.extend(ended.filter(|(id, _)| !known.contains(id)));
        }
        let assembled = Assembled { pieces: self, until: end.revision, small };
        let imported = import(&assembled, settings).map_err(|error| error.to_string())?;
        let is_full = self.views.first().is_some_and(|view| view.facts.is_full);
        let (machine, etcd) = state_of(&imported.image, is_full)?;
        Ok((machine, etcd, lost))
    }

    /// The rows of a bucket in the newest state that has all of them, or else in the newest one.
    fn small(&self, bucket: &str) -> (Rows, bool) {
        let mut newest = None;
        for view in &self.views {
            let mut rows = Vec::new();
            let visited = view.reader.visit(bucket, &mut |key, value| {
                rows.push((key.to_vec(), value.to_vec()));
                Ok::<(), BoltError>(())
            });
            if visited.is_ok() {
                return (rows, true);
            }
            newest.get_or_insert(rows);
        }
        (newest.unwrap_or_default(), false)
    }

    /// Leases of all keys in the state at this revision.
    fn leases_up_to(&self, revision: u64) -> BTreeSet<i64> {
        let mut leases: BTreeMap<Vec<u8>, i64> = BTreeMap::new();
        let _ = self.visit(revision, &mut |key, value| {
            if let Some(change) = StoredChange::of(key, value) {
                match change.lease {
                    0 => drop(leases.remove(change.key)),
                    lease => drop(leases.insert(change.key.to_vec(), lease)),
                }
            }
            Ok::<(), BoltError>(())
        });
        leases.into_values().collect()
    }

    /// The revision before the first one of which changes may be missing or damaged. Logs can give back only those after
    /// the compaction.
    pub(super) fn whole_until(&self) -> u64 {
        let hole = self.holes.iter().find(|(_, last)| *last > self.compacted_to).map(|(first, _)| first - 1);
        let is_damaged = |change: &&Piece| change.at.0 > self.compacted_to && !change.is_proven;
        let damaged = self.changes.iter().find(is_damaged).map(|change| change.at.0 - 1);
        hole.into_iter().chain(damaged).min().unwrap_or(self.last()).max(self.compacted_to)
    }

    /// The end of the newest state, if its last pages are whole.
    pub(super) fn end_of_newest(&self) -> Option<End> {
        let view = self.views.first().filter(|_| !self.may_end_early)?;
        Some(End { revision: view.last, index: Some(view.facts.applied) })
    }

    /// Finds the last change up to a revision that is also in the logs.
    pub(super) fn find_place(&self, until: u64, mut logs: Logs<'_>, proof: &Proof) -> Option<End> {
        let known = self.contents(self.compacted_to, until);
        // Users and alarms are as of the newest state, so the logs must not change them again.
        let mut may_begin_at = 0;
        let applied = self.views.first().map_or(0, |view| view.facts.applied);
        let mut found: Vec<(u64, u64, [u32; 2])> = Vec::new();
        let mut seen: BTreeMap<[u32; 2], usize> = BTreeMap::new();
        while let Some((index, entries)) = logs.next() {
            let Some((entry, true)) = proof.choose(index, &entries) else { continue };
            if index <= applied
                && changes_more_than_keys(entry.header.kind, &entry.payload, note_in(&entry.header, &entry.payload))
            {
                may_begin_at = index;
            }
            for sum in puts(entry.header.kind, &entry.payload) {
                *seen.entry(sum).or_default() += 1;
                found.extend(known.get(&sum).copied().flatten().map(|revision| (index, revision, sum)));
            }
        }
        found.retain(|(.., sum)| seen[sum] == 1);
        found.dedup_by_key(|(index, ..)| *index);
        let follows = |pair: &[(u64, u64, [u32; 2])]| {
            let [(index, revision, _), (next_index, next_revision, _)] = pair else { return false };
            // Each entry makes at most one revision.
            next_revision > revision && next_revision - revision <= next_index - index
        };
        let chain = found.windows(CONFIRMING + 1).rev().find(|chain| chain.windows(2).all(follows))?;
        let last = chain.last().filter(|(index, ..)| *index >= may_begin_at);
        last.map(|(index, revision, _)| End { revision: *revision, index: Some(*index) })
    }

    /// Checksums of keys with their values, each with its revision; none for those that come twice, or not `after` one.
    pub(super) fn contents(&self, after: u64, until: u64) -> BTreeMap<[u32; 2], Option<u64>> {
        let mut contents: BTreeMap<[u32; 2], Option<u64>> = BTreeMap::new();
        let _ = self.visit(until, &mut |key, value| {
            if let Some(change) = StoredChange::of(key, value).filter(|one| !one.is_deletion && !one.key.is_empty()) {
                let revision = Some(change.at.0).filter(|revision| *revision > after);
                let sum = content_sum(&change);
                contents.entry(sum).and_modify(|known| *known = None).or_insert(revision);
            }
            Ok::<(), BoltError>(())
        });
        contents
    }

    /// What the result lacks, and which of its keys are not certain.
    pub(super) fn report(&self, end: End, state: &StateMachine, lost: &[&'static str]) -> PagesReport {
        let within = |(first, last): &(u64, u64)| Span { first: *first, last: *last };
        let missing: Vec<Span> = self.holes.iter().filter(|(first, _)| *first <= end.revision).map(within).collect();
        // Before the compaction, each key has only one change: what is missing there concerns no other key.
        let outdated_to = missing.iter().filter(|span| span.last > self.compacted_to).map(|span| span.first).max();
        let unproven: BTreeSet<u64> =
            self.changes.iter().filter(|change| !change.is_proven).map(|change| change.at.0).collect();
        let mut report = PagesReport {
            missing_revisions: missing,
            may_end_early: end.index.is_none() && self.may_end_early,
            conflicts: self.conflicts.len() as u64,
            damaged_buckets: lost.iter().map(|name| (*name).to_owned()).collect(),
            ..PagesReport::default()
        };
        let revisions = state.map().etcd_revisions();
        for entry in state.map().entries() {
            let revision = revisions.of_key(entry).modified;
            if unproven.contains(&revision) || outdated_to.is_some_and(|hole| revision < hole) {
                report.doubtful_count += 1;
                if report.doubtful_keys.len() < LISTED_MAX {
                    report.doubtful_keys.push(DoubtfulKey { key: printable(entry.key(), false), revision });
                }
            }
        }
        report
    }
}

/// Whether an entry changes users, or the alarm with which etcd refuses writes.
fn changes_more_than_keys(kind: Kind, payload: &[u8], note: Option<&str>) -> bool {
    let of_users = |write: LoggedWrite<'_>| matches!(write, LoggedWrite::Request(write) if matches!(write.request, StoreRequest::ChangeUsers(_)));
    note.is_some_and(|note| note.contains("alarm"))
        || (kind == Kind::Command && decode_command(payload).is_ok_and(of_users))
}

/// Checksums of all keys with their values that the entries of these logs have put.
pub(super) fn all_puts(mut logs: Logs<'_>, proof: &Proof) -> BTreeSet<[u32; 2]> {
    let mut found = BTreeSet::new();
    while let Some((index, entries)) = logs.next() {
        if let Some((entry, true)) = proof.choose(index, &entries) {
            found.extend(puts(entry.header.kind, &entry.payload));
        }
    }
    found
}

/// Checksums of a key and its value.
pub(super) fn content_sum(change: &StoredChange<'_>) -> [u32; 2] {
    [crc32c(0, change.key), crc32c(0, change.value)]
}

/// Checksums of all keys that an entry may put, with their values.
pub(super) fn puts(kind: Kind, payload: &[u8]) -> Vec<[u32; 2]> {
    let Some(Ok(LoggedWrite::Request(write))) = (kind == Kind::Command).then(|| decode_command(payload)) else {
        return Vec::new();
    };
    let StoreRequest::Txn(txn) = write.request else { return Vec::new() };
    let steps = txn.then.iter().chain(&txn.otherwise);
    let sum = |step: &TxnStep| match step {
        TxnStep::Put(put) => Some([crc32c(0, &put.key), crc32c(0, put.value.as_ref()?)]),
        _ => None,
    };
    steps.filter_map(sum).collect()
}
