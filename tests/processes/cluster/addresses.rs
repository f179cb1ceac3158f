//! Nodes that return with other addresses or advertise a wrong one, and machines that are installed again.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};

use raftctl_storage::layout::NodeFile;
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::common::{Home, Pipe, free_address, raftctl, wait_for, wait_until};

fn directory(home: &Home, node: &str) -> PathBuf {
    home.0.path().join("demo/nodes").join(node)
}

/// Changes `node.yaml` of a node that is down.
fn edit(node: &Path, change: impl FnOnce(&mut NodeFile)) {
    let mut file = NodeFile::read(node).expect("it was made");
    change(&mut file);
    file.write(node).expect("the home can be written");
}

/// A node in the foreground, which ends with its test.
struct Running(Child);

impl Running {
    fn start(home: &Home, words: &[&str]) -> Running {
        Running(
            raftctl(home.0.path(), words).stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("raftctl runs"),
        )
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn has_problem(status: &Value, code: &str, node: &str) -> bool {
    let problems = status["problems"].as_array().expect("a list");
    problems.iter().any(|one| one["code"] == code && one["node"] == node)
}

#[test]
#[ignore = "thorough"]
fn nodes_of_one_machine_that_have_all_moved_find_each_other_by_themselves() {
    let home = Home::up(&[]);
    home.ok(&["submit", "put", "colour", "green"]);
    home.ok(&["cluster", "stop"]);
    for node in ["n1", "n2", "n3"] {
        let address = free_address();
        edit(&directory(&home, node), |file| (file.listen, file.advertise) = (address.clone(), address));
    }
    home.ok(&["cluster", "start"]);
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    assert_eq!(home.ok(&["get", "colour"]).stdout, "green\n");
}

#[test]
#[ignore = "thorough"]
fn a_cluster_that_listens_on_all_addresses_grows_and_replaces_its_nodes() {
    let home = Home::new();
    let (address, file) = (free_address(), home.0.path().join("demo.yaml"));
    let file = file.to_str().expect("a path of ASCII");
    let up = |first: &str, others: &str| {
        let listen = address.replace("127.0.0.1", "0.0.0.0");
        let nodes = format!("[{{name: {first}, listen: '{listen}', advertise: '{address}'}}{others}]");
        fs::write(file, format!("cluster: demo\nnodes: {nodes}\n")).expect("the home can be written");
        home.ok(&["cluster", "up", "-d", file, "--yes"]);
    };
    let members = || {
        let list = home.json(&["member", "list"]);
        let text = |value: &Value| value.as_str().expect("a text").to_owned();
        let members = list["members"].as_array().expect("a list").iter();
        members.map(|one| (text(&one["name"]), text(&one["address"]))).collect::<Vec<_>>()
    };
    up("n1", "");
    home.ok(&["cluster", "scale", "2"]);
    let added = members().pop().expect("there are two");
    assert!(added.0 == "n2" && added.1.starts_with("127.0.0.1:"), "{added:?}");
    up("n3", ", {name: n2}");
    wait_for("n3 has the place of n1", || (members() == [added.clone(), ("n3".into(), address.clone())]).then_some(()));
}

/// n2 and n3 get only the address of n1, and the configuration has old addresses of all three.
/// Reported for rqlite: https://github.com/rqlite/rqlite/issues/1293
/// Reported for Consul: https://github.com/hashicorp/consul/issues/3418
#[test]
#[ignore = "thorough"]
fn nodes_that_have_all_moved_meet_when_they_are_told_of_one() {
    let home = Home::up(&[]);
    home.ok(&["cluster", "stop"]);
    // In separate places, as on different machines.
    let apart = home.0.path().join("apart");
    let places = ["n1", "n2", "n3"].map(|node| {
        let place = apart.join(node).join("node");
        std::fs::create_dir_all(apart.join(node)).expect("the home can be written");
        std::os::unix::fs::symlink(directory(&home, node), &place).expect("the home can be written");
        place.to_str().expect("temporary paths are UTF-8").to_owned()
    });
    let addresses = [(); 3].map(|()| free_address());
    let peer = format!("n1={}", addresses[0]);
    let start = |at: usize| {
        let words = ["node", "--data-dir", &places[at], "--listen", &addresses[at], "--peer", &peer];
        Running::start(&home, &words[..if at == 0 { 5 } else { 7 }])
    };
    // The command begins with the old addresses, and must find the new ones.
    let wait = ["status", "--wait", "healthy", "--timeout", "180s"];
    let waiting = raftctl(home.0.path(), &wait).stdout(Stdio::null()).spawn().expect("raftctl runs");
    home.run(&["status"]);
    let _nodes = [0, 1, 2].map(start);
    assert!({ waiting }.wait().expect("it ends").success(), "they are found at their new addresses");
    assert_eq!(NodeFile::read(&directory(&home, "n3")).expect("it is there").peers["n1"], addresses[0]);
    let wrong = home.run(&["node", "--data-dir", &places[0], "--peer", "10.0.0.1:7101"]);
    assert!(wrong.exit == 2 && wrong.stderr.contains("--peer n2=10.0.0.2:7101"), "{wrong:?}");
}

/// Reported for Consul: https://github.com/hashicorp/consul/issues/2142
#[test]
#[ignore = "thorough"]
fn a_leader_with_a_wrong_advertised_address_is_reported_and_replaced() {
    let home = Home::up(&[]);
    home.ok(&["leader", "transfer", "--to", "n1"]);
    home.ok(&["cluster", "stop", "n2"]);
    edit(&directory(&home, "n2"), |file| (file.listen, file.advertise) = (free_address(), free_address()));
    // n2 runs, but the command cannot reach it: it does not listen at the address that it advertises.
    home.run(&["cluster", "start", "n2", "--timeout", "1s"]);
    home.run(&["leader", "transfer", "--to", "n2", "--timeout", "1s"]);
    home.ok(&["submit", "put", "colour", "green", "--timeout", "180s"]);
    // The leader reports the problem before its handover is complete.
    wait_until("the wrong address is a problem, and another node leads", || {
        let status = home.json(&["status"]);
        has_problem(&status, "E0722", "n2") && (status["leader"] == "n1" || status["leader"] == "n3")
    });
}

#[test]
#[ignore = "thorough"]
fn a_machine_that_is_built_anew_keeps_its_name_and_one_that_was_removed_does_not_join_in_silence() {
    let home = Home::up(&[]);
    home.ok(&["cluster", "kill", "n3"]);
    let token = home.token(&["--replace", "n3"]);
    let place = home.0.path().join("rebuilt");
    let rebuilt = place.to_str().expect("temporary paths are UTF-8");
    let _node =
        Running::start(&home, &["join", &token, "--name", "n3", "--listen", "127.0.0.1:0", "--data-dir", rebuilt]);
    let status = wait_for("the new n3 takes the place of the old one", || {
        let members = home.json(&["member", "list"])["members"].clone();
        // The old n3 is number 3, and stays a voter until the new one is.
        Some(members).filter(|all| all.as_array().is_some_and(|all| all.len() == 3) && all[2]["id"] == "4")
    });
    assert_eq!((&status[2]["name"], &status[2]["role"]), (&json!("n3"), &json!("voter")), "{status}");
    let log = wait_for("n1 has logged the last change", || {
        Some(home.ok(&["cluster", "logs", "n1"]).stdout).filter(|log| log.contains("members: 1 n1, 2 n2, 4 n3"))
    });
    assert!(log.contains("members: 1 n1, 2 n2, 3 n3-old, 4 n3"), "{log}");

    let old = directory(&home, "n3");
    let old = old.to_str().expect("temporary paths are UTF-8");
    assert_eq!(home.run(&["node", "--data-dir", old]).exit, 0, "it is told that it was removed");
    let status = home.json(&["status"]);
    assert!(["n1", "n2", "n3"].iter().all(|node| !has_problem(&status, "E0710", node)), "no alarm: {status}");
    let token = home.token(&[]);
    let refused = home.run(&["join", &token, "--data-dir", old]);
    assert!(refused.exit == 2 && refused.stderr.contains("error[E0614]"), "{refused:?}");
}

/// The token stays valid when the address is refused, and a failed attempt never touches the directories of other
/// nodes.
/// Reported for Neo4j: https://github.com/neo4j/neo4j/pull/7299
/// Reported for OK Log: https://github.com/oklog/oklog/issues/35
#[test]
fn nobody_joins_at_an_address_for_nobody_or_in_the_place_of_another_node() {
    let (home, there) = (Home::alone(&[]), Home::alone(&[]));
    let token = home.token(&[]);
    let (token, address) = (token.as_str(), free_address());
    let (_, port) = address.split_once(':').expect("host and port");
    for wrong in [format!("0.0.0.0:{port}"), format!("[::]:{port}")] {
        let refused = there.run(&["join", token, "--prepare", "--listen", &wrong]);
        assert!(refused.exit == 2 && refused.stderr.contains("error[E0630]"), "{refused:?}");
        assert!(refused.stderr.contains(&format!("--advertise {address}")), "it says which: {refused:?}");
    }
    for wrong in ["0.0.0.0:7101", "127.0.0.1:0", "127.0.0.1"] {
        let refused = there.run(&["join", token, "--prepare", "--advertise", wrong]);
        assert!(refused.exit == 2 && refused.stderr.contains("error[E0630]"), "{refused:?}");
    }

    // Another cluster on this machine is also called demo, and has a node with the name that this one would get.
    let other = there.0.path().join("demo/nodes/n2");
    std::fs::create_dir(&other).expect("the home can be written");
    std::fs::write(other.join("data"), "kept").expect("the home can be written");
    let refused = there.run(&["join", token, "--prepare"]);
    assert!(refused.exit == 5 && refused.stderr.contains("--data-dir"), "{refused:?}");
    assert!(!refused.stderr.contains("still a member"), "its place in the cluster is given up: {refused:?}");
    assert!(other.join("data").exists(), "the other cluster's node stays");

    let (token, place) = (home.token(&[]), there.0.path().join("apart"));
    let place = place.to_str().expect("temporary paths are UTF-8");
    let listen = format!("0.0.0.0:{port}");
    there.ok(&["join", &token, "--prepare", "--data-dir", place, "--listen", &listen, "--advertise", &address]);
    assert_eq!(home.json(&["member", "list"])["members"][1]["address"], json!(address));
}

#[test]
#[ignore = "thorough"]
fn a_client_returns_to_its_endpoints_when_all_members_that_it_knows_are_gone() {
    let home = Home::alone(&[]);
    let later = free_address().to_string();
    let endpoints = format!("{},{later}", NodeFile::read(&directory(&home, "n1")).unwrap().advertise);
    let identity = home.0.path().join("demo/client").display().to_string();
    let words = ["pipe", "--endpoint", &endpoints, "--identity", &identity, "--timeout", "30s"];
    let mut pipe = Pipe::of(raftctl(home.0.path(), &words));
    let write = json!({"id": 1, "op": "incr", "key": "counter"});
    assert_eq!(pipe.ask(&write)["ok"], true);

    pipe.signal(Signal::STOP);
    let mut shell = home.reader();
    // On an open connection, n1 would name the other members before it leaves.
    shell.ok("raftctl cluster kill n1 && raftctl cluster start n1");
    shell.ok(&format!("raftctl token create --replace n1 | raftctl join - --prepare --name n2 --listen {later}"));
    shell.ok("raftctl cluster start n2");
    wait_until("n1 has left", || !raftctl_storage::layout::is_locked(&directory(&home, "n1")).unwrap());
    pipe.signal(Signal::CONT);
    assert_eq!(pipe.ask(&write)["ok"], true);
    assert_eq!(shell.ok("raftctl get counter"), "2");
}
