//! Reads what is left of members of etcd, and tells users what came back and what did not.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::Context;
use crate::cluster::make::Backup;
use crate::codec::Settings;
use crate::failure::Failure;
use crate::inspect::log::Source;
use crate::inspect::rescue::{DoubtfulKey, Listed, PagesReport, Report, RescueError, Rescued, Span, rescue};
use crate::progress::Progress;
use crate::raft::{Config, Index, LogId, SnapshotMeta, Term};
use crate::storage::restore::ETCD_CLUSTER;
use crate::storage::snapshot_file::Loaded;

/// Number of entries that are listed for people; JSON has more.
const SHOWN_MAX: usize = 20;

/// The members whose files are at this path: one, or one in each directory below it. Empty if there are none.
pub fn members_at(path: &Path) -> Vec<Source> {
    let source = Source::at(path);
    if source.is_of_etcd() {
        return vec![source];
    }
    let mut below: Vec<PathBuf> =
        std::fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path()).collect();
    below.sort();
    below.into_iter().filter(|path| path.is_dir()).map(Source::at).filter(Source::is_of_etcd).collect()
}

/// Merges what these members have, with as much history as a cluster with these settings keeps.
pub fn read(context: &Context, members: &[Source], settings: &Settings) -> Result<Rescued, Failure> {
    // Each log is read twice.
    let length_bytes = members.iter().map(Source::length_bytes).sum::<u64>() * 2;
    let progress = Progress::new(context, "reading the members of etcd", length_bytes);
    let rescued = rescue(members, settings, &|bytes| progress.advance(bytes));
    drop(progress);
    rescued.map_err(|error| match &error {
        RescueError::NoMember { .. } => Failure::new("E0404", error.to_string())
            .fix("name data directories of etcd, which contain `member/wal` and `member/snap`"),
        RescueError::Clusters { .. } => {
            Failure::new("E0405", error.to_string()).fix("name only members of the same cluster")
        }
        RescueError::NoState { damage } => Failure::new("E0401", "there is nothing to begin with").because(&error).fix(
            format!("add copies of the other members, or an older backup as DIR/member/snap/db; {}", damage.join("; ")),
        ),
        _ => Failure::new("E0401", error.to_string()).fix("add copies of the other members"),
    })
}

/// The rescued state as a backup, from which a cluster can be made.
pub fn backup(rescued: Rescued, settings: &Settings) -> Backup {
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
    Backup { cluster_id: ETCD_CLUSTER, loaded: Loaded { meta, settings: settings.clone(), image: rescued.state } }
}

/// Says on stderr what was used, and what is missing, doubtful or left out.
pub fn explain(context: &Context, report: &Report) {
    let printer = &context.printer;
    for member in &report.members {
        member.damage.iter().for_each(|damage| printer.warning(format_args!("{}: {damage}", member.path)));
    }
    let begin = match (&report.database_of, &report.pages) {
        (Some(path), _) => format!("the database of {path} up to entry {}, then the logs", report.database_last),
        (None, Some(pages)) if pages.is_without_logs || report.last == 0 => "single pages of the databases".to_owned(),
        (None, Some(_)) => {
            format!("single pages of the databases up to entry {}, then the logs", report.database_last)
        }
        (None, None) => "the logs alone".to_owned(),
    };
    printer.note(format_args!(
        "{} keys at revision {}, up to entry {}: from {begin}",
        report.keys, report.revision, report.last
    ));
    if let Some(missing) = report.missing {
        printer.warning(format_args!(
            "entries {}..{} were committed, but no member has them: the result ends before them",
            missing.first, missing.last
        ));
    }
    list(context, &report.doubtful, "in the result, but perhaps never confirmed to a client");
    list(context, &report.left_out, "NOT in the result");
    if let Some(pages) = &report.pages {
        explain_pages(context, pages);
    }
    if !report.without_password.is_empty() {
        let names = report.without_password.join(" ");
        printer.warning(format_args!("set new passwords for these users, which the logs do not have: {names}"));
    }
}

/// Says what a result from single pages lacks, and what to do about it.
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
        printer.warning("no entry of the logs was applied: nothing shows where they continue from the pages");
    }
    if pages.corrected_count > 0 {
        let count = pages.corrected_count;
        printer.note(format_args!("{count} keys of lost pages were taken from the logs, and have a new revision"));
    }
    if pages.conflicts > 0 {
        printer
            .warning(format_args!("{} changes differ between two copies, and no third one decides", pages.conflicts));
    }
    if pages.damaged_buckets.iter().any(|bucket| bucket == "lease") {
        printer.warning("some leases are lost: their keys stay until somebody deletes them");
    }
    if pages.damaged_buckets.iter().any(|bucket| bucket.starts_with("auth")) {
        printer.warning("users or roles are lost: create them again before programs connect");
    }
    if pages.doubtful_count > 0 {
        printer.warning(format_args!("{} keys may have been changed or deleted since:", pages.doubtful_count));
        for DoubtfulKey { key, revision, .. } in pages.doubtful_keys.iter().take(SHOWN_MAX) {
            printer.note(format_args!("  {key}, revision {revision}"));
        }
        if pages.doubtful_count > SHOWN_MAX as u64 {
            printer.note("  …; use -o json to see more");
        }
    }
    if !pages.missing_revisions.is_empty() || pages.may_end_early || pages.doubtful_count > 0 {
        printer.note("to get more back, add the directories of other members, or older copies, with --from");
    }
}

fn list(context: &Context, listed: &Listed, what: &str) {
    let printer = &context.printer;
    if listed.count == 0 {
        return;
    }
    printer.warning(format_args!("{} entries are {what}:", listed.count));
    for entry in listed.entries.iter().take(SHOWN_MAX) {
        let revision = entry.revision.map_or_else(String::new, |revision| format!(", revision {revision}"));
        printer.note(format_args!("  entry {}{revision}: {}", entry.index, entry.says));
    }
    if listed.count > SHOWN_MAX as u64 {
        printer.note("  …; use -o json to see more");
    }
}
