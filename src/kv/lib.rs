//! The replicated key-value store as values and bytes: its state machine, the requests of its clients, and their
//! encoding. Pure: it has no clock, file, socket or thread.
//!
//! `codec` is in this crate because it needs the private parts of `state_machine`. It matches all types without a
//! wildcard, so a new variant or field does not compile until it has an encoding.

#![forbid(unsafe_code)]

// The layers, from the lowest up. Each uses only those before it.

/// The replicated state: an ordered key-value map, its commands, and the sessions of its clients.
pub mod state_machine;

pub mod read_cost;

/// Watches for programs that were written for etcd: which changes each watch gets.
#[cfg(test)]
mod verification_tests;
pub mod watchers;

/// Requests and responses of clients.
pub mod api;

/// Encodes and decodes log entries, the replicated state and wire frames.
pub mod codec;
