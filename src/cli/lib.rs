//! The entry of the command line: the list of all commands, and the way from arguments to an exit code.

#![forbid(unsafe_code)]

#[cfg(test)]
mod advice_tests;
mod command_list;
pub mod commands;
mod completions;
mod corrections;
mod guesses;
mod habits;
pub mod help;
mod misplaced;
mod names;
mod run;
mod surroundings;
mod usage;

use command_list::Cli;
pub use run::{main, main_with};
