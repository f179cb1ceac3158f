//! Prints an inspection for people: the verdict, and then a summary that fits on one screen.

use std::collections::BTreeSet;

use anstyle::{AnsiColor, Style};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::terminal::output::{Cell, Table, printable};
use raftctl_cli_shared::text::words::counted;
use raftctl_diagnostic::Failure;
use raftctl_inspect::identify::{Finding, NOT_READ, UNVERIFIED};
use raftctl_inspect::picture::LEGEND;
use serde_json::Value;

use super::details::{description, range, value_text};

/// Maximum number of segments in a summary.
const SEGMENTS_MAX: usize = 6;

/// Maximum number of damaged places in a summary, and the same for notes.
const REMARKS_MAX: usize = 5;

/// Maximum number of unchecked files that a summary names.
const UNCHECKED_NAMES_MAX: usize = 16;

/// Room beside the label of a row, on a screen with 80 columns.
const ROW_TEXT_WIDTH: usize = 65;

/// Kinds of findings that have a summary.
const SUMMARISED: [&str; 5] = ["cluster-directory", "bundle", "node-directory", "data-directory", "etcd-member"];

/// Kinds of parts that must be checked before a node can be called intact.
const MAY_HOLD_DATA: [&str; 5] = ["segment", "snapshot", "hard-state", "foreign", "omitted"];

/// Kinds of files on whose content no start depends.
const NOT_CHECKABLE: [&str; 8] =
    ["file-check", "uploads", "evidence", "node-log", "node-events", "lock", "reserve", "spare-segment"];

/// Kinds of findings that have a log of their own.
const WITH_LOG: [&str; 2] = ["data-directory", "etcd-member"];

/// Kinds of files that say by their presence that a node must not or cannot start.
const OBSTACLES: [&str; 3] = ["superseded", "removed", "outdated"];

/// Kinds of files that are unusual enough to appear in a summary.
const UNUSUAL: [&str; 6] = ["unreadable", "recovering", "redacted", "set-aside", "snapshot-part", "foreign"];

pub(super) type Row = (&'static str, String);

pub(super) fn print_verdict(context: &Context, finding: &Finding) -> Result<(), Failure> {
    let (Cell { text, style }, bold) = (verdict(finding), Style::new().bold());
    context.printer.line(format_args!("{bold}{}{bold:#}: {style}{text}{style:#}", shown(finding)))
}

/// Prints the summary of a node, a cluster or a bundle. Returns false for other findings, which have none.
pub(super) fn print(context: &Context, finding: &Finding) -> Result<bool, Failure> {
    match finding.kind {
        "cluster-directory" | "bundle" => print_cluster(context, finding)?,
        kind if SUMMARISED.contains(&kind) => print_node(context, finding)?,
        _ => return Ok(false),
    }
    Ok(true)
}

/// The worst that was found. What could not be checked does not count as intact.
fn verdict(finding: &Finding) -> Cell {
    let all = everything_in(finding);
    let (red, yellow) = (AnsiColor::Red.on_default().bold(), AnsiColor::Yellow.on_default());
    let count = |is_counted: fn(&Finding) -> bool| all.iter().filter(|one| is_counted(one)).count();
    let places = damaged_places(finding).len();
    if places > 0 {
        return Cell::styled(format!("DAMAGED in {}", counted(places, "place")), red);
    }
    if count(|one| one.kind == "inspection" && fact(one, "health") == "damaged") > 0 {
        return Cell::styled("DAMAGED when the bundle was created", red);
    }
    let unreadable = count(|one| one.kind == "unreadable");
    let without_log = count(|one| one.kind == "node-directory" && part(one, "data-directory").is_none());
    let obstacle = finding.inside.iter().find(|one| OBSTACLES.contains(&one.kind));
    match (unreadable, without_log, obstacle) {
        (1.., _, _) => Cell::styled(format!("not fully checked: cannot read {}", counted(unreadable, "path")), yellow),
        (_, 1.., _) if finding.kind == "node-directory" => Cell::styled("no log to check", yellow),
        (_, 1.., _) => {
            Cell::styled(format!("not fully checked: {} without a log", counted(without_log, "node")), yellow)
        }
        (_, _, Some(marker)) => Cell::styled(format!("no damage found, but {}", marker.kind), yellow),
        _ if !finding.inside.is_empty() && count(|one| one.kind == "recovering") > 0 => {
            Cell::styled("recovering from damage", yellow)
        }
        _ => match doubt(finding) {
            Some(doubt) => Cell::styled(doubt, yellow),
            None => Cell::styled("no damage found", AnsiColor::Green.on_default()),
        },
    }
}

/// The verdict on a finding without damage that cannot be called intact. The verdict on a node is about its data, and
/// its summary names the other files that were not checked.
fn doubt(finding: &Finding) -> Option<String> {
    if everything_in(finding).iter().any(|one| fact(one, UNVERIFIED) == true) {
        return Some("UNVERIFIED: the state had failed a check when it was saved".to_owned());
    }
    if let Some(reason) = finding.why_unchecked() {
        let is_unread = reason == NOT_READ || finding.kind == "foreign";
        return Some(format!("{}: {reason}", if is_unread { "not checked" } else { "not fully checked" }));
    }
    let has_summary = SUMMARISED.contains(&finding.kind) || finding.kind == "log-directory";
    let part = unchecked_parts(finding).find(|one| !has_summary || MAY_HOLD_DATA.contains(&one.kind))?;
    Some(format!("not fully checked: {}: {}", file_name(part), part.why_unchecked()?))
}

fn unchecked_parts(finding: &Finding) -> impl Iterator<Item = &Finding> {
    everything_in(finding).into_iter().skip(1).filter(|one| one.why_unchecked().is_some())
}

/// Names what the verdict does not cover.
pub(super) fn unchecked_rows(finding: &Finding) -> Vec<Row> {
    let mut names: Vec<String> =
        unchecked_parts(finding).filter(|part| !NOT_CHECKABLE.contains(&part.kind)).map(file_name).collect();
    names.sort();
    names.dedup();
    if names.len() > UNCHECKED_NAMES_MAX {
        let more = names.split_off(UNCHECKED_NAMES_MAX).len();
        names.push(format!("and {more} more"));
    }
    let mut lines: Vec<String> = Vec::new();
    for name in names {
        match lines.last_mut() {
            Some(line) if line.len() + name.len() < ROW_TEXT_WIDTH => *line = format!("{line} {name}"),
            _ => lines.push(name),
        }
    }
    let labels = std::iter::once("not checked").chain(std::iter::repeat(""));
    labels.zip(lines).collect()
}

fn file_name(finding: &Finding) -> String {
    printable(finding.path.file_name().unwrap_or(finding.path.as_os_str()).as_encoded_bytes(), false)
}

/// Each damaged place once. A file and the log to which it belongs may both report it.
fn damaged_places(finding: &Finding) -> Vec<&String> {
    let mut seen = BTreeSet::new();
    everything_in(finding).into_iter().flat_map(|one| &one.damage).filter(|place| seen.insert(*place)).collect()
}

/// A node, or the part of one that has its log.
fn print_node(context: &Context, node: &Finding) -> Result<(), Failure> {
    print_remarks(context, node)?;
    let log = log_of(node);
    let mut rows = identity(node);
    rows.extend(part(node, "run-file").map(process));
    rows.extend(log.map(log_rows).unwrap_or_default());
    let identity = part(node, "identity-directory").map_or(&[][..], |folder| &folder.inside);
    let own = identity.iter().find(|one| one.kind == "certificate" && *fact(one, "authority") == false);
    rows.extend(own.map(certificate));
    rows.extend(unchecked_rows(node));
    print_rows(context, &rows)?;
    log.map_or(Ok(()), |log| print_segments(context, log))
}

/// A local cluster or a bundle, with one line for each node.
fn print_cluster(context: &Context, cluster: &Finding) -> Result<(), Failure> {
    print_remarks(context, cluster)?;
    let mut rows = Vec::from_iter(part(cluster, "cluster-file").map(|file| ("cluster", text(file, "cluster"))));
    if cluster.kind == "bundle" {
        rows.push(("bundle", format!("created {} by version {}", time(cluster, "made"), text(cluster, "version"))));
        rows.extend(items(cluster, "left_out").iter().map(|one| ("left out", value_text(one))));
    }
    if let Some(status) = part(cluster, "status") {
        let [leader, term, writable] = ["leader", "term", "writable"].map(|name| text(status, name));
        rows.push(match fact(status, "error") {
            Value::Null => ("status", format!("leader {leader}, term {term}, writable: {writable}")),
            error => ("status", format!("unknown: {}", value_text(error))),
        });
        rows.extend(items(status, "problems").iter().map(|one| ("problem", value_text(one))));
    }
    rows.extend(unchecked_rows(cluster));
    print_rows(context, &rows)?;
    let mut table = Table::new(&["NODE", "VERDICT", ">FIRST", ">LAST", ">LAST TERM", ">COMMIT"]);
    for node in cluster.inside.iter().filter(|one| one.kind == "node-directory") {
        let name = part(node, "node-file").filter(|file| file.damage.is_empty());
        let name = name.map_or_else(|| shown(node), |file| text(file, "name"));
        let number = |name| Cell::known(log_of(node).map(|log| text(log, name)));
        let numbers = ["first", "last", "last_term", "commit_known"].map(number);
        table.row([Cell::from(name), verdict(node)].into_iter().chain(numbers));
    }
    if table.is_empty() {
        return Ok(());
    }
    context.printer.line("")?;
    context.printer.table(&table)
}

/// The damage, and the files that a healthy node does not have.
pub(super) fn print_remarks(context: &Context, finding: &Finding) -> Result<(), Failure> {
    let all = everything_in(finding);
    let found = damaged_places(finding).into_iter().map(|damage| printable(damage.as_bytes(), false));
    let unchecked = all.iter().filter(|one| one.kind == "node-directory" && part(one, "data-directory").is_none());
    let recorded = unchecked.filter_map(|node| part(node, "inspection")).flat_map(|one| items(one, "damage"));
    let damage = found.chain(recorded.map(value_text)).collect();
    let unusual = all.iter().filter(|one| OBSTACLES.contains(&one.kind) || UNUSUAL.contains(&one.kind));
    let note = |one: &&Finding| {
        let place = one.path.strip_prefix(&finding.path).unwrap_or(&one.path);
        format!("{}: {}", printable(place.as_os_str().as_encoded_bytes(), false), description(one))
    };
    for (label, mut remarks) in [("DAMAGE", damage), ("note", unusual.map(note).collect::<Vec<String>>())] {
        if remarks.len() > REMARKS_MAX {
            let more = remarks.split_off(REMARKS_MAX).len();
            remarks.push(format!("and {more} more"));
        }
        print_rows(context, &remarks.into_iter().map(|remark| (label, remark)).collect::<Vec<_>>())?;
    }
    Ok(())
}

pub(super) fn print_rows(context: &Context, rows: &[Row]) -> Result<(), Failure> {
    rows.iter().try_for_each(|(label, text)| context.printer.line_with(&format!("  {label:<13}"), text))
}

/// The damaged segments and the newest ones.
pub(super) fn print_segments(context: &Context, log: &Finding) -> Result<(), Failure> {
    let mut segments: Vec<_> = log.picture.iter().collect();
    segments.sort_by_key(|segment| std::cmp::Reverse((segment.pieces.contains('!'), segment.sequence)));
    segments.truncate(SEGMENTS_MAX);
    segments.sort_by_key(|segment| segment.sequence);
    let Some(width) = segments.iter().map(|segment| range(segment).chars().count()).max() else { return Ok(()) };
    let printer = &context.printer;
    printer.line("")?;
    if segments.len() < log.picture.len() {
        printer.line(format_args!("  {} of {} segments:", segments.len(), log.picture.len()))?;
    }
    for segment in segments {
        printer.line(format_args!("  {:>width$}  |{}|", range(segment), segment.pieces))?;
    }
    printer.line(format_args!("  {LEGEND}"))
}

fn identity(node: &Finding) -> Vec<Row> {
    if node.kind == "etcd-member" {
        let [name, id, cluster] = ["name", "member_id", "cluster_id"].map(|name| text(node, name));
        return vec![("etcd member", format!("{name} (id {id}) of cluster {cluster}"))];
    }
    let Some(file) = part(node, "node-file").filter(|file| file.damage.is_empty()) else { return Vec::new() };
    let [name, id, cluster, address] = ["name", "id", "cluster", "advertise"].map(|name| text(file, name));
    vec![
        ("node", format!("{name} (id {id}) of cluster {cluster}, at {address}")),
        ("cluster id", text(file, "cluster_id")),
    ]
}

fn process(run: &Finding) -> Row {
    let (pid, started, version) = (text(run, "pid"), time(run, "started"), text(run, "version"));
    let state = match fact(run, "alive").as_bool() {
        Some(true) => format!("running as {pid} since {started}"),
        Some(false) => format!("not running; last started {started}"),
        None => format!("unknown; last started {started}"),
    };
    ("process", format!("{state}, version {version}"))
}

fn certificate(certificate: &Finding) -> Row {
    let expires = text(certificate, "expires");
    let has_expired = expires.parse::<jiff::Timestamp>().is_ok_and(|end| end < jiff::Timestamp::now());
    ("certificate", format!("{} {expires}", if has_expired { "EXPIRED" } else { "expires" }))
}

fn log_rows(log: &Finding) -> Vec<Row> {
    let members = items(log, "members");
    let mut rows = Vec::new();
    if let Some(state) = part(log, "hard-state").filter(|state| state.damage.is_empty()) {
        let vote = fact(state, "vote");
        let name = members.iter().find(|member| member["id"] == *vote).map_or(vote, |member| &member["name"]);
        let vote = if vote.is_null() { "no vote".to_owned() } else { format!("voted for {}", value_text(name)) };
        rows.push(("term", format!("{}, {vote}", text(state, "term"))));
    } else if log.kind == "etcd-member" {
        rows.push(("term", text(log, "term")));
    }
    let [first, last, commit] = ["first", "last", "commit_known"].map(|name| text(log, name));
    match fact(log, "entries").as_u64() {
        None => rows.push(("log", "unknown".to_owned())),
        Some(0) => rows.push(("log", "no entries".to_owned())),
        Some(_) => rows.push(("log", format!("entries {first}..{last}, known to be committed up to {commit}"))),
    }
    if !fact(log, "last_time").is_null() {
        rows.push(("last entry", format!("{}, in term {}", time(log, "last_time"), text(log, "last_term"))));
    }
    match fact(log, "recoverable") {
        Value::Null => {}
        last if last["index"].is_null() => rows.push(("recoverable", "unknown".to_owned())),
        last => rows.push(("recoverable", format!("up to entry {}, in term {}", last["index"], last["term"]))),
    }
    let intact = |kind: &'static str| log.inside.iter().filter(move |one| one.kind == kind && one.damage.is_empty());
    if let Some(snapshot) = intact("snapshot").max_by_key(|one| fact(one, "last").as_u64()) {
        let keys = counted(text(snapshot, "keys"), "key");
        rows.push(("snapshot", format!("up to entry {}, with {keys}", text(snapshot, "last"))));
    }
    if let Some(database) = intact("etcd-backup").max_by_key(|one| fact(one, "last").as_u64()) {
        rows.push((
            "database",
            format!("up to entry {}, revision {}", text(database, "last"), text(database, "revision")),
        ));
    }
    rows.extend(member_rows(members));
    rows
}

pub(super) fn member_rows(members: &[Value]) -> Vec<Row> {
    let mut rows = Vec::new();
    for (label, role) in [("voters", "voter"), ("learners", "learner")] {
        let names: Vec<String> =
            members.iter().filter(|member| member["role"] == role).map(|member| value_text(&member["name"])).collect();
        rows.extend((!names.is_empty()).then(|| (label, names.join(" "))));
    }
    rows
}

/// The finding with the facts of a node's log. A bundle without logs has them from the time of its creation.
fn log_of(node: &Finding) -> Option<&Finding> {
    let own = WITH_LOG.contains(&node.kind).then_some(node);
    own.or_else(|| part(node, "data-directory")).or_else(|| part(node, "inspection"))
}

/// A finding and all below it. Parts that a repair has set aside count as one.
fn everything_in(finding: &Finding) -> Vec<&Finding> {
    let inside = finding.inside.iter().filter(|_| finding.kind != "set-aside");
    std::iter::once(finding).chain(inside.flat_map(everything_in)).collect()
}

fn part<'a>(finding: &'a Finding, kind: &str) -> Option<&'a Finding> {
    finding.inside.iter().find(|one| one.kind == kind)
}

pub(super) fn fact<'a>(finding: &'a Finding, name: &str) -> &'a Value {
    finding.facts.iter().find(|(known, _)| *known == name).map_or(&Value::Null, |(_, value)| value)
}

pub(super) fn items<'a>(finding: &'a Finding, name: &str) -> &'a [Value] {
    fact(finding, name).as_array().map_or(&[], Vec::as_slice)
}

pub(super) fn text(finding: &Finding, name: &str) -> String {
    value_text(fact(finding, name))
}

/// A time in whole seconds.
pub(super) fn time(finding: &Finding, name: &str) -> String {
    let exact = text(finding, name);
    exact.parse::<jiff::Timestamp>().map_or(exact, |time| format!("{time:.0}"))
}

fn shown(finding: &Finding) -> String {
    printable(finding.path.display().to_string().as_bytes(), false)
}
