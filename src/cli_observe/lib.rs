//! The commands that observe a cluster.

#![forbid(unsafe_code)]

pub mod doctor;
pub mod events;
pub mod explain;
pub mod leader;
pub mod metrics;
pub mod status;
pub mod top;
pub mod view;

/// The programs that tests need, as in `tests/processes/`.
#[cfg(test)]
#[path = "../../tests/processes/common/needs.rs"]
mod needs;
