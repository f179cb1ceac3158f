//! Transports on loopback, for the tests of this crate and of those that connect to nodes.

use core::time::Duration;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use raftctl_raft::{ClusterId, Lineage, NodeId, StorageId};
use rustls::Connection;
use tokio::sync::mpsc;

use crate::endpoint::{accepting, native_client_tls, tls_of_client};
use crate::identity::{Authority, CertificateFacts, ClientRole, ClientRules, Identity, any_server_name};
use crate::shown_chain::Audience;
use crate::{Callers, Limits, Membership, PeerAddress, TcpPort, Transport, TransportSetup};

pub(crate) const CLUSTER: ClusterId = ClusterId(0xc1);

pub(crate) fn authority() -> Authority {
    Authority::create("demo", CLUSTER).expect("an authority can be made")
}

pub(crate) fn first_start(id: u64) -> Lineage {
    Lineage { ids: vec![storage(id)], ..Lineage::default() }
}

pub(crate) fn storage(id: u64) -> StorageId {
    StorageId(0x1000 + u128::from(id))
}

pub(crate) fn node_identity(authority: &Authority, id: u64) -> Identity {
    authority.issue_node(NodeId(id), &["127.0.0.1".to_owned()]).expect("a node can be issued")
}

pub(crate) fn client(authority: &Authority, name: &str) -> Identity {
    authority.issue_client(ClientRole::Client, name).expect("a client can be issued")
}

pub(crate) fn loopback(port: u16) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, port).into()
}

/// A configuration with these members, after ids up to 8 were assigned.
pub(crate) fn members(peers: Vec<PeerAddress>) -> Membership {
    Membership { peers, next_id: NodeId(9), entry_version: 1 }
}

pub(crate) fn setup(authority: &Authority, id: u64, listen: SocketAddr, peers: Vec<PeerAddress>) -> TransportSetup {
    TransportSetup {
        identity: node_identity(authority, id),
        listen,
        local: NodeId(id),
        cluster: CLUSTER,
        storage: storage(id),
        lineage: first_start(id),
        members: members(peers),
        advertised: format!("127.0.0.{id}:1"),
        speaks: 7,
        client_url: format!("http://127.0.0.{id}:2379"),
        dials_immediately: false,
        election_timeout: Duration::from_millis(500),
        max_value_size: 1 << 20,
        limits: Limits::default(),
    }
}

/// For the tests of other modules: node 2 without an event loop, and the identity of a client.
pub fn node_and_client(port: &TcpPort) -> (Transport, Identity) {
    let authority = authority();
    let started =
        Transport::start(setup(&authority, 2, loopback(0), Vec::new()), port, Default::default(), mpsc::channel(1).0);
    (started.expect("a loopback port is free"), client(&authority, "test"))
}

/// The same with nodes 1 and 2, which do not know each other.
pub fn unconnected_nodes_and_client() -> ([Transport; 2], Identity) {
    let authority = authority();
    let start = |id| {
        Transport::start(
            setup(&authority, id, loopback(0), Vec::new()),
            &TcpPort::Own,
            Default::default(),
            mpsc::channel(1).0,
        )
    };
    ([1, 2].map(|id| start(id).expect("a loopback port is free")), client(&authority, "test"))
}

/// Who calls a node in `handshake`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Caller {
    Node,
    Client,
    /// Any program on the etcd port, which only has `ca.pem`.
    Program,
}

/// A TLS handshake in memory with a node on loopback. Returns the certificate that the node has shown.
///
/// # Errors
/// One side refuses the other.
pub fn handshake(
    (kind, caller): (Caller, &Identity),
    node: &Identity,
    rules: &ClientRules,
) -> Result<CertificateFacts, Box<dyn core::error::Error>> {
    let (calling, name, audience) = match kind {
        Caller::Program => (tls_of_client(caller)?, Ipv4Addr::LOCALHOST.to_string(), Audience::Others),
        _ => (native_client_tls(caller, true)?, any_server_name(caller.cluster()), Audience::Raftctl),
    };
    let answering = accepting(node, audience, &[], Callers { other_cas: rules.other_cas(), ..Callers::default() })?;
    let mut client = Connection::from(rustls::ClientConnection::new(Arc::new(calling), name.try_into()?)?);
    let mut server = Connection::from(rustls::ServerConnection::new(Arc::new(answering))?);
    while client.is_handshaking() || server.is_handshaking() {
        transfer(&mut client, &mut server)?;
        transfer(&mut server, &mut client)?;
    }
    let shown = CertificateFacts::of(&client.peer_certificates().unwrap_or_default()[0])?;
    if kind == Caller::Client && !caller.follow(&shown) {
        return Err("its cluster has been replaced".into());
    }
    Ok(shown)
}

fn transfer(from: &mut Connection, to: &mut Connection) -> Result<(), Box<dyn core::error::Error>> {
    let mut bytes = Vec::new();
    while from.wants_write() {
        from.write_tls(&mut bytes)?;
    }
    let mut rest = &bytes[..];
    while !rest.is_empty() {
        to.read_tls(&mut rest)?;
        to.process_new_packets()?;
    }
    Ok(())
}
