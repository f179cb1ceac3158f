//! Hostile connections and datagrams, and honest requests that are answered meanwhile.

use rcgen::{
    CertificateParams, CertificateSigningRequestParams, DnType, ExtendedKeyUsagePurpose, Issuer, KeyPair, SanType,
};
use rustls::pki_types::{CertificateDer, CertificateSigningRequestDer};

use super::endpoint::{CLIENT_ALPN, PEER_ALPN};
use super::identity::SigningRequest;
use super::*;

/// Longer than the pause after which a node repeats an unanswered handshake.
const QUIET: Duration = Duration::from_millis(1_500);

/// A certificate for node 1, signed by any `issuer`.
fn forged(
    issuer: (&[u8], KeyPair),
    usages: Vec<ExtendedKeyUsagePurpose>,
    chain: &[Vec<u8>],
    of: &Authority,
) -> Identity {
    let request = SigningRequest::create().expect("a key can be made");
    let der = request.der().expect("it can sign");
    let der = CertificateSigningRequestDer::from(der);
    let key = CertificateSigningRequestParams::from_der(&der).expect("it is a request").public_key;
    let mut params = CertificateParams::new([node_server_name(CLUSTER, NodeId(1))]).expect("a plain name");
    params.distinguished_name.push(DnType::CommonName, "n1");
    let uri = format!("raftctl://{CLUSTER}/node/1");
    params.subject_alt_names.push(SanType::URI(uri.try_into().expect("it is ASCII")));
    params.extended_key_usages = usages;
    let (certificate, issuer_key) = issuer;
    let issuer = Issuer::from_ca_cert_der(&CertificateDer::from(certificate), issuer_key).expect("a certificate");
    let leaf = params.signed_by(&key, &issuer).expect("it signs").der().to_vec();
    let chain: Vec<_> = [leaf].into_iter().chain(chain.iter().cloned()).collect();
    request.complete(&chain, &of.certificates(), None).expect("the key fits")
}

/// Attack: a certificate for servers only, or one signed by a node.
#[tokio::test]
async fn certificates_with_another_issuer_or_usage_are_refused() {
    let ours = authority();
    let mut node = lone_node(&ours);
    let both = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    let authority = ours.certificates().remove(0);
    let authority_key = || KeyPair::try_from(ours.key()).expect("it is a key");
    let leaf = node_identity(&ours, 3);
    let leaf_key = KeyPair::try_from(leaf.key().secret_der()).expect("it is a key");
    let leaf_der = leaf.chain()[0].to_vec();
    let server_only = vec![ExtendedKeyUsagePurpose::ServerAuth];
    for (what, identity) in [
        ("signed by a node", forged((&leaf_der, leaf_key), both.clone(), core::slice::from_ref(&leaf_der), &ours)),
        ("for servers only", forged((&authority, authority_key()), server_only, &[], &ours)),
    ] {
        let error = intrude(&identity, node.address(), hello(1, ConnectionKind::Consensus)).await;
        let error = error.err().unwrap_or_else(|| panic!("{what}: let in"));
        assert!(super::close::alert(&error).is_some(), "{what}: {error}");
        node.wait_refused().await;
    }
    // For comparison: a certificate made in the same way, with the right usages.
    let right = forged((&authority, authority_key()), both, &[], &ours);
    intrude(&right, node.address(), hello(1, ConnectionKind::Consensus)).await.expect("it is right");
}

/// Attack: a protocol that a node does not speak.
#[tokio::test]
async fn peers_and_clients_without_a_certificate_are_refused() {
    let ours = authority();
    let mut node = lone_node(&ours);
    let identity = node_identity(&ours, 1);
    for (alpn, kind) in [(PEER_ALPN, ConnectionKind::Consensus), (CLIENT_ALPN, ConnectionKind::Client)] {
        let (endpoint, _) = stranger(&identity);
        let result = intrude_with(endpoint, nobody(&identity, alpn), node.address(), hello(1, kind)).await;
        let error = result.err().expect("a client without a certificate was let in");
        assert!(is_refused(&error) && error.to_string().contains("a certificate is required"), "{error}");
    }
    node.wait_refused().await;
    let (endpoint, _) = stranger(&identity);
    let config = nobody(&identity, b"h3");
    let error = intrude_with(endpoint, config, node.address(), hello(1, ConnectionKind::Client)).await.err();
    assert_eq!(error.as_ref().and_then(super::close::alert), Some("no common application protocol".into()));
}

/// Attack: one byte and silence, too many connections, answers that are never read.
#[tokio::test]
async fn connections_that_send_one_byte_and_stop_are_closed_and_others_are_served() {
    let ours = authority();
    let limits = Limits { hello_time_max: Duration::from_secs(2), ..Limits::default() };
    let node = Node::start(TransportSetup { limits, ..setup(&ours, 2, loopback(0), vec![peer(1, loopback(1))]) });
    let (endpoint, config) = stranger(&node_identity(&ours, 1));
    let name = node_server_name(CLUSTER, NodeId(2));
    let mut silent = Vec::new();
    for _ in 0..50 {
        let connecting = endpoint.connect_with(config.clone(), node.address(), &name).expect("it can be dialled");
        let connection = connecting.await.expect("the certificate is right");
        let (mut send, receive) = connection.open_bi().await.expect("a stream opens");
        send.write_all(&[9]).await.expect("the connection is there");
        silent.push((connection, send, receive));
    }
    connect(&dialer(&ours), &node).await;
    for (connection, ..) in &silent {
        let error = timeout(TIMEOUT, connection.closed()).await.expect("it is closed");
        assert!(is_refused(&error), "{error}");
    }
}

#[tokio::test]
async fn damaged_copies_of_a_valid_first_packet_do_no_harm() {
    let ours = authority();
    let node = lone_node(&ours);
    let (packet, length) = first_packet(&ours).await;
    let attacker = UdpSocket::bind(loopback(0)).expect("a loopback port is free");
    for round in 0..600 {
        let mut copy = packet.clone();
        copy.truncate([length, length / 2, length + 1, 9_000, 65_507][round % 5]);
        if round >= 5 {
            let at = round * 2 % copy.len().min(length);
            copy[at] ^= 1 << (round % 8);
        }
        attacker.send_to(&copy, node.address()).expect("loopback takes it");
    }
    connect(&dialer(&ours), &node).await;
}

/// RFC 9000 §8.1: otherwise an attacker with a forged address could make a node flood a third machine. The limit is
/// three times the received bytes, and quinn always finishes the datagram that reaches it.
/// Attack: a forged source address makes a node send much.
#[tokio::test]
async fn a_client_that_has_not_proved_its_address_is_sent_less_than_four_times_what_it_sent() {
    let ours = authority();
    let node = lone_node(&ours);
    let (packet, length) = first_packet(&ours).await;
    let silent = tokio::net::UdpSocket::bind(loopback(0)).await.expect("a loopback port is free");
    silent.send_to(&packet[..length], node.address()).await.expect("loopback takes it");
    let (mut answer, mut received) = (vec![0; packet.len()], 0);
    while let Ok(bytes) = timeout(QUIET, silent.recv(&mut answer)).await {
        received += bytes.expect("the socket works");
    }
    assert!(received > 0, "an honest first packet is answered");
    assert!(received < 4 * length, "{received} bytes for {length}");
}

/// The first packet of an honest client, caught on its way: a buffer of the longest datagram, and the packet's length.
async fn first_packet(authority: &Authority) -> (Vec<u8>, usize) {
    let trap = tokio::net::UdpSocket::bind(loopback(0)).await.expect("a loopback port is free");
    let (endpoint, config) = stranger(&node_identity(authority, 1));
    let address = trap.local_addr().expect("it has an address");
    let _connecting = endpoint.connect_with(config, address, "anybody").expect("it can be dialled");
    let mut packet = vec![0; 65_507];
    let length = timeout(TIMEOUT, trap.recv(&mut packet)).await.expect("it dials").expect("it arrives");
    (packet, length)
}
