//! Revisions as programs written for etcd see them: their changes follow each other without gaps.
//!
//! Everywhere else, a revision is the index of an entry, and logs also have entries that change no key. This table
//! translates between the two. It is part of the replicated state from entry version 10 on. Before, both are the same.
//!
//! A change by a program written for etcd, and the end of a lease, gets the next revision. A change by any other client
//! gets its index, which is never lower. So the fencing tokens of both kinds of clients can be compared: of two changes,
//! the later one has the higher number, whichever API names it.
//!
//! The table has a row for each run of entries whose revisions and indexes grow alike. The state names only some
//! revisions: those of its keys, of the kept changes and of the recorded deletions, and the one with which it began. Each
//! snapshot finds out which, and the node then drops the other rows. So the tables of two nodes may differ, but both
//! translate all revisions that the state names in the same way, and put any other one between the same two of these.

use core::cmp::Ordering;
use std::borrow::Cow;

use imbl::Vector;

use super::history::Change;
use super::kv::Entry;
use super::requests::{Compare, CompareTo, RangeQuery, Relation, StoreRequest, Txn, TxnPart, TxnStep};
use super::responses::{StepResponse, TxnResponse};

/// First entry version with such revisions.
pub const ENTRY_VERSION_OF_ETCD_REVISIONS: u16 = 10;

/// See the top of this file. A clone takes constant time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EtcdRevisions {
    /// All runs but the newest one, oldest first.
    earlier: Vector<RevisionRun>,
    newest: RevisionRun,
}

/// Entries whose revisions grow as their indexes do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RevisionRun {
    /// Index and revision of the first entry.
    pub index: u64,
    pub revision: u64,
    /// Number of entries from the first to the last one that has changed a key.
    pub length: u64,
}

/// The revisions of a key that programs written for etcd see.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeyRevisions {
    pub created: u64,
    pub modified: u64,
}

/// The revisions of a changed key, after and before the change. They are zero where there is no key, except that a
/// deletion has a revision, too.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ChangeRevisions {
    pub current: KeyRevisions,
    pub previous: KeyRevisions,
}

/// Size of a run in a snapshot.
const RUN_BYTES: u64 = 24;

/// The only run of a table before entry version 10: each revision is an index.
const INDEXES: RevisionRun = RevisionRun { index: 0, revision: 0, length: u64::MAX };

/// Where a revision is in the log. Both indexes are the same, unless no entry has this revision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Place {
    /// Index of the last entry with this revision or a lower one.
    last: u64,
    /// Lowest index that an entry with this revision or a higher one can have.
    next: u64,
}

impl Place {
    fn at(index: u64) -> Place {
        Place { last: index, next: index }
    }
}

impl KeyRevisions {
    /// The revisions in a response to a client written for etcd, which has etcd's revisions already.
    pub fn in_response(entry: &Entry) -> KeyRevisions {
        KeyRevisions { created: entry.created(), modified: entry.revision() }
    }
}

impl RevisionRun {
    fn last_index(&self) -> u64 {
        self.index + (self.length - 1)
    }
}

impl Default for EtcdRevisions {
    fn default() -> EtcdRevisions {
        EtcdRevisions { earlier: Vector::new(), newest: INDEXES }
    }
}

impl EtcdRevisions {
    /// Whether revisions may differ from indexes.
    pub fn count_changes(&self) -> bool {
        self.newest != INDEXES
    }

    /// Counts changes from now on. Revisions up to that of the newest change, which is not zero, stay what they are.
    pub(super) fn begin(&mut self, newest_change: u64) {
        if !self.count_changes() {
            self.newest = RevisionRun { index: 1, revision: 1, length: newest_change };
        }
    }

    /// Notes that the newest entry has changed a key. The revision of the change is the next one, or else its index. It
    /// does not matter if the caller notes a change twice.
    #[inline]
    pub(super) fn note_change(&mut self, index: u64, gets_next_revision: bool) {
        if !self.count_changes() || index <= self.newest.last_index() {
            return;
        }
        self.add(index, if gets_next_revision { self.newest() + 1 } else { index });
    }

    /// Continues with `index` as the next revision, because another log begins there.
    pub(super) fn skip_to(&mut self, index: u64) {
        if self.count_changes() {
            self.add(index, index);
        }
    }

    fn add(&mut self, index: u64, revision: u64) {
        if index - revision == self.newest.index - self.newest.revision {
            self.newest.length = index - self.newest.index + 1;
        } else {
            let newest = RevisionRun { index, revision, length: 1 };
            self.earlier.push_back(core::mem::replace(&mut self.newest, newest));
        }
    }

    /// The newest revision, if they count changes.
    pub(super) fn newest(&self) -> u64 {
        self.newest.revision + (self.newest.length - 1)
    }

    /// The revision of the state after this entry: that of the newest change up to there.
    pub fn of(&self, index: u64) -> u64 {
        let (run, _) = self.last(|run| run.index <= index);
        run.map_or(0, |run| run.revision + (index - run.index).min(run.length - 1))
    }

    /// The first revision whose entry is at `index` or after it.
    pub fn first_from(&self, index: u64) -> u64 {
        let (before, next) = self.last(|run| run.last_index() < index);
        match next {
            Some(run) => run.revision + index.saturating_sub(run.index),
            None => before.map_or(0, |run| run.revision + run.length),
        }
    }

    /// The index of the last entry with this revision or a lower one.
    pub fn index_of(&self, revision: u64) -> u64 {
        self.place(revision).last
    }

    /// The lowest index that an entry with this revision or a higher one can have.
    pub fn first_index(&self, revision: u64) -> u64 {
        self.place(revision).next
    }

    fn place(&self, revision: u64) -> Place {
        let (run, next) = self.last(|run| run.revision <= revision);
        let run = run.unwrap_or(RevisionRun { index: 0, revision: 0, length: 1 });
        if revision - run.revision < run.length {
            return Place::at(run.index + (revision - run.revision));
        }
        // Zero would stand for no revision, and the first entry changes no key.
        let last = run.last_index().max(1);
        // No revision is higher than its index.
        let first = revision.max(last + 1);
        Place { last, next: next.map_or(first, |next| first.min(next.index)) }
    }

    /// The last run for which `is_before` holds, and the one after it. It must hold for none after the first run for
    /// which it does not.
    fn last(&self, is_before: impl Fn(&RevisionRun) -> bool) -> (Option<RevisionRun>, Option<RevisionRun>) {
        if is_before(&self.newest) {
            return (Some(self.newest), None);
        }
        let count = self.count_earlier(is_before);
        let run = count.checked_sub(1).and_then(|at| self.earlier.get(at)).copied();
        (run, Some(self.earlier.get(count).copied().unwrap_or(self.newest)))
    }

    /// The number of earlier runs for which `is_before` holds, as in `last`.
    fn count_earlier(&self, is_before: impl Fn(&RevisionRun) -> bool) -> usize {
        let order = |run: &RevisionRun| if is_before(run) { Ordering::Less } else { Ordering::Greater };
        self.earlier.binary_search_by(order).unwrap_or_else(|place| place)
    }

    /// The revisions of a key.
    pub fn of_key(&self, entry: &Entry) -> KeyRevisions {
        KeyRevisions { created: self.of(entry.created()), modified: self.of(entry.revision()) }
    }

    /// The revisions in a change.
    pub fn of_change(&self, change: &Change) -> ChangeRevisions {
        let created = change.current.as_ref().map_or(0, |entry| self.of(entry.created()));
        let current = KeyRevisions { created, modified: self.of(change.revision) };
        let previous = change.previous.as_ref().map_or_else(KeyRevisions::default, |entry| self.of_key(entry));
        ChangeRevisions { current, previous }
    }

    /// The same query with indexes in place of these revisions.
    #[must_use]
    pub fn query_by_index(&self, query: &RangeQuery) -> RangeQuery {
        query_by(query, &|revision| self.place(revision))
    }

    /// The same comparison with an index in place of one of these revisions.
    #[must_use]
    pub fn compare_by_index(&self, compare: &Compare) -> Compare {
        compare_by(compare, &|revision| self.place(revision))
    }

    /// The same request with indexes in place of these revisions. `index` is that of its entry.
    #[must_use]
    pub(super) fn request_by_index<'a>(&self, request: &'a StoreRequest, index: u64) -> Cow<'a, StoreRequest> {
        // A transaction may read what it has written, and so name its own revision.
        let place = |revision: u64| match revision.checked_sub(self.newest() + 1) {
            Some(later) => Place::at(index.saturating_add(later)),
            None => self.place(revision),
        };
        let may_name_revision = |part: &TxnPart<'_>| !part.is_change();
        match request {
            _ if !self.count_changes() => Cow::Borrowed(request),
            StoreRequest::Txn(txn) if txn.only_put().is_none() && txn.parts().iter().any(may_name_revision) => {
                Cow::Owned(StoreRequest::Txn(txn_by(txn, &place)))
            }
            StoreRequest::Compact { revision } => Cow::Owned(StoreRequest::Compact { revision: place(*revision).last }),
            _ => Cow::Borrowed(request),
        }
    }

    /// Puts these revisions in the place of indexes.
    pub(super) fn name_in(&self, response: &mut TxnResponse) {
        let mut scratch = Vec::new();
        let mut name = |entry: &mut Entry| {
            let KeyRevisions { created, modified } = self.of_key(entry);
            let numbers = [created, modified, entry.version()];
            *entry = Entry::restored(&mut scratch, numbers, entry.key(), entry.value(), entry.lease());
        };
        for step in &mut response.steps {
            match step {
                StepResponse::Range(range) => range.entries.iter_mut().for_each(&mut name),
                StepResponse::Put { previous } => previous.iter_mut().for_each(&mut name),
                StepResponse::DeleteRange { previous, .. } => previous.iter_mut().for_each(&mut name),
                StepResponse::Txn(inner) => self.name_in(inner),
            }
        }
    }

    /// All runs, oldest first.
    pub fn runs(&self) -> impl Iterator<Item = &RevisionRun> {
        self.earlier.iter().chain([&self.newest])
    }

    /// Size of the table in a snapshot, in bytes.
    pub fn bytes(&self) -> u64 {
        if self.count_changes() { RUN_BYTES * (self.earlier.len() as u64 + 1) } else { 0 }
    }

    /// The table from the runs in a snapshot: index, revision and length of each. None if the state after the entry
    /// `applied` cannot have these runs.
    pub fn restored(runs: impl IntoIterator<Item = [u64; 3]>, applied: u64) -> Option<EtcdRevisions> {
        let mut earlier: Vector<RevisionRun> = Vector::new();
        for [index, revision, length] in runs {
            let next = earlier.back().map_or((1, 1), |run| (run.index + run.length, run.revision + run.length));
            let is_next = index >= next.0 && (next.1..=index).contains(&revision);
            if !is_next || length == 0 || index.checked_add(length).is_none_or(|end| end > applied + 1) {
                return None;
            }
            earlier.push_back(RevisionRun { index, revision, length });
        }
        let newest = earlier.pop_back()?;
        Some(EtcdRevisions { earlier, newest })
    }

    /// The same table without the runs that have none of these indexes.
    #[must_use]
    pub(super) fn only_with(&self, indexes: impl Iterator<Item = u64>) -> EtcdRevisions {
        if self.earlier.is_empty() {
            return self.clone();
        }
        // Each key has two indexes, so each search counts: it needs no way through a tree in a plain list.
        let starts: Vec<u64> = self.earlier.iter().map(|run| run.index).collect();
        let mut is_needed = vec![false; starts.len()];
        for index in indexes.filter(|index| *index < self.newest.index) {
            if let Some(at) = starts.partition_point(|start| *start <= index).checked_sub(1) {
                is_needed[at] = true;
            }
        }
        let needed = self.earlier.iter().zip(is_needed).filter(|(_, is_needed)| *is_needed);
        EtcdRevisions { earlier: needed.map(|(run, _)| *run).collect(), newest: self.newest }
    }

    /// Replaces the runs before the newest one of `older`, an earlier copy of this table that has only needed ones.
    pub(super) fn replace_older(&mut self, older: EtcdRevisions) {
        if !older.count_changes() || older.newest.index > self.newest.index {
            return;
        }
        let count = self.count_earlier(|run| run.index < older.newest.index);
        // There are few: only those of entries that were applied while the snapshot was written.
        let later: Vec<RevisionRun> = self.earlier.focus().narrow(count..).into_iter().copied().collect();
        self.earlier = older.earlier;
        self.earlier.extend(later);
    }
}

fn query_by(query: &RangeQuery, place: &dyn Fn(u64) -> Place) -> RangeQuery {
    // Zero stands for no revision, and stays what it is.
    let bounds = |(first, last): (u64, u64)| (place(first).next, place(last).last);
    RangeQuery {
        revision: place(query.revision).last,
        modified: bounds(query.modified),
        created: bounds(query.created),
        ..query.clone()
    }
}

fn compare_by(compare: &Compare, place: &dyn Fn(u64) -> Place) -> Compare {
    let index = |revision: i64| {
        // No key has a negative revision.
        let Ok(positive) = u64::try_from(revision) else { return revision };
        let Place { last, next } = place(positive);
        let index = match compare.relation {
            // No entry has this revision, and none has the highest index.
            Relation::Equal | Relation::NotEqual if last != next => u64::MAX,
            Relation::Less => next,
            _ => last,
        };
        i64::try_from(index).unwrap_or(i64::MAX)
    };
    let operand = match &compare.operand {
        CompareTo::Created(revision) => CompareTo::Created(index(*revision)),
        CompareTo::Modified(revision) => CompareTo::Modified(index(*revision)),
        other => other.clone(),
    };
    Compare { operand, ..compare.clone() }
}

fn txn_by(txn: &Txn, place: &dyn Fn(u64) -> Place) -> Txn {
    let step = |step: &TxnStep| match step {
        TxnStep::Range(query) => TxnStep::Range(query_by(query, place)),
        TxnStep::Txn(inner) => TxnStep::Txn(txn_by(inner, place)),
        TxnStep::Put(_) | TxnStep::DeleteRange(_) => step.clone(),
    };
    Txn {
        compares: txn.compares.iter().map(|compare| compare_by(compare, place)).collect(),
        then: txn.then.iter().map(step).collect(),
        otherwise: txn.otherwise.iter().map(step).collect(),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::Outcome;
    use super::super::deletions::ENTRY_VERSION_OF_DELETIONS;
    use super::super::machine::{StateMachine, StoreWrite};
    use super::super::requests::{DeleteRange, KeyRange, Order, Put};
    use super::super::responses::{StoreError, StoreResponse, StoreResult};
    use super::super::sessions::{SessionId, SessionLimits, SessionTag};
    use super::*;

    const KEYS: [&str; 3] = ["a", "b", "c"];

    /// A state after its first entry, which has brought this version.
    fn machine(entry_version: u16) -> StateMachine {
        let mut machine = StateMachine::new(100, SessionLimits::default());
        machine.set_entry_version(entry_version);
        machine.skip(1, 0);
        machine
    }

    fn transact(machine: &mut StateMachine, txn: Txn) -> (StoreResult, Option<u64>) {
        request(machine, StoreRequest::Txn(txn))
    }

    /// Applies a request of a client written for etcd. Returns its response and the revision in the header.
    fn request(machine: &mut StateMachine, request: StoreRequest) -> (StoreResult, Option<u64>) {
        let serial = machine.applied();
        let session = SessionId::for_etcd_clients(7);
        let tag = SessionTag { session, serial, awaited_from: serial, opened_ms: 0 };
        let write = StoreWrite::new(request, Some(tag), 0);
        let mut answer = None;
        machine.apply_request_with_newest_change(machine.applied() + 1, 1, &write, |result, revision| {
            answer = Some((result, revision));
            Outcome::Written
        });
        answer.expect("it is applied")
    }

    fn any_txn() -> impl Strategy<Value = Txn> {
        let key = || prop::sample::select(KEYS.to_vec()).prop_map(KeyRange::one);
        let relation = prop::sample::select(vec![Relation::Equal, Relation::Greater, Relation::Less]);
        let operand = (0_i64..9, any::<bool>())
            .prop_map(|(at, is_new)| if is_new { CompareTo::Created(at) } else { CompareTo::Modified(at) });
        let compare =
            (key(), relation, operand).prop_map(|(keys, relation, operand)| Compare::new(keys, relation, operand));
        let bounds = || (0_u64..9, 0_u64..9);
        let query = (bounds(), bounds()).prop_map(|(modified, created)| {
            let all = RangeQuery::new(KeyRange::prefix(""));
            TxnStep::Range(RangeQuery { modified, created, order: Order::Modified, ..all })
        });
        let put = key().prop_map(|keys| {
            let mut put = Put::new(keys.key, "v");
            put.wants_previous = true;
            TxnStep::Put(put)
        });
        let delete = key().prop_map(|keys| {
            let mut deletion = DeleteRange::new(keys);
            deletion.wants_previous = true;
            TxnStep::DeleteRange(deletion)
        });
        let step = prop_oneof![1 => query, 3 => put, 1 => delete];
        let steps = move || proptest::collection::vec(step.clone(), 0..3);
        (proptest::collection::vec(compare, 0..2), steps(), steps())
            .prop_map(|(compares, then, otherwise)| Txn::new(compares, then, otherwise))
            .prop_filter("its steps go together", |txn| txn.check().is_ok())
    }

    proptest! {
        /// Runs the same transactions in a log that has other entries between them, and in one that has none but those
        /// that change keys. There, revisions are indexes.
        #[test]
        fn clients_written_for_etcd_do_not_notice_entries_that_change_no_key(
            txns in proptest::collection::vec((0_u64..3, any_txn(), any::<bool>(), 0_u64..9), 1..40),
        ) {
            let (mut real, mut dense) = (machine(ENTRY_VERSION_OF_ETCD_REVISIONS), machine(ENTRY_VERSION_OF_DELETIONS));
            for (others, txn, drops_unnamed, at) in txns {
                for _ in 0..others {
                    real.skip(real.applied() + 1, 0);
                }
                let before = dense.clone();
                let (expected, _) = transact(&mut dense, txn.clone());
                if dense.map().history().iter().last().is_none_or(|newest| newest.revision < dense.applied()) {
                    dense = before;
                }
                prop_assert_eq!(transact(&mut real, txn), (expected, Some(dense.applied())));
                if drops_unnamed {
                    real.drop_unnamed_etcd_revisions(real.named_etcd_revisions());
                }
                let query = RangeQuery { revision: at.min(dense.applied()), ..RangeQuery::new(KeyRange::prefix("")) };
                let revisions = real.map().etcd_revisions();
                let found = real.map().range(&revisions.query_by_index(&query)).expect("nothing is compacted");
                let known = dense.map().range(&query).expect("nothing is compacted");
                let seen = found.entries.iter().map(|entry| revisions.of_key(entry)).collect::<Vec<_>>();
                prop_assert_eq!(seen, known.entries.iter().map(KeyRevisions::in_response).collect::<Vec<_>>());
            }
        }

        /// One replica drops its rows as soon as the state no longer names them, the other one never does.
        #[test]
        fn replicas_that_have_dropped_different_rows_stay_equal(
            txns in proptest::collection::vec((0_u64..3, proptest::option::weighted(0.7, any_txn()), 0_u64..4), 1..40),
            restored_at in 0_usize..20,
        ) {
            let mut replicas = [(); 2].map(|()| machine(ENTRY_VERSION_OF_ETCD_REVISIONS));
            for (at, (others, txn, back)) in txns.into_iter().enumerate() {
                if at == restored_at {
                    replicas = replicas.map(|replica| {
                        let begin = replica.applied() + 100;
                        replica.moved_to(begin)
                    });
                }
                let revision = replicas[0].map().etcd_revision().saturating_sub(back);
                let next = txn.map_or(StoreRequest::Compact { revision }, StoreRequest::Txn);
                let [one, other] = replicas.each_mut().map(|replica| {
                    for _ in 0..others {
                        replica.skip(replica.applied() + 1, 0);
                    }
                    let answer = request(replica, next.clone());
                    let history = replica.map().history();
                    (answer, history.sum(), history.compaction_numbers(), replica.named_etcd_revisions())
                });
                prop_assert_eq!(one, other);
                let named = replicas[1].named_etcd_revisions();
                replicas[1].drop_unnamed_etcd_revisions(named);
            }
        }
    }

    #[test]
    fn the_revision_with_which_a_restored_cluster_begins_stays_in_the_table() {
        const BEGIN: u64 = 1_000;
        let put = |key: &str| Txn::new(Vec::new(), vec![TxnStep::Put(Put::new(key, ""))], Vec::new());
        let mut before = machine(ENTRY_VERSION_OF_ETCD_REVISIONS);
        before.skip(2, 0);
        assert_eq!((transact(&mut before, put("a")).1, before.applied()), (Some(2), 3));
        let mut one = before.moved_to(BEGIN);
        one.skip(BEGIN + 1, 0);
        assert_eq!((transact(&mut one, put("b")).1, one.applied()), (Some(BEGIN + 1), BEGIN + 2));
        let mut other = one.clone();
        other.drop_unnamed_etcd_revisions(one.named_etcd_revisions());
        let refused = Err(StoreError::Compacted { oldest: BEGIN });
        for replica in [&mut one, &mut other] {
            let (result, _) = request(replica, StoreRequest::Compact { revision: BEGIN });
            assert_eq!(result, refused, "nothing is older");
        }
    }

    /// A service that checks fencing tokens may have clients of both kinds.
    #[test]
    fn later_changes_have_higher_numbers_whichever_client_makes_and_names_them() {
        let mut machine = machine(ENTRY_VERSION_OF_ETCD_REVISIONS);
        let mut newest = 0;
        for number in 0..40 {
            machine.skip(machine.applied() + 1, 0);
            let index = machine.applied() + 1;
            if number % 3 == 0 {
                machine.put(index, 1, b"a", b"");
                assert_eq!(machine.map().etcd_revision(), index, "others get their index");
            } else {
                let put = TxnStep::Put(Put::new("a", ""));
                let (response, _) = transact(&mut machine, Txn::new(Vec::new(), vec![put], Vec::new()));
                assert!(response.is_ok());
            }
            let revision = machine.map().etcd_revision();
            assert!(newest < revision && revision <= index, "{newest} {revision} {index}");
            newest = if number % 3 == 0 { index } else { revision };
        }
    }

    fn table(runs: &[[u64; 3]]) -> EtcdRevisions {
        EtcdRevisions::restored(runs.iter().copied(), 1_000).expect("a table can have these runs")
    }

    #[test]
    fn revisions_between_those_of_a_table_keep_their_order() {
        // Revisions 1 to 3, 4, and 7 to 8; the row with 5 and 6 was dropped.
        let table = table(&[[1, 1, 3], [10, 4, 1], [20, 7, 2]]);
        assert_eq!([0, 1, 3, 5, 10, 19, 20, 30].map(|index| table.of(index)), [0, 1, 3, 3, 4, 4, 7, 8]);
        assert_eq!([0, 1, 3, 4, 7, 8].map(|revision| table.index_of(revision)), [0, 1, 3, 10, 20, 21]);
        let places = |table: &EtcdRevisions, revisions: [u64; 5]| {
            revisions.map(|revision| (table.index_of(revision), table.first_index(revision)))
        };
        assert_eq!(places(&table, [4, 5, 6, 7, 9]), [(10, 10), (10, 11), (10, 11), (20, 20), (21, 22)]);
        let skipped = EtcdRevisions::restored([[1, 1, 3], [10, 4, 1], [11, 11, 1]], 11).expect("others skip revisions");
        assert_eq!(places(&skipped, [4, 5, 10, 11, 12]), [(10, 10), (10, 11), (10, 11), (11, 11), (11, 12)]);
        let indexes = EtcdRevisions::default();
        assert_eq!((indexes.of(7), indexes.index_of(7), indexes.first_from(7)), (7, 7, 7));
    }

    #[test]
    fn a_table_drops_what_a_copy_no_longer_named_and_keeps_what_came_later() {
        let mut table = table(&[[1, 1, 3], [10, 4, 1], [20, 5, 2], [30, 7, 1]]);
        let named = table.only_with([2, 21].into_iter());
        [31, 40].into_iter().for_each(|index| table.note_change(index, true));
        table.replace_older(named);
        let runs: Vec<_> = table.runs().map(|run| [run.index, run.revision, run.length]).collect();
        assert_eq!(runs, [[1, 1, 3], [20, 5, 2], [30, 7, 2], [40, 9, 1]]);
        let before = table.clone();
        table.replace_older(EtcdRevisions::default());
        assert_eq!(table, before, "that copy is from before entry version 10");
    }

    #[test]
    fn a_damaged_table_is_refused() {
        let runs = [[1, 1, 3], [10, 4, 1]];
        assert!(EtcdRevisions::restored(runs, 10).is_some());
        assert!(EtcdRevisions::restored(runs, 9).is_none(), "the last entry is not applied");
        for wrong in [[10, 3, 1], [3, 4, 1], [10, 11, 1], [10, 4, 0], [10, 4, u64::MAX]] {
            assert_eq!(EtcdRevisions::restored([runs[0], wrong], 1_000), None, "{wrong:?}");
        }
        assert_eq!(EtcdRevisions::restored([], 1_000), None);
    }

    #[test]
    fn revisions_go_on_after_those_that_clients_know() {
        let mut machine = machine(ENTRY_VERSION_OF_DELETIONS);
        let put = |key: &str| Txn::new(Vec::new(), vec![TxnStep::Put(Put::new(key, ""))], Vec::new());
        let revision = |machine: &mut StateMachine| {
            let (response, revision) = transact(machine, put("a"));
            assert!(matches!(response, Ok(StoreResponse::Txn(_))));
            revision.unwrap_or(machine.applied())
        };
        assert_eq!((revision(&mut machine), machine.applied()), (2, 2));
        machine.skip(3, 0);
        machine.set_entry_version(ENTRY_VERSION_OF_ETCD_REVISIONS);
        machine.skip(4, 0);
        assert_eq!((machine.map().etcd_revision(), revision(&mut machine)), (4, 5), "clients may know the last entry");
        machine.skip(6, 0);
        assert_eq!((revision(&mut machine), machine.applied()), (6, 7));
        let mut restored = machine.moved_to(1_000_000);
        assert_eq!((restored.map().etcd_revision(), revision(&mut restored)), (1_000_000, 1_000_001));
    }
}
