//! Functions that the caller of this library provides for work in several steps: they send requests to the nodes, with
//! the caller's identity and time limits, report progress, and can end the work early.

use std::net::SocketAddr;
use std::time::Duration;

use raftctl_client::view::ClusterReport;
use raftctl_kv::api::MemberChange;
use raftctl_raft::Config;

use super::local::{LocalCluster, LocalNode};
use super::progress::Progress;

/// The settings that the user chose for a new node. The others have defaults.
#[derive(Clone, Copy, Debug, Default)]
pub struct NewNode<'a> {
    pub name: Option<&'a str>,
    pub listen: Option<SocketAddr>,
    pub advertise: Option<&'a str>,
    pub replaces: Option<&'a str>,
    pub is_learner: bool,
}

/// The caller of this library.
pub trait Operator {
    /// The caller's error for a failed request to the nodes.
    type Error;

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
    fn watch(&self, timeout: Duration, done: &dyn Fn(&ClusterReport) -> bool) -> Result<ClusterReport, Self::Error>;

    /// `watch` while a new node catches up. That may take long, so the caller may show that it is still waiting.
    ///
    /// # Errors
    /// As `watch`.
    fn watch_newcomer(
        &self,
        node: &str,
        timeout: Duration,
        done: &dyn Fn(&ClusterReport) -> bool,
    ) -> Result<ClusterReport, Self::Error>;

    /// Reads the configuration in force from the leader.
    ///
    /// # Errors
    /// No leader answers.
    fn config(&self) -> Result<Config, Self::Error>;

    /// Changes the members. The same change may be repeated. `what` describes it for error messages.
    ///
    /// # Errors
    /// The cluster refuses, or does not answer in time.
    fn change(&self, what: &str, change: MemberChange) -> Result<(), Self::Error>;

    /// Changes `raft:` and `limits:` of the whole cluster, each as `KEY=VALUE`.
    ///
    /// # Errors
    /// The cluster refuses, or does not answer in time.
    fn change_settings(&self, wanted: &[String]) -> Result<(), Self::Error>;

    /// The name of the leader, if there is one.
    ///
    /// # Errors
    /// No request can be sent.
    fn leader(&self) -> Result<Option<String>, Self::Error>;

    /// Transfers leadership to `to`, or to the most up-to-date voter. Returns the name of the new leader.
    ///
    /// # Errors
    /// No other node becomes the leader in time.
    fn transfer_leadership(&self, to: Option<&str>) -> Result<String, Self::Error>;

    /// Waits until the cluster permits the stop of this node. It permits no other stop until the node is back.
    ///
    /// # Errors
    /// Another node has the permit for too long, or no majority would remain.
    fn take_stop_permit(&self, node: &str) -> Result<(), Self::Error>;

    /// Waits for the permit before this node loses its vote. Another holder may count on that vote.
    ///
    /// # Errors
    /// Another node has the permit for too long.
    fn take_permit_to_leave(&self, node: &str) -> Result<(), Self::Error> {
        self.take_stop_permit(node)
    }

    /// Returns the permit once its node is back.
    ///
    /// # Errors
    /// The cluster does not answer in time.
    fn return_stop_permit(&self) -> Result<(), Self::Error>;

    /// Lets the cluster admit a node, and creates the node's directory, but does not start the node.
    ///
    /// # Errors
    /// The cluster refuses, or the directory cannot be created.
    fn admit(&self, name: &str, node: &NewNode<'_>, timeout: Duration) -> Result<LocalNode, Self::Error>;
}
