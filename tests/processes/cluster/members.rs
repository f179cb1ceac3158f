//! Members that join, leave, lead and restart, on real processes, while clients notice nothing.
//!
//! The tests wait for events, never for a fixed time. Each test has a home of its own, and takes its nodes down however
//! it ends.

use std::path::PathBuf;
use std::process::{Child, Stdio};

use raftctl_kv::codec::Settings;
use raftctl_raft::{Config, Member, StorageId};
use raftctl_storage::bootstrap::{self, Bootstrap};
use raftctl_storage::layout::{self, NodeFile};
use serde_json::{Value, json};

use crate::common::{Home, Ran, STEADY_LEADER, Writer, pipe, raftctl, wait_for};

#[test]
fn a_cluster_grows_loses_its_leader_and_shrinks_and_no_write_fails() {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "1"]);
    let writer = Writer::start(&home);
    home.ok(&["cluster", "scale", "3"]);
    let grown = home.json(&["member", "list"]);
    let roles: Vec<&Value> = grown["members"].as_array().expect("a list").iter().map(|one| &one["role"]).collect();
    assert_eq!(roles, [&json!("voter"); 3], "{grown}");
    let leader = home.ok(&["leader"]).stdout.trim().to_owned();
    let plan = home.json(&["member", "remove", &leader, "--plan"]);
    assert_eq!((&plan["quorums"][0]["tolerates"], &plan["quorums"][1]["tolerates"]), (&json!(1), &json!(0)), "{plan}");
    let removed = home.ok(&["member", "remove", &leader, "--yes"]);
    assert!(removed.stderr.contains("its data is no longer needed"), "{removed:?}");
    assert_ne!(home.ok(&["leader", "--timeout", "180s"]).stdout.trim(), leader);
    assert_eq!(home.json(&["cluster", "ls"])["clusters"][0]["running"], 2, "its process has ended by itself");
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    home.ok(&["cluster", "scale", "1", "--purge", "--yes"]);
    home.ok(&["cluster", "down"]);
    home.ok(&["cluster", "up", "-d"]);
    assert_eq!(home.json(&["status"])["members"].as_array().map(Vec::len), Some(1), "the removed node stays away");
    writer.end(&home);
}

#[test]
fn an_idle_client_learns_the_new_members_from_its_only_node_when_that_ends() {
    for end in [&["member", "remove", "n1", "--yes"][..], &["cluster", "stop", "n1"]] {
        let home = Home::alone(&[]);
        let mut client = pipe(&home, &["--timeout", "30s"]);
        let incr = json!({"id": 1, "op": "incr", "key": "counter"});
        assert_eq!(client.ask(&incr)["ok"], true);
        home.ok(&["cluster", "scale", "3"]);
        home.ok(end);
        let answer = client.ask(&incr);
        assert_eq!(answer["ok"], true, "{end:?}: {answer}");
    }
}

#[test]
#[ignore = "thorough"]
fn a_rolling_restart_is_noticed_by_no_client_and_refused_when_nobody_can_be_spared() {
    let home = Home::up(STEADY_LEADER);
    let writer = Writer::start(&home);
    let all = ["n1", "n2", "n3"];
    let before = pids(&home, &all);
    let leader = home.ok(&["leader"]).stdout.trim().to_owned();
    let progress = home.ok(&["cluster", "restart", "--rolling"]).stderr;
    let stopped: Vec<&str> =
        progress.lines().filter_map(|line| line.split_once(": stopped")).map(|(name, _)| name).collect();
    assert!(stopped.len() == 3 && stopped[2].ends_with(&leader), "the leader is last: {progress}");
    assert!(before.iter().zip(pids(&home, &all)).all(|(old, new)| *old != new), "all of them are new");
    writer.end(&home);

    home.ok(&["cluster", "kill", "n1"]);
    home.ok(&["status", "--wait", "writable", "--timeout", "180s"]);
    let checked = home.run(&["status", "--wait", "writable", "--check"]);
    assert!(checked.exit == 5 && checked.stderr.contains("not healthy"), "{checked:?}");
    let others = pids(&home, &["n2", "n3"]);
    let refused = home.run(&["cluster", "restart", "n2", "n3", "--rolling"]);
    assert!(refused.exit == 5 && refused.stderr.contains("error[E1001]"), "{refused:?}");
    assert_eq!(pids(&home, &["n2", "n3"]), others, "nothing was touched");
}

/// The second home stands for another machine: it knows only its own node, and has only the certificate of that node.
#[test]
fn a_machine_whose_node_has_joined_sees_the_whole_cluster() {
    let (home, there) = (Home::alone(&[]), Home::new());
    home.ok(&["submit", "put", "colour", "green"]);
    let visible = there.run(&["join", home.ok(&["token", "create"]).stdout.trim()]);
    assert!(visible.exit == 2 && visible.stderr.contains("raftctl join -"), "{visible:?}");
    let token = home.token(&[]);
    let join = ["join", &token, "--prepare", "--etcd-name", "etcd.example"];
    let joined = there.json(&[&join[..], &["--learner", "--name", "n2", "--listen", "127.0.0.1:0"]].concat());
    let place = joined["data_dir"].as_str().expect("a path");
    assert!(there.ok(&["config", "view", "--data-dir", place]).stdout.contains("etcd.example"));
    assert_eq!(there.json(&[&join[..], &["--data-dir", place]].concat()), joined, "a script may join again");
    there.ok(&["cluster", "start", "n2"]);
    assert_eq!(there.ok(&["get", "colour", "--node", "leader"]).stdout, "green\n");
    // On a busy machine, a node may need longer than the command waits for its events.
    wait_for("events of both nodes", || {
        let events = there.run(&["events", "-o", "json"]).stdout;
        ["n1", "n2"].iter().all(|node| events.contains(&format!(r#""node":"{node}""#))).then_some(())
    });
}

#[test]
#[ignore = "thorough"]
fn leadership_goes_to_whom_it_is_given_and_a_learner_cannot_have_it() {
    let home = Home::up(STEADY_LEADER);
    let old = home.ok(&["leader"]).stdout.trim().to_owned();
    let heir = ["n1", "n2", "n3"].into_iter().find(|node| *node != old).expect("the others follow");
    assert_eq!(home.ok(&["leader", "transfer", "--to", heir]).stdout.trim(), heir);
    assert_eq!(home.ok(&["leader"]).stdout.trim(), heir);
    home.ok(&["member", "demote", &old, "--yes"]);
    let refused = home.run(&["leader", "transfer", "--to", &old]);
    assert!(refused.exit != 0 && refused.stderr.contains("cannot become the leader"), "{refused:?}");
    home.ok(&["cluster", "kill", &old]);
    // For a moment the leader still counts it as connected.
    wait_for("the learner is missed", || {
        let status = home.json(&["status"]);
        status["problems"].as_array().expect("a list").iter().any(|one| one["code"] == "E0714").then_some(())
    });
    home.ok(&["cluster", "start", &old]);
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    home.ok(&["member", "promote", &old]);
}

#[test]
#[ignore = "thorough"]
fn transactions_wait_until_every_member_understands_them() {
    let home = Home::up(&[]);
    home.ok(&["cluster", "down"]);
    let nodes = ["n1", "n2", "n3"].map(|node| home.0.path().join("demo/nodes").join(node));
    found_as_an_older_program(&nodes);
    home.ok(&["cluster", "start", "n1", "n2"]);
    let directory = nodes[2].to_str().expect("temporary paths are UTF-8");
    let mut old = raftctl(home.0.path(), &["node", "--data-dir", directory, "--speaks", "1"]);
    let mut old = Reaped(old.stderr(Stdio::null()).spawn().expect("raftctl runs"));
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    let file = home.0.path().join("txn.yaml");
    std::fs::write(&file, "then: [{ op: put, key: k, value: v }]\n").expect("the home can be written");
    let file = file.to_str().expect("temporary paths are UTF-8");
    let submit = || home.run(&["submit", "txn", "-f", file, "--timeout", "1s"]);
    let refused = answer_in_time("not all members support", submit);
    assert!(refused.exit == 4 && refused.stderr.contains("not all members support"), "{refused:?}");
    assert!(refused.stderr.contains("n3"), "{refused:?}");
    let status = home.json(&["status"]);
    assert!(status["problems"].as_array().expect("a list").iter().any(|one| one["code"] == "E0715"), "{status}");
    assert_eq!((&status["config"]["entry_version"], &status["members"][2]["speaks"]), (&json!(1), &json!(1)));
    home.ok(&["submit", "put", "k", "plain"]);
    let change = || home.run(&["config", "set", "raft.election_timeout=1s", "--timeout", "1s"]);
    let refused = answer_in_time("changes of settings yet: ", change);
    assert!(refused.exit == 4 && refused.stderr.contains("changes of settings yet: "), "{refused:?}");

    home.ok(&["cluster", "stop", "n3"]);
    old.0.wait().expect("it was stopped");
    home.ok(&["cluster", "start", "n3"]);
    home.ok(&["submit", "txn", "-f", file, "--timeout", "180s"]);
    assert_eq!(home.ok(&["get", "k"]).stdout, "v\n");
    // Before the first such entry, each member has closed its directory to older programs.
    for node in &nodes {
        let text = std::fs::read_to_string(node.join("node.yaml")).expect("it is there");
        assert!(text.contains("upgrade_raftctl_for_entry_version: "), "{text}");
    }
    home.ok(&["config", "set", "raft.election_timeout=1s", "--timeout", "180s"]);
}

/// Repeats a command with a short timeout while that ends before the leader has given this reason: during an attempt
/// (exit code 6), or before the first answer (4).
fn answer_in_time(reason: &str, run: impl Fn() -> Ran) -> Ran {
    let is_late = |ran: &Ran| ran.exit == 6 || (ran.exit == 4 && !ran.stderr.contains(reason));
    wait_for(&format!("an answer says {reason:?}"), || Some(run()).filter(|ran| !is_late(ran)))
}

/// Creates the nodes' data again, with a configuration that allows only the first version of entries.
fn found_as_an_older_program(nodes: &[PathBuf]) {
    let files: Vec<NodeFile> = nodes.iter().map(|node| NodeFile::read(node).expect("it was made")).collect();
    let member = |file: &NodeFile| Member {
        id: file.id,
        name: file.name.clone(),
        address: file.advertise.clone(),
        storage: StorageId(u128::from(file.id.0)),
    };
    let config = Config { entry_version: 1, ..Config::of(files.iter().map(member).collect(), Vec::new()) };
    for (node, file) in nodes.iter().zip(&files) {
        std::fs::remove_dir_all(layout::data_dir(node)).expect("the node is down");
        let founding = Bootstrap {
            cluster_id: file.cluster_id,
            node: file.id,
            storage: StorageId(u128::from(file.id.0)),
            config: config.clone(),
            settings: Settings::default(),
            wall_ms: 1,
        };
        bootstrap::bootstrap(node, &founding).expect("data can be founded");
    }
}

/// The processes of these nodes.
fn pids(home: &Home, nodes: &[&str]) -> Vec<u64> {
    let status = home.json(&["status"]);
    let members = status["members"].as_array().expect("a list");
    let running = members.iter().filter(|one| nodes.iter().any(|node| one["name"] == *node));
    running.map(|one| one["pid"].as_u64().expect("it runs")).collect()
}

/// A process that ends with its test.
struct Reaped(Child);

impl Drop for Reaped {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn a_rolling_restart_does_not_count_a_node_that_has_missed_its_removal() {
    let home = Home::up(&[]);
    home.ok(&["cluster", "scale", "4", "--yes"]);
    home.ok(&["cluster", "stop", "n3", "--timeout", "180s"]);
    let directory = home.0.path().join("demo/nodes/n3");
    let hidden = home.0.path().join("hidden");
    std::fs::rename(&directory, &hidden).unwrap();
    home.ok(&["member", "remove", "n3", "--yes", "--timeout", "180s"]);
    std::fs::rename(&hidden, &directory).unwrap();
    let said = home.ok(&["cluster", "restart", "--rolling", "n3", "n4"]).stderr;
    assert!(said.contains("n3: skipped") && said.contains("restarted 1 node,"), "{said}");
}
