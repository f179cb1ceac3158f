//! `raftctl cluster logs`: prints the logs of node processes.

use std::time::Duration;

use anstyle::Style;
use clap_complete::{ArgValueCandidates, CompletionCandidate};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{node_name, span_end, span_until};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::logged_events::note_rotated;
use raftctl_cli_shared::targets::selection::{self, LocalNode};
use raftctl_cluster::follow::LogTailer;
use raftctl_cluster::logged::{self, Beginning, LineFilter, NodeLog};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_observe::Level;
use raftctl_storage::layout;

use super::log_lines::{node_style, print_line};
use super::nodes::named_nodes;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Observe"))]
#[command(alias = "log")]
#[command(add = facts::handles_nodes().reads())]
#[command(after_help = "\
Examples:
  raftctl cluster logs
  raftctl cluster logs -n 20 -f
  raftctl cluster logs n1 n2 --level warn --since 1h
  raftctl cluster logs --since '2026-12-18 10:00Z' --until '2026-12-18 10:30Z'

Lines of all nodes are sorted by time. A TIME is 2026-12-18, '2026-12-18 10:00', 10:00 (today), RFC 3339, or 10m for ten
minutes ago. Times without a zone are UTC, as in the log.")]
pub struct Args {
    /// Nodes to show [default: all]
    #[arg(value_name = "NODE", value_parser = node_name,
        add = facts::Offer::Nodes)]
    pub nodes: Vec<String>,

    /// Keep printing new lines until interrupted
    #[arg(short, long)]
    pub follow: bool,

    /// Show only lines since this time or age, such as 10m
    #[arg(long, value_name = "TIME", value_parser = span_end)]
    pub since: Option<jiff::Timestamp>,

    /// Show only lines up to this time
    #[arg(long, value_name = "TIME", value_parser = span_until, conflicts_with = "follow")]
    pub until: Option<jiff::Timestamp>,

    /// Minimum level: error, warn, info or debug
    #[arg(long, value_name = "LEVEL", value_parser = level, add = ArgValueCandidates::new(levels))]
    pub level: Option<Level>,

    /// Show only the last N matching lines of all nodes together
    #[arg(short = 'n', long, value_name = "N", conflicts_with = "tail")]
    pub lines: Option<usize>,

    /// Show only the last N matching lines of each node
    #[arg(long, value_name = "N")]
    pub tail: Option<usize>,
}

fn level(text: &str) -> Result<Level, String> {
    text.parse().map_err(|_| "must be error, warn, info or debug".to_owned())
}

fn levels() -> Vec<CompletionCandidate> {
    Level::ALL.iter().map(|level| CompletionCandidate::new(level.word().to_lowercase())).collect()
}

/// Interval between two checks for new lines with `--follow`.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    if let Some(saved) = selection::on_hosts(context)? {
        context.printer.check_span(arguments.since, arguments.until);
        return super::logs_of_hosts::run(context, &saved, &arguments.nodes, &arguments.options(), arguments.lines);
    }
    let (cluster, _) = selection::local_cluster(context)?;
    let all = selection::nodes(&cluster)?;
    let nodes = named_nodes(context, &cluster, &arguments.nodes)?;
    let styles = nodes.iter().map(|node| all.iter().position(|one| one == node).map_or(Style::new(), node_style));
    let styles: Vec<Style> = styles.collect();
    context.printer.check_span(arguments.since, arguments.until);
    let [since, until] = [arguments.since, arguments.until];
    let wanted = LineFilter { since, until, level: arguments.level };
    note_rotated(context, nodes.iter().map(|node| node.directory.as_path()));
    let (mut logs, mut tailers) = (Vec::new(), Vec::new());
    for node in &nodes {
        let path = layout::node_log(&node.directory);
        let mut log = NodeLog::open(&path).map_err(|error| unreadable(node, &error))?;
        if arguments.follow {
            tailers.push(log.follow(&path).map_err(|error| unreadable(node, &error))?);
        }
        logs.push(log);
    }
    let failed = |error| Failure::new(Code::ClusterFiles, "cannot read the logs").because(&error);
    let beginnings = arguments.beginnings(&logs, &wanted).map_err(failed)?;
    for line in logged::in_order(&logs, &beginnings, wanted).map_err(failed)? {
        let (position, line) = line.map_err(failed)?;
        print_line(context, &nodes[position].name, styles[position], &line)?;
    }
    match arguments.follow {
        true => follow(context, &nodes, &styles, &mut tailers, &wanted),
        false => Ok(Exit::Done),
    }
}

/// Prints new lines until an interrupt, or until stdout is closed.
fn follow(
    context: &Context,
    nodes: &[LocalNode],
    styles: &[Style],
    tailers: &mut [LogTailer],
    wanted: &LineFilter,
) -> Result<Exit, Failure> {
    loop {
        for (position, tailer) in tailers.iter_mut().enumerate() {
            let mut fresh = Vec::new();
            tailer.lines(&mut fresh).map_err(|error| unreadable(&nodes[position], &error))?;
            for line in fresh.iter().filter(|line| wanted.matches_line(line)) {
                print_line(context, &nodes[position].name, styles[position], line)?;
            }
        }
        context.printer.flush()?;
        context.printer.check_reader()?;
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn unreadable(node: &LocalNode, error: &std::io::Error) -> Failure {
    Failure::new(Code::ClusterFiles, format!("cannot read the log of {}", node.name)).because(error)
}

impl Args {
    /// The options that select the same lines on the host of one node.
    fn options(&self) -> Vec<String> {
        let options = [
            self.follow.then(|| "--follow".to_owned()),
            self.since.map(|since| format!("--since={since}")),
            self.until.map(|until| format!("--until={until}")),
            self.level.map(|level| format!("--level={}", level.word().to_lowercase())),
            self.tail.or(self.lines).map(|count| format!("--tail={count}")),
        ];
        options.into_iter().flatten().collect()
    }

    /// The place in each log from which its lines are printed.
    fn beginnings(&self, logs: &[NodeLog], wanted: &LineFilter) -> std::io::Result<Vec<Beginning>> {
        if let Some(count) = self.tail {
            let each = logs.chunks(1).map(|log| logged::find_last(log, wanted, count));
            return each.collect::<std::io::Result<Vec<_>>>().map(|beginnings| beginnings.concat());
        }
        match (self.lines, self.since) {
            (None, None) => Ok(vec![Beginning::default(); logs.len()]),
            (count, _) => logged::find_last(logs, wanted, count.unwrap_or(usize::MAX)),
        }
    }
}
