//! The work that a replica gives to this node's copy of the user's program.

use std::sync::Arc;

use bytes::Bytes;
use raftctl_kv::state_machine::ProgramState;
use raftctl_raft::Index;

/// A call for the program, the same on every node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProgramCall {
    /// The entry that holds it.
    pub index: Index,
    /// The clock of the leader that took it, in milliseconds since 1970. It never goes back.
    pub time_ms: u64,
    /// Seed from which every copy draws the same random numbers.
    pub seed: u64,
    /// The version by which all copies interpret the call (R140); zero if they have not agreed on one.
    pub version: u32,
    /// JSON without line breaks.
    pub call: Bytes,
}

/// Work for this node's copy of the program. The node does it in the order of the jobs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProgramJob {
    /// Begin with this state, or with none, and forget all earlier jobs.
    Load(Option<Arc<ProgramState>>),
    /// Run this call. The answer is an `Input::ProgramAnswered`, unless another `Load` comes first.
    Call(ProgramCall),
    /// Save the state after all earlier calls. The answer is exactly one `Input::ProgramSaved`, also if a `Load` or an
    /// `Exclude` comes first. The replica never asks for two at a time.
    Save,
    /// Do not run this call, which the program has not answered. There is no answer to this job.
    Skip(Index),
    /// Start the program again, and try the call again at which the node had given up.
    Retry,
    /// Stop the program, because its state is wrong or lost; the text says why. The node keeps the calls after this
    /// job, but runs none before an `Adopt` or a `Load`.
    Exclude(String),
    /// Begin with this state, which another copy has saved after the call `upto`, and run the calls after that one. This
    /// node's copy has saved no later state: the node forgets the calls before a saved state.
    Adopt { state: Arc<ProgramState>, upto: Index },
}
