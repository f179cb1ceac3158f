//! Certificates and trusted authorities change while nodes run.

use super::endpoint::peer_of;
use super::*;

/// The serial number of the certificate that a node shows now.
async fn certificate_serial(by: &Node, to: &Identity) -> String {
    let (endpoint, config) = stranger(to);
    let name = node_server_name(CLUSTER, NodeId(2));
    let connecting = endpoint.connect_with(config, by.address(), &name).expect("the address can be dialled");
    let connection = connecting.await.expect("the node is trusted");
    peer_of(&connection).expect("it is a certificate").expect("it shows one").serial
}

async fn connect_as(identity: Identity, node: &Node) -> Result<ClientConnection, DialError> {
    let dialler = Dialer::new(identity).expect("a port is free");
    dialler.dial(&node.address().to_string(), NodeId(2), CLUSTER, TIMEOUT).await
}

#[tokio::test]
async fn new_connections_use_a_new_identity_and_open_ones_stay() {
    let authority = authority();
    let (mut one, mut two) = pair(&authority);
    one.wait_up(2).await;
    two.wait_up(1).await;
    let observer = node_identity(&authority, 1);
    let before = certificate_serial(&two, &observer).await;
    let renewed = node_identity(&authority, 2);
    for number in 0..100 {
        one.transport.send(append(1, 2, number, false));
        one.transport.flush();
        if number == 50 {
            two.transport.set_identity(&renewed).expect("it is an identity");
        }
    }
    for number in 0..100 {
        assert_eq!(two.wait_message().await, append(1, 2, number, false));
    }
    let after = certificate_serial(&two, &observer).await;
    assert!(before != after && after == renewed.facts().serial, "{before}, then {after}");
    assert!(one.events.try_recv().is_err(), "the connection was not touched");
}

#[tokio::test]
async fn old_and_new_authority_are_trusted_side_by_side() {
    let old = authority();
    let new = Authority::succeed(&old).expect("a successor can be made");
    let old_client = || client(&old, "old");
    let new_client = || client(&new, "new");
    // The node has not heard of the change yet.
    let mut node = lone_node(&old);
    connect_as(old_client(), &node).await.expect("nothing has changed for it");
    connect_as(new_client(), &node).await.expect("the old authority vouches for the new one");
    // The node's certificate is renewed; the old client has not heard of the change.
    node.transport.set_identity(&node_identity(&new, 2)).expect("it is an identity");
    connect_as(old_client(), &node).await.expect("the old authority vouches for the new one");
    connect_as(new_client(), &node).await.expect("it trusts both");
    let mut of_old = connect_as(old_client(), &node).await.unwrap();
    let mut of_new = connect_as(new_client(), &node).await.unwrap();
    // The change is complete.
    let only_new = node_identity(&new, 2).trusting(&new.certificates()[..1]).expect("these are certificates");
    node.transport.set_identity(&only_new).expect("it is an identity");
    assert!(end_of(&mut of_old).await.to_string().contains("no longer trusted"));
    timeout(Duration::from_millis(50), of_new.responses()).await.expect_err("it stays connected");
    let unverified = connect_as(old_client(), &node).await.err().expect("the link to the old authority is gone");
    assert!(matches!(unverified, DialError::Untrusted { .. }), "{unverified}");
    let with_new_ca = old_client().trusting(&new.certificates()).unwrap();
    let refused = connect_as(with_new_ca, &node).await.err().expect("the old authority is no longer trusted");
    assert!(matches!(refused, DialError::RefusedCertificate { .. }), "{refused}");
    connect_as(new_client(), &node).await.expect("it is of the new authority");
}

/// An old copy of a node's directory has a certificate of an authority that is no longer trusted.
#[tokio::test]
async fn a_peer_with_a_refused_certificate_is_reported_with_what_is_wrong_with_it() {
    let ours = authority();
    let (replaced, expired) = (node_identity(&authority(), 2), ours.issue_node_days_ago(NodeId(2), 400));
    for (identity, expected) in [(replaced, Distrust::Authority), (expired, Distrust::Time)] {
        let identity = trusting(identity, &node_identity(&ours, 1));
        let two = Node::start(TransportSetup { identity, ..setup(&ours, 2, loopback(0), vec![peer(1, loopback(1))]) });
        let mut one = Node::start(setup(&ours, 1, loopback(0), vec![peer(2, two.address())]));
        let down = |event| match event {
            TransportEvent::PeerDown { distrust, .. } => Some(distrust),
            _ => None,
        };
        assert_eq!(one.wait("peer down", down).await, Some(expected));
    }
}

#[tokio::test]
async fn a_new_authority_is_saved_and_loaded_with_all_trusted_ones() {
    let folder = tempfile::tempdir().expect("a directory");
    let old = authority();
    let new = Authority::succeed(&old).expect("a successor can be made");
    new.save(folder.path()).expect("saved");
    let loaded = Authority::load(folder.path()).expect("loaded");
    assert_eq!(loaded.certificates(), new.certificates());
    let node =
        Node::start(TransportSetup { identity: node_identity(&loaded, 2), ..setup(&old, 2, loopback(0), vec![]) });
    connect_as(client(&old, "old"), &node).await.expect("the old authority vouches for the new one");
}

#[tokio::test]
async fn a_client_is_known_by_its_role_and_name() {
    let authority = authority();
    let mut node = lone_node(&authority);
    for role in ClientRole::ALL {
        let identity = authority.issue_client(role, "ann").expect("a client can be issued");
        let _client = connect_as(identity, &node).await.expect("let in");
        let opened = |event| match event {
            TransportEvent::ClientOpened { subject, .. } => Some(subject),
            _ => None,
        };
        let subject = node.wait("client opened", opened).await;
        assert_eq!(subject, Subject::Client { role, name: "ann".to_owned() });
    }
}

#[tokio::test]
async fn a_revoked_client_is_closed_and_refused_until_it_has_a_new_certificate() {
    let authority = authority();
    let mut node = lone_node(&authority);
    let (ann, bob) = (client(&authority, "ann"), client(&authority, "bob"));
    let issued_s = ann.facts().issued_s();
    let connected = connect_as(ann.clone(), &node).await.expect("let in");
    let other = connect_as(bob, &node).await.expect("let in");
    let opened = |event| matches!(event, TransportEvent::ClientOpened { .. }).then_some(());
    node.wait("client opened", opened).await;
    node.wait("client opened", opened).await;
    node.transport.set_client_rules(super::revoking(vec![("ann".to_owned(), issued_s)])).unwrap();
    let lost = end_of(&mut { connected }).await;
    assert_eq!(lost, ConnectionLost::ClosedByNode { because: "the certificate was revoked".to_owned() });
    assert_eq!(other.close_reason(), None);
    let refused = connect_as(ann.clone(), &node).await.err().expect("it was revoked");
    assert!(matches!(refused, DialError::RefusedCertificate { .. }), "{refused}");
    // A certificate that was issued later is accepted.
    node.transport.set_client_rules(super::revoking(vec![("ann".to_owned(), issued_s - 1)])).unwrap();
    connect_as(ann, &node).await.expect("let in");
}

#[tokio::test]
async fn a_connection_may_be_silent_for_longer_than_the_present_election_timeout() {
    let mut node = lone_node(&authority());
    node.transport.set_election_timeout(Duration::from_secs(10));
    let configs = node.transport.shared.configs.lock().expect("no holder of this lock panics");
    assert_eq!(configs.idle, Duration::from_secs(60));
}
