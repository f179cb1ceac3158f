//! `raftctl scan`: prints keys and values in order.

use raftctl_diagnostic::{Exit, Failure};

use crate::Context;
use crate::connection::remote;
use crate::connection::requests::earlier::moment_in_logs;
pub use crate::connection::requests::scan::Args;
use crate::connection::requests::scan::{print_earlier, print_pages};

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
