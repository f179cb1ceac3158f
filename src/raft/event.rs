//! Events of a node: one typed value per transition, with its cause and a sentence that describes it.
//!
//! Scripts in `tests/scripts/`, logs of nodes, and commands that read data directories show these same sentences.
//! Programs use the fields, which stories and files of events also contain. Text logs and old stories contain only the
//! sentences, and `src/story/sentences.rs` reads them. If you change a sentence, add a row with the new wording
//! there, and keep the old row.

use core::fmt::{self, Display};
use core::time::Duration;
use std::borrow::Cow;

use serde::{Deserialize, Serialize};

use super::catch_up::CATCH_UP_ROUNDS_MAX;
use super::config::MemberSets;
use super::effects::Fault;
use super::message::VoteRefusal;
use super::names::map_nodes;
use super::snapshot::SnapshotId;
use super::types::{Index, LogId, NodeId, Role, Term};

/// Lists each event once: its name for scripts and JSON, and its fields. `@` marks fields that identify nodes, as in
/// `map_nodes!` (`names.rs`).
macro_rules! events {
    ($(
        $(#[$about:meta])* $event:ident = $name:literal
            $({ $($(#[$fact:meta])* $field:ident: $(@$nodes:ident)? $type:ty),* $(,)? })?,
    )*) => {
        /// An event of consensus. `N` identifies nodes: by ids in consensus, by names outside (`map_nodes`).
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        pub enum Event<N = NodeId> {
            $($(#[$about])* #[serde(rename = $name)] $event $({ $($(#[$fact])* $field: $type,)* })?,)*
        }

        impl Event<NodeId> {
            /// Every word that `name` returns.
            pub const NAMES: &'static [&'static str] = &[$($name,)*];
        }

        impl<N> Event<N> {
            /// A stable kebab-case word for scripts and JSON.
            pub fn name(&self) -> &'static str {
                match self {
                    $(Event::$event { .. } => $name,)*
                }
            }
        }

        map_nodes!(Event: $($event $({ $($field $(@$nodes)?),* })?),*);
    };
}

events! {
    /// This node asks whether it would win an election (R19).
    BecamePreCandidate = "became-pre-candidate" {
        /// The term that it keeps until a quorum agrees.
        term: Term,
        /// Why it campaigns.
        reason: CampaignCause,
    },
    /// This node has raised its term, and asks for votes.
    BecameCandidate = "became-candidate" {
        /// The new term.
        term: Term,
        /// Why it campaigns.
        reason: CampaignCause,
    },
    /// This node has won an election.
    BecameLeader = "became-leader" {
        /// The term that it leads.
        term: Term,
        /// Number of votes that it got.
        votes: usize,
    },
    /// This node has become a follower, or has followed into a later term.
    BecameFollower = "became-follower" {
        /// Its term from now on.
        term: Term,
        /// The leader of that term, if it is known.
        leader: @option Option<N>,
        /// Why it follows.
        reason: @nodes StepDownCause<N>,
    },
    /// A follower has learned who leads its term.
    LeaderKnown = "leader-known" {
        /// The follower's term.
        term: Term,
        /// The leader.
        leader: @node N,
    },
    /// This node has given its vote, or promised it.
    VoteGranted = "vote-granted" {
        /// Whether it is only a promise.
        pre: bool,
        /// The candidate.
        to: @node N,
        /// The term of the campaign.
        asked: Term,
    },
    /// This node has refused its vote, or the promise of it.
    VoteRefused = "vote-refused" {
        /// Whether the candidate asked only for a promise.
        pre: bool,
        /// The candidate.
        to: @node N,
        /// The term of the campaign.
        asked: Term,
        /// Why it has refused.
        reason: @nodes VoteRefusal<N>,
    },
    /// More entries are known to be committed.
    CommitAdvanced = "commit-advanced" {
        /// The last of them.
        to: LogId,
    },
    /// Entries that differ from the leader's were removed.
    Truncated = "truncated" {
        /// The first of them.
        from: Index,
        /// The leader.
        by_leader: @node N,
    },
    /// As leader: the way of sending to a peer has changed.
    PeerState = "peer-state" {
        /// The peer.
        peer: @node N,
        /// `PeerState::word` of the state before.
        from: Cow<'static, str>,
        /// The same of the new state.
        to: Cow<'static, str>,
        /// The cause, in words.
        reason: Cow<'static, str>,
    },
    /// Another configuration is in force.
    ConfigEffective = "config-effective" {
        /// Its entry.
        at: Index,
        /// Its voters and learners.
        config: @nodes MemberSets<N>,
    },
    /// A configuration was truncated, so an earlier one is in force again (R74).
    ConfigRolledBack = "config-rolled-back" {
        /// The entry of the earlier one.
        to: Index,
    },
    /// This node is no member of the committed configuration at `at` (R77).
    Removed = "removed" {
        /// The entry of that configuration.
        at: Index,
    },
    /// As leader: a removed peer gets no more messages, because it knows of its removal or has not answered in time
    /// (R77).
    RemovalNoticeEnded = "goodbye-ended" {
        /// The removed peer.
        peer: @node N,
        /// Whether it has learned of its removal.
        knows: bool,
    },
    /// As leader: a learner may become a voter (R75).
    LearnerReady = "learner-ready" {
        /// The learner.
        learner: @node N,
        /// Number of rounds that it needed to catch up.
        rounds: u32,
        /// Duration of the last round.
        #[serde(rename = "took_ms", with = "millis")]
        took: Duration,
    },
    /// As leader: no round was short enough; the learner is not promoted for now (R75).
    LearnerTooSlow = "learner-too-slow" {
        /// The learner.
        learner: @node N,
    },
    /// This leader has begun to transfer its leadership.
    TransferStarted = "transfer-started" {
        /// The target.
        to: @node N,
    },
    /// A transfer of leadership is over.
    TransferEnded = "transfer-ended" {
        /// The target.
        to: @node N,
        /// How it has ended, in words.
        reason: Cow<'static, str>,
    },
    /// The node's own state up to `last` is in a durable snapshot.
    SnapshotTaken = "snapshot-taken" {
        /// The last entry that the snapshot covers.
        last: LogId,
    },
    /// The disk is nearly full: new entries are refused until there is room.
    DiskLow = "disk-low",
    /// There is room on the disk again.
    DiskRoom = "disk-room",
    /// A snapshot could not be taken, stored, read or installed; it will be tried again.
    SnapshotFailed = "snapshot-failed" {
        /// The error, in words.
        reason: String,
    },
    /// A leader began to send a snapshot.
    SnapshotOffered = "snapshot-offered" {
        /// The leader.
        from: @node N,
        /// The snapshot.
        snapshot: SnapshotId,
    },
    /// A leader's snapshot has replaced the log.
    SnapshotInstalled = "snapshot-installed" {
        /// The last entry that the snapshot covers.
        last: LogId,
        /// The leader.
        from: @node N,
    },
    /// Entries up to `upto` were dropped, since a snapshot covers them.
    Compacted = "compacted" {
        /// The last dropped entry.
        upto: Index,
    },
    /// A message was ignored.
    MessageDropped = "message-dropped" {
        /// Its sender.
        from: @node N,
        /// Why, in words.
        reason: Cow<'static, str>,
    },
    /// As leader: the log no longer keeps entries for a peer that catches up after a snapshot. The peer needs another
    /// snapshot (R124).
    PeerLeftBehind = "peer-left-behind" {
        /// The peer.
        peer: @node N,
        /// Why, in words.
        reason: Cow<'static, str>,
    },
    /// This node's log was damaged, and now ends with `last` (R64).
    RecoveryStarted = "recovery-started" {
        /// The last entry that is left.
        last: LogId,
    },
    /// This node has all entries up to `at` again, and votes again (R64).
    RecoveryEnded = "recovery-ended" {
        /// The entry up to which it had to catch up.
        at: Index,
    },
    /// A peer has reported that it has lost entries. Its earlier acknowledgements no longer count (R66).
    PeerRecovers = "peer-recovers" {
        /// The peer.
        peer: @node N,
    },
    /// A peer no longer has all entries up to `acknowledged`, although it has acknowledged them. It has not noticed the
    /// loss itself (R120).
    PeerRegressed = "peer-regressed" {
        /// The peer.
        peer: @node N,
        /// The last entry that it had acknowledged.
        acknowledged: Index,
    },
    /// The leader has reported that this node has lost entries that it had acknowledged. Its log ends with `last`
    /// (R120).
    EntriesLost = "entries-lost" {
        /// The last entry that is left.
        last: LogId,
        /// The leader.
        leader: @node N,
    },
    /// This node has given up its copy of the user's program at this call.
    ProgramStuck = "program-stuck" {
        /// The entry of the call.
        call: Index,
        /// What the program did, in words.
        reason: String,
    },
    /// All copies skip this call (R138).
    CallSkipped = "call-skipped" {
        /// The entry of the call.
        call: Index,
        /// What the program did, in words.
        reason: String,
    },
    /// From now on, all copies interpret calls by this version (R140).
    CallVersion = "call-version" {
        /// The new version of calls.
        version: u32,
    },
    /// The copies of two nodes have answered a call differently (R139).
    AnswersDiffer = "answers-differ" {
        /// The entry of the call.
        call: Index,
        /// The answer of this node's copy.
        here: String,
        /// The other node.
        peer: @node N,
        /// The answer of that node's copy.
        there: String,
    },
    /// This node's copy of the user's program answers nothing until it has the state of another copy (R139).
    ProgramCopyExcluded = "program-kept-out" {
        /// Why its state is wrong or lost, in words.
        reason: String,
    },
    /// This node's copy now has the state of another copy, with all calls up to `at`, and answers again.
    ProgramCopyRepaired = "program-mended" {
        /// The last entry whose call the state contains.
        at: Index,
    },
    /// This node could not get the state of another copy.
    ProgramCopyNotRepaired = "program-not-mended" {
        /// Why, in words.
        reason: String,
    },
    /// This leader goes on without the other voter: the witness names this node (R143).
    WentOnAlone = "went-on-alone" {
        /// The leader's term.
        term: Term,
    },
    /// This node cannot go on alone, because the witness names the other voter (R142).
    WitnessOwned = "witness-owned" {
        /// The other voter.
        owner: @node N,
        /// The term that the witness holds.
        term: Term,
    },
    /// Both voters have everything up to `last`, so either can go on without the other again (R144).
    WitnessReleased = "witness-released" {
        /// The entry that the witness lists.
        last: LogId,
    },
    /// The witness was put back to an older state, and is not used (R146).
    WitnessOutdated = "witness-outdated" {
        /// The version that the witness holds.
        version: u64,
        /// The highest version that this node has seen.
        known: u64,
    },
    /// The witness answers, but this node must not use it. `reason` completes "the witness …".
    WitnessRefused = "witness-refused" {
        /// The defect, in words.
        reason: String,
    },
    /// The core has stopped for good (R6, R60).
    Stopped = "stopped" {
        /// The fault.
        reason: Fault,
    },
}

/// Why a node campaigns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CampaignCause {
    /// The election timeout passed without leader contact (§5.2).
    ElectionTimeout {
        /// How long the node has waited.
        #[serde(rename = "after_ms", with = "millis")]
        after: Duration,
    },
    /// The leader's process has ended, so the node does not wait for it.
    LeaderGone,
    /// A quorum promised its votes (thesis 9.6).
    PreVotesWon,
    /// The leader has sent `TimeoutNow` to transfer its leadership to this node (R104).
    Transfer,
    /// A script or a test has requested the campaign.
    Asked,
}

/// Why a node has become a follower.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StepDownCause<N = NodeId> {
    /// A message had a higher term (§5.1).
    HigherTerm {
        /// The sender of that message.
        from: N,
    },
    /// Another node leads this term.
    LeaderFound {
        /// That node.
        leader: N,
    },
    /// The target of a transfer has started its campaign (R105).
    HandedOver {
        /// The target of the transfer.
        to: N,
    },
    /// No quorum was heard within the election timeout (R22).
    NoQuorum,
    /// The candidate can no longer win its campaign.
    VotesLost,
    /// In the committed configuration, this node is no longer a voter (R76).
    #[serde(rename = "voted-out")]
    NoLongerVoter,
    /// The leader's disk has completed no write for too long.
    DiskStall,
}

map_nodes!(
    StepDownCause: HigherTerm { from @node }, LeaderFound { leader @node }, HandedOver { to @node }, NoQuorum,
    VotesLost, NoLongerVoter, DiskStall
);

/// Durations in fields are whole milliseconds.
mod millis {
    use core::time::Duration;

    use serde::{Deserialize as _, Deserializer, Serializer};

    pub fn serialize<S: Serializer>(span: &Duration, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u64(u64::try_from(span.as_millis()).unwrap_or(u64::MAX))
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Duration, D::Error> {
        u64::deserialize(deserializer).map(Duration::from_millis)
    }
}

/// `{:#}` leaves out the exact election timeout, and the cause of a campaign that a script has requested. So the same
/// sentence can describe several nodes.
impl<N: Display> Display for Event<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Event::BecamePreCandidate { term, reason } => {
                write!(f, "became pre-candidate in term {term}")?;
                reason.fmt_suffix(f)
            }
            Event::BecameCandidate { term, reason } => {
                write!(f, "became candidate in term {term}")?;
                reason.fmt_suffix(f)
            }
            Event::BecameLeader { term, votes: 1 } => write!(f, "became leader in term {term} with 1 vote"),
            Event::BecameLeader { term, votes } => write!(f, "became leader in term {term} with {votes} votes"),
            Event::BecameFollower { term, leader: Some(leader), reason } => {
                write!(f, "became follower of {leader} in term {term} because {reason}")
            }
            Event::BecameFollower { term, leader: None, reason } => {
                write!(f, "became follower in term {term} because {reason}")
            }
            Event::LeaderKnown { term, leader } => write!(f, "follows {leader} in term {term}"),
            Event::VoteGranted { pre, to, asked } => write!(f, "granted {} to {to} for term {asked}", vote_word(*pre)),
            Event::VoteRefused { pre, to, asked, reason } => {
                write!(f, "refused {} to {to} for term {asked}: {reason}", vote_word(*pre))
            }
            Event::CommitAdvanced { to } => write!(f, "committed up to {to}"),
            Event::Truncated { from, by_leader } => write!(f, "truncated from {from} by leader {by_leader}"),
            Event::PeerState { peer, from, to, reason } => write!(f, "peer {peer}: {from} to {to}, {reason}"),
            Event::ConfigEffective { at, config } => write!(f, "configuration at {at} in force: {config}"),
            Event::ConfigRolledBack { to } => write!(f, "configuration rolled back to the one at {to}"),
            Event::Removed { at } => write!(f, "was removed by the configuration at {at}"),
            Event::RemovalNoticeEnded { peer, knows: true } => write!(f, "removed peer {peer} knows of it"),
            Event::RemovalNoticeEnded { peer, knows: false } => write!(f, "removed peer {peer} did not answer in time"),
            Event::LearnerReady { learner, rounds, took } => {
                write!(f, "learner {learner} has caught up in round {rounds}, which took {} ms", took.as_millis())
            }
            Event::LearnerTooSlow { learner } => {
                write!(f, "learner {learner} is too slow: {CATCH_UP_ROUNDS_MAX} rounds took too long")
            }
            Event::TransferStarted { to } => write!(f, "started to transfer leadership to {to}"),
            Event::TransferEnded { to, reason } => write!(f, "transfer of leadership to {to} ended: {reason}"),
            Event::SnapshotTaken { last } => write!(f, "took a snapshot that ends at {last}"),
            Event::DiskLow => write!(f, "the disk is nearly full: no new entries"),
            Event::DiskRoom => write!(f, "there is room on the disk again"),
            Event::SnapshotFailed { reason } => write!(f, "snapshot failed: {reason}"),
            Event::SnapshotOffered { from, snapshot } => write!(f, "is sent snapshot {snapshot} by {from}"),
            Event::SnapshotInstalled { last, from } => {
                write!(f, "replaced its log by the snapshot of {from} that ends at {last}")
            }
            Event::Compacted { upto } => write!(f, "compacted its log up to {upto}"),
            Event::MessageDropped { from, reason } => write!(f, "dropped a message from {from}: {reason}"),
            Event::PeerLeftBehind { peer, reason } => {
                write!(f, "peer {peer} is left behind and needs another snapshot: {reason}")
            }
            Event::RecoveryStarted { last } => {
                write!(f, "log was damaged and ends with {last}; no vote until it is repaired")
            }
            Event::RecoveryEnded { at } => write!(f, "log is repaired up to {at}; votes again"),
            Event::PeerRecovers { peer } => {
                write!(f, "peer {peer} has lost entries; its acknowledgements no longer count")
            }
            Event::PeerRegressed { peer, acknowledged } => {
                write!(f, "ALARM: peer {peer} acknowledged {acknowledged} and has lost entries; they are sent again")
            }
            Event::EntriesLost { last, leader } => {
                write!(f, "ALARM: {leader} says that entries after {last} are lost; no vote until they are back")
            }
            Event::Stopped { reason } => write!(f, "stopped: {reason}"),
            _ => self.fmt_program(f),
        }
    }
}

impl<N: Display> Event<N> {
    /// The sentences about the user's program.
    fn fmt_program(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Event::ProgramStuck { call, reason } => write!(f, "the program does not get beyond call {call}: {reason}"),
            Event::CallSkipped { call, reason } => write!(f, "call {call} is skipped on all nodes: {reason}"),
            Event::CallVersion { version } => write!(f, "calls are of version {version} from now on"),
            Event::AnswersDiffer { call, here, peer, there } => {
                write!(
                    f,
                    "the program of {peer} differs at call {call}: it answered {there}; here, the answer is {here}"
                )
            }
            Event::ProgramCopyExcluded { reason } => write!(f, "the program is kept out: {reason}"),
            Event::ProgramCopyRepaired { at } => {
                write!(f, "the program has the state of another node, up to call {at}")
            }
            Event::ProgramCopyNotRepaired { reason } => {
                write!(f, "the program cannot have the state of another node: {reason}")
            }
            _ => self.fmt_witness(f),
        }
    }

    /// The sentences about the witness of a pair of voters.
    fn fmt_witness(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Event::WentOnAlone { term } => write!(f, "goes on alone in term {term}: the witness names this node"),
            Event::WitnessOwned { owner, term } => {
                write!(f, "cannot go on alone: the witness names {owner}, which has led term {term}")
            }
            Event::WitnessReleased { last } => {
                write!(f, "lets either voter go on alone again: both have everything up to {last}")
            }
            Event::WitnessOutdated { version, known } => {
                write!(f, "the witness is at version {version}, but was at {known}: it was put back, and is not used")
            }
            Event::WitnessRefused { reason } => write!(f, "does not use the witness: it {reason}"),
            _ => unreachable!("all others have their sentence in `fmt`"),
        }
    }
}

fn vote_word(pre: bool) -> &'static str {
    if pre { "pre-vote" } else { "vote" }
}

impl CampaignCause {
    fn fmt_suffix(self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CampaignCause::Asked if f.alternate() => Ok(()),
            CampaignCause::ElectionTimeout { .. } if f.alternate() => {
                f.write_str(" because its election timeout passed")
            }
            _ => write!(f, " because {self}"),
        }
    }
}

impl Display for CampaignCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CampaignCause::ElectionTimeout { after } => {
                write!(f, "its election timeout ({} ms) passed", after.as_millis())
            }
            CampaignCause::LeaderGone => f.write_str("the leader's process is gone"),
            CampaignCause::PreVotesWon => f.write_str("a quorum promised its votes"),
            CampaignCause::Transfer => f.write_str("the leader handed over"),
            CampaignCause::Asked => f.write_str("it was told to"),
        }
    }
}

impl<N: Display> Display for StepDownCause<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StepDownCause::HigherTerm { from } => write!(f, "{from} is in a higher term"),
            StepDownCause::LeaderFound { leader } => write!(f, "{leader} leads it"),
            StepDownCause::HandedOver { to } => write!(f, "it has handed over to {to}"),
            StepDownCause::NoQuorum => f.write_str("no quorum was heard within the election timeout"),
            StepDownCause::VotesLost => f.write_str("too many votes were refused"),
            StepDownCause::NoLongerVoter => f.write_str("it has no vote any more"),
            StepDownCause::DiskStall => f.write_str("its disk does not answer"),
        }
    }
}

impl<N: Display> Display for VoteRefusal<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            VoteRefusal::StaleTerm => f.write_str("the asked term is behind"),
            VoteRefusal::LogBehind { mine } => write!(f, "own log ends later, at {mine}"),
            VoteRefusal::AlreadyVoted { to } => write!(f, "already voted for {to}"),
            VoteRefusal::LeaderKnown { leader } => write!(f, "{leader} leads this term"),
            VoteRefusal::LeaderAlive { leader } => write!(f, "{leader} was heard less than an election timeout ago"),
            VoteRefusal::Recovering => f.write_str("own log is being repaired"),
            VoteRefusal::LeaseMayHold => f.write_str("a promise to another leader may still hold"),
        }
    }
}

impl Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fault::Disk { what } => write!(f, "the disk failed: {what}"),
            Fault::Invariant { what } => write!(f, "broken invariant: {what}"),
        }
    }
}

/// The word for a role in status lines. Events use the same words.
pub fn role_word(role: Role, learner: bool) -> &'static str {
    match role {
        Role::Follower if learner => "learner",
        Role::Follower => "follower",
        Role::PreCandidate => "pre-candidate",
        Role::Candidate => "candidate",
        Role::Leader => "leader",
    }
}

/// Whether events with this name may have text or answers of the user's program.
pub fn may_quote_program(name: &str) -> bool {
    name.starts_with("program-") || ["call-skipped", "snapshot-failed"].contains(&name)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_event_of_the_program_has_a_sentence_of_its_own() {
        let (call, at, text) = (Index(7), Index(7), || "x".to_owned());
        let events: [Event; 7] = [
            Event::ProgramStuck { call, reason: text() },
            Event::CallSkipped { call, reason: text() },
            Event::CallVersion { version: 7 },
            Event::AnswersDiffer { call, here: text(), peer: NodeId(2), there: text() },
            Event::ProgramCopyExcluded { reason: text() },
            Event::ProgramCopyRepaired { at },
            Event::ProgramCopyNotRepaired { reason: text() },
        ];
        let sentences: BTreeSet<String> = events.iter().map(ToString::to_string).collect();
        assert!(sentences.len() == events.len() && !sentences.contains(""), "{sentences:?}");
    }

    #[test]
    fn a_duration_is_in_milliseconds_and_comes_back() {
        let took = Duration::from_millis(499);
        let event = Event::LearnerReady { learner: "n4".to_owned(), rounds: 2, took };
        let text = serde_json::to_string(&event).expect("events are JSON");
        assert!(text.contains(r#""took_ms":499"#), "{text}");
        assert_eq!(serde_json::from_str::<Event<String>>(&text).expect("it was written just now"), event);
    }
}
