//! Takes and returns the selected cluster's permit to stop a node.

use raftctl_admin::permit::{self, PermitRequest};
use raftctl_client::Client;
use raftctl_diagnostic::Failure;
use raftctl_kv::api::MemberChange;

use crate::Context;
use crate::connection::admin;

pub fn take(context: &Context, request: &PermitRequest<'_>) -> Result<(), Failure> {
    admin::request(context, permit::REQUEST, async |admin| admin.take_permit(request).await)
}

pub fn give_back(context: &Context, is_meant: impl Fn(&str, &str) -> bool) -> Result<bool, Failure> {
    admin::request(context, permit::REQUEST, async |admin| admin.return_permit(is_meant).await)
}

/// Removes or demotes a node under the permit, in the name of the node on this machine.
pub async fn take_vote(
    context: &Context,
    client: &mut Client,
    node: &str,
    what: &str,
    change: MemberChange,
) -> Result<(), Failure> {
    admin::of_selected(context, client)?.take_vote(&permit::this_node(), node, what, change).await
}
