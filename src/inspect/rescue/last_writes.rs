//! Completes a state from single pages with what the logs say about each key.
//!
//! The logs go on only from a revision after the compaction. A page before it may be lost, although the logs still have
//! the writes that it held. If the last write of a key had no condition, it alone says what the key is now, whatever was
//! before. Its revision is unknown, so such keys are written again, at one new revision.

use std::collections::BTreeMap;

use super::super::etcd_member::note_in;
use super::proof::{Logs, Proof};
use crate::codec::Kind;
use crate::codec::entry::{LoggedWrite, decode_command};
use crate::state_machine::{
    DeleteRange, KeyRange, KeyValueMap, LeaseId, Outcome, Put, SessionId, SessionTag, StateMachine, StoreRequest,
    StoreWrite, Txn, TxnStep,
};

/// The keys that a state has otherwise than their last writes have left them: each with its value, or none if it was
/// deleted.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Corrections(BTreeMap<Vec<u8>, Option<Vec<u8>>>);

impl Corrections {
    /// Compares the state after entry `last` with the entries up to there. The caller knows that etcd refused no writes
    /// at that entry, for lack of space or of permissions.
    pub(super) fn find(map: &KeyValueMap, last: u64, mut logs: Logs<'_>, proof: &Proof) -> Corrections {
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
            match (entry.header.kind, decode_command(&entry.payload)) {
                (Kind::Command, Ok(LoggedWrite::Request(write))) => found.take(map, &write.request),
                (Kind::Command, _) => found.0.clear(),
                _ => {}
            }
        }
        if read_to == last { found } else { Corrections::default() }
    }

    fn take(&mut self, map: &KeyValueMap, request: &StoreRequest) {
        match request {
            StoreRequest::Txn(txn) if is_certain(txn) => txn.then.iter().for_each(|step| self.take_step(map, step)),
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

/// Whether a transaction has the same effect on every state: it has no condition, and no step that can fail.
fn is_certain(txn: &Txn) -> bool {
    let cannot_fail = |step: &TxnStep| match step {
        TxnStep::Put(put) => put.value.is_some() && put.lease == Some(LeaseId::NONE),
        step => matches!(step, TxnStep::DeleteRange(_)),
    };
    txn.compares.is_empty() && txn.then.iter().all(cannot_fail)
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
        log.into_iter().for_each(|txn| found.take(state.map(), &StoreRequest::Txn(txn)));
        assert_eq!(found.keys().len(), 3);
        let revision = state.map().etcd_revision();
        let corrected = found.applied_to(state);
        assert_eq!(keys_of(&corrected), ["lost=1", "outdated=new", "right=old"]);
        assert_eq!(corrected.map().etcd_revision(), revision + 1);
    }
}
