//! The hosts of a cluster as the loop of `cluster::drive` needs them. `raftctl_hosts` does the work on the hosts. This
//! adds what only the command line has: contexts, requests to the nodes, and the terminal.

use std::cell::{Cell, Ref, RefCell};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use raftctl_admin::invitations::InvitationRequest;
use raftctl_archive::rules::lineage::FolderFacts;
use raftctl_cluster::atomic_file::{Temporary, TemporaryDirectory, publish_new};
use raftctl_cluster::drive::{Backend, Driver, Event, Halt, Round, quorum};
use raftctl_cluster::file_failures::unwritable;
use raftctl_cluster::inventory::Placement;
use raftctl_cluster::local::LocalCluster;
use raftctl_cluster::operator::Operator;
use raftctl_cluster::plan::action::{Action, Check, NewNode, Origin, ReplacementCheck, SiteAction, WorkstationAction};
use raftctl_cluster::plan::finding::Question;
use raftctl_cluster::plan::remains::Log;
use raftctl_cluster::plan::site::Route;
use raftctl_cluster::plan::witness::{NamedWitness, WitnessContents};
use raftctl_cluster::plan::{Goal, Needs, Observed};
use raftctl_cluster::replacing::evidence::OldNodes;
use raftctl_cluster::spec::{MemberRole, Spec};
use raftctl_cluster::work_error::WorkError;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_hosts::act::{Supplies, act};
use raftctl_hosts::binaries::Binaries;
use raftctl_hosts::fleet::{Fleet, LOCK_TIMEOUT, Locking};
use raftctl_hosts::protocol::Request;
use raftctl_hosts::session::Agent;
use raftctl_hosts::{readiness, scratch_directory};
use raftctl_kv::api::problems::Severity;
use raftctl_recovery::archives::folders_in;
use raftctl_recovery::replacer::Replacer;
use raftctl_storage::layout::BackupConfig;
use raftctl_storage::snapshot_file::write_backup;

use super::access::{Access, saved_context};
use super::visit::{self, LEADER_TIMEOUT};
use super::wording::{self, Words};
use crate::Context;
use crate::base::files::check_output_file;
use crate::connection::invitations::invite;
use crate::connection::{backup, leadership, remote};
use crate::local::clusters::findings::{Findings, difference};
use crate::local::clusters::{ClusterOperator, TOKEN_TTL, refuse_source_inside};
use crate::processes::interrupt::Interrupt;
use crate::targets::saved_contexts;
use crate::targets::selection::{self, About};
use crate::terminal::confirm::confirm_all;
use crate::terminal::plan::{Finding, Plan};
use crate::terminal::progress::{Progress, with_spinner};

/// What the user has typed, beside the goal.
#[derive(Default)]
pub struct Options<'a> {
    pub file: Option<&'a Spec>,
    pub binaries: &'a [PathBuf],
    /// Whether the command only looks. It then locks no host, and saves no context.
    pub only_looks: bool,
    pub yes: bool,
    /// The backup to restore, or the file for a new one.
    pub backup: Option<&'a Path>,
    /// What the backup to restore contains, in words.
    pub backup_contents: Option<String>,
    /// For a goal that may create a cluster.
    pub replacer: Option<&'a Replacer>,
}

pub struct HostMachines<'a> {
    context: &'a Context,
    goal: Goal,
    options: Options<'a>,
    file: Option<Vec<Route>>,
    fleet: RefCell<Fleet>,
    /// Whether nothing has happened since the hosts were last asked.
    is_current: Cell<bool>,
    access: RefCell<Option<Rc<Access>>>,
    /// A cluster that is about to be replaced gets no context.
    keeps_context: Cell<bool>,
    /// Its directory is temporary, because the locks of the hosts keep commands apart.
    cluster: LocalCluster,
    _scratch: TemporaryDirectory,
    is_interrupted: Box<dyn Fn() -> bool>,
    /// Why no leader has answered, and why a node did not start. A later refusal names them.
    leader_failure: RefCell<Option<Failure>>,
    start_failure: RefCell<Option<Failure>>,
    pub backup: RefCell<Option<PathBuf>>,

    /// The leader at the last wait for health.
    pub leader: RefCell<Option<String>>,
    pub findings: Findings,
}

impl<'a> HostMachines<'a> {
    pub fn connect(context: &'a Context, cluster: &str, goal: Goal, options: Options<'a>) -> Result<Self, Failure> {
        selection::advise_about(context, About::Hosts(cluster.to_owned()));
        let is_succeeded =
            matches!(goal, Goal::Recovered(_)) || matches!(&goal, Goal::File(goal) if goal.description.is_fresh);
        let agent = match goal {
            Goal::Upgraded => Agent::New,
            _ if is_succeeded || options.backup_contents.is_some() => Agent::ForReplacement,
            _ => Agent::Installed,
        };
        let locking = Locking { timeout: context.timeout_or(LOCK_TIMEOUT), holder: wording::lock_holder(&goal) };
        let locking = (!options.only_looks).then_some(locking);
        let mut fleet = Fleet::new(cluster, Binaries::new(options.binaries)?, agent, locking);
        fleet.seeks_survivors = matches!(goal, Goal::Recovered(_));
        let file = options.file.map(Route::of_file);
        visit::survey(context, &mut fleet, file.as_deref())?;
        let replaces = is_succeeded || matches!(goal, Goal::Purged);
        let (scratch, interrupt) = (scratch_directory()?, Interrupt::listen()?);
        Ok(HostMachines {
            context,
            goal,
            file,
            fleet: RefCell::new(fleet),
            is_current: Cell::new(true),
            access: RefCell::default(),
            keeps_context: Cell::new(!options.only_looks && !replaces),
            cluster: LocalCluster { name: cluster.to_owned(), directory: scratch.path().to_path_buf() },
            _scratch: scratch,
            is_interrupted: Box::new(move || interrupt.is_over()),
            leader_failure: RefCell::default(),
            start_failure: RefCell::default(),
            backup: RefCell::new(options.backup.map(Path::to_path_buf)),
            leader: RefCell::default(),
            findings: Findings::default(),
            options,
        })
    }

    pub fn fleet(&self) -> Ref<'_, Fleet> {
        self.fleet.borrow()
    }

    /// Reaches the goal. Returns the last round, and all actions.
    pub fn run(&self) -> Result<(Round, Vec<Action>), Failure> {
        let mut driver = Driver::new(self.goal.clone());
        match driver.reach(self) {
            Ok(round) => Ok((round, driver.done)),
            Err(halt) => {
                if matches!(halt, Halt::Failed { .. } | Halt::RolledBack { .. }) && wording::names_binaries(&self.goal)
                {
                    // If this fails, the message has the binaries of the last observation.
                    let _ = visit::survey(self.context, &mut self.fleet.borrow_mut(), self.file.as_deref());
                }
                Err(self.say(|words| words.halt(halt, &driver.done)))
            }
        }
    }

    /// Fails if the last round of a run could not reach the whole goal.
    pub fn require_whole(&self, round: &Round) -> Result<(), Failure> {
        round.plan.shortfall.as_ref().map_or(Ok(()), |refusal| Err(self.say(|words| words.shortfall(refusal))))
    }

    /// The first round of `run`, in words, and the reason why it would be refused.
    pub fn preview(&self) -> Result<(Round, Plan, Option<Failure>), Failure> {
        let mut driver = Driver::new(self.goal.clone());
        let round = driver.look(self).map_err(|halt| self.say(|words| words.halt(halt, &[])))?;
        let refused = driver.check(self, &round).err().map(|halt| self.say(|words| words.halt(halt, &[])));
        let plan = &round.plan;
        plan.findings_of_preview().for_each(|warning| self.report(Event::Warning(warning)));
        let shown =
            Plan::of(&self.cluster.name, self.say(|words| words.plan(plan)), self.findings.all(), refused.as_ref());
        Ok((round, shown, refused))
    }

    pub fn print_remarks(&self, round: &Round) {
        round.plan.remarks.iter().for_each(|remark| self.report(Event::Warning(remark)));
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
            goal: Some(&self.goal),
            backup_contents: self.options.backup_contents.as_deref(),
            leader_failure: self.leader_failure.borrow().clone(),
            start_failure: self.start_failure.borrow().clone(),
            ..Words::new(self.context, &fleet)
        })
    }

    /// The identity and the tunnel for the cluster that the hosts have now.
    pub fn access(&self) -> Result<Rc<Access>, Failure> {
        let (fleet, keeps) = (self.fleet(), self.keeps_context.get());
        let open = self.access.borrow().clone().filter(|access| access.fits(&fleet, keeps));
        let access = open.map_or_else(|| Access::open(self.context, &fleet, keeps).map(Rc::new), Ok)?;
        self.access.replace(Some(Rc::clone(&access)));
        Ok(access)
    }

    fn ask_cluster(&self, needs: Needs) {
        // An error leaves it unknown, which the plan reports.
        let has_majority = needs.majority.then(|| quorum::has_majority(self, LEADER_TIMEOUT).ok().flatten()).flatten();
        let patience = needs.leader.filter(|_| has_majority != Some(false));
        let answer = patience.map(|patience| {
            let access = self.access()?;
            let mut leader = visit::ask_leader(&access, patience)?;
            if self.options.only_looks {
                leader.name = leadership::find(&access.context, None)?.map(|said| said.leader);
            }
            Ok::<_, Failure>(leader)
        });
        let hosts = &mut self.fleet.borrow_mut().hosts;
        hosts.has_majority = has_majority;
        if let Some(answer) = answer {
            self.leader_failure.replace(answer.as_ref().err().cloned());
            hosts.leader = answer.map_err(|failure| visit::why_no_leader(&failure));
        }
    }

    fn on_hosts(&self, action: &SiteAction, supplies: Supplies<'_>) -> Result<(), Failure> {
        let notify = |notice: raftctl_hosts::fleet::Notice<'_>| wording::notice_for(self.context, &self.goal, notice);
        with_spinner(self.context, &wording::activity(action), || {
            act(&mut self.fleet.borrow_mut(), action, supplies, &notify)
        })
    }

    fn start(&self, action: &SiteAction) -> Result<(), WorkError> {
        match self.on_hosts(action, Supplies::default()) {
            Ok(()) => {}
            Err(error) if matches!(action, SiteAction::TryStart(_)) => _ = self.start_failure.replace(Some(error)),
            Err(error) if error.code == Code::ServiceFailed => return Err(WorkError::NodeFailed(error)),
            Err(error) => return Err(WorkError::RequestFailed(error)),
        }
        let mut configs = action.starts().iter().filter_map(|start| start.config.as_ref());
        configs.try_for_each(|config| self.access()?.follow(config)).map_err(WorkError::RequestFailed)
    }

    fn create(&self, action: &SiteAction, new: &NewNode) -> Result<(), Failure> {
        let Origin::Join { node, replaces } = &new.origin else {
            let verdict = self.replacer().decide_again(self.context, Some(&|| self.folders()))?;
            self.findings.add_verdict(self.context, &verdict);
            let declares = self.options.file.is_some_and(|file| file.declarations.is_some());
            let takeover = if declares { verdict.takeover.without_undeclared() } else { verdict.takeover };
            let backup = self.backup.borrow();
            self.on_hosts(
                action,
                Supplies { backup: backup.as_deref(), takeover: Some(&takeover), ..Supplies::default() },
            )?;
            self.context.printer.note(format_args!("{}: created on {}", self.cluster.name, new.route));
            self.keeps_context.set(true);
            return visit::survey(self.context, &mut self.fleet.borrow_mut(), self.file.as_deref());
        };
        let old = replaces.map(|id| self.operator()?.config().map(|config| config.name_of(id))).transpose()?;
        let (access, is_learner) = (self.access()?, node.role == MemberRole::Learner);
        let invitation =
            InvitationRequest { ttl: TOKEN_TTL, name: Some(&node.name), replaces: old.as_deref(), is_learner };
        let token = invite(&access.context, &invitation)?.to_string();
        self.on_hosts(action, Supplies { token: &token, ..Supplies::default() })?;
        // If it replaces the only member, no other node can tell its address afterwards.
        access.learn(new.config.advertised().into_iter().collect())
    }

    fn new_backup_name(&self, occasion: &str) -> PathBuf {
        let time = jiff::Timestamp::now().strftime("%Y%m%dT%H%M%S%.3fZ");
        format!("{}-{occasion}-{time}.snap", self.cluster.name).into()
    }

    fn choose_backup_file(&self, is_repeated: bool) -> Result<(), Failure> {
        let occasion = if matches!(self.goal, Goal::Recovered(_)) { "recovered" } else { "before-upgrade" };
        let given = self.options.backup.filter(|path| !(is_repeated && path.exists()));
        let path = given.map_or_else(|| self.new_backup_name(occasion), Path::to_path_buf);
        check_output_file(&path, false).map_err(|failure| failure.fix("choose another file with --backup"))?;
        self.backup.replace(Some(path));
        Ok(())
    }

    fn save_backup(&self, write: impl FnOnce(&Path) -> Result<(), Failure>) -> Result<(), Failure> {
        let path = self.backup.borrow().clone().expect("a check has chosen the file");
        write_new(&path, write)?;
        self.context.printer.note(format_args!("saved a backup in {}", path.display()));
        Ok(())
    }

    fn save_from_host(&self, action: &SiteAction, path: &Path) -> Result<(), Failure> {
        self.on_hosts(action, Supplies { backup: Some(path), ..Supplies::default() })
    }

    fn save_old_data(&self, action: &SiteAction, route: &Route) {
        let path = self.new_backup_name(&format!("old-{}", route.node));
        let message = match write_new(&path, |temporary| self.save_from_host(action, temporary)) {
            Ok(()) => format!(
                "{route} has writes that the new cluster lacks; its data is saved in {0}\n\
                 this copies only missing keys: raftctl restore --cluster {1} --from {0} --prefix PREFIX\n\
                 for changed and deleted keys, see `raftctl explain E0615`",
                path.display(),
                self.cluster.name
            ),
            Err(failure) => {
                format!("{route} has writes that the new cluster lacks, and only its host keeps them: {}", failure)
            }
        };
        self.findings.add(self.context, Finding::warning("writes-lost", message));
    }

    /// Saves the data of a recovery, which is that of the archive if the decision has preferred it.
    fn save_source(&self, action: &SiteAction, path: &Path) -> Result<(), Failure> {
        let program = self.options.file.and_then(|file| Some(file.common.program.as_ref()?.command.as_str()));
        let Some(archived) = self.replacer().download(self.context, program)? else {
            return self.save_from_host(action, path);
        };
        write_backup(path, archived.cluster_id, &archived.loaded).map(drop).map_err(|error| unwritable(path, &error))
    }

    /// The folders in the store of the file.
    pub fn folders(&self) -> Result<Vec<FolderFacts>, Failure> {
        let section = self.backup_section();
        // The agent of another cluster on that host may be too old to list them.
        raftctl_hosts::backup::folders(&self.fleet(), &section)
            .or_else(|failure| folders_in(&section, None).map_err(|_| failure))
    }

    fn replacer(&self) -> &Replacer {
        self.options.replacer.expect("only a file creates a cluster")
    }

    fn check_replacement(&self, wanted: ReplacementCheck, round: &Round) -> Result<(), Failure> {
        let read = |log: &Log| {
            let request = Request::ReadHandover { data_dir: log.directory.clone() };
            self.fleet().at(&log.route).and_then(|machine| machine.session.ask(&request)).into()
        };
        let remains = &round.observed.remains;
        let nodes = OldNodes::of_plan(wanted, remains, self.replacer().read_handovers(&remains.logs, read));
        let verdict = self.replacer().decide(self.context, nodes, Some(&|| self.folders()))?;
        self.findings.add_verdict(self.context, &verdict);
        Ok(())
    }

    fn warn_of_credentials(&self) {
        if let Some(message) = self.options.file.and_then(|file| raftctl_hosts::backup::warning(&file.backup())) {
            self.findings.add(self.context, Finding::warning("temporary-credentials", message));
        }
    }

    fn backup_section(&self) -> BackupConfig {
        self.options.file.expect("only a cluster file has such a section").backup()
    }

    fn context_directory(&self) -> Result<Option<PathBuf>, Failure> {
        Ok(saved_context(self.context, &self.cluster.name)?.map(|saved| saved.directory()))
    }
}

/// Creates a file whose name appears only when it is complete.
fn write_new(path: &Path, write: impl FnOnce(&Path) -> Result<(), Failure>) -> Result<(), Failure> {
    let temporary = Temporary::beside(path);
    write(temporary.path())?;
    publish_new(temporary.path(), path).map_err(|error| unwritable(path, &error))
}

impl Backend for HostMachines<'_> {
    fn placement(&self) -> Placement {
        Placement::Hosts
    }

    fn observe(&self, needs: Needs) -> Result<Observed, Failure> {
        if !self.is_current.take() {
            visit::survey(self.context, &mut self.fleet.borrow_mut(), self.file.as_deref())?;
        }
        let hosts = self.fleet().hosts.clone();
        if hosts.is_any_running() && hosts.refuse_conflict().is_ok() {
            self.ask_cluster(needs);
            let keeping_up = quorum::keeping_up(self, &self.fleet().hosts)?;
            self.fleet.borrow_mut().hosts.keeping_up = keeping_up;
        }
        let mut fleet = self.fleet.borrow_mut();
        if needs.moved && hosts.cluster_id().is_none() {
            fleet.hosts.has_majority = visit::has_leader_elsewhere(self.context, &hosts);
        }
        if needs.offers {
            fleet.add_offers()?;
        }
        if needs.logs {
            with_spinner(self.context, "reading the logs", || fleet.add_logs())?;
        } else if needs.old_logs {
            with_spinner(self.context, "reading the logs", || fleet.add_old_logs())?;
        }
        let missing_backup_secret =
            self.options.file.and_then(|file| raftctl_hosts::backup::missing_secret(&file.backup()));
        Ok(Observed { missing_backup_secret, ..fleet.hosts.clone() })
    }

    fn check(&self, check: &Check, round: &Round) -> Result<(), Failure> {
        match check {
            Check::Sites(wanted) => Ok(readiness::check(&self.fleet(), wanted)?),
            Check::BackupFile { .. } if self.options.only_looks => Ok(()),
            Check::BackupFile { is_repeated } => self.choose_backup_file(*is_repeated),
            Check::Store { routes, continues } => {
                self.warn_of_credentials();
                Ok(raftctl_hosts::backup::check(&self.fleet(), &self.backup_section(), routes, *continues)?)
            }
            Check::Replacement(wanted) => self.check_replacement(*wanted, round),
            Check::BackupSurvives => {
                // This command may run on one of the hosts.
                let (fleet, context) = (self.fleet(), self.context_directory()?);
                let mut deleted = fleet.machines().flat_map(wording::purged_directories).chain(&context);
                deleted.try_for_each(|directory| refuse_source_inside(self.options.backup.as_slice(), None, directory))
            }
        }
    }

    fn begin(&self, action: &Action) -> Result<(), Failure> {
        if let Some(step) = wording::step(action) {
            self.context.printer.note(format_args!("{}: {step}", self.cluster.name));
        }
        Ok(())
    }

    fn act(&self, action: &SiteAction) -> Result<(), WorkError> {
        match action {
            SiteAction::Start(_) | SiteAction::TryStart(_) | SiteAction::Restart(_) => self.start(action)?,
            SiteAction::Create(new) => self.create(action, new)?,
            SiteAction::SaveSurvivor { .. } => self.save_backup(|path| self.save_source(action, path))?,
            SiteAction::SaveOldData { route, .. } => self.save_old_data(action, route),
            _ => {
                if matches!(action, SiteAction::DeliverSecrets(_)) {
                    self.warn_of_credentials();
                }
                let backup = self.backup.borrow();
                let archive = self.options.file.map(Spec::backup);
                self.on_hosts(
                    action,
                    Supplies { backup: backup.as_deref(), archive: archive.as_ref(), ..Supplies::default() },
                )?;
            }
        }
        Ok(())
    }

    fn act_on_workstation(&self, action: WorkstationAction) -> Result<(), Failure> {
        match action {
            WorkstationAction::SaveBackup => self.save_backup(|path| {
                let fetched = remote::block_on_read("the backup", backup::fetch(&self.access()?.context, None, path));
                fetched
                    .map(drop)
                    .map_err(|failure| failure.fix(("fix the cause, which this may show: ", raftctl("status"))))
            }),
            WorkstationAction::SaveContext => {
                self.keeps_context.set(true);
                self.access()?.remember(self.fleet().hosts.listed())
            }
            WorkstationAction::DeleteContext => {
                self.context_directory()?.map_or(Ok(()), |directory| saved_contexts::delete(&directory))
            }
        }
    }

    fn read_witness(&self, witness: &NamedWitness) -> Result<(Route, WitnessContents), String> {
        with_spinner(self.context, "reading the witness", || self.fleet().read_witness(witness))
    }

    fn close_witness(&self, route: &Route, witness: &NamedWitness) -> Result<(), String> {
        with_spinner(self.context, "closing the witness", || self.fleet().close_witness(route, witness))?;
        self.context.printer.note(format_args!("{}: closed the old witness", self.cluster.name));
        Ok(())
    }

    fn operator(&self) -> Result<Box<dyn Operator + '_>, Failure> {
        Ok(Box::new(ClusterOperator::new(&self.access()?.context, &self.cluster, &*self.is_interrupted).on_hosts()))
    }

    fn knows_leader(&self, timeout: Duration) -> Result<bool, Failure> {
        leadership::is_named(&self.access()?.context, timeout)
    }

    fn is_interrupted(&self) -> bool {
        (self.is_interrupted)()
    }

    fn confirm(&self, questions: &[Question]) -> Result<(), Failure> {
        if self.options.yes {
            self.findings.add_confirmed(self.context, questions);
        }
        let lines = self.say(|words| words.questions(questions));
        if self.prompts() && matches!(self.goal, Goal::Recovered(_)) {
            self.fleet.borrow_mut().retry_failed();
        }
        confirm_all(self.context, self.options.yes, &self.cluster.name, &lines)
    }

    fn prompts(&self) -> bool {
        !self.options.yes
    }

    fn show_progress(&self, action_count: usize) -> Box<dyn Fn()> {
        let progress = Progress::of_steps(self.context, &self.cluster.name, action_count);
        Box::new(move || progress.advance(1))
    }

    fn report(&self, event: Event<'_>) {
        let (context, findings) = (self.context, &self.findings);
        match event {
            Event::Planned(plan) => {
                let edits = plan.steps.differences.iter().filter(|found| found.edited).map(difference);
                let services =
                    self.say(|words| words.services(plan)).into_iter().map(|step| format!("about to {step}"));
                services
                    .chain(edits)
                    .chain(self.say(|words| words.survivors()))
                    .for_each(|line| findings.note_once(context, line));
            }
            Event::Warning(warning) => {
                self.say(|words| words.warning(warning)).into_iter().for_each(|found| findings.add(context, found))
            }
            Event::Status(report) => {
                self.leader.replace(report.leader.clone());
                for problem in report.problems.iter().filter(|problem| problem.severity == Severity::Warning) {
                    findings
                        .add(context, Finding::warning("status", format!("{} ({})", problem.message, problem.code)));
                }
            }
            Event::RollingBack => {
                context.printer.note("a node has failed with the new binary; returning to the former binary")
            }
        }
    }
}
