//! Finds the logs for `log show` and `log state` in a cluster that is reached through a context or an endpoint.

use std::ffi::OsString;

use raftctl_diagnostic::Failure;
use raftctl_inspect::log::Source;
use raftctl_recovery::remote_log::RemoteLog;

use crate::Context;
use crate::connection::remote;
use crate::targets::{log_source, selection};

/// Whether the arguments name nodes that only a connection can reach.
pub(super) fn is_needed(context: &Context, arguments: &[OsString]) -> bool {
    !arguments.iter().any(log_source::names_files) && selection::is_only_remote(context)
}

/// The log of a running node, or of the leader.
pub(super) fn source(context: &Context, node: Option<&OsString>) -> Result<Source, Failure> {
    let name = node.map_or(remote::LEADER.into(), |name| name.to_string_lossy());
    let runtime = remote::runtime()?;
    let options = runtime.block_on(remote::options(context, Some(&name)))?;
    let id = options.pinned.expect("a node was named");
    let member = options.endpoints.iter().find(|endpoint| endpoint.id == id);
    let name = member.map_or_else(|| id.numbered(), |endpoint| endpoint.name.clone());
    let client = runtime.block_on(async { remote::start(options) })?;
    let log = RemoteLog::new(runtime, client, id, context.timeout_or(remote::REQUEST_TIMEOUT));
    // Later, a refusal would look like an unreadable file.
    log.part("log", 0, 1).map_err(|error| remote::failure("reading the log", &error))?;
    Ok(log.source(&name))
}
