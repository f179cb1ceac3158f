//! Keeps track of the nodes of a replaced cluster. A machine that was lost starts its old node when it returns.
//!
//! The records of the new cluster list each old node until a command has seen it disabled. The hosts look for those
//! nodes at their addresses, and `survey` visits only the ones that answer. So a machine that stays lost costs no login.

use core::cmp::Reverse;
use core::net::IpAddr;
use std::collections::BTreeMap;

use raftctl_inspect::outline::Outline;
use raftctl_raft::{ClusterId, name_of_predecessor};
use raftctl_storage::layout::OldNode;

use super::Plan;
use super::action::{Action, Condition, SiteAction};
use super::finding::{MissingWrites, Question, Refusal, Warning};
use super::observed::Observed;
use super::remains::Log;
use super::replacement::missing_writes;
use super::site::{Site, SiteState, routes};
use crate::host_record::AppliedFiles;

/// Number of days for which a cluster looks for an old node.
const SEARCH_DAYS: i64 = 90;

/// Number of old nodes in a record: those of several large clusters.
const LISTED_MAX: usize = 64;

/// The entries with which a cluster has begun, by the id of each cluster that it has replaced.
type KeptEntries = BTreeMap<String, Outline>;

/// The list for the successor of the cluster with this id, whose last known files are `files`.
pub(super) fn of_cluster(hosts: &Observed, id: ClusterId, files: &AppliedFiles) -> Vec<OldNode> {
    let until_s = hosts.now_s + SEARCH_DAYS * 24 * 60 * 60;
    let old = |name: &str, address: &str, host: Option<&str>| OldNode::new(id, name, address, host, until_s);
    let is_context_own = hosts.context_id == Some(id.to_string());
    let seen = hosts.nodes().filter_map(|(site, _)| Some((&site.route, own_address(site)?)));
    let saved = hosts.context_addresses.iter().filter(|_| is_context_own).map(|(route, address)| (route, address));
    let mut found: Vec<OldNode> =
        seen.chain(saved).map(|(route, address)| old(&route.node, address, Some(&route.destination))).collect();

    let of_leader = hosts.config().into_iter().flat_map(|config| &config.members);
    let of_logs = hosts.remains.logs_of(id).flat_map(|log| &log.members);
    let members =
        of_leader.map(|member| (&member.name, &member.address)).chain(of_logs.map(|(name, address)| (name, address)));
    for (name, address) in members {
        if found.iter().any(|known| known.address == *address) {
            continue;
        }
        // During a move, the files have two hosts for one name.
        let candidates = files.hosts().filter(|(node, _)| node == name || name_of_predecessor(node) == *name);
        let mut places: Vec<Option<&str>> = candidates.map(|(_, host)| Some(host)).collect();
        places.extend(places.is_empty().then_some(None));
        found.extend(places.into_iter().map(|host| old(name, address, host)));
    }
    let mut listed = distinct(files.old_nodes.iter().cloned().chain(found));
    listed.split_off(listed.len().saturating_sub(LISTED_MAX))
}

/// The address of a site's node, unless that is of another machine. A clone must not pass for its lost original.
fn own_address(site: &Site) -> Option<&String> {
    let node = site.any_node()?;
    let is_own =
        |ip: IpAddr| ip.is_unspecified() || site.host.reached_at == Some(ip) || site.host.addresses.contains(&ip);
    node.config.listen.is_none_or(|listen| is_own(listen.ip())).then_some(&node.address)
}

fn distinct(nodes: impl Iterator<Item = OldNode>) -> Vec<OldNode> {
    let mut kept = Vec::new();
    for node in nodes {
        kept.extend(Some(node).filter(|node| !kept.contains(node)));
    }
    kept
}

/// The files once a plan has disabled the old nodes on all hosts that answer.
pub(super) fn without_disabled(hosts: &Observed, files: AppliedFiles) -> AppliedFiles {
    let is_found = |old: &OldNode| hosts.sites.iter().any(|site| own_address(site) == Some(&old.address));
    let left = files.old_nodes.iter().filter(|old| hosts.now_s < old.until_s && !is_found(old));
    let old_nodes = distinct(left.cloned().map(|mut old| {
        // A replacement may have taken the name of the lost machine, and advice must not lead there.
        old.host.take_if(|host| hosts.answering().any(|site| site.route.destination == *host));
        old
    }));
    AppliedFiles { serial: files.serial + u64::from(old_nodes != files.old_nodes), old_nodes, ..files }
}

/// The old nodes that any host finds running. Without a node of their successor, they would pass for the cluster itself.
pub(super) fn returned(hosts: &Observed) -> Vec<OldNode> {
    let replaced = hosts.cluster_id().map(|_| hosts.files().replaced).unwrap_or_default();
    let found = hosts.sites.iter().flat_map(|site| site.host.returned.clone());
    distinct(found.filter(|old| replaced.contains(&old.cluster_id.to_string())))
}

/// Says so if hosts find old nodes that the plan can only visit once a new cluster exists.
pub(super) fn warn_if_unvisited(hosts: &Observed) -> Option<Warning> {
    let is_found = hosts.sites.iter().any(|site| !site.host.returned.is_empty());
    (is_found && hosts.cluster_id().is_none()).then_some(Warning::OldNodesUnvisited)
}

/// What every command says if both a replaced cluster and its successor may be running.
pub(super) fn warnings(hosts: &Observed) -> impl Iterator<Item = Warning> {
    // Only a recovery disables a node that its cluster has not removed.
    let is_disabled_member = |site: &&Site| match (&site.state, hosts.config()) {
        (SiteState::Former(node), Some(config)) => {
            Some(node.cluster_id) == hosts.cluster_id() && config.is_member(node.id)
        }
        _ => false,
    };
    let replaced = hosts.sites.iter().find(is_disabled_member).map(|site| Warning::MayBeReplaced(site.route.clone()));
    returned(hosts).into_iter().map(Warning::OldNodeRuns).chain(replaced)
}

/// The sites with a node of a replaced cluster.
pub(super) fn replaced(hosts: &Observed) -> Vec<&Site> {
    let mut sites: Vec<&Site> =
        hosts.sites.iter().filter(|site| matches!(site.state, SiteState::Replaced(_))).collect();
    sites.sort_by_key(|site| &site.route.destination);
    sites
}

/// Stops the old nodes for good. A node that is only stopped would start again at boot.
pub(super) fn disable(plan: &mut Plan, hosts: &Observed) {
    let sites = replaced(hosts);
    let running = routes(sites.iter().copied().filter(|site| site.has_process()));
    if !running.is_empty() {
        // The logs may grow until the stop, so they are compared again.
        plan.actions.extend([Action::Site(SiteAction::Stop(running)), Action::Observe]);
    }
    give_up(plan, hosts, &sites);
    plan.push(SiteAction::NoteSuccessor { routes: routes(sites.iter().copied()), successor: routes(hosts.listed()) });
    plan.push(SiteAction::Disable(routes(sites)));
}

/// Asks before old nodes are stopped for good. Names the writes that only they have, and saves those on this machine.
pub(super) fn give_up(plan: &mut Plan, hosts: &Observed, sites: &[&Site]) {
    let kept = hosts.files().kept;
    for site in sites {
        plan.ask(Question::SetAside(site.route.clone()));
        if let Some(writes) = log_of(hosts, site).map_or(Some(MissingWrites::Unknown), |log| missing(log, &kept)) {
            plan.ask(Question::GiveUp { route: site.route.clone(), directory: site.directory(), writes });
        }
    }
    save_missing_writes(plan, sites.iter().filter_map(|site| log_of(hosts, site)), &kept);
}

/// Saves on this machine the logs with writes that are not `kept`, except those whose writes are in a newer one.
pub(super) fn save_missing_writes<'a>(plan: &mut Plan, logs: impl Iterator<Item = &'a Log>, kept: &KeptEntries) {
    let has_writes = |log: &&Log| missing(log, kept).is_some_and(|writes| writes != MissingWrites::Unknown);
    let mut saved: Vec<&Log> = logs.filter(has_writes).collect();
    saved.sort_by_key(|log| Reverse(log.last()));
    for (position, log) in saved.iter().enumerate() {
        let has_it = |newer: &&Log| newer.cluster_id == log.cluster_id && !newer.outline.is_forked_from(&log.outline);
        if !saved[..position].iter().any(has_it) {
            plan.push(SiteAction::SaveOldData { route: log.route.clone(), directory: log.directory.clone() });
        }
    }
}

/// The newest log of an old node with writes after those that the present cluster has begun with.
pub(super) fn with_later_writes(hosts: &Observed) -> Option<&Log> {
    let logs = replaced(hosts).into_iter().filter_map(|site| log_of(hosts, site));
    let kept = hosts.files().kept;
    logs.filter(|log| missing(log, &kept) == Some(MissingWrites::Later)).max_by_key(|log| log.last())
}

fn log_of<'a>(hosts: &'a Observed, site: &Site) -> Option<&'a Log> {
    hosts.remains.log_in(&site.route, &site.directory())
}

fn missing(log: &Log, kept: &KeptEntries) -> Option<MissingWrites> {
    match kept.get(&log.cluster_id.to_string()) {
        Some(kept) => missing_writes(log, kept).or(log.damage.as_ref().map(|_| MissingWrites::Unknown)),
        None => Some(MissingWrites::Unknown),
    }
}

/// A host that is still lost must not keep the old nodes on the others running. This plan does nothing else.
pub(super) fn disable_despite(refusal: Refusal, hosts: &Observed) -> Result<Plan, Refusal> {
    let mut plan = Plan::default();
    disable(&mut plan, hosts);
    if plan.actions.is_empty() || hosts.leader.is_err() {
        return Err(refusal);
    }
    plan.push(Action::Observe);
    Ok(Plan { shortfall: Some(refusal), ..plan })
}

/// The nodes take some seconds to notice that an old one has stopped, and `status --check` fails until then.
pub(super) fn await_end_of_warning(plan: &mut Plan, done: &[Action]) {
    if done.iter().chain(&plan.actions).any(|action| matches!(action, Action::Site(SiteAction::Disable(_)))) {
        plan.push(Action::Await(Condition::NoOldNodes));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::site::Route;

    #[test]
    fn an_old_node_loses_a_host_name_that_leads_to_another_machine_and_expires() {
        let old = |name, host, until_s| OldNode::new(ClusterId(1), name, name, host, until_s);
        let site = |host| Site::unreachable(Route::new("", host, true));
        let sites = vec![Site { state: SiteState::Empty, ..site("h1") }, site("h2")];
        let hosts = Observed { sites, now_s: 5, ..Observed::new("prod", crate::inventory::Placement::Hosts) };
        let old_nodes = vec![old("n1", Some("h1"), 6), old("n2", Some("h2"), 6), old("n3", None, 5)];
        let files = without_disabled(&hosts, AppliedFiles { old_nodes, ..AppliedFiles::default() });
        assert_eq!((files.serial, &files.old_nodes[..]), (1, &[old("n1", None, 6), old("n2", Some("h2"), 6)][..]));
        assert_eq!(without_disabled(&hosts, files.clone()), files);
    }
}
