//! Reads what is left of members of etcd, and tells users what came back and what did not.

use std::path::PathBuf;
use std::sync::Arc;

use raftctl_cluster::file_failures::check_readable;
use raftctl_cluster::make::Backup;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::log::Source;
use raftctl_inspect::moment::Target;
use raftctl_inspect::rescue::{
    History, Keys, Listed, PagesReport, ReasonKind, Report, RescueError, Rescued, Sources, Span, Verdict, rescue_at,
};
use raftctl_kv::codec::Settings;
use raftctl_raft::{Config, Index, LogId, SnapshotMeta, Term};
use raftctl_storage::restore::ETCD_CLUSTER;
use raftctl_storage::snapshot_file::Loaded;

use crate::Context;
use crate::terminal::output::printable;
use crate::terminal::progress::Progress;
use crate::text::words::counted;

/// Number of entries that are listed for people; JSON has more.
const SHOWN_MAX: usize = 20;

/// The members of etcd at and below these paths.
///
/// # Errors
/// One of the paths has no member.
pub fn members_at(paths: &[PathBuf]) -> Result<Sources, Failure> {
    for path in paths {
        check_readable(path)?;
        let found = Sources::find(std::slice::from_ref(path));
        if found.members.is_empty() {
            let failure = Failure::new(Code::UnknownFormat, format!("{} contains no etcd files", path.display()));
            return Err(match found.unused.first().filter(|_| found.may_have_more()) {
                Some(_) => {
                    let unused = found.unused.iter().take(SHOWN_MAX).map(|one| format!("{}: {}", one.path, one.reason));
                    failure
                        .cause(unused.collect::<Vec<_>>().join("\n"))
                        .fix("unpack archives, and make every copy readable")
                }
                None => failure
                    .cause("an etcd data directory contains `member/wal` and `member/snap`")
                    .fix(("leave it out if it is empty; for raftctl nodes, use ", raftctl("recover scan"))),
            });
        }
    }
    Ok(Sources::find(paths))
}

/// Merges what these members have, with as much history as a cluster with these settings keeps.
pub fn read(context: &Context, sources: &Sources, target: Target, settings: &Settings) -> Result<Rescued, Failure> {
    let length_bytes = sources.members.iter().map(Source::length_bytes).sum();
    let progress = Progress::new(context, "reading the etcd members", length_bytes);
    let rescued = rescue_at(sources, target, settings, &|bytes| progress.advance(bytes));
    drop(progress);
    rescued.map_err(|error| refused(&error, target))
}

fn refused(error: &RescueError, target: Target) -> Failure {
    match error {
        RescueError::NoMember { .. } => Failure::new(Code::UnknownFormat, error.to_string())
            .fix("specify etcd data directories, which contain `member/wal` and `member/snap`"),
        RescueError::Histories { histories, are_clusters, .. } => {
            let (code, what) =
                if *are_clusters { (Code::OtherCluster, "clusters") } else { (Code::EtcdHistories, "forks") };
            let commands: Vec<String> =
                histories.iter().zip(1..).map(|(one, number)| command_for(one, number)).collect();
            let moment = if matches!(target, Target::End) { "" } else { "\nadd your --at or --before to each" };
            Failure::new(code, format!("the etcd files belong to {} different {what}", histories.len()))
                .because(error)
                .fix(format!(
                    "rescue each one separately, and compare the keys. Each verdict covers only its own fork, so a \
                     result can be complete and lack the acknowledged writes of another:\n{}{moment}",
                    commands.join("\n")
                ))
        }
        RescueError::NoState { damage } => Failure::new(Code::Damaged, "there is no state to start from")
            .cause([error.to_string()].iter().chain(damage).cloned().collect::<Vec<_>>().join("\n"))
            .fix("add copies of the other members, or an etcd backup, to --from"),
        RescueError::NoTimes => {
            Failure::new(Code::NoTimestamps, "cannot go back to a time: the etcd log has no timestamps").fix((
                "find the entry with ",
                raftctl("log show").with("DIR"),
                ", then use --before index:ENTRY; or use a revision that etcdctl printed, as in --at etcd:REVISION",
            ))
        }
        RescueError::Ambiguous { number, is_before } => {
            let flag = if *is_before { "--before" } else { "--at" };
            Failure::new(Code::AmbiguousRevision, error.to_string()).fix(format!(
                "use {flag} etcd:{number} for the revision that etcdctl prints, or {flag} index:{number} for the entry that `log show` prints"
            ))
        }
        RescueError::NotReached { revisions } => Failure::new(Code::NotInLog, error.to_string())
            .cause("it is outside the history that they hold, or several revisions fit that entry")
            .fix(match revisions {
                Some(Span { first, last, .. }) => format!("use a revision from --at etcd:{first} to --at etcd:{last}"),
                None => "omit --at and --before to get everything that can be rescued".to_owned(),
            }),
        RescueError::TooLong { .. } => Failure::new(Code::TooLarge, "cannot read the etcd keys").because(error).fix((
            "keep the directories, and try to start etcd on copies of all of them: it replays the logs\n\
             or restore a copy of the newest intact database with `etcdutl snapshot restore --skip-hash-check`; \
             that LACKS the writes that only the logs have; list them with ",
            raftctl("log show").with("DIR"),
        )),
    }
}

fn command_for(history: &History, number: usize) -> String {
    let paths: Vec<String> = history.paths.iter().map(|path| quoted_path(path)).collect();
    raftctl("snapshot save").with(format_args!("history-{number}.db --from {}", paths.join(" "))).to_string()
}

/// Rescues the members at these paths for a command that goes on with the result.
pub fn read_as_backup(
    context: &Context,
    paths: &[PathBuf],
    target: Target,
    settings: &Settings,
) -> Result<Backup, Failure> {
    let rescued = read(context, &members_at(paths)?, target, settings)?;
    explain(context, &rescued.report, target);
    print_root_password(context, &rescued.report);
    Ok(backup(rescued, settings))
}

/// As `read_as_backup` for a command that takes only keys, with the reasons why they may be incomplete. Those are
/// printed already.
pub fn read_with_warnings(
    context: &Context,
    paths: &[PathBuf],
    target: Target,
    settings: &Settings,
) -> Result<(Backup, Vec<String>), Failure> {
    let rescued = read(context, &members_at(paths)?, target, settings)?;
    let report = &rescued.report;
    explain(context, report, target);
    let warnings = report.reasons.iter().map(|reason| format!("{}: {}", verdict(report), reason.says)).collect();
    Ok((backup(rescued, settings), warnings))
}

/// The rescued state as a backup, from which a cluster can be made.
fn backup(rescued: Rescued, settings: &Settings) -> Backup {
    let last = LogId { index: Index(rescued.state.applied()), term: Term(1) };
    let meta = SnapshotMeta {
        last,
        config: Arc::new(Config::of(Vec::new(), Vec::new())),
        config_index: last.index,
        size_bytes: 0,
        digest: 0,
        link: 0,
        log_bytes: 0,
    };
    let lacks_writes = rescued.report.verdict == Verdict::LacksWrites;
    let loaded = Loaded { meta, settings: settings.clone(), image: rescued.state };
    Backup { lacks_writes, ..Backup::new(ETCD_CLUSTER, loaded) }
}

/// The verdict in words.
pub fn verdict(report: &Report) -> &'static str {
    match report.verdict {
        Verdict::Complete => "complete",
        Verdict::LacksWrites => "lacks writes",
        _ => "may lack writes",
    }
}

/// The verdict with its gravest reason.
fn headline(report: &Report, target: Target) -> String {
    let why = match report.reasons.first() {
        Some(reason) => &reason.says,
        None if report.unchecked_keys.count + report.unchecked_metadata.count > 0 => {
            "no acknowledged write is missing, but some data could not be checked"
        }
        None => "no acknowledged write is missing",
    };
    let scope = if report.reasons.is_empty() && target != Target::End { " up to that point" } else { "" };
    format!("{}{scope}: {why}", verdict(report))
}

/// Says on stderr what the verdict is, what was used, and what is missing, doubtful or left out.
pub fn explain(context: &Context, report: &Report, target: Target) {
    let printer = &context.printer;
    match report.verdict {
        Verdict::Complete if report.reasons.is_empty() => printer.note(headline(report, target)),
        _ => printer.alert(headline(report, target)),
    }
    report.reasons.iter().skip(1).for_each(|reason| printer.alert(&reason.says));
    let has_no_database = report.reasons.iter().any(|reason| reason.kind == ReasonKind::NoDatabase);
    let begin = match (&report.database_of, &report.pages) {
        (Some(path), _) if report.last == report.database_last => format!("the database of {path}"),
        (Some(path), _) => format!("the database of {path} up to entry {}, then the logs", report.database_last),
        (None, Some(_)) if has_no_database => "the last write of each key in the logs".to_owned(),
        (None, Some(_)) => "single pages of the databases, and the logs".to_owned(),
        (None, None) => "the logs alone".to_owned(),
    };
    printer.note(format_args!("{} at revision {}, from {begin}", counted(report.keys, "key"), report.revision));
    for member in &report.members {
        let log = member.last.map(|last| format!("log up to entry {last}"));
        let database = member.applied.map(|applied| format!("database up to entry {applied}"));
        let parts: Vec<String> = log.into_iter().chain(database).collect();
        let parts = if parts.is_empty() { "nothing is intact".to_owned() } else { parts.join(", ") };
        printer.note(format_args!("read {}: {parts}", member.path));
        member.damage.iter().for_each(|damage| printer.warning(format_args!("{}: {damage}", member.path)));
    }
    let unused = report.unused.iter().map(|one| format!("{}: {}", printable(one.path.as_bytes(), false), one.reason));
    list(context, report.unused.len() as u64, unused, |heading| printer.note(format_args!("not used{heading}")));
    list_entries(context, &report.doubtful, "entries in the result that may never have been acknowledged");
    list_entries(context, &report.left_out, "entries that are NOT in the result");
    match &report.pages {
        Some(_) if has_no_database => printer.warning(
            "older keys, leases, users and roles are lost; the keys from the logs have a new revision, and no history",
        ),
        Some(pages) => explain_pages(context, pages),
        None => {}
    }
    let ends_early = |kind| matches!(kind, ReasonKind::NoDatabase | ReasonKind::MissingEntries | ReasonKind::LeftOut);
    if report.reasons.iter().any(|one| ends_early(one.kind))
        || report.pages.as_ref().is_some_and(|one| one.may_end_early)
    {
        printer.warning(format_args!(
            "the revision goes back to {}, and clients may have seen later ones: restart all clients that watch \
             keys, such as Kubernetes",
            report.revision
        ));
    } else if report.reasons.iter().any(|one| matches!(one.kind, ReasonKind::SinglePages | ReasonKind::Unconnected)) {
        printer.warning("the revisions may be lower than those that clients have seen: restart all clients that watch");
    }
    if let Some(revision) = report.history_cut_to {
        printer.warning(format_args!(
            "the history up to revision {revision} is omitted, as after a compaction: it exceeds the cluster's \
             settings, or has a value above 16 MiB"
        ));
    }
    list_keys(context, &report.doubtful_keys, "keys that may be wrong, missing or deleted");
    if report.pages.is_some() && report.doubtful_keys.count > 0 {
        let text = "logged writes that etcd may have refused, by a condition, a permission or an alarm, are NOT applied; \
                    for their values: ";
        printer.next_step((text, raftctl("log show").with("DIR --key KEY")));
    }
    list_keys(context, &report.v2_keys, "etcd v2 keys that are NOT in the result");
    for (what, Keys { count, .. }) in
        [("keys", &report.unchecked_keys), ("leases, users and roles", &report.unchecked_metadata)]
    {
        if *count > 0 {
            let sources = "no checksum, log or second database confirms";
            printer.note(format_args!("{what} that {sources}: {count}; -o json lists them"));
        }
    }
    explain_passwords(context, report);
}

fn explain_passwords(context: &Context, report: &Report) {
    let printer = &context.printer;
    let names = |names: &[String]| printable(names.join(" ").as_bytes(), false);
    if !report.unchecked_passwords.is_empty() {
        printer.note(format_args!(
            "passwords that no log or second member confirms (each etcd 3.4 member has its own hashes): {}",
            names(&report.unchecked_passwords)
        ));
    }
    let is_replaced = |name: &String| name == "root" && report.root_password.is_some();
    let locked: Vec<String> = report.without_password.iter().filter(|name| !is_replaced(name)).cloned().collect();
    if !locked.is_empty() {
        printer.warning(format_args!(
            "these users cannot log in, because etcd 3.4 logs no hashes: {}; give each a password with \
             `etcdctl --user root user passwd NAME`",
            names(&locked)
        ));
    }
}

/// Prints the new password of root, if it has one. No option hides it, because there is no other copy.
pub fn print_root_password(context: &Context, report: &Report) {
    if let Some(password) = &report.root_password {
        context.printer.alert(format_args!(
            "authentication is enabled, and this rescue has given root the password {password}\n\
             after the restore, change it with `etcdctl --user root user passwd root`, and add any lost users"
        ));
    }
}

/// Says what a result from single pages lacks.
fn explain_pages(context: &Context, pages: &PagesReport) {
    let printer = &context.printer;
    let span = |span: &Span| match span.first == span.last {
        true => span.first.to_string(),
        false => format!("{}..{}", span.first, span.last),
    };
    if !pages.missing_revisions.is_empty() {
        let shown: Vec<String> = pages.missing_revisions.iter().take(SHOWN_MAX).map(span).collect();
        let more = if pages.missing_revisions.len() > SHOWN_MAX { ", …" } else { "" };
        printer.warning(format_args!("changes of these revisions may be missing: {}{more}", shown.join(", ")));
    }
    if pages.may_end_early {
        printer.warning("the newest pages are damaged: changes after the last revision may be missing");
    }
    if pages.is_without_logs {
        printer.warning("the logs were not replayed: nothing shows where they continue from the pages");
    }
    if pages.corrected_count > 0 {
        let keys = counted(pages.corrected_count, "key");
        printer.note(format_args!("recovered {keys} from the logs instead of lost pages, with a new revision"));
    }
    if pages.conflicts > 0 {
        let changes = counted(pages.conflicts, "change");
        printer.warning(format_args!("two copies differ in {changes}, and there is no third copy to break the tie"));
    }
    if pages.damaged_buckets.iter().any(|bucket| bucket == "lease") {
        printer.warning("some leases are lost: their keys will not expire, and stay until they are deleted");
    }
    if pages.damaged_buckets.iter().any(|bucket| bucket.starts_with("auth")) {
        printer.warning("users or roles may be lost: create them again");
    }
}

fn list_entries(context: &Context, listed: &Listed, what: &str) {
    let lines = listed.entries.iter().map(|entry| {
        let revision = entry.revision.filter(|_| entry.has_made_revision);
        let revision = revision.map_or_else(String::new, |revision| format!(", revision {revision}"));
        format!("entry {}{revision}: {}", entry.index, entry.says)
    });
    list(context, listed.count, lines, |heading| context.printer.warning(format_args!("{what}{heading}")));
}

fn list_keys(context: &Context, keys: &Keys, what: &str) {
    let lines = keys.keys.iter().cloned();
    list(context, keys.count, lines, |heading| context.printer.warning(format_args!("{what}{heading}")));
}

/// Prints the first lines of a list. `begin` prints its heading, and gets the end of that line.
fn list(context: &Context, count: u64, lines: impl Iterator<Item = String>, begin: impl Fn(&str)) {
    if count == 0 {
        return;
    }
    begin(&format!(" ({count}):"));
    lines.take(SHOWN_MAX).for_each(|line| context.printer.note(format_args!("  {line}")));
    if count > SHOWN_MAX as u64 {
        context.printer.note("  …; use -o json to see more");
    }
}
