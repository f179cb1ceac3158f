//! `raftctl cert rotate`: new certificates for nodes, and a new authority for all of them.

use std::path::{Path, PathBuf};

use raftctl_admin::certificates::{ExternalAuthority, RenewalScope, Rotated, Session, refuse_external, rotation};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::node_name;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::{members, remote};
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::confirm::confirm;
use raftctl_cli_shared::terminal::plan::Finding;
use raftctl_cli_shared::text::hints::issue_options;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_transport::identity::{Declarations, Identity, Subject};
use serde::Serialize;

use super::access::CommandAccess;
use super::{clients, theft};

/// The options that rotate the CA.
const OF_CA: [&str; 4] = ["ca", "finish", "after_theft", "new_secret"];

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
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
    #[arg(value_name = "NODE", value_parser = node_name, conflicts_with_all = OF_CA,
        add = facts::Offer::Nodes)]
    pub nodes: Vec<String>,

    /// Renew only this client's certificate, which must be renewable or an admin's; for programs that read its files
    #[arg(long, conflicts_with = "nodes", conflicts_with_all = OF_CA)]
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
    #[arg(long, value_name = "FILE", requires = "after_theft", conflicts_with = "finish",
        value_hint = clap::ValueHint::FilePath)]
    pub new_secret: Option<PathBuf>,

    /// Skip the confirmation
    #[arg(long)]
    pub yes: bool,
}

/// `raftctl.rotation/v1`
#[derive(Serialize)]
struct Outcome {
    #[serde(flatten)]
    rotated: Rotated,
    warnings: Vec<Finding>,
}

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    // The request itself reports an identity that cannot be read.
    if let (Some(_), Ok(own)) = (&arguments.ca, Identity::load(&selection::target(context)?.identity)) {
        refuse_external(&own)?;
    }
    let outcome = match &arguments.ca {
        None => Outcome {
            rotated: remote::block_on_request("the renewal", renew(context, arguments))?,
            warnings: Vec::new(),
        },
        Some(directory) if arguments.after_theft => {
            return theft::run(context, directory.as_deref(), arguments.new_secret.as_deref(), arguments.yes);
        }
        Some(directory) if arguments.finish => finish(context, directory.as_deref(), arguments.yes)?,
        Some(directory) => begin(context, directory.as_deref(), arguments.yes)?,
    };
    if !context.printer.is_table() {
        context.printer.document("raftctl.rotation/v1", &outcome)?;
    }
    Ok(Exit::Done)
}

fn begin(context: &Context, directory: Option<&Path>, yes: bool) -> Result<Outcome, Failure> {
    let declarations = Declarations::of(&members::look(context)?.config);
    let warnings = Vec::from_iter(clients::warn_of_copied_ca(context, &declarations, "before --finish"));
    confirm(context, yes, &format!("replacing the CA of {}", selected(context)?))?;
    let external = ExternalAuthority::load(directory)?;
    let rotated = remote::block_on_request(rotation::BEGIN, rotation::begin(&CommandAccess(context), external))?;
    context
        .printer
        .note("join tokens and any shared secret stay valid; after a theft, follow docs/emergencies/stolen-machine.md");
    context
        .printer
        .note("each program must load the new ca.pem; a Java truststore needs every certificate in that file");
    let old = rotated.also_trusted.join(" ");
    context.printer.next_step((
        format!("{old} stays trusted; when all clients have new identities, run: "),
        rotation::finish_command(directory),
    ));
    Ok(Outcome { rotated, warnings })
}

fn finish(context: &Context, directory: Option<&Path>, yes: bool) -> Result<Outcome, Failure> {
    let question = format!("distrusting the old CA of {}", selected(context)?);
    let (locked_out, warnings) =
        remote::block_on_read("the request for the clients", clients::warn_of_lockouts(context))?;
    confirm(context, yes, &question)?;
    let external = ExternalAuthority::load(directory)?;
    let rotated = remote::block_on_request(
        rotation::FINISH,
        rotation::finish(&CommandAccess(context), external, async { Ok(()) }),
    )?;
    Ok(Outcome { rotated: Rotated { locked_out: Some(locked_out), ..rotated }, warnings })
}

/// The selected cluster, and how it was selected.
fn selected(context: &Context) -> Result<String, Failure> {
    let target = selection::target(context)?;
    Ok(format!("{} ({})", target.name.as_deref().unwrap_or("the cluster"), target.how))
}

async fn renew(context: &Context, arguments: &Args) -> Result<Rotated, Failure> {
    let scope = match arguments.nodes.as_slice() {
        [] if arguments.client => RenewalScope::Client,
        [] => RenewalScope::All,
        names => RenewalScope::Nodes(names),
    };
    let access = CommandAccess(context);
    let mut session = Session::open(&access).await?;
    let renewed = match session.renew(scope).await {
        Err(failure) if failure.code == Code::PermissionDenied && arguments.client => {
            Err(explain_denial(failure, &session.own))
        }
        renewed => renewed,
    };
    session.close().await;
    renewed
}

/// Says why the cluster does not renew the certificate of this client, and how to get a new one.
fn explain_denial(failure: Failure, own: &Identity) -> Failure {
    if own.facts().renewable_since_s.is_some() {
        return failure.fix("ask an admin for a new identity");
    }
    let (role, holder) = match own.subject() {
        Subject::Client { role, name } => (role.word(), name.as_str()),
        _ => ("ROLE", "NAME"),
    };
    let options = issue_options(role, holder, &own.facts().prefix_list(), own.facts().may_back_up);
    let issue = raftctl("cert issue").with(format_args!("--renewable {options} --out DIR")).for_admin();
    failure
        .cause("this certificate is not renewable")
        .fix(("an admin can replace it, with their own identity: ", issue))
}
