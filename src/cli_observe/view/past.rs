//! What has happened in a running cluster before `raftctl view` began.
//!
//! A node reports only the events of its present process, and one that is down or paused reports none. For a local
//! cluster, the other events come from the logs of the nodes, as they do for a stopped cluster.

use std::collections::BTreeMap;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::live::{LiveRecords, Times};
use raftctl_cli_shared::connection::logged_events::time;
use raftctl_cli_shared::targets::selection::{self, LocalCluster};
use raftctl_client::story::since_boot_us;
use raftctl_inspect::node_logs::{self, NodeLogsError};
use raftctl_story::{NodeEvent, Record};

pub(super) struct Past {
    /// The events in the logs, by node. Their times count from the boot, like those of reported events.
    logged: BTreeMap<String, Vec<Record>>,
    read_us: u64,
}

impl Past {
    /// Reads the logs of a local cluster, back to the boot of this machine.
    pub(super) fn logged(context: &Context, cluster: Option<&LocalCluster>) -> Past {
        let mut past = Past { logged: BTreeMap::new(), read_us: since_boot_us() };
        let Some(cluster) = cluster else { return past };
        // A disk that does not answer must not keep the page from opening.
        let nodes = selection::readable_nodes(cluster);
        let directories: Vec<_> = nodes.iter().map(|node| node.directory.clone()).collect();
        let records = match node_logs::read(&directories) {
            Ok(found) => found.logged.records,
            Err(NodeLogsError::NoLogs) => Vec::new(),
            Err(error) => {
                context.printer.warning(format_args!("earlier events may be missing: {error}"));
                Vec::new()
            }
        };
        let times = Times::since_boot();
        for record in records {
            if let Some((node, at_us)) = record.what.node().zip(times.since_boot_us(time(record.at_us))) {
                past.logged.entry(node.to_owned()).or_default().push(record.at(at_us));
            }
        }
        // In the logs, a node that is paused looks as if it had crashed.
        for node in nodes.iter().filter(|node| selection::is_node_running(node)) {
            if let Some(records) = past.logged.get_mut(&node.name) {
                records.pop_if(|last| matches!(last.event.as_deref(), Some(NodeEvent::Kill { .. })));
            }
        }
        past
    }

    /// The first records for the page, in order: those that the nodes have reported, and the logged ones before them.
    pub(super) fn joined(&mut self, reported: Vec<Record>, live: &LiveRecords) -> Vec<Record> {
        let members = live.nodes();
        self.logged.retain(|node, _| members.contains(node));
        let mut records = Vec::new();
        for (node, logged) in &self.logged {
            let first = reported.iter().find(|record| record.event.is_some() && record.what.node() == Some(node));
            records.extend(before(logged, first));
        }
        records.extend(reported);
        records.extend(live.paused());
        records.sort_by_key(|record| record.at_us);
        records
    }

    /// Whether `joined` has returned this event already. A paused node reports its past when it is resumed.
    pub(super) fn has(&self, record: &Record) -> bool {
        let logged = record.what.node().and_then(|node| self.logged.get(node));
        record.happened_us() < self.read_us && logged.is_some_and(|all| all.iter().any(|one| one.what == record.what))
    }
}

/// The logged events of a node before the first one that it has reported.
fn before(logged: &[Record], first: Option<&Record>) -> Vec<Record> {
    let Some(first) = first else { return logged.to_vec() };
    // The two times of that event differ a little, so its content shows where it is.
    let equal = (0..logged.len()).filter(|at| logged[*at].what == first.what);
    let end = equal.min_by_key(|at| logged[*at].at_us.abs_diff(first.at_us));
    let end = end.unwrap_or_else(|| logged.partition_point(|record| record.at_us < first.at_us));
    logged[..end].iter().map(|record| record.clone().at(record.at_us.min(first.at_us))).collect()
}
