//! `raftctl leases`: manages leases, each with an id and any number of keys that are deleted together.

use raftctl_diagnostic::{Exit, Failure};

use crate::Context;
use crate::connection::remote;
pub use crate::connection::requests::leases::Command;
use crate::connection::requests::leases::run_with_client;
use crate::processes::signals::until_ctrl_c;
use crate::targets::selection;

pub fn run(context: &Context, command: Command) -> Result<Exit, Failure> {
    if !matches!(command, Command::List(_) | Command::Show(_)) {
        selection::print_cluster_unless_named(context);
    }
    let work = remote::with_client(context, None, async |client| {
        client.open_session();
        run_with_client(context, &command, client).await
    });
    match command.is_endless() {
        false => remote::block_on_request("the request", work),
        true => remote::block_on(async {
            tokio::select! {
                outcome = work => outcome,
                () = until_ctrl_c() => Ok(Exit::Interrupted),
            }
        }),
    }
}
