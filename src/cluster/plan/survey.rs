//! Finds all hosts of a cluster. It begins with those of a file or a context, whose records lead to the others.

use super::finding::Refusal;
use super::observed::Observed;
use super::old_nodes;
use super::site::{Route, Site, SiteState};
use crate::inventory::Placement;

/// What this machine knows before it visits a host.
#[derive(Clone, Debug, Default)]
pub struct Known {
    pub cluster: String,
    /// The hosts of the cluster file, if the user has named one.
    pub file: Option<Vec<Route>>,
    pub context_id: Option<String>,
    /// The hosts of the context, each with the address of its node.
    pub context_hosts: Vec<(Route, Option<String>)>,
    pub now_s: i64,
    /// Whether to visit the hosts of the context even if the file leads to nodes, which may have missed a move.
    pub seeks_survivors: bool,
}

/// Returns what the hosts at these routes have, in the same order.
pub type Visit<'a> = &'a mut dyn FnMut(&[Route]) -> Vec<Site>;

pub fn survey(known: &Known, visit: Visit<'_>) -> Observed {
    let mut hosts = Observed::new(&known.cluster, Placement::Hosts);
    hosts.is_from_file = known.file.is_some();
    hosts.context_id.clone_from(&known.context_id);
    hosts.context_addresses =
        known.context_hosts.iter().filter_map(|(route, address)| Some((route.clone(), address.clone()?))).collect();
    hosts.now_s = known.now_s;
    match &known.file {
        Some(listed) => from_file(&mut hosts, listed, known, visit),
        None => from_context(&mut hosts, known, visit),
    }
    if hosts.nodes().any(|(_, node)| Some(node.cluster_id) != hosts.cluster_id()) {
        hosts.conflict.get_or_insert(Refusal::TwoClusters);
    }
    hosts
}

fn from_file(hosts: &mut Observed, listed: &[Route], known: &Known, visit: Visit<'_>) {
    add(hosts, listed.to_vec(), visit);
    let mut earlier = recorded_hosts(hosts);
    if hosts.cluster_id().is_none() || known.seeks_survivors {
        earlier.extend(known.context_hosts.iter().map(|(route, _)| Route { is_listed: false, ..route.clone() }));
    }
    add(hosts, earlier, visit);
    // Those hosts may have newer records.
    let mut count = 0;
    while count < hosts.sites.len() {
        count = hosts.sites.len();
        add(hosts, recorded_hosts(hosts), visit);
    }
    add(hosts, returned_hosts(hosts), visit);
    // The same member may have a new login or host name, and the former one no longer works.
    let is_renamed = |route: &Route| {
        let is_it = |site: &Site| known_hosts(site).next().is_some() && is_only_known_as(site, route);
        hosts.listed().any(is_it)
    };
    // A former host may have another cluster of this name by now.
    let listed_id = hosts.listed().find_map(Site::node).map(|node| node.cluster_id);
    let is_foreign = |site: &Site| listed_id.zip(site.node()).is_some_and(|(id, node)| node.cluster_id != id);
    let is_irrelevant =
        |site: &&Site| !site.route.is_listed && (is_foreign(site) || !site.answers() && is_renamed(&site.route));
    let irrelevant = super::site::routes(hosts.sites.iter().filter(is_irrelevant));
    hosts.sites.retain(|site| !irrelevant.contains(&site.route));
}

/// Another user may have added or replaced hosts since the context was saved.
fn from_context(hosts: &mut Observed, known: &Known, visit: Visit<'_>) {
    add(hosts, known.context_hosts.iter().map(|(route, _)| route.clone()).collect(), visit);
    let recorded = recorded_hosts(hosts);
    if recorded.is_empty() {
        return;
    }
    let is_recorded = |site: &Site| recorded.iter().any(|route| route.destination == site.route.destination);
    let has_lost_name = |site: &Site| {
        let present = || recorded.iter().filter(|route| route.node == site.route.node);
        present().next().is_some() && known_hosts(site).any(|host| present().all(|route| route.destination != host))
    };
    let outdated = hosts.sites.extract_if(.., |site| !is_recorded(site) && has_lost_name(site));
    hosts.left_alone = outdated.map(|site| site.route).collect();
    hosts.sites.retain(|site| is_recorded(site) || site.node().is_some());
    // That user may know a host by a name that only works on their machine.
    let is_reached = |route: &Route| hosts.nodes().any(|(site, _)| is_only_known_as(site, route));
    let new = recorded.iter().filter(|route| !is_reached(route)).cloned().collect();
    add(hosts, new, visit);
    for site in &mut hosts.sites {
        site.route.is_listed = true;
        if let SiteState::Member(node) = &site.state {
            site.route.node.clone_from(&node.name);
        }
    }
}

fn recorded_hosts(hosts: &Observed) -> Vec<Route> {
    hosts.files().hosts().map(|(node, destination)| Route::new(node, destination, false)).collect()
}

/// The hosts on which a node of a replaced cluster runs again.
fn returned_hosts(hosts: &Observed) -> Vec<Route> {
    old_nodes::returned(hosts).iter().filter_map(|old| Some(Route::new(&old.name, old.host.as_ref()?, false))).collect()
}

/// The destinations that a site's own copy of the applied files has for the name of its node.
fn known_hosts(site: &Site) -> impl Iterator<Item = &str> {
    let hosts = site.node().and(site.record.as_ref()).into_iter().flat_map(|record| record.files.hosts());
    hosts.filter(|(node, _)| *node == site.route.node).map(|(_, host)| host)
}

fn is_only_known_as(site: &Site, route: &Route) -> bool {
    site.route.node == route.node && known_hosts(site).all(|host| host == route.destination)
}

fn add(hosts: &mut Observed, routes: Vec<Route>, visit: Visit<'_>) {
    let mut new: Vec<Route> = Vec::new();
    for route in routes {
        if hosts.at(&route).is_none() && new.iter().all(|other| other.destination != route.destination) {
            new.push(route);
        }
    }
    for mut site in visit(&new) {
        if !site.route.is_listed {
            site.give_up_if_read_only();
            // An outdated record may have led here.
            site.route.node = site.any_node().map_or(&site.route.node, |node| &node.name).clone();
        }
        if site.answers() && hosts.answering().any(|other| other.host.machine_id == site.host.machine_id) {
            if site.route.is_listed {
                hosts.conflict.get_or_insert(Refusal::SameMachine(site.route));
            }
            continue;
        }
        let id = |site: &Site| site.any_node().map(|node| (node.cluster_id, node.id));
        if let Some(twin) = hosts.sites.iter().find(|other| id(&site).is_some() && id(other) == id(&site)) {
            hosts.conflict.get_or_insert(Refusal::CopiedNode(Box::new([twin.route.clone(), site.route.clone()])));
        }
        hosts.sites.push(site);
    }
    mark_replaced(hosts);
}

/// The record of a recovered cluster names its predecessors, whose nodes may return.
pub(super) fn mark_replaced(hosts: &mut Observed) {
    let records = hosts.nodes().filter_map(|(site, _)| site.record.as_ref());
    let replaced: Vec<String> = records.flat_map(|record| record.files.replaced.clone()).collect();
    for site in &mut hosts.sites {
        if let Some(node) = site.node().filter(|node| replaced.contains(&node.cluster_id.to_string())) {
            site.state = SiteState::Replaced(node.clone());
        }
    }
}
