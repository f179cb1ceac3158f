//! What operators do to two real nodes and their witness: restores, lost shares, damaged logs, recoveries.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use serde_json::Value;

use crate::common::{Home, copy, raftctl, wait_for, wait_until};
use crate::witness::{STEADY_PAIR, leader, other, pair, pair_with, text, wait_until_both_can_go_on, witness};

/// A pair, and the directory of its witness.
fn started() -> (Home, PathBuf) {
    let home = Home::new();
    let share = home.0.path().join("share");
    pair(&home, &share);
    (home, share)
}

/// As `started`, with `STEADY_PAIR`.
fn steady() -> (Home, PathBuf) {
    let home = Home::new();
    let share = home.0.path().join("share");
    pair_with(&home, &share, STEADY_PAIR);
    (home, share)
}

fn directory(home: &Home, node: &str) -> PathBuf {
    home.0.path().join("demo/nodes").join(node)
}

/// Unlike `copy`, this keeps the modes of private keys.
fn image(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-a").args([from, to]).status().expect("cp runs").success());
}

fn restore(image: &Path, to: &Path) {
    fs::remove_dir_all(to).expect("it is there");
    fs::rename(image, to).expect("the home can be written");
}

/// A node with a working directory of its own. It is killed when the value is dropped.
struct Elsewhere(Child);

impl Elsewhere {
    fn start(home: &Home, node: &str, place: &Path) -> Elsewhere {
        let mut command = raftctl(home.0.path(), &["node", "--data-dir", text(&directory(home, node))]);
        Elsewhere(command.current_dir(place).stderr(Stdio::null()).spawn().expect("it starts"))
    }
}

impl Drop for Elsewhere {
    fn drop(&mut self) {
        self.0.kill().and_then(|()| self.0.wait()).expect("it was running");
    }
}

/// The newest file of the witness.
fn newest(share: &Path) -> PathBuf {
    let files = fs::read_dir(share).expect("it is there").map(|entry| entry.expect("it can be listed").path());
    let number = |file: &Path| file.file_name()?.to_str()?.strip_prefix("witness.")?.parse::<u64>().ok();
    files.max_by_key(|file| number(file)).expect("it has a file")
}

fn object(share: &Path) -> Value {
    wait_for("the witness can be read", || serde_json::from_slice(&fs::read(newest(share)).ok()?).ok())
}

/// Waits until `status` reports a problem with these words, and returns that problem.
fn problem(home: &Home, words: &str) -> Value {
    wait_for(words, || {
        let status: Value = serde_json::from_str(&home.run(&["status", "-o", "json"]).stdout).ok()?;
        let is_wanted = |problem: &&Value| problem["message"].as_str().is_some_and(|message| message.contains(words));
        status["problems"].as_array()?.iter().find(is_wanted).cloned()
    })
}

/// Kills both nodes, and changes a byte of the value `damaged` in the log of n2.
fn kill_and_damage_n2(home: &Home) {
    home.ok(&["cluster", "pause", "n1", "n2"]);
    home.ok(&["cluster", "kill", "n1", "n2"]);
    let log = fs::read_dir(directory(home, "n2").join("data/log")).expect("it is there").flatten();
    let segment = log.map(|file| file.path()).find(|file| file.extension().is_some_and(|ending| ending == "seg"));
    let segment = segment.expect("the log has one segment");
    let mut bytes = fs::read(&segment).expect("it can be read");
    let at = bytes.windows(7).position(|window| window == b"damaged").expect("it has the entry");
    bytes[at] ^= 1;
    fs::write(&segment, bytes).expect("it can be written");
}

fn takes_no_write(home: &Home) {
    let refused = home.run(&["submit", "put", "sale", "open", "--timeout", "2s"]);
    assert_ne!(refused.exit, 0, "{refused:?}");
}

/// R148, R151: the printed command repairs each kind of damage, with an object of a new id.
#[test]
fn the_advice_for_a_lost_damaged_or_foreign_witness_creates_a_new_one() {
    let (home, share) = steady();
    let id = object(&share)["id"].clone();
    home.ok(&["config", "set", &format!("witness={}", text(&share))]);
    assert_eq!(object(&share)["id"], id, "a witness that is in order stays");
    let foreign = fs::read(newest(&share)).expect("it is there");
    let damages: [(&str, &dyn Fn()); 3] = [
        ("is gone", &|| fs::remove_dir_all(&share).expect("it is there")),
        ("cannot be read", &|| fs::write(newest(&share), "").expect("there is room")),
        ("is not the object", &|| fs::write(newest(&share), &foreign).expect("there is room")),
    ];
    for (words, damage) in damages {
        let before = object(&share)["id"].clone();
        damage();
        let fix = problem(&home, words)["fix"].as_str().expect("it has advice").to_owned();
        home.follow(fix.split('`').nth(1).expect("the advice has a command"));
        wait_until_both_can_go_on(&home);
        assert_ne!(object(&share)["id"], before, "{words}");
    }
}

#[test]
fn a_restore_says_that_the_new_cluster_has_no_witness() {
    let (home, _) = started();
    let backup = home.0.path().join("pair.snap");
    home.ok(&["snapshot", "save", text(&backup)]);
    let restored = home.ok(&["cluster", "up", "-d", "--name", "new", "--nodes", "1", "--restore", text(&backup)]);
    assert!(restored.stderr.contains("differs from the backup: witness: "), "{restored:?}");
}

#[test]
fn advice_about_a_pair_does_not_act_on_another_cluster_that_is_selected() {
    let (home, share) = steady();
    home.ok(&["cluster", "up", "-d", "--name", "other", "--nodes", "1"]);
    home.ok(&["context", "use", "other"]);
    fs::remove_dir_all(&share).expect("it is there");
    let command = "`raftctl config set --cluster demo 'witness=";
    wait_until("status names the pair", || home.run(&["status", "--cluster", "demo"]).stdout.contains(command));
    let doctor = home.run(&["doctor", "--cluster", "demo"]);
    assert!(doctor.stdout.contains(command), "{doctor:?}");
    let unmounted = format!("witness={}/absent/share", text(&share));
    let refused = home.run(&["config", "set", "--cluster", "demo", &unmounted]);
    assert!(refused.stderr.contains(command), "{refused:?}");

    home.ok(&["cluster", "down", "--cluster", "demo"]);
    let (n1, n2, out) = (directory(&home, "n1"), directory(&home, "n2"), home.0.path().join("plan.json"));
    let refused = home.run(&["recover", "plan", text(&n1), text(&n2), "--out", text(&out)]);
    assert!(refused.stderr.contains("raftctl cluster start --cluster demo n1 n2"), "{refused:?}");
}

/// R151. Each node resolves this address to a directory of its own, as when a share is not mounted.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs /proc")]
fn an_address_that_leads_to_another_place_on_each_machine_is_refused() {
    let (home, share) = steady();
    home.ok(&["cluster", "stop", "n2"]);
    let n2 = Elsewhere::start(&home, "n2", &directory(&home, "n2"));
    wait_until_both_can_go_on(&home);
    home.ok(&["leader", "transfer", "--to", "n2"]);
    wait_until_both_can_go_on(&home);
    let refused = home.run(&["config", "set", "witness=/proc/self/cwd/mounted"]);
    assert!(refused.exit != 0 && refused.stderr.contains("on the machine of n1"), "{refused:?}");
    assert!(refused.stderr.contains("mount the same share"), "{refused:?}");
    assert_eq!(witness(&home)["address"], text(&share));
    drop(n2);
}

#[test]
fn a_node_that_works_alone_keeps_working_when_its_witness_cannot_be_created_again() {
    let (home, share) = steady();
    home.ok(&["cluster", "kill", other(&leader(&home))]);
    home.ok(&["submit", "put", "sale", "paid"]);
    fs::remove_dir_all(&share).expect("it is there");
    let refused = home.run(&["config", "set", &format!("witness={}", text(&share))]);
    assert!(refused.exit != 0 && refused.stderr.contains("could not continue alone"), "{refused:?}");
    home.ok(&["submit", "put", "sale", "shipped"]);
}

/// R146.
#[test]
#[ignore = "thorough"]
fn a_node_refuses_a_restored_witness_after_a_restart_too() {
    let (home, share) = steady();
    let yesterday = home.0.path().join("yesterday");
    copy(&share, &yesterday);
    home.ok(&["cluster", "kill", "n2"]);
    home.ok(&["submit", "put", "sale", "paid"]);
    home.ok(&["cluster", "kill", "n1"]);
    home.ok(&["cluster", "start", "n2"]);
    let (version, noted) = (object(&share)["version"].to_string(), directory(&home, "n2").join("data/witness"));
    wait_until("n2 has read the witness", || fs::read_to_string(&noted).is_ok_and(|text| text.starts_with(&version)));
    home.ok(&["cluster", "kill", "n2"]);
    restore(&yesterday, &share);
    home.ok(&["cluster", "start", "n2"]);
    problem(&home, "is older than it was");
    takes_no_write(&home);
}

#[test]
#[ignore = "thorough"]
fn a_node_with_writes_that_its_leader_contradicts_does_not_start_again() {
    // The logs differ after the leader's last entry, or before it.
    for own_writes in [1, 3] {
        contradict_a_node(own_writes);
    }
}

fn contradict_a_node(own_writes: usize) {
    let (home, share) = steady();
    // n1 keeps its term, and n2 will begin a later one.
    home.ok(&["leader", "transfer", "--to", "n1"]);
    wait_until_both_can_go_on(&home);
    let yesterday = home.0.path().join("yesterday");
    copy(&share, &yesterday);
    home.ok(&["cluster", "kill", "n2"]);
    (0..own_writes).for_each(|_| drop(home.ok(&["submit", "put", "sale", "paid"])));
    home.ok(&["cluster", "stop", "n1"]);
    restore(&yesterday, &share);
    home.ok(&["cluster", "start", "n2"]);
    home.ok(&["submit", "put", "other", "history"]);
    home.run(&["cluster", "start", "n1"]);
    wait_until("n1 has met its leader", || directory(&home, "n1").join("outdated").exists());
    wait_until("n1 has ended", || !home.run(&["cluster", "start", "n1"]).stderr.contains("already running"));
    let refused = home.run(&["cluster", "start", "n1"]);
    assert!(refused.exit != 0 && refused.stderr.contains("snapshot save"), "{refused:?}");
    assert!(home.run(&["status"]).stdout.contains("must not start again"));
}

#[test]
#[ignore = "thorough"]
fn doctor_notices_a_witness_that_has_just_gone() {
    let (home, share) = started();
    fs::rename(&share, share.with_extension("away")).expect("it can be moved");
    // A node reads the witness at most once a second when it is asked, and once a minute by itself.
    let began = std::time::Instant::now();
    wait_until("doctor notices", || home.run(&["doctor"]).stdout.contains("is gone"));
    assert!(began.elapsed().as_secs() < 40);
}

/// R142: the image lacks what both nodes had when its node went on alone.
#[test]
#[ignore = "thorough"]
fn an_old_image_of_the_node_that_was_alone_waits() {
    let (home, _) = steady();
    let old = home.0.path().join("image");
    home.ok(&["cluster", "stop"]);
    image(&directory(&home, "n1"), &old);
    home.ok(&["cluster", "start"]);
    home.ok(&["leader", "transfer", "--to", "n1"]);
    wait_until_both_can_go_on(&home);
    home.ok(&["submit", "put", "sale", "paid"]);
    home.ok(&["cluster", "kill", "n2"]);
    home.ok(&["submit", "put", "alone", "yes"]);
    home.ok(&["cluster", "kill", "n1"]);
    restore(&old, &directory(&home, "n1"));
    home.ok(&["cluster", "start", "n1"]);
    assert_eq!(problem(&home, "which this node does not have")["severity"], "error");
    takes_no_write(&home);
}

/// R152.
#[test]
#[ignore = "thorough"]
fn a_pair_comes_back_when_one_log_is_damaged() {
    let (home, _) = steady();
    for value in ["first", "damaged", "third", "fourth"] {
        home.ok(&["submit", "put", "sale", value]);
    }
    kill_and_damage_n2(&home);
    home.ok(&["cluster", "start", "n2"]);
    home.ok(&["cluster", "start", "n1"]);
    assert_eq!(home.ok(&["get", "sale"]).stdout, "fourth\n");
    wait_until_both_can_go_on(&home);
}

/// R153.
#[test]
fn a_recovery_closes_a_witness_that_only_entries_after_the_damage_name() {
    let (home, _) = steady();
    home.ok(&["submit", "put", "sale", "damaged"]);
    let moved = home.0.path().join("moved");
    home.ok(&["config", "set", &format!("witness={}", text(&moved))]);
    wait_until_both_can_go_on(&home);
    let survivor = directory(&home, "n2");
    let has_seen = || fs::read_to_string(survivor.join("data/witness")).is_ok_and(|seen| seen.contains(text(&moved)));
    wait_until("n2 has noted the new witness", has_seen);
    kill_and_damage_n2(&home);
    let plan = home.0.path().join("plan.json");
    home.ok(&["recover", "plan", "n2", "--lost", "n1", "--out", text(&plan)]);
    let applied = home.ok(&["recover", "apply", text(&plan), "--data-dir", text(&survivor), "--yes"]);
    assert!(applied.stdout.contains(&format!("fence the witness {}", text(&moved))), "{applied:?}");
}

/// R153.
#[test]
fn a_restore_over_a_pair_names_its_later_writes_and_closes_its_witness() {
    let (home, share) = steady();
    let backup = home.0.path().join("backup.snap");
    home.ok(&["snapshot", "save", text(&backup)]);
    home.ok(&["submit", "put", "sale", "paid"]);
    let restore = ["cluster", "up", "-d", "--nodes", "1", "--fresh", "--restore", text(&backup)];
    let asked = home.run(&restore).stderr;
    assert!(asked.contains("the later writes on n") && asked.contains("fence the witness"), "{asked}");
    assert_ne!(object(&share)["owner"], 0);
    let result = home.json(&[&restore[..], &["--yes"]].concat());
    assert!(result["warnings"].to_string().contains("writes-lost"), "{result}");
    assert_eq!(object(&share)["owner"], 0);
}

/// R153.
#[test]
#[ignore = "thorough"]
fn the_lost_node_of_a_recovered_pair_does_not_revive_the_old_cluster() {
    let (home, share) = steady();
    home.ok(&["cluster", "kill", "n2"]);
    home.ok(&["submit", "put", "sale", "paid"]);
    home.ok(&["cluster", "down"]);
    let [scan, plan] = ["scan.json", "plan.json"].map(|name| home.0.path().join(name));
    let scanned = home.ok(&["recover", "scan", "n2", "--out", text(&scan)]);
    assert!(scanned.stderr.contains("n2 may need no recovery"), "{scanned:?}");
    home.ok(&["recover", "plan", text(&scan), "--lost", "n1", "--out", text(&plan)]);
    let survivor = directory(&home, "n2");
    let apply = ["recover", "apply", text(&plan), "--data-dir", text(&survivor), "--yes"];
    let (before, preview) = (object(&share), home.ok(&[&apply[..], &["--dry-run"]].concat()));
    assert!(preview.stdout.contains("fence the witness") && preview.stderr.contains("will be lost"), "{preview:?}");
    assert!(preview.stderr.contains("if n1 still runs, stop it first"), "{preview:?}");
    assert_eq!(object(&share), before);
    assert_eq!(home.json(&apply)["witness_closed"], true);
    let again = home.ok(&[&apply[..], &["--dry-run", "--new-cluster", "other"]].concat()).stderr;
    assert!(again.contains("an earlier recovery") && !preview.stderr.contains("an earlier recovery"), "{again}");
    let twice = home.run(&[&apply[..], &["--new-cluster", "other"]].concat());
    assert!(twice.exit == 1 && twice.stderr.contains("E0247"), "{twice:?}");
    let (lost, backup) = (directory(&home, "n1"), home.0.path().join("lost.snap"));
    let saved = home.ok(&["snapshot", "save", text(&backup), "--from", text(&lost)]).stderr;
    assert!(saved.contains("each have writes that the other lacks"), "{saved}");
    // On another machine, n1 would not have got this note.
    fs::remove_file(directory(&home, "n1").join("superseded")).expect("it was marked");
    home.ok(&["cluster", "start", "n1", "--cluster", "demo"]);
    let status = || home.run(&["status", "--cluster", "demo"]).stdout;
    wait_until("n1 has read the witness", || status().contains("was fenced by `raftctl recover`"));
    let refused = home.run(&["submit", "put", "sale", "open", "--timeout", "2s", "--cluster", "demo"]);
    assert_ne!(refused.exit, 0, "{refused:?}");
}

/// R146. The nodes resolve this address to directories of their own, as when only one machine has mounted a moved share.
#[test]
#[ignore = "thorough"]
fn a_node_refuses_a_copy_of_the_witness_once_the_leader_has_written_to_the_original() {
    let home = Home::new();
    let [original, moved] = ["original", "moved"].map(|name| home.0.path().join(name));
    home.ok(&["cluster", "up", "-d", "--nodes", "2"]);
    home.ok(&["cluster", "stop"]);
    fs::create_dir(&original).expect("the home can be written");
    let [n1, n2] = ["n1", "n2"].map(|node| Elsewhere::start(&home, node, &original));
    home.ok(&["config", "set", "witness=/proc/self/cwd/raft"]);
    home.ok(&["leader", "transfer", "--to", "n1"]);
    wait_until_both_can_go_on(&home);
    copy(&original, &moved);
    drop(n2);
    home.ok(&["submit", "put", "sale", "paid"]);
    let n2 = Elsewhere::start(&home, "n2", &moved);
    assert_eq!(problem(&home, "this machine has a copy of it")["node"], "n2");
    drop((n1, n2));
}

/// R142: the loss stays visible, although the new log gets entries with the same ids.
#[test]
#[ignore = "thorough"]
fn a_pair_that_was_restored_from_images_reports_the_loss_until_the_operator_acts() {
    let (home, share) = started();
    let images = ["n1", "n2"].map(|node| (directory(&home, node), home.0.path().join(node)));
    home.ok(&["cluster", "stop"]);
    images.iter().for_each(|(directory, old)| image(directory, old));
    home.ok(&["cluster", "start"]);
    wait_until_both_can_go_on(&home);
    home.ok(&["cluster", "stop"]);
    images.iter().for_each(|(directory, old)| restore(old, directory));
    for _ in 0..2 {
        home.ok(&["cluster", "start"]);
        home.ok(&["submit", "put", "sale", "open"]);
        problem(&home, "that neither node has");
        home.ok(&["cluster", "stop"]);
    }
    home.ok(&["cluster", "start"]);
    assert!(home.ok(&["config", "set", &format!("witness={}", text(&share))]).stderr.contains("created a new witness"));
    wait_until_both_can_go_on(&home);
}

/// The leader has just heard the other node, which will store nothing.
#[test]
fn a_change_of_the_witness_while_the_other_node_hangs_does_not_stop_the_leader() {
    let (home, share) = steady();
    home.ok(&["cluster", "pause", other(&leader(&home))]);
    let refused = home.run(&["config", "set", "witness=off"]);
    assert!(refused.stderr.contains("could not continue alone"), "{refused:?}");
    home.ok(&["submit", "put", "sale", "paid"]);
    assert_eq!(witness(&home)["address"], text(&share));
}

#[test]
fn the_etcd_api_of_the_cluster_itself_is_refused_as_its_witness() {
    let home = Home::alone(&["--etcd", "127.0.0.1:0"]);
    let status = home.json(&["status"]);
    let address = status["members"][0]["etcd"].as_str().expect("the node serves the API");
    let refused = home.run(&["config", "set", &format!("witness=etcd://{address}/raft")]);
    assert!(refused.stderr.contains("is a node of this cluster"), "{refused:?}");
}

#[test]
fn fresh_refuses_the_old_witness_before_it_deletes_anything() {
    let (home, share) = started();
    home.ok(&["submit", "put", "sale", "paid"]);
    let fresh = ["cluster", "up", "-d", "--nodes", "2", "--fresh", "--yes", "--witness"];
    let refused = home.run(&[&fresh[..], &[text(&share)]].concat());
    assert!(refused.exit != 0 && refused.stderr.contains("--witness ADDRESS"), "{refused:?}");
    assert_eq!(home.ok(&["get", "sale"]).stdout, "paid\n");
}

#[test]
fn a_new_cluster_whose_witness_fails_is_not_told_to_begin_again() {
    let (home, _) = started();
    let file = home.0.path().join("file");
    std::fs::write(&file, "").expect("the home can be written");
    let share = file.join("share");
    let failed = home.run(&["cluster", "up", "-d", "--nodes", "2", "--fresh", "--yes", "--witness", text(&share)]);
    let setting = format!("witness={}", text(&share));
    assert!(failed.exit != 0 && failed.stderr.contains(&format!("config set {setting}")), "{failed:?}");
    assert!(!failed.stderr.contains("same command"), "{failed:?}");
    std::fs::remove_file(&file).expect("it is ours");
    std::fs::create_dir(&file).expect("the home can be written");
    home.ok(&["config", "set", &setting]);
    wait_until_both_can_go_on(&home);
}

#[test]
fn the_advice_for_the_lost_directory_of_one_of_two_nodes_replaces_that_node() {
    let (home, _) = steady();
    home.ok(&["cluster", "kill", "n2"]);
    home.ok(&["submit", "put", "sale", "paid"]);
    fs::remove_dir_all(directory(&home, "n2")).expect("it is there");
    let refused = home.run(&["cluster", "start", "n2"]);
    assert!(
        refused.stderr.contains("replace n2: raftctl cluster up") && !refused.stderr.contains("--fresh"),
        "{refused:?}"
    );
}

#[test]
fn a_replacement_serves_the_etcd_api_where_the_lost_node_did_and_a_node_without_it_is_named() {
    let home = Home::up(&["--etcd", "127.0.0.1:0"]);
    let endpoints = || {
        let status = home.ok(&["status", "--wait", "healthy"]).stdout;
        let line = status.lines().find_map(|line| line.strip_prefix("etcd endpoints: ")).unwrap_or_default();
        line.split(',').map(str::to_owned).collect::<BTreeSet<_>>()
    };
    let before = wait_for("all nodes serve", || Some(endpoints()).filter(|endpoints| endpoints.len() == 3));
    let has_address = |node| {
        let log = directory(&home, node).join("data/log");
        before.iter().all(|endpoint| home.follow(&format!("grep -qrF {endpoint} '{}'", text(&log))).exit == 0)
    };
    wait_until("the logs have the addresses", || ["n1", "n3"].into_iter().all(has_address));
    home.ok(&["cluster", "kill", "n2"]);
    fs::remove_dir_all(directory(&home, "n2")).expect("it is there");
    let refused = home.run(&["cluster", "start", "n2"]).stderr;
    let advice = refused.split_once("replace n2: ").and_then(|(_, advice)| advice.split([';', '\n']).next());
    let joined = home.follow(advice.expect("there is advice"));
    assert!(joined.exit == 0 && !joined.stderr.contains("does not serve"), "{refused}{joined:?}");
    home.ok(&["cluster", "start", "n2"]);
    wait_until("the endpoints are the same", || endpoints() == before);

    let joined = home.follow("raftctl token create | raftctl join - --prepare --name n4 --listen 127.0.0.1:0");
    assert!(joined.stderr.contains("n4 does not serve the etcd API"), "{joined:?}");
    home.ok(&["cluster", "start", "n4"]);
    wait_until("the status names it", || home.run(&["status"]).stdout.contains("etcd API: not reported by n4"));
}

#[test]
fn commands_that_seem_to_bring_a_removed_witness_back_say_that_it_stays_off() {
    let (home, share) = steady();
    home.ok(&["config", "set", "witness=off", "raft.election_timeout=1s"]);
    let undone = home.ok(&["config", "apply", "--revision", "1"]).stderr;
    assert!(undone.contains("the witness, which stays off"), "{undone}");
    home.ok(&["cluster", "down"]);
    let up = ["cluster", "up", "-d", "--nodes", "2", "--witness", text(&share)];
    let again = home.ok(&[&up[..], STEADY_PAIR].concat()).stderr;
    let advice = again.lines().find_map(|line| line.split_once("left unchanged; to change it: "));
    assert_eq!(home.follow(advice.unwrap_or_else(|| panic!("{again}")).1).exit, 0);
    wait_until_both_can_go_on(&home);
}
