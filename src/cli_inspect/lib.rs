//! The commands that inspect files offline.

#![forbid(unsafe_code)]

pub mod bundle;
pub mod inspect;
pub mod log;
#[cfg(test)]
mod testing;
