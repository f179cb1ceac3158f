//! The request for the story of a node: what has happened there. The answer is a text that `story::Part` reads.

use core::time::Duration;

/// The last record of a node that was read. Records are numbered from 1 in each process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StoryPlace {
    pub process: u64,
    pub number: u64,
}

/// Asks a node for its records after a place. The node answers at once if it has some, otherwise with the next record,
/// or without one when `wait` is over.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StoryRequest {
    /// The last record that the client has read. If it comes from an earlier process, the node begins with its first
    /// record.
    pub after: StoryPlace,
    /// Also messages, commits, and other events that every write causes. Nodes note them only while a client asks for
    /// them, and only if `cluster up` has started these nodes.
    pub detailed: bool,
    pub wait: Duration,
}
