//! `raftctl cert rotate`: new certificates for nodes, and a new authority for all of them.

use std::path::PathBuf;

use raftctl_client::Aim;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::Administration;
use raftctl_transport::identity::Subject;

use super::authorities::{Authorities, Rotated};
use super::succession::{begin, finish, load_external};
use super::{clients, open_with_all_members, renew_own, theft};
use crate::Context;
use crate::base::arguments::node_name;
use crate::base::facts;
use crate::connection::status_report as status;
use crate::connection::{members, remote};
use crate::targets::selection;
use crate::terminal::confirm::confirm;
use crate::text::hints::issue_options;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster().guess(&["cert renew"], "the command is called rotate", ""))]
#[command(after_help = "\
Examples:
  raftctl cert rotate                   renew the certificates of all nodes and of this client
  raftctl cert rotate n2
  raftctl cert rotate --client          renew only the certificate of this client
  raftctl cert rotate --ca              create a new CA; the old one stays trusted
  raftctl cert rotate --ca --finish     stop trusting the old one
  raftctl cert rotate --ca --after-theft

Nodes renew their certificates automatically. Nothing restarts, and connections stay open. After --ca, renewable
clients move to the new CA with their next command. Give the others a new identity (`cert issue`). --finish names those
that it would lock out. For clusters created with `cluster up --external-ca`, specify the CA: --ca=DIR.

If a machine or a disk was stolen, follow docs/emergencies/stolen-machine.md, because the order of the steps matters.")]
pub struct Args {
    /// Nodes whose certificates to renew [default: all, and this client]
    #[arg(value_name = "NODE", value_parser = node_name, conflicts_with = "ca",
        add = facts::Offer::Nodes)]
    pub nodes: Vec<String>,

    /// Renew only this client's certificate, which must be renewable or an admin's; for programs that read its files
    #[arg(long, conflicts_with_all = ["nodes", "ca"])]
    pub client: bool,

    /// Replace the certificate authority (asks for confirmation); with =DIR, use the external CA in DIR
    #[arg(long, value_name = "DIR", require_equals = true, value_hint = clap::ValueHint::DirPath)]
    pub ca: Option<Option<PathBuf>>,

    /// Stop trusting the previous CA; refused while a node still needs it
    #[arg(long, requires = "ca")]
    pub finish: bool,

    /// Distrust the old CA at once, which locks out all other clients, and revoke all join tokens
    #[arg(long, requires = "ca", conflicts_with = "finish")]
    pub after_theft: bool,

    /// With --after-theft: first wait until every node has the shared secret in this file; `-` reads stdin
    #[arg(long, value_name = "FILE", requires = "after_theft", value_hint = clap::ValueHint::FilePath)]
    pub new_secret: Option<PathBuf>,

    /// Skip the confirmation
    #[arg(long)]
    pub yes: bool,
}

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let rotated = match &arguments.ca {
        None => remote::block_on_request("the renewal", renew(context, arguments))?,
        Some(directory) if arguments.after_theft => {
            return theft::run(context, directory.as_deref(), arguments.new_secret.as_deref(), arguments.yes);
        }
        Some(directory) => {
            let target = selection::target(context)?;
            let cluster = target.name.as_deref().unwrap_or("the cluster");
            let what = if arguments.finish { "distrusting the old CA" } else { "replacing the CA" };
            let check = || remote::block_on_read("the request for the clients", clients::warn_of_lockouts(context));
            let locked_out = arguments.finish.then(check).transpose()?;
            confirm(context, arguments.yes, &format!("{what} of {cluster} ({})", target.how))?;
            let external = load_external(directory.as_deref())?;
            match arguments.finish {
                true => Rotated {
                    locked_out,
                    ..remote::block_on_request("removing the old CA", finish(context, external))?
                },
                false => remote::block_on_request("the new CA", begin(context, external))?,
            }
        }
    };
    if !context.printer.is_table() {
        context.printer.document("raftctl.rotation/v1", &rotated)?;
    }
    Ok(Exit::Done)
}

async fn renew(context: &Context, arguments: &Args) -> Result<Rotated, Failure> {
    let names = &arguments.nodes;
    let (mut client, view, own) = open_with_all_members(context).await?;
    let mut aims = Vec::new();
    for name in names {
        aims.push((name.clone(), if name == remote::LEADER { Aim::Leader } else { Aim::Node(view.member(name)?.id) }));
    }
    if names.is_empty() && !arguments.client {
        aims.extend(view.config.members.iter().map(|member| (member.name.clone(), Aim::Node(member.id))));
    }
    let silent = status::silent(&selection::target(context)?);
    let (mut renewed, mut failed) = (Vec::new(), None);
    let mut fail = |name: &str, failure: Failure| {
        context.printer.warning(format_args!("{name}: {}", failure.cause.as_deref().unwrap_or(&failure.what)));
        failed.get_or_insert(failure);
    };
    for (name, aim) in aims {
        let what = format!("the new certificate of {name}");
        let result = match aim {
            Aim::Node(id) if silent.contains(&id) => Err(Failure::new(Code::NodeDown, format!("{name} is down"))
                .cause("it renews its certificate automatically once it runs")
                .fix(raftctl("cluster start").with(&name))),
            aim => members::administer(context, &mut client, &what, Administration::Renew, aim).await,
        };
        match result {
            Ok(_) => {
                context.printer.note(format_args!("{name}: certificate renewed"));
                renewed.push(name);
            }
            Err(failure) => fail(&name, failure),
        }
    }
    if names.is_empty() {
        let name = own.subject().to_string();
        match renew_own(context, &mut client, &own, None).await {
            Ok(place) => {
                context.printer.note(format_args!("{name}: certificate renewed, in {}", place.display()));
                renewed.push(name);
            }
            Err(failure)
                if failure.code == Code::PermissionDenied
                    && arguments.client
                    && own.facts().renewable_since_s.is_some() =>
            {
                let fix =
                    "a leader before 0.2.0 renews no client: upgrade the cluster, or ask an admin for a new identity";
                return Err(failure.fix(fix));
            }
            Err(failure) if failure.code == Code::PermissionDenied && arguments.client => {
                // As a command of the advice, it would get the identity of this one.
                let (role, holder) = match own.subject() {
                    Subject::Client { role, name } => (role.word(), name.as_str()),
                    _ => ("ROLE", "NAME"),
                };
                let options = issue_options(role, holder, &own.facts().prefix_list(), own.facts().may_back_up);
                let issue = format!("raftctl cert issue --renewable {options} --out DIR");
                return Err(failure
                    .cause("this certificate is not renewable")
                    .fix(format!("an admin can replace it, with their own identity: {issue}")));
            }
            Err(failure) => fail(&name, failure),
        }
    }
    client.close().await;
    failed.map_or_else(|| Ok(Authorities::of(&view, &own).rotated(renewed)), Err)
}
