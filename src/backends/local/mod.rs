//! The backend for nodes on this machine. `raftctl_cluster` does the work on each directory and process.

mod act;
pub mod checks;
pub mod disks;
pub mod failures;
mod observe;

use std::path::Path;
use std::time::Duration;

use raftctl_client::ClientOptions;
use raftctl_client::view::ClusterView;
use raftctl_cluster::drive::{self, Backend, Round};
use raftctl_cluster::failures::unusable;
use raftctl_cluster::inventory::Placement;
use raftctl_cluster::local::{LocalCluster, LocalNode};
use raftctl_cluster::local_sites::{self, record_failure};
use raftctl_cluster::lost::LostNode;
use raftctl_cluster::make::Backup;
use raftctl_cluster::newcomers::{self, Applicant};
use raftctl_cluster::operator::Operator;
use raftctl_cluster::plan::action::{Action, Check, SiteAction, Start, WorkstationAction};
use raftctl_cluster::plan::finding::Question;
use raftctl_cluster::plan::observed::Leader;
use raftctl_cluster::plan::site::Route;
use raftctl_cluster::plan::witness::{NamedWitness, WitnessContents};
use raftctl_cluster::plan::{Goal, Needs, Observed};
use raftctl_cluster::progress::Progress;
use raftctl_cluster::work_error::WorkError;
use raftctl_cluster::{applied, keep_running, stop};
use raftctl_diagnostic::Failure;
use raftctl_recovery::archives::check_store;
use raftctl_recovery::replacer::Replacer;

use self::disks::read_record;
use crate::backups::refuse_source_inside;
use crate::{Event, Terminal};

/// What the user has typed, beside the goal.
#[derive(Default)]
pub struct Options<'a> {
    /// Whether the command changes nothing, and so has time to read the logs of a stopped cluster.
    pub only_looks: bool,
    /// The backup with which a new cluster begins.
    pub backup: Option<&'a Backup>,
    /// The files and directories from which that backup was read.
    pub sources: Vec<&'a Path>,
    /// The option that has selected a point in time in them.
    pub moment: Option<String>,
    /// For a command that may create a cluster.
    pub replacer: Option<&'a Replacer>,
    /// Whether the nodes of a new cluster get no CA key.
    pub external_ca: bool,
    /// Whether a new cluster takes free ports in place of those that other clusters on this machine have.
    pub avoids_other_clusters: bool,
}

/// Requests with the user's identity, and the command's own process as a supervisor of nodes.
pub trait Workstation {
    fn operator(&self) -> Box<dyn Operator + '_>;

    /// Whether a node names a leader within this time.
    fn knows_leader(&self, timeout: Duration) -> Result<bool, Failure>;

    /// Reads the members and the settings, through the nodes on this machine or those `elsewhere`.
    fn ask_leader(&self, timeout: Option<Duration>, elsewhere: Option<ClientOptions>) -> Result<Leader, Failure>;

    fn status(&self, timeout: Option<Duration>) -> Result<ClusterView, Failure>;

    /// Lets the cluster admit a node, and creates the node's directory.
    fn admit(&self, applicant: Applicant<'_>) -> Result<LocalNode, Failure>;

    /// Fails if the witness at this address belongs to another cluster.
    fn refuse_taken_witness(&self, address: &str) -> Result<(), Failure>;

    /// Called before each action, which may be the first that needs processes.
    fn prepare_supervisor(&self, action: &Action) -> Result<(), Failure>;

    /// None unless this process now becomes the supervisor of these nodes.
    fn start_in_foreground(&self, nodes: &[LocalNode]) -> Option<Result<(), Failure>>;
}

pub enum LocalEvent<'a> {
    /// An observation, and the damaged nodes in it.
    Observed(&'a Observed, Vec<LostNode>),
    Progress(Progress<'a>),
    /// A new cluster has these nodes.
    Created(&'a [LocalNode]),
    /// A node that has a unit was started without systemd, which will therefore neither stop nor restart it.
    OutsideService {
        node: &'a str,
        unit: &'a str,
    },
    /// The plan continues without a node, which is either leaving or damaged.
    NotStarted {
        error: WorkError,
        is_leaving: bool,
    },
    /// This node did not stop in time.
    Killed(String),
    Restarted(&'a [Start]),
    /// A purge has left the data of these nodes, which an earlier command has removed.
    DataKept(&'a [LocalNode]),
}

pub struct LocalBackend<'a> {
    pub cluster: &'a LocalCluster,
    pub goal: &'a Goal,
    pub options: &'a Options<'a>,
    pub terminal: &'a dyn Terminal,
    pub workstation: &'a dyn Workstation,
}

impl LocalBackend<'_> {
    fn notify(&self, event: LocalEvent<'_>) {
        self.terminal.report(Event::Local(event));
    }

    fn on_progress(&self) -> impl Fn(Progress<'_>) {
        |progress| self.notify(LocalEvent::Progress(progress))
    }

    fn wrong_placement(&self) -> Failure {
        failures::wrong_placement(&self.cluster.name)
    }
}

impl Backend for LocalBackend<'_> {
    fn placement(&self) -> Placement {
        Placement::Local
    }

    fn observe(&self, needs: Needs) -> Result<Observed, Failure> {
        let (mut observed, lost) = local_sites::observe(self.cluster, self.goal, needs)?;
        if needs.logs {
            let has_archive = self.goal.description().is_some_and(|one| one.spec.common.backup.to.is_some());
            if has_archive || self.options.backup.is_some() {
                self.add_remains(&mut observed);
            }
        } else if let Some(patience) = needs.leader.filter(|_| observed.has_cluster()) {
            self.add_members(patience, &mut observed)?;
        }
        self.notify(LocalEvent::Observed(&observed, lost));
        Ok(observed)
    }

    fn check(&self, wanted: &Check, round: &Round) -> Result<(), Failure> {
        let Some(description) = self.goal.description() else { return Err(self.wrong_placement()) };
        match wanted {
            Check::Sites(_) => self.check_sites(description, round),
            Check::BackupSurvives => {
                refuse_source_inside(&self.options.sources, self.options.moment.clone(), &self.cluster.directory)
            }
            Check::Store { continues, .. } => {
                let record = if *continues { read_record(&self.cluster.directory)? } else { None };
                let folder = record.map(|record| format!("{}-{}", record.cluster, record.cluster_id));
                check_store(&description.spec.backup(), folder)
            }
            Check::Replacement { ended: wanted } => {
                let of_diff = Replacer::of_file(&self.cluster.name, Some(&description.spec), false);
                self.check_replacement(self.options.replacer.unwrap_or(&of_diff), *wanted, round)
            }
            Check::BackupFile { .. } => Err(self.wrong_placement()),
        }
    }

    fn begin(&self, action: &Action) -> Result<(), Failure> {
        self.workstation.prepare_supervisor(action)?;
        self.terminal.report(Event::Action(action));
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
                self.stop_cluster()?;
            }
            SiteAction::MarkArchive(_) => self.mark_archive()?,
            SiteAction::Create(new) => self.create(new)?,
            SiteAction::SaveFiles { files, .. } => {
                self.save_overrides()?;
                applied::save(directory, files).map_err(|error| record_failure(&error))?;
            }
            SiteAction::Retire { routes, purge } => self.retire(routes, *purge)?,
            SiteAction::SetAside { route, id } => {
                newcomers::set_aside(&self.cluster.node(&route.node), *id, &self.on_progress())?
            }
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
            | SiteAction::SaveOldData { .. } => return Err(self.wrong_placement().into()),
        }
        Ok(())
    }

    fn act_on_workstation(&self, action: WorkstationAction) -> Result<(), Failure> {
        match action {
            WorkstationAction::SaveContext => {
                if self.goal.purges() {
                    self.notify(LocalEvent::DataKept(&disks::removed_nodes(self.cluster)?));
                }
                self.save_path()
            }
            WorkstationAction::DeleteContext => Ok(stop::remove_cluster(self.cluster, &self.on_progress())?),
            WorkstationAction::SaveBackup => Err(self.wrong_placement()),
        }
    }

    fn read_witness(&self, witness: &NamedWitness) -> Result<(Route, WitnessContents), String> {
        self.terminal.frontend().read_witness(witness)
    }

    fn close_witness(&self, _: &Route, witness: &NamedWitness) -> Result<(), String> {
        self.terminal.frontend().close_witness(witness)
    }

    fn operator(&self) -> Result<Box<dyn Operator + '_>, Failure> {
        Ok(self.workstation.operator())
    }

    fn knows_leader(&self, timeout: Duration) -> Result<bool, Failure> {
        self.workstation.knows_leader(timeout)
    }

    fn is_interrupted(&self) -> bool {
        self.terminal.is_interrupted()
    }

    fn show_progress(&self, action_count: usize) -> Box<dyn Fn()> {
        self.terminal.show_progress(action_count)
    }

    fn report(&self, event: drive::Event<'_>) {
        self.terminal.report(Event::Loop(event));
    }

    fn confirm(&self, questions: &[Question]) -> Result<(), Failure> {
        let all = self.options.replacer.map(|replacer| replacer.with_own_questions(questions));
        self.terminal.confirm(all.as_deref().unwrap_or(questions))
    }
}
