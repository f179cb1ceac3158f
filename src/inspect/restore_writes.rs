//! Packs the changes that put keys back into transactions.

use raftctl_kv::state_machine::requests::{TXN_PARTS_IN_ALL_MAX, TXN_PARTS_MAX};
use raftctl_kv::state_machine::{
    Compare, CompareTo, DeleteRange, Entry, KeyRange, LeaseId, Put, Relation, Txn, TxnStep,
};

use super::restore_plan::KeyPlan;

/// Maximum number of keys in a group. A group is one inner transaction, whose conditions protect all its keys.
const GROUP_KEYS_MAX: usize = TXN_PARTS_MAX / 2;

/// Maximum number of groups in a transaction: the lengths of nested lists are added up.
const GROUPS_MAX: usize = TXN_PARTS_MAX - GROUP_KEYS_MAX;

/// What is to happen to one key, unless it was written again since the command has read it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    pub key: Vec<u8>,
    /// The value to put; none to delete the key.
    pub put: Option<(Vec<u8>, LeaseId)>,
    /// The revision that last changed the key; zero if there is none.
    pub seen: u64,
}

impl Change {
    /// The write for a key of a plan: its earlier value with this lease, or its deletion if there is no lease.
    pub fn of(key: &KeyPlan, lease: Option<LeaseId>) -> Change {
        let put = key.then.as_ref().map(|then| then.value().to_vec()).zip(lease);
        Change { key: key.key().to_vec(), put, seen: key.now.as_ref().map_or(0, Entry::revision) }
    }

    /// Whether the key did not exist when it was read.
    pub fn is_of_missing(&self) -> bool {
        self.seen == 0
    }

    fn bytes(&self) -> u64 {
        let value = self.put.as_ref().map_or(0, |(value, _)| value.len());
        // With the key again in its condition, and lengths and tags of both.
        (2 * self.key.len() + value + 64) as u64
    }

    fn step(&self) -> TxnStep {
        match &self.put {
            None => TxnStep::DeleteRange(DeleteRange::new(KeyRange::one(self.key.clone()))),
            Some((value, lease)) => {
                let mut put = Put::new(self.key.clone(), value.clone());
                put.lease = Some(*lease);
                TxnStep::Put(put)
            }
        }
    }

    fn condition(&self) -> Compare {
        let seen = CompareTo::Modified(i64::try_from(self.seen).unwrap_or(i64::MAX));
        Compare::new(KeyRange::one(self.key.clone()), Relation::Equal, seen)
    }
}

/// Changes that fit into one transaction, in groups that take effect or not, each by itself.
#[derive(Debug, Default)]
pub struct Piece {
    pub groups: Vec<Vec<Change>>,
    pub bytes: u64,
}

impl Piece {
    /// Removes the puts whose leases no longer exist, and returns their number.
    pub fn retain_leases(&mut self, exists: impl Fn(LeaseId) -> bool) -> u64 {
        let has_ended = |change: &mut Change| change.put.as_ref().is_some_and(|(_, id)| !id.is_none() && !exists(*id));
        self.groups.iter_mut().map(|group| group.extract_if(.., has_ended).count() as u64).sum()
    }

    pub fn txn(&self) -> Txn {
        let group = |changes: &Vec<Change>| {
            let conditions = changes.iter().map(Change::condition).collect();
            TxnStep::Txn(Txn::new(conditions, changes.iter().map(Change::step).collect(), Vec::new()))
        };
        Txn::new(Vec::new(), self.groups.iter().map(group).collect(), Vec::new())
    }
}

/// Packs the changes into as few transactions as the limits allow, one at a time. `bytes_max`: what one request may have.
pub fn pieces_of(changes: impl Iterator<Item = Change>, bytes_max: u64) -> impl Iterator<Item = Piece> {
    let mut changes = changes.peekable();
    core::iter::from_fn(move || {
        let (mut piece, mut parts) = (Piece::default(), 0);
        loop {
            let opens = piece.groups.last().is_none_or(|group| group.len() >= GROUP_KEYS_MAX);
            let has_room = parts + 3 <= TXN_PARTS_IN_ALL_MAX && !(opens && piece.groups.len() >= GROUPS_MAX);
            let fits = |change: &Change| parts == 0 || has_room && piece.bytes + change.bytes() <= bytes_max;
            let Some(change) = changes.next_if(fits) else { return (parts > 0).then_some(piece) };
            if opens {
                piece.groups.push(Vec::new());
                parts += 1;
            }
            piece.bytes += change.bytes();
            parts += 2;
            piece.groups.last_mut().expect("there is one").push(change);
        }
    })
}

#[cfg(test)]
mod tests {
    use raftctl_kv::state_machine::StoreRequest;

    use super::*;

    fn pieces(changes: Vec<Change>, bytes_max: u64) -> Vec<Piece> {
        pieces_of(changes.into_iter(), bytes_max).collect()
    }

    #[test]
    fn only_puts_whose_lease_has_ended_are_removed() {
        let change = |lease| Change { key: b"k".to_vec(), put: Some((Vec::new(), LeaseId(lease))), seen: 0 };
        let deletion = Change { put: None, ..change(0) };
        let mut piece = pieces(vec![change(0), change(1), change(2), deletion.clone()], 1 << 20).remove(0);
        assert_eq!(piece.retain_leases(|lease| lease == LeaseId(2)), 1);
        assert_eq!(piece.groups, [[change(0), change(2), deletion]]);
    }

    #[test]
    fn every_piece_is_a_valid_transaction_and_as_large_as_the_limits_allow() {
        let change = |number: usize| Change {
            key: format!("prod/{number:05}").into_bytes(),
            put: Some((b"value".to_vec(), LeaseId::NONE)),
            seen: 0,
        };
        let all: Vec<Change> = (0..10_000).map(change).collect();
        let packed = pieces(all.clone(), 1 << 20);
        assert_eq!(packed.len(), 5);
        for piece in &packed {
            assert_eq!(StoreRequest::Txn(piece.txn()).check(), Ok(()));
        }
        let sent: Vec<Change> = packed.into_iter().flat_map(|piece| piece.groups).flatten().collect();
        assert!(sent == all);
        let small = pieces(all[..100].to_vec(), 1_000);
        assert!(small.len() > 5 && small.iter().all(|piece| piece.bytes <= 1_000), "{}", small.len());
        assert_eq!(pieces(all[..3].to_vec(), 1).len(), 3, "a key that is too large for the limit goes alone");
    }
}
