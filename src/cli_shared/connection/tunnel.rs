//! Opens the tunnel over SSH for a command, and prints its warnings.

use raftctl_diagnostic::Failure;
use raftctl_hosts::tunnel::{Gateway, SavedHost};
use raftctl_raft::ClusterId;

use crate::Context;

/// Sends all later connections with this cluster through these hosts. Returns those that have not answered yet.
///
/// # Errors
/// No host can be reached.
pub fn open(context: &Context, cluster: ClusterId, all: Vec<Gateway>) -> Result<Vec<SavedHost>, Failure> {
    let context = context.with(context.global.clone());
    let on_refusal = move |destination: &str| {
        let text = format!("{destination} has refused the SSH login, and this command does not try it again");
        context.printer.alert(text);
    };
    raftctl_hosts::tunnel::open(cluster, all, on_refusal)
}
