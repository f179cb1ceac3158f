//! Plans how keys of a running cluster go back to an earlier state. A preview shows the plan, and a restore carries it
//! out. This module reads neither a disk nor a clock.

use std::collections::BTreeMap;

use raftctl_kv::state_machine::{Entry, KeyRange, LeaseId, LeaseInfo, StateMachine};

/// Difference up to which two leases count as ending at the same time.
const LEASE_SLACK_MS: u64 = 2_000;

/// The keys and leases of the running cluster.
#[derive(Clone, Debug, Default)]
pub struct Present {
    /// All keys in the range, in order.
    pub entries: Vec<Entry>,
    pub leases: BTreeMap<LeaseId, LeaseInfo>,
    /// Time since the earlier state.
    pub elapsed_ms: u64,
    /// Whether the earlier state is one of this cluster.
    pub is_same_cluster: bool,
}

/// A key that is not as it was.
#[derive(Clone, Debug)]
pub struct KeyPlan {
    /// The key as it was, and as it is. At least one exists.
    pub then: Option<Entry>,
    pub now: Option<Entry>,
    pub action: Action,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Puts the earlier value, with this lease.
    Put(LeasePlan),
    /// Removes a key that did not exist then.
    Remove,
    /// Leaves the key, which was written since.
    KeepNewer,
    /// Leaves the key, which has its earlier value and has outlived its earlier lease.
    KeepRenewed,
    /// Leaves out a missing key that would have expired unless renewed.
    LeaveOut,
    /// Leaves the key of a lock as it is: deleting it would let a second holder in, and putting it back would block
    /// the lock.
    KeepLock,
}

/// The lease of a key that is put back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeasePlan {
    /// One that exists, or `LeaseId::NONE`.
    Existing(LeaseId),
    /// The one that the key has now, or `LeaseId::NONE`: the key has outlived its earlier lease.
    Kept(LeaseId),
    /// A new one for the rest of the key's time: the lease of a single key ends when the key is deleted.
    New { left_ms: u64 },
}

impl KeyPlan {
    pub fn key(&self) -> &[u8] {
        self.then.as_ref().or(self.now.as_ref()).map_or(&[], Entry::key)
    }
}

/// The keys in the range whose values or leases differ from `former`, in order. Only an `exact` restore touches keys
/// that exist. Revisions say nothing here: the earlier state may be that of another cluster.
pub fn plan(former: &StateMachine, keys: &KeyRange, present: &Present, exact: bool) -> Vec<KeyPlan> {
    let mut pairs: BTreeMap<&[u8], (Option<&Entry>, Option<&Entry>)> = BTreeMap::new();
    pairs.extend(former.map().entries_in(keys).map(|entry| (entry.key(), (Some(entry), None))));
    for entry in &present.entries {
        pairs.entry(entry.key()).or_default().1 = Some(entry);
    }
    let plan_key = |(then, now): (Option<&Entry>, Option<&Entry>)| {
        let lease = then.and_then(|then| lease_for(then, former, present));
        let is_same = |(then, now): (&Entry, &Entry)| {
            then.value() == now.value() && lease.is_some_and(|lease| has_lease(now, lease, present))
        };
        let action = match (then, now, lease) {
            _ if then.zip(now).is_some_and(is_same) => return None,
            _ if then.into_iter().chain(now).any(|entry| entry.lease().is_holder_in(entry.key())) => Action::KeepLock,
            (Some(then), Some(now), None) if then.value() == now.value() => Action::KeepRenewed,
            (_, Some(_), _) if !exact => Action::KeepNewer,
            (_, _, Some(lease)) => Action::Put(lease),
            (Some(_), Some(now), None) => Action::Put(LeasePlan::Kept(now.lease())),
            (None, Some(_), None) => Action::Remove,
            (_, None, None) => Action::LeaveOut,
        };
        Some(KeyPlan { then: then.cloned(), now: now.cloned(), action })
    };
    pairs.into_values().filter_map(plan_key).collect()
}

/// The lease that an earlier key would have now; none if the key would have expired unless renewed.
fn lease_for(entry: &Entry, former: &StateMachine, present: &Present) -> Option<LeasePlan> {
    let (leases, id) = (former.map().leases(), entry.lease());
    let rest = |ends_ms: u64| {
        let left_ms = ends_ms.saturating_sub(former.log_time_ms()).saturating_sub(present.elapsed_ms);
        (left_ms > 0).then_some(LeasePlan::New { left_ms })
    };
    if id.is_none() {
        // Before entry version 5, a lease belongs to its key and has no id.
        let own = if leases.have_ids() { None } else { leases.get(entry.key()) };
        return own.map_or(Some(LeasePlan::Existing(LeaseId::NONE)), |lease| rest(lease.ends_ms));
    }
    let lease = leases.lease(id)?;
    let is_held = || {
        let found = present.entries.binary_search_by(|now| now.key().cmp(entry.key()));
        found.is_ok_and(|at| present.entries[at].lease() == id)
    };
    // The id of a key's own lease comes from a log index, so in another cluster it may belong to another key.
    let is_same = || present.is_same_cluster || !lease.ends_with_key || is_held();
    match present.leases.get(&id) {
        Some(now) if now.ttl_ms == lease.ttl_ms && is_same() => Some(LeasePlan::Existing(id)),
        _ if lease.ends_with_key => rest(lease.ends_ms),
        _ => None,
    }
}

/// Whether a key has this lease, or one that an earlier run of the same restore has granted.
fn has_lease(entry: &Entry, lease: LeasePlan, present: &Present) -> bool {
    match lease {
        LeasePlan::Existing(id) | LeasePlan::Kept(id) => entry.lease() == id,
        LeasePlan::New { left_ms } => {
            let left = present.leases.get(&entry.lease()).and_then(|lease| lease.left_ms);
            left.is_some_and(|left| left.abs_diff(left_ms) <= LEASE_SLACK_MS)
        }
    }
}
