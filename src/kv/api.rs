//! The requests and answers of clients, as plain values. `codec::client` encodes them, and `replica` answers them.

use core::fmt;
use core::time::Duration;

use bytes::Bytes;
use raftctl_raft::{Index, NodeId, SnapshotId, Term};

use crate::state_machine::Outcome;

mod administration;
mod client_use;
pub mod clients;
mod codes;
pub mod connections;
pub mod expiries;
mod facts;
mod faults;
mod files;
pub mod judgement;
mod problem_kind;
pub mod problems;
mod reasons;
mod states;
mod story;
mod write_order;

pub use administration::{
    Administration, AdministrationAnswer, Certified, CertifyRequest, ChangeProblem, HEARD_TIMEOUTS, MemberChange,
    Right, SettingsChange,
};
pub use codes::{DAMAGE_REASON, MEMORY_REASON, NO_PROGRAM, Unavailability, is_about_memory};
pub use connections::{CertificateProblem, ConnectionLost, DialError};
pub use facts::{ArchiveFacts, CheckFacts, NodeFacts, OldestState, ProgramFacts, WitnessFacts};
pub use faults::{ClientNames, FAULT_DELAY_MAX, FAULT_TIME_MAX, FaultRequest, InjectedFaults};
pub use files::FilePart;
pub use judgement::{Judgement, MemberHealth};
pub use problem_kind::ProblemKind;
#[doc(inline)]
pub use raftctl_diagnostic::advice;
pub use reasons::Reason;
pub use states::{MemberKind, NodeState};
pub use story::{StoryPlace, StoryRequest};
pub use write_order::{AcceptedWrites, PREDECESSORS_MAX, WriteOrder};

/// Length of the longest key that a node accepts, in bytes. Part of the format: every replica must agree on it.
pub const KEY_SIZE_MAX: usize = 64 * 1024;

/// Maximum number of items in one page of a scan, even if the client asks for more.
pub const SCAN_ITEMS_MAX: usize = 10_000;

/// Maximum size of the keys and values in one page of a scan, in bytes. A longer item has a page of its own.
pub const SCAN_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Time for which a node keeps the state of a listing whose client asks for no page.
pub const LISTING_IDLE_TIME_MAX: Duration = Duration::from_secs(30);

/// Number of changes after which an answer to a watch ends, once the revision that it has begun is complete.
pub const WATCH_CHANGES_MAX: usize = 1_000;

/// Bytes of keys and values after which an answer to a watch ends, once the revision that it has begun is complete.
pub const WATCH_BYTES_MAX: usize = 1024 * 1024;

/// Longest time for which a node keeps a watch open without a change. Then it answers without one, and the client asks
/// again.
pub const WATCH_WAIT_MAX: Duration = Duration::from_secs(30);

/// Longest time for which a node keeps a [`StoryRequest`] open while nothing happens.
pub const STORY_WAIT_MAX: Duration = Duration::from_secs(30);

/// Maximum number of snapshot bytes in one answer.
pub const SNAPSHOT_PART_BYTES_MAX: u32 = 1 << 20;

/// Traffic of a node with its clients, or with its peers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// Connections that are open now.
    pub open: u64,
    /// Connections since the node started, including those that are open.
    pub opened: u64,
    /// Bytes of all datagrams, including what QUIC adds to the messages.
    pub received_bytes: u64,
    pub sent_bytes: u64,
}

/// The number that a node gives to a client connection. It is unique while the process of the node runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClientId(pub u64);

impl fmt::Display for ClientId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "client {}", self.0)
    }
}

/// One request on a client connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// Chosen by the client, echoed in the response, unique among the requests open on one connection.
    pub id: u64,
    pub ask: RequestBody,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RequestBody {
    /// A write that `codec::entry::encode_command` has encoded, and `codec::entry::append_session` has extended if it
    /// belongs to a session. The replica decodes the bytes once to check them, and copies them into the record. If a
    /// client sends a write without a session twice, the write may take effect twice (R106).
    ///
    /// `client::query_call` sends a query as this variant. A query writes nothing.
    Write(Bytes),
    /// As `Write`. The answer also says when the write reached each stage, unless the leader already traces too many
    /// writes.
    Traced(Bytes),
    Read {
        query: Query,
        consistency: Consistency,
        at_least: Index,
    },
    /// Asks for the changes after a revision. If there are any, the node answers at once. Otherwise it answers with the
    /// next change, or without a change when `wait` is over. Any node answers, from the entries that it has applied. A
    /// client that continues after `Answer::Changes::up_to`, at this or another node, gets every change once.
    Watch {
        keys: Keys,
        after: Index,
        /// Whether each change also has the state of its key before it.
        previous: bool,
        wait: Duration,
    },
    /// What this node knows of itself and its peers; answered by any node, without a leader.
    Status,
    /// The numbers of this node as `/metrics` has them; answered by any node, without a leader.
    Metrics,
    /// A snapshot of this node that reaches at least this entry; one is taken if there is none.
    Snapshot {
        at_least: Index,
    },
    /// `length` bytes of the file of a snapshot, from `offset` on. The answer is shorter at the end of the file, and if
    /// `length` exceeds `SNAPSHOT_PART_BYTES_MAX`.
    SnapshotPart {
        snapshot: SnapshotId,
        offset: u64,
        length: u32,
    },
    /// Transfers the leadership to `to`, or to the best voter if there is no `to`.
    Transfer {
        to: Option<NodeId>,
    },
    /// Cuts these links, in addition to the links that are cut already: the node drops their messages until a client
    /// heals them, the node ends, or `lasts` is over. For experiments: only nodes that `cluster up` has started do it.
    Cut {
        links: CutLinks,
        lasts: Option<Duration>,
    },
    /// Stops dropping messages on the links with these peers. An empty list means all peers.
    Heal {
        peers: Vec<NodeId>,
    },
    Administer(Administration),
}

/// Links to other nodes that a user has cut on purpose. Clients still reach the node. Each list is sorted, without
/// repeats.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CutLinks {
    /// Peers whose messages to the node are dropped.
    pub from: Vec<NodeId>,
    /// Peers to which the node drops its messages.
    pub to: Vec<NodeId>,
}

impl CutLinks {
    pub fn is_empty(&self) -> bool {
        self.from.is_empty() && self.to.is_empty()
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Query {
    Get { key: Vec<u8> },
    Scan { prefix: Vec<u8>, after: Option<Vec<u8>>, limit: u32, keys_only: bool },
}

/// Which keys are watched.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Keys {
    One(Vec<u8>),
    /// All that begin with this.
    Prefix(Vec<u8>),
}

impl Keys {
    /// The lowest of these keys. A client that may watch them may also read this one, to learn the present revision.
    pub fn first(&self) -> &[u8] {
        let (Keys::One(key) | Keys::Prefix(key)) = self;
        key
    }

    pub fn contain(&self, key: &[u8]) -> bool {
        match self {
            Keys::One(one) => one == key,
            Keys::Prefix(prefix) => key.starts_with(prefix),
        }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Consistency {
    /// Sees every write acknowledged before the read was sent (R93).
    #[default]
    Linearizable,
    /// Sees the same writes. While the leader holds a lease, it answers without asking other nodes (R99). If it holds
    /// none, or lease reads are off, the read is like a linearizable one.
    Lease,
    /// The node answers from its own state as soon as that has the entry `at_least`. It may lack newer writes.
    Stale,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Response {
    pub id: u64,
    pub answer: Answer,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Answer {
    /// A write was committed and applied at `revision`, which is its log index.
    Written {
        revision: Index,
        term: Term,
        /// `codec::entry::pack_response` packs the response to a `StoreRequest` into an outcome. Replicas store that
        /// outcome for repeated writes, and released programs read it here.
        outcome: Outcome,
    },
    /// As `Written`, for a write that was traced.
    Traced {
        revision: Index,
        term: Term,
        outcome: Outcome,
        receipt: Box<WriteTimings>,
    },
    /// `at` is the index of the last entry that the answer takes into account.
    Value {
        item: Option<Item>,
        at: Index,
    },
    Items {
        items: Vec<Item>,
        more: bool,
        at: Index,
    },
    /// The oldest changes first, each revision complete. There are no other changes up to `up_to`, so the next watch
    /// continues after it.
    Changes {
        changes: Vec<KeyChange>,
        up_to: Index,
    },
    Status(Box<NodeStatus>),
    /// In the text format of Prometheus.
    Metrics(String),
    Transferring {
        to: NodeId,
    },
    /// The links that are cut now.
    Links(CutLinks),
    /// The newest snapshot of the node.
    Snapshot(SnapshotId),
    SnapshotPart(Bytes),
    Administered(AdministrationAnswer),
    Refused(Refused),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Item {
    pub key: Vec<u8>,
    /// Empty if the client asked for keys only.
    pub value: Vec<u8>,
    /// Index of the entry that last changed the key.
    pub revision: Index,
    /// Index of the entry that created the key.
    pub created: Index,
    /// Number of writes of the key since it was created, including the first one.
    pub version: u64,
}

/// Times from when the leader received a write until it noticed that the write had reached a stage. None for a stage
/// that the write had not reached when the leader answered.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WriteTimings {
    /// Synced to the leader's own disk.
    pub durable: Option<Duration>,
    /// Synced to the disk of each other member, by name.
    pub acknowledged: Vec<(String, Option<Duration>)>,
    pub committed: Option<Duration>,
    pub applied: Duration,
}

/// One key's change at one revision.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyChange {
    pub revision: Index,
    pub key: Vec<u8>,
    /// None when the key was deleted.
    pub current: Option<State>,
    /// None when the key was created, or the client did not ask for it. Also none if the previous values of one
    /// revision take more than 32 MiB.
    pub previous: Option<State>,
}

/// The state of a key at one revision.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct State {
    pub value: Vec<u8>,
    pub revision: Index,
    /// Index of the entry that created the key.
    pub created: Index,
    pub version: u64,
}

/// Why a request was refused. For a write, all but `Unknown` mean that this attempt has no effect, now or later. If the
/// write belongs to a session, an earlier attempt may have taken effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refused {
    /// Ask the leader, if known: its name and address.
    NotLeader {
        leader: Option<Hint>,
    },
    /// Too many requests wait at this node. The client may try again a little later.
    Busy,
    /// The node cannot do this now. `because` says why: for example, it is stopping, or has too little memory.
    Unavailable {
        because: String,
    },
    /// The leader's disk is nearly full: until there is room, the leader takes at most short deletions.
    DiskFull,
    /// The write may or may not take effect, now or later: the node lost its leadership before it knew the outcome.
    Unknown,
    /// The session no longer keeps the answer to this write: an earlier attempt was applied, or the client had given it
    /// up. This attempt has no effect (R107).
    Discarded,
    /// The session of the write has ended, or the client wants to open it with a log time that is too old (R111). The
    /// client can open a new session with this log time.
    SessionExpired {
        log_time_ms: u64,
    },
    /// The node has forgotten changes that the client asks for. It still has those from revision `oldest` on.
    Compacted {
        oldest: Index,
    },
    KeyTooLarge {
        size_bytes: u64,
        limit_bytes: u64,
    },
    ValueTooLarge {
        size_bytes: u64,
        limit_bytes: u64,
    },
    Invalid {
        because: String,
    },
    /// The certificate of the client does not allow this request.
    Denied {
        because: String,
    },
    /// The change of members or settings was not made.
    Unchanged {
        problem: ChangeProblem,
        because: String,
    },
}

/// The leader as a node knows it. It may be outdated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hint {
    pub id: NodeId,
    pub name: String,
    pub address: String,
}

/// What a node reports about itself, and as leader about its peers.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NodeStatus {
    pub cluster: String,
    pub cluster_id: String,
    pub name: String,
    pub id: NodeId,
    /// `leader follower pre-candidate candidate learner recovering`.
    pub state: String,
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
}

/// A member as the answering node sees it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct MemberStatus {
    pub id: NodeId,
    pub name: String,
    pub address: String,
    /// `voter` or `learner`.
    pub role: String,
    /// As leader: the last entry that is known to be durable at the member and equal to the leader's own.
    pub matched: Option<Index>,
    /// As leader: time since it last heard the member, in milliseconds.
    pub last_contact_ms: Option<u64>,
    /// A learner that becomes a voter once it has caught up.
    pub rising: bool,
}
