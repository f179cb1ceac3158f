//! What the witness of two voters holds, and the requests to it. `witness.rs` decides about them.

use core::fmt;

use super::types::{LogId, NodeId, Term};

/// Distinguishes a witness object from all others, also from those at the same address (R151). It is random.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WitnessId(pub u64);

impl WitnessId {
    /// The id of an object from before entry version 13. A configuration with this id accepts any object.
    pub const NONE: WitnessId = WitnessId(0);

    /// In a configuration: the witness has listed committed entries that neither voter has. No object has this id.
    pub const VOID: WitnessId = WitnessId(u64::MAX);

    /// The id for a random number.
    pub fn drawn(random: u64) -> WitnessId {
        WitnessId(random.clamp(1, u64::MAX - 1))
    }

    /// Reads what `Display` writes.
    pub fn parse(text: &str) -> Option<WitnessId> {
        u64::from_str_radix(text, 16).ok().filter(|_| text.len() == 16).map(WitnessId)
    }
}

impl fmt::Display for WitnessId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// The owner of a witness that was closed. No member has this id, so earlier versions do not go on alone either.
const CLOSED: NodeId = NodeId(0);

/// What the witness holds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WitnessState {
    /// Distinguishes this object from others at the same address (R151).
    pub id: WitnessId,
    /// Rises by one with each write.
    pub version: u64,
    /// The term of the node that has written it.
    pub term: Term,
    /// The voter that may go on alone; none if both had everything that was committed when this was written.
    pub owner: Option<NodeId>,
    /// The last committed entry when the witness last lost its owner. Both voters had it.
    pub last: LogId,
    /// A committed entry that the owner has. Zero without an owner, and in an object without an id.
    pub owner_last: LogId,
}

impl WitnessState {
    /// Carries the request out on what the witness holds.
    pub fn carry_out(&mut self, request: WitnessRequest) -> WitnessAnswer {
        match request {
            WitnessRequest::Read => WitnessAnswer::Holds(*self),
            // The address may lead to another object than at the time of the read.
            WitnessRequest::Swap(next) if self.id != WitnessId::NONE && next.id != self.id => WitnessAnswer::Failed,
            WitnessRequest::Swap(next) if next.version == self.version + 1 => {
                *self = next;
                WitnessAnswer::Swapped
            }
            WitnessRequest::Swap(_) => WitnessAnswer::Failed,
        }
    }

    /// The newest committed entry that the witness lists. Only a node that has it may write to the witness (R142).
    pub fn listed(&self) -> LogId {
        self.last.max(self.owner_last)
    }

    /// The next state, with which no voter goes on alone any more: another cluster continues with the data (R153).
    pub fn closed(&self) -> WitnessState {
        WitnessState { version: self.version + 1, owner: Some(CLOSED), ..*self }
    }

    /// Whether the cluster was given up, so that no voter may use the witness (R153).
    pub fn is_closed(&self) -> bool {
        self.owner == Some(CLOSED)
    }
}

/// What the caller does with the witness.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum WitnessRequest {
    /// Reads the state.
    Read,
    /// Writes this state if the witness still holds the version before it.
    Swap(WitnessState),
}

impl WitnessRequest {
    /// What the witness held when it gave this answer, if the answer shows that.
    pub fn state_after(self, answer: WitnessAnswer) -> Option<WitnessState> {
        match (self, answer) {
            (_, WitnessAnswer::Holds(state)) | (WitnessRequest::Swap(state), WitnessAnswer::Swapped) => Some(state),
            _ => None,
        }
    }
}

/// The result of a `WitnessRequest`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum WitnessAnswer {
    /// The state that a read has found.
    Holds(WitnessState),
    /// The new state is written.
    Swapped,
    /// The witness holds another version, or the caller does not know whether it was written.
    Failed,
}

/// The highest version that a node has seen in one witness. It must survive a restart (R146).
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct WitnessSeen {
    /// Where the witness is.
    pub address: String,
    /// The id that the configuration had for the witness.
    pub id: WitnessId,
    /// The highest version that the node has seen there.
    pub version: u64,
}

impl WitnessSeen {
    /// The note that the witness at `address` has had `version`.
    pub fn new(address: &str, id: WitnessId, version: u64) -> WitnessSeen {
        WitnessSeen { address: address.to_owned(), id, version }
    }

    /// The highest version that was seen in this witness; zero if this value is about another one.
    pub fn version_of(&self, address: &str, id: WitnessId) -> u64 {
        if self.address == address && self.id == id { self.version } else { 0 }
    }

    /// What to remember after `state` was found in this witness; none if that is nothing new.
    pub fn after(&self, address: &str, id: WitnessId, state: &WitnessState) -> Option<WitnessSeen> {
        let is_named = id == WitnessId::NONE || id == state.id;
        (is_named && state.version > self.version_of(address, id)).then(|| WitnessSeen::new(address, id, state.version))
    }
}

/// Why a node does not use a witness that answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WitnessDefect {
    /// The address leads to another object than the one that the configuration names (R151).
    OtherObject,
    /// The node has seen this higher version: the object was restored from a copy (R146).
    Outdated {
        /// The highest version that the node has seen.
        known: u64,
    },
    /// The cluster was given up, and another one continues with its data (R153).
    Closed,
    /// The witness lists a committed entry that the node does not have: the node was restored from a copy, or a copy of
    /// the cluster writes to the witness (R142).
    EntryMissing(LogId),
    /// A leader has found that neither voter has that entry.
    EntriesLost,
}

impl fmt::Display for WitnessDefect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            WitnessDefect::OtherObject => f.write_str("is not the object that the cluster has created there"),
            WitnessDefect::Outdated { .. } => {
                f.write_str("is older than it was: it was restored, or this machine has a copy of it")
            }
            WitnessDefect::Closed => {
                f.write_str("was fenced by `raftctl recover`: another cluster has replaced this one")
            }
            WitnessDefect::EntriesLost => f.write_str("has listed committed entries that neither node has"),
            WitnessDefect::EntryMissing(entry) => {
                write!(f, "lists the committed entry {entry}, which this node does not have")
            }
        }
    }
}
