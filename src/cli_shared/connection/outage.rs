//! Tells a user whose request gets no answer which nodes of a local cluster are missing, and what brings them back.

use std::time::Duration;

use raftctl_client::view::{ClusterView, MemberView};
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::{MemberFault, NodeState};

use crate::connection::{remote, status_report};
use crate::targets::selection;
use crate::terminal::context::Context;

/// Time to wait for the status of the nodes that run.
const STATUS_TIMEOUT: Duration = Duration::from_millis(300);

/// Adds the missing nodes to the failure of a request that has waited for a leader or a majority.
pub fn explained(context: &Context, failure: Failure) -> Failure {
    if !failure.lacks_nodes() {
        return failure;
    }
    remote::block_on(async { Ok(with_missing_nodes(context, failure.clone()).await) }).unwrap_or(failure)
}

/// `explained` for callers inside a runtime.
pub async fn with_missing_nodes(context: &Context, failure: Failure) -> Failure {
    let view = async {
        if !failure.lacks_nodes() || selection::target(context)?.cluster.is_none() {
            return Ok(None);
        }
        let mut client = remote::open_even_stopped(context, None).await?;
        let report = status_report::view_within(context, &mut client, STATUS_TIMEOUT).await;
        client.close().await;
        report.map(Some)
    }
    .await;
    // Without a status, the failure keeps its general advice.
    let Some((cause, remedy)) = view.ok().flatten().and_then(|report| missing(&report)) else { return failure };
    let failure = failure.also(&cause);
    match failure.fix.clone() {
        // The user still has to find out what became of the write.
        Some(check) if !failure.retry => failure.fix((remedy, "; then ", check)),
        _ => failure.fix(remedy),
    }
}

/// The nodes that are down, paused or cut off, and the commands that undo it; none if there is no such node.
fn missing(view: &ClusterView) -> Option<(String, Advice)> {
    let names = |is_wanted: &dyn Fn(&MemberView) -> bool| -> Vec<&str> {
        view.members.iter().filter(|member| is_wanted(member)).map(|member| member.name.as_str()).collect()
    };
    let is_cut_off = |member: &MemberView| {
        view.problems
            .iter()
            .any(|problem| problem.code == Code::LinksCut && problem.node.as_ref() == Some(&member.name))
    };
    let kinds = [
        (names(&|member| member.state == NodeState::Down), "down", "cluster start"),
        (names(&|member| member.fault == Some(MemberFault::Paused)), "paused", "cluster resume"),
        (names(&is_cut_off), "cut off", "cluster heal"),
    ];
    let found = kinds.into_iter().filter(|(names, ..)| !names.is_empty()).map(|(names, state, command)| {
        let (verb, names) = (if names.len() == 1 { "is" } else { "are" }, names.join(" "));
        (format!("{names} {verb} {state}"), Advice::from(raftctl(command).with(names)))
    });
    found.reduce(|(cause, first), (more, next)| (format!("{cause}; {more}"), (first, "; ", next).into()))
}
