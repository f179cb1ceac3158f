//! The commands that test Raft and teach it.

#![forbid(unsafe_code)]

pub mod bench;
pub mod check;
pub mod hunt;
pub mod judge;
pub mod learn;
pub mod program;
pub mod sim;
