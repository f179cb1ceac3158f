//! Links that a user has cut on purpose: messages from and to some peers are dropped, as in a broken network.
//!
//! This is for experiments with local clusters: a node that `cluster up` did not start refuses to cut a link. A cut
//! lasts until a user heals it, its time has passed, or the process ends; it is not stored. Connections stay open, and
//! clients are not affected, so that the user can still inspect the node.

use std::collections::BTreeMap;

use raftctl_kv::api::{CutLinks, Refused};
use raftctl_raft::{Config, NodeId, Time};

/// The time at which a cut ends by itself; none if it does not.
type End = Option<Time>;

/// The cut links of this node.
#[derive(Debug)]
pub struct Cuts {
    is_allowed: bool,
    from: BTreeMap<NodeId, End>,
    to: BTreeMap<NodeId, End>,
}

impl Cuts {
    /// Creates the state without any cut; `is_allowed` says whether this node may ever have one.
    pub fn new(is_allowed: bool) -> Cuts {
        Cuts { is_allowed, from: BTreeMap::new(), to: BTreeMap::new() }
    }

    /// Cuts these links, too; for a link that is cut already, only the end changes. Returns all links that are cut now.
    ///
    /// # Errors
    /// This node does not allow cuts, or a peer is not another member of the cluster. Nothing has changed then.
    pub fn cut(&mut self, links: &CutLinks, end: End, own: NodeId, config: &Config) -> Result<CutLinks, Refused> {
        if !self.is_allowed {
            let because = "network links can only be cut at nodes started by `cluster up`".to_owned();
            return Err(Refused::Invalid { because: because.into() });
        }
        let is_peer = |id: &NodeId| *id != own && config.member(*id).is_some();
        if let Some(stranger) = links.from.iter().chain(&links.to).find(|id| !is_peer(id)) {
            return Err(Refused::Invalid {
                because: format!("{} is not another member of the cluster", config.name_of(*stranger)).into(),
            });
        }
        self.from.extend(links.from.iter().map(|id| (*id, end)));
        self.to.extend(links.to.iter().map(|id| (*id, end)));
        Ok(self.links())
    }

    /// Restores the links with `peers`, or all links if `peers` is empty. Returns the links that are still cut.
    pub fn heal(&mut self, peers: &[NodeId]) -> CutLinks {
        let stays = |id: &NodeId| !peers.is_empty() && !peers.contains(id);
        self.from.retain(|id, _| stays(id));
        self.to.retain(|id, _| stays(id));
        self.links()
    }

    /// Ends the cuts whose time has passed. Returns whether there were any.
    pub fn expire(&mut self, now: Time) -> bool {
        let before = self.from.len() + self.to.len();
        let lasts = |end: &End| end.is_none_or(|end| end > now);
        self.from.retain(|_, end| lasts(end));
        self.to.retain(|_, end| lasts(end));
        self.from.len() + self.to.len() < before
    }

    /// The time at which the next cut ends by itself.
    pub fn next_end(&self) -> Option<Time> {
        self.from.values().chain(self.to.values()).flatten().min().copied()
    }

    /// Whether messages from `peer` are dropped.
    pub fn drops_from(&self, peer: NodeId) -> bool {
        self.from.contains_key(&peer)
    }

    /// Whether messages to `peer` are dropped.
    pub fn drops_to(&self, peer: NodeId) -> bool {
        self.to.contains_key(&peer)
    }

    pub fn links(&self) -> CutLinks {
        CutLinks { from: self.from.keys().copied().collect(), to: self.to.keys().copied().collect() }
    }

    /// The links that are cut, as a sentence; `name` returns the name of a node.
    pub fn describe(&self, name: impl Fn(NodeId) -> String) -> String {
        if self.links().is_empty() {
            return "all network links are restored".to_owned();
        }
        let list = |ends: &BTreeMap<NodeId, End>| match ends.is_empty() {
            true => "nobody".to_owned(),
            false => ends.keys().map(|id| name(*id)).collect::<Vec<_>>().join(" "),
        };
        let (from, to) = (list(&self.from), list(&self.to));
        format!("network links are cut on purpose: dropping messages from {from} and to {to}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::config;

    fn links(from: &[u64], to: &[u64]) -> CutLinks {
        let nodes = |ids: &[u64]| ids.iter().copied().map(NodeId).collect();
        CutLinks { from: nodes(from), to: nodes(to) }
    }

    fn cut(cuts: &mut Cuts, wanted: &CutLinks, end: End) -> Result<CutLinks, Refused> {
        cuts.cut(wanted, end, NodeId(1), &config())
    }

    #[test]
    fn each_direction_is_cut_and_healed_separately() {
        let mut cuts = Cuts::new(true);
        assert_eq!(cut(&mut cuts, &links(&[2], &[2, 3]), None), Ok(links(&[2], &[2, 3])));
        let dropped = |cuts: &Cuts| [2, 3].map(|id| (cuts.drops_from(NodeId(id)), cuts.drops_to(NodeId(id))));
        assert_eq!(dropped(&cuts), [(true, true), (false, true)]);
        let sentence = "network links are cut on purpose: dropping messages from node 2 and to node 2 node 3";
        assert_eq!(cuts.describe(NodeId::numbered), sentence);
        assert_eq!(cuts.heal(&[NodeId(2)]), links(&[], &[3]));
        assert_eq!(dropped(&cuts), [(false, false), (false, true)]);
        assert_eq!(cuts.heal(&[]), links(&[], &[]));
        assert_eq!(cuts.describe(NodeId::numbered), "all network links are restored");
    }

    #[test]
    fn a_cut_ends_at_its_time_and_a_new_cut_of_the_same_link_changes_that_time() {
        let mut cuts = Cuts::new(true);
        let at = Time::from_millis;
        cut(&mut cuts, &links(&[2], &[3]), Some(at(50))).expect("both are peers");
        cut(&mut cuts, &links(&[], &[3]), Some(at(80))).expect("it is a peer");
        assert_eq!(cuts.next_end(), Some(at(50)));
        assert!(!cuts.expire(at(49)));
        assert!(cuts.expire(at(50)));
        assert_eq!((cuts.links(), cuts.next_end()), (links(&[], &[3]), Some(at(80))));
        cut(&mut cuts, &links(&[], &[3]), None).expect("it is a peer");
        assert!(!cuts.expire(at(1_000)), "without a time it lasts until it is healed");
    }

    #[test]
    fn only_links_with_other_members_are_cut_and_only_in_a_local_cluster() {
        let mut cuts = Cuts::new(true);
        for wrong in [links(&[2, 1], &[]), links(&[], &[9])] {
            assert!(matches!(cut(&mut cuts, &wrong, None), Err(Refused::Invalid { .. })), "{wrong:?}");
        }
        assert!(cuts.links().is_empty());
        let mut production = Cuts::new(false);
        assert!(matches!(cut(&mut production, &links(&[2], &[]), None), Err(Refused::Invalid { .. })));
        assert!(!production.drops_from(NodeId(2)));
    }
}
