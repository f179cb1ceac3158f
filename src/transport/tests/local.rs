//! A client in the process of the node.

use super::*;

#[tokio::test]
async fn a_client_in_the_process_is_served_as_over_a_connection_until_the_node_ends() {
    let authority = authority();
    let small = TransportSetup { max_value_size: 8, ..setup(&authority, 1, loopback(0), Vec::new()) };
    let Node { mut transport, mut events } = Node::start(small);
    let local = transport.local_node();
    let mut connection = local.connect().await.expect("the node runs");
    let Some(TransportEvent::ClientOpened { client, subject, .. }) = events.recv().await else {
        panic!("the event loop gets an event")
    };
    assert_eq!(subject, Subject::Node(NodeId(1)));

    let ask = |id, length| Request { id, ask: RequestBody::Write(vec![0; length].into()) };
    connection.send(vec![ask(1, 4), ask(2, 1 << 20), ask(3, 4)]).await;
    let refused = connection.responses().await.expect("the node runs");
    let because = Refused::ValueTooLarge { size_bytes: 1 << 20, limit_bytes: 8 };
    assert_eq!(refused, [Response { id: 2, answer: Answer::Refused(because) }]);
    let expected = TransportEvent::ClientRequests { client, requests: vec![ask(1, 4), ask(3, 4)] };
    assert_eq!(events.recv().await, Some(expected));

    let answer = |id| Response { id, answer: Answer::Refused(Refused::Busy) };
    for id in [3, 1] {
        transport.answer(client, answer(id));
    }
    transport.flush();
    let answers = connection.responses().await.expect("the node runs");
    assert_eq!(answers, [answer(3), answer(1)]);

    let other = local.connect().await.expect("the node runs");
    let Some(TransportEvent::ClientOpened { client, .. }) = events.recv().await else {
        panic!("the event loop gets an event")
    };
    other.close().await;
    assert_eq!(events.recv().await, Some(TransportEvent::ClientClosed { client }));
    transport.answer(client, answer(4));
    assert!(transport.to_local.is_empty(), "nothing is kept for a client that has gone");
    transport.close("it stops").await;
    assert_eq!(connection.responses().await, None);
}
