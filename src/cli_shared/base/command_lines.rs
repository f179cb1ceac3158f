//! Puts the lines of a command together: a quote that is open at the end of a line goes on with the next one. So the
//! lines of a text in quotes never run as commands.

use raftctl_diagnostic::Exit;

use crate::text::words::quotes_after;

/// The lines of a command that is not complete yet.
#[derive(Debug, Default)]
pub struct CommandLines {
    text: Vec<u8>,
    first_line: u64,
    open: Option<u8>,
}

/// A command, of one or more lines.
#[derive(Debug, PartialEq, Eq)]
pub struct CommandText {
    /// The lines with line feeds between them.
    pub text: Vec<u8>,
    pub first_line: u64,
    /// If the command turns out to be invalid, the lines after it may be a part of its text, and must not run.
    pub has_doubtful_end: bool,
}

/// Note about the lines after an invalid command with a doubtful end.
pub const REST_NOT_RUN: &str = "the lines after it were not run, because they may be quoted text";

/// The exit code of several commands, of which one has failed with `exit`. Two codes promise that nothing was changed.
pub fn exit_after(exit: Exit, has_written: bool) -> Exit {
    if has_written && matches!(exit, Exit::Usage | Exit::Unavailable) { Exit::Failed } else { exit }
}

impl CommandLines {
    /// Adds a line without its line feed; returns the command when no quote is open.
    pub fn add(&mut self, line: Vec<u8>, number: u64) -> Option<CommandText> {
        let is_first = self.open.is_none();
        let quotes = quotes_after(&line, self.open);
        self.open = quotes.open;
        if is_first {
            (self.text, self.first_line) = (line, number);
        } else {
            self.text.push(b'\n');
            self.text.extend_from_slice(&line);
        }
        self.open.is_none().then(|| CommandText {
            text: std::mem::take(&mut self.text),
            first_line: self.first_line,
            has_doubtful_end: quotes.are_doubtful || !is_first,
        })
    }

    /// The line in which the open quote began.
    pub fn open_since(&self) -> Option<u64> {
        self.open.map(|_| self.first_line)
    }

    /// Number of bytes of the incomplete command.
    pub fn byte_count(&self) -> usize {
        self.text.len()
    }
}
