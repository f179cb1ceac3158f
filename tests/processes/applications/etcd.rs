//! Programs written for etcd, with real nodes. `tests/clients/` has the programs, which also run against etcd.

use std::io::{BufReader, Read as _, Write as _};
use std::net::{Shutdown, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use raftctl_storage::layout::{self, NodeFile};
use raftctl_transport::Identity;
use serde_json::Value;

use crate::common::{
    Home, Ran, STEADY_LEADER, TIMEOUT, free_address, has_program, is_given, raftctl, wait_for, wait_until,
};

/// Directory in which `.ci/run` installs npm packages.
const NODE_MODULES: &str = "/usr/local/lib/node_modules";

/// Restarts the nodes of cluster `demo` in `home` with the etcd API, and returns their addresses by name.
fn serve(home: &Home, nodes: &[&str]) -> Vec<String> {
    home.ok(&["cluster", "stop"]);
    for node in nodes {
        let dir = node_dir(home, node);
        let file = NodeFile::read(&dir).expect("the node has a file");
        let etcd = "127.0.0.1:0".parse().ok();
        NodeFile { etcd, ..file }.write(&dir).expect("it can be written");
    }
    home.ok(&["cluster", "start"]);
    nodes.iter().map(|node| served_at(&node_dir(home, node))).collect()
}

pub fn node_dir(home: &Home, node: &str) -> PathBuf {
    home.0.path().join("demo/nodes").join(node)
}

/// The free port that the node has picked.
pub fn served_at(dir: &Path) -> String {
    wait_for("the node notes its port", || NodeFile::read(dir).ok()?.etcd_endpoint())
}

/// Runs a script, which must succeed and call the methods that it claims to prove.
pub fn client(script: &str, endpoint: &str) {
    run_script(script, &[endpoint], &[("NODE_PATH", NODE_MODULES)]);
    assert_called(script, &page(endpoint, "GET /metrics HTTP/1.1\r\nHost: localhost"));
}

fn run_script(script: &str, words: &[&str], variables: &[(&str, &str)]) {
    let mut command = Command::new("timeout");
    command.arg(TIMEOUT.as_secs().to_string()).arg(script_path(script)).args(words).envs(variables.iter().copied());
    let ran = Ran::from(command.output().expect("it runs"));
    assert_eq!(ran.exit, 0, "{script}: {ran:?}");
}

pub fn script_path(script: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/clients").join(script)
}

pub fn assert_called(script: &str, metrics: &str) {
    let text = std::fs::read_to_string(script_path(script)).expect("it is text");
    for proved in text.lines().filter_map(|line| line.strip_prefix("# proves ")?.split(':').next()) {
        let called = format!("raftctl_etcd_calls_total{{method=\"{}\",", proved.replace('.', "/"));
        assert!(metrics.contains(&called), "{script} has not called {proved}");
    }
}

pub fn etcdctl(endpoint: &str, words: &[&str]) -> Ran {
    let mut command = Command::new("etcdctl");
    command.env("ETCDCTL_API", "3").args(["--endpoints", endpoint, "--command-timeout", "30s"]).args(words);
    Ran::from(command.output().expect("it runs"))
}

/// Sends bytes, and returns everything that the node answers until it closes the connection.
pub fn said(endpoint: &str, bytes: &[u8]) -> Vec<u8> {
    let mut stream = TcpStream::connect(endpoint).expect("it listens");
    stream.set_read_timeout(Some(TIMEOUT)).expect("there is a time");
    let mut answer = Vec::new();
    // The node may have refused and closed the connection already.
    let _ = stream.write_all(bytes);
    let _ = stream.read_to_end(&mut answer);
    answer
}

pub fn page(endpoint: &str, request: &str) -> String {
    let request = format!("{request}\r\nConnection: close\r\n\r\n");
    String::from_utf8(said(endpoint, request.as_bytes())).expect("it is text")
}

/// Beginning of every HTTP/2 connection of a client.
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

const RANGE: &str = "/etcdserverpb.KV/Range";

/// A frame of HTTP/2.
fn frame(length: u32, kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let head = [&length.to_be_bytes()[1..], &[kind, flags], &stream.to_be_bytes()].concat();
    [&head[..], payload].concat()
}

/// Begins a call that needs a leader, with literal headers, as HPACK encodes them without a table.
fn call(path: &str, authority: &str, stream: u32) -> Vec<u8> {
    let header = |name: &str, value: &str| {
        let length = |text: &str| u8::try_from(text.len()).expect("it is short");
        [&[0, length(name)], name.as_bytes(), &[length(value)], value.as_bytes()].concat()
    };
    let headers = [
        header(":method", "POST"),
        header(":scheme", "http"),
        header(":path", path),
        header(":authority", authority),
        header("content-type", "application/grpc"),
        header("hasleader", "true"),
    ]
    .concat();
    frame(u32::try_from(headers.len()).expect("it is short"), 1, 4, stream, &headers)
}

/// Sends a message of gRPC.
fn message(stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).expect("it is short");
    frame(length + 5, 0, 0, stream, &[&[0], &length.to_be_bytes()[..], payload].concat())
}

/// An HTTP/2 connection. The client accepts up to a GiB at once. The node accepts a MiB in each stream, the default of
/// `hyper`.
fn connect(endpoint: &str) -> TcpStream {
    let mut stream = TcpStream::connect(endpoint).expect("it listens");
    stream.set_read_timeout(Some(TIMEOUT)).expect("there is a time");
    let window = (1_u32 << 30).to_be_bytes();
    let settings = frame(6, 4, 0, 0, &[&[0, 4], &window[..]].concat());
    stream.write_all(&[PREFACE, &settings, &frame(4, 8, 0, 0, &window)].concat()).expect("it is taken");
    while !matches!(next_frame(&mut stream), (4, 0, _)) {}
    stream.write_all(&frame(0, 4, 1, 0, &[])).expect("it is taken");
    stream
}

/// The kind, the flags and the stream of the next frame from a node.
fn next_frame(stream: &mut impl std::io::Read) -> (u8, u8, u32) {
    let (frame, payload) = next_frame_or_goaway(stream);
    assert_ne!(frame.0, 7, "the connection is refused: {}", String::from_utf8_lossy(&payload));
    frame
}

/// As `next_frame`, with the payload.
fn next_frame_or_goaway(stream: &mut impl std::io::Read) -> ((u8, u8, u32), Vec<u8>) {
    let mut head = [0; 9];
    stream.read_exact(&mut head).expect("the connection stays open");
    let [a, b, c, kind, flags, id @ ..] = head;
    let mut payload = vec![0; u32::from_be_bytes([0, a, b, c]) as usize];
    stream.read_exact(&mut payload).expect("the frame is whole");
    ((kind, flags, u32::from_be_bytes(id)), payload)
}

/// Reported for Kubernetes: https://github.com/kubernetes/kubernetes/pull/72053
/// Reported for etcd: https://github.com/etcd-io/etcd/issues/13340
#[test]
#[ignore = "thorough"]
fn clients_of_etcd_work_unchanged() {
    let home = Home::up(&[]);
    let endpoints = serve(&home, &["n1", "n2", "n3"]);
    if has_program("etcdctl") {
        client("etcdctl.sh", &endpoints[0]);
        let all = endpoints.join(",");
        let health = etcdctl(&all, &["endpoint", "health"]);
        assert_eq!(health.exit, 0, "{health:?}");
        assert_eq!(etcdctl(&endpoints[1], &["put", "colour", "green"]).stdout, "OK\n");
        assert_eq!(home.ok(&["get", "colour"]).stdout, "green\n", "raftctl sees the same keys");
        assert_eq!(etcdctl(&endpoints[2], &["get", "--print-value-only", "colour"]).stdout, "green\n");
        let refused = etcdctl(&endpoints[0], &["member", "remove", "1"]);
        assert!(refused.exit != 0 && refused.stderr.contains("raftctl member"), "{refused:?}");
        let leader = home.ok(&["leader"]).stdout.trim().to_owned();
        let survivor = ["n1", "n2", "n3"].iter().position(|node| *node != leader).expect("two others");
        home.ok(&["cluster", "kill", &leader]);
        let written = etcdctl(&endpoints[survivor], &["put", "colour", "blue"]);
        assert_eq!(written.stdout, "OK\n", "a write waits for the next leader: {written:?}");
        assert_eq!(etcdctl(&endpoints[survivor], &["get", "--print-value-only", "colour"]).stdout, "blue\n");
        home.ok(&["cluster", "start"]);
    }
    if is_given(Path::new("/usr/lib/python3/dist-packages/etcd3").exists(), "python3-etcd3 is not installed") {
        client("python-etcd3.py", &endpoints[1]);
    }
    if is_given(Path::new("/usr/lib/python3/dist-packages/etcd3gw").exists(), "python3-etcd3gw is not installed") {
        client("python-etcd3gw.py", &endpoints[2]);
    }
    if has_program("/usr/bin/python3") {
        client("json-options.py", &endpoints[1]);
        client("kubernetes.py", &endpoints[2]);
    }
    if is_given(Path::new(NODE_MODULES).join("etcd3").exists(), "etcd3 of npm is not installed") {
        client("node-etcd3.js", &endpoints[0]);
    }
    if has_program("curl") {
        client("curl.sh", &endpoints[2]);
    }
}

#[test]
#[ignore = "thorough"]
fn a_mirror_follows_another_cluster_and_etcd() {
    if !has_program("etcdctl") {
        return;
    }
    let homes = [(); 2].map(|()| Home::alone(&["--etcd", "127.0.0.1:0"]));
    let [one, other] = homes.each_ref().map(|home| served_at(&node_dir(home, "n1")));
    let mirror = |source: &str, destination: &str| run_script("make-mirror.sh", &[source, destination], &[]);
    mirror(&one, &other);
    if !has_program("etcd") {
        return;
    }
    let (mut etcd, address) = etcd(&homes[0].0.path().join("etcd"), &free_address());
    mirror(&address, &other);
    mirror(&other, &address);
    etcd.kill().expect("it runs until now");
    etcd.wait().expect("it has ended");
}

/// Starts etcd with a data directory, and returns its address. It is killed with the nodes, also when the test fails.
pub fn etcd(directory: &Path, peers: &str) -> (Child, String) {
    let (address, peers) = (free_address(), format!("http://{peers}"));
    let (url, cluster) = (format!("http://{address}"), format!("default={peers}"));
    let mut etcd = Command::new("etcd");
    etcd.arg("--data-dir").arg(directory);
    etcd.args(["--listen-client-urls", &url, "--advertise-client-urls", &url]);
    etcd.args(["--listen-peer-urls", &peers, "--initial-advertise-peer-urls", &peers, "--initial-cluster", &cluster]);
    etcd.args(["--heartbeat-interval", "10", "--election-timeout", "100"]);
    let etcd = etcd.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it runs");
    wait_until("etcd serves", || TcpStream::connect(&address).is_ok());
    (etcd, address)
}

/// While a node catches up, clients that know several endpoints use another one.
#[test]
#[ignore = "thorough"]
fn a_node_that_starts_takes_no_client_before_it_has_caught_up() {
    let home = Home::up(&["--etcd", "127.0.0.1:0"]);
    let endpoint = served_at(&node_dir(&home, "n1"));
    home.ok(&["cluster", "stop"]);
    // Alone it has no leader, so the command does not succeed.
    let _ = home.run(&["cluster", "start", "n1", "--timeout", "1s"]);
    wait_until("n1 listens", || TcpStream::connect(&endpoint).is_ok());
    let asked = std::thread::spawn(move || page(&endpoint, "GET /health HTTP/1.1\r\nHost: localhost"));
    home.ok(&["cluster", "start", "n2"]);
    let health = asked.join().expect("it answers");
    assert!(health.ends_with(r#"{"health":"true"}"#), "{health}");
}

/// The file was written by etcd 3.4 (`tests/formats/etcd-3.4/make.sh`).
#[test]
#[ignore = "thorough"]
fn a_cluster_begins_with_a_backup_of_etcd_and_its_history() {
    let backup = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/formats/etcd-3.4/snapshot.db");
    let home = Home::alone(&["--etcd", "127.0.0.1:0", "--restore", backup.to_str().expect("it is UTF-8")]);
    let endpoint = served_at(&node_dir(&home, "n1"));
    let shown = home.ok(&["scan", "-o", "json"]).stdout;
    let of_one = |line: &str| {
        let item: Value = serde_json::from_str(line).expect("JSON");
        let number = |name: &str| item[name].as_u64().expect("a number");
        (item["key"].as_str().expect("text").to_owned(), number("revision"), number("version"))
    };
    let items: Vec<(String, u64, u64)> = shown.lines().map(of_one).collect();
    let expected = [("a", 6, 1), ("colour", 7, 3), ("long", 8, 1), ("services/web", 5, 1)];
    assert_eq!(items, expected.map(|(key, revision, version)| (key.to_owned(), revision, version)));
    let before = home.ok(&["get", "colour", "--at", "6"]).stdout;
    assert_eq!(before, "blue\n", "the state before the last changes");
    let refused = home.run(&["get", "colour", "--at", "10"]);
    assert!(refused.exit != 0 && refused.stderr.contains("E0516"), "etcd may have assigned it since: {refused:?}");
    if has_program("etcdctl") {
        let deleted = etcdctl(&endpoint, &["get", "--rev", "6", "--print-value-only", "gone"]);
        assert_eq!(deleted.stdout, "", "it was deleted then");
    }
}

/// Attack: a program without a certificate, with one of another cluster, or with a revoked one at a node's etcd
/// port.
#[test]
#[ignore = "thorough"]
fn clients_over_tls_may_do_what_their_certificates_say_until_they_are_revoked() {
    if !has_program("etcdctl") {
        return;
    }
    let home = Home::up(&[&["--etcd", "https://127.0.0.1:0"], STEADY_LEADER].concat());
    let status = home.json(&["status"]);
    let members = status["members"].as_array().expect("a list");
    let endpoints: Vec<&str> = members.iter().map(|member| member["etcd"].as_str().expect("it serves")).collect();
    let endpoint = endpoints[0].to_owned();
    assert!(endpoint.starts_with("https://127.0.0.1:"), "{endpoint}");
    let folder = |name: &str| home.0.path().join(name).display().to_string();
    let issue = |role: &str| home.ok(&["cert", "issue", "--role", role, "--name", role, "--out", &folder(role)]);
    let files = |role: &str| ["ca.pem", "cert.pem", "key.pem"].map(|file| format!("{}/{file}", folder(role)));
    let etcdctl = |endpoint: &str, role: &str, words: &[&str]| {
        let [ca, cert, key] = files(role);
        self::etcdctl(endpoint, &[&["--cacert", &ca, "--cert", &cert, "--key", &key], words].concat())
    };
    let told = issue("client").stderr;
    let [ca, cert, key] = files("client");
    let line = format!("etcdctl --endpoints {} --cacert {ca} --cert {cert} --key {key} get KEY", endpoints.join(","));
    assert!(told.contains(&line), "{told}");
    issue("reader");
    assert_eq!(etcdctl(&endpoint, "client", &["put", "colour", "green"]).stdout, "OK\n");
    let by_name = endpoint.replace("127.0.0.1", "localhost");
    assert_eq!(etcdctl(&by_name, "reader", &["get", "--print-value-only", "colour"]).stdout, "green\n");
    let refused = etcdctl(&endpoint, "reader", &["put", "colour", "blue"]);
    assert!(refused.exit != 0 && refused.stderr.contains("etcdserver: permission denied"), "{refused:?}");

    issue("admin");
    let all = endpoints.join(",");
    let refused = etcdctl(&all, "client", &["move-leader", "1"]);
    assert!(refused.exit != 0 && refused.stderr.contains("etcdserver: permission denied"), "{refused:?}");
    let admin = files("admin");
    let named: Vec<_> =
        ["ETCDCTL_CACERT", "ETCDCTL_CERT", "ETCDCTL_KEY"].into_iter().zip(admin.iter().map(|file| &**file)).collect();
    run_script("move-leader.sh", &[&all], &named);
    assert_called("move-leader.sh", &["n1", "n2", "n3"].map(|node| home.ok(&["metrics", node]).stdout).concat());

    let nodes = endpoints.join(",").replace("https://", "");
    let witness = format!("etcds://{nodes}/pair/witness?ca={ca}&cert={cert}&key={key}");
    let doctor = home.run(&["doctor", "-o", "json", "--witness", &witness]);
    let report: serde_json::Value = serde_json::from_str(&doctor.stdout).expect("JSON");
    let found = |check| report["findings"].as_array().expect("a list").iter().find(|one| one["check"] == check);
    assert_eq!(found("etcd API").expect("it looks at the port")["state"], "good", "{doctor:?}");
    let tested = found("witness").expect("it tests the store")["found"].as_str().expect("a text");
    assert!(tested.starts_with("one of 4 writers won in each of "), "{tested}");
    assert_eq!(etcdctl(&endpoint, "client", &["get", "--keys-only", "--prefix", "pair"]).stdout, "", "nothing is left");

    if has_program("curl") {
        let shown = |with: &[&str]| {
            let url = format!("{endpoint}/version");
            let words = [&["-sS", "--cacert", &ca, "-w", "%{certs}", "-o", "/dev/null"], with, &[&url]].concat();
            Ran::from(Command::new("curl").args(words).output().expect("it runs"))
        };
        assert_ne!(shown(&[]).exit, 0, "a certificate is wanted");
        let old = shown(&["--cert", &cert, "--key", &key, "--tls-max", "1.2"]);
        assert_eq!(old.exit, 0, "some clients offer nothing newer: {old:?}");
        let first = shown(&["--cert", &cert, "--key", &key]);
        assert!(first.exit == 0 && first.stdout.contains("BEGIN CERTIFICATE"), "{first:?}");
        home.ok(&["cert", "rotate", "n1"]);
        wait_until("the new certificate is shown", || shown(&["--cert", &cert, "--key", &key]).stdout != first.stdout);
    }
    home.ok(&["cert", "revoke", "client"]);
    wait_until("this node knows that it is revoked", || {
        etcdctl(&endpoint, "client", &["get", "colour"]).stderr.contains("etcdserver: permission denied")
    });
    assert_eq!(etcdctl(&endpoint, "reader", &["get", "--print-value-only", "colour"]).stdout, "green\n");
}

/// The holder cannot renew its lease any more, so the next client gets the lock.
#[test]
#[ignore = "thorough"]
fn a_lock_passes_on_when_the_node_of_its_holder_dies() {
    if !has_program("etcdctl") {
        return;
    }
    let home = Home::up(&[]);
    let nodes = ["n1", "n2", "n3"];
    let endpoints = serve(&home, &nodes);
    let leader = home.ok(&["leader"]).stdout.trim().to_owned();
    // The leader dies as well, so the lease has to outlive an election.
    let dying = nodes.iter().position(|node| *node == leader).expect("it is one of them");
    let survivor = &endpoints[(dying + 1) % nodes.len()];
    let lock = |mut etcdctl: Command, endpoint: &str, command: &[&str]| {
        etcdctl.env("ETCDCTL_API", "3").args(["--endpoints", endpoint, "lock", "--ttl", "8", "name"]).args(command);
        etcdctl.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("it runs")
    };
    let waiting = || etcdctl(survivor, &["get", "--prefix", "--keys-only", "name/"]).stdout.matches("name/").count();
    let mut holder = lock(Command::new("etcdctl"), &endpoints[dying], &[]);
    wait_until("the first one has the lock", || waiting() == 1);
    let mut bounded = Command::new("timeout");
    bounded.arg(TIMEOUT.as_secs().to_string()).arg("etcdctl");
    let next = lock(bounded, survivor, &["--", "echo", "mine"]);
    wait_until("the next one waits for it", || waiting() == 2);
    home.ok(&["cluster", "kill", &leader]);
    let next = Ran::from(next.wait_with_output().expect("it ends"));
    assert_eq!((next.exit, next.stdout.as_str()), (0, "mine\n"));
    // The holder may have noticed and ended already.
    let _ = holder.kill();
    holder.wait().expect("it has ended");
}

#[test]
fn a_node_remembers_its_etcd_port_until_the_user_switches_it_off() {
    let home = Home::alone(&[]);
    home.ok(&["cluster", "stop"]);
    let dir = node_dir(&home, "n1");
    let path = dir.to_str().expect("it is UTF-8");
    let run = |options: &[&str]| {
        let words = [&["node", "--data-dir", path], options].concat();
        raftctl(home.0.path(), &words).stderr(Stdio::null()).spawn().expect("the binary runs")
    };
    let refused = home.run(&["node", "--data-dir", path, "--etcd", "http://0.0.0.0:2379"]);
    assert!(refused.exit == 2 && refused.stderr.contains("--etcd https://0.0.0.0:2379"), "{refused:?}");

    let mut node = run(&["--etcd", "127.0.0.1:0"]);
    let address = served_at(&dir);
    let version = page(&address, "GET /version HTTP/1.1\r\nHost: localhost");
    assert!(version.ends_with(r#"{"etcdserver":"3.6.8","etcdcluster":"3.6.0","storage":"3.6.0"}"#), "{version}");
    wait_until("the node is healthy", || {
        page(&address, "GET /health HTTP/1.1\r\nHost: localhost").ends_with(r#"{"health":"true"}"#)
    });
    let refused = page(&address, "POST /v3/cluster/member/add HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0");
    assert!(refused.starts_with("HTTP/1.1 501 ") && refused.contains("raftctl token create"), "{refused}");
    let led_here = page(&address, "GET /metrics HTTP/1.1\r\nHost: evil.example");
    assert!(led_here.starts_with("HTTP/1.1 403 ") && led_here.contains("--etcd-name evil.example"), "{led_here}");
    home.ok(&["cluster", "stop"]);
    assert!(node.wait().expect("it ends").success());

    let mut node = run(&["--etcd-name", "etcd.example"]);
    wait_until("the port is the same", || TcpStream::connect(&address).is_ok());
    wait_until("the node has one more name", || {
        page(&address, "GET /metrics HTTP/1.1\r\nHost: etcd.example").starts_with("HTTP/1.1 200 ")
    });
    home.ok(&["cluster", "stop"]);
    assert!(node.wait().expect("it ends").success());
    let identity = Identity::load(&layout::identity_dir(&dir)).expect("the node has one");
    assert_eq!(identity.facts().hosts, ["127.0.0.1", "etcd.example", "localhost"]);
    assert_eq!(layout::other_hosts(&dir).expect("it can be read"), ["etcd.example"], "the next one has it, too");

    let mut node = run(&["--etcd", "off"]);
    home.ok(&["status", "--wait", "writable"]);
    assert!(TcpStream::connect(&address).is_err() && NodeFile::read(&dir).expect("it is there").etcd.is_none());
    home.ok(&["cluster", "stop"]);
    assert!(node.wait().expect("it ends").success());

    // An address of another machine, which the node cannot use.
    let file = NodeFile::read(&dir).expect("it is there");
    NodeFile { etcd: "192.0.2.1:0".parse().ok(), ..file }.write(&dir).expect("it can be written");
    home.ok(&["cluster", "start"]);
    let status = home.ok(&["status"]).stdout;
    assert!(status.contains("E0621"), "{status}");

    home.ok(&["cluster", "stop"]);
    let other = std::net::TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let taken = other.local_addr().expect("it has an address").to_string();
    NodeFile { etcd: taken.parse().ok(), ..NodeFile::read(&dir).expect("it is there") }.write(&dir).expect("written");
    let up = home.ok(&["cluster", "up", "-d"]).stderr;
    assert!(up.contains("warning:") && !up.contains("etcd endpoints"), "{up}");
}

/// A program with many leases and watches sends this after a pause in which its calls have timed out.
/// Reported for lightwalletd: https://github.com/zcash/lightwalletd/issues/593
/// Reported for TypeDB: https://github.com/typedb/typedb/pull/7785
#[test]
#[ignore = "thorough"]
fn a_connection_takes_thousands_of_messages_at_once() {
    const GIVEN_UP: u32 = 5_000;
    const RENEWALS: u32 = 10_000;
    const WATCHES: u32 = 5_000;
    let home = Home::alone(&["--etcd", "127.0.0.1:0"]);
    let endpoint = served_at(&node_dir(&home, "n1"));
    let stream = connect(&endpoint);
    let given_up = (0..GIVEN_UP).flat_map(|number| {
        let id = 2 * number + 1;
        [call(RANGE, "localhost", id), frame(4, 3, 0, id, &8_u32.to_be_bytes())].concat()
    });
    let (leases, watches) = (2 * GIVEN_UP + 1, 2 * GIVEN_UP + 3);
    let renewals = (0..RENEWALS).flat_map(|_| message(leases, &[8, 100]));
    let asked = (0..WATCHES).flat_map(|_| message(watches, &[10, 3, 10, 1, b'k']));
    let sent: Vec<u8> = given_up
        .chain(call("/etcdserverpb.Lease/LeaseKeepAlive", "localhost", leases))
        .chain(renewals)
        .chain(call("/etcdserverpb.Watch/Watch", "localhost", watches))
        .chain(asked)
        .collect();
    let mut answers = BufReader::new(stream.try_clone().expect("there is a descriptor"));
    std::thread::scope(|scope| {
        let (send, unsent) = std::sync::mpsc::channel();
        send.send(sent).expect("it is received");
        scope.spawn(|| unsent.into_iter().for_each(|bytes| (&stream).write_all(&bytes).expect("it is taken")));
        let (mut renewed, mut watching) = (0, 0);
        while (renewed, watching) != (RENEWALS, WATCHES) {
            let (head, payload) = next_frame_or_goaway(&mut answers);
            match head {
                (7, ..) => panic!("the connection is refused: {}", String::from_utf8_lossy(&payload)),
                // On a busy machine, the answers take longer than the node waits for the reply to its ping.
                (6, 0, _) => send.send(frame(8, 6, 1, 0, &payload)).expect("it is received"),
                (0, _, id) if id == leases => renewed += 1,
                (0, _, id) if id == watches => watching += 1,
                (kind @ (1 | 3), flags, id) if id >= leases => assert!(kind == 1 && flags & 1 == 0, "stream {id} ends"),
                _ => {}
            }
        }
    });
}

/// Reported for tsoracle: https://github.com/prisma-risk/tsoracle/pull/417
/// Reported for d-engine: https://github.com/deventlab/d-engine/issues/278
#[test]
#[ignore = "thorough"]
fn without_a_leader_streams_that_need_one_end_and_reads_wait() {
    let home = Home::up(&["--etcd", "127.0.0.1:0"]);
    let endpoint = served_at(&node_dir(&home, "n1"));
    home.ok(&["submit", "put", "colour", "green"]);
    let mut stream = connect(&endpoint);
    let renewal = [call("/etcdserverpb.Lease/LeaseKeepAlive", "localhost", 1), message(1, &[8, 100])].concat();
    stream.write_all(&renewal).expect("it is taken");
    while next_frame(&mut stream).0 != 0 {}
    home.ok(&["cluster", "pause", "n2", "n3"]);
    while next_frame_or_goaway(&mut stream).0.0 != 7 {}
    while !matches!(next_frame_or_goaway(&mut stream).0, (1, flags, 1) if flags & 1 == 1) {}
    // The node has reported that it has no leader.
    let mut reader = TcpStream::connect(&endpoint).expect("it listens");
    reader.set_read_timeout(Some(TIMEOUT)).expect("there is a time");
    let request = b"GET /kv/colour HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    reader.write_all(request).expect("it is taken");
    home.ok(&["cluster", "resume", "n2", "n3"]);
    let mut answer = String::new();
    reader.read_to_string(&mut answer).expect("it is text");
    assert!(answer.starts_with("HTTP/1.1 200 ") && answer.ends_with("green"), "{answer}");
}

/// etcd's Go client asks each request at another node, so the second read of a software transaction is at a revision
/// that another node has named.
#[test]
#[ignore = "thorough"]
fn a_node_that_is_behind_waits_for_the_revision_that_a_read_names() {
    let home = Home::up(&["--etcd", "127.0.0.1:0"]);
    let leader = home.ok(&["leader"]).stdout.trim().to_owned();
    let follower = ["n1", "n2", "n3"].into_iter().find(|node| *node != leader).expect("the others follow");
    let [leader, behind] = [leader.as_str(), follower].map(|node| served_at(&node_dir(&home, node)));
    let post = |endpoint: &str, path: &str, body: &str| {
        let head = format!("POST /v3/kv/{path} HTTP/1.1\r\nHost: localhost\r\nConnection: close");
        let answer = said(endpoint, format!("{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len()).as_bytes());
        let answer = String::from_utf8(answer).expect("it is text");
        let (_, json) = answer.split_once("\r\n\r\n").expect("the answer has a head");
        serde_json::from_str::<Value>(json).unwrap_or_else(|_| panic!("{answer}"))
    };
    home.ok(&["cluster", "isolate", follower]);
    // The key is `k`, and the value `v`.
    let written = post(&leader, "put", r#"{"key": "aw==", "value": "dg=="}"#);
    let revision = written["header"]["revision"].as_str().expect("a revision");
    let read = format!(r#"{{"key": "aw==", "revision": "{revision}", "serializable": true}}"#);
    std::thread::scope(|scope| {
        let reading = scope.spawn(|| post(&behind, "range", &read));
        home.ok(&["cluster", "heal"]);
        let found = reading.join().expect("it answers");
        assert_eq!(found["kvs"][0]["value"], "dg==", "{found}");
    });
}

/// Such a node still reaches the leader as a client, but would not learn of a revocation.
#[test]
#[ignore = "thorough"]
fn a_node_that_is_cut_off_passes_on_no_writes() {
    let home = Home::up(&["--etcd", "127.0.0.1:0"]);
    let leader = home.ok(&["leader"]).stdout.trim().to_owned();
    let follower = ["n1", "n2", "n3"].into_iter().find(|node| *node != leader).expect("the others follow");
    let endpoint = served_at(&node_dir(&home, follower));
    let put = format!(r#"curl -sf -m 2 {endpoint}/v3/kv/put -d '{{"key": "aw=="}}'"#);
    home.ok(&["cluster", "isolate", follower]);
    wait_until("the node stops writing", || home.follow(&put).exit != 0);
    assert_ne!(home.follow(&put).exit, 0);
    home.ok(&["cluster", "heal"]);
    wait_until("the node writes again", || home.follow(&put).exit == 0);

    // A new leader sends it heartbeats, but no further entries until it answers.
    home.ok(&["cluster", "isolate", follower, "--one-way"]);
    let third = ["n1", "n2", "n3"].into_iter().find(|node| *node != leader && *node != follower).unwrap();
    home.ok(&["leader", "transfer", "--to", third, "--timeout", "60s"]);
    wait_until("the node stops writing although it hears the leader", || home.follow(&put).exit != 0);
    assert_ne!(home.follow(&put).exit, 0);
}

#[test]
#[ignore = "thorough"]
fn garbage_at_the_port_harms_nobody_else() {
    let home = Home::alone(&[]);
    let endpoint = serve(&home, &["n1"]).remove(0);
    let settings = frame(0, 4, 0, 0, &[]);
    let headers = |stream: u32| call(RANGE, "localhost", stream);
    let resets: Vec<u8> = (0..5_000_u32)
        .flat_map(|number| [headers(2 * number + 1), frame(4, 3, 0, 2 * number + 1, &8_u32.to_be_bytes())].concat())
        .collect();
    let endless = [&b"GET / HTTP/1.1\r\nX: "[..], &vec![b'x'; 100_000]].concat();
    let with = |rest: &[u8]| [PREFACE, &settings, rest].concat();
    let broken: Vec<Vec<u8>> = vec![
        b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03".to_vec(),
        vec![0xff; 65_536],
        endless,
        PREFACE[..17].to_vec(),
        with(&frame(0xff_ffff, 0, 0, 1, &[0; 100])),
        with(&headers(1)),
        // Messages whose real length is longer or shorter than the announced one, and one that is far too long.
        with(&[headers(1), frame(6, 0, 1, 1, &[0, 0, 0, 0, 0, 9])].concat()),
        with(&[headers(1), frame(5, 0, 1, 1, &[0, 0xff, 0xff, 0xff, 0xff])].concat()),
        with(&[headers(1), frame(7, 0, 1, 1, &[0, 0, 0, 0, 2, 0xff, 0xff])].concat()),
        with(&resets),
    ];
    assert!(!home.ok(&["status"]).stdout.contains("E0622"));
    // Version 3.5.0 of etcd's Go client sends this authority.
    let mut stream = connect(&endpoint);
    let range = frame(8, 0, 1, 1, b"\0\0\0\0\x03\x0a\x01k");
    stream.write_all(&[call(RANGE, "#initially=[http://127.0.0.1:1]", 1), range].concat()).expect("it is taken");
    let mut kinds = std::iter::repeat_with(|| next_frame(&mut stream).0);
    assert_eq!(kinds.find(|kind| [0, 3].contains(kind)), Some(0), "it gets data, and no reset");
    // A request without a path cannot be repaired; its client gets an error, and ends.
    let mut stream = TcpStream::connect(&endpoint).expect("it listens");
    stream.set_read_timeout(Some(TIMEOUT)).expect("there is a time");
    stream.write_all(&with(&call("", "localhost", 1))).expect("it is taken");
    let mut answer = Vec::new();
    let reset = frame(4, 3, 0, 1, &1_u32.to_be_bytes());
    while !answer.windows(reset.len()).any(|part| part == reset) {
        let mut byte = [0];
        stream.read_exact(&mut byte).expect("it is refused");
        answer.extend(byte);
    }
    drop(stream);
    wait_until("its user is told", || home.ok(&["status"]).stdout.contains("E0622"));
    for (number, bytes) in broken.iter().enumerate() {
        let mut stream = TcpStream::connect(&endpoint).expect("it listens");
        // The node may have refused and closed the connection already.
        let _ = stream.write_all(bytes);
        let _ = stream.shutdown(Shutdown::Write);
        let _ = stream.read_to_end(&mut Vec::new());
        assert_eq!(home.ok(&["submit", "put", "k", &number.to_string()]).exit, 0);
    }
    // Many silent clients.
    let silent: Vec<TcpStream> = (0..300).filter_map(|_| TcpStream::connect(&endpoint).ok()).collect();
    assert_eq!(home.ok(&["get", "k"]).stdout, format!("{}\n", broken.len() - 1));
    drop(silent);
    wait_until("the port answers again", || {
        page(&endpoint, "GET /health HTTP/1.1\r\nHost: localhost").ends_with(r#"{"health":"true"}"#)
    });
}
