//! Files through which other commands communicate with a supervisor: a `cluster up` that runs as long as its nodes.
//!
//! - `run.json` in the cluster's directory identifies the running supervisor.
//! - `requests/` has a file for each node that another command wants to start. The supervisor starts these nodes,
//!   because only its own child processes are certain to end with it. The file names the program that the node should
//!   run, so that nodes can be upgraded under an older supervisor.
//! - `stopped/` has a file for each node that a user has stopped. Neither the supervisor nor `cluster up --all` starts
//!   these nodes.

use std::ffi::OsStr;
use std::fs;
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use raftctl_client::restarts::NodeRestarts;
use raftctl_storage::layout::{self, RunFile};

use super::atomic_file::Temporary;
use super::local::LocalNode;
use super::{process, restarts};

/// File in `requests/` without which the commands of 0.6.0 would not ask the supervisor to start their program.
const TAKES_PROGRAMS: &str = ".takes-programs";

/// A request of another command to start a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    pub node: String,
    /// None if the request cannot be read.
    pub program: Option<PathBuf>,
}

/// Keeps `run.json` open and locked as long as this process is the supervisor. The copy of a cluster's directory has the
/// same file, and only this shows to which of them the supervisor belongs.
#[derive(Debug)]
#[must_use]
pub struct Supervision {
    _run_file: fs::File,
}

/// The supervisor of this cluster, if one is running.
pub fn find(cluster: &Path) -> Option<RunFile> {
    let run = RunFile::read(cluster).ok().filter(|file| file.is_alive().unwrap_or(false))?;
    let run_file = layout::run_file(cluster);
    // The open files of another user's process cannot be seen.
    (is_locked(&run_file) || !run.uses_copy_of(&run_file).unwrap_or(false)).then_some(run)
}

/// Whether another process holds the lock on this file. Commands that ask at the same time do not disturb each other.
fn is_locked(file: &Path) -> bool {
    fs::File::open(file).is_ok_and(|file| matches!(file.try_lock_shared(), Err(fs::TryLockError::WouldBlock)))
}

/// Whether the supervisor restarts nodes that die.
pub fn restarts_nodes(supervisor: &RunFile) -> bool {
    process::arguments_of(supervisor).iter().any(|word| word == "--restart-nodes")
}

/// The record of nodes that have died under the present supervisor; none if no supervisor restarts nodes.
pub fn restarts(cluster: &Path) -> Option<Vec<NodeRestarts>> {
    find(cluster).filter(restarts_nodes).map(|_| restarts::read(cluster))
}

/// Makes this process the supervisor of the cluster. From now on, other commands send it requests.
///
/// # Errors
/// The cluster's directory cannot be written.
pub fn begin(cluster: &Path) -> io::Result<Supervision> {
    // Removes outdated notes: a node that runs was started again, perhaps by a program that does not remove the note.
    for name in names(&stopped(cluster)).into_iter().filter(|name| process::is_held(&cluster.join("nodes").join(name)))
    {
        fs::remove_file(stopped(cluster).join(name))?;
    }
    restarts::forget(cluster);
    fs::create_dir_all(requests(cluster))?;
    fs::write(requests(cluster).join(TAKES_PROGRAMS), b"")?;
    RunFile::of_this_process(jiff::Timestamp::now().to_string())
        .and_then(|file| file.write(cluster))
        .map_err(io::Error::other)?;
    let run_file = fs::File::open(layout::run_file(cluster))?;
    // Another command may lock it for an instant, to see whether it is locked. Some file systems have no locks.
    let _ = run_file.lock();
    Ok(Supervision { _run_file: run_file })
}

/// Ends the work of this supervisor. If a file cannot be removed, it does no harm: it names a process that has exited.
pub fn end(cluster: &Path) {
    restarts::forget(cluster);
    let _ = fs::remove_file(layout::run_file(cluster));
    let _ = fs::remove_file(requests(cluster).join(TAKES_PROGRAMS));
}

/// Asks the supervisor to start a node with this program.
///
/// # Errors
/// The cluster's directory cannot be written.
pub fn request_start(cluster: &Path, node: &str, program: &Path) -> io::Result<()> {
    let folder = requests(cluster);
    fs::create_dir_all(&folder)?;
    remove_if_present(&folder.join(failure_file(node)))?;
    let temporary = Temporary::beside(&folder.join(format!(".{node}")));
    fs::write(temporary.path(), program.as_os_str().as_bytes())?;
    fs::rename(temporary.path(), folder.join(node))?;
    // The note that a user has stopped the node is removed last. Otherwise, the supervisor could restart the node
    // before it reads the request, with another program.
    remove_if_present(&stopped(cluster).join(node))
}

/// Reads and removes the requests of other commands.
pub fn take_requests(cluster: &Path) -> Vec<Request> {
    let folder = requests(cluster);
    let wanted = names(&folder).into_iter().filter(|name| !name.starts_with('.'));
    let request = |node: String| {
        let program = fs::read(folder.join(&node)).unwrap_or_default();
        // If the file stays, the request is read again later, and has no effect, because the node runs.
        let _ = fs::remove_file(folder.join(&node));
        let program = (!program.is_empty()).then(|| PathBuf::from(OsStr::from_bytes(&program)));
        Request { node, program }
    };
    wanted.map(request).collect()
}

/// Reports to the command that requested the start of a node that the start has failed.
pub fn report_failed_start(cluster: &Path, node: &str) {
    // If the file cannot be written, that command waits for its whole timeout.
    let _ = fs::write(requests(cluster).join(failure_file(node)), b"");
}

pub fn has_start_failed(cluster: &Path, node: &str) -> bool {
    requests(cluster).join(failure_file(node)).exists()
}

/// Notes that a user stops the node, so that it is not restarted.
///
/// # Errors
/// The note cannot be written, and the supervisor may restart the node.
pub fn note_stopped(cluster: &Path, node: &str) -> io::Result<()> {
    fs::create_dir_all(stopped(cluster))?;
    fs::write(stopped(cluster).join(node), b"")
}

/// Removes the notes that a user has stopped these nodes.
pub fn forget_stopped(cluster: &Path, nodes: &[LocalNode]) {
    for node in nodes {
        // If a note stays, the node runs, but will not be restarted if it dies.
        let _ = remove_if_present(&stopped(cluster).join(&node.name));
    }
}

pub fn is_stopped(cluster: &Path, node: &str) -> bool {
    stopped(cluster).join(node).exists()
}

fn requests(cluster: &Path) -> PathBuf {
    cluster.join("requests")
}

fn stopped(cluster: &Path) -> PathBuf {
    cluster.join("stopped")
}

fn failure_file(node: &str) -> String {
    format!(".{node}.ended")
}

fn names(folder: &Path) -> Vec<String> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect()
}

fn remove_if_present(file: &Path) -> io::Result<()> {
    match fs::remove_file(file) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_to_the_supervisor_names_the_program_unless_an_older_command_made_it() {
        let folder = tempfile::tempdir().unwrap();
        let cluster = folder.path();
        let _supervision = begin(cluster).unwrap();
        assert_eq!(take_requests(cluster), []);
        note_stopped(cluster, "n1").unwrap();
        request_start(cluster, "n1", Path::new("/opt/raftctl")).unwrap();
        assert!(!is_stopped(cluster, "n1"), "it is wanted again");
        fs::write(requests(cluster).join("n2"), b"").unwrap();
        let mut taken = take_requests(cluster);
        taken.sort_by(|one, other| one.node.cmp(&other.node));
        let request =
            |node: &str, program: Option<&str>| Request { node: node.to_owned(), program: program.map(PathBuf::from) };
        assert_eq!(taken, [request("n1", Some("/opt/raftctl")), request("n2", None)]);
        assert_eq!(take_requests(cluster), []);
        report_failed_start(cluster, "n1");
        assert!(has_start_failed(cluster, "n1") && !has_start_failed(cluster, "n2"));
    }
}
