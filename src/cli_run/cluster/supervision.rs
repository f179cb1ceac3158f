//! Chooses who looks after the processes of `cluster up`: this process in the foreground, a supervisor in the background,
//! or nobody.

use std::cell::{Cell, OnceCell, RefCell};
use std::sync::mpsc::{self, Sender};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::local::clusters::findings::Findings;
use raftctl_cli_shared::local::clusters::{self, ProgressPrinter, lost_failure_from_disks};
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_cli_shared::targets::selection::{self, LocalCluster, LocalNode};
use raftctl_cli_shared::terminal::output::object;
use raftctl_cli_shared::terminal::plan::Finding;
use raftctl_cluster::failures::unusable;
use raftctl_cluster::keep_running::{self, KeepRunning};
use raftctl_cluster::lost;
use raftctl_cluster::plan::action::{Action, SiteAction};
use raftctl_cluster::present::NodesHere;
use raftctl_cluster::supervisor;
use raftctl_diagnostic::{Exit, Failure};
use raftctl_storage::layout::NodeFile;
use serde::Serialize;

use super::background;
use super::request::Request;

/// What the loop tells the main thread. Only that thread may start nodes in the foreground, because they end with the
/// thread that has started them.
pub(super) enum Message {
    /// Start these nodes, answer, and become their supervisor.
    Start(Vec<LocalNode>, Sender<()>),
    /// The loop needs the supervisor now, or waits for the cluster, which may take long.
    Waiting,
    Finished(Result<Exit, Failure>),
}

pub(super) struct Supervision<'a> {
    context: &'a Context,
    request: &'a Request,
    /// Whether this command creates the cluster.
    is_new: bool,
    /// None with `--detach`.
    main_thread: Option<&'a Sender<Message>>,
    choice: OnceCell<Choice>,
    has_started: Cell<bool>,
    /// The damaged nodes whose names now belong to new ones.
    replaced: RefCell<Vec<String>>,
}

/// The supervisor, and the nodes before the first start.
pub(super) struct Choice {
    running: Vec<LocalNode>,
    stopped: Vec<LocalNode>,
    /// None in the foreground, where the main thread handles signals.
    interrupt: Option<Interrupt>,
}

impl Choice {
    pub fn is_foreground(&self) -> bool {
        self.interrupt.is_none()
    }
}

impl<'a> Supervision<'a> {
    pub fn new(
        context: &'a Context,
        request: &'a Request,
        is_new: bool,
        main_thread: Option<&'a Sender<Message>>,
    ) -> Supervision<'a> {
        Supervision {
            context,
            request,
            is_new,
            main_thread,
            choice: OnceCell::new(),
            has_started: Cell::new(false),
            replaced: RefCell::default(),
        }
    }

    pub fn is_interrupted(&self) -> bool {
        self.choice.get().and_then(|choice| choice.interrupt.as_ref()).is_some_and(Interrupt::is_over)
    }

    /// Whether the main thread has become the supervisor.
    pub fn is_in_foreground(&self) -> bool {
        self.has_started.get()
    }

    /// Chooses the supervisor before the first action that needs processes.
    pub fn begin(&self, action: &Action) -> Result<(), Failure> {
        if let Action::Site(SiteAction::SetAside { route, .. }) = action {
            self.replaced.borrow_mut().push(route.node.clone());
        }
        if !matches!(action, Action::Await(_)) && action.starts().is_empty() {
            return Ok(());
        }
        self.choose()?;
        if let Some(main_thread) = self.main_thread.filter(|_| self.is_in_foreground()) {
            // An error means that the process is ending.
            let _ = main_thread.send(Message::Waiting);
        }
        Ok(())
    }

    /// Only the first call chooses.
    pub fn choose(&self) -> Result<&Choice, Failure> {
        if let Some(choice) = self.choice.get() {
            return Ok(choice);
        }
        let context = self.context;
        let Request { cluster, arguments, .. } = self.request;
        let nodes = selection::nodes(cluster)?;
        let NodesHere { running, stopped, .. } = NodesHere::of(cluster, nodes.clone());
        lost::note_here(&cluster.directory, &nodes);
        ProgressPrinter::new(context).already_running(&running);
        let supervisor = supervisor::find(&cluster.directory);
        let restart_nodes = arguments.restart_nodes || supervisor.as_ref().is_some_and(supervisor::restarts_nodes);
        keep_running::note(&cluster.directory, KeepRunning { restart_nodes })
            .map_err(|error| unusable(&cluster.directory, &error))?;
        let mut choice = Choice { running, stopped, interrupt: None };
        if self.main_thread.is_some() && choice.running.is_empty() && supervisor.is_none() {
            self.lost_nodes()?.iter().for_each(|failure| context.printer.failure(failure));
        } else {
            if arguments.restart_nodes {
                background::ensure(context, cluster)?;
            }
            choice.interrupt = Some(Interrupt::listen()?);
        }
        Ok(self.choice.get_or_init(|| choice))
    }

    /// The error for lost nodes, including those without a directory. With `--detach`, the wait for the cluster reports
    /// them.
    pub fn lost_nodes(&self) -> Result<Option<Failure>, Failure> {
        let Request { cluster, arguments, .. } = self.request;
        if arguments.detach {
            return Ok(None);
        }
        let NodesHere { mut lost, .. } = NodesHere::of(cluster, selection::nodes(cluster)?);
        lost.extend(clusters::without_directory(cluster));
        Ok((!lost.is_empty()).then(|| lost_failure_from_disks(cluster, &lost)))
    }

    /// Makes the main thread the supervisor of these nodes, if it is to be one and is none yet. Later starts reach it
    /// like those of any other command.
    pub fn start_in_foreground(&self, nodes: &[LocalNode], findings: &Findings) -> Option<Result<(), Failure>> {
        let choice = self.choice.get().filter(|choice| choice.is_foreground() && !self.has_started.get())?;
        Some(self.hand_over(self.main_thread?, choice, nodes, findings))
    }

    fn hand_over(
        &self,
        main_thread: &Sender<Message>,
        choice: &Choice,
        nodes: &[LocalNode],
        findings: &Findings,
    ) -> Result<(), Failure> {
        // The document names the addresses of the nodes, so it comes after their new settings are written.
        let printer = &self.context.printer;
        if !printer.is_table() {
            printer.item(UP_SCHEMA, &self.document(choice, None, findings)?)?;
            printer.flush()?;
        }
        self.has_started.set(true);
        let (started, answer) = mpsc::channel();
        let has_started = main_thread.send(Message::Start(nodes.to_vec(), started)).is_ok() && answer.recv().is_ok();
        // The main thread reports its own failure, so this one is silent.
        if has_started { Ok(()) } else { Err(Failure::closed_output()) }
    }

    /// `leader`: none if the command did not wait for one.
    pub fn document(
        &self,
        choice: &Choice,
        leader: Option<String>,
        findings: &Findings,
    ) -> Result<impl Serialize + use<>, Failure> {
        let kept = |nodes: &[LocalNode]| -> Vec<LocalNode> {
            nodes.iter().filter(|node| !self.replaced.borrow().contains(&node.name)).cloned().collect()
        };
        document(
            &self.request.cluster,
            self.is_new,
            (&kept(&choice.running), &kept(&choice.stopped)),
            leader,
            findings.all(),
        )
    }
}

pub(super) const UP_SCHEMA: &str = "raftctl.cluster-up/v1";

/// The result for scripts. `was_created`: this command has created the cluster. `before`: the nodes that were running
/// before, and those that were stopped. `leader`: none if the command did not wait for one.
fn document(
    cluster: &LocalCluster,
    was_created: bool,
    before: (&[LocalNode], &[LocalNode]),
    leader: Option<String>,
    warnings: Vec<Finding>,
) -> Result<impl Serialize + use<>, Failure> {
    let node = |node: &LocalNode| {
        let file = NodeFile::read(&node.directory).ok();
        object! {
            name: node.name.clone(),
            address: file.as_ref().map(|file| file.advertise.clone()),
            // Address at which it serves programs written for etcd.
            etcd: file.as_ref().and_then(NodeFile::etcd_endpoint),
            outcome: match before {
                (running, _) if running.contains(node) => "running",
                (_, down) if down.contains(node) => "started",
                _ if !lost::separate(cluster, vec![node.clone()]).1.is_empty() => "lost",
                _ => "joined",
            },
        }
    };
    let nodes: Vec<_> = selection::nodes(cluster)?.iter().map(node).collect();
    let directory = cluster.directory.display().to_string();
    Ok(object! { cluster: cluster.name.clone(), directory, made: was_created, leader, nodes, warnings })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_lost_its_files_has_not_joined() {
        let folder = tempfile::tempdir().unwrap();
        let cluster = LocalCluster { name: "demo".to_owned(), directory: folder.path().to_path_buf() };
        std::fs::create_dir_all(folder.path().join("nodes/n1")).unwrap();
        std::fs::write(folder.path().join("nodes/n1/node.yaml"), "").unwrap();
        let document = serde_json::to_value(document(&cluster, false, (&[], &[]), None, Vec::new()).unwrap()).unwrap();
        assert_eq!(document["nodes"][0]["outcome"], "lost", "{document}");
    }
}
