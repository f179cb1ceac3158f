//! Finds the logs of a cluster that is reached through a context or an endpoint.

use std::ffi::OsString;
use std::time::Duration;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::targets::{log_source, selection};
use raftctl_diagnostic::Failure;
use raftctl_inspect::log::Source;
use raftctl_kv::api::FilePart;
use raftctl_recovery::remote_log::RemoteLog;

/// Time for a member whose log is only compared. One that is down must not delay the answer for long.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// Whether the arguments name nodes that only a connection can reach.
pub(super) fn is_needed(context: &Context, arguments: &[OsString]) -> bool {
    !arguments.iter().any(log_source::names_files) && selection::is_only_remote(context)
}

/// The log of a running node or of the leader, and those of the other members that answer.
pub(super) fn logs(context: &Context, node: Option<&OsString>) -> Result<(Source, Vec<Source>), Failure> {
    let name = node.map_or(remote::LEADER.into(), |name| name.to_string_lossy());
    let runtime = remote::runtime()?;
    let mut options = runtime.block_on(remote::options(context, Some(&name))).map_err(|failure| {
        if node.is_some() { failure } else { failure.or_try("or name a node; its log can be read without a leader") }
    })?;
    let id = options.pinned.take().expect("a node was named");
    let others: Vec<_> = options.endpoints.iter().filter(|endpoint| endpoint.id != id).cloned().collect();
    let member = options.endpoints.iter().find(|endpoint| endpoint.id == id);
    let name = member.map_or_else(|| id.numbered(), |endpoint| endpoint.name.clone());
    let client = runtime.block_on(async { remote::start(options) })?;
    let log = RemoteLog::new(runtime, client, id, context.timeout_or(remote::REQUEST_TIMEOUT));
    // Later, a refusal would look like an unreadable file.
    log.part("log", 0, 1).map_err(|error| remote::failure("reading the log", &error))?;
    let mut answering = Vec::new();
    for other in others {
        let probe = FilePart { name: "log".to_owned(), offset: 0, length: 1 };
        match log.with_client(async |client| client.file_part(other.id, probe, PROBE_TIMEOUT).await) {
            Ok(_) => answering.push(log.of(other.id).source(&other.name)),
            // The leader has every committed entry.
            Err(_) if node.is_none() => {}
            Err(error) => context.printer.alert(format_args!("not compared with {}: {error}", other.name)),
        }
    }
    Ok((log.source(&name), answering))
}
