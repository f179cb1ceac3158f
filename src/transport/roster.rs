//! The nodes that this one talks to: the members that the configuration names, and newcomers that it does not name yet.
//!
//! Ids count up and are never assigned twice. So a node that the configuration does not name is a newcomer if its id
//! has not been assigned yet as far as this node knows: it joined while this node was away. It may speak, and gets
//! answers over its own connections. A node with a lower id was removed, and is refused with that reason.

use std::collections::BTreeMap;
use std::sync::Arc;

use raftctl_kv::codec::frame::ConnectionKind;
use raftctl_raft::NodeId;
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use crate::peer::{Link, PeerSlot, keep_peer};
use crate::shared::Shared;
use crate::{Membership, PeerAddress};

/// Maximum number of newcomers at a time. More are turned away until the configuration names the present ones, or they
/// are gone.
pub(crate) const NEWCOMERS_MAX: usize = 8;

/// Accepted connections of one peer and kind that wait for their task; more are closed.
const ACCEPTED_WAITING_MAX: usize = 4;

#[derive(Default)]
pub(crate) struct Roster {
    entries: BTreeMap<NodeId, Entry>,
    /// The first id that was not assigned yet, as far as this node knows.
    next_id: NodeId,
    /// Two tasks for each entry. They end when their entry is dropped, or with this roster.
    tasks: JoinSet<()>,
}

/// One peer. Dropping it ends its tasks.
struct Entry {
    slot: Arc<PeerSlot>,
    consensus: mpsc::Sender<Link>,
    bulk: mpsc::Sender<Link>,
}

/// Why a node may not speak, though its certificate is valid.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum PeerRejection {
    Removed,
    /// There are `NEWCOMERS_MAX` already.
    TooMany,
}

impl Roster {
    /// Takes over the members of the present configuration. Peers that stay keep their connections.
    pub(crate) fn set_members(&mut self, shared: &Arc<Shared>, members: &Membership) {
        while self.tasks.try_join_next().is_some() {}
        self.next_id = members.next_id;
        let named: BTreeMap<NodeId, &PeerAddress> =
            members.peers.iter().filter(|peer| peer.id != shared.local).map(|peer| (peer.id, peer)).collect();
        self.entries.retain(|id, _| named.contains_key(id) || *id >= members.next_id);
        for entry in self.entries.values() {
            entry.slot.set_peer_address(named.get(&entry.slot.id).copied());
        }
        for (id, peer) in named {
            self.entries.entry(id).or_insert_with(|| Entry::start(&mut self.tasks, shared, id, Some(peer)));
        }
    }

    /// The slot of a node that wants to connect. A newcomer gets a new one.
    pub(crate) fn accept(&mut self, shared: &Arc<Shared>, id: NodeId) -> Result<Arc<PeerSlot>, PeerRejection> {
        if let Some(entry) = self.entries.get(&id) {
            return Ok(entry.slot.clone());
        }
        if self.is_removed(id) {
            return Err(PeerRejection::Removed);
        }
        self.entries.retain(|_, entry| entry.slot.peer_address().is_some() || entry.slot.is_up());
        if self.entries.values().filter(|entry| entry.slot.peer_address().is_none()).count() >= NEWCOMERS_MAX {
            return Err(PeerRejection::TooMany);
        }
        let entry = Entry::start(&mut self.tasks, shared, id, None);
        let slot = entry.slot.clone();
        self.entries.insert(id, entry);
        Ok(slot)
    }

    /// Whether this id was assigned once, and its node is no longer a peer.
    pub(crate) fn is_removed(&self, id: NodeId) -> bool {
        id < self.next_id && !self.entries.contains_key(&id)
    }

    /// Passes an accepted connection to its peer's task. False when too many wait there already, or the peer is gone.
    pub(crate) fn hand_over(&self, id: NodeId, kind: ConnectionKind, link: Link) -> bool {
        self.entries.get(&id).is_some_and(|entry| match kind {
            ConnectionKind::Consensus => entry.consensus.try_send(link).is_ok(),
            ConnectionKind::Bulk => entry.bulk.try_send(link).is_ok(),
            ConnectionKind::Client => false,
        })
    }

    pub(crate) fn get(&self, id: NodeId) -> Option<&Arc<PeerSlot>> {
        self.entries.get(&id).map(|entry| &entry.slot)
    }

    pub(crate) fn slots(&self) -> impl Iterator<Item = &Arc<PeerSlot>> {
        self.entries.values().map(|entry| &entry.slot)
    }

    /// Takes the tasks out so that the caller can end them: they hold the `Shared` that owns this roster.
    pub(crate) fn take_tasks(&mut self) -> JoinSet<()> {
        core::mem::take(&mut self.tasks)
    }
}

impl Entry {
    fn start(tasks: &mut JoinSet<()>, shared: &Arc<Shared>, id: NodeId, place: Option<&PeerAddress>) -> Entry {
        let slot = Arc::new(PeerSlot::new(id, place.cloned()));
        let mut keep = |kind| {
            let (links, accepted) = mpsc::channel(ACCEPTED_WAITING_MAX);
            tasks.spawn(keep_peer(shared.clone(), slot.clone(), kind, accepted));
            links
        };
        let (consensus, bulk) = (keep(ConnectionKind::Consensus), keep(ConnectionKind::Bulk));
        Entry { slot, consensus, bulk }
    }
}
