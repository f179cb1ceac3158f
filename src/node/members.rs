//! Follows the configuration in the event loop: connections follow the members, certificates follow the trusted
//! authorities, and newcomers and administrators get their answers.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::raftctl;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_kv::api::{
    Administration, AdministrationAnswer, Answer, ClientId, Reason, Refused, Request, RequestBody, Response,
    SettingsChange,
};
use raftctl_kv::codec::client::STATUS_REQUEST_BIT;
use raftctl_net::host_names::is_loopback;
use raftctl_observe::Level;
use raftctl_raft::{Change, Config, Index, NodeId, Registration, Time};
use raftctl_replica::{ChangeOutcome, ChangeTicket, Input, Replica};
use raftctl_storage::layout::NodeFile;
use raftctl_system::clock::wall_ms;
use raftctl_transport::identity::{CertificateFacts, ClientRules, Identity};
use raftctl_transport::{JoinerId, Membership, PeerAddress};
use tokio::sync::{mpsc, watch};

use crate::access_control::{AccessControl, Step};
use crate::cert_renewal::{RenewalResult, RenewalState, run_renewal};
use crate::contacts::Distrusted;
use crate::event_loop::EventLoop;
use crate::surplus_keys::{self, Evidence, Report};

/// Maximum number of results of the renewal task that wait for the event loop.
const RENEWAL_RESULTS_MAX: usize = 4;

/// Maximum number of administrators that wait for the same new certificate.
const RENEWALS_WAITING_MAX: usize = 16;

/// The certificate of a node, which is renewed from time to time.
#[derive(Clone)]
pub struct IdentityWatch {
    state: watch::Receiver<RenewalState>,
    current: Identity,
}

impl IdentityWatch {
    pub fn current(&self) -> &Identity {
        &self.current
    }

    /// Completes when `current` has changed.
    pub async fn changed(&mut self) {
        let known = &self.current;
        let is_other = |state: &RenewalState| {
            state.identity.facts() != known.facts() || state.identity.authorities() != known.authorities()
        };
        let Ok(identity) = self.state.wait_for(is_other).await.map(|state| state.identity.clone()) else {
            // The node has ended.
            return core::future::pending().await;
        };
        self.current = identity;
    }
}

/// Address of a member.
#[derive(Clone, Debug)]
pub struct MemberAddress {
    pub id: NodeId,
    pub name: String,
    pub address: String,
}

/// What the event loop keeps for members and certificates.
pub struct MembershipSync {
    pub access: AccessControl,
    /// Threads that accept clients themselves follow them, too.
    client_rules: watch::Sender<Arc<ClientRules>>,
    renewal_state: watch::Sender<RenewalState>,
    pub renewal_results: mpsc::Receiver<RenewalResult>,
    /// The configuration that connections follow, and whether it was committed at that time.
    followed: Option<(Index, bool)>,
    /// Whether this node leads, and a removed node does not know yet that it was removed.
    has_leaving_peers: bool,
    members: Membership,
    renewals_waiting: Vec<(ClientId, u64)>,
    /// Clients that wait for a change of the cluster's settings, or for another witness.
    changes_waiting: BTreeMap<ChangeTicket, (ClientId, u64)>,
    /// The hosts that etcd clients need in the certificate.
    needed_hosts: Vec<String>,
    /// Peers whose certificates this node has refused since they were last connected.
    pub distrusted: Distrusted,
    /// Whether the node has a shared secret, with which it could get the CA key again at any time.
    pub has_secret: bool,
}

impl MembershipSync {
    /// Starts the renewal task. Must be called inside a runtime. A new certificate names all `hosts`. Programs other
    /// than raftctl need the hosts in `needed`: if the present certificate lacks one of them, it is renewed.
    pub fn open(
        access: AccessControl,
        members: Membership,
        client_rules: Arc<ClientRules>,
        (hosts, needed): (Vec<String>, Vec<String>),
    ) -> MembershipSync {
        let named = &access.identity().facts().hosts;
        let lacks_host = needed.iter().any(|host| !named.contains(host));
        // A name that was removed ends now, and not weeks later at the next renewal.
        let is_local = |host: &str| is_loopback(host) || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_unspecified());
        let has_removed_host = !needed.is_empty() && named.iter().any(|host| !hosts.contains(host) && !is_local(host));
        let renewal_state = RenewalState {
            identity: access.identity().clone(),
            directory: access.directory().to_path_buf(),
            wants_authority_key: false,
            demotion: None,
            renewals_requested: u64::from(lacks_host || has_removed_host),
            voters: Vec::new(),
            hosts,
        };
        let (renewal_state, watched) = watch::channel(renewal_state);
        let (sender, renewal_results) = mpsc::channel(RENEWAL_RESULTS_MAX);
        tokio::spawn(run_renewal(watched, sender));
        let (followed, has_leaving_peers, renewals_waiting) = (None, false, Vec::new());
        MembershipSync {
            access,
            client_rules: watch::Sender::new(client_rules),
            renewal_state,
            renewal_results,
            followed,
            has_leaving_peers,
            members,
            has_secret: false,
            renewals_waiting,
            changes_waiting: BTreeMap::new(),
            needed_hosts: needed,
            distrusted: BTreeMap::new(),
        }
    }

    /// The problem that etcd clients cannot verify this node until its certificate is renewed.
    pub fn missing_host(&self, name: Option<&str>) -> Option<Problem> {
        let named = &self.access.identity().facts().hosts;
        let host = self.needed_hosts.iter().find(|host| !named.contains(host))?;
        let node = name.unwrap_or("a node");
        let message = format!("etcd clients cannot verify {node}, because its certificate lacks the host {host}");
        let fix = (
            "its log shows why it gets no new one; if you keep the CA key, sign its request: ",
            raftctl("cert sign").with("--ca DIR"),
        );
        Some(Problem::new(Code::CertificateLacksHost, Severity::Warning, name, message, fix))
    }

    /// The node's certificate, for threads that act in its name.
    pub fn identity(&self) -> IdentityWatch {
        IdentityWatch { state: self.renewal_state.subscribe(), current: self.access.identity().clone() }
    }

    pub fn client_rules(&self) -> Arc<ClientRules> {
        Arc::clone(&self.client_rules.borrow())
    }

    /// The rules for clients, with every later change.
    pub fn watch_client_rules(&self) -> watch::Receiver<Arc<ClientRules>> {
        self.client_rules.subscribe()
    }

    pub fn set_client_rules(&self, rules: Arc<ClientRules>) {
        self.client_rules.send_replace(rules);
    }

    /// Addresses of the members. This node comes first, with `address`.
    pub fn addresses(&self, own: &NodeFile, address: String) -> Vec<MemberAddress> {
        let others = self.members.peers.iter().filter(|peer| peer.id != own.id);
        let address_of =
            |peer: &PeerAddress| MemberAddress { id: peer.id, name: peer.name.clone(), address: peer.address.clone() };
        let own = MemberAddress { id: own.id, name: own.name.clone(), address };
        core::iter::once(own).chain(others.map(address_of)).collect()
    }

    /// Reports the state to the renewal task, if it has changed. `must_renew` requests a new certificate.
    fn report_to_renewal(&self, replica: &Replica, must_renew: bool) {
        let core = replica.core();
        let config = core.config();
        let wants_authority_key =
            config.is_voter(core.id()) && self.members_share_key(config) && !self.access.can_sign();
        let can_answer = self.access.can_sign() || self.access.is_key_external();
        let voters: Vec<(NodeId, String)> = config
            .members
            .iter()
            .filter(|member| config.is_voter(member.id) && (member.id != core.id() || can_answer))
            .map(|member| (member.id, member.address.clone()))
            .collect();
        let (identity, demotion) = (self.access.identity(), self.demotion(replica));
        self.renewal_state.send_if_modified(|renewal_state| {
            let is_same = renewal_state.wants_authority_key == wants_authority_key
                && renewal_state.demotion == demotion
                && renewal_state.voters == voters
                && renewal_state.identity.facts() == identity.facts()
                && renewal_state.identity.authorities() == identity.authorities();
            renewal_state.identity = identity.clone();
            renewal_state.wants_authority_key = wants_authority_key;
            renewal_state.demotion = demotion;
            renewal_state.renewals_requested += u64::from(must_renew);
            renewal_state.voters.clone_from(&voters);
            !is_same || must_renew
        });
    }

    /// The configuration in force and its index, if it is committed, and leaves this member a key that it does not need.
    fn demotion(&self, replica: &Replica) -> Option<(Index, Arc<Config>)> {
        let core = replica.core();
        let (at, config) = (core.config_index(), core.config());
        let is_demoted = config.is_member(core.id()) && surplus_keys::is_without_vote(config, core.id());
        let has_key = || !self.access.is_key_external() && surplus_keys::has_authority(self.access.directory());
        // A node with the secret needs the key to apply its cluster file, which may promote it again.
        (is_demoted && !self.has_secret && core.commit() >= at && has_key()).then(|| (at, Arc::clone(config)))
    }

    /// Whether another node may have the authority's key. A single voter has that key itself, unless the admin keeps
    /// it.
    fn members_share_key(&self, config: &Config) -> bool {
        config.voters.len() > 1 && !self.access.is_key_external()
    }
}

impl EventLoop {
    /// Updates connections and trusted certificates if the configuration has changed.
    pub fn follow_members(&mut self) {
        let core = self.replica.core();
        let at = core.config_index();
        let in_force = (at, core.commit() >= at);
        if self.membership.followed == Some(in_force) && !self.membership.has_leaving_peers {
            return;
        }
        let config = core.config().clone();
        let leaving: Vec<NodeId> = core.peers().filter(|peer| peer.is_leaving).map(|peer| peer.id).collect();
        self.membership.has_leaving_peers = !leaving.is_empty();
        let mut members = membership(core.known_configs(), core.commit());
        let is_missing = |id: NodeId| members.peers.iter().all(|peer| peer.id != id);
        // A removed node stays a peer until it knows that it was removed.
        let removed = self.membership.members.peers.iter();
        let removed = removed.filter(|peer| leaving.contains(&peer.id) && is_missing(peer.id));
        let removed: Vec<PeerAddress> = removed.cloned().collect();
        members.peers.extend(removed);
        self.membership.members = members;
        self.transport.set_members(self.membership.members.clone());
        if self.membership.followed != Some(in_force) {
            self.follow_settings();
            self.services.principals.note_entry_version(config.entry_version);
            self.follow_client_rules(&config);
            if in_force.1 {
                self.follow_trust(&config);
                self.update_client_list();
            }
        }
        self.membership.followed = Some(in_force);
        self.membership.report_to_renewal(&self.replica, false);
    }

    /// Tells the clients who the members are, before this node ends. They ask only every few seconds, so this node may
    /// be the only one that they know.
    pub(crate) fn announce_members(&mut self) {
        let status = Box::new(self.status(self.clock.now()));
        for client in self.native_clients.following_members() {
            let mut answer = Answer::Status(status.clone());
            self.native_clients.redact(client, &mut answer);
            self.transport.announce(client, Response { id: STATUS_REQUEST_BIT, answer });
        }
    }

    /// Makes this node ask for a new certificate.
    pub(crate) fn request_renewal(&self) {
        self.membership.report_to_renewal(&self.replica, true);
    }

    /// Applies the cluster's settings to the process; consensus follows them already.
    fn follow_settings(&mut self) {
        let (settings, _) = self.replica.settings();
        self.facts.election_timeout = settings.election_timeout;
        self.disk.set_pending_bytes_max(settings.max_pending_bytes);
        self.memory.set_pending_bytes_max(settings.max_pending_bytes);
        self.transport.set_max_value_size(settings.max_value_size);
        self.transport.set_election_timeout(settings.election_timeout);
    }

    /// Takes over the trusted authorities, and disconnects removed nodes. `config` must be committed: an uncommitted
    /// configuration may still be undone, and nodes would be disconnected for nothing.
    fn follow_trust(&mut self, config: &Config) {
        let was_removed = |id: NodeId| id < config.next_id && config.member(id).is_none();
        self.transport.disconnect_removed_nodes(was_removed);
        self.membership.access.forget_signing_requests(was_removed);
        match self.membership.access.trust(&config.trust.authorities) {
            Ok(false) => {}
            Ok(true) => self.use_identity("the trusted CAs have changed"),
            Err(error) => {
                self.log.problem(Level::Error, Code::NodeIdentity, &format!("cannot use the new CAs: {error}"))
            }
        }
    }

    fn use_identity(&mut self, because: &str) {
        self.update_client_list();
        let identity = self.membership.access.identity();
        match self.transport.set_identity(identity) {
            Ok(()) => self.log.line(Level::Info, &format!("{because}: now with {identity:?}")),
            Err(error) => {
                self.log.problem(Level::Error, Code::NodeIdentity, &format!("cannot use the new certificate: {error}"))
            }
        }
    }

    /// Takes a result of the renewal task.
    pub fn take_renewal(&mut self, result: RenewalResult) {
        let outcome = match result {
            RenewalResult::Renewed(identity) => match self.membership.access.set_identity(*identity) {
                Ok(()) => {
                    self.use_identity("the certificate was renewed");
                    Ok(())
                }
                Err(error) => Err(format!("cannot save the new certificate: {error}")),
            },
            RenewalResult::AuthorityKey(key) => {
                match self.membership.access.set_authority_key(&key) {
                    Ok(()) => self.log.line(Level::Info, "this node can issue certificates now"),
                    Err(error) => self.log.line(Level::Error, &format!("the CA key was rejected: {error}")),
                }
                return self.membership.report_to_renewal(&self.replica, false);
            }
            RenewalResult::KeyIsSurplus(at, reports) => return self.delete_surplus_key(at, reports),
            RenewalResult::Failed { what, because } => {
                self.log.line(Level::Warn, &format!("{what}: {because}"));
                Err(because)
            }
        };
        let at = self.replica.core().config_id();
        for (client, id) in core::mem::take(&mut self.membership.renewals_waiting) {
            let answer = match &outcome {
                Ok(()) => Answer::Administered(AdministrationAnswer::Changed { at }),
                Err(because) => Answer::Refused(Refused::Unavailable { because: because.clone().into() }),
            };
            self.answer(client, Response { id, answer });
        }
        self.membership.report_to_renewal(&self.replica, false);
    }

    /// Deletes the CA key of a demoted voter, unless the configuration has changed since it asked.
    fn delete_surplus_key(&mut self, asked_at: Index, reports: Vec<Report>) {
        if let Some((_, config)) = self.membership.demotion(&self.replica).filter(|(at, _)| *at == asked_at) {
            let (own, committed) = (self.replica.core().id(), Some(Config::clone(&config)));
            let evidence = Evidence { own, was_removed: false, committed, reports };
            match self.membership.access.delete_surplus_key(&config, &evidence) {
                Ok(()) => self.log.line(Level::Info, "deleted the CA key, which only voters need"),
                Err(error) => self.log.line(Level::Error, &format!("cannot delete the CA key: {error}")),
            }
        }
        self.membership.report_to_renewal(&self.replica, false);
    }

    /// Answers requests about certificates; returns all others.
    pub fn take_certificate_request(&mut self, client: ClientId, request: Request) -> Option<Request> {
        let Request { id, ask } = &request;
        let mut answer = match ask {
            RequestBody::Administer(Administration::Renew) if self.membership.access.is_key_external() => {
                // The node asks for a signature now, which `cert sign` then finds.
                self.request_renewal();
                let because = Reason::AwaitsSignature.because("the admin must sign the requests of nodes");
                Answer::Refused(Refused::Invalid { because })
            }
            RequestBody::Administer(Administration::Renew) => {
                if self.membership.renewals_waiting.len() < RENEWALS_WAITING_MAX {
                    self.membership.renewals_waiting.push((client, *id));
                    self.request_renewal();
                    return None;
                }
                Answer::Refused(Refused::Busy)
            }
            RequestBody::Administer(Administration::Succeed | Administration::Sign(_)) if !self.replica.is_leader() => {
                Answer::Refused(Refused::NotLeader { leader: self.replica.leader_hint() })
            }
            RequestBody::Administer(Administration::Succeed) => {
                let core = self.replica.core();
                let in_force = (&**core.config(), core.commit() >= core.config_index());
                match self.membership.access.replace_authority(client, *id, in_force) {
                    Ok((ticket, change)) => {
                        self.propose_change(ticket, change);
                        return None;
                    }
                    Err(because) => Answer::Refused(because),
                }
            }
            ask => match self.membership.access.answer(ask) {
                Some(answer) => answer,
                None => return Some(request),
            },
        };
        if let Answer::Administered(AdministrationAnswer::Certified(certified)) = &mut answer
            && let Some(Ok(certificate)) = certified.chain.first().map(|der| CertificateFacts::of(der))
        {
            self.services.principals.list.note_issued(&certificate);
            certified.authorities.extend(self.membership.client_rules().earlier_authorities(&certificate));
        }
        self.answer(client, Response { id: *id, answer });
        None
    }

    /// Handles an administrator's request to change the cluster's settings.
    pub fn take_settings_change(&mut self, now: Time, client: ClientId, id: u64, change: SettingsChange) {
        let is_led_here = match self.replica.is_leader() {
            true => Ok(()),
            false => Err(Refused::NotLeader { leader: self.replica.leader_hint() }),
        };
        if let Err(because) = is_led_here.and_then(|()| self.replica.may_change_settings(&change.settings)) {
            return self.answer(client, Response { id, answer: Answer::Refused(because) });
        }
        let ticket = self.ticket_for_client(client, id);
        let (settings, only_if) = (Box::new(change.settings), change.only_if);
        let by = self.membership.access.client_name(client);
        self.replica.step(now, wall_ms(), Input::ChangeSettings { ticket, settings, by, only_if });
    }

    /// A ticket for a change whose outcome this client waits for.
    fn ticket_for_client(&mut self, client: ClientId, id: u64) -> ChangeTicket {
        let ticket = self.membership.access.next_ticket();
        self.membership.changes_waiting.insert(ticket, (client, id));
        ticket
    }

    /// Changes the configuration, and answers the client when the outcome is certain.
    pub(crate) fn change_for_client(&mut self, client: ClientId, id: u64, change: Change) {
        let ticket = self.ticket_for_client(client, id);
        self.propose_change(ticket, change);
    }

    pub fn take_join_request(&mut self, joiner: JoinerId, request: &[u8]) {
        match self.membership.access.take_join_request(joiner, request, &self.replica) {
            Step::Answer(answer) => self.transport.answer_joiner(joiner, answer.encode().into()),
            Step::Change(ticket, change) => self.propose_change(ticket, change),
        }
    }

    pub(crate) fn propose_change(&mut self, ticket: ChangeTicket, change: Change) {
        self.replica.step(self.clock.now(), wall_ms(), Input::Change { ticket, change, only_if: None });
    }

    /// Takes the outcome of an admission, or of another change of the configuration, and answers the waiting client or
    /// newcomer.
    pub fn take_outcome(&mut self, ticket: ChangeTicket, outcome: ChangeOutcome) {
        if self.take_witness_removal(ticket, outcome) {
            return;
        }
        let config = self.replica.core().config().clone();
        if let Some((joiner, answer)) =
            self.membership.access.take_admission(ticket, outcome, &self.facts.cluster, &config)
        {
            self.transport.answer_joiner(joiner, answer.encode().into());
        } else if let Some((client, id)) =
            self.membership.changes_waiting.remove(&ticket).or_else(|| self.membership.access.take_replacement(ticket))
        {
            let answer = self.replica.answer_change(outcome);
            self.answer(client, Response { id, answer });
        }
    }
}

/// The nodes that may connect under these configurations. The last configuration is in force; if it is truncated, the
/// one before it is in force again.
pub fn membership(known: &[(Index, Arc<Config>)], commit: Index) -> Membership {
    let mut peers: Vec<PeerAddress> = Vec::new();
    for (at, config) in known.iter().rev() {
        for member in &config.members {
            if peers.iter().all(|peer| peer.id != member.id) {
                let registered = Registration { storage: member.storage, at: *at, is_committed: *at <= commit };
                let (name, address) = (member.name.clone(), member.address.clone());
                peers.push(PeerAddress { id: member.id, name, address, registered });
            }
        }
    }
    let newest = known.last().map(|(_, config)| config);
    let next_id = newest.map_or(NodeId(1), |config| config.next_id);
    Membership { peers, next_id, entry_version: newest.map_or(0, |config| config.entry_version) }
}
