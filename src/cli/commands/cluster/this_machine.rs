//! This machine as the loop of `cluster::drive` needs it. `src/cluster` does the work, and this adds the terminal.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use raftctl_cluster::carry_out::write;
use raftctl_cluster::drive::{Driver, Event, Halt, Machines, Round};
use raftctl_cluster::failures::unusable;
use raftctl_cluster::local::linked_directories;
use raftctl_cluster::operator::Operator;
use raftctl_cluster::plan::action::{Action, Check};
use raftctl_cluster::plan::finding::Question;
use raftctl_cluster::plan::remains::Remains;
use raftctl_cluster::plan::site::Route;
use raftctl_cluster::plan::witness::{NamedWitness, WitnessContents};
use raftctl_cluster::plan::{Goal, Needs, Observed, Patience};
use raftctl_cluster::present::{NodesHere, PresentState};
use raftctl_cluster::steps::{DesiredState, Risk};
use raftctl_cluster::work_error::WorkError;
use raftctl_cluster::{applied, keep_running, make, process};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};

use super::check::check;
use super::create::{create, describe_backup};
use super::desired_state::Request;
use super::present_state::{StateSource, add_remains, present_state, record_failure};
use crate::Context;
use crate::connection::{archives, leadership, old_witness};
use crate::local::clusters::findings::{Findings, difference, general_refusal, general_warning};
use crate::local::clusters::losses::{self, ArchiveEnd};
use crate::local::clusters::{self, ClusterOperator, context_of, deletion, is_refusal, read_record, work_failure};
use crate::processes::interrupt::Interrupt;
use crate::targets::new_cluster::creation_failure;
use crate::targets::selection::{self, LocalCluster, LocalNode};
use crate::terminal::confirm::confirm_all;
use crate::terminal::plan::{Finding, Line};

/// What a command has to observe.
pub(super) enum Scope {
    /// Whether these nodes run, or can start.
    Nodes(Vec<LocalNode>),
    /// Whether these nodes run. The caller has found that all of them can start.
    Startable(Vec<LocalNode>),
    /// All that a comparison with this state needs. Until the plan has waited for a leader, it comes from this source.
    Cluster(DesiredState, StateSource),
}

pub(super) struct ThisMachine<'a> {
    context: &'a Context,
    cluster: &'a LocalCluster,
    scope: Scope,
    /// What `cluster up` needs to create the cluster.
    pub request: Option<&'a Request>,
    pub yes: bool,
    pub purge: bool,
    /// The cluster's name in a question.
    pub title: String,
    is_interrupted: Box<dyn Fn() -> bool>,
    is_created: Cell<bool>,
    /// The logs that a backup was compared with, for the question before the restore.
    remains: RefCell<Remains>,
    /// The nodes that did not stop in time.
    pub killed: RefCell<Vec<String>>,
    pub findings: Findings,
}

/// The state that a round has observed on this machine.
pub(super) fn present(round: &Round) -> &PresentState {
    match &round.observed {
        Observed::ThisMachine(present) => present,
        Observed::Hosts(_) => unreachable!("this machine observes no hosts"),
    }
}

impl<'a> ThisMachine<'a> {
    pub fn new(context: &'a Context, cluster: &'a LocalCluster, scope: Scope) -> ThisMachine<'a> {
        ThisMachine {
            context,
            cluster,
            scope,
            request: None,
            yes: false,
            purge: false,
            title: cluster.name.clone(),
            is_interrupted: Box::new(|| false),
            is_created: Cell::new(false),
            remains: RefCell::default(),
            killed: RefCell::default(),
            findings: Findings::default(),
        }
    }

    /// From now on, Ctrl-C lets the present action end first.
    pub fn catch_interrupts(&mut self) -> Result<(), Failure> {
        let interrupt = Interrupt::listen()?;
        self.is_interrupted = Box::new(move || interrupt.is_over());
        Ok(())
    }

    /// `work` names the operation in errors.
    pub fn reach(&self, goal: Goal, work: &str) -> Result<Round, Failure> {
        Driver::new(goal).reach(self).map_err(|halt| self.failure(halt, work))
    }

    pub fn failure(&self, halt: Halt<Failure>, work: &str) -> Failure {
        match halt {
            Halt::Refused(refusal) => general_refusal(&self.cluster.name, &refusal),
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

    pub fn questions(&self, questions: &[Question]) -> Result<Vec<Line>, Failure> {
        let mut lines = Vec::new();
        for question in questions {
            match question {
                Question::Change(risk @ (Risk::Remove(name) | Risk::Replace { old: name, .. })) if self.purge => {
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
                Question::DeleteHere => lines.push(Line::deletion(deletion(self.cluster))),
                Question::Restore(found) => {
                    let backup = self.request.and_then(|request| request.backup.as_ref()).map(describe_backup);
                    let backup = backup.as_deref().unwrap_or("the backup");
                    lines.push(Line::plain(losses::restore(backup, found, &self.remains.borrow())));
                }
                Question::CloseWitness { address, findings } => {
                    lines.push(Line::plain(losses::close_witness(address, findings)));
                }
                Question::LeaveWitnessOpen { address, cause } => {
                    lines.push(Line::plain(losses::leave_witness_open(address, cause)));
                }
                _ => unreachable!("{question:?} is only for hosts"),
            }
        }
        Ok(lines)
    }

    fn nodes<'n>(&self, names: impl Iterator<Item = &'n String>) -> Vec<LocalNode> {
        let folder = self.cluster.directory.join("nodes");
        names.map(|name| LocalNode { name: name.clone(), directory: folder.join(name) }).collect()
    }

    fn act_here(&self, action: &Action) -> Result<(), Failure> {
        let (context, cluster, directory) = (self.context, self.cluster, &self.cluster.directory);
        let started = self.nodes(action.starts().iter().map(|start| &start.route.node));
        match action {
            Action::Start(_) => clusters::start(context, directory, &started)?,
            Action::TryStart(_) => {
                for failure in started.chunks(1).filter_map(|node| clusters::start(context, directory, node).err()) {
                    context.printer.warning(format_args!("{}, which is being removed", failure.what));
                }
            }
            Action::Stop(routes) => {
                let stopped = clusters::stop(context, &self.nodes(routes.iter().map(|route| &route.node)))?;
                self.killed
                    .borrow_mut()
                    .extend(stopped.into_iter().filter_map(|(name, was_killed)| was_killed.then_some(name)));
            }
            Action::StopHere => {
                // The mark for `cluster up --all` goes first, so that the cluster stays down after an interruption.
                keep_running::forget(directory).map_err(|error| unusable(directory, &error))?;
                clusters::stop_cluster(context, cluster)?;
            }
            Action::DeleteHere => clusters::purge(context, cluster)?,
            Action::CreateHere => {
                create(context, self.request.expect("only `cluster up` creates a cluster"))?;
                self.is_created.set(true);
            }
            Action::Configure(updates) => {
                for (node, update) in self.nodes(updates.iter().map(|update| &update.name)).iter().zip(updates) {
                    write(node, &update.config).map_err(|error| work_failure(context, "the change", error.into()))?;
                }
            }
            Action::BeginFile(facts) => applied::begin(directory, facts).map_err(|error| record_failure(&error))?,
            Action::FinishFile(facts) => {
                if self.purge {
                    clusters::print_kept_data(context, cluster)?;
                }
                applied::finish(directory, facts.clone()).map_err(|error| record_failure(&error))?;
            }
            Action::SavePath(path) => {
                if let Some(mut record) = read_record(directory)? {
                    record.file = Some(path.clone());
                    make::write_record(directory, &record).map_err(|error| creation_failure(&cluster.name, &error))?;
                }
            }
            _ => unreachable!("{action:?} is only for hosts"),
        }
        Ok(())
    }

    /// The scope for the rest of the work. A cluster that this command has created is no longer one to replace.
    pub fn desired(&self) -> DesiredState {
        let Scope::Cluster(desired, _) = &self.scope else { return DesiredState::Running };
        let mut desired = desired.clone();
        if let DesiredState::Described(description) = &mut desired {
            description.is_fresh &= !self.is_created.get();
        }
        desired
    }
}

impl Machines for ThisMachine<'_> {
    type Error = Failure;

    fn observe(&self, needs: Needs) -> Result<Observed, Failure> {
        let present = match &self.scope {
            Scope::Nodes(nodes) => PresentState {
                exists: true,
                here: NodesHere::of(self.cluster, nodes.clone()),
                ..PresentState::default()
            },
            Scope::Startable(nodes) => {
                let (running, stopped) = nodes.iter().cloned().partition(|node| process::is_held(&node.directory));
                PresentState {
                    exists: true,
                    here: NodesHere { running, stopped, lost: Vec::new() },
                    ..PresentState::default()
                }
            }
            Scope::Cluster(_, source) => {
                let source = if needs.leader == Some(Patience::Full) { StateSource::Leader } else { *source };
                let mut present = present_state(self.context, self.cluster, &self.desired(), source)?;
                if needs.logs && present.exists && self.request.is_some_and(|request| request.backup.is_some()) {
                    add_remains(self.context, self.cluster, &mut present);
                    self.remains.replace(present.remains.clone());
                }
                present
            }
        };
        Ok(Observed::ThisMachine(Box::new(present)))
    }

    fn check(&self, wanted: &Check, round: &Round) -> Result<(), Failure> {
        if let (Check::Store { continues, .. }, Some(description)) = (wanted, self.desired().description()) {
            let record = present(round).record.as_ref().filter(|_| *continues);
            let folder = record.map(|record| format!("{}-{}", record.cluster, record.cluster_id));
            return archives::check_store(&description.spec.backup(), folder);
        }
        if let (Check::ArchiveNotNewer { cluster_id, last, .. }, Some(description)) =
            (wanted, self.desired().description())
        {
            let end = ArchiveEnd::read(&description.spec.backup(), &self.cluster.name, *cluster_id, *last);
            if let Some((kind, message)) = end.warning() {
                self.findings.add(self.context, Finding::warning(kind, message));
            }
            return Ok(());
        }
        let arguments = self.request.map(|request| &request.arguments);
        let restored = arguments.and_then(|arguments| Some((arguments.restore.as_deref()?, &arguments.earlier)));
        check(self.cluster, &self.desired(), (present(round), &round.plan.steps), restored)
    }

    fn act(&self, action: &Action) -> Result<(), WorkError<Failure>> {
        self.act_here(action).map_err(WorkError::RequestFailed)
    }

    fn read_witness(&self, witness: &NamedWitness) -> Result<(Route, WitnessContents), String> {
        old_witness::read(witness)
    }

    fn close_witness(&self, _: &Route, witness: &NamedWitness) -> Result<(), String> {
        old_witness::close(witness)
    }

    fn operator(&self) -> Result<impl Operator<Error = Failure>, Failure> {
        Ok(ClusterOperator::new(self.context, self.cluster, &*self.is_interrupted))
    }

    fn knows_leader(&self, timeout: Duration) -> Result<bool, Failure> {
        Ok(leadership::find(&context_of(self.context, self.cluster), Some(timeout))?.is_some())
    }

    fn is_refusal(&self, error: &Failure) -> bool {
        is_refusal(error)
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

    fn report(&self, event: Event<'_>) {
        let (context, findings) = (self.context, &self.findings);
        let has_file = matches!(self.scope, Scope::Cluster(DesiredState::Described(_), _));
        match event {
            Event::Planned(plan) if self.request.is_some() && !self.is_created.get() => {
                let edits = plan.steps.differences.iter().filter(|found| found.edited);
                edits.for_each(|edit| findings.note_once(context, difference(edit)));
            }
            Event::Warning(warning) => {
                general_warning(warning).into_iter().for_each(|found| findings.add(context, found))
            }
            Event::Begun(Action::Change { step, .. }) if has_file => {
                context.printer.note(format_args!("{}: {}", self.cluster.name, step.text()));
            }
            _ => {}
        }
    }
}
