//! Resolves and checks the addresses of nodes on hosts. Every command that reads a cluster file gets them from here.
//!
//! By default, a node listens at the address at which SSH has reached its host. That is the host's own view, so behind
//! NAT it is a private address. `readiness` has the probes that show whether the other hosts reach it.

use core::net::{IpAddr, SocketAddr};

use raftctl_net::host_names::is_loopback;
use raftctl_transport::identity::host_of;

use super::differences::{Cost, Difference};
use super::finding::{Question, Refusal};
use super::observed::Observed;
use super::order::NodeUpdate;
use super::site::{Route, Site};
use crate::host_record::AppliedFiles;
use crate::record::FlatSettings;
use crate::spec::{ANY_PORT, NodeConfig, NodeSpec, Spec, certificate_host, port_in};

/// The port of a node on a host whose file names none.
pub const PORT_DEFAULT: u16 = 7101;

/// The port at which a node on a host listens.
pub fn port(config: &NodeConfig) -> u16 {
    let advertised = config.advertise.as_deref().and_then(port_in);
    config.listen.map(|listen| listen.port()).filter(|port| *port != 0).or(advertised).unwrap_or(PORT_DEFAULT)
}

/// The host in an SSH destination: `db1` of `ssh://ops@db1:2222`.
pub fn host_name(destination: &str) -> &str {
    let uri = destination.strip_prefix("ssh://").map(|rest| rest.trim_end_matches('/'));
    let host = uri.unwrap_or(destination).rsplit('@').next().unwrap_or_default();
    match host.strip_prefix('[') {
        Some(bracketed) => bracketed.split(']').next().unwrap_or_default(),
        None if uri.is_some() => host.split(':').next().unwrap_or_default(),
        None => host,
    }
}

/// The name or the IP address at which others reach the host of a node, as far as the file alone tells. An IPv6 address
/// has brackets. None for a node on this machine.
pub fn host_in_file(node: &NodeSpec) -> Option<String> {
    let destination = &node.host.as_ref()?.destination;
    if let Some((host, _)) = node.own.advertise.as_deref().and_then(|address| address.rsplit_once(':')) {
        return Some(host.to_owned());
    }
    let listen = node.own.listen.map(|listen| listen.ip()).filter(|ip| !ip.is_unspecified());
    let host = listen.map_or_else(|| host_name(destination).to_owned(), |ip| ip.to_string());
    Some(if host.contains(':') { format!("[{host}]") } else { host })
}

/// The settings of a new node on this site.
pub(super) fn resolve(site: &Site, wanted: &NodeConfig) -> Result<NodeConfig, Refusal> {
    let listen = Some(listen_address(site, wanted)?);
    Ok(with_host_name(&site.route, NodeConfig { listen, ..wanted.clone() }))
}

fn listen_address(site: &Site, wanted: &NodeConfig) -> Result<SocketAddr, Refusal> {
    let ip = wanted.listen.map(|listen| listen.ip()).or_else(|| reached_at(site));
    Ok(SocketAddr::new(ip.ok_or_else(|| Refusal::NoAddress(site.route.clone()))?, port(wanted)))
}

/// An address on loopback, as through a tunnel, is of no use to other hosts.
fn reached_at(site: &Site) -> Option<IpAddr> {
    site.host.reached_at.map(|ip| ip.to_canonical()).filter(|ip| !ip.is_loopback())
}

/// The name that a certificate gets besides `etcd_name`, because applications know a machine by its name in the file.
pub(super) fn default_etcd_name(route: &Route) -> Option<String> {
    certificate_host(host_name(&route.destination))
}

pub(super) fn with_host_name(route: &Route, mut config: NodeConfig) -> NodeConfig {
    if config.etcd.is_some_and(|etcd| !etcd.socket().ip().is_loopback()) {
        let missing = default_etcd_name(route).filter(|name| !config.etcd_names.contains(name));
        config.etcd_names.extend(missing);
    }
    config
}

fn key_of(node: &NodeSpec) -> String {
    format!("nodes.{}.listen", node.name)
}

/// Gives a listen address to each node that has to move, although its file names none. That counts as an edit then.
pub(super) fn follow_moves(hosts: &Observed, files: &AppliedFiles, spec: &mut Spec) -> Result<(), Refusal> {
    let earlier = || files.unfinished.iter().chain([&files.applied]);
    for node in spec.nodes.iter_mut().filter(|node| node.own.listen.is_none()) {
        let (site, key) = (hosts.site(&node.name)?, key_of(node));
        if earlier().any(|file| file.get(&key).is_some_and(|listen| listen != ANY_PORT)) {
            node.own.listen = Some(listen_address(site, &node.own)?);
            continue;
        }
        let Some(present) = site.node().and_then(|node| node.config.listen) else { continue };
        let advertised = |file: &FlatSettings| port_in(file.get(&format!("nodes.{}.advertise", node.name))?);
        let is_port_deleted =
            node.own.advertise.is_none() && earlier().any(|file| advertised(file) == Some(present.port()));
        let ip = if is_gone(site, present.ip()) { listen_address(site, &node.own)?.ip() } else { present.ip() };
        let next = SocketAddr::new(ip, if is_port_deleted { PORT_DEFAULT } else { present.port() });
        node.own.listen = Some(next).filter(|next| *next != present);
    }
    Ok(())
}

/// Asks about each node whose address is gone. That may be the address of a VPN, and the new one a public address.
pub(super) fn moves(hosts: &Observed, spec: &Spec) -> Vec<Question> {
    let question = |node: &NodeSpec| {
        let site = hosts.site(&node.name).ok().filter(|_| node.own.listen.is_none())?;
        let (from, to) = (site.node()?.config.listen?.ip(), reached_at(site)?);
        is_gone(site, from).then(|| Question::Move { route: site.route.clone(), from, to })
    };
    spec.nodes.iter().filter_map(question).collect()
}

/// Whether a running node is out of its peers' reach until it gets this update.
pub(super) fn is_cut_off_until(hosts: &Observed, update: &NodeUpdate) -> bool {
    let Some(site) = hosts.site(&update.name).ok().filter(|_| update.is_running) else { return false };
    // A host cannot tell whether a name or an address behind NAT still leads to it, but the cluster shows that.
    let is_unheard = hosts.leader.is_err() || !hosts.keeping_up.is_empty() && !hosts.keeping_up.contains(&update.name);
    let moves = site.node().is_some_and(|node| node.config.advertised() != update.config.advertised());
    moves && is_unheard || has_lost_address(site, &update.config)
}

/// Whether the settings `next` replace an address that the host no longer has.
fn has_lost_address(site: &Site, next: &NodeConfig) -> bool {
    let Some(config) = site.node().map(|node| &node.config) else { return false };
    let has_moved = |old: Option<SocketAddr>, new: Option<SocketAddr>| {
        old.zip(new).is_some_and(|(old, new)| is_gone(site, old.ip()) && !is_gone(site, new.ip()))
    };
    has_moved(config.listen, next.listen) || has_moved(literal(config), literal(next))
}

/// Whether the host no longer has this address, as after a new DHCP lease.
fn is_gone(site: &Site, ip: IpAddr) -> bool {
    let addresses = &site.host.addresses;
    !ip.is_unspecified() && !ip.is_loopback() && !addresses.is_empty() && !addresses.contains(&ip)
}

/// Puts the real addresses into the differences, and adds the ports that no file has asked for.
pub(super) fn complete(hosts: &Observed, spec: &Spec, differences: &mut Vec<Difference>) {
    for node in &spec.nodes {
        let Some(listen) = hosts.site(&node.name).ok().and_then(|site| site.node()?.config.listen) else { continue };
        let (key, was) = (key_of(node), Some(listen.to_string()));
        if let Some(difference) = differences.iter_mut().find(|difference| difference.key == key) {
            difference.was = was;
        } else if node.own.listen.is_none() && node.own.advertise.is_none() && listen.port() != PORT_DEFAULT {
            let (is, nodes) = (Some(format!("port {PORT_DEFAULT}")), vec![node.name.clone()]);
            differences.push(Difference {
                key,
                was,
                is,
                edited: false,
                cost: Cost::Nothing,
                nodes,
                variables: Vec::new(),
            });
        }
    }
}

/// The address at which others connect, unless it is a name.
fn literal(config: &NodeConfig) -> Option<SocketAddr> {
    config.advertised()?.parse().ok()
}

/// Why other machines cannot reach a service of a node, such as its metrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unreachable {
    OnLoopback,
    /// The node is known by an IPv6 address, and the service listens on `0.0.0.0`.
    OnlyIpv4,
}

/// The `host:port` at which others reach a service that listens at `service`, on a node that they reach at `advertised`.
///
/// # Errors
/// There is no such address.
pub fn service_address(service: SocketAddr, advertised: &str) -> Result<String, Unreachable> {
    let host = host_of(advertised);
    let is_ipv6 = host.contains(':');
    match service.ip() {
        ip if ip.is_loopback() && !is_loopback(host) => Err(Unreachable::OnLoopback),
        ip if !ip.is_unspecified() => Ok(service.to_string()),
        IpAddr::V4(_) if is_ipv6 => Err(Unreachable::OnlyIpv4),
        _ if is_ipv6 => Ok(format!("[{host}]:{}", service.port())),
        _ => Ok(format!("{host}:{}", service.port())),
    }
}

/// Whether clients would be sent to an IPv6 address, while the etcd port listens only on IPv4.
pub(super) fn is_etcd_unreachable(config: &NodeConfig) -> bool {
    let (Some(etcd), Some(advertised)) = (config.etcd, config.advertised()) else { return false };
    service_address(etcd.socket(), &advertised) == Err(Unreachable::OnlyIpv4)
}

/// The key whose loopback address keeps a node from working with nodes on other machines.
pub(crate) fn key_on_loopback(config: &NodeConfig) -> Option<&'static str> {
    if config.listen.is_some_and(|listen| listen.ip().is_loopback()) {
        return Some("listen");
    }
    config.advertise.as_deref().is_some_and(|address| is_loopback(host_of(address))).then_some("advertise")
}

/// Whether this `host:port` is known to lead to one of the hosts that have answered. A name may lead anywhere.
pub fn is_on_answering_host(hosts: &Observed, address: &str) -> bool {
    let Ok(address) = address.parse::<SocketAddr>() else { return false };
    hosts.answering().any(|site| site.host.addresses.contains(&address.ip()))
}

/// A node sends from its listen address, so it reaches only that family. One on `[::]` reaches both.
pub(super) fn mixed_families(nodes: &[(&Route, &NodeConfig)]) -> Option<Refusal> {
    let pairs = nodes.iter().flat_map(|from| nodes.iter().map(move |to| (from, to)));
    pairs.filter(|(from, to)| from.0 != to.0).find_map(|((from, sender), (to, receiver))| {
        let source = sender.listen.filter(|listen| listen.is_ipv4() || !listen.ip().is_unspecified())?;
        let target = literal(receiver).filter(|target| target.is_ipv4() != source.is_ipv4())?;
        let mut pair = [((*from).clone(), source), ((*to).clone(), target)];
        pair.sort_by_key(|(_, address)| address.is_ipv6());
        Some(Refusal::MixedFamilies(Box::new(pair)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(listen: &str, advertise: Option<&str>) -> NodeConfig {
        NodeConfig { listen: listen.parse().ok(), advertise: advertise.map(str::to_owned), ..NodeConfig::default() }
    }

    #[test]
    fn each_form_of_a_destination_has_its_host() {
        for destination in ["db1", "ops@db1", "ssh://ops@db1:2222", "ssh://db1/", "a@b@db1"] {
            assert_eq!(host_name(destination), "db1");
        }
        for destination in ["fd00::1", "ops@fd00::1", "ssh://ops@[fd00::1]:22"] {
            assert_eq!(host_name(destination), "fd00::1");
        }
    }

    #[test]
    fn a_file_alone_tells_where_its_nodes_are() {
        let nodes = "[{name: a, host: ops@db1}, {name: b, host: db2, listen: '[fd00::2]:7101'}, \
                     {name: c, host: db3, listen: '0.0.0.0:7101', advertise: 'nat:7103'}]";
        let spec = crate::spec::parse("test", &format!("cluster: prod\nnodes: {nodes}"), None, &[]).unwrap();
        assert_eq!(spec.nodes.iter().filter_map(host_in_file).collect::<Vec<_>>(), ["db1", "[fd00::2]", "nat"]);
    }

    #[test]
    fn only_nodes_that_cannot_send_to_each_other_have_mixed_families() {
        let (n1, n2) = (Route::here("n1"), Route::here("n2"));
        let are_mixed =
            |first: NodeConfig, second: NodeConfig| mixed_families(&[(&n1, &first), (&n2, &second)]).is_some();
        assert!(are_mixed(at("10.0.0.1:1", None), at("[fd00::2]:1", None)));
        assert!(are_mixed(at("0.0.0.0:1", Some("n1:1")), at("[::]:1", Some("[fd00::2]:1"))));
        assert!(!are_mixed(at("[::]:1", Some("10.0.0.1:1")), at("[::]:1", Some("[fd00::2]:1"))));
        assert!(!are_mixed(at("10.0.0.1:1", Some("192.0.2.1:1")), at("10.0.0.2:1", None)));
    }

    #[test]
    fn a_service_has_the_address_at_which_another_machine_reaches_it() {
        for (service, advertised, expected) in [
            ("127.0.0.1:7180", "127.0.0.1:7101", Ok("127.0.0.1:7180")),
            ("127.0.0.1:7180", "localhost:7101", Ok("127.0.0.1:7180")),
            ("[::1]:7180", "[::1]:7101", Ok("[::1]:7180")),
            ("10.0.0.7:9100", "n1.example:7101", Ok("10.0.0.7:9100")),
            ("10.0.0.7:9100", "[fd00::7]:7101", Ok("10.0.0.7:9100")),
            ("0.0.0.0:7180", "n1.example:7101", Ok("n1.example:7180")),
            ("[::]:7180", "[fd00::7]:7101", Ok("[fd00::7]:7180")),
            ("[::]:7180", "10.0.0.7:7101", Ok("10.0.0.7:7180")),
            ("127.0.0.1:7180", "10.0.0.7:7101", Err(Unreachable::OnLoopback)),
            ("0.0.0.0:7180", "[fd00::7]:7101", Err(Unreachable::OnlyIpv4)),
        ] {
            let found = service_address(service.parse().unwrap(), advertised);
            assert_eq!(found, expected.map(str::to_owned), "{service} {advertised}");
        }
    }

    #[test]
    fn nodes_on_several_hosts_cannot_use_loopback() {
        let parse = |nodes: &str| crate::spec::parse("test", &format!("cluster: prod\nnodes: [{nodes}]"), None, &[]);
        for addresses in ["listen: '127.0.0.1:7101'", "listen: '[::1]:7101'", "advertise: 'localhost:7101'"] {
            let node = format!("{{name: a, host: h1, {addresses}}}");
            parse(&node).expect("a single node needs no other machine");
            let error = parse(&format!("{node}, {{name: b, host: h2}}")).unwrap_err();
            assert!(error.to_string().contains("loopback"), "{error}");
        }
    }
}
