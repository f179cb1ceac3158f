//! The address of a node on a host whose file has no `listen`. A local node would take any free port.

use std::net::SocketAddr;

use crate::Context;
use crate::base::failure::Failure;
use crate::cluster::differences::{Cost, Difference};
use crate::cluster::record::FlatSettings;
use crate::cluster::spec::{ANY_PORT, NodeConfig, NodeSpec, Spec, port_in};
use crate::cluster::steps::Description;
use crate::hosts::fleet::{Fleet, Machine};

/// The UDP port of a node whose file names none.
pub(super) const PORT_DEFAULT: u16 = 7101;

/// The settings of a new node on this machine. By default, it listens at the address at which SSH has reached the host.
///
/// # Errors
/// That address is of no use to other hosts.
pub(super) fn with_address(machine: &Machine, wanted: &NodeConfig) -> Result<NodeConfig, Failure> {
    let reached = machine.session.address.map(|ip| ip.to_canonical()).filter(|ip| !ip.is_loopback());
    let ip = wanted.listen.map(|listen| listen.ip()).or(reached).ok_or_else(|| {
        Failure::new("E0241", format!("cannot tell the address of {}", machine.session.name))
            .cause("SSH reaches it through a tunnel or on loopback")
            .fix(format!(
                "set `listen: ADDRESS:{PORT_DEFAULT}` for this node, with an address that the others can reach"
            ))
    })?;
    let advertised = wanted.advertise.as_deref().and_then(port_in);
    let port = wanted.listen.map(|listen| listen.port()).filter(|port| *port != 0).or(advertised);
    Ok(NodeConfig { listen: Some(SocketAddr::new(ip, port.unwrap_or(PORT_DEFAULT))), ..wanted.clone() })
}

fn key_of(node: &NodeSpec) -> String {
    format!("nodes.{}.listen", node.name)
}

fn present(fleet: &Fleet, node: &NodeSpec) -> Option<SocketAddr> {
    fleet.machine(&node.name).ok()?.node()?.0.config.listen
}

/// Gives the default address to each node from whose entry `listen` was deleted, and the default port to one that had its
/// port from a deleted `advertise`.
pub(super) fn with_deleted(fleet: &Fleet, description: &Description) -> Result<Description, Failure> {
    let (mut description, files) = (description.clone(), fleet.files());
    for node in description.spec.nodes.iter_mut().filter(|node| node.own.listen.is_none()) {
        let has_it = |file: &FlatSettings| file.get(&key_of(node)).is_some_and(|listen| listen != ANY_PORT);
        let earlier = || files.unfinished.iter().chain([&files.applied]);
        let advertised = |file: &FlatSettings| port_in(file.get(&format!("nodes.{}.advertise", node.name))?);
        let is_derived = |listen: &SocketAddr| earlier().any(|file| advertised(file) == Some(listen.port()));
        if earlier().any(has_it) {
            node.own = with_address(fleet.machine(&node.name)?, &node.own)?;
        } else if let Some(listen) = present(fleet, node).filter(is_derived).filter(|_| node.own.advertise.is_none()) {
            node.own.listen = Some(SocketAddr::new(listen.ip(), PORT_DEFAULT));
        }
    }
    Ok(description)
}

/// Puts the real addresses into the differences, and adds the ports that no file has asked for.
pub(super) fn complete(fleet: &Fleet, spec: &Spec, differences: &mut Vec<Difference>) {
    for node in &spec.nodes {
        let Some(listen) = present(fleet, node) else { continue };
        let (key, was) = (key_of(node), Some(listen.to_string()));
        if let Some(one) = differences.iter_mut().find(|one| one.key == key) {
            one.was = was;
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

/// Names the nodes that `--fresh` creates at another address than that of their predecessors.
pub(super) fn warn_of_moves(context: &Context, fleet: &Fleet, spec: &Spec) -> Result<(), Failure> {
    for node in &spec.nodes {
        let next = with_address(fleet.machine(&node.name)?, &node.own)?.listen;
        if let Some((old, new)) = present(fleet, node).zip(next).filter(|(old, new)| old != new) {
            context.printer.alert(format_args!("{} will listen at {new}, not at {old}; `listen` sets that", node.name));
        }
    }
    Ok(())
}
