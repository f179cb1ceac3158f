//! `raftctl log diff`: compares the entries of logs, judges their different tails, and shows which nodes could be
//! elected.

use std::ffi::OsString;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::targets::log_source::{damage_failure, print_warnings, sources};
use raftctl_cli_shared::terminal::output::{Cell, Table};
use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::diff::{Diff, DiffError, Difference, LogEnds, Verdict, diff};
use raftctl_inspect::log::Source;
use raftctl_inspect::tails::Tail;
use raftctl_inspect::votes::{Election, Outcome};
use raftctl_recovery::log_failures::walk_failure;
use raftctl_storage::reader::Damage;

use super::name;
use super::unread::UnreadNodes;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::handles_nodes().reads())]
#[command(after_help = "\
Examples:
  raftctl log diff n1 n2 n3
  raftctl log diff n1 ./copy-of-data -o json
  raftctl log diff with-log.tar

A log that is merely shorter does not count as different. Entries that no log knows to be committed are reported as
committed, possibly committed or certainly not committed, with the reason, along with the nodes that could win an
election now. Include the logs of all members: a missing log could contain anything.

An entry is committed if a majority holds it and no node without it could win. It is certainly not committed if too few
voters can hold it, if a node without it could win, or if another entry is committed at its index. If all nodes are
stopped, and one could win without a committed entry, that entry is reported as at risk.

Exits with 0 if the logs agree, 5 if only uncommitted entries differ, and 7 if committed entries differ.")]
pub struct Args {
    /// Two or more nodes or data directories, or a bundle for all nodes in it [default: all nodes]
    #[arg(value_name = "NODE|PATH")]
    pub sources: Vec<OsString>,
}

pub(super) fn run(context: &Context, unread: &UnreadNodes, arguments: Args) -> Result<Exit, Failure> {
    let sources = unread.logs_of(context, &sources(context, &arguments.sources)?)?;
    if sources.len() < 2 {
        let alone = Failure::new(Code::Usage, "nothing to compare with a single log");
        return Err(unread.failure().unwrap_or_else(|| alone.fix("compare at least two logs, or a bundle")));
    }
    let progress = Progress::new(context, "comparing", sources.iter().map(Source::length_bytes).sum());
    let (diff, damage) = diff(&sources, &|bytes| progress.advance(bytes)).map_err(|error| refusal(&sources, &error))?;
    drop(progress);
    sources.iter().for_each(|source| print_warnings(context, source));
    let is_running = sources.iter().any(Source::is_running);
    // A log that was read before its node wrote the last entries only seems to lack them.
    let losses = if is_running { Vec::new() } else { possible_losses(&diff) };
    match context.printer.is_table() {
        true => print(context, &diff, &losses, &damage)?,
        false => context.printer.document("raftctl.log-diff/v1", &diff)?,
    }
    for log in &diff.logs {
        if let Some(first) = log.first.filter(|first| *first > 1) {
            let name = name(log.node.as_deref(), &log.path);
            context.printer.alert(format_args!("{name} has no entries before {first}, so those were not compared"));
        }
    }
    if is_running {
        context.printer.note("note: some nodes are running, and may have written entries while their logs were read");
    }
    damage_failure(context, &damage)?;
    let first = diff.differences.iter().find(|difference| is_worst(difference, &diff));
    match (diff.verdict, first) {
        (Verdict::Agree, _) | (_, None) => Ok(Exit::Done),
        (Verdict::TailsDiffer, Some(first)) => Err(Failure::new(Code::UncommittedDiffer, "uncommitted entries differ")
            .cause(sentence(first))
            .fix(match losses.is_empty() {
                true => "nothing to do if the cluster is running: the next leader repairs the logs",
                false => "keep copies of all data directories before you start a node: a committed entry may be lost",
            })),
        (Verdict::CommittedDiffer, Some(first)) => Err(Failure::new(Code::CommittedDiffer, "committed entries differ")
            .cause(sentence(first))
            .fix("stop the cluster and keep copies of all data directories")),
    }
}

fn refusal(sources: &[Source], error: &DiffError) -> Failure {
    match error {
        DiffError::Walk { name, source } => {
            let unreadable = sources.iter().find(|source| source.name() == *name).unwrap_or(&sources[0]);
            walk_failure(unreadable, source)
        }
        DiffError::Redacted { .. } => Failure::new(Code::Redacted, "cannot compare the logs")
            .because(error)
            .fix("compare redacted logs only with each other, or create a bundle without --redact-values"),
        DiffError::Clusters { .. } => {
            Failure::new(Code::OtherCluster, error.to_string()).fix("compare only nodes of the same cluster")
        }
    }
}

fn is_worst(difference: &Difference, diff: &Diff) -> bool {
    diff.verdict == Verdict::TailsDiffer || difference.verdict() == Verdict::CommittedDiffer
}

/// Names each node that could win an election although it lacks an entry that another log has committed. Raft excludes
/// that (I4), so a disk has lost something, or a rule was not kept.
fn possible_losses(diff: &Diff) -> Vec<String> {
    let winners = diff.elections.iter().filter(|one| one.outcome == Outcome::Wins);
    let loss = |winner: &Election| {
        let others = diff.logs.iter().zip(&diff.elections).filter(|(_, other)| other.node != winner.node);
        let lacking = others.filter_map(|(log, other)| {
            let is_theirs =
                |one: &&Difference| [&winner.node, &other.node].iter().all(|node| one.between.contains(node));
            let first = diff.differences.iter().find(is_theirs).map_or(winner.last + 1, |one| one.index);
            (first <= log.commit).then_some((first, &other.node))
        });
        let (index, other) = lacking.min()?;
        let node = &winner.node;
        Some(format!("{node} lacks entry {index}, which {other} has committed: if {node} wins, the entry is lost"))
    };
    winners.filter_map(loss).collect()
}

/// The verdict, then the ends of the logs, then the elections.
fn print(context: &Context, diff: &Diff, losses: &[String], damage: &[Damage]) -> Result<(), Failure> {
    let printer = &context.printer;
    let damaged = diff.logs.iter().filter(|log| log.damaged);
    let mut findings: Vec<String> = damaged
        .map(|log| {
            format!("{} is damaged: only its readable entries were compared", name(log.node.as_deref(), &log.path))
        })
        .collect();
    findings.extend(match (diff.differences.is_empty(), diff.agree_until) {
        (true, Some(until)) => Some(format!("identical up to {until}, the last entry that two of them have")),
        (true, None) => Some("no two logs have an entry in common".to_owned()),
        (false, until) => until.map(|until| format!("identical up to {until}")),
    });
    findings.extend(diff.differences.iter().map(sentence));
    findings.extend(diff.tails.iter().map(verdict));
    findings.iter().chain(losses).try_for_each(|line| printer.line_with("", line))?;
    printer.line("")?;
    printer.table(&ends(&diff.logs, damage))?;
    if !diff.elections.is_empty() {
        printer.line("")?;
    }
    elections(&diff.elections).iter().try_for_each(|line| printer.line_with("", line))
}

fn ends(logs: &[LogEnds], damage: &[Damage]) -> Table {
    let mut table = Table::new(&["LOG", ">FIRST", ">LAST", ">LAST TERM", ">COMMIT", ">SNAPSHOT", ">TERM", "STATE"]);
    for log in logs {
        table.row([
            Cell::from(name(log.node.as_deref(), &log.path)),
            Cell::known(log.first),
            Cell::known(log.last),
            Cell::known(log.last_term),
            Cell::from(log.commit.to_string()),
            Cell::known(log.snapshot),
            Cell::known(log.term),
            Cell::from(state(log, damage)),
        ]);
    }
    table
}

/// One line for each node. Nodes that would win with the same votes share a line.
fn elections(all: &[Election]) -> Vec<String> {
    let line = |election: &Election| {
        let is_alike = |other: &&Election| {
            [election, other].iter().all(|one| one.outcome == Outcome::Wins) && other.votes == election.votes
        };
        let alike: Vec<&str> = all.iter().filter(is_alike).map(|one| one.node.as_str()).collect();
        match alike[..] {
            [] | [_] => Some(election.reason.clone()),
            [first, ..] => (first == election.node).then(|| {
                format!(
                    "{} could each win an election now, with the votes of {}",
                    alike.join(" "),
                    election.votes.join(" ")
                )
            }),
        }
    };
    all.iter().filter_map(line).collect()
}

fn state(log: &LogEnds, damage: &[Damage]) -> &'static str {
    match (log.damaged, log.recovering) {
        (true, _) => "damaged",
        _ if damage.iter().any(|finding| finding.file.starts_with(&log.path)) => "not fully read",
        (false, true) => "recovering",
        (false, false) => "intact",
    }
}

fn sentence(difference: &Difference) -> String {
    let [one, other] = &difference.between;
    let [term, other_term] = difference.terms;
    let weight = if difference.committed { "both are known to be committed" } else { "not both known to be committed" };
    let index = difference.index;
    let content = if term == other_term { " with other content" } else { "" };
    format!("{one} has {index}@{term}, {other} has {index}@{other_term}{content}: {weight}")
}

/// `41..43 of term 3, on n1: certainly not committed: …`
fn verdict(tail: &Tail) -> String {
    let range = if tail.first == tail.last { tail.first.to_string() } else { format!("{}..{}", tail.first, tail.last) };
    let bold = anstyle::Style::new().bold();
    let holders = tail.held_by.join(" ");
    let (term, status) = (tail.term, tail.verdict.words());
    format!("{range} of term {term}, on {holders}: {bold}{status}{bold:#}: {}", tail.reason)
}
