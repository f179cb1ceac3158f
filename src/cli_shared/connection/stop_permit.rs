//! Takes and returns the selected cluster's permit to stop a node.

use raftctl_admin::permit::{self, PermitRequest};
use raftctl_diagnostic::Failure;

use crate::Context;
use crate::connection::admin;

pub fn take(context: &Context, request: &PermitRequest<'_>) -> Result<(), Failure> {
    admin::request(context, permit::REQUEST, async |admin| admin.take_permit(request).await)
}

pub fn give_back(context: &Context, is_meant: impl Fn(&str, &str) -> bool) -> Result<bool, Failure> {
    admin::request(context, permit::REQUEST, async |admin| admin.return_permit(is_meant).await)
}
