//! Guarantees for clients, on real processes: transactions, watches without gaps, keys that expire, a lock that is safe
//! when its holder is paused, and writes that take effect once when connections and sessions are lost.
//!
//! The tests wait for events, never for a fixed time. Each test has a home of its own, and takes its nodes down however
//! it ends.

use std::ffi::OsStr;
use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::unix::ffi::OsStrExt as _;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use bytes::BytesMut;
use raftctl_client::{
    Aim, Call, Cause, Client, ClientError, ClientOptions, Completion, ConnectError, Endpoint, Reply, Watcher, encode,
};
use raftctl_kv::api::{Answer, Consistency, Keys, Query, Refused, Request, RequestBody};
use raftctl_kv::codec::entry::{append_session, encode_update};
use raftctl_kv::state_machine::{Command as KeyCommand, Expect, Operation, Outcome, SessionId, SessionTag, Update};
use raftctl_raft::{Index, NodeId};
use raftctl_transport::{ClientConnection, Dialer, Identity};
use serde_json::{Value, json};
use tokio::sync::Notify;
use tokio::task::JoinSet;

use crate::common::{
    Datagram, Home, Pipe, Ran, STEADY_LEADER, free_address, pipe, raftctl, relay, wait_for, wait_until,
};

/// Time limit that is long enough for every wait here.
const TIMEOUT: Duration = Duration::from_secs(180);

#[test]
fn a_transaction_does_all_of_a_branch_at_one_revision_or_nothing() {
    let home = Home::alone(&[]);
    home.ok(&["submit", "put", "from", "100"]);
    let file = write_file(
        &home,
        "move.yaml",
        "if:\n  - { key: from, value: \"100\" }\nthen:\n  - { op: put, key: from, value: \"70\" }\n  - { op: incr, key: to, by: 30 }\nelse:\n  - { op: get, key: from }\n",
    );
    let done = home.json(&["submit", "txn", "-f", &file]);
    assert_eq!((&done["branch"], &done["results"]), (&json!("then"), &json!([{}, {"value": "30"}])));
    let scanned = home.ok(&["scan", "-o", "json"]).stdout;
    let revisions: Vec<Value> =
        scanned.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON")["revision"].clone()).collect();
    assert_eq!(revisions, [done["revision"].clone(), done["revision"].clone()]);
    let again = home.json(&["submit", "txn", "-f", &file]);
    assert_eq!((&again["branch"], &again["results"][0]["value"]), (&json!("else"), &json!("70")));
    assert_eq!(home.ok(&["get", "to"]).stdout, "30\n");

    let mixed =
        write_file(&home, "mixed.json", r#"{"then":[{"op":"put","key":"a","value":"1"},{"op":"incr","key":"word"}]}"#);
    home.ok(&["submit", "put", "word", "none"]);
    let refused = home.run(&["submit", "txn", "-f", &mixed]);
    assert!(
        refused.exit == 1 && refused.stderr.contains("step 2 of `then`: word is not a decimal number"),
        "{refused:?}"
    );
    assert_eq!(home.run(&["get", "a"]).exit, 3, "its first step was undone");
    let shown = home.ok(&["log", "show", "n1", "--key", "to"]).stdout;
    assert!(shown.contains("txn if from is 100 then put from = 70; incr to by 30 else get from"), "{shown}");
    let wrong = home.run(&["submit", "txn", "-f", &write_file(&home, "wrong.yaml", "if: [{key: a, valeu: b}]\n")]);
    assert!(wrong.exit == 2 && wrong.stderr.contains("unknown field `valeu`"), "{wrong:?}");
}

#[test]
fn a_watch_reports_every_change_once_and_in_order_though_the_leader_is_killed() {
    const WRITES: u64 = 60;
    let home = Home::up(&[]);
    let mut pipe = pipe(&home, &[]);
    let opened = pipe.ask(&json!({"id": "w", "op": "watch", "prefix": "k", "prev": true}));
    assert_eq!(opened["ok"], true);
    for number in 0..WRITES {
        pipe.send(&json!({"id": number, "op": "put", "key": format!("k{}", number % 7), "value": number.to_string()}));
        if number == WRITES / 2 {
            home.ok(&["cluster", "kill", "leader", "--signal", "KILL"]);
        }
        pipe.answer_to(&json!(number));
    }
    let logs: String = ["n1", "n2", "n3"].map(|node| log(&home, node)).concat();
    assert!(logs.contains("because the leader's process is gone"), "no node waited for the election timeout: {logs}");
    let events = pipe.events(WRITES as usize);
    let values: Vec<String> = (0..WRITES).map(|number| number.to_string()).collect();
    assert_eq!(events.iter().map(|event| event["value"].as_str().unwrap_or("none")).collect::<Vec<_>>(), values);
    let revisions: Vec<u64> = events.iter().map(|event| event["revision"].as_u64().expect("a number")).collect();
    assert!(revisions.is_sorted_by(|one, next| one < next), "{revisions:?}");
    assert_eq!(events[7]["previous"]["value"], "0");
    assert!(events[6].get("previous").is_none(), "it was created");

    let watched =
        home.ok(&["watch", "k0", "--from", &revisions[7].to_string(), "--count", "2", "--prev", "-o", "json"]);
    let changes: Vec<Value> = watched.stdout.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    let numbers: Vec<&Value> = changes.iter().map(|change| &change["value"]).collect();
    assert_eq!(numbers, [&json!("7"), &json!("14")]);
    assert_eq!((&changes[0]["schema"], &changes[1]["previous"]["value"]), (&json!("raftctl.change/v1"), &json!("7")));

    let cancelled = pipe.ask(&json!({"id": "c", "op": "cancel", "target": "w"}));
    assert_eq!(cancelled["found"], true);
    assert_eq!(pipe.answer_to(&json!("w"))["end"], "cancelled");
}

/// Reported for etcd: https://github.com/etcd-io/etcd/issues/18089
#[test]
#[ignore = "thorough"]
fn a_watch_from_too_long_ago_is_told_the_oldest_revision() {
    let home = Home::alone(&[]);
    let mut pipe = pipe(&home, &[]);
    let put = |number: u64| json!({"op": "put", "key": format!("k{number}"), "value": "v"});
    let many = |from: u64| (from..from + 128).map(put).collect::<Vec<_>>();
    for number in 0..=520_u64 {
        pipe.send(&json!({"id": number, "op": "txn", "then": many(number * 128 % 1_000)}));
        assert_eq!(pipe.answer_to(&json!(number))["ok"], true);
    }
    pipe.send(&json!({"id": "w", "op": "watch", "prefix": "k", "from": 2}));
    assert_eq!(pipe.answer_to(&json!("w"))["ok"], true);
    let refused = pipe.answer_to(&json!("w"));
    let oldest = refused["oldest"].as_u64().expect("the refusal has the oldest revision");
    assert_eq!((&refused["error"], &refused["code"]), (&json!("compacted"), &json!("E0516")));
    let failed = home.run(&["watch", "k1", "--from", "2"]);
    assert!(failed.exit == 1 && failed.stderr.contains(&oldest.to_string()), "{failed:?}");
    let watched = home.ok(&["watch", "--prefix", "k", "--from", &oldest.to_string(), "--count", "1", "-o", "json"]);
    assert_eq!(serde_json::from_str::<Value>(&watched.stdout).expect("JSON")["revision"], oldest);
}

#[test]
#[ignore = "thorough"]
fn ten_thousand_watchers_on_one_connection_get_exactly_their_events() {
    const WATCHERS: u64 = 10_000;
    let home = Home::alone(&[]);
    let mut pipe = pipe(&home, &["--in-flight", "20000"]);
    let answered = |pipe: &mut Pipe, count: u64| {
        for _ in 0..count {
            assert_eq!(pipe.line()["ok"], true);
        }
    };
    for number in 0..WATCHERS {
        let keys = if number % 2 == 0 { "key" } else { "prefix" };
        pipe.send(&json!({"id": number, "op": "watch", keys: format!("k{}", number / 2)}));
        // Reads from time to time; otherwise both sides would wait for each other.
        if number % 100 == 99 {
            answered(&mut pipe, 100);
        }
    }
    for chosen in [0, 1_234, 4_999] {
        let put = pipe.ask(&json!({"id": "p", "op": "put", "key": format!("k{chosen}"), "value": "v"}));
        assert_eq!(put["ok"], true);
        // The prefixes k1, k12 and k123 are watched, and also k0, k4, k49 and k499.
        let text = format!("k{chosen}");
        let prefixes = (1..=4.min(text.len() - 1)).count();
        let mut watchers: Vec<u64> =
            pipe.events(prefixes + 1).iter().map(|event| event["id"].as_u64().unwrap()).collect();
        watchers.sort_unstable();
        let number_of = |length: usize| text[1..=length].parse::<u64>().unwrap() * 2 + 1;
        let mut expected: Vec<u64> = (1..=prefixes).map(number_of).chain([chosen * 2]).collect();
        expected.sort_unstable();
        assert_eq!(watchers, expected);
    }
}

#[test]
#[ignore = "thorough"]
fn a_leased_key_vanishes_and_a_lease_that_is_renewed_keeps_it() {
    let home = Home::alone(&[]);
    // Takes the lease off `kept`, so that only `short` vanishes. On a busy machine the lease may end before that, so
    // the test tries again.
    let kept = wait_for("the lease is taken off in time", || {
        let kept = home.json(&["submit", "put", "kept", "v", "--ttl", "3s"]);
        let off = home.run(&["submit", "lease", "kept", "off", "--revision", &kept["revision"].to_string()]);
        (off.exit == 0).then_some(kept)
    });
    let short = home.json(&["submit", "put", "short", "v", "--ttl", "3s"]);
    let from = short["revision"].as_u64().expect("a number") + 1;
    let watched = home.ok(&["watch", "short", "--from", &from.to_string(), "--count", "1"]).stdout;
    assert!(watched.contains("delete\tshort"), "{watched}");
    assert_eq!(home.run(&["get", "short"]).exit, 3);
    let still = home.json(&["get", "kept"]);
    assert_eq!((&still["value"], &still["revision"]), (&json!("v"), &kept["revision"]), "a lease changes no revision");
    let lost = home.run(&["submit", "lease", "kept", "1s", "--revision", "1"]);
    assert!(lost.exit == 5 && lost.stderr.contains("last changed at revision"), "{lost:?}");
    assert_eq!(home.run(&["submit", "lease", "short", "1s"]).exit, 3, "there is nothing to lease");
    let history = home.run(&["log", "state", "n1", "--key", "short"]);
    assert!(history.exit == 3 && history.stdout.contains("deleted: its lease had expired"), "{history:?}");
    let absent = home.run(&["submit", "cas", "kept", "mine", "--absent", "--ttl", "1s"]);
    assert!(absent.exit == 5 && absent.stderr.contains("kept is v"), "{absent:?}");
}

#[test]
#[ignore = "thorough"]
fn a_paused_holder_of_a_lock_is_refused_when_it_wakes() {
    let home = Home::alone(&[]);
    let folder = PathBuf::from(env!("CARGO_BIN_EXE_raftctl"));
    let folder = folder.parent().expect("the binary lies in a folder").to_owned();
    let path = std::env::var("PATH").unwrap_or_default();
    let output = Command::new("sh")
        .arg("examples/lock.sh")
        .env("PATH", format!("{}:{path}", folder.display()))
        .env("RAFTCTL_HOME", home.0.path())
        .output()
        .expect("sh is there");
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{stdout}{}", String::from_utf8_lossy(&output.stderr));
    assert!(stdout.contains("is refused, I stop") && stdout.ends_with("the work stands: by second\n"), "{stdout}");
}

#[test]
fn a_receipt_has_the_time_of_each_stage() {
    let home = Home::up(STEADY_LEADER);
    let receipt = home.json(&["submit", "put", "k", "v", "--receipt"])["receipt"].clone();
    let [durable, committed, applied] =
        ["leader_durable_ms", "committed_ms", "applied_ms"].map(|stage| receipt[stage].as_f64());
    assert!(committed.is_some() && applied >= committed && applied >= durable, "{receipt}");
    let acknowledged = receipt["acknowledged"].as_array().expect("a list");
    let in_time = acknowledged.iter().filter(|one| one["after_ms"].as_f64().is_some_and(|at| Some(at) <= committed));
    assert_eq!(acknowledged.len(), 2);
    assert!(in_time.count() + usize::from(durable <= committed && durable.is_some()) >= 2, "a majority: {receipt}");
}

#[test]
#[ignore = "thorough"]
fn a_value_at_the_limit_is_written_and_one_above_it_is_refused_however_far() {
    let home = Home::alone(&["--set", "limits.max_value_size=1KiB"]);
    let mut pipe = pipe(&home, &[]);
    for (bytes, error) in [(1_024, None), (1_025, Some("too_large")), (10 << 20, Some("too_large")), (1_024, None)] {
        let put = json!({"id": bytes, "op": "put", "key": "k", "value": "v".repeat(bytes)});
        let mut answer = pipe.ask(&put);
        while error.is_some() && answer["error"] == "unknown" {
            // On a busy machine, the connection may be lost while so much data is in flight.
            answer = pipe.ask(&put);
        }
        assert_eq!(answer.get("error").and_then(Value::as_str), error, "{bytes} bytes: {answer}");
    }
    let appended = pipe.ask(&json!({"id": 1, "op": "append", "key": "k", "value": "v"}));
    assert_eq!((&appended["ok"], &appended["error"]), (&json!(false), &json!("too_large")));
    let refused = home.run(&["submit", "put", "k", &"v".repeat(1_025)]);
    assert!(refused.exit == 2 && refused.stderr.contains("error[E0505]"), "{refused:?}");
    assert_eq!(home.json(&["get", "k"])["version"], 2, "nothing else was written");
}

/// Attack: keys that look like flags, paths, several lines or colours.
#[test]
#[ignore = "thorough"]
fn any_bytes_are_a_key_whatever_they_look_like() {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "1"]);
    // Two of these keys look the same once they are converted to text.
    let keys: [&[u8]; 7] =
        [b"--help", b"two\nlines", b"\xfe\x1b[31m", b"\xff\x1b[31m", b"../../k", "k\u{200b}".as_bytes(), b"k"];
    let with = |arguments: &[&str], key: &[u8]| {
        let arguments = [arguments, &["--"]].concat();
        let mut command = raftctl(home.0.path(), &arguments);
        command.arg(OsStr::from_bytes(key));
        command
    };
    for (value, key) in keys.iter().enumerate() {
        let written = with(&["submit", "put"], key).arg(value.to_string()).output().expect("the binary runs");
        assert!(written.status.success(), "{key:?}: {written:?}");
    }
    for (value, key) in keys.iter().enumerate() {
        let read = Ran::from(with(&["get"], key).output().expect("the binary runs"));
        assert_eq!(read.stdout, format!("{value}\n"), "{key:?}: {read:?}");
    }
    let unset = home.ok(&["submit", "put", "", "v"]);
    assert!(unset.stderr.contains("is a shell variable unset?"), "{unset:?}");
}

#[test]
#[ignore = "thorough"]
fn a_follower_that_is_cut_off_says_so_or_answers_as_of_what_it_knows() {
    let home = Home::up(&[]);
    home.ok(&["submit", "put", "k", "before"]);
    let leader = home.ok(&["leader"]).stdout.trim_end().to_owned();
    let follower = ["n1", "n2", "n3"].into_iter().find(|node| *node != leader).expect("the others follow");
    home.ok(&["get", "k", "--node", follower]);
    home.ok(&["cluster", "isolate", follower]);
    home.ok(&["submit", "put", "k", "after"]);
    let cut = home.run(&["get", "k", "--node", follower, "--timeout", "1s"]);
    assert!(cut.exit == 4 && cut.stdout.is_empty() && cut.stderr.contains("error[E0502]"), "{cut:?}");
    let stale = home.json(&["get", "k", "--node", follower, "--consistency", "stale"]);
    assert_eq!((&stale["value"], &stale["node"]), (&json!("before"), &json!(follower)));
    let at_least = home.json(&["get", "k"])["revision"].to_string();
    let later = ["get", "k", "--node", follower, "--consistency", "stale", "--at-least", &at_least, "--timeout", "1s"];
    assert_eq!(home.run(&later).exit, 4, "it is not as far");
    let mut pinned = pipe(&home, &["--node", follower, "--timeout", "1s"]);
    let write = pinned.ask(&json!({"id": 1, "op": "put", "key": "k", "value": "lost"}));
    assert_eq!((&write["error"], &write["retry"]), (&json!("unavailable"), &json!(true)));
    home.ok(&["cluster", "heal"]);
    assert_eq!(
        home.ok(&["get", "k", "--node", follower, "--consistency", "stale", "--at-least", &at_least]).stdout,
        "after\n"
    );
}

/// Reported for fluree: https://github.com/fluree/db/pull/1839
#[tokio::test]
async fn a_write_takes_effect_once_wherever_its_connection_is_cut() {
    let node = SingleNode::up();
    // All of them wait for their lost connections at the same time.
    tokio::join!(cut_after_each_datagram(&node), lose_the_answer(&node, true), lose_the_answer(&node, false));
}

#[tokio::test]
async fn a_session_that_ended_is_followed_by_a_new_one_and_only_an_open_write_is_unknown() {
    let node = SingleNode::up();
    let lost_until = Arc::new(AtomicU32::new(0));
    let mut client = node.client_that_loses_answers(lost_until.clone()).await;
    client.open_session();
    let answered = client.write(&incr("k"), TIMEOUT).await.expect("the node answers");
    let session = client.session();

    lost_until.store(u32::MAX, Ordering::Relaxed);
    client.submit([call(&incr("k"))]);
    let mut reader = node.client();
    let mut watcher = Watcher::new(Keys::One(b"k".to_vec()), answered.revision, false);
    reader.changes(&mut watcher).await.expect("the open write is applied");
    node.end_idle_sessions().await;
    lost_until.store(1, Ordering::Relaxed);

    client.submit([Call { token: 1, ..call(&incr("k")) }]);
    let done = all_completions(&mut client).await;
    assert!(matches!(&done[0].result, Err(ClientError::Unknown(Cause::SessionExpired))), "{done:?}");
    assert!(done[1].result.is_ok(), "it goes to a new session: {done:?}");
    assert_ne!(client.session(), session);
    client.write(&incr("k"), TIMEOUT).await.expect("the new session goes on");
    assert_eq!(count(&mut reader, "k").await, 4, "each took effect once");
}

#[tokio::test]
async fn a_number_that_two_clients_of_one_session_use_is_one_write() {
    let node = SingleNode::up();
    let tag = SessionTag { session: SessionId(7), serial: 1, awaited_from: 1, opened_ms: 0 };
    let mut connections = [node.dial().await, node.dial().await];
    for (connection, by) in connections.iter().zip([1, 10]) {
        let mut write = BytesMut::new();
        encode_update(&change("k", Operation::Incr { by }), &mut write);
        append_session(tag, &mut write);
        connection.send([Request { id: 1, ask: RequestBody::Write(write.freeze()) }]).expect("it is open");
    }
    let [one, other] = &mut connections;
    let (one, other) = (one.responses().await.expect("an answer"), other.responses().await.expect("an answer"));
    assert_eq!(one, other, "both get the answer to the write that came first");
    let Answer::Written { outcome: Outcome::Incremented { value }, .. } = one[0].answer else { panic!("{one:?}") };
    assert_eq!(count(&mut node.client(), "k").await, value);
}

fn large_read() -> RequestBody {
    RequestBody::Read { query: Query::Get { key: LARGE.to_vec() }, consistency: Consistency::Stale, at_least: Index(0) }
}

#[tokio::test]
async fn a_client_gets_all_answers_to_more_reads_and_watches_than_it_may_leave_unread() {
    let node = SingleNode::up();
    let mut client = node.client();
    node.put_large(&mut client).await;
    let watch = RequestBody::Watch { keys: Keys::One(LARGE.to_vec()), after: Index(0), previous: false, wait: TIMEOUT };
    for ask in [large_read(), watch] {
        let deadline = Instant::now() + TIMEOUT;
        client.submit((0..100).map(|token| Call { token, ask: ask.clone(), aim: Aim::Anyone, deadline }));
        while client.open() > 0 {
            let mut done = Vec::new();
            client.completions(&mut done).await;
            for completion in done {
                let bytes = match completion.result.expect("it is answered").answer {
                    Answer::Value { item, .. } => item.map(|item| item.value.len()),
                    Answer::Changes { changes, .. } => changes[0].current.as_ref().map(|state| state.value.len()),
                    _ => None,
                };
                assert_eq!(bytes, Some(1 << 20));
            }
        }
    }
}

#[tokio::test]
async fn a_client_that_does_not_read_gets_refusals_instead_of_values_and_others_are_served() {
    let node = SingleNode::up();
    let mut other = node.client();
    node.put_large(&mut other).await;
    let mut connection = node.dial().await;
    // The write comes last, and other clients see its effect.
    let asks = (0..80).map(|_| large_read()).chain([call(&incr("k")).ask]);
    connection.send(asks.zip(0..).map(|(ask, id)| Request { id, ask })).expect("it is open");
    while count(&mut other, "k").await == 0 {}
    let mut answers = Vec::new();
    while answers.len() <= 80 {
        answers.extend(connection.responses().await.expect("it stays open").into_iter().map(|one| one.answer));
    }
    let values = answers.iter().filter(|answer| matches!(answer, Answer::Value { .. })).count();
    let refusals = answers.iter().filter(|answer| **answer == Answer::Refused(Refused::Busy)).count();
    assert!((32..40).contains(&values) && values + refusals == 80, "{values} values, {refusals} refusals");
}

#[test]
#[ignore = "thorough"]
fn a_cluster_is_used_from_elsewhere_by_the_name_of_a_context() {
    let home = Home::up(&[]);
    let elsewhere = Home::new();
    let identity = home.0.path().join("demo/client").display().to_string();
    let addresses = ["n1", "n2"].map(|node| member(&home, node)["address"].as_str().expect("it has one").to_owned());
    let add = |name: &str, endpoints: &str| {
        elsewhere.run(&["context", "add", name, "--endpoint", endpoints, "--identity", &identity])
    };
    assert_eq!(add("prod", &addresses.join(",")).exit, 0);
    assert!(add("prod", &addresses[0]).stderr.contains("E0230"), "a name means one cluster");
    assert_eq!(elsewhere.run(&["get", "k"]).exit, 2, "it is not in use yet");
    elsewhere.ok(&["context", "use", "prod"]);
    let written = elsewhere.ok(&["put", "k", "v"]);
    assert!(written.stderr.contains("writing to prod (chosen with `context use`)"), "{written:?}");
    assert_eq!(elsewhere.ok(&["get", "k", "--node", "n3"]).stdout, "v\n", "n3 was learned from the others");
    wait_until("the leader is in touch with all voters", || elsewhere.json(&["status"])["voters_reachable"] == 3);
    let view = elsewhere.json(&["config", "view"]);
    let expected = json!({"name": "cluster", "value": "prod", "origin": "chosen with `context use`"});
    assert_eq!(view["settings"][0], expected);
    let refused = elsewhere.run(&["cluster", "kill", "n1", "--cluster", "prod"]);
    assert!(refused.exit == 2 && refused.stderr.contains("it is a context"), "{refused:?}");

    home.ok(&["cluster", "kill", "n1", "--signal", "KILL"]);
    assert_eq!(elsewhere.ok(&["get", "k"]).stdout, "v\n", "one endpoint is enough");
    // `doctor` also reports findings about this machine, which differ between machines.
    let seen: Value = serde_json::from_str(&elsewhere.run(&["doctor", "-o", "json"]).stdout).expect("JSON");
    let versions = seen["findings"].as_array().expect("a list").iter().filter(|one| one["check"] == "version");
    assert_eq!(versions.count(), 2, "{seen}");
}

#[test]
#[ignore = "thorough"]
fn a_node_is_alive_without_a_leader_and_ready_when_it_has_caught_up_with_one() {
    let home = Home::up(&[]);
    home.ok(&["submit", "put", "k", "v"]);
    let before = http_of(&home, "n1");
    home.ok(&["cluster", "stop"]);
    // Without a leader, the command fails, perhaps before the node serves HTTP.
    let _ = home.run(&["cluster", "start", "n1", "--timeout", "1s"]);
    let serves = || home.run(&["status"]).exit == 0 && member(&home, "n1")["http"].is_string();
    wait_until("n1 serves HTTP", serves);
    assert_eq!(http_of(&home, "n1"), before, "the port that was picked once stays");
    assert_eq!(get(&before, "/healthz").0, 200);
    assert_eq!(get(&before, "/readyz"), (503, "no leader is known\n".to_owned()));
    home.ok(&["cluster", "start"]);
    home.ok(&["status", "--wait", "healthy"]);
    for node in ["n1", "n2", "n3"] {
        // A stall of the leader makes a node unready for a moment.
        let address = http_of(&home, node);
        wait_until(&format!("{node} is ready"), || get(&address, "/readyz") == (200, "ready\n".to_owned()));
    }
}

/// Attack: another user of the machine looks for a way in.
#[test]
#[ignore = "thorough"]
fn a_node_withstands_slow_and_many_connections_to_its_http_port_and_its_metrics_are_right() {
    const CONNECTIONS: usize = 1_000;
    let home = Home::up(STEADY_LEADER);
    home.ok(&["submit", "put", "k", "v"]);
    let refused = home.run(&["submit", "cas", "k", "w", "--expect", "x"]);
    assert_eq!(refused.exit, 5, "{refused:?}");
    let leader = home.ok(&["leader"]).stdout.trim_end().to_owned();
    let address = http_of(&home, &leader);
    let mut slow = TcpStream::connect(&address).expect("the node listens");
    slow.write_all(b"GET /metrics HTT").expect("it is read");
    let mut garbage = TcpStream::connect(&address).expect("the node listens");
    garbage.write_all(&[0xfe; 64 * 1024]).expect("it is read or thrown away");
    let silent: Vec<TcpStream> =
        (0..CONNECTIONS).map(|_| TcpStream::connect(&address).expect("the node listens")).collect();
    assert_eq!(get(&address, "/healthz").0, 200);
    assert_eq!(home.ok(&["get", "k"]).stdout, "v\n");
    drop((slow, garbage, silent));

    let status = home.json(&["status"]);
    let members = status["members"].as_array().expect("a list");
    let shown = members.iter().find(|member| member["name"] == *leader).expect("it is a member");
    let (code, text) = get(&address, "/metrics");
    assert_eq!(code, 200);
    for (metric, field) in [
        ("raftctl_term", "term"),
        ("raftctl_commit_index", "commit"),
        ("raftctl_applied_index", "applied"),
        ("raftctl_durable_index", "durable"),
        ("raftctl_elections_total", "elections"),
    ] {
        let line = format!("\n{metric}{{cluster=\"demo\"}} {}\n", shown[field]);
        assert!(text.contains(&line), "{metric} is not {}: {text}", shown[field]);
    }
    let report = home.json(&["metrics", &leader]);
    assert_eq!((&report["schema"], &report["node"]), (&json!("raftctl.metrics/v1"), &json!(leader)));
    let value = |name: &str, mut labels: Value| {
        labels["cluster"] = json!("demo");
        let mut all = report["metrics"].as_array().expect("a list").iter();
        all.find(|one| one["name"] == name && one["labels"] == labels).map(|one| one["value"].clone())
    };
    assert_eq!(value("raftctl_client_answers_total", json!({"outcome": "E0504"})), Some(json!(1)));
    assert_eq!(value("raftctl_role", json!({"role": "leader"})), Some(json!(1)));
    assert_eq!(value("raftctl_problem", json!({"code": "E0701"})), None);
    assert!(value("raftctl_sync_duration_seconds_count", json!({})).and_then(|count| count.as_u64()) > Some(0));
}

#[test]
fn a_node_whose_port_for_health_checks_is_taken_says_so_and_goes_on() {
    let home = Home::up(&[]);
    let address = http_of(&home, "n2");
    home.ok(&["cluster", "stop", "n2"]);
    // Another test may use the port for a moment, because the system assigns it to any program.
    let _taken = wait_for("the port is free again", || TcpListener::bind(&address).ok());
    home.ok(&["cluster", "start", "n2"]);
    home.ok(&["status", "--wait", "healthy"]);
    assert_eq!(member(&home, "n2")["http"], Value::Null);
    assert!(log(&home, "n2").contains("WARN n2 E0620 "), "{}", log(&home, "n2"));
    assert!(home.ok(&["metrics", "n2"]).stdout.contains("\nraftctl_problem{code=\"E0620\",cluster=\"demo\"} 1\n"));
}

fn member(home: &Home, node: &str) -> Value {
    let status = home.json(&["status"]);
    let members = status["members"].as_array().expect("a list");
    members.iter().find(|member| member["name"] == node).expect("it is a member").clone()
}

fn http_of(home: &Home, node: &str) -> String {
    // A status lacks the address if the node answers late, as on a busy machine.
    wait_for(&format!("{node} reports its HTTP address"), || Some(member(home, node)["http"].as_str()?.to_owned()))
}

/// Status code and body.
pub fn get(address: &str, path: &str) -> (u16, String) {
    let mut stream = TcpStream::connect(address).expect("the node listens");
    write!(stream, "GET {path} HTTP/1.1\r\nHost: {address}\r\n\r\n").expect("it reads");
    let mut whole = String::new();
    stream.read_to_string(&mut whole).expect("it answers and closes");
    let (head, body) = whole.split_once("\r\n\r\n").unwrap_or_else(|| panic!("{whole:?} has headers"));
    (head.split(' ').nth(1).and_then(|code| code.parse().ok()).expect("a status"), body.to_owned())
}

fn write_file(home: &Home, name: &str, content: &str) -> String {
    let path = home.0.path().join(name);
    std::fs::write(&path, content).expect("the home can be written");
    path.to_str().expect("temporary paths are UTF-8").to_owned()
}

fn log(home: &Home, node: &str) -> String {
    let path = home.0.path().join("demo/nodes").join(node).join("node.log");
    std::fs::read_to_string(path).expect("the node has a log")
}

/// Key of the longest possible value.
const LARGE: &[u8] = b"large";

#[tokio::test]
async fn a_program_connects_through_any_node_that_answers_and_outlives_it() {
    let home = Home::up(&[]);
    let identity = home.0.path().join("demo/client");
    let status = home.json(&["status"]);
    let first = status["members"][0]["address"].as_str().expect("it has one");
    let silent = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let silent = silent.local_addr().expect("it has one").to_string();

    let began = Instant::now();
    let mut client = Client::connect(&identity, &[&silent, first], TIMEOUT).await.expect("the second address answers");
    assert!(began.elapsed() < TIMEOUT, "a silent address causes no delay");
    home.ok(&["cluster", "stop", "n1"]);
    let count = Update::Command(KeyCommand { key: b"visits".to_vec(), operation: Operation::Incr { by: 1 } });
    let written = client.write(&count, TIMEOUT).await.expect("the client knows the other members");
    assert_eq!(written.outcome, Outcome::Incremented { value: 1 });
    assert!(client.session().is_some());

    let closed = free_address();
    let error = Client::connect(&identity, &[&closed], Duration::from_secs(1)).await.err().expect("nothing listens");
    assert!(matches!(error, ConnectError::NoNode(_)) && error.to_string().contains(&closed), "{error}");
    let error = Client::connect(home.0.path().join("missing"), &[first], TIMEOUT).await.err();
    assert!(matches!(error, Some(ConnectError::Identity(_))));
    let error = Client::connect(&identity, &[] as &[&str], TIMEOUT).await.err();
    assert!(matches!(error, Some(ConnectError::NoAddress)));
}

/// A cluster of one node, with everything that the library needs to reach it.
struct SingleNode {
    _home: Home,
    address: SocketAddr,
    identity: Identity,
}

impl SingleNode {
    fn up() -> SingleNode {
        let home = Home::new();
        home.ok(&["cluster", "up", "-d", "--nodes", "1"]);
        let address = home.json(&["status"])["members"][0]["address"].as_str().expect("it has one").parse();
        let identity = Identity::load(&home.0.path().join("demo/client")).expect("the cluster has a client");
        SingleNode { _home: home, address: address.expect("it is of this machine"), identity }
    }

    fn options_at(&self, address: SocketAddr) -> ClientOptions {
        let endpoint = Endpoint { id: NodeId(1), name: "n1".to_owned(), address: address.to_string() };
        let identity = self.identity.clone();
        ClientOptions { cluster: identity.cluster(), endpoints: vec![endpoint], identity, pinned: None }
    }

    fn client(&self) -> Client {
        Client::start(self.options_at(self.address)).expect("a port is free")
    }

    /// A client that gets no answers on its first connections, up to the one with this number. Its requests arrive.
    async fn client_that_loses_answers(&self, until: Arc<AtomicU32>) -> Client {
        let is_carried =
            move |datagram: Datagram| datagram.to_node || datagram.connection > until.load(Ordering::Relaxed);
        let address = relay(self.address, is_carried).await;
        Client::start(self.options_at(address)).expect("a port is free")
    }

    /// A bare connection, for requests that the client library never sends.
    async fn dial(&self) -> ClientConnection {
        let dialer = Dialer::new(self.identity.clone()).expect("a port is free");
        let connection = dialer.dial(&self.address.to_string(), None, self.identity.cluster(), TIMEOUT).await;
        connection.expect("the node is there")
    }

    async fn put_large(&self, client: &mut Client) {
        let value = vec![b'v'; 1 << 20];
        let put = Update::Command(KeyCommand { key: LARGE.to_vec(), operation: Operation::Put { value } });
        client.write(&put, TIMEOUT).await.expect("the node answers");
    }

    /// Fills the table of sessions, which has space for 64 MiB of answers, so that the longest idle sessions end. An
    /// answer is long when it contains the previous value.
    async fn end_idle_sessions(&self) {
        const ANSWERS: u64 = 7;
        self.put_large(&mut self.client()).await;
        let refused = Operation::Cas { expect: Expect::Absent, value: Vec::new() };
        let refused = Update::Command(KeyCommand { key: LARGE.to_vec(), operation: refused });
        for _ in 0..=64 / ANSWERS {
            let mut client = self.client();
            client.open_session();
            client.submit((0..ANSWERS).map(|token| Call { token, ..call(&refused) }));
            let done = all_completions(&mut client).await;
            assert!(done.iter().all(|completion| completion.result.is_ok()), "{done:?}");
        }
    }
}

fn change(key: &str, operation: Operation) -> Update {
    Update::Command(KeyCommand { key: key.into(), operation })
}

fn incr(key: &str) -> Update {
    change(key, Operation::Incr { by: 1 })
}

fn call(update: &Update) -> Call {
    Call { token: 0, ask: RequestBody::Write(encode(update)), aim: Aim::Leader, deadline: Instant::now() + TIMEOUT }
}

async fn count(client: &mut Client, key: &str) -> i64 {
    let read = client.get(key, Consistency::Linearizable, Index(0), TIMEOUT).await.expect("the node answers");
    read.item.map_or(0, |item| String::from_utf8_lossy(&item.value).parse().expect("a number"))
}

/// The results of all open calls, in the order of their tokens.
async fn all_completions(client: &mut Client) -> Vec<Completion> {
    let mut done = Vec::new();
    while client.open() > 0 {
        client.completions(&mut done).await;
    }
    done.sort_by_key(|completion| completion.token);
    done
}

/// Cuts the first connection after its first datagram, then after its second one, and so on, until the cut comes after
/// the last one.
async fn cut_after_each_datagram(node: &SingleNode) {
    let mut runs = JoinSet::new();
    for carried in 1.. {
        let cut = Arc::new(Notify::new());
        let mut run = Box::pin(write_and_cut(node.options_at(node.address), carried, cut.clone()));
        // Each run is cut before the next one begins, so that they do not disturb each other.
        tokio::select! {
            () = cut.notified() => drop(runs.spawn(run)),
            key = &mut run => {
                assert_eq!(count(&mut node.client(), &key).await, 1);
                break;
            }
        }
    }
    assert!(runs.len() > 4, "a connection and a write take more than {} datagrams", runs.len());
    let mut reader = node.client();
    while let Some(run) = runs.join_next().await {
        let key = run.expect("the write has a revision");
        assert_eq!(count(&mut reader, &key).await, 1, "{key}");
    }
}

/// Increments a key once in a session, over a connection that carries only this many datagrams. Notifies `cut` of the
/// first lost one. Returns the key.
async fn write_and_cut(mut options: ClientOptions, carried: u32, cut: Arc<Notify>) -> String {
    let node = options.endpoints[0].address.parse().expect("it was made of one");
    let mut seen = 0;
    let is_carried = move |datagram: Datagram| {
        seen += 1;
        let is_carried = datagram.connection > 1 || seen <= carried;
        if !is_carried {
            cut.notify_one();
        }
        is_carried
    };
    options.endpoints[0].address = relay(node, is_carried).await.to_string();
    let mut client = Client::start(options).expect("a port is free");
    client.open_session();
    let key = format!("cut after {carried}");
    client.write(&incr(&key), TIMEOUT).await.unwrap_or_else(|error| panic!("{key}: {error}"));
    key
}

/// A write is applied, but the connection ends before the client gets the answer.
async fn lose_the_answer(node: &SingleNode, has_session: bool) {
    let key = format!("session: {has_session}");
    let lost_until = Arc::new(AtomicU32::new(0));
    let mut client = node.client_that_loses_answers(lost_until.clone()).await;
    if has_session {
        client.open_session();
    }
    let first = client.write(&incr(&key), TIMEOUT).await.expect("nothing is lost yet").revision;
    lost_until.store(1, Ordering::Relaxed);
    client.submit([call(&incr(&key))]);
    let mut reader = node.client();
    let mut watcher = Watcher::new(Keys::One(key.clone().into()), first, false);
    let applied = reader.changes(&mut watcher).await.expect("the node answers")[0].revision;
    let result = all_completions(&mut client).await.pop().expect("one call has one completion").result;
    match result {
        Ok(Reply { answer: Answer::Written { revision, .. }, .. }) if has_session => assert_eq!(revision, applied),
        Err(ClientError::Unknown(Cause::ConnectionLost { .. })) if !has_session => {}
        other => panic!("{key}: {other:?}"),
    }
    assert_eq!(count(&mut reader, &key).await, 2, "{key}");
}
