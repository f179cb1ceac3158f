//! The permit to stop a node: one at a time, and only if a majority remains.

use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};

use crate::common::{Home, STEADY_LEADER, wait_until};

fn is_refused(home: &Home, node: &str, because: &str) {
    let ran = home.run(&["member", "allow-stop", node, "--timeout", "2s"]);
    assert!(ran.exit == 5 && ran.stderr.contains("E1009") && ran.stderr.contains(because), "{ran:?}");
}

fn followers(home: &Home) -> Vec<&'static str> {
    let leader = home.ok(&["leader"]).stdout;
    ["n1", "n2", "n3"].into_iter().filter(|node| *node != leader.trim()).collect()
}

#[test]
fn the_permit_lasts_until_its_node_is_back() {
    let home = Home::up(STEADY_LEADER);
    let [one, other] = followers(&home)[..] else { panic!("two nodes follow") };
    let allow = |node| home.ok(&["member", "allow-stop", node, "--timeout", "180s"]);
    allow(one);
    allow(one);
    is_refused(&home, other, &format!("has it for {one}"));
    let restart = home.run(&["cluster", "restart", "--rolling", other, "--timeout", "2s"]);
    assert!(restart.stderr.contains("E1009"), "a rolling restart needs the same permit: {restart:?}");
    home.ok(&["cluster", "stop", one]);
    home.ok(&["member", "allow-stop", one, "--cancel"]);
    assert_eq!(home.run(&["member", "allow-stop", other, "--dry-run"]).exit, 5);
    // A question is asked once, and a voter that is silent for a second does not count.
    wait_until("a node that is down may stop", || home.run(&["member", "allow-stop", one, "--dry-run"]).exit == 0);
    assert_ne!(home.run(&["get", "raftctl/stop-permit"]).exit, 0, "a question takes nothing");
    is_refused(&home, other, "no majority would remain");
    home.ok(&["cluster", "start", one]);
    allow(one);
    home.ok(&["cluster", "restart", one]);
    allow(other);
    home.ok(&["member", "allow-stop", other, "--cancel"]);
    home.ok(&["cluster", "restart", "--rolling", one]);
    assert_eq!(home.ok(&["scan"]).stdout, "", "the permit is returned");
}

#[test]
fn a_voter_that_was_just_cut_off_does_not_count() {
    let home = Home::up(STEADY_LEADER);
    home.ok(&["status", "--wait", "healthy"]);
    let [one, other] = followers(&home)[..] else { panic!("two nodes follow") };
    let pid = home.json(&["status"])["members"].as_array().unwrap().iter().find(|it| it["name"] == one).unwrap()["pid"]
        .as_i64();
    let signal = |signal| kill_process(Pid::from_raw(pid.unwrap().try_into().unwrap()).unwrap(), signal).unwrap();
    let status = home.json(&["status"]);
    let leader = status["members"].as_array().unwrap().iter().find(|it| it["name"] == status["leader"]).unwrap();
    // With an endpoint, the command cannot see the state of the process.
    let identity = home.0.path().join("demo/client");
    let (address, identity) = (leader["address"].as_str().unwrap(), identity.to_str().unwrap());
    signal(Signal::STOP);
    let ran =
        home.run(&["member", "allow-stop", other, "--endpoint", address, "--identity", identity, "--timeout", "2s"]);
    signal(Signal::CONT);
    assert!(ran.stderr.contains("no majority would remain"), "{ran:?}");
}

#[test]
fn of_two_callers_at_once_only_one_gets_the_permit() {
    let home = Home::up(STEADY_LEADER);
    home.ok(&["status", "--wait", "healthy"]);
    let ask = |node| home.run(&["member", "allow-stop", node, "--timeout", "3s"]).exit;
    let mut exits = std::thread::scope(|scope| {
        ["n1", "n2", "n3"].map(|node| scope.spawn(move || ask(node))).map(|one| one.join().unwrap())
    });
    exits.sort_unstable();
    assert_eq!(exits, [0, 5, 5]);
}

#[test]
fn a_key_of_a_client_is_not_taken_for_a_permit() {
    let home = Home::up(&[]);
    home.ok(&["submit", "put", "raftctl/stop-permit", "mine"]);
    let ran = home.run(&["member", "allow-stop", "n2", "--timeout", "180s"]);
    assert!(ran.stderr.contains("is not a permit"), "{ran:?}");
    assert_eq!(home.ok(&["get", "raftctl/stop-permit"]).stdout, "mine\n");
}

#[test]
fn a_node_has_ended_when_kill_returns() {
    let home = Home::up(&[]);
    for signal in ["TERM", "KILL"] {
        home.ok(&["cluster", "kill", "leader", "--signal", signal]);
        let started = home.ok(&["cluster", "start", "--wait", "healthy", "--timeout", "180s"]).stderr;
        assert!(started.contains(": started"), "{signal}: {started}");
    }
}

#[test]
fn a_pair_checks_its_witness_before_it_grants_the_permit() {
    let home = Home::new();
    let share = home.0.path().join("share");
    crate::witness::pair(&home, &share);
    std::fs::rename(&share, share.with_extension("away")).unwrap();
    // A node checks at most once a second. By itself it would not do so for a minute.
    let began = Instant::now();
    wait_until("the next check may begin", || began.elapsed() > Duration::from_millis(1_100));
    is_refused(&home, "n2", "cannot use the witness");
}

#[test]
fn a_smaller_cluster_waits_for_the_permit() {
    let home = Home::up(STEADY_LEADER);
    home.ok(&["member", "allow-stop", "n1", "--timeout", "180s"]);
    let ran = home.run(&["cluster", "scale", "2", "--yes", "--timeout", "2s"]);
    assert!(ran.stderr.contains("E1009"), "{ran:?}");
    assert_eq!(home.json(&["status"])["voters"], 3);

    // A permit for the node that leaves holds up nothing, neither before nor afterwards.
    home.ok(&["member", "allow-stop", "n1", "--cancel"]);
    home.ok(&["member", "allow-stop", "n3", "--timeout", "180s"]);
    home.ok(&["cluster", "scale", "1", "--yes"]);
    assert_eq!(home.ok(&["scan"]).stdout, "", "the permit is returned");
}
