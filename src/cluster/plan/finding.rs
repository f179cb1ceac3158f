//! What a plan has to tell the user. The command line has the wording.

use core::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use raftctl_raft::ClusterId;
use raftctl_storage::layout::OldNode;

use super::differences::Difference;
use super::observed::NoLeader;
use super::releases::WhyFinal;
use super::site::Route;
use super::steps::Risk;
use super::witness::{NamedWitness, WitnessFinding};
use crate::host_record::Binary;
use crate::record::FlatSettings;

/// What the user must confirm first. A command asks each question once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Question {
    Change(Risk),
    /// The member of this name is not on its host, so a new node replaces it.
    ReplaceLost(Route),
    /// This member cannot repair itself. Its data is set aside, and a new node replaces it.
    ReplaceDamaged {
        route: Route,
        cause: String,
    },
    InheritedDirectory(Route, PathBuf),
    /// The host no longer has the address of its node.
    Move {
        route: Route,
        from: IpAddr,
        to: IpAddr,
    },
    /// The host has the key of a replaced CA, which may have been replaced to lock it out.
    Readmit(Route),
    /// The node belongs to a replaced cluster. It is stopped for good, and keeps its data.
    SetAside(Route),
    Delete(Route),
    /// For a local cluster, this includes its nodes.
    DeleteContext,
    /// A new cluster replaces one that may still run on this silent host.
    LeaveBehind(Route),
    CreateEmpty,
    /// The new cluster begins with a backup, which lacks these writes.
    Restore(Vec<RestoreLoss>),
    /// The new cluster begins with the data of this survivor. `lost`: the voters whose writes it may lack.
    Recover {
        source: Route,
        directory: PathBuf,
        lost: Vec<String>,
    },
    /// The survivor was stopped for good, perhaps by an earlier recovery whose cluster has later writes.
    RetiredSource(Route),
    /// This node has a note that another cluster has replaced its own. That cluster may still run.
    IgnoreSuccessor {
        route: Route,
        note: String,
    },
    /// The new cluster lacks writes in this directory of an old node.
    GiveUp {
        route: Route,
        directory: PathBuf,
        writes: MissingWrites,
    },
    CloseWitness {
        address: String,
        findings: Vec<WitnessFinding>,
    },
    /// The witness of the old cluster cannot be closed, so a lost node could use it to continue alone.
    LeaveWitnessOpen {
        witness: NamedWitness,
        cause: String,
    },
    /// The old cluster has kept its CA key offline, and the new voters get theirs.
    CaKeyOnNodes,
    /// The new cluster lacks writes of a continuous backup, which the warnings of its decision name.
    GiveUpBackup,
    /// An upgrade installs an older release than nodes have.
    Downgrade {
        from: String,
        to: String,
    },
    /// Writes wait while each voter restarts.
    Outage,
}

impl Question {
    pub fn may_lose_writes(&self) -> bool {
        match self {
            Question::Restore(losses) => !losses.is_empty(),
            _ => matches!(self, Question::Recover { .. } | Question::GiveUp { .. } | Question::IgnoreSuccessor { .. }),
        }
    }
}

/// The writes of an old node that a new cluster lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MissingWrites {
    Later,
    /// Its log has forked from the one with which the new cluster begins.
    OtherHistory,
    /// Its log cannot be read, or it is not known with which entries the new cluster has begun.
    Unknown,
}

/// What a backup may lack of the cluster that it replaces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RestoreLoss {
    /// The backup is of another cluster, so it has no write of the present one.
    OtherCluster,
    /// Nodes of this cluster have later writes.
    Later(ClusterId),
    /// No node has a later write so far, but one runs.
    Running,
    OtherHistory(Route),
    /// The log of this node cannot be read to its end.
    Unreadable(Route),
    /// The logs of these voters were not found.
    Unseen(Vec<String>),
    /// The hosts also have data of replaced clusters, which cannot be compared with the backup.
    ReplacedClusters,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Warning {
    /// The cluster keeps a value that differs from the file.
    NotInForce(Difference),
    /// Without a leader, the members and the settings were not compared with the file.
    NotCompared,
    /// The hosts know of no completed file, so only the recovered cluster can tell which settings it has.
    SettingsUnknown,
    /// `--fresh` and `--restore` are not carried out again.
    CreationResumed,
    /// A new node lacks these settings of the node at `model`, because the file does not have them.
    SettingsLost {
        node: String,
        model: Route,
        settings: FlatSettings,
    },
    /// The new cluster has another value than its backup.
    SettingReset {
        key: String,
        was: String,
        is: String,
    },
    AddressChanges {
        node: String,
        old: SocketAddr,
        new: SocketAddr,
    },
    /// The node's etcd port does not listen at the address that clients are given.
    EtcdUnreachable(Route),
    UnitRemoved(Route),
    DataLeft(Route),
    /// A former host does not answer, so it keeps its service and its data.
    HostKept(Route),
    /// A silent host has the replaced cluster.
    MayReturn(Route),
    OldNodeRuns(OldNode),
    /// A recovery has disabled this member, so the cluster itself may be an old one that has returned.
    MayBeReplaced(Route),
    /// Nodes of an earlier cluster run, and the plan for them is made once the new cluster exists.
    OldNodesUnvisited,
    /// A silent host in the file gets no node.
    NotBuilt(Route),
    LogUnreadable(Route, String),
    MajorityUnknown,
    /// The identities of all clients end with the old CA.
    ClientsLockedOut,
    DataInMemory(Route),
    /// The nodes keep their secrets for the continuous backup, because this machine lacks one, for this reason.
    BackupNotChecked(String),
    OutsideService(Vec<String>),
    MembersUnknown(NoLeader),
    MemberElsewhere {
        name: String,
        address: String,
    },
    NoLongerMember(Route),
    NoNode(Route),
    /// No known host has a member, so the cluster may have moved.
    MayHaveMoved,
    WritesWait,
    /// `--fresh` ends an open upgrade from this binary.
    UpgradeAbandoned(Binary),
    /// The cluster of `--fresh` gets another binary than this node has.
    BinaryChanges(Route),
    /// This node keeps another binary than that of this command.
    BinaryKept(Route),
    RunsAnotherBinary(Route),
    UpgradeOpen {
        is_complete: bool,
    },
    UpgradeFinal(WhyFinal),
    /// These nodes hold back their log format, although they have no former binary.
    FormatHeld(Vec<String>),
    AlreadyUpgraded(Route),
    BinaryNotTried,
    LogFormatUnknown,
    RestartAtOnce,
    NotRunning(Vec<Route>),
}

/// Why a goal cannot be reached.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// These hosts do not answer, or cannot be used.
    Unreachable(Vec<Route>),
    SameMachine(Route),
    CopiedNode(Box<[Route; 2]>),
    TwoClusters,
    OtherCluster {
        found: ClusterId,
        known: String,
    },
    /// The goal is only for other placements.
    WrongPlacement,
    UnknownNode(String),
    NoNode(Route),
    NoCluster,
    NoLeader(NoLeader),
    NoLongerMember(Route),
    /// The successor of this member has not caught up yet.
    BeingReplaced(Route),
    NotRunning(Route),
    /// No known host has a member.
    Moved,
    /// The cluster has existed. None: only the context shows that.
    ClusterLost(Option<Route>),
    BackupForExisting,
    /// The local cluster belongs to the file at `known`.
    OtherFile {
        known: PathBuf,
        given: PathBuf,
    },
    /// Members are to leave or to lose their votes, and no voter would stay. Among pods, a voter must also run.
    NoVoterStays,
    /// Damaged nodes are to be replaced, and no voter has a good state.
    NoGoodState,
    /// Only the old cluster knows these directories.
    UnlistedDirectories(Vec<(String, PathBuf)>),
    Renamed(Route),
    DirectoryMoved(Route),
    /// A node has restarted with other settings than it was given.
    Overridden(String),
    /// `elsewhere` of the `count` voters that would leave run on other machines.
    OutOfReach {
        count: usize,
        elsewhere: usize,
    },
    /// The file declares clients, and the log has this older entry version.
    ClientsNeedUpgrade(u16),
    /// Each plan has led to another one.
    NotSettling,

    NoAddress(Route),
    /// The first node listens on IPv4, and the second one on IPv6.
    MixedFamilies(Box<[(Route, SocketAddr); 2]>),
    EtcdUnreachable(Route),
    SameAddress(Box<[Route; 2]>, String),
    LowPort(Route, SocketAddr),
    /// The clock of the first host is ahead of that of the second one. None stands for this machine.
    Clocks(Box<[Option<Route>; 2]>, i64),

    NoBinary(Route),
    /// A new node on another platform would run another version than the members.
    OtherVersion(Route),
    /// The cluster runs only on hosts that the file does not list, such as this one.
    FileOfOtherHosts(Route),
    MemberWithoutHost(String),
    NodeWithoutMembership(Route),
    OtherUpgradeOpen(Route),
    /// Nodes have this version, or would get it, and it does not work with that of the command.
    Incompatible(String),
    TooOld {
        binary: Box<Binary>,
        in_force: u16,
    },
    Unhealthy(Sickness),
    WrongBinary(Route),
    UpgradeIncomplete(Route),
    NoUpgrade,
    NoWayBack(WhyFinal),
    /// A rollback cannot reach these members.
    LeftOut(Vec<String>),

    /// The cluster works, so there is nothing to recover.
    HasMajority,
    /// These intact voters are a majority.
    MajoritySurvives(Vec<String>),
    NoSurvivor,
    /// This host is up, so its node may work, or have the newest data.
    NotLost(Route),
    /// This node has a note that another cluster has replaced its own.
    AlreadyRecovered {
        route: Route,
        directory: PathBuf,
        note: String,
    },
    /// Since the recovery began, an old node has returned with later writes, which are in this directory.
    OldClusterIsNewer {
        route: Route,
        directory: PathBuf,
    },
}

/// Why a cluster is not fit for an upgrade.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Sickness {
    Silent(String),
    /// The message of the node's problem.
    DiskFull(String),
    NotWritable,
}
