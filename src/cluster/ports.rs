//! Checks before the first step of a change whether all ports that the change needs are free. If a later step found a
//! taken port, the cluster would be left half changed.

use std::io;
use std::net::{SocketAddr, TcpListener, UdpSocket};

use raftctl_storage::layout::EtcdAddress;

use super::order::NodeUpdate;
use super::plan::Observed;
use super::spec::{NodeConfig, is_same_port};
use super::steps::{JoiningNode, Step, Steps};

/// An address that a node cannot use. Nothing was changed.
#[derive(Debug, thiserror::Error)]
pub enum PortError {
    #[error("{one} and {other} cannot both use {address}")]
    Shared { one: String, other: String, address: SocketAddr },
    /// `key`: the key with this address in the cluster file.
    #[error("{node} cannot use {address}")]
    Taken { node: String, key: String, address: SocketAddr, source: io::Error },
}

/// Checks that every fixed port is free, except the ports that nodes of this cluster use now.
///
/// # Errors
/// The first port that is taken.
pub fn check(observed: &Observed, steps: &Steps) -> Result<(), PortError> {
    if let Some((one, other, address)) = &steps.clash {
        return Err(PortError::Shared { one: one.clone(), other: other.clone(), address: *address });
    }
    for step in &steps.changes {
        match step {
            Step::Join(JoiningNode { name, config, .. }) => check_node(observed, steps, name, config)?,
            Step::Restart(updates) => {
                updates
                    .iter()
                    .try_for_each(|NodeUpdate { name, config, .. }| check_node(observed, steps, name, config))?;
            }
            _ => {}
        }
    }
    Ok(())
}

fn check_node(observed: &Observed, steps: &Steps, node: &str, config: &NodeConfig) -> Result<(), PortError> {
    let etcd = |config: &NodeConfig| config.etcd.map(EtcdAddress::socket);
    // Peers are reached over UDP, and services over TCP.
    let services = [
        (format!("nodes.{node}.listen"), true, config.listen),
        ("http".to_owned(), false, config.http),
        ("etcd".to_owned(), false, etcd(config)),
    ];
    for (key, is_udp, wanted) in services {
        // A port that a node of the cluster has now is free once that node has stopped.
        let held = |config: &NodeConfig| if is_udp { [config.listen, None] } else { [config.http, etcd(config)] };
        let is_new = |address: &SocketAddr| {
            let present = observed.nodes().map(|(_, node)| &node.config);
            address.port() != 0 && !present.flat_map(held).flatten().any(|one| is_same_port(one, *address))
        };
        let Some(address) = wanted.filter(is_new) else { continue };
        let bound = if is_udp { UdpSocket::bind(address).map(drop) } else { TcpListener::bind(address).map(drop) };
        match bound {
            Ok(()) => {}
            // This address is not one of this machine. The node may run on another machine, which the incomplete list
            // of members does not show.
            Err(error) if !steps.is_complete && error.kind() == io::ErrorKind::AddrNotAvailable => {}
            Err(source) => return Err(PortError::Taken { node: node.to_owned(), key, address, source }),
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inventory::Placement;
    use crate::plan::site::{Node, Route, Site, SiteState};
    use crate::spec::parse;

    #[test]
    fn a_node_may_use_its_present_ports_for_other_services() {
        let bound = || TcpListener::bind("127.0.0.1:0").unwrap();
        let (one, other, stranger) = (bound(), bound(), bound());
        let port = |held: &TcpListener| held.local_addr().unwrap().port();
        let spec = |http: &str, etcd: &str| {
            parse("file", &format!("cluster: demo\nnodes: 1\nhttp: {http}\netcd: {etcd}"), None, &[]).unwrap()
        };
        let (http, etcd) = (format!("127.0.0.1:{}", port(&one)), format!("127.0.0.1:{}", port(&other)));
        let node = Node::without_service("n1", raftctl_raft::NodeId(1), spec(&http, &etcd).nodes[0].own.clone(), true);
        let sites = vec![Site::without_service(Route::here("n1"), SiteState::Member(node))];
        let observed = Observed { sites, ..Observed::new("demo", Placement::Local) };
        let checked = |http: &str, etcd: &str| {
            let config = spec(http, etcd).nodes[0].own.clone();
            let mut steps = Steps::default();
            steps.changes = vec![Step::Restart(vec![NodeUpdate { name: "n1".to_owned(), config, is_running: true }])];
            check(&observed, &steps)
        };
        checked(&http, &format!("0.0.0.0:{}", port(&other))).expect("the node opens its port to other machines");
        checked(&etcd, &http).expect("the node swaps its ports");
        let taken = checked(&http, &format!("0.0.0.0:{}", port(&stranger)));
        assert!(matches!(taken, Err(PortError::Taken { .. })), "{taken:?}");
    }
}
