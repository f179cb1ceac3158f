//! A log holds requests. Its listings show which of them were not carried out.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use serde_json::{Value, json};

use crate::access::users::{log_in, need_users, post};
use crate::common::{Home, raftctl};
use crate::restoring::point_in_time::etcd_endpoint;

fn outcomes(home: &Home, arguments: &[&str]) -> Vec<Value> {
    let listed = home.ok(&[&["log", "show", "--kind", "command", "-o", "json"], arguments].concat()).stdout;
    listed.lines().map(|line| serde_json::from_str::<Value>(line).expect("it is JSON")["outcome"].clone()).collect()
}

#[test]
fn a_refused_or_failed_request_of_an_etcd_client_is_not_shown_as_done() {
    let home = Home::alone(&["--etcd", "127.0.0.1:0"]);
    let endpoint = etcd_endpoint(&home);
    let (endpoint, key) = (endpoint.trim_start_matches("http://"), "cmF0ZQ==");
    home.ok(&["put", "rate", "19"]);
    let compare = json!([{"key": key, "target": "VALUE", "value": "MQ=="}]);
    post(endpoint, "kv/txn", &json!({"compare": compare, "success": [{"request_delete_range": {"key": key}}]}), "");
    post(endpoint, "kv/put", &json!({"key": key, "lease": "7"}), "");
    need_users(endpoint);
    post(endpoint, "kv/deleterange", &json!({"key": key}), &log_in(endpoint, "app"));

    // The node may log the deletion twice: first without its user, and then with it.
    assert_eq!(
        outcomes(&home, &["n1", "--key", "rate", "--limit", "4"]),
        ["accepted", "condition_failed", "refused", "refused"]
    );
    for command in ["show", "state"] {
        let shown = home.ok(&["log", command, "n1", "--key", "rate"]).stdout;
        assert!(shown.lines().any(|line| line.contains("user app") && line.contains("permission denied")), "{shown}");
    }
    let history = &home.json(&["log", "state", "n1", "--key", "rate"])["history"];
    assert_eq!(history[1]["effect"], "took its else branch");
}

#[test]
fn outcomes_are_the_same_in_every_order_and_unknown_without_values() {
    let home = Home::alone(&[]);
    let mut shell = home.reader();
    shell.run(
        "raftctl put k text; raftctl incr k; raftctl snapshot save x; raftctl cas k v --absent; raftctl delete no",
    );
    let mut expected = ["accepted", "refused", "condition_failed", "no_effect"];
    assert_eq!(outcomes(&home, &["n1"]), expected);
    assert_eq!(outcomes(&home, &["n1", "--tail", "2"]), expected[2..]);
    expected.reverse();
    assert_eq!(outcomes(&home, &["n1", "--reverse"]), expected);
    assert!(shell.ok("raftctl log show n1 --key no --csv").ends_with(",no_effect,cli,true,,"));
    let redacted = shell.ok("raftctl bundle b.tar --with-log --redact-values && raftctl log show b.tar");
    assert_eq!(redacted.matches("[outcome unknown]").count(), 4, "{redacted}");
}

#[test]
fn a_followed_log_shows_the_outcomes_of_new_writes() {
    let home = Home::alone(&[]);
    home.ok(&["put", "k", "text"]);
    let mut command = raftctl(home.0.path(), &["log", "show", "n1", "--key", "k", "-f", "--limit", "2"]);
    let mut follower = command.stdout(Stdio::piped()).spawn().expect("it starts");
    let mut lines = BufReader::new(follower.stdout.take().expect("it is piped")).lines().map_while(Result::ok);
    assert!(lines.any(|line| line.ends_with("put k = text")));
    home.run(&["incr", "k"]);
    assert!(lines.any(|line| line.ends_with("[refused: the value is not a number]")));
    assert!(follower.wait().expect("it ends").success());
}

#[test]
fn a_large_state_has_outcomes_in_a_short_listing_and_one_warning_in_a_long_one() {
    let home = Home::alone(&[]);
    let mut shell = home.reader();
    let fill = "raftctl bench --mix put --distribution sequential --connections 1";
    shell.ok(&format!("{fill} --in-flight 2 --keys 70 --count 70 --value-size 500000"));
    // The first round replays the large values, and the second one finds them in a snapshot.
    for key in ["first", "second"] {
        let first = home.json(&["put", key, "text"])["revision"].as_u64().expect("it is a number");
        shell.ok(&format!("{fill} --in-flight 100 --keys 1 --count 1000 --value-size 1"));
        home.run(&["incr", key]);
        assert_eq!(outcomes(&home, &["n1", "--tail", "2"]), ["accepted", "refused"]);
        assert_eq!(outcomes(&home, &["n1", "--key", key, "--reverse"]), ["refused", "accepted"]);

        let range = format!("{first}..");
        assert_eq!(outcomes(&home, &["n1", "--index", &range]).last(), Some(&Value::Null));
        let long = home.ok(&["log", "show", "n1", "--index", &range, "--quiet"]);
        assert!(long.stdout.contains(&format!("incr {key} by 1")) && !long.stdout.contains("unknown"));
        assert_eq!(long.stderr.matches("outcomes are not computed").count(), 1, "{}", long.stderr);
        assert!(long.stderr.contains("select at most 1000 entries"), "{}", long.stderr);
        if key == "first" {
            shell.ok("raftctl snapshot save x");
        }
    }
}
