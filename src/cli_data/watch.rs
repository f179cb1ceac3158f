//! `raftctl watch`: prints changes as they happen.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::connection::requests::watch::follow_until_finished;
use raftctl_cli_shared::processes::signals::until_ctrl_c;
use raftctl_diagnostic::{Exit, Failure};

pub use raftctl_cli_shared::connection::requests::watch::Args;

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    remote::block_on(remote::with_client(context, arguments.reading.node.as_deref(), async |client| {
        tokio::select! {
            outcome = follow_until_finished(context, &arguments, client) => outcome,
            // The normal end of a watch needs no message.
            () = until_ctrl_c() => Ok(Exit::Interrupted),
        }
    }))
}
