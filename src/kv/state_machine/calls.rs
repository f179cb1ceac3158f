//! Calls of the user's program: a deterministic program that each node runs beside its key-value map.
//!
//! A call is a log entry, like a write, and can belong to a session, so that it takes effect once. It does not change
//! the map. Each node gives it to its own copy of the program, and the copy answers. A snapshot holds the state of the
//! program, too.

use bytes::Bytes;
use rapidhash::v3::rapidhash_v3;

/// First entry version that has calls.
pub const ENTRY_VERSION_OF_CALLS: u16 = 8;

/// The seed for the random numbers that the program gets with the call in this entry. Every node computes the same
/// number, and no client can choose it. It has at most 52 bits, so a number in JavaScript can hold it.
pub fn seed_of_call(index: u64, term: u64) -> u64 {
    rapidhash_v3(&[index.to_le_bytes(), term.to_le_bytes()].concat()) >> 12
}

/// The answer of a program to a call or a read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProgramAnswer {
    /// The answer, in JSON.
    Done(Vec<u8>),
    /// The program gave an error, or printed something that is no answer.
    Failed(String),
    /// The leader decided to skip the call, because no copy of the program could finish it.
    Skipped(String),
}

/// A leader's decision about the copies of the program. Each node follows it from the entry on that holds it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProgramDecision {
    /// All copies skip the call in the entry with this index.
    Skip { call: u64, because: String },
    /// Digests of the answers that the leader's copy gave to these calls, in their order.
    Compare { answers: Vec<(u64, u32)> },
    /// From this entry on, all copies interpret calls by this version, which all of them understand.
    Version { version: u32 },
}

/// The state of a program after one log entry.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProgramState {
    /// The state as the program has saved it, in pieces of any size.
    pub saved: Vec<Bytes>,
    /// The leader's clock at the last call, in milliseconds since 1970 (`ProgramCall::time_ms`).
    pub time_ms: u64,
    /// Its newest answers with the index of each call, for clients that repeat a call.
    pub answers: Vec<(u64, ProgramAnswer)>,
    /// The version of calls in force; zero if the copies have never agreed on one.
    pub version: u32,
}

impl ProgramState {
    pub fn new(saved: Vec<Bytes>, time_ms: u64, answers: Vec<(u64, ProgramAnswer)>) -> ProgramState {
        ProgramState { saved, time_ms, answers, version: 0 }
    }

    /// The same state, with the version of calls in force.
    #[must_use]
    pub fn with_version(self, version: u32) -> ProgramState {
        ProgramState { version, ..self }
    }

    /// Bytes of the state and of the answers.
    pub fn bytes(&self) -> u64 {
        let saved: usize = self.saved.iter().map(Bytes::len).sum();
        let answers: usize = self.answers.iter().map(|(_, answer)| answer.bytes()).sum();
        (saved + answers) as u64
    }
}

impl ProgramAnswer {
    pub fn bytes(&self) -> usize {
        match self {
            ProgramAnswer::Done(answer) => answer.len(),
            ProgramAnswer::Failed(because) | ProgramAnswer::Skipped(because) => because.len(),
        }
    }

    /// Equal answers have the same digest on all nodes.
    pub fn digest(&self) -> u32 {
        let (kind, bytes) = match self {
            ProgramAnswer::Done(answer) => (1, &answer[..]),
            ProgramAnswer::Failed(because) => (2, because.as_bytes()),
            ProgramAnswer::Skipped(because) => (3, because.as_bytes()),
        };
        let hash = rapidhash_v3(bytes).wrapping_add(kind);
        (hash >> 32) as u32 ^ hash as u32
    }
}
