//! The members of the cluster and which of them vote (§6, R70): the value that a configuration entry carries.
//!
//! Holds facts only: `quorum.rs` counts majorities, `membership.rs` knows which configuration is in force, and
//! `change.rs` makes the next one.

use core::fmt;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::admission::{PendingPromotion, Trust};
use super::settings::SettingsRevision;
use super::types::{NodeId, StorageId};
use super::witness_state::WitnessId;

/// A member as the configuration names it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Member {
    /// Never given to another member of this cluster.
    pub id: NodeId,
    /// `[a-z0-9-]`, 1 to 40 characters; may be used again after the member has left, unlike the id.
    pub name: String,
    /// `host:port` that other nodes and clients dial.
    pub address: String,
    /// Storage id of this member's data directory, by which peers refuse another directory under the same node id
    /// (R65). From entry version 3 on, each start of the node draws a new storage id, and this is the one of the newest
    /// start that has connected to the leader (R116).
    pub storage: StorageId,
}

/// The newest version of log entries that this program writes and understands.
///
/// | version | what it brought |
/// | --- | --- |
/// | 1 | put, delete, append, incr, cas, and configurations of founding members |
/// | 2 | transactions, leases, and nodes that join |
/// | 3 | `Member::storage` changes with each start of a member |
/// | 4 | settings can change: a configuration entry has those in force, not those with which the leader was started |
/// | 5 | requests (`StoreRequest`), and every lease has an id |
/// | 6 | the state remembers deletions, and the settings limit its history |
/// | 7 | clients written for etcd see the revision of the newest change, not that of the newest entry |
/// | 8 | calls of the user's program |
/// | 9 | users of the etcd API |
/// | 10 | clients written for etcd see revisions of their own, without gaps |
/// | 11 | nothing in the log: from here on, a node's directory says which entries it may hold, so that older programs do not open it |
/// | 12 | the configuration can name a witness, with which one of two voters can go on alone |
/// | 13 | the configuration names the witness by an id, too, and no other object at its address counts |
/// | 14 | writes name their author, and a limited identity cannot use a lease that has keys of others |
/// | 15 | the configuration can declare clients, which limits their certificates |
/// | 16 | revocations never expire, and there may be more than 256 |
pub const ENTRY_VERSION_NEWEST: u16 = 16;

/// First entry version with a witness. Members that do not know it need both voters where others need one, and drop its
/// address from the configuration when they lead.
pub const ENTRY_VERSION_OF_WITNESS: u16 = 12;

/// First entry version in which a witness has an id (R151). Members that do not know it cannot read such a witness.
pub const ENTRY_VERSION_OF_WITNESS_ID: u16 = 13;

/// First entry version with declared clients. Members that do not know it would ignore their limits.
pub const ENTRY_VERSION_OF_DECLARATIONS: u16 = 15;

/// First entry version with lasting revocations. Members that do not know it refuse a configuration with more than 256,
/// and drop those that are older than 400 days when they lead.
pub(super) const ENTRY_VERSION_OF_LASTING_REVOCATIONS: u16 = 16;

/// The first entry version with `Extension::Succession`, which an older leader would drop.
pub const ENTRY_VERSION_OF_SUCCESSION: u16 = 16;

/// Largest id of a member. A larger one must be a mistake.
pub(super) const ID_MAX: u64 = 1 << 62;

/// Maximum number of members of a configuration, including learners and members that are leaving.
pub const MEMBERS_MAX: usize = 18;

/// A configuration: two voter sets while joint, one otherwise, and learners, whose votes never count (R70).
///
/// All id lists are sorted and free of repeats; `members` is sorted by id and names every listed id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Config {
    /// The voters; while joint, those of the new half.
    pub voters: Vec<NodeId>,
    /// The old half of a joint configuration; empty when not joint.
    pub outgoing: Vec<NodeId>,
    /// Members that get the log, but do not vote.
    pub learners: Vec<NodeId>,
    /// Voters of the old half that become learners when the joint configuration is left.
    pub next_learners: Vec<NodeId>,
    /// Whether the leader ends this joint configuration by itself as soon as it is committed.
    pub auto_leave: bool,
    /// Names and addresses of all voters and learners.
    pub members: Vec<Member>,
    /// The id that the next new member gets; ids are never reused.
    pub next_id: NodeId,
    /// Learners that the leader promotes to voters once they have caught up; sorted by id.
    pub rising: Vec<PendingPromotion>,
    /// Highest version of entries that may be in the log, since every member has reported that it understands it. It
    /// never falls. Zero, as in the oldest configurations, means version 1.
    pub entry_version: u16,
    /// Who may join and connect. Consensus only keeps it.
    pub trust: Trust,
    /// History of the cluster's settings, oldest first; empty if the leader that made this configuration is too old to
    /// know the field.
    pub settings_history: Vec<SettingsRevision>,
    /// URLs at which members serve programs written for etcd, without members that serve none. Ids that no member can
    /// have hold the `Extension`s. Read it with `member_urls`, `witness` and `extension`. A leader that is too old to
    /// know this field drops it.
    pub client_urls: BTreeMap<NodeId, String>,
}

/// Stands for the witness in `Config::client_urls`.
pub const WITNESS: NodeId = NodeId(0);

/// A part of the configuration that has no field. Programs build whole configurations, so there can be no new one. Each
/// part is a text in `Config::client_urls`, under an id that no member can have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Extension {
    /// The address of the witness.
    Witness,
    /// The id of the witness.
    WitnessId,
    /// The clients that may use the cluster. Consensus only keeps this text.
    Declarations,
    /// The cluster from which this one was restored or recovered. Consensus only keeps this text.
    Origin,
    /// The clusters that this one has replaced. Consensus only keeps this text.
    Succession,
}

impl Extension {
    const fn key(self) -> NodeId {
        match self {
            Extension::Witness => WITNESS,
            Extension::WitnessId => NodeId(u64::MAX),
            Extension::Declarations => NodeId(u64::MAX - 1),
            Extension::Origin => NodeId(u64::MAX - 2),
            Extension::Succession => NodeId(u64::MAX - 3),
        }
    }

    /// Whether this key of `Config::client_urls` is that of an extension.
    pub fn is_key(id: NodeId) -> bool {
        !(1..=ID_MAX).contains(&id.0)
    }
}

impl Config {
    /// A configuration with these members, in which all vote but those in `learners`.
    pub fn of(mut members: Vec<Member>, mut learners: Vec<NodeId>) -> Config {
        members.sort_by_key(|member| member.id);
        learners.sort();
        let voters = members.iter().map(|m| m.id).filter(|id| !learners.contains(id)).collect();
        let next_id = NodeId(members.iter().map(|m| m.id.0).max().unwrap_or(0) + 1);
        Config { voters, learners, members, next_id, entry_version: ENTRY_VERSION_NEWEST, ..Config::default() }
    }

    /// The URLs at which members serve programs written for etcd: `client_urls` without the extensions.
    pub fn member_urls(&self) -> impl Iterator<Item = (NodeId, &str)> {
        self.client_urls.iter().filter(|(id, _)| !Extension::is_key(**id)).map(|(id, url)| (*id, url.as_str()))
    }

    /// The URL at which this member serves programs written for etcd.
    pub fn client_url(&self, id: NodeId) -> Option<&str> {
        self.member_urls().find(|(member, _)| *member == id).map(|(_, url)| url)
    }

    /// The text of an extension; none if the configuration lacks it.
    pub fn extension(&self, extension: Extension) -> Option<&str> {
        self.client_urls.get(&extension.key()).map(String::as_str)
    }

    /// Sets the text of an extension. An empty text removes it.
    pub fn set_extension(&mut self, extension: Extension, text: &str) {
        if text.is_empty() {
            self.client_urls.remove(&extension.key());
        } else {
            self.client_urls.insert(extension.key(), text.to_owned());
        }
    }

    /// The address of the object that lets one of two voters go on alone (R141).
    pub fn witness(&self) -> Option<&str> {
        self.extension(Extension::Witness)
    }

    /// The id of that object (R151).
    pub fn witness_id(&self) -> WitnessId {
        self.extension(Extension::WitnessId).and_then(WitnessId::parse).unwrap_or_default()
    }

    /// Whether all members understand a witness with an id (R151).
    pub fn allows_witness_id(&self) -> bool {
        self.entry_version >= ENTRY_VERSION_OF_WITNESS_ID
    }

    /// Names a witness, or none if `address` is empty.
    pub fn set_witness(&mut self, address: &str, id: WitnessId) {
        let has_id = !address.is_empty() && id != WitnessId::NONE;
        self.set_extension(Extension::Witness, address);
        self.set_extension(Extension::WitnessId, &if has_id { id.to_string() } else { String::new() });
    }

    /// Whether the witness can take the place of a voter, in either half.
    pub fn uses_witness(&self) -> bool {
        self.witness().is_some() && (self.voters.len() == 2 || self.outgoing.len() == 2)
    }

    /// Whether one of two voters can go on without the other.
    pub fn is_pair_with_witness(&self) -> bool {
        self.voters.len() == 2 && self.witness().is_some()
    }

    /// Whether decisions need a majority of the old and of the new voters (§6).
    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Whether `id` votes in either half.
    pub fn is_voter(&self, id: NodeId) -> bool {
        self.voters.contains(&id) || self.outgoing.contains(&id)
    }

    /// Whether this node is a voter or a learner.
    pub fn is_member(&self, id: NodeId) -> bool {
        self.is_voter(id) || self.learners.contains(&id)
    }

    /// The member with this id.
    pub fn member(&self, id: NodeId) -> Option<&Member> {
        self.members.iter().find(|member| member.id == id)
    }

    /// The voters and the learners.
    pub fn sets(&self) -> MemberSets {
        MemberSets {
            voters: self.voters.clone(),
            outgoing: self.outgoing.clone(),
            learners: self.learners.clone(),
            next_learners: self.next_learners.clone(),
        }
    }

    /// Every listed id, each once, in order.
    pub fn listed(&self) -> Vec<NodeId> {
        let lists = [&self.voters, &self.outgoing, &self.learners, &self.next_learners];
        let mut ids: Vec<NodeId> = lists.into_iter().flatten().copied().collect();
        ids.sort_unstable();
        ids.dedup();
        ids
    }

    /// Checks that this is a possible configuration. One from the network or a disk may be wrong, and with it a node
    /// could elect a leader or commit entries without a majority (R72, R80).
    ///
    /// # Errors
    /// A sentence that says what is wrong.
    pub fn validate(&self) -> Result<(), &'static str> {
        let is_ordered = |ids: &[NodeId]| ids.is_sorted_by(|one, other| one < other);
        let lists = [&self.voters, &self.outgoing, &self.learners, &self.next_learners];
        if self.voters.is_empty() {
            return Err("its configuration has no voters");
        }
        if !lists.iter().all(|list| is_ordered(list)) {
            return Err("its configuration lists members out of order");
        }
        let is_misplaced = |id: &NodeId| self.is_voter(*id) || self.next_learners.contains(id);
        if self.learners.iter().any(is_misplaced) {
            return Err("its configuration has learners that vote");
        }
        let is_leaving = |id: &NodeId| self.outgoing.contains(id) && !self.voters.contains(id);
        if !self.next_learners.iter().all(is_leaving) {
            return Err("its configuration demotes members that do not vote");
        }
        let member_ids: Vec<NodeId> = self.members.iter().map(|member| member.id).collect();
        if member_ids != self.listed() {
            return Err("its configuration does not name exactly its members");
        }
        if member_ids.contains(&NodeId(0)) || member_ids.last().is_some_and(|last| *last >= self.next_id) {
            return Err("its configuration uses ids that were never assigned");
        }
        let is_ordered = self.rising.is_sorted_by(|one, other| one.id < other.id);
        if !is_ordered || !self.rising.iter().all(|promotion| self.learners.contains(&promotion.id)) {
            return Err("its configuration promotes members that are not learners");
        }
        if !self.trust.is_valid() {
            return Err("its configuration has an invalid list of what it trusts");
        }
        Ok(())
    }

    /// The promotion that awaits a learner; none for a voter, and for a learner that stays one.
    pub fn promotion_of(&self, id: NodeId) -> Option<&PendingPromotion> {
        self.rising.iter().find(|promotion| promotion.id == id)
    }

    /// The member with this name.
    pub fn member_named(&self, name: &str) -> Option<&Member> {
        self.members.iter().find(|member| member.name == name)
    }
}

/// The voters and the learners of a configuration. `N` identifies nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(bound(deserialize = "N: Deserialize<'de>"))]
pub struct MemberSets<N = NodeId> {
    /// The voters; while joint, those of the new half.
    pub voters: Vec<N>,
    /// The old half of a joint configuration.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outgoing: Vec<N>,
    /// Members that do not vote.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub learners: Vec<N>,
    /// Voters of the old half that become learners when the joint configuration is left.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub next_learners: Vec<N>,
}

impl<N> MemberSets<N> {
    /// The same sets with nodes identified by what `name` returns.
    pub fn map_nodes<M>(self, name: impl Fn(N) -> M) -> MemberSets<M> {
        let [voters, outgoing, learners, next_learners] =
            [self.voters, self.outgoing, self.learners, self.next_learners]
                .map(|nodes| nodes.into_iter().map(&name).collect());
        MemberSets { voters, outgoing, learners, next_learners }
    }
}

impl fmt::Display for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.sets().fmt(f)
    }
}

impl<N: fmt::Display> fmt::Display for MemberSets<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "voters {}", List(&self.voters))?;
        for (word, nodes) in
            [("&&", &self.outgoing), ("learners", &self.learners), ("next learners", &self.next_learners)]
        {
            if !nodes.is_empty() {
                write!(f, " {word} {}", List(nodes))?;
            }
        }
        Ok(())
    }
}

struct List<'a, N>(&'a [N]);

impl<N: fmt::Display> fmt::Display for List<'_, N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("(")?;
        for (position, id) in self.0.iter().enumerate() {
            if position > 0 {
                f.write_str(" ")?;
            }
            write!(f, "{id}")?;
        }
        f.write_str(")")
    }
}
