//! `raftctl view --lesson`, which `raftctl learn --view` runs as a child process: it reads each card of the lesson as a
//! line from stdin, and prints each answer of the reader as a line.

use raftctl_cli_shared::Context;
use raftctl_diagnostic::Failure;
use raftctl_view::LessonCards;
use tokio::io::{AsyncBufReadExt as _, BufReader, stdin};
use tokio::sync::mpsc;

/// Passes on cards and answers until the lesson ends. Without a lesson it never returns.
///
/// # Errors
/// An answer cannot be printed.
pub(super) async fn connect(
    context: &Context,
    cards: Option<&LessonCards>,
    answers: Option<mpsc::Receiver<String>>,
) -> Result<(), Failure> {
    let Some((cards, mut answers)) = cards.zip(answers) else { return core::future::pending().await };
    let mut lines = BufReader::new(stdin()).lines();
    loop {
        tokio::select! {
            // `raftctl learn` closes the pipe at the end of the lesson.
            line = lines.next_line() => match line {
                Ok(Some(card)) => cards.show(&card),
                Ok(None) | Err(_) => return Ok(()),
            },
            Some(answer) = answers.recv() => {
                context.printer.line(&answer)?;
                context.printer.flush()?;
            }
        }
    }
}
