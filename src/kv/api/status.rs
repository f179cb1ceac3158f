//! What a node reports about itself and its members.

use raftctl_raft::{Index, LogId, NodeId, Settings, Term};

use super::problems::Problem;
use super::{
    ArchiveFacts, CheckFacts, CutLinks, InjectedFaults, MemberFault, MemberHealth, MemberKind, NodeState, OldestState,
    ProgramFacts, WitnessFacts,
};

/// What a node reports about itself, and as leader about its peers.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NodeStatus {
    pub cluster: String,
    pub cluster_id: String,
    pub name: String,
    pub id: NodeId,
    pub state: NodeState,
    pub term: Term,
    pub leader: Option<NodeId>,
    pub durable: Index,
    pub commit: Index,
    pub applied: Index,
    pub first: Index,
    pub last: Index,
    /// Number of elections that this node has started since its process began.
    pub elections: u64,
    pub config_index: Index,
    pub members: Vec<MemberStatus>,
    /// As leader: whether a quorum answered within the last election timeout.
    pub quorum_contact: bool,
    pub pid: u32,
    pub version: String,
    /// RFC 3339, UTC.
    pub started: String,
    pub data_dir: String,
    pub log_file: String,
    pub sync_p99_ms: Option<f64>,
    pub disk_free_bytes: Option<u64>,
    /// RFC 3339, UTC.
    pub cert_expires: Option<String>,
    /// Digest of the state at the newest applied index that is a multiple of 1,000, by which tools compare replicas.
    pub digest: Option<(Index, String)>,
    /// Log time at this node. A client opens a new session with it (R107).
    pub log_time_ms: u64,
    pub election_timeout_ms: u64,
    /// Whether the node runs with `storage.sync: none`, and so loses acknowledged writes when power fails.
    pub unsafe_sync: bool,
    /// Number of messages that the node has refused because the certificate was not that of their sender.
    pub refused_messages: u64,
    /// Links that a user has cut on purpose.
    pub cut: CutLinks,
    /// The last entry that the newest snapshot covers; zero without one.
    pub snapshot: Index,
    /// When this node wrote that snapshot. RFC 3339, UTC.
    pub snapshot_time: Option<String>,
    /// The disk has too little room for new entries.
    pub disk_low: bool,
    /// Longest time for which a leader answers reads without asking other nodes; none if lease reads are off.
    pub lease_ms: Option<u64>,
    /// `host:port` of health checks and metrics.
    pub http: Option<String>,
    /// The newest version of log entries that this node understands.
    pub speaks: u16,
    /// The newest version of log entries that may be in the log.
    pub entry_version: u16,
    pub joint: bool,
    /// Expiry of the authority that signs certificates for the cluster now. RFC 3339, UTC.
    pub authority_expires: Option<String>,
    /// Serial number of this node's certificate, in the usual notation.
    pub cert_serial: Option<String>,
    /// The authority that has signed this node's certificate: the first bytes of the hash of its key, in hexadecimal.
    pub cert_issuer: Option<String>,
    /// Problems of this node or of another member that the other fields do not show. `status` shows them unchanged,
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
    /// Whether the node admits peers that know its shared secret.
    pub has_secret: bool,
    /// Identifies that secret without revealing it; none if the node cannot read one.
    pub secret_fingerprint: Option<String>,
    /// Number of connections of raftctl's own clients.
    pub clients: u32,
    /// The checks of the node's own state.
    pub checks: Option<CheckFacts>,
    /// Whether the admin keeps the CA key offline.
    pub has_external_ca: bool,
}

/// A member as the answering node sees it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct MemberStatus {
    pub id: NodeId,
    pub name: String,
    pub address: String,
    pub role: MemberKind,
    /// As leader: the last entry that is known to be durable at the member and equal to the leader's own.
    pub matched: Option<Index>,
    /// As leader: time since it last heard the member, in milliseconds.
    pub last_contact_ms: Option<u64>,
    /// A learner that becomes a voter once it has caught up.
    pub rising: bool,
}

impl NodeStatus {
    pub fn is_leader(&self) -> bool {
        self.state == NodeState::Leader
    }

    /// The most severe fault that a user has injected into the node.
    pub fn fault(&self) -> Option<MemberFault> {
        if self.cut.is_empty() { self.faults.first() } else { Some(MemberFault::Isolated) }
    }
}

impl MemberStatus {
    pub fn is_voter(&self) -> bool {
        self.role == MemberKind::Voter
    }
}
