//! Applies a plan: creates a new cluster of one node, with all data of the chosen survivor.
//!
//! It is a restored cluster like that of a backup: another identity, another authority, higher revisions. So no node of
//! the old cluster can join it, by accident or otherwise. It is the old cluster's successor, unless the user wants a copy.
//! The survivor's directory, and those next to it, get a note that makes their nodes refuse to start; their data is not
//! changed.

use std::fs;
use std::path::{Path, PathBuf};

use raftctl_cluster::atomic_file::write_public;
use raftctl_cluster::failures::unusable;
use raftctl_cluster::file_failures::unwritable;
use raftctl_cluster::inventory::{LifeEvent, Placement};
use raftctl_cluster::make::{self, Backup, MakeError, NewCluster};
use raftctl_cluster::plan::finding::{Question, Refusal};
use raftctl_cluster::plan::remains::{Log, Remains};
use raftctl_cluster::plan::replacement::{Consequences, NewData, Replacement};
use raftctl_cluster::plan::site::Route;
use raftctl_cluster::plan::witness::NamedWitness;
use raftctl_cluster::quoting::quoted_path;
use raftctl_cluster::replacing::evidence::{OldNodes, Preference, Start};
use raftctl_cluster::spec::{self, NodeConfig, Spec};
use raftctl_cluster::{local, node_log, place};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::log::Source;
use raftctl_inspect::recovery_plan::Plan;
use raftctl_inspect::stopped_nodes::Doubt;
use raftctl_inspect::survivor::Survivor;
use raftctl_raft::NodeId;
use raftctl_storage::layout::{self, BackupConfig, ProgramCommand};
use raftctl_system::clock::wall_ms;

use super::plan::{warn_of_dropped, warn_of_forks};
use super::{close_witnesses, complete_calls, read_survivor, read_witnesses};
use crate::Frontend;
use crate::earlier_state::PROGRAM_OFF;
use crate::replacer::{Replacer, Verdict, read_handover};

/// What the user asks for.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    pub plan: &'a Plan,
    /// The name of the new cluster.
    pub cluster: &'a str,
    /// The state directory, which has the clusters of this machine.
    pub home: &'a Path,
    /// The directory of the chosen survivor.
    pub data_dir: &'a Path,
    pub new_data_dir: Option<&'a Path>,
    /// Replaces the command of the survivor's program.
    pub program: Option<&'a str>,
    pub wants_copy: bool,
    pub prefers: Option<Preference>,
}

/// A recovery that has read all that is left of the old cluster.
pub struct Recovery<'a> {
    frontend: &'a dyn Frontend,
    request: Request<'a>,
    pub survivor: Survivor,
    /// The survivor's directory, and after it those of the other old nodes on this machine.
    pub old_directories: Vec<PathBuf>,
    log: Log,
    remains: Remains,
    consequences: Consequences,
    lost_calls: Option<Doubt>,
    replacer: Replacer,
}

/// A cluster that already has the wanted name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExistingCluster {
    OfSamePlan,
    Other,
}

/// The only node of the new cluster.
pub struct NewNode {
    spec: Spec,
    pub directory: PathBuf,
    /// The data of the survivor, or that of the archive.
    pub backup: Backup,
    pub verdict: Verdict,
}

/// Reads the survivor that the plan has chosen, which must not have changed since its scan.
pub fn read_chosen(frontend: &dyn Frontend, plan: &Plan, data_dir: &Path) -> Result<Survivor, Failure> {
    let survivor = read_survivor(frontend, &Source::at(data_dir))?;
    plan.check_against(&survivor.scan).map_err(|error| {
        Failure::new(Code::OtherDirectory, "the plan does not match this directory").because(&error).fix(format!(
            "apply it on the machine of {}; if its node has run since, create a new scan and plan",
            plan.chosen
        ))
    })?;
    Ok(survivor)
}

impl<'a> Recovery<'a> {
    /// Changes nothing, but may run the user's program.
    pub fn new(
        frontend: &'a dyn Frontend,
        request: Request<'a>,
        mut survivor: Survivor,
    ) -> Result<Recovery<'a>, Failure> {
        let source = Source::at(request.data_dir);
        let lost_calls = complete_calls(frontend, &source, request.program, &mut survivor)?;
        let old_directories = old_directories(request.home, request.data_dir, &survivor)?;
        let log = node_log::of_survivor(&old_directories[0], &survivor);
        let archive = BackupConfig::read(&log.directory).unwrap_or_default();
        let mut logs = vec![log.clone()];
        // The plan has ranked the other survivors, so they matter only if they have another history.
        for scan in request.plan.forked() {
            let route = Route::here(&scan.node);
            let other = Log { route, node: NodeId(scan.node_id), outline: scan.into(), can_vote: false, ..log.clone() };
            logs.extend(Some(other).filter(|other| other.last() <= log.last()));
        }
        let remains = Remains { logs, unreadable: Vec::new(), witnesses: read_witnesses(frontend, &log) };
        let replacement = Replacement {
            old_id: Some(log.cluster_id),
            remains: Some(&remains),
            data: NewData::Survivor(log.as_source()),
            has_archive: archive.to.is_some(),
            ..Replacement::new(LifeEvent::Recover, Placement::Local)
        };
        let consequences = replacement.consequences();
        let start = Start::Recovery { cluster: survivor.scan.cluster.clone(), prefers: request.prefers };
        let mut replacer = Replacer::new(request.cluster, start, archive);
        replacer.intent.wants_copy = request.wants_copy;
        replacer.delivered = Some(layout::identity_dir(&log.directory));
        Ok(Recovery { frontend, request, survivor, old_directories, log, remains, consequences, lost_calls, replacer })
    }

    pub fn backup(&self) -> Backup {
        Backup::new(self.survivor.cluster_id, self.survivor.loaded.clone())
    }

    /// One question about each witness.
    pub fn questions(&self) -> &[Question] {
        &self.consequences.questions
    }

    /// As `Replacer::must_ask_about_ca_key`, after `check`.
    pub fn must_ask_about_ca_key(&self) -> bool {
        self.replacer.must_ask_about_ca_key()
    }

    /// None if the name of the new cluster is free.
    pub fn existing_cluster(&self) -> Option<ExistingCluster> {
        local::find(self.request.home, self.request.cluster)?;
        let found = fs::read_to_string(layout::superseded_file(&self.log.directory));
        Some(if found.is_ok_and(|found| found == self.note()) {
            ExistingCluster::OfSamePlan
        } else {
            ExistingCluster::Other
        })
    }

    /// Fails if the recovery must not begin. A preview only warns of what the user can change until the real run.
    pub fn check(&self, is_preview: bool) -> Result<NewNode, Failure> {
        // A preview has warned of an earlier recovery when it read the survivor.
        if !is_preview {
            self.refuse_second_recovery()?;
        }
        self.refuse_running(is_preview)?;
        let nodes = OldNodes {
            remains: self.remains.clone(),
            handovers: self.old_directories.iter().map(|directory| read_handover(directory)).collect(),
            ended: Some(self.log.cluster_id),
            may_be_copies: true,
            are_all_seen: false,
        };
        let verdict = self.replacer.decide(self.frontend, nodes, None)?;
        let Request { cluster, home, new_data_dir, program, .. } = self.request;
        let mut spec = description(cluster, &self.survivor, &self.log.directory, program)?;
        self.refuse_unusable_address(&spec, is_preview)?;
        let directory = match new_data_dir {
            Some(directory) => empty_place(directory)?,
            None => home.join(cluster).join("nodes").join(&self.survivor.scan.node),
        };
        let program = program.or(spec.nodes[0].own.program.as_ref().map(|program| program.command.as_str()));
        let backup = self.replacer.download(self.frontend, program)?.unwrap_or_else(|| self.backup());
        spec.settings = backup.loaded.settings.clone();
        Ok(NewNode { spec, directory, backup, verdict })
    }

    /// Warns of the writes that the new cluster lacks. Returns the entries that are left out because of damage, in words.
    pub fn warn_of_losses(&self) -> Option<String> {
        let scan = &self.survivor.scan;

        self.lost_calls.iter().for_each(|doubt| self.frontend.alert(doubt));
        let dropped = warn_of_dropped(self.frontend, self.request.plan, Some(scan), &self.old_directories);
        warn_of_forks(self.frontend, self.request.plan);
        dropped
    }

    /// Replaces the old cluster, and returns whether its witnesses are closed. `explain` words a failed creation.
    pub fn carry_out(
        &self,
        node: &mut NewNode,
        explain: impl FnOnce(MakeError) -> Failure,
        on_open_witness: impl Fn(&NamedWitness, &str),
    ) -> Result<bool, Failure> {
        self.create(node, explain)?;
        // Last, so that a recovery that fails leaves the witness as it is. The new node does not run yet.
        node.verdict.fence(|witness| self.frontend.close_witness(witness));
        Ok(close_witnesses(self.frontend, &self.consequences, on_open_witness))
    }

    /// Repeats the last step for `ExistingCluster::OfSamePlan`, because the earlier run may have ended before it.
    pub fn finish_earlier_run(&self, on_open_witness: impl Fn(&NamedWitness, &str)) {
        close_witnesses(self.frontend, &self.consequences, on_open_witness);
    }

    /// Marks the old nodes as superseded, and creates the new cluster.
    fn create(&self, node: &NewNode, explain: impl FnOnce(MakeError) -> Failure) -> Result<(), Failure> {
        let takeover = self.replacer.decide_again(self.frontend, None)?.takeover;
        // The notes are written first: no user may run both clusters. A node must be able to read one of root.
        for directory in &self.old_directories {
            let file = layout::superseded_file(directory);
            write_public(&file, self.note().as_bytes()).map_err(|error| unwritable(&file, &error))?;
        }
        let Request { cluster, home, new_data_dir, .. } = self.request;
        let node_dir = new_data_dir.map(|_| node.directory.as_path());
        for place in [Some(home), node_dir.and_then(Path::parent)].into_iter().flatten() {
            fs::create_dir_all(place).map_err(|error| unusable(place, &error))?;
        }
        let directory = home.join(cluster);
        let new_cluster =
            NewCluster { backup: Some(&node.backup), node_dir, ..NewCluster::new(&directory, &node.spec, wall_ms()) };
        self.frontend.during("creating the new cluster", || make::make_with(&new_cluster, &takeover)).map_err(explain)
    }

    /// The note for a node that must not run any more.
    fn note(&self) -> String {
        let Plan { chosen, checksum, .. } = self.request.plan;
        let cluster = self.request.cluster;
        format!("the cluster {cluster} continues from the data of {chosen}, using the plan with checksum {checksum}\n")
    }

    fn refuse_second_recovery(&self) -> Result<(), Failure> {
        let file = layout::superseded_file(&self.log.directory);
        let successor = layout::superseded(&self.log.directory).map_err(|error| {
            Failure::new(Code::Unreadable, format!("cannot read {}", file.display())).because(&error)
        })?;
        let remains = Remains { logs: vec![Log { successor, ..self.log.clone() }], ..self.remains.clone() };
        let checked = remains.refuse_second_recovery(self.log.cluster_id, Some(self.note().trim()));
        let Err(Refusal::AlreadyRecovered { note, .. }) = checked else { return Ok(()) };
        Err(Failure::new(Code::NotRecovered, "an earlier recovery has already replaced this cluster").cause(note).fix(format!(
            "use that cluster, which may have later writes; only if it is lost too, or was never used, delete {} and run \
             the same command again",
            quoted_path(&file)
        )))
    }

    /// A running node does not read its note, and would go on accepting writes that the new cluster lacks.
    fn refuse_running(&self, is_preview: bool) -> Result<(), Failure> {
        let running = self.old_directories.iter().find(|directory| layout::node_process(directory).is_some());
        let Some(running) = running.map(|directory| directory.display()) else { return Ok(()) };
        if is_preview {
            self.frontend.alert(&format_args!("without --dry-run, this is refused while the node in {running} runs"));
            return Ok(());
        }
        let status = raftctl("status").with(format_args!("--cluster {}", self.request.plan.cluster));
        Err(Failure::new(Code::NodeRunning, format!("the node in {running} is running"))
            .cause("the plan gives it up, but it may have newer writes, and may still accept more")
            .fix((
                "see whether the cluster works: ",
                status,
                "\nif not, stop that node, scan it, and create a new plan",
            )))
    }

    /// The new node gets the address of the survivor.
    fn refuse_unusable_address(&self, spec: &Spec, is_preview: bool) -> Result<(), Failure> {
        let Err(error) = make::check_addresses(spec, &[]) else { return Ok(()) };
        let file = quoted_path(&layout::node_file(&self.log.directory));
        let fix = format!("for another address, change `listen` and `advertise` in {file}");
        if is_preview {
            self.frontend.alert(&format_args!("without --dry-run, this is refused: {error}\n{fix}"));
            return Ok(());
        }
        Err(Failure::new(Code::AddressTaken, "the new node cannot use the address of the survivor")
            .because(&error)
            .fix(fix))
    }
}

/// The directory of the new node, which must be empty.
fn empty_place(directory: &Path) -> Result<PathBuf, Failure> {
    if place::blocking_files(directory, place::NODE_FILE).is_ok_and(|names| names.is_empty()) {
        return std::path::absolute(directory).map_err(|error| unusable(directory, &error));
    }
    Err(Failure::new(Code::ClusterExists, format!("{} is not empty", directory.display()))
        .cause("a new node needs its own directory")
        .fix("choose another one with --new-data-dir"))
}

/// The description of one node with the survivor's name, address and program. `program` replaces the latter.
fn description(cluster: &str, survivor: &Survivor, old: &Path, program: Option<&str>) -> Result<Spec, Failure> {
    let mut spec = spec::read(&spec::Source::Size { cluster: cluster.to_owned(), nodes: 1 }, None, &[])
        .map_err(|error| Failure::from(&error))?;
    let mut config = NodeConfig::in_directory(old, &survivor.file);
    config.advertise = Some(survivor.file.advertise.clone());
    if let Some(command) = program {
        config.program = (command != PROGRAM_OFF).then(|| Box::new(ProgramCommand::here(command)));
    }
    spec.set_only_node(&survivor.file.name, config);
    Ok(spec)
}

/// The survivor's directory, and after it those of the other nodes of its cluster on this machine. A copy of a
/// directory stands alone, so that a recovery can be rehearsed.
fn old_directories(home: &Path, data_dir: &Path, survivor: &Survivor) -> Result<Vec<PathBuf>, Failure> {
    let own_dir = fs::canonicalize(data_dir).map_err(|error| unusable(data_dir, &error))?;
    let own_dir = if layout::node_file(&own_dir).is_file() {
        own_dir
    } else {
        own_dir.parent().map(Path::to_path_buf).unwrap_or(own_dir)
    };
    let mut others = Vec::new();
    if let Some(parent) = own_dir.parent().filter(|parent| parent.ends_with("nodes")) {
        others.extend(
            fs::read_dir(parent).map_err(|error| unusable(data_dir, &error))?.flatten().map(|entry| entry.path()),
        );
    }
    for cluster in local::clusters(home)? {
        let nodes = local::readable_nodes(&cluster).into_iter();
        let directories: Vec<PathBuf> = nodes.filter_map(|node| fs::canonicalize(node.directory).ok()).collect();
        if directories.contains(&own_dir) {
            others.extend(directories);
        }
    }
    let mut all = vec![own_dir];
    for other in others.into_iter().filter_map(|other| fs::canonicalize(other).ok()) {
        if !all.contains(&other)
            && layout::NodeFile::read(&other).is_ok_and(|file| file.cluster_id == survivor.cluster_id)
        {
            all.push(other);
        }
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{TestFrontend, stopped_cluster};

    #[test]
    fn a_recovery_marks_all_old_nodes_and_is_not_repeated() {
        let home = tempfile::tempdir().unwrap();
        let nodes = stopped_cluster(home.path(), "demo");
        let frontend = TestFrontend::default();
        let scan = crate::manual::scan(&frontend, &Source::at(&nodes[0])).unwrap().scan;
        let plan = Plan::make(vec![scan], &[], &["n2".to_owned(), "n3".to_owned()]).unwrap();
        assert_eq!(read_chosen(&frontend, &plan, &nodes[1]).unwrap_err().code, Code::OtherDirectory);
        let recovery = |cluster| {
            let request = Request {
                plan: &plan,
                cluster,
                home: home.path(),
                data_dir: &nodes[0],
                new_data_dir: None,
                program: None,
                wants_copy: false,
                prefers: None,
            };
            Recovery::new(&frontend, request, read_chosen(&frontend, &plan, &nodes[0]).unwrap()).unwrap()
        };
        let first = recovery("new");
        assert_eq!(first.existing_cluster(), None);
        first.create(&first.check(false).unwrap(), |error| panic!("{error}")).unwrap();
        assert!(nodes.iter().all(|node| layout::superseded_file(node).exists()));

        assert_eq!(recovery("new").existing_cluster(), Some(ExistingCluster::OfSamePlan));
        assert_eq!(recovery("new").refuse_second_recovery(), Ok(()), "an interrupted run is continued");
        assert_eq!(recovery("demo").existing_cluster(), Some(ExistingCluster::Other));
        assert_eq!(recovery("second").check(false).err().unwrap().code, Code::NotRecovered);
        assert!(recovery("second").check(true).is_ok());
        assert!(frontend.messages.borrow().iter().any(|message| message.starts_with("an earlier recovery")));
    }
}
