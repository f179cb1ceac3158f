//! Describes the clients that the members know.

use raftctl_admin::certificates::{Lockout, Session};
use raftctl_diagnostic::Failure;
use raftctl_kv::api::clients::KnownClient;
use raftctl_transport::identity::Declarations;

use super::access::CommandAccess;
use crate::Context;

/// What no member can know.
pub(super) const NOT_LISTED: &str =
    "not listed: other copies of admin cli; certificates from `cert issue --ca` or raftctl 0.2 until they connect";

/// Warns of the clients that the end of the rotation would lock out, and returns their names.
pub(super) async fn warn_of_lockouts(context: &Context) -> Result<Vec<String>, Failure> {
    let access = CommandAccess(context);
    let mut session = Session::open(&access).await?;
    let lockouts = session.lockouts().await;
    let declarations = Declarations::of(&session.view.config);
    session.close().await;
    let Some(lockouts) = lockouts else { return Ok(Vec::new()) };
    for Lockout { client, has_new_certificate } in &lockouts.clients {
        let usage = last_connection(client)
            .map_or("no connection is known".to_owned(), |time| format!("it was last used at {time}"));
        let (verb, why) = if *has_new_certificate {
            ("may lock", "which has a new certificate, but may still use the old one")
        } else {
            ("locks", "which still has a certificate of the old CA")
        };
        context.printer.alert(format_args!("this {verb} out {} {}, {why}; {usage}", client.role, client.name));
    }
    for gap in lockouts.gaps {
        context.printer.alert(format_args!("this may lock out further clients: {gap}"));
    }
    warn_of_copied_ca(context, &declarations);
    context.printer.note(NOT_LISTED);
    let mut names: Vec<String> = lockouts.clients.into_iter().map(|lockout| lockout.client.name).collect();
    names.sort();
    names.dedup();
    Ok(names)
}

pub(super) fn last_connection(client: &KnownClient) -> Option<String> {
    Some(jiff::Timestamp::from_second(i64::try_from(client.connected_ms? / 1_000).ok()?).ok()?.to_string())
}

/// Clients without an identity of raftctl verify the nodes with a copy of the CA, which nothing updates.
pub(super) fn warn_of_copied_ca(context: &Context, declarations: &Declarations) {
    if !declarations.client_ca.is_empty() || declarations.etcd_password_login {
        context.printer.alert(
            "clients with a certificate of `client_ca`, or with only a password, need the new CA in their ca.pem; \
             `raftctl cert show --pem` prints it",
        );
    }
}
