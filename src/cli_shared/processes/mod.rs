//! Signals, the memory of this process, and the programs of users that commands start.

pub mod child_process;
pub mod interrupt;
pub mod memory_guard;
pub mod program_copy;
pub mod program_examples;
pub mod signal_relay;
pub mod signals;
