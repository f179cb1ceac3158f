//! What the identity of this command may do. The nodes decide; a command asks here only to refuse early and clearly.

use raftctl_client::ClientError;
use raftctl_diagnostic::Failure;
use raftctl_raft::Config;
use raftctl_transport::identity::{ClientRules, Holder, Identity};

use crate::Context;
use crate::connection::remote;
use crate::targets::selection;

/// The rights according to the certificate alone; none if it follows a declaration, or is not that of a client.
pub fn in_certificate(context: &Context) -> Option<Holder> {
    in_cluster(context, &Config::default()).ok().flatten()
}

/// The rights in a cluster with this configuration. None if the identity is unreadable or refused, which the next
/// request reports.
pub fn in_cluster(context: &Context, config: &Config) -> Result<Option<Holder>, Failure> {
    let identity = Identity::load(&selection::target(context)?.identity).ok();
    Ok(identity.and_then(|identity| ClientRules::of(config).judge(identity.facts()).ok()))
}

/// Refuses a limited identity. Nodes leave out of the configuration what it may not know, so a list would seem empty.
pub fn refuse_limited(context: &Context, config: &Config, what: &str) -> Result<(), Failure> {
    let Some(prefixes) = in_cluster(context, config)?.and_then(|own| own.rights.limit()) else { return Ok(()) };
    let because = format!("this identity is limited to keys that begin with {prefixes}");
    Err(remote::failure(what, &ClientError::Forbidden { because: because.into() }))
}
