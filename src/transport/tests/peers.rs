//! Pairs of nodes: which peers are accepted, what each lane carries, and how restarts and crashes look to the other
//! side.

use super::*;

#[tokio::test]
async fn a_pair_comes_up_and_every_lane_carries_messages() {
    let authority = authority();
    let (mut one, mut two) = pair(&authority);
    one.wait_up(2).await;
    two.wait_up(1).await;
    let reply = AppendReply { epoch: 1, outcome: AppendOutcome::Ack { index: Index(5) } };
    for message in [heartbeat(1, 2), vote(1, 2), append(1, 2, 100, false), append(1, 2, 3_000_000, false)] {
        one.transport.send(message.clone());
        one.transport.flush();
        assert_eq!(two.wait_message().await, message);
    }
    let answer = message(2, 1, Message::AppendReply(reply));
    two.transport.send(answer.clone());
    two.transport.flush();
    assert_eq!(one.wait_message().await, answer);
    assert_eq!((one.transport.refused_messages(), two.transport.refused_messages()), (0, 0));
}

#[tokio::test]
async fn old_entries_take_the_bulk_connection_once_it_is_up() {
    let authority = authority();
    let (mut one, mut two) = pair(&authority);
    one.wait_up(2).await;
    two.wait_up(1).await;
    // Until the bulk connection is up, such a message takes the append lane and arrives as well.
    let deadline = tokio::time::Instant::now() + TIMEOUT;
    loop {
        assert!(tokio::time::Instant::now() < deadline, "the bulk connection never came up");
        one.transport.send(append(1, 2, 10, true));
        one.transport.flush();
        if two.wait_message().await.bulk {
            break;
        }
    }
}

#[tokio::test]
async fn messages_of_one_lane_keep_their_order() {
    let authority = authority();
    let (mut one, mut two) = pair(&authority);
    one.wait_up(2).await;
    two.wait_up(1).await;
    for size in 0..500 {
        one.transport.send(append(1, 2, size, false));
        if size % 7 == 0 {
            one.transport.flush();
        }
    }
    one.transport.flush();
    for size in 0..500 {
        assert_eq!(two.wait_message().await, append(1, 2, size, false));
    }
}

/// Attack: no certificate, another authority, one of the same name, expired, not valid yet.
/// Attack: a node or client of another cluster.
#[tokio::test]
async fn certificates_of_others_and_expired_ones_are_refused() {
    let ours = authority();
    let mut node = lone_node(&ours);
    let same_name = Authority::create("demo", CLUSTER).expect("an authority can be made");
    let other_cluster = Authority::create("other", OTHER_CLUSTER).expect("an authority can be made");
    let trusted = node_identity(&ours, 1);
    let refused = [
        ("another authority of the same name", node_identity(&same_name, 1), "BadSignature"),
        ("another cluster", node_identity(&other_cluster, 1), "UnknownIssuer"),
        ("expired", ours.issue_node_days_ago(NodeId(1), 400), "expired"),
        ("not valid yet", ours.issue_node_days_ago(NodeId(1), -1), "not valid yet"),
    ];
    for (what, identity, expected) in refused {
        let identity = trusting(identity, &trusted);
        let (endpoint, config) = stranger(&identity);
        let result = intrude_with(endpoint, config, node.address(), hello(1, ConnectionKind::Consensus)).await;
        let error = result.err().unwrap_or_else(|| panic!("{what} was let in"));
        assert!(super::close::alert(&error).is_some(), "{what}: {error}");
        let (_, because) = node.wait_refused().await;
        assert!(because.contains(expected), "{what}: {because}");
    }
    // For comparison: the same steps with the true certificate.
    intrude(&trusted, node.address(), hello(1, ConnectionKind::Consensus)).await.expect("node 1 is let in");
    node.wait_up(1).await;
}

#[tokio::test]
async fn a_dialled_node_must_be_the_intended_peer() {
    let ours = authority();
    let other = Authority::create("demo", CLUSTER).expect("an authority can be made");
    let three = Node::start(setup(&ours, 3, loopback(0), vec![peer(1, loopback(1))]));
    let impostor = TransportSetup {
        identity: trusting(node_identity(&other, 2), &node_identity(&ours, 1)),
        ..setup(&ours, 2, loopback(0), vec![peer(1, loopback(1))])
    };
    let impostor = Node::start(impostor);
    for (address, expected) in [(three.address(), "another node answers"), (impostor.address(), "BadSignature")] {
        let mut one = Node::start(setup(&ours, 1, loopback(0), vec![peer(2, address)]));
        let because = one.wait_down(2).await;
        assert!(because.contains(expected), "{because}");
    }
}

/// Attack: a client speaks Raft.
#[tokio::test]
async fn a_client_certificate_may_not_speak_as_a_node() {
    let ours = authority();
    let mut node = lone_node(&ours);
    let client = client(&ours, "mallory");
    let error = intrude(&client, node.address(), hello(1, ConnectionKind::Consensus)).await.err().expect("let in");
    assert!(is_refused(&error), "{error}");
    assert!(node.wait_refused().await.1.contains("client mallory"));
    assert_eq!(node.transport.refused_messages(), 1);
}

#[tokio::test]
async fn a_hello_with_a_wrong_field_is_refused() {
    let ours = authority();
    let mut node = lone_node(&ours);
    let one = node_identity(&ours, 1);
    let right = hello(1, ConnectionKind::Consensus);
    for (what, hello) in [
        ("cluster", Hello { cluster: OTHER_CLUSTER, ..right.clone() }),
        ("protocol 2", Hello { version: 2, ..right.clone() }),
        ("older than 0.6.0", Hello { messages: 1, ..right.clone() }),
        ("the hello of node 2", Hello { node: NodeId(2), ..right.clone() }),
        ("names no start", Hello { lineage: Lineage::default(), ..right }),
    ] {
        let error = intrude(&one, node.address(), hello).await.err().unwrap_or_else(|| panic!("{what}: let in"));
        assert!(is_refused(&error), "{what}: {error}");
        let (_, because) = node.wait_refused().await;
        assert!(because.contains(what), "{because}");
    }
    assert_eq!(node.transport.refused_messages(), 5);
}

/// Attack: a node speaks for another.
#[tokio::test]
async fn a_node_that_speaks_for_another_is_refused_and_counted() {
    let ours = authority();
    let peers = vec![peer(1, loopback(1)), peer(2, loopback(1))];
    let mut node = Node::start(setup(&ours, 3, loopback(0), peers));
    let (endpoint, config) = stranger(&node_identity(&ours, 2));
    let name = node_server_name(CLUSTER, NodeId(3));
    for (sent, counted) in [(vote(1, 3), 1), (vote(2, 1), 2)] {
        let connection =
            endpoint.connect_with(config.clone(), node.address(), &name).expect("dialled").await.expect("connected");
        let (mut control, receive) = connection.open_bi().await.expect("a stream opens");
        send_hello(&mut control, &hello(2, ConnectionKind::Bulk)).await;
        StreamReader::new(receive).hello().await.expect("node 2 is let in");
        let mut out = BytesMut::new();
        encode_head(&sent, &mut out);
        control.write_all(&out).await.expect("the connection is there");
        let error = timeout(TIMEOUT, connection.closed()).await.expect("it is closed");
        assert_eq!(close_code(&error), Some(u64::from(CloseCode::WrongSender.number())), "{error}");
        let (peer, _) = node.wait_refused().await;
        assert_eq!(peer, Some(NodeId(2)));
        assert_eq!(node.transport.refused_messages(), counted);
    }
    assert!(node.events.try_recv().is_err(), "no message was delivered");
}

#[tokio::test]
async fn bytes_that_are_no_message_close_the_connection() {
    let ours = authority();
    let mut node = lone_node(&ours);
    for garbage in [&[0xff; 64][..], &[4, 0, 0, 0, 1, 2, 3, 4]] {
        let mut intruder = intrude(&node_identity(&ours, 1), node.address(), hello(1, ConnectionKind::Consensus))
            .await
            .expect("let in");
        node.wait_up(1).await;
        intruder.control.write_all(garbage).await.expect("the connection is there");
        let error = timeout(TIMEOUT, intruder.connection.closed()).await.expect("it is closed");
        assert_eq!(close_code(&error), Some(u64::from(CloseCode::Protocol.number())), "{error}");
        node.wait_down(1).await;
    }
}

#[tokio::test]
async fn a_newer_connection_replaces_the_older() {
    let ours = authority();
    let mut node = lone_node(&ours);
    let identity = node_identity(&ours, 1);
    let first = intrude(&identity, node.address(), hello(1, ConnectionKind::Consensus)).await.expect("let in");
    node.wait_up(1).await;
    let second = intrude(&identity, node.address(), hello(1, ConnectionKind::Consensus)).await.expect("let in");
    node.wait_down(1).await;
    node.wait_up(1).await;
    let error = timeout(TIMEOUT, first.connection.closed()).await.expect("the older is closed");
    assert_eq!(close_code(&error), Some(u64::from(CloseCode::Replaced.number())), "{error}");
    assert!(second.connection.close_reason().is_none());
}

#[tokio::test]
async fn a_transport_that_closes_delivers_what_is_queued_and_the_reason() {
    let authority = authority();
    // Node 2 is slow: when the connection ends, it has not yet taken most of the messages.
    let (events, receiver) = mpsc::channel(1);
    let two = setup(&authority, 2, loopback(0), vec![peer(1, loopback(1))]);
    let mut two = Node {
        transport: Transport::start(two, &TcpPort::Own, Default::default(), events).expect("a port"),
        events: receiver,
    };
    let mut one = Node::start(setup(&authority, 1, loopback(0), vec![peer(2, two.address())]));
    one.wait_up(2).await;
    two.wait_up(1).await;
    for _ in 0..50 {
        one.transport.send(vote(1, 2));
    }
    one.transport.close("n1 is stopping").await;
    for _ in 0..50 {
        assert_eq!(two.wait_message().await, vote(1, 2));
    }
    assert!(two.wait_down(1).await.contains("n1 is stopping"));
}

#[tokio::test]
async fn a_peer_that_restarts_is_found_again_by_both_sides() {
    let authority = authority();
    let (mut one, mut two) = pair(&authority);
    one.wait_up(2).await;
    two.wait_up(1).await;
    // The accepting side restarts.
    let address = two.address();
    two.transport.close("restart").await;
    one.wait_down(2).await;
    let mut two = Node::restart(|| setup(&authority, 2, address, vec![peer(1, one.address())])).await;
    one.wait_up(2).await;
    two.wait_up(1).await;
    // The dialling side restarts.
    let address = one.address();
    one.transport.close("restart").await;
    two.wait_down(1).await;
    let mut one = Node::restart(|| setup(&authority, 1, address, vec![peer(2, two.address())])).await;
    two.wait_up(1).await;
    one.wait_up(2).await;
}

#[tokio::test]
async fn a_crash_and_restart_is_noticed_without_waiting_for_silence() {
    let authority = authority();
    let directory = tempfile::tempdir().expect("a directory");
    let directory = directory.path().join("identity");
    node_identity(&authority, 2).save(&directory).expect("saved");
    let with_saved = |listen, start| TransportSetup {
        identity: Identity::load(&directory).expect("loaded"),
        lineage: Lineage { known_at: Index(0), ids: vec![storage(2), StorageId(start)] },
        ..setup(&authority, 2, listen, vec![peer(1, loopback(1))])
    };
    let first = with_saved(loopback(0), 1);
    // Ends like a killed process: the runtime is dropped and sends nothing more.
    let (address, addresses) = oneshot::channel();
    let (crash, crashed) = oneshot::channel::<()>();
    let process = std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        runtime.block_on(async {
            let node = Node::start(first);
            address.send(node.address()).expect("the test waits");
            crashed.await.expect("the order comes");
        });
    });
    let address = addresses.await.expect("the node starts");
    let mut one = Node::start(setup(&authority, 1, loopback(0), vec![peer(2, address)]));
    one.wait_up(2).await;
    crash.send(()).expect("the node waits");
    process.join().expect("the node ends");
    let mut two = Node::start(with_saved(address, 2));
    // The test sends heartbeats, as a leader does. The first packet is answered with a reset.
    let because = loop {
        one.transport.send(heartbeat(1, 2));
        let event = timeout(Duration::from_millis(50), one.events.recv()).await;
        if let Ok(Some(TransportEvent::PeerDown { because, .. })) = event {
            break because;
        }
    };
    assert_eq!(because, "it no longer knows this connection");
    let gone = |event| match event {
        TransportEvent::PeerUp { .. } => panic!("the end of the previous process was not reported"),
        event => matches!(event, TransportEvent::PeerGone { peer: NodeId(2) }).then_some(()),
    };
    one.wait("the end of the previous process", gone).await;
    one.wait_up(2).await;
    two.wait_up(1).await;
}

/// The peers of a paused node have given up its connections and do not know them any more, but they still run.
/// Reported for Restate: https://github.com/restatedev/restate/issues/5156
#[tokio::test]
async fn a_paused_node_does_not_take_its_peers_for_gone() {
    let authority = authority();
    let paused = setup(&authority, 2, loopback(0), vec![peer(1, loopback(1))]);
    let (address, addresses) = oneshot::channel();
    let (resume, resumed) = std::sync::mpsc::channel::<()>();
    let process = std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        runtime.block_on(async {
            let mut node = Node::start(paused);
            address.send(node.address()).expect("the test waits");
            node.wait_up(1).await;
            // Blocks the whole runtime, as SIGSTOP does.
            resumed.recv().expect("the order comes");
            let is_up = |event| match event {
                TransportEvent::PeerGone { .. } => panic!("its peer is alive"),
                event => matches!(event, TransportEvent::PeerUp { .. }).then_some(()),
            };
            node.wait("its peer", is_up).await;
        });
    });
    let mut one = Node::start(setup(&authority, 1, loopback(0), vec![peer(2, addresses.await.expect("it starts"))]));
    one.wait_up(2).await;
    assert_eq!(one.wait_down(2).await, "it did not respond for too long");
    resume.send(()).expect("the node waits");
    one.wait_up(2).await;
    tokio::task::spawn_blocking(|| process.join()).await.expect("a thread").expect("the node ends");
}

/// The follower learns it before the connection's idle timeout, because the leader's machine refuses packets to the
/// port.
#[tokio::test]
async fn a_leader_that_is_killed_and_stays_down_is_known_to_be_gone() {
    let authority = authority();
    let mut one = lone_node(&authority);
    let leader = setup(&authority, 1, loopback(0), vec![peer(2, one.address())]);
    let (crash, crashed) = oneshot::channel::<()>();
    // The leader ends like a killed process: its runtime is dropped and sends nothing more.
    let process = std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        runtime.block_on(async {
            let mut node = Node::start(leader);
            node.wait_up(2).await;
            node.transport.send(heartbeat(1, 2));
            crashed.await.expect("the order comes");
        });
    });
    assert_eq!(one.wait_message().await, heartbeat(1, 2));
    crash.send(()).expect("the node waits");
    process.join().expect("the node ends");
    let gone = |event| matches!(event, TransportEvent::PeerGone { peer: NodeId(1) }).then_some(());
    one.wait("the end of the leader", gone).await;
    assert!(one.wait_down(1).await.contains("nothing listens"));
}

#[tokio::test]
async fn a_peer_has_a_moment_to_start_before_it_is_reported_as_down() {
    let begun = tokio::time::Instant::now();
    let mut one = Node::start(setup(&authority(), 1, loopback(0), vec![peer(2, loopback(1))]));
    let because = one.wait_down(2).await;
    assert!(because.contains("nothing listens") && begun.elapsed() >= super::super::connector::DIAL_AFTER, "{because}");
}

#[tokio::test]
async fn a_full_lane_drops_messages_and_reports_it() {
    let authority = authority();
    let limits = Limits { lane_messages_max: 8, ..Limits::default() };
    let mut two = Node::start(setup(&authority, 2, loopback(0), vec![peer(1, loopback(1))]));
    let setup = TransportSetup { limits, ..setup(&authority, 1, loopback(0), vec![peer(2, two.address())]) };
    let mut one = Node::start(setup);
    one.wait_up(2).await;
    two.wait_up(1).await;
    for size in 0..20 {
        one.transport.send(append(1, 2, size, false));
    }
    one.transport.flush();
    for size in 0..8 {
        assert_eq!(two.wait_message().await, append(1, 2, size, false));
    }
    let expected = |event| matches!(event, TransportEvent::PeerOverflow { peer } if peer == NodeId(2)).then_some(());
    one.wait("the overflow", expected).await;
    // The lane has room again, so it accepts messages again.
    one.transport.send(append(1, 2, 99, false));
    one.transport.flush();
    assert_eq!(two.wait_message().await, append(1, 2, 99, false));
}

#[tokio::test]
async fn a_transport_that_closes_does_not_wait_for_a_process_that_has_ended() {
    let authority = authority();
    let mut node = Node::start(setup(&authority, 1, loopback(0), Vec::new()));
    let (identity, address) = (client(&authority, "killed"), node.address().to_string());
    let killed = tokio::task::spawn_blocking(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        // The runtime ends before it can send the packet that closes the connection.
        runtime.block_on(async {
            let dialer = Dialer::new(identity).expect("a port is free");
            dialer.dial(&address, None, CLUSTER, TIMEOUT).await.expect("let in");
        });
    });
    node.wait("the client", |event| matches!(event, TransportEvent::ClientOpened { .. }).then_some(())).await;
    killed.await.expect("the client has connected");
    let began = Instant::now();
    node.transport.close("n1 is stopping").await;
    assert!(began.elapsed() < CLOSE_TIME_MAX);
}
