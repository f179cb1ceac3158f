//! Reads and changes the configuration of the selected cluster.

use raftctl_admin::members::{LIST_REQUEST, View};
use raftctl_client::Client;
use raftctl_diagnostic::Failure;
use raftctl_kv::api::MemberChange;
use raftctl_raft::LogId;

use crate::Context;
use crate::connection::{admin, remote};

/// Reads the configuration from the leader, with a client of its own.
pub fn look(context: &Context) -> Result<View, Failure> {
    remote::read_with_client(context, None, LIST_REQUEST, async |client| view(context, client).await)
}

pub async fn view(context: &Context, client: &mut Client) -> Result<View, Failure> {
    admin::of(context, client).configuration().await
}

pub async fn change(
    context: &Context,
    client: &mut Client,
    what: &str,
    change: MemberChange,
) -> Result<LogId, Failure> {
    admin::of(context, client).change(what, change).await
}

/// `change` with a client of its own.
pub fn change_once(context: &Context, what: &str, wanted: MemberChange) -> Result<LogId, Failure> {
    remote::request_with_client(context, None, what, async |client| change(context, client, what, wanted).await)
}
