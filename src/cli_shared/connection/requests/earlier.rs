//! What `get --at` and `scan --at` share: whether the nodes have a state in memory, or only their logs show it.

use raftctl_client::{Aim, Client, DataRequest, NotDone};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::moment::{Numbering, Target};
use raftctl_kv::api::RequestBody;
use raftctl_kv::state_machine::StoreError;
use raftctl_recovery::running_nodes::STATUS_TIMEOUT;

use super::send;
use crate::Context;
use crate::connection::remote;

/// A moment that only the logs of the nodes show.
pub struct InLogs {
    pub target: Target,
    /// The refusal of the nodes to read this revision from memory.
    compacted: Option<Failure>,
}

impl InLogs {
    /// The failure to report if the logs cannot be read either. Scripts know a compacted revision by its code.
    pub fn failure(self, failure: Failure) -> Failure {
        self.compacted.filter(|_| !failure.is_silent() && failure.code != Code::AmbiguousRevision).unwrap_or(failure)
    }
}

/// The moment of a read, unless the nodes can answer from memory. `what` names the read in errors. `key` is
/// the first key of the read, because a limited identity may not ask about any other.
pub async fn moment_in_logs(
    context: &Context,
    client: &mut Client,
    what: &str,
    key: Vec<u8>,
    at: Option<Target>,
) -> Result<Option<InLogs>, Failure> {
    let Some(target) = at else { return Ok(None) };
    let Ok(revision) = revision_in_memory(target) else { return Ok(Some(InLogs { target, compacted: None })) };
    // A query cannot name the empty key.
    let key = if key.is_empty() { vec![0] } else { key };
    let reply = send(context, client, what, &DataRequest::get_at(key, revision)).await?;
    if let Err(why @ NotDone::Store(StoreError::Compacted { .. })) = reply.result {
        return Ok(Some(InLogs { target, compacted: Some(remote::not_done(what, why)) }));
    }
    // Only the logs show whether etcd's clients know another state by this number, and only admins may read them.
    if matches!(target, Target::Revision { numbering: Numbering::Unstated, .. }) && serves_etcd(context, client).await {
        context
            .printer
            .alert(format_args!("as of raftctl's revision {revision}, which is also right for one that came with an etcd backup; for a later one that etcdctl printed, use --at etcd:{revision}"));
    }
    Ok(None)
}

/// Whether the node that answers serves etcd's clients. It is only asked for a note, so no answer counts as no.
async fn serves_etcd(context: &Context, client: &mut Client) -> bool {
    let answer = client.call(RequestBody::Status, Aim::Anyone, context.timeout_or(STATUS_TIMEOUT)).await;
    answer.is_ok() && client.statuses().values().any(|facts| facts.etcd.is_some())
}

/// The revision for a read from the memory of a node.
///
/// # Errors
/// Only the logs show this moment, and the shell does not read them.
pub(super) fn revision_in_memory(target: Target) -> Result<u64, Failure> {
    match target {
        Target::Revision { number, numbering, .. } if number > 0 && numbering != Numbering::Etcd => Ok(number),
        _ => Err(Failure::new(Code::Usage, "here --at needs a raftctl revision").fix((
            "for other points in time, use ",
            raftctl("scan"),
            " outside the shell",
        ))),
    }
}
