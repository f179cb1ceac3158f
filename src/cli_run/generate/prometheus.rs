//! The files with which Prometheus watches a cluster: the addresses of its nodes' metrics, and alerts.
//!
//! The configuration and the alerts are the same for all clusters, since metrics name their cluster.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::are_on_one_machine;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::{remote, status_report as status};
use raftctl_cli_shared::local::clusters::file_of;
use raftctl_cli_shared::targets::{joined, selection};
use raftctl_cli_shared::terminal::generated_files::{Generated, OutArgs};
use raftctl_cluster::applied::kept_options;
use raftctl_cluster::plan::addresses::{self, Unreachable};
use raftctl_cluster::quoting::quoted_path;
use raftctl_cluster::spec::{self, NodeSpec, Source};
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::layout::NodeFile;

mod alerts;

const CONFIGURATION: &str = include_str!("prometheus/raftctl.yml");
const POD_DISCOVERY: &str = include_str!("prometheus/raftctl-kubernetes.yml");
const OPERATOR_OBJECTS: &str = include_str!("prometheus/raftctl-operator.yaml");

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl generate prometheus --out monitoring
  raftctl generate prometheus --kubernetes --out monitoring
  # on a server, with your own hosts and paths:
  raftctl generate prometheus prod.yaml --out monitoring      the file has a fixed `http` address
  prometheus --config.file=monitoring/raftctl.yml

Run it once for each cluster, with the same directory, and again with --force when the members change. The comment at
the top of raftctl.yml explains how to use the files with an existing Prometheus.")]
#[group(id = "GeneratePrometheusArgs")]
pub struct Args {
    /// Cluster file with fixed `http` addresses [default: ask the running cluster]
    #[arg(value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub file: Option<PathBuf>,

    /// Discover the pods of all clusters on Kubernetes, with or without the Prometheus Operator
    #[arg(long, conflicts_with = "file")]
    pub kubernetes: bool,

    #[command(flatten)]
    pub out: OutArgs,
}

/// The files for a Prometheus that discovers pods. They are the same for all clusters.
pub(super) fn for_kubernetes() -> Vec<Generated> {
    let objects = format!("{OPERATOR_OBJECTS}{}", super::containers::indented(&alerts::rules(), 2));
    vec![
        Generated { name: "raftctl-kubernetes.yml".to_owned(), content: POD_DISCOVERY.to_owned() },
        Generated { name: "raftctl-rules.yml".to_owned(), content: alerts::rules() },
        Generated { name: "raftctl-operator.yaml".to_owned(), content: objects },
        super::dashboard::file(),
    ]
}

/// A node to watch.
struct Node {
    name: String,
    /// `host:port` at which other nodes reach it.
    address: String,
    /// Address of its metrics, or why it is not known.
    http: Result<SocketAddr, &'static str>,
}

/// The configuration, the alerts and the nodes.
pub(super) fn files(context: &Context, file: Option<&Path>) -> Result<Vec<Generated>, Failure> {
    let (cluster, nodes) = match file {
        Some(path) => nodes_in_file(path)?,
        None => running_nodes(context)?,
    };
    let (mut watched, mut left_out) = (Vec::new(), Vec::new());
    for node in &nodes {
        match node.http.and_then(|http| scrape_address(http, &node.address)) {
            Ok(address) => watched.push((node.name.as_str(), address)),
            Err(reason) => left_out.push(format!("{} {reason}", node.name)),
        }
    }
    if watched.is_empty() {
        let fix = advice(context, file, &nodes)?;
        return Err(Failure::new(Code::HttpUnavailable, format!("Prometheus cannot reach the metrics of {cluster}"))
            .cause(left_out.join("; "))
            .fix(fix));
    }
    for reason in left_out {
        context.printer.warning(format_args!("{reason}, so it is omitted; once that has changed, run this again"));
    }
    Ok(vec![
        Generated { name: "raftctl.yml".to_owned(), content: CONFIGURATION.to_owned() },
        Generated { name: "raftctl-rules.yml".to_owned(), content: alerts::rules() },
        targets(&cluster, &watched),
        super::dashboard::file(),
    ])
}

/// How the nodes get addresses at which Prometheus can read their metrics. That depends on who has set them up.
fn advice(context: &Context, file: Option<&Path>, nodes: &[Node]) -> Result<Advice, Failure> {
    const BY_HAND: &str =
        "add --http with an address such as 10.0.0.7:7180 to the command of each node, and restart it";
    let addresses: Vec<String> = nodes.iter().map(|node| node.address.clone()).collect();
    let is_local = are_on_one_machine(&addresses);
    let has_ipv6 = addresses.iter().any(|address| address.starts_with('['));
    let on_all_addresses = if has_ipv6 { "\"[::]:7180\"" } else { "0.0.0.0:7180" };
    let http = if is_local { "127.0.0.1:0" } else { on_all_addresses };
    let edit = format!("set `http: {http}` in the cluster file");
    if file.is_some() {
        let edit = if is_local { "give each node its own `http` port in the file" } else { &edit };
        return Ok(format!("{edit}, or omit the file to ask the running cluster").into());
    }
    let up = raftctl("cluster up");
    Ok(match selection::target(context)?.cluster {
        Some(cluster) if joined::is_managed(&cluster) => {
            format!("{edit}, and run `cluster up` on the machine with that file").into()
        }
        Some(cluster) if is_local => match file_of(&cluster) {
            Some(file) => {
                let options = kept_options(&cluster.directory, Some("http"));
                (edit, ", and apply it: ", up.with("-d").with(quoted_path(&file)).with(options)).into()
            }
            None => ("to serve them on this machine: ", up.with(format_args!("-d --set http={http}"))).into(),
        },
        Some(_) => BY_HAND.into(),
        None if selection::on_hosts(context)?.is_some() => (edit, ", and apply it: ", up.with("FILE")).into(),
        None => format!("{edit}, and apply it; without such a file, {BY_HAND}").into(),
    })
}

fn nodes_in_file(path: &Path) -> Result<(String, Vec<Node>), Failure> {
    let spec = spec::read(&Source::File(path.to_path_buf()), None, &[]).map_err(|error| Failure::from(&error))?;
    let node = |node: NodeSpec| {
        let listen = || node.own.listen.map_or_else(|| "localhost:0".to_owned(), |address| address.to_string());
        let on_host = addresses::host_in_file(&node).map(|host| format!("{host}:{}", addresses::port(&node.own)));
        let address = on_host.or_else(|| node.own.advertise.clone()).unwrap_or_else(listen);
        let http = match node.own.http {
            None => Err("serves no metrics (`http: off`)"),
            Some(http) if http.port() == 0 => Err("has no fixed `http` address in the file"),
            Some(http) => Ok(http),
        };
        Node { name: node.name, address, http }
    };
    Ok((spec.cluster, spec.nodes.into_iter().map(node).collect()))
}

/// The present members. The addresses of silent nodes come from their files, if they are on this machine.
fn running_nodes(context: &Context) -> Result<(String, Vec<Node>), Failure> {
    let target = selection::target(context)?;
    let here = target.cluster.iter().flat_map(selection::readable_nodes);
    let here = here.filter_map(|node| NodeFile::read(&node.directory).ok());
    let here: BTreeMap<String, Option<SocketAddr>> = here.map(|file| (file.name, file.http)).collect();
    let what = "the request for the addresses of all nodes";
    let view = remote::block_on_read(what, status::view_now(context, remote::REQUEST_TIMEOUT))?;
    let nodes = view.members.into_iter().map(|member| {
        let remembered = here.get(&member.name).copied();
        let http = match (member.http.and_then(|http| http.parse().ok()), remembered) {
            (Some(http), _) => Ok(http),
            (None, Some(Some(http))) if !member.reachable && http.port() != 0 => Ok(http),
            (None, None) if !member.reachable => Err("does not answer"),
            _ => Err("serves no metrics (`http: off`)"),
        };
        Node { name: member.name, address: member.address, http }
    });
    Ok((view.cluster.or(target.name).unwrap_or_default(), nodes.collect()))
}

/// The `host:port` at which Prometheus can read the metrics, or why it cannot. `http` is where the node serves them,
/// and `address` is where other nodes reach it.
fn scrape_address(http: SocketAddr, address: &str) -> Result<String, &'static str> {
    addresses::service_address(http, address).map_err(|reason| match reason {
        Unreachable::OnLoopback => "serves metrics on loopback only",
        Unreachable::OnlyIpv4 => "has an IPv6 address, but serves metrics on IPv4 only",
    })
}

/// A file for the service discovery of Prometheus.
fn targets(cluster: &str, nodes: &[(&str, String)]) -> Generated {
    let quoted = |text: &str| serde_json::to_string(text).expect("text is plain data");
    let mut content = format!("# Nodes of the cluster {}.\n", quoted(cluster));
    for (node, address) in nodes {
        let (address, cluster, node) = (quoted(address), quoted(cluster), quoted(node));
        content.push_str(&format!("- targets: [{address}]\n  labels: {{cluster: {cluster}, node: {node}}}\n"));
    }
    // Clusters that were not created by the command line may have any name.
    let name = cluster.replace(|one: char| !one.is_ascii_alphanumeric(), "-");
    Generated { name: format!("raftctl-targets-{name}.yml"), content }
}

#[cfg(test)]
mod tests {
    use serde_yaml::Value;

    use super::*;

    #[test]
    fn only_nodes_with_a_fixed_http_address_in_the_cluster_file_can_be_watched() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("c.yaml");
        let text = "cluster: shop\nhttp: 10.0.0.7:9100\nnodes:\n  - {name: a, http: off}\n  - {name: b}\n  - {name: c, http: '127.0.0.1:0'}\n";
        std::fs::write(&path, text).unwrap();
        let (cluster, nodes) = nodes_in_file(&path).unwrap();
        let ports: Vec<Option<u16>> = nodes.iter().map(|node| node.http.ok().map(|http| http.port())).collect();
        assert_eq!((cluster.as_str(), ports), ("shop", vec![None, Some(9_100), None]));
    }

    #[test]
    fn names_stay_text_whatever_they_look_like() {
        for name in ["on", "12", "../{{ x }}", "a \"b\" #\nc: d", "é"] {
            let file = targets(name, &[(name, "n1:7180".to_owned())]);
            assert!(!file.name.contains(['/', ' ', '{']) && file.name.ends_with(".yml"), "{}", file.name);
            let read: Value = serde_yaml::from_str(&file.content).unwrap();
            assert_eq!(read[0]["targets"][0].as_str(), Some("n1:7180"));
            let labels = ["cluster", "node"].map(|label| read[0]["labels"][label].as_str());
            assert_eq!((labels, read.as_sequence().unwrap().len()), ([Some(name); 2], 1), "{}", file.content);
        }
    }

    #[test]
    fn the_operator_gets_the_same_alerts() {
        let objects = for_kubernetes().remove(2).content;
        let rule: Value = serde_yaml::from_str(objects.rsplit("\n---\n").next().unwrap()).unwrap();
        assert_eq!(rule["spec"], serde_yaml::from_str::<Value>(&alerts::rules()).unwrap());
    }
}
