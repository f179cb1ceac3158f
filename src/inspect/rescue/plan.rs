//! Chooses the origin of the result. Each intact database is continued with the entries after it, and so is the empty
//! state if the log begins with the cluster. Origins that reach the same entry must lead to the same state.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use raftctl_kv::state_machine::Users;

use super::super::committed::Completeness;
use super::super::etcd_member::{Action, Database, Request, Store};
use super::chain::Chain;
use super::evidence::{Entry, Evidence, RowSum, Stored, Summary};
use super::overlap::{Contents, Overlap, has_made_newest, has_skipped_write, shows_every_entry};
use super::passwords::may_both_be_right;
use super::replay::Outcome;
use super::revisions::revisions_after;
use super::{ReasonKind, Report, Until};

/// etcd raises short times of leases to a minimum that depends on the member's election timeout.
pub(super) const RAISED_TTL_S_MAX: i64 = 15;

/// What is kept of an outcome to compare it with the others. Only one outcome is in memory at a time.
struct Candidate {
    origin: Option<usize>,
    begun: u64,
    last: u64,
    revision: u64,
    /// The revision of its last row.
    last_change: u64,
    uncertain: usize,
    is_rewound: bool,
    keys: BTreeMap<Bytes, RowSum>,
    /// The changes after the compaction.
    history: Vec<RowSum>,
    compacted_to: u64,
    leases: BTreeMap<i64, i64>,
    users: Users,
}

/// Marks the databases that the log, or two other members, contradict. `disputes` has the last word on them.
pub(super) fn check_databases(evidence: &mut Evidence<'_>, chain: &Chain) {
    for stored in &mut evidence.databases {
        let Some(summary) = &stored.summary else { continue };
        let Overlap { wrong_revision, is_unlogged, lacking_entry, .. } = Overlap::of(summary, chain);
        stored.wrong.extend(wrong_revision);
        stored.has_unlogged_change = is_unlogged;
        let wrong = wrong_revision.map(|revision| format!("the log does not have its change at revision {revision}"));
        let lacking = lacking_entry.map(|index| format!("it does not have the value that entry {index} wrote"));
        stored.damage = stored.damage.take().or(wrong).or(lacking);
    }
    let outvoted = |(at, own): (usize, &Summary)| {
        let others: Vec<(usize, &Summary)> = evidence.intact().filter(|(other, _)| *other != at).collect();
        let is_outvoted = |row: &&RowSum| {
            let copies: Vec<(usize, &RowSum)> =
                others.iter().filter_map(|(at, other)| Some((*at, other.row_at(row.at)?))).collect();
            copies.iter().all(|(_, copy)| *copy == copies[0].1 && copy != row)
                && evidence.votes(copies.iter().map(|(at, _)| *at)) > 1
        };
        own.rows.iter().find(is_outvoted).map(|row| (at, row.at.0))
    };
    for (at, revision) in evidence.intact().filter_map(outvoted).collect::<Vec<_>>() {
        evidence.databases[at].damage =
            Some(format!("its change at revision {revision} differs from all other copies"));
    }
}

/// The best outcome; none if no origin is intact, or none reaches the moment.
pub(super) fn choose(evidence: &mut Evidence<'_>, chain: &Chain, until: Until, report: &mut Report) -> Option<Outcome> {
    let mut databases: Vec<(u64, usize)> = evidence.intact().map(|(at, summary)| (summary.applied, at)).collect();
    // The newest database most often wins, so its outcome comes last and stays in memory.
    databases.sort_by_key(|(applied, at)| (*applied, Reverse(*at)));
    let origins = chain.begins_empty.then_some(None).into_iter().chain(databases.into_iter().map(|(_, at)| Some(at)));
    let (mut candidates, mut kept) = (Vec::new(), None);
    for origin in origins {
        drop(kept.take());
        kept = continued(evidence, chain, origin, until);
        candidates.extend(kept.as_ref().map(Candidate::of));
    }
    if until == Until::End {
        drop_impossible_indexes(evidence, chain, &mut candidates);
    } else {
        // An origin that is wrong about the end may count its revisions differently.
        let is_undisputed = |one: &Candidate| one.origin.is_none_or(|at| !evidence.databases[at].is_disputed);
        if candidates.iter().any(is_undisputed) {
            candidates.retain(is_undisputed);
        }
    }
    let end = |one: &Candidate| if until == Until::End { one.last } else { 0 };
    let furthest = candidates.iter().map(end).max()?;
    let rivals = || candidates.iter().filter(|one| end(one) == furthest);
    let count = |one: &Candidate| {
        let origins: Vec<Option<usize>> =
            rivals().filter(|other| one.agrees(other)).map(|other| other.origin).collect();
        (one.origin, usize::from(origins.contains(&None)) + evidence.votes(origins.into_iter().flatten()))
    };
    let counted: BTreeMap<Option<usize>, usize> = rivals().map(count).collect();
    let votes = |one: &Candidate| counted[&one.origin];
    let rank =
        |one: &&Candidate| (Reverse(one.uncertain), votes(one), !one.is_rewound, one.origin.is_some(), one.begun);
    let winner = rivals().max_by_key(rank)?;
    // Only a state that was not rewound has the leases and users of an earlier moment.
    let exact = rivals().filter(|one| winner.is_rewound && !one.is_rewound && one.uncertain == 0);
    let best = exact.filter(|one| one.has_keys_of(winner)).max_by_key(rank).unwrap_or(winner);
    let kept = kept.filter(|kept| kept.origin == best.origin);
    let mut outcome = kept.or_else(|| continued(evidence, chain, best.origin, until))?;
    outcome.is_confirmed = votes(winner) > 1;
    outcome.overrules_log = rivals().any(|one| one.origin.is_none() && one.revision != best.revision);
    for rival in rivals().filter(|one| !one.agrees(best) && one.uncertain == best.uncertain) {
        match rival.origin {
            _ if until != Until::End && rival.has_keys_of(best) => {}
            Some(at) if votes(rival) < votes(winner) => {
                evidence.databases[at].damage = Some("it leads to a different state from the other copies".to_owned());
            }
            None if votes(rival) < votes(winner) => {}
            _ => {
                outcome.doubtful.extend(best.different_keys(rival));
                rival.origin.into_iter().for_each(|at| evidence.databases[at].is_disputed |= until == Until::End);
                let [one, other] = [best, rival].map(|one| one.name(evidence));
                report.add_reason(
                    ReasonKind::CopiesDiffer,
                    format!("{one} and {other} lead to different {}", best.difference(rival).unwrap_or("states")),
                );
            }
        }
    }
    Some(outcome)
}

/// The state that an origin leads to; none if it does not reach the moment.
pub(super) fn continued(
    evidence: &mut Evidence<'_>,
    chain: &Chain,
    origin: Option<usize>,
    until: Until,
) -> Option<Outcome> {
    let mut outcome = Outcome::new(Database::default(), None, 0);
    let mut is_unconnected = false;
    if let Some(at) = origin {
        let stored = &mut evidence.databases[at];
        let summary = stored.summary.as_ref()?;
        let read = evidence.members[stored.source].content_of(&stored.path);
        let database = read.map_err(|problem| stored.damage = Some(problem)).ok()?;
        let until = match until {
            Until::Entry(index) if index < summary.applied => {
                Until::Revision(revisions_after(summary, chain, index).filter(|span| span.first == span.last)?.first)
            }
            until => until,
        };
        match until {
            Until::Revision(revision) if revision < summary.compacted_to.max(1) => return None,
            Until::Revision(revision) if revision <= summary.revision => {
                outcome = Outcome::new(database.rewound_to(revision), origin, summary.applied);
                outcome.is_rewound = true;
                return Some(outcome);
            }
            _ => outcome = Outcome::new(database, origin, summary.applied),
        }
        outcome.seems_foreign = seems_foreign(evidence, chain, at, &outcome.database.store);
        is_unconnected = may_predate_restore(evidence, chain, &outcome);
        let summary = evidence.databases[at].summary.as_ref()?;
        let newest_match = Overlap::of(summary, chain).matched.first().map(|(index, _)| *index);
        if summary.may_be_ahead {
            outcome.undo_later_entries(chain);
        }
        if let Some(entry) = chain.until(summary.applied).last().filter(|entry| entry.index() == summary.applied)
            && summary.has_term
            && newest_match.is_some_and(|index| index < entry.index())
        {
            outcome.repeat(entry);
        }
    }
    // Without the entries that it seems to have applied, later ones get other revisions, and conditions other results.
    if is_unconnected && matches!(until, Until::Revision(_)) || !outcome.run(chain, until) {
        return None;
    }
    if is_unconnected {
        let replayed = chain.following(outcome.begun.0).iter().take_while(|entry| entry.index() <= outcome.last);
        let conditional: Vec<Request> =
            replayed.filter(|entry| !entry.is_unconditional).map(|entry| entry.request()).collect();
        conditional.iter().for_each(|request| outcome.doubt_keys_of(request));
    }
    Some(outcome)
}

fn is_beside_log(evidence: &Evidence<'_>, stored: &Stored) -> bool {
    !stored.is_backup && evidence.members[stored.source].has_log()
}

fn seems_foreign(evidence: &Evidence<'_>, chain: &Chain, origin: usize, store: &Store) -> bool {
    let stored = &evidence.databases[origin];
    let Some(summary) = stored.summary.as_ref().filter(|_| !is_beside_log(evidence, stored)) else { return false };
    // After a restore, programs write again what the backup has. Then only a member's own database, or a trace of
    // every entry, shows that the index is one of this log.
    let is_restored = |source: usize| evidence.logs.iter().any(|log| log.source == source && log.is_restored);
    let has_own =
        |(at, _): (usize, &Summary)| !evidence.databases[at].is_backup && is_restored(evidence.databases[at].source);
    let needs_proof = evidence.logs.iter().any(|log| log.is_restored) && !evidence.intact().any(has_own);
    needs_proof && !shows_every_entry(summary, chain)
        || has_skipped_write(summary, store, chain)
        || has_logged_row(summary, chain) && !has_made_newest(summary, chain)
}

/// Whether an entry up to the index of a database puts a value that the database has.
fn has_logged_row(database: &Summary, chain: &Chain) -> bool {
    let logged = Contents::of_entries(chain.until(database.applied));
    database.rows.iter().any(|row| logged.has_value(row))
}

/// Whether an origin may be from before the restore with which the log begins. Its index is then one of the former
/// log, and the entries up to that index are skipped.
pub(super) fn may_predate_restore(evidence: &Evidence<'_>, chain: &Chain, outcome: &Outcome) -> bool {
    let Some(stored) = outcome.origin.map(|at| &evidence.databases[at]) else { return false };
    if outcome.seems_foreign {
        return true;
    }
    if is_beside_log(evidence, stored) || !evidence.logs.iter().any(|log| log.is_restored) {
        return false;
    }
    let lacks_effect = |entry: &Arc<Entry>| match entry.request().action {
        Action::Grant { lease, .. } => !outcome.database.store.leases.contains_key(&lease),
        action => matches!(action, Action::Write { .. } | Action::Revoke(_)),
    };
    !stored.summary.as_ref().is_some_and(|summary| has_logged_row(summary, chain))
        && chain.until(outcome.begun.0).iter().any(lacks_effect)
}

/// Drops databases that claim entries beyond the proved end of the log, but have nothing new to show for them.
/// A backup from before a restore counts other entries, so a database with a later revision also disproves its index.
fn drop_impossible_indexes(evidence: &mut Evidence<'_>, chain: &Chain, candidates: &mut Vec<Candidate>) {
    let of_databases = candidates.iter().filter(|one| one.origin.is_some() && one.uncertain == 0);
    let reached: Vec<(u64, u64)> = of_databases.map(|one| (one.last, one.last_change)).collect();
    let is_older = |one: &mut Candidate| {
        one.last > chain.last() && reached.iter().any(|(last, revision)| *last < one.last && *revision > one.revision)
    };
    for at in candidates.extract_if(.., is_older).filter_map(|one| one.origin) {
        evidence.databases[at].damage = Some("it names a later entry than another database, but is older".to_owned());
    }
    let at_end = || candidates.iter().filter(|one| one.last == chain.last());
    let revision = at_end().map(|one| one.revision).max();
    let Some(revision) = revision.filter(|_| chain.decision.completeness == Completeness::Complete) else { return };
    // Changes of users and leases make no revision.
    let has_nothing_new = |one: &&Candidate| {
        one.revision < revision || (one.revision == revision && at_end().any(|other| one.agrees(other)))
    };
    let beyond = candidates.iter().filter(|one| one.last > chain.last());
    let impossible: Vec<Option<usize>> = beyond.filter(has_nothing_new).map(|one| one.origin).collect();
    for one in candidates.extract_if(.., |one| impossible.contains(&one.origin)) {
        if let Some(at) = one.origin {
            evidence.databases[at].damage = Some(format!("it claims entry {}, which no member has written", one.last));
        }
    }
}

impl Candidate {
    fn of(outcome: &Outcome) -> Candidate {
        let Database { store, rows, .. } = &outcome.database;
        Candidate {
            origin: outcome.origin,
            begun: outcome.begun.0,
            last: outcome.last,
            revision: store.revision,
            last_change: rows.last().map_or(0, |row| row.at.0),
            uncertain: outcome.uncertain.len(),
            is_rewound: outcome.is_rewound,
            keys: store.keys().iter().map(|(key, row)| (key.clone(), RowSum::of(row))).collect(),
            history: rows.iter().filter(|row| row.at.0 > store.compacted_to).map(RowSum::of).collect(),
            compacted_to: store.compacted_to,
            leases: store.leases.clone(),
            users: store.users.clone(),
        }
    }

    /// A rewound key may have lost its lease, so only its revision and value can be compared.
    fn has_keys_of(&self, other: &Candidate) -> bool {
        let change = |row: &RowSum| (row.at, row.key, row.value);
        match self.is_rewound || other.is_rewound {
            true => self.keys.values().map(change).eq(other.keys.values().map(change)),
            false => self.keys == other.keys,
        }
    }

    fn agrees(&self, other: &Candidate) -> bool {
        self.difference(other).is_none()
    }

    /// The first part of the state that differs.
    fn difference(&self, other: &Candidate) -> Option<&'static str> {
        let (own, theirs) = (&self.users, &other.users);
        let users = || own.users().values().zip(theirs.users().values());
        let has_same_history = self.history.iter().rev().zip(other.history.iter().rev()).all(|(one, two)| one == two);
        let mut times = self.leases.values().zip(other.leases.values());
        let has_same_times = times.all(|(one, two)| one == two || *one.max(two) <= RAISED_TTL_S_MAX);
        let has_same_passwords = users().all(|(one, two)| match (&one.password_hash, &two.password_hash) {
            (Some(one), Some(two)) => may_both_be_right(one, two),
            (one, two) => one == two,
        });
        // Releases of etcd differ in which changes of users they count, so only databases can be compared.
        let has_same_count = self.origin.is_none() || other.origin.is_none() || own.revision() == theirs.revision();
        let parts = [
            ("keys", self.keys == other.keys),
            (
                "revisions",
                (self.revision, self.compacted_to) == (other.revision, other.compacted_to) && has_same_history,
            ),
            ("leases", self.leases.keys().eq(other.leases.keys()) && has_same_times),
            ("users", own.users().keys().eq(theirs.users().keys()) && users().all(|(one, two)| one.roles == two.roles)),
            ("roles", own.roles() == theirs.roles()),
            ("passwords", has_same_passwords),
            ("states of authentication", own.is_on() == theirs.is_on() && has_same_count),
        ];
        parts.into_iter().find(|(_, is_same)| !is_same).map(|(name, _)| name)
    }

    fn different_keys(&self, other: &Candidate) -> BTreeSet<Bytes> {
        let all = self.keys.keys().chain(other.keys.keys());
        all.filter(|key| self.keys.get(*key) != other.keys.get(*key)).cloned().collect()
    }

    fn name(&self, evidence: &Evidence<'_>) -> String {
        self.origin.map_or_else(|| "the log".to_owned(), |at| evidence.databases[at].path.display().to_string())
    }
}
