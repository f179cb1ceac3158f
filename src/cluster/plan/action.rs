//! What a plan does. Each action may be repeated after an interruption, and leaves no choice to its executor.

use std::collections::BTreeMap;
use std::path::PathBuf;

use raftctl_raft::{ClusterId, NodeId};
use raftctl_storage::layout::ProgramCommand;

use super::readiness::Readiness;
use super::site::Route;
use super::steps::{JoiningNode, Step};
use super::witness::NamedWitness;
use crate::host_record::{AppliedFiles, Release};
use crate::record::FlatSettings;
use crate::spec::NodeConfig;

/// The loop does the actions that go through the cluster itself. Its backend does the last two kinds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Observes and plans again.
    Observe,
    Await(Condition),
    /// Waits until the cluster permits the stop of this node.
    Permit(Route),
    /// None of the nodes in `leaving` becomes the leader.
    Change {
        change: Change,
        leaving: Vec<String>,
    },
    /// Lets any other voter lead.
    HandOver,
    /// Restarts one node at a time, the leader last.
    Roll {
        starts: Vec<Start>,
        outage: Outage,
    },
    /// Keeps the nodes of a replaced cluster from continuing alone. The machine at `route` reaches their witness.
    CloseWitness {
        route: Route,
        witness: NamedWitness,
    },
    Site(SiteAction),
    Workstation(WorkstationAction),
}

/// A change that the leader makes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    Promote(String),
    Demote(String),
    Remove(String),
    Settings(FlatSettings),
}

/// An action on the sites of nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SiteAction {
    /// Starts nodes at once, because none is healthy alone.
    Start(Vec<Start>),
    /// As `Start`, but a failure does not end the plan. The other nodes may be a majority.
    TryStart(Vec<Start>),
    Restart(Vec<Start>),
    Stop(Vec<Route>),
    /// Stops the whole cluster, and also a supervisor that would start its nodes again.
    StopAll(Vec<Route>),

    /// Copies the binary of this command to hosts. No node runs it before its record names it.
    Stage(Vec<Route>),
    CopyRelease {
        from: Route,
        to: Route,
        release: Box<Release>,
    },
    /// Removes the binaries that no record names.
    Clean(Vec<Route>),
    TryPrograms(Vec<(Route, ProgramCommand)>),
    /// Fails unless the binary with this hash can read the backup on that host.
    TryBackup {
        route: Route,
        hash: String,
    },
    /// Creates the directory and any service of a node, but does not start it.
    Create(Box<NewNode>),
    /// Copies the key and the credentials of the continuous backup into the directories of nodes.
    DeliverSecrets(Vec<Route>),
    /// Notes in the archive of these stopped nodes that their cluster is deleted on purpose. One of them is enough. A
    /// failure does not end the plan.
    MarkArchive(Vec<Route>),
    /// Saves the note about applied files, and installs the services.
    SaveFiles {
        routes: Vec<Route>,
        files: AppliedFiles,
    },
    /// Changes what services start next.
    SaveReleases(Vec<(Route, Release)>),
    /// Leaves a note in the directories of old nodes, which names the cluster that has replaced theirs, and its hosts.
    /// A failure does not end the plan.
    NoteSuccessor {
        routes: Vec<Route>,
        successor: Vec<Route>,
    },
    /// Stops nodes for good. Their hosts keep the data and the records, which their successors need.
    Disable(Vec<Route>),
    /// Takes former members out of service. They never start again. With `purge`, their data is deleted.
    Retire {
        routes: Vec<Route>,
        purge: bool,
    },
    /// Takes a damaged node out of service, so that its successor can have its directory. Its data is kept.
    SetAside {
        route: Route,
        id: NodeId,
    },
    /// Saves the data of a stopped node on this machine, as the backup for the new cluster.
    SaveSurvivor {
        route: Route,
        directory: PathBuf,
    },
    /// Saves the data of a stopped old node on this machine. A failure does not end the plan: its host keeps the data.
    SaveOldData {
        route: Route,
        directory: PathBuf,
    },
}

/// An action on the machine on which the command runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WorkstationAction {
    /// Saves a backup of the running cluster.
    SaveBackup,
    /// Saves how later commands find the cluster: its listed hosts, or the path of the file of a local cluster.
    SaveContext,
    /// Deletes all that this machine has of the cluster. For a local cluster, that includes its nodes.
    DeleteContext,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Condition {
    /// There is a leader. The wait ends early if the quorum is larger than the number of running nodes.
    Leader {
        running: usize,
    },
    Writable,
    /// The cluster is writable, and a voter with a good state keeps up.
    GoodState,
    /// The leader has heard from these nodes. Until then it refuses changes that need them.
    Heard(Vec<String>),
    /// These nodes have met their peers, or had time for that. A node with outdated data ends then.
    Contact(Vec<String>),
    /// A new node has its role. `is_resumed`: an earlier command has created it.
    Joined {
        node: Box<JoiningNode>,
        replaces: Option<NodeId>,
        is_resumed: bool,
    },
    Healthy,
    /// The cluster no longer reports nodes of a replaced one, or has had time for that.
    NoOldNodes,
}

/// Whether a rolling restart may interrupt writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outage {
    Never,
    /// The user has agreed to it for a cluster that needs all its voters.
    IfUnavoidable,
    /// As `IfUnavoidable`. Besides, a cluster without a majority restarts at once: its binary may fail everywhere.
    AtOnceIfDown,
}

/// The next start of a node. What it does not set stays as it is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Start {
    pub route: Route,
    pub release: Option<Release>,
    pub config: Option<NodeConfig>,
    /// For a node that moves: the addresses of the other nodes by their names, because those may move too.
    pub peers: BTreeMap<String, String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewNode {
    pub route: Route,
    pub data_dir: PathBuf,
    /// On a host, it has a listen address.
    pub config: NodeConfig,
    pub release: Release,
    pub files: AppliedFiles,
    pub origin: Origin,
    /// Further members of a new cluster, which are created with its first node if they share its machine.
    pub cofounders: Vec<Route>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origin {
    /// The first node of an empty cluster.
    Empty,
    /// The first node of a cluster that begins with a backup.
    Backup,
    Join {
        node: Box<JoiningNode>,
        replaces: Option<NodeId>,
    },
}

/// A condition for a plan. Checks change nothing, so a preview makes them, too.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Check {
    /// The sites have the ports, the disks and the rights for the steps.
    Sites(Readiness),
    /// This machine has the key and the credentials of the continuous backup, and these machines reach one store with
    /// them. `continues`: the cluster stays, so the key must fit its archive.
    ///
    /// If the store also fails these `members`, it is broken. They keep their secrets, and the plan goes on.
    Store { routes: Vec<Route>, continues: bool, members: Vec<Route> },
    /// `replacing::decide` allows the new cluster. The loop makes this check again after a question, and the backend
    /// does before it creates the cluster.
    /// `ended` is the cluster whose nodes the plan stops for good, or deletes.
    Replacement { ended: Option<ClusterId> },
    /// The backup is not among the files that are deleted.
    BackupSurvives,
    /// A backup can be written. `is_repeated`: an interrupted run may have left one, which stays.
    BackupFile { is_repeated: bool },
}

impl Start {
    pub fn of(route: &Route) -> Start {
        Start { route: route.clone(), release: None, config: None, peers: BTreeMap::new() }
    }
}

impl Change {
    pub fn step(&self) -> Step {
        match self.clone() {
            Change::Promote(name) => Step::Promote(name),
            Change::Demote(name) => Step::Demote(name),
            Change::Remove(name) => Step::Remove(name),
            Change::Settings(values) => Step::Settings(values),
        }
    }

    /// The node that loses its vote. That needs the stop permit, because the holder of the permit counts on all votes.
    pub fn takes_vote_of(&self) -> Option<&str> {
        if let Change::Remove(name) | Change::Demote(name) = self { Some(name) } else { None }
    }
}

impl From<Change> for Action {
    fn from(change: Change) -> Action {
        Action::Change { change, leaving: Vec::new() }
    }
}

impl From<SiteAction> for Action {
    fn from(action: SiteAction) -> Action {
        Action::Site(action)
    }
}

impl From<WorkstationAction> for Action {
    fn from(action: WorkstationAction) -> Action {
        Action::Workstation(action)
    }
}

impl Action {
    pub fn new_node(&self) -> Option<&NewNode> {
        if let Action::Site(SiteAction::Create(new)) = self { Some(new) } else { None }
    }

    /// The node whose joining it completes.
    pub fn joining_node(&self) -> Option<&JoiningNode> {
        if let Action::Await(Condition::Joined { node, .. }) = self { Some(node) } else { None }
    }

    /// The nodes that it starts or restarts.
    pub fn starts(&self) -> &[Start] {
        match self {
            Action::Site(action) => action.starts(),
            Action::Roll { starts, .. } => starts,
            _ => &[],
        }
    }

    /// Whether it has a list of nodes, and that is empty.
    pub(super) fn is_empty(&self) -> bool {
        match self {
            Action::Site(action) => action.is_empty(),
            Action::Roll { starts, .. } => starts.is_empty(),
            _ => false,
        }
    }
}

impl SiteAction {
    /// The nodes that it starts or restarts.
    pub fn starts(&self) -> &[Start] {
        match self {
            SiteAction::Start(starts) | SiteAction::TryStart(starts) | SiteAction::Restart(starts) => starts,
            _ => &[],
        }
    }

    fn is_empty(&self) -> bool {
        match self {
            SiteAction::Start(starts) | SiteAction::TryStart(starts) | SiteAction::Restart(starts) => starts.is_empty(),
            SiteAction::Stop(routes)
            | SiteAction::Disable(routes)
            | SiteAction::Stage(routes)
            | SiteAction::DeliverSecrets(routes)
            | SiteAction::MarkArchive(routes)
            | SiteAction::Clean(routes)
            | SiteAction::NoteSuccessor { routes, .. }
            | SiteAction::SaveFiles { routes, .. }
            | SiteAction::Retire { routes, .. } => routes.is_empty(),
            SiteAction::TryPrograms(programs) => programs.is_empty(),
            SiteAction::SaveReleases(releases) => releases.is_empty(),
            _ => false,
        }
    }
}
