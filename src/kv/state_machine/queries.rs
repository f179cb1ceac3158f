//! Queries: ranges of keys in any order and at earlier revisions, and leases.
//!
//! A query is not a log entry. Any thread with a copy of the state can answer it, in parts of limited size.

use std::collections::BTreeSet;

use super::calls::ProgramAnswer;
use super::kv::Entry;
use super::machine::StateMachine;
use super::needs::Need;
use super::prefixes::{Prefixes, Verdict};
use super::requests::{LeaseId, RangeQuery};
use super::responses::{RangeResponse, StoreError};
use super::sums::PrefixSum;
use super::users::Access;

/// Maximum size of the entries in one part of a range, in bytes. A single entry may be larger.
pub const PART_BYTES_MAX: u64 = 4 << 20;

/// Maximum number of leases in one answer, and of keys that it lists for each.
pub const LEASES_MAX: u64 = 1_000;
pub const LEASE_KEYS_MAX: usize = 10_000;

/// Maximum size of the keys that are listed for one lease, in bytes, so that they fit into a response.
const LEASE_KEYS_BYTES_MAX: usize = 64 << 20;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreQuery {
    /// The result of a range query without its first `skip` entries; the limit counts the entries after them. A client
    /// that asks for the next part names the revision of the first part, so that all parts show the same state.
    Range { query: RangeQuery, skip: u64 },
    /// Leases in the order of their ids, from this one on. An answer with many keys ends before the limit.
    Leases { from: LeaseId, limit: u64, wants_keys: bool },
    /// A read by the user's program, which changes nothing. `read` is JSON without line breaks.
    Program { read: Vec<u8> },
    /// The number and size of the keys with this prefix, as `KeyValueMap::sums` groups them.
    Sums { prefix: Vec<u8>, separator: u8 },
}

/// An error means that the revision of the query cannot be read.
pub type QueryResult = Result<QueryResponse, StoreError>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum QueryResponse {
    /// `more` in the response: further entries exist.
    Range(RangeResponse),
    Leases {
        leases: Vec<LeaseInfo>,
        more: bool,
    },
    Program(ProgramAnswer),
    Sums {
        total: PrefixSum,
        groups: Vec<PrefixSum>,
    },
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LeaseInfo {
    pub id: LeaseId,
    /// The time to live that was granted.
    pub ttl_ms: u64,
    /// Remaining time, which only the leader knows; none on other nodes.
    pub left_ms: Option<u64>,
    pub key_count: u64,
    /// The first keys, if the client asked for them.
    pub keys: Vec<Vec<u8>>,
}

impl StateMachine {
    /// Answers a query. `now_ms` is the log time plus the time since the last time stamp, if this node knows it.
    /// A list of leases has only those that an identity with these prefixes and this etcd user may see.
    ///
    /// # Errors
    /// The revision of the query is compacted, or does not exist yet.
    pub fn find_within(
        &self,
        prefixes: Option<&Prefixes>,
        user: Option<&str>,
        query: &StoreQuery,
        now_ms: Option<u64>,
    ) -> QueryResult {
        match query {
            StoreQuery::Sums { prefix, separator } => {
                let (total, groups) = self.map().sums(prefix, *separator);
                Ok(QueryResponse::Sums { total, groups })
            }
            StoreQuery::Range { query, skip } => {
                self.map().range_part(query, *skip, PART_BYTES_MAX).map(QueryResponse::Range)
            }
            StoreQuery::Leases { from, limit, wants_keys } => {
                let limit = usize::try_from((*limit).clamp(1, LEASES_MAX)).expect("a clamped limit fits");
                let later = self.map().leases().starting_at(*from);
                let is_limited = prefixes.is_some() || user.is_some();
                let mut found = later.filter(|(id, _)| !is_limited || self.shows_lease(prefixes, user, *id, *from));
                let (mut leases, mut keys_bytes) = (Vec::new(), 0);
                for (id, lease) in found.by_ref() {
                    let keys = if *wants_keys { self.first_keys(id) } else { Vec::new() };
                    keys_bytes += keys.iter().map(|key| key.len() as u64).sum::<u64>();
                    leases.push(LeaseInfo {
                        id,
                        ttl_ms: lease.ttl_ms,
                        left_ms: now_ms.map(|now_ms| lease.ends_ms.saturating_sub(now_ms)),
                        key_count: self.map().leases().keys_of(id).count() as u64,
                        keys,
                    });
                    if leases.len() >= limit || keys_bytes >= PART_BYTES_MAX {
                        break;
                    }
                }
                Ok(QueryResponse::Leases { leases, more: found.next().is_some() })
            }
            StoreQuery::Program { .. } => {
                let because = "only a node has a program that answers".to_owned();
                Ok(QueryResponse::Program(ProgramAnswer::Failed(because)))
            }
        }
    }

    /// The leases of these entries with their TTLs, as far as they still exist.
    pub fn leases_of(&self, entries: &[Entry]) -> Vec<LeaseInfo> {
        let ids: BTreeSet<LeaseId> = entries.iter().map(Entry::lease).filter(|id| !id.is_none()).collect();
        let info = |id| Some(LeaseInfo { id, ttl_ms: self.map().leases().lease(id)?.ttl_ms, ..LeaseInfo::default() });
        ids.into_iter().filter_map(info).collect()
    }

    /// A lease without keys may belong to any client, and its id is enough to revoke it. So a limited identity sees
    /// such a lease only if it has `asked` for that id.
    fn shows_lease(&self, prefixes: Option<&Prefixes>, user: Option<&str>, id: LeaseId, asked: LeaseId) -> bool {
        let leases = self.map().leases();
        let need = Need::Lease(Access::Read, id);
        (id == asked || leases.keys_of(id).next().is_some())
            && user.is_none_or(|name| self.user_allows(name, &need))
            && prefixes.is_none_or(|own| own.decide(&[need], Some(leases)) == Verdict::Allowed)
    }

    /// The keys that are listed for a lease.
    fn first_keys(&self, id: LeaseId) -> Vec<Vec<u8>> {
        let mut bytes = 0;
        let fits = |key: &Vec<u8>| {
            bytes += key.len();
            bytes <= LEASE_KEYS_BYTES_MAX
        };
        self.map().leases().keys_of(id).take(LEASE_KEYS_MAX).take_while(fits).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::requests::{KeyRange, Order, Put, StoreRequest, Txn, TxnStep};
    use super::super::{Outcome, SessionLimits, StoreWrite};
    use super::*;

    const LIMITS: SessionLimits = SessionLimits {
        lifetime_ms: 1_000,
        sessions_max: 10,
        answers_max: 10,
        session_bytes_max: 10_000,
        table_bytes_max: 100_000,
    };

    fn machine(requests: Vec<StoreRequest>) -> StateMachine {
        let mut machine = StateMachine::new(10 << 20, LIMITS);
        for (revision, request) in (1..).zip(requests) {
            machine.apply_request(revision, 1, &StoreWrite::new(request, None, 10), |result| {
                result.expect("it takes effect");
                Outcome::Written
            });
        }
        machine
    }

    fn put(key: &str, value: Vec<u8>, lease: LeaseId) -> StoreRequest {
        let mut put = Put::new(key, value);
        put.lease = Some(lease);
        StoreRequest::Txn(Txn::new(Vec::new(), vec![TxnStep::Put(put)], Vec::new()))
    }

    fn part(machine: &StateMachine, query: &RangeQuery, skip: u64) -> (Vec<String>, bool, u64) {
        let found = machine
            .find_within(None, None, &StoreQuery::Range { query: query.clone(), skip }, None)
            .expect("it is there");
        let QueryResponse::Range(RangeResponse { entries, more, count }) = found else { panic!("{found:?}") };
        let key = |entry: &Entry| String::from_utf8_lossy(entry.key()).into_owned();
        (entries.iter().map(key).collect(), more, count)
    }

    #[test]
    fn the_parts_of_a_range_are_complete_and_in_order_as_of_one_revision() {
        let large = || vec![0; 3 << 20];
        let keys = ["a", "b", "c", "d"];
        let mut writes: Vec<StoreRequest> = keys.iter().map(|key| put(key, large(), LeaseId::NONE)).collect();
        writes.push(put("e", Vec::new(), LeaseId::NONE));
        let machine = machine(writes);
        let mut query = RangeQuery::new(KeyRange::new([0], [0]));
        (query.order, query.descending, query.revision) = (Order::Created, true, 4);
        let (mut all, mut parts) = (Vec::new(), 0);
        loop {
            let (keys, more, count) = part(&machine, &query, all.len() as u64);
            assert_eq!((keys.is_empty(), count), (false, 4), "e came later");
            all.extend(keys);
            parts += 1;
            if !more {
                break;
            }
        }
        assert_eq!((all.concat().as_str(), parts), ("dcba", 4), "two large values do not fit into one part");
        query.limit = 1;
        assert_eq!(part(&machine, &query, 2), (vec!["b".to_owned()], true, 4));
        assert_eq!(part(&machine, &query, 3), (vec!["a".to_owned()], false, 4));
        assert_eq!(part(&machine, &query, 9), (Vec::new(), false, 4));
        query.revision = machine.applied() + 1;
        let to_come = machine.find_within(None, None, &StoreQuery::Range { query, skip: 0 }, None);
        assert_eq!(to_come, Err(StoreError::FutureRevision { newest: 5 }));
    }

    #[test]
    fn leases_are_listed_with_their_remaining_time_and_their_keys() {
        let grant = |id, ttl_ms| StoreRequest::GrantLease { id: LeaseId(id), ttl_ms };
        let machine = machine(vec![grant(7, 500), grant(-3, 900), put("k", Vec::new(), LeaseId(7))]);
        let list = |from, limit, wants_keys| {
            let query = StoreQuery::Leases { from: LeaseId(from), limit, wants_keys };
            match machine.find_within(None, None, &query, Some(110)) {
                Ok(QueryResponse::Leases { leases, more }) => (leases, more),
                other => panic!("{other:?}"),
            }
        };
        // The first one was granted at log time 10, the second one at 20.
        let first = LeaseInfo { id: LeaseId(-3), ttl_ms: 900, left_ms: Some(810), ..LeaseInfo::default() };
        let second = LeaseInfo { id: LeaseId(7), ttl_ms: 500, left_ms: Some(400), key_count: 1, keys: Vec::new() };
        assert_eq!(list(i64::MIN, 9, false), (vec![first.clone(), second.clone()], false));
        assert_eq!(list(i64::MIN, 1, false), (vec![first], true));
        assert_eq!(list(-2, 1, true), (vec![LeaseInfo { keys: vec![b"k".to_vec()], ..second }], false));
        assert_eq!(list(8, 1, true), (Vec::new(), false));
    }

    #[test]
    fn leases_with_many_bytes_of_keys_come_in_several_answers() {
        let grant = |id| StoreRequest::GrantLease { id: LeaseId(id), ttl_ms: 1_000_000 };
        let mut writes = vec![grant(1), grant(2)];
        let keys = (10..90).map(|number| format!("{number}{}", "k".repeat(60_000)));
        writes.extend(keys.map(|key| put(&key, Vec::new(), LeaseId(1))));
        let machine = machine(writes);
        let list = |from| {
            let query = StoreQuery::Leases { from: LeaseId(from), limit: 9, wants_keys: true };
            let found = machine.find_within(None, None, &query, None);
            let Ok(QueryResponse::Leases { leases, more }) = found else { panic!("{found:?}") };
            (leases.iter().map(|lease| (lease.id.0, lease.keys.len())).collect::<Vec<_>>(), more)
        };
        assert_eq!(list(1), (vec![(1, 80)], true));
        assert_eq!(list(2), (vec![(2, 0)], false));
    }
}
