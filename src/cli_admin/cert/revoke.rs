//! `raftctl cert revoke`: makes a client's certificates invalid.

use std::time::Duration;

use clap_complete::ArgValueCandidates;
use raftctl_admin::certificates::{REVOCATION, Revocation, refuse_own_revocation};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::client_name;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::admin_events::warn_of_unconfirmed;
use raftctl_cli_shared::connection::{admin, members, remote};
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::output::object;
use raftctl_cli_shared::text::hints::did_you_mean;
use raftctl_client::Client;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_transport::identity::{Declarations, LOCAL_ADMIN};

use super::issued;

/// Time for which the revocation waits for the members' lists of clients.
const LISTS_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster().last_resort())]
#[command(after_help = "\
Examples:
  raftctl cert revoke app1
  raftctl cert issue --name app1 --out app1-new    give the declared client a new certificate

Each node closes the client's connections when it applies the revocation. The command names the members that have not
confirmed that. To lock out a node, remove it from the cluster.

Exits with 5 if neither the cluster nor this machine knows a client called NAME. The name is revoked all the same.")]
pub struct Args {
    /// Name in the certificate, as given to `cert issue`
    #[arg(value_name = "NAME", value_parser = client_name, add = ArgValueCandidates::new(issued::candidates))]
    pub name: String,
}

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let name = &arguments.name;
    let (revocation, known) = remote::block_on_request(REVOCATION, async {
        let options = remote::options(context, None).await?;
        refuse_own_revocation(&options.identity, name)?;
        if name == LOCAL_ADMIN && selection::target(context)?.cluster.is_none() {
            context.printer.warning("only a cluster that was created locally or by hand has the admin cli");
        }
        let mut client = remote::start(options)?;
        let known = known_names(context, &mut client, name).await?;
        let revocation = admin::of(context, &mut client).revoke(name).await?;
        // The members no longer list a revoked client, so this machine must know it if the command is repeated.
        if known.contains(name)
            && !revocation.is_declared
            && name != LOCAL_ADMIN
            && let Err(failure) = issued::remember(&context.environment, client.cluster(), name)
        {
            context.printer.warning(format_args!("the name could not be recorded: {}", failure.what));
        }
        if revocation.may_miss_external {
            context.printer.alert(format_args!(
                "{name} is not declared; if it had a `certificate_name`, revoke any new client that gets the same one"
            ));
        }
        if let Some(warning) = &revocation.warning {
            context.printer.alert(warning);
        }
        client.close().await;
        Ok((revocation, known))
    })?;
    let Revocation { issued_until_s, is_also_node, confirmations, .. } = revocation;
    let is_known = known.contains(name);
    if is_known {
        context.printer.note(format_args!("{name}: all existing certificates are revoked; new ones can be issued"));
    }
    warn_of_unconfirmed(context, &confirmations, &format!("accepts {name}"));
    if is_also_node {
        context.printer.next_step((
            format!(
                "the node {name} keeps its certificate: only client certificates can be revoked; to lock out the \
                node: "
            ),
            raftctl("member remove").with(name),
        ));
    }
    if !context.printer.is_table() {
        let issued_until = jiff::Timestamp::from_second(issued_until_s).expect("it was read from a clock").to_string();
        let unconfirmed = confirmations.unconfirmed;
        context.printer.document("raftctl.revocation/v1", &object! { name, issued_until, unconfirmed })?;
    }
    if is_known { Ok(Exit::Done) } else { Err(unknown_name(name, &known)) }
}

/// Names of clients, which include `name` if anyone knows it. A revoked name does not count, because a script repeats its
/// typo.
async fn known_names(context: &Context, client: &mut Client, name: &str) -> Result<Vec<String>, Failure> {
    let config = members::view(context, client).await?.config;
    let declarations = Declarations::of(&config);
    // A damaged file on this machine must not prevent a revocation.
    let mut names = issued::names(&context.environment, client.cluster()).unwrap_or_default();
    names.extend(declarations.clients.into_keys().chain(declarations.removed.into_keys()));
    names.push(LOCAL_ADMIN.to_owned());
    if !names.iter().any(|known| known == name) {
        let members: Vec<_> = config.members.iter().map(|member| member.id).collect();
        let reports = client.client_reports(&members, LISTS_TIMEOUT).await.into_iter().flatten();
        names.extend(reports.flat_map(|report| report.certificates).map(|certificate| certificate.name));
    }
    Ok(names)
}

fn unknown_name(name: &str, known: &[String]) -> Failure {
    let failure = Failure::new(Code::UnknownClientName, format!("no client called {name} is known"))
        .cause("the name is revoked all the same, but if it is misspelled, the client that you meant still has access");
    match did_you_mean(name, known.iter().map(String::as_str)) {
        Some(similar) => failure.fix((format!("if you meant {similar}: "), raftctl("cert revoke").with(similar))),
        None => failure.fix((raftctl("cert show"), " lists the clients")),
    }
}
