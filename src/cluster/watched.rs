//! A node as its supervisor sees it: whether it runs, how it ended, and when it will be restarted.
//!
//! A node that dies is restarted if the user has asked for restarts, unless a user has stopped it. If a node dies again
//! and again, the pauses before its restarts become longer.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Child;
use std::time::{Duration, Instant};

use raftctl_client::restarts::NodeRestarts;
use raftctl_storage::layout::{self, RunFile};
use raftctl_system::process::own_program;

use super::local::LocalNode;
use super::process::{self, ProcessMode};
use super::restarts::{self, Record};
use super::supervisor::{self, Request};

/// A node that dies after this time has started well, so its next restart needs no pause.
const HEALTHY_RUN: Duration = Duration::from_secs(10);

/// Shortest and longest pause before the restarts of a node that dies soon after each start. The first restart has no
/// pause.
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(60);

/// Options of a supervisor.
#[derive(Clone, Copy, Debug)]
pub struct RestartPolicy<'a> {
    /// The cluster's directory.
    pub cluster: &'a Path,
    pub mode: ProcessMode,
    /// Whether nodes that die are restarted.
    pub restarts: bool,
}

pub struct SupervisedNode {
    pub node: LocalNode,
    /// The program that runs the node.
    program: PathBuf,
    child: Option<Child>,
    /// The process at the last check, if it is not a child of this process.
    other_process: Option<RunFile>,
    started: Instant,
    /// Time of the next start, if one is planned.
    next_start: Option<Instant>,
    deaths: u32,
    request: StartRequest,
    /// The record of deaths since a user last started the node; none if it has not died.
    restarts: Option<NodeRestarts>,
}

/// The state of another command's request to start the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum StartRequest {
    None,
    /// The new process has not been started yet. An earlier one may still be ending.
    Waiting,
    /// The process was started, but the node does not run yet.
    Started,
}

/// A change that a check of a node has found.
#[derive(Debug)]
pub enum NodeEvent {
    /// The process has ended. `again`: the pause before its restart; none if it is not restarted.
    Ended {
        how: String,
        again: Option<Duration>,
    },
    /// A user has stopped the node, so it stays down.
    Stopped,
    Removed,
    NotStarted(io::Error),
}

impl SupervisedNode {
    /// A running node. `child`: its process, if this process has started it.
    pub fn new(node: &LocalNode, program: &Path, child: Option<Child>) -> SupervisedNode {
        SupervisedNode {
            node: node.clone(),
            program: program.to_path_buf(),
            // The node may die before the first check.
            other_process: if child.is_some() { None } else { layout::node_process(&node.directory) },
            child,
            started: Instant::now(),
            next_start: None,
            deaths: 0,
            request: StartRequest::None,
            restarts: None,
        }
    }

    /// Starts the node at the next check, even if a user had stopped it.
    pub fn request(&mut self, request: Request) {
        self.program = request.program.unwrap_or_else(|| self.program.clone());
        (self.next_start, self.deaths, self.request) = (Some(Instant::now()), 0, StartRequest::Waiting);
        self.restarts = None;
    }

    /// Checks the node once.
    fn check(&mut self, policy: RestartPolicy<'_>) -> Option<NodeEvent> {
        let event = self.check_state(policy);
        if self.next_start.is_none()
            && let Some(restarts) = &mut self.restarts
        {
            restarts.next_start = None;
        }
        event
    }

    fn check_state(&mut self, policy: RestartPolicy<'_>) -> Option<NodeEvent> {
        if let Some(how) = self.take_end()
            && self.request != StartRequest::Waiting
        {
            if std::mem::replace(&mut self.request, StartRequest::None) == StartRequest::Started {
                supervisor::report_failed_start(policy.cluster, &self.node.name);
            }
            return Some(self.handle_end(policy, how));
        }
        let is_wanted = self.next_start.is_some_and(|next_start| next_start <= Instant::now());
        if (is_wanted || self.request != StartRequest::None) && process::running(&self.node.directory).is_some() {
            (self.next_start, self.request) = (None, StartRequest::None);
        }
        if self.next_start.is_some()
            && self.request == StartRequest::None
            && (self.is_removed() || supervisor::is_stopped(policy.cluster, &self.node.name))
        {
            (self.next_start, self.restarts) = (None, None);
        }
        // If another process is just ending or starting, the next check decides.
        if self.next_start.is_none() || !is_wanted || self.child.is_some() || process::is_held(&self.node.directory) {
            return None;
        }
        self.next_start = None;
        self.start(policy)
    }

    fn start(&mut self, policy: RestartPolicy<'_>) -> Option<NodeEvent> {
        self.started = Instant::now();
        // An upgrade may have put the new program elsewhere, and removed this one.
        if !self.program.exists()
            && let Ok(own) = own_program()
        {
            self.program = own;
        }
        match process::spawn(&self.program, &self.node.directory, policy.mode) {
            Ok(child) => {
                self.child = Some(child);
                if let Some(restarts) = &mut self.restarts {
                    restarts.count += 1;
                }
                self.request =
                    if self.request == StartRequest::Waiting { StartRequest::Started } else { StartRequest::None };
                None
            }
            Err(error) => {
                supervisor::report_failed_start(policy.cluster, &self.node.name);
                self.request = StartRequest::None;
                self.plan_restart(policy, &format!("cannot be started: {error}"));
                Some(NodeEvent::NotStarted(error))
            }
        }
    }

    fn handle_end(&mut self, policy: RestartPolicy<'_>, how: String) -> NodeEvent {
        if self.is_removed() {
            self.restarts = None;
            return NodeEvent::Removed;
        }
        if supervisor::is_stopped(policy.cluster, &self.node.name) {
            self.restarts = None;
            return NodeEvent::Stopped;
        }
        let again = self.plan_restart(policy, &how);
        NodeEvent::Ended { how, again }
    }

    /// Whether the cluster has removed the node. A command may have deleted its directory, too.
    fn is_removed(&self) -> bool {
        let directory = &self.node.directory;
        let is_gone = fs::symlink_metadata(directory).is_err_and(|error| error.kind() == io::ErrorKind::NotFound);
        is_gone || layout::is_removed(directory)
    }

    /// Records how the node ended, and plans its restart. Returns the pause before it; none without restarts.
    fn plan_restart(&mut self, policy: RestartPolicy<'_>, how: &str) -> Option<Duration> {
        if !policy.restarts {
            return None;
        }
        let (pause, ran) = (self.next_pause(), self.started.elapsed());
        self.next_start = Some(Instant::now() + pause);
        let one = self.restarts.get_or_insert_default();
        one.node.clone_from(&self.node.name);
        let now = jiff::Timestamp::now();
        one.ended = how.to_owned();
        one.ended_at = now.to_string();
        one.reason = restarts::last_error(&layout::node_log(&self.node.directory), now - ran);
        one.next_start = Some((now + pause).to_string());
        Some(pause)
    }

    /// Counts a death, and returns the pause before the restart.
    fn next_pause(&mut self) -> Duration {
        if self.started.elapsed() >= HEALTHY_RUN {
            self.deaths = 0;
        }
        self.deaths += 1;
        pause_after(self.deaths)
    }

    /// How the node has ended; returned once for each end, and none while it runs.
    fn take_end(&mut self) -> Option<String> {
        let Some(child) = &mut self.child else {
            let runs = layout::node_process(&self.node.directory);
            let ran = std::mem::replace(&mut self.other_process, runs);
            return (ran.is_some() && self.other_process.is_none()).then(|| "exited".to_owned());
        };
        let status = child.try_wait().ok().flatten()?;
        (self.child, self.other_process) = (None, None);
        Some(match status.code() {
            Some(0) => "stopped".to_owned(),
            Some(code) => format!("exited with code {code}"),
            None => format!("exited with {status}"),
        })
    }
}

/// Checks all nodes once, and writes the record of those that have died.
pub fn check_all(
    policy: RestartPolicy<'_>,
    nodes: &mut [SupervisedNode],
    record: &mut Record,
    mut on_event: impl FnMut(&SupervisedNode, &NodeEvent),
) {
    for node in nodes.iter_mut() {
        if let Some(event) = node.check(policy) {
            on_event(node, &event);
        }
    }
    record.update(policy.cluster, nodes.iter().filter_map(|node| node.restarts.as_ref()));
}

/// Pause before a restart. After the first death it is zero: most deaths have other causes than the start.
fn pause_after(deaths: u32) -> Duration {
    match deaths {
        0 | 1 => Duration::ZERO,
        more => PAUSE_MIN.saturating_mul(1 << (more - 2).min(20)).min(PAUSE_MAX),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pauses_before_restarts_become_longer() {
        let pauses: Vec<u128> = [1, 2, 3, 4, 11, 12, 40].map(|deaths| pause_after(deaths).as_millis()).to_vec();
        assert_eq!(pauses, [0, 100, 200, 400, 51_200, 60_000, 60_000]);
    }

    #[test]
    fn a_node_that_dies_before_the_first_check_is_restarted() {
        let cluster = tempfile::tempdir().unwrap();
        let policy = RestartPolicy { cluster: cluster.path(), mode: ProcessMode::Alone, restarts: true };
        let node = LocalNode { name: "n1".to_owned(), directory: cluster.path().join("nodes/n1") };
        fs::create_dir_all(layout::data_dir(&node.directory)).unwrap();
        RunFile::of_this_process(String::new()).unwrap().write(&node.directory).unwrap();
        assert!(layout::node_process(&node.directory).is_some(), "this process stands for the node");
        let mut supervised = SupervisedNode::new(&node, Path::new("/bin/true"), None);
        fs::remove_file(layout::run_file(&node.directory)).unwrap();
        let event = supervised.check(policy);
        assert!(matches!(event, Some(NodeEvent::Ended { again: Some(Duration::ZERO), .. })), "{event:?}");
    }

    #[test]
    fn a_node_whose_directory_was_deleted_is_not_started_again() {
        let cluster = tempfile::tempdir().unwrap();
        let policy = RestartPolicy { cluster: cluster.path(), mode: ProcessMode::Alone, restarts: true };
        let node = LocalNode { name: "n5".to_owned(), directory: cluster.path().join("nodes/n5") };
        let mut process = std::process::Command::new("/bin/true").spawn().unwrap();
        process.wait().unwrap();
        let mut supervised = SupervisedNode::new(&node, Path::new("/bin/true"), Some(process));
        assert!(matches!(supervised.check(policy), Some(NodeEvent::Removed)));
        assert_eq!((supervised.next_start, supervised.restarts.is_none()), (None, true));

        // Its restart was planned before the directory was deleted.
        supervised.plan_restart(policy, "ended");
        assert!(supervised.check(policy).is_none());
        assert_eq!((supervised.next_start, supervised.restarts.is_none()), (None, true));
    }
}
