//! The commands that read and write keys, and coordinate programs.

#![forbid(unsafe_code)]

pub mod call;
pub mod elect;
pub mod get;
pub mod leases;
pub mod lock;
pub mod pipe;
pub mod scan;
pub mod shell;
pub mod submit;
pub mod watch;
