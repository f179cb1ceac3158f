//! `raftctl watch`: prints changes as they happen.

use raftctl_diagnostic::{Exit, Failure};

use crate::Context;
use crate::connection::remote;
pub use crate::connection::requests::watch::Args;
use crate::connection::requests::watch::follow_until_finished;
use crate::processes::signals::until_ctrl_c;

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    remote::block_on(remote::with_client(context, arguments.reading.node.as_deref(), async |client| {
        tokio::select! {
            outcome = follow_until_finished(context, &arguments, client) => outcome,
            // The normal end of a watch needs no message.
            () = until_ctrl_c() => Ok(Exit::Interrupted),
        }
    }))
}
