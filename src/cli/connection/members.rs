//! Functions that the commands about members, tokens and certificates share: they read the configuration of the
//! cluster, and change it.

use raftctl_client::{Aim, Client, ClientError};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::{Administration, AdministrationAnswer, Answer, MemberChange, RequestBody};
use raftctl_raft::{Config, LogId, Member, NodeId, TrustChange};

use crate::Context;
use crate::connection::remote;

/// The configuration in force at the leader.
pub struct View {
    pub config: Config,
    pub at: LogId,
    /// The time with which the expiry of invitations is compared.
    pub log_time_ms: u64,
}

impl View {
    /// # Errors
    /// There is no such member.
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

/// Reads the configuration from the leader of the selected cluster.
///
/// # Errors
/// No cluster is selected, or no node answers.
pub fn look(context: &Context) -> Result<View, Failure> {
    remote::read_with_client(context, None, "the request for the member list", async |client| {
        view(context, client).await
    })
}

/// Reads the members and their configuration with an existing client.
pub async fn view(context: &Context, client: &mut Client) -> Result<View, Failure> {
    let what = "the request for the member list";
    match administer(context, client, what, Administration::Config, Aim::Leader).await? {
        AdministrationAnswer::Config { config, at, log_time_ms } => Ok(View { config: *config, at, log_time_ms }),
        _ => Err(remote::unexpected_answer(what)),
    }
}

/// Changes the members, and waits until the change is committed.
///
/// # Errors
/// The cluster refuses, or does not answer in time; asking again is safe (R81).
pub async fn change(
    context: &Context,
    client: &mut Client,
    what: &str,
    change: MemberChange,
) -> Result<LogId, Failure> {
    match administer(context, client, what, Administration::Change(change), Aim::Leader).await? {
        AdministrationAnswer::Changed { at } => Ok(at),
        _ => Err(remote::unexpected_answer(what)),
    }
}

/// `change` with its own client.
pub fn change_once(context: &Context, what: &str, wanted: MemberChange) -> Result<LogId, Failure> {
    remote::request_with_client(context, None, what, async |client| change(context, client, what, wanted).await)
}

/// Sends a request about the cluster itself.
///
/// # Errors
/// As `change`.
pub async fn administer(
    context: &Context,
    client: &mut Client,
    what: &str,
    administration: Administration,
    aim: Aim,
) -> Result<AdministrationAnswer, Failure> {
    let timeout = context.timeout_or(remote::REQUEST_TIMEOUT);
    let shown_by = match &administration {
        Administration::Change(MemberChange::Trust(TrustChange::Invite(_) | TrustChange::Withdraw(_))) => "token list",
        Administration::Change(MemberChange::Trust(_)) | Administration::Succeed | Administration::Renew => "cert show",
        _ => "member list",
    };
    match client.call(RequestBody::Administer(administration), aim, timeout).await {
        Ok(reply) => match reply.answer {
            Answer::Administered(answer) => Ok(answer),
            _ => Err(remote::unexpected_answer(what)),
        },
        Err(error @ ClientError::Unknown(_)) => {
            Err(remote::failure(what, &error).fix(("before you try again, check whether it was: ", raftctl(shown_by))))
        }
        Err(error) => Err(remote::failure(what, &error)),
    }
}
