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
pub mod previous_release;
pub mod problems;
mod reasons;
mod states;
mod status;
mod story;
mod write_order;

pub use administration::{
    Administration, AdministrationAnswer, Certified, CertifyRequest, ChangeProblem, HEARD_TIMEOUTS, MemberChange,
    Right, SettingsChange,
};
pub use connections::{ConnectionLost, DialError};
pub use facts::{ArchiveFacts, CheckFacts, OldestState, ProgramFacts, WitnessFacts};
pub use faults::{ClientNames, FAULT_DELAY_MAX, FAULT_TIME_MAX, FaultRequest, InjectedFaults};
pub use files::FilePart;
pub use judgement::{Judgement, MemberHealth};
pub use reasons::{Explanation, Reason};
pub use states::{MemberFault, MemberKind, NodeState};
pub use status::{MemberStatus, NodeStatus};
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
    /// A `Question` about the store, as `codec::client::encode_query` has encoded it. Answered with `Answer::Found`.
    Query(Bytes),
    /// Answered like a change of members, with `AdministrationAnswer::Changed`.
    ChangeSettings(Box<SettingsChange>),
    /// The address of the witness for two voters, or nothing to remove it. The leader first tests whether the witness
    /// can be trusted, which may take seconds. Answered like `ChangeSettings`.
    SetWitness(String),
    /// Lets the node begin a check of the witness, unless it has just made one. Answered at once, with its status.
    CheckWitness,
    /// From the leader to another voter: replace the marker that the leader has written at this address. Answered like
    /// `SetWitness`, with the configuration in force.
    ProbeWitness {
        address: String,
        marker: u32,
    },
    /// Answered with `Answer::Story`.
    Story(StoryRequest),
    /// Answered with the links that are cut, as `RequestBody::Cut` is.
    InjectFaults(Box<FaultRequest>),
    /// Lets the node read the faults of clients. Answered with `Answer::Found`, which has `ClientNames` as JSON.
    ReadClientFaults,
    /// Answered with `Answer::SnapshotPart`.
    ReadFile(FilePart),
    /// Answered with `Answer::Found`, which has a `ClientReport` as JSON.
    ListClients,
    /// From one member to another: its `KnownClients` as JSON. Answered with an empty `Answer::Found`.
    ShareClients(Bytes),
    /// A change of the declared clients, as JSON. Answered like `ChangeSettings`.
    Declare(Bytes),
    /// The marks and the revocations with which the cluster is kept, as JSON. Answered like `ChangeSettings`.
    Keep(Bytes),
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
        /// outcome for repeated writes.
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
    /// The result of a query, as `codec::client::encode_found` has encoded it. It takes all entries up to `at` into account.
    Found {
        result: Vec<u8>,
        at: Index,
    },
    /// The events of a node as a text, which `story::Part` reads.
    Story(String),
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
        because: Explanation,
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
        because: Explanation,
    },
    /// The certificate of the client does not allow this request.
    Denied {
        because: Explanation,
    },
    /// The change of members or settings was not made.
    Unchanged {
        problem: ChangeProblem,
        because: Explanation,
    },
}

/// The leader as a node knows it. It may be outdated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hint {
    pub id: NodeId,
    pub name: String,
    pub address: String,
}
