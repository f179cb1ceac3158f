//! Nodes and clusters that restart by themselves, and those that a user has stopped, which stay down.
//!
//! The tests wait for events, never for a fixed time.

use std::fs::{self, File, OpenOptions};
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::UdpSocket;
use std::os::unix::fs::OpenOptionsExt as _;
use std::process::Stdio;
use std::thread;
use std::time::{Duration, Instant};

use raftctl_storage::layout::{NodeFile, RunFile};
use rustix::fs::{CWD, Mode, OFlags, mkfifoat};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::common::{Home, Ran, end_nodes, raftctl, wait_for, wait_until};

#[test]
#[ignore = "thorough"]
fn a_node_that_dies_of_each_start_is_shown_with_its_pause_and_its_reason() {
    let home = Home::up(&["--restart-nodes"]);
    assert_eq!(home.json(&["status"])["restarts"], Value::Array(Vec::new()));
    // While the supervisor is paused, the test takes the port of n2.
    let keeper = pid_in(&home, "demo");
    kill_process(keeper, Signal::STOP).expect("it is ours");
    home.ok(&["cluster", "kill", "n2"]);
    let listen = NodeFile::read(&home.0.path().join("demo/nodes/n2")).expect("n2 has a file").listen;
    let stranger = wait_for("the port is free", || UdpSocket::bind(&listen).ok());
    kill_process(keeper, Signal::CONT).expect("it is ours");
    // If n2 was the leader, the election may not be over yet, and its problem would come first.
    let is_back_off = |status: &Value| status["restarts"][0]["count"].as_u64() >= Some(3) && status["writable"] == true;
    let status = wait_for("it dies again and again", || Some(home.json(&["status"])).filter(is_back_off));
    let one = &status["restarts"][0];
    assert!(one["reason"].as_str().is_some_and(|reason| reason.contains(&listen)), "{one}");
    let problem = &status["problems"][0];
    assert!(problem["message"].as_str().is_some_and(|text| text.contains("keeps crashing")), "{problem}");
    assert_eq!((&problem["node"], &problem["fix"]), (&"n2".into(), &"raftctl cluster logs n2".into()));

    // After a user has stopped it, the node is down like any other.
    home.ok(&["cluster", "stop", "n2"]);
    wait_until("there are no more restarts", || home.json(&["status"])["restarts"] == Value::Array(Vec::new()));
    drop(stranger);
    home.ok(&["cluster", "start", "n2"]);
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    home.ok(&["cluster", "down"]);
    assert!(!home.0.path().join("demo/restarts.json").exists());
}

/// Id of the process that runs in this directory, whose path is relative to the home.
fn pid_in(home: &Home, place: &str) -> Pid {
    let run = RunFile::read(&home.0.path().join(place)).expect("a process runs there");
    Pid::from_raw(run.pid.try_into().expect("pids are small")).expect("pids are positive")
}

#[test]
#[ignore = "thorough"]
fn running_clusters_come_back_and_stopped_ones_do_not() {
    let home = Home::new();
    for name in ["idle", "shop", "web"] {
        home.ok(&["cluster", "up", "-d", "--nodes", "1", "--name", name]);
    }
    home.ok(&["cluster", "down", "idle"]);
    end_nodes(home.0.path());
    wait_until("nothing runs", || running(&home) == 0);
    let unclear = home.run(&["cluster", "up", "-d"]);
    assert!(unclear.exit == 2 && unclear.stderr.contains("idle shop web"), "{unclear:?}");
    assert!(!home.0.path().join("demo").exists(), "no command wants a fourth one");

    let listen = NodeFile::read(&home.0.path().join("shop/nodes/n1")).expect("it has a file").listen;
    // A node that was killed releases its data before its port.
    let stranger = wait_for("the port is free", || UdpSocket::bind(&listen).ok());
    let outcomes = |ran: &Ran| {
        let document: Value = serde_json::from_str(&ran.stdout).unwrap_or_else(|_| panic!("{ran:?}"));
        let clusters = document["clusters"].as_array().expect("a list").iter();
        clusters.map(|one| one["outcome"].as_str().expect("a word").to_owned()).collect::<Vec<_>>()
    };
    let partly = home.run(&["cluster", "up", "--all", "-o", "json"]);
    assert_eq!((partly.exit, outcomes(&partly)), (1, vec!["stopped".into(), "failed".into(), "started".into()]));
    assert!(partly.stderr.contains("E0224") && partly.stdout.contains(&listen), "{partly:?}");
    drop(stranger);
    let rest = home.ok(&["cluster", "up", "--all", "-o", "json"]);
    assert_eq!(outcomes(&rest), ["stopped", "started", "running"]);

    // Commands use the chosen cluster, those below `cluster` too, until it is deleted.
    home.ok(&["context", "use", "idle"]);
    home.ok(&["cluster", "up", "-d"]);
    assert_eq!(home.json(&["status"])["cluster"], "idle");
    assert!(home.ok(&["submit", "put", "k", "v"]).stderr.contains("writing to idle"));
    assert!(home.ok(&["cluster", "restart"]).stderr.contains("using idle (chosen with `context use`)"));
    home.ok(&["cluster", "down", "idle", "--purge", "--yes"]);
    let unclear = home.run(&["get", "k"]);
    assert!(unclear.exit == 2 && unclear.stderr.contains("E0202"), "{unclear:?}");
    let unknown = home.run(&["context", "use", "idle"]);
    assert!(unknown.exit == 2 && unknown.stderr.contains("shop web"), "{unknown:?}");
}

#[test]
#[ignore = "thorough"]
fn a_cluster_that_is_made_anew_has_the_same_nodes_and_settings() {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--name", "shop", "--nodes", "1", "--etcd", "127.0.0.1:0"]);
    home.ok(&["submit", "put", "k", "v"]);
    let identity = home.0.path().join("old").display().to_string();
    home.ok(&["cert", "issue", "--role", "reader", "--name", "old", "--out", &identity]);
    let plan = home.json(&["cluster", "up", "--cluster", "shop", "--fresh", "--dry-run"]);
    assert!(plan["steps"][0].as_str().is_some_and(|step| step.starts_with("delete all data of shop in ")), "{plan}");
    home.ok(&["cluster", "up", "-d", "--cluster", "shop", "--fresh", "--yes"]);
    assert_eq!(home.run(&["get", "k"]).exit, 3, "it is another cluster");
    let members = home.json(&["status"])["members"].as_array().expect("a list").clone();
    assert!(members.len() == 1 && members[0]["etcd"].is_string(), "{members:?}");
    let address = members[0]["address"].as_str().expect("it has one");
    let stale = home.run(&["status", "--endpoint", address, "--identity", &identity]);
    assert!(stale.exit == 1 && stale.stderr.contains("another cluster answers"), "{stale:?}");
    let other = Home::new();
    other.ok(&["cluster", "up", "-d", "--nodes", "1"]);
    other.ok(&["cert", "issue", "--role", "reader", "--name", "old", "--out", &format!("{identity}2")]);
    let both = format!("{address},{}", other.json(&["status"])["members"][0]["address"].as_str().expect("it has one"));
    // A slow answer of the other cluster is not waited for.
    wait_until("the other cluster is named", || {
        let read = other.run(&["get", "k", "--endpoint", &both, "--identity", &format!("{identity}2")]);
        read.stderr.contains(&format!("another cluster answers at {address};"))
    });
    home.ok(&["cluster", "up", "-d", "--cluster", "shop", "--fresh", "--yes", "--nodes", "2"]);
    assert_eq!(home.json(&["status"])["members"].as_array().map(Vec::len), Some(2));
}

/// Another command may be starting the cluster, as after a reboot.
#[test]
fn a_read_waits_for_a_stopped_cluster_as_long_as_its_time_limit_says() {
    let home = Home::alone(&[]);
    home.ok(&["submit", "put", "k", "v"]);
    home.ok(&["cluster", "down"]);
    let began = Instant::now();
    let refused = home.run(&["get", "k", "--timeout", "1s"]);
    assert!(refused.stderr.contains("demo is stopped") && began.elapsed() >= Duration::from_secs(1), "{refused:?}");
    let mut read = raftctl(home.0.path(), &["get", "k", "--timeout", "180s"]);
    let read = read.stdout(Stdio::piped()).spawn().expect("it starts");
    home.ok(&["cluster", "up", "-d"]);
    assert_eq!(read.wait_with_output().expect("it ends").stdout, b"v\n");
}

#[test]
fn the_other_clusters_are_stopped_although_one_cannot_be() {
    let home = Home::alone(&[]);
    let broken = home.0.path().join("broken");
    fs::create_dir(&broken).expect("the home can be written");
    fs::write(broken.join("cluster.yaml"), "").expect("the home can be written");
    fs::write(broken.join("nodes"), "no directory").expect("the home can be written");
    let partly = home.run(&["cluster", "down", "--all"]);
    assert!(partly.exit == 1 && partly.stderr.contains("E0226"), "{partly:?}");
    assert!(partly.stderr.contains("1 of 2") && partly.stderr.contains("broken/nodes"), "{partly:?}");
    fs::remove_dir_all(&broken).expect("it is ours");
    assert_eq!(home.json(&["cluster", "ls"])["clusters"][0]["running"], 0);
}

#[test]
#[ignore = "thorough"]
fn cluster_start_may_wait_for_a_state_and_two_commands_do_not_change_a_cluster_at_once() {
    let home = Home::up(&[]);
    home.ok(&["cluster", "stop", "n2"]);
    let started = home.ok(&["cluster", "start", "--timeout", "180s", "--wait", "n2"]);
    assert!(started.stderr.contains("demo: is healthy"), "{started:?}");
    home.ok(&["cluster", "restart"]);
    let status = home.json(&["status"]);
    let is_unheard = |problem: &Value| problem["code"] == "E0718";
    assert!(!status["problems"].as_array().expect("a list").iter().any(is_unheard), "{status}");
    home.ok(&["cluster", "stop", "n2", "n3"]);
    let unhealthy = home.run(&["cluster", "start", "n2", "--wait", "healthy", "--timeout", "1s"]);
    assert!(unhealthy.exit == 5 && unhealthy.stderr.contains("E0711"), "{unhealthy:?}");
    home.ok(&["cluster", "start", "--wait=writable", "--timeout", "180s"]);

    let other = File::open(home.0.path().join(".demo.lock")).expect("`up` has made it");
    other.lock().expect("no process holds it");
    for words in
        [&["cluster", "scale", "1", "--yes"][..], &["cluster", "restart", "--rolling"], &["cluster", "up", "-d"]]
    {
        let refused = home.run(words);
        assert!(refused.exit == 1 && refused.stderr.contains("E0215"), "{words:?}: {refused:?}");
    }
    drop(other);
    home.ok(&["cluster", "scale", "3"]);
}

#[test]
fn a_start_succeeds_if_another_command_starts_the_node_at_the_same_moment() {
    let home = Home::alone(&[]);
    home.ok(&["cluster", "kill", "n1"]);
    // `cluster start` reads this file after it has found the node down; here it waits for the content.
    let key = home.0.path().join("demo/nodes/n1/identity/reset.key");
    let kept = key.with_extension("kept");
    fs::rename(&key, &kept).expect("every identity has one");
    mkfifoat(CWD, &key, Mode::RUSR | Mode::WUSR).expect("a pipe can be made");
    let late = raftctl(home.0.path(), &["cluster", "start", "n1"]).stderr(Stdio::piped()).spawn().expect("it starts");
    let no_wait = i32::try_from(OFlags::NONBLOCK.bits()).expect("it is a small number");
    let open = || OpenOptions::new().write(true).custom_flags(no_wait).open(&key).ok();
    let mut content = wait_for("a process reads", open);
    fs::rename(&kept, &key).expect("it takes the place of the pipe");
    home.ok(&["cluster", "start", "n1"]);
    content.write_all(&fs::read(&key).expect("it is back")).expect("a process reads");
    drop(content);
    let late = Ran::from(late.wait_with_output().expect("it ends"));
    assert!(late.exit == 0 && late.stderr.contains("n1: already running"), "{late:?}");
}

#[test]
#[ignore = "thorough"]
fn a_start_succeeds_if_another_command_stops_the_node_at_once() {
    for command in ["start", "restart"] {
        let home = Home::up(&["--set", "raft.election_timeout=3s"]);
        let leader = home.ok(&["leader"]).stdout;
        let node = if leader.trim() == "n2" { "n3" } else { "n2" };
        // `cluster start` and `restart` wait until a leader has heard from the node, and now there is no leader for a
        // while.
        home.ok(&["cluster", "pause", leader.trim()]);
        if command == "start" {
            home.ok(&["cluster", "kill", node]);
        }
        let mut start =
            raftctl(home.0.path(), &["cluster", command, node]).stderr(Stdio::piped()).spawn().expect("it runs");
        let mut lines = BufReader::new(start.stderr.take().expect("it is piped")).lines().map_while(Result::ok);
        assert!(lines.any(|line| line.ends_with(": started")), "the node runs");
        home.ok(&["cluster", "stop", node]);
        let rest: Vec<String> = lines.collect();
        assert!(start.wait().expect("it ends").success(), "{command}: {rest:?}");
    }
}

#[test]
fn a_sole_voter_leads_again_without_an_election_timeout() {
    for nodes in ["1", "[{name: n1}, {name: n2, role: learner}]"] {
        let home = Home::new();
        let file = home.0.path().join("demo.yaml");
        fs::write(&file, format!("{{cluster: demo, nodes: {nodes}, raft: {{election_timeout: 60s}}}}")).unwrap();
        home.ok(&["cluster", "up", "-d", file.to_str().expect("temporary paths are UTF-8")]);
        home.ok(&["cluster", "kill", "n1"]);
        home.ok(&["cluster", "start", "n1"]);
        home.ok(&["put", "colour", "green", "--timeout", "30s"]);
    }
}

#[test]
fn several_people_restart_a_node_and_nobody_stops_what_another_one_has_started() {
    let home = Home::up(&[]);
    thread::scope(|scope| {
        let restarts = [(); 4].map(|()| scope.spawn(|| home.run(&["cluster", "restart", "n2"])));
        for restart in restarts {
            let ran = restart.join().expect("it ends");
            assert_eq!(ran.exit, 0, "{ran:?}");
        }
    });

    // This lock stands for a slow restart.
    let turn = File::open(home.0.path().join("demo/.restarting")).expect("a restart has made it");
    turn.lock().expect("no process holds it");
    let before = pid_in(&home, "demo/nodes/n2");
    let mut late =
        raftctl(home.0.path(), &["cluster", "restart", "n2"]).stderr(Stdio::piped()).spawn().expect("it runs");
    let mut lines = BufReader::new(late.stderr.take().expect("it is piped")).lines().map_while(Result::ok);
    assert!(lines.any(|line| line.contains("waiting for another restart")), "it tells why nothing happens");
    assert_eq!(pid_in(&home, "demo/nodes/n2"), before, "it has not touched the node");
    home.ok(&["cluster", "kill", "n2"]);
    home.ok(&["cluster", "start", "n2"]);
    let new = pid_in(&home, "demo/nodes/n2");
    drop(turn);
    let rest: Vec<String> = lines.collect();
    assert!(late.wait().expect("it ends").success(), "{rest:?}");
    assert!(rest.iter().any(|line| line.contains("n2: restarted by another command")), "{rest:?}");
    assert_eq!(pid_in(&home, "demo/nodes/n2"), new, "once is enough");
}

fn running(home: &Home) -> u64 {
    let list = home.json(&["cluster", "ls"]);
    list["clusters"].as_array().expect("a list").iter().filter_map(|one| one["running"].as_u64()).sum()
}
