//! Downloads what running nodes show to a client, into directories that are laid out like their own.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::node_name;
use raftctl_cli_shared::connection::live::LiveRecords;
use raftctl_cli_shared::connection::{events, remote, status_report};
use raftctl_cli_shared::targets::selection::LocalNode;
use raftctl_cli_shared::terminal::progress::with_spinner;
use raftctl_client::Aim;
use raftctl_client::story::Closeness;
use raftctl_client::view::ClusterView;
use raftctl_cluster::file_failures::unwritable;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::{Answer, RequestBody, SNAPSHOT_PART_BYTES_MAX};
use raftctl_raft::NodeId;
use raftctl_recovery::remote_log::RemoteLog;
use raftctl_recovery::running_nodes::TIMEOUT;
use raftctl_storage::disk::Disk as _;
use raftctl_storage::reader::{self, Item};
use raftctl_storage::segment::MARKER_BYTES;
use raftctl_storage::{in_use, layout};
use raftctl_story::Record;

const METRICS_FILE: &str = "metrics.txt";

/// Name of the requests in errors.
const WHAT: &str = "the download";

pub(super) struct Downloaded {
    pub report: ClusterView,
    pub nodes: Vec<LocalNode>,
    pub left_out: Vec<String>,
}

/// Downloads the nodes with these names, or all. A node that fails is only left out.
///
/// # Errors
/// A name is unknown, or no node can be downloaded.
pub(super) fn download(context: &Context, names: &[String], with_log: bool, to: &Path) -> Result<Downloaded, Failure> {
    let (report, events) = remote::block_on(async {
        let report = status_report::view_now(context, remote::REQUEST_TIMEOUT).await?;
        let mut live = LiveRecords::open(context, None, Closeness::Events).await?;
        Ok((report, events::past(context, &mut live, true).await?))
    })?;
    if let Some(name) = names.iter().find(|name| report.members.iter().all(|member| member.name != **name)) {
        return Err(Failure::new(Code::Usage, format!("the cluster has no node `{name}`"))
            .fix((raftctl("status"), " lists the names")));
    }
    let (mut nodes, mut failures) = (Vec::new(), Vec::new());
    for member in report.members.iter().filter(|member| names.is_empty() || names.contains(&member.name)) {
        // The name becomes a path on this machine.
        let name = node_name(&member.name).map_err(|cause| remote::unexpected_answer(WHAT).cause(cause))?;
        let node = LocalNode { directory: to.join(&name), name };
        let read = || download_node(context, &node, &events, with_log);
        let downloaded = match member.reachable {
            true => with_spinner(context, &format!("reading {}", node.name), read),
            false => Err(Failure::new(Code::NoEffect, format!("{} does not answer", node.name)).fix(raftctl("status"))),
        };
        match downloaded {
            Ok(()) => nodes.push(node),
            Err(failure) => failures.push((node.name, failure)),
        }
    }
    let mut left_out = vec!["the log files of the nodes, which they do not send to clients".to_owned()];
    for (name, failure) in failures {
        if nodes.is_empty() {
            return Err(failure);
        }
        let reason = [failure.what].into_iter().chain(failure.cause).collect::<Vec<_>>().join(": ");
        context.printer.alert(format_args!("the bundle lacks {name}: {reason}"));
        left_out.push(format!("all of {name}: {reason}"));
    }
    Ok(Downloaded { report, nodes, left_out })
}

fn download_node(context: &Context, node: &LocalNode, events: &[Record], with_log: bool) -> Result<(), Failure> {
    let (runtime, timeout) = (remote::runtime()?, context.timeout_or(TIMEOUT));
    let (id, client) = runtime.block_on(async {
        let options = remote::options(context, Some(&node.name)).await?;
        Ok::<(NodeId, _), Failure>((options.pinned.unwrap_or_default(), remote::start(options)?))
    })?;
    let log = RemoteLog::new(runtime, client, id, timeout);
    let reply = log.with_client(async |client| client.call(RequestBody::Metrics, Aim::Node(id), timeout).await);
    let Answer::Metrics(metrics) = reply.map_err(|error| remote::failure(WHAT, &error))?.answer else {
        return Err(remote::unexpected_answer(WHAT));
    };
    let own = events
        .iter()
        .filter(|record| events::view(record, String::new()).is_some_and(|event| event.node == Some(&node.name)));
    let lines: String = own.map(|record| serde_json::to_string(record).expect("it is plain data") + "\n").collect();
    let directory = &node.directory;
    fs::create_dir_all(directory)
        .and_then(|()| fs::write(directory.join(METRICS_FILE), metrics))
        .and_then(|()| fs::write(layout::node_events(directory), lines))
        .map_err(|error| unwritable(directory, &error))?;
    if with_log {
        // It is read before the log, so that the copy has every entry that it calls committed.
        let hard_state = log.part("hard_state", 0, usize::MAX).map_err(|error| remote::failure(WHAT, &error))?;
        copy_data(&log, &hard_state, directory).map_err(|error| {
            Failure::new(Code::OutputFailed, format!("cannot copy the data of {}", node.name))
                .because(&error)
                .fix("check the free disk space, and try again: the node may have deleted an old file meanwhile")
        })?;
    }
    log.close();
    Ok(())
}

fn copy_data(log: &RemoteLog, hard_state: &[u8], directory: &Path) -> io::Result<()> {
    let data = layout::data_dir(Path::new(""));
    // The snapshots are listed first, so that none is newer than the copy of the log.
    let (snapshot_dir, log_dir) = (layout::snapshot_dir(&data), layout::log_dir(&data));
    let (mut snapshots, mut segments) = (log.list(&snapshot_dir)?, log.list(&log_dir)?);
    snapshots.retain(|name| layout::parse_snapshot_name(name).is_some());
    segments.retain(|name| layout::parse_segment_name(name).is_some());
    segments.sort();
    for (folder, names) in [(&snapshot_dir, &snapshots), (&log_dir, &segments)] {
        fs::create_dir_all(directory.join(folder))?;
        names.iter().try_for_each(|name| copy_file(log, &folder.join(name), directory))?;
    }
    // The node has continued to write its newest segment.
    if let Some(newest) = segments.last().map(|name| directory.join(&log_dir).join(name))
        && let Some(end) = log_end(&newest)
    {
        File::options().write(true).open(newest)?.set_len(end)?;
    }
    fs::write(directory.join(layout::hard_state_file(&data)), hard_state)?;
    fs::write(directory.join(layout::in_use_file(&data)), in_use::COPIED)
}

fn copy_file(log: &RemoteLog, path: &Path, directory: &Path) -> io::Result<()> {
    let (source, mut copy) = (log.open(path)?, File::create(directory.join(path))?);
    let mut buffer = vec![0; SNAPSHOT_PART_BYTES_MAX as usize];
    for offset in (0..source.length_bytes()?).step_by(buffer.len()) {
        let length = source.read_at(&mut buffer, offset)?;
        copy.write_all(&buffer[..length])?;
        if length < buffer.len() {
            break;
        }
    }
    Ok(())
}

/// The offset after the last record or marker of a segment; none if it has neither.
pub(super) fn log_end(segment: &Path) -> Option<u64> {
    let ends = reader::walk(segment).ok()?.filter_map(|item| match item {
        Item::Record { offset, header, .. } => Some(offset + header.total_bytes() as u64),
        Item::Marker { offset, .. } => Some(offset + MARKER_BYTES as u64),
        _ => None,
    });
    ends.max()
}
