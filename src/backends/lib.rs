//! The backends of the loop in `raftctl_cluster::drive`. They observe, check and change the sites of a cluster: `local`
//! those on this machine, and `hosts` those on other machines.
//!
//! They reach the user through a `Terminal`. Each has a trait `Workstation` for what depends on the user's identity and
//! saved contexts.

#![forbid(unsafe_code)]

mod backups;
pub mod hosts;
pub mod local;

use std::time::Duration;

use raftctl_cluster::drive;
use raftctl_cluster::plan::action::Action;
use raftctl_cluster::plan::finding::Question;
use raftctl_diagnostic::Failure;
use raftctl_recovery::Frontend;
use raftctl_recovery::replacer::Verdict;

/// Lifetime of the token for a new node, which joins at once.
pub const TOKEN_TTL: Duration = Duration::from_secs(600);

/// The user of a command.
pub trait Terminal {
    /// The same user for `raftctl_recovery`. It also shows activities.
    fn frontend(&self) -> &dyn Frontend;

    fn report(&self, event: Event<'_>);

    /// Fails if the user does not agree.
    fn confirm(&self, questions: &[Question]) -> Result<(), Failure>;

    /// See `Backend::show_progress`.
    fn show_progress(&self, action_count: usize) -> Box<dyn Fn()>;

    fn is_interrupted(&self) -> bool;
}

pub enum Event<'a> {
    Loop(drive::Event<'a>),
    /// This action begins.
    Action(&'a Action),
    /// The decision about a new cluster.
    Verdict(&'a Verdict),
    Hosts(hosts::HostEvent<'a>),
    Local(local::LocalEvent<'a>),
}
