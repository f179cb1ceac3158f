//! Requests about keys: their arguments, and functions that carry them out with an existing client. A command opens a
//! client for one request; the shell uses one client for all its lines.

pub mod earlier;
pub mod get;
pub mod leases;
pub mod scan;
pub mod sums;
pub mod watch;
pub mod write;

use raftctl_client::{Client, DataReply, DataRequest};
use raftctl_diagnostic::Failure;

use crate::Context;
use crate::connection::remote;

/// Sends a read or a write with the time limit of the command line. `what` names it in errors.
async fn send(context: &Context, client: &mut Client, what: &str, request: &DataRequest) -> Result<DataReply, Failure> {
    let reply = client.send(request, context.timeout_or(remote::REQUEST_TIMEOUT)).await;
    reply.map_err(|error| remote::failure(what, &error))
}

/// Whether the user has typed `--output` with JSON or YAML. Flags such as `--raw`, which choose another format, have
/// priority over the variable RAFTCTL_OUTPUT, but not over `--output`.
fn is_document_typed(context: &Context) -> bool {
    !context.printer.is_table() && !context.global.from_environment.contains(&"output")
}
