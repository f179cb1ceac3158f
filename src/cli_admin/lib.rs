//! The commands that manage members, certificates, backups and settings.

#![forbid(unsafe_code)]

pub mod cert;
pub mod config;
pub mod context;
pub mod member;
pub mod recover;
pub mod restore;
pub mod snapshot;
pub mod token;
