//! A home for running clusters: runs the binary in it, and ends everything that a test has left there.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;
use std::process::Command;

use rustix::process::{Pid, Signal, kill_process};

use super::{Ran, Reader, raftctl, wait_for, wait_until};

/// Options for a test that needs one leader throughout. With the default, a stall of a busy machine causes an election.
pub const STEADY_LEADER: &[&str] = &["--set", "raft.election_timeout=5s"];

/// A state directory for one test; its clusters end with it.
pub struct Home(pub tempfile::TempDir);

impl Home {
    pub fn new() -> Home {
        super::signals::keep_from_children();
        Home(tempfile::tempdir().expect("a temporary directory can be made"))
    }

    /// A home with a running cluster of three nodes.
    pub fn up(options: &[&str]) -> Home {
        Home::with_nodes("3", options)
    }

    /// A home with one running node, which starts fast: enough for tests that need no other nodes.
    pub fn alone(options: &[&str]) -> Home {
        Home::with_nodes("1", options)
    }

    /// Creates a token with these options, and returns the argument with which `join` reads it.
    pub fn token(&self, options: &[&str]) -> String {
        let file = tempfile::Builder::new().prefix(".token").tempfile_in(self.0.path()).expect("there is room");
        fs::write(file.path(), self.ok(&[&["token", "create"], options].concat()).stdout).expect("there is room");
        format!("@{}", file.keep().expect("it exists").1.display())
    }

    fn with_nodes(nodes: &str, options: &[&str]) -> Home {
        let home = Home::new();
        home.ok(&[&["cluster", "up", "-d", "--nodes", nodes], options].concat());
        // The leader adds this entry by itself (R116). Tests would get other revisions if their writes overtook it.
        wait_until("the starts of the nodes are registered", || {
            let status = serde_json::from_str::<serde_json::Value>(&home.run(&["status", "-o", "json"]).stdout);
            status.is_ok_and(|status| status["config"]["index"].as_u64() > Some(1))
        });
        home
    }

    pub fn run(&self, words: &[&str]) -> Ran {
        Ran::from(raftctl(self.0.path(), words).output().expect("the binary runs"))
    }

    /// Runs a command that must succeed; it may take long on a busy machine.
    pub fn ok(&self, words: &[&str]) -> Ran {
        let mut command = raftctl(self.0.path(), words);
        // For other commands this variable has another meaning.
        if ["submit", "get", "scan", "leader", "status"].contains(&words[0]) {
            command.env("RAFTCTL_TIMEOUT", "180s");
        }
        let mut run = || Ran::from(command.output().expect("the binary runs"));
        let mut ran = run();
        // The cluster of another test may have drawn the port of a new or stopped node. It is free after that test.
        let is_blocked = |ran: &Ran| ran.exit != 0 && ran.stderr.contains("is in use by another process");
        if matches!(words, ["cluster", "start" | "up", ..]) && is_blocked(&ran) {
            ran = wait_for(&format!("the port is free: {}", ran.stderr), || Some(run()).filter(|ran| !is_blocked(ran)));
        }
        assert_eq!(ran.exit, 0, "{words:?}: {}{}", ran.stdout, ran.stderr);
        ran
    }

    /// Runs a line of the manual or of a message, as a user's shell does.
    pub fn follow(&self, line: &str) -> Ran {
        let program = Path::new(env!("CARGO_BIN_EXE_raftctl")).parent().expect("a program lies in a directory");
        let path = format!("{}:{}", program.display(), std::env::var("PATH").unwrap_or_default());
        let mut shell = Command::new("sh");
        shell.args(["-ec", line]).env("RAFTCTL_HOME", self.0.path()).env("PATH", path);
        Ran::from(shell.output().expect("there is a shell"))
    }

    /// A reader of the manual whose shell uses this home, in a folder of it.
    pub fn reader(&self) -> Reader {
        let folder = self.0.path().join(".work");
        fs::create_dir_all(&folder).expect("the home can be written");
        let mut bash = Command::new("bash");
        bash.env("RAFTCTL_HOME", self.0.path()).env("TZ", "UTC");
        Reader::new(bash, &folder)
    }

    pub fn json(&self, words: &[&str]) -> serde_json::Value {
        serde_json::from_str(&self.ok(&[words, &["-o", "json"]].concat()).stdout).expect("one JSON document")
    }
}

impl Drop for Home {
    fn drop(&mut self) {
        end_all(self.0.path());
    }
}

/// Kills the nodes in `folder`, and the commands that look after them and would start them again. An orderly end would
/// take a second, and no test needs it.
fn end_all(folder: &Path) {
    let home = [b"RAFTCTL_HOME=", folder.as_os_str().as_bytes()].concat();
    let mut ended = BTreeSet::new();
    // A command may start another node before it is killed.
    while !kill([naming("environ", &home), nodes_in(folder)].concat(), &mut ended).is_empty() {}
}

/// Kills the nodes in `folder`, and no command that looks after them.
pub fn end_nodes(folder: &Path) {
    kill(nodes_in(folder), &mut BTreeSet::new());
}

fn nodes_in(folder: &Path) -> Vec<i32> {
    naming("cmdline", folder.as_os_str().as_bytes())
}

/// The processes whose `cmdline` or `environ` contains `text`.
fn naming(file: &str, text: &[u8]) -> Vec<i32> {
    let has_text = |bytes: &[u8]| bytes.windows(text.len()).any(|part| part == text);
    let Ok(processes) = fs::read_dir("/proc") else {
        // macOS has no such directory. `e` adds the environment to the command.
        let options = if file == "environ" { "axeww" } else { "axww" };
        let table = Command::new("/bin/ps").args([options, "-o", "pid=", "-o", "args="]).output().expect("ps runs");
        let table = String::from_utf8_lossy(&table.stdout);
        let lines = table.lines().filter(|line| has_text(line.as_bytes()));
        return lines.filter_map(|line| line.split_whitespace().next()?.parse().ok()).collect();
    };
    let ids = processes.flatten().filter_map(|process| process.file_name().to_str()?.parse().ok());
    // A process that has just ended has no such file.
    ids.filter(|id| has_text(&fs::read(format!("/proc/{id}/{file}")).unwrap_or_default())).collect()
}

/// Kills these processes, except those in `ended`, and adds them there. Returns their ids.
fn kill(ids: Vec<i32>, ended: &mut BTreeSet<i32>) -> Vec<i32> {
    let new: Vec<i32> = ids.into_iter().filter(|id| ended.insert(*id)).collect();
    for id in new.iter().filter_map(|id| Pid::from_raw(*id)) {
        // The process may have ended just now.
        let _ = kill_process(id, Signal::KILL);
    }
    new
}
