//! Metrics under etcd's names, so that etcd's standard alerts work for a node that serves the etcd API.
//!
//! A metric for which raftctl has no counterpart is left out, such as the commit times of etcd's database.

use raftctl_raft::NodeId;

use crate::etcd_meter::EtcdMeter;
use crate::metrics::{MetricsInput, Page};

/// Facts that only these metrics need.
pub struct EtcdFacts {
    pub leader_changes: u64,
    /// Size of the data directory.
    pub data_bytes: u64,
    /// Number of messages that could not be sent to each peer.
    pub unsent: Vec<(NodeId, u64)>,
}

pub fn render(node: &MetricsInput, facts: &EtcdFacts, meter: &EtcdMeter) -> String {
    let mut page = Page::of(&node.status.cluster);
    server(&mut page, node, facts, meter);
    storage(&mut page, node, facts.data_bytes);
    peers(&mut page, facts, meter);
    calls(&mut page, meter);
    page.text
}

fn server(page: &mut Page, node: &MetricsInput, facts: &EtcdFacts, meter: &EtcdMeter) {
    let status = &node.status;
    page.gauge("etcd_server_has_leader", "1 if the node knows a leader.", u8::from(status.leader.is_some()));
    page.gauge("etcd_server_is_leader", "1 if the node is the leader.", u8::from(status.leader == Some(status.id)));
    let help = "Times that the node has learned of a new leader.";
    page.counter("etcd_server_leader_changes_seen_total", help, facts.leader_changes);
    let help = "Writes of this node's etcd clients that the cluster has refused, or not answered in time.";
    page.counter("etcd_server_proposals_failed_total", help, meter.failed_writes());
    if let Some(usage) = node.usage {
        page.gauge("process_resident_memory_bytes", "Resident memory of the process.", usage.resident_bytes);
    }
}

fn storage(page: &mut Page, node: &MetricsInput, data_bytes: u64) {
    page.histogram("etcd_disk_wal_fsync_duration_seconds", "Duration of syncs of the log to disk.", &node.syncs);
    page.gauge("etcd_mvcc_db_total_size_in_bytes", "Size of the data directory.", data_bytes);
    let help = "Size of the data directory, which needs no defragmentation.";
    page.gauge("etcd_mvcc_db_total_size_in_use_in_bytes", help, data_bytes);
    if let Some(free_bytes) = node.status.disk_free_bytes {
        let quota = data_bytes.saturating_add(free_bytes).saturating_sub(node.status.disk_needed_bytes.unwrap_or(0));
        let help = "Size of the data directory at which the disk is too full for new entries.";
        page.gauge("etcd_server_quota_backend_bytes", help, quota);
    }
}

/// etcd names a member by its id in hexadecimal.
fn peers(page: &mut Page, facts: &EtcdFacts, meter: &EtcdMeter) {
    page.family("etcd_network_peer_sent_failures_total", "counter", "Messages to a peer that had no connection.");
    for (peer, count) in &facts.unsent {
        page.sample("", &[("To", &format!("{:x}", peer.0))], count);
    }
    let help = "Round-trip time to a peer as QUIC estimates it, with one sample for each request for metrics.";
    page.family("etcd_network_peer_round_trip_time_seconds", "histogram", help);
    for (peer, times) in meter.round_trips() {
        page.buckets(&[("To", &format!("{:x}", peer.0))], &times);
    }
}

fn calls(page: &mut Page, meter: &EtcdMeter) {
    let methods = meter.methods();
    let labelled = || {
        methods.iter().map(|(path, counts)| {
            let (service, method) = path.split_once('/').unwrap_or_default();
            ([("grpc_service", service), ("grpc_method", method), ("grpc_type", counts.kind)], counts)
        })
    };
    page.family("grpc_server_started_total", "counter", "Calls started.");
    labelled().for_each(|(labels, counts)| page.sample("", &labels, counts.started));
    page.family("grpc_server_handled_total", "counter", "Calls completed, by result.");
    for (labels, counts) in labelled() {
        for (code, count) in &counts.handled.0 {
            page.sample("", &[&labels[..], &[("grpc_code", &go_name(code))]].concat(), count);
        }
    }
    page.family("grpc_server_handling_seconds", "histogram", "Duration of calls.");
    labelled().for_each(|(labels, counts)| page.buckets(&labels, &counts.durations));
}

/// The name of a gRPC code as programs written in Go print it: `NotFound` for `NOT_FOUND`.
pub fn go_name(code: &str) -> String {
    let capitalized = |word: &str| format!("{}{}", &word[..1], word[1..].to_ascii_lowercase());
    if code == "OK" { code.to_owned() } else { code.split('_').map(capitalized).collect() }
}
