//! Finds the leader of the selected cluster, and transfers the leadership.

use std::time::{Duration, Instant};

use raftctl_admin::leadership::{LeaderReport, TRANSFER};
use raftctl_cluster::local::LocalCluster;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};

use crate::Context;
use crate::connection::{admin, remote};
use crate::targets::{joined, selection};

const LEADER_REQUEST: &str = "the request for the leader";

/// Asks the nodes once, or for at most `timeout` until one leads.
pub fn find(context: &Context, timeout: Option<Duration>) -> Result<Option<LeaderReport>, Failure> {
    let deadline = timeout.map(|timeout| Instant::now() + timeout);
    let search = admin::even_stopped(context, async |admin| match deadline {
        Some(deadline) => Ok(admin.wait_for_leader(deadline).await),
        None => Ok(admin.leader().await),
    });
    remote::block_on_read(LEADER_REQUEST, search)
}

/// Why `find` has found nobody.
pub fn nobody(context: &Context) -> Failure {
    let is_stopped =
        |cluster: &LocalCluster| selection::is_stopped(cluster) && joined::members_elsewhere(cluster).is_empty();
    let cluster = selection::target(context).ok().and_then(|target| target.cluster);
    if let Some(cluster) = cluster.filter(is_stopped) {
        return remote::stopped(&cluster.name);
    }
    Failure::new(Code::NoEffect, "there is no leader").fix((
        raftctl("leader").with("--timeout 10s"),
        " waits for one; ",
        raftctl("status"),
    ))
}

/// Whether a node names a leader within this time, even one that this command cannot reach.
pub fn is_named(context: &Context, timeout: Duration) -> Result<bool, Failure> {
    if find(context, Some(timeout))?.is_some() {
        return Ok(true);
    }
    remote::block_on_read(LEADER_REQUEST, admin::even_stopped(context, async |admin| Ok(admin.is_leader_named().await)))
}

/// Makes the node called `to` the leader, or the best voter, and waits until it is.
pub fn transfer_leadership(context: &Context, to: Option<&str>) -> Result<LeaderReport, Failure> {
    let before = find(context, Some(context.timeout_or(remote::REQUEST_TIMEOUT)))?.ok_or_else(|| nobody(context))?;
    if to == Some(before.leader.as_str()) {
        return Ok(before);
    }
    let transfer = admin::even_stopped(context, async |admin| admin.transfer_leadership(&before, to).await);
    remote::block_on_request(TRANSFER, transfer)
}
