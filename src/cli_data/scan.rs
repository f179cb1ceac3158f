//! `raftctl scan`: prints keys and values in order.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::connection::requests::earlier::moment_in_logs;
use raftctl_cli_shared::connection::requests::scan::{print_earlier, print_pages};
use raftctl_diagnostic::{Exit, Failure};

pub use raftctl_cli_shared::connection::requests::scan::Args;

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let node = arguments.reading.node.as_deref();
    let scanned = remote::read_with_client(context, node, "the scan", async |client| {
        match moment_in_logs(context, client, "the scan", arguments.first_key()?, arguments.at).await? {
            Some(moment) => Ok(Err(moment)),
            None => print_pages(context, &arguments, client).await.map(Ok),
        }
    })?;
    scanned
        .or_else(|moment| print_earlier(context, &arguments, moment.target).map_err(|failure| moment.failure(failure)))
}
