//! Checks leases against their digest, and salvages those that fail.

use super::{GrantedLease, KeyValueMap, Leases, Table, hash_of_key, hash_with_id};

impl Leases {
    pub(in super::super) fn are_intact(&self, map: &KeyValueMap) -> bool {
        self.of_keys.is_intact(|key, lease| hash_of_key(&key.to_bytes(), lease))
            && self.by_id.is_intact(|id, lease| hash_with_id(*id, lease))
            && self.keys.iter().all(|(id, key)| {
                self.lease(*id).is_some() && map.get(&key.to_bytes()).is_some_and(|entry| entry.lease() == *id)
            })
    }

    /// Number of keys that have a lease with an id.
    pub(in super::super) fn attached_keys(&self) -> usize {
        self.keys.len()
    }

    /// The same leases with a matching digest. The caller attaches the keys.
    pub(in super::super) fn salvaged(&self) -> Leases {
        let mut leases = Leases { have_ids: self.have_ids, ..Leases::default() };
        for (key, lease) in self.of_keys.by_name.iter().filter(|(_, lease)| lease.ttl_ms > 0) {
            leases.set_of_key(&key.to_bytes(), Some(*lease));
        }
        for (id, lease) in self.with_their_ids().filter(|(id, lease)| !id.is_none() && lease.ttl_ms > 0) {
            leases.grant(id, lease);
        }
        leases
    }

    pub(in super::super) fn damage(&mut self, choice: usize) -> bool {
        let Some((id, lease)) = self.with_their_ids().nth(choice % self.len().max(1)) else { return false };
        self.by_id.by_name.insert(id, GrantedLease { ends_ms: lease.ends_ms + (1 << 20), ..lease });
        true
    }
}

impl<N: Clone + Ord> Table<N> {
    fn is_intact(&self, hash: impl Fn(&N, GrantedLease) -> u64) -> bool {
        let sum = self.by_name.iter().fold(0_u64, |sum, (name, lease)| sum.wrapping_add(hash(name, *lease)));
        let has_end =
            |(ends_ms, name): &(u64, N)| self.by_name.get(name).is_some_and(|lease| lease.ends_ms == *ends_ms);
        sum == self.sum && self.by_end.len() == self.by_name.len() && self.by_end.iter().all(has_end)
    }
}
