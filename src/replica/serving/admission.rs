//! The one check of rights that every request of the native protocol passes before any handler sees it.

use raftctl_kv::api::{CertifyRequest, Right};
use raftctl_kv::codec::client::policy::{Policy, Scope, Senders};
use raftctl_kv::state_machine::{Need, Prefixes, StateMachine, Verdict};
use raftctl_raft::{Config, NodeId, may_have_authority_key};

use crate::Replica;

/// The holder of the certificate of a connection.
#[derive(Clone, Copy, Debug)]
pub enum Sender<'a> {
    Node(NodeId),
    Client {
        /// The highest right of its role.
        right: Right,
        /// None if it may use all keys.
        prefixes: Option<&'a Prefixes>,
        may_back_up: bool,
    },
}

/// Why a request is not admitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Denial<'a> {
    Outside(&'a Prefixes),
    Lacks(Right),
    NoMember,
    NotFromLeader,
    /// A new voter may learn of its promotion before the receiver does, so it should ask again.
    PromotionPending,
}

/// Returns whether the replicas must check the leases of the request again. `is_renewal` says whether a requested
/// certificate only renews that of the sender.
///
/// # Errors
/// The sender may not send this request.
#[inline]
pub fn admit<'a>(
    policy: Policy<'_>,
    sender: Sender<'a>,
    is_renewal: impl FnOnce(&CertifyRequest) -> bool,
    config: &Config,
    leader: Option<NodeId>,
) -> Result<Verdict, Denial<'a>> {
    let verdict = match sender {
        Sender::Client { prefixes: Some(prefixes), .. } => match prefixes.decide(&policy.scope.needs(), None) {
            Verdict::Denied => return Err(Denial::Outside(prefixes)),
            verdict => verdict,
        },
        _ => Verdict::Allowed,
    };
    let needed = match sender {
        // Users limit other clients.
        Sender::Client { right: Right::Write, .. } if policy.scope.changes_users() => Some(Right::Administer),
        _ => policy.senders.right(),
    };
    let is_allowed = match sender {
        Sender::Client { right, .. } if needed.is_some_and(|needed| right >= needed) => true,
        Sender::Client { may_back_up, .. } => match policy.senders {
            Senders::BackupReaders => may_back_up,
            Senders::AdminsAndHolder(request) => is_renewal(request),
            _ => false,
        },
        Sender::Node(id) => match policy.senders {
            Senders::Readers => config.is_member(id) || id >= config.next_id,
            Senders::Writers | Senders::BackupReaders | Senders::Members => config.is_member(id),
            Senders::AdminsAndHolder(request) => config.is_member(id) && is_renewal(request),
            Senders::AdminsAndVoters if may_have_authority_key(config, id) => true,
            Senders::AdminsAndVoters if config.promotion_of(id).is_some() => return Err(Denial::PromotionPending),
            Senders::AdminsAndNode(named) => named == id,
            Senders::Leader => leader == Some(id),
            Senders::Admins | Senders::AdminsAndVoters => false,
        },
    };
    match (needed, policy.senders) {
        _ if is_allowed => Ok(verdict),
        (Some(right), _) => Err(Denial::Lacks(right)),
        (None, Senders::Leader) => Err(Denial::NotFromLeader),
        (None, _) => Err(Denial::NoMember),
    }
}

/// Whether a request that an etcd user may limit must be refused as busy. The entries that a new leader has yet to apply
/// may enable authentication, or add that user.
#[inline]
pub fn must_await_users(scope: Scope<'_>, replica: &Replica) -> bool {
    matches!(scope, Scope::Command(_)) && replica.is_leader() && !replica.has_applied_present_term()
}

/// Judges an admitted request of a client that is no admin by the etcd user with its name, if there is one. Returns
/// whether the replicas must check its leases again.
///
/// # Errors
/// The first need that the roles of the user do not allow.
#[inline]
pub fn admit_user(scope: Scope<'_>, name: &str, state: &StateMachine) -> Result<Verdict, Need> {
    if state.users_limiting(name).is_none() {
        return Ok(Verdict::Allowed);
    }
    let needs = scope.needs_of_user();
    let has_lease = needs.iter().any(|need| matches!(need, Need::Lease(..)));
    match needs.into_iter().find(|need| !state.user_allows(name, need)) {
        Some(need) => Err(need),
        None if has_lease => Ok(Verdict::DependsOnLeases),
        None => Ok(Verdict::Allowed),
    }
}

#[cfg(test)]
mod tests {
    use raftctl_kv::api::RequestBody;

    use super::*;
    use crate::testing::member;

    /// `tests/processes/access/admission.txt` has all other senders. A removed node cannot connect for that test.
    #[test]
    fn a_removed_node_may_not_even_read() {
        let config = Config::of(vec![member(NodeId(2))], Vec::new());
        let status = RequestBody::Status;
        let answers = [1, 2, 3].map(|id| admit(status.policy(), Sender::Node(NodeId(id)), |_| true, &config, None));
        assert_eq!(answers, [Err(Denial::Lacks(Right::Read)), Ok(Verdict::Allowed), Ok(Verdict::Allowed)]);
    }
}
