//! The answer of a node to each request of the native protocol, from each kind of identity.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use raftctl_kv::api::{
    Administration, Answer, CertifyRequest, Consistency, CutLinks, Keys, MemberChange, Query, Refused, Request,
    RequestBody, SettingsChange,
};
use raftctl_kv::codec::client::{Question, encode_query};
use raftctl_kv::state_machine::{Command, Operation, StoreQuery, StoreRequest, Update, UserChange};
use raftctl_raft::{Index, LogId, NodeId, Settings, SnapshotId};
use raftctl_storage::layout::{NodeFile, identity_dir};
use raftctl_transport::identity::{Authority, SigningRequest, Subject};
use raftctl_transport::{Dialer, Identity};

use crate::applications::etcd::node_dir;
use crate::common::{Home, TIMEOUT, assert_recorded, wait_for};

const FILE: &str = "cluster: demo
nodes: [{name: n1}, {name: n2}, {name: n3}, {name: n4, role: learner}]
raft: {election_timeout: 5s}
clients: {backup: {role: reader, backups: true}}";

fn key_requests(key: &str) -> Vec<(String, RequestBody)> {
    let (consistency, at_least) = (Consistency::Stale, Index(0));
    let command = raftctl_client::encode(&Update::Command(Command { key: key.into(), operation: Operation::Delete }));
    let read = |query| RequestBody::Read { query, consistency, at_least };
    let watch = |keys| RequestBody::Watch { keys, after: at_least, previous: false, wait: Duration::ZERO };
    let sums = Question::new(StoreQuery::Sums { prefix: key.into(), separator: b'/' }, consistency, at_least);
    let all = [
        ("write", RequestBody::Write(command.clone())),
        ("traced write", RequestBody::Traced(command)),
        ("get", read(Query::Get { key: key.into() })),
        ("scan", read(Query::Scan { prefix: key.into(), after: None, limit: 1, keys_only: true })),
        ("watch", watch(Keys::One(key.into()))),
        ("watch prefix", watch(Keys::Prefix(key.into()))),
        ("query", RequestBody::Query(encode_query(&sums))),
    ];
    all.map(|(name, ask)| (format!("{name} {key}"), ask)).into()
}

/// At a follower, none of these changes the answer to another one.
fn requests(sender: &Identity, receiver: NodeId) -> Vec<(String, RequestBody)> {
    let own_id = if let Subject::Node(id) = sender.subject() { *id } else { receiver };
    let renewal = sender.facts().renewal(SigningRequest::create().unwrap().der().unwrap());
    let of_admin = CertifyRequest { subject: "admin/other".to_owned(), ..renewal.clone() };
    let snapshot = SnapshotId { last: LogId::ZERO, size_bytes: 1, digest: 0 };
    let administration = [
        ("config", Administration::Config),
        ("remove itself", Administration::Change(MemberChange::Remove(own_id))),
        ("remove another", Administration::Change(MemberChange::Remove(receiver))),
        ("promote itself", Administration::Change(MemberChange::Promote(own_id))),
        ("certify itself", Administration::Certify(renewal)),
        ("certify an admin", Administration::Certify(of_admin)),
        ("CA key", Administration::AuthorityKey),
        ("renew", Administration::Renew),
        ("sign", Administration::Sign(Vec::new())),
        ("rotate the CA", Administration::Succeed),
    ];
    let user_change = raftctl_client::encode_request(&StoreRequest::ChangeUsers(UserChange::TurnOff));
    let plain = [
        ("change users", RequestBody::Write(user_change)),
        ("status", RequestBody::Status),
        ("metrics", RequestBody::Metrics),
        ("snapshot", RequestBody::Snapshot { at_least: Index(0) }),
        ("snapshot part", RequestBody::SnapshotPart { snapshot, offset: 0, length: 1 }),
        ("transfer", RequestBody::Transfer { to: None }),
        ("cut", RequestBody::Cut { links: CutLinks::default(), lasts: None }),
        ("heal", RequestBody::Heal { peers: Vec::new() }),
    ];
    let others = [
        (
            "settings",
            RequestBody::ChangeSettings(Box::new(SettingsChange { settings: Settings::default(), only_if: None })),
        ),
        ("set witness", RequestBody::SetWitness(String::new())),
        ("check witness", RequestBody::CheckWitness),
        ("probe witness", RequestBody::ProbeWitness { address: String::new(), marker: 0 }),
        ("events", RequestBody::Story(Default::default())),
        ("faults", RequestBody::InjectFaults(Box::default())),
        ("client faults", RequestBody::ReadClientFaults),
        ("read file", RequestBody::ReadFile(Default::default())),
        ("list clients", RequestBody::ListClients),
        ("share clients", RequestBody::ShareClients("".into())),
        ("declare", RequestBody::Declare("".into())),
        ("keep", RequestBody::Keep("".into())),
    ];
    let plain = plain.into_iter().chain(administration.map(|(name, ask)| (name, RequestBody::Administer(ask))));
    let all = plain.chain(others).map(|(name, ask)| (name.to_owned(), ask));
    all.chain(key_requests("shop/a")).chain(key_requests("pay/a")).collect()
}

fn outcome(answer: &Answer) -> &str {
    match answer {
        // Without the name of the sender, so that equal refusals share a line.
        Answer::Refused(Refused::Denied { because }) => {
            because.text.split_once(" is ").map_or(because.text.as_str(), |(_, rest)| rest)
        }
        answer => answer.outcome(),
    }
}

fn clients(home: &Home) -> Vec<(&'static str, Identity)> {
    let kinds: [(&str, &[&str]); 6] = [
        ("operator", &["--role", "admin"]),
        ("writer", &["--role", "client"]),
        ("reader", &["--role", "reader"]),
        ("renewable", &["--role", "reader", "--renewable"]),
        ("limited", &["--role", "client", "--prefix", "shop/"]),
        ("backup", &[]),
    ];
    let issue = |(name, options): (&'static str, &[&str])| {
        let out = home.0.path().join(format!(".{name}"));
        home.ok(&[&["cert", "issue", "--name", name, "--out", out.to_str().unwrap()], options].concat());
        (name, Identity::load(&out).unwrap())
    };
    kinds.map(issue).into()
}

#[tokio::test]
#[ignore = "thorough"]
async fn each_identity_gets_the_recorded_answer_to_each_request() {
    let home = Home::new();
    let file = home.0.path().join(".demo.yaml");
    std::fs::write(&file, FILE).unwrap();
    home.ok(&["cluster", "up", "-d", file.to_str().unwrap()]);
    let mut senders = clients(&home);
    let leader = home.ok(&["leader"]).stdout.trim().to_owned();
    let followers: Vec<_> = ["n1", "n2", "n3"].into_iter().filter(|node| *node != leader).collect();
    let keys = |node| identity_dir(&node_dir(&home, node));
    let nodes = [("leader", leader.as_str()), ("voter", followers[1]), ("learner", "n4")];
    senders.extend(nodes.map(|(name, node)| (name, Identity::load(&keys(node)).unwrap())));
    let authority = wait_for("the follower has the CA key", || Authority::load(&keys(followers[0])).ok());
    senders.push(("newcomer", authority.issue_node(NodeId(9), &[]).unwrap()));
    home.ok(&["status", "--wait", "healthy"]);
    let receiver = NodeFile::read(&node_dir(&home, followers[0])).unwrap();

    let mut table = BTreeMap::<(String, String), Vec<&str>>::new();
    for (sender, identity) in senders {
        let dialer = Dialer::new(identity.clone()).unwrap();
        let mut link = dialer.dial(&receiver.advertise, receiver.id, identity.cluster(), TIMEOUT).await.unwrap();
        for (id, (request, ask)) in (1..).zip(requests(&identity, receiver.id)) {
            link.send([Request { id, ask }]).unwrap();
            let answers = tokio::time::timeout(TIMEOUT, link.responses()).await.expect(&request).unwrap();
            table.entry((request, outcome(&answers[0].answer).to_owned())).or_default().push(sender);
        }
    }
    let mut text = String::new();
    for ((request, outcome), senders) in table {
        writeln!(text, "{request:20} {outcome}: {}", senders.join(" ")).unwrap();
    }
    assert_recorded("access/admission.txt", &text);
}
