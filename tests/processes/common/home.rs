//! A home for running clusters: runs the binary in it, and ends everything that a test has left there.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;
use std::process::Command;

use rustix::process::{Pid, Signal, kill_process};

use super::{Ran, raftctl};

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

    fn with_nodes(nodes: &str, options: &[&str]) -> Home {
        let home = Home::new();
        home.ok(&[&["cluster", "up", "-d", "--nodes", nodes], options].concat());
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
        let ran = Ran::from(command.output().expect("the binary runs"));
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
    while !kill(|process| names(process, "environ", &home) || is_node(process, folder), &mut ended).is_empty() {}
}

/// Kills the nodes in `folder`, and no command that looks after them.
pub fn end_nodes(folder: &Path) {
    kill(|process| is_node(process, folder), &mut BTreeSet::new());
}

fn is_node(process: &Path, folder: &Path) -> bool {
    names(process, "cmdline", folder.as_os_str().as_bytes())
}

/// Whether this file of a process in `/proc` contains `text`. A process that has just ended has no such file.
fn names(process: &Path, file: &str, text: &[u8]) -> bool {
    fs::read(process.join(file)).unwrap_or_default().windows(text.len()).any(|part| part == text)
}

/// Kills the processes for which `is_wanted` holds, except those in `ended`, and adds them there. Returns their ids.
fn kill(is_wanted: impl Fn(&Path) -> bool, ended: &mut BTreeSet<i32>) -> Vec<i32> {
    let processes = fs::read_dir("/proc").expect("this is Linux").flatten();
    let ids = processes.filter_map(|process| Some((process.file_name().to_str()?.parse().ok()?, process.path())));
    let new: Vec<i32> = ids.filter(|(id, path)| !ended.contains(id) && is_wanted(path)).map(|(id, _)| id).collect();
    for id in new.iter().filter_map(|id| Pid::from_raw(*id)) {
        // The process may have ended just now.
        let _ = kill_process(id, Signal::KILL);
    }
    ended.extend(&new);
    new
}
