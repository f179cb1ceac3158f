//! The format of a log line, and its parser: `2026-11-24T20:40:00.123Z INFO n1 became leader in term 2 with 2 votes`.
//!
//! One event stays one line: control characters in its text are escaped, wherever the text comes from.

use core::fmt::Write as _;
use std::io::{self, BufRead, Read as _};

use crate::level::Level;

/// Maximum length of the text of one line, in bytes; the rest is cut off, and the line names its length.
pub const LINE_TEXT_BYTES_MAX: usize = 4 * 1024;

/// Longest line that is read from a log. Nodes write far shorter ones.
pub const LINE_BYTES_MAX: usize = 64 * 1024;

/// Length of the time at the beginning of a line: `2026-11-24T20:40:00.123Z`.
const TIME_BYTES: usize = 24;

/// The next line of a log, without its line feed, and cut after `LINE_BYTES_MAX`. None at the end of the log.
///
/// # Errors
/// The log cannot be read.
pub fn read_line(log: &mut impl BufRead) -> io::Result<Option<String>> {
    let mut line = Vec::new();
    log.by_ref().take(LINE_BYTES_MAX as u64).read_until(b'\n', &mut line)?;
    if line.is_empty() {
        return Ok(None);
    }
    match line.last() {
        Some(b'\n') => drop(line.pop()),
        _ => drop(log.skip_until(b'\n')?),
    }
    Ok(Some(String::from_utf8_lossy(&line).into_owned()))
}

/// A line as it was read from a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogLine<'a> {
    pub time: jiff::Timestamp,
    pub level: Level,
    pub node: &'a str,
    pub text: &'a str,
}

impl<'a> LogLine<'a> {
    /// None for lines that `format_line` did not write, such as the message of a process that crashed.
    pub fn parse(line: &'a str) -> Option<LogLine<'a>> {
        let (time, rest) = line.split_once(' ')?;
        let (level, rest) = rest.split_once(' ')?;
        let (node, text) = rest.split_once(' ')?;
        let level = Level::ALL.into_iter().find(|one| one.word() == level)?;
        Some(LogLine { time: time.parse().ok()?, level, node, text })
    }

    /// The line of a node in one that another program has saved, with something before it: `journalctl`, `docker compose
    /// logs` and `kubectl logs` add a time or a name, and so does `raftctl cluster logs`.
    pub fn find(line: &'a str) -> Option<LogLine<'a>> {
        let behind = |(at, _): (usize, &str)| LogLine::parse(line.get(at.checked_sub(TIME_BYTES)?..)?);
        LogLine::parse(line).or_else(|| line.match_indices(' ').find_map(behind))
    }

    /// The stable code of the problem that the line reports; the text begins with it.
    pub fn code(&self) -> Option<&'a str> {
        let word = self.text.split(' ').next()?;
        let digits = word.strip_prefix('E')?;
        (digits.len() == 4 && digits.bytes().all(|byte| byte.is_ascii_digit())).then_some(word)
    }
}

/// The line with its line feed.
pub fn format_line(time: jiff::Timestamp, level: Level, node: &str, text: &str) -> String {
    let mut line = format!("{time:.3} {level} {node} ");
    let most = text.len().min(LINE_TEXT_BYTES_MAX);
    let cut = (0..=most).rev().find(|at| text.is_char_boundary(*at)).expect("offset 0 is a boundary of characters");
    for character in text[..cut].chars() {
        if character.is_control() {
            line.extend(character.escape_default());
        } else {
            line.push(character);
        }
    }
    if cut < text.len() {
        let _ = write!(line, "… ({} bytes more)", text.len() - cut);
    }
    line.push('\n');
    line
}

/// Whether a user should look at this line: it is a warning or an error, or not in the format of this log.
pub fn is_problem(line: &str) -> bool {
    LogLine::parse(line).is_none_or(|line| line.level <= Level::Warn)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_reads_back_as_it_was_written() {
        let time: jiff::Timestamp = "2026-11-24T20:40:00.123456Z".parse().unwrap();
        let line = format_line(time, Level::Info, "n1", "became leader in term 2 with 2 votes");
        assert_eq!(line, "2026-11-24T20:40:00.123Z INFO n1 became leader in term 2 with 2 votes\n");
        let read = LogLine::parse(line.trim_end()).unwrap();
        assert_eq!((read.level, read.node, read.text), (Level::Info, "n1", "became leader in term 2 with 2 votes"));
        assert_eq!(read.time.as_millisecond(), time.as_millisecond());
        let code = |text| LogLine { text, ..read.clone() }.code();
        assert_eq!(
            [code("E0713 the disk is nearly full"), code("E07130 x"), code("E"), code("became")],
            [Some("E0713"), None, None, None]
        );
        assert_eq!(LogLine::parse("thread 'main' panicked at src/x.rs"), None);
        assert!(is_problem("thread 'main' panicked at src/x.rs") && !is_problem(line.trim_end()));
    }

    #[test]
    fn something_before_a_line_is_no_obstacle() {
        let line = "2026-11-24T20:40:00.123Z INFO n1 became leader in term 2 with 2 votes";
        for before in [
            "",
            "n1 | ",
            "\u{1b}[36mn1-1  | \u{1b}[0m",
            "Nov 24 21:40:00 höst raftctl[42]: ",
            "2026-11-24T20:40:00.123456789Z ",
            "[pod/raft-0/node] ",
        ] {
            assert_eq!(LogLine::find(&format!("{before}{line}")), LogLine::parse(line), "{before}");
        }
        assert_eq!(LogLine::find("-- Logs begin at Tue 2026-11-24 20:00:00 UTC. --"), None);
    }

    #[test]
    fn a_log_line_never_contains_a_line_break_or_control_characters() {
        let time = jiff::Timestamp::UNIX_EPOCH;
        let line = format_line(time, Level::Warn, "n1", "refused: \u{1b}[31m\n2026 INFO n1 became leader");
        assert_eq!(line.matches('\n').count(), 1);
        assert!(!line.contains('\u{1b}'));
        let long = "ä".repeat(LINE_TEXT_BYTES_MAX);
        let line = format_line(time, Level::Warn, "n1", &long);
        assert!(line.len() < LINE_TEXT_BYTES_MAX + 100 && line.ends_with("bytes more)\n"), "{}", line.len());
    }
}
