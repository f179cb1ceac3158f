//! Chooses the binaries of nodes on hosts: for new nodes, and in an upgrade, its rollback and its finish.
//!
//! A cluster raises its entry version once all members offer a higher one, and the former binary then refuses the log.
//! So until `--finish`, the upgraded nodes offer only the version in force. The records on the hosts say how far an
//! upgrade has come, and each plan restarts the nodes whose process differs from what it is to be.

use raftctl_raft::Config;

use super::Plan;
use super::action::{Action, Check, Condition, Outage, SiteAction, Start, WorkstationAction};
use super::comparison::refuse_misplaced;
use super::finding::{Question, Refusal, Warning};
use super::observed::{NoLeader, Observed};
use super::processes::unmanaged;
use super::safety::needs_every_voter;
use super::site::{Node, Offer, Route, Service, Site, routes};
use crate::host_record::{Binary, Release, is_compatible};
use crate::record::FlatSettings;

/// How far an upgrade has come.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Phase {
    /// No record has a former binary, and nothing holds the log format back.
    Closed,
    Reversible,
    /// Only `--finish` can end it.
    Final(WhyFinal),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WhyFinal {
    /// This node has the new binary, and no former one.
    NoFormerBinary(Route),
    FinishBegun,
    NewerLog {
        in_force: u16,
        binary: Box<Binary>,
    },
}

/// Without a leader, the entry version is not checked.
pub fn phase(hosts: &Observed) -> Phase {
    let releases = || hosts.nodes().map(|(_, node)| &node.release);
    let is_new = |binary: &Binary| releases().any(|release| release.former.is_some() && release.binary == *binary);
    if let Some((site, _)) =
        hosts.nodes().find(|(_, node)| node.release.former.is_none() && is_new(&node.release.binary))
    {
        return Phase::Final(WhyFinal::NoFormerBinary(site.route.clone()));
    }
    if hosts.nodes().any(|(_, node)| is_held_without_former(node)) {
        return Phase::Final(WhyFinal::FinishBegun);
    }
    let in_force = hosts.config().map_or(0, |config| config.entry_version);
    let mut earlier = releases().map(|release| release.former.as_ref().unwrap_or(&release.binary));
    match earlier.find(|binary| binary.understands() < in_force) {
        Some(binary) => Phase::Final(WhyFinal::NewerLog { in_force, binary: Box::new(binary.clone()) }),
        None if former_binary(hosts).is_some() => Phase::Reversible,
        None => Phase::Closed,
    }
}

fn is_held_without_former(node: &Node) -> bool {
    let is_process_held =
        node.process.as_ref().is_some_and(|process| process.hold.is_some()) && !node.runs_another_binary();
    node.release.former.is_none() && (node.release.hold.is_some() || is_process_held)
}

/// A binary from before the open upgrade; none if no upgrade is open.
pub fn former_binary(hosts: &Observed) -> Option<&Binary> {
    hosts.nodes().find_map(|(_, node)| node.release.former.as_ref())
}

/// Says that an upgrade has not ended, which a comparison with the file does not show.
pub(super) fn remark(hosts: &Observed) -> Option<Warning> {
    match phase(hosts) {
        Phase::Closed => None,
        Phase::Reversible => {
            Some(Warning::UpgradeOpen { is_complete: hosts.nodes().all(|(_, node)| node.release.former.is_some()) })
        }
        Phase::Final(why) if former_binary(hosts).is_some() => Some(Warning::UpgradeFinal(why)),
        Phase::Final(_) => {
            let held =
                hosts.nodes().filter(|(_, node)| node.service != Service::Unmanaged && is_held_without_former(node));
            let names: Vec<String> = held.map(|(_, node)| node.name.clone()).collect();
            (!names.is_empty()).then_some(Warning::FormatHeld(names))
        }
    }
}

/// A node whose binary is not the one that this command would install.
pub(super) fn with_other_binary(hosts: &Observed) -> Option<Route> {
    hosts.nodes().find(|(site, node)| is_offer_new(site, node)).map(|(site, _)| site.route.clone())
}

fn is_offer_new(site: &Site, node: &Node) -> bool {
    site.host.offer.as_ref().is_some_and(|offer| offer.hash != node.release.binary.hash)
}

/// The binary of this command for a site. `stage` refuses a site for which there is none.
pub(super) fn offered(site: &Site) -> Binary {
    site.host.offer.as_ref().map(Offer::binary).unwrap_or_default()
}

/// Copies the binary of this command to the sites that lack it. Returns whether all have it, so that its version is known.
pub(super) fn stage<'a>(plan: &mut Plan, sites: impl Iterator<Item = &'a Site> + Clone) -> bool {
    plan.refuse(sites.clone().find(|site| site.host.offer.is_none()).map(|site| Refusal::NoBinary(site.route.clone())));
    let lacking = routes(sites.filter(|site| site.host.offer.as_ref().is_none_or(|offer| offer.staged.is_none())));
    let (is_staged, action) = (lacking.is_empty(), Action::Site(SiteAction::Stage(lacking)));
    if !is_staged && !plan.actions.contains(&action) {
        plan.actions.extend([action, Action::Observe]);
    }
    is_staged
}

/// Gives the site of a new node the binaries that the members run. Only an upgrade changes those.
pub(super) fn for_new_node(
    plan: &mut Plan,
    hosts: &Observed,
    site: &Site,
    done: &[Action],
) -> Result<Release, Refusal> {
    let mut members = hosts.nodes().filter(|(site, _)| site.is_member(hosts.config()));
    if let Some((model, node)) = members.clone().find(|(model, _)| model.host.platform == site.host.platform) {
        let is_staged = site.host.offer.as_ref().and_then(|offer| offer.staged.clone()).map(Release::of).as_ref()
            == Some(&node.release);
        if !is_staged {
            let (from, to) = (model.route.clone(), site.route.clone());
            plan.push_once(
                Action::Site(SiteAction::CopyRelease { from, to, release: Box::new(node.release.clone()) }),
                done,
            );
        }
        return Ok(node.release.clone());
    }
    let binary = offered(site);
    let is_other =
        |(_, node): (&Site, &Node)| node.release.binary.version != binary.version || node.release.former.is_some();
    if stage(plan, [site].into_iter()) && members.any(is_other) {
        return Err(Refusal::OtherVersion(site.route.clone()));
    }
    Ok(Release::of(binary))
}

/// Refuses hosts that do not answer, or that contradict the file.
fn require_hosts(hosts: &Observed) -> Result<(), Refusal> {
    hosts.require_all()?;
    if hosts.is_from_file {
        hosts.listed().try_for_each(refuse_misplaced)?;
    }
    let (site, _) = hosts.nodes().min_by_key(|(site, _)| !site.route.is_listed).ok_or(Refusal::NoCluster)?;
    if site.route.is_listed { Ok(()) } else { Err(Refusal::FileOfOtherHosts(site.route.clone())) }
}

/// The configuration in force. Each member must be on one of the hosts, and each of their nodes be a member.
fn whole_config(hosts: &Observed) -> Result<&Config, Refusal> {
    require_hosts(hosts)?;
    let config = &hosts.leader.as_ref().map_err(|reason| Refusal::NoLeader(*reason))?.config;
    if let Some(member) = config.members.iter().find(|member| !hosts.has_member(member.id)) {
        return Err(Refusal::MemberWithoutHost(member.name.clone()));
    }
    hosts.refuse_namesakes()?;
    let former = hosts.nodes().find(|(_, node)| !config.is_member(node.id));
    former.map_or(Ok(config), |(site, _)| Err(Refusal::NodeWithoutMembership(site.route.clone())))
}

/// The starts that give each node its next release, in the order of a rolling restart.
fn starts(hosts: &Observed, next: impl Fn(&Site, &Node) -> Release) -> Vec<Start> {
    let mut nodes: Vec<(&Site, &Node)> = hosts.nodes().filter(|(site, node)| !node.runs(&next(site, node))).collect();
    let is_leader = |node: &Node| hosts.leader.as_ref().is_ok_and(|leader| leader.name.as_ref() == Some(&node.name));
    nodes.sort_by_key(|(site, node)| (is_leader(node), site.is_running()));
    nodes.into_iter().map(|(site, node)| Start { release: Some(next(site, node)), ..Start::of(&site.route) }).collect()
}

/// Saves the next release of the nodes for which `next` has one that their service lacks.
fn save(hosts: &Observed, next: impl Fn(&Site, &Node) -> Option<Release>) -> Action {
    let changed = |(site, node): (&Site, &Node)| {
        Some((site.route.clone(), next(site, node).filter(|next| *next != node.release)?))
    };
    Action::Site(SiteAction::SaveReleases(hosts.nodes().filter_map(changed).collect()))
}

/// Whether this command has changed a release, so that the next plan only verifies the result.
pub fn has_changed(done: &[Action]) -> bool {
    done.iter().any(|action| matches!(action, Action::Site(SiteAction::SaveReleases(_))) || !action.starts().is_empty())
}

fn verify(hosts: &Observed) -> Result<(), Refusal> {
    let other = hosts.nodes().find(|(_, node)| !node.runs(&node.release));
    other.map_or(Ok(()), |(site, _)| Err(Refusal::WrongBinary(site.route.clone())))
}

pub(super) fn upgrade(hosts: &Observed, done: &[Action]) -> Result<Plan, Refusal> {
    require_compatible(hosts.nodes().map(|(_, node)| &node.release.binary))?;
    let config = whole_config(hosts)?;
    for (site, node) in hosts.nodes() {
        site.host.offer.as_ref().ok_or_else(|| Refusal::NoBinary(site.route.clone()))?;
        if is_offer_new(site, node) && node.release.former.is_some() {
            return Err(Refusal::OtherUpgradeOpen(site.route.clone()));
        }
    }
    let is_behind = |(site, node): (&Site, &Node)| {
        is_offer_new(site, node)
            || node.runs_another_binary()
            || node.release.former.is_some() && !node.runs(&node.release)
    };
    if has_changed(done) {
        verify(hosts)?;
    } else if hosts.nodes().any(is_behind) {
        return Ok(restart_with_offer(hosts, config));
    }
    let mut plan = Plan { remarks: remark(hosts).into_iter().collect(), ..Plan::default() };
    let mut files = hosts.files();
    // Later commands find the hosts of a cluster that was taken over in its records.
    let is_taken_over = has_changed(done) || unmanaged(&hosts.sites).is_empty();
    let lacks_hosts = hosts.is_from_file && is_taken_over && files.hosts().next().is_none();
    if lacks_hosts {
        files = files.finished(&listed_hosts(hosts));
    }
    // A service may have lost the drop-in file that holds its entry version.
    if lacks_hosts || former_binary(hosts).is_some() {
        plan.services = unmanaged(&hosts.sites);
        plan.push(hosts.save_files(files, |_| true));
    }
    Ok(plan)
}

fn listed_hosts(hosts: &Observed) -> FlatSettings {
    let names = hosts.listed().map(|site| site.route.node.as_str()).collect::<Vec<_>>().join(" ");
    let destinations =
        hosts.listed().map(|site| (format!("nodes.{}.host", site.route.node), site.route.destination.clone()));
    destinations.chain([("nodes".to_owned(), names)]).collect()
}

fn restart_with_offer(hosts: &Observed, config: &Config) -> Plan {
    let (sites, in_force) = (hosts.nodes().map(|(site, _)| site), config.entry_version);
    let mut plan = Plan { services: unmanaged(&hosts.sites), ..Plan::default() };
    let ahead = hosts.nodes().find(|(site, node)| !is_offer_new(site, node) && node.release.former.is_none());
    plan.warnings
        .extend(with_other_binary(hosts).and(ahead).map(|(site, _)| Warning::AlreadyUpgraded(site.route.clone())));
    let begun = hosts.nodes().filter(|(_, node)| node.release.former.is_some());
    plan.needs_health_except = Some(begun.map(|(_, node)| node.name.clone()).collect());
    plan.checks.push(Check::BackupFile { is_repeated: former_binary(hosts).is_some() });
    plan.questions.extend(needs_every_voter(config).then_some(Question::Outage));
    if !stage(&mut plan, sites.clone()) {
        plan.unknowns.push(Warning::BinaryNotTried);
    } else if let Some(refusal) = sites.clone().find_map(|site| refuse_offer(offered(site), in_force)) {
        plan.push(SiteAction::Clean(routes(sites)));
        return Plan { shortfall: Some(refusal), ..plan };
    }
    plan.questions.extend(hosts.nodes().find_map(|(site, node)| downgrade(&node.release.binary, &offered(site))));
    let next = |site: &Site, Node { release, .. }: &Node| match offered(site) {
        same if same.hash == release.binary.hash => {
            Release { hold: release.hold.map(|held| held.max(in_force)), ..release.clone() }
        }
        binary => {
            let hold = (binary.understands() > in_force).then_some(in_force);
            Release { binary, former: Some(release.binary.clone()), hold }
        }
    };
    plan.push(WorkstationAction::SaveBackup);
    // A node that a user has started with the new binary needs no restart, but its service needs that binary.
    plan.push(save(hosts, |site, node| Some(next(site, node)).filter(|next| node.runs(next))));
    plan.push(Action::Roll { starts: starts(hosts, next), outage: Outage::IfUnavoidable });
    plan.actions.extend([Action::Await(Condition::Healthy), Action::Observe]);
    plan
}

fn refuse_offer(binary: Binary, in_force: u16) -> Option<Refusal> {
    match require_compatible([&binary]) {
        Ok(()) => (binary.understands() < in_force).then(|| Refusal::TooOld { binary: Box::new(binary), in_force }),
        Err(refusal) => Some(refusal),
    }
}

pub(super) fn require_compatible<'a>(binaries: impl IntoIterator<Item = &'a Binary>) -> Result<(), Refusal> {
    let old = binaries.into_iter().find(|binary| !is_compatible(&binary.version));
    old.map_or(Ok(()), |binary| Err(Refusal::Incompatible(binary.version.clone())))
}

fn downgrade(present: &Binary, next: &Binary) -> Option<Question> {
    next.is_older_than(present).then(|| Question::Downgrade { from: present.version.clone(), to: next.version.clone() })
}

/// Whether a node that fails in this action of an upgrade shows that the binary is bad. If all nodes have had the binary
/// for a while, a stopped one may fail for any reason.
pub fn tries_binary(hosts: &Observed, action: &Action) -> bool {
    let is_new = |start: &Start| {
        let node = hosts.at(&start.route).and_then(Site::node);
        node.is_some_and(|node| node.process.is_some() || Some(&node.release) != start.release.as_ref())
    };
    action.starts().iter().any(is_new)
}

fn before_upgrade(_: &Site, node: &Node) -> Release {
    node.release.former.clone().map_or_else(|| node.release.clone(), Release::of)
}

/// The members on none of the hosts that answer. Without a leader, each silent host may have one.
pub fn left_out(hosts: &Observed) -> Option<Refusal> {
    let names: Vec<String> = match hosts.config() {
        Some(config) => config
            .members
            .iter()
            .filter(|member| !hosts.has_member(member.id))
            .map(|member| member.name.clone())
            .collect(),
        None => hosts.silent().map(|site| site.route.node.clone()).collect(),
    };
    (!names.is_empty()).then_some(Refusal::LeftOut(names))
}

/// Whether the node at this route leaves as soon as its successor has caught up.
pub(super) fn is_being_replaced(hosts: &Observed, route: &Route) -> bool {
    hosts.config().zip(hosts.at(route).and_then(Site::node)).is_some_and(|(config, node)| {
        config.rising.iter().any(|next| next.replaces == Some(node.id) && hosts.has_member(next.id))
    })
}

/// A rollback needs no leader: the new binary may have failed everywhere.
pub(super) fn roll_back(hosts: &Observed, is_automatic: bool, done: &[Action]) -> Result<Plan, Refusal> {
    require_compatible(former_binary(hosts))?;
    let mut plan = Plan { shortfall: left_out(hosts), ..Plan::default() };
    let empty = || hosts.listed().filter(|site| site.node().is_none());
    let has_only_started = matches!(done, [.., Action::Await(Condition::Contact(_)), Action::Observe]);
    if !done.is_empty() && !has_only_started {
        verify(hosts)?;
        plan.push(SiteAction::Clean(routes(hosts.answering())));
        plan.remarks.extend(remark(hosts));
        plan.remarks.extend(empty().map(|site| Warning::NoNode(site.route.clone())));
        return Ok(plan);
    }
    let is_running = |start: &Start| hosts.at(&start.route).is_some_and(Site::is_running);
    let (mut running, stopped): (Vec<Start>, Vec<Start>) =
        starts(hosts, before_upgrade).into_iter().partition(is_running);
    running.retain(|start| !is_being_replaced(hosts, &start.route));
    if !is_automatic && done.is_empty() {
        require_hosts(hosts)?;
        match phase(hosts) {
            Phase::Final(why) => return Err(Refusal::NoWayBack(why)),
            // A node that only is stopped has nothing to roll back.
            Phase::Closed if running.is_empty() => return Err(plan.shortfall.unwrap_or(Refusal::NoUpgrade)),
            Phase::Closed | Phase::Reversible => {}
        }
        match &hosts.leader {
            Ok(leader) => plan.questions.extend(needs_every_voter(&leader.config).then_some(Question::Outage)),
            Err(NoLeader::NoAccess) => return Err(Refusal::NoLeader(NoLeader::NoAccess)),
            Err(_) => plan.warnings.push(Warning::LogFormatUnknown),
        }
    }
    // An interrupted upgrade may have written a record without restarting its node.
    plan.push(save(hosts, |site, node| Some(before_upgrade(site, node)).filter(|former| node.runs(former))));
    if done.is_empty() && !stopped.is_empty() {
        // With these nodes the cluster may complete a change of its members, so the rest is planned again.
        let contact = Condition::Contact(stopped.iter().map(|start| start.route.node.clone()).collect());
        plan.actions.extend([Action::Site(SiteAction::Restart(stopped)), Action::Await(contact), Action::Observe]);
        plan.unknowns.extend(hosts.leader.is_err().then_some(Warning::NotCompared));
    }
    plan.push(Action::Roll { starts: running, outage: Outage::AtOnceIfDown });
    // A cluster with a wiped host does not become healthy, whatever its binaries are.
    plan.actions.extend(empty().next().is_none().then_some(Action::Await(Condition::Healthy)));
    plan.push(Action::Observe);
    Ok(plan)
}

/// Whether an open upgrade has yet to give this node its binary. Across platforms, only versions can be compared.
fn lacks_new_binary(hosts: &Observed, site: &Site, node: &Node) -> bool {
    hosts.nodes().filter(|(_, other)| other.release.former.is_some()).any(|(upgraded, other)| {
        let (own, new) = (&node.release.binary, &other.release.binary);
        let is_other =
            if upgraded.host.platform == site.host.platform { own != new } else { own.version != new.version };
        node.release.former.is_none() && is_other || node.process.is_none()
    })
}

pub(super) fn finish(hosts: &Observed, done: &[Action]) -> Result<Plan, Refusal> {
    let (config, mut plan) = (whole_config(hosts)?, Plan::default());
    if !done.is_empty() {
        verify(hosts)?;
    }
    if let Some((site, _)) =
        hosts.nodes().find(|(site, node)| lacks_new_binary(hosts, site, node) || node.runs_another_binary())
    {
        return Err(Refusal::UpgradeIncomplete(site.route.clone()));
    }
    if !done.is_empty() || phase(hosts) == Phase::Closed {
        // An interrupted run may have left the former binary.
        plan.push(SiteAction::Clean(routes(hosts.answering())));
        let stopped = routes(hosts.nodes().map(|(site, _)| site).filter(|site| !site.is_running()));
        plan.remarks.extend((!stopped.is_empty()).then_some(Warning::NotRunning(stopped)));
        return Ok(plan);
    }
    let finished = |_: &Site, node: &Node| Release::of(node.release.binary.clone());
    let starts = starts(hosts, finished);
    plan.questions.extend((!starts.is_empty() && needs_every_voter(config)).then_some(Question::Outage));
    // No node offers the new version while a record still promises a way back.
    plan.push(save(hosts, |_, node| Some(Release { former: None, ..node.release.clone() })));
    plan.push(save(hosts, |site, node| node.release.hold.map(|_| finished(site, node))));
    plan.push(Action::Roll { starts, outage: Outage::IfUnavoidable });
    plan.actions.extend([Action::Await(Condition::Healthy), Action::Observe]);
    Ok(plan)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_older_release_is_a_question() {
        let of = |version: &str| Binary { version: version.to_owned(), ..Binary::default() };
        // A binary that is not staged yet has no version.
        let asks = ["0.9.3", "0.10.0-rc.1", "0.10.0", "0.11.0", ""].map(|next| downgrade(&of("0.10.0"), &of(next)));
        assert_eq!(asks.map(|question| question.is_some()), [true, true, false, false, false]);
    }

    #[test]
    fn a_release_before_the_previous_one_is_refused() {
        let of = |version: &str| Binary { version: version.to_owned(), ..Binary::default() };
        let refused = refuse_offer(of("0.5.0"), 0);
        assert!(matches!(&refused, Some(Refusal::Incompatible(version)) if version == "0.5.0"), "{refused:?}");
        assert!(require_compatible(&[of("0.7.0"), of("0.5.9")]).is_err());
        // A binary that is not staged yet has no version.
        assert!(require_compatible(&["0.6.0", "0.10.0", ""].map(of)).is_ok());
    }
}
