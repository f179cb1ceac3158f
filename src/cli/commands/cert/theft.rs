//! `raftctl cert rotate --ca --after-theft`: makes the credentials on a stolen disk worthless.
//!
//! Three things outlast a planned rotation and lead to the new CA key: being a member, a join token, and the shared
//! secret. This command rules out each of them, and trusts both CAs only for as long as the nodes need to switch.
//! It cannot replace the secrets of other systems, such as those of the continuous backup, so it names them.

use std::collections::BTreeSet;
use std::fs::File;
use std::path::Path;
use std::time::{Duration, Instant};

use raftctl_client::Client;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::{MemberChange, NodeFacts};
use raftctl_peers::channel;
use raftctl_raft::{Member, TrustChange};
use raftctl_transport::identity::Identity;
use serde::Serialize;

use super::authorities::{Authorities, Rotated};
use super::stolen_secrets::stolen_secrets;
use super::succession::{POLL_INTERVAL, STATUS_TIMEOUT, finish, load_external, replace_authority};
use super::{clients, open_with_all_members};
use crate::Context;
use crate::base::files::unreadable;
use crate::connection::members::{self, View};
use crate::connection::remote;
use crate::targets::selection;
use crate::terminal::confirm::confirm;
use crate::text::hints::issue_options;

/// Time for a change to reach all nodes. Kubernetes takes up to two minutes to update a mounted Secret.
const TIMEOUT: Duration = Duration::from_secs(150);

/// Whether a member may get the new CA.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Readiness {
    Ready,
    /// It may be the stolen node.
    Silent,
    /// It has a shared secret that is not known to be the new one.
    OtherSecret,
    /// Its version does not report whether it has a shared secret.
    Unreported,
}

/// The cluster before the rotation.
struct Survey {
    members: Vec<Member>,
    facts: Vec<NodeFacts>,
    /// For each known client, the options of `cert issue` for the same rights. The members forget them with the old CA.
    issue_options: Vec<String>,
}

/// `raftctl.rotation/v1` after a theft.
#[derive(Serialize)]
struct RotatedAfterTheft {
    #[serde(flatten)]
    rotated: Rotated,
    /// Kinds of secrets that the user still has to replace.
    secrets_to_replace: Vec<&'static str>,
    issue_options: Vec<String>,
}

/// `external`: the directory of a CA whose key the nodes do not have.
pub(super) fn run(
    context: &Context,
    external: Option<&Path>,
    new_secret: Option<&Path>,
    yes: bool,
) -> Result<Exit, Failure> {
    let fingerprint = new_secret.map(read_fingerprint).transpose()?;
    load_external(external)?;
    let survey = remote::block_on_read("the check of the members", survey_when_ready(context, fingerprint.as_deref()))?;
    for member in &survey.members {
        context.printer.note(format_args!("{} at {} stays a member", member.name, member.address));
    }
    for options in &survey.issue_options {
        context.printer.note(format_args!("this locks out a client with: {options}"));
    }
    let target = selection::target(context)?;
    let cluster = target.name.as_deref().unwrap_or("the cluster");
    confirm(
        context,
        yes,
        &format!("replacing the CA of {cluster} ({}), which locks out all other clients", target.how),
    )?;
    let rotated = remote::block_on_request("the new CA", rotate(context, external, &survey.members))
        .map_err(|failure| failure.also("the stolen keys may still work, so run this command again afterwards"))?;
    context.printer.note("every node refuses the old CA, and no join token is left");
    context.printer.next_step((
        "give each of your clients a new identity, with the role and prefixes that it had: ",
        raftctl("cert issue").with("OPTIONS --out DIR"),
    ));
    let secrets = stolen_secrets(&survey.facts);
    for secret in &secrets {
        context.printer.alert(&secret.warning);
    }
    if !secrets.is_empty() {
        context.printer.alert(
            "the thief is not locked out until you have replaced these secrets; the guide is \
             docs/emergencies/stolen-machine.md",
        );
    }
    if !context.printer.is_table() {
        let secrets_to_replace = secrets.iter().map(|secret| secret.kind).collect();
        let document = RotatedAfterTheft { rotated, secrets_to_replace, issue_options: survey.issue_options };
        context.printer.document("raftctl.rotation/v1", &document)?;
    }
    Ok(Exit::Done)
}

fn read_fingerprint(file: &Path) -> Result<String, Failure> {
    let read = match file.as_os_str() == "-" {
        true => channel::fingerprint(std::io::stdin()),
        false => File::open(file).and_then(channel::fingerprint),
    };
    read.map_err(|error| {
        unreadable(Code::Unreadable, &format!("the new secret from {}", file.display()), &error)
            .fix("pass a copy of the new file that the nodes read with --secret")
    })
}

/// Surveys the cluster, once all members answer and none has another secret than the one with this fingerprint.
async fn survey_when_ready(context: &Context, fingerprint: Option<&str>) -> Result<Survey, Failure> {
    let (mut client, view, own) = open_with_all_members(context).await?;
    let (deadline, mut awaited) = (Instant::now() + context.timeout_or(TIMEOUT), None);
    let refused =
        |cause: String| Failure::new(Code::ThiefMayRenew, "a stolen machine could get the new CA").cause(cause);
    loop {
        let statuses = client.status_of_all(&[], STATUS_TIMEOUT).await;
        let facts = client.facts();
        let names_of = |wanted: Readiness| {
            let matching = statuses.iter().filter(|(node, status)| {
                let reported = status.is_ok().then(|| facts.get(&node.id).cloned().unwrap_or_default());
                readiness(reported.as_ref(), fingerprint) == wanted
            });
            let names: Vec<String> = matching.map(|(node, _)| view.name(node.id)).collect();
            (!names.is_empty()).then(|| names.join(" "))
        };
        if let Some(names) = names_of(Readiness::Silent) {
            let fix = (
                "start the nodes that you still have, and remove the stolen one: ",
                raftctl("member remove").with("NODE"),
            );
            return Err(refused(format!("these members do not answer: {names}")).fix(fix));
        }
        let Some(names) = names_of(Readiness::OtherSecret) else {
            if let Some(names) = names_of(Readiness::Unreported) {
                context.printer.alert(format_args!(
                    "the version on {names} does not report its secret; if you use --secret, check there that it is new"
                ));
            }
            let facts = facts.values().cloned().collect();
            let issue_options = options_of_clients(context, &mut client, &view, &own).await;
            client.close().await;
            return Ok(Survey { members: view.config.members, facts, issue_options });
        };
        if fingerprint.is_none() {
            return Err(refused(format!("whoever has the shared secret can join through {names}")).fix(
                "replace the secret on every node, then add --new-secret FILE; see docs/emergencies/stolen-machine.md",
            ));
        }
        if Instant::now() >= deadline {
            return Err(refused(format!("the new secret has not reached {names}")).fix((
                "replace the secret there; ",
                raftctl("cert show"),
                " lists the fingerprint on each node",
            )));
        }
        if awaited.as_ref() != Some(&names) {
            context.printer.note(format_args!("waiting for the new secret to reach {names}"));
            awaited = Some(names);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// The options of `cert issue` for each known client except this one, which the rotation renews.
async fn options_of_clients(context: &Context, client: &mut Client, view: &View, own: &Identity) -> Vec<String> {
    let members: Vec<_> = view.config.members.iter().map(|member| (member.id, member.name.clone())).collect();
    let known = clients::ask(context, client, &members, &Authorities::of(view, own).names[0]).await;
    for gap in &known.gaps {
        context.printer.warning(format_args!("the list of clients may be incomplete: {gap}"));
    }
    let mut all = BTreeSet::new();
    for other in known.clients.iter().filter(|other| other.serial != own.facts().serial) {
        let renewable = if other.renewable_since_s.is_some() { " --renewable" } else { "" };
        all.insert(issue_options(&other.role, &other.name, &other.prefixes, other.backups) + renewable);
    }
    all.into_iter().collect()
}

/// `facts`: none if the member does not answer. `fingerprint`: that of the new secret.
fn readiness(facts: Option<&NodeFacts>, fingerprint: Option<&str>) -> Readiness {
    let Some(facts) = facts else { return Readiness::Silent };
    match facts.has_secret {
        None => Readiness::Unreported,
        Some(true) if fingerprint.is_none() || facts.secret_fingerprint.as_deref() != fingerprint => {
            Readiness::OtherSecret
        }
        Some(_) => Readiness::Ready,
    }
}

async fn rotate(context: &Context, external: Option<&Path>, confirmed: &[Member]) -> Result<Rotated, Failure> {
    let (mut client, view, own) = open_with_all_members(context).await?;
    revoke_tokens(context, &mut client, &view, confirmed).await?;
    client.close().await;
    if Authorities::of(&view, &own).names.len() > 1 {
        context.printer.note("finishing the open rotation first, because the stolen disk may have both CA keys");
        finish(context, load_external(external)?).await?;
    }
    let renewed = replace_authority(context, load_external(external)?).await?.renewed;
    let finished = finish(context, load_external(external)?).await?;
    // Until now, an admin of the old CA could create tokens.
    let (mut client, view, _) = open_with_all_members(context).await?;
    revoke_tokens(context, &mut client, &view, confirmed).await?;
    wait_until_applied(context, &mut client, &view).await?;
    client.close().await;
    Ok(Rotated { renewed, ..finished })
}

/// Revokes all tokens, and checks that none has admitted a node since the user confirmed the members.
async fn revoke_tokens(
    context: &Context,
    client: &mut Client,
    view: &View,
    confirmed: &[Member],
) -> Result<(), Failure> {
    for invitation in &view.config.trust.invitations {
        let withdraw = MemberChange::Trust(TrustChange::Withdraw(invitation.id));
        members::change(context, client, "revoking a token", withdraw).await?;
    }
    let present = members::view(context, client).await?.config.members;
    match present.iter().find(|member| confirmed.iter().all(|known| known.id != member.id)) {
        None => Ok(()),
        Some(Member { name, address, .. }) => {
            Err(Failure::new(Code::ThiefMayRenew, "a stolen machine could get the new CA")
                .cause(format!("{name} has joined from {address} in the meantime"))
                .fix(("if that node is not yours, block its address, then run: ", raftctl("member remove").with(name))))
        }
    }
}

/// A node trusts the old CA until it has applied the configuration without it.
async fn wait_until_applied(context: &Context, client: &mut Client, view: &View) -> Result<(), Failure> {
    let deadline = Instant::now() + context.timeout_or(TIMEOUT);
    loop {
        let statuses = client.status_of_all(&[], STATUS_TIMEOUT).await;
        let late =
            statuses.iter().find(|(_, status)| !status.as_ref().is_ok_and(|status| status.applied >= view.at.index));
        let Some((node, _)) = late else { return Ok(()) };
        if Instant::now() >= deadline {
            return Err(Failure::new(Code::OldCaNeeded, format!("{} may still trust the old CA", view.name(node.id)))
                .fix((raftctl("status"), " shows why it is behind")));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_is_ready_only_if_it_reports_the_new_secret_or_that_it_has_none() {
        let judged = |has_secret, reported: Option<&str>, wanted| {
            let mut facts = NodeFacts::default();
            (facts.has_secret, facts.secret_fingerprint) = (has_secret, reported.map(str::to_owned));
            readiness(Some(&facts), wanted)
        };
        assert_eq!(judged(Some(false), None, None), Readiness::Ready);
        assert_eq!(judged(Some(true), Some("new"), Some("new")), Readiness::Ready);
        for (reported, wanted) in [(Some("old"), Some("new")), (Some("old"), None), (None, Some("new")), (None, None)] {
            assert_eq!(judged(Some(true), reported, wanted), Readiness::OtherSecret);
        }
        assert_eq!(judged(None, None, Some("new")), Readiness::Unreported);
        assert_eq!(readiness(None, None), Readiness::Silent);
    }
}
