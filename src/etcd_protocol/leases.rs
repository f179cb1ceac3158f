//! Leases. Their times are whole seconds in this API.

use raftctl_kv::state_machine::{LeaseId, Need, StateMachine};

use crate::messages::{LeaseLeasesResponse, LeaseStatus, LeaseTimeToLiveResponse};
use crate::{Failure, signed};

/// Longest time to live, in seconds.
const TTL_MAX: i64 = 9_000_000_000;

/// Time to live in seconds for a requested lease: longer than an election, during which it cannot be renewed.
///
/// # Errors
/// The requested time is too long.
pub fn granted_ttl(requested: i64, election_timeout_ms: u64) -> Result<i64, Failure> {
    if requested > TTL_MAX {
        return Err(Failure::TTL_TOO_LARGE);
    }
    let least = (3 * election_timeout_ms).div_ceil(2 * 1_000).max(1);
    Ok(requested.max(signed(least)))
}

/// The remaining time of a lease by the log time of `machine`, without a header. An unknown lease is no error.
pub fn time_to_live(machine: &StateMachine, id: i64, wants_keys: bool) -> LeaseTimeToLiveResponse {
    let leases = machine.map().leases();
    let Some(lease) = leases.lease(LeaseId(id)) else {
        return LeaseTimeToLiveResponse { id, ttl: -1, ..LeaseTimeToLiveResponse::default() };
    };
    // Some time has passed since the grant, even if log time has not moved on.
    let left_ms = lease.ends_ms.saturating_sub(machine.log_time_ms() + 1);
    LeaseTimeToLiveResponse {
        header: None,
        id,
        ttl: signed(left_ms / 1_000),
        granted_ttl: seconds(lease.ttl_ms),
        keys: if wants_keys { leases.keys_of(LeaseId(id)).collect() } else { Vec::new() },
    }
}

/// All leases in the order of their ends, without a header. The id of a lease without keys is enough to revoke it, so
/// a `user` who may not read all keys does not get those.
pub fn all(machine: &StateMachine, user: Option<&str>) -> LeaseLeasesResponse {
    let (table, sees_all) = (machine.map().leases(), !is_limiting(machine, user));
    let shown = table.with_their_ids().filter(|(id, _)| sees_all || table.keys_of(*id).next().is_some());
    let mut leases: Vec<_> = shown.collect();
    leases.sort_by_key(|(_, lease)| lease.ends_ms);
    let leases = leases.into_iter().map(|(id, _)| LeaseStatus { id: id.0 });
    LeaseLeasesResponse { header: None, leases: leases.collect() }
}

/// Whether the roles of this user keep it from some keys.
pub fn is_limiting(machine: &StateMachine, user: Option<&str>) -> bool {
    user.is_some_and(|name| !machine.user_allows(name, &Need::to_read_all()))
}

/// A time to live in whole seconds, rounded up: raftctl's own leases may have fractions.
pub fn seconds(ttl_ms: u64) -> i64 {
    signed(ttl_ms.div_ceil(1_000))
}

#[cfg(test)]
mod tests {
    use raftctl_kv::state_machine::{Put, StoreRequest, Txn, TxnStep, UserChange};

    use super::super::testing::Store;
    use super::*;

    #[test]
    fn a_lease_outlives_an_election_and_has_a_bound() {
        assert_eq!(granted_ttl(60, 500), Ok(60));
        assert_eq!([granted_ttl(0, 500), granted_ttl(-5, 500), granted_ttl(1, 667)], [Ok(1), Ok(1), Ok(2)]);
        assert_eq!([granted_ttl(1, 1_000), granted_ttl(1, 5_000)], [Ok(2), Ok(8)]);
        assert_eq!([granted_ttl(TTL_MAX, 1), granted_ttl(TTL_MAX + 1, 1)], [Ok(TTL_MAX), Err(Failure::TTL_TOO_LARGE)]);
    }

    #[test]
    fn a_limited_user_does_not_learn_the_ids_of_leases_without_keys() {
        let mut store = Store::new();
        let add = |name: &str| UserChange::AddUser { name: name.to_owned(), hash: Some(vec![1]) };
        let make_root = UserChange::GrantRole { user: "root".to_owned(), role: "root".to_owned() };
        for change in [add("root"), add("shop"), make_root, UserChange::TurnOn] {
            store.request(&StoreRequest::ChangeUsers(change));
        }
        store.request(&StoreRequest::GrantLease { id: LeaseId(7), ttl_ms: 5_000 });
        assert_eq!(["root", "shop"].map(|user| all(&store.0, Some(user)).leases.len()), [1, 0]);
    }

    #[test]
    fn the_remaining_time_of_a_lease_is_rounded_down_and_the_granted_time_up() {
        let mut store = Store::new();
        store.request(&StoreRequest::GrantLease { id: LeaseId(-7), ttl_ms: 5_500 });
        let mut put = Put::new("k", "v");
        put.lease = Some(LeaseId(-7));
        store.request(&StoreRequest::Txn(Txn::new(Vec::new(), vec![TxnStep::Put(put)], Vec::new())));
        store.0.skip(store.0.applied() + 1, 1_600);
        let answer = time_to_live(&store.0, -7, true);
        assert_eq!((answer.ttl, answer.granted_ttl, answer.keys), (3, 6, vec![b"k".to_vec()]));
        assert!(time_to_live(&store.0, -7, false).keys.is_empty());
        for (id, ttl_ms) in [(1, 9_000), (2, 7_000)] {
            store.request(&StoreRequest::GrantLease { id: LeaseId(id), ttl_ms });
        }
        assert_eq!(
            all(&store.0, None).leases,
            [-7, 2, 1].map(|id| LeaseStatus { id }),
            "the next one to end is the first"
        );
        let new = time_to_live(&store.0, 2, false);
        assert_eq!((new.ttl, new.granted_ttl), (6, 7), "as in etcd, right after the grant");
        let none = time_to_live(&store.0, 8, true);
        assert_eq!((none.id, none.ttl, none.granted_ttl), (8, -1, 0));
    }
}
