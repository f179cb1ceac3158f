//! The sites and the clusters of the model. Raft is reduced to what an operator sees of it: a majority works at once.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};

use raftctl_client::view::{ClusterView, Evidence};
use raftctl_client::{Cause, ClientError, Endpoint};
use raftctl_kv::api::{MemberHealth, MemberKind, MemberStatus, NodeState, NodeStatus, WitnessFacts};
use raftctl_raft::quorum::majority;
use raftctl_raft::{ClusterId, Config, Index, Member, NodeId, with_predecessor_name_restored};

use super::permit::Permit;
use crate::host_record::{AppliedFiles, Binary, HostRecord};
use crate::plan::observed::Leader;
use crate::plan::site::{Host, Node, Process, Route, Service, Site, SiteState};
use crate::record::FlatSettings;
use crate::spec::NodeConfig;

pub(super) const HOSTS: usize = 6;

/// The binary of new clusters, its successor, and a successor that starts only on every second host.
pub(super) const OLD: &str = "old";
pub(super) const NEW: &str = "new";
pub(super) const BAD: &str = "bad";

pub(super) fn binary(hash: &str) -> Binary {
    let entry_version = Some(if hash == OLD { 13 } else { 14 });
    Binary { hash: hash.to_owned(), version: hash.to_owned(), build: None, entry_version }
}

/// The directory of a node.
#[derive(Clone)]
pub(super) struct Disk {
    /// The position of its cluster in `World::clusters`.
    pub cluster: usize,
    pub id: NodeId,
    pub name: String,
    pub config: NodeConfig,
    pub index: u64,
    pub voters: Vec<(NodeId, String)>,
    /// The name and the address of each member.
    pub members: Vec<(String, String)>,
    pub entry_version: u16,
    /// The address of the witness in its configuration.
    pub witness: Option<String>,
    pub is_removed: bool,
    /// Whether it was removed because another cluster was to replace its own.
    pub is_disabled: bool,
    /// The note that names that cluster.
    pub successor: Option<String>,
    /// The cluster refuses a copy.
    pub is_copy: bool,
    pub damage: Option<Damage>,
    /// It stays true if a restart cures the node while a command replaces it.
    pub was_damaged: bool,
}

/// What a node cannot repair.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Damage {
    /// It does not start.
    Files,
    /// It runs and votes, and asks for its replacement.
    State,
}

#[derive(Clone, Default)]
pub(super) struct Machine {
    pub is_renamed: bool,
    /// SSH fails, but its node may work.
    pub is_silent: bool,
    pub is_off: bool,
    pub binaries: BTreeSet<String>,
    pub record: Option<HostRecord>,
    pub disk: Option<Disk>,
    pub process: Option<Process>,
    /// The number of its last start, which no other start has.
    pub start: u64,
}

pub(super) struct Cluster {
    pub config: Config,
    pub settings: FlatSettings,
    pub leader: Option<NodeId>,
    pub index: u64,
    /// The survivor from which it was recovered.
    pub source: Option<Disk>,
    /// The first id that the cluster of that survivor had not given to a node at that time.
    pub next_id_of_source: Option<NodeId>,
    /// For each cluster that it has replaced, the last write that it has of that.
    pub kept: BTreeMap<usize, u64>,
    /// It is used only while the configuration names it.
    pub witness: Witness,
    pub permit: Permit,
    /// Whether the command that has replaced this cluster knew of its witness, and was not told to leave that open.
    pub must_not_continue_alone: bool,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Witness {
    /// The voter that has continued alone.
    pub owner: Option<NodeId>,
    pub is_closed: bool,
}

#[derive(Default)]
pub(super) struct World {
    /// Hosts, or the directories of local nodes, or pods.
    pub machines: Vec<Machine>,
    pub start_count: u64,
    /// The files that were applied to the local cluster; none while there is none.
    pub local_files: Option<AppliedFiles>,
    /// The local nodes whose directories were set aside. A note still has their ids.
    pub set_aside: Vec<Disk>,
    pub clusters: Vec<Cluster>,
    /// Whether a `--finish` has changed a record.
    pub has_finish_begun: bool,
    /// Whether commands cannot reach witnesses. Nodes still can.
    pub are_witnesses_hidden: bool,
    /// Whether a node has acknowledged a write against `Cluster::must_not_continue_alone`.
    pub has_split: bool,
}

pub(super) fn cluster_id(cluster: usize) -> ClusterId {
    ClusterId(cluster as u128 + 1)
}

/// The machine that a destination means, even under a name that no longer works.
pub(super) fn host_of(route: &Route) -> usize {
    route.destination[1..].parse().unwrap()
}

impl World {
    pub fn destination(&self, host: usize) -> String {
        format!("{}{host}", if self.machines[host].is_renamed { 'r' } else { 'h' })
    }

    pub fn answers(&self, route: &Route) -> bool {
        let host = host_of(route);
        !self.machines[host].is_silent && !self.machines[host].is_off && route.destination == self.destination(host)
    }

    pub fn site(&self, route: &Route) -> Site {
        if !self.answers(route) {
            return Site::unreachable(route.clone());
        }
        let machine = &self.machines[host_of(route)];
        let mut record = machine.record.clone();
        let state = match (&machine.disk, &record) {
            (None, None) => SiteState::Empty,
            (None, Some(record)) => SiteState::DiskMissing(record.data_dir.clone()),
            (Some(disk), _) => {
                // The agent makes up a record for a node that has none.
                let record = record.get_or_insert_with(|| made_up_record(disk));
                let node = Node {
                    cluster_id: cluster_id(disk.cluster),
                    id: disk.id,
                    name: disk.name.clone(),
                    address: disk.config.advertised().unwrap(),
                    config: disk.config.clone(),
                    release: record.release.clone(),
                    process: machine.process.clone(),
                    service: if machine.record.is_some() { Service::Installed } else { Service::Unmanaged },
                    is_elsewhere: false,
                    ca_made_s: None,
                    can_start: true,
                };
                if disk.is_removed { SiteState::Former(node) } else { SiteState::Member(node) }
            }
        };
        let reached_at = Some(IpAddr::V4(Ipv4Addr::new(10, 0, 0, 1 + u8::try_from(host_of(route)).unwrap())));
        let sought = record.iter().flat_map(|record| &record.files.old_nodes);
        let returned = sought.filter(|old| self.runs_at(old.cluster_id, &old.address).is_some()).cloned().collect();
        let host = Host { machine_id: host_of(route).to_string(), reached_at, returned, ..Host::default() };
        Site { route: route.clone(), state, record, host }
    }

    /// The machine on which a node of this cluster answers at this address.
    pub fn runs_at(&self, id: ClusterId, address: &str) -> Option<&Machine> {
        let is_it = |disk: &Disk| cluster_id(disk.cluster) == id && disk.config.advertised().unwrap() == address;
        self.machines.iter().find(|machine| machine.process.is_some() && machine.disk.as_ref().is_some_and(is_it))
    }

    pub fn clone_machine(&mut self, from: usize, to: usize) {
        let is_renamed = self.machines[to].is_renamed;
        self.machines[to] = Machine { is_renamed, process: None, ..self.machines[from].clone() };
        self.machines[to].disk.iter_mut().for_each(|disk| disk.is_copy = true);
    }

    /// Whether a fault keeps the node of this machine from starting.
    pub fn is_broken(&self, host: usize) -> bool {
        let machine = &self.machines[host];
        let has_bad_binary = machine.record.as_ref().is_some_and(|record| record.release.binary.hash == BAD);
        machine.is_off
            || has_bad_binary && host % 2 == 1
            || machine.disk.as_ref().is_some_and(|disk| disk.is_copy || disk.damage == Some(Damage::Files))
    }

    fn can_run(&self, host: usize) -> bool {
        let machine = &self.machines[host];
        let (Some(HostRecord { release, .. }), Some(disk)) = (&machine.record, &machine.disk) else { return false };
        let has_binary = machine.binaries.contains(&release.binary.hash);
        !self.is_broken(host) && !disk.is_removed && has_binary && release.binary.understands() >= disk.entry_version
    }

    /// Starts the service of a host. Returns whether its node runs.
    pub fn start(&mut self, host: usize) -> bool {
        if self.machines[host].process.is_none() && self.can_run(host) {
            let machine = &mut self.machines[host];
            let release = &machine.record.as_ref().unwrap().release;
            machine.process =
                Some(Process { hash: release.binary.hash.clone(), hold: release.hold, is_outside_service: false });
            self.start_count += 1;
            machine.start = self.start_count;
            // A start builds the state anew.
            machine.disk.iter_mut().for_each(|disk| disk.damage = None);
        }
        self.machines[host].process.is_some()
    }

    /// The machine that has the data of a member.
    pub fn holder(&self, cluster: usize, id: NodeId) -> Option<&Machine> {
        self.host_with(cluster, id).map(|host| &self.machines[host])
    }

    pub fn host_with(&self, cluster: usize, id: NodeId) -> Option<usize> {
        let is_it = |disk: &Disk| (disk.cluster, disk.id) == (cluster, id) && !disk.is_copy && !disk.is_removed;
        self.machines.iter().position(|machine| machine.disk.as_ref().is_some_and(is_it))
    }

    pub fn starts(&self, cluster: usize, id: NodeId) -> u64 {
        self.holder(cluster, id).map_or(0, |machine| machine.start)
    }

    /// Adds an empty directory or pod, and returns its route in the model.
    pub fn add_site(&mut self, node: &str) -> Route {
        self.machines.push(Machine { binaries: [OLD.to_owned()].into(), ..Machine::default() });
        Route::new(node, &self.destination(self.machines.len() - 1), true)
    }

    pub fn leader(&self, cluster: usize) -> Option<Leader> {
        let Cluster { config, settings, leader, .. } = &self.clusters[cluster];
        leader.map(|id| Leader { name: Some(config.name_of(id)), config: config.clone(), settings: settings.clone() })
    }

    pub fn works_without(&self, at: usize, id: NodeId) -> bool {
        let voters = &self.clusters[at].config.voters;
        let others: Vec<NodeId> =
            voters.iter().copied().filter(|other| *other != id && self.process(at, *other).is_some()).collect();
        others.len() >= majority(voters.len()) || others.iter().any(|other| self.may_continue_alone(at, *other))
    }

    pub fn process(&self, cluster: usize, id: NodeId) -> Option<&Process> {
        self.holder(cluster, id)?.process.as_ref()
    }

    pub fn is_majority(&self, cluster: usize, voters: &[NodeId]) -> bool {
        let counts = |id: &&NodeId| self.process(cluster, **id).is_some();
        voters.iter().filter(counts).count() >= majority(voters.len())
    }

    pub fn works(&self, cluster: usize) -> bool {
        self.is_majority(cluster, &self.clusters[cluster].config.voters) || self.lone_voter(cluster).is_some()
    }

    /// The voter of a pair that works without the other one, because the witness lets it.
    fn lone_voter(&self, at: usize) -> Option<NodeId> {
        let mut running = self.clusters[at].config.voters.iter().filter(|id| self.process(at, **id).is_some());
        running.next().copied().filter(|voter| self.may_continue_alone(at, *voter) && running.next().is_none())
    }

    fn may_continue_alone(&self, at: usize, voter: NodeId) -> bool {
        let Cluster { config, witness, .. } = &self.clusters[at];
        config.is_pair_with_witness() && !witness.is_closed && witness.owner.is_none_or(|owner| owner == voter)
    }

    /// Lets each cluster with a majority elect, promote, raise its entry version, and take a write.
    pub fn settle(&mut self) {
        for at in 0..self.clusters.len() {
            if !self.works(at) {
                self.clusters[at].leader = None;
                continue;
            }
            self.has_split |= self.lone_voter(at).is_some() && self.clusters[at].must_not_continue_alone;
            let mut config = self.clusters[at].config.clone();
            for promotion in config.rising.clone().iter().filter(|promotion| self.process(at, promotion.id).is_some()) {
                set_vote(&mut config, promotion.id, true);
                promotion.replaces.into_iter().for_each(|old| remove(&mut config, old));
            }
            let offer = |member: &Member| {
                self.process(at, member.id)
                    .map_or(0, |process| process.hold.unwrap_or(binary(&process.hash).understands()))
            };
            config.entry_version = config.entry_version.max(config.members.iter().map(offer).min().unwrap());
            let mut candidates = self.clusters[at].leader.into_iter().chain(config.voters.iter().copied());
            let leader = candidates.find(|id| config.is_voter(*id) && self.process(at, *id).is_some());
            let cluster = &mut self.clusters[at];
            (cluster.config, cluster.leader, cluster.index) = (config, leader, cluster.index + 1);
            self.replicate(at);
            self.clusters[at].witness.owner = self.lone_voter(at);
        }
    }

    fn replicate(&mut self, at: usize) {
        let Cluster { config, index, .. } = &self.clusters[at];
        for machine in self.machines.iter_mut().filter(|machine| machine.process.is_some()) {
            let Some(disk) = machine.disk.as_mut().filter(|disk| disk.cluster == at) else { continue };
            (disk.index, disk.entry_version) = (*index, config.entry_version);
            disk.witness = config.witness().map(str::to_owned);
            disk.voters = config.voters.iter().map(|id| (*id, config.name_of(*id))).collect();
            disk.members = config.members.iter().map(|member| (member.name.clone(), member.address.clone())).collect();
            if !config.is_member(disk.id) {
                (disk.is_removed, machine.process) = (true, None);
            }
        }
    }

    /// What `raftctl status` would find.
    pub fn report(&self, at: usize) -> ClusterView {
        thread_local! {
            /// Few states occur, and judging them again would take a third of the model's time.
            static REPORTS: RefCell<BTreeMap<String, ClusterView>> = RefCell::default();
        }
        let Cluster { config, leader, .. } = &self.clusters[at];
        let state = |Member { id, name, .. }: &Member| {
            let facts = [
                config.is_voter(*id),
                config.promotion_of(*id).is_some(),
                self.process(at, *id).is_some(),
                *leader == Some(*id),
            ];
            format!("{} {name} {facts:?}", id.0)
        };
        let key = config.members.iter().map(state).chain([format!("{:?}", self.witness_facts(at))]).collect();
        let mut report =
            REPORTS.with_borrow_mut(|reports| reports.entry(key).or_insert_with(|| self.judge(at)).clone());
        for member in report.members.iter_mut().filter(|member| member.reachable) {
            let id = config.member_named(&member.name).expect("it is a member").id;
            member.started = Some(self.starts(at, id).to_string());
            report.matched.insert(id, Index(self.clusters[at].index));
            if self.holder(at, id).and_then(|machine| machine.disk.as_ref()?.damage).is_some() {
                member.checks.get_or_insert_default().needs_replacement = true;
            }
        }
        report
    }

    fn judge(&self, at: usize) -> ClusterView {
        let Cluster { config, leader, .. } = &self.clusters[at];
        let member_status = |member: &Member| MemberStatus {
            id: member.id,
            name: member.name.clone(),
            role: if config.is_voter(member.id) { MemberKind::Voter } else { MemberKind::Learner },
            matched: Some(Index(0)),
            last_contact_ms: self.process(at, member.id).map(|_| 0),
            rising: config.promotion_of(member.id).is_some(),
            ..MemberStatus::default()
        };
        let standing = |member: &Member| match self.process(at, member.id) {
            Some(_) => (member.id, MemberHealth::KeepsUp),
            None => (member.id, MemberHealth::Silent),
        };
        let answer = |member: &Member| {
            let status = self.process(at, member.id).map(|_| NodeStatus {
                id: member.id,
                name: member.name.clone(),
                state: if *leader == Some(member.id) { NodeState::Leader } else { NodeState::Follower },
                leader: *leader,
                quorum_contact: leader.is_some(),
                members: config.members.iter().map(member_status).collect(),
                standings: config.members.iter().map(standing).collect(),
                witness: self.witness_facts(at),
                ..NodeStatus::default()
            });
            let endpoint = Endpoint { id: member.id, name: member.name.clone(), address: String::new() };
            (endpoint, status.ok_or(ClientError::Unavailable(Cause::NoLeader)))
        };
        let answers: Vec<_> = config.members.iter().map(answer).collect();
        ClusterView::of(&answers, &Evidence::default(), &Default::default(), jiff::Timestamp::UNIX_EPOCH)
    }

    fn witness_facts(&self, at: usize) -> Option<WitnessFacts> {
        let Cluster { config, witness, .. } = &self.clusters[at];
        let facts = WitnessFacts {
            address: config.witness().filter(|_| config.is_pair_with_witness())?.to_owned(),
            version: 1,
            owner: witness.owner,
            is_alone: self.lone_voter(at).is_some(),
            problem: witness.is_closed.then(|| "it is closed".to_owned()),
            ..WitnessFacts::default()
        };
        Some(facts)
    }
}

fn made_up_record(disk: &Disk) -> HostRecord {
    let record = HostRecord::new(
        "prod",
        &disk.name,
        "/var/lib/raftctl/prod".into(),
        crate::host_record::Release::of(binary(OLD)),
    );
    HostRecord { cluster_id: Some(cluster_id(disk.cluster).to_string()), ..record }
}

pub(super) fn set_vote(config: &mut Config, id: NodeId, votes: bool) {
    config.voters.retain(|other| *other != id);
    config.learners.retain(|other| *other != id);
    config.rising.retain(|promotion| promotion.id != id);
    let set = if votes { &mut config.voters } else { &mut config.learners };
    set.push(id);
    set.sort();
}

pub(super) fn remove(config: &mut Config, id: NodeId) {
    *config = with_predecessor_name_restored(config, id);
    set_vote(config, id, false);
    config.learners.retain(|other| *other != id);
    config.members.retain(|member| member.id != id);
    config.rising.iter_mut().for_each(|promotion| promotion.replaces = promotion.replaces.filter(|old| *old != id));
}
