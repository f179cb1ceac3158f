//! Invitations for nodes that are to join, each with a token.

use std::time::Duration;

use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::MemberChange;
use raftctl_kv::codec::token::{SECRET_BYTES, Token};
use raftctl_raft::{Config, Goal, Invitation, InvitationId, NodeId, TrustChange};
use raftctl_transport::identity::authority_hash;
use rand::RngExt as _;
use rand::rand_core::UnwrapErr;
use rand::rngs::SysRng;
use ring::digest::{SHA256, digest};

use crate::members::View;
use crate::{Admin, Event, Requests};

/// Name of the request for an invitation in error messages.
pub const INVITATION: &str = "the invitation";

/// Name of the request that ends an invitation.
pub const WITHDRAWAL: &str = "revoking the invitation";

/// The node that is invited.
pub struct InvitationRequest<'a> {
    /// Time until the token expires.
    pub ttl: Duration,
    /// The name that the node must have; with none, it may have any.
    pub name: Option<&'a str>,
    /// Member whose place the node takes.
    pub replaces: Option<&'a str>,
    pub is_learner: bool,
}

impl<R: Requests> Admin<'_, R> {
    /// Creates an invitation, and returns its token. `authority` is the hash of the CA that signs.
    pub async fn invite(&mut self, authority: [u8; 32], wanted: &InvitationRequest<'_>) -> Result<Token, Failure> {
        let view = self.configuration().await?;
        let goal = goal(&view, wanted)?;
        // The admin may have the identity of a predecessor, whose CA no node has.
        let listed: Vec<_> = view.config.trust.authorities.iter().filter_map(|der| authority_hash(der).ok()).collect();
        let authority = listed.first().filter(|_| !listed.contains(&authority)).map_or(authority, |signing| *signing);
        let token = self.open_invitation(&view, authority, wanted.name, goal, wanted.ttl).await?;
        if let (Some(name), Goal::InPlaceOf(id)) = (wanted.replaces, goal)
            && stays_learner(&view.config, id)
        {
            self.emit(Event::ReplacesLearner(name.to_owned()));
        }
        Ok(token)
    }

    /// `invite` for a caller that has read the configuration and chosen the goal.
    pub async fn open_invitation(
        &mut self,
        view: &View,
        authority: [u8; 32],
        name: Option<&str>,
        goal: Goal,
        ttl: Duration,
    ) -> Result<Token, Failure> {
        let secret: [u8; SECRET_BYTES] = UnwrapErr(SysRng).random();
        let secret_hash = digest(&SHA256, &secret).as_ref().try_into().expect("SHA-256 has 32 bytes");
        let id = InvitationId(rand::random());
        let ends_ms = u64::try_from(ttl.as_millis()).unwrap_or(u64::MAX);
        let invitation = Invitation { id, secret_hash, ends_ms, name: name.map(str::to_owned), goal, taken: None };
        self.change(INVITATION, MemberChange::Trust(TrustChange::Invite(invitation))).await?;
        let addresses = view.config.members.iter().map(|member| member.address.clone()).collect();
        Ok(Token { id, secret, authority, addresses })
    }

    /// Ends an open invitation.
    pub async fn withdraw_invitation(&mut self, id: InvitationId) -> Result<(), Failure> {
        if self.configuration().await?.config.trust.invitation(id).is_none() {
            return Err(
                Failure::new(Code::InvalidChange, format!("no open invitation {id}")).fix(raftctl("token list"))
            );
        }
        self.change(WITHDRAWAL, MemberChange::Trust(TrustChange::Withdraw(id))).await.map(drop)
    }
}

/// What becomes of the node that is invited.
fn goal(view: &View, wanted: &InvitationRequest<'_>) -> Result<Goal, Failure> {
    let Some(name) = wanted.replaces else {
        return Ok(if wanted.is_learner { Goal::Learner } else { Goal::Voter });
    };
    let id = view.member(name)?.id;
    let promotion = view.config.promotion_of(id);
    let Some(old) = promotion.and_then(|promotion| promotion.replaces).filter(|old| view.config.is_member(*old)) else {
        return Ok(Goal::InPlaceOf(id));
    };
    // A node in its place would leave the old member in the cluster, and could not have that member's address.
    Err(Failure::new(Code::InvalidChange, format!("{name} is still joining, to replace {}", view.name(old)))
        .cause("the cluster promotes it when it has caught up")
        .fix((
            "wait; or, if it was interrupted while it joined: ",
            raftctl("member remove").with(name),
            ", then create the token",
        )))
}

/// Whether this member is a learner that is not to become a voter.
fn stays_learner(config: &Config, id: NodeId) -> bool {
    config.learners.contains(&id) && config.promotion_of(id).is_none()
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{LogId, Member, PendingPromotion, StorageId};

    use super::*;

    /// A machine failed while it joined in place of n3, so `token create --replace n3` is repeated.
    #[test]
    fn a_node_that_is_joining_in_place_of_another_is_not_replaced_itself() {
        let member = |(id, name): (u64, &str)| Member {
            id: NodeId(id),
            name: name.to_owned(),
            address: format!("h{id}:1"),
            storage: StorageId(id.into()),
        };
        let members = [(1, "n1"), (2, "n2"), (3, "n3-old"), (4, "n3"), (5, "w")].map(member).to_vec();
        let mut config = Config::of(members, vec![NodeId(4), NodeId(5)]);
        config.rising = vec![PendingPromotion { id: NodeId(4), replaces: Some(NodeId(3)) }];
        assert_eq!([1, 4, 5].map(|id| stays_learner(&config, NodeId(id))), [false, false, true]);
        let view = View { config, at: LogId::default(), log_time_ms: 0 };
        let replacing = |name: &str| {
            let wanted =
                InvitationRequest { ttl: Duration::from_secs(1), name: None, replaces: Some(name), is_learner: false };
            goal(&view, &wanted).map_err(|failure| failure.fix_text())
        };
        assert_eq!(replacing("n3-old").unwrap(), Goal::InPlaceOf(NodeId(3)));
        let fix = replacing("n3").unwrap_err();
        assert!(fix.contains("raftctl member remove n3,"), "{fix}");
    }
}
