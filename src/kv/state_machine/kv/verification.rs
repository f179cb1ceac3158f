//! Checks the keys and the history of a map against their hashes, and salvages a map that fails.

use super::super::etcd_revisions::EtcdRevisions;
use super::super::requests::LeaseId;
use super::super::verification::Damage;
use super::{Entry, KeyValueMap, Tree};

impl KeyValueMap {
    pub(in super::super) fn verify_keys(&self) -> Result<(), Damage> {
        let mut scratch = Vec::new();
        let mut sum = 0_u64;
        let mut bytes = 0;
        let mut leased = 0;
        self.entries.verify(&mut |entry| {
            if !entry.is_well_formed() {
                return Err(Damage::Keys);
            }
            if entry.hash_error(&mut scratch) != 0 {
                return Err(Damage::Key { revision: entry.revision() });
            }
            sum = sum.wrapping_add(entry.hash());
            bytes += entry.content_bytes();
            leased += usize::from(!entry.lease().is_none());
            Ok(())
        })?;
        if sum != self.sum || bytes != self.bytes {
            return Err(Damage::Keys);
        }
        if leased == self.leases.attached_keys() { Ok(()) } else { Err(Damage::Leases) }
    }

    /// The entry after a change needs no hashing: it is in the map, or it is the entry before a later change.
    pub(in super::super) fn has_intact_history(&self) -> bool {
        let mut scratch = Vec::new();
        let mut revision = 0;
        let has_intact_changes = self.history.iter_prefetched().all(|change| {
            let is_in_order = (revision..=self.applied).contains(&change.revision);
            revision = change.revision;
            is_in_order
                && change.current.iter().all(|entry| entry.is_well_formed() && entry.revision() == revision)
                && change.previous.iter().all(|entry| entry.is_well_formed() && entry.hash_error(&mut scratch) == 0)
        });
        has_intact_changes
            && self.history.deletions().is_none_or(|deletions| deletions.are_intact())
            && self.has_possible_etcd_revisions()
    }

    fn has_possible_etcd_revisions(&self) -> bool {
        let runs = self.etcd_revisions.runs().map(|run| [run.index, run.revision, run.length]);
        // A state that was imported from etcd already has the revision of its next entry.
        !self.etcd_revisions.count_changes() || EtcdRevisions::restored(runs, self.applied + 1).is_some()
    }

    /// Called before a new entry is computed from this one. The new entry gets a matching hash in any case, so the
    /// digest of the map takes over the error.
    pub(super) fn carry_hash_error(&mut self, entry: &Entry) {
        let error = entry.hash_error(&mut self.scratch);
        self.sum = self.sum.wrapping_add(error);
        self.has_used_damage |= error != 0;
    }

    /// Whether an entry has computed a value from a damaged one, so that its result must not be acknowledged.
    #[inline]
    pub fn has_used_damage(&self) -> bool {
        self.has_used_damage
    }

    pub(in super::super) fn salvaged(&self) -> KeyValueMap {
        let mut map =
            KeyValueMap { entries: Tree::default(), sum: 0, bytes: 0, has_used_damage: false, ..self.clone() };
        map.leases = self.leases.salvaged();
        map.history.begin_at(self.applied.max(1), 0);
        if !self.has_possible_etcd_revisions() {
            map.etcd_revisions = EtcdRevisions::default();
            map.count_changes();
        }
        for entry in self.entries.leaves().into_iter().flatten().filter(|entry| entry.is_well_formed()) {
            if map.get(entry.key()).is_some() {
                continue;
            }
            let revision = entry.revision().min(self.applied).max(1);
            let numbers = [entry.created().clamp(1, revision), revision, entry.version().max(1)];
            let lease = if map.leases.lease(entry.lease()).is_some() { entry.lease() } else { LeaseId::NONE };
            let sound = Entry::restored(&mut map.scratch, numbers, entry.key(), entry.value(), lease);
            // Sharing the intact entries saves the memory of a second state.
            let entry = if sound == *entry { entry.clone() } else { sound };
            map.leases.attach(lease, entry.key());
            map.account(None, Some(&entry));
            map.entries.insert(&entry);
        }
        map
    }

    pub(in super::super) fn damage_value(&mut self, choice: usize, with_hash: bool) -> bool {
        let Some(entry) = self.entries().nth(choice % self.len().max(1)).and_then(Entry::with_changed_bit) else {
            return false;
        };
        let entry = if with_hash { entry.with_lease(&mut self.scratch, entry.lease()) } else { entry };
        self.replace_entry(entry);
        true
    }

    pub(in super::super) fn damage_lease(&mut self, choice: usize) -> bool {
        self.leases.damage(choice)
    }
}
