//! The requests to a real cluster, and the reports that are made from its answers.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use raftctl_client::view::{ClusterView, Evidence, LocalProcess};
use raftctl_client::{Aim, Client, ClientError, ClientOptions, Endpoint};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::{Administration, Answer, Consistency, RequestBody};
use raftctl_kv::state_machine::{Branch, Command, Condition, Operation, Outcome, Step, Test, Transaction, Update};
use raftctl_raft::{Index, NodeId};

use crate::{Requests, StoredValue, WriteOutcome};

/// A client, and a way to look at the nodes on this machine.
pub struct Connection<'a> {
    pub(crate) client: &'a mut Client,
    pub(crate) local_facts: Box<dyn Fn() -> LocalFacts + 'a>,
    created: Instant,
}

/// What this machine knows about its nodes without asking them.
#[derive(Clone, Debug, Default)]
pub struct LocalFacts {
    /// Their present addresses. A node may have been started at another one since the last report.
    pub endpoints: Vec<Endpoint>,
    pub processes: BTreeMap<NodeId, LocalProcess>,
    pub evidence: Evidence,
}

impl LocalFacts {
    /// The members that are known not to answer, because their processes are down or paused.
    pub fn silent(&self) -> Vec<NodeId> {
        self.processes.iter().filter(|(_, process)| !process.running || process.paused).map(|(id, _)| *id).collect()
    }
}

/// How current the nodes' knowledge of the witness must be.
#[derive(Clone, Copy, Debug)]
pub struct WitnessCheck {
    /// Age at which a node is asked to check again. It does so at most once a second.
    age_max: Duration,
    /// Time to wait for the result.
    wait: Duration,
}

impl WitnessCheck {
    /// For a decision, or a report that is made once.
    pub const NOW: WitnessCheck = WitnessCheck { age_max: Duration::ZERO, wait: Duration::from_secs(5) };

    /// For a screen that is refreshed: a later round shows the result.
    pub const NOW_AND_THEN: WitnessCheck = WitnessCheck { age_max: Duration::from_secs(10), wait: Duration::ZERO };
}

/// Must be called inside a runtime. Fails if the identity cannot be used for TLS.
pub fn start_client(options: ClientOptions) -> Result<Client, Failure> {
    Client::start(options).map_err(|error| Failure::new(Code::ClientFailed, "cannot start the client").because(&error))
}

impl<'a> Connection<'a> {
    pub(crate) fn new(client: &'a mut Client) -> Connection<'a> {
        Connection { client, local_facts: Box::new(LocalFacts::default), created: Instant::now() }
    }

    /// Asks all members once, except those that `local` knows to be silent.
    pub(crate) async fn report_with(&mut self, local: LocalFacts, wait: Duration, check: WitnessCheck) -> ClusterView {
        for endpoint in &local.endpoints {
            self.client.learn(endpoint);
        }
        let mut answers = self.client.status_of_all(&local.silent(), wait).await;
        self.client.check_witness(&mut answers, check.age_max, check.wait).await;
        ClusterView::of(&answers, &local.evidence, &local.processes, jiff::Timestamp::now())
    }
}

impl Requests for Connection<'_> {
    fn now(&self) -> Duration {
        self.created.elapsed()
    }

    async fn pause(&mut self, time: Duration) {
        tokio::time::sleep(time).await;
    }

    async fn report(&mut self, wait: Duration) -> Result<ClusterView, Failure> {
        let local = (self.local_facts)();
        Ok(self.report_with(local, wait, WitnessCheck::NOW).await)
    }

    async fn read(&mut self, key: &str, timeout: Duration) -> Result<Option<StoredValue>, ClientError> {
        let read = self.client.get(key, Consistency::Linearizable, Index(0), timeout).await?;
        Ok(read.item.map(|item| StoredValue { value: item.value, revision: item.revision }))
    }

    async fn write_if(
        &mut self,
        key: &str,
        test: Test,
        operations: Vec<Operation>,
        timeout: Duration,
    ) -> Result<WriteOutcome, ClientError> {
        let step = |operation| Step::Write(Command { key: key.into(), operation });
        let transaction = Transaction {
            conditions: vec![Condition { key: key.into(), test }],
            then: operations.into_iter().map(step).collect(),
            otherwise: Vec::new(),
        };
        // With a session, a write is repeated across a change of leader.
        self.client.open_session();
        let written = self.client.write(&Update::Transaction(transaction), timeout).await?;
        Ok(match written.outcome {
            Outcome::Transaction(outcome) if outcome.branch == Branch::Then => WriteOutcome::Applied(written.revision),
            Outcome::Transaction(_) => WriteOutcome::TestFailed,
            _ => WriteOutcome::TooLarge,
        })
    }

    async fn administer(
        &mut self,
        request: Administration,
        aim: Aim,
        timeout: Duration,
    ) -> Result<Answer, ClientError> {
        Ok(self.client.call(RequestBody::Administer(request), aim, timeout).await?.answer)
    }
}
