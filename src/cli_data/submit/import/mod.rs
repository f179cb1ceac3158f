//! `submit -f` with a file of data: checks every row, then writes one key for each.
//!
//! Every row is a put, so an import that has stopped can simply be repeated.

use std::ffi::OsString;
use std::sync::Arc;
use std::time::Instant;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::requests::write::settle::Ticket;
use raftctl_cli_shared::connection::{members, own_rights, remote};
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_cli_shared::terminal::output::{Cell, Table, object, printable};
use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_cli_shared::text::words::{counted_in_groups, took};
use raftctl_client::Client;
use raftctl_diagnostic::advice::Advice;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::Right;
use raftctl_kv::codec::text::values::as_text;
use raftctl_transport::identity::Holder;

use self::check::Checked;
pub(super) use self::data_file::DataFile;
pub(super) use self::not_data::listing_failure;
use self::puts::{Outcome, Puts};
use self::rows::{Columns, CountedRows, Reading, Row};
use super::{InputFormat, LinesArgs, NOTHING_WRITTEN, check_value_size, sender, warn_of_empty_input};

mod check;
mod csv;
mod csv_export;
mod csv_records;
mod csv_sample;
mod data_file;
pub(super) mod dotenv;
mod duplicates;
pub(super) mod export;
mod json;
mod not_data;
mod puts;
mod rows;
mod undo;

/// How the rows of a file become keys and values.
#[derive(Clone, Debug, Default, PartialEq, Eq, clap::Args)]
#[command(next_help_heading = "Files of data")]
pub struct DataArgs {
    /// Put this before every key, such as users/
    #[arg(long, value_name = "PREFIX")]
    pub prefix: Option<OsString>,

    /// Column or JSON field with the key [default: `key` or `id`]
    #[arg(long, value_name = "NAME", alias = "key-field")]
    pub key_column: Option<String>,

    /// Column or JSON field with the value [default: `value`, or the whole row as JSON]
    #[arg(long, value_name = "NAME", alias = "value-field")]
    pub value_column: Option<String>,

    /// The CSV file has no header; its columns are called 1, 2 and so on, and 1 is the key
    #[arg(long)]
    pub no_header: bool,

    /// Character between the columns of a CSV file, or `tab` [default: detected]
    #[arg(long, value_name = "CHARACTER", value_parser = delimiter)]
    pub delimiter: Option<char>,

    /// The keys and values in the file are base64
    #[arg(long)]
    pub base64: bool,

    /// Accept several rows with the same key, and keep the value of the last one
    #[arg(long)]
    pub last_wins: bool,
}

fn delimiter(text: &str) -> Result<char, &'static str> {
    match text {
        "tab" | "\\t" => Ok('\t'),
        _ => text.parse().ok().filter(|sign| !"\"\r\n".contains(*sign)).ok_or("expected one character, or `tab`"),
    }
}

pub(super) fn run(context: &Context, arguments: &LinesArgs, data: DataFile) -> Result<Exit, Failure> {
    refuse_unused_options(arguments, &data)?;
    let began = Instant::now();
    let interrupt = Interrupt::listen()?;
    let own = own_rights::in_certificate(context);
    let checked =
        check_rows(context, &data, own.as_ref(), &interrupt).map_err(|failure| failure.also(NOTHING_WRITTEN))?;
    print_reading(context, &data, &checked.reading);
    if checked.row_count == 0 && checked.reading.locks.is_none() {
        warn_of_empty_input(context, &data.name);
    }
    if arguments.dry_run {
        return preview(context, &data, &checked, &interrupt);
    }
    let data = Arc::new(data);
    let (outcome, ticket) = remote::block_on(remote::with_client(context, None, async |client| {
        let limits_known = cluster_limits(context, client, &interrupt).await;
        let within_limits = limits_known.and_then(|known| known.check(context, &data, &checked, &interrupt));
        within_limits.map_err(|failure| failure.also(NOTHING_WRITTEN))?;
        client.open_session();
        let progress = Progress::of_items(context, "importing", "rows", Some(checked.row_count));
        let mut puts = Puts::new(&data);
        let rows = puts::read_in_background(data.clone())?;
        let limits = sender::Limits { has_unique_keys: checked.repeated_count == 0, ..arguments.limits(context) };
        sender::send(client, &mut puts, rows, limits, interrupt.clone().wait(), &progress).await;
        Ok((puts.outcome, Ticket::of_all_writes(client).expect("the session was opened above")))
    }))?;
    if context.printer.is_table() {
        context.printer.line(summary(&data, &checked, &outcome, began))?;
    } else {
        print_document(context, &data, &checked, &outcome, (outcome.unknown > 0).then_some(ticket))?;
    }
    if let Some((first, _)) = outcome.revisions {
        context.printer.next_step(checked.scope.advice(first, checked.is_limited));
        if outcome.unknown > 0 {
            context.printer.note("a write whose outcome is unknown may have an earlier revision");
        }
    }
    unfinished(&data, &checked, outcome, ticket).map_or(Ok(Exit::Done), Err)
}

/// An option without effect would let the user believe that the file was read differently.
fn refuse_unused_options(arguments: &LinesArgs, data: &DataFile) -> Result<(), Failure> {
    let options = &data.arguments;
    let is_table = data.format == InputFormat::Csv;
    let has_columns = is_table || matches!(data.format, InputFormat::Json | InputFormat::Jsonl);
    let unused = [
        ("--keep-going", arguments.keep_going),
        ("--from-line", arguments.from_line.is_some()),
        ("--delimiter", options.delimiter.is_some() && !is_table),
        ("--no-header", options.no_header && !is_table),
        ("--key-column", options.key_column.is_some() && !has_columns),
        ("--value-column", options.value_column.is_some() && !has_columns),
    ];
    let Some((option, _)) = unused.into_iter().find(|(_, is_given)| *is_given) else { return Ok(()) };
    Err(Failure::new(Code::Usage, format!("{option} cannot be used with {}", data.name))
        .cause(format!("its format is {}, and all its rows are checked before the first write", data.format.word()))
        .fix(format!("omit {option}; if the file has another format, name it with --input-format")))
}

/// `own`: the identity, if its rights are known.
fn check_rows(
    context: &Context,
    data: &DataFile,
    own: Option<&Holder>,
    interrupt: &Interrupt,
) -> Result<Checked, Failure> {
    if let Some(own) = own.filter(|own| !own.rights.role.may(Right::Write)) {
        return Err(Failure::new(Code::PermissionDenied, "the import is not allowed")
            .cause(format!("{} is a {}", own.name, own.rights.role))
            .fix("use an identity with the role client"));
    }
    let size_bytes = data.file.metadata().map_err(|error| data.failure(error.into()))?.len();
    let progress = Progress::new(context, "checking the rows", size_bytes);
    let prefixes = own.and_then(|own| own.rights.limit());
    check::check(data, prefixes.as_ref(), &progress, &|| interrupt.is_over())
}

/// What only the cluster knows about the rows that it accepts.
struct ClusterLimits {
    value_bytes: u64,
    /// The identity with the rights that its declaration leaves it.
    own: Option<Holder>,
}

impl ClusterLimits {
    fn check(
        &self,
        context: &Context,
        data: &DataFile,
        checked: &Checked,
        interrupt: &Interrupt,
    ) -> Result<(), Failure> {
        check_value_size(&data.name, checked.largest_value, self.value_bytes)?;
        let is_restricted = |own: &&Holder| own.rights.limit().is_some() || !own.rights.role.may(Right::Write);
        let declared = self.own.as_ref().filter(is_restricted);
        if declared.is_some() && declared != own_rights::in_certificate(context).as_ref() {
            check_rows(context, data, declared, interrupt)?;
        }
        Ok(())
    }
}

async fn cluster_limits(
    context: &Context,
    client: &mut Client,
    interrupt: &Interrupt,
) -> Result<ClusterLimits, Failure> {
    let ask = async {
        let in_force = client.settings(context.timeout_or(remote::REQUEST_TIMEOUT)).await;
        let in_force = in_force.map_err(|error| remote::failure("the request for the cluster's limits", &error))?;
        let own = own_rights::in_cluster(context, &members::view(context, client).await?.config)?;
        Ok(ClusterLimits { value_bytes: in_force.settings.max_value_size, own })
    };
    let mut interrupt = interrupt.clone();
    tokio::select! {
        limits = ask => limits,
        () = interrupt.wait() => Err(Failure::new(Code::Interrupted, "the import was interrupted")),
    }
}

/// Says how the file is read, and what is left out.
fn print_reading(context: &Context, data: &DataFile, reading: &Reading) {
    let printer = &context.printer;
    let name = |column: &str| format!("`{}`", printable(column.as_bytes(), true));
    let mut text = format!("{} is {}", data.name, reading.format);
    if let Some(Columns { key, value }) = &reading.columns {
        let value = value.as_deref().map_or_else(|| "the whole row as JSON".to_owned(), name);
        text = format!("{text}; the key is {}, and the value is {value}", name(key));
    }
    printer.note(text);
    let ignored: Vec<String> = reading.ignored.iter().map(|column| name(column)).collect();
    if !ignored.is_empty() && data.arguments.value_column.is_none() {
        printer.alert(format_args!("not imported: {}", ignored.join(", ")));
    }
    for (warning, line) in &reading.warnings {
        printer.alert(format_args!("line {line}: {warning}"));
    }
    for (rows, consequence) in [
        (reading.leased, "with a lease will be permanent, because the file has no `ttl_ms` for them"),
        (reading.locks, "of locks or elections will be left out, because a copy would block them for ever"),
    ] {
        if let Some(CountedRows { count, first_line }) = rows {
            let keys = counted_in_groups(count, "key");
            printer.alert(format_args!("{keys} {consequence}; the first is in line {first_line}"));
        }
    }
}

/// A dry run needs no cluster, so that a file can be checked anywhere.
fn preview(context: &Context, data: &DataFile, checked: &Checked, interrupt: &Interrupt) -> Result<Exit, Failure> {
    let printer = &context.printer;
    let ask = async |client: &mut Client| cluster_limits(context, client, interrupt).await;
    match remote::block_on(remote::with_client(context, None, ask)) {
        Ok(limits) => limits.check(context, data, checked, interrupt)?,
        Err(failure) if failure.code == Code::Interrupted => return Err(failure),
        Err(failure) => {
            printer.alert(format_args!("the file was not checked against the cluster's limits: {}", failure.what))
        }
    }
    if !printer.is_table() {
        return print_document(context, data, checked, &Outcome::default(), None).map(|()| Exit::Done);
    }
    let mut table = Table::new(&[">LINE", "KEY", "VALUE"]);
    for row in &checked.first_rows {
        table.row([row.line.to_string(), printable(&row.key, true), printable(&row.value, true)].map(Cell::from));
    }
    if !table.is_empty() {
        printer.table(&table)?;
    }
    let keys = counted_in_groups(checked.row_count - checked.repeated_count, "key");
    printer.line(format_args!("This would write {keys}, and overwrite those that exist. Nothing was written."))?;
    Ok(Exit::Done)
}

fn summary(data: &DataFile, checked: &Checked, outcome: &Outcome, began: Instant) -> String {
    let name = &data.name;
    let revisions = match outcome.revisions {
        Some((first, last)) if first == last => format!(", at revision {first}"),
        Some((first, last)) => format!(", at revisions {first} to {last}"),
        None => String::new(),
    };
    if outcome.written == checked.row_count {
        let keys = counted_in_groups(checked.row_count - checked.repeated_count, "key");
        return format!("Imported {keys} from {name}{}{revisions}.", took(began.elapsed()));
    }
    let rows = counted_in_groups(checked.row_count, "row");
    format!("Imported {} of {rows} from {name}{revisions}.", indicatif::HumanCount(outcome.written))
}

fn print_document(
    context: &Context,
    data: &DataFile,
    checked: &Checked,
    outcome: &Outcome,
    ticket: Option<Ticket>,
) -> Result<(), Failure> {
    let view_of = |row: &Row| {
        let (texts, base64) = as_text(&[&row.key, &row.value], false);
        object! { line: row.line, key: texts[0].clone(), value: texts[1].clone(), base64 }
    };
    let columns = checked.reading.columns.as_ref();
    let document = object! {
        format: data.format.word(),
        key_column: columns.map(|columns| &columns.key),
        value_column: columns.and_then(|columns| columns.value.as_ref()),
        ignored_columns: &checked.reading.ignored,
        rows: checked.row_count,
        keys: checked.row_count - checked.repeated_count,
        written: outcome.written,
        unknown: outcome.unknown,
        first_revision: outcome.revisions.map(|(first, _)| first),
        last_revision: outcome.revisions.map(|(_, last)| last),
        made_permanent: checked.reading.leased.map_or(0, |rows| rows.count),
        locks_left_out: checked.reading.locks.map_or(0, |rows| rows.count),
        ticket: ticket.map(|ticket| ticket.to_string()),
        first_rows: checked.first_rows.iter().map(view_of).collect::<Vec<_>>(),
    };
    context.printer.document("raftctl.imported/v1", &document)
}

/// The error of an import that has not written exactly the rows that were checked.
fn unfinished(data: &DataFile, checked: &Checked, outcome: Outcome, ticket: Ticket) -> Option<Failure> {
    const REPEAT: &str = "run the same command again; it writes every key again, with the same value";
    let is_interrupted_late = outcome.failure.as_ref().is_some_and(|failure| failure.code == Code::Interrupted);
    if outcome.written == checked.row_count && (outcome.failure.is_none() || is_interrupted_late) {
        return None;
    }
    let changed = || Failure::new(Code::LinesFailed, format!("{} has changed since it was checked", data.name));
    let failure = outcome.failure.unwrap_or_else(changed);
    if outcome.unknown > 0 {
        let writes = counted_in_groups(outcome.unknown, "write");
        let exit = if failure.exit == Exit::Interrupted { Exit::Interrupted } else { Exit::Unknown };
        let fix =
            (format!("{writes} can still be applied, so first run: "), ticket.command(), format!("\nthen {REPEAT}"));
        return Some(failure.fix(fix).exit(exit));
    }
    // Unlike a file of commands, an import may be repeated, so only this code would mislead.
    let failure = if failure.exit == Exit::Usage && outcome.written > 0 { failure.exit(Exit::Failed) } else { failure };
    let fix: Advice = match failure.fix.clone() {
        Some(fix) => (fix, format!("\nthen {REPEAT}")).into(),
        None => REPEAT.into(),
    };
    Some(failure.fix(fix))
}
