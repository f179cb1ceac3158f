//! The inputs and outputs of a replica: plain values, carried by the code that runs it.

use core::any::Any;
use core::mem;
use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use raftctl_kv::api::{ClientId, Explanation, Request, Response};
use raftctl_kv::codec::contacts::{Contact, ProgramReport, Slowness};
use raftctl_kv::codec::{PeerMessage, Settings, WriteBatch};
use raftctl_kv::state_machine::{ProgramAnswer, ProgramState};
use raftctl_memory::MemoryLeft;
use raftctl_raft::event::Event;
use raftctl_raft::{
    Change, ChangeRefusal, Envelope, Fault, Index, Lineage, LogId, NodeId, SnapshotId, SnapshotMeta, WitnessAnswer,
    WitnessRequest, WitnessSeen, WriteSeq,
};

use crate::checks::CheckInput;
use crate::clients::{AnswerBatch, BuiltAnswers, WatchSearch};
use crate::program::{ProgramFetch, ProgramJob};
use crate::snapshots::{SnapshotJob, TakenSnapshot};
use crate::state::{Image, LargeEntry};

/// Something that has happened. In each turn, the caller passes all inputs that have arrived to `step`, and then calls
/// `take_outputs` once (contract 4).
#[derive(Clone, Debug)]
pub enum Input {
    /// A message from a peer to this node. The transport has checked that the envelope's `from` is the node in the
    /// certificate.
    Peer(PeerMessage),
    Client {
        client: ClientId,
        request: Request,
    },
    SharedRead(SharedRead),
    /// The connection is closed, so no client reads the answers. Its writes continue.
    ClientGone(ClientId),
    /// A change of membership. Its outcome comes in `Outputs::changes`, once, under the same ticket.
    Change {
        ticket: ChangeTicket,
        change: Change,
        /// Make it only while the configuration of this log id is in force.
        only_if: Option<LogId>,
    },
    /// New settings for the whole cluster. The outcome comes in the same way as that of a change of membership.
    ChangeSettings {
        ticket: ChangeTicket,
        settings: Box<Settings>,
        /// The name of the client that requested them, for the history.
        by: String,
        only_if: Option<LogId>,
    },
    /// The report of this node, or of a peer, about itself.
    Introduced {
        node: NodeId,
        /// The address that it advertises, `host:port`; empty if it advertises none.
        address: String,
        /// The newest version of entries that it understands.
        speaks: u16,
    },
    /// The starts of the data directory of this node, or of a peer that has just connected. Comes before `Introduced`.
    Started {
        node: NodeId,
        lineage: Lineage,
    },
    /// The URL at which this node, or a peer, serves programs written for etcd; empty if it serves none.
    Serves {
        node: NodeId,
        url: String,
    },
    /// A user wants this node to ask for votes now.
    Campaign,
    /// The report of each connected node, and of this one, about the nodes that it is connected with.
    Contacts(BTreeMap<NodeId, Vec<Contact>>),
    /// All writes up to this one are durable (R54).
    Persisted(WriteSeq),
    /// A write or a sync failed: the node stops (R60).
    PersistFailed(String),
    /// The answer to a `Fetch`: whole consecutive records from its `first` on, or why there are none.
    Fetched {
        id: FetchId,
        result: Result<Bytes, String>,
    },
    /// The answer to `SnapshotJob::Take`: durable, with size and digest.
    SnapshotTaken(Result<TakenSnapshot, Explanation>),
    /// The answer to `SnapshotJob::Fetch`: exactly the bytes asked for, or why there are none.
    ChunkFetched {
        id: FetchId,
        result: Result<Bytes, String>,
    },
    /// The answer to `SnapshotJob::Store`: how many bytes of the file are there now, from its beginning on.
    ChunkStored {
        snapshot: SnapshotId,
        result: Result<u64, String>,
    },
    /// The answer to `SnapshotJob::Install`: the state that the file holds, which is durable; or why it is not.
    SnapshotInstalled(Result<Box<Image>, String>),
    /// The answer to `SnapshotJob::Install` if the state fits only in place of the present one. The file is intact and
    /// durable.
    SnapshotKept(Box<SnapshotMeta>),
    /// The answer to `SnapshotJob::Install` if the state does not fit at all: the memory that it needs, in bytes.
    SnapshotTooLarge(u64),
    /// The answer to `LongJob::Apply`.
    LargeEntryApplied(Box<LargeEntry>),
    /// The answer to `LongJob::Search`.
    WatchesSearched(Box<WatchSearch>),
    /// The answer to `LongJob::Answer`.
    AnswersBuilt(Box<BuiltAnswers>),
    /// The answers of the program to its oldest calls, in the order of the calls.
    ProgramAnswered(Vec<(Index, ProgramAnswer)>),
    /// The answer to `ProgramJob::Save`: the saved state in pieces, or why there is none.
    ProgramSaved(Result<Vec<Bytes>, String>),
    /// The node no longer runs this call, the oldest open one, because it has ended the program several times, or had
    /// no answer for a long time. The node tries it again only after a `ProgramJob::Retry`.
    ProgramStuck {
        call: Index,
        because: String,
    },
    /// Why the program does not start; none when it runs again.
    ProgramDown(Option<String>),
    /// The oldest and the newest version of calls that the program understands.
    ProgramVersions(u32, u32),
    /// The program has lost its state, and the node cannot restore it from its own file and the calls after that.
    ProgramLost(String),
    /// The answer to `Outputs::program_fetch`: the last call that the state has, and the state; or why there is none.
    ProgramStateFetched(Result<(Index, Arc<ProgramState>), String>),
    /// A client wants a snapshot of the present state.
    TakeSnapshot,
    /// The file of the newest snapshot is damaged, so the state in memory must be written again.
    SnapshotDamaged,
    /// The answer to a part of `CheckWork`, or new reports of peers about their checks.
    Checked(Box<CheckInput>),
    /// The log files up to this entry are damaged, and will be removed. The newest snapshot covers it.
    LogDamaged(Index),
    /// Whether the disk has too little room for new entries. The node still accepts deletions.
    DiskLow(bool),
    /// Whether the disk has too little room even for deletions.
    DiskOut(bool),
    /// Whether the node has memory for a state that grows.
    Memory(MemoryLeft),
    /// The connection to a peer is lost.
    PeerDown(NodeId),
    /// The peer's process is certainly gone. `PeerDown` comes as well.
    PeerGone(NodeId),
    /// The peer's machine does not answer, although it usually does.
    MachineSilent(NodeId),
    /// A message to a peer was dropped because its queue was full.
    PeerOverflow(NodeId),
    /// The answer to `Outputs::witness`.
    WitnessAnswered(WitnessAnswer),
    /// A version of the witness that the caller has found on the disk, or by a read of its own (R146).
    WitnessSeen(Box<WitnessSeen>),
    /// Time has passed. The replica does what is due.
    Tick,
    /// The node is about to stop: give leadership away and take no new writes.
    HandOver,
}

/// A linearizable read that the node makes for many reads of another protocol.
#[derive(Clone, Debug)]
pub struct SharedRead {
    pub client: ClientId,
    pub request: Request,
    /// The connection of each of those reads. They only affect when the read round begins.
    pub connections: Vec<u64>,
}

/// A caller's label for a change of membership, unique among those whose outcome is open.
pub type ChangeTicket = u64;

/// The outcome of a change of membership.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeOutcome {
    /// The configuration with this log id is committed, and has the wanted members. If the change needed a joint
    /// configuration, the cluster has left it, unless the caller wanted it to stay.
    Committed { at: LogId },
    /// Nothing was changed.
    Refused(ChangeRefusal),
    /// Too many changes wait, so this one was not begun.
    Busy,
    /// The node has lost its leadership before the change was committed. The change may still happen, and the caller
    /// may ask for it again (R81).
    Unknown,
}

/// Names one read of log files; never reused within one run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FetchId(pub u64);

/// A read of log files that the replica wants. Every fetch is answered by exactly one `Input::Fetched`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fetch {
    pub id: FetchId,
    pub first: Index,
    pub last: Index,
    /// Maximum size of the records in the answer, in bytes. A longer record comes alone.
    pub max_bytes: usize,
}

/// Work on a copy of the state that takes too long for a turn.
#[derive(Clone, Debug)]
pub enum LongJob {
    Apply(Box<LargeEntry>),
    Search(Box<WatchSearch>),
    Answer(Box<AnswerBatch>),
}

impl LongJob {
    /// Does the work, and returns the input that tells the replica.
    pub fn carry_out(self) -> Input {
        match self {
            LongJob::Apply(entry) => entry.carry_out(),
            LongJob::Search(search) => search.carry_out(),
            LongJob::Answer(batch) => batch.carry_out(|_| true),
        }
    }
}

/// The work that a turn results in. `take_outputs` fills it, and callers reuse one value to keep its buffers.
#[derive(Debug, Default)]
pub struct Outputs {
    /// At most one write per turn, in the order of its numbers.
    pub write: Option<WriteBatch>,
    /// Messages to peers. All may be sent at once, because the core holds replies back until they are true (contract
    /// 3).
    pub send: Sends,
    pub fetch: Vec<Fetch>,
    /// Work on snapshot files, in this order.
    pub snapshots: Vec<SnapshotJob>,
    /// Work for other threads, in any order.
    pub long_jobs: Vec<LongJob>,
    /// Values that nothing needs any more, and that may take long to free.
    pub garbage: Vec<Box<dyn Any + Send>>,
    /// Work for the user's program, in this order.
    pub calls: Vec<ProgramJob>,
    /// A request for the state of the program, for another node.
    pub program_fetch: Option<ProgramFetch>,
    /// A new report about this node's copy of the program, for the other nodes.
    pub program_report: Option<ProgramReport>,
    /// This node has begun to hand over because it is slow, or no longer reports that (R154).
    pub slowness: Option<Option<Slowness>>,
    /// A request to the witness. Every request is answered by exactly one `Input::WitnessAnswered` (R142).
    pub witness: Option<WitnessRequest>,
    pub answers: Vec<(ClientId, Response)>,
    pub changes: Vec<(ChangeTicket, ChangeOutcome)>,
    /// Events of this turn, for logs and stories.
    pub events: Vec<Event>,
    /// Whether the replica has more work that needs no new input. The caller should begin the next turn soon.
    pub more: bool,
    /// The fault that has stopped the replica. It ignores all further inputs, and the node must stop (R6, R60).
    pub fatal: Option<Fault>,
}

/// Messages to peers, with the records that they name. The envelopes stay where the core has built them, and the
/// records are in a list of their own. Both are joined only when they are sent, so that no message is moved more often
/// than needed.
#[derive(Debug, Default)]
pub struct Sends {
    /// Messages whose bytes had to be read first; they leave before the others.
    pub(crate) complete: Vec<PeerMessage>,
    pub(crate) envelopes: Vec<Envelope>,
    /// The records for some of the envelopes, in the order of these envelopes.
    pub(crate) attached: Vec<Attached>,
}

#[derive(Debug)]
pub(crate) struct Attached {
    /// Position of the envelope.
    pub(crate) at: usize,
    pub(crate) records: Vec<Bytes>,
    pub(crate) bulk: bool,
}

impl Sends {
    /// Passes all messages to `send`, in the order in which they must leave.
    pub fn drain_to(&mut self, mut send: impl FnMut(PeerMessage)) {
        if !self.complete.is_empty() {
            self.complete.drain(..).for_each(&mut send);
        }
        if self.envelopes.is_empty() {
            return;
        }
        let mut attached = self.attached.iter_mut().peekable();
        for (at, envelope) in self.envelopes.drain(..).enumerate() {
            let (records, bulk) = match attached.next_if(|attached| attached.at == at) {
                Some(Attached { records, bulk, .. }) => (mem::take(records), *bulk),
                None => (Vec::new(), false),
            };
            send(PeerMessage { envelope, records, bulk, note: None });
        }
        self.attached.clear();
    }

    /// Moves everything into `out`, which is empty.
    pub(crate) fn move_to(&mut self, out: &mut Sends) {
        move_all(&mut self.complete, &mut out.complete);
        move_all(&mut self.envelopes, &mut out.envelopes);
        move_all(&mut self.attached, &mut out.attached);
    }

    fn clear(&mut self) {
        self.complete.clear();
        self.envelopes.clear();
        self.attached.clear();
    }
}

impl Outputs {
    /// Empties everything and keeps the buffers.
    pub(crate) fn clear(&mut self) {
        self.write = None;
        self.send.clear();
        self.fetch.clear();
        self.snapshots.clear();
        self.long_jobs.clear();
        self.garbage.clear();
        self.calls.clear();
        self.program_fetch = None;
        self.program_report = None;
        self.slowness = None;
        self.witness = None;
        self.answers.clear();
        self.changes.clear();
        self.events.clear();
        self.more = false;
        self.fatal = None;
    }
}

/// Moves all of `from` into `to`, which is empty, by exchanging their buffers. In most turns, most lists are empty.
#[inline]
pub(crate) fn move_all<T>(from: &mut Vec<T>, to: &mut Vec<T>) {
    if !from.is_empty() {
        mem::swap(from, to);
    }
}
