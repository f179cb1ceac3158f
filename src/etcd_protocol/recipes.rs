//! Locks and elections, with the same keys as etcd's own clients use for them. So these clients, and programs that call
//! the lock and election services, exclude each other.
//!
//! A candidate for a name puts the key `NAME/LEASE`. It holds the name once all keys that were created earlier below
//! that name are gone. It loses the name with its lease or its key.

use core::time::Duration;

use raftctl_kv::state_machine::{
    Compare, CompareTo, DeleteRange, Entry, KeyRange, KeyValueMap, LeaseId, Order, Put, RangeQuery, Relation,
    StepResponse, StoreRequest, StoreResponse, Txn, TxnStep,
};

use crate::messages::{KeyValue, LeaderKey};
use crate::range::key_value;
use crate::signed;

/// Duration of a lease that a call grants because its caller has none; it is never renewed.
pub const OWN_LEASE: Duration = Duration::from_secs(60);

/// A client that wants a name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Candidate {
    name: Vec<u8>,
    pub key: Vec<u8>,
    lease: LeaseId,
}

/// The result of `enter`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entered {
    /// The revision that created its key, which decides the order.
    pub created: u64,
    /// The revision at which this call has put its key. It is a later one if an earlier call with the same lease has
    /// created the key.
    pub put: u64,
}

/// Place of a candidate among the others.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Place {
    First,
    /// The candidate waits until this key is gone.
    Behind(Vec<u8>),
    /// The candidate's own key is gone.
    Lost,
}

/// The candidate that holds the name.
pub fn holder(map: &KeyValueMap, name: &[u8]) -> Option<KeyValue> {
    let entry = first(map, &RangeQuery::lock_holder(name))?;
    Some(key_value(&entry, map.etcd_revisions().of_key(&entry), false))
}

fn first(map: &KeyValueMap, query: &RangeQuery) -> Option<Entry> {
    map.range(query).ok()?.entries.into_iter().next()
}

impl Candidate {
    pub fn new(name: Vec<u8>, lease: LeaseId) -> Candidate {
        Candidate { key: lease.lock_key(&name), name, lease }
    }

    /// Puts the candidate's key; `entered` reads the response. A key that exists keeps its creation revision.
    pub fn enter(&self, value: &[u8]) -> StoreRequest {
        let is_new = Compare::new(KeyRange::one(&self.key[..]), Relation::Equal, CompareTo::Created(0));
        let present = TxnStep::Range(RangeQuery::new(KeyRange::one(&self.key[..])));
        let put = put(&self.key, value, self.lease);
        StoreRequest::Txn(Txn::new(vec![is_new], vec![put.clone()], vec![present, put]))
    }

    /// Deletes the candidate's key, unless a later call with the same lease has put it again. With `before`, an earlier
    /// candidate's key, only while that exists: until then, no call can hold the name with the candidate's key.
    pub fn withdraw(&self, entered: &Entered, before: Option<&[u8]>) -> StoreRequest {
        let keys = || KeyRange::one(&self.key[..]);
        let mut conditions = vec![Compare::new(keys(), Relation::Equal, CompareTo::Modified(signed(entered.put)))];
        if let Some(before) = before {
            let created =
                |relation, revision| Compare::new(KeyRange::one(before), relation, CompareTo::Created(revision));
            conditions.extend([created(Relation::Greater, 0), created(Relation::Less, signed(entered.created))]);
        }
        StoreRequest::Txn(Txn::new(conditions, vec![TxnStep::DeleteRange(DeleteRange::new(keys()))], Vec::new()))
    }

    /// Reads the response to `enter`, whose header has this revision.
    pub fn entered(response: StoreResponse, revision: u64) -> Entered {
        let former = match response {
            StoreResponse::Txn(txn) => txn.steps.into_iter().find_map(|step| match step {
                StepResponse::Range(found) => found.entries.into_iter().next(),
                _ => None,
            }),
            _ => None,
        };
        match former {
            None => Entered { created: revision, put: revision },
            Some(entry) => Entered { created: entry.created(), put: revision },
        }
    }

    /// The candidate's place, if its key still has the revision `created`.
    pub fn place(&self, map: &KeyValueMap, created: u64) -> Place {
        let own = map.get(&self.key).filter(|own| map.etcd_revisions().of_key(own).created == created);
        let Some(own) = own else { return Place::Lost };
        let mut before = RangeQuery::new(KeyRange::of_lock(&self.name));
        // Zero would be no bound, but no key is as old as the first entry.
        before.created = (0, own.created() - 1);
        (before.order, before.descending, before.limit) = (Order::Created, true, 1);
        first(map, &before).map_or(Place::First, |entry| Place::Behind(entry.key().to_vec()))
    }

    /// The key under which other clients know this candidate.
    pub fn leader_key(&self, created: u64) -> LeaderKey {
        LeaderKey { name: self.name.clone(), key: self.key.clone(), rev: signed(created), lease: self.lease.0 }
    }
}

/// Sets another value, if the key still has the same creation revision. Otherwise the transaction fails.
pub fn proclaim(leader: &LeaderKey, value: &[u8]) -> StoreRequest {
    let put = put(&leader.key, value, LeaseId(leader.lease));
    StoreRequest::Txn(Txn::new(vec![is_unchanged(leader)], vec![put], Vec::new()))
}

/// Deletes the key, if it still has the same creation revision.
pub fn resign(leader: &LeaderKey) -> StoreRequest {
    let delete = TxnStep::DeleteRange(DeleteRange::new(KeyRange::one(&leader.key[..])));
    StoreRequest::Txn(Txn::new(vec![is_unchanged(leader)], vec![delete], Vec::new()))
}

fn is_unchanged(leader: &LeaderKey) -> Compare {
    Compare::new(KeyRange::one(&leader.key[..]), Relation::Equal, CompareTo::Created(leader.rev))
}

fn put(key: &[u8], value: &[u8], lease: LeaseId) -> TxnStep {
    let mut put = Put::new(key, value);
    put.lease = Some(lease);
    TxnStep::Put(put)
}

#[cfg(test)]
mod tests {
    use super::super::testing::Store;
    use super::*;

    /// Enters a candidate, and returns the result.
    fn enter(store: &mut Store, candidate: &Candidate, value: &str) -> Entered {
        let response = store.request(&candidate.enter(value.as_bytes()));
        Candidate::entered(response, store.map().applied())
    }

    #[test]
    fn the_key_of_a_candidate_has_the_same_form_as_in_clients_of_etcd() {
        let key = |lease| Candidate::new(b"L".to_vec(), LeaseId(lease)).key;
        assert_eq!([key(0x2040_a292), key(-255)], [b"L/2040a292".to_vec(), b"L/-ff".to_vec()]);
    }

    #[test]
    fn the_first_candidate_has_the_name_until_its_key_is_gone() {
        let mut store = Store::new();
        // The highest lease comes first, because the order of the keys must not matter.
        let candidates = [3, 1, 2].map(|lease| {
            store.request(&StoreRequest::GrantLease { id: LeaseId(lease), ttl_ms: 1_000 });
            Candidate::new(b"name".to_vec(), LeaseId(lease))
        });
        let entered = [0, 1, 2].map(|at| enter(&mut store, &candidates[at], "v"));
        let created = entered.each_ref().map(|one| one.created);
        let places = |store: &Store| [0, 1, 2].map(|at| candidates[at].place(store.map(), created[at]));
        let behind = |at: usize| Place::Behind(candidates[at].key.clone());
        assert_eq!(places(&store), [Place::First, behind(0), behind(1)]);
        assert_eq!(holder(store.map(), b"name").map(|kv| kv.key), Some(candidates[0].key.clone()));
        assert_eq!(holder(store.map(), b"nam"), None, "a prefix of the name is another name");
        let again = enter(&mut store, &candidates[1], "other");
        assert_eq!(again, Entered { created: created[1], put: store.map().applied() });
        assert_eq!(store.map().get(&candidates[1].key).map(|entry| entry.value().to_vec()), Some(b"other".to_vec()));
        store.request(&candidates[1].withdraw(&entered[1], None));
        assert_eq!(places(&store)[1], behind(0), "the later call needs the key");
        store.request(&StoreRequest::RevokeLease { id: LeaseId(1) });
        assert_eq!(places(&store), [Place::First, Place::Lost, behind(0)]);
        let stranger = LeaderKey { rev: 1, ..candidates[0].leader_key(created[0]) };
        store.request(&resign(&stranger));
        assert_eq!(places(&store)[0], Place::First, "the key was created again, and is another one");
        store.request(&proclaim(&candidates[0].leader_key(created[0]), b"new"));
        assert_eq!(holder(store.map(), b"name").map(|kv| kv.value), Some(b"new".to_vec()));
        store.request(&resign(&candidates[0].leader_key(created[0])));
        assert_eq!(places(&store), [Place::Lost, Place::Lost, Place::First]);
        store.request(&candidates[2].withdraw(&entered[2], None));
        assert_eq!(places(&store)[2], Place::Lost);
    }

    /// A program calls again with the same lease after a time-out, and then gives up.
    #[test]
    fn the_last_call_that_waits_with_a_key_removes_it_but_never_that_of_a_holder() {
        let mut store = Store::new();
        let [holder, waiting] = [1, 2].map(|lease| {
            store.request(&StoreRequest::GrantLease { id: LeaseId(lease), ttl_ms: 1_000 });
            Candidate::new(b"name".to_vec(), LeaseId(lease))
        });
        let held = enter(&mut store, &holder, "");
        let [first, again] = [(); 2].map(|()| enter(&mut store, &waiting, ""));
        let before = Some(&holder.key[..]);
        store.request(&waiting.withdraw(&first, None));
        assert_eq!(waiting.place(store.map(), first.created), Place::Behind(holder.key.clone()));
        store.request(&waiting.withdraw(&again, before));
        assert_eq!(waiting.place(store.map(), first.created), Place::Lost);
        // The key before it goes, and comes again behind it.
        enter(&mut store, &waiting, "");
        let again = enter(&mut store, &waiting, "");
        store.request(&holder.withdraw(&held, None));
        store.request(&waiting.withdraw(&again, before));
        enter(&mut store, &holder, "");
        store.request(&waiting.withdraw(&again, before));
        assert_eq!(waiting.place(store.map(), again.created), Place::First);
    }
}
