//! Sends signals to nodes: to kill or pause them, or to end a pause.

use std::io;

use rustix::process::Signal;

use super::local::LocalNode;
use super::process::{self, STOP_TIMEOUT};
use super::progress::{OnProgress, Progress};
use super::stop::directories;

/// Why a node did not get a signal.
#[derive(Debug, thiserror::Error)]
pub enum SignalError {
    /// This node is down, so no signal was sent to any node.
    #[error("{node} is down")]
    Down { node: String },
    #[error("cannot send a signal to {node}")]
    Refused { node: String, source: io::Error },
}

/// Sends one signal to each node. Killed nodes are down when this returns.
///
/// # Errors
/// A node is down, or belongs to another user.
pub fn send(nodes: &[LocalNode], signal: Signal, on_progress: OnProgress<'_>) -> Result<(), SignalError> {
    let running = |node: &LocalNode| {
        process::running(&node.directory).ok_or_else(|| SignalError::Down { node: node.name.clone() })
    };
    let runs = nodes.iter().map(running).collect::<Result<Vec<_>, _>>()?;
    for (node, run) in nodes.iter().zip(&runs) {
        on_progress(Progress::Signalling { node: &node.name, pid: run.pid });
        process::signal(run, signal).map_err(|source| SignalError::Refused { node: node.name.clone(), source })?;
    }
    if signal == Signal::KILL {
        process::wait_until_down(&directories(nodes), STOP_TIMEOUT);
    }
    Ok(())
}
