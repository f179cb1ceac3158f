//! `raftctl leases`: manages leases, each with an id and any number of keys that are deleted together.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::connection::requests::leases::run_with_client;
use raftctl_cli_shared::processes::signals::until_ctrl_c;
use raftctl_cli_shared::targets::selection;
use raftctl_diagnostic::{Exit, Failure};

pub use raftctl_cli_shared::connection::requests::leases::Command;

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
