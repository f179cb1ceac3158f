//! Shows a lesson in the browser: its text, questions and buttons stand beside the picture of its nodes or its story.
//!
//! `raftctl view` runs as a child process. It reads each card as a line of JSON. When the reader clicks a button, it
//! prints the line that the user would type in a terminal.

use std::cell::RefCell;
use std::ffi::OsString;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::process::{Child, ChildStdin, Command, Stdio};

use raftctl_cli_shared::base::threads;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_system::process::own_program;
use serde_json::{Value, json};
use tokio::sync::mpsc;

/// Length of a card in bytes. After a longer one, a question, a scene or the broken rule begins a new card.
const FULL_CARD_BYTES: usize = 400;

/// Maximum number of unread lines from the page.
const LINES_MAX: usize = 4;

/// A page with a lesson. The server ends when this is dropped.
pub(super) struct LessonPage {
    child: Child,
    pub(super) url: String,
    card: RefCell<Card>,
}

/// The card that is being written.
struct Card {
    input: ChildStdin,
    title: String,
    parts: Vec<Value>,
    /// Whether the page shows these parts already. Then the next part begins a new card.
    is_shown: bool,
}

impl Drop for LessonPage {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn page_failure(error: &io::Error) -> Failure {
    Failure::new(Code::CannotServe, "cannot show the lesson in a browser").because(error)
}

impl LessonPage {
    /// Serves the page for a cluster or for a story. Returns it with the channel for the reader's lines.
    ///
    /// # Errors
    /// The server does not start.
    pub(super) fn open(
        title: String,
        cluster: Option<&str>,
        story: Option<&OsString>,
        opens_browser: bool,
    ) -> Result<(LessonPage, mpsc::Receiver<String>), Failure> {
        let mut command = Command::new(own_program().map_err(|error| page_failure(&error))?);
        command.args(["view", "--lesson", "-q"]).args((!opens_browser).then_some("--no-open"));
        match (cluster, story) {
            (Some(cluster), _) => command.arg("--read-only").env("RAFTCTL_CLUSTER", cluster),
            (None, story) => command.args(story),
        };
        for name in ["RAFTCTL_ENDPOINT", "RAFTCTL_IDENTITY", "RAFTCTL_OUTPUT", "RAFTCTL_TIMEOUT"] {
            command.env_remove(name);
        }
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut child = command.spawn().map_err(|error| page_failure(&error))?;
        let (Some(input), Some(output)) = (child.stdin.take(), child.stdout.take()) else {
            unreachable!("both are pipes")
        };
        let mut output = BufReader::new(output).lines();
        let url = match output.next() {
            Some(Ok(url)) => url,
            _ => {
                let _ = child.wait();
                return Err(Failure::new(Code::CannotServe, "cannot show the lesson in a browser")
                    .cause("`raftctl view` has exited")
                    .fix(("without a browser: ", raftctl("learn"))));
            }
        };
        let (sender, lines) = mpsc::channel(LINES_MAX);
        // The thread ends with the server.
        threads::start(move || {
            output
                .map_while(Result::ok)
                .map(|line| sender.blocking_send(line))
                .take_while(Result::is_ok)
                .for_each(drop);
        })?;
        let card = RefCell::new(Card { input, title, parts: Vec::new(), is_shown: false });
        Ok((LessonPage { child, url, card }, lines))
    }

    /// Adds a part to the card. If the page shows the card already, the part begins a new one.
    pub(super) fn add(&self, part: Value) {
        let mut card = self.card.borrow_mut();
        if core::mem::replace(&mut card.is_shown, false) {
            card.parts.clear();
        }
        card.parts.push(part);
    }

    /// Whether the card has enough text, so that the next subject should begin a new one.
    pub(super) fn is_full(&self) -> bool {
        let card = self.card.borrow();
        !card.is_shown && card.parts.iter().map(|part| part.to_string().len()).sum::<usize>() > FULL_CARD_BYTES
    }

    /// Adds a part to the card even if the page shows it already, such as the meaning of a word.
    pub(super) fn add_to_shown(&self, part: Value) {
        let mut card = self.card.borrow_mut();
        card.is_shown = false;
        card.parts.push(part);
    }

    /// Shows the card. `wants` is what the reader can do next, and decides which buttons the card has.
    ///
    /// # Errors
    /// The server has ended.
    pub(super) fn show(&self, wants: &Value) -> Result<(), Failure> {
        let mut card = self.card.borrow_mut();
        card.is_shown = true;
        let line = json!({"title": card.title, "parts": card.parts, "wants": wants});
        writeln!(card.input, "{line}").and_then(|()| card.input.flush()).map_err(|error| page_failure(&error))
    }
}
