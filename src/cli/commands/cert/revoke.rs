//! `raftctl cert revoke`: makes a client's certificates invalid.

use std::time::Duration;

use clap_complete::ArgValueCandidates;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::MemberChange;
use raftctl_raft::{Revoked, TrustChange};
use raftctl_transport::identity::{LOCAL_ADMIN, Subject};

use super::issued;
use crate::Context;
use crate::base::arguments::client_name;
use crate::base::facts;
use crate::connection::{members, remote};
use crate::targets::selection;
use crate::terminal::output::object;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl cert revoke app1
  raftctl cert issue --role client --name app1 --out app1-new    use the name again; repeat any --prefix that it had

All running nodes close the client's connections immediately; the others do so when they catch up. To lock out a node,
remove it from the cluster.

The command warns if this machine has issued no certificate for NAME, because NAME may be misspelled.")]
pub struct Args {
    /// Name in the certificate, as given to `cert issue`
    #[arg(value_name = "NAME", value_parser = client_name, add = ArgValueCandidates::new(issued::candidates))]
    pub name: String,
}

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let name = &arguments.name;
    let (issued_until_s, is_node) = remote::block_on_request("the revocation", async {
        let options = remote::options(context, None).await?;
        if matches!(options.identity.subject(), Subject::Client { name: own, .. } if own == name) {
            return Err(Failure::new(
                Code::SelfRevocation,
                format!("{name} is the identity in use, and would lock itself out"),
            )
            .fix((
                raftctl("cert issue").with("--role admin --name OTHER --out DIR"),
                ", then revoke with --identity DIR",
            )));
        }
        if let Some(warning) = issued::unknown_name_warning(&context.environment, options.identity.cluster(), name) {
            context.printer.warning(warning);
        } else if name == LOCAL_ADMIN && selection::target(context)?.cluster.is_none() {
            context.printer.warning("only a cluster that was created locally or by hand has the admin cli");
        }
        let mut client = remote::start(options)?;
        let issued_until_s = jiff::Timestamp::now().as_second();
        let revoked = Revoked { name: name.clone(), issued_until_s };
        members::change(context, &mut client, "the revocation", MemberChange::Trust(TrustChange::Revoke(revoked)))
            .await?;
        let view = members::view(context, &mut client).await;
        let is_node = view.is_ok_and(|view| view.config.member_named(name).is_some());
        client.close().await;
        // Certificates have times in whole seconds. A certificate that the user requests right after this command must
        // be from a later second than the revocation.
        while jiff::Timestamp::now().as_second() <= issued_until_s {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        Ok((issued_until_s, is_node))
    })?;
    context.printer.note(format_args!("{name}: all existing certificates are revoked; new ones can be issued"));
    if is_node {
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
        context.printer.document("raftctl.revocation/v1", &object! { name, issued_until })?;
    }
    Ok(Exit::Done)
}
