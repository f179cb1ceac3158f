//! `raftctl get`: reads one value.

use raftctl_diagnostic::{Exit, Failure};

use crate::Context;
use crate::base::arguments::bytes;
use crate::connection::remote;
use crate::connection::requests::earlier::moment_in_logs;
pub use crate::connection::requests::get::Args;
use crate::connection::requests::get::{print_earlier, read_and_print};
use crate::terminal::output::printable;

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let read = remote::read_with_client(context, arguments.reading.node.as_deref(), "the read", async |client| {
        match moment_in_logs(context, client, "the read", bytes(&arguments.key, arguments.base64)?, arguments.at)
            .await?
        {
            Some(moment) => Ok(Err(moment)),
            None => read_and_print(context, &arguments, client).await.map(Ok),
        }
    })?;
    let exit = read.or_else(|moment| {
        print_earlier(context, &arguments, moment.target).map_err(|failure| moment.failure(failure))
    })?;
    if exit == Exit::Absent && context.printer.stdout_is_terminal() {
        // Only users need this note: scripts recognize a missing key by the exit code.
        let key = printable(&bytes(&arguments.key, arguments.base64)?, true);
        context.printer.note(format_args!("key `{key}` not found"));
    }
    Ok(exit)
}
