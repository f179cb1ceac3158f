//! Decides whether a node may serve a client. The node feeds these rules, and so does a seeded model.

mod freshness;
#[cfg(test)]
mod model;

pub use freshness::{Freshness, add_note};
