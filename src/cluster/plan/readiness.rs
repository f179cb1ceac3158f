//! What hosts must offer before the first change: disks, ports, clocks, and UDP between each pair.

use core::net::SocketAddr;
use std::path::PathBuf;

use raftctl_storage::disk_space::SpaceThresholds;
use raftctl_storage::layout::EtcdAddress;
use raftctl_transport::identity::BACKDATE_MINUTES;

use super::Plan;
use super::action::Check;
use super::addresses::{is_etcd_unreachable, mixed_families};
use super::finding::Refusal;
use super::observed::Observed;
use super::site::{Node, Route, Site, SiteState};
use crate::host_record::unit_name;
use crate::spec::{NodeConfig, Spec, is_same_port};

/// The lowest port that an unprivileged user may use.
pub const PORT_MIN: u16 = 1_024;

/// Empty for nodes that share a machine: their backend checks the steps of the plan.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Readiness {
    pub demands: Vec<(Route, Demand)>,
    /// If several fail, the first one has the likeliest cause.
    pub probes: Vec<Probe>,
}

/// What a node will need on its host. Agents of earlier releases read these fields.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Demand {
    /// For a new node: its directory, the name of its unit, and the free bytes that it needs.
    pub place: Option<(PathBuf, String, u64)>,
    /// The unit and the directory of a former node, which are removed first.
    pub former_unit: Option<String>,
    pub former_directory: Option<PathBuf>,
    /// The agent answers probes there, in place of the node.
    pub udp: Option<SocketAddr>,
    pub tcp: Vec<SocketAddr>,
    /// For a new cluster: the address of its witness.
    pub witness: Option<String>,
    /// The addresses of the witness and of the backup. The user of a new node depends on them.
    #[serde(default)]
    pub stores: Vec<String>,
}

/// A UDP packet that must arrive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Probe {
    pub from: Route,
    pub to: Route,
    pub address: String,
    pub responder: Responder,
}

/// Who answers a probe. The firewall of a new node also drops the answers of the others, so it sorts first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Responder {
    Agent,
    /// A running node that gets another address on the same port.
    MovingNode,
    Node,
    Nobody,
}

/// A node that will start with these settings.
pub(super) struct PlannedNode<'a> {
    pub site: &'a Site,
    pub config: NodeConfig,
    pub is_new: bool,
}

/// Adds the check of these nodes to a plan. `staying`: the members that remain; none for a new cluster.
pub(super) fn check(
    plan: &mut Plan,
    hosts: &Observed,
    spec: &Spec,
    planned: &[PlannedNode<'_>],
    staying: Option<&[&Site]>,
) {
    if planned.is_empty() {
        return;
    }
    if planned.iter().any(|node| node.is_new) {
        plan.refuse(skewed_clocks(hosts));
    }
    let unchanged =
        staying.unwrap_or_default().iter().filter(|site| planned.iter().all(|node| node.site.route != site.route));
    let unchanged: Vec<(&Route, &Node)> = unchanged.filter_map(|site| Some((&site.route, site.node()?))).collect();
    let configs = planned.iter().map(|node| (&node.site.route, &node.config));
    plan.refuse(mixed_families(
        &configs.chain(unchanged.iter().map(|(route, node)| (*route, &node.config))).collect::<Vec<_>>(),
    ));

    let (mut demands, mut peers) = (Vec::new(), Vec::new());
    for node in planned {
        let (route, demand) = (&node.site.route, demand(spec, node, staying.is_none()));
        let was_unreachable = node.site.node().is_some_and(|old| !node.is_new && is_etcd_unreachable(&old.config));
        plan.refuse(
            (is_etcd_unreachable(&node.config) && !was_unreachable).then(|| Refusal::EtcdUnreachable(route.clone())),
        );
        let low = demand.tcp.iter().chain(&demand.udp).find(|address| (1..PORT_MIN).contains(&address.port()));
        let low = low.filter(|_| node.is_new || !node.site.host.allows_low_ports);
        plan.refuse(low.map(|address| Refusal::LowPort(route.clone(), *address)));
        peers.extend(planned_peer(node, &demand));
        demands.push((route.clone(), demand));
    }
    peers.extend(unchanged.iter().map(|(route, node)| present_peer(route, node)));
    let probes = probes(plan, &peers);
    plan.checks.push(Check::Sites(Readiness { demands, probes }));
}

/// Certificates are valid only from a few minutes before the time of their signer.
fn skewed_clocks(hosts: &Observed) -> Option<Refusal> {
    let clocks = hosts.listed().map(|site| (site.host.clock_ahead_s, Some(&site.route))).chain([(0, None)]);
    let (least, behind) = clocks.clone().min_by_key(|(ahead_s, _)| *ahead_s)?;
    let (most, ahead) = clocks.max_by_key(|(ahead_s, _)| *ahead_s)?;
    (most - least >= BACKDATE_MINUTES * 60)
        .then(|| Refusal::Clocks(Box::new([ahead.cloned(), behind.cloned()]), most - least))
}

fn demand(spec: &Spec, PlannedNode { site, config, is_new }: &PlannedNode<'_>, is_new_cluster: bool) -> Demand {
    let services = |config: &NodeConfig| [config.http, config.etcd.map(EtcdAddress::socket)].into_iter().flatten();
    // The ports of the present node are free once it has stopped.
    let held = site.any_node().filter(|node| node.process.is_some()).map(|node| &node.config);
    let is_held = |new: &SocketAddr| held.into_iter().flat_map(services).any(|old| is_same_port(old, *new));
    let is_other = |new: &SocketAddr| held.and_then(|held| held.listen).is_none_or(|old| !is_same_port(old, *new));
    let bytes = SpaceThresholds::of(spec.settings.max_pending_bytes).low_bytes + config.storage.segment_size_bytes;
    let is_removed_first = site.any_node().is_some() || is_new_cluster && matches!(site.state, SiteState::Deleting(_));
    Demand {
        place: is_new.then(|| (site.data_dir(&spec.cluster), unit_name(&spec.cluster, &site.route.node), bytes)),
        former_unit: site.record.as_ref().map(|record| record.unit.clone()),
        former_directory: site.record.as_ref().filter(|_| is_removed_first).map(|record| record.data_dir.clone()),
        udp: config.listen.filter(|listen| listen.port() != 0 && is_other(listen)),
        tcp: services(config).filter(|address| !is_held(address)).collect(),
        witness: spec.witness.clone().filter(|_| is_new_cluster),
        stores: spec.witness.iter().cloned().chain(spec.facts().remove("backup.to")).collect(),
    }
}

struct Peer<'a> {
    route: &'a Route,
    address: String,
    responder: Responder,
}

fn present_peer<'a>(route: &'a Route, node: &Node) -> Peer<'a> {
    let responder = if node.process.is_some() { Responder::Node } else { Responder::Nobody };
    Peer { route, address: node.address.clone(), responder }
}

fn planned_peer<'a>(node: &PlannedNode<'a>, demand: &Demand) -> Option<Peer<'a>> {
    let (route, address) = (&node.site.route, node.config.advertised()?);
    if demand.udp.is_some() {
        return Some(Peer { route, address, responder: Responder::Agent });
    }
    let present = present_peer(route, node.site.any_node()?);
    let is_open =
        address.parse::<SocketAddr>().is_ok_and(|address| address.port() == 0 || address.ip().is_unspecified());
    let is_moving = present.responder == Responder::Node && present.address != address && !is_open;
    Some(if is_moving { Peer { route, address, responder: Responder::MovingNode } } else { present })
}

/// One probe between each two hosts, unless both have working nodes that keep their addresses.
fn probes(plan: &mut Plan, peers: &[Peer<'_>]) -> Vec<Probe> {
    let mut probes = Vec::new();
    for (from, to) in peers.iter().flat_map(|from| peers.iter().map(move |to| (from, to))) {
        let is_needed = match to.responder {
            Responder::Agent | Responder::MovingNode => true,
            Responder::Node => from.responder == Responder::Agent,
            Responder::Nobody => false,
        };
        if !is_needed || from.route == to.route {
            continue;
        }
        let (sender, receiver, address) = (from.route.clone(), to.route.clone(), to.address.clone());
        if from.address == address {
            plan.refuse(Some(Refusal::SameAddress(Box::new([sender, receiver]), address)));
        } else {
            probes.push(Probe { from: sender, to: receiver, address, responder: to.responder });
        }
    }
    probes.sort_by_key(|probe| probe.responder);
    probes
}
