//! Describes a cluster on hosts in the terms of `steps`, and compares it with its file.

use std::path::PathBuf;

use raftctl_raft::{Config, Member, name_of_predecessor};

use super::addresses;
use super::finding::Refusal;
use super::hosts::Hosts;
use super::site::{Node, Site};
use super::steps::{Steps, changes};
use crate::host_record::AppliedFiles;
use crate::present::{CurrentMember, PresentState};
use crate::record::FlatSettings;
use crate::spec::{NodeConfig, NodeSpec, OF_NODE, Spec};

const ETCD_NAME: &str = "etcd_name";

/// A host does not have the directory of this command. So a program runs where the nodes run it already, or else in `/`.
pub(super) fn with_program_directories(spec: &Spec, hosts: &Hosts) -> Spec {
    let mut spec = spec.clone();
    for program in spec.nodes.iter_mut().filter_map(|node| node.own.program.as_mut()) {
        let mut running = hosts.nodes().filter_map(|(_, node)| node.config.program.as_ref());
        let same = running.find(|other| other.command == program.command);
        program.directory = same.map_or_else(|| PathBuf::from("/"), |other| other.directory.clone());
    }
    spec
}

/// Returns the steps, and the members that are not on their hosts. Without a leader, the hosts show most of that.
pub(super) fn compare(hosts: &Hosts, files: &AppliedFiles, spec: &Spec) -> Result<(Steps, Vec<String>), Refusal> {
    let (mut spec, config) = (spec.clone(), hosts.config());
    addresses::follow_moves(hosts, files, &mut spec)?;
    let members: Vec<CurrentMember> = match config {
        Some(config) => {
            hosts.listed().filter(|site| site.is_member(Some(config))).try_for_each(refuse_misplaced)?;
            config.members.iter().map(|member| current_member(hosts, files, &spec, config, member)).collect()
        }
        None => members_on_hosts(hosts, files, &spec),
    };
    let lost = members.iter().filter(|member| member.is_lost && !member.is_pending_voter);
    let lost = lost.map(|member| member.name.clone()).collect();
    let settings = hosts.leader.as_ref().map(|leader| leader.settings.clone()).unwrap_or_default();
    let mut earlier = earlier_files(files, &members);
    if files.is_creating && files.restored.is_some() && config.is_some() {
        // A restored node has the settings of the backup. They give way to the file, unless they are inherited.
        let first = crate::spec::shared_facts(spec.first_settings());
        let replaced = settings.clone().into_iter().filter(|(key, value)| first.get(key) != Some(value));
        earlier.push(spec.facts().into_iter().chain(replaced).collect());
    }
    let present = PresentState {
        exists: true,
        unfinished: earlier,
        members,
        is_complete: config.is_some(),
        settings,
        has_hosts: true,
        ..PresentState::default()
    };
    let mut steps = changes(&spec, &present);
    let stopped = hosts.listed().filter(|site| site.is_member(config) && !site.is_running());
    steps.start = stopped.map(|site| site.route.node.clone()).collect();
    addresses::complete(hosts, &spec, &mut steps.differences);
    Ok((steps, lost))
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
    [&files.applied].into_iter().chain(&files.unfinished).cloned().chain([only_members]).collect()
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

fn current_member(hosts: &Hosts, files: &AppliedFiles, spec: &Spec, config: &Config, member: &Member) -> CurrentMember {
    let current = CurrentMember::of(config, member);
    let found = hosts.nodes().find(|(site, node)| site.route.is_listed && node.id == member.id);
    match (found, spec.nodes.iter().find(|node| node.name == member.name)) {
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

/// The members of the file that was applied last, and the nodes that hosts have besides.
fn members_on_hosts(hosts: &Hosts, files: &AppliedFiles, spec: &Spec) -> Vec<CurrentMember> {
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

/// The settings of a node, without the name that its certificate has by default. That name may be of an earlier
/// destination, so it is recognised by its absence from all files.
fn compared_config(files: &AppliedFiles, site: &Site, node: &Node, wanted: &NodeSpec) -> NodeConfig {
    let mut config = node.config.clone();
    if let ([name], []) = (&config.etcd_names[..], &wanted.own.etcd_names[..]) {
        let is_default = addresses::default_etcd_name(&site.route).as_ref() == Some(name);
        if is_default || !is_etcd_name_set(files) {
            config.etcd_names.clear();
        }
    }
    config
}

fn is_etcd_name_set(files: &AppliedFiles) -> bool {
    let unset =
        OF_NODE.iter().find(|setting| setting.key == ETCD_NAME).map(|setting| setting.text(&NodeConfig::default()));
    let mut values = files.unfinished.iter().chain([&files.applied]).flatten();
    values.any(|(key, value)| key.ends_with(ETCD_NAME) && Some(value) != unset.as_ref())
}

/// The reverse of `compared_config`, for the new settings of a present node.
pub(super) fn written_config(files: &AppliedFiles, site: &Site, compared: &NodeConfig) -> NodeConfig {
    let mut config = compared.clone();
    if let Some(node) = site.node().filter(|_| config.etcd_names.is_empty() && !is_etcd_name_set(files)) {
        config.etcd_names.clone_from(&node.config.etcd_names);
    }
    addresses::with_host_name(&site.route, config)
}
