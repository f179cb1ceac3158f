//! The log of one node: a severity filter in front of a file of limited size, and an echo on stderr for users at a
//! terminal.
//!
//! `line` never waits for a terminal or a disk, and never fails. Lines above the rate limit, or refused by the disk, are
//! counted, and the log names their number before its next line.

use std::io;
use std::path::PathBuf;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use raftctl_diagnostic::Code;

use crate::file::{LOG_FILE_BYTES_MAX, LogFile};
use crate::file_thread;
use crate::level::Level;
use crate::line::{LogLine, format_line};

/// Maximum number of lines per second, errors excepted; further ones are counted and not written.
const LINES_PER_SECOND_MAX: u32 = 1_000;

/// Maximum number of lines that wait for a slow terminal; further ones are not shown.
const ECHO_LINES_MAX: usize = 1_024;

/// Longest time that a stopping node waits for the terminal to take the last lines.
const ECHO_DRAIN_MAX: Duration = Duration::from_millis(200);

/// Begins each message that may quote the user's program. A redacted bundle leaves those out.
pub const PROGRAM_MARK: &str = "[program] ";

/// Options of a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogOptions {
    pub file: PathBuf,
    /// The node's name, part of each line.
    pub name: String,
    /// Lowest severity that is written.
    pub level: Level,
    /// Also print on stderr.
    pub echo: bool,
}

/// The log of one node. Threads share it; each line is written in one piece.
#[derive(Debug)]
pub struct Log {
    name: String,
    level: Level,
    rate: Mutex<Rate>,
    sink: Arc<Mutex<Sink>>,
    echo: Option<Echo>,
}

#[derive(Debug)]
struct Sink {
    file: LogFile,
    /// Number of lost lines that the file does not mention yet.
    lost: u64,
}

#[derive(Debug)]
struct Rate {
    second_began: Instant,
    lines_this_second: u32,
    /// Number of lines that were dropped since the last one that went to the sink.
    dropped: u64,
}

impl Log {
    /// Opens the file for appending. A file that cannot be opened is tried again with each line.
    pub fn open(options: &LogOptions) -> Log {
        let sink = Sink { file: LogFile::open(&options.file, LOG_FILE_BYTES_MAX), lost: 0 };
        Log {
            name: options.name.clone(),
            level: options.level,
            rate: Mutex::new(Rate { second_began: Instant::now(), lines_this_second: 0, dropped: 0 }),
            sink: Arc::new(Mutex::new(sink)),
            echo: options.echo.then(Echo::start).flatten(),
        }
    }

    /// Continues in the file that has the log's name now, after another program has renamed the old one.
    ///
    /// # Errors
    /// The new file cannot be opened; the log continues in the old one.
    pub fn reopen(&self) -> io::Result<()> {
        self.sink.lock().unwrap_or_else(PoisonError::into_inner).file.reopen()
    }

    /// Whether a line of this severity would be written. Callers check this before they build a long text.
    pub fn is_enabled(&self, level: Level) -> bool {
        level <= self.level
    }

    /// Writes one line that may quote the user's program.
    pub fn about_program(&self, level: Level, code: Option<Code>, text: &str) {
        let code = code.map_or_default(|code| format!("{code} "));
        self.line(level, &format!("{code}{PROGRAM_MARK}{text}"));
    }

    /// Writes one line that begins with `code`, about which `raftctl explain` says more.
    pub fn problem(&self, level: Level, code: Code, text: &str) {
        self.line(level, &format!("{code} {text}"));
    }

    /// Writes one line, unless its severity is below the log's level.
    pub fn line(&self, level: Level, text: &str) {
        if !self.is_enabled(level) {
            return;
        }
        let now = jiff::Timestamp::now();
        let mut rate = self.rate.lock().unwrap_or_else(PoisonError::into_inner);
        if !rate.may_write(level) {
            rate.dropped += 1;
            return;
        }
        let line = format_line(now, level, &self.name, text);
        if let Some(echo) = &self.echo {
            echo.send(line.clone());
        }
        let (sink, name, dropped) = (Arc::clone(&self.sink), self.name.clone(), rate.dropped);
        let is_queued = file_thread::submit(move || {
            let mut sink = sink.lock().unwrap_or_else(PoisonError::into_inner);
            sink.report_lost(dropped, now, &name);
            sink.file.append(&line);
        });
        rate.dropped = if is_queued { 0 } else { dropped + 1 };
    }
}

impl Drop for Log {
    fn drop(&mut self) {
        file_thread::flush();
    }
}

impl Sink {
    fn report_lost(&mut self, dropped: u64, now: jiff::Timestamp, name: &str) {
        self.lost += dropped + self.file.take_lost();
        if self.lost == 0 {
            return;
        }
        let notice = format!("{} log lines before this one were lost", self.lost);
        if self.file.append(&format_line(now, Level::Warn, name, &notice)) {
            self.lost = 0;
        }
        // The failure to write this notice is not counted: no line of an event was lost.
        self.file.take_lost();
    }
}

impl Rate {
    fn may_write(&mut self, level: Level) -> bool {
        if self.second_began.elapsed() >= Duration::from_secs(1) {
            self.second_began = Instant::now();
            self.lines_this_second = 0;
        }
        self.lines_this_second = self.lines_this_second.saturating_add(1);
        level == Level::Error || self.lines_this_second <= LINES_PER_SECOND_MAX
    }
}

/// A thread of its own prints the lines, because a terminal may stop reading (Ctrl-S) and a node must not stop.
#[derive(Debug)]
struct Echo {
    lines: Option<SyncSender<String>>,
    /// In a mutex only so that threads can share a log.
    done: Mutex<Receiver<()>>,
}

impl Echo {
    /// None when the thread could not be started: then there is no echo.
    fn start() -> Option<Echo> {
        let (lines, waiting) = sync_channel::<String>(ECHO_LINES_MAX);
        let (finished, done) = sync_channel(1);
        let print = move || {
            use std::io::Write as _;
            for line in waiting {
                // A failure to write to stderr cannot be reported anywhere.
                let _ = anstream::stderr().write_all(colored(&line).as_bytes());
            }
            let _ = finished.send(());
        };
        std::thread::Builder::new().name("log-echo".to_owned()).spawn(print).ok()?;
        Some(Echo { lines: Some(lines), done: Mutex::new(done) })
    }

    fn send(&self, line: String) {
        if let Some(lines) = &self.lines {
            // The file has the line; a terminal that is too slow misses it.
            let _ = lines.try_send(line);
        }
    }
}

impl Drop for Echo {
    fn drop(&mut self) {
        self.lines = None;
        if let Ok(done) = self.done.lock() {
            // A terminal that takes no more lines misses the last ones.
            let _ = done.recv_timeout(ECHO_DRAIN_MAX);
        }
    }
}

fn colored(line: &str) -> String {
    let style = LogLine::parse(line).map_or(Level::Warn, |line| line.level).style();
    format!("{style}{}{style:#}\n", line.trim_end())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open(file: PathBuf, level: Level) -> Log {
        Log::open(&LogOptions { file, name: "n1".to_owned(), level, echo: false })
    }

    #[test]
    fn lines_below_the_level_are_dropped() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("node.log");
        let log = open(path.clone(), Level::Info);
        log.line(Level::Debug, "committed up to 3@2");
        log.line(Level::Info, "follows n2 in term 2");
        file_thread::flush();
        let text = std::fs::read_to_string(path).unwrap();
        assert_eq!(text.lines().count(), 1);
        let line = LogLine::parse(text.trim_end()).unwrap();
        assert_eq!((line.level, line.node, line.text), (Level::Info, "n1", "follows n2 in term 2"));
    }

    #[test]
    fn too_many_log_lines_in_a_second_are_dropped_and_counted_except_for_errors() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("node.log");
        let log = open(path.clone(), Level::Debug);
        log.rate.lock().unwrap().second_began = Instant::now() + Duration::from_secs(3_600);
        for _ in 0..LINES_PER_SECOND_MAX + 50 {
            log.line(Level::Warn, "dropped a message");
        }
        log.line(Level::Error, "stopped");
        file_thread::flush();
        let text = std::fs::read_to_string(path).unwrap();
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(lines.len(), LINES_PER_SECOND_MAX as usize + 2);
        assert!(lines[lines.len() - 2].ends_with("WARN n1 50 log lines before this one were lost"));
        assert!(lines[lines.len() - 1].ends_with("ERROR n1 stopped"));
    }

    #[test]
    fn a_line_does_not_wait_for_the_disk() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("node.log");
        let log = open(path.clone(), Level::Info);
        let frozen = log.sink.lock().unwrap();
        log.line(Level::Error, "the disk does not answer");
        drop(frozen);
        drop(log);
        assert!(std::fs::read_to_string(path).unwrap().ends_with("the disk does not answer\n"));
    }

    #[test]
    fn log_lines_that_a_full_disk_refuses_are_counted() {
        let log = open(PathBuf::from("/dev/full"), Level::Info);
        for _ in 0..3 {
            log.line(Level::Info, "nobody will read this");
        }
        file_thread::flush();
        let mut sink = log.sink.lock().unwrap();
        assert_eq!(sink.lost + sink.file.take_lost(), 3);
    }
}
