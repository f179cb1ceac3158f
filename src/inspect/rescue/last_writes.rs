//! Completes a state from single pages with what the logs say about each key.
//!
//! The logs go on only from a revision after the compaction. A page before it may be lost, although the logs still have
//! the writes that it held. If the last write of a key had no condition, it alone says what the key is now, whatever was
//! before. Such keys are written again, at one new revision.
//!
//! The logs do not say whether a condition held. But each entry makes at most one revision. So if two writes that pages
//! still have are as many revisions apart as there are writes between them, each of these has changed something.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use super::super::etcd_member::note_in;
use super::super::log::StoredEntry;
use super::proof::{Logs, Proof};
use super::single_pages::puts;
use crate::codec::Kind;
use crate::codec::entry::{LoggedWrite, decode_command};
use crate::state_machine::{
    DeleteRange, KeyRange, KeyValueMap, LeaseId, Outcome, Put, SessionId, SessionTag, StateMachine, StoreRequest,
    StoreWrite, Txn, TxnPart, TxnStep,
};

/// The keys that a state has otherwise than their last writes have left them: each with its value, or none if it was
/// deleted.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Corrections(BTreeMap<Vec<u8>, Option<Vec<u8>>>);

/// A write that both a page and the logs have.
#[derive(Clone, Copy, Debug)]
struct Landmark {
    index: u64,
    revision: u64,
    /// Number of entries up to this one that may have made a revision.
    writes: u64,
}

/// The entries of which each write has changed something, in order. `revisions` is `Pieces::contents`.
pub(super) fn effective_entries(
    revisions: &BTreeMap<[u32; 2], Option<u64>>,
    mut logs: Logs<'_>,
    proof: &Proof,
) -> Vec<RangeInclusive<u64>> {
    let (mut found, mut seen) = (Vec::new(), BTreeMap::<[u32; 2], usize>::new());
    let (mut writes, mut read_to) = (0, 0);
    while let Some((index, entries)) = logs.next() {
        let Some((entry, true)) = proof.choose(index, &entries) else { continue };
        // Each missing entry may be a write.
        writes += index - read_to - 1 + u64::from(may_make_revision(entry));
        read_to = index;
        for sum in puts(entry.header.kind, &entry.payload) {
            if let Some(Some(revision)) = revisions.get(&sum) {
                *seen.entry(sum).or_default() += 1;
                found.push((sum, Landmark { index, revision: *revision, writes }));
            }
        }
    }
    let unique: Vec<Landmark> = found.into_iter().filter(|(sum, _)| seen[sum] == 1).map(|(_, one)| one).collect();
    without_failures(&unique)
}

fn without_failures(landmarks: &[Landmark]) -> Vec<RangeInclusive<u64>> {
    let between = |[one, next]: [Landmark; 2]| {
        let all_count = next.revision.checked_sub(one.revision) == Some(next.writes - one.writes);
        all_count.then_some(one.index..=next.index)
    };
    landmarks.windows(2).filter_map(|pair| between([pair[0], pair[1]])).collect()
}

fn may_make_revision(entry: &StoredEntry) -> bool {
    match (entry.header.kind, decode_command(&entry.payload)) {
        (Kind::Command, Ok(LoggedWrite::Request(write))) => match &write.request {
            StoreRequest::Txn(txn) => txn.parts().iter().any(TxnPart::is_change),
            StoreRequest::GrantLease { .. } | StoreRequest::Compact { .. } | StoreRequest::ChangeUsers(_) => false,
            _ => true,
        },
        (Kind::Command, _) => true,
        // An entry that is not understood may be anything.
        (Kind::Unknown(_), _) => note_in(&entry.header, &entry.payload).is_none(),
        _ => false,
    }
}

impl Corrections {
    /// Compares the state after entry `last` with the entries up to there. The caller knows that etcd refused no writes
    /// at that entry, for lack of space or of permissions.
    pub(super) fn find(
        map: &KeyValueMap,
        last: u64,
        effective: &[RangeInclusive<u64>],
        mut logs: Logs<'_>,
        proof: &Proof,
    ) -> Corrections {
        let (mut found, mut read_to) = (Corrections::default(), 0);
        while let Some((index, entries)) = logs.next().filter(|(index, _)| *index <= last) {
            let Some((entry, _)) = proof.choose(index, &entries) else { continue };
            // A missing entry may have changed any key.
            if index != read_to + 1 {
                found.0.clear();
            }
            read_to = index;
            if note_in(&entry.header, &entry.payload).is_some_and(|note| note.contains("alarm")) {
                return Corrections::default();
            }
            let span = effective.get(effective.partition_point(|span| *span.end() < index));
            let has_effect = span.is_some_and(|span| span.contains(&index));
            match (entry.header.kind, decode_command(&entry.payload)) {
                (Kind::Command, Ok(LoggedWrite::Request(write))) => found.take(map, &write.request, has_effect),
                _ if may_make_revision(entry) => found.0.clear(),
                _ => {}
            }
        }
        if read_to == last { found } else { Corrections::default() }
    }

    fn take(&mut self, map: &KeyValueMap, request: &StoreRequest, has_effect: bool) {
        match request {
            StoreRequest::Txn(txn) if is_certain(txn, has_effect) => {
                txn.then.iter().for_each(|step| self.take_step(map, step))
            }
            StoreRequest::Txn(txn) => {
                txn.parts().iter().filter(|part| part.is_change()).for_each(|part| self.forget(&part.keys()));
            }
            // Until here, etcd may have refused writes for lack of permissions.
            StoreRequest::ChangeUsers(_) => self.0.clear(),
            // Leases end only keys whose last write had one.
            _ => {}
        }
    }

    fn take_step(&mut self, map: &KeyValueMap, step: &TxnStep) {
        match step {
            TxnStep::Put(Put { key, value, .. }) => {
                let is_there = map.get(key).is_some_and(|entry| Some(entry.value()) == value.as_deref());
                if is_there {
                    self.0.remove(key)
                } else {
                    self.0.insert(key.clone(), value.clone())
                };
            }
            TxnStep::DeleteRange(DeleteRange { keys, .. }) => {
                self.forget(keys);
                self.0.extend(map.entries_in(keys).map(|entry| (entry.key().to_vec(), None)));
            }
            _ => {}
        }
    }

    fn forget(&mut self, keys: &KeyRange) {
        let within = keys.bounds().into_iter().flat_map(|bounds| self.0.range::<[u8], _>(bounds));
        for key in within.map(|(key, _)| key.clone()).collect::<Vec<_>>() {
            self.0.remove(&key);
        }
    }

    pub(super) fn keys(&self) -> impl ExactSizeIterator<Item = &Vec<u8>> {
        self.0.keys()
    }

    /// The state with these corrections.
    pub(super) fn applied_to(self, mut state: StateMachine) -> StateMachine {
        let step = |(key, value): (Vec<u8>, Option<Vec<u8>>)| match value {
            Some(value) => TxnStep::Put(Put::new(key, value)),
            None => TxnStep::DeleteRange(DeleteRange::new(KeyRange::one(key))),
        };
        let request = StoreRequest::Txn(Txn::new(Vec::new(), self.0.into_iter().map(step).collect(), Vec::new()));
        // With this session, the change gets etcd's next revision.
        let tag = SessionTag { session: SessionId::for_etcd_clients(0), serial: 1, awaited_from: 1, opened_ms: 0 };
        state.apply_request(state.applied() + 1, 0, &StoreWrite::new(request, Some(tag), 0), |_| Outcome::Written);
        state
    }
}

/// Whether the first branch of a transaction was carried out: no step of it can fail, and either there is no condition, or
/// the transaction is known to have had an effect that its other branch cannot have.
fn is_certain(txn: &Txn, has_effect: bool) -> bool {
    let cannot_fail = |step: &TxnStep| match step {
        TxnStep::Put(put) => put.value.is_some() && put.lease == Some(LeaseId::NONE),
        step => matches!(step, TxnStep::DeleteRange(_)),
    };
    let has_held = has_effect && txn.otherwise.iter().all(|step| matches!(step, TxnStep::Range(_)));
    (txn.compares.is_empty() || has_held) && txn.then.iter().all(cannot_fail)
}

#[cfg(test)]
mod tests {
    use super::super::super::etcd_member::{empty_state, rebuilt};
    use super::*;
    use crate::state_machine::{Compare, CompareTo, Relation};

    fn keys_of(state: &StateMachine) -> Vec<String> {
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        state.map().entries().map(|entry| format!("{}={}", text(entry.key()), text(entry.value()))).collect()
    }

    #[test]
    fn a_condition_has_held_if_each_write_around_it_has_made_a_revision() {
        let at = |index, revision, writes| Landmark { index, revision, writes };
        // One of the writes between entries 20 and 30 has changed nothing.
        let landmarks = [at(10, 5, 4), at(20, 13, 12), at(30, 22, 22), at(31, 23, 23)];
        assert_eq!(without_failures(&landmarks), [10..=20, 30..=31]);
        let exists = Compare::new(KeyRange::one("a"), Relation::Greater, CompareTo::Version(0));
        let put = || vec![TxnStep::Put(Put::new("a", "1"))];
        let (one_branch, two) =
            (Txn::new(vec![exists.clone()], put(), Vec::new()), Txn::new(vec![exists], put(), put()));
        assert_eq!(
            [is_certain(&one_branch, true), is_certain(&one_branch, false), is_certain(&two, true)],
            [true, false, false]
        );
    }

    #[test]
    fn only_a_last_write_without_a_condition_corrects_its_key() {
        let pages = ["deleted", "outdated", "right"].map(|key| (key.into(), Some(b"old".to_vec())));
        let state = Corrections(pages.into()).applied_to(empty_state());
        let state = rebuilt(&state, state.map().clone());
        let put = |key: &str, value: &str| TxnStep::Put(Put::new(key, value));
        let always = |step| Txn::new(Vec::new(), vec![step], Vec::new());
        let exists = Compare::new(KeyRange::one("a"), Relation::Greater, CompareTo::Version(0));
        let mut leased = Put::new("leased", "2");
        leased.lease = Some(LeaseId(7));
        let log = [
            always(put("lost", "1")),
            always(put("outdated", "new")),
            always(put("right", "older")),
            always(put("right", "old")),
            always(put("dropped", "1")),
            always(TxnStep::DeleteRange(DeleteRange::new(KeyRange::prefix("d")))),
            always(put("unknown", "1")),
            Txn::new(vec![exists], vec![put("unknown", "2")], Vec::new()),
            always(put("leased", "1")),
            always(TxnStep::Put(leased)),
        ];
        let mut found = Corrections::default();
        log.into_iter().for_each(|txn| found.take(state.map(), &StoreRequest::Txn(txn), false));
        assert_eq!(found.keys().len(), 3);
        let revision = state.map().etcd_revision();
        let corrected = found.applied_to(state);
        assert_eq!(keys_of(&corrected), ["lost=1", "outdated=new", "right=old"]);
        assert_eq!(corrected.map().etcd_revision(), revision + 1);
    }
}
