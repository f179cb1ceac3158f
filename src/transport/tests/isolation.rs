//! Clients that are cut off on purpose, over TCP and over QUIC.

use super::*;

async fn is_silent_until_healed(carrier: fn(Dialer) -> Dialer) {
    let authority = authority();
    let (mut node, dialer) = (lone_node(&authority), carrier(dialer(&authority)));
    let mut client = connect(&dialer, &node).await;
    client.send([Request { id: 1, ask: RequestBody::Status }]).unwrap();
    let (id, _) = node.wait_requests().await;

    node.transport.isolate_clients(["test".to_owned()].into());
    node.transport.answer(id, transferring(1));
    node.transport.flush();
    let address = node.address().to_string();
    let (lost, dialled) =
        tokio::join!(responses(&mut client), dialer.dial(&address, None, CLUSTER, endpoint::IDLE_MIN));
    assert_eq!(lost, Err(ConnectionLost::TimedOut));
    assert!(matches!(dialled, Err(DialError::Timeout { .. })), "{:?}", dialled.err());

    node.transport.isolate_clients(["other".to_owned()].into());
    connect(&dialer, &node).await.send([Request { id: 2, ask: RequestBody::Status }]).unwrap();
}

#[tokio::test]
async fn an_isolated_client_gets_neither_an_answer_nor_a_reset() {
    tokio::join!(is_silent_until_healed(|dialer| dialer), is_silent_until_healed(Dialer::quic_only));
}
