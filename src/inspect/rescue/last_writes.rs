//! Completes a state from single pages with what the logs say about each key.
//!
//! Pages may be lost although the logs still have the writes that they held. If the last write of a key had no
//! condition, it alone says what the key is now. Such keys are written again, at one new revision. If it had a condition
//! and the state does not show its effect, the key is doubtful.

use std::collections::BTreeMap;

use bytes::Bytes;
use raftctl_etcd_protocol::messages::PutRequest;
use raftctl_kv::state_machine::KeyRange;

use super::super::etcd_member::{Action, Op, Request, Store};
use super::chain::Chain;
use super::replay::Outcome;

/// What is known about reasons for which an unconditional write may not be the last word.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rules {
    /// The pages show users or alarms, so etcd may have refused any write.
    pub is_guarded: bool,
    /// The pages with users or alarms are lost.
    pub is_unknown: bool,
    /// No database has applied entries after the end of the logs.
    pub has_end: bool,
}

/// The last write of a key: its value, or none for a deletion.
struct Write {
    value: Option<Vec<u8>>,
    is_certain: bool,
}

/// Corrects keys, and lists those in doubt. Returns the number of corrected keys.
pub(super) fn apply(outcome: &mut Outcome, chain: &Chain, rules: Rules) -> u64 {
    let is_guarded = rules.is_guarded || chain.entries.iter().any(|entry| entry.is_guard);
    let (mut writes, mut previous) = (BTreeMap::<Bytes, Write>::new(), 0);
    for entry in &chain.entries {
        // A missing entry may have changed any key.
        if entry.index() != std::mem::replace(&mut previous, entry.index()) + 1 {
            writes.values_mut().for_each(|write| write.is_certain = false);
        }
        let is_certain = entry.is_unconditional && !is_guarded && rules.has_end;
        note(&mut writes, &outcome.database.store, &entry.request(), is_certain);
    }
    let store = &mut outcome.database.store;
    let (revision, mut rows) = (store.revision + 1, Vec::new());
    for (key, Write { value, is_certain }) in writes {
        let is_shown = store.keys().get(&key).map(|row| &row.value[..]) == value.as_deref();
        if is_certain && !rules.is_unknown {
            outcome.doubtful.remove(&key);
        } else if !is_shown || (value.is_none() && !is_certain) {
            outcome.doubtful.insert(key.clone());
        }
        match value {
            _ if is_shown || !is_certain => {}
            Some(value) => {
                store.put(revision, &PutRequest { key: key.into(), value, ..PutRequest::default() }, &mut rows)
            }
            None => store.delete(revision, vec![key], &mut rows),
        }
    }
    let count = rows.len() as u64;
    outcome.database.rows.extend(rows);
    count
}

fn note(writes: &mut BTreeMap<Bytes, Write>, store: &Store, request: &Request, is_certain: bool) {
    let ops = match &request.action {
        Action::Write { txn, .. } => txn.all_ops(),
        Action::Revoke(lease) => {
            writes.extend(store.keys_of(*lease).map(|key| (key.clone(), Write { value: None, is_certain: false })));
            return;
        }
        Action::Unknown => return writes.values_mut().for_each(|write| write.is_certain = false),
        _ => return,
    };
    for op in ops {
        let (keys, value): (Vec<Bytes>, _) = match op {
            Op::Put(put) => (vec![put.key.clone().into()], Some(&put.value)),
            Op::Delete(deletion) => {
                let keys = KeyRange::new(deletion.key.clone(), deletion.range_end.clone());
                let written = keys.bounds().into_iter().flat_map(|bounds| writes.range::<[u8], _>(bounds));
                (written.map(|(key, _)| key).chain(store.rows_in(&keys).map(|row| &row.key)).cloned().collect(), None)
            }
            _ => continue,
        };
        writes.extend(keys.into_iter().map(|key| (key, Write { value: value.cloned(), is_certain })));
    }
}
