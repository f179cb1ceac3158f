//! Clients and nodes of version 0.1 with those of today, during a rolling upgrade. What they send, byte by byte, is
//! tested in `codec::client::released`.

use raftctl_kv::codec::client::{WireAnswer, WireAsk, encode_request, encode_response, released};

use super::*;

const QUERY: Bytes = Bytes::from_static(b"\x88\x01\x04");

fn query() -> WireRequest {
    WireRequest { id: 5, ask: WireAsk::Query(QUERY) }
}

fn found() -> WireResponse {
    WireResponse { id: 5, answer: WireAnswer::Found { result: b"found".to_vec(), at: Index(9) }, facts: None }
}

/// Waits until `expected` has arrived.
async fn expect_bytes(reader: &mut StreamReader, expected: &BytesMut) {
    while reader.buffer.len() < expected.len() {
        assert!(timeout(TIMEOUT, reader.fill()).await.expect("it comes"), "the stream ended");
    }
    assert_eq!(reader.buffer, expected);
}

#[tokio::test]
async fn requests_and_answers_of_a_client_of_version_0_1_keep_their_form() {
    let authority = authority();
    let mut node = lone_node(&authority);
    let (endpoint, config) = client_endpoint(&client(&authority, "test"), loopback(0)).expect("a port is free");
    let dialled = endpoint
        .connect_with(config.to(node.address()), node.address(), &any_server_name(CLUSTER))
        .expect("it can be dialled");
    let (mut send, receive) = dialled.await.expect("it is let in").open_bi().await.expect("it is open");
    let hello = Hello { messages: released::VERSION, ..hello(0, ConnectionKind::Client) };
    assert!(send_hello(&mut send, &hello).await);
    let mut reader = StreamReader::new(receive);
    reader.hello().await.expect("the node greets");

    let (mut request, mut response) = (BytesMut::new(), BytesMut::new());
    encode_request(query(), released::VERSION, &mut request);
    send.write_all(&request).await.expect("the connection is there");
    let (id, requests) = node.wait_requests().await;
    assert_eq!(requests, [query()]);
    node.transport.answer(id, found());
    node.transport.flush();
    encode_response(found(), released::VERSION, &mut response);
    expect_bytes(&mut reader, &response).await;
}

#[tokio::test]
async fn a_node_of_version_0_1_gets_requests_in_its_own_form() {
    let authority = authority();
    let (endpoint, _) = stranger(&node_identity(&authority, 2));
    let address = endpoint.local_addr().expect("it has an address").to_string();
    let serve = async {
        let connection = endpoint.accept().await.expect("it is open").await.expect("the client is trusted");
        let (mut send, receive) = connection.accept_bi().await.expect("the client opens a stream");
        let mut reader = StreamReader::new(receive);
        reader.hello().await.expect("the client greets");
        let hello = Hello { messages: released::VERSION, ..hello(2, ConnectionKind::Client) };
        assert!(send_hello(&mut send, &hello).await);
        let (mut request, mut response) = (BytesMut::new(), BytesMut::new());
        encode_request(query(), released::VERSION, &mut request);
        expect_bytes(&mut reader, &request).await;
        encode_response(found(), released::VERSION, &mut response);
        send.write_all(&response).await.expect("the connection is there");
        connection.closed().await;
    };
    let ask = async {
        let dialer = dialer(&authority);
        let mut client = dialer.dial(&address, NodeId(2), CLUSTER, TIMEOUT).await.expect("the node lets it in");
        client.send([query()]).expect("the connection is there");
        assert_eq!(responses(&mut client).await, Ok(vec![found().into()]));
    };
    timeout(TIMEOUT, async { tokio::join!(serve, ask) }).await.expect("both come to an end");
}
