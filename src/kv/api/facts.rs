//! The facts that a node reports in addition to its `NodeStatus`. Programs build and destructure that struct
//! completely, so it cannot get new fields; this one can.

use raftctl_raft::{Index, LogId, NodeId, Settings};

use super::InjectedFaults;
use super::judgement::MemberHealth;
use super::problems::Problem;

/// Comes with every status. Empty from nodes that are too old to send it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeFacts {
    /// Problems of this node or of another member that are not visible in its status. `status` shows them unchanged,
    /// and metrics have their codes.
    pub problems: Vec<Problem>,
    /// The voters of the configuration in force: two sets while it is joint, and a majority of each is needed.
    pub voter_sets: Vec<Vec<NodeId>>,
    /// As leader: the health of every member, its own included.
    pub standings: Vec<(NodeId, MemberHealth)>,
    /// Members that this node has no connection with, or only a link that is cut.
    pub apart_from: Vec<NodeId>,
    /// Free disk space that the node needs to accept new entries.
    pub disk_needed_bytes: Option<u64>,
    /// The settings of the cluster in force at this node, and the configuration entry that carries them.
    pub settings: Option<(Settings, LogId)>,
    /// Address at which it serves programs written for etcd.
    pub etcd: Option<String>,
    /// Faults that a user has injected: slow or lossy links, and a slow disk.
    pub faults: InjectedFaults,
    /// Whether programs written for etcd need a user and a password.
    pub etcd_auth: bool,
    /// The node's copy of the user's program; none if the node runs none.
    pub program: Option<ProgramFacts>,
    /// The witness with which one of two voters can go on alone; none if the cluster has none.
    pub witness: Option<WitnessFacts>,
    /// The earliest state to which the node's logs lead back.
    pub oldest_state: Option<OldestState>,
    /// The continuous backup; none if the node has no such settings.
    pub backup: Option<ArchiveFacts>,
    /// The time of the node's clock, in milliseconds since 1970.
    pub clock_ms: Option<u64>,
    /// The id of the node's executable, which tells apart two builds of one version.
    pub build: Option<String>,
    /// Whether the node admits peers that know its shared secret; none if it is too old to say.
    pub has_secret: Option<bool>,
    /// Identifies that secret without revealing it; none if the node cannot read one.
    pub secret_fingerprint: Option<String>,
    /// Whether `problems` covers certificates that expire. For an older node, the reader judges the dates in its status.
    pub reports_expiries: bool,
    /// Number of connections of raftctl's own clients; zero if the node is too old to say.
    pub clients: u32,
    /// The checks of the node's own state; none if it is too old to make them.
    pub checks: Option<CheckFacts>,
    /// Whether the admin keeps the CA key offline; false if the node is too old to say.
    pub has_external_ca: bool,
}

/// When a node last passed each check, in milliseconds since 1970, and what it has repaired.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CheckFacts {
    pub memory_passed_ms: Option<u64>,
    pub files_passed_ms: Option<u64>,
    /// When a majority of the voters last had the state of this node. None for the only member.
    pub compared_ms: Option<u64>,
    /// Members that run another version, and are not compared with this node.
    pub not_compared: Vec<NodeId>,
    /// Whether the node refuses reads and writes, because its state is wrong.
    pub refuses_reads: bool,
    /// Whether it has given up the repair of its state or of a file, and a new node can copy from another voter.
    pub needs_replacement: bool,
    /// Number of the repairs of its state that the node has on record.
    pub repairs: u32,
    pub last_repair_ms: Option<u64>,
}

/// A state that can be found in the logs of a node, like every later one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct OldestState {
    /// The last entry of this state.
    pub index: Index,
    /// A time from which on every state can be found, in milliseconds since 1970.
    pub wall_ms: u64,
}

impl OldestState {
    pub fn new(index: Index, wall_ms: u64) -> OldestState {
        OldestState { index, wall_ms }
    }
}

/// The archive of the continuous backup. Only the leader knows its times, which are in milliseconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ArchiveFacts {
    pub address: String,
    /// The earliest time that can be restored.
    pub from_ms: Option<u64>,
    /// The archive has every write that was acknowledged before this time.
    pub until_ms: Option<u64>,
    /// When the archive was last read back without a fault.
    pub verified_ms: Option<u64>,
    /// The beginning and the end of each period in between that cannot be restored.
    pub gaps: Vec<(u64, u64)>,
    /// The short name of the key with which this node encrypts.
    pub key_id: Option<String>,
}

/// The witness as one node has seen it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WitnessFacts {
    pub address: String,
    /// As leader: this node needs no other voter now.
    pub is_alone: bool,
    /// The version that this node has seen last; 0 if it has seen none. It rises with each write.
    pub version: u64,
    /// The only voter that can go on alone, according to that version. None: either can.
    pub owner: Option<NodeId>,
    /// Both voters had everything up to this entry when either could last go on alone.
    pub last: Index,
    /// Why this node cannot use the witness.
    pub problem: Option<String>,
    /// Time since the last request to the witness ended. This and `open_ms` are none if the node does not use the
    /// witness, or is too old to check it on request.
    pub age_ms: Option<u64>,
    /// Time for which a check has been under way.
    pub open_ms: Option<u64>,
    /// Time that the last successful read took.
    pub read_ms: u64,
    /// The node knows no leader, and has since read that the other voter is the owner.
    pub is_waiting: bool,
}

impl WitnessFacts {
    /// Time by which a check may take longer than usual before the node's earlier knowledge no longer counts.
    const DELAY_MAX_MS: u64 = 1_000;

    /// Whether the node has read the witness, and has no reason to doubt that it could do so now.
    pub fn is_usable(&self) -> bool {
        self.version > 0 && self.problem.is_none() && !self.is_overdue()
    }

    /// Whether a check is taking much longer than the last one did.
    pub fn is_overdue(&self) -> bool {
        self.open_ms.is_some_and(|open_ms| open_ms > self.read_ms.saturating_mul(2).saturating_add(Self::DELAY_MAX_MS))
    }

    /// Whether the node checks the witness when a client asks for that.
    pub fn checks_on_request(&self) -> bool {
        self.age_ms.is_some() || self.open_ms.is_some()
    }
}

/// How far a copy of the user's program has come since the start of its node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProgramFacts {
    /// Whether the process has yet to start, or to load its state.
    pub is_starting: bool,
    /// The oldest call that the copy has yet to answer.
    pub open_call: Option<Index>,
    /// Why the program does not start.
    pub down: Option<String>,
}
