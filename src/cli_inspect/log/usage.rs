//! `raftctl log stat --by`: shows the keys, prefixes or authors that have filled a log.

use std::ffi::OsString;

use clap::ValueEnum;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::separator;
use raftctl_cli_shared::targets::log_source::{damage_failure, print_warnings};
use raftctl_cli_shared::terminal::output::{Cell, Table, object, printable};
use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_cli_shared::text::words::counted;
use raftctl_diagnostic::advice::same_command;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::extent::Extent;
use raftctl_inspect::usage::{Count, Group, Grouping, Order, Usage, usage};
use raftctl_kv::codec::text::values;
use raftctl_recovery::log_failures::walk_failure;
use serde::Serialize;

use super::filters::Filters;
use super::reading::Reading;
use super::unread::UnreadNodes;

#[derive(Clone, Debug, clap::Args)]
pub struct Groups {
    /// Count the writes and their bytes for each key, prefix one level down, or author
    #[arg(long, value_name = "GROUP")]
    pub by: Option<By>,

    /// With --by: the number that ranks the rows
    #[arg(long, value_name = "COLUMN", requires = "by", default_value = "bytes")]
    pub sort: Sort,

    /// With --by: the number of rows
    #[arg(long, value_name = "N", requires = "by", default_value_t = 20)]
    pub limit: usize,

    /// With --by prefix: the character that ends a level [default: /]
    #[arg(long, value_name = "CHARACTER", requires = "by", value_parser = separator)]
    pub separator: Option<u8>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum By {
    Key,
    Prefix,
    Author,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Sort {
    Bytes,
    Writes,
}

pub(super) fn run(
    context: &Context,
    unread: &UnreadNodes,
    sources: &[OsString],
    filters: &Filters,
    groups: &Groups,
    by: By,
) -> Result<Exit, Failure> {
    let Groups { sort, limit, separator, .. } = *groups;
    let grouping = match (by, separator) {
        (By::Prefix, _) => Grouping::Prefix { separator: separator.unwrap_or(b'/') },
        (_, Some(_)) => {
            return Err(
                Failure::new(Code::Usage, "--separator needs --by prefix").fix(same_command().with("--by", "prefix"))
            );
        }
        (By::Key, None) => Grouping::Key,
        (By::Author, None) => Grouping::Author,
    };
    let order = if sort == Sort::Writes { Order::Writes } else { Order::Bytes };
    let (printer, filter) = (&context.printer, filters.filter());
    let readings = Reading::several(context, unread, sources, &filter)?;
    filters.check_times(context, &readings);
    let (mut logs, mut damage, mut incomplete) = (Vec::new(), Vec::new(), None);
    for reading in &readings {
        let source = reading.source();
        let progress = Progress::new(context, format!("counting {}", source.name()), source.length_bytes());
        let advance = |bytes| progress.advance(bytes);
        let found = usage(&reading.own, &mut reading.commits.borrow_mut(), &filter, grouping, order, limit, &advance)
            .map_err(|error| walk_failure(source, &error))?;
        progress.finish();
        if printer.is_table() {
            if readings.len() > 1 {
                printer.line(format_args!("{}:", source.name()))?;
            }
            printer.table(&table(&found, by, printer.stdout_is_terminal()))?;
            printer.flush()?;
        } else {
            logs.push(view(&reading.own, &found));
        }
        warn(context, &found, sort);
        for gap in found.gaps {
            incomplete = incomplete.or(reading.check_gap(gap));
        }
        print_warnings(context, source);
        reading.check_start(&filter);
        reading.check_end(&filter);
        damage.extend(found.damage);
    }
    if !printer.is_table() {
        printer.document("raftctl.log-usage/v1", &object! { by, sort, logs })?;
    }
    damage_failure(context, &damage).and_then(|exit| incomplete.map_or(Ok(exit), Err))
}

fn warn(context: &Context, found: &Usage, sort: Sort) {
    if let Some(error) = found.error_max {
        let error = counted(error, if sort == Sort::Writes { "write" } else { "byte" });
        context.printer.alert(format_args!(
            "the rows are an estimate, because there are too many groups: each may lack up to {error}\n\
             for exact rows, select fewer writes with --prefix or --index"
        ));
    }
    if found.uncertain_writes > 0 {
        let writes = counted(found.uncertain_writes, "write");
        context.printer.alert(format_args!("the counts include {writes} that may not be committed"));
    }
}

fn table(found: &Usage, by: By, shorten: bool) -> Table {
    let (heading, unnamed) = match by {
        By::Key => ("KEY", "(no key)"),
        By::Prefix => ("PREFIX", "(no key)"),
        By::Author => ("AUTHOR", "(unknown)"),
    };
    let mut table = Table::new(&[heading, ">WRITES", ">BYTES"]);
    let mut row = |name: &str, count: Count, sign: &str| {
        table.row(
            [name.to_owned(), format!("{sign}{}", count.writes), format!("{sign}{}", count.size_bytes)].map(Cell::from),
        );
    };
    for group in &found.groups {
        row(&printable(&group.name, shorten), group.count, if group.is_exact { "" } else { "≥" });
    }
    if found.unnamed.writes > 0 {
        row(unnamed, found.unnamed, "");
    }
    row(if has_more(found) { "(total, with smaller ones)" } else { "(total)" }, found.total, "");
    table
}

fn view(Extent { source, first, last, .. }: &Extent, found: &Usage) -> impl Serialize + use<> {
    let row = |group: &Group| {
        let ((mut texts, base64), count) = (values::as_text(&[&group.name], false), group.count);
        object! { name: texts.pop(), writes: count.writes, size_bytes: count.size_bytes, exact: group.is_exact, base64 }
    };
    object! {
        node: source.node.clone(),
        path: source.path.display().to_string(),
        // The counts lack the writes before this entry.
        first: first.0,
        last: last.index.0,
        writes: found.total.writes,
        size_bytes: found.total.size_bytes,
        rows: found.groups.iter().map(row).collect::<Vec<_>>(),
        // The writes without a key, or without an author.
        unnamed: found.unnamed,
        more: has_more(found),
        estimated: found.error_max.is_some(),
        // The most that any row may lack, in the unit of `sort`.
        error_max: found.error_max.unwrap_or(0),
        uncertain_writes: found.uncertain_writes,
        gaps: found.gaps.iter().map(|gap| object! { first: gap.first.0, last: gap.last.0 }).collect::<Vec<_>>(),
    }
}

fn has_more(found: &Usage) -> bool {
    found.groups.iter().map(|group| group.count.writes).sum::<u64>() + found.unnamed.writes < found.total.writes
}
