//! A value changes in the memory of a running node. The simulator tests the rules of repairs; these tests show that a
//! real node carries them out. Each asks for a snapshot, which finds the damage before the next regular check.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use crate::applications::etcd::served_at;
use crate::common::{Home, wait_until};

const RIGHT: &str = "7310000001";
const WRONG: &str = "7390000001";

fn cluster(nodes: &str) -> Home {
    let home = Home::new();
    home.ok(&["cluster", "up", "--detach", "--name", "bank", "--nodes", nodes]);
    home.ok(&["put", "account", RIGHT]);
    // The value leaves the block of the log that is still being written.
    home.ok(&["put", "filler", &"x".repeat(8_192)]);
    home
}

fn node_dir(home: &Home, node: &str) -> PathBuf {
    home.0.path().join("bank/nodes").join(node)
}

/// Returns the number of places that had the value.
fn change_value(file: &File, start: u64, end: u64) -> usize {
    let mut bytes = vec![0; (end - start) as usize];
    // A running process may have unmapped the range.
    let length = file.read_at(&mut bytes, start).unwrap_or(0);
    let pages = (0..length)
        .step_by(4_096)
        .map(|page| page..length.min(page + 4_096))
        .filter(|page| bytes[page.clone()].contains(&b'7'));
    let places = pages.flatten().filter(|at| bytes[*at..].starts_with(RIGHT.as_bytes()));
    places.filter(|at| file.write_all_at(WRONG.as_bytes(), start + *at as u64).is_ok()).count()
}

fn damage_memory(home: &Home, node: &str) {
    home.ok(&["get", "filler", "--node", node]);
    let run: serde_json::Value =
        serde_json::from_slice(&fs::read(node_dir(home, node).join("run.json")).unwrap()).unwrap();
    let process = PathBuf::from(format!("/proc/{}", run["pid"]));
    let memory = File::options().read(true).write(true).open(process.join("mem")).unwrap();
    let mut changed = 0;
    for line in fs::read_to_string(process.join("maps")).unwrap().lines() {
        if let Some((range, _)) = line.split_once(" rw-p ").filter(|_| !line.contains('/')) {
            let (start, end) = range.split_once('-').unwrap();
            changed +=
                change_value(&memory, u64::from_str_radix(start, 16).unwrap(), u64::from_str_radix(end, 16).unwrap());
        }
    }
    assert!(changed > 0);
}

fn damage_log(home: &Home, node: &str) {
    let files = fs::read_dir(node_dir(home, node).join("data/log")).unwrap().map(|file| file.unwrap().path());
    let segment = files.filter(|path| path.extension().is_some_and(|ending| ending == "seg")).min().unwrap();
    assert_eq!(change_value(&File::options().read(true).write(true).open(segment).unwrap(), 0, 1 << 20), 1);
}

fn backup_path(home: &Home) -> String {
    home.0.path().join("backup.snap").display().to_string()
}

fn check_until(home: &Home, node: &str, words: &str) {
    home.run(&["snapshot", "save", &format!("{}.first", backup_path(home)), "--node", node, "--timeout", "1s"]);
    wait_until(words, || home.run(&["status", "-o", "json"]).stdout.contains(words));
}

/// An etcd watch that the node has confirmed.
fn open_watch(home: &Home, node: &str) -> BufReader<TcpStream> {
    let mut stream = TcpStream::connect(served_at(&node_dir(home, node))).unwrap();
    stream.set_read_timeout(Some(Duration::from_secs(20))).unwrap();
    let body = r#"{"create_request":{"key":"YQ=="}}"#;
    let head = "POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nConnection: close";
    write!(stream, "{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len()).unwrap();
    let mut watch = BufReader::new(stream);
    assert!(watch.by_ref().lines().any(|line| line.unwrap().contains("created")));
    watch
}

#[test]
#[ignore = "needs root"]
fn a_leader_hands_over_and_rebuilds_its_state() {
    let home = cluster("3");
    let leader = home.ok(&["leader"]).stdout.trim().to_owned();
    damage_memory(&home, &leader);
    check_until(&home, &leader, "has repaired its state");
    assert_eq!(home.ok(&["get", "account", "--node", &leader]).stdout.trim(), RIGHT);
    assert_ne!(home.ok(&["leader"]).stdout.trim(), leader);
    wait_until("the check passes", || home.run(&["status", "--check"]).exit == 0);
}

#[test]
#[ignore = "needs root"]
fn an_incr_of_a_damaged_value_is_answered_by_the_repaired_state() {
    let home = cluster("1");
    damage_memory(&home, "n1");
    let answer = home.ok(&["submit", "incr", "account"]).stdout;
    assert!(answer.contains("7310000002"), "{answer}");
}

#[test]
#[ignore = "needs root"]
fn a_node_whose_log_is_damaged_too_takes_the_state_of_the_majority() {
    let home = cluster("3");
    damage_memory(&home, "n3");
    damage_log(&home, "n3");
    check_until(&home, "n3", "has repaired its state");
    assert_eq!(home.ok(&["get", "account", "--node", "n3"]).stdout.trim(), RIGHT);
}

#[test]
#[ignore = "needs root"]
fn the_only_node_without_a_good_state_serves_only_an_unverified_backup() {
    let home = cluster("1");
    home.ok(&["put", "later", "kept"]);
    damage_memory(&home, "n1");
    damage_log(&home, "n1");
    check_until(&home, "n1", "E0763");
    assert_ne!(home.run(&["status", "--check"]).exit, 0);
    let read = home.run(&["get", "account", "--timeout", "1s"]);
    assert!(read.exit != 0 && read.stdout.is_empty(), "{read:?}");
    let saved = home.ok(&["snapshot", "save", &backup_path(&home)]);
    assert!(saved.stderr.contains("unverified"), "{}", saved.stderr);
    home.ok(&["cluster", "up", "--detach", "--name", "bank", "--fresh", "--restore", &backup_path(&home), "--yes"]);
    assert_eq!(home.ok(&["get", "later"]).stdout.trim(), "kept");
}

#[test]
#[ignore = "needs root"]
fn a_node_that_may_not_repair_itself_is_replaced() {
    let home = cluster("2");
    let settings = ["--set", "storage.on_corruption=refuse", "--set", "etcd=127.0.0.1:0"];
    home.ok(&[&["cluster", "up", "-d", "--name", "bank", "--yes"][..], &settings[..]].concat());
    home.ok(&["put", "filler", &"y".repeat(8_192)]);
    let mut watch = open_watch(&home, "n2");
    let mut health = watch_health(&home, "n2");
    assert!(is_serving(&mut health));
    damage_memory(&home, "n2");
    check_until(&home, "n2", "replace the node");
    assert_advice_names_the_file_on_another_machine(&home);
    assert!(!is_serving(&mut health));
    health.kill().and_then(|()| health.wait()).unwrap();
    let mut end = String::new();
    watch.read_to_string(&mut end).expect("the watch ends");
    assert!(end.contains("stopped"), "{end}");
    home.ok(&["cluster", "up", "-d", "--yes"]);
    assert!(node_dir(&home, "n2.id2").exists());
    assert_eq!(home.ok(&["get", "account", "--node", "n2"]).stdout.trim(), RIGHT);
}

/// Calls gRPC's `Health/Watch` with an empty message.
fn watch_health(home: &Home, node: &str) -> Child {
    let mut curl = Command::new("curl");
    curl.args(["-sN", "-m", "90", "--noproxy", "*", "--http2-prior-knowledge", "--data-binary", "@-"]);
    curl.args(["-H", "content-type: application/grpc"]);
    curl.arg(format!("http://{}/grpc.health.v1.Health/Watch", served_at(&node_dir(home, node))));
    let mut call = curl.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    call.stdin.take().unwrap().write_all(&[0; 5]).unwrap();
    call
}

/// Reads the next message of that call. Its last byte is the status.
fn is_serving(health: &mut Child) -> bool {
    let mut message = [0; 7];
    health.stdout.as_mut().unwrap().read_exact(&mut message).unwrap();
    message[6] == 1
}

fn assert_advice_names_the_file_on_another_machine(home: &Home) {
    let laptop = Home::new();
    let mut shell = laptop.reader();
    let address = home.json(&["status"])["members"][0]["address"].take();
    let identity = home.0.path().join("bank/client");
    shell.ok(&format!("raftctl context add bank --endpoint {address} --identity '{}'", identity.display()));
    // `cluster up` leaves this in the context of a cluster on hosts.
    let applied = include_str!("../../formats/context-applied-1.yaml").replace("/srv", "$PWD");
    shell.ok(&format!(r#"touch bank.yaml; echo "{}" >"$RAFTCTL_HOME/.contexts/bank/applied.yaml""#, applied.trim()));
    let refusal = shell.ok("! raftctl cert issue --all --out clients --cluster bank 2>&1");
    assert!(refusal.contains("/bank.yaml --cluster bank"), "{refusal}");
    let status = shell.ok("raftctl status --cluster bank");
    assert!(status.contains("/bank.yaml --cluster bank") && !status.contains("FILE"), "{status}");
    let applied = include_str!("../../formats/context-applied-1-options.yaml").replace("/srv", "$PWD");
    shell.ok(&format!(r#"printf -- "{}" >"$RAFTCTL_HOME/.contexts/bank/applied.yaml""#, applied.replace('\n', "\\n")));
    let status = shell.ok("raftctl status --cluster bank");
    assert!(status.contains("/bank.yaml --cluster bank --set http=off"), "{status}");
}
