//! What every command declares and returns: its facts, arguments, input and failures.

pub mod arguments;
pub mod command_lines;
pub mod facts;
pub mod failure;
pub mod files;
pub mod input_lines;
pub mod invocation;
pub mod threads;
