//! The listener and the dialler: requests, answers, limits, and hostile datagrams.

use raftctl_kv::api::{KeyChange, Keys};

use super::*;

#[tokio::test]
async fn a_port_in_use_is_named() {
    let authority = authority();
    let taken = UdpSocket::bind(loopback(0)).expect("a loopback port is free");
    let address = taken.local_addr().expect("it has an address");
    let (events, _receiver) = mpsc::channel(8);
    let error = Transport::start(setup(&authority, 2, address, Vec::new()), &TcpPort::Own, Default::default(), events)
        .err()
        .expect("the port is taken");
    assert!(matches!(error, BindError::InUse { address: named, .. } if named == address), "{error}");
    assert!(error.to_string().contains(&address.to_string()));
}

#[tokio::test]
async fn clients_ask_and_are_answered_in_batches() {
    ask_in_batches(|dialer| dialer).await;
    ask_in_batches(Dialer::quic_only).await;
}

async fn ask_in_batches(carrier: fn(Dialer) -> Dialer) {
    let authority = authority();
    let mut node = lone_node(&authority);
    let dialer = carrier(dialer(&authority));
    let mut client = connect(&dialer, &node).await;
    assert_eq!(client.node(), NodeId(2));
    let requests_sent: Vec<Request> =
        (0..300).map(|id| Request { id, ask: RequestBody::Write(Bytes::from(vec![id as u8; 256])) }).collect();
    client.send(requests_sent.clone()).expect("the connection is there");
    let opened = |event| match event {
        TransportEvent::ClientOpened { client, subject, .. } => Some((client, subject)),
        _ => None,
    };
    let (id, subject) = node.wait("client opened", opened).await;
    assert_eq!(subject, Subject::Client { role: ClientRole::Client, name: "test".to_owned() });
    let mut arrived = Vec::new();
    while arrived.len() < requests_sent.len() {
        let (from, requests) = node.wait_requests().await;
        assert_eq!(from, id);
        for request in &requests {
            node.transport.answer(id, transferring(request.id));
        }
        node.transport.flush();
        arrived.extend(requests);
    }
    assert_eq!(arrived, requests_sent);
    let mut answered = Vec::new();
    while answered.len() < requests_sent.len() {
        answered.extend(responses(&mut client).await.expect("answers come"));
    }
    assert_eq!(answered, (0..300).map(transferring).collect::<Vec<_>>());
    drop(client);
    node.wait("client closed", |event| (event == TransportEvent::ClientClosed { client: id }).then_some(())).await;
}

#[tokio::test]
async fn a_request_above_the_limit_is_refused_and_the_next_one_is_served() {
    let authority = authority();
    let mut node = lone_node(&authority);
    let mut client = connect(&dialer(&authority), &node).await;
    let long = Request { id: 1, ask: RequestBody::Write(vec![0; 5 << 20].into()) };
    client.send([long, Request { id: 2, ask: RequestBody::Status }]).expect("the connection is there");
    let (id, requests) = node.wait_requests().await;
    assert_eq!(requests, [Request { id: 2, ask: RequestBody::Status }]);
    let refused = responses(&mut client).await.expect("a refusal comes");
    let [Response { id: 1, answer: Answer::Refused(Refused::ValueTooLarge { limit_bytes, .. }) }] = &refused[..] else {
        panic!("{refused:?}");
    };
    assert_eq!(*limit_bytes, 1 << 20);
    node.transport.answer(id, Response { id: 2, answer: Answer::Status(Box::default()) });
    node.transport.flush();
    assert_eq!(responses(&mut client).await.expect("an answer comes")[0].id, 2);
}

#[tokio::test]
async fn a_raised_limit_counts_for_clients_that_are_connected() {
    let authority = authority();
    let mut node = lone_node(&authority);
    let mut client = connect(&dialer(&authority), &node).await;
    let long = |id| Request { id, ask: RequestBody::Write(vec![0; 5 << 20].into()) };
    client.send([long(1)]).expect("the connection is there");
    let refused = responses(&mut client).await.expect("a refusal comes");
    assert!(matches!(refused[..], [Response { id: 1, answer: Answer::Refused(Refused::ValueTooLarge { .. }) }]));
    node.transport.set_max_value_size(4 << 20);
    client.send([long(2)]).expect("the connection is there");
    assert_eq!(node.wait_requests().await.1, [long(2)]);
}

#[tokio::test]
async fn each_failed_attempt_to_connect_has_an_error_of_its_own() {
    let ours = authority();
    let mut node = lone_node(&ours);
    let address = node.address().to_string();
    let dial = async |authority: &Authority, node: Option<NodeId>, address: &str, limit: Duration| {
        dialer(authority).dial(address, node, CLUSTER, limit).await.err().expect("it cannot work")
    };
    let wrong_node = dial(&ours, Some(NodeId(9)), &address, TIMEOUT).await;
    assert!(matches!(wrong_node, DialError::WrongNode { .. }), "{wrong_node}");
    let other = Authority::create("demo", CLUSTER).expect("an authority can be made");
    let untrusted = dial(&other, None, &address, TIMEOUT).await;
    assert!(matches!(untrusted, DialError::Untrusted { .. }), "{untrusted}");
    let socket = UdpSocket::bind(loopback(0)).expect("a loopback port is free");
    let silent = socket.local_addr().expect("it has an address").to_string();
    let nothing = dial(&ours, None, &silent, Duration::from_millis(100)).await;
    assert!(matches!(nothing, DialError::Timeout { .. }), "{nothing}");
    drop(socket);
    let nobody = dial(&ours, None, &silent, TIMEOUT).await;
    assert!(matches!(nobody, DialError::Unreachable { .. }), "{nobody}");
    let nowhere = dial(&ours, None, "not an address", TIMEOUT).await;
    assert!(matches!(nowhere, DialError::Resolve { .. }), "{nowhere}");
    let stranger = trusting(client(&other, "test"), &node_identity(&ours, 1));
    let stranger = Dialer::new(stranger).expect("a port is free");
    let refused = stranger.dial(&address, None, CLUSTER, TIMEOUT).await.err().expect("it cannot work");
    assert!(matches!(refused, DialError::RefusedCertificate { .. }), "{refused}");
    assert!(node.wait_refused().await.1.contains("certificate"));
    let any = dialer(&ours).dial(&address, None, CLUSTER, TIMEOUT).await.expect("any node will do");
    assert_eq!(any.node(), NodeId(2));
}

#[tokio::test]
async fn a_refusal_at_one_address_of_a_name_counts_more_than_silence_at_the_next() {
    let (ours, other) = (authority(), authority());
    let node = lone_node(&ours);
    let nobody = UdpSocket::bind(loopback(0)).and_then(|socket| socket.local_addr()).expect("a port is free");
    let stranger = trusting(client(&other, "test"), &node_identity(&ours, 1));
    let stranger = Dialer::new(stranger).expect("a port is free");
    let limit = || (tokio::time::Instant::now() + TIMEOUT, TIMEOUT);
    for addresses in [[node.address(), nobody], [nobody, node.address()]] {
        let refused = stranger.dial_any(&addresses, None, CLUSTER, limit()).await.err().expect("it cannot work");
        assert!(matches!(refused, DialError::RefusedCertificate { .. }), "{refused}");
        dialer(&ours).dial_any(&addresses, None, CLUSTER, limit()).await.expect("one of them answers");
    }
}

#[tokio::test]
async fn a_watch_gets_a_revision_that_is_larger_than_the_limit_of_unread_answers() {
    let authority = authority();
    let limits = Limits { answer_bytes_max: 64 << 10, ..Limits::default() };
    let mut node = Node::start(TransportSetup { limits, ..setup(&authority, 2, loopback(0), Vec::new()) });
    let mut connection = connect(&dialer(&authority), &node).await;
    for (count, key_bytes) in [(20_000, 20), (100, 60_000)] {
        let (keys, wait) = (Keys::Prefix(Vec::new()), TIMEOUT);
        let ask = RequestBody::Watch { keys, after: Index(0), previous: false, wait };
        connection.send([Request { id: 1, ask }]).expect("the connection is there");
        let change = KeyChange { revision: Index(1), key: vec![1; key_bytes], current: None, previous: None };
        let response = Response { id: 1, answer: Answer::Changes { changes: vec![change; count], up_to: Index(1) } };
        let (client, _) = node.wait_requests().await;
        node.transport.answer(client, response.clone());
        assert!(responses(&mut connection).await.expect("the answer comes") == [response]);
    }
}

#[tokio::test]
async fn a_client_is_closed_when_answers_pile_up_that_the_node_cannot_refuse() {
    let authority = authority();
    let limits = Limits { answer_bytes_max: 64 << 10, ..Limits::default() };
    let mut node = Node::start(TransportSetup { limits, ..setup(&authority, 2, loopback(0), Vec::new()) });
    let mut connection = connect(&dialer(&authority), &node).await;
    connection.send([1, 2].map(|id| Request { id, ask: RequestBody::Metrics })).expect("the connection is there");
    let (client, requests) = node.wait_requests().await;
    for Request { id, .. } in requests {
        node.transport.answer(client, Response { id, answer: Answer::Metrics("m".repeat(40 << 10)) });
    }
    let because = "too many answers were left unread".to_owned();
    assert_eq!(end_of(&mut connection).await, ConnectionLost::ClosedByNode { because });
}

#[tokio::test]
async fn on_a_loopback_the_first_probe_of_each_side_finds_the_largest_datagram() {
    let authority = authority();
    let mut node = lone_node(&authority);
    let (endpoint, config) = client_endpoint(&client(&authority, "test"), loopback(0)).expect("a port is free");
    let dialled = endpoint.connect_with(config.to(node.address()), node.address(), &any_server_name(CLUSTER));
    let dialled = dialled.expect("it can be dialled").await.expect("it is let in");
    let (mut send, _receive) = dialled.open_bi().await.expect("it is open");
    assert!(send_hello(&mut send, &hello(0, ConnectionKind::Client)).await);
    node.wait("client opened", |event| matches!(event, TransportEvent::ClientOpened { .. }).then_some(())).await;
    let accepted = node.transport.shared.clients.lock().unwrap().values().next().unwrap().connection.clone();
    let Carrier::Quic(accepted) = accepted else { panic!("it came over QUIC") };
    for connection in [dialled, accepted] {
        let has_grown = async {
            while connection.stats().path.current_mtu == 1_200 {
                tokio::task::yield_now().await;
            }
        };
        timeout(TIMEOUT, has_grown).await.expect("a probe arrives");
        let path = connection.stats().path;
        assert_eq!((path.current_mtu, path.sent_plpmtud_probes), (UDP_PAYLOAD_BYTES_MAX, 1));
    }
}

#[tokio::test]
async fn a_caller_that_has_more_work_first_lets_the_transport_read_all_packets() {
    let node = lone_node(&authority());
    let sender = UdpSocket::bind(loopback(0)).expect("a loopback port is free");
    for _ in 0..5_000 {
        sender.send_to(&[0; 20], node.address()).expect("loopback takes it");
    }
    let socket = node.transport.shared.timers.socket().expect("it is open");
    // A task that wakes itself runs in turns with that of QUIC.
    let caller = tokio::spawn(async move {
        core::future::poll_fn(|context| {
            context.waker().wake_by_ref();
            if socket.may_have_more() { core::task::Poll::Ready(()) } else { core::task::Poll::Pending }
        })
        .await;
        node.transport.read_waiting_packets(TIMEOUT).await;
        socket.may_have_more()
    });
    assert!(!timeout(TIMEOUT, caller).await.expect("QUIC reads a part first").expect("it does not panic"));
}

#[tokio::test]
async fn a_client_that_does_not_read_is_closed_and_memory_stays_bounded() {
    leave_answers_unread(|dialer| dialer).await;
    leave_answers_unread(Dialer::quic_only).await;
}

async fn leave_answers_unread(carrier: fn(Dialer) -> Dialer) {
    let authority = authority();
    let limits =
        Limits { answer_bytes_max: 16 << 20, unread_time_max: Duration::from_millis(300), ..Limits::default() };
    let setup = TransportSetup { limits, ..setup(&authority, 2, loopback(0), Vec::new()) };
    let mut node = Node::start(setup);
    // The client sends requests and never reads: no future of the connection is polled again.
    let mut client = connect(&carrier(dialer(&authority)), &node).await;
    client.send((0..100_000).map(|id| Request { id, ask: RequestBody::Status })).expect("the connection is there");
    let item = Item { key: vec![1; 100], value: vec![2; 900], revision: Index(1), created: Index(1), version: 1 };
    let mut answered_bytes = 0;
    let closed = async {
        loop {
            match node.events.recv().await.expect("the transport runs") {
                TransportEvent::ClientRequests { client, requests } => {
                    for request in requests {
                        let answer = Answer::Value { item: Some(item.clone()), at: Index(1) };
                        node.transport.answer(client, Response { id: request.id, answer });
                        answered_bytes += 1_000;
                    }
                    node.transport.flush();
                }
                TransportEvent::ClientClosed { .. } => break,
                _ => {}
            }
        }
    };
    timeout(TIMEOUT, closed).await.expect("the client is closed");
    assert!(answered_bytes < 64 << 20, "{answered_bytes} bytes were taken for a client that reads nothing");
    let lost = end_of(&mut client).await;
    match &lost {
        ConnectionLost::ClosedByNode { because } => assert!(because.contains("unread"), "{because}"),
        // The goodbye is one packet; on a busy machine it may be lost among the unread answers.
        other => assert_eq!(other, &ConnectionLost::Reset),
    }
}

/// Attack: garbage datagrams, a damaged copy of a real first packet.
#[tokio::test]
async fn garbage_datagrams_leave_an_honest_request_answered() {
    let authority = authority();
    let mut node = lone_node(&authority);
    let socket = UdpSocket::bind(loopback(0)).expect("a loopback port is free");
    for round in 0..400usize {
        let size = [0, 1, 20, 21, 1_200, 1_472, 9_000, 65_507][round % 8];
        let mut bytes: Vec<u8> = (0..size).map(|_| rand::random()).collect();
        // Half of them look like the start of a QUIC version 1 handshake.
        if round % 16 < 8 && size > 6 {
            bytes[..6].copy_from_slice(&[0xc3, 0, 0, 0, 1, 8]);
        }
        socket.send_to(&bytes, node.address()).expect("loopback takes it");
    }
    let mut client = connect(&dialer(&authority), &node).await;
    client.send([Request { id: 7, ask: RequestBody::Status }]).expect("the connection is there");
    let (id, _) = node.wait_requests().await;
    node.transport.answer(id, transferring(7));
    node.transport.flush();
    assert_eq!(responses(&mut client).await, Ok(vec![transferring(7)]));
}

#[tokio::test]
async fn too_many_clients_are_refused_and_room_is_given_back() {
    let authority = authority();
    let limits = Limits { client_connections_max: 1, ..Limits::default() };
    let mut node = Node::start(TransportSetup { limits, ..setup(&authority, 2, loopback(0), Vec::new()) });
    let dialer = dialer(&authority);
    let first = connect(&dialer, &node).await;
    let opened = |event| matches!(event, TransportEvent::ClientOpened { .. }).then_some(());
    node.wait("client opened", opened).await;
    let address = node.address().to_string();
    let second = dialer.dial(&address, None, CLUSTER, TIMEOUT).await.err().expect("there is no room");
    assert!(matches!(second, DialError::Refused { .. }), "{second}");
    drop(first);
    node.wait("client closed", |event| matches!(event, TransportEvent::ClientClosed { .. }).then_some(())).await;
    connect(&dialer, &node).await;
}

#[tokio::test]
async fn among_many_clients_only_those_without_open_requests_are_closed() {
    let authority = authority();
    let unused_time_max = Duration::from_millis(200);
    let limits = Limits { client_connections_kept: 1, unused_time_max, ..Limits::default() };
    let mut node = Node::start(TransportSetup { limits, ..setup(&authority, 2, loopback(0), Vec::new()) });
    let dialer = dialer(&authority).quic_only();
    let mut waiting = connect(&dialer, &node).await;
    waiting.send([Request { id: 1, ask: RequestBody::Status }]).expect("the connection is there");
    let (id, _) = node.wait_requests().await;
    let mut idle = connect(&dialer, &node).await;
    responses(&mut idle).await.expect_err("the stream is reset");
    assert!(idle.was_unused() && waiting.close_reason().is_none());

    node.transport.answer(id, transferring(1));
    node.transport.flush();
    let _other = connect(&dialer, &node).await;
    waiting.closed().await;
    responses(&mut waiting).await.expect_err("the reset has discarded the answer");
    assert!(!waiting.was_unused(), "a request was read, and its answer is lost");
}

#[tokio::test]
async fn requests_are_not_read_while_the_event_loop_is_behind() {
    let authority = authority();
    let (events, mut receiver) = mpsc::channel(1);
    let transport =
        Transport::start(setup(&authority, 2, loopback(0), Vec::new()), &TcpPort::Own, Default::default(), events)
            .expect("a port");
    let address = transport.local_addr().to_string();
    let client = dialer(&authority).dial(&address, None, CLUSTER, TIMEOUT).await.expect("let in");
    // More bytes than all windows and buffers between client and node hold.
    let total = 40;
    for id in 0..total {
        client
            .send([Request { id, ask: RequestBody::Write(vec![0; 1 << 20].into()) }])
            .expect("the connection is there");
    }
    // The test takes no events, so flow control must reach back to the sender, which can never send everything. A
    // transport without flow control fails here, except perhaps on a slow machine. A correct one never fails.
    let all_gone = async {
        while client.waiting_bytes() > 0 {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    timeout(Duration::from_millis(500), all_gone).await.expect_err("requests were taken without limit");
    // Sending continues when events are taken.
    let mut next = 0;
    while next < total {
        let event = timeout(TIMEOUT, receiver.recv()).await.expect("events come").expect("the transport runs");
        if let TransportEvent::ClientRequests { requests, .. } = event {
            for request in requests {
                assert_eq!(request.id, next);
                next += 1;
            }
        }
    }
}

#[tokio::test]
async fn an_address_of_another_machine_cannot_be_bound() {
    let client = client(&authority(), "test");
    let foreign: SocketAddr = "192.0.2.1:0".parse().expect("an address");
    let error = client_endpoint(&client, foreign).expect_err("it is not ours");
    assert!(matches!(error, BindError::Bind { .. }), "{error}");
}
