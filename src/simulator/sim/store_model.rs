//! A model of the store, written from its documentation and not from its code. It keeps the whole past, and shares
//! nothing with the map.
//!
//! It judges the answers to clients of simulated worlds, and the state machine itself.

use std::collections::{BTreeMap, BTreeSet};

use raftctl_kv::state_machine::{
    Branch, Command, Compare, CompareTo, Condition, Current, Entry, Expect, KeyRange, Operation, Order, Outcome, Put,
    RangeQuery, RangeResponse, Rejection, Relation, Step, StepOutcome, StepResponse, StoreError, StoreRequest,
    StoreResponse, StoreResult, Test, Transaction, TransactionOutcome, TransactionRejection, Txn, TxnResponse, TxnStep,
    Update,
};
use raftctl_raft::Time;

/// Maximum number of keys that one entry deletes because their leases have ended, before entry version 5.
const VANISHED_MAX: usize = 256;

/// Number of deleted keys after which a tick ends no further lease, from entry version 5 on.
const EXPIRED_MAX: usize = 1_024;

/// State of a key. Lease zero means none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Known {
    pub(super) value: Vec<u8>,
    pub(super) created: u64,
    pub(super) revision: u64,
    pub(super) version: u64,
    pub(super) lease: i64,
}

pub(super) type State = BTreeMap<Vec<u8>, Known>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Lease {
    pub(super) ttl_ms: u64,
    pub(super) ends_ms: u64,
    /// The lease was granted for a key, and ends when no key has it any more.
    pub(super) is_of_key: bool,
    /// True time at which the lease was last granted or renewed.
    pub(super) since: Time,
}

/// Revision and key, then the state after and before the change.
pub(super) type Change = (u64, Vec<u8>, Option<Known>, Option<Known>);

/// Content of an answer, if it says more than that the request was done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    Txn(bool, Vec<Answer>),
    /// Entries. For a range, also the number of its keys, and whether there are more than these.
    Entries(Vec<(Vec<u8>, Known)>, u64, bool),
    Ttls(Vec<u64>),
    Done,
}

#[derive(Debug, Default)]
pub(super) struct StoreModel {
    pub(super) keys: State,
    pub(super) leases: BTreeMap<i64, Lease>,
    pub(super) changes: Vec<Change>,
    /// Revision of the entry that is being applied, or of the next one.
    revision: u64,
    /// State after each revision. None if no test reads the past.
    states: Option<Vec<State>>,
    pub(super) log_time_ms: u64,
    /// True time of the entry that is being applied.
    now: Time,
    value_bytes_max: u64,
    /// Whether entry version 5 is in force.
    has_ids: bool,
    /// First entry after which clients written for etcd see the revision of the newest change (entry version 7).
    names_changes_from: Option<u64>,
    /// First entry after which these clients see revisions of their own (entry version 10).
    counts_changes_from: Option<u64>,
    /// Entries that have ended leases, whose deletions get the next one of these revisions.
    ticks: BTreeSet<u64>,
}

/// State to return to if a write is rejected.
struct Saved {
    keys: State,
    leases: BTreeMap<i64, Lease>,
    changes: usize,
    states: Option<Vec<State>>,
}

impl StoreModel {
    pub(super) fn new(value_bytes_max: u64) -> StoreModel {
        StoreModel { value_bytes_max, revision: 1, ..StoreModel::default() }
    }

    /// A model that also knows the state at earlier revisions.
    #[cfg(test)]
    pub(super) fn with_past(value_bytes_max: u64) -> StoreModel {
        StoreModel { states: Some(vec![State::new()]), ..StoreModel::new(value_bytes_max) }
    }

    /// Begins the next entry, whose time stamp is `elapsed_ms`.
    pub(super) fn begin(&mut self, now: Time, elapsed_ms: u64) {
        self.now = now;
        self.log_time_ms += elapsed_ms;
    }

    /// Ends an entry. Returns the leases that ended with it because their time was over.
    pub(super) fn end(&mut self, is_tick: bool) -> Vec<Lease> {
        let ended = match (self.has_ids, is_tick) {
            (false, _) => self.vanish(),
            (true, true) => {
                self.ticks.insert(self.revision);
                self.expire()
            }
            (true, false) => Vec::new(),
        };
        self.revision += 1;
        if let Some(states) = &mut self.states {
            states.push(self.keys.clone());
        }
        ended
    }

    /// From this entry on leases have ids.
    pub(super) fn give_ids(&mut self) {
        if self.has_ids {
            return;
        }
        self.has_ids = true;
        let old = core::mem::take(&mut self.leases);
        let leased = self.keys.values_mut().filter(|known| known.lease != 0);
        for (id, known) in (self.revision as i64 * 256..).zip(leased) {
            self.leases.insert(id, old[&known.lease]);
            known.lease = id;
        }
        for (key, known) in self.states.iter_mut().flatten().flatten() {
            let is_same = |now: &&Known| now.revision == known.revision;
            known.lease = self.keys.get(key).filter(is_same).map_or(0, |now| now.lease);
        }
    }

    /// From this entry on clients written for etcd see the revision of the newest change.
    pub(super) fn name_newest_change(&mut self) {
        self.names_changes_from.get_or_insert(self.revision);
    }

    /// From this entry on, these clients see revisions of their own.
    pub(super) fn count_changes(&mut self) {
        self.counts_changes_from.get_or_insert(self.revision);
    }

    /// What these clients see as the revision of the state after this entry.
    pub(super) fn etcd_revision_at(&self, entry: u64) -> u64 {
        let Some(from) = self.counts_changes_from.filter(|from| *from <= entry) else { return self.revision_at(entry) };
        let later =
            self.changes.iter().map(|(revision, ..)| *revision).filter(|revision| (from..=entry).contains(revision));
        // The writers of the model were not written for etcd.
        let next = |newest: u64, change: u64| if self.ticks.contains(&change) { newest + 1 } else { change };
        later.collect::<BTreeSet<u64>>().into_iter().fold(self.revision_at(from), next)
    }

    /// The revision of the newest change up to this entry, or of the entry before version 7.
    pub(super) fn revision_at(&self, entry: u64) -> u64 {
        let Some(from) = self.names_changes_from.filter(|from| *from <= entry) else { return entry };
        let changes = self.changes.partition_point(|(revision, ..)| *revision <= entry);
        self.changes[..changes].last().map_or(from, |(revision, ..)| from.max(*revision))
    }

    /// Deletes each key whose lease is over, unless the entry has changed the key.
    fn vanish(&mut self) -> Vec<Lease> {
        let revision = self.revision;
        let lease = |known: &Known| self.leases.get(&known.lease).copied();
        let mut over: Vec<(u64, Vec<u8>, Lease)> = self
            .keys
            .iter()
            .filter(|(_, known)| known.revision != revision)
            .filter_map(|(key, known)| lease(known).map(|lease| (lease.ends_ms, key.clone(), lease)))
            .filter(|(ends_ms, ..)| *ends_ms <= self.log_time_ms)
            .collect();
        over.sort_by(|one, other| (one.0, &one.1).cmp(&(other.0, &other.1)));
        over.truncate(VANISHED_MAX);
        over.iter().for_each(|(_, key, _)| self.change(key, None));
        over.into_iter().map(|(_, _, lease)| lease).collect()
    }

    /// Ends whole leases, and deletes all their keys in key order.
    fn expire(&mut self) -> Vec<Lease> {
        let mut over: Vec<(u64, i64)> = self.leases.iter().map(|(id, lease)| (lease.ends_ms, *id)).collect();
        over.retain(|(ends_ms, _)| *ends_ms <= self.log_time_ms);
        over.sort_unstable();
        let mut count = 0;
        let mut ids = Vec::new();
        for (_, id) in over {
            if count < EXPIRED_MAX {
                count += self.keys.values().filter(|known| known.lease == id).count().max(1);
                ids.push(id);
            }
        }
        let leases = ids.iter().map(|id| self.leases[id]).collect();
        self.end_leases(&ids);
        leases
    }

    fn end_leases(&mut self, ids: &[i64]) {
        let keys: Vec<Vec<u8>> =
            self.keys.iter().filter(|(_, known)| ids.contains(&known.lease)).map(|(key, _)| key.clone()).collect();
        keys.iter().for_each(|key| self.change(key, None));
        self.leases.retain(|id, _| !ids.contains(id));
    }

    /// Sets or deletes a key. Also ends a lease that was granted for a key, if no key has it any more.
    fn change(&mut self, key: &[u8], current: Option<Known>) {
        let previous = match current.clone() {
            Some(known) => self.keys.insert(key.to_vec(), known),
            None => self.keys.remove(key),
        };
        self.changes.push((self.revision, key.to_vec(), current, previous));
        self.drop_unused();
    }

    fn drop_unused(&mut self) {
        let StoreModel { keys, leases, .. } = self;
        leases.retain(|id, lease| !lease.is_of_key || keys.values().any(|known| known.lease == *id));
    }

    fn set(&mut self, key: &[u8], value: Vec<u8>, lease: i64) -> Result<(), Rejection> {
        let (size_bytes, limit_bytes) = (value.len() as u64, self.value_bytes_max);
        if size_bytes > limit_bytes {
            return Err(Rejection::ValueTooLarge { size_bytes, limit_bytes });
        }
        let revision = self.revision;
        let (created, version) = self.keys.get(key).map_or((revision, 1), |known| (known.created, known.version + 1));
        self.change(key, Some(Known { value, created, revision, version, lease }));
        Ok(())
    }

    fn saved(&self) -> Saved {
        let StoreModel { keys, leases, changes, states, .. } = self;
        Saved { keys: keys.clone(), leases: leases.clone(), changes: changes.len(), states: states.clone() }
    }

    fn go_back(&mut self, before: Saved) {
        (self.keys, self.leases, self.states) = (before.keys, before.leases, before.states);
        self.changes.truncate(before.changes);
    }

    /// Applies a command or a transaction, which exist since before entry version 5.
    pub(super) fn update(&mut self, update: &Update) -> Outcome {
        let transaction = match update {
            Update::Command(command) => {
                return self.command(command).unwrap_or_else(|because| Outcome::Rejected { because });
            }
            Update::Transaction(transaction) => transaction,
        };
        let Transaction { conditions, then, otherwise } = transaction;
        let holds = conditions.iter().all(|condition| self.fulfils(condition));
        let (branch, steps) = if holds { (Branch::Then, then) } else { (Branch::Otherwise, otherwise) };
        let before = self.saved();
        let mut results = Vec::new();
        for (step, at) in steps.iter().zip(0..) {
            results.push(match step {
                Step::Get { key } => StepOutcome::Read(self.keys.get(key).map(Known::current)),
                Step::Write(command) => match self.command(command) {
                    Ok(outcome) => StepOutcome::Written(outcome),
                    Err(because) => {
                        self.go_back(before);
                        return Outcome::TransactionRejected(TransactionRejection { branch, step: at, because });
                    }
                },
            });
        }
        Outcome::Transaction(Box::new(TransactionOutcome { branch, results }))
    }

    fn fulfils(&self, Condition { key, test }: &Condition) -> bool {
        let known = self.keys.get(key);
        match test {
            Test::Exists(exists) => known.is_some() == *exists,
            Test::Value(value) => known.is_some_and(|known| known.value == *value),
            Test::Revision(revision) => known.is_some_and(|known| known.revision == *revision),
            Test::Version(version) => known.is_some_and(|known| known.version == *version),
        }
    }

    fn command(&mut self, Command { key, operation }: &Command) -> Result<Outcome, Rejection> {
        let old = self.keys.get(key).cloned();
        let lease = old.as_ref().map_or(0, |old| old.lease);
        match operation {
            Operation::Put { value } => self.set(key, value.clone(), 0).map(|()| Outcome::Written),
            Operation::Delete => {
                if old.is_some() {
                    self.change(key, None);
                }
                Ok(Outcome::Deleted { found: old.is_some() })
            }
            Operation::Append { value } => {
                let held = old.map(|old| old.value).unwrap_or_default();
                self.set(key, [&held[..], value].concat(), lease).map(|()| Outcome::Written)
            }
            Operation::Incr { by } => {
                let held = old.map_or("0".to_owned(), |old| String::from_utf8_lossy(&old.value).into_owned());
                let held: i64 = held.parse().map_err(|_| Rejection::NotANumber)?;
                let value = held.checked_add(*by).ok_or(Rejection::Overflow)?;
                self.set(key, value.to_string().into_bytes(), lease).map(|()| Outcome::Incremented { value })
            }
            Operation::Cas { expect, value } => {
                let holds = match expect {
                    Expect::Absent => old.is_none(),
                    Expect::Value(wanted) => old.as_ref().is_some_and(|old| old.value == *wanted),
                    Expect::Revision(wanted) => old.as_ref().is_some_and(|old| old.revision == *wanted),
                };
                if holds {
                    return self.set(key, value.clone(), 0).map(|()| Outcome::Written);
                }
                Ok(Outcome::ConditionFailed { current: old.as_ref().map(Known::current) })
            }
            Operation::Lease { ttl_ms } => {
                if old.is_some() {
                    self.lease(key, *ttl_ms);
                }
                Ok(Outcome::Leased { found: old.is_some() })
            }
        }
    }

    /// Renews the key's lease if no other key has it, and otherwise grants the key a new one. With a `ttl_ms` of
    /// zero the key has no lease any more.
    fn lease(&mut self, key: &[u8], ttl_ms: u64) {
        let old = self.keys[key].lease;
        let holders = self.keys.values().filter(|known| known.lease == old).count();
        let is_own = holders == 1 && self.leases.get(&old).is_some_and(|lease| lease.is_of_key);
        let id = match ttl_ms {
            0 => 0,
            _ if is_own => old,
            _ => (self.revision as i64 * 256..).find(|id| !self.leases.contains_key(id)).expect("ids do not end"),
        };
        if id != 0 {
            let ends_ms = self.log_time_ms + ttl_ms;
            self.leases.insert(id, Lease { ttl_ms, ends_ms, is_of_key: true, since: self.now });
        }
        self.keys.get_mut(key).expect("the key has just been read").lease = id;
        // Earlier states show the newest lease of an entry.
        let revision = self.keys[key].revision;
        for state in self.states.iter_mut().flatten() {
            if let Some(same) = state.get_mut(key).filter(|same| same.revision == revision) {
                same.lease = id;
            }
        }
        self.drop_unused();
    }

    /// Applies a request. Revisions up to `forgotten_to` are compacted.
    pub(super) fn request(&mut self, request: &StoreRequest, forgotten_to: u64) -> Result<Answer, StoreError> {
        match request {
            StoreRequest::Txn(txn) => {
                let before = self.saved();
                let answer = self.txn(txn, &before.keys, forgotten_to);
                if answer.is_err() {
                    self.go_back(before);
                }
                answer
            }
            StoreRequest::GrantLease { id, .. } if self.leases.contains_key(&id.0) => Err(StoreError::LeaseExists),
            StoreRequest::GrantLease { id, ttl_ms } => {
                let ends_ms = self.log_time_ms + ttl_ms;
                let lease = Lease { ttl_ms: *ttl_ms, ends_ms, is_of_key: false, since: self.now };
                self.leases.insert(id.0, lease);
                Ok(Answer::Ttls(vec![*ttl_ms]))
            }
            StoreRequest::RenewLeases { ids } => {
                let mut ttls_ms = Vec::new();
                for id in ids {
                    let lease = self.leases.get_mut(&id.0);
                    ttls_ms.push(lease.as_ref().map_or(0, |lease| lease.ttl_ms));
                    if let Some(lease) = lease {
                        (lease.ends_ms, lease.since) = (self.log_time_ms + lease.ttl_ms, self.now);
                    }
                }
                Ok(Answer::Ttls(ttls_ms))
            }
            StoreRequest::RevokeLease { id } if !self.leases.contains_key(&id.0) => Err(StoreError::LeaseNotFound),
            StoreRequest::RevokeLease { id } => {
                self.end_leases(&[id.0]);
                Ok(Answer::Done)
            }
            StoreRequest::Compact { revision } => {
                let newest = self.revision - 1;
                match (*revision).min(self.revision_at(newest)) {
                    _ if *revision > newest => Err(StoreError::FutureRevision { newest }),
                    to if to == 0 || to <= forgotten_to || to == forgotten_to + 1 && to > 1 => {
                        Err(StoreError::Compacted { oldest: forgotten_to + 1 })
                    }
                    _ => Ok(Answer::Done),
                }
            }
            // The map does not change with the user's program.
            StoreRequest::Call { .. } | StoreRequest::Decide(_) => Ok(Answer::Done),
            _ => unreachable!("the model knows every request"),
        }
    }

    /// Runs a transaction. Its comparisons see the state `before` the outermost transaction.
    fn txn(&mut self, txn: &Txn, before: &State, forgotten_to: u64) -> Result<Answer, StoreError> {
        let holds = txn.compares.iter().all(|compare| {
            let mut keys =
                before.iter().filter(|(key, _)| is_in(key, &compare.keys)).map(|(_, known)| known).peekable();
            if keys.peek().is_none() { fits(None, compare) } else { keys.all(|known| fits(Some(known), compare)) }
        });
        let mut answers = Vec::new();
        for step in if holds { &txn.then } else { &txn.otherwise } {
            answers.push(match step {
                TxnStep::Txn(inner) => self.txn(inner, before, forgotten_to)?,
                TxnStep::Range(query) => self.range(query, forgotten_to)?,
                TxnStep::Put(put) => self.put(put)?,
                TxnStep::DeleteRange(deletion) => {
                    let mut removed: Vec<(Vec<u8>, Known)> =
                        self.keys.clone().into_iter().filter(|(key, _)| is_in(key, &deletion.keys)).collect();
                    removed.iter().for_each(|(key, _)| self.change(key, None));
                    let count = removed.len() as u64;
                    removed.retain(|_| deletion.wants_previous);
                    Answer::Entries(removed, count, false)
                }
                _ => unreachable!("the model knows every step of a transaction"),
            });
        }
        Ok(Answer::Txn(holds, answers))
    }

    fn put(&mut self, put: &Put) -> Result<Answer, StoreError> {
        let old = self.keys.get(&put.key).cloned();
        let value = put.value.clone().or(old.as_ref().map(|old| old.value.clone())).ok_or(StoreError::KeyNotFound)?;
        let lease = put.lease.map(|lease| lease.0).or(old.as_ref().map(|old| old.lease));
        let lease = lease.ok_or(StoreError::KeyNotFound)?;
        if put.lease.is_some() && lease != 0 && !self.leases.contains_key(&lease) {
            return Err(StoreError::LeaseNotFound);
        }
        self.set(&put.key, value, lease).map_err(|because| match because {
            Rejection::ValueTooLarge { size_bytes, limit_bytes } => {
                StoreError::ValueTooLarge { size_bytes, limit_bytes }
            }
            because => unreachable!("{because:?}"),
        })?;
        let previous = old.filter(|_| put.wants_previous).map(|old| (put.key.clone(), old));
        Ok(Answer::Entries(previous.into_iter().collect(), 0, false))
    }

    /// Answers a query at any revision. Leases are left out, because they may have changed since that revision.
    pub(super) fn look(&self, query: &RangeQuery) -> Result<Answer, StoreError> {
        let newest = self.revision - 1;
        if query.revision > newest {
            return Err(StoreError::FutureRevision { newest });
        }
        let mut state = State::new();
        let up_to = if query.revision == 0 { newest } else { query.revision };
        for (_, key, current, _) in self.changes.iter().take_while(|(revision, ..)| *revision <= up_to) {
            match current {
                Some(known) => state.insert(key.clone(), Known { lease: 0, ..known.clone() }),
                None => state.remove(key),
            };
        }
        Ok(find(&state, query))
    }

    fn range(&self, query: &RangeQuery, forgotten_to: u64) -> Result<Answer, StoreError> {
        let newest = self.revision - 1;
        let state = match query.revision {
            0 => &self.keys,
            revision if revision > newest => return Err(StoreError::FutureRevision { newest }),
            revision if revision <= forgotten_to => return Err(StoreError::Compacted { oldest: forgotten_to + 1 }),
            revision => &self.states.as_ref().expect("only models with a past are asked for it")[revision as usize],
        };
        Ok(find(state, query))
    }
}

/// Answers a query from this state, whatever revision the query names.
fn find(state: &State, query: &RangeQuery) -> Answer {
    let all = state.iter().filter(|(key, _)| is_in(key, &query.keys));
    let count = all.clone().count() as u64;
    let within = |(first, last): (u64, u64), at: u64| first <= at && (last == 0 || at <= last);
    let wanted = |known: &Known| within(query.modified, known.revision) && within(query.created, known.created);
    let wanted = all.filter(|(_, known)| wanted(known) && !query.count_only);
    let mut entries: Vec<(Vec<u8>, Known)> = wanted.map(|(key, known)| (key.clone(), known.clone())).collect();
    let rank = |(key, known): &(Vec<u8>, Known)| match query.order {
        Order::Key => (key.clone(), 0),
        Order::Version => (Vec::new(), known.version),
        Order::Created => (Vec::new(), known.created),
        Order::Modified => (Vec::new(), known.revision),
        Order::Value => (known.value.clone(), 0),
    };
    if query.descending {
        entries.sort_by_key(|entry| (core::cmp::Reverse(rank(entry)), entry.0.clone()));
    } else {
        entries.sort_by_key(|entry| (rank(entry), entry.0.clone()));
    }
    let more = query.limit > 0 && entries.len() as u64 > query.limit;
    if more {
        entries.truncate(query.limit as usize);
    }
    if query.keys_only {
        entries.iter_mut().for_each(|(_, known)| known.value.clear());
    }
    Answer::Entries(entries, count, more)
}

impl Known {
    fn current(&self) -> Current {
        Current { value: self.value.clone(), revision: self.revision, version: self.version }
    }
}

impl Answer {
    /// Converts an answer of the store into one of the model.
    pub(super) fn of(result: StoreResult) -> Result<Answer, StoreError> {
        result.map(|response| match response {
            StoreResponse::Txn(txn) => Answer::of_txn(&txn),
            StoreResponse::LeaseGranted { ttl_ms, .. } => Answer::Ttls(vec![ttl_ms]),
            StoreResponse::LeasesRenewed { ttls_ms } => Answer::Ttls(ttls_ms),
            StoreResponse::LeaseRevoked | StoreResponse::Compacted => Answer::Done,
            _ => unreachable!("the model knows every response"),
        })
    }

    fn of_txn(txn: &TxnResponse) -> Answer {
        let all = |entries: &[Entry]| entries.iter().map(known).collect();
        let step = |step: &StepResponse| match step {
            StepResponse::Range(RangeResponse { entries, more, count, .. }) => {
                Answer::Entries(all(entries), *count, *more)
            }
            StepResponse::Put { previous } => Answer::Entries(previous.iter().map(known).collect(), 0, false),
            StepResponse::DeleteRange { deleted, previous } => Answer::Entries(all(previous), *deleted, false),
            StepResponse::Txn(inner) => Answer::of_txn(inner),
            _ => unreachable!("the model knows every response of a step"),
        };
        Answer::Txn(txn.succeeded, txn.steps.iter().map(step).collect())
    }
}

/// Converts an entry of the map into a key and its state.
pub(super) fn known(entry: &Entry) -> (Vec<u8>, Known) {
    let known = Known {
        value: entry.value().to_vec(),
        created: entry.created(),
        revision: entry.revision(),
        version: entry.version(),
        lease: entry.lease().0,
    };
    (entry.key().to_vec(), known)
}

fn is_in(key: &[u8], range: &KeyRange) -> bool {
    let is_before_end = match &range.range_end[..] {
        [] => key == range.key,
        [0] => true,
        end => key < end,
    };
    !key.is_empty() && key >= &range.key[..] && is_before_end
}

fn fits(known: Option<&Known>, compare: &Compare) -> bool {
    let number = |of: fn(&Known) -> i64, other: i64| Some(known.map_or(0, of).cmp(&other));
    let order = match &compare.operand {
        CompareTo::Version(other) => number(|known| known.version as i64, *other),
        CompareTo::Created(other) => number(|known| known.created as i64, *other),
        CompareTo::Modified(other) => number(|known| known.revision as i64, *other),
        CompareTo::Lease(other) => number(|known| known.lease, other.0),
        CompareTo::Value(other) => known.map(|known| known.value.cmp(other)),
        _ => unreachable!("the model knows every operand"),
    };
    order.is_some_and(|order| match compare.relation {
        Relation::Equal => order.is_eq(),
        Relation::Greater => order.is_gt(),
        Relation::Less => order.is_lt(),
        Relation::NotEqual => order.is_ne(),
        _ => unreachable!("the model knows every relation"),
    })
}
