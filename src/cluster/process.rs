//! Starts and finds the processes of nodes, sends them signals, and waits for them.
//!
//! A node runs if a process holds the lock on its data directory. That process is identified by its pid and its start
//! time, so that a signal never reaches another process that got the same pid later.

use std::io;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use raftctl_storage::layout::{self, RunFile};
use raftctl_system::files::inherited_descriptors;
use raftctl_system::process::{OwnedCommand, ProcessHandle, entry_of, own_program};
use raftctl_transport::connection_threads::THREADS_VARIABLE;
use rustix::process::Signal;

/// Time for a node to stop cleanly before it is killed.
pub const STOP_TIMEOUT: Duration = Duration::from_secs(10);

/// Time for a node to open its log and listen. The time to read its snapshot comes on top.
pub const START_TIMEOUT: Duration = Duration::from_secs(60);

/// Number of bytes of a snapshot that even a slow machine reads in one second.
const SNAPSHOT_BYTES_PER_SECOND: u64 = 16 << 20;

/// Interval between two checks of a process that the caller waits for.
pub const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Maximum number of processes that are searched for a node.
const PROCESSES_MAX: usize = 10_000;

/// Whether a new node ends with this process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProcessMode {
    /// The node ends, too, even if this process is killed.
    WithThisProcess,
    /// The node continues, in a session of its own.
    Alone,
}

/// Starts `program` as the node in `dir`. Call it from the main thread: when the thread that starts a child ends, a child
/// that ends with its parent may end, too.
///
/// # Errors
/// The operating system refused.
pub fn spawn(program: &Path, dir: &Path, mode: ProcessMode) -> io::Result<Child> {
    let mut command = without_descriptors(program, &inherited_descriptors()?);
    command.arg("node").arg("--data-dir").arg(std::path::absolute(dir)?);
    match mode {
        ProcessMode::WithThisProcess => command.arg("--die-with-parent").arg(std::process::id().to_string()),
        ProcessMode::Alone => command.arg("--detached"),
    };
    remove_variables(&mut command, &[THREADS_VARIABLE]);
    if mode == ProcessMode::WithThisProcess {
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
    }
    // Output of a node before its log is open, or during a panic, must not be lost.
    let log = std::fs::OpenOptions::new().create(true).append(true).open(layout::node_log(dir))?;
    let stdin = match mode {
        ProcessMode::WithThisProcess => raftctl_system::parent::stdin_of_child()?,
        ProcessMode::Alone => Stdio::null(),
    };
    command.stdin(stdin).stdout(Stdio::null()).stderr(log).spawn()
}

/// Starts this program in the background, with these arguments.
///
/// # Errors
/// The operating system refused.
pub fn spawn_in_background(arguments: &[&str]) -> io::Result<Child> {
    let mut command = without_descriptors(&own_program()?, &inherited_descriptors()?);
    remove_variables(command.args(arguments), &["RAFTCTL_HOME", THREADS_VARIABLE]);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()
}

/// Removes raftctl's environment variables, except `kept`, from those of a new process: the user has set them for this
/// process only.
fn remove_variables(command: &mut Command, kept: &[&str]) {
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("RAFTCTL_") && !kept.contains(&text.as_ref()) {
            command.env_remove(&name);
        }
    }
}

/// Whether the process in `run` was started from the same file as this one.
pub fn is_same_program(run: &RunFile) -> bool {
    raftctl_system::process::runs_own_program(run.pid)
}

/// The arguments with which a process was started; empty if the process has ended.
pub fn arguments_of(run: &RunFile) -> Vec<String> {
    raftctl_system::process::arguments_of(run.pid)
}

/// Whether `cluster` commands manage a node that was started with these arguments: they add one of these options.
pub fn is_managed(arguments: &[String]) -> bool {
    arguments.iter().any(|one| one == "--detached" || one == "--die-with-parent")
}

/// The service that runs the node, such as `raftctl-prod-n2.service`; none if a `cluster` command or a user has started
/// it.
pub fn service_of(run: &RunFile) -> Option<String> {
    if is_managed(&arguments_of(run)) {
        return None;
    }
    raftctl_system::process::service_of(run.pid)
}

/// Returns a command that starts `program` without these file descriptors, which this process has inherited. Otherwise,
/// a caller that waits until such a pipe is closed would wait for the node, too. The standard library cannot close
/// them, so a shell closes them and then calls `exec`.
fn without_descriptors(program: &Path, descriptors: &[u32]) -> Command {
    const BASH: &str = "/bin/bash";
    let Some(most) = descriptors.last() else { return Command::new(program) };
    // Some shells support only descriptors of one digit.
    let shell = if *most > 9 && Path::new(BASH).exists() { BASH } else { "/bin/sh" };
    let closable = descriptors.iter().filter(|number| shell == BASH || **number <= 9);
    let closing: String = closable.map(|number| format!(" {number}>&-")).collect();
    let mut command = Command::new(shell);
    command.arg("-c").arg(format!("exec \"$@\"{closing}")).arg("raftctl").arg(program);
    command
}

/// Whether the node in `dir` runs this program now, in another process than `before`.
pub fn has_restarted(dir: &Path, before: Option<&RunFile>) -> bool {
    running(dir).filter(is_same_program).is_some_and(|now| Some(&now) != before)
}

/// The process that runs the node in `dir`; none if the node is down.
pub fn running(dir: &Path) -> Option<RunFile> {
    // The lock is tested only if a process is known. The test takes the lock for a moment, which could make a node that
    // is just starting fail.
    let run = layout::node_process(dir)?;
    is_held(dir).then_some(run)
}

/// Whether a process has locked the node's data, even if its pid is unknown.
pub fn is_held(dir: &Path) -> bool {
    layout::is_locked(dir).unwrap_or(false)
}

/// The place of a node for which `is_hidden` holds, for messages.
pub const HIDDEN: &str = "in another container or on another machine that shares this directory";

/// Whether a process that this one cannot see runs the node in `dir`. The host of a container is such a case.
pub fn is_hidden(dir: &Path) -> bool {
    let Ok(run) = RunFile::read(dir) else { return false };
    // A node has its lock a moment longer than it runs, and a moment before it has written `run.json`.
    let is_ending = || entry_of(run.pid).is_some_and(|one| one.state == 'Z');
    let names_it =
        |one: OwnedCommand| one.words.windows(2).any(|two| two[0] == "--data-dir" && dir == Path::new(&two[1]));
    layout::node_process(dir).is_none()
        && is_held(dir)
        && !is_ending()
        && !raftctl_system::process::commands(PROCESSES_MAX).any(names_it)
        && layout::node_process(dir).is_none()
        && is_held(dir)
}

/// Sends a signal to the process in `run`, and never to another one.
///
/// # Errors
/// The process has ended, or the operating system refused.
pub fn signal(run: &RunFile, signal: Signal) -> io::Result<()> {
    let process = ProcessHandle::open(run.pid)?;
    // From now on, the handle belongs to the same process, so this check shows whether it is the right one.
    if !run.is_alive().map_err(io::Error::other)? {
        return Err(raftctl_system::process::exited(run.pid));
    }
    process.signal(signal)
}

/// Whether the process is suspended, as after `cluster pause`.
pub fn is_paused(pid: u32) -> bool {
    entry_of(pid).is_some_and(|one| one.state == 'T')
}

/// The result of the start of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Started {
    Running,
    /// The process ended before the node ran.
    Ended,
    TimedOut,
}

/// Time for the node in `dir` to start. This includes the time to read its newest snapshot.
pub fn start_timeout(dir: &Path) -> Duration {
    let snapshots = std::fs::read_dir(layout::snapshot_dir(&layout::data_dir(dir))).into_iter().flatten().flatten();
    let largest = snapshots.filter_map(|file| Some(file.metadata().ok()?.len())).max().unwrap_or(0);
    START_TIMEOUT + Duration::from_secs(largest / SNAPSHOT_BYTES_PER_SECOND)
}

/// The result of the start of the node in `dir`, whose process is `child`; none while the node is still starting.
pub fn check_started(dir: &Path, child: &mut Child, since: Instant) -> Option<Started> {
    if running(dir).is_some_and(|run| run.pid == child.id()) {
        return Some(Started::Running);
    }
    match child.try_wait() {
        Ok(None) if since.elapsed() > START_TIMEOUT && since.elapsed() > start_timeout(dir) => Some(Started::TimedOut),
        Ok(None) => None,
        Ok(Some(_)) | Err(_) => Some(Started::Ended),
    }
}

/// Stops the nodes in `dirs` gracefully, all at the same time, and kills those that do not stop in time. Returns the
/// directories of the killed nodes. A node that cannot be killed is still running afterwards (see `is_held`).
pub fn stop(dirs: &[PathBuf], timeout: Duration) -> Vec<PathBuf> {
    let mut nodes: Vec<EndingNode<'_>> = dirs.iter().map(|dir| EndingNode::new(dir)).collect();
    signal_until_ended(&mut nodes, Signal::TERM, timeout);
    let slow: Vec<PathBuf> = nodes.iter().map(|node| node.dir.to_path_buf()).collect();
    signal_until_ended(&mut nodes, Signal::KILL, timeout);
    slow.into_iter().filter(|dir| nodes.iter().all(|node| node.dir != dir)).collect()
}

/// Sends a signal to each node, and waits until the nodes have ended. A node that is just starting has not written its
/// `run.json` yet, and gets the signal as soon as its pid is known.
fn signal_until_ended(nodes: &mut Vec<EndingNode<'_>>, signal: Signal, timeout: Duration) {
    let mut unsignalled: Vec<PathBuf> = nodes.iter().map(|node| node.dir.to_path_buf()).collect();
    wait_until_ended(nodes, timeout, |node| unsignalled.retain(|dir| dir != node.dir || !node.send(signal)));
}

/// Waits until these nodes are down. Returns the directories of those that are still running after `timeout`.
pub fn wait_until_down(dirs: &[PathBuf], timeout: Duration) -> Vec<PathBuf> {
    let mut nodes: Vec<EndingNode<'_>> = dirs.iter().map(|dir| EndingNode::new(dir)).collect();
    wait_until_ended(&mut nodes, timeout, |_| {});
    nodes.into_iter().map(|node| node.dir.to_path_buf()).collect()
}

/// Waits until the process has exited. Returns false if it is still running after `timeout`.
pub fn wait_for_exit(process: &RunFile, timeout: Duration) -> bool {
    let deadline = Instant::now() + timeout;
    while process.is_alive().unwrap_or(false) {
        if Instant::now() >= deadline {
            return false;
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    true
}

/// Waits until a process that has exited disappears. Other programs see it as a zombie until its parent has read its exit
/// code. If the parent is the first process of the machine or container, this may take long or never
/// happen.
pub fn wait_until_reaped(pid: u32, timeout: Duration) {
    let deadline = Instant::now() + timeout;
    while entry_of(pid).is_some_and(|one| (one.state, one.parent) == ('Z', 1)) && Instant::now() < deadline {
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// A node that the caller waits for, until its process has exited. The process releases the lock on its data earlier,
/// but keeps its ports until it exits.
struct EndingNode<'a> {
    dir: &'a Path,
    /// The process that was seen last with the lock on the data.
    process: Option<RunFile>,
}

impl EndingNode<'_> {
    fn new(dir: &Path) -> EndingNode<'_> {
        EndingNode { dir, process: None }
    }

    /// Sends the signal; returns false if the process is not known yet.
    fn send(&self, kind: Signal) -> bool {
        if let Some(process) = &self.process {
            // A paused process handles the signal only once it continues. An error needs no action: either the process
            // has ended, or it is still running after the timeout.
            let _ = signal(process, kind).and_then(|()| signal(process, Signal::CONT));
        }
        self.process.is_some()
    }

    fn has_ended(&self) -> bool {
        let lives = |process: &RunFile| process.is_alive().unwrap_or(false);
        !is_held(self.dir) && !self.process.as_ref().is_some_and(lives)
    }
}

/// Waits until these nodes have ended, and removes them from the list. Nodes that are still running after `timeout`
/// stay in it. `act` is called for each node before each check.
fn wait_until_ended(nodes: &mut Vec<EndingNode<'_>>, timeout: Duration, mut act: impl FnMut(&EndingNode<'_>)) {
    let deadline = Instant::now() + timeout;
    loop {
        for node in nodes.iter_mut() {
            node.process = running(node.dir).or(node.process.take());
            act(node);
        }
        nodes.retain(|node| !node.has_ended());
        if nodes.is_empty() || Instant::now() >= deadline {
            return;
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// The signal with this name, with or without `SIG`.
pub fn signal_named(name: &str) -> Option<Signal> {
    let upper = name.to_ascii_uppercase();
    Some(match upper.strip_prefix("SIG").unwrap_or(&upper) {
        "KILL" => Signal::KILL,
        "TERM" => Signal::TERM,
        "INT" => Signal::INT,
        "QUIT" => Signal::QUIT,
        "HUP" => Signal::HUP,
        "ABRT" => Signal::ABORT,
        "SEGV" => Signal::SEGV,
        "STOP" => Signal::STOP,
        "CONT" => Signal::CONT,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use std::fs::{File, OpenOptions};
    use std::io::{BufRead as _, BufReader};
    use std::os::unix::fs::OpenOptionsExt as _;
    use std::os::unix::process::ExitStatusExt as _;

    use rustix::fs::{CWD, Mode, OFlags, mkfifoat};
    use rustix::process::Pid;

    use super::*;

    #[test]
    fn a_node_that_is_still_starting_gets_the_signal() {
        let dir = tempfile::tempdir().unwrap();
        let data = layout::data_dir(dir.path());
        std::fs::create_dir_all(&data).unwrap();
        let held = File::create(layout::lock_file(&data)).unwrap();
        held.lock().unwrap();
        // The run file is a pipe at first. The test can open it for writing only once `stop` reads it. So `stop` has
        // certainly begun before the real run file exists, as with a node that is still starting.
        let path = layout::run_file(dir.path());
        mkfifoat(CWD, &path, Mode::RUSR | Mode::WUSR).unwrap();
        let mut node = Command::new("/bin/sleep").arg("600").spawn().unwrap();
        std::thread::scope(|scope| {
            let stopped = scope.spawn(|| stop(&[dir.path().to_owned()], Duration::from_secs(60)));
            let pipe = opened_by_reader(&path);
            run_file_of(&node).write(dir.path()).unwrap();
            drop(pipe);
            assert_eq!(node.wait().unwrap().signal(), Some(Signal::TERM.as_raw()));
            held.unlock().unwrap();
            assert!(stopped.join().unwrap().is_empty(), "it was not killed");
        });
    }

    #[test]
    fn a_node_whose_pid_is_known_only_after_the_timeout_is_killed() {
        let dir = tempfile::tempdir().unwrap();
        let data = layout::data_dir(dir.path());
        std::fs::create_dir_all(&data).unwrap();
        let held = File::create(layout::lock_file(&data)).unwrap();
        held.lock().unwrap();
        let mut node = Command::new("/bin/sleep").arg("600").spawn().unwrap();
        // The two steps of `stop`. Without a timeout, each of them tries once.
        let mut nodes = vec![EndingNode::new(dir.path())];
        signal_until_ended(&mut nodes, Signal::TERM, Duration::ZERO);
        run_file_of(&node).write(dir.path()).unwrap();
        signal_until_ended(&mut nodes, Signal::KILL, Duration::ZERO);
        assert_eq!(node.wait().unwrap().signal(), Some(Signal::KILL.as_raw()));
    }

    /// Opens a pipe for writing once another thread reads it.
    fn opened_by_reader(path: &Path) -> File {
        let no_wait = OFlags::NONBLOCK.bits().cast_signed();
        loop {
            match OpenOptions::new().write(true).custom_flags(no_wait).open(path) {
                Ok(pipe) => return pipe,
                Err(_) => std::thread::yield_now(),
            }
        }
    }

    /// The run file of a node that has this process.
    fn run_file_of(node: &Child) -> RunFile {
        let start_ticks = layout::process_start_ticks(node.id()).unwrap().expect("it runs");
        RunFile { pid: node.id(), start_ticks, ..RunFile::of_this_process(String::new()).unwrap() }
    }

    #[test]
    fn a_node_has_stopped_once_its_process_has_exited_and_not_once_its_data_is_unlocked() {
        let dir = tempfile::tempdir().unwrap();
        let data = layout::data_dir(dir.path());
        std::fs::create_dir_all(&data).unwrap();
        let held = File::create(layout::lock_file(&data)).unwrap();
        held.lock().unwrap();
        let script = "trap 'echo signalled' TERM; echo ready; while :; do sleep 0.01; done";
        let mut node = Command::new("/bin/sh").args(["-c", script]).stdout(Stdio::piped()).spawn().unwrap();
        let mut output = BufReader::new(node.stdout.take().unwrap()).lines().map(Result::unwrap);
        assert_eq!(output.next().as_deref(), Some("ready"));
        run_file_of(&node).write(dir.path()).unwrap();
        let dirs = [dir.path().to_owned()];
        std::thread::scope(|scope| {
            let stopped = scope.spawn(|| stop(&dirs, Duration::from_secs(1)));
            // On a busy machine, the process may be killed before it prints `signalled`.
            assert!(output.next().is_none_or(|output| output == "signalled"));
            held.unlock().unwrap();
            assert_eq!(stopped.join().unwrap(), dirs, "it was killed");
        });
        assert_eq!(node.wait().unwrap().signal(), Some(Signal::KILL.as_raw()));
    }

    #[test]
    fn a_process_with_another_start_time_gets_no_signal() {
        let mut run = RunFile::of_this_process(String::new()).unwrap();
        assert!(run.is_alive().unwrap());
        run.start_ticks += 1;
        let error = signal(&run, Signal::CONT).unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::NotFound, "{error}");
    }

    #[test]
    fn a_process_is_paused_between_stop_and_cont() {
        let mut child = Command::new("/bin/sleep").arg("600").spawn().unwrap();
        let pid = Pid::from_child(&child);
        let until = |wanted: bool| {
            let began = Instant::now();
            while is_paused(child.id()) != wanted {
                assert!(began.elapsed() < Duration::from_secs(60), "it becomes {wanted} in the end");
                std::thread::yield_now();
            }
        };
        rustix::process::kill_process(pid, Signal::STOP).unwrap();
        until(true);
        rustix::process::kill_process(pid, Signal::CONT).unwrap();
        until(false);
        child.kill().unwrap();
        child.wait().unwrap();
    }

    #[test]
    fn signals_have_names_with_and_without_sig() {
        assert_eq!(signal_named("SIGKILL"), Some(Signal::KILL));
        assert_eq!(signal_named("term"), Some(Signal::TERM));
        assert_eq!(signal_named("9"), None);
    }

    #[test]
    fn a_node_has_more_time_to_start_from_a_large_snapshot() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(start_timeout(folder.path()), START_TIMEOUT);
        let snapshots = layout::snapshot_dir(&layout::data_dir(folder.path()));
        std::fs::create_dir_all(&snapshots).unwrap();
        let large = std::fs::File::create(snapshots.join("large")).unwrap();
        large.set_len(100 * SNAPSHOT_BYTES_PER_SECOND).unwrap();
        assert_eq!(start_timeout(folder.path()), START_TIMEOUT + Duration::from_secs(100));
    }
}
