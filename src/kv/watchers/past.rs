//! A copy of the state for watches that are behind. Each of them looks there for its next changes, and is ended if it
//! may have missed changes that are no longer kept.

use crate::state_machine::{Change, Deletion, EtcdRevisions, KeyRange, KeyValueMap};

/// The copy, and the number of watches that have yet to look at it.
#[derive(Debug)]
pub struct Past {
    map: KeyValueMap,
    /// The record of deletions in key order. Without it, thousands of watches would each look through all of it.
    sorted_deletions: Option<Vec<Deletion>>,
    /// Number of watches that have not looked yet.
    waiting: usize,
}

impl Past {
    /// A copy of the state for `waiting` watches.
    pub fn new(map: &KeyValueMap, waiting: usize, is_for_many: bool) -> Past {
        let sorted_deletions = is_for_many.then(|| {
            let mut deletions: Vec<Deletion> =
                map.history().deletions().into_iter().flat_map(|deletions| deletions.iter()).cloned().collect();
            deletions.sort_by(|one, other| one.key().cmp(other.key()));
            deletions
        });
        Past { map: map.clone(), sorted_deletions, waiting }
    }

    pub(super) fn applied(&self) -> u64 {
        self.map.applied()
    }

    /// Index of the last applied entry, and the revision that clients see for this state.
    pub(super) fn reached(&self) -> (u64, u64) {
        (self.map.applied(), self.map.etcd_revision())
    }

    pub(super) fn etcd_revisions(&self) -> &EtcdRevisions {
        self.map.etcd_revisions()
    }

    pub(super) fn dropped_to(&self) -> u64 {
        self.map.history().dropped_to()
    }

    pub(super) fn forgotten_to(&self) -> u64 {
        self.map.history().forgotten_to()
    }

    /// Notes that a watch has looked.
    pub(super) fn note_look(&mut self) {
        self.waiting = self.waiting.saturating_sub(1);
    }

    /// Whether other watches may still look.
    pub(super) fn is_wanted(&self) -> bool {
        self.waiting > 0
    }

    /// Whether these keys may have changed at a revision from `since` to `missing_to`. Such a change may no longer be
    /// kept, but it has left one of three traces: the revision of the key, a later change of the key, or an item in the
    /// list of deletions. Also true if that list begins after `since`, because then nobody can know.
    pub fn may_lack(&self, keys: &KeyRange, since: u64, missing_to: u64) -> bool {
        // A backup of etcd brought the state at the revision before `since`, and all changes after it.
        let is_imported = since > 0 && self.map.history().has_imported(since - 1);
        if since > missing_to || is_imported {
            return false;
        }
        let Some(deletions) = self.map.history().deletions().filter(|deletions| since > deletions.complete_after())
        else {
            return true;
        };
        let is_lacking = |revision: u64| (since..=missing_to).contains(&revision);
        let is_deleted = match &self.sorted_deletions {
            Some(sorted) => among(sorted, keys).iter().any(|one| one.revision >= since),
            None => deletions.iter().any(|one| one.revision >= since && keys.contains(one.key())),
        };
        let was_there = |change: &Change| change.previous.as_ref().is_some_and(|before| is_lacking(before.revision()));
        is_deleted
            || self.map.entries_in(keys).any(|entry| is_lacking(entry.revision()))
            || self.changes(keys, 0).any(|change| is_lacking(change.revision) || was_there(change))
    }

    /// Changes of these keys from this revision on, in their order.
    pub(super) fn changes(&self, keys: &KeyRange, from: u64) -> impl Iterator<Item = &Change> {
        self.map.history().after_within(from.saturating_sub(1), keys)
    }
}

/// The deletions of `sorted` whose keys are in the range.
fn among<'a>(sorted: &'a [Deletion], keys: &KeyRange) -> &'a [Deletion] {
    let first = sorted.partition_point(|one| one.key().is_empty() || one.key() < &keys.key[..]);
    let behind = &sorted[first..];
    &behind[..behind.partition_point(|one| keys.contains(one.key()))]
}
