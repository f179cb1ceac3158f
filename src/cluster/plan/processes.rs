//! Starts, stops, restarts and deletes nodes.

use super::Plan;
use super::action::{Action, Condition, Outage, SiteAction, Start, WorkstationAction};
use super::finding::{Question, Refusal, Warning};
use super::observed::Observed;
use super::releases::is_being_replaced;
use super::replacement::Replacement;
use super::site::{Route, Service, Site, SiteState, routes};
use crate::inventory::LifeEvent;

/// The sites of these nodes, each once. Without names, all that have a node.
///
/// # Errors
/// A name is unknown, or its host does not answer or has no node.
pub fn named<'a>(hosts: &'a Observed, names: &[String]) -> Result<Vec<&'a Site>, Refusal> {
    if names.is_empty() {
        return Ok(hosts.nodes().map(|(site, _)| site).collect());
    }
    let mut sites: Vec<&Site> = Vec::new();
    for name in names {
        let site = hosts.site(name)?;
        site.node().ok_or_else(|| Refusal::NoNode(site.route.clone()))?;
        if sites.iter().all(|known| known.route != site.route) {
            sites.push(site);
        }
    }
    Ok(sites)
}

fn require_all_nodes(hosts: &Observed) -> Result<(), Refusal> {
    if !hosts.policy().file_places_members {
        return Ok(());
    }
    hosts.require_all()?;
    hosts
        .sites
        .iter()
        .find(|site| site.node().is_none())
        .map_or(Ok(()), |site| Err(Refusal::NoNode(site.route.clone())))
}

/// A node that was removed while it was away does not know that. Its name may belong to a node on another machine now.
fn require_members(hosts: &Observed, sites: &[&Site]) -> Result<(), Refusal> {
    let former = sites.iter().find(|site| site.any_node().is_some() && !site.is_member(hosts.config()));
    former.map_or(Ok(()), |site| Err(Refusal::NoLongerMember(site.route.clone())))
}

/// The members that a command for all nodes leaves out, such as one that has joined by hand.
pub fn other_members(hosts: &Observed) -> Vec<Warning> {
    let config = match &hosts.leader {
        _ if hosts.cluster_id().is_none() || !hosts.policy().file_places_members => return Vec::new(),
        Ok(leader) => &leader.config,
        Err(reason) => return vec![Warning::MembersUnknown(*reason)],
    };
    let elsewhere = config.members.iter().filter(|member| !hosts.has_member(member.id));
    let elsewhere =
        elsewhere.map(|member| Warning::MemberElsewhere { name: member.name.clone(), address: member.address.clone() });
    let former = hosts.nodes().filter(|(_, node)| !config.is_member(node.id));
    elsewhere.chain(former.map(|(site, _)| Warning::NoLongerMember(site.route.clone()))).collect()
}

/// The nodes that a user has set up. A start installs their services.
pub(super) fn unmanaged<'a>(sites: impl IntoIterator<Item = &'a Site>) -> Vec<Route> {
    routes(sites.into_iter().filter(|site| site.node().is_some_and(|node| node.service == Service::Unmanaged)))
}

fn starts(sites: &[&Site]) -> Vec<Start> {
    sites.iter().map(|site| Start::of(&site.route)).collect()
}

/// A node with outdated data ends when it meets its peers, so each start of a service is verified afterwards.
fn verify_later(plan: &mut Plan, observed: &Observed, sites: &[&Site]) {
    if !observed.policy().has_services {
        return;
    }
    plan.push(Action::Await(Condition::Contact(sites.iter().map(|site| site.route.node.clone()).collect())));
    plan.push(Action::Observe);
}

fn verify(hosts: &Observed, names: &[String], done: &[Action]) -> Result<Plan, Refusal> {
    let started = done.iter().flat_map(Action::starts).filter_map(|start| hosts.at(&start.route));
    let sites: Vec<&Site> = started.chain(named(hosts, names).unwrap_or_default()).collect();
    require_members(hosts, &sites)?;
    match sites.iter().find(|site| !site.is_running()) {
        Some(site) if site.answers() => Err(Refusal::NotRunning(site.route.clone())),
        Some(site) => Err(Refusal::Unreachable(routes([*site]))),
        // The others may be a majority, so they were started first.
        None => Ok(Plan { shortfall: require_all_nodes(hosts).err().filter(|_| names.is_empty()), ..Plan::default() }),
    }
}

pub(super) fn start(hosts: &Observed, names: &[String], done: &[Action]) -> Result<Plan, Refusal> {
    if !done.is_empty() {
        return verify(hosts, names, done);
    }
    let sites = named(hosts, names)?;
    let stopped: Vec<&Site> = sites.iter().copied().filter(|site| site.is_startable()).collect();
    let mut plan = Plan { services: unmanaged(stopped.iter().copied()), ..Plan::default() };
    let is_verified = hosts.policy().has_services;
    let starts = starts(&stopped);
    plan.push(if is_verified { SiteAction::TryStart(starts) } else { SiteAction::Start(starts) });
    verify_later(&mut plan, hosts, &sites);
    Ok(plan)
}

pub(super) fn stop(hosts: &Observed, names: &[String]) -> Result<Plan, Refusal> {
    let (sites, mut plan) = (named(hosts, names)?, Plan::default());
    require_members(hosts, &sites)?;
    hosts.refuse_namesakes()?;
    if hosts.policy().may_break_majority {
        plan.push(SiteAction::Stop(routes(sites)));
        return Ok(plan);
    }
    for site in sites {
        plan.actions.extend(site.is_running().then(|| Action::Permit(site.route.clone())));
        plan.push(SiteAction::Stop(routes([site])));
    }
    Ok(plan)
}

pub(super) fn restart(hosts: &Observed, names: &[String], is_rolling: bool, done: &[Action]) -> Result<Plan, Refusal> {
    if !done.is_empty() {
        return verify(hosts, names, done);
    }
    let sites = named(hosts, names)?;
    let mut plan = Plan { services: unmanaged(sites.iter().copied()), ..Plan::default() };
    if names.is_empty() {
        require_all_nodes(hosts)?;
        plan.warnings = other_members(hosts);
    }
    require_members(hosts, &sites)?;
    hosts.refuse_namesakes()?;
    if let Some(site) = sites.iter().find(|site| sites.len() > 1 && is_being_replaced(hosts, &site.route)) {
        return Err(Refusal::BeingReplaced(site.route.clone()));
    }
    if is_rolling {
        plan.push(Action::Roll { starts: starts(&sites), outage: Outage::Never });
    } else if names.is_empty() || hosts.policy().may_break_majority {
        plan.push(SiteAction::Restart(starts(&sites)));
    } else {
        for site in &sites {
            plan.actions.extend(site.is_running().then(|| Action::Permit(site.route.clone())));
            plan.push(SiteAction::Restart(starts(&[site])));
        }
    }
    verify_later(&mut plan, hosts, &sites);
    Ok(plan)
}

/// Whether another user may have moved the cluster away from all hosts that the context knows.
fn may_have_moved(hosts: &Observed) -> bool {
    let is_vacant = |site: &Site| site.node().is_none() && site.missing().is_none();
    hosts.policy().has_services && hosts.sites.iter().all(is_vacant)
}

pub(super) fn stop_all(hosts: &Observed) -> Result<Plan, Refusal> {
    hosts.require_all()?;
    if may_have_moved(hosts) {
        return Err(Refusal::Moved);
    }
    // A node whose files cannot be read may still run.
    let may_run =
        |site: &&Site| (site.record.is_some() || site.node().is_some()) && !matches!(site.state, SiteState::Former(_));
    let mut plan = Plan { warnings: other_members(hosts), ..Plan::default() };
    plan.push(SiteAction::StopAll(routes(hosts.sites.iter().filter(may_run))));
    Ok(plan)
}

pub(super) fn purge(hosts: &Observed) -> Result<Plan, Refusal> {
    hosts.require_all()?;
    let mut plan = Plan { warnings: other_members(hosts), ..Plan::default() };
    // A repeated purge finds no node either, so only a cluster that answers is refused.
    match (may_have_moved(hosts), hosts.has_majority) {
        (true, Some(true)) => return Err(Refusal::Moved),
        (true, _) => plan.warnings.push(Warning::MayHaveMoved),
        (false, _) => {}
    }
    let deletion =
        Replacement { remains: Some(&hosts.remains), ..Replacement::new(LifeEvent::Delete, hosts.placement) };
    let mut consequences = deletion.consequences();
    consequences.move_to(&mut plan);
    plan.warnings.extend(consequences.lockout);
    delete(&mut plan, hosts, true);
    plan.push(SiteAction::Clean(routes(hosts.answering())));
    Ok(plan)
}

/// Deletes the cluster on all hosts that answer, and then all that this machine has of it.
pub(super) fn delete(plan: &mut Plan, hosts: &Observed, marks_archive: bool) {
    // No node may accept a write once another one is gone.
    plan.push(SiteAction::Stop(routes(hosts.answering().filter(|site| site.record.is_some()))));
    if marks_archive && hosts.directory.is_some() {
        // A local cluster is deleted as a whole, so its nodes are not observed.
        plan.actions.push(Action::Site(SiteAction::MarkArchive(Vec::new())));
    } else if marks_archive {
        let archiving = hosts.nodes().filter(|(_, node)| node.config.backup.to.is_some());
        plan.push(SiteAction::MarkArchive(routes(archiving.map(|(site, _)| site))));
    }
    plan.retire(hosts.answering(), true);
    for site in hosts.silent() {
        plan.ask(Question::LeaveBehind(site.route.clone()));
        plan.warnings.push(Warning::MayReturn(site.route.clone()));
    }
    if hosts.context_id.is_some() || hosts.directory.is_some() {
        plan.ask(Question::DeleteContext);
        plan.push(WorkstationAction::DeleteContext);
    }
}
