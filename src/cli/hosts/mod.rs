//! Connects commands with clusters on hosts.
//!
//! `visit` opens the sessions, and `access` gives commands an identity and a tunnel for their usual requests.
//! `machines` offers both to `raftctl_backends`, and `wording` has the words for plans and findings.

pub(crate) mod access;
pub(crate) mod former_hosts;
pub(crate) mod forward;
pub(crate) mod machines;
pub(crate) mod visit;
pub(crate) mod wording;
