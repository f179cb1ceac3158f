//! `raftctl log`: reads Raft logs from disk, whether or not nodes run.

mod answer_condition;
mod answers;
pub mod bisect;
mod bookkeeping;
mod calls;
mod configs;
pub mod diff;
pub mod export;
mod filters;
pub mod follow;
pub mod import;
mod listing;
mod outcomes;
mod program;
mod reading;
mod remote;
pub mod show;
pub mod stat;
pub mod state;
mod unread;
mod usage;
pub mod verify;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::terminal::output::{PREVIEW_CHARACTERS, start_within};
use raftctl_diagnostic::{Exit, Failure};

use self::unread::UnreadNodes;

/// Inspect Raft logs on disk, whether or not the nodes are running
#[derive(Clone, Debug, clap::Subcommand)]
#[command(add = facts::Heading("Inspect offline"))]
#[command(disable_help_subcommand = true)]
#[command(after_help = "\
Examples:
  raftctl log show n1
  raftctl log stat n1 --by prefix
  raftctl log diff n1 n2 n3
  raftctl log state n1 --at 120 --key colour
  raftctl log bisect n1 --read '{\"balance\": \"ann\"}' --until '< 0'
  raftctl log diff with-log.tar
  raftctl log show with-log.tar:n1 --tail 20

A directory stands for all nodes up to ten levels below it. If one of them cannot be read, a command names it, reads
the others, and then fails. Bundles are read directly: FILE:NODE selects one node, FILE all of them.")]
pub enum Command {
    /// Print log entries
    Show(Box<show::Args>),
    /// Check the integrity of logs; exits with 7 if one is damaged
    Verify(verify::Args),
    /// Compare logs; exits with 5 if uncommitted entries differ, 7 if committed ones do
    Diff(diff::Args),
    /// Count entries by size, term and time, or writes by key, prefix or author
    Stat(Box<stat::Args>),
    /// Show keys and values as of an entry, changes between entries, or the history of a key
    State(state::Args),
    /// Find the entry that first made a condition on a key, or on an answer of your program, true
    Bisect(bisect::Args),
    /// Export a log as JSON Lines
    Export(export::Args),
    /// Create a log directory from an export, for offline use
    Import(import::Args),
}

impl Command {
    /// Its NODE|PATH arguments; none if it also uses other files or programs of this machine, or chooses its log.
    pub fn sources(&self) -> Option<Vec<std::ffi::OsString>> {
        match self {
            Command::Show(arguments) => {
                Some(arguments.sources.clone()).filter(|sources| !sources.is_empty() || arguments.follow)
            }
            Command::Verify(arguments) => Some(arguments.sources.clone()),
            Command::Stat(arguments) => {
                Some(arguments.sources.clone()).filter(|sources| !sources.is_empty() || arguments.groups.by.is_none())
            }
            Command::Diff(arguments) => Some(arguments.sources.clone()),
            Command::State(arguments) => {
                arguments.source.clone().filter(|_| arguments.request.program.is_none()).map(|source| vec![source])
            }
            Command::Bisect(_) | Command::Export(_) | Command::Import(_) => None,
        }
    }
}

pub fn run(context: &Context, command: Command) -> Result<Exit, Failure> {
    let unread = &UnreadNodes::default();
    unread.conclude(match command {
        Command::Show(arguments) => show::run(context, unread, *arguments),
        Command::Verify(arguments) => verify::run(context, unread, arguments),
        Command::Diff(arguments) => diff::run(context, unread, arguments),
        Command::Stat(arguments) => stat::run(context, unread, *arguments),
        Command::State(arguments) => state::run(context, unread, arguments),
        Command::Bisect(arguments) => bisect::run(context, unread, arguments),
        Command::Export(arguments) => export::run(context, unread, arguments),
        Command::Import(arguments) => import::run(context, arguments),
    })
}

/// Name of a log in output: its node, or the path that the user typed.
fn name<'a>(node: Option<&'a str>, path: &'a str) -> &'a str {
    node.unwrap_or(path)
}

/// Ends work that may have shown a progress bar with a sentence for the person who watched it.
fn conclude(context: &Context, sentence: impl std::fmt::Display) {
    if context.printer.may_draw() {
        context.printer.note(sentence);
    }
}

/// The text of an entry. With `shorten`, only its beginning, for a table on a terminal.
fn preview(text: &str, shorten: bool) -> String {
    // The text has only printable characters already; escaping it again would double its backslashes.
    match start_within(text, PREVIEW_CHARACTERS) {
        start if shorten && start.len() < text.len() => format!("{start}…"),
        _ => text.to_owned(),
    }
}
