//! Starts nodes and waits until they run. If the cluster has a supervisor, the supervisor starts the nodes.

use std::io;
use std::path::{Path, PathBuf};
use std::process::Child;
use std::time::{Duration, Instant};

use raftctl_storage::layout;

use super::check::{self, Obstacle};
use super::local::LocalNode;
use super::process::{self, POLL_INTERVAL, ProcessMode, START_TIMEOUT, Started};
use super::progress::{OnProgress, Progress};
use super::{keep_running, lost, supervisor};

/// Why nodes do not run.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// This process cannot start these nodes. Nothing was changed.
    #[error("{} cannot be started by this process", names(.0))]
    Obstacles(Vec<(LocalNode, Obstacle)>),
    /// The service manager runs the node, and has to restart it.
    #[error("{node} is run by the service manager, as {service}")]
    Service { node: String, service: String },
    #[error("cannot determine which binary to run the nodes with")]
    Program(#[source] io::Error),
    #[error("cannot start {node}")]
    Spawn { node: String, source: io::Error },
    /// The process ended before the node ran, or the node did not start in time.
    #[error("{} did not start", .0.name)]
    NotStarted(LocalNode),
    #[error("cannot ask the supervisor to start nodes")]
    Supervisor(#[source] io::Error),
    #[error("cannot use {}", path.display())]
    Unusable { path: PathBuf, source: io::Error },
}

fn names(found: &[(LocalNode, Obstacle)]) -> String {
    found.iter().map(|(node, _)| node.name.as_str()).collect::<Vec<_>>().join(" ")
}

/// Starts these stopped nodes and waits until they run. The cluster's supervisor starts them; without one, this process
/// does, and each node gets a session of its own.
///
/// # Errors
/// A node does not start.
pub fn start(cluster: &Path, nodes: &[LocalNode], on_progress: OnProgress<'_>) -> Result<(), StartError> {
    // A command that is refused must leave no file behind: it may run as another user.
    check(nodes)?;
    lost::note_here(cluster, nodes);
    if nodes.is_empty() {
        return Ok(());
    }
    keep_running::keep(cluster).map_err(|source| StartError::Unusable { path: cluster.to_path_buf(), source })?;
    if supervisor::find(cluster).is_none() {
        return start_alone(cluster, nodes, on_progress);
    }
    let program = raftctl_system::process::own_program().map_err(StartError::Supervisor)?;
    let request = |node: &LocalNode| supervisor::request_start(cluster, &node.name, &program);
    nodes.iter().try_for_each(request).map_err(StartError::Supervisor)?;
    let began = Instant::now();
    for node in nodes {
        let timeout = process::start_timeout(&node.directory);
        while process::running(&node.directory).is_none() {
            let is_hopeless = began.elapsed() > timeout || supervisor::find(cluster).is_none();
            if is_hopeless || supervisor::has_start_failed(cluster, &node.name) {
                return Err(StartError::NotStarted(node.clone()));
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        on_progress(Progress::Started(&node.name));
    }
    Ok(())
}

fn start_alone(cluster: &Path, nodes: &[LocalNode], on_progress: OnProgress<'_>) -> Result<(), StartError> {
    let started = start_processes(nodes, ProcessMode::Alone, on_progress);
    // The notes that a user has stopped the nodes stay until here. Otherwise, other commands would report the nodes as
    // crashed while they are starting.
    supervisor::forget_stopped(cluster, nodes);
    started.map(drop)
}

/// Checks that this process could start these nodes again. Call this before you stop them.
///
/// # Errors
/// `Service` or `Obstacles`.
pub fn check_restart(nodes: &[LocalNode]) -> Result<(), StartError> {
    let serviced = nodes.iter().find_map(|node| {
        let service = process::service_of(&process::running(&node.directory)?)?;
        Some(StartError::Service { node: node.name.clone(), service })
    });
    serviced.map_or_else(|| check(nodes), Err)
}

fn check(nodes: &[LocalNode]) -> Result<(), StartError> {
    let obstacles =
        nodes.iter().filter_map(|node| Some((node.clone(), check::check(&node.name, &node.directory).err()?)));
    let found: Vec<(LocalNode, Obstacle)> = obstacles.collect();
    if found.is_empty() { Ok(()) } else { Err(StartError::Obstacles(found)) }
}

/// Starts the processes of these nodes and waits until all nodes run. Call it from the main thread, as `process::spawn`
/// demands.
///
/// # Errors
/// A node does not start.
pub fn start_processes(
    nodes: &[LocalNode],
    mode: ProcessMode,
    on_progress: OnProgress<'_>,
) -> Result<Vec<(String, Child)>, StartError> {
    let started = start_processes_until(nodes, mode, on_progress, &mut |time| {
        std::thread::sleep(time);
        false
    })?;
    started.failed.into_iter().next().map_or(Ok(started.children), |node| Err(StartError::NotStarted(node)))
}

/// The result of a start of several nodes.
pub struct StartedNodes {
    /// The process of each node by the name of the node, also of those that have failed.
    pub children: Vec<(String, Child)>,
    /// Nodes whose process ended before the node ran, or that did not start in time.
    pub failed: Vec<LocalNode>,
}

/// `start_processes` for a caller that may stop waiting, and that goes on if some nodes fail. `pause` is called between
/// two checks; it sleeps, and returns true if the caller no longer waits.
///
/// # Errors
/// This process cannot start the nodes.
pub fn start_processes_until(
    nodes: &[LocalNode],
    mode: ProcessMode,
    on_progress: OnProgress<'_>,
    pause: &mut dyn FnMut(Duration) -> bool,
) -> Result<StartedNodes, StartError> {
    check(nodes)?;
    let program = raftctl_system::process::own_program().map_err(StartError::Program)?;
    on_progress(Progress::Starting(nodes));
    let started = spawn_and_wait(&program, nodes, mode, on_progress, pause);
    on_progress(Progress::StartFinished);
    started
}

fn spawn_and_wait(
    program: &Path,
    nodes: &[LocalNode],
    mode: ProcessMode,
    on_progress: OnProgress<'_>,
    pause: &mut dyn FnMut(Duration) -> bool,
) -> Result<StartedNodes, StartError> {
    let spawn = |node: &LocalNode| match process::spawn(program, &node.directory, mode) {
        Ok(child) => Ok((node.name.clone(), child)),
        Err(source) => Err(StartError::Spawn { node: node.name.clone(), source }),
    };
    let mut children = nodes.iter().map(spawn).collect::<Result<Vec<_>, _>>()?;
    let began = Instant::now();
    let mut remaining: Vec<usize> = (0..nodes.len()).collect();
    let mut failed = Vec::new();
    while !remaining.is_empty() {
        let mut starting = Vec::new();
        for position in remaining {
            let node = &nodes[position];
            match process::check_started(&node.directory, &mut children[position].1, began) {
                Some(Started::Running) => on_progress(Progress::Started(&node.name)),
                Some(Started::Ended) if layout::is_removed(&node.directory) => {
                    on_progress(Progress::Removed(&node.name))
                }
                // Another command has started the node at the same time.
                Some(Started::Ended) if process::is_held(&node.directory) && began.elapsed() < START_TIMEOUT => {
                    match process::running(&node.directory) {
                        Some(_) => on_progress(Progress::AlreadyRunning(&node.name)),
                        None => starting.push(position),
                    }
                }
                // The other nodes may be a majority.
                Some(Started::Ended | Started::TimedOut) => failed.push(node.clone()),
                None => starting.push(position),
            }
        }
        remaining = starting;
        if !remaining.is_empty() && pause(POLL_INTERVAL) {
            break;
        }
    }
    Ok(StartedNodes { children, failed })
}
