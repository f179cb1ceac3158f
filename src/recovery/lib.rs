//! Brings data back, without a terminal.
//!
//! `earlier_state` chooses the state at a moment in the directories of nodes or in one of the `archives`.
//! `running_nodes` does so in a running cluster, whose logs it reads through `remote_log`. `keys` puts keys of such a
//! state back, and `waiting_node` decides whether a container may begin a new cluster with it.
//!
//! `manual` recovers a cluster that has lost its majority, and is not managed over SSH. On hosts, the planner of
//! `raftctl_cluster` does that, and `of_pod` on Kubernetes. Each of them, and each restore, asks the `replacer`.
//! `keeping` lets a running cluster replace the other archives of its name.

#![forbid(unsafe_code)]

pub mod archives;
pub mod earlier_state;
pub mod keeping;
pub mod keys;
pub mod log_failures;
pub mod manual;
pub mod of_pod;
mod recent_keys;
pub mod remote_log;
pub mod replacer;
pub mod running_nodes;
#[cfg(test)]
mod testing;
pub mod waiting_node;

use std::fmt::Display;
use std::path::Path;
use std::time::Duration;

use raftctl_cluster::make::Backup;
use raftctl_cluster::plan::site::Route;
use raftctl_cluster::plan::witness::{NamedWitness, WitnessContents};
use raftctl_diagnostic::Failure;
use raftctl_diagnostic::advice::Advice;
use raftctl_inspect::log::Source;
use raftctl_inspect::stopped_nodes::Doubt;
use raftctl_raft::Index;
use raftctl_storage::snapshot_file::Loaded;
use raftctl_storage::snapshot_file::label::BackupLabel;

pub use raftctl_objects::share_terminal_with_logins;

/// The program that calls this library. It informs the user, and does the work that involves no decision.
pub trait Frontend {
    /// The user's time limit, which replaces the default of each request.
    fn timeout(&self) -> Option<Duration>;

    /// Reports a problem that does not affect the result.
    fn warn(&self, message: &dyn Display);

    /// Reports that data is lost, or that the result may not be the one that the user wants.
    fn alert(&self, message: &dyn Display);

    /// Says which state a new cluster begins with, and what that may lack.
    fn announce(&self, found: &earlier_state::ChosenState) {
        found.doubts.iter().for_each(|doubt| self.alert(doubt));
    }

    /// The text of an advice, with commands that are safe to paste.
    fn worded(&self, advice: Advice) -> String {
        advice.to_string()
    }

    /// Calls `work` once. Its progress is not known.
    fn show_activity(&self, activity: &str, work: &mut dyn FnMut());

    /// Returns a function that takes each number of bytes that is done. The activity ends when that is dropped.
    fn progress(&self, activity: &str, total_bytes: u64) -> Box<dyn Fn(u64)>;

    fn read_backup(&self, file: &Path) -> Result<Backup, Failure>;

    /// None for a file without a label, such as a backup of etcd.
    fn read_label(&self, file: &Path) -> Result<Option<BackupLabel>, Failure>;

    /// Runs the calls since the last snapshot again, so that `loaded` has the last state of the user's program. Returns
    /// which calls are lost if the `command` is `off`. `backup` is the last entry of a backup that `loaded` began with.
    fn complete_program(
        &self,
        source: &Source,
        command: Option<&str>,
        loaded: &mut Loaded,
        backup: Option<Index>,
    ) -> Result<Option<Doubt>, Failure>;

    /// An error completes the sentence "the witness …".
    fn read_witness(&self, witness: &NamedWitness) -> Result<(Route, WitnessContents), String>;

    fn close_witness(&self, witness: &NamedWitness) -> Result<(), String>;
}

impl dyn Frontend + '_ {
    pub fn timeout_or(&self, default: Duration) -> Duration {
        self.timeout().unwrap_or(default)
    }

    /// Says which snapshots the replays of this log have skipped.
    pub fn report_skipped(&self, source: &Source) {
        source.take_warnings().iter().for_each(|warning| self.warn(warning));
    }

    pub fn during<T>(&self, activity: &str, work: impl FnOnce() -> T) -> T {
        let mut work = Some(work);
        let mut result = None;
        self.show_activity(activity, &mut || result = work.take().map(|work| work()));
        result.expect("the frontend calls the work once")
    }
}
