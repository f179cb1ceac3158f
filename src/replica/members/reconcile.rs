//! Keeps the configuration up to date, and answers the requests of administrators about members.
//!
//! Nodes report their addresses and the newest entry version that they understand. The leader writes that into the
//! configuration, one change at a time, and removes expired invitations; log time decides when they expire (R110). The
//! core checks whether a change is allowed (`raft::Change`). This module also refuses a change after which too few
//! voters would answer.

use core::time::Duration;
use std::collections::BTreeMap;

use raftctl_kv::api::{AdministrationAnswer, Answer, ChangeProblem, HEARD_TIMEOUTS, MemberChange, Refused};
use raftctl_raft::quorum::{is_pair_with, majority};
use raftctl_raft::{
    ADDRESS_BYTES_MAX, CLIENT_URL_BYTES_MAX, Change, ChangeRefusal, Config, Core, ENTRY_VERSION_NEWEST,
    ENTRY_VERSION_OF_WITNESS, Extension, Index, Invitation, LogId, MEMBERS_MAX, Member, NodeId, Rule, Time,
    TrustChange,
};

use super::Members;
use super::changes::Caller;
use crate::answers::{self, Answers};

/// First entry version with invitations.
const ENTRY_VERSION_OF_TRUST: u16 = 2;

/// Log time that an admitted node has to connect after its invitation has ended. Then the leader removes the node.
const JOIN_TIME_MAX_MS: u64 = 10 * 60 * 1_000;

/// Number of election timeouts for which a new leader waits to hear from members before it removes any.
const LISTENING_TIMEOUTS: u32 = 10;

/// Pause after a refused change that no client has asked for.
const RETRY_AFTER: Duration = Duration::from_millis(100);

/// The report of a node about itself.
#[derive(Clone, Debug, PartialEq, Eq)]
struct PeerInfo {
    address: String,
    speaks: u16,
}

/// The reports of nodes since this one started.
#[derive(Debug, Default)]
pub(super) struct PeerInfos {
    known: BTreeMap<NodeId, PeerInfo>,
    /// URLs at which nodes serve programs written for etcd; empty for a node that serves none.
    client_urls: BTreeMap<NodeId, String>,
    /// The configuration that agrees with all reports; none if that must be checked again.
    settled: Option<Index>,
    /// Earliest time of the next attempt to change the configuration.
    rest_until: Time,
}

impl Members {
    /// Takes the address and the newest entry version that a node reports. Also called for this node.
    pub(crate) fn take_introduction(&mut self, node: NodeId, address: String, speaks: u16, core: &Core) {
        let peer_infos = &mut self.peer_infos;
        peer_infos.settled = None;
        peer_infos.known.insert(node, PeerInfo { address, speaks });
        if peer_infos.known.len() > 2 * MEMBERS_MAX {
            let config = core.config();
            peer_infos.known.retain(|id, _| config.is_member(*id));
        }
    }

    /// Takes the URL at which a node serves programs written for etcd. Also called for this node.
    pub(crate) fn take_client_url(&mut self, node: NodeId, url: String, core: &Core) {
        if url.len() > CLIENT_URL_BYTES_MAX {
            return;
        }
        let peer_infos = &mut self.peer_infos;
        peer_infos.settled = None;
        peer_infos.client_urls.insert(node, url);
        if peer_infos.client_urls.len() > 2 * MEMBERS_MAX {
            let config = core.config();
            peer_infos.client_urls.retain(|id, _| config.is_member(*id));
        }
    }

    /// Members that report another URL than the configuration has. A stopped member keeps its old one.
    fn new_client_urls(&self, core: &Core) -> Vec<(NodeId, String)> {
        let config = core.config();
        let is_new = |(id, url): &(&NodeId, &String)| {
            config.member(**id).is_some() && config.client_url(**id).unwrap_or_default() != *url
        };
        self.peer_infos.client_urls.iter().filter(is_new).map(|(id, url)| (*id, url.clone())).collect()
    }

    /// URLs at which programs written for etcd find members. A connected member has reported its own; those of the
    /// others are in the configuration.
    pub(crate) fn client_urls(&self, core: &Core) -> BTreeMap<NodeId, String> {
        let config = core.config();
        let mut urls = config.client_urls.clone();
        urls.retain(|id, _| Extension::is_key(*id) || config.is_member(*id));
        let reported = self.peer_infos.client_urls.iter().filter(|(id, _)| config.member(**id).is_some());
        urls.extend(reported.map(|(id, url)| (*id, url.clone())));
        urls.retain(|_, url| !url.is_empty());
        urls
    }

    /// Forgets the addresses of a peer that has disconnected. The peer may return with another address, and another
    /// member may get the old one.
    pub(crate) fn forget_address(&mut self, peer: NodeId) {
        if let Some(info) = self.peer_infos.known.get_mut(&peer) {
            info.address.clear();
            self.peer_infos.settled = None;
        }
        self.peer_infos.client_urls.remove(&peer);
    }

    /// As leader, brings the configuration into agreement with the reports, with at most one change in each turn. `led_for` is
    /// the time since this node became the leader.
    pub(crate) fn reconcile(
        &mut self,
        now: Time,
        log_time_ms: u64,
        led_for: Duration,
        core: &mut Core,
        submitted_bytes: u64,
    ) {
        if self.peer_infos.rest_until > now || self.is_handing_over() {
            return;
        }
        self.peer_infos.rest_until = Time::default();
        let in_force = core.config_index();
        let invitations_ended = next_invitation_end_ms(core.config()).is_some_and(|end| end <= log_time_ms);
        if self.peer_infos.settled == Some(in_force) && !invitations_ended && !self.is_newcomer_heard(core) {
            return;
        }
        let Some(change) = self.wanted_change(log_time_ms, led_for, core) else {
            self.peer_infos.settled = Some(in_force);
            return;
        };
        // With some versions the state grows: leases get ids, for example.
        let lacks_memory =
            matches!(change, Change::RaiseEntryVersion(_)) && !self.has_memory_to_decide(core, submitted_bytes);
        if lacks_memory || core.change(now, change, None).is_err() {
            self.peer_infos.rest_until = now + RETRY_AFTER;
        }
    }

    /// The newest entry version that this node reports.
    pub(crate) fn own_entry_version(&self, core: &Core) -> u16 {
        self.peer_infos.known.get(&core.id()).map_or(ENTRY_VERSION_NEWEST, |own| own.speaks)
    }

    /// Time of the next attempt to change the configuration, after a refused one.
    pub(crate) fn next_reconcile(&self) -> Option<Time> {
        let is_resting = self.peer_infos.rest_until > Time::default();
        (self.leading().is_some() && is_resting && !self.is_handing_over()).then_some(self.peer_infos.rest_until)
    }

    /// Whether a new member has used its invitation and has connected. Then it has the answer to its request, and the
    /// invitation can be removed.
    fn is_newcomer_heard(&self, core: &Core) -> bool {
        core.config().trust.invitations.iter().any(|invitation| self.has_served(invitation, core))
    }

    fn has_served(&self, invitation: &Invitation, core: &Core) -> bool {
        let Some(taken) = invitation.taken else { return false };
        !core.config().is_member(taken.by)
            || core.peers().any(|peer| peer.id == taken.by && peer.last_contact.is_some())
    }

    /// Members that report a new address, unless another member has or gets the same one. Two members may swap their
    /// addresses.
    fn new_addresses(&self, core: &Core) -> Vec<(NodeId, String)> {
        let (config, known) = (core.config(), &self.peer_infos.known);
        let is_usable = |address: &str| (1..=ADDRESS_BYTES_MAX).contains(&address.len());
        let reported = |member: &Member| known.get(&member.id).map(|info| &info.address).filter(|one| is_usable(one));
        let moved = config.members.iter().filter_map(|member| Some((member, reported(member)?)));
        let mut moves: Vec<(NodeId, String)> = moved
            .filter(|(member, address)| member.address != **address)
            .map(|(member, address)| (member.id, address.clone()))
            .collect();
        loop {
            let new_address = |member: &Member| {
                let found = moves.iter().find(|(id, _)| *id == member.id);
                found.map_or_else(|| member.address.clone(), |(_, address)| address.clone())
            };
            let is_free = |(id, address): &&(NodeId, String)| {
                config.members.iter().all(|other| other.id == *id || new_address(other) != *address)
            };
            let free: Vec<(NodeId, String)> = moves.iter().filter(is_free).cloned().collect();
            if free.len() == moves.len() {
                return moves;
            }
            moves = free;
        }
    }

    /// Whether a member reports the address that the configuration has for it. None if it reports none.
    pub(super) fn is_at_listed_address(&self, id: NodeId, core: &Core) -> Option<bool> {
        let reported = self.peer_infos.known.get(&id).filter(|info| !info.address.is_empty())?;
        Some(core.config().member(id)?.address == reported.address)
    }

    /// Whether this node has moved, but the configuration cannot say so, because it lists another member there.
    pub(super) fn is_own_address_taken(&self, core: &Core) -> bool {
        let own = core.id();
        self.is_at_listed_address(own, core) == Some(false) && self.new_addresses(core).iter().all(|(id, _)| *id != own)
    }

    fn wanted_change(&self, now_ms: u64, led_for: Duration, core: &Core) -> Option<Change> {
        let moves = self.new_addresses(core);
        if !moves.is_empty() {
            return Some(Change::Readdress(moves));
        }
        if let Some(registration) = self.wanted_registration(core) {
            return Some(registration);
        }
        let urls = self.new_client_urls(core);
        if !urls.is_empty() {
            return Some(Change::SetClientUrls(urls));
        }
        let (config, known) = (core.config(), &self.peer_infos.known);
        let versions = config.members.iter().map(|member| known.get(&member.id).map_or(0, |info| info.speaks));
        let common = if core.rules().breaks(Rule::VersionOfAll) { versions.max() } else { versions.min() };
        if let Some(version) = common.map(|common| common.min(ENTRY_VERSION_NEWEST))
            && version > config.entry_version
        {
            return Some(Change::RaiseEntryVersion(version));
        }
        // An admitted node gets more time, since it may still be fetching its first snapshot. A new leader first waits
        // to hear from the members.
        let ends_ms =
            |one: &Invitation| one.ends_ms.saturating_add(if one.taken.is_some() { JOIN_TIME_MAX_MS } else { 0 });
        let is_new = led_for < self.settings.election_timeout * LISTENING_TIMEOUTS;
        let has_ended = |one: &&Invitation| {
            self.has_served(one, core) || ends_ms(one) <= now_ms && !(one.taken.is_some() && is_new)
        };
        let invitation = config.trust.invitations.iter().find(has_ended)?;
        let unheard =
            invitation.taken.filter(|taken| config.learners.contains(&taken.by) && !self.has_served(invitation, core));
        Some(match unheard {
            // The leader has admitted this node, but it has never connected.
            Some(taken) => Change::Remove { id: taken.by },
            None => Change::Trust(TrustChange::Withdraw(invitation.id)),
        })
    }

    /// The answer to an administrator that asks for the configuration.
    pub(crate) fn describe(&self, log_time_ms: u64, core: &Core) -> Answer {
        let (settings_history, client_urls) = (self.settings_history(core), self.client_urls(core));
        let config = Box::new(Config { settings_history, client_urls, ..without_hashes(core.config()) });
        Answer::Administered(AdministrationAnswer::Config { config, at: core.config_id(), log_time_ms })
    }

    /// Checks the change that an administrator asks for, and fills in the times. `log_time_now_ms` is none until this
    /// leader has applied an entry of its own.
    pub(crate) fn prepare_change(
        &self,
        now: Time,
        mut change: MemberChange,
        wall_ms: u64,
        log_time_now_ms: Option<u64>,
        core: &Core,
    ) -> Result<Change, Refused> {
        self.check_change(now, &change, core)?;
        match &mut change {
            MemberChange::Trust(TrustChange::Invite(invitation)) => {
                let now_ms = log_time_now_ms.ok_or(ChangeRefusal::NothingCommitted { term: core.term() })?;
                invitation.ends_ms = invitation.ends_ms.saturating_add(now_ms);
            }
            // Only the leader's clock counts: that of a client may be wrong.
            MemberChange::Trust(TrustChange::Revoke(revoked)) => {
                revoked.issued_until_s = i64::try_from(wall_ms / 1_000).unwrap_or(i64::MAX);
            }
            _ => {}
        }
        Ok(change.into())
    }

    /// Makes a change of membership, and answers the caller when its outcome is certain.
    pub(crate) fn make_change(
        &mut self,
        now: Time,
        caller: Caller,
        change: Change,
        only_if: Option<LogId>,
        core: &mut Core,
        answers: &mut Answers,
    ) {
        let is_stopping = self.is_handing_over();
        let change = |core: &mut Core| core.change(now, change, only_if);
        self.changes.begin(caller, is_stopping, core, answers, change);
    }

    /// Checks a change as far as the core cannot: whether all members understand it, and enough voters answer.
    fn check_change(&self, now: Time, change: &MemberChange, core: &Core) -> Result<(), Refused> {
        if !core.is_leader() {
            return Err(Refused::NotLeader { leader: answers::hint(core.config(), core.leader()) });
        }
        let config = core.config();
        if matches!(change, MemberChange::Trust(_)) {
            return match config.entry_version < ENTRY_VERSION_OF_TRUST {
                true => Err(Refused::Unavailable { because: self.too_old("invitations", core).into() }),
                false => Ok(()),
            };
        }
        let steps = Change::from(change.clone()).steps(config, core.config_index())?;
        for step in &steps {
            for voters in [&step.voters, &step.outgoing] {
                let heard = voters.iter().filter(|id| self.is_heard(now, **id, core)).count();
                let is_enough =
                    heard >= majority(voters.len()) || core.alone().is_some_and(|alone| is_pair_with(voters, alone));
                if !voters.is_empty() && !is_enough {
                    let because = format!("only {heard} of its {} voters would be reachable", voters.len());
                    return Err(Refused::Unchanged { problem: ChangeProblem::QuorumLost, because: because.into() });
                }
            }
        }
        Ok(())
    }

    /// Checks whether the cluster can get another witness now, or do without one (R141, R148).
    ///
    /// # Errors
    /// This node does not lead, a member is too old, or the cluster needs its witness now.
    pub(crate) fn may_change_witness(&self, now: Time, core: &Core) -> Result<(), Refused> {
        if !core.is_leader() {
            return Err(Refused::NotLeader { leader: answers::hint(core.config(), core.leader()) });
        }
        let config = core.config();
        if config.entry_version < ENTRY_VERSION_OF_WITNESS {
            let because = format!("{}; upgrade raftctl there, and restart them", self.too_old("a witness", core));
            return Err(Refused::Invalid { because: because.into() });
        }
        let other = config.voters.iter().find(|id| config.is_pair_with_witness() && **id != core.id());
        let (other, state) = match other {
            Some(other) if !self.is_heard(now, *other, core) => (other, "does not answer"),
            Some(other) if core.alone().is_some() => (other, "does not have all entries"),
            _ => return Ok(()),
        };
        let (other, own) = (config.name_of(*other), config.name_of(core.id()));
        let because = format!("{other} {state}, and without the current witness {own} could not continue alone");
        Err(Refused::Unchanged { problem: ChangeProblem::QuorumLost, because: because.into() })
    }

    /// Checks whether the declared clients can change now.
    ///
    /// # Errors
    /// This node does not lead, or a member would ignore `what`, which needs this entry version.
    pub(crate) fn may_record(&self, what: &str, version: u16, core: &Core) -> Result<(), Refused> {
        if !core.is_leader() {
            return Err(Refused::NotLeader { leader: answers::hint(core.config(), core.leader()) });
        }
        if core.config().entry_version < version {
            return Err(Refused::Invalid { because: self.too_old(what, core).into() });
        }
        Ok(())
    }

    /// Whether this leader has heard a member lately.
    pub(crate) fn is_heard(&self, now: Time, id: NodeId, core: &Core) -> bool {
        let timeout = self.settings.election_timeout * HEARD_TIMEOUTS;
        let is_recent = |heard: Option<Time>| heard.is_some_and(|heard| now.since(heard) < timeout);
        id == core.id() || core.peers().any(|peer| peer.id == id && is_recent(peer.last_contact))
    }

    /// The reason with which a leader refuses a new kind of entry. It names the members that do not understand it.
    pub(crate) fn too_old(&self, what: &str, core: &Core) -> String {
        let config = core.config();
        let version = config.entry_version;
        let known = &self.peer_infos.known;
        let is_behind = |id: NodeId| known.get(&id).is_none_or(|info| info.speaks <= version);
        let behind = config.members.iter().filter(|member| is_behind(member.id)).map(|member| member.name.as_str());
        let behind = behind.collect::<Vec<_>>().join(" ");
        format!("not all members support {what} yet: {behind}")
    }
}

/// The log time at which the next invitation ends.
pub(crate) fn next_invitation_end_ms(config: &Config) -> Option<u64> {
    config.trust.invitations.iter().map(|invitation| invitation.ends_ms).min()
}

/// Removes the hashes of secrets, which clients do not need.
fn without_hashes(config: &Config) -> Config {
    let mut config = config.clone();
    for invitation in &mut config.trust.invitations {
        invitation.secret_hash = [0; 32];
        if let Some(taken) = &mut invitation.taken {
            taken.key_hash = [0; 32];
        }
    }
    config
}

#[cfg(test)]
mod tests {
    use raftctl_kv::api::{Administration, RequestBody};
    use raftctl_kv::codec::Settings;
    use raftctl_raft::{Goal, InvitationId};

    use super::*;
    use crate::testing::{World, member};
    use crate::{Input, Limits};

    fn introduce(world: &mut World, to: u64, id: u64, address: &str, speaks: u16) {
        let (node, address) = (NodeId(id), address.to_owned());
        world.step(to, Input::Introduced { node, address, speaks });
    }

    fn ask(world: &mut World, id: u64, change: MemberChange) -> Option<Answer> {
        let request = world.ask(id, RequestBody::Administer(Administration::Change(change)));
        world.settle();
        world.answer(id, request)
    }

    fn address_at(world: &mut World, at: u64, id: u64) -> String {
        world.replica(at).core().config().member(NodeId(id)).expect("it is a member").address.clone()
    }

    #[test]
    fn the_url_of_a_stopped_member_stays_until_it_reports_another_one() {
        let (mut world, leader) = World::led();
        let (one, other) = (leader % 3 + 1, (leader + 1) % 3 + 1);
        let serve = |world: &mut World, to: u64, id: u64, url: &str| {
            world.step(to, Input::Serves { node: NodeId(id), url: url.to_owned() });
            world.settle();
        };
        serve(&mut world, leader, one, "http://127.0.0.1:1");
        serve(&mut world, leader, other, "http://127.0.0.1:2");
        let urls_before = world.replica(leader).client_urls();
        assert_eq!(urls_before.get(&NodeId(one)).map(String::as_str), Some("http://127.0.0.1:1"));
        world.step(other, Input::Serves { node: NodeId(one), url: "http://127.0.0.1:3".to_owned() });
        assert_eq!(
            world.replica(other).client_urls()[&NodeId(one)],
            "http://127.0.0.1:3",
            "the member's own report is newer"
        );
        let request = world.ask(other, RequestBody::Administer(Administration::Config));
        world.settle();
        let Some(Answer::Administered(AdministrationAnswer::Config { config, .. })) = world.answer(other, request)
        else {
            panic!("every node knows the members");
        };
        assert_eq!(config.client_urls[&NodeId(one)], "http://127.0.0.1:3");
        world.step(other, Input::PeerGone(NodeId(one)));
        assert_eq!(world.replica(other).client_urls(), urls_before, "it may have moved since");
        world.kill(one);
        let urls = |world: &mut World, at: u64| -> Vec<(u64, String)> {
            let config = world.replica(at).core().config();
            config.client_urls.iter().map(|(id, url)| (id.0, url.clone())).collect()
        };
        let mut expected = vec![(one, "http://127.0.0.1:1".to_owned()), (other, "http://127.0.0.1:2".to_owned())];
        expected.sort_unstable();
        assert_eq!([leader, other].map(|at| urls(&mut world, at)), [expected.clone(), expected]);
        world.start(one);
        serve(&mut world, leader, one, "");
        assert_eq!(urls(&mut world, one), [(other, "http://127.0.0.1:2".to_owned())]);
        let too_long = "u".repeat(CLIENT_URL_BYTES_MAX + 1);
        serve(&mut world, leader, one, &too_long);
        assert_eq!(urls(&mut world, leader).len(), 1);
    }

    #[test]
    fn a_reported_address_is_stored_unless_another_member_has_it() {
        let (mut world, leader) = World::led();
        let (one, other) = (leader % 3 + 1, (leader + 1) % 3 + 1);
        introduce(&mut world, leader, one, "elsewhere:1", 2);
        let taken = address_at(&mut world, leader, leader);
        introduce(&mut world, leader, other, &taken, 2);
        world.settle();
        world.pass(Duration::from_secs(1));
        for at in 1..=3 {
            assert_eq!(address_at(&mut world, at, one), "elsewhere:1");
            assert_ne!(address_at(&mut world, at, other), taken);
        }
        for (id, address) in [(one, address_at(&mut world, leader, other)), (other, "elsewhere:1".to_owned())] {
            introduce(&mut world, leader, id, &address, 2);
        }
        world.pass(Duration::from_secs(1));
        assert_eq!(address_at(&mut world, leader, other), "elsewhere:1", "two members may swap their addresses");
        let (one, last) = (other, world.replica(leader).core().last());
        introduce(&mut world, leader, one, "elsewhere:1", 2);
        world.pass(Duration::from_secs(1));
        assert_eq!(world.replica(leader).core().last(), last, "a known address needs no entry");
    }

    #[test]
    fn an_address_that_two_members_report_goes_to_the_one_that_stays_connected() {
        let (mut world, leader) = World::led();
        let (stays, goes) = (leader % 3 + 1, (leader + 1) % 3 + 1);
        for id in [goes, stays] {
            introduce(&mut world, leader, id, "elsewhere:1", 2);
        }
        world.pass(Duration::from_secs(1));
        assert_ne!(address_at(&mut world, leader, stays), "elsewhere:1", "another node may have that address");
        world.step(leader, Input::PeerDown(NodeId(goes)));
        world.pass(Duration::from_secs(1));
        assert_eq!(address_at(&mut world, leader, stays), "elsewhere:1");
        assert_ne!(address_at(&mut world, leader, goes), "elsewhere:1");
    }

    /// R130: clients would look for this leader at its old address for as long as the other member is down.
    #[test]
    fn a_leader_at_the_address_of_a_stopped_member_hands_over_to_a_voter_that_clients_find() {
        let (mut world, leader) = World::led();
        let (stays, stopped) = (leader % 3 + 1, (leader + 1) % 3 + 1);
        let [of_stays, of_stopped] = [stays, stopped].map(|id| address_at(&mut world, leader, id));
        world.kill(stopped);
        introduce(&mut world, leader, leader, "free:1", 2);
        introduce(&mut world, leader, stays, &of_stays, 2);
        world.pass(Duration::from_secs(1));
        assert_eq!((world.elect(), address_at(&mut world, stays, leader)), (leader, "free:1".to_owned()));
        world.step(leader, Input::PeerDown(NodeId(stays)));
        introduce(&mut world, leader, leader, &of_stopped, 2);
        world.pass(Duration::from_secs(1));
        assert_eq!(world.elect(), leader, "no other voter is known to be at its address");
        introduce(&mut world, leader, stays, &of_stays, 2);
        world.pass(Duration::from_secs(1));
        assert_eq!(world.elect(), stays);
    }

    #[test]
    fn a_member_is_not_removed_if_too_few_voters_would_answer() {
        let (mut world, leader) = World::led();
        let (one, other) = (leader % 3 + 1, (leader + 1) % 3 + 1);
        world.pass(Duration::from_secs(1));
        world.cut_off(other);
        world.pass(Duration::from_secs(2));
        let refused = ask(&mut world, leader, MemberChange::Remove(NodeId(one)));
        let is_refused =
            matches!(&refused, Some(Answer::Refused(Refused::Unchanged { problem: ChangeProblem::QuorumLost, .. })));
        assert!(is_refused, "{refused:?}");
        let removed = ask(&mut world, leader, MemberChange::Remove(NodeId(other)));
        assert!(matches!(removed, Some(Answer::Administered(AdministrationAnswer::Changed { .. }))), "{removed:?}");
        let follower = ask(&mut world, one, MemberChange::Remove(NodeId(other)));
        assert!(matches!(follower, Some(Answer::Refused(Refused::NotLeader { .. }))), "{follower:?}");
    }

    #[test]
    fn a_cluster_gets_a_witness_once_all_members_know_it_and_keeps_it_while_it_needs_it() {
        let members = (1..=2).map(NodeId).map(member).collect();
        let config = Config { entry_version: ENTRY_VERSION_OF_WITNESS - 1, ..Config::of(members, Vec::new()) };
        let mut world = World::founded(config, Limits::default(), Settings::default());
        let leader = world.elect();
        let other = 3 - leader;
        let judged = |world: &mut World| {
            let now = world.now;
            world.replica(leader).may_change_witness(now)
        };
        let Err(Refused::Invalid { because }) = judged(&mut world) else { panic!("n{other} would drop it") };
        assert!(because.text.starts_with("not all members support a witness yet: n1 n2; upgrade"), "{because}");
        for id in 1..=2 {
            introduce(&mut world, leader, id, "", ENTRY_VERSION_OF_WITNESS);
        }
        world.pass(Duration::from_secs(1));
        assert_eq!(judged(&mut world), Ok(()));
        let change = Change::SetWitness("/one".to_owned());
        world.step(leader, Input::Change { ticket: 1, change, only_if: None });
        world.pass(Duration::from_secs(1));
        assert_eq!(judged(&mut world), Ok(()));
        let later = world.now + Duration::from_secs(9);
        let alone = world.replica(leader).may_change_witness(later);
        assert!(matches!(alone, Err(Refused::Unchanged { problem: ChangeProblem::QuorumLost, .. })), "{alone:?}");
    }

    #[test]
    fn an_admitted_node_that_never_connects_is_removed_with_its_invitation() {
        for connects in [false, true] {
            let (mut world, leader) = World::led();
            let invitation = Invitation { id: InvitationId(7), ends_ms: 5_000, ..Invitation::default() };
            let invited = ask(&mut world, leader, MemberChange::Trust(TrustChange::Invite(invitation)));
            assert!(matches!(invited, Some(Answer::Administered(_))), "{invited:?}");
            let admitted = Change::AddLearner {
                member: member(NodeId(4)),
                goal: Goal::Learner,
                invitation: Some((InvitationId(7), [1; 32])),
            };
            if connects {
                world.start_empty(4);
            }
            world.step(leader, Input::Change { ticket: 1, change: admitted, only_if: None });
            world.settle();
            world.pass(Duration::from_secs(2));
            let open = |world: &mut World| world.replica(leader).core().config().trust.invitations.len();
            assert_eq!(
                open(&mut world),
                usize::from(!connects),
                "the invitation is dropped when its node has connected"
            );
            world.pass(Duration::from_secs(30));
            assert!(world.replica(leader).core().config().is_member(NodeId(4)), "it may still be on its way");
            world.pass(Duration::from_millis(JOIN_TIME_MAX_MS));
            assert_eq!((open(&mut world), world.replica(leader).core().config().is_member(NodeId(4))), (0, connects));
        }
    }

    #[test]
    fn the_entry_version_never_falls_and_refusals_name_the_members_that_are_too_old() {
        let (mut world, leader) = World::led();
        for id in 1..=3 {
            introduce(&mut world, leader, id, "", 1);
        }
        let version = |world: &mut World| world.replica(leader).core().config().entry_version;
        world.settle();
        assert_eq!(version(&mut world), ENTRY_VERSION_NEWEST, "it never goes back");
        let replica = world.replica(leader);
        let reason = replica.members().too_old("transactions", replica.core());
        assert!(reason.ends_with("yet: n1 n2 n3"), "{reason}");
    }
}
