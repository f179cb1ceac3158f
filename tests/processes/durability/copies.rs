//! Copies of a node's directory, as restored machine images and cloned volumes create them. One copy continues, the
//! other one is refused and ends, and in either case no acknowledged write is lost.

use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};

use crate::common::{Home, Ran, copy, found_cluster, free_address, raftctl, wait_for, wait_until};

const WRITES: usize = 30;

/// Reported for CockroachDB: https://github.com/cockroachdb/cockroach/issues/29524
/// Attack: a copy of a node's directory runs beside, instead of or after the original.
#[test]
#[ignore = "thorough"]
fn a_copy_that_comes_second_ends_and_the_writes_stay() {
    let home = Home::up(&[]);
    let node = follower(&home);
    let image = image_of_stopped(&home, &node);
    home.ok(&["cluster", "start", &node]);
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    is_refused(&home, &image);
    is_refused(&home, &image);
    write_and_lose_the_others(&home, &node);
}

#[test]
#[ignore = "thorough"]
fn a_copy_that_comes_first_goes_on_and_the_original_ends() {
    let home = Home::up(&[]);
    let node = home.ok(&["leader"]).stdout.trim().to_owned();
    let image = image_of_stopped(&home, &node);
    let first = Running::start(&home, &image);
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    let original = home.0.path().join("demo/nodes").join(&node);
    is_refused(&home, &original);

    let others: Vec<&str> = ["n1", "n2", "n3"].into_iter().filter(|one| *one != node).collect();
    home.ok(&["cluster", "kill", others[0]]);
    write(&home);
    home.ok(&["cluster", "kill", others[1]]);
    drop(first);
    home.ok(&["cluster", "start", others[0]]);
    let _again = Running::start(&home, &image);
    all_are_there(&home);
}

#[test]
#[ignore = "thorough"]
fn an_old_image_is_refused_after_all_nodes_were_restarted() {
    let home = Home::up(&[]);
    let node = follower(&home);
    let image = image_of_stopped(&home, &node);
    home.ok(&["cluster", "start", &node]);
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    home.ok(&["cluster", "down"]);
    home.ok(&["cluster", "up", "-d"]);
    home.ok(&["cluster", "stop", &node]);
    // The copy starts while the original is stopped.
    is_refused(&home, &image);
    home.ok(&["cluster", "start", &node]);
    write_and_lose_the_others(&home, &node);
}

#[test]
fn a_copy_of_a_running_node_waits_and_status_names_it() {
    let home = Home::up(&[]);
    let node = follower(&home);
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    let image = home.0.path().join("image");
    copy(&home.0.path().join("demo/nodes").join(&node), &image);
    let _copy = Running::start(&home, &image);
    wait_until("status names the copy", || {
        let status = home.json(&["status"]);
        let problems = status["problems"].as_array().expect("a list");
        problems.iter().any(|problem| problem["code"] == "E0716" && problem["node"] == node.as_str())
    });
    wait_until("the copy is told so", || {
        std::fs::read_to_string(image.join("node.log")).expect("it has a log").contains("E0717")
    });
    home.ok(&["submit", "put", "k", "v"]);
}

/// The copy was made while the node ran, so it looks like the next start of the original. But the other nodes let it
/// wait while the original is connected. So it knows that it may lack entries that the original has acknowledged, and
/// does not vote.
#[test]
#[ignore = "thorough"]
fn a_copy_that_had_to_wait_does_not_vote_acknowledged_writes_away() {
    let home = Home::up(&[]);
    // Asks only once, so that the names differ also after an election.
    let leader = home.ok(&["leader"]).stdout.trim().to_owned();
    let node = String::from(if leader == "n1" { "n2" } else { "n1" });
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    let image = home.0.path().join("image");
    copy(&home.0.path().join("demo/nodes").join(&node), &image);
    let third = ["n1", "n2", "n3"].into_iter().find(|one| *one != node && *one != leader).expect("there are three");
    home.ok(&["cluster", "kill", third]);
    write(&home);
    let _copy = Running::start(&home, &image);
    wait_until("the copy was told", || {
        std::fs::read_to_string(image.join("node.log")).is_ok_and(|log| log.contains("E0717"))
    });
    // Both nodes that have these writes are killed. The third node and the copy are a majority, but must not elect a
    // leader without the writes.
    home.ok(&["cluster", "kill", &node, &leader]);
    home.ok(&["cluster", "start", third]);
    let ran = home.run(&["scan", "key/", "--timeout", "5s"]);
    assert!(ran.exit != 0, "the copy has helped to elect a leader that lacks the writes: {ran:?}");
    home.ok(&["cluster", "start", &leader]);
    all_are_there(&home);
}

#[test]
#[ignore = "thorough"]
fn cluster_start_reports_that_an_outdated_copy_ended_and_why() {
    let home = Home::up(&[]);
    let node = follower(&home);
    let image = image_of_stopped(&home, &node);
    home.ok(&["cluster", "start", &node]);
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    home.ok(&["cluster", "stop", &node]);
    let place = home.0.path().join("demo/nodes").join(&node);
    std::fs::rename(&place, home.0.path().join("original")).expect("it is on the same disk");
    std::fs::rename(&image, &place).expect("it is on the same disk");
    std::fs::create_dir(place.with_extension("lost")).expect("the home is writable");
    let refused = home.run(&["cluster", "start", &node]);
    assert!(refused.exit == 1 && refused.stderr.contains("E0212") && refused.stderr.contains("E0611"), "{refused:?}");

    let status = home.json(&["status"]).to_string();
    for advice in [refused.stderr, status] {
        assert!(advice.contains(&format!("{node}.lost-2; raftctl cluster up -d")), "{advice}");
    }
}

#[test]
fn a_survivor_is_scanned_by_the_bare_name_of_its_directory() {
    let lost = Home::new();
    found_cluster(lost.0.path(), "demo", 1, 1);
    let empty = Home::new();
    let mut scan = raftctl(empty.0.path(), &["recover", "scan", "n1"]);
    let output = scan.current_dir(lost.0.path().join("demo/nodes")).output().expect("raftctl runs");
    assert!(output.status.success(), "{output:?}");
}

#[test]
fn a_recovery_plan_does_not_count_an_outdated_copy_towards_a_majority() {
    let home = Home::up(&[]);
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    home.ok(&["cluster", "down"]);
    let out = home.0.path().join("plan.json");
    let out = out.to_str().expect("temporary paths are UTF-8");
    let plan = |words: &[&str]| home.run(&[&["recover", "plan", "--out", out], words].concat());
    let says = |words: &[&str], advice: &str| {
        let ran = plan(words);
        assert!(ran.exit == 5 && ran.stderr.contains(advice), "{ran:?}");
    };
    says(&["n1", "n2", "--lost", "n3"], "snapshot save combined.snap --from");
    std::fs::write(home.0.path().join("demo/nodes/n2/outdated"), "replaced\n").expect("it can be written");
    says(&["n1", "n2", "n3"], "cluster start n1 n3");
    says(&["n1", "n2", "--lost", "n3"], "recover plan n1 --lost n2,n3");
    assert_eq!(plan(&["n1", "--lost", "n2,n3"]).exit, 0);
    assert!(home.ok(&["recover", "scan", "n2"]).stderr.contains("--lost n2"));
    let [backup, n1, n2] = ["backup.snap", "demo/nodes/n1", "demo/nodes/n2"].map(|name| home.0.path().join(name));
    let [backup, n1, n2] = [&backup, &n1, &n2].map(|path| path.to_str().expect("temporary paths are UTF-8"));
    let saved = home.ok(&["snapshot", "save", backup, "--from", n1, n2]);
    assert!(saved.stderr.contains("damaged or outdated, on ") && saved.stderr.contains("n2 n3"), "{saved:?}");
}

/// A process on a copied directory, which is killed at the end.
struct Running(Child);

impl Running {
    fn start(home: &Home, image: &Path) -> Running {
        Running(node(home, image).stderr(Stdio::null()).spawn().expect("the binary runs"))
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.0.kill().expect("it is ours");
        self.0.wait().expect("it was killed");
    }
}

/// A node on another port, as on another machine.
fn node(home: &Home, dir: &Path) -> std::process::Command {
    let dir = dir.to_str().expect("temporary paths are UTF-8");
    raftctl(home.0.path(), &["node", "--data-dir", dir, "--listen", &free_address(), "--http", "off"])
}

fn follower(home: &Home) -> String {
    let leader = home.ok(&["leader"]).stdout.trim().to_owned();
    ["n1", "n2", "n3"].into_iter().find(|one| *one != leader).expect("the others follow").to_owned()
}

fn image_of_stopped(home: &Home, node: &str) -> PathBuf {
    home.ok(&["cluster", "stop", node]);
    let image = home.0.path().join("image");
    copy(&home.0.path().join("demo/nodes").join(node), &image);
    image
}

/// The copy ends by itself, prints what to do, and never runs again.
fn is_refused(home: &Home, dir: &Path) {
    let ran = Ran::from(node(home, dir).output().expect("the binary runs"));
    assert!(ran.exit == 2 && ran.stderr.contains("error[E0611]"), "{ran:?}");
    let is_of_cluster = dir.starts_with(home.0.path().join("demo/nodes"));
    assert!(ran.stderr.contains(if is_of_cluster { "raftctl cluster up" } else { "raftctl join" }), "{ran:?}");
    assert!(dir.join("outdated").is_file(), "it is noted");
}

fn write(home: &Home) {
    for number in 0..WRITES {
        home.ok(&["submit", "put", &format!("key/{number}"), "acknowledged", "--timeout", "30s"]);
    }
}

/// Kills the other nodes in turn, so that only this one has all writes.
fn write_and_lose_the_others(home: &Home, node: &str) {
    let others: Vec<&str> = ["n1", "n2", "n3"].into_iter().filter(|one| *one != node).collect();
    home.ok(&["cluster", "kill", others[0]]);
    write(home);
    home.ok(&["cluster", "kill", others[1]]);
    home.ok(&["cluster", "start", others[0]]);
    all_are_there(home);
}

fn all_are_there(home: &Home) {
    let found = wait_for("a leader", || {
        let ran = home.run(&["scan", "key/", "--timeout", "10s"]);
        (ran.exit == 0).then_some(ran.stdout)
    });
    assert_eq!(found.lines().filter(|line| line.ends_with("\tacknowledged")).count(), WRITES, "{found}");
}
