//! Raft without machines: simulated clusters, the judge of users' own Raft implementations, and the lessons.

#![forbid(unsafe_code)]

/// Runs a user's own Raft implementation, and checks whether it keeps Raft's promises. Does no I/O.
pub mod judge;
/// Lessons about Raft: what they say, ask and do.
pub mod learn;
/// Simulated clusters: stories told by scripts, and whole worlds of faults generated from a seed.
pub mod sim;
