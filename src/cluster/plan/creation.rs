//! Creates a cluster, perhaps in place of an old one.
//!
//! On hosts, a new cluster begins with one node, and the others join it as in any later change. So there is never more
//! than one cluster, and after an interruption the same steps are found again. Nodes that share a machine are created at
//! once, which takes less time.

use raftctl_kv::codec::settings::Settings;
use raftctl_raft::{ClusterId, Config, ENTRY_VERSION_NEWEST, Member, NodeId};

use super::action::{Action, Change, Check, Condition, NewNode, Origin, SiteAction, Start, WorkstationAction};
use super::finding::{Question, Refusal, Warning};
use super::observed::{Leader, Observed};
use super::readiness::{self, PlannedNode, Readiness};
use super::replacement::{Consequences, Replacement};
use super::site::{Node, Process, Service, Site, SiteState, routes};
use super::witness::NamedWitness;
use super::{
    BackupFacts, FileGoal, Plan, addresses, changes, file, old_nodes, processes, releases, replacement, survey,
};
use crate::host_record::{AppliedFiles, HostRecord, Release};
use crate::record::FlatSettings;
use crate::spec::{MemberRole, Spec, WITNESS, shared_facts};

pub(super) fn plan(goal: &FileGoal, spec: &Spec, hosts: &Observed, done: &[Action]) -> Result<Plan, Refusal> {
    let shares_machine = hosts.policy().shares_machine;
    // Hosts may have remains of a cluster that none of them reports.
    let is_fresh = goal.description.is_fresh && (hosts.has_cluster() || !shares_machine);
    let mut plan = Plan::default();
    if shares_machine {
        plan.checks.push(Check::Sites(Readiness::default()));
        plan.steps.create = true;
        plan.steps.delete = is_fresh;
    }
    if !is_fresh {
        plan.refuse(sign_of_old_cluster(hosts));
    } else if goal.backup.is_some() {
        plan.checks.push(Check::BackupSurvives);
    }
    plan.refuse(unlisted_directories(hosts, hosts.listed()));
    let first = spec.nodes.iter().find(|node| node.role == MemberRole::Voter).expect("a cluster file has a voter");
    let site = hosts.site(&first.name)?;
    releases::stage(&mut plan, hosts.listed());
    if !shares_machine {
        check_hosts(&mut plan, hosts, spec)?;
    }

    let others = hosts.listed().filter(|other| shares_machine && other.route != site.route);
    let restored = goal.backup.as_ref().map(|backup| backup.digest.clone());
    let files = AppliedFiles { is_creating: true, restored, ..of_successor(hosts, goal.backup.as_ref()) };
    let new = NewNode {
        route: site.route.clone(),
        data_dir: site.data_dir(&spec.cluster),
        config: if shares_machine { first.own.clone() } else { addresses::resolve(site, &first.own)? },
        release: Release::of(releases::offered(site)),
        files: files.begun(&spec.facts()),
        origin: if goal.backup.is_some() { Origin::Backup } else { Origin::Empty },
        cofounders: routes(others),
    };
    plan.unknowns.extend(old_nodes::warn_if_unvisited(hosts));
    plan.checks.push(Check::Replacement { ended: hosts.replaced_id().filter(|_| is_fresh) });
    let replacement = Replacement {
        old_id: hosts.replaced_id(),
        remains: is_fresh.then_some(&hosts.remains),
        ..Replacement::creation(hosts.placement, spec, goal.backup.as_ref())
    };
    let mut consequences = replacement.consequences();
    let mut emptied = hosts.clone();
    if is_fresh {
        delete_old_cluster(&mut plan, goal, spec, hosts, &new, &mut consequences);
        emptied.sites.retain(|site| site.route.is_listed);
        emptied.sites.iter_mut().for_each(|site| (site.state, site.record) = (SiteState::Empty, None));
    }
    consequences.move_to(&mut plan);
    if shares_machine {
        create_at_once(&mut plan, hosts, spec, new);
        return Ok(plan);
    }
    let settings =
        goal.backup.as_ref().map_or_else(|| shared_facts(&Settings::default()), |backup| backup.settings.clone());
    create(&mut plan, emptied, spec, new, settings, done)?;
    Ok(plan)
}

/// An empty cluster must not take the place of one whose nodes are only missing.
fn sign_of_old_cluster(hosts: &Observed) -> Option<Refusal> {
    let trace = hosts.answering().find(|site| !matches!(site.state, SiteState::Empty)).map(|site| site.route.clone());
    (trace.is_some() || hosts.context_id.is_some()).then_some(Refusal::ClusterLost(trace))
}

/// Refuses a directory that only the old cluster knows. It may be on a disk of its own, and after an interruption the
/// node would be created on another.
pub(super) fn unlisted_directories<'a>(hosts: &Observed, sites: impl Iterator<Item = &'a Site>) -> Option<Refusal> {
    let unlisted = sites.filter_map(|site| Some((site.route.node.clone(), site.inherited_directory(&hosts.cluster)?)));
    Some(unlisted.collect::<Vec<_>>()).filter(|unlisted| !unlisted.is_empty()).map(Refusal::UnlistedDirectories)
}

/// What a new cluster remembers of those that it replaces.
fn of_successor(hosts: &Observed, backup: Option<&BackupFacts>) -> AppliedFiles {
    let mut files = hosts.files();
    let mut predecessors = backup.map(|backup| backup.predecessors.clone()).unwrap_or_default();
    let known_id = hosts.replaced_id();
    // The contexts of colleagues may know clusters of which this machine has nothing.
    let id = known_id.or_else(|| predecessors.pop());
    let earlier = predecessors.iter().filter(|one| Some(**one) != id).map(ClusterId::to_string);
    let unknown: Vec<String> = earlier.filter(|one| !files.replaced.contains(one)).collect();
    files.replaced.splice(..0, unknown);
    let old_nodes = known_id.map_or_else(|| files.old_nodes.clone(), |id| old_nodes::of_cluster(hosts, id, &files));
    let source = backup.map(|backup| (backup.cluster_id, &backup.outline));
    let AppliedFiles { replaced, kept, .. } = files.succeeded(id, source);
    old_nodes::without_disabled(hosts, AppliedFiles { replaced, kept, old_nodes, ..AppliedFiles::default() })
}

/// The witnesses of the cluster that `--fresh` replaces.
pub(super) fn witnesses(goal: &FileGoal, hosts: &Observed) -> Vec<NamedWitness> {
    let of_cluster = |id| replacement::witnesses(id, &hosts.remains, goal.backup.as_ref(), &hosts.files());
    // Members on other machines continue without deleted local nodes. So only a backup of the same cluster replaces it.
    let is_replaced = |id: &ClusterId| {
        hosts.policy().file_places_members || goal.backup.as_ref().is_some_and(|backup| backup.cluster_id == *id)
    };
    hosts.replaced_id().filter(is_replaced).map(of_cluster).unwrap_or_default()
}

/// Checks all hosts of a new cluster, and warns of what its nodes do not get from the old ones.
pub(super) fn check_hosts(plan: &mut Plan, hosts: &Observed, spec: &Spec) -> Result<(), Refusal> {
    let mut planned = Vec::new();
    for node in &spec.nodes {
        let site = hosts.site(&node.name)?;
        let config = addresses::resolve(site, &node.own)?;
        plan.warnings.extend(changes::lost_settings(&node.name, &config, site));
        let moved = site.node().and_then(|old| old.config.listen).zip(config.listen).filter(|(old, new)| old != new);
        plan.warnings.extend(moved.map(|(old, new)| Warning::AddressChanges { node: node.name.clone(), old, new }));
        planned.push(PlannedNode { site, config, is_new: true });
    }
    readiness::check(plan, hosts, spec, &planned, None);
    Ok(())
}

fn delete_old_cluster(
    plan: &mut Plan,
    goal: &FileGoal,
    spec: &Spec,
    hosts: &Observed,
    first: &NewNode,
    consequences: &mut Consequences,
) {
    plan.warnings.extend(processes::other_members(hosts));
    plan.warnings.extend(releases::former_binary(hosts).cloned().map(Warning::UpgradeAbandoned));
    plan.warnings.extend(releases::with_other_binary(hosts).map(Warning::BinaryChanges));
    if goal.backup.is_some() {
        // This command has read the backup, but the host may have no room for it, or get an older binary.
        plan.push(SiteAction::TryBackup { route: first.route.clone(), hash: first.release.binary.hash.clone() });
    }
    if hosts.cluster_id().is_some() {
        let programs = spec.nodes.iter().zip(hosts.listed());
        let programs = programs.filter_map(|(node, site)| Some((site.route.clone(), *node.own.program.clone()?)));
        plan.push(SiteAction::TryPrograms(programs.collect()));
    }
    // After an interruption, the deleted logs could no longer name the witness. So it is closed first.
    plan.actions.append(&mut consequences.actions);
    // After an interruption, the same command must choose the same archive. So a restore notes no purge.
    processes::delete(plan, hosts, goal.backup.is_none());
    plan.push(SiteAction::Clean(routes(hosts.answering().filter(|site| !site.route.is_listed))));
    if hosts.policy().shares_machine {
        // The question about the directory of the cluster names all that is lost.
        return consequences.move_to(plan);
    }
    if !plan.questions.is_empty() {
        plan.warnings.extend(consequences.lockout.take());
        plan.questions.extend(goal.backup.is_none().then_some(Question::CreateEmpty));
    }
    consequences.move_to(plan);
    if let Some((log, note)) = hosts.remains.successor_note(hosts.replaced_id()) {
        plan.ask(Question::IgnoreSuccessor { route: log.route.clone(), note: note.to_owned() });
    }
}

/// Creates the first node with its cofounders, and starts all of them.
fn create_at_once(plan: &mut Plan, observed: &Observed, spec: &Spec, first: NewNode) {
    plan.push(SiteAction::Create(Box::new(first)));
    plan.push(SiteAction::Start(observed.listed().map(|site| Start::of(&site.route)).collect()));
    if let Some(address) = &spec.witness {
        // The leader tests the witness, so the nodes must run.
        let change = Change::Settings([(WITNESS.key.to_owned(), address.clone())].into());
        plan.steps.changes.push(change.step());
        plan.actions.extend([Action::Await(Condition::Writable), Action::Observe, change.into()]);
    }
}

/// Creates and starts the first node, which has these `settings`. The forecast is the plan for the hosts as they will
/// be then, so its questions are asked now.
pub(super) fn create(
    plan: &mut Plan,
    mut hosts: Observed,
    spec: &Spec,
    first: NewNode,
    mut settings: FlatSettings,
    done: &[Action],
) -> Result<(), Refusal> {
    releases::require_compatible(first.release.former.iter().chain([&first.release.binary]))?;
    let (node, record) = imagined(&hosts.cluster, &first);
    let member =
        Member { id: node.id, name: node.name.clone(), address: node.address.clone(), storage: Default::default() };
    settings.insert(WITNESS.key.to_owned(), WITNESS.text(&None));
    // The version of a binary is unknown until it is on its host. The plan after that copy checks it.
    let binary = &first.release.binary;
    let understood = if binary.version.is_empty() { ENTRY_VERSION_NEWEST } else { binary.understands() };
    let entry_version = first.release.hold.unwrap_or(understood);
    let config = Config { entry_version, ..Config::of(vec![member], Vec::new()) };
    hosts.leader = Ok(Leader { name: None, config, settings });
    if let Some(site) = hosts.sites.iter_mut().find(|site| site.route == first.route) {
        (site.state, site.record) = (SiteState::Member(node), Some(record));
    }
    survey::mark_replaced(&mut hosts);

    let start = Action::Site(SiteAction::Start(vec![Start::of(&first.route)]));
    let leader = Action::Await(Condition::Leader { running: 1 });
    // Until the first node has its record, only the old context knows the lost machines.
    let context: Vec<Action> = plan
        .actions
        .extract_if(.., |action| *action == Action::Workstation(WorkstationAction::DeleteContext))
        .collect();
    plan.actions.extend([Action::Site(SiteAction::Create(Box::new(first))), start].into_iter().chain(context));
    plan.actions.extend([leader, Action::Observe]);
    let mut forecast = file::apply(spec, false, &hosts, &[done, &plan.actions].concat())?;
    plan.actions.append(&mut forecast.actions);
    plan.warnings.append(&mut forecast.warnings);
    plan.refuse(forecast.refusal);
    forecast.questions.into_iter().for_each(|question| plan.ask(question));
    Ok(())
}

/// The first node as its host will report it.
fn imagined(cluster: &str, first: &NewNode) -> (Node, HostRecord) {
    let NewNode { route, data_dir, config, release, files, .. } = first.clone();
    let node = Node {
        cluster_id: ClusterId::default(),
        id: NodeId(1),
        name: route.node.clone(),
        address: config.advertised().unwrap_or_default(),
        config,
        release: release.clone(),
        process: Some(Process { hash: release.binary.hash.clone(), hold: release.hold, is_outside_service: false }),
        service: Service::Installed,
        is_elsewhere: false,
        ca_made_s: None,
        can_start: true,
    };
    let cluster_id = Some(node.cluster_id.to_string());
    (node, HostRecord { cluster_id, files, ..HostRecord::new(cluster, &route.node, data_dir, release) })
}
