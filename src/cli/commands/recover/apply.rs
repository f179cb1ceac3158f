//! `raftctl recover apply`: creates a new cluster of one node, with all data of the chosen survivor.
//!
//! It is a restored cluster like that of a backup: another identity, another authority, higher revisions. So no node of
//! the old cluster can join it, by accident or otherwise. The survivor's directory, and those next to it, get a note
//! that makes their nodes refuse to start; their data is not changed.

use std::fs;
use std::path::{Path, PathBuf};

use raftctl_cluster::failures::unusable;
use raftctl_cluster::make::{self, Backup, NewCluster};
use raftctl_cluster::plan::action::Check;
use raftctl_cluster::spec::{self, NodeConfig, Source as SpecSource, Spec};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::log::Source;
use raftctl_inspect::recovery_plan::Plan;
use raftctl_inspect::survivor::Survivor;
use raftctl_node::wall_ms;
use raftctl_storage::layout::{self, BackupConfig, ProgramCommand};

use super::plan::{warn_of_dropped, warn_of_forks};
use super::{name_after, read_plan, read_survivor, witness};
use crate::Context;
use crate::base::arguments::cluster_name;
use crate::base::facts;
use crate::base::files::{is_free, write_open_file};
use crate::local::clusters::losses::ArchiveEnd;
use crate::targets::new_cluster::{creation_failure, exists};
use crate::targets::program_calls::{PROGRAM_OFF, complete_program, has_calls};
use crate::targets::saved_contexts;
use crate::targets::selection;
use crate::terminal::confirm::confirm;
use crate::terminal::output::object;
use crate::terminal::progress::with_spinner;
use crate::text::words::{counted, quoted_path};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  # on a server, with your own hosts and paths:
  raftctl recover apply plan.json --data-dir /srv/raft/n2 --dry-run
  raftctl recover apply plan.json --data-dir /srv/raft/n2 --new-cluster shop-2
  raftctl recover apply plan.json --data-dir /srv/raft/n2 --new-data-dir /srv/raft/n2-recovered
  raftctl recover apply plan.json --data-dir ~/.local/state/raftctl/demo/nodes/n2 --yes

The directory must be that of the node named in the plan, unchanged since the scan. Its data is kept, but its node
will not start again, and neither will the other nodes that `cluster status` shows on this machine. A witness of the
old cluster is closed, even if the directory is only a copy.
Other machines join the new cluster with a token from `raftctl token create`. On this
machine, `raftctl cluster scale` adds nodes.")]
pub struct Args {
    /// Plan written by `recover plan`
    #[arg(value_name = "PLAN", value_hint = clap::ValueHint::FilePath)]
    pub plan: PathBuf,

    /// Directory of the surviving node named in the plan
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    pub data_dir: PathBuf,

    /// Name of the new cluster [default: the old name with -recovered appended]
    #[arg(long, value_name = "CLUSTER", value_parser = cluster_name)]
    pub new_cluster: Option<String>,

    /// Directory to create for the new cluster's node [default: one in the state directory]
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    pub new_data_dir: Option<PathBuf>,

    /// Command of the program, or `off` to discard its calls since the last snapshot [default: the one saved in the
    /// node's directory]
    #[arg(long, value_name = "COMMAND", value_hint = clap::ValueHint::CommandString)]
    pub program: Option<String>,

    /// Show the plan without changing anything
    #[arg(long)]
    pub dry_run: bool,

    /// Skip the confirmation
    #[arg(long)]
    pub yes: bool,
}

pub(super) fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let plan = read_plan(&arguments.plan)?;
    let source = Source::at(arguments.data_dir.clone());
    let mut survivor = read_survivor(context, &source)?;
    plan.check_against(&survivor.scan).map_err(|error| {
        Failure::new(Code::OtherDirectory, "the plan does not match this directory").because(&error).fix(format!(
            "apply it on the machine of {}; if its node has run since, create a new scan and plan",
            plan.chosen
        ))
    })?;
    let cluster = arguments.new_cluster.clone().unwrap_or_else(|| name_after(&plan.cluster, "recovered"));
    saved_contexts::refuse_context(&context.environment, &cluster)?;
    let home = selection::home(&context.environment)?;
    let directory = home.join(&cluster);
    let program = arguments.program.as_deref();
    let lost_calls = match has_calls(&source)? {
        true => complete_program(context, &source, program, &mut survivor.loaded, None)?,
        false => None,
    };
    let backup = Backup { cluster_id: survivor.cluster_id, loaded: survivor.loaded.clone() };
    let old_directories = old_directories(&home, &arguments.data_dir, &survivor)?;
    let archive = BackupConfig::read(&old_directories[0]).unwrap_or_default();
    let consequences = witness::consequences(&survivor, &old_directories[0], archive.to.is_some());
    if selection::find(&home, &cluster).is_some() {
        return Err(match fs::read_to_string(layout::superseded_file(&old_directories[0])) {
            Ok(found) if found == note(&cluster, &plan) => {
                // The earlier run may have ended before its last step.
                if !arguments.dry_run {
 witness::close_all(context, &consequences);
 }
                applied_before(&cluster, &plan)
            }
            _ => exists(&cluster, &directory, &backup).fix(
                "if an earlier recovery has created it, use that cluster; otherwise choose another name with --new-cluster NAME",
            ),
        });
    }
    if !arguments.dry_run {
        refuse_second_recovery(&old_directories[0], &note(&cluster, &plan))?;
    }
    refuse_running(context, &old_directories, &plan, arguments.dry_run)?;
    let spec = description(&cluster, &survivor, &old_directories[0], program)?;
    refuse_unusable_address(context, &spec, &old_directories[0], arguments.dry_run)?;
    let node_dir = arguments.new_data_dir.as_deref().map(empty_place).transpose()?;
    let new_node = node_dir.clone().unwrap_or_else(|| directory.join("nodes").join(&survivor.scan.node));
    let closing = witness::warn(context, &consequences);
    warn_of_later_archive(context, &archive, &survivor.scan.cluster, &consequences.checks);
    lost_calls.iter().for_each(|doubt| context.printer.alert(doubt));
    let dropped = warn_of_dropped(context, &plan, Some(&survivor.scan), &old_directories);
    warn_of_forks(context, &plan);
    let steps: Vec<String> =
        steps((&directory, &new_node), &survivor, &old_directories).into_iter().chain(closing.clone()).collect();
    let mut witness_closed = consequences.questions.first().map(|_| false);
    if !arguments.dry_run {
        confirm(context, arguments.yes, &question(&plan, !closing.is_empty(), dropped))?;
        // The notes are written first: no user may run both clusters. A node must be able to read one of root.
        old_directories
            .iter()
            .try_for_each(|dir| write_open_file(&layout::superseded_file(dir), note(&cluster, &plan).as_bytes()))?;
        for place in [Some(home.as_path()), node_dir.as_deref().and_then(Path::parent)].into_iter().flatten() {
            fs::create_dir_all(place).map_err(|error| unusable(place, &error))?;
        }
        let (backup, node_dir) = (Some(&backup), node_dir.as_deref());
        let making = NewCluster { backup, node_dir, ..NewCluster::new(&directory, &spec, wall_ms()) };
        with_spinner(context, "creating the new cluster", || make::make(&making))
            .map_err(|error| creation_failure(&cluster, &error))?;
        // Last, so that a recovery that fails leaves the witness as it is. The new node does not run yet.
        witness_closed = witness_closed.map(|_| witness::close_all(context, &consequences));
    }
    report(context, arguments, &cluster, &new_node, &survivor, (&steps, witness_closed))
}

/// `dropped`: the entries that are left out because of damage, in words.
fn question(plan: &Plan, closes_witness: bool, dropped: Option<String>) -> String {
    let others = plan.survivors.iter().map(|scan| scan.node.as_str()).filter(|node| *node != plan.chosen);
    let given_up = plan.lost.iter().map(String::as_str).chain(others).collect::<Vec<_>>().join(" ");
    let closes = if closes_witness { "close the witness, " } else { "" };
    let drops = dropped.map_or_else(String::new, |entries| format!("drop {entries}, "));
    format!("{closes}{drops}continue from {} and give up {given_up}, with all data that exists only there", plan.chosen)
}

/// `own_note`: what an interrupted run of the same command has left in the directory. A preview has warned already.
fn refuse_second_recovery(directory: &Path, own_note: &str) -> Result<(), Failure> {
    let file = layout::superseded_file(directory);
    let found = layout::superseded(directory)
        .map_err(|error| Failure::new(Code::Unreadable, format!("cannot read {}", file.display())).because(&error))?;
    let Some(note) = found.filter(|note| note != own_note.trim()) else { return Ok(()) };
    Err(Failure::new(Code::NotRecovered, "an earlier recovery has already replaced this cluster").cause(note).fix(format!(
        "use that cluster, which may have later writes; only if it is lost too, or was never used, delete {} and run \
         the same command again",
        quoted_path(&file)
    )))
}

/// The lost nodes may have archived writes that never reached the survivor.
fn warn_of_later_archive(context: &Context, archive: &BackupConfig, cluster: &str, checks: &[Check]) {
    for check in checks {
        if let Check::ArchiveNotNewer { cluster_id, last, .. } = check
            && let Some((_, message)) = ArchiveEnd::read(archive, cluster, *cluster_id, *last).warning()
        {
            context.printer.alert(message);
        }
    }
}

/// A running node does not read its note, and would go on accepting writes that the new cluster lacks. A preview
/// only warns.
fn refuse_running(context: &Context, directories: &[PathBuf], plan: &Plan, is_dry: bool) -> Result<(), Failure> {
    let Some(running) = directories.iter().find(|directory| layout::node_process(directory).is_some()) else {
        return Ok(());
    };
    if is_dry {
        let running = running.display();
        context.printer.alert(format_args!("without --dry-run, this is refused while the node in {running} runs"));
        return Ok(());
    }
    let status = raftctl("status").with(format_args!("--cluster {}", plan.cluster));
    Err(Failure::new(Code::NodeRunning, format!("the node in {} is running", running.display()))
        .cause("the plan gives it up, but it may have newer writes, and may still accept more")
        .fix(("see whether the cluster works: ", status, "\nif not, stop that node, scan it, and create a new plan")))
}

/// The new node gets the address of the survivor. A preview only warns.
fn refuse_unusable_address(context: &Context, spec: &Spec, survivor: &Path, is_dry: bool) -> Result<(), Failure> {
    let Err(error) = make::check_addresses(spec, &[]) else { return Ok(()) };
    let file = quoted_path(&layout::node_file(survivor));
    let fix = format!("for another address, change `listen` and `advertise` in {file}");
    if is_dry {
        context.printer.alert(format_args!("without --dry-run, this is refused: {error}\n{fix}"));
        return Ok(());
    }
    Err(Failure::new(Code::AddressTaken, "the new node cannot use the address of the survivor")
        .because(&error)
        .fix(fix))
}

/// The failure for a plan whose new cluster is complete. Its user may not have seen that, because the connection to the
/// machine was lost.
fn applied_before(cluster: &str, plan: &Plan) -> Failure {
    Failure::new(Code::ClusterExists, format!("this plan was applied before: {cluster} exists"))
        .cause(format!("it continues from the data of {}", plan.chosen))
        .fix(("start it: ", raftctl("cluster start").with(format_args!("{} --cluster {cluster}", plan.chosen))))
}

/// The directory of the new node, which must be empty.
fn empty_place(directory: &Path) -> Result<PathBuf, Failure> {
    match is_free(directory) {
        true => std::path::absolute(directory).map_err(|error| unusable(directory, &error)),
        false => Err(Failure::new(Code::ClusterExists, format!("{} is not empty", directory.display()))
            .cause("a new node needs its own directory")
            .fix("choose another one with --new-data-dir")),
    }
}

/// The description of one node with the survivor's name, address and program. `program` replaces the latter.
fn description(cluster: &str, survivor: &Survivor, old: &Path, program: Option<&str>) -> Result<Spec, Failure> {
    let mut spec = spec::read(&SpecSource::Size { cluster: cluster.to_owned(), nodes: 1 }, None, &[])
        .map_err(|error| Failure::from(&error))?;
    spec.settings = survivor.loaded.settings.clone();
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
        others
            .extend(fs::read_dir(parent).map_err(|error| unusable(data_dir, &error))?.flatten().map(|one| one.path()));
    }
    for cluster in selection::clusters(home)? {
        let nodes = selection::readable_nodes(&cluster).into_iter();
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

fn steps((directory, new_node): (&Path, &Path), survivor: &Survivor, old_directories: &[PathBuf]) -> Vec<String> {
    let mut steps: Vec<String> =
        old_directories.iter().map(|dir| format!("mark the node in {} as superseded", dir.display())).collect();
    steps.push(format!("create {} with a new identity and CA", directory.display()));
    steps.push(format!(
        "create {} in {} as the only voter, with {} as of entry {}",
        survivor.scan.node,
        new_node.display(),
        counted(survivor.loaded.image.map().len(), "key"),
        survivor.loaded.meta.last
    ));
    steps
}

/// The note for a node that must not run any more.
fn note(cluster: &str, plan: &Plan) -> String {
    let (chosen, checksum) = (&plan.chosen, &plan.checksum);
    format!("the cluster {cluster} continues from the data of {chosen}, using the plan with checksum {checksum}\n")
}

fn report(
    context: &Context,
    arguments: &Args,
    cluster: &str,
    new_node: &Path,
    survivor: &Survivor,
    (steps, witness_closed): (&[String], Option<bool>),
) -> Result<Exit, Failure> {
    let (printer, node, last) = (&context.printer, survivor.scan.node.as_str(), survivor.loaded.meta.last);
    if !printer.is_table() {
        let applied = object! {
            cluster,
            node,
            directory: new_node.display().to_string(),
            recovered_from: &survivor.scan.cluster_id,
            last: last.index.0,
            last_term: last.term.0,
            keys: survivor.loaded.image.map().len() as u64,
            steps,
            witness_closed,
            done: !arguments.dry_run,
        };
        printer.document("raftctl.recover-apply/v1", &applied)?;
        return Ok(Exit::Done);
    }
    steps.iter().try_for_each(|step| printer.line(step))?;
    if !arguments.dry_run {
        printer.note(format_args!("start it: raftctl cluster start {node} --cluster {cluster}"));
        printer.note(format_args!("or as a service: raftctl generate systemd --data-dir {}", quoted_path(new_node)));
    }
    Ok(Exit::Done)
}
