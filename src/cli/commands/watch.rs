//! `raftctl watch`: prints changes as they happen.

use crate::failure::{Exit, Failure};
pub use crate::requests::watch::Args;
use crate::requests::watch::follow_until_finished;
use crate::signals::until_ctrl_c;
use crate::{Context, remote};

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    remote::block_on(remote::with_client(context, arguments.reading.node.as_deref(), async |client| {
        tokio::select! {
            outcome = follow_until_finished(context, &arguments, client) => outcome,
            // The normal end of a watch needs no message.
            () = until_ctrl_c() => Ok(Exit::Interrupted),
        }
    }))
}
