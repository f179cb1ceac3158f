//! A majority is lost for good: scan the remaining nodes, plan, apply, and continue, on real processes.

use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use serde_json::{Value, json};

use crate::common::{end_nodes, has_program};

/// Three of five nodes are lost for good, so the other two are no majority.
/// Reported for etcd in the Bitnami chart: https://github.com/bitnami/charts/issues/1640
#[test]
#[ignore = "thorough"]
fn a_new_cluster_continues_with_the_data_of_two_from_five_nodes_and_the_old_one_stays_down() {
    let home = Home::with_cluster("shop", 5);
    let lines: String = (0..20).map(|number| format!("put key{number} value{number}\n")).collect();
    std::fs::write(home.file("lines"), lines).expect("a file can be written");
    home.ok(&["submit", "-f", text(&home.file("lines"))]);
    home.ok(&["submit", "incr", "counter"]);
    // n1 is killed first, so that it lacks entries that the others acknowledge later.
    home.ok(&["cluster", "kill", "n1", "--signal", "KILL"]);
    home.ok(&["status", "--wait", "writable", "--timeout", "180s"]);
    let revision = |answer: &str| -> u64 {
        let answer: Value = serde_json::from_str(answer).expect("submit prints one JSON document");
        answer["revision"].as_u64().expect("a write has a revision")
    };
    let late = revision(&home.ok(&["submit", "put", "late", "yes", "-o", "json"]));
    home.ok(&["status", "--wait", "writable", "--timeout", "180s"]);
    let running = home.run(&["recover", "scan", "n2"]);
    assert_eq!((running.status.code(), said(&running).contains("E0411")), (Some(5), true), "{}", said(&running));
    home.ok(&["cluster", "stop"]);
    for node in ["n3", "n4", "n5"] {
        std::fs::remove_dir_all(home.node("shop", node).join("data")).expect("a disk can be lost");
    }

    let (scan, plan) = (home.file("n1.json"), home.file("plan.json"));
    home.ok(&["recover", "scan", "n1", "--out", text(&scan)]);
    let unaccounted = home.run(&["recover", "plan", text(&scan), "n2", "--out", text(&plan)]);
    assert_eq!((unaccounted.status.code(), plan.exists()), (Some(5), false));
    assert!(said(&unaccounted).contains("--lost n3,n4,n5"), "{}", said(&unaccounted));
    let made =
        home.ok(&["recover", "plan", text(&scan), "n2", "--lost", "n3,n4,n5", "--out", text(&plan), "-o", "json"]);
    let made: Value = serde_json::from_str(&made).expect("plan prints one JSON document");
    assert_eq!((&made["chosen"], &made["lost"]), (&json!("n2"), &json!(["n3", "n4", "n5"])), "n2 has the later entry");
    let again = home.run(&["recover", "plan", "n1", "n2", "--lost", "n3,n4,n5", "--out", text(&plan)]);
    assert_eq!(again.status.code(), Some(1), "plans are not overwritten");

    let n2 = home.node("shop", "n2");
    let wrong = home.run(&["recover", "apply", text(&plan), "--data-dir", text(&home.node("shop", "n1")), "--yes"]);
    assert_eq!((wrong.status.code(), said(&wrong).contains("E0414")), (Some(5), true), "{}", said(&wrong));
    let unasked = home.run(&["recover", "apply", text(&plan), "--data-dir", text(&n2)]);
    assert_eq!(unasked.status.code(), Some(2), "no user has confirmed it");
    home.ok(&["recover", "apply", text(&plan), "--data-dir", text(&n2), "--dry-run"]);
    let address = raftctl_storage::layout::NodeFile::read(&n2).expect("n2 has its file").listen;
    let holder = std::net::UdpSocket::bind(address).expect("n2 is stopped");
    let taken = home.run(&["recover", "apply", text(&plan), "--data-dir", text(&n2), "--yes"]);
    assert!(said(&taken).contains("E0210") && said(&taken).contains("n2/node.yaml"), "{}", said(&taken));
    drop(holder);
    assert!(!home.0.path().join("shop-recovered").exists() && !n2.join("superseded").exists(), "nothing was done yet");
    let edited = home.file("edited.json");
    let changed = std::fs::read_to_string(&plan).expect("the plan can be read").replace("\"n2\"", "\"n1\"");
    std::fs::write(&edited, changed).expect("a file can be written");
    let refused = home.run(&["recover", "report", text(&edited)]);
    assert_eq!((refused.status.code(), said(&refused).contains("E0412")), (Some(7), true), "{}", said(&refused));

    home.ok(&["recover", "apply", text(&plan), "--data-dir", text(&n2), "--yes"]);
    home.ok(&["cluster", "start", "n2", "--cluster", "shop-recovered"]);
    let get = |key: &str| home.ok(&["get", key, "--cluster", "shop-recovered"]).trim().to_owned();
    assert_eq!(get("late"), "yes");
    let scanned = home.ok(&["scan", "key", "--cluster", "shop-recovered", "-o", "json"]);
    let items: Vec<Value> = scanned.lines().map(|line| serde_json::from_str(line).expect("JSON lines")).collect();
    for number in 0..20 {
        let (key, value) = (json!(format!("key{number}")), json!(format!("value{number}")));
        assert!(items.iter().any(|item| item["key"] == key && item["value"] == value), "{number}: {scanned}");
    }
    let next = revision(&home.ok(&["submit", "incr", "counter", "--cluster", "shop-recovered", "-o", "json"]));
    assert!(next > late + 1_000_000, "{next} may be one that the lost nodes have given, too");
    assert_eq!(get("counter"), "2");
    home.ok(&["log", "verify", text(&home.node("shop-recovered", "n2"))]);

    for node in ["n1", "n2"] {
        let started = home.run(&["node", "--data-dir", text(&home.node("shop", node))]);
        assert_eq!(started.status.code(), Some(2), "its service is not restarted: {}", said(&started));
        assert!(said(&started).contains("E0610") && said(&started).contains("shop-recovered"), "{}", said(&started));
    }
    let twice = home.run(&["recover", "apply", text(&plan), "--data-dir", text(&n2), "--yes"]);
    assert_eq!((twice.status.code(), said(&twice).contains("E0219")), (Some(5), true), "{}", said(&twice));
    assert!(said(&twice).contains("start it: raftctl cluster start n2 --cluster shop-recovered"), "{}", said(&twice));
}

/// The log has the calls, and no snapshot has the program's state.
#[test]
#[ignore = "thorough"]
fn a_recovered_cluster_runs_the_program_with_all_calls() {
    if !has_program("python3") {
        return;
    }
    let home = Home(tempfile::tempdir().expect("a temporary folder can be made"));
    let program = format!("python3 '{}/examples/programs/bank.py'", env!("CARGO_MANIFEST_DIR"));
    // Each of two nodes has every answered call, and one alone is no majority.
    home.ok(&["cluster", "up", "-d", "--nodes", "2", "--name", "bank", "--program", &program, "--timeout", "180s"]);
    home.ok(&["call", r#"{"open": "ann", "with": 100}"#]);
    home.ok(&["call", r#"{"move": 10, "from": "ann", "to": "bob"}"#]);
    // Nodes that stop in good order save the state of the program first.
    home.ok(&["cluster", "kill", "n1", "n2", "--signal", "KILL"]);
    home.ok(&["cluster", "stop"]);
    let (plan, n1) = (home.file("plan.json"), home.node("bank", "n1"));
    home.ok(&["recover", "plan", "n1", "--lost", "n2", "--out", text(&plan)]);
    let apply = ["recover", "apply", text(&plan), "--data-dir", text(&n1), "--yes"];
    let wrong = home.run(&[&apply[..], &["--program", "exit 1"]].concat());
    assert_eq!((wrong.status.code(), said(&wrong).contains("E0732")), (Some(5), true), "{}", said(&wrong));
    let (command, aside) = (n1.join("program.yaml"), home.file("program.yaml"));
    std::fs::rename(&command, &aside).expect("it can be moved");
    let unknown = home.run(&apply);
    assert!(said(&unknown).contains("E0736") && said(&unknown).contains("--program off"), "{}", said(&unknown));
    let without = ["--program", "off", "--new-cluster", "without"];
    home.ok(&[&apply[..], &without, &["--dry-run"]].concat());
    std::fs::rename(&aside, &command).expect("it can be moved");
    home.ok(&apply);
    home.ok(&["cluster", "start", "n1", "--cluster", "bank-recovered"]);
    let balance = home.ok(&["call", "--read", r#"{"balance": "ann"}"#, "--cluster", "bank-recovered"]);
    assert_eq!(balance.trim(), "90");
}

#[test]
fn nodes_that_run_on_this_machine_are_not_given_up() {
    let home = crate::common::Home::up(&[]);
    let ran = home.follow(
        "cd \"$RAFTCTL_HOME\"; raftctl cluster stop n3; mv demo/nodes/n3 .n3; ln -s \"$PWD/.n3\" demo/nodes/n3
         raftctl recover scan n3 --out n3.json
         raftctl recover plan n3.json --lost n1,n2 --out plan.json
         raftctl recover apply plan.json --data-dir demo/nodes/n3 --yes",
    );
    assert!(ran.exit != 0 && ran.stderr.contains("E0411"), "{ran:?}");
}

#[test]
fn survivors_that_are_a_majority_are_told_to_start() {
    let home = Home::with_cluster("fine", 3);
    home.ok(&["cluster", "stop"]);
    let plan = home.file("plan.json");
    let refused = home.run(&["recover", "plan", "n1", "n3", "--lost", "n2", "--out", text(&plan)]);
    assert_eq!((refused.status.code(), plan.exists()), (Some(5), false), "{}", said(&refused));
    assert!(said(&refused).contains("raftctl cluster start n1 n3"), "{}", said(&refused));
    let garbage = home.file("garbage.json");
    std::fs::write(&garbage, "{\"schema\": \"raftctl.recover-scan/v9\"}").expect("a file can be written");
    let refused = home.run(&["recover", "plan", text(&garbage), "--lost", "n2", "--out", text(&plan)]);
    assert_eq!((refused.status.code(), said(&refused).contains("E0412")), (Some(2), true), "{}", said(&refused));
}

#[test]
fn a_recovery_from_damaged_logs_says_what_it_drops_and_how_to_get_it() {
    recover_from_damaged_logs(false);
}

#[test]
fn the_part_of_a_damaged_log_that_a_start_has_set_aside_is_still_restored() {
    recover_from_damaged_logs(true);
}

#[test]
fn inspect_says_how_far_a_survivor_reaches_after_its_own_repair() {
    let home = crate::common::Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "2"]);
    home.ok(&["submit", "put", "early", "FIRST"]);
    home.ok(&["snapshot", "save", text(&home.0.path().join("backup.snap")), "--node", "n1"]);
    home.ok(&["submit", "put", "late", "SECOND"]);
    home.ok(&["cluster", "down"]);
    let last = || home.json(&["recover", "scan", "n1"])["last"].as_u64().expect("a scan has a last entry");
    let before = last();
    damage_value(&home.0.path().join("demo/nodes/n1"), "FIRST");
    home.ok(&["cluster", "start", "n1"]);
    home.ok(&["cluster", "down"]);
    let shown = home.run(&["inspect", "n1"]).stdout;
    assert!(shown.contains("recovering") && shown.contains(&format!("up to entry {before}, in term")), "{shown}");
    assert_eq!(last(), before);
}

fn damage_value(node: &Path, value: &str) {
    let mut segments = std::fs::read_dir(node.join("data/log")).expect("there is a log").flatten();
    let segment = segments.find(|file| text(&file.path()).ends_with(".seg")).expect("it has a segment").path();
    let mut bytes = std::fs::read(&segment).expect("it can be read");
    let at = bytes.windows(value.len()).position(|part| part == value.as_bytes()).expect("it has the value");
    bytes[at] ^= 1;
    std::fs::write(&segment, bytes).expect("it can be written");
}

fn recover_from_damaged_logs(is_started: bool) {
    let home = crate::common::Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "2"]);
    let values = ["FIRST", "SECOND", "THIRD"];
    let revisions = values.map(|value| home.json(&["put", &value.to_lowercase(), value])["revision"].clone());
    home.ok(&["cluster", "down"]);
    let node = |name: &str| home.0.path().join("demo/nodes").join(name);
    let damage = |name: &str, value: &str| damage_value(&node(name), value);
    damage("n1", if is_started { "SECOND" } else { "FIRST" });
    damage("n2", if is_started { "THIRD" } else { "SECOND" });
    let plan = home.0.path().join("plan.json");
    let mut dropped = format!("drops the committed entries {}..", revisions[1]);
    if is_started {
        home.ok(&["cluster", "start"]);
        home.ok(&["cluster", "down"]);
        // Only the part that n1 has set aside first has the third value.
        damage("n1", "FIRST");
        home.ok(&["cluster", "start"]);
        home.ok(&["cluster", "down"]);
        let shown = home.run(&["log", "show", text(&node("n1").join("data/damaged/1"))]);
        assert!(shown.stdout.contains("THIRD") && !shown.stderr.contains("hard_state"), "{shown:?}");
        let mut shell = home.reader();
        shell.ok("raftctl bundle n1.tar n1 --with-log && raftctl bundle n2.tar n2 --with-log");
        let saved = shell.ok("raftctl snapshot save combined.snap --from n1.tar n2.tar");
        assert!(saved.contains("3 keys"), "{saved}");
        dropped = "may be intact after the damage on n1 n2".to_owned();
    }
    let planned = home.ok(&["recover", "plan", "n1", "n2", "--out", text(&plan), "-o", "json"]);
    assert!(planned.stderr.contains(&dropped), "{planned:?}");
    let applied = home.ok(&["recover", "apply", text(&plan), "--data-dir", text(&node("n2")), "--yes", "-q"]);
    assert!(applied.stderr.contains(&dropped), "{applied:?}");
    let advice: Vec<&str> = applied.stderr.lines().filter(|line| line.starts_with("  raftctl")).collect();
    let followed = home.follow(&format!("cd '{}'\n{}", text(home.0.path()), advice.join("\n")));
    assert_eq!(followed.exit, 0, "{followed:?}");
    assert_eq!(home.ok(&["scan", "--count", "--cluster", "demo-combined"]).stdout, "3\n");
    let missing = home.run(&["cluster", "down", "--cluster", "second", "--purge", "--yes"]);
    assert!(missing.exit != 0 && !missing.stderr.contains("--cluster demo"), "{missing:?}");
}

struct Home(tempfile::TempDir);

impl Home {
    fn with_cluster(name: &str, nodes: u8) -> Home {
        let home = Home(tempfile::tempdir().expect("a temporary folder can be made"));
        home.ok(&["cluster", "up", "-d", "--nodes", &nodes.to_string(), "--name", name, "--timeout", "180s"]);
        home
    }

    fn file(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn node(&self, cluster: &str, node: &str) -> PathBuf {
        self.0.path().join(cluster).join("nodes").join(node)
    }

    fn run(&self, arguments: &[&str]) -> Output {
        let mut command = Command::new(env!("CARGO_BIN_EXE_raftctl"));
        command.args(arguments).env("RAFTCTL_HOME", self.0.path()).env_remove("RAFTCTL_CLUSTER");
        command.stdin(Stdio::null()).output().expect("the built binary runs")
    }

    fn ok(&self, arguments: &[&str]) -> String {
        let output = self.run(arguments);
        assert!(output.status.success(), "raftctl {arguments:?}: {}\n{}", output.status, said(&output));
        String::from_utf8_lossy(&output.stdout).into_owned()
    }
}

impl Drop for Home {
    fn drop(&mut self) {
        end_nodes(self.0.path());
    }
}

fn said(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr)
}

fn text(path: &Path) -> &str {
    path.to_str().expect("temporary paths are text")
}

#[test]
fn a_plan_tells_apart_a_member_and_its_replacement_of_the_same_name() {
    // The name leaves no room for "-recovered".
    let home = crate::common::Home::up(&["--name", "payments-production-eu-central-1"]);
    let run = |line: &str| home.follow(&format!("cd \"$RAFTCTL_HOME\"; {line}"));
    let plan = |words: &str| run(&format!("raftctl recover plan {words} --out plan.json --force"));
    let join = "raftctl join - --name n3 --listen 127.0.0.1:0 --data-dir new --prepare";
    assert_eq!(run(&format!("raftctl token create --replace n3 | {join}")).exit, 0);
    let has_both = |node| home.ok(&["log", "show", node, "--kind", "config"]).stdout.contains("n3-old");
    crate::common::wait_until("the logs have the new member", || ["n1", "n3"].into_iter().all(has_both));
    home.ok(&["cluster", "stop"]);
    assert_eq!(run("raftctl recover scan n3 --out old.json").exit, 0);
    let needless = plan("n1 old.json --lost n2");
    assert!(needless.stderr.contains("seem able to elect a leader"), "{needless:?}");

    let unaccounted = plan("old.json --lost n1,n2");
    assert!(unaccounted.stderr.contains("the scanned n3 is an earlier member"), "{unaccounted:?}");
    assert_eq!(plan("old.json --lost n1,n2,n3").exit, 0);
    let applied = run("raftctl recover apply plan.json --data-dir payments-*/nodes/n3 --yes");
    assert_eq!(applied.exit, 0, "{applied:?}");
}
