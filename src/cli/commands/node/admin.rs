//! A voter with `--secret` as a client of its own cluster. It has the CA key, so it can issue itself an admin's rights.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::{Mutex, TryLockError};
use std::time::Duration;

use raftctl_client::{Aim, Client, ClientOptions, Endpoint};
use raftctl_cluster::spec::MemberRole;
use raftctl_diagnostic::{Exit, Failure};
use raftctl_formation::{Admission, admission};
use raftctl_kv::api::{Answer, MemberChange, NodeStatus, RequestBody};
use raftctl_raft::{NodeId, TrustChange};
use raftctl_storage::layout::{self, NodeFile};
use raftctl_transport::identity::{Authority, ClientRole, NODE_ADMIN};

use super::group::{Group, Reply};
use crate::Context;
use crate::connection::{invitations, members, remote};
use crate::targets::disk_status;

/// Time to find the leader, and for a member to answer.
pub(super) const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Time for all steps of an invitation.
const INVITATION_TIMEOUT: Duration = Duration::from_secs(10);

/// Lifetime of a token, within which its node must download a snapshot.
const TOKEN_TTL: Duration = Duration::from_secs(3_600);

/// Makes contexts for other threads, in which this node's cluster is selected.
pub(super) fn context_of(context: &Context, group: &Group) -> impl Fn() -> Context + Clone + Send + use<> {
    let (global, environment) =
        (context.global.for_cluster(&group.cluster, &context.environment), context.environment.clone());
    move || Context::new(global.clone(), environment.clone())
}

/// The options of a client that begins at this node; none while the node lacks the CA key.
pub(super) fn as_admin(group: &Group) -> Option<ClientOptions> {
    let identity = Authority::load(&layout::identity_dir(&group.directory))
        .ok()?
        .issue_client(ClientRole::Admin, NODE_ADMIN)
        .ok()?;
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
pub(super) fn with_leader(
    group: &Group,
    duty: impl AsyncFnOnce(&mut Client) -> Result<bool, Failure>,
) -> Result<bool, Failure> {
    let Some(options) = as_admin(group) else { return Ok(false) };
    let own = options.endpoints[0].id;
    with_client(options, async |client| Ok(leader(client, own).await.is_some() && duty(client).await?))
}

/// The leader, as this node knows it.
async fn leader(client: &mut Client, own: NodeId) -> Option<NodeId> {
    status(client, own).await?.leader
}

pub(super) async fn status(client: &mut Client, own: NodeId) -> Option<Box<NodeStatus>> {
    match client.call(RequestBody::Status, Aim::Node(own), ANSWER_TIMEOUT).await.ok()?.answer {
        Answer::Status(status) => Some(status),
        _ => None,
    }
}

/// Whether this node has a leader, or is the only member, as it is right after a restore.
pub(super) fn is_alive(group: &Group) -> bool {
    let Ok(file) = NodeFile::read(&group.directory) else { return false };
    let is_alone = || disk_status::read_config(&group.directory, &file).1.is_some_and(|one| one.members.len() == 1);
    with_leader(group, async |_| Ok(true)).unwrap_or(false) || is_alone()
}

/// The answer to a peer that has no data.
pub(super) fn token_for(context: &Context, group: &Group, name: &str, role: MemberRole) -> Reply {
    static INVITING: Mutex<()> = Mutex::new(());
    let refused = |because: &str| Reply::Refused(because.to_owned());
    match group.lists(name) {
        Ok(true) => {}
        Ok(false) => return refused(&format!("its list of peers lacks {name}")),
        Err(error) => return refused(&format!("it does not know its peers: {error}")),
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

/// Whether the leader reports that the member with this id was removed; false if that is unknown.
pub(super) fn was_removed(context: &Context, group: &Group, id: NodeId) -> bool {
    let ask = async |client: &mut Client| {
        let view = tokio::time::timeout(ANSWER_TIMEOUT, members::view(context, client)).await;
        Ok(matches!(view, Ok(Ok(view)) if id < view.config.next_id && view.config.member(id).is_none()))
    };
    with_leader(group, ask).unwrap_or(false)
}
