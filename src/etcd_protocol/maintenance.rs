//! Hashes for comparing members, and alarms.

use raftctl_kv::state_machine::{Entry, KeyValueMap};
use raftctl_raft::NodeId;

use crate::messages::{AlarmMember, AlarmResponse, AlarmType, HashKvResponse};
use crate::{Failure, signed};

/// The hash of all keys at `revision`, or of the present ones if that is not positive, without a header. All members
/// have the same hash.
///
/// # Errors
/// The revision does not exist yet, or is no longer kept.
pub fn hash(map: &KeyValueMap, revision: i64) -> Result<HashKvResponse, Failure> {
    let (newest, revisions, forgotten_to) = (map.etcd_revision(), map.etcd_revisions(), map.history().forgotten_to());
    let revision = u64::try_from(revision).ok().filter(|revision| *revision > 0).unwrap_or(newest);
    if revision > newest {
        return Err(Failure::FUTURE);
    }
    let index = revisions.index_of(revision);
    if index <= forgotten_to && revision != newest {
        return Err(Failure::COMPACTED);
    }
    // The hash is a sum, so later changes can be subtracted.
    let of = |entry: &Option<Entry>| entry.as_ref().map_or(0, Entry::hash);
    let sum = map
        .history()
        .after(index)
        .fold(map.sum(), |sum, change| sum.wrapping_sub(of(&change.current)).wrapping_add(of(&change.previous)));
    Ok(HashKvResponse {
        header: None,
        // Clients take zero for no hash.
        hash: ((sum ^ sum >> 32) as u32).max(1),
        compact_revision: if forgotten_to == 0 { 0 } else { signed(revisions.first_from(forgotten_to + 1)) },
        hash_revision: signed(revision),
    })
}

/// The answer with the alarms of members whose disks are full, without its header.
pub fn alarms(full: impl IntoIterator<Item = NodeId>) -> AlarmResponse {
    let alarm = |id: NodeId| AlarmMember { member_id: id.0, alarm: AlarmType::Nospace as i32 };
    AlarmResponse { header: None, alarms: full.into_iter().map(alarm).collect() }
}

#[cfg(test)]
mod tests {
    use raftctl_kv::state_machine::{HistoryLimits, OperationRef};

    use super::super::testing::{apply, map_of, put};
    use super::*;

    #[test]
    fn a_hash_is_that_of_the_keys_at_its_revision() {
        assert_ne!(hash(&map_of(&[]), 0).unwrap().hash, 0, "without keys, too");
        let mut map = map_of(&["a", "b"]);
        let mut then = vec![hash(&map, 0).unwrap()];
        put(&mut map, "a", "1");
        then.push(hash(&map, 0).unwrap());
        apply(&mut map, "b", OperationRef::Delete);
        then.push(hash(&map, 0).unwrap());
        put(&mut map, "b", "");
        then.push(hash(&map, 0).unwrap());
        for (at, former) in then.iter().enumerate() {
            assert_eq!(hash(&map, former.hash_revision).as_ref(), Ok(former));
            assert!(then[..at].iter().all(|other| other.hash != former.hash), "each state has its own");
        }
        assert_eq!(hash(&map, signed(map.applied()) + 1), Err(Failure::FUTURE));
    }

    /// Members compare their hashes during an upgrade, too.
    #[test]
    fn a_hash_is_the_same_in_every_version() {
        assert_eq!(hash(&map_of(&["a", "b"]), 0).unwrap().hash, 2_290_672_414);
    }

    #[test]
    fn a_hash_needs_the_changes_since_its_revision() {
        let changed = |changes_max| {
            let limits = HistoryLimits { changes_max, bytes_max: u64::MAX };
            let mut map = KeyValueMap::new(100).with_history(limits);
            ["a", "b", "c", "d"].iter().for_each(|key| put(&mut map, key, ""));
            map
        };
        let compacted = |map: &KeyValueMap, revision| hash(map, revision).map(|answer| answer.compact_revision);
        assert_eq!([2, 3, 4].map(|revision| compacted(&changed(2), revision)), [Err(Failure::COMPACTED), Ok(3), Ok(3)]);
        assert_eq!(compacted(&changed(0), 4), Ok(5), "the present state needs none");
        assert_eq!(compacted(&changed(9), 1), Ok(0), "nothing is compacted");
    }

    #[test]
    fn a_full_disk_is_an_alarm_of_its_member() {
        let alarm = AlarmMember { member_id: 2, alarm: AlarmType::Nospace as i32 };
        assert_eq!(alarms([NodeId(2)]).alarms, [alarm]);
    }
}
