//! Reads and changes the settings that all members share, their witness and their declared clients.

use std::time::{Duration, Instant};

use raftctl_client::{ClientError, SettingsInForce};
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::{Explanation, WitnessFacts, previous_release};
use raftctl_raft::{ENTRY_VERSION_OF_DECLARATIONS, LogId, Settings};
use raftctl_transport::identity::DeclarationChange;
use raftctl_witness::CHECK_PAUSE_MIN;

use crate::errors::failure;
use crate::{Admin, Event, REQUEST_TIMEOUT};

/// Name of the change in error messages.
pub const CHANGE: &str = "the settings change";

/// The default time limit for a change of the witness: the leader tests it, which takes long with a distant store.
const WITNESS_TIMEOUT: Duration = Duration::from_secs(90);

/// Time of a voter's first read above which another one is measured: the first one may have included a login.
const FIRST_READ_TIME_MAX: Duration = Duration::from_millis(50);

/// Time to wait for the voters to check a new witness.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// Time that a leader gets to find out that all members run a new version, for example after their start.
const VERSION_TIMEOUT: Duration = Duration::from_secs(3);

const VERSION_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The failure for declared clients in a cluster with an older member.
pub fn clients_need_upgrade(cause: impl Into<String>) -> Failure {
    Failure::new(
        Code::IdentityTooNew,
        "the cluster does not support `clients`, `client_ca` and `etcd_password_login` yet",
    )
    .cause(cause)
    .fix("upgrade all members, and finish the upgrade; until then, leave these keys out")
}

impl Admin<'_> {
    /// The settings in force; none when no leader reports them.
    pub async fn settings(&mut self) -> Option<SettingsInForce> {
        let timeout = self.timeout_or(REQUEST_TIMEOUT);
        self.client().settings(timeout).await.ok()
    }

    /// Applies `make` to the settings in force, again if another client changes them meanwhile. Returns the entry with
    /// which the new settings come into force.
    pub async fn change_settings(
        &mut self,
        make: &dyn Fn(&Settings) -> Result<Settings, Failure>,
    ) -> Result<LogId, Failure> {
        let invalid = |failure: Failure| ClientError::Invalid { because: failure.cause.unwrap_or(failure.what).into() };
        let timeout = self.timeout_or(REQUEST_TIMEOUT);
        let changed = self.client().change_settings(|in_force| make(in_force).map_err(invalid), timeout).await;
        changed.map_err(|error| failure(CHANGE, &error))
    }

    /// Changes who may use the cluster. Returns the entry of the change.
    pub async fn declare(&mut self, change: &DeclarationChange) -> Result<LogId, Failure> {
        let deadline = Instant::now() + VERSION_TIMEOUT;
        while self.configuration().await?.config.entry_version < ENTRY_VERSION_OF_DECLARATIONS {
            if Instant::now() >= deadline {
                return Err(clients_need_upgrade(self.older_members().await));
            }
            self.pause(VERSION_POLL_INTERVAL).await;
        }
        let timeout = self.timeout_or(REQUEST_TIMEOUT);
        self.client().declare(change, timeout).await.map_err(|error| failure("the change of the clients", &error))
    }

    /// Says which members keep the cluster from the entry version of declarations.
    async fn older_members(&mut self) -> String {
        let mut causes = Vec::new();
        for (endpoint, status) in self.status_of_all(CHECK_TIMEOUT).await {
            match status {
                Ok(status) if status.speaks >= ENTRY_VERSION_OF_DECLARATIONS => {}
                Ok(status) => causes.push(format!("{} understands only entry version {}", status.name, status.speaks)),
                Err(_) => causes.push(format!("{} does not answer", endpoint.name)),
            }
        }
        causes.push(format!("these keys need entry version {ENTRY_VERSION_OF_DECLARATIONS} on all members"));
        causes.join("; ")
    }

    /// Gives the cluster the witness at `address`, or none if the address is empty. Returns the entry of the change.
    pub async fn change_witness(&mut self, address: &str) -> Result<LogId, Failure> {
        let timeout = self.timeout_or(WITNESS_TIMEOUT);
        let changed = self.client().set_witness(address, timeout).await;
        let at = changed.map_err(|error| self.witness_failure(&error))?;
        if !address.is_empty() {
            self.check_new_witness().await;
        }
        Ok(at)
    }

    /// Reports what the voters make of their new witness. Only the leader has tested it so far.
    async fn check_new_witness(&mut self) {
        let mut answers = self.status_of_all(CHECK_TIMEOUT).await;
        let client = self.client();
        client.check_witness(&mut answers, Duration::ZERO, CHECK_TIMEOUT).await;
        let is_slow = |witness: &WitnessFacts| Duration::from_millis(witness.read_ms) > FIRST_READ_TIME_MAX;
        if client.statuses().values().filter_map(|status| status.witness.as_ref()).any(is_slow) {
            tokio::time::sleep(CHECK_PAUSE_MIN).await;
            client.check_witness(&mut answers, Duration::ZERO, CHECK_TIMEOUT).await;
        }
        let mut slowest = None;
        for status in answers.iter().filter_map(|(_, status)| status.as_ref().ok()) {
            let Some(witness) = &status.witness else { continue };
            if let Some(problem) = &witness.problem {
                self.emit(Event::WitnessProblem { node: status.name.clone(), problem: problem.clone() });
            } else if witness.age_ms.is_some() {
                slowest = slowest.max(Some((witness.read_ms, status.election_timeout_ms)));
            }
        }
        if let Some((read_ms, election_timeout_ms)) = slowest {
            self.emit(Event::WitnessMeasured {
                election_timeout: Duration::from_millis(election_timeout_ms),
                read_time: Duration::from_millis(read_ms),
            });
        }
    }

    fn witness_failure(&self, error: &ClientError) -> Failure {
        match error {
            ClientError::Invalid { because } => {
                let Explanation { text, advice, .. } = previous_release::with_advice_from_text(because);
                let steps = advice.map_or_else(Advice::default, |steps| (*steps, "\n").into());
                let explain = raftctl("explain").with(Code::WitnessUnusable);
                let fix = (steps, "see the requirements for a witness: ", explain);
                Failure::new(Code::WitnessUnusable, "the cluster cannot use this witness").cause(text).fix(fix)
            }
            error => failure("the witness change", error),
        }
    }
}
