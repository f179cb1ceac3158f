//! `raftctl token`: manages invitations for new nodes.

use std::time::Duration;

use raftctl_admin::invitations::{InvitationRequest, WITHDRAWAL};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{are_on_one_machine, node_name, timeout};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::invitations::{invitations, invite, table};
use raftctl_cli_shared::connection::{admin, members, own_rights};
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::output::object;
use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_raft::InvitationId;

/// Create, list and revoke join tokens
#[derive(Clone, Debug, clap::Subcommand)]
#[command(add = facts::Heading("Manage members and certificates"))]
#[command(disable_help_subcommand = true)]
#[command(after_help = "\
Examples:
  raftctl token list
  # on a server, with your own hosts and paths:
  raftctl token create | ssh n4 'raftctl join - --listen 10.0.0.4:7101'")]
pub enum Command {
    /// Create a token with which one node can join
    Create(CreateArgs),
    /// List open invitations
    #[command(alias = "ls", add = facts::asks_cluster().reads())]
    #[command(after_help = "\
Examples:
  raftctl token list
  raftctl token list -o json")]
    List,
    /// Revoke an invitation
    Revoke(RevokeArgs),
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl token create
  raftctl token create --ttl 10m --name n4 > token
  raftctl token create --replace n3          replace n3 once the new node has caught up
  # on a server, with your own hosts and paths:
  raftctl token create | ssh n4 'raftctl join - --listen 10.0.0.4:7101'

Only the token is printed to stdout. Keep it secret: anyone who has it can join the cluster with one node until it
expires.")]
pub struct CreateArgs {
    /// Time until the token expires
    #[arg(long, value_name = "DURATION", default_value = "1h", value_parser = timeout)]
    pub ttl: Duration,

    /// Only allow a node with this name [default: any]
    #[arg(long, value_name = "NODE", value_parser = node_name)]
    pub name: Option<String>,

    /// Member to replace, in a single step
    #[arg(long, value_name = "NODE", value_parser = node_name,
        add = facts::Offer::Nodes)]
    pub replace: Option<String>,

    /// The node never becomes a voter
    #[arg(long, conflicts_with = "replace")]
    pub learner: bool,
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl token list
  raftctl token revoke 1f9a0c22d4e1b367")]
pub struct RevokeArgs {
    /// ID of the invitation, as shown by `token list`
    #[arg(value_name = "ID")]
    pub id: String,
}

pub fn run(context: &Context, command: Command) -> Result<Exit, Failure> {
    if !matches!(command, Command::List) {
        selection::print_cluster_unless_named(context);
    }
    match command {
        Command::Create(arguments) => create(context, &arguments),
        Command::List => list(context),
        Command::Revoke(arguments) => revoke(context, &arguments),
    }
}

fn ttl_ms(arguments: &CreateArgs) -> u64 {
    u64::try_from(arguments.ttl.as_millis()).unwrap_or(u64::MAX)
}

fn create(context: &Context, arguments: &CreateArgs) -> Result<Exit, Failure> {
    let CreateArgs { ttl, name, replace, learner } = arguments;
    let (name, replaces, is_learner) = (name.as_deref(), replace.as_deref(), *learner);
    let token = invite(context, &InvitationRequest { ttl: *ttl, name, replaces, is_learner })?;
    let printer = &context.printer;
    if printer.is_table() {
        printer.line(&token)?;
        let ttl = humantime::format_duration(arguments.ttl);
        let next = match are_on_one_machine(&token.addresses) {
            true => format!(
                "on this machine, run: raftctl join - (others cannot reach the members at {})",
                token.addresses.join(" ")
            ),
            false => "on the new machine, run: raftctl join - --listen ADDR:PORT".to_owned(),
        };
        printer.note(format_args!("valid for one node, for {ttl}; {next}"));
        if let Some(member) = replaces {
            printer.note(format_args!("{member} is removed when the new node has caught up"));
        }
        return Ok(Exit::Done);
    }
    let created = object! {
        token: token.to_string(),
        id: token.id.to_string(),
        expires_in_ms: ttl_ms(arguments),
        name: arguments.name.clone(),
        replaces: arguments.replace.clone(),
    };
    printer.document("raftctl.token/v1", &created)?;
    Ok(Exit::Done)
}

fn list(context: &Context) -> Result<Exit, Failure> {
    let view = members::look(context)?;
    own_rights::refuse_limited(context, &view.config, "the request for the invitations")?;
    let listed = invitations(&view);
    if !context.printer.is_table() {
        context.printer.document("raftctl.token-list/v1", &serde_json::json!({ "invitations": listed }))?;
        return Ok(Exit::Done);
    }
    context.printer.table(&table(listed))?;
    Ok(Exit::Done)
}

fn revoke(context: &Context, arguments: &RevokeArgs) -> Result<Exit, Failure> {
    let id = u64::from_str_radix(&arguments.id, 16).map(InvitationId).map_err(|error| {
        Failure::new(Code::InvalidChange, format!("`{}` is not an invitation ID", arguments.id)).because(&error).fix((
            raftctl("token list"),
            " shows the IDs\nto lock out a client: ",
            raftctl("cert revoke").with(quoted(&arguments.id)),
        ))
    })?;
    admin::request(context, WITHDRAWAL, async |admin| admin.withdraw_invitation(id).await)?;
    context.printer.note(format_args!("{id}: revoked"));
    if !context.printer.is_table() {
        context.printer.document("raftctl.token-revocation/v1", &object! { id: id.to_string() })?;
    }
    Ok(Exit::Done)
}
