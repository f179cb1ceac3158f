//! `raftctl log stat`: counts the entries and bytes in a log, by kind, size and time.

use std::ffi::OsString;
use std::time::Duration;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::targets::log_source::{damage_failure, print_warnings, sources};
use raftctl_cli_shared::terminal::output::{Cell, Table, object};
use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_cli_shared::text::plot::{bar, plot};
use raftctl_cli_shared::text::words::counted;
use raftctl_diagnostic::advice::same_command;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::filter::Filter;
use raftctl_inspect::stat::{LogStat, stat};
use raftctl_recovery::log_failures::walk_failure;

use super::filters::Filters;
use super::reading::Reading;
use super::unread::UnreadNodes;
use super::{conclude, name, usage};

/// Maximum number of terms in the output for users, the newest ones.
const TERMS_SHOWN: usize = 20;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::handles_nodes().reads())]
#[command(after_help = "\
Examples:
  raftctl log stat n1
  raftctl log stat n1 n2 n3 -o json
  raftctl log stat --by prefix
  raftctl log stat n1 --by key --prefix user/ --sort writes --limit 5
  raftctl log stat n1 --by author --since 10m -o json

Shows entries by size, kind and term, and a plot of entries per second, by the clocks of the leaders. -v adds the
number of syncs, and the bytes of records, of replaced entries and of incomplete writes.

--by shows what has filled a log of raftctl or etcd, and takes the filters of `log show`. Without a node, it reads the
most complete log. A request counts once for each key or range that it may change, even if it was refused. BYTES are
those of its keys and values; a request without keys counts with its payload. Beyond 500,000 groups or 32 MiB of their
names, the rows are an estimate, and say so.")]
pub struct Args {
    /// Nodes, data directories, segment files or bundles [default: all nodes]
    #[arg(value_name = "NODE|PATH")]
    pub sources: Vec<OsString>,

    #[command(flatten)]
    pub groups: usage::Groups,

    #[command(flatten)]
    pub filters: Filters,
}

pub(super) fn run(context: &Context, unread: &UnreadNodes, arguments: Args) -> Result<Exit, Failure> {
    if let Some(by) = arguments.groups.by {
        return usage::run(context, unread, &arguments.sources, &arguments.filters, &arguments.groups, by);
    }
    if !arguments.filters.filter().is_empty() {
        return Err(Failure::new(Code::Usage, "the filters of `log stat` need --by")
            .fix(("count the selected writes: ", same_command().with("--by", "key"))));
    }
    let mut logs = Vec::new();
    let mut damage = Vec::new();
    let readings = Reading::each(context, &unread.logs_of(context, &sources(context, &arguments.sources)?)?)?;
    for source in readings.iter().map(Reading::source) {
        let progress = Progress::new(context, format!("counting {}", source.name()), source.length_bytes());
        let (stat, found) =
            stat(source, &|bytes| progress.advance(bytes)).map_err(|error| walk_failure(source, &error))?;
        logs.push(stat);
        damage.extend(found);
    }
    if context.printer.is_table() {
        context.printer.table(&table(&logs, context.printer.is_verbose()))?;
        for log in &logs {
            context.printer.line("")?;
            if logs.len() > 1 {
                context.printer.line(name(log.node.as_deref(), &log.path))?;
            }
            histograms(context, log)?;
        }
        let entries = counted(logs.iter().map(|log| log.entries).sum::<u64>(), "entry");
        conclude(context, format_args!("counted {entries} in {}", counted(logs.len(), "log")));
    } else {
        context.printer.document("raftctl.log-stat/v1", &object! { logs })?;
    }
    for reading in &readings {
        print_warnings(context, reading.source());
        reading.check_start(&Filter::default());
        reading.check_end(&Filter::default());
    }
    damage_failure(context, &damage)
}

/// One row per log.
fn table(logs: &[LogStat], has_details: bool) -> Table {
    let mut headings =
        vec!["LOG", ">DAMAGED", ">ENTRIES", ">FIRST", ">LAST", ">TERMS", ">COMMIT", ">SEGMENTS", ">FILE BYTES"];
    if has_details {
        headings.extend([">RECORD BYTES", ">SYNCS", ">DEAD BYTES", ">TORN BYTES"]);
    }
    let mut table = Table::new(&headings);
    for log in logs {
        let number = |number: u64| Cell::from(number.to_string());
        let mut row = vec![Cell::from(name(log.node.as_deref(), &log.path)), number(log.damaged), number(log.entries)];
        row.extend([log.first, log.last].map(Cell::known));
        row.extend([log.terms, log.commit, log.segments, log.file_bytes].map(number));
        if has_details {
            row.extend([log.record_bytes, log.sync_markers, log.dead_bytes, log.torn_bytes].map(number));
        }
        table.row(row);
    }
    table
}

fn histograms(context: &Context, log: &LogStat) -> Result<(), Failure> {
    let kinds = [
        ("command", log.commands),
        ("noop", log.noops),
        ("config", log.configs),
        ("tick", log.ticks),
        ("unknown", log.unknown),
    ];
    let kinds = kinds.iter().filter(|(_, entries)| *entries > 0).map(|(kind, entries)| ((*kind).to_owned(), *entries));
    bars(context, "kinds", kinds.collect())?;
    let used = log.sizes.iter().filter(|size| size.entries > 0);
    let sizes = used.map(|size| (format!("≤ {}", bytes(size.up_to_bytes)), size.entries));
    bars(context, "payloads", sizes.collect())?;
    let hidden = log.by_term.len().saturating_sub(TERMS_SHOWN);
    let terms = log.by_term[hidden..].iter().map(|term| {
        let range = format!("{} ({}..{})", term.term, term.first, term.last);
        (range, term.entries)
    });
    bars(context, if hidden == 0 { "terms" } else { "newest terms" }, terms.collect())?;
    rates(context, log)
}

fn bars(context: &Context, heading: &str, rows: Vec<(String, u64)>) -> Result<(), Failure> {
    let most = rows.iter().map(|(_, number)| *number).max().unwrap_or(0);
    let wide = rows.iter().map(|(name, _)| name.chars().count()).max().unwrap_or(0);
    for (at, (name, number)) in rows.iter().enumerate() {
        let heading = if at == 0 { heading } else { "" };
        let width = most.to_string().len();
        context
            .printer
            .line(format_args!("  {heading:<12} {name:<wide$}  {number:>width$}  {}", bar(*number, most)))?;
    }
    Ok(())
}

fn rates(context: &Context, log: &LogStat) -> Result<(), Failure> {
    let samples: Vec<(u64, u64)> = log.rates.buckets.iter().map(|bucket| (bucket.time_ms, bucket.entries)).collect();
    // The entries of etcd have no times.
    let Some(plot) = plot(&samples, log.rates.bucket_ms).filter(|_| log.last_time.is_some()) else { return Ok(()) };
    for (at, line) in plot.lines.iter().enumerate() {
        let heading = if at == 0 { "rate" } else { "" };
        let scale = if at == 0 { format!("{:.1}/s", plot.most_per_second) } else { String::new() };
        context.printer.line(format_args!("  {heading:<4} {scale:>11} │{line}"))?;
    }
    let (from, to) = (log.first_time.as_deref().unwrap_or("–"), log.last_time.as_deref().unwrap_or("–"));
    let column = humantime::format_duration(Duration::from_millis(plot.column_ms));
    context.printer.line_with(&format!("{:19}└ ", ""), &format!("{from} to {to}, a column is {column}"))
}

/// A power of two with the largest unit that divides it.
fn bytes(number: u64) -> String {
    match number {
        number if number >= 1 << 20 => format!("{} MiB", number >> 20),
        number if number >= 1 << 10 => format!("{} KiB", number >> 10),
        number => format!("{number} B"),
    }
}
