//! Makes a cluster on hosts match its file.

use raftctl_raft::{NodeId, with_predecessor_name_restored};

use super::action::{Action, Condition, NewNode, Origin, Outage, Start};
use super::comparison::{compare, with_program_directories, written_config};
use super::finding::{Question, Refusal, Warning};
use super::hosts::{Hosts, Leader, NoLeader};
use super::order::{self, NodeUpdate};
use super::readiness::{self, PlannedNode};
use super::site::{Node, Service, Site, routes};
use super::steps::{JoiningNode, Risk, Step, Steps};
use super::{FileGoal, Plan, addresses, creation, has_created, old_nodes, releases};
use crate::host_record::AppliedFiles;
use crate::spec::{NodeConfig, OF_NODE, Spec};

/// Needs an answer from every host that `Hosts::require_all` asks for.
pub(super) fn plan(goal: &FileGoal, hosts: &Hosts, done: &[Action]) -> Result<Plan, Refusal> {
    let spec = with_program_directories(&goal.description.spec, hosts);
    // A command decides once whether it creates a cluster, even if the hosts lose their nodes meanwhile.
    let has_begun = done.iter().any(|action| !matches!(action, Action::Stage(_) | Action::Observe));
    if has_begun {
        return apply(&spec, goal.purge, hosts, done);
    }
    // Clients may have written to the new cluster since, so a repeated `--fresh` must not delete it.
    let (files, exists) = (hosts.files(), hosts.cluster_id().is_some());
    let is_resumed =
        exists && files.is_creating && files.restored.as_ref() == goal.backup.as_ref().map(|backup| &backup.digest);
    if !is_resumed && (goal.description.is_fresh || !exists) {
        return creation::plan(goal, &spec, hosts, done);
    }
    if !is_resumed && goal.backup.is_some() {
        return Err(Refusal::BackupForExisting);
    }
    let mut plan = apply(&spec, goal.purge, hosts, done)?;
    if goal.description.is_fresh || goal.backup.is_some() {
        plan.warnings.push(Warning::CreationResumed);
    }
    Ok(plan)
}

/// The comparison of an existing cluster with its file.
struct Change<'a> {
    hosts: &'a Hosts,
    spec: &'a Spec,
    steps: &'a Steps,
    /// The note about applied files once this one has begun.
    begun: AppliedFiles,
    purge: bool,
    done: &'a [Action],
}

/// Plans the change of an existing cluster.
pub(super) fn apply(spec: &Spec, purge: bool, hosts: &Hosts, done: &[Action]) -> Result<Plan, Refusal> {
    hosts.cluster_id().ok_or(Refusal::NoCluster)?;
    if let Some((name, after)) = without_abandoned_newcomer(hosts) {
        let mut plan = apply(spec, purge, &after, done)?;
        if hosts.listed().all(|site| site.route.node != name) {
            plan.ask(Question::Change(Risk::Remove(name.clone())));
        }
        plan.actions.splice(..0, [Action::change(&Step::Remove(name), &[], false), Action::Observe]);
        return Ok(plan);
    }
    let files = hosts.files();
    let (mut steps, lost) = compare(hosts, &files, spec)?;
    reorder(&mut steps.changes, hosts, files.is_creating);
    if files.is_creating {
        // The differences of a cluster that is being created are all that its file says.
        steps.differences.retain(|difference| !difference.edited || !has_created(done));
    }
    let begun = files.begun(&spec.facts());
    let mut change = Change { hosts, spec, steps: &steps, begun, purge, done };
    let mut plan = Plan::default();
    for name in &lost {
        plan.ask(Question::ReplaceLost(hosts.site(name)?.route.clone()));
    }
    plan.questions.extend(addresses::moves(hosts, spec));
    plan.questions.extend(steps.risks().into_iter().map(Question::Change));
    match &hosts.leader {
        Ok(leader) => {
            change.begun = change.begun.with_witness(&leader.settings);
            change.with_leader(&mut plan, leader)?;
        }
        Err(NoLeader::NoAccess) => return Err(Refusal::NoLeader(NoLeader::NoAccess)),
        Err(_) => change.without_leader(&mut plan)?,
    }
    let needs_service = |(site, node): &(&Site, &Node)| {
        node.service == Service::Unmanaged || node.service == Service::Changed && site.route.is_listed
    };
    plan.services = routes(hosts.nodes().filter(needs_service).map(|(site, _)| site));
    plan.remarks.extend(remarks(hosts, files.is_creating));
    plan.steps = steps;
    plan.warn_of_drift();
    Ok(plan)
}

/// Finds a learner that was to replace a member, and is not on its host in the file. Returns its name, and the hosts
/// after its removal. The old member then has its name again, so the file may keep it or replace it anew.
fn without_abandoned_newcomer(hosts: &Hosts) -> Option<(String, Hosts)> {
    let config = hosts.config()?;
    let is_abandoned = |id: &NodeId| {
        let name = config.name_of(*id);
        match hosts.listed().find(|site| site.route.node == name) {
            Some(site) => site.node().is_none_or(|node| node.id != *id),
            None => hosts.files().hosts().any(|(listed, _)| listed == name),
        }
    };
    let id = config.rising.iter().filter(|next| next.replaces.is_some()).map(|next| next.id).find(is_abandoned)?;
    let (name, mut after) = (config.name_of(id), hosts.clone());
    let next = &mut after.leader.as_mut().ok()?.config;
    *next = with_predecessor_name_restored(config, id);
    next.members.retain(|member| member.id != id);
    next.learners.retain(|learner| *learner != id);
    next.rising.retain(|promotion| promotion.id != id);
    Some((name, after))
}

fn reorder(changes: &mut [Step], hosts: &Hosts, is_creating: bool) {
    let Some(config) = hosts.config() else { return };
    let is_up = |id| {
        hosts.keeping_up.contains(&config.name_of(id))
            || hosts.nodes().any(|(site, node)| node.id == id && (site.is_running() || site.route.is_listed))
    };
    let is_down = |name: &str| config.member_named(name).is_some_and(|member| !is_up(member.id));
    order::for_majority(changes, is_down);
    if is_creating && config.voters.iter().all(|id| is_up(*id)) {
        // A corrected file may repair the program of the first node, without which no other one can join.
        changes.sort_by_key(|step| !matches!(step, Step::Restart(_)));
    }
}

impl Change<'_> {
    /// Starts all nodes, also those that will leave. The cluster may need them for a majority.
    fn without_leader(&self, plan: &mut Plan) -> Result<(), Refusal> {
        let hosts = self.hosts;
        let writes_settings = !self.steps.settings_before_start.is_empty();
        if writes_settings {
            self.check_hosts(plan, Vec::new())?;
            plan.push(hosts.save_files(self.begun.clone(), |_| true));
        }
        let is_tried = |site: &Site| self.done.iter().flat_map(Action::starts).any(|start| start.route == site.route);
        let stopped = hosts.nodes().map(|(site, _)| site).filter(|site| !site.is_running() && !is_tried(site));
        let starts: Vec<Start> = stopped.map(|site| self.start(site)).collect();
        let running = hosts.sites.iter().filter(|site| site.is_running()).count();
        if starts.is_empty() && running == 0 {
            return Err(Refusal::NoLeader(NoLeader::NoNodeRuns));
        }
        plan.push(if starts.is_empty() {
            Action::Await(Condition::Leader { running })
        } else {
            Action::TryStart(starts)
        });
        plan.push(Action::Observe);

        // Nothing in the forecast keeps the nodes from starting.
        let mut forecast = Plan::default();
        self.changes(&mut forecast)?;
        self.retire_unlisted(&mut forecast, |_| true);
        plan.actions.append(&mut forecast.actions);
        plan.questions.append(&mut forecast.questions);
        let is_due = |question: &Question| {
            writes_settings && matches!(question, Question::Change(Risk::UnsafeSync(_)) | Question::Move { .. })
        };
        (plan.questions, plan.later_questions) = std::mem::take(&mut plan.questions).into_iter().partition(is_due);
        plan.unknowns.push(Warning::NotCompared);
        plan.unknowns.append(&mut forecast.warnings);
        Ok(())
    }

    fn with_leader(&self, plan: &mut Plan, leader: &Leader) -> Result<(), Refusal> {
        let (hosts, steps) = (self.hosts, self.steps);
        self.refuse_overridden()?;
        let mut new_nodes = Vec::new();
        for node in steps.joining() {
            let site = hosts.site(&node.name)?;
            if !site.is_member(Some(&leader.config)) {
                // All binaries are in place before the first change.
                releases::for_new_node(plan, hosts, site, self.done)?;
                new_nodes.push(PlannedNode { site, config: resolved(plan, site, &node.config), is_new: true });
            }
        }
        // The creation has checked the same nodes.
        if !has_created(self.done) {
            self.check_hosts(plan, new_nodes)?;
        }
        old_nodes::disable(plan, hosts);
        let starts = steps.start.iter().map(|name| Ok(self.start(hosts.site(name)?)));
        let starts = starts.collect::<Result<Vec<_>, Refusal>>()?;
        if !starts.is_empty() || !steps.changes.is_empty() {
            plan.push(hosts.save_files(self.begun.clone(), |_| true));
            // Only outdated records may lead to these hosts, and the changes delete those records.
            let own_id = hosts.cluster_id().map(|id| id.to_string());
            self.retire_unlisted(plan, |site| match site.any_node() {
                Some(_) => !site.is_member(Some(&leader.config)),
                None => site.record.as_ref().is_some_and(|record| record.cluster_id != own_id),
            });
            plan.push(Action::Start(starts));
            if !steps.start.is_empty() && !steps.changes.is_empty() {
                plan.push(Action::Await(Condition::Heard(steps.start.clone())));
            }
            self.changes(plan)?;
            // A service is removed only once the leader has confirmed that its node has left.
            plan.push(Action::Observe);
        }
        self.retire_unlisted(plan, |_| true);
        plan.push(Action::SaveContext);
        old_nodes::await_end_of_warning(plan, self.done);
        let finished = old_nodes::without_disabled(hosts, self.begun.finished(&self.spec.facts()));
        let finish = hosts.save_files(finished, |site| site.route.is_listed);
        let mut last = [finish, Action::Await(Condition::Healthy)];
        if self.begun.is_creating && self.begun.is_recovered {
            // `recover` continues only a recovery that is not finished.
            last.reverse();
        }
        last.into_iter().for_each(|action| plan.push(action));
        Ok(())
    }

    /// A node that needs a second start for the same settings has not taken them.
    fn refuse_overridden(&self) -> Result<(), Refusal> {
        let given = || self.done.iter().flat_map(Action::starts).filter(|start| start.config.is_some());
        let is_overridden =
            |update: &&NodeUpdate| update.is_running && given().any(|start| start.route.node == update.name);
        self.steps.updates().find(is_overridden).map_or(Ok(()), |update| Err(Refusal::Overridden(update.name.clone())))
    }

    fn check_hosts<'a>(&'a self, plan: &mut Plan, mut planned: Vec<PlannedNode<'a>>) -> Result<(), Refusal> {
        for update in self.steps.updates() {
            planned.push(PlannedNode {
                site: self.hosts.site(&update.name)?,
                config: update.config.clone(),
                is_new: false,
            });
        }
        let staying: Vec<&Site> = self.hosts.listed().filter(|site| site.is_member(self.hosts.config())).collect();
        readiness::check(plan, self.hosts, self.spec, &planned, Some(&staying));
        Ok(())
    }

    /// The start of a stopped node, with its new settings.
    fn start(&self, site: &Site) -> Start {
        let is_own = |update: &&NodeUpdate| site.route.is_listed && update.name == site.route.node;
        let update = self.steps.settings_before_start.iter().find(is_own);
        Start {
            config: update.map(|update| written_config(&self.begun, site, &update.config)),
            ..Start::of(&site.route)
        }
    }

    fn changes(&self, plan: &mut Plan) -> Result<(), Refusal> {
        let leaving = self.steps.leaving();
        for step in &self.steps.changes {
            match step {
                Step::Join(node) => self.join(plan, node, &leaving)?,
                Step::Restart(updates) => {
                    let mut starts = Vec::new();
                    for update in updates.iter().filter(|update| !self.steps.settings_before_start.contains(update)) {
                        let site = self.hosts.site(&update.name)?;
                        let config = Some(written_config(&self.begun, site, &update.config));
                        starts.push(Start { config, ..Start::of(&site.route) });
                    }
                    let is_agreed =
                        plan.questions.iter().any(|asked| matches!(asked, Question::Change(Risk::Outage(_))));
                    plan.push(Action::Roll {
                        starts,
                        outage: if is_agreed { Outage::IfUnavoidable } else { Outage::Never },
                    });
                }
                _ => plan.push(Action::change(step, &leaving, false)),
            }
        }
        Ok(())
    }

    fn join(&self, plan: &mut Plan, node: &JoiningNode, leaving: &[String]) -> Result<(), Refusal> {
        let (hosts, config) = (self.hosts, self.hosts.config());
        let site = hosts.site(&node.name)?;
        let id_of = |name: &String| Some(config?.member_named(name)?.id);
        let (replaces, is_resumed) = (node.replaces.as_ref().and_then(id_of), site.is_member(config));
        if !is_resumed {
            // This member has no data: it is a learner on a wiped host, or its joining was interrupted.
            if id_of(&node.name).is_some_and(|id| Some(id) != replaces) {
                plan.push(Action::change(&Step::Remove(node.name.clone()), leaving, false));
            }
            // The cluster removes the old member as soon as the new one has caught up.
            let predecessor =
                hosts.nodes().map(|(site, _)| site).find(|site| site.node().map(|old| old.id) == replaces);
            if let Some(program) = node.config.program.as_deref().filter(|_| predecessor.is_some_and(Site::is_running))
            {
                plan.push(Action::TryPrograms(vec![(site.route.clone(), program.clone())]));
            }
            let new = NewNode {
                route: site.route.clone(),
                data_dir: site.data_dir(&hosts.cluster),
                config: resolved(plan, site, &node.config),
                release: releases::for_new_node(plan, hosts, site, self.done)?,
                files: self.begun.clone(),
                origin: Origin::Join { node: Box::new(node.clone()), replaces },
            };
            let model = predecessor.or(hosts.nodes().map(|(site, _)| site).next()).filter(|_| !self.begun.is_creating);
            plan.warnings.extend(model.and_then(|model| lost_settings(&node.name, &new.config, model)));
            ask_about_host(plan, hosts, site);
            self.retire(plan, site);
            plan.push(Action::Create(Box::new(new)));
            plan.push(Action::Start(vec![Start::of(&site.route)]));
        }
        plan.push(Action::Await(Condition::Joined { node: Box::new(node.clone()), replaces, is_resumed }));
        Ok(())
    }

    /// `--purge` spares the nodes of a replaced cluster. They may have the only copy of writes that a recovery has lost.
    fn retire(&self, plan: &mut Plan, site: &Site) {
        let id = site.record.as_ref().and_then(|record| record.cluster_id.as_ref());
        plan.retire([site], self.purge && id.is_none_or(|id| !self.begun.replaced.contains(id)));
    }

    /// Removes the services of former members from the hosts that the file no longer lists.
    fn retire_unlisted(&self, plan: &mut Plan, is_due: impl Fn(&Site) -> bool) {
        let leaving = self.steps.leaving();
        let stays = |site: &Site| {
            let member = self.hosts.config().zip(site.node()).and_then(|(config, node)| config.member(node.id));
            let is_replaced = |name: &String| self.steps.joining().any(|node| node.name == *name);
            member.is_some_and(|member| !leaving.contains(&member.name) && !is_replaced(&member.name))
        };
        let former =
            self.hosts.answering().filter(|site| !site.route.is_listed && site.record.is_some() && !stays(site));
        // A retired node keeps its directory, so it is found again.
        let is_retired = |site: &Site| {
            self.done
                .iter()
                .chain(&plan.actions)
                .any(|action| matches!(action, Action::Retire { routes, .. } if routes.contains(&site.route)))
        };
        // The order in which hosts are found changes during a run.
        let mut former: Vec<&Site> = former.filter(|site| is_due(site) && !is_retired(site)).collect();
        former.sort_by_key(|site| &site.route.destination);
        for site in former {
            self.retire(plan, site);
            plan.push(Action::Clean(routes([site])));
        }
    }
}

/// The settings of a new node. Without an address, the plan is refused, but can still be shown.
fn resolved(plan: &mut Plan, site: &Site, wanted: &NodeConfig) -> NodeConfig {
    addresses::resolve(site, wanted).unwrap_or_else(|refusal| {
        plan.refuse(Some(refusal));
        wanted.clone()
    })
}

/// Asks about what a host's past means for its new node.
pub(super) fn ask_about_host(plan: &mut Plan, hosts: &Hosts, site: &Site) {
    if let Some(directory) = site.inherited_directory(&hosts.cluster) {
        plan.ask(Question::InheritedDirectory(site.route.clone(), directory));
    }
    let Some(former) = site.any_node().filter(|node| Some(node.cluster_id) == hosts.cluster_id()) else { return };
    if former.ca_made_s.is_some() && hosts.nodes().any(|(_, node)| node.ca_made_s > former.ca_made_s) {
        plan.ask(Question::Readmit(site.route.clone()));
    }
}

/// The settings of a present node that a new one will lack, because the file does not have them.
pub(super) fn lost_settings(name: &str, new: &NodeConfig, model: &Site) -> Option<Warning> {
    let (old, usual) = (&model.node()?.config, NodeConfig::default());
    let lost =
        OF_NODE.iter().filter(|setting| !setting.matches(old, &usual) && setting.text(new) == setting.text(&usual));
    let settings: crate::record::FlatSettings =
        lost.map(|setting| (setting.key.to_owned(), setting.text(old))).collect();
    (!settings.is_empty()).then(|| Warning::SettingsLost {
        node: name.to_owned(),
        model: model.route.clone(),
        settings,
    })
}

/// What stays as it is, although the user may expect otherwise.
fn remarks(hosts: &Hosts, is_creating: bool) -> Vec<Warning> {
    let left = if is_creating { Warning::MayReturn } else { Warning::HostKept };
    let mut remarks: Vec<Warning> = hosts.silent().map(|site| left(site.route.clone())).collect();
    remarks.extend(old_nodes::warn_if_unwatched(hosts));
    let mut outside = Vec::new();
    for (site, node) in hosts.nodes().filter(|(site, _)| site.route.is_listed) {
        let route = || site.route.clone();
        remarks.extend(site.host.is_data_in_memory.then(|| Warning::DataInMemory(route())));
        remarks.extend(addresses::is_etcd_unreachable(&node.config).then(|| Warning::EtcdUnreachable(route())));
        remarks.extend(node.runs_another_binary().then(|| Warning::RunsAnotherBinary(route())));
        outside.extend(node.process.iter().filter(|process| process.is_outside_service).map(|_| node.name.clone()));
    }
    remarks.extend((!outside.is_empty()).then_some(Warning::OutsideService(outside)));
    let other_binary = || releases::with_other_binary(hosts).map(Warning::BinaryKept);
    remarks.extend(releases::remark(hosts).or_else(other_binary));
    remarks
}
