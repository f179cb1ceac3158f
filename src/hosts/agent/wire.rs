//! The agent's stdin and stdout, and the failures that it sends.

use std::fs::File;
use std::io::{self, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;

use raftctl_diagnostic::{Code, Failure};
use serde_json::Value;

use crate::parallel;
use crate::protocol::{self, Answer, DISK_FIX, Frame, GREETING, HEARTBEAT_INTERVAL, Kind, Refusal, SILENCE_MAX};

/// Maximum number of frames that wait for the agent.
const FRAMES_MAX: usize = 16;

/// Time after which a disk counts as hanging.
const READ_TIME_MAX: Duration = Duration::from_secs(30);

pub(super) struct Wire {
    frames: Receiver<Frame>,
}

/// Turns an error into the failure of a step on this host.
pub(super) fn failed<E: std::error::Error + 'static>(what: impl Into<String>) -> impl FnOnce(E) -> Failure {
    move |error| Failure::new(Code::HostUnsuitable, what).because(&error)
}

/// `failed` for a file.
pub(super) fn failed_at<E: std::error::Error + 'static>(verb: &str, path: &Path) -> impl FnOnce(E) -> Failure {
    failed(format!("cannot {verb} {}", path.display()))
}

/// Runs a program to its end, and returns its stdout.
pub(super) fn output_of(command: &mut Command, input: &[u8]) -> Result<String, Failure> {
    let mut words = std::iter::once(command.get_program()).chain(command.get_args()).map(|word| word.to_string_lossy());
    let what = format!("`{} {}` failed", words.next().unwrap_or_default(), words.next().unwrap_or_default());
    let mut run = || {
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        // A program that does not read its input says why.
        let _ = child.stdin.take().map(|mut stdin| stdin.write_all(input));
        child.wait_with_output()
    };
    let output = run().map_err(failed(&what))?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let said = String::from_utf8_lossy(&output.stderr);
    // The advice of a raftctl on this host would not help the user of the other machine.
    let error = said.lines().next_back().and_then(|line| line.parse::<Value>().ok()).unwrap_or_default();
    let parts: Vec<&str> = ["message", "cause"].iter().filter_map(|field| error[field].as_str()).collect();
    let cause = if parts.is_empty() { said.trim().to_owned() } else { parts.join(": ") };
    Err(Failure::new(Code::HostUnsuitable, what).cause(if cause.is_empty() {
        output.status.to_string()
    } else {
        cause
    }))
}

/// Sends one frame. Any thread may do that.
pub(super) fn send(kind: Kind, bytes: &[u8]) -> io::Result<()> {
    protocol::write_frame(&mut io::stdout().lock(), kind, bytes)
}

impl Wire {
    /// Greets the other side with the path of this agent.
    pub(super) fn open(agent: &Path) -> Result<Wire, Failure> {
        writeln!(io::stdout(), "{GREETING} {}", agent.display()).map_err(failed("cannot answer"))?;
        let (sender, frames) = mpsc::sync_channel(FRAMES_MAX);
        parallel::start(move || {
            while protocol::read_frame(&mut io::stdin().lock()).is_ok_and(|frame| sender.send(frame).is_ok()) {}
        })?;
        parallel::start(|| {
            while send(Kind::Heartbeat, &[]).is_ok() {
                std::thread::sleep(HEARTBEAT_INTERVAL);
            }
        })?;
        Ok(Wire { frames })
    }

    /// The next request; none if the other side has gone. The data of a refused request is skipped.
    pub(super) fn next_message(&self) -> Option<Vec<u8>> {
        std::iter::from_fn(|| self.frames.recv_timeout(SILENCE_MAX).ok())
            .find_map(|(kind, bytes)| (kind == Kind::Message).then_some(bytes))
    }

    /// Waits at most `time`, during a request without data. Returns false if the other side has gone.
    pub(super) fn is_open_after(&self, time: Duration) -> bool {
        self.frames.recv_timeout(time) != Err(RecvTimeoutError::Disconnected)
    }

    /// Writes the data of the present request to a file.
    pub(super) fn receive(&self, file: &mut File) -> io::Result<()> {
        loop {
            match self.frames.recv_timeout(SILENCE_MAX).map_err(io::Error::other)? {
                (Kind::Data, bytes) if bytes.is_empty() => return Ok(()),
                (Kind::Data, bytes) => file.write_all(&bytes)?,
                _ => {}
            }
        }
    }

    pub(super) fn send_file(&self, file: File) -> Result<(), Failure> {
        protocol::in_pieces(file, |piece| send(Kind::Data, piece)).map_err(failed("cannot send a file"))
    }
}

/// Does work that only reads. If a disk hangs, this answers with a failure and ends the agent.
pub(super) fn or_give_up<T>(work: impl FnOnce() -> Result<T, Failure>) -> Result<T, Failure> {
    let (working, ended) = mpsc::channel::<()>();
    let watch = parallel::start(move || {
        if ended.recv_timeout(READ_TIME_MAX) == Err(RecvTimeoutError::Timeout) {
            let what = format!("its files could not be read within {} s", READ_TIME_MAX.as_secs());
            std::process::exit(reply(Err(Failure::new(Code::HostUnsuitable, what).fix(DISK_FIX))).map_or(1, |()| 0));
        }
    })?;
    let result = work();
    drop(working);
    // Only one of the two threads may answer.
    let _ = watch.join();
    result
}

pub(super) fn reply(result: Result<Value, Failure>) -> Result<(), Failure> {
    let answer: Answer<Value> = result.map_err(Refusal::from);
    send(Kind::Message, &serde_json::to_vec(&answer).expect("an answer is plain data")).map_err(failed("cannot answer"))
}
