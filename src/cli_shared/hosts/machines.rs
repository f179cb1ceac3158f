//! A command for a cluster on hosts: it runs the loop, and is the terminal and the workstation of the backend.

use std::cell::{Ref, RefCell};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use raftctl_admin::invitations::InvitationRequest;
use raftctl_backends::hosts::{HostBackend, HostEvent, Hosts, Options, SavedCluster, Workstation};
use raftctl_backends::{Event, Terminal};
use raftctl_cluster::atomic_file::TemporaryDirectory;
use raftctl_cluster::drive::{self, Driver, Halt, Round};
use raftctl_cluster::file_failures::{scratch_directory, unwritable};
use raftctl_cluster::local::LocalCluster;
use raftctl_cluster::operator::Operator;
use raftctl_cluster::plan::action::Action;
use raftctl_cluster::plan::finding::Question;
use raftctl_cluster::plan::observed::Leader;
use raftctl_cluster::plan::{Goal, Observed, Patience};
use raftctl_cluster::quoting::quoted_path;
use raftctl_cluster::spec::NodeConfig;
use raftctl_diagnostic::Failure;
use raftctl_diagnostic::advice::raftctl;
use raftctl_hosts::fleet::{Fleet, LOCK_TIMEOUT, Locking};
use raftctl_hosts::transport::OverSsh;
use raftctl_kv::api::problems::Severity;
use raftctl_recovery::Frontend;
use raftctl_storage::disk::{Disk as _, RealDisk};

use super::access::{Access, saved_context};
use super::visit;
use super::wording::{self, Words};
use crate::Context;
use crate::base::arguments::GlobalArguments;
use crate::connection::invitations::invite;
use crate::connection::{backup, leadership, remote};
use crate::local::clusters::ClusterOperator;
use crate::local::clusters::findings::{Findings, difference};
use crate::processes::interrupt::Interrupt;
use crate::targets::saved_contexts;
use crate::targets::selection::{self, About};
use crate::terminal::confirm::confirm_all;
use crate::terminal::plan::{Finding, Plan};
use crate::terminal::progress::Progress;

pub struct HostMachines<'a> {
    context: &'a Context,
    pub hosts: Hosts<'a>,
    access: RefCell<Option<Rc<Access>>>,
    /// Its directory is temporary, because the locks of the hosts keep commands apart.
    cluster: LocalCluster,
    _scratch: TemporaryDirectory,
    is_interrupted: Box<dyn Fn() -> bool>,
    /// The leader at the last wait for health.
    pub leader: RefCell<Option<String>>,
    pub findings: Findings,
}

impl<'a> HostMachines<'a> {
    pub fn connect(context: &'a Context, cluster: &str, goal: Goal, options: Options<'a>) -> Result<Self, Failure> {
        selection::advise_about(context, About::Hosts(cluster.to_owned()));
        let locking = Locking { timeout: context.timeout_or(LOCK_TIMEOUT), holder: wording::lock_holder(&goal) };
        let hosts = Hosts::new(cluster, goal, options, Box::new(OverSsh), locking)?;
        hosts.connect(context, visit::saved_cluster(context, cluster)?, &|notice| wording::notice(context, notice))?;
        let scratch = scratch_directory()?;
        let interrupt = Interrupt::listen()?;
        Ok(HostMachines {
            context,
            hosts,
            access: RefCell::default(),
            cluster: LocalCluster { name: cluster.to_owned(), directory: scratch.path().to_path_buf() },
            _scratch: scratch,
            is_interrupted: Box::new(move || interrupt.is_over()),
            leader: RefCell::default(),
            findings: Findings::default(),
        })
    }

    fn backend(&self) -> HostBackend<'_> {
        HostBackend { hosts: &self.hosts, terminal: self, workstation: self }
    }

    pub fn fleet(&self) -> Ref<'_, Fleet> {
        self.hosts.fleet()
    }

    fn remember_file(&self) -> Result<(), Failure> {
        let description = match &self.hosts.goal {
            Goal::File(goal) => &goal.description,
            Goal::Recovered(description) => &**description,
            _ => return Ok(()),
        };
        let saved = saved_context(self.context, &self.cluster.name)?;
        saved.map_or(Ok(()), |saved| saved.set_cluster_file(description.file.as_deref(), description.spec.overrides()))
    }

    /// Reaches the goal. Returns the last round, and all actions.
    pub fn run(&self) -> Result<(Round, Vec<Action>), Failure> {
        let mut driver = Driver::new(self.hosts.goal.clone());
        match driver.reach(&self.backend()) {
            Ok(round) => {
                if let Err(failure) = self.remember_file() {
                    self.context.printer.alert(format_args!("the path of the cluster file was not saved: {failure}"));
                }
                self.warn_if_replaced(&driver.done);
                Ok((round, driver.done))
            }
            Err(halt) => {
                if matches!(halt, Halt::Failed { .. } | Halt::RolledBack { .. })
                    && wording::names_binaries(&self.hosts.goal)
                {
                    // If this fails, the message has the binaries of the last observation.
                    let _ = self.backend().survey();
                }
                Err(self.say(|words| words.halt(halt, &driver.done)))
            }
        }
    }

    /// The leader of nodes that have just started needs a moment to find out.
    fn warn_if_replaced(&self, done: &[Action]) {
        let has_started =
            done.iter().any(|action| !action.starts().is_empty()) && !raftctl_cluster::plan::has_created(done);
        let has_backup = self.fleet().hosts.nodes().any(|(_, node)| node.config.backup.to.is_some());
        if has_started
            && has_backup
            && matches!(self.hosts.goal, Goal::File(_) | Goal::Running(_))
            && let Ok(access) = self.access()
            && let Some(warning) =
                crate::connection::status_report::replacement_warning(&access.context, &access.cluster)
        {
            self.findings.add(self.context, warning);
        }
    }

    /// Fails if the last round of a run could not reach the whole goal.
    pub fn require_whole(&self, round: &Round) -> Result<(), Failure> {
        round.plan.shortfall.as_ref().map_or(Ok(()), |refusal| Err(self.say(|words| words.shortfall(refusal))))
    }

    /// The first round of `run`, in words, and the reason why it would be refused.
    pub fn preview(&self) -> Result<(Round, Plan, Option<Failure>), Failure> {
        let mut driver = Driver::new(self.hosts.goal.clone());
        let round = driver.look(&self.backend()).map_err(|halt| self.say(|words| words.halt(halt, &[])))?;
        let refused = driver.check(&self.backend(), &round).err().map(|halt| self.say(|words| words.halt(halt, &[])));
        let plan = &round.plan;
        plan.findings_of_preview().for_each(|warning| self.print_loop_event(drive::Event::Warning(warning)));
        let shown =
            Plan::of(&self.cluster.name, self.say(|words| words.plan(plan)), self.findings.all(), refused.as_ref());
        Ok((round, shown, refused))
    }

    pub fn print_remarks(&self, round: &Round) {
        round.plan.remarks.iter().for_each(|remark| self.print_loop_event(drive::Event::Warning(remark)));
    }

    /// The last lines of a run that has waited for health.
    pub fn print_health(&self) {
        let (cluster, leader) = (&self.cluster.name, self.leader.borrow());
        self.context
            .printer
            .note(format_args!("{cluster}: is healthy, and {} is the leader", leader.as_deref().unwrap_or("nobody")));
        self.context.printer.next_step(("to see it: ", raftctl("status")));
    }

    pub fn say<T>(&self, say: impl FnOnce(&Words<'_>) -> T) -> T {
        let fleet = self.fleet();
        say(&Words {
            goal: Some(&self.hosts.goal),
            backup_contents: self.hosts.options.backup_contents.as_deref(),
            archive: self.hosts.options.replacer.and_then(|replacer| replacer.chosen_archive()),
            leader_failure: self.hosts.leader_failure(),
            start_failure: self.hosts.start_failure(),
            ..Words::new(self.context, &fleet)
        })
    }

    /// The identity and the tunnel for the cluster that the hosts have now.
    pub fn access(&self) -> Result<Rc<Access>, Failure> {
        let (fleet, keeps) = (self.fleet(), self.hosts.keeps_context());
        let open = self.access.borrow().clone().filter(|access| access.fits(&fleet, keeps));
        let access = open.map_or_else(|| Access::open(self.context, &fleet, keeps).map(Rc::new), Ok)?;
        self.access.replace(Some(Rc::clone(&access)));
        Ok(access)
    }

    fn print_loop_event(&self, event: drive::Event<'_>) {
        let (context, findings) = (self.context, &self.findings);
        match event {
            drive::Event::Planned(plan) => {
                let edits = plan.steps.differences.iter().filter(|found| found.edited).map(difference);
                let services =
                    self.say(|words| words.services(plan)).into_iter().map(|step| format!("about to {step}"));
                services
                    .chain(edits)
                    .chain(self.say(|words| words.survivors()))
                    .for_each(|line| findings.note_once(context, line));
            }
            drive::Event::Warning(warning) => {
                self.say(|words| words.warning(warning)).into_iter().for_each(|found| findings.add(context, found))
            }
            drive::Event::Status(report) => {
                self.leader.replace(report.leader.clone());
                for problem in report.problems.iter().filter(|problem| problem.severity == Severity::Warning) {
                    findings
                        .add(context, Finding::warning("status", format!("{} ({})", problem.message, problem.code)));
                }
            }
            drive::Event::RollingBack => {
                context.printer.note("a node has failed with the new binary; returning to the former binary")
            }
        }
    }

    fn print_host_event(&self, event: HostEvent<'_>) {
        let printer = &self.context.printer;
        let cluster = &self.cluster.name;
        let warn = |kind, message: String| self.findings.add(self.context, Finding::warning(kind, message));
        match event {
            HostEvent::Notice(notice) => wording::notice_for(self.context, &self.hosts.goal, notice),
            HostEvent::Created(route) => printer.note(format_args!("{cluster}: created on {route}")),
            HostEvent::BackupSaved(path) => printer.note(format_args!("saved a backup in {}", path.display())),
            HostEvent::WritesLost { route, saved: Ok(path) } => {
                let path = quoted_path(path);
                let message = format!(
                    "{route} has writes that the new cluster lacks; its data is saved in {path}\n\
                     this copies only missing keys: raftctl restore --cluster {cluster} --from {path} --prefix PREFIX\n\
                     for changed and deleted keys, see `raftctl explain E0615`"
                );
                warn("writes-lost", message);
            }
            HostEvent::WritesLost { route, saved: Err(failure) } => warn(
                "writes-lost",
                format!("{route} has writes that the new cluster lacks, and only its host keeps them: {failure}"),
            ),
            HostEvent::TemporaryCredentials(message) => warn("temporary-credentials", message),
            HostEvent::WitnessClosed => printer.note(format_args!("{cluster}: fenced the old witness")),
        }
    }
}

impl Terminal for HostMachines<'_> {
    fn frontend(&self) -> &dyn Frontend {
        self.context
    }

    fn report(&self, event: Event<'_>) {
        match event {
            Event::Loop(event) => self.print_loop_event(event),
            Event::Action(action) => {
                if let Some(step) = wording::step(action) {
                    self.context.printer.note(format_args!("{}: {step}", self.cluster.name));
                }
            }
            Event::Verdict(verdict) => self.findings.add_verdict(self.context, verdict),
            Event::Hosts(event) => self.print_host_event(event),
            Event::Local(_) => {}
        }
    }

    fn confirm(&self, questions: &[Question]) -> Result<(), Failure> {
        let yes = self.hosts.options.yes;
        if yes {
            self.findings.add_confirmed(self.context, questions);
        }
        confirm_all(self.context, yes, &self.cluster.name, &self.say(|words| words.questions(questions)))
    }

    fn show_progress(&self, action_count: usize) -> Box<dyn Fn()> {
        let progress = Progress::of_steps(self.context, &self.cluster.name, action_count);
        Box::new(move || progress.advance(1))
    }

    fn is_interrupted(&self) -> bool {
        (self.is_interrupted)()
    }
}

impl Workstation for HostMachines<'_> {
    fn saved_context(&self) -> Result<Option<SavedCluster>, Failure> {
        visit::saved_cluster(self.context, &self.cluster.name)
    }

    fn backup_directory(&self) -> Result<PathBuf, Failure> {
        let directory = selection::home(&self.context.environment)?.join(".backups");
        RealDisk.create_directory(&directory).map_err(|error| unwritable(&directory, &error))?;
        Ok(directory)
    }

    fn save_context(&self, hosts: &Observed) -> Result<(), Failure> {
        self.access()?.remember(hosts.listed())
    }

    fn delete_context(&self) -> Result<(), Failure> {
        let saved = saved_context(self.context, &self.cluster.name)?;
        saved.map_or(Ok(()), |saved| saved_contexts::delete(&saved.directory()))
    }

    fn has_leader_at_saved_addresses(&self) -> Result<bool, Failure> {
        let global = self.context.global.for_cluster(&self.cluster.name, &self.context.environment);
        // With a time limit, the first contact would wait that long for the nodes to start.
        let context = self.context.with(GlobalArguments { timeout: None, ..global });
        Ok(leadership::find(&context, None)?.is_some())
    }

    fn learn(&self, addresses: Vec<String>) -> Result<(), Failure> {
        self.access()?.learn(addresses)
    }

    fn follow(&self, config: &NodeConfig) -> Result<(), Failure> {
        self.access()?.follow(config)
    }

    fn operator(&self) -> Result<Box<dyn Operator + '_>, Failure> {
        let operator = ClusterOperator::new(&self.access()?.context, &self.cluster, &*self.is_interrupted);
        Ok(Box::new(operator.with_findings(&self.findings).on_hosts()))
    }

    fn knows_leader(&self, timeout: Duration) -> Result<bool, Failure> {
        leadership::is_named(&self.access()?.context, timeout)
    }

    fn ask_leader(&self, patience: Patience, needs_name: bool) -> Result<Leader, Failure> {
        let access = self.access()?;
        let mut leader = visit::ask_leader(&access, patience)?;
        if needs_name {
            leader.name = leadership::find(&access.context, None)?.map(|said| said.leader);
        }
        Ok(leader)
    }

    fn invite(&self, invitation: &InvitationRequest<'_>) -> Result<String, Failure> {
        Ok(invite(&self.access()?.context, invitation)?.to_string())
    }

    fn fetch_backup(&self, path: &Path) -> Result<(), Failure> {
        let fetched = remote::block_on_read("the backup", backup::fetch(&self.access()?.context, None, path));
        fetched.map(drop).map_err(|failure| failure.fix(("fix the cause, which this may show: ", raftctl("status"))))
    }
}
