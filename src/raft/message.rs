//! Messages between nodes, as consensus sees them: entries without their payloads, which are sent with the message.
//!
//! Every reply names what it answers (R8), so duplicates, reordering and messages from before a restart are harmless.

use core::fmt;

use serde::{Deserialize, Serialize};

use super::entries_meta::EntriesMeta;
use super::names::map_nodes;
use super::snapshot::{SnapshotId, SnapshotMeta};
use super::types::{Index, LogId, NodeId, StorageId, Term};

/// A message with its addressing (R9). The transport has checked the cluster before it builds this.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Envelope {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// The storage id of the receiver in the sender's configuration; zero if the sender knows none. A receiver with
    /// another storage id drops the message (R65).
    pub to_storage: StorageId,
    /// The sender's own term, even if the message requests a promise for the next one (R7).
    pub term: Term,
    /// The content.
    pub message: Message,
}

/// Everything that nodes say to each other about consensus.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Message {
    /// A candidate asks for a vote.
    Vote(VoteRequest),
    /// The answer to `Vote`.
    VoteReply(VoteReply),
    /// A leader sends entries.
    Append(Append),
    /// The answer to `Append`.
    AppendReply(AppendReply),
    /// A leader shows that it is alive.
    Heartbeat(Heartbeat),
    /// The answer to `Heartbeat`.
    HeartbeatReply(HeartbeatReply),
    /// A leader tells its successor to campaign.
    TimeoutNow(TimeoutNow),
    /// A follower asks for a read index.
    ReadIndex(ReadIndex),
    /// The answer to `ReadIndex`.
    ReadIndexReply(ReadIndexReply),
    /// A follower reports that it has lost entries.
    EntriesLost(EntriesLost),
    /// The answer to `EntriesLost`.
    EntriesLostReply(EntriesLostReply),
    /// A leader sends a chunk of a snapshot.
    Snapshot(Snapshot),
    /// The answer to `Snapshot`.
    SnapshotReply(SnapshotReply),
}

/// A request for a vote, or with `pre` for the promise of one (§5.2, thesis 9.6).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct VoteRequest {
    /// Whether this is a pre-vote, which changes neither term nor vote of the receiver.
    pub pre: bool,
    /// The term the candidate campaigns for: its own term, or with `pre` the next one.
    pub asked: Term,
    /// The candidate's last entry.
    pub last: LogId,
    /// Set in a leadership transfer: voters may elect this candidate although they hear the leader (R20, R104).
    pub force: bool,
    /// Random number of the campaign, which replies return. So a vote that was granted before the candidate crashed
    /// cannot count in its next campaign (R15).
    pub nonce: u64,
}

/// A vote or a promise, or its refusal.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct VoteReply {
    /// As in the request.
    pub pre: bool,
    /// As in the request.
    pub asked: Term,
    /// As in the request.
    pub nonce: u64,
    /// None when granted.
    pub refused: Option<VoteRefusal>,
}

/// Why a vote was not given. `N` identifies nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum VoteRefusal<N = NodeId> {
    /// The asked term is below the voter's own.
    StaleTerm,
    /// The voter's log ends later (R16).
    LogBehind {
        /// The voter's last entry.
        mine: LogId,
    },
    /// The voter has already given its vote of this term to another candidate.
    AlreadyVoted {
        /// That candidate.
        to: N,
    },
    /// The voter knows a leader of this term.
    LeaderKnown {
        /// That leader.
        leader: N,
    },
    /// The voter heard from a leader less than an election timeout ago (R20).
    LeaderAlive {
        /// That leader.
        leader: N,
    },
    /// With lease reads: less than an election timeout ago, the voter has started or has heard a leader of an earlier
    /// term. So it may have promised to elect no other leader (R21).
    #[serde(rename = "may-be-bound")]
    LeaseMayHold,
    /// The voter's log was damaged and is being repaired (R64).
    Recovering,
}

map_nodes!(
    VoteRefusal: StaleTerm, LogBehind { mine }, AlreadyVoted { to @node }, LeaderKnown { leader @node },
    LeaderAlive { leader @node }, LeaseMayHold, Recovering
);

/// Entries to append after `prev` (§5.3). An append without entries is a probe, or only brings the commit index.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Append {
    /// The entry before the first one, which the receiver's log must hold.
    pub prev: LogId,
    /// Terms and lengths of the entries. The caller sends their bytes beside this value.
    pub entries: EntriesMeta,
    /// The leader's commit index. The receiver commits no more than what this message proves (R32).
    pub commit: Index,
    /// The progress epoch in which the leader has sent this; the reply returns it (R36, R78).
    pub epoch: u32,
    /// This append only brings the commit index to a peer that has acknowledged everything before. The peer answers
    /// only if its log differs, since an acknowledgement would tell the leader nothing new. If this append is lost, the
    /// reply to the next heartbeat shows it (R40).
    pub commit_only: bool,
}

/// A follower's answer to an append.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AppendReply {
    /// As in the append.
    pub epoch: u32,
    /// Whether the logs agree.
    pub outcome: AppendOutcome,
}

/// What a follower has done with an append.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum AppendOutcome {
    /// Everything up to here is durable and equal to the leader's log: exactly `prev + entries` (R32).
    Ack {
        /// The last entry that is acknowledged.
        index: Index,
    },
    /// `rejected` is the refused `prev`; `hint` is where the logs may still agree (R34).
    Reject {
        /// The index of `prev` in the append.
        rejected: Index,
        /// An entry of the follower's log.
        hint: LogId,
    },
}

/// Keeps followers from campaigning, and carries the commit index and read rounds (R40, R93).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Heartbeat {
    /// The leader's commit index, even beyond the follower's log, so that the follower knows how far it lags. The
    /// follower commits only what matches the leader's log (R40).
    pub commit: Index,
    /// Newest read round of the leader in this term; zero when there was none (R94).
    pub read_seq: u64,
    /// The progress epoch in which the leader has sent this; the reply returns it (R78).
    pub epoch: u32,
    /// Number of the newest `TimeoutNow` that the leader has cancelled in this term, because it has given up the
    /// transfer. All earlier ones are cancelled, too (R104).
    pub timeout_now_cancelled: u32,
}

/// Shows that a follower still accepts its leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct HeartbeatReply {
    /// As in the heartbeat.
    pub read_seq: u64,
    /// As in the heartbeat.
    pub epoch: u32,
    /// The follower's last index; a hint only (R45).
    pub last: Index,
    /// The follower's commit index after this heartbeat. If it is behind, the follower has missed an update, or has
    /// restarted and accepts no commit index until an append proves its log (R40).
    pub commit: Index,
}

/// Tells the target of a leadership transfer to campaign at once (R104).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TimeoutNow {
    /// The leader's last entry. A target whose log does not end with it ignores the message.
    pub last: LogId,
    /// Number of this `TimeoutNow` in its term, from 1 on. The leader cancels it by this number if it gives up the
    /// transfer.
    pub order: u32,
}

/// A follower asks the leader for a read index (R97).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ReadIndex {
    /// The follower's label for this request, which the reply returns.
    pub request: u64,
}

/// The index that a follower must have applied before it answers its reads (R97).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ReadIndexReply {
    /// As in the request.
    pub request: u64,
    /// None if the receiver of the request cannot confirm that it leads.
    pub index: Option<Index>,
}

/// A node that has lost entries tells the leader that its earlier acknowledgements no longer count (R66).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct EntriesLost {
    /// Random number that names this recovery of the sender.
    pub incarnation: u64,
}

/// Tells a node that has lost entries how far it must catch up (R66).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct EntriesLostReply {
    /// As in `EntriesLost`.
    pub incarnation: u64,
    /// Where the leader's log ended when it first received this `EntriesLost`.
    pub end: Index,
}

/// A chunk of the snapshot that takes the place of compacted entries (§7, R88). Its bytes travel beside this value,
/// like the records of an append.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Snapshot {
    /// The snapshot to which the chunk belongs.
    pub meta: SnapshotMeta,
    /// Where in the file the chunk begins, in bytes.
    pub offset: u64,
    /// Bytes of the chunk, at least one.
    pub length: u32,
    /// The progress epoch in which the leader has sent this; the reply returns it (R36, R78).
    pub epoch: u32,
}

/// A follower's answer to a chunk of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SnapshotReply {
    /// The snapshot to which the chunk belongs.
    pub snapshot: SnapshotId,
    /// Offset of the chunk that this answers.
    pub offset: u64,
    /// As in the chunk.
    pub epoch: u32,
    /// How far the follower has got.
    pub outcome: SnapshotOutcome,
}

/// How far a follower has got with a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SnapshotOutcome {
    /// The receiver holds the file up to this offset, and waits for the chunk that begins there. If the offset is the
    /// size of the file, the receiver holds all of it.
    Next {
        /// A position in the file, in bytes.
        offset: u64,
    },
    /// Everything up to here is durable and equal to the leader's log: what the snapshot proves, or the receiver's
    /// commit index when that is greater (R86).
    Installed {
        /// The last entry that is acknowledged.
        index: Index,
    },
    /// The receiver could not store or install it.
    Failed,
}

impl fmt::Display for Envelope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} t{} → {} {}", self.from, self.term, self.to, self.message)
    }
}

impl Message {
    /// The text of this message with names of nodes in place of their ids.
    pub fn told(&self, name: impl Fn(NodeId) -> String) -> String {
        match self {
            Message::VoteReply(VoteReply { pre, asked, refused: Some(reason), .. }) => {
                refusal(*pre, *asked, reason.map_nodes(name))
            }
            _ => self.to_string(),
        }
    }
}

fn refusal(pre: bool, asked: Term, reason: impl fmt::Display) -> String {
    format!("{}Refuse asked={asked}: {reason}", if pre { "PreVote" } else { "Vote" })
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Message::Vote(vote) => {
                let (word, force) = (if vote.pre { "PreVote" } else { "Vote" }, if vote.force { " force" } else { "" });
                write!(f, "{word} asked={} last={}{force}", vote.asked, vote.last)
            }
            Message::VoteReply(reply) => match reply.refused {
                None => write!(f, "{}Grant asked={}", if reply.pre { "PreVote" } else { "Vote" }, reply.asked),
                Some(reason) => f.write_str(&refusal(reply.pre, reply.asked, reason)),
            },
            Message::Append(append) => {
                write!(f, "Append base={} {} commit={}", append.prev, append.entries, append.commit)
            }
            Message::AppendReply(reply) => match reply.outcome {
                AppendOutcome::Ack { index } => write!(f, "AppendAck {index}"),
                AppendOutcome::Reject { rejected, hint } => write!(f, "AppendReject {rejected} hint={hint}"),
            },
            Message::Heartbeat(beat) => {
                write!(f, "Heartbeat commit={} read={}", beat.commit, beat.read_seq)?;
                if beat.timeout_now_cancelled > 0 { write!(f, " void={}", beat.timeout_now_cancelled) } else { Ok(()) }
            }
            Message::HeartbeatReply(reply) => write!(f, "HeartbeatReply last={} read={}", reply.last, reply.read_seq),
            Message::TimeoutNow(order) => write!(f, "TimeoutNow last={}", order.last),
            Message::Snapshot(chunk) => {
                let end = chunk.offset + u64::from(chunk.length);
                write!(f, "Snapshot {} bytes {}..{end}", chunk.meta.id(), chunk.offset)
            }
            Message::SnapshotReply(reply) => match reply.outcome {
                SnapshotOutcome::Next { offset } => write!(f, "SnapshotNext {} from {offset}", reply.snapshot),
                SnapshotOutcome::Installed { index } => write!(f, "SnapshotAck {} at {index}", reply.snapshot),
                SnapshotOutcome::Failed => write!(f, "SnapshotFail {}", reply.snapshot),
            },
            Message::ReadIndex(read) => write!(f, "ReadIndex #{}", read.request),
            Message::ReadIndexReply(reply) => match reply.index {
                Some(index) => write!(f, "ReadIndexReply #{} index={index}", reply.request),
                None => write!(f, "ReadIndexReply #{} refused", reply.request),
            },
            Message::EntriesLost(_) => f.write_str("Hello"),
            Message::EntriesLostReply(reply) => write!(f, "HelloReply end={}", reply.end),
        }
    }
}
