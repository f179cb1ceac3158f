//! The part of `doctor` that looks at the selected cluster: ports, certificates, versions, and the round trip times of
//! its nodes.

use std::net::{SocketAddr, UdpSocket};
use std::time::{Duration, Instant};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::targets::selection::{self, LocalNode, Target};
use raftctl_cli_shared::text::builds::Build;
use raftctl_cli_shared::text::words::counted;
use raftctl_client::{Aim, Client, Endpoint};
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::RequestBody;
use raftctl_kv::api::previous_release::silent_finding;
use raftctl_storage::layout::{self, NodeFile};
use raftctl_transport::identity::{Identity, Subject};

use super::Finding;
use super::machine::{INODES, MEMORY, OPEN_FILES};
use super::witness::WITNESS;

/// Time to wait for silent nodes.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Name of findings about the port for programs written for etcd.
const ETCD: &str = "etcd API";

#[derive(Default)]
pub(super) struct ClusterFindings {
    pub findings: Vec<Finding>,
    /// `host:port` of its nodes.
    pub addresses: Vec<String>,
    /// Round trip to the slowest node that answers.
    pub round_trip: Option<Duration>,
    pub election_timeout: Option<Duration>,
    /// Address of its witness, if its nodes are on this machine. Others may have passwords that this machine lacks.
    pub witness: Option<String>,
}

/// Looks at the selected cluster. If there is none, or more than one, the other checks continue.
pub(super) fn check(context: &Context) -> Result<ClusterFindings, Failure> {
    let target = match selection::target(context) {
        Ok(target) => target,
        Err(failure) if matches!(failure.code, Code::AmbiguousCluster | Code::NoCluster) => {
            let fix = "use `--cluster NAME` or `--endpoint HOST:PORT` to check its nodes too";
            return Ok(ClusterFindings {
                findings: vec![Finding::unknown("cluster", failure.what, fix)],
                ..ClusterFindings::default()
            });
        }
        Err(failure) => return Err(failure),
    };
    let addresses = target.endpoints.iter().map(|endpoint| endpoint.address.clone()).collect();
    let mut result = ClusterFindings { addresses, ..ClusterFindings::default() };
    let nodes = target.cluster.as_ref().map(selection::nodes).transpose()?.unwrap_or_default();
    if nodes.iter().all(|node| layout::identity_dir(&node.directory) != target.identity) {
        result.findings.push(certificate("the client", &target.identity));
    }
    for node in &nodes {
        result.findings.push(port(node));
        result.findings.push(certificate(&node.name, &layout::identity_dir(&node.directory)));
    }
    if target.cluster.is_none() || nodes.iter().any(selection::is_node_running) {
        remote::block_on_read("the check of the cluster", check_nodes(context, &target, &mut result))?;
    }
    Ok(result)
}

/// Time for the nodes to read their witness.
const WITNESS_TIMEOUT: Duration = Duration::from_secs(5);

async fn check_nodes(context: &Context, target: &Target, result: &mut ClusterFindings) -> Result<(), Failure> {
    let mut client = match remote::open(context, None).await {
        Ok(client) => client,
        Err(failure) => {
            let cause = failure.cause.unwrap_or(failure.what);
            result.findings.push(Finding::wrong(
                "nodes",
                cause,
                "start the nodes, or check addresses and identity, and that firewalls allow TCP or UDP",
            ));
            return Ok(());
        }
    };
    let mut statuses =
        client.status_of_all(&raftctl_cli_shared::connection::status_report::silent(target), TIMEOUT).await;
    // By themselves, the nodes read the witness only once a minute.
    client.check_witness(&mut statuses, Duration::ZERO, WITNESS_TIMEOUT).await;
    result.addresses = statuses.iter().map(|(endpoint, _)| endpoint.address.clone()).collect();
    for (endpoint, status) in &statuses {
        let Ok(status) = status else {
            result.findings.extend(silent(target, endpoint));
            continue;
        };
        result.election_timeout = Some(Duration::from_millis(status.election_timeout_ms));
        result.round_trip = result.round_trip.max(round_trip(&mut client, endpoint).await);
        let id = client.statuses().remove(&endpoint.id).and_then(|facts| facts.build);
        let build = Build { version: &status.version, id: id.as_deref() };
        result.findings.push(version(&status.name, build, Build::own()));
    }
    let (facts, identity) = (client.statuses(), Identity::load(&target.identity).ok());
    client.close().await;
    for (endpoint, status) in &statuses {
        let (Ok(status), Some(facts), Some(identity)) = (status, facts.get(&endpoint.id), &identity) else { continue };
        if let Some(witness) = facts.witness.as_ref().filter(|_| target.cluster.is_some()) {
            result.witness = Some(witness.address.clone());
        }
        // An address that only serves its own machine cannot be checked from another one.
        let is_reachable = |served: &&String| node_here(target, endpoint).is_some() || !is_on_loopback(served);
        if let Some(served) = facts.etcd.as_ref().filter(is_reachable) {
            result.findings.push(etcd_port(&status.name, served, identity).await);
        }
        // Only problems of the port and of limits are listed here; `status` shows all.
        for problem in &facts.problems {
            let check = match problem.code {
                Code::EtcdUnavailable | Code::EtcdClientFailed | Code::HistoryUncompacted | Code::ClientLimit => ETCD,
                Code::OpenFiles => OPEN_FILES,
                Code::MemoryShort => MEMORY,
                Code::InodesShort => INODES,
                Code::WitnessUnusable => WITNESS,
                _ => continue,
            };
            let fix = &problem.fix;
            result.findings.push(Finding::wrong(check, &*problem.message, fix));
        }
    }
    Ok(())
}

/// The finding for a node that does not answer. Stopped nodes on this machine have one already.
fn silent(target: &Target, endpoint: &Endpoint) -> Option<Finding> {
    let found = silent_finding(&endpoint.name, &endpoint.address);
    match node_here(target, endpoint) {
        None => Some(Finding::unknown("nodes", found, "start it, or allow UDP traffic to it from the other nodes")),
        Some(node) => selection::is_node_running(&node)
            .then(|| Finding::unknown("nodes", format!("{found}, so its version was not checked"), raftctl("status"))),
    }
}

/// The node at this endpoint, if it is on this machine.
fn node_here(target: &Target, endpoint: &Endpoint) -> Option<LocalNode> {
    target.cluster.iter().flat_map(selection::readable_nodes).find(|node| node.name == endpoint.name)
}

fn is_on_loopback(served: &str) -> bool {
    let place = served.strip_prefix("https://").unwrap_or(served);
    place.parse::<SocketAddr>().is_ok_and(|address| address.ip().is_loopback())
}

/// Checks whether programs written for etcd can reach the node, as this client can.
async fn etcd_port(name: &str, served: &str, identity: &Identity) -> Finding {
    let Err(error) = raftctl_etcd::reach(served, identity, TIMEOUT).await else {
        return Finding::good(ETCD, format!("{name} serves the etcd API at {served}"));
    };
    let is_node = matches!(identity.subject(), Subject::Node { .. });
    let fix: Advice = match error {
        // The handshake has shown that this is a node of the cluster, and it serves only clients.
        raftctl_etcd::Unreachable::Answer if is_node && served.starts_with("https://") => {
            return Finding::good(
                ETCD,
                format!("{name} accepts TLS at {served}; a node's identity can send no request"),
            );
        }
        raftctl_etcd::Unreachable::Certificate(_) => (
            "`",
            raftctl("cert show"),
            "` lists the certificates; a node at a new address gets a new one when it restarts",
        )
            .into(),
        _ => "check the firewall for TCP, and the log of the node".into(),
    };
    Finding::wrong(ETCD, format!("etcd clients cannot reach {name} at {served}: {error}"), fix)
}

/// The time of one request over an existing connection.
async fn round_trip(client: &mut Client, endpoint: &Endpoint) -> Option<Duration> {
    let began = Instant::now();
    client.call(RequestBody::Status, Aim::Node(endpoint.id), TIMEOUT).await.ok().map(|_| began.elapsed())
}

/// Another build of the same version is no fault: a client on another platform always has one.
fn version(name: &str, build: Build<'_>, own: Build<'_>) -> Finding {
    const CHECK: &str = "version";
    if build.is_known_to_be(own) {
        return Finding::good(CHECK, format!("{name} runs {build}, the same as this command"));
    }
    let found = format!("{name} runs {build}, and this command is {own}");
    if build.version != own.version {
        return Finding::wrong(CHECK, found, format!("install the same version on both, then restart {name}"));
    }
    Finding::unknown(CHECK, found, format!("if they should be the same build, install it on both, then restart {name}"))
}

/// A running node has its port; for a stopped one the port must be free.
fn port(node: &LocalNode) -> Finding {
    const CHECK: &str = "port";
    let name = &node.name;
    let file = match NodeFile::read(&node.directory) {
        Ok(file) => file,
        Err(error) => {
            return Finding::wrong(CHECK, error.to_string(), ("run ", raftctl("inspect"), " on that directory"));
        }
    };
    let listen = &file.listen;
    if selection::is_node_running(node) {
        return Finding::good(CHECK, format!("{name} listens on {listen}"));
    }
    match listen.parse::<SocketAddr>().map(UdpSocket::bind) {
        Ok(Ok(_)) => Finding::good(CHECK, format!("{name} is down, and its address {listen} is free")),
        Ok(Err(error)) => Finding::wrong(
            CHECK,
            format!("{name} is down and cannot listen on {listen}: {error}"),
            (
                "stop the process that uses the port (`ss -lunp`), or run `",
                raftctl("node").with(format_args!("--data-dir {} --listen …", quoted_path(&node.directory))),
                "`",
            ),
        ),
        Err(error) => Finding::wrong(CHECK, format!("{listen}: {error}"), raftctl("node").with("--listen IP:PORT")),
    }
}

fn certificate(whose: &str, directory: &std::path::Path) -> Finding {
    const CHECK: &str = "certificate";
    const SECONDS_PER_DAY: i64 = 86_400;
    match Identity::load(directory) {
        Ok(identity) => {
            let expires = identity.expires();
            let now_s = jiff::Timestamp::now().as_second();
            let days = (expires.as_second() - now_s).div_euclid(SECONDS_PER_DAY);
            let found = format!("the certificate of {whose} is valid until {expires}");
            match days {
                0.. if !identity.facts().expiry(whose, now_s).is_problem(now_s) => Finding::good(CHECK, found),
                0.. => Finding::wrong(
                    CHECK,
                    format!("{found}: {}", counted(days, "day")),
                    raftctl("explain").with(Code::CertificateExpiring),
                ),
                _ => Finding::wrong(
                    CHECK,
                    format!("the certificate of {whose} expired at {expires}"),
                    raftctl("explain").with(Code::CertificateExpiring),
                ),
            }
        }
        Err(error) => Finding::wrong(
            CHECK,
            format!("the certificate of {whose}: {error}"),
            raftctl("explain").with(Code::InvalidIdentity),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::super::State;
    use super::*;

    #[test]
    fn only_a_known_build_is_the_same() {
        let of = |version, id| Build { version, id };
        let state = |node, own| version("n1", node, own).state;
        assert_eq!(state(of("0.2.0", Some("a")), of("0.2.0", Some("a"))), State::Good);
        assert_eq!(state(of("0.2.0", Some("b")), of("0.2.0", Some("a"))), State::Unknown);
        assert_eq!(state(of("0.2.0", None), of("0.2.0", None)), State::Unknown);
        assert_eq!(state(of("0.1.0", None), of("0.2.0", Some("a"))), State::Wrong);
    }
}
