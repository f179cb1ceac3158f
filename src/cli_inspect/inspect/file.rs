//! Prints a single log file or snapshot for people: whose it is, what it covers, its diagram, and how it ends.

use std::path::Path;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::terminal::output::{Cell, Table};
use raftctl_cli_shared::text::words::counted;
use raftctl_cluster::quoting::path_argument;
use raftctl_diagnostic::Failure;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_inspect::certainty::Certainty;
use raftctl_inspect::identify::{Finding, LAST_CHANGES, LAST_ENTRIES};
use raftctl_inspect::picture::{LEGEND, PIECES};
use serde_json::Value;

use super::archive;
use super::details::value_text;
use super::summary::{
    Row, fact, items, member_rows, print_remarks, print_rows, print_segments, text, time, unchecked_rows,
};

const UNKNOWN: &str = "unknown";

/// What a finding holds, which decides how it is shown.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Content {
    Entries,
    Snapshot,
    EtcdBackup,
    EtcdSnapshot,
    Archive,
}

impl Content {
    /// None for a finding that is no log file or snapshot.
    pub(super) fn of(finding: &Finding) -> Option<Content> {
        match finding.kind {
            "segment" | "log-directory" | "etcd-log" => Some(Content::Entries),
            "document" if fact(finding, LAST_ENTRIES).is_array() => Some(Content::Entries),
            "snapshot" => Some(Content::Snapshot),
            "etcd-backup" => Some(Content::EtcdBackup),
            "etcd-snapshot" => Some(Content::EtcdSnapshot),
            archive::FOLDER | archive::OBJECT => Some(Content::Archive),
            _ => None,
        }
    }
}

pub(super) fn print(context: &Context, finding: &Finding, content: Content) -> Result<(), Failure> {
    print_remarks(context, finding)?;
    let mut rows = match content {
        Content::Entries => entry_rows(finding),
        Content::Snapshot => snapshot_rows(finding),
        Content::EtcdBackup => etcd_backup_rows(finding),
        Content::EtcdSnapshot => etcd_snapshot_rows(finding),
        Content::Archive => archive_rows(finding),
    };
    rows.extend(unchecked_rows(finding));
    print_rows(context, &rows)?;
    print_segments(context, finding)?;
    if content == Content::Snapshot {
        print_snapshot_diagram(context, finding)?;
    }
    print_last_entries(context, finding)?;
    print_last_changes(context, finding)
}

/// The command that shows more of this very file; none if there is none that would work.
pub(super) fn next_step(finding: &Finding, content: Content) -> Option<Advice> {
    let path = &finding.path;
    let argument = path_argument(path);
    match content {
        // A pipe is empty by now. A path that does not exist is one in a bundle.
        _ if path.exists() && !path.is_file() && !path.is_dir() => None,
        Content::Entries if fact(finding, "last").is_null() => None,
        Content::Entries => Some(("all entries: ", raftctl("log show").with(argument)).into()),
        _ if finding.is_damaged() || !path.exists() => None,
        Content::Snapshot | Content::EtcdBackup => {
            Some(("all keys: ", raftctl("snapshot show").with(argument).with("--items")).into())
        }
        Content::EtcdSnapshot => {
            let database = path.with_file_name("db");
            database.is_file().then(|| ("the keys: ", raftctl("inspect").with(path_argument(&database))).into())
        }
        Content::Archive if finding.kind == archive::FOLDER => Some(verify_archive(finding, path)),
        Content::Archive => archive::folder_above(path).map(|folder| verify_archive(finding, &folder)),
    }
}

/// The command that checks a file of keys and values, which `inspect` does not read.
pub(super) fn check_import(path: &Path) -> Advice {
    ("check it as a file to import: ", raftctl("submit").with("-f").with(path_argument(path)).with("--dry-run")).into()
}

fn verify_archive(finding: &Finding, folder: &Path) -> Advice {
    let verify = raftctl("snapshot verify").with(path_argument(folder));
    if *fact(finding, "encrypted") == true {
        ("check the whole archive with its key: ", verify.with("--key-file KEY_FILE")).into()
    } else {
        ("check the whole archive: ", verify).into()
    }
}

/// A fact as text, if the file has it.
fn known(finding: &Finding, name: &str) -> Option<String> {
    Some(fact(finding, name)).filter(|value| !value.is_null()).map(value_text)
}

fn or_unknown(text: Option<String>) -> String {
    text.unwrap_or_else(|| UNKNOWN.to_owned())
}

/// `n1 (id 1)`, or as much of it as is known.
fn name_and_id(finding: &Finding, name: &str, id: &str) -> String {
    match (known(finding, name), known(finding, id)) {
        (Some(name), Some(id)) => format!("{name} (id {id})"),
        (None, Some(id)) => format!("id {id}; its name is {UNKNOWN}"),
        (_, None) => UNKNOWN.to_owned(),
    }
}

fn cluster_row(finding: &Finding) -> Row {
    ("cluster", name_and_id(finding, "cluster", "cluster_id"))
}

fn entry_rows(log: &Finding) -> Vec<Row> {
    let node = if log.kind == "etcd-log" {
        ("etcd member", name_and_id(log, "name", "member_id"))
    } else {
        ("node", name_and_id(log, "node", "node_id"))
    };
    let mut rows = vec![("content", log.about.clone()), cluster_row(log), node];
    let number = |name| fact(log, name).as_u64();
    let (Some(first), Some(last)) = (number("first"), number("last")) else {
        let is_empty = number("entries") == Some(0) && *fact(log, "health") == "whole";
        rows.push(("entries", if is_empty { "none" } else { UNKNOWN }.to_owned()));
        rows.extend(remarks_on_bytes(log));
        return rows;
    };
    let unreadable = (last - first.min(last) + 1).saturating_sub(number("entries").unwrap_or(0));
    let missing = if unreadable > 0 { format!("; {unreadable} of them cannot be read") } else { String::new() };
    rows.push(("entries", format!("{first}..{last}, the last in term {}{missing}", text(log, "last_term"))));
    let times = known(log, "last_time").map(|_| format!("{} to {}", time(log, "first_time"), time(log, "last_time")));
    rows.push(("written", or_unknown(times)));
    rows.push((
        "committed",
        match number("commit_known").unwrap_or(0) {
            commit if commit >= last => "all".to_owned(),
            commit if commit >= first => format!("up to entry {commit}; {UNKNOWN} for later entries"),
            _ => UNKNOWN.to_owned(),
        },
    ));
    rows.extend(remarks_on_bytes(log));
    rows
}

/// The bytes of a log that are no valid entries, but no damage either.
fn remarks_on_bytes(log: &Finding) -> impl Iterator<Item = Row> {
    let remarks = [
        ("dead_bytes", "replaced", "hold entries that a later segment has replaced"),
        ("torn_bytes", "torn", "at the end are an incomplete write"),
    ];
    remarks.into_iter().filter_map(move |(name, label, remark)| {
        let bytes = fact(log, name).as_u64().filter(|bytes| *bytes > 0)?;
        Some((label, format!("{} {remark}", counted(bytes, "byte"))))
    })
}

fn covered_entries(snapshot: &Finding) -> Row {
    let covered = |last| format!("the state after entry {last}, in term {}", text(snapshot, "last_term"));
    ("covers", or_unknown(known(snapshot, "last").map(covered)))
}

fn snapshot_rows(snapshot: &Finding) -> Vec<Row> {
    let is_backup = known(snapshot, "saved").is_some();
    let content = if is_backup { "a backup from `snapshot save`" } else { "a snapshot" };
    let mut rows = vec![("content", content.to_owned()), cluster_row(snapshot), covered_entries(snapshot)];
    let time_of = |name| known(snapshot, name).map(|_| time(snapshot, name));
    if is_backup {
        rows.push(("saved", time(snapshot, "saved")));
        let complete = time_of("complete_until").map(|time| format!("with all writes acknowledged before {time}"));
        rows.push(("complete", or_unknown(complete)));
    } else {
        let modified = time_of("written").map(|time| format!("{UNKNOWN}; the file was last modified {time}"));
        rows.push(("time", or_unknown(modified)));
    }
    rows.push(("keys", or_unknown(known(snapshot, "keys"))));
    rows.extend(member_rows(items(snapshot, "members")));
    rows
}

fn etcd_backup_rows(backup: &Finding) -> Vec<Row> {
    let members = (!items(backup, "member_names").is_empty()).then(|| text(backup, "member_names"));
    let covered = known(backup, "revision").map(|revision| format!("the state at revision {revision}"));
    vec![
        ("content", backup.about.clone()),
        ("members", or_unknown(members)),
        ("covers", or_unknown(covered)),
        ("time", UNKNOWN.to_owned()),
        ("keys", or_unknown(known(backup, "keys"))),
        ("leases", or_unknown(known(backup, "leases"))),
    ]
}

fn etcd_snapshot_rows(snapshot: &Finding) -> Vec<Row> {
    let content = "a snapshot of etcd; its keys are in the member's database".to_owned();
    vec![("content", content), cluster_row(snapshot), covered_entries(snapshot), ("time", UNKNOWN.to_owned())]
}

fn archive_rows(archive: &Finding) -> Vec<Row> {
    let mut rows = vec![("content", archive.about.clone()), cluster_row(archive)];
    let entries = known(archive, "last").map(|last| format!("{}..{last}", text(archive, "first")));
    rows.push(("entries", or_unknown(entries)));
    let committed = known(archive, "last_time").map(|_| format!("up to about {}", time(archive, "last_time")));
    rows.push(("time", or_unknown(committed)));
    rows.extend(known(archive, "objects").map(|count| ("objects", count)));
    let encrypted = fact(archive, "encrypted").as_bool().map(|is_encrypted| if is_encrypted { "yes" } else { "no" });
    rows.push(("encrypted", encrypted.unwrap_or(UNKNOWN).to_owned()));
    rows
}

/// Draws the file up to its first damage, after which nothing can be read.
fn print_snapshot_diagram(context: &Context, snapshot: &Finding) -> Result<(), Failure> {
    let Some(last) = known(snapshot, "last") else { return Ok(()) };
    let pieces = if snapshot.is_damaged() {
        let number = |name| fact(snapshot, name).as_u64().unwrap_or(0);
        let intact = number("damage_offset") * (PIECES as u64 - 1) / number("file_bytes").max(1);
        "s".repeat(usize::try_from(intact).unwrap_or(0).min(PIECES - 1)) + "!"
    } else {
        "s".repeat(PIECES)
    };
    context.printer.line(format_args!("\n  1..{last}  |{pieces}|\n  {LEGEND}"))
}

/// A text that `inspect` has made printable already. Escaping it again would double its backslashes.
fn cell(value: &Value) -> Cell {
    match value {
        Value::String(text) => Cell::from(text.as_str()),
        other => Cell::from(value_text(other)),
    }
}

fn print_last_entries(context: &Context, log: &Finding) -> Result<(), Failure> {
    let mut table = Table::new(&[">INDEX", "TIME", "AUTHOR", "CONTENT"]);
    for entry in items(log, LAST_ENTRIES) {
        let [index, time, author] = ["index", "time", "author"].map(|name| cell(&entry[name]));
        // An archive has only committed entries, so they lack this field.
        let is_unknown = entry.get("committed").is_some_and(Value::is_null);
        let certainty = if is_unknown { Certainty::Unknown } else { Certainty::Committed };
        table.row([
            index,
            time,
            author,
            Cell::from(certainty.mark(entry["says"].as_str().unwrap_or_default().to_owned())),
        ]);
    }
    print_table(context, "last entries (requests, which may have been refused):", &table)
}

fn print_last_changes(context: &Context, snapshot: &Finding) -> Result<(), Failure> {
    let mut table = Table::new(&[">REVISION", "KEY", "VALUE"]);
    for change in items(snapshot, LAST_CHANGES) {
        let value = if change["value"].is_null() { Cell::from("(deleted)") } else { cell(&change["value"]) };
        table.row([cell(&change["revision"]), cell(&change["key"]), value]);
    }
    print_table(context, "keys that were written last:", &table)
}

fn print_table(context: &Context, heading: &str, table: &Table) -> Result<(), Failure> {
    if table.is_empty() {
        return Ok(());
    }
    context.printer.line(format_args!("\n{heading}"))?;
    context.printer.table(table)
}
