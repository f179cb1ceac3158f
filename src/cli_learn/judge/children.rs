//! Runs the judged program, one process for each node. The next run uses the same processes, since an `init` resets a
//! node.
//!
//! Faulty programs are limited in time, lines and bytes. Their processes end with this one, however it ends.

use std::collections::VecDeque;
use std::ffi::OsString;
use std::io::{self, BufRead as _, ErrorKind, Read, Write as _};
use std::os::fd::AsFd;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, ChildStderr, ChildStdin, ChildStdout, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use raftctl_cli_shared::processes::child_process::child_step;
use raftctl_judge::hints::Turn;
use raftctl_judge::{Complaint, Programs, Take};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{OFlags, fcntl_getfl, fcntl_setfl};
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process_group, waitid};

/// Longest line that a program may print.
const LINE_BYTES_MAX: usize = 1 << 20;

/// Maximum number of lines with which a program may answer one line.
const LINES_MAX: usize = 10_000;

/// Interval between two checks for Ctrl-C.
const INTERRUPT_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Time for a program to exit after it has closed its stdout.
const EXIT_TIMEOUT: Duration = Duration::from_secs(1);

/// Bytes that are read at once.
const PIECE_BYTES: usize = 16 * 1024;

/// Maximum number of pieces that are read from stderr before the judge does something else: a full pipe of the largest
/// usual size. A program may write them faster than they are read.
const PIECES_MAX: usize = (1 << 20) / PIECE_BYTES;

/// Maximum number of lines of stderr in an error message, the last ones.
const ERROR_LINES_MAX: usize = 12;

/// Maximum number of lines of stderr that are kept of a whole run, if the user asked for them. The last lines are kept.
const RUN_LINES_MAX: usize = 10_000;

/// A problem with the process of one node.
#[derive(Debug)]
pub(super) struct Trouble {
    /// The turn in which it showed.
    pub turn: Turn,
    pub kind: TroubleKind,
}

#[derive(Debug)]
pub(super) enum TroubleKind {
    Interrupted,
    /// The time for all levels is over.
    OutOfTime,
    CannotStart(io::Error),
    Ended {
        status: Option<ExitStatus>,
        /// The last lines on stderr.
        last_lines: Vec<String>,
    },
    Silent {
        /// The line that the program did not answer completely.
        sent: String,
        printed: Option<String>,
        /// The text after that line, without a line break.
        incomplete: String,
    },
    Endless {
        what: String,
    },
    Wrong {
        line: String,
        complaint: Complaint,
    },
    Unrequested {
        line: String,
    },
}

pub(super) struct Children<'a> {
    /// The command that runs a node.
    command: &'a [OsString],
    /// Time for each answer.
    pub timeout: Duration,
    /// End of the time for the whole judgement.
    pub until: Option<Instant>,
    is_interrupted: &'a dyn Fn() -> bool,
    processes: Vec<Option<Process>>,
    /// Whether each node gets a new process when it begins.
    pub are_fresh: bool,
    /// The last lines on stderr with the number of their node, if the user wants to see them.
    pub stderr: Option<Vec<(usize, String)>>,
}

struct Process {
    child: Child,
    stdin: ChildStdin,
    stdout: ChildStdout,
    stderr: ChildStderr,
    /// The bytes that were read from stdout; the first `taken` of them were used.
    read: Vec<u8>,
    taken: usize,
    /// The incomplete last line on stderr.
    incomplete_line: Vec<u8>,
    /// The last lines on stderr.
    stderr_lines: VecDeque<String>,
    stderr_lines_max: usize,
    is_stderr_closed: bool,
    has_ended: bool,
}

impl<'a> Children<'a> {
    pub fn new(command: &'a [OsString], timeout: Duration, is_interrupted: &'a dyn Fn() -> bool) -> Children<'a> {
        Children {
            command,
            timeout,
            until: None,
            is_interrupted,
            processes: Vec::new(),
            are_fresh: false,
            stderr: None,
        }
    }

    /// Ends all processes. The next line for a node starts a new one.
    pub fn renew(&mut self) {
        self.processes.clear();
        (self.are_fresh, self.stderr) = (false, None);
    }

    fn process(&mut self, node: usize) -> io::Result<&mut Process> {
        if self.processes.len() <= node {
            self.processes.resize_with(node + 1, || None);
        }
        let lines_max = if self.stderr.is_some() { RUN_LINES_MAX } else { ERROR_LINES_MAX };
        let place = &mut self.processes[node];
        if place.is_none() {
            *place = Some(Process::start(self.command, lines_max)?);
        }
        Ok(place.as_mut().expect("it was just started"))
    }

    /// Sends a line to a node, and passes the lines of its answer to `take` until that says that the answer is
    /// complete.
    fn exchange_lines(&mut self, node: usize, line: &str, take: Take<'_>) -> Result<(), TroubleKind> {
        let (now, is_interrupted) = (Instant::now(), self.is_interrupted);
        let (until, end) = (now + self.timeout, self.until);
        if end.is_some_and(|end| now >= end) {
            return Err(TroubleKind::OutOfTime);
        }
        let is_new = self.processes.get(node).is_none_or(Option::is_none);
        let process = self.process(node).map_err(TroubleKind::CannotStart)?;
        if !is_new {
            process.check_silence()?;
        }
        let text = format!("{line}\n");
        let (mut to_write, mut lines, mut last) = (text.as_bytes(), 0, None);
        loop {
            while let Some(line) = process.next_line() {
                lines += 1;
                match take(&line) {
                    Ok(true) => return process.check_silence(),
                    Ok(false) => last = Some(line),
                    Err(complaint) => return Err(TroubleKind::Wrong { line, complaint }),
                }
                if lines == LINES_MAX {
                    return Err(TroubleKind::Endless { what: format!("{LINES_MAX} lines") });
                }
            }
            if process.unread().len() > LINE_BYTES_MAX {
                return Err(TroubleKind::Endless { what: format!("a line of more than {LINE_BYTES_MAX} bytes") });
            }
            if is_interrupted() {
                return Err(TroubleKind::Interrupted);
            }
            if end.is_some_and(|end| Instant::now() >= end) {
                return Err(TroubleKind::OutOfTime);
            }
            if Instant::now() >= until {
                let incomplete = String::from_utf8_lossy(process.unread()).into_owned();
                return Err(TroubleKind::Silent { sent: text, printed: last, incomplete });
            }
            process.exchange(&mut to_write).map_err(|_| process.end())?;
        }
    }
}

impl Programs for Children<'_> {
    type Fault = Trouble;

    fn begin(&mut self, node: usize) {
        if self.are_fresh
            && let Some(process) = self.processes.get_mut(node)
        {
            *process = None;
        }
    }

    fn ask(&mut self, node: usize, line: &str, take: Take<'_>) -> Result<(), Trouble> {
        let mut turn = Turn::new(node, line);
        let outcome = self.exchange_lines(node, line, &mut |printed| {
            turn.push(printed);
            take(printed)
        });
        if let Some(stderr) = &mut self.stderr
            && let Some(Some(process)) = self.processes.get_mut(node)
        {
            // The lines that the program wrote to stderr before its answer can be read now.
            process.read_stderr();
            stderr.extend(process.stderr_lines.drain(..).map(|line| (node, line)));
            stderr.drain(..stderr.len().saturating_sub(RUN_LINES_MAX));
        }
        outcome.map_err(|kind| Trouble { turn, kind })
    }
}

impl Process {
    fn start(command: &[OsString], lines_max: usize) -> io::Result<Process> {
        Process::of(child_step(command, "judge", &[]), lines_max)
    }

    fn of(mut command: std::process::Command, lines_max: usize) -> io::Result<Process> {
        // Its own process group makes it possible to end all its child processes, and keeps Ctrl-C away from it.
        command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn()?;
        let streams = (child.stdin.take(), child.stdout.take(), child.stderr.take());
        let (Some(stdin), Some(stdout), Some(stderr)) = streams else { unreachable!("all three are pipes") };
        let process = Process {
            child,
            stdin,
            stdout,
            stderr,
            read: Vec::new(),
            taken: 0,
            incomplete_line: Vec::new(),
            stderr_lines: VecDeque::new(),
            stderr_lines_max: lines_max,
            is_stderr_closed: false,
            has_ended: false,
        };
        unblock(&process.stdin)?;
        unblock(&process.stdout)?;
        unblock(&process.stderr)?;
        Ok(process)
    }

    fn unread(&self) -> &[u8] {
        &self.read[self.taken..]
    }

    /// Checks that the program has printed nothing after its answer. A line that arrives late would pass for a part of
    /// the next answer, so the caller checks again before it sends the next line.
    fn check_silence(&mut self) -> Result<(), TroubleKind> {
        // If the stream has ended, the next `exchange` notices that, too, and the caller reports how the program has
        // ended.
        let _ = read_into(&mut self.stdout, &mut self.read);
        match self.unread() {
            [] => Ok(()),
            more => {
                let more = String::from_utf8_lossy(more);
                Err(TroubleKind::Unrequested { line: more.lines().next().unwrap_or_default().to_owned() })
            }
        }
    }

    fn next_line(&mut self) -> Option<String> {
        let (mut rest, mut line) = (self.unread(), Vec::new());
        rest.read_until(b'\n', &mut line).expect("memory can be read");
        if line.last() != Some(&b'\n') {
            return None;
        }
        self.taken += line.len();
        if self.taken == self.read.len() {
            self.read.clear();
            self.taken = 0;
        }
        Some(String::from_utf8_lossy(&line).trim_end().to_owned())
    }

    /// Waits briefly until the program reads or writes, and then sends and receives what is possible.
    fn exchange(&mut self, to_write: &mut &[u8]) -> io::Result<()> {
        if !to_write.is_empty() {
            let count = unless_blocked(self.stdin.write(to_write))?.unwrap_or_default();
            *to_write = &to_write[count..];
        }
        // A closed stderr is left out, because it would end every wait immediately.
        let mut streams = vec![PollFd::new(&self.stdout, PollFlags::IN)];
        if !self.is_stderr_closed {
            streams.push(PollFd::new(&self.stderr, PollFlags::IN));
        }
        if !to_write.is_empty() {
            streams.push(PollFd::new(&self.stdin, PollFlags::OUT));
        }
        let wait = Timespec { tv_sec: 0, tv_nsec: INTERRUPT_POLL_INTERVAL.subsec_nanos().into() };
        match poll(&mut streams, Some(&wait)) {
            Ok(_) | Err(rustix::io::Errno::INTR) => {}
            Err(error) => return Err(error.into()),
        }
        let has_output = !streams[0].revents().is_empty();
        let has_errors = !self.is_stderr_closed && !streams[1].revents().is_empty();
        if has_errors {
            self.read_stderr();
        }
        if has_output && read_into(&mut self.stdout, &mut self.read)? == Some(0) {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        Ok(())
    }

    /// Reads the available output on stderr, at most `PIECES_MAX` pieces.
    fn read_stderr(&mut self) {
        for _ in 0..PIECES_MAX {
            match read_into(&mut self.stderr, &mut self.incomplete_line) {
                Ok(Some(0)) => {
                    self.is_stderr_closed = true;
                    return;
                }
                Ok(Some(_)) => {}
                Ok(None) | Err(_) => return,
            }
            let end = self.incomplete_line.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1);
            let lines = self.incomplete_line[..end].split_inclusive(|byte| *byte == b'\n');
            self.stderr_lines.extend(lines.map(|line| String::from_utf8_lossy(line).trim_end().to_owned()));
            self.incomplete_line.drain(..end);
            self.stderr_lines.drain(..self.stderr_lines.len().saturating_sub(self.stderr_lines_max));
            if self.incomplete_line.len() > LINE_BYTES_MAX {
                self.incomplete_line.clear();
            }
        }
    }

    /// Handles a program that reads or prints no more lines: returns how it ended, and its last lines on stderr.
    fn end(&mut self) -> TroubleKind {
        let pid = Pid::from_child(&self.child);
        let until = Instant::now() + EXIT_TIMEOUT;
        let look = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
        while matches!(waitid(WaitId::Pid(pid), look), Ok(None)) && Instant::now() < until {
            std::thread::sleep(Duration::from_millis(5));
        }
        let has_ended = !matches!(waitid(WaitId::Pid(pid), look), Ok(None));
        self.read_stderr();
        let status = self.kill();
        let last = self.stderr_lines.len().saturating_sub(ERROR_LINES_MAX);
        let last_lines = self.stderr_lines.drain(last..).collect();
        TroubleKind::Ended { status: status.filter(|_| has_ended), last_lines }
    }

    /// Kills the program and all processes that it has started. Its id cannot belong to another process until `wait`.
    fn kill(&mut self) -> Option<ExitStatus> {
        if std::mem::replace(&mut self.has_ended, true) {
            return None;
        }
        let _ = kill_process_group(Pid::from_child(&self.child), Signal::KILL);
        self.child.wait().ok()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

fn unblock(stream: impl AsFd) -> io::Result<()> {
    let flags = fcntl_getfl(&stream)?;
    Ok(fcntl_setfl(&stream, flags | OFlags::NONBLOCK)?)
}

/// None when the operation would block.
fn unless_blocked(done: io::Result<usize>) -> io::Result<Option<usize>> {
    match done {
        Ok(count) => Ok(Some(count)),
        Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Reads the available bytes; zero means the end of the stream.
fn read_into(stream: &mut impl Read, bytes: &mut Vec<u8>) -> io::Result<Option<usize>> {
    let mut piece = [0; PIECE_BYTES];
    let count = unless_blocked(stream.read(&mut piece))?;
    bytes.extend_from_slice(&piece[..count.unwrap_or_default()]);
    Ok(count)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_after_an_answer_does_not_belong_to_the_next_answer() {
        let (command, is_interrupted) = ([], || false);
        let mut children = Children::new(&command, Duration::from_secs(600), &is_interrupted);
        let mut shell = std::process::Command::new("sh");
        shell.args(["-c", "echo more; exec sleep 600"]);
        let process = Process::of(shell, ERROR_LINES_MAX).expect("a shell starts");
        poll(&mut [PollFd::new(&process.stdout, PollFlags::IN)], None).expect("the line arrives");
        children.processes.push(Some(process));
        let outcome = children.exchange_lines(0, "{}", &mut |_| Ok(true));
        assert!(matches!(&outcome, Err(TroubleKind::Unrequested { line }) if line == "more"), "{outcome:?}");
    }
}
