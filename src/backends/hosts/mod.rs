//! The backend for nodes on hosts. `raftctl_hosts` does the work on each host.
//!
//! `Hosts` has what a command knows, and outlasts the loop. `HostBackend` joins it with the user and the workstation.

mod act;
mod check;
mod observe;

use std::cell::{Cell, Ref, RefCell};
use std::path::{Path, PathBuf};
use std::time::Duration;

use raftctl_admin::invitations::InvitationRequest;
use raftctl_archive::rules::lineage::FolderFacts;
use raftctl_cluster::drive::{self, Backend, Round};
use raftctl_cluster::inventory::Placement;
use raftctl_cluster::operator::Operator;
use raftctl_cluster::plan::action::{Action, Check, SiteAction, WorkstationAction};
use raftctl_cluster::plan::finding::Question;
use raftctl_cluster::plan::observed::Leader;
use raftctl_cluster::plan::site::Route;
use raftctl_cluster::plan::witness::{NamedWitness, WitnessContents};
use raftctl_cluster::plan::{Goal, Needs, Observed, Patience};
use raftctl_cluster::spec::{NodeConfig, Spec};
use raftctl_cluster::work_error::WorkError;
use raftctl_diagnostic::Failure;
use raftctl_hosts::act::Supplies;
use raftctl_hosts::binaries::Binaries;
use raftctl_hosts::fleet::{Fleet, Locking, Notice, purged_directories};
use raftctl_hosts::protocol::Request;
use raftctl_hosts::readiness;
use raftctl_hosts::session::Agent;
use raftctl_hosts::transport::Transport;
use raftctl_hosts::tunnel::SavedHost;
use raftctl_recovery::archives::folders_in;
use raftctl_recovery::replacer::{OtherMachines, Replacer, in_place_of_hosts};
use raftctl_storage::layout::BackupConfig;

pub use self::act::listed;
pub use self::observe::{LEADER_TIMEOUT, survey, why_no_leader};
use crate::backups::refuse_source_inside;
use crate::{Event, Terminal};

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

/// The saved context of the cluster, and requests to its nodes with the user's identity.
pub trait Workstation {
    fn saved_context(&self) -> Result<Option<SavedCluster>, Failure>;

    /// Saves the listed hosts in the context.
    fn save_context(&self, hosts: &Observed) -> Result<(), Failure>;

    fn delete_context(&self) -> Result<(), Failure>;

    /// Whether the nodes at the saved addresses have a leader. Fails if none answers.
    fn has_leader_at_saved_addresses(&self) -> Result<bool, Failure>;

    /// Adds addresses of nodes to the context.
    fn learn(&self, addresses: Vec<String>) -> Result<(), Failure>;

    /// Lets requests reach a node with these new settings.
    fn follow(&self, config: &NodeConfig) -> Result<(), Failure>;

    fn operator(&self) -> Result<Box<dyn Operator + '_>, Failure>;

    /// Whether a node names a leader within this time.
    fn knows_leader(&self, timeout: Duration) -> Result<bool, Failure>;

    /// Reads the members and the settings. The leader's name takes another request.
    fn ask_leader(&self, patience: Patience, needs_name: bool) -> Result<Leader, Failure>;

    /// Returns the token for a new node.
    fn invite(&self, invitation: &InvitationRequest<'_>) -> Result<String, Failure>;

    fn fetch_backup(&self, path: &Path) -> Result<(), Failure>;

    /// Creates the private directory for backups that the user has not given a name.
    fn backup_directory(&self) -> Result<PathBuf, Failure>;
}

/// What a saved context says about its cluster.
pub struct SavedCluster {
    pub cluster_id: String,
    pub hosts: Vec<SavedHost>,
    pub addresses: Vec<String>,
    pub directory: PathBuf,
}

pub enum HostEvent<'a> {
    Notice(Notice<'a>),
    /// A new cluster has its first node.
    Created(&'a Route),
    BackupSaved(&'a Path),
    /// An old node has writes that the new cluster lacks. `saved` is the file with its data.
    WritesLost {
        route: &'a Route,
        saved: Result<&'a Path, Failure>,
    },
    /// The warning about credentials of the store that will expire.
    TemporaryCredentials(String),
    WitnessClosed,
}

pub struct Hosts<'a> {
    cluster: String,
    pub goal: Goal,
    pub options: Options<'a>,
    fleet: RefCell<Fleet>,
    /// Whether nothing has happened since the hosts were last asked.
    is_current: Cell<bool>,
    keeps_context: Cell<bool>,
    /// The members that keep their secrets, because the store is broken.
    cut_off_from_store: RefCell<Vec<Route>>,
    /// Whether this command has tried to fence the old witnesses.
    has_fenced: Cell<bool>,
    leader_failure: RefCell<Option<Failure>>,
    start_failure: RefCell<Option<Failure>>,
    backup: RefCell<Option<PathBuf>>,
}

impl<'a> Hosts<'a> {
    /// Contacts no host yet.
    pub fn new(
        cluster: &str,
        goal: Goal,
        options: Options<'a>,
        transport: Box<dyn Transport>,
        locking: Locking,
    ) -> Result<Self, Failure> {
        let is_succeeded =
            matches!(goal, Goal::Recovered(_)) || matches!(&goal, Goal::File(goal) if goal.description.is_fresh);
        let agent = match goal {
            Goal::Upgraded => Agent::New,
            // An older agent would drop a part of what the new cluster inherits.
            _ if is_succeeded || options.backup_contents.is_some() => Agent::New,
            _ => Agent::Installed,
        };
        let locking = (!options.only_looks).then_some(locking);
        let mut fleet = Fleet::new(cluster, transport, Binaries::new(options.binaries)?, agent, locking);
        fleet.seeks_survivors = matches!(goal, Goal::Recovered(_));
        fleet.has_archive = options.replacer.and(options.file).is_some_and(|file| file.common.backup.to.is_some());
        let replaces = is_succeeded || matches!(goal, Goal::Purged);
        Ok(Hosts {
            cluster: cluster.to_owned(),
            goal,
            fleet: RefCell::new(fleet),
            is_current: Cell::new(false),
            keeps_context: Cell::new(!options.only_looks && !replaces),
            has_fenced: Cell::new(false),
            cut_off_from_store: RefCell::default(),
            leader_failure: RefCell::default(),
            start_failure: RefCell::default(),
            backup: RefCell::new(options.backup.map(Path::to_path_buf)),
            options,
        })
    }

    pub fn fleet(&self) -> Ref<'_, Fleet> {
        self.fleet.borrow()
    }

    /// Whether the context is saved for later commands. A cluster that is about to be replaced gets none.
    pub fn keeps_context(&self) -> bool {
        self.keeps_context.get()
    }

    /// Why no leader has answered.
    pub fn leader_failure(&self) -> Option<Failure> {
        self.leader_failure.borrow().clone()
    }

    /// Why a node did not start, if the plan has continued without it.
    pub fn start_failure(&self) -> Option<Failure> {
        self.start_failure.borrow().clone()
    }

    /// The backup to restore, or the file that a check has chosen for a new one.
    pub fn backup(&self) -> Option<PathBuf> {
        self.backup.borrow().clone()
    }

    /// The folders in the store of the file.
    pub fn folders(&self) -> Result<Vec<FolderFacts>, Failure> {
        let section = self.backup_section();
        OtherMachines::folders(self, &section).or_else(|failure| in_place_of_hosts(folders_in(&section, None), failure))
    }

    fn replacer(&self) -> &Replacer {
        self.options.replacer.expect("only a file creates a cluster")
    }

    fn backup_section(&self) -> BackupConfig {
        self.options.file.expect("only a cluster file has such a section").backup()
    }
}

impl OtherMachines for Hosts<'_> {
    fn folders(&self, section: &BackupConfig) -> Result<Vec<FolderFacts>, Failure> {
        raftctl_hosts::backup::folders(&self.fleet(), section)
    }

    fn folders_of_node(&self, route: &Route, directory: &Path, address: &str) -> Result<Vec<FolderFacts>, Failure> {
        let request = Request::ListArchivesOfNode { data_dir: directory.to_path_buf(), address: address.to_owned() };
        self.fleet().at(route)?.session.ask(&request)
    }

    fn read_witness(&self, witness: &NamedWitness) -> Result<(Route, WitnessContents), String> {
        self.fleet().read_witness(witness)
    }
}

pub struct HostBackend<'a> {
    pub hosts: &'a Hosts<'a>,
    pub terminal: &'a dyn Terminal,
    pub workstation: &'a dyn Workstation,
}

impl HostBackend<'_> {
    fn notify(&self, event: HostEvent<'_>) {
        self.terminal.report(Event::Hosts(event));
    }
}

impl Backend for HostBackend<'_> {
    fn placement(&self) -> Placement {
        Placement::Hosts
    }

    fn observe(&self, needs: Needs) -> Result<Observed, Failure> {
        self.observe_hosts(needs)
    }

    fn check(&self, check: &Check, round: &Round) -> Result<(), Failure> {
        match check {
            Check::Sites(wanted) => Ok(readiness::check(&self.hosts.fleet(), wanted)?),
            Check::BackupFile { .. } if self.hosts.options.only_looks => Ok(()),
            Check::BackupFile { is_repeated } => self.choose_backup_file(*is_repeated),
            Check::Store { routes, continues, members } => {
                self.check_store(routes, *continues, members, &round.observed)
            }
            Check::Replacement { ended: wanted } => self.check_replacement(*wanted, round),
            Check::BackupSurvives => {
                // This command may run on one of the hosts.
                let context = self.workstation.saved_context()?.map(|saved| saved.directory);
                let fleet = self.hosts.fleet();
                let mut deleted = fleet.machines().flat_map(purged_directories).chain(&context);
                deleted.try_for_each(|directory| {
                    refuse_source_inside(self.hosts.options.backup.as_slice(), None, directory)
                })
            }
        }
    }

    fn begin(&self, action: &Action) -> Result<(), Failure> {
        self.resume_fencing()?;
        self.terminal.report(Event::Action(action));
        Ok(())
    }

    fn act(&self, action: &SiteAction) -> Result<(), WorkError> {
        match action {
            SiteAction::Start(_) | SiteAction::TryStart(_) | SiteAction::Restart(_) => self.start(action)?,
            SiteAction::Create(new) => self.create(action, new)?,
            SiteAction::SaveSurvivor { .. } => self.save_backup(|path| self.save_source(action, path))?,
            SiteAction::SaveOldData { route, .. } => self.save_old_data(action, route),
            SiteAction::DeliverSecrets(routes) if *routes == *self.hosts.cut_off_from_store.borrow() => {}
            _ => {
                if matches!(action, SiteAction::DeliverSecrets(_)) {
                    self.warn_of_credentials();
                }
                let backup = self.hosts.backup.borrow();
                let archive = self.hosts.options.file.map(Spec::backup);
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
            WorkstationAction::SaveBackup => self.save_backup(|path| self.workstation.fetch_backup(path)),
            WorkstationAction::SaveContext => {
                self.hosts.keeps_context.set(true);
                self.workstation.save_context(&self.hosts.fleet().hosts)
            }
            WorkstationAction::DeleteContext => self.workstation.delete_context(),
        }
    }

    fn read_witness(&self, witness: &NamedWitness) -> Result<(Route, WitnessContents), String> {
        self.terminal.frontend().during("reading the witness", || self.hosts.fleet().read_witness(witness))
    }

    fn close_witness(&self, route: &Route, witness: &NamedWitness) -> Result<(), String> {
        self.terminal.frontend().during("fencing the witness", || self.hosts.fleet().close_witness(route, witness))?;
        self.notify(HostEvent::WitnessClosed);
        Ok(())
    }

    fn operator(&self) -> Result<Box<dyn Operator + '_>, Failure> {
        self.workstation.operator()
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
        let all = self.hosts.options.replacer.map(|replacer| replacer.with_own_questions(questions));
        self.terminal.confirm(all.as_deref().unwrap_or(questions))?;
        if self.prompts() && matches!(self.hosts.goal, Goal::Recovered(_)) {
            self.hosts.fleet.borrow_mut().retry_failed();
        }
        Ok(())
    }

    fn prompts(&self) -> bool {
        !self.hosts.options.yes
    }
}

#[cfg(test)]
mod tests;
