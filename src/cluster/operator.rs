//! Functions that the caller of this library provides for work in several steps: they send requests to the nodes, with
//! the caller's identity and time limits, report progress, and can end the work early.

use std::time::Duration;

use raftctl_client::view::ClusterView;
use raftctl_diagnostic::Failure;
use raftctl_kv::api::MemberChange;
use raftctl_raft::{Config, Index};

use super::local::LocalCluster;
use super::progress::Progress;

/// The requests that change the members and the settings. Pods need no others.
pub trait Membership {
    /// Reads the configuration in force from the leader.
    ///
    /// # Errors
    /// No leader answers.
    fn config(&self) -> Result<Config, Failure>;

    /// Changes the members. The same change may be repeated. `what` describes it for error messages.
    ///
    /// # Errors
    /// The cluster refuses, or does not answer in time.
    fn change(&self, what: &str, change: MemberChange) -> Result<(), Failure>;

    /// Changes `raft:` and `limits:` of the whole cluster, each as `KEY=VALUE`.
    ///
    /// # Errors
    /// The cluster refuses, or does not answer in time.
    fn change_settings(&self, wanted: &[String]) -> Result<(), Failure>;

    /// Waits for the permit before this node loses its vote. Another holder may count on that vote.
    ///
    /// # Errors
    /// Another node has the permit for too long.
    fn take_permit_to_leave(&self, node: &str) -> Result<(), Failure>;

    /// Returns the permit once its node is back.
    ///
    /// # Errors
    /// The cluster does not answer in time.
    fn return_stop_permit(&self) -> Result<(), Failure>;
}

/// The caller of this library.
pub trait Operator: Membership {
    fn cluster(&self) -> &LocalCluster;

    /// The time limit that the user has set for each step, or else `default`.
    fn timeout_or(&self, default: Duration) -> Duration;

    /// Whether the user wants the work to end before its next step.
    fn is_interrupted(&self) -> bool;

    fn report_progress(&self, progress: Progress<'_>);

    /// Requests the status of all members repeatedly until `done` returns true or the time is over. Returns the last
    /// report.
    ///
    /// # Errors
    /// No request can be sent.
    fn watch(&self, timeout: Duration, done: &dyn Fn(&ClusterView) -> bool) -> Result<ClusterView, Failure>;

    /// `watch` while a new node catches up. That may take long, so the caller may show that it is still waiting.
    fn watch_newcomer(
        &self,
        _node: &str,
        timeout: Duration,
        done: &dyn Fn(&ClusterView) -> bool,
    ) -> Result<ClusterView, Failure> {
        self.watch(timeout, done)
    }

    /// The name of the leader, if there is one.
    ///
    /// # Errors
    /// No request can be sent.
    fn leader(&self) -> Result<Option<String>, Failure>;

    /// Transfers leadership to `to`, or to the most up-to-date voter. Returns the name of the new leader.
    ///
    /// # Errors
    /// No other node becomes the leader in time.
    fn transfer_leadership(&self, to: Option<&str>) -> Result<String, Failure>;

    /// Waits until this node has a snapshot with its program's state after `applied`, or says that it cannot take one.
    ///
    /// # Errors
    /// The node does neither in time.
    fn save_program(&self, node: &str, applied: Index) -> Result<(), Failure>;

    /// Waits until the cluster permits the stop of this node. It permits no other stop until the node is back.
    ///
    /// # Errors
    /// Another node has the permit for too long, or no majority would remain.
    fn take_stop_permit(&self, node: &str) -> Result<(), Failure>;
}
