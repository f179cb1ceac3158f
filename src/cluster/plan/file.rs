//! Makes a cluster match its file.

use std::path::PathBuf;

use raftctl_raft::{ENTRY_VERSION_OF_DECLARATIONS, NodeId, with_predecessor_name_restored};

use super::action::{Action, Change, Check, Condition, SiteAction, Start, WorkstationAction};
use super::changes::{Changes, reorder, resolved};
use super::comparison::{compare, may_hide_differences, present_state, with_program_directories};
use super::finding::{Question, Refusal, Warning};
use super::observed::{Leader, NoLeader, Observed};
use super::order::NodeUpdate;
use super::readiness::{self, PlannedNode, Readiness};
use super::site::{Node, Service, Site, routes};
use super::steps::{Risk, Step, Steps};
use super::{FileGoal, Plan, addresses, counted, creation, damaged, has_created, has_waited, old_nodes, releases};
use crate::declared;
use crate::spec::Spec;

/// Needs an answer from every host that `Observed::require_all` asks for.
pub(super) fn plan(goal: &FileGoal, observed: &Observed, done: &[Action]) -> Result<Plan, Refusal> {
    let observed = &observed.with_room_for(goal.description.spec.nodes.iter().map(|node| &node.name));
    let spec = with_program_directories(&goal.description.spec, observed);
    // A command decides once whether it creates a cluster, even if the hosts lose their nodes meanwhile.
    let has_begun = done.iter().any(|action| !matches!(action, Action::Site(SiteAction::Stage(_)) | Action::Observe));
    if has_begun {
        return apply(&spec, goal.purge, observed, done);
    }
    // Clients may have written to the new cluster since, so a repeated `--fresh` must not delete it.
    let files = observed.files();
    let has_same_backup = files.restored.as_ref() == goal.backup.as_ref().map(|backup| &backup.digest);
    // The address of an archive leads to the new cluster as soon as that has uploaded its first snapshot.
    let is_own_backup = files.restored.is_some()
        && goal.backup.as_ref().is_some_and(|backup| Some(backup.cluster_id) == observed.cluster_id());
    let is_resumed = observed.has_cluster() && files.is_creating && (has_same_backup || is_own_backup);
    if !is_resumed && (goal.description.is_fresh || !observed.has_cluster()) {
        return creation::plan(goal, &spec, observed, done);
    }
    if !is_resumed && goal.backup.is_some() {
        return Err(Refusal::BackupForExisting);
    }
    let new_path = new_path(goal, observed)?;
    let mut plan = apply(&spec, goal.purge, observed, done)?;
    if new_path.is_some() && plan.actions.contains(&Action::Observe) {
        // A change that fails halfway already belongs to the new file.
        plan.actions.insert(0, WorkstationAction::SaveContext.into());
    }
    plan.steps.new_path = new_path;
    if goal.description.is_fresh || goal.backup.is_some() {
        plan.warnings.push(Warning::CreationResumed);
    }
    Ok(plan)
}

/// The path of the file, if a local cluster has recorded another one. A cluster without a file accepts its first one.
fn new_path(goal: &FileGoal, observed: &Observed) -> Result<Option<PathBuf>, Refusal> {
    let Some((directory, given)) = observed.directory.as_ref().zip(goal.description.file.as_ref()) else {
        return Ok(None);
    };
    match &directory.file {
        Some(known) if known == given => Ok(None),
        Some(known) if !goal.adopts => Err(Refusal::OtherFile { known: known.clone(), given: given.clone() }),
        _ => Ok(Some(given.clone())),
    }
}

/// Plans the change of an existing cluster.
pub(super) fn apply(spec: &Spec, purge: bool, observed: &Observed, done: &[Action]) -> Result<Plan, Refusal> {
    if !observed.has_cluster() {
        return Err(Refusal::NoCluster);
    }
    let spec = &counted::named(spec, &present_state(observed, &observed.files(), None));
    let observed = &*observed.with_room_for(spec.nodes.iter().map(|node| &node.name));
    if let Some((name, after)) = without_abandoned_newcomer(observed) {
        let mut plan = apply(spec, purge, &after, done)?;
        if !observed.policy().file_places_members || observed.listed().all(|site| site.route.node != name) {
            plan.ask(Question::Change(Risk::Remove(name.clone())));
        }
        plan.actions.splice(..0, [Change::Remove(name).into(), Action::Observe]);
        return Ok(plan);
    }
    let has_wrong_state = observed.damaged.iter().any(|node| node.is_running);
    // The order also depends on the damaged nodes that leave without a successor.
    let with_all_damaged = observed;
    let observed = &*damaged::replaceable(observed, spec, done);
    let policy = observed.policy();
    let files = observed.files();
    let (mut steps, lost) = compare(observed, &files, spec)?;
    if !policy.has_services && has_waited(done) {
        // A process that is still down has failed to start.
        steps.start.clear();
        steps.settings_before_start.clear();
    }
    damaged::keep_choices(&mut steps, observed);
    reorder(&mut steps, with_all_damaged, files.is_creating);
    if files.is_creating {
        // The differences of a cluster that is being created are all that its file says.
        steps.differences.retain(|difference| !difference.edited || !has_created(done));
    }
    let begun = damaged::as_edits(&files, observed, spec).begun(&spec.facts());
    let mut changes = Changes { observed, steps: &steps, begun, purge, done };
    let mut plan = Plan::default();
    plan.checks.extend(policy.shares_machine.then(|| Check::Sites(Readiness::default())));
    for name in &lost {
        plan.ask(Question::ReplaceLost(observed.site(name)?.route.clone()));
    }
    changes.ask_about_damage(&mut plan)?;
    plan.questions.extend(addresses::moves(observed, spec));
    plan.questions.extend(steps.risks().into_iter().map(Question::Change));
    plan.refuse(refuse_clients(observed, &steps, done));
    // The voters in the file may have left through other commands, and only an edit brings a node back.
    plan.refuse((observed.config().is_some() && steps.leave_no_voter()).then_some(Refusal::NoVoterStays));
    match &observed.leader {
        _ if !policy.has_services && !has_waited(done) => changes.start_processes(&mut plan, spec, has_wrong_state)?,
        Ok(leader) => {
            if policy.has_services {
                changes.begun = changes.begun.with_witness(&leader.settings);
                changes.prepare_services(&mut plan, spec)?;
            }
            changes.with_leader(&mut plan, spec, leader)?;
        }
        Err(NoLeader::NoAccess) => return Err(Refusal::NoLeader(NoLeader::NoAccess)),
        Err(_) => changes.start_services(&mut plan, spec)?,
    }
    let needs_service = |(site, node): &(&Site, &Node)| {
        node.service == Service::Unmanaged || node.service == Service::Changed && site.route.is_listed
    };
    plan.services = routes(observed.nodes().filter(needs_service).map(|(site, _)| site));
    if policy.has_services {
        plan.remarks.extend(remarks(observed, files.is_creating));
    }
    plan.steps = steps;
    plan.warn_of_drift();
    Ok(plan)
}

/// Refuses declared clients that a member would ignore. A local node starts with the binary of this command, so the
/// entry version may still rise then, and the change itself is refused if it does not.
fn refuse_clients(observed: &Observed, steps: &Steps, done: &[Action]) -> Option<Refusal> {
    let version = observed.config()?.entry_version;
    let may_rise = !observed.policy().has_services && (!steps.start.is_empty() || has_waited(done));
    let declares = steps.settings().any(|(key, _)| declared::is_key(key));
    (declares && version < ENTRY_VERSION_OF_DECLARATIONS && !may_rise).then_some(Refusal::ClientsNeedUpgrade(version))
}

/// Finds a learner that was to replace a member, and is not on its host in the file. Returns its name, and the hosts
/// after its removal. The old member then has its name again, so the file may keep it or replace it anew.
fn without_abandoned_newcomer(hosts: &Observed) -> Option<(String, Observed)> {
    let config = hosts.config()?;
    let is_abandoned = |id: &NodeId| {
        if !hosts.policy().file_places_members {
            let old = config.promotion_of(*id).and_then(|promotion| promotion.replaces);
            return hosts.silent_newcomers.contains(id) && old.is_some_and(|old| hosts.is_damaged(old));
        }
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

impl Changes<'_> {
    fn ask_about_damage(&self, plan: &mut Plan) -> Result<(), Refusal> {
        let observed = self.observed;
        plan.refuse(damaged::refuse_last_copy(observed));
        // The other local nodes start in any case, also if nobody is there to agree.
        let is_due = observed.policy().has_services || has_waited(self.done);
        let questions = if is_due { &mut plan.questions } else { &mut plan.later_questions };
        for node in &observed.damaged {
            let route = observed.site(&node.name)?.route.clone();
            questions.push(Question::ReplaceDamaged { route, cause: node.cause.clone() });
        }
        Ok(())
    }

    /// Starts the stopped nodes of a cluster without services. The result of each start is known at once.
    /// `has_wrong_state`: a running node asks for its replacement, which needs a leader.
    fn start_processes(&self, plan: &mut Plan, spec: &Spec, has_wrong_state: bool) -> Result<(), Refusal> {
        let observed = self.observed;
        let writes_settings = !self.steps.settings_before_start.is_empty();
        let needs_leader = !observed.policy().starts_without_leader
            || self.steps.after_start().next().is_some()
            || has_wrong_state
            || may_hide_differences(spec, observed);
        if writes_settings {
            plan.push(observed.save_files(self.begun.clone(), |_| true));
        }
        if !needs_leader {
            plan.push(WorkstationAction::SaveContext);
        }
        // The cluster may need a leaving node for its majority, but that node may also leave because it no longer starts.
        let leaving = self.steps.leaving();
        let is_needed = |site: &&Site| site.is_startable() && !leaving.contains(&site.route.node);
        let stopped = observed.nodes().map(|(site, _)| site).filter(|site| !site.is_running());
        let stopped = stopped.filter(|site| observed.damaged_named(&site.route.node).is_none());
        let (needed, others): (Vec<&Site>, Vec<&Site>) = stopped.partition(is_needed);
        // A damaged node gets its new settings all the same, for the time when it is repaired.
        let others = others.into_iter().filter(|site| site.is_startable() || self.start(site).config.is_some());
        plan.push(SiteAction::Start(needed.into_iter().map(|site| self.start(site)).collect()));
        plan.push(SiteAction::TryStart(others.map(|site| self.start(site)).collect()));
        if !needs_leader {
            plan.push(observed.save_files(self.begun.finished(&spec.facts()), |_| true));
            return Ok(());
        }
        plan.push(Action::Await(Condition::Writable));
        self.add_some(plan, |step| self.is_begun_replacement(step))?;
        plan.push(Action::Observe);
        plan.unknowns.extend(observed.leader.is_err().then_some(Warning::NotCompared));
        self.add_some(plan, |step| !self.is_begun_replacement(step))
    }

    /// The cluster completes such a step by itself once the new node runs. The next plan would then not retire the old one.
    fn is_begun_replacement(&self, step: &Step) -> bool {
        let (Step::Join(node), Some(_)) = (step, self.observed.config()) else { return false };
        node.replaces.is_some() && self.observed.site(&node.name).is_ok_and(|site| self.observed.keeps_member(site))
    }

    /// Starts all services of a cluster without a leader, also those that will leave. It may need them for a majority.
    fn start_services(&self, plan: &mut Plan, spec: &Spec) -> Result<(), Refusal> {
        let hosts = self.observed;
        let is_tried = |site: &Site| self.done.iter().flat_map(Action::starts).any(|start| start.route == site.route);
        // These nodes have lost their addresses while they ran, so waiting for a rolling restart would never end.
        let is_cut_off =
            |(update, site): &(&NodeUpdate, &Site)| !is_tried(site) && addresses::is_cut_off_until(hosts, update);
        let updated = self.steps.updates().filter_map(|update| Some((update, hosts.site(&update.name).ok()?)));
        let moved: Vec<Start> =
            updated.filter(is_cut_off).map(|(update, site)| self.start_with(site, &update.config)).collect();
        let writes_settings = !self.steps.settings_before_start.is_empty() || !moved.is_empty();
        if writes_settings {
            self.check_hosts(plan, spec, Vec::new())?;
            plan.push(hosts.save_files(self.begun.clone(), |_| true));
        }
        let stopped = hosts.nodes().map(|(site, _)| site).filter(|site| !site.is_running() && !is_tried(site));
        let starts: Vec<Start> = stopped.map(|site| self.start(site)).chain(moved).collect();
        let running = hosts.sites.iter().filter(|site| site.is_running()).count();
        if starts.is_empty() && running == 0 {
            return Err(Refusal::NoLeader(NoLeader::NoNodeRuns));
        }
        if starts.is_empty() {
            plan.push(Action::Await(Condition::Leader { running }));
        }
        plan.push(SiteAction::TryStart(starts));
        plan.push(Action::Observe);

        // Nothing in the forecast keeps the nodes from starting.
        let mut forecast = Plan::default();
        self.add_to(&mut forecast)?;
        self.retire_unlisted(&mut forecast, |_| true);
        plan.actions.append(&mut forecast.actions);
        plan.questions.append(&mut forecast.questions);
        let is_due = |question: &Question| match question {
            Question::Change(risk) => writes_settings && risk.is_of_node_settings(),
            _ => writes_settings && matches!(question, Question::Move { .. }),
        };
        (plan.questions, plan.later_questions) = std::mem::take(&mut plan.questions).into_iter().partition(is_due);
        plan.unknowns.push(Warning::NotCompared);
        plan.unknowns.append(&mut forecast.warnings);
        Ok(())
    }

    /// Checks the hosts, and puts all binaries in place before the first change.
    fn prepare_services(&self, plan: &mut Plan, spec: &Spec) -> Result<(), Refusal> {
        self.refuse_overridden()?;
        let mut new_nodes = Vec::new();
        for node in self.steps.joining() {
            let site = self.observed.site(&node.name)?;
            if !self.observed.keeps_member(site) {
                releases::for_new_node(plan, self.observed, site, self.done)?;
                new_nodes.push(PlannedNode { site, config: resolved(plan, site, &node.config), is_new: true });
            }
        }
        // The creation has checked the same nodes.
        if has_created(self.done) { Ok(()) } else { self.check_hosts(plan, spec, new_nodes) }
    }

    fn with_leader(&self, plan: &mut Plan, spec: &Spec, leader: &Leader) -> Result<(), Refusal> {
        let observed = self.observed;
        let steps = self.steps;
        let has_services = observed.policy().has_services;
        old_nodes::disable(plan, observed);
        let starts = steps.start.iter().map(|name| Ok(self.start(observed.site(name)?)));
        let starts = starts.collect::<Result<Vec<_>, Refusal>>()?;
        if !starts.is_empty() || !steps.changes.is_empty() {
            plan.push(observed.save_files(self.begun.clone(), |_| true));
            // Only outdated records may lead to these hosts, and the changes delete those records.
            let own_id = observed.cluster_id().map(|id| id.to_string());
            self.retire_unlisted(plan, |site| match site.any_node() {
                Some(_) => !site.is_member(Some(&leader.config)),
                None => site.record.as_ref().is_some_and(|record| record.cluster_id != own_id),
            });
            plan.push(SiteAction::Start(starts));
            if !steps.start.is_empty() && !steps.changes.is_empty() {
                plan.push(Action::Await(Condition::Heard(steps.start.clone())));
            }
            self.add_to(plan)?;
            // A service is removed only once the leader has confirmed that its node has left.
            plan.actions.extend(has_services.then_some(Action::Observe));
        }
        self.retire_unlisted(plan, |_| true);
        plan.push(WorkstationAction::SaveContext);
        old_nodes::await_end_of_warning(plan, self.done);
        let finished = old_nodes::without_disabled(observed, self.begun.finished(&spec.facts()));
        let mut last = vec![observed.save_files(finished, |site| site.route.is_listed)];
        last.extend(has_services.then_some(Action::Await(Condition::Healthy)));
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

    fn check_hosts<'a>(
        &'a self,
        plan: &mut Plan,
        spec: &Spec,
        mut planned: Vec<PlannedNode<'a>>,
    ) -> Result<(), Refusal> {
        for update in self.steps.updates() {
            planned.push(PlannedNode {
                site: self.observed.site(&update.name)?,
                config: update.config.clone(),
                is_new: false,
            });
        }
        let staying: Vec<&Site> =
            self.observed.listed().filter(|site| site.is_member(self.observed.config())).collect();
        readiness::check(plan, self.observed, spec, &planned, Some(&staying));
        Ok(())
    }

    /// The start of a stopped node, with its new settings.
    fn start(&self, site: &Site) -> Start {
        let is_own = |update: &&NodeUpdate| site.route.is_listed && update.name == site.route.node;
        let update = self.steps.settings_before_start.iter().rfind(is_own);
        update.map_or_else(|| Start::of(&site.route), |update| self.start_with(site, &update.config))
    }

    /// Removes the services of former members from the hosts that the file no longer lists.
    fn retire_unlisted(&self, plan: &mut Plan, is_due: impl Fn(&Site) -> bool) {
        let leaving = self.steps.leaving();
        let stays = |site: &Site| {
            let member = self.observed.config().zip(site.node()).and_then(|(config, node)| config.member(node.id));
            let is_replaced = |name: &String| self.steps.joining().any(|node| node.name == *name);
            member.is_some_and(|member| !leaving.contains(&member.name) && !is_replaced(&member.name))
        };
        let former =
            self.observed.answering().filter(|site| !site.route.is_listed && site.record.is_some() && !stays(site));
        // A retired node keeps its directory, so it is found again.
        let is_retired = |site: &Site| {
            self.done
                .iter()
                .chain(&plan.actions)
                .any(|action| matches!(action, Action::Site(SiteAction::Retire { routes, .. }) if routes.contains(&site.route)))
        };
        // The order in which hosts are found changes during a run.
        let mut former: Vec<&Site> = former.filter(|site| is_due(site) && !is_retired(site)).collect();
        former.sort_by_key(|site| &site.route.destination);
        for site in former {
            self.retire(plan, site);
            plan.push(SiteAction::Clean(routes([site])));
        }
    }
}

/// What stays as it is, although the user may expect otherwise.
fn remarks(hosts: &Observed, is_creating: bool) -> Vec<Warning> {
    let left = if is_creating { Warning::MayReturn } else { Warning::HostKept };
    let mut remarks: Vec<Warning> = hosts.silent().map(|site| left(site.route.clone())).collect();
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
