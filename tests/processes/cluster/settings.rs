//! Settings that all members share, changed on a running cluster.

use std::fs;
use std::process::Stdio;

use serde_json::{Value, json};

use crate::common::{Home, Pipe, Ran, pipe, raftctl};

fn put(writer: &mut Pipe, id: u64) {
    let answer = writer.ask(&json!({"id": id, "op": "put", "key": format!("k{id}"), "value": "v"}));
    assert_eq!(answer["ok"], true, "{answer}");
}

#[test]
fn users_who_change_different_settings_at_the_same_time_all_succeed() {
    let home = Home::alone(&[]);
    let wanted = ["raft.max_inflight_bytes=2MiB", "limits.max_pending_bytes=32MiB", "raft.heartbeat_interval=60ms"];
    let set = |one: &str| {
        let mut command = raftctl(home.0.path(), &["config", "set", one, "--timeout", "180s"]);
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary runs")
    };
    for child in wanted.map(set) {
        let ran = Ran::from(child.wait_with_output().expect("it ends"));
        assert_eq!(ran.exit, 0, "{ran:?}");
    }
    let text = home.ok(&["config", "export"]).stdout;
    assert!(wanted.iter().all(|one| text.contains(&one[one.find('.').unwrap() + 1..].replace('=', ": "))), "{text}");
}

#[test]
#[ignore = "thorough"]
fn the_history_says_who_changed_what_and_leads_back() {
    let home = Home::alone(&[]);
    home.ok(&["config", "set", "raft.election_timeout=2s", "limits.max_value_size=2MiB"]);
    home.ok(&["config", "set", "limits.max_value_size=3MiB"]);
    home.ok(&["config", "set", "limits.max_value_size=3MiB"]);
    let history = home.json(&["config", "history"]);
    let revisions = history["revisions"].as_array().expect("a list");
    assert_eq!(revisions.len(), 3, "setting the present value is no change: {history}");
    let (newest, between, first) = (&revisions[0], &revisions[1], &revisions[2]);
    assert_eq!(newest["changes"], json!([{"key": "limits.max_value_size", "from": "2MiB", "to": "3MiB"}]));
    assert_eq!((between["by"].as_str(), between["changes"].as_array().map(Vec::len)), (Some("cli"), Some(2)));
    assert_eq!((&first["revision"], &first["by"], &first["changes"]), (&json!(1), &json!(null), &json!([])));
    let times: Vec<_> = revisions.iter().map(|one| one["time"].as_str().expect("it is known")).collect();
    assert!(times.is_sorted_by(|newer, older| newer >= older), "{times:?}");
    let table = home.ok(&["config", "history"]).stdout;
    assert!(table.contains("raft.election_timeout: 500ms → 2s") && table.contains("created with"), "{table}");

    let shown = home.ok(&["log", "show", "n1", "--kind", "config"]).stdout;
    let says = |text: &str| shown.lines().any(|line| line.ends_with(text));
    assert!(
        says("; raft.election_timeout 500ms → 2s; limits.max_value_size 1536KiB → 2MiB") || says("500ms → 2s"),
        "{shown}"
    );
    assert!(says("config   voters (n1); registers a start of n1"), "{shown}");
    let entry = home.ok(&["log", "show", "n1", "--index", &newest["revision"].to_string(), "-o", "json"]).stdout;
    let entry: Value = serde_json::from_str(&entry).expect("one line of JSON");
    assert_eq!((&entry["says"], &entry["changes"]["settings"]), (&json!("config voters (n1)"), &newest["changes"]));

    let number = between["revision"].to_string();
    let back = ["config", "apply", "--revision", &number];
    let planned = home.json(&[&back[..], &["--dry-run"]].concat());
    assert_eq!(planned["changes"], json!([{"key": "limits.max_value_size", "from": "3MiB", "to": "2MiB"}]));
    assert_eq!(home.json(&["config", "history"]), history, "nothing was changed");
    home.ok(&back);
    let after = home.json(&["config", "history"]);
    assert_eq!(after["revisions"][0]["settings"], between["settings"]);
    assert_eq!(after["revisions"][1], *newest, "going back is a change like any other");

    let unknown = home.run(&["config", "apply", "--revision", "999999"]);
    assert!(unknown.exit == 2 && unknown.stderr.contains(&number), "{unknown:?}");
    assert_eq!(home.run(&["config", "apply", "three.yaml", "--revision", "1"]).exit, 2);
    assert_eq!(home.run(&["config", "apply"]).exit, 2);
    home.ok(&["cluster", "down"]);
    home.ok(&["cluster", "start"]);
    assert_eq!(home.json(&["config", "history"]), after, "it is in the log");
}

#[test]
#[ignore = "thorough"]
fn settings_change_without_a_restart_and_stay() {
    let home = Home::up(&[]);
    let mut writer = pipe(&home, &[]);
    put(&mut writer, 1);
    let planned = home.json(&["config", "set", "raft.election_timeout=2s", "--dry-run"]);
    assert_eq!(planned["changes"], json!([{"key": "raft.election_timeout", "from": "500ms", "to": "2s"}]));
    let set = ["config", "set", "raft.election_timeout=2s", "raft.heartbeat_interval=100ms"];
    let changed = home.json(&set);
    assert_eq!(changed["changes"].as_array().map(Vec::len), Some(2), "{changed}");
    assert_eq!(home.json(&set)["changes"], json!([]), "both settings have these values already");
    put(&mut writer, 2);
    let pids = |seen: &Value| {
        seen["members"].as_array().map(|all| all.iter().map(|one| one["pid"].clone()).collect::<Vec<_>>())
    };
    let before = home.json(&["status"]);

    home.ok(&["config", "set", "limits.max_value_size=100B"]);
    let long = "x".repeat(200);
    let refused = home.run(&["submit", "put", "long", &long]);
    assert!(refused.exit == 2 && refused.stderr.contains("E0505"), "{refused:?}");
    let refused = home.run(&["config", "set", "raft.heartbeat_interval=3s"]);
    assert_eq!(refused.exit, 2, "elections would begin between two heartbeats: {refused:?}");
    assert_eq!(home.run(&["config", "set", "http=off"]).exit, 2, "`http` is a setting of each node");
    assert_eq!(pids(&before), pids(&home.json(&["status"])), "nothing was restarted");

    let file = home.0.path().join("exported.yaml");
    let text = home.ok(&["config", "export"]).stdout;
    assert!(text.contains("election_timeout: 2s") && text.contains("max_value_size: 100B"), "{text}");
    fs::write(&file, text.replace("election_timeout: 2s", "election_timeout: 1s")).expect("it can be written");
    let file = file.to_str().expect("temporary paths are UTF-8");
    home.ok(&["config", "check", file]);
    home.ok(&["config", "apply", file]);
    put(&mut writer, 3);

    home.ok(&["cluster", "down"]);
    home.ok(&["cluster", "start"]);
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    let text = home.ok(&["config", "export"]).stdout;
    assert!(text.contains("election_timeout: 1s") && text.contains("max_value_size: 100B"), "{text}");
}

#[test]
#[ignore = "thorough"]
fn cluster_up_does_not_claim_a_change_for_a_member_that_is_cut_off() {
    let home = Home::up(&[]);
    home.ok(&["cluster", "isolate", "n3"]);
    home.ok(&["submit", "put", "colour", "green"]);
    let said = home.run(&["cluster", "up", "--set", "limits.max_value_size=3MiB", "-v", "-o", "json"]);
    assert!(said.stderr.contains("no confirmation from") && !said.stderr.contains("are applied"), "{said:?}");
    assert!(said.stdout.contains(r#""unconfirmed""#), "{said:?}");
}
