//! The answers of `src/system/` that macOS gets, on Linux. `PORTABLE_RAFTCTL=1` runs other tests with them, too.

use std::io::{BufRead as _, BufReader, Read as _};
use std::process::{Command, Stdio};

use crate::common::{Home, Ran, has_program, raftctl, wait_until};

fn portable(home: &Home, words: &[&str]) -> Command {
    let mut command = raftctl(home.0.path(), words);
    command.env("PORTABLE_RAFTCTL", "1");
    command
}

fn ok(home: &Home, words: &[&str]) -> String {
    let ran = Ran::from(portable(home, words).output().expect("the binary runs"));
    assert_eq!(ran.exit, 0, "{words:?}: {}", ran.stderr);
    ran.stdout
}

/// The number of running nodes; none before there is a cluster.
fn running(home: &Home) -> Option<u64> {
    let list: serde_json::Value = serde_json::from_str(&ok(home, &["cluster", "ls", "-o", "json"])).expect("JSON");
    list["clusters"][0]["running"].as_u64()
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs /proc")]
fn nodes_and_commands_end_with_the_process_that_has_started_them() {
    if !has_program("ps") {
        return;
    }
    let home = Home::new();
    let mut start = portable(&home, &["cluster", "up", "--nodes", "1"]);
    let mut supervisor = start.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("the binary runs");
    wait_until("a node runs", || running(&home) == Some(1));
    ok(&home, &["status", "--wait", "writable", "--timeout", "180s"]);

    let mut lock = portable(&home, &["lock", "job", "--", "sh", "-c", "echo runs; exec sleep 600"]);
    let mut holder = lock.stdout(Stdio::piped()).spawn().expect("the binary runs");
    let mut output = BufReader::new(holder.stdout.take().expect("it is piped"));
    let mut line = String::new();
    output.read_line(&mut line).expect("it is text");
    assert_eq!(line, "runs\n");
    // Its parent does not take its exit code yet.
    holder.kill().expect("it is ours");
    assert_eq!(output.read_to_string(&mut line).expect("the output ends with the command"), 0);
    holder.wait().expect("it has ended");

    let status: serde_json::Value = serde_json::from_str(&ok(&home, &["status", "-o", "json"])).expect("JSON");
    ok(&home, &["cluster", "pause", "n1"]);
    // The system lets a suspended process continue when its parent ends, but only once all its threads have stopped.
    wait_until("the node is suspended", || {
        let threads = std::fs::read_dir(format!("/proc/{}/task", status["members"][0]["pid"])).expect("it is there");
        let is_stopped = |stat: String| stat.contains(") T ");
        threads.flatten().all(|thread| std::fs::read_to_string(thread.path().join("stat")).is_ok_and(is_stopped))
    });
    supervisor.kill().expect("it is ours");
    supervisor.wait().expect("it has ended");
    wait_until("a suspended node ends, too", || running(&home) == Some(0));
}

/// On a Mac, a thread that lowers its priority lowers that of the whole node.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs /proc")]
fn no_thread_of_a_node_lowers_its_priority() {
    if !has_program("ps") {
        return;
    }
    let home = Home::new();
    ok(&home, &["cluster", "up", "-d", "--nodes", "1"]);
    let status: serde_json::Value = serde_json::from_str(&ok(&home, &["status", "-o", "json"])).expect("JSON");
    let threads = std::fs::read_dir(format!("/proc/{}/task", status["members"][0]["pid"])).expect("it is there");
    let niceness = |stat: String| Some(stat.rsplit_once(") ")?.1.split(' ').nth(16)?.to_owned());
    let stats = threads.flatten().filter_map(|thread| std::fs::read_to_string(thread.path().join("stat")).ok());
    assert_eq!(stats.filter_map(niceness).collect::<std::collections::BTreeSet<_>>().len(), 1);
}

#[test]
fn a_binary_that_the_loader_starts_has_its_own_build_id() {
    let (binary, loader) = (env!("CARGO_BIN_EXE_raftctl"), "/lib64/ld-linux-x86-64.so.2");
    let version =
        |words: &[&str]| std::process::Command::new(words[0]).args(&words[1..]).arg("-V").output().unwrap().stdout;
    if cfg!(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu")) {
        assert_eq!(version(&[loader, binary]), version(&[binary]));
    }
}
