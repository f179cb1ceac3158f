//! Users and passwords of the etcd API, with real nodes, and with etcd beside them.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use crate::applications::etcd::{assert_called, etcd, etcdctl, node_dir, page, said, script_path, served_at};
use crate::common::{Home, Ran, TIMEOUT, free_address, has_program, is_given, wait_until};

/// The output of a script that talks to the server at `endpoint`.
fn told(script: &str, endpoint: &str) -> String {
    let mut command = Command::new("timeout");
    command.arg(TIMEOUT.as_secs().to_string()).arg(script_path(script)).arg(endpoint);
    let ran = Ran::from(command.output().expect("it runs"));
    assert_eq!(ran.exit, 0, "{script}: {ran:?}");
    ran.stdout
}

fn assert_same(one: &str, other: &str) {
    let difference = one.lines().zip(other.lines()).enumerate().find(|(_, (one, other))| one != other);
    assert_eq!(difference, None, "etcd, and raftctl:\n{one}\n\n{other}");
    assert_eq!(one.lines().count(), other.lines().count());
}

/// The answer to a request in JSON, with a token or without one.
pub fn post(endpoint: &str, path: &str, request: &Value, token: &str) -> Value {
    let (body, login) = (request.to_string(), format!("Authorization: {token}\r\n"));
    let login = if token.is_empty() { "" } else { &login };
    let length = body.len();
    let head = format!("POST /v3/{path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n{login}");
    let answer = said(endpoint, format!("{head}Content-Length: {length}\r\n\r\n{body}").as_bytes());
    let answer = String::from_utf8(answer).expect("it is text");
    let (_, body) = answer.split_once("\r\n\r\n").unwrap_or_else(|| panic!("{path}: {answer}"));
    serde_json::from_str(body).unwrap_or_else(|_| panic!("{path}: {answer}"))
}

pub fn log_in(endpoint: &str, name: &str) -> String {
    let answer = post(endpoint, "auth/authenticate", &json!({"name": name, "password": name}), "");
    answer["token"].as_str().unwrap_or_else(|| panic!("{answer}")).to_owned()
}

/// Writes the key `app`, and returns the error.
fn put(endpoint: &str, token: &str) -> Value {
    post(endpoint, "kv/put", &json!({"key": "YXBw", "value": "MQ=="}), token)["message"].clone()
}

/// Creates the users `root` and `app`, who may write the key `app`, and makes the cluster require a login.
pub fn need_users(endpoint: &str) {
    for (path, request) in [
        ("user/add", json!({"name": "root", "password": "root"})),
        ("user/grant", json!({"user": "root", "role": "root"})),
        ("user/add", json!({"name": "app", "password": "app"})),
        ("role/add", json!({"name": "app"})),
        ("role/grant", json!({"name": "app", "perm": {"permType": "READWRITE", "key": "YXBw"}})),
        ("user/grant", json!({"user": "app", "role": "app"})),
        ("enable", json!({})),
    ] {
        let answer = post(endpoint, &format!("auth/{path}"), &request, "");
        assert!(answer["header"].is_object(), "{path}: {answer}");
    }
}

#[test]
fn passwords_may_be_hashes_or_be_taken_away_and_only_root_compacts() {
    if has_program("curl") {
        let home = Home::alone(&["--etcd", "127.0.0.1:0"]);
        told("passwords.sh", &served_at(&node_dir(&home, "n1")));
    }
}

#[test]
#[ignore = "thorough"]
fn programs_with_users_are_told_what_etcd_tells_and_backups_have_them() {
    if !(has_program("etcd") && has_program("etcdctl") && has_program("curl")) {
        return;
    }
    let home = Home::up(&["--etcd", "127.0.0.1:0"]);
    let endpoint = served_at(&node_dir(&home, "n3"));
    let (mut other, address) = etcd(&home.0.path().join("etcd"), &free_address());
    let has_library = Path::new("/usr/lib/python3/dist-packages/etcd3").exists();
    for (script, is_there) in
        [("users.sh", true), ("python-etcd3-users.py", is_given(has_library, "python3-etcd3 is not installed"))]
    {
        if is_there {
            assert_same(&told(script, &address), &told(script, &endpoint));
        }
    }
    assert_called("users.sh", &page(&endpoint, "GET /metrics HTTP/1.1\r\nHost: localhost"));

    // Restores the backup of each server in the other one.
    let path = |name: &str| home.0.path().join(name).display().to_string();
    for (endpoint, file) in [(&address, "etcd.db"), (&endpoint, "raftctl.db")] {
        let saved = etcdctl(endpoint, &["--user", "root:root", "snapshot", "save", &path(file)]);
        assert_eq!(saved.exit, 0, "{saved:?}");
    }
    other.kill().expect("it runs until now");
    other.wait().expect("it has ended");
    let peers = free_address();
    let (url, cluster) = (format!("http://{peers}"), format!("default=http://{peers}"));
    let (file, directory) = (path("raftctl.db"), path("restored"));
    let place = ["snapshot", "restore", &file, "--data-dir", &directory];
    let peers_of = ["--initial-advertise-peer-urls", &url, "--initial-cluster", &cluster];
    let restored = etcdctl(&endpoint, &[&place[..], &peers_of].concat());
    assert_eq!(restored.exit, 0, "{restored:?}");
    let (mut other, address) = etcd(&home.0.path().join("restored"), &peers);
    let copy = Home::alone(&["--etcd", "127.0.0.1:0", "--restore", &path("etcd.db")]);
    for endpoint in [&address, &served_at(&node_dir(&copy, "n1"))] {
        let written = etcdctl(endpoint, &["--user", "app:app", "put", "app/restored", "1"]);
        assert_eq!(written.stdout, "OK\n", "{written:?}");
        let refused = etcdctl(endpoint, &["get", "app/restored"]);
        assert!(refused.exit != 0 && refused.stderr.contains("user name is empty"), "{refused:?}");
    }
    other.kill().expect("it runs until now");
    other.wait().expect("it has ended");
}

#[test]
#[ignore = "thorough"]
fn a_login_outlives_the_member_that_gave_it_and_users_are_there_after_restarts() {
    let home = Home::up(&["--etcd", "127.0.0.1:0"]);
    let nodes = ["n1", "n2", "n3"];
    let endpoint = |node: &str| served_at(&node_dir(&home, node));
    let leader = home.ok(&["leader"]).stdout.trim().to_owned();
    need_users(&endpoint(&leader));
    assert_eq!(home.json(&["status"])["etcd_auth"], true);
    let token = log_in(&endpoint(&leader), "app");
    home.ok(&["cluster", "kill", &leader]);
    for node in nodes.into_iter().filter(|node| *node != leader) {
        assert_eq!(put(&endpoint(node), &token), Value::Null, "{node} accepts it");
        assert_eq!(put(&endpoint(node), ""), "etcdserver: user name is empty");
        assert_eq!(put(&endpoint(node), &token[1..]), "etcdserver: invalid auth token");
    }
    home.ok(&["submit", "put", "other", "1"]);
    assert_eq!(home.ok(&["get", "app"]).stdout, "1\n", "certificates need no user");

    home.ok(&["cluster", "stop"]);
    home.ok(&["cluster", "start"]);
    wait_until("the cluster takes writes", || put(&endpoint("n1"), &token).is_null());
    assert_eq!(put(&endpoint("n2"), ""), "etcdserver: user name is empty");
    let file = home.0.path().join("backup").display().to_string();
    home.ok(&["snapshot", "save", &file]);
    let copy = Home::alone(&["--etcd", "127.0.0.1:0", "--restore", &file]);
    let restored = served_at(&node_dir(&copy, "n1"));
    assert_eq!(put(&restored, &token), "etcdserver: invalid auth token", "it was given by another cluster");
    assert_eq!(put(&restored, &log_in(&restored, "app")), Value::Null);
}

/// Sends these bytes, and reads until the answer contains `marker`.
fn exchange(stream: &mut TcpStream, request: &[u8], marker: &str) {
    stream.write_all(request).unwrap();
    let mut answer = Vec::new();
    while !answer.ends_with(marker.as_bytes()) {
        let mut byte = [0];
        assert!(stream.read_exact(&mut byte).is_ok(), "no {marker} in {}", answer.escape_ascii());
        answer.extend(byte);
    }
}

#[test]
fn streams_over_http_and_websockets_end_when_their_role_loses_the_permission() {
    let home = Home::alone(&["--etcd", "127.0.0.1:0"]);
    let endpoint = served_at(&node_dir(&home, "n1"));
    need_users(&endpoint);
    let [root, app] = ["root", "app"].map(|name| log_in(&endpoint, name));
    let as_root = |path, request| assert!(post(&endpoint, path, &request, &root)["header"].is_object(), "{path}");
    // The keys from `e/` to `e0`, and the key `e/1`.
    as_root("auth/role/grant", json!({"name": "app", "perm": {"key": "ZS8=", "range_end": "ZTA="}}));
    as_root("kv/put", json!({"key": "ZS8x", "value": "MQ=="}));
    let open = |line: &str, headers: &str, body: &str, marker| {
        let mut stream = TcpStream::connect(&endpoint).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        let head = format!("{line} HTTP/1.1\r\nHost: localhost\r\nAuthorization: {app}\r\n{headers}");
        exchange(&mut stream, format!("{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len()).as_bytes(), marker);
        stream
    };
    let watch = r#"{"create_request": {"key": "ZS8x"}}"#;
    let upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: a2V5";
    let mut websocket = open("GET /v3/watch", upgrade, "", "\r\n\r\n");
    let text_frame = [0x81, 0x80 | u8::try_from(watch.len()).unwrap(), 0, 0, 0, 0];
    exchange(&mut websocket, &[&text_frame, watch.as_bytes()].concat(), "created");
    let streams = [
        (websocket, "permission denied"),
        (open("POST /v3/watch", "Connection: close", watch, "created"), "permission denied"),
        (open("POST /v3/election/observe", "Connection: close", r#"{"name": "ZQ=="}"#, "MQ=="), "permission denied"),
        (open("GET /watch/e/1", "Connection: close", "", "\nid: "), ""),
    ];
    as_root("auth/role/revoke", json!({"role": "app", "key": "ZS8=", "range_end": "ZTA="}));
    as_root("kv/put", json!({"key": "ZS8x", "value": "c2VjcmV0"}));
    for (mut stream, reason) in streams {
        let mut rest = Vec::new();
        let mut part = [0; 1_024];
        while let length @ 1.. = stream.read(&mut part).unwrap() {
            rest.extend(&part[..length]);
            let text = String::from_utf8_lossy(&rest);
            assert!(!text.contains("secret") && !text.contains("c2VjcmV0"), "{text}");
        }
        assert!(String::from_utf8_lossy(&rest).contains(reason), "{}", rest.escape_ascii());
    }
}

#[test]
#[ignore = "thorough"]
fn a_login_token_ends_with_the_ca_of_the_node_that_signed_it() {
    let home = Home::alone(&["--etcd", "127.0.0.1:0"]);
    let endpoint = served_at(&node_dir(&home, "n1"));
    need_users(&endpoint);
    let token = log_in(&endpoint, "app");
    assert_eq!(put(&endpoint, &token), Value::Null);
    let mut shell = home.reader();
    shell.ok("raftctl cert rotate --ca --yes");
    assert_eq!(put(&endpoint, &token), Value::Null);
    shell.ok("raftctl cert rotate --ca --finish --yes");
    wait_until("the token is refused", || put(&endpoint, &token) == "etcdserver: invalid auth token");
    assert_eq!(put(&endpoint, &log_in(&endpoint, "app")), Value::Null);
}

#[test]
#[ignore = "thorough"]
fn each_caller_gets_the_recorded_answer_to_each_request_on_the_etcd_port() {
    if is_given(Path::new("/usr/lib/python3/dist-packages/etcd3").exists(), "python3-etcd3 is not installed") {
        let home = Home::new();
        home.reader().ok(&format!("'{}'", script_path("rights.py").display()));
    }
}
