//! The present state of a cluster, with which `steps` compares the desired one. The program that calls this library
//! reads it, because it sends the requests to the leader.

use raftctl_raft::{ClusterId, Config, Member};

use super::local::{LocalCluster, LocalNode};
use super::lost::{self, LostNode};
use super::plan::remains::Remains;
use super::process;
use super::record::{ClusterRecord, FlatSettings};
use super::spec::{MemberRole, NodeConfig, Spec};

/// The present state of a cluster. The default is that of a cluster that does not exist.
#[derive(Debug, Default)]
pub struct PresentState {
    /// Whether there is a cluster.
    pub exists: bool,
    /// None if it was not read, because the cluster is deleted.
    pub record: Option<ClusterRecord>,
    /// Cluster files whose application has begun since the one in the record was applied.
    pub unfinished: Vec<FlatSettings>,
    pub here: NodesHere,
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
    /// The id of the cluster, and what a backup is compared with. They are read only before a backup replaces the cluster.
    pub replaced_id: Option<ClusterId>,
    pub remains: Remains,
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
            is_running: true,
            config: None,
        }
    }
}

impl PresentState {
    /// The file that was applied last, then those whose application was begun and not finished. A value that differs
    /// from any of them was edited.
    pub fn earlier_files(&self) -> impl Iterator<Item = &FlatSettings> + Clone {
        self.record.iter().map(|record| &record.facts).chain(&self.unfinished)
    }

    /// Whether a leader may report more of the differences from an edited description: the disks of a stopped cluster do
    /// not show everything that an interrupted change has done, and perhaps not the roles.
    pub fn may_hide_differences(&self, spec: &Spec) -> bool {
        let is_edited = || self.earlier_files().any(|file| *file != spec.facts());
        let has_roles = || self.members.iter().all(|member| member.role.is_some());
        self.settings.is_empty() && (!self.unfinished.is_empty() || is_edited() && !has_roles())
    }
}

impl NodesHere {
    /// The nodes with these names that run or can start.
    pub fn named(&self, names: &[String]) -> Vec<LocalNode> {
        let nodes = self.running.iter().chain(&self.stopped);
        nodes.filter(|node| names.contains(&node.name)).cloned().collect()
    }

    pub fn of(cluster: &LocalCluster, nodes: Vec<LocalNode>) -> NodesHere {
        let (running, down) = nodes.into_iter().partition(|node| process::is_held(&node.directory));
        let (stopped, lost) = lost::separate(cluster, down);
        NodesHere { running, stopped, lost }
    }
}
