//! Describes an observed cluster in the terms of `steps`, and compares it with its file.

use std::path::PathBuf;

use raftctl_raft::{Config, Member, name_of_predecessor};

use super::addresses;
use super::finding::Refusal;
use super::observed::Observed;
use super::site::{Node, Site, SiteState};
use super::steps::{Steps, changes};
use crate::declared;
use crate::host_record::AppliedFiles;
use crate::present::{CurrentMember, PresentState};
use crate::record::FlatSettings;
use crate::spec::{MemberRole, NodeConfig, NodeSpec, Spec};

const ETCD_NAME: &str = "etcd_name";

/// A host does not have the directory of this command. So a program runs where the nodes run it already, or else in `/`.
pub(super) fn with_program_directories(spec: &Spec, hosts: &Observed) -> Spec {
    let mut spec = spec.clone();
    let programs = spec.nodes.iter_mut().filter_map(|node| node.own.program.as_mut());
    for program in programs.filter(|_| !hosts.policy().shares_machine) {
        let mut running = hosts.nodes().filter_map(|(_, node)| node.config.program.as_ref());
        let same = running.find(|other| other.command == program.command);
        program.directory = same.map_or_else(|| PathBuf::from("/"), |other| other.directory.clone());
    }
    spec
}

/// Returns the steps, and the members that are not on their hosts. Without a leader, the sites show most of that.
pub(super) fn compare(observed: &Observed, files: &AppliedFiles, spec: &Spec) -> Result<(Steps, Vec<String>), Refusal> {
    let has_services = observed.policy().has_services;
    let config = observed.config();
    let mut spec = spec.clone();
    if has_services {
        addresses::follow_moves(observed, files, &mut spec)?;
        spec.nodes.iter_mut().for_each(|node| *node.own.backup = observed.backup_of(&node.name, &node.own.backup));
        let mut members = observed.listed().filter(|site| config.is_some() && site.is_member(config));
        members.try_for_each(refuse_misplaced)?;
    }
    let present = present_state(observed, files, Some(&spec));
    let lost = present.members.iter().filter(|member| member.is_lost && !member.is_pending_voter && !member.is_damaged);
    let lost = lost.map(|member| member.name.clone()).collect();
    let mut steps = changes(&spec, &present);
    // A service starts only a member. A local node that was removed while it was down learns that from its peers.
    let stopped = observed.listed().filter(|site| site.is_startable() && (site.is_member(config) || !has_services));
    steps.start = stopped.map(|site| site.route.node.clone()).collect();
    steps.start.retain(|name| observed.damaged_named(name).is_none());
    if has_services {
        addresses::complete(observed, &spec, &mut steps.differences);
    }
    Ok((steps, lost))
}

/// `spec`: the description with which the cluster will be compared, if there is one.
pub(super) fn present_state(observed: &Observed, files: &AppliedFiles, spec: Option<&Spec>) -> PresentState {
    let policy = observed.policy();
    let placed = spec.filter(|_| policy.file_places_members);
    let mut members: Vec<CurrentMember> = match (observed.known_config(), placed) {
        (Some(config), _) => {
            // A description names such a node, so that it can join again. A number of voters includes it.
            let counts = |member: &&Member| spec.is_none() || !observed.silent_newcomers.contains(&member.id);
            let members = config.members.iter().filter(counts);
            members.map(|member| current_member(observed, files, placed, config, member)).collect()
        }
        (None, Some(spec)) => members_on_hosts(observed, files, spec),
        (None, None) => members_in_directories(observed),
    };
    if let Some(spec) = spec {
        members.iter_mut().for_each(|member| add_history(member, observed, spec));
    }
    let settings = observed.settings();
    let mut earlier_files = match placed {
        _ if policy.file_wins => vec![FlatSettings::new()],
        Some(_) => earlier_files(files, &members),
        None => files.all().cloned().collect(),
    };
    let is_restoring = files.is_creating && files.restored.is_some() && observed.config().is_some();
    if let Some(spec) = spec.filter(|_| is_restoring) {
        // A restored node has the settings of the backup. They give way to the file, unless they are inherited.
        let first = crate::spec::shared_facts(spec.first_settings());
        let is_replaced = |(key, value): &(String, String)| !declared::is_key(key) && first.get(key) != Some(value);
        let replaced = settings.clone().into_iter().filter(is_replaced);
        earlier_files.push(spec.facts().into_iter().chain(replaced).collect());
    }
    let are_all_here = observed.known_config().is_some() && members.iter().all(|member| member.config.is_some());
    let former =
        observed.sites.iter().filter(|site| policy.shares_machine && matches!(site.state, SiteState::Former(_)));
    PresentState {
        earlier_files,
        members,
        is_complete: observed.config().is_some() || are_all_here,
        removed: former.map(|site| site.route.node.clone()).collect(),
        settings,
        has_hosts: !policy.shares_machine,
    }
}

/// Notes whether a member is damaged, or may have replaced a damaged one without the file.
fn add_history(member: &mut CurrentMember, observed: &Observed, spec: &Spec) {
    let Some(wanted) = spec.nodes.iter().find(|node| node.name == member.name) else { return };
    if observed.damaged_named(&member.name).is_some() {
        member.is_lost = true;
        member.is_damaged = true;
        member.role = Some(wanted.role);
        member.config = Some(wanted.own.clone());
    }
    // The first nodes have the lowest ids.
    let is_successor = |node: &Node| node.name == member.name && node.id.0 > spec.nodes.len() as u64;
    member.may_lack_file = observed.policy().shares_machine && observed.nodes().any(|(_, node)| is_successor(node));
}

/// Whether the directories of a stopped cluster show too little for a comparison with this description, so that its
/// logs must be read: the file was edited, or lists other nodes.
pub fn needs_stored_config(spec: &Spec, observed: &Observed) -> bool {
    let is_usable =
        |name: &str| observed.site(name).is_ok_and(Site::is_usable) && observed.damaged_named(name).is_none();
    is_edited(spec, &observed.files()) || spec.nodes.iter().any(|node| !is_usable(&node.name))
}

/// Whether a leader may report more differences from this description. The disks of a stopped cluster do not show
/// everything that an interrupted change has done, and perhaps not the roles.
pub(super) fn may_hide_differences(spec: &Spec, observed: &Observed) -> bool {
    let files = observed.files();
    let lacks_roles = observed.known_config().is_none();
    observed.settings().is_empty() && (!files.unfinished.is_empty() || is_edited(spec, &files) && lacks_roles)
}

fn is_edited(spec: &Spec, files: &AppliedFiles) -> bool {
    let facts = spec.facts();
    files.all().any(|file| *file != facts)
}

/// The file that was applied last, and those that were begun. Before the first one, every value that a file sets counts
/// as edited. So does a node that a file lists, and that is no member.
fn earlier_files(files: &AppliedFiles, members: &[CurrentMember]) -> Vec<FlatSettings> {
    // A member that is being replaced under its own name has another one meanwhile.
    let was_listed = |name: &&str| {
        applied_names(files).any(|listed| listed == *name)
            || files.hosts().any(|(listed, _)| name_of_predecessor(listed) == *name)
    };
    let names: Vec<&str> = members.iter().map(|member| member.name.as_str()).filter(was_listed).collect();
    let mut only_members = files.applied.clone();
    only_members.insert("nodes".to_owned(), names.join(" "));
    files.all().cloned().chain([only_members]).collect()
}

fn applied_names(files: &AppliedFiles) -> impl Iterator<Item = &str> {
    files.applied.get("nodes").into_iter().flat_map(|names| names.split_whitespace())
}

/// Refuses a node whose name or directory differs from that in the file.
pub(super) fn refuse_misplaced(site: &Site) -> Result<(), Refusal> {
    match site.node() {
        Some(node) if node.name != site.route.node => Err(Refusal::Renamed(site.route.clone())),
        Some(node) if node.is_elsewhere => Err(Refusal::DirectoryMoved(site.route.clone())),
        _ => Ok(()),
    }
}

/// `placed`: the description, if it says where each member is.
fn current_member(
    observed: &Observed,
    files: &AppliedFiles,
    placed: Option<&Spec>,
    config: &Config,
    member: &Member,
) -> CurrentMember {
    let current = CurrentMember::of(config, member);
    let found = observed.nodes().find(|(site, node)| site.route.is_listed && node.id == member.id);
    match (found, placed.and_then(|spec| spec.nodes.iter().find(|node| node.name == member.name))) {
        (Some((site, node)), wanted) => {
            let config =
                wanted.map_or_else(|| node.config.clone(), |wanted| compared_config(files, site, node, wanted));
            CurrentMember { is_running: node.process.is_some(), config: Some(config), ..current }
        }
        // The new node gets the role and the settings in the file.
        (None, Some(wanted)) => {
            CurrentMember { role: Some(wanted.role), is_lost: true, config: Some(wanted.own.clone()), ..current }
        }
        (None, None) => current,
    }
}

fn members_in_directories(observed: &Observed) -> Vec<CurrentMember> {
    let member = |(site, node): (&Site, &Node)| CurrentMember {
        name: site.route.node.clone(),
        is_running: node.process.is_some(),
        config: Some(node.config.clone()),
        ..CurrentMember::default()
    };
    observed.nodes().filter(|(_, node)| node.id != Node::UNKNOWN_ID).map(member).collect()
}

/// The members of the file that was applied last, and the nodes that hosts have besides.
fn members_on_hosts(hosts: &Observed, files: &AppliedFiles, spec: &Spec) -> Vec<CurrentMember> {
    let listed = spec.nodes.iter().filter_map(|wanted| {
        let site = hosts.site(&wanted.name).ok()?;
        let found = site.node().filter(|node| node.name == wanted.name);
        (found.is_some() || applied_names(files).any(|name| name == wanted.name)).then(|| CurrentMember {
            name: wanted.name.clone(),
            is_lost: found.is_none(),
            is_running: found.is_some_and(|node| node.process.is_some()),
            config: Some(found.map_or_else(|| wanted.own.clone(), |node| compared_config(files, site, node, wanted))),
            ..CurrentMember::default()
        })
    });
    let others = applied_names(files).filter(|name| spec.nodes.iter().all(|node| node.name != *name));
    listed.chain(others.map(|name| CurrentMember { name: name.to_owned(), ..CurrentMember::default() })).collect()
}

/// The settings of a node, without the name that its certificate has by default.
fn compared_config(files: &AppliedFiles, site: &Site, node: &Node, wanted: &NodeSpec) -> NodeConfig {
    NodeConfig { etcd_names: explicit_names(files, site, node, &wanted.own.etcd_names), ..node.config.clone() }
}

/// The names of a node without that of its host. It may also have the name of an earlier destination, which is recognised
/// by its absence from all files.
fn explicit_names(files: &AppliedFiles, site: &Site, node: &Node, wanted: &[String]) -> Vec<String> {
    let default = addresses::default_etcd_name(&site.route);
    let mut names = node.config.etcd_names.clone();
    if names != wanted {
        names.pop_if(|name| Some(&*name) == default.as_ref());
    }
    if matches!(names.strip_prefix(wanted), Some([name]) if !is_etcd_name_in(files, name)) {
        names.pop();
    }
    names
}

fn is_etcd_name_in(files: &AppliedFiles, name: &str) -> bool {
    let mut values = files.unfinished.iter().chain([&files.applied]).flatten();
    values.any(|(key, value)| key.ends_with(ETCD_NAME) && value.split(',').any(|listed| listed == name))
}

/// The reverse of `compared_config`, for the new settings of a present node.
pub(super) fn written_config(files: &AppliedFiles, site: &Site, compared: &NodeConfig) -> NodeConfig {
    let mut config = compared.clone();
    let wanted = &compared.etcd_names;
    if let Some(node) = site.node().filter(|node| explicit_names(files, site, node, wanted) == *wanted) {
        config.etcd_names.clone_from(&node.config.etcd_names);
    }
    addresses::with_host_name(&site.route, config)
}

/// A way in which the members differ from a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberDifference<'a> {
    Missing { name: &'a str, role: MemberRole },
    LacksVote(&'a str),
    HasVote(&'a str),
    Unlisted(&'a str),
}

/// The differences for a cluster whose nodes are managed by hand, in the order of the file. No plan can start such nodes.
pub fn member_differences<'a>(config: &'a Config, file: &'a Spec) -> Vec<MemberDifference<'a>> {
    let mut found = Vec::new();
    if file.is_counted && config.voters.len() == file.nodes.len() {
        return found;
    }
    for node in &file.nodes {
        let is_voter = config.member_named(&node.name).map(|member| config.is_voter(member.id));
        match (is_voter, node.role) {
            (None, role) => found.push(MemberDifference::Missing { name: &node.name, role }),
            (Some(false), MemberRole::Voter) => found.push(MemberDifference::LacksVote(&node.name)),
            (Some(true), MemberRole::Learner) => found.push(MemberDifference::HasVote(&node.name)),
            (Some(true), MemberRole::Voter) | (Some(false), MemberRole::Learner) => {}
        }
    }
    let unlisted = config.members.iter().filter(|member| file.nodes.iter().all(|node| node.name != member.name));
    found.extend(unlisted.map(|member| MemberDifference::Unlisted(&member.name)));
    found
}
