//! Reads events from the logs of nodes, and says what they lack.

use std::path::{Path, PathBuf};

use jiff::Timestamp;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::node_logs::{self, NodeLogs, NodeLogsError, rotated_by_others};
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

/// One sentence for each part of the logs that was not read.
pub fn omissions(found: &NodeLogs) -> Vec<String> {
    let unread = |(path, error): &(PathBuf, _)| format!("the events of {} are missing: {error}", path.display());
    let mut sentences: Vec<String> = found.unread.iter().map(unread).collect();
    if found.is_partial {
        sentences.push(format!("there are more than {0} logs, and only {0} were read", node_logs::FILES_MAX));
    }
    if !found.compressed.is_empty() {
        let files = listed(&found.compressed);
        sentences.push(format!("events may be missing; unpack these compressed logs, which were not read: {files}"));
    }
    sentences
}

/// Reads the logs at these places, and warns of what was left out or corrected.
pub fn read_logs(context: &Context, places: &[PathBuf]) -> Result<NodeLogs, Failure> {
    let found = node_logs::read(places).map_err(|error| logs_failure(places, &error))?;
    omissions(&found).into_iter().for_each(|sentence| context.printer.alert(sentence));
    for (node, by_us) in &found.logged.moved {
        let (seconds, way) = (by_us.unsigned_abs() as f64 / 1e6, if *by_us > 0 { "behind" } else { "ahead of" });
        context.printer.warning(format_args!(
            "the clock of {node} was about {seconds:.1} s {way} the others; its times are corrected here"
        ));
    }
    Ok(found)
}

/// The error with which a command ends that has read the events of only some nodes.
pub fn incomplete_failure(found: &NodeLogs) -> Option<Failure> {
    let failure = Failure::new(Code::Unreadable, "the events are incomplete");
    let is_incomplete = !found.unread.is_empty() || found.is_partial;
    is_incomplete.then(|| {
        failure.cause(omissions(found).swap_remove(0)).fix("fix the cause, or name the directories of the other nodes")
    })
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
        NodeLogsError::Clusters(_) => Failure::new(Code::OtherCluster, format!("{shown} is not one cluster"))
            .because(error)
            .fix("name a directory with the nodes of one cluster"),
        _ => Failure::new(Code::Unreadable, format!("cannot read {shown}")).because(error),
    }
}
