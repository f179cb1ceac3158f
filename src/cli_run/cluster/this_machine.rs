//! A command for a cluster on this machine: it is the terminal and the workstation of the backend.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use raftctl_backends::local::{LocalBackend, LocalEvent, Options, Workstation};
use raftctl_backends::{Event, Terminal};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::GlobalArguments;
use raftctl_cli_shared::connection::shared_settings::{refuse_taken_witness, shared_in_force};
use raftctl_cli_shared::connection::{leadership, members, remote, status_report};
use raftctl_cli_shared::local::clusters::findings::{Findings, difference, general_refusal, general_warning};
use raftctl_cli_shared::local::clusters::{
    self, ClusterOperator, ProgressPrinter, context_of, deletion, losses, work_failure,
};
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_cli_shared::targets::selection::{self, LocalCluster, LocalNode};
use raftctl_cli_shared::terminal::confirm::confirm_all;
use raftctl_cli_shared::terminal::plan::Line;
use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_client::ClientOptions;
use raftctl_client::view::ClusterView;
use raftctl_cluster::drive::{self, Driver, Halt, Round};
use raftctl_cluster::inventory::Placement;
use raftctl_cluster::local::linked_directories;
use raftctl_cluster::lost::LostNode;
use raftctl_cluster::newcomers::Applicant;
use raftctl_cluster::operator::Operator;
use raftctl_cluster::order::NodeUpdate;
use raftctl_cluster::plan::action::{Action, Condition, Origin, Start};
use raftctl_cluster::plan::finding::{Question, Refusal};
use raftctl_cluster::plan::observed::Leader;
use raftctl_cluster::plan::site::Route;
use raftctl_cluster::plan::{Goal, Observed};
use raftctl_cluster::quoting::quoted;
use raftctl_cluster::steps::{Risk, Step};
use raftctl_cluster::work_error::WorkError;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_recovery::Frontend;
use raftctl_recovery::replacer::{CA_KEY_QUESTION, WRITES_QUESTION};

use super::check::not_for_this_cluster;
use super::create::{describe_backup, print_created};
use super::request::Request;
use super::supervision::Supervision;

pub(super) struct ThisMachine<'a> {
    context: &'a Context,
    cluster: &'a LocalCluster,
    goal: Goal,
    /// What `cluster up` needs to create the cluster.
    request: Option<&'a Request>,
    supervision: Option<&'a Supervision<'a>>,
    pub yes: bool,
    pub options: Options<'a>,
    /// The cluster's name in a question.
    pub title: String,
    is_interrupted: Box<dyn Fn() -> bool + 'a>,
    progress: ProgressPrinter<'a>,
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
            options: Options::default(),
            title: cluster.name.clone(),
            is_interrupted: Box::new(|| false),
            progress: ProgressPrinter::new(context),
            has_planned: Cell::new(false),
            observed: RefCell::new(Observed::new(&cluster.name, Placement::Local)),
            lost: RefCell::default(),
            killed: RefCell::default(),
            restarted: RefCell::default(),
            findings: Findings::default(),
        }
    }

    /// The command `cluster up`.
    pub fn of_request(context: &'a Context, request: &'a Request) -> ThisMachine<'a> {
        let arguments = &request.arguments;
        let is_named = arguments.name.is_some() || context.global.cluster.is_some();
        let options = Options {
            only_looks: arguments.dry_run,
            backup: request.backup.as_ref(),
            replacer: Some(&request.replacer),
            sources: arguments.restore.iter().chain(&arguments.earlier.logs).map(|path| path.as_path()).collect(),
            moment: arguments.earlier.moment.option(),
            external_ca: arguments.external_ca,
            // The user creates another cluster from the same file.
            avoids_other_clusters: arguments.file.is_some() && is_named,
        };
        ThisMachine {
            request: Some(request),
            yes: arguments.yes,
            options,
            ..ThisMachine::new(context, &request.cluster, request.goal())
        }
    }

    pub fn backend(&self) -> LocalBackend<'_> {
        LocalBackend {
            cluster: self.cluster,
            goal: &self.goal,
            options: &self.options,
            terminal: self,
            workstation: self,
        }
    }

    /// The same command, for a run that begins with this round.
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
        Driver::new(self.goal.clone()).reach(&self.backend()).map_err(|halt| self.failure(halt, work))
    }

    pub fn failure(&self, halt: Halt, work: &str) -> Failure {
        if matches!(&halt, Halt::Failed { error, .. } if matches!(**error, WorkError::NotWritable(_)))
            && let Some(crash) = selection::readable_nodes(self.cluster).iter().find_map(clusters::crash_of)
        {
            return crash;
        }
        match halt {
            Halt::Refused(refusal) => self.refusal(&refusal),
            Halt::Hindered(failure) => *failure,
            Halt::RolledBack { cause, .. } => self.failure(*cause, work),
            Halt::Failed { error, .. } => match *error {
                WorkError::NotWritable(report) if !report.writable => Failure::new(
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
                Question::ReplaceDamaged { route, cause } => {
                    lines.push(Line::plain(losses::replace_damaged(route, cause)))
                }
                Question::DeleteContext => lines.push(Line::deletion(deletion(self.cluster))),
                Question::Restore(found) => {
                    let backup = self.request.and_then(|request| request.backup.as_ref()).map(describe_backup);
                    let backup = backup.as_deref().unwrap_or("the backup");
                    lines.push(Line::plain(losses::restore(backup, found, &self.observed.borrow().remains)));
                }
                Question::CloseWitness { address, findings } => {
                    lines.push(Line::plain(losses::close_witness(address, findings)));
                }
                Question::LeaveWitnessOpen { witness, cause } => {
                    lines.push(Line::plain(losses::leave_witness_open(witness, cause)));
                }
                Question::CaKeyOnNodes => lines.push(Line::plain(CA_KEY_QUESTION.to_owned())),
                Question::GiveUpBackup => lines.push(Line::plain(WRITES_QUESTION.to_owned())),
                // A question without words cannot be confirmed.
                _ => return Err(self.refusal(&Refusal::WrongPlacement)),
            }
        }
        Ok(lines)
    }

    fn local_operator(&self) -> ClusterOperator<'_> {
        ClusterOperator::new(self.context, self.cluster, &*self.is_interrupted).with_findings(&self.findings)
    }

    /// The context for requests to the nodes with this time limit.
    fn context_with(&self, timeout: Option<Duration>) -> Context {
        let context = context_of(self.context, self.cluster);
        context.with(GlobalArguments { timeout, ..context.global.clone() })
    }

    fn take_event(&self, event: LocalEvent<'_>) {
        match event {
            LocalEvent::Observed(observed, lost) => {
                self.observed.replace(observed.clone());
                self.lost.replace(lost);
            }
            LocalEvent::Progress(progress) => self.progress.print(progress),
            LocalEvent::Created(nodes) => {
                print_created(self.context, self.request.expect("only `cluster up` creates a cluster"), nodes)
            }
            LocalEvent::NotStarted { error, is_leaving } => {
                // This prints the end of the node's log. The command ends with a report about the damaged nodes.
                let failure = work_failure(self.context, "the start", error);
                if is_leaving {
                    self.context.printer.warning(format_args!("{}, which is being removed", failure.what));
                }
            }
            LocalEvent::OutsideService { node, unit } => self.context.printer.alert(self.context.printer.worded((
                format!("{node} runs outside its service; to let systemd run it: "),
                raftctl("cluster stop").with(node),
                format!(" && systemctl start {} && ", quoted(unit)),
                raftctl("status").with("--wait healthy"),
            ))),
            LocalEvent::Killed(node) => self.killed.borrow_mut().push(node),
            LocalEvent::Restarted(starts) => {
                self.restarted.borrow_mut().extend(starts.iter().map(|start| start.route.node.clone()))
            }
            LocalEvent::DataKept(nodes) => clusters::print_kept_data(self.context, nodes),
        }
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

impl Terminal for ThisMachine<'_> {
    fn frontend(&self) -> &dyn Frontend {
        self.context
    }

    fn report(&self, event: Event<'_>) {
        match event {
            Event::Loop(drive::Event::Planned(plan)) if self.request.is_some() && !self.has_planned.replace(true) => {
                let edits = plan.steps.differences.iter().filter(|found| found.edited);
                edits.for_each(|edit| self.findings.note_once(self.context, difference(edit)));
            }
            Event::Loop(drive::Event::Warning(warning)) => {
                general_warning(warning).into_iter().for_each(|found| self.findings.add(self.context, found));
            }
            Event::Action(action) => {
                if let Some(step) = self.step(action).filter(|_| self.goal.description().is_some()) {
                    self.context.printer.note(format_args!("{}: {}", self.cluster.name, step.text()));
                }
            }
            Event::Verdict(verdict) => self.findings.add_verdict(self.context, verdict),
            Event::Local(event) => self.take_event(event),
            Event::Loop(_) | Event::Hosts(_) => {}
        }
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

    fn is_interrupted(&self) -> bool {
        (self.is_interrupted)()
    }
}

impl Workstation for ThisMachine<'_> {
    fn operator(&self) -> Box<dyn Operator + '_> {
        Box::new(self.local_operator())
    }

    fn knows_leader(&self, timeout: Duration) -> Result<bool, Failure> {
        Ok(leadership::find(&context_of(self.context, self.cluster), Some(timeout))?.is_some())
    }

    fn ask_leader(&self, timeout: Option<Duration>, elsewhere: Option<ClientOptions>) -> Result<Leader, Failure> {
        let context = &self.context_with(timeout);
        remote::block_on_read("the request for the member list", async {
            let mut client = match elsewhere {
                Some(options) => remote::start(options)?,
                None => remote::open(context, None).await?,
            };
            let config = members::view(context, &mut client).await?.config;
            let settings = shared_in_force(context, &mut client, &config).await;
            client.close().await;
            Ok(Leader { name: None, config, settings })
        })
    }

    fn status(&self, timeout: Option<Duration>) -> Result<ClusterView, Failure> {
        remote::block_on(status_report::view_now(&self.context_with(timeout), remote::REQUEST_TIMEOUT))
    }

    fn admit(&self, applicant: Applicant<'_>) -> Result<LocalNode, Failure> {
        self.local_operator().admit(applicant)
    }

    fn refuse_taken_witness(&self, address: &str) -> Result<(), Failure> {
        refuse_taken_witness(address)
    }

    fn prepare_supervisor(&self, action: &Action) -> Result<(), Failure> {
        self.supervision.map_or(Ok(()), |supervision| supervision.begin(action))
    }

    fn start_in_foreground(&self, nodes: &[LocalNode]) -> Option<Result<(), Failure>> {
        self.supervision?.start_in_foreground(nodes, &self.findings)
    }
}
