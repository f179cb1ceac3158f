//! Raft without machines: simulated clusters.

#![forbid(unsafe_code)]

/// Simulated clusters: stories told by scripts, and whole worlds of faults generated from a seed.
pub mod sim;
