//! The commands that run clusters.

#![forbid(unsafe_code)]

pub mod cluster;
pub mod generate;
pub mod host;
pub mod join;
pub mod node;

/// The programs that tests need, as in `tests/processes/`.
#[cfg(test)]
#[path = "../../tests/processes/common/needs.rs"]
mod needs;
