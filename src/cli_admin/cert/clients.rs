//! Describes the clients that the members know.

use raftctl_admin::certificates::{Lockout, Session};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::terminal::plan::Finding;
use raftctl_diagnostic::Failure;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_kv::api::clients::KnownClient;
use raftctl_transport::identity::Declarations;

use super::access::CommandAccess;

/// What no member can know.
pub(super) const NOT_LISTED: &str =
    "not listed: other copies of admin cli; certificates from `cert issue --ca` until they connect";

const LOCKED_OUT: &str = "clients-locked-out";
const NOT_CHECKED: &str = "not-checked";

/// Warns of the clients that the end of the rotation would lock out. Returns their names, and the warnings.
pub(super) async fn warn_of_lockouts(context: &Context) -> Result<(Vec<String>, Vec<Finding>), Failure> {
    let access = CommandAccess(context);
    let mut session = Session::open(&access).await?;
    let lockouts = session.lockouts().await;
    let declarations = Declarations::of(&session.view.config);
    session.close().await;
    let Some(lockouts) = lockouts else { return Ok(Default::default()) };
    let mut warnings = Vec::new();
    for Lockout { client, has_new_certificate } in &lockouts.clients {
        let usage = last_connection(client)
            .map_or("no connection is known".to_owned(), |time| format!("it was last used at {time}"));
        let (verb, why) = if *has_new_certificate {
            ("may lock", "which has a new certificate, but may still use the old one")
        } else {
            ("locks", "which still has a certificate of the old CA")
        };
        warnings.push(warn(
            context,
            LOCKED_OUT,
            format!("this {verb} out {} {}, {why}; {usage}", client.role, client.name),
        ));
    }
    for gap in lockouts.gaps {
        warnings.push(warn(context, NOT_CHECKED, format!("this may lock out further clients: {gap}")));
    }
    warnings.extend(warn_of_copied_ca(context, &declarations, "now"));
    warnings.extend(warn_of_hosts(context, &lockouts.hosts));
    warnings.push(Finding::warning(NOT_CHECKED, NOT_LISTED));
    context.printer.note(NOT_LISTED);
    let mut names: Vec<String> = lockouts.clients.into_iter().map(|lockout| lockout.client.name).collect();
    names.sort();
    names.dedup();
    Ok((names, warnings))
}

pub(super) fn last_connection(client: &KnownClient) -> Option<String> {
    Some(jiff::Timestamp::from_second(i64::try_from(client.connected_ms? / 1_000).ok()?).ok()?.to_string())
}

/// Clients without an identity of raftctl verify the nodes with a copy of the CA, which nothing updates.
pub(super) fn warn_of_copied_ca(context: &Context, declarations: &Declarations, when: &str) -> Option<Finding> {
    let clients = declarations.clients_with_copied_ca()?;
    let text =
        format!("{clients} need the new CA in their ca.pem {when}\nno node knows which of them have it; to print it: ");
    Some(warn(context, LOCKED_OUT, (text, raftctl("cert show").with("--pem"))))
}

/// The names of predecessors end with the old CA.
pub(super) fn warn_of_hosts(context: &Context, hosts: &[String]) -> Option<Finding> {
    let text = format!(
        "this locks out etcd clients that use a name of an earlier cluster: {}\nto keep a name, list it under `etcd_name`",
        hosts.join(", ")
    );
    (!hosts.is_empty()).then(|| warn(context, LOCKED_OUT, text))
}

/// Prints a warning in any output format, because a confirmation follows. Returns it for the result.
pub(super) fn warn(context: &Context, kind: &'static str, message: impl Into<Advice>) -> Finding {
    let text = context.printer.worded(message.into());
    context.printer.alert(&text);
    Finding::warning(kind, text)
}
