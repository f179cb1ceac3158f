//! `node --pre-stop`: Kubernetes runs this before it stops a pod, and the pod's node keeps serving until it returns.
//!
//! Stopping is never leaving: only `replicas` removes a member.

use std::io::ErrorKind;
use std::time::{Duration, Instant};

use raftctl_admin::permit::{self, PermitRequest, Purpose};
use raftctl_client::Client;
use raftctl_client::view::ClusterReport;
use raftctl_cluster::process;
use raftctl_diagnostic::{Code, Exit, Failure};

use super::admin::{as_admin, context_of, with_client};
use super::group::Group;
use crate::Context;
use crate::connection::{admin, remote, status_report};

/// Time for the Service to stop sending new clients to this pod, and between two checks.
const PAUSE: Duration = Duration::from_secs(1);

/// Time without a leader after which this node protects nothing by staying.
const OUTAGE_MAX: Duration = Duration::from_secs(15);

/// Time for which the API must refuse this pod before that counts. An API server that starts may refuse briefly.
const REFUSAL_MAX: Duration = Duration::from_secs(10);

/// Returns when the pod has left the cluster, or a majority remains without it.
pub(super) fn run(context: &Context, group: &Group) -> Result<Exit, Failure> {
    let (context, mut writable_at) = (context_of(context, group)(), Instant::now());
    let (began, mut grace, mut refused_since) = (Instant::now(), None, None);
    loop {
        std::thread::sleep(PAUSE);
        // The kubelet does not end this process when the grace period is shortened.
        if let Some(Ok(present)) = group.set.as_ref().map(|set| set.grace_period(&group.name)) {
            // After a forced deletion, a new pod has this name.
            grace = present.or(grace.map(|_| Duration::ZERO));
        }
        if grace.is_some_and(|grace| began.elapsed() >= grace) {
            return Ok(Exit::Done);
        }
        if process::running(&group.directory).is_none()
            || group.set.as_ref().is_some_and(|set| set.is_namespace_ending())
        {
            return Ok(Exit::Done);
        }
        let replicas = group.set.as_ref().map(|set| set.replicas());
        let is_refused = matches!(&replicas, Some(Err(error)) if error.kind() == ErrorKind::PermissionDenied);
        refused_since = is_refused.then(|| refused_since.unwrap_or_else(Instant::now));
        match replicas {
            Some(Ok(0)) => return Ok(Exit::Done),
            // The service account or its Role was deleted with the StatefulSet.
            _ if refused_since.is_some_and(|since| since.elapsed() >= REFUSAL_MAX) => return Ok(Exit::Done),
            // The leader removes this member, and may need its vote for that. The node then ends by itself.
            Some(Ok(replicas)) if group.is_surplus(replicas) => continue,
            _ => {}
        }
        let report = ask(&context, group, async |client| status_report::view_within(&context, client, PAUSE).await);
        let can_spare = match report.ok().filter(|report| report.writable) {
            None if writable_at.elapsed() > OUTAGE_MAX => return Ok(Exit::Done),
            None => continue,
            Some(report) if is_always_needed(&report, &group.name) => return Ok(Exit::Done),
            Some(report) if report.judgement.voters.iter().all(|voter| voter.name != group.name) => {
                return Ok(Exit::Done);
            }
            Some(report) => !is_needed(&report, &group.name),
        };
        writable_at = Instant::now();
        let holder = format!("the pod {}", group.name);
        let wanted = PermitRequest {
            node: &group.name,
            holder: &holder,
            ttl: permit::TTL,
            purpose: Purpose::StopItself,
            wait: Duration::ZERO,
        };
        // Kubernetes shows nothing that this process prints. `member allow-stop --dry-run` shows the refusal.
        let refusal =
            ask(&context, group, async |client| admin::of_selected(&context, client)?.try_permit(&wanted).await);
        match refusal {
            Ok(None) => return Ok(Exit::Done),
            // `limits.max_value_size` is too small for any permit.
            Err(failure) if failure.code == Code::TooLarge && can_spare => return Ok(Exit::Done),
            _ => {}
        }
    }
}

/// Prefers a new identity: the one for commands may be revoked, and a refusal would look like an outage.
fn ask<T>(
    context: &Context,
    group: &Group,
    work: impl AsyncFnOnce(&mut Client) -> Result<T, Failure>,
) -> Result<T, Failure> {
    match as_admin(group) {
        Some(options) => with_client(options, work),
        None => remote::block_on(remote::with_client(context, None, work)),
    }
}

fn is_needed(ClusterReport { judgement, .. }: &ClusterReport, name: &str) -> bool {
    judgement.voters.iter().any(|voter| voter.name == name && !judgement.can_spare(voter.id))
}

/// Whether the cluster needs this voter although no other one is missing, so that waiting would not help.
fn is_always_needed(report: &ClusterReport, name: &str) -> bool {
    let voters = &report.judgement.voters;

    let is_growing = report.members.iter().any(|member| member.rising && member.reachable);
    is_needed(report, name) && !is_growing && voters.len() < 3 && voters.iter().all(|voter| voter.standing.counts())
}
