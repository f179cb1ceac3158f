//! How one configuration becomes the next: which changes a caller may request, and which are refused (R70, R72, R73,
//! R81).
//!
//! Depends on the configuration in force alone; `reconfigure.rs` decides whether a change may begin now.

use core::fmt;

use super::admission::{
    Goal, InvitationId, PendingPromotion, RevocationSpace, Revoked, Taken, TrustChange, next_trust,
};
use super::config::{Config, Extension, ID_MAX, MEMBERS_MAX, Member};
use super::lineage::{Lineage, with_starts};
use super::names::map_nodes;
use super::types::{Index, LogId, NodeId, Term};
use super::witness_state::WitnessId;

/// Longest name of a member, in bytes. Names and addresses are limited because every node keeps the configuration in
/// its memory and in its log.
const NAME_BYTES_MAX: usize = 40;
/// Longest address of a member, in bytes.
pub const ADDRESS_BYTES_MAX: usize = 300;

/// Longest URL at which programs that were written for etcd find a member, in bytes.
pub const CLIENT_URL_BYTES_MAX: usize = 128;

/// Change of the cluster's members that a caller requests. A request for the present state changes nothing (R81).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// A new member. It joins as a learner (R75).
    AddLearner {
        /// Its id must not have been used before: `Config::next_id`, or a greater one.
        member: Member,
        /// The role that it gets once it has caught up.
        goal: Goal,
        /// The invitation that the new member uses up, and the SHA-256 of its public key.
        invitation: Option<(InvitationId, [u8; 32])>,
    },
    /// A learner that has caught up becomes a voter.
    Promote {
        /// The learner.
        id: NodeId,
    },
    /// A voter becomes a learner.
    Demote {
        /// The voter.
        id: NodeId,
    },
    /// A voter or a learner leaves the cluster.
    Remove {
        /// The member.
        id: NodeId,
    },
    /// Exactly these present members stay, as voters and as learners; all others leave. More than one changed vote
    /// needs a joint configuration (§6).
    Replace {
        /// The voters after the change.
        voters: Vec<NodeId>,
        /// The learners after the change.
        learners: Vec<NodeId>,
        /// Leave the joint configuration as soon as it is committed. Otherwise even a single changed vote goes through
        /// a joint configuration, which stays until `Leave`.
        auto_leave: bool,
    },
    /// From the joint configuration to its new half.
    Leave,
    /// These members have new addresses. One change for all of them, since two members may have swapped addresses.
    Readdress(Vec<(NodeId, String)>),
    /// Registers the random storage ids that these members chose at their last start and sent to the leader. By these
    /// ids, peers recognise a copied data directory (R116).
    Register(Vec<(NodeId, Lineage)>),
    /// New URLs at which programs that were written for etcd find these members. An empty text removes a URL.
    SetClientUrls(Vec<(NodeId, String)>),
    /// The address of the witness for two voters. An empty text removes it.
    SetWitness(String),
    /// A witness with its id, or the id of the present witness if that has none (R151).
    NameWitness {
        /// Where the witness is.
        address: String,
        /// The id that the object at this address must have.
        id: WitnessId,
    },
    /// The same configuration once more. Its commit shows that a quorum stores entries now.
    Repeat,
    /// Allows entries up to this version in the log: every member understands them.
    RaiseEntryVersion(u16),
    /// A change of invitations, certificate authorities or revocations.
    Trust(TrustChange),
    /// Replaces the text of `Extension::Declarations`.
    Declare(String),
    /// Records that this cluster replaces others, and takes over their revocations.
    Keep {
        /// The new text of `Extension::Succession`.
        succession: String,
        /// Further revocations.
        revoked: Vec<Revoked>,
    },
}

impl Change {
    /// The configurations, one or two, through which this change leads from `config`; none when it changes nothing.
    ///
    /// # Errors
    /// Why every leader would refuse this change, whatever its own state is. `at` is the index of the entry of
    /// `config`, for the message.
    pub fn steps(&self, config: &Config, at: Index) -> Result<Vec<Config>, ChangeRefusal> {
        let mut steps: Vec<Config> = next_config(config, at, self)?.into_iter().collect();
        if let Some(joint) = steps.last().filter(|config| config.is_joint() && config.auto_leave) {
            steps.push(after_joint(joint));
        }
        Ok(steps)
    }
}

/// Why a change is not made. Nothing has been appended. `N` identifies nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum ChangeRefusal<N: fmt::Display = NodeId> {
    /// `leader` is the leader that this node knows, if any. The caller should ask that one (R112).
    #[error("it is not the leader{}", .leader.as_ref().map_or(String::new(), |leader| format!(", ask {leader}")))]
    NotLeader {
        /// The leader, as far as this node knows.
        leader: Option<N>,
    },
    /// A transfer of leadership is under way.
    #[error("it is handing over to {to}")]
    Transferring {
        /// The target of the transfer.
        to: N,
    },
    /// The node has stopped, or is about to.
    #[error("it has stopped")]
    Stopped,
    /// While nothing of the leader's own term is committed, a change by an earlier leader may still reach a quorum
    /// (R72, raft-dev July 2015).
    #[error("nothing of term {term} is committed yet")]
    NothingCommitted {
        /// The leader's term.
        term: Term,
    },
    /// One change at a time (R72).
    #[error("the configuration at {at} is not committed yet")]
    Uncommitted {
        /// The entry of the configuration that is not committed.
        at: Index,
    },
    /// While joint, only leaving is possible (R73).
    #[error("the configuration at {at} is joint and must be left first")]
    Joint {
        /// The entry of the joint configuration.
        at: Index,
    },
    /// `Leave` needs a joint configuration.
    #[error("there is no joint configuration to leave")]
    NotJoint,
    /// The caller has based its decision on another configuration.
    #[error("the current configuration is the one at {in_force}")]
    Stale {
        /// The entry of the present configuration.
        in_force: LogId,
    },
    /// A cluster needs at least one voter.
    #[error("no voter would be left")]
    NoVoters,
    /// Ids begin with one; zero means no node.
    #[error("{id} is not a valid member ID")]
    UnusableId {
        /// The refused id.
        id: N,
    },
    /// Ids are never reused: messages of the former member may still be under way.
    #[error("{id} was used before; the next free ID is {next_id}")]
    IdReused {
        /// The refused id.
        id: N,
        /// The lowest id that is still free.
        next_id: N,
    },
    /// The change names a node that is no member.
    #[error("{id} is not a member")]
    UnknownMember {
        /// That node.
        id: N,
    },
    /// A member is either a voter or a learner.
    #[error("{id} is listed both as a voter and as a learner")]
    NamedTwice {
        /// The member that is in both lists.
        id: N,
    },
    /// A text of the member is empty or too long.
    #[error("the member's {what} is empty or too long")]
    Unusable {
        /// Which text it is, such as the name.
        what: &'static str,
    },
    /// Name, address and data directory belong to one member each.
    #[error("{by} already uses that {what}")]
    Taken {
        /// The member that has it.
        by: N,
        /// Which of the three it is.
        what: &'static str,
    },
    /// The cluster has `MEMBERS_MAX` members already.
    #[error("a cluster can have at most {MEMBERS_MAX} members")]
    TooManyMembers,
    /// As a voter it would block every commit until it has caught up (R75).
    #[error("{id} has not caught up: {missing} entries are missing")]
    NotCaughtUp {
        /// The learner.
        id: N,
        /// Number of entries that it lacks.
        missing: u64,
    },
    /// A member that does not answer may be unable to vote (R75).
    #[error("{id} has not answered within the election timeout")]
    NotHeard {
        /// The silent member.
        id: N,
    },
    /// The invitation does not exist, or another node has used it.
    #[error("invitation {id} is not open")]
    NotInvited {
        /// The invitation.
        id: InvitationId,
    },
    /// The change would exceed a limit of `Trust`.
    #[error("too many invitations, certificate authorities or revocations, or one of them is too long")]
    TooMuch,
    /// With two witnesses, each of two voters could go on alone (R148).
    #[error("the cluster has another witness, which must be removed first")]
    HasWitness,
}

map_nodes!(
    ChangeRefusal<fmt::Display>: NotLeader { leader @option }, Transferring { to @node }, Stopped,
    NothingCommitted { term }, Uncommitted { at }, Joint { at }, NotJoint, Stale { in_force }, NoVoters,
    UnusableId { id @node }, IdReused { id @node, next_id @node }, UnknownMember { id @node },
    NamedTwice { id @node }, Unusable { what }, Taken { by @node, what }, TooManyMembers,
    NotCaughtUp { id @node, missing }, NotHeard { id @node }, NotInvited { id }, TooMuch, HasWitness
);

fn with_succession(config: &Config, succession: &str, revoked: &[Revoked]) -> Result<Config, ChangeRefusal> {
    let mut next = config.clone();
    next.set_extension(Extension::Succession, succession);
    revoked.iter().for_each(|one| next.trust.revoke(one));
    if RevocationSpace::of(&next).is_restorable() && next.trust.is_valid() {
        Ok(next)
    } else {
        Err(ChangeRefusal::TooMuch)
    }
}

/// The configuration that follows `config`, whose entry is at `at`, after `change`; none when nothing changes.
pub(super) fn next_config(config: &Config, at: Index, change: &Change) -> Result<Option<Config>, ChangeRefusal> {
    if config.is_joint() {
        return if *change == Change::Leave { Ok(Some(after_joint(config))) } else { Err(ChangeRefusal::Joint { at }) };
    }
    let unless_same = |next: Config| Ok(Some(next).filter(|next| next != config));
    let (mut voters, mut learners) = (config.voters.clone(), config.learners.clone());
    let mut auto_leave = true;
    match change {
        Change::Leave => return Err(ChangeRefusal::NotJoint),
        Change::AddLearner { member, goal, invitation } => return with_learner(config, member, *goal, *invitation),
        Change::Readdress(moves) => return with_addresses(config, moves),
        Change::SetClientUrls(urls) => return unless_same(with_client_urls(config, urls)?),
        Change::SetWitness(address) => return unless_same(with_witness(config, address, config.witness_id())?),
        Change::NameWitness { address, id } => return unless_same(with_witness(config, address, *id)?),
        Change::Repeat => return Ok(Some(config.clone())),
        Change::Register(starts) => return unless_same(with_starts(config, starts)),
        Change::RaiseEntryVersion(version) => {
            return unless_same(Config { entry_version: config.entry_version.max(*version), ..config.clone() });
        }
        Change::Trust(change) => return unless_same(Config { trust: next_trust(config, change)?, ..config.clone() }),
        Change::Declare(text) => {
            let mut next = config.clone();
            next.set_extension(Extension::Declarations, text);
            return unless_same(next);
        }
        Change::Keep { succession, revoked } => return unless_same(with_succession(config, succession, revoked)?),
        Change::Promote { id } => {
            check_member(config, *id)?;
            learners.retain(|learner| learner != id);
            voters.push(*id);
        }
        Change::Demote { id } => {
            check_member(config, *id)?;
            voters.retain(|voter| voter != id);
            learners.push(*id);
        }
        Change::Remove { id } => {
            check_id(*id)?;
            voters.retain(|voter| voter != id);
            learners.retain(|learner| learner != id);
            return with_votes(&with_predecessor_name_restored(config, *id), voters, learners, true);
        }
        Change::Replace { voters: new_voters, learners: new_learners, auto_leave: new_auto_leave } => {
            new_voters.iter().chain(new_learners).try_for_each(|id| check_member(config, *id))?;
            if let Some(id) = new_learners.iter().find(|id| new_voters.contains(id)) {
                return Err(ChangeRefusal::NamedTwice { id: *id });
            }
            (voters, learners) = (new_voters.clone(), new_learners.clone());
            auto_leave = *new_auto_leave;
        }
    }
    [&mut voters, &mut learners].into_iter().for_each(|list| {
        list.sort_unstable();
        list.dedup();
    });
    with_votes(config, voters, learners, auto_leave)
}

/// The configuration that follows a joint one: only the new half votes, and voters of the old half that were to become
/// learners do so now (R70).
pub(super) fn after_joint(joint: &Config) -> Config {
    let mut learners: Vec<NodeId> = joint.learners.iter().chain(&joint.next_learners).copied().collect();
    learners.sort_unstable();
    only_listed(Config {
        outgoing: Vec::new(),
        next_learners: Vec::new(),
        auto_leave: false,
        learners,
        ..joint.clone()
    })
}

/// The configuration with these voters and learners; none if `config` has them already. If only one vote changes, it
/// need not be joint, since majorities of the old and of the new voters still have a node in common (thesis 4.1).
fn with_votes(
    config: &Config,
    voters: Vec<NodeId>,
    learners: Vec<NodeId>,
    auto_leave: bool,
) -> Result<Option<Config>, ChangeRefusal> {
    if voters.is_empty() {
        return Err(ChangeRefusal::NoVoters);
    }
    if voters == config.voters && learners == config.learners {
        return Ok(None);
    }
    let gained = voters.iter().filter(|id| !config.voters.contains(id)).count();
    let lost = config.voters.iter().filter(|id| !voters.contains(id)).count();
    // With a witness, one voter of a pair can decide without the other one. So a majority of the next voters may share
    // no node with it (R145).
    let is_pair = |voters: &[NodeId]| config.witness().is_some() && voters.len() == 2;
    let needs_joint = !auto_leave || is_pair(&config.voters) || is_pair(&voters);
    let is_joint = gained + lost > 1 || gained + lost == 1 && needs_joint;
    let next = if is_joint {
        let (next_learners, learners) = learners.into_iter().partition(|id| config.voters.contains(id));
        let outgoing = config.voters.clone();
        Config { voters, outgoing, learners, next_learners, auto_leave, ..config.clone() }
    } else {
        Config { voters, learners, ..config.clone() }
    };
    Ok(Some(only_listed(next)))
}

fn with_learner(
    config: &Config,
    member: &Member,
    goal: Goal,
    invitation: Option<(InvitationId, [u8; 32])>,
) -> Result<Option<Config>, ChangeRefusal> {
    let id = member.id;
    check_id(id)?;
    let mut next = config.clone();
    if let Some((invitation, key_hash)) = invitation {
        next.trust.take(invitation, Taken { by: id, key_hash })?;
    }
    if config.member(id) != Some(member) {
        check_new_member(config, member, goal)?;
        rename_predecessor(&mut next, member, goal)?;
        next.learners.push(id);
        next.members.push(member.clone());
        next.next_id = NodeId(id.0 + 1);
    }
    let replaces = match goal {
        Goal::InPlaceOf(old) => Some(old),
        Goal::Learner | Goal::Voter => None,
    };
    if goal != Goal::Learner && next.learners.contains(&id) {
        next.rising.retain(|promotion| promotion.id != id);
        next.rising.push(PendingPromotion { id, replaces });
        next.rising.sort_unstable_by_key(|promotion| promotion.id);
    }
    Ok(Some(next).filter(|next| next != config))
}

fn check_new_member(config: &Config, member: &Member, goal: Goal) -> Result<(), ChangeRefusal> {
    let id = member.id;
    if id < config.next_id {
        return Err(ChangeRefusal::IdReused { id, next_id: config.next_id });
    }
    check_text("name", &member.name, NAME_BYTES_MAX)?;
    check_text("address", &member.address, ADDRESS_BYTES_MAX)?;
    for other in &config.members {
        let by = other.id;
        // A member with a new disk keeps the address and the name of the member that it replaces.
        let is_replaced = goal == Goal::InPlaceOf(by);
        if other.name == member.name && !is_replaced {
            return Err(ChangeRefusal::Taken { by, what: "name" });
        }
        if other.address == member.address && !is_replaced {
            return Err(ChangeRefusal::Taken { by, what: "address" });
        }
        if other.storage == member.storage {
            return Err(ChangeRefusal::Taken { by, what: "data directory" });
        }
    }
    if config.members.len() >= MEMBERS_MAX {
        return Err(ChangeRefusal::TooManyMembers);
    }
    Ok(())
}

/// If `new_member` takes over the name of the member that it replaces, gives the old member another name until that
/// member leaves: names are unique.
fn rename_predecessor(config: &mut Config, new_member: &Member, goal: Goal) -> Result<(), ChangeRefusal> {
    let Goal::InPlaceOf(old) = goal else { return Ok(()) };
    let name = name_of_predecessor(&new_member.name);
    let namesake = config.member_named(&name).map(|member| member.id);
    let Some(old) = config.members.iter_mut().find(|member| member.id == old && member.name == new_member.name) else {
        return Ok(());
    };
    if let Some(by) = namesake {
        return Err(ChangeRefusal::Taken { by, what: "name" });
    }
    old.name = name;
    Ok(())
}

/// If `leaving` was to replace another member and has taken over its name, gives that member its name back.
pub fn with_predecessor_name_restored(config: &Config, leaving: NodeId) -> Config {
    let mut next = config.clone();
    let replaces = config.promotion_of(leaving).and_then(|promotion| promotion.replaces);
    if let (Some(old), Some(new_member)) = (replaces, config.member(leaving)) {
        let temporary = name_of_predecessor(&new_member.name);
        let old = next.members.iter_mut().find(|member| member.id == old && member.name == temporary);
        old.into_iter().for_each(|old| old.name.clone_from(&new_member.name));
    }
    next
}

/// The name that a member has while a new one with its former `name` replaces it.
pub fn name_of_predecessor(name: &str) -> String {
    const ENDING: &str = "-old";
    format!("{}{ENDING}", name.get(..NAME_BYTES_MAX - ENDING.len()).unwrap_or(name))
}

fn with_addresses(config: &Config, moves: &[(NodeId, String)]) -> Result<Option<Config>, ChangeRefusal> {
    let mut next = config.clone();
    for (id, address) in moves {
        check_member(config, *id)?;
        check_text("address", address, ADDRESS_BYTES_MAX)?;
        let member = next.members.iter_mut().find(|member| member.id == *id).expect("every listed id is named");
        member.address.clone_from(address);
    }
    for (id, address) in moves {
        if let Some(other) = next.members.iter().find(|other| other.id != *id && other.address == *address) {
            return Err(ChangeRefusal::Taken { by: other.id, what: "address" });
        }
    }
    Ok(Some(next).filter(|next| next != config))
}

fn with_client_urls(config: &Config, urls: &[(NodeId, String)]) -> Result<Config, ChangeRefusal> {
    let mut next = config.clone();
    for (id, url) in urls {
        check_member(config, *id)?;
        if url.is_empty() {
            next.client_urls.remove(id);
            continue;
        }
        check_text("client URL", url, CLIENT_URL_BYTES_MAX)?;
        next.client_urls.insert(*id, url.clone());
    }
    Ok(next)
}

/// A pair of voters gets another witness only by way of a configuration without one, for whose commit it needs both
/// voters. Otherwise one of them could go on alone with the old witness, and the other one with the new witness (R148).
fn with_witness(config: &Config, address: &str, id: WitnessId) -> Result<Config, ChangeRefusal> {
    if !address.is_empty() {
        check_text("witness", address, ADDRESS_BYTES_MAX)?;
        let is_other_object = ![WitnessId::NONE, id].contains(&config.witness_id()) && id != WitnessId::VOID;
        if config.witness().is_some_and(|before| before != address || is_other_object) {
            return Err(ChangeRefusal::HasWitness);
        }
    }
    let mut next = config.clone();
    next.set_witness(address, id);
    Ok(next)
}

fn check_text(what: &'static str, text: &str, bytes_max: usize) -> Result<(), ChangeRefusal> {
    if text.is_empty() || text.len() > bytes_max { Err(ChangeRefusal::Unusable { what }) } else { Ok(()) }
}

/// The change that promotes a learner that has caught up.
pub(super) fn promotion(config: &Config, pending: PendingPromotion) -> Change {
    let id = pending.id;
    let Some(old) = pending.replaces.filter(|old| config.is_member(*old)) else { return Change::Promote { id } };
    let others = |list: &[NodeId]| list.iter().copied().filter(|one| ![old, id].contains(one)).collect::<Vec<_>>();
    let voters = others(&config.voters).into_iter().chain([id]).collect();
    Change::Replace { voters, learners: others(&config.learners), auto_leave: true }
}

/// Without the details of nodes that are no longer members.
fn only_listed(mut config: Config) -> Config {
    let listed = config.listed();
    config.members.retain(|member| listed.contains(&member.id));
    config.client_urls.retain(|id, _| Extension::is_key(*id) || listed.contains(id));
    let learners = &config.learners;
    config.rising.retain(|promotion| learners.contains(&promotion.id));
    config
}

fn check_member(config: &Config, id: NodeId) -> Result<(), ChangeRefusal> {
    check_id(id)?;
    if config.is_member(id) { Ok(()) } else { Err(ChangeRefusal::UnknownMember { id }) }
}

fn check_id(id: NodeId) -> Result<(), ChangeRefusal> {
    if (1..=ID_MAX).contains(&id.0) { Ok(()) } else { Err(ChangeRefusal::UnusableId { id }) }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::quorum::overlap;
    use crate::{ENTRY_VERSION_NEWEST, Invitation, StorageId};

    const AT: Index = Index(7);

    fn member(id: u64) -> Member {
        let (name, address) = (format!("n{id}"), format!("host-{id}:7000"));
        Member { id: NodeId(id), name, address, storage: StorageId(id.into()) }
    }

    fn ids(list: &[u64]) -> Vec<NodeId> {
        list.iter().copied().map(NodeId).collect()
    }

    fn config(voters: &[u64], learners: &[u64]) -> Config {
        Config::of(voters.iter().chain(learners).copied().map(member).collect(), ids(learners))
    }

    fn replace(voters: &[u64], learners: &[u64]) -> Change {
        Change::Replace { voters: ids(voters), learners: ids(learners), auto_leave: true }
    }

    fn explicit(voters: &[u64]) -> Change {
        Change::Replace { voters: ids(voters), learners: Vec::new(), auto_leave: false }
    }

    fn learner(id: u64) -> Change {
        Change::AddLearner { member: member(id), goal: Goal::Learner, invitation: None }
    }

    /// R148: with two witnesses, each voter could go on alone.
    #[test]
    fn a_witness_is_removed_before_the_next_one_is_set() {
        let set = |address: &str| Change::SetWitness(address.to_owned());
        let one = next(&config(&[1, 2], &[]), set("/one"));
        assert_eq!(one.witness(), Some("/one"));
        assert_eq!(next_config(&one, AT, &set("/one")), Ok(None));
        assert_eq!(next_config(&one, AT, &set("/two")), Err(ChangeRefusal::HasWitness));
        let without = next(&one, set(""));
        assert_eq!((without.witness(), next(&without, set("/two")).witness()), (None, Some("/two")));
        let long = "/".repeat(ADDRESS_BYTES_MAX + 1);
        assert_eq!(next_config(&without, AT, &set(&long)), Err(ChangeRefusal::Unusable { what: "witness" }));
    }

    fn next(config: &Config, change: Change) -> Config {
        let next = next_config(config, AT, &change).expect("it is allowed").expect("it is a change");
        assert_eq!(next.validate(), Ok(()), "{change:?}");
        next
    }

    /// The result of a change as text; `-` when nothing changes.
    fn given(config: &Config, change: &Change) -> String {
        match next_config(config, AT, change) {
            Ok(Some(next)) => {
                assert_eq!(next.validate(), Ok(()), "{change:?}");
                assert!(overlap(config, &next), "a quorum of {config} and one of {next} could miss each other");
                assert!(next.next_id >= config.next_id, "ids are not used again");
                next.to_string()
            }
            Ok(None) => "-".to_owned(),
            Err(refusal) => refusal.to_string(),
        }
    }

    /// Scenario P088 of `tests/scripts/README.md`, R72: one vote changes at once, with any number of learners; more go
    /// through a joint configuration.
    #[test]
    fn one_vote_changes_at_once_and_more_need_a_joint_configuration() {
        let three = config(&[1, 2, 3], &[4, 5]);
        let rows = [
            (Change::Promote { id: NodeId(4) }, "voters (n1 n2 n3 n4) learners (n5)"),
            (Change::Demote { id: NodeId(3) }, "voters (n1 n2) learners (n3 n4 n5)"),
            (Change::Remove { id: NodeId(1) }, "voters (n2 n3) learners (n4 n5)"),
            (Change::Remove { id: NodeId(5) }, "voters (n1 n2 n3) learners (n4)"),
            (learner(6), "voters (n1 n2 n3) learners (n4 n5 n6)"),
            (replace(&[1, 2, 3, 5], &[]), "voters (n1 n2 n3 n5)"),
            (replace(&[1, 2], &[3]), "voters (n1 n2) learners (n3)"),
            (replace(&[1, 2, 3], &[]), "voters (n1 n2 n3)"),
            (replace(&[1, 2, 3, 4, 5], &[]), "voters (n1 n2 n3 n4 n5) && (n1 n2 n3)"),
            (replace(&[1, 2, 4], &[]), "voters (n1 n2 n4) && (n1 n2 n3)"),
            (replace(&[1], &[]), "voters (n1) && (n1 n2 n3)"),
            (explicit(&[1, 2]), "voters (n1 n2) && (n1 n2 n3)"),
            (replace(&[], &[1]), "no voter would be left"),
        ];
        for (change, expected) in rows {
            assert_eq!(given(&three, &change), expected, "{change:?}");
        }
        let alone = config(&[1], &[]);
        assert_eq!(given(&alone, &Change::Remove { id: NodeId(1) }), "no voter would be left");
        assert_eq!(given(&alone, &Change::Demote { id: NodeId(1) }), "no voter would be left");
    }

    /// Scenarios P089 and P090, R70, R73.
    #[test]
    fn while_joint_the_only_possible_change_is_to_leave() {
        let from = config(&[1], &[2, 3, 4]);
        assert_eq!(given(&from, &Change::Leave), "there is no joint configuration to leave");
        assert_eq!(given(&from, &explicit(&[1, 2])), "voters (n1 n2) && (n1)");
        let joint = next_config(&from, AT, &replace(&[2, 3], &[4])).expect("it is allowed").expect("it is a change");
        assert_eq!(joint.to_string(), "voters (n2 n3) && (n1) learners (n4)");
        assert!(joint.auto_leave);
        for change in [learner(9), Change::Promote { id: NodeId(4) }, replace(&[1], &[]), explicit(&[2])] {
            assert_eq!(given(&joint, &change), "the configuration at 7 is joint and must be left first");
        }
        assert_eq!(given(&joint, &Change::Leave), "voters (n2 n3) learners (n4)");
        assert_eq!(after_joint(&joint), config(&[2, 3], &[4]), "it is as if there had been no joint configuration");

        let demoting = next_config(&config(&[1, 2, 3], &[4]), AT, &replace(&[1, 4], &[3]));
        let demoting = demoting.expect("it is allowed").expect("it is a change");
        assert_eq!(demoting.to_string(), "voters (n1 n4) && (n1 n2 n3) next learners (n3)");
        assert!(demoting.is_voter(NodeId(3)), "it votes in the old half until that is left");
        assert_eq!(given(&demoting, &Change::Leave), "voters (n1 n4) learners (n3)");
    }

    /// Scenario P091, R81.
    #[test]
    fn a_request_for_the_present_state_changes_nothing_and_an_impossible_one_is_refused() {
        let three = config(&[1, 2, 3], &[4]);
        let taken = |change: fn(&mut Member)| {
            let mut new_member = member(9);
            change(&mut new_member);
            Change::AddLearner { member: new_member, goal: Goal::Learner, invitation: None }
        };
        let rows = [
            (Change::Promote { id: NodeId(1) }, "-"),
            (Change::Demote { id: NodeId(4) }, "-"),
            (Change::Remove { id: NodeId(9) }, "-"),
            (replace(&[3, 1, 2, 1], &[4, 4]), "-"),
            (learner(4), "-"),
            (Change::AddLearner { member: member(1), goal: Goal::Voter, invitation: None }, "-"),
            (Change::Promote { id: NodeId(9) }, "n9 is not a member"),
            (replace(&[1, 9], &[]), "n9 is not a member"),
            (replace(&[1, 2], &[2]), "n2 is listed both as a voter and as a learner"),
            (Change::Remove { id: NodeId(0) }, "n0 is not a valid member ID"),
            (Change::Promote { id: NodeId(0) }, "n0 is not a valid member ID"),
            (replace(&[1, 0], &[]), "n0 is not a valid member ID"),
            (learner(0), "n0 is not a valid member ID"),
            (learner(u64::MAX), "n18446744073709551615 is not a valid member ID"),
            (taken(|member| member.name = "n2".to_owned()), "n2 already uses that name"),
            (taken(|member| member.address = "host-3:7000".to_owned()), "n3 already uses that address"),
            (taken(|member| member.storage = StorageId(4)), "n4 already uses that data directory"),
            (taken(|member| member.name = String::new()), "the member's name is empty or too long"),
            (taken(|member| member.name = "x".repeat(40)), "voters (n1 n2 n3) learners (n4 n9)"),
            (taken(|member| member.name = "x".repeat(41)), "the member's name is empty or too long"),
            (taken(|member| member.address = "x".repeat(301)), "the member's address is empty or too long"),
            (taken(|member| member.id = NodeId(2)), "n2 was used before; the next free ID is n5"),
        ];
        for (change, expected) in rows {
            assert_eq!(given(&three, &change), expected, "{change:?}");
        }
    }

    /// Members may swap their addresses in one change, but an address never leads to two of them.
    #[test]
    fn an_address_belongs_to_one_member() {
        let three = config(&[1, 2, 3], &[]);
        let moved = |moves: &[(u64, &str)]| {
            let moves = moves.iter().map(|(id, address)| (NodeId(*id), (*address).to_owned())).collect();
            match next_config(&three, AT, &Change::Readdress(moves)) {
                Ok(Some(next)) => next.members.into_iter().map(|member| member.address).collect::<Vec<_>>().join(" "),
                Ok(None) => "-".to_owned(),
                Err(refusal) => refusal.to_string(),
            }
        };
        assert_eq!(moved(&[(1, "host-2:7000"), (2, "host-1:7000")]), "host-2:7000 host-1:7000 host-3:7000");
        assert_eq!(moved(&[(3, "host-3:7000")]), "-");
        assert_eq!(moved(&[(1, "host-3:7000")]), "n3 already uses that address");
        assert_eq!(moved(&[(1, "new:1"), (2, "new:1")]), "n2 already uses that address");
        assert_eq!(moved(&[(9, "new:1")]), "n9 is not a member");
        assert_eq!(moved(&[(1, "")]), "the member's address is empty or too long");
    }

    /// Users see these steps before they agree to a change.
    #[test]
    fn the_steps_of_a_change_end_where_the_leader_stops_by_itself() {
        let three = config(&[1, 2, 3], &[]);
        let steps = |change: Change| {
            let steps = change.steps(&three, AT).expect("it is allowed");
            steps.iter().map(ToString::to_string).collect::<Vec<_>>()
        };
        assert_eq!(steps(Change::Remove { id: NodeId(9) }), [""; 0]);
        assert_eq!(steps(Change::Remove { id: NodeId(3) }), ["voters (n1 n2)"]);
        assert_eq!(steps(replace(&[1], &[])), ["voters (n1) && (n1 n2 n3)", "voters (n1)"]);
        assert_eq!(steps(explicit(&[1])), ["voters (n1) && (n1 n2 n3)"]);
    }

    /// R81: an id is never reused, not even after its member has left. A name may be used again, with a new id.
    #[test]
    fn a_name_comes_back_under_a_new_id_only() {
        let with = next(&config(&[1, 2, 3], &[]), learner(6));
        let without = next(&with, Change::Remove { id: NodeId(6) });
        assert_eq!(without.next_id, NodeId(7));
        assert_eq!(given(&without, &learner(6)), "n6 was used before; the next free ID is n7");
        let member = Member { id: NodeId(7), ..member(6) };
        let again = Change::AddLearner { member, goal: Goal::Learner, invitation: None };
        assert_eq!(given(&without, &again), "voters (n1 n2 n3) learners (n7)");
    }

    /// A rebuilt machine keeps its name, and the name never means two members.
    #[test]
    fn a_replacement_takes_over_the_name_and_returns_it_if_it_leaves_first() {
        let three = config(&[1, 2, 3], &[]);
        let rebuilt = Member { id: NodeId(4), storage: StorageId(4), ..member(3) };
        let join = |goal| Change::AddLearner { member: rebuilt.clone(), goal, invitation: None };
        assert_eq!(given(&three, &join(Goal::Voter)), "n3 already uses that name");
        assert_eq!(given(&three, &join(Goal::InPlaceOf(NodeId(2)))), "n3 already uses that name");
        let both = next(&three, join(Goal::InPlaceOf(NodeId(3))));
        let names = |config: &Config| config.members.iter().map(|member| member.name.clone()).collect::<Vec<_>>();
        assert_eq!(names(&both), ["n1", "n2", "n3-old", "n3"]);
        assert_eq!(names(&next(&both, Change::Remove { id: NodeId(4) })), ["n1", "n2", "n3"]);
        let replaced = after_joint(&next(&both, promotion(&both, both.rising[0])));
        assert_eq!(
            (names(&replaced), replaced.to_string()),
            (vec!["n1".into(), "n2".into(), "n3".into()], "voters (n1 n2 n4)".into())
        );
        let renamed = Member { name: "n4".to_owned(), ..rebuilt.clone() };
        let goal = Goal::InPlaceOf(NodeId(3));
        let both = next(&three, Change::AddLearner { member: renamed, goal, invitation: None });
        assert_eq!(names(&both), ["n1", "n2", "n3", "n4"]);
        assert_eq!(names(&next(&both, Change::Remove { id: NodeId(4) })), ["n1", "n2", "n3"]);
        let long = "x".repeat(NAME_BYTES_MAX);
        assert_eq!(name_of_predecessor(&long).len(), NAME_BYTES_MAX);
    }

    /// R75: a request to add a learner can be repeated with another goal, and the last one counts.
    #[test]
    fn the_last_request_decides_what_a_learner_becomes() {
        let add = |id: u64, goal| Change::AddLearner { member: member(id), goal, invitation: None };
        let rising =
            |id: u64, replaces: Option<u64>| PendingPromotion { id: NodeId(id), replaces: replaces.map(NodeId) };
        let both = next(&next(&config(&[1, 2, 3], &[]), add(4, Goal::Voter)), add(5, Goal::Voter));
        assert_eq!(both.rising, [rising(4, None), rising(5, None)]);
        let again = next(&both, add(4, Goal::InPlaceOf(NodeId(3))));
        assert_eq!(again.rising, [rising(4, Some(3)), rising(5, None)]);
        assert_eq!(next(&again, add(6, Goal::Learner)).rising, again.rising);
    }

    #[test]
    fn changes_of_urls_versions_and_trust_leave_the_other_fields_alone() {
        let three = config(&[1, 2, 3], &[]);
        let serve = |id: u64, url: &str| Change::SetClientUrls(vec![(NodeId(id), url.to_owned())]);
        let serving = next(&three, serve(2, "http://h2:2379"));
        let client_urls = BTreeMap::from([(NodeId(2), "http://h2:2379".to_owned())]);
        assert_eq!(serving, Config { client_urls, ..three.clone() });
        assert_eq!(next(&serving, serve(2, "")), three);
        let long = "x".repeat(CLIENT_URL_BYTES_MAX + 1);
        let refused = [
            (serve(9, "http://h9:1"), "n9 is not a member"),
            (serve(2, &long), "the member's client URL is empty or too long"),
        ];
        for (change, expected) in refused {
            assert_eq!(given(&three, &change), expected);
        }
        let entry_version = ENTRY_VERSION_NEWEST + 1;
        assert_eq!(next(&three, Change::RaiseEntryVersion(entry_version)), Config { entry_version, ..three.clone() });
        assert_eq!(given(&three, &Change::RaiseEntryVersion(ENTRY_VERSION_NEWEST)), "-");
        let invited = next(&three, Change::Trust(TrustChange::Invite(Invitation::default())));
        assert_eq!(invited.trust.invitations, [Invitation::default()]);
        let start = |id: u64, ids: [u128; 2]| {
            (NodeId(id), Lineage { known_at: Index(1), ids: ids.into_iter().map(StorageId).collect() })
        };
        let started = next(&three, Change::Register(vec![start(2, [2, 22]), start(3, [7, 8])]));
        let storage: Vec<u128> = started.members.iter().map(|member| member.storage.0).collect();
        assert_eq!(storage, [1, 22, 3], "a copied directory that has diverged is not registered");
    }

    #[test]
    fn the_number_of_members_is_limited() {
        let most = MEMBERS_MAX as u64;
        let almost = config(&[1], &(2..most).collect::<Vec<_>>());
        let full = next_config(&almost, AT, &learner(most)).expect("one more fits").expect("it is a change");
        assert_eq!(given(&full, &learner(most + 1)), "a cluster can have at most 18 members");
    }
}
