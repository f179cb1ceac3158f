//! What a member of etcd stores, and what each request does to it under etcd's rules.
//!
//! Some effects do not follow from the log: they depend on the release of etcd, on whether the member was restarted, or
//! on which member the client asked. `Store::admits` says so.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use raftctl_etcd_protocol::messages::{Compare, CompareWith, PutRequest};
use raftctl_kv::state_machine::{KeyRange, UserChange, Users};

use super::access::{Checks, changed, is_invalid, lacks_hash};
use super::request::{Action, Alarm, AlarmKind, Op, Request, Txn};

/// Longest time to live that etcd grants.
const TTL_S_MAX: i64 = 9_000_000_000;

/// A change of a key, as the database has it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Row {
    /// The revision, and the number of the change in it.
    pub at: (u64, u64),
    pub is_deletion: bool,
    /// Empty in a row that only raises the revision.
    pub key: Bytes,
    pub value: Bytes,
    pub created: u64,
    pub version: u64,
    pub lease: i64,
}

#[derive(Clone, Debug)]
pub struct Store {
    pub revision: u64,
    pub compacted_to: u64,
    /// The time to live of each lease, in seconds.
    pub leases: BTreeMap<i64, i64>,
    pub users: Users,
    keys: BTreeMap<Bytes, Row>,
    leased: BTreeSet<(i64, Bytes)>,
    alarms: BTreeSet<Alarm>,
    /// The alarm that a running member obeys: the kind that was raised last, until any kind is cleared. After a restart,
    /// a member obeys all that are stored.
    obeyed: Option<AlarmKind>,
    /// Whether the revision of the users counts a new password that etcd may have refused, as too long or as no hash.
    may_miscount: bool,
}

/// What a request has done.
#[derive(Debug)]
pub struct Effect {
    pub rows: Vec<Row>,
    pub is_refused: bool,
    /// Whether a comparison has failed, so that the other branch ran.
    pub has_failed_condition: bool,
}

impl Default for Store {
    /// The store of a new cluster.
    fn default() -> Store {
        Store {
            revision: 1,
            compacted_to: 0,
            leases: BTreeMap::new(),
            users: Users::default(),
            keys: BTreeMap::new(),
            leased: BTreeSet::new(),
            alarms: BTreeSet::new(),
            obeyed: None,
            may_miscount: false,
        }
    }
}

impl Store {
    /// The newest row of each key that exists.
    pub fn keys(&self) -> &BTreeMap<Bytes, Row> {
        &self.keys
    }

    pub fn rows_in<'a>(&'a self, keys: &KeyRange) -> impl Iterator<Item = &'a Row> + use<'a> {
        keys.bounds().map(|bounds| self.keys.range::<[u8], _>(bounds)).into_iter().flatten().map(|(_, row)| row)
    }

    pub fn keys_of(&self, lease: i64) -> impl Iterator<Item = &Bytes> {
        self.leased.range((lease, Bytes::new())..).take_while(move |(own, _)| *own == lease).map(|(_, key)| key)
    }

    pub fn alarms(&self) -> &BTreeSet<Alarm> {
        &self.alarms
    }

    /// Takes the next row; returns the previous row of its key, if that existed.
    pub fn take(&mut self, row: &Row) -> Option<Row> {
        self.revision = self.revision.max(row.at.0);
        let previous = match row.is_deletion || row.key.is_empty() {
            true => self.keys.remove(&row.key),
            false => self.keys.insert(row.key.clone(), row.clone()),
        };
        if let Some(previous) = previous.as_ref().filter(|previous| previous.lease != 0) {
            self.leased.remove(&(previous.lease, previous.key.clone()));
        }
        if row.lease != 0 {
            self.leased.insert((row.lease, row.key.clone()));
        }
        previous
    }

    /// Takes back what `later` entries may have done to the alarms: etcd 3.4 does not store the index of such an entry.
    /// `earlier` begins with the newest entry. Returns the alarms that they turn off, and that no earlier entry sets.
    pub fn undo_alarms(
        &mut self,
        later: impl IntoIterator<Item = Action>,
        earlier: impl IntoIterator<Item = Action>,
    ) -> Vec<Alarm> {
        let of_alarm = |action| if let Action::Alarm { alarm, is_on } = action { Some((alarm, is_on)) } else { None };
        let mut open = BTreeMap::new();
        for (alarm, is_on) in later.into_iter().filter_map(of_alarm) {
            open.entry(alarm).or_insert(is_on);
        }
        // Only an alarm that is as the next entry leaves it can have been changed by that entry.
        open.retain(|alarm, is_on| self.alarms.contains(alarm) == *is_on);
        let mut earlier = earlier.into_iter().filter_map(of_alarm);
        while !open.is_empty()
            && let Some((alarm, was_on)) = earlier.next()
        {
            if open.remove(&alarm).is_some() {
                self.set_alarm(alarm, was_on);
            }
        }
        open.keys().for_each(|alarm| self.set_alarm(*alarm, false));
        open.into_iter().filter(|(_, will_be_on)| !will_be_on).map(|(alarm, _)| alarm).collect()
    }

    pub fn set_alarm(&mut self, alarm: Alarm, is_on: bool) {
        let has_kind = |alarms: &BTreeSet<Alarm>| alarms.iter().any(|one| one.kind == alarm.kind);
        let had_kind = has_kind(&self.alarms);
        if is_on {
            self.alarms.insert(alarm);
        } else {
            self.alarms.remove(&alarm);
        }
        if had_kind != has_kind(&self.alarms) {
            self.obeyed = is_on.then_some(alarm.kind);
        }
    }

    /// Whether etcd carries out a request, and whether that is certain.
    pub fn admits(&self, request: &Request) -> (bool, bool) {
        let permits = |is_strict, answers| Checks { store: self, request, is_strict, answers }.pass();
        let (lenient, strict) = (permits(false, true), permits(true, true));
        let (is_valid, is_valid_for_others) = match &request.action {
            Action::Write { txn, .. } => {
                let path = self.path(txn, true);
                if self.crashes(&path) {
                    return (false, false);
                }
                (self.is_valid(&path, true), self.is_valid(&path, false))
            }
            Action::Unknown => return (false, false),
            Action::Users(UserChange::GrantPermission { role, permission }) if is_invalid(&permission.keys) => {
                (false, self.users.roles().contains_key(role))
            }
            _ => (true, true),
        };
        let allows = |alarm: Option<AlarmKind>| alarm.is_none_or(|kind| !is_stopped_by(kind, &request.action));
        let stored = self.alarms.last().map(|alarm| alarm.kind);
        // Under an alarm that was raised since its start, a member checks no permissions.
        let likely = is_valid && allows(self.obeyed) && (lenient || self.obeyed.is_some());
        let always = is_valid && allows(self.obeyed) && allows(stored) && strict;
        let may_be_current = self.may_miscount && (1..self.users.revision()).contains(&request.auth_revision);
        let may_pass = permits(false, false) || stored.is_some() || may_be_current;
        // Two kinds of alarms may have been raised in either order, and one may have been cleared since.
        let ever = is_valid_for_others && (allows(self.obeyed) || allows(stored)) && may_pass;
        (likely, always == ever)
    }

    /// Whether `row` is the first change that a write makes if it is admitted; none if it makes no change.
    pub fn begins_with(&self, request: &Request, row: Option<&Row>) -> Option<bool> {
        let Action::Write { txn, .. } = &request.action else { return None };
        self.path(txn, true).into_iter().find_map(|(op, _)| match op {
            Op::Put(put) => Some(row.is_some_and(|row| {
                !row.is_deletion && row.key == put.key && (put.ignore_value || row.value == put.value)
            })),
            Op::Delete(deletion) => {
                let first = self.rows_in(&KeyRange::new(deletion.key.clone(), deletion.range_end.clone())).next()?;
                Some(row.is_some_and(|row| row.is_deletion && row.key == first.key))
            }
            _ => None,
        })
    }

    /// Applies the request of the next entry.
    pub fn apply(&mut self, request: &Request) -> Effect {
        self.apply_if(self.admits(request).0, request)
    }

    /// `apply` for a caller that knows whether etcd has admitted the request.
    pub fn apply_if(&mut self, is_admitted: bool, request: &Request) -> Effect {
        // A token names the revision that etcd had counted.
        self.may_miscount &= request.auth_revision != self.users.revision();
        let mut effect = Effect { rows: Vec::new(), is_refused: !is_admitted, has_failed_condition: false };
        if !is_admitted {
            return effect;
        }
        let revision = self.revision + 1;
        match &request.action {
            Action::Write { txn, .. } => {
                effect.has_failed_condition = !txn.compares.iter().all(|compare| self.holds(compare));
                for (op, _) in self.path(txn, true) {
                    match op {
                        Op::Put(put) => self.put(revision, put, &mut effect.rows),
                        Op::Delete(deletion) => {
                            let keys = KeyRange::new(deletion.key.clone(), deletion.range_end.clone());
                            let keys = self.rows_in(&keys).map(|row| row.key.clone()).collect();
                            self.delete(revision, keys, &mut effect.rows);
                        }
                        _ => {}
                    }
                }
            }
            Action::Compact(to) => match u64::try_from(*to) {
                Ok(to) if to > self.compacted_to && to <= self.revision => self.compacted_to = to,
                _ => effect.is_refused = true,
            },
            Action::Grant { lease, ttl_s } if *lease != 0 && *ttl_s <= TTL_S_MAX => {
                self.leases.entry(*lease).or_insert((*ttl_s).max(1));
            }
            Action::Revoke(lease) if self.leases.contains_key(lease) => {
                self.leases.remove(lease);
                self.delete(revision, self.keys_of(*lease).cloned().collect(), &mut effect.rows);
            }
            Action::Grant { .. } | Action::Revoke(_) => effect.is_refused = true,
            Action::Alarm { alarm, is_on } => self.set_alarm(*alarm, *is_on),
            Action::Users(change) => match changed(&self.users, change) {
                Some(users) => {
                    self.users = users;
                    self.may_miscount |= lacks_hash(change);
                }
                None => effect.is_refused = true,
            },
            Action::V2 { .. } | Action::Nothing | Action::Unknown => {}
        }
        effect
    }

    /// Puts a key as the next change of a revision.
    pub fn put(&mut self, revision: u64, put: &PutRequest, rows: &mut Vec<Row>) {
        let old = self.keys.get(&put.key[..]);
        let row = Row {
            at: (revision, rows.len() as u64),
            is_deletion: false,
            key: Bytes::copy_from_slice(&put.key),
            value: old.filter(|_| put.ignore_value).map_or_else(|| put.value.clone().into(), |old| old.value.clone()),
            created: old.map_or(revision, |old| old.created),
            version: old.map_or(1, |old| old.version.saturating_add(1)),
            lease: old.filter(|_| put.ignore_lease).map_or(put.lease, |old| old.lease),
        };
        self.take(&row);
        rows.push(row);
    }

    /// Deletes keys as the next changes of a revision.
    pub fn delete(&mut self, revision: u64, keys: Vec<Bytes>, rows: &mut Vec<Row>) {
        for key in keys {
            let row = Row { at: (revision, rows.len() as u64), is_deletion: true, key, ..Row::default() };
            self.take(&row);
            rows.push(row);
        }
    }

    /// The steps that run, each with whether it is in the outermost transaction. All comparisons see the state before.
    fn path<'t>(&self, txn: &'t Txn, is_outermost: bool) -> Vec<(&'t Op, bool)> {
        let branch = if txn.compares.iter().all(|compare| self.holds(compare)) { &txn.success } else { &txn.failure };
        let steps =
            |op: &'t Op| if let Op::Txn(inner) = op { self.path(inner, false) } else { vec![(op, is_outermost)] };
        branch.iter().flat_map(steps).collect()
    }

    /// Whether no step fails. Only the member that answers the client runs the reads of the outermost transaction.
    fn is_valid(&self, path: &[(&Op, bool)], answers: bool) -> bool {
        path.iter().all(|&(op, is_outermost)| match op {
            Op::Put(put) => {
                (!(put.ignore_value || put.ignore_lease) || self.keys.contains_key(&put.key[..]))
                    && (put.lease == 0 || self.leases.contains_key(&put.lease))
            }
            Op::Range(range) if range.revision != 0 && (answers || !is_outermost) => {
                let first = if self.compacted_to == 0 { -1 } else { self.compacted_to.cast_signed() };
                (first..=self.revision.cast_signed()).contains(&range.revision)
            }
            _ => true,
        })
    }

    /// Whether a put keeps the value or lease of a key that an earlier step deletes. etcd's checks miss this for a range
    /// without an end, and it panics in the middle of the transaction.
    fn crashes(&self, path: &[(&Op, bool)]) -> bool {
        let mut deleted: Vec<KeyRange> = Vec::new();
        path.iter().any(|&(op, _)| match op {
            Op::Delete(deletion) => {
                deleted.push(KeyRange::new(deletion.key.clone(), deletion.range_end.clone()));
                false
            }
            Op::Put(put) if (put.ignore_value || put.ignore_lease) && self.keys.contains_key(&put.key[..]) => {
                deleted.iter().any(|keys| keys.contains(&put.key))
            }
            _ => false,
        })
    }

    fn holds(&self, compare: &Compare) -> bool {
        const VALUE: i32 = 3;
        let mut rows = self.rows_in(&KeyRange::new(compare.key.clone(), compare.range_end.clone())).peekable();
        match rows.peek() {
            None => compare.target != VALUE && holds_for(compare, &Row::default()),
            Some(_) => rows.all(|row| holds_for(compare, row)),
        }
    }
}

/// The numbers are etcd's. An operand of another kind than the target counts as zero.
fn holds_for(compare: &Compare, row: &Row) -> bool {
    let order = match (compare.target, &compare.operand) {
        (0, Some(CompareWith::Version(version))) => row.version.cast_signed().cmp(version),
        (1, Some(CompareWith::CreateRevision(revision))) => row.created.cast_signed().cmp(revision),
        (2, Some(CompareWith::ModRevision(revision))) => row.at.0.cast_signed().cmp(revision),
        (3, Some(CompareWith::Value(value))) => row.value[..].cmp(&value[..]),
        (4, Some(CompareWith::Lease(lease))) => row.lease.cmp(lease),
        (0, _) => row.version.cmp(&0),
        (1, _) => row.created.cmp(&0),
        (2, _) => row.at.0.cmp(&0),
        (3, _) => row.value.len().cmp(&0),
        (4, _) => row.lease.cmp(&0),
        _ => Ordering::Equal,
    };
    match compare.result {
        0 => order.is_eq(),
        1 => order.is_gt(),
        2 => order.is_lt(),
        3 => order.is_ne(),
        _ => true,
    }
}

/// Whether an alarm makes etcd refuse a request. For the space that a transaction needs, etcd ignores nested ones.
pub fn is_stopped_by(kind: AlarmKind, action: &Action) -> bool {
    match (kind, action) {
        (_, Action::Grant { .. }) => true,
        (AlarmKind::NoSpace, Action::Write { txn, .. }) => txn.ops().any(|op| matches!(op, Op::Put(_))),
        (AlarmKind::Corrupt, Action::Write { .. } | Action::Compact(_) | Action::Revoke(_)) => true,
        _ => false,
    }
}
