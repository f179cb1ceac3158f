//! A copy of a user's program that a command runs for itself: `program check`, `log state`, `log bisect` and `recover
//! apply`.

use std::collections::VecDeque;
use std::ffi::OsString;
use std::io::{BufRead as _, BufReader, ErrorKind, Read as _, Write as _};
use std::os::unix::process::CommandExt as _;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::thread;
use std::time::Duration;

use raftctl_cluster::atomic_file::TemporaryDirectory;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::log::Source;
use raftctl_kv::state_machine::{ProgramAnswer, ProgramState};
use raftctl_node::program::lines::{ENVIRONMENT, Id, Line, add_line, parse, versions_of};
use raftctl_storage::layout::{self, ProgramCommand};
use raftctl_system::process::own_program;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::{Errno, ioctl_fionbio};
use rustix::process::{Pid, Signal, kill_process_group};

use crate::Context;
use crate::processes::child_process::child_step;

/// Longest time for an answer, unless the user sets --timeout.
pub const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// Longest line that a program may print. Nodes have the same limit.
const LINE_BYTES_MAX: u64 = 16 << 20;

/// Maximum number of lines that wait for an answer of the program, and maximum number of answers that wait for the
/// command.
pub const OPEN_MAX: usize = 64;

/// Part of the paths of all directories for copies. An answer that contains this text depends on the directory.
pub const COPIES_DIRECTORY: &str = "program-copies";

/// Why a copy gives no more answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Trouble {
    CannotStart(String),
    Ended,
    Silent,
    NoAnswer(String),
}

pub struct ProgramCopy {
    child: Child,
    stdin: ChildStdin,
    /// Lines that the program has printed.
    lines: Receiver<Vec<u8>>,
    /// Ids of the lines without an answer.
    open: VecDeque<Id>,
    timeout: Duration,
    /// Spaces for the end of the next line.
    spaces: usize,
}

/// The command with which this binary runs the user's program that is part of it; none if it has no such program.
pub fn own_command(context: &Context) -> Option<String> {
    context.program.as_ref()?;
    serve_command(None)
}

/// The command with which this binary runs a program that is part of it: an example for lessons, or else the user's.
/// None if the path of this binary is unknown.
pub fn serve_command(example: Option<&str>) -> Option<String> {
    let example = example.map_or(String::new(), |name| format!(" {name}"));
    Some(format!("{} program serve{example}", quoted_path(&own_program().ok()?)))
}

/// The program whose calls are in a log: the one that the user has named, or the one that the node of this log runs.
///
/// # Errors
/// The user has named none, and none is known.
pub fn command_of(context: &Context, source: &Source, named: Option<&str>) -> Result<ProgramCommand, Failure> {
    if let Some(command) = named {
        return Ok(ProgramCommand::here(command));
    }
    let data = if source.is_bundled() { None } else { source.data_dir() };
    let known = data.as_deref().and_then(|data| data.parent()).map(layout::program).transpose();
    let known = known
        .map_err(|error| Failure::new(Code::Unreadable, "cannot read which program the node runs").because(&error))?;
    let own = || own_command(context).map(|command| ProgramCommand::here(&command));
    known.flatten().or_else(own).ok_or_else(|| {
        Failure::new(Code::UnknownProgram, format!("it is not known which program {} has run", source.name()))
            .fix("specify its command, for example --program 'python3 bank.py'")
    })
}

/// A directory for copies of a program, and for the files in which they save their state.
///
/// # Errors
/// The directory cannot be created.
pub fn place_for_copies() -> Result<TemporaryDirectory, Failure> {
    TemporaryDirectory::scratch(COPIES_DIRECTORY).map_err(|error| unwritten(&error))
}

fn unwritten(error: &std::io::Error) -> Failure {
    Failure::new(Code::Unwritable, "cannot write the state of the program").because(error)
}

impl ProgramCopy {
    /// Starts the program as a node does, and lets it load the state that a node has saved, if there is one.
    ///
    /// # Errors
    /// It cannot be started, or does not load the state.
    pub fn continuing(
        context: &Context,
        command: &ProgramCommand,
        state: Option<&Arc<ProgramState>>,
    ) -> Result<ProgramCopy, Failure> {
        let arguments = ["sh", "-c", &command.command].map(OsString::from);
        let mut process = child_step(&arguments, "judge", &[]);
        process.current_dir(&command.directory).envs(ENVIRONMENT);
        let entered =
            raftctl_node::program::check_directory(command).map_err(|error| Trouble::CannotStart(error.to_string()));
        let started = entered.and_then(|()| ProgramCopy::start(process, context.timeout_or(ANSWER_TIMEOUT)));
        let mut copy = started.map_err(|trouble| trouble.failure("its start"))?;
        let Some(state) = state else { return Ok(copy) };
        let place = place_for_copies()?;
        let path = place.path().join("state");
        std::fs::write(&path, state.saved.concat()).map_err(|error| unwritten(&error))?;
        let id = Id::Other("load".to_owned());
        let loaded = copy.ask(&Line { id, load: Some(&path), time: state.time_ms, ..Line::default() });
        match loaded.map_err(|trouble| trouble.failure("the request to load its state"))? {
            ProgramAnswer::Failed(because) => {
                Err(Failure::new(Code::ProgramSilent, "the program cannot load the state that a node has saved")
                    .cause(because)
                    .fix("use the program that the nodes ran when they saved it"))
            }
            _ => Ok(copy),
        }
    }

    /// Starts a program. Its stderr is that of this command.
    ///
    /// # Errors
    /// The system cannot start the process.
    pub fn start(mut command: Command, timeout: Duration) -> Result<ProgramCopy, Trouble> {
        // The author of the program sees there what it prints.
        command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().map_err(|error| Trouble::CannotStart(error.to_string()))?;
        let (Some(stdin), Some(stdout)) = (child.stdin.take(), child.stdout.take()) else {
            unreachable!("both are pipes")
        };
        let (sender, lines) = sync_channel(OPEN_MAX);
        let reading = thread::Builder::new().spawn(move || {
            let (mut stdout, mut line) = (BufReader::new(stdout), Vec::new());
            while let Ok(1..) = (&mut stdout).take(LINE_BYTES_MAX).read_until(b'\n', &mut line) {
                if sender.send(std::mem::take(&mut line)).is_err() {
                    return;
                }
            }
        });
        let copy = ProgramCopy { child, stdin, lines, open: VecDeque::new(), timeout, spaces: 0 };
        reading.map_err(|error| Trouble::CannotStart(error.to_string()))?;
        ioctl_fionbio(&copy.stdin, true).map_err(|error| Trouble::CannotStart(error.to_string()))?;
        Ok(copy)
    }

    /// Adds spaces to the next line that is sent, which do not change its meaning.
    pub fn lengthen_next(&mut self, bytes: usize) {
        self.spaces = bytes;
    }

    /// Sends lines to the program. At most `OPEN_MAX` may be without an answer.
    ///
    /// # Errors
    /// The program has ended, or does not read them in time.
    pub fn send(&mut self, lines: &[&Line<'_>]) -> Result<(), Trouble> {
        let mut text = Vec::new();
        for line in lines {
            add_line(&mut text, line);
            self.open.push_back(line.id.clone());
        }
        assert!(self.open.len() <= OPEN_MAX, "the caller takes answers in time");
        // Before the brace and the line feed at the end.
        let end = text.len().saturating_sub(2);
        text.splice(end..end, std::iter::repeat_n(b' ', std::mem::take(&mut self.spaces)));
        self.write(&text)
    }

    /// Writes to the program. If its pipe is full, the program must read from it within the time for an answer.
    fn write(&mut self, mut text: &[u8]) -> Result<(), Trouble> {
        let timeout = Timespec::try_from(self.timeout).ok();
        while !text.is_empty() {
            match self.stdin.write(text) {
                Ok(count) => text = &text[count..],
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    match poll(&mut [PollFd::new(&self.stdin, PollFlags::OUT)], timeout.as_ref()) {
                        Ok(0) => return Err(Trouble::Silent),
                        Ok(_) | Err(Errno::INTR) => {}
                        Err(_) => return Err(Trouble::Ended),
                    }
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(_) => return Err(Trouble::Ended),
            }
        }
        Ok(())
    }

    /// The answer to the oldest open line.
    ///
    /// # Errors
    /// The program has ended, does not answer in time, or prints something else.
    pub fn answer(&mut self) -> Result<ProgramAnswer, Trouble> {
        let expected = self.open.front().cloned();
        match self.next_answer()? {
            (id, answer) if Some(&id) == expected.as_ref() => Ok(answer),
            (id, _) => Err(Trouble::NoAnswer(format!("an answer to {id:?}, before the one to {expected:?}"))),
        }
    }

    /// The next answer, to any of the open lines.
    ///
    /// # Errors
    /// The program has ended, does not answer in time, or prints something else.
    pub fn next_answer(&mut self) -> Result<(Id, ProgramAnswer), Trouble> {
        let mut line = self.next_line()?;
        if versions_of(&line).is_some() {
            // The first line may list the versions of calls that the program understands.
            line = self.next_line()?;
        }
        let (id, answer) = parse(&line);
        let at = id.as_ref().and_then(|id| self.open.iter().position(|open| open == id));
        match at.and_then(|at| self.open.remove(at)) {
            Some(id) => Ok((id, answer)),
            None => Err(Trouble::NoAnswer(String::from_utf8_lossy(line.trim_ascii_end()).into_owned())),
        }
    }

    fn next_line(&self) -> Result<Vec<u8>, Trouble> {
        self.lines.recv_timeout(self.timeout).map_err(|error| match error {
            RecvTimeoutError::Timeout => Trouble::Silent,
            RecvTimeoutError::Disconnected => Trouble::Ended,
        })
    }

    /// Id of the process.
    pub fn process(&self) -> u32 {
        self.child.id()
    }

    /// Gives the program a line, and waits for its answer.
    ///
    /// # Errors
    /// Those of `send` and `answer`.
    pub fn ask(&mut self, line: &Line<'_>) -> Result<ProgramAnswer, Trouble> {
        self.send(&[line])?;
        self.answer()
    }
}

impl Drop for ProgramCopy {
    /// Kills the program before `wait`: afterwards its id may belong to another process.
    fn drop(&mut self) {
        let _ = kill_process_group(Pid::from_child(&self.child), Signal::KILL);
        let _ = self.child.wait();
    }
}

impl Trouble {
    pub fn text(&self) -> String {
        match self {
            Trouble::CannotStart(because) => format!("it cannot be started: {because}"),
            Trouble::Ended => "it exited".to_owned(),
            Trouble::Silent => "it did not answer".to_owned(),
            Trouble::NoAnswer(line) => format!("it printed: {line}"),
        }
    }

    /// The error for the user. `at` is the line without an answer, such as `the call 17`.
    pub fn failure(self, at: &str) -> Failure {
        let failed = |cause: String| Failure::new(Code::ProgramSilent, "the program does not answer").cause(cause);
        match self {
            Trouble::CannotStart(because) => failed(format!("it cannot be started: {because}")),
            Trouble::Ended => failed(format!("it exited at {at}")),
            Trouble::Silent => failed(format!("it did not answer {at}"))
                .fix("flush stdout after each answer, or allow more time with --timeout"),
            Trouble::NoAnswer(line) => failed(format!("to {at} it printed: {line}")).fix(
                "print one line of JSON with the same `id` and `answer` or `error`, and everything else on stderr",
            ),
        }
        .exit(Exit::Condition)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::value::to_raw_value;

    use super::*;

    #[test]
    fn a_program_that_reads_nothing_causes_a_timeout() {
        let mut command = Command::new("sleep");
        command.arg("600");
        let mut copy = ProgramCopy::start(command, Duration::from_millis(50)).expect("it starts");
        // More than fits in a pipe.
        let call = to_raw_value(&"x".repeat(1 << 20)).expect("a text is JSON");
        let line = Line { id: Id::Call(1), call: Some(&call), ..Line::default() };
        let trouble = copy.ask(&line).expect_err("it does not answer");
        assert_eq!((&trouble, trouble.clone().failure("the call").code), (&Trouble::Silent, Code::ProgramSilent));
    }

    #[test]
    fn a_long_call_reaches_a_program_that_reads_it_slowly() {
        let mut command = Command::new("sh");
        command.args(["-c", "head -c 1048576 > /dev/null; sleep 600"]);
        let mut copy = ProgramCopy::start(command, Duration::from_secs(60)).expect("it starts");
        let call = to_raw_value(&"x".repeat(1 << 20)).expect("a text is JSON");
        copy.send(&[&Line { id: Id::Call(1), call: Some(&call), ..Line::default() }]).expect("it is read");
    }
}
