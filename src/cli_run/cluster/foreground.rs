//! `cluster up` in the foreground, a supervisor that prints the logs of its nodes, and stops the nodes when it ends.
//!
//! Ctrl-C, SIGTERM and `cluster down` end it with exit code 0, even if nodes have died. A second Ctrl-C kills the
//! nodes. If this process is killed, its nodes end, too: they are child processes that get a signal when their parent
//! dies.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anstyle::Style;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::threads;
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::local::clusters::{ProgressPrinter, check_stopped, not_started, start_failure};
use raftctl_cli_shared::processes::signals::Signals;
use raftctl_cli_shared::targets::selection::{self, LocalCluster, LocalNode};
use raftctl_cluster::failures::unusable;
use raftctl_cluster::follow::LogTailer;
use raftctl_cluster::keep_running;
use raftctl_cluster::process::{self, ProcessMode, STOP_TIMEOUT};
use raftctl_cluster::restarts::Record;
use raftctl_cluster::start::{StartedNodes, start_processes_until};
use raftctl_cluster::stop::directories;
use raftctl_cluster::supervisor;
use raftctl_cluster::watched::{NodeEvent, RestartPolicy, SupervisedNode, check_all};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_storage::layout;
use rustix::process::Signal;
use tokio::time::timeout;

use super::log_lines::{node_style, print_line};

/// Interval between two checks of logs, processes and requests.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Starts the nodes that are `down`, calls `on_started`, and runs them until a signal comes.
pub(super) fn run(
    context: &Context,
    cluster: &LocalCluster,
    down: &[LocalNode],
    restart_nodes: bool,
    on_started: &dyn Fn(),
) -> Result<Exit, Failure> {
    let _supervision = supervisor::begin(&cluster.directory)
        .map_err(|error| Failure::new(Code::SupervisorFailed, "cannot record this supervisor").because(&error))?;
    let nodes = selection::nodes(cluster)?;
    let mut views: Vec<LogView> = nodes.iter().enumerate().map(|(at, node)| LogView::new(node, at)).collect();
    let policy =
        RestartPolicy { cluster: &cluster.directory, mode: ProcessMode::WithThisProcess, restarts: restart_nodes };
    let result = start_and_watch(context, cluster, policy, down, &mut views, on_started);
    let directories = directories(&selection::nodes(cluster)?);
    let killed = process::stop(&directories, STOP_TIMEOUT);
    for view in &mut views {
        view.print(context)?;
    }
    for path in killed {
        context.printer.warning(format_args!("{} did not stop in time and was killed", path.display()));
    }
    supervisor::end(&cluster.directory);
    result.and_then(|exit| check_stopped(&directories).map(|()| exit))
}

fn start_and_watch(
    context: &Context,
    cluster: &LocalCluster,
    policy: RestartPolicy<'_>,
    down: &[LocalNode],
    views: &mut Vec<LogView>,
    on_started: &dyn Fn(),
) -> Result<Exit, Failure> {
    let program = raftctl_system::process::own_program().map_err(|error| {
        Failure::new(Code::SupervisorFailed, "cannot determine which binary to run the nodes with").because(&error)
    })?;
    supervisor::forget_stopped(policy.cluster, down);
    // The signal handlers are installed before the first node starts, so that every node is stopped in the end.
    let runtime = remote::runtime()?;
    let mut end = runtime.block_on(async { EndSignals::listen() })?;
    let mut is_ending = |time| runtime.block_on(async { timeout(time, end.wait()).await.is_ok() });
    let printer = ProgressPrinter::new(context);
    let StartedNodes { mut children, failed } =
        start_processes_until(down, policy.mode, &|progress| printer.print(progress), &mut is_ending)
            .map_err(|error| start_failure(context, error))?;
    for node in &failed {
        let failure = not_started(context, node);
        if failed.len() == down.len() {
            return Err(failure);
        }
        context.printer.failure(&failure);
    }
    let mut watched = Vec::new();
    for node in selection::nodes(cluster)? {
        let child = children.iter().position(|(name, _)| *name == node.name).map(|at| children.swap_remove(at).1);
        watched.push(SupervisedNode::new(&node, &program, child));
    }
    on_started();
    if end.received.is_none() {
        let running = match watched.len() {
            1 => "1 node is running; press Ctrl-C to stop it".to_owned(),
            count => format!("{count} nodes are running; press Ctrl-C to stop them"),
        };
        context.printer.note(format_args!("{}: {running}", cluster.name));
        context.printer.next_step((
            "in another terminal: ",
            raftctl("status"),
            ", or ",
            raftctl("view"),
            " to watch and break them",
        ));
    }
    runtime.block_on(watch(context, cluster, policy, &program, &mut watched, (views, &mut end)))
}

async fn watch(
    context: &Context,
    cluster: &LocalCluster,
    policy: RestartPolicy<'_>,
    program: &Path,
    watched: &mut Vec<SupervisedNode>,
    (views, end): (&mut Vec<LogView>, &mut EndSignals),
) -> Result<Exit, Failure> {
    let mut every = tokio::time::interval(POLL_INTERVAL);
    let mut record = Record::default();
    loop {
        tokio::select! {
            // The signal is checked first. The nodes may have received it, too, and must not be restarted then.
            biased;
            by = end.wait() => {
                // After Ctrl-C, `cluster up --all` does not start the cluster again. Other signals may come from a
                // shutdown of the machine.
                if by == Signal::INT {
                    keep_running::forget(&cluster.directory).map_err(|error| unusable(&cluster.directory, &error))?;
                }
                break;
            }
            _ = every.tick() => {
                handle_requests(cluster, program, watched);
                for one in watched.iter().skip(views.len()) {
                    views.push(LogView::new(&one.node, views.len()));
                }
                views.iter_mut().try_for_each(|view| view.print(context))?;
                check_all(policy, watched, &mut record, |one, event| print_event(context, &one.node.name, event));
                context.printer.flush()?;
            }
        }
    }
    context.printer.note(format_args!("{}: stopping; press Ctrl-C again to kill the nodes", cluster.name));
    // The caller stops the nodes now.
    let dirs = watched.iter().map(|one| one.node.directory.clone()).collect::<Vec<_>>();
    // Without a thread, the nodes still stop, but cannot be killed earlier.
    let _ = threads::start(move || kill_on_second_interrupt(&dirs));
    Ok(Exit::Done)
}

/// Handles the requests of other commands to start nodes. Adds nodes that have joined since the last call.
pub(super) fn handle_requests(cluster: &LocalCluster, program: &Path, watched: &mut Vec<SupervisedNode>) {
    for request in supervisor::take_requests(&cluster.directory) {
        let place = watched.iter().position(|one| one.node.name == request.node).or_else(|| {
            let node = selection::node_named(cluster, &request.node).ok()?;
            watched.push(SupervisedNode::new(&node, program, None));
            Some(watched.len() - 1)
        });
        if let Some(place) = place {
            watched[place].request(request);
        }
    }
}

fn print_event(context: &Context, name: &str, event: &NodeEvent) {
    let printer = &context.printer;
    match event {
        NodeEvent::Removed => printer.note(format_args!("{name}: removed from the cluster")),
        NodeEvent::Stopped => {
            printer.next_step((format!("{name}: stopped; start it with: "), raftctl("cluster start").with(name)))
        }
        NodeEvent::NotStarted(error) => printer.warning(format_args!("cannot start {name}: {error}")),
        NodeEvent::Ended { how, again: Some(pause) } => {
            printer.warning(format_args!("{name}: {how}; restarting{}", pause_text(*pause)));
        }
        NodeEvent::Ended { how, again: None } => {
            printer.warning(format_args!("{name}: {how}"));
            printer.next_step(("      start it again with: ", raftctl("cluster start").with(name)));
        }
    }
}

/// ` in 400ms`; empty if there is no pause.
pub(super) fn pause_text(pause: Duration) -> String {
    if pause.is_zero() { String::new() } else { format!(" in {}", humantime::format_duration(pause)) }
}

/// The signals that end a supervisor gracefully.
pub(super) struct EndSignals {
    signals: Signals,
    received: Option<Signal>,
}

impl EndSignals {
    /// # Errors
    /// The operating system refused a signal handler.
    pub(super) fn listen() -> Result<EndSignals, Failure> {
        // `cluster down` ends a supervisor with SIGTERM.
        let signals = Signals::of(&[Signal::INT, Signal::HUP])?.and(Signal::TERM)?;
        Ok(EndSignals { signals, received: None })
    }

    /// Waits for a signal and returns it. Later calls return the same signal at once.
    pub(super) async fn wait(&mut self) -> Signal {
        if let Some(received) = self.received {
            return received;
        }
        let received = self.signals.next().await;
        *self.received.insert(received)
    }
}

fn kill_on_second_interrupt(dirs: &[PathBuf]) {
    let Ok(runtime) = tokio::runtime::Builder::new_current_thread().enable_all().build() else { return };
    runtime.block_on(async {
        let Ok(mut interrupt) = Signals::of(&[Signal::INT]) else { return };
        interrupt.next().await;
        for run in dirs.iter().filter_map(|dir| process::running(dir)) {
            // The signal fails only if the process has ended.
            let _ = process::signal(&run, Signal::KILL);
        }
    });
}

/// Prints the log of a node while it grows.
struct LogView {
    name: String,
    style: Style,
    tailer: LogTailer,
}

impl LogView {
    fn new(node: &LocalNode, position: usize) -> LogView {
        let tailer = LogTailer::at_end(&layout::node_log(&node.directory));
        LogView { name: node.name.clone(), style: node_style(position), tailer }
    }

    fn print(&mut self, context: &Context) -> Result<(), Failure> {
        let mut lines = Vec::new();
        if self.tailer.lines(&mut lines).is_err() {
            return Ok(());
        }
        lines.iter().try_for_each(|line| print_line(context, &self.name, self.style, line))
    }
}
