//! A copy of the state for watches that are behind. Each of them looks there for its next changes, and is ended if it
//! may have missed changes that are no longer kept.

use crate::state_machine::{Change, Deletion, EtcdRevisions, KeyRange, KeyValueMap};

/// The copy, and the number of watches that have yet to look at it.
#[derive(Debug)]
pub struct Past {
    map: KeyValueMap,
    by_key: Option<ByKey>,
    /// Number of watches that have not looked yet.
    waiting: usize,
}

/// The history from one revision on, sorted by keys. Without it, thousands of watches that begin in the past would each
/// look through all of it.
#[derive(Debug)]
struct ByKey {
    first: u64,
    /// Each change with its place in the history; those of one key in this order.
    changes: Vec<(usize, Change)>,
    deletions: Vec<Deletion>,
}

impl Past {
    /// A copy of the state for `waiting` watches. If there are many, `sorted_from` is the first revision that one of
    /// them needs.
    pub fn new(map: &KeyValueMap, waiting: usize, sorted_from: Option<u64>) -> Past {
        let by_key = sorted_from.map(|first| {
            // Watches that may have missed forgotten changes look through all changes that are still kept.
            let first = if first > map.history().dropped_to() { first } else { 0 };
            let after = map.history().after(first.saturating_sub(1));
            let mut changes: Vec<(usize, Change)> = after.cloned().enumerate().collect();
            changes.sort_by(|(_, one), (_, other)| one.key().cmp(other.key()));
            let mut deletions: Vec<Deletion> =
                map.history().deletions().into_iter().flat_map(|deletions| deletions.iter()).cloned().collect();
            deletions.sort_by(|one, other| one.key().cmp(other.key()));
            ByKey { first, changes, deletions }
        });
        Past { map: map.clone(), by_key, waiting }
    }

    pub(super) fn applied(&self) -> u64 {
        self.map.applied()
    }

    /// The first revision for which this state can be used.
    pub(super) fn first(&self) -> u64 {
        self.by_key.as_ref().map_or(0, |sorted| sorted.first)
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
        let is_deleted = match &self.by_key {
            Some(sorted) => among(&sorted.deletions, keys, Deletion::key).iter().any(|one| one.revision >= since),
            None => deletions.iter().any(|one| one.revision >= since && keys.contains(one.key())),
        };
        let was_there = |change: &Change| change.previous.as_ref().is_some_and(|before| is_lacking(before.revision()));
        is_deleted
            || self.map.entries_in(keys).any(|entry| is_lacking(entry.revision()))
            || self.changes(keys, 0).any(|change| is_lacking(change.revision) || was_there(change))
    }

    /// Changes of these keys from this revision on, in their order.
    pub(super) fn changes(&self, keys: &KeyRange, from: u64) -> impl Iterator<Item = &Change> {
        let sorted = self.by_key.as_ref().map(|sorted| {
            let own = among(&sorted.changes, keys, |(_, change)| change.key()).iter();
            let mut own: Vec<&(usize, Change)> = own.filter(|(_, change)| change.revision >= from).collect();
            own.sort_unstable_by_key(|(place, _)| *place);
            own.into_iter().map(|(_, change)| change)
        });
        let all = self.by_key.is_none().then(|| self.map.history().after(from.saturating_sub(1)));
        let all = all.into_iter().flatten().filter(|change| keys.contains(change.key()));
        sorted.into_iter().flatten().chain(all)
    }
}

/// The items of `sorted` whose keys are in the range.
fn among<'a, T>(sorted: &'a [T], keys: &KeyRange, key: impl Fn(&T) -> &[u8]) -> &'a [T] {
    let first = sorted.partition_point(|one| key(one).is_empty() || key(one) < &keys.key[..]);
    let behind = &sorted[first..];
    &behind[..behind.partition_point(|one| keys.contains(key(one)))]
}
