//! Joiners without a certificate: the right node, an impostor, and joiners that only occupy places.

use super::endpoint::JOIN_ALPN;
use super::identity::authority_hash;
use super::join::{JOIN_BYTES_MAX, JoinError, SILENT_JOINERS_MAX, send_request};
use super::*;

fn hash(authority: &Authority) -> [u8; 32] {
    authority_hash(&authority.certificates()[0]).expect("it is a certificate")
}

impl Node {
    async fn wait_joiner(&mut self) -> (JoinerId, Bytes) {
        self.wait("a request", |event| match event {
            TransportEvent::JoinRequest { joiner, request, .. } => Some((joiner, request)),
            _ => None,
        })
        .await
    }
}

#[tokio::test]
async fn a_joiner_gets_an_answer_to_its_request() {
    let authority = authority();
    let mut node = lone_node(&authority);
    let address = node.address().to_string();
    let answer = send_request(&address, hash(&authority), |cluster| format!("let me into {cluster}").into(), TIMEOUT);
    let answered = async {
        let (joiner, request) = node.wait_joiner().await;
        assert_eq!(request, format!("let me into {CLUSTER}"));
        node.transport.answer_joiner(joiner, Bytes::from(vec![7; JOIN_BYTES_MAX]));
    };
    let (answer, ()) = tokio::join!(answer, answered);
    let answer = answer.expect("an answer comes");
    assert_eq!((answer.answer.len(), answer.cluster, answer.address), (JOIN_BYTES_MAX, CLUSTER, node.address()));
}

#[tokio::test]
async fn a_token_of_the_old_authority_still_leads_to_the_cluster() {
    let old = authority();
    let new = Authority::succeed(&old).expect("a successor can be made");
    let setup = TransportSetup { identity: node_identity(&new, 2), ..setup(&old, 2, loopback(0), Vec::new()) };
    let mut node = Node::start(setup);
    let address = node.address().to_string();
    for authority in [&old, &new] {
        let answered = async {
            let (joiner, _) = node.wait_joiner().await;
            node.transport.answer_joiner(joiner, Bytes::from_static(b"accept"));
        };
        let (answer, ()) = tokio::join!(send_request(&address, hash(authority), |_| Vec::new(), TIMEOUT), answered);
        assert_eq!(answer.expect("an answer comes").answer, "accept");
    }
}

#[tokio::test]
async fn a_certificate_that_is_not_valid_yet_is_reported_as_a_wrong_clock() {
    let authority = authority();
    let setup = setup(&authority, 2, loopback(0), Vec::new());
    let identity = authority.issue_node_days_ago(NodeId(2), -1);
    let node = Node::start(TransportSetup { identity, ..setup });
    let answer =
        send_request(&node.address().to_string(), hash(&authority), |_| panic!("it has proved nothing"), TIMEOUT).await;
    let refused = answer.expect_err("the certificate begins tomorrow");
    assert!(refused.is_about_time(), "{refused:?}");
    let text = refused.to_string();
    assert!(text.contains("not valid yet") && text.contains("the local clock says"), "{text}");
    assert!(!text.contains("does not belong"), "{text}");
}

/// Attack: an impostor answers at an address of a token.
#[tokio::test]
async fn an_impostor_gets_no_request() {
    let ours = authority();
    let trusted = node_identity(&ours, 2);
    let same_name = Authority::create("demo", CLUSTER).expect("an authority can be made");
    let impostors = [
        ("of another authority", node_identity(&same_name, 2)),
        // It shows the true authority's certificate, which any client of a node can copy.
        ("behind the true authority", trusting(node_identity(&same_name, 2), &trusted)),
        ("a client of the cluster", client(&ours, "mallory")),
    ];
    for (what, identity) in impostors {
        let setup = TransportSetup { identity, ..setup(&ours, 2, loopback(0), Vec::new()) };
        let mut impostor = Node::start(setup);
        let address = impostor.address().to_string();
        let secret = |_| panic!("{what}: the request was built");
        let error = send_request(&address, hash(&ours), secret, TIMEOUT).await.expect_err(what);
        assert!(matches!(error, JoinError::WrongAuthority { .. }), "{what}: {error}");
        // The impostor sees a refused handshake.
        let (_, because) = impostor.wait_refused().await;
        assert!(because.contains("refused this node's certificate"), "{what}: {because}");
        assert!(impostor.events.try_recv().is_err(), "{what}: it got more");
    }
}

#[tokio::test]
async fn a_joiner_gets_an_error_if_no_node_answers() {
    let socket = UdpSocket::bind(loopback(0)).expect("a loopback port is free");
    let address = socket.local_addr().expect("it has an address").to_string();
    let silent = send_request(&address, [0; 32], |_| Vec::new(), Duration::from_millis(100)).await;
    assert!(matches!(silent, Err(JoinError::Nobody { .. })), "{silent:?}");
    drop(socket);
    let nobody = send_request(&address, [0; 32], |_| Vec::new(), TIMEOUT).await;
    assert!(matches!(nobody, Err(JoinError::Nobody { .. })), "{nobody:?}");
    let nowhere = send_request("not an address", [0; 32], |_| Vec::new(), TIMEOUT).await;
    assert!(matches!(nowhere, Err(JoinError::Resolve { .. })), "{nowhere:?}");
}

/// Attack: joining nodes that stall, or send too much.
#[tokio::test]
async fn joiners_that_stall_or_send_too_much_are_closed_and_others_are_served() {
    let authority = authority();
    let limits = Limits { hello_time_max: Duration::from_secs(2), ..Limits::default() };
    let mut node = Node::start(TransportSetup { limits, ..setup(&authority, 2, loopback(0), Vec::new()) });
    let address = node.address().to_string();
    let identity = node_identity(&authority, 1);
    let (endpoint, _) = stranger(&identity);
    let mut stalled = Vec::new();
    for _ in 0..SILENT_JOINERS_MAX {
        let config = nobody(&identity, JOIN_ALPN);
        let name = node_server_name(CLUSTER, NodeId(2));
        let connecting = endpoint.connect_with(config, node.address(), &name).expect("the address can be dialled");
        let connection = connecting.await.expect("anybody may connect");
        let (mut send, receive) = connection.open_bi().await.expect("a stream opens");
        send.write_all(&[9]).await.expect("the connection is there");
        stalled.push((connection, send, receive));
    }
    let busy = send_request(&address, hash(&authority), |_| Vec::new(), TIMEOUT).await.expect_err("there is no room");
    assert!(matches!(busy, JoinError::Refused { .. }), "{busy}");
    for (connection, ..) in &stalled {
        let error = timeout(TIMEOUT, connection.closed()).await.expect("it is closed");
        assert_eq!(close_code(&error), Some(u64::from(CloseCode::Protocol.number())), "{error}");
    }
    let long = send_request(&address, hash(&authority), |_| vec![0; JOIN_BYTES_MAX + 1], TIMEOUT).await;
    assert!(matches!(long, Err(JoinError::Refused { .. })), "{long:?}");
    let answered = async {
        let (joiner, _) = node.wait_joiner().await;
        node.transport.answer_joiner(joiner, Bytes::new());
    };
    let (answer, ()) = tokio::join!(send_request(&address, hash(&authority), |_| vec![1], TIMEOUT), answered);
    answer.expect("there is room again");
}
