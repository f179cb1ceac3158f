//! The members of a cluster and its applied files, in the terms in which `steps` compares them with a description.

use raftctl_raft::{Config, Member};

use super::local::{LocalCluster, LocalNode};
use super::lost::{self, LostNode};
use super::process;
use super::record::FlatSettings;
use super::spec::{MemberRole, NodeConfig};

#[derive(Clone, Debug, Default)]
pub struct PresentState {
    /// The file that was applied last, then those whose application was begun and not finished. A value that differs
    /// from any of them was edited.
    pub earlier_files: Vec<FlatSettings>,
    pub members: Vec<CurrentMember>,
    /// Whether these are certainly all members. A list that was read from a disk of this machine may be outdated.
    pub is_complete: bool,
    /// Names of removed nodes whose directories are still on this machine.
    pub removed: Vec<String>,
    /// The `raft:` and `limits:` settings in force. Empty if no member answers: then the values in the files that were
    /// applied count.
    pub settings: FlatSettings,
    /// Whether each node has a machine of its own, so that nodes may have the same ports.
    pub has_hosts: bool,
}

/// The nodes on this machine that a command is about.
#[derive(Debug, Default)]
pub struct NodesHere {
    pub running: Vec<LocalNode>,
    /// Nodes that are down and can start.
    pub stopped: Vec<LocalNode>,
    /// Nodes that cannot run because of their directories.
    pub lost: Vec<LostNode>,
}

/// The present state of a member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CurrentMember {
    pub name: String,
    /// The role of the member. For a learner that will be promoted, this is `Voter`. None if no member answers.
    pub role: Option<MemberRole>,
    /// Whether the member is a learner that the cluster promotes once it has caught up.
    pub is_pending_voter: bool,
    /// For such a learner: the member that it replaces.
    pub replaces: Option<String>,
    /// Whether the member loses its vote in a change that is under way.
    pub is_leaving: bool,
    /// Whether the node's host has no data of this member, so that a new node has to take its place.
    pub is_lost: bool,
    /// Whether it is lost because it cannot repair itself.
    pub is_damaged: bool,
    /// Whether `raftctl join` may have created it, which knows no cluster file.
    pub may_lack_file: bool,
    pub is_running: bool,
    /// The configuration in the node's directory; none for a node on another machine.
    pub config: Option<NodeConfig>,
}

impl CurrentMember {
    /// What the configuration alone says about a member. It counts as running on another machine.
    pub fn of(config: &Config, member: &Member) -> CurrentMember {
        let promotion = config.promotion_of(member.id);
        let votes = config.is_voter(member.id) || promotion.is_some();
        CurrentMember {
            name: member.name.clone(),
            role: Some(if votes { MemberRole::Voter } else { MemberRole::Learner }),
            is_pending_voter: promotion.is_some(),
            replaces: promotion.and_then(|promotion| promotion.replaces).map(|id| config.name_of(id)),
            is_leaving: config.outgoing.contains(&member.id) && !config.voters.contains(&member.id),
            is_lost: false,
            is_damaged: false,
            may_lack_file: false,
            is_running: true,
            config: None,
        }
    }
}

impl NodesHere {
    pub fn of(cluster: &LocalCluster, nodes: Vec<LocalNode>) -> NodesHere {
        let (running, down) = nodes.into_iter().partition(|node| process::is_held(&node.directory));
        let (stopped, lost) = lost::separate(cluster, down);
        NodesHere { running, stopped, lost }
    }
}
