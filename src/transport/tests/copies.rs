//! Copies of a peer's data directory: only one of them may speak for the peer, in whatever order they connect.

use super::*;

/// The hello of node 1 after these starts of its data directory; 0 stands for the one in the configuration. The entry
/// at `known_at` registers the first of them.
fn start(known_at: u64, ids: &[u128]) -> Hello {
    let ids = ids.iter().map(|id| if *id == 0 { storage(1) } else { StorageId(*id) }).collect();
    Hello { lineage: Lineage { known_at: Index(known_at), ids }, ..hello(1, ConnectionKind::Consensus) }
}

/// The code with which an intruder's connection was closed.
async fn code_of(intruder: &Intruder) -> Option<u64> {
    close_code(&timeout(TIMEOUT, intruder.connection.closed()).await.expect("it is closed"))
}

async fn wait_copy(node: &mut Node) -> bool {
    node.wait("a copy", |event| match event {
        TransportEvent::CopyRefused { peer: NodeId(1), is_outdated, .. } => Some(is_outdated),
        _ => None,
    })
    .await
}

#[tokio::test]
async fn a_copy_waits_while_the_other_one_answers_and_takes_over_when_that_is_gone() {
    let ours = authority();
    let mut node = lone_node(&ours);
    let identity = node_identity(&ours, 1);
    let first = intrude(&identity, node.address(), start(1, &[0, 5])).await.expect("let in");
    node.wait_up(1).await;
    let second = intrude(&identity, node.address(), start(1, &[0, 6])).await.expect("its hello is answered");
    assert!(!wait_copy(&mut node).await, "it is not known yet which of them is outdated");
    assert_eq!(code_of(&second).await, Some(u64::from(CloseCode::Copied.number())));
    assert!(first.connection.close_reason().is_none());
    first.connection.close(0u32.into(), b"stopped");
    node.wait_down(1).await;
    let _third = intrude(&identity, node.address(), start(1, &[0, 6])).await.expect("let in");
    node.wait_up(1).await;
}

#[tokio::test]
async fn an_outdated_copy_is_refused_by_nodes_that_know_of_another_registration() {
    let ours = authority();
    let mut node = lone_node(&ours);
    let identity = node_identity(&ours, 1);
    let outdated = u64::from(CloseCode::Outdated.number());
    let copy = intrude(&identity, node.address(), start(1, &[0, 5])).await.expect("let in");
    node.wait_up(1).await;
    // The original knows a registration that this node has not heard of.
    let _original = intrude(&identity, node.address(), start(9, &[7, 8])).await.expect("let in");
    assert!(wait_copy(&mut node).await);
    assert_eq!(code_of(&copy).await, Some(outdated));
    node.wait_up(1).await;
    let registered = Registration { storage: StorageId(8), at: Index(12), is_committed: true };
    let known = PeerAddress { registered, ..peer(1, loopback(1)) };
    node.transport.set_members(members(vec![known]));
    let again = intrude(&identity, node.address(), start(9, &[7, 9])).await.expect("its hello is answered");
    assert_eq!(code_of(&again).await, Some(outdated));
}

/// Connects with the hello `start`, in a runtime of its own, which then ends like a killed process: without a goodbye.
async fn killed(identity: Identity, address: SocketAddr, start: Hello) {
    let life = move || {
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime can be built");
        let intruder = runtime.block_on(intrude(&identity, address, start)).expect("let in");
        drop(runtime);
        drop(intruder);
    };
    tokio::task::spawn_blocking(life).await.expect("it does not panic");
}

#[tokio::test]
async fn the_ended_process_of_an_earlier_start_does_not_count_as_a_copy() {
    let ours = authority();
    let mut node = lone_node(&ours);
    killed(node_identity(&ours, 1), node.address(), start(1, &[0, 5])).await;
    let registered = Registration { storage: StorageId(6), at: Index(12), is_committed: false };
    node.transport.set_members(members(vec![PeerAddress { registered, ..peer(1, loopback(1)) }]));
    let copies = node.wait("the end of the connection", |event| match event {
        TransportEvent::CopyRefused { .. } => Some(1),
        TransportEvent::PeerDown { .. } => Some(0),
        _ => None,
    });
    assert_eq!(copies.await, 0, "the start that is registered is a later one of the same directory");
}

#[tokio::test]
async fn a_node_learns_from_its_peers_which_of_its_starts_is_registered() {
    let ours = authority();
    let registered = Registration { storage: StorageId(6), at: Index(12), is_committed: true };
    let mut known = PeerAddress { registered, ..peer(2, loopback(1)) };
    let lineage = Lineage { known_at: Index(1), ids: vec![storage(1)] };
    let mut one = Node::start(TransportSetup { lineage, ..setup(&ours, 1, loopback(0), vec![known.clone()]) });
    let lineage = Lineage { known_at: Index(1), ids: [5, 6, 7].map(StorageId).to_vec() };
    let peers = vec![peer(1, one.address())];
    let mut two = Node::start(TransportSetup { lineage, ..setup(&ours, 2, loopback(0), peers) });
    known.address = two.address().to_string();
    one.transport.set_members(members(vec![known]));
    let learned = two.wait("peer up", |event| match event {
        TransportEvent::PeerUp { own_start, .. } => Some(own_start),
        _ => None,
    });
    assert_eq!(learned.await, registered);
}
