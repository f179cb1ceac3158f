//! What a member with `--secret` does beside its node, in place of an admin.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use raftctl_client::{Aim, ClientOptions};
use raftctl_cluster::make::CLIENT_DIRECTORY;
use raftctl_cluster::plan::pods::{Removal, Replicas};
use raftctl_cluster::renew;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::{MemberChange, RequestBody};
use raftctl_raft::NodeId;
use raftctl_storage::layout;
use raftctl_transport::identity::{Authority, Identity, Revocations};

use super::admin::{ANSWER_TIMEOUT, as_admin, context_of, status, with_client, with_leader};
use super::apply_file::{apply_roles, apply_settings};
use super::group::Group;
use super::peer_watch::PeerWatch;
use crate::Context;
use crate::base::threads;
use crate::connection::{members, remote, stop_permit};
use crate::targets::selection;

/// Interval of a duty that asks only this node.
pub(super) const INTERVAL: Duration = Duration::from_secs(1);

/// Interval of a duty that asks other nodes.
const LONG_INTERVAL: Duration = Duration::from_secs(10);

/// Shortest pause after a failure.
const RETRY_PAUSE: Duration = Duration::from_secs(3);

/// Time for the Service to stop sending clients to a pod that leaves.
const DRAIN_TIME: Duration = Duration::from_secs(2);

/// Returns whether it is done for good.
type Duty = Box<dyn FnMut(&Context, &Group) -> Result<bool, Failure> + Send>;

/// Starts a thread for each duty. They end with the process.
pub(super) fn begin(context: &Context, group: &Arc<Group>) -> Result<(), Failure> {
    let (mut refused, mut peers) = (BTreeSet::new(), PeerWatch::default());
    let duties: [(Duration, Duty); 6] = [
        (INTERVAL, Box::new(keep_admin)),
        (LONG_INTERVAL, Box::new(replace_revoked_admin)),
        (LONG_INTERVAL, Box::new(move |context, group| peers.check(context, group))),
        (INTERVAL, Box::new(move |context, group| apply_settings(context, group, &mut refused))),
        (INTERVAL, Box::new(apply_roles)),
        (INTERVAL, Box::new(follow_replicas)),
    ];
    duties.into_iter().try_for_each(|(interval, duty)| start(context, group, interval, duty))
}

pub(super) fn start(context: &Context, group: &Arc<Group>, interval: Duration, duty: Duty) -> Result<(), Failure> {
    let (group, context) = (Arc::clone(group), context_of(context, group));
    threads::start(move || repeat(&context(), &group, interval, duty)).map(drop)
}

/// A failure is reported once, until it changes.
fn repeat(context: &Context, group: &Group, interval: Duration, mut duty: Duty) {
    let mut said = None;
    loop {
        let text = match duty(context, group) {
            Ok(true) => return,
            Ok(false) => None,
            Err(failure) => Some(format!("{}: {}", failure.what, failure.cause.unwrap_or_default())),
        };
        text.iter().filter(|_| text != said).for_each(|text| context.printer.warning(text));
        said = text;
        std::thread::sleep(if said.is_some() { interval.max(RETRY_PAUSE) } else { interval });
    }
}

/// Gives commands in the container an admin of the present CA. No container of the cluster is special.
fn keep_admin(context: &Context, group: &Group) -> Result<bool, Failure> {
    let Ok(home) = selection::home(&context.environment) else { return Ok(true) };
    let (cluster, Ok(authority)) =
        (home.join(&group.cluster), Authority::load(&layout::identity_dir(&group.directory)))
    else {
        return Ok(false);
    };
    let present = Identity::load(&cluster.join(CLIENT_DIRECTORY));
    // After a rotation, an admin that still trusts the old CA would accept a stolen node.
    let is_outdated =
        |admin: Identity| admin.cluster() == authority.cluster() && admin.authorities() != authority.certificates();
    if present.map_or(true, is_outdated) {
        replace_admin(&cluster)?;
    }
    Ok(false)
}

fn replace_admin(cluster: &Path) -> Result<(), Failure> {
    let failed = |error| Failure::new(Code::Unwritable, "cannot save an admin identity").because(&error);
    renew::replace_client(cluster).map(drop).map_err(failed)
}

/// A revocation is meant for copies of that admin: a user in the container has the CA key anyway.
fn replace_revoked_admin(context: &Context, group: &Group) -> Result<bool, Failure> {
    let Ok(cluster) = selection::home(&context.environment).map(|home| home.join(&group.cluster)) else {
        return Ok(true);
    };
    let Ok(admin) = Identity::load(&cluster.join(CLIENT_DIRECTORY)) else { return Ok(false) };
    let Some(options) = as_admin(group) else { return Ok(false) };
    // This node is asked first, because a pod needs the Kubernetes API to reach the leader.
    let (own, options) = (options.endpoints[0].id, ClientOptions { identity: admin.clone(), ..options });
    if with_client(options, async |client| Ok(status(client, own).await.is_some()))? {
        return Ok(false);
    }
    with_leader(group, async |client| {
        // Without an answer, the next check decides.
        let Ok(view) = members::view(context, client).await else { return Ok(false) };
        if Revocations::of(&view.config).cover(admin.facts()) {
            replace_admin(&cluster)?;
        }
        Ok(false)
    })
}

/// As the leader, removes the members whose pods the StatefulSet no longer has.
fn follow_replicas(context: &Context, group: &Group) -> Result<bool, Failure> {
    let Some(set) = &group.set else { return Ok(true) };
    let Some(options) = as_admin(group) else { return Ok(false) };
    let own = options.endpoints[0].id;
    let Some(status) = with_client(options.clone(), async |client| Ok(status(client, own).await))? else {
        return Ok(false);
    };
    let replicas = |count| Replicas { set: &set.name, count };
    if status.leader.is_none()
        && let Ok(count) = set.recent_replicas()
        && let Some(needed) = replicas(count).needed(status.members.iter().map(|member| &member.name))
    {
        let cause = format!("it has {count} replicas, but its members need {needed}; scale up until it has a leader");
        return Err(Failure::new(Code::WaitsForPeers, "the cluster has no leader").cause(cause));
    }
    if status.leader != Some(own) {
        return Ok(false);
    }
    let unknown = |error| Failure::new(Code::WaitsForPeers, "the members cannot follow `replicas`").because(&error);
    let view = with_client(options.clone(), async |client| members::view(context, client).await)?;
    let recent = replicas(set.recent_replicas().map_err(unknown)?);
    if recent.needed(view.config.members.iter().map(|member| &member.name)).is_none() {
        return Ok(false);
    }
    std::thread::sleep(DRAIN_TIME);
    let wanted = replicas(set.replicas().map_err(unknown)?);
    with_client(options, async |client| {
        let view = members::view(context, client).await?;
        let statuses = client.status_of_all(&[], ANSWER_TIMEOUT).await;
        let is_running = |id: NodeId| statuses.iter().any(|(member, status)| member.id == id && status.is_ok());
        match wanted.next_removal(&view.config, own, is_running) {
            Removal::HandOver => {
                let handed = client.call(RequestBody::Transfer { to: None }, Aim::Node(own), ANSWER_TIMEOUT).await;
                handed.map_err(|error| remote::failure("the handover", &error))?;
            }
            Removal::Remove(id) => {
                let name = view.name(id);
                stop_permit::take_vote(
                    context,
                    client,
                    &name,
                    &format!("the removal of {name}"),
                    MemberChange::Remove(id),
                )
                .await?;
                context.printer.note(format_args!("removed {name}: the StatefulSet has {} replicas", wanted.count));
            }
            Removal::Done => {}
            Removal::Blocked => {
                let cause = "no pod that would stay is a running voter; start one, or use `raftctl member promote`";
                return Err(Failure::new(Code::WaitsForPeers, "no pod can leave").cause(cause));
            }
        }
        Ok(false)
    })
}
