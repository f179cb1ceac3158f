//! What a voter with `--secret` does in place of an admin: it invites peers, applies the cluster file,
//! and removes the pods that a StatefulSet no longer has. It has the CA key, so it can issue itself that right.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError, TryLockError};
use std::time::Duration;

use super::group::{Group, Reply, ask};
use crate::Context;
use crate::api::{Answer, MemberChange, NodeStatus, RequestBody};
use crate::base::failure::{Exit, Failure};
use crate::base::files::Temporary;
use crate::base::threads;
use crate::client::{Aim, Client, ClientOptions, Endpoint};
use crate::cluster::make::CLIENT_DIRECTORY;
use crate::cluster::renew;
use crate::cluster::spec::MemberRole;
use crate::connection::shared_settings::{self, Difference, Shared};
use crate::connection::{invitations, members, remote};
use crate::formation::{Admission, Presence, admission, next_to_leave, ordinal};
use crate::raft::{NodeId, TrustChange};
use crate::storage::layout::{self, NodeFile};
use crate::targets::selection;
use crate::targets::waiting::Waiting;
use crate::transport::identity::{Authority, ClientRole, Identity, Revocations};

/// Name in the certificate with which a node acts as an admin.
const ADMIN: &str = "node-secret";

/// Time to find the leader, and for a member to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Time for all steps of an invitation.
const INVITATION_TIMEOUT: Duration = Duration::from_secs(10);

/// Lifetime of a token, within which its node must download a snapshot.
const TOKEN_TTL: Duration = Duration::from_secs(3_600);

/// Interval between two checks of each duty.
const INTERVAL: Duration = Duration::from_secs(1);

/// Further pause between two checks for revocations, each of which is a request to the leader.
const REVOCATION_PAUSE: Duration = Duration::from_secs(5);

/// Further pause between two checks of all peers, each of which needs a handshake.
const PEERS_PAUSE: Duration = Duration::from_secs(10);

/// Makes contexts for other threads, in which this node's cluster is selected.
pub(super) fn context_of(context: &Context, group: &Group) -> impl Fn() -> Context + Clone + Send + use<> {
    let (global, environment) =
        (context.global.for_cluster(&group.cluster, &context.environment), context.environment.clone());
    move || Context::new(global.clone(), environment.clone())
}

/// Starts a thread for each duty. They end with the process.
pub(super) fn begin(context: &Context, group: &Arc<Group>) -> Result<(), Failure> {
    type Duty = fn(&Context, &Group) -> Result<bool, Failure>;
    for duty in [
        keep_admin as Duty,
        replace_revoked_admin,
        watch_secret,
        watch_peers,
        apply_settings,
        apply_roles,
        follow_replicas,
    ] {
        let (group, context) = (Arc::clone(group), context_of(context, group));
        threads::start(move || {
            let (context, mut said) = (context(), None);
            loop {
                match duty(&context, &group) {
                    Ok(true) => return,
                    Ok(false) => said = None,
                    Err(failure) => {
                        let text = format!("{}: {}", failure.what, failure.cause.unwrap_or_default());
                        if said.replace(text.clone()).as_ref() != Some(&text) {
                            context.printer.warning(text);
                        }
                        std::thread::sleep(INTERVAL * 2);
                    }
                }
                std::thread::sleep(INTERVAL);
            }
        })?;
    }
    Ok(())
}

/// The options of a client that begins at this node; none while the node lacks the CA key.
pub(super) fn as_admin(group: &Group) -> Option<ClientOptions> {
    let identity =
        Authority::load(&layout::identity_dir(&group.directory)).ok()?.issue_client(ClientRole::Admin, ADMIN).ok()?;
    let address = match group.listen {
        SocketAddr::V4(own) if own.ip().is_unspecified() => (Ipv4Addr::LOCALHOST, own.port()).into(),
        SocketAddr::V6(own) if own.ip().is_unspecified() => (Ipv6Addr::LOCALHOST, own.port()).into(),
        own => own,
    };
    let own = Endpoint {
        id: NodeFile::read(&group.directory).ok()?.id,
        name: group.name.clone(),
        address: address.to_string(),
    };
    Some(ClientOptions { cluster: identity.cluster(), endpoints: vec![own], identity, pinned: None })
}

pub(super) fn with_client<T>(
    options: ClientOptions,
    work: impl AsyncFnOnce(&mut Client) -> Result<T, Failure>,
) -> Result<T, Failure> {
    remote::block_on(async {
        let mut client = remote::start(options)?;
        let result = work(&mut client).await;
        client.close().await;
        result
    })
}

/// Does a duty as an admin. It is not done while this node lacks the CA key, or knows no leader.
fn with_leader(group: &Group, duty: impl AsyncFnOnce(&mut Client) -> Result<bool, Failure>) -> Result<bool, Failure> {
    let Some(options) = as_admin(group) else { return Ok(false) };
    let own = options.endpoints[0].id;
    with_client(options, async |client| Ok(leader(client, own).await.is_some() && duty(client).await?))
}

/// The leader, as this node knows it.
async fn leader(client: &mut Client, own: NodeId) -> Option<NodeId> {
    status(client, own).await?.leader
}

async fn status(client: &mut Client, own: NodeId) -> Option<Box<NodeStatus>> {
    match client.call(RequestBody::Status, Aim::Node(own), ANSWER_TIMEOUT).await.ok()?.answer {
        Answer::Status(status) => Some(status),
        _ => None,
    }
}

/// The answer to a peer that has no data.
pub(super) fn token_for(context: &Context, group: &Group, name: &str, role: MemberRole) -> Reply {
    static INVITING: Mutex<()> = Mutex::new(());
    let refused = |because: &str| Reply::Refused(because.to_owned());
    if !group.lists(name) {
        return refused(&format!("its list of peers lacks {name}"));
    }
    let _inviting = match INVITING.try_lock() {
        Err(TryLockError::WouldBlock) => return refused("it is admitting another node"),
        locked => locked,
    };
    let Some(options) = as_admin(group) else { return refused("it does not have the CA key") };
    let (own, authority) = (options.endpoints[0].id, options.identity.signing_authority());
    let Some(authority) = authority else { return refused("its CA is damaged") };
    let invite = async |client: &mut Client| {
        if leader(client, own).await.is_none() {
            return Ok(Reply::NoLeader);
        }
        loop {
            let view = members::view(context, client).await?;
            let mut is_running = false;
            if let Some(old) = view.config.member_named(name) {
                client.learn(&Endpoint { id: old.id, name: old.name.clone(), address: old.address.clone() });
                is_running = client.call(RequestBody::Status, Aim::Node(old.id), ANSWER_TIMEOUT).await.is_ok();
            }
            let change = match admission(&view.config, name, role == MemberRole::Learner, is_running) {
                Admission::Invite(goal) => {
                    // A node that keeps failing must not use up the invitations of the cluster.
                    for earlier in view.config.trust.invitations.iter().filter(|one| one.name.as_deref() == Some(name))
                    {
                        let withdraw = MemberChange::Trust(TrustChange::Withdraw(earlier.id));
                        members::change(context, client, "the invitation", withdraw).await?;
                    }
                    let token =
                        invitations::open(context, client, (&view, authority), (Some(name), goal), TOKEN_TTL).await?;
                    return Ok(Reply::Token(token.to_string()));
                }
                Admission::RemoveFirst(id) => MemberChange::Remove(id),
                _ => return Ok(refused(&format!("another node called {name} is running"))),
            };
            members::change(context, client, "the removal of its former node", change).await?;
        }
    };
    let limited = async |client: &mut Client| {
        tokio::time::timeout(INVITATION_TIMEOUT, invite(client)).await.unwrap_or(Ok(Reply::NoLeader))
    };
    with_client(options, limited).unwrap_or_else(|failure| match failure.exit {
        Exit::Unavailable => Reply::NoLeader,
        _ => Reply::Refused(format!("{}: {}", failure.what, failure.cause.unwrap_or_default())),
    })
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
    let is_outdated = |admin: Identity| {
        admin.cluster() == authority.cluster() && admin.authorities().first() != authority.certificates().first()
    };
    if present.map_or(true, is_outdated) {
        replace_admin(&cluster)?;
    }
    Ok(false)
}

fn replace_admin(cluster: &Path) -> Result<(), Failure> {
    let failed = |error| Failure::new("E0108", "cannot save an admin identity").because(&error);
    renew::replace_client(cluster).map(drop).map_err(failed)
}

/// A revocation is meant for copies of that admin: a user in the container has the CA key anyway.
fn replace_revoked_admin(context: &Context, group: &Group) -> Result<bool, Failure> {
    std::thread::sleep(REVOCATION_PAUSE);
    let Ok(cluster) = selection::home(&context.environment).map(|home| home.join(&group.cluster)) else {
        return Ok(true);
    };
    let Ok(admin) = Identity::load(&cluster.join(CLIENT_DIRECTORY)) else { return Ok(false) };
    with_leader(group, async |client| {
        // Without an answer, the next check decides.
        let Ok(view) = members::view(context, client).await else { return Ok(false) };
        let revoked = view.config.trust.revoked.iter().map(|one| (one.name.clone(), one.issued_until_s));
        if Revocations(revoked.collect()).cover(admin.facts()) {
            replace_admin(&cluster)?;
        }
        Ok(false)
    })
}

/// Reports peers that are in another cluster, as after a restore. Both may accept writes, and neither sees the other.
fn watch_peers(context: &Context, group: &Group) -> Result<bool, Failure> {
    static NOTE: Mutex<Option<Temporary>> = Mutex::new(None);
    let mut note = NOTE.lock().unwrap_or_else(PoisonError::into_inner);
    let (Ok(own), Ok(others)) = (NodeFile::read(&group.directory), group.others()) else { return Ok(false) };
    let is_foreign = |reply: &Reply| matches!(reply, Reply::Presence(Presence::Member { cluster }) if *cluster != own.cluster_id.to_string());
    let replies = others.iter().zip(ask(group, &others, None)?);
    let names: Vec<&str> = replies.filter(|(_, reply)| is_foreign(reply)).map(|((name, _), _)| &**name).collect();
    *note = None;
    if names.is_empty() {
        std::thread::sleep(PEERS_PAUSE);
        return Ok(false);
    }
    let reason = format!("another cluster of this name, which may accept writes too, runs on {}", names.join(" "));
    let (cluster, name, directory) = (group.cluster.clone(), group.name.clone(), group.directory.clone());
    let conflict = Waiting { cluster, name, directory, reason: reason.clone(), has_conflict: true };
    *note = Some(conflict.note_conflict(&selection::home(&context.environment)?)?);
    Err(Failure::new("E0631", "its peers are in different clusters").cause(reason))
}

/// Warns of a secret with which no node can start.
fn watch_secret(_: &Context, group: &Group) -> Result<bool, Failure> {
    group.check_secret().map(|()| false)
}

/// Brings the cluster-wide settings that the file has into force, once for each start.
fn apply_settings(context: &Context, group: &Group) -> Result<bool, Failure> {
    /// The sections that the last attempt could not apply. A further one must not undo a later `config set` in others.
    static REFUSED: Mutex<BTreeSet<Option<String>>> = Mutex::new(BTreeSet::new());
    let refused = || REFUSED.lock().unwrap_or_else(PoisonError::into_inner);
    let Some(file) = group.file_to_apply() else { return Ok(true) };
    with_leader(group, async |client| {
        let in_force = shared_settings::shared_in_force(context, client).await;
        let wanted = Shared { settings: file.settings.clone(), witness: file.witness.clone() }.facts();
        let differences = shared_settings::differences(&in_force, &wanted);
        let section = |key: &str| key.split('.').next().map(str::to_owned);
        if in_force.is_empty() {
            return Ok(false);
        }
        let (mut result, left) = (Ok(true), core::mem::take(&mut *refused()));
        let sections =
            differences.iter().map(|one| section(&one.key)).filter(|name| left.is_empty() || left.contains(name));
        // One section that is refused must not hold back the others.
        for name in sections.collect::<BTreeSet<_>>() {
            let (changes, others): (Vec<_>, Vec<_>) = differences
                .iter()
                .filter(|one| section(&one.key) == name)
                .partition(|one| file.given.contains(&one.key));
            let resets = conflicting(&in_force, &changes, &others);
            let done = set_all(context, client, &changes, &resets).await;
            for one in others.iter().filter(|one| !resets.contains(one)) {
                context
                    .printer
                    .warning(format_args!("{} stays {}, because the cluster file does not set it", one.key, one.from));
            }
            refused().extend(done.is_err().then_some(name));
            result = done.and(result);
        }
        result
    })
}

fn assignment(key: &str, value: &str) -> String {
    format!("{key}={}", value.replace('$', "$$"))
}

/// Those of the values that the file does not set which must return to their defaults, so that `changes` are valid.
fn conflicting<'a>(
    in_force: &BTreeMap<String, String>,
    changes: &[&Difference],
    others: &[&'a Difference],
) -> Vec<&'a Difference> {
    let is_valid = |resets: &[&Difference]| {
        let new = changes.iter().chain(resets).map(|one| (&one.key, &one.to));
        let sets: Vec<String> = in_force.iter().chain(new).map(|(key, value)| assignment(key, value)).collect();
        shared_settings::with_changes(&Shared::default(), &sets).is_ok()
    };
    let mut resets = if is_valid(&[]) { Vec::new() } else { others.to_vec() };
    // The file's own values fit all defaults. So begin with those, and keep each value in force that fits, too.
    while let Some(fewer) =
        (0..resets.len()).map(|at| [&resets[..at], &resets[at + 1..]].concat()).find(|fewer| is_valid(fewer))
    {
        resets = fewer;
    }
    resets
}

async fn set_all(
    context: &Context,
    client: &mut Client,
    changes: &[&Difference],
    resets: &[&Difference],
) -> Result<(), Failure> {
    if !changes.is_empty() {
        let sets: Vec<String> = changes.iter().chain(resets).map(|one| assignment(&one.key, &one.to)).collect();
        shared_settings::bring_into_force(context, client, &sets).await?;
    }
    changes.iter().for_each(|one| context.printer.note(format_args!("from the cluster file: {one}")));
    resets.iter().for_each(|one| {
        context.printer.warning(format_args!("reset, because it conflicts with the cluster file: {one}"))
    });
    Ok(())
}

/// Gives the members their roles in the file, once for each start. Promotions come first.
fn apply_roles(context: &Context, group: &Group) -> Result<bool, Failure> {
    let Some(file) = group.file_to_apply() else { return Ok(true) };
    with_leader(group, async |client| {
        let config = members::view(context, client).await?.config;
        let differing = file.nodes.iter().filter_map(|node| {
            let id = config.member_named(&node.name)?.id;
            let is_voter = config.is_voter(id) || config.promotion_of(id).is_some();
            (is_voter != (node.role == MemberRole::Voter)).then_some((is_voter, id, node))
        });
        let Some((is_voter, id, node)) = differing.min_by_key(|(is_voter, ..)| *is_voter) else { return Ok(true) };
        let change = if is_voter { MemberChange::Demote(id) } else { MemberChange::Promote(id) };
        members::change(context, client, &format!("the new role of {}", node.name), change).await?;
        context.printer.note(format_args!("from the cluster file: {} is a {}", node.name, node.role.word()));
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
    if status.leader.is_none()
        && let Ok(replicas) = set.replicas()
    {
        let needed =
            status.members.iter().filter_map(|one| ordinal(&set.name, &one.name)).max().map_or(0, |last| last + 1);
        if needed > replicas && replicas > 0 {
            let cause =
                format!("it has {replicas} replicas, but its members need {needed}; scale up until it has a leader");
            return Err(Failure::new("E0631", "the cluster has no leader").cause(cause));
        }
    }
    if status.leader != Some(own) {
        return Ok(false);
    }
    let unknown = |error| Failure::new("E0631", "the members cannot follow `replicas`").because(&error);
    let wanted = || set.replicas().map(|replicas| (set.name.as_str(), replicas)).map_err(unknown);
    let view = with_client(options.clone(), async |client| members::view(context, client).await)?;
    if next_to_leave(&view.config, wanted()?, own, |_| true).is_none() {
        return Ok(false);
    }
    // A removed node exits, and the Service must have stopped sending clients there.
    std::thread::sleep(INTERVAL * 2);
    let wanted = wanted()?;
    with_client(options, async |client| {
        let view = members::view(context, client).await?;
        let statuses = client.status_of_all(&[], ANSWER_TIMEOUT).await;
        let is_running = |id: NodeId| statuses.iter().any(|(member, status)| member.id == id && status.is_ok());
        match next_to_leave(&view.config, wanted, own, is_running) {
            Some(id) if id == own => {
                let handed = client.call(RequestBody::Transfer { to: None }, Aim::Node(own), ANSWER_TIMEOUT).await;
                handed.map_err(|error| remote::failure("the handover", &error))?;
            }
            Some(id) => {
                let name = view.name(id);
                members::change(context, client, &format!("the removal of {name}"), MemberChange::Remove(id)).await?;
                context.printer.note(format_args!("removed {name}: the StatefulSet has {} replicas", wanted.1));
            }
            None => return Err(Failure::new("E0631", "no pod can leave").cause("no voter that would stay is running")),
        }
        Ok(false)
    })
}
