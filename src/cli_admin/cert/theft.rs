//! `raftctl cert rotate --ca --after-theft`: makes the credentials on a stolen disk worthless, and names the secrets
//! that only the user can replace.

use std::collections::BTreeSet;
use std::fs::File;
use std::path::Path;

use raftctl_admin::certificates::rotation::BEGIN;
use raftctl_admin::certificates::{ExternalAuthority, Rotated};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::files::unreadable;
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::hosts::former_hosts;
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::confirm::confirm;
use raftctl_cli_shared::terminal::plan::Finding;
use raftctl_cli_shared::text::hints::issue_options;
use raftctl_cluster::declared;
use raftctl_cluster::rotation::{LockedOut, StolenSecret, Survey, TheftEvent, lock_out, survey};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::clients::KnownClient;
use raftctl_pods::channel;
use serde::Serialize;

use super::access::CommandAccess;
use super::clients;

/// `raftctl.rotation/v1` after a theft.
#[derive(Serialize)]
struct RotatedAfterTheft {
    #[serde(flatten)]
    rotated: Rotated,
    /// Kinds of secrets that the user still has to replace.
    secrets_to_replace: Vec<&'static str>,
    issue_options: Vec<String>,
    warnings: Vec<Finding>,
}

/// `external`: the directory of a CA whose key the nodes do not have.
pub(super) fn run(
    context: &Context,
    external: Option<&Path>,
    new_secret: Option<&Path>,
    yes: bool,
) -> Result<Exit, Failure> {
    let fingerprint = new_secret.map(read_fingerprint).transpose()?;
    ExternalAuthority::load(external)?;
    let access = CommandAccess(context);
    let on_event = |event: TheftEvent<'_>| print_event(context, event);
    let survey = remote::block_on_read("the check of the members", survey(&access, fingerprint.as_deref(), &on_event))?;
    let issue_options = options_of(&survey.locked_out);
    print_survey(context, &survey, &issue_options);
    let mut warnings = Vec::from_iter(clients::warn_of_copied_ca(context, &survey.declarations, "afterwards"));
    warnings.extend(clients::warn_of_hosts(context, &survey.inherited_hosts));
    let target = selection::target(context)?;
    let cluster = target.name.as_deref().unwrap_or("the cluster");
    confirm(
        context,
        yes,
        &format!("replacing the CA of {cluster} ({}), which locks out its other clients", target.how),
    )?;
    let locked_out = remote::block_on_request(BEGIN, lock_out(&access, external, &survey, &on_event))
        .map_err(|failure| failure.also("the stolen keys may still work, so run this command again afterwards"))?;
    context.printer.note("every node refuses the old CA, and no join token is left");
    warnings.extend(forget_former_hosts(context, &survey));
    context.printer.next_step((
        "give each of your clients a new identity, with the role and prefixes that it had: ",
        raftctl("cert issue").with("OPTIONS --out DIR"),
    ));
    if !survey.declarations.clients.is_empty() {
        let issue = raftctl("cert issue").with("--all --out DIR");
        context.printer.next_step(("for all declared clients at once: ", issue));
    }
    if !survey.declarations.client_ca.is_empty() {
        let text = "certificates of `client_ca` still work; if the thief has one, revoke it at that CA, and with `";
        context.printer.alert(context.printer.worded((text, raftctl("cert revoke").with("NAME"), "`")));
    }
    for secret in &survey.stolen_secrets {
        context.printer.alert(warning(secret));
    }
    if !survey.stolen_secrets.is_empty() {
        context.printer.alert(
            "the thief is not locked out until you have replaced these secrets; the guide is \
             docs/emergencies/stolen-machine.md",
        );
    }
    // These come last, because the user must act on them first.
    warnings.extend(warn_of_renewals(context, &locked_out));
    if !context.printer.is_table() {
        let secrets_to_replace = survey.stolen_secrets.iter().map(StolenSecret::kind).collect();
        let document = RotatedAfterTheft { rotated: locked_out.rotated, secrets_to_replace, issue_options, warnings };
        context.printer.document("raftctl.rotation/v1", &document)?;
    }
    Ok(Exit::Done)
}

/// A failure is only a warning, because the user still needs the list of stolen secrets.
fn forget_former_hosts(context: &Context, survey: &Survey) -> Option<Finding> {
    let (saved, _) = selection::with_hosts(context)?;
    let Err(failure) = former_hosts::forget(context, &saved, &survey.members) else {
        context.printer.note("the hosts of former members are forgotten; take them out of your cluster file too");
        return None;
    };
    let text = format!(
        "later commands may still log in to the stolen host: {failure}\n\
         keep SSH to it blocked, take it out of your cluster file, and apply that file"
    );
    Some(clients::warn(context, "host-not-forgotten", text))
}

fn warn_of_renewals(context: &Context, locked_out: &LockedOut) -> Vec<Finding> {
    const KIND: &str = "client-renewed";
    let mut warnings = Vec::new();
    for name in &locked_out.renewed_clients {
        let text = format!(
            "client {name} has renewed its certificate during the rotation, so it is not locked out\n\
             stop that client, close the network to the thief, and run this command again\n\
             it needs a new identity in any case, because its ca.pem may still trust the stolen CA"
        );
        warnings.push(clients::warn(context, KIND, text));
    }
    for gap in &locked_out.gaps {
        warnings.push(clients::warn(
            context,
            KIND,
            format!("clients may have renewed their certificates unseen: {gap}"),
        ));
    }
    warnings
}

fn read_fingerprint(file: &Path) -> Result<String, Failure> {
    let read = if file.as_os_str() == "-" {
        channel::fingerprint(std::io::stdin())
    } else {
        File::open(file).and_then(channel::fingerprint)
    };
    read.map_err(|error| {
        unreadable(Code::Unreadable, &format!("the new secret from {}", file.display()), &error)
            .fix("pass a copy of the new file that the nodes read with --secret")
    })
}

/// The options of `cert issue` that give these clients the same rights again, sorted and without repetitions.
fn options_of(clients: &[KnownClient]) -> Vec<String> {
    let options = |client: &KnownClient| {
        let renewable = if client.renewable_since_s.is_some() { " --renewable" } else { "" };
        issue_options(&client.role, &client.name, &client.prefixes, client.backups) + renewable
    };
    clients.iter().filter(|client| !client.managed).map(options).collect::<BTreeSet<_>>().into_iter().collect()
}

fn print_event(context: &Context, event: TheftEvent<'_>) {
    match event {
        TheftEvent::WaitingForSecret(names) => {
            context.printer.note(format_args!("waiting for the new secret to reach {}", names.join(" ")));
        }
        TheftEvent::FinishingOpenRotation => {
            context.printer.note("finishing the open rotation first, because the stolen disk may have both CA keys");
        }
    }
}

fn print_survey(context: &Context, survey: &Survey, issue_options: &[String]) {
    for gap in &survey.gaps {
        context.printer.warning(format_args!("the list of clients may be incomplete: {gap}"));
    }
    for member in &survey.members {
        context.printer.note(format_args!("{} at {} stays a member", member.name, member.address));
    }
    let kept = declared::facts(&survey.declarations);
    for (key, value) in &kept {
        context.printer.note(format_args!("{key} stays {}", declared::shown(key, value)));
    }
    if !kept.is_empty() {
        context.printer.alert(context.printer.worded((
            "compare these values with your cluster file, because the thief could change them; `",
            raftctl("config set").with("KEY=off"),
            "` removes a client or `client_ca`",
        )));
    }
    let managed = survey.locked_out.iter().filter(|client| client.managed);
    for name in managed.map(|client| &client.name).collect::<BTreeSet<_>>() {
        context.printer.note(format_args!("{name} gets a new identity in its Secret; restart its pods afterwards"));
    }
    for options in issue_options {
        context.printer.note(format_args!("this locks out a client with: {options}"));
    }
}

/// What the thief can do with the secret, and the steps against that.
fn warning(secret: &StolenSecret) -> String {
    match secret {
        StolenSecret::Backup { address } => format!(
            "every node has the key and the credentials of the continuous backup in {address}, so the thief can read \
             new writes there\n\
             1. revoke the store's credentials and create new ones, or take away the machine's access to the share\n\
             2. keep the old key, and create one under an unused name: \
             (umask 077; set -o noclobber; openssl rand -hex 32 > backup-$(date +%F).key)\n\
             3. in the cluster file, set backup.key_file to it, and backup.to to a new folder\n\
             4. apply the file to every node: with `raftctl cluster up FILE`, or as \"Begin a new archive\" in the \
             guide shows for containers and nodes set up by hand"
        ),
        StolenSecret::Witness { address } => format!(
            "the thief can change the witness in {address}, which can lose writes; replace the credentials for its \
             store, or take away the machine's access to the share"
        ),
        StolenSecret::EtcdPasswords => {
            "the thief has the password hashes of all etcd users; change their passwords".to_owned()
        }
        StolenSecret::Program => {
            "replace any secrets in the command, environment, files and state of your program".to_owned()
        }
    }
}
