//! Clients over TCP and through relays, and the other users of the TCP port.

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use super::*;

/// Sends a request of this size, and gets an answer of the same size.
async fn exchange(client: &mut ClientConnection, node: &mut Node, bytes: usize) {
    let request = Request { id: 7, ask: RequestBody::Write((0..bytes).map(|at| (at % 251) as u8).collect()) };
    client.send([request.clone()]).unwrap();
    let (id, requests) = node.wait_requests().await;
    assert!(requests == [request]);
    let response = Response { id: 7, answer: Answer::Metrics("m".repeat(bytes)) };
    node.transport.answer(id, response.clone());
    node.transport.flush();
    assert!(responses(client).await.unwrap() == [response]);
}

fn count_clients(node: &Node, is_counted: impl Fn(&ClientSlot) -> bool) -> usize {
    node.transport.shared.clients.lock().unwrap().values().filter(|slot| is_counted(slot)).count()
}

fn node_with(authority: &Authority, limits: Limits) -> Node {
    Node::start(TransportSetup { limits, ..setup(authority, 2, loopback(0), Vec::new()) })
}

/// Outgoing connections take their ports from the range of the system, and keep them for a minute after their end.
#[tokio::test]
async fn a_node_that_may_take_any_port_gets_one_that_is_also_free_for_tcp() {
    let node = lone_node(&authority());
    assert!(free_port::PORTS.contains(&node.address().port()), "{}", node.address());
    TcpStream::connect(node.address()).await.expect("the node listens");
}

#[tokio::test]
async fn only_later_clients_are_served_on_other_threads_and_all_hear_why_the_node_stops() {
    let authority = authority();
    let (mut node, mut clients) =
        (node_with(&authority, Limits { connection_threads: 2, ..Limits::default() }), Vec::new());
    while count_clients(&node, |slot| slot.courier.is_some()) < 4 {
        assert!(clients.len() < 50, "no client has another thread");
        let mut client = connect(&dialer(&authority), &node).await;
        exchange(&mut client, &mut node, 100_000).await;
        clients.push(client);
    }
    assert!(count_clients(&node, |slot| slot.courier.is_none()) > 0);
    node.transport.close("stopped").await;
    for client in &mut clients {
        assert_eq!(end_of(client).await, ConnectionLost::ClosedByNode { because: "stopped".to_owned() });
    }
}

#[tokio::test]
async fn a_relay_leads_only_to_members_and_both_nodes_check_the_client() {
    let authority = authority();
    let (mut relay, mut member) = pair(&authority);
    relay.wait_up(2).await;
    let address = relay.address().to_string();
    let dialers = [dialer(&authority), dialer(&authority).quic_only()];
    for dialer in &dialers {
        let dial = async |id| dialer.dial_through(&address, NodeId(id), CLUSTER, TIMEOUT).await;
        let mut client = dial(2).await.unwrap().expect("it is a member");
        let subject_of =
            |event| if let TransportEvent::ClientOpened { subject, .. } = event { Some(subject) } else { None };
        assert_eq!(member.wait("client opened", subject_of).await.path(), "client/test");
        exchange(&mut client, &mut member, 1 << 20).await;
        assert_eq!(dial(1).await.unwrap().expect("it is the relay itself").node(), NodeId(1));
        assert!(dial(3).await.unwrap().is_none());

        member.transport.set_client_rules(super::revoking(vec![("test".to_owned(), i64::MAX)])).unwrap();
        assert!(end_of(&mut client).await.to_string().contains("revoked"));
        assert!(matches!(dial(2).await, Err(DialError::RefusedCertificate { .. })));
        member.transport.set_client_rules(super::revoking(Vec::new())).unwrap();
        relay.transport.set_client_rules(super::revoking(vec![("test".to_owned(), i64::MAX)])).unwrap();
        assert!(!matches!(dial(2).await, Ok(Some(_))));
        relay.transport.set_client_rules(super::revoking(Vec::new())).unwrap();
    }
}

#[tokio::test]
async fn a_client_waits_for_a_slow_answer_but_not_on_a_silent_connection() {
    let authority = authority();
    let mut node = lone_node(&authority);
    let proxy = TcpListener::bind(loopback(0)).await.unwrap();
    let (front, back, (freeze, frozen)) = (proxy.local_addr().unwrap(), node.address(), oneshot::channel::<()>());
    let _kept_open = tokio::spawn(async move {
        let (mut client, mut node) = (proxy.accept().await.unwrap().0, TcpStream::connect(back).await.unwrap());
        tokio::select! {
            _ = tokio::io::copy_bidirectional(&mut client, &mut node) => {}
            _ = frozen => {}
        }
        (client, node)
    });
    let mut client = dialer(&authority).dial(&front.to_string(), None, CLUSTER, TIMEOUT).await.unwrap();
    client.send([Request { id: 1, ask: RequestBody::Status }]).unwrap();
    node.wait_requests().await;
    timeout(endpoint::IDLE_MIN * 3 / 2, client.responses()).await.expect_err("pings keep the connection");
    drop(freeze);
    assert_eq!(end_of(&mut client).await, ConnectionLost::TimedOut);
    assert!(!client.was_unused(), "the outcome is unknown");
}

#[tokio::test]
async fn a_client_learns_that_its_unused_connection_has_read_nothing_more() {
    let authority = authority();
    let limits =
        Limits { client_connections_kept: 0, unused_time_max: Duration::from_millis(300), ..Limits::default() };
    let mut node = node_with(&authority, limits);
    let mut client = connect(&dialer(&authority), &node).await;
    exchange(&mut client, &mut node, 1).await;
    end_of(&mut client).await;
    assert!(client.was_unused());
}

#[tokio::test]
async fn the_oldest_connection_without_a_hello_makes_room() {
    let node = node_with(&authority(), Limits { tcp_handshakes_max: 1, ..Limits::default() });
    let (oldest, _newest) =
        (std::net::TcpStream::connect(node.address()), std::net::TcpStream::connect(node.address()));
    oldest.as_ref().unwrap().set_nonblocking(true).unwrap();
    TcpStream::from_std(oldest.unwrap()).unwrap().read_u8().await.expect_err("it is closed");
}

#[tokio::test]
async fn a_client_that_wanted_another_member_is_not_reported() {
    let authority = authority();
    let mut node = lone_node(&authority);
    for dialer in [dialer(&authority), dialer(&authority).quic_only()] {
        let dialled = dialer.dial(&node.address().to_string(), NodeId(1), CLUSTER, TIMEOUT).await;
        assert!(matches!(dialled, Err(DialError::WrongNode { .. })));
        let _next = connect(&dialer, &node).await;
        node.wait("client opened", |event| match event {
            TransportEvent::PeerRefused { because, .. } => panic!("{because}"),
            event => matches!(event, TransportEvent::ClientOpened { .. }).then_some(()),
        })
        .await;
    }
}

/// Attack: a stranger connects to the TCP port that shows peers the end of a process.
#[tokio::test]
async fn the_port_of_a_node_shows_its_end_to_peers() {
    let node = lone_node(&authority());
    let address = node.address();
    let word = node.transport.shared.exit_port.word;
    exit_notice::connect_to(address, word.map(|byte| !byte)).await.expect_err("it may be another program");
    let mut held = exit_notice::connect_to(address, word).await.unwrap();
    timeout(Duration::from_millis(50), exit_notice::ended(&mut held)).await.expect_err("the node runs");
    drop(node);
    timeout(TIMEOUT, exit_notice::ended(&mut held)).await.expect("the node has ended");
}

#[tokio::test]
async fn a_silent_connection_counts_as_a_peer_only_at_a_node_that_has_taken_another_port() {
    let authority = authority();
    let (mut node, _peer) = pair(&authority);
    node.wait_up(2).await;
    let shared = &node.transport.shared;
    let mut announced = shared.roster().get(NodeId(2)).unwrap().exit_port();
    announced.wait_for(Option::is_some).await.unwrap();
    let mut late = TcpStream::connect(node.address()).await.unwrap();
    timeout(tcp_port::FIRST_BYTE_WAIT * 2, late.read_u8()).await.expect_err("the node waits for a hello");
    secure(&authority, late).await;

    let moved = setup(&authority, 2, loopback(0), Vec::new());
    let moved = Transport::start(moved, &TcpPort::Taken, Default::default(), mpsc::channel(1).0).unwrap();
    let announced = moved.shared.exit_port.clone();
    let mut silent = TcpStream::connect((moved.local_addr().ip(), announced.port)).await.unwrap();
    let mut word = announced.word.map(|byte| !byte);
    silent.read_exact(&mut word).await.expect("it need not ask");
    assert_eq!(word, announced.word);
}

async fn secure(authority: &Authority, stream: TcpStream) -> Carrier {
    let config = endpoint::native_client_tls(&client(authority, "test"), true).unwrap();
    let config = endpoint::offering(&config, &[endpoint::CLIENT_ALPN]);
    let stream = tls::connect(config, any_server_name(CLUSTER), tls::tcp_pipe(stream)).await;
    carrier::Secured::Tls(stream.unwrap()).into_carrier()
}

#[tokio::test]
async fn a_client_is_refused_if_its_ca_is_retired_before_its_hello() {
    let (retired, next) = (authority(), authority());
    let mut node = lone_node(&retired);
    let connection = secure(&retired, TcpStream::connect(node.address()).await.unwrap()).await;
    while node.transport.client_count() == 0 {
        tokio::task::yield_now().await;
    }
    node.transport.set_identity(&node_identity(&next, 2)).unwrap();
    if let Ok(mut client) = client_connection::greet(&connection, NodeId(2), CLUSTER).await {
        assert!(end_of(&mut client).await.to_string().contains("no longer trusted"));
    }
    assert_eq!(count_clients(&node, |_| true), 0);
}

#[tokio::test]
async fn behind_a_balancer_that_drops_udp_a_client_retries_tcp_and_reports_its_error() {
    let authority = authority();
    let node = lone_node(&authority);
    let (balancer, _silent) = loop {
        let tcp = TcpListener::bind(loopback(0)).await.unwrap();
        if let Ok(udp) = std::net::UdpSocket::bind(tcp.local_addr().unwrap()) {
            break (tcp, udp);
        }
    };
    let (front, back) = (balancer.local_addr().unwrap().to_string(), node.address());
    tokio::spawn(async move {
        drop(balancer.accept().await);
        let (mut client, mut node) = (balancer.accept().await.unwrap().0, TcpStream::connect(back).await.unwrap());
        tokio::spawn(async move { tokio::io::copy_bidirectional(&mut client, &mut node).await });
        while balancer.accept().await.is_ok() {}
    });
    let dialer = dialer(&authority);
    dialer.dial(&front, None, CLUSTER, TIMEOUT).await.unwrap();
    assert!(matches!(dialer.dial(&front, None, CLUSTER, TIMEOUT).await, Err(DialError::Lost { .. })));
}

#[tokio::test]
async fn both_sides_name_the_proxy_header_of_a_load_balancer() {
    let authority = authority();
    for header in [&b"PROXY UNKNOWN\r\n"[..], b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0"] {
        let mut node = lone_node(&authority);
        let balancer = TcpListener::bind(loopback(0)).await.unwrap();
        let (front, back) = (balancer.local_addr().unwrap().to_string(), node.address());
        tokio::spawn(async move {
            let (mut client, _) = balancer.accept().await?;
            let mut server = TcpStream::connect(back).await?;
            server.write_all(header).await?;
            tokio::io::copy_bidirectional(&mut client, &mut server).await
        });
        let error = dialer(&authority).dial(&front, None, CLUSTER, TIMEOUT).await.err().expect("it is refused");
        assert!(!error.is_denied() && error.to_string().contains("PROXY header"), "{error}");
        assert!(node.wait_refused().await.1.contains("PROXY header"));
    }
}

#[tokio::test]
async fn a_load_balancer_that_never_answers_is_not_reported_as_a_closed_port() {
    let balancer = TcpListener::bind(loopback(0)).await.unwrap();
    let front = balancer.local_addr().unwrap().to_string();
    let dialled = dialer(&authority()).dial(&front, None, CLUSTER, Duration::from_secs(1)).await;
    let error = dialled.err().expect("no node answers");
    assert!(error.is_silence(), "{error}");
}
