//! A node that runs but cannot serve. `benches/sick_nodes/` tries real clients against such nodes.

use std::process::Command;

use raftctl::storage::layout::NodeFile;

use super::etcd::{node_dir, page, said, served_at};
use crate::common::{Home, SmallDisk, wait_until};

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
