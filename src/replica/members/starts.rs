//! Each run of a node is a new start of its data directory, with a storage id of its own. This module collects the
//! starts that connected nodes report, and registers them in the configuration (R116, R117).

use std::collections::BTreeMap;

use raftctl_raft::{Change, Core, Lineage, MEMBERS_MAX, NodeId, Time};

use super::Members;

/// First entry version in which configurations register starts.
const ENTRY_VERSION_OF_STARTS: u16 = 3;

/// The starts of data directories that nodes have reported, including that of this node.
#[derive(Debug, Default)]
pub(super) struct Starts {
    known: BTreeMap<NodeId, Lineage>,
}

impl Members {
    /// Takes the start of a member that has connected, or that of this node.
    pub(crate) fn take_start(&mut self, now: Time, node: NodeId, lineage: Lineage, core: &mut Core) {
        core.hurry_first_election(now);
        let before = self.starts.known.insert(node, lineage);
        let current = self.starts.known[&node].current();
        if before.is_some_and(|before| before.current() != current) {
            core.peer_restarted(now, node);
        }
        core.hurry_sole_voter(now, |member| self.starts.known.contains_key(&member));
        if self.starts.known.len() > 2 * MEMBERS_MAX {
            let config = core.config();
            self.starts.known.retain(|id, _| config.is_member(*id));
        }
    }

    /// The change that registers the new starts of connected nodes.
    pub(super) fn wanted_registration(&self, core: &Core) -> Option<Change> {
        let config = core.config();
        if config.entry_version < ENTRY_VERSION_OF_STARTS {
            return None;
        }
        let is_new = |id: &NodeId, lineage: &Lineage| {
            let registered = config.member(*id).map(|member| member.storage);
            registered.is_some_and(|id| lineage.current() != Some(id) && lineage.ids.contains(&id))
        };
        let new = self.starts.known.iter().filter(|(id, lineage)| is_new(id, lineage));
        let new: Vec<(NodeId, Lineage)> = new.map(|(id, lineage)| (*id, lineage.clone())).collect();
        (!new.is_empty()).then_some(Change::Register(new))
    }
}
