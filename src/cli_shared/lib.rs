//! What the commands share. Nothing here names a command.
//!
//! Each command has a file with its `Args` and `run(&Context, Args) -> Result<Exit, Failure>`, in one of the crates beside
//! this one. Data goes to stdout and notes to stderr, both through `Context::printer`; commands return failures and never
//! print them.

#![forbid(unsafe_code)]

// The layers, from the lowest up. Each uses only those before it.
pub mod text;

pub mod base;

pub mod terminal;

pub mod processes;

pub mod targets;

pub mod connection;

pub mod local;

pub mod hosts;

pub use terminal::context::Context;
