//! How raftctl describes a failure: a stable `Code`, what has failed, the cause, and the `advice` that helps.
//!
//! Every crate that talks to users returns a `Failure`. Only the command line prints one.

#![forbid(unsafe_code)]

pub mod advice;
mod code;
mod exit;
mod failure;
pub mod quoting;

pub use code::Code;
pub use exit::Exit;
pub use failure::{Circumstance, Failure, with_sources};
