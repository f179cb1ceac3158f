//! The Grafana dashboard. It is the same for all clusters, because its variables select one.

use raftctl_cli_shared::terminal::generated_files::Generated;
use serde_json::{Value, json};

/// What `{}` stands for in a query. It selects one namespace, so that staging cannot hide an outage of production.
/// Outside Kubernetes the variable is empty, which matches series without that label.
const SELECTOR: &str = r#"{cluster="$cluster",namespace="$namespace"}"#;

/// The title, unit, legend and query of each panel.
const PANELS: [[&str; 4]; 17] = [
    ["Accepts writes", "bool_yes_no", "cluster", "max(raftctl_takes_writes{}) or vector(0)"],
    ["Failure tolerance", "short", "voters", "max(raftctl_can_lose_voters{})"],
    ["Elections in the last hour", "short", "{{instance}}", "increase(raftctl_elections_total{}[1h])"],
    [
        "Requests",
        "reqps",
        "{{protocol}} {{kind}}",
        "sum by (protocol, kind) (rate(raftctl_request_duration_seconds_count{}[$__rate_interval]))",
    ],
    [
        "Median latency",
        "s",
        "{{protocol}} {{kind}}",
        "histogram_quantile(0.5, sum by (protocol, kind, le) \
         (rate(raftctl_request_duration_seconds_bucket{}[$__rate_interval])))",
    ],
    [
        "99th percentile of latency",
        "s",
        "{{protocol}} {{kind}}",
        "histogram_quantile(0.99, sum by (protocol, kind, le) \
         (rate(raftctl_request_duration_seconds_bucket{}[$__rate_interval])))",
    ],
    [
        "Responses by outcome",
        "reqps",
        "{{outcome}}",
        "sum by (outcome) (rate(raftctl_client_answers_total{}[$__rate_interval]))",
    ],
    [
        "Errors of etcd clients",
        "reqps",
        "{{code}}",
        "sum by (code) (rate(raftctl_etcd_errors_total{}[$__rate_interval]))",
    ],
    ["Watches of etcd clients", "short", "{{instance}}", "raftctl_etcd_watches{}"],
    ["Keys", "short", "keys", "max(raftctl_keys{})"],
    ["Size of keys and values", "bytes", "size", "max(raftctl_key_value_bytes{})"],
    [
        "99th percentile of disk syncs",
        "s",
        "{{instance}}",
        "histogram_quantile(0.99, rate(raftctl_sync_duration_seconds_bucket{}[$__rate_interval]))",
    ],
    ["Free disk space", "bytes", "{{instance}}", "raftctl_disk_free_bytes{}"],
    ["Memory", "bytes", "{{instance}}", "raftctl_process_resident_memory_bytes{}"],
    ["CPU", "percentunit", "{{instance}}", "rate(raftctl_process_cpu_seconds_total{}[$__rate_interval])"],
    ["Connections", "short", "{{with}}", "sum by (with) (raftctl_connections_open{})"],
    [
        "Time until a client certificate expires",
        "s",
        "earliest",
        "min(raftctl_client_certificate_expiry_timestamp_seconds{}) - time()",
    ],
];

pub(super) fn file() -> Generated {
    let source = json!({"type": "prometheus", "uid": "${source}"});
    let panel = |(at, [title, unit, legend, query]): (usize, [&str; 4])| {
        json!({
            "id": at + 1,
            "type": "timeseries",
            "title": title,
            "datasource": source,
            "gridPos": {"x": at % 3 * 8, "y": at / 3 * 8, "w": 8, "h": 8},
            "fieldConfig": {"defaults": {"unit": unit}, "overrides": []},
            "targets": [{"refId": "A", "expr": query.replace("{}", SELECTOR), "legendFormat": legend}],
        })
    };
    let variable = |label: &str, selector: &str| {
        json!({
            "name": label,
            "type": "query",
            "datasource": source,
            "query": format!("label_values(raftctl_build_info{selector}, {label})"),
            "refresh": 2,
        })
    };
    let dashboard = json!({
        "uid": "raftctl",
        "title": "raftctl",
        "schemaVersion": 39,
        "refresh": "30s",
        "time": {"from": "now-3h", "to": "now"},
        "templating": {"list": [
            {"name": "source", "type": "datasource", "query": "prometheus"},
            variable("cluster", ""),
            variable("namespace", r#"{cluster="$cluster"}"#),
        ]},
        "panels": PANELS.into_iter().enumerate().map(panel).collect::<Vec<Value>>(),
    });
    Generated { name: "raftctl-dashboard.json".to_owned(), content: format!("{dashboard:#}\n") }
}
