//! Real processes, real kills: all acknowledged writes are there afterwards, exactly as acknowledged.
//!
//! Writers use the JSON-lines protocol of `raftctl pipe` while the leader is killed again and again. Nothing here
//! waits for a duration: every wait is for an observed event (an acknowledgement, a healthy status), bounded so that a
//! hang fails instead of hanging.

use std::collections::BTreeMap;
use std::fs::Metadata;
use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, Command, Output, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::{Duration, Instant};

use raftctl_storage::layout::RunFile;
use serde_json::{Value, json};

use crate::common::{Home, SmallDisk, TIMEOUT, end_nodes, noise, wait_until};

const LEADER_KILLS: usize = 5;
const WRITERS: usize = 3;

/// Number of large values, half a mebibyte each. A snapshot with them takes much longer to send than one `SLICE`.
const LARGE_VALUES: u64 = 12;

/// Time for which a node runs between two checks of what it has received.
const SLICE: Duration = Duration::from_millis(3);

#[test]
fn five_leaders_die_and_no_acknowledged_write_is_lost() {
    let cluster = Cluster::up("survival");
    let mut writers: Vec<Writer> = (0..WRITERS).map(|number| Writer::start(&cluster, number)).collect();
    for writer in &mut writers {
        writer.write_until_acknowledged(3);
    }
    for _ in 0..LEADER_KILLS {
        let leader = cluster.leader();
        cluster.ok(&["cluster", "kill", &leader, "--signal", "KILL"]);
        for writer in &mut writers {
            writer.write_until_acknowledged(5);
        }
        cluster.ok(&["cluster", "restart", &leader]);
        cluster.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    }
    let histories: Vec<History> = writers.into_iter().map(Writer::finish).collect();

    let all = ["n1", "n2", "n3"];
    cluster.ok(&["cluster", "kill", "n1", "n2", "n3", "--signal", "KILL"]);
    cluster.ok(&["cluster", "start"]);
    cluster.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);

    for history in &histories {
        check_history(&cluster, history);
    }
    let mut diff = vec!["log", "diff"];
    diff.extend(all);
    cluster.ok(&diff);
}

#[test]
#[ignore = "thorough"]
fn increments_through_leader_kills_count_exactly_once() {
    // R107: every request gets its outcome by its deadline, however many leaders die meanwhile.
    const OPEN: u64 = 16;
    let cluster = Cluster::up("counting");
    let mut writer = Writer::start(&cluster, 0);
    let (mut sent, mut acknowledged) = (0, 0);
    let mut last = 0;
    for _ in 0..LEADER_KILLS {
        let leader = cluster.leader();
        let target = acknowledged + 5 * OPEN;
        let mut has_killed = false;
        while acknowledged < target {
            while sent - acknowledged < OPEN {
                sent += 1;
                writer.send(&json!({"id": sent, "op": "incr", "key": "counter", "timeout_ms": 180_000}));
            }
            if !has_killed && target - acknowledged < 4 * OPEN {
                // Kills the leader while requests are in flight, and more will follow.
                cluster.ok(&["cluster", "kill", &leader, "--signal", "KILL"]);
                has_killed = true;
            }
            let answer = writer.answer();
            assert_eq!(answer["ok"], json!(true), "with a session every outcome is known: {answer}");
            let value: u64 = answer["value"].as_str().and_then(|text| text.parse().ok()).expect("a number");
            last = last.max(value);
            acknowledged += 1;
        }
        cluster.ok(&["cluster", "restart", &leader]);
        cluster.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    }
    // Each single command has a session of its own.
    let leader = cluster.leader();
    let mut shot = cluster.command(&["submit", "incr", "counter", "--timeout", "180s"]);
    let shots: Vec<Child> = (0..4).map(|_| shot.stdout(Stdio::null()).spawn().expect("submit starts")).collect();
    cluster.ok(&["cluster", "kill", &leader, "--signal", "KILL"]);
    let count = shots.len() as u64;
    for shot in shots {
        let output = shot.wait_with_output().expect("submit can be waited for");
        assert!(output.status.success(), "a one-shot write has a known outcome, too: {output:?}");
    }
    while acknowledged < sent {
        assert_eq!(writer.answer()["ok"], json!(true));
        acknowledged += 1;
    }
    writer.finish();
    assert!(last <= sent, "{last} counted of {sent}");
    let found = cluster.scan("counter");
    assert_eq!(found["counter"]["value"], json!((sent + count).to_string()), "every increment counts once");
}

/// R84, R85, R109: logs are compacted all the time, one follower is always too far behind, and it is killed as soon as
/// it begins to receive a snapshot.
#[test]
#[ignore = "thorough"]
fn a_follower_that_needs_compacted_entries_catches_up_by_snapshots_and_nothing_is_lost() {
    const ROUNDS: usize = 3;
    let cluster = Cluster::up_with("compacting", "storage:\n  snapshot_every: 20\n  retain_entries: 5\n");
    let mut writer = Writer::start(&cluster, 0);
    writer.write_until_acknowledged(20);
    let leader = cluster.leader();
    let behind = if leader == "n2" { "n3" } else { "n2" };
    let held = cluster.member(behind)["durable"].as_u64().expect("it answers");
    cluster.ok(&["cluster", "kill", behind, "--signal", "KILL"]);
    for round in 0..ROUNDS {
        let lines = cluster.node_log(behind).matches("is sent snapshot").count();
        cluster.write_until_compacted(&mut writer);
        cluster.ok(&["cluster", "start", behind]);
        let is_sent = || cluster.node_log(behind).matches("is sent snapshot").count() > lines;
        wait_until(&format!("a snapshot is sent in round {round}"), is_sent);
        cluster.ok(&["cluster", "kill", behind, "--signal", "KILL"]);
    }
    cluster.write_until_compacted(&mut writer);
    cluster.ok(&["cluster", "start", behind]);
    cluster.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    let status = cluster.member(behind);
    let (first, snapshot) = (status["first"].as_u64().unwrap(), status["snapshot"].as_u64().unwrap());
    assert!(first > held + 1 && snapshot >= first - 1, "its log begins after a snapshot: {status}");
    assert!(status["snapshot_time"].as_str().is_some_and(|time| time.ends_with('Z')), "it is dated: {status}");
    // The node may take its own snapshot between the two commands.
    wait_until("the table shows its snapshot", || {
        let (snapshot, table) = (cluster.member(behind)["snapshot"].clone(), cluster.ok(&["status", "-v"]));
        table.contains("SNAPSHOT") && table.contains(&format!("{snapshot}, "))
    });
    let table = cluster.ok(&["status"]);
    assert!(!table.contains("SNAPSHOT"), "that column does not fit in 80: {table}");

    // All nodes start from a snapshot, which contains the writer's session.
    cluster.ok(&["cluster", "kill", "n1", "n2", "n3", "--signal", "KILL"]);
    cluster.ok(&["cluster", "start"]);
    cluster.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    writer.write_until_acknowledged(5);
    check_history(&cluster, &writer.finish());
    cluster.ok(&["cluster", "stop"]);
    cluster.ok(&["log", "diff", "n1", "n2", "n3"]);
    for node in ["n1", "n2", "n3"] {
        let digests = cluster.ok(&["inspect", path_text(&cluster.node(node).join("data")), "-v"]);
        assert!(digests.contains("digest_check") && !digests.contains("damaged"), "{digests}");
    }
}

/// R88: after a kill, the follower keeps the received part of a snapshot, and the leader sends only the rest.
/// Reported for etcd: https://github.com/etcd-io/etcd/issues/10225
#[test]
#[ignore = "thorough"]
fn a_follower_that_is_killed_while_it_receives_a_snapshot_goes_on_in_the_same_file() {
    // On a very busy machine, the kill may come too late.
    const TRIES: u64 = 4;
    let cluster = Cluster::up_with("resuming", "storage:\n  snapshot_every: 10\n  retain_entries: 0\n");
    let leader = cluster.leader();
    let behind = if leader == "n2" { "n3" } else { "n2" };
    let mut writer = Writer::start(&cluster, 0);
    let parts = (1..=TRIES).find_map(|number| cluster.kill_while_receiving(&mut writer, &leader, behind, number));
    let parts = parts.expect("it was killed in the middle of a transfer");
    assert!(parts.len() == 1 && parts[0].1.len() > 0);

    cluster.ok(&["cluster", "start", behind]);
    cluster.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    let snapshots = cluster.snapshots(behind, ".snap");
    let received = snapshots.iter().find(|(_, file)| file.ino() == parts[0].1.ino());
    let (name, _) = received.expect("what was received is the beginning of the snapshot");
    let last: u64 =
        name.split('-').next().and_then(|index| index.parse().ok()).expect("its name begins with its index");
    assert!(cluster.member(behind)["first"].as_u64().is_some_and(|first| first > last), "the log begins after it");
    writer.write_until_acknowledged(LEADER_KILLS + 1);
    check_history(&cluster, &writer.finish());
    cluster.ok(&["cluster", "stop"]);
    cluster.ok(&["log", "diff", "n1", "n2", "n3"]);
    for node in ["n1", "n2", "n3"] {
        cluster.ok(&["log", "show", node]);
    }
}

/// The backup contains everything that was acknowledged before, while clients go on writing, and also when the node
/// that makes it dies.
#[test]
#[ignore = "thorough"]
fn a_backup_of_a_cluster_under_load_has_everything_acknowledged_before() {
    let cluster = Cluster::up("backup");
    let mut writer = Writer::start(&cluster, 0);
    writer.write_until_acknowledged(100);
    let acknowledged = writer.history.puts.clone();
    let file = cluster.home.join("backup.snap");
    let mut save = cluster.command(&["snapshot", "save", path_text(&file), "-o", "json"]);
    let save = save.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("save starts");
    writer.write_until_acknowledged(20);
    let output = save.wait_with_output().expect("save can be waited for");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let saved: Value = serde_json::from_slice(&output.stdout).expect("save prints one JSON document");
    let shown = cluster.ok(&["snapshot", "show", path_text(&file), "--items", "-o", "json"]);
    let shown: Value = serde_json::from_str(&shown).expect("show prints one JSON document");
    assert_eq!((&shown["last"], &shown["digest"]), (&saved["last"], &saved["digest"]));
    let items = shown["items"].as_array().expect("items are a list");
    for (key, (value, revision)) in &acknowledged {
        let item = items.iter().find(|item| item["key"] == json!(key)).expect("what was acknowledged is there");
        assert_eq!((&item["value"], &item["revision"]), (&json!(value), &json!(revision)));
    }
    let again = cluster.run(&["snapshot", "save", path_text(&file)]);
    assert_eq!(again.status.code(), Some(1), "files are not overwritten");
    let piped = cluster.run(&["snapshot", "save", "-"]);
    let second = cluster.home.join("second.snap");
    std::fs::write(&second, &piped.stdout).expect("a file can be written");
    cluster.ok(&["snapshot", "verify", path_text(&second)]);

    cluster.ok(&["cluster", "kill", saved["node"].as_str().expect("it says who")]);
    cluster.ok(&["snapshot", "save", path_text(&file), "--force"]);
    cluster.ok(&["snapshot", "verify", path_text(&file)]);
    let names = std::fs::read_dir(&cluster.home).expect("the home can be listed").flatten();
    let left = names.map(|name| name.file_name()).filter(|name| name.to_string_lossy().ends_with(".tmp")).count();
    assert_eq!(left, 0, "nothing is left behind");
    check_history(&cluster, &writer.finish());
}

/// If the snapshot file of the node that makes the backup was damaged after it was last sent, the node writes it again.
/// If that fails, another node makes the backup.
#[test]
#[ignore = "thorough"]
fn a_backup_of_a_damaged_snapshot_is_whole() {
    let cluster = Cluster::up("damaged");
    cluster.ok(&["submit", "put", "k", "v"]);
    let file = cluster.home.join("backup.snap");
    let save = |more: &[&str]| -> Value {
        let words = [&["snapshot", "save", path_text(&file), "--force", "-o", "json"], more].concat();
        serde_json::from_str(&cluster.ok(&words)).expect("save prints one JSON document")
    };
    let first = save(&[]);
    let node = first["node"].as_str().expect("it says who");
    let (newest, _) =
        cluster.snapshots(node, ".snap").into_iter().max_by_key(|(name, _)| name.clone()).expect("it has one");
    let snapshots = cluster.node(node).join("data").join("snapshots");
    let stored = snapshots.join(newest);
    let mut bytes = std::fs::read(&stored).expect("it can be read");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(&stored, bytes).expect("it can be damaged");
    save(&["--node", node]);
    cluster.ok(&["snapshot", "verify", path_text(&file)]);

    std::fs::rename(&snapshots, snapshots.with_extension("away")).expect("it can be moved");
    std::fs::write(&snapshots, "").expect("a file takes its place");
    cluster.ok(&["submit", "put", "k", "w"]);
    assert_ne!(save(&["--timeout", "10s"])["node"], node);
    cluster.ok(&["snapshot", "verify", path_text(&file)]);
}

/// A backup becomes another cluster of another size, with the same values at the same revisions. It continues from
/// there, also after a loss of all nodes. The old cluster is unchanged, and neither accepts the other's certificates.
#[test]
#[ignore = "thorough"]
fn a_backup_becomes_a_new_cluster_that_goes_on_from_it() {
    let cluster = Cluster::up("older");
    let mut writer = Writer::start(&cluster, 0);
    writer.write_until_acknowledged(200);
    let history = writer.finish();
    cluster.ok(&["submit", "incr", "counter"]);
    let file = cluster.home.join("backup.snap");
    cluster.ok(&["snapshot", "save", path_text(&file)]);

    let up =
        ["cluster", "up", "-d", "--nodes", "5", "--name", "newer", "--restore", path_text(&file), "--timeout", "180s"];
    cluster.ok(&up);
    let at = |key: &str, name: &str| -> Value {
        let found = cluster.ok(&["get", key, "--cluster", name, "-o", "json"]);
        serde_json::from_str(&found).expect("get prints one JSON document")
    };
    let told = |value: &Value| ["value", "revision", "created", "version"].map(|field| value[field].clone());
    let [mut newer, mut older] = ["newer", "older"].map(|name| cluster.scan_of(name, ""));
    for key in history.puts.keys().chain([&"counter".to_owned()]) {
        let [newer, older] = [&mut newer, &mut older].map(|items| items.remove(key).expect("both have it"));
        assert_eq!(told(&newer), told(&older), "{key}");
    }
    cluster.ok(&["submit", "incr", "counter", "--cluster", "newer"]);
    cluster.ok(&["cluster", "kill", "n1", "n2", "n3", "n4", "n5", "--signal", "KILL", "--cluster", "newer"]);
    cluster.ok(&["cluster", "start", "--cluster", "newer"]);
    cluster.ok(&["status", "--wait", "healthy", "--timeout", "180s", "--cluster", "newer"]);
    let (newer, older) = (at("counter", "newer"), at("counter", "older"));
    assert_eq!((&newer["value"], &older["value"]), (&json!("2"), &json!("1")));
    assert!(newer["revision"].as_u64() > older["revision"].as_u64(), "revisions go on: {newer} {older}");
    cluster.ok(&["cluster", "stop", "--cluster", "newer"]);
    cluster.ok(&["log", "diff", "n1", "n2", "n3", "n4", "n5", "--cluster", "newer"]);
    cluster.ok(&["cluster", "start", "--cluster", "newer"]);

    // An existing cluster is never overwritten, and a damaged backup is never restored.
    let refused = cluster.run(&up);
    assert_eq!(refused.status.code(), Some(5), "{}", String::from_utf8_lossy(&refused.stderr));
    let damaged = cluster.home.join("damaged.snap");
    let mut bytes = std::fs::read(&file).expect("the backup can be read");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(&damaged, bytes).expect("a file can be written");
    let fresh = ["cluster", "up", "-d", "--nodes", "5", "--name", "newer", "--fresh", "--yes", "--restore"];
    let refused = cluster.run(&[&fresh[..], &[path_text(&damaged)]].concat());
    assert_eq!(refused.status.code(), Some(7), "{}", String::from_utf8_lossy(&refused.stderr));
    let kept = cluster.home.join("newer/backup.snap");
    std::fs::copy(&file, &kept).expect("a file can be copied");
    let refused = cluster.run(&[&fresh[..], &[path_text(&kept)]].concat());
    assert_eq!(refused.status.code(), Some(5), "it would delete its own backup");
    assert_eq!(at("counter", "newer")["value"], json!("2"), "a refused backup removes nothing");

    // The older cluster's certificate gives no access to the newer one.
    let identity = |name: &str| cluster.home.join(name).join("client");
    std::fs::remove_dir_all(identity("newer")).expect("an identity can be removed");
    std::os::unix::fs::symlink(identity("older"), identity("newer")).expect("a link can be made");
    let stranger = cluster.run(&["get", "counter", "--cluster", "newer", "--timeout", "5s"]);
    assert_ne!(stranger.status.code(), Some(0), "{}", String::from_utf8_lossy(&stranger.stdout));
    assert_eq!(told(&at("counter", "older")), told(&older), "the older cluster is unchanged");
    cluster.ok(&["cluster", "down", "newer", "--purge", "--yes"]);
}

/// A backup is restored as a cluster of one node, in a directory that the user chooses, and commands find it by the
/// name of the cluster. Its new revisions are higher than any that a client may remember from the old cluster.
/// Reported for Kubernetes: https://github.com/kubernetes/kubernetes/issues/107457
/// Reported for etcd: https://github.com/etcd-io/etcd/issues/16028
#[test]
fn a_backup_becomes_one_node_in_a_place_of_its_own() {
    let cluster = Cluster::up("source");
    cluster.ok(&["config", "set", "limits.max_value_size=1KiB"]);
    cluster.ok(&["submit", "put", "colour", "red"]);
    let file = cluster.home.join("backup.snap");
    cluster.ok(&["snapshot", "save", path_text(&file)]);
    let token = |name: &str| -> u64 {
        let told = cluster.ok(&["lock", "job", "--cluster", name, "--", "sh", "-c", "echo $RAFTCTL_LOCK_TOKEN"]);
        told.trim().parse().expect("a token is a number")
    };
    let remembered = token("source");
    let place = cluster.home.join("place");
    let restore =
        ["snapshot", "restore", path_text(&file), "--data-dir", path_text(&place), "--name", "solo", "--listen"];
    let used = cluster.member("n1")["address"].as_str().expect("it has one").to_owned();
    let refused = cluster.run(&[&restore[..], &[used.as_str()]].concat());
    let because = String::from_utf8_lossy(&refused.stderr);
    assert!(because.contains("another port with --listen"), "the original uses it: {because}");
    let restore = [&restore[..], &["127.0.0.1:0", "--new-cluster", "alone"]].concat();
    cluster.ok(&restore);
    cluster.ok(&["log", "verify", path_text(&place)]);
    cluster.ok(&["cluster", "start", "solo", "--cluster", "alone"]);
    assert_eq!(cluster.ok(&["get", "colour", "--cluster", "alone"]).trim(), "red");
    let too_large = cluster.run(&["submit", "put", "large", &"x".repeat(2_000), "--cluster", "alone"]);
    assert!(String::from_utf8_lossy(&too_large.stderr).contains("E0505"), "the limits are those of the backup");
    let next = (remembered + 1).to_string();
    for words in [["watch", "colour", "--from"], ["get", "colour", "--at"]] {
        let refused = cluster.run(&[&words[..], &[&next, "--timeout", "30s", "--cluster", "alone"]].concat());
        let because = String::from_utf8_lossy(&refused.stderr);
        assert!(because.contains("E0516"), "{words:?} at a revision that only the old cluster may have had: {because}");
    }
    assert!(token("alone") > remembered, "a resource that refuses lower tokens takes the new ones");
    cluster.ok(&["submit", "put", "colour", "blue", "--cluster", "alone"]);
    assert_eq!(cluster.ok(&["get", "colour", "--cluster", "source"]).trim(), "red", "the other one is left alone");
    let again = cluster.run(&restore);
    assert_eq!(again.status.code(), Some(5), "{}", String::from_utf8_lossy(&again.stderr));
    cluster.ok(&["cluster", "down", "alone", "--purge", "--yes"]);
    assert!(!place.exists(), "what was purged is gone");
}

/// Another program takes the rest of the disk while three nodes are being written to. Acknowledged writes stay, new
/// writes are refused with the reason, and reads continue. Writes continue when there is space again, without a
/// restart.
/// Reported for dqlite: https://github.com/canonical/dqlite/issues/283
#[test]
#[ignore = "thorough"]
fn a_full_disk_loses_nothing_and_the_nodes_go_on_by_themselves() {
    let Some(disk) = SmallDisk::mount(300) else { return };
    let folder = tempfile::tempdir_in(&disk.0).expect("a folder can be made on the small disk");
    let cluster = Cluster::up_in(folder, "small", "limits:\n  max_pending_bytes: 2MiB\n");
    let pids: Vec<Value> = ["n1", "n2", "n3"].map(|node| cluster.member(node)["pid"].clone()).into();
    let mut writer = Writer::start(&cluster, 0);
    writer.write_until_acknowledged(20);
    disk.fill();
    let mut refused = None;
    let deadline = Instant::now() + TIMEOUT;
    while refused.is_none() {
        assert!(Instant::now() < deadline, "a leader without room says so");
        // Large values, so that the log must grow.
        let answer = writer.ask(json!({"id": 1, "op": "put", "key": "ballast", "value": noise(7)}));
        // A write that the leader accepted just before the followers ran out of room waits, and its outcome is unknown.
        refused = (answer["ok"] == json!(false) && answer["error"] != "unknown").then_some(answer);
    }
    let refused = refused.expect("it was just set");
    assert_eq!((&refused["error"], &refused["code"]), (&json!("unavailable"), &json!("E0515")), "{refused}");
    let status: Value =
        serde_json::from_slice(&cluster.run(&["status", "-o", "json"]).stdout).expect("status prints JSON");
    let problems = status["problems"].as_array().expect("problems are a list");
    assert!(problems.iter().any(|problem| problem["code"] == json!("E0713")), "{problems:?}");
    let key = format!("list{}", writer.history.number);
    let read = writer.ask(json!({"id": 2, "op": "get", "key": key, "timeout_ms": 180_000}));
    assert_eq!(read["found"], json!(true), "reads go on: {read}");

    disk.empty();
    writer.write_until_acknowledged(20);
    cluster.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    for (node, pid) in ["n1", "n2", "n3"].iter().zip(&pids) {
        assert_eq!(&cluster.member(node)["pid"], pid, "{node} was never gone");
    }
    check_history(&cluster, &writer.finish());
    cluster.ok(&["cluster", "stop"]);
    cluster.ok(&["log", "diff", "n1", "n2", "n3"]);
}

/// A user who restarts a node because its disk is full still gets its data.
#[test]
#[ignore = "thorough"]
fn a_node_starts_on_a_full_disk_and_answers_reads() {
    let Some(disk) = SmallDisk::mount(100) else { return };
    let home = Home(tempfile::tempdir_in(&disk.0).expect("a folder can be made on the small disk"));
    home.ok(&["cluster", "up", "-d", "--nodes", "1", "--set", "limits.max_pending_bytes=2MiB"]);
    home.ok(&["submit", "put", "colour", "green"]);
    home.ok(&["cluster", "stop"]);
    disk.fill();
    home.ok(&["cluster", "start"]);
    assert_eq!(home.ok(&["get", "colour"]).stdout.trim(), "green");
}

/// Checks that each acknowledged put is there under its own revision, and each acknowledged append exactly once and in
/// order.
fn check_history(cluster: &Cluster, history: &History) {
    assert!(history.puts.len() > LEADER_KILLS, "the writer has written enough");
    let found = cluster.scan(&format!("w{}-", history.number));
    for (key, (value, revision)) in &history.puts {
        let item = found.get(key).unwrap_or_else(|| panic!("acknowledged {key} is lost"));
        assert_eq!(item["value"], json!(value), "{key} has another value");
        assert_eq!(item["revision"], json!(revision), "{key} was written at another revision");
    }
    let list = cluster.scan(&format!("list{}", history.number));
    let text = list.values().next().and_then(|item| item["value"].as_str()).expect("the list is there").to_owned();
    let numbers: Vec<u64> =
        text.split_terminator(',').map(|part| part.parse().expect("only numbers were appended")).collect();
    assert!(numbers.is_sorted_by(|a, b| a < b), "appends are once each and in order: {text}");
    for acknowledged in &history.appends {
        assert!(numbers.contains(acknowledged), "acknowledged append {acknowledged} is lost from {text}");
    }
    for number in &numbers {
        let known = history.appends.contains(number) || history.unknown.contains(number);
        assert!(known, "append {number} was reported as not applied, but it is there: {text}");
    }
}

struct Cluster {
    name: String,
    home: PathBuf,
    _home: tempfile::TempDir,
}

impl Cluster {
    fn up(name: &str) -> Cluster {
        Cluster::up_with(name, "")
    }

    /// A cluster with these additional lines in its file.
    fn up_with(name: &str, more: &str) -> Cluster {
        Cluster::up_in(tempfile::tempdir().expect("a temporary folder can be made"), name, more)
    }

    fn up_in(folder: tempfile::TempDir, name: &str, more: &str) -> Cluster {
        let cluster = Cluster { name: name.to_owned(), home: folder.path().to_path_buf(), _home: folder };
        let file = cluster.home.join("cluster.yaml");
        std::fs::write(&file, format!("cluster: {name}\nnodes: 3\n{more}")).expect("the cluster file can be written");
        cluster.ok(&["cluster", "up", path_text(&file), "-d", "--timeout", "180s"]);
        cluster
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_raftctl"));
        command.args(arguments).env("RAFTCTL_HOME", &self.home).env_remove("RAFTCTL_CLUSTER");
        command
    }

    fn run(&self, arguments: &[&str]) -> Output {
        self.command(arguments).stdin(Stdio::null()).output().expect("the built binary runs")
    }

    fn ok(&self, arguments: &[&str]) -> String {
        let output = self.run(arguments);
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        let talk = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "raftctl {arguments:?}: {}\n{text}\n{talk}", output.status);
        text
    }

    fn leader(&self) -> String {
        let text = self.ok(&["status", "--wait", "writable", "--timeout", "180s", "-o", "json"]);
        let status: Value = serde_json::from_str(text.trim()).expect("status prints one JSON document");
        status["leader"].as_str().expect("a writable cluster has a leader").to_owned()
    }

    fn node(&self, node: &str) -> PathBuf {
        self.home.join(&self.name).join("nodes").join(node)
    }

    fn node_log(&self, node: &str) -> String {
        std::fs::read_to_string(self.node(node).join("node.log")).unwrap_or_default()
    }

    /// Snapshot files of a node whose names end with `ending`.
    fn snapshots(&self, node: &str, ending: &str) -> Vec<(String, Metadata)> {
        let Ok(files) = std::fs::read_dir(self.node(node).join("data").join("snapshots")) else { return Vec::new() };
        let named = files.flatten().map(|file| (file.file_name().to_string_lossy().into_owned(), file));
        let ended = named.filter(|(name, _)| name.ends_with(ending));
        ended.filter_map(|(name, file)| Some((name, file.metadata().ok()?))).collect()
    }

    /// Kills a node, writes until it needs a large snapshot, starts it, and kills it again as soon as it begins to
    /// receive one. Returns the received part; none when the node had the whole snapshot before it died.
    fn kill_while_receiving(
        &self,
        writer: &mut Writer,
        leader: &str,
        node: &str,
        attempt: u64,
    ) -> Option<Vec<(String, Metadata)>> {
        self.run(&["cluster", "kill", node, "--signal", "KILL"]);
        // The next snapshot would keep the entries for a node that was heard within the election timeout.
        let is_silent = || self.member(node)["last_contact_ms"].as_u64().is_none_or(|since| since > 500);
        wait_until("the leader no longer hears it", is_silent);
        let last = self.member(leader)["durable"].as_u64().expect("the leader answers");
        for number in 0..LARGE_VALUES {
            let value = noise(attempt * LARGE_VALUES + number);
            let key = format!("large{number}");
            let answer =
                writer.ask(json!({"id": number, "op": "put", "key": key, "value": value, "timeout_ms": 180_000}));
            assert_eq!(answer["ok"], json!(true), "{answer}");
        }
        let is_compacted = || self.member(leader)["first"].as_u64().is_some_and(|first| first > last + 1);
        wait_until("the leader compacts its log", is_compacted);
        // Compared by name, because a received snapshot may have replaced an older one.
        let whole = || -> Vec<String> { self.snapshots(node, ".snap").into_iter().map(|(name, _)| name).collect() };
        let before = whole();
        let mut start = self.command(&["cluster", "start", node]);
        let mut start = start.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("start starts");
        wait_until("it runs", || self.signal(node, "STOP"));
        let is_begun = || self.snapshots(node, ".part").iter().any(|(_, file)| file.len() > 0) || whole() != before;
        // The node runs only between two checks, so it does not get far, however busy the machine is.
        wait_until("a snapshot is on its way", || {
            let is_begun = is_begun();
            if !is_begun {
                assert!(self.signal(node, "CONT"));
                thread::sleep(SLICE);
                assert!(self.signal(node, "STOP"));
            }
            is_begun
        });
        assert!(self.signal(node, "KILL"));
        start.wait().expect("start can be waited for");
        Some(self.snapshots(node, ".part")).filter(|parts| !parts.is_empty())
    }

    /// Signals the node's process directly, which is faster than a command. Returns whether it runs.
    fn signal(&self, node: &str, signal: &str) -> bool {
        // A process that has ended takes signals until its parent notices the end.
        let alive = RunFile::read(&self.node(node)).ok().filter(|run| run.is_alive().expect("the system says it"));
        let Some(run) = alive else { return false };
        let signalled = Command::new("kill").args([&format!("-{signal}"), &run.pid.to_string()]).output();
        signalled.expect("kill can be run").status.success()
    }

    /// The node's entry in the status.
    fn member(&self, node: &str) -> Value {
        let text = self.ok(&["status", "-o", "json"]);
        let status: Value = serde_json::from_str(text.trim()).expect("status prints one JSON document");
        let members = status["members"].as_array().expect("a list");
        members.iter().find(|one| one["name"] == node).expect("it is a member").clone()
    }

    /// Writes until the nodes that are down now need a snapshot. The leader keeps entries for them until they have been
    /// silent for a while (R84).
    fn write_until_compacted(&self, writer: &mut Writer) {
        // The leader may change, and a follower keeps no entries for others.
        let leader = || self.member(&self.leader());
        let last = leader()["durable"].as_u64().expect("the leader answers");
        let began = Instant::now();
        while leader()["first"].as_u64().is_none_or(|first| first <= last + 1) {
            assert!(began.elapsed() < TIMEOUT, "the leader compacts its log");
            writer.write_until_acknowledged(5);
        }
    }

    fn scan(&self, prefix: &str) -> BTreeMap<String, Value> {
        self.scan_of(&self.name, prefix)
    }

    /// Scans another cluster in the same home.
    fn scan_of(&self, name: &str, prefix: &str) -> BTreeMap<String, Value> {
        let text = self.ok(&["scan", prefix, "--cluster", name, "-o", "json", "--timeout", "180s"]);
        text.lines()
            .map(|line| serde_json::from_str::<Value>(line).expect("scan prints JSON lines"))
            .map(|item| (item["key"].as_str().expect("keys here are text").to_owned(), item))
            .collect()
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if thread::panicking() {
            for node in ["n1", "n2", "n3"] {
                let text = self.node_log(node);
                let tail: Vec<&str> = text.lines().rev().take(15).collect();
                eprintln!("--- {node}\n{}", tail.into_iter().rev().collect::<Vec<_>>().join("\n"));
            }
        }
        end_nodes(&self.home);
    }
}

fn path_text(path: &Path) -> &str {
    path.to_str().expect("temporary paths are UTF-8")
}

/// A `raftctl pipe` process, and the history of its answers.
struct Writer {
    child: Child,
    input: ChildStdin,
    answers: Receiver<Value>,
    sent: u64,
    history: History,
}

#[derive(Default)]
struct History {
    number: usize,
    puts: BTreeMap<String, (String, u64)>,
    appends: Vec<u64>,
    unknown: Vec<u64>,
}

impl Writer {
    fn start(cluster: &Cluster, number: usize) -> Writer {
        let mut child = cluster
            .command(&["pipe", "--timeout", "2s"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("pipe starts");
        let input = child.stdin.take().expect("stdin is piped");
        let output = BufReader::new(child.stdout.take().expect("stdout is piped"));
        let (sender, answers) = channel();
        thread::spawn(move || {
            for line in output.lines().map_while(Result::ok) {
                let answer = serde_json::from_str(&line).expect("every answer is JSON");
                if sender.send(answer).is_err() {
                    return;
                }
            }
        });
        Writer { child, input, answers, sent: 0, history: History { number, ..History::default() } }
    }

    /// Writes until `count` more puts and as many appends were acknowledged.
    fn write_until_acknowledged(&mut self, count: usize) {
        let (puts, appends) = (self.history.puts.len() + count, self.history.appends.len() + count);
        let deadline = Instant::now() + TIMEOUT;
        while self.history.puts.len() < puts || self.history.appends.len() < appends {
            assert!(Instant::now() < deadline, "writes are acknowledged again within {TIMEOUT:?}");
            self.write_once();
        }
    }

    fn write_once(&mut self) {
        self.sent += 1;
        let number = self.sent;
        if number.is_multiple_of(2) {
            let (key, value) = (format!("w{}-{number}", self.history.number), format!("value {number}"));
            let answer = self.ask(json!({"id": number, "op": "put", "key": key, "value": value}));
            if answer["ok"] == json!(true) {
                let revision = answer["revision"].as_u64().expect("a write has a revision");
                self.history.puts.insert(key, (value, revision));
            }
        } else {
            let key = format!("list{}", self.history.number);
            let answer = self.ask(json!({"id": number, "op": "append", "key": key, "value": format!("{number},")}));
            match (answer["ok"].as_bool(), answer["error"].as_str()) {
                (Some(true), _) => self.history.appends.push(number),
                (_, Some("unknown")) => self.history.unknown.push(number),
                _ => {}
            }
        }
    }

    /// Sends one request, and returns its only answer.
    fn ask(&mut self, request: Value) -> Value {
        self.send(&request);
        let answer = self.answer();
        assert_eq!(answer["id"], request["id"], "answers name their request");
        answer
    }

    fn send(&mut self, request: &Value) {
        writeln!(self.input, "{request}").expect("pipe takes requests");
        self.input.flush().expect("pipe takes requests");
    }

    fn answer(&mut self) -> Value {
        match self.answers.recv_timeout(TIMEOUT) {
            Ok(answer) => answer,
            Err(RecvTimeoutError::Timeout) => panic!("pipe owes an answer"),
            Err(RecvTimeoutError::Disconnected) => panic!("pipe ended and owed an answer"),
        }
    }

    fn finish(self) -> History {
        let Writer { mut child, input, history, .. } = self;
        drop(input);
        let status = child.wait().expect("pipe can be waited for");
        assert!(status.success(), "pipe ends with 0 at the end of its input: {status}");
        history
    }
}
