//! Prints the progress of work on a cluster: one line for each event. On a terminal, nodes that are starting have
//! spinners.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::Path;

use indicatif::{ProgressBar, ProgressStyle};
use raftctl_cluster::local::LocalNode;
use raftctl_cluster::process;
use raftctl_cluster::progress::Progress;
use raftctl_cluster::quoting::quoted_path;
use raftctl_storage::layout::identity_dir;
use raftctl_transport::identity::Authority;

use crate::Context;
use crate::base::threads;
use crate::terminal::bars;
use crate::terminal::progress::FRAME_INTERVAL;

/// Prints the events of the work on a cluster.
pub struct ProgressPrinter<'a> {
    context: &'a Context,
    starting: RefCell<Option<Spinners>>,
}

/// The spinners of nodes that are starting.
struct Spinners {
    bars: Vec<(String, ProgressBar)>,
    /// The nodes whose start has ended, by its outcome.
    outcomes: BTreeMap<&'static str, Vec<String>>,
}

impl<'a> ProgressPrinter<'a> {
    pub fn new(context: &'a Context) -> ProgressPrinter<'a> {
        ProgressPrinter { context, starting: RefCell::new(None) }
    }

    fn print_retired(&self, node: &str, directory: &Path) {
        let (printer, place) = (&self.context.printer, quoted_path(directory));
        match Authority::has_key_in(&identity_dir(directory)) {
            true => printer.warning(format_args!(
                "{node}: stopped, and keeps the CA key, because no voter has confirmed that it has that key; to ask \
                 again: raftctl node --data-dir {place}"
            )),
            false => printer.note(format_args!("{node}: stopped; its data is no longer needed: rm -r {place}")),
        }
    }

    pub fn print(&self, progress: Progress<'_>) {
        let printer = &self.context.printer;
        match progress {
            Progress::Starting(nodes) => {
                *self.starting.borrow_mut() = printer.may_draw().then(|| Spinners::new(nodes));
            }
            Progress::StartFinished => {
                let outcomes = self.starting.borrow_mut().take().map(Spinners::into_outcomes);
                for (how, nodes) in outcomes.unwrap_or_default() {
                    printer.note(format_args!("{}: {how}", nodes.join(" ")));
                }
            }
            Progress::Started(node) => self.end_start(node, "started"),
            Progress::AlreadyRunning(node) => self.end_start(node, "already running"),
            Progress::Removed(node) => self.end_start(node, "removed from the cluster"),
            Progress::MayRestart { node, error } => {
                printer.warning(format_args!("{node} may be restarted by its supervisor: {error}"));
            }
            Progress::Stopped { node, killed: false } => printer.note(format_args!("{node}: stopped")),
            Progress::Stopped { node, killed: true } => {
                printer.note(format_args!("{node}: did not stop in time and was killed"));
            }
            Progress::Killed(place) => {
                printer.warning(format_args!("{} did not stop in time and was killed", place.display()));
            }
            Progress::Signalling { node, pid } => printer.detail(format_args!("{node}: process {pid}")),
            Progress::ClusterStopped { cluster, ran } => {
                printer.note(format_args!("{cluster}: {}", if ran { "stopped" } else { "down" }));
            }
            Progress::ClusterRemoved(cluster) => printer.note(format_args!("{cluster}: removed")),
            Progress::LinkTargetKept(path) => {
                printer
                    .alert(format_args!("{} was linked into a node's directory, and is not deleted", path.display()));
            }
            Progress::LinkRemoved { name, cluster } => {
                printer.note(format_args!("{name}: removed this link; {cluster} is unchanged"));
            }
            Progress::Retired { node, data: None } => {
                printer.note(format_args!("{node}: stopped, and its data was deleted"));
            }
            Progress::Retired { node, data: Some(place) } => self.print_retired(node, place),
            Progress::Renamed { node, to } => printer
                .note(format_args!("{node}: the data of an earlier node with this name was moved to {}", to.display())),
            Progress::WaitingForRestart { cluster, holder } => {
                printer.note(format_args!("{cluster}: waiting for another restart, by {holder}"));
            }
            Progress::NotRestarted(node) => {
                printer.note(format_args!("{node}: skipped, because it is no longer a member"))
            }
            Progress::LeaderChanged { from, leader } => printer.note(format_args!("{from}: {leader} leads now")),
            Progress::Ready { cluster, leader, is_complete } => {
                let whom = if is_complete { "all nodes" } else { "all other nodes" };
                printer.note(format_args!("{cluster}: {leader} is the leader, and {whom} are connected"));
            }
            Progress::Joined { node, votes: true } => printer.note(format_args!("{node}: is a voter now")),
            Progress::Joined { node, votes: false } => printer.note(format_args!("{node}: joined as a learner")),
        }
    }

    fn end_start(&self, node: &str, how: &'static str) {
        let mut starting = self.starting.borrow_mut();
        let Some(spinners) = starting.as_mut() else {
            return self.context.printer.note(format_args!("{node}: {how}"));
        };
        spinners.bars.iter().filter(|(name, _)| name == node).for_each(|(_, bar)| bar.finish_with_message(how));
        spinners.outcomes.entry(how).or_default().push(node.to_owned());
    }

    /// Prints one line for all nodes that needed no start.
    pub fn already_running(&self, nodes: &[LocalNode]) {
        if !nodes.is_empty() {
            let names: Vec<&str> = nodes.iter().map(|node| node.name.as_str()).collect();
            let are_hidden = nodes.iter().all(|node| process::is_hidden(&node.directory));
            let place = if are_hidden { format!(", {}", process::HIDDEN) } else { String::new() };
            self.context.printer.note(format_args!("{}: already running{place}", names.join(" ")));
        }
    }
}

impl Spinners {
    fn new(nodes: &[LocalNode]) -> Spinners {
        let style = ProgressStyle::with_template("{spinner} {prefix} {msg}").expect("the template is a constant");
        let bar = |node: &LocalNode| {
            let bar = bars::show(ProgressBar::hidden().with_style(style.clone()));
            bar.set_prefix(node.name.clone());
            bar.set_message("starting");
            (node.name.clone(), bar)
        };
        let bars: Vec<(String, ProgressBar)> = nodes.iter().map(bar).collect();
        let moving: Vec<ProgressBar> = bars.iter().map(|(_, bar)| bar.clone()).collect();
        // Without a thread, the spinners stand still.
        let _ = threads::start(move || {
            while moving.iter().any(|bar| !bar.is_finished()) {
                moving.iter().for_each(ProgressBar::tick);
                std::thread::sleep(FRAME_INTERVAL);
            }
        });
        Spinners { bars, outcomes: BTreeMap::new() }
    }

    /// Removes the spinners, and returns what they have shown last.
    fn into_outcomes(mut self) -> BTreeMap<&'static str, Vec<String>> {
        self.outcomes.values_mut().for_each(|nodes| nodes.sort());
        std::mem::take(&mut self.outcomes)
    }
}

impl Drop for Spinners {
    fn drop(&mut self) {
        // A bar that is only finished would be drawn again by a late tick.
        self.bars.iter().for_each(|(_, bar)| bar.finish_and_clear());
    }
}
