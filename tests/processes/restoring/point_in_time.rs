//! Going back to an earlier moment: keys that a wrong command has deleted come back while clients go on writing, and a
//! backup of any moment can be made.

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, SystemTime};

use raftctl_inspect::log::Source;
use raftctl_inspect::moment::{Search, check_other_clock};
use raftctl_raft::Index;
use raftctl_storage::segment::SEGMENT_HEADER_BYTES;
use raftctl_storage::snapshot_file;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::applications::etcd::etcdctl;
use crate::common::{Home, Ran, Writer, copy, has_program, raftctl, wait_for};

const KEYS: usize = 10_000;

/// A home with one node, and this many keys below `prod/`, whose values are drawn from the seed.
fn filled(seed: u64, count: usize, options: &[&str]) -> (Home, BTreeMap<String, String>) {
    let home = Home::alone(options);
    let value = |number: usize| {
        let mixed = (seed + number as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        format!("{:x}", mixed ^ (mixed >> 29))
    };
    let keys: BTreeMap<String, String> =
        (0..count).map(|number| (format!("prod/{number:05}"), value(number))).collect();
    let lines: String = keys.iter().map(|(key, value)| format!("put {key} {value}\n")).collect();
    let file = home.0.path().join("keys");
    fs::write(&file, lines).expect("it can be written");
    home.ok(&["submit", "-f", text(&file)]);
    (home, keys)
}

fn text(path: &Path) -> &str {
    path.to_str().expect("temporary paths are UTF-8")
}

fn scanned(home: &Home, words: &[&str]) -> BTreeMap<String, String> {
    let lines = home.ok(&[&["scan"], words].concat()).stdout;
    let item = |line: &str| line.split_once('\t').map(|(key, value)| (key.to_owned(), value.to_owned()));
    lines.lines().filter_map(item).collect()
}

pub fn etcd_endpoint(home: &Home) -> String {
    let status = home.ok(&["status"]).stdout;
    status.lines().find_map(|line| line.strip_prefix("etcd endpoints: ")).expect("it serves etcd").to_owned()
}

/// The digest of a backup without its label, which has the time of the save.
fn state_in(backup: &Path) -> u64 {
    let (cluster, loaded) = snapshot_file::inspect(backup).expect("it is a backup");
    snapshot_file::write_backup(&backup.with_extension("plain"), cluster, &loaded).expect("it can be written").digest
}

fn revision(written: &Value) -> String {
    written["revision"].as_u64().expect("a write has a revision").to_string()
}

#[test]
fn a_deleted_prefix_is_back_in_one_command_while_clients_write() {
    let (home, keys) = filled(7, KEYS, &[]);
    let writer = Writer::start(&home);
    home.ok(&["submit", "put", "other", "before"]);
    let deletion = revision(&home.json(&["submit", "delete", "--prefix", "prod/"]));
    home.ok(&["submit", "put", "other", "after"]);
    home.ok(&["submit", "put", "prod/00007", "newer"]);
    home.ok(&["submit", "put", "prod/new", "newest"]);
    let restore = ["restore", "--prefix", "prod/", "--before", &deletion];

    let plan = home.json(&[&restore[..], &["--dry-run"]].concat());
    assert_eq!((&plan["put"], &plan["newer"]), (&(KEYS - 1).into(), &2.into()));
    assert_eq!(scanned(&home, &["prod/"]).len(), 2, "a preview changes nothing");

    let done = home.json(&restore);
    assert_eq!((&done["put"], &done["changed"], &done["newer"]), (&(KEYS - 1).into(), &0.into(), &2.into()), "{done}");
    let mut expected = keys.clone();
    expected.insert("prod/00007".to_owned(), "newer".to_owned());
    expected.insert("prod/new".to_owned(), "newest".to_owned());
    assert!(scanned(&home, &["prod/"]) == expected);

    let done = home.json(&[&restore[..], &["--exact"]].concat());
    assert_eq!((&done["put"], &done["changed"], &done["removed"]), (&0.into(), &1.into(), &1.into()), "{done}");
    assert!(scanned(&home, &["prod/"]) == keys);
    assert_eq!(home.ok(&["get", "other"]).stdout, "after\n", "nothing else goes back");
    // The writer counts its own writes.
    writer.end(&home);
}

#[test]
#[ignore = "thorough"]
fn a_moment_before_compacted_logs_becomes_a_backup_of_the_running_cluster() {
    let small = [
        "storage.segment_size=160KiB",
        "limits.max_value_size=8KiB",
        "storage.snapshot_every=500",
        "storage.retain_entries=0",
    ];
    let small: Vec<&str> = small.iter().flat_map(|setting| ["--set", setting]).collect();
    let (home, keys) = filled(8, 1_000, &small);
    let deletion = revision(&home.json(&["submit", "delete", "--prefix", "prod/"]));
    let lines: String = (0..4_000).map(|number| format!("put later/{} x\n", number % 10)).collect();
    let file = home.0.path().join("later");
    fs::write(&file, lines).expect("it can be written");
    home.ok(&["submit", "-f", text(&file)]);
    // The node saves snapshots and compacts its log in the background.
    let begins_later = |status: &Value| status["members"][0]["first"].as_u64() > deletion.parse::<u64>().ok();
    let status = wait_for("the log begins later", || Some(home.json(&["status"])).filter(begins_later));
    assert_eq!(status["back_to"]["revision"], 1, "{status}");

    assert!(scanned(&home, &["prod/", "--at", &deletion]).is_empty());
    let backup = home.0.path().join("before.snap");
    let saved = home.json(&["snapshot", "save", text(&backup), "--before", &deletion]);
    assert_eq!(saved["keys"], keys.len(), "{saved}");
    // The same without the cluster, into a new one.
    home.ok(&["cluster", "down"]);
    let node = home.0.path().join("demo/nodes/n1");
    let again = home.0.path().join("again.snap");
    home.ok(&["snapshot", "save", text(&again), "--before", &deletion, "--from", text(&node)]);
    assert_eq!(state_in(&backup), state_in(&again), "both are the same state");
    let restore = ["--restore", text(&node), "--before", &deletion];
    home.ok(&[&["cluster", "up", "-d", "--nodes", "1", "--name", "before"], &restore[..]].concat());
    assert!(scanned(&home, &["prod/", "--cluster", "before"]) == keys);
}

/// The sample has snapshots of entries 39, 79, 119, 159, 199 and 239, and a log from entry 1 to 244.
#[test]
fn a_backup_takes_the_place_of_snapshots_that_are_gone() {
    let sample = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/formats/kept-logs/alone");
    let home = Home::new();
    let (node, backup) = (home.0.path().join("node"), home.0.path().join("backup.snap"));
    copy(&sample, &node);
    let deletion = home.ok(&["log", "bisect", text(&node), "--until", "key=key/12 absent"]).stdout;
    assert!(deletion.starts_with("entry 244@2 made it true"), "it did not exist at first, either: {deletion}");
    let kept = node.join("data/kept");
    let save = |name: &str, from: &[&Path]| {
        let to = home.0.path().join(name);
        let from: Vec<&str> = from.iter().map(|path| text(path)).collect();
        home.run(&[&["snapshot", "save", text(&to), "--at", "180", "-o", "json", "--from"], &from[..]].concat())
    };
    let whole = save("whole", &[&node]);
    assert_eq!(whole.exit, 0, "{whole:?}");
    fs::rename(kept.join("00000000000000000159-00000000000000000002.snap"), &backup).expect("it is there");
    fs::remove_dir_all(&kept).expect("nodes do without it");
    let refused = save("refused", &[&node]);
    assert!(refused.exit == 2 && refused.stderr.contains("E0406"), "{refused:?}");
    let continued = save("continued", &[&backup, &node]);
    assert_eq!(continued.exit, 0, "{continued:?}");
    assert_eq!(state_in(&home.0.path().join("continued")), state_in(&home.0.path().join("whole")));
}

/// The present, once it is later than every entry so far and earlier than every further one.
pub fn now() -> String {
    let tick = |from: jiff::Timestamp| {
        wait_for("the clock", || {
            Some(jiff::Timestamp::now()).filter(|now| now.as_millisecond() > from.as_millisecond())
        })
    };
    let now = tick(jiff::Timestamp::now());
    tick(now);
    now.to_string()
}

fn is_refused(ran: &Ran, code: &str) -> bool {
    ran.exit == 2 && ran.stderr.contains(code)
}

#[test]
fn a_cluster_from_a_backup_goes_back_to_every_moment_that_its_status_promises() {
    let (home, _) = filled(1, 1, &[]);
    let backup = home.0.path().join("backup.snap");
    home.ok(&["snapshot", "save", text(&backup)]);
    home.ok(&["cluster", "down"]);
    home.ok(&["cluster", "up", "-d", "--nodes", "1", "--name", "again", "--restore", text(&backup)]);
    let again = |words: &[&str]| home.ok(&[words, &["--cluster", "again"]].concat()).stdout;
    let promise = home.json(&["status", "--cluster", "again"])["back_to"].clone();
    for moment in [promise["time"].as_str().expect("it is a time"), &revision(&promise)] {
        assert_eq!(again(&["scan", "--count", "--at", moment]), "1\n", "{promise}");
    }
    again(&["put", "prod/b", "2"]);
    let before = now();
    again(&["delete", "--prefix", "prod/"]);
    assert_eq!(again(&["get", "prod/b", "--at", &before]), "2\n");
    assert!(again(&["restore", "--prefix", "prod/", "--at", &before]).starts_with("2 keys put back"));

    let nodes = ["demo", "again"].map(|cluster| home.0.path().join(cluster));
    let mixed = home.run(&["restore", "--all", "--cluster", "again", "--from", text(&nodes[0]), text(&nodes[1])]);
    assert!(is_refused(&mixed, "E0442"), "{mixed:?}");
}

#[test]
fn the_date_of_a_snapshot_file_selects_a_state_only_as_a_last_resort_and_with_a_warning() {
    let home = Home::alone(&[]);
    home.ok(&["put", "colour", "green"]);
    let time = now();
    home.ok(&["put", "colour", "red"]);
    home.ok(&["cluster", "scale", "2"]);
    home.ok(&["cluster", "stop"]);
    // As if the clock of n2 had been behind when it joined.
    let [n1, n2] = ["n1", "n2"].map(|node| home.0.path().join("demo/nodes").join(node));
    let snapshots = raftctl_storage::layout::snapshot_dir(&n2.join("data"));
    for file in fs::read_dir(snapshots).expect("it has joined with a snapshot") {
        let file = fs::File::open(file.expect("it can be listed").path()).expect("it can be opened");
        file.set_modified(SystemTime::now() - Duration::from_secs(3_600)).expect("it is ours");
    }
    let backup = home.0.path().join("then.snap");
    let save = ["snapshot", "save", text(&backup), "--force", "--at", &time, "--from", text(&n2)];
    assert!(home.ok(&save).stderr.contains("the date of a snapshot file"));
    home.ok(&[&save[..], &[text(&n1)]].concat());
    assert!(home.ok(&["snapshot", "show", text(&backup), "--items"]).stdout.contains("green"));

    home.ok(&["cluster", "start"]);
    home.ok(&["leader", "transfer", "--to", "n1"]);
    assert_eq!(home.ok(&["get", "colour", "--at", &time]).stdout, "green\n");
    let began = std::time::Instant::now();
    assert!(home.ok(&["get", "colour", "--at", &time, "--node", "n2"]).stderr.contains("the date of a snapshot file"));
    assert!(began.elapsed() < Duration::from_secs(60), "no request for a file waits for its timeout");
}

#[test]
fn every_command_refuses_a_time_with_two_readings() {
    let home = Home::new();
    let commands: [&[&str]; 5] =
        [&["restore", "k"], &["get", "k"], &["scan"], &["snapshot", "save", "x"], &["cluster", "up", "--restore", "x"]];
    for command in commands {
        let mut command = raftctl(home.0.path(), &[command, &["--at", "2020-01-01 14:01"]].concat());
        let ran = Ran::from(command.env("TZ", "CET-1").output().expect("it runs"));
        assert!(is_refused(&ran, "2020-01-01T14:01:00+01:00") && is_refused(&ran, "2020-01-01T14:01:00Z"), "{ran:?}");
    }
}

#[test]
fn a_revision_of_etcdctl_is_not_taken_for_an_index() {
    if !has_program("etcdctl") {
        return;
    }
    let home = Home::alone(&["--etcd", "127.0.0.1:0"]);
    let endpoint = &etcd_endpoint(&home);
    for words in ["put mode old", "lease grant 900", "lease grant 900", "put mode new"] {
        assert_eq!(etcdctl(endpoint, &words.split(' ').collect::<Vec<_>>()).exit, 0);
    }
    let deleted = etcdctl(endpoint, &["del", "mode", "-w", "json"]).stdout;
    let deletion = revision(&serde_json::from_str::<Value>(&deleted).expect("it is JSON")["header"]);
    let refused = home.run(&["restore", "mode", "--before", &deletion]);
    assert!(is_refused(&refused, "E0440") && refused.stderr.contains(&format!("etcd:{deletion}")), "{refused:?}");
    let read = home.ok(&["get", "mode", "--at", &revision(&home.json(&["put", "mode", "x"])), "-o", "json"]);
    assert!(read.stderr.contains("--at etcd:"), "{read:?}");
    home.ok(&["delete", "mode"]);
    home.ok(&["restore", "mode", "--before", &format!("etcd:{deletion}")]);
    assert_eq!(home.ok(&["get", "mode"]).stdout, "new\n");
}

#[test]
fn a_backup_leads_to_a_revision_of_etcdctl_that_is_lower_than_its_last_index() {
    if !has_program("etcdctl") {
        return;
    }
    let (home, _) = filled(1, 1, &[]);
    let [first, backup, result] = ["first.snap", "backup.snap", "result.snap"].map(|name| home.0.path().join(name));
    home.ok(&["snapshot", "save", text(&first)]);
    // The log of a restored cluster needs a snapshot before it.
    let fresh = ["cluster", "up", "-d", "--nodes", "1", "--fresh", "--yes", "--etcd", "127.0.0.1:0", "--restore"];
    home.ok(&[&fresh[..], &[text(&first)]].concat());
    let endpoint = &etcd_endpoint(&home);
    for words in ["put mode old", "lease grant 900", "lease grant 900", "lease grant 900"] {
        assert_eq!(etcdctl(endpoint, &words.split(' ').collect::<Vec<_>>()).exit, 0);
    }
    home.ok(&["snapshot", "save", text(&backup)]);
    let written = etcdctl(endpoint, &["put", "mode", "precious", "-w", "json"]).stdout;
    let at = format!("etcd:{}", revision(&serde_json::from_str::<Value>(&written).expect("it is JSON")["header"]));
    home.ok(&["delete", "mode"]);
    home.ok(&["cluster", "stop"]);
    let node = home.0.path().join("demo/nodes/n1");
    for file in fs::read_dir(raftctl_storage::layout::snapshot_dir(&node.join("data"))).expect("it is there") {
        fs::remove_file(file.expect("it can be listed").path()).expect("it is there");
    }
    home.ok(&["snapshot", "save", text(&result), "--at", &at, "--from", text(&backup), text(&node)]);
    assert!(home.ok(&["snapshot", "show", text(&result), "--items"]).stdout.contains("precious"));
}

#[test]
fn a_revision_in_a_gap_means_the_same_state_after_the_history_has_moved_on() {
    if !has_program("etcdctl") {
        return;
    }
    let settings = ["--set", "storage.snapshot_every=50", "--set", "limits.history_changes=30"];
    let home = Home::alone(&[&["--etcd", "127.0.0.1:0"], &settings[..]].concat());
    let endpoint = &etcd_endpoint(&home);
    for words in ["put mode old", "lease grant 900", "put mode new"] {
        assert_eq!(etcdctl(endpoint, &words.split(' ').collect::<Vec<_>>()).exit, 0);
    }
    let deletion: u64 = revision(&home.json(&["delete", "mode"])).parse().expect("it is a number");
    let file = home.0.path().join("later");
    fs::write(&file, "put other v\n".repeat(60)).expect("it can be written");
    (0..4).for_each(|_| drop(home.ok(&["submit", "-f", text(&file)])));
    assert_eq!(home.ok(&["get", "mode", "--at", &format!("etcd:{}", deletion - 1)]).stdout, "new\n");
}

#[test]
fn a_preview_and_its_restore_agree_about_values_and_leases() {
    let home = Home::alone(&[]);
    home.ok(&["put", "prod/plain", "secret"]);
    home.ok(&["put", "prod/long", "secret", "--ttl", "1h"]);
    let short = revision(&home.json(&["put", "prod/short", "secret", "--ttl", "1s"]));
    home.ok(&["delete", "prod/short"]);
    home.ok(&["put", "prod/plain", "secret", "--ttl", "1h"]);
    home.ok(&["put", "prod/long", "secret"]);
    let restore = |more: &[&'static str]| [&["restore", "--prefix", "prod/", "--exact", "--at", &short], more].concat();
    // Nothing is written while the time of the deleted key runs out.
    let plan = wait_for("the end", || Some(home.json(&restore(&["--dry-run"]))).filter(|plan| plan["expired"] == 1));
    let shown = home.ok(&restore(&["--dry-run"])).stdout;
    assert!(shown.contains("prod/plain") && !shown.contains("secret"), "{shown}");
    let done = home.json(&restore(&[]));
    assert_eq!([&plan["put"], &plan["change"]], [0, 2], "{plan}");
    assert_eq!([&done["put"], &done["changed"], &done["expired"]], [0, 2, 1], "{done}");
    assert_eq!(home.json(&restore(&[]))["transactions"], 0, "the keys are as they were");

    let unasked = home.run(&["restore", "--prefix", "prod/", "--exact", "--at", "1"]);
    assert!(is_refused(&unasked, "E0214") && scanned(&home, &["prod/"]).len() == 2, "{unasked:?}");
}

#[test]
fn an_exact_restore_keeps_keys_that_have_outlived_their_leases() {
    let home = Home::alone(&[]);
    let file = home.0.path().join("keys");
    let lines = ["same", "off", "changed", "gone"].map(|key| format!("put p/{key} then --ttl 6s\n"));
    fs::write(&file, lines.concat()).expect("it can be written");
    home.ok(&["submit", "-f", text(&file)]);
    let moment = revision(&home.json(&["put", "mark", "x"]));
    home.ok(&["put", "p/same", "then", "--ttl", "1h"]);
    home.ok(&["put", "p/off", "then"]);
    home.ok(&["put", "p/changed", "now", "--ttl", "1h"]);
    wait_for("the end", || (!scanned(&home, &["p/"]).contains_key("p/gone")).then_some(()));
    let restore = ["restore", "--prefix", "p/", "--exact", "--at", &moment];
    let preview = [&restore[..], &["--dry-run"]].concat();
    let plan = wait_for("the end", || Some(home.json(&preview)).filter(|plan| plan["expired"] == 1));
    assert_eq!([&plan["put"], &plan["change"], &plan["remove"], &plan["renewed"]], [0, 1, 0, 2], "{plan}");
    let done = home.json(&restore);
    assert_eq!([&done["put"], &done["changed"], &done["removed"], &done["renewed"]], [0, 1, 0, 2], "{done}");
    assert_eq!(scanned(&home, &["p/"]).into_values().collect::<Vec<_>>(), ["then"; 3]);
    let shown = home.ok(&preview);
    assert!(shown.stdout.contains("= p/changed = (4 B), keeps its current lease"), "{shown:?}");
    assert!(shown.stdout.contains("= p/off = (4 B), stays without a lease"), "{shown:?}");
    assert!(shown.stderr.contains("would have expired unless renewed"), "{shown:?}");
}

#[test]
fn an_exact_restore_leaves_a_held_lock_alone() {
    let home = Home::alone(&[]);
    let moment = revision(&home.json(&["put", "p/conf", "good"]));
    home.ok(&["put", "p/conf", "bad"]);
    let ran = home.follow(&format!("raftctl lock p/job -- raftctl restore --prefix p/ --exact --at index:{moment}"));
    assert!(ran.exit == 0 && ran.stdout.contains("1 changed, 0 removed"), "{ran:?}");
}

#[test]
fn an_exact_restore_warns_of_keys_that_may_be_locks() {
    let home = Home::alone(&[]);
    let moment = format!("index:{}", revision(&home.json(&["put", "p/conf", "good"])));
    home.ok(&["submit", "cas", "p/leader", "a", "--absent", "--ttl", "1h"]);
    let ran = home.ok(&["restore", "--prefix", "p/", "--exact", "--at", &moment, "--dry-run", "-q"]);
    assert!(ran.stderr.contains("1 key with a lease"), "{ran:?}");
}

#[test]
fn a_key_from_another_cluster_does_not_get_the_lease_of_another_key() {
    let (source, target) = (Home::alone(&[]), Home::alone(&[]));
    source.ok(&["put", "a", "v", "--ttl", "1h"]);
    target.ok(&["put", "b", "v", "--ttl", "1h"]);
    let backup = source.0.path().join("a.snap");
    source.ok(&["snapshot", "save", text(&backup)]);
    target.ok(&["restore", "a", "--from", text(&backup)]);
    assert_eq!(target.ok(&["leases", "list"]).stdout.lines().count(), 3, "a heading, and two leases");
}

#[test]
fn an_exact_restore_does_not_take_equal_revisions_for_equal_values() {
    let (other, home) = (Home::alone(&[]), Home::alone(&[]));
    assert_eq!(revision(&other.json(&["put", "k", "green"])), revision(&home.json(&["put", "k", "red"])));
    other.ok(&["cluster", "down"]);
    let backup = home.0.path().join("backup.snap");
    home.ok(&["snapshot", "save", text(&backup), "--from", text(&other.0.path().join("demo"))]);
    let restore = ["restore", "k", "--exact", "--from", text(&backup), "-q"];
    assert!(is_refused(&home.run(&restore), "E0214"), "a script may have named the wrong file");
    assert_eq!(home.run(&["restore", "misspelt", "--from", text(&backup)]).exit, 3);
    let restored = home.ok(&[&restore[..], &["--yes"]].concat());
    assert!(restored.stderr.contains("another cluster"), "{restored:?}");
    assert_eq!(home.ok(&["get", "k"]).stdout, "green\n");
}

#[test]
fn an_interrupted_restore_says_what_it_has_changed() {
    let home = Home::alone(&[]);
    let backup = home.0.path().join("backup.snap");
    home.ok(&["snapshot", "save", text(&backup)]);
    home.ok(&["cluster", "kill", "n1", "--signal", "STOP"]);
    let mut command = raftctl(home.0.path(), &["restore", "--all", "--from", text(&backup), "--timeout", "180s"]);
    let mut restore = command.stderr(Stdio::piped()).spawn().expect("it starts");
    let mut lines = BufReader::new(restore.stderr.take().expect("it is piped")).lines().map_while(Result::ok);
    assert!(lines.any(|line| line.starts_with("as of entry")), "the moment is shown before the cluster is asked");
    kill_process(Pid::from_child(&restore), Signal::TERM).expect("it runs");
    assert!(lines.any(|line| line.contains("nothing was changed")));
    assert_eq!(restore.wait().expect("it ends").code(), Some(130));
}

#[test]
fn the_advice_after_an_interrupted_start_finishes_a_restored_cluster() {
    let home = Home::new();
    let backup = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/formats/labelled-backup/shop.snap");
    let mut command = raftctl(home.0.path(), &["cluster", "up", "-d", "--restore", backup]);
    let mut up = command.stderr(Stdio::piped()).spawn().expect("it starts");
    let mut lines = BufReader::new(up.stderr.take().expect("it is piped")).lines().map_while(Result::ok);
    assert!(lines.any(|line| line.ends_with(": started")));
    kill_process(Pid::from_child(&up), Signal::TERM).expect("it is not reaped yet");
    let said = lines.collect::<Vec<_>>().join("\n");
    // The command may have been faster than the signal.
    if up.wait().expect("it ends").code() == Some(130) {
        assert!(said.ends_with("to finish: raftctl cluster up -d"), "{said}");
    }
    home.ok(&["cluster", "up", "-d"]);
    assert_eq!(home.ok(&["get", "colour"]).stdout, "green\n");
}

#[test]
fn a_key_whose_time_has_passed_stays_away_if_a_snapshot_ends_at_the_moment() {
    let home = Home::alone(&[]);
    home.ok(&["put", "k", "v", "--ttl", "5s"]);
    let moment = now();
    home.ok(&["snapshot", "save", text(&home.0.path().join("backup.snap"))]);
    home.ok(&["delete", "k"]);
    let has_expired = |options: &[&str]| {
        let ran = home.run(&[&["restore", "k", "-o", "json"], options].concat());
        ran.exit == 3 && serde_json::from_str::<serde_json::Value>(&ran.stdout).expect("JSON")["expired"] == 1
    };
    wait_for("the end", || has_expired(&["--at", &moment, "--dry-run"]).then_some(()));
    let late = home.0.path().join("late.snap");
    home.ok(&["snapshot", "save", text(&late), "--at", &moment]);
    assert!(has_expired(&["--from", text(&late)]));
}

#[test]
fn a_time_that_means_another_state_by_the_clock_of_a_node_is_ambiguous() {
    let home = Home::alone(&[]);
    let last = home.json(&["put", "k", "v"])["revision"].as_u64().expect("a write has a revision");
    home.ok(&["cluster", "down"]);
    let source = Source::at(home.0.path().join("demo/nodes/n1"));
    let later_ms = u64::try_from(jiff::Timestamp::now().as_millisecond()).expect("it is after 1970") + 60_000;
    let check = |ahead_ms| check_other_clock(&source, later_ms, ahead_ms, &Search::new(Index(last), later_ms));
    assert!(check(-3_600_000).is_err_and(|error| error.is_ambiguous()));
    assert!(check(-30_000).is_ok(), "nothing was written between the two readings");
}

#[test]
fn a_backup_without_the_program_says_which_calls_it_lacks() {
    if !has_program("python3") {
        return;
    }
    let home =
        Home::alone(&["--program", &format!("python3 '{}/examples/programs/bank.py'", env!("CARGO_MANIFEST_DIR"))]);
    home.ok(&["call", r#"{"open": "ann", "with": 100}"#]);
    let first = home.json(&["snapshot", "save", text(&home.0.path().join("first.snap"))]);
    home.ok(&["call", r#"{"move": 10, "from": "ann", "to": "bob"}"#]);
    let second = home.0.path().join("second.snap");
    let saved = home.ok(&["snapshot", "save", text(&second), "--at", &now(), "--program", "off", "-q"]);
    assert!(
        saved.stderr.contains(&format!("the state of the program is that of entry {},", first["last"])),
        "{saved:?}"
    );
    assert!(home.json(&["snapshot", "show", text(&second)])["complete_until"].is_null(), "it lacks calls");
}

#[test]
fn a_directory_without_its_hard_state_is_restored_with_a_warning_that_no_option_hides() {
    let (home, _) = filled(2, 1, &[]);
    home.ok(&["cluster", "down"]);
    let (node, backup) = (home.0.path().join("demo/nodes/n1"), home.0.path().join("backup.snap"));
    fs::remove_file(node.join("data/hard_state")).expect("it is there");
    for option in ["--quiet", "--output=json"] {
        let saved = home.ok(&["snapshot", "save", text(&backup), "--force", option, "--from", text(&node)]);
        assert!(saved.stderr.contains("may lack writes"), "{saved:?}");
    }
    assert_eq!(home.json(&["snapshot", "show", text(&backup)])["keys"], 1);
    home.ok(&["recover", "scan", text(&node)]);
    let damaged = home.run(&["log", "show", text(&node)]);
    assert!(damaged.stderr.contains("other nodes may lack"), "{damaged:?}");
}

#[test]
fn a_wrong_source_of_a_restore_is_named() {
    let home = Home::new();
    let (file, missing) = (home.0.path().join("backup.snap"), home.0.path().join("typo.snap"));
    fs::write(&file, "").expect("it can be written");
    let cases: [(&[&str], &str); 4] = [
        (&["--from", text(&file)], "the key to restore is missing"),
        (&["--from", text(&file), "colour"], "colour --from"),
        (&["k", "--from", text(&missing)], "E0107"),
        (&["k", "--from", text(&file), "--at", "1s"], "a single point in time"),
    ];
    for (words, says) in cases {
        let ran = home.run(&[&["restore"], words].concat());
        assert!(is_refused(&ran, says), "{ran:?}");
    }
}

#[test]
fn the_commands_for_logs_read_times_like_the_others() {
    let (home, keys) = filled(3, 1, &[]);
    let before = now();
    home.ok(&["delete", "--prefix", "prod/"]);
    assert!(home.ok(&["log", "state", "n1", "--at", &before]).stdout.contains(&keys["prod/00000"]));
    let history = home.run(&["log", "state", "n1", "--key", "prod/00000"]);
    assert!(history.stdout.trim_end().ends_with("deleted"), "{history:?}");

    let in_berlin = |words: &[&str]| {
        Ran::from(raftctl(home.0.path(), words).env("TZ", "CET-1CEST,M3.5.0,M10.5.0/3").output().expect("it runs"))
    };
    let shown = in_berlin(&["log", "show", "n1", "--since", "2020-01-01 14:01"]);
    assert!(is_refused(&shown, "2020-01-01T14:01:00+01:00"), "{shown:?}");
    let repeated = in_berlin(&["get", "k", "--at", "2020-10-25 02:30"]);
    assert!(is_refused(&repeated, "02:30:00+02:00") && is_refused(&repeated, "02:30:00+01:00"), "{repeated:?}");
}

/// A copy of the stopped node n1, in whose log the bytes at a text are zero. `range` selects them by the text's offset.
fn damaged_copy(home: &Home, name: &str, at: &str, range: fn(usize) -> Range<usize>) -> PathBuf {
    let place = home.0.path().join(name);
    // The time of a snapshot is that of its file.
    assert_eq!(home.follow(&format!("cp -pR \"$RAFTCTL_HOME/demo/nodes/n1\" '{}'", text(&place))).exit, 0);
    for segment in fs::read_dir(place.join("data/log")).expect("there is a log").flatten() {
        let mut bytes = fs::read(segment.path()).expect("it can be read");
        let Some(offset) = bytes.windows(at.len()).position(|part| part == at.as_bytes()) else { continue };
        bytes[range(offset)].fill(0);
        fs::write(segment.path(), bytes).expect("it can be written");
        return place;
    }
    panic!("no segment has {at}");
}

#[test]
fn a_time_among_damaged_entries_after_a_snapshot_does_not_mean_that_snapshot() {
    let (home, _) = filled(1, 1, &[]);
    let [backup, saved] = ["backup.snap", "saved.snap"].map(|name| home.0.path().join(name));
    home.ok(&["snapshot", "save", text(&backup)]);
    home.ok(&["cluster", "up", "-d", "--nodes", "1", "--fresh", "--yes", "--restore", text(&backup)]);
    home.ok(&["put", "prod/b", "LOST"]);
    let time = now();
    home.ok(&["put", "prod/c", "later"]);
    home.ok(&["cluster", "down"]);
    let damaged = damaged_copy(&home, "damaged", "LOST", |offset| SEGMENT_HEADER_BYTES..offset + 1);
    let save = ["snapshot", "save", text(&saved), "--at", &time, "--from", text(&damaged)];
    let refused = home.run(&save);
    assert!(refused.exit != 0 && refused.stderr.contains("E0401"), "{refused:?}");
    let combined = home.ok(&[&save[..], &[text(&home.0.path().join("demo/nodes/n1"))]].concat());
    assert!(combined.stdout.contains("2 keys"), "{combined:?}");
}

#[test]
fn damage_hides_no_second_meaning_of_a_revision_and_other_logs_fill_in() {
    if !has_program("etcdctl") {
        return;
    }
    let home = Home::alone(&["--etcd", "127.0.0.1:0"]);
    let endpoint = &etcd_endpoint(&home);
    let grants = ["lease grant 900"; 5];
    for words in [&["put a FIRST"][..], &grants, &["put b SECOND", "put c THIRD"]].concat() {
        assert_eq!(etcdctl(endpoint, &words.split(' ').collect::<Vec<_>>()).exit, 0);
    }
    let written = etcdctl(endpoint, &["put", "d", "FOURTH", "-w", "json"]).stdout;
    let number = revision(&serde_json::from_str::<Value>(&written).expect("it is JSON")["header"]);
    home.ok(&["put", "e", "later"]);
    home.ok(&["cluster", "down"]);
    let [one, other] = ["SECOND", "THIRD"].map(|value| damaged_copy(&home, value, value, |offset| offset..offset + 1));
    let saved = home.0.path().join("saved.snap");
    let save = |at: &str, from: &[&str]| {
        home.run(&[&["snapshot", "save", text(&saved), "--force", "--at", at, "--from"], from].concat())
    };
    let (alone, both) = (save(&number, &[text(&one)]), save(&number, &[text(&one), text(&other)]));
    assert!(is_refused(&alone, "E0440") && alone.stderr.contains("is damaged"), "{alone:?}");
    assert!(is_refused(&both, "E0440") && both.stderr.contains("the change in entry"), "{both:?}");
    assert!(save(&format!("index:{number}"), &[text(&one)]).stdout.contains("1 key"));
    let combined = save(&format!("etcd:{number}"), &[text(&one), text(&other)]);
    assert!(combined.exit == 0 && combined.stdout.contains("4 keys"), "{combined:?}");
}

#[test]
fn a_call_that_only_another_log_has_is_not_dropped_in_silence() {
    if !has_program("python3") {
        return;
    }
    let home =
        Home::alone(&["--program", &format!("python3 '{}/examples/programs/bank.py'", env!("CARGO_MANIFEST_DIR"))]);
    home.ok(&["call", r#"{"open": "CALL", "with": 100}"#]);
    for value in ["one", "WRITE", "three"] {
        home.ok(&["put", "k", value]);
    }
    // An orderly stop would save the state of the program.
    home.ok(&["cluster", "kill", "n1"]);
    let [one, other] = ["CALL", "WRITE"].map(|value| damaged_copy(&home, value, value, |offset| offset..offset + 1));
    let saved = home.0.path().join("saved.snap");
    let save = ["snapshot", "save", text(&saved), "--from", text(&one), text(&other)];
    let refused = home.run(&save);
    assert!(refused.exit != 0 && refused.stderr.contains("--program off"), "{refused:?}");
    assert!(home.ok(&[&save[..], &["--program", "off"]].concat()).stderr.contains("its calls from entry"));
}

#[test]
fn the_age_of_a_backup_does_not_count_for_keys_that_a_log_adds() {
    let home = Home::alone(&[]);
    let backup = home.0.path().join("backup.snap");
    home.ok(&["snapshot", "save", text(&backup)]);
    let yesterday = SystemTime::now() - Duration::from_secs(86_400);
    fs::File::open(&backup).and_then(|file| file.set_modified(yesterday)).expect("it has a time");
    let at = revision(&home.json(&["put", "k", "v", "--ttl", "1h"]));
    home.ok(&["delete", "k"]);
    let node = home.0.path().join("demo/nodes/n1");
    home.ok(&["restore", "k", "--at", &format!("index:{at}"), "--from", text(&backup), text(&node)]);
    assert_eq!(home.ok(&["get", "k"]).stdout, "v\n");
}

#[test]
fn a_key_goes_back_to_the_living_lease_of_another_key() {
    let home = Home::alone(&[]);
    home.ok(&["put", "a", "v", "--ttl", "1h"]);
    let leases = || home.ok(&["leases", "list"]).stdout;
    let lease = leases().lines().nth(1).and_then(|row| row.split_whitespace().next().map(str::to_owned));
    let at = revision(&home.json(&["put", "b", "v", "--lease", &lease.expect("a has a lease")]));
    home.ok(&["delete", "b"]);
    home.ok(&["restore", "b", "--at", &format!("index:{at}")]);
    assert_eq!(home.ok(&["get", "b"]).stdout, "v\n");
    assert_eq!(leases().lines().count(), 2, "{}", leases());
}

#[test]
fn a_restore_says_that_it_leaves_out_the_empty_key() {
    let home = Home::alone(&[]);
    let is_named = |at: &str, options: &[&str]| {
        home.ok(&[&["restore", "--all", "--at", at], options].concat()).stderr.contains("the empty key differs")
    };
    let without = revision(&home.json(&["put", "a", "v"]));
    assert!(!is_named(&without, &["--exact"]));
    let with = revision(&home.json(&["put", "", "v"]));
    assert_eq!([is_named(&with, &[]), is_named(&without, &[]), is_named(&without, &["--exact"])], [false, false, true]);
    home.ok(&["delete", ""]);
    assert!(is_named(&with, &[]));
    assert!(is_refused(&home.run(&["restore", "", "--at", &with]), "E0101"));
}

#[test]
fn a_key_returns_with_a_lease_that_was_removed_before_its_deletion() {
    let home = Home::alone(&[]);
    let moment = revision(&home.json(&["submit", "put", "k", "v", "--ttl", "1h"]));
    home.ok(&["submit", "lease", "k", "off"]);
    home.ok(&["submit", "delete", "k"]);
    assert!(home.ok(&["restore", "k", "--at", &moment, "--dry-run"]).stdout.contains("with a lease"));
}

#[test]
fn keys_with_a_ttl_come_back_without_a_sync_for_each() {
    const KEYS: usize = 1_500;
    let home = Home::alone(&[]);
    let file = home.0.path().join("keys");
    fs::write(&file, (0..KEYS).map(|number| format!("put p/{number} v --ttl 1h\n")).collect::<String>()).unwrap();
    home.ok(&["submit", "-f", text(&file)]);
    let deleted = revision(&home.json(&["delete", "--prefix", "p/"]));
    let syncs = || {
        let page = home.ok(&["metrics", "n1"]).stdout;
        let line = page.lines().find(|line| line.starts_with("raftctl_sync_duration_seconds_count"));
        line.and_then(|line| line.rsplit(' ').next()?.parse::<usize>().ok()).expect("syncs are counted")
    };
    let before = syncs();
    assert_eq!(home.json(&["restore", "--prefix", "p/", "--before", &deleted])["put"], KEYS);
    let used = syncs() - before;
    assert!(used < KEYS / 4, "{used} syncs");
    let listed = home.json(&["leases", "list"]);
    let leases = listed["leases"].as_array().expect("a list");
    assert!(leases.len() == KEYS && leases.iter().all(|lease| lease["key_count"] == 1), "{:?}", leases.first());
}
