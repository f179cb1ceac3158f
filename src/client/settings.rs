//! Changes the settings of the whole cluster: the client repeats the request until it is certain that they are in
//! force.

use std::time::{Duration, Instant};

use bytes::Bytes;
use raftctl_kv::api::{Administration, AdministrationAnswer, Answer, ChangeProblem, RequestBody, SettingsChange};
use raftctl_raft::{LogId, Settings, SettingsRevision};
use raftctl_transport::identity::{DeclarationChange, KeepRequest};

use crate::calls::unexpected_response;
use crate::{Aim, Cause, Client, ClientError, Reply, status_in};

/// Pause before the next attempt.
const RETRY_AFTER: Duration = Duration::from_millis(100);

/// The settings in force at the leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SettingsInForce {
    pub settings: Settings,
    /// The configuration entry that carries the settings.
    pub at: LogId,
    pub is_committed: bool,
    /// Address of the witness with which one of two voters can go on alone.
    pub witness: Option<String>,
}

impl Client {
    /// # Errors
    /// There is no leader.
    pub async fn settings(&mut self, timeout: Duration) -> Result<SettingsInForce, ClientError> {
        let status = status_in(self.call(RequestBody::Status, Aim::Leader, timeout).await?)?;
        let (settings, at) = status.settings.ok_or_else(|| unexpected_response("a request for the settings"))?;
        let witness = status.witness.map(|witness| witness.address);
        Ok(SettingsInForce { settings, at, is_committed: status.commit >= at.index, witness })
    }

    /// The log time of the cluster, with which the ends of leases are compared.
    ///
    /// # Errors
    /// There is no leader.
    pub async fn log_time_ms(&mut self, timeout: Duration) -> Result<u64, ClientError> {
        Ok(status_in(self.call(RequestBody::Status, Aim::Leader, timeout).await?)?.log_time_ms)
    }

    /// The history of the settings, oldest first; the last ones are in force. A change that may still be rolled back is
    /// not included.
    ///
    /// # Errors
    /// There is no leader, or this identity is limited to prefixes.
    pub async fn settings_history(&mut self, timeout: Duration) -> Result<Vec<SettingsRevision>, ClientError> {
        let deadline = Instant::now() + timeout;
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            let in_force = self.settings(left).await?;
            let reply = self.call(RequestBody::Administer(Administration::Config), Aim::Leader, left).await?;
            let Answer::Administered(AdministrationAnswer::Config { config, at, .. }) = reply.answer else {
                return Err(unexpected_response("a request for the configuration"));
            };
            if config.settings_history.is_empty() {
                let because = "the cluster has no history of its settings, or this identity is limited".to_owned();
                return Err(ClientError::Invalid { because: because.into() });
            }
            if in_force.is_committed && in_force.at == at {
                return Ok(config.settings_history);
            }
            if deadline.saturating_duration_since(Instant::now()) < RETRY_AFTER {
                let because = "a change of the configuration is not committed yet".to_owned();
                return Err(ClientError::Unavailable(Cause::Refused { node: reply.node, because: because.into() }));
            }
            tokio::time::sleep(RETRY_AFTER).await;
        }
    }

    /// Changes the declared clients, and returns the entry once it is committed. The request may be repeated.
    ///
    /// # Errors
    /// The change may be in force after `Unknown`, and is not after any other error.
    pub async fn declare(&mut self, change: &DeclarationChange, timeout: Duration) -> Result<LogId, ClientError> {
        let json = Bytes::from(serde_json::to_vec(change).expect("a change is plain data"));
        self.repeat_change(RequestBody::Declare(json), timeout).await
    }

    /// Records that this cluster replaces others, and returns the entry once it is committed.
    ///
    /// # Errors
    /// As `declare`.
    #[doc(hidden)]
    pub async fn keep(&mut self, request: &KeepRequest, timeout: Duration) -> Result<LogId, ClientError> {
        let json = Bytes::from(serde_json::to_vec(request).expect("a request is plain data"));
        self.repeat_change(RequestBody::Keep(json), timeout).await
    }

    async fn repeat_change(&mut self, ask: RequestBody, timeout: Duration) -> Result<LogId, ClientError> {
        let deadline = Instant::now() + timeout;
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            match self.call(ask.clone(), Aim::Leader, left).await {
                Ok(Reply { answer: Answer::Administered(AdministrationAnswer::Changed { at }), .. }) => return Ok(at),
                Ok(_) => return Err(unexpected_response("a change of the configuration")),
                Err(ClientError::Unchanged { problem: ChangeProblem::NotNow, .. }) if left > 2 * RETRY_AFTER => {}
                Err(error) => return Err(error),
            }
            tokio::time::sleep(RETRY_AFTER).await;
        }
    }

    /// Applies `make` to the settings in force, and waits until the entry with the new settings is committed. Returns
    /// that entry. If another client changes the settings meanwhile, its change is kept and `make` runs again. If
    /// `make` changes nothing, nothing is written.
    ///
    /// # Errors
    /// The new settings may be in force after `Unknown`, and are not after any other error.
    pub async fn change_settings(
        &mut self,
        make: impl Fn(&Settings) -> Result<Settings, ClientError>,
        timeout: Duration,
    ) -> Result<LogId, ClientError> {
        let deadline = Instant::now() + timeout;
        let (mut was_sent, mut last) = (false, None);
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            let in_force = match self.settings(left).await {
                Err(error) if was_sent => return Err(error.after_a_lost_attempt()),
                // The cause of an earlier attempt says more than a timeout.
                Err(ClientError::Unavailable(cause)) => {
                    return Err(ClientError::Unavailable(last.unwrap_or(cause)));
                }
                in_force => in_force?,
            };
            let settings = make(&in_force.settings)?;
            if settings == in_force.settings && in_force.is_committed {
                return Ok(in_force.at);
            }
            let change = Box::new(SettingsChange { settings, only_if: Some(in_force.at) });
            let left = deadline.saturating_duration_since(Instant::now());
            match self.call(RequestBody::ChangeSettings(change), Aim::Leader, left).await {
                Ok(Reply { answer: Answer::Administered(AdministrationAnswer::Changed { at }), .. }) => return Ok(at),
                Ok(_) => return Err(unexpected_response("a change of settings")),
                Err(ClientError::Unknown(cause)) => (was_sent, last) = (true, Some(cause)),
                Err(ClientError::Unavailable(cause)) => last = Some(cause),
                Err(ClientError::Unchanged { problem: ChangeProblem::NotNow, because }) => {
                    last = Some(Cause::Refused { node: "the leader".to_owned(), because });
                }
                Err(error) if was_sent => return Err(error.after_a_lost_attempt()),
                Err(error) => return Err(error),
            }
            if deadline.saturating_duration_since(Instant::now()) < RETRY_AFTER {
                let last = last.unwrap_or(Cause::NoLeader);
                return Err(if was_sent { ClientError::Unknown(last) } else { ClientError::Unavailable(last) });
            }
            tokio::time::sleep(RETRY_AFTER).await;
        }
    }
}
