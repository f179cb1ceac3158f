//! The command line: its definition, and the way from arguments to an exit code.
//!
//! Each command has a file with its `Args` and `run(&Context, Args) -> Result<Exit, Failure>`. Data goes to stdout and
//! notes to stderr, both through `Context::printer`; commands return failures and never print them.

#![forbid(unsafe_code)]

// The layers, from the lowest up. Each uses only those before it.
mod text;

mod base;

mod terminal;

mod processes;

mod targets;

mod connection;

mod local;

mod hosts;

pub mod commands;

mod entry;

/// The programs that tests need, as in `tests/processes/`.
#[cfg(test)]
#[path = "../../tests/processes/common/needs.rs"]
mod needs;

pub use base::{arguments, facts, failure};
pub use connection::{remote, requests, status_report, store};
pub use entry::command_list::{Cli, Command};
pub use entry::run::{main, main_with};
pub use entry::{completions, help};
pub use targets::{node_settings, saved_contexts as contexts, selection};
pub use terminal::context::Context;
pub use terminal::{output, values};
pub use text::{catalogue, hints};
