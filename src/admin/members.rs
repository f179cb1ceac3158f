//! Reads the configuration of a cluster, and changes it.

use std::time::Duration;

use raftctl_client::{Aim, ClientError};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::{Administration, AdministrationAnswer, Answer, MemberChange};
use raftctl_raft::{Config, LogId, Member, NodeId, TrustChange};

use crate::certificates::rotation::members_behind;
use crate::errors::{failure, unexpected_answer};
use crate::{Admin, REQUEST_TIMEOUT, Requests};

/// The word for the current leader.
pub const LEADER: &str = "leader";

/// Name of the request for the configuration in error messages.
pub const LIST_REQUEST: &str = "the request for the member list";

/// Time in which a healthy member applies a committed change.
const APPLY_TIMEOUT: Duration = Duration::from_secs(2);

/// Which members may still use the rights and settings from before a committed change.
pub struct Confirmations {
    pub unconfirmed: Vec<String>,
    /// Why no member could be asked.
    pub check_failure: Option<Failure>,
}

/// The configuration in force at the leader.
pub struct View {
    pub config: Config,
    pub at: LogId,
    /// The time with which the expiry of invitations is compared.
    pub log_time_ms: u64,
}

impl View {
    pub fn member(&self, name: &str) -> Result<&Member, Failure> {
        self.config.member_named(name).ok_or_else(|| {
            let names: Vec<&str> = self.config.members.iter().map(|member| member.name.as_str()).collect();
            Failure::new(Code::UnknownNode, format!("member {name} not found"))
                .cause(format!("the members are: {}", names.join(" ")))
                .fix(raftctl("member list"))
        })
    }

    /// The name of a member, or `n7` for a node that has left.
    pub fn name(&self, id: NodeId) -> String {
        self.config.name_of(id)
    }
}

impl Admin<'_> {
    /// Waits briefly until all members have applied the present configuration. If they cannot be asked, all members of
    /// `known` count as unconfirmed.
    pub async fn confirmations(&mut self, known: &Config) -> Confirmations {
        let (unconfirmed, check_failure) = match members_behind(self, APPLY_TIMEOUT).await {
            Ok(names) => (names, None),
            Err(failure) => (known.members.iter().map(|member| member.name.clone()).collect(), Some(failure)),
        };
        Confirmations { unconfirmed, check_failure }
    }
}

impl<R: Requests> Admin<'_, R> {
    /// Reads the configuration from the leader.
    pub async fn configuration(&mut self) -> Result<View, Failure> {
        match self.administer(LIST_REQUEST, Administration::Config, Aim::Leader).await? {
            AdministrationAnswer::Config { config, at, log_time_ms } => Ok(View { config: *config, at, log_time_ms }),
            _ => Err(unexpected_answer(LIST_REQUEST)),
        }
    }

    /// Changes the configuration, and waits until the change is committed. After a failure, asking again is safe (R81).
    /// `what` names the change in errors.
    pub async fn change(&mut self, what: &str, change: MemberChange) -> Result<LogId, Failure> {
        match self.administer(what, Administration::Change(change), Aim::Leader).await? {
            AdministrationAnswer::Changed { at } => Ok(at),
            _ => Err(unexpected_answer(what)),
        }
    }

    /// Sends a request about the cluster itself.
    pub async fn administer(
        &mut self,
        what: &str,
        request: Administration,
        aim: Aim,
    ) -> Result<AdministrationAnswer, Failure> {
        let shown_by = match &request {
            Administration::Change(MemberChange::Trust(TrustChange::Invite(_) | TrustChange::Withdraw(_))) => {
                "token list"
            }
            Administration::Change(MemberChange::Trust(_)) | Administration::Succeed | Administration::Renew => {
                "cert show"
            }
            _ => "member list",
        };
        let timeout = self.timeout_or(REQUEST_TIMEOUT);
        match self.requests.administer(request, aim, timeout).await {
            Ok(Answer::Administered(answer)) => Ok(answer),
            Ok(_) => Err(unexpected_answer(what)),
            Err(error @ ClientError::Unknown(_)) => {
                Err(failure(what, &error).fix(("before you try again, check whether it was: ", raftctl(shown_by))))
            }
            Err(error) => Err(failure(what, &error)),
        }
    }
}
