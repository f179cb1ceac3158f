//! The steps that lead from the present state of a cluster to the desired one.
//!
//! The same comparison serves local clusters, hosts and pods. Once all steps have been carried out, there are none left.

use core::net::SocketAddr;
use core::time::Duration;
use std::path::PathBuf;

use raftctl_raft::quorum::majority;
use raftctl_storage::layout::BackupConfig;

use super::differences::{self, Difference, Found};
use super::order::{self, NodeUpdate};
use crate::present::{CurrentMember, PresentState};
use crate::record::FlatSettings;
use crate::spec::{MemberRole, NodeConfig, Spec, WITNESS, duration_text};

/// The description of a cluster, from a cluster file or from options.
#[derive(Clone, Debug)]
pub struct Description {
    pub spec: Spec,
    /// Path of the cluster file, if there is one.
    pub file: Option<PathBuf>,
    /// Whether a new cluster replaces an existing one with this name.
    pub is_fresh: bool,
}

/// The steps in the order of the fields, and the differences that they remove.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Steps {
    /// Whether the existing cluster is deleted.
    pub delete: bool,
    /// Whether the directories, certificates and logs have to be created.
    pub create: bool,
    /// The new path of the cluster file for the record, if the user names another one.
    pub new_path: Option<PathBuf>,
    /// New settings of stopped nodes. They are written before the nodes start, so that these need no restart.
    pub settings_before_start: Vec<NodeUpdate>,
    /// Names of the nodes to start.
    pub start: Vec<String>,
    /// Steps once the nodes run. Those for nodes in `settings_before_start` are complete then.
    pub changes: Vec<Step>,
    pub differences: Vec<Difference>,
    /// Two nodes that would have the same address in the end.
    pub clash: Option<(String, String, SocketAddr)>,
    /// Number of further voters that would have to leave. They run on other machines.
    pub out_of_reach: usize,
    /// Whether the comparison has certainly seen all members.
    pub is_complete: bool,
    /// The present voters.
    voters: Vec<String>,
    /// Whether the cluster has a witness, with which one of two voters can go on without the other.
    has_witness: bool,
    /// Who loses all access.
    locked_out: Vec<String>,
    backup_risk: Option<Risk>,
}

/// A node that will join the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JoiningNode {
    pub name: String,
    pub role: MemberRole,
    /// The member that the node replaces, in a single membership change.
    pub replaces: Option<String>,
    pub config: NodeConfig,
}

/// A step that changes a running cluster. Steps run one after the other, and each can be repeated after an interruption.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::large_enum_variant, reason = "a change has few steps")]
pub enum Step {
    /// Adds a voter with the next free name, and with the settings of the first node.
    Add,
    Promote(String),
    Join(JoiningNode),
    /// Restarts these nodes one after another, with new settings.
    Restart(Vec<NodeUpdate>),
    /// Changes these settings of the whole cluster, through the replicated log.
    Settings(FlatSettings),
    Demote(String),
    Remove(String),
}

/// A consequence of the steps that the user must confirm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Risk {
    Remove(String),
    Replace {
        old: String,
        new: String,
    },
    Demote(String),
    /// Writes wait while these nodes restart.
    Outage(Vec<String>),
    /// These nodes no longer sync their logs.
    UnsafeSync(Vec<String>),
    /// These holders of certificates or passwords can no longer use the cluster.
    LockOut(String),
    EndBackup,
    /// The archive reaches back only this far, and its older objects are deleted.
    ShortenBackup(Duration),
}

impl Risk {
    /// What the continuous backup of a node loses with new settings.
    pub(super) fn of_backup(was: &BackupConfig, is: &BackupConfig) -> Option<Risk> {
        match (&was.to, &is.to) {
            (Some(_), None) => Some(Risk::EndBackup),
            (Some(_), Some(_)) if is.keep < was.keep => Some(Risk::ShortenBackup(is.keep)),
            _ => None,
        }
    }

    /// Whether it comes with the new settings of a node, which a stopped node gets before its start.
    pub(super) fn is_of_node_settings(&self) -> bool {
        matches!(self, Risk::UnsafeSync(_) | Risk::EndBackup | Risk::ShortenBackup(_))
    }

    /// With `purge`, the data of leaving nodes is deleted, too.
    pub fn text(&self, purge: bool) -> String {
        let data = if purge { " and all its data" } else { "" };
        match self {
            Risk::Remove(name) => format!("remove {name}{data}"),
            Risk::Replace { old, new } => format!("remove {old}{data} once {new} has replaced it"),
            Risk::LockOut(clients) => format!("lock out {clients}"),
            Risk::Demote(name) => format!("demote {name} to learner"),
            Risk::Outage(names) => format!("restart {}, while the cluster accepts no writes", names.join(" ")),
            Risk::UnsafeSync(names) => format!("let {} lose acknowledged writes if the machine fails", names.join(" ")),
            Risk::EndBackup => "end the continuous backup, so that no later write can be restored from it".to_owned(),
            Risk::ShortenBackup(keep) => {
                format!("let the continuous backup delete what it needs for moments over {} ago", duration_text(*keep))
            }
        }
    }
}

/// The voters and the failure tolerance after a membership change, or during another step.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Stage {
    pub step: String,
    pub voters: Vec<String>,
    pub quorum: usize,
    /// Number of voters that may fail; null if the cluster accepts no writes.
    pub tolerates: Option<usize>,
}

/// The steps to this number of voters. New nodes run on this machine. Of the present ones, those that joined last leave
/// first.
pub(super) fn scale(wanted: usize, present: &PresentState) -> Steps {
    let is_voter = |one: &&CurrentMember| one.role == Some(MemberRole::Voter) && !one.is_leaving;
    let voters = || present.members.iter().filter(is_voter);
    let count = voters().filter(|one| one.replaces.is_none()).count();
    if count <= wanted {
        // These nodes have joined and have no vote yet, for example because a command was interrupted.
        let unfinished = voters().filter(|one| one.is_pending_voter && one.replaces.is_none());
        let join = |one: &CurrentMember| {
            let (name, role, config) = (one.name.clone(), MemberRole::Voter, one.config.clone()?);
            Some(Step::Join(JoiningNode { name, role, replaces: None, config }))
        };
        let changes = unfinished.filter_map(join).chain(std::iter::repeat_n(Step::Add, wanted - count)).collect();
        return Steps { changes, ..Steps::default() };
    }
    let here = voters().rev().filter(|one| one.config.is_some()).take(count - wanted);
    let changes: Vec<Step> = here.map(|one| Step::Remove(one.name.clone())).collect();
    Steps { out_of_reach: count - wanted - changes.len(), changes, ..Steps::default() }
}

/// The steps that let an existing cluster match an edited description.
pub(super) fn changes(spec: &Spec, present: &PresentState) -> Steps {
    let Found { differences, promoted, demoted, joining, removed, updates, settings, locked_out, backup_risk } =
        differences::find(spec, present);
    let is_voter = |one: &&CurrentMember| one.role != Some(MemberRole::Learner) && !one.is_pending_voter;
    let voters = present.members.iter().filter(is_voter).map(|one| one.name.clone()).collect();
    let ordered = order::order(present, joining, updates, &removed);
    let restarts = ordered.first.iter().chain(&ordered.last).flatten();
    let settings_before_start = order::before_start(present, restarts);
    let changes = promoted.into_iter().map(Step::Promote);
    let changes = changes.chain(ordered.joining.into_iter().map(Step::Join));
    // One of two voters can restart only with a witness that works, and the old one may be dead.
    let gets_witness = settings.get(WITNESS.key).is_some_and(|address| address != "off");
    let mut settings = (!settings.is_empty()).then_some(Step::Settings(settings));
    let changes = changes.chain(settings.take_if(|_| gets_witness));
    let changes = changes.chain(ordered.first.into_iter().map(Step::Restart)).chain(settings);
    let changes = changes.chain(demoted.into_iter().map(Step::Demote)).chain(removed.into_iter().map(Step::Remove));
    let changes = changes.chain(ordered.last.into_iter().map(Step::Restart)).collect();
    let has_witness = present.settings.get(WITNESS.key).is_some_and(|address| address != "off");
    Steps {
        settings_before_start,
        changes,
        differences,
        clash: ordered.clash,
        is_complete: present.is_complete,
        voters,
        has_witness,
        locked_out,
        backup_risk,
        ..Steps::default()
    }
}

impl Steps {
    /// The nodes that will leave the cluster.
    pub fn leaving(&self) -> Vec<String> {
        let leaves = |step: &Step| match step {
            Step::Remove(name) | Step::Join(JoiningNode { replaces: Some(name), .. }) => Some(name.clone()),
            _ => None,
        };
        self.changes.iter().filter_map(leaves).collect()
    }

    /// The steps that are left once the nodes run with the settings that are written before.
    pub fn after_start(&self) -> impl Iterator<Item = &Step> {
        self.changes.iter().filter(|step| !self.is_done_before_start(step))
    }

    fn is_done_before_start(&self, step: &Step) -> bool {
        matches!(step, Step::Restart(updates) if updates.iter().all(|update| self.settings_before_start.contains(update)))
    }

    pub(super) fn joining(&self) -> impl Iterator<Item = &JoiningNode> {
        self.changes.iter().filter_map(|step| if let Step::Join(node) = step { Some(node) } else { None })
    }

    /// The new values of cluster-wide settings.
    pub(super) fn settings(&self) -> impl Iterator<Item = (&String, &String)> {
        self.changes
            .iter()
            .filter_map(|step| if let Step::Settings(values) = step { Some(values) } else { None })
            .flatten()
    }

    /// The new settings of present nodes.
    pub fn updates(&self) -> impl Iterator<Item = &NodeUpdate> {
        self.changes.iter().flat_map(|step| if let Step::Restart(updates) = step { &updates[..] } else { &[] })
    }

    pub(super) fn leave_no_voter(&self) -> bool {
        let mut voters = self.voters.clone();
        self.changes.iter().for_each(|step| step.apply_to(&mut voters));
        voters.is_empty()
    }

    pub(super) fn risks(&self) -> Vec<Risk> {
        let (mut risks, mut voters) = (Vec::new(), self.voters.clone());
        for step in &self.changes {
            match step {
                Step::Remove(name) => risks.push(Risk::Remove(name.clone())),
                // The caller knows why the node is lost, and asks.
                Step::Join(JoiningNode { name, replaces: Some(old), .. }) if old == name => {}
                Step::Join(JoiningNode { name, replaces: Some(old), .. }) => {
                    risks.push(Risk::Replace { old: old.clone(), new: name.clone() });
                }
                Step::Demote(name) => risks.push(Risk::Demote(name.clone())),
                Step::Restart(updates) => {
                    let running = updates.iter().filter(|update| update.is_running);
                    let running: Vec<String> = running.map(|update| update.name.clone()).collect();
                    let can_spare_one = voters.len() > self.needed(voters.len());
                    if !can_spare_one && running.iter().any(|name| voters.contains(name)) {
                        risks.push(Risk::Outage(running));
                    }
                }
                Step::Add | Step::Promote(_) | Step::Join(_) | Step::Settings(_) => {}
            }
            step.apply_to(&mut voters);
        }
        let is_unsafe =
            |one: &&Difference| one.edited && one.key.ends_with("storage.sync") && one.is.as_deref() == Some("none");
        risks.extend(
            self.differences.iter().find(is_unsafe).map(|difference| Risk::UnsafeSync(difference.nodes.clone())),
        );
        risks.extend(self.locked_out.iter().cloned().map(Risk::LockOut));
        risks.extend(self.backup_risk.clone());
        risks
    }

    /// How many voters have to be up, so that the cluster accepts writes.
    fn needed(&self, voters: usize) -> usize {
        if voters == 2 && self.has_witness { 1 } else { majority(voters) }
    }

    /// The stages now and at each step. `lagging`: voters that do not keep up now. They are assumed never to catch
    /// up, unless they are started first.
    pub fn stages(&self, lagging: &[String]) -> Vec<Stage> {
        let mut voters = self.voters.clone();
        let mut lagging = lagging.to_vec();
        let stage = |step: String, voters: &[String], lagging: &[String], away: usize| {
            let quorum = majority(voters.len());
            let count = voters.iter().filter(|name| !lagging.contains(name)).count();
            let tolerates = count.checked_sub(away + self.needed(voters.len()));
            Stage { step, voters: voters.to_vec(), quorum, tolerates }
        };
        let mut stages = vec![stage("now".to_owned(), &voters, &lagging, 0)];
        lagging.retain(|name| !self.start.contains(name));
        for step in &self.changes {
            step.apply_to(&mut voters);
            if let Step::Join(JoiningNode { name, replaces: Some(old), .. }) = step {
                lagging.retain(|one| one != name || one != old);
            }
            let counts = |name: &String| voters.contains(name) && !lagging.contains(name);
            let restarts = |updates: &[NodeUpdate]| updates.iter().any(|one| one.is_running && counts(&one.name));
            let away = matches!(step, Step::Restart(updates) if restarts(updates));
            stages.push(stage(step.text(), &voters, &lagging, usize::from(away)));
        }
        stages
    }
}

impl Step {
    /// Describes the step in a few words.
    pub fn text(&self) -> String {
        match self {
            Step::Add => "add a node, start it, and wait until it is a voter".to_owned(),
            Step::Promote(name) => format!("promote {name} to voter"),
            Step::Join(JoiningNode { name, replaces: Some(old), .. }) if old == name => {
                format!("replace {name} with a new node")
            }
            Step::Join(JoiningNode { name, replaces: Some(old), .. }) => {
                format!("add {name} to replace {old}")
            }
            Step::Join(JoiningNode { name, role: MemberRole::Voter, .. }) => format!("add {name} as a voter"),
            Step::Join(JoiningNode { name, .. }) => format!("add {name} as a learner"),
            Step::Restart(updates) => {
                let names = |is_running| {
                    let selected =
                        updates.iter().filter(move |one| one.is_running == is_running).map(|one| one.name.as_str());
                    selected.collect::<Vec<_>>().join(" ")
                };
                match (names(true), names(false)) {
                    (up, down) if down.is_empty() && !up.contains(' ') => format!("restart {up}"),
                    (up, down) if down.is_empty() => format!("restart {up}, one at a time"),
                    (up, down) if up.is_empty() => format!("start {down} with new settings"),
                    (up, down) => format!("start {down} with new settings, and restart {up}, one at a time"),
                }
            }
            Step::Settings(values) => {
                let keys: Vec<&str> = values.keys().map(String::as_str).collect();
                format!("change {}, without a restart", keys.join(" "))
            }
            Step::Demote(name) => format!("demote {name} to learner"),
            Step::Remove(name) => format!("remove {name}"),
        }
    }

    /// Applies the step to the list of voters.
    fn apply_to(&self, voters: &mut Vec<String>) {
        match self {
            // The name of an added node is not known yet.
            Step::Add
            | Step::Join(JoiningNode { role: MemberRole::Learner, .. })
            | Step::Restart(_)
            | Step::Settings(_) => {}
            Step::Promote(name) => voters.push(name.clone()),
            Step::Join(JoiningNode { name, replaces, .. }) => {
                voters.retain(|voter| Some(voter) != replaces.as_ref());
                voters.push(name.clone());
            }
            Step::Demote(name) | Step::Remove(name) => voters.retain(|voter| voter != name),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::differences::Difference;
    use crate::spec::{NodeSpec, parse};

    const THREE: &str = "[{name: n1, listen: '127.0.0.1:1'}, {name: n2, listen: '127.0.0.1:2'}, {name: n3}]";

    fn spec(nodes: &str, rest: &str) -> Spec {
        parse("file", &format!("cluster: demo\nnodes: {nodes}\n{rest}"), None, &[]).unwrap()
    }

    /// The cluster after `spec` was applied.
    fn cluster(spec: &Spec) -> PresentState {
        let present = |(node, port): (&NodeSpec, u16)| {
            let listen = node.own.listen.unwrap_or_else(|| ([127, 0, 0, 1], port).into());
            let with_port =
                |http: SocketAddr| SocketAddr::new(http.ip(), if http.port() == 0 { port } else { http.port() });
            let http = spec.common.http.map(with_port);
            CurrentMember {
                name: node.name.clone(),
                role: Some(node.role),
                is_running: true,
                config: Some(NodeConfig { listen: Some(listen), http, ..node.own.clone() }),
                ..CurrentMember::default()
            }
        };
        PresentState {
            members: spec.nodes.iter().zip(100..).map(present).collect(),
            is_complete: true,
            ..PresentState::default()
        }
    }

    fn node<'a>(cluster: &'a mut PresentState, name: &str) -> &'a mut CurrentMember {
        cluster.members.iter_mut().find(|one| one.name == name).unwrap()
    }

    /// Compares a description with an existing cluster. `before`: the files that were applied earlier.
    fn compare(before: &[FlatSettings], spec: &Spec, present: &PresentState) -> Steps {
        changes(spec, &PresentState { earlier_files: before.to_vec(), ..present.clone() })
    }

    fn questions(steps: &Steps, purge: bool) -> Vec<String> {
        steps.risks().iter().map(|risk| risk.text(purge)).collect()
    }

    fn texts(before: &[&Spec], now: &Spec, cluster: &PresentState) -> Vec<String> {
        let before: Vec<FlatSettings> = before.iter().map(|spec| spec.facts()).collect();
        compare(&before, now, cluster).changes.iter().map(Step::text).collect()
    }

    /// The keys that differ; those that no user has edited in brackets.
    fn keys(before: &Spec, now: &Spec, cluster: &PresentState) -> Vec<String> {
        let key = |one: Difference| if one.edited { one.key } else { format!("({})", one.key) };
        compare(&[before.facts()], now, cluster).differences.into_iter().map(key).collect()
    }

    #[test]
    fn a_new_default_after_an_upgrade_does_not_count_as_an_edit() {
        let (plain, explicit) = (spec(THREE, ""), spec(THREE, "storage: {snapshot_every: 500000}"));
        let mut older = cluster(&plain);
        older.members.iter_mut().for_each(|one| one.config.as_mut().unwrap().storage.snapshot_every = 100_000);
        let mut before = plain.facts();
        before.insert("storage.snapshot_every".to_owned(), "100000".to_owned());
        assert_eq!(compare(&[before.clone()], &plain, &older).differences, []);
        let edited = compare(&[before], &explicit, &older).differences;
        assert_eq!(
            edited.iter().map(|one| (one.key.as_str(), one.edited)).collect::<Vec<_>>(),
            [("storage.snapshot_every", true)]
        );
        let (larger, mut before) = (spec(THREE, "limits: {max_value_size: 2MiB}"), plain.facts());
        before.insert("limits.max_value_size".to_owned(), "1MiB".to_owned());
        let older = PresentState { settings: before.clone(), ..cluster(&plain) };
        assert_eq!(compare(&[before.clone()], &plain, &older).differences, []);
        assert_eq!(
            compare(&[before], &larger, &older).changes,
            [Step::Settings(FlatSettings::from([("limits.max_value_size".to_owned(), "2MiB".to_owned())]))]
        );
        assert_eq!(
            keys(&explicit, &plain, &cluster(&explicit)),
            ["storage.snapshot_every"],
            "a removed line is an edit"
        );
    }

    #[test]
    fn edits_of_the_file_become_steps() {
        let three = spec(THREE, "");
        let row = |nodes: &str, rest: &str| texts(&[&three], &spec(nodes, rest), &cluster(&three));
        assert_eq!(row(THREE, ""), [""; 0], "nothing was edited");
        let five = THREE.replace("{name: n3}", "{name: n3}, {name: n4}, {name: n5, role: learner}");
        assert_eq!(row(&five, ""), ["add n4 as a voter", "add n5 as a learner"]);
        assert_eq!(row(&THREE.replace(", {name: n3}", ""), ""), ["remove n3"]);
        assert_eq!(row(&THREE.replace("n2", "n7"), ""), ["add n7 to replace n2", "restart n7"]);
        assert_eq!(row(&THREE.replace("name: n3", "name: n3, role: learner"), ""), ["demote n3 to learner"]);
        assert_eq!(row(&THREE.replace(":1'", ":9'"), ""), ["restart n1"]);
        assert_eq!(row(THREE, "http: off"), ["restart n1 n2 n3, one at a time"]);
        assert_eq!(row(THREE, "etcd: 127.0.0.1:0"), ["restart n1 n2 n3, one at a time"]);
        assert_eq!(row(THREE, "storage: {snapshot_every: 50}"), ["restart n1 n2 n3, one at a time"]);
        assert_eq!(row(THREE, "raft: {election_timeout: 2s}"), ["change raft.election_timeout, without a restart"]);
        let swapped = THREE.replace(":1'", ":9'").replace(":2'", ":1'").replace(":9'", ":2'");
        assert_eq!(row(&swapped, ""), ["restart n1", "restart n2", "restart n1"], "one steps aside");
        let learner = spec(&THREE.replace("name: n3", "name: n3, role: learner"), "");
        assert_eq!(texts(&[&learner], &three, &cluster(&learner)), ["promote n3 to voter"]);
    }

    /// Does to values what commands do to directories and processes.
    fn carry_out(steps: &Steps, present: &mut PresentState) {
        for NodeUpdate { name, config, .. } in &steps.settings_before_start {
            node(present, name).config = Some(config.clone());
        }
        present.members.iter_mut().for_each(|member| member.is_running = true);
        for step in &steps.changes {
            match step {
                Step::Promote(name) => node(present, name).role = Some(MemberRole::Voter),
                Step::Demote(name) => node(present, name).role = Some(MemberRole::Learner),
                Step::Remove(name) => present.members.retain(|member| member.name != *name),
                Step::Settings(values) => present.settings.extend(values.clone()),
                Step::Add => panic!("no description leads to this step"),
                Step::Restart(updates) => {
                    updates.iter().for_each(|update| node(present, &update.name).config = Some(update.config.clone()));
                }
                Step::Join(JoiningNode { name, role, replaces, config }) => {
                    present.members.retain(|member| member.name != *name && Some(&member.name) != replaces.as_ref());
                    let listen = config.listen.filter(|address| address.port() != 0);
                    let config = NodeConfig { listen: listen.or("127.0.0.1:99".parse().ok()), ..config.clone() };
                    present.members.push(CurrentMember {
                        name: name.clone(),
                        role: Some(*role),
                        is_running: true,
                        config: Some(config),
                        ..CurrentMember::default()
                    });
                }
            }
        }
    }

    #[test]
    fn no_steps_are_left_once_all_were_carried_out() {
        let swapped = THREE.replace(":1'", ":9'").replace(":2'", ":1'").replace(":9'", ":2'");
        let learner = THREE.replace("name: n3", "name: n3, role: learner");
        let wanted = [
            spec(THREE, ""),
            spec(&THREE.replace("{name: n3}", "{name: n3}, {name: n4}, {name: n5, role: learner}"), ""),
            spec(&THREE.replace("n2", "n7"), "http: off"),
            spec(&THREE.replace(", {name: n3}", ""), "raft: {election_timeout: 2s}"),
            spec(&swapped, "limits: {max_value_size: 2MiB}"),
            spec(&learner, "storage: {sync: none}\netcd: 127.0.0.1:0"),
        ];
        for (from, to) in (0..wanted.len()).flat_map(|from| (0..wanted.len()).map(move |to| (from, to))) {
            for is_stopped in [false, true] {
                let mut present = cluster(&wanted[from]);
                present.members.iter_mut().for_each(|member| member.is_running = !is_stopped);
                let first = compare(&[wanted[from].facts()], &wanted[to], &present);
                assert_eq!((from == to, first.clash.as_ref()), (first.changes.is_empty(), None), "{first:?}");
                carry_out(&first, &mut present);
                let second = compare(&[wanted[to].facts()], &wanted[to], &present);
                let none = Steps { voters: second.voters.clone(), is_complete: true, ..Steps::default() };
                assert_eq!(second, none, "{from} → {to}, stopped: {is_stopped}: {first:?}");
            }
        }
    }

    #[test]
    fn a_cluster_gets_the_wanted_number_of_voters() {
        let four = spec(&THREE.replace("{name: n3}", "{name: n3}, {name: n4}, {name: n5, role: learner}"), "");
        let row = |wanted: usize, change: fn(&mut PresentState)| {
            let mut present = cluster(&four);
            change(&mut present);
            let found = scale(wanted, &present);
            (found.changes.iter().map(Step::text).collect::<Vec<_>>(), found.out_of_reach)
        };
        let expected =
            |texts: &[&str], out_of_reach| (texts.iter().map(|text| (*text).to_owned()).collect(), out_of_reach);
        let add = "add a node, start it, and wait until it is a voter";
        assert_eq!(row(4, |_| {}), expected(&[], 0), "a learner does not count");
        assert_eq!(row(6, |_| {}), expected(&[add, add], 0));
        assert_eq!(row(2, |_| {}), expected(&["remove n4", "remove n3"], 0));
        let is_elsewhere = |present: &mut PresentState| node(present, "n4").config = None;
        assert_eq!(row(2, is_elsewhere), expected(&["remove n3", "remove n2"], 0));
        let most_are_elsewhere = |present: &mut PresentState| {
            present.members.iter_mut().skip(1).for_each(|member| member.config = None);
        };
        assert_eq!(row(2, most_are_elsewhere), expected(&["remove n1"], 1));
        let is_joining = |present: &mut PresentState| node(present, "n4").is_pending_voter = true;
        assert_eq!(row(5, is_joining), expected(&["add n4 as a voter", add], 0), "after an interruption");
        assert_eq!(row(3, is_joining), expected(&["remove n4"], 0));
        // n4 replaces n3, which has no vote in the new configuration.
        let is_replacing = |present: &mut PresentState| {
            node(present, "n4").replaces = Some("n3".to_owned());
            node(present, "n4").is_pending_voter = true;
        };
        assert_eq!(row(3, is_replacing), expected(&[], 0));
        assert_eq!(row(3, |present| node(present, "n3").is_leaving = true), expected(&[], 0));
    }

    #[test]
    fn a_node_that_gets_an_advertised_address_listens_at_its_port() {
        let (three, named) = (spec("3", ""), spec("[{name: n1, advertise: 'a:7'}, {name: n2}, {name: n3}]", ""));
        let found = compare(&[three.facts()], &named, &cluster(&three));
        let [Step::Restart(updates)] = &found.changes[..] else { panic!("{found:?}") };
        assert_eq!((updates.len(), updates[0].config.listen), (1, "127.0.0.1:7".parse().ok()));
        let fixed = spec(&THREE.replace("n1, ", "n1, advertise: 'a:7', "), "");
        let found = compare(&[spec(THREE, "").facts()], &fixed, &cluster(&spec(THREE, "")));
        let [Step::Restart(updates)] = &found.changes[..] else { panic!("{found:?}") };
        assert_eq!(updates[0].config.listen, "127.0.0.1:1".parse().ok(), "a proxy may listen there");
    }

    #[test]
    fn a_difference_names_the_variables_in_its_value() {
        let (before, now) = (spec("1", "http: 127.0.0.1:0"), spec("1", "http: ${RAFTCTL_IS_NOT_SET:-off}"));
        let found = compare(&[before.facts()], &now, &cluster(&before)).differences;
        assert_eq!(found[0].variables, ["RAFTCTL_IS_NOT_SET"]);
        let found = compare(&[before.facts()], &spec("1", "http: off"), &cluster(&before)).differences;
        assert_eq!(found[0].variables, [""; 0]);
    }

    #[test]
    fn changes_made_without_the_file_are_reported_and_stay() {
        let (three, five) = (spec("3", ""), spec("5", ""));
        let scaled = cluster(&five);
        assert_eq!(keys(&three, &three, &scaled), ["(nodes.n4)", "(nodes.n5)"]);
        assert_eq!(texts(&[&three], &three, &scaled), [""; 0]);
        assert_eq!(keys(&three, &five, &scaled), [""; 0], "the file describes the cluster now");
        assert_eq!(texts(&[&three], &spec("3", "http: off"), &scaled), ["restart n1 n2 n3, one at a time"]);
        assert_eq!(
            keys(&five, &five, &cluster(&three)),
            ["(nodes.n4)", "(nodes.n5)"],
            "n4 and n5 were removed without the file"
        );

        let mut moved = cluster(&three);
        node(&mut moved, "n2").config.as_mut().unwrap().http = None;
        assert_eq!(keys(&three, &three, &moved), ["(http)"]);
        let mut older = three.facts();
        older.remove("http");
        assert_eq!(compare(&[older], &three, &moved).differences, [], "it was made before there was HTTP");
        let mut opened = cluster(&three);
        node(&mut opened, "n2").config.as_mut().unwrap().etcd = "127.0.0.1:2379".parse().ok();
        assert_eq!(keys(&three, &three, &opened), ["(etcd)"], "by `node --etcd`");
        assert_eq!(keys(&three, &spec("3", "etcd: 127.0.0.1:0"), &opened), ["etcd"]);
        let unknown = compare(&[FlatSettings::new()], &three, &moved);
        assert_eq!(
            unknown,
            Steps { voters: unknown.voters.clone(), is_complete: true, ..Steps::default() },
            "it has joined elsewhere"
        );
    }

    #[test]
    fn an_interrupted_change_can_be_continued_and_undone() {
        let (three, five) = (spec("3", ""), spec("5", ""));
        let mut halfway = cluster(&spec("4", ""));
        node(&mut halfway, "n4").is_pending_voter = true;
        assert_eq!(texts(&[&three, &five], &five, &halfway), ["add n4 as a voter", "add n5 as a voter"]);
        assert_eq!(texts(&[&three, &five], &three, &halfway), ["remove n4"]);

        let silent = spec("3", "http: off");
        let mut halfway = cluster(&three);
        node(&mut halfway, "n1").config.as_mut().unwrap().http = None;
        assert_eq!(texts(&[&three, &silent], &silent, &halfway), ["restart n2 n3, one at a time"]);
        assert_eq!(texts(&[&three, &silent], &three, &halfway), ["restart n1"]);

        let slow = spec("3", "raft: {election_timeout: 2s}");
        let mut halfway = cluster(&three);
        let change = ["change raft.election_timeout, without a restart"];
        assert_eq!(texts(&[&three, &slow], &three, &halfway), change, "no member says whether it has the new value");
        halfway.settings = three.facts();
        assert_eq!(texts(&[&three, &slow], &three, &halfway), [""; 0]);

        let swapped = spec("[{name: n1}, {name: n5}, {name: n3}]", "");
        let mut halfway = cluster(&three);
        let newcomer = CurrentMember { name: "n5".to_owned(), is_pending_voter: true, ..halfway.members[1].clone() };
        halfway.members.push(CurrentMember { replaces: Some("n2".to_owned()), ..newcomer });
        assert_eq!(texts(&[&three, &swapped], &swapped, &halfway), ["add n5 to replace n2"]);
    }

    #[test]
    fn a_node_that_joins_from_another_machine_is_left_alone() {
        let (three, four) = (spec("3", ""), spec("4", ""));
        let mut joining = cluster(&four);
        let newcomer = node(&mut joining, "n4");
        (newcomer.is_pending_voter, newcomer.config) = (true, None);
        assert_eq!(keys(&three, &three, &joining), ["(nodes.n4)"], "the file does not list it yet");
        assert_eq!(keys(&three, &four, &joining), [""; 0]);
        assert_eq!(texts(&[&three], &four, &joining), [""; 0]);

        let swapped = spec("[{name: n1}, {name: n4}, {name: n3}]", "");
        node(&mut joining, "n4").replaces = Some("n2".to_owned());
        assert_eq!(texts(&[&three], &swapped, &joining), [""; 0], "n2 leaves once n4 has caught up");
    }

    #[test]
    fn running_nodes_need_a_restart_and_stopped_ones_are_changed_before_their_start() {
        let (three, silent) = (spec(THREE, ""), spec(THREE, "http: off"));
        let mut partly = cluster(&three);
        node(&mut partly, "n2").is_running = false;
        let found = compare(&[three.facts()], &silent, &partly);
        assert_eq!(found.settings_before_start.iter().map(|one| one.name.as_str()).collect::<Vec<_>>(), ["n2"]);
        let swapped = THREE.replace(":1'", ":9'").replace(":2'", ":1'").replace(":9'", ":2'");
        let swapped = compare(&[three.facts()], &spec(&swapped, ""), &partly);
        assert_eq!(swapped.settings_before_start, [], "n1 runs, and has the port");
        partly.members.iter_mut().for_each(|one| one.is_running = false);
        let found = compare(&[three.facts()], &silent, &partly);
        assert_eq!(found.settings_before_start.len(), 3);
        assert_eq!(questions(&found, false), [""; 0]);
    }

    #[test]
    fn the_user_confirms_removals_and_pauses_of_writes_and_sees_the_failure_tolerance_of_each_step() {
        let (five, three) = (spec("5", ""), spec("3", "http: off"));
        let found = compare(&[five.facts()], &three, &cluster(&five));
        assert_eq!(questions(&found, true), ["remove n4 and all its data", "remove n5 and all its data"]);
        let left: Vec<_> = found.stages(&[]).iter().map(|one| (one.voters.len(), one.quorum, one.tolerates)).collect();
        assert_eq!(left, [(5, 3, Some(2)), (5, 3, Some(1)), (4, 3, Some(1)), (3, 2, Some(1))]);
        let with_silent =
            |name: &str| found.stages(&[name.to_owned()]).iter().map(|one| one.tolerates).collect::<Vec<_>>();
        assert_eq!(with_silent("n5"), [Some(1), Some(0), Some(0), Some(1)], "n5 is removed last");
        assert_eq!(with_silent("n1"), [Some(1), Some(0), Some(0), Some(0)]);
        let started = Steps { start: vec!["n1".to_owned()], ..found.clone() }.stages(&["n1".to_owned()]);
        assert_eq!(started.iter().map(|one| one.tolerates).collect::<Vec<_>>(), [Some(1); 4]);

        let (one, other) = (spec("1", ""), spec("1", "storage: {sync: none}"));
        let found = compare(&[one.facts()], &other, &cluster(&one));
        assert_eq!(
            questions(&found, false).len(),
            2,
            "one question is about the pause of writes, the other one about lost writes"
        );
        assert_eq!(found.stages(&[])[1].tolerates, None);

        let two = spec("2", "");
        let found = compare(&[two.facts()], &spec("2", "http: off"), &cluster(&two));
        let tolerated = |steps: &Steps| steps.stages(&[]).iter().map(|one| one.tolerates).collect::<Vec<_>>();
        assert_eq!(tolerated(&found), [Some(0), None]);
        assert_eq!(tolerated(&Steps { has_witness: true, ..found }), [Some(1), Some(0)]);
    }

    #[test]
    fn the_user_confirms_a_file_that_ends_or_shortens_the_backup() {
        let keeping = |keep: &str| spec("3", &format!("backup: {{to: /store, encrypt: false, keep: {keep}}}"));
        let risks = |before: &Spec, now: &Spec| compare(&[before.facts()], now, &cluster(before)).risks();
        let (week, without) = (keeping("7d"), spec("3", ""));
        assert_eq!(risks(&week, &without), [Risk::EndBackup]);
        assert_eq!(risks(&week, &spec("3", "backup: {to: off}")), [Risk::EndBackup]);
        assert_eq!(risks(&week, &keeping("1h")), [Risk::ShortenBackup(Duration::from_hours(1))]);
        assert_eq!(risks(&week, &keeping("30d")), []);
        assert_eq!(risks(&without, &keeping("1h")), []);
    }

    #[test]
    fn a_port_that_another_node_uses_is_found_before_the_change() {
        let three = spec("3", "");
        let taken = spec("[{name: n1}, {name: n2}]", "");
        let mut scaled = cluster(&three);
        let held = "127.0.0.1:50".parse().unwrap();
        node(&mut scaled, "n3").config.as_mut().unwrap().listen = Some(held);
        let wanted = spec("[{name: n1, listen: '127.0.0.1:50'}, {name: n2}]", "");
        let clash = compare(&[taken.facts()], &wanted, &scaled).clash;
        assert_eq!(clash, Some(("n1".to_owned(), "n3".to_owned(), held)));
        let shared = compare(&[three.facts()], &spec("3", "http: 127.0.0.1:60"), &cluster(&three));
        assert!(shared.clash.is_some(), "one port serves one node");
    }
}
