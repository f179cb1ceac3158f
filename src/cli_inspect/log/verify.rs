//! `raftctl log verify`: checks every byte of logs and of the files next to them.

use std::ffi::OsString;
use std::time::Instant;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::targets::log_source::{print_warnings, sources, worst};
use raftctl_cli_shared::terminal::output::{Cell, Table, object};
use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_cli_shared::text::words::counted;
use raftctl_diagnostic::{Exit, Failure};
use raftctl_inspect::log::Source;
use raftctl_inspect::verify::{DamageView, Verification, verify};
use raftctl_recovery::log_failures::{damaged, walk_failure};
use raftctl_storage::reader::DamageKind;

use super::unread::UnreadNodes;
use super::{conclude, name};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::handles_nodes().reads())]
#[command(after_help = "\
Examples:
  raftctl log verify n1 n2 n3
  raftctl log verify ./copy-of-data -o json
  raftctl log verify with-log.tar

Verifies checksums, the chain of entries, the hard state, and snapshots against the log. An incomplete write at the
end of a log is reported as a note, not as damage. Exits with 7 if anything is damaged or a node has lost its log, and
with 2 if a node cannot be read.")]
pub struct Args {
    /// Nodes, data directories, segment files or bundles [default: all nodes]
    #[arg(value_name = "NODE|PATH")]
    pub sources: Vec<OsString>,
}

pub(super) fn run(context: &Context, unread: &UnreadNodes, arguments: Args) -> Result<Exit, Failure> {
    let mut logs = Vec::new();
    let mut damage = Vec::new();
    let mut sound_verdicts = Vec::new();
    let began = Instant::now();
    let nodes = sources(context, &arguments.sources)?;
    for source in unread.logs_of(context, &nodes)?.into_iter().map(Source::across_gaps) {
        let progress = Progress::new(
            context,
            format!("verifying {}", source.name()),
            source.length_bytes() + source.snapshot_bytes(),
        );
        let (log, found) =
            verify(&source, &|bytes| progress.advance(bytes)).map_err(|error| walk_failure(&source, &error))?;
        progress.finish();
        print_warnings(context, &source);
        sound_verdicts.push(verdict_without_damage(&source, &log));
        logs.push(log);
        damage.extend(found);
    }
    logs.extend(nodes.unread.iter().map(Verification::of_unread));
    let seconds = began.elapsed().as_secs_f64();
    let bytes: u64 = logs.iter().map(|log| log.checked_bytes).sum();
    context.printer.detail(format_args!("{bytes} bytes in {seconds:.2} s: {:.0} MB/s", bytes as f64 / seconds / 1e6));
    let entries = counted(logs.iter().map(|log| log.entries).sum::<u64>(), "entry");
    let snapshots = counted(logs.iter().map(|log| log.snapshots.len()).sum::<usize>(), "snapshot");
    match context.printer.is_table() {
        true => print(context, &logs, &sound_verdicts)?,
        false => context.printer.document("raftctl.log-verify/v1", &object! { logs })?,
    }
    if let Some(first) = worst(&damage) {
        return Err(damaged(first));
    }
    if let Some(failure) = unread.failure() {
        return Err(failure);
    }
    conclude(context, format_args!("checked {entries} and {snapshots} in {seconds:.1} s, and found no damage"));
    Ok(Exit::Done)
}

fn verdict_without_damage(source: &Source, log: &Verification) -> &'static str {
    let has_gap = log.first.zip(log.last).is_some_and(|(first, last)| first + log.entries <= last);
    if source.is_recovering() {
        "recovering"
    } else if has_gap && !source.is_of_etcd() && !source.is_running() {
        "has a gap"
    } else {
        "intact"
    }
}

fn print(context: &Context, logs: &[Verification], sound_verdicts: &[&str]) -> Result<(), Failure> {
    let printer = &context.printer;
    let mut table =
        Table::new(&["LOG", "VERDICT", ">ENTRIES", ">FIRST", ">LAST", ">COMMIT", ">SEGMENTS", ">SNAPSHOTS", ">BYTES"]);
    for (at, log) in logs.iter().enumerate() {
        let verdict = match log.damage.iter().filter(|finding| is_damage(finding)).count() {
            0 if log.whole => sound_verdicts[at].to_owned(),
            0 => "not fully read".to_owned(),
            places => format!("DAMAGED in {}", counted(places, "place")),
        };
        table.row([
            Cell::from(name(log.node.as_deref(), &log.path)),
            Cell::from(verdict),
            Cell::from(log.entries.to_string()),
            Cell::known(log.first),
            Cell::known(log.last),
            Cell::from(log.commit.to_string()),
            Cell::from(log.segments.to_string()),
            Cell::from(log.snapshots.len().to_string()),
            Cell::from(log.checked_bytes.to_string()),
        ]);
    }
    printer.table(&table)?;
    for log in logs {
        let red = anstyle::Style::new().fg_color(Some(anstyle::AnsiColor::Red.into()));
        for damage in &log.damage {
            let place = format!("{} at byte {}", damage.file, damage.offset);
            let label = if is_damage(damage) { "DAMAGE" } else { "NOT READ" };
            printer.line(format_args!("{red}{label}{red:#} {place}: {}: {}", damage.kind, damage.explanation))?;
        }
        for note in &log.notes {
            let is_common = logs.iter().all(|other| other.notes.contains(note));
            if !is_common {
                printer.line(format_args!("note: {}: {note}", name(log.node.as_deref(), &log.path)))?;
            } else if logs.last().is_some_and(|last| std::ptr::eq(last, log)) {
                printer.line(format_args!("note: {note}"))?;
            }
        }
        if log.not_understood > 0 {
            let entries = counted(log.not_understood, "entry");
            printer.line(format_args!(
                "note: {} contains {entries} that this version does not support",
                name(log.node.as_deref(), &log.path)
            ))?;
        }
    }
    Ok(())
}

fn is_damage(finding: &DamageView) -> bool {
    finding.kind != DamageKind::Unreadable.word()
}
