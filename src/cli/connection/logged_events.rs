//! For commands that read events from the logs of nodes: the time of an event, and the error if no log can be read.

use std::path::{Path, PathBuf};

use jiff::Timestamp;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::node_logs::{NodeLogs, NodeLogsError, rotated_by_others};
use raftctl_recovery::log_failures::archive_failure;
use raftctl_storage::layout;

use crate::terminal::context::Context;

pub fn document_time(at_us: u64) -> String {
    format!("{:.6}", time(at_us))
}

pub fn time(at_us: u64) -> Timestamp {
    Timestamp::from_microsecond(i64::try_from(at_us).unwrap_or(i64::MAX)).unwrap_or(Timestamp::MAX)
}

/// Maximum number of files that a message names.
const FILES_NAMED_MAX: usize = 5;

fn listed(files: &[PathBuf]) -> String {
    let names: Vec<String> = files.iter().take(FILES_NAMED_MAX).map(|file| quoted_path(file)).collect();
    let more = files.len() - names.len();
    names.join(" ") + &if more > 0 { format!(" and {more} more") } else { String::new() }
}

/// The warning about compressed logs that were not read; none if there are none.
pub fn compressed_warning(found: &NodeLogs) -> Option<String> {
    let files = Some(&found.compressed).filter(|files| !files.is_empty())?;
    Some(format!("events may be missing; unpack these compressed logs, which were not read: {}", listed(files)))
}

/// Names the rotated logs in the directories of nodes, for a command that reads only `node.log` and `node.log.1`.
pub fn note_rotated<'a>(context: &Context, nodes: impl Iterator<Item = &'a Path>) {
    let files: Vec<PathBuf> = nodes.flat_map(|node| rotated_by_others(&layout::node_log(node))).collect();
    if !files.is_empty() {
        context.printer.warning(format_args!("these rotated logs were skipped: {}", listed(&files)));
    }
}

/// The error for places without readable logs.
pub fn logs_failure(places: &[PathBuf], error: &NodeLogsError) -> Failure {
    let shown = places.iter().map(|place| place.display().to_string()).collect::<Vec<_>>().join(" ");
    match error {
        NodeLogsError::Archive(error) => archive_failure(error),
        NodeLogsError::NoLogs => Failure::new(Code::UnknownFormat, format!("{shown} contains no node logs"))
            .because(error)
            .fix(("use a file that `", raftctl("bundle"), "` created, or node logs; unpack compressed logs first")),
        _ => Failure::new(Code::Unreadable, format!("cannot read {shown}")).because(error),
    }
}
