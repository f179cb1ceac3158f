//! The commands that need the definition of all others.

pub mod completions;
pub mod man;
pub mod version;
