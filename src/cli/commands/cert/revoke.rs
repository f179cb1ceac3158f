//! `raftctl cert revoke`: makes a client's certificates invalid.

use clap_complete::ArgValueCandidates;
use raftctl_admin::certificates::{REVOCATION, Revocation, refuse_own_revocation};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Exit, Failure};
use raftctl_transport::identity::LOCAL_ADMIN;

use super::issued;
use crate::Context;
use crate::base::arguments::client_name;
use crate::base::facts;
use crate::connection::admin_events::warn_of_unconfirmed;
use crate::connection::{admin, remote};
use crate::targets::selection;
use crate::terminal::output::object;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster().last_resort())]
#[command(after_help = "\
Examples:
  raftctl cert revoke app1
  raftctl cert issue --name app1 --out app1-new    give the declared client a new certificate

Each node closes the client's connections when it applies the revocation. The command names the members that have not
confirmed that. To lock out a node, remove it from the cluster.

The command warns if NAME is not declared and this machine has issued no certificate for it, because it may be misspelled.")]
pub struct Args {
    /// Name in the certificate, as given to `cert issue`
    #[arg(value_name = "NAME", value_parser = client_name, add = ArgValueCandidates::new(issued::candidates))]
    pub name: String,
}

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let name = &arguments.name;
    let Revocation { issued_until_s, is_also_node, confirmations, .. } = remote::block_on_request(REVOCATION, async {
        let options = remote::options(context, None).await?;
        refuse_own_revocation(&options.identity, name)?;
        let unknown = issued::unknown_name_warning(&context.environment, options.identity.cluster(), name);
        if name == LOCAL_ADMIN && selection::target(context)?.cluster.is_none() {
            context.printer.warning("only a cluster that was created locally or by hand has the admin cli");
        }
        let mut client = remote::start(options)?;
        let revocation = admin::of(context, &mut client).revoke(name).await?;
        if let Some(warning) = unknown.filter(|_| !revocation.is_declared) {
            context.printer.warning(warning);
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
        Ok(revocation)
    })?;
    context.printer.note(format_args!("{name}: all existing certificates are revoked; new ones can be issued"));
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
    Ok(Exit::Done)
}
