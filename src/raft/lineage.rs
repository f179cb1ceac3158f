//! Distinguishes the starts of a member's data directory, so that no node takes a copy for the original (R116, R117).
//!
//! If a directory is copied, two nodes may run as the same member. Each has its own vote and log, and one may lack
//! entries that the other has acknowledged. So each start draws a random storage id, and the directory also keeps the
//! ids of earlier starts: its lineage. The configuration registers the id of the newest start that has connected to the
//! leader. A directory whose lineage lacks that id is another branch: it diverged before that start. Once the
//! registration is committed, such a branch is outdated for good.
//!
//! `breaks(Rule::…)` is always false in a node; the simulator switches rules off to test the tests (`rules.rs`).

use std::sync::Arc;

use super::config::Config;
use super::core::Core;
use super::rules::{Rule, Rules};
use super::types::{Index, NodeId, StorageId, Time};

/// Maximum number of storage ids that a directory keeps: the registered one, and those of later starts that are not
/// registered.
pub const LINEAGE_MAX: usize = 32;

/// The starts of one data directory, from the registered one on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Lineage {
    /// The entry of a committed configuration that registers the first of `ids`; zero while none is known.
    pub known_at: Index,
    /// Storage ids of the starts, oldest first; the last one is that of the running start.
    pub ids: Vec<StorageId>,
}

/// Which start of a member's directory a configuration names.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Registration {
    /// The storage id that the member drew at that start.
    pub storage: StorageId,
    /// The entry of that configuration.
    pub at: Index,
    /// Whether that entry is known to be committed.
    pub is_committed: bool,
}

impl Registration {
    /// The registration of member `id` in the newest of these configurations that names it.
    pub fn of(known: &[(Index, Arc<Config>)], commit: Index, id: NodeId) -> Option<Registration> {
        known.iter().rev().find_map(|(at, config)| {
            let storage = config.member(id)?.storage;
            Some(Registration { storage, at: *at, is_committed: *at <= commit })
        })
    }
}

/// Whether a directory may speak for its member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LineageStatus {
    /// It is the registered one, or a later start of it.
    Good,
    /// Another branch is registered, in an entry that is not committed and may still be dropped.
    Open,
    /// Another branch has taken its place for good.
    Outdated,
}

impl Lineage {
    /// The lineage of a directory that was created with this id and has not been started.
    pub fn of(first: StorageId) -> Lineage {
        Lineage { known_at: Index(0), ids: vec![first] }
    }

    /// Storage id of the running start.
    pub fn current(&self) -> Option<StorageId> {
        self.ids.last().copied()
    }

    /// Judges the directory by a registration that another node knows. If the directory knows a configuration that is
    /// at least as new, the registration does not make it outdated.
    pub fn standing(&self, registered: Registration, rules: Rules) -> LineageStatus {
        let continues = self.ids.contains(&registered.storage) || registered.at <= self.known_at;
        match registered.is_committed {
            _ if continues || rules.breaks(Rule::StartRegistered) => LineageStatus::Good,
            true => LineageStatus::Outdated,
            false => LineageStatus::Open,
        }
    }

    /// The newest registration that the directory knows, which other nodes may not know yet.
    pub fn evidence(&self) -> Option<Registration> {
        let storage = *self.ids.first()?;
        Some(Registration { storage, at: self.known_at, is_committed: true })
    }

    /// Forgets the starts before the one that a committed configuration registers. Returns false if that start belongs
    /// to another branch: then this directory is outdated.
    #[must_use]
    pub fn follow(&mut self, registered: StorageId, at: Index) -> bool {
        if at <= self.known_at {
            return true;
        }
        let Some(position) = self.ids.iter().position(|id| *id == registered) else { return false };
        self.ids.drain(..position);
        self.known_at = at;
        true
    }

    /// Whether later starts may soon displace the registered one. What the node learns about it must then be stored.
    pub fn is_long(&self) -> bool {
        self.ids.len() >= LINEAGE_MAX / 2
    }

    /// Adds a start. When there are too many, one in the middle is forgotten. A node that ends again and again, before it
    /// learns which of its starts is registered, so keeps those before the series and the newest: only starts that have
    /// reached the leader can be registered. Peers tell the node which one that is (`Hello::registered`).
    pub fn start(&mut self, id: StorageId) {
        if self.ids.len() >= LINEAGE_MAX {
            self.ids.remove(LINEAGE_MAX / 2);
        }
        self.ids.push(id);
    }
}

/// `config` with these starts registered, except those of another branch than the registered one.
pub(super) fn with_starts(config: &Config, starts: &[(NodeId, Lineage)]) -> Config {
    let mut next = config.clone();
    for (id, lineage) in starts {
        let member = next.members.iter_mut().find(|member| member.id == *id);
        if let (Some(member), Some(current)) = (member, lineage.current())
            && lineage.ids.contains(&member.storage)
        {
            member.storage = current;
        }
    }
    next
}

impl Core {
    /// Another start of a peer's directory has connected. Acknowledgements of an earlier start do not count until this
    /// one has confirmed them (R117).
    pub fn peer_restarted(&mut self, now: Time, peer: NodeId) {
        if !self.role.is_leader() {
            return;
        }
        let last = self.log.last().index;
        let epoch = self.epoch.wrapping_add(1);
        let Some(progress) = self.peer_mut(peer) else { return };
        let acknowledged = progress.match_index.max(progress.acknowledged_before);
        progress.reset(now, epoch, last);
        progress.acknowledged_before = acknowledged;
        self.epoch = epoch;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Member;

    fn lineage(known_at: u64, ids: &[u128]) -> Lineage {
        Lineage { known_at: Index(known_at), ids: ids.iter().copied().map(StorageId).collect() }
    }

    fn standing(lineage: &Lineage, registered: u128, at: u64) -> LineageStatus {
        let registered = Registration { storage: StorageId(registered), at: Index(at), is_committed: true };
        lineage.standing(registered, Rules::sound())
    }

    #[test]
    fn of_two_copies_only_the_registered_one_continues_the_member() {
        let mut original = lineage(1, &[7]);
        let mut copy = original.clone();
        original.start(StorageId(8));
        copy.start(StorageId(9));
        assert_eq!([&original, &copy].map(|one| standing(one, 7, 1)), [LineageStatus::Good; 2]);
        assert_eq!([&original, &copy].map(|one| standing(one, 9, 5)), [LineageStatus::Outdated, LineageStatus::Good]);
        let open = Registration { storage: StorageId(9), at: Index(5), is_committed: false };
        assert_eq!(original.standing(open, Rules::sound()), LineageStatus::Open, "it may be cut off");
        assert!(copy.follow(StorageId(9), Index(5)) && !original.follow(StorageId(9), Index(5)));
        assert_eq!(copy, lineage(5, &[9]));
    }

    #[test]
    fn the_newest_configuration_with_a_member_registers_its_start() {
        let with = |storage: u128| {
            let (name, address) = ("n2".to_owned(), "host-2:7000".to_owned());
            let members = vec![Member { id: NodeId(2), name, address, storage: StorageId(storage) }];
            Arc::new(Config { members, ..Config::default() })
        };
        let known = [(Index(1), with(7)), (Index(5), with(8)), (Index(9), Arc::new(Config::default()))];
        for (commit, is_committed) in [(4, false), (5, true)] {
            let expected = Registration { storage: StorageId(8), at: Index(5), is_committed };
            assert_eq!(Registration::of(&known, Index(commit), NodeId(2)), Some(expected));
        }
        assert_eq!(Registration::of(&known, Index(9), NodeId(3)), None);
        let made = Lineage::of(StorageId(7));
        let own = Registration { storage: StorageId(7), at: Index(0), is_committed: true };
        assert_eq!((made.current(), made.evidence()), (Some(StorageId(7)), Some(own)));
    }

    #[test]
    fn an_older_registration_does_not_make_a_directory_outdated() {
        let restarted_often = lineage(50, &[20, 21]);
        assert_eq!(standing(&restarted_often, 7, 10), LineageStatus::Good, "a later start was registered since");
        assert_eq!(standing(&restarted_often, 7, 51), LineageStatus::Outdated);
        assert!(restarted_often.clone().follow(StorageId(7), Index(10)));
    }

    #[test]
    fn a_directory_keeps_its_first_and_its_newest_starts() {
        let mut lineage = lineage(1, &[1]);
        for id in 2..=100 {
            lineage.start(StorageId(id));
        }
        assert_eq!(lineage.ids.len(), LINEAGE_MAX);
        let kept: Vec<u128> = lineage.ids.iter().map(|id| id.0).collect();
        assert_eq!(kept, (1..=16).chain(85..=100).collect::<Vec<_>>());
    }
}
