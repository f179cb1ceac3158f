//! Connects commands with clusters on hosts.
//!
//! `visit` opens the sessions, and `access` gives commands an identity and a tunnel for their usual requests.
//! `machines` offers both to `raftctl_backends`, and `wording` has the words for plans and findings.

pub mod access;
pub mod former_hosts;
pub mod forward;
pub mod machines;
pub mod visit;
pub mod wording;
