//! Which nodes may join the cluster, and which certificates it trusts: the part of a configuration that does not
//! concern votes.
//!
//! This is in the configuration because one entry both admits a member and uses up its invitation: two joining nodes
//! never use the same invitation, and a change of leader does not reopen it. The core only stores these facts and
//! checks their bounds; the node that answers a joining node compares secrets and checks certificates.

use core::fmt;

use super::change::ChangeRefusal;
use super::config::{Config, ENTRY_VERSION_OF_LASTING_REVOCATIONS};
use super::types::NodeId;

/// Maximum number of open invitations.
pub const INVITATIONS_MAX: usize = 32;

/// Maximum number of trusted authorities: the one that signs, and earlier ones that are not retired yet.
pub const AUTHORITIES_MAX: usize = 3;

/// Longest certificate of an authority, in bytes.
pub const AUTHORITY_BYTES_MAX: usize = 4 * 1024;

/// Maximum number of revoked names. None is ever dropped, because another CA may issue certificates for any period.
pub const REVOKED_MAX: usize = 2_048;

/// Seconds for which the removal of a declared client is remembered. Only certificates of the cluster's CA count
/// without a declaration, and none of them is valid for that long.
pub const REVOKED_FOR_S: i64 = 400 * 24 * 3_600;

/// `REVOKED_MAX` before `ENTRY_VERSION_OF_LASTING_REVOCATIONS`.
const FORMER_REVOKED_MAX: usize = 256;

/// Maximum number of revoked names in a valid configuration. A restore merges the lists of several clusters.
const MERGED_REVOKED_MAX: usize = 2 * REVOKED_MAX;

/// A longer name counts several times, so that the limits also bound the size of a configuration.
const REVOKED_NAME_BYTES: usize = 64;

/// Random number that identifies an invitation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct InvitationId(pub u64);

impl fmt::Display for InvitationId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// Permission for one node to join with a secret, until a given log time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Invitation {
    /// Names the invitation; unlike the secret, it may be shown.
    pub id: InvitationId,
    /// SHA-256 of the secret.
    pub secret_hash: [u8; 32],
    /// The log time at which it ends (R110).
    pub ends_ms: u64,
    /// The only name that the joining node may have; none allows any.
    pub name: Option<String>,
    /// The role that the joining node gets.
    pub goal: Goal,
    /// The node that has used it. A used invitation stays until its end, so that a node that lost the answer can ask
    /// again.
    pub taken: Option<Taken>,
}

/// The node that used an invitation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Taken {
    /// The id that the node got as a member.
    pub by: NodeId,
    /// SHA-256 of the joining node's public key. Only a node with this key may use the invitation again, if the answer
    /// was lost.
    pub key_hash: [u8; 32],
}

/// Role that a new learner gets once it has caught up (R75).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Goal {
    /// It stays a learner.
    Learner,
    /// It becomes an additional voter.
    #[default]
    Voter,
    /// A voter in place of this member, which leaves in the same joint change (R73).
    InPlaceOf(NodeId),
}

/// A learner that becomes a voter as soon as it has caught up, under this leader or a later one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct PendingPromotion {
    /// The learner.
    pub id: NodeId,
    /// The member that leaves in the same step.
    pub replaces: Option<NodeId>,
}

/// A client whose certificates are refused.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Revoked {
    /// The name in the client's certificates.
    pub name: String,
    /// Time in seconds since 1970. Certificates issued until then are refused; later ones under the same name are good.
    pub issued_until_s: i64,
}

/// How full the list of revoked names is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RevocationSpace {
    /// The number of names. A long one counts several times.
    pub used: usize,
    /// The number up to which further names are accepted.
    pub limit: usize,
}

impl RevocationSpace {
    /// The space in this configuration.
    pub fn of(config: &Config) -> RevocationSpace {
        let is_former = config.entry_version < ENTRY_VERSION_OF_LASTING_REVOCATIONS;
        let used = config.trust.revoked.iter().map(|one| one.name.len().div_ceil(REVOKED_NAME_BYTES)).sum();
        RevocationSpace { used, limit: if is_former { FORMER_REVOKED_MAX } else { REVOKED_MAX } }
    }

    /// Whether this name can be revoked. One that is in the list needs no further space.
    pub fn admits(config: &Config, name: &str) -> bool {
        let space = RevocationSpace::of(config);
        space.used + name.len().div_ceil(REVOKED_NAME_BYTES) <= space.limit
            || config.trust.revoked.iter().any(|one| one.name == name)
    }

    /// Whether three quarters are used.
    pub fn is_low(self) -> bool {
        self.used * 4 >= self.limit * 3
    }

    /// Whether a later entry version has a higher limit.
    pub fn grows_with_upgrade(self) -> bool {
        self.limit < REVOKED_MAX
    }

    /// Whether a restored cluster can begin with this list.
    pub fn is_restorable(self) -> bool {
        self.used <= if self.grows_with_upgrade() { self.limit } else { MERGED_REVOKED_MAX }
    }
}

/// Everything about trust that a configuration carries.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Trust {
    /// Sorted by id.
    pub invitations: Vec<Invitation>,
    /// Certificates (DER) of the trusted authorities; the first one signs. Empty: the authority that each node was
    /// created with.
    pub authorities: Vec<Vec<u8>>,
    /// Sorted by name.
    pub revoked: Vec<Revoked>,
}

/// A change of [`Trust`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TrustChange {
    /// Opens an invitation.
    Invite(Invitation),
    /// Ends an invitation; a member that it has admitted stays.
    Withdraw(InvitationId),
    /// Replaces the list of certificate authorities.
    Authorities(Vec<Vec<u8>>),
    /// Refuses the present certificates of a client.
    Revoke(Revoked),
}

impl Trust {
    /// The invitation with this id, used or not.
    pub fn invitation(&self, id: InvitationId) -> Option<&Invitation> {
        self.invitations.iter().find(|invitation| invitation.id == id)
    }

    /// Whether the lists are in order and within their bounds.
    pub(super) fn is_valid(&self) -> bool {
        self.invitations.len() <= INVITATIONS_MAX
            && self.invitations.is_sorted_by(|one, other| one.id < other.id)
            && self.authorities.len() <= AUTHORITIES_MAX
            && self.authorities.iter().all(|one| one.len() <= AUTHORITY_BYTES_MAX)
            && self.revoked.len() <= MERGED_REVOKED_MAX
            && self.revoked.is_sorted_by(|one, other| one.name < other.name)
    }

    pub(super) fn revoke(&mut self, revoked: &Revoked) {
        match self.revoked.binary_search_by(|one| one.name.cmp(&revoked.name)) {
            // A leader whose clock is behind must not shorten a revocation.
            Ok(at) => self.revoked[at].issued_until_s = self.revoked[at].issued_until_s.max(revoked.issued_until_s),
            Err(at) => self.revoked.insert(at, revoked.clone()),
        }
    }

    /// Marks an invitation as used. The node that has used it may do so again.
    pub(super) fn take(&mut self, id: InvitationId, taken: Taken) -> Result<(), ChangeRefusal> {
        let invitation = self.invitations.iter_mut().find(|invitation| invitation.id == id);
        let open = invitation.filter(|invitation| invitation.taken.is_none_or(|before| before == taken));
        open.ok_or(ChangeRefusal::NotInvited { id })?.taken = Some(taken);
        Ok(())
    }
}

/// Whether this node gets the key of the cluster's CA. A node that joins a single voter gets it before its promotion,
/// because that voter may be removed right afterwards.
pub fn may_have_authority_key(config: &Config, id: NodeId) -> bool {
    config.is_voter(id) || config.voters.len() == 1 && config.rising.iter().any(|pending| pending.id == id)
}

/// The trust of `config` after `change`.
pub(super) fn next_trust(config: &Config, change: &TrustChange) -> Result<Trust, ChangeRefusal> {
    let mut trust = config.trust.clone();
    match change {
        TrustChange::Invite(invitation) => {
            check_invitation(config, invitation)?;
            trust.invitations.retain(|one| one.id != invitation.id);
            trust.invitations.push(invitation.clone());
            trust.invitations.sort_unstable_by_key(|one| one.id);
        }
        TrustChange::Withdraw(id) => trust.invitations.retain(|one| one.id != *id),
        TrustChange::Authorities(authorities) => trust.authorities.clone_from(authorities),
        TrustChange::Revoke(revoked) => {
            if !RevocationSpace::admits(config, &revoked.name) {
                return Err(ChangeRefusal::TooMuch);
            }
            trust.revoke(revoked);
        }
    }
    if trust.is_valid() { Ok(trust) } else { Err(ChangeRefusal::TooMuch) }
}

fn check_invitation(config: &Config, invitation: &Invitation) -> Result<(), ChangeRefusal> {
    if let Goal::InPlaceOf(id) = invitation.goal
        && !config.is_member(id)
    {
        return Err(ChangeRefusal::UnknownMember { id });
    }
    let namesake = invitation.name.as_ref().and_then(|name| config.member_named(name));
    match namesake.filter(|member| invitation.goal != Goal::InPlaceOf(member.id)) {
        Some(member) => Err(ChangeRefusal::Taken { by: member.id, what: "name" }),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Member, StorageId};

    fn config() -> Config {
        let member = |id: u64| Member {
            id: NodeId(id),
            name: format!("n{id}"),
            address: format!("h{id}:1"),
            storage: StorageId(id.into()),
        };
        Config::of((1..=3).map(member).collect(), Vec::new())
    }

    fn invitation(id: u64) -> Invitation {
        Invitation { id: InvitationId(id), ends_ms: 1, ..Invitation::default() }
    }

    /// Attack: a used token after a change of leader or a restart of all nodes.
    #[test]
    fn only_one_node_can_use_an_invitation() {
        let mut trust = next_trust(&config(), &TrustChange::Invite(invitation(7))).expect("it is allowed");
        let (first, second) = (Taken { by: NodeId(4), key_hash: [1; 32] }, Taken { by: NodeId(5), key_hash: [2; 32] });
        assert_eq!(trust.take(InvitationId(7), first), Ok(()));
        assert_eq!(trust.take(InvitationId(7), first), Ok(()), "the answer may have been lost");
        for other in [second, Taken { by: first.by, ..second }] {
            let refused = Err(ChangeRefusal::NotInvited { id: InvitationId(7) });
            assert_eq!(trust.take(InvitationId(7), other), refused);
        }
        let unknown = Err(ChangeRefusal::NotInvited { id: InvitationId(8) });
        assert_eq!(trust.take(InvitationId(8), first), unknown);
    }

    #[test]
    fn invitations_and_authorities_are_bounded() {
        let mut config = config();
        for id in 0..INVITATIONS_MAX as u64 {
            config.trust = next_trust(&config, &TrustChange::Invite(invitation(id))).expect("there is room");
        }
        assert_eq!(next_trust(&config, &TrustChange::Invite(invitation(99))), Err(ChangeRefusal::TooMuch));
        let again = TrustChange::Invite(Invitation { ends_ms: 5, ..invitation(3) });
        assert_eq!(next_trust(&config, &again).expect("it replaces one").invitations[3].ends_ms, 5);
        let long = TrustChange::Authorities(vec![vec![0; AUTHORITY_BYTES_MAX + 1]]);
        assert_eq!(next_trust(&config, &long), Err(ChangeRefusal::TooMuch));
    }

    fn revoke(name: &str, issued_until_s: i64) -> TrustChange {
        TrustChange::Revoke(Revoked { name: name.to_owned(), issued_until_s })
    }

    #[test]
    fn no_later_revocation_ends_or_shortens_an_earlier_one() {
        let mut config = config();
        for change in [revoke("shop", 7), revoke("ann", i64::MAX), revoke("shop", 9), revoke("shop", 8)] {
            config.trust = next_trust(&config, &change).expect("there is room");
        }
        assert_eq!(config.trust.revoked[1..], [Revoked { name: "shop".to_owned(), issued_until_s: 9 }]);
    }

    #[test]
    fn the_list_of_revocations_is_as_long_as_all_members_allow() {
        for (entry_version, limit) in [(15, 256), (16, 2_048)] {
            let mut config = Config { entry_version, ..config() };
            assert!(!RevocationSpace::of(&config).is_low());
            config.trust.revoked =
                (1..limit).map(|number| Revoked { name: format!("c{number:04}"), issued_until_s: 1 }).collect();
            assert!(RevocationSpace::of(&config).is_low());
            assert_eq!(next_trust(&config, &revoke(&"long".repeat(20), 2)), Err(ChangeRefusal::TooMuch));
            config.trust = next_trust(&config, &revoke("last", 2)).expect("there is room");
            assert_eq!(next_trust(&config, &revoke("more", i64::MAX)), Err(ChangeRefusal::TooMuch));
            config.trust.revoked.push(Revoked { name: "merged".to_owned(), issued_until_s: 1 });
            assert_eq!(RevocationSpace::of(&config).is_restorable(), entry_version == 16);
            next_trust(&config, &revoke("last", 3)).expect("a listed name needs no room");
        }
    }

    #[test]
    fn a_withdrawn_invitation_is_gone_and_the_others_stay() {
        let mut config = config();
        for id in [7, 8] {
            config.trust = next_trust(&config, &TrustChange::Invite(invitation(id))).expect("it is allowed");
        }
        let trust = next_trust(&config, &TrustChange::Withdraw(InvitationId(7))).expect("it is allowed");
        assert_eq!(trust.invitation(InvitationId(7)), None);
        assert_eq!(trust.invitation(InvitationId(8)), Some(&invitation(8)));
    }

    /// R127: a configuration from the network or a disk may hold anything.
    #[test]
    fn trust_that_is_out_of_order_or_above_a_limit_is_invalid() {
        fn revoked(name: &str) -> Revoked {
            Revoked { name: name.to_owned(), issued_until_s: 1 }
        }
        let valid = Trust {
            invitations: vec![invitation(1), invitation(2)],
            authorities: vec![vec![0; AUTHORITY_BYTES_MAX]; AUTHORITIES_MAX],
            revoked: vec![revoked("a"), revoked("b")],
        };
        assert!(valid.is_valid());
        let breaks: [fn(&mut Trust); 8] = [
            |trust| trust.invitations = (0..=INVITATIONS_MAX as u64).map(invitation).collect(),
            |trust| trust.invitations.reverse(),
            |trust| trust.invitations.push(invitation(2)),
            |trust| trust.authorities.push(Vec::new()),
            |trust| trust.authorities[1].push(0),
            |trust| trust.revoked = (0..=MERGED_REVOKED_MAX).map(|number| revoked(&format!("{number:04}"))).collect(),
            |trust| trust.revoked.reverse(),
            |trust| trust.revoked.push(revoked("b")),
        ];
        for (number, break_it) in breaks.into_iter().enumerate() {
            let mut trust = valid.clone();
            break_it(&mut trust);
            assert!(!trust.is_valid(), "break {number}");
        }
    }

    #[test]
    fn an_invitation_can_replace_only_a_member_and_reserve_only_a_free_name() {
        let invite = |name: Option<&str>, goal| {
            let invitation = Invitation { name: name.map(str::to_owned), goal, ..invitation(7) };
            next_trust(&config(), &TrustChange::Invite(invitation)).map(|trust| trust.invitations.len())
        };
        assert_eq!(invite(Some("n4"), Goal::InPlaceOf(NodeId(3))), Ok(1));
        assert_eq!(invite(Some("n3"), Goal::InPlaceOf(NodeId(3))), Ok(1));
        assert_eq!(invite(None, Goal::InPlaceOf(NodeId(9))), Err(ChangeRefusal::UnknownMember { id: NodeId(9) }));
        assert_eq!(invite(Some("n2"), Goal::Voter), Err(ChangeRefusal::Taken { by: NodeId(2), what: "name" }));
    }
}
