//! This machine as a backend of the loop. `raftctl_cluster` does the work, and this adds the terminal.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use raftctl_cluster::carry_out::write;
use raftctl_cluster::drive::{Backend, Driver, Event, Halt, Round};
use raftctl_cluster::failures::unusable;
use raftctl_cluster::inventory::Placement;
use raftctl_cluster::local::linked_directories;
use raftctl_cluster::local_sites::{self, record_failure};
use raftctl_cluster::lost::LostNode;
use raftctl_cluster::operator::Operator;
use raftctl_cluster::order::NodeUpdate;
use raftctl_cluster::plan::action::ReplacementCheck;
use raftctl_cluster::plan::action::{Action, Check, Condition, NewNode, Origin, SiteAction, Start, WorkstationAction};
use raftctl_cluster::plan::comparison::needs_stored_config;
use raftctl_cluster::plan::finding::{Question, Refusal};
use raftctl_cluster::plan::site::Route;
use raftctl_cluster::plan::witness::{NamedWitness, WitnessContents};
use raftctl_cluster::plan::{Goal, Needs, Observed};
use raftctl_cluster::replacing::evidence::OldNodes;
use raftctl_cluster::steps::{Risk, Step};
use raftctl_cluster::work_error::WorkError;
use raftctl_cluster::{applied, keep_running, make, newcomers, process};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_recovery::archives::check_store;
use raftctl_recovery::replacer::{Replacer, read_handover};

use super::check::{check, check_backup_survives, not_for_this_cluster};
use super::create::{create, describe_backup};
use super::observation::{add_members, add_remains};
use super::request::Request;
use super::supervision::Supervision;
use crate::Context;
use crate::connection::{leadership, old_witness};
use crate::local::clusters::archive::mark_archive;
use crate::local::clusters::findings::{Findings, difference, general_refusal, general_warning};
use crate::local::clusters::{self, ClusterOperator, context_of, deletion, losses, read_record, work_failure};
use crate::processes::interrupt::Interrupt;
use crate::targets::new_cluster::creation_failure;
use crate::targets::selection::{self, LocalCluster, LocalNode};
use crate::terminal::confirm::confirm_all;
use crate::terminal::plan::Line;
use crate::terminal::progress::Progress;

pub(super) struct ThisMachine<'a> {
    context: &'a Context,
    cluster: &'a LocalCluster,
    goal: Goal,
    /// What `cluster up` needs to create the cluster.
    request: Option<&'a Request>,
    supervision: Option<&'a Supervision<'a>>,
    pub yes: bool,
    /// Whether the command changes nothing, and so has time to read the logs of a stopped cluster.
    pub only_looks: bool,
    /// The cluster's name in a question.
    pub title: String,
    is_interrupted: Box<dyn Fn() -> bool + 'a>,
    has_planned: Cell<bool>,
    /// The last observation, for the words of questions and steps.
    observed: RefCell<Observed>,
    /// The damaged nodes in that observation.
    pub lost: RefCell<Vec<LostNode>>,
    /// The nodes that did not stop in time.
    pub killed: RefCell<Vec<String>>,
    /// A rolling restart skips the nodes that are no longer members.
    pub restarted: RefCell<Vec<String>>,
    pub findings: Findings,
}

impl<'a> ThisMachine<'a> {
    pub fn new(context: &'a Context, cluster: &'a LocalCluster, goal: Goal) -> ThisMachine<'a> {
        ThisMachine {
            context,
            cluster,
            goal,
            request: None,
            supervision: None,
            yes: false,
            only_looks: false,
            title: cluster.name.clone(),
            is_interrupted: Box::new(|| false),
            has_planned: Cell::new(false),
            observed: RefCell::new(Observed::new(&cluster.name, Placement::Local)),
            lost: RefCell::default(),
            killed: RefCell::default(),
            restarted: RefCell::default(),
            findings: Findings::default(),
        }
    }

    /// The backend of `cluster up`.
    pub fn of_request(context: &'a Context, request: &'a Request) -> ThisMachine<'a> {
        ThisMachine {
            request: Some(request),
            yes: request.arguments.yes,
            only_looks: request.arguments.dry_run,
            ..ThisMachine::new(context, &request.cluster, request.goal())
        }
    }

    /// The same backend, for a run that begins with this round.
    pub fn under(self, supervision: &'a Supervision<'a>, round: &Round) -> ThisMachine<'a> {
        ThisMachine {
            supervision: Some(supervision),
            is_interrupted: Box::new(|| supervision.is_interrupted()),
            observed: RefCell::new(round.observed.clone()),
            ..self
        }
    }

    /// From now on, Ctrl-C lets the present action end first.
    pub fn catch_interrupts(&mut self) -> Result<(), Failure> {
        let interrupt = Interrupt::listen()?;
        self.is_interrupted = Box::new(move || interrupt.is_over());
        Ok(())
    }

    /// `work` names the operation in errors.
    pub fn reach(&self, work: &str) -> Result<Round, Failure> {
        Driver::new(self.goal.clone()).reach(self).map_err(|halt| self.failure(halt, work))
    }

    pub fn failure(&self, halt: Halt, work: &str) -> Failure {
        match halt {
            Halt::Refused(refusal) => self.refusal(&refusal),
            Halt::Hindered(failure) => *failure,
            Halt::RolledBack { cause, .. } => self.failure(*cause, work),
            Halt::Failed { error, .. } => match *error {
                WorkError::NotWritable(report) => Failure::new(
                    Code::NoEffect,
                    format!("{} is not writable, so nothing was changed", self.cluster.name),
                )
                .cause(report.problems.first().map_or("there is no leader", |problem| &problem.message))
                .fix((raftctl("status").with("--wait writable"), ", then try again")),
                other => work_failure(self.context, work, other),
            },
        }
    }

    fn refusal(&self, refusal: &Refusal) -> Failure {
        // Another command has removed the node since this one chose it.
        if let Refusal::UnknownNode(name) | Refusal::NoNode(Route { node: name, .. }) = refusal
            && let Err(failure) = selection::node_named(self.cluster, name)
        {
            return failure;
        }
        let of_request = self.request.and_then(|request| not_for_this_cluster(request, refusal));
        of_request.unwrap_or_else(|| general_refusal(&self.cluster.name, refusal))
    }

    pub fn questions(&self, questions: &[Question]) -> Result<Vec<Line>, Failure> {
        let mut lines = Vec::new();
        for question in questions {
            match question {
                Question::Change(risk @ (Risk::Remove(name) | Risk::Replace { old: name, .. }))
                    if self.goal.purges() =>
                {
                    let mut nodes = selection::nodes_with_removed(self.cluster)?;
                    nodes.retain(|node| node.name == *name);
                    lines.push(Line::deletion(risk.text(true)));
                    let linked = linked_directories(&nodes).into_iter();
                    lines.extend(
                        linked.map(|(_, place)| {
                            Line::deletion(format!("delete {}, the data of {name}", place.display()))
                        }),
                    );
                }
                Question::Change(risk) => lines.push(Line::plain(risk.text(false))),
                Question::DeleteContext => lines.push(Line::deletion(deletion(self.cluster))),
                Question::Restore(found) => {
                    let backup = self.request.and_then(|request| request.backup.as_ref()).map(describe_backup);
                    let backup = backup.as_deref().unwrap_or("the backup");
                    lines.push(Line::plain(losses::restore(backup, found, &self.observed.borrow().remains)));
                }
                Question::CloseWitness { address, findings } => {
                    lines.push(Line::plain(losses::close_witness(address, findings)));
                }
                Question::LeaveWitnessOpen { address, cause } => {
                    lines.push(Line::plain(losses::leave_witness_open(address, cause)));
                }
                // A question without words cannot be confirmed.
                _ => return Err(self.refusal(&Refusal::WrongPlacement)),
            }
        }
        Ok(lines)
    }

    fn nodes<'r>(&self, routes: impl IntoIterator<Item = &'r Route>) -> Vec<LocalNode> {
        routes.into_iter().map(|route| self.cluster.node(&route.node)).collect()
    }

    fn local_operator(&self) -> ClusterOperator<'_> {
        ClusterOperator::new(self.context, self.cluster, &*self.is_interrupted)
    }

    /// Writes any new settings of stopped nodes, and returns the nodes.
    fn configure(&self, starts: &[Start]) -> Result<Vec<LocalNode>, WorkError> {
        let nodes = self.nodes(starts.iter().map(|start| &start.route));
        for (node, start) in nodes.iter().zip(starts) {
            start.config.iter().try_for_each(|config| write(node, config))?;
        }
        Ok(nodes)
    }

    fn start(&self, nodes: &[LocalNode]) -> Result<(), Failure> {
        let in_foreground =
            self.supervision.and_then(|supervision| supervision.start_in_foreground(nodes, &self.findings));
        in_foreground.unwrap_or_else(|| clusters::start(self.context, &self.cluster.directory, nodes))
    }

    fn try_start(&self, starts: &[Start]) -> Result<(), WorkError> {
        for (node, start) in self.configure(starts)?.into_iter().zip(starts) {
            // The command ends with a report about the damaged nodes, and only those get new settings here.
            if let (Err(failure), None) = (self.start(&[node]), &start.config) {
                self.context.printer.warning(format_args!("{}, which is being removed", failure.what));
            }
        }
        Ok(())
    }

    fn stop(&self, nodes: &[LocalNode]) -> Result<(), Failure> {
        let stopped = clusters::stop(self.context, nodes)?;
        let killed = stopped.into_iter().filter_map(|(name, was_killed)| was_killed.then_some(name));
        self.killed.borrow_mut().extend(killed);
        Ok(())
    }

    fn restart(&self, starts: &[Start]) -> Result<(), WorkError> {
        let mut running = self.nodes(starts.iter().map(|start| &start.route));
        running.retain(|node| process::is_held(&node.directory));
        if !running.is_empty() {
            self.stop(&running)?;
        }
        self.start(&self.configure(starts)?)?;
        self.restarted.borrow_mut().extend(starts.iter().map(|start| start.route.node.clone()));
        Ok(())
    }

    fn create(&self, new: &NewNode) -> Result<(), WorkError> {
        let Origin::Join { node, .. } = &new.origin else {
            let request = self.request.expect("only `cluster up` creates a cluster");
            let verdict = request.replacer.decide_again(self.context, None)?;
            self.findings.add_verdict(self.context, &verdict);
            return Ok(create(self.context, request, &verdict.takeover)?);
        };
        let operator = self.local_operator();
        newcomers::create(&operator, node, self.goal.purges(), &|applicant| operator.admit(applicant))
    }

    fn retire(&self, routes: &[Route], purge: bool) -> Result<(), Failure> {
        // A member on another machine has no directory here.
        let mut nodes = selection::nodes_with_removed(self.cluster)?;
        nodes.retain(|node| routes.iter().any(|route| route.node == node.name));
        nodes.iter().try_for_each(|node| clusters::retire(self.context, node, purge))
    }

    fn check_replacement(&self, replacer: &Replacer, wanted: ReplacementCheck, round: &Round) -> Result<(), Failure> {
        let remains = &round.observed.remains;
        let handovers = replacer.read_handovers(&remains.logs, |log| read_handover(&log.directory));
        let verdict = replacer.decide(self.context, OldNodes::of_plan(wanted, remains, handovers), None)?;
        self.findings.add_verdict(self.context, &verdict);
        Ok(())
    }

    /// Records the path of the cluster file.
    fn save_path(&self) -> Result<(), Failure> {
        let directory = &self.cluster.directory;
        let Some(path) = self.goal.description().and_then(|description| description.file.as_ref()) else {
            return Ok(());
        };
        let Some(mut record) = read_record(directory)?.filter(|record| record.file.as_ref() != Some(path)) else {
            return Ok(());
        };
        record.file = Some(path.clone());
        make::write_record(directory, &record).map_err(|error| creation_failure(&self.cluster.name, &error))
    }

    /// The step that an action begins.
    fn step(&self, action: &Action) -> Option<Step> {
        let is_down = |name: &str| {
            self.observed.borrow().site(name).is_ok_and(|site| site.node().is_some() && !site.is_running())
        };
        let update = |start: &Start| {
            let name = start.route.node.clone();
            Some(NodeUpdate { is_running: !is_down(&name), name, config: start.config.clone()? })
        };
        match action {
            Action::Change { change, .. } => Some(change.step()),
            Action::Roll { starts, .. } => starts.iter().map(update).collect::<Option<_>>().map(Step::Restart),
            Action::Await(Condition::Joined { node, is_resumed: true, .. }) => Some(Step::Join((**node).clone())),
            _ => match &action.new_node()?.origin {
                Origin::Join { node, .. } => Some(Step::Join((**node).clone())),
                Origin::Empty | Origin::Backup => None,
            },
        }
    }
}

impl Backend for ThisMachine<'_> {
    fn placement(&self) -> Placement {
        Placement::Local
    }

    fn observe(&self, needs: Needs) -> Result<Observed, Failure> {
        let (mut observed, lost) = local_sites::observe(self.cluster, &self.goal, needs)?;
        if needs.logs {
            let has_archive = self.goal.description().is_some_and(|one| one.spec.common.backup.to.is_some());
            if has_archive || self.request.is_some_and(|request| request.backup.is_some()) {
                add_remains(self.context, self.cluster, &mut observed);
            }
        } else if let Some(patience) = needs.leader.filter(|_| observed.has_cluster()) {
            let spec = self.goal.description().map(|description| &description.spec);
            let reads_logs = self.only_looks || spec.is_some_and(|spec| needs_stored_config(spec, &observed));
            add_members(self.context, self.cluster, patience, reads_logs, &mut observed)?;
        }
        self.lost.replace(lost);
        self.observed.replace(observed.clone());
        Ok(observed)
    }

    fn check(&self, wanted: &Check, round: &Round) -> Result<(), Failure> {
        let Some(description) = self.goal.description() else { return Err(self.refusal(&Refusal::WrongPlacement)) };
        match wanted {
            Check::Sites(_) => check(self.cluster, description, round),
            Check::BackupSurvives => self.request.map_or(Ok(()), check_backup_survives),
            Check::Store { continues, .. } => {
                let record = if *continues { read_record(&self.cluster.directory)? } else { None };
                let folder = record.map(|record| format!("{}-{}", record.cluster, record.cluster_id));
                check_store(&description.spec.backup(), folder)
            }
            Check::Replacement(wanted) => {
                let of_diff = Replacer::of_file(&self.cluster.name, Some(&description.spec), false);
                self.check_replacement(self.request.map_or(&of_diff, |request| &request.replacer), *wanted, round)
            }
            Check::BackupFile { .. } => Err(self.refusal(&Refusal::WrongPlacement)),
        }
    }

    fn begin(&self, action: &Action) -> Result<(), Failure> {
        if let Some(supervision) = self.supervision {
            supervision.begin(action)?;
        }
        if let Some(step) = self.step(action).filter(|_| self.goal.description().is_some()) {
            self.context.printer.note(format_args!("{}: {}", self.cluster.name, step.text()));
        }
        Ok(())
    }

    fn act(&self, action: &SiteAction) -> Result<(), WorkError> {
        let directory = &self.cluster.directory;
        match action {
            SiteAction::Start(starts) => self.start(&self.configure(starts)?)?,
            SiteAction::TryStart(starts) => self.try_start(starts)?,
            SiteAction::Restart(starts) => self.restart(starts)?,
            SiteAction::Stop(routes) => self.stop(&self.nodes(routes))?,
            SiteAction::StopAll(_) => {
                // The mark for `cluster up --all` goes first, so that the cluster stays down after an interruption.
                keep_running::forget(directory).map_err(|error| unusable(directory, &error))?;
                clusters::stop_cluster(self.context, self.cluster)?;
            }
            SiteAction::MarkArchive(_) => mark_archive(self.context, self.cluster)?,
            SiteAction::Create(new) => self.create(new)?,
            SiteAction::SaveFiles { files, .. } => {
                applied::save(directory, files).map_err(|error| record_failure(&error))?;
            }
            SiteAction::Retire { routes, purge } => self.retire(routes, *purge)?,
            // Local nodes use the binary, the programs and the files of this command, so nothing is copied or tried.
            SiteAction::Stage(_)
            | SiteAction::CopyRelease { .. }
            | SiteAction::Clean(_)
            | SiteAction::TryPrograms(_)
            | SiteAction::TryBackup { .. }
            | SiteAction::DeliverSecrets(_) => {}
            SiteAction::SaveReleases(_)
            | SiteAction::NoteSuccessor { .. }
            | SiteAction::Disable(_)
            | SiteAction::SaveSurvivor { .. }
            | SiteAction::SaveOldData { .. } => return Err(self.refusal(&Refusal::WrongPlacement).into()),
        }
        Ok(())
    }

    fn act_on_workstation(&self, action: WorkstationAction) -> Result<(), Failure> {
        match action {
            WorkstationAction::SaveContext => {
                if self.goal.purges() {
                    clusters::print_kept_data(self.context, self.cluster)?;
                }
                self.save_path()
            }
            WorkstationAction::DeleteContext => clusters::purge(self.context, self.cluster),
            WorkstationAction::SaveBackup => Err(self.refusal(&Refusal::WrongPlacement)),
        }
    }

    fn read_witness(&self, witness: &NamedWitness) -> Result<(Route, WitnessContents), String> {
        old_witness::read(witness)
    }

    fn close_witness(&self, _: &Route, witness: &NamedWitness) -> Result<(), String> {
        old_witness::close(witness)
    }

    fn operator(&self) -> Result<Box<dyn Operator + '_>, Failure> {
        Ok(Box::new(self.local_operator()))
    }

    fn knows_leader(&self, timeout: Duration) -> Result<bool, Failure> {
        Ok(leadership::find(&context_of(self.context, self.cluster), Some(timeout))?.is_some())
    }

    fn is_interrupted(&self) -> bool {
        (self.is_interrupted)()
    }

    fn confirm(&self, questions: &[Question]) -> Result<(), Failure> {
        if self.yes {
            self.findings.add_confirmed(self.context, questions);
        }
        confirm_all(self.context, self.yes, &self.title, &self.questions(questions)?)
    }

    fn show_progress(&self, action_count: usize) -> Box<dyn Fn()> {
        // Nodes in the foreground write to the same terminal.
        if self.request.is_some_and(|request| !request.arguments.detach) {
            return Box::new(|| {});
        }
        let progress = Progress::of_steps(self.context, &self.cluster.name, action_count);
        Box::new(move || progress.advance(1))
    }

    fn report(&self, event: Event<'_>) {
        match event {
            Event::Planned(plan) if self.request.is_some() && !self.has_planned.replace(true) => {
                let edits = plan.steps.differences.iter().filter(|found| found.edited);
                edits.for_each(|edit| self.findings.note_once(self.context, difference(edit)));
            }
            Event::Warning(warning) => {
                general_warning(warning).into_iter().for_each(|found| self.findings.add(self.context, found));
            }
            _ => {}
        }
    }
}
