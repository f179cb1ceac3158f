//! The parts of a `NodeStatus` about self-checks, logs, the backup, the witness and the program.

use raftctl_raft::{Index, NodeId};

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
    /// witness.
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

    /// Whether the node uses the witness, and so checks it when a client asks for that.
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
