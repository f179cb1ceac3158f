//! The source of the lines: a user at a terminal, or a pipe.
//!
//! While it waits for a line it also drives the client, so that the connection stays alive and its loss is noticed.

use std::collections::VecDeque;
use std::io::{self, IsTerminal as _};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::input_lines::{Input, read_lines};
use raftctl_cli_shared::connection::requests::write::parse::LINE_BYTES_MAX;
use raftctl_cli_shared::processes::interrupt::ctrl_c;
use raftctl_cli_shared::processes::signals::Signals;
use raftctl_cli_shared::targets::selection::{self, Target};
use raftctl_client::Client;
use raftctl_diagnostic::{Code, Failure};
use tokio::sync::mpsc;

use super::editor::{Editor, Next};
use super::history::History;

pub(super) enum Source {
    Terminal(Box<Editor>),
    Pipe(Pipe),
}

/// Lines from stdin that is not a terminal.
pub(super) struct Pipe {
    batches: mpsc::Receiver<Vec<Input>>,
    /// Lines that were read and not yet parsed.
    waiting: VecDeque<Input>,
    /// Number of the last parsed line.
    line: u64,
    /// Whether the remaining lines must not run.
    has_ended: bool,
    interrupt: Signals,
}

impl Source {
    /// Opens a terminal if both stdin and stdout are one, and otherwise a pipe.
    ///
    /// # Errors
    /// The terminal, a thread or a signal handler is not available.
    pub(super) fn open(context: &Context, target: &Target) -> Result<Source, Failure> {
        if !(io::stdin().is_terminal() && io::stdout().is_terminal()) {
            return Ok(Source::Pipe(Pipe::open()?));
        }
        let history = selection::home(&context.environment).and_then(|home| History::load(&home));
        let history = history.unwrap_or_else(|failure| {
            context.printer.warning(format_args!("history is off: {}", failure.what));
            History::in_memory()
        });
        let nodes = target.endpoints.iter().filter_map(|endpoint| endpoint.name.clone()).collect();
        Ok(Source::Terminal(Box::new(Editor::open(history, nodes)?)))
    }

    pub(super) fn is_terminal(&self) -> bool {
        matches!(self, Source::Terminal(_))
    }

    /// Number of the last line of the pipe; typed lines have none.
    pub(super) fn line_number(&self) -> Option<u64> {
        match self {
            Source::Terminal(_) => None,
            Source::Pipe(pipe) => Some(pipe.line),
        }
    }

    /// Drops the lines that were pasted after a command that the user has interrupted, or whose end is unclear. A pipe
    /// ends here. Returns whether there may have been such lines.
    pub(super) fn forget_rest(&mut self) -> bool {
        match self {
            Source::Terminal(editor) => editor.forget_pasted(),
            Source::Pipe(pipe) => {
                pipe.has_ended = true;
                true
            }
        }
    }

    /// The history of typed lines; a pipe has none.
    pub(super) fn history(&mut self) -> Option<&mut History> {
        match self {
            Source::Terminal(editor) => Some(&mut editor.history),
            Source::Pipe(_) => None,
        }
    }

    /// The next line.
    ///
    /// # Errors
    /// The input failed before its end.
    pub(super) async fn next(&mut self, prompt: &str, client: &mut Client) -> Result<Next, Failure> {
        match self {
            Source::Terminal(editor) => editor.next(prompt, client).await,
            Source::Pipe(pipe) => pipe.next(client).await,
        }
    }
}

impl Pipe {
    fn open() -> Result<Pipe, Failure> {
        let interrupt = ctrl_c()?;
        let batches = read_lines(Box::new(io::stdin()), LINE_BYTES_MAX)?;
        Ok(Pipe { batches, waiting: VecDeque::new(), line: 0, has_ended: false, interrupt })
    }

    async fn next(&mut self, client: &mut Client) -> Result<Next, Failure> {
        if self.has_ended {
            return Ok(Next::End);
        }
        let mut done = Vec::new();
        while self.waiting.is_empty() {
            tokio::select! {
                batch = self.batches.recv() => match batch {
                    Some(batch) => self.waiting.extend(batch),
                    None => return Ok(Next::End),
                },
                _ = self.interrupt.next() => {
                    return Err(Failure::new(Code::Interrupted, format!("the shell was interrupted after line {}", self.line))
                        .cause("no request was in flight"));
                }
                // No call is open, so this never completes. It only keeps the connection alive.
                () = client.completions(&mut done) => done.clear(),
            }
        }
        self.line += 1;
        match self.waiting.pop_front().expect("a line waits") {
            Input::Line(mut line) => {
                if line.last() == Some(&b'\n') {
                    line.pop();
                }
                Ok(Next::Line(line))
            }
            Input::TooLong => Err(Failure::new(Code::InvalidLine, format!("line {} is too long", self.line))
                .cause(format!("over {} bytes", LINE_BYTES_MAX))),
            Input::Unreadable(error) => {
                Err(Failure::new(Code::LinesUnreadable, "cannot read the input").because(&error))
            }
        }
    }
}
