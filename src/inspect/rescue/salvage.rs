//! A state from single pages of broken databases, continued with the logs. Such a result is never called complete.
//!
//! The logs name no revisions. If the newest pages are lost, the last change whose key and value are in exactly one page
//! and exactly one entry says where the logs go on.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use raftctl_kv::codec::bolt::read::ReadAt;
use raftctl_kv::codec::bolt::{BoltError, Buckets, Visit};
use raftctl_kv::codec::etcd_backup::StoredChange;

use super::super::etcd_member::{Action, Database, Op, Row};
use super::super::text::printable;
use super::chain::Chain;
use super::disputes::OTHER_KEYS_MAX;
use super::evidence::{Evidence, RowSum, sum};
use super::last_writes;
use super::overlap::Contents;
use super::pieces::{Piece, Pieces};
use super::replay::Outcome;
use super::report::LISTED_MAX;
use super::{DoubtfulKey, PagesReport, ReasonKind, Report, Span, Until};

/// Number of changes before the last one that must lie in the same order in pages and logs.
const CONFIRMING: usize = 2;

/// Time for a lease that the database no longer has: the logs say when it ends.
const LEASE_TTL_S: i64 = 60;

/// The buckets with few rows, which are read as a whole.
const SMALL_BUCKETS: [&str; 5] = ["alarm", "lease", "auth", "authUsers", "authRoles"];

type Rows = Vec<(Vec<u8>, Vec<u8>)>;

/// A revision of the pages, and the last entry that it had applied.
#[derive(Clone, Copy, Debug)]
struct Place {
    revision: u64,
    index: u64,
}

/// Returns `best` if it has everything that the pages of damaged databases have, and else a state from the pages.
pub(super) fn improve(
    evidence: &Evidence<'_>,
    chain: &Chain,
    best: Option<Outcome>,
    report: &mut Report,
) -> Option<Outcome> {
    let claimed = evidence.members.iter().map(|member| member.state_facts().applied).fold(chain.commit, u64::max);
    let is_proved = |best: &Outcome| best.last >= claimed && evidence.logs.iter().any(|log| log.doubt.is_none());
    let has_damage = evidence.databases.iter().any(|one| one.damage.is_some());
    // A log that begins with entry 1 may lie beside a database with older keys.
    let is_checked = |best: &Outcome| best.origin.is_some() || evidence.databases.iter().any(|one| one.is_sound);
    if best.as_ref().is_some_and(|best| !has_damage || (is_proved(best) && is_checked(best) && !best.seems_foreign)) {
        return best;
    }
    let mut files: Vec<(Box<ReadAt<'_>>, u64)> = Vec::new();
    let mut owners = Vec::new();
    for stored in &evidence.databases {
        // The report already names a file that cannot be opened.
        let Ok(file) = evidence.sources[stored.source].disk().open(&stored.path) else { continue };
        owners.push(evidence.owner(stored.source));
        let length_bytes = file.length_bytes().unwrap_or(0);
        files.push((Box::new(move |buffer, offset| file.read_at(buffer, offset)), length_bytes));
    }
    let mut pieces = Pieces::find(&files, &owners);
    let has_all = |best: &Outcome| {
        best.database.store.revision >= pieces.last() && (is_checked(best) || has_keys_of(&pieces, &best.database))
    };
    if best.as_ref().is_some_and(has_all) {
        return best;
    }
    let logged = Contents::of_entries(&chain.entries);
    pieces.decide(&|change| logged.has_value(&sums_of(change)));
    let wrong: BTreeSet<u64> = evidence.databases.iter().flat_map(|one| one.wrong.iter().copied()).collect();
    let unconfirmed = unconfirmed_revisions(evidence, &logged);
    let (outcome, pages) = Salvage { pieces: &pieces, chain, wrong, unconfirmed, claimed }.state();
    if pieces.changes.is_empty() && outcome.database.rows.is_empty() && outcome.doubtful.is_empty() {
        return best;
    }
    report.reasons.clear();
    match pieces.changes.is_empty() {
        true => report
            .add_reason(ReasonKind::NoDatabase, "no database has any key, and the logs begin after the first write"),
        false => {
            report.add_reason(ReasonKind::SinglePages, "the newest database is damaged, and was read page by page")
        }
    }
    report.pages = Some(pages);
    Some(outcome)
}

/// The revisions of backups with a wrong checksum that neither a log nor an intact database confirms.
fn unconfirmed_revisions(evidence: &Evidence<'_>, logged: &Contents) -> BTreeSet<u64> {
    let changed = evidence.databases.iter().filter(|one| one.has_wrong_checksum);
    let rows = changed.filter_map(|one| one.summary.as_ref()).flat_map(|summary| &summary.rows);
    let is_confirmed =
        |row: &RowSum| logged.has_value(row) || evidence.intact().any(|(_, other)| other.row_at(row.at) == Some(row));
    rows.filter(|row| !is_confirmed(row)).map(|row| row.at.0).collect()
}

/// Whether a database has changed the same keys at the same revisions as the pages.
fn has_keys_of(pieces: &Pieces<'_>, database: &Database) -> bool {
    let mut other_keys = 0;
    let _ = pieces.visit(pieces.last(), &mut |key, value| {
        let is_other = |change: StoredChange<'_>| database.row_at(change.at).is_none_or(|row| row.key != change.key);
        other_keys += usize::from(StoredChange::of(key, value).is_some_and(is_other));
        Ok::<(), BoltError>(())
    });
    other_keys <= OTHER_KEYS_MAX
}

fn sums_of(change: &StoredChange<'_>) -> RowSum {
    let (key, value) = (Bytes::copy_from_slice(change.key), Bytes::copy_from_slice(change.value));
    RowSum::of(&Row { at: change.at, is_deletion: change.is_deletion, key, value, ..Row::default() })
}

struct Salvage<'a> {
    pieces: &'a Pieces<'a>,
    chain: &'a Chain,
    /// Revisions with a row that is proved wrong in some database.
    wrong: BTreeSet<u64>,
    /// Revisions with a row that may be wrong.
    unconfirmed: BTreeSet<u64>,
    /// The last entry that any log or database calls committed.
    claimed: u64,
}

impl Salvage<'_> {
    fn state(&self) -> (Outcome, PagesReport) {
        let pieces = self.pieces;
        let (last, whole_until) = (pieces.last(), self.whole_until());
        let view = pieces.views.first().filter(|view| !pieces.may_end_early && view.last == last);
        let newest = view.map(|view| Place { revision: last, index: view.facts.applied });
        // The logs may have the changes that the pages lack, or at least the later ones.
        let earlier = (whole_until < last).then(|| self.find_place(whole_until)).flatten();
        let mut found = earlier.map(|place| self.continued(Some(place), true));
        if found.as_ref().is_none_or(|(outcome, _)| outcome.database.store.revision < last) {
            found = Some(self.continued(newest.or_else(|| self.find_place(last)), newest.is_none()));
        }
        let (mut outcome, mut pages) = found.expect("one of both ways was taken");
        let is_guarded = outcome.database.store.users.revision() > 1 || !outcome.database.store.alarms().is_empty();
        let is_unknown = pages.damaged_buckets.iter().any(|bucket| bucket != "lease");
        let rules = last_writes::Rules { is_guarded, is_unknown, has_end: self.chain.last() >= self.claimed };
        pages.corrected_count = last_writes::apply(&mut outcome, self.chain, rules);
        let keys = outcome.database.store.keys();
        let present = || outcome.doubtful.iter().filter_map(|key| keys.get(key));
        pages.doubtful_count = present().count() as u64;
        let listed = |row: &Row| DoubtfulKey { key: printable(&row.key, false), revision: row.at.0 };
        pages.doubtful_keys = present().take(LISTED_MAX).map(listed).collect();
        (outcome, pages)
    }

    /// The revision before the first one whose changes may be missing or damaged. Logs can give back only those after
    /// the compaction.
    fn whole_until(&self) -> u64 {
        let Pieces { holes, changes, compacted_to, .. } = self.pieces;
        let hole = holes.iter().find(|(_, last)| last > compacted_to).map(|(first, _)| *first);
        let is_damaged = |change: &&Piece| change.at.0 > *compacted_to && !change.is_proven;
        let damaged = changes.iter().find(is_damaged).map(|change| change.at.0);
        let wrong = self.wrong.range(compacted_to.saturating_add(1)..).next().copied();
        let first = [hole, damaged, wrong].into_iter().flatten().min();
        first.map_or(self.pieces.last(), |first| first - 1).max(*compacted_to)
    }

    /// The last change up to a revision that is also in the logs.
    fn find_place(&self, until: u64) -> Option<Place> {
        let mut revisions: BTreeMap<(u64, Option<u64>), Option<u64>> = BTreeMap::new();
        let _ = self.pieces.visit(until, &mut |key, value| {
            if let Some(change) = StoredChange::of(key, value).filter(|one| !one.is_deletion) {
                let revision = Some(change.at.0).filter(|revision| *revision > self.pieces.compacted_to);
                let content = (sum(change.key), Some(sum(change.value)));
                revisions.entry(content).and_modify(|known| *known = None).or_insert(revision);
            }
            Ok::<(), BoltError>(())
        });
        let mut counts = BTreeMap::new();
        self.chain.entries.iter().flat_map(|entry| &entry.puts).for_each(|put| *counts.entry(put).or_insert(0) += 1);
        let places = self.chain.entries.iter().filter_map(|entry| {
            let revision = entry.puts.iter().filter(|put| counts[put] == 1).find_map(|put| *revisions.get(put)?)?;
            Some(Place { revision, index: entry.index() })
        });
        // Each entry makes at most one revision.
        let follows = |pair: &[Place]| {
            (1..=pair[1].index - pair[0].index).contains(&pair[1].revision.saturating_sub(pair[0].revision))
        };
        let places: Vec<Place> = places.collect();
        let place = places.windows(CONFIRMING + 1).rev().find(|run| run.windows(2).all(follows))?[CONFIRMING];
        // Users and alarms are as of the newest state, so the logs must not change them again.
        let applied = self.pieces.views.first().map_or(0, |view| view.facts.applied);
        let repeated = self.chain.after(place.index).iter().take_while(|entry| entry.index() <= applied);
        let mut guards = repeated.filter(|entry| entry.is_guard);
        (!guards.any(|entry| matches!(entry.request().action, Action::Users(_) | Action::Alarm { .. })))
            .then_some(place)
    }

    /// The pages up to a place, and the entries after it. `is_earlier` says that the leases are those of a later entry.
    fn continued(&self, place: Option<Place>, is_earlier: bool) -> (Outcome, PagesReport) {
        let pieces = self.pieces;
        let until = place.map_or(pieces.last(), |place| place.revision);
        let (database, damaged_buckets) = self.database(until);
        let mut outcome = Outcome::new(database, None, place.map_or(0, |place| place.index));
        let holes = pieces.holes.iter().filter(|(first, _)| *first <= until);
        let missing_revisions: Vec<Span> = holes.map(|&(first, last)| Span { first, last }).collect();
        if let Some(place) = place {
            if is_earlier || damaged_buckets.iter().any(|bucket| bucket == "lease") {
                self.restore_leases(&mut outcome, place);
            }
            outcome.run(self.chain, Until::End);
        }
        // Before the compaction, each key has only one change: what is missing there concerns no other key.
        let outdated_to =
            missing_revisions.iter().filter(|span| span.last > pieces.compacted_to).map(|span| span.last).max();
        let outdated_to = if place.is_none() && pieces.may_end_early { Some(until) } else { outdated_to };
        let unproven = pieces.changes.iter().filter(|change| !change.is_proven).map(|change| change.at.0);
        let suspect = self.wrong.union(&self.unconfirmed).copied();
        let unproven: BTreeSet<u64> = unproven.chain(suspect).filter(|at| *at <= until).collect();
        let is_doubtful = |row: &&Row| unproven.contains(&row.at.0) || outdated_to.is_some_and(|hole| row.at.0 <= hole);
        outcome.doubtful.extend(outcome.database.store.keys().values().filter(is_doubtful).map(|row| row.key.clone()));
        if !missing_revisions.is_empty() {
            let replayed = self.chain.following(outcome.begun.0).iter().filter(|_| place.is_some());
            replayed.filter(|entry| !entry.is_unconditional).for_each(|entry| outcome.doubt_keys_of(&entry.request()));
        }
        let pages = PagesReport {
            missing_revisions,
            may_end_early: place.is_none() && pieces.may_end_early,
            is_without_logs: place.is_none() && !self.chain.entries.is_empty(),
            conflicts: pieces.conflicts.len() as u64,
            damaged_buckets,
            ..PagesReport::default()
        };
        (outcome, pages)
    }

    /// Adds the leases that must have existed at a place: those of keys, and those that later entries use before any grant.
    fn restore_leases(&self, outcome: &mut Outcome, place: Place) {
        let store = &mut outcome.database.store;
        let mut needed: BTreeSet<i64> = store.keys().values().map(|row| row.lease).collect();
        let mut granted = BTreeSet::new();
        for entry in self.chain.following(place.index).iter().filter(|entry| !entry.is_unconditional) {
            match entry.request().action {
                Action::Grant { lease, .. } => drop(granted.insert(lease)),
                Action::Write { txn, .. } => {
                    let leases = txn
                        .all_ops()
                        .into_iter()
                        .filter_map(|op| if let Op::Put(put) = op { Some(put.lease) } else { None });
                    for lease in leases.filter(|lease| !granted.contains(lease) && !store.leases.contains_key(lease)) {
                        needed.insert(lease);
                    }
                }
                _ => {}
            }
        }
        let added: BTreeSet<i64> =
            needed.into_iter().filter(|lease| *lease != 0 && !store.leases.contains_key(lease)).collect();
        store.leases.extend(added.iter().map(|lease| (*lease, LEASE_TTL_S)));
        outcome.doubt_leases(added);
    }

    /// The content of all pages up to a revision, and the buckets that could not be read as a whole.
    fn database(&self, until: u64) -> (Database, Vec<String>) {
        let mut assembled = Assembled { pieces: self.pieces, until, small: BTreeMap::new() };
        let mut damaged = Vec::new();
        for bucket in SMALL_BUCKETS {
            let whole = self.pieces.views.iter().find_map(|view| {
                let mut rows = Vec::new();
                let visited = view.reader.visit(bucket, &mut |key, value| {
                    rows.push((key.to_vec(), value.to_vec()));
                    Ok::<(), BoltError>(())
                });
                let alone = Assembled { pieces: self.pieces, until: 0, small: [(bucket, rows)].into() };
                (visited.is_ok() && Database::read(&alone, 0).is_ok()).then_some(alone.small)
            });
            damaged.extend(whole.is_none().then(|| bucket.to_owned()));
            assembled.small.extend(whole.into_iter().flatten());
        }
        // Each row and each bucket was read before. If a file has changed since, the logs are all that is left.
        (Database::read(&assembled, self.pieces.compacted_to).unwrap_or_default(), damaged)
    }
}

/// The content of all databases up to a revision, as if one file had it.
struct Assembled<'a> {
    pieces: &'a Pieces<'a>,
    until: u64,
    small: BTreeMap<&'static str, Rows>,
}

impl Buckets for Assembled<'_> {
    fn visit<E: From<BoltError>>(&self, bucket: &str, visit: &mut Visit<'_, E>) -> Result<bool, E> {
        match bucket {
            "key" => self.pieces.visit(self.until, visit)?,
            _ => self.small.get(bucket).into_iter().flatten().try_for_each(|(key, value)| visit(key, value))?,
        }
        Ok(true)
    }
}
