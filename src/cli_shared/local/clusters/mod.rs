//! Connects commands with `src/cluster`, which does the work on local clusters: prints its progress, and turns its
//! errors into failures with advice.

pub mod client_faults;
pub mod faults;
pub mod findings;
pub mod losses;
mod lost;
mod operator;
pub mod outcomes;
mod progress_printer;
mod ready;
pub mod temporary;
pub mod variables;

use std::fs;
use std::path::{Path, PathBuf};

use raftctl_backends::local::disks::cluster_of;
use raftctl_backends::local::failures::{as_user, copy_advice, obstacles, outdated_advice};
use raftctl_cluster::check::{self, Obstacle};
use raftctl_cluster::failures::unusable;
use raftctl_cluster::follow::last_lines;
use raftctl_cluster::local::{self, LocalCluster, LocalNode};
use raftctl_cluster::lock::{self, Lock};
use raftctl_cluster::quoting::quoted_path;
use raftctl_cluster::start::StartError;
use raftctl_cluster::stop::{self};
use raftctl_cluster::{applied, damage, make, settle, start};
use raftctl_diagnostic::advice::{Advice, raftctl, shell};
use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::layout::{self, NodeFile};

use crate::Context;
use crate::targets::joined::members_elsewhere;
use crate::targets::selection;

use lost::damaged_data_advice;
pub use lost::{lost_failure, lost_failure_from_disks, no_nodes, without_directory};
pub use operator::{ClusterOperator, work_failure};
pub use outcomes::NodeOutcome;
pub use progress_printer::ProgressPrinter;
pub use raftctl_backends::local::checks::{check_restart, refuse_unreadable};
pub use raftctl_backends::local::disks::{config_on_disks, nodes_here, read_record};
pub use ready::wait_until_ready;

/// Number of log lines that are shown when a node did not start.
const LOG_LINES_SHOWN: usize = 10;

/// Codes with which a node ends if its data cannot be used any more.
const DAMAGE_CODES: [Code; 3] = [Code::Damaged, Code::OtherStorage, Code::StartsUnknown];

/// Free disk space that a node needs to start, for a new log segment and small files.
const START_BYTES: u64 = 1024 * 1024;

/// The same context with this cluster selected, for requests to its nodes.
pub fn context_of(context: &Context, cluster: &LocalCluster) -> Context {
    context.with(context.global.for_cluster(&cluster.name, &context.environment))
}

/// As `status_report::replacement_warning`, after a start of a local cluster.
pub fn replacement_warning(context: &Context, cluster: &LocalCluster) -> Option<crate::terminal::plan::Finding> {
    let has_backup = |node: &LocalNode| layout::BackupConfig::read(&node.directory).is_ok_and(|one| one.to.is_some());
    let is_possible = selection::readable_nodes(cluster).iter().any(has_backup);
    is_possible.then(|| crate::connection::status_report::replacement_warning(context, cluster)).flatten()
}

/// Addresses of the etcd API at the nodes of a running cluster, except those with the names in `without`.
pub fn etcd_endpoints(cluster: &LocalCluster, without: &[&str]) -> Result<Vec<String>, Failure> {
    let files = selection::nodes(cluster)?.into_iter().filter_map(|node| NodeFile::read(&node.directory).ok());
    // Nodes without this API, or without a port for it yet, have no address.
    Ok(files.filter(|file| !without.contains(&file.name.as_str())).filter_map(|file| file.etcd_endpoint()).collect())
}

/// The cluster file to which a cluster belongs. It is for advice, so a record that cannot be read names none.
pub fn file_of(cluster: &LocalCluster) -> Option<PathBuf> {
    make::read_record(&cluster.directory).ok()??.file
}

/// The earlier options of a cluster, for advice that adds `--program`.
pub fn options_beside_program(cluster: &LocalCluster) -> String {
    applied::kept_options(&cluster.directory, Some("program"))
}

/// Starts stopped nodes, and waits until they run.
pub fn start(context: &Context, cluster: &Path, nodes: &[LocalNode]) -> Result<(), Failure> {
    let printer = ProgressPrinter::new(context);
    start::start(cluster, nodes, &|progress| printer.print(progress)).map_err(|error| start_failure(context, error))
}

/// `start`, which then also waits until the leader has heard from the nodes, if enough members run to elect one.
pub fn start_and_wait(context: &Context, cluster: &LocalCluster, nodes: &[LocalNode]) -> Result<(), Failure> {
    start(context, &cluster.directory, nodes)?;
    wait_until_heard(context, cluster, nodes)
}

/// The wait of `start_and_wait`.
pub fn wait_until_heard(context: &Context, cluster: &LocalCluster, nodes: &[LocalNode]) -> Result<(), Failure> {
    let operator = ClusterOperator::new(context, cluster, &|| false);
    settle::wait(&operator, nodes).map_err(|error| start_failure(context, error))
}

/// The failure for nodes that do not start. Prints the end of the log of a node that has exited.
pub fn start_failure(context: &Context, error: StartError) -> Failure {
    match error {
        StartError::Obstacles(found) => obstacles(&found, "cannot be started"),
        StartError::NotStarted(node) => not_started(context, &node),
        StartError::Program(source) => {
            Failure::new(Code::NotStarted, "cannot determine which binary to run the nodes with").because(&source)
        }
        StartError::Spawn { node, source } => {
            Failure::new(Code::NotStarted, format!("cannot start {node}")).because(&source)
        }
        StartError::Supervisor(source) => {
            Failure::new(Code::SupervisorFailed, "cannot ask the supervisor to start nodes").because(&source)
        }
        StartError::Unusable { path, source } => unusable(&path, &source),
        other => Failure::new(Code::NotStarted, other.to_string()),
    }
}

/// Refuses to start the copy of a cluster.
pub fn refuse_copy(cluster: &LocalCluster) -> Result<(), Failure> {
    let Some(original) = local::original(cluster) else { return Ok(()) };
    Err(Failure::new(Code::MixedDirectory, format!("{} is a copy of {}, and cannot run", cluster.name, original.name))
        .cause("its nodes have the identities and addresses of the original")
        .fix(copy_advice(&original.name)))
}

/// Finds in a node's log why the node did not start, and prints the last lines of that log.
pub fn not_started(context: &Context, node: &LocalNode) -> Failure {
    let log = layout::node_log(&node.directory);
    show_log(context, &node.name, &log);
    let lines = last_lines(&log, LOG_LINES_SHOWN);
    // Lines after the last error only repeat it and suggest a fix.
    let last = lines.iter().rfind(|line| line.contains(" ERROR ")).or(lines.last()).map_or("nothing", String::as_str);
    if let Some(crash) = crash_of(node).filter(|_| last.contains(Code::FatalEntry.as_str())) {
        return crash;
    }
    let failure = Failure::new(Code::NotStarted, format!("{} did not start", node.name));
    let says = format!("its log, {}, says: {last}", log.display());
    let start = raftctl("cluster start").with(&node.name);
    // A node that stops by itself removes this note.
    if let Some(need) = layout::MemoryNeed::read(&node.directory) {
        return failure.cause(format!("it {}", need.cause())).fix((format!("{}, then run: ", need.advice()), start));
    }
    match layout::outdated(&node.directory) {
        // The node writes this file before it logs the reason.
        Ok(Some(because)) => failure
            .cause(format!("{}: its data directory is an outdated copy: {because}", Code::OutdatedCopy))
            .fix(outdated_advice(node)),
        _ if layout::superseded_file(&node.directory).exists() => {
            failure.cause(says).fix(("use the recovered cluster; `", raftctl("cluster ls"), "` lists it"))
        }
        _ if layout::program(&node.directory).is_err() => failure.cause(says).fix(program_advice(node)),
        _ if is_full(&node.directory) => failure
            .cause(format!("the disk of {} is full", node.directory.display()))
            .fix(("free up space, then run: ", start)),
        _ => failure.cause(says).fix(match StartFault::in_line(last) {
            StartFault::NewerData => ("upgrade raftctl on this machine, then run: ", start).into(),
            StartFault::DamagedData => damaged_data_advice(node),
            StartFault::Other => ("fix the cause, then run: ", start).into(),
        }),
    }
}

/// The error for a node that an entry has crashed, unless it has applied that since.
pub fn crash_of(node: &LocalNode) -> Option<Failure> {
    layout::FatalEntry::read(&node.directory).map(|entry| damage::fatal_entry_failure(&node.name, &entry))
}

/// Why a node has not started.
enum StartFault {
    NewerData,
    DamagedData,
    Other,
}

impl StartFault {
    /// The node may be of any release, and all that it leaves is the error code in its log.
    fn in_line(line: &str) -> StartFault {
        if line.contains(Code::EntriesTooNew.as_str()) {
            StartFault::NewerData
        } else if DAMAGE_CODES.iter().any(|code| line.contains(code.as_str())) {
            StartFault::DamagedData
        } else {
            StartFault::Other
        }
    }
}

/// Advice for a node whose `program.yaml` is damaged. All nodes have the same one.
fn program_advice(node: &LocalNode) -> Advice {
    const FILE: &str = "program.yaml";
    let place = node.directory.join(FILE);
    let nodes = node.directory.parent().map(fs::read_dir);
    let others = nodes.into_iter().flatten().flatten().flatten().map(|other| other.path());
    let intact = others.filter(|other| matches!(layout::program(other), Ok(Some(_)))).min();
    let start = raftctl("cluster start").with(&node.name);
    match intact {
        Some(other) => {
            let copy = format!("cp {} {}", quoted_path(&other.join(FILE)), quoted_path(&place));
            ("copy the file of another node: ", copy, "; ", start).into()
        }
        None => {
            let cluster =
                layout::NodeFile::read(&node.directory).map_or_else(|_| "NAME".to_owned(), |file| file.cluster);
            let names = raftctl("cluster up").with("-d --program 'COMMAND' --cluster").with(cluster);
            let names = names.with(options_beside_program(&cluster_of(&node.directory)));
            let aside = format!("mv {} {}", quoted_path(&place), quoted_path(&place.with_extension("damaged")));
            (shell(aside), ", then specify the program again: ", names).into()
        }
    }
}

/// Whether the disk has too little space for the start of a node, and perhaps none for a line in its log.
fn is_full(directory: &Path) -> bool {
    layout::disk_free_bytes(directory).is_ok_and(|free| free < START_BYTES)
}

/// Prints the last lines of a node's log as notes.
fn show_log(context: &Context, name: &str, log: &Path) {
    for line in last_lines(log, LOG_LINES_SHOWN) {
        context.printer.note(format_args!("{name} | {line}"));
    }
}

/// Checks that these nodes are down.
pub fn check_stopped(directories: &[PathBuf]) -> Result<(), Failure> {
    Ok(stop::check_stopped(directories)?)
}

/// The question before a cluster is deleted, with everything that will be gone. Members on other machines go on without
/// the nodes of this one.
pub fn deletion(cluster: &LocalCluster) -> String {
    if let Some(other) = local::link_target(cluster) {
        return format!("remove {}, a link to {}, whose target is kept", cluster.directory.display(), other.name);
    }
    let mut question = format!("delete all data of {} in {}", cluster.name, cluster.directory.display());
    if let Some(place) = std::fs::read_link(&cluster.directory).ok().and(cluster.directory.canonicalize().ok()) {
        question += &format!(", a link to {}", place.display());
    }
    question += &deletion_elsewhere(&selection::nodes_with_removed(cluster).unwrap_or_default());
    if members_elsewhere(cluster).is_empty() {
        return question;
    }
    // This may be the only identity that can administrate the others.
    if cluster.directory.join("client").exists() {
        question += ", also the admin identity for its members on other machines";
    }
    // The others count a deleted node as a voter that is down.
    for node in selection::nodes(cluster).unwrap_or_default() {
        question += &format!("; {0} is still a member (raftctl leave {0} removes it)", node.name);
    }
    question
}

/// What a question must add before the data of these nodes is deleted: the directories that are not in that of the
/// cluster. Empty if there are none.
pub fn deletion_elsewhere(nodes: &[LocalNode]) -> String {
    let linked = local::linked_directories(nodes).into_iter();
    linked.map(|(name, place)| format!(", and {}, the directory of {name}", place.display())).collect()
}

/// Waits until a node that the cluster has removed is down, and deletes its data with `purge`.
pub fn retire(context: &Context, node: &LocalNode, purge: bool) -> Result<(), Failure> {
    let printer = ProgressPrinter::new(context);
    Ok(stop::retire(node, purge, &|progress| printer.print(progress))?)
}

/// Prints where the data of removed nodes still is, for a user who wants such data deleted: an earlier command may have
/// been interrupted before it deleted the data.
pub fn print_kept_data(context: &Context, removed: &[LocalNode]) {
    for node in removed {
        // The cluster's directory may have only a link to the node's directory.
        let place = std::fs::canonicalize(&node.directory).unwrap_or_else(|_| node.directory.clone());
        let (name, place) = (&node.name, quoted_path(&place));
        context.printer.note(format_args!("{name}: was removed earlier; its data is no longer needed: rm -r {place}"));
    }
}

/// Takes the lock on changes of a cluster. Meanwhile, other commands fail, and their errors say that `command` holds
/// the lock.
pub fn lock(home: &Path, cluster: &str, command: &str) -> Result<Lock, Failure> {
    // Checked before the first file is written: the owner could not replace a file of root.
    if let Err(obstacle @ Obstacle::Owner { owner, .. }) = check::check_owner(&home.join(cluster)) {
        let failure =
            Failure::new(Code::CannotStart, format!("{cluster} belongs to another user; nothing was changed"));
        return Err(failure.because(&obstacle).fix(as_user(&check::user_name(owner))));
    }
    Ok(lock::lock(home, cluster, command)?)
}
