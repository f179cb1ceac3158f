//! Runs the line editor in its own thread: it blocks while the user types, and the connection must stay alive
//! meanwhile.
//!
//! The thread reads one line per request, and none while a command runs. So the terminal is then in its normal mode and
//! Ctrl-C is a signal. To complete keys, the thread requests them from the shell and waits briefly.
//!
//! If the terminal marks pasted lines, they arrive as one. Otherwise they look like fast typing: the editor reads
//! several at once, and keeps the lines after the first for the next requests.

use std::collections::VecDeque;
use std::sync::mpsc as blocking;
use std::time::Duration;

use raftctl_cli_shared::base::threads;
use raftctl_cli_shared::connection::candidates;
use raftctl_client::Client;
use raftctl_diagnostic::{Code, Failure};
use rustyline::completion::Completer;
use rustyline::error::ReadlineError;
use rustyline::highlight::Highlighter;
use rustyline::hint::Hinter;
use rustyline::history::MemHistory;
use rustyline::validate::Validator;
use tokio::sync::mpsc;

use super::complete::{self, Completions};
use super::history::{History, LINES_MAX};

/// Maximum time that a TAB waits for keys.
const KEYS_TIMEOUT: Duration = Duration::from_millis(150);

/// The next input of the user.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Next {
    /// Without its line end.
    Line(Vec<u8>),
    /// Ctrl-C at the prompt.
    Cleared,
    End,
}

pub(super) struct Editor {
    pub(super) history: History,
    requests: blocking::Sender<ReadLineRequest>,
    messages: mpsc::Receiver<Message>,
    /// Pasted lines that wait to be run.
    pasted: VecDeque<String>,
    /// The newest line of the history that the thread has received.
    newest_sent: Option<String>,
    /// Whether the thread must drop the lines that the user has typed ahead.
    drops_typed_ahead: bool,
}

/// A request for one line.
struct ReadLineRequest {
    prompt: String,
    /// The line that was added to the history since the last request.
    new_line: Option<String>,
    /// The whole history, for a new editor without the lines that were typed ahead.
    restart: Option<Vec<String>>,
}

/// A message of the thread.
enum Message {
    Line(String),
    Cleared,
    End,
    Failed(ReadlineError),
    /// A request for keys, which the editor needs soon.
    Keys {
        prefix: Vec<u8>,
        answer: blocking::Sender<Vec<String>>,
    },
}

impl Editor {
    /// # Errors
    /// There is no terminal to write to.
    pub(super) fn open(history: History, nodes: Vec<String>) -> Result<Editor, Failure> {
        let (requests, received) = blocking::channel();
        let (sender, messages) = mpsc::channel(1);
        let lines: Vec<String> = history.lines().cloned().collect();
        let (ready, is_ready) = blocking::channel();
        let helper = Helper { nodes, messages: sender };
        // The thread ends with the process, because a read of a terminal cannot be interrupted.
        threads::start(move || {
            let editor = match make_editor(helper.clone(), &lines) {
                Ok(editor) => editor,
                Err(error) => return drop(ready.send(Err(error))),
            };
            drop(ready.send(Ok(())));
            read_lines(editor, &helper, &received);
        })?;
        match is_ready.recv() {
            Ok(Ok(())) => {}
            Ok(Err(error)) => return Err(unreadable(&error)),
            Err(_) => unreachable!("the thread reports whether it is ready"),
        }
        let newest_sent = history.lines().last().cloned();
        Ok(Editor { history, requests, messages, pasted: VecDeque::new(), newest_sent, drops_typed_ahead: false })
    }

    pub(super) async fn next(&mut self, prompt: &str, client: &mut Client) -> Result<Next, Failure> {
        if let Some(line) = self.pasted.pop_front() {
            return Ok(Next::Line(line.into_bytes()));
        }
        let newest = self.history.lines().last().cloned();
        let new_line = newest.clone().filter(|_| newest != self.newest_sent);
        self.newest_sent = newest;
        let no_terminal = || Failure::new(Code::LinesUnreadable, "the terminal is gone");
        let restart = std::mem::take(&mut self.drops_typed_ahead).then(|| self.history.lines().cloned().collect());
        self.requests
            .send(ReadLineRequest { prompt: prompt.to_owned(), new_line, restart })
            .map_err(|_| no_terminal())?;
        let mut done = Vec::new();
        loop {
            let message = tokio::select! {
                message = self.messages.recv() => message.ok_or_else(no_terminal)?,
                // No call is open, so this never completes. It only keeps the connection alive.
                () = client.completions(&mut done) => {
                    done.clear();
                    continue;
                }
            };
            match message {
                Message::Line(text) => {
                    self.pasted.extend(text.split('\n').map(str::to_owned));
                    let first = self.pasted.pop_front().unwrap_or_default();
                    return Ok(Next::Line(first.into_bytes()));
                }
                Message::Cleared => return Ok(Next::Cleared),
                Message::End => return Ok(Next::End),
                Message::Failed(error) => return Err(unreadable(&error)),
                // The editor may have stopped waiting.
                Message::Keys { prefix, answer } => {
                    drop(answer.send(candidates::request_keys(client, &prefix).await));
                }
            }
        }
    }

    /// Drops the lines that were pasted after the last command. Returns whether there were any.
    pub(super) fn forget_pasted(&mut self) -> bool {
        self.drops_typed_ahead = true;
        !std::mem::take(&mut self.pasted).is_empty()
    }
}

fn make_editor(helper: Helper, lines: &[String]) -> rustyline::Result<rustyline::Editor<Helper, MemHistory>> {
    let config = rustyline::Config::builder()
        .max_history_size(LINES_MAX)?
        .history_ignore_dups(true)?
        .completion_type(rustyline::CompletionType::List)
        .build();
    let history = MemHistory::with_config(&config);
    let mut editor = rustyline::Editor::with_history(config, history)?;
    editor.set_helper(Some(helper));
    for line in lines {
        editor.add_history_entry(line.as_str())?;
    }
    Ok(editor)
}

fn read_lines(
    mut editor: rustyline::Editor<Helper, MemHistory>,
    helper: &Helper,
    requests: &blocking::Receiver<ReadLineRequest>,
) {
    while let Ok(ReadLineRequest { prompt, new_line, restart }) = requests.recv() {
        let prepared = match restart {
            // The editor does not return the lines that it has read ahead, so a new editor replaces it.
            Some(lines) => make_editor(helper.clone(), &lines).map(|fresh| editor = fresh),
            None => new_line.map_or(Ok(()), |line| editor.add_history_entry(line).map(drop)),
        };
        let message = match prepared.and_then(|()| editor.readline(&prompt)) {
            Ok(line) => Message::Line(line),
            Err(ReadlineError::Interrupted) => Message::Cleared,
            Err(ReadlineError::Eof) => Message::End,
            Err(error) => Message::Failed(error),
        };
        if helper.messages.blocking_send(message).is_err() {
            return;
        }
    }
}

fn unreadable(error: &ReadlineError) -> Failure {
    Failure::new(Code::LinesUnreadable, "cannot use the terminal")
        .because(error)
        .fix("pass the commands through a pipe")
}

/// Finds completions for the editor while the user types.
#[derive(Clone)]
struct Helper {
    nodes: Vec<String>,
    messages: mpsc::Sender<Message>,
}

impl Helper {
    fn keys(&self, prefix: Vec<u8>) -> Vec<String> {
        let (answer, keys) = blocking::channel();
        if self.messages.blocking_send(Message::Keys { prefix, answer }).is_err() {
            return Vec::new();
        }
        keys.recv_timeout(KEYS_TIMEOUT).unwrap_or_default()
    }
}

impl Completer for Helper {
    type Candidate = String;

    fn complete(
        &self,
        line: &str,
        position: usize,
        _: &rustyline::Context<'_>,
    ) -> rustyline::Result<(usize, Vec<String>)> {
        let (start, completions) = complete::completions(&line[..position], &self.nodes);
        let candidates = match completions {
            Completions::Words(words) => words,
            Completions::Keys(prefix) => self.keys(prefix).iter().filter_map(|key| complete::quoted(key)).collect(),
        };
        Ok((start, candidates))
    }
}

impl Hinter for Helper {
    type Hint = String;
}

impl Highlighter for Helper {}

impl Validator for Helper {}

impl rustyline::Helper for Helper {}
