//! Talks to `raftctl pipe`: requests and answers, and events in between.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use serde_json::Value;

use super::{Home, raftctl};

/// Starts a pipe to the only cluster of `home`.
pub fn pipe(home: &Home, options: &[&str]) -> Pipe {
    let mut command = raftctl(home.0.path(), &[&["pipe"], options].concat());
    // A default that flags override: on a busy machine answers take long.
    command.env("RAFTCTL_TIMEOUT", "180s");
    Pipe::of(command)
}

/// A running `raftctl pipe`, which ends when this is dropped.
pub struct Pipe {
    child: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
    /// Events that arrived before the test asked for them.
    events: Vec<Value>,
}

impl Pipe {
    /// Starts a command that runs `raftctl pipe`.
    pub fn of(mut command: Command) -> Pipe {
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("raftctl runs");
        let input = child.stdin.take().expect("stdin is piped");
        let output = BufReader::new(child.stdout.take().expect("stdout is piped"));
        Pipe { child, input, output, events: Vec::new() }
    }

    pub fn signal(&self, signal: rustix::process::Signal) {
        rustix::process::kill_process(rustix::process::Pid::from_child(&self.child), signal).expect("pipe runs");
    }

    pub fn send(&mut self, request: &Value) {
        writeln!(self.input, "{request}").expect("pipe takes requests");
    }

    pub fn ask(&mut self, request: &Value) -> Value {
        self.send(request);
        self.answer_to(&request["id"])
    }

    pub fn line(&mut self) -> Value {
        let mut line = String::new();
        self.output.read_line(&mut line).expect("pipe answers");
        serde_json::from_str(&line).unwrap_or_else(|error| panic!("{line:?} is JSON: {error}"))
    }

    pub fn answer_to(&mut self, id: &Value) -> Value {
        loop {
            let line = self.line();
            if line.get("event").is_some() {
                self.events.push(line);
            } else {
                assert_eq!(&line["id"], id, "{line}");
                return line;
            }
        }
    }

    pub fn events(&mut self, count: usize) -> Vec<Value> {
        while self.events.len() < count {
            let line = self.line();
            assert!(line.get("event").is_some(), "{line}");
            self.events.push(line);
        }
        std::mem::take(&mut self.events)
    }
}

impl Drop for Pipe {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
