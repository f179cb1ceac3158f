//! Peers change while nodes run: members join, move and leave, and newcomers speak before the configuration names them.

use super::*;
use crate::roster::NEWCOMERS_MAX;

/// The configuration of nodes at these addresses, after `given` ids were assigned.
fn configured(given: u64, nodes: &[(u64, SocketAddr)]) -> Membership {
    let peers = nodes.iter().map(|(id, address)| peer(*id, *address)).collect();
    Membership { peers, next_id: NodeId(given + 1), entry_version: 1 }
}

async fn wait_removed(node: &mut Node, by: u64) {
    let reported = |event| (event == TransportEvent::RefusedAsRemoved { by: NodeId(by) }).then_some(());
    node.wait("the report of the removal", reported).await;
}

async fn assert_delivers(from: &mut Node, to: &mut Node, ids: (u64, u64)) {
    from.transport.send(vote(ids.0, ids.1));
    from.transport.flush();
    assert_eq!(to.wait_message().await, vote(ids.0, ids.1));
}

#[tokio::test]
async fn a_member_is_added_moves_and_is_removed() {
    let authority = authority();
    let mut one = Node::start(setup(&authority, 1, loopback(0), Vec::new()));
    let mut two = Node::start(setup(&authority, 2, loopback(0), vec![peer(1, one.address())]));
    one.transport.set_members(configured(2, &[(1, one.address()), (2, two.address())]));
    one.wait_up(2).await;
    two.wait_up(1).await;
    assert_delivers(&mut one, &mut two, (1, 2)).await;
    // Node 2 moves to another address, and the lower id dials it there.
    two.transport.close("it moves").await;
    one.wait_down(2).await;
    let mut two = Node::start(setup(&authority, 2, loopback(0), vec![peer(1, loopback(1))]));
    one.transport.set_members(configured(2, &[(1, one.address()), (2, two.address())]));
    one.wait_up(2).await;
    two.wait_up(1).await;
    one.transport.set_members(configured(2, &[(1, one.address())]));
    assert_eq!(one.wait_down(2).await, "removed from the cluster");
    wait_removed(&mut two, 1).await;
    assert!(two.wait_down(1).await.contains("this node was removed from the cluster"));
    one.transport.send(vote(1, 2));
    one.transport.flush();
}

#[tokio::test]
async fn remaining_members_keep_their_connection_when_others_change() {
    let authority = authority();
    let (mut one, mut two) = pair(&authority);
    one.wait_up(2).await;
    two.wait_up(1).await;
    // Another address is no reason to close a connection that works.
    one.transport.set_members(configured(9, &[(2, loopback(1)), (3, loopback(1))]));
    for _ in 0..3 {
        assert_delivers(&mut one, &mut two, (1, 2)).await;
        assert_delivers(&mut two, &mut one, (2, 1)).await;
    }
    assert!(two.events.try_recv().is_err(), "the connection was not touched");
}

/// A node of an older version would misread the log. It does not matter which of the two has dialled.
#[tokio::test]
async fn a_member_that_does_not_understand_the_log_is_refused_and_told_to_upgrade() {
    let authority = authority();
    let with = |version, nodes: &[(u64, SocketAddr)]| Membership { entry_version: version, ..configured(2, nodes) };
    for (upgraded, older) in [(1, 2), (2, 1)] {
        let mut old = Node::start(setup(&authority, older, loopback(0), Vec::new()));
        let peers = [(older, old.address())];
        let mut new = Node::start(TransportSetup {
            speaks: 8,
            members: with(7, &peers),
            ..setup(&authority, upgraded, loopback(0), Vec::new())
        });
        old.transport.set_members(with(7, &[(upgraded, new.address())]));
        new.wait_up(older).await;
        // The leader has just raised the version: the member came back with an older program in this moment.
        new.transport.set_members(with(8, &peers));
        let refusal = new.wait_refused().await;
        assert!(refusal.0 == Some(NodeId(older)) && refusal.1.contains("start n"), "{refusal:?}");
        let told = |because: String| because.contains("understands entries up to version 7");
        assert!(told(old.wait_down(upgraded).await));
        // It tries again, and never gets in.
        let address = new.address();
        let hello = hello(older, ConnectionKind::Consensus);
        let refused = intrude(&node_identity(&authority, older), address, hello).await;
        assert!(refused.is_err_and(|error| is_refused(&error)));
    }
}

#[tokio::test]
async fn a_higher_id_that_has_moved_dials_by_itself() {
    let authority = authority();
    for dials_immediately in [true, false] {
        // Node 1 looks for node 2 at an address without a listener.
        let mut one = Node::start(setup(&authority, 1, loopback(0), vec![peer(2, loopback(1))]));
        let two = setup(&authority, 2, loopback(0), vec![peer(1, one.address())]);
        let mut two = Node::start(TransportSetup { dials_immediately, ..two });
        let up = |event| match event {
            TransportEvent::PeerUp { advertised, speaks, .. } => Some((advertised, speaks)),
            _ => None,
        };
        assert_eq!(one.wait("peer up", up).await, ("127.0.0.2:1".to_owned(), 7));
        two.wait_up(1).await;
        assert_delivers(&mut one, &mut two, (1, 2)).await;
    }
}

#[tokio::test]
async fn two_nodes_that_dial_at_the_same_time_keep_one_connection() {
    let authority = authority();
    for _ in 0..20 {
        let one = Node::start(setup(&authority, 1, loopback(0), Vec::new()));
        let two = setup(&authority, 2, loopback(0), vec![peer(1, one.address())]);
        let mut nodes = [one, Node::start(TransportSetup { dials_immediately: true, ..two })];
        let address = nodes[1].address();
        nodes[0].transport.set_members(configured(2, &[(2, address)]));
        for (node, other) in nodes.iter_mut().zip([2, 1]) {
            node.wait_up(other).await;
        }
        // At most one of the two connections is replaced. If both were given up, the next attempt would come after
        // `DIAL_AFTER` and cause more events.
        let mut changes = 0;
        let [one, two] = &mut nodes;
        let quiet = async {
            loop {
                tokio::select! {
                    event = one.events.recv() => changes += u32::from(matches!(event, Some(TransportEvent::PeerDown { .. }))),
                    event = two.events.recv() => changes += u32::from(matches!(event, Some(TransportEvent::PeerDown { .. }))),
                }
            }
        };
        let _ = timeout(Duration::from_millis(50), quiet).await;
        assert!(changes <= 2, "{changes} connections were lost");
        assert_delivers(one, two, (1, 2)).await;
        assert_delivers(two, one, (2, 1)).await;
    }
}

/// Attack: a removed node comes back, with a high term.
#[tokio::test]
async fn a_removed_node_is_refused_with_that_reason_and_reports_it_once() {
    let authority = authority();
    let mut one = Node::start(setup(&authority, 1, loopback(0), Vec::new()));
    let error = intrude(&node_identity(&authority, 5), one.address(), hello(5, ConnectionKind::Consensus)).await;
    let error = error.err().expect("it was let in");
    assert_eq!(close_code(&error), Some(u64::from(CloseCode::Removed.number())), "{error}");
    let reported = (Some(NodeId(5)), "removed from the cluster".to_owned());
    assert_eq!(one.wait_refused().await, reported);
    // A removed node that runs: it goes on trying, and reports the removal once.
    let (server, _) = stranger(&node_identity(&authority, 1));
    let address = server.local_addr().expect("it has an address");
    let five = setup(&authority, 5, loopback(0), vec![peer(1, address)]);
    let mut five = Node::start(TransportSetup { dials_immediately: true, ..five });
    for _ in 0..4 {
        let incoming = timeout(TIMEOUT, server.accept()).await.expect("it tries again").expect("the server runs");
        let connection = incoming.await.expect("its certificate is good");
        connection.close(CloseCode::Removed.number().into(), b"n5 was removed from the cluster");
    }
    wait_removed(&mut five, 1).await;
    while let Ok(event) = five.events.try_recv() {
        assert!(!matches!(event, TransportEvent::RefusedAsRemoved { .. }), "it was reported twice");
    }
    // It may not read as a client either.
    let dialler = Dialer::new(node_identity(&authority, 5)).expect("a port is free");
    let refused = dialler.dial(&one.address().to_string(), None, CLUSTER, TIMEOUT).await.err().expect("let in");
    assert!(refused.to_string().contains("this node was removed"), "{refused}");
}

#[tokio::test]
async fn a_newcomer_exchanges_messages_before_the_configuration_names_it() {
    let authority = authority();
    let mut one = Node::start(setup(&authority, 1, loopback(0), Vec::new()));
    let nine = setup(&authority, 9, loopback(0), vec![peer(1, one.address())]);
    let mut nine = Node::start(TransportSetup { dials_immediately: true, ..nine });
    one.wait_up(9).await;
    nine.wait_up(1).await;
    assert_delivers(&mut nine, &mut one, (9, 1)).await;
    assert_delivers(&mut one, &mut nine, (1, 9)).await;
    // The configuration names it now: the same connection continues.
    one.transport.set_members(configured(9, &[(9, nine.address())]));
    assert_delivers(&mut nine, &mut one, (9, 1)).await;
    assert!(nine.events.try_recv().is_err(), "the connection was not touched");
    // The configuration no longer names it: it was removed.
    one.transport.set_members(configured(9, &[]));
    wait_removed(&mut nine, 1).await;
}

#[tokio::test]
async fn the_number_of_newcomers_is_limited_until_some_disconnect() {
    let authority = authority();
    let node = lone_node(&authority);
    let come =
        async |id| intrude(&node_identity(&authority, id), node.address(), hello(id, ConnectionKind::Consensus)).await;
    let mut here = Vec::new();
    for id in 0..NEWCOMERS_MAX as u64 {
        here.push(come(100 + id).await.expect("there is room"));
    }
    let error = come(200).await.err().expect("there is no room");
    assert_eq!(close_code(&error), Some(u64::from(CloseCode::Busy.number())), "{error}");
    here.pop();
    let again = async { while come(200).await.is_err() {} };
    timeout(TIMEOUT, again).await.expect("there is room again");
}
