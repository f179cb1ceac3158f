//! Compares a cluster file with what its hosts have, and with what the leader reports.

use std::path::{Path, PathBuf};

use super::addresses::{self, PORT_DEFAULT};
use crate::api::advice::raftctl;
use crate::base::failure::Failure;
use crate::cluster::present::{CurrentMember, NodesHere, PresentState};
use crate::cluster::record::{ClusterRecord, FlatSettings};
use crate::cluster::spec::{MemberRole, NodeConfig, NodeSpec, OF_NODE, Spec};
use crate::cluster::steps::{Description, DesiredState, JoiningNode, Step, Steps, steps};
use crate::hosts::fleet::{Fleet, Machine};
use crate::hosts::record::{AppliedFiles, DATA_HOME};
use crate::hosts::restart::elsewhere;
use crate::raft::{Config, Member};

/// What the leader reports.
pub(super) struct InForce {
    pub config: Config,
    pub settings: FlatSettings,
}

/// The steps for an existing cluster. Without a leader, the hosts show most of them.
///
/// # Errors
/// A host has another member than the file says, or has it in another directory.
pub(super) fn plan(
    fleet: &Fleet,
    description: &Description,
    leader: Option<&InForce>,
    purge: bool,
) -> Result<Steps, Failure> {
    let description = &addresses::with_deleted(fleet, description)?;
    let (spec, files) = (&description.spec, fleet.files());
    let config = leader.map(|leader| &leader.config);
    let is_member = |one: &&Machine| config.map_or(one.node().is_some(), |config| one.member_of(config).is_some());
    if config.is_some() {
        fleet.machines.iter().filter(is_member).try_for_each(refuse_misplaced)?;
    }
    let members: Vec<CurrentMember> = match config {
        Some(config) => config.members.iter().map(|member| current_member(fleet, spec, config, member)).collect(),
        None => members_on_hosts(fleet, spec, &files),
    };
    let mut more_questions = replacements(fleet, &members, config, is_member)?;
    let stopped = fleet.machines.iter().filter(|one| is_member(one) && one.place.is_listed && !one.is_running());
    let here = NodesHere { stopped: stopped.map(|one| elsewhere(&one.place.node)).collect(), ..NodesHere::default() };
    // A restored node has the settings of the backup. They give way to the file, also to its defaults.
    let restored = leader.filter(|_| files.is_creating && files.restored.is_some());
    let is_creating = files.is_creating;
    let (facts, mut unfinished) = earlier_files(files, &members);
    unfinished.extend(restored.map(|leader| spec.facts().into_iter().chain(leader.settings.clone()).collect()));
    let file = description.file.clone();
    let present = PresentState {
        exists: true,
        record: Some(ClusterRecord {
            cluster: spec.cluster.clone(),
            cluster_id: String::new(),
            file,
            facts,
            restored_from: None,
        }),
        unfinished,
        here,
        members,
        is_complete: leader.is_some(),
        settings: leader.map(|leader| leader.settings.clone()).unwrap_or_default(),
        has_hosts: true,
        ..PresentState::default()
    };
    let mut steps = steps(&DesiredState::Described(Box::new(description.clone())), &present);
    for machine in fleet.machines.iter().filter(|one| purge && (!one.place.is_listed || !is_member(one))) {
        let paths = super::purge::purged_on(machine);
        more_questions.extend(paths.map(|paths| format!("delete {paths} on {}", machine.place.destination)));
    }
    more_questions.extend(joining(&steps).filter_map(|node| {
        let machine = fleet.machine(&node.name).ok().filter(|one| !is_member(one))?;
        let directory = inherited_directory(&fleet.cluster, machine)?;
        Some(format!(
            "create {} in {}, as an earlier node there, and not in the default directory",
            node.name,
            directory.display()
        ))
    }));
    more_questions.extend(joining(&steps).filter_map(|node| readmission(fleet, fleet.machine(&node.name).ok()?)));
    steps.more_questions = more_questions;
    if is_creating {
        // A corrected file may repair the program of the first node, without which no other one can join.
        steps.changes.sort_by_key(|step| !matches!(step, Step::Restart(_)));
    }
    addresses::complete(fleet, spec, &mut steps.differences);
    Ok(steps)
}

/// The question before a host joins whose former member has the key of a replaced CA. The CA may have been replaced to
/// lock out this very host, which an outdated cluster file still lists.
fn readmission(fleet: &Fleet, machine: &Machine) -> Option<String> {
    let ca_made_s = |machine: &Machine| machine.state.node.as_ref()?.ca_made_s;
    let is_replaced = ca_made_s(machine)? < fleet.machines.iter().filter_map(ca_made_s).max()?;
    let host = &machine.place.destination;
    is_replaced.then(|| format!("trust {host} again, although the CA was replaced after it left, as after a theft"))
}

/// One question for each member that is not on its host.
fn replacements(
    fleet: &Fleet,
    members: &[CurrentMember],
    config: Option<&Config>,
    is_member: impl Fn(&&Machine) -> bool,
) -> Result<Vec<String>, Failure> {
    let mut questions = Vec::new();
    for lost in members.iter().filter(|one| one.is_lost && !one.is_pending_voter) {
        let machine = fleet.machine(&lost.name)?;
        let (name, host, why) = (&lost.name, &machine.place.destination, machine.why_empty());
        let old = fleet.machines.iter().find(|one| is_member(one) && one.record().is_ok_and(|old| old.node == *name));
        let state = |old: &Machine| if old.is_running() { "is running" } else { "is stopped" };
        // Its host may never have been in a file.
        let address =
            config.and_then(|config| config.member_named(name)).map(|member| format!(" at {}", member.address));
        let old = old
            .map(|old| format!(", which {} on {}", state(old), old.place.destination))
            .or(address)
            .unwrap_or_default();
        questions.push(format!("remove the member {name}{old}, and create a new {name} on {host} ({why})"));
    }
    Ok(questions)
}

/// The file that was applied last, and those that were begun. Before the first one, every value that a file sets counts
/// as edited. So does a node that a file lists, and that is no member.
fn earlier_files(files: AppliedFiles, members: &[CurrentMember]) -> (FlatSettings, Vec<FlatSettings>) {
    let AppliedFiles { applied, mut unfinished, .. } = files;
    let listed = applied.get("nodes").into_iter().flat_map(|names| names.split(' '));
    let present: Vec<&str> = listed.filter(|name| members.iter().any(|one| one.name == *name)).collect();
    let mut only_members = applied.clone();
    only_members.insert("nodes".to_owned(), present.join(" "));
    unfinished.push(only_members);
    (applied, unfinished)
}

/// Refuses a node whose name or directory differs from that in the file.
pub fn refuse_misplaced(machine: &Machine) -> Result<(), Failure> {
    let Some((node, record)) = machine.node().filter(|_| machine.place.is_listed) else { return Ok(()) };
    let (host, name, wanted) = (&machine.place.destination, &node.file.name, &machine.place.node);
    if name != wanted {
        return Err(Failure::new("E0242", format!("{host} has the member {name}, but the file calls it {wanted}"))
            .cause("a node cannot be renamed, and a host can have only one")
            .fix((
                format!("correct the file; for a new node there, first apply a file without {name}: "),
                raftctl("cluster up").with("FILE"),
            )));
    }
    if node.is_elsewhere {
        return Err(Failure::new(
            "E0242",
            format!("{name} has its data in {}, not in its `data_dir`", record.data_dir.display()),
        )
        .cause("the directory of a node is not moved")
        .fix(format!(
            "correct the file; or apply it without {name}, and then with it; another node must have the data meanwhile"
        )));
    }
    Ok(())
}

fn current_member(fleet: &Fleet, spec: &Spec, config: &Config, member: &Member) -> CurrentMember {
    let rising = config.promotion_of(member.id);
    let has_it = |one: &&Machine| one.place.is_listed && one.node().is_some_and(|(node, _)| node.file.id == member.id);
    let found = fleet.machines.iter().find(has_it).and_then(Machine::node).map(|(node, _)| node);
    let lost = spec.nodes.iter().find(|node| node.name == member.name && found.is_none());
    let role = if config.is_voter(member.id) || rising.is_some() { MemberRole::Voter } else { MemberRole::Learner };
    CurrentMember {
        name: member.name.clone(),
        // The new node gets the role and the settings in the file.
        role: Some(lost.map_or(role, |node| node.role)),
        is_pending_voter: rising.is_some(),
        replaces: rising.and_then(|rising| rising.replaces).map(|id| config.name_of(id)),
        is_leaving: config.outgoing.contains(&member.id) && !config.voters.contains(&member.id),
        is_lost: lost.is_some(),
        is_running: found.is_none_or(|node| node.process.is_some()),
        config: found.map(|node| node.config.clone()).or(lost.map(|node| node.own.clone())),
    }
}

/// The members of the file that was applied last, and the nodes that hosts have besides.
fn members_on_hosts(fleet: &Fleet, spec: &Spec, files: &AppliedFiles) -> Vec<CurrentMember> {
    let applied: Vec<&str> = files.applied.get("nodes").into_iter().flat_map(|names| names.split(' ')).collect();
    let listed = spec.nodes.iter().filter_map(|wanted| {
        let found =
            fleet.machine(&wanted.name).ok()?.node().map(|(node, _)| node).filter(|node| node.file.name == wanted.name);
        (found.is_some() || applied.contains(&&*wanted.name)).then(|| CurrentMember {
            name: wanted.name.clone(),
            is_lost: found.is_none(),
            is_running: found.is_some_and(|node| node.process.is_some()),
            config: Some(found.map_or(&wanted.own, |node| &node.config).clone()),
            ..CurrentMember::default()
        })
    });
    let others = applied.iter().filter(|name| spec.nodes.iter().all(|node| node.name != **name));
    listed.chain(others.map(|name| CurrentMember { name: (*name).to_owned(), ..CurrentMember::default() })).collect()
}

/// One step for each node that a user has set up.
pub fn takeovers<'a>(machines: impl IntoIterator<Item = &'a Machine>) -> impl Iterator<Item = String> {
    machines.into_iter().filter(|one| !one.state.is_saved).filter_map(|one| {
        let ((node, record), unchecked) = (one.node()?, one.state.unchecked.join(" "));
        let owner =
            one.state.owner.as_ref().map(|name| format!(", and run it as its owner, {name}")).unwrap_or_default();
        let mut step = format!("take over {} in {}{owner}", one.session.name, record.data_dir.display());
        if let Some(path) = one.state.replaced_command.as_deref().map(Path::display) {
            step.push_str(&format!("; {path} becomes a link to this raftctl, unless another node needs it"));
        }
        let is_saved = |option: &&String| !["--config", "--secret", "--speaks"].contains(&option.as_str());
        let (saved, others): (Vec<&String>, Vec<&String>) = one.state.dropped.iter().partition(is_saved);
        if let Some(options) = saved.into_iter().cloned().reduce(|all, one| format!("{all} {one}")) {
            step.push_str(&format!(
                "; its command loses {options}, so it keeps only the settings saved at its last start"
            ));
        }
        for option in others {
            let result = match option.as_str() {
                "--secret" => ", so only `cluster up` replaces it after a loss of its data",
                "--config" => ", so it keeps its present settings and no longer reads that file",
                _ => "",
            };
            step.push_str(&format!("; its command loses {option}{result}"));
        }
        if let Some(own) = own_settings(&node.config) {
            step.push_str(&format!("; a replacement gets its settings only if the file has them: {own}"));
        }
        Some(if unchecked.is_empty() {
            step
        } else {
            format!("{step}; {} keeps these, unchecked: {unchecked}", record.unit)
        })
    })
}

/// The settings in which a node differs from one that `cluster up` creates by default.
fn own_settings(config: &NodeConfig) -> Option<String> {
    let listen = config.listen.filter(|listen| listen.port() != PORT_DEFAULT).map(|listen| format!("listen: {listen}"));
    // By default, a node picks a port on loopback.
    let has_own_http = config.http.is_none_or(|address| !address.ip().is_loopback());
    let others = OF_NODE.iter().filter(|one| one.key != "http" || has_own_http);
    let changed = others.filter(|one| one.text(config) != one.text(&NodeConfig::default()));
    let all = listen.into_iter().chain(changed.map(|one| format!("{}: {}", one.key, one.text(config))));
    all.reduce(|all, one| format!("{all}, {one}"))
}

/// `takeovers`, and one step for each service that a user has disabled or reverted.
pub(super) fn service_steps(fleet: &Fleet) -> impl Iterator<Item = String> {
    let is_changed = |one: &&Machine| one.state.is_saved && one.node().is_some_and(|(node, _)| !node.is_installed);
    let changed = fleet.machines.iter().filter(|one| one.place.is_listed).filter(is_changed);
    takeovers(&fleet.machines)
        .chain(changed.map(|one| format!("install and enable the service of {} again", one.session.name)))
}

/// The nodes that join in these steps.
pub(super) fn joining(steps: &Steps) -> impl Iterator<Item = &JoiningNode> {
    steps.changes.iter().filter_map(|step| if let Step::Join(node) = step { Some(node) } else { None })
}

/// The node with which a new cluster begins.
pub(super) fn first_node(spec: &Spec) -> &NodeSpec {
    spec.nodes.iter().find(|node| node.role == MemberRole::Voter).expect("a cluster file has a voter")
}

/// The directory of a new node on this machine. One that replaces a lost node gets the directory of that.
pub(super) fn data_dir(cluster: &str, machine: &Machine) -> PathBuf {
    let earlier = machine.state.record.as_ref().map(|record| &record.data_dir).or(machine.state.missing.as_ref());
    machine.place.data_dir.as_ref().or(earlier).cloned().unwrap_or_else(|| Path::new(DATA_HOME).join(cluster))
}

/// The directory of a new node on this machine, if the file does not say it.
fn inherited_directory(cluster: &str, machine: &Machine) -> Option<PathBuf> {
    let is_default = |directory: &PathBuf| *directory == Path::new(DATA_HOME).join(cluster);
    Some(data_dir(cluster, machine)).filter(|directory| machine.place.data_dir.is_none() && !is_default(directory))
}

/// Refuses a new cluster in a directory that only the old one knows. It may be on a disk of its own, and after an
/// interruption the node would be created on another.
pub(super) fn refuse_unlisted_directories(fleet: &Fleet) -> Result<(), Failure> {
    let unlisted = |one: &Machine| {
        let directory = inherited_directory(&fleet.cluster, one)?;
        Some(format!("add `data_dir: {}` to {}\n", directory.display(), one.place.node))
    };
    let lines: String = fleet.machines.iter().filter(|one| one.place.is_listed).filter_map(unlisted).collect();
    if lines.is_empty() {
        return Ok(());
    }
    Err(Failure::new("E0242", "the file does not say where each node has its data")
        .cause("nothing was deleted")
        .fix(format!("{lines}then run the same command again")))
}
