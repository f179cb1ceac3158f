//! Estimates whether a read of the state takes so long that it would delay other requests.
//!
//! The estimate stops as soon as the read is known to be long, so it is quick itself.

use crate::state_machine::queries::LEASES_MAX;
use crate::state_machine::{KeyRange, KeyValueMap, LeaseId, RangeQuery, StoreQuery};

/// Size up to which building an answer does not noticeably delay other requests.
pub const SHORT_BYTES_MAX: usize = 256 * 1024;

/// Cost of reading a key in addition to that of its bytes, expressed in bytes.
pub const KEY_COST_BYTES: usize = 256;

/// Cost of passing over one lease, expressed in bytes.
const STEP_COST_BYTES: usize = 32;

/// Cost of adding one change to the index of the history, expressed in bytes.
const INDEXING_COST_BYTES: usize = 128;

/// The work of one request, which may consist of several reads.
pub struct ReadCost<'a> {
    map: &'a KeyValueMap,
    bytes: usize,
}

impl<'a> ReadCost<'a> {
    /// The cost of reading nothing.
    pub fn new(map: &'a KeyValueMap) -> ReadCost<'a> {
        ReadCost { map, bytes: 0 }
    }

    /// The cost of a query. `is_limited`: the client sees only the leases of its own keys.
    pub fn of_query(map: &'a KeyValueMap, query: &StoreQuery, is_limited: bool) -> ReadCost<'a> {
        let nothing = ReadCost::new(map);
        match query {
            StoreQuery::Range { query, skip } => nothing.and_part(query, *skip),
            StoreQuery::Sums { prefix, .. } => nothing.and_keys(&KeyRange::prefix(&prefix[..])),
            // The search for such leases may pass over all others.
            StoreQuery::Leases { from, .. } if is_limited => nothing.and_leases().and_leased_keys(*from, u64::MAX),
            StoreQuery::Leases { from, limit, .. } => nothing.and_leased_keys(*from, (*limit).clamp(1, LEASES_MAX)),
            _ => nothing,
        }
    }

    pub fn is_long(&self) -> bool {
        self.bytes > SHORT_BYTES_MAX
    }

    /// Adds a range query whose revision is an index.
    pub fn and_range(self, query: &RangeQuery) -> Self {
        self.and_part(query, 0)
    }

    fn and_part(self, query: &RangeQuery, skip: u64) -> Self {
        let map = self.map;
        let earlier = map.readable(query.revision).ok().filter(|revision| *revision > 0);
        let unindexed = earlier.map(|revision| map.history().unindexed_after(revision));
        let mut cost = self.and_each(unindexed.map(|changes| changes.saturating_mul(INDEXING_COST_BYTES)));
        if !cost.is_long() {
            map.visit(query, skip, |bytes| {
                cost.bytes += KEY_COST_BYTES + bytes;
                !cost.is_long()
            });
        }
        cost
    }

    pub fn and_keys(self, keys: &KeyRange) -> Self {
        let entries = self.map.entries_in(keys);
        self.and_each(entries.map(|entry| KEY_COST_BYTES + entry.key().len() + entry.value().len()))
    }

    /// Adds a pass over all leases.
    pub fn and_leases(self) -> Self {
        let leases = self.map.leases().len();
        self.and_each([leases.saturating_mul(STEP_COST_BYTES)])
    }

    fn and_leased_keys(self, from: LeaseId, limit: u64) -> Self {
        let leases = self.map.leases();
        let listed = leases.starting_at(from).take(usize::try_from(limit).unwrap_or(usize::MAX));
        self.and_each(listed.flat_map(|(id, _)| leases.keys_of(id)).map(|key| KEY_COST_BYTES + key.len()))
    }

    fn and_each(mut self, costs: impl IntoIterator<Item = usize>) -> Self {
        let mut costs = costs.into_iter();
        while !self.is_long()
            && let Some(bytes) = costs.next()
        {
            self.bytes = self.bytes.saturating_add(bytes);
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state_machine::{Outcome, Put, SessionLimits, StateMachine, StoreRequest, StoreWrite, Txn, TxnStep};

    fn machine(requests: impl Iterator<Item = StoreRequest>) -> StateMachine {
        let mut machine = StateMachine::new(1 << 20, SessionLimits::default());
        for (revision, request) in (1..).zip(requests) {
            machine.apply_request(revision, 1, &StoreWrite::new(request, None, 10), |result| {
                result.expect("it takes effect");
                Outcome::Written
            });
        }
        machine
    }

    fn put(key: &str, value_bytes: usize, lease: LeaseId) -> StoreRequest {
        let mut put = Put::new(key, vec![b'v'; value_bytes]);
        put.lease = Some(lease);
        StoreRequest::Txn(Txn::new(Vec::new(), vec![TxnStep::Put(put)], Vec::new()))
    }

    #[test]
    fn a_query_is_long_if_it_passes_over_many_keys_or_changes() {
        let leases = [1, 2].map(|id| StoreRequest::GrantLease { id: LeaseId(id), ttl_ms: 3_600_000 });
        let few = [put("few/a", 1, LeaseId(1)), put("large", SHORT_BYTES_MAX, LeaseId(1))];
        let many = (0..9_000).map(|number| put(&format!("many/{number}"), 1, LeaseId(2)));
        let machine = machine(leases.into_iter().chain(few).chain(many));
        let range = |prefix: &str, revision| {
            let mut query = RangeQuery::new(KeyRange::prefix(prefix));
            query.revision = revision;
            query.limit = 1;
            StoreQuery::Range { query, skip: 0 }
        };
        let sums = |prefix: &str| StoreQuery::Sums { prefix: prefix.into(), separator: b'/' };
        let lease = |id| StoreQuery::Leases { from: LeaseId(id), limit: 1, wants_keys: true };
        let cases = [
            (range("few/", 0), false),
            (range("many/", 0), false),
            (range("many/1", 8_900), false),
            (StoreQuery::Range { query: RangeQuery::new(KeyRange::prefix("many/")), skip: 0 }, true),
            (StoreQuery::Range { query: RangeQuery::new(KeyRange::prefix("many/")), skip: 8_900 }, false),
            (StoreQuery::Range { query: RangeQuery::lock_holder(b"many"), skip: 0 }, true),
            (range("large", 0), true),
            (range("few/", 8_900), false),
            (range("few/", 3), true),
            (sums("few/"), false),
            (sums(""), true),
            (lease(1), false),
            (lease(2), true),
        ];
        for (query, expected) in cases {
            assert_eq!(ReadCost::of_query(machine.map(), &query, false).is_long(), expected, "{query:?}");
        }
        assert!(ReadCost::of_query(machine.map(), &lease(1), true).is_long());
        machine.find_within(None, None, &range("few/", 3), None).expect("the history reaches it");
        let is_long = |prefix| ReadCost::of_query(machine.map(), &range(prefix, 3), false).is_long();
        assert!(!is_long("few/"), "the first read has indexed the changes");
        assert!(is_long("many/"), "all of its keys came later");
    }

    #[test]
    fn the_short_reads_of_one_request_add_up() {
        let machine = machine(core::iter::once(put("a", SHORT_BYTES_MAX / 2, LeaseId::default())));
        let key = KeyRange::one("a");
        let once = ReadCost::new(machine.map()).and_keys(&key);
        assert!(!once.is_long());
        assert!(once.and_keys(&key).is_long());
    }
}
