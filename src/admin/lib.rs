//! Administers a running cluster, without a terminal.
//!
//! An `Admin` sends the requests and makes the decisions; each module adds the methods for one subject. It returns a
//! `Failure` for what did not work, and reports an `Event` for what a user should know on the way.
//!
//! The stop permit and changes of members need only `Requests`, so a model of a cluster can run them. Everything else
//! needs a `Connection` to real nodes.

#![forbid(unsafe_code)]

pub mod certificates;
mod connection;
pub mod errors;
pub mod invitations;
pub mod leadership;
pub mod member_plan;
pub mod members;
pub mod permit;
pub mod quorums;
mod requests;
pub mod settings;
pub mod status;
pub mod store_errors;
#[cfg(test)]
mod testing;

use std::time::Duration;

use raftctl_client::Client;

pub use connection::{Connection, LocalFacts, WitnessCheck, start_client};
pub use requests::{Requests, StoredValue, WriteOutcome};

/// Default time for one request.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Something that a user should know, although the work continues.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The permit to stop `node` was refused, and is asked for again. Reported once for each wait.
    WaitingForPermit { node: String, cause: String },
    /// The permit relies on a witness that the voters could not check completely.
    WitnessDoubts(String),
    /// The limits of the cluster leave no room for a permit.
    StopsWithoutPermit { node: String, cause: String },
    /// The invited node replaces this learner, but will become a voter.
    ReplacesLearner(String),
    /// A voter cannot use the new witness.
    WitnessProblem { node: String, problem: String },
    /// The voters have checked the new witness, and the slowest needed `read_time`.
    WitnessMeasured { election_timeout: Duration, read_time: Duration },
}

/// An administrator of one cluster.
pub struct Admin<'a, R = Connection<'a>> {
    requests: R,
    /// The user's time limit, which replaces the default of each request.
    timeout: Option<Duration>,
    on_event: Box<dyn Fn(Event) + 'a>,
}

impl<'a, R> Admin<'a, R> {
    pub fn new(requests: R, timeout: Option<Duration>, on_event: impl Fn(Event) + 'a) -> Admin<'a, R> {
        Admin { requests, timeout, on_event: Box::new(on_event) }
    }

    /// The user's time limit, or else `default`.
    pub fn timeout_or(&self, default: Duration) -> Duration {
        self.timeout.unwrap_or(default)
    }

    fn emit(&self, event: Event) {
        (self.on_event)(event);
    }
}

impl<'a> Admin<'a> {
    /// An administrator that knows the cluster only through `client`.
    pub fn of(client: &'a mut Client, timeout: Option<Duration>, on_event: impl Fn(Event) + 'a) -> Admin<'a> {
        Admin::new(Connection::new(client), timeout, on_event)
    }

    /// Lets each report include what `look` finds out about the nodes on this machine.
    #[must_use]
    pub fn with_local_facts(mut self, look: impl Fn() -> LocalFacts + 'a) -> Admin<'a> {
        self.requests.local_facts = Box::new(look);
        self
    }

    /// The client, for requests that involve no decision.
    pub fn client(&mut self) -> &mut Client {
        self.requests.client
    }

    /// Waits on the runtime of the client.
    pub async fn pause(&mut self, time: Duration) {
        self.requests.pause(time).await;
    }

    fn local_facts(&self) -> LocalFacts {
        (self.requests.local_facts)()
    }
}
