//! The background process of `cluster up -d --restart-nodes`, a supervisor that restarts nodes that die.
//!
//! If this process is killed, the nodes continue. `cluster down` ends them all. The log of a node has a line about each
//! of its restarts.

use std::time::{Duration, Instant};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::targets::selection::{self, LocalCluster};
use raftctl_cluster::process::{self, ProcessMode, STOP_TIMEOUT};
use raftctl_cluster::record::CLUSTER_FILE;
use raftctl_cluster::restarts::Record;
use raftctl_cluster::supervisor;
use raftctl_cluster::watched::{NodeEvent, RestartPolicy, SupervisedNode, check_all};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_observe::{Level, Log, LogOptions};
use raftctl_storage::layout;

use super::foreground::{EndSignals, POLL_INTERVAL, handle_requests, pause_text};

/// Time for the background process to start.
const START_TIMEOUT: Duration = Duration::from_secs(10);

/// Starts the background process, unless the cluster already has a supervisor that restarts nodes.
///
/// # Errors
/// The cluster has a supervisor that does not restart nodes, or the process does not start.
pub(super) fn ensure(context: &Context, cluster: &LocalCluster) -> Result<(), Failure> {
    if let Some(run) = supervisor::find(&cluster.directory) {
        return match supervisor::restarts_nodes(&run) {
            true => Ok(()),
            false => Err(Failure::new(
                Code::OtherSupervisor,
                format!("cannot restart the nodes of {} automatically", cluster.name),
            )
            .cause(format!("they are supervised by process {}, a `cluster up` without --restart-nodes", run.pid))
            .fix(("stop it with Ctrl-C or `", raftctl("cluster down"), "`, then try again"))),
        };
    }
    let failed =
        |error: std::io::Error| Failure::new(Code::SupervisorFailed, "cannot start a supervisor").because(&error);
    let arguments = ["cluster", "up", "--cluster", &cluster.name, "--restart-nodes", "--background"];
    let mut child = process::spawn_in_background(&arguments).map_err(failed)?;
    let began = Instant::now();
    while supervisor::find(&cluster.directory).is_none() {
        if let Some(status) = child.try_wait().map_err(failed)? {
            return Err(failed(std::io::Error::other(format!("it exited immediately, with {status}"))));
        }
        if began.elapsed() > START_TIMEOUT {
            return Err(failed(std::io::Error::other("it did not start in time")));
        }
        std::thread::sleep(process::POLL_INTERVAL);
    }
    context.printer.note(format_args!("{}: crashed nodes are restarted by process {}", cluster.name, child.id()));
    Ok(())
}

/// Runs the background process itself.
pub(super) fn run(context: &Context, cluster: &LocalCluster) -> Result<Exit, Failure> {
    let failed =
        |error: std::io::Error| Failure::new(Code::SupervisorFailed, "the supervisor cannot run").because(&error);
    rustix::process::setsid().map_err(|error| failed(error.into()))?;
    let program = raftctl_system::process::own_program().map_err(failed)?;
    let cluster = &leave_directory(context, cluster).map_err(failed)?;
    let mut watched: Vec<SupervisedNode> =
        selection::nodes(cluster)?.iter().map(|node| SupervisedNode::new(node, &program, None)).collect();
    let policy = RestartPolicy { cluster: &cluster.directory, mode: ProcessMode::Alone, restarts: true };
    remote::block_on(async {
        let mut end = EndSignals::listen()?;
        let _supervision = supervisor::begin(&cluster.directory).map_err(failed)?;
        let mut every = tokio::time::interval(POLL_INTERVAL);
        let mut record = Record::default();
        // Without this file, the cluster was deleted.
        while cluster.directory.join(CLUSTER_FILE).exists() {
            tokio::select! {
                // The signal is checked first. The nodes may have received it, too, and must not be restarted then.
                biased;
                _ = end.wait() => break,
                _ = every.tick() => {
                    handle_requests(cluster, &program, &mut watched);
                    check_all(policy, &mut watched, &mut record, log_event);
                }
            }
        }
        Ok(())
    })?;
    let nodes: Vec<_> = watched.iter().map(|one| one.node.directory.clone()).collect();
    process::stop(&nodes, STOP_TIMEOUT);
    supervisor::end(&cluster.directory);
    Ok(Exit::Done)
}

/// Leaves the directory in which the user has started this process, as a node does. Returns the cluster with its
/// absolute path.
fn leave_directory(context: &Context, cluster: &LocalCluster) -> std::io::Result<LocalCluster> {
    let directory = std::path::absolute(&cluster.directory)?;
    // Nodes run a program that is part of this binary in the directory in which they are started.
    if context.program.is_none() {
        std::env::set_current_dir("/")?;
    }
    Ok(LocalCluster { name: cluster.name.clone(), directory })
}

/// Logs an event in the log of its node.
fn log_event(one: &SupervisedNode, event: &NodeEvent) {
    let text = match event {
        NodeEvent::Ended { how, again: Some(pause) } => format!("{how}; restarting{}", pause_text(*pause)),
        NodeEvent::Ended { how, again: None } => how.clone(),
        NodeEvent::NotStarted(error) => format!("cannot start: {error}"),
        // The node itself has logged these events.
        NodeEvent::Stopped | NodeEvent::Removed => return,
    };
    let file = layout::node_log(&one.node.directory);
    let options = LogOptions { file, name: one.node.name.clone(), level: Level::Info, echo: false };
    Log::open(&options).line(Level::Warn, &text);
}
