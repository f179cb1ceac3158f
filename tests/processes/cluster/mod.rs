//! Local clusters as real processes: what `cluster up` starts, stores, refuses, and stops.
//!
//! Every wait is for something observed (an exit, a healthy status, a count of running nodes), bounded so that a hang
//! fails instead of hanging. Each test has a home of its own, and takes its nodes down however it ends.

use std::io::{Read as _, Write as _};
use std::net::{TcpStream, UdpSocket};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Output, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::channel;
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::Signal;
use serde_json::Value;

use crate::common::{STEADY_LEADER, TIMEOUT, end_nodes, free_address, wait_for, wait_until};

mod addresses;
mod applying;
mod client_faults;
mod commands;
mod daily;
mod directories;
mod faults;
mod files;
mod forming;
mod guessed_files;
mod members;
mod parallel;
mod restarts;
mod settings;
mod slow;
mod stop_permit;

/// Time after which a node that has not stopped is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

#[test]
fn nodes_inherit_no_open_files_from_the_command_that_starts_them() {
    let home = Home::new();
    let script = format!("exec 7>&1 12>&1; exec {} cluster up -d --nodes 1 >/dev/null 2>&1", binary());
    let mut command = home.prepare("/bin/bash");
    command.args(["-c", &script]).stdout(Stdio::piped());
    let (done, wait) = channel();
    thread::spawn(move || done.send(command.output()));
    // `output` returns once no process holds the pipe any more; a node that held it would keep it open.
    let output = wait.recv_timeout(TIMEOUT).expect("no node holds the caller's pipe").expect("bash runs");
    assert_eq!(output.status.code(), Some(0));
    assert_eq!(home.running(), 1, "the node itself goes on");
}

/// Reported for BeaconKit: https://github.com/berachain/beacon-kit/issues/2561
/// Reported for rest-server: https://github.com/restic/rest-server/issues/80
#[test]
fn a_node_reopens_its_log_when_that_is_rotated() {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "1"]);
    let (node, log) = (home.pid("n1"), home.node("n1").join("node.log"));
    std::fs::rename(&log, log.with_extension("old")).expect("the node has a log");
    home.ok(&["cluster", "kill", "n1", "--signal", "HUP"]);
    wait_until("there is a new log", || std::fs::read_to_string(&log).is_ok_and(|text| text.contains("SIGHUP")));
    home.ok(&["submit", "put", "colour", "green"]);
    assert_eq!(home.pid("n1"), node, "it is the same process");
}

/// Silent clients open more connections than the process may have.
/// Reported for etcd: https://github.com/etcd-io/etcd/issues/2928
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs /proc")]
fn idle_clients_leave_a_node_the_descriptors_that_it_needs() {
    const LIMIT: usize = 128;
    let home = Home::new();
    let script = format!("ulimit -n {LIMIT}; exec {} cluster up -d --nodes 1 --etcd 127.0.0.1:0", binary());
    let up = home.prepare("/bin/bash").args(["-c", &script]).output().expect("bash runs");
    assert_eq!(up.status.code(), Some(0), "{}", text(&up.stderr));
    let served = home.status()["members"][0]["etcd"].as_str().expect("it serves").to_owned();
    let connect = || {
        let stream = TcpStream::connect(&served).expect("the port listens");
        stream.set_read_timeout(Some(TIMEOUT)).expect("it is not zero");
        stream
    };
    let mut clients: Vec<TcpStream> = (0..LIMIT).map(|_| connect()).collect();
    let last = clients.last_mut().expect("there are some");
    assert!(last.read(&mut [0]).is_ok_and(|bytes| bytes == 0), "the newest is refused");
    let descriptors = format!("/proc/{}/fd", home.pid("n1").as_raw_nonzero());
    assert!(std::fs::read_dir(descriptors).expect("it runs").count() < LIMIT - 32, "some are left");
    let problems = home.status()["problems"].to_string();
    assert!(problems.contains("E0623"), "{problems}");
    drop(clients);
    wait_until("it serves others", || !home.status()["problems"].to_string().contains("E0623"));
}

#[test]
#[ignore = "thorough"]
fn a_cluster_starts_again_on_its_ports_and_only_with_its_own_file() {
    let home = Home::new();
    let file = home.file("three.yaml", "cluster: demo\nnodes: 3\n");
    home.ok(&["cluster", "up", "-d", &file]);
    let listens = home.listens();
    assert!(listens.len() == 3 && listens.iter().all(|listen| !listen.ends_with(":0")), "{listens:?}");
    home.ok(&["submit", "put", "colour", "green"]);
    home.ok(&["cluster", "down"]);
    assert_eq!(home.running(), 0);

    home.ok(&["cluster", "up", "-d", &file]);
    assert_eq!(home.listens(), listens);
    assert_eq!(text(&home.ok(&["get", "colour"]).stdout), "green\n");
    home.ok(&["cluster", "kill", "n2"]);
    assert_eq!(home.running(), 2);
    let again = home.ok(&["cluster", "up", &file]);
    assert!(text(&again.stderr).contains("n1 n3: already running") && text(&again.stderr).contains("n2: started"));
    assert_eq!(home.running(), 3);

    let moved = home.file("moved.yaml", "cluster: demo\nnodes: 3\n");
    let refused = home.fails(&["cluster", "up", "-d", &moved], 2);
    assert!(refused.contains("three.yaml") && refused.contains("moved.yaml"), "both paths are named: {refused}");
    home.file("three.yaml", "cluster: demo\nnodes: 3\nraft:\n  election_timeout: 2s\n");
    let changed = home.ok(&["cluster", "up", "-d", &file]);
    assert!(text(&changed.stderr).contains("raft.election_timeout"), "{changed:?}");
    home.ok(&["cluster", "down", "--purge", "--yes"]);
    assert!(!home.cluster("demo").exists());
}

#[test]
fn each_one_shot_write_is_one_entry_of_a_session_of_its_own_and_a_pipe_has_one_session() {
    // R107: opening a session costs no entry.
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "1"]);
    home.ok(&["submit", "incr", "counter"]);
    home.ok(&["submit", "incr", "counter"]);
    let mut pipe = home.prepare(binary());
    let mut pipe = pipe.arg("pipe").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("pipe starts");
    let input = pipe.stdin.as_mut().expect("stdin is piped");
    for line in [r#"{"op":"hello"}"#, r#"{"id":1,"op":"incr","key":"counter"}"#, r#"{"id":2,"op":"delete","key":"k"}"#]
    {
        writeln!(input, "{line}").expect("pipe takes requests");
    }
    let told = text(&pipe.wait_with_output().expect("pipe ends with its input").stdout);
    let hello: Value = serde_json::from_str(told.lines().next().expect("hello is answered")).expect("answers are JSON");

    let listed = home.ok(&["log", "show", "n1", "--kind", "command", "-o", "json"]);
    let entries: Vec<Value> =
        text(&listed.stdout).lines().map(|line| serde_json::from_str(line).expect("entries are JSON")).collect();
    let sessions: Vec<&Value> = entries.iter().map(|entry| &entry["session"]).collect();
    let serials: Vec<u64> = entries.iter().filter_map(|entry| entry["serial"].as_u64()).collect();
    assert_eq!((entries.len(), serials), (4, vec![1, 1, 1, 2]));
    assert!(sessions.iter().all(|session| session.as_str().is_some_and(|session| session.len() == 32)));
    assert!(sessions[0] != sessions[1] && sessions[1] != sessions[2]);
    assert_eq!([sessions[2], sessions[3]], [&hello["session"]; 2]);
    let name = sessions[1].as_str().expect("it was just looked at");
    let one = home.ok(&["log", "show", "n1", "--session", &name[..12], "-o", "json"]);
    assert_eq!(text(&one.stdout).lines().count(), 1);
}

#[test]
#[ignore = "thorough"]
fn nodes_end_with_a_foreground_supervisor_however_it_ends() {
    let home = Home::new();
    let mut killed = home.foreground(&[]);
    killed.kill().expect("the supervisor is ours");
    killed.wait().expect("it has ended");
    home.wait_for_running(0);

    let mut terminated = home.foreground(&[]);
    signal(&terminated, Signal::TERM);
    assert_eq!(wait(&mut terminated).code(), Some(0), "SIGTERM is an orderly end");
    assert_eq!(home.running(), 0);

    let mut taken_down = home.foreground(&[]);
    home.ok(&["cluster", "kill", "n1"]);
    home.wait_for_running(2);
    // `cluster start` asks the supervisor, which runs in the foreground, to start n1. So n1 ends with it.
    home.ok(&["cluster", "start", "n1"]);
    assert_eq!(home.running(), 3);
    home.ok(&["cluster", "down"]);
    assert_eq!(wait(&mut taken_down).code(), Some(0), "`down` from elsewhere is an orderly end");
    assert_eq!(home.running(), 0);

    let mut suspended = home.foreground(&[]);
    signal(&suspended, Signal::STOP);
    home.ok(&["cluster", "down"]);
    assert_eq!(wait(&mut suspended).code(), Some(0), "it continues to handle the signal");
}

#[test]
#[ignore = "thorough"]
fn a_foreground_start_applies_an_edited_file_and_reports_the_new_addresses() {
    let home = Home::new();
    let file = home.file("demo.yaml", "cluster: demo\nnodes: [{name: n1}, {name: n2}, {name: n3}]\n");
    home.ok(&["cluster", "up", "-d", &file]);
    home.ok(&["cluster", "down"]);
    let etcd = free_address();
    home.file("demo.yaml", &format!("cluster: demo\nnodes: [{{name: n1, etcd: '{etcd}'}}, {{name: n2}}]\n"));

    let mut command = home.prepare(binary());
    command.args(["cluster", "up", &file, "--yes", "--purge", "-o", "json", "-v"]);
    let mut supervisor = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("raftctl runs");
    wait_until("n3 is removed", || !home.node("n3").exists());
    home.ok(&["cluster", "down"]);
    assert_eq!(wait(&mut supervisor).code(), Some(0));
    let output = supervisor.wait_with_output().expect("it has ended");
    let started: Value = serde_json::from_str(text(&output.stdout).lines().next().expect("a line")).expect("JSON");
    assert!(started["nodes"][0]["etcd"].as_str().is_some_and(|url| url.ends_with(&etcd)), "{started}");
    assert!(!text(&output.stderr).contains("did not start"), "{}", text(&output.stderr));
}

#[test]
fn a_cluster_with_a_node_that_this_user_cannot_read_is_neither_stopped_nor_deleted() {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "1"]);
    let (node, kept) = (home.node("n1"), home.cluster("demo").join("kept"));
    std::fs::rename(&node, &kept).expect("the home can be written");
    // A link to itself cannot be read by root either.
    std::os::unix::fs::symlink(&node, &node).expect("the home can be written");
    for words in
        [&["cluster", "down"][..], &["cluster", "down", "--purge", "--yes"], &["cluster", "up", "--fresh", "--yes"]]
    {
        let refused = home.fails(words, 1);
        assert!(refused.contains("cannot tell whether n1 is running"), "{words:?}: {refused}");
    }
    assert!(home.cluster("demo").join("client").exists(), "the identity of the admin is still there");
    std::fs::remove_file(&node).expect("it is a link");
    std::fs::rename(&kept, &node).expect("the home can be written");
    home.ok(&["submit", "put", "colour", "green"]);
}

#[test]
#[ignore = "thorough"]
fn one_interrupt_stops_the_nodes_and_a_second_one_kills_them() {
    let home = Home::new();
    let mut once = home.foreground(&[]);
    signal(&once, Signal::INT);
    assert_eq!(wait(&mut once).code(), Some(0), "Ctrl-C is an orderly end");
    assert_eq!(home.running(), 0);
    assert!(home.log("n1").contains("stopping: SIGTERM received"), "the nodes were told, not killed");

    // n2 gets SIGSTOP again and again, so it cannot stop when it is asked to.
    let mut twice = home.foreground(&[]);
    let told = home.log("n1").matches("stopping: SIGTERM").count();
    let deaf = home.pid("n2");
    let ended = AtomicBool::new(false);
    thread::scope(|scope| {
        scope.spawn(|| {
            while !ended.load(Ordering::Relaxed) && rustix::process::kill_process(deaf, Signal::STOP).is_ok() {
                thread::yield_now();
            }
        });
        signal(&twice, Signal::INT);
        wait_until("n1 is told to stop", || home.log("n1").matches("stopping: SIGTERM").count() > told);
        let began = Instant::now();
        signal(&twice, Signal::INT);
        let status = wait(&mut twice);
        ended.store(true, Ordering::Relaxed);
        assert_eq!(status.code(), Some(0));
        assert!(began.elapsed() < STOP_TIMEOUT, "it did not wait for the deaf node");
    });
    assert_eq!(home.running(), 0);
}

#[test]
#[ignore = "thorough"]
fn a_supervisor_revives_nodes_only_when_asked_to() {
    let home = Home::new();
    let mut supervisor = home.foreground(&["--restart-nodes"]);
    let before = home.pid("n1");
    home.ok(&["cluster", "kill", "n1"]);
    wait_until("n1 runs as another process", || home.running() == 3 && home.pid("n1") != before);
    signal(&supervisor, Signal::INT);
    assert_eq!(wait(&mut supervisor).code(), Some(0));
    assert_eq!(home.running(), 0);
}

#[test]
fn a_port_taken_later_by_a_stranger_is_named_and_costs_no_data() {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "3"]);
    home.ok(&["submit", "put", "colour", "green"]);
    let listen = home.listens()[1].clone();
    home.ok(&["cluster", "stop", "n2"]);
    // Another test may use the port for a moment, because the system assigns it to any program.
    let stranger = wait_for("the port is free", || UdpSocket::bind(&listen).ok());
    let refused = home.fails(&["cluster", "start", "n2"], 1);
    assert!(refused.contains(&listen) && refused.contains("n2"), "port and node are named: {refused}");
    drop(stranger);
    home.ok(&["cluster", "start", "n2"]);
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    assert_eq!(text(&home.ok(&["get", "colour"]).stdout), "green\n");
}

#[test]
#[ignore = "thorough"]
fn a_paused_node_is_shown_as_paused_and_comes_back() {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "3"]);
    home.ok(&["cluster", "pause", "leader"]);
    let faults = |home: &Home| {
        let status = home.ok(&["cluster", "status", "-o", "json"]);
        let status: Value = serde_json::from_slice(&status.stdout).expect("JSON");
        let members = status["members"].as_array().expect("a list").clone();
        members.iter().filter(|member| member["fault"] == "paused").count()
    };
    assert_eq!(faults(&home), 1);
    home.ok(&["status", "--wait", "writable", "--timeout", "180s"]);
    let resumed = home.ok(&["cluster", "resume"]);
    assert_eq!(text(&resumed.stderr).matches("resumed").count(), 1, "only what was paused is resumed");
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    assert_eq!(faults(&home), 0);
    home.ok(&["cluster", "pause", "n1", "n2", "n3"]);
    home.ok(&["cluster", "down"]);
    assert_eq!(home.running(), 0, "a paused node hears that it is to stop");
}

/// Reported for CockroachDB: https://github.com/cockroachdb/cockroach/issues/13541
#[test]
fn an_isolated_leader_is_replaced_and_nothing_is_lost_when_it_comes_back() {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "3"]);
    home.ok(&["submit", "put", "colour", "green"]);
    let old = home.leader();
    let told = text(&home.ok(&["cluster", "isolate", "leader"]).stderr);
    assert!(told.contains(&format!("{old}: cut off from")), "{told}");
    home.ok(&["status", "--wait", "writable", "--timeout", "180s"]);
    let is_replaced = |status: &Value| status["leader"] != old && status["writable"] == true;
    let cut = wait_for("there is another leader", || Some(home.status()).filter(is_replaced));
    let member = |status: &Value| {
        let members = status["members"].as_array().expect("a list");
        members.iter().find(|one| one["name"] == old).expect("it is a member").clone()
    };
    assert_eq!(member(&cut)["fault"], "isolated");
    assert_eq!(member(&cut)["reachable"], true, "clients still reach it");
    assert!(cut["problems"].as_array().expect("a list").iter().any(|one| one["code"] == "E0712"));
    home.ok(&["submit", "put", "colour", "blue"]);
    home.fails(&["get", "colour", "--node", &old, "--timeout", "1s"], 4);
    assert_eq!(text(&home.ok(&["get", "colour", "--node", &old, "--consistency", "stale"]).stdout), "green\n");

    home.ok(&["cluster", "heal"]);
    let healed = home.ok(&["status", "--wait", "healthy", "--timeout", "180s", "-o", "json"]);
    let healed: Value = serde_json::from_slice(&healed.stdout).expect("JSON");
    assert_eq!(member(&healed)["fault"], Value::Null);
    assert_eq!(member(&healed)["state"], "follower");
    assert_eq!(text(&home.ok(&["get", "colour", "--node", &old]).stdout), "blue\n");
}

#[test]
#[ignore = "thorough"]
fn a_damaged_log_is_repaired_by_the_others() {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "3"]);
    let puts = (0..20).map(|number| format!("put key{number} 'a value that is long enough to be found'\n"));
    home.ok(&["submit", "-f", &home.file("puts", &puts.collect::<String>())]);
    // The other two nodes are enough to acknowledge the writes.
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    home.ok(&["cluster", "stop", "n2"]);
    let data = home.cluster("demo").join("nodes/n2/data");
    let segment = std::fs::read_dir(data.join("log")).expect("a log").flatten().next().expect("a segment").path();
    let mut bytes = std::fs::read(&segment).expect("a segment");
    let place = bytes.windows(5).position(|window| window == b"key10").expect("the key is in the log");
    bytes[place] ^= 0x10;
    std::fs::write(&segment, &bytes).expect("it can be damaged");

    home.ok(&["cluster", "start", "n2"]);
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    wait_until("n2 has logged the end of its repair", || home.log("n2").contains("votes again"));
    assert!(home.log("n2").contains("the log is kept up to"), "{}", home.log("n2"));
    assert!(data.join("damaged/1").is_dir() && !data.join("recovering").exists());
    home.ok(&["log", "diff", "n1", "n2"]);
    // n2 votes again: without n3, n1 needs its vote and its copies.
    home.ok(&["cluster", "kill", "n3"]);
    home.ok(&["status", "--wait", "writable", "--timeout", "180s"]);
    home.ok(&["submit", "put", "key10", "again"]);
    assert_eq!(text(&home.ok(&["get", "key10", "--node", "n2"]).stdout), "again\n");
}

#[test]
#[ignore = "thorough"]
fn a_leader_that_was_paused_reads_no_old_value_by_its_lease() {
    let home = Home::new();
    let file = home.file("lease.yaml", "cluster: demo\nnodes: 3\nraft:\n  lease_reads: true\n  clock_drift: 2%\n");
    home.ok(&["cluster", "up", "-d", &file]);
    home.ok(&["submit", "put", "colour", "green"]);
    let read = |node: &str| text(&home.ok(&["get", "colour", "--consistency", "lease", "--node", node]).stdout);
    for node in ["n1", "n2", "n3"] {
        assert_eq!(read(node), "green\n");
    }
    let old = home.leader();
    home.ok(&["cluster", "pause", &old]);
    home.ok(&["status", "--wait", "writable", "--timeout", "180s"]);
    home.ok(&["submit", "put", "colour", "blue"]);
    home.ok(&["cluster", "resume"]);
    assert_eq!(read(&old), "blue\n", "a leader whose lease ended while it slept returns no stale value");
}

#[test]
#[ignore = "thorough"]
fn a_cut_link_is_restored_after_its_time_and_when_the_node_restarts() {
    let home = Home::new();
    home.ok(&[&["cluster", "up", "-d", "--nodes", "3"], STEADY_LEADER].concat());
    let fault = |name: &str| {
        let status = home.status();
        let members = status["members"].as_array().expect("a list").clone();
        members.iter().find(|one| one["name"] == name).expect("it is a member")["fault"].clone()
    };
    let leader = home.leader();
    let follower = if leader == "n1" { "n2" } else { "n1" };
    home.ok(&["cluster", "isolate", follower, "--one-way", "--from", "leader", "--for", "10ms"]);
    wait_until("the time of the cut is over", || fault(follower) == Value::Null);
    let refused = home.fails(&["cluster", "isolate", follower, "--from", follower], 2);
    assert!(refused.contains("no other node"), "{refused}");
    home.ok(&["cluster", "isolate", follower]);
    assert_eq!(fault(follower), "isolated");
    home.ok(&["cluster", "restart", follower]);
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    assert_eq!(fault(follower), Value::Null);
}

#[test]
fn a_cluster_that_cannot_be_created_leaves_no_files() {
    let home = Home::new();
    let taken = UdpSocket::bind("127.0.0.1:0").expect("a port is free");
    let address = taken.local_addr().expect("it is bound").to_string();
    let file =
        home.file("taken.yaml", &format!("cluster: demo\nnodes:\n- name: a1\n- name: b2\n  listen: {address}\n"));
    let refused = home.fails(&["cluster", "up", "-d", &file], 1);
    assert!(refused.contains(&address) && refused.contains("b2"), "port and node are named: {refused}");
    assert!(!home.cluster("demo").exists());

    let huge = home.file("huge.yaml", "");
    std::fs::File::create(&huge).and_then(|file| file.set_len(100 << 20)).expect("a sparse file");
    let refused = home.fails(&["cluster", "up", "-d", &huge], 2);
    assert!(refused.contains("is larger than 1 MiB"), "it was not read whole: {refused}");
    let wrong = home.file("wrong.yaml", "cluster: demo\nnodes: 3\nraft:\n  lease_reads: yes\n");
    let refused = home.fails(&["cluster", "up", "-d", &wrong], 2);
    assert!(refused.contains("wrong.yaml:4:16"), "{refused}");
    home.ok(&["cluster", "up", "--dry-run", "--nodes", "3"]);
    assert_eq!(
        std::fs::read_dir(home.state()).map_or(0, |found| found.flatten().filter(|e| e.path().is_dir()).count()),
        0
    );
}

struct Home {
    folder: tempfile::TempDir,
}

impl Home {
    fn new() -> Home {
        Home { folder: tempfile::tempdir().expect("a temporary directory") }
    }

    fn state(&self) -> PathBuf {
        self.folder.path().join("state")
    }

    fn cluster(&self, name: &str) -> PathBuf {
        self.state().join(name)
    }

    fn file(&self, name: &str, content: &str) -> String {
        let path = self.folder.path().join(name);
        std::fs::write(&path, content).expect("the home can be written");
        path.to_str().expect("temporary paths are UTF-8").to_owned()
    }

    fn prepare(&self, program: impl AsRef<Path>) -> Command {
        let mut command = Command::new(program.as_ref());
        for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("RAFTCTL_")) {
            command.env_remove(name);
        }
        command.env("RAFTCTL_HOME", self.state()).stdin(Stdio::null());
        command
    }

    fn run(&self, arguments: &[&str]) -> Output {
        self.prepare(binary()).args(arguments).output().expect("raftctl runs")
    }

    fn ok(&self, arguments: &[&str]) -> Output {
        let output = self.run(arguments);
        assert_eq!(output.status.code(), Some(0), "{arguments:?}: {}", text(&output.stderr));
        output
    }

    /// The command's output on stderr; it must end with this exit code.
    fn fails(&self, arguments: &[&str], code: i32) -> String {
        let output = self.run(arguments);
        assert_eq!(output.status.code(), Some(code), "{arguments:?}: {}", text(&output.stderr));
        text(&output.stderr)
    }

    /// Runs `cluster up` in the foreground with three nodes, until all are connected.
    fn foreground(&self, options: &[&str]) -> Child {
        let mut command = self.prepare(binary());
        command.args(["cluster", "up"]).args(options).stdout(Stdio::null()).stderr(Stdio::null());
        if !self.cluster("demo").exists() {
            command.args(["--nodes", "3"]);
        }
        let child = command.spawn().expect("raftctl runs");
        self.wait_for_running(3);
        self.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
        child
    }

    fn status(&self) -> Value {
        serde_json::from_slice(&self.ok(&["status", "-o", "json"]).stdout).expect("JSON")
    }

    /// Waits for a leader, because a stall of a busy machine causes an election.
    fn leader(&self) -> String {
        text(&self.ok(&["leader", "--timeout", "180s"]).stdout).trim().to_owned()
    }

    fn running(&self) -> u64 {
        let list: Value = serde_json::from_slice(&self.ok(&["cluster", "ls", "-o", "json"]).stdout).expect("JSON");
        let clusters = list["clusters"].as_array().expect("a list");
        clusters.iter().map(|cluster| cluster["running"].as_u64().expect("a number")).sum()
    }

    fn wait_for_running(&self, wanted: u64) {
        wait_until(&format!("{wanted} nodes run"), || self.running() == wanted);
    }

    fn node(&self, node: &str) -> PathBuf {
        self.cluster("demo").join("nodes").join(node)
    }

    fn log(&self, node: &str) -> String {
        std::fs::read_to_string(self.node(node).join("node.log")).expect("the node has a log")
    }

    /// The last process of the node.
    fn pid(&self, node: &str) -> rustix::process::Pid {
        let run = std::fs::read(self.node(node).join("run.json")).unwrap_or_default();
        let run: Value = serde_json::from_slice(&run).unwrap_or_default();
        let pid = run["pid"].as_i64().and_then(|pid| i32::try_from(pid).ok()).unwrap_or(i32::MAX);
        rustix::process::Pid::from_raw(pid).expect("pids are positive")
    }

    fn listens(&self) -> Vec<String> {
        let of = |node: &str| {
            let content = std::fs::read_to_string(self.node(node).join("node.yaml")).expect("the node has a file");
            let line = content.lines().find_map(|line| line.strip_prefix("listen: ")).expect("it has an address");
            line.trim_matches(['\'', '"']).to_owned()
        };
        ["n1", "n2", "n3"].map(of).to_vec()
    }
}

impl Drop for Home {
    fn drop(&mut self) {
        end_nodes(self.folder.path());
        // A supervisor that a failed test has left could start the nodes again.
        self.run(&["cluster", "down", "--all", "--purge", "--yes"]);
    }
}

fn binary() -> &'static str {
    env!("CARGO_BIN_EXE_raftctl")
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn signal(child: &Child, signal: Signal) {
    rustix::process::kill_process(rustix::process::Pid::from_child(child), signal).expect("the child is ours");
}

fn wait(child: &mut Child) -> ExitStatus {
    wait_for("it ends", || child.try_wait().expect("the child is ours"))
}
