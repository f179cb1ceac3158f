//! Carries out commands and transactions. Requests use three operations of this module, too: `store`, `delete`, and
//! `all_or_nothing`, which undoes several changes if one of them is refused.

use core::ops::Bound;

use super::super::command::{CommandRef, Current, ExpectRef, OperationRef, Outcome, Rejection};
use super::super::history::Change;
use super::super::requests::{KeyRange, LeaseId};
use super::super::transaction::{
    Branch, Condition, Step, StepOutcome, TRANSACTION_RESULT_BYTES_MAX, Test, Transaction, TransactionOutcome,
    TransactionRejection,
};
use super::{Entry, KeyValueMap};

/// The new value of a key.
#[derive(Clone, Copy, Debug)]
pub(super) enum Content<'a> {
    /// The present value.
    Unchanged,
    Value(&'a [u8]),
    /// The present value, followed by these bytes.
    Appended(&'a [u8]),
    /// The present number plus this one.
    Increased(i64),
}

impl KeyValueMap {
    pub(super) fn execute(&mut self, revision: u64, now_ms: u64, command: CommandRef<'_>) -> Outcome {
        let done = self.run(revision, now_ms, command, &mut Vec::new());
        done.unwrap_or_else(|because| Outcome::Rejected { because })
    }

    pub(super) fn transact(&mut self, revision: u64, now_ms: u64, transaction: &Transaction) -> Outcome {
        let holds = transaction.conditions.iter().all(|condition| self.fulfils(condition));
        let branch = if holds { Branch::Then } else { Branch::Otherwise };
        let mut result_bytes = 0;
        let results = self.all_or_nothing(|map, former_entries| {
            let run = |(step, at): (&Step, u32)| {
                let result = match step {
                    Step::Get { key } => map.read(key, &mut result_bytes).map(StepOutcome::Read),
                    Step::Write(command) => {
                        map.run(revision, now_ms, command.view(), former_entries).map(StepOutcome::Written)
                    }
                };
                result.map_err(|because| TransactionRejection { branch, step: at, because })
            };
            transaction.steps(branch).iter().zip(0..).map(run).collect::<Result<Vec<_>, _>>()
        });
        match results {
            Ok(results) => Outcome::Transaction(Box::new(TransactionOutcome { branch, results })),
            Err(rejection) => Outcome::TransactionRejected(rejection),
        }
    }

    /// Runs steps that take effect completely or not at all: after an error, it undoes their changes. Changes of values
    /// are in the history. A change of only the lease is not, so `run` must push the former entry to the given list.
    pub(super) fn all_or_nothing<T, E>(
        &mut self,
        run: impl FnOnce(&mut KeyValueMap, &mut Vec<Entry>) -> Result<T, E>,
    ) -> Result<T, E> {
        let (changes, leases, mut former_entries) = (self.history.len(), self.leases.clone(), Vec::new());
        let result = run(self, &mut former_entries);
        if result.is_err() {
            self.take_back(changes);
            former_entries.into_iter().rev().for_each(|entry| self.replace_entry(entry));
            self.leases = leases;
        }
        result
    }

    /// Undoes the newest changes until this many are left in the history.
    fn take_back(&mut self, changes: usize) {
        while self.history.len() > changes {
            let change = self.history.take_back();
            self.account(change.current.as_ref(), change.previous.as_ref());
            match &change.previous {
                Some(entry) => self.entries.insert(entry),
                None => self.entries.remove(change.key()),
            };
        }
    }

    /// Sets the value of a key and its lease; without `lease`, the key keeps its own. Returns the new number after an
    /// increase, otherwise zero.
    pub(super) fn store(
        &mut self,
        revision: u64,
        key: &[u8],
        content: Content<'_>,
        lease: Option<LeaseId>,
    ) -> Result<i64, Rejection> {
        let needs_old = !matches!(content, Content::Value(_)) || !self.leases.is_empty();
        let old = if needs_old { self.get(key).cloned() } else { None };
        if let Some(old) = old.as_ref().filter(|_| !matches!(content, Content::Value(_))) {
            self.carry_hash_error(old);
        }
        let present = old.as_ref().map(Entry::value);
        let mut number = 0;
        let computed = match content {
            Content::Appended(more) => [present.unwrap_or_default(), more].concat(),
            Content::Increased(by) => {
                let present = present.map_or(Some(0), parse_number).ok_or(Rejection::NotANumber)?;
                number = present.checked_add(by).ok_or(Rejection::Overflow)?;
                number.to_string().into_bytes()
            }
            Content::Unchanged | Content::Value(_) => Vec::new(),
        };
        let value = match content {
            Content::Unchanged => present.unwrap_or_default(),
            Content::Value(value) => value,
            Content::Appended(_) | Content::Increased(_) => &computed,
        };
        self.set(revision, key, value)?;
        if self.leases.have_ids() && !self.leases.is_empty() {
            let had = old.as_ref().map_or(LeaseId::NONE, Entry::lease);
            self.change_lease(key, had, lease.unwrap_or(had));
        }
        Ok(number)
    }

    /// Deletes a key, removes it from its lease, and returns its last entry.
    pub(super) fn delete(&mut self, revision: u64, key: &[u8]) -> Option<Entry> {
        let entry = self.entries.remove(key)?;
        self.note_deleted(revision, entry.clone());
        Some(entry)
    }

    /// Deletes all keys of a range, in their order, and returns their number. Later writes wait for this, also if
    /// they are millions. So if most keys go, the others get a new tree.
    pub(super) fn delete_range(&mut self, revision: u64, keys: &KeyRange) -> usize {
        let Some(bounds) = keys.bounds() else { return 0 };
        let count = self.entries.range(bounds).count();
        if count > self.len() / 2 {
            let old = core::mem::take(&mut self.entries);
            let first = old.range((Bound::Unbounded, Bound::Excluded(&keys.key))).count();
            for (at, entry) in old.iter().enumerate() {
                if (first..first + count).contains(&at) {
                    self.note_deleted(revision, entry.clone());
                } else {
                    self.entries.insert(entry);
                }
            }
        } else {
            let entries: Vec<Entry> = self.entries.range(bounds).cloned().collect();
            for entry in entries {
                self.entries.remove(entry.key());
                self.note_deleted(revision, entry);
            }
        }
        count
    }

    /// Updates digest, size, leases and history for an entry that has left the tree.
    fn note_deleted(&mut self, revision: u64, entry: Entry) {
        self.account(Some(&entry), None);
        if !self.leases.is_empty() {
            self.leases.detach(entry.lease(), entry.key());
        }
        self.history.push(Change { revision, current: None, previous: Some(entry) });
    }

    fn run(
        &mut self,
        revision: u64,
        now_ms: u64,
        command: CommandRef<'_>,
        former_entries: &mut Vec<Entry>,
    ) -> Result<Outcome, Rejection> {
        let key = command.key;
        match command.operation {
            OperationRef::Put { value } => self.write(revision, key, value),
            OperationRef::Delete => Ok(Outcome::Deleted { found: self.delete(revision, key).is_some() }),
            OperationRef::Append { value } => {
                self.store(revision, key, Content::Appended(value), None).map(|_| Outcome::Written)
            }
            OperationRef::Incr { by } => {
                let value = self.store(revision, key, Content::Increased(by), None)?;
                Ok(Outcome::Incremented { value })
            }
            OperationRef::Cas { expect, value } => {
                let entry = self.get(key);
                let holds = match expect {
                    ExpectRef::Absent => entry.is_none(),
                    ExpectRef::Value(expected) => entry.is_some_and(|entry| entry.value() == expected),
                    ExpectRef::Revision(expected) => entry.is_some_and(|entry| entry.revision() == expected),
                };
                if holds {
                    return self.write(revision, key, value);
                }
                Ok(Outcome::ConditionFailed { current: entry.map(Entry::to_current) })
            }
            OperationRef::Lease { ttl_ms } => {
                Ok(Outcome::Leased { found: self.lease(revision, now_ms, key, ttl_ms, former_entries) })
            }
        }
    }

    fn fulfils(&self, condition: &Condition) -> bool {
        let entry = self.get(&condition.key);
        match &condition.test {
            Test::Exists(exists) => entry.is_some() == *exists,
            Test::Value(value) => entry.is_some_and(|entry| entry.value() == value),
            Test::Revision(revision) => entry.is_some_and(|entry| entry.revision() == *revision),
            Test::Version(version) => entry.is_some_and(|entry| entry.version() == *version),
        }
    }

    fn read(&self, key: &[u8], result_bytes: &mut u64) -> Result<Option<Current>, Rejection> {
        let Some(entry) = self.get(key) else { return Ok(None) };
        let is_first = *result_bytes == 0;
        *result_bytes += entry.value().len() as u64;
        if *result_bytes > TRANSACTION_RESULT_BYTES_MAX && !is_first {
            return Err(Rejection::ResultTooLarge { limit_bytes: TRANSACTION_RESULT_BYTES_MAX });
        }
        Ok(Some(entry.to_current()))
    }
}

/// Reads a decimal number. It may have a sign and leading zeros, but nothing else around the digits.
fn parse_number(value: &[u8]) -> Option<i64> {
    core::str::from_utf8(value).ok()?.parse().ok()
}
