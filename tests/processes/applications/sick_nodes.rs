//! A node that runs but cannot serve. `benches/sick_nodes/` tries real clients against such nodes.

use std::io::{ErrorKind, Read as _, Write as _};
use std::net::TcpStream;
use std::process::Command;

use raftctl_storage::layout::NodeFile;

use super::etcd::{node_dir, page, said, served_at};
use crate::common::{Home, SmallDisk, TIMEOUT, wait_until};

fn post(endpoint: &str, path: &str, header: &str, body: &str) -> String {
    let head = format!("POST /v3/{path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n{header}");
    let request = format!("{head}Content-Length: {}\r\n\r\n{body}", body.len());
    String::from_utf8(said(endpoint, request.as_bytes())).expect("it is text")
}

#[test]
#[ignore = "thorough"]
fn a_follower_with_a_full_disk_is_not_ready_and_forwards_until_the_configuration_changes() {
    let Some(disk) = SmallDisk::mount(2_048) else { return };
    let resize = |size: &str| {
        let mounted = Command::new("mount").args(["-o", &format!("remount,size={size}")]).arg(&disk.0).status();
        assert!(mounted.unwrap().success());
    };
    let home = Home::up(&["--etcd", "127.0.0.1:0"]);
    let dir = node_dir(&home, "n3");
    home.ok(&["cluster", "stop", "n3"]);
    assert!(Command::new("mv").arg(dir.join("data")).arg(&disk.0).status().unwrap().success());
    std::os::unix::fs::symlink(disk.0.join("data"), dir.join("data")).unwrap();
    home.ok(&["cluster", "start", "n3"]);
    home.ok(&["status", "--wait", "healthy"]);
    let (endpoint, http) = (served_at(&dir), NodeFile::read(&dir).unwrap().http.unwrap().to_string());
    let is_ready = || page(&http, "GET /readyz HTTP/1.1\r\nHost: localhost").starts_with("HTTP/1.1 200 ");
    let put = || post(&endpoint, "kv/put", "", r#"{"key": "aw=="}"#);
    let await_status = |text: &str| wait_until(text, || home.run(&["status"]).stdout.contains(text));
    wait_until("n3 is ready", is_ready);

    resize("200m");
    wait_until("n3 is not ready", || home.run(&["put", "other", "1"]).exit == 0 && !is_ready());
    await_status("n3 sends its clients away, because it applies no new entries");
    assert!(put().starts_with("HTTP/1.1 200 "));
    post(&endpoint, "lease/grant", "", r#"{"ID": 7, "TTL": 600}"#);
    let renewed = post(&endpoint, "lease/keepalive", "", r#"{"ID": 7}"#);
    assert!(renewed.contains(r#""TTL":"600""#), "{renewed}");

    home.ok(&["token", "create"]);
    await_status("lacks a change of the configuration");
    assert!(put().starts_with("HTTP/1.1 503 "));
    resize("2g");
    wait_until("n3 is ready again", is_ready);
    assert!(put().starts_with("HTTP/1.1 200 "));
}

#[test]
#[ignore = "thorough"]
fn without_a_leader_only_a_json_request_that_requires_one_is_refused() {
    let home = Home::up(&["--etcd", "127.0.0.1:0"]);
    let endpoint = served_at(&node_dir(&home, "n1"));
    let read = |header| post(&endpoint, "kv/range", header, r#"{"key": "aw==", "serializable": true}"#);
    home.ok(&["cluster", "isolate", "n1"]);
    wait_until("it is refused", || read("Grpc-Metadata-Hasleader: true\r\n").contains("etcdserver: no leader"));
    assert!(read("").starts_with("HTTP/1.1 200 "));
}

#[test]
fn a_node_that_starts_without_a_quorum_is_live_at_once_and_keeps_other_clients_waiting() {
    let home = Home::up(&["--etcd", "127.0.0.1:0"]);
    home.ok(&["cluster", "kill", "n1", "n2", "n3"]);
    home.ok(&["cluster", "start", "n1"]);
    let endpoint = served_at(&node_dir(&home, "n1"));
    let send = |bytes: &[u8]| {
        let mut stream = TcpStream::connect(&endpoint).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        stream.write_all(bytes).unwrap();
        stream
    };
    // The preface and empty settings, as a gRPC client sends them.
    let greeting = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";
    let waiting = [send(greeting), send(b"GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n")];
    for path in ["/livez", "/healthz", "/health?serializable=true"] {
        let answer = page(&endpoint, &format!("GET {path} HTTP/1.1\r\nHost: localhost"));
        assert!(answer.starts_with("HTTP/1.1 200 "), "{path}: {answer}");
    }
    // The same request over HTTP/2, whose answer ends the stream with "ok".
    let head = b"\0\0\x15\x01\x05\0\0\0\x01\x82\x86\x04\x06/livez\x01\x09localhost";
    let mut bytes = std::io::BufReader::new(send(&[&greeting[..], head].concat())).bytes().map(Result::unwrap);
    let mut answer = Vec::new();
    while !answer.ends_with(b"ok\n") {
        answer.push(bytes.next().expect("the connection stays open"));
    }
    for mut stream in &waiting {
        stream.set_nonblocking(true).unwrap();
        assert_eq!(stream.read(&mut [0]).map_err(|error| error.kind()), Err(ErrorKind::WouldBlock));
        stream.set_nonblocking(false).unwrap();
    }
    home.ok(&["cluster", "start", "n2"]);
    for mut stream in &waiting {
        stream.read_exact(&mut [0]).expect("the node answers once it has a leader");
    }
}
