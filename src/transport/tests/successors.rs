//! What the holder of a spare CA, or of a predecessor's keys, cannot do.

use rustls::pki_types::CertificateDer;

use super::*;
use crate::identity::{NODE_ADMIN, Predecessor, Replaced, SpareCa, Subject};
use crate::testing::{Caller, handshake};

fn take_over(old: &Authority, spare: &SpareCa, id: ClusterId) -> Authority {
    let replaced = Replaced::new(old.cluster(), LogId::new(7, 2), 1);
    Authority::take_over("demo", id, spare, &old.certificates(), replaced).unwrap()
}

/// An identity of the cluster of `old` that its spare CA has signed, with a chain that leads to `old`.
fn forged(old: &Authority, subject: &Subject) -> Identity {
    let spare = old.spare_for_successor().unwrap();
    let forger = old.signing_with(spare.issuer().unwrap());
    let identity = match subject {
        Subject::Node(id) => node_identity(&forger, id.0),
        Subject::Client { role, name } => forger.issue_client(*role, name).unwrap(),
        Subject::Authority => unreachable!("it has no identity"),
    };
    identity.with_intermediate(CertificateDer::from(spare.chain()[0].clone()))
}

#[test]
fn the_spare_ca_makes_no_node_and_no_client_of_the_running_cluster() {
    let old = authority();
    let (node, rules) = (node_identity(&old, 2), ClientRules::default());
    let forged_node = forged(&old, &Subject::Node(NodeId(1)));
    let forged_admin = forged(&old, &Subject::Client { role: ClientRole::Admin, name: "eve".to_owned() });
    for caller in [&forged_node, &forged_admin] {
        for kind in [Caller::Node, Caller::Program] {
            handshake((kind, caller), &node, &rules).expect_err("a node refuses it as a caller");
        }
    }
    for (kind, caller) in [(Caller::Node, &node), (Caller::Client, &client(&old, "app"))] {
        handshake((kind, caller), &forged_node, &rules).expect_err("it is no node of this cluster");
    }
    let program = (Caller::Program, &client(&old, "app"));
    handshake(program, &forged_node, &rules).expect("other programs cannot tell it from a successor");
}

#[test]
fn a_predecessor_certifies_only_the_clients_that_it_had() {
    let old = Authority::create("demo", ClusterId(0xd1)).unwrap();
    let rules_at = |replaced_ms| ClientRules {
        predecessors: vec![Predecessor::new(old.cluster(), old.certificates(), replaced_ms)],
        ..ClientRules::default()
    };
    let now_ms = u64::try_from(jiff::Timestamp::now().as_millisecond()).unwrap();
    let app = client(&old, "app");
    rules_at(now_ms).judge(app.facts()).expect("it was issued before the takeover");
    rules_at(now_ms - 600_000).judge(app.facts()).expect_err("returning nodes have issued it");
    rules_at(now_ms).judge(client(&old, NODE_ADMIN).facts()).expect_err("it belongs to an old node");

    let new = take_over(&old, &old.spare_for_successor().unwrap(), ClusterId(0xd2));
    let of_old_key = old.signing_for(new.cluster()).issue_client(ClientRole::Admin, "eve").unwrap();
    let impostor = (Caller::Program, &of_old_key);
    handshake(impostor, &node_identity(&new, 1), &rules_at(now_ms)).expect_err("the old CA has no say in the new id");
}

#[tokio::test]
async fn an_old_node_that_calls_its_successor_learns_what_was_kept() {
    let old = authority();
    let new = take_over(&old, &old.spare_for_successor().unwrap(), OTHER_CLUSTER);
    let successor = TransportSetup { cluster: OTHER_CLUSTER, ..setup(&new, 1, loopback(0), Vec::new()) };
    let mut successor = Node::start(successor);
    let predecessors = vec![Predecessor::new(CLUSTER, old.certificates(), 1)];
    successor.transport.set_client_rules(Arc::new(ClientRules { predecessors, ..ClientRules::default() })).unwrap();
    let mut returned = Node::start(setup(&old, 2, loopback(0), vec![peer(3, successor.address())]));
    let (by, replaced) = returned
        .wait("the meeting", |event| match event {
            TransportEvent::Superseded { by, replaced, .. } => Some((by, replaced)),
            TransportEvent::PeerUp { .. } => panic!("the successor is no peer"),
            _ => None,
        })
        .await;
    assert_eq!((by, replaced.kept()), (OTHER_CLUSTER, LogId::new(7, 2)));
}
