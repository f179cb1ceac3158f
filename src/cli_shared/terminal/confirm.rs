//! Asks the user before a command does something that cannot be undone.

use std::io::{BufRead as _, IsTerminal as _};

use raftctl_diagnostic::advice::same_command;
use raftctl_diagnostic::{Code, Failure};
use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::Errno;

use crate::Context;
use crate::terminal::bars::without_bars;
use crate::terminal::plan::Line;

/// Asks the user to confirm, unless `yes` is set. Then it prints what is confirmed with that.
///
/// # Errors
/// The user has not confirmed, or has pressed Ctrl-C; or there is no terminal.
pub fn confirm(context: &Context, yes: bool, question: &str) -> Result<(), Failure> {
    if yes {
        context.printer.note(format_args!("confirmed with --yes: {question}"));
        return Ok(());
    }
    if !std::io::stdin().is_terminal() {
        return Err(Failure::new(Code::NotConfirmed, format!("not confirmed: {question}"))
            .cause("there is no terminal to prompt on")
            .fix(("use --yes", same_command().with_flag("--yes").implied())));
    }
    let prompt = if question.contains('\n') { "\ncontinue?" } else { "" };
    context.printer.question(format_args!("{question}{prompt} [y/N]"));
    without_bars(|| read_answer(question))
}

fn read_answer(question: &str) -> Result<(), Failure> {
    let mut stdin = std::io::stdin().lock();
    // If an earlier request has installed a handler for Ctrl-C, only `poll` returns after that signal: `read_line`
    // would continue to wait.
    if poll(&mut [PollFd::new(&stdin, PollFlags::IN)], None) == Err(Errno::INTR) {
        return Err(
            Failure::new(Code::Interrupted, "the question was interrupted").cause(format!("not confirmed: {question}"))
        );
    }
    let mut answer = String::new();
    match stdin.read_line(&mut answer) {
        Ok(_) if matches!(answer.trim(), "y" | "Y" | "yes") => Ok(()),
        _ => Err(Failure::new(Code::NotConfirmed, format!("not confirmed: {question}"))),
    }
}

/// Asks once about several actions, each on its own line.
///
/// # Errors
/// As `confirm`.
pub fn confirm_all(context: &Context, yes: bool, cluster: &str, lines: &[Line]) -> Result<(), Failure> {
    let question = match lines {
        [only] => format!("{cluster}: {}", only.text),
        _ => lines.iter().fold(format!("{cluster}: this command will"), |all, line| format!("{all}\n  - {line}")),
    };
    confirm(context, yes, &question)
}
