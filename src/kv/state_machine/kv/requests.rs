//! Applies store requests to the map. Each takes effect completely, or not at all.

use super::super::command::Rejection;
use super::super::requests::{DeleteRange, KeyRange, Put, RangeQuery, StoreRequest, Txn, TxnStep};
use super::super::responses::{
    RESPONSE_BYTES_MAX, RESPONSE_ENTRY_BYTES, StepResponse, StoreError, StoreResponse, StoreResult, TxnResponse,
};
use super::engine::Content;
use super::{Entry, KeyValueMap};

/// A transaction under way.
struct Run {
    revision: u64,
    /// One choice of branch for each transaction, in the order in which the transactions run.
    branches: std::vec::IntoIter<bool>,
    /// Number and size of the entries in the response so far.
    entries: usize,
    bytes: u64,
}

impl KeyValueMap {
    /// Applies the request of the entry at `revision`, as `apply` does with other writes.
    pub(in super::super) fn perform(&mut self, revision: u64, now_ms: u64, request: &StoreRequest) -> StoreResult {
        self.carry_out(revision, now_ms, request, false)
    }

    /// Whether a request may delete, read or compare more keys than `keys_max` by their range or their lease.
    pub fn concerns_more_keys_than(&self, request: &StoreRequest, keys_max: usize) -> bool {
        let enough = keys_max.saturating_add(1);
        match request {
            _ if self.len() <= keys_max => false,
            StoreRequest::Txn(txn) => self.keys_in_ranges(txn) >= enough,
            StoreRequest::RevokeLease { id } => self.leases.keys_of(*id).take(enough).count() == enough,
            _ => false,
        }
    }

    /// Counts the keys in the ranges of both branches.
    fn keys_in_ranges(&self, txn: &Txn) -> usize {
        let add = |count: usize, keys: &KeyRange| match keys.is_one() {
            true => count,
            false => count + keys.bounds().map_or(0, |bounds| self.entries.ranks(bounds).len()),
        };
        let compared = txn.compares.iter().fold(0, |count, compare| add(count, &compare.keys));
        txn.then.iter().chain(&txn.otherwise).fold(compared, |count, step| match step {
            TxnStep::Put(_) => count,
            TxnStep::Range(RangeQuery { keys, .. }) | TxnStep::DeleteRange(DeleteRange { keys, .. }) => {
                add(count, keys)
            }
            TxnStep::Txn(inner) => count + self.keys_in_ranges(inner),
        })
    }

    fn carry_out(
        &mut self,
        revision: u64,
        now_ms: u64,
        request: &StoreRequest,
        gets_next_revision: bool,
    ) -> StoreResult {
        let result = match request {
            StoreRequest::Txn(txn) => self.run_txn(revision, txn).map(StoreResponse::Txn),
            StoreRequest::GrantLease { id, ttl_ms } => self.grant_lease(now_ms, *id, *ttl_ms),
            StoreRequest::RenewLeases { ids } => Ok(self.renew_leases(now_ms, ids)),
            StoreRequest::RevokeLease { id } => self.revoke_lease(revision, *id),
            StoreRequest::Compact { revision: to } => self.compact(*to),
            StoreRequest::Call { .. } | StoreRequest::Decide(_) => Ok(StoreResponse::Called { answer: None }),
            // The state machine has changed the users already.
            StoreRequest::ChangeUsers(_) => Ok(StoreResponse::UsersChanged),
        };
        self.advance(revision, now_ms, gets_next_revision);
        result
    }

    /// As `perform`, for a client written for etcd: its request and the response have etcd's revisions.
    pub(in super::super) fn perform_for_etcd_client(
        &mut self,
        revision: u64,
        now_ms: u64,
        request: &StoreRequest,
    ) -> StoreResult {
        let request = self.etcd_revisions.request_by_index(request, revision);
        let mut result = self.carry_out(revision, now_ms, &request, true);
        if let Ok(StoreResponse::Txn(txn)) = &mut result
            && self.etcd_revisions.count_changes()
        {
            self.etcd_revisions.name_in(txn);
        }
        result
    }

    fn compact(&mut self, revision: u64) -> StoreResult {
        let forgotten_to = self.history.forgotten_to();
        if revision > self.applied {
            return Err(StoreError::FutureRevision { newest: self.applied });
        }
        // Clients name the present state by the revision of its newest change. That must stay readable, even if the
        // client compacts up to a later entry.
        let revision = revision.min(self.newest_change());
        // A compaction that forgets nothing new is refused, unless nothing was ever forgotten.
        if revision <= forgotten_to + u64::from(forgotten_to > 0) {
            self.history.note_compaction();
            return Err(StoreError::Compacted { oldest: forgotten_to + 1 });
        }
        self.history.compact_to(revision - 1);
        Ok(StoreResponse::Compacted)
    }

    fn run_txn(&mut self, revision: u64, txn: &Txn) -> Result<TxnResponse, StoreError> {
        let mut branches = Vec::new();
        if let Some(put) = txn.only_put() {
            // A put fails before it changes anything, so there is nothing to undo.
            let mut run = Run { revision, branches: branches.into_iter(), entries: 0, bytes: 0 };
            return Ok(TxnResponse::new(true, vec![self.put_step(put, &mut run)?]));
        }
        self.choose(txn, &mut branches);
        let mut run = Run { revision, branches: branches.into_iter(), entries: 0, bytes: 0 };
        self.all_or_nothing(|map, _| map.take_branch(txn, &mut run))
    }

    /// Decides on all branches before anything is written: comparisons of inner transactions see the same state.
    fn choose(&self, txn: &Txn, branches: &mut Vec<bool>) {
        let holds = txn.compares.iter().all(|compare| self.holds(compare));
        branches.push(holds);
        for step in txn.branch(holds) {
            if let TxnStep::Txn(inner) = step {
                self.choose(inner, branches);
            }
        }
    }

    fn take_branch(&mut self, txn: &Txn, run: &mut Run) -> Result<TxnResponse, StoreError> {
        let succeeded = run.branches.next().expect("every branch that is taken was chosen");
        let mut steps = Vec::with_capacity(txn.branch(succeeded).len());
        for step in txn.branch(succeeded) {
            steps.push(match step {
                TxnStep::Range(query) => {
                    let found = self.find(query)?;
                    let value_bytes = |entry: &Entry| if query.keys_only { 0 } else { entry.value().len() };
                    run.add_to_response(found.entries.iter().map(|entry| entry.key().len() + value_bytes(entry)))?;
                    StepResponse::Range(found.into_response())
                }
                TxnStep::Put(put) => self.put_step(put, run)?,
                TxnStep::DeleteRange(deletion) => self.delete_step(deletion, run)?,
                TxnStep::Txn(inner) => StepResponse::Txn(self.take_branch(inner, run)?),
            });
        }
        Ok(TxnResponse::new(succeeded, steps))
    }

    fn put_step(&mut self, put: &Put, run: &mut Run) -> Result<StepResponse, StoreError> {
        let must_exist = put.value.is_none() || put.lease.is_none();
        let previous = if must_exist || put.wants_previous { self.get(&put.key).cloned() } else { None };
        if must_exist && previous.is_none() {
            return Err(StoreError::KeyNotFound);
        }
        if put.lease.is_some_and(|lease| !lease.is_none() && self.leases.lease(lease).is_none()) {
            return Err(StoreError::LeaseNotFound);
        }
        let content = put.value.as_deref().map_or(Content::Unchanged, Content::Value);
        self.store(run.revision, &put.key, content, put.lease).map_err(|because| match because {
            Rejection::ValueTooLarge { size_bytes, limit_bytes } => {
                StoreError::ValueTooLarge { size_bytes, limit_bytes }
            }
            because => unreachable!("a put is refused only for its size: {because:?}"),
        })?;
        let previous = previous.filter(|_| put.wants_previous);
        run.add_to_response(previous.iter().map(size_of))?;
        Ok(StepResponse::Put { previous })
    }

    fn delete_step(&mut self, deletion: &DeleteRange, run: &mut Run) -> Result<StepResponse, StoreError> {
        let mut previous = Vec::new();
        if deletion.wants_previous {
            previous.extend(self.entries_in(&deletion.keys).cloned());
            run.add_to_response(previous.iter().map(size_of))?;
        }
        let deleted = self.delete_range(run.revision, &deletion.keys) as u64;
        Ok(StepResponse::DeleteRange { deleted, previous })
    }
}

impl Run {
    /// Counts entries of these sizes in the response, if it has room for them. A single entry always fits.
    fn add_to_response(&mut self, sizes: impl Iterator<Item = usize>) -> Result<(), StoreError> {
        for size in sizes {
            self.entries += 1;
            self.bytes += RESPONSE_ENTRY_BYTES + size as u64;
        }
        if self.bytes > RESPONSE_BYTES_MAX && self.entries > 1 {
            return Err(StoreError::ResponseTooLarge { limit_bytes: RESPONSE_BYTES_MAX });
        }
        Ok(())
    }
}

fn size_of(entry: &Entry) -> usize {
    entry.key().len() + entry.value().len()
}
