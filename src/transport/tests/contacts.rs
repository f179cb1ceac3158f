//! Peers that have moved from their configured addresses, and firewalls that refuse packets between nodes.

use raftctl_kv::codec::contacts::Contact;

use super::*;

/// An address without a listener.
fn free() -> SocketAddr {
    UdpSocket::bind(loopback(0)).and_then(|socket| socket.local_addr()).expect("a loopback port is free")
}

/// A node that advertises its real address, and looks for others at these addresses.
async fn moved(authority: &Authority, id: u64, others: &[(u64, SocketAddr)]) -> Node {
    let listen = free();
    let peers = || others.iter().map(|(id, address)| peer(*id, *address)).collect();
    Node::restart(|| {
        let setup = setup(authority, id, listen, peers());
        TransportSetup { advertised: listen.to_string(), dials_immediately: true, ..setup }
    })
    .await
}

#[tokio::test]
async fn two_peers_that_have_both_moved_find_each_other_through_a_third_one() {
    let authority = authority();
    let nowhere = loopback(1);
    let one = moved(&authority, 1, &[(2, nowhere), (3, nowhere)]).await;
    let mut two = moved(&authority, 2, &[(1, one.address()), (3, nowhere)]).await;
    let mut three = moved(&authority, 3, &[(1, one.address()), (2, nowhere)]).await;
    two.wait_up(3).await;
    three.wait_up(2).await;
}

#[tokio::test]
async fn a_peer_is_also_dialled_at_another_address_that_was_hinted() {
    let authority = authority();
    let nowhere = loopback(1);
    let mut one = moved(&authority, 1, &[(2, nowhere)]).await;
    let mut two = moved(&authority, 2, &[(1, nowhere)]).await;
    one.transport.hint(NodeId(2), &loopback(2).to_string());
    one.transport.hint(NodeId(2), &two.address().to_string());
    one.transport.hint(NodeId(2), &loopback(3).to_string());
    one.wait_up(2).await;
    two.wait_up(1).await;
}

#[tokio::test]
async fn peers_report_to_a_node_that_its_advertised_address_does_not_answer() {
    let authority = authority();
    let mut one = moved(&authority, 1, &[(2, loopback(1))]).await;
    // The advertised address has no listener.
    let two = setup(&authority, 2, loopback(0), vec![peer(1, one.address())]);
    let mut two = Node::start(TransportSetup { dials_immediately: true, ..two });
    one.wait_up(2).await;
    let address = "127.0.0.2:1".to_owned();
    let contact = Contact { id: NodeId(2), address, answers: Some(false), ..Contact::default() };
    let reported = async {
        // Its packets still arrive, so it is not down.
        loop {
            two.transport.send(heartbeat(2, 1));
            let contacts = two.transport.take_contacts().unwrap_or_default();
            if contacts.get(&NodeId(1)).is_some_and(|by_one| by_one.contains(&contact)) {
                return contacts;
            }
            let _ = timeout(Duration::from_millis(20), two.events.recv()).await;
        }
    };
    let contacts = timeout(TIMEOUT, reported).await.expect("the peer reports it");
    let one_answers = |contact: &Contact| contact.id == NodeId(1) && contact.answers == Some(true);
    assert!(contacts[&NodeId(2)].iter().any(one_answers), "it was dialled where it is: {contacts:?}");
}

/// Starts a relay in front of the node at `to`, and returns the relay's address. The relay acts like a firewall that
/// rejects unknown connections: it passes only packets between its client and the node's own socket. If the node sends
/// a packet to it from another socket, the kernel answers that nothing listens.
async fn refusing_way(to: SocketAddr) -> SocketAddr {
    let bind = async || tokio::net::UdpSocket::bind(loopback(0)).await.expect("a loopback port is free");
    let (inner, outer) = (bind().await, bind().await);
    // A connected socket receives only from its peer. The kernel refuses packets of all other senders.
    outer.connect(to).await.expect("loopback can be reached");
    let address = inner.local_addr().expect("it has an address");
    tokio::spawn(async move {
        let (mut out, mut back) = (vec![0; 65_535], vec![0; 65_535]);
        let mut from = None;
        loop {
            // Errors are ignored: the receiver may have ended.
            tokio::select! {
                Ok((bytes, sender)) = inner.recv_from(&mut out) => {
                    from = Some(sender);
                    let _ = outer.send(&out[..bytes]).await;
                }
                Ok(bytes) = outer.recv(&mut back) => if let Some(sender) = from {
                    let _ = inner.send_to(&back[..bytes], sender).await;
                },
            }
        }
    });
    address
}

#[tokio::test]
async fn a_peer_behind_a_firewall_that_refuses_probes_stays_connected() {
    let authority = authority();
    let mut node = lone_node(&authority);
    let way = refusing_way(node.address()).await;
    let peer = intrude(&node_identity(&authority, 1), way, hello(1, ConnectionKind::Consensus)).await.expect("let in");
    node.wait_up(1).await;
    // The node answers each refusal with empty datagrams, to check whether the connection still works.
    for number in 0..6 {
        let datagram = timeout(TIMEOUT, peer.connection.read_datagram()).await.expect("one arrives");
        assert_eq!(datagram.as_deref(), Ok(&[][..]), "datagram {number}");
    }
    let mut peer = peer;
    let mut out = BytesMut::new();
    encode_head(&vote(1, 2), &mut out);
    peer.control.write_all(&out).await.expect("the connection is there");
    let next = timeout(TIMEOUT, node.events.recv()).await.expect("it arrives");
    assert_eq!(next, Some(TransportEvent::Peer(vote(1, 2))), "over the same connection");
}

#[tokio::test]
async fn a_busy_server_is_not_reported_as_one_that_breaks_the_protocol() {
    let authority = authority();
    let (server, _) = stranger(&node_identity(&authority, 2));
    let address = server.local_addr().expect("it has an address").to_string();
    let refuses = async {
        while let Some(incoming) = server.accept().await {
            incoming.refuse();
        }
    };
    let dialler = dialer(&authority);
    let refused = tokio::select! {
        refused = dialler.dial(&address, NodeId(2), CLUSTER, TIMEOUT) => refused.err().expect("it was let in"),
        () = refuses => panic!("the server has ended"),
    };
    assert!(matches!(refused, DialError::Refused { .. }), "{refused:?}");
    assert!(refused.to_string().ends_with("it has too many connections; try again"), "{refused}");
}
